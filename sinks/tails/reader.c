/* reader.c: fences a tail, and reads it from whichever node has the next record.
 *
 * A fenced node's end never moves.  A safe record is on two nodes, so the reader may stop at a record that
 * all nodes but one are known to lack.  A node that has lost the tail is not known to lack anything.  The
 * copies are prefixes of one run of bytes, so they never disagree, unless one is damaged. */
#include "sinks/tails/cipher.h"
#include "sinks/tails/network.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>

enum {
    READ_AHEAD = 8, /* requests */
    PAUSE_MS = 500,
    GRACE_MS = 1000, /* for the last node, in case another one was restored from an old copy of its disk */
    PATIENCE_MS = 10000,
};

struct source {
    enum { UNHEARD, FENCED, LOST } state;
    struct tail_call fence;
    bool is_asked, has_failed;
    uint64_t again_ms;
    uint64_t start, end;
    uint64_t damaged_at; /* 1 + the position of a record that is damaged there; 0: none */
    char why[TAIL_WHY_CAP];
};

struct tail_reader {
    const struct tail_network *network;
    struct tail_cipher cipher;
    struct tail_place place;
    struct source sources[TAIL_NODES];
    bool accepts_loss, only_looks, has_begun, has_delivered, has_ended;
    uint64_t begun_ms, progress_ms, now_ms;

    uint64_t position;     /* of the next record ... */
    uint64_t needed;       /* ... and its end, or that of its head until that has been read */
    struct source *source; /* of the buffer and the calls; may be NULL */
    struct dsdn_buffer buffer;
    size_t used;                        /* the bytes of the buffer that lie before `position` */
    uint64_t requested;                 /* the end of what the calls ask for */
    struct tail_call calls[READ_AHEAD]; /* a ring */
    uint32_t first, call_cnt;
};

struct tail_reader *tail_reader_open(const struct tail_network *network, const uint8_t secret[32],
                                     const struct tail_place *place)
{
    assert(place->node_cnt >= TAIL_QUORUM && place->node_cnt <= TAIL_NODES);
    struct tail_reader *r = calloc(1, sizeof *r);
    if (!r) return NULL;
    r->network = network;
    r->place = *place;
    r->needed = TAIL_RECORD_HEAD;
    tail_cipher_init(&r->cipher, secret, place->id);
    return r;
}

static void end_call(struct tail_reader *r, struct tail_call *call)
{
    r->network->cancel(r->network->self, call);
    dsdn_buffer_free(&call->bytes);
}

static void begin_call(struct tail_reader *r, struct tail_call *call, const struct source *s,
                       struct tail_ask ask)
{
    *call = (struct tail_call){.ask = ask};
    memcpy(call->node, r->place.nodes[s - r->sources], 32);
    memcpy(call->ask.id, r->place.id, TAIL_ID_BYTES);
    r->network->begin(r->network->self, call, (struct dsdn_view){});
}

/* The buffer never mixes two nodes, so damage is blamed on the right one. */
static void switch_source(struct tail_reader *r, struct source *s)
{
    for (; r->call_cnt; r->call_cnt--, r->first = (r->first + 1) % READ_AHEAD)
        end_call(r, &r->calls[r->first]);
    r->source = s;
    r->buffer.len = r->used = 0;
    r->requested = r->position;
}

void tail_reader_close(struct tail_reader *r)
{
    if (!r) return;
    switch_source(r, NULL);
    for (uint32_t i = 0; i < r->place.node_cnt; i++)
        if (r->sources[i].is_asked) end_call(r, &r->sources[i].fence);
    tail_cipher_wipe(&r->cipher);
    dsdn_buffer_free(&r->buffer);
    free(r);
}

void tail_reader_accept_loss(struct tail_reader *r)
{
    r->accepts_loss = true;
}

void tail_reader_only_look(struct tail_reader *r)
{
    r->only_looks = true;
}

static void note_failure(struct tail_reader *r, struct source *s, const char *why)
{
    (void)snprintf(s->why, sizeof s->why, "%s", why);
    s->has_failed = true;
    s->again_ms = r->now_ms + PAUSE_MS;
    if (s == r->source) switch_source(r, NULL);
}

/* The source is still asked for later records, since the copies may be damaged in different places. */
static void note_damage(struct tail_reader *r, const char *why)
{
    struct source *s = r->source;
    note_failure(r, s, why);
    s->damaged_at = r->position + 1;
    s->again_ms = 0;
}

/* ---- fences ---- */

static void take_fence(struct tail_reader *r, struct source *s)
{
    const struct tail_answer *answer = &s->fence.answer;
    if (s->fence.code || answer->result != (r->only_looks ? TAIL_GAP : TAIL_DONE)) {
        if (!s->fence.code && answer->result == TAIL_ABSENT) s->state = LOST;
        note_failure(r, s, tail_call_why(&s->fence));
    } else if (!tail_start_is_genuine(&r->cipher, &answer->start)) {
        s->state = LOST;
        note_failure(r, s, "it claims a trim that the writer never made");
    } else {
        *s = (struct source){.state = FENCED, .start = answer->start.position, .end = answer->end};
        r->progress_ms = r->now_ms;
    }
}

static void step_fence(struct tail_reader *r, struct source *s)
{
    if (s->state != UNHEARD) return;
    if (!s->is_asked && r->now_ms >= s->again_ms) {
        s->is_asked = true;
        /* A read beyond any end is answered with the same range, and changes nothing. */
        begin_call(r, &s->fence, s,
                   r->only_looks ? (struct tail_ask){.action = TAIL_READ, .position = TAIL_POSITION_MAX}
                                 : (struct tail_ask){.action = TAIL_FENCE});
    }
    if (!s->is_asked || s->fence.code == DSDN_E_AGAIN) return;
    s->is_asked = false;
    dsdn_buffer_free(&s->fence.bytes);
    take_fence(r, s);
}

/* ---- bytes ---- */

static void move_to(struct tail_reader *r, uint64_t position)
{
    r->position = position;
    r->needed = position + TAIL_RECORD_HEAD;
}

static bool has_next_record(const struct tail_reader *r, const struct source *s)
{
    return s->state == FENCED && s->start <= r->position && s->end >= r->needed &&
           s->damaged_at != r->position + 1;
}

/* Prefers a node that has not failed, and then the longest copy. */
static struct source *choose_source(struct tail_reader *r)
{
    struct source *best = NULL;
    for (struct source *s = r->sources; s < r->sources + r->place.node_cnt; s++) {
        if (!has_next_record(r, s) || r->now_ms < s->again_ms) continue;
        if (!best || (s->has_failed == best->has_failed ? s->end > best->end : best->has_failed)) best = s;
    }
    return best;
}

/* Nobody needs what any node has trimmed.  A gap is still avoided while there is another way. */
static void skip_trimmed(struct tail_reader *r)
{
    if (r->has_delivered && (r->source || choose_source(r))) return;
    for (const struct source *s = r->sources; s < r->sources + r->place.node_cnt; s++) {
        if (s->state != FENCED || s->start <= r->position) continue;
        move_to(r, s->start);
        switch_source(r, NULL);
    }
}

static void read_ahead(struct tail_reader *r)
{
    while (r->call_cnt < READ_AHEAD && r->requested < r->source->end) {
        struct tail_call *call = &r->calls[(r->first + r->call_cnt++) % READ_AHEAD];
        begin_call(r, call, r->source, (struct tail_ask){.action = TAIL_READ, .position = r->requested});
        r->requested = MIN(r->requested + TAIL_PART_MAX, r->source->end);
    }
}

/* AGAIN: the next answer has not come. */
static int take_part(struct tail_reader *r, struct dsdn_error *error)
{
    read_ahead(r);
    struct tail_call *call = &r->calls[r->first];
    assert(r->call_cnt);
    if (call->code == DSDN_E_AGAIN) return DSDN_E_AGAIN;
    if (call->code || call->answer.result != TAIL_DONE) {
        if (!call->code && call->answer.result == TAIL_ABSENT)
            note_damage(r, tail_call_why(call));
        else
            note_failure(r, r->source, tail_call_why(call));
        return DSDN_OK;
    }
    if (call->bytes.len != MIN(r->source->end - call->ask.position, (uint64_t)TAIL_PART_MAX)) {
        note_failure(r, r->source, "it sends less than it claims to have");
        return DSDN_OK;
    }
    if (r->used) memmove(r->buffer.bytes, r->buffer.bytes + r->used, r->buffer.len -= r->used);
    r->used = 0;
    int rc = dsdn_buffer_add(&r->buffer, call->bytes.bytes, call->bytes.len, error);
    if (rc) return rc;
    dsdn_buffer_free(&call->bytes);
    r->first = (r->first + 1) % READ_AHEAD;
    r->call_cnt--;
    r->progress_ms = r->now_ms;
    return DSDN_OK;
}

/* The buffer reaches to `needed`.  False: that was only the head, or it is damaged. */
static bool open_record(struct tail_reader *r, struct dsdn_view *record)
{
    uint8_t *bytes = r->buffer.bytes + r->used;
    uint32_t len;
    const bool has_len = tail_record_len(&r->cipher, r->position, bytes, &len);
    const uint64_t end = r->position + len + TAIL_RECORD_OVERHEAD;
    if (has_len && r->needed < end) {
        r->needed = end;
        return false;
    }
    if (!has_len || !tail_decrypt(&r->cipher, r->position, bytes, len)) {
        note_damage(r, "its copy is damaged");
        return false;
    }
    *record = (struct dsdn_view){bytes + TAIL_RECORD_HEAD, len};
    r->used += len + TAIL_RECORD_OVERHEAD;
    r->has_delivered = true;
    move_to(r, end);
    return true;
}

/* ---- the end ---- */

static int explain(const struct tail_reader *r, int code, struct dsdn_error *error)
{
    char text[sizeof error->message] = "";
    for (uint32_t i = 0; i < r->place.node_cnt; i++) {
        const struct source *s = &r->sources[i];
        const char *usual = s->state == FENCED ? "it has responded" : "no response yet";
        tail_explain(text, sizeof text, r->place.nodes[i], s->has_failed ? s->why : usual);
    }
    return dsdn_fail(error, code, "the newest writes need %u of these %u nodes: %s", r->place.node_cnt - 1U,
                     r->place.node_cnt, text);
}

static int keep_waiting(const struct tail_reader *r, struct dsdn_error *error)
{
    return explain(r, r->now_ms - r->progress_ms < PATIENCE_MS ? DSDN_E_AGAIN : DSDN_E_IO, error);
}

/* No node serves the next record now.  0: it was never safe. */
static int judge_end(const struct tail_reader *r, struct dsdn_error *error)
{
    const uint32_t quorum = r->place.node_cnt + 1U - TAIL_QUORUM;
    uint32_t lacking = 0;
    uint32_t hopeful = 0;
    uint32_t lost = 0;
    bool awaits_first_answer = false;
    for (const struct source *s = r->sources; s < r->sources + r->place.node_cnt; s++) {
        lacking += s->state == FENCED && s->end < r->needed;
        hopeful += s->state == UNHEARD || has_next_record(r, s);
        lost += s->state == LOST;
        awaits_first_answer |= s->state == UNHEARD && !s->has_failed;
    }
    if (awaits_first_answer && (lacking < quorum || r->now_ms - r->begun_ms < GRACE_MS))
        return keep_waiting(r, error);
    if (lacking >= quorum || r->accepts_loss) return DSDN_OK;
    return hopeful && lost < TAIL_QUORUM ? keep_waiting(r, error) : explain(r, DSDN_E_NOT_FOUND, error);
}

int tail_read(struct tail_reader *r, uint64_t now_ms, struct dsdn_view *record, struct dsdn_error *error)
{
    *record = (struct dsdn_view){};
    r->now_ms = now_ms;
    if (!r->has_begun) r->begun_ms = r->progress_ms = now_ms;
    r->has_begun = true;
    for (uint32_t i = 0; i < r->place.node_cnt; i++) step_fence(r, &r->sources[i]);
    while (!r->has_ended) {
        if (r->source && !has_next_record(r, r->source)) switch_source(r, NULL);
        skip_trimmed(r);
        if (!r->source) switch_source(r, choose_source(r));
        int rc = DSDN_OK;
        if (!r->source) {
            rc = judge_end(r, error);
            r->has_ended = !rc;
        } else if (r->buffer.len - r->used < r->needed - r->position) {
            rc = take_part(r, error);
            if (rc == DSDN_E_AGAIN) return keep_waiting(r, error);
        } else if (open_record(r, record)) {
            return DSDN_OK;
        }
        if (rc) return rc;
    }
    return DSDN_OK;
}
