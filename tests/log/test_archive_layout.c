/* Where a writer ends its frames, and archives whose parts contradict each other under good checksums
 * (docs/formats/archive.md). */
#include "tests/support/archive_fixture.h"

#include <sys/mman.h>
#include <unistd.h>
#include <zstd.h>

enum { MIB = 1 << 20, FRAMES = 3, OVERHEAD = 4 + DSDN_BATCH_FIXED_LEN + DSDN_BUNDLE_LEN };

static struct memory m;
static struct script s;
static struct dsdn_buffer buffer;
static struct dsdn_error error;
static struct dsdn_archive_state written;

static int begin(void **unused)
{
    (void)unused;
    memory_init(&m, MIB);
    script_init(&s, 1);
    return 0;
}

static int end(void **unused)
{
    (void)unused;
    dsdn_buffer_free(&buffer);
    script_free(&s);
    memory_free(&m);
    return 0;
}

/* Added to the true values of one frame: in its section header, and in its entry of the seek table. */
struct deviation {
    int frame;
    int key, count, events, follow, first, first_event, entry_count;
    bool unlisted, no_table;
};

static void put_section(struct dsdn_archive_section section, const uint8_t *content,
                        struct dsdn_archive_entry *entry)
{
    uint8_t *at = m.bytes + m.len;
    const struct dsdn_archive_batches batches = {section.count, section.events, section.content_len - 2 * 4,
                                                 content + 4};
    section.stored_len = section.content_len;
    if (section.coding)
        section.stored_len =
            (uint32_t)ZSTD_compress(at + DSDN_ARCHIVE_SECTION_LEN, 4096, content, section.content_len, 1);
    else
        memcpy(at + DSDN_ARCHIVE_SECTION_LEN, content, section.content_len);
    memcpy(section.chain, written.chain, 32);
    dsdn_archive_section_encode(&section, at);
    dsdn_archive_state_add(&written, &section, at, content, &batches, entry);
    m.len += DSDN_ARCHIVE_SECTION_LEN + section.stored_len;
}

/* Three frames of two batches, each with a bundle that counts one event. */
static void write_with(struct deviation wrong)
{
    enum { ENTRY = OVERHEAD + 100 };
    const struct dsdn_archive_options options = script_options(&s);
    /* The third entry is hashed when a header counts one batch too many. */
    uint8_t content[3][ENTRY] = {{0}}, table[FRAMES * DSDN_ARCHIVE_ENTRY_LEN];
    struct dsdn_archive_info info;
    struct dsdn_archive_entry entry;
    struct dsdn_archive_footer footer;
    uint32_t len, listed = FRAMES - wrong.unlisted;
    assert_int_equal(dsdn_archive_header_encode(&options, &buffer, NULL), DSDN_OK);
    assert_int_equal(dsdn_archive_header_decode(buffer.bytes, &info, &len, "", NULL), DSDN_OK);
    dsdn_archive_state_start(&written, &info, &buffer);
    memory_set(&m, buffer.bytes, buffer.len);
    for (int i = 0; i < 2; i++) {
        dsdn_store32(content[i], ENTRY - 4);
        dsdn_header_encode(&(struct dsdn_header){.publisher = {1}}, content[i] + 4);
        content[i][4 + DSDN_BATCH_FIXED_LEN + DSDN_BUNDLE_AT_EVENT_COUNT] = 1;
    }
    for (int i = 0; i < FRAMES; i++) {
        const struct deviation e = i == wrong.frame ? wrong : (struct deviation){0};
        const uint64_t first = s.first + written.batches;
        put_section((struct dsdn_archive_section){.kind = DSDN_ARCHIVE_FRAME,
                                                  .coding = DSDN_ARCHIVE_ZSTD,
                                                  .content_len = 2 * ENTRY,
                                                  .key = first + (uint64_t)e.key,
                                                  .count = (uint32_t)(2 + e.count),
                                                  .events = (uint32_t)(2 + e.events),
                                                  .follow = (uint32_t)e.follow},
                    (const uint8_t *)content, &entry);
        entry.first = first + (uint64_t)e.first;
        entry.first_event += (uint64_t)e.first_event;
        entry.count += (uint32_t)e.entry_count;
        written.batches += (uint64_t)e.entry_count;
        dsdn_archive_entry_encode(&entry, table + (size_t)i * DSDN_ARCHIVE_ENTRY_LEN);
    }
    if (!wrong.no_table)
        put_section((struct dsdn_archive_section){.kind = DSDN_ARCHIVE_TABLE,
                                                  .count = listed,
                                                  .content_len = listed * DSDN_ARCHIVE_ENTRY_LEN},
                    table, &entry);
    dsdn_archive_footer_encode(&written, &footer, m.bytes + m.len);
    m.len += DSDN_ARCHIVE_FOOTER_LEN;
}

static struct dsdn_source *open_stream(int *fd)
{
    struct dsdn_source *source;
    *fd = memfd_create("archive", MFD_CLOEXEC);
    assert_int_equal(pwrite(*fd, m.bytes, m.len, 0), m.len);
    assert_int_equal(dsdn_archive_open_stream(*fd, "stream", &source, NULL), DSDN_OK);
    return source;
}

/* Reads a source until it fails, and closes it.  NULL: it could not be opened. */
static void expect_end(struct dsdn_source *source, const char *message)
{
    struct dsdn_record record;
    while (source && !dsdn_source_next(source, &buffer, &record, &error)) continue;
    dsdn_source_close(source);
    if (!strstr(error.message, message)) fail_msg("expected \"%s\": %s", message, error.message);
}

static struct dsdn_source *open_file(unsigned flags)
{
    struct dsdn_source *source;
    return dsdn_archive_open(&m.io, MEMORY_PATH, flags, &source, &error) ? NULL : source;
}

static void frames_and_their_entries_must_agree(void **unused)
{
    static const struct {
        struct deviation wrong;
        const char *of_file, *of_stream;
    } cases[] = {
        {{0}, "end of the archive", "end of the archive"},
        {{1, .key = -1}, "not at this offset", "starts with batch 2; expected 3"},
        {{2, .count = -1}, "not at this offset", "does not hold the 1 batches"},
        {{2, .count = 1}, "not at this offset", "does not hold the 3 batches"},
        {{2, .events = -1}, "not at this offset", "and 1 events"},
        {{2, .events = 1}, "not at this offset", "and 3 events"},
        {{2, .entry_count = 1}, "not at this offset", "seek table does not match"},
        {{2, .entry_count = -1}, "not at this offset", "seek table does not match"},
        {{1, .first = -1}, "entry 1 of the seek table is wrong", "seek table does not match"},
        {{0, .first_event = 1}, "entry 0 of the seek table is wrong", "seek table does not match"},
        {{2, .first_event = -3}, "entry 2 of the seek table is wrong", "seek table does not match"},
        {{0, .follow = 1}, "end of the archive", "1 blob sections of the last frame are missing"},
        {{2, .follow = 1}, "end of the archive", "1 blob sections of the last frame are missing"},
        {{.unlisted = true}, "not directly before the footer", "2 entries for 3 frames"},
        {{.no_table = true}, "not directly before the footer", "a footer without a seek table"},
    };
    int fd;
    (void)unused;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        write_with(cases[i].wrong);
        expect_end(open_file(0), cases[i].of_file);
        expect_end(open_file(DSDN_ARCHIVE_CHECKED), cases[i].of_file);
        expect_end(open_stream(&fd), cases[i].of_stream);
        close(fd);
    }
    write_with((struct deviation){0});
    uint8_t *footer = m.bytes + m.len - DSDN_ARCHIVE_FOOTER_LEN;
    footer[183] ^= 1;
    dsdn_store32(footer + 184, dsdn_crc32c(0, footer, 184));
    expect_end(open_file(0), "the archive hash does not match");
}

static void a_checked_file_seeks_backwards_and_takes_no_frame_for_a_blob(void **unused)
{
    struct dsdn_record record;
    uint64_t group_end;
    (void)unused;
    for (int follow = 0; follow < 2; follow++) {
        write_with((struct deviation){0, .follow = follow});
        struct dsdn_source *source = open_file(DSDN_ARCHIVE_CHECKED);
        for (uint64_t sequence = 6; sequence; sequence--) {
            assert_int_equal(dsdn_source_seek(source, sequence, NULL), DSDN_OK);
            assert_int_equal(dsdn_source_next(source, &buffer, &record, NULL), DSDN_OK);
        }
        assert_int_equal(record.offset, DSDN_ARCHIVE_HEADER_LEN + sizeof fixture_genesis);
        assert_int_equal(dsdn_archive_group_end(source, record.offset, &group_end, NULL),
                         follow ? DSDN_E_MALFORMED : DSDN_OK);
        dsdn_source_close(source);
    }
}

static void a_stream_tells_its_end_from_damage_and_from_a_failed_read(void **unused)
{
    static const int codes[] = {DSDN_E_NOT_FOUND, DSDN_E_TRUNCATED, DSDN_E_IO};
    struct dsdn_archive_blob blob;
    uint64_t at = 0;
    int fd;
    (void)unused;
    for (size_t i = 0; i < sizeof codes / sizeof *codes; i++) {
        write_with((struct deviation){0});
        m.len -= codes[i] == DSDN_E_TRUNCATED;
        struct dsdn_source *source = open_stream(&fd);
        assert_int_equal(dsdn_archive_check(source, NULL), DSDN_E_USAGE);
        assert_int_equal(dsdn_archive_group_end(source, 0, &at, NULL), DSDN_E_USAGE);
        assert_int_equal(dsdn_archive_blob_next(source, &at, ~0u, &buffer, &blob, NULL), DSDN_E_USAGE);
        if (codes[i] == DSDN_E_IO) close(fd);
        assert_int_equal(dsdn_source_seek(source, 9, NULL), codes[i]);
        dsdn_source_close(source);
        if (codes[i] != DSDN_E_IO) close(fd);
    }
}

static void recovery_stops_at_a_section_of_an_impossible_length(void **unused)
{
    struct dsdn_archive_entry last;
    (void)unused;
    write_with((struct deviation){0});
    m.len -= DSDN_ARCHIVE_FOOTER_LEN;
    dsdn_archive_entry_decode(m.bytes + m.len - DSDN_ARCHIVE_ENTRY_LEN, &last);
    dsdn_store32(m.bytes + last.offset + 8, UINT32_MAX);
    struct dsdn_source *source = open_file(DSDN_ARCHIVE_RECOVER);
    assert_true(source && source->count == 4);
    dsdn_source_close(source);
}

static void a_frame_ends_at_one_mib_and_holds_four(void **unused)
{
    static const struct {
        uint32_t first, second, frames; /* bytes of content */
    } cases[] = {{MIB - 1, 1000, 1}, {MIB, 1000, 2}, {1000, 4 * MIB - 1000, 1}, {1000, 4 * MIB - 999, 2}};
    struct dsdn_archive_info info;
    (void)unused;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        script_free(&s);
        script_init(&s, 0);
        script_batch(&s, cases[i].first - OVERHEAD, false);
        script_batch(&s, cases[i].second - OVERHEAD, false);
        memory_write(&m, &s, 0, &info);
        assert_int_equal(info.frames, cases[i].frames);
    }
}

static void a_writer_refuses_the_last_sequence_and_reserved_kinds(void **unused)
{
    static const uint8_t batch[DSDN_BATCH_FIXED_LEN];
    struct dsdn_archive_options options = script_options(&s);
    struct dsdn_archive_writer *w;
    (void)unused;
    options.unchecked = true;
    options.first = DSDN_NO_SEQUENCE;
    assert_int_equal(dsdn_archive_header_encode(&options, &buffer, NULL), DSDN_E_USAGE);
    options.first--;
    assert_int_equal(dsdn_archive_create(&m.io, MEMORY_PATH, &options, &w, NULL), DSDN_OK);
    assert_int_equal(dsdn_archive_append(w, batch, sizeof batch, NULL), DSDN_OK);
    assert_int_equal(dsdn_archive_append(w, batch, sizeof batch, NULL), DSDN_E_USAGE);
    assert_int_equal(dsdn_archive_append_blob(w, DSDN_ARCHIVE_KEPT_PROOF + 1, 0, batch, 1, NULL),
                     DSDN_E_USAGE);
    assert_int_equal(dsdn_archive_sync(w, NULL, NULL), DSDN_OK);
    dsdn_archive_writer_close(w);
    dsdn_store64(m.bytes + 48, DSDN_NO_SEQUENCE);
    dsdn_store32(m.bytes + 92,
                 dsdn_crc32c(dsdn_crc32c(0, m.bytes, 92), fixture_genesis, sizeof fixture_genesis));
    expect_end(open_file(0), "invalid first sequence");
}

static void a_finished_archive_is_reported_only_once_it_is_durable(void **unused)
{
    struct dsdn_archive_writer *w;
    (void)unused;
    memory_write(&m, &s, 0, NULL);
    memory_fault(&m, FAULT_NONE, 0);
    m.durable_exists = false;
    assert_int_equal(dsdn_archive_resume(&m.io, MEMORY_PATH, false, &w, NULL, NULL), DSDN_E_EXISTS);
    assert_true(m.durable_exists);
    for (unsigned at = m.calls; at; at--) {
        memory_fault(&m, FAULT_EIO, at);
        assert_int_equal(dsdn_archive_resume(&m.io, MEMORY_PATH, false, &w, NULL, NULL), DSDN_E_IO);
    }
}

static void the_genesis_and_the_window_can_have_their_largest_size(void **unused)
{
    static uint8_t genesis[DSDN_ARCHIVE_GENESIS_MAX];
    const struct dsdn_archive_options options = {.genesis = {genesis, sizeof genesis}};
    const struct dsdn_archive_section section = {.stored_len = 14, .content_len = 1};
    struct dsdn_archive_info info;
    ZSTD_DCtx *zstd = ZSTD_createDCtx();
    uint32_t len;
    (void)unused;
    assert_int_equal(dsdn_archive_header_encode(&options, &buffer, NULL), DSDN_OK);
    assert_int_equal(dsdn_archive_header_decode(buffer.bytes, &info, &len, "", NULL), DSDN_OK);
    for (uint8_t eighths = 0; eighths < 2; eighths++) { /* of 8 MiB, above 8 MiB */
        const uint8_t frame[] = {0x28, 0xb5, 0x2f, 0xfd, 0x80, 0x68 | eighths, 1, 0, 0, 0, 9, 0, 0, 'x'};
        memcpy(m.bytes + DSDN_ARCHIVE_SECTION_LEN, frame, sizeof frame);
        assert_int_equal(dsdn_archive_section_content(zstd, m.bytes, &section, &buffer, "", 0, NULL),
                         eighths ? DSDN_E_MALFORMED : DSDN_OK);
    }
    ZSTD_freeDCtx(zstd);
}

static uint8_t zeros[4 * MIB]; /* as a batch, a takeover */

static struct dsdn_archive_writer *create_unchecked(void)
{
    struct dsdn_archive_options options = script_options(&s);
    struct dsdn_archive_writer *w;
    options.unchecked = true;
    (void)memory_unlink(&m, MEMORY_PATH);
    assert_int_equal(dsdn_archive_create(&m.io, MEMORY_PATH, &options, &w, NULL), DSDN_OK);
    return w;
}

static void add_batch(struct dsdn_archive_writer *w, size_t content_len)
{
    assert_int_equal(dsdn_archive_append(w, zeros, content_len - 4, NULL), DSDN_OK);
}

static void add_certificate(struct dsdn_archive_writer *w, uint64_t sequence, size_t len)
{
    assert_int_equal(dsdn_archive_append_blob(w, DSDN_ARCHIVE_CERTIFICATE, sequence, zeros, len, NULL),
                     DSDN_OK);
}

/* Returns the number of frames. */
static uint64_t finish(struct dsdn_archive_writer *w)
{
    struct dsdn_archive_info info;
    assert_int_equal(dsdn_archive_finish(w, &info, NULL), DSDN_OK);
    dsdn_archive_writer_close(w);
    return info.frames;
}

/* Its creator may have been killed before it synced the directory. */
static void a_resumed_archive_has_a_durable_name(void **state)
{
    struct dsdn_archive_writer *w;
    (void)state;
    dsdn_archive_writer_close(create_unchecked());
    m.durable_exists = false;
    assert_int_equal(dsdn_archive_resume(&m.io, MEMORY_PATH, true, &w, NULL, NULL), DSDN_OK);
    dsdn_archive_writer_close(w);
    assert_true(m.durable_exists);
}

static void blobs_and_resumed_frames_are_cut_at_exactly_one_mib(void **state)
{
    (void)state;
    for (size_t len = MIB - 1; len <= MIB; len++) {
        struct dsdn_archive_writer *w = create_unchecked();
        const size_t header_len = m.len;
        add_certificate(w, 1, len - 13);
        assert_int_equal(m.len > header_len, len == MIB);
        dsdn_archive_writer_close(w);

        add_batch(w = create_unchecked(), 1000);
        add_certificate(w, 1, len - 1000 - 13);
        assert_int_equal(m.len > header_len, len == MIB);
        dsdn_archive_writer_close(w);

        add_certificate(w = create_unchecked(), 1, 1000 - 13);
        add_batch(w, len - 1000);
        assert_int_equal(finish(w), 1);
        m.len -= DSDN_ARCHIVE_FOOTER_LEN;
        assert_int_equal(dsdn_archive_resume(&m.io, MEMORY_PATH, true, &w, NULL, NULL), DSDN_OK);
        add_batch(w, 1000);
        assert_int_equal(finish(w), len == MIB ? 2 : 1);
    }
}

static void a_stream_keeps_4_mib_of_certificates_and_drops_past_ones_first(void **state)
{
    enum { FIRST = 4 * MIB - 2 * 12 - 100 };
    struct dsdn_record record;
    int fd;
    (void)state;
    for (size_t second = 100; second <= 101; second++) {
        struct dsdn_archive_writer *w = create_unchecked();
        add_certificate(w, 1, FIRST);
        add_certificate(w, 1, second);
        add_batch(w, 1000);
        add_certificate(w, 2, MIB);
        add_certificate(w, 1, 1);
        add_batch(w, 1000);
        assert_int_equal(finish(w), 2);
        struct dsdn_source *source = open_stream(&fd);
        assert_int_equal(dsdn_source_next(source, &buffer, &record, NULL), DSDN_OK);
        assert_int_equal(record.certificate.len, second == 100 ? FIRST + 100 : FIRST);
        assert_int_equal(dsdn_source_next(source, &buffer, &record, NULL), DSDN_OK);
        assert_int_equal(record.certificate.len, MIB);
        expect_end(source, "end of the archive");
        close(fd);
    }
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)
    const struct CMUnitTest tests[] = {
        TEST(frames_and_their_entries_must_agree),
        TEST(a_checked_file_seeks_backwards_and_takes_no_frame_for_a_blob),
        TEST(a_stream_tells_its_end_from_damage_and_from_a_failed_read),
        TEST(recovery_stops_at_a_section_of_an_impossible_length),
        TEST(a_frame_ends_at_one_mib_and_holds_four),
        TEST(a_writer_refuses_the_last_sequence_and_reserved_kinds),
        TEST(a_finished_archive_is_reported_only_once_it_is_durable),
        TEST(the_genesis_and_the_window_can_have_their_largest_size),
        TEST(a_resumed_archive_has_a_durable_name),
        TEST(blobs_and_resumed_frames_are_cut_at_exactly_one_mib),
        TEST(a_stream_keeps_4_mib_of_certificates_and_drops_past_ones_first),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
