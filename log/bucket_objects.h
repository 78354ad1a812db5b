/* bucket_objects.h: what the log shows of buckets: the names and roots of their objects
 * (docs/formats/bucket.md). */
#ifndef DSDN_LOG_BUCKET_OBJECTS_H
#define DSDN_LOG_BUCKET_OBJECTS_H

#include "log/base.h"

enum { BUCKET_SLOTS = 1024, VOLUME_PIECES_MAX = 16 };

/* Names a bucket to everyone. */
struct bucket_id {
    uint8_t owner[32]; /* the public key of its space */
    uint8_t head[32];  /* the name of its head */
};

static inline bool bucket_is_head(const uint8_t name[32])
{
    return !memcmp(name, "DSDNHEAD", 8);
}

static inline bool bucket_is_container(const uint8_t name[32])
{
    return !memcmp(name, "DSDNPACK", 8);
}

static inline bool bucket_is_volume(const uint8_t name[32])
{
    return !memcmp(name, "DSDNVOLM", 8);
}

static inline bool bucket_is_object(const uint8_t name[32])
{
    return bucket_is_head(name) || bucket_is_container(name) || bucket_is_volume(name);
}

static inline void bucket_container_name(const struct bucket_id *id, uint64_t pack, uint8_t name[32])
{
    memcpy(name, "DSDNPACK", 8);
    dsdn_store64(name + 8, pack / BUCKET_SLOTS);
    memcpy(name + 16, id->head + 8, 16);
}

/* The number of the pack that ends with the commit of this root. */
static inline uint64_t bucket_root_pack(const uint8_t root[32])
{
    return dsdn_load64(root);
}

#endif
