#include "views/reports/slot_run.h"

#include "log/json_value.h"
#include "roles/amount.h"
#include "roles/book/queries.h"
#include "roles/game/queries.h"
#include "roles/receipts/queries.h"
#include "roles/work/queries.h"
#include "views/tokens.h"

#define RECEIPT_TYPE "slot_run"

enum { RECEIPT_MAX = 4096 };

static const struct dsdn_row_workload *run_of(const struct dsdn_state *s, const uint8_t id[32])
{
    const uint32_t row = dsdn_workload_find(s, id);
    return row != DSDN_NO_ROW && dsdn_workload_at(s, row)->pricing == DSDN_PRICING_CONTRACT
               ? dsdn_workload_at(s, row)
               : NULL;
}

static const struct dsdn_row_contract *contract_of(const struct dsdn_state *s, const uint8_t id[32])
{
    const uint32_t row = dsdn_contract_find(s, id);
    return row == DSDN_NO_ROW ? NULL : dsdn_contract_at(s, row);
}

bool slot_run_is(const struct dsdn_state *s, const uint8_t workload[32])
{
    return run_of(s, workload) != NULL;
}

/* ---- in words ---- */

static void tell_run(const struct report *r, const struct dsdn_row_workload *w)
{
    char id[65], node[65], contract[65], date[REPORT_DATE_LEN];
    const uint64_t ms = dsdn_capped_sub(w->done_ms, w->assigned_ms);
    dsdn_hex_encode(w->workload, 32, id);
    dsdn_hex_encode(w->node, 32, node);
    dsdn_hex_encode(w->contract, 32, contract);
    if (w->state == DSDN_WORK_DONE)
        report_line(r, TR(r, "workload %.16s ran on node %.16s for %llu.%03u seconds, until %s"), id, node,
                    (unsigned long long)(ms / 1000), (unsigned)(ms % 1000),
                    report_date(r->words, w->done_ms, date));
    else
        report_line(r, TR(r, "workload %.16s has no result; `dsdn status %s` shows its state"), id, id);
    report_line(
        r,
        TR(r,
           "it is part of the rented slot %.16s, which is paid by the hour; the run adds only its fees and its files"),
        contract);
}

static void tell_receipts(const struct report *r, const struct dsdn_row_contract *k)
{
    const struct dsdn_state *s = r->state;
    struct dsdn_walk walk;
    report_open_list(r, "receipts");
    dsdn_walk_begin(&walk, &s->tables[dsdn_TABLE_receipt], 0, k->contract, 0);
    for (uint32_t row; (row = dsdn_walk_next(&walk)) != DSDN_NO_ROW;) {
        const struct dsdn_row_receipt *receipt = dsdn_receipt_at(s, row);
        const bool is_paid = receipt->state == DSDN_RECEIPT_PAID;
        char id[65], tokens[CLI_TOKENS_LEN];
        if (!dsdn_equal32(receipt->workload, k->contract)) continue;
        dsdn_hex_encode(receipt->receipt, 32, id);
        report_line(r,
                    is_paid ? TR(r, "    receipt %.16s: %s tokens, paid")
                            : TR(r, "    receipt %.16s: %s tokens, not paid yet"),
                    id, cli_tokens_text(is_paid ? receipt->paid : receipt->reward, tokens));
        dsdn_text_string(r->json, id);
    }
    dsdn_text_close(r->json, ']');
}

static void tell_contract(const struct report *r, const struct dsdn_row_contract *k)
{
    static const char *const states[] = {"running", "fulfilled", "breached"};
    char node[65], price[CLI_TOKENS_LEN], billed[CLI_TOKENS_LEN], held[CLI_TOKENS_LEN], date[REPORT_DATE_LEN];
    dsdn_hex_encode(k->node, 32, node);
    report_line(r, TR(r, "the contract rents %s of node %.16s for %s, at %s tokens for a slot and hour"),
                TR_COUNTED(r, k->slots, "slot", "slots"), node, TR_COUNTED(r, k->hours, "hour", "hours"),
                cli_tokens_text(k->price, price));
    if (k->state == DSDN_CONTRACT_RUNNING)
        report_line(r, TR(r, "it ends on %s"),
                    report_date(r->words, dsdn_clock_wall(r->state, dsdn_contract_ends(k)), date));
    else
        report_line(r, "%s",
                    k->state == DSDN_CONTRACT_BREACHED ? TR(r, "it has ended, and the node has breached it")
                                                       : TR(r, "it has ended"));
    report_line(
        r,
        TR(r,
           "the node has billed %s tokens, and %s are still held; what it does not earn returns to the buyer"),
        cli_tokens_text(k->collected, billed), cli_tokens_text(k->escrow, held));
    dsdn_text_key(r->json, "contract");
    dsdn_text_open(r->json, '{');
    dsdn_text_member_hex(r->json, "id", k->contract, 32);
    dsdn_text_member_hex(r->json, "node", k->node, 32);
    dsdn_text_member_hex(r->json, "buyer", k->buyer, 32);
    dsdn_text_member_string(r->json, "state", states[k->state % 3]);
    dsdn_text_member_u64(r->json, "slots", k->slots);
    dsdn_text_member_u64(r->json, "hours", k->hours);
    dsdn_text_member_decimal(r->json, "price", k->price);
    dsdn_text_member_decimal(r->json, "billed", k->collected);
    dsdn_text_member_decimal(r->json, "held", k->escrow);
    tell_receipts(r, k);
    dsdn_text_close(r->json, '}');
}

static void tell_slot(const struct report *r, const struct dsdn_row_workload *w,
                      const struct dsdn_row_contract *k)
{
    if (w) tell_run(r, w);
    if (k) tell_contract(r, k);
    report_line(r, "%s", TR(r, "`dsdn invoice` lists the slot with its runs and payments"));
}

bool report_slot(const struct report *r, const uint8_t id[32])
{
    const struct dsdn_row_workload *w = run_of(r->state, id);
    const struct dsdn_row_contract *k = contract_of(r->state, w ? w->contract : id);
    if (!w && !k) return false;
    dsdn_text_member_string(r->json, "type", w ? RECEIPT_TYPE : "contract");
    if (w && !slot_run_write(r->state, id, NULL, NULL)) {
        dsdn_text_key(r->json, "run");
        (void)slot_run_write(r->state, id, r->json, NULL);
    }
    tell_slot(r, w, k);
    return true;
}

/* ---- the receipt ---- */

int slot_run_write(const struct dsdn_state *s, const uint8_t workload[32], struct dsdn_text *t,
                   struct dsdn_error *error)
{
    const struct dsdn_row_workload *w = run_of(s, workload);
    const uint32_t row = w && w->state == DSDN_WORK_DONE ? dsdn_execution_find(s, workload) : DSDN_NO_ROW;
    const struct dsdn_row_contract *k = w ? contract_of(s, w->contract) : NULL;
    if (row == DSDN_NO_ROW || !k)
        return dsdn_fail(error, DSDN_E_INCOMPLETE,
                         "the log has no such result in a rented slot: it is void, or has expired");
    if (!t) return DSDN_OK;
    dsdn_text_open(t, '{');
    dsdn_text_member_string(t, "type", RECEIPT_TYPE);
    dsdn_text_member_hex(t, "genesis", dsdn_head(s)->genesis, 32);
    dsdn_text_member_hex(t, "workload", w->workload, 32);
    dsdn_text_member_hex(t, "payer", w->submitter, 32);
    dsdn_text_member_hex(t, "node", w->node, 32);
    dsdn_text_member_hex(t, "contract", w->contract, 32);
    dsdn_text_member_decimal(t, "price", k->price);
    dsdn_text_member_u64(t, "assigned_ms", w->assigned_ms);
    dsdn_text_member_u64(t, "done_ms", w->done_ms);
    dsdn_text_member_decimal(t, "steps", dsdn_execution_at(s, row)->instructions);
    dsdn_text_close(t, '}');
    return DSDN_OK;
}

bool slot_run_is_receipt(struct dsdn_view document)
{
    struct dsdn_json_document given = {.root = NULL};
    if (!document.len || dsdn_json_load(&given, document.bytes, document.len, NULL)) return false;
    const char *type = json_string_value(json_object_get(given.root, "type"));
    const bool is_receipt = type && strcmp(type, RECEIPT_TYPE) == 0;
    dsdn_json_unload(&given);
    return is_receipt;
}

static bool read_id(const json_t *root, const char *key, uint8_t id[32])
{
    const json_t *text = json_object_get(root, key);
    return json_string_length(text) == 64 && dsdn_hex_decode(json_string_value(text), 32, id);
}

static int check_receipt(const struct dsdn_state *s, const json_t *given, uint8_t workload[32],
                         struct dsdn_error *error)
{
    struct dsdn_json_document made = {.root = NULL};
    struct dsdn_text text;
    uint8_t genesis[32];
    if (!read_id(given, "genesis", genesis) || !read_id(given, "workload", workload))
        return dsdn_fail(error, DSDN_E_MALFORMED, "the receipt lacks its genesis or its workload");
    if (!dsdn_equal32(genesis, dsdn_head(s)->genesis))
        return dsdn_fail(error, DSDN_E_WRONG_GENESIS, "the receipt is of another network");
    dsdn_text_init(&text, RECEIPT_MAX, 0);
    int rc = slot_run_write(s, workload, &text, error);
    if (!rc) rc = dsdn_text_status(&text, error);
    if (!rc) rc = dsdn_json_load(&made, (const uint8_t *)text.bytes, text.len, error);
    dsdn_text_free(&text);
    if (rc) return rc;
    if (!json_equal(given, made.root))
        rc = dsdn_fail(error, DSDN_E_PROOF, "the receipt differs from what the log says about its workload");
    dsdn_json_unload(&made);
    return rc;
}

int report_slot_receipt(const struct report *r, struct dsdn_view document, struct dsdn_error *error)
{
    const struct dsdn_state *s = r->state;
    struct dsdn_json_document given = {.root = NULL};
    uint8_t workload[32] = {0};
    int rc = dsdn_json_load(&given, document.bytes, document.len, error);
    if (rc) return rc;
    rc = check_receipt(s, given.root, workload, error);
    dsdn_json_unload(&given);
    if (rc) return rc;
    const struct dsdn_row_workload *w = run_of(s, workload);
    const uint64_t until = dsdn_work_until(s, workload);
    const bool is_challenged =
        dsdn_game_about(s, workload) || dsdn_task_dispute_find(s, workload) != DSDN_NO_ROW;
    dsdn_text_key(r->json, "receipt");
    (void)slot_run_write(s, workload, r->json, NULL);
    dsdn_text_member_string(r->json, "stage", "slot");
    dsdn_text_member_u64(r->json, "signers", 0);
    dsdn_text_key(r->json, "challenged");
    dsdn_text_bool(r->json, is_challenged);
    dsdn_text_member_decimal(r->json, "challenge_until_ms", until ? dsdn_clock_wall(s, until) : 0);
    tell_slot(r, w, contract_of(s, w->contract));
    if (is_challenged)
        report_line(r, "%s", TR(r, "challenged: it becomes void if the node loses the dispute"));
    return DSDN_OK;
}
