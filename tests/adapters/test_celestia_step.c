/* Steps as peers exchange them: what is read from them, what is refused, and when two validator sets count as close. */
#include "tests/support/proof_chain.h"

#include "adapters/celestia/proof_format.h"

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
        dsdn_buffer_free(&b);
    }
    assert_true(dsdn_steps_are_close(proof_chain_at(chain, 1)->step, proof_chain_at(chain, 3)->step));
    dsdn_buffer_free(&a);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(headers_link_to_their_predecessors),
                                       cmocka_unit_test(an_anchor_has_the_right_hash_chain_and_length),
                                       cmocka_unit_test(sets_are_close_until_a_sixteenth_has_moved)};
    const struct dsdn_devnet_config config = proof_chain_config();
    if (dsdn_sign_self_test(NULL)) return 1;
    chain = proof_chain_new(NULL, &config, 3);
    proof_chain_grow(chain, 3, 0, 0);
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    proof_chain_free(chain);
    return failed;
}
