/* gossip.c: the live messages and their topics, and the protocol's place in the swarm. */
#include "adapters/p2p/gossip_private.h"
#include "log/hash.h"

#include <stdlib.h>

enum { IGNORED_MS = 10000, ENDED_MS = 60000, RECHECK_MS = 500, INVENTORY_MS = 1000 };

static const struct swarm_protocol protocol;

/* ---- live messages ---- */

struct name message_name(uint8_t topic, struct dsdn_view head)
{
    struct dsdn_sha256 s;
    uint8_t bytes[1 + 32] = {topic};
    dsdn_sha256_init(&s);
    dsdn_sha256_update(&s, &topic, 1);
    dsdn_sha256_update(&s, head.bytes, head.len);
    dsdn_sha256_final(&s, bytes + 1);
    return name_at(bytes);
}

struct message *message_find(const struct gossip *g, const struct name *name)
{
    struct message *m = g->messages;
    while (m && (m->ended || !same_name(&m->name, name))) m = m->next;
    return m;
}

static uint32_t forgotten_slot(const struct name *name)
{
    return dsdn_load32(name->bytes + 1) % FORGOTTEN;
}

bool message_is_wanted(const struct gossip *g, const struct name *name)
{
    const struct forgotten *f = &g->forgotten[forgotten_slot(name)];
    if (topic_of(name) >= GOSSIP_TOPICS || !g->topics[topic_of(name)].topic) return false;
    return swarm_now(g->swarm) >= f->until_ms || !same_name(&f->name, name);
}

static void forget(struct gossip *g, const struct name *name, uint32_t for_ms)
{
    g->forgotten[forgotten_slot(name)] = (struct forgotten){*name, swarm_now(g->swarm) + for_ms};
    offers_remove(g, name);
}

static size_t size_of(const struct message *m)
{
    return PUSH_HEAD_AT + m->shown.head.len + m->shown.body.len;
}

void gossip_drop(struct gossip *g, struct gossip_message *message)
{
    struct message *m = (struct message *)message;
    if (m->ended) return;
    m->ended = true;
    g->counters.live--;
    g->counters.live_bytes -= size_of(m);
    forget(g, &m->name, ENDED_MS);
}

/* Ends the messages whose time is over, and the oldest ones until there is room for `cnt` more of `len` bytes. */
static void expire(struct gossip *g, uint32_t cnt, size_t len)
{
    for (struct message **at = &g->messages, *m; (m = *at);) {
        const struct membership *t = &g->topics[topic_of(&m->name)];
        bool full = g->counters.live + cnt > GOSSIP_LIVE_MAX || g->counters.live_bytes + len > GOSSIP_LIVE_BYTES;
        if (!m->ended && (full || swarm_now(g->swarm) >= m->expires_ms)) {
            gossip_drop(g, &m->shown);
            if (t->topic->expired) t->topic->expired(t->self, &m->shown);
        }
        if (m->ended) {
            *at = m->next;
            free(m);
        } else {
            at = &m->next;
        }
    }
}

static struct message *add_message(struct gossip *g, const struct name *name, struct dsdn_view head, const struct gossip_check *check)
{
    size_t body_at = PUSH_HEAD_AT + head.len, size = body_at + check->body_len;
    expire(g, 1, size);
    struct message *m = malloc(sizeof *m + size), **end = &g->messages;
    if (!m) return NULL;
    *m = (struct message){.name = *name, .expires_ms = swarm_now(g->swarm) + check->lifetime_ms, .body = m->push + body_at};
    m->piece_cnt = m->missing_cnt = gossip_piece_count(check->body_len);
    m->push_len = (uint32_t)(m->piece_cnt > 1 ? body_at : size);
    m->push[0] = topic_of(name);
    dsdn_store16(m->push + 1, (uint16_t)head.len);
    memcpy(m->push + PUSH_HEAD_AT, head.bytes, head.len);
    if (m->piece_cnt) m->hashes = m->push + PUSH_HEAD_AT + (check->hashes - head.bytes);
    m->shown = (struct gossip_message){.head = {m->push + PUSH_HEAD_AT, head.len}, .body = {m->body, check->body_len}};
    memcpy(m->shown.id, name->bytes + 1, GOSSIP_ID_LEN);
    while (*end) end = &(*end)->next;
    g->counters.accepted++;
    g->counters.live++;
    g->counters.live_bytes += size;
    for (struct neighbour *n = g->neighbours; n; n = n->next) n->allowance += 2 * size;
    return *end = m;
}

void message_deliver(struct gossip *g, struct message *m)
{
    const struct membership *t = &g->topics[topic_of(&m->name)];
    offers_remove(g, &m->name);
    m->shown.complete = true;
    g->counters.delivered++;
    if (t->topic->delivered) t->topic->delivered(t->self, &m->shown);
}

static void start_pulling(struct gossip *g, struct message *m)
{
    for (struct neighbour *n = g->neighbours; n; n = n->next) {
        struct offer *o = offer_find(n, &m->name);
        if (o) o->message = m;
    }
    for (struct neighbour *n = g->neighbours; n; n = n->next) pieces_ask(g, n);
}

/* `body` is verified, and empty if it comes in pieces.  False: no memory. */
static bool accept_message(struct gossip *g, struct neighbour *from, const struct name *name, struct dsdn_view head, struct dsdn_view body,
                           const struct gossip_check *check)
{
    const struct membership *t = &g->topics[topic_of(name)];
    struct message *m = add_message(g, name, head, check);
    if (!m) return false;
    memcpy(m->shown.from, from ? from->peer->key : swarm_options(g->swarm)->key, 32);
    if (m->piece_cnt == 1) memcpy(m->body, body.bytes, body.len);
    if (t->topic->accepted) t->topic->accepted(t->self, &m->shown);
    if (m->ended) return true;
    tree_forward(g, from, m);
    if (m->piece_cnt <= 1)
        message_deliver(g, m);
    else if (body.len)
        pieces_supply(g, m, body);
    else
        start_pulling(g, m);
    return true;
}

static enum gossip_verdict check_head(const struct gossip *g, uint8_t topic, struct dsdn_view head, struct gossip_check *check)
{
    const struct membership *t = &g->topics[topic];
    *check = (struct gossip_check){.why = "it sent a false message"};
    enum gossip_verdict verdict = t->topic->check(t->self, head, check);
    return verdict == GOSSIP_ACCEPT && check->body_len > GOSSIP_BODY_MAX ? GOSSIP_IGNORE : verdict;
}

enum gossip_verdict message_admit(struct gossip *g, struct neighbour *from, const struct name *name, struct dsdn_view head, struct dsdn_view body)
{
    struct gossip_check check;
    enum gossip_verdict verdict = check_head(g, topic_of(name), head, &check);
    if (verdict == GOSSIP_ACCEPT && (body.len != (check.body_len > GOSSIP_PIECE_LEN ? 0 : check.body_len) || !pieces_match(check.hashes, body))) {
        verdict = GOSSIP_FALSE;
        check.why = "it sent a body that does not match its signed head";
    }
    if (verdict == GOSSIP_FALSE) {
        neighbour_ban(g, from, check.why);
    } else if (verdict == GOSSIP_IGNORE) {
        g->counters.ignored++;
        forget(g, name, IGNORED_MS);
    } else if (verdict == GOSSIP_ACCEPT) {
        g->counters.body_bytes += body.len;
        from->has_delivered = true;
        swarm_useful(from->peer);
        if (!accept_message(g, from, name, head, body, &check)) return GOSSIP_IGNORE;
    }
    return verdict;
}

int gossip_publish(struct gossip *g, const struct gossip_topic *topic, struct dsdn_view head, struct dsdn_view body, struct dsdn_error *error)
{
    if (g->topics[topic->number].topic != topic) return dsdn_fail(error, DSDN_E_USAGE, "gossip topic %u was not joined", topic->number);
    if (!head.len || head.len > GOSSIP_HEAD_MAX)
        return dsdn_fail(error, DSDN_E_USAGE, "the head of a gossip message has %zu bytes, and must have 1 to %d", head.len, GOSSIP_HEAD_MAX);
    const struct name name = message_name(topic->number, head);
    struct message *m = message_find(g, &name);
    struct gossip_check check;
    if (m)
        check = (struct gossip_check){.body_len = (uint32_t)m->shown.body.len, .hashes = m->hashes};
    else if (check_head(g, topic->number, head, &check) != GOSSIP_ACCEPT)
        return dsdn_fail(error, DSDN_E_USAGE, "gossip topic %u does not accept the message", topic->number);
    if (body.len != check.body_len || !pieces_match(check.hashes, body))
        return dsdn_fail(error, DSDN_E_USAGE, "the body of a gossip message does not match its head");
    if (m && !m->shown.complete) pieces_supply(g, m, body);
    if (!m && !accept_message(g, NULL, &name, head, body, &check)) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a gossip message");
    tree_recheck(g);
    return DSDN_OK;
}

/* ---- catching up ---- */

static void send_inventory(struct gossip *g, struct neighbour *n)
{
    uint8_t names[GOSSIP_LIVE_MAX * NAME_LEN], bitmaps[GOSSIP_LIVE_MAX * HAVE_MAX];
    size_t names_len = 0, bitmaps_len = 0;
    n->owes_inventory = false;
    n->inventory_ms = swarm_now(g->swarm);
    for (const struct message *m = g->messages; m; m = m->next) {
        if (m->ended) continue;
        memcpy(names + names_len, m->name.bytes, NAME_LEN);
        names_len += NAME_LEN;
        if (m->missing_cnt < m->piece_cnt) bitmaps_len += pieces_write_have(m, bitmaps + bitmaps_len);
    }
    if (names_len) neighbour_tell(g, n, KIND_IHAVE, (struct dsdn_view){names, names_len});
    if (bitmaps_len) neighbour_tell(g, n, KIND_HAVE, (struct dsdn_view){bitmaps, bitmaps_len});
}

void gossip_catch_up(struct gossip *g)
{
    memset(g->forgotten, 0, sizeof g->forgotten);
    for (struct neighbour *n = g->neighbours; n; n = n->next) (void)swarm_send(n->peer, KIND_IHAVE, (struct dsdn_view){NULL, 0});
}

/* ---- the protocol ---- */

static void up(void *self, struct swarm_peer *peer)
{
    struct gossip *g = self;
    struct neighbour *n = swarm_state(peer, &protocol), **end = &g->neighbours;
    n->peer = peer;
    n->allowance = 2 * g->counters.live_bytes;
    while (*end) end = &(*end)->next;
    *end = n;
    send_inventory(g, n);
}

static void down(void *self, struct swarm_peer *peer)
{
    struct gossip *g = self;
    struct neighbour *n = swarm_state(peer, &protocol), **at = &g->neighbours;
    while (*at != n) at = &(*at)->next;
    *at = n->next;
    tree_remove(g, n);
    free(n->offers);
}

static void on_message(void *self, struct swarm_peer *peer, const struct swarm_message *m)
{
    struct neighbour *n = swarm_state(peer, &protocol);
    if (m->request && m->kind != KIND_GRAFT && m->kind != KIND_WANT)
        swarm_respond(peer, m->kind, m->request, SWARM_UNSUPPORTED, (struct dsdn_view){NULL, 0});
    else if (m->kind == KIND_HAVE || m->kind == KIND_WANT)
        pieces_message(self, n, m);
    else
        tree_message(self, n, m);
}

static void on_response(void *self, struct swarm_peer *peer, const struct swarm_response *r)
{
    struct neighbour *n = swarm_state(peer, &protocol);
    const struct pending asked = pending_finish(self, n, r);
    if (r->status != SWARM_OK) return;
    if (r->kind == KIND_GRAFT)
        tree_response(self, n, &asked, r->body);
    else
        pieces_response(self, n, &asked, r->body);
}

static void tick(void *self)
{
    struct gossip *g = self;
    uint64_t now_ms = swarm_now(g->swarm);
    expire(g, 0, 0);
    if (now_ms - g->rechecked_ms >= RECHECK_MS) tree_recheck(g);
    for (struct neighbour *n = g->neighbours; n; n = n->next) {
        neighbour_tick(g, n);
        if (n->owes_inventory && now_ms - n->inventory_ms >= INVENTORY_MS) send_inventory(g, n);
    }
    for (int reliable = 1; reliable >= 0; reliable--) {
        for (struct neighbour *n = g->neighbours; n; n = n->next) {
            if (!n->offer_cnt || neighbour_is_reliable(g, n) != reliable) continue;
            tree_ask(g, n);
            pieces_ask(g, n);
        }
    }
}

static const struct swarm_kind kinds[] = {{KIND_PUSH, LANE_GOSSIP, PUSH_MAX, 0, false},
                                          {KIND_IHAVE, LANE_GOSSIP, GOSSIP_LIVE_MAX * NAME_LEN, 0, false},
                                          {KIND_GRAFT, LANE_GOSSIP, NAME_LEN, PUSH_MAX, false},
                                          {KIND_PRUNE, LANE_GOSSIP, 1, 0, false},
                                          {KIND_HAVE, LANE_GOSSIP, GOSSIP_LIVE_MAX * HAVE_MAX, 0, false},
                                          {KIND_WANT, LANE_GOSSIP, NAME_LEN + 2, GOSSIP_PIECE_LEN, false},
                                          {0, LANE_CONTROL, 0, 0, false}};
static const struct swarm_protocol protocol = {
    .kinds = kinds, .peer_size = sizeof(struct neighbour), .up = up, .down = down, .message = on_message, .response = on_response, .tick = tick};

int gossip_open(struct swarm *swarm, struct gossip **gossip, struct dsdn_error *error)
{
    struct gossip *g = *gossip = calloc(1, sizeof *g);
    if (!g) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for gossip");
    g->swarm = swarm;
    int rc = swarm_add(swarm, &protocol, g, error);
    if (rc) {
        free(g);
        *gossip = NULL;
    }
    return rc;
}

void gossip_close(struct gossip *g)
{
    if (!g) return;
    swarm_remove(g->swarm, &protocol);
    for (struct message *m; (m = g->messages); free(m)) g->messages = m->next;
    free(g);
}

void gossip_join(struct gossip *g, const struct gossip_topic *topic, void *self)
{
    g->topics[topic->number] = (struct membership){.topic = topic, .self = self};
    gossip_catch_up(g);
}

void gossip_leave(struct gossip *g, const struct gossip_topic *topic)
{
    for (struct message *m = g->messages; m; m = m->next)
        if (topic_of(&m->name) == topic->number) gossip_drop(g, &m->shown);
    g->topics[topic->number] = (struct membership){.topic = NULL};
}

const struct gossip_counters *gossip_counters(const struct gossip *g)
{
    return &g->counters;
}
