/* link: --wrap=midstate_hash_leaves */
/* Chunks reach a store with true, false and missing midstates, in any order, over restarts and through other
 * stores.  It must hash serially exactly those leaves whose midstates were not all true, and its verdict must
 * not depend on them.  DSDN_SEED=n runs one seed. */
#include "sinks/chunks/midstates.h"

#include "log/hash/plan.h"
#include "sinks/transfer/frame.h"
#include "sinks/transfer/midstate_file.h"
#include "tests/support/chunks_util.h"
#include "tests/support/pattern_chunk.h"
#include "tests/support/scale.h"

#define OPENSSL_SUPPRESS_DEPRECATED
#include <openssl/sha.h>

enum { SEEDS = 60, LEAF = DSDN_LEAF_BYTES, LARGE_LEAVES = DSDN_SECTION_LEAVES + 3 };
enum claim { TRUE_STATES, NO_STATES, FLIPPED_BIT, FALSE_START, OTHER_LEAF, CLAIMS };

static uint64_t seed;
static struct pattern p;
static struct chunk c; /* only its id */
static struct dsdn_midstates truth[LARGE_LEAVES];
static bool was_serial[LARGE_LEAVES];

__typeof__(midstate_hash_leaves) __real_midstate_hash_leaves, __wrap_midstate_hash_leaves;

void __wrap_midstate_hash_leaves(struct dsdn_sha256 *contents, const struct midstate_leaf *leaves,
                                 uint32_t cnt, uint32_t number, size_t len)
{
    was_serial[number] = true;
    __real_midstate_hash_leaves(contents, leaves, cnt, number, len);
}

static uint32_t below(uint32_t limit)
{
    return (uint32_t)(test_random(&seed) >> 32) % limit;
}

/* 0: the portable code; 1: eight lanes; 2: sixteen.  A processor without them takes the next fewer. */
static void use_lanes(unsigned choice)
{
    static struct dsdn_hash_plan plan;
    const struct dsdn_sha256_backend *wide = NULL;
#if defined(__x86_64__)
    if (choice >= 1 && dsdn_cpu_has(DSDN_CPU_AVX2)) wide = &dsdn_sha256_avx2;
    if (choice >= 2 && dsdn_cpu_has(DSDN_CPU_AVX512)) wide = &dsdn_sha256_avx512;
#endif
    plan = dsdn_hash_plan_make(NULL, wide);
    dsdn_hash_plan_use(&plan);
    assert_int_equal(dsdn_midstates_are_faster(), choice && wide);
}

static struct dsdn_view leaf_of(uint32_t leaf)
{
    return (struct dsdn_view){p.leaves[leaf % PERIOD], dsdn_leaf_size(p.size, leaf)};
}

static struct dsdn_midstates hash_with_openssl(SHA256_CTX *hash, struct dsdn_view leaf)
{
    struct dsdn_midstates m = {0};
    for (size_t at = 0; at < leaf.len; at += 16384) {
        for (size_t i = 0; i < 8; i++) dsdn_store32_be(m.before[at / 16384] + 4 * i, hash->h[i]);
        SHA256_Update(hash, leaf.bytes + at, leaf.len - at < 16384 ? leaf.len - at : 16384);
    }
    return m;
}

/* The state jumps before the leaf `forged`, if there is one.  All other midstates, and the chunk's id, fit.
 */
static void make_chunk(uint32_t size, uint32_t forged)
{
    SHA256_CTX hash;
    pattern_fill(&p, below(256));
    pattern_hash(&p, dsdn_leaves(size) * LEAF);
    p.size = size;
    const uint32_t last = p.leaf_cnt - 1;
    dsdn_leaf_hash(leaf_of(last).bytes, leaf_of(last).len, p.hashes[last]);
    dsdn_section_roots(p.hashes[0], p.leaf_cnt, p.roots);
    dsdn_sections_root(p.hashes[0], p.leaf_cnt, p.root);
    SHA256_Init(&hash);
    for (uint32_t leaf = 0; leaf <= p.leaf_cnt; leaf++) {
        if (leaf == forged) hash.h[below(8)] ^= 1;
        if (leaf <= last) truth[leaf] = hash_with_openssl(&hash, leaf_of(leaf));
    }
    SHA256_Final(c.id, &hash);
}

static const struct dsdn_midstates *claim_for(uint32_t leaf, enum claim claim)
{
    static struct dsdn_midstates m;
    SHA256_CTX hash;
    m = truth[claim == OTHER_LEAF ? (leaf + PERIOD) % p.leaf_cnt : leaf];
    if (claim == FLIPPED_BIT) {
        const uint32_t bit = below(8 * sizeof m);
        m.before[bit / 256][bit / 8 % 32] ^= (uint8_t)(1u << bit % 8);
    } else if (claim == FALSE_START) {
        SHA256_Init(&hash);
        hash.h[below(8)]++;
        m = hash_with_openssl(&hash, leaf_of(leaf));
    }
    return claim == NO_STATES ? NULL : &m;
}

static const struct dsdn_midstates *passed_on(const struct world *source, uint32_t leaf)
{
    static struct dsdn_midstates m;
    return dsdn_chunks_midstates(source->s, c.id, leaf, &m) ? &m : NULL;
}

static bool is_true(uint32_t leaf, const struct dsdn_midstates *m)
{
    return m && leaf_of(leaf).len == LEAF && memcmp(m, &truth[leaf], sizeof *m) == 0;
}

static void offer(const struct world *w)
{
    enum dsdn_chunk_place place;
    must(dsdn_chunks_reserve(w->s, c.id, p.size, p.root, NOW, &place, test_error()));
    for (uint32_t i = 0; i < dsdn_sections(p.size); i++)
        must(dsdn_chunks_give_section(w->s, c.id, pattern_section(&p, i), test_error()));
}

/* An upload comes without the leaf's hash, and a fetch with it. */
static void put(const struct world *w, uint32_t leaf, const struct dsdn_midstates *m)
{
    const struct dsdn_leaf_put given = {leaf, leaf_of(leaf), below(2) ? p.hashes[leaf] : NULL, m};
    must(dsdn_chunks_put_leaf(w->s, c.id, &given, test_error()));
}

static int commit(const struct world *w)
{
    int rc = DSDN_E_AGAIN;
    for (int i = 0; i < 8 && rc == DSDN_E_AGAIN; i++)
        rc = dsdn_chunks_commit(w->s, c.id, 1, NOW, NULL, test_error());
    return rc;
}

struct transfer {
    const struct world *source; /* whose midstates are relayed; NULL: the writer's */
    bool lies, restarts;
    bool needs_serial[LARGE_LEAVES], was_serial[LARGE_LEAVES];
};

static void send_leaves(struct world *w, struct transfer *t)
{
    uint32_t order[LARGE_LEAVES] = {0};
    const uint32_t restart_at = t->restarts ? below(p.leaf_cnt) : UINT32_MAX;
    const bool is_shuffled = below(4);
    for (uint32_t i = 0; i < p.leaf_cnt; i++) {
        const uint32_t other = is_shuffled ? below(i + 1) : i;
        order[i] = order[other];
        order[other] = i;
    }
    memset(was_serial, 0, sizeof was_serial);
    offer(w);
    for (uint32_t i = 0; i < p.leaf_cnt; i++) {
        const uint32_t leaf = order[i];
        if (i == restart_at) {
            world_reopen(w);
            memset(t->needs_serial, true, sizeof t->needs_serial);
        }
        if (i == restart_at || !below(8)) offer(w); /* the sender resumes */
        const enum claim claim = t->lies && below(2) ? (enum claim)below(CLAIMS) : TRUE_STATES;
        const struct dsdn_midstates *m = t->source ? passed_on(t->source, leaf) : claim_for(leaf, claim);
        t->needs_serial[leaf] = !is_true(leaf, m);
        put(w, leaf, m);
        if (!below(8)) put(w, leaf, claim_for(leaf, FLIPPED_BIT)); /* a repetition changes nothing */
    }
    memcpy(t->was_serial, was_serial, sizeof was_serial);
}

static void expect_stored(const struct world *w, const struct transfer *t)
{
    memcpy(was_serial, t->was_serial, sizeof was_serial);
    must(commit(w));
    assert_memory_equal(was_serial, t->needs_serial, p.leaf_cnt);
    for (uint32_t leaf = 0; leaf < p.size / LEAF; leaf++)
        assert_int_equal(is_true(leaf, passed_on(w, leaf)), dsdn_midstates_are_faster());
    assert_null(passed_on(w, p.size / LEAF));
}

/* A large chunk gets one leaf again, and a small one all. */
static void repair(struct world *w, const struct world *source)
{
    static uint8_t bytes[LEAF];
    const uint32_t leaf = below(p.size / LEAF);
    size_t len;
    flip(chunk_path(w, &c, "objects"), (off_t)leaf * LEAF + below(LEAF));
    assert_int_equal(dsdn_chunks_read(w->s, c.id, leaf, bytes, &len, NULL), DSDN_E_CHECKSUM);
    offer(w);
    const struct dsdn_leaf_put wrong = {leaf, {p.leaves[(leaf + 1) % PERIOD], LEAF}, NULL, &truth[leaf]};
    assert_int_equal(dsdn_chunks_put_leaf(w->s, c.id, &wrong, NULL), DSDN_E_CHECKSUM);
    if (dsdn_size_is_large(p.size)) {
        put(w, leaf, claim_for(leaf, FALSE_START));
        must(commit(w));
        assert_int_equal(is_true(leaf, passed_on(w, leaf)), dsdn_midstates_are_faster());
    } else {
        struct transfer again = {.source = below(2) ? source : NULL, .lies = true};
        send_leaves(w, &again);
        expect_stored(w, &again);
    }
    must(dsdn_chunks_read(w->s, c.id, leaf, bytes, &len, test_error()));
    assert_true(memcmp(bytes, leaf_of(leaf).bytes, LEAF) == 0);
}

static void play(uint32_t size)
{
    struct world first, second;
    world_make(&first);
    world_make(&second);

    make_chunk(size, below(size / LEAF + 1));
    send_leaves(&first, &(struct transfer){.restarts = !below(4)});
    send_leaves(&second, &(struct transfer){.source = &first});
    assert_int_equal(commit(&first), DSDN_E_MALFORMED);
    assert_int_equal(commit(&second), DSDN_E_MALFORMED);

    make_chunk(size, UINT32_MAX);
    struct transfer upload = {.lies = true, .restarts = !below(3)};
    struct transfer relay = {.source = &first, .restarts = !below(3)};
    send_leaves(&first, &upload);
    send_leaves(&second, &relay); /* before the first store has checked them all */
    expect_stored(&first, &upload);
    expect_stored(&second, &relay);
    repair(&second, &first);
    world_free(&first);
    world_free(&second);
}

static void only_true_midstates_count(void **unused)
{
    const unsigned long first = test_environment("DSDN_SEED");
    const unsigned long cnt = getenv("DSDN_SEED") ? 1 : SEEDS * test_scale();
    (void)unused;
    for (unsigned long n = first; n < first + cnt; n += test_stride()) {
        print_message("DSDN_SEED=%lu\n", n);
        seed = n * 0x9e3779b97f4a7c15;
        use_lanes((unsigned)(n % 3));
        const uint32_t full_leaves = n % SEEDS == 2 ? LARGE_LEAVES - 1 : 1 + below(9);
        play(full_leaves * LEAF + (below(2) ? below(LEAF) : 0));
    }
}

/* Leaf 1 comes before its turn and is damaged on the disk, so the commit finds a wrong hash and discards it.
 * The puts have hashed all of the first chunk by then, and only a part of the second. */
static void hashing_goes_on_when_a_damaged_leaf_comes_again(void **unused)
{
    (void)unused;
    seed = 1;
    for (uint32_t leaves = 3; leaves <= 6; leaves += 3) {
        struct world w;
        world_make(&w);
        make_chunk(leaves * LEAF, UINT32_MAX);
        offer(&w);
        for (uint32_t leaf = 1; leaf < leaves; leaf++) put(&w, leaf, NULL);
        flip(chunk_path(&w, &c, "staging"), LEAF);
        put(&w, 0, NULL);
        assert_int_equal(commit(&w), DSDN_E_INCOMPLETE);
        memset(was_serial, 0, sizeof was_serial);
        put(&w, 1, NULL);
        assert_true(was_serial[0]);
        must(commit(&w));
        world_free(&w);
    }
}

static void every_midstate_of_a_leaf_is_checked(void **unused)
{
    (void)unused;
    seed = 1;
    make_chunk(2 * LEAF, UINT32_MAX);
    for (unsigned lanes = 0; lanes < 3; lanes++) {
        use_lanes(lanes);
        const struct dsdn_leaf_link link = dsdn_midstates_link(&truth[0], p.leaves[0]);
        assert_true(link.is_valid && dsdn_equal32(link.to, truth[1].before[0]));
        for (size_t span = 1; span < DSDN_LEAF_SPANS; span++) { /* the only jump is before this span */
            SHA256_CTX hash;
            struct dsdn_midstates m = truth[0];
            const size_t at = span * DSDN_SPAN_BYTES;
            SHA256_Init(&hash);
            const struct dsdn_midstates rest =
                hash_with_openssl(&hash, (struct dsdn_view){p.leaves[0] + at, LEAF - at});
            memcpy(m.before + span, &rest, 32 * (DSDN_LEAF_SPANS - span));
            assert_false(dsdn_midstates_link(&m, p.leaves[0]).is_valid);
        }
    }
}

static void any_number_of_pieces_shares_the_lanes(void **unused)
{
    (void)unused;
    pattern_fill(&p, 1);
    for (uint32_t run = 0; run < 3 * DSDN_SHA256_LANES_MAX; run++) {
        struct dsdn_sha256 each[DSDN_SHA256_LANES_MAX];
        const uint8_t *spans[DSDN_SHA256_LANES_MAX];
        uint8_t found[32], expected[32];
        const size_t cnt = run / 3 + 1;
        use_lanes(run % 3);
        for (size_t i = 0; i < cnt; i++) {
            dsdn_sha256_init(&each[i]);
            dsdn_sha256_update(&each[i], p.leaves[1], 64 * i);
            spans[i] = p.leaves[1] + 64 * i;
        }
        dsdn_sha256_update_spans(each, spans, cnt);
        for (size_t i = 0; i < cnt; i++) {
            dsdn_sha256_final(&each[i], found);
            dsdn_sha256(p.leaves[1], 64 * i + DSDN_SPAN_BYTES, expected);
            assert_memory_equal(found, expected, 32);
        }
    }
}

static void the_file_forgets_its_oldest_records(void **unused)
{
    struct path dir = scratch_make();
    struct dsdn_midstates m = {{{1}}};
    (void)unused;
    use_lanes(2);
    const struct midstate_list list = {midstate_file_new(sub(&dir, "journal").text), 5, 1};
    midstate_list_put(&list, 1, &m);
    midstate_list_put(&list, 2, &m);
    midstate_list_put(&list, 1 + MIDSTATE_FILE_LEAVES, &m);
    assert_false(midstate_list_get(&list, 0, &m) || midstate_list_get(&list, 1, &m));
    assert_int_equal(midstate_list_get(&list, 2, &m), dsdn_midstates_are_faster());
    assert_int_equal(rmdir(dir.text), 0); /* it has no name */
    midstate_file_free(list.file);
}

static void a_processor_with_sha_instructions_keeps_none(void **unused)
{
    const struct dsdn_sha256_backend instructions = dsdn_sha256_openssl;
    (void)unused;
    use_lanes(2);
    const struct dsdn_hash_plan plan = dsdn_hash_plan_make(&instructions, dsdn_hash_plan()->wide);
    dsdn_hash_plan_use(&plan);
    assert_false(dsdn_midstates_are_faster());
    assert_null(midstate_file_new("journal"));
    dsdn_hash_plan_use(NULL);
}

static void frames_carry_them_only_with_a_full_leaf(void **unused)
{
    static uint8_t frame[DSDN_FRAME_MAX];
    const struct dsdn_midstates m = {{{1}, [15] = {[31] = 2}}};
    struct dsdn_ask ask;
    struct dsdn_reply reply;
    (void)unused;
    for (size_t len = LEAF - 1; len <= LEAF; len++) {
        const int expected = len == LEAF ? DSDN_OK : DSDN_E_MALFORMED;
        ask = (struct dsdn_ask){.kind = DSDN_ASK_PUT, .chunk = c.id, .bytes.len = len, .midstates = &m};
        assert_int_equal(dsdn_ask_decode(frame, dsdn_ask_encode(&ask, frame) + len, &ask, NULL), expected);
        if (!expected) assert_memory_equal(ask.midstates, &m, sizeof m);
        reply = (struct dsdn_reply){.kind = DSDN_ASK_GET,
                                    .served = c.id,
                                    .signature = p.leaves[0],
                                    .bytes.len = len,
                                    .midstates = &m};
        assert_int_equal(dsdn_reply_decode(frame, dsdn_reply_encode(&reply, frame) + len, &reply, NULL),
                         expected);
        if (!expected) assert_memory_equal(reply.midstates, &m, sizeof m);
    }
    ask = (struct dsdn_ask){.kind = DSDN_ASK_GET, .chunk = c.id, .wants_midstates = true};
    const uint32_t len = dsdn_ask_encode(&ask, frame);
    assert_true(!dsdn_ask_decode(frame, len, &ask, NULL) && ask.wants_midstates);
    frame[len - 4] = 0;
    assert_int_equal(dsdn_ask_decode(frame, len, &ask, NULL), DSDN_E_MALFORMED);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_true_midstates_count),
        cmocka_unit_test(hashing_goes_on_when_a_damaged_leaf_comes_again),
        cmocka_unit_test(every_midstate_of_a_leaf_is_checked),
        cmocka_unit_test(any_number_of_pieces_shares_the_lanes),
        cmocka_unit_test(the_file_forgets_its_oldest_records),
        cmocka_unit_test(a_processor_with_sha_instructions_keeps_none),
        cmocka_unit_test(frames_carry_them_only_with_a_full_leaf),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
