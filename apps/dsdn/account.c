/* account.c: `balance`, `nonce` and `send`. */
#include "apps/dsdn/session.h"

#include "apps/dsdn/ledger.h"
#include "products/storage/client/buckets/space.h"
#include "client/events.h"
#include "client/light.h"
#include "client/local.h"
#include "client/money/service_costs.h"
#include "client/money/work_account.h"
#include "log/reference.h"
#include "log/typed.h"
#include "roles/chain/queries.h"
#include "views/tokens.h"
#include "views/client/wallet.h"

#include <stdlib.h>
#include <unistd.h>

/* Options that only this file reads. */
static struct {
    bool direct, changes, accepts_publication;
    const char *reading_key;
    struct atomicity atomic;
    const char *reference;
} own;

static void tell_space_balance(void *self, uint32_t number, const uint8_t key[32])
{
    struct dsdn *a = self;
    char tokens[CLI_TOKENS_LEN];
    uint64_t units;
    fflush(stdout);
    if (dsdn_get_balance(a, key, &units, NULL)) return;
    agent_info(a, spoken("space %u has %s tokens"), number, cli_tokens_text(units, tokens));
    struct dsdn_text *t = answer_item("spaces");
    dsdn_text_member_u64(t, "space", number);
    client_describe_id(t, "key", key);
    dsdn_text_member_decimal(t, "balance", units);
}

static void tell_work_balance(const struct dsdn *a)
{
    char tokens[CLI_TOKENS_LEN];
    uint64_t units = client_work_holdings(a);
    if (!units) return;
    fflush(stdout);
    agent_info(a, spoken("%s tokens are set aside for the files of workloads"),
               cli_tokens_text(units, tokens));
    dsdn_text_member_decimal(answer_details(), "workload_files", units);
}

static int command_balance(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    struct session s;
    char tokens[CLI_TOKENS_LEN];
    (void)arguments;
    int rc = session_begin_light(&s, options, AGENT_READS, error);
    if (!rc) rc = agent_need_holdings(s.client, error);
    if (!rc) rc = client_services_fetch(s.client, error);
    if (rc) return session_close(&s, rc);
    struct report r = session_account(&s);
    if (!s.options->long_form && !isatty(STDOUT_FILENO)) r.out = NULL;
    if (!r.out) puts(cli_tokens_text(dsdn_chain_spendable(r.state, r.user, r.now_ms), tokens));
    report_balance(&r);
    if (dsdn_equal32(s.owner, dsdn_public_key(s.client))) tell_work_balance(s.client);
    print_funds(&s, true);
    answer_list("spaces");
    if (dsdn_equal32(s.owner, dsdn_public_key(s.client))) client_spaces_each(s.client, tell_space_balance, s.client);
    return session_close(&s, rc);
}

static int command_nonce(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    struct session s;
    (void)arguments;
    int rc = session_begin_light(&s, options, AGENT_READS, error);
    if (!rc) printf("%llu\n", (unsigned long long)agent_next(s.client, s.owner));
    if (!rc) client_describe_id(answer_details(), "owner", s.owner);
    if (!rc) dsdn_text_member_decimal(answer_details(), "nonce", agent_next(s.client, s.owner));
    return session_close(&s, rc);
}

static int command_send(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    const char *path = arguments->items[0];
    struct dsdn_submitted sent = {.struct_size = sizeof sent};
    struct session s;
    uint8_t *text = NULL;
    size_t len;
    bool is_ledger;
    uint64_t first = UINT64_MAX;
    if (own.reference && own.direct)
        return dsdn_fail(error, DSDN_E_USAGE, "--direct cannot carry a --reference. Without one, the events would count again if an earlier attempt gets through");
    int rc = own.reference ? dsdn_reference_trim(own.reference, strlen(own.reference), &(struct dsdn_view){0}, error) : DSDN_OK;
    if (rc) return rc;
    rc = ledger_send(options, (struct ledger_request){path, own.atomic, own.direct, own.reference, own.changes, own.accepts_publication, own.reading_key, NULL}, &is_ledger, error);
    if (rc || is_ledger) return rc;
    if (own.atomic.on || own.atomic.off) return dsdn_fail(error, DSDN_E_USAGE, "--atomic and --no-atomic are only for a ledger; pass its module with --catalogue");
    const char *unused = cli_first_typed("--changes --api-token-file --allow-plain-http --accept-publication --reading-key");
    if (unused) return dsdn_fail(error, DSDN_E_USAGE, "--%s is only for a ledger; check that --coordinator names one, and answers", unused);
    rc = session_begin(&s, options, AGENT_UPKEEP, error);
    if (rc == DSDN_E_USAGE && s.options->coordinator && !s.options->da)
        (void)fputs("note: to send to a ledger with native rules, pass its module with --catalogue FILE.so\n",
                    stderr);
    if (!rc) rc = client_read_input(&s.client->options, client_input_path(path), DSDN_DRAFT_TEXT_MAX, &text, &len, error);
    if (!rc) rc = dsdn_typed_plain(&text, &len, error);
    if (!rc) rc = client_submit_events(s.client, (struct dsdn_view){text, len}, (struct send_options){s.options->unsafe, own.direct, own.reference, &first}, &sent, error);
    if (rc && text && !sent.event_cnt) dsdn_error_at(error, path, DSDN_NO_OFFSET);
    if (rc == DSDN_E_MALFORMED && text && !sent.event_cnt && s.options->coordinator)
        (void)fputs("note: these were read as events of your storage network.  To send to a ledger, check that --coordinator answers; "
                    "native rules also need --catalogue FILE.so\n", stderr);
    bool is_soft = !rc && s.client->soft.promise.held;
    const bool is_repeated = first != UINT64_MAX;
    if (own.reference) send_tell_repeated(is_repeated);
    if (is_repeated) dsdn_text_member_decimal(answer_details(), "sequence", first);
    if (!rc)
        printf("%s: %s, %s %llu\n", is_soft ? "sent" : "in the log", COUNTED(sent.event_cnt, "event", "events"), is_repeated ? "batch" : "nonce",
               (unsigned long long)(is_repeated ? first : sent.nonce));
    if (is_soft) report_promise(session_report(&s), &s.client->soft.promise);
    if (is_soft) report_write_promise(session_report(&s), &s.client->soft.promise);
    if (sent.event_cnt) client_describe_submitted(answer_details(), &sent);
    free(text);
    return session_close(&s, rc);
}

/* ---- the command line ---- */

static const struct cli_option balance_options[] = {
    {"long", 'l', CLI_FLAG, NULL, AT(long_form), .doc = "show all of the account, as on a terminal"},
    {.name = NULL}};

static const struct cli_option send_options[] = {
    {"atomic", 0, CLI_FLAG, NULL, CLI_OWN(own, atomic.on), .doc = "on a ledger: apply all of the events, or none (the default for a list)"},
    {"no-atomic", 0, CLI_FLAG, NULL, CLI_OWN(own, atomic.off), .doc = "on a ledger: let each event of a list count by itself"},
    {"reference", 0, CLI_TEXT, "TEXT", CLI_OWN(own, reference),
     .doc = "such as an invoice number: each reference of a key counts only once, from whichever machine\n"
            "A repetition reports the first outcome, and other events are refused. Only a hash is published. A network "
            "needs protocol 8.0.0. If a ledger has not adopted references, only this home remembers them."},
    {"changes", 0, CLI_FLAG, NULL, CLI_OWN(own, changes), .doc = "on a ledger: print the rows that the transaction changed, as on a terminal"},
    {"direct", 0, CLI_FLAG, NULL, CLI_OWN(own, direct),
     .doc = "post it to Celestia through --da, so that the sequencer cannot leave it out\n"
            "With a ledger's --genesis, none of the ledger's servers is needed."},
    {"accept-publication", 0, CLI_FLAG, NULL, CLI_OWN(own, accepts_publication),
     .doc = "with --direct on a private ledger: accept that everybody can read the events and their author, for ever"},
    {"reading-key", 0, CLI_TEXT, "FILE", CLI_OWN(own, reading_key), .words = "FILE",
     .doc = "with --direct: a private ledger's reading key, to take the rules and the outcome from Celestia"},
    {"genesis", 0, CLI_TEXT, "FILE", AT(genesis), .words = "FILE",
     .doc = "a ledger's genesis: sign for no other ledger; with --direct, no server is needed"},
    {.name = NULL}};

static const struct cli_scope send_scopes[] = {
    {.options = "--unsafe --wait --gas-price --public-da --fallback", .not_with = "--catalogue --genesis"},
    {.options = "--da --token-file --trusted-header --trusted-state --full", .not_with = "--catalogue --genesis !--direct"},
    {.options = "--accept-publication --reading-key", .only_with = "--direct"},
    {.options = "--allow-plain-http", .only_with = "--api-token-file"},
    {.options = NULL}};

const struct cli_command balance_command = {
    .name = "balance",
    .usage = "balance [--owner ADDRESS] [--long]",
    .doc = "Shows the account in tokens and USD.  Without a terminal or --long, it prints only how many tokens can be spent.  The balances\n"
           "of your spaces follow on standard error.",
    .options = {balance_options, owner_option, NETWORK_OPTIONS},
    .run = command_balance,
};

const struct cli_command send_command = {
    .name = "send",
    .least = 1,
    .most = 1,
    .usage = "send EVENTS [--reference TEXT]\nsend REQUEST\nsend EVENTS --coordinator URL [--catalogue FILE] [--key FILE] [--reference TEXT]",
    .doc = "Signs events with your key, submits them and waits for the outcome.  EVENTS is a JSON file with one event or an array of\n"
           "events (docs/reference/events.md).  A ledger's sequencer reports the outcome itself; native rules need --catalogue.\n"
           "A REQUEST that all have signed with `dsdn approve` is submitted as it is, at no cost to you.",
    .options = {send_options, catalogue_option, ledger_token_options, unsafe_option, PAYMENT_OPTIONS, NETWORK_OPTIONS},
    .scopes = send_scopes,
    .own = &own,
    .run = command_send,
};

const struct cli_command nonce_command = {
    .name = "nonce",
    .usage = "nonce [--owner KEY]",
    .doc = "Prints the next unused nonce of --key or --owner, for --nonce of `draft`, `sign` and `dsdn-node init`.",
    .options = {owner_option, NETWORK_OPTIONS},
    .run = command_nonce,
};
