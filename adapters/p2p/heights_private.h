/* heights_private.h: shared by the files of the heights protocol.
 *
 *     heights.c          the protocol, and announcements
 *     heights_keep.c     which heights and steps are stored and announced
 *     heights_serve.c    responses to peers
 *     heights_fetch.c    requests to peers: what to ask, whom, and when to ask another
 *     heights_copies.c   the same for copies of the history
 *     heights_verify.c   which of the headers and proofs that arrived are Celestia's
 *     heights_reader.c   delivery in order; whether the reader is current, and why it has nothing
 *     heights_sources.c  the choice between that reader and a Celestia node
 *     heights_past.c     heights that the store lacks
 *     heights_da.c       the DA interface over the reader or that choice */
#ifndef DSDN_ADAPTERS_P2P_HEIGHTS_PRIVATE_H
#define DSDN_ADAPTERS_P2P_HEIGHTS_PRIVATE_H

#include "adapters/celestia/verify/step.h"
#include "adapters/p2p/heights.h"
#include "net/clock.h"
#include "net/lines.h"

enum { KIND_SPANS = 0x20, KIND_RECENT, KIND_PROOFS, KIND_HEADERS, KIND_STEP, KIND_PACKED };
enum { REQUEST_KINDS = KIND_STEP - KIND_SPANS }; /* that are counted; KIND_PACKED counts as KIND_PROOFS */

enum {
    REQUEST_LEN = 16,
    RESPONSE_MAX = BULK_MAX - 1,
    ENTRY_FIXED = 12,
    RESPONSE_FULL = RESPONSE_MAX - DSDN_STEP_MAX - 4096, /* a response that has so many bytes may end */
    PROOFS_MAX = 1024,   /* in one response */
    HEADERS_MAX = 896,   /* in one response */
    STEP_REACH = PROOF_STORE_STEP_REACH, /* heights that one request for a step covers */
    RECENT_HEIGHTS = 64, /* below a peer's newest one, for KIND_RECENT */
    PACKED_BEHIND = 16384, /* heights below a peer's newest one, from which a reader asks by KIND_PACKED */
    WINDOW = 4096,       /* heights that are fetched ahead */
    HELD_LIMIT = 32 << 20, /* bytes of them, and one more height */
};

extern const struct swarm_protocol heights_protocol;

enum purpose { FOR_NOTHING, FOR_PROOFS, FOR_HEADERS, FOR_ANCHOR, FOR_NEXT_STEP, FOR_AGREEMENT };

/* What we ask one peer.  A proof that comes in pieces takes several requests. */
struct pull {
    enum purpose purpose;
    bool for_past; /* the response goes to heights.past */
    uint8_t kind;
    uint64_t from, to; /* the heights that it is expected to cover; `to` is the lower one when going down */
    uint32_t count;    /* that was asked for */
    uint64_t begun_ms; /* set by the first tick */
    uint64_t moved_ms, received; /* when the link last made progress, and its bytes then */
    bool moving;                 /* it has made progress */
    bool late;                   /* another peer may be asked for the same */
    uint32_t total;              /* of the proof of `from`, whose beginning is in `pieces` */
    struct dsdn_buffer pieces;
};

struct heights_peer {
    /* What it claims. */
    bool has_told;
    uint32_t span_cnt;
    struct height_span spans[HEIGHTS_SPANS_MAX];

    /* Serving it. */
    bool owes_spans, owes_last;
    uint32_t untold_bytes; /* of the proofs that it would fetch if it were told */
    uint64_t told_ms;
    uint64_t free_height; /* KIND_RECENT gets only what lies behind this position */
    uint32_t free_offset;

    /* Asking it. */
    struct pull transfer;
    uint64_t recent_from; /* the lowest height that it should serve by KIND_RECENT */
    uint64_t retry_ms;
    uint32_t failures;
    bool has_delivered, was_reported;
    bool sent_past; /* proofs, to the reader heights.past */
    uint64_t agrees_to; /* it has shown our header of this height */
};

struct step {
    uint64_t height, time_ms; /* height 0: none */
    uint8_t hash[32];
    struct dsdn_buffer bytes;
};

enum reader_kind { READER_NEW, READER_PAST, READERS };
enum { COPY_OWN, COPY_GIVEN, COPIES };

/* Who has supplied something: the id of a peer, or this plus the number of a copy. */
#define FIRST_COPY_ID (UINT64_MAX - COPIES)

/* One reader's use of a copy. */
struct copy_source {
    const char *name;          /* NULL: there is none */
    struct history_copy *open; /* may be NULL */
    struct dsdn_error why;     /* it was last of no use; code 0: it was */
    uint32_t failures, refusals;
    uint64_t retry_ms, distrusted_ms; /* it is not asked before either; the second follows something false */
};

/* A pass over consecutive heights of a copy. */
struct scan {
    struct copy_source *copy; /* NULL: none is running */
    uint64_t at, last;
    bool wants_proofs, was_useful;
    struct dsdn_buffer links; /* struct dsdn_header_link, rising; their hashes are not known yet */
    struct step step;         /* the newest one among them, while the reader needs an anchor */
};

/* The other sources' turn before the Celestia node, while the owner prefers them. */
struct lead {
    uint64_t heights;   /* that they have delivered in it */
    uint64_t debt_ms;   /* spent in waiting for them, less what their heights have made up for */
    uint64_t missed_ms; /* when they last had no height; 0: they have delivered since */
    uint64_t pause_ms;  /* after the last turn in which they were too slow; 0: none counts any more */
    uint64_t resume_ms; /* they get no turn before */
};

/* A Celestia node, and a reader of the other sources while that is needed. */
struct heights_sources {
    struct heights *heights;
    struct dsdn_da *node; /* NULL: closed */
    struct dsdn_primary_options options; /* `trusted` is the highest header that was given or delivered */
    char chain_id[DSDN_CELESTIA_CHAIN_ID_MAX + 1];
    uint64_t next;
    uint64_t end;    /* of a gap; 0: it follows the chain */
    bool node_leads; /* the last height was the node's, and it has not failed since */

    uint64_t lacks_ms;  /* since when another source may have had `next`; 0: none has */
    bool was_announced; /* by a peer, at that time */
    uint64_t supplied;  /* heights from the others since their reader was opened */
    struct dsdn_da_head newest; /* the highest one from them */
    uint64_t responses;         /* calls in which they made up for the node */
    uint64_t woken_for, woken_ms; /* the height for which the copies were last asked out of turn, and when */
    bool has_expired;           /* they have the heights that the node has pruned, but no trusted header for them */
    struct dsdn_trouble trouble;
    struct lead lead;
    bool node_has_start; /* it has not pruned the height at which the reading began */
    uint64_t span_from;  /* a height that the node was asked for, to begin a span of the store; 0: none */
};

struct heights {
    struct swarm *swarm;
    struct heights_options options;
    struct heights_status status; /* spans and counters */
    uint64_t announced_ms, invited_ms;
    bool owes;           /* an announcement to some peer */
    size_t new_bytes;    /* of the proofs that were stored since the last announcement */
    struct rate relayed; /* paces the announcements of large heights */

    uint64_t end, end_time_ms; /* of the newest height that is stored; 0: none */
    struct step stored;        /* the newest stored step */
    struct step announced;     /* the newest verified one: heights up to it are served */
    struct step candidate;     /* the newest one that was read, unless it is `announced`; a Celestia node's is not verified yet */
    bool candidate_verified, due;
    uint64_t candidate_ms;
    uint64_t prompt_until_ms; /* a coordinator follows the head through this peer, so every height is announced */
    size_t unsigned_bytes; /* of the proofs above `stored` */

    struct peer_reader *reader; /* NULL: none is open */
    struct peer_reader *past;   /* of heights that the store lacks */
    struct heights_sources past_sources;
    uint8_t genesis[32];     /* of the copies */
    const char *scratch_dir; /* for their downloads */
    struct copy_source copies[READERS][COPIES];
    uint64_t copy_first;     /* of heights_follow_copy; 0: the copy is not the only source */
    uint32_t copy_poll_ms;
    unsigned copies_sent_past; /* a bit for each that has sent proofs to `past` */
    bool others_lead;          /* the layer has a Celestia node, but `reader` has delivered since that did */
    bool awaits_node, prefers_checkpoint, prefers_others, skips_commitments;
    bool accepts_expired; /* until the steps are recent again */
};

/* A height that has arrived and is not verified yet. */
struct arrival {
    uint64_t peer; /* or a copy */
    struct dsdn_header_link link;
    uint32_t len, step_len, size; /* step_len becomes 0 if the step is of no use */
    bool step_verified;
    bool empty;      /* the proof has been checked against its header, and has no blobs */
    uint8_t bytes[]; /* the proof, then the step */
};

struct peer_reader {
    struct heights *heights;
    uint8_t ns[DSDN_NAMESPACE_LEN];
    char chain_id[DSDN_CELESTIA_CHAIN_ID_MAX + 1];
    uint64_t next;
    uint64_t end; /* no proof from this height on is asked for; 0: no limit */
    bool active; /* a height was asked for since the last seek */
    bool beside_node; /* it is one of the sources of a process that has a Celestia node */
    unsigned copies;  /* a bit for each copy that it may ask */
    struct scan scan;
    bool reached_copy; /* it has had all that its only source had */

    /* Trust. */
    struct dsdn_chain *chain;   /* the hashes that are known */
    bool shares_chain;          /* it belongs to the Celestia node's reader, which adds to it too */
    struct dsdn_key_cache *keys; /* of Celestia's validators; may be NULL */
    struct dsdn_origin trusted; /* where it began; in the chain only once a peer has shown that header */
    bool confirmed;             /* a peer has shown a header with a known hash */
    uint64_t learned;           /* new hashes, since heights_sources.c last counted them */
    uint64_t top;               /* the highest height with a known hash */
    struct step anchor;         /* waits until its hash is known, to become `light` */
    uint64_t anchor_peer, anchor_ms;
    struct step separate; /* the last verified step that came without its proof; it is delivered with its height */
    bool agreed; /* after an expired header: enough peers are on this chain */

    /* What has arrived. */
    struct arrival *slots[WINDOW]; /* from `next` on, by height modulo WINDOW */
    size_t held, average;       /* bytes of all slots, and of a typical one */
    size_t freed;               /* since requests were last planned */
    uint64_t unknown_ms;        /* since when the slot of `next` has waited for its hash; 0: it does not */
    struct arrival *delivered;
    struct dsdn_height_blobs blobs;

    /* What the caller is told. */
    bool current, was_current;
    uint64_t progress_ms, fresh_ms, pruned_ms;
    uint64_t advanced_ms; /* when it began, or last got a new hash or height; no claim moves this */
    uint64_t unannounced_ms; /* when a stall was last reported in which no peer claimed the height */
    uint64_t responses;
    struct dsdn_error refusal; /* the last false response since there was progress */
    enum dsdn_da_answer refusal_answer;
    struct dsdn_da_head early; /* a block that was refused only because its time is ahead of our clock */
    struct dsdn_error stuck; /* a local failure */
    struct dsdn_da_counter counters[REQUEST_KINDS];

    struct dsdn_light_trusted light; /* the newest verified step; height 0: none */
};

static inline struct heights_peer *heights_peer_of(const struct swarm_peer *peer)
{
    return swarm_state(peer, &heights_protocol);
}

/* A ledger's sequencer has no swarm. */
static inline uint64_t heights_now(const struct heights *h)
{
    return h->swarm ? swarm_now(h->swarm) : clock_ticks();
}

static inline uint64_t heights_time(const struct heights *h)
{
    return h->swarm ? swarm_time(h->swarm) : clock_time();
}

static inline struct swarm_peer *heights_next_peer(const struct heights *h, const struct swarm_peer *peer)
{
    return h->swarm ? swarm_next(h->swarm, peer) : NULL;
}

static inline struct swarm_peer *heights_find_peer(const struct heights *h, uint64_t supplier)
{
    return h->swarm && supplier < FIRST_COPY_ID ? swarm_find_id(h->swarm, supplier) : NULL;
}

/* It has no validator set yet.  In a gap none is needed, because all hashes follow from links. */
static inline bool needs_anchor(const struct peer_reader *r)
{
    return !r->light.height && !r->end;
}

static inline uint64_t claimed_last(const struct heights_peer *p)
{
    return p->span_cnt ? p->spans[0].last : 0;
}

static inline bool had_expired(const struct peer_reader *r)
{
    return r->heights->status.expired_to != 0;
}

/* The peer is on our chain above everything that rests on an expired header. */
static inline bool peer_agrees(const struct peer_reader *r, const struct heights_peer *p)
{
    return p->agrees_to >= r->heights->status.expired_to;
}

static inline struct dsdn_view step_view(const struct step *s)
{
    return (struct dsdn_view){s->bytes.bytes, s->bytes.len};
}

/* ---- heights.c ---- */

/* Counts bytes of new heights that go to a peer. */
void heights_charge_relay(struct heights *h, size_t bytes);
/* The span of the peer that contains a height, or NULL. */
const struct height_span *claimed_span(const struct heights_peer *p, uint64_t height);

/* ---- heights_keep.c ---- */

bool step_set(struct step *s, struct dsdn_view bytes);
void keep_open(struct heights *h);
/* A verified height.  Its step, if it has one, was verified too, or comes from a Celestia node. */
void keep_height(struct heights *h, const struct dsdn_da_height *height, bool step_verified);
/* Announces the newest step if one is due.  For when the source has no more heights at hand. */
void keep_flush(struct heights *h);
void keep_tick(struct heights *h);
/* This peer has asked for heights that were just announced. */
void keep_note_follower(struct heights *h, const struct swarm_peer *peer);
/* Stores the newest step, so that an audit can prove the store to its end. */
void keep_close(struct heights *h);

/* ---- heights_serve.c ---- */

void heights_serve(struct heights *h, struct swarm_peer *peer, const struct swarm_message *m);

/* ---- heights_fetch.c ---- */

/* Sends the requests that can be sent. */
void fetch_run(struct peer_reader *r);
void fetch_response(struct peer_reader *r, struct swarm_peer *peer, const struct swarm_response *response);
void fetch_tick(struct peer_reader *r);
void fetch_end(struct heights_peer *p);
/* The peer has not delivered what it announced: it is asked last.  It may have gone. */
void fetch_distrust(struct peer_reader *r, uint64_t peer);
/* The height without which the reader cannot go on. */
uint64_t fetch_needed(const struct peer_reader *r);

/* ---- heights_copies.c ---- */

/* The bit of a copy for peer_reader.copies, or 0 if the process has no such copy. */
static inline unsigned copy_bit(const struct heights *h, unsigned copy)
{
    return h->copies[READER_NEW][copy].name ? 1u << copy : 0;
}

/* Hands the reader what the copies have ready, and has more read. */
void copies_run(struct peer_reader *r);
bool copies_are_busy(const struct peer_reader *r);
void copies_end_scan(struct peer_reader *r);
/* Ends the pause after a failure, or only that after a missing height. */
void copies_wake(struct peer_reader *r, bool only_lacking);
/* The copy has supplied something false, and is not asked for a while.  Returns its name for messages. */
const char *copies_distrust(struct peer_reader *r, uint64_t supplier, const struct dsdn_error *why);
/* Why --history-from was of no use; NULL: it was. */
const char *copies_failure(const struct peer_reader *r);
/* Unless it `waits`, a copy whose job is running stays open. */
void copies_close(struct heights *h, enum reader_kind reader, bool waits);

/* ---- heights_verify.c ---- */

static inline struct arrival *slot_at(const struct peer_reader *r, uint64_t height)
{
    return height >= r->next && height - r->next < WINDOW ? r->slots[height % WINDOW] : NULL;
}

void slot_drop(struct peer_reader *r, uint64_t height);
void slots_clear(struct peer_reader *r);
bool verify_knows(const struct peer_reader *r, uint64_t height);
/* The lowest height above this one whose hash is known; 0: none. */
uint64_t verify_known_above(const struct peer_reader *r, uint64_t height);
/* The newest step is too old to verify later ones. */
bool verify_is_expired(const struct peer_reader *r);
/* The peer has sent what is false whatever we trust. */
void verify_refuse(struct peer_reader *r, uint64_t peer, uint64_t height, const char *what);

/* These take what a peer has sent.  False: it was of no use. */
bool verify_take_proof(struct peer_reader *r, uint64_t peer, uint64_t height, struct dsdn_view proof, struct dsdn_view step);
/* The same for a proof that has been through dsdn_celestia_proofs_check, and counts as `proved` only without blobs.  check may be NULL. */
bool verify_take_checked(struct peer_reader *r, uint64_t peer, uint64_t height, struct dsdn_view proof, struct dsdn_view step,
                         const struct dsdn_proof_check *check);
bool verify_take_headers(struct peer_reader *r, uint64_t peer, const struct pull *t, struct dsdn_view body);
bool verify_take_step(struct peer_reader *r, struct swarm_peer *peer, const struct pull *t, struct dsdn_view step);
/* A header whose hash is known. */
bool verify_take_link(struct peer_reader *r, uint64_t peer, const struct dsdn_header_link *link);
/* A step whose hash is known, or that follows from the last verified one. */
bool verify_take_any_step(struct peer_reader *r, uint64_t peer, struct dsdn_view step);

/* Extends the known hashes with what has arrived. */
void verify_advance(struct peer_reader *r);
/* Verifies the height `next` into r->blobs, and moves on.  False: it is not here, or it was false. */
bool verify_next(struct peer_reader *r);

/* ---- heights_reader.c ---- */

int peer_reader_new(struct heights *h, const struct dsdn_primary_options *options, struct peer_reader **reader,
                    struct dsdn_error *error);
/* The same beside a Celestia node, with that node's chain.  If it has none, the options name the trusted header. */
int peer_reader_share(struct heights *h, const struct dsdn_primary_options *options, struct dsdn_chain *chain,
                      struct peer_reader **reader, struct dsdn_error *error);
void peer_reader_free(struct peer_reader *r);
void peer_reader_seek(struct peer_reader *r, uint64_t height);
/* Verifies, asks and judges, after anything has happened. */
void peer_reader_run(struct peer_reader *r);
void peer_reader_progress(struct peer_reader *r);
int peer_reader_next(struct peer_reader *r, uint32_t wait_ms, struct dsdn_da_height *height, enum dsdn_da_answer *answer,
                     struct dsdn_error *error);
struct dsdn_da_head peer_reader_head(const struct peer_reader *r);

/* ---- heights_sources.c ---- */

/* It takes over `node`, which was opened with `options`; close it after a failure too.  end: as in struct heights_sources. */
int heights_sources_open(struct heights_sources *s, struct heights *h, const struct dsdn_primary_options *options, struct dsdn_da *node, uint64_t end,
                 struct dsdn_error *error);
void heights_sources_close(struct heights_sources *s);
/* For a process without a Celestia node, before each height that it reads. */
void heights_sources_choose_copies(struct peer_reader *r);
/* As the operations of a DA layer.  New heights are also stored and announced. */
int heights_sources_next(struct heights_sources *s, uint32_t wait_ms, struct dsdn_da_height *height, enum dsdn_da_answer *answer, struct dsdn_error *error);
int heights_sources_seek(struct heights_sources *s, uint64_t height, const struct dsdn_origin *trusted, struct dsdn_error *error);
struct dsdn_da_head heights_sources_head(const struct heights_sources *s);
struct dsdn_da_health heights_sources_health(const struct heights_sources *s);

#endif
