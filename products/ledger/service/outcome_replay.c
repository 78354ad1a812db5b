#include "products/ledger/service/outcome_replay.h"

#include "log/hash.h"
#include "statemachine/checkpoint.h"
#include "statemachine/engine/changed_rows.h"
#include "statemachine/rejections.h"

#include <assert.h>

void outcome_attempt_key(const uint8_t id[32], uint8_t key[32])
{
    dsdn_tagged("dsdn/outcomes/attempt", id, 32, key);
}

void outcome_floor_key(const uint8_t author[32], uint8_t key[32])
{
    dsdn_tagged("dsdn/outcomes/floor", author, 32, key);
}

static int add_bundle(struct outcome_rows *t, const struct dsdn_prepared *batch, uint32_t bundle,
                      bool used_nonce, struct dsdn_error *error)
{
    const struct dsdn_prepared_bundle *b = &batch->bundles[bundle];
    const dsdn_outcome *outcomes = batch->outcomes + b->first_op;
    struct outcome_row row = {.sequence = batch->batch.header.sequence, .bundle = bundle};
    uint8_t id[32];
    dsdn_bundle_message(batch->batch.header.genesis, &b->bundle, used_nonce ? row.key : id);
    if (!used_nonce) outcome_attempt_key(id, row.key);
    row.rejected_cnt = dsdn_ledger_rejections(outcomes, b->op_cnt, &row.event);
    if (row.rejected_cnt) row.outcome = outcomes[row.event];
    return outcome_rows_add(t, &row, error);
}

int outcome_rows_add_batch(struct outcome_rows *t, struct outcome_changes *changes,
                           const struct dsdn_engine *e, const struct dsdn_prepared *batch,
                           struct dsdn_error *error)
{
    uint32_t use_cnt, next_use = 0;
    const struct dsdn_nonce_use *uses = dsdn_engine_nonce_uses(e, &use_cnt);
    for (uint32_t i = 0; i < batch->bundle_cnt; i++) {
        const bool used_nonce = next_use < use_cnt && uses[next_use].bundle == i;
        next_use += used_nonce;
        if (!used_nonce && batch->bundles[i].bundle.kind != DSDN_BUNDLE_POOL) continue;
        const struct dsdn_view changed = dsdn_engine_changed_rows(e, &batch->bundles[i]);
        int rc = add_bundle(t, batch, i, used_nonce, error);
        if (!rc && changed.len)
            rc = outcome_changes_add(changes, batch->batch.header.sequence, i, changed, error);
        if (rc) return rc;
    }
    assert(next_use == use_cnt);
    return DSDN_OK;
}

/* ---- from the log ---- */

static int add_floors(struct outcome_rows *t, const struct dsdn_state *s, struct dsdn_error *error)
{
    const struct dsdn_table *nonces = &s->tables[dsdn_sys_TABLE_nonce];
    int rc = DSDN_OK;
    for (uint32_t at = 0; !rc && at < nonces->row_end; at++) {
        if (!dsdn_table_live(nonces, at)) continue;
        const struct dsdn_sys_row_nonce *n = dsdn_sys_nonce_at(s, at);
        struct outcome_row row = {.sequence = dsdn_head(s)->sequence, .nonces = {n->highest, n->window}};
        outcome_floor_key(n->author, row.key);
        rc = outcome_rows_add(t, &row, error);
    }
    return rc;
}

int outcome_replay_begin(struct outcome_replay *r, struct dsdn_follow *follow,
                         const struct dsdn_catalogue *catalogue, const char *log_dir, uint64_t from,
                         bool floors, struct dsdn_error *error)
{
    const struct dsdn_engine_options engine = {.hash_seed = dsdn_follow_engine_options(follow).hash_seed,
                                               .changes = true};
    const struct dsdn_checkpoint_options restore = {.engine = &engine};
    struct dsdn_store *store = dsdn_follow_store(follow);
    const struct dsdn_view genesis = dsdn_store_genesis(store);
    struct dsdn_checkpoint_info info;
    char path[DSDN_CHECKPOINT_PATH];
    r->from = from;
    if (dsdn_checkpoint_nearest(catalogue, &restore, store, log_dir, from, &r->engine, &info, path)) {
        int rc = dsdn_engine_new(catalogue, &engine, &r->engine, error);
        if (!rc) rc = dsdn_engine_genesis(r->engine, genesis.bytes, genesis.len, error);
        if (rc) return rc;
    }
    if (!floors) return DSDN_OK;
    if (dsdn_head(dsdn_engine_state(r->engine))->sequence == from)
        return add_floors(&r->rows, dsdn_engine_state(r->engine), error);
    return dsdn_fail_at(error, DSDN_E_INCOMPLETE, log_dir, DSDN_NO_OFFSET,
                        "the checkpoint at which the log begins cannot be restored");
}

int outcome_replay_step(struct outcome_replay *r, struct dsdn_follow *follow,
                        const struct dsdn_catalogue *catalogue, struct dsdn_error *error)
{
    const uint64_t sequence = dsdn_head(dsdn_engine_state(r->engine))->sequence;
    struct dsdn_record record;
    int rc = dsdn_store_read(dsdn_follow_store(follow), sequence, &r->bytes, &record, error);
    if (!rc)
        rc = dsdn_prepare(&r->batch, catalogue, dsdn_engine_seed(r->engine), record.batch, record.len, error);
    if (!rc) rc = dsdn_engine_judge(r->engine, &r->batch, &dsdn_certificate_verified, error);
    if (!rc) rc = dsdn_engine_apply(r->engine, &r->batch, error);
    return rc || sequence < r->from
               ? rc
               : outcome_rows_add_batch(&r->rows, &r->changes, r->engine, &r->batch, error);
}

void outcome_replay_end(struct outcome_replay *r)
{
    dsdn_engine_free(r->engine);
    outcome_rows_free(&r->rows);
    outcome_changes_free(&r->changes);
    dsdn_prepared_free(&r->batch);
    dsdn_buffer_free(&r->bytes);
    *r = (struct outcome_replay){0};
}
