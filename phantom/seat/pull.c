/* pull.c: vertices from peers.  One whose parents are missing waits, at its peer's expense, while they are pulled. */
#include <stdlib.h>

#include "phantom/seat/internal.h"

enum { RETRIES_MAX = 16 }; /* a vertex waits this many times retry_ms */

struct waiter {
    struct phantom_list list;
    struct phantom_map_item by_id, by_parent; /* by_parent: a parent that is missing */
    bool ready;                               /* that parent has arrived: it is in the list `ready`, and not in by_parent */
    uint32_t peer, asked;
    uint64_t since_ms, ask_ms;
    struct phantom_vertex vertex;
    size_t len;
    uint8_t payload[];
};

#define WAITER(pointer, member) PHANTOM_OWNER(pointer, struct waiter, member)

static void drop(struct phantom_seat *seat, struct waiter *waiter)
{
    struct waiting *waiting = &seat->waiting;
    phantom_list_remove(&waiter->list);
    phantom_map_remove(&waiting->by_id, &waiter->by_id);
    if (!waiter->ready) phantom_map_remove(&waiting->by_parent, &waiter->by_parent);
    seat->peers[waiter->peer].waiting_bytes -= sizeof *waiter + waiter->len;
    waiting->bytes -= sizeof *waiter + waiter->len;
    free(waiter);
}

void phantom_pull_forget(struct phantom_seat *seat, uint32_t peer)
{
    struct phantom_list *all = &seat->waiting.all;
    for (struct phantom_list *item = all->next, *next; item != all; item = next) {
        next = item->next;
        if (peer == NO_PEER || WAITER(item, list)->peer == peer) drop(seat, WAITER(item, list));
    }
}

/* Returns a parent that is not inserted, or NULL.  One that has not even arrived is preferred, so that it gets requested. */
static const uint8_t *missing_parent(struct phantom_seat *seat, const struct phantom_vertex *v)
{
    const uint8_t *missing = NULL;
    for (uint32_t i = 0; i < v->parent_cnt; i++) {
        if (phantom_map_find(&seat->waiting.by_id, v->parents[i])) missing = v->parents[i];
        else if (!phantom_store_has(seat, v->parents[i])) return v->parents[i];
    }
    return missing;
}

static void wait_for(struct phantom_seat *seat, struct waiter *waiter, const uint8_t parent[32])
{
    memcpy(waiter->by_parent.key, parent, 32);
    waiter->ready = false;
    phantom_map_add(&seat->waiting.by_parent, &waiter->by_parent);
    phantom_list_remove(&waiter->list);
    phantom_list_append(&seat->waiting.all, &waiter->list);
}

static void hold(struct phantom_seat *seat, uint32_t peer, const struct phantom_vertex *v, struct dsdn_view payload, const uint8_t *parent)
{
    size_t size = sizeof(struct waiter) + payload.len;
    struct waiter *waiter = seat->peers[peer].waiting_bytes + size <= seat->options.waiting_bytes ? malloc(size) : NULL;
    if (!waiter) return;
    /* The parent is usually on its way.  If this vertex had to be pulled, its parents probably have to be too. */
    bool pulled = phantom_map_find(&seat->waiting.by_parent, v->id) != NULL;
    *waiter = (struct waiter){.peer = peer, .since_ms = seat->now_ms, .vertex = *v, .len = payload.len,
                              .ask_ms = seat->now_ms + seat->options.retry_ms / (pulled ? 16 : 4)};
    memcpy(waiter->payload, payload.bytes, payload.len);
    memcpy(waiter->by_id.key, v->id, 32);
    phantom_map_add(&seat->waiting.by_id, &waiter->by_id);
    phantom_list_init(&waiter->list);
    wait_for(seat, waiter, parent);
    seat->peers[peer].waiting_bytes += size;
    seat->waiting.bytes += size;
}

static void mark_children(struct phantom_seat *seat, const uint8_t id[32])
{
    for (struct phantom_map_item *item; (item = phantom_map_find(&seat->waiting.by_parent, id));) {
        struct waiter *child = WAITER(item, by_parent);
        phantom_map_remove(&seat->waiting.by_parent, item);
        child->ready = true;
        phantom_list_remove(&child->list);
        phantom_list_append(&seat->waiting.ready, &child->list);
    }
}

static void shun_children(struct phantom_seat *seat, const uint8_t id[32])
{
    for (struct phantom_map_item *item; (item = phantom_map_find(&seat->waiting.by_parent, id));) {
        struct waiter *child = WAITER(item, by_parent);
        seat->epoch.shunned |= position_bit(phantom_members_find(&seat->epoch.members, child->vertex.seat));
        drop(seat, child);
    }
}

/* Inserts a vertex whose payload is in seat->payload. */
static int insert(struct phantom_seat *seat, uint32_t peer, const struct phantom_vertex *v, struct dsdn_view payload,
                  struct dsdn_error *error)
{
    int rc = phantom_insert(seat, peer, v, payload, error);
    if (!rc) mark_children(seat, v->id);
    else if (rc != DSDN_E_AGAIN) shun_children(seat, v->id);
    return rc;
}

static void insert_ready(struct phantom_seat *seat)
{
    while (!phantom_list_empty(&seat->waiting.ready)) {
        struct waiter *waiter = WAITER(seat->waiting.ready.next, list);
        const uint8_t *parent = missing_parent(seat, &waiter->vertex);
        if (parent) {
            wait_for(seat, waiter, parent);
            continue;
        }
        struct dsdn_view payload = {waiter->payload, waiter->len};
        int rc = phantom_payload_decode(payload.bytes, payload.len, &seat->payload, NULL);
        if (!rc) rc = insert(seat, waiter->peer, &waiter->vertex, payload, NULL);
        if (rc && rc != DSDN_E_AGAIN) seat->counters.refused++;
        drop(seat, waiter);
    }
}

void phantom_pull_made(struct phantom_seat *seat, const uint8_t id[32])
{
    mark_children(seat, id);
    insert_ready(seat);
}

/* Whether a waiting vertex names this one as a parent. */
static bool is_wanted(const struct phantom_seat *seat, const uint8_t id[32])
{
    return phantom_map_find(&seat->waiting.by_parent, id) != NULL;
}

static int take(struct phantom_seat *seat, uint32_t peer, struct dsdn_view bytes, bool paged, struct dsdn_error *error)
{
    struct phantom_vertex v;
    int rc = phantom_vertex_decode(bytes.bytes, bytes.len, &v, error);
    if (rc) return rc;
    struct phantom_map_item *held = phantom_map_find(&seat->waiting.by_id, v.id);
    if (held) return paged ? DSDN_E_NOT_FOUND : DSDN_OK;
    if (phantom_store_has(seat, v.id)) return DSDN_OK;
    int position = phantom_members_find(&seat->epoch.members, v.seat);
    if (position >= 0 && (seat->epoch.shunned & position_bit(position)) && !paged && !is_wanted(seat, v.id)) return DSDN_OK;

    size_t header_len = phantom_vertex_header_len(&v);
    struct dsdn_view payload = {bytes.bytes + header_len, bytes.len - header_len};
    rc = phantom_insert_authenticate(seat, &v, error);
    if (!rc) rc = phantom_insert_match(seat, &v, payload, error);
    if (rc) return rc;
    const uint8_t *parent = missing_parent(seat, &v);
    if (parent && paged) return DSDN_E_NOT_FOUND;
    if (parent) return hold(seat, peer, &v, payload, parent), DSDN_OK;

    rc = insert(seat, peer, &v, payload, error);
    insert_ready(seat);
    phantom_seat_settle(seat);
    return rc;
}

int phantom_pull_paged(struct phantom_seat *seat, uint32_t peer, struct dsdn_view bytes, struct dsdn_error *error)
{
    return take(seat, peer, bytes, true, error);
}

int phantom_on_vertex(struct phantom_seat *seat, uint32_t peer, struct dsdn_view body, struct dsdn_error *error)
{
    if (dsdn_load64(body.bytes) != seat->epoch.id || !seat_follows_dag(seat)) return DSDN_OK;
    int rc = take(seat, peer, (struct dsdn_view){body.bytes + 8, body.len - 8}, false, error);
    return rc == DSDN_E_AGAIN ? DSDN_OK : rc;
}

int phantom_on_want_vertex(struct phantom_seat *seat, uint32_t peer, struct dsdn_view body, struct dsdn_error *error)
{
    (void)error;
    uint64_t epoch = dsdn_load64(body.bytes);
    phantom_out_begin(seat, MESSAGE_VERTEX, epoch);
    if (phantom_may_serve(seat, peer) && phantom_store_vertex(seat, epoch, body.bytes + 8, &seat->out)) phantom_serve(seat, peer);
    return DSDN_OK;
}

/* Every peer that sent a child of the missing vertex must have it.  They are asked in turn, one at a time. */
static void ask_for(struct phantom_seat *seat, const uint8_t id[32])
{
    struct waiter *least = NULL;
    for (struct phantom_map_item *item = phantom_map_find(&seat->waiting.by_parent, id); item; item = phantom_map_next(item)) {
        struct waiter *child = WAITER(item, by_parent);
        child->ask_ms = seat->now_ms + seat->options.retry_ms / 2;
        if (!least || child->asked < least->asked) least = child;
    }
    if (!least || phantom_map_find(&seat->waiting.by_id, id)) return;
    least->asked++;
    phantom_out_begin(seat, MESSAGE_WANT_VERTEX, seat->epoch.id);
    phantom_out_add(seat, id, 32);
    phantom_out_send(seat, least->peer);
}

void phantom_pull_tick(struct phantom_seat *seat)
{
    struct phantom_list *all = &seat->waiting.all;
    for (struct phantom_list *item = all->next, *next; item != all; item = next) {
        struct waiter *waiter = WAITER(item, list);
        next = item->next;
        if (seat->now_ms - waiter->since_ms >= (uint64_t)RETRIES_MAX * seat->options.retry_ms) drop(seat, waiter);
        else if (seat->now_ms >= waiter->ask_ms) ask_for(seat, waiter->by_parent.key);
    }
}
