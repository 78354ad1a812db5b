/* run_output.h: commits what runs have produced to a folder of a bucket
 * (docs/reference/jobs.md#a-bucket-as-output).
 *
 * Nodes get no key that writes.  The client downloads a result and checks it against the log, as for any run.
 * All its files then go into one transaction, and each change is conditional.  So if another writer changes
 * one of those keys first, the whole transaction loses, and no reader ever sees a part of an output.
 *
 *     run_output_open(o);
 *     for each result:  run_output_add(o, ...);  run_output_write(o);
 *     run_output_publish(o);
 *     run_output_close(o, rc);
 *
 * The bucket may be a gateway's (products/storage/client/buckets/space_guest.h).  A missing one is created,
 * and is private. `error` is never NULL. */
#ifndef DSDN_COMPUTE_CLIENT_DEPLOY_RUN_OUTPUT_H
#define DSDN_COMPUTE_CLIENT_DEPLOY_RUN_OUTPUT_H

#include "products/storage/client/buckets/space.h"

#define RUN_OUTPUT_JOB ":job"  /* the attribute that names the job which wrote a file */
enum { RUN_OUTPUT_TRIES = 3 }; /* for a transaction that loses against other writers */

/* The caller sets the first group, and zeroes the rest.  It may be opened several times. */
struct run_output {
    struct dsdn *client;
    const char *address; /* dsdn://BUCKET[/FOLDER] */
    uint32_t space_number;
    bool is_public;                      /* the run is, so that the bucket may be */
    char *(*variable)(const char *name); /* reads the environment */

    char name[BUCKET_NAME_MAX + 1];
    char folder[BUCKET_KEY_MAX + 2]; /* "", or it ends with a slash */
    uint64_t files, bytes;           /* that were added since the last opening */

    struct client_space *space; /* NULL: it is closed */
    struct bucket *bucket;      /* NULL: it does not exist yet */
    struct bucket_change *changes;
    size_t change_cnt, change_cap;
    uint64_t first_serial; /* of the transactions that are not published; 0: none */
    bool has_begun;
    char gateway[AGENT_PATH_LEN];
};

/* USAGE: it is no folder of one of the user's buckets.  This needs no network. */
int run_output_check_address(const char *address, struct dsdn_error *error);

/* Opens the space for writing, and publishes what an earlier command has left in its spool.  USAGE: the
 * bucket is public, and the run is not.  Closing is due after a failure too, and returns rc. */
int run_output_open(struct run_output *o, struct dsdn_error *error);
int run_output_close(struct run_output *o, int rc);

/* Gives the first entry that is not before the cursor, for free(), or NULL if its key does not begin with
 * `prefix`.  Unless that is internal, no internal key does. */
int run_output_next(struct run_output *o, struct bucket_cursor *cursor, struct dsdn_view prefix,
                    struct bucket_entry **entry, struct dsdn_error *error);

/* ---- one transaction.  A later change of a key replaces an earlier one ---- */

/* Fails if a file of the result cannot be stored below `subfolder`, which is "" or ends with a slash. */
int run_output_check(const struct run_output *o, const char *subfolder, const struct dsdn_result *result,
                     struct dsdn_error *error);
/* Adds the files of /data, and standard output as `stdout`.  `job` is the value of RUN_OUTPUT_JOB, or NULL.
 */
int run_output_add(struct run_output *o, const char *subfolder, const struct dsdn_result *result,
                   const char *job, struct dsdn_error *error);
/* Adds a deletion, or an entry without content. */
int run_output_change(struct run_output *o, const struct bucket_entry *entry, struct dsdn_error *error);
/* Ends the transaction.  From then on the next command that writes would publish it. */
int run_output_write(struct run_output *o, struct dsdn_error *error);

/* Waits until the log has all transactions.  EXISTS: one of them has lost. */
int run_output_publish(struct run_output *o, struct dsdn_error *error);

/* ---- a single run ---- */

/* All of the above, for a run that has succeeded.  `workload` is NULL or zeros if it ran on this machine;
 * otherwise the log tells whether it was public. */
int run_output_save(struct run_output *o, const uint8_t *workload, const struct dsdn_result *result,
                    struct dsdn_error *error);
/* Writes the members `output_folder` and `output_files`. */
void run_output_describe(struct dsdn_text *t, const struct run_output *o);

#endif
