/* ahead.c: begins to fetch the rows that uploads reach through derived keys, authors and owners.  Each step is taken for all
 * events before the next, so that they wait for memory together. */
#include "roles/storage/chunk.h"
#include "roles/storage/hints.h"
#include "statemachine/clock.h"

enum { ROWS_MAX = 3 * DSDN_AHEAD_MAX };

#define INLINE __attribute__((always_inline)) static inline /* see dsdn_table_prefetch_slot */

/* Rows whose slots are on their way. */
struct wanted {
    uint32_t cnt;
    const struct dsdn_table *tables[ROWS_MAX];
    uint64_t hashes[ROWS_MAX];
};

INLINE void want(struct wanted *w, const struct dsdn_state *s, uint32_t table, uint64_t hash)
{
    dsdn_table_prefetch_slot(&s->tables[table], hash);
    w->tables[w->cnt] = &s->tables[table];
    w->hashes[w->cnt++] = hash;
}

INLINE void want_slot(const struct dsdn_state *s, uint32_t table, const uint8_t *key, uint32_t len)
{
    dsdn_table_prefetch_slot(&s->tables[table], dsdn_key_hash(&s->hash_key, key, len));
}

INLINE void want_payer(struct wanted *w, const struct dsdn_state *s, const uint8_t author[32])
{
    uint64_t hash = dsdn_key_hash(&s->hash_key, author, 32);
    want(w, s, dsdn_TABLE_account, hash);
    want(w, s, dsdn_TABLE_lease, hash);
    want(w, s, dsdn_sys_TABLE_nonce, hash);
}

INLINE void want_place(const struct dsdn_state *s, const struct dsdn_op *op, const struct dsdn_key_hint *hint)
{
    struct dsdn_ev_chunk_declared e;
    uint8_t slot[dsdn_KEY_LEN_chunk_slot];
    if (!dsdn_decode_chunk_declared(op->payload, op->payload + op->len, op->version, &e)) return;
    dsdn_chunk_slot_key(hint->object, e.index, slot);
    want_slot(s, dsdn_TABLE_chunk_slot, slot, sizeof slot);
    want_slot(s, dsdn_TABLE_chunk, hint->chunk, 32);
}

/* What a replica that becomes live adds to. */
INLINE void want_holding(struct wanted *w, const struct dsdn_state *s, const struct dsdn_op *op)
{
    uint32_t chunk = dsdn_chunk_find_hashed(s, op->payload, op->hash[0]); /* it begins with the chunk's key */
    if (chunk == DSDN_NO_ROW) return;
    const uint8_t *owner = dsdn_object_at(s, dsdn_chunk_at(s, chunk)->object)->owner;
    want(w, s, dsdn_TABLE_holding, dsdn_key_hash_pair(&s->hash_key, owner, op->author));
    want(w, s, dsdn_TABLE_lease, dsdn_key_hash(&s->hash_key, owner, 32));
}

void dsdn_storage_events_ahead(const struct dsdn_state *s, const struct dsdn_op *ops, uint32_t cnt)
{
    struct wanted w;
    if (!dsdn_state_v3(s)) return;
    w.cnt = 0;
    for (const struct dsdn_op *op = ops; op < ops + cnt; op++) {
        const struct dsdn_key_hint *hint = (const struct dsdn_key_hint *)op->hint;
        switch (op->event) {
        case dsdn_EVENT_fee_offered: want_payer(&w, s, op->author); break;
        case dsdn_EVENT_replica_added: want_holding(&w, s, op); break;
        case dsdn_EVENT_chunk_declared:
            if (hint) want_place(s, op, hint);
            break;
        case dsdn_EVENT_object_declared:
            if (hint) want_slot(s, dsdn_TABLE_object, hint->object, 32);
            break;
        case dsdn_EVENT_delete_requested:
            if (hint) want(&w, s, dsdn_TABLE_object, dsdn_key_hash(&s->hash_key, hint->object, 32));
            break;
        default: break;
        }
    }
    for (uint32_t i = 0; i < w.cnt; i++) dsdn_table_prefetch_whole(w.tables[i], w.hashes[i]);
}
