/* replace.c: `replace`, `add` and `unjail`.  Each wants one host, and leaves the steps to reconcile.h. */
#include "apps/host/leavers.h"
#include "apps/host/listing.h"
#include "apps/host/reconcile.h"

#include "client/operator/survey.h"
#include "roles/committee/queries.h"
#include "roles/duty/queries.h"
#include "sinks/validator/report.h"

enum {
    NEW_HOST_MS = 3600000, /* for it to fetch the history */
    SETTLE_MS = 30000,     /* for all members to see the latest change */
    TELL_MS = 60000
};

/* ---- evidence ---- */

/* *is_complete: all have told their history, which hosts on Avail do not. */
static int survey(struct organizer *g, const uint8_t *host, bool *is_complete, struct dsdn_error *error)
{
    struct network_view view = {.members = NULL};
    int rc = client_survey(g->client, NULL, &view, error);
    if (!rc) rc = network_view_total(&view, organizer_state(g), error);
    if (!rc) rc = network_view_protected(&view, host, error);
    *is_complete = true;
    for (uint32_t i = 0; !rc && i < view.cnt; i++) {
        const struct network_member *m = &view.members[i];
        if (host ? dsdn_equal32(m->key, host) : m->role == MEMBER_COORDINATOR)
            *is_complete &= network_view_can(&view, m->key, DSDN_SERVES_HISTORY) == DSDN_PRESENT;
    }
    network_view_close(&view);
    return rc;
}

/* The log gives duties, but only a host's own record shows that it does them.  host NULL: all members. */
static int await_evidence(struct organizer *g, const uint8_t *host, bool *is_complete,
                          struct dsdn_error *error)
{
    const uint64_t begun_ms = clock_ticks();
    for (uint64_t tell_ms = 0;;) {
        struct dsdn_error why = DSDN_ERROR_INIT;
        int rc = survey(g, host, is_complete, &why);
        if (rc != DSDN_E_INCOMPLETE) return rc ? client_fail(error, &why) : DSDN_OK;
        const uint64_t now_ms = clock_ticks(), waited_ms = now_ms - begun_ms;
        if (waited_ms > (host ? NEW_HOST_MS : SETTLE_MS))
            return dsdn_fail(error, rc,
                             "all is paid, but %.300s; see `dsdn network status`, and run this command again",
                             why.message);
        if (now_ms >= tell_ms) {
            say("waiting, because %s", why.message);
            tell_ms = now_ms + TELL_MS;
        }
        do rc = organizer_pause(g, error);
        while (!rc && clock_ticks() < now_ms + waited_ms / 16); /* a survey asks every node too */
        if (rc) return rc;
    }
}

/* ---- the wanted host ---- */

static bool has_leaver_with_tokens(const struct dsdn_state *s, const struct host_wishes *w)
{
    for (uint32_t i = 0; i < w->leaver_cnt; i++)
        if (hosts_delegated(s, w->wallet, w->leavers[i])) return true;
    return false;
}

/* Without --power, a delegation that exists is raised only to promote a spare. */
static int choose_power(const struct invitee *v, struct host_wishes *w, struct dsdn_error *error)
{
    const struct options *o = v->organizer->options;
    const struct dsdn_state *s = organizer_state(v->organizer);
    struct wanted_host *h = w->hosts;
    bool is_new = !hosts_delegated(s, w->wallet, v->key);
    bool is_promoted = h->needs_place && !v->is_invited && has_leaver_with_tokens(s, w);
    if (!is_new && !is_promoted && !o->has_power) return DSDN_OK;
    h->power = o->spare && !o->has_power ? hosts_spare_power(s, w, o->power) : o->power;
    return o->spare && !dsdn_validator_active(s, v->key) ? hosts_check_spare(s, w, h->power, error) : DSDN_OK;
}

static int want_successor(struct wanted *w, struct invitee *v, const char *lost, struct dsdn_error *error)
{
    char ticket[TICKET_TEXT_CAP];
    if (invitee_recognize(v) == RUNS_OTHER)
        return dsdn_fail(
            error, DSDN_E_EXISTS,
            "a daemon is running at %s, and has no delegation of this wallet; stop it, or name another host",
            v->invitation.address);
    struct wanted_host *h = want_host(w, v);
    h->succeeds = true;
    h->needs_place = lost && !v->organizer->options->spare;
    int rc = organizer_ticket(v->organizer, ticket, error); /* without one, nobody should be paid */
    if (!rc) rc = leavers_find(v, lost, &w->wishes, error);
    return rc ? rc : choose_power(v, &w->wishes, error);
}

/* ---- the results ---- */

static int confirm_protection(const struct wanted *w, const struct invitee *v, struct dsdn_error *error)
{
    bool is_complete;
    int rc = await_evidence(w->organizer, v->key, &is_complete, error);
    if (!rc) tell_of_silent_hosts(w);
    if (!rc) rc = await_evidence(w->organizer, NULL, &is_complete, error);
    if (rc) return rc;
    if (is_complete)
        say("the network is protected again: every member does its duties, and serves the whole history");
    else
        say("the host is replaced, but some members do not tell whether they have the history");
    return DSDN_OK;
}

static int confirm_spare(const struct invitee *v, struct dsdn_error *error)
{
    bool is_complete;
    int rc = await_evidence(v->organizer, v->key, &is_complete, error);
    if (rc) return rc;
    if (dsdn_validator_active(organizer_state(v->organizer), v->key))
        say("%s is no spare, because there is a place for it: it is an active validator",
            v->invitation.address);
    else if (!is_complete)
        say("the spare runs, but does not tell whether it has the history");
    else
        say("the spare is ready, and has the whole history. After a loss, `dsdn-host replace LOST %s` promotes it at once",
            v->invitation.address);
    return DSDN_OK;
}

/* With equal power, a newcomer can win the place of a member, which then needs the further one. */
static bool has_displaced_member(const struct dsdn_state *s, const uint8_t key[32])
{
    const uint8_t *hosts[DSDN_HOSTS_MAX];
    uint64_t power = dsdn_sys_validator_at(s, dsdn_sys_validator_find(s, key))->stake;
    for (uint32_t i = 0, cnt = dsdn_hosts(s, hosts); i < cnt; i++) {
        if (!dsdn_host_is_spare(s, hosts[i])) continue;
        uint64_t other = dsdn_sys_validator_at(s, dsdn_sys_validator_find(s, hosts[i]))->stake;
        if (hosts_in_quorum(s, hosts[i]) || other > power - power / 10) return true; /* a spare has less */
    }
    return false;
}

static void tell_of_limit(const struct dsdn_state *s, const uint8_t key[32])
{
    long long limit = DSDN_SETTING(s, max_validators);
    if (dsdn_validator_active(s, key) && !has_displaced_member(s, key))
        say("the validator is active");
    else
        say("the validator has its power. To make a place for it, %s parameter max_validators %lld`",
            dsdn_governance_mode(s) == DSDN_MODE_BOOTSTRAP ? "the founders run `dsdn-validator decide"
                                                           : "a validator runs `dsdn-validator propose",
            limit + 1);
}

/* ---- the commands ---- */

/* lost NULL: `add`. */
static int admit(struct invitee *v, const char *lost, struct dsdn_error *error)
{
    struct organizer *g = v->organizer;
    struct wanted w = wanted_nothing(g);
    int rc = listing_check_options(g, error);
    if (!rc) rc = want_successor(&w, v, lost, error);
    if (!rc) rc = reconcile(&w, error);
    if (rc || g->options->dry_run) return rc;
    leavers_forget(g, &w.wishes);
    invitee_finish(v);
    if (lost) rc = organizer_print_ticket(g, error);
    if (rc) return rc;
    if (g->options->spare) return confirm_spare(v, error);
    if (lost) return confirm_protection(&w, v, error);
    tell_of_limit(organizer_state(g), v->key);
    return DSDN_OK;
}

int add_first_spare(struct invitee *spare, struct dsdn_error *error)
{
    const struct options *given = spare->organizer->options;
    struct options o = *given;
    o.spare = true;
    o.has_power = false; /* --power is that of the members */
    spare->organizer->options = &o;
    int rc = admit(spare, NULL, error);
    spare->organizer->options = given;
    return rc;
}

static int unjail(struct invitee *v, const char *lost, struct dsdn_error *error)
{
    struct organizer *g = v->organizer;
    struct wanted w = wanted_nothing(g);
    (void)lost;
    memset(v->key, 0, 32); /* an unfinished invitation stays with its own command */
    *v->path = 0;
    if (invitee_recognize(v) != RUNS_OURS)
        return dsdn_fail(
            error, DSDN_E_INCOMPLETE,
            "no validator with a delegation of this wallet answers at %s; start it, or replace it",
            v->invitation.address);
    bool was_jailed = dsdn_validator_jailed(organizer_state(g), v->key);
    if (was_jailed && dsdn_next_offence_closes(organizer_state(g), v->key))
        say("warning: this is its second jailing, and a third would close its key for good");
    want_host(&w, v);
    int rc = reconcile(&w, error);
    if (!rc && !was_jailed)
        say("%s is not in jail", v->invitation.address);
    else if (!rc && !g->options->dry_run)
        say("%s has left jail, and its power counts again from the next epoch", v->invitation.address);
    return rc;
}

typedef int host_command(struct invitee *v, const char *lost, struct dsdn_error *error);

static int with_host(const struct options *o, host_command *command, const char *address, const char *lost,
                     struct dsdn_error *error)
{
    static struct organizer g;
    static struct invitee v;
    int rc = organizer_open(&g, o, false, error);
    if (!rc) rc = invitee_open(&v, &g, address, INVITED_VALIDATOR, error);
    if (!rc) rc = organizer_connect(&g, NULL, error);
    if (!rc) rc = command(&v, lost, error);
    invitee_close(&v);
    return organizer_close(&g, rc);
}

int command_replace(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    if (arguments->cnt == 1 && !strpbrk(arguments->items[0], ".:"))
        return dsdn_fail(error, DSDN_E_USAGE,
                         "give the lost host's DNS name or address, or its key and the new host");
    return with_host(options, admit, arguments->items[arguments->cnt - 1], arguments->items[0], error);
}

int command_add(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    return with_host(options, admit, arguments->items[0], NULL, error);
}

int command_unjail(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    return with_host(options, unjail, arguments->items[0], NULL, error);
}
