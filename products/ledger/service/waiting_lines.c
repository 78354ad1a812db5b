/* waiting_lines.c: the lines of a response to POST /transactions. */
#include "products/ledger/service/waiting_private.h"

#include "log/text/paths.h"
#include "statemachine/rejections.h"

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

void waiting_end_line(struct dsdn_text *t)
{
    dsdn_text_close(t, '}');
    dsdn_text_line(t);
}

static void write_reason(struct dsdn_text *t, const char *code, const char *message)
{
    dsdn_text_member_string(t, "code", code);
    dsdn_text_member_string(t, "message", message);
}

void waiting_write_flag(struct dsdn_text *t, const char *name, bool value)
{
    dsdn_text_key(t, name);
    dsdn_text_bool(t, value);
}

static void write_verdict(struct dsdn_text *t, const uint8_t id[32], const char *state, const char *code,
                          const char *message)
{
    begin_line(t, id, state);
    write_reason(t, code, message);
    waiting_end_line(t);
}

/* The lines that are known at once are all in memory, so there the rows give way to the outcomes. */
static void write_changes(struct waiting_request *s, struct dsdn_view changes)
{
    static const uint8_t all_left_out[] = {true};
    const bool gives_way = changes.len > sizeof all_left_out && !waiting_has_room_for_changes(s);
    ledger_write_changes(s->ledger, &s->lines,
                         gives_way ? (struct dsdn_view){all_left_out, sizeof all_left_out} : changes);
}

bool waiting_write_answer(struct waiting_request *s, const struct waiter *w, const struct finding *found)
{
    struct dsdn_text *t = &s->lines;
    const uint8_t *id = w->terms.id;
    const enum fate fate = found->fate;
    if (found->has_other_events) {
        waiting_write_refusal(
            t, id, nullptr,
            (struct refusal){"REFERENCE_USED", "its author has used this reference for other events", false});
    } else if (fate == FATE_FINAL || (fate == FATE_INCLUDED && w->goal != GOAL_FINAL)) {
        begin_line(t, id, fate == FATE_FINAL ? "final" : "included");
        ledger_write_included(s->ledger, t, &found->row);
        if (found->is_repeated) waiting_write_flag(t, "repeated", true);
        write_changes(s, outcomes_changes(s->ledger->outcomes, found->row.sequence, found->row.bundle));
        waiting_end_line(t);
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

bool waiting_write_preconfirmation(struct waiting_request *s, struct waiter *w)
{
    struct dsdn_text *t = &s->lines;
    struct dsdn_preconfirmation p;
    struct dsdn_view original;
    if (!w->wants_preconfirmation || !waiting_preconfirmation(s->ledger, w, &p, &original)) return false;
    struct outcome_row row = {.sequence = p.terms.sequence, .bundle = p.entry.bundle};
    row.rejected_cnt = dsdn_ledger_rejections(p.entry.outcomes, p.entry.outcome_cnt, &row.event);
    if (row.rejected_cnt) row.outcome = p.entry.outcomes[row.event];
    begin_line(t, w->terms.id, "preconfirmed");
    ledger_write_outcome(s->ledger, t, &row);
    waiting_write_flag(t, "waits", w->goal != GOAL_PRECONFIRMED);
    if (original.len) {
        waiting_write_flag(t, "repeated", true);
        dsdn_text_member_hex(t, "original", original.bytes, original.len);
    }
    write_changes(s, dsdn_preconfirmer_changes(s->ledger->preconfirm.preconfirmer, p.entry.transaction));
    dsdn_text_key(t, "preconfirmation");
    dsdn_preconfirmation_write(t, &p);
    waiting_end_line(t);
    w->wants_preconfirmation = false;
    return w->goal == GOAL_PRECONFIRMED;
}

void waiting_write_no_answer(struct waiting_request *s, const struct waiter *w, enum fate fate)
{
    if (fate == FATE_REBUILDING) {
        write_verdict(
            &s->lines, w->terms.id, "unknown", "INDEX_INCOMPLETE",
            "it may have taken effect in a batch that this server has not indexed yet; ask again later");
    } else {
        begin_line(&s->lines, w->terms.id, "pending");
        waiting_end_line(&s->lines);
    }
}

void waiting_write_no_room(struct waiting_request *s, const struct waiter *w)
{
    write_verdict(&s->lines, w->terms.id, "pending", "TOO_MANY_WAITING",
                  "the server has no room to wait for its outcome; submit it again in a second");
}

void waiting_write_refusal(struct dsdn_text *t, const uint8_t id[32], const uint64_t *index,
                           struct refusal refusal)
{
    begin_line(t, id, "refused");
    if (index) dsdn_text_member_u64(t, "index", *index);
    write_reason(t, refusal.code, WITHOUT_PATHS(refusal.message));
    if (strstr(refusal.message, "--daily-cost")) waiting_write_flag(t, "daily_cost", true);
    waiting_write_flag(t, "waits", refusal.waits);
    waiting_end_line(t);
}

struct refusal waiting_refusal_of_server(const struct ledger *l)
{
    const enum dsdn_publisher_state state = serve_publisher_state(&l->seq);
    const char *why = ledger_reading_key_signs(l) ? dsdn_publisher_state_text(state)
                                                  : "this host's reading key has run out";
    return (struct refusal){dsdn_publisher_state_name(state), why, false};
}

void waiting_begin_stamp(struct waiting_request *s, const char *type, const struct outcomes_view *v)
{
    struct dsdn_text *t = &s->lines;
    s->told_next = dsdn_head(v->state)->sequence;
    s->told_final = v->final;
    dsdn_text_open(t, '{');
    dsdn_text_member_string(t, "type", type);
    ledger_write_stamp(s->ledger, t);
}

void waiting_write_end(struct dsdn_text *t)
{
    dsdn_text_format(t, "{\"type\":\"end\"}\n");
}
