/* gossip_tree.c: heads, and bodies of one piece, on a Plumtree.
 *
 * A message is pushed on the eager links, which form a tree, and announced on the others.  Links start lazy, so that not even the first
 * message is flooded.  Requesting a message makes a link eager, and a duplicate makes it lazy again. */
#include "adapters/p2p/gossip_private.h"

#include <stdlib.h>

enum {
    GRAFTS_MAX = 8, /* open on one link */
    GRAFT_WAIT_MIN_MS = 50,
    GAIN_MIN_MS = 10,           /* by which another parent must be faster */
    SLOW_BYTES_PER_MS = 2500,   /* 20 Mbit/s */
    FIRST_FLIGHT = 14000,       /* bytes that an idle connection sends without waiting */
    EARLY_MAX = 64,             /* from strangers, and as many from other neighbours */
    EARLY_OF_ONE_MAX = 32,
    EARLY_RETRY_MS = 2000,      /* until a message that found no room among the early ones is requested again */
};

static bool is_eager(const struct neighbour *n, uint8_t topic)
{
    return n->eager >> topic & 1;
}

static void set_eager(struct gossip *g, struct neighbour *n, uint8_t topic, bool eager)
{
    n->eager = (uint8_t)((n->eager & ~(1u << topic)) | (unsigned)eager << topic);
    if (!eager && g->topics[topic].parent == n) g->topics[topic].parent = NULL;
}

static void prune(struct gossip *g, struct neighbour *n, uint8_t topic)
{
    set_eager(g, n, topic, false);
    g->counters.prunes += swarm_send(n->peer, KIND_PRUNE, (struct dsdn_view){&topic, 1});
}

/* ---- passing a message on ---- */

/* The neighbour whose push would have come first, judging by the announcements. */
static struct neighbour *fastest_source(const struct gossip *g, struct neighbour *from, const struct message *m)
{
    struct neighbour *best = from;
    uint64_t best_ms = swarm_now(g->swarm);
    const struct offer *own = offer_find(from, &m->name);
    for (struct neighbour *n = g->neighbours; n; n = n->next) {
        const struct offer *o = offer_find(n, &m->name);
        if (!o || n == from || !neighbour_is_reliable(g, n)) continue;
        uint64_t push_ms = o->heard_ms + GAIN_MIN_MS;
        /* Two announcements compare directly, but a push takes longer than an announcement. */
        if (own)
            push_ms += swarm_now(g->swarm) - own->heard_ms;
        else
            push_ms += m->push_len / SLOW_BYTES_PER_MS + (m->push_len > FIRST_FLIGHT ? neighbour_rtt_ms(n) : 0);
        if (push_ms < best_ms) best = n, best_ms = push_ms;
    }
    return best;
}

static void choose_parent(struct gossip *g, struct neighbour *from, const struct message *m)
{
    uint8_t topic = topic_of(&m->name);
    struct neighbour *parent = fastest_source(g, from, m);
    if (parent != from && swarm_send(parent->peer, KIND_GRAFT, (struct dsdn_view){&topic, 1})) {
        g->counters.grafts++;
        prune(g, from, topic);
    } else {
        parent = from;
    }
    set_eager(g, parent, topic, true);
    g->topics[topic].parent = parent;
}

void tree_forward(struct gossip *g, struct neighbour *from, const struct message *m)
{
    if (from) choose_parent(g, from, m);
    for (int strangers = 0; strangers < 2; strangers++) {
        for (struct neighbour *n = g->neighbours; n; n = n->next) {
            if (swarm_is_unproven(n->peer) != strangers || n == from || offer_find(n, &m->name)) continue;
            if (is_eager(n, topic_of(&m->name)) && !neighbour_take_room(g, n, m->push_len))
                neighbour_tell(g, n, KIND_PUSH, (struct dsdn_view){m->push, m->push_len});
            else
                neighbour_tell(g, n, KIND_IHAVE, (struct dsdn_view){m->name.bytes, NAME_LEN});
        }
    }
}

/* ---- receiving one ---- */

static bool split(struct dsdn_view push, struct dsdn_view *head, struct dsdn_view *body)
{
    size_t head_len = push.len < PUSH_HEAD_AT ? 0 : dsdn_load16(push.bytes + 1);
    if (!head_len || head_len > GOSSIP_HEAD_MAX || head_len > push.len - PUSH_HEAD_AT) return false;
    *head = (struct dsdn_view){push.bytes + PUSH_HEAD_AT, head_len};
    *body = (struct dsdn_view){head->bytes + head_len, push.len - PUSH_HEAD_AT - head_len};
    return true;
}

static bool is_early(const struct gossip *g, const struct name *name)
{
    const struct early *e = g->early;
    while (e && !same_name(&e->name, name)) e = e->next;
    return e != NULL;
}

static bool keep_early(struct gossip *g, struct neighbour *from, const struct name *name, struct dsdn_view push)
{
    struct early **end = &g->early;
    uint32_t alike = 0, own = 0;
    for (; *end; end = &(*end)->next) {
        alike += swarm_is_unproven((*end)->from->peer) == swarm_is_unproven(from->peer);
        own += (*end)->from == from;
    }
    struct early *e = alike < EARLY_MAX && own < EARLY_OF_ONE_MAX ? malloc(sizeof *e + push.len) : NULL;
    if (!e) return false;
    *e = (struct early){.from = from, .name = *name, .since_ms = swarm_now(g->swarm), .len = (uint32_t)push.len};
    memcpy(e->push, push.bytes, push.len);
    *end = e;
    return true;
}

void tree_recheck(struct gossip *g)
{
    g->rechecked_ms = swarm_now(g->swarm);
    for (struct early **at = &g->early, *e; (e = *at);) {
        struct dsdn_view head, body;
        enum gossip_verdict verdict = GOSSIP_IGNORE;
        bool waiting = g->rechecked_ms - e->since_ms < WAITING_MS && !e->from->banned;
        if (waiting && message_is_wanted(g, &e->name) && !message_find(g, &e->name) && split((struct dsdn_view){e->push, e->len}, &head, &body))
            verdict = message_admit(g, e->from, &e->name, head, body);
        if (verdict == GOSSIP_LATER) {
            at = &e->next;
            continue;
        }
        *at = e->next;
        free(e);
        if (verdict == GOSSIP_ACCEPT) at = &g->early;
    }
}

/* asked: the message that it is the response for; NULL if it was pushed. */
static void take_push(struct gossip *g, struct neighbour *n, struct dsdn_view push, const struct name *asked)
{
    struct dsdn_view head, body;
    if (!split(push, &head, &body)) {
        neighbour_ban(g, n, "it sent a malformed gossip message");
        return;
    }
    const struct name name = message_name(push.bytes[0], head);
    if (asked && !same_name(asked, &name)) {
        neighbour_ban(g, n, "it sent another gossip message than the one requested");
    } else if (message_find(g, &name)) {
        g->counters.duplicate_bytes += body.len;
        if (g->topics[topic_of(&name)].parent != n) prune(g, n, topic_of(&name));
    } else if (!message_is_wanted(g, &name)) {
        offer_remove(n, offer_find(n, &name));
    } else if (is_early(g, &name)) {
        (void)offer_note(g, n, &name); /* the copy that waits may have a false body */
    } else {
        enum gossip_verdict verdict = message_admit(g, n, &name, head, body);
        struct offer *o = verdict == GOSSIP_LATER && !keep_early(g, n, &name, push) ? offer_note(g, n, &name) : NULL;
        if (o) o->retry_ms = swarm_now(g->swarm) + EARLY_RETRY_MS;
        if (verdict == GOSSIP_ACCEPT) tree_recheck(g);
    }
}

void tree_response(struct gossip *g, struct neighbour *n, const struct pending *asked, struct dsdn_view push)
{
    take_push(g, n, push, &asked->name);
    if (message_find(g, &asked->name)) tree_ask(g, n);
}

/* ---- repairing the tree ---- */

/* A request to a doubtful neighbour does not hold up one to a reliable neighbour. */
static bool is_under_way(const struct gossip *g, const struct neighbour *to, const struct name *name)
{
    bool reliable = neighbour_is_reliable(g, to);
    if (is_early(g, name)) return true;
    for (const struct neighbour *n = g->neighbours; n; n = n->next)
        for (const struct pending *p = n->pending; p < n->pending + PENDING_MAX && n->graft_cnt; p++)
            if (p->kind == KIND_GRAFT && (n == to || (!p->late && p->reliable >= reliable)) && same_name(&p->name, name)) return true;
    return false;
}

/* The parent has one of its round trips to push what another has announced.  If it has announced it too, it will not push it. */
static bool is_due(const struct gossip *g, const struct offer *o)
{
    const struct neighbour *parent = g->topics[topic_of(&o->name)].parent;
    uint64_t now_ms = swarm_now(g->swarm), waited_ms = now_ms - o->heard_ms;
    if (o->message || now_ms < o->retry_ms || !message_is_wanted(g, &o->name)) return false;
    return !parent || (waited_ms >= GRAFT_WAIT_MIN_MS && waited_ms >= neighbour_rtt_ms(parent)) || offer_find(parent, &o->name);
}

void tree_ask(struct gossip *g, struct neighbour *n)
{
    if (swarm_now(g->swarm) < n->busy_until_ms) return;
    for (uint32_t i = 0; i < n->offer_cnt && n->graft_cnt < GRAFTS_MAX; i++) {
        if (!is_due(g, &n->offers[i]) || is_under_way(g, n, &n->offers[i].name)) continue;
        if (!pending_start(g, n, KIND_GRAFT, &n->offers[i].name, 0)) return;
        g->counters.grafts++;
    }
}

static void take_ihave(struct gossip *g, struct neighbour *n, struct dsdn_view names)
{
    uint32_t before = n->offer_cnt;
    for (size_t at = 0; at < names.len; at += NAME_LEN) {
        const struct name name = name_at(names.bytes + at);
        (void)offer_note(g, n, &name);
    }
    if (n->offer_cnt > before && neighbour_is_reliable(g, n)) tree_ask(g, n);
}

static void serve_graft(struct gossip *g, struct neighbour *n, const struct swarm_message *request)
{
    const struct name name = name_at(request->body.bytes);
    const struct message *m = message_find(g, &name);
    if (neighbour_serve(g, n, request, m ? (struct dsdn_view){m->push, m->push_len} : (struct dsdn_view){NULL, 0}))
        set_eager(g, n, topic_of(&name), true);
}

void tree_message(struct gossip *g, struct neighbour *n, const struct swarm_message *m)
{
    size_t len = m->body.len;
    if (m->kind == KIND_PUSH) {
        take_push(g, n, m->body, NULL);
    } else if (m->kind == KIND_IHAVE ? len % NAME_LEN != 0 : len != (m->request ? NAME_LEN : 1)) {
        swarm_disconnect(n->peer, BYE_MALFORMED, "a gossip message has the wrong length");
    } else if (m->kind == KIND_IHAVE) {
        n->owes_inventory |= !len;
        take_ihave(g, n, m->body);
    } else if (m->request) {
        serve_graft(g, n, m);
    } else if (m->body.bytes[0] < GOSSIP_TOPICS) {
        set_eager(g, n, m->body.bytes[0], m->kind == KIND_GRAFT);
    }
}

void tree_remove(struct gossip *g, const struct neighbour *n)
{
    for (struct membership *t = g->topics; t < g->topics + GOSSIP_TOPICS; t++)
        if (t->parent == n) t->parent = NULL;
    for (struct early **at = &g->early, *e; (e = *at);) {
        if (e->from == n) {
            *at = e->next;
            free(e);
        } else {
            at = &e->next;
        }
    }
}
