/* balance.c: the commands `address` and `balance`. */
#include "products/phantom/apps/wallet/wallet.h"

#include <inttypes.h>
#include <stdlib.h>

static int shared_address(struct wallet *w, struct phantom_address *address, struct dsdn_error *error)
{
    struct phantom_policy policy;
    char *text;
    size_t len;
    int rc = wallet_text_argument(w->o->policy, 4 * (size_t)PHANTOM_POLICY_MAX, &text, &len, error);
    if (!rc) rc = phantom_policy_parse(&policy, text, len, error);
    free(text);
    if (rc) return rc;
    if (phantom_policy_is_open(&policy))
        fputs("Warning: this policy can hold without a signature or a preimage. Anybody who knows it can then spend the coins.\n", stderr);
    if (!phantom_book_find(&w->book, policy.lock))
        fputs("Keep the text of this policy with your seed. The seed alone can neither find nor spend its "
              "coins.\n",
              stderr);
    *address = (struct phantom_address){.shard = (uint8_t)w->o->shard, .kind = policy.kind};
    memcpy(address->lock, policy.lock, 32);
    return phantom_book_add_policy(&w->book, &policy, error);
}

int wallet_new_address(struct wallet *w, struct phantom_address *address, struct dsdn_error *error)
{
    int rc = 0;
    if (w->o->policy && w->o->silent)
        rc = dsdn_fail(error, DSDN_E_USAGE, "an address with --policy cannot be --silent");
    else if (w->o->policy)
        rc = shared_address(w, address, error);
    else if (w->o->silent)
        phantom_book_silent_address(&w->book, (uint8_t)w->o->shard, address);
    else
        phantom_book_issue(&w->book, PHANTOM_CHAIN_RECEIVE, (uint8_t)w->o->shard, address);
    return rc ? rc : wallet_save(w, error);
}

int wallet_address(struct wallet *w, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    struct phantom_address address;
    char text[PHANTOM_ADDRESS_CAP];
    (void)arguments;
    int rc = wallet_new_address(w, &address, error);
    if (rc) return rc;
    phantom_address_format(&address, text);
    return keyring_print_line(&w->o->keyring, "address", text, error);
}

enum total { SPENDABLE, IMMATURE, PAYOUTS, SHARED, BONDED, TOTAL_CNT };
static const char *const total_names[TOTAL_CNT] = {"spendable", "immature", "payouts", "shared", "bonded"};

static enum total total_of(const struct wallet *w, const struct wallet_coin *coin)
{
    if (coin->chain == PHANTOM_CHAIN_SHARED) return SHARED;
    if (coin->chain == PHANTOM_CHAIN_PAYOUT) return PAYOUTS;
    return wallet_is_mature(w, coin) ? SPENDABLE : IMMATURE;
}

static void write_json(const struct wallet *w, const uint64_t totals[TOTAL_CNT], const struct wallet_seat *seats,
                       size_t seat_cnt, struct dsdn_text *t)
{
    for (int total = 0; total < TOTAL_CNT; total++) dsdn_text_member_decimal(t, total_names[total], totals[total]);
    dsdn_text_member_decimal(t, "index", w->shards[PHANTOM_HUB].index);
    dsdn_text_key(t, "coins");
    dsdn_text_open(t, '[');
    for (size_t i = 0; i < w->coin_cnt; i++) {
        dsdn_text_open(t, '{');
        dsdn_text_member_u64(t, "shard", w->coins[i].shard);
        phantom_coin_members(&w->coins[i].coin, t);
        dsdn_text_member_decimal(t, "mature_at", w->coins[i].mature_at);
        dsdn_text_member_string(t, "chain", phantom_chain_names[w->coins[i].chain]);
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, ']');
    dsdn_text_key(t, "seats");
    dsdn_text_open(t, '[');
    for (size_t i = 0; i < seat_cnt; i++) {
        dsdn_text_open(t, '{');
        dsdn_text_member_hex(t, "seat", seats[i].keys.seat, 32);
        dsdn_text_member_decimal(t, "bond", seats[i].bond);
        dsdn_text_key(t, "leaving");
        dsdn_text_bool(t, seats[i].leaving);
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, ']');
}

static void write_text(const struct wallet *w, const uint64_t totals[TOTAL_CNT], const struct wallet_seat *seats,
                       size_t seat_cnt, struct dsdn_text *t)
{
    static const struct wallet_source own = {.role = PHANTOM_ROLE_WALLET};
    uint64_t next_mature = UINT64_MAX;
    for (size_t i = 0; i < w->coin_cnt; i++)
        if (total_of(w, &w->coins[i]) == IMMATURE && w->coins[i].mature_at < next_mature) next_mature = w->coins[i].mature_at;
    for (int total = 0; total < TOTAL_CNT; total++) {
        if (total != SPENDABLE && !totals[total]) continue;
        dsdn_text_format(t, "%-10s %s PC", total_names[total], phantom_amount(totals[total]).text);
        if (total == IMMATURE)
            dsdn_text_format(t, " (the first at anchor %" PRIu64 "; now %" PRIu64 ")", next_mature, w->shards[PHANTOM_HUB].index);
        dsdn_text_format(t, "\n");
        if (total != SPENDABLE || wallet_spendable(w, &own, PHANTOM_HUB) == totals[SPENDABLE]) continue;
        for (uint32_t shard = 0; shard < PHANTOM_SHARDS_MAX; shard++) {
            uint64_t sum = wallet_spendable(w, &own, shard);
            if (sum) dsdn_text_format(t, "  shard %-2u %s PC\n", shard, phantom_amount(sum).text);
        }
    }
    for (size_t i = 0; i < seat_cnt; i++) {
        char key[65];
        dsdn_hex_encode(seats[i].keys.seat, 32, key);
        dsdn_text_format(t, "  seat %s %s PC%s\n", key, phantom_amount(seats[i].bond).text, seats[i].leaving ? " (unbonding)" : "");
    }
}

static bool has_at_least(const struct wallet *w, const void *goal)
{
    uint64_t sum = 0;
    for (size_t i = 0; i < w->coin_cnt; i++)
        if (total_of(w, &w->coins[i]) == SPENDABLE) sum += w->coins[i].coin.value;
    return sum >= *(const uint64_t *)goal;
}

int wallet_balance(struct wallet *w, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    struct wallet_seat *seats = NULL;
    size_t seat_cnt = 0;
    (void)arguments;
    if (w->o->rescan) memset(w->book.scanned, 0, sizeof w->book.scanned);
    int rc = wallet_sync(w, error);
    if (!rc) wallet_warn_of_record(w);
    wallet_release(w);
    const bool is_partial = !rc && (wallet_warn_of_unseen_shards(w) || w->unscanned);
    if (!rc) rc = wallet_await(w, has_at_least, &w->o->at_least, "the spendable balance did not reach --at-least", error);
    if (!rc) rc = wallet_seats(w, &seats, &seat_cnt, error);
    if (!rc) {
        uint64_t totals[TOTAL_CNT] = {0};
        struct dsdn_text text;
        for (size_t i = 0; i < w->coin_cnt; i++) totals[total_of(w, &w->coins[i])] += w->coins[i].coin.value;
        for (size_t i = 0; i < seat_cnt; i++) totals[BONDED] += seats[i].bond;
        keyring_begin(&w->o->keyring, &text);
        (w->o->keyring.json ? write_json : write_text)(w, totals, seats, seat_cnt, &text);
        rc = keyring_print(&w->o->keyring, &text, error);
    }
    free(seats);
    if (rc || !is_partial || w->o->at_least) return rc; /* more coins cannot make that false */
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "this balance may lack coins; use a node without --light");
}
