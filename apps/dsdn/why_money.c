/* why_money.c: `why` of a receipt, a node or an owner: where the money is, and why it is not more. */
#include "client/rent.h"

#include "views/tokens.h"
#include "apps/dsdn/language.h"
#include "views/money_story.h"

#include "roles/authority/repair.h"
#include "roles/chain/queries.h"
#include "roles/dsdn.h"
#include "roles/duties/retire.h"
#include "roles/registry/queries.h"

#include <stdio.h>

static void print_story(const struct money_story *m)
{
    char date[RENT_DATE_LEN];
    for (uint32_t i = 0; i < m->cnt; i++) {
        const struct money_line *line = &m->lines[i];
        say_line("%-23s  %s", line->time_ms ? rent_date(line->time_ms, date) : spoken("now"), either(line->en, line->id));
    }
}

/* What keeps a node from all work, and so from all pay. */
static bool print_stake(const struct dsdn_state *s, const struct dsdn_row_node *n)
{
    char there[CLI_TOKENS_LEN], needed[CLI_TOKENS_LEN], lacks[CLI_TOKENS_LEN], id[65];
    if (n->status == DSDN_NODE_CLOSED || n->role != DSDN_NODE_ROLE_STORAGE || !dsdn_gate_node_stake(s, n)) return false;
    uint64_t stake = dsdn_stake_of(s, n->id, n->operator, n->role), least = dsdn_stake_minimum(s, n->role, n->node_class);
    dsdn_hex_encode(n->id, 32, id);
    printf("%-23s  ", spoken("now"));
    say_line(spoken("it gets no work: its stake is %s of %s tokens; its operator adds the rest by `dsdn stake %s %s`"),
             cli_tokens_text(stake, there), cli_tokens_text(least, needed), id, cli_tokens_text(least - stake, lacks));
    return true;
}

static const char *standing(const struct dsdn_state *s, uint32_t row)
{
    const struct dsdn_row_node *n = dsdn_node_at(s, row);
    if (n->status == DSDN_NODE_CLOSED) return spoken("it has left the network");
    if (n->status == DSDN_NODE_BANNED) return spoken("it gets no work: it is banned");
    if (dsdn_retiring(s, row)) return spoken("it gets no work: it is retiring");
    if (n->status == DSDN_NODE_PENDING) return spoken("it gets no work: the network's founders have not admitted it");
    if (dsdn_repair_quarantined(n))
        return spoken("it gets no work: it is quarantined until it passes the coordinator's probes at its registered address");
    return n->status == DSDN_NODE_ACTIVE ? spoken("it is active") : spoken("it gets no work: it is quarantined");
}

bool why_money(const struct agent *a, const uint8_t key[32])
{
    const struct dsdn_state *s = follower_state(&a->follower);
    struct money_story m = {.cnt = 0};
    const char *table = "lease";
    uint32_t receipt = dsdn_receipt_find(s, key);
    char hex[65];
    bool is_node = false;
    if (receipt != DSDN_NO_ROW) {
        table = "receipt";
        money_story_receipt(&m, s, receipt, NULL);
        money_story_next(&m, s, receipt, rent_now(a));
    } else if (dsdn_node_find(s, key) != DSDN_NO_ROW) {
        uint32_t row = dsdn_node_find(s, key);
        table = "earning";
        is_node = true;
        if (!print_stake(s, dsdn_node_at(s, row))) say_line("%-23s  %s", spoken("now"), standing(s, row));
        money_story_node(&m, s, key, rent_now(a));
    } else
        money_story_lease(&m, s, key, rent_now(a));
    if (!m.cnt) return is_node;
    print_story(&m);
    dsdn_hex_encode(key, 32, hex);
    say_line("%s", spoken("the events behind it:"));
    printf("    dsdn-replay why '%s/log' --table %s --key %s\n", a->copy.dir, table, hex);
    return true;
}
