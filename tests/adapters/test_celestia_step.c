/* Steps as peers exchange them: what is read from them, what is refused, and when two validator sets count as close. */
#include "tests/support/proof_chain.h"

#include "adapters/celestia/verify/chain.h"
#include "adapters/celestia/verify/proof_format.h"
#include "adapters/celestia/verify/protobuf.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { KEYS = 5 };

static struct proof_chain *chain;

static struct dsdn_view view_of(struct dsdn_buffer b)
{
    return (struct dsdn_view){b.bytes, b.len};
}

static void headers_link_to_their_predecessors(void **state)
{
    struct dsdn_header_link link, same;
    struct dsdn_view header;
    (void)state;
    for (uint64_t height = 1; height <= 3; height++) {
        const struct dsdn_da_height *h = proof_chain_at(chain, height);
        assert_true(dsdn_step_link_read(h->step, &link));
        assert_true(link.height == height && link.time_ms == h->time_ms);
        assert_memory_equal(link.hash, h->hash, 32);
        assert_memory_equal(link.previous, height > 1 ? proof_chain_at(chain, height - 1)->hash : (uint8_t[32]){0}, 32);
        assert_true(dsdn_proof_header_of(h->proof, &header) && dsdn_header_link_read(header, &same));
        assert_memory_equal(&link, &same, sizeof link);
    }
    const struct dsdn_da_height *h = proof_chain_at(chain, 3);
    const size_t len = header.len;
    assert_true(dsdn_proof_header_of((struct dsdn_view){h->proof.bytes, PROOF_FIXED + len}, &header));
    assert_false(dsdn_proof_header_of((struct dsdn_view){h->proof.bytes, PROOF_FIXED + len - 1}, &header));
    assert_false(dsdn_step_link_read((struct dsdn_view){h->step.bytes, 6 + len - 1}, &link));
    assert_false(dsdn_step_link_read((struct dsdn_view){h->step.bytes, 5}, &link));
}

static void an_anchor_has_the_right_hash_chain_and_length(void **state)
{
    const struct dsdn_da_height *h = proof_chain_at(chain, 2);
    static struct dsdn_light_trusted trusted;
    struct dsdn_buffer longer = {NULL, 0, 0};
    (void)state;
    assert_int_not_equal(dsdn_step_anchor(h->step, h->hash, "devnet-1", NULL, &trusted, NULL), DSDN_LIGHT_FORGED);
    assert_int_not_equal(dsdn_step_anchor(h->step, h->hash, NULL, NULL, &trusted, NULL), DSDN_LIGHT_FORGED);
    static const char *const others[] = {"devnet-2", "devnet-", "devnet-11"};
    for (size_t i = 0; i < 3; i++) assert_int_equal(dsdn_step_anchor(h->step, h->hash, others[i], NULL, &trusted, NULL), DSDN_LIGHT_FORGED);
    assert_int_equal(dsdn_step_anchor(h->step, proof_chain_at(chain, 1)->hash, NULL, NULL, &trusted, NULL), DSDN_LIGHT_FORGED);
    assert_false(dsdn_buffer_add(&longer, h->step.bytes, h->step.len, NULL) || dsdn_buffer_add(&longer, h->hash, 1, NULL));
    assert_int_equal(dsdn_step_anchor(view_of(longer), h->hash, NULL, NULL, &trusted, NULL), DSDN_LIGHT_FORGED);
    dsdn_buffer_free(&longer);
}

/* A step without votes in which key i has powers[i], if that is not 0. */
static struct dsdn_buffer step_with(const int64_t powers[KEYS], bool reversed)
{
    static const uint8_t keys[KEYS][32] = {{1}, {2}, {3}, {4}, {5}};
    static struct proof_block b;
    struct dsdn_view source = proof_chain_at(chain, 2)->step;
    struct dsdn_buffer step = {NULL, 0, 0};
    uint8_t hash[32] = {reversed};
    uint32_t cnt = 0;
    assert_int_equal(proof_step(&source, &b, NULL), DSDN_OK);
    for (uint32_t n = 0; n < KEYS; n++) {
        uint32_t i = reversed ? KEYS - 1 - n : n;
        if (!powers[i]) continue;
        b.validators[cnt] = (struct dsdn_celestia_validator){{keys[i], DSDN_CELESTIA_ADDRESS_LEN}, {keys[i], 32}, powers[i]};
        b.votes[cnt++] = (struct dsdn_celestia_vote){.flag = DSDN_CELESTIA_ABSENT, .time = {-62135596800, 0}};
    }
    b.block.validator_cnt = b.block.commit.vote_cnt = cnt;
    b.block.header.validators_hash = (struct dsdn_view){hash, 32};
    assert_int_equal(dsdn_light_block_encode(&b.block, &step, NULL), DSDN_OK);
    return step;
}

static void sets_are_close_until_a_sixteenth_has_moved(void **state)
{
    static const int64_t before[KEYS] = {128, 64, 48, 16, 0};
    static const struct {
        int64_t powers[KEYS];
        bool close;
    } cases[] = {
        {{1280, 640, 480, 160, 0}, true}, /* only shares count */
        {{113, 79, 48, 16, 0}, true},     {{112, 80, 48, 16, 0}, false}, /* between validators */
        {{128, 64, 48, 1, 15}, true},     {{128, 64, 48, 0, 16}, false}, /* to a new one */
        {{1, 1, 1, 253, 0}, false},       {{0, 0, 0, 0, 1}, false},
    };
    struct dsdn_buffer a = step_with(before, false);
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct dsdn_buffer b = step_with(cases[i].powers, true);
        if (dsdn_steps_are_close(view_of(a), view_of(b)) != cases[i].close || dsdn_steps_are_close(view_of(b), view_of(a)) != cases[i].close)
            fail_msg("case %zu", i);
        b.len--;
        assert_false(dsdn_steps_are_close(view_of(a), view_of(b)));
        assert_false(dsdn_steps_are_close(view_of(b), view_of(a)));
        dsdn_buffer_free(&b);
    }
    assert_true(dsdn_steps_are_close(proof_chain_at(chain, 1)->step, proof_chain_at(chain, 3)->step));
    dsdn_buffer_free(&a);
}

#define LITERAL(text)                                                                                        \
    {                                                                                                        \
        (const uint8_t *)(text), sizeof(text) - 1                                                            \
    }

static uint8_t copy[DSDN_STEP_MAX + 1];

/* A copy that is followed by zeros. */
static struct dsdn_view copy_of(struct dsdn_view bytes)
{
    memset(copy, 0, sizeof copy);
    return (struct dsdn_view){memcpy(copy, bytes.bytes, bytes.len), bytes.len};
}

static void a_header_has_only_known_fields_within_their_ranges(void **state)
{
    (void)state;
    static const struct {
        struct dsdn_view field; /* appended */
        bool valid;
    } cases[] = {{LITERAL("\x0a\2\x10\1"), true},
                 {LITERAL("\x0a\2\x18\1"), false},
                 {LITERAL("\x0a\2\x12\0"), false},
                 {LITERAL("\x18\xff\xff\xff\xff\xff\xff\xff\xff\x7f"), true},
                 {LITERAL("\x18\x80\x80\x80\x80\x80\x80\x80\x80\x80\1\x18\1"), false},
                 {LITERAL("\x22\2\x18\1"), false},
                 {LITERAL("\x22\6\x10\xff\x93\xeb\xdc\3"), true},
                 {LITERAL("\x22\x08\x10\x80\x94\xeb\xdc\3\x10\1"), false},
                 {LITERAL("\x2a\2\x10\1"), false},
                 {LITERAL("\x2a\2\x1a\0"), false},
                 {LITERAL("\x2a\4\x12\2\x10\1"), false},
                 {LITERAL("\x2a\x08\x12\6\x08\xff\xff\xff\xff\x0f"), true},
                 {LITERAL("\x2a\x08\x12\6\x08\x81\x80\x80\x80\x10"), false},
                 {LITERAL("\x7a\0"), false},
                 {LITERAL("\x98\x80\x80\x80\x80\1\1"), false}};
    struct dsdn_header_link link;
    struct dsdn_view header;
    assert_true(dsdn_proof_header_of(proof_chain_at(chain, 2)->proof, &header));
    header = copy_of(header);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        memcpy(copy + header.len, cases[i].field.bytes, cases[i].field.len);
        if (dsdn_header_link_read((struct dsdn_view){copy, header.len + cases[i].field.len}, &link) !=
            cases[i].valid)
            fail_msg("case %zu", i);
    }
    for (size_t len = 1024; len <= 1025; len++) {
        struct dsdn_proto p = dsdn_proto_to(copy + header.len, len - header.len);
        for (uint64_t height = (len - header.len) % 2 ? 128 : 1; header.len + p.len < len; height = 1)
            dsdn_proto_uint(&p, 3, height);
        assert_int_equal(dsdn_header_link_read((struct dsdn_view){copy, len}, &link), len == 1024);
    }
}

static int read_step(size_t len, struct dsdn_error *error)
{
    static struct proof_block block;
    dsdn_store32(copy, (uint32_t)len - 4);
    return proof_step(&(struct dsdn_view){copy, len}, &block, error);
}

static void a_step_has_exactly_its_length(void **state)
{
    (void)state;
    static struct dsdn_light_trusted trusted;
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct dsdn_header_link link;
    const struct dsdn_view real = proof_chain_at(chain, 2)->step, step = copy_of(real);
    const size_t header_end = 6u + dsdn_load16(copy + 4);
    for (size_t len = 0; len <= step.len + 1; len++) {
        const struct dsdn_view cut = {copy, len};
        assert_int_equal(read_step(len, NULL), len == step.len ? DSDN_OK : DSDN_E_MALFORMED);
        assert_int_equal(dsdn_step_link_read(cut, &link), len >= header_end);
        if (len == 5) assert_false(dsdn_steps_are_close(cut, real) || dsdn_steps_are_close(real, cut));
    }
    assert_int_equal(dsdn_step_upward(step, PEER_NET_EPOCH_MS, NULL, &trusted, NULL), DSDN_LIGHT_FORGED);
    for (uint32_t over = 0; over < 2; over++) {
        assert_int_equal(dsdn_step_link_read((struct dsdn_view){copy, DSDN_STEP_MAX + over}, &link), !over);
        dsdn_store32(copy + step.len - 68, 999999999 + over);
        assert_int_equal(read_step(step.len, NULL) != 0, over);
    }
    for (uint16_t cnt = 512; cnt <= 513; cnt++) {
        dsdn_store16(copy + header_end + 72, cnt);
        assert_true(read_step(step.len, &error) &&
                    !strstr(error.message, "number of validators") == (cnt == 512));
    }
    copy[header_end - 22] = 0; /* the last field of the header */
    assert_false(dsdn_step_link_read(step, &link) || dsdn_steps_are_close(step, real) ||
                 dsdn_steps_are_close(real, step));
}

static void a_proof_has_exactly_its_length_and_bounded_counts(void **state)
{
    (void)state;
    static const struct {
        bool of_row;
        uint16_t at, value;
        const char *text;
    } cases[] = {{false, 2, 257, "number of steps"},
                 {false, 2, 256, "extra bytes"},
                 {false, 12, 513, "number of steps"},
                 {false, 12, 512, "has 512 rows"},
                 {true, 4, DSDN_NMT_NODES_MAX + 1, "invalid row"},
                 {true, 4, 0x202, "invalid row"}};
    const struct dsdn_da_height *h = proof_chain_at(chain, 3);
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct dsdn_height_blobs blobs;
    struct proof_parts parts;
    assert_int_equal(proof_split(copy_of(h->proof), &parts, NULL), 0);
    for (size_t len = 0; len <= h->proof.len + 1; len++) {
        assert_int_equal(
            dsdn_celestia_proof_verify((struct dsdn_view){copy, len}, chain->ns, h->hash, &blobs, NULL),
            len == h->proof.len ? DSDN_OK : DSDN_E_MALFORMED);
        dsdn_height_blobs_free(&blobs);
    }
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        const struct dsdn_view proof = copy_of(h->proof);
        dsdn_store16(copy + (cases[i].of_row ? parts.rows.bytes - copy : 0) + cases[i].at, cases[i].value);
        assert_int_not_equal(dsdn_celestia_proof_verify((struct dsdn_view){copy, sizeof copy}, chain->ns,
                                                        h->hash, &blobs, &error),
                             0);
        if (!strstr(error.message, cases[i].text)) fail_msg("case %zu: %s", i, error.message);
        assert_int_equal(dsdn_proof_header_of(proof, &parts.header), i >= 2);
    }
}

static void fields_may_reach_their_limits(void **state)
{
    (void)state;
    static struct proof_block b;
    for (int i = 0; i < 12; i++) {
        const unsigned over = (unsigned)i % 2;
        struct dsdn_view step = proof_chain_at(chain, 3)->step;
        assert_int_equal(proof_step(&step, &b, NULL), DSDN_OK);
        b.block.validator_cnt = b.block.commit.vote_cnt = 1;
        switch (i / 2) {
        case 0: b.block.header.time.seconds = -62135596800 - over; break;
        case 1: b.block.header.time.seconds = 253402300799 + over; break;
        case 2: b.block.header.chain_id.len = 50 + over; break;
        case 3: b.block.header.app_hash.len = 64 + over; break;
        case 4: b.validators[0].power = INT64_MAX / 8 + over; break;
        default:
            b.votes[0] = (struct dsdn_celestia_vote){.flag = DSDN_CELESTIA_ABSENT,
                                                     .time = {-62135596800, (int32_t)over}};
        }
        assert_int_equal(dsdn_celestia_shape(&b.block, NULL), over ? DSDN_E_MALFORMED : DSDN_OK);
    }
    for (uint32_t i = 0; i < 512; i++) b.validators[i] = b.validators[1], b.votes[i] = b.votes[1];
    b.block.validator_cnt = b.block.commit.vote_cnt = 512;
    assert_int_equal(dsdn_celestia_shape(&b.block, NULL), DSDN_OK);
    assert_true(!dsdn_celestia_time_ms((struct dsdn_celestia_time){-1, 0}) &&
                dsdn_celestia_time_ms((struct dsdn_celestia_time){0, 5000000}) == 5);
}

static void a_descent_needs_the_previous_header_with_its_own_roots(void **state)
{
    (void)state;
    static struct dsdn_devnet_described blocks[3];
    static struct dsdn_light light;
    enum dsdn_celestia_check check;
    for (uint64_t i = 0; i < 3; i++)
        assert_int_equal(dsdn_devnet_chain_describe(chain->chain, i + 1, &blocks[i], NULL), 0);
    const struct dsdn_celestia_time now = blocks[2].block.header.time;
    dsdn_light_start(&light, &(struct dsdn_light_options){.period = 99}, 3, proof_chain_at(chain, 3)->hash);
    assert_true(dsdn_light_give(&light, &blocks[1].block, now, &check, NULL) == DSDN_LIGHT_FORGED &&
                check == DSDN_CELESTIA_BAD_HEIGHT);
    assert_int_equal(dsdn_light_give(&light, &blocks[2].block, now, &check, NULL), DSDN_LIGHT_VERIFIED);
    assert_true(dsdn_light_downward(&light.trusted, &blocks[2].block, &check, NULL) == DSDN_LIGHT_FORGED &&
                check == DSDN_CELESTIA_BAD_HEIGHT);
    blocks[1].block.dah = blocks[2].block.dah;
    assert_true(dsdn_light_downward(&light.trusted, &blocks[1].block, &check, NULL) == DSDN_LIGHT_FORGED &&
                check == DSDN_CELESTIA_BAD_DAH);
    light.trusted.chain_id_len--;
    assert_true(dsdn_light_downward(&light.trusted, &blocks[1].block, &check, NULL) == DSDN_LIGHT_FORGED &&
                check == DSDN_CELESTIA_BAD_CHAIN_ID);
}

static void a_chain_takes_its_own_blocks_and_returns_to_its_mark(void **state)
{
    static struct dsdn_devnet_described d;
    struct dsdn_chain_options options = {.pin_height = 1, .keep_steps = true};
    struct dsdn_chain *own, *other;
    uint32_t cnt;
    (void)state;
    memcpy(options.pin_hash, proof_chain_at(chain, 1)->hash, 32);
    assert_int_equal(dsdn_chain_open(&options, &own, NULL), 0);
    options.chain_id = "other";
    assert_int_equal(dsdn_chain_open(&options, &other, NULL), 0);
    for (uint64_t height = 1; height <= 2; height++) {
        dsdn_chain_mark(own);
        assert_int_equal(dsdn_chain_wanted(own, 3), height == 1 ? 1 : 3);
        assert_int_equal(dsdn_chain_wanted(own, 2), height);
        assert_int_equal(dsdn_devnet_chain_describe(chain->chain, height, &d, NULL), 0);
        assert_int_equal(dsdn_chain_give(other, &d.block, d.block.header.time, NULL), DSDN_LIGHT_FORGED);
        assert_int_equal(dsdn_chain_give(own, &d.block, d.block.header.time, NULL), DSDN_LIGHT_VERIFIED);
    }
    d.block.header.chain_id.len--;
    assert_int_equal(dsdn_chain_check_id(own, &d.block.header, NULL), DSDN_E_WRONG_GENESIS);
    dsdn_chain_back(own);
    assert_int_equal(dsdn_chain_steps(own, &cnt).len, proof_chain_at(chain, 1)->step.len);
    assert_true(cnt == 1 && dsdn_chain_top(own) == 1);
    dsdn_chain_drop_steps(own);
    dsdn_chain_back(own);
    assert_false(dsdn_chain_steps(own, &cnt).len || cnt);
    dsdn_chain_close(own);
    dsdn_chain_close(other);
}

static void a_set_with_invalid_powers_is_close_to_none(void **state)
{
    struct dsdn_buffer valid = step_with((const int64_t[KEYS]){1}, false),
                       invalid = step_with((const int64_t[KEYS]){0x01020304}, true);
    (void)state;
    dsdn_store64(memmem(invalid.bytes, invalid.len, "\4\3\2\1\0\0\0", 8), INT64_MAX / 4);
    assert_false(dsdn_steps_are_close(view_of(valid), view_of(invalid)) ||
                 dsdn_steps_are_close(view_of(invalid), view_of(valid)));
    dsdn_buffer_free(&valid);
    dsdn_buffer_free(&invalid);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(headers_link_to_their_predecessors),
        cmocka_unit_test(an_anchor_has_the_right_hash_chain_and_length),
        cmocka_unit_test(sets_are_close_until_a_sixteenth_has_moved),
        cmocka_unit_test(a_header_has_only_known_fields_within_their_ranges),
        cmocka_unit_test(a_step_has_exactly_its_length),
        cmocka_unit_test(a_proof_has_exactly_its_length_and_bounded_counts),
        cmocka_unit_test(fields_may_reach_their_limits),
        cmocka_unit_test(a_descent_needs_the_previous_header_with_its_own_roots),
        cmocka_unit_test(a_chain_takes_its_own_blocks_and_returns_to_its_mark),
        cmocka_unit_test(a_set_with_invalid_powers_is_close_to_none)};
    const struct dsdn_devnet_config config = proof_chain_config();
    if (dsdn_sign_self_test(NULL)) return 1;
    chain = proof_chain_new(NULL, &config, 3);
    proof_chain_grow(chain, 3, 3, 1);
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    proof_chain_free(chain);
    return failed;
}
