/* create.c: `create`.  The hosts make their keys and hold the ceremony.  The genesis is written here, so that
 * a host decides nothing in it but its own key and the first block. */
#include "apps/host/first_accounts.h"
#include "apps/host/reconcile.h"

#include "views/words/operators.h"

#include <sodium.h>
#include <stdlib.h>
#include <unistd.h>

enum {
    HOSTS_MAX = 5, /* with more, the power limit refuses the first delegation */
    CEREMONIES_MAX = 4,
    REGISTRATION_MS = 600000,
    NAMESPACE_FREE_LEN = 10
};

struct creation {
    struct organizer organizer;
    const char *name;
    const struct profile *profile;
    struct invitee hosts[HOSTS_MAX + 1]; /* the members, and then the spare */
    uint32_t cnt, invited_cnt;           /* without and with the spare */
    char genesis[PATH_MAX];
    struct progress {
        struct dsdn_origin head;
        uint64_t block_ms;
        char chain_id[GENESIS_CHAIN_ID_CAP];
        struct dsdn_view committee; /* the result of its last ceremony, in its answer; may be empty */
    } progress[HOSTS_MAX];
};

/* ---- the ceremony ---- */

static int ask_progress(struct creation *c, uint32_t i, struct dsdn_error *error)
{
    struct invitee *v = &c->hosts[i];
    struct progress *p = memset(&c->progress[i], 0, sizeof *p);
    int rc = invitee_ask(v, INVITATION_PROGRESS, (struct dsdn_view){NULL, 0}, error);
    if (rc) return rc;
    struct word_reader r = {v->answer.bytes, v->answer.bytes + v->answer.len, false};
    p->head.height = word_take_number(&r, 8);
    p->head.time_ms = word_take_number(&r, 8);
    word_take(&r, p->head.hash, 32);
    word_take_text(&r, p->chain_id, sizeof p->chain_id);
    p->block_ms = word_take_number(&r, 8);
    p->committee = (struct dsdn_view){r.at, (size_t)(r.end - r.at)};
    if (r.failed)
        return dsdn_fail(error, DSDN_E_MALFORMED, "%s sent a malformed answer", v->invitation.address);
    if (strcmp(p->chain_id, c->progress->chain_id) == 0) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_USAGE, "the Celestia node of %s is on chain %s, but that of %s on %s",
                     v->invitation.address, p->chain_id, c->hosts->invitation.address, c->progress->chain_id);
}

static bool all_agree(const struct creation *c)
{
    const struct dsdn_view first = c->progress->committee;
    for (const struct progress *p = c->progress; p < c->progress + c->cnt; p++)
        if (p->committee.len != first.len || memcmp(p->committee.bytes, first.bytes, first.len) != 0)
            return false;
    return first.len != 0;
}

/* Each host is called once: one that came late would find the others gone. */
static void call_ceremony(struct creation *c)
{
    uint8_t members[HOSTS_MAX * MEMBER_TEXT_CAP], *at = members;
    char key[65], member[MEMBER_TEXT_CAP];
    for (uint32_t i = 0; i < c->cnt; i++) {
        dsdn_hex_encode(c->hosts[i].key, 32, key);
        (void)snprintf(member, sizeof member, "%s@%s", key, c->hosts[i].invitation.address);
        at = word_put_text(at, member, sizeof member);
    }
    say("the hosts generate the committee's key");
    for (uint32_t i = 0; i < c->cnt; i++)
        (void)invitee_try(&c->hosts[i], INVITATION_CEREMONY,
                          (struct dsdn_view){members, (size_t)(at - members)});
}

/* A host answers only between ceremonies.  The result of an earlier run may be for other members. */
static int form_committee(struct creation *c, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    for (uint32_t i = 0; !rc && i < c->invited_cnt; i++) rc = invitee_greet(&c->hosts[i], error);
    for (int held = 0;; held++) {
        for (uint32_t i = 0; !rc && i < c->cnt; i++) rc = ask_progress(c, i, error);
        if (rc || (held && all_agree(c))) return rc;
        if (held == CEREMONIES_MAX)
            return dsdn_fail(
                error, DSDN_E_IO,
                "the key ceremony keeps failing; check that the hosts reach each other, and see their output");
        call_ceremony(c);
    }
}

/* ---- the genesis ---- */

static int by_height(const void *left, const void *right)
{
    const struct progress *a = left, *b = right;
    return (a->head.height > b->head.height) - (a->head.height < b->head.height);
}

static void on_notice(void *self, bool important, const char *text)
{
    (void)self;
    if (important) say("%s", text);
}

static int write_genesis(struct creation *c, struct dsdn_error *error)
{
    const struct organizer *g = &c->organizer;
    struct genesis_options n = g->options->network;
    struct genesis_created created;
    uint8_t ns[DSDN_NAMESPACE_LEN] = {0};
    char committee[PATH_MAX];
    randombytes_buf(ns + sizeof ns - NAMESPACE_FREE_LEN, NAMESPACE_FREE_LEN);
    qsort(c->progress, c->cnt, sizeof *c->progress, by_height);
    const struct progress *median = &c->progress[c->cnt / 2]; /* one node may be far behind */
    n.output = c->genesis;
    n.network = c->name;
    n.start = &median->head;
    n.parameters.block_ms = median->block_ms;
    n.chain_id = median->chain_id;
    n.ns = ns;
    n.committee = committee;
    n.notice = on_notice;
    if (first_accounts_need_listing(g->options, c->profile)) {
        memcpy(n.operators.keys[n.operators.cnt++], g->key.public_key, 32);
        if (c->invited_cnt > c->cnt) memcpy(n.operators.keys[n.operators.cnt++], c->hosts[c->cnt].key, 32);
    }
    int rc = client_path(g->home, "committee.json", committee, error);
    if (rc) return rc;
    rc =
        dsdn_io_write_file(&dsdn_io_system, committee, median->committee.bytes, median->committee.len, error);
    if (!rc) rc = first_accounts_add(&n, g->options, c->profile, g->key.public_key, error);
    if (!rc) rc = genesis_create(&n, &created, error);
    if (!rc) say("wrote %s, for the chain %s", c->genesis, created.chain_id);
    accounts_free(&n.accounts);
    (void)unlink(committee);
    return rc;
}

/* The first ticket.  EXISTS: the home's genesis is not the one that this command is working on. */
static int read_genesis(const struct creation *c, char ticket[TICKET_TEXT_CAP], struct dsdn_error *error)
{
    struct ticket t = {.peer_cnt = TICKET_PEERS};
    struct dsdn_genesis genesis;
    int rc = dsdn_genesis_load(&genesis, &dsdn_io_system, c->genesis, error);
    if (rc) return rc;
    const struct dsdn_ev_genesis_declared *e = &genesis.event;
    memcpy(t.genesis, genesis.hash, 32);
    (void)snprintf(t.name, sizeof t.name, "%.*s", (int)e->network_id.len, (const char *)e->network_id.bytes);
    bool is_ours = strcmp(t.name, c->name) == 0 && e->committee.count == c->cnt;
    for (uint32_t i = 0; is_ours && i < c->cnt; i++)
        is_ours = memmem(e->committee.items, e->committee.len, c->hosts[i].key, 32) != NULL;
    dsdn_genesis_free(&genesis);
    if (!is_ours)
        return dsdn_fail(error, DSDN_E_EXISTS, "%.200s already has a network; another one needs a new --home",
                         c->organizer.home);
    for (uint32_t i = 0; i < TICKET_PEERS; i++) {
        memcpy(t.peers[i].key, c->hosts[i].key, 32);
        memcpy(t.peers[i].address, c->hosts[i].invitation.address, INVITATION_ADDRESS_CAP);
    }
    return ticket_format(&t, ticket, error);
}

/* ---- the start ---- */

static int start_hosts(struct creation *c, struct dsdn_error *error)
{
    uint8_t *text = NULL;
    size_t len = 0;
    int rc = dsdn_io_read_file(&dsdn_io_system, c->genesis, DSDN_GENESIS_MAX, &text, &len, error);
    for (struct invitee *v = c->hosts; !rc && v < c->hosts + c->cnt; v++) /* so that they start together */
        v->is_told = invitee_runs(v) || invitee_try(v, INVITATION_GENESIS, (struct dsdn_view){text, len});
    for (uint32_t i = 0; !rc && i < c->cnt; i++)
        rc = invitee_start(&c->hosts[i], INVITATION_GENESIS, (struct dsdn_view){text, len}, error);
    free(text);
    return rc;
}

static int give_power(struct creation *c, struct dsdn_error *error)
{
    struct organizer *g = &c->organizer;
    struct wanted wanted = wanted_nothing(g);
    say("the hosts run; delegating %llu tokens to each", (unsigned long long)(g->options->power / TOKEN));
    for (uint32_t i = 0; i < c->cnt; i++) want_host(&wanted, &c->hosts[i])->power = g->options->power;
    return reconcile(&wanted, error);
}

/* A ticket needs the address of a member, and one that has just been listed has not registered it yet. */
static int await_address(struct organizer *g, struct dsdn_error *error)
{
    char ticket[TICKET_TEXT_CAP];
    const uint64_t end_ms = clock_ticks() + REGISTRATION_MS;
    int rc = DSDN_OK;
    while (!rc && clock_ticks() < end_ms && organizer_ticket(g, ticket, NULL) == DSDN_E_INCOMPLETE)
        rc = organizer_pause(g, error);
    return rc;
}

/* A command that is repeated with further options cannot change the genesis. */
static void tell_of_list(const struct organizer *g)
{
    const struct dsdn_state *s = organizer_state(g);
    const struct genesis_keys *operators = &g->options->network.operators;
    char remedy[OPERATOR_REMEDY_LEN];
    for (uint32_t i = 0; i < operators->cnt; i++)
        if (!dsdn_operator_allowed(s, operators->keys[i]))
            say("warning: the genesis was written without one --operator; %s",
                operator_remedy(s, operators->keys[i], remedy));
    if (DSDN_SETTING(s, gate_pilot))
        say("only listed keys register nodes%s; `dsdn-validator operators` prints them, and `dsdn-validator decide admit` adds more",
            DSDN_SETTING(s, market_listed) ? " and trade in the market" : "");
}

static int create(struct creation *c, struct dsdn_error *error)
{
    struct organizer *g = &c->organizer;
    char ticket[TICKET_TEXT_CAP];
    bool has_genesis = exists(c->genesis);
    int rc = has_genesis ? read_genesis(c, ticket, error) : DSDN_OK;
    if (!rc) say("on each host, run `dsdn-host join INVITATION --da URL` with the invitation of its line");
    for (uint32_t i = 0; !rc && i < c->invited_cnt; i++) rc = invitee_invite(&c->hosts[i], error);
    if (!rc && !has_genesis) {
        rc = form_committee(c, error);
        if (!rc) rc = write_genesis(c, error);
        if (!rc) rc = read_genesis(c, ticket, error);
    }
    if (!rc) rc = start_hosts(c, error);
    if (!rc) rc = organizer_connect(g, ticket, error);
    if (!rc) rc = give_power(c, error);
    if (!rc) rc = await_address(g, error);
    if (!rc) rc = organizer_print_ticket(g, error);
    if (rc) return rc;
    first_accounts_tell(g->options, c->profile, g->home);
    tell_of_list(g);
    return c->invited_cnt > c->cnt ? add_first_spare(&c->hosts[c->cnt], error) : DSDN_OK;
}

int command_create(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    static struct creation c;
    const struct options *o = options;
    const char *addresses[HOSTS_MAX + 1];
    c.name = arguments->items[0];
    c.invited_cnt = c.cnt = arguments->cnt - 1;
    memcpy(addresses, arguments->items + 1, c.cnt * sizeof *addresses);
    if (o->first_spare) addresses[c.invited_cnt++] = o->first_spare;
    int rc = profile_find(o->network.profile, &c.profile, error);
    if (!rc && !profile_is_public(c.profile))
        rc = dsdn_fail(error, DSDN_E_USAGE, "the profile %s needs `dsdn-coordinator init`", c.profile->name);
    if (!rc) rc = first_accounts_check(o, c.profile, error);
    if (!rc) rc = organizer_open(&c.organizer, o, true, error);
    if (!rc) rc = client_path(c.organizer.home, "genesis.json", c.genesis, error);
    if (!rc) rc = invitees_open(c.hosts, &c.organizer, addresses, c.invited_cnt, INVITED_VALIDATOR, error);
    if (!rc) rc = create(&c, error);
    for (uint32_t i = 0; !rc && i < c.cnt; i++) invitee_finish(&c.hosts[i]);
    for (uint32_t i = 0; i < c.invited_cnt; i++) invitee_close(&c.hosts[i]);
    return organizer_close(&c.organizer, rc);
}
