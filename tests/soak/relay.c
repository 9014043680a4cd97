/* The messages of a cluster's reads and writes and nothing else: no design that uses TCP is faster on these cores.
   A write goes from the client to a leader, which sends it on to two followers and answers when the first of them has answered;
   each of the three keeps it in a gigabyte of memory, one write behind the other. A read is answered by the leader alone, from
   that memory. 'pass' reads through a gateway on core 0, which only hands requests and answers on. All look for work and give way, and take and send whatever has come together by one system call each. The client is on core 1,
   as that of 'bench rw --core 1'. Prints the requests per second.
   cc -O2 -o relay relay.c && ./relay read|write|pass LEADER_CORE FOLLOWER_CORE FOLLOWER_CORE BYTES DEPTH */
#define _GNU_SOURCE
#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

enum { HEAD = 64 }; /* of a request or an answer without data */

static const long KEPT = 1L << 30;
static const long RUN_NANOS = 1000000000L;

/* Messages of one size that arrive behind each other. */
struct flow
{
    int socket;
    long size;
    char *memory, *place; /* place = first byte of the first message that is not whole yet */
    long kept, partial;
};

static long now(void)
{
    struct timespec t;
    clock_gettime(CLOCK_MONOTONIC, &t);
    return t.tv_sec * 1000000000L + t.tv_nsec;
}

static void run_on(int core)
{
    cpu_set_t set;
    CPU_ZERO(&set);
    CPU_SET(core, &set);
    if (sched_setaffinity(0, sizeof set, &set) != 0) { perror("sched_setaffinity"); exit(1); }
}

static void connect_pair(int pair[2])
{
    struct sockaddr_in address = { .sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
    socklen_t size = sizeof address;
    int one = 1, door = socket(AF_INET, SOCK_STREAM, 0);
    pair[0] = socket(AF_INET, SOCK_STREAM, 0);
    if (bind(door, (void *)&address, size) || listen(door, 1) || getsockname(door, (void *)&address, &size)
        || connect(pair[0], (void *)&address, size) || (pair[1] = accept(door, NULL, NULL)) < 0) { perror("loopback"); exit(1); }
    for (int i = 0; i < 2; i++)
    {
        setsockopt(pair[i], IPPROTO_TCP, TCP_NODELAY, &one, sizeof one);
        setsockopt(pair[i], IPPROTO_TCP, TCP_CONGESTION, "reno", 4); /* the host's choice may pace large messages */
    }
    close(door);
}

static char *memory(long bytes)
{
    char *all = mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (all == MAP_FAILED) { perror("mmap"); exit(1); }
    madvise(all, bytes, MADV_HUGEPAGE);
    memset(all, 1, bytes);
    return all;
}

static struct flow flow_from(int socket, long size, long kept)
{
    char *all = memory(kept);
    return (struct flow) { socket, size, all, all, kept, 0 };
}

/* Number of whole messages that have come; the first one is at *first. */
static long take(struct flow *from, char **first)
{
    if (from->place + 2 * from->size > from->memory + from->kept)
    {
        memmove(from->memory, from->place, from->partial);
        from->place = from->memory;
    }
    *first = from->place;
    char *into = from->place + from->partial;
    long got = recv(from->socket, into, from->memory + from->kept - into, MSG_DONTWAIT);
    if (got < 0 && errno == EAGAIN) { return 0; }
    if (got <= 0) { exit(0); }
    long whole = (from->partial + got) / from->size;
    from->partial = (from->partial + got) % from->size;
    from->place += whole * from->size;
    return whole;
}

static void give(int socket, const char *from, long bytes)
{
    for (long sent; bytes > 0; from += sent, bytes -= sent)
    {
        if ((sent = send(socket, from, bytes, MSG_NOSIGNAL)) <= 0) { exit(0); }
    }
}

static void follow(int leader, long size, const char *answers)
{
    struct flow writes = flow_from(leader, size, KEPT);
    char *first;
    give(leader, answers, HEAD); /* ready */
    for (;;)
    {
        long count = take(&writes, &first);
        if (count > 0) { give(leader, answers, count * HEAD); } else { sched_yield(); }
    }
}

static void lead(int client, int followers[2], int is_read, long size, const char *answers)
{
    struct flow requests = flow_from(client, is_read ? HEAD : size, is_read ? 1 << 20 : KEPT);
    struct flow replies[2] = { flow_from(followers[0], HEAD, 1 << 20), flow_from(followers[1], HEAD, 1 << 20) };
    char *first, *answer, *stored = is_read ? memory(KEPT) : NULL;
    for (int i = 0; i < 2; i++) { while (take(&replies[i], &answer) == 0) { sched_yield(); } }
    give(client, answers, HEAD); /* ready */
    for (long answered = 0, by[2] = { 0, 0 }, at = 0;;)
    {
        long count = take(&requests, &first), worked = count;
        if (is_read && count > 0)
        {
            at = at + 2 * count * size > KEPT ? 0 : at + count * size;
            give(client, stored + at, count * size);
        }
        for (int i = 0; i < 2 && !is_read; i++)
        {
            if (count > 0) { give(followers[i], first, count * size); }
            long more = take(&replies[i], &answer);
            by[i] += more;
            worked += more;
        }
        long most = by[0] > by[1] ? by[0] : by[1];
        if (most > answered) { give(client, answers, (most - answered) * HEAD); }
        answered = most;
        if (worked == 0) { sched_yield(); }
    }
}

/* Hands on what comes from a host, and the answers of the leader. */
static void pass(int host, int leader, long size)
{
    struct flow requests = flow_from(host, HEAD, 1 << 20), answers = flow_from(leader, HEAD, 1 << 20);
    char *first;
    while (take(&answers, &first) == 0) { sched_yield(); }
    give(host, first, HEAD); /* ready */
    answers = flow_from(leader, size, KEPT);
    for (;;)
    {
        long asked = take(&requests, &first), answered;
        if (asked > 0) { give(leader, first, asked * HEAD); }
        if ((answered = take(&answers, &first)) > 0) { give(host, first, answered * size); }
        if (asked + answered == 0) { sched_yield(); }
    }
}

int main(int count, char **arguments)
{
    int client[2], behind[2], pairs[2][2], is_passed = count == 7 && strcmp(arguments[1], "pass") == 0;
    int is_read = is_passed || (count == 7 && strcmp(arguments[1], "read") == 0);
    if (count != 7 || (!is_read && strcmp(arguments[1], "write") != 0))
    {
        fprintf(stderr, "usage: relay read|write|pass LEADER_CORE FOLLOWER_CORE FOLLOWER_CORE BYTES DEPTH\n");
        return 2;
    }
    long bytes = atol(arguments[5]), depth = atol(arguments[6]), size = HEAD + bytes;
    alarm(60); /* somebody may have no memory */
    connect_pair(client);
    connect_pair(behind);
    connect_pair(pairs[0]);
    connect_pair(pairs[1]);
    long asked = is_read ? HEAD : size;
    char *messages = memory(depth * size), *first;
    for (int role = 0; role < 3 + is_passed; role++)
    {
        if (fork() != 0) { continue; }
        prctl(PR_SET_PDEATHSIG, SIGKILL);
        if (role == 3)
        {
            run_on(0);
            pass(client[1], behind[0], size);
        }
        run_on(atoi(arguments[2 + role]));
        if (role == 0) { lead(is_passed ? behind[1] : client[1], (int[]) { pairs[0][0], pairs[1][0] }, is_read, size, messages); }
        follow(pairs[role - 1][1], size, messages);
    }
    run_on(1);
    struct flow answers = flow_from(client[0], HEAD, 1 << 20);
    while (take(&answers, &first) == 0) { sched_yield(); } /* the replicas have their memory */
    if (is_read) { answers = flow_from(client[0], size, KEPT); }
    give(client[0], messages, depth * asked);
    long done = 0, start = now(), ended = start;
    for (; ended - start < RUN_NANOS; ended = now())
    {
        long more = take(&answers, &first);
        if (more > 0) { give(client[0], messages, more * asked); } else { sched_yield(); }
        done += more;
    }
    printf("%.0f\n", done * 1e9 / (ended - start));
    return 0;
}
