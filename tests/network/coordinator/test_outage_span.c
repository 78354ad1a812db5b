/* link: --wrap=dsdn_follow_status --wrap=dsdn_follow_sequencer --wrap=dsdn_sequencer_root
   --wrap=dsdn_sequencer_facts --wrap=dsdn_follow_origin --wrap=dsdn_follow_sync --wrap=dsdn_follow_store
   --wrap=dsdn_store_read --wrap=clock_ticks --wrap=dsdn_io_sync_parent */
/* Which batches and heights the coordinator puts into the proof of an outage, and when it has the file made.
 * The log is a story, and whoever makes the file does what the test says. */
#include "products/network/coordinator/coordinator.h"
#include "tests/support/fail_call.h"
#include "tests/support/scratch.h"

/* A letter for each batch: b bare, q and e with a certificate, B bare and later with one, t a takeover, d a
 * drill's. Batch i is in height 100 + 10 i. */
static const char *story;
static struct dsdn_follow_status log_is;
static uint64_t now_ms;
static struct coordinator c;
static struct path dir;
static struct {
    struct recovery_span span;
    char name[40];
    unsigned begun;
    bool done;
    int code;
} work;

static uint64_t height_of(uint64_t sequence)
{
    return 100 + 10 * sequence;
}

uint64_t __wrap_clock_ticks(void);
uint64_t __wrap_clock_ticks(void)
{
    return now_ms;
}

bool drills_had(const struct coordinator *of, uint64_t sequence)
{
    return (void)of, story[sequence] == 'd';
}

INSTEAD(void, dsdn_follow_status, (const struct dsdn_follow *f, struct dsdn_follow_status *status))
{
    (void)f;
    *status = log_is;
}

INSTEAD(const struct dsdn_sequencer *, dsdn_follow_sequencer, (const struct dsdn_follow *f))
{
    return (void)f, NULL;
}

INSTEAD(void, dsdn_sequencer_root, (const struct dsdn_sequencer *s, struct dsdn_fork_root *root))
{
    (void)s;
    *root = (struct dsdn_fork_root){.eff = height_of(log_is.settled) - 10};
}

INSTEAD(bool, dsdn_sequencer_facts,
        (const struct dsdn_sequencer *s, uint64_t i, struct dsdn_applied_facts *facts))
{
    assert_in_range(i, log_is.settled, log_is.included - 1);
    facts->inclusions = (struct dsdn_inclusions)DSDN_INCLUSIONS_NONE;
    struct dsdn_inclusion *lowest = facts->inclusions.lowest;
    if (strchr("bB", story[i])) lowest[DSDN_CARRIER_BARE].height = height_of(i);
    if (strchr("qtdB", story[i])) lowest[DSDN_CARRIER_QUORUM].height = height_of(i) + (story[i] == 'B');
    if (story[i] == 'e') lowest[DSDN_CARRIER_EMERGENCY].height = height_of(i);
    return (void)s, true;
}

INSTEAD(bool, dsdn_follow_origin, (const struct dsdn_follow *f, uint64_t height, struct dsdn_origin *origin))
{
    *origin = (struct dsdn_origin){.height = height, .hash = {[31] = (uint8_t)height}};
    return (void)f, !call_fails("origin", NULL);
}

INSTEAD(int, dsdn_follow_sync, (struct dsdn_follow * f, ERROR))
{
    return (void)f, (void)why, DSDN_OK;
}

INSTEAD(struct dsdn_store *, dsdn_follow_store, (struct dsdn_follow * f))
{
    return (void)f, NULL;
}

INSTEAD(int, dsdn_store_read,
        (struct dsdn_store * s, uint64_t i, struct dsdn_buffer *buffer, struct dsdn_record *record, ERROR))
{
    static uint8_t header[DSDN_HEADER_LEN];
    memset(header, story[i] != 't', sizeof header);
    record->batch = header;
    return (void)s, (void)buffer, (void)why, DSDN_OK;
}

int recovery_begin(const struct coordinator *of, const struct recovery_span *span, const char *path,
                   struct recovery_work **out, struct dsdn_error *why)
{
    (void)of;
    work.span = *span;
    work.begun++;
    snprintf(work.name, sizeof work.name, "%s", strrchr(path, '/') + 1);
    int rc = call_fails("begin", why);
    *out = rc ? NULL : (struct recovery_work *)(void *)&work;
    return rc;
}

bool recovery_done(const struct recovery_work *w, struct dsdn_error *why)
{
    if (work.done) why->code = work.code;
    return (void)w, work.done;
}

void recovery_end(struct recovery_work *w)
{
    (void)w;
}

/* ---- the coordinator around it ---- */

static void start(void)
{
    static struct dsdn_lines lines = {.fd = -1};
    static struct coordinator_options options = {.host.data = dir.text};
    c = (struct coordinator){.seq.options = &options, .seq.lines = &lines};
    assert_int_equal(recovery_open(&c, NULL), 0);
}

static void begin(const char *told)
{
    if (story) scratch_remove(&dir);
    story = told;
    dir = scratch_make();
    memset(&work, 0, sizeof work);
    log_is = (struct dsdn_follow_status){.next = strlen(told)};
    start();
}

static void read_to(uint64_t included)
{
    log_is.included = included;
    recovery_look(&c);
}

/* Is the work begun now? */
static bool begins(void)
{
    unsigned before = work.begun;
    recovery_turn(&c);
    return work.begun != before;
}

static void is_begun_for(uint64_t first, uint64_t last)
{
    char name[40];
    log_is.durable = last;
    assert_false(begins());
    log_is.durable++;
    assert_true(begins());
    assert_true(work.span.first == first && work.span.end == last + 1);
    assert_true(work.span.from == height_of(first) && work.span.to == height_of(last));
    assert_int_equal(work.span.hash[31], (uint8_t)work.span.to);
    snprintf(name, sizeof name, "%012u-%012u.dsdn", (unsigned)first, (unsigned)last);
    assert_string_equal(work.name, name);
}

static void ends(int code)
{
    assert_false(begins());
    work.done = true;
    work.code = code;
    assert_false(begins());
    work.done = false;
}

/* From the batch before an outage to the one behind it, wherever the program is restarted. */
static void spans(void **state)
{
    static const struct {
        const char *story;
        uint64_t first, last; /* last 0: no proof */
    } rows[] = {{"bbb", 0, 0},     {"bqq", 0, 0},     {"btb", 0, 0},   {"bdb", 0, 0},  {"qb", 0, 1},
                {"bbqeqbb", 1, 5}, {"bbeb", 1, 3},    {"bBb", 0, 2},   {"btqb", 1, 3}, {"bqtb", 0, 3},
                {"bdqdb", 0, 4},   {"bbqbbqb", 1, 6}, {"bbqbbq", 1, 3}};
    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++)
        for (uint64_t restart = 0, len = strlen(rows[i].story); restart <= len; restart++) {
            begin(rows[i].story);
            read_to(restart);
            log_is.settled = strchr(story, 'd') ? 0 : restart;
            start();
            read_to(len);
            if (rows[i].last) is_begun_for(rows[i].first, rows[i].last), ends(DSDN_OK);
            log_is.durable = log_is.settled = len;
            assert_false(begins());
            start();
            assert_false(begins());
        }
}

/* What is not settled is read once more after a restart: it neither ends an outage that came later, nor begins one that has
 * its file. */
static void read_again(void **state)
{
    enum { FIRST = 2, LAST = 6, LEN = 10 };
    (void)state;
    for (uint64_t restart = 0; restart < LEN; restart++)
        for (uint64_t settled = 0; settled <= restart; settled++) {
            begin("bbbqqqbbqb");
            read_to(restart);
            struct path outages = sub(&dir, "outages");
            if (restart > LAST) is_begun_for(FIRST, LAST), ends(DSDN_OK), spew(sub(&outages, work.name).text, NULL, 0);
            log_is.settled = settled;
            start();
            for (uint64_t i = settled; i < LEN; i++) {
                read_to(i + 1);
                if (i == LAST && restart <= LAST) is_begun_for(FIRST, LAST), ends(DSDN_OK);
                if (i == LEN - 1) is_begun_for(LAST + 1, i), ends(DSDN_OK);
                log_is.durable = LEN;
                assert_false(begins());
            }
        }
}

/* An outage that ends while a file is made, or whose last header is not at hand, ends with the next batch. */
static void one_behind_the_other(void **state)
{
    char path[4200];
    (void)state;
    begin("bqbqbbb");
    read_to(3);
    is_begun_for(0, 2);
    read_to(5);
    assert_false(recovery_file(&c.recovery, path, sizeof path));
    ends(DSDN_OK);
    assert_true(recovery_file(&c.recovery, path, sizeof path));
    assert_string_equal(strrchr(path, '/') + 1, work.name);
    fail_call(1, DSDN_E_AGAIN);
    read_to(7);
    is_begun_for(2, 6);
}

static void tried_again(void **state)
{
    (void)state;
    begin("bqbqb");
    read_to(3);
    is_begun_for(0, 2);
    for (uint64_t pause_ms = 5000; pause_ms < 4 * 3600000; pause_ms *= 2) {
        if (c.recovery.work) ends(DSDN_E_IO);
        now_ms += (pause_ms < 3600000 ? pause_ms : 3600000) - 1;
        assert_false(begins() || c.recovery.made.end);
        now_ms++;
        if (pause_ms == 10000) fail_call(1, DSDN_E_NO_MEMORY);
        assert_true(begins());
    }
    ends(DSDN_E_IO);
    read_to(5); /* another outage: one file for both, at once */
    is_begun_for(0, 4);
}

/* The newest whole file of an earlier life is found; what was seen is not believed when it is damaged. */
static void files(void **state)
{
    static const char *const names[] = {
        "000000000001-000000000003.dsdn", "000000000005-000000000009.dsdn", "000000000003-000000000005.dsdn",
        "000000000009-000000000012.dsdn.partial", "000000000009-000000000012"};
    char path[4200];
    size_t len;
    (void)state;
    begin("bqb");
    read_to(3);
    struct path outages = sub(&dir, "outages"), seen = sub(&outages, "seen");
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) spew(sub(&outages, names[i]).text, NULL, 0);
    uint8_t *bytes = slurp(seen.text, &len);
    bytes[len - 5] ^= 1;
    spew(seen.text, bytes, len);
    free(bytes);
    assert_int_equal(recovery_open(&c, NULL), DSDN_E_CHECKSUM);
    assert_int_equal(unlink(seen.text), 0);
    log_is.durable = log_is.settled = 3;
    start();
    assert_true(!begins() && recovery_file(&c.recovery, path, sizeof path));
    assert_string_equal(strrchr(path, '/') + 1, names[1]);
}

static void a_short_record_or_a_log_on_avail_gives_no_proof(void **state)
{
    (void)state;
    begin("bqb");
    read_to(3);
    assert_int_equal(truncate(sub(&dir, "outages/seen").text, 10), 0);
    assert_int_equal(recovery_open(&c, NULL), DSDN_E_CHECKSUM);
    assert_int_equal(unlink(sub(&dir, "outages/seen").text), 0);
    start();
    c.seq.genesis.event.da_chain_id = (struct dsdn_view){(const uint8_t *)"avail-1", 7};
    read_to(3);
    log_is.durable = 3;
    assert_false(begins());
}

static bool directory_is_durable;

INSTEAD(int, dsdn_io_sync_parent, (const struct dsdn_io *io, const char *path, ERROR))
{
    directory_is_durable |= strcmp(path, sub(&dir, "outages").text) == 0;
    return __real_dsdn_io_sync_parent(io, path, why);
}

static void the_directory_is_private_and_synced(void **unused)
{
    (void)unused;
    struct stat status;
    directory_is_durable = false;
    begin("b");
    assert_true(directory_is_durable && !stat(c.recovery.dir, &status) && (status.st_mode & 0777) == 0700);
}

static void any_change_of_the_checksum_is_noticed(void **unused)
{
    (void)unused;
    size_t len;
    begin("bqb");
    read_to(3);
    uint8_t *bytes = slurp(sub(&dir, "outages/seen").text, &len);
    for (int high = 0; high < 2; high++) {
        dsdn_store32(bytes + len - 4, high ? UINT32_MAX : 0);
        spew(sub(&dir, "outages/seen").text, bytes, len);
        assert_int_equal(recovery_open(&c, NULL), DSDN_E_CHECKSUM);
    }
    free(bytes);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(spans),
        cmocka_unit_test(one_behind_the_other),
        cmocka_unit_test(tried_again),
        cmocka_unit_test(files),
        cmocka_unit_test(read_again),
        cmocka_unit_test(a_short_record_or_a_log_on_avail_gives_no_proof),
        cmocka_unit_test(the_directory_is_private_and_synced),
        cmocka_unit_test(any_change_of_the_checksum_is_noticed),
    };
    int rc = cmocka_run_group_tests(tests, NULL, NULL);
    scratch_remove(&dir);
    return rc;
}
