/* checkpoint_exchange.c: the requests of one task.  Each peer has at most one open. */
#include "adapters/p2p/checkpoint_exchange.h"

#include "log/hash.h"

#include <stdlib.h>
#include <zstd.h>

enum { REQUEST_MS = 30000, BUSY_LEAST_MS = 100, SECOND_ASKED_MS = 1000 };

/* It is about the task with the number `task`, and as good as zeroed for any other. */
struct asked_peer {
    uint64_t task;
    bool open, finished;
    uint32_t part;
    uint64_t asked_ms, retry_ms;
};

static struct asked_peer *state_of(const struct checkpoint_exchange *x, const struct swarm_peer *peer)
{
    struct asked_peer *p = swarm_state(peer, &checkpoint_protocol);
    if (p->task != x->task_cnt) *p = (struct asked_peer){.task = x->task_cnt};
    return p;
}

static void finish(struct checkpoint_exchange *x, int code, const char *why)
{
    if (code) dsdn_fail(&x->task->error, code, "%s", why);
    x->task->done = true;
    x->task = NULL;
}

/* ---- asking ---- */

static bool lists(const struct checkpoint_source *source, const struct listed_checkpoint *wanted)
{
    for (const struct listed_checkpoint *c = source->list.items; source->answered && c < source->list.items + source->list.cnt; c++)
        if (c->sequence == wanted->sequence) return c->bytes == wanted->bytes && dsdn_equal32(c->root, wanted->root);
    return false;
}

/* When was this part last requested from a peer that has yet to respond?  0: it was not. */
static uint64_t asked_ms_of(const struct checkpoint_exchange *x, uint32_t part)
{
    uint64_t asked_ms = 0;
    for (const struct swarm_peer *peer = NULL; (peer = swarm_next(x->swarm, peer));) {
        const struct asked_peer *p = state_of(x, peer);
        if (p->open && p->part == part && p->asked_ms > asked_ms) asked_ms = p->asked_ms;
    }
    return asked_ms;
}

/* The first part that nobody was asked for, or else one that a slow peer is holding up. */
static bool choose_part(const struct checkpoint_exchange *x, uint32_t *part)
{
    bool late = false;
    for (uint32_t i = x->missing; i < x->task->bytes->len / 32; i++) {
        if (x->task->have[i]) continue;
        uint64_t asked_ms = asked_ms_of(x, i);
        if (asked_ms && swarm_now(x->swarm) - asked_ms < SECOND_ASKED_MS) continue;
        *part = i;
        if (!asked_ms) return true;
        late = true;
    }
    return late;
}

static void ask(struct checkpoint_exchange *x, struct swarm_peer *peer, struct asked_peer *p)
{
    const struct checkpoint_task *t = x->task;
    uint8_t body[CHECKPOINT_PART_REQUEST];
    size_t len = t->kind == KIND_CHECKPOINTS ? 0 : t->kind == KIND_PART ? CHECKPOINT_PART_REQUEST : CHECKPOINT_PIECE_REQUEST;
    if (p->open || swarm_now(x->swarm) < p->retry_ms || (t->kind == KIND_PART && !choose_part(x, &p->part))) return;
    dsdn_store64(body, t->checkpoint.sequence);
    if (len) dsdn_store32(body + 8, t->kind == KIND_PART ? p->part : (uint32_t)t->bytes->len);
    if (t->kind == KIND_PART) memcpy(body + 12, t->bytes->bytes + 32 * (size_t)p->part, 32);
    p->open = swarm_request(peer, t->kind, (struct dsdn_view){body, len}, REQUEST_MS, x->task_cnt);
    p->asked_ms = swarm_now(x->swarm);
}

static void proceed(struct checkpoint_exchange *x)
{
    const struct checkpoint_task *t = x->task;
    bool waiting = false;
    while (t->kind == KIND_PART && x->missing < t->bytes->len / 32 && t->have[x->missing]) x->missing++;
    if (t->kind == KIND_PART && x->missing == t->bytes->len / 32) {
        finish(x, DSDN_OK, NULL);
        return;
    }
    for (const struct checkpoint_source *s = t->survey->sources; s < t->survey->sources + t->survey->cnt; s++) {
        bool concerned = t->kind == KIND_CHECKPOINTS || s == t->source || (t->kind == KIND_PART && lists(s, &t->checkpoint));
        struct swarm_peer *peer = concerned ? swarm_find_id(x->swarm, s->id) : NULL;
        if (!peer || state_of(x, peer)->finished) continue;
        waiting = true;
        ask(x, peer, state_of(x, peer));
    }
    if (waiting && swarm_now(x->swarm) < x->deadline_ms) return;
    if (t->kind == KIND_CHECKPOINTS)
        finish(x, DSDN_OK, NULL);
    else if (waiting)
        finish(x, DSDN_E_AGAIN, "it was not sent in time");
    else
        finish(x, DSDN_E_IO, t->kind == KIND_PART ? "no peer sends the missing parts" : "the peer did not respond");
}

/* Adds peers that dialled us, or the others, at random until the survey has `end`. */
static void add_sources(struct swarm *s, struct checkpoint_survey *survey, bool outbound, uint32_t end)
{
    uint32_t first = survey->cnt, seen = 0;
    for (const struct swarm_peer *peer = NULL; (peer = swarm_next(s, peer));) {
        if (peer->outbound != outbound) continue;
        uint32_t at = first + (uint32_t)swarm_random(s, ++seen);
        if (survey->cnt < end) survey->sources[survey->cnt++] = survey->sources[at];
        if (at >= end) continue;
        survey->sources[at] = (struct checkpoint_source){.id = peer->id, .address = peer->address, .outbound = outbound};
        memcpy(survey->sources[at].key, peer->key, 32);
    }
}

void checkpoint_start(struct checkpoint_exchange *x, struct checkpoint_task *task)
{
    x->task = task;
    x->task_cnt++;
    if (!task) return;
    x->deadline_ms = swarm_now(x->swarm) + task->timeout_ms;
    x->total = x->missing = 0;
    if (task->kind == KIND_CHECKPOINTS) {
        task->survey->cnt = 0;
        add_sources(x->swarm, task->survey, true, CHECKPOINT_SOURCES - CHECKPOINT_SOURCES_INBOUND);
        add_sources(x->swarm, task->survey, false, task->survey->cnt + CHECKPOINT_SOURCES_INBOUND);
    }
    if (task->kind) {
        proceed(x);
        return;
    }
    struct swarm_peer *peer = swarm_find(x->swarm, task->source->key);
    if (peer) swarm_ban(peer, task->why);
    finish(x, DSDN_OK, NULL);
}

/* ---- responses ---- */

static bool decode_list(struct dsdn_view body, struct checkpoint_list *list)
{
    list->cnt = body.len >= 2 ? dsdn_load16(body.bytes) : UINT16_MAX;
    size_t len = 2 + (size_t)list->cnt * CHECKPOINT_ITEM_LEN;
    list->has_batch = body.len == len + sizeof list->batch;
    if (list->cnt > CHECKPOINT_LIST_MAX || (body.len != len && !list->has_batch)) return false;
    if (list->has_batch) memcpy(list->batch, body.bytes + len, sizeof list->batch);
    for (uint32_t i = 0; i < list->cnt; i++) {
        const uint8_t *at = body.bytes + 2 + (size_t)i * CHECKPOINT_ITEM_LEN;
        struct listed_checkpoint *c = &list->items[i];
        *c = (struct listed_checkpoint){
            .sequence = dsdn_load64(at), .bytes = dsdn_load64(at + 40), .height = dsdn_load64(at + 48), .time_ms = dsdn_load64(at + 56)};
        memcpy(c->root, at + 8, 32);
        if (!c->bytes || c->sequence > INT64_MAX || (i && c->sequence >= c[-1].sequence)) return false;
    }
    return true;
}

static void take_list(struct checkpoint_survey *survey, struct swarm_peer *peer, struct dsdn_view body)
{
    for (struct checkpoint_source *s = survey->sources; s < survey->sources + survey->cnt; s++)
        if (s->id == peer->id && !(s->answered = decode_list(body, &s->list))) swarm_ban(peer, "its list of checkpoints is malformed");
}

/* Declarations can grow meanwhile; what the first response announced is whole. */
static void take_piece(struct checkpoint_exchange *x, struct swarm_peer *peer, struct dsdn_view body)
{
    const struct checkpoint_task *t = x->task;
    uint32_t total = body.len > 4 ? dsdn_load32(body.bytes) : 0;
    if (!x->total) x->total = total;
    if (!total || total < x->total || total > t->bytes_max || (t->kind == KIND_MANIFEST && total != t->bytes_max) ||
        body.len - 4 != checkpoint_part_len(total - t->bytes->len, 0)) {
        const char *why = t->kind == KIND_MANIFEST ? "its manifest has the wrong length" : "its declarations have the wrong length";
        swarm_ban(peer, why);
        finish(x, DSDN_E_MALFORMED, why);
    } else if (dsdn_buffer_add(t->bytes, body.bytes + 4, checkpoint_part_len(x->total - t->bytes->len, 0), NULL)) {
        finish(x, DSDN_E_NO_MEMORY, "no memory for a peer's response");
    } else if (t->bytes->len == x->total) {
        finish(x, DSDN_OK, NULL);
    }
}

/* Decompressing in one pass writes no more than the part's length, whatever the frame claims. */
static void take_part(struct checkpoint_exchange *x, struct swarm_peer *peer, uint32_t index, struct dsdn_view body)
{
    struct checkpoint_task *t = x->task;
    struct dsdn_error why = DSDN_ERROR_INIT;
    size_t len = checkpoint_part_len(t->checkpoint.bytes, index);
    uint8_t hash[32], *part = malloc(len);
    ZSTD_DCtx *context = ZSTD_createDCtx();
    bool whole = part && context && ZSTD_decompressDCtx(context, part, len, body.bytes, body.len) == len;
    if (whole) dsdn_sha256(part, len, hash);
    if (!part || !context)
        finish(x, DSDN_E_NO_MEMORY, "no memory for a part of a checkpoint");
    else if (!whole || !dsdn_equal32(hash, t->bytes->bytes + 32 * (size_t)index))
        swarm_ban(peer, "a part of its checkpoint does not have the hash that was asked for");
    else if (!t->have[index] && t->write(t->self, (uint64_t)index * CHECKPOINT_PART, (struct dsdn_view){part, len}, &why))
        finish(x, why.code, why.message);
    else
        t->have[index] = true;
    ZSTD_freeDCtx(context);
    free(part);
}

static void on_response(void *self, struct swarm_peer *peer, const struct swarm_response *r)
{
    struct checkpoint_exchange *x = self;
    if (!x->task || r->tag != x->task_cnt) return;
    struct asked_peer *p = state_of(x, peer);
    p->open = false;
    if (r->status == SWARM_BUSY) {
        p->retry_ms = swarm_now(x->swarm) + (r->retry_ms > BUSY_LEAST_MS ? r->retry_ms : BUSY_LEAST_MS);
    } else if (r->kind == KIND_CHECKPOINTS) {
        p->finished = true;
        if (r->status == SWARM_OK) take_list(x->task->survey, peer, r->body);
    } else if (r->status == SWARM_NOT_FOUND && r->kind != KIND_PART) {
        finish(x, DSDN_E_NOT_FOUND, "the peer no longer has it");
    } else if (r->status != SWARM_OK) {
        p->finished = true;
    } else if (r->kind == KIND_PART) {
        take_part(x, peer, p->part, r->body);
    } else {
        take_piece(x, peer, r->body);
    }
    if (x->task) proceed(x);
}

static void on_tick(void *self)
{
    struct checkpoint_exchange *x = self;
    checkpoint_hash_some(x);
    if (x->task) proceed(x);
}

static const struct swarm_kind kinds[] = {{KIND_CHECKPOINTS, LANE_BULK, 0, CHECKPOINT_LIST_LEN, true},
                                          {KIND_DECLARATIONS, LANE_BULK, CHECKPOINT_PIECE_REQUEST, 4 + CHECKPOINT_PART, true},
                                          {KIND_MANIFEST, LANE_BULK, CHECKPOINT_PIECE_REQUEST, 4 + CHECKPOINT_PART, true},
                                          {KIND_PART, LANE_BULK, CHECKPOINT_PART_REQUEST, CHECKPOINT_PACKED_MAX, true},
                                          {0, LANE_CONTROL, 0, 0, false}};

const struct swarm_protocol checkpoint_protocol = {
    .kinds = kinds, .peer_size = sizeof(struct asked_peer), .message = checkpoint_serve, .response = on_response, .tick = on_tick};
