#include "statemachine/group.h"

#include "statemachine/partial.h"
#include "statemachine/state.h"

static struct dsdn_group_head *head_of(const struct dsdn_table *t, uint32_t owner)
{
    return &t->state->tables[t->group->owner].heads[owner];
}

static uint32_t owner_of(const struct dsdn_table *t, uint32_t row)
{
    const struct dsdn_table *owners = &t->state->tables[t->group->owner];
    const uint8_t *key = dsdn_row_at(t, row, t->row_size) + t->group->offset;
    if (owners->desc->key_len == 32) /* the usual length, with the loops unrolled */
        return dsdn_table_find(owners, key, 32, owners->row_size, dsdn_key_hash(&t->state->hash_key, key, 32));
    return dsdn_table_find(owners, key, owners->desc->key_len, owners->row_size,
                           dsdn_key_hash(&t->state->hash_key, key, owners->desc->key_len));
}

static int order(const struct dsdn_table *t, uint32_t a, uint32_t b)
{
    return memcmp(dsdn_row_at(t, a, t->row_size), dsdn_row_at(t, b, t->row_size), t->desc->key_len);
}

void dsdn_group_enter(struct dsdn_table *t, uint32_t row)
{
    struct dsdn_group_link *links = t->links;
    uint32_t owner = owner_of(t, row);
    links[row] = (struct dsdn_group_link){row, row};
    if (owner == DSDN_NO_ROW) return; /* a checkpoint made it up */
    struct dsdn_group_head *head = head_of(t, owner);
    head->sorted = 0;
    if (head->first) { /* last, before the first */
        uint32_t next = head->first - 1, prev = links[next].prev;
        links[row] = (struct dsdn_group_link){next, prev};
        links[prev].next = row;
        links[next].prev = row;
    } else {
        head->first = row + 1;
    }
}

void dsdn_group_leave(struct dsdn_table *t, uint32_t row)
{
    struct dsdn_group_link *links = t->links, link = links[row];
    uint32_t owner = owner_of(t, row);
    if (owner == DSDN_NO_ROW) return;
    struct dsdn_group_head *head = head_of(t, owner);
    if (head->first == row + 1) head->first = link.next == row ? 0 : link.next + 1;
    links[link.prev].next = link.next;
    links[link.next].prev = link.prev;
}

/* Merges two chains of `next` that end in DSDN_NO_ROW. */
static uint32_t merge(const struct dsdn_table *t, uint32_t a, uint32_t b)
{
    uint32_t first = DSDN_NO_ROW, *end = &first;
    while (a != DSDN_NO_ROW && b != DSDN_NO_ROW) {
        uint32_t *lower = order(t, a, b) < 0 ? &a : &b;
        *end = *lower;
        end = &t->links[*lower].next;
        *lower = *end;
    }
    *end = a != DSDN_NO_ROW ? a : b;
    return first;
}

/* Merge sort; chains[i] is empty or has 2^i rows. */
static void sort(struct dsdn_table *t, struct dsdn_group_head *head)
{
    enum { LEVELS = 32 };
    uint32_t chains[LEVELS], row = head->first - 1;
    for (uint32_t i = 0; i < LEVELS; i++) chains[i] = DSDN_NO_ROW;
    t->links[t->links[row].prev].next = DSDN_NO_ROW;
    while (row != DSDN_NO_ROW) {
        uint32_t next = t->links[row].next, i = 0;
        t->links[row].next = DSDN_NO_ROW;
        for (; chains[i] != DSDN_NO_ROW; i++) {
            row = merge(t, chains[i], row);
            chains[i] = DSDN_NO_ROW;
        }
        chains[i] = row;
        row = next;
    }
    for (uint32_t i = 0; i < LEVELS; i++) row = merge(t, chains[i], row);
    head->first = row + 1;
    head->sorted = 1;
    uint32_t last = row;
    for (uint32_t next; (next = t->links[last].next) != DSDN_NO_ROW; last = next) t->links[next].prev = last;
    t->links[last].next = row;
    t->links[row].prev = last;
}

/* Whether the rows above `after` begin with this one, in a circle that is in order. */
static bool begins(const struct dsdn_table *t, uint32_t row, const uint8_t *after)
{
    uint32_t prev = t->links[row].prev;
    bool lowest = order(t, prev, row) >= 0;
    if (!after) return lowest;
    return memcmp(dsdn_row_at(t, row, t->row_size), after, t->desc->key_len) > 0 &&
           (lowest || memcmp(dsdn_row_at(t, prev, t->row_size), after, t->desc->key_len) <= 0);
}

uint32_t dsdn_table_group(struct dsdn_table *t, uint32_t owner, const uint8_t *after, uint32_t *rows,
                          uint32_t max)
{
    dsdn_table_need_range(t, 0, NULL, 0);
    struct dsdn_group_head *head = head_of(t, owner);
    uint32_t cnt = 0;
    if (!head->first || !max) return 0;
    if (!head->sorted) sort(t, head);
    uint32_t row = head->first - 1;
    while (!begins(t, row, after))
        if ((row = t->links[row].next) == head->first - 1) return 0;
    do {
        rows[cnt++] = row;
        row = t->links[row].next;
    } while (cnt < max && order(t, rows[cnt - 1], row) < 0);
    head->first = rows[cnt - 1] + 1; /* where the next piece is looked for first */
    return cnt;
}
