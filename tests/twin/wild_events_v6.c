/* wild_events_v6.c: files, payers, locks and thieves under protocol 6.0.0. */
#include "tests/twin/wild_v6.h"

enum { OWNERS = 3, CHUNKS_MOST = 3, TOKEN = 100000000 };
static const uint64_t largest_chunk = (1ull << 32) - (1 << 18), longest_lock_ms = 3653 * 86400000ull;

/* A row in which a column is not 0, if a few tries find one. */
static const struct fact *some_having(struct wild *w, const char *table, const char *column)
{
    const struct fact *row = some(w, table);
    for (unsigned i = 0; i < 8 && row && !get(row, column); i++) row = some(w, table);
    return row;
}

/* ---- files ---- */

void make_file(struct wild *w, struct draft *d)
{
    struct dsdn_ev_object_declared *e = EVENT_OF(d, object_declared);
    d->author = one_in(w, 10) ? NODES : (int)(WALLETS + below(w, OWNERS));
    e->owner = id_of((uint32_t)d->author);
    e->object = thing(w, "object", below(w, 3));
    e->chunk_count = one_in(w, 8)    ? 0
                     : one_in(w, 12) ? 128 + (uint32_t)below(w, 2)
                                     : 1 + (uint32_t)below(w, 2);
    e->size = one_in(w, 6) ? near(w, e->chunk_count * largest_chunk) : e->chunk_count;
    e->rf = (uint8_t)(1 + below(w, 3));
}

bool scene_fill(struct wild *w, struct draft *d, uint32_t i)
{
    const struct fact *object = facts_table(twin_facts(w->twin), "object")->rows[i];
    uint64_t chunks = get(object, "chunk_count"), declared = get(object, "declared_cnt");
    if (is_gone(w->twin, object) || declared == chunks || chunks > CHUNKS_MOST) return false;
    const uint64_t sizes[] = {1, chunk_max, chunk_max, 1 << 30, 1ull << 31, largest_chunk + one_in(w, 3)};
    uint8_t *root = room(w, 32);
    wild_empty(w, d, dsdn_EVENT_chunk_declared);
    struct dsdn_ev_chunk_declared *e = EVENT_OF(d, chunk_declared);
    d->author = who(get_bytes(object, "owner"));
    e->object = object_said(w, object);
    e->index = (uint32_t)(one_in(w, 4) ? below(w, chunks) : declared);
    e->chunk = random_hash(w);
    e->size = sizes[below(w, sizeof sizes / sizeof *sizes)];
    e->leaf_size = 1 << 18;
    wild_tree(&(struct wild_chunk){e->chunk, e->size, e->leaf_size}, root);
    e->leaf_root = root;
    return true;
}

void make_decline(struct wild *w, struct draft *d)
{
    const struct fact *replica = some_with(w, "replica", "state", 0);
    if (!replica) return;
    struct dsdn_ev_replica_removed *e = EVENT_OF(d, replica_removed);
    e->chunk = row_id(w, replica->key.bytes);
    e->node = row_id(w, replica->key.bytes + 32);
    e->reason = 2;
    if (one_in(w, 2)) d->author = who(e->node);
}

void make_row_erased(struct wild *w, struct draft *d)
{
    struct dsdn_ev_row_erased *e = EVENT_OF(d, row_erased);
    const struct fact *chunk = one_in(w, 2) ? some(w, "chunk") : NULL,
                      *object = some_with(w, "object", "deleted", below(w, 2));
    if (chunk) object = facts_by_id(twin_facts(w->twin), "object", get_bytes(chunk, "object"));
    if (!object) return;
    e->kind = chunk != NULL;
    if (one_in(w, 2)) d->author = who(get_bytes(object, "owner"));
    e->key = chunk                 ? row_id(w, chunk->key.bytes)
             : d->author == NOBODY ? row_id(w, object->key.bytes)
                                   : object_said(w, object);
}

/* ---- payers ---- */

void make_payer_set(struct wild *w, struct draft *d)
{
    static const uint64_t limits[] = {0, 0, 1000, 2000000000, 100000000000, UINT64_MAX};
    struct dsdn_ev_payer_set *e = EVENT_OF(d, payer_set);
    const struct fact *lease = some_having(w, "lease", one_in(w, 2) ? "arrears_end_ms" : "objects");
    e->owner = lease ? row_id(w, lease->key.bytes) : some_node(w);
    e->limit.units = limits[below(w, sizeof limits / sizeof *limits)];
    d->author =
        !lease || one_in(w, 2) ? (int)a_wallet(w) : who(one_in(w, 2) ? e->owner : get_bytes(lease, "payer"));
    if (one_in(w, 12)) d->author = (int)a_node(w); /* it has no account, mostly */
    if (!one_in(w, 3)) e->owner_sig = memset(room(w, 64), 0, 64);
}

void make_funds_drawn(struct wild *w, struct draft *d)
{
    const struct fact *lease = some_having(w, "lease", "limit");
    d->author = lease ? who(lease->key.bytes) : (int)a_wallet(w);
    if (!lease) return;
    const uint64_t edges[] = {400, 400, get(lease, "limit") - get(lease, "drawn"),
                              twin_spendable(w->twin, w->now, get_bytes(lease, "payer")) - TOKEN};
    EVENT_OF(d, funds_drawn)->amount.units = near_or_extreme(w, edges[below(w, 4)]);
}

/* A payer keeps little more than the token that renewals leave. */
void make_payer_broke(struct wild *w, struct draft *d)
{
    const struct fact *lease = some_having(w, "lease", "limit");
    d->author = lease && get(lease, "limit") ? who(get_bytes(lease, "payer")) : WALLETS + OWNERS;
    *EVENT_OF(d, transfer) =
        (struct dsdn_ev_transfer){.to = id_of(one_in(w, 2) ? NODES : a_wallet(w)),
                                  .amount.units = spendable_by(w, d->author) - TOKEN - below(w, 10000),
                                  .max_fee.units = TOKEN};
}

/* Somebody pays rent for an owner, or under the key of a fixed lease. */
void make_gift(struct wild *w, struct draft *d)
{
    const struct fact *object = some(w, "object");
    uint8_t *key =
        memcpy(room(w, 32), id_of(one_in(w, 8) ? NODES : WALLETS + (uint32_t)below(w, OWNERS)), 32);
    if (object && one_in(w, 5)) twin_fixed_key(object->key.bytes, key);
    d->author = (int)a_wallet(w);
    EVENT_OF(d, rent_paid)->owner = key;
    EVENT_OF(d, rent_paid)->amount.units = 1000ull << below(w, 14);
}

/* ---- locks ---- */

void make_object_locked(struct wild *w, struct draft *d)
{
    static const uint64_t terms[] = {1, 3000, 10000, 10000, 70000, 2000000};
    struct dsdn_ev_object_locked *e = EVENT_OF(d, object_locked);
    const struct fact *object = one_in(w, 4) ? some(w, "object") : some_having(w, "object", "declared_bytes");
    d->author = object ? who(get_bytes(object, "owner")) : (int)a_wallet(w);
    if (!object) return;
    e->object = object_said(w, object);
    e->until =
        w->now + near(w, one_in(w, 32) ? longest_lock_ms : terms[below(w, sizeof terms / sizeof *terms)]);
    if (get(object, "locked_ms") && !one_in(w, 4)) e->until = get(object, "locked_ms") + below(w, 3) - 1;
    e->max_fee.units =
        one_in(w, 2) ? UINT64_MAX
                     : near(w, twin_lock_rent(w->twin, w->now, object, e->until) + parameter(w, "row_fee"));
}

/* Points the fields of a draft at an object, its owner or fixed lease, and one of its replicas. */
static void aim(struct wild *w, struct draft *d, const struct fact *object)
{
    const struct fact *replica = some(w, "replica");
    for (unsigned i = 0; i < 8 && replica; i++, replica = some(w, "replica"))
        if (same(get_bytes(facts_by_id(twin_facts(w->twin), "chunk", replica->key.bytes), "object"),
                 object->key.bytes))
            break;
    const uint8_t *name = object_said(w, object), *chunk = replica ? row_id(w, replica->key.bytes) : name;
    uint8_t *owner = memcpy(room(w, 32), get_bytes(object, "owner"), 32);
    if (one_in(w, 4)) twin_fixed_key(object->key.bytes, owner);
    const struct {
        const char *field;
        const uint8_t *id;
    } ids[] = {{"object", name},
               {"chunk", chunk},
               {"owner", owner},
               {one_in(w, 2) ? "target" : "key", one_in(w, 2) ? name : chunk},
               {"node", replica ? row_id(w, replica->key.bytes + 32) : name}};
    for (const struct dsdn_field *f = dsdn_event_table.events[d->event].fields(); f->name; f++)
        for (size_t i = 0; i < sizeof ids / sizeof *ids; i++)
            if ((f->kind == DSDN_K_id || f->kind == DSDN_K_hash || f->kind == DSDN_K_addr) &&
                strcmp(f->name, ids[i].field) == 0)
                memcpy(d->d.bytes + f->offset, &ids[i].id, sizeof ids[i].id);
}

/* The key of a locked object's owner sends a plausible event about it, or one of any type. */
void make_theft(struct wild *w, struct draft *d)
{
    const struct fact *object = some_having(w, "object", "locked_ms");
    int event = (int)below(w, dsdn_event_table.event_cnt - 1);
    event += event >= dsdn_EVENT_reference_given; /* it is about no object */
    if (one_in(w, 4) && dsdn_event_table.events[event].author != DSDN_AUTHOR_NONE) {
        wild_empty(w, d, event);
        for (unsigned i = 0; i < 4; i++) wild_bend(w, d);
    } else
        wild_draft(w, d);
    if (!object || !get(object, "locked_ms")) return;
    aim(w, d, object);
    if (!one_in(w, 4)) d->author = who(get_bytes(object, "owner"));
}
