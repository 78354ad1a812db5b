/* Every bit and every length of small checkpoints: whatever is damaged is found, nothing hostile gets
 * through. */
#include "log/hash.h"
#include "roles/dsdn.h"
#include "tests/support/grown.h"
#include "tests/support/scale.h"
#include "tests/support/state_fixture.h"

static const struct dsdn_catalogue *catalogue = &fixture_neutral;
static struct dsdn_engine *engine;
static uint8_t *bytes;
static size_t len;

static void begin(uint32_t rows)
{
    free(bytes);
    dsdn_engine_free(engine);
    engine = fixture_engine(catalogue, rows, 0);
}

static void export(void)
{
    struct path scratch = scratch_make(), file = sub(&scratch, "checkpoint");
    bytes = fixture_export(engine, file.text, &len);
    scratch_remove(&scratch);
}

/* Of a table in the file, which has only those of its form. */
static uint32_t place_of(uint32_t table)
{
    uint32_t place = 0;
    for (uint32_t t = 0; t < table; t++) place += fixture_has(dsdn_engine_state(engine), dsdn_engine_catalogue(engine), t);
    return place;
}

/* Makes `bytes` a checkpoint of so many rows a table; the first chunk has as many replicas, at most 3. */
static void export_rows(uint32_t rows)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    uint32_t *sorted;
    begin(rows);
    struct dsdn_state *s = dsdn_engine_state_for_restore(engine);
    done(dsdn_table_sorted(&s->tables[neutral_TABLE_chunk], &sorted, &error), &error);
    struct neutral_row_chunk *chunk = neutral_chunk_edit(s, sorted[0]);
    chunk->replicas_cnt = (uint8_t)(rows < 3 ? rows : 3);
    for (uint32_t i = 0; i < chunk->replicas_cnt; i++)
        chunk->replicas[i] = fixture_row(s, neutral_TABLE_node, i);
    free(sorted);
    export();
}

/* A dsdn_io over one block of memory: many restores a second. */
struct memory {
    const uint8_t *bytes;
    size_t len;
};

static int memory_open(void *self, const char *path, int flags, mode_t mode)
{
    (void)self, (void)path, (void)flags, (void)mode;
    return 1000;
}

static int memory_close(void *self, int fd)
{
    (void)self, (void)fd;
    return 0;
}

static int64_t memory_size(void *self, int fd)
{
    (void)fd;
    return (int64_t)((struct memory *)self)->len;
}

static ssize_t memory_pread(void *self, int fd, void *out, size_t want, uint64_t offset)
{
    const struct memory *m = self;
    (void)fd;
    if (offset >= m->len) return 0;
    if (want > m->len - offset) want = m->len - (size_t)offset;
    memcpy(out, m->bytes + offset, want);
    return (ssize_t)want;
}

static int restore(const uint8_t *from, size_t from_len, bool verify, struct dsdn_error *error)
{
    struct memory m = {from, from_len};
    struct dsdn_io io = {
        .open = memory_open, .close = memory_close, .size = memory_size, .pread = memory_pread, .self = &m};
    struct dsdn_checkpoint_options options = {.skip_verify = !verify};
    struct dsdn_engine *e = NULL;
    int rc = dsdn_checkpoint_restore(catalogue, &options, &io, "memory", &e, NULL, error);
    if (!rc) dsdn_engine_free(e);
    return rc;
}

static void test_every_bit(void **state)
{
    (void)state;
    export_rows(1);
    struct dsdn_error error = DSDN_ERROR_INIT;
    done(restore(bytes, len, true, &error), &error);
    for (size_t at = 0; at < len; at += test_stride())
        for (unsigned step = (unsigned)test_stride(), bit = (unsigned)(at / step) % step; bit < 8; bit += step) {
            bytes[at] ^= (uint8_t)(1u << bit);
            int quick = restore(bytes, len, false, &error);
            /* The closing SHA-256 is all that the quick mode does not look at. */
            if ((quick == 0) != (at >= len - 32))
                fail_msg("byte %zu bit %u: %d without verify", at, bit, quick);
            if (quick) assert_int_equal(dsdn_error_exit(quick), 4);
            if (at >= len - 32 || at % 7 == bit) {
                int thorough = restore(bytes, len, true, &error);
                if (dsdn_error_exit(thorough) != 4)
                    fail_msg("byte %zu bit %u: %d with verify", at, bit, thorough);
            }
            bytes[at] ^= (uint8_t)(1u << bit);
        }
}

static void test_every_length(void **state)
{
    (void)state;
    export_rows(2);
    struct dsdn_error error = DSDN_ERROR_INIT;
    for (size_t cut = 0; cut < len; cut += test_stride()) {
        uint8_t *copy = malloc(cut + 1); /* exact, so that ASan sees a read behind it */
        assert_non_null(copy);
        memcpy(copy, bytes, cut);
        assert_int_equal(restore(copy, cut, false, &error), DSDN_E_TRUNCATED);
        free(copy);
    }
    uint8_t *longer = calloc(1, len + 1);
    assert_non_null(longer);
    memcpy(longer, bytes, len);
    assert_int_equal(restore(longer, len + 1, false, &error), DSDN_E_MALFORMED);
    free(longer);
}

/* ---- bytes whose checksums are right ---- */

struct places {
    size_t directory, blocks, rows; /* offsets of directory, block list, first block */
    uint32_t tables;
};

static struct places find(const uint8_t *p)
{
    struct places at = {.directory = 256 + dsdn_load32(p + 224), .tables = dsdn_load32(p + 12)};
    at.blocks = at.directory + 64 * (size_t)at.tables;
    at.rows = at.blocks + 8 * (size_t)dsdn_load32(p + 228) + 4;
    return at;
}

static uint32_t block_of(const uint8_t *p, uint32_t table, size_t *offset)
{
    struct places at = find(p);
    uint32_t block = 0;
    for (uint32_t i = 0; i < table; i++) block += dsdn_load32(p + at.directory + 64 * (size_t)i + 12);
    *offset = at.rows;
    for (uint32_t i = 0; i < block; i++) *offset += dsdn_load32(p + at.blocks + 8 * (size_t)i);
    return block;
}

/* Makes every checksum right again: of blocks, header, head, and the SHA-256. */
static void reseal(uint8_t *p, size_t n)
{
    struct places at = find(p);
    size_t offset = at.rows;
    for (size_t block = at.blocks; block + 8 < at.rows && offset < n; block += 8) {
        uint32_t block_len = dsdn_load32(p + block);
        if (block_len > n - offset) break;
        dsdn_store32(p + block + 4, dsdn_crc32c(0, p + offset, block_len));
        offset += block_len;
    }
    dsdn_store32(p + at.rows - 4, dsdn_crc32c(0, p + 256, at.rows - 256 - 4));
    dsdn_store32(p + 252, dsdn_crc32c(0, p, 252));
    dsdn_sha256(p, n - 32, p + n - 32);
}

/* The state root is right for the table roots that the header has. */
static void reroot(uint8_t *p, size_t n)
{
    struct places at = find(p);
    struct dsdn_roots roots;
    uint32_t all, cnt = 0;
    const struct dsdn_table_desc *const *known = dsdn_engine_tables(engine, &all), *tables[DSDN_STATE_TABLES_MAX];
    for (uint32_t t = 0; t < all; t++)
        if (fixture_has(dsdn_engine_state(engine), dsdn_engine_catalogue(engine), t)) tables[cnt++] = known[t];
    for (uint32_t i = 0; i < cnt; i++) memcpy(roots.tables[i], p + at.directory + 64 * (size_t)i + 32, 32);
    dsdn_roots_of_form(tables, cnt, dsdn_load32(p + 8), &roots);
    memcpy(p + 96, roots.state, 32);
    reseal(p, n);
}

static void hostile(size_t at, const void *value, size_t value_len, int quick, int thorough)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    uint8_t *copy = malloc(len);
    assert_non_null(copy);
    memcpy(copy, bytes, len);
    memcpy(copy + at, value, value_len);
    if (at != 12 && at != 224 && at != 228)
        reseal(copy, len); /* those say where the rest is */
    else
        dsdn_store32(copy + 252, dsdn_crc32c(0, copy, 252));
    int rc = restore(copy, len, false, &error);
    if (rc != quick) fail_msg("byte %zu: %d and not %d: %s", at, rc, quick, error.message);
    rc = restore(copy, len, true, &error);
    if (rc != thorough) fail_msg("byte %zu with verify: %d and not %d: %s", at, rc, thorough, error.message);
    free(copy);
}

static void hostile32(size_t at, uint32_t value, int rc)
{
    hostile(at, &value, 4, rc, rc);
}

static void test_hostile_headers(void **state)
{
    (void)state;
    static const uint32_t sizes[] = {0, 1, 47, 49, 1u << 20, 1u << 28, UINT32_MAX};
    for (size_t i = 0; i < sizeof sizes / sizeof *sizes; i++) {
        struct dsdn_error error = DSDN_ERROR_INIT;
        for (size_t field = 0; field < 3; field++) {
            static const size_t at[] = {12, 224, 228};
            uint8_t *copy = malloc(len);
            assert_non_null(copy);
            memcpy(copy, bytes, len);
            dsdn_store32(copy + at[field], sizes[i]);
            dsdn_store32(copy + 252, dsdn_crc32c(0, copy, 252));
            int rc = restore(copy, len, false, &error);
            assert_int_equal(dsdn_error_exit(rc), 4);
            free(copy);
        }
    }
    struct places at = find(bytes);
    hostile32(8, 3, DSDN_E_FORMAT);
    hostile32(8, 3 - dsdn_load32(bytes + 8), DSDN_E_MALFORMED); /* the other format than its version has */
    hostile32(60, 3, DSDN_E_UPGRADE_REQUIRED);
    hostile(192, "n\0u", 3, DSDN_E_MALFORMED, DSDN_E_MALFORMED);
    hostile(192, "mineral", 7, DSDN_E_FORMAT, DSDN_E_FORMAT);
    hostile(240, "\1", 1, DSDN_E_MALFORMED, DSDN_E_MALFORMED);
    hostile(24, "\11", 1, DSDN_E_MALFORMED, DSDN_E_MALFORMED); /* sequence: not the head row's */
    hostile(64, "\11\11", 2, DSDN_E_WRONG_GENESIS, DSDN_E_WRONG_GENESIS);
    hostile(96, "\1\2\3", 3, DSDN_E_ROOT, DSDN_E_ROOT);
    hostile(at.directory + 26, "\1", 1, DSDN_E_MALFORMED, DSDN_E_MALFORMED);
    uint8_t *entries = bytes + at.directory; /* two wrong sums whose sum is right */
    dsdn_store64(entries + 16, dsdn_load64(entries + 16) + 1);
    hostile(at.directory + 64 + 16, &(uint64_t){dsdn_load64(entries + 64 + 16) - 1}, 8, DSDN_E_MALFORMED,
            DSDN_E_MALFORMED);
    dsdn_store64(entries + 16, dsdn_load64(entries + 16) - 1);
    for (uint32_t table = 0; table < at.tables; table++) {
        size_t entry = at.directory + 64 * (size_t)table;
        for (size_t i = 0; i < sizeof sizes / sizeof *sizes; i++) {
            struct dsdn_error error = DSDN_ERROR_INIT;
            for (size_t field = 0; field <= 20; field += 4) {
                uint8_t *copy = malloc(len);
                assert_non_null(copy);
                memcpy(copy, bytes, len);
                if (dsdn_load32(copy + entry + field) == sizes[i]) { /* nothing would change */
                    free(copy);
                    continue;
                }
                dsdn_store32(copy + entry + field, sizes[i]);
                if (field == 0)
                    reroot(copy, len);
                else
                    reseal(copy, len);
                int rc = restore(copy, len, false, &error);
                if (!rc || (dsdn_error_exit(rc) != 4 && rc != DSDN_E_ROOT))
                    fail_msg("table %u field %zu = %u: %d", table, field, sizes[i], rc);
                free(copy);
            }
        }
    }
}

/* Two checkpoints of the same length: rows of the other one under this one's roots. */
static void test_false_rows(void **state)
{
    (void)state;
    size_t at;
    uint32_t block = block_of(bytes, place_of(neutral_TABLE_chunk), &at), row_len;
    struct places places = find(bytes);
    row_len = dsdn_load32(bytes + places.blocks + 8 * (size_t)block);
    assert_true(row_len > 200);
    hostile(at + 64, "\xff\xff", 2, DSDN_OK, DSDN_E_ROOT);                  /* a size */
    hostile(at, "\xff\xff\xff\xff", 4, DSDN_E_MALFORMED, DSDN_E_MALFORMED); /* first key above the second */
    const struct dsdn_table_desc *desc = &fixture_neutral.tables[1];
    assert_string_equal(desc->name, "chunk");
    size_t count = at + 32 + 32 + 8 + 8 + 3; /* of replicas of the first chunk */
    assert_in_range(bytes[count], 2, 10);
    uint8_t key[32];
    memcpy(key, bytes + at, 32);
    hostile(count + 1 + 4u * bytes[count], key, 32, DSDN_E_MALFORMED,
            DSDN_E_MALFORMED); /* the same key twice */
    hostile(count, "\13", 1, DSDN_E_MALFORMED, DSDN_E_MALFORMED);
    hostile32(count + 1, 0x7fffffff, DSDN_E_MALFORMED);
    hostile32(count + 1, dsdn_load32(bytes + count + 5), DSDN_E_MALFORMED); /* twice the same */
    hostile32(count + 1, dsdn_load32(bytes + places.directory + 64u * place_of(neutral_TABLE_node) + 4),
              DSDN_E_MALFORMED);
}

/* A row that ends before its block does. */
static void test_left_over(void **state)
{
    (void)state;
    size_t at;
    export_rows(1);
    block_of(bytes, place_of(neutral_TABLE_node), &at);
    size_t address_len = at + 32 + 8 + 8 + 8 + 4;
    assert_in_range(bytes[address_len], 1, 48);
    hostile(address_len, &(uint8_t){(uint8_t)(bytes[address_len] - 1)}, 1, DSDN_E_MALFORMED,
            DSDN_E_MALFORMED);
}

/* A key out of order at the start of a block, where only the block before it tells. */
static void test_seam(void **state)
{
    (void)state;
    export_rows(3000);
    struct places places = find(bytes);
    size_t at;
    uint32_t block = block_of(bytes, place_of(neutral_TABLE_node), &at);
    assert_int_equal(dsdn_load32(bytes + places.directory + 64u * place_of(neutral_TABLE_node) + 12), 2);
    hostile(at + dsdn_load32(bytes + places.blocks + 8 * (size_t)block), "\0\0\0\0", 4, DSDN_E_MALFORMED,
            DSDN_E_MALFORMED);
}

/* A table has the columns that one of its rows needs, and no more: one state is one file. */
static void test_idle_column(void **state)
{
    (void)state;
    static struct grown grown;
    struct dsdn_error error = DSDN_ERROR_INIT;
    catalogue = grown_make(&grown, &dsdn_catalogue);
    begin(0);
    struct dsdn_state *s = dsdn_engine_state_for_restore(engine);
    struct dsdn_table *table = &s->tables[grown.number];
    fixture_insert(s, grown.number, 0);
    dsdn_state_settle(s);
    done(dsdn_table_reserve(table, 1, &error), &error);
    ((struct test_row_grown *)(void *)dsdn_table_edit_indexed(table, 0))->b = 5;
    dsdn_state_settle(s);
    export();
    size_t b = len - 32 - 4; /* the last column of the last row */
    assert_int_equal(dsdn_load32(bytes + b), 5);
    hostile(b, &(uint32_t){6}, 4, DSDN_OK, DSDN_E_ROOT);
    hostile32(b, 0, DSDN_E_MALFORMED);
    catalogue = &fixture_neutral;
}

static int setup(void **state)
{
    (void)state;
    export_rows(3);
    return 0;
}

static void test_the_tables_fill_the_declared_length(void **state)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    uint8_t *copy = calloc(1, len + 1);
    (void)state;
    assert_non_null(copy);
    for (size_t declared = len - 1; declared <= len + 1; declared += 2) {
        memcpy(copy, bytes, len);
        dsdn_store64(copy + 16, declared);
        reseal(copy, declared);
        assert_int_equal(restore(copy, declared, false, &error), DSDN_E_MALFORMED);
        assert_non_null(strstr(error.message, "the header declares"));
    }
    free(copy);
}

static int teardown(void **state)
{
    (void)state;
    free(bytes);
    dsdn_engine_free(engine);
    bytes = NULL;
    engine = NULL;
    return 0;
}

static void test_every_fact_of_the_header_is_that_of_the_head_row(void **state)
{
    /* event count, time, origin height, and both ends of the batch hash and of the transcript */
    static const size_t offsets[] = {32, 40, 48, 128, 156, 160, 188};
    (void)state;
    for (size_t i = 0; i < sizeof offsets / sizeof *offsets; i++)
        hostile32(offsets[i], 0x01020304, DSDN_E_MALFORMED);
    struct dsdn_sys_row_head *head = dsdn_sys_head_edit(dsdn_engine_state_for_restore(engine), 0);
    head->sequence = head->event_count = head->time_ms = head->origin_height = 5;
    free(bytes);
    export();
    for (size_t at = 24; at <= 48; at += 8)
        for (uint32_t value = 4; value <= 6; value++)
            hostile32(at, value, value == 5 ? DSDN_OK : DSDN_E_MALFORMED);
}

static void test_names_and_reserved_bytes(void **state)
{
    const size_t entry = find(bytes).directory, reserved[] = {223, 232, 251, entry + 28, entry + 31};
    (void)state;
    for (size_t i = 0; i < sizeof reserved / sizeof *reserved; i++)
        hostile(reserved[i], "\1", 1, DSDN_E_MALFORMED, DSDN_E_MALFORMED);
    hostile(192, " ", 1, DSDN_E_MALFORMED, DSDN_E_MALFORMED);
    hostile(192, "\x7f", 1, DSDN_E_MALFORMED, DSDN_E_MALFORMED);
    hostile(192, "\0\0\0\0\0\0", 7, DSDN_E_MALFORMED, DSDN_E_MALFORMED);
    hostile(192, "!~", 2, DSDN_E_FORMAT, DSDN_E_FORMAT);
    hostile(7, "2", 1, DSDN_E_FORMAT, DSDN_E_FORMAT);
    hostile32(224, 0, DSDN_E_TOO_LARGE);
    hostile32(224, DSDN_GENESIS_MAX, DSDN_E_MALFORMED);
    hostile32(224, DSDN_GENESIS_MAX + 1, DSDN_E_TOO_LARGE);
}

static void test_directory_entries(void **state)
{
    const struct places at = find(bytes);
    const size_t last = at.blocks - 64;
    const bool first_format = dsdn_load32(bytes + 8) == 1;
    const int foreign = first_format ? DSDN_E_FORMAT : DSDN_E_MALFORMED;
    struct dsdn_error error = DSDN_ERROR_INIT;
    (void)state;
    hostile(last, bytes + last - 64, 2, DSDN_E_MALFORMED, DSDN_E_MALFORMED); /* one id twice */
    hostile(last + 24, "\0", 1, DSDN_E_MALFORMED, DSDN_E_MALFORMED);         /* lengths of keys */
    hostile(last + 24, "\0\1", 2, DSDN_E_MALFORMED, DSDN_E_MALFORMED);
    hostile(last + 24, "\37", 1, foreign, foreign);
    hostile(last + 24, "\41", 1, foreign, foreign);
    hostile(last + 26, &(uint8_t){(uint8_t)(bytes[last + 26] + 1)}, 1, DSDN_E_MALFORMED, DSDN_E_MALFORMED);
    hostile32(at.blocks, 0, DSDN_E_TOO_LARGE);
    hostile32(at.blocks, 262144, DSDN_E_MALFORMED);
    hostile32(at.blocks, 262145, DSDN_E_TOO_LARGE);
    if (!first_format) hostile(last + 32, (uint8_t[32]){0}, 32, DSDN_E_MALFORMED, DSDN_E_MALFORMED);

    for (size_t entry = at.directory; entry <= last; entry += 64) { /* a wrong root for each table */
        bytes[entry + 63] ^= 1;
        reroot(bytes, len);
        done(restore(bytes, len, false, &error), &error);
        assert_int_equal(restore(bytes, len, true, &error), DSDN_E_ROOT);
        bytes[entry + 63] ^= 1;
    }
}

static void test_a_table_of_another_id_or_role(void **state)
{
    (void)state;
    for (int role = 0; role < 2; role++) {
        struct dsdn_table_desc tables[2] = {fixture_neutral.tables[0], fixture_neutral.tables[1]};
        struct dsdn_catalogue other = fixture_neutral;
        other.tables = tables;
        if (role)
            tables[1].role++;
        else
            tables[1].id++;
        catalogue = &other;
        int rc = restore(bytes, len, false, NULL);
        catalogue = &fixture_neutral;
        assert_int_equal(rc, dsdn_load32(bytes + 8) == 1 ? DSDN_E_FORMAT : DSDN_E_MALFORMED);
    }
    struct dsdn_table_desc lower[2] = {fixture_neutral.tables[0], fixture_neutral.tables[1]};
    struct dsdn_catalogue other = fixture_neutral;
    other.tables = lower;
    for (int change = 0; change < 2; change++) {
        lower[0] = fixture_neutral.tables[0];
        --*(change ? &lower[0].role : &lower[0].id);
        catalogue = &other;
        int rc = restore(bytes, len, false, NULL);
        catalogue = &fixture_neutral;
        assert_int_equal(rc, dsdn_load32(bytes + 8) == 1 ? DSDN_E_FORMAT : DSDN_E_MALFORMED);
    }
}

/* The rows are counted against their bytes before memory is reserved for them. */
static void test_rows_must_fit_their_block(void **state)
{
    const size_t count = find(bytes).directory + 64u * place_of(neutral_TABLE_node) + 4;
    const uint32_t counts[] = {1, dsdn_load32(bytes + count + 12) / 40}; /* a row has 61 to 109 bytes */
    (void)state;
    for (size_t i = 0; i < sizeof counts / sizeof *counts; i++) {
        struct dsdn_error error = DSDN_ERROR_INIT;
        dsdn_store32(bytes + count, counts[i]);
        reseal(bytes, len);
        assert_int_equal(restore(bytes, len, false, &error), DSDN_E_MALFORMED);
        assert_non_null(strstr(error.message, "rows of table node cannot have"));
    }
}

static void test_genesis_and_block_size_belong_to_the_rows(void **state)
{
    const struct places at = find(bytes);
    const size_t rows_per_block = at.directory + 8, genesis_in_head_row = at.rows + 1 + 8 + 32;
    (void)state;
    hostile32(rows_per_block, dsdn_load32(bytes + rows_per_block) - 1,
              dsdn_load32(bytes + 8) == 1 ? DSDN_E_FORMAT : DSDN_E_MALFORMED);
    assert_memory_equal(bytes + genesis_in_head_row, bytes + 64, 32);
    hostile32(genesis_in_head_row + 28, 0x01020304, DSDN_E_MALFORMED);
    const size_t version = genesis_in_head_row + 32 + 3 * 8 + 32 + 8 + 4 + 8;
    assert_memory_equal(bytes + version, bytes + 56, 8);
    hostile32(version, 1, DSDN_E_MALFORMED);
}

int main(void)
{
    const struct CMUnitTest of_format[] = {
        cmocka_unit_test(test_every_bit),
        cmocka_unit_test(test_every_length),
        cmocka_unit_test_setup(test_hostile_headers, setup),
        cmocka_unit_test_setup(test_false_rows, setup),
        cmocka_unit_test(test_left_over),
        cmocka_unit_test(test_seam),
        cmocka_unit_test_setup(test_every_fact_of_the_header_is_that_of_the_head_row, setup),
        cmocka_unit_test_setup(test_names_and_reserved_bytes, setup),
        cmocka_unit_test_setup(test_directory_entries, setup),
        cmocka_unit_test_setup(test_the_tables_fill_the_declared_length, setup),
        cmocka_unit_test_setup(test_rows_must_fit_their_block, setup),
        cmocka_unit_test_setup(test_genesis_and_block_size_belong_to_the_rows, setup),
        cmocka_unit_test_setup(test_a_table_of_another_id_or_role, setup),
    };
    const struct CMUnitTest of_format_2[] = {cmocka_unit_test(test_idle_column)};
    return cmocka_run_group_tests_name("format 1", of_format, fixture_form_1, teardown) +
           cmocka_run_group_tests_name("format 2", of_format, fixture_form_2, teardown) +
           cmocka_run_group_tests_name("format 2 alone", of_format_2, fixture_form_2, teardown);
}
