#include "products/audit/progress.h"

#include "log/text/plural.h"
#include "net/clock.h"

enum { REPORT_MS = 100, LINE_MS = 30000, MINUTE_MS = 60000 };

static void write_line(const struct progress *p)
{
    const struct audit_step *s = &p->step;
    if (!s->done || s->done >= s->total) return;
    double part = (double)s->done / (double)s->total;
    uint64_t minutes = 1 + (uint64_t)((double)s->elapsed_ms * (1 - part) / part / MINUTE_MS);
    fprintf(p->options->err, "dsdn-replay: %s: %u%% done, about %s left\n", s->verb, (unsigned)(100 * part),
            COUNTED(minutes, "minute", "minutes"));
}

void progress_start(struct progress *p, const struct audit_options *options, const char *verb, uint64_t total)
{
    bool wanted = (options->progress || options->progress_lines) && (options->force_progress || !options->quiet);
    *p = (struct progress){.options = wanted ? options : NULL, .step = {.verb = verb, .total = total}};
    p->begun_ms = p->reported_ms = clock_ticks();
}

void progress_at(struct progress *p, uint64_t done, uint64_t events)
{
    if (!p->options) return;
    uint64_t now = clock_ticks();
    if (now - p->reported_ms < (p->options->progress ? REPORT_MS : LINE_MS)) return;
    p->reported_ms = now;
    p->step.done = done;
    p->step.events = events;
    p->step.elapsed_ms = now - p->begun_ms;
    if (p->options->progress)
        p->options->progress(p->options->self, &p->step);
    else
        write_line(p);
}

void progress_hide(const struct progress *p)
{
    if (p->options && p->options->progress) p->options->progress(p->options->self, NULL);
}
