/* For LD_PRELOAD: djdns sees the Landlock version in LANDLOCK (0: none), and the system call in FORBIDDEN fails.
 * djdns then requests only what that version has, so the kernel enforces no more than the older kernel would. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>

long syscall(long number, long a, long b, long c, long d, long e, long f) {
    static long (*real)(long, ...);
    if (!real) real = dlsym(RTLD_NEXT, "syscall");
    if (number == SYS_landlock_create_ruleset && (int)c == 1 && getenv("LANDLOCK")) {
        long wanted = atol(getenv("LANDLOCK")), present = real(number, a, b, c);
        errno = ENOSYS;
        return wanted == 0 ? -1 : wanted < present ? wanted : present;
    }
    if (number == SYS_seccomp && getenv("FORBIDDEN")) {
        int wants_listener = b & 8;
        if (wants_listener || strcmp(getenv("FORBIDDEN"), "seccomp") == 0) {
            errno = EPERM;
            return -1;
        }
    }
    return real(number, a, b, c, d, e, f);
}
