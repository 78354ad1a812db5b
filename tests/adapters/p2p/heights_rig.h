/* heights_rig.h: a reader of heights whose peers the test plays.  Headers, steps and proofs are stand-ins
 * that carry the result of their own verification; the test must wrap the functions below. */
#ifndef DSDN_TESTS_ADAPTERS_P2P_HEIGHTS_RIG_H
#define DSDN_TESTS_ADAPTERS_P2P_HEIGHTS_RIG_H

#include "adapters/p2p/heights_private.h"
#include "tests/support/fail_call.h"
#include "tests/support/peer_wire.h"

struct block {
    uint64_t height;
    uint16_t fork, parent_fork;
    int16_t step_code, proof_code;
};

enum { PIN = 2000, NEXT, LEN = sizeof(struct block), WEEK_MS = 604800000 };
enum { NO_HEADER_LEN = LEN + 3 }; /* a proof of this length is malformed */

#define BLOCK(...)  BYTES((&(struct block){.height = __VA_ARGS__}), LEN)
#define HEADER(...) U16(LEN), BLOCK(__VA_ARGS__)
#define PROOF(...)  U32(LEN), U32(LEN), U32(0), BLOCK(__VA_ARGS__)
#define SIGNED(...) U32(LEN), U32(LEN), U32(LEN), BLOCK(__VA_ARGS__), BLOCK(__VA_ARGS__)

static struct heights *heights;
static struct proof_store *store;
static struct dsdn_da *da;
static struct far *source;
static struct dsdn_da_height height;
static struct dsdn_error error;
static uint64_t block_time_ms;
static uint32_t reports, searches;
static bool log_is_complete;

/* ---- stand-ins ---- */

__typeof__(dsdn_header_link_read) __wrap_dsdn_header_link_read, __wrap_dsdn_step_link_read;
__typeof__(dsdn_proof_header_of) __wrap_dsdn_proof_header_of;
__typeof__(dsdn_step_anchor) __wrap_dsdn_step_anchor;
__typeof__(dsdn_step_upward) __wrap_dsdn_step_upward;
__typeof__(dsdn_steps_are_close) __wrap_dsdn_steps_are_close;
__typeof__(dsdn_celestia_proof_verify) __wrap_dsdn_celestia_proof_verify;

static inline struct block block_in(struct dsdn_view bytes)
{
    struct block b = {.height = 0};
    if (bytes.len >= LEN) memcpy(&b, bytes.bytes, LEN);
    return b;
}

bool __wrap_dsdn_header_link_read(struct dsdn_view header, struct dsdn_header_link *out)
{
    const struct block b = block_in(header);
    *out = (struct dsdn_header_link){.height = b.height, .time_ms = block_time_ms};
    dsdn_store64(out->hash, b.height | (uint64_t)b.fork << 32);
    dsdn_store64(out->previous, (b.height - 1) | (uint64_t)b.parent_fork << 32);
    return b.height != 0;
}

bool __wrap_dsdn_step_link_read(struct dsdn_view step, struct dsdn_header_link *out)
{
    return __wrap_dsdn_header_link_read(step, out);
}

bool __wrap_dsdn_proof_header_of(struct dsdn_view proof, struct dsdn_view *header)
{
    *header = proof;
    return proof.len != NO_HEADER_LEN;
}

enum dsdn_light_verdict __wrap_dsdn_step_upward(struct dsdn_view step, uint64_t now_ms,
                                                struct dsdn_key_cache *keys, struct dsdn_light_trusted *out,
                                                struct dsdn_error *why)
{
    const struct block b = block_in(step);
    (void)now_ms, (void)keys;
    *out = (struct dsdn_light_trusted){.height = (int64_t)b.height,
                                       .time.seconds = (int64_t)block_time_ms / 1000};
    dsdn_store64(out->hash, b.height);
    if (!b.step_code) return DSDN_LIGHT_VERIFIED;
    dsdn_fail(why, b.step_code, "a bad step");
    return b.step_code == DSDN_E_AGAIN ? DSDN_LIGHT_BISECT : DSDN_LIGHT_FORGED;
}

enum dsdn_light_verdict __wrap_dsdn_step_anchor(struct dsdn_view step, const uint8_t hash[32],
                                                const char *chain_id, struct dsdn_key_cache *keys,
                                                struct dsdn_light_trusted *out, struct dsdn_error *why)
{
    assert_true(dsdn_load64(hash) == block_in(step).height && chain_id && strcmp(chain_id, "chain") == 0);
    return __wrap_dsdn_step_upward(step, 0, keys, out, why);
}

bool __wrap_dsdn_steps_are_close(struct dsdn_view a, struct dsdn_view b)
{
    (void)a, (void)b;
    return true;
}

int __wrap_dsdn_celestia_proof_verify(struct dsdn_view proof, const uint8_t ns[DSDN_NAMESPACE_LEN],
                                      const uint8_t hash[32], struct dsdn_height_blobs *out,
                                      struct dsdn_error *why)
{
    const struct block b = block_in(proof);
    (void)ns, (void)hash;
    out->height = (struct dsdn_da_height){.height = b.height, .time_ms = block_time_ms, .proof = proof};
    return b.proof_code ? dsdn_fail(why, b.proof_code, "a bad proof") : DSDN_OK;
}

static inline bool is_log_complete(void *self)
{
    (void)self;
    return log_is_complete;
}

static inline void withholds(void *self, const struct swarm_peer *peer)
{
    (void)self, (void)peer;
    reports++;
}

static inline void look_further(void *self)
{
    (void)self;
    searches++;
}

/* ---- the reader and its peers ---- */

static inline enum dsdn_da_answer read_next(void)
{
    enum dsdn_da_answer answer;
    error = (struct dsdn_error)DSDN_ERROR_INIT;
    (void)dsdn_da_next(da, 0, &height, &answer, &error);
    return answer;
}

static inline bool delivers(uint64_t wanted)
{
    return read_next() == DSDN_DA_ABSENT && height.height == wanted;
}

/* The answer changes to this one after exactly so long. */
static inline bool fails_in(uint64_t ms, enum dsdn_da_answer answer, const char *text)
{
    wire_pass(ms - 1);
    if (read_next() == answer) return false;
    wire_pass(1);
    return read_next() == answer && strstr(error.message, text);
}

static inline struct heights_status status(void)
{
    struct heights_status s;
    heights_status(heights, &s);
    return s;
}

static inline struct far *claim(struct far *far, uint64_t first, uint64_t last)
{
    far_tell(far, KIND_SPANS, BODY(U64(first), U64(last)));
    wire_tick();
    return far;
}

static inline struct far *holder(uint64_t last)
{
    return claim(far_dialled(), 1, last);
}

/* Returns the request. */
static inline const struct sent *serve(struct far *far, uint8_t kind, struct dsdn_view body)
{
    const struct sent *request = far_next(far, kind);
    far_answer(far, request, SWARM_OK, body);
    return request;
}

static inline bool names(const struct sent *request, uint64_t from, uint64_t to)
{
    return has_body(request, BODY(U64(from), U64(to)));
}

static inline bool wants(const struct sent *request, uint64_t from, uint32_t offset, uint32_t count)
{
    return has_body(request, BODY(U64(from), U32(offset), U32(count)));
}

static inline struct dsdn_origin origin_at(uint64_t at)
{
    struct dsdn_origin origin = {.height = at};
    dsdn_store64(origin.hash, at);
    return origin;
}

static inline int stop(void **state)
{
    (void)state;
    if (!heights) return 0;
    dsdn_da_close(da);
    heights_free(heights);
    proof_store_close(store);
    wire_close();
    heights = NULL;
    return 0;
}

static inline void start_at(uint64_t from, struct proof_store *with)
{
    const struct dsdn_primary_options options = {.chain_id = "chain", .from = from, .pin = origin_at(PIN)};
    const struct heights_options owner = {.store = with,
                                          .is_log_complete = is_log_complete,
                                          .withholds = withholds,
                                          .look_further = look_further};
    stop(NULL);
    wire_open(NULL);
    store = with;
    block_time_ms = swarm_time(wire.swarm);
    reports = searches = 0;
    log_is_complete = false;
    assert_false(heights_new(wire.swarm, &owner, &heights, NULL) ||
                 heights_open_peers_da(heights, &options, &da, NULL));
    assert_int_equal(read_next(), DSDN_DA_FUTURE);
}

/* The trusted header is verified, and the next height is wanted. */
static inline void start(uint64_t age_ms)
{
    start_at(NEXT, NULL);
    block_time_ms -= age_ms;
    source = holder(PIN);
    assert_true(names(serve(source, KIND_STEP, BODY(BLOCK(PIN))), PIN, PIN - 1023));
}

#endif
