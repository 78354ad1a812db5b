#include "sinks/committee/optimistic.h"

#include "log/hash.h"
#include "log/json_value.h"
#include "roles/committee/queries.h"
#include "roles/game/queries.h"
#include "roles/market/queries.h"
#include "roles/receipts/queries.h"
#include "roles/work/queries.h"
#include "statemachine/clock.h"

#include <stddef.h>

static const char format[] = "dsdn-optimistic-receipt-1";

/* The signed fields, in the order in which they are hashed. */
static const struct field {
    const char *name;
    size_t at;
    bool is_number;
} fields[] = {
#define FIELD(name, is_number) {#name, offsetof(struct dsdn_optimistic, name), is_number}
    FIELD(genesis, false),    FIELD(receipt, false), FIELD(workload, false), FIELD(node, false),
    FIELD(payer, false),      FIELD(commitment, false), FIELD(coordinator, false), FIELD(reward, true),
    FIELD(made_ms, true),     FIELD(epoch, true),    FIELD(challenge_until_ms, true),
#undef FIELD
};
enum { FIELDS = sizeof fields / sizeof *fields };

static const uint8_t *bytes_of(const struct dsdn_optimistic *o, const struct field *f)
{
    return (const uint8_t *)o + f->at;
}

static uint64_t number_of(const struct dsdn_optimistic *o, const struct field *f)
{
    uint64_t number;
    memcpy(&number, bytes_of(o, f), sizeof number);
    return number;
}

static void digest_of(const struct dsdn_optimistic *o, uint8_t digest[32])
{
    uint8_t message[FIELDS * 32], *at = message;
    for (const struct field *f = fields; f < fields + FIELDS; at += f->is_number ? 8 : 32, f++)
        if (f->is_number)
            dsdn_store64(at, number_of(o, f));
        else
            memcpy(at, bytes_of(o, f), 32);
    dsdn_tagged("dsdn/optimistic/1", message, (size_t)(at - message), digest);
}

/* ---- the text ---- */

void dsdn_optimistic_write(const struct dsdn_optimistic *o, struct dsdn_text *t)
{
    dsdn_text_member_string(t, "format", format);
    for (const struct field *f = fields; f < fields + FIELDS; f++)
        if (f->is_number)
            dsdn_text_member_decimal(t, f->name, number_of(o, f));
        else
            dsdn_text_member_hex(t, f->name, bytes_of(o, f), 32);
    dsdn_text_member_hex(t, "signature", o->signature, 64);
}

static int read_members(const json_t *root, struct dsdn_optimistic *o, struct dsdn_error *error)
{
    const char *named = json_string_value(json_object_get(root, "format"));
    if (!named || strcmp(named, format) != 0) return dsdn_fail(error, DSDN_E_MALFORMED, "not a receipt: its \"format\" is not %s", format);
    for (const struct field *f = fields; f < fields + FIELDS; f++) {
        const json_t *value = json_object_get(root, f->name);
        void *to = (uint8_t *)o + f->at;
        if (f->is_number ? !dsdn_json_decimal(value, false, to) : !dsdn_json_hex(value, to, 32))
            return dsdn_fail(error, DSDN_E_MALFORMED, "\"%s\" must be %s", f->name, f->is_number ? "a decimal string" : "64 hex digits");
    }
    if (!dsdn_json_hex(json_object_get(root, "signature"), o->signature, 64))
        return dsdn_fail(error, DSDN_E_MALFORMED, "\"signature\" must be 128 hex digits");
    /* A reader could take another member for a signed one. */
    return json_object_size(root) == FIELDS + 2 ? DSDN_OK : dsdn_fail(error, DSDN_E_MALFORMED, "the receipt has members that are not signed");
}

int dsdn_optimistic_read(struct dsdn_view text, struct dsdn_optimistic *out, struct dsdn_error *error)
{
    struct dsdn_json_document document;
    uint8_t digest[32];
    if (!text.len || text.len > DSDN_OPTIMISTIC_TEXT_MAX)
        return dsdn_fail(error, DSDN_E_MALFORMED, "not a receipt: it must have 1 to %d bytes", DSDN_OPTIMISTIC_TEXT_MAX);
    int rc = dsdn_json_load(&document, text.bytes, text.len, error);
    if (rc) return rc;
    rc = read_members(document.root, out, error);
    dsdn_json_unload(&document);
    if (rc) return rc;
    digest_of(out, digest);
    if (dsdn_verify(NULL, out->coordinator, digest, out->signature)) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_SIGNATURE, "the coordinator that the receipt names has not signed it");
}

/* ---- the state ---- */

static bool may_sign(const struct dsdn_state *s, uint64_t epoch, const uint8_t key[32])
{
    return dsdn_committee_seated(s, epoch, key) || (epoch == dsdn_head(s)->authority_epoch && dsdn_equal32(key, dsdn_head(s)->authority));
}

static const struct dsdn_row_receipt *find(const struct dsdn_state *s, const uint8_t key[32])
{
    uint32_t row = dsdn_receipt_find(s, key);
    return row != DSDN_NO_ROW && dsdn_receipt_at(s, row)->kind == DSDN_RECEIPT_COMPUTE ? dsdn_receipt_at(s, row) : NULL;
}

static uint64_t reward_of(const struct dsdn_row_receipt *r)
{
    return r->state == DSDN_RECEIPT_PAID ? r->paid : r->reward;
}

static uint64_t challenge_until(const struct dsdn_state *s, const struct dsdn_row_receipt *r)
{
    return dsdn_clock_wall(s, dsdn_work_until(s, r->workload));
}

int dsdn_optimistic_issue(const struct dsdn_state *s, const uint8_t id[32], const struct dsdn_sign_key *key, struct dsdn_optimistic *out,
                          struct dsdn_error *error)
{
    uint8_t digest[32];
    uint32_t workload = dsdn_workload_find(s, id);
    const struct dsdn_row_receipt *r = find(s, workload == DSDN_NO_ROW ? id : dsdn_workload_at(s, workload)->receipt);
    if (!may_sign(s, dsdn_head(s)->authority_epoch, key->public_key))
        return dsdn_fail(error, DSDN_E_AUTHORITY, "this coordinator is neither the sequencer nor a member of its committee");
    if (!r) return dsdn_fail(error, DSDN_E_NOT_FOUND, "no receipt of a workload has this ID");
    *out = (struct dsdn_optimistic){
        .reward = reward_of(r), .made_ms = r->made_ms, .epoch = dsdn_head(s)->authority_epoch, .challenge_until_ms = challenge_until(s, r)};
    memcpy(out->genesis, dsdn_head(s)->genesis, 32);
    memcpy(out->receipt, r->receipt, 32);
    memcpy(out->workload, r->workload, 32);
    memcpy(out->node, r->node, 32);
    memcpy(out->payer, r->payer, 32);
    memcpy(out->commitment, r->commitment, 32);
    memcpy(out->coordinator, key->public_key, 32);
    digest_of(out, digest);
    dsdn_sign(key, digest, out->signature);
    return DSDN_OK;
}

static bool agrees(const struct dsdn_optimistic *o, const struct dsdn_row_receipt *r)
{
    return dsdn_equal32(o->workload, r->workload) && dsdn_equal32(o->node, r->node) && dsdn_equal32(o->payer, r->payer) &&
           dsdn_equal32(o->commitment, r->commitment) && o->reward == reward_of(r) && o->made_ms == r->made_ms;
}

int dsdn_optimistic_check(const struct dsdn_state *s, const struct dsdn_optimistic *o, struct dsdn_optimistic_status *status,
                          struct dsdn_error *error)
{
    const struct dsdn_row_receipt *r = find(s, o->receipt);
    if (!dsdn_equal32(o->genesis, dsdn_head(s)->genesis)) return dsdn_fail(error, DSDN_E_WRONG_GENESIS, "the receipt belongs to another network");
    if (!may_sign(s, o->epoch, o->coordinator))
        return dsdn_fail(error, DSDN_E_AUTHORITY, "the log does not show its signer as a coordinator of epoch %llu", (unsigned long long)o->epoch);
    if (!r) return dsdn_fail(error, DSDN_E_INCOMPLETE, "the log does not have this receipt: a challenge has voided it, it has expired, or it never counted");
    if (!agrees(o, r)) return dsdn_fail(error, DSDN_E_PROOF, "the coordinator has signed something other than what the log says");
    *status = (struct dsdn_optimistic_status){.stage = r->state == DSDN_RECEIPT_OPEN   ? DSDN_OPTIMISTIC_PENDING
                                                       : r->state == DSDN_RECEIPT_PAID ? DSDN_OPTIMISTIC_PAID
                                                                                       : DSDN_OPTIMISTIC_UPGRADED,
                                              .challenged = dsdn_game_about(s, r->workload) || dsdn_task_disputed(s, r->workload),
                                              .challenge_until_ms = challenge_until(s, r)};
    for (uint32_t i = 0; i < r->signers_len && i < sizeof r->signers; i++) status->signers += (uint32_t)__builtin_popcount(r->signers[i]);
    return DSDN_OK;
}
