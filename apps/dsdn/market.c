/* market.c: `market`.  The work is in client/wallet/trade.h, and the text in views/market. */
#include "apps/dsdn/image.h"

#include "products/compute/client/catalog/publish.h"
#include "client/wallet/trade.h"
#include "products/compute/client/work/terms.h"
#include "views/market/market.h"

/* Options that only this file reads. */
static struct {
    uint64_t hours, expires_s;
    const char *price, *tier, *node, *royalty;
    bool programs, images;
} own;

/* The image is loaded as for a run, so that defaults which no run could use are refused. */
static int check_image(struct named_image *n, struct dsdn_error *error)
{
    struct job j;
    int rc = image_run_load(&n->run, &(struct dsdn_run_options){.struct_size = sizeof(struct dsdn_run_options)}, true, &j, error);
    client_job_close(&j);
    return rc;
}

static void override_defaults(struct image_run *run, const struct options *o)
{
    if (run->mode) run->defaults.mode = (uint8_t)run->mode;
    if (o->nodes) run->defaults.nodes = (uint8_t)o->nodes;
    if (o->memory_mb) run->defaults.memory_mb = (uint32_t)o->memory_mb;
    if (o->processes) run->defaults.processes = (uint32_t)o->processes;
    if (o->seconds) run->defaults.seconds = (uint32_t)o->seconds;
}

/* Storing costs tokens before there is a transaction to preview, so it has a question of its own. */
static int store_image(struct session *s, const struct trade_request *request, const struct wallet_dialogue *dialogue, char manifest[65],
                       struct dsdn_error *error)
{
    const struct options *o = s->options;
    struct named_image n;
    int rc = trade_check_model(s->client, request, error);
    if (rc) return rc;
    rc = named_image_open(&n, o, &s->client->options, s->client, request->target, error);
    override_defaults(&n.run, o);
    if (!rc) rc = check_image(&n, error);
    if (!rc) agent_info(s->client, "%s", spoken("the model's layers become public files of yours; it runs for as long as you keep them"));
    if (!rc && (o->dry_run || dialogue->confirm))
        rc = image_source_quote(&n.source, &n.image, &(struct layer_terms){.name = CATALOG_MODEL_LAYER}, &(struct dsdn_image_manifest){0}, error);
    if (!rc && !o->dry_run && dialogue->confirm) rc = dialogue->confirm(error);
    if (!rc && !o->dry_run) rc = catalog_store_model(&n.source, &n.image, &n.run.defaults, manifest, error);
    return named_image_close(&n, rc);
}

static int trade(struct session *s, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    const struct options *o = s->options;
    struct trade_request request = {arguments->items[0], arguments->items[1], .price = own.price, .royalty = own.royalty,
                                          .tier = own.tier, .node = own.node, .name = o->name, .hours = own.hours,
                                          .expires_s = own.expires_s, .programs = own.programs, .images = own.images};
    const struct wallet_dialogue dialogue = session_dialogue(s);
    char manifest[65];
    if (strcmp(request.verb, "publish") == 0 && names_image(request.target)) {
        int rc = store_image(s, &request, &dialogue, manifest, error);
        if (rc || o->dry_run) return rc;
        request.target = manifest;
    } else {
        int rc = refuse_image_options(error);
        if (!rc) rc = refuse_unused("--memory --seconds --processes --nodes", "scripts and images", error);
        if (rc) return rc;
    }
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
    int rc = session_begin(&s, o, trades && !o->dry_run ? AGENT_UPKEEP : AGENT_READS, error);
    if (!rc && (strcmp(word, "order") == 0 || strcmp(word, "publish") == 0)) rc = agent_require_full(s.client, error);
    return session_close(&s, rc ? rc : trades ? trade(&s, arguments, error) : show(&s, market_list_named(word), digits, error));
}

/* ---- the command line ---- */

static const struct cli_option market_options[] = {
    {"hours", 0, CLI_NUMBER, "N", CLI_OWN(own, hours), 1, 720,
     .doc = "length of the contracts; of an offer, the longest: 1, 24, 168 or 720 (24)\n"
            "An order may ask for any length up to 720 hours."},
    {"price", 0, CLI_TEXT, "AMOUNT", CLI_OWN(own, price),
     .doc = "for one slot and one hour: an order's highest, or an offer's lowest"},
    {"tier", 0, CLI_TEXT, "TIER", CLI_OWN(own, tier), .words = "bronze silver gold",
     .doc = "service level: bronze (the default), silver or gold\n"
            "An order matches an offer only if they agree in this, in --linux and in --images."},
    {"linux", 0, CLI_FLAG, NULL, CLI_OWN(own, programs), .doc = "slots that also run Linux programs"},
    {"images", 0, CLI_FLAG, NULL, CLI_OWN(own, images), .doc = "slots that also run scripts, images and services"},
    {"node", 0, CLI_TEXT, "ID", CLI_OWN(own, node), .doc = "buy only from this node"},
    {"expires", 0, CLI_NUMBER, "SECONDS", CLI_OWN(own, expires_s), 1, 31536000,
     .doc = "how long slots without a match wait in the book (an order: not at all; an offer: a day)"},
    {"name", 0, CLI_TEXT, "NAME", AT(name), .doc = "the model's name, up to 64 bytes"},
    {"royalty", 0, CLI_TEXT, "AMOUNT", CLI_OWN(own, royalty),
     .doc = "what each run of the model pays you (0)"},
    {"memory", 0, CLI_NUMBER, "MIB", AT(memory_mb), 8, 1 << 20, .doc = "script or image: the default of `run --memory`"},
    {"seconds", 0, CLI_NUMBER, "N", AT(seconds), 1, 1800, .doc = "script or image: the default of `run --seconds`"},
    {"processes", 0, CLI_NUMBER, "N", AT(processes), 1, 64, .doc = "script or image: the default of `run --processes`"},
    {"nodes", 0, CLI_NUMBER, "N", AT(nodes), 1, 3, .doc = "script or image: the default of `run --nodes`"},
    {"owner", 0, CLI_TEXT, "KEY", AT(owner), .doc = "list only the entries of this account or node"},
    {"all", 0, CLI_FLAG, NULL, AT(all), .doc = "list everybody's contracts, not only yours"},
    {.name = NULL}};

static const struct cli_scope market_scopes[] = {
    {.options = "--hours --price --tier --linux --images --expires", .only_with = "order offer"},
    {.options = "--node", .only_with = "order"},
    {.options = "--name --royalty --memory --seconds --processes --nodes --fast --exact --requirements --base --refresh", .only_with = "publish"},
    {.options = "--all", .only_with = "contracts", .not_with = "--owner"},
    {.options = "--yes --dry-run --gas-price --wait", .only_with = "order offer cancel challenge publish"},
    {.options = NULL}};

const struct cli_command market_command = {
    .name = "market",
    .most = 2,
    .usage = "market\n"
             "market book|auctions|contracts|workers|models [--owner KEY]\n"
             "market order SLOTS --hours N --price AMOUNT [--tier TIER] [--linux|--images] [--node ID | --expires SECONDS]\n"
             "market offer SLOTS --price AMOUNT --key FILE [--hours N] [--tier TIER] [--linux|--images]\n"
             "market cancel ID\n"
             "market challenge WORKLOAD\n"
             "market publish FILE|SCRIPT|IMAGE --name NAME [--royalty AMOUNT] [--fast] [--nodes N]",
    .doc = "Shows the figures of the compute market, or one of its lists.  `order` rents slots by the hour, and `offer` sells those of the\n"
           "node whose key is --key.  `cancel` withdraws either, or ends a contract with its current hour.  `challenge` has validators vote on\n"
           "the result of an auctioned Linux program.  `publish` lists a program that you uploaded with --public as a model, or stores and\n"
           "lists a script or container image.  These five show the consequences and ask; without a terminal they need --yes.",
    .options = {market_options, image_options, yes_option, dry_run_option, PAYMENT_OPTIONS, NETWORK_OPTIONS},
    .scopes = market_scopes,
    .own = &own,
    .run = command_market,
};
