/* object.c: objects, and the deletion of objects and chunks (docs/rules/storage.md, "Objects and chunks"). */
#include "roles/amount.h"
#include "roles/blame.h"
#include "roles/economy/queries.h"
#include "roles/rent/effects.h"
#include "roles/storage/chunk.h"
#include "roles/storage/deposit.h"
#include "roles/storage/hints.h"
#include "roles/storage/placement.h"
#include "roles/storage/queries.h"

/* The first column that contradicts the event; NULL: it declares the same object. */
static const void *difference(const struct dsdn_row_object *o, const struct dsdn_ev_object_declared *e)
{
    if (o->deleted) return &o->deleted;
    if (!dsdn_equal32(o->owner, e->owner)) return o->owner;
    if (o->size != e->size) return &o->size;
    if (o->chunk_count != e->chunk_count) return &o->chunk_count;
    if (o->rf != e->rf) return &o->rf;
    if (o->visibility != e->visibility) return &o->visibility;
    if (o->enc != e->enc) return &o->enc;
    if (o->has_manifest != (e->manifest != NULL)) return &o->has_manifest;
    return e->manifest && !dsdn_equal32(o->manifest, e->manifest) ? o->manifest : NULL;
}

static dsdn_outcome declared_again(const struct dsdn_state *s, uint32_t row, const struct dsdn_ev_object_declared *e)
{
    const struct dsdn_row_object *o = dsdn_object_at(s, row);
    const void *cell = difference(o, e);
    return dsdn_repeated(s, !cell, cell ? cell : o);
}

/* Writes what the event says; chunks are declared from the first on. */
static void object_write(struct dsdn_context *c, uint32_t row, const struct dsdn_ev_object_declared *e)
{
    struct dsdn_row_object *o = dsdn_object_edit_indexed(c->state, row);
    memcpy(o->owner, e->owner, 32);
    o->size = e->size;
    o->chunk_count = e->chunk_count;
    o->declared_cnt = 0;
    o->declared_ms = c->time_ms;
    o->rf = e->rf;
    o->visibility = e->visibility;
    o->enc = e->enc;
    o->deleted = 0;
    o->has_manifest = e->manifest != NULL;
    if (e->manifest)
        memcpy(o->manifest, e->manifest, 32);
    else
        memset(o->manifest, 0, 32);
}

/* Version 1: an object is called as its owner says, by everybody and for ever. */
static dsdn_outcome declare_name(struct dsdn_context *c, const struct dsdn_ev_object_declared *e)
{
    struct dsdn_state *s = c->state;
    uint32_t row = dsdn_object_find_hashed(s, e->object, c->hash[0]);
    if (row != DSDN_NO_ROW) return declared_again(s, row, e);
    object_write(c, dsdn_object_insert_hashed(s, e->object, c->hash[0]), e);
    return DSDN_RESULT(OK);
}

/* From version 2 on names are each owner's own.  One that he deleted begins another life: chunks of the one before stay
 * to go. */
static dsdn_outcome declare_own(struct dsdn_context *c, const struct dsdn_ev_object_declared *e)
{
    struct dsdn_state *s = c->state;
    uint8_t key[32];
    uint32_t own = dsdn_object_of_author(c, dsdn_hint_of(c, dsdn_EVENT_object_declared), e->object, key);
    if (own != DSDN_NO_ROW && !dsdn_object_gone(s, dsdn_object_at(s, own))) return declared_again(s, own, e);
    uint32_t row = dsdn_object_find(s, key);
    bool again = row != DSDN_NO_ROW;
    if (again && !dsdn_equal32(dsdn_object_at(s, row)->owner, e->owner)) return DSDN_RESULT(CONFLICT);
    dsdn_outcome paid = dsdn_tariff_live(s) && dsdn_rent_known(s) && dsdn_storage_price(s) ? dsdn_tariff_refusal(s, c->time_ms) : DSDN_RESULT(OK);
    if (!paid) paid = dsdn_rent_covers(s, e->owner, dsdn_capped_mul(dsdn_rent_size(e->size, e->chunk_count), e->rf), c->time_ms);
    bool new_lease = dsdn_rent_deposits(s) && dsdn_lease_find(s, e->owner) == DSDN_NO_ROW;
    uint64_t deposit = dsdn_row_deposit(s, 1);
    if (!paid) paid = dsdn_declaration_charge(c, 0, (deposit ? 0u : 1u) + new_lease, again ? 0 : deposit);
    if (paid) return paid;

    if (!again) row = dsdn_object_insert(s, key);
    object_write(c, row, e);
    struct dsdn_row_object *o = dsdn_object_edit(s, row);
    memcpy(o->root, e->object, 32);
    if (again) {
        o->life++;
        dsdn_request_drop(s, 0, key);
    }
    dsdn_rent_declare_object(c, row);
    if (!again) dsdn_object_row_added(s, row, deposit);
    return DSDN_RESULT(OK);
}

dsdn_outcome dsdn_reduce_object_declared(struct dsdn_context *c, const struct dsdn_ev_object_declared *e)
{
    if (!dsdn_equal32(c->author, e->owner)) return DSDN_RESULT(NOT_AUTHORISED);
    if ((e->size == 0) != (e->chunk_count == 0) || e->size > (uint64_t)e->chunk_count * dsdn_chunk_limit(c->state))
        return DSDN_UNMET(OBJECT_SHAPE);
    if (e->rf < 1 || e->rf > DSDN_RF_MAX) return DSDN_UNMET(RF_RANGE);
    return dsdn_v2(c) ? declare_own(c, e) : declare_name(c, e);
}

/* ---- deletion ---- */

static void request_put(struct dsdn_context *c, const struct dsdn_ev_delete_requested *e, const uint8_t target[32])
{
    struct dsdn_state *s = c->state;
    uint8_t key[33] = {e->kind};
    memcpy(key + 1, target, 32);
    uint32_t row = dsdn_delete_request_find(s, key);
    if (row == DSDN_NO_ROW) row = dsdn_delete_request_insert(s, key);
    struct dsdn_row_delete_request *r = dsdn_delete_request_edit(s, row);
    r->reason = e->reason;
    r->requested_ms = c->time_ms;
    r->ordinal = c->ordinal;
}

void dsdn_request_drop(struct dsdn_state *s, uint8_t kind, const uint8_t target[32])
{
    uint8_t key[33] = {kind};
    memcpy(key + 1, target, 32);
    uint32_t row = dsdn_delete_request_find(s, key);
    if (row != DSDN_NO_ROW) dsdn_delete_request_erase(s, row);
}

static dsdn_outcome delete_object(struct dsdn_context *c, const struct dsdn_ev_delete_requested *e, uint32_t object)
{
    if (dsdn_object_at(c->state, object)->deleted)
        return DSDN_RESULT_BY(c->state, NO_EFFECT, dsdn_object_at(c->state, object)->deleted);
    dsdn_rent_release_object(c->state, object);
    dsdn_object_edit(c->state, object)->deleted = 1;
    request_put(c, e, dsdn_object_at(c->state, object)->object);
    return DSDN_RESULT(OK);
}

/* Holders purge once the request is settled, and their ReplicaRemoved follows.  From version 2 on a chunk does not outlive
 * its last replica. */
static dsdn_outcome delete_chunk(struct dsdn_context *c, const struct dsdn_ev_delete_requested *e, uint32_t chunk)
{
    struct dsdn_state *s = c->state;
    if (dsdn_v2(c) && !dsdn_chunk_held(dsdn_chunk_at(s, chunk))) {
        dsdn_chunk_go(s, chunk);
        return DSDN_RESULT(OK);
    }
    if (dsdn_chunk_to_go(s, chunk)) return DSDN_RESULT(NO_EFFECT);
    dsdn_rent_release_chunk(s, chunk);
    dsdn_chunk_edit(s, chunk)->deleted = 1;
    request_put(c, e, e->target);
    return DSDN_RESULT(OK);
}

dsdn_outcome dsdn_reduce_delete_requested(struct dsdn_context *c, const struct dsdn_ev_delete_requested *e)
{
    struct dsdn_state *s = c->state;
    uint32_t chunk = DSDN_NO_ROW, object;
    if (e->kind == 1) {
        chunk = dsdn_chunk_find_hashed(s, e->target, c->hash[0]);
        if (chunk == DSDN_NO_ROW) return DSDN_UNMET(CHUNK_UNKNOWN);
        object = dsdn_chunk_at(s, chunk)->object;
    } else {
        uint8_t key[32];
        object = dsdn_v2(c) ? dsdn_object_of_author(c, dsdn_hint_of(c, dsdn_EVENT_delete_requested), e->target, key)
                            : dsdn_object_find_hashed(s, e->target, c->hash[1]);
        if (object == DSDN_NO_ROW) return DSDN_UNMET(OBJECT_UNKNOWN);
    }
    if (!dsdn_equal32(c->author, dsdn_object_at(s, object)->owner))
        return DSDN_RESULT_BY(s, NOT_AUTHORISED, dsdn_object_at(s, object)->owner);
    if (dsdn_sys_validator_find(s, c->author) != DSDN_NO_ROW)
        return DSDN_RESULT(NOT_AUTHORISED); /* a validator deletes nothing, not even its own */
    if (dsdn_object_at(s, object)->locked_ms) return DSDN_UNMET_BY(s, OBJECT_LOCKED, dsdn_object_at(s, object)->locked_ms);
    return e->kind == 1 ? delete_chunk(c, e, chunk) : delete_object(c, e, object);
}
