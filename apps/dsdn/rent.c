/* rent.c: the command `rent`, and what other commands print about rent. */
#include "apps/dsdn/session.h"

#include "client/rent.h"
#include "sinks/files/output.h"
#include "views/tokens.h"

/* ---- notices ---- */

void print_rent_warnings(const struct session *s)
{
    const struct dsdn *a = s->client;
    const struct dsdn_rent_outlook outlook = client_rent_outlook(a, dsdn_public_key(a));
    char date[REPORT_DATE_LEN], tokens[CLI_TOKENS_LEN];
    fflush(stdout); /* the warnings come last */
    if (client_rent_loss_pending(a))
        agent_warn(a, spoken("warning: the rent ran out on %s; files deleted: %u.  `dsdn list --long` shows them, `dsdn rent dismiss` ends this notice"),
                   report_date(spoken, outlook.lost_ms, date), outlook.lost_cnt);
    if (outlook.debt)
        agent_warn(a, spoken("warning: the rent is in arrears by %s tokens"), cli_tokens_text(outlook.debt, tokens));
    if (outlook.warn)
        agent_warn(a, spoken("warning: all files will be deleted on %s unless rent is paid: `dsdn rent renew`"),
                   report_date(spoken, outlook.deletion_ms, date));
}

void print_deletion_date(const struct session *s)
{
    const struct dsdn_rent_outlook outlook = client_rent_outlook(s->client, s->owner);
    char date[REPORT_DATE_LEN], paid[REPORT_DATE_LEN];
    if (outlook.deletion_ms == UINT64_MAX || outlook.warn) return; /* the warning has the date */
    report_date(spoken, outlook.deletion_ms, date);
    if (outlook.arrears_ms < outlook.deletion_ms)
        agent_info(s->client,
                   spoken("paid until %s, with a grace period until %s; then all files are deleted.  Renewal is not automatic: run `dsdn rent renew` from a timer"),
                   report_date(spoken, outlook.arrears_ms, paid), date);
    else
        agent_info(s->client, spoken("paid until %s; then all files are deleted.  Renewal is not automatic: run `dsdn rent renew` from a timer"), date);
}

int check_min_days(const struct session *s, struct dsdn_error *error)
{
    const struct dsdn *a = s->client;
    char date[REPORT_DATE_LEN];
    uint64_t days = s->options->min_days;
    if (!days) return DSDN_OK;
    const struct dsdn_rent_outlook outlook = client_rent_outlook(a, s->owner);
    if (dsdn_equal32(s->owner, dsdn_public_key(a)) && client_rent_loss_pending(a))
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "the rent ran out on %s, and files were deleted", report_date(NULL, outlook.lost_ms, date));
    if (outlook.deletion_ms >= agent_now(a) + days * DSDN_DAY_MS) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "the rent runs out on %s, which is less than --min-days %" PRIu64 " from now",
                     report_date(NULL, outlook.deletion_ms, date), days);
}

static int write_metrics(const struct dsdn *a, const uint8_t owner[32], const char *path, struct dsdn_error *error)
{
    const struct dsdn_rent_outlook outlook = client_rent_outlook(a, owner);
    char hex[65], deletion[24] = "+Inf", text[2048];
    bool dismissed = dsdn_equal32(owner, a->key.public_key) && !client_rent_loss_pending(a);
    dsdn_hex_encode(owner, 32, hex);
    if (outlook.deletion_ms != UINT64_MAX) snprintf(deletion, sizeof deletion, "%" PRIu64, outlook.deletion_ms / 1000);
    int len = snprintf(text, sizeof text,
                       "# HELP dsdn_rent_deletion_timestamp_seconds When the rent runs out and all files are deleted.\n"
                       "# TYPE dsdn_rent_deletion_timestamp_seconds gauge\n"
                       "dsdn_rent_deletion_timestamp_seconds{owner=\"%s\"} %s\n"
                       "# HELP dsdn_rent_expired_files Files that were deleted because the rent ran out.\n"
                       "# TYPE dsdn_rent_expired_files gauge\n"
                       "dsdn_rent_expired_files{owner=\"%s\"} %u\n"
                       "# HELP dsdn_rent_debt_units Base units that must be paid to end the grace period; 0 outside it.\n"
                       "# TYPE dsdn_rent_debt_units gauge\n"
                       "dsdn_rent_debt_units{owner=\"%s\"} %" PRIu64 "\n",
                       hex, deletion, hex, dismissed ? 0 : outlook.lost_cnt, hex, outlook.debt);
    return dsdn_output_write_file(path, text, (size_t)len, error);
}

/* ---- the command ---- */

static int print_rent(const struct session *s, struct dsdn_error *error)
{
    struct dsdn_rent_info rent = {.struct_size = sizeof rent};
    char one[CLI_TOKENS_LEN], two[CLI_TOKENS_LEN], date[REPORT_DATE_LEN];
    uint64_t balance = 0;
    int rc = dsdn_get_rent(s->client, s->owner, &rent, error);
    if (rc || (rc = dsdn_get_balance(s->client, NULL, &balance, error))) return rc;
    say_line(spoken("free         %s tokens available to spend"), cli_tokens_text(balance, one));
    say_line(spoken("price        %s tokens per GiB and copy for 30 days"), cli_tokens_text(rent.price, one));
    say_line(spoken("rent         %s tokens are paid, and %s of them are unused"), cli_tokens_text(rent.paid, one), cli_tokens_text(rent.unused, two));
    say_line(spoken("paid for     %llu bytes: all copies, with each chunk counted as at least 256 KiB"), (unsigned long long)rent.bytes);
    if (rent.used_up)
        say_line("%s", spoken("the rent ran out, and the files were deleted"));
    else if (rent.bytes)
        say_line(spoken("lasts until  %s"), report_date(spoken, rent.deletion_ms, date));
    if (rent.debt)
        say_line(spoken("arrears      %s tokens are owed; uploads need them paid first"), cli_tokens_text(rent.debt, one));
    else if (rent.arrears_ms < rent.deletion_ms)
        say_line(spoken("grace from   %s"), report_date(spoken, rent.arrears_ms, date));
    return DSDN_OK;
}

enum { PAY, RENEW, WITHDRAW, DISMISS };

static const struct action {
    const char *name;
    enum { NO_AMOUNT, AMOUNT, AMOUNT_OR_NONE, AMOUNT_OR_ALL } takes;
    bool for_others;
} actions[] = {[PAY] = {"pay", AMOUNT, true},
               [RENEW] = {"renew", AMOUNT_OR_NONE, true},
               [WITHDRAW] = {"withdraw", AMOUNT_OR_ALL, false},
               [DISMISS] = {"dismiss", NO_AMOUNT, false}};

static int read_action(const struct options *o, const struct cli_arguments *arguments, const struct action **action, uint64_t *units,
                       struct dsdn_error *error)
{
    const char *name = arguments->items[0], *tokens = arguments->cnt > 1 ? arguments->items[1] : NULL;
    for (size_t i = 0; i < sizeof actions / sizeof *actions; i++)
        if (strcmp(actions[i].name, name) == 0) *action = &actions[i];
    const struct action *found = *action;
    if (!found) return dsdn_fail(error, DSDN_E_USAGE, "unknown subcommand `rent %.40s`; see `dsdn help rent`", name);
    if (o->owner && !found->for_others) return dsdn_fail(error, DSDN_E_USAGE, "only the owner can run `rent %s`, so it takes no --owner", name);
    if (found->takes == NO_AMOUNT) return tokens ? dsdn_fail(error, DSDN_E_USAGE, "`rent %s` takes no amount", name) : DSDN_OK;
    if (tokens ? cli_tokens(tokens, units) || (found->takes == AMOUNT_OR_ALL && strcmp(tokens, "all") == 0) : found->takes == AMOUNT_OR_NONE)
        return DSDN_OK;
    return dsdn_fail(error, DSDN_E_USAGE, "`rent %s` needs a number of tokens, such as 5 or 0.25%s", name,
                     found->takes == AMOUNT_OR_ALL ? ", or `all`" : "");
}

/* units: the amount that was given, or 0. */
static int run_action(const struct session *s, const struct action *action, uint64_t units, struct dsdn_error *error)
{
    char tokens[CLI_TOKENS_LEN];
    uint64_t paid;
    if (action == &actions[PAY]) return dsdn_pay_rent(s->client, s->owner, units, error);
    if (action == &actions[WITHDRAW]) return dsdn_withdraw_rent(s->client, units, error);
    if (action == &actions[DISMISS]) return client_rent_dismiss_loss(s->client, error);
    int rc = dsdn_renew_rent(s->client, s->owner, (uint32_t)s->options->days, units, &paid, error);
    if (paid) say_line(spoken("renewed      %s tokens paid"), cli_tokens_text(paid, tokens));
    return rc;
}

int command_rent(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    const struct options *o = options;
    const struct action *action = NULL;
    struct session s;
    uint64_t units = 0;
    int rc = arguments->cnt ? read_action(o, arguments, &action, &units, error) : DSDN_OK;
    bool renews = action == &actions[RENEW];
    if (!rc && o->days && !renews) rc = dsdn_fail(error, DSDN_E_USAGE, "--days is for `rent renew`");
    if (rc) return rc;
    rc = session_begin(&s, o, action && action != &actions[DISMISS] ? AGENT_WRITES : AGENT_READS, error);
    if (!rc) rc = dsdn_get_rent(s.client, s.owner, NULL, error); /* fails if storage is free */
    if (rc) return session_close(&s, rc);
    if (action) rc = run_action(&s, action, units, error);
    if (!rc && !(renews && o->quiet)) rc = print_rent(&s, error);
    int unwritten = o->metrics ? write_metrics(s.client, s.owner, o->metrics, rc ? NULL : error) : DSDN_OK;
    if (!rc) rc = unwritten ? unwritten : check_min_days(&s, error);
    return session_close(&s, rc);
}
