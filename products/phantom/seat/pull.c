/* pull.c: vertices from peers.  One whose parents are missing waits, at its peer's expense, while they are pulled. */
#include <stdlib.h>

#include "products/phantom/seat/internal.h"

enum { RETRIES_MAX = 16 }; /* a vertex waits this many times retry_ms */

struct waiter;

/* A parent that is not inserted. */
struct need {
    struct waiter *child; /* NULL: not needed */
    struct phantom_map_item by_parent;
    struct phantom_list absent; /* linked while the parent has not even arrived */
    uint32_t asked;
    uint64_t ask_ms;
};

struct waiter {
    struct phantom_list list; /* `all`, oldest first, and `ready` when it has no needs left */
    struct phantom_map_item by_id;
    struct need needs[PHANTOM_VERTEX_PARENTS_MAX];
    uint32_t peer, need_cnt;
    uint64_t since_ms;
    uint64_t sponsors; /* its seat, and those of its known descendants */
    struct phantom_vertex vertex;
    size_t len;
    uint8_t payload[];
};

#define WAITER(pointer, member) PHANTOM_OWNER(pointer, struct waiter, member)
#define NEED(pointer, member)   PHANTOM_OWNER(pointer, struct need, member)

static struct need *first_need(const struct phantom_seat *seat, const uint8_t id[32])
{
    struct phantom_map_item *item = phantom_map_find(&seat->waiting.by_parent, id);
    return item ? NEED(item, by_parent) : NULL;
}

static struct need *next_need(const struct need *need)
{
    struct phantom_map_item *item = need->by_parent.older;
    return item ? NEED(item, by_parent) : NULL;
}

static uint64_t sponsors_of(const struct phantom_seat *seat, const uint8_t id[32])
{
    uint64_t sponsors = 0;
    for (const struct need *need = first_need(seat, id); need; need = next_need(need)) sponsors |= need->child->sponsors;
    return sponsors;
}

static void set_absent(struct phantom_seat *seat, const uint8_t id[32], bool absent)
{
    for (struct need *need = first_need(seat, id); need; need = next_need(need)) {
        phantom_list_remove(&need->absent);
        if (absent) phantom_list_append(&seat->waiting.absent, &need->absent);
    }
}

static void end_need(struct phantom_seat *seat, struct need *need)
{
    phantom_map_remove(&seat->waiting.by_parent, &need->by_parent);
    phantom_list_remove(&need->absent);
    need->child->need_cnt--;
    need->child = NULL;
}

static void drop(struct phantom_seat *seat, struct waiter *waiter)
{
    for (uint32_t i = 0; i < PHANTOM_VERTEX_PARENTS_MAX; i++)
        if (waiter->needs[i].child) end_need(seat, &waiter->needs[i]);
    set_absent(seat, waiter->vertex.id, true);
    phantom_list_remove(&waiter->list);
    phantom_map_remove(&seat->waiting.by_id, &waiter->by_id);
    seat->peers[waiter->peer].waiting_bytes -= sizeof *waiter + waiter->len;
    seat->waiting.bytes -= sizeof *waiter + waiter->len;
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

/* Returns a bit for each parent that is not inserted. */
static unsigned missing_parents(struct phantom_seat *seat, const struct phantom_vertex *v)
{
    unsigned missing = 0;
    for (uint32_t i = 0; i < v->parent_cnt; i++)
        if (phantom_map_find(&seat->waiting.by_id, v->parents[i]) || !phantom_store_has(seat, v->parents[i])) missing |= 1u << i;
    return missing;
}

static void hold(struct phantom_seat *seat, uint32_t peer, const struct phantom_vertex *v, struct dsdn_view payload, unsigned missing)
{
    struct waiting *waiting = &seat->waiting;
    size_t size = sizeof(struct waiter) + payload.len;
    const bool has_room = seat->peers[peer].waiting_bytes + size <= seat->options.waiting_bytes &&
                          dsdn_hash_table_reserve(&waiting->by_id, waiting->by_id.cnt + 1) &&
                          dsdn_hash_table_reserve(&waiting->by_parent, waiting->by_parent.cnt + v->parent_cnt);
    struct waiter *waiter = has_room ? malloc(size) : NULL;
    if (!waiter) return;
    *waiter = (struct waiter){.peer = peer, .since_ms = seat->now_ms, .vertex = *v, .len = payload.len};
    waiter->sponsors = position_bit(phantom_members_find(&seat->epoch.members, v->seat)) | sponsors_of(seat, v->id);
    memcpy(waiter->payload, payload.bytes, payload.len);
    memcpy(waiter->by_id.key, v->id, 32);
    phantom_map_add(&waiting->by_id, &waiter->by_id);
    phantom_list_append(&waiting->all, &waiter->list);
    seat->peers[peer].waiting_bytes += size;
    waiting->bytes += size;

    /* A parent is usually on its way.  If this vertex had to be pulled, its parents probably have to be too. */
    uint64_t ask_ms = seat->now_ms + seat->options.retry_ms / 4;
    for (const struct need *need = first_need(seat, v->id); need; need = next_need(need))
        if (need->asked) ask_ms = seat->now_ms;
    set_absent(seat, v->id, false);
    for (uint32_t i = 0; i < v->parent_cnt; i++) {
        if (!(missing >> i & 1)) continue;
        struct need *need = &waiter->needs[i];
        const struct need *earlier = first_need(seat, v->parents[i]);
        *need = (struct need){.child = waiter, .ask_ms = earlier ? earlier->ask_ms : ask_ms};
        memcpy(need->by_parent.key, v->parents[i], 32);
        phantom_map_add(&waiting->by_parent, &need->by_parent);
        phantom_list_init(&need->absent);
        if (!phantom_map_find(&waiting->by_id, v->parents[i])) phantom_list_append(&waiting->absent, &need->absent);
        waiter->need_cnt++;
    }
}

static void mark_children(struct phantom_seat *seat, const uint8_t id[32])
{
    for (struct need *need; (need = first_need(seat, id));) {
        struct waiter *child = need->child;
        end_need(seat, need);
        if (child->need_cnt) continue;
        phantom_list_remove(&child->list);
        phantom_list_append(&seat->waiting.ready, &child->list);
    }
}

void phantom_pull_report_invalid(struct phantom_seat *seat, const struct phantom_vertex *v, uint32_t index)
{
    seat->host.invalid(seat->host.self, v, &seat->payload, index, NULL);
    for (const struct need *need = first_need(seat, v->id); need; need = next_need(need))
        seat->host.invalid(seat->host.self, v, &seat->payload, index, &need->child->vertex);
}

static void shun_children(struct phantom_seat *seat, const uint8_t id[32])
{
    for (struct need *need; (need = first_need(seat, id));) {
        seat->epoch.shunned |= position_bit(phantom_members_find(&seat->epoch.members, need->child->vertex.seat));
        drop(seat, need->child);
    }
}

/* Inserts a vertex whose payload is in seat->payload. */
static int insert(struct phantom_seat *seat, uint32_t peer, const struct phantom_vertex *v, struct dsdn_view payload,
                  struct dsdn_error *error)
{
    int rc = phantom_insert(seat, peer, sponsors_of(seat, v->id), v, payload, error);
    if (!rc) mark_children(seat, v->id);
    else if (rc != DSDN_E_AGAIN) shun_children(seat, v->id);
    return rc;
}

static void insert_ready(struct phantom_seat *seat)
{
    while (!phantom_list_empty(&seat->waiting.ready)) {
        struct waiter *waiter = WAITER(seat->waiting.ready.next, list);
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

static int take(struct phantom_seat *seat, uint32_t peer, struct dsdn_view bytes, bool paged, struct dsdn_error *error)
{
    struct phantom_vertex v;
    int rc = phantom_vertex_decode(bytes.bytes, bytes.len, &v, error);
    if (rc) return rc;
    if (phantom_map_find(&seat->waiting.by_id, v.id)) return paged ? DSDN_E_NOT_FOUND : DSDN_OK;
    if (phantom_store_has(seat, v.id)) return DSDN_OK;
    int position = phantom_members_find(&seat->epoch.members, v.seat);
    if (position >= 0 && (seat->epoch.shunned & position_bit(position)) && !paged && !first_need(seat, v.id)) return DSDN_OK;

    size_t header_len = phantom_vertex_header_len(&v);
    struct dsdn_view payload = {bytes.bytes + header_len, bytes.len - header_len};
    rc = phantom_insert_authenticate(seat, &v, error);
    if (!rc) rc = phantom_insert_match(seat, &v, payload, error);
    if (rc) return rc;
    unsigned missing = missing_parents(seat, &v);
    if (missing && paged) return DSDN_E_NOT_FOUND;
    if (missing) return hold(seat, peer, &v, payload, missing), DSDN_OK;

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
static void ask_for(struct phantom_seat *seat, struct need *due)
{
    struct need *least = due;
    for (struct need *need = first_need(seat, due->by_parent.key); need; need = next_need(need)) {
        need->ask_ms = seat->now_ms + seat->options.retry_ms / 2;
        if (need->asked <= least->asked) least = need;
    }
    least->asked++;
    phantom_out_begin(seat, MESSAGE_WANT_VERTEX, seat->epoch.id);
    phantom_out_add(seat, due->by_parent.key, 32);
    phantom_out_send(seat, least->child->peer);
}

void phantom_pull_tick(struct phantom_seat *seat)
{
    struct waiting *waiting = &seat->waiting;
    for (struct phantom_list *item = waiting->all.next, *next; item != &waiting->all; item = next) {
        next = item->next;
        if (seat->now_ms - WAITER(item, list)->since_ms < (uint64_t)RETRIES_MAX * seat->options.retry_ms) break;
        drop(seat, WAITER(item, list));
    }
    for (struct phantom_list *item = waiting->absent.next; item != &waiting->absent; item = item->next)
        if (seat->now_ms >= NEED(item, absent)->ask_ms) ask_for(seat, NEED(item, absent));
}
