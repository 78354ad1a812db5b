/* output.c: the log output of processes and of the scenario, and the report of a failure. */
#include "tests/simulator/platform/private.h"

#include <stdarg.h>
#include <stdio.h>

enum { LOG_CAP = 256 << 10, LINE_CAP = 700, RECENT_LINES = 60, STAMP_LEN = 25 /* the time that a daemon writes first */ };

static char recent[RECENT_LINES][LINE_CAP + 64];
static uint64_t line_cnt;

static void record(const char *source, const char *text)
{
    char *line = recent[line_cnt++ % RECENT_LINES];
    uint64_t ms = sim.now_ms;
    (void)snprintf(line, sizeof *recent, "%3u %02u:%02u:%02u.%03u %-12.23s %.*s", (unsigned)(ms / DAY), (unsigned)(ms % DAY / HOUR),
                   (unsigned)(ms % HOUR / MINUTE), (unsigned)(ms % MINUTE / SECOND), (unsigned)(ms % SECOND), source, LINE_CAP, text);
    if (sim.verbose) puts(line);
}

static void keep(struct machine *m, const char *line)
{
    size_t len = strlen(line);
    if (!m->log) m->log = sim_alloc(LOG_CAP);
    if (m->log_len + len + 2 > LOG_CAP) {
        m->log_len -= LOG_CAP / 2;
        memmove(m->log, m->log + LOG_CAP / 2, m->log_len);
    }
    m->log_len += (size_t)sprintf(m->log + m->log_len, "%s\n", line);
}

void output_add(struct machine *m, const char *text, size_t len)
{
    char line[4096];
    size_t skip = len > STAMP_LEN && text[STAMP_LEN - 2] == 'Z' ? STAMP_LEN : 0;
    (void)snprintf(line, sizeof line, "%.*s", (int)(len - skip - (len && text[len - 1] == '\n')), text + skip);
    record(m->name, line);
    keep(m, line);
    if (sim.on_line) sim.on_line(m, line);
}

void output_reset(void)
{
    line_cnt = 0;
}

uint32_t machine_logged(const struct machine *m, const char *text)
{
    uint32_t cnt = 0;
    for (const char *at = m->log_len ? m->log : NULL; at && (at = strstr(at, text)); at = strchr(at, '\n')) cnt++;
    return cnt;
}

void machine_forget_log(struct machine *m)
{
    m->log_len = 0;
}

void sim_note(const char *format, ...)
{
    char text[LINE_CAP];
    va_list args;
    va_start(args, format);
    (void)vsnprintf(text, sizeof text, format, args);
    va_end(args);
    record("*", text);
}

void sim_fail(const char *file, int line, const char *format, ...)
{
    va_list args;
    for (uint64_t i = line_cnt > RECENT_LINES ? line_cnt - RECENT_LINES : 0; i < line_cnt && !sim.verbose; i++)
        puts(recent[i % RECENT_LINES]);
    printf("%s:%d: seed %llu failed on day %.4f: ", file, line, (unsigned long long)sim.seed, (double)sim.now_ms / (double)DAY);
    va_start(args, format);
    vprintf(format, args);
    va_end(args);
    puts("");
    exit(1);
}
