/* writer.c: sends one run of bytes to each node of a tail, at that node's own pace.
 *
 * For each node, acknowledged <= sent <= end.  After any failure `sent` goes back to `acknowledged`, and a
 * node skips what it already has.  The backlog holds the bytes that some node still lacks.  Records that are
 * appended while a node syncs travel together in its next request.  No write waits for the slowest of three
 * working nodes, so that one gets fewer and larger requests. */
#include "log/array.h"
#include "sinks/tails/cipher.h"
#include "sinks/tails/placing.h"

#include <assert.h>
#include <stdio.h>
#include <sys/param.h>

enum {
    WINDOW = 16,          /* requests under way to one node ... */
    SHORT_WINDOW = 2,     /* ... of which so many may be less than full */
    IDLE_MS = 5000,       /* an empty request then keeps the connection, and reveals a fence or a loss */
    IDLE_MAX_MS = 100000, /* such requests get rarer, since a program may have thousands of idle tails */
    GATHER_MS = 25,       /* between short requests to the slowest node */
    LATE_MS = 2000,
    PAUSE_MS = 50,
    PAUSE_MAX_MS = 2000,
    REPLACE_MS = 60000,
    IDLE_BACKLOG_CAP = 4 << 20,
};

struct member {
    struct tail_call calls[WINDOW]; /* a ring */
    uint64_t floors[WINDOW];        /* `acknowledged` when each began */
    bool is_short[WINDOW];
    uint32_t first, call_cnt;
    uint64_t acknowledged, sent;
    uint64_t told_start;
    uint64_t heard_ms; /* of its last answer, or since when one is awaited */
    uint64_t sent_ms;  /* of its last request with bytes */
    uint64_t took_ms;  /* for which its last answer was awaited */
    bool is_lost;
    bool is_over_limit; /* a new tail would meet the same limit */
    uint32_t pause_ms;  /* not 0: its last request has failed ... */
    uint64_t failed_ms; /* ... as all have since this time */
    uint64_t again_ms;
    char why[TAIL_WHY_CAP];
};

struct tail_writer {
    struct tail_writer_options options;
    struct tail_cipher cipher;
    struct tail_placing placing;
    struct member members[TAIL_NODES];
    struct tail_start start;
    uint64_t end, synced;
    struct dsdn_buffer backlog; /* the last bytes before `end` ... */
    uint64_t kept;              /* ... which are of use from this position on */
    bool is_fenced;
    uint64_t now_ms, appended_ms;
};

struct tail_writer *tail_writer_open(const struct tail_writer_options *options)
{
    struct tail_writer *w = calloc(1, sizeof *w);
    if (!w) return NULL;
    w->options = *options;
    w->placing.options = &w->options;
    tail_cipher_init(&w->cipher, options->secret, options->id);
    explicit_bzero(w->options.secret, sizeof w->options.secret);
    return w;
}

static void cancel_calls(struct tail_writer *w, struct member *m)
{
    for (; m->call_cnt; m->call_cnt--, m->first = (m->first + 1) % WINDOW) {
        w->options.network->cancel(w->options.network->self, &m->calls[m->first]);
        dsdn_buffer_free(&m->calls[m->first].bytes);
    }
    m->sent = m->acknowledged;
}

void tail_writer_close(struct tail_writer *w)
{
    if (!w) return;
    tail_placing_end(&w->placing);
    for (uint32_t i = 0; i < TAIL_NODES; i++) cancel_calls(w, &w->members[i]);
    tail_cipher_wipe(&w->cipher);
    dsdn_buffer_free(&w->backlog);
    free(w);
}

const struct tail_place *tail_writer_place(const struct tail_writer *w)
{
    return w->placing.place.node_cnt ? &w->placing.place : NULL;
}

/* ---- the backlog ---- */

static void shorten_backlog(struct tail_writer *w)
{
    uint64_t needed = w->placing.place.node_cnt ? w->end : 0;
    for (uint32_t i = 0; i < w->placing.place.node_cnt; i++)
        if (!w->members[i].is_lost) needed = MIN(needed, w->members[i].acknowledged);
    if (w->end > TAIL_BACKLOG_MAX) needed = MAX(needed, w->end - TAIL_BACKLOG_MAX);
    w->kept = MAX(w->kept, MAX(needed, w->start.position));

    const size_t len = (size_t)(w->end - w->kept);
    assert(len <= w->backlog.len);
    if (len == w->backlog.len || w->backlog.len - len < len / 2)
        return; /* so moving takes linear time in all */
    memmove(w->backlog.bytes, w->backlog.bytes + w->backlog.len - len, len);
    w->backlog.len = len;
    if (!len && w->backlog.cap > IDLE_BACKLOG_CAP) dsdn_buffer_free(&w->backlog);
}

bool tail_append(struct tail_writer *w, struct dsdn_view head, struct dsdn_view body, uint64_t *end)
{
    const size_t len = head.len + body.len;
    assert(len <= TAIL_RECORD_MAX);
    shorten_backlog(w);
    if (!ARRAY_RESERVE(w->backlog.bytes, w->backlog.cap, w->backlog.len + len + TAIL_RECORD_OVERHEAD))
        return false;
    uint8_t *record = w->backlog.bytes + w->backlog.len;
    if (head.len) memcpy(record + TAIL_RECORD_HEAD, head.bytes, head.len);
    if (body.len) memcpy(record + TAIL_RECORD_HEAD + head.len, body.bytes, body.len);
    tail_encrypt(&w->cipher, w->end, record, (uint32_t)len);
    w->appended_ms = w->now_ms;
    w->backlog.len += len + TAIL_RECORD_OVERHEAD;
    *end = w->end += len + TAIL_RECORD_OVERHEAD;
    return true;
}

void tail_trim(struct tail_writer *w, uint64_t end)
{
    assert(end <= w->end);
    if (end > w->start.position) w->start = tail_start_at(&w->cipher, end);
}

uint64_t tail_synced(const struct tail_writer *w)
{
    return w->synced;
}

/* ---- one node ---- */

static uint64_t next_position(const struct tail_writer *w, const struct member *m)
{
    return MAX(m->sent, w->start.position);
}

/* The next bytes for it have left the backlog. */
static bool is_behind(const struct tail_writer *w, const struct member *m)
{
    return next_position(w, m) < w->kept;
}

static void note_failure(struct tail_writer *w, struct member *m, const char *why)
{
    (void)snprintf(m->why, sizeof m->why, "%s", why);
    if (!m->pause_ms) m->failed_ms = w->now_ms;
    m->pause_ms = m->pause_ms ? MIN(2 * m->pause_ms, (uint32_t)PAUSE_MAX_MS) : PAUSE_MS;
    m->again_ms = w->now_ms + m->pause_ms;
    m->told_start = 0;
    cancel_calls(w, m);
}

static void take_answer(struct tail_writer *w, struct member *m, const struct tail_call *call, uint64_t floor)
{
    const enum tail_result result = call->code ? TAIL_DISK_FAILED : call->answer.result;
    const bool has_range = result != TAIL_ABSENT && result != TAIL_DISK_FAILED;
    m->took_ms = w->now_ms - m->heard_ms;
    m->heard_ms = w->now_ms;
    m->is_over_limit = result == TAIL_OWNER_FULL || result == TAIL_NO_LEASE;
    w->is_fenced |= result == TAIL_WAS_FENCED;
    m->is_lost = result == TAIL_ABSENT;
    if (has_range && (call->answer.end < floor || call->answer.end > w->end)) {
        m->is_lost = true;
        note_failure(w, m, "its copy of the tail is not the one that it had synced");
        return;
    }
    if (has_range) m->acknowledged = MAX(m->acknowledged, call->answer.end);
    m->sent = MAX(m->sent, m->acknowledged);
    if (result == TAIL_DONE)
        m->pause_ms = 0;
    else
        note_failure(w, m, tail_call_why(call));
}

static void take_answers(struct tail_writer *w, struct member *m)
{
    while (m->call_cnt && m->calls[m->first].code != DSDN_E_AGAIN) {
        const uint32_t at = m->first;
        m->first = (at + 1) % WINDOW;
        m->call_cnt--;
        dsdn_buffer_free(&m->calls[at].bytes);
        take_answer(w, m, &m->calls[at], m->floors[at]);
    }
}

static uint32_t count_short_calls(const struct member *m)
{
    uint32_t cnt = 0;
    for (uint32_t i = 0; i < m->call_cnt; i++) cnt += m->is_short[(m->first + i) % WINDOW];
    return cnt;
}

static bool is_due(const struct tail_writer *w, const struct member *m, size_t len, bool is_spare)
{
    if (m->is_lost || w->now_ms < m->again_ms) return false;
    if (m->pause_ms) return !m->call_cnt;
    if (len == TAIL_PART_MAX) return m->call_cnt < WINDOW;
    if (len && is_spare && m->sent_ms && w->now_ms - m->sent_ms < GATHER_MS) return false;
    if (len) return m->call_cnt < WINDOW && count_short_calls(m) < SHORT_WINDOW;
    const uint64_t idle_ms = MIN(IDLE_MS + ((w->now_ms - w->appended_ms) / 2), (uint64_t)IDLE_MAX_MS);
    return !m->call_cnt && (m->told_start < w->start.position || w->now_ms - m->heard_ms >= idle_ms);
}

static void send_requests(struct tail_writer *w, struct member *m, const uint8_t node[32], bool is_spare)
{
    for (;;) {
        const uint64_t position = next_position(w, m);
        struct dsdn_view bytes = {
            .len = is_behind(w, m) ? 0 : (size_t)MIN(w->end - position, (uint64_t)TAIL_PART_MAX)};
        if (!is_due(w, m, bytes.len, is_spare)) return;
        if (bytes.len) bytes.bytes = w->backlog.bytes + w->backlog.len - (w->end - position);
        if (bytes.len) m->sent_ms = w->now_ms;
        if (!m->call_cnt) m->heard_ms = w->now_ms;
        const uint32_t at = (m->first + m->call_cnt++) % WINDOW;
        struct tail_call *call = &m->calls[at];
        *call = (struct tail_call){.ask = {.action = TAIL_APPEND, .start = w->start, .position = position}};
        memcpy(call->node, node, 32);
        memcpy(call->ask.id, w->options.id, TAIL_ID_BYTES);
        m->floors[at] = m->acknowledged;
        m->is_short[at] = bytes.len < TAIL_PART_MAX;
        m->sent = position + bytes.len;
        m->told_start = w->start.position;
        w->options.network->begin(w->options.network->self, call, bytes);
    }
}

/* NULL: it takes records. */
static const char *find_trouble(const struct tail_writer *w, const struct member *m)
{
    if (m->pause_ms) return m->why;
    if (m->call_cnt && w->now_ms - m->heard_ms >= LATE_MS) return "it does not respond";
    return is_behind(w, m) ? "it is too far behind" : NULL;
}

/* ---- all nodes ---- */

static uint64_t slowness(const struct tail_writer *w, const struct member *m)
{
    return MAX(m->took_ms, m->call_cnt ? w->now_ms - m->heard_ms : 0);
}

/* The slowest node without which the others make a record safe, or TAIL_NODES. */
static uint32_t find_spare(const struct tail_writer *w)
{
    uint32_t spare = TAIL_NODES;
    if (w->placing.place.node_cnt < TAIL_NODES) return TAIL_NODES;
    for (uint32_t i = 0; i < TAIL_NODES; i++) {
        if (find_trouble(w, &w->members[i])) return TAIL_NODES;
        if (!tail_placing_is_quorum(&w->placing, (i + 1) % TAIL_NODES, (i + 2) % TAIL_NODES)) continue;
        if (spare == TAIL_NODES || slowness(w, &w->members[i]) >= slowness(w, &w->members[spare])) spare = i;
    }
    return spare;
}

void tail_writer_step(struct tail_writer *w, uint64_t now_ms)
{
    const struct tail_place *place = &w->placing.place;
    if (!w->now_ms) w->appended_ms = now_ms;
    w->now_ms = now_ms;
    if (w->is_fenced) return;
    tail_placing_step(&w->placing, now_ms);
    for (uint32_t i = 0; i < place->node_cnt; i++) take_answers(w, &w->members[i]);
    if (w->is_fenced) return;
    for (uint32_t i = 0; i < place->node_cnt; i++) {
        for (uint32_t j = 0; j < i; j++) {
            const struct member *a = &w->members[i];
            const struct member *b = &w->members[j];
            if (a->is_lost || b->is_lost || !tail_placing_is_quorum(&w->placing, i, j)) continue;
            w->synced = MAX(w->synced, MIN(a->acknowledged, b->acknowledged));
        }
    }
    shorten_backlog(w);
    const uint32_t spare = find_spare(w);
    for (uint32_t i = 0; i < place->node_cnt; i++)
        send_requests(w, &w->members[i], place->nodes[i], i == spare);
}

static void describe_placing(const struct tail_placing *p, struct tail_status *status)
{
    status->health = p->has_failed ? TAIL_STALLED : TAIL_CREATING;
    if (!p->has_failed) return;
    dsdn_fail(&status->trouble, DSDN_E_IO, "there are no two nodes%s that keep new writes%s%s",
              p->needs_two_operators ? " of different operators" : "", p->why[0] ? ": " : "", p->why);
}

static void describe_nodes(const struct tail_writer *w, struct tail_status *status)
{
    const struct tail_place *place = &w->placing.place;
    char text[sizeof status->trouble.message] = "";
    bool has_quorum = false;
    status->wants_replacement = w->placing.found_another;
    for (uint32_t i = 0; i < place->node_cnt; i++) {
        const struct member *m = &w->members[i];
        const char *why = find_trouble(w, m);
        if (why) tail_explain(text, sizeof text, place->nodes[i], why);
        if (!why) status->working_nodes++;
        status->wants_replacement |=
            m->is_lost || (m->pause_ms && !m->is_over_limit && w->now_ms - m->failed_ms >= REPLACE_MS);
        for (uint32_t j = 0; !why && j < i; j++)
            has_quorum |= !find_trouble(w, &w->members[j]) && tail_placing_is_quorum(&w->placing, i, j);
    }
    status->health = TAIL_WHOLE;
    if (!text[0]) return;
    status->health = has_quorum ? TAIL_DEGRADED : TAIL_STALLED;
    dsdn_fail(&status->trouble, DSDN_E_IO, "%s", text);
}

void tail_writer_status(const struct tail_writer *w, struct tail_status *status)
{
    *status = (struct tail_status){.kept_bytes = w->end - w->start.position,
                                   .unsynced_bytes = w->end - MAX(w->synced, w->start.position)};
    if (w->is_fenced) {
        status->health = TAIL_FENCED;
        dsdn_fail(&status->trouble, DSDN_E_LOCKED, "%s", tail_result_text(TAIL_WAS_FENCED));
    } else if (w->placing.place.node_cnt) {
        describe_nodes(w, status);
    } else {
        describe_placing(&w->placing, status);
    }
}
