/* fake_tails.h: nodes with real stores of tails, behind a network in memory.  Static functions only.
 *
 *     struct fake_tails *t = fake_tails_new(3);
 *     writer->remote.tails = fake_tails_join(t, owner);
 *     fake_tails_serve(t);                                   every request is carried out and answered
 *
 * Nothing happens between calls of fake_tails_serve and fake_tails_step.  The files are real, and never
 * synced. */
#ifndef DSDN_TESTS_FAKE_TAILS_H
#define DSDN_TESTS_FAKE_TAILS_H

#include "sinks/tails/network.h"
#include "sinks/tails/store.h"
#include "tests/support/random.h"
#include "tests/support/scratch.h"

#include <stddef.h>

enum { FAKE_TAIL_NODES = 8 };

struct fake_tail_node {
    /* Switches, which a test sets at any time. */
    struct tail_node about; /* the key begins with 1 + its number, and so does the operator at first */
    bool is_down;           /* requests to it fail */
    bool is_silent;         /* they stay under way */

    struct path dir;
    struct tail_store *store;
};

struct fake_tail_message {
    struct fake_tail_message *next;
    struct fake_tail_owner *from;
    struct fake_tail_node *node;
    struct tail_call *call; /* NULL: nobody waits for the answer */
    enum { FAKE_TAIL_SENT, FAKE_TAIL_TAKEN, FAKE_TAIL_ANSWERED } stage;
    struct tail_request request;
    uint8_t bytes[];
};

struct fake_tail_owner {
    struct tail_network network;
    uint8_t cut_off; /* switch: a bit for each node that its requests do not reach */

    struct fake_tails *tails;
    struct fake_tail_owner *next;
    uint8_t key[32];
};

struct fake_tails {
    bool has_lease; /* switch */
    uint64_t now_ms;
    uint64_t owner_bytes; /* the limit, from a node's next start; 0: the real one */
    uint64_t request_cnt;

    struct fake_tail_node nodes[FAKE_TAIL_NODES];
    uint32_t node_cnt;
    struct path dir;
    struct dsdn_io io;
    struct fake_tail_owner *owners;
    struct fake_tail_message *messages; /* the oldest first */
};

/* ---- struct tail_network ---- */

static inline void fake_tails_candidates(void *self, [[maybe_unused]] uint64_t seed,
                                         struct tail_candidates *c)
{
    const struct fake_tails *t = ((struct fake_tail_owner *)self)->tails;
    *c = (struct tail_candidates){.cnt = t->node_cnt};
    for (uint32_t i = 0; i < t->node_cnt; i++) {
        c->nodes[i] = t->nodes[i].about;
        c->has_several_operators |= !dsdn_equal32(c->nodes[i].operator, c->nodes[0].operator);
    }
}

static inline void fake_tails_done(struct tail_request *request)
{
    ((struct fake_tail_message *)((char *)request - offsetof(struct fake_tail_message, request)))->stage =
        FAKE_TAIL_ANSWERED;
}

static inline struct fake_tail_message *fake_tails_send(struct fake_tail_owner *from, const uint8_t node[32],
                                                        const struct tail_ask *ask, struct dsdn_view bytes)
{
    struct fake_tails *t = from->tails;
    uint8_t wire[DSDN_TAIL_ASK_BYTES];
    struct fake_tail_message *m =
        malloc(sizeof *m + (ask->action == TAIL_APPEND ? bytes.len : TAIL_PART_MAX));
    if (!m) abort();
    assert_true(bytes.len <= TAIL_PART_MAX && node[0] >= 1 && node[0] <= t->node_cnt);
    *m = (struct fake_tail_message){.from = from, .node = &t->nodes[node[0] - 1]};
    m->request =
        (struct tail_request){.bytes = {m->bytes, bytes.len}, .room = m->bytes, .done = fake_tails_done};
    tail_ask_encode(ask, wire);
    assert_true(tail_ask_decode(wire, bytes.len, &m->request.ask));
    memcpy(m->request.owner, from->key, 32);
    if (bytes.len) memcpy(m->bytes, bytes.bytes, bytes.len);
    struct fake_tail_message **last = &t->messages;
    while (*last) last = &(*last)->next;
    t->request_cnt++;
    return *last = m;
}

static inline void fake_tails_begin(void *self, struct tail_call *call, struct dsdn_view bytes)
{
    struct fake_tail_message *m = call->transfer = fake_tails_send(self, call->node, &call->ask, bytes);
    m->call = call;
    call->code = DSDN_E_AGAIN;
}

static inline void fake_tails_cancel([[maybe_unused]] void *self, struct tail_call *call)
{
    if (call->transfer) ((struct fake_tail_message *)call->transfer)->call = NULL;
    call->transfer = NULL;
}

static inline void fake_tails_tell(void *self, const uint8_t node[32], const struct tail_ask *ask)
{
    fake_tails_send(self, node, ask, (struct dsdn_view){});
}

/* ---- messages ---- */

/* With `why` it is lost, and otherwise answered. */
static inline void fake_tails_end(struct fake_tails *t, struct fake_tail_message *m, const char *why)
{
    struct fake_tail_message **link = &t->messages;
    uint8_t wire[DSDN_TAIL_ANSWER_BYTES];
    while (*link != m) link = &(*link)->next;
    *link = m->next;
    if (m->call) {
        m->call->transfer = NULL;
        m->call->code = why ? DSDN_E_IO : DSDN_OK;
        (void)snprintf(m->call->why, sizeof m->call->why, "%s", why ? why : "");
    }
    if (m->call && !why) {
        tail_answer_encode(&m->request.answer, wire);
        assert_true(tail_answer_decode(wire, &m->call->answer));
        if (m->request.len)
            assert_int_equal(dsdn_buffer_add(&m->call->bytes, m->bytes, m->request.len, NULL), 0);
    }
    free(m);
}

/* Moves a message on by one stage.  False: its node is silent. */
static inline bool fake_tails_advance(struct fake_tails *t, struct fake_tail_message *m)
{
    const bool is_cut = m->node->is_down || m->from->cut_off >> (m->node - t->nodes) & 1;
    if (m->node->is_silent) return false;
    if (m->stage == FAKE_TAIL_TAKEN) {
        for (struct tail_job *job; (job = tail_store_next(m->node->store)); tail_job_done(job, t->now_ms))
            tail_job_run(job);
    } else if (is_cut || m->stage == FAKE_TAIL_ANSWERED) {
        fake_tails_end(t, m, is_cut ? "connection refused" : NULL);
    } else {
        m->stage = FAKE_TAIL_TAKEN;
        m->request.has_lease = t->has_lease;
        tail_store_take(m->node->store, &m->request, t->now_ms);
    }
    return true;
}

/* ---- what a test calls ---- */

/* False: there was nothing to do. */
static inline bool fake_tails_serve(struct fake_tails *t)
{
    bool moved = false;
    for (int stage = FAKE_TAIL_SENT; stage <= FAKE_TAIL_ANSWERED; stage++)
        for (struct fake_tail_message *m = t->messages, *next; m; m = next) {
            next = m->next;
            moved |= fake_tails_advance(t, m);
        }
    return moved;
}

/* Moves one message on, in any order, and now and then loses one. */
static inline void fake_tails_step(struct fake_tails *t, uint64_t *seed)
{
    struct fake_tail_message *m = t->messages;
    while (m && m->next && (m->node->is_silent || test_random(seed) % 3 == 0)) m = m->next;
    if (!m) return;
    if (m->stage != FAKE_TAIL_TAKEN && test_random(seed) % 64 == 0)
        fake_tails_end(t, m, "connection reset");
    else
        (void)fake_tails_advance(t, m);
}

/* A node is killed and started again, with its disk or an empty one.  What it had in hand is lost. */
static inline void fake_tails_restart(struct fake_tails *t, uint32_t number, bool loses_disk)
{
    struct fake_tail_node *node = &t->nodes[number];
    const struct tail_store_options options = {
        .dir = node->dir.text, .io = &t->io, .owner_bytes = t->owner_bytes};
    tail_store_close(node->store);
    for (struct fake_tail_message *m = t->messages, *next; m; m = next) {
        next = m->next;
        if (m->node == node) fake_tails_end(t, m, "connection reset");
    }
    if (loses_disk && access(node->dir.text, F_OK) == 0) scratch_remove(&node->dir);
    assert_int_equal(tail_store_open(&options, t->now_ms, &node->store, NULL), 0);
}

static inline int fake_tails_fsync([[maybe_unused]] void *self, [[maybe_unused]] int fd)
{
    return 0;
}

static inline int fake_tails_sync_dir([[maybe_unused]] void *self, [[maybe_unused]] const char *path)
{
    return 0;
}

static inline struct fake_tails *fake_tails_new(uint32_t node_cnt)
{
    struct fake_tails *t = malloc(sizeof *t);
    if (!t) abort();
    *t = (struct fake_tails){
        .has_lease = true, .node_cnt = node_cnt, .dir = scratch_make(), .io = dsdn_io_system};
    t->io.fsync = fake_tails_fsync;
    t->io.sync_dir = fake_tails_sync_dir;
    for (uint32_t i = 0; i < node_cnt; i++) {
        t->nodes[i].about.key[0] = t->nodes[i].about.operator[0] =(uint8_t)(i + 1);
        t->nodes[i].dir = sub(&t->dir, (const char[]){(char)('a' + i), 0});
        fake_tails_restart(t, i, false);
    }
    return t;
}

/* The result is the first member of a struct fake_tail_owner, and is freed with the nodes. */
static inline struct tail_network *fake_tails_join(struct fake_tails *t, const uint8_t owner[32])
{
    struct fake_tail_owner *o = malloc(sizeof *o);
    if (!o) abort();
    *o = (struct fake_tail_owner){
        .network = {o, fake_tails_candidates, fake_tails_begin, fake_tails_cancel, fake_tails_tell},
        .tails = t,
        .next = t->owners};
    memcpy(o->key, owner, 32);
    t->owners = o;
    return &o->network;
}

/* Every writer and reader is closed by then. */
static inline void fake_tails_free(struct fake_tails *t)
{
    for (uint32_t i = 0; i < t->node_cnt; i++) tail_store_close(t->nodes[i].store);
    while (t->messages) {
        assert_null(t->messages->call);
        fake_tails_end(t, t->messages, "the end");
    }
    for (struct fake_tail_owner *o; (o = t->owners); free(o)) t->owners = o->next;
    scratch_remove(&t->dir);
    free(t);
}

#endif
