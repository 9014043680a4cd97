/* An NBD server that only answers: reads with whatever is in its buffer, writes with success. No server is faster for the same client on a unix
   socket. It looks for work and gives way, and takes and sends whatever has come together by one system call each.
   It serves one connection after the other, an export of 2 GiB under any name, and ends after ten minutes.
   cc -O2 -o nbdnull nbdnull.c && ./nbdnull SOCKET */
#include <endian.h>
#include <errno.h>
#include <sched.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

enum { READ = 0, WRITE = 1, DISCONNECT = 2, LARGEST = 1 << 20, ROOM = 8 * LARGEST };

struct __attribute__((packed)) request { uint32_t magic; uint16_t flags, type; uint64_t handle, offset; uint32_t bytes; };
struct __attribute__((packed)) reply { uint32_t magic, error; uint64_t handle; };

/* The greeting of the protocol's first version, which has no options. */
struct __attribute__((packed)) greeting { char name[8]; uint64_t magic, bytes; uint32_t flags; char zeros[124]; };

static char in[ROOM], out[ROOM];

static void serve(int client)
{
    struct greeting greeting = { "NBDMAGIC", htobe64(0x420281861253), htobe64(1L << 31), htobe32(1), { 0 } };
    long have = 0;
    if (send(client, &greeting, sizeof greeting, MSG_NOSIGNAL) < 0) { return; }
    for (;;)
    {
        long got = recv(client, in + have, ROOM - have, MSG_DONTWAIT), used = 0, answers = 0;
        if (got == 0 || (got < 0 && errno != EAGAIN)) { return; }
        have += got > 0 ? got : 0;
        while (have - used >= (long)sizeof(struct request) && answers < ROOM - 2 * LARGEST)
        {
            struct request *request = (struct request *)(in + used);
            long type = be16toh(request->type), bytes = be32toh(request->bytes);
            long whole = sizeof *request + (type == WRITE ? bytes : 0);
            if (type == DISCONNECT || bytes > LARGEST) { return; }
            if (have - used < whole) { break; }
            *(struct reply *)(out + answers) = (struct reply) { htobe32(0x67446698), 0, request->handle };
            answers += sizeof(struct reply) + (type == READ ? bytes : 0);
            used += whole;
        }
        memmove(in, in + used, have -= used);
        if (answers == 0) { sched_yield(); }
        else if (send(client, out, answers, MSG_NOSIGNAL) < 0) { return; }
    }
}

int main(int count, char **arguments)
{
    struct sockaddr_un address = { .sun_family = AF_UNIX };
    int door = socket(AF_UNIX, SOCK_STREAM, 0);
    if (count != 2 || strlen(arguments[1]) >= sizeof address.sun_path) { fprintf(stderr, "usage: nbdnull SOCKET\n"); return 2; }
    strcpy(address.sun_path, arguments[1]);
    if (bind(door, (void *)&address, sizeof address) || listen(door, 1)) { perror(arguments[1]); return 1; }
    alarm(600);
    for (int client; (client = accept(door, NULL, NULL)) >= 0; close(client)) { serve(client); }
    return 1;
}
