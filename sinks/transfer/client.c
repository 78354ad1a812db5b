#include "sinks/transfer/client_private.h"

#include "log/array.h"
#include "log/hash.h"
#include "sinks/transfer/tail_request.h"

#include <stdio.h>
#include <stdlib.h>

/* What is asked arrives and is answered behind all that is under way already: the node may still take it up
 * after so many times the patience for one answer. */
enum { LINE = 4 };

/* ---- the client ---- */

struct dsdn_client *dsdn_client_new(const struct dsdn_client_options *o)
{
    struct dsdn_client *c = calloc(1, sizeof *c);
    if (!c) return NULL;
    memcpy(c->genesis, o->genesis, 32);
    memcpy(c->seed, o->seed, 32);
    c->key = o->key;
    c->answer_ms = o->answer_ms ? o->answer_ms : 30000;
    c->commit_ms = o->commit_ms ? o->commit_ms : 60000;
    c->busy_ms = o->busy_ms ? o->busy_ms : 60000;
    c->tries = o->tries ? o->tries : 3;
    c->spread = o->spread ? o->spread : 2;
    c->hedge_ms = HEDGE_FIRST_MS;
    return c;
}

void dsdn_client_free(struct dsdn_client *c)
{
    if (!c) return;
    for (uint32_t i = 0; i < c->peer_cnt; i++) {
        dsdn_session_end(&c->peers[i].session);
        for (struct transfer *t = c->peers[i].first, *next; t; t = next) {
            next = t->next;
            free(t);
        }
    }
    for (uint32_t i = 0; i < c->transfer_cnt; i++) free(c->transfers[i]);
    dsdn_client_pieces_free(&c->pieces);
    dsdn_client_pieces_free(&c->pieces_gone);
    free(c->gone);
    free(c->transfers);
    free(c->requests);
    free(c->peers);
    free(c);
}

/* ---- transfers ---- */

static struct transfer *transfer_find(const struct dsdn_client *c, dsdn_transfer_id id)
{
    for (uint32_t i = 0; i < c->transfer_cnt; i++)
        if (c->transfers[i]->id == id) return c->transfers[i];
    for (uint32_t i = 0; i < c->peer_cnt; i++)
        for (struct transfer *t = c->peers[i].first; t; t = t->next)
            if (t->id == id) return t;
    return NULL;
}

/* Lets those begin that are first in line for a node. */
static void transfers_begin(struct dsdn_client *c, struct peer *p)
{
    while (p->first && p->begun_cnt < DSDN_CLIENT_BEGUN) {
        struct transfer *t = p->first;
        p->first = t->next;
        p->begun_cnt++;
        c->waiting_cnt--;
        c->transfers[c->transfer_cnt++] = t;
    }
}

/* An empty transfer with its holders, and `extra` bytes behind it. */
static int transfer_make(struct dsdn_client *c, const uint8_t *nodes, uint32_t node_cnt, size_t extra,
                         struct transfer **out, struct dsdn_error *error)
{
    /* There is room for all, so that beginning cannot fail. */
    if (!ARRAY_ROOM(c->transfers, c->transfer_cnt + c->waiting_cnt, c->transfer_cap))
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a transfer");
    struct transfer *t = calloc(1, sizeof *t + extra);
    for (uint32_t i = 0; t && i < node_cnt; i++) {
        int peer = dsdn_client_peer(c, nodes + (size_t)i * 32);
        if (peer == NO_PEER) {
            free(t);
            t = NULL;
            break;
        }
        t->holders[t->holder_cnt++] = (struct holder){.peer = (uint32_t)peer, .why = "no request was sent"};
    }
    if (!t) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a transfer");
    t->id = ++c->ids;
    *out = t;
    return 0;
}

/* The same with sections, in line for the first of them. */
static int transfer_new(struct dsdn_client *c, const uint8_t *nodes, uint32_t node_cnt, uint32_t section_cnt,
                        struct transfer **out, struct dsdn_error *error)
{
    struct transfer *t = NULL;
    int rc = transfer_make(c, nodes, node_cnt, section_cnt * sizeof *t->sections, &t, error);
    if (rc) return rc;
    t->section_cnt = section_cnt;
    struct peer *p = &c->peers[t->holders[0].peer];
    if (p->first)
        p->last->next = t;
    else
        p->first = t;
    p->last = t;
    c->waiting_cnt++;
    transfers_begin(c, p);
    *out = t;
    return 0;
}

static void transfer_remove(struct dsdn_client *c, struct transfer *t)
{
    for (uint32_t i = 0; i < c->transfer_cnt; i++)
        if (c->transfers[i] == t) c->transfers[i--] = c->transfers[--c->transfer_cnt];
    if (c->evidence_of == t) c->evidence_len = 0;
    struct peer *p = &c->peers[t->holders[0].peer];
    p->begun_cnt--;
    if (t->what == CREDIT) p->crediting = false;
    transfers_begin(c, p);
}

int dsdn_client_fetch(struct dsdn_client *c, const struct dsdn_fetch *f, uint64_t now_ms,
                      dsdn_transfer_id *id, struct dsdn_error *error)
{
    struct transfer *t;
    uint32_t end = f->len ? f->offset + f->len : f->size;
    uint32_t size_max = f->leaf_root || f->stripe ? DSDN_CHUNK_LARGE_MAX : DSDN_CHUNK_MAX;
    if (!f->size || f->size > size_max || f->offset >= f->size || end > f->size || end <= f->offset)
        return dsdn_fail(error, DSDN_E_USAGE, "bytes %u to %u of a chunk of %u", f->offset, end, f->size);
    if ((!f->node_cnt && !f->stripe) || f->node_cnt > DSDN_CLIENT_HOLDERS)
        return dsdn_fail(error, DSDN_E_USAGE, "a fetch from %u nodes; 1 to %u", f->node_cnt,
                         DSDN_CLIENT_HOLDERS);
    c->now_ms = now_ms;
    if (f->stripe) return dsdn_client_piece_begin(c, f, id, error);
    int rc = dsdn_client_fetch_begin(c, f, &t, error);
    if (!rc) *id = t->id;
    return rc;
}

int dsdn_client_fetch_begin(struct dsdn_client *c, const struct dsdn_fetch *f, struct transfer **out, struct dsdn_error *error)
{
    struct transfer *t;
    uint32_t end = f->len ? f->offset + f->len : f->size;
    uint32_t first_section = f->offset / DSDN_CHUNK_MAX;
    int rc = transfer_new(c, f->nodes, f->node_cnt, dsdn_sections(end) - first_section, &t, error);
    if (rc) return rc;
    t->what = FETCH;
    t->first_section = first_section;
    t->next_leaf = f->offset / DSDN_LEAF_BYTES;
    t->ready = f->ready;
    t->follows = f->follows;
    t->wants_midstates = f->wants_midstates;
    t->user = f->user;
    t->rootless = !f->leaf_root;
    memcpy(t->chunk, f->chunk, 32);
    if (f->leaf_root) memcpy(t->root, f->leaf_root, 32);
    t->size = f->size;
    t->offset = f->offset;
    t->end = end;
    for (uint32_t i = f->offset / DSDN_LEAF_BYTES; i <= (end - 1) / DSDN_LEAF_BYTES; i++) {
        if (f->have && f->have[i / 8] >> (i % 8) & 1) continue;
        *state_of(t, i) = ITEM_WANTED;
        t->status.leaves++;
    }
    for (uint32_t i = 0; i < t->section_cnt; i++) t->sections[i].state = ITEM_WANTED;
    if (dsdn_leaves(t->size) == 1 && !t->rootless) { /* its root is that of the chunk */
        dsdn_section_make(&t->sections[0].tree, t->size, 0, t->root, NULL);
        t->sections[0].state = ITEM_THERE;
        t->untold = 1;
        if (!t->status.leaves) dsdn_client_finish(c, t, 0);
    }
    *out = t;
    return 0;
}

int dsdn_client_push(struct dsdn_client *c, const struct dsdn_push *p, uint64_t now_ms, dsdn_transfer_id *id,
                     struct dsdn_error *error)
{
    struct transfer *t;
    if (!p->offer.size || p->offer.size > DSDN_CHUNK_LARGE_MAX)
        return dsdn_fail(error, DSDN_E_USAGE, "a chunk of %u bytes; 1 to %u", p->offer.size,
                         DSDN_CHUNK_LARGE_MAX);
    int rc = transfer_new(c, p->node, 1, dsdn_sections(p->offer.size), &t, error);
    if (rc) return rc;
    c->now_ms = now_ms;
    t->what = PUSH;
    t->user = p->user;
    memcpy(t->chunk, p->chunk, 32);
    memcpy(t->object, p->offer.object, 32);
    memcpy(t->content, p->offer.content, 32);
    t->life = p->offer.life;
    t->index = p->offer.index;
    t->size = t->end = p->offer.size;
    t->bytes = p->bytes;
    t->others = p->others;
    t->status.leaves = dsdn_leaves(t->size);
    t->read = p->read;
    if (p->midstates) t->midstates = *p->midstates;
    uint8_t roots[DSDN_SECTIONS_MAX][32];
    dsdn_section_roots(p->offer.hashes, t->status.leaves, roots);
    for (uint32_t i = 0; i < t->section_cnt; i++) {
        dsdn_section_cut(&t->sections[i].tree, t->size, i,
                         p->offer.hashes + i * sizeof t->sections[i].tree.hashes, roots[0]);
        t->sections[i].state = ITEM_WANTED;
    }
    *id = t->id;
    return 0;
}

static int challenges_begin(struct dsdn_client *c, const struct dsdn_fetch *f, const uint8_t random[32],
                            uint32_t cnt, uint64_t now_ms, dsdn_transfer_id *id, struct dsdn_error *error)
{
    struct transfer *t;
    if (!f->size || f->size > DSDN_CHUNK_LARGE_MAX || !f->node_cnt)
        return dsdn_fail(error, DSDN_E_USAGE, "a challenge about %u bytes to %u nodes", f->size, f->node_cnt);
    int rc = transfer_new(c, f->nodes, 1, (cnt - 1) / DSDN_SECTION_LEAVES + 1, &t, error);
    if (rc) return rc;
    c->now_ms = now_ms;
    t->what = CHALLENGE;
    t->user = f->user;
    memcpy(t->chunk, f->chunk, 32);
    memcpy(t->root, f->leaf_root, 32);
    memcpy(t->random, random, 32);
    t->size = t->end = f->size;
    t->status.leaves = cnt;
    for (uint32_t i = 0; i < t->section_cnt; i++) t->sections[i].state = ITEM_THERE;
    for (uint32_t i = 0; i < cnt; i++) *state_of(t, i) = ITEM_WANTED;
    *id = t->id;
    return 0;
}

int dsdn_client_challenge(struct dsdn_client *c, const struct dsdn_fetch *f, const uint8_t random[32],
                          uint64_t now_ms, dsdn_transfer_id *id, struct dsdn_error *error)
{
    return challenges_begin(c, f, random, 1, now_ms, id, error);
}

int dsdn_client_audit(struct dsdn_client *c, const struct dsdn_fetch *f, const uint8_t random[32],
                      uint64_t now_ms, dsdn_transfer_id *id, struct dsdn_error *error)
{
    return challenges_begin(c, f, random, DSDN_CLIENT_AUDIT, now_ms, id, error);
}

int dsdn_client_have(struct dsdn_client *c, const struct dsdn_fetch *f, uint64_t now_ms, dsdn_transfer_id *id,
                     struct dsdn_error *error)
{
    struct transfer *t;
    int rc = transfer_new(c, f->nodes, 1, 0, &t, error);
    if (rc) return rc;
    c->now_ms = now_ms;
    t->what = HAVE;
    t->user = f->user;
    memcpy(t->chunk, f->chunk, 32);
    t->last = ITEM_WANTED;
    *id = t->id;
    return 0;
}

int dsdn_client_hold(struct dsdn_client *c, const struct dsdn_hold_request *hold, uint64_t now_ms, dsdn_transfer_id *id,
                     struct dsdn_error *error)
{
    struct transfer *t;
    int rc = transfer_new(c, hold->node, 1, 0, &t, error);
    if (rc) return rc;
    c->now_ms = now_ms;
    t->what = HOLD;
    t->user = hold->user;
    memcpy(t->chunk, hold->chunk, 32);
    t->held_leaf = hold->leaf;
    t->hold_ms = hold->hold_ms;
    t->last = ITEM_WANTED;
    *id = t->id;
    return 0;
}

/* Starts a transfer of one request, ahead of the line. */
static void begin_at_once(struct dsdn_client *c, struct transfer *t)
{
    t->last = ITEM_WANTED;
    c->peers[t->holders[0].peer].begun_cnt++;
    c->transfers[c->transfer_cnt++] = t;
}

bool dsdn_client_credit_begin(struct dsdn_client *c, uint32_t peer)
{
    struct transfer *t = NULL;
    if (transfer_make(c, c->peers[peer].node, 1, 0, &t, NULL)) return false;
    t->what = CREDIT;
    t->stopped = true;
    begin_at_once(c, t);
    return true;
}

int dsdn_client_tail(struct dsdn_client *c, const struct dsdn_tail_request *request, dsdn_transfer_id *id,
                     struct dsdn_error *error)
{
    struct transfer *t = NULL;
    int rc = transfer_make(c, request->node, 1, request->bytes.len, &t, error);
    if (rc) return rc;
    t->what = TAIL;
    t->others = true;
    t->stopped = request->is_silent;
    t->size = (uint32_t)request->bytes.len;
    memcpy(t->tail, request->ask, sizeof t->tail);
    if (t->size) t->bytes = memcpy(t->sections, request->bytes.bytes, t->size);
    begin_at_once(c, t);
    *id = t->id;
    return 0;
}

void dsdn_client_stop(struct dsdn_client *c, dsdn_transfer_id id)
{
    struct transfer *t = transfer_find(c, id);
    if (!t) {
        dsdn_client_piece_stop(c, id);
        return;
    }
    t->ended = t->stopped = true;
    t->untold = 0;
    if (c->evidence_of == t) c->evidence_len = 0;
}

/* ---- requests ---- */

static bool request_room(struct dsdn_client *c)
{
    return ARRAY_ROOM(c->requests, c->request_cnt, c->request_cap); /* without memory, it is sent later */
}

static void request_add(struct dsdn_client *c, const struct request *r)
{
    c->requests[c->request_cnt++] = *r;
    c->peers[r->peer].request_cnt++;
    if (!carries_leaf(r)) return;
    c->peers[r->peer].under_way++;
    c->leaves_asked++;
}

/* It waits no more. */
static void request_over(struct dsdn_client *c, struct request *r, enum request_state state)
{
    if (r->state == UNDER_WAY) {
        c->peers[r->peer].request_cnt--;
        c->peers[r->peer].under_way -= carries_leaf(r);
    }
    r->state = state;
}

static struct request request_take(struct dsdn_client *c, uint32_t at)
{
    struct request r = c->requests[at];
    request_over(c, &c->requests[at], CANCELLED);
    c->requests[at] = c->requests[--c->request_cnt];
    return r;
}

static uint32_t request_find(const struct dsdn_client *c, uint64_t tag)
{
    uint32_t i = 0;
    while (i < c->request_cnt && (c->requests[i].tag != tag || c->requests[i].state != UNDER_WAY)) i++;
    return i;
}

static void request_name(const struct request *r, char *out, size_t cap)
{
    if (carries_leaf(r))
        snprintf(out, cap, "leaf %u", r->item);
    else
        snprintf(out, cap, "%s", dsdn_frame_kind_name(r->kind));
}

/* ---- input ---- */

/* A request ended without an answer that counts.  `final`: its node is not asked again. */
static void in_vain(struct dsdn_client *c, const struct request *r, bool final, int code, const char *why)
{
    if (!r->transfer && r->epoch == c->peers[r->peer].epoch) {
        c->peers[r->peer].greeted_cnt++;
        dsdn_client_forget(c, r->peer);
    }
    dsdn_client_vain(c, r, final, code, why);
    dsdn_client_again(c, r);
}

void dsdn_client_answer(struct dsdn_client *c, uint64_t tag, const uint8_t *bytes, size_t len,
                        uint64_t now_ms)
{
    uint32_t at = request_find(c, tag);
    struct dsdn_reply a;
    c->now_ms = now_ms;
    if (at == c->request_cnt) return;
    struct request r = request_take(c, at);
    struct peer *p = &c->peers[r.peer];
    if (r.transfer && r.transfer->ended) return;
    if (dsdn_reply_decode(bytes, len, &a, NULL)) {
        in_vain(c, &r, false, DSDN_E_MALFORMED, "its response is malformed");
    } else if (!r.transfer) {
        dsdn_client_greeted(c, &r, &a, bytes);
    } else if (r.epoch != p->epoch) { /* the session was made anew meanwhile */
        dsdn_client_again(c, &r);
    } else if (!dsdn_session_answers(&p->session, &a, bytes)) {
        /* It cannot seal when it does not know the session, say after a restart. */
        bool unknown = a.status == DSDN_STATUS_NO_SESSION;
        dsdn_client_forget(c, r.peer);
        in_vain(c, &r, false, unknown ? DSDN_E_AGAIN : DSDN_E_SIGNATURE,
                a.status ? dsdn_status_text(a.status) : "the MAC of its response is wrong");
    } else if (a.kind != r.kind || a.sequence != r.sequence) {
        in_vain(c, &r, false, DSDN_E_MALFORMED, "it responded to a different request");
    } else if (dsdn_client_judge(c, &r, &a)) {
        r.state = LEAF_CAME;
        r.bytes = a.bytes;
        r.midstates = a.midstates;
        c->requests[c->request_cnt++] = r; /* the place that it had */
    }
}

void dsdn_answer_hash(struct dsdn_view answer, struct dsdn_answer_hash *hash)
{
    struct dsdn_reply a;
    bool has_leaf = !dsdn_reply_decode(answer.bytes, answer.len, &a, NULL) && a.bytes.len == DSDN_LEAF_BYTES;
    hash->leaf = has_leaf ? a.bytes.bytes : NULL;
    if (has_leaf) dsdn_leaf_hash(a.bytes.bytes, a.bytes.len, hash->hash);
}

void dsdn_client_answer_hashed(struct dsdn_client *c, uint64_t tag, struct dsdn_view answer,
                               const struct dsdn_answer_hash *hash, uint64_t now_ms)
{
    c->hashed = *hash;
    dsdn_client_answer(c, tag, answer.bytes, answer.len, now_ms);
    c->hashed.leaf = NULL;
}

void dsdn_client_lost(struct dsdn_client *c, uint64_t tag, const char *why, uint64_t now_ms)
{
    uint32_t at = request_find(c, tag);
    c->now_ms = now_ms;
    if (at == c->request_cnt) return;
    struct request r = request_take(c, at);
    if (!r.transfer || !r.transfer->ended) in_vain(c, &r, false, DSDN_E_IO, why);
}

/* ---- output ---- */

static void expire(struct dsdn_client *c)
{
    for (uint32_t i = 0; i < c->request_cnt; i++) {
        struct request *r = &c->requests[i];
        if (r->state != UNDER_WAY) continue;
        if (r->transfer && r->transfer->ended) {
            request_over(c, r, CANCELLED);
        } else if (c->now_ms >= dsdn_client_patience(c, r)) {
            char what[32], why[WHY];
            request_name(r, what, sizeof what);
            snprintf(why, sizeof why, "no response to %s within %u ms", what,
                     (uint32_t)(c->now_ms - r->sent_ms));
            request_over(c, r, CANCELLED);
            /* Nothing at all came for so long: a greeting will soon tell whether it is there. */
            if (r->transfer && r->epoch == c->peers[r->peer].epoch) dsdn_client_forget(c, r->peer);
            in_vain(c, r, r->transfer && r->transfer->others, DSDN_E_AGAIN, why);
        }
    }
}

/* The part of a leaf that is in the range. */
static void leaf_out(const struct request *r, struct dsdn_client_out *out)
{
    const struct transfer *t = r->transfer;
    uint32_t from = r->item * DSDN_LEAF_BYTES, end = from + (uint32_t)r->bytes.len;
    uint32_t first = from < t->offset ? t->offset : from, last = end > t->end ? t->end : end;
    out->what = DSDN_CLIENT_LEAF;
    out->leaf = r->item;
    out->hash = hash_of(t, r->item);
    out->midstates = r->midstates;
    out->offset = first;
    out->bytes = (struct dsdn_view){r->bytes.bytes + (first - from), last - first};
}

static void about(struct dsdn_client *c, struct dsdn_client_out *out, const struct transfer *t)
{
    c->subject = t;
    out->transfer = t ? t->id : 0;
    out->user = t ? t->user : NULL;
}

/* What came, and what is not wanted any more. */
static bool hand_out(struct dsdn_client *c, struct dsdn_client_out *out)
{
    if (c->evidence_len) {
        about(c, out, c->evidence_of);
        out->what = DSDN_CLIENT_EVIDENCE;
        out->node = c->peers[c->evidence_peer].node;
        out->bytes = (struct dsdn_view){c->evidence, c->evidence_len};
        c->evidence_len = 0;
        return true;
    }
    for (uint32_t i = 0; i < c->transfer_cnt; i++) {
        struct transfer *t = c->transfers[i];
        if (!t->untold) continue;
        const struct dsdn_section *s = &t->sections[__builtin_ctzll(t->untold)].tree;
        t->untold &= t->untold - 1;
        about(c, out, t);
        out->what = DSDN_CLIENT_LEAVES;
        out->leaf = s->number * DSDN_SECTION_LEAVES;
        out->bytes = (struct dsdn_view){s->hashes[0], (size_t)s->leaf_cnt * 32};
        out->path = (struct dsdn_view){s->path[0], (size_t)s->path_cnt * 32};
        return true;
    }
    for (uint32_t i = 0; i < c->request_cnt; i++) {
        if (c->requests[i].state == UNDER_WAY) continue;
        struct request r = request_take(c, i--);
        bool stopped = r.transfer && r.transfer->stopped;
        if (r.state == LEAF_CAME && stopped) continue;
        about(c, out, r.transfer);
        out->tag = r.tag;
        out->node = c->peers[r.peer].node;
        out->what = DSDN_CLIENT_CANCEL;
        if (r.state == LEAF_CAME) leaf_out(&r, out);
        return true;
    }
    return false;
}

static bool done(struct dsdn_client *c, struct dsdn_client_out *out)
{
    for (uint32_t i = 0; i < c->transfer_cnt; i++) {
        struct transfer *t = c->transfers[i];
        if (!t->ended) continue;
        transfer_remove(c, t);
        if (t->stopped) {
            free(t);
            i--;
            continue;
        }
        c->gone = t;
        about(c, out, t);
        out->what = DSDN_CLIENT_DONE;
        out->code = t->code;
        out->declined = t->declined;
        out->error = &t->error;
        out->have = &t->have;
        out->node = c->peers[t->holders[0].peer].node;
        out->bytes = (struct dsdn_view){t->receipt, t->receipt_len};
        if (t->what == TAIL) {
            out->head = (struct dsdn_view){t->tail, DSDN_TAIL_ANSWER_BYTES};
            out->bytes = t->answered;
        }
        return true;
    }
    return false;
}

static void send_out(struct dsdn_client *c, struct request *r, const uint8_t *head, uint32_t len,
                     struct dsdn_view leaf, struct dsdn_client_out *out)
{
    r->tag = ++c->tags;
    r->epoch = c->peers[r->peer].epoch;
    request_add(c, r);
    about(c, out, r->transfer);
    out->what = DSDN_CLIENT_SEND;
    out->tag = r->tag;
    out->node = c->peers[r->peer].node;
    out->head = (struct dsdn_view){head, len};
    out->bytes = leaf;
}

/* No disk is asked for a greeting, so it takes a short time; longer after each that failed, for lines that
 * are full. */
static uint32_t greet_patience(const struct dsdn_client *c, const struct peer *p)
{
    uint32_t ms = (uint32_t)GREET_MS << (p->greeted_cnt < 4 ? p->greeted_cnt : 4);
    return ms < c->answer_ms ? ms : c->answer_ms;
}

/* The first two requests to a node that somebody waits for. */
static bool greet(struct dsdn_client *c, uint32_t at, struct dsdn_client_out *out)
{
    struct peer *p = &c->peers[at];
    struct request r = {.peer = at, .sent_ms = c->now_ms, .deadline_ms = c->now_ms + greet_patience(c, p)};
    if (p->prove_len) {
        r.kind = DSDN_ASK_PROVE;
        send_out(c, &r, p->prove, p->prove_len, (struct dsdn_view){NULL, 0}, out);
        p->prove_len = 0;
        return true;
    }
    if (!p->wanted) return false;
    p->wanted = false;
    if (p->session.state != DSDN_SESSION_NONE || p->pause_ms > c->now_ms) return false;
    uint8_t text[40], seed[32];
    memcpy(text, c->seed, 32);
    dsdn_store64(text + 32, c->seeds++);
    dsdn_tagged("dsdn/transfer/client/1", text, sizeof text, seed);
    r.kind = DSDN_ASK_HELLO;
    uint32_t len = dsdn_session_hello(&p->session, c->genesis, p->node, seed, c->now_ms, c->frame);
    send_out(c, &r, c->frame, len, (struct dsdn_view){NULL, 0}, out);
    return true;
}

static bool work(struct dsdn_client *c, struct dsdn_client_out *out)
{
    for (uint32_t i = 0; i < c->transfer_cnt; i++) {
        struct transfer *t = c->transfers[(c->turn + i) % c->transfer_cnt];
        struct request r;
        struct dsdn_view leaf;
        if (t->ended || !dsdn_client_work(c, t, &r)) continue;
        r.sent_ms = c->now_ms;
        r.deadline_ms = c->now_ms + (r.kind == DSDN_ASK_COMMIT ? c->commit_ms : LINE * c->answer_ms);
        uint32_t len = dsdn_client_write(c, &r, &leaf);
        send_out(c, &r, c->frame, len, leaf, out);
        if (t->what == FETCH) dsdn_client_credit_if_due(c, r.peer);
        c->turn += i + 1; /* the next one is served first */
        return true;
    }
    return false;
}

static bool next_output(struct dsdn_client *c, struct dsdn_client_out *out)
{
    free(c->gone);
    c->gone = NULL;
    *out = (struct dsdn_client_out){.what = DSDN_CLIENT_SEND};
    for (;;) {
        bool ended = false;
        expire(c);
        if (hand_out(c, out) || done(c, out)) return true;
        if (!request_room(c)) return false;
        if (work(c, out)) return true;
        for (uint32_t i = 0; i < c->peer_cnt; i++)
            if (greet(c, i, out)) return true;
        for (uint32_t i = 0; i < c->transfer_cnt; i++) ended |= c->transfers[i]->ended;
        if (!ended) return false; /* else work found that nobody is left to ask */
    }
}

bool dsdn_client_next(struct dsdn_client *c, uint64_t now_ms, struct dsdn_client_out *out)
{
    c->now_ms = now_ms;
    dsdn_client_pieces_free(&c->pieces_gone);
    while (next_output(c, out))
        if (!c->subject || !c->subject->piece || dsdn_client_piece_take(c, c->subject, out)) return true;
    return false;
}

static void sooner(const struct dsdn_client *c, uint64_t ms, uint64_t *due)
{
    if (ms > c->now_ms && ms < *due) *due = ms;
}

uint64_t dsdn_client_due(const struct dsdn_client *c)
{
    uint64_t due = UINT64_MAX;
    if (!c->transfer_cnt && !c->request_cnt) return due;
    for (uint32_t i = 0; i < c->request_cnt; i++) {
        const struct request *r = &c->requests[i];
        sooner(c, dsdn_client_patience(c, r), &due);
        sooner(c, r->transfer ? hedge_time(c, r) : r->sent_ms + HEDGE_FIRST_MS, &due);
    }
    for (uint32_t i = 0; i < c->peer_cnt; i++) sooner(c, c->peers[i].pause_ms, &due);
    return due;
}

/* ---- what it is doing ---- */

bool dsdn_client_status(const struct dsdn_client *c, dsdn_transfer_id id, struct dsdn_transfer_status *status)
{
    const struct transfer *t = transfer_find(c, id);
    if (!t || t->ended) return false;
    *status = t->status;
    for (uint32_t i = 0; i < c->request_cnt; i++)
        status->under_way += c->requests[i].transfer == t && c->requests[i].state == UNDER_WAY;
    return true;
}

void dsdn_client_say(const struct dsdn_client *c, dsdn_transfer_id id, uint64_t now_ms, char *out, size_t cap)
{
    const struct transfer *t = transfer_find(c, id);
    const struct request *oldest = NULL;
    char what[32], node[9];
    if (t && t->ended) t = NULL;
    snprintf(out, cap, "%s", t ? "a pause to end" : "nothing");
    for (uint32_t i = 0; t && i < c->request_cnt; i++) {
        const struct request *r = &c->requests[i];
        bool ours = r->transfer == t;
        for (uint32_t j = 0; !r->transfer && j < t->holder_cnt; j++) ours |= t->holders[j].peer == r->peer;
        if (ours && r->state == UNDER_WAY && (!oldest || r->sent_ms < oldest->sent_ms)) oldest = r;
    }
    if (!oldest) return;
    request_name(oldest, what, sizeof what);
    dsdn_hex_encode(c->peers[oldest->peer].node, 4, node);
    snprintf(out, cap, "%s %s node %s, for %u ms, at most %u ms", what,
             t->what == PUSH || !oldest->transfer ? "to" : "from", node, (uint32_t)(now_ms - oldest->sent_ms),
             (uint32_t)(dsdn_client_patience(c, oldest) - oldest->sent_ms));
}
