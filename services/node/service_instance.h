/* service_instance.h: one guest of a service, from the restore of /data to its last save (guest/streams.h).
 */
#ifndef DSDN_SERVICES_NODE_SERVICE_INSTANCE_H
#define DSDN_SERVICES_NODE_SERVICE_INSTANCE_H

#include "services/node/image_task.h"
#include "services/node/service_private.h"
#include "sinks/service/records.h"

enum { INSTANCE_STEP_MS = 4 /* that one activity may take from the loop */ };

enum instance_phase {
    INSTANCE_RESTORING,
    INSTANCE_RUNNING,
    INSTANCE_STOPPING,
    INSTANCE_STOPPED, /* the guest still has /data */
    INSTANCE_SAVED,   /* and so has the spool */
};

struct instance {
    struct hosted *service;
    struct version *version;
    enum instance_phase phase;
    uint64_t phase_ms;
    struct dsdn_error failure; /* the guest is of no further use */
    bool unreadable;           /* that failure is the bucket's */

    uint64_t host_mb; /* that are reserved for it */
    struct image_process *process;
    struct mux_link *link;
    uint64_t linked_ms; /* when that was last seen working */
    struct outbound_proxy *proxy;
    LIST_HEAD(, passage) passages;

    struct record_stream program;
    uint64_t listening_ms, started_ms; /* by our ticks and as a time of day; 0: it does not listen */
    bool has_listened, has_exited;
    struct dsdn_guest_exit exit;

    struct record_stream data;
    struct service_restore *restore;
    struct service_save *save;
    bool acknowledged;  /* the save is in the spool */
    bool last_save;     /* it began after the program had stopped */
    bool refused_save;  /* such a save has failed */
    uint64_t save_id;   /* of the lease that the guest's changes are relative to */
    uint64_t base_id;   /* of the lease when this save began */
    uint64_t began_ms;  /* time of day */
    uint64_t opened_ms; /* the same by our ticks */
    uint64_t active_ms; /* of the last progress of a restore or save */
};

/* Sets h->instance. */
int instance_start(struct hosted *h, struct version *v, struct dsdn_error *error);
/* Kills the guest, if there is one. */
void instance_end(struct hosted *h);
void instance_step(struct instance *i);
void instance_run(struct instance *i);
void instance_stop(struct instance *i);

/* Takes a stream, and joins it to a new one of the guest. */
void instance_join(struct instance *i, struct mux_stream *s, enum dsdn_guest_stream kind);
/* Ends all of those, and the outbound connections. */
void instance_isolate(struct instance *i, const char *why);

/* ---- service_data.c ---- */

int instance_restore_begin(struct instance *i, struct dsdn_error *error);
/* Returns whether the save that is due has to wait, so that the tokens last. */
bool instance_postpone_save(struct instance *i);
void instance_save_begin(struct instance *i);
void instance_data_step(struct instance *i);
void instance_data_close(struct instance *i);

/* ---- service_process.c ---- */

int guest_process_start(struct node_service *p, const struct version *v, struct image_process **process,
                        int *channel, struct dsdn_error *error);

#endif
