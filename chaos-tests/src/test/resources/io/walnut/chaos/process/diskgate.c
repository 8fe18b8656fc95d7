/*
 * Preloaded into a node by DiskGate. Before each call on a file below DISK_GATE_DIRECTORY, the calling thread sends its name, the call and
 * the path to the socket DISK_GATE_SOCKET, and waits until that connection is closed. Reads of mapped files make no call and are not seen.
 */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/un.h>

/* Declared here, because unistd.h has other signatures for the functions below. */
long syscall(long number, ...);

#define WORKING_DIRECTORY (-100)

static void *real_dlsym(void *library, const char *name) {
    static void *(*real)(void *, const char *);
    if (!real) real = dlvsym(RTLD_NEXT, "dlsym", "GLIBC_2.34");
    return real(library, name);
}

static void pass_path(const char *call, const char *path) {
    const char *directory = getenv("DISK_GATE_DIRECTORY"), *gate = getenv("DISK_GATE_SOCKET");
    if (!directory || !gate || !path || strncmp(path, directory, strlen(directory))) return;
    int saved = errno;
    char thread[17] = "", line[1024];
    prctl(PR_GET_NAME, thread);
    int length = snprintf(line, sizeof line, "%.16s\t%s\t%.900s\n", thread, call, path + strlen(directory));
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    strncpy(address.sun_path, gate, sizeof address.sun_path - 1);
    int connection = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (!connect(connection, (struct sockaddr *) &address, sizeof address) && send(connection, line, length, MSG_NOSIGNAL) == length)
        while (recv(connection, line, 1, 0) < 0 && errno == EINTR) {}
    syscall(SYS_close, connection);
    errno = saved;
}

static void pass_descriptor(const char *call, int descriptor) {
    int saved = errno;
    char link[32], path[1024] = "";
    snprintf(link, sizeof link, "/proc/self/fd/%d", descriptor);
    syscall(SYS_readlinkat, WORKING_DIRECTORY, link, path, sizeof path - 1);
    errno = saved;
    pass_path(call, path);
}

/* On x86-64 and AArch64, up to six integers or pointers are passed in registers, so one signature serves all these functions. */
#define WRAP(name, pass) \
    long gate_##name(long a, long b, long c, long d, long e, long f) __asm__(#name); \
    long gate_##name(long a, long b, long c, long d, long e, long f) { \
        static long (*real)(long, long, long, long, long, long); \
        if (!real) real = real_dlsym(RTLD_NEXT, #name); \
        pass; \
        return real(a, b, c, d, e, f); \
    }
#define ON_DESCRIPTOR(name) WRAP(name, pass_descriptor(#name, (int) a))
#define ON_PATH(name) WRAP(name, pass_path(#name, (const char *) a))

#define CALLS \
    ON_DESCRIPTOR(read) ON_DESCRIPTOR(pread) ON_DESCRIPTOR(pread64) ON_DESCRIPTOR(write) ON_DESCRIPTOR(writev) \
    ON_DESCRIPTOR(pwrite) ON_DESCRIPTOR(pwrite64) ON_DESCRIPTOR(fsync) ON_DESCRIPTOR(fdatasync) ON_DESCRIPTOR(sync_file_range) \
    ON_DESCRIPTOR(fallocate) ON_DESCRIPTOR(ftruncate) ON_DESCRIPTOR(ftruncate64) \
    ON_PATH(open) ON_PATH(open64) ON_PATH(rename) ON_PATH(link) ON_PATH(unlink) ON_PATH(mkdir) ON_PATH(rmdir) \
    ON_PATH(statvfs) ON_PATH(statvfs64)
CALLS

#undef WRAP
#define WRAP(name, pass) if (!strcmp(symbol, #name)) return gate_##name;

/* Java's foreign calls look their functions up in the C library itself, which bypasses preloaded ones. */
void *dlsym(void *library, const char *symbol) {
    CALLS
    return real_dlsym(library, symbol);
}
