/* wallet.c: the wallet's commands.  The work is in client/wallet, and the text in views. */
#include "apps/dsdn/session.h"

#include "apps/cli/confirm.h"
#include "client/light.h"
#include "client/wallet/invoice_names.h"
#include "client/wallet/wallet.h"
#include "log/text/date.h"
#include "views/address.h"
#include "views/tokens.h"
#include "views/client/wallet.h"

#include <stdlib.h>
#include <sys/param.h>

/* Options that only this file reads. */
static struct {
    bool withdraw, csv;
    const char *reference, *memo, *website, *description, *from, *to;
    struct cli_list with;
} own;

/* ---- commands that sign ---- */

static int ask(struct dsdn_error *error)
{
    return cli_confirm(&(struct report){.words = spoken}, error);
}

struct wallet_dialogue session_dialogue(struct session *s)
{
    const struct options *o = s->options;
    struct wallet_dialogue d = {session_account(s), .dry_run = o->dry_run, .confirm = o->yes ? NULL : ask};
    d.preview = o->dry_run && !o->json ? stdout : o->quiet && !d.confirm ? NULL : stderr;
    return d;
}

/* `stake` lists the stakes afterwards, so its report goes to standard error. */
static int send_order(const struct options *o, struct wallet_request request, struct dsdn_error *error)
{
    const bool lists_stakes = request.kind == PREVIEW_NODE_STAKE || request.kind == PREVIEW_NODE_UNSTAKE;
    struct session s;
    struct wallet_order order;
    struct preview done;
    int rc = wallet_read(&request, &order, error);
    if (rc) return rc;
    rc = session_open(&s, o, error);
    if (!rc && request.reference) rc = wallet_check_home(s.client, error);
    if (!rc) rc = (request.kind == PREVIEW_PAY ? agent_begin_light : agent_begin)(s.client, o->dry_run ? AGENT_READS : AGENT_UPKEEP, error);
    if (rc || (rc = agent_need_holdings(s.client, error))) return session_close(&s, rc);
    struct wallet_dialogue d = session_dialogue(&s);
    if (lists_stakes && !s.client->soft.suffices) d.report.out = o->quiet ? NULL : stderr;
    rc = wallet_send(s.client, &order, &d, &done, error);
    if (rc || o->dry_run || s.client->soft.promise.held) return session_close(&s, rc);
    if (lists_stakes) return session_close(&s, report_stakes(session_report(&s), error));
    uint64_t left = account_totals(session_state(&s), s.owner, agent_now(s.client)).spendable;
    dsdn_text_member_decimal(answer_details(), "balance", left);
    return session_close(&s, rc);
}

#define SIGNING_COMMAND(name, what)                                                                                         \
    static int command_##name(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)               \
    {                                                                                                                       \
        const struct options *o = options;                                                                                  \
        const char *first = arguments->cnt ? arguments->items[0] : NULL, *second = arguments->cnt > 1 ? arguments->items[1] : NULL; \
        return send_order(o, (struct wallet_request){what, first, second, own.reference, .memo = own.memo}, error);         \
    }
SIGNING_COMMAND(pay, PREVIEW_PAY)
SIGNING_COMMAND(delegate, PREVIEW_DELEGATE)
SIGNING_COMMAND(undelegate, PREVIEW_UNDELEGATE)
SIGNING_COMMAND(vote, PREVIEW_VOTE)
SIGNING_COMMAND(unjail, PREVIEW_UNJAIL)
SIGNING_COMMAND(bump, PREVIEW_BUMP)

static int command_validator(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    static const char *const words[] = {"describe", "stake", "unstake", "commission"};
    static const enum preview_kind kinds[] = {PREVIEW_DESCRIBE, PREVIEW_STAKE, PREVIEW_UNSTAKE, PREVIEW_COMMISSION};
    const struct options *o = options;
    if (arguments->cnt == 1 && strcmp(arguments->items[0], words[0]) == 0)
        return send_order(o, (struct wallet_request){kinds[0], .name = o->name, .website = own.website, .description = own.description}, error);
    for (size_t i = 1; arguments->cnt == 2 && i < sizeof words / sizeof *words; i++)
        if (strcmp(arguments->items[0], words[i]) == 0) return send_order(o, (struct wallet_request){kinds[i], .value = arguments->items[1]}, error);
    return dsdn_fail(error, DSDN_E_USAGE, "`validator` takes stake AMOUNT, unstake AMOUNT, commission PERCENT or describe; `dsdn validators` lists them");
}

/* ---- queries ---- */

static int begin_query(struct session *s, const struct options *o, struct dsdn_error *error)
{
    int rc = session_begin(s, o, AGENT_READS, error);
    return rc ? rc : wallet_needs_tokens(session_state(s), error);
}

static int command_stake(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    const struct options *o = options;
    enum preview_kind kind = own.withdraw ? PREVIEW_NODE_UNSTAKE : PREVIEW_NODE_STAKE;
    struct session s;
    if (arguments->cnt == 1) return dsdn_fail(error, DSDN_E_USAGE, "stake NODE must be followed by a number of tokens");
    if (arguments->cnt) return send_order(o, (struct wallet_request){kind, arguments->items[0], .value = arguments->items[1]}, error);
    int rc = begin_query(&s, o, error);
    return session_close(&s, rc ? rc : report_stakes(session_report(&s), error));
}

static int command_validators(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    struct session s;
    uint8_t key[32];
    int rc = begin_query(&s, options, error);
    if (!rc) rc = arguments->cnt ? wallet_find_validator(session_state(&s), arguments->items[0], key, error) : report_validators(session_report(&s), error);
    if (!rc && arguments->cnt) report_validator(session_report(&s), key);
    return session_close(&s, rc);
}

/* Scripts give one invoice's --to as the next one's --from. */
static void warn_of_excluded_day(const char *to)
{
    struct text_date end;
    if (to && text_date(to, &end) && !end.has_time && !end.is_offset_day)
        answer_warn(spoken("warning: --to %s leaves out that day; to include it, write %.10s+00:00"), to, to);
}

static int add_named_parts(struct statement *m, struct dsdn_error *error)
{
    uint8_t key[32];
    for (uint32_t i = 0; i < own.with.cnt; i++) {
        int rc = address_parse("--with", own.with.items[i], key, error);
        if (rc) return rc;
        (void)statement_add_part(m, key, ""); /* the invoice notes a failure */
    }
    return DSDN_OK;
}

/* An idle network has a batch only now and then, and a period that has just ended is whole only after the next one. */
static int await_end(struct session *s, uint64_t end_ms, struct dsdn_error *error)
{
    enum { RECENT_MS = 600000, WAIT_MS = 60000, TURN_MS = 100 };
    const uint64_t now_ms = clock_time(), last_tick = clock_ticks() + MIN(s->client->timeout_ms, WAIT_MS);
    int rc = DSDN_OK;
    if (end_ms > now_ms || end_ms + RECENT_MS < now_ms) return DSDN_OK;
    while (!rc && dsdn_head(session_state(s))->time_ms < end_ms && clock_ticks() < last_tick) rc = agent_turn(s->client, TURN_MS, error);
    return rc;
}

static int tell_month(const struct options *o, enum statement_type type, const char *month, struct dsdn_error *error)
{
    struct session s;
    struct wallet_log log;
    struct statement m = {.type = type};
    int rc = begin_query(&s, o, error);
    uint64_t now_ms = rc ? 0 : dsdn_head(session_state(&s))->time_ms;
    if (!rc) rc = own.from ? statement_period(&m, own.from, own.to, now_ms, error) : statement_month(&m, month, now_ms, error);
    if (!rc) warn_of_excluded_day(own.to);
    if (!rc) rc = await_end(&s, m.end_ms, error);
    if (!rc) rc = wallet_log_open(s.client, &log, error);
    if (rc) return session_close(&s, rc);
    const struct report r = session_account(&s);
    memcpy(m.owner, r.user, 32);
    const bool is_own_invoice = type == STATEMENT_INVOICE && dsdn_equal32(s.owner, dsdn_public_key(s.client));
    rc = add_named_parts(&m, error);
    if (!rc) rc = wallet_statement(&log, &m, error);
    if (!rc && is_own_invoice) rc = wallet_name_parts(s.client, &m, error);
    if (!rc && own.csv) rc = statement_write_csv(&m, stdout, error);
    if (!rc && (!own.csv || o->json)) report_statement(&r, &m);
    fflush(stdout); /* the notices come last */
    if (!rc && is_own_invoice) wallet_point_to_spaces(s.client, &m);
    statement_free(&m);
    return session_close(&s, rc);
}

static int command_invoice(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    if (own.from ? arguments->cnt > 0 : own.to != NULL) return dsdn_fail(error, DSDN_E_USAGE, "give either a month, or --from with or without --to");
    return tell_month(options, STATEMENT_INVOICE, arguments->cnt ? arguments->items[0] : NULL, error);
}

static int command_delegations(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    struct session s;
    if (arguments->cnt && strcmp(arguments->items[0], "history") != 0)
        return dsdn_fail(error, DSDN_E_USAGE, "`delegations` takes only `history`; name another account with --owner");
    if (arguments->cnt) return tell_month(options, STATEMENT_REWARDS, arguments->cnt > 1 ? arguments->items[1] : NULL, error);
    int rc = begin_query(&s, options, error);
    if (!rc) report_delegations((struct report[]){session_account(&s)});
    return session_close(&s, rc);
}

static int command_unbonding(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    struct session s;
    (void)arguments;
    int rc = begin_query(&s, options, error);
    return session_close(&s, rc ? rc : report_unbonding((struct report[]){session_account(&s)}, error));
}

/* The report of the delegations has their rewards. */
static int command_query(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    static const struct cli_arguments none;
    struct options *o = options;
    const char *subject = arguments->items[0];
    bool is_unbonding = !strcmp(subject, "unbonding");
    uint8_t account[32];
    if (!is_unbonding && strcmp(subject, "delegations") != 0 && strcmp(subject, "rewards") != 0)
        return dsdn_fail(error, DSDN_E_USAGE, "`query` takes delegations, rewards or unbonding");
    o->owner = arguments->cnt > 1 ? arguments->items[1] : NULL;
    int rc = o->owner ? address_parse("the account", o->owner, account, error) : DSDN_OK;
    if (rc) return rc;
    return is_unbonding ? command_unbonding(o, &none, error) : command_delegations(o, &none, error);
}

static int command_tx(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    struct session s;
    char id[65];
    int rc = wallet_read_id(arguments->items[0], id, error);
    if (rc) return rc;
    rc = session_begin(&s, options, AGENT_READS, error);
    return session_close(&s, rc ? rc : wallet_show(s.client, id, session_report(&s), error));
}

/* ---- the command line ---- */

static const struct cli_option stake_options[] = {
    {"withdraw", 0, CLI_FLAG, NULL, CLI_OWN(own, withdraw),
     .doc = "withdraw the stake; it is paid out after the unbonding period"},
    {.name = NULL}};

static const struct cli_option validator_options[] = {
    {"name", 0, CLI_TEXT, "NAME", AT(name), .doc = "the validator's name, up to 64 bytes; - removes it"},
    {"website", 0, CLI_TEXT, "URL", CLI_OWN(own, website),
     .doc = "the validator's website, up to 128 bytes\n"
            "The value - removes it, here and for --description."},
    {"description", 0, CLI_TEXT, "TEXT", CLI_OWN(own, description),
     .doc = "the validator's description, up to 255 bytes"},
    {.name = NULL}};

static const struct cli_option pay_options[] = {
    {"reference", 0, CLI_TEXT, "TEXT", CLI_OWN(own, reference),
     .doc = "pay only once under this reference, such as an invoice number, from whichever machine\n"
            "A repetition reports the first outcome. Before protocol 8.0.0, only this home remembers the reference."},
    {"memo", 0, CLI_TEXT, "TEXT", CLI_OWN(own, memo), .doc = "publish the SHA-256 of this text, so that the recipient can match the payment"},
    {.name = NULL}};

static const struct cli_option csv_option[] = {
    {"csv", 0, CLI_FLAG, NULL, CLI_OWN(own, csv), .doc = "print the lines as CSV"},
    {.name = NULL}};

static const struct cli_option period_options[] = {
    {"from", 0, CLI_TEXT, "TIME", CLI_OWN(own, from), .doc = "in place of a month: the start of the period, in UTC"},
    {"to", 0, CLI_TEXT, "TIME", CLI_OWN(own, to), .doc = "the end of the period, which is not included (default: the newest batch)"},
    {"with", 0, CLI_LIST, "ADDRESS", CLI_OWN(own, with),
     .doc = "add a key that the log does not tie to the account, such as a space whose rent does not renew; may be repeated"},
    {.name = NULL}};

static const struct cli_scope delegations_scopes[] = {
    {.options = "--csv", .only_with = "history"},
    {.options = "--csv", .not_with = "--json"},
    {.options = NULL}};

static const struct cli_scope validator_scopes[] = {
    {.options = "--name --website --description", .only_with = "describe"},
    {.options = NULL}};

static const struct cli_scope invoice_scopes[] = {
    {.options = "--csv", .not_with = "--json"},
    {.options = NULL}};

static const struct cli_scope stake_scopes[] = {
    {.options = "--withdraw --yes --dry-run --gas-price --wait", .only_with = "NODE"},
    {.options = NULL}};

const struct cli_command pay_command = {
    .name = "pay",
    .least = 2,
    .most = 2,
    .usage = "pay ADDRESS AMOUNT [--reference TEXT] [--memo TEXT] [--yes | --dry-run]",
    .doc = "Sends tokens, which cannot be undone.  AMOUNT is tokens (2.5), USD (5usd) or `all`.  Like all commands that move tokens, it shows\n"
           "the consequences and asks; without a terminal it needs --yes.  After a timeout, run it again: it does not pay twice.",
    .options = {pay_options, yes_option, dry_run_option, PAYMENT_OPTIONS, NETWORK_OPTIONS},
    .own = &own,
    .run = command_pay,
};

const struct cli_command validators_command = {
    .name = "validators",
    .most = 1,
    .usage = "validators [VALIDATOR]",
    .doc = "Lists the validators, or shows one.  VALIDATOR is an address, a name, or the first six or more digits of a key.",
    .options = {NETWORK_OPTIONS},
    .run = command_validators,
};

const struct cli_command delegate_command = {
    .name = "delegate",
    .least = 2,
    .most = 2,
    .usage = "delegate VALIDATOR AMOUNT",
    .doc = "Delegates tokens to a validator.  They share its rewards and slashes.",
    .options = {yes_option, dry_run_option, PAYMENT_OPTIONS, NETWORK_OPTIONS},
    .run = command_delegate,
};

const struct cli_command undelegate_command = {
    .name = "undelegate",
    .least = 2,
    .most = 2,
    .usage = "undelegate VALIDATOR AMOUNT|all",
    .doc = "Takes delegated tokens back, after the unbonding period.",
    .options = {yes_option, dry_run_option, PAYMENT_OPTIONS, NETWORK_OPTIONS},
    .run = command_undelegate,
};

const struct cli_command delegations_command = {
    .name = "delegations",
    .most = 2,
    .usage = "delegations [--owner ADDRESS]\n"
             "delegations history [YYYY-MM] [--csv]",
    .doc = "Lists your delegations with their rewards.  `history` lists a month's rewards and losses by validator epoch.",
    .options = {csv_option, owner_option, NETWORK_OPTIONS},
    .scopes = delegations_scopes,
    .own = &own,
    .run = command_delegations,
};

const struct cli_command unbonding_command = {
    .name = "unbonding",
    .usage = "unbonding [--owner ADDRESS]",
    .doc = "Lists the tokens that are on their way back, with their dates.",
    .options = {owner_option, NETWORK_OPTIONS},
    .run = command_unbonding,
};

const struct cli_command query_command = {
    .name = "query",
    .least = 1,
    .most = 2,
    .usage = "query delegations|rewards|unbonding [ADDRESS]",
    .doc = "Lists an account's delegations with their rewards, or its unbonding tokens; by default your own.",
    .options = {NETWORK_OPTIONS},
    .run = command_query,
};

const struct cli_command vote_command = {
    .name = "vote",
    .least = 2,
    .most = 2,
    .usage = "vote PROPOSAL yes|no|abstain",
    .doc = "Casts a delegator's advisory vote on a proposal.",
    .options = {yes_option, dry_run_option, PAYMENT_OPTIONS, NETWORK_OPTIONS},
    .run = command_vote,
};

const struct cli_command validator_command = {
    .name = "validator",
    .least = 1,
    .most = 2,
    .usage = "validator stake AMOUNT\n"
             "validator unstake AMOUNT|all\n"
             "validator commission PERCENT\n"
             "validator describe [--name NAME] [--website URL] [--description TEXT]",
    .doc = "Changes the own stake, the commission or the public description of the validator whose key is --key.",
    .options = {validator_options, yes_option, dry_run_option, PAYMENT_OPTIONS, NETWORK_OPTIONS},
    .scopes = validator_scopes,
    .own = &own,
    .run = command_validator,
};

const struct cli_command unjail_command = {
    .name = "unjail",
    .usage = "unjail",
    .doc = "Releases the validator whose key is --key from jail, for a fee until its time is over.",
    .options = {yes_option, dry_run_option, PAYMENT_OPTIONS, NETWORK_OPTIONS},
    .run = command_unjail,
};

const struct cli_command tx_command = {
    .name = "tx",
    .least = 1,
    .most = 1,
    .usage = "tx ID",
    .doc = "Shows a transaction, its status and its fee.  Eight digits of the ID are enough.",
    .options = {NETWORK_OPTIONS},
    .run = command_tx,
};

const struct cli_command bump_command = {
    .name = "bump",
    .least = 1,
    .most = 1,
    .usage = "bump ID [--gas-price UNITS]",
    .doc = "Replaces a pending transaction of this wallet with one that offers a tenth more for gas.  At most one is applied.",
    .options = {yes_option, dry_run_option, PAYMENT_OPTIONS, NETWORK_OPTIONS},
    .run = command_bump,
};

const struct cli_command invoice_command = {
    .name = "invoice",
    .most = 1,
    .usage = "invoice [YYYY-MM | --from TIME [--to TIME]] [--owner ADDRESS] [--with ADDRESS] [--csv]",
    .doc = "Lists what a month's storage, runs and fees cost, by bucket and by run, with quantities and prices.  Its lines lead from the\n"
           "opening to the closing balance.  It depends only on the log, so everybody gets the same; only the owner sees names.\n"
           "For data with a --tier it adds the availability, the incidents, whether the tier was met, and the credit.",
    .options = {period_options, csv_option, owner_option, NETWORK_OPTIONS},
    .scopes = invoice_scopes,
    .own = &own,
    .run = command_invoice,
};

const struct cli_command stake_command = {
    .name = "stake",
    .most = 2,
    .usage = "stake\n"
             "stake NODE TOKENS [--withdraw] [--yes | --dry-run]",
    .doc = "Stakes tokens on a node, or withdraws them.  The stake is slashed if the node misbehaves or loses the last copy of a chunk.\n"
           "For a node that you operate, the first 8 digits of its ID are enough.  Without arguments it shows your balance and stakes.",
    .options = {stake_options, yes_option, dry_run_option, PAYMENT_OPTIONS, NETWORK_OPTIONS},
    .scopes = stake_scopes,
    .own = &own,
    .run = command_stake,
};
