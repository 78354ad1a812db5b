#include "adapters/devnet/chain.h"

#include "log/array.h"
#include "log/hash.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum {
    APP_VERSION = 9,
    PAYMENTS_MAX = 200, /* transactions with blobs in a block */
    SQUARE_DEFAULT = 256,
    MILLI = 1000000,
};
#define BALANCE_DEFAULT UINT64_C(1000000000000)
#define DROPPED         UINT64_MAX

void dsdn_devnet_config_default(struct dsdn_devnet_config *config)
{
    *config = (struct dsdn_devnet_config){.chain_id = "devnet-1",
                                          .seed = "devnet",
                                          .validator_cnt = 4,
                                          .square_max = SQUARE_DEFAULT,
                                          .balance = BALANCE_DEFAULT};
}

void dsdn_devnet_config_text(const struct dsdn_devnet_config *c, char out[DSDN_DEVNET_CONFIG_TEXT_MAX])
{
    char foreign[32] = "";
    if (c->foreign_k) snprintf(foreign, sizeof foreign, "foreign=%u ", c->foreign_k);
    snprintf(out, DSDN_DEVNET_CONFIG_TEXT_MAX,
             "%s%schain_id=%s genesis_time=%" PRId64 ".%09" PRId32 " step_ms=%u validators=%u rotate_every=%u "
             "replace_at=%" PRIu64 " seed=%s",
             c->aged ? "aged " : "", foreign, c->chain_id, c->genesis_time.seconds, c->genesis_time.nanos,
             c->step_ms, c->validator_cnt, c->rotate_every, c->replace_at, c->seed);
}

static bool printable(const char *text, char least)
{
    if (!*text) return false;
    while (*text >= least && *text <= '~') text++;
    return !*text;
}

static int config_check(const struct dsdn_devnet_config *c, struct dsdn_error *error)
{
    if (!printable(c->chain_id, '!'))
        return dsdn_fail(error, DSDN_E_USAGE, "a chain id is 1 to 50 visible ASCII characters");
    if (!printable(c->seed, ' ') || c->seed[0] == ' ')
        return dsdn_fail(error, DSDN_E_USAGE, "a seed is 1 to 64 printable ASCII characters");
    if (!c->validator_cnt || c->validator_cnt > DSDN_DEVNET_VALIDATORS_MAX)
        return dsdn_fail(error, DSDN_E_USAGE, "the number of validators is %u; it must be 1 to %u", c->validator_cnt,
                         DSDN_DEVNET_VALIDATORS_MAX);
    if (!c->square_max || c->square_max > DSDN_SQUARE_K_MAX || (c->square_max & (c->square_max - 1)))
        return dsdn_fail(error, DSDN_E_USAGE, "the largest square is %u; it must be a power of two from 1 to %u",
                         c->square_max, DSDN_SQUARE_K_MAX);
    if (c->genesis_time.seconds < 0 || c->genesis_time.seconds > UINT32_MAX || c->genesis_time.nanos < 0 ||
        c->genesis_time.nanos >= 1000 * MILLI)
        return dsdn_fail(error, DSDN_E_USAGE, "genesis time %" PRId64 " is outside 1970 to 2106",
                         c->genesis_time.seconds);
    uint32_t k = c->foreign_k;
    if (k && (k < DSDN_DEVNET_FOREIGN_K_MIN || k > DSDN_DEVNET_FOREIGN_K_MAX || k > c->square_max || (k & (k - 1))))
        return dsdn_fail(error, DSDN_E_USAGE,
                         "the square of foreign blobs is %u wide; it must be a power of two from %d to %d, "
                         "and no wider than the largest square",
                         k, DSDN_DEVNET_FOREIGN_K_MIN, DSDN_DEVNET_FOREIGN_K_MAX);
    if (c->aged && !c->step_ms) return dsdn_fail(error, DSDN_E_USAGE, "a chain with an age needs a time step above 0");
    return DSDN_OK;
}

int dsdn_devnet_chain_new(const struct dsdn_devnet_config *config, struct dsdn_devnet_chain **chain,
                          struct dsdn_error *error)
{
    int rc = config_check(config, error);
    if (rc) return rc;
    struct dsdn_devnet_chain *c = calloc(1, sizeof *c);
    if (!c) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a chain");
    c->config = *config;
    dsdn_tagged("DSDN-devnet-seed-v1", config->seed, strlen(config->seed), c->seed);
    dsdn_devnet_account_make(c->seed, &c->account);
    dsdn_devnet_validators_init(&c->validators, c->seed, config->validator_cnt, config->rotate_every,
                                config->replace_at, false);
    c->sealer = (struct dsdn_devnet_sealer){c->config.chain_id, APP_VERSION, &c->validators, c->empty_roots, config->aged};
    struct dsdn_square square;
    dsdn_share_padding(dsdn_namespace_tail_padding, 0, c->empty_share);
    rc = dsdn_square_extend(c->empty_share, 1, &square, error);
    if (rc) {
        free(c);
        return rc;
    }
    memcpy(c->empty_roots, square.roots, sizeof c->empty_roots);
    memcpy(c->empty_data_root, square.data_root, 32);
    dsdn_square_free(&square);
    *chain = c;
    return DSDN_OK;
}

static void pool_free(struct dsdn_devnet_chain *c)
{
    for (uint32_t i = 0; i < c->pool_cnt; i++) free(c->pool[i].bytes);
    c->pool_cnt = 0;
}

void dsdn_devnet_chain_free(struct dsdn_devnet_chain *c)
{
    if (!c) return;
    for (uint64_t i = 0; i < c->head - c->base; i++) dsdn_devnet_block_free(c->blocks[i]);
    for (uint32_t i = 0; i < DSDN_DEVNET_FOREIGN_CNT; i++) dsdn_devnet_block_free(c->foreign[i]);
    pool_free(c);
    dsdn_devnet_validators_free(&c->validators);
    free(c->blocks);
    free(c->pool);
    free(c->landed);
    free(c);
}

uint64_t dsdn_devnet_chain_tail(const struct dsdn_devnet_chain *c)
{
    return c->pruned + 1;
}

static struct dsdn_devnet_block *block_at(const struct dsdn_devnet_chain *c, uint64_t height)
{
    return height > c->base ? c->blocks[height - c->base - 1] : NULL;
}

int dsdn_devnet_chain_describe(const struct dsdn_devnet_chain *c, uint64_t height,
                               struct dsdn_devnet_described *out, struct dsdn_error *error)
{
    return dsdn_devnet_describe(&c->sealer, block_at(c, height), block_at(c, height - 1), out, error);
}

/* ---- mempool ----------------------------------------------------------------------------------- */

int dsdn_devnet_chain_submit(struct dsdn_devnet_chain *c, struct dsdn_devnet_tx *tx, struct dsdn_error *error)
{
    if (!ARRAY_ROOM(c->pool, c->pool_cnt, c->pool_cap) || !ARRAY_ADD(c->landed, c->ticket_cnt, c->ticket_cap, 0))
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for another transaction");
    tx->ticket = c->ticket_cnt;
    if (tx->flags & DSDN_DEVNET_TX_OWN) c->sequence++, c->spent += tx->fee;
    c->pool[c->pool_cnt++] = *tx;
    return DSDN_OK;
}

uint64_t dsdn_devnet_chain_landed(const struct dsdn_devnet_chain *c, uint64_t ticket)
{
    return ticket && ticket <= c->ticket_cnt ? c->landed[ticket - 1] : DROPPED;
}

/* Takes a transaction out of the books: it will never land. */
static void forget(struct dsdn_devnet_chain *c, const struct dsdn_devnet_tx *tx)
{
    c->landed[tx->ticket - 1] = DROPPED;
    if (tx->flags & DSDN_DEVNET_TX_OWN) c->sequence--, c->spent -= tx->fee;
}

void dsdn_devnet_chain_drop_pool(struct dsdn_devnet_chain *c)
{
    for (uint32_t i = 0; i < c->pool_cnt; i++) forget(c, c->pool + i);
    pool_free(c);
}

/* ---- squares ----------------------------------------------------------------------------------- */

/* Noise behind the namespaces of a transaction's blobs: shares that no reader can make blobs of. */
static void mangle(const struct dsdn_layout_tx *tx, struct dsdn_layout *layout)
{
    for (uint32_t i = 0; i < tx->blob_cnt; i++)
        for (uint32_t j = 0; j < tx->blobs[i].share_cnt; j++) {
            uint8_t *share = layout->shares + (size_t)(tx->blobs[i].index + j) * DSDN_SHARE_LEN;
            uint64_t noise =
                dsdn_load64(share + 34) ^ (tx->blobs[i].index + j) * UINT64_C(0x9e3779b97f4a7c15) ^ 1;
            for (uint32_t at = DSDN_NAMESPACE_LEN; at < DSDN_SHARE_LEN; at++) {
                noise ^= noise << 13;
                noise ^= noise >> 7;
                noise ^= noise << 17;
                share[at] = (uint8_t)(noise >> 24);
            }
        }
}

static int lay(const struct dsdn_devnet_tx *const *txs, uint32_t cnt, uint32_t k_max,
               struct dsdn_layout *layout, struct dsdn_error *error)
{
    struct dsdn_layout_tx *laid = calloc(cnt + 1, sizeof *laid);
    struct dsdn_layout_blob *scratch = malloc(DSDN_LAYOUT_TX_BLOBS_MAX * sizeof *scratch);
    int rc = laid && scratch ? 0 : dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory to lay out a block");
    for (uint32_t i = 0; !rc && i < cnt; i++) {
        rc = dsdn_blob_tx_decode(txs[i]->bytes, txs[i]->len, scratch, DSDN_LAYOUT_TX_BLOBS_MAX, laid + i,
                                 error);
        size_t size = rc ? 0 : laid[i].blob_cnt * sizeof *scratch;
        laid[i].blobs = size ? malloc(size) : NULL;
        if (size && !laid[i].blobs)
            rc = dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory to lay out a block");
        else if (size)
            memcpy(laid[i].blobs, scratch, size);
    }
    free(scratch);
    if (!rc) rc = dsdn_layout_build(laid, cnt, k_max, layout, error);
    for (uint32_t i = 0; !rc && i < cnt; i++)
        if (txs[i]->flags & DSDN_DEVNET_TX_MANGLE) mangle(laid + i, layout);
    for (uint32_t i = 0; laid && i < cnt; i++) free(laid[i].blobs);
    free(laid);
    return rc;
}

int dsdn_devnet_block_lay(const struct dsdn_devnet_block *block, struct dsdn_layout *layout,
                          struct dsdn_error *error)
{
    const struct dsdn_devnet_tx **txs = malloc((block->tx_cnt + 1) * sizeof *txs);
    if (!txs) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory to lay out a block");
    for (uint32_t i = 0; i < block->tx_cnt; i++) txs[i] = block->txs + i;
    int rc = lay(txs, block->tx_cnt, DSDN_SQUARE_K_MAX, layout, error);
    free(txs);
    return rc;
}

/* ---- making a block ---------------------------------------------------------------------------- */

/* Lays out the first transactions of chosen that fit; *cnt becomes their number. */
static int lay_what_fits(const struct dsdn_devnet_chain *c, const struct dsdn_devnet_tx *const *chosen,
                         uint32_t *cnt, struct dsdn_layout *layout, struct dsdn_error *error)
{
    int rc = DSDN_E_TOO_LARGE;
    while (*cnt && rc == DSDN_E_TOO_LARGE) {
        rc = lay(chosen, *cnt, c->config.square_max, layout, error);
        if (rc == DSDN_E_TOO_LARGE) *cnt -= 1 + *cnt / 8;
    }
    return *cnt ? rc : DSDN_OK;
}

static uint32_t choose(const struct dsdn_devnet_chain *c, const struct dsdn_devnet_tx **chosen)
{
    uint64_t space = (uint64_t)c->config.square_max * c->config.square_max * DSDN_SHARE_LEN, used = 0;
    uint32_t cnt = 0;
    for (uint32_t i = 0; i < c->pool_cnt && cnt < PAYMENTS_MAX; i++) {
        if (c->pool[i].not_before > c->head + 1) continue;
        used += c->pool[i].len;
        if (used > space && cnt) break; /* later ones wait behind it: nobody overtakes */
        chosen[cnt++] = c->pool + i;
    }
    return cnt;
}

/* The first transaction that fits no block at all goes: it would hold up the others for ever. */
static void drop_first(struct dsdn_devnet_chain *c, const struct dsdn_devnet_tx *tx)
{
    uint32_t at = (uint32_t)(tx - c->pool);
    forget(c, tx);
    free(c->pool[at].bytes);
    memmove(c->pool + at, c->pool + at + 1, (--c->pool_cnt - at) * sizeof *c->pool);
}

static bool is_later(struct dsdn_celestia_time a, struct dsdn_celestia_time b)
{
    return a.seconds > b.seconds || (a.seconds == b.seconds && a.nanos > b.nanos);
}

static struct dsdn_celestia_time time_plus(struct dsdn_celestia_time t, uint64_t ms)
{
    uint64_t nanos = (uint64_t)t.nanos + ms % 1000 * MILLI;
    return (struct dsdn_celestia_time){t.seconds + (int64_t)(ms / 1000 + nanos / 1000000000),
                                       (int32_t)(nanos % 1000000000)};
}

static struct dsdn_celestia_time last_time(const struct dsdn_devnet_chain *c)
{
    return c->head ? block_at(c, c->head)->time : c->config.genesis_time;
}

bool dsdn_devnet_chain_is_due(const struct dsdn_devnet_chain *c, struct dsdn_celestia_time now)
{
    return c->config.aged && !is_later(time_plus(last_time(c), c->config.step_ms), now);
}

static struct dsdn_celestia_time next_time(const struct dsdn_devnet_chain *c, struct dsdn_celestia_time now)
{
    struct dsdn_celestia_time last = last_time(c);
    bool by_step = c->config.aged ? dsdn_devnet_chain_is_due(c, now) : c->config.step_ms != 0;
    if (by_step) return time_plus(last, c->config.step_ms);
    return is_later(now, last) ? now : time_plus(last, 1);
}

/* Extends the square of a block with transactions. */
static int extend(struct dsdn_devnet_block *b, const struct dsdn_layout *layout, struct dsdn_error *error)
{
    struct dsdn_square square;
    int rc = dsdn_square_extend(layout->shares, layout->k, &square, error);
    if (rc) return rc;
    b->k = square.k;
    b->roots = square.roots;
    square.roots = NULL;
    memcpy(b->data_hash, square.data_root, 32);
    dsdn_square_free(&square);
    return DSDN_OK;
}

/* NULL: no memory. */
static struct dsdn_devnet_block *make_foreign(const struct dsdn_devnet_chain *c, uint32_t number)
{
    struct dsdn_layout layout = {0};
    struct dsdn_devnet_block *b = calloc(1, sizeof *b);
    if (!b) return NULL;
    b->txs = malloc(sizeof *b->txs);
    b->tx_cnt = b->txs && !dsdn_devnet_foreign_tx(c->seed, c->config.foreign_k, number, b->txs, NULL);
    bool made = b->tx_cnt && !dsdn_devnet_block_lay(b, &layout, NULL) && !extend(b, &layout, NULL);
    dsdn_layout_free(&layout);
    if (made) return b;
    dsdn_devnet_block_free(b);
    return NULL;
}

/* A block without transactions of the mempool.  NULL: no memory. */
static struct dsdn_devnet_block *plain_block(struct dsdn_devnet_chain *c, uint64_t height)
{
    uint32_t number = dsdn_devnet_foreign_number(c->config.foreign_k, height);
    if (c->config.foreign_k && !c->foreign[number]) c->foreign[number] = make_foreign(c, number);
    const struct dsdn_devnet_block *foreign = c->foreign[number];
    struct dsdn_devnet_block *b = foreign || !c->config.foreign_k ? malloc(sizeof *b) : NULL;
    if (!b) return NULL;
    *b = foreign ? *foreign : (struct dsdn_devnet_block){.k = 1};
    if (!foreign) memcpy(b->data_hash, c->empty_data_root, 32);
    b->height = height;
    b->shared = foreign != NULL;
    return b;
}

static bool is_past_keeping(const struct dsdn_devnet_chain *c, uint64_t height)
{
    const struct dsdn_devnet_config *o = &c->config;
    return (o->keep_heights && c->head - height >= o->keep_heights) ||
           (o->keep_ms && is_later(last_time(c), time_plus(block_at(c, height)->time, o->keep_ms)));
}

/* An aged chain keeps only the newest pruned block, which the tail's header links to. */
static void prune(struct dsdn_devnet_chain *c)
{
    while (c->pruned + 1 < c->head && is_past_keeping(c, c->pruned + 1)) {
        dsdn_devnet_block_prune(block_at(c, ++c->pruned));
        if (!c->config.aged || c->pruned - 1 == c->base) continue;
        dsdn_devnet_block_free(block_at(c, c->pruned - 1));
        c->blocks[c->pruned - c->base - 2] = NULL;
    }
    uint64_t gone = c->config.aged && c->pruned ? c->pruned - 1 - c->base : 0, left = c->head - c->base - gone;
    if (gone < left) return;
    memcpy(c->blocks, c->blocks + gone, left * sizeof *c->blocks);
    c->base += gone;
}

static int append_room(struct dsdn_devnet_chain *c, struct dsdn_error *error)
{
    if (!ARRAY_ROOM(c->blocks, c->head - c->base, c->block_cap))
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for another block");
    return DSDN_OK;
}

/* Seals a block whose data is set and appends it. */
static int append(struct dsdn_devnet_chain *c, struct dsdn_devnet_block *b, const uint8_t *hash,
                  struct dsdn_error *error)
{
    int rc = append_room(c, error);
    if (!rc) rc = dsdn_devnet_seal(&c->sealer, b, block_at(c, c->head), 0, error);
    if (!rc && hash && !dsdn_equal32(hash, b->hash))
        rc = dsdn_fail(error, DSDN_E_CHAIN, "block %" PRIu64 " does not follow from the one before it",
                       b->height);
    if (rc) return rc;
    c->blocks[c->head++ - c->base] = b;
    prune(c);
    return DSDN_OK;
}

/* Begins an aged chain behind a block whose predecessor is unknown. */
static int begin_behind(struct dsdn_devnet_chain *c, struct dsdn_devnet_block *b, const uint8_t hash[32],
                        struct dsdn_error *error)
{
    int rc = append_room(c, error);
    if (!rc) rc = dsdn_devnet_seal(&c->sealer, b, NULL, 0, error);
    if (rc) return rc;
    memcpy(b->hash, hash, 32);
    dsdn_devnet_block_prune(b);
    c->blocks[0] = b;
    c->head = c->pruned = b->height;
    c->base = b->height - 1;
    return DSDN_OK;
}

/* Moves the chosen transactions (in the order of the pool) into the block. */
static void take(struct dsdn_devnet_chain *c, struct dsdn_devnet_block *b,
                 const struct dsdn_devnet_tx *const *chosen, uint32_t cnt)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < c->pool_cnt; i++) {
        if (b->tx_cnt < cnt && chosen[b->tx_cnt] == c->pool + i) {
            c->landed[c->pool[i].ticket - 1] = b->height;
            b->txs[b->tx_cnt++] = c->pool[i];
        } else
            c->pool[kept++] = c->pool[i];
    }
    c->pool_cnt = kept;
}

static int copy_tx(const struct dsdn_devnet_tx *tx, struct dsdn_devnet_tx *out, struct dsdn_error *error)
{
    *out = *tx;
    out->bytes = malloc(tx->len);
    if (!out->bytes) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a block");
    memcpy(out->bytes, tx->bytes, tx->len);
    return DSDN_OK;
}

int dsdn_devnet_chain_produce(struct dsdn_devnet_chain *c, struct dsdn_celestia_time now,
                              struct dsdn_error *error)
{
    const struct dsdn_devnet_tx *chosen[PAYMENTS_MAX + 1];
    struct dsdn_layout layout = {0};
    struct dsdn_devnet_tx foreign = {.bytes = NULL};
    struct dsdn_devnet_block *b = plain_block(c, c->head + 1);
    if (!b) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a block");
    b->time = next_time(c, now);
    uint32_t cnt, most;
    int rc;
    for (;;) {
        most = cnt = choose(c, chosen);
        if (cnt && b->shared) chosen[cnt++] = b->txs; /* last, so that it yields in a full block */
        rc = lay_what_fits(c, chosen, &cnt, &layout, error);
        if (rc || cnt || !most) break;
        drop_first(c, chosen[0]);
    }
    if (!rc && cnt > most) rc = copy_tx(chosen[--cnt], &foreign, error);
    if (!rc && cnt) {
        dsdn_devnet_block_prune(b);
        b->shared = false;
        b->txs = malloc((cnt + 1) * sizeof *b->txs);
        rc = b->txs ? extend(b, &layout, error) : dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a block");
    }
    dsdn_layout_free(&layout);
    if (!rc) rc = append(c, b, NULL, error);
    if (rc) {
        free(foreign.bytes);
        dsdn_devnet_block_free(b);
        return rc;
    }
    if (cnt) take(c, b, chosen, cnt);
    if (foreign.bytes) b->txs[b->tx_cnt++] = foreign;
    return DSDN_OK;
}

/* ---- records ----------------------------------------------------------------------------------- */

enum { RECORD_FIXED = 60, RECORD_TX = 16 };

int dsdn_devnet_record_make(const struct dsdn_devnet_block *b, uint8_t **record, size_t *len,
                            struct dsdn_error *error)
{
    uint32_t tx_cnt = b->shared ? 0 : b->tx_cnt;
    size_t roots = tx_cnt ? (size_t)4 * b->k * DSDN_NMT_NODE_LEN : 0, whole = RECORD_FIXED + roots;
    for (uint32_t i = 0; i < tx_cnt; i++) whole += RECORD_TX + b->txs[i].len;
    uint8_t *bytes = malloc(whole), *at = bytes + RECORD_FIXED;
    if (!bytes) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for the record of a block");
    dsdn_store64(bytes, b->height);
    dsdn_store64(bytes + 8, (uint64_t)b->time.seconds);
    dsdn_store32(bytes + 16, (uint32_t)b->time.nanos);
    dsdn_store32(bytes + 20, b->k);
    dsdn_store32(bytes + 24, tx_cnt);
    memcpy(bytes + 28, b->hash, 32);
    if (roots) memcpy(at, b->roots, roots);
    at += roots;
    for (uint32_t i = 0; i < tx_cnt; i++, at += RECORD_TX + b->txs[i - 1].len) {
        dsdn_store32(at, b->txs[i].len);
        dsdn_store32(at + 4, b->txs[i].flags);
        dsdn_store64(at + 8, b->txs[i].fee);
        memcpy(at + RECORD_TX, b->txs[i].bytes, b->txs[i].len);
    }
    *record = bytes;
    *len = whole;
    return DSDN_OK;
}

static int bad_record(struct dsdn_error *error, const char *what)
{
    return dsdn_fail(error, DSDN_E_MALFORMED, "a block record has an invalid %s", what);
}

static int restore_txs(struct dsdn_devnet_block *b, uint32_t cnt, const uint8_t *at, const uint8_t *end,
                       struct dsdn_error *error)
{
    size_t roots = (size_t)4 * b->k * DSDN_NMT_NODE_LEN;
    if (!b->k || b->k > DSDN_SQUARE_K_MAX || (b->k & (b->k - 1))) return bad_record(error, "square");
    if ((size_t)(end - at) < roots || (size_t)(end - at) - roots < (uint64_t)cnt * RECORD_TX)
        return bad_record(error, "length");
    b->roots = malloc(roots);
    b->txs = calloc(cnt, sizeof *b->txs);
    if (!b->roots || !b->txs) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a block");
    memcpy(b->roots, at, roots);
    for (at += roots; b->tx_cnt < cnt; b->tx_cnt++) {
        struct dsdn_devnet_tx *tx = b->txs + b->tx_cnt;
        if (end - at < RECORD_TX) return bad_record(error, "length");
        tx->len = dsdn_load32(at);
        tx->flags = dsdn_load32(at + 4);
        tx->fee = dsdn_load64(at + 8);
        at += RECORD_TX;
        if (tx->len > (size_t)(end - at)) return bad_record(error, "length");
        tx->bytes = malloc(tx->len + 1u);
        if (!tx->bytes) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a block");
        memcpy(tx->bytes, at, tx->len);
        at += tx->len;
    }
    struct dsdn_dah dah = {b->roots, b->roots + 2 * (size_t)b->k, 2 * b->k, 2 * b->k};
    if (at != end) return bad_record(error, "length");
    if (dsdn_dah_check(&dah, error)) return DSDN_E_MALFORMED;
    dsdn_dah_root(&dah, b->data_hash);
    return DSDN_OK;
}

int dsdn_devnet_chain_restore(struct dsdn_devnet_chain *c, const uint8_t *record, size_t len,
                              struct dsdn_error *error)
{
    if (len < RECORD_FIXED) return bad_record(error, "length");
    uint64_t height = dsdn_load64(record);
    bool begins_later = c->config.aged && !c->head && height > 1 && height < INT64_MAX / 2;
    if (height != c->head + 1 && !begins_later)
        return dsdn_fail(error, DSDN_E_CHAIN, "block %" PRIu64 " stands where block %" PRIu64 " belongs",
                         height, c->head + 1);
    uint32_t k = dsdn_load32(record + 20), tx_cnt = dsdn_load32(record + 24);
    struct dsdn_devnet_block *b = tx_cnt ? calloc(1, sizeof *b) : plain_block(c, height);
    if (!b) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a block");
    b->height = height;
    b->time =
        (struct dsdn_celestia_time){(int64_t)dsdn_load64(record + 8), (int32_t)dsdn_load32(record + 16)};
    if (tx_cnt) b->k = k;
    int rc = 0;
    if (b->time.nanos < 0 || b->time.nanos >= 1000000000)
        rc = bad_record(error, "time");
    else if (tx_cnt)
        rc = restore_txs(b, tx_cnt, record + RECORD_FIXED, record + len, error);
    else if (k != b->k || len != RECORD_FIXED)
        rc = bad_record(error, "length");
    uint64_t own = 0, fees = 0;
    for (uint32_t i = 0; i < b->tx_cnt; i++)
        if (b->txs[i].flags & DSDN_DEVNET_TX_OWN) own++, fees += b->txs[i].fee;
    if (!rc) rc = begins_later ? begin_behind(c, b, record + 28, error) : append(c, b, record + 28, error);
    if (rc) {
        dsdn_devnet_block_free(b);
        return rc;
    }
    c->sequence += own;
    c->spent += fees;
    return DSDN_OK;
}
