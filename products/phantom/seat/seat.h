/* seat.h: the consensus of one shard as a state machine without I/O (docs/formats/phantom-dag.md).
 *
 * The caller feeds it messages, events and the time.  It answers through the callbacks of struct phantom_host.  It makes and
 * pulls vertices, derives batches from the commit rule, applies them to the engine, and collects their certificates.
 *
 * The committee is the quorum set that the engine's head names, and the id of that set is the epoch of the DAG.  A batch that
 * changes the set ends the DAG.  While the key is not in the committee, the seat follows.
 *
 * Use a seat from one thread.  A callback may read the engine and call phantom_seat_submit and phantom_seat_status, and nothing
 * else of this header.  Views that a callback receives are valid until it returns. */
#ifndef PHANTOM_SEAT_SEAT_H
#define PHANTOM_SEAT_SEAT_H

#include "products/phantom/rules/vertex.h"
#include "products/phantom/seat/statement.h"
#include "statemachine/engine.h"

#define PHANTOM_PEERS_MAX   256u                        /* the caller numbers its peers from 0 */
#define PHANTOM_BATCH_MAX   786432u                     /* an anchor is cut into batches of at most this size */
#define PHANTOM_MESSAGE_MAX (PHANTOM_BATCH_MAX + 8192u) /* no message is longer */

/* The seat stores values under keys of a fixed length: the epoch (big-endian u64), a kind, and 32 bytes.  To prune, delete
 * all keys of an epoch that has ended and whose batches are all in the log, and give later seats a higher `first_epoch`. */
#define PHANTOM_STORE_KEY_LEN 41u
#define PHANTOM_STORE_AT_KIND 8u
enum phantom_store_kind {
    PHANTOM_STORE_HEADER = 'h',  /* by vertex id: the header, and what the commit rule computed for it */
    PHANTOM_STORE_PAYLOAD = 'p', /* by vertex id: the payload, if it has events */
    PHANTOM_STORE_ASKED = 'a',   /* under 32 zeros: header and payload of the latest vertex that went to the signer */
    PHANTOM_STORE_ORDER = 'o'    /* by position in the order of insertion: the vertex id */
};

/* Two things that one seat signed for the same place. */
struct phantom_equivocation {
    const uint8_t *seat; /* its key */
    bool batches;
    struct dsdn_view headers[2]; /* !batches: two vertex headers with their signatures, of one epoch and number */
    uint32_t set_id;             /* batches: the arguments of dsdn_certificate_message, and the two signatures */
    uint64_t sequence;
    const uint8_t *hashes[2], *signatures[2];
};

/* A callback that returns an error stops the seat: every later call returns that error. */
struct phantom_host {
    void *self;

    /* Sends one message.  It may be lost, delayed or reordered, so drop it if the peer's queue is full. */
    void (*send)(void *self, uint32_t peer, const uint8_t *message, size_t len);

    /* `get` sees every earlier `put`.  It returns NOT_FOUND for an absent key; the view is valid until the next callback.
     * After a crash the store must hold all puts up to some point at or after the last `sync`, as it does if `sync` commits
     * one transaction.  The seat calls `sync` before it sends a vertex of its own, and about once a second. */
    int (*put)(void *self, const uint8_t key[PHANTOM_STORE_KEY_LEN], const uint8_t *value, size_t len, struct dsdn_error *error);
    int (*get)(void *self, const uint8_t key[PHANTOM_STORE_KEY_LEN], struct dsdn_view *value, struct dsdn_error *error);
    int (*sync)(void *self, struct dsdn_error *error);

    /* A batch was applied to the engine; batch->outcomes is filled.  It is final, but may have no certificate yet.  Optional. */
    int (*applied)(void *self, const struct dsdn_prepared *batch, struct dsdn_error *error);
    /* The next batch of the log has its certificate: append both.  Called once for each sequence, in order, after `applied`. */
    int (*certified)(void *self, uint64_t sequence, struct dsdn_view batch, struct dsdn_view certificate, struct dsdn_error *error);
    /* Reads what `certified` delivered, in this run or an earlier one; NOT_FOUND if the log does not have it.  The views are
     * valid until the next callback. */
    int (*read)(void *self, uint64_t sequence, struct dsdn_view *batch, struct dsdn_view *certificate, struct dsdn_error *error);

    /* The rest is optional. */
    void (*equivocated)(void *self, const struct phantom_equivocation *evidence);
    /* A seat signed a vertex whose event `index` fails the catalogue's `check`.  It is called with `child` NULL, and then for each
     * waiting vertex that names that vertex as a parent. */
    void (*invalid)(void *self, const struct phantom_vertex *vertex, const struct phantom_payload *payload, uint32_t index,
                    const struct phantom_vertex *child);
    /* Whether to accept an event that a peer forwards.  It is asked before the event is checked, and again for any event
     * that 8 anchors have not ordered; one that is refused then is dropped. */
    bool (*admit)(void *self, const struct dsdn_frame *event);
    /* A submitted event was applied as op number `op` of the batch, `waited_ms` after it was submitted. */
    void (*ordered)(void *self, const struct dsdn_prepared *batch, uint32_t op, uint64_t waited_ms);
};

/* Zero selects the default of a field. */
struct phantom_seat_options {
    const struct dsdn_sign_key *key; /* copied; NULL: always follow */
    uint32_t witness_ms;             /* least time between two witnesses of this seat; 1000 */
    uint32_t vertex_ms;              /* least time between two vertices, unless the payload is full; 50 */
    uint32_t retry_ms;               /* time after which a message counts as lost; 500 */
    uint32_t patience_ms;            /* time without a new vertex, after which it takes certified batches instead; 8 * retry_ms */
    size_t waiting_bytes;            /* for each peer, of vertices that wait for their parents; 4 MiB */
    size_t pool_bytes;               /* of events that wait to be ordered; 32 MiB */
    uint64_t first_epoch;            /* in earlier epochs it only follows, because the store has lost what it signed in them */
    bool batches_only;               /* while not in the committee, fetch certified batches and no vertices */
    bool skip_signatures;            /* for simulations: neither sign nor verify, and do not call `check` */
    const struct phantom_seat_signer *signer; /* borrowed; NULL: `key` signs */
};

struct phantom_seat;

/* The engine must hold the state after the last batch of the log, and must outlive the seat.  Only the seat applies batches to
 * it from now on.  The first call of phantom_seat_tick resumes from the stored vertices. */
int phantom_seat_new(struct dsdn_engine *engine, const struct phantom_host *host, const struct phantom_seat_options *options,
                     struct phantom_seat **seat, struct dsdn_error *error);
void phantom_seat_free(struct phantom_seat *seat);

/* Tells the seat that a peer can be reached, or no longer.  A number may be reused after its peer went down. */
void phantom_seat_peer(struct phantom_seat *seat, uint32_t peer, bool up);

/* Call it about every 10 ms with a monotonic time.  An error means that the seat has stopped. */
int phantom_seat_tick(struct phantom_seat *seat, uint64_t now_ms, struct dsdn_error *error);

/* Handles a message.  An error describes what the peer did wrong, unless the seat has stopped, which the next tick reports. */
int phantom_seat_receive(struct phantom_seat *seat, uint32_t peer, const uint8_t *message, size_t len, uint64_t now_ms,
                         struct dsdn_error *error);

/* Checks an event without the state and keeps it until a batch contains it.  It goes to the seat that its hash selects, to the
 * next one after 8 anchors, and to the new committee after a change.  Submitting an event that is still waiting does nothing.
 * AGAIN: the pool is full, or has a rival of the event (rules/rivals.h). */
int phantom_seat_submit(struct phantom_seat *seat, uint16_t type, uint8_t version, const uint8_t *payload, uint32_t len,
                        struct dsdn_error *error);

struct phantom_seat_status {
    uint64_t epoch;
    uint32_t seat_cnt;
    int position;                 /* in the committee; -1: following */
    uint64_t applied, certified;  /* numbers of batches */
    uint64_t peers_certified;     /* the most that a peer claims to have */
    uint64_t round;               /* of this epoch's next anchor */
    uint64_t forkers;             /* positions of the seats that are known to have forked in this epoch */
    uint32_t forks;               /* vertices of this epoch that began a further chain of their seat */
    uint64_t vertices, made;      /* inserted, and made by this seat, since phantom_seat_new */
    uint64_t checked;             /* calls of the catalogue's `check` */
    uint64_t refused;             /* messages that were answered with an error */
    uint32_t unordered_vertices, waiting_vertices, pool_events, peer_cnt;
    size_t waiting_bytes, pool_bytes;
};
void phantom_seat_status(const struct phantom_seat *seat, struct phantom_seat_status *status);

/* Derives the next batch from stored vertices alone and applies it, verifying every signature and event.  Use it instead of
 * phantom_seat_tick, on a seat without a key whose engine is at genesis; the host needs only `get`.  The view is valid until the
 * next call.  AGAIN: the stored vertices decide no further batch. */
int phantom_seat_derive(struct phantom_seat *seat, struct dsdn_view *batch, struct dsdn_error *error);

#endif
