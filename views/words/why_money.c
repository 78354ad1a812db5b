#include "views/words/why_money.h"

#include "roles/chain/books.h"
#include "roles/chain/queries.h"
#include "roles/dsdn.h"
#include "roles/receipts/queries.h"
#include "views/movements.h"
#include "views/tokens.h"

static void put(const struct money_story *m, struct dsdn_text *t)
{
    for (uint32_t i = 0; i < m->cnt; i++) dsdn_text_format(t, "    %s\n", m->lines[i].en);
}

/* When a deadline was due stands in its key; the clock comes before it. */
static uint64_t due_of(const struct dsdn_step *step)
{
    return step->key ? dsdn_load64_be(step->key + 1) : 0;
}

bool why_money_covers(uint32_t table)
{
    return table == dsdn_TABLE_account || table == dsdn_TABLE_receipt || table == dsdn_TABLE_earning || table == dsdn_TABLE_lease ||
           table == dsdn_TABLE_supply;
}

void why_money_moved(uint32_t table, const uint8_t *key, const struct dsdn_movement *m, struct dsdn_text *t)
{
    char tokens[CLI_TOKENS_LEN];
    struct dsdn_holder account = {.kind = &dsdn_books_account};
    if (table != dsdn_TABLE_account) return;
    memcpy(account.owner, key, 32);
    bool paid = dsdn_holder_equal(&m->from, &account);
    if (!paid && !dsdn_holder_equal(&m->to, &account)) return;
    dsdn_text_format(t, "    %s: %s NUSA %s ", m->reason, cli_tokens_text(m->amount, tokens), paid ? "to" : "from");
    holder_words(t, &dsdn_catalogue, paid ? &m->to : &m->from);
    dsdn_text_put(t, "\n", 1);
}

void why_money_step(struct why_money *w, const struct dsdn_state *s, uint32_t table, const uint8_t *key,
                    const struct dsdn_step *step, struct dsdn_text *t)
{
    struct money_story m = {.cnt = 0};
    if (table == dsdn_TABLE_receipt) {
        uint32_t row = dsdn_receipt_find(s, key);
        if (row != DSDN_NO_ROW) {
            money_story_receipt(&m, s, row, w->there ? &w->receipt : NULL);
            w->receipt = *dsdn_receipt_at(s, row);
        } else if (w->there && w->receipt.state != DSDN_RECEIPT_PAID)
            money_story_back(&m, s, &w->receipt, due_of(step));
        w->there = row != DSDN_NO_ROW;
    } else if (table == dsdn_TABLE_lease) {
        static const struct dsdn_row_lease nothing;
        uint32_t row = dsdn_lease_find(s, key);
        if (row == DSDN_NO_ROW) return;
        money_story_moved(&m, w->there ? &w->lease : &nothing, dsdn_lease_at(s, row));
        w->lease = *dsdn_lease_at(s, row);
        w->there = true;
    }
    put(&m, t);
}

void why_money_receipt(const struct dsdn_state *s, const uint8_t receipt[32], struct dsdn_text *t)
{
    struct money_story m = {.cnt = 0};
    uint32_t row = dsdn_receipt_find(s, receipt);
    if (row != DSDN_NO_ROW) money_story_receipt(&m, s, row, NULL);
    put(&m, t);
}

bool why_money_refused(uint32_t table, const uint8_t *key, const struct dsdn_prepared *p, uint32_t op,
                       struct dsdn_text *t)
{
    const struct dsdn_op *o = &p->ops[op];
    struct money_story m = {.cnt = 0};
    uint32_t bundle, index;
    bool money = table == dsdn_TABLE_receipt || table == dsdn_TABLE_earning || table == dsdn_TABLE_lease;
    if (!money || !p->outcomes[op] || strcmp(dsdn_event_table.events[o->event].family, "receipt") != 0)
        return false;
    dsdn_prepared_position(p, op, &bundle, &index);
    const struct dsdn_bundle *b = &p->bundles[bundle].bundle;
    bool named = o->len >= 32 && dsdn_equal32(o->payload, key);
    if (!named && (b->kind == DSDN_BUNDLE_AUTHORITY || !dsdn_equal32(b->author, key))) return false;
    money_story_refused(&m, p->outcomes[op]);
    put(&m, t);
    return true;
}

static void put_supply(const struct dsdn_state *s, const struct dsdn_row_supply *supply, struct dsdn_text *t)
{
    char n[6][CLI_TOKENS_LEN];
    dsdn_text_format(t, "    %s tokens exist: %s from the genesis, plus %s minted, less %s burnt\n", cli_tokens_text(supply->issued, n[0]),
                     cli_tokens_text(supply->issued + supply->burned - supply->minted, n[1]), cli_tokens_text(supply->minted, n[2]),
                     cli_tokens_text(supply->burned, n[3]));
    dsdn_text_format(t, "    %s are in accounts, %s staked, %s unbonding, %s delegated, %s in escrow and %s in the treasury\n",
                     cli_tokens_text(supply->balances, n[0]), cli_tokens_text(supply->staked, n[1]), cli_tokens_text(supply->unbonding, n[2]),
                     cli_tokens_text(supply->delegated, n[3]), cli_tokens_text(supply->held, n[4]), cli_tokens_text(supply->treasury, n[5]));
    dsdn_text_format(t, "    %s\n", dsdn_supply_sound(s) ? "the rows of all tables add up to these amounts" : "the rows do NOT add up to these amounts");
}

void why_money_now(const struct dsdn_state *s, uint32_t table, const uint8_t *key, struct dsdn_text *t)
{
    struct money_story m = {.cnt = 0};
    uint64_t time_ms = dsdn_head(s)->time_ms;
    uint32_t receipt = table == dsdn_TABLE_receipt ? dsdn_receipt_find(s, key) : DSDN_NO_ROW;
    if (receipt != DSDN_NO_ROW) money_story_next(&m, s, receipt, time_ms);
    if (table == dsdn_TABLE_earning) money_story_node(&m, s, key, time_ms);
    if (table == dsdn_TABLE_lease) money_story_lease(&m, s, key, time_ms);
    put(&m, t);
    if (table == dsdn_TABLE_supply && dsdn_supply_find(s, key) != DSDN_NO_ROW) put_supply(s, dsdn_supply_at(s, dsdn_supply_find(s, key)), t);
}
