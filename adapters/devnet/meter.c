#include "adapters/devnet/meter.h"

#include <stdio.h>

static void add(struct dsdn_devnet_count *sum, struct dsdn_devnet_count count)
{
    sum->requests += count.requests;
    sum->refused += count.refused;
    sum->bytes += count.bytes;
}

static bool has_path(const struct dsdn_devnet_meter_line *line, const char *path)
{
    return strncmp(line->path, path, sizeof line->path - 1) == 0;
}

void dsdn_devnet_meter_add(struct dsdn_devnet_meter *m, const char *path, const char *method, struct dsdn_devnet_count count)
{
    struct dsdn_devnet_meter_line *line = m->lines;
    if (strncmp(method, "devnet.", 7) == 0) return;
    while (line < m->lines + m->cnt && !(strcmp(line->method, method) == 0 && has_path(line, path))) line++;
    if (line == m->lines + DSDN_DEVNET_METER_LINES) {
        add(&m->rest, count);
        return;
    }
    if (line == m->lines + m->cnt) {
        (void)snprintf(line->path, sizeof line->path, "%s", path);
        line->method = method;
        m->cnt++;
    }
    add(&line->count, count);
}

/* Sums the first `end` lines.  method: NULL for all. */
static struct dsdn_devnet_count sum_of(const struct dsdn_devnet_meter *m, uint32_t end, const char *path, const char *method)
{
    struct dsdn_devnet_count sum = {0, 0, 0};
    for (const struct dsdn_devnet_meter_line *line = m->lines; line < m->lines + end; line++)
        if ((!*path || has_path(line, path)) && (!method || strcmp(line->method, method) == 0)) add(&sum, line->count);
    return sum;
}

static void write_count(struct dsdn_text *t, struct dsdn_devnet_count count)
{
    dsdn_text_member_u64(t, "requests", count.requests);
    dsdn_text_member_u64(t, "refused", count.refused);
    dsdn_text_member_u64(t, "bytes", count.bytes);
}

void dsdn_devnet_meter_write(const struct dsdn_devnet_meter *m, const char *path, struct dsdn_text *t)
{
    struct dsdn_devnet_count total = sum_of(m, m->cnt, path, NULL);
    if (!*path) add(&total, m->rest);
    dsdn_text_open(t, '{');
    write_count(t, total);
    dsdn_text_key(t, "methods");
    dsdn_text_open(t, '{');
    for (uint32_t i = 0; i < m->cnt; i++) {
        const char *method = m->lines[i].method;
        if (sum_of(m, i, path, method).requests || !sum_of(m, i + 1, path, method).requests) continue; /* not its first line */
        dsdn_text_key(t, method);
        dsdn_text_open(t, '{');
        write_count(t, sum_of(m, m->cnt, path, method));
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, '}');
    dsdn_text_close(t, '}');
}
