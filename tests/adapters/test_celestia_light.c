/* Light verification of Celestia's headers: upwards, downwards, in steps, against forgers, on real chains. */
#include "tests/support/celestia_headers.h"

#include "adapters/celestia/json_objects.h"
#include "adapters/celestia/verify/light.h"

static const struct dsdn_light_options options = {.period = DSDN_LIGHT_PERIOD, .drift = DSDN_LIGHT_DRIFT};
static const struct dsdn_celestia_time soon = {EPOCH + 100000, 0};
static enum dsdn_celestia_check failed;
static struct dsdn_light light;

static void trust(const struct made *m)
{
    static struct dsdn_light_trusted t;
    assert_int_equal(dsdn_light_anchor(&options, &m->block, m->hashes[0], &t, &failed, &error),
                     DSDN_LIGHT_VERIFIED);
    light.trusted = t;
}

/* Judges m above what is trusted; nothing is taken over unless it is verified. */
static enum dsdn_light_verdict upward(const struct made *m, struct dsdn_celestia_time now)
{
    struct dsdn_light_trusted t = light.trusted;
    failed = DSDN_CELESTIA_OK;
    error = (struct dsdn_error)DSDN_ERROR_INIT;
    enum dsdn_light_verdict v = dsdn_light_upward(&options, &t, &m->block, now, &failed, &error);
    assert_int_equal(v == DSDN_LIGHT_FORGED, failed != DSDN_CELESTIA_OK);
    assert_int_equal(v == DSDN_LIGHT_VERIFIED, error.code == 0);
    if (v == DSDN_LIGHT_VERIFIED) {
        assert_int_equal(t.height, m->block.header.height);
        assert_memory_equal(t.hash, m->hashes[0], 32);
    } else
        assert_memory_equal(&t, &light.trusted, sizeof t);
    return v;
}

static void expect_forged(const struct made *m, enum dsdn_celestia_check check)
{
    assert_int_equal(upward(m, soon), DSDN_LIGHT_FORGED);
    assert_int_equal(failed, check);
}

static void light_adjacent(void **state)
{
    (void)state;
    static struct made first, m;
    make(&first, 10, 0, 4, 4, NULL);
    trust(&first);
    make(&m, 11, 4, 4, 4, &first); /* another set, as announced */
    assert_int_equal(upward(&m, soon), DSDN_LIGHT_VERIFIED);
    make(&m, 11, 5, 4, 4, &first); /* not as announced */
    expect_forged(&m, DSDN_CELESTIA_BAD_NEXT_VALIDATORS);
    make(&m, 11, 0, 4, 4, &first); /* the old set, which all signed */
    expect_forged(&m, DSDN_CELESTIA_BAD_NEXT_VALIDATORS);
    make(&m, 11, 4, 4, 4, &first);
    m.hashes[3][0] ^= 1; /* on another header */
    seal(&m);
    expect_forged(&m, DSDN_CELESTIA_BAD_LAST_BLOCK);
    make(&m, 11, 4, 4, 4, NULL);
    expect_forged(&m, DSDN_CELESTIA_BAD_LAST_BLOCK);
    make(&m, 11, 4, 4, 4, &first);
    m.block.header.chain_id = (struct dsdn_view){(const uint8_t *)"made-2", 6};
    seal(&m);
    expect_forged(&m, DSDN_CELESTIA_BAD_CHAIN_ID);
    make(&m, 11, 4, 4, 4, &first);
    m.block.header.time = first.block.header.time;
    seal(&m);
    expect_forged(&m, DSDN_CELESTIA_BAD_TIME);
    m.block.header.time.nanos++;
    seal(&m);
    assert_int_equal(upward(&m, soon), DSDN_LIGHT_VERIFIED);
    make(&m, 10, 4, 4, 4, &first);
    expect_forged(&m, DSDN_CELESTIA_BAD_HEIGHT);
    make(&m, 11, 4, 4, 4, &first);
    vote(&m, 0, DSDN_CELESTIA_ABSENT);
    assert_int_equal(upward(&m, soon), DSDN_LIGHT_VERIFIED);
    vote(&m, 1, DSDN_CELESTIA_ABSENT);
    expect_forged(&m, DSDN_CELESTIA_BAD_POWER);
    make(&m, 11, 4, 4, 4, &first);
    m.signatures[3][0] ^= 1;
    assert_int_equal(upward(&m, soon), DSDN_LIGHT_VERIFIED); /* three of four are enough */
    vote(&m, 0, DSDN_CELESTIA_ABSENT);
    expect_forged(&m, DSDN_CELESTIA_BAD_SIGNATURE);
    make(&m, 11, 4, 4, 4, &first);
    m.block.header.app_hash.len = 31;
    expect_forged(&m, DSDN_CELESTIA_BAD_HASH);
    make(&m, 11, 4, 4, 4, &first);
    m.validators[3].power++;
    expect_forged(&m, DSDN_CELESTIA_BAD_VALIDATORS);
    make(&m, 11, 4, 4, 4, &first);
    m.hashes[8][0] ^= 1;
    m.block.header.data_hash = (struct dsdn_view){m.hashes[8], 32};
    seal(&m);
    expect_forged(&m, DSDN_CELESTIA_BAD_DAH);
    m.block.header.data_hash.len = 3;
    expect_forged(&m, DSDN_CELESTIA_BAD_SHAPE);

    /* an address that is not that of the key: validators_hash does not cover it */
    make(&m, 11, 4, 4, 4, &first);
    m.addresses[1][0] ^= 1;
    expect_forged(&m, DSDN_CELESTIA_BAD_VALIDATORS);
}

static void light_times(void **state)
{
    (void)state;
    static struct made first, m;
    make(&first, 10, 0, 0, 4, NULL);
    trust(&first);
    make(&m, 11, 0, 0, 4, &first);
    struct dsdn_celestia_time t = first.block.header.time, now = {t.seconds + DSDN_LIGHT_PERIOD, t.nanos};
    assert_int_equal(upward(&m, now), DSDN_LIGHT_EXPIRED);
    assert_int_equal(error.code, DSDN_E_UNVERIFIED);
    now.nanos--;
    assert_int_equal(upward(&m, now), DSDN_LIGHT_VERIFIED);
    now = (struct dsdn_celestia_time){INT64_MAX, 0};
    assert_int_equal(upward(&m, now), DSDN_LIGHT_EXPIRED);

    now = m.block.header.time; /* just as far ahead of now as it may be, and one step farther */
    now.seconds -= DSDN_LIGHT_DRIFT;
    now.nanos++;
    assert_int_equal(upward(&m, now), DSDN_LIGHT_VERIFIED);
    now.nanos--;
    assert_int_equal(upward(&m, now), DSDN_LIGHT_FORGED);
    assert_int_equal(failed, DSDN_CELESTIA_BAD_FUTURE);
    now = (struct dsdn_celestia_time){INT64_MIN, 0};
    assert_int_equal(upward(&m, now), DSDN_LIGHT_FORGED);
}

/* Trust is handed on by votes that verify, not by those that are there. */
static void light_bad_overlap(void **state)
{
    (void)state;
    static struct made first, m;
    make(&first, 10, 0, 4, 4, NULL);
    trust(&first);
    make(&m, 20, 2, 2, 8, &first); /* half of the trusted set, and six others */
    assert_int_equal(upward(&m, soon), DSDN_LIGHT_VERIFIED);
    for (uint32_t i = 0; i < 8; i++)
        if (m.who[i] < 4) m.signatures[i][0] ^= 1;
    assert_int_equal(verdict(&m), DSDN_CELESTIA_OK);
    assert_int_equal(upward(&m, soon), DSDN_LIGHT_BISECT);
}

/* A header of the test network, with a vote for nil. */
static void real_nil_vote(void **state)
{
    char text[8192];
    struct dsdn_view span;
    struct dsdn_block_answer answer;
    enum dsdn_celestia_check check;
    (void)state;
    FILE *f = fopen(DSDN_SOURCE_DIR "/tests/headers/mocha-4-10501.json", "rb");
    assert_non_null(f);
    size_t len = fread(text, 1, sizeof text, f);
    fclose(f);
    assert_int_equal(dsdn_span_check(text, len, &span, &error), 0);
    assert_int_equal(dsdn_json_read_block(span, &answer, &error), 0);
    answer.block.without_dah = true;
    uint32_t nil = 0;
    for (uint32_t i = 0; i < answer.block.validator_cnt; i++)
        nil += answer.block.commit.votes[i].flag == DSDN_CELESTIA_NIL;
    assert_true(nil > 0);
    if (dsdn_celestia_verify(&answer.block, NULL, &check, &error)) fail_msg("%s", error.message);
    dsdn_block_answer_free(&answer);
}

static void light_skipping(void **state)
{
    (void)state;
    static struct made first, m;
    make(&first, 10, 0, 4, 6, NULL);
    trust(&first);
    make(&m, 20, 3, 3, 6, &first); /* three of the six: half */
    assert_int_equal(upward(&m, soon), DSDN_LIGHT_VERIFIED);
    make(&m, 20, 4, 4, 6, &first); /* two: a third is not more than a third */
    assert_int_equal(upward(&m, soon), DSDN_LIGHT_BISECT);
    assert_int_equal(error.code, DSDN_E_AGAIN);
    make(&m, 20, 3, 3, 6, &first); /* three, but one of them voted for nothing */
    vote(&m, 1, DSDN_CELESTIA_ABSENT);
    assert_int_equal(upward(&m, soon), DSDN_LIGHT_BISECT);
    make(&m, 20, 3, 3, 6, &first);
    vote(&m, 1, DSDN_CELESTIA_NIL);
    assert_int_equal(upward(&m, soon), DSDN_LIGHT_BISECT);
    make(&m, 20, 0, 0, 6, &first); /* all of the old, but not two thirds of its own */
    vote(&m, 1, DSDN_CELESTIA_ABSENT);
    vote(&m, 2, DSDN_CELESTIA_ABSENT);
    expect_forged(&m, DSDN_CELESTIA_BAD_POWER);

    /* the power that counts is that which the trusted header gave them */
    make(&m, 20, 4, 4, 6, &first);
    m.validators[0].power = 1000;
    dsdn_celestia_validators_hash(m.validators, 6, m.hashes[1]);
    seal(&m);
    assert_int_equal(upward(&m, soon), DSDN_LIGHT_BISECT);

    /* one old validator in several places of the new set counts once, and is a lie */
    make(&m, 20, 6, 6, 6, &first);
    for (uint32_t i = 0; i < 6; i++) set_of(5, 1, 10, m.addresses + i, m.who + i, m.validators + i);
    dsdn_celestia_validators_hash(m.validators, 6, m.hashes[1]);
    seal(&m);
    expect_forged(&m, DSDN_CELESTIA_BAD_OVERLAP);
}

static enum dsdn_light_verdict downward(const struct made *m)
{
    struct dsdn_light_trusted t = light.trusted;
    failed = DSDN_CELESTIA_OK;
    enum dsdn_light_verdict v = dsdn_light_downward(&t, &m->block, &failed, &error);
    if (v != DSDN_LIGHT_VERIFIED) assert_memory_equal(&t, &light.trusted, sizeof t);
    return v;
}

static void light_downward(void **state)
{
    (void)state;
    static struct made below, top, m;
    make(&below, 9, 0, 0, 4, NULL);
    make(&top, 10, 0, 0, 4, &below);
    trust(&top);
    assert_int_equal(downward(&below), DSDN_LIGHT_VERIFIED);
    m = below; /* views still into `below`: only what is a value is another */
    m.block.header.version_app++;
    assert_int_equal(downward(&m), DSDN_LIGHT_FORGED);
    assert_int_equal(failed, DSDN_CELESTIA_BAD_LAST_BLOCK);
    m = below;
    m.block.header.height = 8;
    assert_int_equal(downward(&m), DSDN_LIGHT_FORGED);
    assert_int_equal(failed, DSDN_CELESTIA_BAD_HEIGHT);
    m = below;
    m.block.dah.row_roots = m.block.dah.column_roots - 1;
    assert_int_equal(downward(&m), DSDN_LIGHT_FORGED);
    assert_int_equal(failed, DSDN_CELESTIA_BAD_DAH);
    m = below;
    m.block.header.evidence_hash.len = 5;
    assert_int_equal(downward(&m), DSDN_LIGHT_FORGED);
    assert_int_equal(failed, DSDN_CELESTIA_BAD_SHAPE);

    /* links that a broken chain would have made */
    make(&below, 9, 0, 0, 4, NULL);
    below.block.header.time.seconds += 10;
    seal(&below);
    make(&top, 10, 0, 0, 4, &below);
    trust(&top);
    assert_int_equal(downward(&below), DSDN_LIGHT_FORGED);
    assert_int_equal(failed, DSDN_CELESTIA_BAD_TIME);
    below.block.header.time.seconds -= 10;
    below.block.header.chain_id.len--;
    seal(&below);
    make(&top, 10, 0, 0, 4, &below);
    trust(&top);
    assert_int_equal(downward(&below), DSDN_LIGHT_FORGED);
    assert_int_equal(failed, DSDN_CELESTIA_BAD_CHAIN_ID);
    make(&top, 10, 0, 0, 4, NULL); /* a first block has nothing below it */
    trust(&top);
    assert_int_equal(downward(&below), DSDN_LIGHT_FORGED);
    assert_int_equal(failed, DSDN_CELESTIA_BAD_LAST_BLOCK);
}

/* A chain whose set of four loses one validator a height: three heights on, too few are left. */
enum { CHAIN = 120 };
static struct made chain[CHAIN + 1], forged_top;

static void chain_make(void)
{
    for (uint32_t h = 1; h <= CHAIN; h++) make(chain + h, h, h, h + 1, 4, h > 1 ? chain + h - 1 : NULL);
}

/* Follows the driver to its end; returns the last verdict and counts what was asked for. */
static enum dsdn_light_verdict drive(uint32_t *asked, const struct made *instead)
{
    enum dsdn_light_verdict v = DSDN_LIGHT_VERIFIED;
    int64_t wanted;
    *asked = 0;
    while ((wanted = dsdn_light_wanted(&light))) {
        assert_true(wanted >= 1 && wanted <= CHAIN && ++*asked < 1000);
        const struct made *m = instead && wanted == instead->block.header.height ? instead : chain + wanted;
        v = dsdn_light_give(&light, &m->block, soon, &failed, &error);
        if (v != DSDN_LIGHT_VERIFIED && v != DSDN_LIGHT_BISECT) break;
    }
    return v;
}

static void light_driver(void **state)
{
    (void)state;
    uint32_t asked;
    chain_make();
    dsdn_light_start(&light, &options, 1, chain[1].hashes[0]);
    assert_int_equal(dsdn_light_wanted(&light), 1);
    assert_int_equal(dsdn_light_give(&light, &chain[2].block, soon, &failed, &error), DSDN_LIGHT_FORGED);
    assert_int_equal(failed, DSDN_CELESTIA_BAD_HEIGHT);
    assert_int_equal(drive(&asked, NULL), DSDN_LIGHT_VERIFIED);
    assert_int_equal(asked, 1);

    dsdn_light_aim(&light, CHAIN); /* far: by many nearer ones, every second height at most */
    assert_int_equal(drive(&asked, NULL), DSDN_LIGHT_VERIFIED);
    assert_int_equal(light.trusted.height, CHAIN);
    assert_memory_equal(light.trusted.hash, chain[CHAIN].hashes[0], 32);
    assert_true(asked > CHAIN / 2 && asked < 2 * CHAIN);

    dsdn_light_aim(&light, 40); /* down, one by one */
    assert_int_equal(drive(&asked, NULL), DSDN_LIGHT_VERIFIED);
    assert_int_equal(asked, CHAIN - 40);
    assert_memory_equal(light.trusted.hash, chain[40].hashes[0], 32);
    dsdn_light_aim(&light, 42); /* up again: the set is unknown, so one by one */
    assert_int_equal(drive(&asked, NULL), DSDN_LIGHT_VERIFIED);
    assert_int_equal(light.trusted.height, 42);

    /* an anchor of another hash */
    dsdn_light_start(&light, &options, 5, chain[6].hashes[0]);
    assert_int_equal(drive(&asked, NULL), DSDN_LIGHT_FORGED);
    assert_int_equal(failed, DSDN_CELESTIA_BAD_ANCHOR);
    assert_int_equal(light.trusted.height, 0);
}

/* A header of an attacker's own validators looks fine in itself; only its neighbours give it away. */
static void light_forged_target(void **state)
{
    (void)state;
    uint32_t asked;
    chain_make();
    make(&forged_top, 90, 140, 141, 4, chain + 89);
    assert_int_equal(verdict(&forged_top), DSDN_CELESTIA_OK);
    dsdn_light_start(&light, &options, 1, chain[1].hashes[0]);
    assert_int_equal(drive(&asked, NULL), DSDN_LIGHT_VERIFIED);
    dsdn_light_aim(&light, 90);
    assert_int_equal(drive(&asked, &forged_top), DSDN_LIGHT_FORGED);
    assert_int_equal(failed, DSDN_CELESTIA_BAD_NEXT_VALIDATORS);
    assert_int_equal(light.trusted.height, 89);
    assert_int_equal(drive(&asked, NULL), DSDN_LIGHT_VERIFIED); /* another source is asked */
    assert_int_equal(light.trusted.height, 90);
}

/* Farther than any chain: the driver's list of heights is long enough. */
static void light_deepest(void **state)
{
    (void)state;
    static struct made stranger;
    chain_make();
    dsdn_light_start(&light, &options, 1, chain[1].hashes[0]);
    assert_int_equal(dsdn_light_give(&light, &chain[1].block, soon, &failed, &error), DSDN_LIGHT_VERIFIED);
    dsdn_light_aim(&light, INT64_MAX);
    for (;;) {
        int64_t wanted = dsdn_light_wanted(&light);
        make(&stranger, 3, 100, 100, 4, NULL);
        stranger.block.header.height = stranger.block.commit.height = wanted;
        seal(&stranger);
        enum dsdn_light_verdict v = dsdn_light_give(&light, &stranger.block, soon, &failed, &error);
        assert_true(light.pending_cnt <= DSDN_LIGHT_PENDING_MAX);
        if (v == DSDN_LIGHT_BISECT) continue;
        assert_int_equal(v, DSDN_LIGHT_FORGED);
        assert_int_equal(wanted, 2);
        break;
    }
}

/* How many headers at the front of a file are of one height after the other. */
static size_t run_len(const struct headers *h)
{
    size_t cnt = 1;
    while (cnt < h->cnt && h->blocks[cnt]->block.header.height == h->blocks[cnt - 1]->block.header.height + 1)
        cnt++;
    return cnt;
}

/* Gives the driver what it wants from a run of headers; returns how many that were. */
static size_t follow(const struct headers *h, struct dsdn_celestia_time now)
{
    size_t given = 0;
    for (int64_t wanted; (wanted = dsdn_light_wanted(&light)); given++) {
        const struct dsdn_celestia_block *b = &h->blocks[wanted - h->blocks[0]->block.header.height]->block;
        assert_int_equal(dsdn_light_give(&light, b, now, &failed, &error), DSDN_LIGHT_VERIFIED);
    }
    return given;
}

/* Real chains: every header by the one before, the last one in a single step, and all the way back. */
static void light_real_chains(void **state)
{
    (void)state;
    glob_t files = vector_glob("headers/chain*/*_to_*.json");
    struct dsdn_key_cache *cache = dsdn_key_cache_new(64);
    struct dsdn_light_options with_cache = {.period = DSDN_LIGHT_PERIOD, .drift = DSDN_LIGHT_DRIFT, .keys = cache};
    for (size_t f = 0; f < files.gl_pathc; f++) {
        struct headers h = {NULL, 0};
        json_t *json = vector_load(files.gl_pathv[f]), *one;
        size_t i;
        json_array_foreach(json, i, one) headers_add(&h, one);
        json_decref(json);
        size_t cnt = run_len(&h);
        const struct dsdn_celestia_block *first = &h.blocks[0]->block, *last = &h.blocks[cnt - 1]->block;
        struct dsdn_celestia_time now = last->header.time;
        dsdn_light_start(&light, &with_cache, first->header.height, first->commit.block_id.hash.bytes);
        assert_int_equal(follow(&h, now), 1);
        for (i = 1; i < cnt; i++) {
            dsdn_light_aim(&light, first->header.height + (int64_t)i);
            assert_int_equal(follow(&h, now), 1);
        }
        dsdn_light_aim(&light, first->header.height);
        assert_int_equal(follow(&h, now), cnt - 1);
        assert_memory_equal(light.trusted.hash, first->commit.block_id.hash.bytes, 32);
        dsdn_light_start(&light, &with_cache, first->header.height, first->commit.block_id.hash.bytes);
        assert_int_equal(follow(&h, now), 1);
        dsdn_light_aim(&light, last->header.height);
        assert_int_equal(follow(&h, now), cnt > 1);
        assert_memory_equal(light.trusted.hash, last->commit.block_id.hash.bytes, 32);
        headers_free(&h);
    }
    dsdn_key_cache_free(cache);
    globfree(&files);
}

static void an_anchor_with_the_right_hash_is_still_verified(void **state)
{
    (void)state;
    static struct made m;
    make(&m, 10, 0, 0, 4, NULL);
    m.validators[3].power++;
    assert_int_equal(dsdn_light_anchor(&options, &m.block, m.hashes[0], &light.trusted, &failed, &error),
                     DSDN_LIGHT_FORGED);
    assert_int_equal(failed, DSDN_CELESTIA_BAD_VALIDATORS);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(light_adjacent),
        cmocka_unit_test(light_times),
        cmocka_unit_test(light_skipping),
        cmocka_unit_test(light_bad_overlap),
        cmocka_unit_test(real_nil_vote),
        cmocka_unit_test(light_downward),
        cmocka_unit_test(light_driver),
        cmocka_unit_test(light_forged_target),
        cmocka_unit_test(light_deepest),
        cmocka_unit_test(light_real_chains),
        cmocka_unit_test(an_anchor_with_the_right_hash_is_still_verified),
    };
    return cmocka_run_group_tests(tests, prepare, release);
}
