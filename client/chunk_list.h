/* chunk_list.h: the chunks behind an address, so that they can be checked like those of a single file. */
#ifndef DSDN_CLIENT_CHUNK_LIST_H
#define DSDN_CLIENT_CHUNK_LIST_H

#include "client/space.h"
#include "sinks/buckets/needs.h"
#include "sinks/files/durability.h"

/* Starts zeroed.  The pieces of a stripe follow each other.  Reports number the chunks by their place here.
 */
struct chunk_list {
    uint8_t (*keys)[32]; /* for free() */
    uint32_t cnt, cap;
};

/* INCOMPLETE: the log lacks one. */
int client_chunks_of_needs(struct client_space *s, const struct bucket_id *id, struct bucket_needs *needs,
                           struct chunk_list *list, struct dsdn_error *error);

/* status.c: as dsdn_get_status, without a name or an owner.  The figures are those of the weakest chunk or
 * stripe.  No space is open. */
int client_chunks_status(struct dsdn *client, const struct chunk_list *list,
                         const struct dsdn_status_options *options, struct dsdn_file_status *status,
                         struct durability *durability, struct dsdn_error *error);

#endif
