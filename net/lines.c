#include "net/lines.h"

#include "log/json.h"
#include "log/typed.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

enum { AGAIN_MS = 60000 };

static const struct {
    const char *name, *priority; /* of syslog, as systemd's journal reads it */
} levels[] = {[DSDN_ERROR_LINE] = {"error", "<3>"},
              [DSDN_WARN] = {"warn", "<4>"},
              [DSDN_INFO] = {"info", "<6>"},
              [DSDN_DEBUG] = {"debug", "<7>"}};

static uint64_t clock_ms(clockid_t clock)
{
    struct timespec t;
    clock_gettime(clock, &t);
    return (uint64_t)t.tv_sec * 1000 + (uint64_t)t.tv_nsec / 1000000;
}

/* JOURNAL_STREAM names the device and inode of the journal's socket: a redirected program inherits the
 * variable, and not the socket. */
static bool is_journal(int fd)
{
    const char *stream = getenv("JOURNAL_STREAM");
    unsigned long long device, inode;
    struct stat about;
    return stream && sscanf(stream, "%llu:%llu", &device, &inode) == 2 && fstat(fd, &about) == 0 &&
           about.st_dev == device && about.st_ino == inode;
}

void dsdn_lines_init(struct dsdn_lines *l, bool json, enum dsdn_level most)
{
    *l = (struct dsdn_lines){
        .fd = STDERR_FILENO, .json = json, .journal = is_journal(STDERR_FILENO), .most = most};
}

static const char *now_text(char out[40])
{
    uint64_t now = clock_ms(CLOCK_REALTIME);
    time_t seconds = (time_t)(now / 1000);
    struct tm parts;
    size_t len = strftime(out, 40, "%Y-%m-%dT%H:%M:%S", gmtime_r(&seconds, &parts));
    snprintf(out + len, 40 - len, ".%03uZ", (unsigned)(now % 1000));
    return out;
}

static void write_text(struct dsdn_text *t, const struct dsdn_lines *l, enum dsdn_level level,
                       const char *component, const char *message, const char *advice)
{
    char now[40];
    dsdn_text_format(t, "%s%s %-5s %s: %s%s%s", l->journal ? levels[level].priority : "", now_text(now),
                     levels[level].name, component, message, advice ? ". To do: " : "", advice ? advice : "");
    if (!t->failed) t->len = dsdn_shown(t->bytes, t->len); /* one line, whatever others wrote into it */
}

static void write_json(struct dsdn_text *t, enum dsdn_level level, const char *component, const char *message,
                       const char *advice)
{
    char now[40];
    const char *const members[][2] = {{"time", now_text(now)},
                                      {"level", levels[level].name},
                                      {"component", component},
                                      {"message", message},
                                      {"advice", advice}};
    dsdn_text_open(t, '{');
    for (size_t i = 0; i < sizeof members / sizeof *members && members[i][1]; i++) {
        dsdn_text_key(t, members[i][0]);
        dsdn_text_string(t, members[i][1]);
    }
    dsdn_text_close(t, '}');
}

/* One write a line: lines of several programs in one file do not mix. */
static void line(const struct dsdn_lines *l, enum dsdn_level level, const char *component,
                 const char *message, const char *advice)
{
    struct dsdn_text t;
    dsdn_text_init(&t, 16384, 0);
    if (l->also) {
        write_json(&t, level, component, message, advice);
        if (!t.failed) l->also(l->self, t.bytes, t.len);
        dsdn_text_clear(&t);
    }
    if (level <= l->most) {
        if (l->json)
            write_json(&t, level, component, message, advice);
        else
            write_text(&t, l, level, component, message, advice);
        dsdn_text_put(&t, "\n", 1);
        ssize_t done = t.failed ? 0 : write(l->fd, t.bytes, t.len);
        (void)done; /* nobody is left to tell */
    }
    dsdn_text_free(&t);
}

void dsdn_line(const struct dsdn_lines *l, enum dsdn_level level, const char *component, const char *format,
               ...)
{
    char message[2048];
    va_list args;
    va_start(args, format);
    vsnprintf(message, sizeof message, format, args);
    va_end(args);
    line(l, level, component, message, NULL);
}

/* FNV-1a over everything but digits and long hexadecimal words: heights, times and transactions make no other
 * trouble. */
static uint64_t kind_of(const char *message)
{
    uint64_t kind = 14695981039346656037u;
    for (size_t hex; *message; message += hex ? hex : 1) {
        hex = strspn(message, "0123456789abcdefABCDEF");
        if (hex < 16) hex = 0;
        if (!hex && (*message < '0' || *message > '9')) kind = (kind ^ (uint8_t)*message) * 1099511628211u;
    }
    return kind;
}

/* Whether a message is to be told: not twice while the trouble lasts, though others come between. */
static bool is_due(struct dsdn_trouble *t, uint64_t kind)
{
    size_t oldest = 0, cnt = sizeof t->kinds / sizeof *t->kinds;
    uint64_t now = clock_ms(CLOCK_MONOTONIC);
    for (size_t i = 0; i < cnt; i++) {
        if (t->kinds[i].kind == kind && (t->kinds[i].ms >= t->since_ms || now - t->kinds[i].ms < AGAIN_MS))
            return false;
        if (t->kinds[i].kind == kind || t->kinds[i].ms < t->kinds[oldest].ms) oldest = i;
        if (t->kinds[i].kind == kind) break;
    }
    t->kinds[oldest].kind = kind;
    t->kinds[oldest].ms = now;
    return true;
}

void dsdn_trouble_on(const struct dsdn_lines *l, struct dsdn_trouble *t, const char *component,
                     const char *message, const char *advice)
{
    if (!t->on) {
        t->on = true;
        t->told = false;
        t->since_ms = clock_ms(CLOCK_MONOTONIC);
        t->times = 0;
    }
    t->times++;
    t->advice = advice;
    snprintf(t->message, sizeof t->message, "%s", message);
    if (t->passing_ms && clock_ms(CLOCK_MONOTONIC) - t->since_ms < t->passing_ms) return;
    if (!is_due(t, kind_of(message))) return;
    t->told = true;
    line(l, DSDN_WARN, component, message, advice);
}

void dsdn_trouble_off(const struct dsdn_lines *l, struct dsdn_trouble *t, const char *component)
{
    if (!t->on) return;
    t->on = false;
    if (t->told)
        dsdn_line(l, DSDN_INFO, component, "resolved after %llu s: %s",
                  (unsigned long long)((clock_ms(CLOCK_MONOTONIC) - t->since_ms) / 1000), t->message);
}
