// A wrong clock: the text of a file says how many seconds it is ahead, and may change at any time.
// With an exclamation mark behind the number, each second is nearly over, so a wait for the next whole second is short.
// With an equals sign behind it, the number is the time since 1970, and the clock stands still.
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

static int file = -1;
static volatile long long seconds;
static volatile int is_hurried, is_stopped;

__attribute__((constructor)) static void begin(void) {
    const char *path = getenv("DJDNS_TEST_CLOCK");
    file = path ? open(path, O_RDONLY | O_CLOEXEC) : -1;
}

// The kernel cannot report changes of this clock, so djdns has to poll it.
int timerfd_create(int clock, int flags) {
    errno = ENOSYS;
    return -1;
}

int clock_gettime(clockid_t clock, struct timespec *time) {
    int result = syscall(SYS_clock_gettime, clock, time);
    if (result == 0 && clock == CLOCK_REALTIME && file >= 0) {
        char text[24] = "";
        // Nothing is read while the file is rewritten: the last value still counts.
        if (pread(file, text, sizeof text - 1, 0) > 0) {
            seconds = atoll(text);
            is_hurried = strchr(text, '!') != NULL;
            is_stopped = strchr(text, '=') != NULL;
        }
        if (is_stopped)
            *time = (struct timespec){0};
        time->tv_sec += seconds;
        if (is_hurried)
            time->tv_nsec = 900000000 + time->tv_nsec / 10;
    }
    return result;
}
