/* reports.c: the report of each window, leaving jail, and what the operator is told about both. */
#include "products/network/validator/private.h"

#include "log/text/paths.h"
#include "roles/duty/queries.h"
#include "sinks/validator/release.h"
#include "sinks/validator/report.h"
#include "statemachine/clock.h"
#include "views/amounts.h"

enum { TIMEOUT_MIN_MS = 1000, TIMEOUT_PARTS = 6 /* the sources may take this part of a window */ };

static struct dsdn_declared own_root(const struct validator *p)
{
    struct dsdn_declared own = {.sequence = 0};
    (void)dsdn_follow_attestable(p->host->follower.follow, &own.sequence, own.root);
    return own;
}

/* Asks the sources once in each window.  A report waits for them, but never so long that it could be late. */
static bool awaits_prices(struct validator *p, const struct dsdn_report_due *due, uint64_t now_ms)
{
    uint64_t part_ms = (due->passed_ms + due->left_ms) / TIMEOUT_PARTS;
    uint32_t timeout_ms = part_ms < TIMEOUT_MIN_MS ? TIMEOUT_MIN_MS : part_ms < PRICES_TIMEOUT_MS ? (uint32_t)part_ms : PRICES_TIMEOUT_MS;
    if (p->reports.priced_window != due->window_end) {
        p->reports.priced_window = due->window_end;
        p->reports.wait_until_ms = now_ms + (2 * timeout_ms < due->left_ms / 2 ? 2 * timeout_ms : due->left_ms / 2);
        prices_ask(&p->prices, due->passed_ms, timeout_ms, now_ms);
    }
    return p->prices.asking && now_ms < p->reports.wait_until_ms;
}

void validator_report(struct validator *p, const struct dsdn_state *s)
{
    struct dsdn_report_due due;
    char usd[AMOUNT_TEXT_LEN];
    if (!dsdn_report_due(s, p->key.public_key, p->host->log.newest.time_ms, &due)) return;
    if (awaits_prices(p, &due, clock_ticks())) return;
    struct dsdn_declared own = own_root(p);
    struct dsdn_ev_validator_reported e = {.window_end = due.window_end,
                                           .sequence = own.sequence,
                                           .root = own.root,
                                           .version = dsdn_catalogue.version,
                                           .electricity = (uint16_t)p->options->electricity,
                                           .storage = (uint16_t)p->options->storage,
                                           .bandwidth = (uint16_t)p->options->bandwidth};
    e.price = dsdn_quote_median(p->prices.latest.quotes, p->prices.cnt, clock_time(), &e.sources);
    if (!dsdn_outbox_put(p->outbox, &due.duty, &e)) return;
    p->reports.made++;
    dsdn_line(&p->host->lines, DSDN_DEBUG, "report", "reporting for the window that ends in %llu s, with %s%s",
              (unsigned long long)due.left_ms / 1000, e.price ? "a price of $" : "no price", e.price ? decimal_text(e.price, 9, 2, usd) : "");
}

void validator_unjail(struct validator *p, const struct dsdn_state *s)
{
    struct dsdn_duty duty;
    struct dsdn_ev_unjail_requested e = {.max_fee.units = 0};
    if (dsdn_release_due(s, p->key.public_key, p->reports.agreed_release, &duty, &e.max_fee.units) && dsdn_outbox_put(p->outbox, &duty, &e))
        dsdn_line(&p->host->lines, DSDN_INFO, "report", "%s; asking to be released",
                  e.max_fee.units ? "the main delegator wants the fee paid" : "the time in jail is over");
}

int validator_answer_release(struct validator *p, struct dsdn_view request, struct dsdn_error *error)
{
    char answer[120];
    const struct dsdn_state *s = p->host->has_state && p->host->phase == HOST_LIVE ? host_state(p->host) : NULL;
    const char *refusal = s ? dsdn_release_refusal(s, p->key.public_key, request.bytes) : "it is still reading the log";
    if (!refusal) p->reports.agreed_release = dsdn_standing_of(s, p->key.public_key)->jailed_until;
    (void)snprintf(answer, sizeof answer, DSDN_RELEASE_MAGIC "%s", refusal ? refusal : DSDN_RELEASE_AGREED);
    p->answer.len = 0;
    return dsdn_buffer_add(&p->answer, (const uint8_t *)answer, strlen(answer), error);
}

static void compare_roots(struct validator *p, const struct dsdn_state *s)
{
    const struct dsdn_table *table = &s->tables[dsdn_sys_TABLE_validator];
    struct dsdn_declared own = own_root(p);
    char id[65], text[200];
    uint32_t cnt = 0;
    for (uint32_t row = 0; row < table->row_end; row++)
        if (dsdn_table_live(table, row) && dsdn_report_contradicts(s, dsdn_sys_validator_at(s, row)->id, &own) && !cnt++)
            dsdn_hex_encode(dsdn_sys_validator_at(s, row)->id, 32, id);
    if (!cnt) {
        dsdn_trouble_off(&p->host->lines, &p->reports.other_roots, "report");
        return;
    }
    (void)snprintf(text, sizeof text, "the state root after batch %llu differs from the one that %s reported (validators that differ: %u)",
                   (unsigned long long)own.sequence, id, cnt);
    dsdn_trouble_on(&p->host->lines, &p->reports.other_roots, "report", text, "replay the log with `dsdn-replay --verify DATA --require authorised` to see which is right");
}

static void count_misses(struct validator *p, const struct dsdn_row_standing *standing)
{
    char text[120];
    if (!standing || !(standing->misses & 1)) {
        dsdn_trouble_off(&p->host->lines, &p->reports.missing, "report");
        return;
    }
    (void)snprintf(text, sizeof text, "this validator missed the latest reporting window, and %d of the last 64",
                   __builtin_popcountll(standing->misses));
    dsdn_trouble_on(&p->host->lines, &p->reports.missing, "report", text, "if it was running, check --coordinator and the Celestia account");
}

void validator_watch_reports(struct validator *p, const struct dsdn_state *s)
{
    compare_roots(p, s);
    count_misses(p, dsdn_standing_of(s, p->key.public_key));
}

bool validator_jail_health(const struct validator *p, struct health *h)
{
    const struct dsdn_state *s = host_state(p->host);
    const struct dsdn_row_standing *standing = dsdn_standing_of(s, p->key.public_key);
    if (!standing || dsdn_sys_validator_find(s, p->key.public_key) == DSDN_NO_ROW) return false;
    uint64_t now = dsdn_clock_latest(s), minutes = standing->jailed_until > now ? (standing->jailed_until - now - 1) / 60000 + 1 : 0;
    if (standing->closed)
        health_because(h, "JAILED", "withdraw the stake, and register a new key", "this key is closed for good");
    else if (standing->jailed_until && dsdn_next_offence_closes(s, p->key.public_key))
        health_because(h, "JAILED", "find out why it misses reports, and then run `dsdn unjail`, or `dsdn-host unjail HOST` beside the wallet",
                       "this validator is in jail for the second time, and stays there because a third time would close its key");
    else if (standing->jailed_until && !minutes)
        health_because(h, "JAILED", "wait; if this lasts, check --coordinator", "this validator's time in jail is over, and it asks to be released");
    else if (standing->jailed_until)
        health_because(h, "JAILED", "wait, and it leaves jail by itself; or pay the fee with `dsdn unjail`, or `dsdn-host unjail HOST` beside the wallet",
                       "this validator is in jail for %llu more minute%s, because it missed too many reports", (unsigned long long)minutes,
                       minutes == 1 ? "" : "s");
    return standing->closed || standing->jailed_until;
}

static void write_warning(struct dsdn_text *t, const char *message, uint32_t *cnt)
{
    if (!(*cnt)++) {
        dsdn_text_key(t, "warnings");
        dsdn_text_open(t, '[');
    }
    dsdn_text_string(t, WITHOUT_PATHS(message));
}

void validator_write_warnings(const struct validator *p, struct dsdn_text *t)
{
    uint32_t cnt = 0;
    for (uint32_t i = 0; i < p->prices.cnt; i++)
        if (*p->prices.latest.problems[i]) write_warning(t, p->prices.latest.problems[i], &cnt);
    if (p->reports.missing.on) write_warning(t, p->reports.missing.message, &cnt);
    if (p->reports.other_roots.on) write_warning(t, p->reports.other_roots.message, &cnt);
    if (p->audit.trouble.on) write_warning(t, p->audit.trouble.message, &cnt);
    if (cnt) dsdn_text_close(t, ']');
}
