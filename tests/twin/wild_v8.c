#include "tests/twin/wild_v8.h"

enum { REFERENCE_GIVEN = 0x003A };

void wild_plan_v8(struct wild *w)
{
    wild_plan_v7(w);
    if (w->first_version == 7 && (!one_in(w, 4) || w->seed % 12 == 11))
        w->first_version = 8; /* those have images */
}

/* ---- fast runs whose nodes disagree ---- */

enum { KIND_IMAGE = 5, ASSIGNED_TO_NODE = 1, MARK_MB = 3 }; /* only these runs ask for so much memory */

/* Times decide its cost only between the least reward and the escrow, so its limit is worth many least
 * rewards. */
static void submit_fast_run(struct wild *w)
{
    struct draft d;
    w->room_used = 0;
    wild_empty(w, &d, dsdn_EVENT_workload_submitted);
    make_workload_submitted(w, &d);
    struct dsdn_ev_workload_submitted *e = EVENT_OF(&d, workload_submitted);
    const uint64_t each = 32 * (parameter(w, "work_min") + parameter(w, "receipt_min") + 1);
    const uint8_t *zeros = memset(room(w, 32), 0, 32);
    *e = (struct dsdn_ev_workload_submitted){.workload = random_hash(w),
                                             .kind = KIND_IMAGE,
                                             .module = e->module,
                                             .input = zeros,
                                             .store = zeros,
                                             .program = zeros,
                                             .input_hash = zeros,
                                             .state_root_before = zeros,
                                             .steps_max =
                                                 each * 1000000000 / (parameter(w, "cycle_price") + 1) + 1,
                                             .cpu = 1,
                                             .memory_mb = MARK_MB,
                                             .deadline = w->now + parameter(w, "claim_ms"),
                                             .max_fee = {0, 3 * each},
                                             .replicas = (uint8_t)(2 + one_in(w, 2))};
    wild_say(w, &d);
}

static uint64_t some_time(struct wild *w, const struct fact *workload)
{
    return one_in(w, 8) ? 0 : get(workload, "steps_max") >> below(w, 6);
}

/* Each awaited node posts a result of its own, and the assigned node is left to commit another. */
static bool scene_differ(struct wild *w, struct draft *d, uint32_t i)
{
    const struct fact *workload = facts_table(twin_facts(w->twin), "workload")->rows[i];
    uint8_t nodes[2][32];
    if (get(workload, "kind") != KIND_IMAGE || get(workload, "memory_mb") != MARK_MB ||
        get(workload, "state") != ASSIGNED_TO_NODE)
        return false;
    for (uint32_t k = 0, cnt = twin_further(w->twin, w->now, workload, nodes); k < cnt; k++) {
        wild_empty(w, d, dsdn_EVENT_redundant_result_posted);
        *EVENT_OF(d, redundant_result_posted) = (struct dsdn_ev_redundant_result_posted){
            row_id(w, workload->key.bytes), random_hash(w), some_time(w, workload)};
        d->author = who(nodes[k]);
        wild_say(w, d);
    }
    wild_empty(w, d, dsdn_EVENT_execution_committed);
    wild_result(w, workload, EVENT_OF(d, execution_committed));
    EVENT_OF(d, execution_committed)->instructions = some_time(w, workload);
    d->author = who(get_bytes(workload, "node"));
    return true;
}

void wild_differ(struct wild *w)
{
    if (head_number(w, "version") < DSDN_PROTOCOL(8, 0, 0) || w->event_target == UINT32_MAX ||
        w->theme != WILD_SCORES)
        return;
    play_each(w, "workload", scene_differ, 90);
    if (one_in(w, 2)) submit_fast_run(w);
}

/* ---- references ---- */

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
