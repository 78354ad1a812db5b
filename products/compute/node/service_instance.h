/* service_instance.h: one guest of a service, from the restore of /data to its last save (products/compute/guest/streams.h).
 */
#ifndef DSDN_COMPUTE_NODE_SERVICE_INSTANCE_H
#define DSDN_COMPUTE_NODE_SERVICE_INSTANCE_H

#include "products/compute/node/image_task.h"
#include "products/compute/node/service_private.h"
#include "products/compute/service/hold.h"
#include "products/compute/service/records.h"

enum {
    INSTANCE_STEP_MS = 4,          /* that one activity may take from the loop */
    INSTANCE_STEADY_MS = 2000,     /* for which a new program or worker has to keep running */
    INSTANCE_TERMINATE_MS = 10000, /* between SIGTERM and SIGKILL */
};

enum instance_phase {
    INSTANCE_RESTORING,
    INSTANCE_RUNNING,
    INSTANCE_STOPPING,
    INSTANCE_STOPPED, /* the guest still has /data */
    INSTANCE_SAVED,   /* and so has the spool */
};

struct checks {
    uint64_t listening_ms; /* of the instance, when they began */
    struct mux_stream *stream;
    uint64_t due_ms, answered_ms;
    uint64_t awaited_ms; /* since when the program is expected to become healthy; 0: it is not */
    bool has_passed, was_visited;
    uint32_t failures;    /* in a row, after one has passed */
    uint32_t late_starts; /* in a row, for which it was restarted */
    char failure[SERVICE_TEXT_CAP];
};

struct jobs {
    struct job {
        struct record_stream *records; /* NULL: it does not run */
        uint64_t started_ms, due_ms, backoff_ms;
    } release, workers[SERVICE_WORKERS_MAX], scheduled[SERVICE_SCHEDULE_MAX];
    bool has_started, are_signalled;
    struct dsdn_error failure; /* of the release command, or the last of a worker */
};

struct instance {
    struct hosted *service;
    struct version *version;
    enum instance_phase phase;
    uint64_t phase_ms;
    struct dsdn_error failure; /* the guest is of no further use */
    bool unreadable;           /* that failure is the bucket's */

    bool on_trial;   /* its version has not come up yet; its changes to /data end with it */
    bool on_copy;    /* it is a rehearsal, on a copy of /data */
    bool called_out; /* that has tried an outbound call, which was refused */
    bool awaits_save; /* of what its release command has done */
    struct checks checks;
    struct jobs jobs;

    bool reused;   /* its disk had /data already */
    bool only_saves; /* it starts in order to save what that disk has, not to run the program */
    bool has_disk; /* known after the restore; otherwise /data is in memory */

    uint64_t host_mb; /* that are reserved for it */
    struct image_process *process;
    struct mux_link *link;
    uint64_t linked_ms; /* when that was last seen working */
    struct outbound_proxy *proxy;
    LIST_HEAD(, passage) passages;

    struct record_stream program;
    uint64_t listening_ms, started_ms; /* by our ticks and as a time of day; 0: it does not listen */
    bool has_exited;
    struct dsdn_guest_exit exit;

    struct record_stream gate;
    enum hold_guest guest; /* as it has answered there */

    struct record_stream data;
    bool sends_data; /* the restore has records left */
    struct service_restore *restore;
    struct patch_merge *patches;
    struct patch_writer *save;
    bool is_forced, is_due, goes_to_bucket; /* that patch */
    bool is_for_output;                     /* it freezes nothing, and is no part of the schedule */
    uint64_t question;                      /* the guest's last one before it */
    uint64_t copy_ms;                       /* no patch for output is taken before then */
    bool acknowledged, awaits_bucket;       /* it is in the journal; the guest knows that */
    bool last_save;                         /* it began after the program had stopped */
    bool refused_save;                      /* such a save has failed */
    uint64_t save_id;                       /* the state that the guest's changes are relative to */
    uint64_t base_id; /* the state that the bucket had when the restore began, or that was acknowledged */
    uint64_t active_ms; /* of the last progress of a restore or save */
};

int instance_new(struct hosted *h, struct version *v, bool on_copy, struct instance **instance,
                 struct dsdn_error *error);
/* Kills the guest.  Accepts NULL. */
void instance_free(struct instance *i);
/* These do the same with h->instance. */
int instance_start(struct hosted *h, struct version *v, struct dsdn_error *error);
void instance_end(struct hosted *h);
/* Ends the trial, and makes its changes to /data the service's own. */
int instance_keep_data(struct instance *i, struct dsdn_error *error);
void instance_step(struct instance *i);
void instance_run(struct instance *i);
void instance_stop(struct instance *i);

/* Takes a stream, and joins it to a new one of the guest. */
void instance_join(struct instance *i, struct mux_stream *s, enum dsdn_guest_stream kind);
/* Ends all of those, and the outbound connections. */
void instance_isolate(struct instance *i, const char *why);

/* ---- service_version.c ---- */

/* It has not come up yet, or this node cannot tell. */
bool hosted_is_unproven(const struct hosted *h, const struct version *v);
/* Stops the program, which then starts again. */
void instance_restart(struct instance *i, const char *why);

/* ---- service_health.c ---- */

void instance_checks_step(struct instance *i);
void instance_checks_close(struct instance *i);
bool instance_is_checked(const struct instance *i);
/* A check has passed since it began to listen, or it needs none. */
bool instance_is_healthy(const struct instance *i);
/* It takes visitors.  Accepts NULL. */
bool instance_admits(const struct instance *i);
/* It has failed too many checks, or is not healthy in time. */
bool instance_is_hung(const struct instance *i, char why[SERVICE_TEXT_CAP]);

/* ---- service_jobs.c ---- */

/* It also starts the program. */
void instance_jobs_step(struct instance *i);
/* Kills them. */
void instance_jobs_close(struct instance *i);
bool instance_has_jobs(struct instance *i);
bool instance_is_releasing(const struct instance *i);
/* "": all workers are running steadily. */
const char *instance_worker_failure(const struct instance *i);
/* It has some, and none has ended within the last minute. */
bool instance_has_working_workers(const struct instance *i);

/* ---- service_data.c ---- */

int instance_restore_begin(struct instance *i, struct dsdn_error *error);
/* Returns whether the patch that is due has to wait for the journal. */
bool instance_postpone_save(struct instance *i);
void instance_save_begin(struct instance *i);
/* Takes a patch for output that waits, if it can now. */
void instance_copy_begin(struct instance *i);
/* Opens i->data as a SAVE stream. */
void instance_ask_changes(struct instance *i, bool full);
void instance_data_step(struct instance *i);
void instance_data_close(struct instance *i);

/* ---- service_hold.c ---- */

void instance_gate_open(struct instance *i);

/* ---- service_disk.c ---- */

/* It chooses between the node's disk and an empty one, and gives its folder. */
int instance_disk_open(struct instance *i, char path[HOSTED_PATH_CAP], struct dsdn_error *error);
/* It takes the guest's END of the restore, before the program starts. */
int instance_restored(struct instance *i, struct dsdn_view reply, struct dsdn_error *error);
/* The guest has been killed. */
void instance_disk_close(struct instance *i);

/* ---- service_process.c ---- */

int guest_process_start(struct node_service *p, const struct version *v, const char *disk,
                        struct image_process **process, int *channel, struct dsdn_error *error);

#endif
