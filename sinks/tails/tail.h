/* tail.h: the newest records of an owner's journal, kept by nodes until the log has them
 * (docs/formats/tails.md).
 *
 * A tail has one writer, for one run of a program.  It lives on three nodes, or on two if no more accept it.
 * A record is safe when two of them have synced it.  So a reader that fences all but one of the nodes finds
 * every safe record, and leaves the writer too few nodes to make another one safe.
 *
 * A tail is created once, before anybody relies on it, and a fence is never lifted.  A node that has lost a
 * tail therefore says so for ever, and counts for neither side.  Whoever needs to go on, after a restart, a
 * takeover or the loss of a node, begins a new tail:
 *
 *     1. tail_reader_*   fence and read the tail that the log names, unless it is this run's own
 *     2. tail_writer_*   create a new one, and append whatever the log does not have for good
 *     3. name the new place in the log, on condition that it still names the old one; then confirm writes
 *     4. tail_discard    the old one, once that commit is settled
 *
 * Records are encrypted and authenticated here, so a node can withhold them, but not read or change them.
 * Everything runs on one thread, and nothing waits or calls back, except where that is stated. */
#ifndef DSDN_SINKS_TAILS_TAIL_H
#define DSDN_SINKS_TAILS_TAIL_H

#include "log/base.h"
#include "log/error.h"

enum {
    TAIL_NODES = 3,
    TAIL_QUORUM = 2,
    TAIL_ID_BYTES = 16,
    TAIL_RECORD_MAX = 16 << 20,
    TAIL_BACKLOG_MAX = 128 << 20, /* bytes that a writer keeps in memory for nodes that lack them */
};

/* What the log names. */
struct tail_place {
    uint8_t id[TAIL_ID_BYTES]; /* random */
    uint8_t node_cnt;          /* 2 or 3 */
    uint8_t nodes[TAIL_NODES][32];
};

/* The way to the nodes, under the owner's key (sinks/tails/network.h).  A bucket_remote has one. */
struct tail_network;

/* ---- writing ---- */

struct tail_writer;

struct tail_writer_options {
    const struct tail_network *network; /* outlives the writer */
    uint8_t secret[32];                 /* encrypts; the reader needs the same */
    uint8_t id[TAIL_ID_BYTES];          /* random, and never used before */
    /* The writer discards the owner's other tails that it finds on its nodes, if they have been idle for an
     * hour and this returns false.  It must return true when in doubt.  NULL: none is discarded. */
    bool (*is_needed)(void *self, const uint8_t id[TAIL_ID_BYTES]);
    void *self;
};

/* tail_writer_open begins to create a tail, on nodes of different operators if the network has several.  It
 * keeps trying until it has a place.  NULL: no memory. */
struct tail_writer *tail_writer_open(const struct tail_writer_options *options);
/* The tail stays on its nodes.  Accepts NULL. */
void tail_writer_close(struct tail_writer *writer);
/* Call it whenever the loop wakes, at every tick, and after appending: it takes answers, and sends. */
void tail_writer_step(struct tail_writer *writer, uint64_t now_ms);

/* NULL until the tail has been created.  Then it never changes. */
const struct tail_place *tail_writer_place(const struct tail_writer *writer);

/* tail_append adds one record, which consists of head and body, and sets *end to the position behind it.  It
 * may be called before the tail has a place.  False: no memory, and nothing was added.
 *
 * Beyond TAIL_BACKLOG_MAX the oldest bytes are forgotten.  A node that lacks them takes part again when
 * tail_trim has passed them.  So append large amounts only while `unsynced_bytes` is well below that. */
bool tail_append(struct tail_writer *writer, struct dsdn_view head, struct dsdn_view body, uint64_t *end);
/* Every record that ends at or before this position is synced on two nodes, or was trimmed.  It never falls,
 * and it stops rising once a node has reported a fence. */
uint64_t tail_synced(const struct tail_writer *writer);
/* tail_trim says that no reader needs the records up to `end`, which tail_append has given. */
void tail_trim(struct tail_writer *writer, uint64_t end);

enum tail_health {
    TAIL_CREATING, /* it has no place yet, and the first nodes have not all answered */
    TAIL_WHOLE,    /* all its nodes take records */
    TAIL_DEGRADED, /* two of three do */
    TAIL_STALLED,  /* fewer do, or too few accept a new tail: writes should wait for the log */
    TAIL_FENCED,   /* a reader has taken over; final */
};

struct tail_status {
    enum tail_health health;
    /* A new tail would be safer: a node has lost this one or has failed for a minute, or the tail has two
     * nodes and there may be a third. */
    bool wants_replacement;
    uint8_t working_nodes;
    uint64_t kept_bytes;       /* appended and not trimmed */
    uint64_t unsynced_bytes;   /* behind tail_synced */
    struct dsdn_error trouble; /* which node fails, and why; code 0: none does */
};
void tail_writer_status(const struct tail_writer *writer, struct tail_status *status);

/* ---- fencing and reading ---- */

struct tail_reader;

/* tail_reader_open begins to fence the tail on all its nodes.  NULL: no memory. */
struct tail_reader *tail_reader_open(const struct tail_network *network, const uint8_t secret[32],
                                     const struct tail_place *place);
/* Accepts NULL. */
void tail_reader_close(struct tail_reader *reader);

/* tail_read gives the next record, which is valid until the next call.  They are all that were safe and not
 * trimmed, in order, possibly with some trimmed ones before them and unconfirmed ones behind.  Call it until
 * it returns something else than 0, and after AGAIN whenever the loop wakes and at every tick.
 *
 *     0           *record is the next one; its `bytes` are NULL at the end
 *     AGAIN       it waits for nodes
 *     IO          too few nodes have answered for ten seconds; further calls keep trying
 *     NOT_FOUND   too many nodes have lost the tail, so confirmed records may be gone; final
 *
 * The error says what each node has answered. */
int tail_read(struct tail_reader *reader, uint64_t now_ms, struct dsdn_view *record,
              struct dsdn_error *error);
/* For an owner who accepts a loss: from now on the reader is content with the nodes that answer, even none.
 */
void tail_reader_accept_loss(struct tail_reader *reader);

/* tail_discard asks the nodes once to delete a tail, and does not wait for them. */
void tail_discard(const struct tail_network *network, const struct tail_place *place);

#endif
