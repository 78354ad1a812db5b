/* market.c: `market`.  The work is in client/wallet/trade.h, and the text in views/market. */
#include "apps/dsdn/session.h"

#include "client/terms.h"
#include "client/wallet/trade.h"
#include "views/market/market.h"

/* Options that only this file reads. */
static struct {
    uint64_t hours, expires_s;
    const char *price, *tier, *node, *royalty;
    bool programs;
} own;

static int trade(struct session *s, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    const struct options *o = s->options;
    const struct trade_request request = {arguments->items[0], arguments->items[1], .price = own.price, .royalty = own.royalty,
                                          .tier = own.tier, .node = own.node, .name = o->name, .hours = own.hours,
                                          .expires_s = own.expires_s, .programs = own.programs};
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

static int command_market(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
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

/* ---- the command line ---- */

static const struct cli_option market_options[] = {
    {"hours", 0, CLI_NUMBER, "N", CLI_OWN(own, hours), 1, 720,
     .doc = "length of the contracts; of an offer, the longest: 1, 24, 168 or 720 (24)"},
    {"price", 0, CLI_TEXT, "AMOUNT", CLI_OWN(own, price),
     .doc = "for one slot and one hour: an order's highest, or an offer's lowest"},
    {"tier", 0, CLI_TEXT, "TIER", CLI_OWN(own, tier), .words = "bronze silver gold",
     .doc = "service level: bronze (the default), silver or gold"},
    {"linux", 0, CLI_FLAG, NULL, CLI_OWN(own, programs), .doc = "slots that also run Linux programs"},
    {"node", 0, CLI_TEXT, "ID", CLI_OWN(own, node), .doc = "buy only from this node"},
    {"expires", 0, CLI_NUMBER, "SECONDS", CLI_OWN(own, expires_s), 1, 31536000,
     .doc = "how long slots without a match wait in the book (an order: not at all; an offer: a day)"},
    {"name", 0, CLI_TEXT, "NAME", AT(name), .doc = "the model's name, up to 64 bytes"},
    {"royalty", 0, CLI_TEXT, "AMOUNT", CLI_OWN(own, royalty),
     .doc = "what each run of the model pays you (0)"},
    {"owner", 0, CLI_TEXT, "KEY", AT(owner), .doc = "list only the entries of this account or node"},
    {"all", 0, CLI_FLAG, NULL, AT(all), .doc = "list everybody's contracts, not only yours"},
    {.name = NULL}};

static const struct cli_scope market_scopes[] = {
    {.options = "--hours --price --tier --linux --expires", .only_with = "order offer"},
    {.options = "--node", .only_with = "order"},
    {.options = "--name --royalty", .only_with = "publish"},
    {.options = "--all", .only_with = "contracts", .not_with = "--owner"},
    {.options = "--yes --dry-run --gas-price --wait", .only_with = "order offer cancel challenge publish"},
    {.options = NULL}};

const struct cli_command market_command = {
    .name = "market",
    .most = 2,
    .usage = "market\n"
             "market book|auctions|contracts|workers|models [--owner KEY]\n"
             "market order SLOTS --hours N --price AMOUNT [--tier TIER] [--linux] [--node ID | --expires SECONDS]\n"
             "market offer SLOTS --price AMOUNT --key FILE [--hours N] [--tier TIER] [--linux]\n"
             "market cancel ID\n"
             "market challenge WORKLOAD\n"
             "market publish FILE --name NAME [--royalty AMOUNT]",
    .doc = "Shows the figures of the compute market, or one of its lists.  `order` rents slots by the hour, and `offer` sells those of the\n"
           "node whose key is --key.  `cancel` withdraws either, or ends a contract with its current hour.  `challenge` has validators vote on\n"
           "the result of an auctioned Linux program.  `publish` lists a program that you uploaded with --public as a model.  These five show\n"
           "the consequences and ask; without a terminal they need --yes.",
    .options = {market_options, yes_option, dry_run_option, PAYMENT_OPTIONS, NETWORK_OPTIONS},
    .scopes = market_scopes,
    .own = &own,
    .run = command_market,
};
