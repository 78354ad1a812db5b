/* service_private.h: the parts of a node that host services.  Callbacks only take note; the work is done in
 * steps of bounded length.
 *
 *     DATA/services/ID/program   the newest description that lists this node, as it was signed
 *                      ending    the newest one that does not
 *                      pass      with which this node reads those that do not name it
 *                      scheduled the minute up to which this node has followed the schedule
 *                      seen      the last generation under which the bucket existed
 *                      log       and log.old: the service's log, encrypted
 *                      disk/     /data itself, and copy/ that of a rehearsal
 *                      changes/  the journal of /data, its `id`, and in `term` the last term in which it ran here
 *                      space/    the spool and the cache of the bucket */
#ifndef DSDN_COMPUTE_NODE_SERVICE_PRIVATE_H
#define DSDN_COMPUTE_NODE_SERVICE_PRIVATE_H

#include "net/mux/call.h"
#include "net/mux/watch.h"
#include "products/storage/remote/bucket_remote.h"
#include "products/compute/node/images.h"
#include "products/network/node/private.h"
#include "products/compute/node/service.h"
#include "products/storage/buckets/history.h"
#include "products/compute/service/data.h"
#include "products/compute/service/failover.h"
#include "products/compute/service/output.h"

#include <sys/queue.h>

enum { HOSTED_PATH_CAP = 4096, HOSTED_ADDRESS_CAP = 300, HOSTED_RETRY_MS = 5000 };

/* A description that has a body, and its layers. */
struct version {
    uint32_t users;
    uint64_t generation;
    struct service_description *description;
    const struct service_body *body;
    struct layer_set *layers;
    enum layer_form form;
    struct dsdn_error lacks; /* code 0: it can run */
    uint64_t retry_ms, failing_ms;
};

struct hosted_snapshots {
    struct bucket_history history; /* while it is being read */
    struct snapshot_plan *plan;    /* while a lock is being priced */
    uint64_t due_ms;               /* of the next look at them */
    uint64_t generation;           /* the last that has had its snapshot, or needed none */
    uint64_t unpublished;          /* the serial of that snapshot until it is in the log, and then 0 */
    uint64_t unlocked_ms;          /* until then no lock is tried, because the last was too dear */
    char lock_failure[SERVICE_TEXT_CAP]; /* why the last lock was left out */
    uint64_t serial;               /* up to which locks are being sealed */
    bool seals;
};

struct hosted_space {
    struct dsdn_sign_key key;
    char dir[HOSTED_PATH_CAP], rent_dir[HOSTED_PATH_CAP];
    struct remote *remote;
    struct fd_watch watch;
    struct workers *jobs;
    struct space *space;
    struct bucket *bucket; /* NULL: it has not been found */
    struct service_lease_state lease;
    struct dsdn_error unread;    /* why `lease` may be out of date; code 0: it is not */
    struct dsdn_error unwritten; /* why the last write was refused */
    struct dsdn_error late;      /* what the writes in the spool wait for */
    uint64_t published_ms;       /* when the log last had all of them, or got some */
    uint64_t seen;               /* the file of that name */
    uint64_t most_saves;         /* as in products/compute/service/pace.h */
    uint64_t retry_ms;
    uint64_t primary_count, fallback_count; /* of responses or blocks, as they were last seen */
    uint64_t sign_ms;                       /* of the last of those that left nothing unread */
    uint64_t tier_generation;         /* the last whose tier the bucket has been given */
    struct hosted_snapshots snapshots;
};

/* The other node. */
struct hosted_peer {
    uint8_t node[32];
    struct mux_link *link;
    struct mux_call *probe, *update;
    struct service_probe answer;
    uint64_t answered_ms, sent_ms, next_ms, update_ms;
    uint64_t disk_term; /* of the /data that it has; 0: none */
    uint32_t misses; /* probes that found no standby */
    bool outdated;   /* it lacks our newest description */
    bool is_old;     /* its release does not know products/compute/service/hold.h */
};

/* The part of the log that is on the disk. */
struct hosted_kept_log {
    uint64_t position, due_ms;
    size_t file_len;
    bool is_cut, has_failed;
};

struct hosted_disk {
    struct disk_stamp {
        uint64_t term;              /* 0: there is no disk to use again */
        uint64_t save_id, is_saved; /* 1: it has nothing that this save lacks */
    } stamp;
    bool rescues; /* an instance uses it, whatever the lease says */
};

struct hosted_places {
    bool renews;          /* the log renews the contracts of `newest` */
    bool has_handed_over; /* since this node lost its place */
    uint64_t paid_ms;     /* when it last had one */
    uint8_t pass[SERVICE_PASS_LEN];
    struct hosted_successor {
        struct service_place place;
        struct mux_link *link;
        struct mux_call *call;
        uint64_t generation, next_ms, pause_ms;
        bool has_answered;
    } successors[SERVICE_NODES_MAX];
};

struct hosted {
    TAILQ_ENTRY(hosted) link;
    struct node_service *node;
    uint8_t id[32];
    struct service_description *newest;
    uint64_t described_ms;
    struct hosted_places places;
    struct version *next; /* the newest that lists this node; never NULL */
    struct version *good; /* of generation `running`; NULL: there is none that this node can read */
    uint64_t good_sought;

    /* As in the lease.  While this node holds that, it decides them. */
    uint64_t running, failed;
    char failure[SERVICE_TEXT_CAP];

    struct hosted_space data;
    struct hosted_disk disk;
    struct hosted_changes *changes; /* NULL: the journal is not open */
    uint64_t erased_head; /* of remote_erased_head, when the spool was last discarded for it */
    struct hosted_peer peer;
    struct failover failover;
    struct failover_decision decision;
    struct dsdn_error unplaced; /* why it has no slot */
    uint64_t placed_ms;         /* when it last had a place here */
    uint64_t held_term;         /* the last in which this node was active */
    bool rests;                 /* it is kept only so that older descriptions are refused */

    struct instance *instance;
    struct dsdn_error broken; /* why this machine could not start it */
    uint64_t launch_ms, crashes;
    uint64_t scheduled_minute, scheduled_term; /* up to which the schedule has been followed */

    struct instance *rehearsal; /* of `next`, while `instance` serves */
    uint64_t rehearsal_mb;      /* that it borrows */
    uint64_t rehearsed;         /* the last generation that needs none any more */
    bool had_workers;           /* that worked, in the version that served last */
    uint64_t steady;            /* the last one that passed it */

    bool is_tight;             /* the log has said that /data is nearly full */
    struct dsdn_error unsaved; /* why the last save failed */
    uint64_t save_ms;          /* when the next patch is due; 0: at once, and it is saved even with few tokens */
    uint64_t checked_ms;       /* time of day at which the last good one began */
    uint64_t alarm_ms;         /* when a failure was last logged; 0: there is none */
    const char *told_unsafe;   /* what the log has last said of that */

    struct service_output output;
    struct hosted_kept_log kept_log;
};

struct hosting {
    struct node_service *node;
    TAILQ_HEAD(, hosted) services;
    TAILQ_HEAD(, caller) callers;
    LIST_HEAD(, pending) requests;
    struct workers *removals; /* of disks */
    uint32_t caller_cnt;
    _Atomic bool woken;
    uint64_t stepped_ms, admit_ms, stopping_ms;
};

static inline bool hosted_holds(const struct hosted *h)
{
    return h->decision.action >= FAILOVER_RUN;
}

/* ---- service.c ---- */

/* There is work at hand for the next turn of the loop.  Any thread may say so. */
void hosting_wake(struct node_service *p);
struct hosted *hosting_find(const struct hosting *all, const uint8_t id[32]);
/* `pass` may be NULL.  AGAIN: the node has not seen the contract yet. */
int hosting_admit(struct hosting *all, struct service_description *d, const uint8_t *pass,
                  struct dsdn_error *error);
/* A service that rests is stepped again. */
void hosted_wake(struct hosted *h);
/* hosted_adopt stores a description of this service, unless it has a newer one. */
int hosted_adopt(struct hosted *h, struct dsdn_view sealed, struct dsdn_error *error);
int hosted_open_description(const struct hosted *h, struct dsdn_view sealed, struct service_description **d,
                            struct dsdn_error *error);
/* LOCKED: the contract is in order, but its slots are in use. */
int hosting_check_slot(const struct hosting *all, const struct service_description *d,
                       struct dsdn_error *error);
/* The largest `disk` that it admits. */
uint64_t hosting_disk_mb(const struct node_service *p);
/* Whether this node can run such a program.  AGAIN: it does not know yet. */
int hosting_check_body(const struct node_service *p, const struct service_body *body,
                       struct dsdn_image_manifest *manifest, struct dsdn_error *error);
void hosted_path(const struct hosted *h, const char *name, char out[HOSTED_PATH_CAP]);

/* ---- service_role.c, service_peer.c ---- */

void hosted_step(struct hosted *h);
/* Frees all but the descriptions and the log. */
void hosted_rest(struct hosted *h);
void hosted_peer_step(struct hosted *h);
void hosted_peer_close(struct hosted *h);

/* ---- service_disk.c ---- */

/* It removes what was discarded before the node's last stop. */
int hosting_disks_open(struct hosting *all, const char *folder, struct dsdn_error *error);
void hosted_disk_load(struct hosted *h);
void hosted_disk_step(struct hosted *h);
/* There must be no instance. */
void hosted_disk_discard(struct hosted *h);
int hosted_disk_stamp(struct hosted *h, uint64_t term, struct dsdn_error *error);
uint64_t hosted_disk_term(const struct hosted *h);
/* It may have changes that were not saved. */
bool hosted_disk_is_ahead(const struct hosted *h);

/* ---- service_places.c ---- */

void hosted_places_step(struct hosted *h);
void hosted_places_close(struct hosted *h);
/* It gives the header the present places if this node is among them.  False: it is in neither. */
bool hosting_find_place(const struct node_service *p, struct service_description *d);
/* The node goes on for some minutes without a contract, so that a successor can take over without a gap. */
bool hosted_bridges(const struct hosted *h);
void hosted_load_pass(struct hosted *h);
int hosted_store_pass(const struct hosted *h, struct dsdn_error *error);

/* ---- service_snapshots.c ---- */

void hosted_snapshots_step(struct hosted *h);
void hosted_snapshots_close(struct hosted *h);

/* ---- service_space.c ---- */

void hosted_space_step(struct hosted *h);
void hosted_space_close(struct hosted *h);
/* It also deletes the spool. */
void hosted_space_discard(struct hosted *h);
/* What the space can spend, including what it may draw from the owner's account. */
uint64_t hosted_funds(const struct hosted *h);
int hosted_space_create(struct hosted *h, struct dsdn_error *error);
/* The lease as this node would write it now. */
struct service_lease_change hosted_lease_change(const struct hosted *h);
int hosted_lease_write(struct hosted *h, const struct service_lease_change *change, struct dsdn_error *error);

/* ---- service_changes.h has the rest of these ---- */

/* The journal has changes that the bucket's spool lacks. */
bool hosted_has_unsaved_changes(const struct hosted *h);
/* Begins to save those.  A failure is in h->unsaved. */
void hosted_save_changes(struct hosted *h);
bool hosted_is_saving(const struct hosted *h);
/* The most that the files in /data may add up to. */
uint64_t hosted_data_max(const struct hosted *h);
/* The holder's output waits for this standby, which therefore goes on taking patches. */
bool hosted_needs_standby(const struct hosted *h);
bool hosted_is_needed(const struct hosted *h);
/* The owner has sent SERVICE_TAKE_OVER. */
void hosted_consent(struct hosted *h);
/* Takes a stream of SERVICE_CHANGES. */
void hosted_copy_accept(struct hosted *h, struct mux_stream *s, const uint8_t caller[32], struct dsdn_view head);

/* ---- service_version.c ---- */

/* It takes the description.  NULL: no memory. */
struct version *version_new(struct service_description *d);
/* Makes *slot a user of v, which may be NULL, in place of what it had. */
void version_assign(struct version **slot, struct version *v);
void version_unload(struct version *v);
/* Its layers are bad, or could not be had in time. */
bool version_is_unusable(const struct version *v);
/* Takes over what the lease says about generations. */
int hosted_follow_versions(struct hosted *h, struct dsdn_error *error);
void hosted_fetch_versions(struct hosted *h);
/* The version that should run. */
struct version *hosted_target(const struct hosted *h);
void hosted_run(struct hosted *h);
/* The disk may have unsaved changes, and a guest can be started to save them. */
bool hosted_awaits_disk(const struct hosted *h);
/* Stops the program, and saves.  It is done when h->instance is NULL. */
void hosted_wind_down(struct hosted *h);
void hosted_rehearsal_end(struct hosted *h);

/* ---- service_log.c ---- */

/* It comes before the first line. */
void hosted_log_load(struct hosted *h);
void hosted_log_store(struct hosted *h, bool is_last);

/* ---- service_requests.c ---- */

/* For listener_handle; self is the hosting. */
void hosting_accept(void *self, struct connection *c);
void hosting_requests_step(struct hosting *all);
void hosting_requests_close(struct hosting *all);

/* ---- service_report.c ---- */

/* Writes a line to the service's log and the node's. */
void hosted_log(struct hosted *h, enum dsdn_level level, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
struct service_probe hosted_probe(const struct hosted *h);
void hosted_status(const struct hosted *h, struct service_status *status);
void hosted_watch_saves(struct hosted *h);
void hosted_tell_outdated(struct hosted *h);

#endif
