/* sync.c: what the wallet reads from a node.  A node that lies can hide coins or invent them, but a transaction
 * repeats what it spends, so it cannot make the wallet lose any. */
#include "products/phantom/apps/wallet/events.h"

#include "log/array.h"
#include "net/clock.h"

#include <stdlib.h>

#define LOCKS_PER_REQUEST 200u
#define GET               json_object_get

struct phantom_fields wallet_fetch(struct wallet *w, const char *path, struct dsdn_error *error)
{
    return (struct phantom_fields){"unexpected response of the node", error, phantom_client_get(&w->node, path, error)};
}

static int read_status(struct wallet *w, struct dsdn_error *error)
{
    struct phantom_fields f = wallet_fetch(w, "/status", error);
    uint8_t network[32];
    phantom_field_hex(&f, w->node.response.root, "network", network, 32);
    const json_t *shards = phantom_field_list(&f, w->node.response.root, "shards", PHANTOM_SHARDS_MAX);
    memset(w->shards, 0, sizeof w->shards);
    for (size_t i = 0; i < json_array_size(shards); i++) {
        const json_t *entry = json_array_get(shards, i);
        uint32_t shard = phantom_field_number(&f, entry, "shard", PHANTOM_SHARDS_MAX - 1);
        w->shards[shard].followed = true;
        w->shards[shard].index = phantom_field_decimal(&f, entry, "index", UINT64_MAX);
        w->shards[shard].first = phantom_field_decimal(&f, entry, "first", UINT64_MAX);
        phantom_field_hex(&f, entry, "genesis", w->shards[shard].genesis, 32);
    }
    if (f.rc) return f.rc;
    if (!dsdn_zero32(w->book.network) && !dsdn_equal32(w->book.network, network)) {
        if (!w->o->rescan)
            return dsdn_fail(error, DSDN_E_WRONG_GENESIS,
                             "this wallet was last used on another network than the node's; `balance --rescan` moves it to this one");
        /* A wallet that is restored on this network would not search beyond the keys that only the other one has used. */
        for (enum phantom_chain chain = 0; chain < PHANTOM_BOOK_CHAINS; chain++) w->book.chains[chain].issued = 0;
    }
    memcpy(w->book.network, network, 32);
    return 0;
}

int wallet_check_network(struct wallet *w, const struct phantom_draft *draft, struct dsdn_error *error)
{
    struct dsdn_error ignored = DSDN_ERROR_INIT;
    if (read_status(w, &ignored) || !w->shards[draft->shard].followed || dsdn_equal32(draft->genesis, w->shards[draft->shard].genesis)) return 0;
    return dsdn_fail(error, DSDN_E_WRONG_GENESIS, "the draft is for another network than the node's; name a node of its network with --node");
}

static int read_profile(struct wallet *w, struct dsdn_error *error)
{
    struct phantom_fields f = wallet_fetch(w, "/shards/0/tables/profile", error);
    const json_t *row = json_array_get(GET(w->node.response.root, "rows"), 0);
    w->rates.fee_per_byte = phantom_field_decimal(&f, row, "fee_per_byte", PHANTOM_COIN);
    w->rates.output_least = phantom_field_decimal(&f, row, "output_least", PHANTOM_COIN);
    w->bond = phantom_field_decimal(&f, row, "bond", PHANTOM_CAP_MAX);
    return f.rc;
}

bool wallet_warn_of_unseen_shards(struct wallet *w)
{
    struct dsdn_error ignored = DSDN_ERROR_INIT;
    struct phantom_fields f = wallet_fetch(w, "/shards/0/tables/ledger", &ignored);
    uint32_t open = phantom_field_number(&f, json_array_get(GET(w->node.response.root, "rows"), 0),
                                         "shards_open", PHANTOM_SHARDS_MAX);
    uint32_t unseen = 0;
    for (uint32_t shard = 0; shard < open; shard++) unseen += !w->shards[shard].followed;
    if (unseen)
        fprintf(stderr,
                "Warning: this node does not follow %u of the %u shards, so any coins there are omitted.\n",
                unseen, open);
    return unseen > 0;
}

static int scan_event(void *book, const struct wallet_event *event, struct dsdn_error *error)
{
    bool spends = event->type == PHANTOM_TYPE_utxo_tx_submitted || event->type == PHANTOM_TYPE_bond_locked;
    return spends ? phantom_book_scan(book, event->type, event->payload, error) : 0;
}

static int scan_shard(struct wallet *w, uint32_t shard, struct dsdn_error *error)
{
    uint64_t *scanned = &w->book.scanned[shard];
    if (*scanned < w->shards[shard].first) {
        if (!(w->unscanned >> shard & 1))
            fprintf(stderr, "Warning: this node lacks the early log of shard %u, so silent payments there are not found. Use a node without --light.\n",
                    shard);
        w->unscanned |= UINT64_C(1) << shard;
        return 0;
    }
    return wallet_read_events(w, shard, scanned, scan_event, &w->book, error);
}

/* Asks for the outputs with `cnt` locks, which lie `stride` bytes apart. */
static const json_t *fetch_outputs(struct wallet *w, struct phantom_fields *f, uint32_t shard, const uint8_t *locks,
                                   size_t stride, size_t cnt, struct dsdn_error *error)
{
    char path[64 + 65 * LOCKS_PER_REQUEST];
    char *end = path + snprintf(path, sizeof path, "/shards/%u/outputs?lock", shard);
    for (size_t i = 0; i < cnt; i++, end += 65) {
        *end = i ? ',' : '=';
        dsdn_hex_encode(locks + i * stride, 32, end + 1);
    }
    *f = wallet_fetch(w, path, error);
    w->shards[shard].index = phantom_field_decimal(f, w->node.response.root, "index", UINT64_MAX);
    return phantom_field_list(f, w->node.response.root, "outputs", SIZE_MAX);
}

static struct wallet_coin read_coin(struct phantom_fields *f, const json_t *row, uint32_t shard)
{
    struct wallet_coin coin = {.shard = (uint8_t)shard, .mature_at = phantom_field_decimal(f, row, "mature_at", UINT64_MAX)};
    phantom_field_coin(f, row, &coin.coin);
    return coin;
}

const struct phantom_book_entry *wallet_owner(const struct wallet *w, uint8_t kind, const uint8_t lock[32])
{
    const struct phantom_book_entry *entry = phantom_book_find(&w->book, lock);
    return entry && entry->kind == kind && entry->path.chain != PHANTOM_CHAIN_BOND ? entry : NULL;
}

int wallet_add_coin(struct wallet *w, struct wallet_coin coin, struct dsdn_error *error)
{
    const struct phantom_book_entry *entry = wallet_owner(w, coin.coin.kind, coin.coin.lock);
    if (!entry) return 0;
    if (!ARRAY_ROOM(w->coins, w->coin_cnt, w->coin_cap))
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for the wallet's coins");
    coin.chain = entry->path.chain;
    w->coins[w->coin_cnt++] = coin;
    return 0;
}

static int fetch_coins(struct wallet *w, uint32_t shard, struct dsdn_error *error)
{
    struct phantom_fields f = {0};
    for (size_t first = 0; !f.rc && first < w->book.entry_cnt; first += LOCKS_PER_REQUEST) {
        size_t left = w->book.entry_cnt - first;
        const uint8_t *locks = (const uint8_t *)(w->book.entries + first) + offsetof(struct phantom_book_entry, lock);
        const json_t *rows = fetch_outputs(w, &f, shard, locks, sizeof *w->book.entries,
                                           left < LOCKS_PER_REQUEST ? left : LOCKS_PER_REQUEST, error);
        for (size_t i = 0; !f.rc && i < json_array_size(rows); i++) {
            struct wallet_coin coin = read_coin(&f, json_array_get(rows, i), shard);
            if (!f.rc) f.rc = wallet_add_coin(w, coin, error);
        }
    }
    return f.rc;
}

static int sync_once(struct wallet *w, struct dsdn_error *error)
{
    int rc = 0;
    w->coin_cnt = 0;
    for (uint32_t shard = 0; !rc && shard < PHANTOM_SHARDS_MAX; shard++)
        if (w->shards[shard].followed) rc = scan_shard(w, shard, error);
    for (uint32_t shard = 0; !rc && shard < PHANTOM_SHARDS_MAX; shard++)
        if (w->shards[shard].followed) rc = fetch_coins(w, shard, error);
    for (size_t i = 0; !rc && i < w->coin_cnt; i++) rc = phantom_book_mark(&w->book, w->coins[i].coin.lock, error);
    return rc;
}

int wallet_sync(struct wallet *w, struct dsdn_error *error)
{
    uint64_t scanned[PHANTOM_SHARDS_MAX];
    memcpy(scanned, w->book.scanned, sizeof scanned);
    int rc = read_status(w, error);
    if (!rc && !w->bond) rc = read_profile(w, error);
    /* A restored wallet learns of further keys as it goes, and looks for them from the same start again. */
    for (bool again = true; !rc && again; again = w->book.surprised) {
        memcpy(w->book.scanned, scanned, sizeof scanned);
        w->book.surprised = false;
        rc = sync_once(w, error);
    }
    if (rc) memcpy(w->book.scanned, scanned, sizeof scanned);
    return rc ? rc : wallet_save(w, error);
}

int wallet_await(struct wallet *w, bool (*reached)(const struct wallet *w, const void *goal), const void *goal,
                 const char *what, struct dsdn_error *error)
{
    uint64_t deadline = clock_ticks() + 1000 * (uint64_t)w->o->timeout_s;
    int rc = 0;
    while (rc || !reached(w, goal)) {
        if (clock_ticks() >= deadline)
            return rc ? rc : dsdn_fail(error, DSDN_E_AGAIN, "%s within %u seconds (--timeout)", what, w->o->timeout_s);
        clock_sleep(WALLET_POLL_MS);
        rc = wallet_sync(w, error);
        if (rc && rc != DSDN_E_AGAIN) return rc;
    }
    return 0;
}

int wallet_can_spend(struct wallet *w, const struct phantom_draft *draft, struct dsdn_error *error)
{
    struct phantom_fields f;
    const uint8_t *locks = (const uint8_t *)draft->inputs + offsetof(struct phantom_coin, lock);
    const json_t *rows = fetch_outputs(w, &f, draft->shard, locks, sizeof *draft->inputs, draft->input_cnt, error);
    uint32_t found = 0;
    for (size_t i = 0; i < json_array_size(rows); i++) {
        struct wallet_coin coin = read_coin(&f, json_array_get(rows, i), draft->shard);
        found += wallet_is_mature(w, &coin) && phantom_draft_spends(draft, &coin.coin);
    }
    if (f.rc) return f.rc;
    if (found < draft->input_cnt) return dsdn_fail(error, DSDN_E_USAGE, "an input does not exist, is spent or is not mature");
    if (!dsdn_equal32(draft->genesis, w->shards[draft->shard].genesis) || draft->not_before > w->shards[draft->shard].index)
        return dsdn_fail(error, DSDN_E_USAGE, "the transaction is for another network or a later time");
    return 0;
}

static void read_seat(struct phantom_fields *f, const json_t *row, struct wallet_seat *seat)
{
    phantom_field_hex(f, row, "key", seat->keys.seat, 32);
    phantom_field_hex(f, row, "bond_key", seat->keys.bond_key, 32);
    phantom_field_hex(f, row, "payout_key", seat->keys.payout_key, 32);
    phantom_field_hex(f, row, "operator_key", seat->keys.operator_key, 32);
    phantom_field_hex(f, row, "bond_id", seat->bond_id, 32);
    snprintf(seat->keys.address, sizeof seat->keys.address, "%s", phantom_field_string(f, row, "address"));
    seat->bond = phantom_field_decimal(f, row, "bond", PHANTOM_CAP_MAX);
    seat->leaving = phantom_field_number(f, row, "leaving", 1);
}

int wallet_seats(struct wallet *w, struct wallet_seat **seats, size_t *seat_cnt, struct dsdn_error *error)
{
    struct phantom_fields f = wallet_fetch(w, "/seats", error);
    const json_t *rows = phantom_field_list(&f, w->node.response.root, "rows", SIZE_MAX);
    *seat_cnt = 0;
    *seats = calloc(json_array_size(rows) + 1, sizeof **seats);
    if (!*seats) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for the list of seats");
    for (size_t i = 0; !f.rc && i < json_array_size(rows); i++) {
        struct wallet_seat *seat = *seats + *seat_cnt;
        read_seat(&f, json_array_get(rows, i), seat);
        const struct phantom_book_entry *entry = phantom_book_find(&w->book, seat->keys.bond_key);
        *seat_cnt += entry && entry->path.chain == PHANTOM_CHAIN_BOND;
    }
    return f.rc;
}
