/* What bucket_confirm has confirmed is found by the next writer, and a fenced one confirms nothing. */
#include "tests/support/space_rig.h"

#include "products/storage/buckets/tails.h"
#include "products/storage/buckets/versions.h"

static int setup(void **state)
{
    rig_setup(state);
    rig.tails = fake_tails_new(TAIL_NODES + 1);
    for (int i = 0; i < RIG_SIDES; i++) rig.sides[i].options.claims = rig.sides[i].options.exclusive = true;
    return 0;
}

static void stop_node(const uint8_t key[32], bool is_down)
{
    rig.tails->nodes[key[0] - 1].is_down = is_down;
}

static void destroy_node(const uint8_t key[32])
{
    fake_tails_restart(rig.tails, key[0] - 1U, true);
}

static int try_confirm(struct side *s, uint64_t serial, enum confirm_scope scope, enum bucket_level *level)
{
    *level = BUCKET_NODES;
    return bucket_confirm(s->bucket, serial, scope, level, &rig.error);
}

static enum bucket_level confirm(struct side *s, uint64_t serial, enum confirm_scope scope)
{
    enum bucket_level level;
    RIG_OK(try_confirm(s, serial, scope, &level));
    return level;
}

static enum bucket_level put(struct side *s, const char *key, const char *text)
{
    return confirm(s, rig_put(s->bucket, key, text), CONFIRM_ONE);
}

static void expect_fenced(struct side *s, uint64_t serial, enum bucket_level wanted)
{
    enum bucket_level level;
    int rc;
    RIG_AWAIT(rc, (level = wanted, bucket_confirm(s->bucket, serial, CONFIRM_ONE, &level, &rig.error)));
    assert_int_equal(rc, DSDN_E_LOCKED);
}

/* A gateway whose tail the log names. */
static struct side *start_gateway(int number)
{
    struct side *s = side_start(number);
    assert_int_equal(put(s, "first", "zero"), BUCKET_LOG);
    side_flush(s);
    assert_int_equal(bucket_settings(s->bucket)->tail.place.node_cnt, TAIL_NODES);
    return s;
}

static void destroy(struct side *s)
{
    side_stop(s);
    scratch_remove(&s->dir);
}

static int try_take_over(struct side *s)
{
    const struct bucket_settings settings = {.writer = s->options.writer};
    int rc;
    RIG_AWAIT(rc, bucket_configure(s->bucket, BUCKET_SET_WRITER, &settings, NULL, &rig.error));
    return rc;
}

static struct side *take_over(int number)
{
    struct side *s = side_start(number);
    RIG_OK(try_take_over(s));
    side_flush(s);
    assert_false(bucket_head_names_other_writer(s->bucket));
    return s;
}

static struct tail_place place_of(const struct side *s)
{
    return bucket_settings(s->bucket)->tail.place;
}

static void expect_no_conflict(struct side *s)
{
    struct bucket_cursor *cursor = bucket_cursor_new(s->bucket);
    struct bucket_entry *e;
    RIG_OK(bucket_cursor_next(cursor, &e, &rig.error));
    assert_int_not_equal(e->key.bytes[0], '.');
    free(e);
    bucket_cursor_free(cursor);
}

static void writes_and_deletions_survive_the_gateway_and_any_node(void **state)
{
    for (int lost = 0; lost < TAIL_NODES; lost++) {
        struct side *a = start_gateway(0);
        const uint64_t moves = rig.net->count.moves;
        assert_int_equal(put(a, "key", "one"), BUCKET_NODES);
        assert_int_equal(put(a, "key", "two"), BUCKET_NODES);
        rig_delete(a->bucket, "first");
        assert_int_equal(confirm(a, space_serial(a->space), CONFIRM_ONE), BUCKET_NODES);
        assert_int_equal(rig.net->count.moves, moves);
        destroy_node(place_of(a).nodes[lost]);
        destroy(a);
        destroy(take_over(1));
        struct side *reader = side_start(2);
        rig_expect(reader->bucket, "key", "two");
        rig_expect(reader->bucket, "first", NULL);
        expect_no_conflict(reader);
        rig_teardown(state);
        setup(state);
    }
}

static void a_version_keeps_its_id(void **state)
{
    (void)state;
    struct side *a = start_gateway(0);
    struct bucket_entry *before, *after;
    const struct bucket_settings on = {.features.versioning = BUCKET_VERSIONING_ON};
    RIG_OK(bucket_configure(a->bucket, BUCKET_SET_VERSIONING, &on, NULL, &rig.error));
    assert_int_equal(put(a, "key", "one"), BUCKET_NODES);
    RIG_OK(bucket_get(a->bucket, bucket_key_of("key"), &before, &rig.error));
    assert_int_equal(put(a, "key", "two"), BUCKET_NODES);
    destroy(a);
    struct side *b = take_over(1);
    const struct version_id id = version_id_of(before);
    rig_expect(b->bucket, "key", "two");
    RIG_OK(version_get(b->bucket, bucket_key_of("key"), &id, &after, &rig.error));
    assert_memory_equal(after->md5, before->md5, sizeof after->md5);
    free(before);
    free(after);
}

static void a_takeover_is_refused_without_two_nodes(void **state)
{
    (void)state;
    struct side *a = start_gateway(0);
    const struct tail_place place = place_of(a);
    assert_int_equal(put(a, "key", "one"), BUCKET_NODES);
    destroy(a);
    destroy_node(place.nodes[0]);
    stop_node(place.nodes[1], true);
    struct side *b = side_start(1);
    assert_int_equal(try_take_over(b), DSDN_E_IO);
    assert_non_null(strstr(rig.error.message, "--accept-loss"));
    side_stop(b);
    b->options.accepts_loss = true;
    rig_expect(take_over(1)->bucket, "key", "one");
}

static void a_fenced_gateway_confirms_nothing(void **state)
{
    (void)state;
    struct side *a = start_gateway(0), *b = side_start(1);
    assert_int_equal(put(a, "key", "old"), BUCKET_NODES);
    b->writer->held_back = true; /* so that the log goes on naming the first */
    RIG_OK(try_take_over(b));
    const uint64_t late = rig_put(a->bucket, "key", "late");
    for (enum bucket_level level = BUCKET_NODES; level <= BUCKET_SEALED; level++)
        expect_fenced(a, late, level);
    expect_fenced(a, late, BUCKET_SPOOL);
    a->writer->held_back = true;
    b->writer->held_back = false;
    side_flush(b);
    put(b, "other", "text");
    rig_delete(b->bucket, "key");
    assert_int_equal(confirm(b, space_serial(b->space), CONFIRM_ONE), BUCKET_NODES);

    a->writer->held_back = false;
    rig_turns(30);
    expect_fenced(a, late, BUCKET_LOG);
    side_flush(b);
    rig_expect(side_start(2)->bucket, "key", NULL);
}

/* The request that waits for the write outlasts both takeovers. */
static void a_write_behind_a_fence_stays_unconfirmed_when_the_bucket_comes_back(void **state)
{
    (void)state;
    struct side *a = start_gateway(0), *b = side_start(1);
    assert_int_equal(put(a, "key", "old"), BUCKET_NODES);
    a->writer->held_back = b->writer->held_back = true;
    RIG_OK(try_take_over(b));
    const uint64_t late = rig_put(a->bucket, "key", "late");
    b->writer->held_back = false;
    side_flush(b);
    a->writer->held_back = false;
    rig_turns(30);
    RIG_OK(try_take_over(a));
    side_flush(a);
    for (enum bucket_level level = BUCKET_NODES; level <= BUCKET_SEALED; level++)
        expect_fenced(a, late, level);
    put(a, "key", "new");
}

/* Its commit has some of the tail, and lands after the tail has been read. */
static void a_write_is_applied_once_if_both_commit_it(void **state)
{
    (void)state;
    struct side *a = start_gateway(0), *b = side_start(1);
    put(a, "key", "one");
    a->writer->held_back = b->writer->held_back = true;
    (void)space_reached(a->space, NULL, space_serial(a->space), BUCKET_LOG, NULL);
    rig_step();
    assert_int_equal(put(a, "key", "two"), BUCKET_NODES);
    RIG_OK(try_take_over(b));
    a->writer->held_back = false;
    for (uint64_t moves = rig.net->count.moves; moves == rig.net->count.moves;) rig_turn();
    destroy(a);
    b->writer->held_back = false;
    side_flush(b);
    rig_expect(b->bucket, "key", "two");
    expect_no_conflict(b);
}

static void a_takeover_loses_against_a_tail_that_it_has_not_read(void **state)
{
    (void)state;
    side_flush(side_start(0));
    struct side *a = &rig.sides[0], *b = side_start(1);
    b->writer->held_back = true;
    RIG_OK(try_take_over(b));
    put(a, "first", "zero");
    side_flush(a);
    assert_int_equal(put(a, "key", "one"), BUCKET_NODES);
    destroy(a);
    b->writer->held_back = false;
    int rc;
    RIG_AWAIT(rc, space_reached(b->space, b->bucket, space_serial(b->space), BUCKET_LOG, &rig.error));
    assert_int_equal(rc, DSDN_E_EXISTS);
    RIG_OK(try_take_over(b));
    side_flush(b);
    rig_expect(b->bucket, "key", "one");
}

static void nothing_is_confirmed_from_a_tail_that_the_log_does_not_name(void **state)
{
    (void)state;
    enum bucket_level level;
    side_flush(side_start(0));
    struct side *a = &rig.sides[0];
    a->writer->held_back = true;
    for (int i = 0; i < 3; i++) {
        const uint64_t serial = rig_put(a->bucket, "key", "one");
        for (int step = 0; step < 5; step++, rig_step())
            assert_int_equal(try_confirm(a, serial, CONFIRM_ONE, &level), DSDN_E_AGAIN);
    }
    assert_int_equal(place_of(a).node_cnt, TAIL_NODES);
}

static void writes_wait_for_the_log_while_too_few_nodes_answer(void **state)
{
    (void)state;
    struct side *a = start_gateway(0);
    const struct tail_place place = place_of(a);
    stop_node(place.nodes[0], true);
    assert_int_equal(put(a, "key", "one"), BUCKET_NODES);
    stop_node(place.nodes[1], true);
    assert_int_equal(put(a, "key", "two"), BUCKET_LOG);
    stop_node(place.nodes[0], false);
    stop_node(place.nodes[1], false);
    rig_turns(120);
    assert_int_equal(put(a, "key", "three"), BUCKET_NODES);
}

/* The gateway is lost at each stage of the replacement in turn, and no write waits for the log. */
static void a_dead_node_is_replaced_without_a_gap(void **state)
{
    for (int stage = 0; stage < 5; stage++) {
        char text[16];
        struct side *a = start_gateway(0);
        const struct tail_place old = place_of(a);
        destroy_node(old.nodes[0]);
        for (int turn = 0, since = -1; since < stage; turn++) {
            assert_in_range(turn, 0, 200);
            rig_turn();
            (void)snprintf(text, sizeof text, "%d", turn);
            assert_int_equal(put(a, "key", text), BUCKET_NODES);
            since += memcmp(place_of(a).id, old.id, sizeof old.id) != 0;
        }
        assert_int_equal(place_of(a).node_cnt, TAIL_NODES);
        destroy(a);
        rig_turn();
        rig_expect(take_over(1)->bucket, "key", text);
        rig_teardown(state);
        setup(state);
    }
}

/* The commit that names the new tail may land at any moment, and a successor then reads only that one. */
static void a_write_waits_for_both_tails_while_one_replaces_the_other(void **state)
{
    (void)state;
    enum bucket_level level;
    fake_tails_free(rig.tails);
    rig.tails = fake_tails_new(2 * TAIL_NODES);
    for (int i = 0; i < TAIL_NODES; i++) rig.tails->nodes[i].is_down = true;
    struct side *a = start_gateway(0);
    const struct tail_place old = place_of(a);
    for (int i = 0; i < TAIL_NODES; i++) rig.tails->nodes[i].is_down = false;
    a->writer->held_back = true;
    destroy_node(old.nodes[0]);
    assert_int_equal(put(a, "key", "one"), BUCKET_NODES);
    rig_step();
    const struct tail_place new = place_of(a);
    for (int i = 0; i < TAIL_NODES; i++) assert_in_range(new.nodes[i][0], 1, TAIL_NODES);

    for (int i = 0; i < TAIL_NODES; i++) rig.tails->nodes[i].is_silent = true;
    const uint64_t serial = rig_put(a->bucket, "key", "two");
    for (int step = 0; step < 5; step++, rig_step())
        assert_int_equal(try_confirm(a, serial, CONFIRM_ONE, &level), DSDN_E_AGAIN);
    for (int i = 0; i < TAIL_NODES; i++) rig.tails->nodes[i].is_silent = false;
    assert_int_equal(confirm(a, serial, CONFIRM_ONE), BUCKET_NODES);
}

static void a_large_object_is_sent_once_and_holds_up_no_small_one(void **state)
{
    (void)state;
    const struct dsdn_view large = {calloc(1, TAILS_WRITE_MAX + (1 << 20)), TAILS_WRITE_MAX + (1 << 20)};
    struct side *a = start_gateway(0);
    struct tails_status status;
    uint64_t serial;
    RIG_OK(rig_try_put(a->bucket, "large", large, (struct bucket_change){0}, 0, &serial));
    free((void *)large.bytes);
    assert_int_equal(put(a, "small", "one"), BUCKET_NODES);
    tails_status(a->space, &status);
    assert_in_range(status.kept_bytes, 1, 4096);
    assert_int_equal(confirm(a, space_serial(a->space), CONFIRM_ALL), BUCKET_LOG);
    assert_int_equal(confirm(a, serial, CONFIRM_ONE), BUCKET_LOG);
}

static void a_gateway_recovers_what_its_own_spool_has_lost(void **state)
{
    (void)state;
    size_t len;
    struct side *a = start_gateway(0);
    put(a, "key", "one");
    uint8_t *backup = slurp(sub(&a->dir, "journal").text, &len);
    assert_int_equal(put(a, "key", "two"), BUCKET_NODES);
    side_stop(a);
    spew(sub(&a->dir, "journal").text, backup, len);
    free(backup);
    rig_expect(side_start(0)->bucket, "key", "two");

    put(a, "first", "again");
    side_flush(a);
    assert_int_equal(put(a, "key", "three"), BUCKET_NODES);
    destroy(a);
    rig_expect(side_start(0)->bucket, "key", "three");
    expect_no_conflict(a);
}

static void an_old_tail_does_not_overtake_a_write_of_an_outage(void **state)
{
    (void)state;
    size_t len;
    struct side *a = start_gateway(0);
    put(a, "key", "one");
    uint8_t *synced = slurp(sub(&a->dir, "journal").text, &len);
    rig_put(a->bucket, "key", "only on the nodes");
    rig_step();
    side_stop(a);
    spew(sub(&a->dir, "journal").text, synced, len);
    free(synced);
    rig.net->log_away = true;
    rig_put(side_start(0)->bucket, "key", "later");
    rig.net->log_away = false;
    rig_turns(5);
    side_flush(a);
    rig_expect(a->bucket, "key", "later");
}

static void a_bucket_is_deleted_and_created_in_the_log(void **state)
{
    (void)state;
    struct side *a = start_gateway(0);
    const struct bucket_settings settings = {.name = "test", .enc = DSDN_FILE_XCHACHA, .copies = 3};
    uint64_t deletion;
    RIG_OK(bucket_configure(a->bucket, BUCKET_SET_DELETED, &settings, &deletion, &rig.error));
    RIG_OK(space_create(a->space, &settings, NULL, NULL, &rig.error));
    assert_int_equal(put(a, "key", "one"), BUCKET_LOG);
    assert_int_equal(confirm(a, deletion, CONFIRM_ONE), BUCKET_LOG);
    side_flush(a);
    assert_int_equal(put(a, "key", "two"), BUCKET_NODES);
    destroy(a);
    struct side *b = take_over(1);
    rig_expect(b->bucket, "key", "two");
    rig_expect(b->bucket, "first", NULL);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, rig_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(writes_and_deletions_survive_the_gateway_and_any_node),
        TEST(a_version_keeps_its_id),
        TEST(a_takeover_is_refused_without_two_nodes),
        TEST(a_fenced_gateway_confirms_nothing),
        TEST(a_write_behind_a_fence_stays_unconfirmed_when_the_bucket_comes_back),
        TEST(a_write_is_applied_once_if_both_commit_it),
        TEST(a_takeover_loses_against_a_tail_that_it_has_not_read),
        TEST(nothing_is_confirmed_from_a_tail_that_the_log_does_not_name),
        TEST(writes_wait_for_the_log_while_too_few_nodes_answer),
        TEST(a_dead_node_is_replaced_without_a_gap),
        TEST(a_write_waits_for_both_tails_while_one_replaces_the_other),
        TEST(a_large_object_is_sent_once_and_holds_up_no_small_one),
        TEST(a_gateway_recovers_what_its_own_spool_has_lost),
        TEST(an_old_tail_does_not_overtake_a_write_of_an_outage),
        TEST(a_bucket_is_deleted_and_created_in_the_log),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
