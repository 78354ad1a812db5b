/* recent_fees.c: what a home has paid for fees and downloads, by day, in HOME/fees.KEY, and for each
 * nightly backup, in the name of its script followed by .fees.KEY.  They only serve an estimate, so the files
 * are neither locked nor synced, and failures are ignored. */
#include "client/funds.h"

#include "roles/amount.h"
#include "sinks/files/renewal.h"

#include <dirent.h>
#include <fcntl.h>
#include <sys/param.h>
#include <unistd.h>

#define BACKUPS "backups" /* see backup/schedule.h */

enum { DAYS = 30, PREFIX_CAP = sizeof BACKUPS + NAME_MAX + 2 };

/* Day d is record d % DAYS. */
struct day {
    uint64_t number, units;
};

static int open_fees(const struct dsdn *a, const char *prefix, int flags)
{
    char path[AGENT_PATH_LEN], key[17];
    dsdn_hex_encode(a->key.public_key, 8, key);
    int len = snprintf(path, sizeof path, "%s/%sfees.%s", a->options.home, prefix, key);
    return len < (int)sizeof path ? open(path, flags | O_CLOEXEC, 0600) : -1;
}

static int open_days(const struct dsdn *a, int flags, struct day days[DAYS])
{
    int fd = open_fees(a, "", flags);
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

static uint64_t recent_average(const struct dsdn *a)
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

void client_fees_note_backup(const struct dsdn *a, const char *bucket, uint64_t units)
{
    char prefix[PREFIX_CAP];
    (void)snprintf(prefix, sizeof prefix, BACKUPS "/%s.sh.", bucket);
    int fd = open_fees(a, prefix, O_WRONLY | O_CREAT);
    if (fd < 0) return;
    (void)!write(fd, &units, sizeof units);
    close(fd);
}

static uint64_t nightly_fees(const struct dsdn *a)
{
    char path[AGENT_PATH_LEN], prefix[PREFIX_CAP];
    uint64_t sum = 0, units;
    DIR *scripts = client_path(a->options.home, BACKUPS, path, NULL) ? NULL : opendir(path);
    if (!scripts) return 0;
    for (const struct dirent *script; (script = readdir(scripts));) {
        (void)snprintf(prefix, sizeof prefix, BACKUPS "/%s.", script->d_name);
        int fd = open_fees(a, prefix, O_RDONLY);
        if (fd < 0) continue;
        if (read(fd, &units, sizeof units) == sizeof units) sum = dsdn_capped_add(sum, units);
        close(fd);
    }
    closedir(scripts);
    return sum;
}

uint64_t client_fees_per_day(const struct dsdn *a)
{
    uint64_t recent = recent_average(a), nightly = nightly_fees(a);
    return MAX(recent, nightly);
}
