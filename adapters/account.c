#include "adapters/account.h"

#include "adapters/celestia/cost.h"
#include "adapters/celestia/json_objects.h"
#include "adapters/celestia/rpc.h"

#include <stdlib.h>

enum {
    POLL_MS = 15000,
    KNOWN_MS = 300000,
    SHORTEST_MS = 300000, /* a burst just after the start is spread over this time */
    DAY_S = 86400,
    DAY_MS = 1000 * DAY_S,
    IDLE_BATCH_BYTES = 289, /* an idle coordinator posts an empty batch every minute */
    IDLE_BATCHES_A_DAY = 1440
};

_Static_assert(DSDN_SPENDING_USUAL_PRICE == DSDN_PRICE_MIN && DSDN_SPENDING_PRICE_LIMIT == DSDN_PRICE_MAX, "those of Celestia");

/* ---- the estimate ---- */

static uint64_t scaled(uint64_t value, uint64_t factor, uint64_t divisor)
{
    __extension__ unsigned __int128 result = (unsigned __int128)value * factor / divisor;
    return result > INT64_MAX ? INT64_MAX : (uint64_t)result;
}

enum { SHARE_BYTES = 482 };
/* A submission, with a share for the batch's header and one for rounding up. */
enum { BATCH_GAS = DSDN_GAS_FIXED + DSDN_GAS_BLOB + 2 * DSDN_GAS_SHARE };

uint64_t dsdn_spending_for(uint64_t bytes, bool alone, uint64_t price_nano)
{
    const uint64_t gas = scaled(bytes, DSDN_GAS_SHARE, SHARE_BYTES) + (alone ? BATCH_GAS : 0);
    return dsdn_celestia_fee(gas, price_nano ? price_nano : DSDN_PRICE_MIN);
}

uint64_t dsdn_spending_buys(uint64_t utia, uint64_t price_nano)
{
    const uint64_t gas = scaled(utia, 1000000000, price_nano ? price_nano : DSDN_PRICE_MIN);
    return gas > BATCH_GAS ? scaled(gas - BATCH_GAS, SHARE_BYTES, DSDN_GAS_SHARE) : 0;
}

void dsdn_spending_note(struct dsdn_spending *s, uint64_t balance_utia, uint64_t now_ms)
{
    if (s->read_ms && balance_utia <= s->balance_utia) { /* a deposit hides what was spent meanwhile */
        s->spent_utia += s->balance_utia - balance_utia;
        s->during_ms += now_ms - s->read_ms;
    }
    if (s->during_ms > DAY_MS) {
        s->spent_utia /= 2;
        s->during_ms /= 2;
    }
    s->balance_utia = balance_utia;
    s->read_ms = now_ms;
}

bool dsdn_spending_known(const struct dsdn_spending *s, uint64_t now_ms)
{
    return s->read_ms && now_ms - s->read_ms <= KNOWN_MS;
}

uint64_t dsdn_spending_daily(const struct dsdn_spending *s)
{
    uint64_t idle = dsdn_celestia_estimate(IDLE_BATCH_BYTES, IDLE_BATCHES_A_DAY, 1, DSDN_PRICE_MIN);
    uint64_t measured = scaled(s->spent_utia, DAY_MS, s->during_ms < SHORTEST_MS ? SHORTEST_MS : s->during_ms);
    return measured > idle ? measured : idle;
}

uint64_t dsdn_spending_runway_s(const struct dsdn_spending *s)
{
    return scaled(s->balance_utia, DAY_S, dsdn_spending_daily(s));
}

/* ---- requests ---- */

static bool open_endpoint(struct dsdn_celestia_account *a, const struct dsdn_primary_options *node)
{
    const struct dsdn_endpoint_options options = {.url = node->url, .token_file = node->token_file, .without_token = node->without_token};
    if (!a->endpoint) a->endpoint = malloc(sizeof *a->endpoint);
    if (!a->endpoint || dsdn_endpoint_open(a->endpoint, &options, NULL)) return false;
    if (!dsdn_rpc_new(&(struct dsdn_rpc_options){.connections = 1, .seed = 1}, &a->rpc, NULL)) return true;
    dsdn_endpoint_close(a->endpoint);
    a->rpc = NULL;
    return false;
}

static void ask(struct dsdn_celestia_account *a)
{
    const struct dsdn_view no_parameters = {(const uint8_t *)"[]", 2};
    if (dsdn_rpc_start(a->rpc, a->endpoint, DSDN_CELESTIA_BALANCE, no_parameters, 0, 0, &a->call, NULL)) a->call = NULL;
}

void dsdn_celestia_account_turn(struct dsdn_celestia_account *a, const struct dsdn_primary_options *node, uint64_t now_ms)
{
    struct dsdn_balance balance;
    if (!a->call && now_ms >= a->due_ms) {
        a->due_ms = now_ms + POLL_MS;
        if (a->rpc || open_endpoint(a, node)) ask(a);
    }
    const struct dsdn_rpc_end *end = a->call && !dsdn_rpc_run(a->rpc, 0, NULL) ? dsdn_rpc_done(a->call) : NULL;
    if (!end) return;
    if (end->meaning.answer == DSDN_DA_PRESENT && !dsdn_json_read_balance(end->result, &balance, NULL))
        dsdn_spending_note(&a->spending, balance.amount, now_ms);
    dsdn_rpc_end_call(a->rpc, a->call);
    a->call = NULL;
}

void dsdn_celestia_account_close(struct dsdn_celestia_account *a)
{
    if (a->rpc) {
        dsdn_rpc_end_call(a->rpc, a->call);
        dsdn_rpc_free(a->rpc);
        dsdn_endpoint_close(a->endpoint);
    }
    free(a->endpoint);
    *a = (struct dsdn_celestia_account){.rpc = NULL};
}
