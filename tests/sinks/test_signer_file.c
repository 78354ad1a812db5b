/* link: --wrap=dsdn_genuine_certificate */
/* What the signer's lock and the shelf of certificates have on the disk: synced before anybody hears of it,
 * whichever call is refused; and whole when the file was written anew. */
#include "tests/support/io_calls.h"
#include "tests/support/store_util.h"
#include "tests/support/genuine_wrap.h"

#include "log/fallback_message.h"
#include "sinks/fallback/outage.h"
#include "sinks/publish/journal.h"

enum { LAG = 60, ORIGIN = 1000, MIB = 1 << 20, RECORD = DSDN_JOURNAL_RECORD_LEN, SHORT = 200 };

#define CREATED   "make f.tmp, write f.tmp, sync f.tmp, rename f.tmp, names ., lock f, cut f, sync f, names ."
#define REWRITTEN "make f.new, lock f.new, write f.new, sync f.new, rename f.new, names ."

static struct dsdn_sign_key key;
static struct dsdn_signer_file *signer;
static struct dsdn_signer_report report;
static struct dsdn_shelf *shelf;
static enum dsdn_signer_answer answer;
static uint8_t signature[64];

static void close_all(void)
{
    dsdn_signer_close(signer);
    dsdn_shelf_close(shelf);
    signer = NULL;
    shelf = NULL;
}

static int open_signer(struct dsdn_error *error)
{
    static struct path file;
    struct dsdn_signer_options options = {
        .io = &calls_io, .path = file.text, .genesis = test_genesis_hash, .key = &key};
    close_all();
    file = sub(&calls.dir, "f");
    return dsdn_signer_open(&options, &signer, &report, error);
}

static void start(void)
{
    must(open_signer(test_error()));
}

static int begin(void **state)
{
    (void)state;
    calls.dir = scratch_make();
    calls_begin(0);
    return 0;
}

static int end(void **state)
{
    (void)state;
    close_all();
    scratch_remove(&calls.dir);
    return calls.open;
}

static uint64_t file_len(void)
{
    struct stat status;
    assert_int_equal(stat(sub(&calls.dir, "f").text, &status), 0);
    return (uint64_t)status.st_size;
}

static struct dsdn_header header_of(uint64_t sequence, uint64_t origin)
{
    struct dsdn_header header = {.sequence = sequence, .time_ms = 5, .origin = {.height = origin}};
    memcpy(header.genesis, test_genesis_hash, 32);
    memcpy(header.publisher, key.public_key, 32);
    return header;
}

/* Only an empty body has the right hash.  Valid until the next call. */
static const struct dsdn_batch *batch_with(struct dsdn_header header, uint32_t body_len)
{
    static uint8_t bytes[DSDN_BATCH_LIMIT];
    static struct dsdn_batch batch;
    header.body_len = body_len;
    header.bundle_count = body_len != 0;
    uint8_t digest[32];
    if (!body_len) dsdn_body_hash(bytes, 0, header.body_hash);
    dsdn_header_encode(&header, bytes);
    dsdn_batch_message(bytes, digest);
    dsdn_sign(&key, digest, bytes + DSDN_HEADER_LEN);
    batch = (struct dsdn_batch){.header = header, .bytes = bytes, .len = DSDN_BATCH_FIXED_LEN + body_len};
    dsdn_batch_hash(bytes, batch.hash);
    return &batch;
}

static const struct dsdn_batch *batch_of(uint64_t sequence, uint32_t body_len)
{
    return batch_with(header_of(sequence, ORIGIN), body_len);
}

static enum dsdn_signer_answer hold(const struct dsdn_batch *batch)
{
    must(dsdn_signer_hold(signer, batch, UINT64_MAX, LAG, &answer, test_error()));
    return answer;
}

#define lock(sequence, body_len) assert_int_equal(hold(batch_of(sequence, body_len)), DSDN_SIGN_LOCK)

static void is_locked(uint64_t sequence, uint32_t body_len, bool kept)
{
    const struct dsdn_batch *batch = batch_of(sequence, body_len);
    const struct dsdn_signed *lock = dsdn_signer_find(signer, sequence);
    assert_non_null(lock);
    assert_memory_equal(lock->lock.hash, batch->hash, 32);
    assert_int_equal(lock->len, kept ? batch->len : 0);
    assert_int_equal(lock->bytes != NULL, kept);
    if (kept) assert_memory_equal(lock->bytes, batch->bytes, batch->len);
}

/* ---- steps of the signer ---- */

static int sign_0(struct dsdn_error *error)
{
    struct dsdn_batch_builder *builder = dsdn_batch_builder_new();
    struct dsdn_header header = header_of(0, ORIGIN);
    struct dsdn_view batch = {signature, 1};
    answer = DSDN_SIGN_LOCK;
    int rc = dsdn_signer_sign(signer, builder, &header, ORIGIN, LAG, &answer, &batch, error);
    assert_int_equal(batch.len, rc ? 0 : DSDN_BATCH_FIXED_LEN);
    assert_int_equal(answer == DSDN_SIGN_REFUSE, rc != 0);
    dsdn_batch_builder_free(builder);
    return rc;
}

static int hold_0(struct dsdn_error *error)
{
    answer = DSDN_SIGN_LOCK;
    int rc = dsdn_signer_hold(signer, batch_of(0, 0), ORIGIN, LAG, &answer, error);
    assert_int_equal(answer == DSDN_SIGN_REFUSE, rc != 0);
    return rc;
}

/* What it hands out is a signature for this very batch, or nothing. */
static int vouch(const struct dsdn_batch *batch, struct dsdn_error *error)
{
    static const struct dsdn_signer_facts silent = {.primary_live = true};
    uint8_t digest[32];
    memset(signature, 0, sizeof signature);
    int rc = dsdn_signer_vouch(signer, batch, 7, &silent, &answer, signature, error);
    dsdn_certificate_message(test_genesis_hash, 7, batch->header.sequence, batch->hash, digest);
    assert_true(rc || answer == DSDN_SIGN_REFUSE ? dsdn_zero32(signature)
                                                 : dsdn_verify(NULL, key.public_key, digest, signature));
    return rc;
}

static int vouch_0(struct dsdn_error *error)
{
    return vouch(batch_of(0, 0), error);
}

static int begins(struct dsdn_error *error)
{
    int rc = dsdn_signer_begins(signer, error);
    assert_int_equal(dsdn_signer_fresh(signer), rc != 0);
    return rc;
}

static int settle_1(struct dsdn_error *error)
{
    return dsdn_signer_settled(signer, 1, error);
}

static void held(void)
{
    start();
    must(hold_0(test_error()));
}

static void begun(void)
{
    start();
    must(begins(test_error()));
}

static void signed_once(void)
{
    start();
    must(sign_0(test_error()));
}

enum { END, FLOOR, FRESH };

static void signer_after(const struct calls_step *step, int rc)
{
    if (rc && signer && step->before == start) assert_null(dsdn_signer_find(signer, 0));
    start();
    if (rc) must(step->act(test_error()));
    for (int life = 0; life < 3; life++) { /* a restart alone changes nothing */
        start();
        assert_int_equal(dsdn_signer_end(signer), step->numbers[END]);
        assert_int_equal(dsdn_signer_floor(signer), step->numbers[FLOOR]);
        assert_int_equal(report.fresh, step->numbers[FRESH]);
    }
    close_all();
}

static void signer_steps(void **state)
{
    static const struct calls_step steps[] = {
        {"create", NULL, open_signer, CREATED ", write f, sync f", signer_after, {0, 0, true}},
        {"begin", start, begins, "write f, sync f", signer_after, {0, 0, false}},
        {"begin again", begun, begins, "", signer_after, {0, 0, false}},
        {"sign", start, sign_0, "write f, sync f", signer_after, {1, 0, false}},
        {"sign again", signed_once, sign_0, "", signer_after, {1, 0, false}},
        {"hold", start, hold_0, "write f, sync f", signer_after, {1, 0, false}},
        {"vouch", start, vouch_0, "write f, sync f", signer_after, {1, 0, false}},
        {"vouch again", held, vouch_0, "", signer_after, {1, 0, false}},
        {"settle", held, settle_1, "write f", signer_after, {0, 1, false}},
    };
    (void)state;
    CALLS_SWEEP(steps);
}

/* ---- a file that is written anew ---- */

/* Sequence 0 is about to settle, 1 is certified, nothing was signed for 2, and 3 is kept.  The file will be
 * so many bytes longer than it may be: 8 MiB, and twice what lives. */
static void swollen(uint32_t by)
{
    enum { LIVE = 64 + RECORD + 1 + DSDN_HEADER_LEN + RECORD + 1 + DSDN_BATCH_FIXED_LEN + SHORT };
    enum { HOLE = RECORD + 1 + DSDN_HEADER_LEN, LONGEST = DSDN_BATCH_LIMIT - DSDN_BATCH_FIXED_LEN };
    start();
    lock(1, SHORT);
    lock(3, SHORT);
    dsdn_signer_certified(signer, 1);
    dsdn_signer_certified(signer, 2);
    assert_int_equal(hold(batch_with(header_of(0, 1), LONGEST)), DSDN_SIGN_LOCK);
    assert_int_equal(hold(batch_with(header_of(0, 100), LONGEST / 2)), DSDN_SIGN_LOCK);
    uint64_t rest = 8 * MIB + 2 * (LIVE + HOLE) + by - file_len();
    lock(0, (uint32_t)(rest - (RECORD + 9) - (RECORD + 1 + DSDN_BATCH_FIXED_LEN)));
}

static void rewritten(void **state)
{
    (void)state;
    swollen(0);
    calls_begin(0);
    must(settle_1(test_error()));
    assert_string_equal(calls.done, "write f");
    close_all();
    assert_int_equal(unlink(sub(&calls.dir, "f").text), 0);
    swollen(1);
    calls_begin(0);
    must(settle_1(test_error()));
    assert_string_equal(calls.done, "write f, " REWRITTEN);
    for (int life = 0; life < 2; life++) {
        assert_int_equal(dsdn_signer_floor(signer), 1);
        assert_false(dsdn_signer_fresh(signer));
        is_locked(1, SHORT, false);
        assert_null(dsdn_signer_find(signer, 2));
        is_locked(3, SHORT, true);
        assert_int_equal(hold(batch_of(1, SHORT + 1)), DSDN_SIGN_REFUSE);
        start();
    }
    assert_int_equal(report.locks, 2);
}

/* Whichever call of it fails, the old file stays; and a new one without any lock is not taken for fresh. */
static void rewriting_fails(void **state)
{
    enum { FAR = 100 };
    (void)state;
    start();
    lock(FAR, SHORT);
    lock(FAR + 1, SHORT);
    lock(FAR + 2, SHORT);
    dsdn_signer_certified(signer, FAR + 1);
    for (uint64_t origin = 0; origin < 300; origin += 100)
        assert_int_equal(hold(batch_with(header_of(0, origin), 3 * MIB)), DSDN_SIGN_LOCK);
    uint64_t long_len = file_len();
    for (unsigned at = 1; at <= 10; at++) {
        calls_begin(at);
        assert_int_equal(dsdn_signer_settled(signer, at, NULL), DSDN_E_IO);
        assert_true(file_len() >= long_len && !calls.changes);
    }
    assert_string_equal(calls.refused, "rename f.new");
    calls_begin(0);
    must(dsdn_signer_settled(signer, FAR + 3, test_error()));
    assert_int_equal(file_len(), 64 + RECORD + 9);
    start();
    assert_false(report.fresh);
    assert_int_equal(dsdn_signer_floor(signer), FAR + 3);
}

/* ---- what is signed, and what is not ---- */

static void far_apart(void **state)
{
    enum { FIRST = 5000, MOST = 1048576 };
    static const uint64_t places[] = {0, 63, 64, 65, 128, 1000};
    (void)state;
    start();
    must(dsdn_signer_settled(signer, FIRST, test_error()));
    for (size_t i = 0; i < sizeof places / sizeof *places; i++) lock(FIRST + places[i], SHORT);
    assert_int_equal(dsdn_signer_hold(signer, batch_of(FIRST + MOST, 0), 0, LAG, &answer, NULL),
                     DSDN_E_CHAIN);
    assert_int_equal(vouch(batch_of(FIRST + MOST, 0), NULL), DSDN_E_CHAIN);
    calls.fail_on = "write f";
    assert_int_equal(dsdn_signer_hold(signer, batch_of(FIRST + 1002, 0), 0, LAG, &answer, NULL), DSDN_E_IO);
    for (size_t first = 0; first < sizeof places / sizeof *places; first++) {
        must(dsdn_signer_settled(signer, FIRST + places[first], test_error()));
        assert_int_equal(dsdn_signer_end(signer), FIRST + 1001);
        assert_int_equal(hold(batch_of(FIRST + places[first] - 1, 0)), DSDN_SIGN_REFUSE);
        must(vouch(batch_of(FIRST + places[first] - 1, 0), test_error()));
        assert_int_equal(answer, DSDN_SIGN_REFUSE);
        if (first % 2) start();
        for (size_t i = first; i < sizeof places / sizeof *places; i++)
            is_locked(FIRST + places[i], SHORT, true);
    }
}

/* Behind a batch a witness may sign a takeover, and then nothing more, also when it was restarted. */
static void one_takeover(void **state)
{
    struct dsdn_header header = header_of(0, ORIGIN);
    (void)state;
    start();
    must(vouch_0(test_error()));
    memset(header.publisher, 0, 32);
    for (int i = 0; i < 3; i++, header.time_ms++) {
        must(vouch(batch_with(header, 0), test_error()));
        assert_int_equal(answer, i ? DSDN_SIGN_REFUSE : DSDN_SIGN_LOCK);
        if (i) start();
    }
}

static void certified(void **state)
{
    uint8_t blob[1024] = "DSDC";
    size_t at = 4 + dsdn_certificate_encode(0, (const uint8_t *[]){signature}, 1, blob + 4, sizeof blob - 4);
    (void)state;
    start();
    for (uint64_t sequence = 0; sequence < 2; sequence++) {
        const struct dsdn_batch *batch = batch_of(sequence, 0);
        memcpy(blob + at, batch->bytes, batch->len);
        dsdn_signer_saw(signer, NULL, blob, at + batch->len, ORIGIN + 1, 5, LAG); /* not signed here */
        lock(sequence, 0);
        assert_true(dsdn_signer_allows(signer, sequence, 2 * ORIGIN, 2 * ORIGIN, LAG));
        /* With a certificate it counts however late, but never at its own origin. */
        dsdn_signer_saw(signer, NULL, blob, at + batch->len, ORIGIN + sequence * 10 * LAG, 5, LAG);
        assert_int_equal(dsdn_signer_find(signer, sequence)->included, sequence);
        assert_false(dsdn_signer_allows(signer, sequence, 2 * ORIGIN, 2 * ORIGIN, LAG));
    }
    dsdn_signer_behind(signer, 0, (uint8_t[32]){1});
    assert_true(dsdn_signer_allows(signer, 0, 2 * ORIGIN, 2 * ORIGIN, LAG));
}

/* Heights do not wrap round, and two headers are evidence or not whichever is named first. */
static void the_rule_at_its_ends(void **state)
{
    struct dsdn_header a = header_of(1, ORIGIN), b = header_of(1, ORIGIN + LAG);
    (void)state;
    start();
    assert_int_equal(hold(batch_with(header_of(0, UINT64_MAX - LAG + 1), 0)), DSDN_SIGN_LOCK);
    assert_false(dsdn_signer_allows(signer, 0, UINT64_MAX, UINT64_MAX, LAG));
    for (int way = 0; way < 4; way++) {
        struct dsdn_header other = b;
        other.sequence += way == 1;
        other.committee_epoch += way == 2;
        other.origin.height += way == 3;
        assert_true(dsdn_equivocation(&a, &other, LAG) == !way && dsdn_equivocation(&other, &a, LAG) == !way);
    }
}

static int skip_record(void *self, const uint8_t *payload, size_t len, struct dsdn_error *error)
{
    return (void)self, (void)payload, (void)len, (void)error, DSDN_OK;
}

/* Adds a record that is whole as far as the journal can tell. */
static void add_record(enum dsdn_journal_kind kind, const struct dsdn_view *parts, uint32_t cnt)
{
    struct path file = sub(&calls.dir, "f");
    struct dsdn_journal_options options = {&calls_io, file.text,   kind, test_genesis_hash,
                                           MIB,       skip_record, NULL};
    struct dsdn_journal *journal;
    bool created;
    uint64_t cut;
    close_all();
    must(dsdn_journal_open(&options, &journal, &created, &cut, test_error()));
    must(dsdn_journal_append(journal, parts, cnt, test_error()));
    dsdn_journal_close(journal);
}

/* A record that is not understood may be a lock: nothing is signed past it. */
static void strange_records(void **state)
{
    enum { WHOLE = DSDN_BATCH_FIXED_LEN + SHORT };
    static const struct {
        uint64_t sequence;
        size_t len;
        uint8_t kind;
        int rc;
        uint64_t end;
    } rows[] = {{5, WHOLE, 1, DSDN_OK, 6},
                {4, WHOLE, 1, DSDN_OK, 0},
                {5, DSDN_HEADER_LEN, 2, DSDN_OK, 6},
                {5, WHOLE - 1, 1, DSDN_E_MALFORMED, 0},
                {5, WHOLE + 1, 1, DSDN_E_MALFORMED, 0},
                {5, WHOLE, 2, DSDN_E_MALFORMED, 0},
                {5, DSDN_HEADER_LEN, 3, DSDN_E_MALFORMED, 0},
                {5, DSDN_HEADER_LEN, 4, DSDN_E_MALFORMED, 0},
                {5, 8, 1, DSDN_E_TRUNCATED, 0},
                {5 + 1048576, WHOLE, 1, DSDN_E_CHAIN, 0}};
    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        struct dsdn_view parts[] = {{&rows[i].kind, 1},
                                    {batch_of(rows[i].sequence, SHORT)->bytes, rows[i].len}};
        unlink(sub(&calls.dir, "f").text);
        start();
        must(dsdn_signer_settled(signer, 5, test_error()));
        add_record(DSDN_JOURNAL_SIGNER, parts, 2);
        assert_int_equal(open_signer(NULL), rows[i].rc);
        if (signer) assert_int_equal(dsdn_signer_end(signer), rows[i].end);
    }
}

/* ---- the shelf ---- */

static const uint8_t hash[32] = {1};

static int open_shelf(struct dsdn_error *error)
{
    close_all();
    return dsdn_shelf_open(&calls_io, sub(&calls.dir, "f").text, test_genesis_hash, &shelf, error);
}

static int put(uint64_t sequence, size_t len, struct dsdn_error *error)
{
    static const uint8_t certificate[DSDN_CERTIFICATE_MAX];
    return dsdn_shelf_put(shelf, sequence, hash, (struct dsdn_view){certificate, len}, error);
}

static int put_1(struct dsdn_error *error)
{
    int rc = put(1, 1, error);
    assert_int_equal(dsdn_shelf_any(shelf, 1), !rc);
    return rc;
}

static int shelf_settle_1(struct dsdn_error *error)
{
    return dsdn_shelf_settled(shelf, 1, error);
}

static void empty_shelf(void)
{
    must(open_shelf(test_error()));
}

static void shelf_of_1(void)
{
    empty_shelf();
    must(put_1(test_error()));
}

static void shelf_of_0_and_1(void)
{
    shelf_of_1();
    must(put(0, DSDN_CERTIFICATE_MAX, test_error()));
}

static void shelf_after(const struct calls_step *step, int rc)
{
    empty_shelf();
    if (rc) must(step->act(test_error()));
    empty_shelf();
    assert_false(dsdn_shelf_any(shelf, 0));
    assert_int_equal(dsdn_shelf_find(shelf, 1, hash).len, step->before != NULL);
    close_all();
}

static void shelf_steps(void **state)
{
    static const struct calls_step steps[] = {
        {"create", NULL, open_shelf, CREATED, shelf_after, {0}},
        {"put", empty_shelf, put_1, "write f, sync f", shelf_after, {0}},
        {"put again", shelf_of_1, put_1, "", shelf_after, {0}},
        {"settle nothing", shelf_of_1, shelf_settle_1, "", shelf_after, {0}},
        {"settle", shelf_of_0_and_1, shelf_settle_1, "write f", shelf_after, {0}},
    };
    (void)state;
    CALLS_SWEEP(steps);
}

/* A file of a mebibyte goes once nothing in it is needed. */
static void shelf_rewritten(void **state)
{
    uint64_t next = 0;
    (void)state;
    empty_shelf();
    must(put(next++, 1, test_error()));
    must(dsdn_shelf_settled(shelf, next, test_error()));
    assert_true(file_len() > DSDN_JOURNAL_HEADER_LEN);
    while (file_len() < MIB) must(put(next++, DSDN_CERTIFICATE_MAX, test_error()));
    must(put(next, 1, test_error()));
    must(put(next + 1, 1, test_error()));
    calls_begin(0);
    must(dsdn_shelf_settled(shelf, next, test_error()));
    assert_string_equal(calls.done, "write f");
    empty_shelf();
    assert_true(!dsdn_shelf_any(shelf, next - 1) && dsdn_shelf_find(shelf, next, hash).len);
    calls.fail_on = "sync f.new";
    assert_int_equal(dsdn_shelf_settled(shelf, next + 2, NULL), DSDN_E_IO);
    must(put(next + 2, 1, test_error()));
    calls_begin(0);
    must(dsdn_shelf_settled(shelf, next + 3, test_error()));
    assert_string_equal(calls.done, REWRITTEN);
    assert_int_equal(file_len(), DSDN_JOURNAL_HEADER_LEN);
    add_record(DSDN_JOURNAL_SHELF, &(struct dsdn_view){signature, 40}, 1); /* no certificate in it */
    assert_int_equal(open_shelf(NULL), DSDN_E_MALFORMED);
}

/* A batch leaves the signer's memory when it is durable in the log and that very batch has a certificate. */
static void let_go(void **state)
{
    struct dsdn_outage outage = {.let_go = 0};
    (void)state;
    start();
    must(dsdn_shelf_open(&calls_io, sub(&calls.dir, "shelf").text, test_genesis_hash, &shelf, test_error()));
    for (uint64_t sequence = 0; sequence < 6; sequence++) {
        if (sequence != 3) lock(sequence, SHORT);
        must(dsdn_shelf_put(shelf, sequence, sequence == 2 ? hash : batch_of(sequence, SHORT)->hash,
                            (struct dsdn_view){hash, 1}, test_error()));
    }
    dsdn_outage_let_go(&outage, 1, 5, shelf, signer);
    for (uint64_t sequence = 0; sequence < 6; sequence++)
        if (sequence != 3) is_locked(sequence, SHORT, sequence != 1 && sequence != 4);
}

int main(void)
{
#define CASE(f) cmocka_unit_test_setup_teardown(f, begin, end)
    const struct CMUnitTest tests[] = {cmocka_unit_test(signer_steps),
                                       CASE(rewritten),
                                       CASE(rewriting_fails),
                                       CASE(far_apart),
                                       CASE(one_takeover),
                                       CASE(certified),
                                       CASE(strange_records),
                                       cmocka_unit_test(shelf_steps),
                                       CASE(shelf_rewritten),
                                       CASE(let_go),
                                       CASE(the_rule_at_its_ends)};
    dsdn_sign_key_from_seed(&key, hash);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
