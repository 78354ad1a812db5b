#include "services/host/control/check.h"

#include "adapters/p2p/discovery.h"
#include "net/link/dns.h"
#include "services/host/p2p/p2p.h"

#include <stdio.h>

enum {
    ADDRESSES_MAX = 8, /* of one name */
    EXCHANGE_TIMEOUT_MS = 10000,
    ENTRY_HEAD_LEN = PEER_ADDRESS_LEN + 6, /* of the peer exchange; it ends with the length of the record */
    TURN_MS = 50,
};

/* One lookup or greeting at a time, because two addresses may lead to the same key. */
struct checker {
    struct p2p *p2p;
    struct dsdn_text *t;
    uint32_t failed;
    const char *kind, *name;

    bool waiting;
    struct ip_port addresses[ADDRESSES_MAX];
    uint32_t address_cnt;
    struct greeting {
        bool exchanged;
        uint8_t key[32];
        enum peer_role role;
        uint32_t offered;
        char failure[SWARM_TEXT_CAP + 64];
    } greeting;
};

static void fail(struct checker *c, const char *reason, const char *text)
{
    if (!*c->greeting.failure) (void)snprintf(c->greeting.failure, sizeof c->greeting.failure, "%.40s: %.140s", reason, text);
}

static void on_up(void *self, struct swarm_peer *peer)
{
    struct checker *c = self;
    uint8_t body[3] = {0}; /* any role */
    dsdn_store16(body + 1, EXCHANGE_MAX);
    memcpy(c->greeting.key, peer->key, 32);
    c->greeting.role = peer->hello.role;
    if (!swarm_request(peer, KIND_GET_PEERS, (struct dsdn_view){body, sizeof body}, EXCHANGE_TIMEOUT_MS, 0))
        swarm_disconnect(peer, BYE_SHUTDOWN, "the request could not be sent");
}

static void on_response(void *self, struct swarm_peer *peer, const struct swarm_response *r)
{
    struct checker *c = self;
    struct peer_record record;
    if (r->status == SWARM_CLOSED) return;
    c->greeting.exchanged = r->status == SWARM_OK;
    if (r->status != SWARM_OK) fail(c, "the peer exchange failed", r->status == SWARM_TIMEOUT ? "timeout" : r->status == SWARM_BUSY ? "busy" : "refused");
    for (size_t at = 0; c->greeting.exchanged && at + ENTRY_HEAD_LEN <= r->body.len;) {
        struct dsdn_view bytes = {r->body.bytes + at + ENTRY_HEAD_LEN, dsdn_load16(r->body.bytes + at + ENTRY_HEAD_LEN - 2)};
        at += ENTRY_HEAD_LEN + bytes.len;
        c->greeting.offered += at <= r->body.len && !peer_record_decode(bytes, &record) && peer_record_verify(bytes);
    }
    swarm_disconnect(peer, BYE_PEX_COMPLETED, "it was only a check");
}

static void on_ended(void *self, const struct swarm_end *end)
{
    struct checker *c = self;
    if (!c->greeting.exchanged) fail(c, bye_reason_name(end->reason), end->text);
    c->waiting = false;
}

static const struct swarm_kind kinds[] = {{KIND_GET_PEERS, LANE_BULK, 16, EXCHANGE_MAX * (ENTRY_HEAD_LEN + PEER_RECORD_MAX), false},
                                          {0, LANE_CONTROL, 0, 0, false}};
static const struct swarm_protocol protocol = {.kinds = kinds, .up = on_up, .response = on_response, .ended = on_ended};

static void on_resolved(void *self, const struct ip_port *addresses, uint32_t cnt, const char *failure)
{
    struct checker *c = self;
    c->address_cnt = cnt < ADDRESSES_MAX ? cnt : ADDRESSES_MAX;
    for (uint32_t i = 0; i < c->address_cnt; i++) c->addresses[i] = addresses[i];
    if (failure) fail(c, "the name does not resolve", failure);
    c->waiting = false;
}

static void wait_for_end(struct checker *c)
{
    while (c->waiting) (void)p2p_turn(c->p2p, TURN_MS);
}

/* address NULL: there is none. */
static void write_result(struct checker *c, const struct ip_port *address)
{
    const struct greeting *g = &c->greeting;
    char text[IP_TEXT_CAP];
    dsdn_text_open(c->t, '{');
    dsdn_text_member_string(c->t, "kind", c->kind);
    dsdn_text_member_string(c->t, "name", c->name);
    if (address) dsdn_text_member_string(c->t, "address", ip_format(address, text));
    dsdn_text_key(c->t, "ok");
    dsdn_text_bool(c->t, g->exchanged);
    if (!dsdn_zero32(g->key)) {
        dsdn_text_member_hex(c->t, "node_id", g->key, 32);
        dsdn_text_member_string(c->t, "role", peer_role_name(g->role));
    }
    if (g->exchanged)
        dsdn_text_member_u64(c->t, "offered", g->offered);
    else
        dsdn_text_member_string(c->t, "failure", g->failure);
    dsdn_text_close(c->t, '}');
    c->failed += !g->exchanged;
    memset(&c->greeting, 0, sizeof c->greeting);
}

static void greet(struct checker *c, const struct ip_port *address, const uint8_t key[32])
{
    c->waiting = true;
    if (ip_scope(address) == IP_INVALID || !swarm_dial(c->p2p->swarm, address, dsdn_zero32(key) ? NULL : key)) {
        c->waiting = false;
        fail(c, "unreachable", "this address cannot be dialled");
    }
    wait_for_end(c);
    write_result(c, address);
}

/* key: in hex, if it is not part of the name; or NULL. */
static void check_name(struct checker *c, const char *kind, const char *text, const json_t *key)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct peer_name name;
    struct dns_lookup *lookup;
    const struct dns_options dns = {.loop = &c->p2p->loop, .name = name.host, .done = on_resolved, .self = c};
    c->kind = kind;
    c->name = text ? text : "";
    c->address_cnt = 0;
    int rc = peer_name_parse(c->name, &name, &why);
    if (!rc && key) (void)dsdn_json_hex(key, name.key, 32);
    if (!rc && name.numeric) c->addresses[c->address_cnt++] = name.address;
    if (!rc && !name.numeric) {
        rc = dns_start(&dns, &lookup, &why);
        c->waiting = !rc;
        wait_for_end(c);
    }
    if (rc) fail(c, dsdn_error_name(rc), why.message);
    if (!c->address_cnt) write_result(c, NULL);
    for (uint32_t i = 0; i < c->address_cnt; i++) {
        c->addresses[i].port = name.address.port;
        greet(c, &c->addresses[i], name.key);
    }
}

/* The port is tried where the daemon's record sends its peers, which need not be where the name leads on this machine. */
static void check_own_port(struct checker *c, const json_t *sources, bool may_greet)
{
    const json_t *published = json_object_get(sources, "published"), *id = json_object_get(sources, "node_id");
    const char *own = json_string_value(json_object_get(sources, "address")), *hidden = json_string_value(json_object_get(sources, "hidden"));
    struct peer_name name;
    struct ip_port address;
    c->kind = "own port";
    c->name = own ? own : "";
    if (hidden) {
        fail(c, "no address is published", hidden);
        write_result(c, NULL);
    }
    if (hidden || !own || !may_greet) return;
    if (!json_array_size(published) || peer_name_parse(own, &name, NULL)) {
        check_name(c, c->kind, own, id);
        return;
    }
    (void)dsdn_json_hex(id, name.key, 32);
    for (size_t i = 0; i < json_array_size(published); i++) {
        const char *text = json_string_value(json_array_get(published, i));
        if (!text || !ip_parse(text, 0, &address)) continue;
        if (ip_scope(&address) != IP_LOOPBACK || name.numeric || strcmp(name.host, "localhost") == 0) {
            greet(c, &address, name.key);
            continue;
        }
        fail(c, "only this machine can connect there", "the name leads to loopback here, and no peer on another machine has told the daemon its address");
        write_result(c, &address);
    }
}

int peers_check(const json_t *sources, struct dsdn_text *t, uint32_t *failed, struct dsdn_error *error)
{
    const json_t *list = json_object_get(sources, "sources");
    const json_t *reach = json_object_get(sources, "reach");
    const char *state = json_string_value(json_object_get(reach, "state")), *summary = json_string_value(json_object_get(reach, "summary"));
    struct p2p_options options = {.class_ = CLASS_NONE, .without_parts = true};
    struct checker c = {.t = t};
    struct dsdn_lines lines;
    dsdn_lines_init(&lines, false, DSDN_ERROR_LINE);
    (void)dsdn_json_hex(json_object_get(sources, "genesis"), options.genesis, 32);
    int rc = p2p_open(&options, &lines, &c.p2p, error);
    if (!rc) rc = swarm_add(c.p2p->swarm, &protocol, &c, error);
    dsdn_text_open(t, '{');
    dsdn_text_key(t, "results");
    dsdn_text_open(t, '[');
    for (size_t i = 0; !rc && i < json_array_size(list); i++) {
        const json_t *source = json_array_get(list, i);
        check_name(&c, json_is_true(json_object_get(source, "seed")) ? "seed" : "static peer", json_string_value(json_object_get(source, "name")), NULL);
    }
    /* Behind a router, a connection from this host to its public address says nothing about connections from outside. */
    bool is_untested = !state || strcmp(state, "unknown") == 0, is_direct = !is_untested && strcmp(state, "direct") == 0;
    if (!rc) check_own_port(&c, sources, is_untested || is_direct);
    dsdn_text_close(t, ']');
    if (!is_untested) {
        dsdn_text_member_string(t, "reach", state);
        dsdn_text_member_string(t, "reach_summary", summary ? summary : "");
        c.failed += strcmp(state, "unreachable") == 0;
    }
    dsdn_text_close(t, '}');
    p2p_close(c.p2p);
    *failed = c.failed;
    return rc ? rc : dsdn_text_status(t, error);
}
