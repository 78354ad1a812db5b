/* reader_private.h: the inside of a reader, shared by its files.
 *
 *     reader_fetch.c   slots: what was asked for each height and what came of it
 *     reader_data.c    the shares of a height: in one request, or row by row
 *     reader_head.c    the newest height
 *     reader_range.c   many headers in one answer
 *     reader_trust.c   which of the headers that came are the chain's
 *     reader.c         the interface, and the order of it all
 */
#ifndef DSDN_ADAPTERS_CELESTIA_READER_PRIVATE_H
#define DSDN_ADAPTERS_CELESTIA_READER_PRIVATE_H

#include "adapters/celestia/verify/chain.h"
#include "adapters/celestia/json_objects.h"
#include "adapters/celestia/reader.h"
#include "adapters/celestia/rpc.h"
#include "net/clock.h"

/* Something to be got from one of the endpoints: each is asked once a round, and after a round without
 * success there is a pause. */
struct fetch {
    struct dsdn_rpc_call *call; /* open */
    uint32_t endpoint;          /* asked last */
    uint32_t tried;             /* endpoints of this round, one bit each */
    bool failed;                /* all of them in vain; until retry_ms */
    uint32_t refused;           /* those of them whose rate limit was the only obstacle */
    uint32_t busy;              /* those that refused without a reason */
    bool told;                  /* the caller knows */
    uint64_t retry_ms;
    enum dsdn_da_answer answer; /* the gravest of the round */
    struct dsdn_error error;
};

/* A height. */
struct slot {
    uint64_t height; /* 0: free */
    struct fetch header;
    struct fetch data;              /* only the failure of the transfer: it has no call of its own */
    struct transfer *transfer;      /* of the data; NULL: not begun */
    bool ranged;                    /* the header comes with others: it is not asked for alone */
    bool together;                  /* the header that is here came with others */
    struct dsdn_block_answer block; /* block.memory NULL: not here yet */
    uint8_t hash[32];               /* of the header that came */
    bool trusted;                   /* it is the chain's */
    bool refuted;                   /* a header for this height was false, so getting one again is no progress */
    bool due;                       /* rows of the square contain the namespace: data is needed */
    const struct dsdn_namespace_row *rows; /* verified; the transfer owns them */
    struct dsdn_share_run *runs;           /* of these rows */
    uint32_t row_cnt, run_cnt;
    bool data_ready;
    size_t held; /* bytes of data, held or to be expected */
};

/* Headers [first, last]: the first one by itself, then the others in one answer.  first 0: free. */
enum { RANGES_MAX = DSDN_READER_AHEAD_MAX / 64 + 4, RANGE_LEAST = 8 };
struct range {
    uint64_t first, last;
    struct dsdn_rpc_call *call; /* for the others */
    uint32_t endpoint;
};

/* Each witness is asked for the header that was verified last; one that is behind, for its own head, which is
 * compared with the chain's header of that height. */
struct witness {
    struct dsdn_rpc_call *call;
    bool answered;   /* or given up */
    bool behind;     /* its head is asked for */
    uint64_t height; /* of the header that it gave, to be compared; 0: none yet */
    uint8_t hash[32];
};

struct dsdn_reader {
    struct dsdn_rpc *rpc;
    struct dsdn_endpoint endpoints[2 * DSDN_READER_ENDPOINTS_MAX]; /* witnesses behind endpoint_cnt */
    uint32_t endpoint_cnt, witness_cnt;
    uint64_t down_ms[DSDN_READER_ENDPOINTS_MAX]; /* asked last until then */
    struct dsdn_chain *chain;
    uint8_t ns[DSDN_NAMESPACE_LEN];
    uint64_t next, to;
    uint32_t ahead, poll_ms, silence_ms;
    uint32_t retry_ms;                   /* the pause after a request has failed at every node */
    uint32_t data_calls, data_calls_max; /* open requests for shares */
    uint64_t stalled_ms;                 /* since when `next` has made no progress; 0: it just did */
    uint64_t progress;                   /* see dsdn_reader_progress */
    bool too_old;                        /* see dsdn_reader_too_old */
    uint32_t reach;  /* of `ahead`, as many as their headers leave memory for */
    uint64_t used;   /* heights that were delivered or linked down since the last seek */
    bool has_wanted; /* see dsdn_reader_has_wanted */
    uint32_t handed; /* heights delivered without a look at the connections */
    size_t ahead_bytes, held;
    bool proofs, own_steps;
    uint64_t (*clock_ms)(void *self);
    void *self;

    struct slot *slots; /* `ahead` of them, by height modulo ahead */
    uint32_t used_from, used_to; /* the other slots are free, and their memory need not be touched */
    struct range ranges[RANGES_MAX];
    uint64_t
        planned;    /* the next height (downwards: the next lower one) to be asked for, alone or in a range */
    bool no_ranges; /* the node does not know them */
    struct slot aux;    /* a header outside the window: the anchor, one to bisect */
    struct dsdn_row row; /* where rows are verified */
    struct fetch head;
    struct dsdn_rpc_call *poll; /* open: whether the head has changed */
    uint64_t head_asked_ms;
    uint64_t busy_ms; /* when shares were last refused without a reason; the head is then asked for */
    uint64_t head_taken_ms; /* when the head itself last came */
    struct dsdn_reader_head head_seen;
    uint32_t head_back;         /* answers in a row that were well below it */
    struct head_socket *socket; /* NULL: none */

    bool descending; /* headers are linked from down_height to next, downwards */
    uint64_t down_height;
    uint8_t down_hash[32]; /* of it */
    uint64_t chunk_top;    /* verified by its signatures, those below it down to next by links */
    uint64_t climbing;     /* height that the light client waits for; 0: none */
    uint64_t marked;       /* `next` when the chain was marked for the chunk that is being verified; 0: not */
    uint64_t chunk_limit;  /* a chunk must not reach beyond: a header behind it is false; 0: none */
    uint64_t waiting_ms;   /* since when a shorter chunk could be verified; 0: none could */
    struct witness witnesses[DSDN_READER_ENDPOINTS_MAX];
    uint64_t confirm_height; /* that the witnesses are asked for; 0: none */
    uint8_t confirm_hash[32];

    bool moved; /* a further round can go on at once, without waiting for an answer */

    /* what keeps all of it from going on; code 0: nothing */
    enum dsdn_da_answer stuck_answer;
    struct dsdn_error stuck;

    struct dsdn_height_blobs delivered;
    struct dsdn_buffer proof, step;
    uint8_t parent[32]; /* see dsdn_reader_parent */
};

/* Monotonic. */
struct slot *reader_slot(struct dsdn_reader *r, uint64_t height);

static inline void reader_progress(struct dsdn_reader *r)
{
    r->stalled_ms = 0;
}

/* ---- reader_fetch.c ---- */

void slot_clear(struct dsdn_reader *r, struct slot *s);
void reader_clear(struct dsdn_reader *r); /* all slots */
/* Nothing was asked for this height yet. */
bool reader_fresh(struct dsdn_reader *r, uint64_t height);
/* Gives the slot of a height to it. */
struct slot *reader_assign(struct dsdn_reader *r, uint64_t height);
/* Starts and takes what the slot needs.  Only memory can fail. */
int slot_run(struct dsdn_reader *r, struct slot *s, bool with_data, struct dsdn_error *error);
/* A header that came with others: what is wrong with it is found out when it comes alone. */
void slot_give_header(struct dsdn_reader *r, struct slot *s, struct dsdn_view header, uint32_t endpoint);
/* The header that came is false: another endpoint is asked. */
void slot_refuse_header(struct dsdn_reader *r, struct slot *s, const struct dsdn_error *why);
/* The endpoint to ask: the first that was not asked in this round, one that is down last. */
uint32_t fetch_choose(const struct dsdn_reader *r, const struct fetch *f);
/* Asks when nothing is open and no pause is on. */
int fetch_ask(struct dsdn_reader *r, struct fetch *f, enum dsdn_celestia_operation operation,
              const char *params, size_t answer_max, struct dsdn_error *error);
/* The end of the open call, with a result; or NULL.  height: what it is about; 0: the head. */
const struct dsdn_rpc_end *fetch_take(struct dsdn_reader *r, struct fetch *f, uint64_t height);
/* "height H: why (URL)", as a failure of the fetch. */
void fetch_refuse(struct dsdn_reader *r, struct fetch *f, uint64_t height, enum dsdn_da_answer answer,
                  const struct dsdn_error *why);
/* Ends the open call of a fetch as a failure. */
void fetch_fail(struct dsdn_reader *r, struct fetch *f, enum dsdn_da_answer answer,
                const struct dsdn_error *why);

/* ---- reader_data.c ---- */

/* Moves the transfer of a slot on; the slot has its header and needs data.  Only memory can fail. */
int data_run(struct dsdn_reader *r, struct slot *s, struct dsdn_error *error);
void data_drop(struct dsdn_reader *r, struct slot *s);
/* Describes the first open request of the transfer; false when there is none. */
bool data_waits_for(const struct dsdn_reader *r, const struct slot *s, char *out, size_t cap);

/* ---- reader_head.c ---- */

int reader_run_head(struct dsdn_reader *r, struct dsdn_error *error);
/* Whether the node says that the height which is waited for is still to come. */
bool reader_to_come(struct dsdn_reader *r);

/* ---- reader_range.c ---- */

/* Divides the heights from `from` to `to` (which may be lower) into ranges as far as they are worth it; all:
 * no more are to come in this direction.  The first height that is not planned yet. */
uint64_t ranges_plan(struct dsdn_reader *r, uint64_t from, uint64_t to, bool all);
int ranges_run(struct dsdn_reader *r, struct dsdn_error *error);
void ranges_clear(struct dsdn_reader *r);

/* ---- reader_trust.c ---- */

/* Extends trust as far as what came allows.  Errors other than memory's and the disk's go to r->stuck or to a
 * fetch. */
int reader_trust(struct dsdn_reader *r, struct dsdn_error *error);
/* Whether the witnesses have nothing against what was verified. */
bool reader_confirmed(const struct dsdn_reader *r);
void reader_forget_trust(struct dsdn_reader *r); /* of the window, for a seek */

/* ---- head_socket.c ---- */

/* A WebSocket that says when a new head may be there. */
int head_socket_new(const struct dsdn_endpoint *endpoint, struct head_socket **socket,
                    struct dsdn_error *error);
void head_socket_free(struct head_socket *socket);
/* Moves it on without waiting; true once after a message. */
bool head_socket_run(struct head_socket *socket, uint64_t now_ms);

/* How many heights are fetched at a time.  A reader with own_steps serves a process that may turn to its peers at any
 * moment, so it reaches further only as it is used. */
static inline uint64_t reader_reach(const struct dsdn_reader *r)
{
    enum { FIRST_REACH = 64 };
    const uint64_t earned = FIRST_REACH + r->used;
    return r->own_steps && earned < r->reach ? earned : r->reach;
}

#endif
