/* space_rig.h: spaces of one key on a fake network, with a virtual clock.  Static functions only. */
#ifndef DSDN_TESTS_SPACE_RIG_H
#define DSDN_TESTS_SPACE_RIG_H

#include "products/storage/buckets/stream.h"
#include "products/storage/files/format/format.h"
#include "tests/support/fake_remote.h"
#include "tests/support/fake_tails.h"
#include "tests/support/format_1.h"
#include "tests/support/scratch.h"

#include <stdio.h>

enum { RIG_SIDES = 4 };

/* One machine. */
struct side {
    struct space_options options;
    struct fake_writer *writer;
    struct space *space; /* NULL: it is not running */
    struct bucket *bucket;
    struct path dir;
};

static struct {
    struct fake_net *net;
    struct fake_tails *tails; /* NULL, unless a test sets it before it starts a machine */
    struct dsdn_sign_key key;
    struct path dir;
    struct side sides[RIG_SIDES];
    uint64_t now_ms;
    struct dsdn_error error;
    bool loses_data; /* a test sets it.  These three are for bucket_invariants.h */
    uint64_t checked_changes;
    unsigned fewest_copies;
} rig;

/* If set, it runs before and after each batch. */
static void (*rig_check)(void);

/* Not 0: rig_setup makes a network whose volumes begin at this size. */
static uint32_t rig_volume_min;

static inline bool rig_serve(void)
{
    if (rig.tails) rig.tails->now_ms = rig.now_ms;
    const bool moved = rig.tails && fake_tails_serve(rig.tails);
    return fake_serve(rig.net) || moved;
}

static inline void rig_step(void)
{
    for (bool more = true; more;) {
        more = rig_serve();
        for (int i = 0; i < RIG_SIDES; i++)
            if (rig.sides[i].space) more |= space_step(rig.sides[i].space, rig.now_ms, rig.net->time_ms);
    }
}

/* One batch of the log. */
static inline void rig_turn(void)
{
    rig_step();
    rig.now_ms += rig.net->turn_ms;
    if (rig_check) rig_check();
    fake_turn(rig.net);
    if (rig_check) rig_check();
    rig_step();
}

static inline void rig_turns(int cnt)
{
    while (cnt--) rig_turn();
}

/* Repeats a call while it returns AGAIN: first without a batch, then with one each time. */
#define RIG_AWAIT(rc, call)                                                 \
    for (int tries_ = 0; ((rc) = (call)) == DSDN_E_AGAIN; tries_++) {       \
        if (tries_ > 200) fail_msg("still waiting: %s", rig.error.message); \
        tries_ < 8 ? rig_step() : rig_turn();                               \
    }

#define RIG_OK(call)                                        \
    do {                                                    \
        int rc_;                                            \
        RIG_AWAIT(rc_, call);                               \
        if (rc_) fail_msg("%d: %s", rc_, rig.error.message); \
    } while (0)

static inline void side_stop(struct side *s)
{
    bucket_release(s->bucket);
    space_close(s->space);
    s->bucket = NULL;
    s->space = NULL;
}

/* A transaction of the previous run may still be on its way. */
static inline int side_try_start(struct side *s)
{
    s->writer = fake_join(rig.net, s->options.key ? s->options.key->public_key : NULL);
    s->options.remote = &s->writer->remote;
    if (rig.tails && s->options.key) s->writer->remote.tails = fake_tails_join(rig.tails, s->options.key->public_key);
    int rc = space_open(&s->options, &s->space, &rig.error);
    if (!rc) (void)space_step(s->space, rig.now_ms, rig.net->time_ms);
    return rc;
}

/* Starts a machine, and opens the bucket "test", which is created if need be. */
static inline struct side *side_start(int number)
{
    struct side *s = &rig.sides[number];
    const struct bucket_settings settings = {.name = "test", .enc = DSDN_FILE_XCHACHA, .copies = 3, .keep_ms = 86400000};
    int rc;
    RIG_OK(side_try_start(s));
    RIG_AWAIT(rc, space_find(s->space, "test", &s->bucket, &rig.error));
    if (rc == DSDN_E_NOT_FOUND) rc = space_create(s->space, &settings, &s->bucket, NULL, &rig.error);
    if (rc) fail_msg("%s", rig.error.message);
    return s;
}

static inline int rig_setup(void **state)
{
    static const uint8_t genesis[32] = {1}, seed[32] = {2};
    (void)state;
    memset(&rig, 0, sizeof rig);
    rig.net = fake_new();
    if (rig_volume_min) rig.net->limits.volume_min = rig_volume_min;
    rig.dir = scratch_make();
    rig.now_ms = 1000000;
    dsdn_sign_key_from_seed(&rig.key, seed);
    for (int i = 0; i < RIG_SIDES; i++) {
        struct side *s = &rig.sides[i];
        const char name[] = {(char)('a' + i), 0};
        s->dir = sub(&rig.dir, name);
        s->options = (struct space_options){.io = &dsdn_io_system, .genesis = genesis, .key = &rig.key, .dir = s->dir.text};
        s->options.writer = (struct bucket_writer){{(uint8_t)(i + 1)}, {'h', 'o', 's', 't', '-', name[0]}};
    }
    return 0;
}

static inline int rig_teardown(void **state)
{
    (void)state;
    for (int i = 0; i < RIG_SIDES; i++) side_stop(&rig.sides[i]);
    fake_free(rig.net);
    if (rig.tails) fake_tails_free(rig.tails);
    scratch_remove(&rig.dir);
    return 0;
}

#define RIG_TEST(name) cmocka_unit_test_setup_teardown(name, rig_setup, rig_teardown)

/* Runs the tests with packs that stay loose, and then with packs that go into volumes. */
#define RIG_RUN_LAYOUTS(tests, volume_min)                       \
    (cmocka_run_group_tests_name("loose", tests, NULL, NULL) || \
     (rig_volume_min = (volume_min), cmocka_run_group_tests_name("volumes", tests, NULL, NULL)))

/* `change` gives the condition. */
static inline int rig_try_put(struct bucket *b, const char *key, struct dsdn_view bytes, struct bucket_change change, unsigned flags, uint64_t *serial)
{
    struct bucket_upload *u;
    struct bucket_entry e;
    int rc;
    RIG_AWAIT(rc, bucket_upload_new(b, bytes.len, &u, &rig.error));
    if (rc) return rc;
    for (size_t at = 0; !rc && at < bytes.len; at += BUCKET_FEED_MAX) {
        bucket_upload_feed(u, (struct dsdn_view){bytes.bytes + at, bytes.len - at < BUCKET_FEED_MAX ? bytes.len - at : BUCKET_FEED_MAX});
        RIG_AWAIT(rc, bucket_upload_drain(u, &rig.error));
    }
    if (!rc) RIG_AWAIT(rc, bucket_upload_finish(u, &e, &rig.error));
    e.key = bucket_key_of(key);
    change.entry = &e;
    if (!rc) RIG_AWAIT(rc, bucket_write(b, &change, 1, flags, serial, &rig.error));
    bucket_upload_free(u);
    return rc;
}

static inline uint64_t rig_put(struct bucket *b, const char *key, const char *text)
{
    uint64_t serial = 0;
    RIG_OK(rig_try_put(b, key, bucket_key_of(text), (struct bucket_change){0}, 0, &serial));
    return serial;
}

static inline void rig_delete(struct bucket *b, const char *key)
{
    const struct bucket_entry gone = {.key = bucket_key_of(key), .kind = BUCKET_DELETED};
    RIG_OK(bucket_write(b, &(struct bucket_change){.entry = &gone}, 1, 0, NULL, &rig.error));
}

static inline void side_flush(struct side *s)
{
    RIG_OK(space_reached(s->space, NULL, space_serial(s->space), BUCKET_LOG, &rig.error));
}

/* Makes a bucket what a release before format 2 would have left, and starts the machine again with an empty directory.  The bucket has no
 * features, no volumes, and a last commit of one leaf. */
static inline void side_make_format_1(struct side *s, const char *name)
{
    struct bucket_id id;
    uint8_t hash[32];
    side_flush(s);
    side_stop(s);
    scratch_remove(&s->dir);
    bucket_id_of(&rig.key, name, &id);
    uint8_t *root = fake_find(rig.net, FAKE_HEAD, &id, 0)->head.root;
    struct fake_row *row = fake_find(rig.net, FAKE_PACK, &id, bucket_root_pack(root));
    assert_true(row->pack.size <= DSDN_LEAF_BYTES);
    const uint32_t len = dsdn_load32(row->blob->bytes + row->pack.size - 4), at = row->pack.size - len;
    row->pack.size = at + commit_to_format_1(row->blob->bytes + at, len, &rig.key);
    bucket_root_of(row->pack.id, (struct dsdn_view){row->blob->bytes + at, row->pack.size - at}, root);
    dsdn_leaf_hash(row->blob->bytes, row->pack.size, hash);
    dsdn_leaves_root(hash, 1, row->pack.leaf_root);
    rig_turns((int)rig.net->settle_lag + 1);
    side_start((int)(s - rig.sides));
}

/* The content of a small object, until the next call; NULL: there is none. */
static inline const char *rig_get(struct bucket *b, const char *key)
{
    static char text[4096];
    struct bucket_entry *e;
    struct bucket_download *d;
    struct dsdn_view bytes;
    size_t len = 0;
    int rc;
    RIG_AWAIT(rc, bucket_get(b, bucket_key_of(key), &e, &rig.error));
    if (rc == DSDN_E_NOT_FOUND) return NULL;
    RIG_OK(rc);
    assert_true(e->size < sizeof text);
    RIG_OK(bucket_download_new(b, e, 0, e->size, &d, &rig.error));
    do {
        RIG_OK(bucket_download_read(d, &bytes, &rig.error));
        if (bytes.len) memcpy(text + len, bytes.bytes, bytes.len);
        len += bytes.len;
    } while (bytes.len);
    text[len] = 0;
    bucket_download_free(d);
    free(e);
    return text;
}

static inline void rig_expect(struct bucket *b, const char *key, const char *text)
{
    const char *found = rig_get(b, key);
    if (!found != !text || (text && strcmp(found, text) != 0)) fail_msg("%s is %s, not %s", key, found ? found : "missing", text ? text : "missing");
}

#endif
