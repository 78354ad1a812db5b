/* reach.c: our own state: checks and reservations. */
#include "adapters/p2p/reach_private.h"

#include <stdlib.h>

enum {
    DIAL_BACK_MS = 20000, /* more than a peer waits for a connection */
    RESERVE_MS = 10000,
    GAP_MS = 2000, /* between the starts of two checks */
    CHECK_MS = 5 * 60000,
    REFUSED_MS = 1000, /* doubles up to RESERVATION_MS */
    LACKING_MS = 30000,
    TEST_MS = 60000,
    RETEST_MS = 5000,
    FAILURES_MAX = 3,
};

static const struct rate_limit call_rate = {100, 1000, 100};
static const struct dsdn_view nothing = {NULL, 0};

/* A neighbour in the same private network reaches us whatever the router does, so only the most distant peers count. */
static enum ip_scope widest_scope(const struct reach *r)
{
    enum ip_scope widest = IP_PRIVATE;
    for (const struct swarm_peer *p = NULL; (p = swarm_next(r->swarm, p));)
        if (p->hello.port && ip_scope(&p->address) > widest) widest = ip_scope(&p->address);
    return widest;
}

static bool is_distant(const struct swarm_peer *p, enum ip_scope scope)
{
    return p->hello.port && ip_scope(&p->address) == scope && ip_host(&p->address) != ip_host(&p->hello.seen);
}

/* ---- checks ---- */

/* We choose our outbound peers, so inbound ones are asked only when there is no other. */
static struct swarm_peer *next_witness(struct reach *r, enum ip_scope scope)
{
    struct swarm_peer *best = NULL;
    uint64_t best_rank = 0;
    for (struct swarm_peer *p = NULL; (p = swarm_next(r->swarm, p));) {
        bool new_group = true, has_outbound = false;
        if (!is_distant(p, scope) || reach_link_of(p)->is_witness) continue;
        for (const struct swarm_peer *w = NULL; (w = swarm_next(r->swarm, w));) {
            new_group &= !reach_link_of(w)->is_witness || ip_group(&w->address) != ip_group(&p->address);
            has_outbound |= reach_link_of(w)->is_witness && w->outbound;
        }
        uint64_t rank = 1 + swarm_random(r->swarm, 1 << 16) + ((uint64_t)p->outbound << 18) + ((uint64_t)new_group << 17);
        if (rank <= best_rank || (has_outbound && !p->outbound && p->standing.role == ROLE_NONE)) continue;
        best = p;
        best_rank = rank;
    }
    return best;
}

static void start_check(struct reach *r)
{
    uint8_t port[2];
    enum ip_scope scope = widest_scope(r);
    r->check.of_mapping = r->mapped.port && !r->check.skip_mapping;
    r->check.mapped = r->mapped;
    r->check.skip_mapping = false;
    r->check.asked = r->check.reached = 0;
    r->started_ms = swarm_now(r->swarm);
    r->check_ms = r->started_ms + CHECK_MS;
    dsdn_store16(port, r->check.of_mapping ? r->mapped.port : r->options.port);
    for (const struct swarm_peer *p = NULL; (p = swarm_next(r->swarm, p));) reach_link_of(p)->is_witness = false;
    for (struct swarm_peer *p; r->check.open < REACH_WITNESSES && (p = next_witness(r, scope));) {
        reach_link_of(p)->is_witness = true;
        r->check.open += swarm_request(p, KIND_DIAL_BACK, (struct dsdn_view){port, sizeof port}, DIAL_BACK_MS, 0);
    }
}

static void check_again_in(struct reach *r, uint64_t ms)
{
    if (r->check_ms > r->started_ms + ms) r->check_ms = r->started_ms + ms;
}

/* A check that nobody answers leaves the verdict as it is. */
static void end_check(struct reach *r)
{
    bool is_open = r->check.reached && 2 * r->check.reached >= r->check.asked;
    if (!r->check.asked) {
        r->retry_ms = r->retry_ms < CHECK_MS / 2 ? 2 * r->retry_ms + GAP_MS : CHECK_MS;
        check_again_in(r, r->retry_ms);
        return;
    }
    if (!is_open && r->check.of_mapping && r->mapped.port != r->options.port) {
        r->check.skip_mapping = ip_equal(&r->check.mapped, &r->mapped); /* a newer one is still untried */
        check_again_in(r, 0);
        return;
    }
    r->retry_ms = 0;
    r->verdict = !is_open ? VERDICT_CLOSED : r->check.of_mapping ? VERDICT_MAPPED : VERDICT_DIRECT;
    r->punched &= ip_host(&r->status.address) == ip_host(&r->check.address) || !r->status.checks;
    r->status.address = r->check.address;
    r->status.asked = r->check.asked;
    r->status.reached = r->check.reached;
    r->status.checked_ms = swarm_time(r->swarm);
    r->status.checks++;
}

static void take_result(struct reach *r, const struct swarm_peer *peer, const struct swarm_response *response)
{
    if (response->status == SWARM_OK && response->body.len >= 1 + PEER_ADDRESS_LEN) {
        bool reached = response->body.bytes[0] == 1;
        if (!r->check.asked || (reached && !r->check.reached)) {
            r->check.address = peer_address_decode(response->body.bytes + 1);
            if (!peer_address_usable(&r->check.address, ip_scope(&peer->address))) r->check.address = (struct ip_port){.port = 0};
        }
        r->check.asked++;
        r->check.reached += reached;
    }
    if (!--r->check.open) end_check(r);
}

void reach_check(struct reach *r)
{
    check_again_in(r, GAP_MS);
}

void reach_mapped(struct reach *r, const struct ip_port *address)
{
    const struct ip_port mapped = address ? *address : (struct ip_port){.port = 0};
    if (ip_equal(&mapped, &r->mapped)) return;
    r->mapped = mapped;
    r->check.skip_mapping = false;
    reach_check(r);
}

void reach_punched(struct reach *r)
{
    r->punched = true;
}

/* ---- reservations ---- */

static void reserve(struct reach *r, struct swarm_peer *peer)
{
    struct reach_link *link = reach_link_of(peer);
    link->ask_ms = swarm_now(r->swarm) + RENEW_MS;
    link->is_reserving = swarm_request(peer, KIND_RESERVE, nothing, RESERVE_MS, 0);
}

static void take_reservation(struct reach *r, struct swarm_peer *peer, const struct swarm_response *response)
{
    struct reach_link *link = reach_link_of(peer);
    if (!link->is_reserving) return;
    link->is_reserving = false;
    link->is_relay = response->status == SWARM_OK;
    if (link->is_relay) {
        link->refusals = 0;
        swarm_useful(peer);
        return;
    }
    bool may_change = response->status == SWARM_REFUSED && link->refusals < 6;
    link->ask_ms = swarm_now(r->swarm) + (may_change ? (uint64_t)REFUSED_MS << link->refusals++ : RESERVATION_MS);
}

static void give_up(struct swarm_peer *relay)
{
    reach_link_of(relay)->is_relay = false;
    (void)swarm_send(relay, KIND_RESERVE, nothing);
}

/* A reservation does not show that calls get through, so we call ourselves. */
static void test_relay(struct reach *r, const struct swarm_peer *relay)
{
    struct reach_link *link = reach_link_of(relay);
    if (!r->options.tests_relays || link->is_testing || swarm_now(r->swarm) < link->test_ms) return;
    link->is_testing = swarm_probe(r->swarm, &relay->address, swarm_options(r->swarm)->key);
}

static void take_test(struct reach *r, const struct swarm_end *end)
{
    uint64_t now_ms = swarm_now(r->swarm);
    for (struct swarm_peer *p = NULL; (p = swarm_next(r->swarm, p));) {
        struct reach_link *link = reach_link_of(p);
        if (!link->is_testing || !ip_equal(&p->address, &end->address)) continue;
        link->is_testing = false;
        link->failures = end->reason == BYE_PEX_COMPLETED ? 0 : link->failures + 1;
        link->test_ms = now_ms + (link->failures ? RETEST_MS : TEST_MS);
        if (link->failures < FAILURES_MAX) continue;
        give_up(p);
        link->is_reserving = false; /* the response to a renewal no longer counts */
        link->ask_ms = now_ms + (link->failures == FAILURES_MAX ? RESERVATION_MS : 2 * CHECK_MS);
    }
}

/* Storage nodes come first, to spare the few validators and coordinators; then other registered peers; then the nearest.  A peer that
 * has dropped our calls comes after all others. */
static uint64_t relay_rank(const struct reach *r, const struct swarm_peer *p)
{
    uint64_t role = p->standing.role == ROLE_STORAGE ? 2 : p->standing.role != ROLE_NONE;
    bool new_group = !r->status.relay_cnt || ip_group(&r->status.relays[0].address) != ip_group(&p->address);
    return (uint64_t)(reach_link_of(p)->failures < FAILURES_MAX) << 36 | role << 34 | (uint64_t)new_group << 33 | ((UINT64_C(1) << 32) - p->rtt_ms);
}

/* Our port is open, but not to callers who have only IPv4. */
static bool lacks_ipv4(const struct reach *r)
{
    struct ip_port own;
    return r->verdict == VERDICT_DIRECT && r->status.address.port && !ip_is_v4(&r->status.address) && r->options.ipv4_of &&
           !r->options.ipv4_of(r->options.self, swarm_options(r->swarm)->key, ip_scope(&r->status.address), &own);
}

/* The address at which those who cannot reach us would reach this peer.  False: it has none. */
static bool address_for_callers(const struct reach *r, const struct swarm_peer *p, struct ip_port *address)
{
    *address = p->address;
    return !lacks_ipv4(r) || r->options.ipv4_of(r->options.self, p->key, ip_scope(&p->address), address);
}

/* Returns whether a request for a new reservation is open. */
static bool keep_reservations(struct reach *r, bool wanted)
{
    uint64_t now_ms = swarm_now(r->swarm);
    enum ip_scope scope = widest_scope(r);
    struct swarm_peer *best = NULL;
    struct ip_port address = {.port = 0};
    uint32_t asking = 0;
    r->status.relay_cnt = 0;
    memset(r->status.relays, 0, sizeof r->status.relays);
    for (struct swarm_peer *p = NULL; (p = swarm_next(r->swarm, p));) {
        struct reach_link *link = reach_link_of(p);
        if (link->is_relay && (!wanted || r->status.relay_cnt == PEER_RECORD_RELAYS || !address_for_callers(r, p, &address))) give_up(p);
        asking += link->is_reserving && !link->is_relay;
        if (!link->is_relay) continue;
        memcpy(r->status.relays[r->status.relay_cnt].key, p->key, 32);
        r->status.relays[r->status.relay_cnt++].address = address;
        if (!link->is_reserving && now_ms >= link->ask_ms) reserve(r, p);
        test_relay(r, p);
    }
    if (!wanted || r->status.relay_cnt + asking >= PEER_RECORD_RELAYS) return asking;
    for (struct swarm_peer *p = NULL; (p = swarm_next(r->swarm, p));) {
        const struct reach_link *link = reach_link_of(p);
        if (!p->outbound || !is_distant(p, scope) || link->is_relay || link->is_reserving || now_ms < link->ask_ms) continue;
        if (!address_for_callers(r, p, &address)) continue;
        if (!best || relay_rank(r, p) > relay_rank(r, best)) best = p;
    }
    if (best) reserve(r, best);
    return asking || best;
}

/* A relay can claim any address for a caller, but not one that we would trust more than its own. */
static void take_call(struct reach *r, struct swarm_peer *peer, struct dsdn_view body)
{
    struct reach_link *link = reach_link_of(peer);
    if (body.len < CIRCUIT_LEN) {
        swarm_disconnect(peer, BYE_MALFORMED, "CIRCUIT is too short");
        return;
    }
    if (!link->is_relay || !r->options.called || !rate_take(&link->calls, call_rate, 1, swarm_now(r->swarm))) return;
    const struct ip_port caller = peer_address_decode(body.bytes + REACH_TOKEN_LEN);
    struct peer_relay relay = {.address = peer->address};
    memcpy(relay.key, peer->key, 32);
    r->options.called(r->options.self, &relay, body.bytes, peer_address_usable(&caller, ip_scope(&peer->address)) ? &caller : &peer->address);
}

/* ---- the state ---- */

static enum reach_state state_of(const struct reach *r, bool asking)
{
    if (r->verdict != VERDICT_CLOSED) return r->verdict == VERDICT_NONE ? REACH_UNKNOWN : r->verdict == VERDICT_DIRECT ? REACH_DIRECT : REACH_MAPPED;
    if (r->status.relay_cnt) return r->punched ? REACH_PUNCHED : REACH_RELAYED;
    return asking && r->status.state == REACH_UNKNOWN ? REACH_UNKNOWN : REACH_UNREACHABLE;
}

static bool has_changed(const struct reach_status *a, const struct reach_status *b)
{
    return a->state != b->state || a->why != b->why || !ip_equal(&a->address, &b->address) || memcmp(a->relays, b->relays, sizeof a->relays) != 0;
}

static void on_tick(void *self)
{
    struct reach *r = self;
    uint64_t now_ms = swarm_now(r->swarm);
    if (!r->check.open && now_ms >= r->check_ms) start_check(r);
    bool is_closed = r->verdict == VERDICT_CLOSED;
    bool wanted = (is_closed || lacks_ipv4(r)) && reach_is_registered(r, swarm_options(r->swarm)->key);
    bool asking = keep_reservations(r, wanted);
    r->status.state = state_of(r, asking);
    if (r->status.state != REACH_UNREACHABLE)
        r->status.why = NULL;
    else if (!asking || !r->status.why) /* A node that has just been registered waits for the answers before it reports a fault. */
        r->status.why = wanted ? "no peer has agreed to relay" : "relays serve only registered nodes";
    (void)reach_serve_count(r);
    if (!wanted || r->status.relay_cnt == PEER_RECORD_RELAYS) {
        r->lacking_ms = now_ms;
    } else if (now_ms - r->lacking_ms >= (r->status.relay_cnt || !is_closed ? CHECK_MS : LACKING_MS)) {
        r->lacking_ms = now_ms;
        if (r->options.lacks_relay) r->options.lacks_relay(r->options.self);
    }
    if (!has_changed(&r->status, &r->told)) return;
    r->told = r->status;
    if (r->options.changed) r->options.changed(r->options.self, &r->status);
}

/* ---- the protocol ---- */

static void on_up(void *self, struct swarm_peer *peer)
{
    struct reach *r = self;
    if (!is_distant(peer, widest_scope(r))) return;
    bool is_news = peer->outbound && ip_is_v4(&peer->hello.seen) == ip_is_v4(&r->status.address);
    bool moved = is_news && ip_host(&peer->hello.seen) != ip_host(&r->status.address);
    bool is_wider = ip_scope(&peer->address) > ip_scope(&r->status.address);
    if (moved || is_wider || (r->status.asked < REACH_WITNESSES && (peer->outbound || peer->standing.role != ROLE_NONE))) reach_check(r);
}

static void on_message(void *self, struct swarm_peer *peer, const struct swarm_message *m)
{
    if (m->kind == KIND_RESERVE)
        reach_serve_reserve(self, peer, m);
    else if (m->kind == KIND_DIAL_BACK && m->request)
        reach_serve_dial_back(self, peer, m);
    else if (m->request)
        swarm_respond(peer, m->kind, m->request, SWARM_REFUSED, nothing);
    else if (m->kind == KIND_CIRCUIT)
        take_call(self, peer, m->body);
}

static void on_response(void *self, struct swarm_peer *peer, const struct swarm_response *response)
{
    if (response->kind == KIND_DIAL_BACK)
        take_result(self, peer, response);
    else
        take_reservation(self, peer, response);
}

static void on_ended(void *self, const struct swarm_end *end)
{
    struct reach *r = self;
    if (end->outbound && dsdn_equal32(end->key, swarm_options(r->swarm)->key))
        take_test(r, end);
    else
        reach_serve_ended(r, end);
}

static const struct swarm_kind kinds[] = {{KIND_DIAL_BACK, LANE_CONTROL, 64, 64, false},
                                          {KIND_RESERVE, LANE_CONTROL, 64, 64, false},
                                          {KIND_CIRCUIT, LANE_CONTROL, 128, 0, false},
                                          {0, LANE_CONTROL, 0, 0, false}};

const struct swarm_protocol reach_protocol = {.kinds = kinds,
                                              .peer_size = sizeof(struct reach_link),
                                              .up = on_up,
                                              .message = on_message,
                                              .response = on_response,
                                              .ended = on_ended,
                                              .tick = on_tick};

int reach_open(struct swarm *s, const struct reach_options *options, struct reach **reach, struct dsdn_error *error)
{
    struct reach *r = calloc(1, sizeof *r);
    *reach = NULL;
    if (!r) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for the reachability check");
    r->swarm = s;
    r->options = *options;
    if (!options->port) r->options.port = swarm_options(s)->port;
    int rc = swarm_add(s, &reach_protocol, r, error);
    if (rc)
        free(r);
    else
        *reach = r;
    return rc;
}

void reach_close(struct reach *r)
{
    if (!r) return;
    swarm_remove(r->swarm, &reach_protocol);
    free(r);
}

const struct reach_status *reach_status(const struct reach *r)
{
    return &r->status;
}

const char *reach_state_name(enum reach_state state)
{
    static const char *const names[REACH_STATE_CNT] = {"unknown", "direct", "mapped", "punched", "relayed", "unreachable"};
    return names[state];
}
