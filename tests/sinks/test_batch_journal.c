/* The journal of a ledger's batches: what a copy takes, replaces and refuses, and what a loss of power
 * leaves. */
#include "tests/support/io_fault.h"

#include "sinks/publish/batch_journal.h"
#include "tests/support/scratch.h"

#include <sys/stat.h>

static const uint8_t genesis_hash[32] = {7};

enum { LAG = 10 };

static struct {
    struct path dir, path;
    struct fault *disk;
    struct dsdn_batch_journal *journal;
    struct dsdn_header header; /* of the next records, apart from their sequence and genesis */
} t;

static void open_journal(void)
{
    assert_int_equal(dsdn_batch_journal_open(&t.disk->io, t.path.text, genesis_hash, &t.journal, NULL), 0);
}

static void lose_power(void)
{
    uint64_t seed = 1;
    dsdn_batch_journal_close(t.journal);
    fault_power_loss(t.disk, LOSE_ALL, &seed);
    open_journal();
}

static int set_up(void **state)
{
    (void)state;
    t.dir = scratch_make();
    t.path = sub(&t.dir, "batches");
    t.disk = fault_new();
    t.header = (struct dsdn_header){};
    open_journal();
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    dsdn_batch_journal_close(t.journal);
    fault_free(t.disk);
    scratch_remove(&t.dir);
    return 0;
}

/* Its bundles are `len` times this letter.  Valid until the next call. */
static struct dsdn_view record(enum dsdn_batch_record_kind kind, uint64_t sequence, uint32_t part,
                               char letter, size_t len)
{
    static uint8_t bytes[DSDN_BATCH_RECORD_MAX];
    struct dsdn_header header = t.header;
    header.sequence = sequence;
    const size_t bundles_at = DSDN_BATCH_RECORD_HEAD + (kind == DSDN_BATCH_GROUP ? 0 : DSDN_BATCH_FIXED_LEN);
    memset(bytes, 0, bundles_at);
    bytes[0] = (uint8_t)kind;
    dsdn_store64(bytes + 1, sequence);
    dsdn_store32(bytes + 9, part);
    memcpy(header.genesis, genesis_hash, 32);
    dsdn_header_encode(&header, bytes + DSDN_BATCH_RECORD_HEAD);
    memset(bytes + bundles_at, letter, len);
    return (struct dsdn_view){bytes, bundles_at + len};
}

static int try_add(enum dsdn_batch_record_kind kind, uint64_t sequence, uint32_t part, char letter)
{
    return dsdn_batch_journal_add(t.journal, record(kind, sequence, part, letter, 1), LAG, NULL);
}

static void stand_on(uint64_t sequence)
{
    struct dsdn_journal_batch parent;
    assert_true(dsdn_batch_journal_find(t.journal, sequence, &parent));
    dsdn_journal_batch_hash(&parent, t.header.prev);
}

static void add_two_batches(void)
{
    assert_int_equal(try_add(DSDN_BATCH_OPEN, 5, 0, 'a'), 0);
    assert_int_equal(try_add(DSDN_BATCH_GROUP, 5, 1, 'b'), 0);
    assert_int_equal(try_add(DSDN_BATCH_CLOSE, 5, 2, 'c'), 0);
    stand_on(5);
    assert_int_equal(try_add(DSDN_BATCH_OPEN, 6, 0, 'd'), 0);
    memset(t.header.prev, 0, 32);
    assert_int_equal(try_add(DSDN_BATCH_GROUP, 6, 1, 'e'), 0);
}

static const char *letters(void)
{
    static char text[16];
    size_t len = 0;
    for (const struct dsdn_batch_record *r = dsdn_batch_journal_after(t.journal, 0); r;
         r = dsdn_batch_journal_after(t.journal, r->number))
        text[len++] = (char)r->bundles.bytes[0];
    text[len] = 0;
    return text;
}

static void sending_everything_again_changes_nothing(void **state)
{
    (void)state;
    add_two_batches();
    assert_int_equal(try_add(DSDN_BATCH_OPEN, 4, 0, 'x'), 0);
    assert_int_equal(try_add(DSDN_BATCH_GROUP, 4, 1, 'x'), 0);
    assert_int_equal(try_add(DSDN_BATCH_OPEN, 5, 0, 'a'), 0);
    assert_string_equal(letters(), "abcde");
    add_two_batches();
    assert_int_equal(dsdn_batch_journal_end(t.journal), 5);
}

static void a_record_that_can_still_count_is_never_replaced(void **state)
{
    (void)state;
    add_two_batches();
    assert_int_equal(try_add(DSDN_BATCH_GROUP, 6, 1, 'x'), DSDN_E_LOCKED);
    assert_int_equal(try_add(DSDN_BATCH_CLOSE, 6, 1, 'x'), DSDN_E_LOCKED);
    assert_int_equal(try_add(DSDN_BATCH_CLOSE, 5, 2, 'x'), DSDN_E_LOCKED);
    t.header.origin.height = LAG;
    assert_int_equal(try_add(DSDN_BATCH_OPEN, 5, 0, 'x'), DSDN_E_LOCKED);
    stand_on(5);
    assert_int_equal(try_add(DSDN_BATCH_OPEN, 6, 0, 'x'), DSDN_E_LOCKED);
    assert_string_equal(letters(), "abcde");
}

static void a_batch_is_replaced_when_it_has_expired_or_lost(void **state)
{
    (void)state;
    add_two_batches();
    t.header.origin.height = 1; /* and another parent */
    assert_int_equal(try_add(DSDN_BATCH_OPEN, 6, 0, 'x'), 0);
    assert_string_equal(letters(), "abcx");
    t.header.origin.height += LAG + 1;
    assert_int_equal(try_add(DSDN_BATCH_OPEN, 6, 0, 'y'), 0);
    assert_string_equal(letters(), "abcy");
    t.header.origin.height = 0;
    assert_int_equal(try_add(DSDN_BATCH_OPEN, 6, 0, 'd'), DSDN_E_LOCKED);
}

/* The link was down from the middle of batch 6 until batch 7 was final. */
static void the_rest_of_an_old_batch_does_not_remove_newer_ones(void **state)
{
    (void)state;
    add_two_batches();
    assert_int_equal(try_add(DSDN_BATCH_OPEN, 8, 0, 'f'), 0);
    assert_int_equal(try_add(DSDN_BATCH_GROUP, 6, 2, 'x'), 0);
    assert_int_equal(try_add(DSDN_BATCH_CLOSE, 6, 3, 'x'), 0);
    assert_string_equal(letters(), "abcdef");
}

static void a_later_epoch_replaces_all_from_its_place_on(void **state)
{
    (void)state;
    struct dsdn_journal_batch batch;
    struct dsdn_buffer joined = {0};
    add_two_batches();
    t.header.committee_epoch = 1;
    assert_int_equal(try_add(DSDN_BATCH_CLOSE, 5, 1, 'x'), 0);
    assert_int_equal(dsdn_batch_journal_sync(t.journal, NULL), 0);
    lose_power();
    assert_string_equal(letters(), "ax");
    assert_false(dsdn_batch_journal_find(t.journal, 6, &batch));
    assert_true(dsdn_batch_journal_find(t.journal, 5, &batch) && batch.is_closed);
    assert_int_equal(dsdn_journal_batch_join(&batch, &joined, NULL), 0);
    assert_int_equal(joined.len, DSDN_BATCH_FIXED_LEN + 2);
    assert_memory_equal(joined.bytes + DSDN_BATCH_FIXED_LEN, "ax", 2);
    dsdn_buffer_free(&joined);
}

static void a_bad_record_is_refused_and_replaces_nothing(void **state)
{
    (void)state;
    add_two_batches();
    assert_int_equal(try_add(DSDN_BATCH_GROUP, 6, 3, 'x'), DSDN_E_CHAIN);
    assert_int_equal(try_add(DSDN_BATCH_GROUP, 5, 3, 'x'), DSDN_E_CHAIN);
    assert_int_equal(try_add(DSDN_BATCH_GROUP, 7, 1, 'x'), DSDN_E_CHAIN);
    assert_int_equal(try_add(DSDN_BATCH_GROUP, 5, 0, 'x'), DSDN_E_MALFORMED);
    assert_int_equal(try_add(DSDN_BATCH_OPEN, 5, 1, 'x'), DSDN_E_MALFORMED);
    assert_int_equal(try_add(4, 5, 0, 'x'), DSDN_E_MALFORMED);
    for (size_t len = 0; len < DSDN_BATCH_RECORD_HEAD + DSDN_BATCH_FIXED_LEN; len++) {
        const struct dsdn_view cut = {record(DSDN_BATCH_CLOSE, 5, 0, 'x', 1).bytes, len};
        assert_int_equal(dsdn_batch_journal_add(t.journal, cut, LAG, NULL), DSDN_E_MALFORMED);
    }
    assert_string_equal(letters(), "abcde");
}

static void what_is_synced_survives_a_loss_of_power(void **state)
{
    (void)state;
    add_two_batches();
    assert_int_equal(dsdn_batch_journal_synced(t.journal), 0);
    assert_int_equal(dsdn_batch_journal_sync(t.journal, NULL), 0);
    assert_int_equal(try_add(DSDN_BATCH_GROUP, 6, 2, 'f'), 0);
    assert_int_equal(dsdn_batch_journal_synced(t.journal), 5);
    lose_power();
    assert_string_equal(letters(), "abcde");
}

static void final_batches_leave_the_file(void **state)
{
    (void)state;
    struct stat file;
    for (uint64_t sequence = 0; sequence < 3; sequence++)
        assert_int_equal(
            dsdn_batch_journal_add(t.journal, record(DSDN_BATCH_CLOSE, sequence, 0, 'x', 3 << 20), LAG, NULL),
            0);
    add_two_batches();
    assert_int_equal(dsdn_batch_journal_final(t.journal, 6, NULL), 0);
    assert_int_equal(try_add(DSDN_BATCH_CLOSE, 5, 0, 'x'), 0);
    assert_int_equal(try_add(DSDN_BATCH_GROUP, 6, 2, 'f'), 0);
    assert_int_equal(dsdn_batch_journal_sync(t.journal, NULL), 0);
    lose_power();
    assert_string_equal(letters(), "def");
    assert_true(stat(t.path.text, &file) == 0 && file.st_size < 1024);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(sending_everything_again_changes_nothing),
        TEST(a_record_that_can_still_count_is_never_replaced),
        TEST(a_batch_is_replaced_when_it_has_expired_or_lost),
        TEST(the_rest_of_an_old_batch_does_not_remove_newer_ones),
        TEST(a_later_epoch_replaces_all_from_its_place_on),
        TEST(a_bad_record_is_refused_and_replaces_nothing),
        TEST(what_is_synced_survives_a_loss_of_power),
        TEST(final_batches_leave_the_file),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
