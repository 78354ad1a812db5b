/* For LD_PRELOAD: sets the wall clock back by one day for each byte in the file `days_ago` of the working
 * directory.  A daemon can then live through a month that has already passed. */
#include <sys/stat.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

enum { DAY_S = 86400 };

/* NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name) */
int clock_gettime(clockid_t clock, struct timespec *now)
{
    struct stat file;
    int rc = (int)syscall(SYS_clock_gettime, clock, now);
    if (!rc && clock == CLOCK_REALTIME && stat("days_ago", &file) == 0) now->tv_sec -= DAY_S * file.st_size;
    return rc;
}
