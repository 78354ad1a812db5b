/* Names, entries and commits, and the check values of docs/formats/bucket.md. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include "products/storage/buckets/commit.h"
#include "products/storage/files/format/format.h"
#include "tests/support/format_1.h"
#include "tests/support/run_store.h"

#include <sodium.h>

static struct dsdn_error error;
static struct dsdn_sign_key space, guest, stranger;
static struct bucket_id id;
static struct bucket_commit commit, opened;
static uint8_t record[BUCKET_COMMIT_MAX], root[32];
static uint32_t record_len;

static void assert_hex(const uint8_t *bytes, size_t len, const char *want)
{
    char text[256];
    dsdn_hex_encode(bytes, len, text);
    assert_string_equal(text, want);
}

static int open_record(const struct bucket_id *bucket, const struct dsdn_sign_key *reader)
{
    bucket_root_of(5127, (struct dsdn_view){record, record_len}, root);
    return bucket_commit_open((struct dsdn_view){record, record_len}, root, bucket, reader, &opened, &error);
}

static void check_values(void **state)
{
    (void)state;
    uint8_t name[32], value[111], block[116 + 20] = {0, 0, 1, sizeof value, 'a'}, sealed[sizeof block] = {3};
    bucket_container_name(&id, 5127, name);
    assert_hex(id.owner, 32, "b0c94f00552c8d7126417865b73cea8433d9b31861c931ae268935bf50404f89");
    assert_hex(id.head, 32, "4453444e48454144f95a46479c2ed1778eb43d722623276f7ad19de525ddec05");
    assert_hex(name, 32, "4453444e5041434b0500000000000000f95a46479c2ed1778eb43d722623276f");

    struct bucket_span span = {5127, 0, 5};
    struct bucket_extent extent = {.size = 5, .span_cnt = 1, .spans = &span};
    struct bucket_attribute type = {"content-type", "text/plain"};
    struct bucket_entry entry = {bucket_key_of("a"), BUCKET_OBJECT, {1, 2, 3}, 5, 4, {0}, 0, 1, 1, &type, &extent};
    assert_true(dsdn_hex_decode("5d41402abc4b2a76b9719d911017c592", 16, entry.md5));
    bucket_entry_encode(&entry, value);
    memcpy(block + 5, value, sizeof value);

    struct run_store store = {0};
    struct run_source source = {run_cache_new(0), run_store_read, &store};
    struct bucket_run plain = run_store_forge(&store, block, 116);
    assert_hex(plain.hash, 32, "4b8f9512bb81231b0005e3098d7107251d67901f0eb5b93672661b11c837c02d");
    uint8_t key[32];
    memset(key, 0x22, 32);
    struct dsdn_file_cipher *cipher = dsdn_file_cipher_new(DSDN_FILE_XCHACHA, key, RUN_CIPHER_NAME);
    dsdn_file_seal(cipher, 3, 0, true, block, 116, sealed + 4);
    dsdn_file_cipher_free(cipher);
    struct bucket_run runs[] = {plain, run_store_forge(&store, sealed, sizeof sealed)};
    assert_hex(runs[1].hash, 32, "b68b18c0721379a995a64213d151bf4ab015801370bb03a4e18cae1a78d22cb7");
    runs[1].enc = DSDN_FILE_XCHACHA;
    memcpy(runs[1].key, key, 32);
    for (int i = 0; i < 2; i++) {
        struct dsdn_view found;
        assert_int_equal(run_find(&source, &runs[i], 1, entry.key, &found, &error), 0);
        assert_memory_equal(found.bytes, value, sizeof value);
    }
    run_cache_free(source.cache);
    run_store_free(&store);

    commit = (struct bucket_commit){.generation = 1, .time_ms = 4, .run_cnt = 1, .progress_cnt = 1, .progress = {{1, 2, 1}}};
    commit.settings = (struct bucket_settings){.name = "photos", .copies = 3, .created_ms = 4, .keep_ms = 86400000};
    commit.runs[0] = plain;
    commit.runs[0].root = (struct bucket_span){5127, 5, 116};
    commit.runs[0].bytes = 112;
    assert_int_equal(bucket_commit_seal(&commit, &id, record, &record_len, &error), 0);
    assert_true(!open_record(&id, NULL) && !opened.settings.format1);
    assert_hex(root, 32, "071400000000000007e05d4ac1c7277d2da13bd285ef10607994817c3c04f9f0");
    record_len = commit_to_format_1(record, record_len, NULL);
    assert_true(!open_record(&id, NULL) && opened.settings.format1);
    assert_hex(root, 32, "0714000000000000711750a388e4563bbb3f273aa634a6e1bdb5269423771183");
}

static void names_and_keys(void **state)
{
    (void)state;
    char name[BUCKET_KEY_MAX + 2] = {0};
    static const char *const good[] = {"abc", "a.b-c", "1.2.3", "1.2.3.a", "a--b"};
    static const char *const bad[] = {"", "ab", "Abc", "a_b", "a/b", "-ab", "ab-", ".ab", "ab.", "a..b", "a.-b", "a-.b", "192.168.5.4"};
    for (size_t i = 0; i < sizeof good / sizeof *good; i++) assert_int_equal(bucket_name_check(good[i], &error), 0);
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++) assert_int_equal(bucket_name_check(bad[i], &error), DSDN_E_USAGE);
    assert_int_equal(bucket_name_check(memset(name, 'a', BUCKET_NAME_MAX), &error), 0);
    assert_int_equal(bucket_name_check(memset(name, 'a', BUCKET_NAME_MAX + 1), &error), DSDN_E_USAGE);

    assert_int_equal(bucket_key_check(bucket_key_of(memset(name, 'a', BUCKET_KEY_MAX)), &error), 0);
    assert_int_equal(bucket_key_check(bucket_key_of(memset(name, 'a', BUCKET_KEY_MAX + 1)), &error), DSDN_E_TOO_LARGE);
    assert_int_equal(bucket_key_check(bucket_key_of(""), &error), DSDN_E_USAGE);
    assert_int_equal(bucket_key_check(bucket_key_of("\xffu"), &error), DSDN_E_USAGE);
    assert_int_equal(bucket_key_check((struct dsdn_view){(const uint8_t *)"a\0b", 3}, &error), DSDN_E_USAGE);
}

static void entries(void **state)
{
    (void)state;
    struct bucket_span spans[] = {{1, BUCKET_PACK_MAX - 100, 100}, {2, 0, DSDN_FILE_TEXT + 1 + 32 - 100}};
    struct bucket_extent extents[] = {{DSDN_FILE_TEXT + 1, DSDN_FILE_AES, {9}, 1, bucket_key_of("crc"), 2, spans}, {.enc = DSDN_FILE_AES, .part = 7}};
    struct bucket_attribute attributes[] = {{":tags", ""}, {"content-type", "a/b"}};
    struct bucket_entry entry = {bucket_key_of("k"), BUCKET_OBJECT, {1, 2, 3}, DSDN_FILE_TEXT + 1, 4, {0xab}, 2, 2, 2, attributes, extents}, *decoded;
    uint8_t value[300] = {0}, again[300];
    char etag[BUCKET_ETAG_CAP];
    size_t len, other;
    assert_int_equal(bucket_entry_len(&entry, &len, &error), 0);
    bucket_entry_encode(&entry, value);
    assert_int_equal(bucket_entry_decode(entry.key, (struct dsdn_view){value, len}, &decoded, &error), 0);
    bucket_entry_encode(decoded, again);
    assert_memory_equal(again, value, len);
    assert_int_equal(decoded->size, entry.size);
    assert_string_equal((const char *)decoded->key.bytes, "k");
    assert_string_equal(bucket_entry_attribute(decoded, "content-type"), "a/b");
    assert_null(bucket_entry_attribute(decoded, "content"));
    bucket_entry_etag(decoded, etag);
    assert_string_equal(etag, "ab000000000000000000000000000000-2");
    free(decoded);

    for (size_t cut = 0; cut < sizeof value; cut++)
        if (cut != len) assert_int_equal(bucket_entry_decode(entry.key, (struct dsdn_view){value, cut}, &decoded, &error), DSDN_E_MALFORMED);
    assert_int_equal(bucket_entry_decode(bucket_key_of("\xc0"), (struct dsdn_view){value, len}, &decoded, &error), DSDN_E_MALFORMED);
    for (size_t bit = 0; bit < 8 * len; bit++) {
        value[bit / 8] ^= (uint8_t)(1 << bit % 8);
        if (!bucket_entry_decode(entry.key, (struct dsdn_view){value, len}, &decoded, &error)) {
            bucket_entry_encode(decoded, again);
            assert_memory_equal(again, value, len);
            assert_int_equal(decoded->extents[0].spans[0].len + decoded->extents[0].spans[1].len, DSDN_FILE_TEXT + 1 + 32);
            free(decoded);
        }
        value[bit / 8] ^= (uint8_t)(1 << bit % 8);
    }

    spans[0].offset++;
    assert_int_equal(bucket_entry_len(&entry, &other, &error), DSDN_E_USAGE);
    spans[0].offset--;
    entry.size++;
    assert_int_equal(bucket_entry_len(&entry, &other, &error), DSDN_E_USAGE);
    entry.extent_cnt = BUCKET_EXTENTS_MAX + 1;
    assert_int_equal(bucket_entry_len(&entry, &other, &error), DSDN_E_TOO_LARGE);

    entry = (struct bucket_entry){.key = bucket_key_of("\xffu"), .version = {1, 2, 3}};
    assert_int_equal(bucket_entry_len(&entry, &len, &error), 0);
    assert_int_equal(len, BUCKET_VALUE_MIN);
    bucket_entry_encode(&entry, value);
    assert_int_equal(bucket_entry_decode(entry.key, (struct dsdn_view){value, len}, &decoded, &error), 0);
    assert_true(decoded->kind == BUCKET_DELETED && decoded->version.generation == 3);
    free(decoded);
}

static void fill_commit(uint8_t enc, uint32_t reader_cnt)
{
    memset(&commit, 0, sizeof commit);
    commit.generation = commit.time_ms = commit.previous[5] = 9;
    commit.settings.enc = enc;
    commit.settings.copies = 16;
    commit.settings.deleted = true;
    memset(commit.settings.name, 'n', BUCKET_NAME_MAX);
    memset(&commit.settings.writer, 'w', sizeof commit.settings.writer - 1);
    while (commit.settings.reader_cnt < reader_cnt) memcpy(commit.settings.readers[commit.settings.reader_cnt++], guest.public_key, 32);
    for (; commit.run_cnt < BUCKET_RUNS_MAX; commit.run_cnt++) {
        struct bucket_run *run = &commit.runs[commit.run_cnt];
        run->entry_cnt = run->bytes = run->root.pack = run->root.len = commit.run_cnt + 1;
        run->hash[31] = run->enc = run->key[31] = enc;
    }
    commit.progress_cnt = BUCKET_PROGRESS_MAX;
    memset(commit.progress, 7, sizeof commit.progress);
}

static void commits(void **state)
{
    (void)state;
    struct bucket_id other;
    bucket_id_of(&space, "other", &other);
    for (uint8_t enc = 0; enc < 3; enc++) {
        fill_commit(enc, enc == DSDN_FILE_AES ? BUCKET_READERS_MAX : 1);
        assert_int_equal(bucket_commit_seal(&commit, &id, record, &record_len, &error), 0);
        assert_int_equal(!memmem(record, record_len, "nnnnnnnn", 8), enc != 0);
        assert_int_equal(open_record(&id, &space), 0);
        assert_memory_equal(&opened, &commit, sizeof commit);
        assert_int_equal(open_record(&id, &guest), 0);
        assert_int_equal(open_record(&id, &stranger), enc ? DSDN_E_NOT_FOUND : 0);
        assert_int_equal(open_record(&id, NULL), enc ? DSDN_E_NOT_FOUND : 0);
        assert_int_equal(open_record(&other, &space), DSDN_E_MALFORMED);

        static uint8_t tail[BUCKET_COMMIT_MAX];
        memcpy(tail + sizeof tail - record_len, record, record_len);
        assert_int_equal(bucket_commit_open((struct dsdn_view){tail, sizeof tail}, root, &id, &space, &opened, &error), 0);
        assert_int_equal(bucket_commit_open((struct dsdn_view){record + 1, record_len - 1}, root, &id, &space, &opened, &error), DSDN_E_CHECKSUM);
        root[31] ^= 1;
        assert_int_equal(bucket_commit_open((struct dsdn_view){record, record_len}, root, &id, &space, &opened, &error), DSDN_E_CHECKSUM);
        record_len--;
        dsdn_store32(record + record_len - 4, record_len);
        assert_int_equal(open_record(&id, &space), DSDN_E_MALFORMED);
        record[8] = 4;
        assert_int_equal(open_record(&id, &space), DSDN_E_FORMAT);
    }
}

/* The nonce is always the same, so the key must not be. */
static void a_commit_is_never_sealed_alike(void **state)
{
    (void)state;
    for (uint8_t enc = 1; enc < 3; enc++) {
        uint8_t ends[2][16];
        fill_commit(enc, 0);
        for (int i = 0; i < 2; i++) {
            assert_int_equal(bucket_commit_seal(&commit, &id, record, &record_len, &error), 0);
            memcpy(ends[i], record + record_len - 4 - DSDN_FILE_TAG - 16, 16);
        }
        assert_memory_not_equal(ends[0], ends[1], 16);
    }
}

static void commits_that_are_refused(void **state)
{
    (void)state;
    fill_commit(DSDN_FILE_AES, 1);
    memset(commit.settings.readers[0], 0, 32);
    assert_int_equal(bucket_commit_seal(&commit, &id, record, &record_len, &error), DSDN_E_USAGE);
    commit.settings.enc = DSDN_FILE_PLAIN; /* would publish the keys of its runs */
    assert_int_equal(bucket_commit_seal(&commit, &id, record, &record_len, &error), DSDN_E_USAGE);

    for (int i = 0; i < 2; i++) {
        fill_commit(DSDN_FILE_PLAIN, 0);
        assert_int_equal(bucket_commit_seal(&commit, &id, record, &record_len, &error), 0);
        uint8_t *name = memmem(record, record_len, i ? "nnnnnnnn" : "?wwwwwww", 8);
        name[3] = i ? '/' : '\033';
        assert_int_equal(open_record(&id, NULL), DSDN_E_MALFORMED);
    }
}

static void each_field_of_a_commit_is_checked(void **state)
{
    enum { HEAD = 41, BODY = 57, DELETED = BODY + 64, COPIES, READERS, RUNS, ORIGINS };
    enum { WRITER = ORIGINS + 17, NAME = WRITER + 2, RUN = NAME + 7 };
    static const struct {
        size_t at;
        uint8_t byte;
        const char *reason; /* NULL: it is valid */
    } cases[] = {
        {7, 'X', "magic"},
        {8, 0, "version 0"},
        {HEAD + 9, 3, "cipher"},
        {BODY, 0, "generation"},
        {DELETED, 1, NULL},
        {DELETED, 2, "parsed"},
        {COPIES, 0, "copies"},
        {COPIES, 1, NULL},
        {COPIES, 17, "copies"},
        {READERS, 64, "parsed"},
        {RUNS, 33, "parsed"},
        {RUNS, 0, "parsed"}, /* bytes are left over */
        {ORIGINS, 65, "parsed"},
        {WRITER, 64, "parsed"},
        {WRITER + 1, 0x1f, "ASCII"},
        {WRITER + 1, 0x20, NULL},
        {WRITER + 1, 0x7e, NULL},
        {WRITER + 1, 0x7f, "ASCII"},
        {NAME + 6, 0, "parsed"},
        {RUN + 11, 1, "a run"}, /* it begins at the end of a full pack */
        {RUN + 12, 0, "a run"},
        {RUN + 48, 0, "a run"},
    };
    (void)state;
    commit = (struct bucket_commit){.generation = 1, .time_ms = 2, .run_cnt = 1};
    commit.settings = (struct bucket_settings){.name = "photos", .copies = 3, .created_ms = 4, .keep_ms = 5};
    commit.settings.writer.name[0] = 'w';
    commit.runs[0] = (struct bucket_run){.root = {5127, 0, 116}, .entry_cnt = 6, .bytes = 7};
    assert_int_equal(bucket_commit_seal(&commit, &id, record, &record_len, &error), 0);
    assert_true(record[BODY + 40] == 2 && record[BODY + 48] == 4);
    assert_int_equal(open_record(&id, NULL), 0);
    assert_true(opened.time_ms == 2 && opened.settings.created_ms == 4 && opened.settings.keep_ms == 5);
    assert_true(opened.runs[0].entry_cnt == 6 && opened.runs[0].bytes == 7);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        const uint8_t kept = record[cases[i].at];
        record[cases[i].at] = cases[i].byte;
        int rc = open_record(&id, NULL);
        if (cases[i].reason ? !rc || !strstr(error.message, cases[i].reason) : rc) fail_msg("case %zu", i);
        record[cases[i].at] = kept;
    }
    dsdn_file_head_set_erasure(record + HEAD, (struct dsdn_file_erasure){2, 1});
    assert_int_equal(open_record(&id, NULL), DSDN_E_MALFORMED);
    dsdn_file_head_set_erasure(record + HEAD, (struct dsdn_file_erasure){0, 0});
    while (record_len--) {
        if (record_len >= 4) dsdn_store32(record + record_len - 4, record_len);
        assert_int_equal(open_record(&id, NULL), record_len >= 4 ? DSDN_E_MALFORMED : DSDN_E_CHECKSUM);
    }
}

static void a_commit_beyond_the_limits_is_not_sealed(void **state)
{
    (void)state;
    for (int i = 0; i < 6; i++) {
        fill_commit(DSDN_FILE_AES, 0);
        if (i == 0) commit.settings.enc++;
        if (i == 1) commit.runs[BUCKET_RUNS_MAX - 1].enc++;
        if (i == 2) commit.settings.reader_cnt = BUCKET_READERS_MAX + 1;
        if (i == 3) commit.run_cnt++;
        if (i == 4) commit.progress_cnt++;
        if (i == 5) commit.settings.writer.name[BUCKET_WRITER_NAME_MAX] = 'w';
        assert_int_equal(bucket_commit_seal(&commit, &id, record, &record_len, &error), DSDN_E_USAGE);
        assert_non_null(strstr(error.message, i < 2 ? "cipher" : i < 5 ? "too many" : "writer"));
    }
}

static void an_entry_has_limits(void **state)
{
    (void)state;
    static struct bucket_attribute many[BUCKET_ATTRIBUTES_MAX + 1];
    static char text[BUCKET_ENTRY_MAX];
    static uint8_t value[BUCKET_ENTRY_MAX];
    const struct dsdn_view key = bucket_key_of("k");
    struct bucket_entry *read;
    size_t len;
    for (size_t i = 0; i < sizeof many / sizeof *many; i++) many[i] = (struct bucket_attribute){"a", ""};
    for (uint32_t over = 0; over < 2; over++) {
        memset(text, 'a', BUCKET_ENTRY_MAX - BUCKET_VALUE_MIN - 33 + over);
        const struct bucket_extent noted = {.note = {(uint8_t *)text, BUCKET_NOTE_MAX + over}};
        const struct bucket_attribute large = {"a", text};
        struct bucket_entry cases[] = {
            {.key = {(uint8_t *)text, BUCKET_RAW_KEY_MAX + over}},
            {.key = key, .attributes = many, .attribute_cnt = BUCKET_ATTRIBUTES_MAX + over},
            {.key = key, .attributes = &large, .attribute_cnt = 1},
            {.key = key, .extents = &noted, .extent_cnt = 1}};
        for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
            cases[i].kind = BUCKET_OBJECT;
            assert_int_equal(bucket_entry_len(&cases[i], &len, NULL), over ? DSDN_E_TOO_LARGE : 0);
            if (over) continue;
            bucket_entry_encode(&cases[i], value);
            assert_int_equal(bucket_entry_decode(cases[i].key, (struct dsdn_view){value, len}, &read, NULL),
                             0);
            free(read);
        }
    }
    const struct bucket_extent byte = {.size = 1, .span_cnt = 1, .spans = &(struct bucket_span){1, 0, 1}};
    const struct bucket_entry wrong[] = {
        {.kind = BUCKET_OBJECT},
        {.key = key, .kind = (enum bucket_kind)3},
        {.key = key,
         .kind = BUCKET_OBJECT,
         .attributes = &(struct bucket_attribute){"", "a"},
         .attribute_cnt = 1},
        {.key = key, .kind = BUCKET_OBJECT, .extents = &byte, .extent_cnt = 1}};
    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++)
        assert_int_equal(bucket_entry_len(&wrong[i], &len, NULL), DSDN_E_USAGE);
}

int main(void)
{
    if (sodium_init() < 0) return 1;
    uint8_t seed[32];
    dsdn_sign_key_from_seed(&guest, memset(seed, 0x11, 32));
    bucket_space_key(&guest, 1, &space);
    bucket_space_key(&guest, 2, &stranger);
    bucket_id_of(&space, "photos", &id);
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(check_values),
        cmocka_unit_test(names_and_keys),
        cmocka_unit_test(entries),
        cmocka_unit_test(commits),
        cmocka_unit_test(a_commit_is_never_sealed_alike),
        cmocka_unit_test(commits_that_are_refused),
        cmocka_unit_test(each_field_of_a_commit_is_checked),
        cmocka_unit_test(a_commit_beyond_the_limits_is_not_sealed),
        cmocka_unit_test(an_entry_has_limits),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
