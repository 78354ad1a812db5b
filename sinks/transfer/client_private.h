/* client_private.h: what the files of the client share.
 *
 * Outputs are not queued; they follow from what transfers, requests and peers are in.  client.c walks over
 * them, client_peer.c keeps sessions, windows and patience, client_work.c knows what a transfer needs next
 * and judges what came. */
#ifndef DSDN_SINKS_TRANSFER_CLIENT_PRIVATE_H
#define DSDN_SINKS_TRANSFER_CLIENT_PRIVATE_H

#include "sinks/transfer/client.h"
#include "sinks/transfer/credit.h"
#include "sinks/transfer/midstate_file.h"
#include "sinks/transfer/witness.h"

#include <sys/param.h>

/* What a transfer has to get done: its leaves or challenges, a LEAVES or OFFER for each section, and one last
 * request, which is COMMIT, HOLD, HAVE, CREDIT or TAIL. */
enum { ITEM_SECTION = DSDN_LARGE_LEAVES_MAX, ITEM_LAST = ITEM_SECTION + DSDN_SECTIONS_MAX };

enum item_state {
    ITEM_UNWANTED,
    ITEM_WANTED,
    ITEM_ASKED,
    ITEM_THERE,
    ITEM_HOLE /* no holder has this leaf */
};

enum {
    SAMPLES = 100,
    HEDGE_FIRST_MS = 300,
    HEDGE_LEAST_MS = 10,
    FAR_MS = 50,
    STALL_MS = 1000,
    SILENT_MS = 10000, /* of a node beside which there are others */
    GREET_MS = 3000,
    WHY = 96,
    REQUESTS_MOST = 96, /* to one node, of any kind: a carrier has more contexts than that */
    NO_PEER = -1
};

/* A node, for all transfers. */
struct peer {
    uint8_t node[32];
    struct dsdn_session session;
    uint32_t epoch; /* of the session: answers to requests of an older one mean nothing */
    bool has_midstates; /* the feature, in this session */
    bool has_tails;     /* likewise */
    bool wanted;    /* a transfer waits for the session */
    uint8_t prove[DSDN_FRAME_HEAD + 136]; /* the request to send now ... */
    uint32_t prove_len;                   /* ... if not 0 */
    uint64_t pause_ms;                    /* nothing new is asked before */
    uint32_t window, under_way;           /* leaves */
    uint32_t request_cnt;                 /* under way, of any kind */
    uint32_t answered;                    /* leaves since the window last changed */
    uint64_t shrunk_ms;
    uint64_t heard_ms;          /* when something good came from it */
    struct transfer *first, *last; /* that wait, because begun_cnt has reached its bound */
    uint32_t begun_cnt;            /* transfers that name it first */
    uint32_t greeted_cnt;       /* in vain, in a row */
    uint64_t probe_ms;          /* piece fetches that avoid it do not greet it before */
    uint64_t credit_ms;         /* when CREDIT is due again, ... */
    uint32_t credit_epoch;      /* ... unless this session has ended before */
    bool crediting;             /* one is under way */
    uint32_t round_ms, best_ms; /* of a leaf: smoothed, times 8; the shortest.  0: unknown */
    uint32_t trip_ms;           /* of the end of its greeting */
    uint64_t overtaken_ms;      /* until then it is asked only if no other holder is ready */
};

/* A node in one transfer. */
struct holder {
    uint32_t peer;
    bool out; /* not asked again, because: */
    int code;
    char why[WHY];
    uint32_t lack_cnt;  /* leaves for which it answered ABSENT */
    uint32_t fails;     /* in a row */
    uint64_t failed_ms; /* of the last one: what was sent before tells nothing new */
    uint64_t busy_ms;   /* since when it says only BUSY; 0: it does not */
};

struct section {
    struct dsdn_section tree;
    uint8_t state; /* of its LEAVES or OFFER */
    uint8_t leaf[DSDN_SECTION_LEAVES];
    uint16_t lacking[DSDN_SECTION_LEAVES]; /* a bit for each holder that answered ABSENT */
};
_Static_assert(DSDN_CLIENT_HOLDERS <= 16, "a bit for each holder");

struct transfer {
    bool declined; /* as in dsdn_client_out */
    dsdn_transfer_id id;
    struct transfer *next; /* behind it in line */
    void *user;
    enum { FETCH, PUSH, CHALLENGE, HOLD, HAVE, CREDIT, TAIL } what;
    uint8_t chunk[32], root[32], random[32], object[32], content[32];
    uint32_t size, offset, end; /* the range is [offset, end) */
    uint32_t life, index;
    uint32_t held_leaf, hold_ms; /* HOLD */
    const uint8_t *bytes; /* PUSH */
    int (*read)(void *user, uint32_t leaf, const uint8_t **bytes);
    struct midstate_list midstates; /* PUSH */
    bool wants_midstates;           /* FETCH */
    bool (*ready)(void *user);
    struct dsdn_have have; /* HAVE */
    uint8_t tail[DSDN_TAIL_ASK_BYTES]; /* TAIL: the request, whose `size` bytes follow the transfer; then the answer */
    struct dsdn_view answered;         /* TAIL: the caller's bytes behind that answer */
    uint64_t untold;       /* a bit for each section whose hashes the caller has yet to get */
    uint8_t last;          /* state of ITEM_LAST */
    uint32_t hole_cnt;
    bool follows;
    uint32_t next_leaf; /* none before it is wanted */
    struct holder holders[DSDN_CLIENT_HOLDERS];
    uint32_t holder_cnt, rounds; /* rounds: offers */
    bool rootless;               /* nobody knows the leaf root: that of the first hashes counts */
    struct dsdn_transfer_status status;
    bool others;
    bool has_moved_leaf;
    bool ended, stopped; /* stopped: without a word */
    int code;
    struct dsdn_error error;
    uint8_t receipt[64];
    uint32_t receipt_len;
    struct piece_fetch *piece; /* that this is a part of, or NULL ... */
    uint32_t row;              /* ... and which piece of the stripe it reads */
    uint32_t first_section, section_cnt;
    struct section sections[]; /* those of the range */
};

struct request {
    uint64_t tag;
    enum request_state { UNDER_WAY, CANCELLED, LEAF_CAME } state;
    uint32_t peer, epoch;
    struct transfer *transfer; /* NULL: HELLO or PROVE */
    uint32_t holder, item;
    uint8_t kind;
    uint64_t sequence, sent_ms, deadline_ms;
    bool hedged;            /* another holder was asked too */
    struct dsdn_view bytes; /* LEAF_CAME; a PUT, until it is sent */
    const struct dsdn_midstates *midstates; /* LEAF_CAME */
};

struct dsdn_client {
    uint8_t genesis[32], seed[32];
    const struct dsdn_sign_key *key;
    uint32_t answer_ms, commit_ms, busy_ms, tries, spread;
    uint64_t seeds, tags, ids, now_ms;
    struct dsdn_answer_hash hashed; /* during dsdn_client_answer_hashed */
    uint32_t leaf_peer; /* that delivered the latest leaf */
    uint32_t turn; /* which transfer is served first */
    struct peer *peers;
    struct transfer **transfers, *gone; /* those that have begun; gone: its error was handed out */
    struct request *requests;
    uint32_t peer_cnt, peer_cap, transfer_cnt, transfer_cap, waiting_cnt, request_cnt, request_cap;
    uint32_t samples[SAMPLES], sample_cnt,
        hedge_ms; /* how long leaves took; 95 % of them less than hedge_ms */
    uint64_t leaves_asked, leaves_hedged;
    uint8_t frame[DSDN_FRAME_HEAD + DSDN_FRAME_BODY_MAX];
    uint8_t evidence[132 + DSDN_LARGE_PATH * 32];
    uint32_t evidence_len, evidence_peer;
    struct transfer *evidence_of;
    const struct transfer *subject; /* of the latest output */
    struct piece_fetch *pieces, *pieces_gone;
    struct dsdn_meter meter;
    struct dsdn_witness witness;
    struct dsdn_voucher voucher;
    bool has_vouched;
};

/* ---- client.c ---- */

/* Starts an ordinary fetch, whose arguments are valid. */
int dsdn_client_fetch_begin(struct dsdn_client *c, const struct dsdn_fetch *f, struct transfer **out, struct dsdn_error *error);

/* Starts a CREDIT, ahead of the line.  Nobody is told of its end.  False: there is no memory. */
bool dsdn_client_credit_begin(struct dsdn_client *c, uint32_t peer);

/* ---- client_credit.c ---- */

/* Before each request of a fetch. */
void dsdn_client_credit_if_due(struct dsdn_client *c, uint32_t peer);
/* For each successful answer. */
void dsdn_client_count(struct dsdn_client *c, const struct request *r, const struct dsdn_reply *a);

/* ---- client_piece.c ---- */

int dsdn_client_piece_begin(struct dsdn_client *c, const struct dsdn_fetch *fetch, dsdn_transfer_id *id, struct dsdn_error *error);
void dsdn_client_piece_stop(struct dsdn_client *c, dsdn_transfer_id id);
/* When a request of a part is given up early, in favour of other pieces; UINT64_MAX: never. */
uint64_t dsdn_client_piece_patience(const struct dsdn_client *c, const struct request *r);
/* Takes an output of a part, and returns true if *out is now one for the caller. */
bool dsdn_client_piece_take(struct dsdn_client *c, const struct transfer *part, struct dsdn_client_out *out);
void dsdn_client_pieces_free(struct piece_fetch **list);

/* ---- client_peer.c ---- */

int dsdn_client_peer(struct dsdn_client *c, const uint8_t node[32]); /* its number, or NO_PEER: no memory */
/* Takes the answer to a HELLO or PROVE. */
void dsdn_client_greeted(struct dsdn_client *c, const struct request *r, const struct dsdn_reply *a,
                         const uint8_t *frame);
/* The session is not good any more. */
void dsdn_client_forget(struct dsdn_client *c, uint32_t peer);
/* A node in vain: for one transfer, or (transfer NULL) for all.  `final`: it is not asked again, else after
 * `tries` in a row. */
void dsdn_client_vain(struct dsdn_client *c, const struct request *r, bool final, int code, const char *why);
void dsdn_client_busy(struct dsdn_client *c, const struct request *r, uint32_t wait_ms);
/* A leaf was brought, or taken. */
void dsdn_client_good(struct dsdn_client *c, const struct request *r);

/* ---- client_work.c ---- */

/* The next request of a transfer that can be sent now; false: none.  Marks sessions that it waits for. */
bool dsdn_client_work(struct dsdn_client *c, struct transfer *t, struct request *r);
/* Writes that request to c->frame; returns its length without the leaf. */
uint32_t dsdn_client_write(struct dsdn_client *c, struct request *r, struct dsdn_view *leaf);
/* Judges an answer of the right session.  Returns whether it was a leaf that is to be handed out. */
bool dsdn_client_judge(struct dsdn_client *c, const struct request *r, const struct dsdn_reply *a);
/* What was asked is wanted again, unless another request for it is under way. */
void dsdn_client_again(struct dsdn_client *c, const struct request *r);
void dsdn_client_finish(struct dsdn_client *c, struct transfer *t, int code);
/* When a request is given up.  A node that still delivers is waited for; one that is silent, while others
 * deliver, is given up early. */
uint64_t dsdn_client_patience(const struct dsdn_client *c, const struct request *r);

static inline struct holder *holder_of(const struct request *r)
{
    return &r->transfer->holders[r->holder];
}
static inline bool carries_leaf(const struct request *r)
{
    return r->transfer && r->transfer->what != CHALLENGE && r->item < ITEM_SECTION;
}

/* On a long line, a new connection or a lost packet delays a leaf by some round trips.  A holder that has been
 * silent for longer is not waited for, however long the queue has made other leaves take. */
static inline uint64_t hedge_time(const struct dsdn_client *c, const struct request *r)
{
    const struct peer *p = &c->peers[r->peer];
    const uint64_t late_ms = r->sent_ms + c->hedge_ms;
    if (p->trip_ms < FAR_MS || !carries_leaf(r)) return late_ms;
    const uint64_t silent_ms = p->round_ms ? MAX(r->sent_ms, p->heard_ms) + p->best_ms : late_ms;
    return MIN(late_ms, silent_ms) + MIN(5 * p->trip_ms, (uint32_t)STALL_MS);
}

/* The place in t->sections of a leaf or of a section's item. */
static inline uint32_t section_at(const struct transfer *t, uint32_t item)
{
    return (item < ITEM_SECTION ? item / DSDN_SECTION_LEAVES : item - ITEM_SECTION) - t->first_section;
}

static inline uint8_t *state_of(struct transfer *t, uint32_t item)
{
    if (item == ITEM_LAST) return &t->last;
    struct section *s = &t->sections[section_at(t, item)];
    return item < ITEM_SECTION ? &s->leaf[item % DSDN_SECTION_LEAVES] : &s->state;
}

static inline const uint8_t *hash_of(const struct transfer *t, uint32_t leaf)
{
    return t->sections[section_at(t, leaf)].tree.hashes[leaf % DSDN_SECTION_LEAVES];
}

#endif
