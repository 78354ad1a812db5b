/* packs_volumes.c: a volume of the spool, from its first pack until it is settled. */
#include "products/storage/buckets/packs_private.h"

#include <inttypes.h>
#include <stdlib.h>

enum {
    OVERLAP_BYTES =
        512 << 20,    /* a larger volume is declared once earlier ones have only this much left to send */
    SENDING_MAX = 13, /* no volume is added to so many chunks, each of which holds buffers */
    STALL_MS = 15000, /* without progress, until a volume holds up neither others nor writers */
    COPY_BYTES_PER_MS = 4096, /* nodes are given the time to copy a volume at this rate */
    SETTLED_PER_STEP = 4,     /* packs: deleting a file takes milliseconds */
};

/* ---- members ---- */

struct spooled_volume *spooled_volume_new(struct packs *p, struct pack_shelf *shelf, uint64_t id,
                                          struct volume_code code)
{
    struct spooled_volume *v = malloc(sizeof *v);
    if (!v) return NULL;
    *v = (struct spooled_volume){.shelf = shelf, .id = id, .code = code, .state = SPOOLED_SEALED};
    TAILQ_INIT(&v->members);
    TAILQ_INSERT_TAIL(&p->volumes, v, link);
    return v;
}

int spooled_volume_open_writer(struct packs *p, struct spooled_volume *v, uint8_t enc,
                               struct dsdn_error *error)
{
    const struct volume_options options = {.io = p->options.io,
                                           .remote = p->options.remote,
                                           .jobs = p->options.jobs,
                                           .bucket = v->shelf->bucket,
                                           .id = v->id,
                                           .code = v->code,
                                           .enc = enc};
    return volume_writer_open(&options, &v->writer, error);
}

int spooled_volume_add(struct packs *p, struct spooled_volume *v, struct spooled *s,
                       const struct pack_place *place, struct dsdn_error *error)
{
    char path[PATH_MAX];
    uint64_t offset;
    pack_path(p, s->pack, PACK_SPOOLED, 0, 0, path);
    int rc = v->writer
                 ? volume_writer_add(v->writer, &(struct volume_source){path, 0, place->len}, &offset, error)
                 : DSDN_OK;
    if (rc) return rc;
    TAILQ_INSERT_TAIL(&v->members, s, of_volume);
    v->cnt++;
    v->size = place->offset + place->len;
    s->volume = v;
    s->place = *place;
    spooled_route(p, s, ROUTE_FILLING);
    p->changed = true;
    return DSDN_OK;
}

void spooled_volume_close(struct packs *p, struct spooled_volume *v)
{
    for (struct spooled *s = TAILQ_FIRST(&v->members); s; s = TAILQ_NEXT(s, of_volume))
        spooled_route(p, s, ROUTE_VOLUME);
    if (v->writer) volume_writer_finish(v->writer);
    v->closed = p->changed = true;
}

static void remove_member(struct spooled_volume *v, struct spooled *s)
{
    volume_writer_close(v->writer);
    v->writer = NULL;
    TAILQ_REMOVE(&v->members, s, of_volume);
    v->cnt--;
    s->volume = NULL;
}

/* The head's map may name a recorded volume.  Readers who miss that one look for a loose pack. */
void spooled_volume_dissolve(struct packs *p, struct spooled_volume *v)
{
    for (struct spooled *s; (s = TAILQ_FIRST(&v->members));) {
        remove_member(v, s);
        spooled_set(p, s, SPOOLED_SEALED, s->size);
        spooled_route(p, s, v->recorded ? ROUTE_LOOSE : ROUTE_WAITING);
        p->surveyed = false;
        p->changed = true;
    }
    volume_writer_close(v->writer);
    TAILQ_REMOVE(&p->volumes, v, link);
    free(v);
}

void spooled_volume_leave(struct packs *p, struct spooled *s)
{
    struct spooled_volume *v = s->volume;
    spooled_route(p, s, ROUTE_LOOSE);
    if (!v) return;
    remove_member(v, s);
    if (v->state != SPOOLED_STORED) p->surveyed = false;
    if (!v->cnt || !v->recorded) spooled_volume_dissolve(p, v);
}

bool packs_volume_place(const struct packs *p, const struct bucket_id *bucket, uint64_t id,
                        struct pack_place *place)
{
    const struct spooled *s = spooled_find(p, bucket, id);
    if (!s || s->route != ROUTE_VOLUME) return false;
    *place = s->place;
    return true;
}

uint64_t packs_volume_member(const struct packs *p, const struct bucket_id *bucket, uint64_t volume)
{
    const struct pack_shelf *shelf = spooled_shelf(p, bucket);
    for (const struct spooled_volume *v = TAILQ_FIRST(&p->volumes); v; v = TAILQ_NEXT(v, link))
        if (v->id == volume && v->shelf == shelf) return TAILQ_FIRST(&v->members)->pack->id;
    return 0;
}

/* ---- records ---- */

int packs_record_volumes(struct packs *p, const struct bucket_id *bucket,
                         int (*record)(void *self, struct packs_volume *volume, struct dsdn_error *error),
                         void *self, struct dsdn_error *error)
{
    const struct pack_shelf *shelf = spooled_shelf(p, bucket);
    for (struct spooled_volume *v = shelf ? TAILQ_FIRST(&p->volumes) : NULL; v; v = TAILQ_NEXT(v, link)) {
        if (v->shelf != shelf || !v->closed || v->recorded) continue;
        struct placed_pack *packs = malloc(v->cnt * sizeof *packs);
        if (!packs) return pack_no_memory(error);
        struct packs_volume volume = {.code = v->code, .packs = packs};
        for (const struct spooled *s = TAILQ_FIRST(&v->members); s; s = TAILQ_NEXT(s, of_volume))
            packs[volume.cnt++] = (struct placed_pack){s->pack->id, s->place};
        int rc = record(self, &volume, error);
        free(packs);
        if (rc) return rc;
        v->recorded = true;
        v->serial = volume.serial;
    }
    return DSDN_OK;
}

static struct spooled *find_adoptable(const struct packs *p, const struct bucket_id *bucket, uint64_t id)
{
    struct spooled *s = spooled_find(p, bucket, id);
    return s && s->found && (s->route == ROUTE_UNDECIDED || s->route == ROUTE_WAITING) ? s : NULL;
}

/* An earlier copy of the directory may have only the beginning of a pack. */
static bool has_all_bytes(const struct packs *p, const struct bucket_id *bucket,
                          const struct packs_volume *volume)
{
    uint64_t end = 0;
    for (const struct placed_pack *pack = volume->packs; pack < volume->packs + volume->cnt; pack++) {
        const struct spooled *s = find_adoptable(p, bucket, pack->id);
        if (!s || s->size < pack->place.len || pack->place.offset != volume_place(end, pack->place.len))
            return false;
        end = pack->place.offset + pack->place.len;
    }
    return true;
}

int packs_adopt_volume(struct packs *p, const struct bucket_id *bucket, const struct packs_volume *volume,
                       bool is_whole, uint8_t enc, struct dsdn_error *error)
{
    struct pack_shelf *shelf = spooled_shelf(p, bucket);
    if (!shelf) return DSDN_OK;
    struct spooled_volume *v = spooled_volume_new(p, shelf, volume->packs[0].place.volume, volume->code);
    if (!v) return pack_no_memory(error);
    int rc =
        is_whole && has_all_bytes(p, bucket, volume) ? spooled_volume_open_writer(p, v, enc, error) : DSDN_OK;
    for (uint32_t i = 0; !rc && i < volume->cnt; i++) {
        struct spooled *s = find_adoptable(p, bucket, volume->packs[i].id);
        if (s) rc = spooled_volume_add(p, v, s, &volume->packs[i].place, error);
    }
    if (rc || !v->cnt) {
        spooled_volume_dissolve(p, v);
        return rc;
    }
    spooled_volume_close(p, v);
    v->recorded = true;
    p->surveyed = false;
    return DSDN_OK;
}

/* ---- following the log ---- */

static void set_state(struct packs *p, struct spooled_volume *v, enum spooled_state state)
{
    for (struct spooled *s = TAILQ_FIRST(&v->members); s; s = TAILQ_NEXT(s, of_volume))
        pack_ship_enter(p, s, state);
    v->state = state;
    v->stored_at = p->log.sequence;
    v->progress_ms = p->now_ms;
}

static void follow(struct packs *p, struct spooled_volume *v)
{
    const struct bucket_remote *remote = p->options.remote;
    struct remote_volume row;
    if (!remote->volume(remote->self, &v->shelf->bucket, v->id, &row)) row = (struct remote_volume){0};
    bool is_lost = row.deleted || (!v->writer && (!row.declared || row.live < volume_data_cnt(row.code)));
    if (p->writes && p->log.live && is_lost) {
        spooled_volume_dissolve(p, v);
        return;
    }
    enum spooled_state state = SPOOLED_SEALED;
    if (row.declared && !row.deleted) state = volume_is_stored(&row) ? SPOOLED_STORED : SPOOLED_DECLARED;
    v->mostly_stored = state == SPOOLED_DECLARED && volume_is_mostly_stored(&row);
    if (state != v->state) set_state(p, v, state);
    if (v->stored_at > p->log.sequence) v->stored_at = p->log.sequence;
}

void pack_volumes_follow(struct packs *p)
{
    for (struct spooled_volume *v = TAILQ_FIRST(&p->volumes), *next; v; v = next) {
        next = TAILQ_NEXT(v, link);
        if (v->recorded) follow(p, v);
    }
}

static void step_writer(struct packs *p, struct spooled_volume *v)
{
    p->changed |= volume_writer_step(v->writer, p->now_ms);
    const struct volume_progress progress = volume_writer_progress(v->writer);
    if (progress.sent > v->sent) {
        v->progress_ms = p->now_ms;
        p->volume_work++;
    }
    v->sent = progress.sent;
    bool is_copied = v->state == SPOOLED_DECLARED && v->sent == v->size &&
                     p->now_ms - v->progress_ms < v->size / COPY_BYTES_PER_MS;
    p->volume_work += is_copied || progress.hashed > v->hashed;
    if (progress.hashed > v->hashed) v->hashed = progress.hashed;
}

void pack_volumes_step(struct packs *p)
{
    uint32_t budget = SETTLED_PER_STEP;
    for (struct spooled_volume *v = TAILQ_FIRST(&p->volumes), *next; v && p->writes; v = next) {
        next = TAILQ_NEXT(v, link);
        if (v->writer) step_writer(p, v);
        if (v->state != SPOOLED_STORED || v->stored_at > p->log.settled) continue;
        for (struct spooled *s = TAILQ_FIRST(&v->members), *later; s && budget; s = later, budget--) {
            later = TAILQ_NEXT(s, of_volume);
            pack_ship_settle(p, s); /* the last one frees the volume */
        }
    }
}

int spooled_volume_waiting(const struct spooled_volume *v, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    if (v->writer) (void)volume_writer_stage(v->writer, &why);
    if (why.code) return dsdn_fail(error, DSDN_E_AGAIN, "%s", why.message);
    return dsdn_fail(error, DSDN_E_AGAIN, "waiting for nodes to store volume %016" PRIx64, v->id);
}

/* ---- pacing ---- */

static bool is_being_sent(const struct packs *p, const struct spooled_volume *v)
{
    return v->writer && v->state == SPOOLED_DECLARED && v->sent < v->size &&
           p->now_ms - v->progress_ms < STALL_MS;
}

/* Large volumes are sent one after the other: the first then frees its room sooner, and no assignment expires
 * while it waits for its turn. */
uint32_t packs_undeclared_volumes(struct packs *p, const struct bucket_id *bucket, uint64_t durable,
                                  struct remote_change *changes, uint32_t cap)
{
    const struct pack_shelf *shelf = spooled_shelf(p, bucket);
    uint64_t unsent = 0;
    uint32_t cnt = 0, sending = 0;
    for (struct spooled_volume *v = TAILQ_FIRST(&p->volumes); v && cnt < cap && sending < SENDING_MAX;
         v = TAILQ_NEXT(v, link)) {
        bool is_next = v->shelf == shelf && v->state == SPOOLED_SEALED && v->writer && v->recorded &&
                       v->serial <= durable && (unsent <= OVERLAP_BYTES || v->size <= OVERLAP_BYTES);
        if (is_next && volume_writer_propose(v->writer, &changes[cnt]))
            cnt++;
        else if (!is_being_sent(p, v))
            continue;
        sending += volume_chunk_cnt(v->code);
        unsent += v->size - v->sent;
    }
    return cnt;
}

bool packs_is_ahead(const struct packs *p, uint64_t spool_max)
{
    uint64_t allowed = spool_max / 2;
    bool is_sending = false;
    for (const struct spooled_volume *v = TAILQ_FIRST(&p->volumes); v && p->status.unstored_bytes > allowed;
         v = TAILQ_NEXT(v, link)) {
        if (v->state == SPOOLED_DECLARED) allowed += v->sent;
        is_sending |= v->sent && is_being_sent(p, v);
    }
    return is_sending && p->status.unstored_bytes > allowed;
}

uint64_t packs_volume_work(const struct packs *p)
{
    return p->volume_work;
}
