/* service_changes.h: the way of a change to /data, from the guest to the standby and the bucket.
 *
 *     guest ──service_data.c──▶ journal ──service_copy.c──▶ the standby's journal
 *                                  └──────service_changes.c──▶ bucket
 *
 * A guest is restored from the bucket and the journal, so a standby needs no further step to take over.
 * products/compute/service/chain.h has the rules.  After a sync, service_hold.c keeps output back until the
 * change has got there. */
#ifndef DSDN_COMPUTE_NODE_SERVICE_CHANGES_H
#define DSDN_COMPUTE_NODE_SERVICE_CHANGES_H

#include "products/compute/node/service_private.h"
#include "products/compute/service/hold.h"
#include "products/compute/service/merge.h"
#include "products/compute/service/records.h"

enum { CHANGES_STALL_MS = 120000 /* without progress, after which a transfer has failed */ };

/* Patches that are read as one, for the bucket or for a merged patch. */
struct merge_job {
    bool is_wanted;
    struct patch sum;
    struct patch_merge *reader; /* NULL: it has not begun */
    struct service_record record;
    struct service_save *save;
    struct patch_writer *writer;
    uint64_t active_ms, retry_ms;
};

/* At the active node. */
struct changes_sender {
    uint8_t node[32];
    struct mux_stream *stream;
    int fd;
    uint64_t offset, end;    /* in the patch's file, which is open while they differ */
    uint64_t state, time_ms; /* that the request tells of */
    uint64_t active_ms, next_ms;
    uint64_t states[CHAIN_MAX + 1]; /* of the standby, by its last answer */
    size_t state_cnt;
    uint64_t journal;   /* its ID, by that answer */
    bool leaves, needs; /* it has said that it does; the last request has said that output waits for it */
    uint64_t answered_ms, level_ms; /* as in struct save_facts */
    uint64_t copied_ms;             /* as in struct service_status */
    bool has_warned;
};

/* At the standby. */
struct changes_receiver {
    struct record_stream records;
    struct patch_writer *writer;
    uint64_t bytes, active_ms;
    uint64_t pin;
    bool has_pin;
    bool tells;         /* the request asks for the ID of the journal */
    uint64_t needed_ms; /* when the holder last said that its output waits for this node; 0: it does not */
};

/* At the active node, for one guest; only the consent is another node's. */
struct holding {
    struct hold hold;
    uint64_t taken; /* the last question before the newest patch */
    struct sent_patch {
        uint64_t state, question;
        uint64_t since_ms; /* 0: none is on its way to the standby */
    } sent;
    struct consent {
        uint64_t term, given_ms;
    } consent;
};

struct rescue {
    uint64_t since_ms, retry_ms, active_ms;
    struct instance *instance;
    struct bucket *bucket;
    struct service_save *save;
    uint64_t serial; /* of the transaction; 0: it is not written yet */
};

struct hosted_changes {
    struct service_journal journal;
    uint64_t id;                    /* random, and new whenever patches are lost */
    bool has_claimed;               /* the file `term` exists */
    uint64_t ran_term;              /* its content */
    uint64_t known_state, known_ms; /* /data was still in that state at this time of day */
    bool is_volatile;               /* also in that file: a guest without a disk has run, and was not saved */
    bool is_copy;                   /* another node has said so, since this one last held the lease */
    struct service_loss loss;       /* that this node has found while it held the lease */

    struct save_times times;
    struct merge_job saving, merging;
    bool save_failed; /* h->unsaved is about the bucket, so a good patch does not clear it */

    struct changes_sender sender;
    struct changes_receiver receiver;
    struct holding holding;
    struct rescue rescue;
};

/* ---- service_changes.c ---- */

/* Sets h->changes.  It follows the lease, so it comes between reading that and the decision. */
void hosted_changes_follow(struct hosted *h, bool is_current);
void hosted_changes_step(struct hosted *h);
/* After the workers of the space have ended. */
void hosted_changes_close(struct hosted *h);
void hosted_changes_discard(struct hosted *h);

/* Records on the disk that this node claims the lease, or that it runs the service in this term. */
int hosted_note_claim(struct hosted *h, struct dsdn_error *error);
int hosted_note_run(struct hosted *h, struct dsdn_error *error);

/* Likewise, whether changes would end with the guest. */
int hosted_note_volatile(struct hosted *h, bool is_volatile, struct dsdn_error *error);

/* The time of day up to which the bucket and the journal have all changes; 0: not known. */
uint64_t hosted_changes_time(const struct hosted *h);
/* The same for a node that would take over. */
uint64_t hosted_known_time(const struct hosted *h);
/* The latest state that the bucket has or is being given. */
uint64_t hosted_changes_pin(const struct hosted *h);
struct save_facts hosted_save_facts(const struct hosted *h);
/* Drops the patches that the bucket lacks, because they cannot be read. */
void hosted_changes_drop(struct hosted *h, const struct dsdn_error *why);
/* Reports that /data has gone back to hosted_changes_time. */
void hosted_note_loss(struct hosted *h, const char *why);
void hosted_log_loss(struct hosted *h, const struct service_loss *loss, const char *why);
void hosted_cancel_save(struct hosted *h);

/* ---- service_copy.c ---- */

void hosted_copy_step(struct hosted *h);
void hosted_copy_close(struct hosted *h);

/* ---- service_hold.c ---- */

/* `is_current` is as for hosted_changes_follow. */
void hosted_hold_step(struct hosted *h, bool is_current);
/* The journal has a patch to that state, which was begun after that question of the guest. */
void hosted_hold_taken(struct hosted *h, uint64_t state, uint64_t question);
/* Output has been waiting for a while. */
bool hosted_is_holding(const struct hosted *h);
/* This node may lack confirmed writes. */
bool hosted_is_outdated(const struct hosted *h);
bool hosted_has_consent(const struct hosted *h);

/* ---- service_rescue.c ---- */

/* For a disk whose term is over.  False: it has nothing worth saving. */
bool hosted_rescue_step(struct hosted *h);
void hosted_rescue_close(struct hosted *h);
/* That disk is being saved, so the node should not take over. */
bool hosted_is_rescuing(const struct hosted *h);

#endif
