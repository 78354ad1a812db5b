/* verifier.c: checks and applies batches. */
#include "bench/race/verifier.h"

#include "bench/race/ahead.h"

#include <inttypes.h>
#include <sodium.h>
#include <stdio.h>

enum { BATCH_MAX = 1572864, NONCE_WINDOW = 64, NONCE_REACH = 65536, TIME_LEN = 8, EVENT_FAMILY = 0x1F };
enum bundle_kind { SEQUENCERS, POOL };

struct [[gnu::packed]] header {
    uint8_t magic_and_format[5], genesis[HASH_LEN];
    uint64_t sequence;
    uint8_t prev[HASH_LEN];
    uint64_t epoch, time_ms;
    uint8_t origin_and_cursor[60], publisher[ID_LEN];
    uint32_t bundle_cnt, body_len;
    uint8_t body_hash[HASH_LEN], signature[crypto_sign_BYTES];
};

struct [[gnu::packed]] bundle {
    uint8_t kind, scheme, author[ID_LEN];
    uint64_t nonce, valid_until;
    uint16_t event_cnt;
    uint32_t events_len;
    uint8_t signature[crypto_sign_BYTES];
};
static_assert(sizeof(struct header) == 289 && sizeof(struct bundle) == 120);

/* The batch that is being applied. */
struct run {
    struct verifier *v;
    struct ahead ahead;
    SHA256_CTX transcript;
};

[[noreturn]] static void refuse(const struct verifier *v, const char *why)
{
    char text[128];
    (void)snprintf(text, sizeof text, "batch %" PRIu64 ": %s", v->batch_cnt, why);
    give_up(text);
}

static inline void check(const struct verifier *v, bool ok, const char *why)
{
    if (!ok) refuse(v, why);
}

static inline const void *cut(const struct verifier *v, struct bytes *from, size_t len)
{
    check(v, len <= from->len, "a length points beyond the end");
    from->at += len;
    from->len -= len;
    return from->at - len;
}

static bool is_signed(struct verifier *v, const uint8_t *signature, const uint8_t *digest, const uint8_t *key)
{
    v->findings.signatures++;
    return crypto_sign_verify_detached(signature, digest, HASH_LEN, key) == 0;
}

void verifier_begin(struct verifier *v, struct fold *fold, struct bytes genesis)
{
    /* The fields between the network's name and the sequencer's key: protocol 1.0.0, a devnet, no more. */
    static const uint8_t plain[96] = {[70] = 1, [80] = 1, [95] = 1};
    require(sodium_init() >= 0, "libsodium does not start");
    require(genesis.len && genesis.len > 1 + genesis.at[0] + sizeof plain + ID_LEN,
            "the genesis is too short");
    const uint8_t *fields = genesis.at + 1 + genesis.at[0];
    require(memcmp(fields, plain, sizeof plain) == 0, "the genesis is not one of the race");
    *v = (struct verifier){.fold = fold, .authors = new_map(sizeof(struct author))};
    memcpy(v->sequencer, fields + sizeof plain, ID_LEN);
    require(crypto_core_ed25519_is_valid_point(v->sequencer), "the sequencer's key is invalid");
    hash_tagged("dsdn/genesis/1", genesis, v->genesis);
    memcpy(v->batch_hash, v->genesis, HASH_LEN);
    memcpy(v->transcript, v->genesis, HASH_LEN);
}

/* ---- events ---- */

/* No length in these events needs more than three bytes. */
static inline size_t cut_varint(const struct verifier *v, struct bytes *from)
{
    size_t value = 0;
    for (unsigned shift = 0; shift < 21; shift += 7) {
        const uint8_t *byte = cut(v, from, 1);
        value |= (size_t)(*byte & 0x7F) << shift;
        if (*byte < 0x80 && (*byte || !shift)) return value;
        if (*byte < 0x80) break;
    }
    refuse(v, "a length is not canonical");
}

static inline struct event cut_event(struct verifier *v, struct bytes *from)
{
    /* Of the payload between its time and its text. */
    static const uint8_t fixed_lens[] = {
        [NODE_REGISTERED] = 44,  [CHUNK_DECLARED] = 74,    [REPLICA_ADDED] = 97,
        [REPLICA_REMOVED] = 100, [DELETE_REQUESTED] = 100, [STAKE_UPDATED] = 72};
    const uint8_t *frame = cut(v, from, 3), type = frame[0];
    check(v, type - 1u < STAKE_UPDATED && frame[1] == EVENT_FAMILY && frame[2] == 1,
          "an event has an unknown type or version");
    size_t len = cut_varint(v, from);
    struct bytes payload = {cut(v, from, len), len};
    const uint8_t *time = cut(v, &payload, TIME_LEN + (size_t)fixed_lens[type]);
    size_t text_len = type <= CHUNK_DECLARED ? cut_varint(v, &payload) : 0;
    check(v, payload.len == text_len && text_len <= (type == NODE_REGISTERED ? ADDRESS_MAX : UINT16_MAX),
          "an event has the wrong length");
    return (struct event){.body = time + TIME_LEN,
                          .address = payload.at,
                          .sequence = v->event_cnt++,
                          .type = type,
                          .address_len = (uint8_t)text_len};
}

static inline void note_outcome(struct run *r, uint64_t sequence, enum outcome outcome)
{
    r->v->outcome_cnts[outcome]++;
    if (outcome != APPLIED) SHA256_Update(&r->transcript, (uint64_t[]){sequence, outcome}, 8 + 3);
}

static inline void apply_oldest(struct run *r)
{
    const struct event *e = ahead_take(&r->ahead);
    note_outcome(r, e->sequence, fold_apply(r->v->fold, e));
}

static void apply_waiting(struct run *r)
{
    while (r->ahead.applied < r->ahead.added) apply_oldest(r);
}

/* `id` has all that the IDs of these events have in common.  `admission` is the outcome of their nonce. */
static void add_events(struct run *r, struct bytes events, uint32_t cnt, struct message *id,
                       enum outcome admission)
{
    uint8_t *index = id->bytes + id->len, hash[HASH_LEN];
    put_number(id, 0, 4);
    size_t id_len = pad(id);
    if (admission != APPLIED) apply_waiting(r); /* the transcript is in the order of events */
    for (uint32_t i = 0; i < cnt; i++) {
        struct event e = cut_event(r->v, &events);
        hash_padded(id->bytes, id_len, hash);
        memcpy(index, &(uint32_t){i + 1}, 4); /* early: a wide load must wait for a narrow store */
        for (size_t k = 0; k < HASH_LEN; k++) r->v->findings.event_id_sum[k] ^= hash[k];
        if (admission != APPLIED) {
            note_outcome(r, e.sequence, admission);
            continue;
        }
        ahead_add(&r->ahead, e);
        if (ahead_is_full(&r->ahead)) apply_oldest(r);
    }
    check(r->v, cnt && !events.len, "the events do not fill their bundle");
}

/* ---- bundles ---- */

/* libsodium also takes keys outside the prime-order subgroup, so each key is tested once. */
static struct author *author_of(struct verifier *v, const uint8_t *key)
{
    uint32_t hash = id_hash(key);
    struct author *author = map_find(&v->authors, key, hash);
    if (author) return author;
    check(v, crypto_core_ed25519_is_valid_point(key), "an author's key is invalid");
    return map_insert(&v->authors, key, hash);
}

static enum outcome use_nonce(struct author *author, const struct bundle *b, uint64_t time_ms)
{
    bool is_higher = b->nonce > author->highest;
    uint64_t distance = is_higher ? b->nonce - author->highest : author->highest - b->nonce;
    if (is_higher && distance > NONCE_REACH) return LIMIT;
    if (!is_higher && distance >= NONCE_WINDOW) return STALE;
    if (!is_higher && author->window >> distance & 1) return DUPLICATE;
    if (b->valid_until && time_ms > b->valid_until) return EXPIRED;
    if (is_higher) {
        author->window = distance < NONCE_WINDOW ? author->window << distance : 0;
        author->highest = b->nonce;
    }
    author->window |= (uint64_t)1 << (author->highest - b->nonce);
    return APPLIED;
}

static void add_bundle(struct run *r, struct bytes *body, uint32_t index)
{
    struct verifier *v = r->v;
    const struct bundle *b = cut(v, body, sizeof *b);
    struct bytes events = {cut(v, body, b->events_len), b->events_len};
    struct message id, text;
    enum outcome admission = APPLIED;
    check(v, b->kind <= POOL && b->scheme == 1, "a bundle has an unknown kind or scheme");
    begin_tagged(&id, "dsdn/evid/1");
    if (b->kind == SEQUENCERS) {
        check(v,
              sodium_is_zero(b->author, ID_LEN) && !b->nonce && !b->valid_until &&
                  sodium_is_zero(b->signature, sizeof b->signature),
              "a bundle of the sequencer has an author");
        put_bytes(&id, v->batch_hash, HASH_LEN);
        put_number(&id, index, 4);
    } else {
        uint8_t digest[HASH_LEN];
        struct author *author = author_of(v, b->author);
        begin_tagged(&text, "dsdn/bundle/1");
        put_bytes(&text, v->genesis, HASH_LEN);
        put_bytes(&text, (const uint8_t *)b + 1, offsetof(struct bundle, signature) - 1);
        hash_with_tail(&text, events, digest);
        check(v, is_signed(v, b->signature, digest, b->author), "an author's signature is false");
        put_bytes(&id, digest, HASH_LEN);
        admission = use_nonce(author, b, v->time_ms);
    }
    add_events(r, events, b->event_cnt, &id, admission);
}

/* ---- batches ---- */

/* Makes the batch the newest one, if its header is good. */
static void add_header(struct verifier *v, const struct header *h, struct bytes body)
{
    struct bytes signed_part = {(const uint8_t *)h, offsetof(struct header, signature)};
    uint8_t hash[HASH_LEN];
    check(v, memcmp(h->magic_and_format, "DSDB\1", sizeof h->magic_and_format) == 0, "it is not a batch");
    check(v, h->body_len == body.len && sizeof *h + body.len <= BATCH_MAX, "it has the wrong length");
    hash_tagged("dsdn/body/1", body, hash);
    check(v, memcmp(hash, h->body_hash, HASH_LEN) == 0, "the body does not have its hash");
    check(v, memcmp(h->publisher, v->sequencer, ID_LEN) == 0 && !h->epoch, "it is not the sequencer's");
    hash_tagged("dsdn/batch/1", signed_part, hash);
    check(v, is_signed(v, h->signature, hash, v->sequencer), "the sequencer's signature is false");
    check(v,
          memcmp(h->genesis, v->genesis, HASH_LEN) == 0 && h->sequence == v->batch_cnt &&
              memcmp(h->prev, v->batch_hash, HASH_LEN) == 0,
          "it does not continue the chain");
    check(v, sodium_is_zero(h->origin_and_cursor, sizeof h->origin_and_cursor), "it names a DA layer");
    check(v, h->time_ms >= v->time_ms, "its time steps back");
    hash_tagged("dsdn/batchid/1", signed_part, v->batch_hash);
    v->time_ms = h->time_ms;
}

void verifier_add(struct verifier *v, struct bytes batch)
{
    const struct header *h = cut(v, &batch, sizeof *h);
    struct run r = {.v = v, .ahead.fold = v->fold};
    struct message start;
    add_header(v, h, batch);
    begin_tagged(&start, "dsdn/outcomes/1");
    put_bytes(&start, v->transcript, HASH_LEN);
    put_bytes(&start, v->batch_hash, HASH_LEN);
    SHA256_Init(&r.transcript);
    SHA256_Update(&r.transcript, start.bytes, start.len);
    for (uint32_t i = 0; i < h->bundle_cnt; i++) add_bundle(&r, &batch, i);
    check(v, !batch.len, "the bundles do not fill the body");
    apply_waiting(&r);
    SHA256_Final(v->transcript, &r.transcript);
    v->batch_cnt++;
}
