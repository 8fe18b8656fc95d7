/*
 * Preloaded into a node, this library delays each sync by SYNC_DELAY_NANOS. While the file STALL_FILE exists, no sync begins in the
 * first STALL_NANOS of each STALL_PERIOD_NANOS. A write to a file that was opened with O_DSYNC counts as a sync.
 */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <time.h>
#include <unistd.h>

#define SECOND 1000000000LL

static int (*next_fsync)(int), (*next_fdatasync)(int);
static ssize_t (*next_pwrite)(int, const void *, size_t, off64_t);
static const char *stall_file;

__attribute__((constructor)) static void load(void) {
    next_fsync = dlsym(RTLD_NEXT, "fsync");
    next_fdatasync = dlsym(RTLD_NEXT, "fdatasync");
    next_pwrite = dlsym(RTLD_NEXT, "pwrite64");
    stall_file = getenv("STALL_FILE");
}

static void delay(void) {
    struct timespec time;
    clock_gettime(CLOCK_MONOTONIC, &time);
    int64_t begin = time.tv_sec * SECOND + time.tv_nsec;
    if (begin % STALL_PERIOD_NANOS < STALL_NANOS && stall_file && access(stall_file, F_OK) == 0) {
        begin += STALL_NANOS - begin % STALL_PERIOD_NANOS;
    }
    time.tv_sec = (begin + SYNC_DELAY_NANOS) / SECOND;
    time.tv_nsec = (begin + SYNC_DELAY_NANOS) % SECOND;
    prctl(PR_SET_TIMERSLACK, 1); /* the kernel would add up to 50 microseconds */
    while (clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &time, NULL) == EINTR) {}
}

int fsync(int file) {
    delay();
    return next_fsync(file);
}

int fdatasync(int file) {
    delay();
    return next_fdatasync(file);
}

ssize_t pwrite64(int file, const void *bytes, size_t count, off64_t position) {
    if ((fcntl(file, F_GETFL) & O_DSYNC) != 0) {
        delay();
    }
    return next_pwrite(file, bytes, count, position);
}

ssize_t pwrite(int file, const void *bytes, size_t count, off_t position) {
    return pwrite64(file, bytes, count, position);
}
