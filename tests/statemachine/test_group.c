/* link: --wrap=memcmp */
/* Groups of rows: the replicas of a node against a sorted array, walked in pieces as deadlines do. */
#include "tests/support/engine_util.h"
#include "tests/support/random.h"

#include "roles/tables.h"
#include "statemachine/group.h"

enum { NODES = 5, CHUNKS = 600, PIECE = 33 };

static const struct dsdn_table_desc *descs[DSDN_STATE_TABLES_MAX];
static unsigned long compared; /* calls of memcmp */

int __real_memcmp(const void *a, const void *b, size_t len);
int __wrap_memcmp(const void *a, const void *b, size_t len);
int __wrap_memcmp(const void *a, const void *b, size_t len)
{
    compared++;
    return __real_memcmp(a, b, len);
}

static uint64_t seed = 88172645463325252u;

static uint32_t below(uint32_t n)
{
    return (uint32_t)(test_xorshift(&seed) >> 33) % n;
}

static void replica_key(uint32_t chunk, uint32_t node, uint8_t key[64])
{
    memset(key, 0, 64);
    dsdn_store64_be(key, chunk + 1);
    key[32] = (uint8_t)(node + 1);
}

static void begin(struct dsdn_state *s, uint64_t hash_seed)
{
    for (uint32_t i = 0; i < dsdn_TABLE_END; i++)
        descs[i] = i < DSDN_SYSTEM_TABLES ? &dsdn_sys_tables[i] : &dsdn_tables[i - DSDN_SYSTEM_TABLES];
    assert_int_equal(dsdn_state_init(s, descs, dsdn_TABLE_END, hash_seed, 1, NULL), DSDN_OK);
    assert_int_equal(dsdn_table_reserve(&s->tables[dsdn_TABLE_node], NODES, NULL), DSDN_OK);
    assert_int_equal(dsdn_table_reserve(&s->tables[dsdn_TABLE_replica], NODES * CHUNKS, NULL), DSDN_OK);
}

static void nodes_insert(struct dsdn_state *s)
{
    dsdn_zone_insert(s, (uint8_t[32]){'z'});
    for (uint8_t node = 0; node < NODES; node++)
        assert_int_equal(dsdn_node_insert(s, (uint8_t[32]){(uint8_t)(node + 1)}), node);
    dsdn_state_settle(s);
}

/* The replicas of a node above chunk `from`, PIECE at a time, of which the last is asked for again. */
static void expect(struct dsdn_state *s, uint32_t node, uint32_t from, const bool *there)
{
    struct dsdn_table *t = &s->tables[dsdn_TABLE_replica];
    uint32_t rows[PIECE], chunk = from, cnt;
    uint8_t after[64], key[64];
    replica_key(from - 1, node, after);
    const uint8_t *above = from ? after : NULL;
    do {
        cnt = dsdn_table_group(t, node, above, rows, PIECE);
        for (uint32_t i = 0; i < cnt; i++) {
            if (i == PIECE - 1) break;
            while (chunk < CHUNKS && !there[chunk]) chunk++;
            assert_in_range(chunk, 0, CHUNKS - 1);
            replica_key(chunk++, node, key);
            assert_memory_equal(dsdn_replica_at(s, rows[i]), key, 64);
            memcpy(after, key, 64);
            above = after;
        }
    } while (cnt == PIECE);
    while (chunk < CHUNKS && !there[chunk]) chunk++;
    assert_int_equal(chunk, CHUNKS);
}

static void test_random_changes(void **state)
{
    (void)state;
    static bool there[NODES][CHUNKS];
    struct dsdn_state s, other;
    begin(&s, 1);
    nodes_insert(&s);
    for (uint32_t i = 0; i < 40000; i++) {
        uint8_t key[64];
        uint32_t node = below(NODES), chunk = below(CHUNKS);
        replica_key(chunk, node, key);
        if (there[node][chunk])
            dsdn_replica_erase(&s, dsdn_replica_find(&s, key));
        else
            dsdn_replica_insert(&s, key);
        there[node][chunk] = !there[node][chunk];
        if (i % 50 == 0) expect(&s, node, i % 100 ? 0 : below(CHUNKS), there[node]);
    }
    /* The same rows, restored. */
    begin(&other, 2);
    nodes_insert(&other);
    const struct dsdn_table *from = &s.tables[dsdn_TABLE_replica];
    struct dsdn_table *to = &other.tables[dsdn_TABLE_replica];
    assert_int_equal(dsdn_table_fill(to, from->live_cnt, NULL), DSDN_OK);
    for (uint32_t row = 0, n = 0; row < from->row_end; row++)
        if (dsdn_table_live(from, row))
            memcpy(dsdn_row_at(to, n++, to->row_size), dsdn_row_at(from, row, to->row_size), to->row_size);
    dsdn_table_enter(to, 0, to->live_cnt);
    assert_int_equal(dsdn_table_index_all(to, NULL), DSDN_OK);
    for (uint32_t node = 0; node < NODES; node++) expect(&other, node, 0, there[node]);
    dsdn_state_free(&other);
    dsdn_state_free(&s);
}

/* Around the ends of the bitmaps' words: each restored row is live, and is listed as changed once however often it is marked. */
static void test_restored_rows(void **state)
{
    static const uint32_t counts[] = {1, 63, 64, 65, 130};
    (void)state;
    for (size_t i = 0; i < sizeof counts / sizeof *counts; i++) {
        struct dsdn_state s;
        begin(&s, 4);
        struct dsdn_table *t = &s.tables[dsdn_TABLE_replica];
        assert_int_equal(dsdn_table_track(t, NULL), DSDN_OK);
        assert_int_equal(dsdn_table_fill(t, counts[i], NULL), DSDN_OK);
        assert_int_equal(dsdn_table_fill(t, counts[i], NULL), DSDN_E_USAGE);
        assert_false(dsdn_table_live(t, counts[i]));
        for (uint32_t row = 0; row < counts[i]; row++) {
            assert_true(dsdn_table_live(t, row));
            assert_int_equal(t->dirty_rows[row], row);
            dsdn_table_mark(t, row);
        }
        assert_int_equal(t->dirty_cnt, counts[i]);
        dsdn_state_free(&s);
    }
}

/* Rows of a checkpoint that contradict each other: the owner is not there, or comes later. */
static void test_no_owner(void **state)
{
    (void)state;
    struct dsdn_state s;
    uint8_t key[64];
    uint32_t rows[2], stray[2];
    begin(&s, 3);
    for (uint32_t i = 0; i < 2; i++) {
        replica_key(i, 1, key);
        stray[i] = dsdn_replica_insert(&s, key);
    }
    dsdn_replica_erase(&s, stray[0]);
    nodes_insert(&s);
    assert_int_equal(dsdn_table_group(&s.tables[dsdn_TABLE_replica], 1, NULL, rows, 2), 0);
    replica_key(7, 1, key);
    uint32_t row = dsdn_replica_insert(&s, key);
    dsdn_replica_erase(&s, stray[1]);
    assert_int_equal(dsdn_table_group(&s.tables[dsdn_TABLE_replica], 1, NULL, rows, 2), 1);
    assert_int_equal(rows[0], row);
    dsdn_state_free(&s);
}

/* A node with many replicas is swept in many pieces: together they cost one sort, not one each. */
static void test_pieces_cost_one_sort(void **state)
{
    (void)state;
    enum { ROWS = 1 << 15, LEVELS = 15 };
    struct dsdn_state s;
    uint8_t key[64], after[64];
    uint32_t rows[PIECE], cnt, met = 0;
    begin(&s, 4);
    nodes_insert(&s);
    struct dsdn_table *t = &s.tables[dsdn_TABLE_replica];
    assert_int_equal(dsdn_table_reserve(t, ROWS, NULL), DSDN_OK);
    for (uint32_t i = 0; i < ROWS; i++) {
        replica_key(i * 40503u % ROWS, 0, key); /* in no order */
        dsdn_replica_insert(&s, key);
    }
    compared = 0;
    for (const uint8_t *above = NULL; (cnt = dsdn_table_group(t, 0, above, rows, PIECE)); above = after) {
        uint32_t done = cnt == PIECE ? cnt - 1 : cnt;
        memcpy(after, dsdn_replica_at(&s, rows[done - 1]), 64);
        met += done;
    }
    assert_int_equal(met, ROWS);
    assert_in_range(compared, ROWS, ROWS * (LEVELS + 5));
    dsdn_state_free(&s);
}

static void test_a_walk_can_go_back(void **state)
{
    struct dsdn_state s;
    struct dsdn_table *t = &s.tables[dsdn_TABLE_replica];
    uint8_t key[64];
    uint32_t rows[6];
    (void)state;
    begin(&s, 5);
    nodes_insert(&s);
    for (uint32_t i = 0; i < 6; i++) {
        replica_key(i, 0, key);
        dsdn_replica_insert(&s, key);
    }
    assert_int_equal(dsdn_table_group(t, 0, NULL, rows, 0), 0);
    assert_int_equal(dsdn_table_group(t, 0, NULL, rows, 5), 5);
    replica_key(1, 0, key);
    assert_int_equal(dsdn_table_group(t, 0, key, rows, 6), 4);
    assert_int_equal(rows[0], 2);
    dsdn_state_free(&s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_random_changes),     cmocka_unit_test(test_restored_rows),
        cmocka_unit_test(test_no_owner),           cmocka_unit_test(test_pieces_cost_one_sort),
        cmocka_unit_test(test_a_walk_can_go_back),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
