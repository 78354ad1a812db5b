/* Random writes, removals and restores, under restarts and rollbacks, against lists of versions. */
#include "tests/support/scale.h"
#include "tests/support/versions_rig.h"

enum { KEYS = 4, STEPS = 120, SEEDS = 8, SETTLE_LAG = 3, ANYONE = -1 };

static const char *const keys[KEYS] = {"a", "a\x01", "a/b", "b"};

struct version {
    struct version_id id;
    char content[RIG_TEXT_CAP], tag[16];
    int writer; /* the only one that is sure to see it */
};

static struct model {
    struct version versions[KEYS][STEPS]; /* the newest first */
    size_t cnt[KEYS];
} model, earlier;

static unsigned seed, step;

static unsigned draw(size_t limit)
{
    return (unsigned)rand_r(&seed) / 16 % (unsigned)limit;
}

static bool is_same_id(struct version_id a, struct version_id b)
{
    return !memcmp(&a, &b, sizeof a);
}

static void model_remove(unsigned k, size_t at)
{
    memmove(&model.versions[k][at], &model.versions[k][at + 1],
            (--model.cnt[k] - at) * sizeof(struct version));
}

static void model_add(unsigned k, struct version v)
{
    for (size_t i = model.cnt[k]; i--;)
        if (version_id_is_null(v.id) && is_same_id(model.versions[k][i].id, v.id)) model_remove(k, i);
    memmove(&model.versions[k][1], &model.versions[k][0], model.cnt[k]++ * sizeof v);
    model.versions[k][0] = v;
}

static const struct version *current(const struct model *m, unsigned k)
{
    return m->cnt[k] && strcmp(m->versions[k][0].content, "-") != 0 ? &m->versions[k][0] : NULL;
}

/* ---- checking ---- */

static void check_entry(struct bucket *b, struct bucket_entry *e, unsigned k, size_t at)
{
    const struct version *v = &model.versions[k][at];
    assert_non_null(e);
    const char *tag = bucket_entry_attribute(e, ":tag");
    assert_string_equal((const char *)e->key.bytes, keys[k]);
    assert_string_equal(rig_content(b, e), v->content);
    assert_string_equal(tag ? tag : "", v->tag);
    assert_true(is_same_id(version_id_of(e), v->id));
    assert_int_equal(!version_replaced_ms(e), !at);
    free(e);
}

static void check(struct bucket *b)
{
    struct version_cursor *cursor = version_cursor_new(b, bucket_key_of(""));
    for (unsigned k = 0; k < KEYS; k++) {
        rig_expect(b, keys[k], current(&model, k) ? current(&model, k)->content : NULL);
        for (size_t i = 0; i < model.cnt[k]; i++) {
            struct bucket_entry *e;
            check_entry(b, rig_next_version(cursor), k, i);
            if (draw(3)) continue;
            version_cursor_seek(cursor, bucket_key_of(keys[k]), &model.versions[k][i].id); /* a new page */
            RIG_OK(version_get(b, bucket_key_of(keys[k]), &model.versions[k][i].id, &e, &rig.error));
            check_entry(b, e, k, i);
        }
    }
    assert_null(rig_next_version(cursor));
    version_cursor_free(cursor);
}

/* ---- steps ---- */

static void write_key(int writer, unsigned k, bool deletes)
{
    struct bucket *b = rig.sides[writer].bucket;
    struct version v = {.content = "-", .writer = writer};
    uint8_t versioning = bucket_settings(b)->features.versioning;
    if (deletes) {
        rig_delete(b, keys[k]);
    } else {
        (void)snprintf(v.content, sizeof v.content, "step %u", step);
        rig_put(b, keys[k], v.content);
    }
    if (deletes && !versioning) {
        model.cnt[k] = 0;
        return;
    }
    v.id = rig_latest_id(b, keys[k]);
    assert_int_equal(version_id_is_null(v.id), versioning != BUCKET_VERSIONING_ON);
    model_add(k, v);
}

static void edit_key(int writer, unsigned k, bool removes)
{
    char tag[16];
    size_t at = model.cnt[k] && draw(2) ? draw(model.cnt[k]) : 0;
    struct version *v = &model.versions[k][at];
    if (!model.cnt[k] || (v->writer != writer && v->writer != ANYONE)) return;
    v->writer = writer;
    (void)snprintf(tag, sizeof tag, "%u", step);
    int refused = rig_edit_version(rig.sides[writer].bucket, keys[k], v->id,
                                   removes ? NULL : &(struct bucket_attribute){":tag", tag}, !removes);
    if (refused == DSDN_E_NOT_FOUND && rig.sides[1].space)
        return; /* its spool hides where the other has moved it */
    assert_int_equal(refused, !removes && !strcmp(v->content, "-") ? DSDN_E_USAGE : DSDN_OK);
    if (removes)
        model_remove(k, at);
    else if (!refused)
        memcpy(v->tag, tag, sizeof tag);
}

static void disturb(struct side *s)
{
    (void)space_reached(s->space, NULL, space_serial(s->space), BUCKET_LOG, &rig.error);
    rig_turns((int)draw(5));
    if (!draw(3)) fake_rollback(rig.net, 1 + draw(SETTLE_LAG));
    if (!draw(4)) side_restart(s);
}

static void act(int writer)
{
    unsigned choice = draw(10), k = draw(KEYS);
    if (choice < 5)
        write_key(writer, k, choice >= 3);
    else if (choice < 8)
        edit_key(writer, k, choice < 7);
    else
        disturb(&rig.sides[writer]);
}

static void settle(void)
{
    for (int i = 0; i < RIG_SIDES; i++)
        if (rig.sides[i].space) side_flush(&rig.sides[i]);
    rig_turns(SETTLE_LAG + 1);
}

static void restore(struct side *s, struct restore_request request)
{
    bool versioned = bucket_settings(s->bucket)->features.versioning;
    request.mode = draw(2) ? RESTORE_EXACT : RESTORE_FILES;
    if (draw(2)) request.path[0] = 'a';
    RIG_OK(bucket_restore(s->bucket, &request, 0, NULL, &rig.error));
    for (int i = 0; i < 3; i++) disturb(s);
    settle();
    for (unsigned k = 0; k < KEYS; k++) {
        const struct version *then = current(&earlier, k), *now = current(&model, k);
        struct version v = then ? *then : (struct version){.content = "-"};
        if ((*request.path && k % 2) || (!then && (!now || request.mode != RESTORE_EXACT))) continue;
        if (then && now && !strcmp(then->content, now->content) && !strcmp(then->tag, now->tag)) continue;
        if (versioned) v.id = rig_latest_id(s->bucket, keys[k]);
        if (versioned || then)
            model_add(k, v);
        else
            model.cnt[k] = 0;
    }
}

/* ---- runs ---- */

static void run_one_writer(void)
{
    struct side *s = side_start_with(BUCKET_VERSIONING_OFF);
    struct restore_request request = side_remember(s, RESTORE_FILES);
    earlier = model;
    rig.net->settle_lag = SETTLE_LAG;
    for (step = 0; step < STEPS; step++) {
        unsigned choice = draw(24);
        if (choice < 2 && step > STEPS / 8) {
            rig_set_versioning(s, choice ? BUCKET_VERSIONING_ON : BUCKET_VERSIONING_SUSPENDED);
        } else if (choice == 2) {
            settle();
            request = side_remember(s, RESTORE_FILES);
            earlier = model;
        } else if (choice == 3) {
            restore(s, request);
        } else {
            act(0);
        }
        check(s->bucket);
    }
    settle();
    check(side_start(1)->bucket);
}

static int newest_first(const void *left, const void *right)
{
    return memcmp(right, left, sizeof(struct version_id));
}

static void run_two_writers(void)
{
    enum { ROUND = 30 };
    side_start_with(BUCKET_VERSIONING_ON);
    side_start(1);
    rig.net->settle_lag = SETTLE_LAG;
    for (step = 1; step <= STEPS; step++) {
        act((int)draw(2));
        if (step % ROUND) continue;
        settle();
        for (unsigned k = 0; k < KEYS; k++) {
            qsort(model.versions[k], model.cnt[k], sizeof(struct version), newest_first);
            for (size_t i = 0; i < model.cnt[k]; i++) model.versions[k][i].writer = ANYONE;
        }
        check(rig.sides[draw(2)].bucket);
    }
}

static void run_seeds(void (*run)(void))
{
    const char *given = getenv("DSDN_SEED");
    unsigned first = given ? (unsigned)strtoul(given, NULL, 10) : 1;
    for (unsigned n = first; n < first + (given ? 1 : SEEDS * test_scale()); n += (unsigned)test_stride()) {
        print_message("DSDN_SEED=%u\n", n);
        seed = n;
        memset(&model, 0, sizeof model);
        rig_setup(NULL);
        run();
        rig_teardown(NULL);
    }
}

static void one_writer_sees_the_model_after_every_step(void **state)
{
    (void)state;
    run_seeds(run_one_writer);
}

static void two_writers_lose_and_double_no_version(void **state)
{
    (void)state;
    run_seeds(run_two_writers);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(one_writer_sees_the_model_after_every_step),
                                       cmocka_unit_test(two_writers_lose_and_double_no_version)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
