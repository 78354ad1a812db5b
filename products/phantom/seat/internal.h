/* internal.h: the state that the files of products/phantom/seat share.
 *
 * A function with a parameter `error` reports there what a peer did wrong.  What stops the seat goes to seat->failure. */
#ifndef PHANTOM_SEAT_INTERNAL_H
#define PHANTOM_SEAT_INTERNAL_H

#include "products/phantom/dag/dag.h"
#include "products/phantom/rules/committee.h"
#include "products/phantom/rules/profile.h"
#include "products/phantom/seat/map.h"
#include "products/phantom/seat/seat.h"

/* The first byte of a message.  docs/formats/phantom-dag.md has the layouts. */
enum message_type {
    MESSAGE_STATUS = 1,
    MESSAGE_VERTEX,
    MESSAGE_WANT_VERTEX,
    MESSAGE_WANT_PAGE,
    MESSAGE_PAGE,
    MESSAGE_SIGNATURE,
    MESSAGE_WANT_BATCHES,
    MESSAGE_BATCHES,
    MESSAGE_EVENTS,
    MESSAGE_TYPE_END
};

enum {
    UNCERTIFIED_MAX = 64, /* batches that may be applied ahead of their certificates */
    REPLY_BYTES = 131072, /* a page or a list of batches ends once it is this long */
    NO_PEER = PHANTOM_PEERS_MAX
};

struct buffer {
    uint8_t *bytes;
    size_t len, cap;
};

/* A vertex as the store has it. */
struct record {
    struct phantom_vertex vertex;
    uint64_t ordinal;   /* in the order of insertion */
    struct buffer step; /* a struct phantom_step; len 0: no record */
};

/* A count that a peer claimed and this seat has not reached.  It is a reason to fetch once it is old. */
struct lead {
    uint64_t count, since_ms;
};

struct peer {
    bool up, heard, batches_only;
    bool pages_asked, batches_asked; /* a reply is expected */
    int position;
    uint64_t heard_ms, epoch, certified;
    struct lead vertex_lead, batch_lead;
    uint64_t page_from, page_back; /* page_back 0: no page was requested yet */
    size_t waiting_bytes, served_bytes;
    uint32_t unsponsored; /* permits for forks that it was given in this epoch */
    uint64_t muted_ms; /* it forwarded an invalid event; its events are ignored until then */
    uint64_t costly_ms; /* the same for its events of CLASS_SEATS, after one that was not admitted */
};

/* One request at a time, to the same peer for as long as its replies help. */
struct fetch {
    uint32_t peer;
    bool open;
    uint64_t next_ms;
};

/* Everything that belongs to the DAG of one epoch. */
struct epoch {
    uint64_t id, began_ms;
    struct phantom_members members;
    int position;
    struct phantom_dag *dag;
    uint64_t inserted;
    bool resumed;     /* all stored vertices are in the DAG */
    uint64_t shunned; /* seats that forked or signed an invalid vertex */
    struct record tips[PHANTOM_SEATS_MAX];
    uint32_t unordered;

    uint32_t sponsored[PHANTOM_SEATS_MAX], unsponsored;      /* permits for forks that were given to each seat, and to peers */
    uint64_t moved_ms;                                       /* time of the latest anchor or permit for a peer */
    uint32_t permits[PHANTOM_SEATS_MAX + PHANTOM_PEERS_MAX]; /* unused, by payer: the seats, then the peers */
    struct buffer holders;                                   /* by lane, the payer that holds it, as an int */

    /* The log has all anchors before log_round, and the first log_bundles vertices with events of that one. */
    bool located;
    uint64_t log_round;
    uint32_t log_bundles;
    bool has_anchor;
    struct phantom_anchor anchor;
    uint32_t anchor_at, anchor_bundles; /* vertices of the anchor that were passed, and those with events among them */

    bool next_is_witness;
};

struct pool {
    struct dsdn_hash_table by_leaf, by_subject;
    struct phantom_list fresh, queued, sent; /* to be routed; for this seat's next vertex; with another seat or in a vertex */
    size_t bytes, queued_bytes;
    uint32_t queued_cnt;
};

struct waiting {
    struct dsdn_hash_table by_id, by_parent;
    struct phantom_list all, ready, absent;
    size_t bytes;
};

struct tally;

struct phantom_seat {
    struct dsdn_engine *engine;
    const struct dsdn_state *state;
    struct phantom_host host;
    struct phantom_seat_options options;
    struct dsdn_sign_key key;
    uint8_t genesis[32];
    struct dsdn_key_cache *keys;
    struct dsdn_error failure;
    bool started, auditing, unsynced;
    uint64_t now_ms, made_ms, witness_due_ms, status_due_ms, sync_due_ms, inserted_ms;
    uint64_t vertex_retry_ms, ballot_retry_ms; /* the signer has failed, and is not asked again before these times */

    struct epoch epoch;
    struct pool pool;
    struct waiting waiting;
    uint64_t certified;
    struct tally *tallies[UNCERTIFIED_MAX]; /* by sequence, from `certified` on */

    struct peer peers[PHANTOM_PEERS_MAX];
    uint32_t peer_end; /* no later peer was ever up */
    struct fetch pages, batches;

    struct dsdn_batch_builder *builder;
    struct dsdn_prepared prepared;
    struct phantom_payload payload;
    struct record parents[PHANTOM_VERTEX_PARENTS_MAX], other;
    struct buffer out, scratch, stored;
    struct phantom_seat_status counters;
};

static inline uint64_t position_bit(int position)
{
    return (uint64_t)1 << position;
}

static inline const struct phantom_step *record_step(const struct record *record)
{
    return record->step.len ? (const struct phantom_step *)(const void *)record->step.bytes : NULL;
}

static inline uint64_t seat_applied(const struct phantom_seat *seat)
{
    return dsdn_head(seat->state)->sequence;
}

static inline bool seat_follows_dag(const struct phantom_seat *seat)
{
    return seat->epoch.position >= 0 || !seat->options.batches_only;
}

static inline bool seat_stopped(const struct phantom_seat *seat)
{
    return seat->failure.code != DSDN_OK;
}

/* seat.c */
/* Stops the seat if rc is an error, and returns rc.  The message is the one in seat->failure, if it has one. */
int phantom_seat_stop(struct phantom_seat *seat, int rc);
int phantom_seat_out_of_memory(struct phantom_seat *seat);
/* Appends len bytes, which are left for the caller to write if `bytes` is NULL, and returns them.  NULL: the seat has stopped. */
uint8_t *phantom_buffer_add(struct phantom_seat *seat, struct buffer *buffer, const void *bytes, size_t len);
/* Starts a message in seat->out, extends it, and sends it. */
void phantom_out_begin(struct phantom_seat *seat, enum message_type type, uint64_t number);
void phantom_out_add(struct phantom_seat *seat, const void *bytes, size_t len);
void phantom_out_send(struct phantom_seat *seat, uint32_t peer);
void phantom_out_broadcast(struct phantom_seat *seat); /* to the peers that follow the DAG */
void phantom_epoch_begin(struct phantom_seat *seat);
/* Derives and applies all batches that are decided, and resumes the DAG of each new epoch from the store. */
void phantom_seat_settle(struct phantom_seat *seat);

/* store.c: the functions return false if the store lacks the item, or if the seat has stopped. */
bool phantom_store_has(struct phantom_seat *seat, const uint8_t id[32]);
bool phantom_store_record(struct phantom_seat *seat, const uint8_t id[32], struct record *record);
bool phantom_store_id_at(struct phantom_seat *seat, uint64_t epoch, uint64_t ordinal, uint8_t id[32]);
/* Appends header and payload. */
bool phantom_store_vertex(struct phantom_seat *seat, uint64_t epoch, const uint8_t id[32], struct buffer *out);
/* Sets the payload of an inserted vertex, which may be empty. */
bool phantom_store_payload(struct phantom_seat *seat, const uint8_t id[32], struct dsdn_view *payload);
void phantom_store_add(struct phantom_seat *seat, const struct phantom_vertex *v, struct dsdn_view payload,
                       const struct phantom_step *step);
/* The latest vertex that went to the signer.  The first function syncs, and the second appends the payload. */
void phantom_store_ask(struct phantom_seat *seat, const struct phantom_vertex *v, struct dsdn_view payload);
bool phantom_store_asked(struct phantom_seat *seat, uint64_t number, struct phantom_vertex *v, struct buffer *payload);
void phantom_store_sync(struct phantom_seat *seat);
void phantom_store_damaged(struct phantom_seat *seat, const uint8_t id[32], const char *problem);

/* insert.c */
/* Checks what needs neither parents nor payload: shard, epoch, seat and signature. */
int phantom_insert_authenticate(struct phantom_seat *seat, const struct phantom_vertex *v, struct dsdn_error *error);
/* Splits the payload into seat->payload and compares it with the header. */
int phantom_insert_match(struct phantom_seat *seat, const struct phantom_vertex *v, struct dsdn_view payload, struct dsdn_error *error);
/* Inserts an authenticated vertex whose parents are inserted and whose payload is in seat->payload.  AGAIN: not now.
 * `sponsors` are the positions of the seats whose waiting vertices descend from it. */
int phantom_insert(struct phantom_seat *seat, uint32_t peer, uint64_t sponsors, const struct phantom_vertex *v, struct dsdn_view payload,
                   struct dsdn_error *error);
/* Inserts the next stored vertex; false after the last. */
bool phantom_insert_stored(struct phantom_seat *seat);
/* Whether a vertex may contain this event, without and with the catalogue's `check`. */
int phantom_event_allowed(const struct phantom_seat *seat, const struct dsdn_frame *frame, struct dsdn_error *error);
int phantom_event_check(struct phantom_seat *seat, const struct dsdn_frame *frame, struct dsdn_error *error);
/* A vertex holds at most one event of each costly class.  Returns the class as a bit, or 0. */
enum { CLASS_MINT = 1, CLASS_SEATS = 2 };
unsigned phantom_event_class(uint16_t type);
/* Whether the vertex after `self_parent`, which may be NULL, can have events of this class. */
bool phantom_may_carry(const struct phantom_step *self_parent, unsigned class);

/* forks.c */
/* Whether the vertex may be inserted now.  If so, phantom_fork_pay takes `payer`, unless the vertex is put off. */
bool phantom_fork_admit(struct phantom_seat *seat, uint32_t peer, uint64_t sponsors, const struct phantom_dag_vertex *vertex, int *payer);
/* `step` is that of the inserted vertex, or NULL if it was invalid. */
void phantom_fork_pay(struct phantom_seat *seat, int payer, const struct phantom_step *step);

/* pull.c */
int phantom_on_vertex(struct phantom_seat *seat, uint32_t peer, struct dsdn_view body, struct dsdn_error *error);
int phantom_on_want_vertex(struct phantom_seat *seat, uint32_t peer, struct dsdn_view body, struct dsdn_error *error);
/* Takes a vertex of a page.  NOT_FOUND: it lacks a parent. */
int phantom_pull_paged(struct phantom_seat *seat, uint32_t peer, struct dsdn_view bytes, struct dsdn_error *error);
/* Vertices can wait for one that this seat makes, if its key is also in use elsewhere. */
void phantom_pull_made(struct phantom_seat *seat, const uint8_t id[32]);
/* Calls `invalid` for a vertex whose payload is in seat->payload, and for the vertices that wait for it. */
void phantom_pull_report_invalid(struct phantom_seat *seat, const struct phantom_vertex *v, uint32_t index);
void phantom_pull_tick(struct phantom_seat *seat);
/* Drops the waiting vertices of a peer, or with NO_PEER all of them. */
void phantom_pull_forget(struct phantom_seat *seat, uint32_t peer);

/* make.c */
void phantom_make_tick(struct phantom_seat *seat);
/* Sends this seat's newest vertex again. */
void phantom_make_resend(struct phantom_seat *seat, uint32_t peer);

/* derive.c */
/* Finds the end of the log in the DAG of this epoch. */
void phantom_derive_locate(struct phantom_seat *seat);
/* Derives the next batch and applies it; it is then in seat->prepared.  False: none is decided. */
bool phantom_derive_next(struct phantom_seat *seat);
/* Verifies a certified batch of a peer and applies it. */
int phantom_derive_adopt(struct phantom_seat *seat, struct dsdn_view batch, const struct dsdn_certificate *certificate,
                         struct dsdn_error *error);

/* certify.c */
/* Keeps the batch in seat->prepared until it has a certificate, and signs it.  Call it before the batch changes the epoch. */
void phantom_certify_begin(struct phantom_seat *seat);
/* Signs the batches that the signer has missed. */
void phantom_certify_tick(struct phantom_seat *seat);
void phantom_certify_flush(struct phantom_seat *seat);
void phantom_certify_resend(struct phantom_seat *seat, uint32_t peer);
int phantom_on_signature(struct phantom_seat *seat, uint32_t peer, struct dsdn_view body, struct dsdn_error *error);
/* Takes the next batch of the log with its certificate from a peer. */
int phantom_certify_adopt(struct phantom_seat *seat, struct dsdn_view batch, struct dsdn_view certificate, struct dsdn_error *error);
void phantom_certify_free(struct phantom_seat *seat);

/* catch_up.c */
void phantom_status_send(struct phantom_seat *seat, uint32_t peer);
void phantom_catch_up_tick(struct phantom_seat *seat);
/* Whether the peer may be sent more data in this period, and the sending of seat->out as such data. */
bool phantom_may_serve(struct phantom_seat *seat, uint32_t peer);
void phantom_serve(struct phantom_seat *seat, uint32_t peer);
int phantom_on_status(struct phantom_seat *seat, uint32_t peer, struct dsdn_view body, struct dsdn_error *error);
int phantom_on_want_page(struct phantom_seat *seat, uint32_t peer, struct dsdn_view body, struct dsdn_error *error);
int phantom_on_page(struct phantom_seat *seat, uint32_t peer, struct dsdn_view body, struct dsdn_error *error);
int phantom_on_want_batches(struct phantom_seat *seat, uint32_t peer, struct dsdn_view body, struct dsdn_error *error);
int phantom_on_batches(struct phantom_seat *seat, uint32_t peer, struct dsdn_view body, struct dsdn_error *error);

/* pool.c */
int phantom_on_events(struct phantom_seat *seat, uint32_t peer, struct dsdn_view body, struct dsdn_error *error);
void phantom_pool_tick(struct phantom_seat *seat);
bool phantom_pool_has(const struct phantom_seat *seat, const uint8_t leaf[32]);
bool phantom_pool_fills_vertex(const struct phantom_seat *seat);
/* Appends the payload of the next vertex. */
void phantom_pool_take(struct phantom_seat *seat, struct buffer *payload);
/* The events of seat->payload are in an inserted vertex; those of seat->prepared are in the log; the committee has changed. */
void phantom_pool_carried(struct phantom_seat *seat);
void phantom_pool_ordered(struct phantom_seat *seat);
void phantom_pool_reroute(struct phantom_seat *seat);
void phantom_pool_free(struct phantom_seat *seat);

#endif
