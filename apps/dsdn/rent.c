#include "apps/dsdn/rent.h"

#include "apps/cli/tokens.h"
#include "apps/dsdn/language.h"

#include "log/typed.h"
#include "roles/chain/queries.h"
#include "roles/dsdn.h"
#include "roles/rent/queries.h"

#include <string.h>
#include <time.h>

#define WEEK_MS 604800000u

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

void rent_warn(const struct agent *a)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    struct dsdn_lease_now l;
    char date[RENT_DATE_LEN];
    uint64_t soon = (uint64_t)DSDN_SETTING(s, rent_grace_ms), now_ms = rent_now(a);
    if (soon < WEEK_MS) soon = WEEK_MS;
    if (a->options->quiet || !dsdn_rent_known(s) || !dsdn_rent_lease(s, a->key.public_key, now_ms, &l)) return;
    if (l.over) {
        fprintf(stderr, "%s\n", spoken("the rent is used up: what was stored before is deleted"));
    } else if (l.bytes && l.until_ms < now_ms + soon) {
        fprintf(stderr, spoken("all files are deleted on %s unless rent is paid: `dsdn rent pay TOKENS`"),
                rent_date(l.until_ms, date));
        fputc('\n', stderr);
    }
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
    if (known && l.over)
        say_line("%s", spoken("the rent is used up: what was stored before is deleted"));
    else if (l.bytes)
        say_line(spoken("lasts until  %s"), rent_date(l.until_ms, date));
}

static int read_wish(const struct cli_arguments *arguments, bool *pays, uint64_t *units, struct dsdn_error *error)
{
    const char *what = arguments->items[0], *tokens = arguments->items[1];
    *pays = strcmp(what, "pay") == 0;
    if (!*pays && strcmp(what, "withdraw") != 0)
        return dsdn_fail(error, DSDN_E_USAGE, "there is no `rent %.40s`; `dsdn help rent` says what there is", what);
    if (arguments->cnt < 2 || !cli_tokens(tokens, units))
        return dsdn_fail(error, DSDN_E_USAGE, "`rent %s` wants a number of tokens, such as 5 or 0.25", what);
    return DSDN_OK;
}

/* What the log would refuse anyway, with the most that it would not. */
static int check_spare(const struct agent *a, uint64_t units, struct dsdn_error *error)
{
    struct dsdn_lease_now l;
    char tokens[CLI_TOKENS_LEN];
    (void)dsdn_rent_lease(follower_state(&a->follower), a->key.public_key, rent_now(a), &l);
    if (units <= l.spare) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "%s tokens can be taken back now: the rest is used, or needed while nodes keep our files",
                     cli_tokens_text(l.spare, tokens));
}

int command_rent(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    static struct agent a;
    const struct options *o = options;
    uint8_t owner[32];
    uint64_t units = 0;
    bool pays = false, moves = arguments->cnt > 0;
    int rc = moves ? read_wish(arguments, &pays, &units, error) : DSDN_OK;
    if (!rc && moves && !pays && o->owner)
        rc = dsdn_fail(error, DSDN_E_USAGE, "only its owner takes rent back: no --owner");
    if (rc) return rc;
    rc = agent_open(&a, o, moves ? AGENT_WRITES : AGENT_READS, error);
    if (!rc) rc = agent_owner(&a, owner, error);
    if (!rc && !dsdn_rent_known(follower_state(&a.follower)))
        rc = dsdn_fail(error, DSDN_E_USAGE, "storage is free on this network");
    if (!rc && pays && units > dsdn_chain_spendable(follower_state(&a.follower), a.key.public_key, rent_now(&a)))
        rc = dsdn_fail(error, DSDN_E_INCOMPLETE, "there are fewer tokens to be spent; `dsdn rent` says how many");
    if (!rc && pays) rc = pay(&a, owner, units, error);
    if (!rc && moves && !pays) rc = check_spare(&a, units, error);
    if (!rc && moves && !pays)
        rc = agent_do(&a, dsdn_EVENT_rent_withdrawn, &(struct dsdn_ev_rent_withdrawn){{0, units}}, error);
    if (!rc) list(&a, owner);
    agent_close(&a);
    return rc;
}
