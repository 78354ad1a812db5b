/* packs_fill.c: which waiting packs go into which volume, and which stay loose. */
#include "products/storage/buckets/packs_private.h"

enum { VOLUME_PACKS_MAX = 1 << 14 };

/* The arguments of packs_fill. */
struct filler {
    struct packs *packs;
    struct pack_shelf *shelf;
    const struct volume_policy *policy;
    uint8_t enc;
};

static bool is_counted(enum spooled_route route)
{
    return route == ROUTE_WAITING || route == ROUTE_FILLING;
}

static bool is_waiting(const struct spooled *s)
{
    return s->route == ROUTE_UNDECIDED || is_counted(s->route);
}

void spooled_route(struct packs *p, struct spooled *s, enum spooled_route route)
{
    uint64_t change = (uint64_t)(is_counted(route) - is_counted(s->route)) * s->size;
    p->waiting_bytes += change;
    s->shelf->waiting_bytes += change;
    s->shelf->has_news |= route == ROUTE_WAITING;
    s->route = route;
}

void spooled_choose_route(struct packs *p, struct spooled *s)
{
    const struct bucket_remote *remote = p->options.remote;
    struct remote_pack row;
    bool waits = p->uses_volumes;
    if (waits && s->found)
        waits = !remote->pack(remote->self, &s->pack->bucket, s->pack->id, &row) || row.deleted;
    spooled_route(p, s, waits ? ROUTE_WAITING : ROUTE_LOOSE);
}

static void spooled_keep_loose(struct packs *p, struct spooled *s)
{
    spooled_route(p, s, ROUTE_LOOSE);
    if (s->found) p->surveyed = false;
    if (s->state != SPOOLED_OPEN) pack_ship_sealed(p, s);
}

void spooled_need(struct packs *p, struct spooled *s)
{
    if (!p->uses_volumes || !is_waiting(s)) return;
    s->needed = s->shelf->has_needs = true;
}

void packs_use_volumes(struct packs *p)
{
    p->uses_volumes = true;
}

uint64_t packs_waiting_bytes(const struct packs *p, const struct bucket_id *bucket)
{
    if (!bucket) return p->waiting_bytes;
    const struct pack_shelf *shelf = spooled_shelf(p, bucket);
    return shelf ? shelf->waiting_bytes : 0;
}

bool packs_is_waiting(const struct packs *p, const struct bucket_id *bucket, uint64_t id)
{
    const struct spooled *s = spooled_find(p, bucket, id);
    return s && is_waiting(s);
}

void packs_keep_loose(struct packs *p, const struct bucket_id *bucket, uint64_t id)
{
    struct spooled *s = spooled_find(p, bucket, id), *next;
    if (s && (s->route == ROUTE_UNDECIDED || s->route == ROUTE_WAITING)) spooled_keep_loose(p, s);
    if (id || !packs_waiting_bytes(p, bucket)) return;
    for (s = TAILQ_FIRST(&spooled_shelf(p, bucket)->all); s; s = next) {
        next = TAILQ_NEXT(s, of_shelf);
        if (s->route == ROUTE_FILLING) spooled_volume_dissolve(p, s->volume);
        if (s->route == ROUTE_WAITING) spooled_keep_loose(p, s);
    }
}

void packs_need_all(struct packs *p, const struct bucket_id *bucket, bool also_open)
{
    const struct pack_shelf *shelf = spooled_shelf(p, bucket);
    for (struct spooled *s = shelf ? TAILQ_FIRST(&shelf->all) : NULL; s; s = TAILQ_NEXT(s, of_shelf))
        if (also_open || s->state != SPOOLED_OPEN) spooled_need(p, s);
}

static bool has_most(const struct packs *p, const struct pack_shelf *shelf)
{
    if (2 * shelf->waiting_bytes >= p->waiting_bytes) return true;
    DSDN_HASH_TABLE_EACH(at, &p->shelves) {
        const struct pack_shelf *other = at.item;
        if (other->waiting_bytes > shelf->waiting_bytes) return false;
    }
    return true;
}

struct packs_filling packs_filling(const struct packs *p, const struct bucket_id *bucket)
{
    const struct pack_shelf *shelf = spooled_shelf(p, bucket);
    if (!shelf) return (struct packs_filling){.idle_ms = UINT64_MAX};
    struct packs_filling f = {.has_news = shelf->has_news,
                              .has_needs = shelf->has_needs,
                              .has_most = shelf->waiting_bytes && has_most(p, shelf),
                              .idle_ms = p->now_ms - shelf->appended_ms,
                              .filled_bytes = shelf->filled_bytes};
    for (const struct spooled_volume *v = TAILQ_FIRST(&p->volumes); v && shelf->status.unstored_bytes;
         v = TAILQ_NEXT(v, link))
        f.is_sending |= v->shelf == shelf && v->closed && v->state != SPOOLED_STORED && !v->mostly_stored;
    return f;
}

/* ---- filling ---- */

static struct spooled_volume *open_volume(const struct filler *f, uint32_t group)
{
    struct spooled_volume *v = TAILQ_FIRST(&f->packs->volumes);
    while (v && (v->shelf != f->shelf || v->closed || v->group != group)) v = TAILQ_NEXT(v, link);
    return v;
}

/* Whether this pack and the later ones of its group that wait have so many bytes. */
static bool group_reaches(const struct spooled *first, uint64_t wanted)
{
    uint64_t bytes = 0;
    for (const struct spooled *s = first; s && bytes < wanted; s = TAILQ_NEXT(s, of_shelf))
        if (s->route == ROUTE_WAITING && s->group == first->group) bytes += s->size;
    return bytes >= wanted;
}

static void close_full(const struct filler *f, struct spooled_volume *v)
{
    f->shelf->filled_bytes += v->size;
    spooled_volume_close(f->packs, v);
}

/* Without `however_small`, the pack may go on waiting. */
static int place(const struct filler *f, struct spooled *s, bool however_small, struct dsdn_error *error)
{
    struct spooled_volume *v = open_volume(f, s->group);
    if (v && volume_place(v->size, s->size) + s->size > v->full) {
        close_full(f, v);
        v = NULL;
    }
    if (!v) {
        bool is_large = group_reaches(s, f->policy->min);
        if (!is_large && !however_small) return DSDN_OK;
        v = spooled_volume_new(f->packs, f->shelf, volume_new_id(),
                               is_large ? f->policy->large : f->policy->small);
        if (!v) return pack_no_memory(error);
        v->group = s->group;
        v->full = f->policy->full;
    }
    int rc = v->writer ? DSDN_OK : spooled_volume_open_writer(f->packs, v, f->enc, error);
    const struct pack_place at = {v->id, volume_place(v->size, s->size), s->size, s->group};
    if (!rc) rc = spooled_volume_add(f->packs, v, s, &at, error);
    if (rc)
        spooled_volume_dissolve(f->packs, v);
    else if (v->size >= v->full || v->cnt == VOLUME_PACKS_MAX)
        close_full(f, v);
    return rc;
}

static int fill(const struct filler *f, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    for (struct spooled *s = TAILQ_FIRST(&f->shelf->all); s && !rc; s = TAILQ_NEXT(s, of_shelf))
        if (s->route == ROUTE_WAITING) rc = place(f, s, false, error);
    f->shelf->has_news = rc != DSDN_OK;
    return rc;
}

int packs_fill(struct packs *p, const struct bucket_id *bucket, const struct volume_policy *policy,
               uint8_t enc, struct dsdn_error *error)
{
    const struct filler f = {p, spooled_shelf(p, bucket), policy, enc};
    return f.shelf ? fill(&f, error) : DSDN_OK;
}

/* ---- needed packs ---- */

static bool is_needed(const struct spooled *s, uint32_t group)
{
    return s->needed && s->group == group && is_waiting(s);
}

/* A small write does not close the volume that a long upload is filling. */
static bool needs_volume(const struct filler *f, uint32_t group)
{
    uint64_t bytes = 0;
    for (const struct spooled *s = TAILQ_FIRST(&f->shelf->all); s; s = TAILQ_NEXT(s, of_shelf)) {
        if (!is_needed(s, group)) continue;
        if (s->route == ROUTE_FILLING) return true;
        bytes += s->size;
    }
    return group || bytes >= f->policy->min;
}

static int send_in_volume(const struct filler *f, uint32_t group, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    for (struct spooled *s = TAILQ_FIRST(&f->shelf->all); s; s = TAILQ_NEXT(s, of_shelf))
        if (is_needed(s, group)) packs_seal(f->packs, &f->shelf->bucket, s->pack->id);
    for (struct spooled *s = TAILQ_FIRST(&f->shelf->all); s && !rc; s = TAILQ_NEXT(s, of_shelf))
        if (s->route == ROUTE_WAITING && s->group == group) rc = place(f, s, group != 0, error);
    struct spooled_volume *v = open_volume(f, group);
    if (v && !rc) spooled_volume_close(f->packs, v);
    return rc;
}

static int send_group(const struct filler *f, uint32_t group, struct dsdn_error *error)
{
    int rc = needs_volume(f, group) ? send_in_volume(f, group, error) : DSDN_OK;
    for (struct spooled *s = TAILQ_FIRST(&f->shelf->all), *next; s && !rc; s = next) {
        next = TAILQ_NEXT(s, of_shelf);
        if (is_needed(s, group)) spooled_keep_loose(f->packs, s);
    }
    return rc;
}

static const struct spooled *first_needed(const struct pack_shelf *shelf)
{
    const struct spooled *s = TAILQ_FIRST(&shelf->all);
    while (s && !is_needed(s, s->group)) s = TAILQ_NEXT(s, of_shelf);
    return s;
}

int packs_send_needed(struct packs *p, const struct bucket_id *bucket, const struct volume_policy *policy,
                      uint8_t enc, struct dsdn_error *error)
{
    const struct filler f = {p, spooled_shelf(p, bucket), policy, enc};
    if (!f.shelf) return DSDN_OK;
    int rc = fill(&f, error);
    for (const struct spooled *s; !rc && (s = first_needed(f.shelf));) rc = send_group(&f, s->group, error);
    f.shelf->has_needs = rc != DSDN_OK;
    return rc;
}

bool pack_fill_make_room(struct packs *p)
{
    if (!p->waiting_bytes) return false;
    for (const struct spooled *s = TAILQ_FIRST(&p->all); s; s = TAILQ_NEXT(s, of_all))
        if (!is_waiting(s) && s->state != SPOOLED_OPEN && s->state != SPOOLED_STORED) return true;
    for (struct spooled *s = TAILQ_FIRST(&p->all); s; s = TAILQ_NEXT(s, of_all))
        if (s->state != SPOOLED_OPEN) spooled_need(p, s);
    return true;
}
