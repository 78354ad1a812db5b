/* A write that was acknowledged at BUCKET_MIRROR or BUCKET_LOG survives the loss of the spool. */
#include "tests/support/space_rig.h"

#include "sinks/buckets/mirror.h"
#include "tests/support/io_fault.h"
#include "tests/support/scale.h"

#include <fcntl.h>
#include <semaphore.h>
#include <stdatomic.h>

enum { KEYS = 12, SEEDS = 40, LOSSES = 3, STEPS = 25, TEXT_CAP = 3000 };

static struct mirror_options mirror;
static struct path place;
static struct fault *disk;

static int setup(void **state)
{
    rig_setup(state);
    disk = fault_new();
    place = sub(&rig.dir, "mirror");
    mirror = (struct mirror_options){.dir = place.text, .io = &disk->io, .any_device = true};
    for (int i = 0; i < 2; i++) rig.sides[i].options.mirror = &mirror;
    return 0;
}

static int teardown(void **state)
{
    rig_teardown(state);
    fault_free(disk);
    return 0;
}

static struct mirror_status status_of(const struct side *s)
{
    struct mirror_status status;
    mirror_status(s->space, &status);
    return status;
}

static void pass(uint64_t ms)
{
    rig.now_ms += ms;
    rig_step();
}

static void break_disk(int error)
{
    disk->kind = FAULT_ERRNO_ALWAYS;
    disk->error = error;
    disk->fail_at = 0;
}

/* Returns the level at which the write was acknowledged. */
static enum bucket_level put(struct side *s, const char *key, const char *text)
{
    uint64_t serial = rig_put(s->bucket, key, text);
    RIG_OK(space_reached(s->space, s->bucket, serial, BUCKET_MIRROR, &rig.error));
    return mirror_level(s->space, serial);
}

static void lose_spool(struct side *s)
{
    side_stop(s);
    scratch_remove(&s->dir);
}

static void expect_refusal(struct side *s, int code, const char *text)
{
    assert_int_equal(side_try_start(s), code);
    if (!strstr(rig.error.message, text)) fail_msg("%s", rig.error.message);
}

static void expect_on_nodes(struct side *writer, const char *key, const char *text)
{
    side_flush(writer);
    struct side *reader = side_start(2);
    rig_expect(reader->bucket, key, text);
    lose_spool(reader);
}

/* A gateway that has acknowledged one write, and committed nothing. */
static struct side *start_with_write(void)
{
    struct side *a = side_start(0);
    assert_int_equal(put(a, "secret-name", "one"), BUCKET_MIRROR);
    assert_int_equal(rig.net->count.submits, 0);
    return a;
}

static void test_replay_is_asked_for_and_repeatable(void **state)
{
    (void)state;
    size_t len;
    lose_spool(start_with_write());
    uint8_t *journal = slurp(sub(&place, "journal").text, &len);
    assert_null(memmem(journal, len, "secret-name", 11));
    free(journal);
    for (int i = 0; i < 2; i++) expect_refusal(&rig.sides[0], DSDN_E_USAGE, "--take-over");

    mirror.replay = true;
    struct side *b = side_start(1);
    assert_int_equal(status_of(b).replayed, 2);
    rig_expect(b->bucket, "secret-name", "one");
    put(b, "secret-name", "two");
    side_stop(b);
    assert_int_equal(status_of(side_start(1)).replayed, 0);
    expect_on_nodes(b, "secret-name", "two");
}

static void test_interrupted_replay(void **state)
{
    uint64_t seed = 1;
    for (uint64_t call = 1, crashed = true; crashed; call += test_stride()) {
        struct fault *own = fault_new();
        struct side *b = &rig.sides[1];
        lose_spool(start_with_write());
        mirror.replay = true;
        own->crash_at = call;
        b->options.io = &own->io;
        (void)side_try_start(b);
        crashed = own->crashed;
        side_stop(b);
        fault_power_loss(own, LOSE_ALL, &seed);
        fault_free(own);
        b->options.io = &dsdn_io_system;
        expect_on_nodes(side_start(1), "secret-name", "one");
        teardown(state);
        setup(state);
    }
}

static void test_wrong_places(void **state)
{
    (void)state;
    struct side *b = &rig.sides[1];
    struct dsdn_sign_key other;
    mirror.any_device = false;
    expect_refusal(b, DSDN_E_USAGE, "same device");
    assert_int_not_equal(access(place.text, F_OK), 0);
    mirror.any_device = mirror.replay = true;
    mirror.io = &dsdn_io_system;

    struct side *a = start_with_write();
    expect_refusal(b, DSDN_E_LOCKED, "running gateway");
    lose_spool(a);
    dsdn_sign_key_from_seed(&other, (uint8_t[32]){9});
    b->options.key = &other;
    expect_refusal(b, DSDN_E_USAGE, "another space");

    b->options.key = &rig.key;
    b->options.mirror = NULL;
    side_stop(side_start(1));
    b->options.mirror = &mirror;
    expect_refusal(b, DSDN_E_USAGE, "different gateways");
    rig_expect(side_start(0)->bucket, "secret-name", "one");
}

static void test_older_spool_does_not_overwrite(void **state)
{
    (void)state;
    struct side *a = start_with_write(), *b = &rig.sides[1];
    size_t len;
    uint8_t *backup = slurp(sub(&a->dir, "journal").text, &len);
    put(a, "later", "two");
    side_stop(a);
    spew(sub(&a->dir, "journal").text, backup, len);
    free(backup);
    expect_refusal(a, DSDN_E_USAGE, "--take-over");

    mirror.replay = true;
    put(side_start(1), "elsewhere", "three");
    lose_spool(b);
    expect_on_nodes(side_start(0), "later", "two");
    expect_on_nodes(a, "elsewhere", "three");
}

static void test_newer_mirror_that_returns_is_not_overwritten(void **state)
{
    (void)state;
    struct side *a = start_with_write(), *b = &rig.sides[1];
    side_stop(a);
    mirror.replay = true;
    assert_int_equal(put(side_start(1), "elsewhere", "two"), BUCKET_MIRROR);
    lose_spool(b);

    mirror.replay = false;
    break_disk(EIO);
    side_start(0);
    rig_step();
    disk->kind = FAULT_NONE;
    pass(5000);
    assert_non_null(strstr(status_of(a).trouble.message, "--take-over"));
    assert_int_equal(put(a, "meanwhile", "three"), BUCKET_LOG);
    side_stop(a);
    mirror.replay = true;
    expect_on_nodes(side_start(1), "elsewhere", "two");
    expect_on_nodes(b, "meanwhile", "three");
}

static void test_lost_packs_come_back(void **state)
{
    (void)state;
    struct side *a = start_with_write();
    const struct path packs = sub(&a->dir, "spool");
    scratch_remove(&packs);
    side_stop(a);
    expect_on_nodes(side_start(0), "secret-name", "one");
}

static int flip_first_byte(const char *path, const struct stat *status, int kind)
{
    size_t len;
    if (kind != FTW_F || !status->st_size) return 0;
    uint8_t *bytes = slurp(path, &len);
    bytes[0] ^= 1;
    spew(path, bytes, len);
    free(bytes);
    return 0;
}

static void test_damage_is_not_replayed(void **state)
{
    (void)state;
    lose_spool(start_with_write());
    assert_int_equal(ftw(sub(&place, "packs").text, flip_first_byte, 4), 0);
    mirror.replay = true;
    expect_refusal(&rig.sides[0], DSDN_E_CHECKSUM, "damaged");
}

static void test_falls_back_and_catches_up(void **state)
{
    (void)state;
    struct side *a = start_with_write();
    break_disk(ENOSPC);
    assert_int_equal(put(a, "full", "two"), BUCKET_LOG);
    assert_int_equal(status_of(a).trouble.code, DSDN_E_NO_SPACE);
    side_stop(a);
    expect_refusal(&rig.sides[1], DSDN_E_NO_SPACE, "mirror"); /* a new spool must know what it has */
    assert_int_equal(put(side_start(0), "restarted", "three"), BUCKET_LOG);

    disk->kind = FAULT_NONE;
    pass(5000);
    assert_int_equal(put(a, "repaired", "four"), BUCKET_MIRROR);
    lose_spool(a);
    mirror.replay = true;
    expect_on_nodes(side_start(0), "repaired", "four");
}

static void test_commit_intervals_and_size(void **state)
{
    (void)state;
    mirror.io = &dsdn_io_system;
    rig.net->turn_ms = 10000;
    struct side *a = side_start(0);
    uint64_t moves = 0;
    for (int turn = 0; turn < 420; turn++) {
        if (turn == 60) moves = rig.net->count.moves;
        if (turn % 3 == 0) put(a, "trickle", "text");
        rig_turn();
    }
    assert_in_range(rig.net->count.moves - moves, 5, 7); /* in an hour */
    side_flush(a);
    rig_turns(20);
    assert_int_equal(scratch_count(sub(&place, "packs").text), 0);
    assert_in_range(status_of(a).bytes, 1, 1000);

    put(a, "exposed", "text");
    moves = rig.net->count.moves;
    scratch_remove(&place);
    pass(2000);
    assert_non_null(strstr(status_of(a).trouble.message, "erased"));
    rig_turns(5);
    assert_int_equal(rig.net->count.moves, moves + 1);
    assert_int_equal(put(a, "again", "text"), BUCKET_MIRROR);
}

static void test_declared_pack_is_longer_than_its_copy(void **state)
{
    (void)state;
    struct side *a = start_with_write();
    break_disk(EIO);
    rig.net->nodes_away = true;
    rig_put(a->bucket, "unanswered", "two");
    rig_turns(3);
    assert_true(rig.net->count.declares > 0);
    lose_spool(a);
    disk->kind = FAULT_NONE;
    rig.net->nodes_away = false;
    mirror.replay = true;
    expect_on_nodes(side_start(0), "secret-name", "one");
}

/* ---- a disk that hangs ---- */

static sem_t woken, stuck, freed;
static atomic_bool hangs;

static int hanging_fsync(void *self, int fd)
{
    if (hangs && (sem_post(&stuck) || sem_wait(&freed))) return -1;
    return dsdn_io_system.fsync(self, fd);
}

static void wake(void *self)
{
    sem_post(self);
}

/* The clock stands still, so nothing falls back. */
static void await_mirror(struct side *s)
{
    for (rig_step(); !mirror_has(s->space, space_serial(s->space)); rig_step()) sem_wait(&woken);
}

static void hang_at_next_write(struct side *s)
{
    hangs = true;
    rig_put(s->bucket, "stuck", "text");
    for (; sem_trywait(&stuck) != 0; usleep(1000)) rig_step();
}

static struct side *start_with_thread(void)
{
    static struct dsdn_io io;
    assert_false(sem_init(&woken, 0, 0) || sem_init(&stuck, 0, 0) || sem_init(&freed, 0, 0));
    io = dsdn_io_system;
    io.fsync = hanging_fsync;
    mirror.io = &io;
    mirror.wake = wake;
    mirror.self = &woken;
    struct side *a = side_start(0);
    await_mirror(a);
    return a;
}

static void test_write_during_an_update_waits_for_the_next(void **state)
{
    (void)state;
    struct side *a = start_with_thread();
    hang_at_next_write(a);
    uint64_t first = space_serial(a->space), second = rig_put(a->bucket, "meanwhile", "text");
    RIG_OK(space_reached(a->space, a->bucket, second, BUCKET_SPOOL, &rig.error));
    assert_false(mirror_has(a->space, first));
    for (sem_post(&freed); !mirror_has(a->space, first); usleep(1000), rig_step())
        if (!sem_trywait(&stuck)) sem_post(&freed);
    int early = space_reached(a->space, a->bucket, second, BUCKET_MIRROR, &rig.error);
    sem_wait(&stuck);
    hangs = false;
    sem_post(&freed);
    assert_int_equal(early, DSDN_E_AGAIN);

    await_mirror(a);
    lose_spool(a);
    mirror.replay = true;
    mirror.wake = NULL;
    while (side_try_start(a) == DSDN_E_LOCKED) usleep(1000); /* a slow thread outlives its gateway */
    side_stop(a);
    expect_on_nodes(side_start(0), "meanwhile", "text");
}

static void test_hanging_mirror(void **state)
{
    (void)state;
    struct side *a = start_with_thread();
    hang_at_next_write(a);
    assert_int_equal(put(a, "meanwhile", "text"), BUCKET_LOG);
    pass(15000);
    assert_non_null(strstr(status_of(a).trouble.message, "not responded"));
    hangs = false;
    sem_post(&freed);
    await_mirror(a);

    hang_at_next_write(a);
    side_stop(a); /* it leaves the thread behind */
}

/* ---- seeded ---- */

static struct {
    uint64_t seed;
    unsigned written[KEYS], acknowledged[KEYS]; /* versions */
    uint64_t serials[KEYS];
} model;

static unsigned below(unsigned limit)
{
    model.seed = model.seed * 6364136223846793005U + 1442695040888963407U;
    return (unsigned)(model.seed >> 33) % limit;
}

static const char *key_of(unsigned key)
{
    static char name[16];
    (void)snprintf(name, sizeof name, "key-%u", key);
    return name;
}

static const char *text_of(unsigned key, unsigned version)
{
    static char text[TEXT_CAP + 32];
    (void)snprintf(text, sizeof text, "%u %*u", version, (int)((key + 7 * version) * 977 % TEXT_CAP), key);
    return text;
}

static void act(struct side *s, enum bucket_level level)
{
    unsigned what = below(20), key = below(KEYS);
    if (what < 9) {
        model.serials[key] = rig_put(s->bucket, key_of(key), text_of(key, ++model.written[key]));
    } else if (what < 15) {
        rig_turn();
    } else if (what < 17) {
        (void)space_reached(s->space, NULL, space_serial(s->space), BUCKET_LOG, NULL);
    } else if (what < 19) {
        disk->kind = below(3) ? FAULT_ERRNO : FAULT_ERRNO_ALWAYS;
        disk->error = below(2) ? EIO : ENOSPC;
        disk->fail_at = disk->calls + 1 + below(30);
    } else {
        pass(5000);
    }
    for (unsigned steps = below(4); steps; steps--) (void)space_step(s->space, rig.now_ms, rig.net->time_ms);
    for (key = 0; key < KEYS; key++)
        if (model.serials[key] && !space_reached(s->space, s->bucket, model.serials[key], level, NULL)) {
            model.acknowledged[key] = model.written[key];
            model.serials[key] = 0;
        }
}

static void check_model(struct side *s)
{
    for (unsigned key = 0; key < KEYS; key++) {
        const char *text = rig_get(s->bucket, key_of(key));
        unsigned version = text ? (unsigned)strtoul(text, NULL, 10) : 0;
        assert_in_range(version, model.acknowledged[key], model.written[key]);
        if (text) assert_string_equal(text, text_of(key, version));
    }
}

static void play(uint64_t seed)
{
    enum bucket_level level = seed % 5 ? BUCKET_MIRROR : BUCKET_LOG;
    memset(&model, 0, sizeof model);
    model.seed = seed;
    if (below(2)) rig.net->limits.volume_min = TEXT_CAP;
    rig.net->settle_lag = below(2) ? 2 : 50;
    mirror.replay = true;
    if (level == BUCKET_LOG) rig.sides[0].options.mirror = NULL;
    struct side *s = side_start(0);
    side_flush(s);
    for (int loss = 0; loss < LOSSES; loss++) {
        for (unsigned steps = 1 + below(2 * STEPS); steps; steps--) act(s, level);
        disk->crash_at = disk->calls + 1 + below(10);
        act(s, level);
        (below(4) ? lose_spool : side_stop)(s);
        fault_power_loss(disk, below(FAULT_LOSSES), &model.seed);
        fault_free(disk);
        disk = fault_new();
        mirror.io = &disk->io;
        memset(model.serials, 0, sizeof model.serials);
        rig_turn();
        check_model(side_start(0));
    }
    side_flush(s);
    check_model(side_start(2));
}

static void test_spool_is_erased_under_load(void **state)
{
    const char *given = getenv("DSDN_SEED");
    uint64_t first = given ? strtoull(given, NULL, 10) : 1, last = given ? first : SEEDS;
    for (uint64_t seed = first; seed <= last; seed += test_stride()) {
        print_message("seed %llu\n", (unsigned long long)seed);
        play(seed);
        teardown(state);
        setup(state);
    }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_replay_is_asked_for_and_repeatable),
        TEST(test_interrupted_replay),
        TEST(test_wrong_places),
        TEST(test_older_spool_does_not_overwrite),
        TEST(test_newer_mirror_that_returns_is_not_overwritten),
        TEST(test_lost_packs_come_back),
        TEST(test_damage_is_not_replayed),
        TEST(test_falls_back_and_catches_up),
        TEST(test_commit_intervals_and_size),
        TEST(test_declared_pack_is_longer_than_its_copy),
        TEST(test_spool_is_erased_under_load),
        TEST(test_write_during_an_update_waits_for_the_next),
        TEST(test_hanging_mirror),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
