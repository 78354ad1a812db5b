/* pool.c: events that wait to be ordered, and their way to the seat that puts them into a vertex. */
#include <stdlib.h>

#include "products/phantom/rules/rivals.h"
#include "products/phantom/seat/internal.h"

enum { PATIENCE_ANCHORS = 8, SILENT_RETRIES = 4, MUTED_MS = 10000, COSTLY_MS = 1000, FRAME_HEAD_MAX = 3 + DSDN_VARINT_MAX };

struct event {
    struct phantom_list list;
    struct phantom_map_item by_leaf;
    bool queued, submitted; /* in the list `queued`; given to phantom_seat_submit, and not only forwarded */
    bool unchecked;         /* its check depends on the proof-of-work keys, which may have changed since */
    uint32_t attempts;
    uint64_t since_ms, due_anchor;
    struct phantom_map_item *subjects; /* in pool.by_subject */
    uint32_t subject_cnt;
    size_t len;
    uint8_t frame[];
};

#define EVENT_OF(pointer, member) PHANTOM_OWNER(pointer, struct event, member)

static struct event *find(const struct phantom_seat *seat, const uint8_t leaf[32])
{
    struct phantom_map_item *item = phantom_map_find(&seat->pool.by_leaf, leaf);
    return item ? EVENT_OF(item, by_leaf) : NULL;
}

bool phantom_pool_has(const struct phantom_seat *seat, const uint8_t leaf[32])
{
    const struct event *event = find(seat, leaf);
    return event && !event->unchecked;
}

/* Moves an event to the end of a list, or with NULL out of its list. */
static void move(struct phantom_seat *seat, struct event *event, struct phantom_list *list)
{
    struct pool *pool = &seat->pool;
    if (event->queued) pool->queued_cnt--, pool->queued_bytes -= event->len;
    phantom_list_remove(&event->list);
    event->queued = list == &pool->queued;
    event->due_anchor = phantom_ledger(seat->state)->anchors + PATIENCE_ANCHORS;
    if (event->queued) pool->queued_cnt++, pool->queued_bytes += event->len;
    if (list) phantom_list_append(list, &event->list);
}

static size_t size_of(const struct event *event)
{
    return sizeof *event + event->len + event->subject_cnt * sizeof *event->subjects;
}

static void release(struct event *event)
{
    free(event->subjects);
    free(event);
}

static void erase(struct phantom_seat *seat, struct event *event)
{
    move(seat, event, NULL);
    phantom_map_remove(&seat->pool.by_leaf, &event->by_leaf);
    for (uint32_t i = 0; i < event->subject_cnt; i++) phantom_map_remove(&seat->pool.by_subject, &event->subjects[i]);
    seat->pool.bytes -= size_of(event);
    release(event);
}

/* Of two rivals only one can pay a fee, so the pool takes only the first. */
static int find_subjects(const struct phantom_seat *seat, struct event *event, const struct dsdn_frame *frame, struct dsdn_error *error)
{
    uint8_t subjects[PHANTOM_SUBJECTS_MAX][32];
    uint32_t cnt = phantom_event_subjects(frame->type, frame->payload, frame->len, subjects);
    for (uint32_t i = 0; i < cnt; i++)
        if (phantom_map_find(&seat->pool.by_subject, subjects[i]))
            return dsdn_fail(error, DSDN_E_AGAIN, "a conflicting event is waiting to be ordered; try again later");
    if (cnt && !(event->subjects = malloc(cnt * sizeof *event->subjects))) return dsdn_fail(error, DSDN_E_AGAIN, "no memory for an event");
    for (; event->subject_cnt < cnt; event->subject_cnt++) memcpy(event->subjects[event->subject_cnt].key, subjects[event->subject_cnt], 32);
    return DSDN_OK;
}

/* Forwarded events leave a quarter of the pool to this node's own. */
static int admit(struct phantom_seat *seat, struct event *event, const struct dsdn_frame *frame, struct dsdn_error *error)
{
    uint64_t most = phantom_profile(seat->state)->vertex_bytes;
    if (event->len > most)
        return dsdn_fail(error, DSDN_E_TOO_LARGE, "an event of %zu bytes does not fit into a vertex of %llu", event->len, (unsigned long long)most);
    int rc = phantom_event_allowed(seat, frame, error);
    if (!rc) rc = find_subjects(seat, event, frame, error);
    if (rc) return rc;
    if (seat->pool.bytes + size_of(event) > seat->options.pool_bytes / 4 * (event->submitted ? 4 : 3))
        return dsdn_fail(error, DSDN_E_AGAIN, "%u events are already waiting to be ordered; try again later", seat->pool.by_leaf.cnt);
    if (!dsdn_hash_table_reserve(&seat->pool.by_leaf, seat->pool.by_leaf.cnt + 1) ||
        !dsdn_hash_table_reserve(&seat->pool.by_subject, seat->pool.by_subject.cnt + event->subject_cnt))
        return dsdn_fail(error, DSDN_E_AGAIN, "no memory for an event");
    if (!event->submitted && seat->host.admit && !seat->host.admit(seat->host.self, frame)) return DSDN_E_AGAIN;
    return phantom_event_check(seat, frame, error);
}

static int add(struct phantom_seat *seat, const struct dsdn_frame *frame, bool submitted, struct dsdn_error *error)
{
    struct event *event = malloc(sizeof *event + FRAME_HEAD_MAX + frame->len);
    if (!event) return dsdn_fail(error, DSDN_E_AGAIN, "no memory for an event of %u bytes", frame->len);
    *event = (struct event){.submitted = submitted, .since_ms = seat->now_ms};
    dsdn_store16(event->frame, frame->type);
    event->frame[2] = frame->version;
    uint8_t *payload = dsdn_varint_put(event->frame + 3, frame->len);
    if (frame->len) memcpy(payload, frame->payload, frame->len);
    event->len = (size_t)(payload - event->frame) + frame->len;
    phantom_payload_leaf(event->frame, event->len, event->by_leaf.key);

    struct event *known = find(seat, event->by_leaf.key);
    int rc = known ? DSDN_OK : admit(seat, event, frame, error);
    if (known || rc) {
        if (known) known->submitted |= submitted;
        release(event);
        return rc;
    }
    phantom_map_add(&seat->pool.by_leaf, &event->by_leaf);
    for (uint32_t i = 0; i < event->subject_cnt; i++) phantom_map_add(&seat->pool.by_subject, &event->subjects[i]);
    seat->pool.bytes += size_of(event);
    phantom_list_init(&event->list);
    move(seat, event, !submitted && seat->epoch.position >= 0 ? &seat->pool.queued : &seat->pool.fresh);
    return DSDN_OK;
}

int phantom_seat_submit(struct phantom_seat *seat, uint16_t type, uint8_t version, const uint8_t *payload, uint32_t len,
                        struct dsdn_error *error)
{
    return add(seat, &(struct dsdn_frame){type, version, len, payload}, true, error);
}

/* The host can need milliseconds to refuse an aggregate, and an honest peer sends late ones, so that is limited and not punished. */
static int add_forwarded(struct phantom_seat *seat, struct peer *peer, const struct dsdn_frame *frame, struct dsdn_error *error)
{
    bool costly = phantom_event_class(frame->type) == CLASS_SEATS;
    if (costly && seat->now_ms < peer->costly_ms) return DSDN_E_AGAIN;
    int rc = add(seat, frame, false, error);
    if (costly && rc) peer->costly_ms = seat->now_ms + COSTLY_MS;
    return rc;
}

/* The events of a peer in an earlier epoch may be in a batch that it has not seen.  It sends them again if they are not. */
int phantom_on_events(struct phantom_seat *seat, uint32_t peer, struct dsdn_view body, struct dsdn_error *error)
{
    if (dsdn_load64(body.bytes) < seat->epoch.id || seat->now_ms < seat->peers[peer].muted_ms) return DSDN_OK;
    for (const uint8_t *p = body.bytes + 8, *end = body.bytes + body.len; p < end;) {
        struct dsdn_frame frame;
        int rc = dsdn_frame_next(body.bytes, &p, end, &frame, error);
        if (!rc) rc = add_forwarded(seat, &seat->peers[peer], &frame, error);
        if (!rc || rc == DSDN_E_AGAIN) continue;
        seat->peers[peer].muted_ms = seat->now_ms + MUTED_MS;
        return rc;
    }
    return DSDN_OK;
}

enum { ROUTE_SELF = NO_PEER + 1 };

struct routes {
    uint32_t by_position[PHANTOM_SEATS_MAX]; /* a peer, ROUTE_SELF or NO_PEER */
    uint32_t any;
};

static void find_routes(const struct phantom_seat *seat, struct routes *routes)
{
    const struct epoch *epoch = &seat->epoch;
    routes->any = NO_PEER;
    for (uint32_t i = 0; i < PHANTOM_SEATS_MAX; i++) routes->by_position[i] = NO_PEER;
    for (uint32_t number = 0; number < seat->peer_end; number++) {
        const struct peer *peer = &seat->peers[number];
        if (!peer->heard || peer->epoch != epoch->id || seat->now_ms - peer->heard_ms >= (uint64_t)SILENT_RETRIES * seat->options.retry_ms) continue;
        routes->any = number;
        if (peer->position >= 0 && routes->by_position[peer->position] == NO_PEER) routes->by_position[peer->position] = number;
    }
    if (epoch->position >= 0) routes->by_position[epoch->position] = ROUTE_SELF;
}

/* Seats that cannot be reached are skipped, except while a new committee is still announcing itself. */
static uint32_t route_of(const struct phantom_seat *seat, const struct routes *routes, const struct event *event)
{
    uint32_t cnt = seat->epoch.members.cnt;
    uint64_t first = dsdn_load64(event->by_leaf.key) % cnt + event->attempts;
    for (uint32_t n = 0; n < cnt; n++) {
        uint32_t route = routes->by_position[(first + n) % cnt];
        if (route != NO_PEER || seat->now_ms - seat->epoch.began_ms < seat->options.retry_ms) return route;
    }
    return routes->any;
}

static void forward(struct phantom_seat *seat, uint32_t peer, struct phantom_list *events)
{
    while (!phantom_list_empty(events)) {
        phantom_out_begin(seat, MESSAGE_EVENTS, seat->epoch.id);
        for (size_t len = 0; !phantom_list_empty(events);) {
            struct event *event = EVENT_OF(events->next, list);
            len += event->len;
            if (len > PHANTOM_VERTEX_PAYLOAD_MAX) break;
            phantom_out_add(seat, event->frame, event->len);
            move(seat, event, &seat->pool.sent);
        }
        /* Positions are only claimed, so every peer that claims this one gets the events. */
        int position = seat->peers[peer].position;
        for (uint32_t other = 0; other < seat->peer_end; other++)
            if (other == peer || (position >= 0 && seat->peers[other].position == position && seat->peers[other].epoch == seat->epoch.id))
                phantom_out_send(seat, other);
    }
}

/* An event that no seat admits any more, such as the loser of a double spend, would be sent for ever. */
static bool is_admitted(const struct phantom_seat *seat, const struct event *event)
{
    const uint8_t *p = event->frame;
    struct dsdn_frame frame;
    return !seat->host.admit || dsdn_frame_next(p, &p, p + event->len, &frame, NULL) || seat->host.admit(seat->host.self, &frame);
}

/* The other seats would never insert a vertex with an event that they can no longer check. */
static bool is_still_valid(struct phantom_seat *seat, struct event *event)
{
    if (!event->unchecked) return true;
    struct dsdn_frame frame;
    const uint8_t *p = event->frame;
    event->unchecked = false;
    return !dsdn_frame_next(p, &p, p + event->len, &frame, NULL) && !phantom_event_check(seat, &frame, NULL);
}

void phantom_pool_tick(struct phantom_seat *seat)
{
    struct pool *pool = &seat->pool;
    while (!phantom_list_empty(&pool->sent)) {
        struct event *event = EVENT_OF(pool->sent.next, list);
        if (event->due_anchor > phantom_ledger(seat->state)->anchors) break;
        event->attempts++;
        if (is_admitted(seat, event)) move(seat, event, &pool->fresh);
        else erase(seat, event);
    }
    if (phantom_list_empty(&pool->fresh)) return;

    struct routes routes;
    struct phantom_list outgoing[PHANTOM_PEERS_MAX];
    find_routes(seat, &routes);
    if (routes.any == NO_PEER && seat->epoch.position < 0) return;
    for (uint32_t peer = 0; peer < seat->peer_end; peer++) phantom_list_init(&outgoing[peer]);
    for (struct phantom_list *item = pool->fresh.next, *next; item != &pool->fresh; item = next) {
        struct event *event = EVENT_OF(item, list);
        uint32_t route = route_of(seat, &routes, event);
        next = item->next;
        if (!is_still_valid(seat, event)) erase(seat, event);
        else if (route != NO_PEER) move(seat, event, route == ROUTE_SELF ? &pool->queued : &outgoing[route]);
    }
    for (uint32_t peer = 0; peer < seat->peer_end; peer++) forward(seat, peer, &outgoing[peer]);
}

bool phantom_pool_fills_vertex(const struct phantom_seat *seat)
{
    const struct phantom_row_profile *profile = phantom_profile(seat->state);
    return seat->pool.queued_cnt >= profile->vertex_events || seat->pool.queued_bytes >= profile->vertex_bytes;
}

void phantom_pool_take(struct phantom_seat *seat, struct buffer *payload)
{
    const struct phantom_row_profile *profile = phantom_profile(seat->state);
    const struct phantom_step *self_parent = record_step(&seat->epoch.tips[seat->epoch.position]);
    if (!phantom_may_carry(self_parent, 0)) return;
    unsigned classes = 0;
    uint64_t cnt = 0;
    for (struct phantom_list *item = seat->pool.queued.next; item != &seat->pool.queued && cnt < profile->vertex_events; item = item->next) {
        const struct event *event = EVENT_OF(item, list);
        unsigned class = phantom_event_class(dsdn_load16(event->frame));
        if ((classes & class) || !phantom_may_carry(self_parent, class)) continue;
        if (payload->len + event->len > profile->vertex_bytes) return;
        phantom_buffer_add(seat, payload, event->frame, event->len);
        classes |= class;
        cnt++;
    }
}

void phantom_pool_carried(struct phantom_seat *seat)
{
    for (uint32_t i = 0; i < seat->payload.cnt; i++) {
        struct event *event = find(seat, seat->payload.leaves[i]);
        if (event) move(seat, event, &seat->pool.sent);
    }
}

void phantom_pool_ordered(struct phantom_seat *seat)
{
    const struct dsdn_prepared *p = &seat->prepared;
    for (uint32_t i = 0; i < p->op_cnt && seat->pool.by_leaf.cnt; i++) {
        size_t head_len = 3 + dsdn_varint_len(p->ops[i].len);
        uint8_t leaf[32];
        phantom_payload_leaf(p->ops[i].payload - head_len, head_len + p->ops[i].len, leaf);
        struct event *event = find(seat, leaf);
        if (!event) continue;
        bool submitted = event->submitted;
        uint64_t waited_ms = event->since_ms ? seat->now_ms - event->since_ms : 0;
        erase(seat, event);
        if (submitted && seat->host.ordered) seat->host.ordered(seat->host.self, p, i, waited_ms);
    }
}

void phantom_pool_reroute(struct phantom_seat *seat)
{
    struct phantom_list *lists[] = {&seat->pool.sent, &seat->pool.queued};
    for (int i = 0; i < 2; i++) {
        while (!phantom_list_empty(lists[i])) {
            struct event *event = EVENT_OF(lists[i]->next, list);
            event->attempts = 0;
            move(seat, event, &seat->pool.fresh);
        }
    }
    for (struct phantom_list *item = seat->pool.fresh.next; item != &seat->pool.fresh; item = item->next)
        EVENT_OF(item, list)->unchecked = phantom_event_class(dsdn_load16(EVENT_OF(item, list)->frame)) != 0;
}

void phantom_pool_free(struct phantom_seat *seat)
{
    struct phantom_list *lists[] = {&seat->pool.sent, &seat->pool.queued, &seat->pool.fresh};
    for (int i = 0; i < 3; i++) {
        for (struct phantom_list *item = lists[i]->next, *next; item != lists[i]; item = next) {
            next = item->next;
            release(EVENT_OF(item, list));
        }
    }
    dsdn_hash_table_free(&seat->pool.by_leaf);
    dsdn_hash_table_free(&seat->pool.by_subject);
}
