#include "services/ledger/ledger_waiting.h"

#include "log/text/paths.h"
#include "net/request_parts.h"
#include "services/ledger/ledger.h"
#include "statemachine/rejections.h"

#include <assert.h>
#include <sodium.h>
#include <stdlib.h>

enum { WAIT, TIMEOUT, JOIN, PRECONFIRM }; /* parameters of the route */
enum { TIMEOUT_S = 60, TIMEOUT_MAX_S = 3600, HEARTBEAT_MS = 5000, TOKEN_LEN = 16, LINES_MAX = 64 << 20 };
enum { WAITERS_MAX = 1 << 19, STEP_MS = 2, STEP_BYTES = 32 << 10, CLOCK_EVERY = 64, WAITERS_A_MS = 256 };
enum { EARLY_MS = 1000, LATE_PASS_MS = 50 };

enum goal { GOAL_PRECONFIRMED, GOAL_INCLUDED, GOAL_FINAL };

struct waiter {
    struct transaction_terms terms;
    uint64_t end_ms;       /* of its timeout */
    uint64_t early_end_ms; /* it is in the short list until then */
    enum goal goal;
    bool wants_preconfirmation; /* and has not got it */
};

/* A request, and then its response. */
struct waiting_request {
    struct ledger *ledger;
    struct dsdn_request *request;
    struct waiting_request *next, *previous;
    bool is_open;
    char token[2 * TOKEN_LEN + 1];

    /* While the request is judged: */
    struct intake_job *job;
    size_t judged_len; /* of the body, on a server that takes no transactions */
    uint64_t judged_cnt, timeout_ms;
    enum goal goal;
    bool wants_preconfirmation, has_accepted;

    struct dsdn_buffer early; /* the short list of waiters */

    /* A pass has looked at the waiters below `at`, and has moved those that stay below `kept`. */
    struct dsdn_buffer waiters;
    size_t at, kept;
    bool pass_is_due;
    bool has_late;      /* one that stays still wants a preconfirmation */
    uint64_t wake_ms;   /* for the next timeout or heartbeat */
    uint64_t passed_ms; /* when the last pass began */

    struct dsdn_text lines; /* of which `sent` bytes are */
    size_t sent;
    uint64_t told_next, told_final; /* in the last stamp */
    bool has_ended;
};

static struct ledger_waiting *waiting_of(const struct waiting_request *s)
{
    return &s->ledger->waiting;
}

static size_t waiter_cnt(const struct waiting_request *s)
{
    return s->waiters.len / sizeof(struct waiter);
}

static size_t early_cnt(const struct waiting_request *s)
{
    return s->early.len / sizeof(struct waiter);
}

/* ---- lines ---- */

static void begin_line(struct dsdn_text *t, const uint8_t id[32], const char *state)
{
    dsdn_text_open(t, '{');
    dsdn_text_key(t, "id");
    if (dsdn_zero32(id))
        dsdn_text_null(t);
    else
        dsdn_text_hex(t, id, 32);
    dsdn_text_member_string(t, "state", state);
}

static void end_line(struct dsdn_text *t)
{
    dsdn_text_close(t, '}');
    dsdn_text_line(t);
}

static void write_reason(struct dsdn_text *t, const char *code, const char *message)
{
    dsdn_text_member_string(t, "code", code);
    dsdn_text_member_string(t, "message", message);
}

static void write_flag(struct dsdn_text *t, const char *name, bool value)
{
    dsdn_text_key(t, name);
    dsdn_text_bool(t, value);
}

static void write_verdict(struct dsdn_text *t, const uint8_t id[32], const char *state, const char *code,
                          const char *message)
{
    begin_line(t, id, state);
    write_reason(t, code, message);
    end_line(t);
}

/* False: the waiter has no answer yet. */
static bool write_answer(struct waiting_request *s, const struct waiter *w, enum fate fate,
                         const struct outcome_row *row)
{
    struct dsdn_text *t = &s->lines;
    const uint8_t *id = w->terms.id;
    if (fate == FATE_FINAL || (fate == FATE_INCLUDED && w->goal != GOAL_FINAL)) {
        begin_line(t, id, fate == FATE_FINAL ? "final" : "included");
        ledger_write_included(s->ledger, t, row);
        end_line(t);
    } else if (fate == FATE_NEVER_NONCE_USED) {
        write_verdict(t, id, "never", "NONCE_USED",
                      "another transaction has used its nonce, or a much higher one");
    } else if (fate == FATE_NEVER_EXPIRED) {
        write_verdict(t, id, "never", "EXPIRED", "it has expired before it took effect");
    } else if (fate == FATE_UNKNOWN) {
        write_verdict(
            t, id, "unknown", "INDEX_INCOMPLETE",
            "it may have taken effect in a batch that this server does not have; ask another server");
    } else {
        return false;
    }
    return true;
}

/* True: that was the waiter's last line. */
static bool write_preconfirmation(struct waiting_request *s, struct waiter *w)
{
    struct dsdn_text *t = &s->lines;
    struct dsdn_preconfirmation p;
    if (!w->wants_preconfirmation || !ledger_preconfirmation(s->ledger, w->terms.id, &p)) return false;
    struct outcome_row row = {.sequence = p.terms.sequence, .bundle = p.entry.bundle};
    row.rejected_cnt = dsdn_ledger_rejections(p.entry.outcomes, p.entry.outcome_cnt, &row.event);
    if (row.rejected_cnt) row.outcome = p.entry.outcomes[row.event];
    begin_line(t, w->terms.id, "preconfirmed");
    ledger_write_outcome(s->ledger, t, &row);
    write_flag(t, "waits", w->goal != GOAL_PRECONFIRMED);
    dsdn_text_key(t, "preconfirmation");
    dsdn_preconfirmation_write(t, &p);
    end_line(t);
    w->wants_preconfirmation = false;
    return w->goal == GOAL_PRECONFIRMED;
}

static void write_no_answer(struct waiting_request *s, const struct waiter *w, enum fate fate)
{
    if (fate == FATE_REBUILDING) {
        write_verdict(
            &s->lines, w->terms.id, "unknown", "INDEX_INCOMPLETE",
            "it may have taken effect in a batch that this server has not indexed yet; ask again later");
    } else {
        begin_line(&s->lines, w->terms.id, "pending");
        end_line(&s->lines);
    }
}

struct refusal {
    const char *code, *message;
    bool waits;
};

/* The index may be NULL. */
static void write_refusal(struct dsdn_text *t, const uint8_t id[32], const uint64_t *index,
                          struct refusal refusal)
{
    begin_line(t, id, "refused");
    if (index) dsdn_text_member_u64(t, "index", *index);
    write_reason(t, refusal.code, WITHOUT_PATHS(refusal.message));
    if (strstr(refusal.message, "--daily-cost")) write_flag(t, "daily_cost", true);
    write_flag(t, "waits", refusal.waits);
    end_line(t);
}

static struct refusal refusal_of_server(const struct ledger *l)
{
    const enum dsdn_publisher_state state = serve_publisher_state(&l->seq);
    return (struct refusal){dsdn_publisher_state_name(state), dsdn_publisher_state_text(state), false};
}

static void begin_stamp(struct waiting_request *s, struct dsdn_text *t, const char *type,
                        const struct outcomes_view *v)
{
    s->told_next = dsdn_head(v->state)->sequence;
    s->told_final = v->final;
    dsdn_text_open(t, '{');
    dsdn_text_member_string(t, "type", type);
    ledger_write_stamp(s->ledger, t);
}

/* ---- the open response ---- */

static void open_response(struct waiting_request *s)
{
    struct ledger_waiting *all = waiting_of(s);
    s->is_open = true;
    s->next = all->open;
    if (s->next) s->next->previous = s;
    all->open = s;
    all->open_cnt++;
}

static void close_response(struct waiting_request *s)
{
    struct ledger_waiting *all = waiting_of(s);
    if (!s->is_open) return;
    s->is_open = false;
    *(s->previous ? &s->previous->next : &all->open) = s->next;
    if (s->next) s->next->previous = s->previous;
    all->open_cnt--;
}

static void wake(struct dsdn_request *r)
{
    ((struct waiting_request *)r->state)->pass_is_due = true;
    dsdn_request_more(r);
}

/* The pool drops a transaction that crashes the rules, for example.  Its client learns the reason when it
 * submits it again. */
static bool is_abandoned(const struct ledger *l, const struct waiter *w)
{
    const uint64_t now_ms = clock_time();
    struct dsdn_view bytes;
    const uint64_t until_ms = w->terms.valid_until;
    if (ledger_preconfirm_holds(l, w->terms.id)) return false;
    if (until_ms && (now_ms > until_ms || dsdn_head(host_state(&l->seq.host))->time_ms > until_ms))
        return false; /* a final batch will bring "never" */
    return !dsdn_pool_find(l->seq.pool, w->terms.author, w->terms.nonce, now_ms, &bytes);
}

/* True: it has its last line. */
static bool look_at(struct waiting_request *s, const struct outcomes_view *v, struct waiter *w,
                    uint64_t now_ms, bool takes_bundles)
{
    struct outcome_row row;
    const enum fate fate = outcomes_fate(v, &w->terms, &row);
    if (write_answer(s, w, fate, &row) || write_preconfirmation(s, w)) return true;
    if (fate == FATE_OPEN && !takes_bundles && !ledger_preconfirm_holds(s->ledger, w->terms.id))
        write_refusal(&s->lines, w->terms.id, NULL, refusal_of_server(s->ledger));
    else if (now_ms >= w->end_ms || (fate == FATE_OPEN && is_abandoned(s->ledger, w)))
        write_no_answer(s, w, fate);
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

/* Whether the waiter needs the short list no longer.  With a view, it also asks whether the log has answered.
 */
static bool leaves_early(const struct waiting_request *s, const struct outcomes_view *v,
                         const struct waiter *w, uint64_t now_ms)
{
    struct outcome_row row;
    return now_ms >= w->early_end_ms || now_ms >= w->end_ms ||
           ledger_preconfirmation(s->ledger, w->terms.id, NULL) ||
           (v && outcomes_fate(v, &w->terms, &row) != FATE_OPEN);
}

/* Those who leave the short list without a last line go behind the place of the pass, which looks at them
 * next. */
static void pass_early(struct waiting_request *s, const struct outcomes_view *v)
{
    struct waiter *early = (void *)s->early.bytes;
    const uint64_t now_ms = clock_ticks();
    size_t kept = 0;
    for (size_t i = 0; i < early_cnt(s); i++) {
        struct waiter *w = &early[i];
        if (!leaves_early(s, v, w, now_ms)) {
            early[kept++] = *w;
        } else if (s->lines.len < STEP_BYTES && write_preconfirmation(s, w)) {
            waiting_of(s)->waiter_cnt--;
        } else if (dsdn_buffer_add(&s->waiters, (const uint8_t *)w, sizeof *w, NULL)) {
            write_no_answer(s, w, FATE_OPEN);
            waiting_of(s)->waiter_cnt--;
        }
    }
    s->early.len = kept * sizeof *early;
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

static void make_lines(struct waiting_request *s)
{
    const struct outcomes_view v = outcomes_view(s->ledger->outcomes);
    s->pass_is_due |= clock_ticks() >= next_pass_ms(s);
    const bool begins_pass = s->pass_is_due && s->at == waiter_cnt(s) && s->at == s->kept;
    if (begins_pass) {
        s->pass_is_due = s->has_late = false;
        s->at = s->kept = 0;
        s->passed_ms = clock_ticks();
        s->wake_ms = s->passed_ms + HEARTBEAT_MS;
    }
    if (begins_pass || s->told_next != dsdn_head(v.state)->sequence || s->told_final != v.final) {
        begin_stamp(s, &s->lines, "state", &v);
        end_line(&s->lines);
    }
    pass_early(s, begins_pass ? &v : NULL);
    const bool is_over = continue_pass(s, &v);
    if (is_over && !waiter_cnt(s) && !early_cnt(s)) {
        dsdn_text_format(&s->lines, "{\"type\":\"end\"}\n");
        s->has_ended = true;
        close_response(s);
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

void ledger_waiting_turn(struct ledger *l)
{
    struct ledger_waiting *all = &l->waiting;
    if (!all->open) return;
    const struct outcomes_view v = outcomes_view(l->outcomes);
    const struct waiting_facts was = all->facts, is = {dsdn_head(v.state)->sequence,
                                                       v.included,
                                                       v.final,
                                                       l->seq.host.log.rollbacks,
                                                       outcomes_are_complete(v.outcomes),
                                                       serve_takes_bundles(&l->seq),
                                                       ledger_staleness(l) != NULL};
    if (is.next == was.next && is.included == was.included && is.final == was.final &&
        is.rollbacks == was.rollbacks && is.is_indexed == was.is_indexed &&
        is.takes_bundles == was.takes_bundles && is.is_stale == was.is_stale)
        return;
    all->facts = is;
    for (const struct waiting_request *s = all->open; s; s = s->next) wake(s->request);
}

void ledger_waiting_preconfirmed(struct ledger *l)
{
    for (struct waiting_request *s = l->waiting.open; s; s = s->next) {
        const bool is_sooner = s->has_late && s->passed_ms + LATE_PASS_MS < s->wake_ms;
        if (is_sooner) s->wake_ms = s->passed_ms + LATE_PASS_MS;
        if (is_sooner || early_cnt(s)) dsdn_request_more(s->request);
    }
}

/* ---- judging the request ---- */

/* Transactions that the pool has refused cost nothing to make, so they get only half of the room. */
static bool add_waiter(struct waiting_request *s, const struct waiter *w, bool is_in_pool)
{
    struct ledger_waiting *all = waiting_of(s);
    if (!s->timeout_ms || all->waiter_cnt >= (is_in_pool ? WAITERS_MAX : WAITERS_MAX / 2)) return false;
    const bool is_early = w->wants_preconfirmation && is_in_pool && ledger_journal(s->ledger);
    if (dsdn_buffer_add(is_early ? &s->early : &s->waiters, (const uint8_t *)w, sizeof *w, NULL))
        return false;
    all->waiter_cnt++;
    return true;
}

/* Whatever the pool says, an answer from the log comes first, and then a preconfirmation.  `refusal` is NULL
 * if the pool has the transaction. */
static void judge(struct waiting_request *s, const struct dsdn_bundle *bundle, const uint8_t id[32],
                  struct refusal *refusal)
{
    const struct outcomes_view v = outcomes_view(s->ledger->outcomes);
    struct waiter w = {.terms = {.nonce = bundle->nonce, .valid_until = bundle->valid_until},
                       .end_ms = clock_ticks() + s->timeout_ms,
                       .early_end_ms = clock_ticks() + EARLY_MS,
                       .goal = s->goal,
                       .wants_preconfirmation = s->wants_preconfirmation};
    struct outcome_row row;
    memcpy(w.terms.id, id, 32);
    memcpy(w.terms.author, bundle->author, 32);
    const enum fate fate = outcomes_fate(&v, &w.terms, &row);
    if (write_answer(s, &w, fate, &row)) return;
    if (ledger_preconfirm_holds(s->ledger, id)) refusal = NULL;
    if (refusal && fate == FATE_DISPLACED)
        *refusal = (struct refusal){"NONCE_USED", dsdn_pool_answer_text(DSDN_POOL_NONCE_USED), true};
    if (refusal && (fate == FATE_OPEN || fate == FATE_DISPLACED)) {
        write_refusal(&s->lines, id, &s->judged_cnt, *refusal);
        if (!refusal->waits) return;
    }
    if (add_waiter(s, &w, !refusal) || (s->lines.len < LINES_MAX / 2 && write_preconfirmation(s, &w))) return;
    write_no_answer(s, &w, fate);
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
    if (bytes.len && !dsdn_bundle_next(bytes.bytes, &end, bytes.bytes + bytes.len, &bundle, NULL) &&
        bundle.kind != DSDN_BUNDLE_AUTHORITY)
        judge(s, &bundle, id, answer <= DSDN_POOL_KNOWN ? NULL : &refusal);
    else
        write_refusal(&s->lines, id, &s->judged_cnt, refusal);
    s->judged_cnt++;
}

static bool has_outcome(void *self, const uint8_t id[32])
{
    const struct waiting_request *s = self;
    const struct outcomes_view v = outcomes_view(s->ledger->outcomes);
    struct outcome_row row;
    return ledger_preconfirm_holds(s->ledger, id) || outcomes_find(&v, id, &row);
}

static struct waiting_request *find_open(const struct waiting_request *s)
{
    const char *token = s->request->values[JOIN].text;
    struct waiting_request *open = token ? waiting_of(s)->open : NULL;
    while (open && strcmp(open->token, token) != 0) open = open->next;
    return open;
}

/* They are behind the place of the pass, so the response looks at them next. */
static bool hand_over(struct waiting_request *s, struct waiting_request *open)
{
    if (dsdn_buffer_reserve(&open->early, open->early.len + s->early.len, NULL) ||
        dsdn_buffer_add(&open->waiters, s->waiters.bytes, s->waiters.len, NULL))
        return false;
    (void)dsdn_buffer_add(&open->early, s->early.bytes, s->early.len, NULL); /* there is room */
    dsdn_buffer_free(&s->waiters);
    dsdn_buffer_free(&s->early);
    dsdn_request_more(open->request);
    return true;
}

/* Subscribers may have half of the connections, and waiting requests a quarter. */
static void stay_open(struct waiting_request *s)
{
    uint8_t random[TOKEN_LEN];
    struct waiter *waiters = (void *)s->waiters.bytes, *early = (void *)s->early.bytes;
    randombytes_buf(random, sizeof random);
    dsdn_hex_encode(random, sizeof random, s->token);
    if (waiting_of(s)->open_cnt >= dsdn_server_stats(s->request->server).connections_max / 4) {
        for (size_t i = 0; i < waiter_cnt(s); i++) waiters[i].end_ms = 0;
        for (size_t i = 0; i < early_cnt(s); i++) early[i].end_ms = 0;
    }
    open_response(s);
}

static uint64_t count_lines(const struct dsdn_text *t)
{
    uint64_t cnt = 0;
    for (size_t at = 0; at < t->len; at++) cnt += t->bytes[at] == '\n';
    return cnt;
}

static void respond(struct waiting_request *s)
{
    const struct outcomes_view v = outcomes_view(s->ledger->outcomes);
    struct waiting_request *open = find_open(s);
    pass_early(s, NULL);
    struct dsdn_text first = s->lines;
    const bool joined = open && hand_over(s, open);
    if (!joined) stay_open(s);
    s->wake_ms = clock_ticks() + HEARTBEAT_MS;
    dsdn_text_init(&s->lines, LINES_MAX, 0);
    begin_stamp(s, &s->lines, "head", &v);
    dsdn_text_member_string(&s->lines, "join", joined ? open->token : s->token);
    write_flag(&s->lines, "joined", joined);
    dsdn_text_member_u64(&s->lines, "judged", s->judged_cnt);
    dsdn_text_member_u64(&s->lines, "lines", count_lines(&first));
    end_line(&s->lines);
    if (first.len) dsdn_text_put(&s->lines, first.bytes, first.len);
    if (first.failed) s->lines.failed = first.failed;
    dsdn_text_free(&first);
    dsdn_request_drop_body(s->request);
    dsdn_answer_header(s->request, "X-Accel-Buffering", "no"); /* nginx would collect the lines */
    dsdn_answer_stream(s->request, 200, "application/x-ndjson", DSDN_STREAM_OPEN, read_lines);
}

static void on_done(void *self, const struct dsdn_error *unsynced)
{
    struct waiting_request *s = self;
    s->job = NULL;
    if (s->has_accepted && unsynced->code)
        dsdn_answer_error(s->request, 503, "UNAVAILABLE", unsynced->message);
    else
        respond(s);
}

/* False: no transaction begins there. */
static bool judge_without_pool(struct waiting_request *s)
{
    const struct dsdn_request *r = s->request;
    const uint8_t *at = r->body + s->judged_len;
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct refusal refusal = refusal_of_server(s->ledger);
    struct dsdn_bundle bundle;
    uint8_t id[32] = {0};
    if (dsdn_bundle_next(r->body, &at, r->body + r->body_len, &bundle, &why)) {
        write_refusal(&s->lines, id, &s->judged_cnt, (struct refusal){"MALFORMED", why.message, false});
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

static void on_gone(struct dsdn_request *r)
{
    struct waiting_request *s = r->state;
    if (s->job) intake_cancel(s->job);
    close_response(s);
    assert(waiting_of(s)->waiter_cnt >= waiter_cnt(s) + early_cnt(s));
    waiting_of(s)->waiter_cnt -= waiter_cnt(s) + early_cnt(s);
    dsdn_buffer_free(&s->waiters);
    dsdn_buffer_free(&s->early);
    dsdn_text_free(&s->lines);
    free(s);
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
    return timeout_s > TIMEOUT_MAX_S ? "timeout must be 0 to 3600 seconds" : NULL;
}

void ledger_serve_transactions(void *self, struct dsdn_request *r)
{
    static const struct intake_listener listener = {on_judged, on_done};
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
    } else if (!serve_takes_bundles(&l->seq)) {
        continue_without_pool(r);
    } else {
        s->job = intake_submit(&l->seq.serve.queue, (struct dsdn_view){r->body, r->body_len}, &listener, s);
        if (s->job)
            intake_keep_order(s->job, has_outcome);
        else
            dsdn_answer_error(r, 503, "UNAVAILABLE", "out of memory");
    }
}
