#include "products/storage/client/files/raw.h"

#include "client/money/rent.h"
#include "roles/amount.h"
#include "roles/dsdn.h"
#include "roles/storage/queries.h"
#include "products/storage/files/make.h"
#include "products/storage/files/seen.h"

#include <stdlib.h>

enum { RETRY_MS = 500, RESEND_MS = 20000, TURN_MS = 200, PUSHES_MAX = 16 };

void client_raw_prepare(struct raw_object *o, struct dsdn_view bytes)
{
    *o = (struct raw_object){.bytes = bytes, .chunk.size = (uint32_t)bytes.len};
    dsdn_sha256(bytes.bytes, bytes.len, o->chunk.content);
    dsdn_leaves_root(o->hashes, dsdn_make_hashes(bytes.bytes, o->chunk.size, o->hashes), o->chunk.leaf_root);
}

static struct dsdn_upload_seen look(const struct dsdn *a, const struct raw_upload *u, const struct raw_object *o)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    struct dsdn_upload_seen seen;
    dsdn_seen_upload(s, dsdn_head(s)->time_ms, a->key.public_key, o->chunk.content, (uint8_t)u->put.copies, &o->chunk, &seen);
    return seen;
}

/* A quote is for one object.  Each further one adds its fees. */
void client_raw_quote(const struct dsdn *a, const struct raw_upload *u, struct quote *q)
{
    struct quote one = {.chunks = 1};
    uint64_t missing = 0;
    *q = (struct quote){.chunks = 1};
    for (size_t i = 0; i < u->cnt; i++) {
        if (look(a, u, &u->objects[i]).declared) continue;
        q->paid += dsdn_rent_size(u->objects[i].chunk.size, 1);
        missing++;
    }
    client_quote_money(a, &u->put, NULL, q);
    client_quote_money(a, &u->put, NULL, &one);
    if (missing)
        q->fee = dsdn_capped_add(q->fee, dsdn_capped_mul(one.fee, missing - 1));
    else if (!u->put.days || !q->pay) /* explicit days also extend the rent of stored objects */
        q->fee = q->pay = 0;
}

/* ---- declaring ---- */

struct declarations {
    struct dsdn_ev_object_declared objects[AGENT_EVENTS_MAX / 2];
    struct dsdn_ev_chunk_declared chunks[AGENT_EVENTS_MAX / 2];
    struct agent_event events[AGENT_EVENTS_MAX];
    uint32_t cnt, event_cnt;
};

static void add_declaration(struct declarations *d, const struct dsdn *a, const struct raw_upload *u, const struct raw_object *o)
{
    const struct dsdn_upload_seen seen = look(a, u, o);
    const struct dsdn_file_chunk *c = &o->chunk;
    if (seen.declared) return;
    d->objects[d->cnt] = (struct dsdn_ev_object_declared){
        .object = c->content, .owner = a->key.public_key, .size = c->size, .chunk_count = 1, .rf = (uint8_t)u->put.copies, .visibility = 1};
    d->chunks[d->cnt] = (struct dsdn_ev_chunk_declared){
        .chunk = c->content, .object = c->content, .size = c->size, .leaf_size = DSDN_LEAF_BYTES, .leaf_root = c->leaf_root};
    if (!seen.object) d->events[d->event_cnt++] = (struct agent_event){dsdn_EVENT_object_declared, &d->objects[d->cnt]};
    d->events[d->event_cnt++] = (struct agent_event){dsdn_EVENT_chunk_declared, &d->chunks[d->cnt++]};
}

static int declare(struct dsdn *a, const struct raw_upload *u, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    for (size_t i = 0; i < u->cnt && !rc;) {
        struct declarations d = {.cnt = 0};
        while (i < u->cnt && d.cnt < AGENT_EVENTS_MAX / 2) add_declaration(&d, a, u, &u->objects[i++]);
        if (d.cnt) rc = agent_do_all(a, d.events, d.event_cnt, error);
    }
    return rc;
}

/* ---- sending ---- */

/* One node gets the bytes, and the others copy them from it.  If it takes them and never reports, they go to the next. */
static void on_pushed(void *self, const struct dsdn_client_out *out)
{
    struct raw_object *o = out->user;
    if (out->what != DSDN_CLIENT_DONE) return;
    --*(uint32_t *)self;
    o->pushing = false;
    o->retry_ms = clock_ticks() + (out->code ? RETRY_MS : RESEND_MS);
}

static int push(struct dsdn *a, struct raw_object *o, const struct dsdn_upload_seen *seen, struct dsdn_error *error)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    const struct dsdn_push push = {.chunk = seen->key,
                                   .node = seen->node[o->attempts++ % (seen->assigned ? seen->assigned : seen->node_cnt)],
                                   .offer = {.object = o->chunk.content,
                                             .content = o->chunk.content,
                                             .life = dsdn_object_at(s, dsdn_query_object(s, a->key.public_key, o->chunk.content))->life,
                                             .size = o->chunk.size,
                                             .hashes = o->hashes},
                                   .bytes = o->bytes.bytes,
                                   .others = seen->node_cnt > 1,
                                   .user = o};
    dsdn_transfer_id id;
    o->pushing = true;
    return dsdn_client_push(a->transfers.client, &push, clock_ticks(), &id, error);
}

/* Starts the transfers that are due, and counts the objects that have a live replica. */
static int push_due(struct dsdn *a, const struct raw_upload *u, uint32_t *pushes, size_t *live, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    *live = 0;
    for (struct raw_object *o = u->objects; o < u->objects + u->cnt && !rc; o++) {
        const struct dsdn_upload_seen seen = look(a, u, o);
        if (!seen.declared) return dsdn_fail(error, DSDN_E_INCOMPLETE, "the log no longer has a matrix that was being stored; run the command again");
        *live += seen.live > 0;
        if (seen.live || o->pushing || !seen.node_cnt || *pushes == PUSHES_MAX || clock_ticks() < o->retry_ms) continue;
        ++*pushes;
        rc = push(a, o, &seen, error);
    }
    return rc;
}

static int send_all(struct dsdn *a, const struct raw_upload *u, struct dsdn_error *error)
{
    uint32_t pushes = 0;
    uint64_t moved_ms = clock_ticks();
    size_t live = 0, before = 0;
    int rc = agent_open_transfers(a, error);
    a->out = on_pushed;
    a->self = &pushes;
    while (!rc && !(rc = push_due(a, u, &pushes, &live, error)) && live < u->cnt) {
        if (live > before) moved_ms = clock_ticks();
        before = live;
        rc = clock_ticks() - moved_ms <= a->timeout_ms
                 ? agent_turn(a, TURN_MS, error)
                 : dsdn_fail(error, DSDN_E_INCOMPLETE, "nodes have stored only %zu of %zu matrices; run the command again to resume", live, u->cnt);
    }
    agent_close_transfers(a);
    a->out = NULL;
    return rc;
}

int client_raw_store(struct dsdn *a, const struct raw_upload *u, struct dsdn_error *error)
{
    struct quote q;
    client_raw_quote(a, u, &q);
    int rc = client_rent_ahead(a, &q, false, error);
    if (!rc) rc = declare(a, u, error);
    return rc ? rc : send_all(a, u, error);
}

/* ---- fetching ---- */

struct fetching {
    uint8_t *bytes;
    uint32_t size; /* that the node reports */
    bool ended;
    struct dsdn_error error;
};

static void on_fetched(void *self, const struct dsdn_client_out *out)
{
    struct fetching *f = self;
    if (out->what == DSDN_CLIENT_LEAF) memcpy(f->bytes + out->offset, out->bytes.bytes, out->bytes.len);
    if (out->what != DSDN_CLIENT_DONE) return;
    f->ended = true;
    if (!out->code && out->have) f->size = out->have->size;
    if (out->code && out->error) f->error = *out->error;
    f->error.code = out->code;
}

/* Without f->bytes it asks only for the size. */
static int transfer(struct dsdn *a, const struct dsdn_fetch *ask, struct fetching *f, struct dsdn_error *error)
{
    dsdn_transfer_id id = 0;
    a->out = on_fetched;
    a->self = f;
    int rc = agent_open_transfers(a, error);
    if (!rc) rc = (f->bytes ? dsdn_client_fetch : dsdn_client_have)(a->transfers.client, ask, clock_ticks(), &id, error);
    bool begun = !rc;
    while (!rc && !f->ended) rc = agent_turn(a, 1000, error);
    a->out = NULL;
    if (begun && !f->ended) dsdn_client_stop(a->transfers.client, id); /* none of it may reach the next transfer */
    return rc;
}

int client_raw_transfer(struct dsdn *a, const struct dsdn_fetch *ask, const char *what, uint8_t **bytes, struct dsdn_error *error)
{
    struct fetching f = {.bytes = *bytes = malloc(ask->size), .error = DSDN_ERROR_INIT};
    if (!f.bytes) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for %s of %u bytes", what, ask->size);
    int rc = transfer(a, ask, &f, error);
    return rc || !f.error.code ? rc : dsdn_fail(error, f.error.code, "%s: %s", what, f.error.message);
}

int client_raw_size(struct dsdn *a, const struct dsdn_fetch *ask, uint32_t *size, struct dsdn_error *error)
{
    struct fetching f = {.error = DSDN_ERROR_INIT};
    int rc = transfer(a, ask, &f, error);
    *size = f.size;
    return rc || !f.error.code ? rc : client_fail(error, &f.error);
}

int client_raw_fetch(struct dsdn *a, const uint8_t chunk[32], const char *what, uint8_t **bytes, struct dsdn_error *error)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    uint8_t nodes[DSDN_CLIENT_HOLDERS][32];
    uint32_t row = dsdn_chunk_find(s, chunk), holders[DSDN_REPLICAS_MAX], live = 0;
    uint32_t cnt = row == DSDN_NO_ROW || dsdn_chunk_to_go(s, row) ? 0 : dsdn_query_replicas(s, row, holders);
    *bytes = NULL;
    for (uint32_t i = 0; i < cnt && live < DSDN_CLIENT_HOLDERS; i++)
        if (dsdn_replica_at(s, dsdn_query_replica(s, row, holders[i]))->state == DSDN_REPLICA_LIVE) memcpy(nodes[live++], dsdn_node_at(s, holders[i])->id, 32);
    if (!live) return dsdn_fail(error, DSDN_E_NOT_FOUND, "%s is no longer stored", what);
    const struct dsdn_row_chunk *c = dsdn_chunk_at(s, row);
    if (c->size > DSDN_CHUNK_MAX) return dsdn_fail(error, DSDN_E_TOO_LARGE, "%s has %u bytes; at most 64 MiB are possible", what, c->size);
    return client_raw_transfer(a, &(struct dsdn_fetch){.chunk = chunk, .leaf_root = c->leaf_root, .size = c->size, .nodes = *nodes, .node_cnt = live}, what,
                               bytes, error);
}
