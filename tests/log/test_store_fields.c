/* Checksums find flipped bits (test_bitflip_segment).  Here every checksum is right and one field is not, as
 * when files of two logs were mixed or a writer erred: one more, one less. */
#include "tests/support/store_util.h"

#include "log/batch.h"

enum { SEGMENT = 600, BATCH = 48, RECORD = 64 + BATCH, FIRST = 1000, TRAILER = 92 + 3 * RECORD };
enum part { HEAD, FIRST_RECORD, LAST_RECORD, TRAILER_OF, SLOT };

static struct path dir;

static struct path segment(unsigned number)
{
    char name[40];
    snprintf(name, sizeof name, "segments/%012u.seg", FIRST + 3 * number);
    return sub(&dir, name);
}

/* Three segments of three batches.  The durable record counts so many. */
static void log_of(uint64_t durable)
{
    size_t len;
    dir = scratch_make();
    must(dsdn_store_create(dir.text, NULL, TEST_GENESIS, test_genesis_hash,
                           &(struct dsdn_store_start){FIRST, 5000, {1}}, test_error()));
    struct dsdn_store *store = log_open(&dir, true, SEGMENT, true, NULL);
    log_fill(store, FIRST, FIRST + durable, 0, BATCH);
    uint8_t *record = slurp(sub(&dir, "durable").text, &len);
    log_fill(store, FIRST + durable, FIRST + 9, 0, BATCH);
    dsdn_store_close(store);
    spew(sub(&dir, "durable").text, record, len);
    free(record);
}

/* Adds to the u32 at `offset` of a part, and makes its checksum right. */
static void bend(unsigned number, enum part part, size_t offset, int32_t by)
{
    static const size_t places[] = { 0, 92, 92 + 2 * RECORD, TRAILER, 0 }, checked[] = {88, 0, 0, 112, 140};
    struct path file = part == SLOT ? sub(&dir, "durable") : segment(number);
    size_t len;
    uint8_t *bytes = slurp(file.text, &len), *at = bytes + places[part];
    if (part == SLOT) {
        if (dsdn_load64(at + 4096 + 8) > dsdn_load64(at + 8)) at += 4096;
        memset(at == bytes ? at + 4096 : bytes, 0, 144);
    }
    dsdn_store32(at + offset, dsdn_load32(at + offset) + (uint32_t)by);
    if (checked[part])
        dsdn_store32(at + checked[part], dsdn_crc32c(0, at, checked[part]));
    else
        dsdn_store32(at, dsdn_crc32c(0, at + 4, RECORD - 4));
    spew(file.text, bytes, len);
    free(bytes);
}

static int open_to_read(struct dsdn_store **store)
{
    return dsdn_store_open(dir.text, &(struct dsdn_store_options){.no_index = true}, store, NULL, NULL);
}

/* Below the durable length it is damage, found when the log is opened or else when it is verified. */
static void durable_part(void **state)
{
    enum {
        MALFORMED = DSDN_E_MALFORMED,
        CHAIN = DSDN_E_CHAIN,
        CUT = DSDN_E_TRUNCATED,
        CRC = DSDN_E_CHECKSUM
    };
    static const struct {
        unsigned segment;
        enum part part;
        size_t offset;
        int32_t by; /* 0: one more, and one less */
        int opening, verifying;
    } rows[] = {
        {1, HEAD, 0, 0, DSDN_E_FORMAT, 0},
        {1, HEAD, 36, 0, DSDN_E_WRONG_GENESIS, 0},
        {2, HEAD, 40, 0, MALFORMED, 0},
        {1, HEAD, 48, 0, CHAIN, 0},
        {2, HEAD, 48, 0, CHAIN, 0},
        {1, HEAD, 84, 0, CHAIN, 0},
        {2, HEAD, 56, 0, CHAIN, 0},
        {0, HEAD, 56, 0, 0, CRC}, /* the trailer's SHA-256 covers it */
        {1, TRAILER_OF, 0, 0, CUT, 0},
        {1, TRAILER_OF, 8, 0, MALFORMED, 0},
        {1, TRAILER_OF, 16, 0, MALFORMED, 0},
        {1, TRAILER_OF, 24, 0, MALFORMED, 0},
        {1, TRAILER_OF, 32, 0, CHAIN, 0},
        {1, TRAILER_OF, 64, 0, MALFORMED, 0},
        {1, TRAILER_OF, 72, 0, CHAIN, 0},
        {1, TRAILER_OF, 108, 0, 0, CRC},
        {1, FIRST_RECORD, 64, 0, 0, CRC},
        {2, FIRST_RECORD, 8, 0, 0, MALFORMED},
        {2, FIRST_RECORD, 16, 0, 0, MALFORMED},
        {2, FIRST_RECORD, 4, -BATCH, 0, DSDN_E_TOO_LARGE},
        {2, FIRST_RECORD, 4, DSDN_BATCH_LIMIT - BATCH + 1, 0, DSDN_E_TOO_LARGE},
        {2, FIRST_RECORD, 4, DSDN_BATCH_LIMIT - BATCH, 0, CUT},
        {2, FIRST_RECORD, 28, 2, 0, MALFORMED}, /* as if it began with a certificate */
        {2, LAST_RECORD, 4, 1, 0, CUT},
        {2, LAST_RECORD, 24, 0, 0, CHAIN},
        {2, LAST_RECORD, 32, 0, 0, CHAIN},
        {0, SLOT, 0, 0, CRC, 0},
        {0, SLOT, 8, 0, CRC, 0}, /* in the other one's place */
        {0, SLOT, 48, 7, MALFORMED, 0},
        {0, SLOT, 56, -1, MALFORMED, 0},
        {0, SLOT, 64, 1, CUT, 0},
        {0, SLOT, 64, -1, 0, CUT},
        {0, SLOT, 64, 1 - RECORD, 0, CUT},
        {0, SLOT, 64, -3 * RECORD - 1, MALFORMED, 0},
        {0, SLOT, 72, 0, 0, CHAIN},
        {0, SLOT, 72, -4, MALFORMED, 0},
        {0, SLOT, 80, 0, 0, CHAIN},
        {0, SLOT, 88, 6, 0, 0},
        {0, SLOT, 88, 7, MALFORMED, 0},
        {0, SLOT, 108, 0, 0, CHAIN},
    };
    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++)
        for (int32_t by = rows[i].by ? 1 : -1; by <= 1; by += 2) {
            struct dsdn_store *store;
            uint64_t cnt;
            log_of(9);
            bend(rows[i].segment, rows[i].part, rows[i].offset, rows[i].by ? rows[i].by : by);
            int opening = open_to_read(&store),
                verifying = opening ? 0 : dsdn_store_verify(store, &cnt, NULL);
            if (opening != rows[i].opening || verifying != rows[i].verifying)
                fail_msg("row %zu: opening %d, verifying %d", i, opening, verifying);
            if (verifying && verifying != CRC && verifying != CHAIN) { /* whoever reads it sees it, too */
                struct dsdn_buffer buffer = {0};
                struct dsdn_record record;
                assert_int_equal(dsdn_store_read(store, FIRST + cnt, &buffer, &record, NULL), verifying);
                assert_int_equal(log_check(&dir, 0, UINT64_MAX, BATCH, &cnt, NULL), verifying);
                dsdn_buffer_free(&buffer);
            }
            dsdn_store_close(store);
            scratch_remove(&dir);
        }
}

/* Beyond it a writer keeps what is before it, and no reader finds fault with what was kept. */
static void beyond_it(void **state)
{
    static const struct {
        unsigned segment;
        enum part part;
        size_t offset;
        uint64_t kept;
    } rows[] = {{0, LAST_RECORD, 8, 2}, {0, LAST_RECORD, 16, 2}, {1, TRAILER_OF, 0, 6},
                {1, TRAILER_OF, 8, 6},  {1, TRAILER_OF, 16, 6},  {1, TRAILER_OF, 24, 6},
                {1, TRAILER_OF, 32, 6}, {1, TRAILER_OF, 64, 6},  {1, TRAILER_OF, 72, 6},
                {1, HEAD, 0, 3},        {1, HEAD, 8, 3},         {1, HEAD, 40, 3},
                {1, HEAD, 48, 3},       {1, HEAD, 56, 3},        {2, FIRST_RECORD, 8, 6}};
    (void)state;
    for (size_t i = 0; i < 2 * sizeof rows / sizeof *rows; i++) {
        struct dsdn_store_report report;
        uint64_t cnt, kept = rows[i / 2].kept;
        log_of(1);
        bend(rows[i / 2].segment, rows[i / 2].part, rows[i / 2].offset, i % 2 ? 1 : -1);
        struct dsdn_store *store = log_open(&dir, true, SEGMENT, true, &report);
        assert_int_equal(report.kept_records, kept - 1);
        assert_string_equal(report.cut_file, segment(rows[i / 2].segment).text);
        log_fill(store, FIRST + kept, FIRST + 7, 1, BATCH);
        must(dsdn_store_verify(store, &cnt, test_error()));
        dsdn_store_close(store);
        must(log_check(&dir, 0, FIRST + kept, BATCH, &cnt, test_error()));
        assert_int_equal(cnt, FIRST + 7);
        scratch_remove(&dir);
    }
}

/* A certificate has a byte at least, and leaves one to the batch. */
static void certificates(void **state)
{
    static const uint32_t lengths[] = {0, 1, BATCH - 5, BATCH - 4};
    (void)state;
    for (size_t i = 0; i < 4; i++) {
        struct test_batch batch = batch_make(FIRST + 6, 0, BATCH);
        struct dsdn_store *store;
        uint64_t cnt;
        log_of(9);
        bend(2, FIRST_RECORD, 28, 2);
        bend(2, FIRST_RECORD, 64, (int32_t)(lengths[i] - dsdn_load32(batch.bytes)));
        must(open_to_read(&store));
        assert_int_equal(dsdn_store_verify(store, &cnt, NULL), i % 3 ? DSDN_OK : DSDN_E_MALFORMED);
        dsdn_store_close(store);
        free(batch.bytes);
        scratch_remove(&dir);
    }
}

/* A rollback removes segments, and nothing else that lies among them. */
static void other_files(void **state)
{
    static const char *const stay[] = {"segments/000000001006.seg.copy", "segments/+2000.seg",
                                       "segments/99999999999999999999999.seg"};
    struct path far;
    (void)state;
    log_of(9);
    for (size_t i = 0; i < 3; i++) spew(sub(&dir, stay[i]).text, NULL, 0);
    far = sub(&dir, "segments/900000000000.seg");
    spew(far.text, NULL, 0);
    spew(sub(&dir, "segments/000000001004.seg").text, NULL, 0);
    struct dsdn_store *store = log_open(&dir, true, SEGMENT, true, NULL);
    must(dsdn_store_cut(store, FIRST + 4, test_error()));
    dsdn_store_close(store);
    for (size_t i = 0; i < 3; i++) assert_int_equal(access(sub(&dir, stay[i]).text, F_OK), 0);
    assert_true(access(far.text, F_OK) && access(segment(2).text, F_OK));
    assert_int_equal(access(sub(&dir, "segments/000000001004.seg").text, F_OK), -1);
    scratch_remove(&dir);
}

static void longest_genesis(void **state)
{
    struct dsdn_view genesis = {calloc(1, (16 << 20) + 1), (16 << 20) + 1};
    struct dsdn_store *store;
    (void)state;
    dir = scratch_make();
    assert_int_equal(dsdn_store_create(dir.text, NULL, genesis, test_genesis_hash, NULL, NULL),
                     DSDN_E_TOO_LARGE);
    genesis.len--;
    must(dsdn_store_create(dir.text, NULL, genesis, test_genesis_hash, NULL, test_error()));
    must(dsdn_store_open(dir.text, NULL, &store, NULL, test_error()));
    assert_int_equal(dsdn_store_genesis(store).len, genesis.len);
    dsdn_store_close(store);
    free((void *)(uintptr_t)genesis.bytes);
    scratch_remove(&dir);
}

static void a_report_names_the_first_cut_and_counts_all(void **unused)
{
    struct dsdn_store_report report;
    (void)unused;
    log_of(1);
    assert_int_equal(truncate(segment(0).text, TRAILER + 116 + 5), 0);
    assert_int_equal(truncate(segment(2).text, TRAILER + 7), 0);
    dsdn_store_close(log_open(&dir, true, SEGMENT, true, &report));
    assert_string_equal(report.cut_file, segment(0).text);
    assert_true(report.cut_offset == TRAILER + 116 && report.cut_bytes == 12 && report.kept_records == 8);
    scratch_remove(&dir);
}

static void a_closed_segment_has_records(void **unused)
{
    struct dsdn_store *store;
    (void)unused;
    for (int32_t by = -4; by <= -3; by++) { /* its last sequence agrees with a count of -1 or 0 */
        log_of(9);
        bend(1, TRAILER_OF, 8, by);
        bend(1, TRAILER_OF, 12, by + 3);
        bend(1, TRAILER_OF, 24, by);
        assert_int_equal(open_to_read(&store), DSDN_E_MALFORMED);
        scratch_remove(&dir);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(durable_part),
        cmocka_unit_test(beyond_it),
        cmocka_unit_test(certificates),
        cmocka_unit_test(other_files),
        cmocka_unit_test(longest_genesis),
        cmocka_unit_test(a_report_names_the_first_cut_and_counts_all),
        cmocka_unit_test(a_closed_segment_has_records),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
