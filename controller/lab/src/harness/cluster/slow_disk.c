/* Preloaded into a node: each sync waits for as many milliseconds as the file SLOW_DISK_FILE holds at that moment.
 * A second number there names the sync before which the node is killed. */
#define _GNU_SOURCE
#include <errno.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

static atomic_long syncs;

static long wanted_ms(void) {
    const char *path = getenv("SLOW_DISK_FILE");
    FILE *file = path ? fopen(path, "re") : NULL;
    long ms = 0, fatal = 0;
    if (!file) return 0;
    if (fscanf(file, "%ld %ld", &ms, &fatal) == 2 && syncs >= fatal) kill(getpid(), SIGKILL);
    fclose(file);
    return ms;
}

/* The disk hangs for as long as the number is negative. */
static void delay(void) {
    long ms;
    syncs++;
    while ((ms = wanted_ms()) < 0) usleep(20000);
    struct timespec left = {ms / 1000, ms % 1000 * 1000000};
    while (ms > 0 && nanosleep(&left, &left) != 0 && errno == EINTR) {}
}

int fsync(int fd) {
    delay();
    return syscall(SYS_fsync, fd);
}

int fdatasync(int fd) {
    delay();
    return syscall(SYS_fdatasync, fd);
}
