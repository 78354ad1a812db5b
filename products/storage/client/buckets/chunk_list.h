/* chunk_list.h: the chunks behind an address, so that they can be checked like those of a single file. */
#ifndef DSDN_CLIENT_CHUNK_LIST_H
#define DSDN_CLIENT_CHUNK_LIST_H

#include "products/storage/client/buckets/space.h"
#include "products/storage/buckets/needs.h"
#include "products/storage/files/durability.h"

/* Starts zeroed.  The pieces of a stripe follow each other.  Reports number the chunks by their place here.
 */
struct chunk_list {
    uint8_t (*keys)[32]; /* for free() */
    uint32_t cnt, cap;
};

/* These three append.  INCOMPLETE: the log lacks one.  `object` is a row. */
int client_chunks_add_slots(const struct dsdn_state *s, uint32_t object, uint32_t first, uint32_t cnt,
                            struct chunk_list *list, struct dsdn_error *error);
int client_chunks_add_place(const struct dsdn_state *s, const struct bucket_id *id, struct needed_place place,
                            struct chunk_list *list, struct dsdn_error *error);
int client_chunks_of_needs(struct client_space *s, const struct bucket_id *id, struct bucket_needs *needs,
                           struct chunk_list *list, struct dsdn_error *error);

/* status.c: as dsdn_get_status, without a name or an owner.  The figures are those of the weakest chunk or
 * stripe.  No space is open. */
int client_chunks_status(struct dsdn *client, const struct chunk_list *list,
                         const struct dsdn_status_options *options, struct dsdn_file_status *status,
                         struct durability *durability, struct dsdn_error *error);

/* As in struct dsdn_file_status.  A piece has the figures of its stripe. */
struct chunk_health {
    uint32_t copies, wanted;
    bool is_denied; /* a holder responds, and says that it lacks its copy */
};
/* The same survey within a call, in which a space may be open.  *health gets an item for each chunk, and is
 * for free() whatever the result. */
int client_chunks_health(struct dsdn *client, const struct chunk_list *list, struct chunk_health **health,
                         struct dsdn_error *error);

#endif
