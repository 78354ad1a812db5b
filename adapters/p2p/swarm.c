/* swarm.c: the life of a link, from the handshake to its end, and the protocols that hear of it. */
#include "adapters/p2p/swarm_private.h"

#include "log/array.h"

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>

enum {
    CONNECT_MS = 5000,
    HELLO_MS = 5000,
    PING_MS = 15000,
    MEASURE_MS = 300000, /* between two pings on a busy link */
    SILENT_MS = 4 * PING_MS,
    STALLED_MS = 30000,
    LINGER_MS = 2000,
    REFRESH_MS = 1000,
    FALSE_ROLE_MS = 60000, /* two current states can differ for a while */
    CLAIM_MS = 15000,
    UNLINKED_MAX = 128,
    PAUSED_MS = 2000,      /* a longer gap between two ticks is our own delay */
};

static const struct swarm_kind own_kinds[] = {{KIND_HELLO, LANE_CONTROL, HELLO_MAX, 0, false},
                                              {KIND_PING, LANE_CONTROL, 0, 0, false},
                                              {KIND_BYE, LANE_CONTROL, 256, 0, false},
                                              {0, LANE_CONTROL, 0, 0, false}};
static const struct dsdn_view nothing = {NULL, 0};

/* ---- roles ---- */

static bool needs_proof(enum peer_role role)
{
    return role == ROLE_VALIDATOR || role == ROLE_COORDINATOR;
}

bool swarm_standing(const struct swarm *s, const uint8_t key[32], struct standing *out)
{
    *out = (struct standing){.role = ROLE_NONE, .class_ = CLASS_NONE};
    return s->options.standing && s->options.standing(s->options.self, key, out);
}

/* A false claim counts only for the time during which our state is current. */
static void refresh_role(struct link *l, uint64_t elapsed_ms)
{
    struct swarm_peer *p = &l->peer;
    bool current = swarm_standing(l->swarm, p->key, &p->standing), confirmed = p->standing.roles >> p->hello.role & 1;
    bool claimed = p->standing.role == ROLE_NONE && (!current || p->hello.role == ROLE_BOOTSTRAP);
    p->role = claimed || confirmed ? p->hello.role : p->standing.role;
    p->class_ = claimed ? p->hello.class_ : p->role == ROLE_STORAGE ? p->standing.class_ : CLASS_NONE;
    if (confirmed || !needs_proof(p->hello.role))
        l->false_role_ms = 0;
    else if (current && (l->false_role_ms += elapsed_ms) >= FALSE_ROLE_MS)
        swarm_ban(p, p->hello.role == ROLE_VALIDATOR ? "it claims to be a validator, and the log has no such validator"
                                                     : "it claims to be a coordinator, and the log has no such coordinator");
}

static void send_hello(struct link *l)
{
    const struct swarm *s = l->swarm;
    uint8_t bytes[HELLO_MAX];
    struct hello h = {.major = P2P_MAJOR, .minor = P2P_MINOR, .role = s->claim, .port = s->options.port, .seen = l->peer.address};
    h.class_ = s->claim == ROLE_STORAGE ? s->options.class_ : CLASS_NONE;
    for (uint32_t i = 0; i < PROTOCOLS_MAX; i++)
        if (s->protocols[i].protocol) h.capabilities |= s->protocols[i].protocol->capabilities;
    if (l->peer.is_short) h.capabilities |= CAPABILITY_SHORT;
    memcpy(h.genesis, s->options.genesis, 32);
    memcpy(h.name, s->name, sizeof h.name);
    (void)swarm_send(&l->peer, KIND_HELLO, (struct dsdn_view){bytes, hello_encode(&h, bytes)});
}

/* A role that peers check against the log is claimed only while a current state confirms it, or did so a moment ago. */
static void refresh_claim(struct swarm *s)
{
    struct standing own;
    enum peer_role role = s->options.role, before = s->claim;
    if (!needs_proof(role)) return;
    if (swarm_standing(s, s->options.key, &own) && own.roles >> role & 1) s->claim_until_ms = s->now_ms + CLAIM_MS;
    s->claim = s->now_ms < s->claim_until_ms ? role : ROLE_NONE;
    for (struct link *l = s->links; l && s->claim != before; l = l->next) send_hello(l);
}

/* ---- the end of a link ---- */

static void stop(struct link *l, enum link_state state, enum bye_reason reason, const char *text)
{
    struct swarm *s = l->swarm;
    if (l->state < LINK_CLOSING) {
        l->end = (struct swarm_end){
            .address = l->peer.address, .outbound = l->peer.outbound, .was_up = l->state == LINK_UP, .reason = reason, .time_ms = s->time_ms};
        l->end.id = l->peer.id;
        memcpy(l->end.key, l->peer.key, 32);
        peer_text((struct dsdn_view){(const uint8_t *)text, text ? strlen(text) : 0}, l->end.text, sizeof l->end.text);
        if (l->state == LINK_UP) link_leave_rates(l);
        if (l->state == LINK_UP && !l->peer.is_short) s->counters.disconnects[reason]++, s->up_cnt--;
        if (l->state == LINK_GREETING && reason != BYE_PEX_COMPLETED && !l->peer.is_short) s->counters.handshake_failures[reason]++;
        l->deadline_ms = s->now_ms + LINGER_MS;
    }
    if (state > l->state) l->state = state;
}

void link_end(struct link *l, enum bye_reason reason, const char *text)
{
    bool open = link_is_open(l);
    stop(l, l->state == LINK_DIALLING ? LINK_CLOSED : LINK_CLOSING, reason, text);
    if (!open) return;
    l->owes_bye = true;
    l->swarm->transport.flush(l->swarm->transport.self, l->transport);
}

void swarm_disconnect(struct swarm_peer *peer, enum bye_reason reason, const char *text)
{
    link_end(link_of(peer), reason, text);
}

void swarm_closed(struct swarm_peer *peer, const char *why)
{
    struct link *l = link_of(peer);
    stop(l, LINK_CLOSED, l->state == LINK_DIALLING ? BYE_UNREACHABLE : BYE_CONNECTION_LOST, why);
}

static void leave(struct link *l, uint32_t slot)
{
    const struct swarm *s = l->swarm;
    const struct swarm_protocol *p = s->protocols[slot].protocol;
    if (link_is_heard(l, p) && p->down && l->announced) p->down(s->protocols[slot].self, &l->peer);
    free(l->states[slot]);
    l->states[slot] = NULL;
}

static void remember(struct swarm *s, const struct swarm_end *end)
{
    if (s->end_cnt < SWARM_ENDS && !ARRAY_RESERVE_UP_TO(s->ends, s->end_cap, s->end_cnt + 1, SWARM_ENDS)) return;
    s->ends[s->end_cnt++ % s->end_cap] = *end;
}

static void report_end(struct link *l)
{
    struct swarm *s = l->swarm;
    l->reported = true;
    link_drop_input(l);
    for (uint32_t i = 0; i < SWARM_REQUESTS_MAX; i++)
        if (l->requests[i].number) link_finish_request(l, &l->requests[i], SWARM_CLOSED, nothing);
    for (uint32_t i = 0; i < PROTOCOLS_MAX; i++) leave(l, i);
    l->announced = false;
    if (!l->peer.is_short || l->end.reason == BYE_BANNED) remember(s, &l->end);
    for (uint32_t i = 0; i < PROTOCOLS_MAX; i++)
        if (link_is_heard(l, s->protocols[i].protocol) && s->protocols[i].protocol->ended)
            s->protocols[i].protocol->ended(s->protocols[i].self, &l->end);
}

static void free_link(struct link *l)
{
    if (l->transport) l->swarm->transport.close(l->swarm->transport.self, l->transport);
    link_drop_input(l);
    link_drop_output(l);
    for (uint32_t i = 0; i < PROTOCOLS_MAX; i++) free(l->states[i]);
    free(l);
}

/* ---- the handshake ---- */

static struct link *add_link(struct swarm *s, const struct ip_port *address, const uint8_t *key)
{
    struct link *l = calloc(1, sizeof *l), **end = &s->links;
    if (!l) return NULL;
    l->swarm = s;
    l->peer = (struct swarm_peer){.id = ++s->last_id, .address = *address, .class_ = CLASS_NONE};
    if (key) memcpy(l->peer.key, key, 32);
    while (*end) end = &(*end)->next;
    return *end = l;
}

static void greet(struct link *l)
{
    struct swarm *s = l->swarm;
    l->state = LINK_GREETING;
    l->deadline_ms = s->now_ms + HELLO_MS;
    s->counters.handshakes += !l->peer.is_short;
    (void)swarm_standing(s, l->peer.key, &l->peer.standing);
    if (dsdn_equal32(l->peer.key, s->options.key))
        link_end(l, BYE_DUPLICATE, "both ends have the same key");
    else if (swarm_is_banned(s, l->peer.key, &l->peer.address))
        link_end(l, BYE_BANNED, "the key or the address is banned");
    else if (!l->peer.outbound && !link_may_greet(l))
        link_end(l, BYE_TOO_MANY_PEERS, "too many links from one address or network");
    else
        send_hello(l);
}

enum dial_kind { DIAL_LASTING, DIAL_PROBE, DIAL_SHORT };

static bool dial(struct swarm *s, const struct ip_port *address, const uint8_t *key, enum dial_kind kind)
{
    const char *why = "the connection failed";
    struct link *l = add_link(s, address, key);
    if (!l) return false;
    l->peer.outbound = true;
    l->peer.is_probe = kind == DIAL_PROBE;
    l->peer.is_short = kind == DIAL_SHORT;
    l->deadline_ms = s->now_ms + s->options.connect_ms;
    s->counters.dials += !l->peer.is_short;
    l->transport = s->transport.dial(s->transport.self, &l->peer, &why);
    if (!l->transport) swarm_closed(&l->peer, why);
    return true;
}

bool swarm_dial(struct swarm *s, const struct ip_port *address, const uint8_t *key)
{
    return dial(s, address, key, DIAL_LASTING);
}

uint64_t swarm_dial_short(struct swarm *s, const struct ip_port *address, const uint8_t key[32])
{
    return dial(s, address, key, DIAL_SHORT) ? s->last_id : 0;
}

bool swarm_probe(struct swarm *s, const struct ip_port *address, const uint8_t key[32])
{
    return dial(s, address, key, DIAL_PROBE);
}

void swarm_connected(struct swarm_peer *peer, const uint8_t key[32])
{
    struct link *l = link_of(peer);
    if (l->state != LINK_DIALLING) return;
    l->swarm->counters.dials_connected += !peer->is_short;
    if (!dsdn_zero32(peer->key) && !dsdn_equal32(peer->key, key)) {
        l->swarm->counters.handshakes += !peer->is_short;
        l->state = LINK_GREETING;
        link_end(l, BYE_INVALID_HANDSHAKE, "another key answers at this address");
        return;
    }
    memcpy(peer->key, key, 32);
    if (l->peer.is_probe) {
        l->state = LINK_GREETING;
        link_end(l, BYE_PEX_COMPLETED, "the address was checked");
        return;
    }
    greet(l);
}

/* Connections that wait for HELLO or for their end take no inbound place.  An honest peer needs one round trip for either. */
static void limit_unlinked(struct swarm *s)
{
    struct link *oldest = NULL;
    uint32_t cnt = 0;
    for (struct link *l = s->links; l; l = l->next)
        if (!l->peer.outbound && l->peer.standing.role == ROLE_NONE && (l->state == LINK_GREETING || l->state == LINK_CLOSING) && !cnt++)
            oldest = l;
    if (cnt > UNLINKED_MAX) stop(oldest, LINK_CLOSED, BYE_TOO_MANY_PEERS, "too many connections wait for HELLO");
}

struct swarm_peer *swarm_accept(struct swarm *s, void *link, const uint8_t key[32], const struct ip_port *from)
{
    struct link *l = add_link(s, from, key);
    if (!l) return NULL;
    l->transport = link;
    greet(l);
    limit_unlinked(s);
    return &l->peer;
}

static bool join(struct link *l, uint32_t slot)
{
    const struct swarm_protocol *p = l->swarm->protocols[slot].protocol;
    return !link_is_heard(l, p) || !p->peer_size || (l->states[slot] = calloc(1, p->peer_size));
}

static void come_up(struct link *l)
{
    struct swarm *s = l->swarm;
    for (uint32_t i = 0; i < PROTOCOLS_MAX; i++) {
        if (join(l, i)) continue;
        link_end(l, BYE_SHUTDOWN, "out of memory");
        return;
    }
    link_inherit_rates(l);
    l->state = LINK_UP;
    l->announced = true;
    l->peer.since_ms = s->now_ms;
    if (l->peer.is_short) {
        l->deadline_ms = s->now_ms + SWARM_SHORT_MS;
    } else {
        s->up_cnt++;
        s->counters.handshakes_succeeded++;
        s->counters.roles_seen[l->peer.hello.role]++;
        s->counters.classes_seen[l->peer.hello.class_ == CLASS_NONE ? 2 : l->peer.hello.class_]++;
    }
    refresh_role(l, 0);
    for (uint32_t i = 0; i < PROTOCOLS_MAX; i++)
        if (link_is_heard(l, s->protocols[i].protocol) && s->protocols[i].protocol->up)
            s->protocols[i].protocol->up(s->protocols[i].self, &l->peer);
}

static void take_hello(struct link *l, struct dsdn_view body)
{
    const uint8_t *ours = l->swarm->options.genesis;
    char text[SWARM_TEXT_CAP], hashes[2][9];
    struct hello h;
    const char *wrong = hello_decode(body, &h);
    if (wrong) {
        link_end(l, BYE_INVALID_HANDSHAKE, wrong);
    } else if (h.major != P2P_MAJOR) {
        (void)snprintf(text, sizeof text, "version %u of the peer protocol is not compatible with version %u", h.major, P2P_MAJOR);
        link_end(l, BYE_PROTOCOL_INCOMPATIBLE, text);
    } else if (!dsdn_zero32(ours) && !dsdn_zero32(h.genesis) && !dsdn_equal32(ours, h.genesis)) {
        dsdn_hex_encode(ours, 4, hashes[0]);
        dsdn_hex_encode(h.genesis, 4, hashes[1]);
        (void)snprintf(text, sizeof text, "different networks: genesis %s and genesis %s", hashes[0], hashes[1]);
        link_end(l, BYE_NETWORK_MISMATCH, text);
    } else if (l->state == LINK_UP) {
        l->peer.hello.role = h.role;
        l->peer.hello.class_ = h.class_;
        refresh_role(l, 0);
    } else {
        l->peer.hello = h;
        if (!l->peer.outbound && h.capabilities & CAPABILITY_SHORT) l->peer.is_short = true, l->swarm->counters.handshakes--;
        if (link_admit(l)) come_up(l);
    }
}

static void take_bye(struct link *l, struct dsdn_view body)
{
    char text[SWARM_TEXT_CAP] = "";
    if (body.len) peer_text((struct dsdn_view){body.bytes + 1, body.len - 1}, text, sizeof text);
    stop(l, LINK_CLOSED, body.len && body.bytes[0] <= BYE_MALFORMED ? (enum bye_reason)body.bytes[0] : BYE_SHUTDOWN, text);
    l->end.by_peer = true;
}

void link_message(struct link *l, const struct swarm_message *m)
{
    if (m->kind == KIND_HELLO) take_hello(l, m->body);
    if (m->kind == KIND_BYE) take_bye(l, m->body);
    if (m->kind == KIND_PING) swarm_respond(&l->peer, KIND_PING, m->request, SWARM_OK, nothing);
}

void link_response(struct link *l, const struct open_request *ping)
{
    uint64_t rtt_ms = l->swarm->now_ms - ping->tag;
    l->peer.rtt_ms = rtt_ms ? (uint32_t)rtt_ms : 1;
}

/* ---- time ---- */

/* While this process was busy or stopped, it could not have read its peers' responses. */
static void extend_deadlines(struct swarm *s, uint64_t ms)
{
    for (struct link *l = s->links; l; l = l->next) {
        l->deadline_ms += ms;
        l->drained_ms += ms;
        for (uint32_t i = 0; i < SWARM_REQUESTS_MAX; i++) l->requests[i].deadline_ms += ms;
        l->heard_ms += ms;
    }
}

void swarm_set_time(struct swarm *s, uint64_t now_ms, uint64_t time_ms)
{
    if (now_ms > s->now_ms + PAUSED_MS) extend_deadlines(s, now_ms - s->now_ms - PAUSED_MS);
    if (now_ms > s->now_ms) s->now_ms = now_ms;
    s->time_ms = time_ms;
}

static void watch_up(struct link *l, bool refresh)
{
    uint64_t now_ms = l->swarm->now_ms;
    for (uint32_t i = 0; i < SWARM_REQUESTS_MAX && l->request_cnt; i++)
        if (l->requests[i].number && now_ms >= l->requests[i].deadline_ms) link_finish_request(l, &l->requests[i], SWARM_TIMEOUT, nothing);
    if (l->peer.is_short) {
        if (now_ms >= l->deadline_ms) link_end(l, BYE_TIMEOUT, "a short link lasts at most 15 seconds");
        return;
    }
    if (now_ms - l->heard_ms >= SILENT_MS) link_end(l, BYE_TIMEOUT, "nothing was received for a minute");
    if (l->queued && now_ms - l->drained_ms >= STALLED_MS) link_end(l, BYE_TIMEOUT, "nothing was read for 30 seconds");
    uint64_t pause_ms = l->peer.rtt_ms && now_ms - l->heard_ms < PING_MS ? MEASURE_MS : PING_MS;
    if ((!l->ping_ms || now_ms - l->ping_ms >= pause_ms) && swarm_request(&l->peer, KIND_PING, nothing, PING_MS, now_ms)) l->ping_ms = now_ms;
    if (refresh && l->state == LINK_UP) refresh_role(l, REFRESH_MS);
}

static const char *explain_timeout(const struct link *l)
{
    const struct swarm_transport *t = &l->swarm->transport;
    const char *why = t->explain && l->transport ? t->explain(t->self, l->transport) : NULL;
    return why ? why : "the connection timed out";
}

static void watch(struct link *l, bool refresh)
{
    if (l->state == LINK_UP) watch_up(l, refresh);
    if (l->state != LINK_UP && l->swarm->now_ms >= l->deadline_ms) {
        if (l->state == LINK_GREETING)
            link_end(l, BYE_TIMEOUT, "no HELLO within 5 seconds");
        else
            stop(l, LINK_CLOSED, BYE_UNREACHABLE, explain_timeout(l));
    }
    if (l->state >= LINK_CLOSING && !l->reported) report_end(l);
}

void swarm_tick(struct swarm *s)
{
    bool refresh = s->now_ms - s->refreshed_ms >= REFRESH_MS;
    if (refresh) {
        s->refreshed_ms = s->now_ms;
        refresh_claim(s);
    }
    for (struct link **at = &s->links, *l; (l = *at);) {
        watch(l, refresh);
        if (l->state != LINK_CLOSED) {
            at = &l->next;
            continue;
        }
        *at = l->next;
        free_link(l);
    }
    swarm_serve_history(s);
    for (uint32_t i = 0; i < PROTOCOLS_MAX; i++)
        if (s->protocols[i].protocol && s->protocols[i].protocol->tick) s->protocols[i].protocol->tick(s->protocols[i].self);
}

/* ---- protocols ---- */

static uint32_t slot_of(const struct swarm *s, const struct swarm_protocol *protocol)
{
    uint32_t slot = 0;
    while (slot < PROTOCOLS_MAX && s->protocols[slot].protocol != protocol) slot++;
    return slot;
}

static void own(struct swarm *s, const struct swarm_kind *kinds, uint32_t slot)
{
    for (const struct swarm_kind *k = kinds; k && k->kind; k++) {
        s->kinds[k->kind] = k;
        s->owners[k->kind] = (uint8_t)slot;
    }
}

int swarm_add(struct swarm *s, const struct swarm_protocol *protocol, void *self, struct dsdn_error *error)
{
    uint32_t slot = slot_of(s, NULL);
    if (slot == PROTOCOLS_MAX) return dsdn_fail(error, DSDN_E_USAGE, "too many peer protocols");
    for (const struct swarm_kind *k = protocol->kinds; k && k->kind; k++)
        if (s->kinds[k->kind] || (k->history && k->message_max > HISTORY_REQUEST_MAX))
            return dsdn_fail(error, DSDN_E_USAGE, "message kind %u is taken, or its requests are too long", k->kind);
    s->protocols[slot].protocol = protocol;
    for (struct link *l = s->links; l; l = l->next) {
        if (!l->announced || join(l, slot)) continue;
        s->protocols[slot].protocol = NULL;
        for (l = s->links; l; l = l->next) leave(l, slot);
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a peer protocol");
    }
    s->protocols[slot].self = self;
    own(s, protocol->kinds, slot);
    for (struct link *l = s->links; l && protocol->up; l = l->next)
        if (l->announced && link_is_heard(l, protocol)) protocol->up(self, &l->peer);
    return DSDN_OK;
}

void swarm_remove(struct swarm *s, const struct swarm_protocol *protocol)
{
    uint32_t slot = s ? slot_of(s, protocol) : PROTOCOLS_MAX;
    if (slot == PROTOCOLS_MAX) return;
    for (const struct swarm_kind *k = protocol->kinds; k && k->kind; k++) s->kinds[k->kind] = NULL;
    for (struct link *l = s->links; l; l = l->next) {
        for (struct open_request *r = l->requests; r < l->requests + SWARM_REQUESTS_MAX; r++)
            if (r->number && s->owners[r->kind] == slot) r->number = 0, l->request_cnt--;
        leave(l, slot);
    }
    s->protocols[slot].protocol = NULL;
}

void *swarm_state(const struct swarm_peer *peer, const struct swarm_protocol *protocol)
{
    const struct link *l = link_of(peer);
    uint32_t slot = slot_of(l->swarm, protocol);
    return slot < PROTOCOLS_MAX ? l->states[slot] : NULL;
}

/* ---- the swarm ---- */

int swarm_new(const struct swarm_options *options, const struct swarm_transport *transport, uint64_t now_ms, uint64_t time_ms,
              struct swarm **swarm, struct dsdn_error *error)
{
    struct swarm *s = *swarm = calloc(1, sizeof *s);
    if (!s) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for peer links");
    s->options = *options;
    s->transport = *transport;
    s->now_ms = now_ms ? now_ms : 1;
    s->time_ms = time_ms;
    (void)snprintf(s->name, sizeof s->name, "%s", options->name ? options->name : "");
    s->options.name = s->name;
    if (!options->inbound_max) s->options.inbound_max = SWARM_INBOUND;
    if (!options->serve_mbit) s->options.serve_mbit = SWARM_SERVE_MBIT;
    if (!options->connect_ms) s->options.connect_ms = CONNECT_MS;
    if (options->role != ROLE_STORAGE) s->options.class_ = CLASS_NONE;
    s->claim = needs_proof(options->role) ? ROLE_NONE : options->role;
    own(s, own_kinds, PROTOCOLS_MAX);
    return DSDN_OK;
}

void swarm_free(struct swarm *s)
{
    if (!s) return;
    for (uint32_t i = 0; i < PROTOCOLS_MAX; i++)
        if (s->protocols[i].protocol) swarm_remove(s, s->protocols[i].protocol);
    for (struct link *l; (l = s->links); free_link(l)) s->links = l->next;
    bans_clear(&s->bans);
    free(s->ends);
    free(s);
}

struct swarm_peer *swarm_next(const struct swarm *s, const struct swarm_peer *after)
{
    struct link *l = after ? link_of(after)->next : s->links;
    while (l && (l->state != LINK_UP || l->peer.is_short)) l = l->next;
    return l ? &l->peer : NULL;
}

uint32_t swarm_count(const struct swarm *s)
{
    return s->up_cnt;
}

struct swarm_peer *swarm_find(const struct swarm *s, const uint8_t key[32])
{
    struct swarm_peer *p = swarm_next(s, NULL);
    while (p && !dsdn_equal32(p->key, key)) p = swarm_next(s, p);
    return p;
}

struct swarm_peer *swarm_find_id(const struct swarm *s, uint64_t id)
{
    struct swarm_peer *p = swarm_next(s, NULL);
    while (p && p->id != id) p = swarm_next(s, p);
    return p;
}

void swarm_useful(struct swarm_peer *peer)
{
    peer->useful_ms = link_of(peer)->swarm->now_ms;
}

const struct swarm_options *swarm_options(const struct swarm *s)
{
    return &s->options;
}

uint64_t swarm_now(const struct swarm *s)
{
    return s->now_ms;
}

uint64_t swarm_time(const struct swarm *s)
{
    return s->time_ms;
}

uint64_t swarm_hash(const struct swarm *s, const void *bytes, size_t len)
{
    uint8_t hash[crypto_shorthash_BYTES];
    (void)crypto_shorthash(hash, bytes, len, s->options.secret);
    return dsdn_load64(hash);
}

uint64_t swarm_random(struct swarm *s, uint64_t below)
{
    uint8_t counter[9] = {'r'}; /* of another length than anything else that is hashed */
    dsdn_store64(counter + 1, ++s->draws);
    return below ? swarm_hash(s, counter, sizeof counter) % below : 0;
}

void swarm_wait(struct swarm *s, uint32_t wait_ms)
{
    if (s->transport.wait) s->transport.wait(s->transport.self, wait_ms);
}

const struct swarm_counters *swarm_counters(const struct swarm *s)
{
    return &s->counters;
}

const struct swarm_end *swarm_ended(const struct swarm *s, uint32_t index)
{
    return index < s->end_cnt && index < s->end_cap ? &s->ends[(s->end_cnt - 1 - index) % s->end_cap] : NULL;
}
