/* Keys that strangers choose spread over the slots of a table, whatever pattern they follow.  Counted are the
 * slots that a lookup of every key reads.  DSDN_SEEDS=N tries N times as many patterns, DSDN_SEED=S begins at
 * another one. */
#include "tests/support/engine_util.h"
#include "tests/support/scale.h"

#include "roles/tables.h"
#include "statemachine/state/sparse.h"

enum {
    ROWS = 8192,    /* in 16,384 slots: */
    READ_MOST = 3,  /* random keys take 1.5 slots a lookup */
    PATTERNS = 250, /* of each table */
    WORDS = (DSDN_KEY_MAX + 7) / 8
};

static uint64_t random_state;

static uint64_t next_random(void) /* SplitMix64 */
{
    uint64_t z = random_state += 0x9e3779b97f4a7c15u;
    z = (z ^ z >> 30) * 0xbf58476d1ce4e5b9u;
    z = (z ^ z >> 27) * 0x94d049bb133111ebu;
    return z ^ z >> 31;
}

static const struct dsdn_table_desc *descs[DSDN_STATE_TABLES_MAX];

static void begin(struct dsdn_state *s, uint64_t hash_seed)
{
    for (uint32_t i = 0; i < dsdn_TABLE_END; i++)
        descs[i] = i < DSDN_SYSTEM_TABLES ? &dsdn_sys_tables[i] : &dsdn_tables[i - DSDN_SYSTEM_TABLES];
    assert_int_equal(dsdn_state_init(s, descs, dsdn_TABLE_END, hash_seed, 1, NULL), DSDN_OK);
}

/* How many slots are read when every key of the table is looked up once. */
static uint64_t slots_read(const struct dsdn_table *t)
{
    uint64_t sum = 0;
    for (uint64_t i = 0; i <= t->slot_mask; i++)
        if (t->slots[i]) sum += ((i - (t->slots[i] >> 32)) & t->slot_mask) + 1;
    return sum;
}

/* Keys of 32, 64, 36 and 83 bytes. */
enum { TABLES = 4 };
static const uint32_t numbers[TABLES] = {dsdn_TABLE_account, dsdn_TABLE_replica, dsdn_TABLE_chunk_slot,
                                         dsdn_sys_TABLE_deadline};

static uint32_t insert(struct dsdn_state *s, uint32_t table, const uint8_t *key)
{
    switch (table) {
    case 0: return dsdn_account_insert(s, key);
    case 1: return dsdn_replica_insert(s, key);
    case 2: return dsdn_chunk_slot_insert(s, key);
    default: return dsdn_sys_deadline_insert(s, key);
    }
}

static void empty(struct dsdn_table *t)
{
    while (t->live_cnt) dsdn_table_erase(t, t->live_cnt - 1);
}

/* ---- the two patterns that used to meet in one slot under every seed ---- */

static void words_of_the_hash(uint8_t key[32])
{
    dsdn_store64(key + 8, 0xD6E8FEB86659FD93u);
    dsdn_store64(key + 24, 0xE7037ED1A0B428DBu);
}

static void mirrored_halves(uint8_t key[32])
{
    dsdn_store64(key + 16, dsdn_load64(key) ^ 0xA0761D6478BD642Fu);
    dsdn_store64(key + 24, dsdn_load64(key + 8) ^ 0xD6E8FEB86659FD93u ^ 0xE7037ED1A0B428DBu);
}

static void test_known_patterns(void **state)
{
    (void)state;
    static void (*const patterns[])(uint8_t *) = {words_of_the_hash, mirrored_halves};
    for (uint32_t p = 0; p < 2; p++) {
        struct dsdn_state s;
        begin(&s, 12345);
        struct dsdn_table *t = &s.tables[dsdn_TABLE_account];
        assert_int_equal(dsdn_table_reserve(t, ROWS, NULL), DSDN_OK);
        for (uint32_t i = 0; i < ROWS; i++) {
            uint8_t key[32];
            for (uint32_t w = 0; w < 4; w++) dsdn_store64(key + 8 * w, next_random());
            patterns[p](key);
            dsdn_account_insert(&s, key);
        }
        assert_in_range(slots_read(t), ROWS, READ_MOST * ROWS);
        dsdn_state_free(&s);
    }
}

/* A table with room for far more rows than it has begins with few slots, and doubles them while rows are inserted. */
static void test_slots_that_double_lose_no_key(void **state)
{
    (void)state;
    for (uint64_t hash_seed = 0; hash_seed < 40; hash_seed++) {
        struct dsdn_state s;
        uint8_t key[32] = {0};
        begin(&s, hash_seed);
        struct dsdn_table *t = &s.tables[dsdn_TABLE_account];
        assert_int_equal(dsdn_table_make_room(t, 100000, true, NULL), DSDN_OK);
        for (uint32_t i = 0; i < 1500; i++) {
            dsdn_store32(key, i);
            assert_int_equal(dsdn_account_insert(&s, key), i);
        }
        assert_int_equal(t->slot_mask + 1, 4096);
        if (hash_seed % 2) assert_true(dsdn_table_reserve(t, ROWS, NULL) == DSDN_OK && t->slot_mask >= 2 * ROWS);
        for (uint32_t i = 0; i < 1600; i++) {
            dsdn_store32(key, i);
            assert_int_equal(dsdn_account_find(&s, key), i < 1500 ? i : DSDN_NO_ROW);
        }
        dsdn_state_free(&s);
    }
}

/* ---- any pattern ---- */

/* What a word of key number i is.  Words that say something about an earlier word read it. */
enum rule {
    FIXED,
    NOTABLE,
    COUNTS, /* from here to EARLIER: different for every i */
    SHIFTED,
    STEPS,
    REVERSED,
    EARLIER_XOR,
    EARLIER_PLUS,
    EARLIER_MINUS,
    RULES
};

struct word {
    enum rule rule;
    uint32_t earlier;
    uint64_t number;
};

/* Zero, all ones, and constants that hashes of this family are built with. */
static const uint64_t notable[] = {0,
                                   UINT64_MAX,
                                   1,
                                   (uint64_t)1 << 63,
                                   0x9e3779b97f4a7c15u,
                                   0xA0761D6478BD642Fu,
                                   0xE7037ED1A0B428DBu,
                                   0x8EBC6AF09C88C6E3u,
                                   0xD6E8FEB86659FD93u,
                                   0x589965CC75374CC3u};

static void make_pattern(struct word words[WORDS], uint32_t len)
{
    uint32_t counter = (uint32_t)(next_random() % (len / 8)); /* so that no two keys are equal */
    for (uint32_t w = 0; w < WORDS; w++) {
        words[w].rule =
            w == counter ? COUNTS + next_random() % (EARLIER_XOR - COUNTS) : next_random() % RULES;
        if (!w && words[w].rule >= EARLIER_XOR) words[w].rule = NOTABLE;
        words[w].earlier = w ? (uint32_t)(next_random() % w) : 0;
        words[w].number = next_random() % 2 ? notable[next_random() % (sizeof notable / 8)] : next_random();
    }
}

static uint64_t word_of(const struct word *word, uint64_t i, uint64_t earlier)
{
    switch (word->rule) {
    case COUNTS: return word->number + i;
    case SHIFTED: return i << word->number % 50;
    case STEPS: return i * (word->number | 1);
    case REVERSED: return __builtin_bswap64(i);
    case EARLIER_XOR: return earlier ^ word->number;
    case EARLIER_PLUS: return earlier + word->number;
    case EARLIER_MINUS: return word->number - earlier;
    default: return word->number;
    }
}

static uint64_t number_of(const char *name, uint64_t otherwise)
{
    const char *text = getenv(name);
    return text ? strtoull(text, NULL, 0) : otherwise;
}

static void test_any_pattern(void **state)
{
    (void)state;
    uint64_t first = number_of("DSDN_SEED", 1), times = number_of("DSDN_SEEDS", 1);
    for (uint64_t seed = first; seed < first + times; seed++) {
        struct dsdn_state s;
        random_state = seed;
        begin(&s, next_random());
        for (uint32_t n = 0; n < PATTERNS * TABLES / test_stride(); n++) {
            struct dsdn_table *t = &s.tables[numbers[n % TABLES]];
            struct word words[WORDS];
            uint8_t key[WORDS * 8];
            make_pattern(words, t->desc->key_len);
            assert_int_equal(dsdn_table_reserve(t, ROWS, NULL), DSDN_OK);
            for (uint64_t i = 0; i < ROWS; i++) {
                for (uint32_t w = 0; w < WORDS; w++)
                    dsdn_store64(key + 8 * w,
                                 word_of(&words[w], i, dsdn_load64(key + (size_t)8 * words[w].earlier)));
                insert(&s, n % TABLES, key);
            }
            uint64_t read = slots_read(t);
            if (read > READ_MOST * ROWS)
                print_message("seed %llu, pattern %u, table %s\n", (unsigned long long)seed, n,
                              t->desc->name);
            assert_in_range(read, ROWS, READ_MOST * ROWS);
            empty(t);
        }
        dsdn_state_free(&s);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_known_patterns), cmocka_unit_test(test_slots_that_double_lose_no_key),
        cmocka_unit_test(test_any_pattern),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
