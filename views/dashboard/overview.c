/* overview.c: the figures behind one batch, as JSON (docs/reference/dashboard.md). */
#include "views/dashboard/answer.h"

#include "log/choice.h"
#include "log/chunk_tree.h"

#include <stdlib.h>

enum { PACE_MS = 600000 };

static void member_node(struct dsdn_text *t, const char *key, const struct dsdn_state *s, uint32_t node)
{
    dsdn_text_key(t, key);
    node_json(t, s, node);
}

/* The key of the file's row, and the ID that the commands print. */
static void put_file_ids(struct dsdn_text *t, const struct history_file *f)
{
    dsdn_text_member_hex(t, "file", f->key, 32);
    dsdn_text_member_hex(t, "id", f->id, 32);
}

/* ---- files that lack copies ---- */

struct short_file {
    const struct lack *worst;
    uint32_t file, chunks;
    uint64_t until_ms;
};

/* What somebody may have to do something about comes first: nothing left, something lost, on its way, not
 * there yet. */
static unsigned grade(const struct lack *l)
{
    if (l->cause == LACK_NEW) return 0;
    return l->cause == LACK_FILLING ? 1 : l->live || l->decodable ? 2 : 3;
}

static int worse(const struct lack *a, const struct lack *b)
{
    int order = descending(grade(a), grade(b));
    if (!order) order = descending(a->wanted - a->live, b->wanted - b->live);
    return order ? order : -descending(a->since, b->since);
}

static int worse_file(const void *a, const void *b)
{
    const struct short_file *x = a, *y = b;
    int order = worse(x->worst, y->worst);
    return order ? order : descending(x->chunks, y->chunks);
}

struct shortage {
    struct short_file *files; /* owned */
    uint32_t cnt, lacking, lost,
        arriving; /* files: of all kinds, that had more copies or never all, without any, new */
    uint64_t chunks;
};

static int find_short(const struct history *h, uint32_t number, struct shortage *out,
                      struct dsdn_error *error)
{
    const struct span *span;
    uint32_t rows = h->file_cnt, *place = calloc((size_t)rows + 1, sizeof *place);
    *out = (struct shortage){.files = malloc(((size_t)rows + 1) * sizeof *out->files)};
    if (!place || !out->files) {
        free(place);
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory while listing %u files", rows);
    }
    for (uint32_t at = 0; (span = spans_next(&h->lacks, number, &at));) {
        const struct lack *l = (const void *)span;
        uint32_t file = history_part(h, span->subject)->file;
        if (!place[file]) {
            out->files[out->cnt] = (struct short_file){l, file, 0, 0};
            place[file] = ++out->cnt;
        }
        struct short_file *f = &out->files[place[file] - 1];
        f->chunks++;
        if (l->until_ms > f->until_ms) f->until_ms = l->until_ms;
        if (worse(l, f->worst) < 0) f->worst = l;
        out->chunks += l->cause != LACK_NEW;
    }
    free(place);
    for (uint32_t i = 0; i < out->cnt; i++) {
        unsigned g = grade(out->files[i].worst);
        out->arriving += g == 0;
        out->lacking += g > 0;
        out->lost += g == 3;
    }
    return DSDN_OK;
}

static void put_lack(struct dsdn_text *t, const struct history *h, const struct dsdn_state *s,
                     const struct lack *l)
{
    static const char *const causes[] = {"new", "filling", "silent", "status", "removed"};
    const struct dsdn_column *c = dsdn_table_columns(s->tables[dsdn_TABLE_node].desc);
    struct dsdn_view status = {NULL, 0};
    dsdn_text_member_hex(t, "chunk", history_part(h, l->span.subject)->key, 32);
    dsdn_text_member_u64(t, "live", l->live);
    dsdn_text_member_u64(t, "wanted", l->wanted);
    dsdn_text_member_u64(t, "coming", l->coming);
    dsdn_text_key(t, "piece");
    dsdn_text_bool(t, l->piece);
    dsdn_text_key(t, "decodable");
    dsdn_text_bool(t, l->decodable);
    dsdn_text_member_string(t, "cause", causes[l->cause]);
    member_node(t, "lost", s, l->lost);
    while (c->name && strcmp(c->name, "status") != 0) c++;
    dsdn_text_key(t, "status");
    if (l->cause == LACK_STATUS && dsdn_choice_name(c->doc, l->status, &status))
        dsdn_text_bytes(t, status.bytes, status.len);
    else
        dsdn_text_null(t);
    dsdn_text_member_u64(t, "since", l->since);
    member_node(t, "from", s, l->from);
    member_node(t, "to", s, l->to);
}

static void put_files(struct dsdn_text *t, const struct history *h, const struct dsdn_state *s,
                      const struct point *p, const struct shortage *all)
{
    struct first_few few = {.order = worse_file};
    for (uint32_t i = 0; i < all->cnt; i++) offer(&few, &all->files[i]);
    dsdn_text_key(t, "files");
    dsdn_text_open(t, '{');
    dsdn_text_member_u64(t, "count", p->files);
    dsdn_text_member_u64(t, "chunks", p->chunks);
    dsdn_text_member_u64(t, "copies", p->copies);
    dsdn_text_member_u64(t, "lacking", all->lacking);
    dsdn_text_member_u64(t, "lacking_chunks", all->chunks);
    dsdn_text_member_u64(t, "lost", all->lost);
    dsdn_text_member_u64(t, "arriving", all->arriving);
    dsdn_text_key(t, "list");
    dsdn_text_open(t, '[');
    for (uint32_t i = 0; i < few.cnt; i++) {
        const struct short_file *f = few.items[i];
        const struct history_file *o = history_file_at(h, f->file);
        dsdn_text_open(t, '{');
        put_file_ids(t, o);
        dsdn_text_member_hex(t, "owner", o->owner, 32);
        dsdn_text_member_u64(t, "size", o->size);
        dsdn_text_member_u64(t, "chunks", o->chunks);
        dsdn_text_member_u64(t, "short", f->chunks);
        member_time(t, "until_ms", f->until_ms);
        put_lack(t, h, s, f->worst);
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, ']');
    dsdn_text_close(t, '}');
}

/* ---- copies under way ---- */

static int later(const void *a, const void *b)
{
    return descending(((const struct lack *)a)->until_ms, ((const struct lack *)b)->until_ms);
}

/* Bytes a second that became copies lately; 0: none. */
static uint64_t pace(const struct history *h, uint32_t number)
{
    const struct point *points = history_points(h), *now = &points[number];
    uint32_t from = number;
    while (from && now->time_ms - points[from].time_ms < PACE_MS) from--;
    uint64_t took = now->time_ms - points[from].time_ms;
    return took ? (uint64_t)((double)(now->copied - points[from].copied) * 1000.0 / (double)took) : 0;
}

static void put_healing(struct dsdn_text *t, const struct history *h, const struct dsdn_state *s,
                        uint32_t number)
{
    struct first_few few = {.order = later};
    uint64_t copies = 0, bytes = 0, until = 0, speed = pace(h, number);
    const struct span *span;
    for (uint32_t at = 0; (span = spans_next(&h->lacks, number, &at));) {
        const struct lack *l = (const void *)span;
        if (!l->coming || l->cause == LACK_NEW) continue;
        copies += l->coming;
        bytes += (uint64_t)l->coming * history_part(h, span->subject)->size;
        if (l->until_ms > until) until = l->until_ms;
        offer(&few, l);
    }
    dsdn_text_key(t, "healing");
    dsdn_text_open(t, '{');
    dsdn_text_member_u64(t, "copies", copies);
    dsdn_text_member_u64(t, "bytes", bytes);
    dsdn_text_member_u64(t, "bytes_per_second", speed);
    member_time(t, "takes_ms", speed ? bytes * 1000 / speed + (bytes > 0) : 0);
    member_time(t, "until_ms", until);
    dsdn_text_key(t, "list");
    dsdn_text_open(t, '[');
    for (uint32_t i = 0; i < few.cnt; i++) {
        const struct lack *l = few.items[i];
        const struct part *p = history_part(h, l->span.subject);
        dsdn_text_open(t, '{');
        put_file_ids(t, history_file_at(h, p->file));
        dsdn_text_member_u64(t, "index", p->index);
        dsdn_text_member_u64(t, "size", p->size);
        member_time(t, "until_ms", l->until_ms);
        put_lack(t, h, s, l);
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, ']');
    dsdn_text_close(t, '}');
}

/* ---- nodes and zones ---- */

static uint64_t free_of(const struct fullness *f)
{
    uint64_t capacity = (uint64_t)f->capacity_gb << 30;
    return capacity > f->used ? capacity - f->used : 0;
}

static int fuller(const void *a, const void *b)
{
    return -descending(free_of(a), free_of(b));
}

static void put_nodes(struct dsdn_text *t, const struct history *h, const struct dsdn_state *s,
                      uint32_t number)
{
    static const char *const statuses[STATUS_CNT] = {"pending", "active", "quarantined", "banned", "closed"};
    struct first_few few = {.order = fuller};
    const struct point *p = &history_points(h)[number];
    const struct span *span;
    uint64_t full = 0, nearly = 0;
    for (uint32_t at = 0; (span = spans_next(&h->full, number, &at));) {
        bool takes = free_of((const void *)span) >= DSDN_CHUNK_MAX;
        nearly += takes;
        full += !takes;
        offer(&few, span);
    }
    dsdn_text_key(t, "nodes");
    dsdn_text_open(t, '{');
    for (uint32_t i = 0; i < STATUS_CNT; i++) dsdn_text_member_u64(t, statuses[i], p->nodes[i]);
    dsdn_text_member_u64(t, "full", full);
    dsdn_text_member_u64(t, "nearly_full", nearly);
    dsdn_text_key(t, "list");
    dsdn_text_open(t, '[');
    for (uint32_t i = 0; i < few.cnt; i++) {
        const struct fullness *f = few.items[i];
        uint64_t free = free_of(f);
        dsdn_text_open(t, '{');
        member_node(t, "node", s, f->span.subject);
        dsdn_text_member_u64(t, "capacity", (uint64_t)f->capacity_gb << 30);
        dsdn_text_member_u64(t, "used", f->used);
        dsdn_text_member_u64(t, "lacks", free < DSDN_CHUNK_MAX ? DSDN_CHUNK_MAX - free : 0);
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, ']');
    dsdn_text_close(t, '}');
}

static int larger(const void *a, const void *b)
{
    const struct zone_room *x = a, *y = b;
    return descending(x->capacity_gb, y->capacity_gb);
}

static void put_zones(struct dsdn_text *t, const struct history *h, const struct dsdn_state *s,
                      uint32_t number)
{
    struct first_few few = {.order = larger};
    const struct span *span;
    uint64_t cnt = 0, capacity = 0, used = 0;
    for (uint32_t at = 0; (span = spans_next(&h->zones, number, &at));) {
        const struct zone_room *z = (const void *)span;
        cnt += z->nodes > 0;
        capacity += z->capacity_gb << 30;
        used += z->used;
        if (z->nodes) offer(&few, z);
    }
    dsdn_text_key(t, "zones");
    dsdn_text_open(t, '{');
    dsdn_text_member_u64(t, "count", cnt);
    dsdn_text_member_u64(t, "capacity", capacity);
    dsdn_text_member_u64(t, "used", used);
    dsdn_text_key(t, "list");
    dsdn_text_open(t, '[');
    for (uint32_t i = 0; i < few.cnt; i++) {
        const struct zone_room *z = few.items[i];
        const uint8_t *name = dsdn_zone_at(s, z->span.subject)->name;
        dsdn_text_open(t, '{');
        dsdn_text_key(t, "zone");
        dsdn_text_bytes(t, name, strnlen((const char *)name, 32));
        dsdn_text_member_u64(t, "nodes", z->nodes);
        dsdn_text_member_u64(t, "ready", z->ready);
        dsdn_text_member_u64(t, "capacity", z->capacity_gb << 30);
        dsdn_text_member_u64(t, "used", z->used);
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, ']');
    dsdn_text_close(t, '}');
}

/* ---- all of it ---- */

int answer_state(struct reader *r, struct question *q, struct dsdn_error *error)
{
    const struct history *h = r->history;
    const struct dsdn_state *s = dsdn_engine_state(r->engine);
    struct dsdn_text *t = &q->text;
    struct shortage all;
    uint32_t number = 0;
    const struct point *p = history_find(h, q->at, &number);
    int rc = find_short(h, number, &all, error);
    if (!rc) {
        dsdn_text_open(t, '{');
        answer_place(t, r, p);
        put_files(t, h, s, p, &all);
        put_healing(t, h, s, number);
        put_nodes(t, h, s, number);
        put_zones(t, h, s, number);
        behind_refused(r, p, t);
        dsdn_text_close(t, '}');
    }
    free(all.files);
    return rc;
}
