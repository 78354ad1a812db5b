/* Transactions of the spool's journal: what they do to the settings of a bucket, and which records are refused. */
#include "products/storage/buckets/transaction.h"
#include "products/storage/files/format/format.h"
#include "tests/support/scratch.h"

enum { TIME_MS = 5000 };

static const struct bucket_settings present = {
    .name = "test", .enc = DSDN_FILE_XCHACHA, .copies = 3, .created_ms = 10, .keep_ms = 20, .writer.id = {1}, .reader_cnt = 3, .readers = {{1}, {2}, {3}}};
static const struct bucket_settings given = {
    .name = "test", .enc = DSDN_FILE_AES, .copies = 16, .created_ms = 30, .keep_ms = 40, .writer.id = {2}, .reader_cnt = 2, .readers = {{1}, {4}}};

/* Applies a transaction that has been through the journal. */
static bool apply(unsigned which, const struct bucket_settings *settings, struct bucket_settings *to)
{
    struct transaction *made, *t;
    assert_int_equal(transaction_new(&(struct transaction_header){.which = (uint16_t)which, .time_ms = TIME_MS}, settings, NULL, 0, &made, NULL), DSDN_OK);
    assert_int_equal(transaction_read(made->record, &t, NULL), DSDN_OK);
    bool applied = transaction_apply(t, to);
    free(made);
    free(t);
    return applied;
}

/* Bit n is set for the reader {n}. */
static unsigned readers_of(const struct bucket_settings *s)
{
    unsigned set = 0;
    for (uint32_t i = 0; i < s->reader_cnt; i++) set += 1u << s->readers[i][0];
    return set;
}

static void only_the_named_setting_changes(void **state)
{
    static const unsigned all[] = {0, BUCKET_SET_ENC, BUCKET_SET_COPIES, BUCKET_SET_KEEP, BUCKET_SET_WRITER, BUCKET_ADD_READERS,
                                   BUCKET_REMOVE_READERS, TRANSACTION_CREATES, TRANSACTION_CLAIMS};
    (void)state;
    for (size_t i = 0; i < sizeof all / sizeof *all; i++) {
        struct bucket_settings s = present;
        assert_true(apply(all[i], &given, &s));
        assert_true(!s.deleted && s.created_ms == present.created_ms);
        assert_int_equal(s.enc, (all[i] == BUCKET_SET_ENC ? given : present).enc);
        assert_int_equal(s.copies, (all[i] == BUCKET_SET_COPIES ? given : present).copies);
        assert_int_equal(s.keep_ms, (all[i] == BUCKET_SET_KEEP ? given : present).keep_ms);
        assert_int_equal(s.writer.id[0], all[i] == BUCKET_SET_WRITER ? 2 : 1);
        assert_int_equal(readers_of(&s), all[i] == BUCKET_ADD_READERS ? 0x1e : all[i] == BUCKET_REMOVE_READERS ? 0x0c : 0x0e);
    }
}

/* Such as a claim that was made before another machine deleted the bucket. */
static void a_deletion_ends_readers_and_writer_for_good(void **state)
{
    static const unsigned revivals[] = {0, BUCKET_SET_COPIES, TRANSACTION_CLAIMS};
    (void)state;
    for (size_t i = 0; i < 3; i++) {
        struct bucket_settings s = present;
        assert_true(apply(BUCKET_SET_DELETED, &present, &s));
        assert_true(s.deleted && !s.reader_cnt && !s.writer.id[0]);
        assert_true(apply(revivals[i], &given, &s));
        assert_true(!s.deleted && !s.reader_cnt && s.enc == given.enc && s.copies == given.copies);
        assert_string_equal(s.name, "test");
        assert_int_equal(s.writer.id[0], revivals[i] == TRANSACTION_CLAIMS ? 2 : 0);
        assert_int_equal(s.created_ms, revivals[i] ? given.created_ms : TIME_MS);
        assert_int_equal(s.keep_ms, revivals[i] ? given.keep_ms : 86400000);
    }
}

static void the_other_visibility_can_only_delete(void **state)
{
    struct bucket_settings public = given, s = present;
    (void)state;
    public.enc = DSDN_FILE_PLAIN;
    assert_false(apply(0, &public, &s) || apply(BUCKET_SET_ENC, &public, &s) || apply(0, &present, &public));
    assert_int_equal(s.enc, present.enc);
    assert_true(apply(BUCKET_SET_DELETED, &public, &s) && s.deleted);
}

static void readers_and_copies_have_limits(void **state)
{
    struct bucket_settings s = present;
    struct transaction *t;
    (void)state;
    for (s.reader_cnt = 0; s.reader_cnt < BUCKET_READERS_MAX - 1; s.reader_cnt++) s.readers[s.reader_cnt][1] = 1;
    assert_true(apply(BUCKET_ADD_READERS, &given, &s));
    assert_int_equal(s.reader_cnt, BUCKET_READERS_MAX);
    assert_memory_equal(s.readers[BUCKET_READERS_MAX - 1], given.readers[0], 32);
    for (s.copies = 0; s.copies <= 17; s.copies += 17)
        assert_int_equal(transaction_new(&(struct transaction_header){.which = 0}, &s, NULL, 0, &t, NULL), DSDN_E_USAGE);
}

static void a_record_is_read_whole_or_not_at_all(void **state)
{
    const struct transaction_header header = {
        .head = {1, [31] = 2}, .origin = 3, .serial = 4, .base = 5, .time_ms = 6, .flags = BUCKET_NO_RESCUE, .which = BUCKET_ADD_READERS};
    const struct bucket_entry entries[] = {{.key = bucket_key_of("a"), .kind = BUCKET_OBJECT}, {.key = bucket_key_of("bc"), .kind = BUCKET_DELETED}};
    const struct bucket_change changes[] = {{.entry = entries, .conditional = true, .expected = {7, 8, 0}}, {.entry = entries + 1}};
    struct transaction *made, *t;
    uint8_t record[1024] = {0};
    (void)state;
    assert_int_equal(transaction_new(&header, &given, changes, 2, &made, NULL), DSDN_OK);
    const size_t len = made->record.len;
    memcpy(record, made->record.bytes, len);
    free(made);
    for (size_t other = 0; other <= len + 1; other++)
        if (other != len) assert_int_equal(transaction_read((struct dsdn_view){record, other}, &t, NULL), DSDN_E_MALFORMED);
    assert_int_equal(transaction_read((struct dsdn_view){record, len}, &t, NULL), DSDN_OK);
    assert_memory_equal(&t->header, &header, offsetof(struct transaction_header, which) + sizeof header.which);
    assert_true(t->cnt == 2 && t->changes[0].conditional && !t->changes[1].conditional);
    assert_true(t->changes[0].expected_origin == 7 && t->changes[0].expected_serial == 8 && t->changes[1].key.len == 2);
    assert_memory_equal(t->changes[1].key.bytes, "bc", 2);
    free(t);
}

static void the_lengths_within_a_record_are_checked(void **state)
{
    (void)state;
    enum {
        HEADER = 77,
        DETAILS = 17 + sizeof(struct bucket_writer),
        KEY = BUCKET_RAW_KEY_MAX,
        VALUE = BUCKET_VALUE_MIN
    };
    static const struct {
        bool valid, details;
        uint8_t name, readers, writer_end;
        int extra;
        uint16_t key, value;
    } cases[] = {{true, false, 63, 0, 0, 0, KEY, VALUE},     {false, false, 64, 0, 0, 0, 1, VALUE},
                 {false, false, 0, 0, 0, -1, 1, VALUE},      {false, false, 4, 0, 0, -1, 1, VALUE},
                 {false, false, 4, 0, 0, 1, 1, VALUE},       {false, false, 4, 0, 0, 0, 0, VALUE},
                 {false, false, 4, 0, 0, 0, KEY + 1, VALUE}, {false, false, 4, 0, 0, 0, 1, VALUE - 1},
                 {true, true, 4, 63, 0, 0, 1, VALUE},        {false, true, 4, 64, 0, 0, 1, VALUE},
                 {false, true, 4, 0, 'x', 0, 1, VALUE},      {false, true, 4, 0, 0, -1, 1, VALUE},
                 {false, true, 4, 1, 0, -1, 1, VALUE},       {false, true, 4, 1, 0, 1, 1, VALUE}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        uint8_t record[8192] = {[67] = cases[i].details, [73] = 1, [HEADER + 1] = 3, cases[i].name};
        uint8_t *p = record + HEADER + 3 + cases[i].name;
        struct transaction *t;
        if (cases[i].details) {
            p += DETAILS;
            p[-2] = cases[i].writer_end;
            p[-1] = cases[i].readers;
        }
        p += 32 * cases[i].readers + cases[i].extra;
        dsdn_store32(record + 69, (uint32_t)(p - record - HEADER));
        dsdn_store16(p + 17, cases[i].key);
        dsdn_store32(p + 19, cases[i].value);
        p += 23 + cases[i].key + cases[i].value;
        if (transaction_read((struct dsdn_view){record, (size_t)(p - record)}, &t, NULL) !=
            (cases[i].valid ? 0 : DSDN_E_MALFORMED))
            fail_msg("case %zu", i);
        free(t);
    }
}

static void a_transaction_has_a_largest_size(void **state)
{
    (void)state;
    static char text[1 << 18];
    static struct bucket_change changes[TRANSACTION_MAX / sizeof text];
    const struct transaction_header header = {.serial = 1};
    struct bucket_entry e = {
        .kind = BUCKET_OBJECT, .attributes = &(struct bucket_attribute){"a", text}, .attribute_cnt = 1};
    struct transaction *t;
    memset(text, 'a', sizeof text - 1);
    for (size_t i = 0; i < sizeof changes / sizeof *changes; i++) changes[i].entry = &e;
    assert_int_equal(transaction_new(&header, &given, changes, 1, &t, NULL), DSDN_E_USAGE);
    e.key = bucket_key_of("k");
    assert_int_equal(transaction_new(&header, &given, changes, sizeof changes / sizeof *changes, &t, NULL),
                     DSDN_E_TOO_LARGE);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(only_the_named_setting_changes),
                                       cmocka_unit_test(a_deletion_ends_readers_and_writer_for_good),
                                       cmocka_unit_test(the_other_visibility_can_only_delete),
                                       cmocka_unit_test(readers_and_copies_have_limits),
                                       cmocka_unit_test(a_record_is_read_whole_or_not_at_all),
                                       cmocka_unit_test(the_lengths_within_a_record_are_checked),
                                       cmocka_unit_test(a_transaction_has_a_largest_size)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
