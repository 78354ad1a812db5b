/* job.h: a workload before it is submitted: its files, what it asks for, whether nodes would take it, and
 * what it comes to.  Nothing here pays or sends anything. */
#ifndef DSDN_CLIENT_JOB_H
#define DSDN_CLIENT_JOB_H

#include "products/compute/client/work/layer_reads.h"
#include "products/compute/client/work/layers.h"
#include "products/compute/client/work/terms.h"
#include "products/compute/client/work/trial.h"
#include "client/money/work_account.h"

#include "roles/tables.h"
#include "products/compute/runtimes/program.h"
#include "products/compute/wasi/link.h"
#include "products/compute/images/manifest.h"

enum { JOB_PROGRAM, JOB_INPUT, JOB_STORE, JOB_PARTS };
enum { JOB_TRY_MS = 2000 }; /* that `dsdn run` tries a module here before it is submitted */

struct job_part {
    const char *path;       /* a regular file with exactly these bytes, or NULL */
    struct dsdn_view bytes; /* empty: there is no such part */
    uint8_t *owned;         /* NULL: the bytes are the caller's */
    char name[32];          /* of the upload, if there is no path */
};

enum { JOB_NODES_MAX = 3, JOB_FAST_SECONDS = 60, JOB_SECONDS_MAX = 1800 /* of an image: its default, and its limit */ };

/* What an image reads from buckets (products/compute/client/catalog/input.h).  The job owns all of it. */
struct job_inputs {
    char *listings[DSDN_IMAGE_LAYERS_MAX]; /* the files of the layers that are listings, each in a folder of its own */
    struct input_read *reads;
    size_t read_cnt, read_cap;
    int pins[DSDN_IMAGE_LAYERS_MAX]; /* descriptors that hold them (products/storage/client/buckets/bucket_pins.h) */
    uint32_t pin_cnt;
    uint64_t disk_bytes; /* that their files take on a node */
};

struct job_image {
    struct dsdn_image_manifest manifest;      /* its strings are in the job's program */
    const char *files[DSDN_IMAGE_LAYERS_MAX]; /* of the layers that the job stores; NULL for published ones */
    bool is_private;                          /* those layers are encrypted */
    bool exact;
    struct job_inputs inputs;
};

struct job {
    struct dsdn_run_options options;
    const struct dsdn_options *client; /* for its key and its notices */
    report_words *words;
    bool local; /* it runs on this machine only */
    struct job_part parts[JOB_PARTS];
    struct job_part unlinked;       /* a WASI program as it was given */
    struct dsdn_wasi_linked linked; /* zeros unless it is a WASI program */
    struct dsdn_workload workload; /* of a Linux program the image is its module */
    struct job_image *image;       /* NULL unless the program is a manifest */
    const uint8_t *readers;        /* the nodes that can open its parts, 32 bytes each; none: they are public */
    uint32_t reader_cnt;
    struct dsdn_workload_ids ids;
    struct dsdn_row_workload
        asks;     /* kind, steps_max, cpu, memory_mb and replicas, as the log will have them */
    bool used_up; /* it was tried, and did not end within its steps */
    bool trapped; /* it was tried, and crashed */
    struct job_trial trial;
};

/* client_job_load reads the files, and refuses options that mean nothing to such a program.  FORMAT, MALFORMED,
 * TOO_LARGE: no node could run this.  Close the job after a failure too. */
int client_job_load(struct job *j, const struct dsdn_options *client, const struct dsdn_run_options *options, bool local, struct dsdn_error *error);
void client_job_close(struct job *j);

/* client_job_link is the step of client_job_load that turns the parts of a WASI program into a linked module, an envelope and an
 * image of /data. */
int client_job_link(struct job *j, struct dsdn_error *error);
/* client_job_pack is its part that makes the last two. */
int client_job_pack(struct job *j, struct dsdn_error *error);
/* client_job_hash_given_input hashes the input without the seed and the time that client_job_pack has drawn for it. */
void client_job_hash_given_input(const struct job *j, uint8_t hash[32]);
/* client_job_initialize is the step that makes a bare module call the initializers that it exports. */
int client_job_initialize(struct job *j, struct dsdn_error *error);

/* Fails with USAGE for an option that applies only to `whom`. */
int client_job_refuse_unused(const char *option, const char *whom, struct dsdn_error *error);

/* ---- job_image.c ---- */

#define JOB_WAY_WITHOUT_LIMIT "a script, a Python or Node.js project or a container image has no such limit"
#define JOB_NEEDS_COMMAND "scripts and images need programs that the library does not start; use `dsdn run` or an SDK"

/* client_job_load_image is the step of client_job_load for a manifest.  client_job_limit_image then fills in j->asks. */
int client_job_load_image(struct job *j, struct dsdn_error *error);
int client_job_limit_image(struct job *j, enum dsdn_image_preference mode, struct dsdn_error *error);
/* Accepts NULL. */
void client_job_free_image(struct job_image *image);
/* client_job_write_manifest makes j->image->manifest the program again, after a change. */
int client_job_write_manifest(struct job *j, struct dsdn_error *error);
/* client_job_has_layers: it stores some, on these terms. */
bool client_job_has_layers(const struct job *j);
struct layer_terms client_job_layer_terms(const struct job *j, const struct dsdn *a);
/* The layers that its nodes have to fetch (layer_reads.h). */
struct layer_reads client_job_layer_reads(const struct job *j);
/* client_job_transfer_ms: how long a node may need for the layers that it cannot have yet; 0 if reads are not throttled. */
uint64_t client_job_transfer_ms(const struct job *j, const struct dsdn *a);
/* client_job_find_layers puts those that are stored already into the manifest.  client_job_store_layers, during a visit to the
 * workload account, stores the others too, for jobs that have the same options. */
int client_job_find_layers(struct job *j, struct dsdn *a, struct dsdn_error *error);
int client_job_store_layers(struct job *const *jobs, uint32_t cnt, struct dsdn *a, struct dsdn_error *error);

/* ---- any job ---- */

/* client_job_upload_options are those of one part. */
struct dsdn_put_options client_job_upload_options(const struct job *j, int part);

/* Fails with USAGE, for a program that is not an image and is given a bucket. */
int client_job_refuse_bucket(struct dsdn_error *error);

/* client_job_is_runnable: these first bytes of a file are those of a PROGRAM. */
bool client_job_is_runnable(struct dsdn_view head);

/* client_job_advance runs a module until it ends, or for about `steps` and `ms`. */
int client_job_advance(struct job *j, uint64_t steps, uint64_t ms, struct dsdn_wasm_image *now, struct dsdn_error *error);
/* client_job_trapped_in is NULL if it has not trapped, or the function has no name. */
const char *client_job_trapped_in(const struct job *j, const struct dsdn_wasm_image *now);

/* client_job_try runs a module quietly, for `steps` and `ms` at most.  If it ends it asks for as many steps as it
 * took: it takes as many on every machine, and by them the log chooses a node and says how long that has.  It warns
 * if a WASI program traps, since only this machine has the names of its functions.  It sets j->trial. */
int client_job_try(struct job *j, uint64_t steps, uint64_t ms, struct dsdn_error *error);

/* client_job_need_second_node is for a module whose result no trial on this machine will check.  It then runs on two nodes, unless
 * its options name a number, as those of an auction or a contract always do.  Returns whether it does. */
bool client_job_need_second_node(struct job *j);

/* client_job_count_file_calls runs a WASI program once more, after client_job_try.  NOT_FOUND: it is a bare module, or was given
 * already linked. */
int client_job_count_file_calls(const struct job *j, uint64_t *calls, struct dsdn_error *error);

struct job_measures {
    uint64_t run_ms, processor_ms;
};
/* client_job_measure runs a Linux program several times, and sets each limit in j->asks that the options leave open to what it needs,
 * with a margin.  INCOMPLETE: it does not exit with status 0. */
int client_job_measure(struct job *j, struct job_measures *took, struct dsdn_error *error);

/* client_job_run runs a loaded job on this machine, until it ends or the client's `cancelled` returns true.  A finished trial is that run. */
int client_job_run(struct job *j, struct dsdn_result **result, struct dsdn_error *error);

/* client_run_on_terms is dsdn_run_workload by auction, in a contract, or with a model's program instead of that of the options. */
int client_run_on_terms(struct dsdn *client, const struct dsdn_run_options *options, const struct work_terms *terms, uint8_t workload[32],
                        struct dsdn_error *error);

/* client_job_await_workers is client_job_taken, with a short wait for nodes that are starting. */
int client_job_await_workers(const struct job *j, struct dsdn *a, const struct work_terms *terms, struct dsdn_error *error);

/* client_job_taken: enough nodes would take it.  Otherwise INCOMPLETE, with what lacks and what to do. */
int client_job_taken(const struct job *j, const struct dsdn *a, struct dsdn_error *error);
int client_workload_taken(const struct dsdn_row_workload *asks, const struct dsdn *a, struct dsdn_error *error);

/* Base units. */
struct job_bill {
    uint64_t least, most; /* the smallest fee for which nodes take it; the most that all of them can ask */
    uint64_t files;       /* rent for those that are not stored yet, and the fee for all rows */
    uint64_t bytes;       /* of those files */
    uint64_t days;        /* of that rent */
    uint64_t spendable;   /* what we have */
    struct work_funding funding;
    struct layer_bill uploads;
};
int client_job_bill(const struct job *j, struct dsdn *a, struct job_bill *bill, struct dsdn_error *error);
/* client_job_bill_more adds a job's files to the bill of others that have the same options.  That starts zeroed. */
int client_job_bill_more(const struct job *j, struct dsdn *a, struct job_bill *bill, struct dsdn_error *error);

/* client_job_confirm states the price, or fails with INCOMPLETE if the balance does not cover it. */
int client_job_confirm(const struct dsdn *a, uint64_t fee, const struct job_bill *bill, struct dsdn_error *error);

/* dsdn_run_local runs a workload on this machine, with the result that nodes would have, including the store.  It needs no key or
 * network and publishes nothing.  Of `client`, which may be NULL, it uses only the callbacks.  The shared library does not export it,
 * because the sandbox of Linux programs changes signals and limits. */
int dsdn_run_local(const struct dsdn_options *client, const struct dsdn_run_options *options, struct dsdn_result **result,
                   struct dsdn_error *error);

#endif
