/* wait.c: --to names a moment that has just passed (input_await in source.h).
 *
 * Only a later batch closes a period.  A live source is given --timeout to make one final, counted from that
 * time, and is opened again after ever longer pauses. */
#include "products/audit/derive/celestia.h"
#include "net/clock.h"

enum { PAUSE_MS = 1000 };

/* `opened_ms` is when the source was asked for its head. */
static bool may_get_later_batch(struct input *in, const struct place *to, uint64_t opened_ms)
{
    const uint64_t distance_ms = opened_ms > to->number ? opened_ms - to->number : to->number - opened_ms;
    const uint64_t end = in->source->first + in->source->count;
    uint64_t later;
    return distance_ms <= celestia_timeout_ms(in->options) && !input_lacks_key(in, NULL) &&
           !place_first_after(in->source, to, end, &later, NULL) && !input_closure(in, to, later);
}

int input_await(struct input *in, const struct place *to, uint64_t age_ms, struct dsdn_error *error)
{
    const struct audit_options *o = in->options;
    const char *name = in->name;
    const struct input_aids aids = {.watcher = in->watcher};
    const struct audit_plan plan = in->plan;
    const uint64_t begun_ms = clock_time(), begun = clock_ticks();
    uint64_t opened_ms = begun_ms - age_ms;
    int rc = DSDN_OK;
    if (to->kind != PLACE_TIME || o->follow || (plan.source != SOURCE_NODE && plan.source != SOURCE_TICKET))
        return DSDN_OK;
    for (unsigned pauses = 1; !rc && may_get_later_batch(in, to, opened_ms); pauses++) {
        if (pauses == 1 && !o->quiet)
            (void)fprintf(o->err,
                          "dsdn-replay: waiting for the first batch after --to, which closes the period\n");
        for (unsigned i = 0; i < pauses && !options_stopped(o); i++) clock_sleep(PAUSE_MS);
        if (options_stopped(o))
            return dsdn_fail(error, DSDN_E_INTERRUPTED, "interrupted while waiting for a batch");
        input_close(in);
        opened_ms = begun_ms + (clock_ticks() - begun);
        rc = input_open_planned(in, name, o, &plan, &aids, error);
    }
    return rc;
}
