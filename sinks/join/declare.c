#include "sinks/join/declare.h"

#include "log/transaction.h"
#include "roles/committee/queries.h"
#include "roles/dsdn.h"

enum { AGAIN_MS = 5000 };

static bool has_declared(const struct dsdn_state *s, uint64_t sequence, const uint8_t *key)
{
    uint8_t row_key[40] = {0};
    dsdn_store64_be(row_key, sequence);
    if (key) memcpy(row_key + 8, key, 32);
    return dsdn_sys_attestation_find(s, row_key) != DSDN_NO_ROW;
}

static bool in_quorum(const struct dsdn_state *s, const uint8_t key[32])
{
    struct dsdn_walk walk;
    uint8_t set[4];
    dsdn_store32(set, __builtin_bswap32(dsdn_head(s)->quorum_set));
    dsdn_walk_begin(&walk, &s->tables[dsdn_sys_TABLE_quorum_member], 0, set, sizeof set);
    for (uint32_t row; (row = dsdn_walk_next(&walk)) != DSDN_NO_ROW;)
        if (dsdn_equal32(dsdn_sys_quorum_member_at(s, row)->member, key)) return true;
    return false;
}

static bool backs_a_seat(const struct dsdn_state *s, const uint8_t key[32])
{
    struct dsdn_walk walk;
    uint8_t epoch[8];
    dsdn_store64_be(epoch, dsdn_head(s)->authority_epoch);
    dsdn_walk_begin(&walk, &s->tables[dsdn_sys_TABLE_committee_member], 0, epoch, sizeof epoch);
    for (uint32_t row; (row = dsdn_walk_next(&walk)) != DSDN_NO_ROW;)
        if (dsdn_equal32(dsdn_sys_committee_member_at(s, row)->validator_id, key)) return true;
    return false;
}

bool dsdn_declare_expected(const struct dsdn_state *s, const uint8_t key[32], uint64_t sequence)
{
    uint64_t every = (uint64_t)DSDN_SETTING(s, attest_every);
    return dsdn_validator_active(s, key) || in_quorum(s, key) || backs_a_seat(s, key) ||
           (sequence >= every && has_declared(s, sequence - every, key));
}

bool dsdn_declare_due(const struct dsdn_follow *follow, const struct dsdn_state *s, const uint8_t *key,
                      struct dsdn_declared *due)
{
    struct dsdn_follow_status log;
    if (!dsdn_follow_attestable(follow, &due->sequence, due->root) || has_declared(s, due->sequence, key))
        return false;
    dsdn_follow_status(follow, &log);
    return due->sequence >= log.first && due->sequence < dsdn_head(s)->sequence &&
           due->sequence % (uint64_t)DSDN_SETTING(s, attest_every) == 0 &&
           (!key || dsdn_declare_expected(s, key, due->sequence));
}

static int sign(struct dsdn_declarer *d, const uint8_t genesis[32], const struct dsdn_sign_key *key,
                const struct dsdn_declared *due, uint64_t nonce)
{
    const struct dsdn_event_desc *desc = &dsdn_event_table.events[dsdn_EVENT_checkpoint_declared];
    struct dsdn_ev_checkpoint_declared event = {.sequence = due->sequence, .root = due->root};
    struct dsdn_view bundle;
    uint8_t payload[64];
    uint32_t len;
    struct dsdn_batch_builder *builder = dsdn_batch_builder_new();
    int rc = builder ? dsdn_event_encode(desc, 1, &event, payload, sizeof payload, &len, NULL) : DSDN_E_NO_MEMORY;
    if (!rc) rc = dsdn_batch_builder_begin(builder, DSDN_BUNDLE_POOL, key->public_key, nonce, 0, NULL);
    if (!rc) rc = dsdn_batch_builder_event(builder, desc->type, 1, payload, len, NULL);
    if (!rc) rc = dsdn_transaction_sign(builder, genesis, key, &bundle, NULL);
    if (!rc) {
        *d = (struct dsdn_declarer){.sequence = due->sequence, .nonce = nonce, .len = bundle.len};
        memcpy(d->bundle, bundle.bytes, d->len);
    }
    dsdn_batch_builder_free(builder);
    return rc;
}

struct dsdn_view dsdn_declarer_next(struct dsdn_declarer *d, struct dsdn_follow *follow,
                                    const struct dsdn_sign_key *key, uint64_t now_ms)
{
    const struct dsdn_state *s = dsdn_engine_state(dsdn_follow_engine(follow));
    const struct dsdn_view nothing = {NULL, 0};
    struct dsdn_declared due;
    if (!dsdn_declare_due(follow, s, key->public_key, &due)) return nothing;
    uint32_t row = dsdn_sys_nonce_find(s, key->public_key);
    uint64_t highest = row == DSDN_NO_ROW ? 0 : dsdn_sys_nonce_at(s, row)->highest;
    if (d->nonce <= highest) {
        /* An active validator whose declaration is missing lost the nonce to another bundle. */
        bool done = d->sequence == due.sequence && !dsdn_validator_active(s, key->public_key);
        if (done || sign(d, dsdn_head(s)->genesis, key, &due, highest + 1)) return nothing;
    }
    if (now_ms < d->again_ms) return nothing;
    d->again_ms = now_ms + AGAIN_MS;
    return (struct dsdn_view){d->bundle, d->len};
}

/* ---- what a state records ---- */

bool dsdn_declared_newest(const struct dsdn_state *s, struct dsdn_declared *newest)
{
    const struct dsdn_table *table = &s->tables[dsdn_sys_TABLE_attestation];
    bool found = false, of_sequencer = false;
    for (uint32_t i = 0; i < table->row_end; i++) {
        if (!dsdn_table_live(table, i)) continue;
        const struct dsdn_sys_row_attestation *row = dsdn_sys_attestation_at(s, i);
        uint64_t sequence = dsdn_load64_be(row->sequence);
        if (found && (dsdn_zero32(row->signer) == of_sequencer ? sequence <= newest->sequence : of_sequencer)) continue;
        of_sequencer = dsdn_zero32(row->signer);
        newest->sequence = sequence;
        memcpy(newest->root, row->root, 32);
        found = true;
    }
    return found;
}

enum dsdn_recorded dsdn_declared_find(const struct dsdn_state *s, const struct dsdn_declared *declared)
{
    enum dsdn_recorded found = DSDN_RECORDED_NONE;
    struct dsdn_walk walk;
    uint8_t prefix[8];
    dsdn_store64_be(prefix, declared->sequence);
    dsdn_walk_begin(&walk, &s->tables[dsdn_sys_TABLE_attestation], 0, prefix, sizeof prefix);
    for (uint32_t row; (row = dsdn_walk_next(&walk)) != DSDN_NO_ROW;) {
        const struct dsdn_sys_row_attestation *recorded = dsdn_sys_attestation_at(s, row);
        if (dsdn_equal32(recorded->root, declared->root)) return DSDN_RECORDED_SAME;
        if (dsdn_zero32(recorded->signer)) found = DSDN_RECORDED_OTHER;
    }
    return found;
}
