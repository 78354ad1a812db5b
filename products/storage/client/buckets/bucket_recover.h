/* bucket_recover.h: finds the sealed buckets of a master key, and copies from them (products/storage/buckets/recover.h).
 * Calls block, and `error` is never NULL. */
#ifndef DSDN_CLIENT_BUCKET_RECOVER_H
#define DSDN_CLIENT_BUCKET_RECOVER_H

#include "products/storage/client/buckets/space.h"
#include "products/storage/client/folders/folders.h"
#include "products/storage/buckets/recover.h"

/* The caller sets the first group and zeroes the rest. */
struct rescue {
    struct client_space *space; /* the client's own, which reads from the nodes */
    const struct dsdn_sign_key *master;
    uint64_t before_ms;

    uint32_t number; /* of the space that is being read */
    struct dsdn_sign_key key;
    struct recovery recovery;
};
void client_rescue_close(struct rescue *r);

/* As client_space_wait and client_space_turn, for both spaces. */
int client_rescue_wait(struct rescue *r, struct dsdn_error *error);
int client_rescue_turn(struct rescue *r, struct dsdn_error *error);

struct sealed_bucket {
    char name[BUCKET_NAME_MAX + 1]; /* "": none of its seals can be read */
    uint32_t space;
    uint64_t seal_cnt, first_ms, last_ms, locked_ms;
};
int client_rescue_list(struct rescue *r, void (*each)(void *self, const struct sealed_bucket *bucket),
                       void *self, struct dsdn_error *error);

/* client_rescue_find lists the seals of a bucket in r->recovery.  Of several spaces with that bucket, it
 * prefers the one with the number of the client's.  NOT_FOUND. */
int client_rescue_find(struct rescue *r, const char *name, struct dsdn_error *error);
int client_rescue_open(struct rescue *r, const struct recover_options *options, struct dsdn_error *error);

#endif
