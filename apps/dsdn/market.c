/* market.c: `market`.  The work is in client/wallet/trade.h, and the text in views/market. */
#include "apps/dsdn/session.h"

#include "client/terms.h"
#include "client/wallet/trade.h"
#include "views/market/market.h"

static int trade(struct session *s, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    const struct options *o = s->options;
    const struct trade_request request = {arguments->items[0], arguments->items[1], .price = o->market.price, .royalty = o->market.royalty,
                                          .tier = o->market.tier, .node = o->market.node, .name = o->name, .hours = o->market.hours,
                                          .expires_s = o->market.expires_s, .programs = o->market.programs};
    const struct wallet_dialogue dialogue = session_dialogue(s, false);
    return trade_send(s->client, &request, &dialogue, error);
}

/* The lists show only the first digits of nodes and accounts. */
static int find_owner(struct session *s, const char *digits, struct dsdn_error *error)
{
    const struct dsdn_state *state = session_state(s);
    uint32_t row;
    bool is_node = !market_find(state, dsdn_TABLE_node, "node", digits, &row, NULL);
    int rc = is_node ? DSDN_OK : market_find(state, dsdn_TABLE_account, "node or account", digits, &row, error);
    if (rc) return rc;
    const struct dsdn_table *t = &state->tables[is_node ? dsdn_TABLE_node : dsdn_TABLE_account];
    s->owner = memcpy(s->owner_key, dsdn_row_at(t, row, t->row_size), 32);
    return DSDN_OK;
}

/* `list` MARKET_LISTS: the figures.  `digits`: the beginning of an owner's key, or NULL. */
static int show(struct session *s, enum market_list list, const char *digits, struct dsdn_error *error)
{
    bool of_owner = digits || s->options->owner || (list == MARKET_CONTRACTS && !s->options->all);
    int rc = client_market_needed(session_state(s), error);
    if (!rc && digits) rc = find_owner(s, digits, error);
    if (rc || list == MARKET_LISTS) return rc ? rc : report_market_figures(session_report(s), error);
    return report_market_list(session_report(s), list, of_owner ? s->owner : NULL, error);
}

int command_market(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    struct options *o = options;
    const char *word = arguments->cnt ? arguments->items[0] : "";
    bool trades = trade_is_verb(word);
    struct session s;
    if (arguments->cnt != (trades ? 2u : market_list_named(word) != MARKET_LISTS))
        return dsdn_fail(error, DSDN_E_USAGE, "`market` takes book, auctions, contracts, workers or models; or order SLOTS, offer SLOTS, cancel ID, "
                                              "challenge WORKLOAD or publish FILE");
    if (o->owner && (trades || !arguments->cnt)) return dsdn_fail(error, DSDN_E_USAGE, "--owner is for the lists of `market`");
    const char *digits = o->owner && strlen(o->owner) < 64 && !o->owner[strspn(o->owner, "0123456789abcdefABCDEF")] ? o->owner : NULL;
    if (digits) o->owner = NULL;
    int rc = session_begin(&s, o, trades && !o->dry_run ? AGENT_WRITES : AGENT_READS, error);
    return session_close(&s, rc ? rc : trades ? trade(&s, arguments, error) : show(&s, market_list_named(word), digits, error));
}
