#include "products/ledger/service/ledger_nonces.h"

#include "log/hash.h"
#include "products/ledger/service/ledger.h"
#include "sinks/publish/pool_ledger.h"
#include "statemachine/nonces.h"

#include <assert.h>
#include <sodium.h>
#include <stdlib.h>

enum { KEY, COUNT, ABOVE }; /* parameters of the route */
enum { WORKER_LEN = 16, PROOF_AT_UNTIL = WORKER_LEN, PROOF_AT_SIGNATURE = PROOF_AT_UNTIL + 8 };
enum { PROOF_LEN = PROOF_AT_SIGNATURE + DSDN_SIGNATURE_LEN, COUNT_MAX = 16384, PROOF_MS_MAX = 3600000 };
enum { SETS = 512, WAYS = 8 };
enum { AT_WORK_MS = 15000 };         /* clients count by themselves for at most 10 s after an answer */
enum { SLICES = 4, SLICE_MS = 500 }; /* a nonce is awaited for so many slices of time */
static constexpr uint64_t ABOVE_MAX = UINT64_MAX / 2;

enum rank { RANK_FREE, RANK_IDLE, RANK_NEW, RANK_KNOWN, RANK_PRIORITY };

struct counter {
    uint8_t key[32];
    uint8_t worker[WORKER_LEN]; /* the last that has asked */
    enum rank rank;
    uint64_t used_ms, shared_until_ms;
    uint64_t handed;             /* the highest nonce that was handed out */
    uint64_t awaited;            /* those below have arrived, or have lapsed */
    uint64_t gap_first, gap_end; /* these were left out */
    uint64_t slice, handed_by[SLICES];
    uint32_t spared[DSDN_NONCE_WINDOW]; /* the low bits of some that have arrived, each at its remainder */
};

struct nonce_counters {
    uint8_t seed[crypto_shorthash_KEYBYTES];
    struct counter sets[SETS][WAYS];
};

static uint64_t larger(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

/* ---- the table ---- */

static struct counter *set_of(struct nonce_counters *all, const uint8_t key[32])
{
    uint8_t hash[crypto_shorthash_BYTES];
    crypto_shorthash(hash, key, 32, all->seed);
    return all->sets[dsdn_load64(hash) % SETS];
}

static struct counter *find(const struct ledger *l, const uint8_t key[32])
{
    struct counter *set = l->nonces ? set_of(l->nonces, key) : nullptr;
    for (int way = 0; set && way < WAYS; way++)
        if (set[way].rank != RANK_FREE && dsdn_equal32(set[way].key, key)) return &set[way];
    return nullptr;
}

static bool is_at_work(const struct counter *c, uint64_t now_ms)
{
    return c->rank != RANK_FREE && now_ms < c->used_ms + AT_WORK_MS;
}

static enum rank rank_now(const struct counter *c, uint64_t now_ms)
{
    return c->rank == RANK_FREE || c->rank == RANK_PRIORITY || is_at_work(c, now_ms) ? c->rank : RANK_IDLE;
}

/* An empty counter, in place of the least important one.  nullptr: all have a higher rank. */
static struct counter *make_room(struct ledger *l, const uint8_t key[32], enum rank rank, uint64_t now_ms)
{
    if (!l->nonces) {
        l->nonces = calloc(1, sizeof *l->nonces);
        if (!l->nonces) return nullptr;
        randombytes_buf(l->nonces->seed, sizeof l->nonces->seed);
    }
    struct counter *set = set_of(l->nonces, key), *least = set;
    for (struct counter *c = set + 1; c < set + WAYS; c++) {
        const enum rank own = rank_now(c, now_ms), lowest = rank_now(least, now_ms);
        if (own < lowest || (own == lowest && c->used_ms < least->used_ms)) least = c;
    }
    if (rank_now(least, now_ms) > rank) return nullptr;
    *least = (struct counter){};
    memcpy(least->key, key, 32);
    return least;
}

/* ---- counting ---- */

static void let_lapse(struct counter *c, uint64_t now_ms)
{
    const uint64_t slice = now_ms / SLICE_MS;
    for (int i = 0; i < SLICES && c->slice < slice; i++) {
        uint64_t *oldest = &c->handed_by[++c->slice % SLICES];
        c->awaited = larger(c->awaited, *oldest + 1);
        *oldest = c->handed;
    }
    c->slice = slice;
}

/* Returns the first of them.  Nonces that were never used are handed out again when the new ones would be
 * beyond the reach, and so could not run. */
static uint64_t hand_out(struct counter *c, uint64_t highest, uint64_t floor, uint64_t cnt, uint64_t now_ms)
{
    let_lapse(c, now_ms);
    if (c->handed > floor && c->handed + cnt - highest > DSDN_NONCE_REACH) {
        c->handed = c->gap_first = c->gap_end = 0;
        memset(c->handed_by, 0, sizeof c->handed_by);
    }
    const uint64_t first = larger(c->handed, floor) + 1;
    if (c->awaited > c->handed) {
        c->awaited = first;
    } else if (c->gap_end <= c->awaited && first > c->handed + 1) {
        c->gap_first = c->handed + 1;
        c->gap_end = first;
    }
    c->handed = c->handed_by[c->slice % SLICES] = first + cnt - 1;
    return first;
}

bool ledger_nonces_note_use(struct ledger *l, const uint8_t key[32])
{
    struct counter *c = find(l, key);
    if (c) c->used_ms = clock_ticks();
    return c && c->used_ms < c->shared_until_ms;
}

uint64_t ledger_nonces_ceiling(void *self, const struct dsdn_state *s, const uint8_t key[32])
{
    const struct ledger *l = self;
    struct counter *c = find(l, key);
    if (!c || clock_ticks() >= c->shared_until_ms) return UINT64_MAX;
    const struct dsdn_nonces nonces = dsdn_nonces_of(s, key);
    struct dsdn_view unused;
    for (let_lapse(c, clock_ticks()); c->awaited <= c->handed; c->awaited++) {
        if (c->awaited >= c->gap_first && c->awaited < c->gap_end)
            c->awaited = c->gap_end - 1;
        else if (c->spared[c->awaited % DSDN_NONCE_WINDOW] != (uint32_t)c->awaited &&
                 !dsdn_nonce_is_spent(nonces, c->awaited) &&
                 !dsdn_pool_find(l->seq.pool, key, c->awaited, 0, &unused))
            return c->awaited + DSDN_NONCE_WINDOW - 1;
    }
    return UINT64_MAX;
}

void ledger_nonces_spare(struct ledger *l, const uint8_t key[32], uint64_t nonce)
{
    struct counter *c = find(l, key);
    if (!c) return;
    c->spared[nonce % DSDN_NONCE_WINDOW] = (uint32_t)nonce;
    (void)ledger_nonces_ceiling(l, host_state(&l->seq.host),
                                key); /* moves on, before the place is needed again */
}

/* ---- the request ---- */

static void grant(struct ledger *l, struct dsdn_request *r, const uint8_t worker[WORKER_LEN], uint64_t cnt)
{
    const uint8_t *key = r->values[KEY].id;
    const uint64_t now_ms = clock_ticks(), used = dsdn_nonces_of(host_state(&l->seq.host), key).highest;
    const uint64_t highest = larger(used, ledger_pending_nonce(l, key));
    const enum rank rank = dsdn_pool_has_priority(l->seq.pool, key) ? RANK_PRIORITY
                           : used                                   ? RANK_KNOWN
                                                                    : RANK_NEW;
    struct counter unremembered = {}, *c = find(l, key);
    if (!c) c = make_room(l, key, rank, now_ms);
    if (!c) c = &unremembered;

    uint64_t floor = larger(highest, r->values[ABOVE].number);
    if (is_at_work(c, now_ms) && memcmp(c->worker, worker, WORKER_LEN) != 0) {
        if (now_ms >= c->shared_until_ms)
            floor = larger(floor, larger(highest, c->handed) + DSDN_NONCE_WINDOW / 2);
        c->shared_until_ms = now_ms + AT_WORK_MS;
    }
    memcpy(c->worker, worker, WORKER_LEN);
    c->rank = rank;
    c->used_ms = now_ms;
    const uint64_t first = hand_out(c, highest, floor, cnt, now_ms);
    assert(first > highest && c->awaited <= first);

    struct dsdn_text t;
    ledger_begin_answer(&t);
    dsdn_text_member_u64(&t, "first", first);
    dsdn_text_member_u64(&t, "count", cnt);
    dsdn_text_key(&t, "shared");
    dsdn_text_bool(&t, now_ms < c->shared_until_ms);
    ledger_end_answer(r, &t);
}

static bool is_signed(const struct ledger *l, const uint8_t key[32], const uint8_t *proof)
{
    uint8_t message[32 + PROOF_AT_SIGNATURE], digest[32];
    memcpy(message, l->seq.genesis.hash, 32);
    memcpy(message + 32, proof, PROOF_AT_SIGNATURE);
    dsdn_tagged("dsdn/nonces/1", message, sizeof message, digest);
    return dsdn_verify(nullptr, key, digest, proof + PROOF_AT_SIGNATURE);
}

static bool is_current(const struct ledger *l, uint64_t until_ms)
{
    const uint64_t now_ms = ledger_now_ms(l);
    return until_ms >= now_ms && until_ms - now_ms <= PROOF_MS_MAX;
}

/* It is not in the URL, because proxies log that. */
static bool read_proof(const struct dsdn_request *r, uint8_t proof[PROOF_LEN])
{
    const char *text = dsdn_request_header(r, "Dsdn-Nonce-Proof");
    size_t len = 0;
    return text && !sodium_hex2bin(proof, PROOF_LEN, text, strlen(text), nullptr, &len, nullptr) &&
           len == PROOF_LEN;
}

static void serve_with_proof(struct ledger *l, struct dsdn_request *r)
{
    const enum dsdn_publisher_state state = serve_publisher_state(&l->seq);
    const uint64_t cnt = r->values[COUNT].number;
    uint8_t proof[PROOF_LEN];
    if (!cnt || cnt > COUNT_MAX)
        dsdn_answer_error(r, 400, "PARAMETER", "count must be 1 to 16384");
    else if (r->values[ABOVE].number > ABOVE_MAX)
        dsdn_answer_error(r, 400, "PARAMETER", "above must be below 2^63");
    else if (!read_proof(r, proof))
        dsdn_answer_error(r, 400, "PARAMETER",
                          "count needs the header Dsdn-Nonce-Proof, with a proof of 176 hex digits");
    else if (!l->seq.host.has_state)
        dsdn_answer_error(r, 503, "CATCHING_UP", "the server is still reading the log");
    else if (!serve_takes_bundles(&l->seq))
        dsdn_answer_error(r, 503, dsdn_publisher_state_name(state), dsdn_publisher_state_text(state));
    else if (!is_current(l, dsdn_load64(proof + PROOF_AT_UNTIL)))
        dsdn_answer_error(r, 400, "EXPIRED", "the proof's time must be within the hour after now_ms");
    else if (!is_signed(l, r->values[KEY].id, proof))
        dsdn_answer_error(r, 403, "BAD_SIGNATURE", "the proof is not signed by this key for this ledger");
    else
        grant(l, r, proof, cnt);
}

void ledger_serve_nonces(void *self, struct dsdn_request *r)
{
    if (r->values[COUNT].given || r->values[ABOVE].given)
        serve_with_proof(self, r);
    else
        serve_nonce(self, r);
}
