/* intake.h: bundles that come in, from a file, from peers or over HTTP, one behind the other (docs/explanation/publishing.md). */
#ifndef DSDN_SERVICES_SEQUENCER_INTAKE_H
#define DSDN_SERVICES_SEQUENCER_INTAKE_H

#include "net/server.h"
#include "sinks/publish/pool.h"

struct coordinator;

/* Requests whose bundles are being judged: some at a turn, those of all requests in turn, so that a large one
 * stops nobody. */
struct intake_job;
struct intake_queue {
    struct coordinator *coordinator;
    struct intake_job *first, *last;
};

struct intake_listener {
    /* Called for each bundle, in order.  If nothing can be read there, `bundle` is empty, `id` is zero, and no call follows. */
    void (*judged)(void *self, struct dsdn_view bundle, const uint8_t id[32], enum dsdn_pool_answer answer,
                   const struct dsdn_error *why);
    /* Called last, when the job is gone.  What was accepted is durable, unless `unsynced` has a code. */
    void (*done)(void *self, const struct dsdn_error *unsynced);
};

/* intake_submit queues bundles, which must outlive the job.  NULL: out of memory. */
struct intake_job *intake_submit(struct intake_queue *queue, struct dsdn_view bundles,
                                 const struct intake_listener *listener, void *self);
/* intake_cancel ends a job that is not done.  What the pool has accepted stays. */
void intake_cancel(struct intake_job *job);

/* intake_request takes up a request with bundles.  It is answered when all of them are judged, and what it
 * says is accepted is durable. */
void intake_request(struct intake_queue *queue, struct dsdn_request *r);
/* intake_judge judges some bundles; returns whether there are more. */
bool intake_judge(struct intake_queue *queue);

/* intake_member takes bundles that another member of the committee took, and syncs them.  If one cannot be taken yet, its
 * author's key is added to `deferred`, and the author's later bundles are left out.  False: all must be sent again. */
bool intake_member(struct coordinator *c, struct dsdn_view bundles, struct dsdn_buffer *deferred);

/* intake_own takes a bundle that this process has signed, and syncs it.  The error may be shown to a client. */
int intake_own(struct coordinator *c, struct dsdn_view bundle, uint8_t id[32], struct dsdn_error *error);

/* intake_from_peers makes the pool the end of the peers' routes, and has beacons signed while it takes bundles. */
void intake_from_peers(struct coordinator *c, bool on);

/* intake_ended reports on GET /events how a bundle left the pool; self is the coordinator. */
void intake_ended(void *self, const struct dsdn_pool_end *end);

/* A file of bundles that is read as fast as the pool has room. */
struct intake {
    int fd; /* -1: none, or at its end */
    const char *name;
    uint8_t *bytes;
    size_t len, cap;
    bool ended;
    uint64_t accepted, known, refused;
    uint64_t offset; /* of bytes[0] in the file */
};

int intake_open(struct intake *in, const char *path, struct dsdn_error *error);
void intake_close(struct intake *in);

/* intake_read takes what there is and fits.  *more: it can go on at once.  Refused bundles are counted, and
 * printed up to a number; MALFORMED when the file cannot be read on. */
int intake_read(struct intake *in, struct coordinator *c, bool *more, struct dsdn_error *error);

#endif
