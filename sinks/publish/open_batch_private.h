/* open_batch_private.h: what open_batch.c, open_batch_resume.c and the publisher share. */
#ifndef DSDN_SINKS_PUBLISH_OPEN_BATCH_PRIVATE_H
#define DSDN_SINKS_PUBLISH_OPEN_BATCH_PRIVATE_H

#include "sinks/publish/open_batch.h"
#include "sinks/publish/publisher_private.h"

struct open_batch {
    struct dsdn_open_batch_options options;
    struct dsdn_publisher_view view; /* of the last step that could make batches, without `engine` */
    bool is_stepping;
    bool has_refilled_pool;
    bool takes_pool; /* in this step, the pool's transactions go only into open batches */

    /* The rest of this group is valid while the publisher's engine has an open batch. */
    struct dsdn_header header;        /* without counts and hash */
    struct dsdn_batch_builder *whole; /* all that has run */
    uint32_t part_cnt;                /* its records */
    uint64_t origin_lag_max, opened_ms;
    bool is_own;       /* this key has opened it */
    bool takes_groups; /* its limits are those of the state before it */

    uint64_t tried_arrivals, tried_ms; /* when the pool was last asked */
    uint8_t keys[2][32]; /* the sequencer's and the standby's, after the publisher's newest batch */
    uint64_t keys_next;  /* they have not changed since this number of batches */
    uint64_t refused;    /* the last record of a batch that is passed over */
    struct dsdn_buffer chosen, used_nonces, entries, changes, bytes; /* scratch */
};

/* ---- open_batch.c ---- */

void open_batch_free(struct open_batch *o);
/* What a step does first.  *may_make: the publisher may go on to make a batch in one piece. */
int open_batch_step(struct dsdn_publisher *p, const struct dsdn_publisher_view *view, bool *may_make,
                    struct dsdn_error *error);
/* Whether a batch is open whose origin is too old to count. */
bool open_batch_is_dead(const struct dsdn_publisher *p, const struct dsdn_publisher_view *view);
/* p->ahead has been copied, or has applied a batch. */
void open_batch_note_keys(struct dsdn_publisher *p, bool is_copy);
/* Records a batch that the signer's file has. */
int open_batch_write_close(struct dsdn_publisher *p, struct dsdn_view batch, struct dsdn_error *error);

/* Opens the engine's batch with o->header and the bundles in p->builder. */
int open_batch_begin(struct dsdn_publisher *p, uint64_t now_ms, struct dsdn_error *error);
/* Runs all bundles in p->builder as its next part, which p->prepared then is. */
int open_batch_run_part(struct dsdn_publisher *p, struct dsdn_error *error);

/* Bundles [from, from + cnt) of p->prepared, which has run. */
struct open_batch_group {
    const struct dsdn_header *header;
    uint32_t from, cnt;
    uint32_t place; /* of the first in its batch */
};
uint32_t open_batch_check_of(const struct dsdn_publisher *p, const struct open_batch_group *group);
/* Call the first after each run of the engine, and then the second for each group of it. */
int open_batch_note_nonces(struct dsdn_publisher *p, struct dsdn_error *error);
int open_batch_tell_preconfirmer(struct dsdn_publisher *p, const struct open_batch_group *group,
                                 struct dsdn_group_run run, struct dsdn_error *error);

/* ---- open_batch_resume.c ---- */

/* Once after the start, gives the pool those of this key's transactions that only the journal has. */
int open_batch_refill_pool(struct dsdn_publisher *p, const struct dsdn_publisher_view *view,
                           struct dsdn_error *error);
/* If the journal has the next batch closed, and the signer's file lacks it, verifies it and puts it there. */
int open_batch_inherit(struct dsdn_publisher *p, const struct dsdn_publisher_view *view,
                       struct dsdn_error *error);
/* Whether the journal has a newer batch in the place of this signed one. */
bool open_batch_outdates(const struct dsdn_publisher *p, const struct dsdn_signed *lock);
/* The publisher has applied this signed batch again, as p->prepared. */
int open_batch_resumed(struct dsdn_publisher *p, const struct dsdn_signed *lock, uint64_t origin_lag_max,
                       struct dsdn_error *error);
/* Whether neither the journal nor the signer's file has anything to go on from. */
bool open_batch_is_free(const struct dsdn_publisher *p, const struct dsdn_publisher_view *view);
/* Opens the journal's open batch again, or else sets *is_free or the publisher's state. */
int open_batch_reopen(struct dsdn_publisher *p, const struct dsdn_publisher_view *view, bool *is_free,
                      struct dsdn_error *error);

#endif
