/* ledger_waiting.c: the open responses, and their passes over their waiters. */
#include "products/ledger/service/waiting_private.h"

#include "net/server/expendable.h"

#include <assert.h>

enum { STEP_BYTES = 32 << 10, WAITERS_A_MS = 256, LATE_PASS_MS = 50 };
/* The work of one turn for the responses without priority.  Waking one costs as much as so many waiters. */
enum { TURN_WAITERS = 512, RESPONSE_WAITERS = 64 };

/* ---- lists ---- */

void waiting_enter(struct waiting_list *list, struct waiting_place *place, struct waiting_request *s)
{
    assert(!place->list);
    *place = (struct waiting_place){.list = list, .owner = s, .previous = list->last};
    *(list->last ? &list->last->next : &list->first) = place;
    list->last = place;
    list->cnt++;
}

void waiting_leave(struct waiting_place *place)
{
    struct waiting_list *list = place->list;
    if (!list) return;
    *(place->previous ? &place->previous->next : &list->first) = place->next;
    *(place->next ? &place->next->previous : &list->last) = place->previous;
    list->cnt--;
    place->list = nullptr;
}

/* What is found moves to the end, where the next search begins. */
struct waiting_request *waiting_find(struct ledger_waiting *all, const char *token)
{
    struct waiting_place *at = token ? all->open.last : nullptr;
    while (at && strcmp(at->owner->token, token) != 0) at = at->previous;
    if (!at) return nullptr;
    waiting_leave(at);
    waiting_enter(&all->open, at, at->owner);
    return at->owner;
}

/* ---- taking turns ---- */

static void get_in_line(struct waiting_request *s)
{
    if (!s->parked.list) waiting_enter(&waiting_of(s)->in_line, &s->parked, s);
    loop_wake(&s->ledger->seq.host.loop);
}

/* False: it is in line for that. */
static bool takes_step(struct waiting_request *s)
{
    const bool may_step = s->has_priority || s->may_step;
    s->may_step = false;
    if (!may_step) get_in_line(s);
    return may_step;
}

void ledger_waiting_admit(struct ledger *l)
{
    struct waiting_list *in_line = &l->waiting.in_line;
    for (size_t work = 0; in_line->first && work < TURN_WAITERS;) {
        struct waiting_request *s = in_line->first->owner;
        work += RESPONSE_WAITERS + waiter_cnt(s);
        waiting_leave(&s->parked);
        s->may_step = true;
        dsdn_request_more(s->request);
    }
    if (in_line->first) loop_wake(&l->seq.host.loop);
}

static void wake(struct waiting_request *s)
{
    s->pass_is_due = true;
    if (s->has_priority)
        dsdn_request_more(s->request);
    else
        get_in_line(s);
}

/* ---- passes ---- */

/* True: it has its last line. */
static bool look_at(struct waiting_request *s, const struct outcomes_view *v, struct waiter *w,
                    uint64_t now_ms, bool takes_bundles)
{
    const struct finding found = waiting_find_fate(s->ledger, v, w);
    const enum fate fate = found.fate;
    if (waiting_write_answer(s, w, &found) || waiting_write_preconfirmation(s, w)) return true;
    if (fate == FATE_OPEN && !takes_bundles && !ledger_preconfirm_holds(s->ledger, w->terms.id))
        waiting_write_refusal(&s->lines, w->terms.id, nullptr, waiting_refusal_of_server(s->ledger));
    else if (now_ms >= w->end_ms || (fate == FATE_OPEN && waiting_is_abandoned(s->ledger, w)))
        waiting_write_no_answer(s, w, fate);
    else
        return false;
    return true;
}

/* Goes on with the pass for a short time.  False: it is not over. */
static bool continue_pass(struct waiting_request *s, const struct outcomes_view *v)
{
    struct waiter *waiters = (void *)s->waiters.bytes;
    const bool takes_bundles = serve_takes_bundles(&s->ledger->seq);
    const uint64_t now_ms = clock_ticks();
    while (s->at < waiter_cnt(s)) {
        struct waiter *w = &waiters[s->at++];
        if (!look_at(s, v, w, now_ms, takes_bundles)) {
            if (w->end_ms < s->wake_ms) s->wake_ms = w->end_ms;
            s->has_late |= w->wants_preconfirmation;
            waiters[s->kept++] = *w;
        }
        if (s->lines.len >= STEP_BYTES || (s->at % CLOCK_EVERY == 0 && clock_ticks() >= now_ms + STEP_MS))
            return false;
    }
    waiting_of(s)->waiter_cnt -= s->at - s->kept;
    s->waiters.len = s->kept * sizeof *waiters;
    s->at = s->kept;
    return true;
}

static bool leaves_early(const struct waiting_request *s, const struct outcomes_view *v,
                         const struct waiter *w, uint64_t now_ms)
{
    struct dsdn_view original;
    return now_ms >= w->early_end_ms || now_ms >= w->end_ms ||
           waiting_preconfirmation(s->ledger, w, nullptr, &original) ||
           (v && waiting_find_fate(s->ledger, v, w).fate != FATE_OPEN);
}

/* Those who leave the short list without a last line go behind the place of the pass, which looks at them
 * next. */
void waiting_pass_early(struct waiting_request *s, const struct outcomes_view *v)
{
    struct waiter *early = (void *)s->early.bytes;
    const uint64_t now_ms = clock_ticks();
    size_t kept = 0;
    for (size_t i = 0; i < early_cnt(s); i++) {
        struct waiter *w = &early[i];
        if (!leaves_early(s, v, w, now_ms)) {
            early[kept++] = *w;
        } else if (s->lines.len < STEP_BYTES && waiting_write_preconfirmation(s, w)) {
            waiting_of(s)->waiter_cnt--;
        } else if (dsdn_buffer_add(&s->waiters, (const uint8_t *)w, sizeof *w, nullptr)) {
            waiting_write_no_answer(s, w, FATE_OPEN);
            waiting_of(s)->waiter_cnt--;
        }
    }
    s->early.len = kept * sizeof *early;
}

/* Asking is much cheaper than waking the response. */
static bool has_early_news(const struct waiting_request *s)
{
    const struct waiter *oldest = (const void *)s->early.bytes;
    return early_cnt(s) > 1 || (early_cnt(s) && leaves_early(s, nullptr, oldest, 0));
}

/* Timeouts of many waiters are gathered, so that the passes take a small part of the time. */
static uint64_t next_pass_ms(const struct waiting_request *s)
{
    const uint64_t least_ms = s->passed_ms + waiter_cnt(s) / WAITERS_A_MS;
    return s->wake_ms > least_ms ? s->wake_ms : least_ms;
}

static void sleep_until_due(struct waiting_request *s)
{
    const struct waiter *oldest = (const void *)s->early.bytes;
    const uint64_t now_ms = clock_ticks();
    uint64_t due_ms = next_pass_ms(s);
    if (early_cnt(s) && oldest->early_end_ms < due_ms) due_ms = oldest->early_end_ms;
    dsdn_request_after(s->request, due_ms > now_ms ? due_ms - now_ms : 0, dsdn_request_more);
}

static void begin_pass(struct waiting_request *s)
{
    s->pass_is_due = s->has_late = false;
    s->at = s->kept = 0;
    s->passed_ms = clock_ticks();
    s->wake_ms = s->passed_ms + HEARTBEAT_MS;
}

static void make_lines(struct waiting_request *s)
{
    const struct outcomes_view v = outcomes_view(s->ledger->outcomes);
    s->pass_is_due |= clock_ticks() >= next_pass_ms(s);
    const bool is_between_passes = s->at == s->kept && s->at == waiter_cnt(s);
    const bool has_work = s->pass_is_due || s->at != s->kept || waiter_cnt(s) - s->at > RESPONSE_WAITERS;
    const bool steps = !has_work || takes_step(s), begins_pass = steps && s->pass_is_due && is_between_passes;
    if (begins_pass) begin_pass(s);
    if (begins_pass || s->told_next != dsdn_head(v.state)->sequence || s->told_final != v.final) {
        waiting_begin_stamp(s, "state", &v);
        waiting_end_line(&s->lines);
    }
    waiting_pass_early(s, begins_pass ? &v : nullptr);
    if (!steps) return;
    const bool is_over = continue_pass(s, &v);
    if (is_over && !waiter_cnt(s) && !early_cnt(s)) {
        waiting_write_end(&s->lines);
        s->has_ended = true;
        waiting_close(s);
    } else if (is_over && !s->pass_is_due) {
        sleep_until_due(s);
    } else {
        dsdn_request_after(s->request, 0, dsdn_request_more);
    }
}

static ssize_t read_lines(struct dsdn_request *r, uint64_t at, char *out, size_t cap)
{
    struct waiting_request *s = r->state;
    (void)at;
    if (s->sent == s->lines.len && !s->lines.failed) {
        if (s->has_ended) return DSDN_STREAM_END;
        dsdn_text_free(&s->lines);
        dsdn_text_init(&s->lines, LINES_MAX, 0);
        s->sent = 0;
        make_lines(s);
    }
    if (s->lines.failed) return DSDN_STREAM_BREAK;
    const size_t len = s->lines.len - s->sent < cap ? s->lines.len - s->sent : cap;
    if (len) memcpy(out, s->lines.bytes + s->sent, len);
    s->sent += len;
    return len ? (ssize_t)len : DSDN_STREAM_WAIT;
}

/* ---- opening and closing ---- */

/* Subscribers may have half of the connections, waiting requests a quarter, and those of priority keys
 * another sixteenth. */
bool waiting_has_room(const struct waiting_request *s)
{
    const uint32_t connections = dsdn_server_stats(s->request->server).connections_max;
    return waiting_of(s)->open.cnt < connections / 4 + (s->has_priority ? connections / 16 : 0);
}

void waiting_open(struct waiting_request *s)
{
    waiting_enter(&waiting_of(s)->open, &s->open, s);
    s->passed_ms = clock_ticks();
    s->wake_ms = s->passed_ms + HEARTBEAT_MS;
    dsdn_answer_header(s->request, "X-Accel-Buffering", "no"); /* nginx would collect the lines */
    dsdn_answer_stream(s->request, 200, "application/x-ndjson", DSDN_STREAM_OPEN, read_lines);
}

/* The requests that it holds are skipped when their time is over. */
void waiting_close(struct waiting_request *s)
{
    waiting_leave(&s->open);
    waiting_leave(&s->parked);
    while (s->held.first) waiting_leave(s->held.first);
    dsdn_request_expendable(s->request, true);
}

/* They are behind the place of the pass, so the response looks at them next. */
bool waiting_hand_over(struct waiting_request *s, struct waiting_request *open)
{
    if (dsdn_buffer_reserve(&open->early, open->early.len + s->early.len, nullptr) ||
        dsdn_buffer_add(&open->waiters, s->waiters.bytes, s->waiters.len, nullptr))
        return false;
    (void)dsdn_buffer_add(&open->early, s->early.bytes, s->early.len, nullptr); /* there is room */
    open->has_priority |= s->has_priority;
    if (s->waiters.len || s->early.len) dsdn_request_more(open->request);
    dsdn_buffer_free(&s->waiters);
    dsdn_buffer_free(&s->early);
    return true;
}

/* ---- news ---- */

void ledger_waiting_turn(struct ledger *l)
{
    struct ledger_waiting *all = &l->waiting;
    if (!all->open.cnt) return;
    const struct outcomes_view v = outcomes_view(l->outcomes);
    const struct waiting_facts was = all->facts, is = {dsdn_head(v.state)->sequence,
                                                       v.included,
                                                       v.final,
                                                       l->seq.host.log.rollbacks,
                                                       outcomes_are_complete(v.outcomes),
                                                       serve_takes_bundles(&l->seq),
                                                       ledger_staleness(l) != nullptr};
    if (is.next == was.next && is.included == was.included && is.final == was.final &&
        is.rollbacks == was.rollbacks && is.is_indexed == was.is_indexed &&
        is.takes_bundles == was.takes_bundles && is.is_stale == was.is_stale)
        return;
    all->facts = is;
    for (const struct waiting_place *at = all->open.first; at; at = at->next) wake(at->owner);
}

/* Without priority, the late passes of all responses together get a bounded share of the time. */
void ledger_waiting_preconfirmed(struct ledger *l)
{
    struct ledger_waiting *all = &l->waiting;
    waiting_end_lingering(all);
    const uint64_t crowd_ms = all->open.cnt + all->waiter_cnt / RESPONSE_WAITERS;
    for (const struct waiting_place *at = all->open.first; at; at = at->next) {
        struct waiting_request *s = at->owner;
        const uint64_t due_ms = s->passed_ms + LATE_PASS_MS + (s->has_priority ? 0 : crowd_ms);
        const bool is_sooner = s->has_late && due_ms < s->wake_ms;
        if (is_sooner) s->wake_ms = due_ms;
        if (is_sooner || has_early_news(s)) dsdn_request_more(s->request);
    }
}
