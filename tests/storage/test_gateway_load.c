/* A gateway's limits on searches, on requests and on memory. */
#include "tests/storage/gateway_rig.h"

/* Rows that a search reads: those whose first chunk is there are given none, so that the search would find
 * them. */
static void namesakes_cost_a_bounded_search(void **unused)
{
    (void)unused;
    enum { MANY = 200000, ROUNDS = 2000 };
    struct dsdn_state *s = &state;
    struct dsdn_error error;
    uint32_t row, first = s->tables[dsdn_TABLE_object].row_end;
    uint64_t seed = 3;
    assert_int_equal(dsdn_find_file(s, files[LARGE].hash, NULL, &row), DSDN_FOUND_FILE);
    assert_int_equal(dsdn_table_reserve(&s->tables[dsdn_TABLE_object], MANY, &error), 0);
    for (uint32_t i = 0; i < MANY; i++) { /* half are called so, half begin alike */
        uint8_t key[32] = {0};
        for (int at = 0; at < 32; at += 8) dsdn_store64(key + at, test_random(&seed));
        struct dsdn_row_object *o = dsdn_object_edit_indexed(s, dsdn_object_insert(s, key));
        memcpy(o->root, files[LARGE].hash, 32);
        o->root[31] ^= i & 1;
        o->visibility = 1;
        o->declared_ms = 1000 + i;
    }
    dsdn_state_settle(s);
    clock_t begun = clock();
    for (int i = 0; i < ROUNDS; i++) {
        assert_int_equal(dsdn_find_file(s, files[LARGE].hash, NULL, &row), DSDN_FOUND_FILE);
        assert_true(row < first);
    }
    /* All rows would take minutes: no machine is so slow, or so fast. */
    assert_true(clock() - begun < 10 * CLOCKS_PER_SEC);
}

static int status_from(const uint8_t address[16])
{
    struct dsdn_gateway_ask ask = {.head = true};
    memcpy(ask.address, address, 16);
    struct dsdn_get *get = ask_for(SMALL, &ask);
    const struct dsdn_gateway_answer *a = answer_of(get);
    int status = a->status;
    if (status == 429) assert_in_range(strtoul(header_of(a, "Retry-After"), NULL, 10), 1, 60);
    dsdn_get_free(get);
    return status;
}

static void a_hundred_in_a_minute(void **unused)
{
    (void)unused;
    static const uint8_t v4[16] = {[10] = 255, 255, 192, 0, 2, 1}, next[16] = {[10] = 255, 255, 192, 0, 2, 2};
    uint8_t v6[16] = {0x20, 1, 0xd, 0xb8};
    gateway_open(100, 0);
    for (int i = 0; i < 100; i++) assert_int_equal(status_from(v4), 200);
    assert_int_equal(status_from(v4), 429);
    assert_int_equal(status_from(next), 200);
    now += 60000;
    assert_int_equal(status_from(v4), 200);
    for (int i = 0; i < 101; i++) { /* one customer has all of a /64 */
        v6[15] = (uint8_t)i;
        assert_int_equal(status_from(v6), i < 100 ? 200 : 429);
    }
    gateway_close();
}

static void a_minute_ends_to_the_millisecond(void **unused)
{
    (void)unused;
    static const uint8_t address[16] = {[10] = 255, 255, 192, 0, 2, 1};
    uint32_t wait_s;
    gateway_open(1, 0);
    assert_true(dsdn_gateway_admit(gateway, address, 1000, &wait_s));
    assert_false(dsdn_gateway_admit(gateway, address, 1000, &wait_s));
    assert_int_equal(wait_s, 60);
    assert_false(dsdn_gateway_admit(gateway, address, 60999, &wait_s));
    assert_int_equal(wait_s, 1);
    assert_true(dsdn_gateway_admit(gateway, address, 61000, &wait_s));
    gateway_close();
}

/* Many readers share the memory; who does not fit is told so, and all others get their file. */
static void memory(void **unused)
{
    (void)unused;
    struct dsdn_get *open[8];
    struct dsdn_gateway_counts counts;
    gateway_open(0, 3 << 20);
    for (int i = 0; i < 8; i++) open[i] = ask_for(LARGE, &(struct dsdn_gateway_ask){.head = false});
    for (int i = 0; i < 8; i++) assert_int_equal(answer_of(open[i])->status, i < 6 ? 200 : 503);
    for (int i = 0; i < 50; i++) turn();
    dsdn_gateway_counts(gateway, &counts);
    assert_true(counts.memory <= 3 << 20);
    for (int i = 0; i < 6; i++) assert_int_equal(body_of(open[i], BIG, big), BIG);
    for (int i = 0; i < 8; i++) dsdn_get_free(open[i]);
    gateway_close();
}

/* The log does not compare an object's size or erasure code with what its chunks hold. */
static void a_wrong_declaration_does_not_avoid_the_memory_limit(void **unused)
{
    (void)unused;
    uint32_t object = dsdn_object_find(&state, (uint8_t[32]){LARGE + 2, 9}),
             first = dsdn_query_chunk(&state, object, 0);
    for (uint8_t coded = 0; coded < 2; coded++) {
        struct dsdn_get *open[8];
        uint32_t refused = 0;
        gateway_open(0, 3 << 20);
        if (coded) assert_int_equal(status_of_name(files[LARGE].hash), 200);
        dsdn_object_edit(&state, object)->size = 1;
        dsdn_chunk_edit(&state, first)->ec_k = coded;
        dsdn_chunk_edit(&state, first)->ec_n = (uint8_t)(coded * dsdn_object_at(&state, object)->chunk_count);
        for (int i = 0; i < 8; i++) open[i] = ask_for(LARGE, &(struct dsdn_gateway_ask){.head = false});
        dsdn_object_edit(&state, object)->size = BIG;
        dsdn_chunk_edit(&state, first)->ec_k = 0;
        dsdn_chunk_edit(&state, first)->ec_n = 0;
        for (int i = 0; i < 8; i++) refused += answer_of(open[i])->status == 503;
        for (int i = 0; i < 8; i++) dsdn_get_free(open[i]);
        gateway_close();
        assert_int_equal(refused, 2);
    }
}

/* All requests begin before the manifest shows that the file has more chunks. */
static void a_burst_with_a_wrong_erasure_code_keeps_to_the_memory_limit(void **unused)
{
    static const struct {
        uint32_t rate, served;
    } cases[] = {{0, 6}, {100, 3}};
    uint32_t object = dsdn_object_find(&state, (uint8_t[32]){LARGE + 2, 9}),
             first = dsdn_query_chunk(&state, object, 0);
    (void)unused;
    for (size_t c = 0; c < sizeof cases / sizeof *cases; c++) {
        struct dsdn_get *open[8];
        uint32_t served = 0;
        gateway_open(cases[c].rate, (3 << 20) + 8192);
        dsdn_chunk_edit(&state, first)->ec_k = 1;
        dsdn_chunk_edit(&state, first)->ec_n = (uint8_t)dsdn_object_at(&state, object)->chunk_count;
        for (int i = 0; i < 8; i++) open[i] = ask_for(LARGE, &(struct dsdn_gateway_ask){.head = false});
        dsdn_chunk_edit(&state, first)->ec_k = 0;
        dsdn_chunk_edit(&state, first)->ec_n = 0;
        for (int i = 0; i < 8; i++) served += answer_of(open[i])->status != 503;
        for (int i = 0; i < 8; i++) dsdn_get_free(open[i]);
        gateway_close();
        assert_int_equal(served, cases[c].served);
    }
}

/* A request keeps a cached manifest in memory, whatever size the log gives it. */
static void a_cached_file_is_charged_its_real_size(void **unused)
{
    uint32_t first = dsdn_query_chunk(&state, dsdn_object_find(&state, (uint8_t[32]){SMALL + 2, 9}), 0);
    uint32_t size = dsdn_chunk_at(&state, first)->size, served = 0;
    struct dsdn_get *open[4];
    (void)unused;
    gateway_open(0, (size_t)6 * size);
    assert_int_equal(status_of_name(files[SMALL].hash), 200);
    dsdn_chunk_edit(&state, first)->size = 1;
    for (int i = 0; i < 4; i++) open[i] = ask_for(SMALL, &(struct dsdn_gateway_ask){.head = false});
    dsdn_chunk_edit(&state, first)->size = size;
    for (int i = 0; i < 4; i++) served += answer_of(open[i])->status == 200;
    for (int i = 0; i < 4; i++) dsdn_get_free(open[i]);
    gateway_close();
    assert_int_equal(served, 3);
}

/* Who opens many files and does not read them leaves as much to all others as he has. */
static void a_greedy_address(void **unused)
{
    (void)unused;
    struct dsdn_get *open[9];
    gateway_open(100, 4 << 20);
    for (int i = 0; i < 9; i++) {
        struct dsdn_gateway_ask ask = {.address = {[10] = 255, 255, 192, 0, 2, i < 7 ? 1 : 2}};
        open[i] = ask_for(LARGE, &ask);
        assert_int_equal(answer_of(open[i])->status, i < 4 || i >= 7 ? 200 : 503);
    }
    assert_int_equal(body_of(open[7], BIG, big), BIG);
    for (int i = 0; i < 9; i++) dsdn_get_free(open[i]);
    gateway_close();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_minute_ends_to_the_millisecond),
        cmocka_unit_test(a_hundred_in_a_minute),
        cmocka_unit_test(memory),
        cmocka_unit_test(a_greedy_address),
        cmocka_unit_test(a_wrong_declaration_does_not_avoid_the_memory_limit),
        cmocka_unit_test(namesakes_cost_a_bounded_search),
        cmocka_unit_test(a_burst_with_a_wrong_erasure_code_keeps_to_the_memory_limit),
        cmocka_unit_test(a_cached_file_is_charged_its_real_size),
    };
    return cmocka_run_group_tests(tests, setup, NULL);
}
