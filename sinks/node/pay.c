/* pay.c: what owners owe the node is collected in time, and claimed with the proof that the log asks for.
 *
 * Nothing of it is kept here.  A pot says when it was collected last, a receipt whether it is paid: a node that was killed
 * at any moment does what is left.  What it says twice counts once, because both bundles have the nonce that comes next. */
#include "sinks/node/private.h"

#include "log/array.h"
#include "roles/dsdn.h"
#include "roles/receipts/queries.h"
#include "roles/rent/queries.h"

#include <stdlib.h>

static struct claim *claim_of(struct dsdn_node *n, const uint8_t receipt[32])
{
    for (uint32_t i = 0; i < n->pay.claim_cnt; i++)
        if (dsdn_equal32(n->pay.claims[i].receipt, receipt)) return &n->pay.claims[i];
    return NULL;
}

/* ---- what the state says ---- */

/* Remembers the pause of a claim that leaves its place.  False without memory. */
static bool park(struct pay *p, const struct dsdn_state *s, const struct claim *c)
{
    uint32_t row = dsdn_receipt_find(s, c->receipt);
    if (row == DSDN_NO_ROW) return true;
    if (!ARRAY_RESERVE_ZEROED(p->parked, p->parked_cap, row + 1)) return false;
    p->parked[row] = (struct parked){dsdn_load64(c->receipt), c->task.next_ms, c->task.tries};
    return true;
}

/* A free place, or that of a claim that pauses after a failure; NULL if there is neither. */
static struct claim *claim_place(struct pay *p, const struct dsdn_state *s, uint64_t now_ms)
{
    if (p->claim_cnt < CLAIMS) return &p->claims[p->claim_cnt++];
    for (struct claim *c = p->claims; c < p->claims + CLAIMS; c++)
        if (c->task.step == STEP_REST && c->task.next_ms > now_ms && park(p, s, c)) return c;
    return NULL;
}

static struct claim *claim_add(struct dsdn_node *n, const struct dsdn_state *s, uint32_t receipt, uint64_t now_ms)
{
    const struct dsdn_row_receipt *r = dsdn_receipt_at(s, receipt);
    struct parked before = {.tries = 0};
    if (receipt < n->pay.parked_cap && n->pay.parked[receipt].receipt == dsdn_load64(r->receipt))
        before = n->pay.parked[receipt];
    struct claim *c = before.next_ms > now_ms ? NULL : claim_place(&n->pay, s, now_ms);
    if (!c) return NULL; /* a later look tries again */
    struct dsdn_claim_due due = dsdn_claim_due(s, receipt);
    *c = (struct claim){.task = {.size = r->size, .tries = before.tries, .due = {due.block, due.blocks, true}}};
    memcpy(c->receipt, r->receipt, 32);
    if (!due.chunk) return c;
    uint32_t chunk = dsdn_chunk_find(s, due.chunk);
    memcpy(c->task.chunk, due.chunk, 32);
    memcpy(c->task.leaf_root, r->leaf_root, 32);
    memcpy(c->task.content, chunk == DSDN_NO_ROW ? due.chunk : dsdn_chunk_content(dsdn_chunk_at(s, chunk)), 32);
    return c;
}

/* After a rollback the same receipt may have another draw, and the log would refuse the old one for ever. */
static bool same_draw(const struct claim *c, const struct dsdn_state *s, uint32_t receipt)
{
    struct dsdn_claim_due due = dsdn_claim_due(s, receipt);
    return dsdn_equal32(c->task.chunk, dsdn_receipt_at(s, receipt)->chunk) && c->task.due.leaf == due.block;
}

static void refuse(struct dsdn_node_unpaid *u, const struct dsdn_row_receipt *r, dsdn_outcome why)
{
    if (!u->receipts++ || r->end_ms < u->end_ms) {
        u->why = why;
        u->end_ms = r->end_ms;
    }
    u->units += r->reward;
}

static void look_at_receipts(struct dsdn_node *n, const struct dsdn_node_view *v, bool heard)
{
    struct pay *p = &n->pay;
    const struct dsdn_state *s = v->state;
    struct dsdn_walk w;
    uint32_t row, kept = 0;
    for (uint32_t i = 0; i < p->claim_cnt; i++) p->claims[i].due = false;
    dsdn_receipts_from(&w, s, n->options.key->public_key, DSDN_RECEIPT_READY);
    while ((row = dsdn_walk_next(&w)) != DSDN_NO_ROW && dsdn_receipt_at(s, row)->state == DSDN_RECEIPT_READY) {
        const struct dsdn_row_receipt *r = dsdn_receipt_at(s, row);
        dsdn_outcome refusal = dsdn_claim_refusal(s, row, dsdn_head(s)->time_ms);
        struct claim *c = refusal ? NULL : claim_of(n, r->receipt);
        if (c && !same_draw(c, s, row)) c = NULL; /* it goes below */
        if (refusal)
            refuse(&p->unpaid, r, refusal);
        else if (!c && !n->options.by_hand)
            c = claim_add(n, s, row, v->now_ms);
        if (!c) continue;
        c->due = true;
        if (!heard || c->task.step != STEP_SAID) continue;
        bool again = c->task.tries > 0; /* once it may have been another bundle with this nonce, of an earlier process */
        node_forget(n, &c->task);
        node_fail(n, &c->task, DSDN_E_AUTHORITY, "this node's claim was not applied", v->now_ms);
        if (!again) c->task.next_ms = v->now_ms;
    }
    for (uint32_t i = 0; i < p->claim_cnt; i++)
        if (p->claims[i].due)
            p->claims[kept++] = p->claims[i];
        else
            node_forget(n, &p->claims[i].task); /* paid, or not to be had now */
    p->claim_cnt = kept;
}

static void look_at_rent(struct dsdn_node *n, const struct dsdn_node_view *v)
{
    struct pay *p = &n->pay;
    if (p->asked) p->asked_ms = dsdn_head(v->state)->time_ms + 1; /* only now: the node may have been behind when it was asked */
    p->asked = false;
    p->collection_cnt = node_collect_events(n, v);
    if (!p->collection_cnt)
        p->ready_ms = UINT64_MAX;
    else if (p->ready_ms == UINT64_MAX)
        p->ready_ms = v->now_ms;
}

void node_pay_look(struct dsdn_node *n, const struct dsdn_node_view *v, bool heard)
{
    n->pay.unpaid = (struct dsdn_node_unpaid){.receipts = 0};
    if (!dsdn_rent_known(v->state)) return;
    look_at_receipts(n, v, heard);
    if (!n->bundle) look_at_rent(n, v); /* what is under way may be in it */
}

void dsdn_node_collect(struct dsdn_node *n)
{
    n->pay.asked = true;
    n->stale = true;
}

struct dsdn_node_unpaid dsdn_node_unpaid(const struct dsdn_node *n)
{
    return n->pay.unpaid;
}

/* ---- proofs ---- */

bool node_pay_next(struct dsdn_node *n, const struct dsdn_node_view *v, struct dsdn_node_out *out)
{
    for (uint32_t i = 0; i < n->pay.claim_cnt; i++) {
        struct claim *c = &n->pay.claims[i];
        if (c->task.step != STEP_REST || c->task.next_ms > v->now_ms) continue;
        if (dsdn_zero32(c->task.chunk)) { /* computing, or a node that has nothing: there is nothing to show */
            node_ready(n, &c->task, v->now_ms);
            continue;
        }
        struct dsdn_node_job *job = node_job(WORK_CLAIM, &c->task, n->log_ms, 0);
        if (!job) return false;
        memcpy(job->receipt, c->receipt, 32);
        c->task.step = STEP_WORK;
        *out = (struct dsdn_node_out){.what = DSDN_NODE_WORK, .job = job};
        return true;
    }
    return false;
}

bool node_pay_shown(struct dsdn_node *n, struct dsdn_node_job *job, uint64_t now_ms)
{
    struct claim *c = claim_of(n, job->receipt);
    if (!c || c->task.step != STEP_WORK) return false;
    if (!dsdn_equal32(job->chunk, c->task.chunk) || !node_same_proof(&job->due, &c->task.due)) return false;
    if (node_resumes(n, &c->task, job, now_ms)) return false;
    if (job->code) {
        /* A lost replica is reported, which forfeits its rent, and fetched again. */
        if (job->code == DSDN_E_NOT_FOUND || job->code == DSDN_E_CHECKSUM || job->code == DSDN_E_INCOMPLETE)
            dsdn_node_lost(n, c->task.content);
        node_fail(n, &c->task, job->code, job->error.message, now_ms);
        return false;
    }
    c->task.proof = job;
    node_ready(n, &c->task, now_ms);
    return true;
}

bool node_pay_needs(const struct dsdn_node *n, const uint8_t content[32])
{
    for (uint32_t i = 0; i < n->pay.claim_cnt; i++) {
        const struct task *t = &n->pay.claims[i].task;
        if ((t->step == STEP_REST || t->step == STEP_WORK) && t->tries < 2 && dsdn_equal32(t->content, content)) return true;
    }
    return false;
}

/* ---- events ---- */

uint64_t node_pay_since(const struct dsdn_node *n)
{
    uint64_t first = n->pay.ready_ms;
    for (uint32_t i = 0; i < n->pay.claim_cnt; i++) {
        const struct task *t = &n->pay.claims[i].task;
        if (t->step == STEP_READY && t->ready_ms < first) first = t->ready_ms;
    }
    return first;
}

uint32_t node_pay_put(struct dsdn_node *n, struct saying *s)
{
    uint32_t events = n->pay.collection_cnt;
    for (uint32_t i = 0; i < n->pay.collection_cnt; i++)
        node_put(s, dsdn_EVENT_reward_collected, &(struct dsdn_ev_reward_collected){n->options.key->public_key});
    for (uint32_t i = 0; i < n->pay.claim_cnt; i++) {
        const struct claim *c = &n->pay.claims[i];
        const struct dsdn_node_job *proof = c->task.proof;
        if (c->task.step != STEP_READY) continue;
        struct dsdn_ev_claim_submitted e = {.receipt = c->receipt};
        if (proof) {
            e.proof_path = (struct dsdn_list){proof->path[0], proof->path_cnt, 32 * proof->path_cnt};
            e.block = (struct dsdn_view){proof->block, proof->block_len};
        }
        node_put(s, dsdn_EVENT_claim_submitted, &e);
        events++;
    }
    return events;
}

void node_pay_said(struct dsdn_node *n)
{
    n->counts.collected += n->pay.collection_cnt;
    n->pay.collection_cnt = 0;
    n->pay.ready_ms = UINT64_MAX;
    for (uint32_t i = 0; i < n->pay.claim_cnt; i++) {
        struct task *t = &n->pay.claims[i].task;
        if (t->step != STEP_READY) continue;
        t->step = STEP_SAID;
        n->ready--;
        n->counts.claimed++;
    }
}

void node_pay_again(struct dsdn_node *n, uint64_t now_ms)
{
    for (uint32_t i = 0; i < n->pay.claim_cnt; i++)
        if (n->pay.claims[i].task.step == STEP_SAID) node_ready(n, &n->pay.claims[i].task, now_ms);
}
