// A library to preload. It sets the wall clock of one process back by an hour while the file `clock-is-back` exists.
#include <sys/syscall.h>
#include <sys/time.h>
#include <unistd.h>

int gettimeofday(struct timeval *time, void *zone) {
    int result = syscall(SYS_gettimeofday, time, zone);
    if (access("clock-is-back", F_OK) == 0) time->tv_sec -= 3600;
    return result;
}
