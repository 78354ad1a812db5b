/* private.h: what the files of libdsdn-sdk share.
 *
 * handle.c runs calls on the handle's thread, and call.c is what other threads see of them.  The operations are in connect.c, files.c,
 * buckets.c and workloads.c.  They use no locks, and leave all logic to client/. */
#ifndef DSDN_SDKS_C_PRIVATE_H
#define DSDN_SDKS_C_PRIVATE_H

#include "client/agent.h"
#include "client/describe.h"
#include "sdks/c/dsdn_sdk.h"
#include "sdks/c/held.h"
#include "sdks/c/options.h"

#include <pthread.h>
#include <stdatomic.h>

enum { SDK_PARTS = 2, SDK_TEXT_CAP = 400 };

struct dsdn_sdk {
    pid_t process; /* a child of fork has the handle, but not its thread */
    pthread_t thread;
    atomic_uint users; /* the owner and each call; the last one frees the handle */
    atomic_bool closing;

    pthread_mutex_t lock;
    pthread_cond_t started, ended; /* a call has */
    struct dsdn_sdk_call *queue;   /* the calls that have not ended, in order */
    struct dsdn_sdk_call *current; /* one of them, or NULL; only the thread changes it */

    /* Only the thread uses these. */
    struct dsdn *client; /* NULL until `connect` has succeeded */
    uint32_t space;
    struct kept_journal *journal; /* of that space; NULL until a call has opened it */
    struct held_space held;
    struct kept_sessions *space_sessions, *file_sessions; /* of the last read of a bucket, and of a single file */
    uint64_t rent_warning_ms; /* when the rent is checked next */
    struct dsdn_error row_lost; /* during the current call, whose result is then void */
    char *gateway; /* NULL: the default */
    struct sdk_local_run *local_runs; /* local_runs.c */
    struct sdk_output *outputs;       /* outputs.c */
};

struct sdk_progress {
    const char *stage;
    unsigned percent;
    unsigned from, to; /* the percentages between which the stage's transfer moves */
    uint64_t done, total;
    char text[SDK_TEXT_CAP];
};

struct dsdn_sdk_call {
    struct dsdn_sdk *sdk;
    struct sdk_options options;
    struct dsdn_view input; /* borrowed */
    atomic_bool interrupted;
    atomic_int code; /* once it is not DSDN_SDK_RUNNING, the thread has let go of the call */

    /* Under the handle's lock. */
    struct dsdn_sdk_call *next;
    bool parked; /* it has returned SDK_LATER since the log was last read */
    struct sdk_progress progress;
    struct dsdn_text progress_json;

    /* Written by the operation. */
    struct dsdn_text json; /* an open object */
    struct dsdn_text warnings;
    unsigned warning_cnt;
    struct {
        const char *name;
        struct dsdn_view bytes;
    } parts[SDK_PARTS];
    void *memory[SDK_PARTS];    /* freed with the call, ... */
    struct dsdn_result *result; /* ... as is this */
    uint64_t since_ms;          /* `wait`: when the workload's state last changed */
};

/* ---- operations ---- */

/* An operation returns this to be run again after the log has been read; later calls run meanwhile. */
enum { SDK_LATER = DSDN_SDK_RUNNING };

#define X(NAME, name) int sdk_##name(struct dsdn_sdk_call *call, struct dsdn *client, struct dsdn_error *error);
SDK_OPERATIONS(X)
#undef X

/* The forms of `list`, `remove` and `status` for single files (files.c). */
int sdk_list_files(struct dsdn_sdk_call *call, struct dsdn *client, struct dsdn_error *error);
int sdk_remove_file(struct dsdn_sdk_call *call, struct dsdn *client, struct dsdn_error *error);
int sdk_file_status(struct dsdn_sdk_call *call, struct dsdn *client, struct dsdn_error *error);

/* sdk_owner reads the option `owner`, whose default is the client's key (connect.c). */
int sdk_owner(const struct dsdn_sdk_call *call, const struct dsdn *client, uint8_t owner[32], struct dsdn_error *error);

/* ---- call.c ---- */

/* sdk_call_new returns NULL without memory.  The call counts as a user of the handle. */
struct dsdn_sdk_call *sdk_call_new(struct dsdn_sdk *sdk);
/* sdk_call_end completes the result, or replaces it with the error, and returns the call's code.  The caller publishes that. */
int sdk_call_end(struct dsdn_sdk_call *call, int rc, const struct dsdn_error *error);

/* sdk_stage begins a stage, whose transfers move the percentage between the two numbers. */
void sdk_stage(struct dsdn_sdk_call *call, const char *stage, unsigned from, unsigned to);
/* sdk_callbacks has a client report to the handle's current call, and stop when that is interrupted. */
void sdk_callbacks(struct dsdn_sdk *sdk, struct dsdn_options *options);
/* sdk_give names bytes for dsdn_sdk_bytes.  `memory` is freed with the call, and may be NULL. */
void sdk_give(struct dsdn_sdk_call *call, const char *name, const void *bytes, size_t len, void *memory);

/* ---- local_runs.c ---- */

/* sdk_local_keep takes the result of the call's run, also after a failure, and describes that run. */
int sdk_local_keep(struct dsdn_sdk_call *call, struct dsdn_result *result, uint8_t id[32], struct dsdn_error *error);
/* sdk_local_find returns the run that the option `workload` names in full, or NULL. */
struct sdk_local_run *sdk_local_find(const struct dsdn_sdk_call *call);
void sdk_local_describe(struct dsdn_text *t, const struct sdk_local_run *run);
/* sdk_local_fetch gives the call a copy of the output and the log.  *result is valid until the next run. */
int sdk_local_fetch(struct dsdn_sdk_call *call, struct sdk_local_run *run, const struct dsdn_result **result, uint8_t id[32],
                    struct dsdn_error *error);
void sdk_local_forget_all(struct dsdn_sdk *sdk);

/* ---- outputs.c ---- */

/* sdk_output_check fails now if the option `output` could not be committed.  sdk_output_keep then notes it for the run's `wait`. */
int sdk_output_check(struct dsdn_sdk_call *call, struct dsdn *client, bool is_public, struct dsdn_error *error);
int sdk_output_keep(struct dsdn_sdk_call *call, const uint8_t id[32], struct dsdn_error *error);
/* sdk_output_of returns the address to which this `wait` commits, or NULL. */
const char *sdk_output_of(const struct dsdn_sdk_call *call, const uint8_t id[32]);
/* sdk_output_commit does nothing without such an address, and only warns if the run has failed. */
int sdk_output_commit(struct dsdn_sdk_call *call, struct dsdn *client, const uint8_t id[32], bool is_local, const struct dsdn_result *result,
                      struct dsdn_error *error);
void sdk_output_forget_all(struct dsdn_sdk *sdk);

/* ---- isal.c ---- */

/* sdk_load_isal must have succeeded before a client is used. */
int sdk_load_isal(struct dsdn_error *error);

/* ---- handle.c ---- */

void sdk_release(struct dsdn_sdk *sdk);
bool sdk_is_forked(const struct dsdn_sdk *sdk);

#endif
