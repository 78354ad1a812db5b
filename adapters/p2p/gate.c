#include "adapters/p2p/gate.h"

#include "log/hash.h"

#include <stdlib.h>

enum { AUTHORS = 1024, SEEN = 2048, WORKS = 2048, WAYS = 4, GROUP = 256, PREIMAGE_LEN = 40 };

/* Places are chosen by the swarm's secret hash.  Authors in one place share a rate, so that no flood can reset it. */
struct gate_tables {
    /* Repeats have a rate of their own, or anybody could use up an author's rate with copies of a pending transaction. */
    struct {
        struct rate first, repeats;
    } authors[AUTHORS];
    uint64_t seen[SEEN];
    struct work_use {
        uint64_t hash;
        uint32_t order, passes;
    } works[WORKS];
    uint32_t work_cnt;
};

const char *gate_refusal_text(enum gate_refusal refusal)
{
    static const char *const texts[REFUSAL_CNT] = {
        [REFUSAL_NONE] = "it was not refused",
        [REFUSAL_MALFORMED] = "it is not exactly one transaction of kind 1",
        [REFUSAL_TOO_LARGE] = "the transaction does not fit into a batch",
        [REFUSAL_NONCE_USED] = "the nonce was used",
        [REFUSAL_EXPIRED] = "valid_until has passed",
        [REFUSAL_BAD_SIGNATURE] = "the signature does not verify",
        [REFUSAL_WORK_NEEDED] = "the author has no account, node or seat, and the transaction has no proof of work",
        [REFUSAL_WORK_STALE] = "the proof of work does not name a recent batch",
        [REFUSAL_WORK_USED] = "the proof of work was used",
        [REFUSAL_AUTHOR_RATE] = "this author sends too much; try later",
        [REFUSAL_STRANGERS_RATE] = "authors without an account have used up their shared rate; try later, or fund the key",
        [REFUSAL_STRANGER_SIZE] = "the transaction is too large for an author without an account; fund the key",
        [REFUSAL_NO_STATE] = "a peer has not read the log",
        [REFUSAL_NO_ROUTE] = "no peer has a route to a coordinator",
        [REFUSAL_LOOP] = "the coordinator may be down, since the route to it leads in a circle",
        [REFUSAL_HOPS] = "the route has more than 16 hops",
        [REFUSAL_BUSY] = "a peer or the coordinator is busy",
        [REFUSAL_NO_ANSWER] = "no coordinator answered",
    };
    return texts[refusal];
}

/* ---- proof of work ---- */

static void preimage_of(const uint8_t id[32], const struct work_proof *work, uint8_t out[PREIMAGE_LEN])
{
    struct dsdn_sha256 h;
    dsdn_tag_init(&h, "dsdn/work/1");
    dsdn_sha256_update(&h, id, 32);
    dsdn_sha256_update(&h, work->head, 32);
    dsdn_sha256_final(&h, out);
    dsdn_store64(out + 32, work->nonce);
}

static bool has_zeros(const uint8_t hash[32], uint32_t bits)
{
    return !hash[0] ? __builtin_bswap32(dsdn_load32(hash)) >> (32 - bits) == 0 : bits < 8 && hash[0] >> (8 - bits) == 0;
}

bool work_is_valid(const uint8_t id[32], const struct work_proof *work, uint32_t bits)
{
    uint8_t preimage[PREIMAGE_LEN], hash[32];
    preimage_of(id, work, preimage);
    dsdn_sha256(preimage, sizeof preimage, hash);
    return has_zeros(hash, bits);
}

/* It counts in the upper half of the nonce, which ends the preimage. */
bool work_search(const uint8_t id[32], struct work_proof *work, uint32_t bits, uint32_t tries)
{
    uint8_t preimage[PREIMAGE_LEN], hashes[GROUP][32], sum[32] = {0};
    preimage_of(id, work, preimage);
    for (uint32_t done = 0; done < tries; done += GROUP) {
        dsdn_sha256_counted(preimage, PREIMAGE_LEN, (uint32_t)(work->nonce >> 32), GROUP, sum, hashes[0]);
        for (uint32_t i = 0; i < GROUP; i++, work->nonce += UINT64_C(1) << 32)
            if (has_zeros(hashes[i], bits)) return true;
    }
    return false;
}

/* The place of this work, or else that of the oldest work among those that it could take. */
static struct work_use *place_of(const struct gate *g, const uint8_t id[32], const struct work_proof *work, uint64_t *hash)
{
    uint8_t preimage[PREIMAGE_LEN];
    preimage_of(id, work, preimage);
    *hash = swarm_hash(g->swarm, preimage, sizeof preimage);
    struct work_use *ways = &g->tables->works[*hash % (WORKS / WAYS) * WAYS], *oldest = ways;
    for (struct work_use *w = ways; w < ways + WAYS; w++) {
        if (w->hash == *hash) return w;
        if (w->order < oldest->order) oldest = w;
    }
    return oldest;
}

/* ---- the gates ---- */

static bool is_signed(const struct gate_transaction *t)
{
    return dsdn_verify(NULL, t->bundle.author, t->id, t->bundle.signature);
}

static enum gate_refusal admit_author(struct gate *g, const struct gate_transaction *t)
{
    static const struct rate_limit limit = {GATE_AUTHOR_RATE, 1000, GATE_AUTHOR_BURST};
    uint64_t hash = swarm_hash(g->swarm, t->id, 32), author = swarm_hash(g->swarm, t->bundle.author, 32) % AUTHORS;
    uint64_t *seen = &g->tables->seen[hash % SEEN], cost = t->len > GATE_AUTHOR_COST_MIN ? t->len : GATE_AUTHOR_COST_MIN;
    struct rate *rate = *seen == hash ? &g->tables->authors[author].repeats : &g->tables->authors[author].first;
    if (rate_wait_ms(rate, limit, cost, swarm_now(g->swarm))) return REFUSAL_AUTHOR_RATE;
    if (!is_signed(t)) return REFUSAL_BAD_SIGNATURE;
    rate_charge(rate, limit, cost, swarm_now(g->swarm));
    *seen = hash;
    return REFUSAL_NONE;
}

static enum gate_refusal admit_stranger(struct gate *g, const struct gate_transaction *t, const struct work_proof *work)
{
    uint64_t bytes = (uint64_t)g->options.strangers_kib << 10, now_ms = swarm_now(g->swarm), hash;
    const struct rate_limit limit = {bytes, 60000, bytes};
    if (t->len > GATE_STRANGER_MINUTES * bytes) return REFUSAL_STRANGER_SIZE;
    if (dsdn_zero32(work->head) || !work_is_valid(t->id, work, g->options.work_bits)) return REFUSAL_WORK_NEEDED;
    if (!beacons_is_recent_head(g->beacons, work->head)) return REFUSAL_WORK_STALE;
    struct work_use *use = place_of(g, t->id, work, &hash);
    bool is_retry = use->hash == hash;
    if (is_retry && use->passes >= GATE_WORK_PASSES) return REFUSAL_WORK_USED;
    if (!is_retry && rate_wait_ms(&g->strangers, limit, t->len < bytes ? t->len : bytes, now_ms)) return REFUSAL_STRANGERS_RATE;
    if (!is_signed(t)) return REFUSAL_BAD_SIGNATURE;
    if (!is_retry) {
        rate_charge(&g->strangers, limit, t->len, now_ms);
        *use = (struct work_use){.hash = hash, .order = ++g->tables->work_cnt};
    }
    use->passes++;
    return REFUSAL_NONE;
}

enum gate_refusal gate_read(const struct gate *g, struct dsdn_view bytes, struct gate_transaction *out)
{
    const uint8_t *at = bytes.bytes;
    if (bytes.len < DSDN_BUNDLE_LEN || dsdn_bundle_next(bytes.bytes, &at, at + bytes.len, &out->bundle, NULL) ||
        at != bytes.bytes + bytes.len || out->bundle.kind != DSDN_BUNDLE_POOL)
        return REFUSAL_MALFORMED;
    if (!g->options.facts(g->options.self, &out->bundle, &out->facts)) return REFUSAL_NO_STATE;
    if (bytes.len > out->facts.size_max) return REFUSAL_TOO_LARGE;
    if (out->facts.nonce_used) return REFUSAL_NONCE_USED;
    if (out->facts.expired) return REFUSAL_EXPIRED;
    dsdn_bundle_message(out->facts.genesis, &out->bundle, out->id);
    out->len = bytes.len;
    return REFUSAL_NONE;
}

enum gate_refusal gate_admit(struct gate *g, const struct gate_transaction *t, const struct work_proof *work)
{
    if (!g->tables && !(g->tables = calloc(1, sizeof *g->tables))) return REFUSAL_BUSY;
    return t->facts.established ? admit_author(g, t) : admit_stranger(g, t, work);
}

void gate_spend(struct gate *g, const uint8_t id[32], const struct work_proof *work)
{
    uint64_t hash;
    struct work_use *use = g->tables && !dsdn_zero32(work->head) ? place_of(g, id, work, &hash) : NULL;
    if (use && use->hash == hash) use->passes = GATE_WORK_PASSES;
}

void gate_open(struct gate *g, struct swarm *swarm, const struct beacons *beacons, const struct gate_options *options)
{
    *g = (struct gate){.options = *options, .swarm = swarm, .beacons = beacons};
    if (!options->strangers_kib) g->options.strangers_kib = GATE_STRANGERS_KIB;
    if (!options->work_bits) g->options.work_bits = GATE_WORK_BITS;
}

void gate_close(struct gate *g)
{
    free(g->tables);
    g->tables = NULL;
}
