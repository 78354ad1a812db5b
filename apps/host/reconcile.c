#include "apps/host/reconcile.h"

#include "apps/host/listing.h"
#include "log/typed.h"
#include "roles/duty/queries.h"
#include "sinks/validator/release.h"
#include "sinks/validator/report.h"
#include "views/tokens.h"

#include <assert.h>

enum { RELEASE_PATIENCE_MS = 60000 /* a host that has just returned must first read the log */ };

struct run {
    struct wanted *wanted;
    struct organizer *organizer;
    struct host_wishes *wishes;
    struct host_plan plan;
    uint32_t named_cnt; /* hosts of the command; those that follow are in `jailed` */
    struct invitee jailed[DSDN_DELEGATIONS_MAX];
    struct listing listing;
    uint32_t told_waits; /* a bit for each kind of step */
};

struct wanted wanted_nothing(struct organizer *g)
{
    struct wanted w = {.organizer = g};
    memcpy(w.wishes.wallet, g->key.public_key, 32);
    return w;
}

struct wanted_host *want_host(struct wanted *w, struct invitee *v)
{
    assert(w->wishes.host_cnt < HOSTS_CAP);
    struct wanted_host *h = &w->wishes.hosts[w->wishes.host_cnt];
    w->hosts[w->wishes.host_cnt++] = v;
    memcpy(h->key, v->key, 32);
    return h;
}

static int plan(struct run *r, struct dsdn_error *error)
{
    return hosts_plan(organizer_state(r->organizer), r->wishes, agent_now(r->organizer->client), &r->plan,
                      error);
}

/* ---- the wallet's other hosts ---- */

static bool is_named(const struct host_wishes *w, const uint8_t key[32])
{
    for (uint32_t i = 0; i < w->host_cnt; i++)
        if (dsdn_equal32(w->hosts[i].key, key)) return true;
    return hosts_is_leaver(w, key);
}

void tell_of_silent_hosts(const struct wanted *w)
{
    struct organizer *g = w->organizer;
    uint8_t keys[DSDN_DELEGATIONS_MAX][32];
    char key[65];
    for (uint32_t i = 0, cnt = hosts_of(organizer_state(g), g->key.public_key, keys); i < cnt; i++) {
        if (is_named(&w->wishes, keys[i]) || validator_runs(g, keys[i])) continue;
        dsdn_hex_encode(keys[i], 32, key);
        say("%s has a delegation of this wallet, and does not answer; if it is lost, name it in `dsdn-host replace` or `dsdn undelegate`",
            key);
    }
}

static void want_jailed_hosts(struct run *r)
{
    struct organizer *g = r->organizer;
    uint8_t keys[DSDN_DELEGATIONS_MAX][32];
    for (uint32_t i = 0, cnt = hosts_of(organizer_state(g), g->key.public_key, keys); i < cnt; i++) {
        const struct dsdn_state *s = organizer_state(g);
        struct invitee *v = &r->jailed[i];
        bool can_return =
            dsdn_validator_jailed(s, keys[i]) && dsdn_sys_validator_find(s, keys[i]) != DSDN_NO_ROW;
        if (!can_return || is_named(r->wishes, keys[i]) || !invitee_of(v, g, keys[i]) || !invitee_runs(v))
            continue;
        if (dsdn_next_offence_closes(organizer_state(g), keys[i]))
            say("%s stays in jail, because a third jailing would close its key; remove the cause, and then run `dsdn-host unjail %s`",
                v->invitation.address, v->invitation.address);
        else
            want_host(r->wanted, v);
    }
}

static void give_up_host(struct run *r, uint32_t host)
{
    assert(host >= r->named_cnt);
    uint32_t last = --r->wishes->host_cnt;
    r->wishes->hosts[host] = r->wishes->hosts[last];
    r->wanted->hosts[host] = r->wanted->hosts[last];
}

/* ---- what the user is told ---- */

static void tell_payment(const struct run *r, const struct host_step *step)
{
    char tokens[CLI_TOKENS_LEN], key[65];
    cli_tokens_text(step->units, tokens);
    if (step->kind == STEP_WITHDRAW) {
        dsdn_hex_encode(r->wishes->leavers[step->index], 32, key);
        say("the wallet withdraws %s tokens from %s; they return after unbonding", tokens, key);
    } else if (step->kind == STEP_DELEGATE) {
        say("the wallet delegates %s tokens to %s", tokens,
            r->wanted->hosts[step->index]->invitation.address);
    } else if (step->kind == STEP_PAY_STAKE || step->kind == STEP_PAY_RELEASE) {
        say("the wallet gives %s tokens to %s, %s", tokens, r->wanted->hosts[step->index]->invitation.address,
            step->kind == STEP_PAY_STAKE ? "for its stake and fees" : "for the fee to leave jail");
    }
}

static bool has_unknown_host(const struct host_wishes *w)
{
    for (uint32_t i = 0; i < w->host_cnt; i++)
        if (dsdn_zero32(w->hosts[i].key)) return true;
    return false;
}

static void tell_cost(const struct run *r)
{
    char tokens[CLI_TOKENS_LEN];
    bool has_nodes = false;
    for (uint32_t i = 0; i < r->plan.cnt; i++) tell_payment(r, &r->plan.steps[i]);
    for (uint32_t i = 0; i < r->wanted->node_cnt; i++) {
        node_tell_cost(&r->wanted->nodes[i]);
        has_nodes |= r->wanted->nodes[i].is_invited;
    }
    if (r->plan.cost && DSDN_SETTING(organizer_state(r->organizer), gate_pilot) &&
        has_unknown_host(r->wishes))
        say("the founders must list the new host before that; this command writes a request for them");
    if (r->plan.cost)
        say("the hosts cost %s tokens in all, plus gas", cli_tokens_text(r->plan.cost, tokens));
    else if (!has_nodes)
        say("there is nothing to pay");
}

static void tell_wait(struct run *r, enum host_step_kind kind)
{
    const struct dsdn_state *s = organizer_state(r->organizer);
    long long epoch_s = DSDN_SETTING(s, validator_epoch_ms) / 1000;
    if (r->told_waits & 1u << kind) return;
    r->told_waits |= 1u << kind;
    switch (kind) {
    case STEP_AWAIT_RELEASE: say("waiting for the release from jail"); break;
    case STEP_AWAIT_POWER:
        say("waiting for the delegation to count, for about %lld to %lld s", epoch_s, 2 * epoch_s);
        break;
    case STEP_AWAIT_PLACE:
        say("waiting for the validator to become active, for about %lld s at most", epoch_s);
        break;
    case STEP_AWAIT_COMMITTEE:
        say("waiting for a committee with the new validator; a regular ceremony that is under way can add %lld s",
            (long long)(2 * DSDN_SETTING(s, ceremony_ms) + DSDN_SETTING(s, complaint_ms)) / 1000);
        break;
    case STEP_AWAIT_QUORUM: say("waiting for the new quorum set"); break;
    default: break; /* the machine's own reason is shown */
    }
}

static int invite(struct invitee *v, const char **instruction, struct dsdn_error *error)
{
    if (!v->is_invited || v->is_printed) return DSDN_OK;
    if (*instruction) say("%s", *instruction);
    *instruction = NULL;
    return invitee_invite(v, error);
}

static int invite_all(struct wanted *w, struct dsdn_error *error)
{
    const char *to_hosts = "on the new host, run `dsdn-host join INVITATION --da URL`";
    const char *to_nodes = "on each host, run `dsdn-node --join TICKET --invitation INVITATION`";
    int rc = DSDN_OK;
    for (uint32_t i = 0; !rc && i < w->wishes.host_cnt; i++) rc = invite(w->hosts[i], &to_hosts, error);
    for (uint32_t i = 0; !rc && i < w->node_cnt; i++) rc = invite(&w->nodes[i], &to_nodes, error);
    return rc;
}

/* ---- requests to hosts ---- */

/* INCOMPLETE: it has not agreed for so long. */
static int ask_release(struct invitee *v, struct wanted_host *h, uint64_t patience_ms,
                       struct dsdn_error *error)
{
    uint8_t request[DSDN_RELEASE_LEN];
    const size_t agreed_len = strlen(DSDN_RELEASE_MAGIC DSDN_RELEASE_AGREED);
    dsdn_release_write(organizer_state(v->organizer), &v->organizer->key, v->key, request);
    bool understood = invitee_call(v, (struct dsdn_view){request, sizeof request}) && v->answer.len > 4 &&
                      memcmp(v->answer.bytes, DSDN_RELEASE_MAGIC, 4) == 0;
    h->agrees = understood && v->answer.len == agreed_len &&
                memcmp(v->answer.bytes, DSDN_RELEASE_MAGIC DSDN_RELEASE_AGREED, agreed_len) == 0;
    if (h->agrees) v->failing_since_ms = 0;
    if (h->agrees || !dsdn_validator_jailed(organizer_state(v->organizer), v->key)) return DSDN_OK;
    if (invitee_failing_ms(v) < patience_ms) return DSDN_OK;
    if (understood)
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "%s stays in jail: %.*s", v->invitation.address,
                         (int)dsdn_shown((char *)v->answer.bytes + 4, v->answer.len - 4),
                         v->answer.bytes + 4);
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "%s stays in jail: %s", v->invitation.address,
                     h->answers ? "it does not answer this request; run `dsdn unjail` with its key"
                                : "it does not answer");
}

static int observe_host(struct run *r, uint32_t host, struct dsdn_error *error)
{
    struct invitee *v = r->wanted->hosts[host];
    struct wanted_host *h = &r->wishes->hosts[host];
    int rc = invitee_try_greeting(v, error);
    if (rc || dsdn_zero32(v->key)) return rc;
    if (hosts_is_leaver(r->wishes, v->key))
        return dsdn_fail(
            error, DSDN_E_USAGE,
            "the new host has the key that is to be replaced; remove %.200s, and use an empty --data",
            v->path);
    memcpy(h->key, v->key, 32);
    h->answers = invitee_runs(v);
    h->agrees = false;
    if (!dsdn_validator_jailed(organizer_state(r->organizer), v->key)) return DSDN_OK;
    return ask_release(v, h, host < r->named_cnt ? RELEASE_PATIENCE_MS : 0, error);
}

/* A host that the command does not name cannot make it fail, and is wanted only until it is free. */
static int observe_hosts(struct run *r, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    for (uint32_t i = 0; !rc && i < r->named_cnt; i++) rc = observe_host(r, i, error);
    for (uint32_t i = r->wishes->host_cnt; !rc && i-- > r->named_cnt;) {
        struct dsdn_error why = DSDN_ERROR_INIT;
        if (observe_host(r, i, &why)) say("%s", why.message);
        if (!r->wishes->hosts[i].agrees) give_up_host(r, i);
    }
    return rc;
}

/* The ticket is made only when the machine listens for it, so that it is recent. */
static int start_host(struct invitee *v, const struct wanted_host *h, struct dsdn_error *error)
{
    uint8_t admission[8 + TICKET_TEXT_CAP];
    char *ticket = (char *)admission + 8;
    if (h->answers) {
        dsdn_fail(&v->why, DSDN_E_AGAIN, "it runs, but has not registered in the log yet; see its output");
    } else if (v->is_invited && !dsdn_zero32(v->key) &&
               invitee_try(v, INVITATION_HELLO, (struct dsdn_view){NULL, 0})) {
        dsdn_store64(admission, hosts_stake(organizer_state(v->organizer)));
        int rc = organizer_ticket(v->organizer, ticket, error);
        if (rc || invitee_try(v, INVITATION_JOIN, (struct dsdn_view){admission, 8 + strlen(ticket)}))
            return rc;
    }
    return invitee_keep_waiting(v, error);
}

/* ---- payments ---- */

/* The log cannot show whether a jailed host has spent its fee on something else. */
static int give(struct invitee *v, const struct host_step *step, struct dsdn_error *error)
{
    if (step->kind == STEP_PAY_RELEASE && v->has_release_fee)
        return dsdn_fail(
            error, DSDN_E_AUTHORITY,
            "%s has spent the fee for its release, and is in jail; if its key is stolen, replace it",
            v->invitation.address);
    int rc = client_transfer(v->organizer->client, v->key, step->units, NULL, error);
    v->has_release_fee = !rc && step->kind == STEP_PAY_RELEASE;
    return rc;
}

/* It plans again, because another command may have paid before this one got the lock. */
static int pay_next(struct organizer *g, void *run, struct dsdn_error *error)
{
    struct run *r = run;
    int rc = plan(r, error);
    const struct host_step *step = rc ? NULL : hosts_next(&r->plan);
    if (!step) return rc;
    if (step->kind == STEP_PAY_STAKE || step->kind == STEP_PAY_RELEASE)
        return give(r->wanted->hosts[step->index], step, error);
    if (step->kind == STEP_DELEGATE) {
        const struct dsdn_ev_delegated e = {.validator = r->wishes->hosts[step->index].key,
                                            .amount.units = step->units};
        return agent_do(g->client, dsdn_EVENT_delegated, &e, error);
    }
    assert(step->kind == STEP_WEAKEN || step->kind == STEP_WITHDRAW);
    const struct dsdn_ev_undelegated e = {.validator = r->wishes->leavers[step->index],
                                          .amount.units =
                                              step->kind == STEP_WEAKEN ? step->units : UINT64_MAX};
    return agent_do(g->client, dsdn_EVENT_undelegated, &e, error);
}

/* ---- rounds ---- */

/* A host stops listening when its invitation expires. */
static int advance_listing(struct run *r, struct dsdn_error *error)
{
    uint8_t keys[HOSTS_CAP][32];
    uint32_t cnt = 0;
    for (const struct host_step *step = r->plan.steps; step < r->plan.steps + r->plan.cnt; step++) {
        if (step->kind != STEP_AWAIT_LISTING) continue;
        const struct invitee *v = r->wanted->hosts[step->index];
        int rc = v->is_invited ? invitation_check_time(&v->invitation, clock_time(), error) : DSDN_OK;
        if (rc) return rc;
        memcpy(keys[cnt++], v->key, 32);
    }
    return listing_advance(&r->listing, r->organizer, keys, cnt, error);
}

static int advance_hosts(struct run *r, struct dsdn_error *error)
{
    int rc = observe_hosts(r, error);
    if (!rc) rc = plan(r, error);
    while (!rc && hosts_next(&r->plan)) {
        rc = organizer_write(r->organizer, pay_next, r, error);
        if (!rc) rc = plan(r, error);
    }
    if (!rc) rc = advance_listing(r, error);
    if (!rc && r->plan.cnt) tell_wait(r, r->plan.steps->kind);
    for (const struct host_step *step = r->plan.steps; !rc && step < r->plan.steps + r->plan.cnt; step++)
        if (step->kind == STEP_AWAIT_START)
            rc = start_host(r->wanted->hosts[step->index], &r->wishes->hosts[step->index], error);
    return rc;
}

static int run_rounds(struct run *r, struct dsdn_error *error)
{
    for (;;) {
        int rc = advance_hosts(r, error);
        bool is_done = !r->plan.cnt;
        for (uint32_t i = 0; !rc && i < r->wanted->node_cnt; i++) {
            struct invitee *v = &r->wanted->nodes[i];
            if (v->is_invited) rc = node_advance(v, error);
            is_done &= !v->is_invited;
        }
        if (!rc && !is_done) rc = organizer_pause(r->organizer, error);
        if (rc || is_done) return rc;
    }
}

int reconcile(struct wanted *w, struct dsdn_error *error)
{
    struct run r = {
        .wanted = w, .organizer = w->organizer, .wishes = &w->wishes, .named_cnt = w->wishes.host_cnt};
    want_jailed_hosts(&r);
    int rc = plan(&r, error);
    if (rc)
        tell_of_silent_hosts(w);
    else
        tell_cost(&r);
    if (!rc && !w->organizer->options->dry_run) {
        rc = invite_all(w, error);
        if (!rc) rc = run_rounds(&r, error);
    }
    w->wishes.host_cnt = r.named_cnt;
    for (uint32_t i = 0; i < DSDN_DELEGATIONS_MAX; i++) invitee_close(&r.jailed[i]);
    return rc;
}
