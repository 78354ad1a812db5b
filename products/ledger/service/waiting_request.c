/* waiting_request.c: a request of POST /transactions, from its arrival to the head of its response. */
#include "products/ledger/service/waiting_private.h"

#include "net/server/expendable.h"
#include "net/server/request_parts.h"
#include "sinks/publish/pool_ledger.h"

#include <assert.h>
#include <sodium.h>
#include <stdlib.h>

enum { WAIT, TIMEOUT, JOIN, PRECONFIRM }; /* parameters of the route */
enum { TIMEOUT_S = 60, TIMEOUT_MAX_S = 3600, NUMBER_DIGITS_MAX = 19, WAITERS_MAX = 1 << 19, EARLY_MS = 1000 };
enum { HOLD_MS = 1000, HELD_MAX = 16, LINGER_MS = 20, LINGERING_MAX = 64, SHARED_KEYS_MAX = 64 };

/* ---- judging ---- */

/* Transactions that the pool has refused cost nothing to make, so they get only half of the room.  Priority
 * keys have that much more. */
static bool add_waiter(struct waiting_request *s, const struct waiter *w, bool is_in_pool)
{
    struct ledger_waiting *all = waiting_of(s);
    const bool has_priority = is_in_pool && dsdn_pool_has_priority(s->ledger->seq.pool, w->terms.author);
    s->has_priority |= has_priority;
    if (!s->timeout_ms || all->waiter_cnt >= (size_t)(WAITERS_MAX / 2) * (1u + is_in_pool + has_priority))
        return false;
    const bool is_early = w->wants_preconfirmation && is_in_pool && ledger_journal(s->ledger);
    if (dsdn_buffer_add(is_early ? &s->early : &s->waiters, (const uint8_t *)w, sizeof *w, nullptr))
        return false;
    all->waiter_cnt++;
    return true;
}

static void note_key(struct waiting_request *s, const uint8_t key[32])
{
    struct dsdn_buffer *shared = &s->shared_keys;
    for (size_t at = 0; at < shared->len; at += 32)
        if (dsdn_equal32(shared->bytes + at, key)) return;
    if (ledger_nonces_note_use(s->ledger, key) && shared->len < (size_t)32 * SHARED_KEYS_MAX)
        (void)dsdn_buffer_add(shared, key, 32, nullptr); /* else a conflict tells the client */
}

/* Whatever the pool says, an answer from the log comes first, and then a preconfirmation.  `refusal` is
 * nullptr if the pool has the transaction. */
static void judge(struct waiting_request *s, const struct dsdn_bundle *bundle, const uint8_t id[32],
                  struct refusal *refusal)
{
    const struct outcomes_view v = outcomes_view(s->ledger->outcomes);
    struct waiter w = {.end_ms = clock_ticks() + s->timeout_ms,
                       .early_end_ms = clock_ticks() + EARLY_MS,
                       .goal = s->goal,
                       .wants_preconfirmation = s->wants_preconfirmation};
    waiting_read_terms(s->ledger, bundle, id, &w);
    if (!refusal && w.has_reference) ledger_nonces_spare(s->ledger, bundle->author, bundle->nonce);
    if (!refusal) note_key(s, bundle->author);
    const struct finding found = waiting_find_fate(s->ledger, &v, &w);
    const enum fate fate = found.fate;
    const bool has_run = fate == FATE_INCLUDED || fate == FATE_FINAL;
    if (has_run && !waiting_has_room_for_changes(s) && add_waiter(s, &w, false))
        return; /* a pass sends its rows */
    if (waiting_write_answer(s, &w, &found)) return;
    if (refusal && waiting_is_promised(s->ledger, &w)) refusal = nullptr;
    if (refusal && fate == FATE_DISPLACED)
        *refusal = (struct refusal){"NONCE_USED", dsdn_pool_answer_text(DSDN_POOL_NONCE_USED), true};
    if (refusal && (fate == FATE_OPEN || fate == FATE_DISPLACED)) {
        waiting_write_refusal(&s->lines, id, &s->judged_cnt, *refusal);
        if (!refusal->waits) return;
    }
    if (add_waiter(s, &w, !refusal) || (s->lines.len < LINES_MAX / 2 && waiting_write_preconfirmation(s, &w)))
        return;
    if (s->timeout_ms)
        waiting_write_no_room(s, &w);
    else
        waiting_write_no_answer(s, &w, fate);
}

static void on_judged(void *self, struct dsdn_view bytes, const uint8_t id[32], enum dsdn_pool_answer answer,
                      const struct dsdn_error *why)
{
    struct waiting_request *s = self;
    struct refusal refusal = {intake_answer_name(answer), why->message,
                              answer == DSDN_POOL_NONCE_USED || answer == DSDN_POOL_NONCE_TAKEN ||
                                  answer == DSDN_POOL_EXPIRED};
    const uint8_t *end = bytes.bytes;
    struct dsdn_bundle bundle;
    s->has_accepted |= answer <= DSDN_POOL_KNOWN;
    if (bytes.len && !dsdn_bundle_next(bytes.bytes, &end, bytes.bytes + bytes.len, &bundle, nullptr) &&
        bundle.kind != DSDN_BUNDLE_AUTHORITY)
        judge(s, &bundle, id, answer <= DSDN_POOL_KNOWN ? nullptr : &refusal);
    else
        waiting_write_refusal(&s->lines, id, &s->judged_cnt, refusal);
    s->judged_cnt++;
}

static bool has_outcome(void *self, struct dsdn_view bytes, const uint8_t id[32])
{
    const struct waiting_request *s = self;
    const struct outcomes_view v = outcomes_view(s->ledger->outcomes);
    const uint8_t *end = bytes.bytes;
    struct dsdn_bundle bundle;
    struct outcome_row row;
    struct waiter w = {};
    if (outcomes_find(&v, id, &row)) return true;
    if (dsdn_bundle_next(bytes.bytes, &end, bytes.bytes + bytes.len, &bundle, nullptr) ||
        bundle.kind == DSDN_BUNDLE_AUTHORITY)
        return false;
    waiting_read_terms(s->ledger, &bundle, id, &w);
    return waiting_is_promised(s->ledger, &w) ||
           (w.has_reference && waiting_find_fate(s->ledger, &v, &w).is_repeated);
}

/* ---- responding ---- */

static struct waiting_request *find_open(const struct waiting_request *s)
{
    return waiting_find(waiting_of(s), s->request->values[JOIN].text);
}

static uint64_t count_lines(const struct dsdn_text *t)
{
    uint64_t cnt = 0;
    for (size_t at = 0; at < t->len; at++) cnt += t->bytes[at] == '\n';
    return cnt;
}

static void write_shared_keys(struct waiting_request *s)
{
    if (!s->shared_keys.len) return;
    dsdn_text_key(&s->lines, "shared");
    dsdn_text_open(&s->lines, '[');
    for (size_t at = 0; at < s->shared_keys.len; at += 32)
        dsdn_text_hex(&s->lines, s->shared_keys.bytes + at, 32);
    dsdn_text_close(&s->lines, ']');
}

/* Puts the head before the lines that are there. */
static void write_head(struct waiting_request *s, const char *token, bool is_joined, bool is_skipped)
{
    const struct outcomes_view v = outcomes_view(s->ledger->outcomes);
    struct dsdn_text first = s->lines;
    dsdn_text_init(&s->lines, LINES_MAX, 0);
    waiting_begin_stamp(s, "head", &v);
    dsdn_text_member_string(&s->lines, "join", token);
    waiting_write_flag(&s->lines, "joined", is_joined);
    waiting_write_flag(&s->lines, "skipped", is_skipped);
    dsdn_text_member_u64(&s->lines, "judged", s->judged_cnt);
    dsdn_text_member_u64(&s->lines, "lines", count_lines(&first));
    write_shared_keys(s);
    waiting_end_line(&s->lines);
    if (first.len) dsdn_text_put(&s->lines, first.bytes, first.len);
    if (first.failed) s->lines.failed = first.failed;
    dsdn_text_free(&first);
    dsdn_request_drop_body(s->request);
}

/* Headers and lines leave in one write.  A client that does not read them cannot keep its connection from
 * others. */
static void answer_whole(struct waiting_request *s)
{
    waiting_write_end(&s->lines);
    dsdn_request_expendable(s->request, !s->has_priority);
    dsdn_answer_text(s->request, 200, "application/x-ndjson", &s->lines);
}

static void turn_away(struct waiting_request *s, struct dsdn_buffer *list)
{
    struct waiter *waiters = (void *)list->bytes;
    const size_t cnt = list->len / sizeof *waiters;
    for (struct waiter *w = waiters; w < waiters + cnt; w++)
        if (s->lines.len >= LINES_MAX / 2 || !waiting_write_preconfirmation(s, w))
            waiting_write_no_room(s, w);
    waiting_of(s)->waiter_cnt -= cnt;
    dsdn_buffer_free(list);
}

static void respond(struct waiting_request *s)
{
    struct waiting_request *open = find_open(s);
    uint8_t random[TOKEN_LEN];
    waiting_pass_early(s, nullptr);
    if (open && waiting_hand_over(s, open)) {
        write_head(s, open->token, true, false);
        answer_whole(s);
        return;
    }
    if (!waiting_has_room(s)) {
        turn_away(s, &s->waiters);
        turn_away(s, &s->early);
    }
    randombytes_buf(random, sizeof random);
    dsdn_hex_encode(random, sizeof random, s->token);
    write_head(s, s->token, false, false);
    if (waiter_cnt(s) || early_cnt(s))
        waiting_open(s);
    else
        answer_whole(s);
}

static void stop_lingering(struct dsdn_request *r)
{
    struct waiting_request *s = r->state;
    if (!s->parked.list || s->parked.list != &waiting_of(s)->lingering) return; /* it has been answered */
    waiting_leave(&s->parked);
    respond(s);
}

void waiting_end_lingering(struct ledger_waiting *all)
{
    for (struct waiting_place *at = all->lingering.first, *next; at; at = next) {
        next = at->next;
        waiting_pass_early(at->owner, nullptr);
        if (!early_cnt(at->owner)) stop_lingering(at->owner->request);
    }
}

/* A client that numbers its requests does not wait for their heads.  So the response may wait for the
 * standby, and bring the preconfirmations itself. */
static bool lingers(struct waiting_request *s)
{
    struct waiting_list *lingering = &waiting_of(s)->lingering;
    if (!s->number || lingering->cnt >= LINGERING_MAX || ledger_no_preconfirmations(s->ledger)) return false;
    waiting_pass_early(s, nullptr);
    if (!early_cnt(s)) return false;
    waiting_enter(lingering, &s->parked, s);
    dsdn_request_after(s->request, LINGER_MS, stop_lingering);
    return true;
}

static void on_done(void *self, const struct dsdn_error *unsynced)
{
    struct waiting_request *s = self;
    s->job = nullptr;
    if (s->has_accepted && unsynced->code)
        dsdn_answer_error(s->request, 503, "UNAVAILABLE", unsynced->message);
    else if (!lingers(s))
        respond(s);
}

/* ---- on a standby ---- */

/* False: no transaction begins there. */
static bool judge_without_pool(struct waiting_request *s)
{
    const struct dsdn_request *r = s->request;
    const uint8_t *at = r->body + s->judged_len;
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct refusal refusal = waiting_refusal_of_server(s->ledger);
    struct dsdn_bundle bundle;
    uint8_t id[32] = {0};
    if (dsdn_bundle_next(r->body, &at, r->body + r->body_len, &bundle, &why)) {
        waiting_write_refusal(&s->lines, id, &s->judged_cnt,
                              (struct refusal){"MALFORMED", why.message, false});
    } else {
        dsdn_bundle_message(s->ledger->seq.genesis.hash, &bundle, id);
        judge(s, &bundle, id, &refusal);
        s->judged_len = (size_t)(at - r->body);
    }
    s->judged_cnt++;
    return !why.code;
}

/* A standby answers from the same log, and refuses what that has not decided. */
static void continue_without_pool(struct dsdn_request *r)
{
    struct waiting_request *s = r->state;
    const uint64_t end_ms = clock_ticks() + STEP_MS;
    while (judge_without_pool(s) && s->judged_len < r->body_len)
        if (s->judged_cnt % CLOCK_EVERY == 0 && clock_ticks() >= end_ms) {
            dsdn_request_after(r, 0, continue_without_pool);
            return;
        }
    respond(s);
}

/* ---- overlapping requests ---- */

static void begin_judging(struct waiting_request *s);
static void follow(struct waiting_request *s, const struct waiting_request *open);

/* The request has been judged or skipped, so those that are held for it have their answer. */
static void pass_on(struct waiting_request *s, bool may_follow)
{
    struct waiting_request *open = s->number ? find_open(s) : nullptr;
    if (!open || s->number <= open->last_number) return;
    open->last_number = s->number;
    open->may_follow = may_follow;
    for (struct waiting_place *at = open->held.first; at;) {
        if (at->owner->after > open->last_number) {
            at = at->next;
            continue;
        }
        follow(at->owner, open);
        at = open->held.first; /* others may have been skipped with it */
    }
}

static void skip(struct waiting_request *s)
{
    waiting_leave(&s->parked);
    s->after = 0;
    pass_on(s, false);
    write_head(s, s->request->values[JOIN].text, true, true);
    answer_whole(s);
}

static void follow(struct waiting_request *s, const struct waiting_request *open)
{
    if (open && open->last_number == s->after && open->may_follow) {
        waiting_leave(&s->parked);
        s->after = 0;
        begin_judging(s);
    } else {
        skip(s);
    }
}

static void stop_holding(struct dsdn_request *r)
{
    struct waiting_request *s = r->state;
    if (s->after) skip(s);
}

static void follow_or_hold(struct waiting_request *s)
{
    struct waiting_request *open = find_open(s);
    if (!open || open->last_number >= s->after || open->held.cnt == HELD_MAX) {
        follow(s, open);
        return;
    }
    waiting_enter(&open->held, &s->parked, s);
    dsdn_request_expendable(s->request, !open->has_priority);
    dsdn_request_after(s->request, HOLD_MS, stop_holding);
}

static void on_judged_all(void *self, bool is_whole)
{
    pass_on(self, is_whole);
}

/* ---- the request ---- */

static void begin_judging(struct waiting_request *s)
{
    static const struct intake_listener listener = {on_judged, on_done, on_judged_all};
    struct dsdn_request *r = s->request;
    struct sequencer *seq = &s->ledger->seq;
    dsdn_request_expendable(r, false);
    if (!serve_takes_bundles(seq)) {
        pass_on(s, false);
        continue_without_pool(r);
        return;
    }
    s->job = intake_submit(&seq->serve.queue, (struct dsdn_view){r->body, r->body_len}, &listener, s);
    if (s->job)
        intake_keep_order(s->job, has_outcome);
    else
        dsdn_answer_error(r, 503, "UNAVAILABLE", "out of memory");
}

static void on_gone(struct dsdn_request *r)
{
    struct waiting_request *s = r->state;
    if (s->job) intake_cancel(s->job);
    waiting_close(s);
    assert(waiting_of(s)->waiter_cnt >= waiter_cnt(s) + early_cnt(s));
    waiting_of(s)->waiter_cnt -= waiter_cnt(s) + early_cnt(s);
    dsdn_buffer_free(&s->waiters);
    dsdn_buffer_free(&s->early);
    dsdn_buffer_free(&s->shared_keys);
    dsdn_text_free(&s->lines);
    free(s);
}

/* The route has no room for more parameters of its own.  False: it is given, but is no number from 1 on. */
static bool read_number(const struct dsdn_request *r, const char *name, uint64_t *number)
{
    const char *text = dsdn_request_query(r, name);
    if (!text) return true;
    const size_t digits = strspn(text, "0123456789");
    *number = strtoull(text, nullptr, 10);
    return !text[digits] && digits <= NUMBER_DIGITS_MAX && *number;
}

static const char *read_order(const struct dsdn_request *r, struct waiting_request *s)
{
    if (!read_number(r, "number", &s->number)) return "number must be a whole number from 1 on";
    if (!read_number(r, "after", &s->after)) return "after must be a whole number from 1 on";
    if (s->after && s->after >= s->number) return "after needs a higher number";
    return s->number && !r->values[JOIN].given ? "number needs join" : nullptr;
}

static const char *read_parameters(const struct dsdn_request *r, struct waiting_request *s)
{
    const char *wait = r->values[WAIT].given ? r->values[WAIT].text : "included";
    const uint64_t timeout_s = r->values[TIMEOUT].given ? r->values[TIMEOUT].number : TIMEOUT_S;
    s->goal = strcmp(wait, "final") == 0          ? GOAL_FINAL
              : strcmp(wait, "preconfirmed") == 0 ? GOAL_PRECONFIRMED
                                                  : GOAL_INCLUDED;
    s->wants_preconfirmation |= s->goal == GOAL_PRECONFIRMED;
    s->timeout_ms = 1000 * timeout_s;
    if (s->goal == GOAL_INCLUDED && strcmp(wait, "included") != 0)
        return "wait must be preconfirmed, included or final";
    return timeout_s > TIMEOUT_MAX_S ? "timeout must be 0 to 3600 seconds" : read_order(r, s);
}

void ledger_serve_transactions(void *self, struct dsdn_request *r)
{
    struct ledger *l = self;
    struct waiting_request *s = ledger_request_state(r, sizeof *s, on_gone);
    if (!s) return;
    *s = (struct waiting_request){.ledger = l, .request = r};
    dsdn_text_init(&s->lines, LINES_MAX, 0);
    if (!ledger_read_flag(r, PRECONFIRM, &s->wants_preconfirmation)) return;
    const char *mistake = read_parameters(r, s);
    if (mistake) {
        dsdn_answer_error(r, 400, "PARAMETER", mistake);
    } else if (!r->body_len) {
        dsdn_answer_error(r, 400, "MALFORMED", "the request contains no transaction");
    } else if (s->after) {
        follow_or_hold(s);
    } else {
        begin_judging(s);
    }
}
