#include "tests/twin/wild_v7.h"

void wild_plan_v7(struct wild *w)
{
    if (w->seed % 3 == 0) {
        wild_plan_v5(w);
        w->theme = WILD_BOOK;
        w->reaches_5 = w->paid = true;
        w->first_version = 6;
    } else if (w->seed % 6 == 1) {
        wild_plan_v5(w);
        w->theme = WILD_OUTAGES;
        w->paid = true;
        w->first_version = 7;
    } else if (w->seed % 12 == 11) { /* these seeds have images */
        wild_plan_v5(w);
        w->theme = WILD_SCORES;
        w->reaches_5 = w->paid = true;
        w->first_version = 7;
    } else {
        wild_plan_v6(w);
    }
    if (w->first_version == 6 && !one_in(w, 4)) w->first_version = 7;
}

static void make_founder_changed(struct wild *w, struct draft *d)
{
    struct dsdn_ev_founder_changed *e = EVENT_OF(d, founder_changed);
    uint32_t cnt = facts_table(twin_facts(w->twin), "founder")->cnt;
    if (one_in(w, 2)) e->old_key = id_of(FOUNDERS + (uint32_t)below(w, FOUNDER_CNT));
    if (!one_in(w, 4)) e->new_key = id_of(FOUNDERS + (uint32_t)below(w, FOUNDER_CNT));
    if (!one_in(w, 8)) e->new_sig = memset(room(w, 64), 0, 64);
    e->threshold = (uint8_t)(one_in(w, 3) ? below(w, cnt + 2) : cnt / 2 + 1);
    e->approvals = founders_say(w, &d->author);
}

/* Makes the buyer of a row the author, and names its order. */
static void name_order(struct wild *w, struct draft *d, const struct fact *row, const uint8_t *order_key)
{
    d->author = who(get_bytes(row, "buyer"));
    for (uint64_t i = 0; i < 6; i++) {
        uint8_t key[32];
        dsdn_tagged("dsdn/quote/5", key_pair(get_bytes(row, "buyer"), thing(w, "quote", i)).bytes, 64, key);
        if (same(key, order_key)) EVENT_OF(d, renewal_set)->id = thing(w, "quote", i);
    }
}

/* Those of some nodes, so that they have offers. */
static struct dsdn_list some_operators(struct wild *w)
{
    uint8_t *ids = room(w, 64);
    for (int i = 0; i < 2; i++) {
        const struct fact *node = some(w, "node");
        memcpy(ids + 32 * i, node ? get_bytes(node, "operator") : id_of(a_wallet(w)), 32);
    }
    const uint32_t cnt = same(ids, ids + 32) ? 1 : 2;
    sort_ids(ids, cnt);
    return (struct dsdn_list){ids, cnt, 32 * cnt};
}

static void make_renewal_set(struct wild *w, struct draft *d)
{
    static const uint64_t limits[] = {0, 2500, 10000, 100000000, 100000000, UINT64_MAX};
    static const uint16_t hours[] = {1, 1, 1, 1, 2, 24, 25, 720};
    struct dsdn_ev_renewal_set *e = EVENT_OF(d, renewal_set);
    const struct fact *contract = some_with(w, "contract", "state", one_in(w, 8)),
                      *renewal = some(w, "renewal");
    const struct fact *offer = some(w, "quote"), *like = contract ? contract : offer;
    d->author = (int)a_wallet(w);
    e->id = thing(w, "quote", below(w, 6));
    e->place = (uint8_t)below(w, one_in(w, 4) ? 8 : 2);
    e->limit.units = limits[below(w, 6)];
    e->price.units = 1112 + 111 * below(w, 4);
    e->programs = like ? (uint8_t)get(like, "programs") : 0;
    e->tier = like ? (uint8_t)get(like, "tier") : 0;
    e->slots = (uint8_t)(1 + one_in(w, 6));
    e->hours = hours[below(w, 8)];
    e->apart = one_in(w, 2);
    if (one_in(w, 8)) e->cpu = (uint16_t)below(w, 6);
    if (one_in(w, 8)) e->memory_mb = 256u << below(w, 6);
    if (one_in(w, 4)) {
        uint8_t *ids = room(w, 64);
        memcpy(ids, some_node(w), 32);
        memcpy(ids + 32, some_node(w), 32);
        uint32_t cnt = same(ids, ids + 32) ? 1 : 2;
        sort_ids(ids, cnt);
        e->nodes = (struct dsdn_list){ids, cnt, 32 * cnt};
    }
    if (d->version >= 2 && one_in(w, 3)) e->operators = some_operators(w);
    if (d->version >= 2) e->recommended = one_in(w, 4);
    if (contract && one_in(w, 3)) {
        name_order(w, d, contract, get_bytes(contract, "order_key"));
        e->contract = row_id(w, contract->key.bytes);
    } else if (renewal && !one_in(w, 3)) {
        name_order(w, d, renewal, renewal->key.bytes);
    }
}

static void make_renewal_declined(struct wild *w, struct draft *d)
{
    const struct fact *contract = some_with(w, "contract", "state", one_in(w, 8));
    d->author = contract ? who(get_bytes(contract, "node")) : (int)a_node(w);
    if (contract) EVENT_OF(d, renewal_declined)->contract = row_id(w, contract->key.bytes);
    EVENT_OF(d, renewal_declined)->price.units = one_in(w, 3) ? 0 : 2 + 333 * below(w, 6);
}

static void sometimes(struct wild *w, uint64_t odds, int event, maker *make)
{
    struct draft d;
    if (!one_in(w, odds)) return;
    w->room_used = 0;
    wild_empty(w, &d, event);
    make(w, &d);
    if (one_in(w, 12)) wild_bend(w, &d);
    if (one_in(w, 32)) d.author = (int)a_wallet(w);
    wild_say(w, &d);
}

static void make_image(struct wild *w, struct draft *d)
{
    struct dsdn_ev_workload_submitted *e = EVENT_OF(d, workload_submitted);
    make_workload_submitted(w, d);
    e->workload = random_hash(w);
    e->kind = 5;
    e->program = one_in(w, 4) ? thing(w, "machine", 0) : memset(room(w, 32), 0, 32);
    e->steps_max = 1000ull << below(w, 30);
    e->replicas = one_in(w, 4) ? 0 : (uint8_t)(2 + one_in(w, 4));
    e->consensus = 0;
    e->cpu = 1;
    e->memory_mb = 1;
    e->disk_gb = e->gpu = 0;
    e->deadline = w->now + parameter(w, "claim_ms");
    e->max_fee.units += 3 * (parameter(w, "work_min") + parameter(w, "receipt_min"));
}

/* A node of an image posts a result that nobody else has, or refuses it. */
static bool scene_spoil(struct wild *w, struct draft *d, uint32_t i)
{
    const struct fact *workload = facts_table(twin_facts(w->twin), "workload")->rows[i];
    uint8_t nodes[2][32];
    if (get(workload, "kind") != 5 || get(workload, "state") != 1) return false;
    bool awaits = twin_further(w->twin, w->now, workload, nodes);
    if (awaits && workload->key.bytes[0] % 2) {
        wild_empty(w, d, dsdn_EVENT_redundant_result_posted);
        EVENT_OF(d, redundant_result_posted)->workload = row_id(w, workload->key.bytes);
        EVENT_OF(d, redundant_result_posted)->result = random_hash(w);
    } else if (workload->key.bytes[0] % 2) {
        return false;
    } else {
        wild_empty(w, d, dsdn_EVENT_workload_failed);
        EVENT_OF(d, workload_failed)->workload = row_id(w, workload->key.bytes);
        EVENT_OF(d, workload_failed)->code = one_in(w, 8) ? 3 : 2;
    }
    bool by_awaited = awaits && (workload->key.bytes[0] % 2 || one_in(w, 2));
    d->author = who(by_awaited ? nodes[0] : get_bytes(workload, "node"));
    return true;
}

void wild_replace(struct wild *w)
{
    if (head_number(w, "version") < DSDN_PROTOCOL(7, 0, 0) || w->event_target == UINT32_MAX) return;
    sometimes(w, 6, dsdn_EVENT_founder_changed, make_founder_changed);
    if (w->theme == WILD_BOOK) {
        sometimes(w, 1, dsdn_EVENT_offer_posted, make_offer_posted);
        sometimes(w, 2, dsdn_EVENT_renewal_set, make_renewal_set);
        sometimes(w, 4, dsdn_EVENT_renewal_declined, make_renewal_declined);
    } else if (w->theme == WILD_SCORES) {
        sometimes(w, 1, dsdn_EVENT_workload_submitted, make_image);
        play_each(w, "workload", scene_spoil, 90);
    } else if (w->theme == WILD_LOCKS || w->theme == WILD_STRIPES) {
        play_each(w, "chunk", scene_refill, 50);
        for (int i = 0; i < 4; i++) sometimes(w, 1, dsdn_EVENT_replica_removed, make_decline);
    }
}
