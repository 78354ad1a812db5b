/* merge_rig.h: a bucket on the network of space_rig.h, with a model of its objects.  Static
 * functions only.
 *
 * The bucket is public unless a test says otherwise, so its bytes can be found on the nodes. */
#ifndef DSDN_TESTS_MERGE_RIG_H
#define DSDN_TESTS_MERGE_RIG_H

#include "products/storage/buckets/history.h"
#include "products/storage/buckets/map.h"
#include "products/storage/buckets/upkeep.h"
#include "tests/support/random.h"
#include "tests/support/space_rig.h"

#include <inttypes.h>

#define DAY UINT64_C(86400000)
enum { KIB = 1 << 10, MIB = 1 << 20, OBJECTS_MAX = 10000, READER = RIG_SIDES - 1 };

/* An object's content follows from its first eight bytes. */
static struct model_object {
    uint64_t seed; /* 0: there is none */
    uint32_t size;
} model[OBJECTS_MAX];
static uint64_t model_seed;

static inline uint8_t *model_content(struct model_object o)
{
    uint8_t *bytes = malloc(o.size + 8);
    for (uint64_t at = 0, word = o.seed; at < o.size; at += 8, word = word * 6364136223846793005u + 1)
        memcpy(bytes + at, &word, 8);
    return bytes;
}

static inline const char *model_key(unsigned number)
{
    static char key[16];
    (void)snprintf(key, sizeof key, "o%05u", number);
    return key;
}

static inline struct side *start_bucket(struct bucket_settings settings)
{
    struct side *s = &rig.sides[0];
    memset(model, 0, sizeof model);
    model_seed = UINT64_C(0x9e3779b97f4a7c15);
    memcpy(settings.name, "test", sizeof "test");
    settings.copies = 3;
    RIG_OK(side_try_start(s));
    RIG_OK(space_create(s->space, &settings, &s->bucket, NULL, &rig.error));
    side_flush(s);
    return s;
}

/* Volumes of 1 to 4 MiB stand for those of 64 MiB to 4 GiB. */
static inline struct side *start_small(uint64_t keep_ms)
{
    rig.net->limits = (struct remote_limits){.chunk_max = 4 * MIB, .volume_min = MIB};
    return start_bucket((struct bucket_settings){.keep_ms = keep_ms});
}

/* Rent as for chunks of 64 times the size, which those of start_small stand for. */
static inline void scaled_prices(void *self, uint32_t size, uint8_t copies, uint64_t *rent_per_day,
                                 uint64_t *fees)
{
    fake_prices(self, 64 * size, copies, rent_per_day, fees);
}

static inline void restart(struct side *s)
{
    side_stop(s);
    side_start((int)(s - rig.sides));
}

static inline void put(struct side *s, unsigned number, uint32_t size)
{
    model[number] = (struct model_object){test_random(&model_seed) | 1, size};
    uint8_t *bytes = model_content(model[number]);
    RIG_OK(rig_try_put(s->bucket, model_key(number), (struct dsdn_view){bytes, size},
                       (struct bucket_change){0}, 0, NULL));
    free(bytes);
}

static inline void commit_each(struct side *s, unsigned first, unsigned cnt, uint32_t size)
{
    for (unsigned i = first; i < first + cnt; i++) {
        put(s, i, size);
        side_flush(s);
    }
}

static inline struct model_object drop(struct side *s, unsigned number)
{
    struct model_object was = model[number];
    model[number].seed = 0;
    rig_delete(s->bucket, model_key(number));
    return was;
}

/* Everything is settled afterwards. */
static inline void pass_time(uint64_t ms)
{
    rig.net->time_ms += ms;
    rig.now_ms += ms;
    rig_turns((int)rig.net->settle_lag + 2);
}

/* name NULL: as at the end of a command. */
static inline int try_upkeep(struct side *s, const char *name, enum upkeep_mode mode,
                             struct upkeep_report *report)
{
    int rc;
    for (int turns = 0; (rc = space_upkeep(s->space, name, mode, report, &rig.error)) == DSDN_E_AGAIN;
         rig_turn())
        if (turns++ > 3000) fail_msg("still waiting: %s", rig.error.message);
    return rc;
}

static inline struct upkeep_report upkeep(struct side *s, const char *name, enum upkeep_mode mode)
{
    struct upkeep_report report;
    RIG_OK(try_upkeep(s, name, mode, &report));
    return report;
}

static inline uint64_t chunk_cnt(void)
{
    uint64_t chunks;
    fake_volume_cnt(rig.net, NULL, NULL, &chunks);
    return chunks + fake_pack_cnt(rig.net, NULL, NULL);
}

static inline uint64_t stored_bytes(void)
{
    uint64_t loose, in_volumes;
    fake_pack_cnt(rig.net, NULL, &loose);
    fake_volume_cnt(rig.net, NULL, &in_volumes, NULL);
    return loose + in_volumes;
}

static inline uint64_t row_cnt(enum fake_kind kind)
{
    uint64_t cnt = 0;
    for (size_t i = 0; i < rig.net->state.cnt; i++) cnt += rig.net->state.rows[i].key.kind == kind;
    return cnt;
}

/* Reads an object, checks it, and returns its seed. */
static inline uint64_t read_object(struct bucket *b, const struct bucket_entry *e)
{
    struct model_object o = {.size = (uint32_t)e->size};
    struct bucket_download *d;
    struct dsdn_view part;
    uint8_t *bytes = malloc(o.size);
    RIG_OK(bucket_download_new(b, e, 0, e->size, &d, &rig.error));
    for (size_t at = 0; at < o.size; at += part.len) {
        RIG_OK(bucket_download_read(d, &part, &rig.error));
        memcpy(bytes + at, part.bytes, part.len);
    }
    bucket_download_free(d);
    memcpy(&o.seed, bytes, 8);
    uint8_t *expected = model_content(o);
    assert_true(o.seed && !memcmp(bytes, expected, o.size));
    free(expected);
    free(bytes);
    return o.seed;
}

static inline struct side *start_reader(void)
{
    rig.sides[READER].options.dir = NULL;
    return side_start(READER);
}

static inline struct bucket_usage usage_of(struct side *s)
{
    struct bucket_survey *survey = NULL;
    struct bucket_usage usage;
    int rc;
    for (int steps = 0; (rc = bucket_survey_run(s->bucket, &survey, &usage, &rig.error)) == DSDN_E_AGAIN;
         rig_step())
        if (steps++ > 1000000) fail_msg("still waiting: %s", rig.error.message);
    bucket_survey_free(survey);
    RIG_OK(rc);
    return usage;
}

static inline void expect_object(struct bucket *b, unsigned number)
{
    struct bucket_entry *e;
    RIG_OK(bucket_get(b, bucket_key_of(model_key(number)), &e, &rig.error));
    assert_int_equal(read_object(b, e), model[number].seed);
    free(e);
}

/* A machine without a disk reads all objects, and finds all that the kept commits need. */
static inline struct bucket_usage expect_model(void)
{
    struct side *r = start_reader();
    struct bucket_usage usage = usage_of(r);
    uint64_t cnt = 0;
    for (unsigned i = 0; i < OBJECTS_MAX; i++) {
        if (model[i].seed) expect_object(r->bucket, i);
        cnt += model[i].seed != 0;
    }
    assert_int_equal(usage.objects, cnt);
    assert_int_equal(usage.missing + usage.lost + usage.weak, 0);
    side_stop(r);
    return usage;
}

#endif
