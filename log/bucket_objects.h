/* bucket_objects.h: tells the objects of buckets from files by their names (docs/formats/bucket.md). */
#ifndef DSDN_LOG_BUCKET_OBJECTS_H
#define DSDN_LOG_BUCKET_OBJECTS_H

#include "log/base.h"

enum { BUCKET_SLOTS = 1024 };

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

#endif
