/* car_place.h: what the import and the export of CAR files share. */
#ifndef DSDN_CLIENT_CAR_PLACE_H
#define DSDN_CLIENT_CAR_PLACE_H

#include "products/storage/client/files/car.h"
#include "products/storage/client/folders/address.h"
#include "products/storage/buckets/stream.h"
#include "products/storage/formats/car/car.h"

#define CAR_OUTLINE ".car"

struct car_place {
    struct client_space *space;
    struct folder_address address;
    struct bucket *bucket;
    char key[BUCKET_KEY_MAX + CID_TEXT_CAP + 1]; /* of the last lookup */
};

/* NOT_FOUND: there is no such bucket.  The caller releases place->bucket. */
static inline int car_place_open(struct car_place *place, struct client_space *s, const char *text, struct dsdn_error *error)
{
    const struct folder_address *a = &place->address;
    place->space = s;
    int rc = folder_address_parse(text, &place->address, error);
    if (!rc)
        CLIENT_SPACE_AWAIT(rc, s, error,
                           *a->name ? space_find(s->space, a->name, &place->bucket, error) : space_visit(s->space, &a->id, NULL, &place->bucket, error));
    return rc;
}

static inline struct dsdn_view car_place_key(struct car_place *place, const char *name)
{
    const char *prefix = place->address.key;
    (void)snprintf(place->key, sizeof place->key, "%s%s%s", prefix, !*prefix || prefix[strlen(prefix) - 1] == '/' ? "" : "/", name);
    return bucket_key_of(place->key);
}

/* *entry is for free(), and NULL after a failure. */
static inline int car_place_get(struct car_place *place, const char *name, struct bucket_entry **entry, struct dsdn_error *error)
{
    struct dsdn_view key = car_place_key(place, name);
    int rc = bucket_key_check(key, error);
    if (!rc) CLIENT_SPACE_AWAIT(rc, place->space, error, bucket_get(place->bucket, key, entry, error));
    if (rc) *entry = NULL;
    return rc;
}

#endif
