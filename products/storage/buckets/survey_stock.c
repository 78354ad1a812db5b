/* survey_stock.c: lists what a bucket has in the log and in its map, for a survey. */
#include "products/storage/buckets/upkeep_private.h"

#include "log/array.h"
#include "products/storage/buckets/volume_brief.h"

#include <stdlib.h>
#include <sys/param.h>

/* Of space_options.memory_max, for each pack and each entry of a slice. */
enum { PACK_MEMORY = 256, ENTRY_MEMORY = 64 };
enum {
    EXAMINE_PAUSE_MS = 500, /* after a step's lookups, in which a gateway serves its clients */
    SCATTERED_COST = 64,    /* of a step's chunks, for a volume that is fetched alone */
};

int upkeep_compare_ids(const void *left, const void *right)
{
    const uint64_t *a = left, *b = right;
    return (*a > *b) - (*a < *b);
}

static struct surveyed_pack *find_pack(const struct bucket_survey *v, size_t cnt, uint64_t id)
{
    return cnt ? bsearch(&id, v->packs, cnt, sizeof *v->packs, upkeep_compare_ids) : NULL;
}

struct surveyed_pack *survey_pack(const struct bucket_survey *v, uint64_t id)
{
    return find_pack(v, v->sorted_cnt, id);
}

struct surveyed_volume *survey_volume(const struct bucket_survey *v, uint64_t id)
{
    return id && v->volume_cnt ? bsearch(&id, v->volumes, v->volume_cnt, sizeof *v->volumes, upkeep_compare_ids) : NULL;
}

static struct surveyed_pack *append_pack(struct bucket_survey *v, struct surveyed_pack pack)
{
    if (ARRAY_ADD(v->packs, v->pack_cnt, v->pack_cap, pack)) return &v->packs[v->pack_cnt - 1];
    v->no_memory = true;
    return NULL;
}

static void append_volume(struct bucket_survey *v, struct surveyed_volume volume)
{
    v->no_memory |= !ARRAY_ADD(v->volumes, v->volume_cnt, v->volume_cap, volume);
}

static void sort_tables(struct bucket_survey *v)
{
    if (v->pack_cnt) qsort(v->packs, v->pack_cnt, sizeof *v->packs, upkeep_compare_ids);
    if (v->volume_cnt) qsort(v->volumes, v->volume_cnt, sizeof *v->volumes, upkeep_compare_ids);
    v->sorted_cnt = v->pack_cnt;
}

/* ---- the log ---- */

static bool is_in_slice(const struct bucket_survey *v, uint64_t number)
{
    return !v->scope.shallow && number % v->slices == v->scope.turn % v->slices;
}

/* An outage postpones the end of a lock, so its date does not count.  A new seal may be about to be locked. */
static bool is_protected(const struct bucket_survey *v, const struct remote_pack *row)
{
    if (row->locked_ms) return true;
    return row->in_seal && !survey_is_day_old(v, row->declared_ms) && (!v->scope.purges || v->bucket->merging.gatherings);
}

static void add_pack(void *self, const struct remote_pack *row)
{
    struct bucket_survey *v = self;
    bool inherited = v->head.upgraded_ms && row->declared_ms <= v->head.upgraded_ms;
    v->lasting_cnt += inherited || row->in_seal;
    if ((inherited || row->in_seal) && !is_in_slice(v, row->id / BUCKET_SLOTS)) return;
    v->has_locks |= is_protected(v, row);
    (void)append_pack(v, (struct surveyed_pack){.id = row->id, .declared_ms = row->declared_ms, .size = row->size, .copies = row->copies, .live = row->live,
                                          .marks = is_protected(v, row) ? MARK_LOCKED : 0, .has_row = true, .deleted = row->deleted, .in_seal = row->in_seal, .inherited = inherited});
}

static bool could_merge(const struct bucket_survey *v, const struct surveyed_volume *w)
{
    return !w->locked && w->size < v->policy.full / 2;
}

static struct surveyed_volume judge_row(struct bucket_survey *v, const struct remote_volume *row)
{
    struct surveyed_volume w = {.id = row->id, .size = row->size, .declared_ms = row->declared_ms, .code = row->code, .deleted = row->deleted,
                                .brief = volume_is_brief(row), .locked = row->locked_ms != 0};
    v->has_locks |= w.locked;
    if (w.brief) return w;
    w.stored = volume_is_stored(row);
    w.readable = volume_has_enough(row);
    w.listed = is_in_slice(v, w.id / 2) || !w.readable || could_merge(v, &w);
    return w;
}

static void add_volume(void *self, const struct remote_volume *row)
{
    append_volume(self, judge_row(self, row));
}

/* Looks up the brief volumes.  A round that only merges leaves the damage of old, full ones to the others. */
static int examine_volumes(struct bucket_survey *v, struct dsdn_error *error)
{
    static const char waits[] = "reading the rows of the bucket's volumes";
    struct bucket *b = v->bucket;
    struct remote_volume row;
    if (b->space->now_ms < v->examine_ms) return dsdn_fail(error, DSDN_E_AGAIN, "%s", waits);
    for (size_t work = 0; v->examined < v->volume_cnt; v->examined++) {
        struct surveyed_volume *w = &v->volumes[v->examined];
        if (!w->brief || (v->scope.shallow && !could_merge(v, w) && w->id != b->merging.newest)) continue;
        if (work >= VOLUME_CHUNKS_AHEAD) {
            if (b->space->options.upkeep_every_ms) v->examine_ms = b->space->now_ms + EXAMINE_PAUSE_MS;
            return space_yield(b->space, waits, error);
        }
        if (!merge_find_volume(b, w->id, &row))
            row = (struct remote_volume){.id = w->id, .size = w->size, .declared_ms = w->declared_ms, .deleted = true};
        *w = judge_row(v, &row);
        work += v->scope.shallow ? SCATTERED_COST : volume_chunk_cnt(row.code);
    }
    return DSDN_OK;
}

static void count_pack(void *self, const struct remote_pack *row)
{
    (void)row;
    ++*(uint64_t *)self;
}

uint64_t survey_entry_cnt(const struct bucket_run *runs, uint32_t cnt)
{
    uint64_t sum = 0;
    for (uint32_t i = 0; i < cnt; i++) sum += runs[i].entry_cnt;
    return sum;
}

static uint64_t count_slices(const struct bucket_survey *v)
{
    const struct space_options *o = &v->bucket->space->options;
    uint64_t packs = survey_entry_cnt(v->head.map, v->head.map_cnt), entries = survey_entry_cnt(v->head.runs, v->head.run_cnt);
    if (!v->scope.sliced || v->scope.shallow) return 1;
    if (v->head.upgraded_ms) o->remote->packs(o->remote->self, &v->bucket->id, count_pack, &packs);
    return 1 + MAX(packs * PACK_MEMORY, entries * ENTRY_MEMORY) / o->memory_max;
}

void stock_begin(struct bucket_survey *v)
{
    struct bucket *b = v->bucket;
    const struct bucket_remote *remote = b->space->options.remote;
    v->slices = v->scope.slices ? v->scope.slices : count_slices(v);
    if (space_writes(b->space)) v->policy = merge_policy(b);
    remote->packs(remote->self, &b->id, add_pack, v);
    remote->volumes(remote->self, &b->id, add_volume, v);
    sort_tables(v);
}

/* ---- the map ---- */

static void add_entry(struct bucket_survey *v, const struct map_entry *e)
{
    struct surveyed_volume *w = survey_volume(v, e->place.volume);
    struct surveyed_pack *p = survey_pack(v, e->pack);
    if (w) {
        w->pack_cnt++;
        if ((e->place.group + UINT64_C(1)) * UPKEEP_DAY_MS > v->log.time_ms) w->group = MAX(w->group, e->place.group);
    } else {
        v->no_memory |= !pack_set_add(&v->absent, e->place.volume);
    }
    if (!p && (!w || w->listed))
        p = append_pack(v, (struct surveyed_pack){.id = e->pack, .declared_ms = w ? w->declared_ms : 0, .size = e->place.len, .deleted = true});
    if (!p) return;
    p->volume = e->place.volume;
    p->offset = e->place.offset;
    p->in_volume = w && !w->deleted && e->place.offset <= w->size && p->size <= w->size - e->place.offset;
}

static int compare_places(const void *left, const void *right)
{
    const struct surveyed_pack *a = *(struct surveyed_pack *const *)left, *b = *(struct surveyed_pack *const *)right;
    return a->volume != b->volume ? upkeep_compare_ids(&a->volume, &b->volume) : upkeep_compare_ids(&a->offset, &b->offset);
}

static int link_members(struct bucket_survey *v, struct dsdn_error *error)
{
    size_t cnt = 0;
    for (size_t i = 0; i < v->absent.cnt; i++) append_volume(v, (struct surveyed_volume){.id = v->absent.ids[i], .deleted = true, .listed = true});
    sort_tables(v);
    if (v->no_memory || !(v->members = (struct surveyed_pack **)calloc(v->pack_cnt + 1, sizeof *v->members))) return merge_fail_memory(error);
    for (size_t i = 0; i < v->pack_cnt; i++) {
        if (v->packs[i].volume) v->members[cnt++] = &v->packs[i];
        if (pack_set_has(&v->named_early, v->packs[i].id)) v->packs[i].marks |= MARK_LATER;
    }
    qsort((void *)v->members, cnt, sizeof *v->members, compare_places);
    for (size_t i = 0; i < cnt; i++) {
        struct surveyed_volume *w = survey_volume(v, v->members[i]->volume);
        if (w->listed && !w->member_cnt++) w->members = &v->members[i];
    }
    return DSDN_OK;
}

static void mark_loose(void *self, struct bucket_span span)
{
    struct bucket_survey *v = self;
    struct surveyed_pack *p = survey_pack(v, span.pack);
    v->no_memory |= !pack_set_add(&v->head_packs, span.pack);
    if (p) p->marks |= MARK_LOOSE | MARK_HEAD;
}

int stock_step(struct bucket_survey *v, struct dsdn_error *error)
{
    struct map_entry entry;
    int rc;
    if (v->stocked) return DSDN_OK;
    if (!v->map) {
        if ((rc = examine_volumes(v, error)) || (rc = map_blocks(v->bucket, &v->head, mark_loose, v, error))) return rc;
        if (v->head.generation) mark_loose(v, (struct bucket_span){bucket_root_pack(v->history.head.root), 0, 0});
        if (!(v->map = map_cursor_new(v->bucket, &v->head))) return merge_fail_memory(error);
    }
    for (size_t work = 0; !(rc = map_cursor_next(v->map, &entry, error));) {
        add_entry(v, &entry);
        if (++work == UPKEEP_STEP_ENTRIES) return space_yield(v->bucket->space, "reading the map of the bucket", error);
    }
    if (rc != DSDN_E_NOT_FOUND) return rc;
    v->stocked = true;
    return link_members(v, error);
}

void stock_free(struct bucket_survey *v)
{
    if (v->map) run_cursor_free(v->map);
    free(v->packs);
    free(v->volumes);
    free((void *)v->members);
    free(v->absent.ids);
    free(v->named_early.ids);
    free(v->head_packs.ids);
}
