/* bucket_transfers.c: gives packs and volumes to nodes, and drives all transfers of a remote. */
#include "products/storage/remote/bucket_remote_private.h"

#include "net/clock.h"
#include "roles/storage/queries.h"
#include "products/storage/files/seen.h"
#include "sinks/transfer/activity.h"

#include <stdlib.h>

enum {
    SMALL_PACK = 1 << 20, /* goes to all its nodes at once, which saves them a turn of the log */
    PAUSE_MS =
        250, /* after all nodes have failed, as they do while they lag behind our log; doubled each time */
    ROUNDS = 7,
    STREAMS = 4, /* chunks of volumes that are sent at once; as many more if they are smaller than those */
    WATCH_MS = 60000, /* a node that takes fewer than WATCH_LEAVES of a volume in this time has to give way to
                         another */
    WATCH_LEAVES = 8,
    STREAM_LEAVES = 20, /* that each stream needs in that time; an assignment allows for 15 */
    NARROW_MS = 600000, /* until more streams are tried again, in case the nodes were slow and not our line */
};

struct pushing {
    struct pushing *next;
    struct remote *remote;
    struct remote_push *push;
    struct attempt {
        uint8_t node[32];
        dsdn_transfer_id id; /* 0: it has ended */
    } attempts[DSDN_UPLOAD_NODES]; /* of this round */
    uint32_t attempt_cnt, running, round;
    bool confirmed;
    bool measured; /* it was streaming when the line was last measured */
    uint32_t size;
    uint32_t watched_leaves; /* that the node had ... */
    uint64_t watched_ms;     /* ... at this time; 0: no other node could take its place */
    uint64_t again_ms;
    struct pace pace;
    dsdn_transfer_id greeting; /* of the node that would take over; 0: there was none */
    uint8_t left[32]; /* the holder before the last trial, which the next round begins with */
    struct dsdn_error why; /* of the last failure */
};

/* ---- pushes ---- */

static void stop_attempts(struct remote *r, struct pushing *p)
{
    for (uint32_t i = 0; i < p->attempt_cnt; i++) {
        if (p->attempts[i].id) dsdn_client_stop(r->options.transfers, p->attempts[i].id);
        p->attempts[i].id = 0;
    }
    p->running = 0;
}

static void release_push(struct remote *r, struct pushing *p)
{
    struct pushing **link = &r->pushes;
    while (*link != p) link = &(*link)->next;
    *link = p->next;
    stop_attempts(r, p);
    if (p->greeting) dsdn_client_stop(r->options.transfers, p->greeting);
    p->push->transfer = NULL;
    free(p);
}

static bool was_tried(const struct pushing *p, const uint8_t node[32])
{
    for (uint32_t i = 0; i < p->attempt_cnt; i++)
        if (dsdn_equal32(p->attempts[i].node, node)) return true;
    return false;
}

/* A session takes four round trips, which the line would spend idle when a slow holder is left.  Any question opens one. */
static void greet_successor(struct remote *r, struct pushing *p, const struct dsdn_upload_seen *seen, const uint8_t *chunk, uint64_t now_ms)
{
    for (uint32_t i = 0; i < seen->node_cnt && !p->greeting; i++) {
        if (was_tried(p, seen->node[i]) || away_avoided(&r->away, dsdn_load64(seen->node[i]), now_ms)) continue;
        const struct dsdn_fetch question = {.chunk = chunk, .nodes = seen->node[i], .node_cnt = 1};
        (void)dsdn_client_have(r->options.transfers, &question, now_ms, &p->greeting, NULL);
    }
}

/* Starts the next attempts of this round.  Nodes that did not answer recently come last. */
static void try_nodes(struct remote *r, struct pushing *p, const struct dsdn_upload_seen *seen, struct dsdn_push *push, uint64_t now_ms)
{
    for (int avoided = 0; avoided <= !p->pace.in_trial && !p->running; avoided++)
        for (uint32_t i = 0; i < seen->node_cnt && p->attempt_cnt < DSDN_UPLOAD_NODES; i++) {
            if (was_tried(p, seen->node[i]) || away_avoided(&r->away, dsdn_load64(seen->node[i]), now_ms) != avoided) continue;
            struct attempt *attempt = &p->attempts[p->attempt_cnt++];
            *attempt = (struct attempt){.id = 0};
            memcpy(attempt->node, seen->node[i], 32);
            push->node = attempt->node;
            push->others = !avoided && seen->node_cnt > 1;
            if (dsdn_client_push(r->options.transfers, push, now_ms, &attempt->id, &p->why)) continue;
            p->running++;
            if (push->offer.size <= SMALL_PACK) continue;
            p->watched_ms = push->read && push->others ? now_ms : 0;
            p->watched_leaves = 0;
            p->pace.since_ms = 0;
            if (p->watched_ms) greet_successor(r, p, seen, push->chunk, now_ms);
            return;
        }
}

static int read_leaf(void *user, uint32_t leaf, const uint8_t **bytes)
{
    const struct pushing *p = user;
    int rc = p->push->read(p->push, leaf, bytes);
    p->remote->line.leaves += !rc;
    return rc;
}

/* Each stream can have a full window of leaves in memory.  A commit's small volume does not wait for a large
 * merge. */
static bool may_stream(const struct remote *r, uint32_t size)
{
    uint32_t all = 0, not_larger = 0;
    for (const struct pushing *p = r->pushes; p; p = p->next) {
        if (!p->push->volume || !p->running) continue;
        all++;
        not_larger += p->size <= size;
    }
    return all < 2 * STREAMS && not_larger < (r->line.narrow_until_ms ? 1 : STREAMS);
}

/* If streams share a slow line, all their assignments expire before any ends.  So all but the oldest wait;
 * their nodes keep what they have. */
static void measure_line(struct remote *r, uint64_t now_ms)
{
    uint32_t streams = 0, passed = 0;
    if (now_ms < r->line.measured_ms + WATCH_MS) return;
    for (const struct pushing *p = r->pushes; p; p = p->next) streams += p->measured && p->running;
    bool crowded = streams > 1 && r->line.leaves < streams * STREAM_LEAVES;
    for (struct pushing *p = r->pushes; p; p = p->next) {
        if (crowded && p->measured && p->running && passed++) {
            stop_attempts(r, p);
            p->attempt_cnt = 0;
        }
        p->measured = p->push->volume && p->running;
    }
    if (crowded) r->line.narrow_until_ms = now_ms + NARROW_MS;
    if (now_ms >= r->line.narrow_until_ms) r->line.narrow_until_ms = 0;
    r->line.measured_ms = now_ms;
    r->line.leaves = 0;
}

/* The transfer client waits for any node that still answers, and a volume could then take days. */
static void drop_slow_node(struct remote *r, struct pushing *p, uint64_t now_ms)
{
    struct attempt *attempt = &p->attempts[p->attempt_cnt - 1];
    struct dsdn_transfer_status status;
    if (!p->watched_ms || now_ms < p->watched_ms + WATCH_MS ||
        !dsdn_client_status(r->options.transfers, attempt->id, &status))
        return;
    bool slow = status.there < status.leaves && status.there < p->watched_leaves + WATCH_LEAVES;
    p->watched_ms = now_ms;
    p->watched_leaves = status.there;
    if (!slow) return;
    stop_attempts(r, p);
    away_note(&r->away, dsdn_load64(attempt->node),
              dsdn_fail(&p->why, DSDN_E_AGAIN, "the nodes take it too slowly"), now_ms);
}

static void compare_holders(struct remote *r, struct pushing *p, uint64_t now_ms)
{
    const struct attempt *attempt = &p->attempts[p->attempt_cnt - 1];
    struct dsdn_transfer_status status;
    if (!p->watched_ms || !dsdn_client_status(r->options.transfers, attempt->id, &status)) return;
    enum pace_advice advice = pace_advise(&p->pace, &r->line.pace, status.there, status.leaves, now_ms);
    const uint64_t silent_ms = dsdn_client_silence_ms(r->options.transfers, attempt->id);
    if (advice == PACE_STAY) advice = pace_advise_on_silence(&p->pace, &r->line.pace, status.there, status.leaves, silent_ms, now_ms);
    if (advice == PACE_STAY) return;
    stop_attempts(r, p);
    p->attempt_cnt = 0;
    if (advice == PACE_GO_BACK) return;
    memcpy(p->left, attempt->node, 32);
    p->attempts[p->attempt_cnt++] = *attempt;
}

static void put_first(struct dsdn_upload_seen *seen, const uint8_t node[32])
{
    for (uint32_t i = 1; i < seen->node_cnt; i++) {
        if (!dsdn_equal32(seen->node[i], node)) continue;
        memcpy(seen->node[i], seen->node[0], 32);
        memcpy(seen->node[0], node, 32);
    }
}

/* AGAIN: it goes on. */
static int advance_push(struct remote *r, struct pushing *p, uint64_t now_ms, struct dsdn_error *error)
{
    const struct dsdn_state *s = remote_state(r);
    const struct remote_push *wanted = p->push;
    struct dsdn_file_chunk chunk;
    struct dsdn_upload_seen seen;
    uint8_t key[32];
    if (p->running) drop_slow_node(r, p, now_ms);
    if (p->running) compare_holders(r, p, now_ms);
    if (p->running || now_ms < p->again_ms) return DSDN_E_AGAIN;
    if (p->confirmed) return DSDN_OK;
    if (wanted->volume && !may_stream(r, p->size)) return DSDN_E_AGAIN;
    const struct remote_label label = remote_label(wanted->pack, wanted->volume);
    uint32_t object = wanted->volume ? remote_volume_row(s, &wanted->bucket, wanted->volume)
                                     : remote_container_row(s, &wanted->bucket, wanted->pack);
    uint32_t index = wanted->volume ? wanted->index : (uint32_t)(wanted->pack % BUCKET_SLOTS);
    if (object == DSDN_NO_ROW || !dsdn_seen_chunk(s, object, index, &chunk, key) || chunk.size != p->size)
        return dsdn_fail(error, DSDN_E_IO, "%s is not declared in the log", label.text);
    const struct dsdn_row_object *o = dsdn_object_at(s, object);
    dsdn_seen_upload(s, dsdn_head(s)->time_ms, wanted->bucket.owner, o->root, o->rf, &chunk, &seen);
    if (seen.live && !seen.assigned) return DSDN_OK;
    struct dsdn_push push = {.chunk = key,
                             .offer = {.object = o->root,
                                       .content = chunk.content,
                                       .life = o->life,
                                       .index = chunk.index,
                                       .size = chunk.size,
                                       .hashes = wanted->hashes},
                             .bytes = wanted->bytes.bytes,
                             .midstates = wanted->midstates,
                             .read = wanted->volume ? read_leaf : NULL,
                             .user = p};
    put_first(&seen, p->left);
    try_nodes(r, p, &seen, &push, now_ms);
    if (!p->running && p->pace.in_trial) {
        pace_cancel_trial(&p->pace, &r->line.pace, now_ms);
        p->attempt_cnt = 0;
        try_nodes(r, p, &seen, &push, now_ms);
    }
    if (p->running) return DSDN_E_AGAIN;
    if (!seen.node_cnt) dsdn_fail(&p->why, DSDN_E_IO, "no node can take it now");
    if (p->round + 1 == ROUNDS)
        return dsdn_fail(error, DSDN_E_IO, "cannot store %s: %s", label.text, p->why.message);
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
    p->remote = r;
    p->push = push;
    p->size = (uint32_t)push->bytes.len;
    struct pushing **last = &r->pushes; /* those that wait start in order */
    while (*last) last = &(*last)->next;
    *last = p;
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
        r->pushed_bytes += p->size;
}

/* ---- all transfers ---- */

bool remote_take(struct remote *r, const struct dsdn_client_out *out)
{
    if (!out->transfer) return false;
    if (remote_tails_take(r, out) || remote_fetches_take(r, out) || remote_checks_take(r, out)) return true;
    for (struct pushing *p = r->pushes; p; p = p->next)
        for (uint32_t i = 0; i < p->attempt_cnt; i++)
            if (p->attempts[i].id == out->transfer) return take_pushed(r, p, &p->attempts[i], out), true;
    return false;
}

void remote_transfers_open(struct remote *r)
{
    remote_fetches_open(r);
    remote_checks_open(r);
    remote_tails_open(r);
    r->calls.push = begin_push;
    r->calls.cancel_push = cancel_push;
}

void remote_transfers_turn(struct remote *r, uint64_t now_ms)
{
    remote_fetches_turn(r, now_ms);
    remote_checks_turn(r, now_ms);
    measure_line(r, now_ms);
    for (struct pushing *p = r->pushes, *next; p; p = next) {
        next = p->next;
        step_push(r, p, now_ms);
    }
}

void remote_transfers_close(struct remote *r)
{
    remote_fetches_close(r);
    remote_checks_close(r);
    while (r->pushes) release_push(r, r->pushes);
}
