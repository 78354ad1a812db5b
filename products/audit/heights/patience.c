#include "products/audit/heights/patience.h"

#include "net/clock.h"

enum { TELL_MS = 15000 };

struct patience patience_begin(const struct audit_options *options, uint64_t limit_ms, uint64_t responses)
{
    return (struct patience){.options = options, .limit_ms = limit_ms, .moved_ms = clock_ticks(), .responses = responses};
}

int patience_check(struct patience *p, uint64_t height, uint64_t responses, enum dsdn_da_answer answer, const struct dsdn_error *why,
                   struct dsdn_error *error)
{
    const struct audit_options *o = p->options;
    uint64_t now = clock_ticks();
    if (options_stopped(o)) return dsdn_fail(error, DSDN_E_INTERRUPTED, "interrupted at height %llu", (unsigned long long)height);
    if (responses != p->responses) p->moved_ms = now;
    p->responses = responses;
    if (!p->told && answer != DSDN_DA_FUTURE && now - p->moved_ms >= TELL_MS) {
        if (o->progress) o->progress(o->self, NULL);
        (void)fprintf(o->err, "dsdn-replay: still trying: %s\n", why->message);
        p->told = true;
    }
    if (now - p->moved_ms < p->limit_ms) return DSDN_OK;
    if (why->code != DSDN_E_AGAIN) return dsdn_fail(error, why->code, "%s", why->message);
    return dsdn_fail(error, DSDN_E_AGAIN, "no height was received for %llu s: %s", (unsigned long long)p->limit_ms / 1000, why->message);
}
