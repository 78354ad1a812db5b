/* wild_events_v3.c: the events that protocol 3.0.0 brought. */
#include "tests/twin/wild_v4.h"

enum { ASSIGNED, LIVE, SUSPECT };
enum { BLOCK = 1024 };

void make_upgrade_adopted(struct wild *w, struct draft *d)
{
    d->version = w->reaches_4 && (at_3(w) || !w->by_way_of_3) && !one_in(w, 8) ? 2 : 1;
    if (last_major(w) >= 5 && !one_in(w, 8))
        d->version = dsdn_event_newest(&dsdn_event_table.events[d->event], DSDN_PROTOCOL(last_major(w), 0, 0));
    EVENT_OF(d, upgrade_adopted)->major = (uint16_t)(d->version + (one_in(w, 8) ? 1 : 2));
}

void make_sequencer_dismissed(struct wild *w, struct draft *d)
{
    struct dsdn_ev_sequencer_dismissed *e = EVENT_OF(d, sequencer_dismissed);
    e->approvals = quorum_says(w, &d->author);
    e->epoch = head_number(w, "authority_epoch");
    e->publisher = id_of((uint32_t)below(w, AUTHORITY_CNT));
}

void make_fee_offered(struct wild *w, struct draft *d)
{
    d->author = (int)a_wallet(w);
    EVENT_OF(d, fee_offered)->limit = 100000;
    EVENT_OF(d, fee_offered)->price = near(w, parameter(w, "gas_price_min"));
}

/* Half of these replace or cancel a change that is scheduled already. */
void make_guarded_change(struct wild *w, struct draft *d)
{
    static const char *const names[] = {"transfer_fee", "direct_fee", "row_fee", "storage_price", "rent_grace_ms",
                                        "price_notice", "gas_price_min", "work_min"};
    const struct fact *scheduled = one_in(w, 2) ? some(w, "pending_param") : NULL;
    const char *name = names[below(w, at_3(w) ? 8 : at_2(w) ? 5 : 2)];
    if (scheduled) name = memcpy(memset(room(w, 49), 0, 49), fact_value(scheduled, "name")->bytes, get_len(scheduled, "name"));
    uint64_t old = parameter(w, name), values[] = {old, old / 2, old + 1, old + old / 2 + 9};
    wild_tune(w, d, name, (int64_t)values[below(w, 4)]);
    if (!at_3(w)) wild_give_notice(w, EVENT_OF(d, param_changed), name);
}

void make_node_retiring(struct wild *w, struct draft *d)
{
    struct dsdn_ev_node_retiring *e = EVENT_OF(d, node_retiring);
    e->node_id = some_node(w);
    e->retiring = !one_in(w, 2);
    d->author = operator_now(w, e->node_id);
}

/* Names a replica, in this state if there is one. */
static void name_replica(struct wild *w, uint64_t state, const uint8_t **chunk, const uint8_t **node)
{
    const struct fact *replica = one_in(w, 16) ? NULL : some_with(w, "replica", "state", state);
    *chunk = replica ? row_id(w, replica->key.bytes) : some_chunk(w);
    *node = replica ? row_id(w, replica->key.bytes + 32) : some_node(w);
}

void make_replica_released(struct wild *w, struct draft *d)
{
    struct dsdn_ev_replica_released *e = EVENT_OF(d, replica_released);
    name_replica(w, LIVE, &e->chunk, &e->node);
    if (one_in(w, 2)) d->author = who(e->node);
}

void make_piece_rebuild_failed(struct wild *w, struct draft *d)
{
    struct dsdn_ev_piece_rebuild_failed *e = EVENT_OF(d, piece_rebuild_failed);
    name_replica(w, one_in(w, 2) ? ASSIGNED : SUSPECT, &e->chunk, &e->node);
    d->author = who(e->node);
}

void make_reward_collected(struct wild *w, struct draft *d)
{
    const struct fact *pot = one_in(w, 12) ? NULL : some_with(w, "pot", "stage", 0);
    EVENT_OF(d, reward_collected)->node = pot ? row_id(w, pot->key.bytes) : some_node(w);
    d->author = who(EVENT_OF(d, reward_collected)->node);
}

void fill_true_proof(struct wild *w, struct draft *d, const struct fact *replica)
{
    const struct fact *chunk = facts_by_id(twin_facts(w->twin), "chunk", replica->key.bytes);
    struct wild_chunk c = chunk_of_row(chunk);
    wild_empty(w, d, dsdn_EVENT_replica_added);
    struct dsdn_ev_replica_added *e = EVENT_OF(d, replica_added);
    uint8_t *block = room(w, BLOCK), *path = room(w, 32 * 64);
    e->chunk = row_id(w, replica->key.bytes);
    e->node = row_id(w, replica->key.bytes + 32);
    e->leaf_root = row_id(w, get_bytes(chunk, "leaf_root"));
    e->proof_leaf = (uint32_t)twin_drawn(replica, chunk);
    d->author = who(e->node);
    if ((get(replica, "state") != ASSIGNED || get(replica, "shows_bytes")) && get_len(chunk, "content")) {
        c.leaf_size = BLOCK;
        e->block = (struct dsdn_view){block, wild_block(&c, e->proof_leaf, block)};
    }
    uint32_t hashes = wild_path(&c, e->proof_leaf, path);
    e->proof_path = (struct dsdn_list){path, hashes, 32 * hashes};
}

/* The proof of a replica that has a deadline. */
void make_answer(struct wild *w, struct draft *d)
{
    const struct fact *replica = some(w, "replica");
    for (unsigned i = 0; i < 8 && replica && !get(replica, "deadline_ms"); i++) replica = some(w, "replica");
    if (replica)
        fill_true_proof(w, d, replica);
    else
        make_replica_added(w, d);
}
