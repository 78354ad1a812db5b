/* rewards.c: what nodes earned, and why something is not paid (docs/how-to/claim-rewards.md). */
#include "client/rent.h"

#include "views/tokens.h"
#include "apps/dsdn/language.h"
#include "views/rewards.h"

#include "roles/dsdn.h"
#include "roles/rent/queries.h"

#include <stdlib.h>
#include <string.h>

static void print_refusal(dsdn_outcome refusal)
{
    struct reason why = reason_of(refusal);
    const char *advice = either(why.advice, why.advice_id);
    printf("  %s: %s%s%s\n", why.code, either(why.meaning, why.meaning_id), advice ? "; " : "", advice ? advice : "");
}

static void print_sum(const struct dsdn_row_node *node, const struct dsdn_reward_sum *sum)
{
    char id[65], label[PLAIN_LEN], tokens[CLI_TOKENS_LEN], date[RENT_DATE_LEN];
    dsdn_hex_encode(node->id, 32, id);
    printf("%s  %s\n", id, plain(node->label, node->label_len, label));
    say_line(spoken("  earned       %s tokens by %llu receipts"), cli_tokens_text(sum->earned, tokens),
             (unsigned long long)sum->paid_cnt);
    if (sum->paid_ms) say_line(spoken("  last paid    %s"), rent_date(sum->paid_ms, date));
    for (int i = 0; i < DSDN_REWARD_PAID; i++)
        if (sum->stage[i].cnt)
            printf("  %-12s %s (%u)\n", reward_stage_name((enum dsdn_reward_stage)i), cli_tokens_text(sum->stage[i].units, tokens),
                   sum->stage[i].cnt);
    if (sum->refused.cnt) printf("  %-12s %s (%u)\n", "refused", cli_tokens_text(sum->refused.units, tokens), sum->refused.cnt);
}

/* Each with its receipt; the events behind one: `dsdn-replay why`. */
static void print_each(const struct agent *a, const uint8_t node[32])
{
    struct dsdn_reward_walk w;
    struct dsdn_reward r;
    char id[65], tokens[CLI_TOKENS_LEN], date[RENT_DATE_LEN];
    uint32_t receipts = 0;
    dsdn_rewards(&w, follower_state(&a->follower), node, rent_now(a));
    while (dsdn_rewards_next(&w, &r)) {
        dsdn_hex_encode(r.receipt ? r.receipt : r.payer, 32, id);
        printf("%-12s %s  %s %s  %s\n", reward_stage_name(r.stage), cli_tokens_text(r.units, tokens),
               r.receipt ? "receipt" : "owner", id, rent_date(r.paid_ms ? r.paid_ms : r.made_ms ? r.made_ms : r.since_ms, date));
        if (r.refusal) print_refusal(r.refusal);
        receipts += r.receipt != NULL;
    }
    if (!receipts) return;
    say_line("%s", spoken("the events behind a receipt:"));
    printf("    dsdn-replay why '%s/log' --table receipt --key RECEIPT\n", a->copy.dir);
}

/* Why the first of them is not paid, once for all. */
static void print_why(const struct agent *a, const uint8_t node[32])
{
    struct dsdn_reward_walk w;
    struct dsdn_reward r;
    dsdn_rewards(&w, follower_state(&a->follower), node, rent_now(a));
    while (dsdn_rewards_next(&w, &r))
        if (r.refusal) {
            print_refusal(r.refusal);
            return;
        }
}

/* Nodes whose id begins with `prefix`; without one ours, and where we operate none, all. */
static int list(const struct agent *a, const char *prefix, struct dsdn_error *error)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    const struct dsdn_table *nodes = &s->tables[dsdn_TABLE_node];
    uint32_t *rows = NULL, shown = 0;
    bool ours = false;
    int rc = dsdn_table_sorted(nodes, &rows, error);
    if (rc) return rc;
    for (uint32_t i = 0; i < nodes->live_cnt && !prefix; i++)
        ours |= dsdn_equal32(dsdn_node_at(s, rows[i])->operator, a->key.public_key);
    if (!prefix && !ours && !a->options->quiet)
        fprintf(stderr, "%s\n", spoken("this key operates no node; these are the nodes of everybody"));
    for (uint32_t i = 0; i < nodes->live_cnt; i++) {
        const struct dsdn_row_node *node = dsdn_node_at(s, rows[i]);
        char id[65];
        dsdn_hex_encode(node->id, 32, id);
        if (prefix ? strncmp(id, prefix, strlen(prefix)) != 0 : ours && !dsdn_equal32(node->operator, a->key.public_key)) continue;
        struct dsdn_reward_sum sum = dsdn_rewards_sum(s, node->id, rent_now(a));
        print_sum(node, &sum);
        if (prefix)
            print_each(a, node->id);
        else if (sum.refused.cnt)
            print_why(a, node->id);
        shown++;
    }
    free(rows);
    if (shown || !prefix) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_NOT_FOUND, "no node has an id that begins with %.64s", prefix);
}

int command_rewards(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    static struct agent a;
    int rc = agent_open(&a, options, AGENT_READS, error);
    if (!rc && !dsdn_rent_known(follower_state(&a.follower)))
        rc = dsdn_fail(error, DSDN_E_USAGE, "nobody is paid on this network: it has feature level %u",
                       dsdn_head(follower_state(&a.follower))->feature_level);
    if (!rc) rc = list(&a, arguments->cnt ? arguments->items[0] : NULL, error);
    agent_close(&a);
    return rc;
}
