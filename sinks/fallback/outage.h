/* outage.h: the rules by which the authority's batches travel while the primary is away, and until it has all
 * of them again: a fallback layer certifies them, and later they go to the primary as they are, each with its
 * certificate.  What the primary lacks is no list of its own: it is what the log has beyond what the primary
 * includes.
 *
 * Nor is the outage itself stored.  A process that has read all it can, and finds that the primary lacks batches of its log, resumes
 * the outage at once.  If they look like stray ones, as a failover test leaves them, it does so at the first failure to post them.
 * Once the primary has made a block and has all batches, only the monitor begins an outage.
 *
 * A plain state machine: it is told what was seen, and its answers depend on nothing else.
 *
 *     dsdn_outage_look(&o, &facts)              every turn; true: the status is another one
 *     dsdn_outage_offers(&o, &facts)            true: the publisher's first batch is to be certified
 *     cnt = dsdn_outage_brings(&o, &facts)      so many certified ones go to the primary now
 *     dsdn_outage_posting(&o, cnt)              ... and are on their way
 *     dsdn_outage_posted(&o, height, now)       ... and that ended
 *     dsdn_outage_publishes(&o, &facts)         true: the publisher's own go there, bare
 */
#ifndef DSDN_SINKS_FALLBACK_OUTAGE_H
#define DSDN_SINKS_FALLBACK_OUTAGE_H

#include "sinks/fallback/monitor.h"
#include "sinks/fallback/shelf.h"
#include "sinks/publish/signer.h"

#define DSDN_OUTAGE_BATCHES 64u
/* Submissions in a row without a height, while the primary counts as taking batches. */
#define DSDN_OUTAGE_REFUSALS 2u

struct dsdn_outage_options {
    struct dsdn_monitor_options monitor;
    uint32_t batches;  /* that go to the primary in one submission: 1 to DSDN_OUTAGE_BATCHES */
    uint64_t retries;  /* submissions that may fail in a row; then their batches count as given up, and are
                          tried again */
    uint64_t pause_ms; /* after one that failed */
};

struct dsdn_outage {
    struct dsdn_outage_options options;
    struct dsdn_monitor monitor;
    uint32_t posting;               /* certified batches of the open submission; 0: none is open */
    uint64_t posted_height;         /* the log is read up to there before more is posted */
    uint64_t again_ms;              /* not before */
    uint64_t failed;                /* submissions in a row */
    struct {                        /* counts while the primary gets what it lacks */
        uint64_t next, brought;     /* the log's next batch, and `reconciled`, when that began */
        uint64_t newest, newest_ms; /* the log's next batch, and since when it is that */
    } back;
    uint64_t reconciled, given_up; /* batches that the primary got; that failed too often in a row */
    struct {
        bool over;     /* the primary has made a block in this process's time, and lacked nothing */
        uint64_t head; /* the first height at which all had been read; 0: none yet */
    } start;
    uint64_t let_go;               /* batches below need not be in the signer's memory */
    uint64_t late_ms;              /* since when the publisher's first batch is late; 0: it is not */
    uint64_t waiting_ms;           /* since when a signed batch waits, and the log has not grown */
};

struct dsdn_outage_facts {
    uint64_t now_ms;
    uint64_t worked_ms;      /* when the primary last did its work: a new block was heard of */
    uint32_t refusals;       /* submissions in a row that it gave no height for */
    bool quorum_works;       /* enough members answer */
    uint64_t next, included; /* of the log: the next batch; the primary has those below */
    uint64_t read, head;     /* height up to which the log is read; the newest that is known */
    bool has_read_all;       /* no further height or stored batch can be read now, whether or not the primary has one */
    bool shows_no_outage;    /* the primary is read, its newest block is as recent as the log, and the log has no open outage;
                                needed only until start.over */
    bool saw_certified;      /* a layer has sent a certified batch that the log did not have */
    bool lacks_node;         /* heights arrive from other sources, but the own node is down */
    bool others_post;        /* another member of the committee can post */
    bool has_batch;          /* the publisher has signed a batch that the log lacks */
    bool late;               /* the publisher's first batch comes too late for the primary: a certificate alone can save it */
};

void dsdn_outage_init(struct dsdn_outage *o, const struct dsdn_outage_options *options, uint64_t now_ms);

/* dsdn_outage_look: true when the monitor's status is another one than before. */
bool dsdn_outage_look(struct dsdn_outage *o, const struct dsdn_outage_facts *facts);

/* Do batches go to a fallback layer now? */
bool dsdn_outage_away(const struct dsdn_outage *o);

/* Batches of the log that the primary lacks. */
uint64_t dsdn_outage_pending(const struct dsdn_outage_facts *facts);

/* dsdn_outage_saves: a batch that is late may yet be certified, and no other takes its place.  Without a fallback layer never;
 * while the primary works for 20 s. */
bool dsdn_outage_saves(const struct dsdn_outage *o, const struct dsdn_outage_facts *facts);

/* Are the layers needed now?  Also when the primary works and lacks batches, as for who took over or was restarted meanwhile:
 * a batch comes there by its certificate, and one that has none here gets another. */
bool dsdn_outage_certifies(const struct dsdn_outage *o, const struct dsdn_outage_facts *facts);

bool dsdn_outage_offers(const struct dsdn_outage *o, const struct dsdn_outage_facts *facts);
uint32_t dsdn_outage_brings(const struct dsdn_outage *o, const struct dsdn_outage_facts *facts);
/* Also during fallback, if the primary works and the layers certify nothing that could be brought: to try a node that refused batches,
 * and for a batch that has waited for 20 s.  One that replaces another may never be certified, since a witness signs only one of them. */
bool dsdn_outage_publishes(const struct dsdn_outage *o, const struct dsdn_outage_facts *facts);

/* height: where the blobs are, 0: nowhere. */
void dsdn_outage_posting(struct dsdn_outage *o, uint32_t batches);
void dsdn_outage_posted(struct dsdn_outage *o, uint64_t height, uint64_t now_ms);

/* ---- with log and certificates ---- */

/* dsdn_outage_blobs writes batches from `from` on for the primary: at most cnt, and bytes_max bytes beyond
 * the first; fewer where one has no certificate here.  buffers: as many, the caller's; blobs point into them.
 */
uint32_t dsdn_outage_blobs(const struct dsdn_shelf *shelf, struct dsdn_store *store, uint64_t from,
                           uint32_t cnt, size_t bytes_max, struct dsdn_buffer *buffers,
                           struct dsdn_view *blobs);

/* dsdn_outage_let_go: an outage may be long; what is certified and durable in the log need not be in the
 * signer's memory, too. */
void dsdn_outage_let_go(struct dsdn_outage *o, uint64_t settled, uint64_t durable,
                        const struct dsdn_shelf *shelf, struct dsdn_signer_file *signer);

#endif
