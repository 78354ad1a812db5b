/* node.c: the commands for operators: `node`, `stake`, `rewards`, `claim` and `accuse`. */
#include "apps/dsdn/session.h"

#include "client/operator/operator.h"
#include "client/wallet/node_stats.h"
#include "log/key_file.h"
#include "roles/chain/queries.h"
#include "roles/dsdn.h"
#include "roles/rent/queries.h"
#include "views/address.h"
#include "views/tokens.h"

#include <stdlib.h>

/* Options that only this file reads. */
static struct {
    const char *zone, *address, *id, *month, *server_cost, *bandwidth_cost, *node_key;
    uint64_t capacity_gb;
    bool datacenter, watch_bond;
} own;

/* ---- node ---- */

enum subcommand { REGISTER = 1, UPDATE = 2, RETIRE = 4, ADOPT = 8, STATS = 16, REBIND = 32 };
enum { CAPACITY_GB = 100, ZONE_MAX = 32, ADDRESS_MAX = 64, LABEL_MAX = 64, BUNDLE_MAX = 1 << 20 };

static int check(const struct options *o, const char *what, const char *name, enum subcommand command,
                 struct dsdn_error *error)
{
    const struct {
        const char *name;
        bool given;
        unsigned commands;
    } uses[] = {{"--zone", own.zone != NULL, REGISTER | UPDATE | ADOPT},
                {"--addr", own.address != NULL, REGISTER | UPDATE | ADOPT},
                {"--capacity-gb", own.capacity_gb != 0, REGISTER | UPDATE | ADOPT},
                {"--datacenter", own.datacenter, REGISTER},
                {"--watch-bond", own.watch_bond, ADOPT},
                {"--id", own.id != NULL, REGISTER | ADOPT},
                {"--node-key", own.node_key != NULL, REGISTER | UPDATE | RETIRE | REBIND},
                {"--force", o->force, RETIRE | ADOPT},
                {"--yes", o->yes, ADOPT | REBIND},
                {"--dry-run", o->dry_run, ADOPT | REBIND},
                {"--output", o->output != NULL, REBIND},
                {"--no-wait", o->no_wait, RETIRE},
                {"--month", own.month != NULL, STATS},
                {"--server-cost", own.server_cost != NULL, STATS},
                {"--bandwidth-cost", own.bandwidth_cost != NULL, STATS},
                {"NODE argument", name != NULL, UPDATE | RETIRE | ADOPT | STATS | REBIND}};
    for (size_t i = 0; i < sizeof uses / sizeof *uses; i++)
        if (uses[i].given && !(uses[i].commands & command))
            return dsdn_fail(error, DSDN_E_USAGE, "`node %s` takes no %s", what, uses[i].name);
    if (name && own.node_key) return dsdn_fail(error, DSDN_E_USAGE, "give either NODE or --node-key, not both");
    if (o->force && o->no_wait) return dsdn_fail(error, DSDN_E_USAGE, "give either --force or --no-wait, not both");
    if (command == REGISTER && (!own.zone || !own.address))
        return dsdn_fail(error, DSDN_E_USAGE, "`node register` needs --zone and --addr");
    if (command == UPDATE && !own.zone && !own.address && !own.capacity_gb)
        return dsdn_fail(error, DSDN_E_USAGE, "`node update` needs --addr, --zone or --capacity-gb");
    if (command != REGISTER && own.zone && (!*own.zone || strlen(own.zone) > ZONE_MAX))
        return dsdn_fail(error, DSDN_E_USAGE, "a zone name must have 1 to %d bytes", ZONE_MAX);
    if (command != REGISTER && own.address && (strlen(own.address) > ADDRESS_MAX || !dsdn_registration_address(own.address)))
        return dsdn_fail(error, DSDN_E_USAGE, "an address must be HOST:PORT and have at most %d bytes, not \"%.80s\"", ADDRESS_MAX,
                         own.address);
    if (command == ADOPT && own.id && strlen(own.id) > LABEL_MAX) return dsdn_fail(error, DSDN_E_USAGE, "--id is limited to %d bytes", LABEL_MAX);
    return DSDN_OK;
}

static int register_node(struct session *s, const struct dsdn_sign_key *node, const char *id, struct dsdn_error *error)
{
    const struct dsdn_registration r = {.node = node,
                                        .zone = own.zone,
                                        .address = own.address,
                                        .label = own.id,
                                        .capacity_gb = own.capacity_gb ? own.capacity_gb : CAPACITY_GB,
                                        .datacenter = own.datacenter};
    bool active = false;
    int rc = agent_begin(s->client, AGENT_UPKEEP, error);
    if (!rc) rc = client_node_register(s->client, &r, &active, error);
    if (!rc) session_note_node(s, node->public_key, answer_details());
    if (!rc && active) say_line(spoken("%s is registered and active"), id);
    if (!rc && !active) say_line(spoken("%s is registered; it will receive chunks once the network admits it"), id);
    return rc;
}

static int update_node(struct session *s, const char *name, struct dsdn_error *error)
{
    char id[65], zone[REPORT_NAME_LEN], address[REPORT_NAME_LEN];
    uint32_t row = DSDN_NO_ROW;
    int rc = agent_begin(s->client, AGENT_UPKEEP, error);
    if (!rc) rc = client_node_find(s->client, name, &row, error);
    if (!rc) rc = client_node_update(s->client, row, own.zone, own.address, own.capacity_gb, error);
    if (!rc) rc = client_node_find(s->client, name, &row, error);
    if (rc) return rc;
    const struct dsdn_row_node *n = dsdn_node_at(session_state(s), row);
    dsdn_hex_encode(n->id, 32, id);
    session_note_node(s, n->id, answer_details());
    say_line(spoken("%s has address %s, zone %s, capacity %u GiB"), id, report_name(n->address, n->address_len, address),
             report_name(dsdn_zone_at(session_state(s), n->zone)->name, ZONE_MAX, zone), n->capacity_gb);
    return DSDN_OK;
}

static int retire_node(struct session *s, const char *name, struct dsdn_error *error)
{
    struct retire_result r;
    char id[65], tokens[CLI_TOKENS_LEN];
    int rc = client_node_retire(s->client, &(struct retire_request){name, s->options->force, s->options->no_wait}, &r, error);
    if (rc) return rc;
    dsdn_hex_encode(r.node, 32, id);
    session_note_node(s, r.node, answer_details());
    client_describe_bool(answer_details(), "left", r.left);
    client_describe_bool(answer_details(), "keep_data", !r.left || r.liable);
    if (r.left)
        say_line(spoken("%s has left the network and may be switched off"), id);
    else
        say_line(spoken("%s is retiring and must keep running; run this command without --no-wait to finish"), id);
    if (r.left && r.liable)
        puts(spoken("keep its data until its replicas are rebuilt: its reserve stays locked, and is at risk if the other copies are lost"));
    if (r.left && r.staked) say_line(spoken("to get its stake back: dsdn stake %s %s --withdraw"), id, cli_tokens_text(r.staked, tokens));
    return DSDN_OK;
}

static int change_node(struct session *s, enum subcommand command, const char *name, struct dsdn_error *error)
{
    struct dsdn_sign_key node = s->client->key;
    char id[65];
    int rc = own.node_key ? dsdn_key_file_load(own.node_key, &node, error) : DSDN_OK;
    dsdn_hex_encode(node.public_key, 32, id);
    if (!rc && command == REGISTER) rc = register_node(s, &node, id, error);
    if (!rc && command == UPDATE) rc = update_node(s, name ? name : id, error);
    if (!rc && command == RETIRE) rc = retire_node(s, name ? name : id, error);
    dsdn_sign_wipe(&node);
    return rc;
}

static int node_stats(const struct options *o, const char *name, struct dsdn_error *error)
{
    struct session s;
    const struct node_stats_request request = {name, own.month, own.server_cost, own.bandwidth_cost};
    int rc = session_begin(&s, o, AGENT_READS, error);
    return session_close(&s, rc ? rc : wallet_node_stats(s.client, &request, session_report(&s), error));
}

static int command_node(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    const char *what = arguments->items[0], *name = arguments->cnt > 1 ? arguments->items[1] : NULL;
    enum subcommand command = strcmp(what, "update") == 0 ? UPDATE : strcmp(what, "retire") == 0 ? RETIRE : strcmp(what, "adopt") == 0 ? ADOPT : REGISTER;
    if (strcmp(what, "stats") == 0) command = STATS;
    if (strcmp(what, "rebind") == 0) command = REBIND;
    if (command == REGISTER && strcmp(what, "register") != 0)
        return dsdn_fail(error, DSDN_E_USAGE, "unknown subcommand `node %.40s`; see `dsdn help node`", what);
    int rc = check(options, what, name, command, error);
    if (rc) return rc;
    const struct adopt_changes changes = {own.zone, own.address, own.id, own.capacity_gb, own.watch_bond};
    if (command == ADOPT) return adopt_nodes(options, &changes, arguments->items + 1, arguments->cnt - 1, error);
    if (arguments->cnt > 2) return dsdn_fail(error, DSDN_E_USAGE, "`node %s` takes only one NODE", what);
    if (command == REBIND) return rebind_node(options, name, own.node_key, error);
    if (command == STATS) return node_stats(options, name, error);
    struct session s;
    rc = session_open(&s, options, error);
    return session_close(&s, rc ? rc : change_node(&s, command, name, error));
}

/* ---- rewards ---- */

static int command_rewards(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    struct session s;
    const char *prefix = arguments->cnt ? arguments->items[0] : NULL;
    int rc = session_begin(&s, options, AGENT_READS, error);
    if (!rc && !dsdn_rent_known(session_state(&s)))
        rc = dsdn_fail(error, DSDN_E_USAGE, "this network has no rewards: its feature level is %u",
                       dsdn_head(session_state(&s))->feature_level);
    if (!rc && !prefix && !report_user_has_nodes(session_report(&s)))
        agent_info(s.client, "%s", spoken("this key operates no nodes; showing all nodes"));
    return session_close(&s, rc ? rc : report_rewards(session_report(&s), prefix, error));
}

/* ---- claim ---- */

static void print_claimed(void *self, const uint8_t receipt[32])
{
    struct report report = *session_report(self);
    report.json = answer_item("claimed");
    (void)report_money(&report, receipt);
    answer_subject("receipt", receipt);
}

static int claim_receipt(struct session *s, const uint8_t receipt[32], struct dsdn_error *error)
{
    const struct options *o = s->options;
    struct dsdn_draft draft;
    uint8_t author[32];
    int rc = o->author ? address_parse("--author", o->author, author, error) : DSDN_OK;
    if (rc) return rc;
    if (o->output) {
        rc = client_claim_draft(s->client, receipt, o->author ? author : NULL, &draft, error);
        if (!rc) rc = write_draft(o, &draft, error);
        dsdn_draft_free(&draft);
        return rc;
    }
    if (o->author && !dsdn_equal32(author, dsdn_public_key(s->client)))
        return dsdn_fail(error, DSDN_E_USAGE, "--author names another key, so add -o DRAFT and have that key sign it");
    rc = client_claim(s->client, receipt, error);
    if (!rc) print_claimed(s, receipt);
    return rc;
}

static int claim_file(struct session *s, const char *path, struct dsdn_error *error)
{
    uint8_t *bytes;
    size_t len;
    int rc = dsdn_io_read_file(&dsdn_io_system, path, BUNDLE_MAX, &bytes, &len, error);
    if (rc) return rc;
    rc = client_claim_signed(s->client, (struct dsdn_view){bytes, len}, print_claimed, s, error);
    if (dsdn_error_exit(rc) == dsdn_error_exit(DSDN_E_MALFORMED)) dsdn_error_at(error, path, DSDN_NO_OFFSET);
    free(bytes);
    return rc;
}

static int command_claim(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    const struct options *o = options;
    const char *what = arguments->cnt ? arguments->items[0] : NULL;
    struct session s;
    uint8_t receipt[32];
    bool hex = what && strlen(what) == 64 && dsdn_hex_decode(what, 32, receipt);
    if (!hex && refuse_unused("--output --author", "`claim RECEIPT`", error)) return DSDN_E_USAGE;
    int rc = session_begin(&s, o, hex && !o->output ? AGENT_UPKEEP : AGENT_READS, error);
    if (!rc && !what) report_claims(session_report(&s));
    if (!rc && what) rc = hex ? claim_receipt(&s, receipt, error) : claim_file(&s, what, error);
    return session_close(&s, rc);
}

/* ---- accuse ---- */

static void print_convicted(void *self, const struct dsdn_accusation *accusation, uint64_t slashed)
{
    char member[65], tokens[CLI_TOKENS_LEN];
    *(bool *)self = true;
    dsdn_hex_encode(accusation->of.member, 32, member);
    printf("%s %s, and lost %s tokens\n", member, dsdn_accuse_fault(accusation->kind), cli_tokens_text(slashed, tokens));
    struct dsdn_text *t = answer_item("convicted");
    dsdn_text_member_string(t, "member", member);
    dsdn_text_member_string(t, "fault", dsdn_accuse_fault(accusation->kind));
    dsdn_text_member_decimal(t, "slashed", slashed);
}

static int command_accuse(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    struct session s;
    bool any = false;
    int rc = session_begin(&s, options, AGENT_UPKEEP, error);
    answer_list("convicted");
    if (!rc) rc = client_accuse(s.client, arguments->items, arguments->cnt, print_convicted, &any, error);
    if (!rc && !any) agent_warn(s.client, "the journals prove no new misbehavior");
    return session_close(&s, rc);
}

/* ---- the command line ---- */

static const struct cli_option node_options[] = {
    {"zone", 0, CLI_TEXT, "NAME", CLI_OWN(own, zone),
     .doc = "the node's failure domain, such as a room, a city or a provider\n"
            "For `adopt`, the zone, address and capacity default to the node's own, and --addr is also "
            "where the node is tried first."},
    {"addr", 0, CLI_TEXT, "HOST:PORT", CLI_OWN(own, address), .doc = "the node's public address"},
    {"capacity-gb", 0, CLI_NUMBER, "GB", CLI_OWN(own, capacity_gb), 1, 1 << 24,
     .doc = "storage that the node offers (register: 100)"},
    {"datacenter", 0, CLI_FLAG, NULL, CLI_OWN(own, datacenter),
     .doc = "register as a DataCenter node, which needs more stake and gets heavy workloads first"},
    {"watch-bond", 0, CLI_FLAG, NULL, CLI_OWN(own, watch_bond),
     .doc = "adopt: also send the node the bond that lets it challenge false results\n"
            "This tops up the node's own account to the network's `challenge_bond` and some gas. A "
            "computing node then checks one WebAssembly result in 20."},
    {"id", 0, CLI_TEXT, "NAME", CLI_OWN(own, id), .doc = "the node's display name (default: its zone)"},
    {"month", 0, CLI_TEXT, "YYYY-MM|NAME", CLI_OWN(own, month),
     .doc = "the month for `stats`, in UTC (default: this month)\n"
            "A name such as `december` means the latest such month."},
    {"server-cost", 0, CLI_TEXT, "USD", CLI_OWN(own, server_cost),
     .doc = "what your servers cost in that month, such as 100usd"},
    {"bandwidth-cost", 0, CLI_TEXT, "USD", CLI_OWN(own, bandwidth_cost),
     .doc = "what their traffic cost in that month"},
    {"node-key", 0, CLI_TEXT, "FILE", CLI_OWN(own, node_key), .words = "FILE",
     .doc = "the node's secret key, from `dsdn-node init` (default: your own key)"},
    {"no-wait", 0, CLI_FLAG, NULL, AT(no_wait), .doc = "retire: only start the retirement"},
    {"force", 0, CLI_FLAG, NULL, AT(force),
     .doc = "adopt: like --yes; retire: wait only for last copies and workloads\n"
            "After such a retirement, chunks may be left with fewer replicas, and unclaimed rewards are "
            "forfeited."},
    {"dry-run", 'n', CLI_FLAG, NULL, AT(dry_run),
     .doc = "node adopt, node rebind: print the terms and the stake, and sign nothing"},
    {"yes", 'y', CLI_FLAG, NULL, AT(yes), .doc = "sign without asking"},
    {"output", 'o', CLI_TEXT, "FILE", AT(output), .words = "FILE",
     .doc = "node rebind: write a draft for the node to approve"},
    {.name = NULL}};

static const struct cli_option claim_options[] = {
    {"author", 0, CLI_TEXT, "KEY", AT(author),
     .doc = "public key that will sign the transaction (default: the node's operator)"},
    {.name = NULL}};

static const struct cli_scope claim_scopes[] = {
    {.options = "--output --author", .only_with = "RECEIPT"},
    {.options = NULL}};

const struct cli_command node_command = {
    .name = "node",
    .least = 1,
    .most = 1 + ADOPT_CODES_MAX,
    .usage = "node adopt CODE... [--addr HOST:PORT] [--zone NAME] [--capacity-gb GB] [--watch-bond] [--yes | --dry-run]\n"
             "node register --zone NAME --addr HOST:PORT [--capacity-gb GB] [--datacenter] [--node-key FILE]\n"
             "node update [NODE] [--addr HOST:PORT] [--zone NAME] [--capacity-gb GB]\n"
             "node rebind --node-key FILE [--yes | --dry-run]\n"
             "node rebind NODE -o DRAFT\n"
             "node retire [NODE] [--force | --no-wait]\n"
             "node stats [NODE] [--month YYYY-MM] [--server-cost USD] [--bandwidth-cost USD]",
    .doc = "Registers a storage node with you as its operator, changes its registration, or retires it.  `retire` moves the node's\n"
           "replicas to other nodes, deregisters it, and prints when it may be switched off.  Run it again to resume; `update --zone`\n"
           "cancels it.  NODE is the node's ID or a prefix of it; --node-key also selects a node.\n"
           "`rebind` makes your key the operator of a registered node, and stakes for it; the node keeps its data.\n"
           "`adopt` takes the code that `dsdn-node --join` prints, connects to that node, stakes for it and registers it.\n"
           "`stats` shows what your nodes were paid in a month, in USD and tokens, and your profit after the costs that you give.",
    .options = {node_options, PAYMENT_OPTIONS, NETWORK_OPTIONS},
    .own = &own,
    .run = command_node,
};

const struct cli_command rewards_command = {
    .name = "rewards",
    .most = 1,
    .usage = "rewards [NODE]",
    .doc = "Shows what your nodes have earned, what is pending, and why a reward is not paid.  If you operate no node, it shows all\n"
           "nodes.  With NODE, a prefix of its ID, it lists each reward with its receipt.",
    .options = {NETWORK_OPTIONS},
    .run = command_rewards,
};

const struct cli_command accuse_command = {
    .name = "accuse",
    .least = 1,
    .most = 16,
    .usage = "accuse JOURNAL...",
    .doc = "Submits evidence of committee misbehavior from one or more members.journal files.  The offenders' stake is slashed.",
    .options = {PAYMENT_OPTIONS, NETWORK_OPTIONS},
    .run = command_accuse,
};

const struct cli_command claim_command = {
    .name = "claim",
    .most = 1,
    .usage = "claim\n"
             "claim RECEIPT [--key FILE]\n"
             "claim RECEIPT -o DRAFT\n"
             "claim BUNDLE",
    .doc = "Claims the reward of a receipt; nodes normally do this themselves.  Without arguments it lists claimable receipts.  For an\n"
           "offline key, write a DRAFT with -o, sign it with `dsdn sign`, and submit the resulting BUNDLE.",
    .options = {claim_options, output_option, PAYMENT_OPTIONS, NETWORK_OPTIONS},
    .scopes = claim_scopes,
    .run = command_claim,
};
