/* model.c: published models and their royalties. */
#include "log/hash.h"
#include "roles/amount.h"
#include "roles/blame.h"
#include "roles/book/queries.h"
#include "roles/chain/effects.h"
#include "roles/market/effects.h"
#include "roles/storage/queries.h"

void dsdn_model_key(const uint8_t publisher[32], const uint8_t id[32], uint8_t key[32])
{
    uint8_t message[64];
    memcpy(message, publisher, 32);
    memcpy(message + 32, id, 32);
    dsdn_tagged("dsdn/model/5", message, sizeof message, key);
}

uint64_t dsdn_model_royalty(const struct dsdn_state *s, const uint8_t model[32])
{
    uint32_t row = !model || dsdn_zero32(model) ? DSDN_NO_ROW : dsdn_model_find(s, model);
    return row == DSDN_NO_ROW ? 0 : dsdn_model_at(s, row)->royalty;
}

static bool same(const struct dsdn_row_model *m, const struct dsdn_ev_model_published *e)
{
    return dsdn_equal32(m->module, e->module) && m->royalty == e->royalty.units && m->name_len == e->name.len &&
           (!e->name.len || memcmp(m->name, e->name.bytes, e->name.len) == 0);
}

dsdn_outcome dsdn_model_refusal(const struct dsdn_state *s, const uint8_t author[32], const struct dsdn_ev_model_published *e)
{
    uint8_t key[32];
    dsdn_model_key(author, e->id, key);
    if (e->royalty.asset) return DSDN_UNMET(ASSET_UNKNOWN);
    uint32_t row = dsdn_model_find(s, key), object = dsdn_object_find(s, e->module);
    if (row != DSDN_NO_ROW) return same(dsdn_model_at(s, row), e) ? DSDN_RESULT(NO_EFFECT) : DSDN_RESULT(CONFLICT);
    if (!dsdn_market_admits(s, author)) return DSDN_UNMET(MARKET_UNLISTED);
    if (object == DSDN_NO_ROW || dsdn_object_gone(s, dsdn_object_at(s, object))) return DSDN_UNMET(OBJECT_UNKNOWN);
    if (!dsdn_equal32(dsdn_object_at(s, object)->owner, author))
        return DSDN_RESULT_BY(s, NOT_AUTHORISED, dsdn_object_at(s, object)->owner);
    /* Royalties for a key without an account would go to the treasury. */
    if (!e->royalty.units || dsdn_account_find(s, author) != DSDN_NO_ROW) return DSDN_RESULT(OK);
    return dsdn_blame_absent(s, DSDN_UNMET(BALANCE_TOO_LOW), dsdn_TABLE_account, author);
}

dsdn_outcome dsdn_reduce_model_published(struct dsdn_context *c, const struct dsdn_ev_model_published *e)
{
    struct dsdn_state *s = c->state;
    dsdn_outcome outcome = dsdn_model_refusal(s, c->author, e);
    if (!outcome) outcome = dsdn_price(c, 1);
    if (outcome) return outcome;

    uint8_t key[32];
    dsdn_model_key(c->author, e->id, key);
    struct dsdn_row_model *m = dsdn_model_edit(s, dsdn_model_insert(s, key));
    memcpy(m->publisher, c->author, 32);
    memcpy(m->module, e->module, 32);
    m->royalty = e->royalty.units;
    if (e->name.len) memcpy(m->name, e->name.bytes, e->name.len);
    m->name_len = (uint8_t)e->name.len;
    return DSDN_RESULT(OK);
}

void dsdn_model_pay(struct dsdn_context *c, const struct dsdn_row_receipt *r)
{
    struct dsdn_state *s = c->state;
    uint32_t row = dsdn_workload_find(s, r->workload);
    if (row == DSDN_NO_ROW) return;
    const struct dsdn_row_workload *known = dsdn_workload_at(s, row);
    uint32_t model = dsdn_zero32(known->model) ? DSDN_NO_ROW : dsdn_model_find(s, known->model);
    if (model == DSDN_NO_ROW || !dsdn_equal32(known->receipt, r->receipt)) return;

    struct dsdn_row_workload *w = dsdn_workload_edit(s, row);
    struct dsdn_row_model *m = dsdn_model_edit(s, model);
    uint64_t royalty = m->royalty < w->escrow ? m->royalty : w->escrow;
    dsdn_units_free(s, &w->escrow, m->publisher, royalty, DSDN_MOVE_royalty);
    m->inferences++;
    m->earned = dsdn_capped_add(m->earned, royalty);
    dsdn_units_free(s, &w->escrow, w->submitter, w->escrow, DSDN_MOVE_refund);
}
