/* lock_rig.h: buckets with object lock on the fake network of space_rig.h.  Static functions only. */
#ifndef DSDN_TESTS_LOCK_RIG_H
#define DSDN_TESTS_LOCK_RIG_H

#include "products/storage/buckets/recover.h"
#include "products/storage/buckets/seal.h"
#include "products/storage/buckets/versions.h"
#include "tests/support/space_rig.h"

#define MINUTE UINT64_C(60000)
#define DAY    LOCK_DAY_MS

/* The machine that recovers has no disk. */
enum { RESCUER = RIG_SIDES - 1 };
static struct recovery rescue;

static inline int lock_teardown(void **state)
{
    recover_free(&rescue);
    return rig_teardown(state);
}

static inline int lock_setup(void **state)
{
    int rc = rig_setup(state);
    rig.sides[RESCUER].options.dir = NULL;
    return rc;
}

#define LOCK_TEST(name) cmocka_unit_test_setup_teardown(name, lock_setup, lock_teardown)

/* days 0: without a default. */
static inline struct side *locked_start(int number, uint16_t days, bool as_gateway)
{
    rig.sides[number].options.seals = rig.sides[number].options.claims = as_gateway;
    struct side *s = side_start(number);
    const struct bucket_settings settings = {
        .features.lock = {true, days ? BUCKET_LOCK_COMPLIANCE : BUCKET_LOCK_NONE, days, 0}};
    RIG_OK(bucket_configure(s->bucket, BUCKET_SET_LOCK, &settings, NULL, &rig.error));
    return s;
}

static inline int try_seal(struct side *s)
{
    uint64_t serial = space_serial(s->space);
    int rc;
    RIG_AWAIT(rc, space_reached(s->space, NULL, serial, BUCKET_SEALED, &rig.error));
    return rc;
}

static inline void pass(uint64_t ms)
{
    rig.net->time_ms += ms;
    rig.now_ms += ms;
    rig_turn();
}

static inline struct version_id latest_id(struct bucket *b, const char *key)
{
    struct bucket_entry *e;
    RIG_OK(version_get(b, bucket_key_of(key), NULL, &e, &rig.error));
    const struct version_id id = version_id_of(e);
    free(e);
    return id;
}

/* lock NULL: it removes the version. */
static inline int try_edit(struct bucket *b, const char *key, struct version_id id,
                           const struct version_lock *lock, bool privileged)
{
    struct bucket_attribute attributes[LOCK_ATTRIBUTES_MAX];
    struct lock_text text;
    const struct bucket_entry e = {.key = bucket_key_of(key),
                                   .kind = BUCKET_OBJECT,
                                   .attributes = attributes,
                                   .attribute_cnt = lock ? lock_attributes(lock, &text, attributes) : 0};
    struct version_edit edit = {.action = lock ? VERSION_CHANGE : VERSION_REMOVE,
                                .change.entry = &e,
                                .id = id,
                                .privileged = privileged};
    RIG_OK(versions_edit(b, &edit, 1, 0, NULL, &rig.error));
    return edit.refused;
}

static inline int try_retain(struct bucket *b, const char *key, uint64_t ms)
{
    return try_edit(b, key, latest_id(b, key),
                    &(struct version_lock){BUCKET_LOCK_COMPLIANCE, rig.net->time_ms + ms, false}, false);
}

static inline void lock_snapshot(struct side *s, const char *name, uint64_t ms)
{
    RIG_OK(bucket_snapshot_create_locked(s->bucket, name, rig.net->time_ms + ms, NULL, &rig.error));
    RIG_OK(try_seal(s));
}

/* Stops all machines, and deletes whatever is not locked. */
static inline void lose_everything(void)
{
    recover_free(&rescue);
    for (int i = 0; i < RIG_SIDES; i++) side_stop(&rig.sides[i]);
    rig_turn();
    fake_end_lease(rig.net, rig.key.public_key);
}

static inline int try_recover(uint64_t before_ms, struct recover_options options)
{
    struct side *s = &rig.sides[RESCUER];
    int rc;
    recover_free(&rescue);
    side_stop(s);
    RIG_OK(side_try_start(s));
    rescue = (struct recovery){.space = s->space, .before_ms = before_ms};
    bucket_id_of(&rig.key, "test", &rescue.id);
    RIG_OK(recover_list(&rescue, &rig.error));
    RIG_AWAIT(rc, recover_open(&rescue, &options, &rig.error));
    return rc;
}

static inline struct bucket *recovered(uint64_t before_ms, bool all_versions)
{
    RIG_OK(try_recover(before_ms, (struct recover_options){.all_versions = all_versions}));
    return rescue.state;
}

static inline void expect_old_version(const char *key, struct version_id id, const char *text)
{
    char path[BUCKET_RAW_KEY_MAX], hex[VERSION_TEXT_CAP];
    version_id_text(id, hex);
    (void)snprintf(path, sizeof path, RECOVER_VERSIONS "%s/%s", hex, key);
    rig_expect(rescue.state, path, text);
}

#endif
