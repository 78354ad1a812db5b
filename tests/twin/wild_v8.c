#include "tests/twin/wild_v8.h"

enum { REFERENCE_GIVEN = 0x003A };

void wild_plan_v8(struct wild *w)
{
    wild_plan_v7(w);
    if (w->first_version == 7 && !one_in(w, 4)) w->first_version = 8;
}

static void add_reference(struct wild *w, struct played_bundle *bundle, uint64_t number)
{
    w->room_used = 0;
    played_event_add(bundle, REFERENCE_GIVEN, 1, thing(w, "reference", number), 32);
}

/* Signs the events of a transaction again, or one less of them.  The nonce stays free for the next one. */
static void repeat(struct wild *w, uint32_t number)
{
    struct played_bundle *again = played_bundle_add(w->batch, DSDN_BUNDLE_POOL);
    const struct played_bundle *first = &w->batch->bundles[number];
    memcpy(again->author, first->author, 32);
    again->nonce = first->nonce + !one_in(w, 8);
    for (uint32_t i = one_in(w, 4); i < first->event_cnt; i++) {
        const struct played_event *e = &first->events[i];
        played_event_add(again, e->type, e->version, e->payload, e->len);
    }
}

void wild_refer(struct wild *w)
{
    const bool is_early = head_number(w, "version") < DSDN_PROTOCOL(8, 0, 0); /* it spoils its batch */
    const bool is_scripted = w->event_target == UINT32_MAX;
    if (is_early && (is_scripted || !one_in(w, 100))) return;
    for (uint32_t i = 0, cnt = w->batch->bundle_cnt; i < cnt; i++) {
        struct played_bundle *bundle = &w->batch->bundles[i];
        if (is_scripted || !one_in(w, bundle->kind == DSDN_BUNDLE_AUTHORITY ? 50 : 6)) continue;
        if (one_in(w, 16)) add_reference(w, bundle, below(w, 3));
        add_reference(w, bundle, one_in(w, 4) ? below(w, 3) : below(w, UINT32_MAX));
        if (bundle->kind != DSDN_BUNDLE_AUTHORITY && one_in(w, 3)) repeat(w, i);
    }
}
