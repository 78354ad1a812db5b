/* bucket_rent.c: what a space pays for its packs and its lease.  Amounts are base units. */
#include "products/storage/remote/bucket_remote_private.h"

#include "roles/amount.h"
#include "roles/chain/price.h"
#include "roles/chain/queries.h"
#include "roles/dsdn.h"
#include "roles/gas/queries.h"
#include "roles/rent/queries.h"
#include "roles/storage/deposit.h"
#include "roles/storage/queries.h"
#include "net/clock.h"
#include "net/lines.h"
#include "products/storage/remote/bucket_spending.h"
#include "products/storage/remote/forecast.h"
#include "services/host/light.h"
#include "services/host/light_paid.h"
#include "products/storage/remote/read_days.h"
#include "products/storage/buckets/fill.h"
#include "products/storage/files/renewal.h"
#include "sinks/transfer/credit.h"
#include "views/reports/report.h"
#include "views/address.h"
#include "views/tokens.h"

#include <sys/param.h>

enum {
    DAY_S = 86400,
    DAYS = 30,
    TRANSIT_S = 3600,   /* rent runs on while a transaction is on its way */
    PAYLOAD_LEN = 120,  /* none of a space's events is longer */
    COMMIT_PACKS = 2,   /* the last one with data, and the one with the index */
    KEPT_COMMITS = 2,   /* their fees never go into the lease, so that the owner can still delete */
    SPARE_COMMITS = 16,
    USUAL_COPIES = 3,
    RENEWALS = 4,              /* within the days that are kept paid */
};

/* ---- fees ---- */

void remote_cost_pack(const struct remote *r, uint32_t size, uint8_t copies, struct remote_cost *cost)
{
    const struct dsdn_state *s = remote_state(r);
    cost->declares = true;
    cost->bytes += dsdn_rent_size(size, 1) * copies;
    cost->fees += dsdn_storage_row_price(s, 2u + copies) +
                  dsdn_proof_fee(s) * copies; /* the chunk, its slot and its replicas */
}

void remote_cost_object(const struct remote *r, struct remote_cost *cost)
{
    cost->declares = true;
    cost->fees += dsdn_storage_row_price(remote_state(r), 1);
}

uint64_t remote_cost_lock(const struct remote *r, const struct dsdn_row_object *object, uint64_t until_ms,
                          struct remote_cost *cost)
{
    const struct dsdn_state *s = remote_state(r);
    uint64_t price = 0, now_ms = payer_now(r->options.follower);
    if (dsdn_lock_price(s, dsdn_object_find(s, object->object), until_ms, now_ms, &price))
        price = dsdn_lock_estimate(s, object->declared_bytes, until_ms, now_ms);
    price = dsdn_capped_add(price, dsdn_rent_cost(s, object->declared_bytes, TRANSIT_S));
    cost->fees = dsdn_capped_add(cost->fees, price);
    return price;
}

/* The most for a transaction of so many events. */
static uint64_t gas_fee(const struct remote *r, uint32_t events)
{
    return payer_fee(&r->payer, events * payer_event_gas(dsdn_EVENT_chunk_declared, PAYLOAD_LEN));
}

/* For a pack that is declared alone, with a payment of rent. */
static uint64_t pack_fees(const struct remote *r, uint8_t copies)
{
    struct remote_cost cost = {0};
    remote_cost_pack(r, 1, copies, &cost);
    return cost.fees + gas_fee(r, 2);
}

/* Its packs, their container, the head, and the lease if that is new. */
static uint64_t commit_fees(const struct remote *r, uint8_t copies)
{
    return COMMIT_PACKS * pack_fees(r, copies) + dsdn_storage_row_price(remote_state(r), 2) +
           dsdn_row_price(remote_state(r), 1) + gas_fee(r, 4);
}

uint64_t remote_balance(const struct remote *r)
{
    return dsdn_chain_spendable(remote_state(r), r->options.key->public_key, payer_now(r->options.follower));
}

/* ---- the lease ---- */

static bool read_lease(const struct remote *r, struct dsdn_lease_now *lease)
{
    return dsdn_rent_lease(remote_state(r), r->options.key->public_key, payer_now(r->options.follower), lease);
}

static struct dsdn_rent_view view_of(const struct remote *r)
{
    return payer_rent_view(r->options.follower, r->options.key->public_key);
}

static uint64_t lacks(const struct remote *r, uint64_t bytes, uint64_t seconds)
{
    const struct dsdn_rent_view view = view_of(r);
    return dsdn_rent_needed(&view, bytes, seconds);
}

/* For renewals on protocol 2.0.0, where the grace period is the end of the lease.  Later it is a deposit, which `lacks` adds. */
static uint64_t grace_seconds(const struct dsdn_state *s)
{
    return dsdn_rent_deposits(s) ? 0 : (uint64_t)DSDN_SETTING(s, rent_grace_ms) / 1000;
}

void remote_prepay_briefly(struct remote *r)
{
    r->prepays_briefly = true;
}

static uint64_t paid_seconds(const struct remote *r)
{
    uint32_t usual_days = r->prepays_briefly ? 1 : DAYS;
    uint64_t seconds = (uint64_t)(r->options.days ? r->options.days : usual_days) * DAY_S, least = grace_seconds(remote_state(r)) + DAY_S;
    return seconds > least ? seconds : least;
}

/* The least rent with which the log accepts these declarations.  It judges a new container as if every slot had a pack. */
static uint64_t least_rent(const struct remote *r, const struct remote_cost *cost, uint64_t margin_s)
{
    uint64_t bytes = dsdn_capped_add(cost->bytes, dsdn_rent_size(0, BUCKET_SLOTS) * cost->container_copies);
    return cost->declares ? lacks(r, bytes ? bytes : 1, margin_s) : 0;
}

/* ---- the payer ---- */

static struct dsdn_renewal renewal_of(const struct remote *r)
{
    const struct dsdn_rent_view view = view_of(r);
    return dsdn_renewal_of(&view);
}

void remote_act_as_server(struct remote *r, const char *name)
{
    (void)snprintf(r->server, sizeof r->server, "%s", name);
    r->prepays_briefly = true;
}

/* No command moves tokens to it. */
static bool lives_on_draws(const struct remote *r)
{
    return r->options.rent_dir || *r->server;
}

/* The gas of a draw is due before its tokens arrive. */
static uint64_t drawable(const struct remote *r)
{
    const struct dsdn_rent_view view = view_of(r);
    return remote_balance(r) >= gas_fee(r, 1) ? dsdn_renewal_drawable(&view) : 0;
}

/* The payer has enough for the rules to renew the lease. */
static bool renews_itself(const struct remote *r)
{
    const struct dsdn_rent_view view = view_of(r);
    return !r->options.days && renewal_of(r).on &&
           lacks(r, 0, paid_seconds(r)) <= dsdn_renewal_available(&view);
}

/* Two advances of a node, and more for a gateway that reads much.  Most of the payer's tokens are left for
 * rent. */
static uint64_t read_reserve(const struct remote *r)
{
    enum { GIB_MIN = 2 * (DSDN_ADVANCE_BYTES >> 30), GIB_MAX = 8 * GIB_MIN, PAYER_SHARE = 4 };
    uint64_t gib = r->reads ? MIN(GIB_MIN + (read_payer_counts(r->reads).charged_bytes >> 30), GIB_MAX) : 0;
    uint64_t units =
        MIN(gib * dsdn_read_price(remote_state(r)), (drawable(r) + remote_balance(r)) / PAYER_SHARE);
    return r->options.read_budget ? MIN(units, r->options.read_budget) : units;
}

/* What is drawn along with spending so much.  A service refills its reserve when half of it is left. */
static uint64_t draw_for(const struct remote *r, uint64_t spent)
{
    uint64_t reserve = read_reserve(r) + SPARE_COMMITS * commit_fees(r, USUAL_COPIES) +
                       2 * gas_fee(r, 2 * REMOTE_CHANGES_MAX);
    uint64_t balance = remote_balance(r), low = lives_on_draws(r) ? reserve / 2 : 2 * gas_fee(r, 1);
    return balance >= dsdn_capped_add(spent, low)
               ? 0
               : MIN(drawable(r), dsdn_capped_add(spent, reserve) - balance);
}

int remote_fail_as_server(const struct remote *r, uint64_t needed, struct dsdn_error *error)
{
    const struct dsdn_rent_view view = view_of(r);
    const struct dsdn_renewal renewal = renewal_of(r);
    char tokens[3][CLI_TOKENS_LEN];
    uint64_t balance = remote_balance(r), left = dsdn_capped_add(balance, dsdn_capped_sub(renewal.limit, renewal.drawn));
    cli_tokens_text(needed, tokens[0]);
    if (!renewal.limited)
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "the key of %s is revoked; a new home needs a new ticket from its owner", r->server);
    if (needed > left)
        return dsdn_fail(error, DSDN_E_INCOMPLETE,
                         "%s tokens are needed, and the limit of %s in 30 days leaves %s; the owner can raise it with `dsdn backup enrol %s --limit TOKENS`",
                         tokens[0], cli_tokens_text(renewal.limit, tokens[1]), cli_tokens_text(left, tokens[2]), r->server);
    if (needed > dsdn_capped_add(balance, dsdn_renewal_available(&view)))
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "%s tokens are needed, and the account of the owner of %s has too few", tokens[0], r->server);
    return dsdn_fail(error, DSDN_E_INCOMPLETE,
                     "the tokens that this key keeps for gas are gone; unless it was stolen, the owner can refill them with `dsdn backup enrol %s --limit %s`",
                     r->server, cli_tokens_text(renewal.limit, tokens[1]));
}

static int fail_limit(const struct remote *r, struct dsdn_error *error)
{
    char tokens[CLI_TOKENS_LEN];
    if (*r->server)
        return dsdn_fail(error, DSDN_E_INCOMPLETE,
                         "the rent would exceed the limit of %s tokens in 30 days; the owner can raise it with `dsdn backup enrol %s --limit TOKENS`",
                         cli_tokens_text(renewal_of(r).limit, tokens), r->server);
    if (r->funding)
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "the service has reached its limit of %s tokens in 30 days; raise `save_limit` in dsdn.yaml",
                         cli_tokens_text(renewal_of(r).limit, tokens));
    return dsdn_fail(error, DSDN_E_INCOMPLETE,
                     "the space has reached its limit of %s tokens in 30 days; its owner can raise that with "
                     "`dsdn rent limit TOKENS`",
                     cli_tokens_text(renewal_of(r).limit, tokens));
}

static bool exceeds_limit(const struct remote *r, uint64_t bytes)
{
    const struct dsdn_rent_view view = view_of(r);
    return bytes && renewal_of(r).limited && dsdn_renewal_monthly_rent(&view, bytes) > renewal_of(r).limit;
}

static void warn_of_payer(struct remote *r)
{
    const struct dsdn_rent_view view = view_of(r);
    const struct dsdn_renewal renewal = renewal_of(r);
    if (dsdn_renewal_limit_percent(&view) >= DSDN_LIMIT_WARN_PERCENT)
        dsdn_trouble_on(r->lines, &r->near_limit, "rent", "the space has used over 80 % of its monthly limit",
                        "raise it with `dsdn rent limit TOKENS` before writes are refused");
    else
        dsdn_trouble_off(r->lines, &r->near_limit, "rent");
    if (dsdn_rent_renews(view.state) && !renewal.on && !renewal.turned_off &&
        dsdn_renewal_monthly_rent(&view, 0))
        dsdn_trouble_on(r->lines, &r->without_payer, "rent",
                        "the rent of the space does not renew from its owner's account",
                        "the owner can run `dsdn rent auto on`");
    else
        dsdn_trouble_off(r->lines, &r->without_payer, "rent");
}

uint64_t remote_refill(struct remote *r)
{
    if (r->lines) warn_of_payer(r);
    uint64_t units = r->options.rent_dir ? draw_for(r, 0) : 0;
    return units > gas_fee(r, 1) ? units : 0;
}

/* ---- payments ---- */

/* A payment includes one more day, so that most transactions need none. */
static uint64_t full_rent(const struct remote *r, uint64_t bytes)
{
    return lacks(r, bytes, paid_seconds(r)) ? lacks(r, bytes, paid_seconds(r) + DAY_S) : 0;
}

static int fail_short(const struct remote *r, const char *purpose, uint64_t needed, struct dsdn_error *error)
{
    char tokens[CLI_TOKENS_LEN], balance[CLI_TOKENS_LEN], address[ADDRESS_TEXT_LEN];
    const struct dsdn_rent_view view = view_of(r);
    const struct dsdn_renewal renewal = renewal_of(r);
    if (*r->server) return remote_fail_as_server(r, needed, error);
    bool draws = renewal.limited && remote_balance(r) >= gas_fee(r, 1);
    if (draws && needed <= remote_balance(r) + dsdn_renewal_available(&view)) return fail_limit(r, error);
    address_text(draws ? renewal.payer : r->options.key->public_key, address);
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "the space needs %s tokens %s, and has %s; run `%s`, or send tokens to %s",
                     cli_tokens_text(needed, tokens), purpose, cli_tokens_text(remote_balance(r), balance),
                     r->funding ? r->funding : "dsdn bucket fund TOKENS", address);
}

/* What keeping the date adds to `rent`.  A date within the days that are kept paid needs nothing. */
static uint64_t rent_to_keep(const struct remote *r, const struct rent_keeper *keeper, uint64_t bytes,
                             uint64_t rent)
{
    const struct dsdn_rent_view view = view_of(r);
    if (!keeper || keeper->until_ms <= view.now_ms + (paid_seconds(r) + DAY_S) * 1000) return 0;
    return dsdn_capped_sub(rent_keeper_needed(keeper, &view, bytes), rent);
}

static void log_move(struct remote *r, struct rent_keeper keeper, uint64_t after_ms)
{
    const struct dsdn_rent_view view = view_of(r);
    char dates[2][REPORT_DATE_LEN];
    uint64_t untold_ms = keeper.before_ms ? dsdn_capped_sub(r->told_ms, keeper.before_ms) : 0;
    keeper.before_ms += untold_ms;
    if (keeper.given_up) keeper.until_ms += untold_ms;
    enum rent_move move = rent_keeper_judge(&keeper, &view, after_ms);
    r->told_ms = move == RENT_KEPT ? keeper.before_ms : after_ms;
    if (move == RENT_KEPT || !r->lines) return;
    dsdn_line(
        r->lines, move == RENT_SHORTENED ? DSDN_WARN : DSDN_INFO, "rent",
        "new data makes the lease end earlier: on %s instead of %s; `dsdn rent renew --days N` extends it",
        report_date(NULL, dsdn_rent_deletion(&view, after_ms), dates[0]),
        report_date(NULL, dsdn_rent_deletion(&view, keeper.before_ms), dates[1]));
}

/* For a service, all that it writes between two deposits counts as one write.  `spare` is the balance after
 * rent and fees. */
static uint64_t keep_as_service(struct remote *r, uint64_t bytes, uint64_t rent, uint64_t spare)
{
    const struct dsdn_rent_view view = view_of(r);
    struct rent_keeper keeper = rent_keeper_begin(r->options.rent_dir, &view, true);
    if (remote_balance(r) > r->kept_balance) r->kept = 0;
    r->kept_balance = remote_balance(r);
    keeper.spent = r->kept;
    uint64_t extra = rent_to_keep(r, &keeper, bytes, rent);
    keeper.given_up = extra && !rent_keeper_allows(&keeper, &view, extra, spare);
    if (keeper.given_up) extra = 0;
    rent_keeper_save(&keeper, r->options.rent_dir, &view, 0, rent + extra);
    log_move(r, keeper, dsdn_rent_paid_until(&view, bytes, rent + extra));
    return extra;
}

int remote_rent_due(struct remote *r, const struct remote_cost *cost, struct remote_payment *payment,
                    struct dsdn_error *error)
{
    struct dsdn_lease_now lease;
    uint64_t balance = remote_balance(r), least = least_rent(r, cost, TRANSIT_S), wanted = 0;
    if (exceeds_limit(r, cost->bytes)) return fail_limit(r, error);
    if (cost->declares && !(lives_on_draws(r) && renews_itself(r))) wanted = full_rent(r, cost->bytes);
    if (wanted < least) wanted = least_rent(r, cost, DAY_S);
    uint64_t fees = cost->fees + dsdn_row_price(remote_state(r), cost->declares && !read_lease(r, &lease));
    uint64_t fees_with_rent =
        fees + payer_fee(&r->payer, cost->gas + payer_event_gas(dsdn_EVENT_rent_paid, PAYLOAD_LEN));
    fees = wanted ? fees_with_rent : fees + payer_fee(&r->payer, cost->gas);
    uint64_t drawn = draw_for(r, dsdn_capped_add(fees, least ? least_rent(r, cost, DAY_S) : 0));
    if (drawn) balance += drawn - gas_fee(r, 1);
    if (dsdn_capped_add(fees, least) > balance) return fail_short(r, "for rent and fees", dsdn_capped_add(fees, least), error);
    uint64_t most =
        MAX(least, dsdn_capped_sub(balance, fees_with_rent + r->reserved + KEPT_COMMITS * commit_fees(r, USUAL_COPIES)));
    uint64_t rent = MIN(wanted, most);
    uint64_t kept = r->options.rent_dir
                        ? keep_as_service(r, cost->bytes, rent, most - rent)
                        : MIN(rent_to_keep(r, r->options.keeper, cost->bytes, rent), most - rent);
    *payment = (struct remote_payment){
        .rent = rent + kept, .fees = kept ? fees_with_rent : fees, .drawn = drawn, .kept = kept};
    return DSDN_OK;
}

void remote_rent_paid(struct remote *r)
{
    char tokens[CLI_TOKENS_LEN];
    *(r->options.keeper ? &r->options.keeper->spent : &r->kept) += r->payment.kept;
    if (r->lines && r->payment.kept)
        dsdn_line(r->lines, DSDN_INFO, "rent", "paid %s more tokens to keep the date of the lease",
                  cli_tokens_text(r->payment.kept, tokens));
}

int remote_rent_renewal(const struct remote *r, uint64_t *units, struct dsdn_error *error)
{
    struct dsdn_lease_now lease;
    uint64_t seconds = paid_seconds(r), due_s = grace_seconds(remote_state(r)) + DAY_S / 2;
    *units = 0;
    if (due_s < seconds / 4 * 3) due_s = seconds / 4 * 3;
    if (!read_lease(r, &lease) || lease.over || !(lease.bytes || lease.declared) || !lacks(r, 0, due_s) ||
        renews_itself(r))
        return DSDN_OK;
    /* In the last days every token goes into the lease. */
    uint64_t needed = full_rent(r, 0), fee = gas_fee(r, 1), kept = lacks(r, 0, 2 * DAY_S) ? 0 : r->reserved + KEPT_COMMITS * commit_fees(r, USUAL_COPIES);
    uint64_t most = dsdn_capped_sub(remote_balance(r), fee + kept);
    *units = needed <= most ? needed : most > fee ? most : 0;
    return *units == needed ? DSDN_OK : fail_short(r, "to renew its rent", dsdn_capped_add(needed, fee + kept), error);
}

uint64_t remote_rent_surplus(const struct remote *r)
{
    const struct dsdn_state *s = remote_state(r);
    struct dsdn_lease_now lease;
    if (!read_lease(r, &lease)) return 0;
    uint64_t seconds = paid_seconds(r) + TRANSIT_S + (uint64_t)DSDN_SETTING(s, rent_grace_ms) / 1000;
    const struct dsdn_rent_view view = view_of(r);
    uint64_t surplus = dsdn_capped_sub(
        lease.left,
        dsdn_rent_forecast(&view, lease.bytes > lease.declared ? lease.bytes : lease.declared, seconds));
    return surplus < lease.spare ? surplus : lease.spare;
}

/* ---- writes that are yet to come ---- */

/* Packs are assumed to be full. */
static struct fill_plan plan_write(uint64_t bytes, const struct bucket_settings *settings)
{
    uint64_t full = settings->features.volume_size;
    return fill_plan_of(&(struct volume_policy){.min = VOLUME_MIN, .full = full ? full : BUCKET_VOLUME_SIZE_MAX}, bytes);
}

struct write_cost {
    struct remote_cost total; /* `fees` includes gas */
    uint64_t chunks, rows;
};

static void add_chunks(const struct remote *r, uint64_t chunks, uint8_t copies, struct write_cost *cost)
{
    cost->total.fees = dsdn_capped_add(cost->total.fees, dsdn_capped_mul(chunks, pack_fees(r, copies)));
    cost->chunks += chunks;
    cost->rows += chunks * (2U + copies);
}

static void add_volumes(const struct remote *r, uint64_t volumes, uint64_t bytes, const struct bucket_settings *settings, struct write_cost *cost)
{
    const struct bucket_erasure code = settings->features.erasure;
    unsigned pieces = code.data + code.parity;
    add_chunks(r, volumes * (pieces ? pieces : 1), pieces ? 1 : settings->copies, cost);
    cost->total.fees = dsdn_capped_add(cost->total.fees, dsdn_capped_mul(volumes, dsdn_storage_row_price(remote_state(r), 1)));
    cost->rows += volumes;
    cost->total.bytes = dsdn_capped_add(cost->total.bytes, pieces ? dsdn_capped_mul(bytes / code.data + volumes * DSDN_RENT_LEAST, pieces)
                                                                  : dsdn_capped_mul(bytes, settings->copies));
}

/* The plan counts every pack, and the commits share a container. */
static void add_commits(const struct remote *r, uint64_t commits, const struct bucket_settings *settings, struct write_cost *cost)
{
    enum { OBJECT_ROWS = 2, MOVE_EVENTS = 2 };
    uint8_t copies = bucket_copies(settings);
    uint64_t fees = dsdn_storage_row_price(remote_state(r), OBJECT_ROWS) + commits * gas_fee(r, MOVE_EVENTS);
    add_chunks(r, commits, copies, cost);
    cost->total.fees = dsdn_capped_add(cost->total.fees, fees);
    cost->total.bytes = dsdn_capped_add(cost->total.bytes, commits * DSDN_RENT_LEAST * copies);
    cost->rows++;
}

static struct write_cost cost_of_write(const struct remote *r, uint64_t bytes, const struct bucket_settings *settings)
{
    const struct fill_plan plan = plan_write(bytes, settings);
    uint8_t copies = bucket_copies(settings);
    struct write_cost cost = {.total = {.bytes = dsdn_capped_mul(plan.loose_bytes, copies), .container_copies = copies, .declares = true}};
    add_commits(r, plan.commits, settings, &cost);
    add_chunks(r, plan.loose_packs, copies, &cost);
    add_volumes(r, plan.volumes, bytes - plan.loose_bytes, settings, &cost);
    return cost;
}

struct remote_quote remote_quote(const struct remote *r, uint64_t bytes, const struct bucket_settings *settings)
{
    const struct write_cost write = cost_of_write(r, bytes, settings);
    const struct remote_cost cost = write.total;
    uint8_t copies = bucket_copies(settings);
    uint64_t least = least_rent(r, &cost, 2 * DAY_S), full = full_rent(r, cost.bytes);
    uint64_t reserve = KEPT_COMMITS * commit_fees(r, copies > USUAL_COPIES ? copies : USUAL_COPIES);
    return (struct remote_quote){.rent = least > full ? least : full,
                                 .fees = dsdn_capped_add(cost.fees, reserve),
                                 .reserve = reserve,
                                 .deposit = dsdn_row_deposit(remote_state(r), write.rows),
                                 .chunks = write.chunks,
                                 .spare = SPARE_COMMITS * commit_fees(r, copies),
                                 .days = paid_seconds(r) / DAY_S,
                                 .bytes = cost.bytes};
}

/* New data shortens the lease of all data, so it is refused well before the log would refuse it. */
static int afford(void *self, uint64_t bytes, const struct bucket_settings *settings, struct dsdn_error *error)
{
    const struct remote *r = self;
    if (!r->options.key) return dsdn_fail(error, DSDN_E_INCOMPLETE, "there is no key to pay with");
    struct remote_cost cost = cost_of_write(r, bytes, settings).total;
    cost.fees += pack_fees(r, bucket_copies(settings)); /* the index may get a pack of its own */
    uint64_t least = least_rent(r, &cost, DAY_S), prudent = bytes ? lacks(r, cost.bytes, paid_seconds(r) / 2) : 0;
    const struct dsdn_rent_view view = view_of(r);
    if (bytes && exceeds_limit(r, dsdn_capped_add(cost.bytes, (uint64_t)BUCKET_PACK_MAX * bucket_copies(settings))))
        return fail_limit(r, error); /* deletions need room too */
    uint64_t needed = dsdn_capped_add(cost.fees, MAX(least, prudent));
    if (needed <= remote_balance(r) + dsdn_renewal_available(&view))
        needed = cost.fees + least; /* the limit does not stop renewals */
    if (bytes) needed = dsdn_capped_add(needed, r->reserved);
    return needed <= remote_balance(r) + drawable(r) ? DSDN_OK
                                                     : fail_short(r, "for rent and fees", needed, error);
}

static void read_prices(void *self, uint32_t size, uint8_t copies, uint64_t *rent_per_day, uint64_t *fees)
{
    const struct remote *r = self;
    *rent_per_day = dsdn_rent_cost(remote_state(r), dsdn_rent_size(size, 1) * copies, DAY_S);
    *fees = pack_fees(r, copies);
}

static uint64_t price_download(void *self, uint32_t size)
{
    return dsdn_mul_div_up(dsdn_read_price(remote_state(self)), size, UINT64_C(1) << 30);
}

/* ---- locks ---- */

/* A new lock also pays for the grace period. */
static uint64_t lock_price(void *self, uint64_t bytes, uint64_t locked_ms, uint64_t until_ms)
{
    const struct remote *r = self;
    const struct dsdn_state *s = remote_state(r);
    uint64_t ms = locked_ms ? dsdn_capped_sub(until_ms, locked_ms)
                            : dsdn_capped_sub(until_ms, payer_now(r->options.follower)) + (uint64_t)DSDN_SETTING(s, rent_grace_ms);
    return dsdn_rent_cost(s, bytes, ms / 1000 + TRANSIT_S);
}

static uint64_t lock_volume_price(void *self, const struct bucket_id *bucket, uint64_t volume, uint64_t until_ms)
{
    const struct remote *r = self;
    const struct dsdn_state *s = remote_state(r);
    struct remote_cost cost = {0};
    uint8_t name[32];
    bucket_volume_name(bucket, volume, name);
    uint32_t row = dsdn_query_object(s, bucket->owner, name);
    return row == DSDN_NO_ROW ? 0 : dsdn_capped_add(remote_cost_lock(r, dsdn_object_at(s, row), until_ms, &cost), gas_fee(r, 1));
}

static void reserve_for_locks(void *self, uint64_t units)
{
    ((struct remote *)self)->reserved = units;
}

static int afford_lock(void *self, uint64_t units, struct dsdn_error *error)
{
    const struct remote *r = self;
    uint64_t needed = dsdn_capped_add(units, r->reserved), balance = remote_balance(r);
    return needed <= balance || needed <= balance + drawable(r) ? DSDN_OK : fail_short(r, "to pay for locks in advance", needed, error);
}

void remote_rent_open(struct remote *r)
{
    r->calls.lock_price = lock_price;
    r->calls.lock_volume_price = lock_volume_price;
    r->calls.reserve = reserve_for_locks;
    r->calls.afford_lock = afford_lock;
    r->calls.afford = afford;
    r->calls.prices = read_prices;
    r->calls.read_price = price_download;
}

/* ---- figures ---- */

void remote_status(const struct remote *r, struct remote_status *status)
{
    struct dsdn_lease_now lease;
    *status = (struct remote_status){.balance = remote_balance(r),
                                     .commit_fees = pack_fees(r, USUAL_COPIES) +
                                                    dsdn_row_price(remote_state(r), 1) + gas_fee(r, 1),
                                     .transactions = r->transactions,
                                     .fetched_bytes = r->fetched_bytes,
                                     .pushed_bytes = r->pushed_bytes,
                                     .trouble = r->trouble};
    const struct dsdn_renewal renewal = renewal_of(r);
    const struct dsdn_rent_view view = view_of(r);
    status->reads = read_payer_counts(r->reads);
    status->limit = renewal.limited ? renewal.limit : 0;
    status->limit_percent = dsdn_renewal_limit_percent(&view);
    status->paid_bytes = read_lease(r, &lease) && !lease.over ? lease.bytes : 0;
}

static struct remote_dates dates_by(const struct remote *r, const struct forecast *f)
{
    const struct dsdn_rent_view view = forecast_view(f, r->options.key->public_key);
    const struct dsdn_rent_member *member = dsdn_rent_member(view.pool, view.owner);
    struct dsdn_lease_now lease;
    bool pays_rent = dsdn_rent_foresee(&view, &lease) && lease.bytes && !lease.over;
    if (!pays_rent && !dsdn_rent_unlocked_bytes(&view, UINT64_MAX)) return (struct remote_dates){UINT64_MAX, UINT64_MAX};
    const struct dsdn_rent_budget budget = {
        .units = remote_balance(r),
        .write_fees = member ? member->per_day : 0,
        .renewal_fees = dsdn_mul_div(gas_fee(r, 1), (uint64_t)RENEWALS * DAY_S, paid_seconds(r))};
    uint64_t alone_ms = dsdn_rent_funded_until(&view, &budget);
    /* Writes stop with the account, however much rent is prepaid. */
    uint64_t with_payer_ms = budget.write_fees ? MIN(lease.arrears_ms, f->empty_ms) : lease.arrears_ms;
    return (struct remote_dates){lease.arrears_ms, renewal_of(r).on ? MAX(alone_ms, with_payer_ms) : alone_ms};
}

struct remote_dates remote_dates(struct remote *r)
{
    enum { FREE_ROWS = 256, FETCHED_ROW_MS = 100, SCANNED_ROWS_A_MS = 10 };
    const struct follower *follower = r->options.follower;
    const uint8_t *key = r->options.key->public_key;
    if (clock_ticks() < r->dates_due_ms) return r->dates;
    const struct dsdn_renewal renewal = renewal_of(r);
    const struct forecast_hints hints = {
        .reader = key, .reads_per_day = read_days_average(r->options.rent_dir, key, payer_now(follower))};
    struct forecast f;
    if (renewal.on && !light_try_paid(follower, renewal.payer))
        (void)light_try_table(follower, dsdn_TABLE_renewal, NULL); /* the table shows the services too */
    forecast_open(&f, follower, key, &hints);
    r->dates = dates_by(r, &f);
    uint64_t rows = dsdn_capped_sub(f.rows, FREE_ROWS);
    r->dates_due_ms = clock_ticks() + (follower->light ? rows * FETCHED_ROW_MS : rows / SCANNED_ROWS_A_MS);
    forecast_close(&f);
    return r->dates;
}
