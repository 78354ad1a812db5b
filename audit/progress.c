#include "audit/progress.h"

#include "net/clock.h"

enum { REPORT_MS = 100 };

void progress_start(struct progress *p, const struct audit_options *options, const char *verb, uint64_t total)
{
    bool wanted = options->progress && (options->force_progress || !options->quiet);
    *p = (struct progress){.options = wanted ? options : NULL, .step = {.verb = verb, .total = total}};
    p->begun_ms = p->reported_ms = clock_ticks();
}

void progress_at(struct progress *p, uint64_t done, uint64_t events)
{
    if (!p->options) return;
    uint64_t now = clock_ticks();
    if (now - p->reported_ms < REPORT_MS) return;
    p->reported_ms = now;
    p->step.done = done;
    p->step.events = events;
    p->step.elapsed_ms = now - p->begun_ms;
    p->options->progress(p->options->self, &p->step);
}

void progress_hide(const struct progress *p)
{
    if (p->options) p->options->progress(p->options->self, NULL);
}
