/* object_fetch.h: copies an object from the nodes that hold it into a file, as a daemon needs for the parts of a workload.
 *
 *     dsdn_object_fetch_open(&f, &options, &error);
 *     in every turn of the loop:      dsdn_object_fetch_step(&f, state, now, &done, &error);
 *     when out->user == &f:           dsdn_object_fetch_take(&f, out);
 *     dsdn_object_fetch_close(&f);
 *
 * The file is not synced. */
#ifndef DSDN_STORAGE_FILES_OBJECT_FETCH_H
#define DSDN_STORAGE_FILES_OBJECT_FETCH_H

#include "roles/tables.h"
#include "products/storage/files/download.h"
#include "sinks/transfer/client.h"

struct dsdn_object_fetch_options {
    struct dsdn_client *client;
    const uint8_t *object; /* its key; must stay valid, as must the next two */
    const uint8_t *self;   /* a node that is asked only after all others; may be NULL */
    const char *name;      /* what messages call the object, such as "input" */
    const char *path;      /* copied; an existing file is replaced */
    uint64_t most;         /* bytes; nothing is fetched of an object that is declared to be much larger */
    /* For a private object: a key that can open it, which must stay valid, and the root that its owner declared. */
    const struct dsdn_sign_key *reader;
    uint8_t root[32];
    /* If `path` is NULL, this takes the bytes, as in struct dsdn_download_world. */
    int (*write)(void *user, const uint8_t *bytes, size_t len, struct dsdn_error *error);
    void *user;
};

/* The caller's memory, which must not move while it is open.  Zeroed: closed. */
struct dsdn_object_fetch {
    struct dsdn_object_fetch_options options;
    struct dsdn_download *download; /* NULL: closed */
    struct dsdn_io io;
    const struct dsdn_state *state; /* during a step */
    uint64_t now_ms;
    const struct dsdn_download_want *want; /* NULL: no transfer is under way */
    dsdn_transfer_id transfer;
};

/* Sets `reader` and `root` for options->object. */
void dsdn_object_fetch_set_reader(struct dsdn_object_fetch_options *options, const struct dsdn_state *s, const struct dsdn_sign_key *reader);

int dsdn_object_fetch_open(struct dsdn_object_fetch *f, const struct dsdn_object_fetch_options *options, struct dsdn_error *error);
/* Handles at most 1 MiB, and does nothing while a transfer is under way.  Fails as dsdn_download_step does, or with TOO_LARGE. */
int dsdn_object_fetch_step(struct dsdn_object_fetch *f, const struct dsdn_state *s, uint64_t now_ms, bool *done, struct dsdn_error *error);
void dsdn_object_fetch_take(struct dsdn_object_fetch *f, const struct dsdn_client_out *out);
/* Stops the transfer, if there is one, and discards an unfinished file. */
void dsdn_object_fetch_close(struct dsdn_object_fetch *f);

#endif
