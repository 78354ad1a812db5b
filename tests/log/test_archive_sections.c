/* The rules for one section of an archive, and which certificates a batch is read with. */
#include "log/archive/archive_format.h"
#include "tests/support/store_util.h"

enum { ENTRY = 4 + DSDN_BATCH_FIXED_LEN }; /* the shortest batch in a frame */

static void test_section_headers(void **state)
{
    enum { FRAME, BLOB, TABLE };
    enum {
        KIND = 0,
        CODING = 1,
        ZERO = 2,
        FOLLOW = 4,
        STORED = 8,
        CONTENT = 12,
        KEY = 16,
        COUNT = 24,
        EVENTS = 28
    };
    static const struct dsdn_archive_section good[] = {
        [FRAME] = {.kind = 1, .coding = 1, .stored_len = 9, .content_len = 2 * ENTRY, .count = 2},
        [BLOB] = {.kind = 2, .coding = 1, .stored_len = 1, .content_len = 1, .count = 1},
        [TABLE] = {.kind = 16, .stored_len = 32, .content_len = 32, .count = 1},
    };
    static const struct {
        int section, at;
        uint64_t value;
        int code;
    } cases[] = {
        {BLOB, KIND, 0, DSDN_E_MALFORMED},
        {BLOB, KIND, 15, DSDN_OK},
        {BLOB, KIND, 17, DSDN_E_MALFORMED},
        {BLOB, ZERO, 1, DSDN_E_MALFORMED},
        {BLOB, ZERO + 1, 1, DSDN_E_MALFORMED},
        {BLOB, FOLLOW, 1, DSDN_E_MALFORMED},
        {BLOB, STORED, 0, DSDN_E_MALFORMED},
        {BLOB, STORED, DSDN_ARCHIVE_STORED_MAX, DSDN_OK},
        {BLOB, STORED, DSDN_ARCHIVE_STORED_MAX + 1, DSDN_E_TOO_LARGE},
        {BLOB, CONTENT, 0, DSDN_E_MALFORMED},
        {BLOB, CONTENT, DSDN_ARCHIVE_CONTENT_MAX, DSDN_OK},
        {BLOB, COUNT, 0, DSDN_E_MALFORMED},
        {BLOB, COUNT, 2, DSDN_E_MALFORMED},
        {BLOB, EVENTS, 1, DSDN_E_MALFORMED},
        {FRAME, COUNT, 0, DSDN_E_MALFORMED},
        {FRAME, CONTENT, 2 * ENTRY - 1, DSDN_E_MALFORMED},
        {FRAME, KEY, UINT64_MAX - 2, DSDN_OK},
        {FRAME, KEY, UINT64_MAX - 1, DSDN_E_MALFORMED},
        {TABLE, CODING, 0, DSDN_OK},
        {TABLE, CODING, 1, DSDN_E_MALFORMED},
        {TABLE, FOLLOW, 1, DSDN_E_MALFORMED},
        {TABLE, CONTENT, 33, DSDN_E_MALFORMED},
        {TABLE, KEY, 1, DSDN_E_MALFORMED},
        {TABLE, COUNT, (1u << 27) + 1, DSDN_E_MALFORMED},
        {TABLE, EVENTS, 1, DSDN_E_MALFORMED},
    };
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct dsdn_archive_section section = good[cases[i].section];
        uint8_t bytes[DSDN_ARCHIVE_SECTION_LEN + 32] = {0};
        dsdn_archive_section_encode(&section, bytes);
        memcpy(bytes + cases[i].at, &cases[i].value, cases[i].at < FOLLOW ? 1 : cases[i].at == KEY ? 8 : 4);
        int rc = dsdn_archive_section_decode(bytes, &section, "", 0, NULL);
        if (rc != cases[i].code) fail_msg("case %zu: %s", i, dsdn_error_name(rc));
    }
}

static void test_batches_fill_their_frame(void **state)
{
    uint8_t content[2 * ENTRY] = {0};
    struct dsdn_archive_batches batches;
    (void)state;
    dsdn_store32(content, DSDN_BATCH_FIXED_LEN);
    dsdn_store32(content + ENTRY, DSDN_BATCH_FIXED_LEN);
    for (size_t len = 0; len <= sizeof content; len++)
        assert_int_equal(dsdn_archive_batches(content, len, &batches), len % ENTRY == 0);
    dsdn_store32(content, DSDN_BATCH_FIXED_LEN - 1);
    assert_false(dsdn_archive_batches(content, ENTRY - 1, &batches));
}

static void add_blob(struct dsdn_archive_writer *w, enum dsdn_archive_kind kind, uint64_t key,
                     const char *text)
{
    must(dsdn_archive_append_blob(w, kind, key, (const uint8_t *)text, strlen(text), test_error()));
}

/* Four batches; only batch 1 has a publisher. */
static void write_certified(const char *path)
{
    static uint8_t large[3 << 20];
    struct dsdn_archive_options options = {.genesis = TEST_GENESIS, .unchecked = true};
    struct dsdn_archive_writer *w;
    must(dsdn_archive_create(&dsdn_io_system, path, &options, &w, test_error()));
    add_blob(w, DSDN_ARCHIVE_CERTIFICATE, 2, "a");
    add_blob(w, DSDN_ARCHIVE_CERTIFICATE, 0, "b");
    for (uint64_t key = 50; key < 52; key++) /* more than a stream keeps: the furthest one is dropped */
        must(dsdn_archive_append_blob(w, DSDN_ARCHIVE_CERTIFICATE, key, large, sizeof large, test_error()));
    add_blob(w, DSDN_ARCHIVE_CERTIFICATE, 1, "not needed");
    add_blob(w, DSDN_ARCHIVE_LOSER, 2, "no certificate");
    add_blob(w, DSDN_ARCHIVE_CERTIFICATE, 2, "c");
    for (uint64_t i = 0; i < 4; i++) {
        uint8_t batch[DSDN_BATCH_FIXED_LEN] = {0};
        dsdn_header_encode(&(struct dsdn_header){.sequence = i, .publisher = {i == 1}}, batch);
        must(dsdn_archive_append(w, batch, sizeof batch, test_error()));
    }
    add_blob(w, DSDN_ARCHIVE_CERTIFICATE, 3, "too late");
    must(dsdn_archive_finish(w, NULL, test_error()));
    dsdn_archive_writer_close(w);
}

static void test_files_and_streams_give_the_same_certificates(void **state)
{
    static const char *const expected[] = {"b", "", "ac", ""};
    struct path dir = scratch_make(), file = sub(&dir, "archive");
    struct dsdn_source *sources[2];
    struct dsdn_buffer buffer = {0};
    (void)state;
    write_certified(file.text);
    int fd = open(file.text, O_RDONLY);
    must(dsdn_archive_open(&dsdn_io_system, file.text, 0, &sources[0], test_error()));
    must(dsdn_archive_open_stream(fd, "stream", &sources[1], test_error()));
    for (size_t s = 0; s < 2; s++) {
        for (size_t i = 0; i < 4; i++) {
            struct dsdn_record record;
            must(dsdn_source_next(sources[s], &buffer, &record, test_error()));
            assert_int_equal(record.certificate.len, strlen(expected[i]));
            assert_memory_equal(record.certificate.bytes, expected[i], record.certificate.len);
        }
        dsdn_source_close(sources[s]);
    }
    close(fd);
    dsdn_buffer_free(&buffer);
    scratch_remove(&dir);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_section_headers),
        cmocka_unit_test(test_batches_fill_their_frame),
        cmocka_unit_test(test_files_and_streams_give_the_same_certificates),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
