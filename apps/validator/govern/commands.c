/* commands.c: the commands that sign: propose, vote, decide, execute and veto. */
#include "apps/validator/govern/private.h"

#include "log/typed.h"
#include "roles/amount.h"
#include "roles/chain/price.h"
#include "roles/chain/queries.h"
#include "roles/codes.h"
#include "roles/protocol.h"

#include <stdlib.h>

enum { PROPOSAL_MAX = ACTION_MAX + TITLE_MAX + DESCRIPTION_MAX + 16, DESCRIPTION_FILE_MAX = 1 << 20 };

typedef int step(struct govern *g, const char *const *words, uint32_t cnt, struct dsdn_error *error);

static int run(step *work, const struct govern_options *o, const char *const *words, uint32_t cnt, struct dsdn_error *error)
{
    struct govern g;
    int rc = govern_open(&g, o, o->request ? AGENT_READS : AGENT_UPKEEP, error);
    return govern_close(&g, rc ? rc : work(&g, words, cnt, error));
}

static void tell_action(const struct govern *g, struct dsdn_proposed event)
{
    char summary[ACTION_TEXT_LEN], facts[DISPUTE_TEXT_LEN];
    govern_tell("action", "%s", action_text(event, summary));
    if (govern_describe_dispute(g, event, facts)) govern_tell("dispute", "%s", facts);
    govern_warn(g, event);
}

static void tell_proposal(const struct govern *g, const struct dsdn_row_proposal *p)
{
    char title[TITLE_MAX + 1];
    memcpy(title, p->title, p->title_len);
    title[dsdn_shown(title, p->title_len)] = 0;
    govern_tell("proposal", "%" PRIu64 ": %s", dsdn_load64_be(p->number), title);
    tell_action(g, dsdn_proposal_action(p));
}

/* Submits an event about a proposal, and prints the proposal afterwards. */
static int submit_and_show(struct govern *g, struct dsdn_proposed event, bool by_founders, uint64_t number, struct dsdn_error *error)
{
    bool applied;
    int rc = govern_submit(g, event, by_founders, &applied, error);
    return rc || !applied ? rc : govern_show(g, number, error);
}

/* ---- propose ---- */

/* *file is for free(). */
static int read_description(const struct govern_options *o, uint8_t **file, struct dsdn_view *text, struct dsdn_error *error)
{
    *text = (struct dsdn_view){(const uint8_t *)(o->description ? o->description : ""), o->description ? strlen(o->description) : 0};
    if (o->description_file) {
        if (o->description) return dsdn_fail(error, DSDN_E_USAGE, "give --description or --description-file, not both");
        int rc = dsdn_typed_read(&dsdn_io_system, o->description_file, DESCRIPTION_FILE_MAX, file, &text->len, error);
        if (rc) return rc;
        if (text->len) text->bytes = *file;
    }
    if (text->len <= DESCRIPTION_MAX && dsdn_text_valid(text->bytes, text->len)) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_USAGE, "the description has %zu bytes; it must be UTF-8 text of at most %d", text->len, DESCRIPTION_MAX);
}

/* The start of the summary, cut between two characters. */
static struct dsdn_view default_title(struct dsdn_proposed event, char summary[ACTION_TEXT_LEN])
{
    size_t len = strlen(action_text(event, summary));
    if (len > TITLE_MAX) len = TITLE_MAX;
    while (len && (summary[len] & 0xc0) == 0x80) len--;
    return (struct dsdn_view){(const uint8_t *)summary, len};
}

static void tell_terms(const struct govern *g, struct dsdn_proposed event)
{
    const struct dsdn_state *s = govern_state(g);
    enum dsdn_governance_mode mode = dsdn_governance_mode(s);
    char vote[REPORT_DURATION_LEN], lock[REPORT_DURATION_LEN], amount[AMOUNT_TEXT_LEN];
    bool urgent = dsdn_action_urgent(event);
    report_duration(NULL, dsdn_whole(DSDN_SETTING(s, vote_ms)), vote);
    if (urgent) govern_tell("vote", "urgent: it passes as soon as over two thirds of the power vote yes, within %s", vote);
    else govern_tell("vote", "%s, then a time lock of %s", vote, report_duration(NULL, dsdn_action_lock_ms(s, event), lock));
    if (event.type)
        govern_tell("execution", "%s", mode == DSDN_MODE_BOOTSTRAP          ? "none: in bootstrap mode a vote is advice to the founders"
                                       : mode == DSDN_MODE_TRANSITION && !urgent ? "by the founders, if they agree"
                                                                                 : "by the running validators");
    govern_tell("deposit", "%s; it is lost if the vote misses the quorum or the proposal is vetoed, and is otherwise returned",
                govern_amount(g, dsdn_whole(DSDN_SETTING(s, proposal_deposit)), amount));
}

/* The newest proposal of our key; 0 if there is none. */
static uint64_t newest_own(const struct govern *g)
{
    const struct dsdn_state *s = govern_state(g);
    struct dsdn_walk w;
    uint64_t number = 0;
    dsdn_walk_begin(&w, &s->tables[dsdn_TABLE_proposal], 0, NULL, 0);
    for (uint32_t row; (row = dsdn_walk_next(&w)) != DSDN_NO_ROW;)
        if (dsdn_equal32(dsdn_proposal_at(s, row)->proposer, g->client->key.public_key)) number = dsdn_load64_be(dsdn_proposal_at(s, row)->number);
    return number;
}

static int submit_proposal(struct govern *g, struct dsdn_proposed action, struct dsdn_view description, struct dsdn_error *error)
{
    const struct dsdn_state *s = govern_state(g);
    const char *title = g->options->title;
    char summary[ACTION_TEXT_LEN];
    uint8_t payload[PROPOSAL_MAX];
    struct dsdn_proposed event;
    bool applied = false;
    struct dsdn_ev_proposal_submitted e = {
        .action_type = action.type,
        .action_version = action.version,
        .action = action.payload,
        .title = title ? (struct dsdn_view){(const uint8_t *)title, strlen(title)} : default_title(action, summary),
        .description = description};
    dsdn_outcome outcome = dsdn_proposal_refusal(s, g->client->key.public_key, &e, agent_now(g->client), dsdn_height_latest(s));
    if (outcome == DSDN_OUTCOME_CONFLICT)
        return dsdn_fail(error, DSDN_E_EXISTS, "CONFLICT: this event has an open proposal already, or conflicts with a scheduled change");
    int rc = govern_refused(outcome, error);
    if (!rc) rc = govern_encode(dsdn_EVENT_proposal_submitted, &e, payload, sizeof payload, &event, error);
    if (rc) return rc;
    tell_action(g, action);
    tell_terms(g, action);
    g->spent = dsdn_whole(DSDN_SETTING(s, proposal_deposit));
    rc = govern_submit(g, event, false, &applied, error);
    return rc || !applied ? rc : govern_show(g, newest_own(g), error);
}

static int propose(struct govern *g, const char *const *words, uint32_t cnt, struct dsdn_error *error)
{
    struct actions actions;
    const struct action *action = actions.list;
    struct dsdn_view description;
    uint8_t *file = NULL;
    char drafted[DISPUTE_TEXT_LEN];
    int rc = govern_needs_votes(g, error);
    if (!rc) rc = read_description(g->options, &file, &description, error);
    if (!rc) rc = govern_action(g, words, cnt, false, &actions, error);
    if (!rc && actions.cnt > 1)
        rc = dsdn_fail(error, DSDN_E_USAGE, "a proposal has one event: name one key, or `open operators` or `open market`");
    if (!rc && !description.len && govern_describe_dispute(g, action->event, drafted))
        description = (struct dsdn_view){(const uint8_t *)drafted, strlen(drafted)};
    if (!rc) rc = submit_proposal(g, action->event, description, error);
    free(file);
    return rc;
}

int govern_propose(const struct govern_options *o, const char *const *words, uint32_t cnt, struct dsdn_error *error)
{
    return run(propose, o, words, cnt, error);
}

/* ---- vote ---- */

static int vote(struct govern *g, const char *const *words, uint32_t cnt, struct dsdn_error *error)
{
    const struct dsdn_state *s = govern_state(g);
    const uint8_t *voter = g->client->key.public_key;
    const struct dsdn_row_proposal *p;
    bool community = g->options->community;
    uint8_t choice = DSDN_VOTE_YES, last = community ? DSDN_VOTE_ABSTAIN : DSDN_VOTE_VETO, payload[16];
    char amount[AMOUNT_TEXT_LEN];
    struct dsdn_proposed event;
    (void)cnt;
    while (choice <= last && strcasecmp(words[1], vote_name(choice)) != 0) choice++;
    if (choice > last)
        return dsdn_fail(error, DSDN_E_USAGE, "the vote must be yes, no%s, not \"%.40s\"", community ? " or abstain" : ", abstain or veto", words[1]);
    int rc = govern_find(g, words[0], &p, error);
    if (rc) return rc;
    uint64_t number = dsdn_load64_be(p->number);
    struct dsdn_ev_vote_cast e = {number, choice};
    struct dsdn_ev_community_vote_cast advice = {number, choice};
    dsdn_outcome outcome = community ? dsdn_community_vote_refusal(s, voter, &advice) : dsdn_vote_refusal(s, voter, &e);
    if (outcome == DSDN_OUTCOME_NO_EFFECT) return govern_show(g, number, error); /* a repeated command */
    rc = govern_refused(outcome, error);
    if (!rc)
        rc = community ? govern_encode(dsdn_EVENT_community_vote_cast, &advice, payload, sizeof payload, &event, error)
                       : govern_encode(dsdn_EVENT_vote_cast, &e, payload, sizeof payload, &event, error);
    if (rc) return rc;
    tell_proposal(g, p);
    govern_tell("your vote", "%s%s", vote_name(choice), community ? ", as advice that decides nothing" : "");
    if (community)
        govern_tell("row fee", "%s for your first vote on this proposal",
                    govern_amount(g, dsdn_row_price(s, 1), amount));
    return submit_and_show(g, event, false, number, error);
}

int govern_vote(const struct govern_options *o, const char *const *words, uint32_t cnt, struct dsdn_error *error)
{
    return run(vote, o, words, cnt, error);
}

/* ---- founders ---- */

static void write_action(struct dsdn_text *t, struct dsdn_proposed event)
{
    char summary[ACTION_TEXT_LEN];
    dsdn_text_open(t, '{');
    dsdn_text_member_string(t, "summary", action_text(event, summary));
    dsdn_text_key(t, "action");
    action_write(t, event);
    dsdn_text_close(t, '}');
}

static void write_decision(struct dsdn_text *t, const struct actions *actions)
{
    if (actions->is_list) {
        dsdn_text_open(t, '{');
        dsdn_text_key(t, "actions");
        dsdn_text_open(t, '[');
    }
    for (uint32_t i = 0; i < actions->cnt; i++) write_action(t, actions->list[i].event);
    if (actions->is_list) {
        dsdn_text_close(t, ']');
        dsdn_text_close(t, '}');
    }
    dsdn_text_line(t);
}

static int print_decision(const struct govern *g, const struct actions *actions, struct dsdn_error *error)
{
    char summary[ACTION_TEXT_LEN];
    struct dsdn_text t;
    dsdn_text_init(&t, 1 << 20, 0);
    if (g->options->json) write_decision(&t, actions);
    for (uint32_t i = 0; !g->options->json && i < actions->cnt; i++)
        dsdn_text_format(&t, "Decided: %s\n", action_text(actions->list[i].event, summary));
    return govern_print(&t, error);
}

/* In Bootstrap mode a change of the blocklist is simulated, and one validator can make it. */
static bool is_simulation(const struct govern *g, struct dsdn_proposed event)
{
    int index = dsdn_event_find(&dsdn_event_table, event.type);
    return (index == dsdn_EVENT_pointer_blocked || index == dsdn_EVENT_pointer_unblocked) && dsdn_governance_mode(govern_state(g)) == DSDN_MODE_BOOTSTRAP;
}

static int check_decision(const struct dsdn_state *s, struct dsdn_proposed event, struct dsdn_error *error)
{
    enum dsdn_governance_mode mode = dsdn_governance_mode(s);
    bool is_governed = event.type != dsdn_event_table.events[dsdn_EVENT_quorum_validator_set_declared].type &&
                       event.type != dsdn_event_table.events[dsdn_EVENT_founder_changed].type;
    if (is_governed && (mode == DSDN_MODE_FULL || (mode == DSDN_MODE_TRANSITION && !dsdn_action_urgent(event))))
        return dsdn_fail(error, DSDN_E_AUTHORITY, "PROPOSAL_NEEDED: in %s mode the founders cannot decide this alone; a validator must propose it",
                         governance_mode_name(mode));
    if (dsdn_protocol_require_event(dsdn_head(s)->version, (uint32_t)dsdn_event_find(&dsdn_event_table, event.type), error))
        return DSDN_E_USAGE;
    /* The checks of a parameter change differ before 3.0.0. */
    dsdn_outcome outcome = is_governed ? dsdn_action_refusal(s, event, dsdn_height_latest(s)) : DSDN_OUTCOME_OK;
    return dsdn_state_v3(s) || outcome == DSDN_PRECONDITION(DSDN_CODE_PROPOSAL_ACTION) ? govern_refused(outcome, error) : DSDN_OK;
}

static int decide(struct govern *g, const char *const *words, uint32_t cnt, struct dsdn_error *error)
{
    const struct dsdn_state *s = govern_state(g);
    struct actions actions;
    struct dsdn_proposed events[ACTIONS_MAX];
    bool applied = false;
    int rc = govern_action(g, words, cnt, true, &actions, error);
    for (uint32_t i = 0; !rc && i < actions.cnt; i++) rc = check_decision(s, actions.list[i].event, error);
    if (rc) return rc;
    for (uint32_t i = 0; i < actions.cnt; i++) {
        events[i] = actions.list[i].event;
        tell_action(g, events[i]);
    }
    bool simulated = is_simulation(g, actions.list->event);
    if (simulated) govern_tell("effect", "none: in bootstrap mode blocks are simulated; each target that is added costs row_fee");
    bool by_founders = !simulated || dsdn_sys_validator_find(s, g->client->key.public_key) == DSDN_NO_ROW || g->options->with.cnt || g->options->output ||
                       g->options->request;
    g->has_default_signers = actions.is_list;
    rc = govern_submit_all(g, events, actions.cnt, by_founders, &applied, error);
    return rc || !applied ? rc : print_decision(g, &actions, error);
}

int govern_decide(const struct govern_options *o, const char *const *words, uint32_t cnt, struct dsdn_error *error)
{
    return run(decide, o, words, cnt, error);
}

static int execute(struct govern *g, const char *const *words, uint32_t cnt, struct dsdn_error *error)
{
    const struct dsdn_state *s = govern_state(g);
    const struct dsdn_row_proposal *found;
    char date[REPORT_DATE_LEN];
    (void)cnt;
    int rc = govern_find(g, words[0], &found, error);
    if (rc) return rc;
    const struct dsdn_row_proposal p = *found; /* rows move while the command waits */
    if (p.status != DSDN_PROPOSAL_PASSED)
        return dsdn_fail(error, DSDN_E_AUTHORITY, "PROPOSAL_NEEDED: proposal %s has the status %s", words[0], proposal_status_name(&p));
    if (!p.unlocked)
        return dsdn_fail(error, DSDN_E_AUTHORITY, "PROPOSAL_LOCKED: the time lock of proposal %s ends at %s", words[0],
                         report_date(NULL, dsdn_clock_wall(s, p.lock_end), date));
    if (p.mode != dsdn_governance_mode(s))
        return dsdn_fail(error, DSDN_E_AUTHORITY, "PROPOSAL_NEEDED: proposal %s is from %s mode, which has ended; it must be proposed again",
                         words[0], governance_mode_name(p.mode));
    rc = govern_refused(dsdn_action_refusal(s, dsdn_proposal_action(&p), dsdn_height_latest(s)), error);
    if (rc) return rc;
    tell_proposal(g, &p);
    return submit_and_show(g, dsdn_proposal_action(&p), !dsdn_proposal_executable(s, &p), dsdn_load64_be(p.number), error);
}

int govern_execute(const struct govern_options *o, const char *const *words, uint32_t cnt, struct dsdn_error *error)
{
    return run(execute, o, words, cnt, error);
}

static int veto(struct govern *g, const char *const *words, uint32_t cnt, struct dsdn_error *error)
{
    const char *reason = cnt > 1 ? words[1] : "";
    const struct dsdn_row_proposal *p;
    uint8_t payload[ACTION_MAX + 16];
    char amount[AMOUNT_TEXT_LEN];
    struct dsdn_proposed event;
    int rc = govern_find(g, words[0], &p, error);
    if (rc) return rc;
    if (dsdn_governance_mode(govern_state(g)) == DSDN_MODE_FULL)
        return dsdn_fail(error, DSDN_E_AUTHORITY, "GOVERNANCE_MODE: in full mode only validators can veto, with `vote %s veto`", words[0]);
    struct dsdn_ev_proposal_vetoed e = {.proposal = dsdn_load64_be(p->number), .reason = {(const uint8_t *)reason, strlen(reason)}};
    rc = govern_refused(dsdn_veto_refusal(govern_state(g), e.proposal), error);
    if (!rc) rc = govern_encode(dsdn_EVENT_proposal_vetoed, &e, payload, sizeof payload, &event, error);
    if (rc) return rc;
    tell_proposal(g, p);
    govern_tell("veto", "it closes the proposal for good, and %s of its proposer's deposit goes to the treasury", govern_amount(g, p->deposit, amount));
    return submit_and_show(g, event, true, e.proposal, error);
}

int govern_veto(const struct govern_options *o, const char *const *words, uint32_t cnt, struct dsdn_error *error)
{
    return run(veto, o, words, cnt, error);
}
