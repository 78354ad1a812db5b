/* replace.c: `replace` and `add`.
 *
 * The validators with the most power are active.  The lost one first keeps nine tenths of what its successor
 * gets, so that it is the one to be displaced, and no smaller stake takes its place in between.  The running
 * hosts then change the committee and the quorum set by themselves. */
#include "apps/host/invitee.h"

#include "client/survey.h"
#include "client/wallet/plan.h"
#include "roles/amount.h"
#include "roles/committee/queries.h"
#include "roles/delegation/queries.h"
#include "sinks/committee/members.h"

static bool has_seat(const struct organizer *g, const uint8_t key[32])
{
    struct dsdn_members m;
    const struct dsdn_state *s = organizer_state(g);
    return dsdn_members_of(s, dsdn_head(s)->authority_epoch, &m) &&
           dsdn_members_by_key(&m, key) != DSDN_NO_MEMBER;
}

static bool is_in_quorum(const struct organizer *g, const uint8_t key[32])
{
    struct dsdn_signer_set set;
    uint32_t id;
    if (!dsdn_follow_signers(g->client->follower.follow, DSDN_SET_QUORUM, &id, &set)) return false;
    for (size_t i = 0; i < set.count; i++)
        if (dsdn_equal32(set.members + 32 * i, key)) return true;
    return false;
}

static uint64_t delegated_to(const struct organizer *g, const uint8_t validator[32])
{
    const struct dsdn_row_delegation *d =
        dsdn_delegation_of(organizer_state(g), g->key.public_key, validator);
    return d ? d->pending + dsdn_delegation_value(organizer_state(g), d) : 0;
}

/* A tenth above the minimum, so that one slash does not remove the validator. */
static uint64_t stake_needed(const struct dsdn_state *s)
{
    uint64_t least = dsdn_whole(DSDN_SETTING(s, stake_min_validator));
    return least + least / 10;
}

/* ---- who is replaced ---- */

/* Anybody can register any address, so only members and the wallet's own validators count. */
static int find_by_address(const struct organizer *g, const char *host, const uint8_t successor[32],
                           uint8_t key[32], struct dsdn_error *error)
{
    const struct dsdn_state *s = organizer_state(g);
    const struct dsdn_table *nodes = &s->tables[dsdn_TABLE_node];
    char wanted[INVITATION_ADDRESS_CAP], address[INVITATION_ADDRESS_CAP];
    uint32_t cnt = 0;
    int rc = read_address(host, wanted, error);
    for (uint32_t row = 0; !rc && row < nodes->row_end; row++) {
        const uint8_t *id = dsdn_table_live(nodes, row) ? dsdn_node_at(s, row)->id : successor;
        if (dsdn_equal32(id, successor) || (!delegated_to(g, id) && !is_in_quorum(g, id))) continue;
        if (follower_address(&g->client->follower, id, address, sizeof address) &&
            strcasecmp(address, wanted) == 0 && !cnt++)
            memcpy(key, id, 32);
    }
    if (rc || cnt == 1) return rc;
    return dsdn_fail(error, DSDN_E_USAGE, "%s at %s; give a key from `dsdn validators`, and the new host",
                     cnt ? "several validators are" : "no validator is", wanted);
}

/* Names of hosts often differ in one digit, and a withdrawn delegation is locked for weeks. */
static int check_lost(const struct invitee *v, const char *host, struct dsdn_error *error)
{
    struct invitee lost = {.organizer = v->organizer};
    char key[65];
    memcpy(lost.key, v->lost, 32);
    dsdn_hex_encode(v->lost, 32, key);
    int rc = read_address(host, lost.invitation.address, error);
    if (!rc && invitee_runs(&lost))
        rc = dsdn_fail(error, DSDN_E_EXISTS,
                       "a daemon is running at %s, so it is not lost; to replace it anyway, name it as %s",
                       lost.invitation.address, key);
    invitee_close(&lost, false);
    return rc;
}

static int find_lost(struct invitee *v, const char *text, struct dsdn_error *error)
{
    uint8_t key[32] = {0};
    bool is_key = strlen(text) >= 8 && !strpbrk(text, ".:");
    int rc = is_key ? wallet_find_validator(organizer_state(v->organizer), text, key, error)
                    : find_by_address(v->organizer, text, v->key, key, error);
    if (dsdn_zero32(v->key)) { /* until a host has used the invitation, the choice can be corrected */
        memcpy(v->lost, key, 32);
        return rc || is_key ? rc : check_lost(v, text, error);
    }
    if (rc ? !dsdn_zero32(v->lost) : dsdn_equal32(key, v->lost)) return DSDN_OK; /* it may have left by now */
    return dsdn_fail(error, DSDN_E_USAGE,
                     "%.200s belongs to another command; finish that, or remove the file", v->path);
}

/* The power that the lost validator keeps until its successor is active. */
static uint64_t interim_power(const struct invitee *v)
{
    const struct dsdn_state *s = organizer_state(v->organizer);
    const struct dsdn_table *validators = &s->tables[dsdn_sys_TABLE_validator];
    uint64_t least = v->organizer->options->power;
    for (uint32_t row = 0; row < validators->row_end; row++) {
        const uint8_t *id = dsdn_table_live(validators, row) ? dsdn_sys_validator_at(s, row)->id : v->lost;
        if (!dsdn_equal32(id, v->lost) && dsdn_validator_active(s, id) && is_in_quorum(v->organizer, id) &&
            power_of(s, id) < least)
            least = power_of(s, id);
    }
    return least / 10 * 9;
}

/* What the lost validator has from others than this wallet. */
static uint64_t foreign_power(const struct invitee *v)
{
    const struct dsdn_state *s = organizer_state(v->organizer);
    const struct dsdn_row_delegation_pool *pool = dsdn_delegation_pool_of(s, v->lost);
    return own_stake(s, v->lost) +
           dsdn_capped_sub(pool ? pool->bonded + pool->pending : 0, delegated_to(v->organizer, v->lost));
}

static uint32_t count_delegations(const struct organizer *g)
{
    struct dsdn_walk walk;
    uint32_t cnt = 0;
    dsdn_walk_begin(&walk, &organizer_state(g)->tables[dsdn_TABLE_delegation], 0, g->key.public_key, 32);
    while (dsdn_walk_next(&walk) != DSDN_NO_ROW) cnt++;
    return cnt;
}

/* Before anything is paid. */
static int check_plan(struct invitee *v, struct dsdn_error *error)
{
    const struct organizer *g = v->organizer;
    const struct dsdn_state *s = organizer_state(g);
    uint64_t gift = stake_needed(s) + FEE_MONEY, needed = dsdn_capped_add(g->options->power, gift + TOKEN);
    if (dsdn_chain_spendable(s, g->key.public_key, agent_now(g->client)) < needed)
        return dsdn_fail(error, DSDN_E_INCOMPLETE,
                         "the wallet needs %llu tokens that it can spend; nothing was done",
                         (unsigned long long)(needed / TOKEN));
    if (count_delegations(g) >= DSDN_DELEGATIONS_MAX)
        return dsdn_fail(error, DSDN_E_USAGE,
                         "the wallet has %d delegations, which is the limit; end one with `dsdn undelegate`",
                         DSDN_DELEGATIONS_MAX);
    if (dsdn_validator_active(s, v->lost) && foreign_power(v) > interim_power(v))
        return dsdn_fail(
            error, DSDN_E_USAGE,
            "the lost validator has %llu tokens that are not this wallet's, so another would be displaced; delegate more to the others and raise --power, or wait until it is jailed",
            (unsigned long long)(foreign_power(v) / TOKEN));
    if (invitee_runs(v))
        return dsdn_fail(error, DSDN_E_EXISTS, "a daemon is running at %s; stop it, or name another host",
                         v->invitation.address);
    say("the host that uses this invitation is given %llu tokens, and a delegation of %llu",
        (unsigned long long)(gift / TOKEN), (unsigned long long)(g->options->power / TOKEN));
    return DSDN_OK;
}

/* ---- the transactions ---- */

/* A key that has signed anything is not paid again. */
static int fund(struct organizer *g, void *self, struct dsdn_error *error)
{
    const struct invitee *v = self;
    const struct dsdn_state *s = organizer_state(g);
    uint64_t missing =
        dsdn_capped_sub(stake_needed(s) + FEE_MONEY, dsdn_chain_spendable(s, v->key, agent_now(g->client)));
    if (!missing || own_stake(s, v->key)) return DSDN_OK;
    if (agent_next(g->client, v->key) == 1) return client_transfer(g->client, v->key, missing, NULL, error);
    return missing < FEE_MONEY ? DSDN_OK
                               : dsdn_fail(error, DSDN_E_AUTHORITY,
                                           "the key of %s has been used for something else than its stake",
                                           v->invitation.address);
}

static int undelegate(const struct invitee *v, uint64_t kept, struct dsdn_error *error)
{
    const struct organizer *g = v->organizer;
    uint64_t units = dsdn_capped_sub(delegated_to(g, v->lost), kept);
    bool is_all = kept <= dsdn_whole(DSDN_SETTING(organizer_state(g), delegation_min));
    const struct dsdn_ev_undelegated e = {.validator = v->lost, .amount.units = is_all ? UINT64_MAX : units};
    return units > kept / 100 ? agent_do(g->client, dsdn_EVENT_undelegated, &e, error) : DSDN_OK;
}

static int weaken_lost(struct organizer *g, void *self, struct dsdn_error *error)
{
    (void)g;
    return undelegate(self, dsdn_capped_sub(interim_power(self), foreign_power(self)), error);
}

static int leave_lost(struct organizer *g, void *self, struct dsdn_error *error)
{
    (void)g;
    return undelegate(self, 0, error);
}

/* ---- the commands ---- */

static int start_host(struct invitee *v, struct dsdn_error *error)
{
    struct organizer *g = v->organizer;
    uint8_t admission[8 + TICKET_TEXT_CAP];
    char *ticket = (char *)admission + 8;
    dsdn_store64(admission, stake_needed(organizer_state(g)));
    int rc = organizer_ticket(g, ticket, error);
    if (!rc && dsdn_zero32(v->key)) rc = check_plan(v, error);
    if (!rc) say("on the new host, run `dsdn-host join INVITATION --da URL`");
    if (!rc) rc = invitee_invite(v, error);
    if (!rc) rc = invitee_greet(v, error);
    if (!rc && dsdn_equal32(v->key, v->lost))
        rc = dsdn_fail(
            error, DSDN_E_USAGE,
            "the new host has the key that is to be replaced; remove %.200s, and use an empty --data",
            v->path);
    if (!rc) rc = organizer_write(g, fund, v, error);
    if (!rc) rc = invitee_start(v, INVITATION_JOIN, (struct dsdn_view){admission, 8 + strlen(ticket)}, error);
    while (!rc && !own_stake(organizer_state(g), v->key)) rc = organizer_wait(g, error);
    return rc;
}

/* NULL: nothing. */
static const char *what_remains(const struct invitee *v)
{
    const struct organizer *g = v->organizer;
    if (has_seat(g, v->lost)) return "a committee without the lost validator";
    if (is_in_quorum(g, v->lost) || !is_in_quorum(g, v->key)) return "the new quorum set";
    const struct dsdn_state *s = organizer_state(g);
    bool all_sit = DSDN_SETTING(s, max_validators) <= DSDN_SETTING(s, committee_seats);
    return all_sit && !has_seat(g, v->key) ? "a committee with the new validator" : NULL;
}

static int await_protection(const struct invitee *v, struct dsdn_error *error)
{
    struct organizer *g = v->organizer;
    int rc = DSDN_OK;
    for (const char *told = NULL, *remains; !rc && (remains = what_remains(v)); told = remains) {
        if (!dsdn_validator_active(organizer_state(g), v->key))
            return dsdn_fail(
                error, DSDN_E_INCOMPLETE,
                "the new validator is jailed, or has too little power to be active; see `dsdn validators`, and run this command again");
        if (remains != told) say("waiting for %s", remains);
        rc = organizer_wait(g, error);
    }
    return rc;
}

/* The log does not show a loss at once, so each member is asked. */
static int check_members(struct organizer *g, struct dsdn_error *error)
{
    struct network_view view = {.members = NULL};
    char name[NETWORK_NAME_LEN];
    int rc = client_survey(g->client, NULL, &view, error);
    for (const struct network_member *m = view.members; !rc && m < view.members + view.cnt; m++)
        if (m->role != MEMBER_NODE && m->expected && !m->answered)
            rc = dsdn_fail(error, DSDN_E_INCOMPLETE,
                           "the host is replaced, but %s %s does not answer; see `dsdn network status`",
                           network_role_name(m->role), network_name(m->key, name));
    network_view_close(&view);
    return rc;
}

int command_replace(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    static struct organizer g;
    static struct invitee v;
    int rc = organizer_open(&g, options, false, error);
    if (!rc && arguments->cnt == 1 && !strpbrk(arguments->items[0], ".:"))
        rc = dsdn_fail(error, DSDN_E_USAGE,
                       "give the lost host's DNS name or address, or its key and the new host");
    if (!rc) rc = invitee_open(&v, &g, arguments->items[arguments->cnt - 1], INVITED_VALIDATOR, error);
    if (!rc) rc = organizer_connect(&g, NULL, error);
    if (!rc) rc = find_lost(&v, arguments->items[0], error);
    if (!rc) rc = start_host(&v, error);
    if (!rc) rc = organizer_write(&g, weaken_lost, &v, error);
    if (!rc) rc = organizer_delegate(&g, v.key, error);
    if (!rc) rc = organizer_await_power(&g, v.key, error);
    if (!rc) rc = organizer_write(&g, leave_lost, &v, error);
    if (!rc) rc = await_protection(&v, error);
    if (!rc) rc = organizer_print_ticket(&g, error);
    invitee_close(&v, !rc);
    if (!rc) rc = check_members(&g, error);
    if (!rc) say("the network is protected again: all members of the committee and the quorum set answer");
    return organizer_close(&g, rc);
}

static void tell_of_limit(const struct dsdn_state *s)
{
    const struct dsdn_table *validators = &s->tables[dsdn_sys_TABLE_validator];
    long long limit = DSDN_SETTING(s, max_validators);
    if (validators->live_cnt <= limit)
        say("the validator is active");
    else
        say("the validator has its power. To make a place for it, the founders run `dsdn-validator decide parameter max_validators %lld`",
            limit + 1);
}

int command_add(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    static struct organizer g;
    static struct invitee v;
    int rc = organizer_open(&g, options, false, error);
    if (!rc) rc = invitee_open(&v, &g, arguments->items[0], INVITED_VALIDATOR, error);
    if (!rc && !dsdn_zero32(v.lost))
        rc = dsdn_fail(error, DSDN_E_USAGE, "%.200s belongs to `replace`; finish that, or remove the file",
                       v.path);
    if (!rc) rc = organizer_connect(&g, NULL, error);
    if (!rc) rc = start_host(&v, error);
    if (!rc) rc = organizer_delegate(&g, v.key, error);
    if (!rc) rc = organizer_await_power(&g, v.key, error);
    if (!rc) tell_of_limit(organizer_state(&g));
    invitee_close(&v, !rc);
    return organizer_close(&g, rc);
}
