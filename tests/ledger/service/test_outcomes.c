/* The index of outcomes on a real follower: each condition of "never" by itself, also with a quorum. */
#include "tests/support/follow_no_quorum.h"
#include "tests/support/follow_one.h"

#include "products/ledger/service/outcome_file.h"
#include "products/ledger/service/outcomes.h"
#include "statemachine/checkpoint.h"
#include "statemachine/engine/changed_rows.h"

#include <fcntl.h>

struct tx {
    int user;
    uint64_t nonce, valid_until;
    uint32_t more_events; /* tells rivals for a nonce apart */
};

static const struct tx paid = {.nonce = 1}, rival = {.nonce = 1, .more_events = 1};

static struct outcomes *outcomes;
static struct path data;
static struct dsdn_lines lines;
static struct outcome_row row;
static struct tx posted;
static int tip;
static bool misses_batches;

static void on_applied(void *self, const struct dsdn_engine *e, const struct dsdn_prepared *batch)
{
    (void)self;
    if (!misses_batches) need(outcomes_add(outcomes, e, batch, &error));
}

static void open_outcomes(void)
{
    const struct outcomes_options options = {.follow = fol.f,
                                             .catalogue = &dsdn_catalogue,
                                             .lines = &lines,
                                             .data = data.text,
                                             .log_dir = fol.dir.text};
    need(outcomes_open(&options, &outcomes, &error));
}

static void start(bool has_quorum)
{
    net_amend = has_quorum ? NULL : net_has_no_quorum;
    begin(NULL);
    fol.options.changes = true;
    fol.options.applied = on_applied;
    fol_restart(&fol);
    dsdn_lines_init(&lines, false, DSDN_ERROR_LINE);
    data = scratch_make();
    tip = GENESIS;
    open_outcomes();
}

static int finish(void **state)
{
    (void)state;
    outcomes_close(outcomes);
    scratch_remove(&data);
    end();
    return 0;
}

static void add_posted(struct net *n)
{
    n->valid_until = posted.valid_until;
    net_bundle(n, DSDN_BUNDLE_POOL, posted.user, posted.nonce, 1 + posted.more_events);
}

static void read_all(void)
{
    fol_read(&fol, net.now);
    need(dsdn_follow_sync(fol.f, &error));
}

/* Its time is that of the newest block. */
static int batch_with(int parent, struct tx tx)
{
    posted = tx;
    return MAKE(.parent = parent, .origin = net.now, .fill = add_posted);
}

static uint64_t include(struct tx tx)
{
    tip = post_at(net.now + 1, batch_with(tip, tx), false);
    read_all();
    return net.nodes[tip].header.sequence;
}

static void close_window(void)
{
    net_block(&net, net.now + WINDOW + 1);
    read_all();
    assert_int_equal(status_now().settled, status_now().next);
}

static struct transaction_terms terms_of(struct tx tx)
{
    struct transaction_terms terms = {.nonce = tx.nonce, .valid_until = tx.valid_until};
    struct dsdn_header header = {.sequence = 0};
    struct dsdn_view batch;
    struct dsdn_bundle bundle;
    posted = tx;
    dsdn_batch_builder_reset(net.builder);
    add_posted(&net);
    need(dsdn_batch_builder_finish(net.builder, &header, NULL, &batch, &error));
    const uint8_t *at = batch.bytes + DSDN_BATCH_FIXED_LEN;
    need(dsdn_bundle_next(batch.bytes, &at, batch.bytes + batch.len, &bundle, &error));
    dsdn_bundle_message(net.genesis.hash, &bundle, terms.id);
    memcpy(terms.author, bundle.author, 32);
    return terms;
}

static enum fate fate_of(struct tx tx)
{
    const struct transaction_terms terms = terms_of(tx);
    const struct outcomes_view v = outcomes_view(outcomes);
    return outcomes_fate(&v, &terms, &row);
}

static bool is_found(struct tx tx)
{
    const struct outcomes_view v = outcomes_view(outcomes);
    return outcomes_find(&v, terms_of(tx).id, &row);
}

static void restart(void)
{
    fol_restart(&fol);
    open_outcomes();
    read_all();
}

static void rebuild(void)
{
    for (int turn = 0; !outcomes_are_complete(outcomes); turn++) {
        assert_true(turn < 100);
        outcomes_turn(outcomes, NULL);
    }
}

static struct path index_file(void)
{
    return sub(&data, "transactions/data.mdb");
}

/* ---- the conditions ---- */

static void a_spent_nonce_means_never_for_all_but_its_user(void **state)
{
    (void)state;
    start(false);
    assert_int_equal(fate_of(paid), FATE_OPEN);
    include(paid);
    assert_int_equal(fate_of(paid), FATE_FINAL);
    assert_int_equal(fate_of(rival), FATE_NEVER_NONCE_USED);
    assert_int_equal(fate_of((struct tx){.user = 1, .nonce = 1}), FATE_OPEN);
    include((struct tx){.nonce = 66});
    assert_int_equal(fate_of((struct tx){.nonce = 2}), FATE_NEVER_NONCE_USED);
    assert_int_equal(fate_of((struct tx){.nonce = 3}), FATE_OPEN);
    assert_int_equal(fate_of((struct tx){.nonce = 1000000}), FATE_OPEN);
    assert_int_equal(fate_of(paid), FATE_FINAL);
}

static void an_index_that_has_missed_a_batch_decides_nothing(void **state)
{
    (void)state;
    start(false);
    misses_batches = true;
    include(paid);
    misses_batches = false;
    assert_int_equal(fate_of(paid), FATE_ARRIVING);
    assert_int_equal(fate_of((struct tx){.nonce = 2}), FATE_ARRIVING);
}

static void expiry_goes_by_the_time_of_final_batches(void **state)
{
    (void)state;
    start(false);
    const uint64_t time_ms = header_at(net.now).time_ms;
    const struct tx in_time = {.nonce = 1, .valid_until = time_ms},
                    late = {.nonce = 2, .valid_until = time_ms};
    include(in_time);
    assert_int_equal(fate_of(late), FATE_OPEN);
    close_window();
    assert_int_equal(fate_of(late), FATE_OPEN); /* blocks alone do not move the time */
    include((struct tx){.user = 1, .nonce = 1});
    assert_int_equal(fate_of(late), FATE_NEVER_EXPIRED);
    assert_int_equal(fate_of(in_time), FATE_FINAL);
    assert_int_equal(fate_of((struct tx){.nonce = 2}), FATE_OPEN);
}

static void the_outcome_is_that_of_the_occurrence_that_used_the_nonce(void **state)
{
    (void)state;
    const struct tx far = {.nonce = 65537};
    start(false);
    const uint64_t attempt = include(far);
    assert_int_equal(fate_of(far), FATE_OPEN);
    assert_true(is_found(far) && row.sequence == attempt && row.outcome == DSDN_OUTCOME_LIMIT);
    include(paid);
    const uint64_t used = include(far);
    include(far);
    for (int life = 0; life < 2; life++) {
        assert_int_equal(fate_of(far), FATE_FINAL);
        assert_int_equal(row.sequence, used);
        assert_true(is_found(far) && row.sequence == used);
        close_window();
        outcomes_close(outcomes);
        restart();
    }
}

static void a_height_that_is_not_read_whole_decides_nothing(void **state)
{
    (void)state;
    start(false);
    read_all();
    const int first = batch_with(GENESIS, rival), second = batch_with(GENESIS, paid);
    post_at(net.now + 1, first, false);
    post_at(net.now, second, false);
    const struct dsdn_place place = {DSDN_SOURCE_PRIMARY, net.now, 1, header_at(net.now).time_ms};
    need(dsdn_follow_blob(fol.f, &place, net.nodes[second].bytes, net.nodes[second].len, NULL, &error));
    fol_listen(&fol);
    assert_int_equal(fate_of(paid), FATE_ARRIVING);
    need(dsdn_follow_sync(fol.f, &error));
    assert_int_equal(fate_of(paid), FATE_INCLUDED);
    assert_int_equal(fate_of(rival), FATE_DISPLACED);
    read_all();
    assert_int_equal(fate_of(rival), FATE_FINAL);
    assert_int_equal(fate_of(paid), FATE_NEVER_NONCE_USED);
}

static void with_a_quorum_only_the_closed_window_decides(void **state)
{
    (void)state;
    const struct tx late = {.user = 1, .nonce = 1, .valid_until = header_at(START).time_ms};
    start(true);
    const int parent = tip = post_at(START + 1, MAKE(.parent = GENESIS, .origin = START), false);
    close_window();
    include(rival);
    assert_int_equal(fate_of(rival), FATE_INCLUDED);
    assert_int_equal(fate_of(paid), FATE_DISPLACED);
    assert_int_equal(fate_of(late), FATE_OPEN);
    outcomes_turn(outcomes, NULL);

    tip = post_at(net.now + 1, MAKE(.parent = parent, .origin = net.now), true);
    read_all();
    assert_int_equal(fate_of(rival), FATE_OPEN);
    assert_false(is_found(rival));
    include(paid);
    assert_int_equal(fate_of(rival), FATE_DISPLACED);
    close_window();
    include((struct tx){.nonce = 100});
    assert_int_equal(fate_of(paid), FATE_FINAL);
    assert_int_equal(fate_of(rival), FATE_NEVER_NONCE_USED);
    assert_int_equal(fate_of(late), FATE_NEVER_EXPIRED);
    assert_int_equal(fate_of((struct tx){.nonce = 2}),
                     FATE_DISPLACED); /* stale, but not in the final state */
}

/* ---- coverage ---- */

static void nothing_is_never_until_the_gap_is_replayed(void **state)
{
    (void)state;
    const struct tx newer = {.user = 1, .nonce = 1};
    start(false);
    include(paid);
    close_window();
    outcomes_close(outcomes);
    assert_int_equal(unlink(index_file().text), 0);
    restart();
    include(newer);
    assert_int_equal(fate_of(paid), FATE_REBUILDING);
    assert_int_equal(fate_of(rival), FATE_REBUILDING);
    assert_int_equal(fate_of(newer), FATE_FINAL);
    assert_int_equal(outcomes_saved(outcomes), 0);

    close_window();
    outcomes_close(outcomes); /* it saves the newer row, which must not close the gap */
    restart();
    assert_int_equal(fate_of(paid), FATE_REBUILDING);
    rebuild();
    assert_int_equal(fate_of(paid), FATE_FINAL);
    assert_int_equal(fate_of(newer), FATE_FINAL);
    assert_int_equal(fate_of(rival), FATE_NEVER_NONCE_USED);
    assert_int_equal(outcomes_saved(outcomes), 2);
}

static void an_older_file_is_completed(void **state)
{
    (void)state;
    uint8_t *backup;
    size_t len;
    start(false);
    for (uint64_t nonce = 1; nonce <= 5; nonce++) include((struct tx){.user = 1, .nonce = nonce});
    outcomes_turn(outcomes, NULL);
    need(dsdn_io_read_file(&dsdn_io_system, index_file().text, 1 << 20, &backup, &len, &error));
    include(paid);
    close_window();
    outcomes_close(outcomes);
    need(dsdn_io_write_file(&dsdn_io_system, index_file().text, backup, len, &error));
    free(backup);
    restart();
    assert_int_equal(fate_of((struct tx){.user = 1, .nonce = 5}), FATE_FINAL);
    assert_int_equal(fate_of(paid), FATE_REBUILDING);
    rebuild();
    assert_int_equal(fate_of(paid), FATE_FINAL);
}

/* The chain has started again with the same genesis, and its log is longer or shorter than the file. */
static void the_file_of_another_log_is_not_believed(void **state)
{
    for (int is_settled = 0; is_settled < 2; is_settled++) {
        uint8_t *other;
        size_t len;
        if (is_settled) finish(state);
        start(false);
        include(rival);
        include((struct tx){.nonce = 2});
        close_window();
        outcomes_turn(outcomes, NULL);
        need(dsdn_io_read_file(&dsdn_io_system, index_file().text, 1 << 20, &other, &len, &error));
        finish(state);

        start(false);
        include(paid);
        close_window();
        if (is_settled) include((struct tx){.nonce = 3}), close_window();
        outcomes_close(outcomes);
        need(dsdn_io_write_file(&dsdn_io_system, index_file().text, other, len, &error));
        free(other);
        restart();
        assert_int_equal(fate_of(paid), FATE_REBUILDING);
        assert_int_equal(fate_of(rival), FATE_REBUILDING);
        include((struct tx){.nonce = 4});
        rebuild();
        assert_int_equal(fate_of(paid), FATE_FINAL);
        assert_int_equal(fate_of(rival), FATE_NEVER_NONCE_USED);
    }
}

static void a_log_that_begins_later_knows_only_later_nonces(void **state)
{
    (void)state;
    struct dsdn_checkpoint_info info;
    start(false);
    include(paid);
    const struct path checkpoint = sub(&data, "trusted");
    need(dsdn_checkpoint_write(net_state(&net, tip), (struct dsdn_view){net.genesis.bytes, net.genesis.len},
                               1, &dsdn_io_system, checkpoint.text, &info, &error));
    outcomes_close(outcomes);
    assert_int_equal(unlink(index_file().text), 0);
    fol_close(&fol);
    fol.dir = scratch_make();
    fol.options.trusted = checkpoint.text;
    fol.options.trusted_root = info.roots.state;
    fol.settled = 0;
    fol_start(&fol);
    open_outcomes();
    include((struct tx){.nonce = 2});
    include((struct tx){.user = 1, .nonce = 1});
    assert_int_equal(fate_of(paid), FATE_REBUILDING);
    rebuild();
    assert_int_equal(fate_of(paid), FATE_UNKNOWN);
    assert_int_equal(fate_of(rival), FATE_UNKNOWN);
    assert_int_equal(fate_of((struct tx){.nonce = 2}), FATE_FINAL);
    assert_int_equal(fate_of((struct tx){.nonce = 2, .more_events = 1}), FATE_NEVER_NONCE_USED);
    assert_int_equal(fate_of((struct tx){.user = 1, .nonce = 1, .more_events = 1}), FATE_NEVER_NONCE_USED);
}

/* ---- damage ---- */

/* In each place of the open file where the key stands, branches included. */
static int flip_key(const char *path, const uint8_t key[32], uint8_t bits)
{
    uint8_t *bytes;
    size_t len;
    int cnt = 0;
    const int fd = open(path, O_WRONLY);
    need(dsdn_io_read_file(&dsdn_io_system, path, 1 << 24, &bytes, &len, &error));
    for (uint8_t *at = bytes; (at = memmem(at + 1, len - (size_t)(at + 1 - bytes), key + 1, 31)); cnt++) {
        at[-1] ^= bits;
        assert_int_equal(pwrite(fd, at - 1, 1, at - 1 - bytes), 1);
    }
    free(bytes);
    close(fd);
    return cnt;
}

static void a_damaged_key_is_not_taken_for_an_absent_one(void **state)
{
    (void)state;
    enum { ROWS = 150 };
    static struct outcome_row rows[ROWS];
    const struct path dir = scratch_make();
    const uint8_t genesis[32] = {1};
    struct outcome_coverage coverage;
    struct outcome_file *file;
    int places = 0;
    for (uint64_t i = 0; i < ROWS; i++) {
        rows[i].sequence = i;
        dsdn_tagged("test/row", &i, sizeof i, rows[i].key);
    }
    need(outcome_file_open(dir.text, genesis, &file, &coverage, &error));
    need(outcome_file_put(file, rows, ROWS, &coverage, &error));
    assert_int_equal(outcome_file_get(file, genesis, &row, &error), DSDN_E_NOT_FOUND);
    for (int damaged = 0; damaged < ROWS; damaged++) {
        const uint8_t bits = (uint8_t)(1 << damaged % 8);
        places += flip_key(sub(&dir, "data.mdb").text, rows[damaged].key, bits);
        for (int i = 0; i < ROWS; i++) {
            const int rc = outcome_file_get(file, rows[i].key, &row, &error);
            assert_true(rc == DSDN_E_CHECKSUM || (!rc && i != damaged && row.sequence == rows[i].sequence));
        }
        flip_key(sub(&dir, "data.mdb").text, rows[damaged].key, bits);
    }
    assert_true(places > ROWS);
    outcome_file_close(file);
    scratch_remove(&dir);
}

static void a_damaged_file_is_rebuilt(void **state)
{
    (void)state;
    start(false);
    include(paid);
    close_window();
    outcomes_turn(outcomes, NULL);
    assert_true(flip_key(index_file().text, terms_of(paid).id, 1) > 0);
    assert_int_equal(fate_of(paid), FATE_REBUILDING);
    rebuild();
    assert_int_equal(fate_of(paid), FATE_FINAL);

    outcomes_close(outcomes);
    assert_int_equal(truncate(index_file().text, 5000), 0);
    restart();
    assert_int_equal(fate_of(paid), FATE_REBUILDING);
    rebuild();
    assert_int_equal(fate_of(paid), FATE_FINAL);
}

/* ---- changed rows ---- */

static struct dsdn_view changes_at(uint64_t sequence, uint32_t bundle)
{
    static uint8_t bytes[DSDN_CHANGES_LEN_MAX];
    memset(bytes, (int)(sequence + bundle), sizeof bytes);
    return (struct dsdn_view){bytes, bundle == 1 ? sizeof bytes : 1 + sequence};
}

static bool has_changes(const struct outcome_changes *c, uint64_t sequence, uint32_t bundle)
{
    const struct dsdn_view found = outcome_changes_find(c, sequence, bundle),
                           added = changes_at(sequence, bundle);
    if (!found.len) return false;
    assert_int_equal(found.len, added.len);
    assert_memory_equal(found.bytes, added.bytes, added.len);
    return true;
}

static void changed_rows_keep_their_places_in_memory_and_in_the_file(void **state)
{
    (void)state;
    enum { BATCHES = 700, SAVED = 600 }; /* more than one transaction of LMDB has */
    struct outcome_changes recent = {}, saved = {};
    struct outcome_coverage coverage;
    struct outcome_file *file;
    struct dsdn_buffer found = {};
    const struct path dir = scratch_make();
    for (uint64_t sequence = 0; sequence < BATCHES; sequence++)
        for (uint32_t bundle = 1; bundle < 300; bundle += 256)
            need(outcome_changes_add(&recent, sequence, bundle, changes_at(sequence, bundle), &error));
    need(outcome_changes_copy(&recent, SAVED, &saved, &error));
    outcome_changes_keep(&recent, SAVED, BATCHES - 1);
    need(outcome_file_open(dir.text, (uint8_t[32]){}, &file, &coverage, &error));
    need(outcome_file_put_changes(file, &saved, &error));
    outcome_file_close(file);
    need(outcome_file_open(dir.text, (uint8_t[32]){}, &file, &coverage, &error));
    for (uint64_t sequence = 0; sequence < BATCHES; sequence++)
        for (uint32_t bundle = 1; bundle < 300; bundle += 128) {
            const struct dsdn_view added = changes_at(sequence, bundle);
            const bool was_added = bundle % 256 == 1, is_saved = was_added && sequence < SAVED;
            assert_int_equal(outcome_file_get_changes(file, sequence, bundle, &found, NULL),
                             is_saved ? DSDN_OK : DSDN_E_NOT_FOUND);
            assert_true(!is_saved ||
                        (found.len == added.len && memcmp(found.bytes, added.bytes, added.len) == 0));
            assert_int_equal(has_changes(&recent, sequence, bundle),
                             was_added && !is_saved && sequence < BATCHES - 1);
        }
    outcome_file_close(file);
    outcome_changes_free(&recent);
    outcome_changes_free(&saved);
    dsdn_buffer_free(&found);
    scratch_remove(&dir);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(a_spent_nonce_means_never_for_all_but_its_user, finish),
        cmocka_unit_test_teardown(an_index_that_has_missed_a_batch_decides_nothing, finish),
        cmocka_unit_test_teardown(expiry_goes_by_the_time_of_final_batches, finish),
        cmocka_unit_test_teardown(the_outcome_is_that_of_the_occurrence_that_used_the_nonce, finish),
        cmocka_unit_test_teardown(a_height_that_is_not_read_whole_decides_nothing, finish),
        cmocka_unit_test_teardown(with_a_quorum_only_the_closed_window_decides, finish),
        cmocka_unit_test_teardown(nothing_is_never_until_the_gap_is_replayed, finish),
        cmocka_unit_test_teardown(an_older_file_is_completed, finish),
        cmocka_unit_test_teardown(the_file_of_another_log_is_not_believed, finish),
        cmocka_unit_test_teardown(a_log_that_begins_later_knows_only_later_nonces, finish),
        cmocka_unit_test(a_damaged_key_is_not_taken_for_an_absent_one),
        cmocka_unit_test_teardown(a_damaged_file_is_rebuilt, finish),
        cmocka_unit_test(changed_rows_keep_their_places_in_memory_and_in_the_file),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
