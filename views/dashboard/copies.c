/* copies.c: which chunks lack copies, since when and why. */
#include "views/dashboard/history.h"

#include "log/bucket_objects.h"
#include "roles/storage/placement.h"
#include "roles/storage/queries.h"
#include "roles/storage/stripe.h"
#include "statemachine/clock.h"

/* The copies of a chunk now. */
struct copies {
    uint32_t live[DSDN_HOLDER_MAX], live_cnt;
    const struct dsdn_row_replica *last; /* of those under way, the one that is due last */
    uint32_t to;
};

static void count(const struct dsdn_state *s, uint32_t row, struct copies *c)
{
    const struct dsdn_row_chunk *k = dsdn_chunk_at(s, row);
    *c = (struct copies){.to = DSDN_NO_ROW};
    for (uint32_t i = 0; i < k->holders_cnt; i++) {
        uint32_t replica =
            k->live_cnt < k->holders_cnt ? dsdn_query_replica(s, row, k->holders[i]) : DSDN_NO_ROW;
        const struct dsdn_row_replica *r = replica == DSDN_NO_ROW ? NULL : dsdn_replica_at(s, replica);
        if (!r || r->state != DSDN_REPLICA_ASSIGNED) {
            c->live[c->live_cnt++] = k->holders[i];
        } else if (!c->last || r->deadline_ms > c->last->deadline_ms) {
            c->last = r;
            c->to = k->holders[i];
        }
    }
}

static bool among(uint32_t node, const uint32_t *nodes, uint32_t cnt)
{
    while (cnt--)
        if (nodes[cnt] == node) return true;
    return false;
}

/* Of the nodes that held it one that does not any more. */
static uint32_t gone(const struct part *p, const struct copies *c)
{
    for (uint32_t i = 0; i < p->live; i++)
        if (!among(p->held[i], c->live, c->live_cnt)) return p->held[i];
    return DSDN_NO_ROW;
}

/* Why it lacks copies: what was so before, unless another one was lost, or that one is back. */
static void find_cause(struct lack *l, const struct dsdn_state *s, uint32_t row, const struct part *p,
                       const struct copies *c)
{
    const struct dsdn_row_chunk *k = dsdn_chunk_at(s, row);
    uint32_t lost = gone(p, c);
    if (lost == DSDN_NO_ROW && l->lost != DSDN_NO_ROW && !among(l->lost, c->live, c->live_cnt)) return;
    l->lost = lost;
    l->status = lost == DSDN_NO_ROW ? 0 : dsdn_node_at(s, lost)->status;
    if (lost == DSDN_NO_ROW)
        l->cause = p->brought || c->live_cnt ? LACK_FILLING : LACK_NEW;
    else if (among(lost, k->suspects, k->suspects_cnt))
        l->cause = LACK_SILENT;
    else
        l->cause = l->status == DSDN_NODE_ACTIVE ? LACK_REMOVED : LACK_STATUS;
}

/* Until when it stays as it is, at most. */
static uint64_t until(const struct dsdn_state *s, uint32_t row, const struct copies *c)
{
    const struct dsdn_row_chunk *k = dsdn_chunk_at(s, row);
    if (c->last) return dsdn_clock_wall(s, c->last->deadline_ms);
    return k->open_ms ? k->open_ms + (uint64_t)DSDN_SETTING(s, bring_ms) : 0;
}

static void remember(struct history *h, struct part *p, const struct copies *c)
{
    if (c->live_cnt > p->live) h->now.copied += (uint64_t)(c->live_cnt - p->live) * p->size;
    p->live = (uint8_t)c->live_cnt;
    p->brought |= c->live_cnt > 0;
    memcpy(p->held, c->live, p->live * sizeof *p->held);
}

static bool counts(const struct span *lack)
{
    return lack && ((const struct lack *)(const void *)lack)->cause != LACK_NEW;
}

static int look_at(struct history *h, const struct dsdn_state *s, uint32_t row, uint32_t number,
                   struct dsdn_error *error)
{
    struct part *p = (struct part *)h->parts.start + number;
    const struct dsdn_row_chunk *k = dsdn_chunk_at(s, row);
    uint8_t rf = dsdn_object_at(s, k->object)->rf;
    uint32_t point = h->point_cnt - 1, wanted = rf < DSDN_RF_MAX ? rf : DSDN_RF_MAX;
    const struct span *before = spans_now(&h->lacks, number);
    struct copies c;
    int rc = DSDN_OK;
    count(s, row, &c);
    h->now.lacking -= counts(before);
    if (c.live_cnt >= wanted || dsdn_chunk_to_go(s, row)) {
        spans_end(&h->lacks, point, number);
    } else {
        struct lack l = {.cause = LACK_NEW, .lost = DSDN_NO_ROW, .since = h->now.sequence};
        if (before) memcpy(&l, before, sizeof l);
        uint32_t lost = l.lost, cause = l.cause;
        find_cause(&l, s, row, p, &c);
        if (l.cause != cause || l.lost != lost) l.since = h->now.sequence;
        l.span.subject = number;
        l.live = (uint8_t)c.live_cnt;
        l.wanted = (uint8_t)wanted;
        l.coming = (uint8_t)(k->holders_cnt - c.live_cnt);
        l.from = c.last ? c.last->heal_from : DSDN_NO_ROW;
        l.to = c.to;
        struct dsdn_stripe stripe;
        l.piece = dsdn_stripe_of(s, row, &stripe);
        l.decodable = l.piece && dsdn_stripe_live(s, &stripe) >= stripe.k;
        l.until_ms = until(s, row, &c);
        rc = spans_set(&h->lacks, point, &l.span, error);
    }
    h->now.lacking += counts(spans_now(&h->lacks, number));
    remember(h, p, &c);
    return rc;
}

/* A piece was lost or became live, which decides whether the missing pieces of its stripe can be decoded. */
static int look_at_stripe(struct history *h, const struct dsdn_state *s, uint32_t row, struct dsdn_error *error)
{
    struct dsdn_stripe stripe;
    if (!dsdn_stripe_of(s, row, &stripe)) return DSDN_OK;
    for (uint32_t i = 0; i < stripe.n; i++) {
        uint32_t other = stripe.piece[i];
        if (i == stripe.row || other == DSDN_NO_ROW) continue;
        const uint32_t *of = history_room(&h->part_of, other, sizeof *of, error);
        if (!of) return DSDN_E_NO_MEMORY;
        if (!*of || !spans_now(&h->lacks, *of - 1)) continue;
        if (!dsdn_equal32(history_part(h, *of - 1)->key, dsdn_chunk_at(s, other)->chunk)) continue; /* a reused row */
        int rc = look_at(h, s, other, *of - 1, error);
        if (rc) return rc;
    }
    return DSDN_OK;
}

/* ---- rows that changed ---- */

struct history_file *history_file_at(const struct history *h, uint32_t number)
{
    return (struct history_file *)h->files.start + number;
}

/* The newest file, + 1, of all owners whose keys begin with the same two bytes.  NULL: no memory. */
static uint32_t *files_of(struct history *h, const uint8_t owner[32], struct dsdn_error *error)
{
    return history_room(&h->owners, (size_t)owner[0] << 8 | owner[1], sizeof(uint32_t), error);
}

static void set_exists(struct history *h, struct history_file *f, bool exists)
{
    h->now.files += exists;
    h->now.files -= f->exists;
    f->exists = exists;
}

static int add_file(struct history *h, const struct dsdn_row_object *o, uint32_t *of,
                    struct dsdn_error *error)
{
    struct history_file *f = history_room(&h->files, h->file_cnt, sizeof *f, error);
    uint32_t *newest = files_of(h, o->owner, error);
    if (!f || !newest) return DSDN_E_NO_MEMORY;
    *f = (struct history_file){.next = *newest, .size = o->size, .chunks = o->chunk_count};
    memcpy(f->key, o->object, 32);
    memcpy(f->id, dsdn_zero32(o->root) ? o->object : o->root, 32);
    memcpy(f->owner, o->owner, 32);
    *of = *newest = ++h->file_cnt;
    return DSDN_OK;
}

/* Finds or adds the file that an object's row has now.  *number is DSDN_NO_ROW if the row is erased. */
static int file_in_row(struct history *h, const struct dsdn_state *s, uint32_t row, uint32_t *number,
                       struct dsdn_error *error)
{
    uint32_t *of = history_room(&h->file_of, row, sizeof *of, error);
    if (!of) return DSDN_E_NO_MEMORY;
    bool live = dsdn_table_live(&s->tables[dsdn_TABLE_object], row);
    const struct dsdn_row_object *o = dsdn_object_at(s, row);
    if (*of && (!live || !dsdn_equal32(history_file_at(h, *of - 1)->key, o->object))) {
        set_exists(h, history_file_at(h, *of - 1), false);
        *of = 0;
    }
    int rc = live && !*of ? add_file(h, o, of, error) : DSDN_OK;
    *number = *of ? *of - 1 : DSDN_NO_ROW;
    return rc;
}

static int add_part(struct history *h, const struct dsdn_state *s, const struct dsdn_row_chunk *k,
                    uint32_t *number, struct dsdn_error *error)
{
    struct part *p = history_room(&h->parts, h->part_cnt, sizeof *p, error);
    uint32_t file;
    if (!p || file_in_row(h, s, k->object, &file, error)) return DSDN_E_NO_MEMORY;
    struct history_file *f = history_file_at(h, file);
    *p = (struct part){.file = file, .index = k->index, .size = k->size, .next = f->parts};
    memcpy(p->key, k->chunk, 32);
    memcpy(p->content, dsdn_chunk_content(k), 32);
    *number = h->part_cnt++;
    f->parts = h->part_cnt;
    return DSDN_OK;
}

int history_chunk(struct history *h, const struct dsdn_state *s, uint32_t row, struct dsdn_error *error)
{
    uint32_t *of = history_room(&h->part_of, row, sizeof *of, error), number;
    if (!of) return DSDN_E_NO_MEMORY;
    bool live = dsdn_table_live(&s->tables[dsdn_TABLE_chunk], row);
    const struct dsdn_row_chunk *k = dsdn_chunk_at(s, row);
    if (*of && (!live ||
                !dsdn_equal32(history_part(h, *of - 1)->key, k->chunk))) { /* its row may be another's now */
        h->now.lacking -= counts(spans_now(&h->lacks, *of - 1));
        spans_end(&h->lacks, h->point_cnt - 1, *of - 1);
        *of = 0;
    }
    if (!live) return DSDN_OK;
    if (!*of) {
        int rc = add_part(h, s, k, &number, error);
        if (rc) return rc;
        *of = number + 1;
    }
    int rc = look_at(h, s, row, *of - 1, error);
    return rc ? rc : look_at_stripe(h, s, row, error);
}

/* What a file wants of all its chunks changed. */
static int each_part(struct history *h, const struct dsdn_state *s, uint32_t number, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    while (!rc && number) {
        uint32_t row = dsdn_chunk_find(s, history_part(h, number - 1)->key);
        if (row != DSDN_NO_ROW) rc = history_chunk(h, s, row, error);
        number = history_part(h, number - 1)->next;
    }
    return rc;
}

int history_file(struct history *h, const struct dsdn_state *s, uint32_t row, struct dsdn_error *error)
{
    const struct dsdn_row_object *o = dsdn_object_at(s, row);
    uint32_t number;
    int rc = file_in_row(h, s, row, &number, error);
    if (rc || number == DSDN_NO_ROW) return rc;
    struct history_file *f = history_file_at(h, number);
    bool exists = !dsdn_object_gone(s, o) && !bucket_is_head(o->root);
    f->size = o->size;
    f->chunks = bucket_is_container(o->root) ? o->declared_cnt : o->chunk_count;
    if (f->life == o->life && f->rf == o->rf && f->exists == exists) return DSDN_OK;
    set_exists(h, f, exists);
    f->life = o->life;
    f->rf = o->rf;
    return each_part(h, s, f->parts, error);
}

/* The end of a lease deletes its owner's files without changing their rows. */
int history_lease(struct history *h, const struct dsdn_state *s, uint32_t row, struct dsdn_error *error)
{
    if (!dsdn_table_live(&s->tables[dsdn_TABLE_lease], row)) return DSDN_OK;
    const struct dsdn_row_lease *lease = dsdn_lease_at(s, row);
    uint64_t *ended_ms = history_room(&h->lease_ends, row, sizeof *ended_ms, error);
    const uint32_t *newest = files_of(h, lease->owner, error);
    if (!ended_ms || !newest) return DSDN_E_NO_MEMORY;
    if (*ended_ms == lease->ended_ms) return DSDN_OK;
    *ended_ms = lease->ended_ms;
    int rc = DSDN_OK;
    for (uint32_t file = *newest; !rc && file; file = history_file_at(h, file - 1)->next) {
        uint32_t object = dsdn_object_find(s, history_file_at(h, file - 1)->key);
        if (object != DSDN_NO_ROW) rc = history_file(h, s, object, error);
    }
    return rc;
}
