/* report_money.c: receipts, rewards, rent and stakes: where the tokens are, and what holds them up. */
#include "views/reports/report.h"

#include "roles/authority/repair.h"
#include "roles/chain/queries.h"
#include "roles/dsdn.h"
#include "roles/duties/retire.h"
#include "roles/reducers.h"
#include "roles/registry/queries.h"
#include "roles/rent/queries.h"
#include "views/words/money_story.h"
#include "views/words/reasons.h"
#include "views/reports/rewards.h"
#include "views/tokens.h"

#include <stdlib.h>

static const char *either(const struct report *r, const char *english, const char *indonesian)
{
    return r->indonesian ? indonesian : english;
}

/* ---- the history of a receipt, a node or an owner ---- */

static void print_story(const struct report *r, const struct money_story *m)
{
    char date[REPORT_DATE_LEN];
    for (uint32_t i = 0; i < m->cnt; i++) {
        const struct money_line *line = &m->lines[i];
        report_line(r, "%-23s  %s", line->time_ms ? report_date(r->words, line->time_ms, date) : TR(r, "now"), either(r, line->en, line->id));
    }
}

/* What keeps a node from all work, and so from all pay. */
static bool print_stake(const struct report *r, const struct dsdn_row_node *n)
{
    const struct dsdn_state *s = r->state;
    char there[CLI_TOKENS_LEN], needed[CLI_TOKENS_LEN], lacks[CLI_TOKENS_LEN], id[65];
    if (n->status == DSDN_NODE_CLOSED || n->role != DSDN_NODE_ROLE_STORAGE || !dsdn_gate_node_stake(s, n)) return false;
    uint64_t stake = dsdn_stake_of(s, n->id, n->operator, n->role), least = dsdn_stake_minimum(s, n->role, n->node_class);
    dsdn_hex_encode(n->id, 32, id);
    fprintf(r->out, "%-23s  ", TR(r, "now"));
    report_line(r, TR(r, "it gets no work: its stake is %s of %s tokens; its operator can add the rest with `dsdn stake %s %s`"),
             cli_tokens_text(stake, there), cli_tokens_text(least, needed), id, cli_tokens_text(least - stake, lacks));
    return true;
}

static const char *standing(const struct report *r, uint32_t row)
{
    const struct dsdn_state *s = r->state;
    const struct dsdn_row_node *n = dsdn_node_at(s, row);
    if (n->status == DSDN_NODE_CLOSED && dsdn_state_v3(s) && n->replica_cnt)
        return TR(r, "it has left the network, and cannot register again while it has replicas");
    if (n->status == DSDN_NODE_CLOSED) return TR(r, "it has left the network");
    if (n->status == DSDN_NODE_BANNED) return TR(r, "it gets no work: it is banned");
    if (dsdn_retiring(s, row)) return TR(r, "it gets no work: it is retiring");
    if (n->status == DSDN_NODE_PENDING) return TR(r, "it gets no work: the network's founders have not admitted it");
    if (n->status == DSDN_NODE_ACTIVE && n->unplaced) return TR(r, "it gets no chunks yet: it is waiting for its ring positions");
    if (dsdn_repair_quarantined(n))
        return TR(r, "it gets no work: it is quarantined until it passes the coordinator's probes at its registered address");
    return n->status == DSDN_NODE_ACTIVE ? TR(r, "it is active") : TR(r, "it gets no work: it is quarantined");
}

/* Readers pay for downloads into the account of the node's own key. */
static uint64_t own_balance(const struct report *r, const struct dsdn_row_node *n)
{
    if (dsdn_head(r->state)->version < DSDN_PROTOCOL(6, 0, 0) || dsdn_equal32(n->id, n->operator)) return 0;
    return dsdn_chain_spendable(r->state, n->id, r->now_ms);
}

static void put_node(const struct report *r, const struct dsdn_row_node *n, const struct dsdn_reward_sum *sum)
{
    char label[REPORT_NAME_LEN];
    dsdn_text_member_hex(r->json, "node", n->id, 32);
    dsdn_text_member_string(r->json, "label", report_name(n->label, n->label_len, label));
    dsdn_text_member_string(r->json, "status", report_node_status(n));
    if (own_balance(r, n)) dsdn_text_member_decimal(r->json, "balance", own_balance(r, n));
    rewards_write_sum(r->json, sum);
}

const char *report_node_status(const struct dsdn_row_node *n)
{
    if (n->status == DSDN_NODE_CLOSED) return "closed";
    if (n->status == DSDN_NODE_BANNED) return "banned";
    return n->status == DSDN_NODE_ACTIVE ? "active" : n->status == DSDN_NODE_PENDING ? "pending" : "quarantined";
}

bool report_money(const struct report *r, const uint8_t key[32])
{
    const struct dsdn_state *s = r->state;
    struct money_story m = {.cnt = 0};
    const char *table = "lease";
    uint32_t receipt = dsdn_receipt_find(s, key);
    char hex[65];
    bool is_node = false;
    if (receipt != DSDN_NO_ROW) {
        table = "receipt";
        money_story_receipt(&m, s, receipt, NULL);
        money_story_next(&m, s, receipt, r->now_ms);
        dsdn_text_member_string(r->json, "type", "receipt");
        rewards_write_receipt(r->json, s, receipt, r->now_ms);
    } else if (dsdn_node_find(s, key) != DSDN_NO_ROW) {
        uint32_t row = dsdn_node_find(s, key);
        table = "earning";
        is_node = true;
        if (!print_stake(r, dsdn_node_at(s, row))) report_line(r, "%-23s  %s", TR(r, "now"), standing(r, row));
        money_story_node(&m, s, key, r->now_ms);
        dsdn_text_member_string(r->json, "type", "node");
        const struct dsdn_reward_sum sum = dsdn_rewards_sum(s, key, r->now_ms);
        put_node(r, dsdn_node_at(s, row), &sum);
        money_story_json(&m, r->json);
    } else {
        money_story_lease(&m, s, key, r->now_ms);
        if (rewards_write_lease(r->json, s, key, r->now_ms)) dsdn_text_member_string(r->json, "type", "owner");
    }
    if (!m.cnt) return is_node;
    print_story(r, &m);
    dsdn_hex_encode(key, 32, hex);
    report_line(r, "%s", TR(r, "to see its events:"));
    fprintf(r->out, "    dsdn-replay why '%s/log' --table %s --key %s --require authorised\n", r->dir, table, hex);
    return true;
}

/* ---- rewards ---- */

static void print_refusal(const struct report *r, dsdn_outcome refusal)
{
    struct reason why = reason_of(refusal);
    const char *advice = either(r, why.advice, why.advice_id);
    fprintf(r->out, "  %s: %s%s%s\n", why.code, either(r, why.meaning, why.meaning_id), advice ? "; " : "", advice ? advice : "");
}

static void print_sum(const struct report *r, const struct dsdn_row_node *node, const struct dsdn_reward_sum *whole)
{
    struct dsdn_reward_sum rest = *whole, *sum = &rest;
    const struct dsdn_reward_part lost = money_take_lost(&rest);
    char id[65], label[REPORT_NAME_LEN], tokens[CLI_TOKENS_LEN], date[REPORT_DATE_LEN];
    dsdn_hex_encode(node->id, 32, id);
    fprintf(r->out, "%s  %s\n", id, report_name(node->label, node->label_len, label));
    report_line(r, TR(r, "  earned       %s tokens from %s"), cli_tokens_text(sum->earned, tokens),
             TR_COUNTED(r, sum->paid_cnt, "receipt", "receipts"));
    if (sum->paid_ms) report_line(r, TR(r, "  last paid    %s"), report_date(r->words, sum->paid_ms, date));
    for (int i = 0; i < DSDN_REWARD_PAID; i++)
        if (sum->stage[i].cnt)
            fprintf(r->out, "  %-12s %s (%u)\n", reward_stage_name((enum dsdn_reward_stage)i), cli_tokens_text(sum->stage[i].units, tokens),
                   sum->stage[i].cnt);
    if (sum->refused.cnt) fprintf(r->out, "  %-12s %s (%u)\n", "refused", cli_tokens_text(sum->refused.units, tokens), sum->refused.cnt);
    if (own_balance(r, node))
        report_line(r,
                    TR(r, "  balance      %s tokens in the node's own account: `dsdn pay ADDRESS all --key DATA/key`"),
                    cli_tokens_text(own_balance(r, node), tokens));
    if (sum->due_ms && node->status != DSDN_NODE_CLOSED) report_line(r, TR(r, "  next receipt %s"), report_date(r->words, sum->due_ms, date));
    if (lost.units)
        report_line(r, TR(r, "  lost         %s tokens of rent since the last receipt, because the node has left"), cli_tokens_text(lost.units, tokens));
    if (sum->forfeited) report_line(r, TR(r, "  forfeited    %s tokens for lost replicas and fines"), cli_tokens_text(sum->forfeited, tokens));
    if (sum->fine) report_line(r, TR(r, "  fine         %s tokens, to be deducted from later receipts"), cli_tokens_text(sum->fine, tokens));
}

/* One of the rewards that money_take_lost takes. */
static bool is_lost(const struct report *r, const struct dsdn_reward *reward)
{
    return dsdn_state_v3(r->state) && reward->stage == DSDN_REWARD_UNCOLLECTED && reward->refusal == DSDN_UNMET(NODE_CLOSED);
}

/* Each with its receipt; the events behind one: `dsdn-replay why`. */
static void print_each(const struct report *r, const uint8_t node[32])
{
    struct dsdn_reward_walk w;
    struct dsdn_reward reward;
    char id[65], tokens[CLI_TOKENS_LEN], date[REPORT_DATE_LEN];
    uint32_t receipts = 0;
    dsdn_rewards(&w, r->state, node, r->now_ms);
    while (dsdn_rewards_next(&w, &reward)) {
        bool pot = !reward.receipt && dsdn_zero32(reward.payer);
        dsdn_hex_encode(reward.receipt ? reward.receipt : pot ? node : reward.payer, 32, id);
        fprintf(r->out, "%-12s %s  %s %s  %s\n", is_lost(r, &reward) ? "lost" : reward_stage_name(reward.stage), cli_tokens_text(reward.units, tokens),
               reward.receipt ? "receipt" : pot ? "pot" : "owner", id, report_date(r->words, reward.paid_ms ? reward.paid_ms : reward.made_ms ? reward.made_ms : reward.since_ms, date));
        if (reward.refusal && !is_lost(r, &reward)) print_refusal(r, reward.refusal);
        receipts += reward.receipt != NULL;
    }
    if (!receipts) return;
    report_line(r, "%s", TR(r, "to see the events of a receipt:"));
    fprintf(r->out, "    dsdn-replay why '%s/log' --table receipt --key RECEIPT --require authorised\n", r->dir);
}

/* Why the first of them is not paid, once for all. */
static void print_why(const struct report *r, const uint8_t node[32])
{
    struct dsdn_reward_walk w;
    struct dsdn_reward reward;
    dsdn_rewards(&w, r->state, node, r->now_ms);
    while (dsdn_rewards_next(&w, &reward))
        if (reward.refusal && !is_lost(r, &reward)) {
            print_refusal(r, reward.refusal);
            return;
        }
}

bool report_user_has_nodes(const struct report *r)
{
    const struct dsdn_table *nodes = &r->state->tables[dsdn_TABLE_node];
    for (uint32_t row = 0; row < nodes->row_end; row++)
        if (dsdn_table_live(nodes, row) && dsdn_equal32(dsdn_node_at(r->state, row)->operator, r->user)) return true;
    return false;
}

int report_rewards(const struct report *r, const char *prefix, struct dsdn_error *error)
{
    const struct dsdn_state *s = r->state;
    const struct dsdn_table *nodes = &s->tables[dsdn_TABLE_node];
    uint32_t *rows = NULL, shown = 0;
    bool ours = report_user_has_nodes(r);
    int rc = dsdn_table_sorted(nodes, &rows, error);
    if (rc) return rc;
    report_open_list(r, "nodes");
    for (uint32_t i = 0; i < nodes->live_cnt; i++) {
        const struct dsdn_row_node *node = dsdn_node_at(s, rows[i]);
        char id[65];
        dsdn_hex_encode(node->id, 32, id);
        if (prefix ? strncmp(id, prefix, strlen(prefix)) != 0 : ours && !dsdn_equal32(node->operator, r->user)) continue;
        struct dsdn_reward_sum sum = dsdn_rewards_sum(s, node->id, r->now_ms);
        print_sum(r, node, &sum);
        if (prefix)
            print_each(r, node->id);
        else if (sum.refused.cnt)
            print_why(r, node->id);
        dsdn_text_open(r->json, '{');
        put_node(r, node, &sum);
        if (prefix) rewards_write_list(r->json, s, node->id, r->now_ms, &sum);
        dsdn_text_close(r->json, '}');
        shown++;
    }
    dsdn_text_close(r->json, ']');
    free(rows);
    if (shown || !prefix) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_NOT_FOUND, "no node has an id that begins with %.64s", prefix);
}

/* ---- claims and stakes ---- */

void report_claims(const struct report *r)
{
    const struct dsdn_state *s = r->state;
    struct dsdn_walk w;
    char id[65], tokens[CLI_TOKENS_LEN], date[REPORT_DATE_LEN];
    uint32_t cnt = 0;
    report_open_list(r, "claimable");
    dsdn_receipts_by_state(&w, s, DSDN_RECEIPT_READY);
    for (uint32_t row; (row = dsdn_walk_next(&w)) != DSDN_NO_ROW;) {
        const struct dsdn_row_receipt *receipt = dsdn_receipt_at(s, row);
        uint32_t node = dsdn_node_find(s, receipt->node);
        if (node == DSDN_NO_ROW || !dsdn_equal32(dsdn_node_at(s, node)->operator, r->user))
            continue;
        dsdn_outcome why = dsdn_claim_refusal(s, row, r->now_ms);
        dsdn_hex_encode(receipt->receipt, 32, id);
        report_line(r, "%s  %s  %s", id, cli_tokens_text(receipt->reward, tokens), report_date(r->words, receipt->end_ms, date));
        if (why)
            report_line(r, "  %s: %s", reason_of(why).code,
                     either(r, reason_of(why).meaning, reason_of(why).meaning_id));
        dsdn_text_open(r->json, '{');
        rewards_write_receipt(r->json, s, row, r->now_ms);
        dsdn_text_close(r->json, '}');
        cnt++;
    }
    dsdn_text_close(r->json, ']');
    if (!cnt) report_line(r, "%s", TR(r, "your nodes have no receipts to claim"));
}

static void print_units(const struct report *r, const char *before, uint64_t units)
{
    char text[CLI_TOKENS_LEN];
    fprintf(r->out, "%s%s tokens\n", before, cli_tokens_text(units, text));
}

static void print_reserve(const struct report *r, const struct dsdn_row_stake *stake)
{
    char text[CLI_TOKENS_LEN];
    uint64_t payable = dsdn_reserve_payable(r->state, stake->beneficiary, stake->staker);
    if (payable >= stake->unbonding) return;
    report_line(r, TR(r, "  %s tokens of that are the node's reserve, which stays locked while its replicas can cause a slash"),
                cli_tokens_text(stake->unbonding - payable, text));
}

int report_stakes(const struct report *r, struct dsdn_error *error)
{
    const struct dsdn_state *s = r->state;
    const struct dsdn_table *stakes = &s->tables[dsdn_TABLE_stake];
    uint32_t *rows = NULL;
    int rc = dsdn_table_sorted(stakes, &rows, error);
    if (rc) return rc;
    uint64_t balance = dsdn_chain_spendable(s, r->user, dsdn_head(s)->time_ms);
    print_units(r, "free ", balance);
    dsdn_text_member_decimal(r->json, "balance", balance);
    report_open_list(r, "stakes");
    for (uint32_t i = 0; i < stakes->live_cnt; i++) {
        const struct dsdn_row_stake *row = dsdn_stake_at(s, rows[i]);
        char node[65];
        if (!dsdn_equal32(row->staker, r->user)) continue;
        dsdn_hex_encode(row->beneficiary, 32, node);
        fprintf(r->out, "%s ", node);
        print_units(r, "", row->amount);
        if (row->unbonding) print_units(r, "  unbonding: ", row->unbonding);
        print_reserve(r, row);
        dsdn_text_open(r->json, '{');
        dsdn_text_member_string(r->json, "node", node);
        dsdn_text_member_decimal(r->json, "amount", row->amount);
        dsdn_text_member_decimal(r->json, "unbonding", row->unbonding);
        dsdn_text_close(r->json, '}');
    }
    dsdn_text_close(r->json, ']');
    free(rows);
    return DSDN_OK;
}
