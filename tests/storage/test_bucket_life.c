/* The life of a bucket from format 1 on, with all features at once, under restarts and rollbacks. */
#include "products/storage/buckets/lifecycle.h"
#include "products/storage/buckets/lock.h"
#include "products/storage/buckets/recover.h"
#include "products/storage/buckets/seal.h"
#include "tests/support/merge_rig.h"
#include "tests/support/scale.h"
#include "tests/support/versions_rig.h"

enum { KEYS = 5, STEPS = 120, SEEDS = 3, SETTLE_LAG = 6, KEEP_DAYS = 3, LOCK_DAYS = 12, NONCURRENT_DAYS = 2 };

enum { GUEST = 2 }; /* the machines before it take turns as the writer */

struct version {
    unsigned key;
    struct version_id id;
    uint64_t seed, written_ms, until_ms;
    uint64_t sealed_ms; /* the date that the writer has reported as sealed since the last rollback */
    bool removed;
};

/* A snapshot, or without a name a commit. */
struct state {
    struct model_object objects[KEYS];
    char name[16];
    uint8_t root[32];
    uint64_t kept_ms, until_ms, sealed_ms;
};

static struct {
    struct version versions[STEPS * KEYS];
    struct state states[STEPS];
    unsigned version_cnt, state_cnt;
    uint64_t keep_ms;
    bool expires;
} life;

static struct side *writer;
static unsigned seed;

static unsigned draw(unsigned limit)
{
    return (unsigned)rand_r(&seed) / 16 % limit;
}

static uint64_t now(void)
{
    return rig.net->time_ms;
}

static const struct bucket_features *features(void)
{
    return &bucket_settings(writer->bucket)->features;
}

/* NULL: there is none. */
static struct bucket_entry *find_version(struct bucket *b, unsigned key, const struct version_id *id)
{
    struct bucket_entry *e;
    int rc;
    RIG_AWAIT(rc, version_get(b, bucket_key_of(model_key(key)), id, &e, &rig.error));
    if (rc == DSDN_E_NOT_FOUND) return NULL;
    RIG_OK(rc);
    return e;
}

/* 0: there is no such object. */
static uint64_t seed_at(struct bucket *b, const char *key)
{
    struct bucket_entry *e;
    int rc;
    RIG_AWAIT(rc, bucket_get(b, bucket_key_of(key), &e, &rig.error));
    if (rc == DSDN_E_NOT_FOUND) return 0;
    RIG_OK(rc);
    uint64_t found = read_object(b, e);
    free(e);
    return found;
}

static void expect_objects(struct bucket *b, const struct model_object *objects)
{
    for (unsigned k = 0; k < KEYS; k++) assert_int_equal(seed_at(b, model_key(k)), objects[k].seed);
}

/* ---- checks by another machine ---- */

/* It gets a copy of the network whose time stands still, so the writer stays in the middle of its work. */
static void on_copy(void (*check)(struct space *reader))
{
    struct fake_net *net = rig.net;
    struct space *space = writer->space, *guest = rig.sides[GUEST].space;
    struct side *reader = &rig.sides[READER];
    size_t size = net->state.cnt * sizeof *net->state.rows;
    rig.net = fake_new();
    rig.net->time_ms = net->time_ms;
    rig.net->turn_ms = 0;
    rig.net->state.cnt = net->state.cnt;
    rig.net->state.rows = memcpy(malloc(size), net->state.rows, size);
    writer->space = rig.sides[GUEST].space = NULL;
    reader->options.dir = NULL;
    RIG_OK(side_try_start(reader));
    check(reader->space);
    side_stop(reader);
    fake_free(rig.net);
    rig.net = net;
    writer->space = space;
    rig.sides[GUEST].space = guest;
}

/* Returns the root of a state that must be kept. */
static const uint8_t *root_of(const struct bucket_history *history, const struct state *state)
{
    const struct bucket_past *past = NULL;
    if (*state->name) RIG_OK(bucket_history_named(history, state->name, &past, &rig.error));
    for (size_t i = 0; !past && i < history->commit_cnt; i++)
        if (dsdn_equal32(history->commits[i].root, state->root)) past = &history->commits[i];
    if (!past) abort();
    return past->root;
}

static void check_nothing_missing(struct space *space)
{
    RIG_OK(space_find(space, "test", &rig.sides[READER].bucket, &rig.error));
    const struct bucket_usage usage = usage_of(&rig.sides[READER]);
    assert_int_equal(usage.missing + usage.lost, 0);
}

static void check_version(struct bucket *b, const struct version *v)
{
    struct bucket_entry *e = find_version(b, v->key, &v->id);
    bool may_expire = life.expires && v->until_ms <= now() && v->written_ms + NONCURRENT_DAYS * DAY <= now();
    assert_true(v->removed ? !e : e || may_expire);
    if (!e) return;
    assert_int_equal(read_object(b, e), v->seed);
    assert_int_equal(lock_of(e).until_ms, v->until_ms);
    free(e);
}

static void check_kept(struct space *space)
{
    struct bucket_history history = {0};
    check_nothing_missing(space);
    struct bucket *b = rig.sides[READER].bucket, *past;
    expect_objects(b, model);
    for (unsigned i = 0; i < life.version_cnt; i++) check_version(b, &life.versions[i]);
    RIG_OK(bucket_history_read(b, &history, &rig.error));
    for (const struct state *s = life.states; s < life.states + life.state_cnt; s++) {
        if (s->kept_ms <= now()) continue;
        RIG_OK(space_visit(space, bucket_id(b), root_of(&history, s), &past, &rig.error));
        expect_objects(past, s->objects);
        bucket_release(past);
    }
    bucket_history_free(&history);
}

static void recover(struct recovery *r, struct recover_options options)
{
    recover_free(r);
    r->before_ms = UINT64_MAX;
    bucket_id_of(&rig.key, "test", &r->id);
    RIG_OK(recover_list(r, &rig.error));
    RIG_OK(recover_open(r, &options, &rig.error));
}

static void check_recovery(struct space *space)
{
    struct recovery r = {.space = space};
    char path[BUCKET_KEY_MAX], id[VERSION_TEXT_CAP];
    pass_time(draw(2) ? 0 : draw(LOCK_DAYS) * DAY);
    fake_end_lease(rig.net, rig.key.public_key);
    for (const struct version *v = life.versions; v < life.versions + life.version_cnt; v++) {
        if (v->sealed_ms <= now()) continue;
        if (!r.state) recover(&r, (struct recover_options){.all_versions = true});
        version_id_text(v->id, id);
        (void)snprintf(path, sizeof path, RECOVER_VERSIONS "%s/%s", id, model_key(v->key));
        if (seed_at(r.state, path) != v->seed) assert_int_equal(seed_at(r.state, model_key(v->key)), v->seed);
    }
    for (const struct state *s = life.states; s < life.states + life.state_cnt; s++) {
        if (s->sealed_ms <= now()) continue;
        recover(&r, (struct recover_options){.snapshot = s->name});
        expect_objects(r.state, s->objects);
    }
    recover_free(&r);
}

/* ---- waiting ---- */

static void reach(enum bucket_level level)
{
    uint64_t serial = space_serial(writer->space);
    int rc;
    RIG_AWAIT(rc, space_reached(writer->space, NULL, serial, level, &rig.error));
    if (rc != DSDN_E_EXISTS) RIG_OK(rc); /* upkeep's last write has lost against ours */
}

static void settle(void)
{
    reach(BUCKET_LOG);
    rig_turns(SETTLE_LAG + 1);
}

static void assume_sealed(bool sealed)
{
    for (unsigned i = 0; i < life.version_cnt; i++)
        life.versions[i].sealed_ms = sealed ? life.versions[i].until_ms : 0;
    for (unsigned i = 0; i < life.state_cnt; i++)
        life.states[i].sealed_ms = sealed ? life.states[i].until_ms : 0;
}

static void ask_what_is_sealed(void)
{
    RIG_OK(lock_follow(writer->bucket, &rig.error));
    for (struct version *v = life.versions; v < life.versions + life.version_cnt; v++) {
        if (v->until_ms <= now()) continue;
        struct bucket_entry *e = find_version(writer->bucket, v->key, &v->id);
        if (e && lock_is_sealed(writer->bucket, e)) v->sealed_ms = v->until_ms;
        free(e);
    }
}

static void disturb(void)
{
    enum bucket_level level = draw(2) ? BUCKET_SEALED : BUCKET_LOG;
    for (unsigned turns = draw(draw(2) ? 6 : 24); turns--; rig_turn())
        (void)space_reached(writer->space, NULL, space_serial(writer->space), level, &rig.error);
    bool restarts = !draw(3);
    if (restarts) {
        reach(BUCKET_SPOOL);
        side_stop(writer);
    }
    bool keeps_unsettled = !writer->options.spool_max;
    if (keeps_unsettled && draw(2) && fake_rollback(rig.net, 1 + draw(SETTLE_LAG))) assume_sealed(false);
    if (restarts) side_start(0);
    if (draw(3)) return;
    on_copy(check_nothing_missing);
    ask_what_is_sealed();
    on_copy(check_recovery);
}

/* ---- steps ---- */

static void note_version(unsigned key)
{
    struct bucket_entry *e = find_version(writer->bucket, key, NULL);
    const struct version v = {.key = key,
                              .id = version_id_of(e),
                              .seed = model[key].seed,
                              .written_ms = e->time_ms,
                              .until_ms = lock_of(e).until_ms};
    free(e);
    for (unsigned i = 0; i < life.version_cnt; i++)
        if (!memcmp(&life.versions[i].id, &v.id, sizeof v.id)) return;
    if (!version_id_is_null(v.id)) life.versions[life.version_cnt++] = v;
}

static void write_key(void)
{
    unsigned key = draw(KEYS);
    put(writer, key, 8 + draw(draw(6) ? 2 * KIB : 400 * KIB));
    note_version(key);
    if (draw(2)) reach(BUCKET_LOG);
}

static void delete_key(void)
{
    drop(writer, draw(KEYS));
}

static void edit_version(void)
{
    struct bucket_attribute attributes[LOCK_ATTRIBUTES_MAX];
    struct lock_text text;
    if (!life.version_cnt) return;
    struct version *v = &life.versions[draw(life.version_cnt)];
    const struct version_lock lock = {BUCKET_LOCK_COMPLIANCE, now() + (1 + draw(LOCK_DAYS)) * DAY, false};
    if (features()->lock.enabled && draw(3)) {
        uint32_t cnt = lock_attributes(&lock, &text, attributes);
        if (rig_edit_version(writer->bucket, model_key(v->key), v->id, attributes, cnt)) return;
        assert_true(lock.until_ms >= v->until_ms);
        v->until_ms = lock.until_ms;
    } else if (v->seed != model[v->key].seed &&
               !rig_edit_version(writer->bucket, model_key(v->key), v->id, NULL, 0)) {
        assert_true(v->until_ms <= now());
        v->removed = true;
    }
}

static void add_lifecycle_rule(void)
{
    struct lifecycle_rule rule = lifecycle_empty_rule();
    struct dsdn_text text;
    char json[KIB];
    dsdn_text_init(&text, KIB, 0);
    rule.id = "old";
    rule.enabled = 1;
    rule.noncurrent_days = NONCURRENT_DAYS;
    lifecycle_write_rule(&text, &rule);
    (void)snprintf(json, sizeof json, "[%.*s]", (int)text.len, text.bytes);
    dsdn_text_free(&text);
    const struct bucket_entry e = {.key = bucket_key_of("\377c" LIFECYCLE_SETTING),
                                   .kind = BUCKET_OBJECT,
                                   .attributes = &(struct bucket_attribute){":value", json},
                                   .attribute_cnt = 1};
    RIG_OK(bucket_write(writer->bucket, &(struct bucket_change){.entry = &e}, 1, 0, NULL, &rig.error));
    life.expires = true;
}

static void configure(void)
{
    static const struct bucket_erasure codes[] = {{0, 0}, {2, 1}, {3, 2}};
    uint16_t days = (uint16_t)(draw(3) ? 1 + draw(LOCK_DAYS) : 0);
    const struct bucket_settings settings = {
        .features = {.erasure = codes[draw(3)],
                     .lock = {true, days ? BUCKET_LOCK_COMPLIANCE : BUCKET_LOCK_NONE, days, 0},
                     .versioning = BUCKET_VERSIONING_ON}};
    unsigned which = features()->versioning ? BUCKET_SET_LOCK : BUCKET_SET_VERSIONING;
    if (!draw(3)) which = BUCKET_SET_ERASURE;
    RIG_OK(bucket_configure(writer->bucket, which, &settings, NULL, &rig.error));
    if (!draw(6)) add_lifecycle_rule();
}

static struct state *add_state(uint64_t kept_ms)
{
    struct state *s = &life.states[life.state_cnt++];
    memcpy(s->objects, model, sizeof s->objects);
    s->kept_ms = kept_ms;
    return s;
}

static void remember_commit(void)
{
    struct space_status status;
    space_upkeep_cancel(writer->space);
    reach(BUCKET_LOG);
    space_status(writer->space, writer->bucket, &status);
    memcpy(add_state(now() + life.keep_ms)->root, status.root, sizeof status.root);
    settle();
    on_copy(check_kept);
}

static void take_snapshot(void)
{
    struct state *s = add_state(UINT64_MAX);
    (void)snprintf(s->name, sizeof s->name, "s%u", life.state_cnt);
    if (draw(3)) s->until_ms = now() + (1 + draw(LOCK_DAYS)) * DAY;
    RIG_OK(bucket_snapshot_create_locked(writer->bucket, s->name, s->until_ms, NULL, &rig.error));
}

static void prune_snapshots(void)
{
    for (struct state *s = life.states; s < life.states + life.state_cnt; s++) {
        if (s->kept_ms != UINT64_MAX || s->until_ms > now()) continue;
        RIG_OK(bucket_snapshot_delete(writer->bucket, s->name, NULL, &rig.error));
        s->kept_ms = 0;
    }
}

static void restore(void)
{
    struct restore_request request = {.mode = RESTORE_EXACT};
    struct bucket_history history = {0};
    const struct state *s = &life.states[draw(life.state_cnt + 1)];
    if (s->kept_ms <= now() + DAY / 2) return;
    settle();
    RIG_OK(bucket_history_read(writer->bucket, &history, &rig.error));
    memcpy(request.root, root_of(&history, s), sizeof request.root);
    bucket_history_free(&history);
    struct side *restorer = draw(2) ? writer : side_start(GUEST);
    RIG_OK(bucket_restore(restorer->bucket, &request, 1, NULL, &rig.error));
    disturb();
    if (restorer != writer) side_flush(restorer);
    side_stop(&rig.sides[GUEST]);
    settle();
    memcpy(model, s->objects, sizeof s->objects);
    for (unsigned k = 0; k < KEYS; k++)
        if (model[k].seed) note_version(k);
}

/* Half of the rounds go on beside the next steps. */
static void start_upkeep(void)
{
    struct upkeep_report report;
    enum upkeep_mode mode = draw(4) ? draw(3) ? UPKEEP_COMPACT : UPKEEP_MERGE : UPKEEP_PURGE;
    const char *name = mode == UPKEEP_PURGE || draw(2) ? "test" : NULL;
    for (unsigned i = 0; mode == UPKEEP_PURGE && i < life.state_cnt; i++)
        if (!*life.states[i].name) life.states[i].kept_ms = 0;
    space_upkeep_cancel(writer->space);
    if (draw(2))
        upkeep(writer, name, mode);
    else
        (void)space_upkeep(writer->space, name, mode, &report, &rig.error);
    disturb();
}

static void seal(void)
{
    reach(BUCKET_SEALED);
    assume_sealed(true);
    on_copy(check_recovery);
}

static void pass_days(void)
{
    reach(BUCKET_SPOOL);
    side_stop(writer);
    pass_time(DAY / 2 + draw(3) * DAY);
    side_start(0);
}

/* The writer first retries at growing intervals, and must then catch up. */
static void suffer_outage(void)
{
    enum { TURNS_MAX = 90, RECOVERY_TURNS = 70 };
    bool *const faults[] = {&rig.net->nodes_away, &rig.net->nodes_slow, &rig.net->nodes_forget,
                            &rig.net->log_away,   &rig.net->too_poor,   &rig.net->checks_fail};
    bool *fault = faults[draw(sizeof faults / sizeof *faults)];
    for (unsigned turn = 0, begin = draw(12), end = begin + draw(TURNS_MAX); turn < end + RECOVERY_TURNS;
         turn++) {
        *fault = turn >= begin && turn < end;
        (void)space_reached(writer->space, NULL, space_serial(writer->space), BUCKET_SEALED, &rig.error);
        rig_turn();
    }
}

/* The old machine may return with unfinished upkeep in its spool. */
static void change_machine(void)
{
    settle();
    side_stop(writer);
    pass_time(0);
    writer->options.dir = rig.sides[draw(GUEST)].dir.text;
    side_start(0);
    settle();
}

/* ---- runs ---- */

static void idle(unsigned rounds)
{
    while (rounds--) {
        pass_time((KEEP_DAYS + 1) * DAY);
        prune_snapshots();
        upkeep(writer, "test", UPKEEP_COMPACT);
        reach(BUCKET_SEALED);
    }
}

static void expect_rest(void)
{
    space_upkeep_cancel(writer->space);
    idle(LOCK_DAYS);
    uint64_t submits = rig.net->count.submits;
    idle(2);
    assert_int_equal(rig.net->count.submits, submits);
    on_copy(check_kept);
}

static void live(bool as_gateway)
{
    enum { UPKEEP_MS = 200000 };
    static void (*const steps[])(void) = {
        write_key,    write_key,    write_key, write_key,       write_key,     delete_key,      edit_version,
        edit_version, configure,    configure, remember_commit, take_snapshot, prune_snapshots, restore,
        start_upkeep, start_upkeep, seal,      pass_days,       suffer_outage, change_machine,  disturb,
        disturb,      disturb};
    struct space_options *options = &rig.sides[0].options;
    options->seals = options->claims = as_gateway;
    life.keep_ms = draw(3) ? KEEP_DAYS * DAY : 0;
    options->cache_max = draw(2); /* the default, or one byte */
    options->spool_max = draw(4) ? 0 : MIB;
    options->flushes = !as_gateway;
    options->upkeep_every_ms = as_gateway ? UPKEEP_MS : 0;
    rig.net->limits = (struct remote_limits){.chunk_max = 2 * MIB, .volume_min = 256 * KIB};
    writer = start_bucket((struct bucket_settings){.enc = DSDN_FILE_XCHACHA, .keep_ms = life.keep_ms});
    side_make_format_1(writer, "test");
    rig.net->settle_lag = SETTLE_LAG;
    for (unsigned i = 0; i < STEPS; i++) {
        steps[draw(sizeof steps / sizeof *steps)]();
        unsigned key = draw(KEYS);
        assert_int_equal(seed_at(writer->bucket, model_key(key)), model[key].seed);
    }
    seal();
    on_copy(check_kept);
    expect_rest();
}

static void all_that_is_kept_or_sealed_stays_readable(void **state)
{
    const char *given = getenv("DSDN_SEED");
    unsigned first = given ? (unsigned)strtoul(given, NULL, 10) : 1;
    for (unsigned n = first; n < first + (given ? 1 : SEEDS * test_scale()); n += (unsigned)test_stride()) {
        print_message("DSDN_SEED=%u\n", n);
        seed = n;
        memset(&life, 0, sizeof life);
        rig_setup(state);
        live(n % 2);
        rig_teardown(state);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(all_that_is_kept_or_sealed_stays_readable)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
