/* steady TARGET STATE - a light load of verified writes on the first MiB of a block device or file, or of the vhost-user-blk disk at a socket.
 *
 * Ten times a second it writes a block, and reads another one back. The file STATE has the number of rounds so far. When the file STATE.stop
 * appears it reads all blocks back, and writes "ok" to STATE. After a failed or wrong I/O it writes "failed: " and the reason there instead.
 * Like QEMU with reconnect=1, it waits for a vhost server that has gone away, and lets the next one go on with the same ring. */
#define _GNU_SOURCE
#include <fcntl.h>
#include <poll.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

enum { BLOCK = 4096, BLOCKS = 256, RING = 8, SET_FEATURES = 2, SET_MEMORY = 5, SET_SIZE = 8, SET_PLACE = 9, SET_BASE = 10, SET_KICK = 12 };

/* All that the vhost server sees. */
static struct shared {
    uint64_t data[BLOCK / 8];
    struct { uint64_t address; uint32_t length; uint16_t flags, next; } descriptors[RING];
    _Alignas(16) struct { uint16_t flags, index, heads[RING], event; } available;
    _Alignas(16) struct { uint16_t flags, index; uint32_t entries[RING][2]; uint16_t event; } used;
    struct { uint32_t type, unused; uint64_t sector; } header;
    uint8_t status;
} *shared;

static const char *target, *state;
static int device = -1, is_vhost, memory, kick;

static void note(const char *text, const char *more) {
    char draft[256];
    snprintf(draft, sizeof draft, "%s.new", state);
    FILE *file = fopen(draft, "w");
    if (file == NULL || fprintf(file, "%s%s\n", text, more) < 0 || fclose(file) != 0 || rename(draft, state) != 0) { perror(state); exit(2); }
}

static void fail(const char *why) { note("failed: ", why); exit(1); }

/* A message that is lost shows as a connection that has ended. */
static void tell(uint32_t request, const uint64_t *words, int count, int fd) {
    uint32_t head[3] = {request, 1, count * 8};
    struct iovec parts[2] = {{head, sizeof head}, {(void *)words, count * 8}};
    struct { struct cmsghdr head; int fd; } control = {{CMSG_LEN(sizeof fd), SOL_SOCKET, SCM_RIGHTS}, fd};
    struct msghdr message = {.msg_iov = parts, .msg_iovlen = 2, .msg_control = fd < 0 ? NULL : &control, .msg_controllen = fd < 0 ? 0 : sizeof control};
    sendmsg(device, &message, MSG_NOSIGNAL);
}

static void reconnect(void) {
    struct sockaddr_un address = {AF_UNIX, ""};
    strncpy(address.sun_path, target, sizeof address.sun_path - 1);
    for (;; usleep(200000)) {
        close(device);
        device = socket(AF_UNIX, SOCK_STREAM, 0);
        if (connect(device, (struct sockaddr *)&address, sizeof address) == 0) break;
    }
    uint64_t at = (uint64_t)shared;
    tell(SET_FEATURES, (uint64_t[]){1ull << 32}, 1, -1);
    tell(SET_MEMORY, (uint64_t[]){1, at, 2 * BLOCK, at, 0}, 5, memory);
    tell(SET_SIZE, (uint64_t[]){(uint64_t)RING << 32}, 1, -1);
    tell(SET_BASE, (uint64_t[]){(uint64_t)shared->used.index << 32}, 1, -1);
    tell(SET_PLACE, (uint64_t[]){0, (uint64_t)shared->descriptors, (uint64_t)&shared->used, (uint64_t)&shared->available, 0}, 5, -1);
    tell(SET_KICK, (uint64_t[]){0}, 1, kick);
}

static int by_vhost(int is_write, int block) {
    shared->header.type = is_write;
    shared->header.sector = block * (BLOCK / 512);
    shared->status = 0xff;
    shared->descriptors[0] = (typeof(*shared->descriptors)){(uint64_t)&shared->header, sizeof shared->header, 1, 1};
    shared->descriptors[1] = (typeof(*shared->descriptors)){(uint64_t)shared->data, BLOCK, is_write ? 1 : 3, 2};
    shared->descriptors[2] = (typeof(*shared->descriptors)){(uint64_t)&shared->status, 1, 2, 0};
    uint16_t next = __atomic_add_fetch(&shared->available.index, 1, __ATOMIC_SEQ_CST); /* all heads are 0 */
    while (__atomic_load_n(&shared->used.index, __ATOMIC_ACQUIRE) != next) {
        eventfd_write(kick, 1);
        if (poll(&(struct pollfd){device, POLLIN, 0}, 1, 20) > 0) reconnect();
    }
    return shared->status == 0;
}

static void transfer(int is_write, int block) {
    off_t offset = (off_t)block * BLOCK;
    int is_done = is_vhost ? by_vhost(is_write, block)
        : (is_write ? pwrite(device, shared->data, BLOCK, offset) : pread(device, shared->data, BLOCK, offset)) == BLOCK;
    if (!is_done) fail(is_write ? "a write has failed" : "a read has failed");
}

static uint64_t word_of(long round, int at) { return (uint64_t)getpid() << 48 | (uint64_t)round << 16 | at; }

static void verify(long round) {
    memset(shared->data, 0, BLOCK);
    transfer(0, round % BLOCKS);
    uint64_t first = word_of(round, 0);
    for (int at = 0; at < BLOCK / 8; at++)
        if (shared->data[at] != first + at) fail("a block is not as it was written");
}

int main(int count, char **arguments) {
    if (count != 3) { fprintf(stderr, "usage: steady TARGET STATE\n"); return 2; }
    target = arguments[1];
    state = arguments[2];
    char stop[256], text[32];
    snprintf(stop, sizeof stop, "%s.stop", state);
    struct stat status;
    if (stat(target, &status) != 0) fail("there is no such target");
    is_vhost = S_ISSOCK(status.st_mode);
    memory = memfd_create("guest", MFD_ALLOW_SEALING);
    kick = eventfd(0, EFD_NONBLOCK);
    if (ftruncate(memory, 2 * BLOCK) != 0 || fcntl(memory, F_ADD_SEALS, F_SEAL_SHRINK) != 0) fail("no memory");
    shared = mmap(NULL, 2 * BLOCK, PROT_READ | PROT_WRITE, MAP_SHARED, memory, 0);
    if (is_vhost) reconnect();
    else if ((device = open(target, O_RDWR | O_DIRECT | O_DSYNC)) < 0) fail("the target cannot be opened");
    long rounds = 0;
    for (; access(stop, F_OK) != 0; usleep(100000)) {
        uint64_t first = word_of(rounds, 0);
        for (int at = 0; at < BLOCK / 8; at++) shared->data[at] = first + at;
        transfer(1, rounds++ % BLOCKS);
        verify(rounds - 1 - random() % (rounds < BLOCKS ? rounds : BLOCKS));
        snprintf(text, sizeof text, "%ld", rounds);
        note(text, "");
    }
    for (long round = rounds < BLOCKS ? 0 : rounds - BLOCKS; round < rounds; round++) verify(round);
    note("ok", "");
    return 0;
}
