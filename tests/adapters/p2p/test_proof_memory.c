/* The store of proofs in memory (adapters/p2p/proof_store.h). */
#include "adapters/p2p/proof_store.h"
#include "tests/support/scratch.h"

static const uint8_t bytes[128] = "abcdef";

static struct dsdn_view first(size_t len)
{
    return (struct dsdn_view){bytes, len};
}

static void the_oldest_heights_go_up_to_one_with_a_step(void **state)
{
    static const uint64_t cases[][4] = {
        /* height, bytes of its proof and of its step, the first height afterwards */
        {1, 1, 1, 1}, {2, 1, 0, 1}, {3, 1, 1, 1},   {4, 1, 0, 1},  {5, 1, 0, 3},
        {6, 1, 0, 3}, {7, 1, 0, 4}, {9, 60, 40, 9}, {10, 1, 0, 9}, {11, 1, 0, 10}};
    struct proof_store *s = proof_memory_new(4, 100);
    struct height_span span;
    (void)state;
    assert_int_equal(s->ops->spans(s, &span, 1), 0);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        assert_true(s->ops->add(s, cases[i][0], 0, first(cases[i][1]), first(cases[i][2])));
        assert_true(s->ops->spans(s, &span, 1) == 1 && span.last == cases[i][0]);
        assert_int_equal(span.first, cases[i][3]);
    }
    assert_int_equal(s->ops->spans(s, NULL, 0), 0);
    proof_store_close(s);
}

static void proofs_and_steps_are_read_within_the_span(void **state)
{
    struct proof_store *s = proof_memory_new(4, 100);
    struct dsdn_buffer out = {.bytes = NULL};
    (void)state;
    for (uint64_t height = 5; height <= 8; height++)
        assert_true(s->ops->add(s, height, 0, first(6), first(height == 5)));
    assert_false(s->ops->read(s, 4, 0, 9, &out) || s->ops->read(s, 9, 0, 9, &out) ||
                 s->ops->read(s, 5, 6, 9, &out));
    assert_false(s->ops->read_step(s, 8, &out) || s->ops->add_step(s, 9, first(1)));
    assert_true(s->ops->add_step(s, 8, first(2)) && s->ops->add_step(s, 8, first(3)));
    assert_true(s->ops->read(s, 5, 1, 2, &out) == 6 && s->ops->read(s, 8, 5, 9, &out) == 6 &&
                s->ops->read_step(s, 8, &out));
    assert_true(out.len == 5 && !memcmp(out.bytes, "bcfab", 5));
    assert_true(s->ops->find_step(s, 6, 8) == 8 && s->ops->find_step(s, 7, 5) == 5 &&
                !s->ops->find_step(s, 6, 7));
    dsdn_buffer_free(&out);
    proof_store_close(s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(the_oldest_heights_go_up_to_one_with_a_step),
                                       cmocka_unit_test(proofs_and_steps_are_read_within_the_span)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
