/* history.h: what a dashboard shows of a log, as it was behind every batch.
 *
 * The log is replayed once.  Behind every batch the rows that it changed are looked at, and what people are
 * shown is kept with the span for which it was so (spans.h): chunks with too few live copies, and why; nodes
 * that run out of room; how full each zone was.  So a state of long ago costs one pass over these, and
 * neither a checkpoint nor another replay.
 *
 * Time is counted in points.  A point is one batch, until there is more to keep than `bytes_max`: then two
 * become one, which shows what was behind the later of them.  The newest point always shows the newest batch.
 *
 * Nodes, zones and files are row numbers of the engine's state; none of these rows ever goes.  One thread. */
#ifndef DSDN_VIEWS_DASHBOARD_HISTORY_H
#define DSDN_VIEWS_DASHBOARD_HISTORY_H

#include "views/dashboard/money.h"
#include "views/dashboard/rows.h"
#include "views/dashboard/spans.h"
#include "roles/tables.h"
#include "statemachine/engine.h"
#include "views/catalogues.h"

#define HISTORY_BYTES ((size_t)512 << 20)
#define STATUS_CNT    5u /* of nodes: Pending, Active, Quarantined, Banned, Closed */

/* Why a chunk has fewer live copies than its file wants. */
enum lack_cause {
    LACK_NEW,     /* its owner has not brought it yet */
    LACK_FILLING, /* it never had as many as that */
    LACK_SILENT,  /* the node `lost` could not prove its copy, or said itself that it is gone */
    LACK_STATUS,  /* `lost` is not Active any more: its status is `status` */
    LACK_REMOVED  /* `lost` let go of it */
};

struct lack {
    struct span span; /* of a part (below) */
    uint8_t live, wanted, coming, cause;
    uint32_t lost;     /* a node, or DSDN_NO_ROW, as ... */
    uint32_t from, to; /* ... these: of the copy that is under way and due last */
    uint16_t status;   /* of `lost` */
    bool piece;        /* it belongs to an erasure-coded stripe, */
    bool decodable;    /* whose other live pieces determine it */
    uint64_t until_ms; /* copies under way are due, or the owner's time to bring it is over; 0: no such time */
    uint64_t since;    /* the batch behind which it was lost, or declared */
};

/* A chunk that once lacked copies: every chunk, as it begins with none.  It outlives its row. */
struct part {
    uint8_t key[32], content[32];
    uint32_t file, index, size; /* of its file; bytes */
    uint32_t next;              /* of the same file, + 1; 0: the last */
    uint32_t held[DSDN_HOLDER_MAX]; /* the nodes with a live copy */
    uint8_t live;
    bool brought; /* it had a live copy once */
};

/* What was seen of a file.  It outlasts the object's row, which may be erased and used again. */
struct history_file {
    uint8_t key[32], id[32], owner[32];
    uint64_t size;
    uint32_t chunks;
    uint32_t parts; /* the newest, + 1 */
    uint32_t next;  /* in its list of files_of, + 1 */
    uint32_t life;
    uint8_t rf;
    bool exists;
};

/* An Active storage node that is nearly full. */
struct fullness {
    struct span span;
    uint32_t capacity_gb;
    uint64_t used; /* bytes; of one that can take any chunk still rounded down, to 1/1024 of the capacity */
};

struct zone_room {
    struct span span;
    uint32_t nodes, ready; /* ready: placement may choose them */
    uint32_t unused;
    uint64_t capacity_gb, used; /* GiB; bytes */
};

/* The state behind one batch, in figures. */
struct point {
    uint64_t sequence, time_ms, height, origin_ms;
    uint64_t events, refused, copied; /* since genesis; copied: bytes of all copies that came to be */
    uint32_t files, chunks, copies;
    uint32_t lacking; /* chunks that lost copies, or never had all */
    uint32_t nodes[STATUS_CNT];
    uint32_t quorum_set;
    struct money_supply supply;
};

struct refused {
    uint64_t sequence;
    uint32_t op; /* number of the event in the batch */
    dsdn_outcome outcome;
};

struct history {
    size_t bytes_max;
    uint64_t first, first_event; /* sequence that point 0 begins with, and ordinal of its first event */
    uint64_t width;              /* batches of a point */
    struct spans lacks, full, zones;
    struct computing computing;
    struct money money;
    struct row_history rows;
    struct dsdn_pages points, refusals, parts, part_of, files, file_of, nodes, used;
    struct dsdn_pages owners, lease_ends; /* see history_lease */
    uint32_t point_cnt, part_cnt, file_cnt;
    size_t refused_cnt;
    struct point now; /* the newest */
};

/* history_new makes an empty one.  The engine must stand where the log begins and never be asked for roots:
 * the history takes from it which rows changed.  NO_MEMORY. */
int history_new(struct history **history, struct dsdn_engine *e, struct dsdn_error *error);
void history_free(struct history *h);

/* history_batch takes in what the engine's newest batch did.  NO_MEMORY: the history is of no use any more.
 */
int history_batch(struct history *h, struct dsdn_engine *e, const struct dsdn_prepared *batch,
                  struct dsdn_error *error);

/* history_find gives the newest point that is not behind `sequence`, or the first one; NULL: there is none.
 */
const struct point *history_find(const struct history *h, uint64_t sequence, uint32_t *number);

/* history_batch_of counts a batch as money.h does. */
static inline uint32_t history_batch_of(const struct history *h, uint64_t sequence)
{
    return sequence < h->first ? 0 : (uint32_t)(sequence - h->first + 1);
}

/* Lists that only grow. */
const struct point *history_points(const struct history *h);
const struct part *history_part(const struct history *h, uint32_t number);
struct history_file *history_file_at(const struct history *h, uint32_t number);
const struct refused *history_refused(const struct history *h, size_t number);
/* history_outcome is what became of an event. */
dsdn_outcome history_outcome(const struct history *h, uint64_t sequence, uint32_t op);

/* ---- between the files of this folder ---- */

/* history_room makes a growing array long enough for entry `number`.  NULL: no memory. */
void *history_room(struct dsdn_pages *p, size_t number, size_t size, struct dsdn_error *error);

/* copies.c: chunks and files; room.c: nodes and zones.  Each looks at a row that changed, which may be gone.
 */
int history_chunk(struct history *h, const struct dsdn_state *s, uint32_t row, struct dsdn_error *error);
int history_file(struct history *h, const struct dsdn_state *s, uint32_t row, struct dsdn_error *error);
int history_lease(struct history *h, const struct dsdn_state *s, uint32_t row, struct dsdn_error *error);
int history_node(struct history *h, const struct dsdn_state *s, uint32_t row, struct dsdn_error *error);
int history_zone(struct history *h, const struct dsdn_state *s, uint32_t row, struct dsdn_error *error);

#endif
