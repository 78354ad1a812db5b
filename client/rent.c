#include "client/rent.h"

#include "views/tokens.h"
#include "apps/dsdn/language.h"

#include "log/typed.h"
#include "roles/chain/queries.h"
#include "roles/dsdn.h"
#include "roles/rent/queries.h"

#include <string.h>
#include <time.h>

enum {
    RENEW_DAYS = 60,    /* renewed when 45 are left, which is well before the warning */
    TRANSIT_MS = 60000, /* rent runs on while a withdrawal is on its way to the log ... */
    TYPING_MS = 600000  /* ... and while the user types an amount that was named */
};

const char *rent_date(uint64_t time_ms, char out[RENT_DATE_LEN])
{
    time_t seconds = (time_t)(time_ms / 1000);
    struct tm tm;
    if (time_ms > INT64_MAX || !gmtime_r(&seconds, &tm) || !strftime(out, RENT_DATE_LEN, "%Y-%m-%d %H:%M:%S UTC", &tm))
        snprintf(out, RENT_DATE_LEN, "%s", spoken("without end"));
    return out;
}

uint64_t rent_now(const struct agent *a)
{
    uint64_t log_ms = dsdn_head(follower_state(&a->follower))->time_ms, now_ms = clock_time();
    return now_ms > log_ms ? now_ms : log_ms;
}

struct dsdn_rent_view rent_view(const struct agent *a, const uint8_t owner[32])
{
    const struct dsdn_state *s = follower_state(&a->follower);
    const struct dsdn_ev_genesis_declared *genesis = &a->follower.genesis.event;
    uint64_t height = dsdn_head(s)->origin_height, time_ms = dsdn_head(s)->origin_time;
    bool measured = height > genesis->da_start && time_ms > genesis->genesis_time;
    return (struct dsdn_rent_view){.state = s,
                                   .owner = owner,
                                   .now_ms = rent_now(a),
                                   .block_ms = measured ? (time_ms - genesis->genesis_time) / (height - genesis->da_start) : 0};
}

/* ---- paying ---- */

static uint64_t funds(const struct agent *a, const uint8_t owner[32])
{
    struct dsdn_lease_now l;
    (void)dsdn_rent_lease(follower_state(&a->follower), owner, rent_now(a), &l);
    return l.funds;
}

static int pay(struct agent *a, const uint8_t owner[32], uint64_t units, struct dsdn_error *error)
{
    return agent_do(a, dsdn_EVENT_rent_paid, &(struct dsdn_ev_rent_paid){owner, {0, units}}, error);
}

int rent_ahead(struct agent *a, const struct quote *q, struct dsdn_error *error)
{
    char tokens[CLI_TOKENS_LEN], there[CLI_TOKENS_LEN], lacks[CLI_TOKENS_LEN], key[65];
    uint64_t all = q->pay + q->fee;
    if (!q->rented) return DSDN_OK;
    if (all > q->spendable) {
        dsdn_hex_encode(a->key.public_key, 32, key);
        return dsdn_fail(error, DSDN_E_INCOMPLETE,
                         "%s tokens are needed for %llu days, and %s are there: %s are missing.  Nothing of this file was sent.  Have them sent "
                         "to the account %s, or take fewer --copies or --days",
                         cli_tokens_text(all, tokens), (unsigned long long)q->days, cli_tokens_text(q->spendable, there),
                         cli_tokens_text(all - q->spendable, lacks), key);
    }
    if (!a->options->quiet) {
        cli_tokens_text(q->cost, tokens);
        if (q->pay)
            fprintf(stderr, spoken("%s tokens for %llu days; paying %s now, so that all files last as long"), tokens,
                    (unsigned long long)q->days, cli_tokens_text(q->pay, there));
        else
            fprintf(stderr, spoken("%s tokens for %llu days, which are paid already"), tokens, (unsigned long long)q->days);
        fputc('\n', stderr);
    }
    uint64_t before = funds(a, a->key.public_key);
    int rc = q->pay ? pay(a, a->key.public_key, q->pay, error) : DSDN_OK;
    /* The payment of the same upload, which was stopped, may have come first. */
    return rc && a->sent.overtaken && funds(a, a->key.public_key) > before ? DSDN_OK : rc;
}

/* ---- the command ---- */

static void list(const struct agent *a, const uint8_t owner[32])
{
    const struct dsdn_state *s = follower_state(&a->follower);
    struct dsdn_lease_now l;
    char one[CLI_TOKENS_LEN], two[CLI_TOKENS_LEN], date[RENT_DATE_LEN];
    bool known = dsdn_rent_lease(s, owner, rent_now(a), &l);
    say_line(spoken("free         %s tokens are there to be spent"),
             cli_tokens_text(dsdn_chain_spendable(s, a->key.public_key, rent_now(a)), one));
    say_line(spoken("price        %s tokens for a GiB and 30 days, each copy"),
             cli_tokens_text((uint64_t)DSDN_SETTING(s, storage_price), one));
    say_line(spoken("rent         %s tokens are paid, and %s of them not used"), cli_tokens_text(l.funds, one),
             cli_tokens_text(l.left, two));
    say_line(spoken("paid for     %llu bytes: all copies, each chunk as 256 KiB at least"), (unsigned long long)l.bytes);
    const struct dsdn_rent_view view = rent_view(a, owner);
    uint64_t deletion_ms = dsdn_rent_outlook(&view).deletion_ms;
    if (known && l.over)
        say_line("%s", spoken("the rent is used up: what was stored before is deleted"));
    else if (l.bytes)
        say_line(spoken("lasts until  %s"), rent_date(deletion_ms < l.until_ms ? deletion_ms : l.until_ms, date));
}

static uint64_t spendable(const struct agent *a)
{
    return dsdn_chain_spendable(follower_state(&a->follower), a->key.public_key, rent_now(a));
}

/* ---- the actions; units: the amount that was given, or 0 ---- */

static int pay_amount(struct agent *a, const uint8_t owner[32], uint64_t units, struct dsdn_error *error)
{
    char tokens[CLI_TOKENS_LEN];
    if (units <= spendable(a)) return pay(a, owner, units, error);
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "the account has only %s tokens; nothing was paid", cli_tokens_text(spendable(a), tokens));
}

/* Pays as much of what is needed as the account and the limit allow: every day that it buys may save the files. */
static int renew(struct agent *a, const uint8_t owner[32], uint64_t limit, struct dsdn_error *error)
{
    const struct dsdn_rent_view view = rent_view(a, owner);
    char tokens[CLI_TOKENS_LEN], key[65];
    uint64_t days = a->options->days ? a->options->days : RENEW_DAYS, needed = dsdn_rent_renewal(&view, days), units = needed;
    if (units > spendable(a)) units = spendable(a);
    bool limited = limit && limit < units;
    if (limited) units = limit;
    int rc = units ? pay(a, owner, units, error) : DSDN_OK;
    if (rc) return rc;
    if (units) say_line(spoken("renewed      %s tokens were paid now"), cli_tokens_text(units, tokens));
    if (units == needed) return DSDN_OK;
    dsdn_hex_encode(a->key.public_key, 32, key);
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "%s more tokens are needed for %llu days; %s%s", cli_tokens_text(needed - units, tokens),
                     (unsigned long long)days, limited ? "raise the limit given to `rent renew`" : "send them to the account ",
                     limited ? "" : key);
}

static uint64_t spare_after(const struct agent *a, uint64_t delay_ms)
{
    struct dsdn_lease_now l;
    (void)dsdn_rent_lease(follower_state(&a->follower), a->key.public_key, rent_now(a) + delay_ms, &l);
    return l.spare;
}

static int withdraw(struct agent *a, const uint8_t owner[32], uint64_t units, struct dsdn_error *error)
{
    char tokens[CLI_TOKENS_LEN];
    uint64_t most = spare_after(a, TRANSIT_MS);
    (void)owner;
    if (!most) return dsdn_fail(error, DSDN_E_INCOMPLETE, "nothing can be taken back: the rent is used, or needed while nodes keep our files");
    if (units > most)
        return dsdn_fail(error, DSDN_E_INCOMPLETE,
                         "%s tokens can be taken back within the next ten minutes, or use `dsdn rent withdraw all`; the rest is used, or "
                         "needed while nodes keep our files",
                         cli_tokens_text(spare_after(a, TYPING_MS + TRANSIT_MS), tokens));
    return agent_do(a, dsdn_EVENT_rent_withdrawn, &(struct dsdn_ev_rent_withdrawn){{0, units ? units : most}}, error);
}

static int dismiss(struct agent *a, const uint8_t owner[32], uint64_t units, struct dsdn_error *error)
{
    (void)owner, (void)units;
    return rent_dismiss_loss(a, error);
}

static const struct action {
    const char *name;
    enum { NO_AMOUNT, AMOUNT, AMOUNT_OR_NONE, AMOUNT_OR_ALL } takes;
    bool for_others;
    int (*run)(struct agent *a, const uint8_t owner[32], uint64_t units, struct dsdn_error *error);
} actions[] = {{"pay", AMOUNT, true, pay_amount},
               {"renew", AMOUNT_OR_NONE, true, renew},
               {"withdraw", AMOUNT_OR_ALL, false, withdraw},
               {"dismiss", NO_AMOUNT, false, dismiss}};

static int read_action(const struct options *o, const struct cli_arguments *arguments, const struct action **action, uint64_t *units,
                       struct dsdn_error *error)
{
    const char *name = arguments->items[0], *tokens = arguments->cnt > 1 ? arguments->items[1] : NULL;
    for (size_t i = 0; i < sizeof actions / sizeof *actions; i++)
        if (strcmp(actions[i].name, name) == 0) *action = &actions[i];
    const struct action *found = *action;
    if (!found) return dsdn_fail(error, DSDN_E_USAGE, "there is no `rent %.40s`; `dsdn help rent` says what there is", name);
    if (o->owner && !found->for_others) return dsdn_fail(error, DSDN_E_USAGE, "only the owner can run `rent %s`: no --owner", name);
    if (found->takes == NO_AMOUNT) return tokens ? dsdn_fail(error, DSDN_E_USAGE, "`rent %s` takes no amount", name) : DSDN_OK;
    if (tokens ? cli_tokens(tokens, units) || (found->takes == AMOUNT_OR_ALL && strcmp(tokens, "all") == 0) : found->takes == AMOUNT_OR_NONE)
        return DSDN_OK;
    return dsdn_fail(error, DSDN_E_USAGE, "`rent %s` wants a number of tokens, such as 5 or 0.25%s", name,
                     found->takes == AMOUNT_OR_ALL ? ", or `all`" : "");
}

int command_rent(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    static struct agent a;
    const struct options *o = options;
    const struct action *action = NULL;
    uint8_t owner[32];
    uint64_t units = 0;
    int rc = arguments->cnt ? read_action(o, arguments, &action, &units, error) : DSDN_OK;
    bool renews = action && action->run == renew;
    if (!rc && o->days && !renews) rc = dsdn_fail(error, DSDN_E_USAGE, "--days is for `rent renew`");
    if (rc) return rc;
    rc = agent_open(&a, o, action && action->run != dismiss ? AGENT_WRITES : AGENT_READS, error);
    if (!rc) rc = agent_owner(&a, owner, error);
    if (!rc && !dsdn_rent_known(follower_state(&a.follower)))
        rc = dsdn_fail(error, DSDN_E_USAGE, "storage is free on this network");
    bool opened = !rc;
    if (!rc && action) rc = action->run(&a, owner, units, error);
    if (!rc && !(renews && o->quiet)) list(&a, owner);
    int unwritten = opened && o->metrics ? rent_write_metrics(&a, owner, o->metrics, rc ? NULL : error) : DSDN_OK;
    if (!rc) rc = unwritten ? unwritten : rent_check_days(&a, error);
    agent_close(&a);
    return rc;
}
