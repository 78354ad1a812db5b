/* room.c: how full nodes and zones are. */
#include "views/dashboard/history.h"

#include "log/chunk_tree.h"

#define GIB(n) ((uint64_t)(n) << 30)

/* What was seen of a node. */
struct seen_node {
    uint64_t used;
    uint32_t zone;
    uint8_t status;
    bool seen, counted;
};

int history_zone(struct history *h, const struct dsdn_state *s, uint32_t row, struct dsdn_error *error)
{
    const uint64_t *used = history_room(&h->used, row, sizeof *used, error);
    if (!used) return DSDN_E_NO_MEMORY;
    const struct dsdn_row_zone *z = dsdn_zone_at(s, row);
    struct zone_room r = {.span = {.subject = row},
                          .nodes = z->node_cnt,
                          .ready = z->ring_cnt,
                          .capacity_gb = z->capacity_gb,
                          .used = *used};
    return spans_set(&h->zones, h->point_cnt - 1, &r.span, error);
}

/* Only what is nearly full is worth a record, and a small change only where it decides what still fits. */
static int look_at_fullness(struct history *h, const struct dsdn_row_node *n, uint32_t row,
                            struct dsdn_error *error)
{
    uint64_t capacity = GIB(n->capacity_gb), free = capacity > n->used_bytes ? capacity - n->used_bytes : 0;
    uint64_t step = capacity / 1024;
    struct fullness f = {.span = {.subject = row}, .capacity_gb = n->capacity_gb, .used = n->used_bytes};
    bool storage = n->status == DSDN_NODE_ACTIVE && n->role == DSDN_NODE_ROLE_STORAGE && capacity;
    if (!storage || (free >= DSDN_CHUNK_MAX && free > capacity / 10)) {
        spans_end(&h->full, h->point_cnt - 1, row);
        return DSDN_OK;
    }
    if (free >= DSDN_CHUNK_MAX) f.used -= f.used % step;
    return spans_set(&h->full, h->point_cnt - 1, &f.span, error);
}

int history_node(struct history *h, const struct dsdn_state *s, uint32_t row, struct dsdn_error *error)
{
    struct seen_node *known = history_room(&h->nodes, row, sizeof *known, error);
    const struct dsdn_row_node *n = dsdn_node_at(s, row);
    uint32_t before = known && known->seen ? known->zone : n->zone;
    const uint32_t higher = before > n->zone ? before : n->zone;
    if (!known || !history_room(&h->used, higher, sizeof(uint64_t), error)) return DSDN_E_NO_MEMORY;
    uint64_t *used = h->used.start;
    used[before] -= known->used;
    used[n->zone] += n->used_bytes;
    bool counted = n->role == DSDN_NODE_ROLE_STORAGE;
    if (known->counted) h->now.nodes[known->status % STATUS_CNT]--;
    if (counted) h->now.nodes[n->status % STATUS_CNT]++;
    *known = (struct seen_node){n->used_bytes, n->zone, n->status, true, counted};
    int rc = history_zone(h, s, n->zone, error);
    if (!rc && before != n->zone) rc = history_zone(h, s, before, error);
    return rc ? rc : look_at_fullness(h, n, row, error);
}
