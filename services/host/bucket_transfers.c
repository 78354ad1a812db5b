/* bucket_transfers.c: fetches leaves of packs from nodes, and gives packs to nodes. */
#include "services/host/bucket_remote_private.h"

#include "net/clock.h"
#include "roles/storage/queries.h"
#include "sinks/files/seen.h"
#include "sinks/gateway/find.h"

#include <inttypes.h>
#include <stdlib.h>

enum {
    SMALL_PACK = 1 << 20, /* goes to all its nodes at once, which saves them a turn of the log */
    PAUSE_MS = 250,       /* after all nodes have failed, as they do while they lag behind our log; doubled each time */
    ROUNDS = 7,
};

struct fetching {
    struct fetching *next;
    struct remote_fetch *fetch;
    dsdn_transfer_id id;
};

struct pushing {
    struct pushing *next;
    struct remote_push *push;
    struct attempt {
        uint8_t node[32];
        dsdn_transfer_id id; /* 0: it has ended */
    } attempts[DSDN_UPLOAD_NODES]; /* of this round */
    uint32_t attempt_cnt, running, round;
    bool confirmed;
    uint64_t again_ms;
    struct dsdn_error why; /* of the last failure */
};

/* ---- fetches ---- */

static int start_fetch(struct remote *r, const struct remote_fetch *fetch, dsdn_transfer_id *id, struct dsdn_error *error)
{
    const struct dsdn_state *s = remote_state(r);
    uint8_t nodes[DSDN_CLIENT_HOLDERS][32];
    uint32_t row = remote_chunk_row(s, &fetch->bucket, fetch->pack);
    if (row == DSDN_NO_ROW || dsdn_chunk_to_go(s, row)) return dsdn_fail(error, DSDN_E_NOT_FOUND, "the log has no pack %016" PRIx64, fetch->pack);
    const struct dsdn_row_chunk *k = dsdn_chunk_at(s, row);
    uint64_t offset = (uint64_t)fetch->first * DSDN_LEAF_BYTES, len = (uint64_t)fetch->leaf_cnt * DSDN_LEAF_BYTES;
    if (!len || offset >= k->size) return dsdn_fail(error, DSDN_E_IO, "pack %016" PRIx64 " has no leaf %u", fetch->pack, fetch->first);
    const struct dsdn_fetch wanted = {.chunk = k->chunk,
                                      .leaf_root = k->leaf_root,
                                      .size = k->size,
                                      .offset = (uint32_t)offset,
                                      .len = (uint32_t)(len < k->size - offset ? len : k->size - offset),
                                      .nodes = nodes[0],
                                      .node_cnt = dsdn_find_holders(s, row, r->options.zone, nodes)};
    if (!wanted.node_cnt) return dsdn_fail(error, DSDN_E_IO, "no node has pack %016" PRIx64, fetch->pack);
    if (!dsdn_client_fetch(r->options.transfers, &wanted, clock_ticks(), id, error)) return DSDN_OK;
    return error->code = DSDN_E_IO;
}

static void begin_fetch(void *self, struct remote_fetch *fetch)
{
    struct remote *r = self;
    struct fetching *f = calloc(1, sizeof *f);
    fetch->transfer = NULL;
    fetch->code = f ? start_fetch(r, fetch, &f->id, &fetch->error) : dsdn_fail(&fetch->error, DSDN_E_IO, "out of memory for a download");
    if (!f || fetch->code) {
        free(f);
        r->ended = true;
        return;
    }
    f->fetch = fetch;
    f->next = r->fetches;
    fetch->transfer = r->fetches = f;
    fetch->code = DSDN_E_AGAIN;
}

static void release_fetch(struct remote *r, struct fetching *f)
{
    struct fetching **link = &r->fetches;
    while (*link != f) link = &(*link)->next;
    *link = f->next;
    f->fetch->transfer = NULL;
    free(f);
}

static void cancel_fetch(void *self, struct remote_fetch *fetch)
{
    struct remote *r = self;
    struct fetching *f = fetch->transfer;
    if (!f) return;
    dsdn_client_stop(r->options.transfers, f->id);
    release_fetch(r, f);
}

static void take_fetched(struct remote *r, struct fetching *f, const struct dsdn_client_out *out)
{
    struct remote_fetch *fetch = f->fetch;
    if (out->what == DSDN_CLIENT_LEAF) {
        memcpy(fetch->bytes + (out->offset - (size_t)fetch->first * DSDN_LEAF_BYTES), out->bytes.bytes, out->bytes.len);
        r->fetched_bytes += out->bytes.len;
    }
    if (out->what != DSDN_CLIENT_DONE) return;
    fetch->code = out->code ? dsdn_fail(&fetch->error, DSDN_E_IO, "cannot read pack %016" PRIx64 ": %s", fetch->pack, out->error->message) : DSDN_OK;
    r->ended = true;
    release_fetch(r, f);
}

/* ---- pushes ---- */

static void release_push(struct remote *r, struct pushing *p)
{
    struct pushing **link = &r->pushes;
    while (*link != p) link = &(*link)->next;
    *link = p->next;
    for (uint32_t i = 0; i < p->attempt_cnt; i++)
        if (p->attempts[i].id) dsdn_client_stop(r->options.transfers, p->attempts[i].id);
    p->push->transfer = NULL;
    free(p);
}

static bool was_tried(const struct pushing *p, const uint8_t node[32])
{
    for (uint32_t i = 0; i < p->attempt_cnt; i++)
        if (dsdn_equal32(p->attempts[i].node, node)) return true;
    return false;
}

/* Starts the next attempts of this round.  Nodes that did not answer recently come last. */
static void try_nodes(struct remote *r, struct pushing *p, const struct dsdn_upload_seen *seen, struct dsdn_push *push, uint64_t now_ms)
{
    for (int avoided = 0; avoided <= 1 && !p->running; avoided++)
        for (uint32_t i = 0; i < seen->node_cnt && p->attempt_cnt < DSDN_UPLOAD_NODES; i++) {
            if (was_tried(p, seen->node[i]) || away_avoided(&r->away, dsdn_load64(seen->node[i]), now_ms) != avoided) continue;
            struct attempt *attempt = &p->attempts[p->attempt_cnt++];
            *attempt = (struct attempt){.id = 0};
            memcpy(attempt->node, seen->node[i], 32);
            push->node = attempt->node;
            push->others = !avoided && seen->node_cnt > 1;
            if (dsdn_client_push(r->options.transfers, push, now_ms, &attempt->id, &p->why)) continue;
            p->running++;
            if (push->offer.size > SMALL_PACK) return;
        }
}

/* AGAIN: it goes on. */
static int advance_push(struct remote *r, struct pushing *p, uint64_t now_ms, struct dsdn_error *error)
{
    const struct dsdn_state *s = remote_state(r);
    const struct remote_push *wanted = p->push;
    struct dsdn_file_chunk chunk;
    struct dsdn_upload_seen seen;
    uint8_t name[32], key[32];
    if (p->running || now_ms < p->again_ms) return DSDN_E_AGAIN;
    if (p->confirmed) return DSDN_OK;
    bucket_container_name(&wanted->bucket, wanted->pack, name);
    uint32_t container = dsdn_query_object(s, wanted->bucket.owner, name);
    if (container == DSDN_NO_ROW || !dsdn_seen_chunk(s, container, (uint32_t)(wanted->pack % BUCKET_SLOTS), &chunk, key) ||
        chunk.size != wanted->bytes.len)
        return dsdn_fail(error, DSDN_E_IO, "pack %016" PRIx64 " is not declared in the log", wanted->pack);
    const struct dsdn_row_object *o = dsdn_object_at(s, container);
    dsdn_seen_upload(s, dsdn_head(s)->time_ms, wanted->bucket.owner, name, o->rf, &chunk, &seen);
    if (seen.live && !seen.assigned) return DSDN_OK;
    struct dsdn_push push = {
        .chunk = key,
        .offer = {.object = name, .content = chunk.content, .life = o->life, .index = chunk.index, .size = chunk.size, .hashes = wanted->hashes},
        .bytes = wanted->bytes.bytes};
    try_nodes(r, p, &seen, &push, now_ms);
    if (p->running) return DSDN_E_AGAIN;
    if (!seen.node_cnt) dsdn_fail(&p->why, DSDN_E_IO, "no node can take it now");
    if (p->round + 1 == ROUNDS) return dsdn_fail(error, DSDN_E_IO, "cannot store pack %016" PRIx64 ": %s", wanted->pack, p->why.message);
    p->again_ms = now_ms + ((uint64_t)PAUSE_MS << p->round++);
    p->attempt_cnt = 0;
    return DSDN_E_AGAIN;
}

static void step_push(struct remote *r, struct pushing *p, uint64_t now_ms)
{
    p->push->code = advance_push(r, p, now_ms, &p->push->error);
    if (p->push->code == DSDN_E_AGAIN) return;
    r->ended = true;
    release_push(r, p);
}

static void begin_push(void *self, struct remote_push *push)
{
    struct remote *r = self;
    struct pushing *p = push->transfer = calloc(1, sizeof *p);
    if (!p) {
        push->code = dsdn_fail(&push->error, DSDN_E_IO, "out of memory for an upload");
        return;
    }
    p->push = push;
    p->next = r->pushes;
    r->pushes = p;
    step_push(r, p, clock_ticks());
}

static void cancel_push(void *self, struct remote_push *push)
{
    if (push->transfer) release_push(self, push->transfer);
}

static void take_pushed(struct remote *r, struct pushing *p, struct attempt *attempt, const struct dsdn_client_out *out)
{
    if (out->what != DSDN_CLIENT_DONE) return;
    away_note(&r->away, dsdn_load64(attempt->node), out->code, clock_ticks());
    attempt->id = 0;
    p->running--;
    p->confirmed |= !out->code;
    if (out->code)
        p->why = *out->error;
    else
        r->pushed_bytes += p->push->bytes.len;
}

/* ---- both ---- */

bool remote_take(struct remote *r, const struct dsdn_client_out *out)
{
    if (!out->transfer) return false;
    for (struct fetching *f = r->fetches; f; f = f->next)
        if (f->id == out->transfer) return take_fetched(r, f, out), true;
    for (struct pushing *p = r->pushes; p; p = p->next)
        for (uint32_t i = 0; i < p->attempt_cnt; i++)
            if (p->attempts[i].id == out->transfer) return take_pushed(r, p, &p->attempts[i], out), true;
    return false;
}

void remote_transfers_open(struct remote *r)
{
    r->calls.fetch = begin_fetch;
    r->calls.cancel_fetch = cancel_fetch;
    r->calls.push = begin_push;
    r->calls.cancel_push = cancel_push;
}

void remote_transfers_turn(struct remote *r, uint64_t now_ms)
{
    for (struct pushing *p = r->pushes, *next; p; p = next) {
        next = p->next;
        step_push(r, p, now_ms);
    }
}

void remote_transfers_close(struct remote *r)
{
    while (r->fetches) cancel_fetch(r, r->fetches->fetch);
    while (r->pushes) release_push(r, r->pushes);
}
