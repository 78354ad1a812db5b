/* survey.c: nodes are asked where they serve chunks, so that the answer also shows whether users can reach them.  Coordinators are
 * asked as peers and at their URLs.  Validators come last, because only coordinators know where those that are no peers listen. */
#include "client/operator/survey.h"

#include "adapters/p2p/dht.h"
#include "adapters/p2p/discovery.h"
#include "adapters/p2p/vitals_exchange.h"
#include "sinks/transfer/pin.h"

#include <stdlib.h>
#include <sys/resource.h>

enum {
    CALLS_MAX = 320,
    FILES_PER_CALL = 16, /* a carrier, and a dial by several routes */
    POLL_MS = 5,
    TURN_MAX_MS = 250, /* a longer turn means that this process was paused, which says nothing about the members */
    STALE_MS = 300000  /* an idle coordinator publishes a batch every minute */
};

struct call {
    struct network_member *member; /* NULL: the slot is free */
    uint64_t deadline_ms;
    struct dsdn_carry *carrier; /* NULL: it is asked as a peer, */
    uint64_t link;              /* on this link; 0: none at present */
    uint32_t attempts;
    struct dht_lookup *lookup;
};

struct survey {
    struct dsdn *client;
    struct network_view *view;
    struct p2p *p2p; /* NULL: the home has not joined */
    uint64_t elapsed_ms;
    uint32_t next[MEMBER_ROLES]; /* the first member that has not been considered */
    uint32_t open[MEMBER_ROLES]; /* calls and HTTP requests under way */
    uint32_t call_cnt;
    struct call calls[CALLS_MAX];
    struct dsdn_http_call *requests[COORDINATORS_MAX];
};

static void end_call(struct survey *s, struct call *c)
{
    s->open[c->member->role]--;
    dsdn_carry_free(c->carrier);
    dht_release(c->lookup);
    *c = (struct call){.member = NULL};
}

/* A coordinator may have answered by its other route. */
static void note(struct network_member *m, enum member_health health, const char *why)
{
    if (!m->answered) network_member_set(m, health, why);
}

/* ---- RPC ---- */

static bool begin_rpc(struct survey *s, struct call *c)
{
    struct network_member *m = c->member;
    struct dsdn_error why = DSDN_ERROR_INIT;
    const struct dsdn_carry_options options = {.refusals = true, .requests = 1, .pipes = 1, .dialer = m->role == MEMBER_NODE ? p2p_dialer(s->p2p) : NULL};
    const struct pin pin = pin_of(follower_state(&s->client->follower), m->key);
    if (dsdn_carry_new(&options, &c->carrier, &why))
        note(m, HEALTH_UNKNOWN, why.message);
    else if (pin_ask(c->carrier, m->address, m->key, &pin, 1, VITALS_REQUEST, (struct dsdn_view){NULL, 0}, &why))
        note(m, HEALTH_SILENT, why.message);
    else
        return true;
    return false;
}

static void poll_rpc(struct survey *s, struct call *c)
{
    struct dsdn_carry_in in;
    if (!dsdn_carry_next(c->carrier, &in)) return;
    if (in.what == DSDN_CARRY_ANSWER)
        network_view_read(s->view, c->member, in.bytes);
    else
        note(c->member, HEALTH_SILENT, in.why);
    dsdn_carry_release(c->carrier, &in);
    end_call(s, c);
}

/* ---- peers ---- */

static struct call *call_on(struct survey *s, uint64_t link)
{
    for (struct call *c = s->calls; c < s->calls + s->call_cnt; c++)
        if (c->member && c->link == link) return c;
    return NULL;
}

static bool on_awaits(void *self, uint64_t link)
{
    return call_on(self, link) != NULL;
}

static void on_answered(void *self, uint64_t link, struct dsdn_view document)
{
    struct survey *s = self;
    struct call *c = call_on(s, link);
    if (!c) return;
    network_view_read(s->view, c->member, document);
    c->link = 0;
}

static void on_failed(void *self, uint64_t link, const char *why)
{
    struct call *c = call_on(self, link);
    if (!c) return;
    note(c->member, HEALTH_SILENT, why);
    c->link = 0;
}

static void note_address(struct network_member *m, const struct ip_port *address)
{
    char text[IP_TEXT_CAP];
    (void)snprintf(m->address, sizeof m->address, "%s", ip_format(address, text));
}

/* An open link comes first, then the address book, then each address in the DHT. */
static void poll_peer(struct survey *s, struct call *c)
{
    enum { BY_LINK, BY_BOOK, BY_DHT };
    struct network_member *m = c->member;
    if (c->link) return;
    struct swarm_peer *peer = c->attempts == BY_LINK ? swarm_find(s->p2p->swarm, m->key) : NULL;
    const struct book_entry *entry = c->attempts <= BY_BOOK ? book_find(discovery_book(s->p2p->discovery), m->key) : NULL;
    if (peer || entry) {
        c->attempts = peer ? BY_BOOK : BY_DHT;
        c->link = peer ? vitals_ask_linked(peer) : vitals_ask(s->p2p->swarm, m->key, &entry->address);
        note_address(m, peer ? &peer->address : &entry->address);
        return;
    }
    if (!c->lookup) c->lookup = dht_find_record(s->p2p->dht, m->key);
    const struct dht_result *result = c->lookup ? dht_result(c->lookup) : NULL;
    uint32_t index = c->attempts > BY_DHT ? c->attempts - BY_DHT : 0;
    if (result && result->found && index < result->record.address_cnt) {
        c->attempts = BY_DHT + index + 1;
        c->link = vitals_ask(s->p2p->swarm, m->key, &result->record.addresses[index]);
        note_address(m, &result->record.addresses[index]);
    } else if (result && result->done && c->attempts) {
        end_call(s, c);
    }
}

/* ---- URLs ---- */

static void begin_requests(struct survey *s)
{
    struct coordinators *c = &s->client->coordinators;
    char url[COORDINATOR_URL_CAP + 8];
    for (uint32_t i = 0; i < c->cnt; i++) {
        (void)snprintf(url, sizeof url, "%s/vitals", c->urls[i]);
        const struct dsdn_http_request request = {.url = url, .get = true, .answer_max = VITALS_MAX, .timeout_ms = SURVEY_CALL_MS};
        if (dsdn_http_start(c->http, &request, &s->requests[i], NULL)) s->requests[i] = NULL;
        s->open[MEMBER_COORDINATOR] += s->requests[i] != NULL;
    }
}

static void poll_requests(struct survey *s, bool give_up)
{
    struct coordinators *c = &s->client->coordinators;
    (void)coordinators_turn(c, 0, clock_ticks(), NULL);
    for (uint32_t i = 0; i < COORDINATORS_MAX; i++) {
        struct dsdn_http_answer answer = {.status = 0};
        if (!s->requests[i] || (!dsdn_http_done(s->requests[i], &answer) && !give_up)) continue;
        if (answer.status == 200) network_view_read(s->view, NULL, answer.body);
        dsdn_http_end_call(c->http, s->requests[i]);
        s->requests[i] = NULL;
        s->open[MEMBER_COORDINATOR]--;
    }
}

/* ---- all members ---- */

static struct network_member *next_member(struct survey *s)
{
    for (enum member_role role = 0; role < MEMBER_ROLES; role++) {
        if (role == MEMBER_VALIDATOR && s->open[MEMBER_COORDINATOR]) continue;
        while (s->next[role] < s->view->cnt) {
            struct network_member *m = &s->view->members[s->next[role]++];
            if (m->role == role && m->expected) return m;
        }
    }
    return NULL;
}

static void begin_call(struct survey *s, struct call *c, struct network_member *m)
{
    *c = (struct call){.member = m, .deadline_ms = s->elapsed_ms + SURVEY_CALL_MS};
    s->open[m->role]++;
    if (*m->address) {
        if (!begin_rpc(s, c)) end_call(s, c);
    } else if (s->p2p) {
        note(m, HEALTH_UNKNOWN, "no peer knows its address");
    } else {
        note(m, HEALTH_UNKNOWN, "no coordinator at this home's URLs reports on it");
        end_call(s, c);
    }
}

static void poll_call(struct survey *s, struct call *c)
{
    if (c->member->answered)
        end_call(s, c);
    else if (c->carrier)
        poll_rpc(s, c);
    else
        poll_peer(s, c);
    if (!c->member || s->elapsed_ms < c->deadline_ms) return;
    if (c->carrier || c->link) note(c->member, HEALTH_SILENT, "no response");
    end_call(s, c);
}

/* False: nothing is left to do. */
static bool turn(struct survey *s)
{
    if (s->p2p) (void)p2p_turn(s->p2p, 0);
    poll_requests(s, false);
    for (struct call *c = s->calls; c < s->calls + s->call_cnt; c++) {
        if (c->member) poll_call(s, c);
        for (struct network_member *m; !c->member && (m = next_member(s));) begin_call(s, c, m);
    }
    return s->open[MEMBER_COORDINATOR] || s->open[MEMBER_VALIDATOR] || s->open[MEMBER_SPARE] || s->open[MEMBER_NODE];
}

static int run(struct survey *s, struct dsdn_error *error)
{
    const struct dsdn_options *o = &s->client->options;
    bool cancelled = false;
    if (s->view->is_whole) begin_requests(s);
    for (uint64_t before_ms = clock_ticks(); !cancelled && s->elapsed_ms < SURVEY_MS && turn(s);) {
        clock_sleep(POLL_MS);
        uint64_t took_ms = clock_ticks() - before_ms;
        before_ms += took_ms;
        s->elapsed_ms += took_ms < TURN_MAX_MS ? took_ms : TURN_MAX_MS;
        cancelled = o->cancelled && o->cancelled(o->self);
    }
    poll_requests(s, true);
    for (struct call *c = s->calls; c < s->calls + s->call_cnt; c++)
        if (c->member) end_call(s, c);
    return cancelled ? dsdn_fail(error, DSDN_E_INTERRUPTED, "stopped") : DSDN_OK;
}

static uint32_t calls_at_once(void)
{
    struct rlimit files;
    if (getrlimit(RLIMIT_NOFILE, &files) != 0 || files.rlim_cur < FILES_PER_CALL) return 1;
    return files.rlim_cur / FILES_PER_CALL < CALLS_MAX ? (uint32_t)(files.rlim_cur / FILES_PER_CALL) : CALLS_MAX;
}

static bool is_current(const struct dsdn *a)
{
    const struct follower *f = &a->follower;
    return (!a->outage.reported || fallback_current(&f->fallback)) && agent_now(a) < dsdn_head(follower_state(f))->time_ms + STALE_MS;
}

static int ask_members(struct dsdn *a, struct network_view *view, struct dsdn_error *error)
{
    struct survey s = {.client = a, .view = view, .p2p = a->peers.p2p, .call_cnt = calls_at_once()};
    struct vitals_client peers = {on_answered, on_failed, on_awaits, &s};
    struct dsdn_follow_status log;
    follower_status(&a->follower, &log);
    view->is_in_fallback = log.included < log.next;
    view->is_current = is_current(a);
    view->is_devnet = a->follower.genesis.event.chain_profile == DSDN_PROFILE_DEVNET;
    int rc = s.p2p ? swarm_add(s.p2p->swarm, &vitals_client_protocol, &peers, error) : DSDN_OK;
    if (!rc) rc = run(&s, error);
    if (s.p2p) swarm_remove(s.p2p->swarm, &vitals_client_protocol);
    return rc;
}

int client_survey(struct dsdn *a, const uint8_t *node, struct network_view *view, struct dsdn_error *error)
{
    int rc = network_view_open(view, follower_state(&a->follower), node, agent_now(a), error);
    return rc ? rc : ask_members(a, view, error);
}

int client_survey_committee(struct dsdn *a, struct network_view *view, struct dsdn_error *error)
{
    int rc = network_view_open(view, follower_state(&a->follower), NULL, agent_now(a), error);
    for (uint32_t i = 0; i < view->cnt; i++) view->members[i].expected = view->members[i].role == MEMBER_COORDINATOR;
    return rc ? rc : ask_members(a, view, error);
}
