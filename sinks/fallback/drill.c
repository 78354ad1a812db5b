#include "sinks/fallback/drill.h"

#include <stddef.h>

enum { CERTIFY_MS = 30000, BRING_MS = 600000 };

static const char nobody[] = "too few members of the fallback layers are responding";

static bool end(struct dsdn_drill *d, uint64_t now_ms, const char *trouble)
{
    d->told.done += !trouble;
    d->told.failed += trouble != NULL;
    d->told.ended_ms = now_ms;
    d->told.sequence = d->sequence;
    d->told.certified_ms = d->certified_ms;
    d->told.total_ms = now_ms - d->begun_ms;
    d->told.trouble = trouble;
    d->phase = DSDN_DRILL_RESTS;
    d->next_ms = now_ms + d->every_ms;
    return true;
}

static bool begin(struct dsdn_drill *d, const struct dsdn_drill_facts *f)
{
    if (!f->layer && d->told.trouble == nobody) return false;
    d->begun_ms = f->now_ms;
    d->sequence = f->layer ? f->next : DSDN_DRILL_NO_BATCH;
    d->certified_ms = 0;
    d->differs = false;
    if (!f->layer) {
        end(d, f->now_ms, nobody);
        d->next_ms = f->now_ms;
        return true;
    }
    d->phase = DSDN_DRILL_CERTIFIES;
    return true;
}

bool dsdn_drill_look(struct dsdn_drill *d, const struct dsdn_drill_facts *f)
{
    uint64_t took = f->now_ms - d->begun_ms;
    if (!d->every_ms) return false;
    if (!d->next_ms) d->next_ms = f->now_ms + d->every_ms;
    switch (d->phase) {
    case DSDN_DRILL_RESTS: return f->quiet && f->now_ms >= d->next_ms && begin(d, f);
    case DSDN_DRILL_CERTIFIES:
        if (f->silent) return end(d, f->now_ms, "the DA layer became unavailable during the test");
        if (f->next <= d->sequence)
            return took >= CERTIFY_MS && end(d, f->now_ms, "no layer certified the batch within 30 seconds");
        d->certified_ms = took;
        d->phase = DSDN_DRILL_BRINGS;
        return true;
    case DSDN_DRILL_BRINGS:
        if (d->differs) return end(d, f->now_ms, "the batch on the DA layer differs from the certified one");
        if (f->included > d->sequence && f->over) return end(d, f->now_ms, NULL);
        if (f->silent) return end(d, f->now_ms, "the DA layer became unavailable during the test");
        return took >= BRING_MS && end(d, f->now_ms, "the batch did not reach the DA layer within 10 minutes");
    }
    return false;
}

void dsdn_drill_saw(struct dsdn_drill *d, bool same)
{
    d->differs |= !same;
}
