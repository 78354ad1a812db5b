/* recent_fees.c: what a home has paid for fees and downloads, by day, in HOME/fees.KEY.  It only serves an
 * estimate, so the file is neither locked nor synced, and failures are ignored. */
#include "client/funds.h"

#include "sinks/files/renewal.h"

#include <fcntl.h>
#include <sys/param.h>
#include <unistd.h>

enum { DAYS = 30 };

/* Day d is record d % DAYS. */
struct day {
    uint64_t number, units;
};

static int open_days(const struct dsdn *a, int flags, struct day days[DAYS])
{
    char path[AGENT_PATH_LEN], name[32] = "fees.";
    dsdn_hex_encode(a->key.public_key, 8, name + strlen(name));
    int fd = client_path(a->options.home, name, path, NULL) ? -1 : open(path, flags | O_CLOEXEC, 0600);
    if (fd < 0 || read(fd, days, DAYS * sizeof *days) != DAYS * sizeof *days)
        memset(days, 0, DAYS * sizeof *days);
    return fd;
}

void client_fees_note(const struct dsdn *a, uint64_t units)
{
    struct day days[DAYS];
    uint64_t today = agent_now(a) / DSDN_DAY_MS;
    int fd =
        units && dsdn_rent_renews(follower_state(&a->follower)) ? open_days(a, O_RDWR | O_CREAT, days) : -1;
    if (fd < 0) return;
    struct day *day = &days[today % DAYS];
    *day = (struct day){today, units + (day->number == today ? day->units : 0)};
    (void)!pwrite(fd, days, sizeof days, 0);
    close(fd);
}

uint64_t client_fees_per_day(const struct dsdn *a)
{
    struct day days[DAYS];
    uint64_t today = agent_now(a) / DSDN_DAY_MS, first = today, sum = 0, most = 0;
    int fd = open_days(a, O_RDONLY, days);
    if (fd >= 0) close(fd);
    for (const struct day *day = days; day < days + DAYS; day++) {
        if (day->number > today || today - day->number >= DAYS) continue;
        first = MIN(first, day->number);
        most = MAX(most, day->units);
        sum += day->units;
    }
    return first < today ? (sum - most) / (today - first) : 0;
}
