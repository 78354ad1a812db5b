/* list.c: prints proposals. */
#include "apps/validator/govern/private.h"

#include "log/typed.h"
#include "roles/amount.h"
#include "roles/delegation/queries.h"
#include "roles/economy/queries.h"

enum { OUTPUT_MAX = 16 << 20, VALUE_TEXT_LEN = 32 };

/* Appends somebody's text without the characters that a terminal would act on. */
static void put_shown(struct dsdn_text *t, const uint8_t *bytes, size_t len)
{
    char copy[DESCRIPTION_MAX];
    if (!len) return;
    for (size_t i = 0; i < len; i++) copy[i] = (char)(bytes[i] == '\t' ? ' ' : bytes[i]);
    dsdn_text_put(t, copy, dsdn_shown(copy, len));
}

static void put_validator(struct dsdn_text *t, const struct dsdn_state *s, const uint8_t id[32])
{
    struct dsdn_view name = dsdn_validator_name(s, id);
    char hex[65];
    dsdn_hex_encode(id, 32, hex);
    dsdn_text_format(t, "%s%s", hex, name.len ? "  " : "");
    put_shown(t, name.bytes, name.len);
}

static const char *share_text(uint64_t part, uint64_t total, char out[AMOUNT_TEXT_LEN])
{
    return percent_text(total ? dsdn_mul_div(part, 10000, total) : 0, out);
}

/* ---- the description, which is only in the log ---- */

static int read_batch(struct dsdn_store *store, uint64_t sequence, struct dsdn_buffer *buffer, struct dsdn_batch *batch)
{
    struct dsdn_record record;
    int rc = dsdn_store_read(store, sequence, buffer, &record, NULL);
    return rc ? rc : dsdn_batch_decode(record.batch, record.len, batch, NULL);
}

/* A rejected or later proposal can have the same fields, so only the ordinal identifies the event. */
static bool find_in_batch(struct dsdn_store *store, const struct dsdn_batch *batch,
                          const struct dsdn_row_proposal *p, struct dsdn_view *description)
{
    const uint8_t *at = batch->body, *end = at + batch->header.body_len;
    struct dsdn_ev_proposal_submitted e;
    struct dsdn_position position;
    struct dsdn_bundle b;
    struct dsdn_frame f;
    if (dsdn_store_position(store, batch->header.sequence, &position, NULL)) return false;
    uint64_t ordinal = position.first_event;
    while (at < end && !dsdn_bundle_next(batch->bytes, &at, end, &b, NULL)) {
        for (const uint8_t *q = b.events, *last = q + b.events_len; q < last && !dsdn_frame_next(b.events, &q, last, &f, NULL);) {
            if (ordinal++ != p->ordinal) continue;
            if (!dsdn_decode_proposal_submitted(f.payload, f.payload + f.len, f.version, &e)) return false;
            *description = e.description;
            return true;
        }
    }
    return false;
}

/* The description points into `buffer`.  False: this copy of the log does not go back that far. */
static bool find_description(struct dsdn *a, const struct dsdn_row_proposal *p, struct dsdn_buffer *buffer, struct dsdn_view *description)
{
    struct dsdn_follow_status status;
    struct dsdn_batch batch;
    (void)client_log_copy_enter(&a->copy, true);
    int rc = dsdn_follow_sync(a->follower.follow, NULL);
    client_log_copy_leave(&a->copy);
    dsdn_follow_status(a->follower.follow, &status);
    struct dsdn_store *store = dsdn_follow_store(a->follower.follow);
    uint64_t low = status.first, high = status.next;
    while (!rc && low < high) {
        uint64_t middle = low + (high - low) / 2;
        rc = read_batch(store, middle, buffer, &batch);
        if (!rc && batch.header.time_ms < p->created_ms) low = middle + 1;
        else high = middle;
    }
    for (; !rc && low < status.next && !read_batch(store, low, buffer, &batch) && batch.header.time_ms == p->created_ms; low++)
        if (find_in_batch(store, &batch, p, description)) return true;
    return false;
}

/* ---- one proposal ---- */

static bool exceeds_treasury(const struct dsdn_state *s, struct dsdn_proposed action)
{
    struct dsdn_ev_treasury_spent grant;
    return action.type == dsdn_event_table.events[dsdn_EVENT_treasury_spent].type &&
           dsdn_decode_treasury_spent(action.payload.bytes, action.payload.bytes + action.payload.len, action.version, &grant) &&
           grant.amount.units > dsdn_grant_limit(s, dsdn_head(s)->time_ms);
}

/* What happens next, or when it ended. */
static void put_progress(struct dsdn_text *t, const struct dsdn_state *s, const struct dsdn_row_proposal *p)
{
    char date[REPORT_DATE_LEN];
    if (p->status == DSDN_PROPOSAL_VOTING) {
        enum dsdn_proposal_status tally = dsdn_proposal_tally(s, p);
        dsdn_text_format(t, "until %s; with these votes it would %s", report_date(NULL, dsdn_clock_wall(s, p->vote_end), date),
                         tally == DSDN_PROPOSAL_PASSED      ? "pass"
                         : tally == DSDN_PROPOSAL_NO_QUORUM ? "miss the quorum"
                         : tally == DSDN_PROPOSAL_VETOED    ? "be vetoed"
                                                            : "be rejected");
    } else if (p->status != DSDN_PROPOSAL_PASSED) {
        dsdn_text_format(t, "since %s", report_date(NULL, p->closed_ms, date));
    } else if (!p->unlocked) {
        dsdn_text_format(t, "until %s", report_date(NULL, dsdn_clock_wall(s, p->lock_end), date));
    } else {
        dsdn_text_format(t, "%s; it lapses at %s",
                         p->mode != dsdn_governance_mode(s)             ? "in an earlier mode, so it cannot be executed"
                         : exceeds_treasury(s, dsdn_proposal_action(p)) ? "but the treasury cannot pay that much yet"
                         : dsdn_proposal_executable(s, p)               ? "anybody can execute it"
                                                                        : "the founders can execute it",
                         report_date(NULL, dsdn_clock_wall(s, dsdn_capped_add(p->lock_end, DSDN_PROPOSAL_LAPSE_MS)), date));
    }
}

static void put_description(struct dsdn_text *t, struct dsdn_view text)
{
    while (text.len) {
        const uint8_t *newline = memchr(text.bytes, '\n', text.len);
        size_t len = newline ? (size_t)(newline - text.bytes) : text.len, used = len + (newline != NULL);
        dsdn_text_format(t, "  | ");
        put_shown(t, text.bytes, len);
        dsdn_text_format(t, "\n");
        text = (struct dsdn_view){text.bytes + used, text.len - used};
    }
}

static void put_proposal(struct dsdn_text *t, const struct dsdn_state *s, const struct dsdn_row_proposal *p)
{
    char summary[ACTION_TEXT_LEN], shares[4][AMOUNT_TEXT_LEN], total[AMOUNT_TEXT_LEN];
    dsdn_text_format(t, "Proposal %" PRIu64 ": ", dsdn_load64_be(p->number));
    put_shown(t, p->title, p->title_len);
    dsdn_text_format(t, "\n  Action     %s%s\n  Status     %s, ", action_text(dsdn_proposal_action(p), summary), p->urgent ? " (urgent)" : "",
                     proposal_status_name(p));
    put_progress(t, s, p);
    dsdn_text_format(t, "\n  Votes      %s yes, %s no, %s abstain, %s veto, of %s NUSA\n", share_text(p->yes, p->total, shares[0]),
                     share_text(p->no, p->total, shares[1]), share_text(p->abstain, p->total, shares[2]),
                     share_text(p->veto, p->total, shares[3]), decimal_text(p->total, 8, 0, total));
    if (p->community_yes || p->community_no || p->community_abstain)
        dsdn_text_format(t, "  Community  %" PRIu64 " yes, %" PRIu64 " no, %" PRIu64 " abstain (advisory weight)\n", p->community_yes,
                         p->community_no, p->community_abstain);
    dsdn_text_format(t, "  Proposer   ");
    put_validator(t, s, p->proposer);
    dsdn_text_format(t, "\n");
}

static void put_ballots(struct dsdn_text *t, const struct dsdn_state *s, const struct dsdn_row_proposal *p, bool json)
{
    char share[AMOUNT_TEXT_LEN];
    struct dsdn_walk w;
    dsdn_walk_begin(&w, &s->tables[dsdn_TABLE_ballot], 0, p->number, sizeof p->number);
    for (uint32_t row; (row = dsdn_walk_next(&w)) != DSDN_NO_ROW;) {
        const struct dsdn_row_ballot *b = dsdn_ballot_at(s, row);
        if (json) {
            dsdn_text_open(t, '{');
            dsdn_text_member_hex(t, "validator", b->validator, 32);
            dsdn_text_member_decimal(t, "power", b->power);
            dsdn_text_member_string(t, "vote", vote_name(b->vote));
            dsdn_text_close(t, '}');
        } else {
            dsdn_text_format(t, "  %-8s %8s  ", vote_name(b->vote), share_text(b->power, p->total, share));
            put_validator(t, s, b->validator);
            dsdn_text_format(t, "\n");
        }
    }
}

/* Text gives the details only when they were asked for. */
static int show(struct govern *g, uint64_t number, bool details, struct dsdn_error *error)
{
    const struct dsdn_state *s = govern_state(g);
    const struct dsdn_row_proposal *p = dsdn_proposal_of(s, number);
    struct dsdn_buffer buffer = {NULL, 0, 0};
    struct dsdn_view description = {NULL, 0};
    struct dsdn_text t;
    if (!p) return dsdn_fail(error, DSDN_E_NOT_FOUND, "proposal %" PRIu64 " is no longer in the log", number);
    bool found = (details || g->options->json) && find_description(g->client, p, &buffer, &description);
    dsdn_text_init(&t, OUTPUT_MAX, 0);
    if (g->options->json) {
        dsdn_text_open(&t, '{');
        proposal_write(&t, s, p);
        dsdn_text_key(&t, "description");
        if (found) dsdn_text_bytes(&t, description.bytes, description.len);
        else dsdn_text_null(&t);
        dsdn_text_key(&t, "ballots");
        dsdn_text_open(&t, '[');
        put_ballots(&t, s, p, true);
        dsdn_text_close(&t, ']');
        dsdn_text_close(&t, '}');
        dsdn_text_line(&t);
    } else {
        put_proposal(&t, s, p);
        if (details && !found) dsdn_text_format(&t, "  The description is older than this copy of the log.\n");
        put_description(&t, description);
        if (details) put_ballots(&t, s, p, false);
    }
    dsdn_buffer_free(&buffer);
    return govern_print(&t, error);
}

int govern_show(struct govern *g, uint64_t number, struct dsdn_error *error)
{
    return show(g, number, false, error);
}

/* ---- what is decided, and waits for its height ---- */

static const char *protocol_text(uint64_t version, char out[VALUE_TEXT_LEN])
{
    (void)snprintf(out, VALUE_TEXT_LEN, "%u.%u.%u", (unsigned)(version >> 32), (unsigned)(version >> 16 & 0xffff), (unsigned)(version & 0xffff));
    return out;
}

static void put_change(struct dsdn_text *t, uint64_t height, const char *name, const char *value, bool json)
{
    if (!json) {
        dsdn_text_format(t, "Scheduled for height %" PRIu64 ": %s becomes %s.\n", height, name, value);
        return;
    }
    dsdn_text_open(t, '{');
    dsdn_text_member_decimal(t, "height", height);
    dsdn_text_member_string(t, "name", name);
    dsdn_text_member_string(t, "value", value);
    dsdn_text_close(t, '}');
}

static void put_scheduled(struct dsdn_text *t, const struct dsdn_state *s, bool json)
{
    char value[VALUE_TEXT_LEN];
    struct dsdn_walk w;
    dsdn_walk_begin(&w, &s->tables[dsdn_sys_TABLE_upgrade], 0, NULL, 0);
    for (uint32_t row; (row = dsdn_walk_next(&w)) != DSDN_NO_ROW;) {
        const struct dsdn_sys_row_upgrade *u = dsdn_sys_upgrade_at(s, row);
        put_change(t, dsdn_load64_be(u->height), "protocol", protocol_text(dsdn_load64_be(u->version), value), json);
    }
    dsdn_walk_begin(&w, &s->tables[dsdn_sys_TABLE_pending_param], 0, NULL, 0);
    for (uint32_t row; (row = dsdn_walk_next(&w)) != DSDN_NO_ROW;) {
        const struct dsdn_sys_row_pending_param *p = dsdn_sys_pending_param_at(s, row);
        char name[sizeof p->name + 1];
        memcpy(name, p->name, p->name_len);
        name[dsdn_shown(name, p->name_len)] = 0;
        (void)snprintf(value, sizeof value, "%" PRId64, p->value);
        put_change(t, dsdn_load64_be(p->effective), name, value, json);
    }
}

/* ---- the list ---- */

static void write_list(struct dsdn_text *t, const struct govern *g, const char *protocol, uint64_t epoch)
{
    const struct dsdn_state *s = govern_state(g);
    struct dsdn_walk w;
    dsdn_text_open(t, '{');
    dsdn_text_member_string(t, "mode", governance_mode_name(dsdn_governance_mode(s)));
    dsdn_text_member_string(t, "protocol", protocol);
    dsdn_text_member_decimal(t, "height", dsdn_height_latest(s));
    dsdn_text_member_decimal(t, "epoch", epoch);
    dsdn_text_key(t, "proposals");
    dsdn_text_open(t, '[');
    dsdn_walk_begin(&w, &s->tables[dsdn_TABLE_proposal], 0, NULL, 0);
    for (uint32_t row; (row = dsdn_walk_next(&w)) != DSDN_NO_ROW;) {
        dsdn_text_open(t, '{');
        proposal_write(t, s, dsdn_proposal_at(s, row));
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, ']');
    dsdn_text_key(t, "scheduled");
    dsdn_text_open(t, '[');
    put_scheduled(t, s, true);
    dsdn_text_close(t, ']');
    dsdn_text_key(t, "disputes");
    dsdn_text_open(t, '[');
    govern_put_disputes(t, g);
    dsdn_text_close(t, ']');
    dsdn_text_close(t, '}');
    dsdn_text_line(t);
}

static void put_list(struct dsdn_text *t, const struct govern *g, const char *protocol, uint64_t epoch)
{
    const struct dsdn_state *s = govern_state(g);
    char summary[ACTION_TEXT_LEN], yes[AMOUNT_TEXT_LEN], against[AMOUNT_TEXT_LEN];
    struct dsdn_walk w;
    dsdn_text_format(t, "Governance is in %s mode. Protocol %s, height %" PRIu64 ", epoch %" PRIu64 ".\n",
                     governance_mode_name(dsdn_governance_mode(s)), protocol, dsdn_height_latest(s), epoch);
    put_scheduled(t, s, false);
    if (!s->tables[dsdn_TABLE_proposal].live_cnt) dsdn_text_format(t, "There are no proposals.\n");
    else dsdn_text_format(t, "\n%6s  %-9s  %8s  %8s  %s\n", "NUMBER", "STATUS", "YES", "AGAINST", "ACTION");
    dsdn_walk_begin(&w, &s->tables[dsdn_TABLE_proposal], 0, NULL, 0);
    for (uint32_t row; (row = dsdn_walk_next(&w)) != DSDN_NO_ROW;) {
        const struct dsdn_row_proposal *p = dsdn_proposal_at(s, row);
        dsdn_text_format(t, "%6" PRIu64 "  %-9s  %8s  %8s  %s", dsdn_load64_be(p->number), proposal_status_name(p),
                         share_text(p->yes, p->total, yes), share_text(dsdn_capped_add(p->no, p->veto), p->total, against),
                         p->action_type ? action_text(dsdn_proposal_action(p), summary) : "text: ");
        if (!p->action_type) put_shown(t, p->title, p->title_len); /* of any other proposal, the title could mislead */
        dsdn_text_format(t, "\n");
    }
    govern_put_disputes(t, g);
}

static int list(const struct govern *g, struct dsdn_error *error)
{
    const struct dsdn_state *s = govern_state(g);
    uint64_t version = dsdn_head(s)->version, epoch = agent_now(g->client) / (uint64_t)DSDN_SETTING(s, validator_epoch_ms);
    char protocol[VALUE_TEXT_LEN];
    struct dsdn_text t;
    dsdn_text_init(&t, OUTPUT_MAX, 0);
    (g->options->json ? write_list : put_list)(&t, g, protocol_text(version, protocol), epoch);
    return govern_print(&t, error);
}

int govern_proposals(const struct govern_options *o, const char *const *words, uint32_t cnt, struct dsdn_error *error)
{
    struct govern g;
    const struct dsdn_row_proposal *p;
    int rc = govern_open(&g, o, AGENT_READS, error);
    if (!rc && cnt) rc = govern_find(&g, words[0], &p, error);
    if (!rc) rc = cnt ? show(&g, dsdn_load64_be(p->number), true, error) : list(&g, error);
    return govern_close(&g, rc);
}
