/* A journal: its bytes as journal.h spells them, what is cut off and what is refused, and each step's writes
 * and syncs in their order, whichever call is refused. */
#include "tests/support/io_calls.h"
#include "tests/support/store_util.h"

#include "sinks/publish/journal.h"

enum { HEADER = 64, RECORD = 20, MOST = 5, ROOM = 1000 };

static struct dsdn_journal *journal;
static char heard[ROOM]; /* payloads, each with a stop behind it */
static bool created;
static uint64_t cut;
static struct path file;

static int hear(void *self, const uint8_t *payload, size_t len, struct dsdn_error *error)
{
    size_t at = strlen(heard);
    (void)self;
    if (payload[0] == '!') return dsdn_fail(error, DSDN_E_MALFORMED, "no such record");
    snprintf(heard + at, sizeof heard - at, "%.*s.", (int)len, (const char *)payload);
    return DSDN_OK;
}

static const struct dsdn_journal_options options = {.io = &calls_io,
                                                    .path = file.text,
                                                    .kind = DSDN_JOURNAL_SIGNER,
                                                    .genesis = test_genesis_hash,
                                                    .payload_max = MOST,
                                                    .record = hear};

static void close_it(void)
{
    dsdn_journal_close(journal);
    journal = NULL;
}

static int open_it(struct dsdn_error *error)
{
    heard[0] = 0;
    file = sub(&calls.dir, "j");
    return dsdn_journal_open(&options, &journal, &created, &cut, error);
}

static int read_it(struct dsdn_error *error)
{
    heard[0] = 0;
    return dsdn_journal_read(&options, &cut, error);
}

/* In three parts, one of them empty. */
static int add(struct dsdn_journal *to, const char *text, struct dsdn_error *error)
{
    const uint8_t *bytes = (const uint8_t *)text;
    size_t len = strlen(text);
    return dsdn_journal_append(
        to, (struct dsdn_view[]){{bytes, len / 2}, {NULL, 0}, {bytes + len / 2, len - len / 2}}, 3, error);
}

static int begin(void **state)
{
    (void)state;
    calls.dir = scratch_make();
    file = sub(&calls.dir, "j");
    calls_begin(0);
    return 0;
}

static int end(void **state)
{
    (void)state;
    close_it();
    scratch_remove(&calls.dir);
    return calls.open;
}

/* ---- bytes, made here ---- */

static uint8_t made[ROOM];
static size_t made_len;

static void make_header(uint32_t kind, const uint8_t salt[8])
{
    memset(made, 0, sizeof made);
    memcpy(made, "DSDNJNL1", 8);
    dsdn_store32(made + 8, kind);
    memcpy(made + 16, test_genesis_hash, 32);
    memcpy(made + 48, salt, 8);
    dsdn_store32(made + 60, dsdn_crc32c(0, made, 60));
    made_len = HEADER;
}

/* Returns where it begins. */
static size_t make_record(const char *text, uint64_t durable)
{
    uint8_t *at = made + made_len;
    size_t len = strlen(text);
    memcpy(at, "DSJR", 4);
    dsdn_store32(at + 4, (uint32_t)len);
    dsdn_store64(at + 8, durable);
    memcpy(at + RECORD, text, len);
    dsdn_store32(at + 16, dsdn_crc32c(dsdn_crc32c(dsdn_crc32c(0, made + 48, 8), at + 4, 12), text, len));
    made_len += RECORD
    +len;
    return (size_t)(at - made);
}

static void make_one(void)
{
    make_header(DSDN_JOURNAL_SIGNER, (const uint8_t *)"any salt");
    make_record("one", HEADER);
}

static int open_made(struct dsdn_error *error)
{
    close_it();
    spew(file.text, made, made_len);
    return open_it(error);
}

static void file_is_made(void)
{
    size_t len;
    uint8_t *bytes = slurp(file.text, &len);
    assert_int_equal(len, made_len);
    assert_memory_equal(bytes, made, len);
    assert_int_equal(dsdn_journal_bytes(journal), len);
    free(bytes);
}

static void salt_of_file(uint8_t salt[8])
{
    size_t len;
    uint8_t *bytes = slurp(file.text, &len);
    memcpy(salt, bytes + 48, 8);
    free(bytes);
}

static int write_live(void *self, struct dsdn_journal *to, struct dsdn_error *error)
{
    (void)self;
    return add(to, "live", error);
}

static int rewrite(struct dsdn_error *error)
{
    return dsdn_journal_rewrite(journal, write_live, NULL, error);
}

/* Each record says how much was synced when it was written: no more, or a crash looks like damage; no less,
 * or damage looks like a crash. */
static void bytes(void **state)
{
    uint8_t salt[8], other[8];
    (void)state;
    must(open_it(test_error()));
    assert_true(created && dsdn_journal_synced(journal));
    salt_of_file(salt);
    make_header(DSDN_JOURNAL_SIGNER, salt);
    for (int life = 0; life < 3; life++) {
        for (int round = 0; round < 2; round++) {
            uint64_t durable = made_len;
            must(add(journal, "1", test_error()));
            assert_int_equal(add(journal, "", NULL), DSDN_E_TOO_LARGE);
            assert_int_equal(add(journal, "123456", NULL), DSDN_E_TOO_LARGE);
            must(add(journal, "12345", test_error()));
            assert_false(dsdn_journal_synced(journal));
            must(dsdn_journal_sync(journal, test_error()));
            assert_true(dsdn_journal_synced(journal));
            make_record("1", durable);
            make_record("12345", durable);
        }
        file_is_made();
        if (life) {
            must(rewrite(test_error()));
            dsdn_store64(salt, dsdn_load64(salt) + 1);
            make_header(DSDN_JOURNAL_SIGNER, salt);
            make_record("live", HEADER);
            continue;
        }
        close_it();
        must(open_it(test_error()));
        assert_true(!created && !cut);
        assert_string_equal(heard, "1.12345.1.12345.");
    }
    struct dsdn_journal *second;
    assert_int_equal(dsdn_journal_open(&options, &second, &created, &cut, NULL), DSDN_E_LOCKED);
    assert_null(second);
    close_it();
    assert_int_equal(unlink(file.text), 0);
    must(open_it(test_error()));
    salt_of_file(other);
    assert_memory_not_equal(salt, other, 8);
}

static void torn_at_each_byte(void **state)
{
    (void)state;
    for (size_t len = 0; len <= RECORD + MOST; len++) {
        bool whole = len == RECORD
        +MOST;
        make_one();
        size_t at = make_record("three", made_len);
        made_len = at + len;
        close_it();
        spew(file.text, made, made_len);
        for (int opened = 0; opened < 2; opened++) {
            must((opened ? open_it : read_it)(test_error()));
            assert_string_equal(heard, whole ? "one.three." : "one.");
            assert_int_equal(cut, whole ? 0 : len);
        }
        if (!whole) made_len = at;
        file_is_made();
    }
}

/* A record that is not whole is damage if one behind it says that any of it was durable, and else the end. */
static void damaged_at_each_byte(void **state)
{
    enum { AT = HEADER + RECORD + 3, BEHIND = AT + RECORD + 1 };
    static const struct {
        uint64_t says;
        const char *payload;
        bool whole;
        int rc;
    } rows[] = {{AT, "3", true, DSDN_OK},
                {AT + 1, "3", true, DSDN_E_CHECKSUM},
                {BEHIND, "3", true, DSDN_E_CHECKSUM},
                {BEHIND, "three", true, DSDN_E_CHECKSUM},
                {BEHIND + 1, "3", true, DSDN_OK}, /* no record can say so of itself */
                {BEHIND, "3", false, DSDN_OK},
                {BEHIND, "longer", true, DSDN_OK},
                {BEHIND, "", true, DSDN_OK}};
    (void)state;
    for (size_t row = 0; row < sizeof rows / sizeof *rows; row++)
        for (size_t i = AT; i < BEHIND; i++) {
            struct dsdn_error error = DSDN_ERROR_INIT;
            make_one();
            make_record("2", AT);
            make_record(rows[row].payload, rows[row].says);
            made[i] ^= 1;
            if (!rows[row].whole && i % 2) made[BEHIND + 16] ^= 1;
            if (!rows[row].whole && !(i % 2)) made_len--;
            if (open_made(&error) != rows[row].rc) fail_msg("row %zu, byte %zu: %s", row, i, error.message);
            assert_int_equal(rows[row].rc ? error.offset : made_len - cut, AT);
            assert_string_equal(heard, "one.");
        }
}

static int write_two(void *self, struct dsdn_journal *to, struct dsdn_error *error)
{
    (void)self;
    int rc = add(to, "one", error);
    return rc ? rc : add(to, "two", error);
}

/* A crash cannot tear a rewritten file, because it is synced before it gets its name. */
static void damage_after_a_rewrite_is_not_cut_off(void **state)
{
    (void)state;
    must(open_it(test_error()));
    must(dsdn_journal_rewrite(journal, write_two, NULL, test_error()));
    close_it();
    int fd = open(file.text, O_WRONLY);
    assert_int_equal(pwrite(fd, "x", 1, HEADER + RECORD), 1);
    close(fd);
    assert_int_equal(open_it(NULL), DSDN_E_CHECKSUM);
}

static int read_on(struct dsdn_journal_place *place)
{
    heard[0] = 0;
    return dsdn_journal_read_on(&options, place, &cut, NULL);
}

static void a_reader_goes_on_in_the_same_file_only(void **state)
{
    struct dsdn_journal_place place = {0};
    (void)state;
    make_one();
    const size_t second = make_record("two", HEADER);
    spew(file.text, made, made_len - 1);
    must(read_on(&place));
    assert_string_equal(heard, "one.");
    spew(file.text, made, made_len);
    must(read_on(&place));
    assert_string_equal(heard, "two.");
    must(read_on(&place));
    assert_string_equal(heard, "");

    made_len = second;
    spew(file.text, made, made_len);
    assert_int_equal(read_on(&place), DSDN_E_ROLLED_BACK);
    make_record("TWO", HEADER);
    make_record("more", HEADER);
    spew(file.text, made, made_len);
    assert_int_equal(read_on(&place), DSDN_E_ROLLED_BACK);
    assert_string_equal(heard, "");

    must(open_it(test_error()));
    must(dsdn_journal_rewrite(journal, write_two, NULL, test_error()));
    place = (struct dsdn_journal_place){0};
    must(read_on(&place));
    must(dsdn_journal_rewrite(journal, write_two, NULL, test_error()));
    assert_int_equal(read_on(&place), DSDN_E_ROLLED_BACK);
}

static void what_is_refused(void **state)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    (void)state;
    assert_int_equal(read_it(NULL), DSDN_E_NOT_FOUND);
    for (size_t i = 0; i < HEADER; i++) {
        make_one();
        made[i] ^= 1;
        assert_int_equal(open_made(NULL), i < 8 ? DSDN_E_FORMAT : DSDN_E_CHECKSUM);
        assert_int_equal(read_it(NULL), i < 8 ? DSDN_E_FORMAT : DSDN_E_CHECKSUM);
    }
    for (uint32_t kind = DSDN_JOURNAL_SIGNER - 1; kind <= DSDN_JOURNAL_SIGNER + 1; kind += 2) {
        make_header(kind, (const uint8_t *)"any salt");
        assert_int_equal(open_made(NULL), DSDN_E_FORMAT);
    }
    make_one();
    size_t at = make_record("!", HEADER);
    make_record("more", HEADER);
    assert_int_equal(open_made(&error), DSDN_E_MALFORMED);
    assert_int_equal(error.offset, at);
    assert_int_equal(read_it(NULL), DSDN_E_MALFORMED);
    assert_string_equal(heard, "one.");
    make_one();
    make_record("longer", HEADER);
    must(open_made(test_error()));
    assert_int_equal(cut, RECORD + MOST + 1);
    /* More than one sync can leave behind. */
    assert_int_equal(truncate(file.text, HEADER + RECORD + 3 + (256 << 20) + MOST + 1), 0);
    close_it();
    assert_int_equal(open_it(NULL), DSDN_E_CHECKSUM);
}

/* ---- steps ---- */

static void torn(void)
{
    file = sub(&calls.dir, "j");
    make_one();
    make_record("two", made_len);
    make_record("three", made_len);
    spew(file.text, made, made_len - 1);
}

static void in_use(void)
{
    torn();
    must(open_it(test_error()));
}

static void unsynced(void)
{
    in_use();
    must(add(journal, "new", test_error()));
}

static int append(struct dsdn_error *error)
{
    return add(journal, "new", error);
}

static int sync_it(struct dsdn_error *error)
{
    return dsdn_journal_sync(journal, error);
}

static void opened(const struct calls_step *step, int rc)
{
    assert_true(!rc || !journal);
    close_it();
    must(open_it(test_error()));
    assert_string_equal(heard, step->before ? "one.two." : "");
    close_it();
}

/* Behind a sync that failed nobody knows what the disk has, and nothing more is written.  Behind anything
 * else the journal goes on as it was. */
static void written(const struct calls_step *step, int rc)
{
    bool shut = strcmp(calls.refused, "sync j") == 0 || calls_refused("names");
    bool replaced = step->act == rewrite && (!rc || shut);
    bool longer = step->before == unsynced || (step->act == append && !rc);
    int (*const writes[])(struct dsdn_error *) = {append, sync_it, rewrite};
    char expected[ROOM];
    calls_begin(0);
    for (size_t i = 0; shut && i < sizeof writes / sizeof *writes; i++) {
        struct dsdn_error error = DSDN_ERROR_INIT;
        assert_int_equal(writes[i](&error), rc);
        assert_int_equal(error.code, rc);
        assert_int_equal(calls.cnt, 0);
    }
    if (!shut) must(add(journal, "last", test_error()));
    close_it();
    must(open_it(test_error()));
    snprintf(expected, sizeof expected, "%s%s%s", replaced ? "live." : "one.two.",
             longer && !replaced ? "new." : "", shut ? "" : "last.");
    assert_string_equal(heard, expected);
    close_it();
}

static void steps(void **state)
{
    /* clang-format off */
    static const struct calls_step all[] = {
        {"create", NULL, open_it,
         "make j.tmp, write j.tmp, sync j.tmp, rename j.tmp, names ., lock j, cut j, sync j, names .", opened, {0}},
        {"open", torn, open_it, "lock j, cut j, write j, sync j, names .", opened, {0}},
        {"read", torn, read_it, "", opened, {0}},
        {"append", in_use, append, "write j", written, {0}},
        {"sync", unsynced, sync_it, "sync j", written, {0}},
        {"nothing to sync", in_use, sync_it, "", written, {0}},
        {"rewrite", unsynced, rewrite,
         "make j.new, lock j.new, write j.new, sync j.new, rename j.new, names .", written, {0}},
    };
    /* clang-format on */
    (void)state;
    CALLS_SWEEP(all);
}

int main(void)
{
#define CASE(f) cmocka_unit_test_setup_teardown(f, begin, end)
    const struct CMUnitTest tests[] = {CASE(bytes),
                                       CASE(torn_at_each_byte),
                                       CASE(damaged_at_each_byte),
                                       CASE(damage_after_a_rewrite_is_not_cut_off),
                                       CASE(a_reader_goes_on_in_the_same_file_only),
                                       CASE(what_is_refused),
                                       cmocka_unit_test(steps)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
