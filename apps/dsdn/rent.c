/* rent.c: the command `rent`, and what other commands print about rent. */
#include "apps/dsdn/session.h"

#include "apps/dsdn/recover.h"
#include "products/storage/client/buckets/bucket_pins.h"
#include "products/storage/client/buckets/space.h"
#include "products/compute/client/deploy/service/service.h"
#include "client/light.h"
#include "client/money/funds.h"
#include "client/money/renewal.h"
#include "client/money/rent.h"
#include "client/money/service_costs.h"
#include "client/money/work_account.h"
#include "products/storage/files/renewal.h"
#include "views/reports/account.h"
#include "views/statement.h"
#include "views/tokens.h"

/* Options that only this file reads. */
static struct {
    const char *metrics;
} own;

/* ---- notices ---- */

static bool warnings_withheld;

void withhold_rent_warnings(void)
{
    warnings_withheld = true;
}

void print_rent_warnings(const struct session *s)
{
    if (warnings_withheld) return;
    fflush(stdout); /* the warnings come last */
    client_rent_warn(s->client);
    services_warn(s->client);
}

/* Of the account, its spaces, its services and the files of its workloads. */
struct holdings {
    struct dsdn_funds funds;
    struct statement_position stored; /* as at the end of an invoice */
    uint64_t services_per_month, empty_ms;
};

static void add_lease(const struct session *s, const uint8_t owner[32], struct statement_position *stored)
{
    const struct dsdn_state *state = session_state(s);
    const uint32_t row = dsdn_lease_find(state, owner);
    if (row != DSDN_NO_ROW) statement_position_add(stored, state, dsdn_lease_at(state, row), agent_now(s->client));
}

static struct holdings read_holdings(const struct session *s)
{
    struct forecast f;
    client_forecast_open(&f, s->client, s->owner, false);
    struct holdings sum = {.funds = client_funds_by(s->client, &f), .services_per_month = f.services_per_month, .empty_ms = f.empty_ms};
    uint8_t work[32];
    for (size_t i = 0; i < f.pool.member_cnt; i++)
        if (client_funds_include(s->client, &f, f.pool.members[i].owner)) add_lease(s, f.pool.members[i].owner, &sum.stored);
    if (client_work_account(s->client, work) && !dsdn_rent_member(&f.pool, work)) add_lease(s, work, &sum.stored);
    forecast_close(&f);
    return sum;
}

/* A lock has prepaid its own rent, so the date can be much earlier than the present rent suggests. */
static void tell_rent_after_locks(const struct session *s, const struct holdings *sum)
{
    char tokens[CLI_TOKENS_LEN];
    uint64_t rent = dsdn_rent_cost(session_state(s), sum->stored.locked_bytes, 30 * 86400);
    if (rent)
        agent_info(s->client,
                   spoken("when its locks end, your locked data costs %s tokens in 30 days; the date allows for that"),
                   cli_tokens_text(rent, tokens));
}

static void tell_date_of_funds(const struct session *s, const struct dsdn_funds *funds)
{
    char tokens[CLI_TOKENS_LEN], date[REPORT_DATE_LEN];
    if (funds->renews && client_rent_is_far(s->client, funds->deletion_ms)) {
        agent_info(s->client, spoken("you have %s tokens in all; rent renews from your account, which keeps your data for more than 100 years"),
                   cli_tokens_text(funds->total, tokens));
        return;
    }
    agent_info(
        s->client,
        funds->renews
            ? spoken(
                  "you have %s tokens in all; rent renews from your account, which keeps your data until %s")
            : spoken("you have %s tokens in all, but data is deleted on %s, because its rent does not renew: `dsdn rent auto on`"),
        cli_tokens_text(funds->total, tokens), report_date(spoken, funds->deletion_ms, date));
}

/* Without writes and services, nothing stops before the data is in danger. */
static bool shows_end_of_account(const struct session *s, const struct holdings *sum)
{
    return (sum->funds.fees_per_day || sum->services_per_month) && !client_rent_is_far(s->client, sum->empty_ms);
}

static void tell_funds(const struct session *s, const struct holdings *sum)
{
    char date[REPORT_DATE_LEN];
    const uint64_t far_ms = agent_now(s->client) + 365 * DSDN_DAY_MS;
    if (s->omits_far_dates && sum->funds.deletion_ms > far_ms && sum->empty_ms > far_ms) return;
    tell_date_of_funds(s, &sum->funds);
    tell_rent_after_locks(s, sum);
    if (shows_end_of_account(s, sum))
        agent_info(s->client, spoken("the account runs out on %s, and writes and services then stop"), report_date(spoken, sum->empty_ms, date));
}

static bool shows_funds(const struct session *s)
{
    return dsdn_rent_renews(session_state(s)) && dsdn_equal32(s->owner, dsdn_public_key(s->client));
}

void print_funds(const struct session *s, bool as_notice)
{
    char tokens[CLI_TOKENS_LEN], date[REPORT_DATE_LEN];
    if (!shows_funds(s)) return;
    const struct holdings sum = read_holdings(s);
    const struct dsdn_funds funds = sum.funds;
    const uint64_t deposits = sum.stored.deposits, rent = statement_next_month(&sum.stored, dsdn_storage_price(session_state(s)));
    const uint64_t services = sum.services_per_month;
    bool ends = funds.deletion_ms != UINT64_MAX;
    struct dsdn_text *t = answer_details();
    dsdn_text_key(t, "funds");
    dsdn_text_open(t, '{');
    dsdn_text_member_decimal(t, "total", funds.total);
    dsdn_text_member_decimal(t, "deposits", deposits);
    dsdn_text_member_decimal(t, "rent_per_month", rent);
    dsdn_text_member_decimal(t, "services_per_month", services);
    dsdn_text_member_decimal(t, "fees_per_day", funds.fees_per_day);
    client_describe_time(t, "deletion_ms", funds.deletion_ms);
    client_describe_time(t, "empty_ms", sum.empty_ms);
    client_describe_bool(t, "renews", funds.renews);
    dsdn_text_close(t, '}');
    fflush(stdout);
    if (as_notice && ends) tell_funds(s, &sum);
    if (as_notice) return;
    say_line(spoken("balance      %s tokens in all: the account, its spaces and their unused rent"),
             cli_tokens_text(funds.total, tokens));
    if (ends) say_line(spoken("kept until   %s"), client_rent_date(s->client, funds.deletion_ms, date));
    say_line(spoken("next month   %s tokens of rent for what you store now, at today's price"),
             cli_tokens_text(rent, tokens));
    if (services)
        say_line(spoken("services     %s tokens more a month for their nodes, which that date allows for"), cli_tokens_text(services, tokens));
    fflush(stdout);
    if (ends) tell_rent_after_locks(s, &sum);
    if (deposits)
        say_line(spoken("deposits     %s tokens more are held for your files, and return about a week after their deletion"),
                 cli_tokens_text(deposits, tokens));
    if (funds.fees_per_day)
        say_line(spoken("fees         %s tokens a day recently, which that date allows for"),
                 cli_tokens_text(funds.fees_per_day, tokens));
    if (shows_end_of_account(s, &sum))
        say_line(spoken("runs out     %s, when writes and services stop"), report_date(spoken, sum.empty_ms, date));
    say_line("%s", funds.renews ? spoken("renewal      automatic, from the account")
                                : spoken("renewal      off; `dsdn rent auto on` turns it on"));
}

void print_deletion_date(const struct session *s, const uint8_t owner[32])
{
    const struct dsdn_rent_outlook outlook = client_rent_outlook(s->client, owner);
    if (outlook.deletion_ms == UINT64_MAX || outlook.warn) return; /* the warning has the date */
    const struct holdings sum = read_holdings(s);
    tell_funds(s, &sum);
}

static void print_date_of_space(void *self, uint32_t number, const uint8_t key[32])
{
    const struct session *s = self;
    if (number == s->options->space) print_deletion_date(s, key);
}

void print_space_deletion_date(struct session *s)
{
    if (s->client->connected) client_spaces_each(s->client, print_date_of_space, s);
}

/* ---- spaces ---- */

/* A step that is taken for each space of the user.  The first failure counts, and does not keep it from the others. */
struct visit {
    const struct session *session;
    struct dsdn_error *error;
    int rc;
    uint64_t limit, paid; /* of a renewal; limit 0: none */
};

static struct dsdn_error *error_of(const struct visit *v)
{
    return v->rc ? NULL : v->error;
}

static int visit_spaces(struct visit *v, void (*step)(void *self, uint32_t number, const uint8_t key[32]))
{
    const struct dsdn *a = v->session->client;
    if (dsdn_equal32(v->session->owner, dsdn_public_key(a))) client_spaces_each(a, step, v);
    return v->rc;
}

static void print_space_rent(void *self, uint32_t number, const uint8_t key[32])
{
    struct dsdn *a = ((struct visit *)self)->session->client;
    struct dsdn_rent_info rent = {.struct_size = sizeof rent};
    char spendable[CLI_TOKENS_LEN], unused[CLI_TOKENS_LEN], date[REPORT_DATE_LEN];
    uint64_t balance;
    if (dsdn_get_rent(a, key, &rent, NULL) || dsdn_get_balance(a, key, &balance, NULL)) return;
    printf(spoken("space %-6u %s tokens available, %s of unused rent"), number, cli_tokens_text(balance, spendable), cli_tokens_text(rent.unused, unused));
    if (rent.bytes && !rent.used_up && rent.deletion_ms == UINT64_MAX)
        printf(spoken("; %llu bytes last indefinitely"), (unsigned long long)rent.bytes);
    else if (rent.bytes && !rent.used_up)
        printf(spoken("; %llu bytes last until %s"), (unsigned long long)rent.bytes, client_rent_date(a, rent.deletion_ms, date));
    const struct dsdn_rent_view view = client_rent_view(a, key);
    const struct dsdn_renewal renewal = dsdn_renewal_of(&view);
    if (renewal.limited)
        printf(spoken("; %s of its limit of %s drawn"), cli_tokens_text(renewal.drawn, spendable),
               cli_tokens_text(renewal.limit, unused));
    putchar('\n');
    struct dsdn_text *t = answer_item("spaces");
    dsdn_text_member_u64(t, "space", number);
    if (renewal.limited) dsdn_text_member_decimal(t, "limit", renewal.limit);
    if (renewal.limited) dsdn_text_member_decimal(t, "drawn", renewal.drawn);
    dsdn_text_member_decimal(t, "balance", balance);
    client_describe_rent(t, &rent);
}

static void renew_owner(void *self, uint32_t number, const uint8_t key[32])
{
    struct visit *v = self;
    const struct session *s = v->session;
    uint64_t paid = 0, days = s->options->days;
    int rc = DSDN_OK;
    if (v->rc == DSDN_E_INTERRUPTED) return;
    if (!v->limit || v->paid < v->limit)
        rc = dsdn_renew_rent(s->client, key, (uint32_t)days, v->limit ? v->limit - v->paid : 0, &paid, error_of(v));
    else if (client_rent_is_due(s->client, key, days))
        rc = dsdn_fail(error_of(v), DSDN_E_INCOMPLETE, "space %u was not renewed; raise the limit given to `rent renew`", number);
    v->paid += paid;
    if (!v->rc) v->rc = rc;
}

static void check_space_days(void *self, uint32_t number, const uint8_t key[32])
{
    struct visit *v = self;
    const struct dsdn *a = v->session->client;
    const struct dsdn_rent_outlook outlook = client_rent_outlook(a, key);
    uint64_t days = v->session->options->min_days;
    char date[REPORT_DATE_LEN];
    if (v->rc) return;
    if (client_rent_loss_pending(a, key))
        v->rc = dsdn_fail(v->error, DSDN_E_INCOMPLETE, "the rent of space %u ran out on %s, and its buckets were deleted", number,
                          report_date(NULL, outlook.lost_ms, date));
    else if (outlook.deletion_ms < agent_now(a) + days * DSDN_DAY_MS)
        v->rc = dsdn_fail(v->error, DSDN_E_INCOMPLETE, "the rent of space %u runs out on %s, which is less than --min-days %" PRIu64 " from now",
                          number, report_date(NULL, outlook.deletion_ms, date), days);
}

int check_min_days(const struct session *s, bool with_spaces, struct dsdn_error *error)
{
    const struct dsdn *a = s->client;
    char date[REPORT_DATE_LEN];
    uint64_t days = s->options->min_days;
    int rc = days ? client_services_fetch(s->client, error) : DSDN_OK;
    if (rc || !days) return rc;
    const struct dsdn_rent_outlook outlook = client_rent_outlook(a, s->owner);
    if (dsdn_equal32(s->owner, dsdn_public_key(a)) && client_rent_loss_pending(a, s->owner))
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "the rent ran out on %s, and files were deleted", report_date(NULL, outlook.lost_ms, date));
    if (outlook.deletion_ms >= agent_now(a) + days * DSDN_DAY_MS)
        return with_spaces ? visit_spaces(&(struct visit){.session = s, .error = error}, check_space_days) : DSDN_OK;
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "the rent runs out on %s, which is less than --min-days %" PRIu64 " from now",
                     report_date(NULL, outlook.deletion_ms, date), days);
}

/* ---- the command ---- */

static void print_work_rent(const struct session *s)
{
    struct dsdn_rent_info rent = {.struct_size = sizeof rent};
    char tokens[CLI_TOKENS_LEN];
    uint8_t key[32];
    uint64_t balance;
    if (!dsdn_equal32(s->owner, dsdn_public_key(s->client)) || !client_work_account(s->client, key) ||
        dsdn_lease_find(session_state(s), key) == DSDN_NO_ROW)
        return;
    if (dsdn_get_rent(s->client, key, &rent, NULL) || dsdn_get_balance(s->client, key, &balance, NULL))
        return;
    say_line(spoken("workloads    %s tokens are set aside for %llu bytes; `dsdn rent renew` frees them a week after the results"),
             cli_tokens_text(balance + rent.unused, tokens), (unsigned long long)rent.bytes);
    struct dsdn_text *t = answer_details();
    dsdn_text_key(t, "workload_files");
    dsdn_text_open(t, '{');
    client_describe_id(t, "owner", key);
    dsdn_text_member_decimal(t, "balance", balance);
    client_describe_rent(t, &rent);
    dsdn_text_close(t, '}');
}

static int print_rent(const struct session *s, struct dsdn_error *error)
{
    struct dsdn_rent_info rent = {.struct_size = sizeof rent};
    char one[CLI_TOKENS_LEN], two[CLI_TOKENS_LEN], date[REPORT_DATE_LEN];
    uint64_t balance = 0;
    int rc = dsdn_get_rent(s->client, s->owner, &rent, error);
    if (rc || (rc = dsdn_get_balance(s->client, NULL, &balance, error)) || (rc = client_services_fetch(s->client, error))) return rc;
    client_describe_id(answer_details(), "owner", s->owner);
    dsdn_text_member_decimal(answer_details(), "balance", balance);
    client_describe_rent(answer_details(), &rent);
    answer_list("spaces");
    if (rent.paid) answer_subject("lease", s->owner);
    print_funds(s, false);
    say_line(spoken("free         %s tokens available to spend"), cli_tokens_text(balance, one));
    say_line(spoken("price        %s tokens per GiB and copy for 30 days"), cli_tokens_text(rent.price, one));
    say_line(spoken("rent         %s tokens are paid, and %s of them are unused"), cli_tokens_text(rent.paid, one), cli_tokens_text(rent.unused, two));
    if (rent.bytes) /* buckets are not counted here, but in the lines of their spaces */
        say_line(spoken("paid for     %llu bytes: all copies, with each chunk counted as at least 256 KiB"), (unsigned long long)rent.bytes);
    if (rent.used_up)
        say_line("%s", spoken("the rent ran out, and the files were deleted"));
    else if (rent.bytes)
        say_line(spoken("lasts until  %s"), client_rent_date(s->client, rent.deletion_ms, date));
    if (rent.debt)
        say_line(spoken("arrears      %s tokens are owed; uploads need them paid first"), cli_tokens_text(rent.debt, one));
    else if (rent.arrears_ms < rent.deletion_ms)
        say_line(spoken("grace from   %s"), client_rent_date(s->client, rent.arrears_ms, date));
    print_work_rent(s);
    return visit_spaces(&(struct visit){.session = s}, print_space_rent);
}

enum { PAY, RENEW, WITHDRAW, DISMISS, AUTO, LIMIT };

static const struct action {
    const char *name;
    enum { NO_AMOUNT, AMOUNT, AMOUNT_OR_NONE, AMOUNT_OR_ALL, ON_OR_OFF } takes;
    bool for_others;
} actions[] = {[PAY] = {"pay", AMOUNT, true},
               [RENEW] = {"renew", AMOUNT_OR_NONE, true},
               [WITHDRAW] = {"withdraw", AMOUNT_OR_ALL, false},
               [DISMISS] = {"dismiss", NO_AMOUNT, false},
               [AUTO] = {"auto", ON_OR_OFF, false},
               [LIMIT] = {"limit", AMOUNT, false}};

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
    if (found->takes == ON_OR_OFF) {
        *units = tokens && strcmp(tokens, "on") == 0;
        return *units || (tokens && strcmp(tokens, "off") == 0)
                   ? DSDN_OK
                   : dsdn_fail(error, DSDN_E_USAGE, "`rent %s` needs `on` or `off`", name);
    }
    if (tokens ? cli_tokens(tokens, units) || (found->takes == AMOUNT_OR_ALL && strcmp(tokens, "all") == 0) : found->takes == AMOUNT_OR_NONE)
        return DSDN_OK;
    return dsdn_fail(error, DSDN_E_USAGE, "`rent %s` needs a number of tokens, such as 5 or 0.25%s", name,
                     found->takes == AMOUNT_OR_ALL ? ", or `all`" : "");
}

/* units: the amount that was given, 1 for `on`, or 0. */
static int run_action(const struct session *s, const struct action *action, uint64_t units, struct dsdn_error *error)
{
    char tokens[CLI_TOKENS_LEN];
    struct visit v = {.session = s, .error = error, .limit = units};
    if (action == &actions[PAY]) return dsdn_pay_rent(s->client, s->owner, units, error);
    if (action == &actions[WITHDRAW]) return dsdn_withdraw_rent(s->client, units, error);
    if (action == &actions[DISMISS]) return client_rent_dismiss_loss(s->client, error);
    if (action == &actions[AUTO]) return dsdn_set_renewal(s->client, units != 0, error);
    if (action == &actions[LIMIT])
        return client_renewal_set_limit(s->client, (uint32_t)s->options->space, units, error);
    renew_owner(&v, 0, s->owner);
    int rc = visit_spaces(&v, renew_owner);
    dsdn_text_member_decimal(answer_details(), "renewed", v.paid);
    if (v.paid) say_line(spoken("renewed      %s tokens paid"), cli_tokens_text(v.paid, tokens));
    return rc;
}

/* The action may have deleted the files of runs.  Ending their pins may fund a space, which is a call of its own. */
static int release_pins(struct dsdn *a, struct dsdn_error *error)
{
    const int rc = agent_end_light(a, DSDN_OK, error);
    if (!rc) client_pins_release(a);
    return rc ? rc : agent_begin_light(a, AGENT_READS, error);
}

static int command_rent(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    const struct options *o = options;
    const struct action *action = NULL;
    struct session s;
    uint64_t units = 0;
    int rc = arguments->cnt ? read_action(o, arguments, &action, &units, error) : DSDN_OK;
    bool renews = action == &actions[RENEW];
    if (!rc && o->days && !renews) rc = dsdn_fail(error, DSDN_E_USAGE, "--days is for `rent renew`");
    if (!rc && own.metrics) rc = answer_needs_file(own.metrics, error);
    if (rc) return rc;
    rc = session_begin_light(&s, o, action && action != &actions[DISMISS] ? AGENT_UPKEEP : AGENT_READS, error);
    if (!rc) rc = dsdn_get_rent(s.client, s.owner, NULL, error); /* fails if storage is free */
    if (!rc && action && o->owner) rc = account_check_recipient(session_state(&s), dsdn_public_key(s.client), s.owner, error);
    if (rc) return session_close(&s, rc);
    if (action) rc = run_action(&s, action, units, error);
    if (!rc && (renews || action == &actions[WITHDRAW])) rc = release_pins(s.client, error);
    if (!rc && !(renews && o->quiet && !o->json)) rc = print_rent(&s, error);
    if (!rc && own.metrics) rc = client_services_fetch(s.client, error);
    int unwritten = own.metrics ? client_rent_write_metrics(s.client, s.owner, own.metrics, rc ? NULL : error) : DSDN_OK;
    if (!rc) rc = unwritten ? unwritten : check_min_days(&s, true, error);
    return session_close(&s, rc);
}

/* ---- the command line ---- */

static const struct cli_option rent_options[] = {
    {"metrics", 0, CLI_TEXT, "FILE", CLI_OWN(own, metrics), .words = "FILE",
     .doc = "write the deletion date to this file, for Prometheus"},
    {.name = NULL}};

static const struct cli_scope rent_scopes[] = {
    {.options = "--gas-price", .only_with = "pay renew withdraw auto limit"},
    {.options = "--space", .only_with = "limit"},
    {.options = NULL}};

const struct cli_command rent_command = {
    .name = "rent",
    .most = 2,
    .usage = "rent\n"
             "rent auto on|off\n"
             "rent limit TOKENS [--space N]\n"
             "rent pay TOKENS [--owner KEY]\n"
             "rent renew [LIMIT] [--days N] [--owner KEY]\n"
             "rent withdraw TOKENS|all\n"
             "rent dismiss",
    .doc = "Shows your balance, the rent of the next 30 days, and the date on which your data is deleted.\n"
           "Rent renews from your account unless\n"
           "`auto` is off, and `limit` caps what a space's gateway can spend in 30 days.  Otherwise run "
           "`renew` daily from a timer.\n"
           "`renew` pays any arrears and tops it up to --days once a quarter of them is used, paying at most "
           "LIMIT tokens.\n"
           "It also renews the rent of your buckets, and deletes the files of workloads whose results are "
           "final.\n"
           "`withdraw` returns unused rent to the account.  `dismiss` turns off the notice that files were "
           "deleted.",
    .options = {rent_options, min_days_option, days_option, owner_option, space_option, PAYMENT_OPTIONS,
                NETWORK_OPTIONS},
    .scopes = rent_scopes,
    .own = &own,
    .run = command_rent,
};
