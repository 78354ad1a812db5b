#include "products/audit/decide/claims.h"

#include "roles/committee/queries.h"
#include "roles/dsdn.h"
#include "roles/duty/queries.h"
#include "statemachine/clock.h"

#include <assert.h>

bool claims_exist(const struct dsdn_catalogue *catalogue)
{
    return dsdn_event_named(catalogue->events, "checkpoint_declared") >= 0;
}

static bool has_reports(const struct dsdn_engine *engine)
{
    return dsdn_engine_catalogue(engine)->events == &dsdn_event_table &&
           dsdn_state_v4(dsdn_engine_state(engine));
}

/* Other catalogues have the same event under another number. */
static bool read_declared(const struct dsdn_event_desc *desc, const struct dsdn_op *op, struct claim *claim)
{
    const struct dsdn_event_desc *wanted = &dsdn_event_table.events[dsdn_EVENT_checkpoint_declared];
    struct dsdn_ev_checkpoint_declared e;
    if (desc->type != wanted->type || strcmp(desc->name, wanted->name) != 0 ||
        !dsdn_decode_checkpoint_declared(op->payload, op->payload + op->len, op->version, &e))
        return false;
    *claim = (struct claim){.sequence = e.sequence};
    memcpy(claim->root, e.root, 32);
    return true;
}

/* A report has sequence 0 until there is a root that could be declared. */
static bool read_reported(const struct dsdn_engine *engine, const struct dsdn_op *op, struct claim *claim)
{
    struct dsdn_ev_validator_reported e;
    if (op->event != dsdn_EVENT_validator_reported || !has_reports(engine) ||
        !dsdn_decode_validator_reported(op->payload, op->payload + op->len, op->version, &e) || !e.sequence)
        return false;
    *claim = (struct claim){.sequence = e.sequence, .reported = true};
    memcpy(claim->root, e.root, 32);
    return true;
}

static bool is_by_sequencer(const struct dsdn_prepared *batch, uint32_t op)
{
    const struct dsdn_prepared_bundle *b = batch->bundles;
    while (op >= b->first_op + b->op_cnt) b++;
    return b->bundle.kind == DSDN_BUNDLE_AUTHORITY;
}

/* The reducers give these three outcomes only to a signer who had the right at that moment. */
static bool is_authorised(const struct dsdn_engine *engine, const struct dsdn_prepared *batch, uint32_t op)
{
    const dsdn_outcome outcome = batch->outcomes[op];
    const uint8_t *author = batch->ops[op].author;
    if (dsdn_zero32(author)) return is_by_sequencer(batch, op);
    return outcome == DSDN_OUTCOME_OK || outcome == DSDN_OUTCOME_CONFLICT ||
           outcome == DSDN_OUTCOME_NO_EFFECT || dsdn_validator_active(dsdn_engine_state(engine), author);
}

bool claim_next(const struct dsdn_engine *engine, const struct dsdn_prepared *batch, uint32_t *cursor,
                struct claim *claim)
{
    const struct dsdn_event_desc *events = dsdn_engine_catalogue(engine)->events->events;
    for (uint32_t i = *cursor; i < batch->op_cnt; i++) {
        const struct dsdn_op *op = &batch->ops[i];
        if (!read_declared(&events[op->event], op, claim) && !read_reported(engine, op, claim)) continue;
        memcpy(claim->signer, op->author, 32);
        claim->batch = batch->batch.header.sequence;
        claim->rejected = batch->outcomes[i] != DSDN_OUTCOME_OK;
        if (claim->sequence > claim->batch || !is_authorised(engine, batch, i)) continue;
        *cursor = i + 1;
        return true;
    }
    return false;
}

/* ---- power ---- */

struct vote {
    uint64_t power;
    const uint8_t *root; /* that the validator signed for the batch; NULL: none */
    bool split;          /* it also signed another */
};

static void note_root(struct vote *vote, const uint8_t root[32])
{
    vote->split |= vote->root && !dsdn_equal32(vote->root, root);
    vote->root = root;
}

static void note_rejected(struct vote *vote, const uint8_t signer[32], uint64_t sequence,
                          const struct claims *before)
{
    for (size_t i = before ? before->cnt : 0; i-- && before->list[i].batch >= sequence && !vote->split;) {
        const struct claim *c = &before->list[i];
        if (c->rejected && c->sequence == sequence && dsdn_equal32(c->signer, signer))
            note_root(vote, c->root);
    }
}

/* What the validator in a row has signed for the claim's batch.  Only active validators have power. */
static struct vote vote_of(const struct dsdn_engine *engine, uint32_t row, const struct claim *claim,
                           const struct claims *before)
{
    const struct dsdn_state *s = dsdn_engine_state(engine);
    const struct dsdn_sys_row_validator *validator = dsdn_sys_validator_at(s, row);
    if (!dsdn_table_live(&s->tables[dsdn_sys_TABLE_validator], row) ||
        validator->status != DSDN_VALIDATOR_ACTIVE)
        return (struct vote){0};

    struct vote vote = {.power = validator->stake ? validator->stake
                                                  : 1}; /* a network without tokens counts heads */
    uint8_t key[40];
    dsdn_store64_be(key, claim->sequence);
    memcpy(key + 8, validator->id, 32);
    uint32_t declared = dsdn_sys_attestation_find(s, key);
    const struct dsdn_row_standing *report = has_reports(engine) ? dsdn_standing_of(s, validator->id) : NULL;
    if (declared != DSDN_NO_ROW) note_root(&vote, dsdn_sys_attestation_at(s, declared)->root);
    if (report && report->sequence && report->sequence == claim->sequence) note_root(&vote, report->root);
    if (dsdn_equal32(validator->id, claim->signer))
        note_root(&vote, claim->root); /* its row may have been replaced */
    note_rejected(&vote, validator->id, claim->sequence, before);
    return vote;
}

/* The root that has over half of the signed power, if one does (Boyer and Moore's vote).  Otherwise any, or
 * NULL. */
static const uint8_t *leading_root(const struct dsdn_engine *engine, uint32_t rows, const struct claim *claim)
{
    const uint8_t *leader = NULL;
    dsdn_u128 lead = 0;
    for (uint32_t row = 0; row < rows; row++) {
        struct vote vote = vote_of(engine, row, claim, NULL);
        if (!vote.root || vote.split) continue;
        if (leader && dsdn_equal32(leader, vote.root)) {
            lead += vote.power;
        } else if (lead >= vote.power) {
            lead -= vote.power;
        } else {
            lead = vote.power - lead;
            leader = vote.root;
        }
    }
    return leader;
}

void claim_weigh(struct claim *claim, const struct dsdn_engine *engine, const uint8_t *truth,
                 const struct claims *before)
{
    const uint32_t rows = dsdn_engine_state(engine)->tables[dsdn_sys_TABLE_validator].row_end;
    dsdn_u128 all = 0, signing = 0, agreeing = 0;
    if (dsdn_zero32(claim->signer)) return;
    const uint8_t *assumed = truth ? truth : leading_root(engine, rows, claim);
    for (uint32_t row = 0; row < rows; row++) {
        struct vote vote = vote_of(engine, row, claim, before);
        all += vote.power;
        if (vote.root) signing += vote.power;
        if (vote.root && assumed && !vote.split && dsdn_equal32(vote.root, assumed)) agreeing += vote.power;
    }
    memset(claim->prevailing, 0, 32);
    claim->minor = 3 * signing <= all;
    if (assumed && 3 * (signing - agreeing) <= all) memcpy(claim->prevailing, assumed, 32);
}

bool claim_is_decisive(const struct claim *claim, const uint8_t truth[32])
{
    assert(!dsdn_equal32(claim->root, truth));
    return dsdn_zero32(claim->signer) || !(claim->minor || dsdn_equal32(claim->prevailing, truth));
}
