#include "services/host/relays.h"

#include "adapters/p2p/discovery.h"
#include "log/typed.h"
#include "roles/chain/queries.h"

#include <stdio.h>

enum {
    REQUEST_MS = 10000,
    TURN_MS = 20000,         /* the node repeats a transaction this often */
    PATIENCE_MS = 5 * 60000, /* for a validator to post it, after each has had its turn */
    MESSAGE_CAP = 512,
    REASON_MAX = 160
};
static const char quorum[] = "quorum:";

/* ---- addresses ---- */

struct list {
    char *text;
    uint32_t cnt;
};

/* One malformed address would make layer_open refuse all of them. */
static void list_add(struct list *l, const char *address, size_t len)
{
    static const char allowed[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_:[]";
    char item[300];
    size_t used = strlen(l->text);
    if (!len || l->cnt == LAYER_MEMBERS || len >= sizeof item || used + sizeof quorum + len >= RELAYS_CAP) return;
    (void)snprintf(item, sizeof item, "%.*s", (int)len, address);
    const char *colon = strrchr(item, ':');
    if (strspn(item, allowed) != len || (colon && (colon == item || !colon[1] || colon[1 + strspn(colon + 1, "0123456789")]))) return;
    for (const char *at = l->text + strlen(quorum); l->cnt && (at = strstr(at, item)); at++)
        if ((at == l->text + strlen(quorum) || at[-1] == ',') && (!at[len] || at[len] == ',')) return;
    (void)snprintf(l->text + used, RELAYS_CAP - used, "%s%s", l->cnt++ ? "," : quorum, item);
}

static void list_add_layers(struct list *l, const char *layers)
{
    const char *at = layers ? strstr(layers, quorum) : NULL;
    if (!at) return;
    for (at += strlen(quorum);; at++) {
        at += strspn(at, " ");
        size_t len = strcspn(at, ", ");
        list_add(l, at, len);
        at += len;
        if (*at != ',') return;
    }
}

static void list_add_peer(struct list *l, const struct dsdn_state *s, const uint8_t key[32], const struct ip_port *address)
{
    struct standing standing;
    char text[IP_TEXT_CAP];
    p2p_standing(s, key, &standing);
    if (standing.roles >> ROLE_VALIDATOR & 1 && address->port) list_add(l, text, strlen(ip_format(address, text)));
}

/* A validator that has joined takes requests at its peer port. */
static void list_add_peers(struct list *l, const struct dsdn_state *s, const struct p2p *p2p)
{
    const struct dsdn_sys_row_validator *validators[LAYER_MEMBERS];
    for (const struct swarm_peer *peer = NULL; (peer = swarm_next(p2p->swarm, peer));) {
        struct ip_port address = peer->address;
        if (!peer->outbound) address.port = peer->hello.port;
        list_add_peer(l, s, peer->key, &address);
    }
    for (uint32_t i = 0, cnt = p2p->discovery ? dsdn_chain_validators(s, validators, LAYER_MEMBERS) : 0; i < cnt; i++) {
        const struct book_entry *e = book_find(discovery_book(p2p->discovery), validators[i]->id);
        if (e) list_add_peer(l, s, e->key, &e->address);
    }
}

/* The registered port is that of the validator's coordinator, so dsdn-validator is expected at a default port on that host. */
static void list_add_registered(struct list *l, const struct dsdn_state *s, const char *port)
{
    const struct dsdn_sys_row_validator *validators[LAYER_MEMBERS];
    for (uint32_t i = 0, cnt = dsdn_chain_validators(s, validators, LAYER_MEMBERS); i < cnt; i++) {
        uint32_t row = dsdn_node_find(s, validators[i]->id);
        if (row == DSDN_NO_ROW) continue;
        const struct dsdn_row_node *n = dsdn_node_at(s, row);
        char address[sizeof n->address + sizeof LAYER_PORT];
        int host_len = n->address_len;
        while (host_len && n->address[--host_len] != ':') {}
        list_add(l, address, (size_t)snprintf(address, sizeof address, "%.*s%s", host_len, (const char *)n->address, port));
    }
}

void relays_list(const struct dsdn_state *s, const struct p2p *p2p, const char *configured, const char *reported, char out[RELAYS_CAP])
{
    struct list l = {out, 0};
    char peer_port[sizeof LAYER_PORT];
    (void)snprintf(peer_port, sizeof peer_port, ":%d", P2P_PORT);
    out[0] = 0;
    list_add_layers(&l, configured);
    if (p2p) list_add_peers(&l, s, p2p);
    list_add_registered(&l, s, LAYER_PORT);
    if (p2p) list_add_registered(&l, s, peer_port);
    list_add_layers(&l, reported);
}

/* The turn is not reset, or a sequencer could keep the node from the end of the list by changing it. */
static void update_layer(struct relays *r, const struct host *h)
{
    char addresses[RELAYS_CAP];
    relays_list(host_state(h), h->p2p, h->options->fallback, h->post.coordinators.fallback, addresses);
    if (r->layer && strcmp(addresses, r->addresses) == 0) return;
    relays_close(r);
    memcpy(r->addresses, addresses, strlen(addresses) + 1);
    if (*addresses) (void)layer_open(addresses, &r->layer, NULL);
}

/* ---- messages ---- */

/* NULL: the node's own attempt may still succeed. */
static const char *own_failure(const struct post *p)
{
    if (p->primary.on) return p->primary.message;
    return p->follower && !p->charged && dsdn_submitter_free_to_post(p->submitter) ? "--post-budget is used up" : NULL;
}

static void report_blocked(struct relays *r, const struct host *h, const char *why)
{
    char text[MESSAGE_CAP];
    if (!own_failure(&h->post)) return;
    (void)snprintf(text, sizeof text, "the sequencer does not include this node's transaction, the node cannot post it (%.80s), and no "
                                      "validator relays it (%.160s)", own_failure(&h->post), why);
    dsdn_trouble_on(&h->lines, &r->blocked, "relay", text,
                    h->post.options.read_only
                        ? "name validators with --fallback, or set --da to a Celestia node with a write token; otherwise the node can be slashed"
                        : "name validators with --fallback, or fund the Celestia account and use a write token; otherwise the node can be slashed");
}

static void report_taken(struct relays *r, const struct host *h, uint64_t now_ms)
{
    char text[MESSAGE_CAP];
    if (now_ms - h->post.forced_ms > PATIENCE_MS + (uint64_t)TURN_MS * layer_members(r->layer)) {
        report_blocked(r, h, "it was accepted, but not posted");
    } else if (own_failure(&h->post)) {
        (void)snprintf(text, sizeof text, "the sequencer does not include this node's transaction, and the node cannot post it (%.160s); "
                                          "validators are asked to relay it", own_failure(&h->post));
        dsdn_trouble_on(&h->lines, &r->relying, "relay", text, NULL);
    }
}

/* ---- requests ---- */

static void count_failure(struct relays *r, const struct host *h, uint32_t validator, struct dsdn_view reason)
{
    char text[MESSAGE_CAP];
    if (++r->failures < layer_members(r->layer)) return;
    (void)snprintf(text, sizeof text, "%.80s: %.*s", layer_member(r->layer, validator),
                   (int)(reason.len < REASON_MAX ? reason.len : REASON_MAX), (const char *)reason.bytes);
    text[dsdn_shown(text, strlen(text))] = 0;
    report_blocked(r, h, text);
}

static struct dsdn_view view_of(const char *text)
{
    return (struct dsdn_view){(const uint8_t *)text, strlen(text)};
}

static void ask_next(struct relays *r, const struct host *h)
{
    struct dsdn_asked asked = {.ask = DSDN_ASK_RELAY};
    uint8_t head[DSDN_WITNESS_ASK_LEN];
    memcpy(asked.genesis, h->follower.genesis.hash, 32);
    dsdn_asked_encode(&asked, head);
    while (r->left && !r->asking) {
        struct dsdn_error why = DSDN_ERROR_INIT;
        uint32_t validator = r->next++ % layer_members(r->layer);
        r->left--;
        r->asking = !layer_ask(r->layer, validator, (struct dsdn_view){head, sizeof head}, (struct dsdn_view){h->post.bundle, h->post.len},
                               REQUEST_MS, &why);
        if (!r->asking) count_failure(r, h, validator, view_of(why.message));
    }
}

/* While Celestia is unavailable nobody can post. */
static bool is_needed(const struct host *h, uint64_t now_ms)
{
    return post_stuck(&h->post, now_ms) && !follower_away(&h->follower);
}

void relays_ask(struct relays *r, const struct host *h, uint64_t now_ms)
{
    if (r->asking || !is_needed(h, now_ms)) return;
    update_layer(r, h);
    if (!r->layer) {
        report_blocked(r, h, "none is known");
        return;
    }
    r->left = layer_members(r->layer);
    ask_next(r, h);
}

static void take_response(struct relays *r, const struct host *h, uint32_t validator, struct dsdn_view frame, const char *why,
                          uint64_t now_ms)
{
    struct dsdn_answered a;
    r->asking = false;
    if (!is_needed(h, now_ms)) {
        r->left = 0;
    } else if (why || dsdn_answered_decode(frame.bytes, frame.len, &a, NULL)) {
        count_failure(r, h, validator, view_of(why ? why : "the response is not a validator's"));
    } else if (a.answer != DSDN_ANSWER_KEPT) {
        count_failure(r, h, validator, a.body);
    } else {
        r->taken++;
        r->failures = r->left = 0;
        report_taken(r, h, now_ms);
    }
}

static bool is_in_log(const struct host *h)
{
    const uint8_t *at = h->post.bundle;
    struct dsdn_bundle b;
    if (dsdn_bundle_next(at, &at, at + h->post.len, &b, NULL)) return false;
    uint32_t row = dsdn_sys_nonce_find(host_state(h), b.author);
    return row != DSDN_NO_ROW && dsdn_sys_nonce_at(host_state(h), row)->highest >= b.nonce;
}

void relays_step(struct relays *r, const struct host *h, uint64_t now_ms)
{
    uint32_t validator;
    struct dsdn_view frame;
    const char *why;
    while (r->asking && layer_next(r->layer, &validator, &frame, &why)) {
        take_response(r, h, validator, frame, why, now_ms);
        ask_next(r, h);
    }
    if (!(r->relying.on || r->blocked.on) || !(h->post.landed || is_in_log(h))) return;
    r->failures = 0;
    dsdn_trouble_off(&h->lines, &r->relying, "relay");
    dsdn_trouble_off(&h->lines, &r->blocked, "relay");
}

void relays_close(struct relays *r)
{
    layer_close(r->layer);
    r->layer = NULL;
}
