/* dispute.c: disputes about an unsigned receipt, which only governance can decide (docs/rules/disputes.md).
 *
 * The log opens no proposal for them, and neither does a running validator: a proposal risks its deposit.  So
 * `proposals` lists them, and `propose dispute` drafts the event and its description from the state. */
#include "apps/validator/govern/private.h"

#include "roles/amount.h"
#include "roles/authority/receipts.h"
#include "roles/receipts/queries.h"

enum { UNDECIDED = 3, PREFIX_MIN = 8, PREFIX_SHOWN = 16 };

/* NULL: it has been signed or has expired, so that nothing is left to decide. */
static const struct dsdn_row_receipt *open_receipt(const struct dsdn_state *s,
                                                   const struct dsdn_row_dispute *d)
{
    uint32_t row = dsdn_receipt_find(s, d->receipt);
    return row != DSDN_NO_ROW && dsdn_receipt_at(s, row)->state == DSDN_RECEIPT_OPEN ? dsdn_receipt_at(s, row)
                                                                                     : NULL;
}

static const struct dsdn_row_dispute *dispute_of(const struct dsdn_state *s, struct dsdn_proposed action,
                                                 bool *upheld)
{
    struct dsdn_ev_dispute_resolved e;
    const uint8_t *bytes = action.payload.bytes;
    if (action.type != dsdn_event_table.events[dsdn_EVENT_dispute_resolved].type ||
        !dsdn_decode_dispute_resolved(bytes, bytes + action.payload.len, action.version, &e))
        return NULL;
    uint32_t row = dsdn_dispute_find(s, e.dispute);
    *upheld = e.upheld;
    return row == DSDN_NO_ROW ? NULL : dsdn_dispute_at(s, row);
}

/* ---- the event ---- */

static int find(const struct dsdn_state *s, const char *prefix, const struct dsdn_row_dispute **found,
                struct dsdn_error *error)
{
    size_t len = strlen(prefix);
    const struct dsdn_table *table = &s->tables[dsdn_TABLE_dispute];
    char hex[65];
    *found = NULL;
    if (len < PREFIX_MIN || len > 64 || strspn(prefix, "0123456789abcdefABCDEF") != len)
        return dsdn_fail(error, DSDN_E_USAGE, "a dispute is named by %d to 64 hex digits, not \"%.70s\"",
                         PREFIX_MIN, prefix);
    for (uint32_t row = 0; row < table->row_end; row++) {
        if (!dsdn_table_live(table, row)) continue;
        dsdn_hex_encode(dsdn_dispute_at(s, row)->dispute, 32, hex);
        if (strncasecmp(hex, prefix, len) != 0) continue;
        if (*found) return dsdn_fail(error, DSDN_E_USAGE, "several disputes begin with %s", prefix);
        *found = dsdn_dispute_at(s, row);
    }
    return *found ? DSDN_OK
                  : dsdn_fail(error, DSDN_E_NOT_FOUND,
                              "there is no dispute %s; `proposals` lists the undecided ones", prefix);
}

/* The earliest time at which a proposal of now can be executed. */
static uint64_t end_of_vote(const struct govern *g, struct dsdn_proposed event)
{
    const struct dsdn_state *s = govern_state(g);
    uint64_t wait_ms = dsdn_capped_add(dsdn_whole(DSDN_SETTING(s, vote_ms)), dsdn_action_lock_ms(s, event));
    return dsdn_capped_add(agent_now(g->client), wait_ms);
}

int govern_dispute(struct govern *g, const char *const words[2], bool by_founders, struct action *action,
                   struct dsdn_error *error)
{
    const struct dsdn_state *s = govern_state(g);
    const struct dsdn_row_dispute *d;
    char date[REPORT_DATE_LEN];
    bool upheld = strcasecmp(words[1], "uphold") == 0;
    if (!upheld && strcasecmp(words[1], "dismiss") != 0)
        return dsdn_fail(error, DSDN_E_USAGE, "the decision must be uphold or dismiss, not \"%.40s\"",
                         words[1]);
    int rc = find(s, words[0], &d, error);
    if (rc) return rc;
    if (d->result != UNDECIDED)
        return dsdn_fail(error, DSDN_E_EXISTS, "dispute %s is already decided", words[0]);
    const struct dsdn_row_receipt *receipt = open_receipt(s, d);
    if (upheld && !receipt)
        return dsdn_fail(error, DSDN_E_NOT_FOUND,
                         "dispute %s cannot be upheld: its receipt has been signed meanwhile, or has expired",
                         words[0]);
    const struct dsdn_ev_dispute_resolved e = {.dispute = d->dispute, .upheld = upheld};
    rc = govern_encode(dsdn_EVENT_dispute_resolved, &e, action->payload, sizeof action->payload,
                       &action->event, error);
    if (!rc && upheld && !by_founders && end_of_vote(g, action->event) >= receipt->end_ms)
        return dsdn_fail(error, DSDN_E_USAGE,
                         "the receipt expires at %s, before the vote and its time lock would end",
                         report_date(NULL, receipt->end_ms, date));
    return rc;
}

/* ---- what voters read ---- */

bool govern_describe_dispute(const struct govern *g, struct dsdn_proposed action, char out[DISPUTE_TEXT_LEN])
{
    const struct dsdn_state *s = govern_state(g);
    char receipt[65], node[65], amount[AMOUNT_TEXT_LEN], made[REPORT_DATE_LEN], end[REPORT_DATE_LEN];
    struct dsdn_ev_receipt_signed signature;
    bool upheld;
    const struct dsdn_row_dispute *d = dispute_of(s, action, &upheld);
    const struct dsdn_row_receipt *r = d && d->result == UNDECIDED ? open_receipt(s, d) : NULL;
    if (!r) return false;
    dsdn_outcome refusal =
        dsdn_receipt_look(s, dsdn_receipt_find(s, r->receipt), dsdn_head(s)->time_ms, &signature);
    dsdn_hex_encode(r->receipt, 32, receipt);
    dsdn_hex_encode(r->node, 32, node);
    (void)snprintf(
        out, DISPUTE_TEXT_LEN,
        "Receipt %s owes node %s %s for %s. It has waited for a signature since %s, and expires at %s. %s %s",
        receipt, node, govern_amount(g, r->reward, amount),
        r->kind == DSDN_RECEIPT_STORAGE ? "storage" : "a workload", report_date(NULL, r->made_ms, made),
        report_date(NULL, r->end_ms, end),
        refusal ? "It does not pass a committee's checks at present." : "It passes a committee's checks.",
        upheld ? "Upholding the dispute treats it as signed." : "Dismissing the dispute leaves it unsigned.");
    return true;
}

static void put_dispute(struct dsdn_text *t, const struct govern *g, const struct dsdn_row_dispute *d,
                        const struct dsdn_row_receipt *r)
{
    char key[65], node[65], amount[AMOUNT_TEXT_LEN], end[REPORT_DATE_LEN];
    if (g->options->json) {
        dsdn_text_open(t, '{');
        dsdn_text_member_hex(t, "dispute", d->dispute, 32);
        dsdn_text_member_hex(t, "receipt", r->receipt, 32);
        dsdn_text_member_hex(t, "node", r->node, 32);
        dsdn_text_member_decimal(t, "reward", r->reward);
        dsdn_text_member_decimal(t, "expires_ms", r->end_ms);
        dsdn_text_close(t, '}');
        return;
    }
    dsdn_hex_encode(d->dispute, 32, key);
    dsdn_hex_encode(r->node, 32, node);
    dsdn_text_format(t, "  %.*s  %s for node %.*s, until %s\n", PREFIX_SHOWN, key,
                     govern_amount(g, r->reward, amount), PREFIX_SHOWN, node,
                     report_date(NULL, r->end_ms, end));
}

void govern_put_disputes(struct dsdn_text *t, const struct govern *g)
{
    const struct dsdn_state *s = govern_state(g);
    bool has_heading = g->options->json;
    const struct dsdn_table *table = &s->tables[dsdn_TABLE_dispute];
    for (uint32_t row = 0; row < table->row_end; row++) {
        if (!dsdn_table_live(table, row)) continue;
        const struct dsdn_row_dispute *d = dsdn_dispute_at(s, row);
        const struct dsdn_row_receipt *r = d->result == UNDECIDED ? open_receipt(s, d) : NULL;
        if (!r) continue;
        if (!has_heading)
            dsdn_text_format(
                t, "\nUndecided disputes about unsigned receipts (`%s dispute KEY uphold|dismiss`):\n",
                dsdn_governance_mode(s) == DSDN_MODE_BOOTSTRAP ? "decide" : "propose");
        has_heading = true;
        put_dispute(t, g, d, r);
    }
}
