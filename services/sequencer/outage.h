/* outage.h: the fallback layers of the sequencer: joins the rules (sinks/fallback/outage.h) with what it has of log, signer
 * and primary, and tells people. */
#ifndef DSDN_SERVICES_SEQUENCER_OUTAGE_H
#define DSDN_SERVICES_SEQUENCER_OUTAGE_H

#include "services/host/fallback.h"
#include "net/lines.h"
#include "sinks/fallback/outage.h"

struct sequencer;
struct health;

struct outage {
    struct dsdn_shelf *shelf;
    struct dsdn_outage rules;
    struct dsdn_trouble trouble;
    struct dsdn_trouble absence; /* of validators (absence.h) */
    enum dsdn_batch_route route; /* of batches, at the newest turn */
    char layers[4096];
    struct dsdn_buffer blobs[DSDN_OUTAGE_BATCHES]; /* of the open submission */
    uint64_t reconciled_ms; /* Unix time when the primary got batches the last time */
    uint64_t read, read_ms; /* the highest height that was read, and when */
    uint64_t pruning_ms;    /* during fallback, the Unix time at which Celestia prunes the next height; otherwise 0 */
    uint64_t recorded;      /* the file `reconciled` covers the batches below this one */
    struct {
        uint64_t time_ms, ticks; /* a Unix time that others have confirmed, and when it was that; 0: none yet */
        bool is_checked;         /* a layer's members have agreed with this host's clock since the start */
    } confirmed;
};

int outage_open(struct sequencer *seq, struct dsdn_error *error);
void outage_close(struct outage *o);

/* outage_turn checks the primary, and tells the follower whether to use the fallback layers. */
int outage_turn(struct sequencer *seq, struct dsdn_error *error);

/* Sends batches to the fallback layers whatever the primary does, or leaves that to the monitor again.  Returns why it
 * cannot; NULL: done. */
const char *outage_set_manual(struct sequencer *seq, bool manual);
bool outage_is_manual(const struct sequencer *seq);

/* Is this coordinator the single sequencer, or a member of the current committee? */
bool outage_orders_batches(const struct sequencer *seq);
/* Is there evidence that the primary makes blocks, although batches cannot be posted to it? */
bool outage_is_of_posting(const struct sequencer *seq);

/* outage_time returns the Unix time for a new batch, given those of the newest block and of the newest batch. */
uint64_t outage_time(struct sequencer *seq, uint64_t block_ms, uint64_t batch_ms);

/* Do batches go to the primary now, or to a fallback layer? */
bool outage_routes(const struct outage *o);
/* The layer that batches go to now. */
enum dsdn_batch_route outage_route(const struct sequencer *seq);
/* Batches of the log that the primary lacks. */
uint64_t outage_pending(const struct sequencer *seq);

/* The time left until pruning_ms. */
uint64_t outage_pruning_s(const struct outage *o);
/* During fallback, these add the time left until pruning to an open JSON object, and to the reason for not being ready. */
void outage_write_pruning(const struct outage *o, struct dsdn_text *t);
void outage_health(const struct outage *o, struct health *h);

/* May the publisher post to the primary itself? */
bool outage_publishes(const struct sequencer *seq);

/* May a batch that is too late for the primary yet be certified? */
bool outage_saves(const struct sequencer *seq);

/* outage_offer has the publisher's first batch certified. */
int outage_offer(struct sequencer *seq, struct dsdn_error *error);
/* outage_post names blobs for the primary, the oldest first; 0: none now.  A submission is open then, until outage_posted:
 * the height that has them, 0: none has. */
uint32_t outage_post(struct sequencer *seq, struct dsdn_view *blobs, struct dsdn_error *error);
void outage_posted(struct sequencer *seq, uint64_t height);

#endif
