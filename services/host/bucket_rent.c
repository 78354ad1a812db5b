/* bucket_rent.c: what a space pays for its packs and its lease.  Amounts are base units. */
#include "services/host/bucket_remote_private.h"

#include "roles/amount.h"
#include "roles/chain/queries.h"
#include "roles/dsdn.h"
#include "roles/gas/queries.h"
#include "roles/rent/queries.h"
#include "sinks/buckets/entry.h"
#include "views/tokens.h"

enum {
    DAY_S = 86400,
    DAYS = 30,
    TRANSIT_S = 3600,   /* rent runs on while a transaction is on its way */
    PAYLOAD_LEN = 120,  /* none of a space's events is longer */
    COMMIT_PACKS = 2,   /* the last one with data, and the one with the index */
    PACKS_A_COMMIT = 8, /* in a long write */
    KEPT_COMMITS = 2,   /* their fees never go into the lease, so that the owner can still delete */
    SPARE_COMMITS = 16,
    USUAL_COPIES = 3,
};

/* ---- fees ---- */

static uint64_t row_fees(const struct dsdn_state *s, uint64_t rows)
{
    return dsdn_rows_priced(s) ? dsdn_capped_mul(rows, (uint64_t)DSDN_SETTING(s, row_fee)) : 0;
}

void remote_cost_pack(const struct remote *r, uint32_t size, uint8_t copies, struct remote_cost *cost)
{
    const struct dsdn_state *s = remote_state(r);
    cost->declares = true;
    cost->bytes += dsdn_rent_size(size, 1) * copies;
    cost->fees += row_fees(s, 2u + copies) + dsdn_proof_fee(s) * copies; /* the chunk, its slot and its replicas */
}

void remote_cost_object(const struct remote *r, struct remote_cost *cost)
{
    cost->declares = true;
    cost->fees += row_fees(remote_state(r), 1);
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
    return COMMIT_PACKS * pack_fees(r, copies) + row_fees(remote_state(r), 3) + gas_fee(r, 4);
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

static uint64_t lacks(const struct remote *r, uint64_t bytes, uint64_t seconds)
{
    const struct dsdn_rent_view view = payer_rent_view(r->options.follower, r->options.key->public_key);
    return dsdn_rent_needed(&view, bytes, seconds);
}

/* The log takes no declaration for a lease that ends sooner.  From protocol 3.0.0 on that time is a deposit, which `lacks` adds. */
static uint64_t grace_seconds(const struct dsdn_state *s)
{
    return dsdn_rent_deposits(s) ? 0 : (uint64_t)DSDN_SETTING(s, rent_grace_ms) / 1000;
}

static uint64_t paid_seconds(const struct remote *r)
{
    uint64_t seconds = (uint64_t)(r->options.days ? r->options.days : DAYS) * DAY_S, least = grace_seconds(remote_state(r)) + DAY_S;
    return seconds > least ? seconds : least;
}

/* The least rent with which the log accepts these declarations.  It judges a new container as if every slot had a pack. */
static uint64_t least_rent(const struct remote *r, const struct remote_cost *cost, uint64_t margin_s)
{
    uint64_t bytes = dsdn_capped_add(cost->bytes, dsdn_rent_size(0, BUCKET_SLOTS) * cost->container_copies);
    return cost->declares ? lacks(r, bytes ? bytes : 1, grace_seconds(remote_state(r)) + margin_s) : 0;
}

/* A payment includes one more day, so that most transactions need none. */
static uint64_t full_rent(const struct remote *r, uint64_t bytes)
{
    return lacks(r, bytes, paid_seconds(r)) ? lacks(r, bytes, paid_seconds(r) + DAY_S) : 0;
}

static int fail_short(const struct remote *r, const char *purpose, uint64_t needed, struct dsdn_error *error)
{
    char tokens[CLI_TOKENS_LEN], balance[CLI_TOKENS_LEN], key[65];
    dsdn_hex_encode(r->options.key->public_key, 32, key);
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "the space needs %s tokens %s, and has %s; run `dsdn bucket fund TOKENS`, or send tokens to %s",
                     cli_tokens_text(needed, tokens), purpose, cli_tokens_text(remote_balance(r), balance), key);
}

int remote_rent_due(const struct remote *r, const struct remote_cost *cost, uint64_t *units, struct dsdn_error *error)
{
    struct dsdn_lease_now lease;
    uint64_t balance = remote_balance(r), least = least_rent(r, cost, TRANSIT_S), wanted = cost->declares ? full_rent(r, cost->bytes) : 0;
    if (wanted < least) wanted = least_rent(r, cost, DAY_S);
    uint64_t fees = cost->fees + row_fees(remote_state(r), cost->declares && !read_lease(r, &lease));
    fees += payer_fee(&r->payer, cost->gas + (wanted ? payer_event_gas(dsdn_EVENT_rent_paid, PAYLOAD_LEN) : 0));
    if (dsdn_capped_add(fees, least) > balance) return fail_short(r, "for rent and fees", dsdn_capped_add(fees, least), error);
    uint64_t most = dsdn_capped_sub(balance - fees, KEPT_COMMITS * commit_fees(r, USUAL_COPIES));
    if (most < least) most = least;
    *units = wanted < most ? wanted : most;
    return DSDN_OK;
}

int remote_rent_renewal(const struct remote *r, uint64_t *units, struct dsdn_error *error)
{
    struct dsdn_lease_now lease;
    uint64_t seconds = paid_seconds(r), due_s = grace_seconds(remote_state(r)) + DAY_S / 2;
    *units = 0;
    if (due_s < seconds / 4 * 3) due_s = seconds / 4 * 3;
    if (!read_lease(r, &lease) || lease.over || !(lease.bytes || lease.declared) || !lacks(r, 0, due_s)) return DSDN_OK;
    /* In the last days every token goes into the lease. */
    uint64_t needed = full_rent(r, 0), fee = gas_fee(r, 1), kept = lacks(r, 0, 2 * DAY_S) ? 0 : KEPT_COMMITS * commit_fees(r, USUAL_COPIES);
    uint64_t most = dsdn_capped_sub(remote_balance(r), fee + kept);
    *units = needed <= most ? needed : most > fee ? most : 0;
    return *units == needed ? DSDN_OK : fail_short(r, "to renew its rent", dsdn_capped_add(needed, fee + kept), error);
}

uint64_t remote_rent_surplus(const struct remote *r)
{
    const struct dsdn_state *s = remote_state(r);
    struct dsdn_lease_now lease;
    if (!read_lease(r, &lease)) return 0;
    uint64_t seconds = paid_seconds(r) + TRANSIT_S + (uint64_t)DSDN_SETTING(s, rent_grace_ms) / 1000 - grace_seconds(s);
    uint64_t surplus = dsdn_capped_sub(lease.left, dsdn_rent_cost(s, lease.bytes > lease.declared ? lease.bytes : lease.declared, seconds));
    return surplus < lease.spare ? surplus : lease.spare;
}

/* ---- writes that are yet to come ---- */

/* It assumes full packs.  `fees` includes gas. */
static struct remote_cost cost_of_write(const struct remote *r, uint64_t bytes, uint8_t copies)
{
    uint64_t packs = bytes / BUCKET_PACK_MAX, commits = 1 + packs / PACKS_A_COMMIT;
    return (struct remote_cost){
        .bytes = dsdn_capped_mul(dsdn_capped_add(bytes, commits * COMMIT_PACKS * DSDN_RENT_LEAST), copies),
        .container_copies = copies,
        .declares = true,
        .fees = dsdn_capped_add(dsdn_capped_mul(packs, pack_fees(r, copies)), dsdn_capped_mul(commits, commit_fees(r, copies)))};
}

struct remote_quote remote_quote(const struct remote *r, uint64_t bytes, uint8_t copies)
{
    const struct remote_cost cost = cost_of_write(r, bytes, copies);
    uint64_t least = least_rent(r, &cost, 2 * DAY_S), full = full_rent(r, cost.bytes);
    return (struct remote_quote){.rent = least > full ? least : full,
                                 .fees = dsdn_capped_add(cost.fees, KEPT_COMMITS * commit_fees(r, copies > USUAL_COPIES ? copies : USUAL_COPIES)),
                                 .spare = SPARE_COMMITS * commit_fees(r, copies),
                                 .days = paid_seconds(r) / DAY_S};
}

/* New data shortens the lease of all data, so it is refused well before the log would refuse it. */
static int afford(void *self, uint64_t bytes, uint8_t copies, struct dsdn_error *error)
{
    const struct remote *r = self;
    if (!r->options.key) return dsdn_fail(error, DSDN_E_INCOMPLETE, "there is no key to pay with");
    const struct remote_cost cost = cost_of_write(r, bytes, copies);
    uint64_t least = least_rent(r, &cost, DAY_S), prudent = bytes ? lacks(r, cost.bytes, paid_seconds(r) / 2) : 0;
    uint64_t needed = dsdn_capped_add(cost.fees, least > prudent ? least : prudent);
    return needed <= remote_balance(r) ? DSDN_OK : fail_short(r, "for rent and fees", needed, error);
}

static void read_prices(void *self, uint32_t size, uint8_t copies, uint64_t *rent_per_day, uint64_t *fees)
{
    const struct remote *r = self;
    *rent_per_day = dsdn_rent_cost(remote_state(r), dsdn_rent_size(size, 1) * copies, DAY_S);
    *fees = pack_fees(r, copies);
}

void remote_rent_open(struct remote *r)
{
    r->calls.afford = afford;
    r->calls.prices = read_prices;
}

void remote_status(const struct remote *r, struct remote_status *status)
{
    struct dsdn_lease_now lease;
    *status = (struct remote_status){.balance = remote_balance(r),
                                     .lease_ms = UINT64_MAX,
                                     .deletion_ms = UINT64_MAX,
                                     .funded_ms = UINT64_MAX,
                                     .transactions = r->transactions,
                                     .fetched_bytes = r->fetched_bytes,
                                     .pushed_bytes = r->pushed_bytes,
                                     .trouble = r->trouble};
    if (!read_lease(r, &lease) || !lease.bytes || lease.over) return;
    uint64_t daily = dsdn_rent_cost(remote_state(r), lease.bytes, DAY_S);
    status->paid_bytes = lease.bytes;
    status->lease_ms = lease.arrears_ms;
    status->deletion_ms = lease.deletion_ms;
    if (daily) status->funded_ms = dsdn_capped_add(lease.arrears_ms, dsdn_capped_mul(dsdn_capped_sub(status->balance, lease.debt) / daily, DSDN_DAY_MS));
}
