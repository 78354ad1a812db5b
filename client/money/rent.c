#include "client/money/rent.h"

#include "products/storage/client/buckets/space.h"
#include "client/light.h"
#include "client/money/fee.h"
#include "client/money/funds.h"
#include "client/money/renewal.h"
#include "client/money/service_costs.h"
#include "client/money/work_account.h"
#include "roles/chain/price.h"
#include "products/storage/files/renewal.h"
#include "views/address.h"
#include "views/tokens.h"

#include "roles/amount.h"
#include "roles/chain/queries.h"
#include "roles/dsdn.h"
#include "roles/economy/queries.h"
#include "roles/rent/queries.h"
#include "roles/storage/queries.h"

#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>

enum {
    RENEW_DAYS = 60,    /* renewed when 45 are left, which is well before the warning */
    URGENT_DAYS = 7,    /* a write fails if it leaves less paid time than this, and than it should */
    TRANSIT_MS = 60000, /* rent runs on while a withdrawal is on its way to the log ... */
    TYPING_MS = 600000  /* ... and while the user types an amount that was named */
};

struct dsdn_rent_view client_rent_view(const struct dsdn *a, const uint8_t owner[32])
{
    return payer_rent_view(&a->follower, owner);
}

bool client_rent_renews(const struct dsdn *a, const uint8_t owner[32])
{
    const struct dsdn_rent_view view = client_rent_view(a, owner);
    return dsdn_renewal_of(&view).on;
}

bool client_rent_is_far(const struct dsdn *a, uint64_t time_ms)
{
    enum { CENTURY_DAYS = 36525 };
    return time_ms > agent_now(a) + CENTURY_DAYS * DSDN_DAY_MS;
}

const char *client_rent_date(const struct dsdn *a, uint64_t time_ms, char *out)
{
    if (time_ms != UINT64_MAX && client_rent_is_far(a, time_ms)) return TR(a, "more than 100 years from now");
    return report_date(a->words, time_ms, out);
}

/* ---- keeping the date ---- */

struct rent_keeper client_rent_keeper(const struct dsdn *a, const uint8_t owner[32])
{
    const struct dsdn_rent_view view = client_rent_view(a, owner);
    return rent_keeper_begin(a->options.home, &view, !dsdn_equal32(owner, a->key.public_key));
}

/* The home's gateway, if it has one, gets a copy of the record of a space. */
void client_rent_record(const struct dsdn *a, const uint8_t owner[32], const struct rent_keeper *keeper,
                        uint64_t days, uint64_t paying)
{
    const struct dsdn_rent_view view = client_rent_view(a, owner);
    char gateway[AGENT_PATH_LEN];
    rent_keeper_save(keeper, a->options.home, &view, days, paying);
    if (!dsdn_equal32(owner, a->key.public_key) && !client_path(a->options.home, "s3", gateway, NULL))
        rent_keeper_save(keeper, gateway, &view, days, paying);
}

void client_rent_tell_move(const struct dsdn *a, const uint8_t owner[32], const struct rent_keeper *keeper,
                           uint64_t after_ms)
{
    const struct dsdn_rent_view view = client_rent_view(a, owner);
    char before[REPORT_DATE_LEN], after[REPORT_DATE_LEN];
    enum rent_move move = rent_keeper_judge(keeper, &view, after_ms);
    if (move == RENT_KEPT) return;
    report_date(a->words, dsdn_rent_deletion(&view, keeper->before_ms), before);
    report_date(a->words, dsdn_rent_deletion(&view, after_ms), after);
    if (move == RENT_SURPLUS_USED)
        agent_info(a, TR(a, "this uses spare rent, so the lease ends earlier: on %s instead of %s"), after,
                   before);
    else
        agent_warn(a,
                   TR(a, "warning: with this, all data of the lease is deleted earlier: on %s instead of %s.  `dsdn rent renew --days N` extends it"),
                   after, before);
}

int client_rent_check_move(const struct dsdn *a, const struct rent_keeper *keeper, uint64_t after_ms,
                           uint64_t price, struct dsdn_error *error)
{
    const struct dsdn_rent_view view = client_rent_view(a, a->key.public_key);
    char before[REPORT_DATE_LEN], after[REPORT_DATE_LEN], tokens[CLI_TOKENS_LEN];
    if (!keeper->given_up || dsdn_capped_add(after_ms, DSDN_DAY_MS) >= keeper->asked_ms) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_INCOMPLETE,
                     "all data of the lease would be deleted earlier: on %s instead of %s.  Add --days %llu "
                     "to keep the date for "
                     "about %s tokens, or --days %d to give it up",
                     report_date(NULL, dsdn_rent_deletion(&view, after_ms), after),
                     report_date(NULL, dsdn_rent_deletion(&view, keeper->until_ms), before),
                     (keeper->until_ms - view.now_ms) / DSDN_DAY_MS, cli_tokens_text(price, tokens),
                     RENT_WRITE_DAYS);
}

/* ---- paying ---- */

static uint64_t funds(const struct dsdn *a, const uint8_t owner[32])
{
    struct dsdn_lease_now l;
    (void)dsdn_rent_lease(follower_state(&a->follower), owner, agent_now(a), &l);
    return l.funds;
}

/* It also sets missing payers, even with 0 units.  `fees` are yet to be paid from the balance. */
static int pay(struct dsdn *a, const uint8_t owner[32], uint64_t units, uint64_t fees,
               struct dsdn_error *error)
{
    const struct dsdn_ev_rent_paid paid = {owner, {0, units}};
    const struct renewal_write write = {.owner =
                                            units && dsdn_equal32(owner, a->key.public_key) ? &a->key : NULL,
                                        .payment = {dsdn_EVENT_rent_paid, units ? &paid : NULL},
                                        .reserved = dsdn_capped_add(units, fees)};
    return client_renewal_send(a, &write, error);
}

int client_rent_begin(struct dsdn *a, const struct quote *q, bool confirm, struct rent_payment *p, struct dsdn_error *error)
{
    assert(!p->is_under_way);
    char tokens[CLI_TOKENS_LEN], there[CLI_TOKENS_LEN], lacks[CLI_TOKENS_LEN], address[ADDRESS_TEXT_LEN], date[REPORT_DATE_LEN];
    uint64_t all = client_quote_needed(q);
    if (!q->rented) return confirm ? agent_confirm(a, &(struct dsdn_price){all, q->spendable, q->days, 0}, error) : DSDN_OK;
    if (all > q->spendable) {
        address_text(a->key.public_key, address);
        return dsdn_fail(error, DSDN_E_INCOMPLETE,
                         "%s tokens are needed for %s, and the balance is %s: %s are missing.  Nothing was uploaded.  Send "
                         "tokens to the account %s, or lower --copies or --days",
                         cli_tokens_text(all, tokens), COUNTED(q->days, "day", "days"), cli_tokens_text(q->spendable, there),
                         cli_tokens_text(all - q->spendable, lacks), address);
    }
    if (client_rent_check_move(a, &q->keeper, q->after_ms, q->forgone, error)) return DSDN_E_INCOMPLETE;
    cli_tokens_text(q->cost, tokens);
    const struct dsdn_rent_view view = client_rent_view(a, a->key.public_key);
    if (q->keeps)
        agent_info(a, TR(a, "%s tokens for %s; paying %s now, so that all your files still last until %s"),
                   tokens, TR_COUNTED(a, q->days, "day", "days"), cli_tokens_text(q->pay, there),
                   report_date(a->words, dsdn_rent_deletion(&view, q->after_ms), date));
    else if (confirm && q->pay)
        agent_info(a, TR(a, "%s tokens for %s; paying %s now, so that all your files last that long"), tokens, TR_COUNTED(a, q->days, "day", "days"),
                   cli_tokens_text(q->pay, there));
    else if (confirm)
        agent_info(a, TR(a, "%s tokens for %s, already paid"), tokens, TR_COUNTED(a, q->days, "day", "days"));
    client_rent_tell_move(a, view.owner, &q->keeper, q->after_ms);
    *p = (struct rent_payment){.units = q->pay, .funds_before = funds(a, a->key.public_key)};
    int rc = confirm ? agent_confirm(a, &(struct dsdn_price){all, q->spendable, q->days, 0}, error) : DSDN_OK;
    if (!rc) client_rent_record(a, view.owner, &q->keeper, q->days, q->pay);
    if (rc) return rc;
    client_funds_mark(a);
    a->sends_ahead = true;
    rc = pay(a, a->key.public_key, q->pay, dsdn_capped_sub(q->fee, client_renewal_fee_of_files(a, q->pay)),
             error);
    p->is_under_way = !a->sends_ahead; /* there may have been nothing to send */
    a->sends_ahead = false;
    return rc;
}

bool client_rent_has_ended(const struct dsdn *a, const struct rent_payment *p)
{
    return !p->is_under_way || a->ahead.end != TRACKER_PENDING;
}

int client_rent_finish(struct dsdn *a, struct rent_payment *p, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    while (!rc && !client_rent_has_ended(a, p)) rc = agent_turn(a, 1000, error);
    if (rc || !p->is_under_way) return rc;
    p->is_under_way = false;
    /* The payment of the same upload, which was stopped, may have come first. */
    const bool is_made = a->ahead.end == TRACKER_OVERTAKEN && (!p->units || funds(a, a->key.public_key) > p->funds_before);
    return is_made || a->ahead.end == TRACKER_APPLIED ? DSDN_OK : client_fail(error, &a->ahead.error);
}

int client_rent_ahead(struct dsdn *a, const struct quote *q, bool confirm, struct dsdn_error *error)
{
    struct rent_payment payment = {0};
    int rc = client_rent_begin(a, q, confirm, &payment, error);
    return rc ? rc : client_rent_finish(a, &payment, error);
}

static uint64_t spendable(const struct dsdn *a)
{
    return dsdn_chain_spendable(follower_state(&a->follower), a->key.public_key, agent_now(a));
}

/* The first payment for an owner also pays for the row of the lease. */
static uint64_t payment_fee(const struct dsdn *a, const uint8_t owner[32])
{
    const struct dsdn_state *s = follower_state(&a->follower);
    struct dsdn_lease_now lease;
    uint64_t gas = client_fee_of(a, dsdn_EVENT_rent_paid, &(struct dsdn_ev_rent_paid){owner, {0, 0}});
    bool adds_row = !dsdn_rent_lease(s, owner, agent_now(a), &lease);
    return dsdn_capped_add(gas, dsdn_row_price(s, adds_row));
}

static int pay_amount(struct dsdn *a, const uint8_t owner[32], uint64_t units, struct dsdn_error *error)
{
    char tokens[CLI_TOKENS_LEN];
    uint64_t most = dsdn_capped_sub(spendable(a), payment_fee(a, owner));
    const struct rent_keeper keeper = client_rent_keeper(a, owner);
    client_rent_record(a, owner, &keeper, 0, 0); /* the next write sees that the funds have grown */
    if (!units)
        return agent_do(a, dsdn_EVENT_rent_paid, &(struct dsdn_ev_rent_paid){owner, {0, 0}},
                        error); /* the log says why not */
    if (units <= most) return pay(a, owner, units, payment_fee(a, owner), error);
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "the account has only %s tokens%s; nothing was paid", cli_tokens_text(most, tokens),
                     payment_fee(a, owner) ? " after the fee" : "");
}

/* Pays as much of what is needed as the account and the limit allow: every day that it buys may save the files. */
static int pay_towards(struct dsdn *a, const uint8_t owner[32], uint64_t needed, uint64_t days,
                       uint64_t limit, uint64_t *paid, struct dsdn_error *error)
{
    struct rent_keeper keeper = client_rent_keeper(a, owner);
    char tokens[CLI_TOKENS_LEN], address[ADDRESS_TEXT_LEN];
    uint64_t units = needed;
    /* One more fee stays in the account, so that the owner can still delete a file or withdraw rent. */
    uint64_t fee = payment_fee(a, owner), most = dsdn_capped_sub(spendable(a), dsdn_capped_mul(fee, 2));
    if (units > most) units = most;
    bool limited = limit && limit < units;
    if (limited) units = limit;
    int rc = agent_confirm(a, &(struct dsdn_price){units ? units + fee : 0, spendable(a), days, 0}, error);
    if (!rc) rc = pay(a, owner, units, 2 * fee, error);
    if (rc) return rc;
    const struct dsdn_rent_view view = client_rent_view(a, owner);
    if (days > RENEW_DAYS) rent_keeper_ask(&keeper, &view, days); /* no default is as high */
    client_rent_record(a, owner, &keeper, days, 0);
    if (paid) *paid = units;
    if (units == needed) return DSDN_OK;
    address_text(a->key.public_key, address);
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "%s more tokens are needed for %s; %s%s", cli_tokens_text(needed - units, tokens),
                     COUNTED(days, "day", "days"), limited ? "raise the limit given to `rent renew`" : "send them to the account ",
                     limited ? "" : address);
}

static int renew(struct dsdn *a, const uint8_t owner[32], uint64_t days, uint64_t limit, uint64_t *paid,
                 struct dsdn_error *error)
{
    const struct dsdn_rent_view before = client_rent_view(a, owner);
    if (dsdn_equal32(owner, a->key.public_key)) client_work_settle(a, dsdn_rent_renewal(&before, days));
    const struct dsdn_rent_view view = client_rent_view(a, owner);
    return pay_towards(a, owner, dsdn_rent_renewal(&view, days), days, limit, paid, error);
}

/* The first test spares most calls the search through the objects. */
uint64_t client_rent_top_up(const struct dsdn *a, const uint8_t owner[32], uint32_t days)
{
    const struct dsdn_rent_view view = client_rent_view(a, owner);
    uint64_t wanted_ms = (days ? days : RENT_WRITE_DAYS) * DSDN_DAY_MS,
             due_ms = wanted_ms - (days ? DSDN_DAY_MS : wanted_ms) / 4;
    if (!dsdn_rent_needed(&view, 0, due_ms / 1000) || dsdn_rent_outlook(&view).arrears_ms == UINT64_MAX)
        return 0;
    if (!days && client_rent_renews(a, owner) &&
        client_rent_outlook(a, owner).arrears_ms > view.now_ms + due_ms)
        return 0;
    return dsdn_rent_needed(&view, 0, wanted_ms / 1000);
}

int client_rent_keep_alive(struct dsdn *a, const uint8_t owner[32], uint32_t days, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    char tokens[CLI_TOKENS_LEN], date[REPORT_DATE_LEN];
    uint64_t needed = client_rent_top_up(a, owner, days), paid = 0;
    int rc = needed ? pay_towards(a, owner, needed, days ? days : RENT_WRITE_DAYS, 0, &paid, &why)
                    : pay(a, owner, 0, 0, &why);
    if (paid) agent_info(a, TR(a, "renewed the rent with %s tokens"), cli_tokens_text(paid, tokens));
    if (!rc) return DSDN_OK;
    if (a->stopped || !a->connected) return client_fail(error, &why);
    const struct dsdn_rent_outlook outlook = client_rent_outlook(a, owner);
    if (outlook.arrears_ms < agent_now(a) + URGENT_DAYS * DSDN_DAY_MS && client_rent_top_up(a, owner, days))
        return dsdn_fail(
            error, DSDN_E_INCOMPLETE,
            "the data is stored only until %s, since the rent was not renewed: %s; or lower --days",
            report_date(NULL, outlook.deletion_ms, date), why.message);
    agent_warn(a, TR(a, "warning: the rent was not renewed in full: %s"), why.message);
    return DSDN_OK;
}

bool client_rent_is_due(const struct dsdn *a, const uint8_t owner[32], uint64_t days)
{
    const struct dsdn_rent_view view = client_rent_view(a, owner);
    return dsdn_rent_renewal(&view, days ? days : RENEW_DAYS) != 0;
}

static uint64_t spare_after(const struct dsdn *a, uint64_t delay_ms)
{
    struct dsdn_lease_now l;
    (void)dsdn_rent_lease(follower_state(&a->follower), a->key.public_key, agent_now(a) + delay_ms, &l);
    return l.spare;
}

static int withdraw(struct dsdn *a, uint64_t units, struct dsdn_error *error)
{
    char tokens[CLI_TOKENS_LEN];
    bool settled = !units && client_work_clear(a);
    uint64_t most = spare_after(a, TRANSIT_MS);
    if (!most && settled) return DSDN_OK;
    if (!most) return dsdn_fail(error, DSDN_E_INCOMPLETE, "nothing can be withdrawn: the rent is used, or reserved for files that are still stored");
    if (units > most)
        return dsdn_fail(error, DSDN_E_INCOMPLETE,
                         "%s tokens can be withdrawn within the next ten minutes, or use `dsdn rent withdraw all`; the rest "
                         "is used, or reserved for files that are still stored",
                         cli_tokens_text(spare_after(a, TYPING_MS + TRANSIT_MS), tokens));
    return agent_do(a, dsdn_EVENT_rent_withdrawn, &(struct dsdn_ev_rent_withdrawn){{0, units ? units : most}}, error);
}

/* ---- expired files ---- */

static const char DISMISSED[] = "rent-dismissed"; /* in the home: the time of the loss that the user has acknowledged */

static int dismissed_path(const struct dsdn *a, const uint8_t owner[32], char path[AGENT_PATH_LEN], struct dsdn_error *error)
{
    char name[48], space[17] = "";
    if (!dsdn_equal32(owner, a->key.public_key)) dsdn_hex_encode(owner, 8, space);
    (void)snprintf(name, sizeof name, "%s%s%s", DISMISSED, *space ? "-" : "", space);
    return client_path(a->options.home, name, path, error);
}

bool client_rent_loss_pending(const struct dsdn *a, const uint8_t owner[32])
{
    const struct dsdn_rent_outlook outlook = client_rent_outlook(a, owner);
    char path[AGENT_PATH_LEN], line[32] = "";
    FILE *f = outlook.lost_cnt && !dismissed_path(a, owner, path, NULL) ? fopen(path, "re") : NULL;
    bool dismissed = f && fgets(line, sizeof line, f) && strtoull(line, NULL, 10) == outlook.lost_ms;
    if (f) fclose(f);
    return outlook.lost_cnt && !dismissed;
}

struct dismissal {
    const struct dsdn *agent;
    struct dsdn_error *error;
    int rc;
    bool any;
};

static void dismiss_loss_of(void *self, uint32_t space, const uint8_t owner[32])
{
    struct dismissal *d = self;
    const struct dsdn_rent_outlook outlook = client_rent_outlook(d->agent, owner);
    char path[AGENT_PATH_LEN], line[32];
    (void)space;
    if (d->rc || !outlook.lost_cnt) return;
    int len = snprintf(line, sizeof line, "%" PRIu64 "\n", outlook.lost_ms);
    d->any = true;
    d->rc = dismissed_path(d->agent, owner, path, d->error);
    if (!d->rc) d->rc = dsdn_io_write_file(&dsdn_io_system, path, line, (size_t)len, d->error);
}

int client_rent_dismiss_loss(const struct dsdn *a, struct dsdn_error *error)
{
    struct dismissal d = {.agent = a, .error = error};
    dismiss_loss_of(&d, 0, a->key.public_key);
    client_spaces_each(a, dismiss_loss_of, &d);
    return d.any ? d.rc : dsdn_fail(error, DSDN_E_NOT_FOUND, "no file was lost, so there is no notice to dismiss");
}

int client_rent_check_object(const struct dsdn *a, uint32_t row, struct dsdn_error *error)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    char date[REPORT_DATE_LEN];
    if (row == DSDN_NO_ROW || dsdn_object_at(s, row)->deleted || !dsdn_object_gone(s, dsdn_object_at(s, row))) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_NOT_FOUND, "it was deleted because the rent ran out, most recently on %s; paying does not restore it",
                     report_date(NULL, dsdn_rent_ended(s, dsdn_object_at(s, row)->owner), date));
}

/* ---- the public functions ---- */

static int begin_rent(struct dsdn *a, enum agent_use use, struct dsdn_error *error)
{
    int rc = agent_begin_light(a, use, error);
    if (rc || dsdn_rent_known(follower_state(&a->follower))) return rc;
    return agent_end_light(a, dsdn_fail(error, DSDN_E_USAGE, "storage is free on this network"), error);
}

int dsdn_get_rent(struct dsdn *client, const uint8_t *owner, struct dsdn_rent_info *info, struct dsdn_error *error)
{
    struct dsdn_lease_now l;
    int rc = client_check_out(info, error);
    if (rc || (rc = begin_rent(client, AGENT_READS, error))) return rc;
    rc = client_services_fetch(client, error);
    if (rc) return agent_end_light(client, rc, error);
    const struct dsdn_state *s = follower_state(&client->follower);
    const struct dsdn_rent_outlook outlook = client_rent_outlook(client, agent_owner(client, owner));
    bool known = dsdn_rent_lease(s, agent_owner(client, owner), agent_now(client), &l), used_up = known && l.over;
    if (dsdn_rent_deposits(s) && l.left) used_up = false; /* paid again: it runs from the next upload on */
    bool prepaid = l.bytes && !used_up && !client_rent_renews(client, agent_owner(client, owner));
    const struct dsdn_rent_info ours = {
        .price = dsdn_storage_price(s),
        .paid = l.funds,
        .unused = l.left,
        .bytes = l.bytes,
        .deletion_ms = prepaid && l.deletion_ms < outlook.deletion_ms ? l.deletion_ms : outlook.deletion_ms,
        .renew_soon = outlook.warn,
        .used_up = used_up,
        .expired_cnt = outlook.lost_cnt,
        .arrears_ms = outlook.arrears_ms,
        .debt = outlook.debt};
    client_copy_out(info, &ours, sizeof ours);
    return agent_end_light(client, DSDN_OK, error);
}

int dsdn_pay_rent(struct dsdn *client, const uint8_t *owner, uint64_t amount, struct dsdn_error *error)
{
    int rc = begin_rent(client, AGENT_UPKEEP, error);
    return rc ? rc : agent_end_light(client, pay_amount(client, agent_owner(client, owner), amount, error), error);
}

int dsdn_renew_rent(struct dsdn *client, const uint8_t *owner, uint32_t days, uint64_t limit, uint64_t *paid, struct dsdn_error *error)
{
    if (paid) *paid = 0;
    int rc = begin_rent(client, AGENT_UPKEEP, error);
    return rc ? rc : agent_end_light(client, renew(client, agent_owner(client, owner), days ? days : RENEW_DAYS, limit, paid, error), error);
}

int dsdn_withdraw_rent(struct dsdn *client, uint64_t amount, struct dsdn_error *error)
{
    int rc = begin_rent(client, AGENT_WRITES, error);
    return rc ? rc : agent_end_light(client, withdraw(client, amount, error), error);
}
