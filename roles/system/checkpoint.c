/* checkpoint.c: attested roots.  They are recorded here and compared outside the reducers (protocol.md,
 * section 11): no outcome depends on a root that was computed. */
#include "roles/reducers.h"
#include "roles/committee/queries.h"
#include "roles/rules.h"

/* The genesis is applied before batch 0 by the engine; in a batch nobody may author it. */
dsdn_outcome dsdn_reduce_genesis_declared(struct dsdn_context *c, const struct dsdn_ev_genesis_declared *e)
{
    (void)c, (void)e;
    return DSDN_RESULT(NOT_AUTHORISED);
}

enum { BY_SIGNER = 1 };

/* The sequencer's roots stay for decades, because an audit by sample needs one for each interval. */
static bool is_expired(const struct dsdn_context *c, uint64_t sequence)
{
    enum { VALIDATOR_INTERVALS = 64, SEQUENCER_INTERVALS = 65536 };
    uint64_t intervals = dsdn_from_authority(c) ? SEQUENCER_INTERVALS : VALIDATOR_INTERVALS;
    return dsdn_head(c->state)->sequence - sequence > intervals * (uint64_t)DSDN_SETTING(c->state, attest_every);
}

static bool has_later_root(const struct dsdn_context *c, uint64_t sequence)
{
    uint8_t from[40];
    struct dsdn_walk w;
    memcpy(from, c->author, 32);
    dsdn_store64_be(from + 32, sequence + 1);
    dsdn_walk_seek(&w, &c->state->tables[dsdn_sys_TABLE_attestation], BY_SIGNER, c->author, 32, from, sizeof from);
    return dsdn_walk_next(&w) != DSDN_NO_ROW;
}

/* Erases the author's oldest roots. */
static void expire_roots(struct dsdn_context *c)
{
    enum { AT_ONCE = 8 };
    struct dsdn_state *s = c->state;
    uint32_t rows[AT_ONCE], cnt = 0;
    struct dsdn_walk w;
    dsdn_walk_begin(&w, &s->tables[dsdn_sys_TABLE_attestation], BY_SIGNER, c->author, 32);
    for (uint32_t row; cnt < AT_ONCE && (row = dsdn_walk_next(&w)) != DSDN_NO_ROW; rows[cnt++] = row)
        if (!is_expired(c, dsdn_load64_be(dsdn_sys_attestation_at(s, row)->sequence))) break;
    while (cnt) dsdn_sys_attestation_erase(s, rows[--cnt]);
}

dsdn_outcome dsdn_reduce_checkpoint_declared(struct dsdn_context *c,
                                             const struct dsdn_ev_checkpoint_declared *e)
{
    struct dsdn_state *s = c->state;
    if (!dsdn_from_authority(c) && !dsdn_validator_active(s, c->author)) return DSDN_RESULT(NOT_AUTHORISED);
    if (e->sequence % (uint64_t)DSDN_SETTING(s, attest_every)) return DSDN_UNMET(SEQUENCE_STEP);
    if (e->sequence >= dsdn_head(s)->sequence)
        return DSDN_UNMET(SEQUENCE_AHEAD); /* head: batches applied before this one */
    uint8_t key[40];
    dsdn_store64_be(key, e->sequence);
    memcpy(key + 8, c->author, 32); /* zero bytes for the authority */
    uint32_t row = dsdn_sys_attestation_find(s, key);
    if (row != DSDN_NO_ROW)
        return dsdn_equal32(dsdn_sys_attestation_at(s, row)->root, e->root) ? DSDN_RESULT(NO_EFFECT)
                                                                            : DSDN_RESULT(CONFLICT);
    if (dsdn_rule(c, declared_roots_expire)) {
        /* An accepted root costs no gas, so none may be accepted twice. */
        if (is_expired(c, e->sequence) && has_later_root(c, e->sequence)) return DSDN_RESULT(NO_EFFECT);
        expire_roots(c);
    }
    memcpy(dsdn_sys_attestation_edit(s, dsdn_sys_attestation_insert(s, key))->root, e->root, 32);
    return DSDN_RESULT(OK);
}
