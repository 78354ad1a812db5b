/* bucket_tails.c: sinks/tails/network.h over a remote's state and transfer client. */
#include "products/storage/remote/bucket_remote_private.h"

#include "log/hash.h"
#include "roles/registry/queries.h"
#include "products/storage/files/layout.h"
#include "sinks/transfer/tail_request.h"
#include "statemachine/partial.h"

#include <stdio.h>
#include <stdlib.h>

struct tail_transfer {
    struct tail_transfer *next;
    struct tail_call *call;
    dsdn_transfer_id id;
};

/* ---- candidates ---- */

static uint64_t draw(uint64_t seed, const uint8_t key[32])
{
    uint8_t text[40];
    uint8_t hash[32];
    dsdn_store64(text, seed);
    memcpy(text + 8, key, 32);
    dsdn_sha256(text, sizeof text, hash);
    return dsdn_load64(hash);
}

/* How many of the candidates belong to this node's operator; UINT32_MAX if it is one of them. */
static uint32_t count_siblings(const struct tail_candidates *c, const struct dsdn_row_node *node)
{
    uint32_t cnt = 0;
    for (uint32_t i = 0; i < c->cnt; i++) {
        if (dsdn_equal32(c->nodes[i].key, node->id)) return UINT32_MAX;
        cnt += dsdn_equal32(c->nodes[i].operator, node->operator);
    }
    return cnt;
}

/* A node of an operator that has the fewest candidates so far, or NULL. */
static const struct dsdn_row_node *draw_next(const struct dsdn_state *s, uint64_t seed,
                                             const struct tail_candidates *c)
{
    const struct dsdn_table *nodes = dsdn_table_whole(s, dsdn_TABLE_node);
    const struct dsdn_row_node *best = NULL;
    uint32_t fewest = UINT32_MAX;
    uint64_t lowest = 0;
    for (uint32_t row = 0; row < nodes->row_end; row++) {
        if (!dsdn_table_live(nodes, row) || !dsdn_node_at(s, row)->on_ring) continue;
        const struct dsdn_row_node *node = dsdn_node_at(s, row);
        const uint32_t siblings = count_siblings(c, node);
        if (siblings == UINT32_MAX || siblings > fewest) continue;
        const uint64_t lot = draw(seed, node->id);
        if (siblings == fewest && lot >= lowest) continue;
        best = node;
        fewest = siblings;
        lowest = lot;
    }
    return best;
}

static void list_candidates(void *self, uint64_t seed, struct tail_candidates *c)
{
    const struct dsdn_state *s = remote_state(self);
    *c = (struct tail_candidates){};
    if (!remote_is_live(self)) return; /* an old state may have fewer operators than the network */
    c->has_several_operators = dsdn_layout_known_operators(s) > 1;
    for (const struct dsdn_row_node *node; c->cnt < TAIL_CANDIDATES_MAX && (node = draw_next(s, seed, c));
         c->cnt++) {
        memcpy(c->nodes[c->cnt].key, node->id, 32);
        memcpy(c->nodes[c->cnt].operator, node->operator, 32);
    }
}

/* ---- calls ---- */

static void fail_call(struct tail_call *call, const char *why)
{
    call->code = DSDN_E_IO;
    (void)snprintf(call->why, sizeof call->why, "%.*s", (int)sizeof call->why - 1, why);
}

static void release(struct remote *r, struct tail_transfer *t)
{
    struct tail_transfer **link = &r->tail_transfers;
    while (*link != t) link = &(*link)->next;
    *link = t->next;
    t->call->transfer = NULL;
    free(t);
}

static void begin_call(void *self, struct tail_call *call, struct dsdn_view bytes)
{
    struct remote *r = self;
    uint8_t ask[DSDN_TAIL_ASK_BYTES];
    const struct dsdn_tail_request request = {.node = call->node, .ask = ask, .bytes = bytes};
    struct tail_transfer *t = calloc(1, sizeof *t);
    tail_ask_encode(&call->ask, ask);
    if (!t || dsdn_client_tail(r->options.transfers, &request, &t->id, NULL)) {
        free(t);
        fail_call(call, "there is no memory to ask it");
        return;
    }
    t->call = call;
    t->next = r->tail_transfers;
    call->transfer = r->tail_transfers = t;
    call->code = DSDN_E_AGAIN;
}

static void cancel_call(void *self, struct tail_call *call)
{
    struct remote *r = self;
    struct tail_transfer *t = call->transfer;
    if (!t) return;
    dsdn_client_stop(r->options.transfers, t->id);
    release(r, t);
}

static void tell(void *self, const uint8_t node[32], const struct tail_ask *ask)
{
    const struct remote *r = self;
    uint8_t bytes[DSDN_TAIL_ASK_BYTES];
    dsdn_transfer_id id;
    tail_ask_encode(ask, bytes);
    (void)dsdn_client_tail(r->options.transfers,
                           &(struct dsdn_tail_request){.node = node, .ask = bytes, .is_silent = true}, &id,
                           NULL);
}

bool remote_tails_take(struct remote *r, const struct dsdn_client_out *out)
{
    struct tail_transfer *t = r->tail_transfers;
    while (t && t->id != out->transfer) t = t->next;
    if (!t) return false;
    if (out->what != DSDN_CLIENT_DONE) return true;
    struct tail_call *call = t->call;
    release(r, t);
    r->ended = true;
    call->code = DSDN_OK;
    if (out->code)
        fail_call(call, out->error->message);
    else if (!tail_answer_decode(out->head.bytes, &call->answer))
        fail_call(call, "its response is malformed");
    else if (out->bytes.len && dsdn_buffer_add(&call->bytes, out->bytes.bytes, out->bytes.len, NULL))
        fail_call(call, "there is no memory for its response");
    return true;
}

void remote_tails_open(struct remote *r)
{
    r->tails = (struct tail_network){
        .self = r, .candidates = list_candidates, .begin = begin_call, .cancel = cancel_call, .tell = tell};
    if (r->options.key) r->calls.tails = &r->tails;
}
