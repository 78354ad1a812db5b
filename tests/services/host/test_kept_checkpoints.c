/* link: --wrap=dsdn_checkpoint_info --wrap=dsdn_checkpoint_restore --wrap=dsdn_event_decode
   --wrap=dsdn_declare_expected --wrap=dsdn_declarations_add --wrap=dsdn_signers_of
   --wrap=dsdn_signers_check --wrap=fsync --wrap=clock_ticks --wrap=clock_time
   --wrap=dsdn_follow_is_far_behind --wrap=dsdn_follow_skipped_root --wrap=dsdn_follow_write_skipped
   --wrap=dsdn_follow_engine */
/* Which declared checkpoints a daemon keeps for newcomers.  Here a checkpoint file holds only its
 * dsdn_checkpoint_info. */
#include "tests/support/chain_util.h"

#include "services/host/checkpoints.h"
#include "sinks/join/declare.h"
#include "statemachine/behind.h"
#include "statemachine/checkpoint.h"
#include "tests/support/host_says.h"

static struct chain chain;
static struct path dir;
static struct checkpoints k;
static struct script {
    struct dsdn_ev_checkpoint_declared event;
    bool enough, unexpected;
    bool is_newcomer;         /* whose state is judging: the one after batch `restored` */
    uint64_t restored, reach; /* a newcomer accepts checkpoints up to `reach` batches ahead */
    bool is_far_behind;
    uint64_t bytes;           /* of a skipped checkpoint; 0: it cannot be written */
    uint32_t written;         /* of those */
} mock;

INSTEAD(int, dsdn_checkpoint_info,
        (const struct dsdn_io *io, const char *path, struct dsdn_checkpoint_info *info, ERROR))
{
    uint8_t *bytes;
    size_t len;
    int rc = dsdn_io_read_file(io, path, sizeof *info, &bytes, &len, why);
    if (!rc) memcpy(info, bytes, len);
    free(bytes);
    return rc;
}

INSTEAD(int, dsdn_checkpoint_restore,
        (const struct dsdn_catalogue *catalogue, const struct dsdn_checkpoint_options *options,
         const struct dsdn_io *io, const char *path, struct dsdn_engine **engine,
         struct dsdn_checkpoint_info *info, ERROR))
{
    (void)options, (void)io, (void)info;
    mock.restored = strtoull(strrchr(path, '/') + 1, NULL, 10);
    return dsdn_engine_new(catalogue, NULL, engine, why);
}

INSTEAD(int, dsdn_event_decode,
        (const struct dsdn_event_desc *desc, uint8_t version, const uint8_t *payload, uint32_t len,
         void *event, ERROR))
{
    if (payload) return __real_dsdn_event_decode(desc, version, payload, len, event, why);
    memcpy(event, &mock.event, sizeof mock.event);
    return DSDN_OK;
}

INSTEAD(bool, dsdn_declare_expected, (const struct dsdn_state *s, const uint8_t key[32], uint64_t sequence))
{
    return (void)s, (void)key, (void)sequence, !mock.unexpected;
}

INSTEAD(int, dsdn_declarations_add,
        (struct dsdn_buffer * all, enum dsdn_declaration_kind kind, struct dsdn_view bytes, bool *added,
         ERROR))
{
    assert_int_equal(kind == DSDN_DECLARATION_BATCH, bytes.len == DSDN_BATCH_FIXED_LEN);
    *added = true;
    return dsdn_buffer_add(all, bytes.bytes, 1, why);
}

INSTEAD(int, dsdn_signers_of, (const struct dsdn_state *s, struct dsdn_signers *signers, ERROR))
{
    (void)signers, (void)why;
    mock.is_newcomer = s != chain_state(&chain);
    return DSDN_OK;
}

INSTEAD(int, dsdn_signers_check,
        (const struct dsdn_signers *signers, const struct dsdn_declared *declared,
         struct dsdn_view declarations, uint32_t *signed_cnt, ERROR))
{
    bool enough = mock.is_newcomer ? declared->sequence <= mock.restored + mock.reach : mock.enough;
    (void)signers, (void)why;
    if (signed_cnt) *signed_cnt = enough;
    mock.restored = 0;
    return enough && declarations.len ? DSDN_OK : DSDN_E_INCOMPLETE;
}

INSTEAD(int, fsync, (int fd))
{
    return (void)fd, 0;
}

static void reopen(void)
{
    k = (struct checkpoints){.data = dir.text, .genesis = &chain.log.genesis, .lines = noted_lines()};
    assert_int_equal(checkpoints_open(&k, NULL), 0);
}

static int begin(void **unused)
{
    (void)unused;
    chain_open(&chain, NULL);
    dir = scratch_make();
    mock = (struct script){.enough = true};
    forget_lines();
    reopen();
    return mkdir(sub(&dir, "log").text, 0700) || mkdir(sub(&dir, "log/checkpoints").text, 0700);
}

static int end(void **unused)
{
    (void)unused;
    scratch_remove(&dir);
    chain_close(&chain);
    return 0;
}

static void write_checkpoint(const char *folder, unsigned sequence, uint64_t bytes)
{
    const struct dsdn_checkpoint_info info = {
        .sequence = sequence + 1, .bytes = bytes, .origin_height = 7, .time_ms = 8, .roots.state = {1}};
    char name[64];
    (void)snprintf(name, sizeof name, "%s/checkpoints/%012u.checkpoint", folder, sequence);
    spew(sub(&dir, name).text, (const uint8_t *)&info, sizeof info);
}

INSTEAD(bool, dsdn_follow_is_far_behind, (const struct dsdn_follow *f))
{
    return (void)f, mock.is_far_behind;
}

INSTEAD(bool, dsdn_follow_skipped_root, (const struct dsdn_follow *f, uint64_t sequence, uint8_t root[32]))
{
    (void)f, (void)sequence;
    memcpy(root, (uint8_t[32]){1}, 32);
    return true;
}

INSTEAD(int, dsdn_follow_write_skipped, (struct dsdn_follow * f, uint64_t sequence, ERROR))
{
    (void)f;
    if (!mock.bytes) return dsdn_fail(why, DSDN_E_NO_SPACE, "the disk is full");
    write_checkpoint("log", (unsigned)sequence, mock.bytes);
    mock.written++;
    return DSDN_OK;
}

INSTEAD(struct dsdn_engine *, dsdn_follow_engine, (struct dsdn_follow * f))
{
    return (void)f, chain.log.engine;
}

static void declare(unsigned sequence, uint8_t root, uint8_t kind, uint32_t bundle_len)
{
    static const uint8_t bytes[4097];
    static uint8_t hash[32];
    struct dsdn_op ops[2] = {{.event = dsdn_EVENT_transfer}, {.event = dsdn_EVENT_checkpoint_declared}};
    struct dsdn_prepared_bundle bundle = {.bundle = {.kind = kind,
                                                     .author = bytes,
                                                     .events = bytes + DSDN_BUNDLE_LEN,
                                                     .events_len = bundle_len - DSDN_BUNDLE_LEN},
                                          .first_op = 1,
                                          .op_cnt = 1};
    const struct dsdn_prepared batch = {.batch = {.bytes = bytes, .len = DSDN_BATCH_FIXED_LEN},
                                        .bundles = &bundle,
                                        .bundle_cnt = 1,
                                        .ops = ops};
    hash[0] = root;
    mock.event = (struct dsdn_ev_checkpoint_declared){.sequence = sequence, .root = hash};
    checkpoints_applied(&k, chain_state(&chain), &batch);
    assert_false(k.has_batch); /* a header without a publisher is a takeover */
}

/* c: complete; s: also a step.  The directory has their files and no others. */
static const char *kept(void)
{
    static char text[128];
    size_t len = 0, files = 0;
    *text = 0;
    for (const struct kept_checkpoint *c = k.kept; c < k.kept + k.cnt; c++) {
        len +=
            (size_t)snprintf(text + len, sizeof text - len, "%u%s ", (unsigned)c->offered.declared.sequence,
                             c->step       ? "s"
                             : c->complete ? "c"
                                           : "");
        files += 2u + c->complete + c->step;
    }
    assert_int_equal(scratch_count(sub(&dir, "checkpoints").text), files);
    return text;
}

static void the_newest_the_complete_and_the_steps_are_kept(void **unused)
{
    static const struct {
        const char *declared; /* from batch 1 on; c: by enough signers */
        bool modest;
        uint64_t reach, bytes;
        const char *kept;
    } cases[] = {{"-----", false, 9, 1, "3 4 5 "},
                 {"ccc----", false, 9, 1, "2c 3c 5 6 7 "},
                 {"ccc----", true, 9, 1, "3c 6 7 "},
                 {"cccccccc", false, 2, 1 << 30, "2s 4s 6c 7c 8c "},
                 {"c-ccc", false, 2, 1, "1s 3c 4c 5c "},
                 {"ccccc", true, 1, 32 << 20, "1s 2s 4c 5c "},
                 {"ccccc", true, 1, (32 << 20) + 1, "1s 4c 5c "}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++, end(unused), begin(unused)) {
        k.modest = cases[i].modest;
        mock.reach = cases[i].reach;
        for (unsigned n = 1; cases[i].declared[n - 1]; n++) {
            mock.enough = cases[i].declared[n - 1] == 'c';
            write_checkpoint("log", n, cases[i].bytes);
            declare(n, 1, DSDN_BUNDLE_AUTHORITY, 4096);
        }
        assert_string_equal(kept(), cases[i].kept);
        reopen();
        assert_string_equal(kept(), cases[i].kept);
        assert_true(k.kept[0].offered.height == 7 && k.kept[0].offered.time_ms == 8);
    }
}

static void fall_behind(bool modest)
{
    k.follow = (struct dsdn_follow *)&mock;
    k.modest = modest;
    mock.is_far_behind = true;
}

static void draw_near(void)
{
    mock.is_far_behind = false;
    checkpoints_draw_near(&k);
}

static void of_skipped_checkpoints_the_steps_and_the_newest_are_written(void **unused)
{
    static const struct {
        const char *declared;
        bool modest;
        uint64_t reach, bytes;
        const char *kept;
        uint32_t written;
    } cases[] = {{"cccccccc", false, 9, 1, "8c ", 1},
                 {"cccccc--", false, 9, 1, "6c 7 8 ", 3},
                 {"cccccccc", false, 2, 1, "2s 4s 6c 7c 8c ", 5},
                 {"c-ccc", false, 2, 1, "1s 3c 4c 5c ", 4},
                 {"cccccccc", true, 1, (32 << 20) + 1, "1s ", 1}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++, end(unused), begin(unused)) {
        mock.reach = cases[i].reach;
        mock.bytes = cases[i].bytes;
        for (unsigned n = 1; cases[i].declared[n - 1]; n++) {
            const uint64_t skipped_bytes = k.skipped_bytes;
            reopen();
            k.skipped_bytes = skipped_bytes;
            fall_behind(cases[i].modest);
            mock.enough = cases[i].declared[n - 1] == 'c';
            declare(n, 1, DSDN_BUNDLE_AUTHORITY, 4096);
            assert_null(checkpoints_find(&k, n));
        }
        draw_near();
        assert_string_equal(kept(), cases[i].kept);
        assert_int_equal(mock.written, cases[i].written);
        for (uint32_t at = 0; at < k.cnt; at++) assert_true(!k.kept[at].skipped && k.kept[at].offered.height == 7);
    }
}

static void a_skipped_root_is_compared_and_never_offered_without_its_file(void **unused)
{
    struct dsdn_declared newest;
    (void)unused;
    fall_behind(false);
    declare(1, 2, DSDN_BUNDLE_AUTHORITY, 4096);
    assert_has(said, "for batch 1 is not kept: its root");
    declare(1, 1, DSDN_BUNDLE_AUTHORITY, 4096);
    assert_false(checkpoints_newest(&k, &newest) || count_in(said, "serving"));
    draw_near();
    assert_has(said, "after batch 1 is not kept for newcomers: the disk is full");
    declare(2, 1, DSDN_BUNDLE_AUTHORITY, 4096);
    assert_string_equal(kept(), "");
}

static void a_declaration_must_be_expected_small_and_right(void **unused)
{
    (void)unused;
    write_checkpoint("log", 1, 1);
    declare(2, 1, DSDN_BUNDLE_POOL, 4096);
    declare(1, 1, DSDN_BUNDLE_POOL, 4097);
    mock.unexpected = true;
    declare(1, 1, DSDN_BUNDLE_POOL, 4096);
    assert_true(!*kept() && !*said);
    declare(1, 2, DSDN_BUNDLE_AUTHORITY, 4097);
    assert_has(said, "of the sequencer for batch 1 is not kept: its root");
    assert_string_equal(kept(), "");
    mock.unexpected = false;
    write_checkpoint(".", 1, 9); /* a leftover is replaced */
    for (int i = 0; i < 3; i++) declare(1, i < 2 ? 1 : 2, DSDN_BUNDLE_POOL, 4096);
    assert_string_equal(kept(), "1c ");
    assert_true(count_in(said, "serving the declared") == 1 &&
                count_in(said, "00 for batch 1 is not kept") == 1);
}

static void a_checkpoint_of_a_history_that_was_rolled_back_is_replaced(void **unused)
{
    const struct dsdn_checkpoint_info other = {.sequence = 2, .roots.state = {2}};
    struct path own = sub(&dir, "log/checkpoints/000000000001.checkpoint");
    (void)unused;
    write_checkpoint("log", 1, 1);
    declare(1, 1, DSDN_BUNDLE_AUTHORITY, 4096);
    assert_int_equal(unlink(own.text), 0);
    declare(1, 2, DSDN_BUNDLE_POOL, 4096); /* a declaration alone removes nothing */
    assert_string_equal(kept(), "1c ");
    spew(own.text, (const uint8_t *)&other, sizeof other);
    mock.enough = false;
    declare(1, 2, DSDN_BUNDLE_AUTHORITY, 4096);
    reopen();
    assert_string_equal(kept(), "1 ");
    assert_int_equal(k.kept[0].offered.declared.root[0], 2);
}

static void at_most_256_correctly_named_files_are_kept(void **unused)
{
    char from[CHECKPOINTS_PATH_CAP], to[CHECKPOINTS_PATH_CAP];
    (void)unused;
    for (unsigned n = 1; n <= 257; n++) write_checkpoint(".", n, 1);
    reopen();
    assert_int_equal(k.cnt, 256);
    for (size_t i = 1; i < 256; i++)
        assert_true(k.kept[i - 1].offered.declared.sequence < k.kept[i].offered.declared.sequence);
    checkpoints_path(&k, 257, "checkpoint", from);
    checkpoints_path(&k, 300, "checkpoint", to);
    assert_int_equal(rename(from, to), 0);
    reopen();
    assert_int_equal(k.cnt, 255);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)
    const struct CMUnitTest tests[] = {
        TEST(the_newest_the_complete_and_the_steps_are_kept),
        TEST(of_skipped_checkpoints_the_steps_and_the_newest_are_written),
        TEST(a_skipped_root_is_compared_and_never_offered_without_its_file),
        TEST(a_declaration_must_be_expected_small_and_right),
        TEST(a_checkpoint_of_a_history_that_was_rolled_back_is_replaced),
        TEST(at_most_256_correctly_named_files_are_kept),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
