/* network.h: what the writer and the reader of a tail need from the network.
 * products/storage/remote/bucket_tails.c is the real one.  No function calls back. */
#ifndef DSDN_SINKS_TAILS_NETWORK_H
#define DSDN_SINKS_TAILS_NETWORK_H

#include "log/source.h"
#include "sinks/tails/message.h"

enum { TAIL_CANDIDATES_MAX = 8, TAIL_WHY_CAP = 96 };

struct tail_node {
    uint8_t key[32], operator[32];
};

struct tail_candidates {
    struct tail_node nodes[TAIL_CANDIDATES_MAX]; /* of as many operators as possible */
    uint32_t cnt;
    bool has_several_operators; /* the network, even if some of them have no node that works now */
};

/* One request.  The caller owns it, and does not move it while it is under way. */
struct tail_call {
    uint8_t node[32];
    struct tail_ask ask;
    int code; /* AGAIN while it is under way, which always ends; then 0 if there is an answer, or IO */
    char why[TAIL_WHY_CAP]; /* after IO */
    struct tail_answer answer;
    struct dsdn_buffer bytes; /* behind the answer; the caller frees it */
    void *transfer;           /* the network's */
};

struct tail_network {
    void *self;
    /* Draws nodes that could keep a tail. */
    void (*candidates)(void *self, uint64_t seed, struct tail_candidates *candidates);
    /* `bytes` are copied.  Requests to one node usually arrive in order. */
    void (*begin)(void *self, struct tail_call *call, struct dsdn_view bytes);
    /* The node may still get the request.  A call that has ended is fine. */
    void (*cancel)(void *self, struct tail_call *call);
    /* Sends a request whose answer nobody wants. */
    void (*tell)(void *self, const uint8_t node[32], const struct tail_ask *ask);
};

/* Why a call that has ended did not succeed. */
static inline const char *tail_call_why(const struct tail_call *call)
{
    return call->code ? call->why : tail_result_text(call->answer.result);
}

/* For a list of reasons: adds "node 8a88e3dd: why" to the text, as far as it fits. */
void tail_explain(char *text, size_t cap, const uint8_t node[32], const char *why);
/* Before the first tail_read: the reader fences nothing, and gives the records that the nodes have now. */
void tail_reader_only_look(struct tail_reader *reader);
void tail_discard_at(const struct tail_network *network, const uint8_t node[32],
                     const uint8_t id[TAIL_ID_BYTES]);

#endif
