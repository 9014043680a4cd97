/* vhostload SOCKET read|write DEPTH QUEUES SECONDS [KIB] - a guest that does nothing but 4 KiB random I/O on a vhost-user-blk disk, for vhost.py.
 *
 * It shares memory with the device as QEMU does and drives split rings by itself, one thread for each queue; it looks for answers all the time (giving way between two looks), so
 * what it measures is the device and the way behind it. Prints requests per second, and the median and the 99th percentile of their latency in microseconds.
 *
 * With KIB, for shares.py, requests have that size, and the guest sleeps until an interrupt: several share few cores. */
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <sched.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <time.h>
#include <unistd.h>

enum { SIZE = 1024, QUEUE_BYTES = 4 << 20, BLOCK = 4096, MAX_DEPTH = 256, BUCKETS = 1 << 23 };

struct descriptor { uint64_t address; uint32_t length; uint16_t flags, next; };
struct __attribute__((packed)) message { uint32_t request, flags, size; uint64_t words[33]; };
struct queue {
    uint8_t *memory;
    int kick, call, index;
    uint64_t done, histogram[BUCKETS]; /* of 0.1 us */
    pthread_t thread;
};

static int device, depth, is_write, sleeps, io_bytes = BLOCK;
static uint64_t blocks;
static double seconds;

static void fail(const char *what) { perror(what); exit(1); }

static double now(void) {
    struct timespec t;
    clock_gettime(CLOCK_MONOTONIC, &t);
    return t.tv_sec + t.tv_nsec * 1e-9;
}

static void tell(uint32_t request, const void *payload, uint32_t size, int fd) {
    struct message m = {request, 1, size, {0}};
    memcpy(m.words, payload, size);
    char control[CMSG_SPACE(sizeof fd)] = {0};
    struct iovec part = {&m, 12 + size};
    struct msghdr h = {.msg_iov = &part, .msg_iovlen = 1};
    if (fd >= 0) {
        h.msg_control = control;
        h.msg_controllen = sizeof control;
        struct cmsghdr *c = CMSG_FIRSTHDR(&h);
        *c = (struct cmsghdr){CMSG_LEN(sizeof fd), SOL_SOCKET, SCM_RIGHTS};
        memcpy(CMSG_DATA(c), &fd, sizeof fd);
    }
    if (sendmsg(device, &h, MSG_NOSIGNAL) != (ssize_t)part.iov_len) fail("send");
}

static void hear(void *into, size_t size) {
    if (recv(device, into, size, MSG_WAITALL) != (ssize_t)size) fail("the device does not answer");
}

static void submit(struct queue *q, int slot, uint64_t *random, uint16_t *available, double *begun) {
    struct descriptor *d = (struct descriptor *)q->memory;
    uint8_t *header = q->memory + 0x10000 + slot * 64;
    *random = *random * 6364136223846793005u + 1442695040888963407u;
    uint64_t sector = (*random >> 20) % blocks * (io_bytes / 512);
    *(uint32_t *)header = is_write;
    memcpy(header + 8, &sector, 8);
    header[32] = 0xff; /* the device has to write its status */
    uint64_t at = (uint64_t)(q->memory - (uint8_t *)0);
    d[slot * 3] = (struct descriptor){at + 0x10000 + slot * 64, 16, 1, slot * 3 + 1};
    d[slot * 3 + 1] = (struct descriptor){at + 0x100000 + slot * BLOCK, io_bytes, is_write ? 1 : 3, slot * 3 + 2};
    d[slot * 3 + 2] = (struct descriptor){at + 0x10000 + slot * 64 + 32, 1, 2, 0};
    uint16_t *ring = (uint16_t *)(q->memory + 0x4000);
    ring[2 + *available % SIZE] = slot * 3;
    begun[slot] = now();
    __atomic_store_n(&ring[1], ++*available, __ATOMIC_RELEASE);
}

static void *drive(void *argument) {
    struct queue *q = argument;
    uint16_t available = 0, seen = 0;
    uint64_t random = q->index + 1, one = 1, calls;
    double begun[MAX_DEPTH], end = now() + seconds;
    volatile uint16_t *used = (uint16_t *)(q->memory + 0x8000);
    for (int i = 0; i < MAX_DEPTH; i++) /* contents that nobody can compress */
        for (int k = 0; k < BLOCK / 8; k++) ((uint64_t *)(q->memory + 0x100000 + i * BLOCK))[k] = random = random * 6364136223846793005u + 1442695040888963407u;
    for (int i = 0; i < depth; i++) submit(q, i, &random, &available, begun);
    for (int open = depth; open > 0;) {
        __atomic_thread_fence(__ATOMIC_SEQ_CST);
        if ((used[0] & 1) == 0 && write(q->kick, &one, 8) != 8 && errno != EAGAIN) fail("kick");
        while (__atomic_load_n(&used[1], __ATOMIC_ACQUIRE) == seen) {
            if (!sleeps) sched_yield();
            else if (poll(&(struct pollfd){q->call, POLLIN, 0}, 1, -1) < 0 || read(q->call, &calls, 8) != 8) fail("call");
        }
        for (double t = now(); __atomic_load_n(&used[1], __ATOMIC_ACQUIRE) != seen; seen++) {
            int slot = ((volatile uint32_t *)(used + 2))[seen % SIZE * 2] / 3;
            if (q->memory[0x10000 + slot * 64 + 32] != 0) { fprintf(stderr, "a request failed\n"); exit(1); }
            uint64_t bucket = (t - begun[slot]) * 1e7;
            q->histogram[bucket < BUCKETS ? bucket : BUCKETS - 1]++;
            q->done++;
            if (t < end) submit(q, slot, &random, &available, begun); else open--;
        }
    }
    return NULL;
}

int main(int count, char **arguments) {
    if (count != 6 && count != 7) { fprintf(stderr, "usage: vhostload SOCKET read|write DEPTH QUEUES SECONDS [KIB]\n"); return 2; }
    sleeps = count == 7;
    if (sleeps) io_bytes = atoi(arguments[6]) * 1024;
    if (io_bytes < BLOCK || io_bytes > 1 << 20) { fprintf(stderr, "KIB is 4 to 1024\n"); return 2; }
    is_write = strcmp(arguments[2], "write") == 0;
    depth = atoi(arguments[3]);
    int queues = atoi(arguments[4]);
    seconds = atof(arguments[5]);
    if (depth < 1 || depth > MAX_DEPTH || queues < 1 || queues > 16) { fprintf(stderr, "DEPTH is 1 to %d, QUEUES 1 to 16\n", MAX_DEPTH); return 2; }
    struct sockaddr_un address = {AF_UNIX, ""};
    strncpy(address.sun_path, arguments[1], sizeof address.sun_path - 1);
    device = socket(AF_UNIX, SOCK_STREAM, 0);
    if (connect(device, (struct sockaddr *)&address, sizeof address) != 0) fail(arguments[1]);

    size_t bytes = (size_t)queues * QUEUE_BYTES;
    int fd = memfd_create("guest", MFD_ALLOW_SEALING);
    if (ftruncate(fd, bytes) != 0 || fcntl(fd, F_ADD_SEALS, F_SEAL_SHRINK) != 0) fail("memory");
    uint8_t *memory = mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    if (memory == MAP_FAILED) fail("memory");

    uint32_t ask[18] = {0, 60, 0}; /* the configuration begins with the number of sectors */
    uint8_t answer[12 + 72];
    tell(24, ask, sizeof ask, -1);
    hear(answer, sizeof answer);
    memcpy(&blocks, answer + 24, 8);
    blocks /= io_bytes / 512;
    uint64_t features = 1ull << 32;
    tell(2, &features, 8, -1);
    uint64_t table[5] = {1, (uint64_t)memory, bytes, (uint64_t)memory, 0}; /* the guest's addresses are ours */
    tell(5, table, sizeof table, fd);
    struct queue *all = calloc(queues, sizeof *all);
    for (int i = 0; i < queues; i++) {
        struct queue *q = all + i;
        q->memory = memory + (size_t)i * QUEUE_BYTES;
        q->index = i;
        q->kick = eventfd(0, EFD_NONBLOCK);
        ((uint16_t *)(q->memory + 0x4000))[0] = !sleeps; /* 1 = no interrupts */
        uint64_t size = i | (uint64_t)SIZE << 32, base = i, at = (uint64_t)q->memory, place[5] = {i, at, at + 0x8000, at + 0x4000, 0}, index = i;
        tell(8, &size, 8, -1);
        tell(10, &base, 8, -1);
        tell(9, place, sizeof place, -1);
        if (sleeps) tell(13, &index, 8, q->call = eventfd(0, EFD_NONBLOCK));
        tell(12, &index, 8, q->kick);
    }
    for (int i = 0; i < queues; i++) pthread_create(&all[i].thread, NULL, drive, all + i);
    uint64_t done = 0;
    for (int i = 0; i < queues; i++) {
        pthread_join(all[i].thread, NULL);
        done += all[i].done;
        for (int k = 0; i > 0 && k < BUCKETS; k++) all[0].histogram[k] += all[i].histogram[k];
    }
    double percentile[2] = {0};
    uint64_t sum = 0;
    for (int k = 0; k < BUCKETS; k++) {
        sum += all[0].histogram[k];
        if (percentile[0] == 0 && sum * 2 >= done) percentile[0] = (k + 1) / 10.0;
        if (percentile[1] == 0 && sum * 100 >= done * 99) percentile[1] = (k + 1) / 10.0;
    }
    printf("%.0f %.1f %.1f\n", done / seconds, percentile[0], percentile[1]);
    return 0;
}
