#include "services/host/p2p/reach.h"

#include "adapters/p2p/discovery.h"
#include "roles/authority/repair.h"
#include "roles/dsdn.h"
#include "roles/registry/queries.h"
#include "services/host/p2p/config.h"

#include <stdio.h>
#include <stdlib.h>

struct reach_part {
    struct relay *relay;
    struct relay_answers answers;
};

/* ---- for the protocol ---- */

/* A node that is quarantined or retiring needs its relays too: to pass a probe, or to hand over its chunks.  Registering alone
 * needs no stake, and does not count. */
static bool is_registered(void *self, const uint8_t key[32])
{
    const struct dsdn_state *s = p2p_state(self);
    uint32_t row = s ? dsdn_node_find(s, key) : DSDN_NO_ROW;
    if (row == DSDN_NO_ROW) return false;
    const struct dsdn_row_node *n = dsdn_node_at(s, row);
    if (n->status == DSDN_NODE_ACTIVE || dsdn_repair_quarantined(n)) return true;
    return n->status != DSDN_NODE_BANNED && n->status != DSDN_NODE_PENDING && !dsdn_gate_node_stake(s, n);
}

static bool ipv4_of(void *self, const uint8_t key[32], enum ip_scope scope, struct ip_port *address)
{
    const struct p2p *p = self;
    struct peer_record record = *discovery_record(p->discovery);
    if (!dsdn_equal32(key, p->options.key->public_key)) {
        const struct book_entry *e = book_find(discovery_book(p->discovery), key);
        if (!e || !book_record(e, &record)) return false;
    }
    for (uint32_t i = 0; i < record.address_cnt; i++) {
        *address = record.addresses[i];
        if (ip_is_v4(address) && ip_scope(address) >= scope) return true;
    }
    return false;
}

const char *p2p_reach_text(const struct p2p *p, char out[REACH_TEXT_CAP])
{
    const struct reach_status *s = reach_status(p->reach);
    const char *name = reach_state_name(s->state);
    char own[IP_TEXT_CAP], first[IP_TEXT_CAP], second[IP_TEXT_CAP];
    (void)ip_format(&s->address, own);
    if (s->state == REACH_UNKNOWN)
        (void)snprintf(out, REACH_TEXT_CAP, "%s: no peer on another host has dialled back yet", name);
    else if (s->state == REACH_UNREACHABLE)
        (void)snprintf(out, REACH_TEXT_CAP, "%s: %u of %u peers could connect to %s, and %s", name, s->reached, s->asked, own, s->why);
    else if (s->relay_cnt && s->state == REACH_DIRECT)
        (void)snprintf(out, REACH_TEXT_CAP, "%s at %s, and for IPv4 through %s", name, own, ip_format(&s->relays[0].address, first));
    else if (s->relay_cnt)
        (void)snprintf(out, REACH_TEXT_CAP, "%s through %s%s%s; peers cannot connect to %s", s->state == REACH_PUNCHED ? "punched, and relayed" : name,
                       ip_format(&s->relays[0].address, first), s->relay_cnt > 1 ? " and " : "",
                       s->relay_cnt > 1 ? ip_format(&s->relays[1].address, second) : "", own);
    else
        (void)snprintf(out, REACH_TEXT_CAP, "%s at %s", name, own);
    return out;
}

static void on_changed(void *self, const struct reach_status *s)
{
    struct p2p *p = self;
    char text[REACH_TEXT_CAP];
    discovery_set_routes(p->discovery, s->state == REACH_MAPPED ? s->address.port : 0, s->relays, s->relay_cnt);
    if (s->state == REACH_DIRECT) discovery_set_reached(p->discovery, &s->address);
    bool is_fault = s->state == REACH_UNREACHABLE && is_registered(p, p->options.key->public_key);
    if (s->state != REACH_UNKNOWN) dsdn_line(p->lines, is_fault ? DSDN_WARN : DSDN_INFO, "reach", "%s", p2p_reach_text(p, text));
}

static void on_called(void *self, const struct peer_relay *relay, const uint8_t token[REACH_TOKEN_LEN], const struct ip_port *caller)
{
    const struct p2p *p = self;
    relay_answer(&p->reach_part->answers, relay->key, &relay->address, token, caller);
}

static void on_lacks_relay(void *self)
{
    const struct p2p *p = self;
    discovery_look_further(p->discovery);
}

/* ---- for the relay ---- */

static bool call(void *self, const uint8_t node[32], const uint8_t token[32], const struct ip_port *caller)
{
    const struct p2p *p = self;
    return reach_call(p->reach, node, token, caller);
}

const struct relay_counters *p2p_relay_counters(const struct p2p *p)
{
    return relay_counters(p->reach_part->relay);
}

void p2p_write_reach(const struct p2p *p, struct dsdn_text *t)
{
    char text[REACH_TEXT_CAP];
    if (!p->reach) return;
    const struct reach_status *s = reach_status(p->reach);
    dsdn_text_key(t, "reach");
    dsdn_text_open(t, '{');
    dsdn_text_member_string(t, "state", reach_state_name(s->state));
    dsdn_text_member_string(t, "summary", p2p_reach_text(p, text));
    dsdn_text_member_string(t, "address", s->address.port ? ip_format(&s->address, text) : "");
    dsdn_text_member_u64(t, "asked", s->asked);
    dsdn_text_member_u64(t, "reached", s->reached);
    dsdn_text_member_u64(t, "checked_ms", s->checked_ms);
    dsdn_text_key(t, "relays");
    dsdn_text_open(t, '[');
    for (uint32_t i = 0; i < s->relay_cnt; i++) {
        dsdn_text_open(t, '{');
        dsdn_text_member_hex(t, "node_id", s->relays[i].key, 32);
        dsdn_text_member_string(t, "address", ip_format(&s->relays[i].address, text));
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, ']');
    dsdn_text_member_u64(t, "reservations", s->reservation_cnt);
    dsdn_text_close(t, '}');
}

/* ---- the part ---- */

/* The port that --address names; 0: none. */
static uint16_t announced_port(const char *address)
{
    struct ip_port given;
    struct peer_name name;
    if (!address) return 0;
    if (ip_parse(address, 0, &given)) return given.port;
    return strchr(address, ':') && !peer_name_parse(address, &name, NULL) ? name.address.port : 0;
}

static int open_reach(struct p2p *p, struct dsdn_error *error)
{
    bool is_off = p->options.relay_mbit == CONFIG_RATE_OFF;
    const struct relay_options relay = {.loop = &p->loop, .mbit = is_off ? 0 : p->options.relay_mbit, .call = call, .is_known = p2p_is_known, .self = p};
    const struct reach_options reach = {.port = announced_port(p->options.address),
                                        .refuses_reservations = is_off,
                                        .tests_relays = !p->options.ways || p->options.ways >> WAY_RELAY & 1,
                                        .is_registered = is_registered,
                                        .ipv4_of = ipv4_of,
                                        .changed = on_changed,
                                        .called = on_called,
                                        .lacks_relay = on_lacks_relay,
                                        .self = p};
    if (!p->listener) return DSDN_OK;
    struct reach_part *part = p->reach_part = calloc(1, sizeof *part);
    if (!part || !(part->relay = relay_new(&relay))) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for the relay");
    part->answers = (struct relay_answers){.loop = &p->loop, .listener = p->listener};
    int rc = reach_open(p->swarm, &reach, &p->reach, error);
    if (!rc) listener_handle_circuits(p->listener, relay_accept, part->relay);
    return rc;
}

static void close_reach(struct p2p *p)
{
    if (!p->reach_part) return;
    reach_close(p->reach);
    relay_answers_close(&p->reach_part->answers);
    relay_free(p->reach_part->relay);
    free(p->reach_part);
    p->reach_part = NULL;
    p->reach = NULL;
}

const struct p2p_part reach_part = {open_reach, close_reach};
