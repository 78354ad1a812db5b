/* How large a writer makes its chunks. */
#include "tests/support/view_rig.h"

#include "products/storage/files/layout.h"

static void offer(uint8_t node, uint8_t operator, uint32_t free_gb)
{
    PUT(node, .id = ID(node), .operator= ID(operator), .on_ring = 1, .capacity_gb = free_gb + 5,
        .used_bytes = 5ull << 30);
}

static void allow(int64_t ms)
{
    rig_head()->version = DSDN_PROTOCOL(6, 0, 0);
    setting("bring_ms", ms);
}

static uint32_t limit_mib(uint32_t holders)
{
    return dsdn_file_layout_limit(dsdn_layout_of_network(rig.s, holders)) >> 20;
}

static void chunks_suit_the_nodes_and_the_time(void **unused)
{
    (void)unused;
    allow(86400000);
    for (uint8_t i = 1; i <= 3; i++) offer(i, i, 64);
    assert_int_equal(limit_mib(3), 4095);
    assert_int_equal(limit_mib(4), 64);
    offer(4, 1, 8);
    assert_int_equal(limit_mib(3), 512);
    assert_int_equal(limit_mib(2), 4095);
    offer(5, 1, 1000);
    assert_int_equal(limit_mib(3), 4095);
    offer(6, 6, 7);
    assert_int_equal(limit_mib(3), 256);
    allow(600000);
    assert_int_equal(limit_mib(3), 128);
    rig_head()->version = DSDN_PROTOCOL(5, 0, 0);
    assert_int_equal(dsdn_layout_of_network(rig.s, 3), 0);
}

static void a_stored_public_file_keeps_its_layout(void **unused)
{
    (void)unused;
    struct dsdn_file file = {.size = 1 << 30, .name = "image"};
    allow(86400000);
    offer(1, 1, 100);
    for (uint32_t layout = 0; layout < 4; layout += 3) {
        succeeds(dsdn_file_cut_as(&file, layout, NULL));
        PUT(object, .object = ID('F'), .owner = ID('P'), .size = dsdn_file_stored(&file, 16),
            .chunk_count = dsdn_file_chunks(&file));
        assert_int_equal(dsdn_layout_of_file(rig.s, KEY_OF('P'), &file, 1), layout);
        assert_int_equal(dsdn_layout_of_file(rig.s, KEY_OF('Q'), &file, 1), 7);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {VIEW_TEST(chunks_suit_the_nodes_and_the_time),
                                       VIEW_TEST(a_stored_public_file_keeps_its_layout)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
