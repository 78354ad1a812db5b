/* features.h: the optional settings of a bucket, as commits and the journal store them
 * (docs/formats/bucket.md).  Pure functions. */
#ifndef DSDN_STORAGE_BUCKETS_FEATURES_H
#define DSDN_STORAGE_BUCKETS_FEATURES_H

#include "log/base.h"
#include "log/error.h"

#define BUCKET_VOLUME_SIZE_MIN (UINT64_C(64) << 20)
#define BUCKET_VOLUME_SIZE_MAX (UINT64_C(4) << 30) /* for each data piece of a code */

enum { BUCKET_FEATURES_LEN = 17, BUCKET_LOCK_YEARS_MAX = 100, BUCKET_YEAR_DAYS = 365 };

enum bucket_versioning { BUCKET_VERSIONING_OFF, BUCKET_VERSIONING_ON, BUCKET_VERSIONING_SUSPENDED };
enum bucket_lock_mode { BUCKET_LOCK_NONE, BUCKET_LOCK_GOVERNANCE, BUCKET_LOCK_COMPLIANCE };

/* Zeros: volumes are stored as copies. */
struct bucket_erasure {
    uint8_t data, parity;
};

struct bucket_lock_rule {
    bool enabled;         /* versions can be locked.  It stays on, and so does versioning */
    uint8_t mode;         /* enum bucket_lock_mode of new versions */
    uint16_t days, years; /* for how long; with a mode, exactly one of them is not 0 */
};

/* A commit of format 1 has none, so they are all zero. */
struct bucket_features {
    uint64_t volume_size; /* of a full volume; 0: BUCKET_VOLUME_SIZE_MAX */
    struct bucket_erasure erasure;
    struct bucket_lock_rule lock;
    uint8_t versioning; /* enum bucket_versioning */
    uint8_t tier;       /* enum storage_tier */
};

/* Says what is wrong with them, or returns NULL. */
const char *bucket_features_fault(const struct bucket_features *features);
void bucket_features_encode(const struct bucket_features *features, uint8_t out[BUCKET_FEATURES_LEN]);
/* False: they have a fault. */
bool bucket_features_decode(const uint8_t bytes[BUCKET_FEATURES_LEN], struct bucket_features *features);

/* These read the values of --erasure, such as 8+4, and of --volume-size, such as 512MiB, 2G or a number of
 * MiB.  USAGE. */
int bucket_erasure_parse(const char *text, struct bucket_erasure *erasure, struct dsdn_error *error);
int bucket_volume_size_parse(const char *text, uint64_t *size, struct dsdn_error *error);

static inline uint64_t bucket_volume_size_max(struct bucket_erasure erasure)
{
    return BUCKET_VOLUME_SIZE_MAX * (erasure.data ? erasure.data : 1);
}

/* Repair needs free nodes. */
static inline unsigned bucket_erasure_operators(struct bucket_erasure erasure)
{
    return erasure.data ? erasure.data + erasure.parity + 2U : 0;
}

#endif
