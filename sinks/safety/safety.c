/* safety.c: finds the parameter changes in a transaction, and decides between a refusal and a warning. */
#include "sinks/safety/private.h"

#include "log/source.h"
#include "log/text/truth.h"
#include "roles/amount.h"
#include "roles/economy/queries.h"
#include "roles/events.h"
#include "roles/governance/queries.h"

#include <stdio.h>
#include <stdlib.h>

#define SAFETY_VARIABLE "DSDN_UNSAFE"

bool safety_variable_is_set(void)
{
    const char *value = getenv(SAFETY_VARIABLE);
    bool set = false;
    return value && text_truth(value, &set) && set;
}

static bool chain_begins_with(const struct dsdn_ev_genesis_declared *g, const char *prefix)
{
    return g->da_chain_id.len >= strlen(prefix) && memcmp(g->da_chain_id.bytes, prefix, strlen(prefix)) == 0;
}

/* A public profile is checked on any chain, so that a rehearsal fails as the real network would. */
static bool is_exempt(const struct dsdn_ev_genesis_declared *g)
{
    if (!g || chain_begins_with(g, "celestia") || chain_begins_with(g, "mocha-")) return false;
    return g->chain_profile == DSDN_PROFILE_DEVNET || !g->da_chain_id.len;
}

static int conclude(const struct safety *check, int rc, const struct dsdn_error *why, struct dsdn_error *error)
{
    char text[sizeof why->message + 32];
    bool is_public = check->genesis && check->genesis->chain_profile != DSDN_PROFILE_DEVNET;
    if (!rc) return DSDN_OK;
    if (rc == DSDN_E_NO_MEMORY) return dsdn_fail(error, rc, "%s", why->message);
    if (rc == DSDN_E_USAGE && is_public && !check->unsafe)
        return dsdn_fail(error, rc, "%s. --unsafe or " SAFETY_VARIABLE "=1 overrides this", why->message);
    (void)snprintf(text, sizeof text, "warning: %s%s", is_public ? "" : "on a public chain, ", why->message);
    if (check->warn) check->warn(check->self, text);
    return DSDN_OK;
}

int safety_check_genesis(const struct safety *check, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct configuration c;
    if (is_exempt(check->genesis)) return DSDN_OK;
    safety_configuration(check, &c);
    c.protocol = dsdn_genesis_version(check->genesis);
    int rc = limits_check(NULL, &c, &why);
    c.block_ms = BLOCK_TIME_USUAL; /* values that are safe at that block time get only a warning */
    if (rc && !limits_check(NULL, &c, NULL)) rc = conclude(check, DSDN_E_INCOMPLETE, &why, error);
    if (!rc && c.values[PARAM(tariff_mode)] == DSDN_TARIFF_LIVE) rc = limits_check_tariff(&c, NULL, &why);
    return conclude(check, rc, &why, error);
}

/* ---- transactions ---- */

static bool decode(const struct dsdn_frame *f, uint32_t event, void *fields)
{
    const struct dsdn_event_desc *desc = &dsdn_event_table.events[event];
    return f->type == desc->type && !dsdn_event_decode(desc, f->version, f->payload, f->len, fields, NULL);
}

/* The action that an event proposes, or votes for. */
static bool supported_action(const struct dsdn_state *s, const struct dsdn_frame *f, struct dsdn_proposed *action)
{
    struct dsdn_ev_proposal_submitted proposal;
    struct dsdn_ev_vote_cast vote;
    if (decode(f, dsdn_EVENT_proposal_submitted, &proposal)) {
        *action = (struct dsdn_proposed){proposal.action_type, proposal.action_version, proposal.action};
        return true;
    }
    if (!s || !decode(f, dsdn_EVENT_vote_cast, &vote) || vote.vote != DSDN_VOTE_YES) return false;
    const struct dsdn_row_proposal *p = dsdn_proposal_of(s, vote.proposal);
    if (p) *action = dsdn_proposal_action(p);
    return p != NULL;
}

static bool find_change(const struct dsdn_state *s, const struct dsdn_frame *f, struct change *change)
{
    struct dsdn_proposed action = {f->type, f->version, {f->payload, f->len}};
    bool needs_vote = supported_action(s, f, &action);
    if (!change_read(action, change)) return false;
    if (needs_vote && s) change->vote_ms = dsdn_whole(DSDN_SETTING(s, vote_ms)) + dsdn_action_lock_ms(s, action);
    return true;
}

static int judge_upgrade(const struct safety *check, const struct dsdn_frame *f, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct dsdn_proposed action = {f->type, f->version, {f->payload, f->len}};
    bool needs_vote = supported_action(check->state, f, &action);
    return conclude(check, safety_check_upgrade(check, action, needs_vote, &why), &why, error);
}

static int collect(const struct safety *check, const struct dsdn_frame *f, struct dsdn_buffer *changes,
                   struct dsdn_error *error)
{
    struct change change;
    if (is_exempt(check->genesis)) return DSDN_OK;
    if (!find_change(check->state, f, &change)) return judge_upgrade(check, f, error);
    return dsdn_buffer_add(changes, (const uint8_t *)&change, sizeof change, error);
}

static int judge(const struct safety *check, const struct dsdn_buffer *changes, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    uint32_t cnt = (uint32_t)(changes->len / sizeof(struct change));
    if (!cnt) return DSDN_OK;
    struct dsdn_error other = DSDN_ERROR_INIT;
    struct safety unmeasured = *check; /* what only a new block time makes unsafe gets a warning */
    unmeasured.block_ms = 0;
    const struct change *all = (const void *)changes->bytes;
    int rc = changes_check(check, all, cnt, &why);
    if (rc == DSDN_E_USAGE && check->block_ms && !changes_check(&unmeasured, all, cnt, &other)) rc = DSDN_E_INCOMPLETE;
    return conclude(check, rc, &why, error);
}

int safety_check_draft(const struct safety *check, const struct dsdn_draft *draft, struct dsdn_error *error)
{
    struct dsdn_buffer changes = {NULL, 0, 0};
    int rc = DSDN_OK;
    for (uint32_t i = 0; !rc && i < draft->event_cnt; i++) {
        const struct dsdn_draft_event *e = &draft->events[i];
        const struct dsdn_frame f = {dsdn_event_table.events[e->event].type, e->version, e->len, e->payload};
        rc = collect(check, &f, &changes, error);
    }
    if (!rc) rc = judge(check, &changes, error);
    dsdn_buffer_free(&changes);
    return rc;
}

/* Malformed bytes are for the sender to report. */
int safety_check_bundle(const struct safety *check, struct dsdn_view bundle, struct dsdn_error *error)
{
    struct dsdn_buffer changes = {NULL, 0, 0};
    struct dsdn_bundle b;
    struct dsdn_frame f = {0};
    const uint8_t *at = bundle.bytes;
    int rc = DSDN_OK;
    if (!bundle.len || dsdn_bundle_next(bundle.bytes, &at, at + bundle.len, &b, NULL)) return DSDN_OK;
    const uint8_t *end = b.events + b.events_len;
    for (at = b.events; !rc && at < end && !dsdn_frame_next(b.events, &at, end, &f, NULL);)
        rc = collect(check, &f, &changes, error);
    if (!rc) rc = judge(check, &changes, error);
    dsdn_buffer_free(&changes);
    return rc;
}
