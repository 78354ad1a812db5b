#include "products/storage/remote/read_days.h"

#include "log/base.h"

#include <fcntl.h>
#include <stdio.h>
#include <sys/param.h>
#include <unistd.h>

enum { DAYS = 30, DAY_MS = 86400000 };

/* Day d is record d % DAYS. */
struct day {
    uint64_t number, units;
};

static int open_days(const char *dir, const uint8_t key[32], int flags, struct day days[DAYS])
{
    char path[PATH_MAX], hex[17];
    dsdn_hex_encode(key, 8, hex);
    bool fits = dir && snprintf(path, sizeof path, "%s/downloads.%s", dir, hex) < (int)sizeof path;
    int fd = fits ? open(path, flags | O_CLOEXEC, 0600) : -1;
    if (fd < 0 || read(fd, days, DAYS * sizeof *days) != DAYS * sizeof *days)
        memset(days, 0, DAYS * sizeof *days);
    return fd;
}

void read_days_add(const char *dir, const uint8_t key[32], uint64_t now_ms, uint64_t units)
{
    struct day days[DAYS];
    uint64_t today = now_ms / DAY_MS;
    int fd = open_days(dir, key, O_RDWR | O_CREAT, days);
    if (fd < 0) return;
    struct day *day = &days[today % DAYS];
    *day = (struct day){today, units + (day->number == today ? day->units : 0)};
    (void)!pwrite(fd, days, sizeof days, 0);
    close(fd);
}

uint64_t read_days_average(const char *dir, const uint8_t key[32], uint64_t now_ms)
{
    struct day days[DAYS];
    uint64_t today = now_ms / DAY_MS, first = today, sum = 0, most = 0;
    int fd = open_days(dir, key, O_RDONLY, days);
    if (fd >= 0) close(fd);
    for (const struct day *day = days; day < days + DAYS; day++) {
        if (!day->units || day->number > today || today - day->number >= DAYS) continue;
        first = MIN(first, day->number);
        most = MAX(most, day->units);
        sum += day->units;
    }
    return first < today ? (sum - most) / (today - first) : 0;
}
