/* survey_usage.c: adds up what a survey has found. */
#include "products/storage/buckets/survey_places.h"
#include "products/storage/buckets/upkeep_private.h"

static struct bucket_share *share_of(struct bucket_usage *usage, uint8_t marks)
{
    if (marks & MARK_HEAD) return &usage->head;
    if (marks & MARK_SNAPSHOT) return &usage->snapshot;
    if (marks & MARK_HISTORY) return &usage->history;
    return marks & MARK_LOCKED ? &usage->locked : &usage->unused;
}

static void add_share(struct bucket_share *share, uint64_t bytes, uint64_t rent)
{
    share->packs++;
    share->bytes += bytes;
    share->rent_per_day += rent;
}

static bool has_dead_bytes(const struct surveyed_pack *p)
{
    return p->data < p->size && !(p->marks & MARK_SNAPSHOT);
}

static void count_health(struct bucket_usage *usage, const struct surveyed_pack *p, bool readable, bool stored)
{
    usage->live_bytes += p->data + p->index;
    usage->lost += p->marks & MARK_HEAD && !readable;
    if (p->marks && !stored && !usage->weak++) usage->first_weak = p->id;
}

static void count_loose(const struct bucket_survey *v, const struct surveyed_pack *p, struct bucket_usage *usage)
{
    const struct bucket_remote *remote = v->bucket->space->options.remote;
    uint64_t rent, fees;
    remote->prices(remote->self, p->size, p->copies, &rent, &fees);
    add_share(share_of(usage, p->in_volume ? 0 : p->marks), p->size, rent);
    if (p->in_volume) return;
    count_health(usage, p, p->live, p->live >= p->copies);
    if (has_dead_bytes(p)) usage->purge_bytes += p->data + p->index;
}

/* Its packs share its rent by their sizes.  Padding counts like the first of them in the order of the shares. */
static void count_volume(const struct bucket_survey *v, const struct surveyed_volume *w, struct bucket_usage *usage)
{
    double rate = w->size ? survey_rent(v, w->code, w->size) / (double)w->size : 0;
    uint64_t used = 0, end = 0, alive = 0;
    uint8_t marks = 0, lock = w->locked ? MARK_LOCKED : 0;
    bool dirty = false;
    for (uint32_t i = 0; i < w->member_cnt; i++) {
        const struct surveyed_pack *p = w->members[i];
        add_share(share_of(usage, p->marks | lock), p->size, (uint64_t)(rate * (double)(used + p->size)) - (uint64_t)(rate * (double)used));
        count_health(usage, p, w->readable || (!p->deleted && p->live), w->stored);
        used += p->size;
        end = volume_place(end, p->size) + p->size;
        alive += p->marks & MARK_SNAPSHOT ? p->size : p->data + p->index;
        dirty |= has_dead_bytes(p);
        marks |= p->marks;
    }
    bool has_holes = volume_chunk_size(w->code, end) * volume_data_cnt(w->code) < w->size;
    if (used < w->size) {
        struct bucket_share *rest = share_of(usage, has_holes ? lock : marks | lock);
        rest->packs += has_holes; /* at least one has moved out */
        rest->bytes += w->size - used;
        rest->rent_per_day += (uint64_t)(rate * (double)(w->size - used));
    }
    usage->volumes += marks != 0;
    usage->weak_volumes += marks && !w->stored;
    if ((dirty || has_holes) && !w->locked) usage->purge_bytes += alive;
}

static void add_up(const struct bucket_survey *v, struct bucket_usage *usage)
{
    *usage = (struct bucket_usage){.generation = v->generation,
                                   .commits = v->history.commit_cnt - v->unshared_commits,
                                   .snapshots = v->history.snapshot_cnt - v->unshared_snapshots,
                                   .objects = v->objects,
                                   .object_bytes = v->object_bytes,
                                   .versions = v->versions,
                                   .version_bytes = v->version_bytes,
                                   .missing = v->missing.cnt,
                                   .first_missing = v->missing.cnt ? v->missing.ids[0] : 0};
    memcpy(usage->root, v->root, 32);
    for (size_t i = 0; i < v->pack_cnt; i++)
        if (!v->packs[i].deleted) count_loose(v, &v->packs[i], usage);
    for (size_t i = 0; i < v->volume_cnt; i++)
        if (!v->volumes[i].deleted) count_volume(v, &v->volumes[i], usage);
}

/* The writer deletes the blocks of a map soon after it has replaced them. */
static bool is_overtaken(const struct bucket_survey *v, int rc)
{
    return rc == DSDN_E_INCOMPLETE && !v->stocked && !bucket_follow(v->bucket, NULL) && !dsdn_equal32(v->root, v->bucket->root);
}

int bucket_survey_run(struct bucket *b, struct bucket_survey **survey, struct bucket_usage *usage, struct dsdn_error *error)
{
    int rc = *survey ? DSDN_OK : survey_new(b, (struct survey_scope){0}, survey, error);
    if (rc) return rc;
    const struct bucket_survey *v = *survey;
    if (is_overtaken(v, rc = survey_step(*survey, error))) {
        bucket_survey_free(*survey);
        *survey = NULL;
        return space_yield(b->space, "the bucket has changed", error);
    }
    if (rc) return rc;
    add_up(v, usage);
    return DSDN_OK;
}

static bool is_needed(const struct surveyed_volume *w)
{
    for (uint32_t i = 0; i < w->member_cnt; i++)
        if (w->members[i]->marks) return true;
    return false;
}

void bucket_survey_places(struct bucket_survey *v, bool (*is_whole)(void *self, struct needed_place place), void *self,
                          struct bucket_usage *usage)
{
    for (size_t i = 0; i < v->pack_cnt; i++) {
        struct surveyed_pack *p = &v->packs[i];
        if (p->deleted || p->in_volume || !p->marks || p->live < p->copies) continue;
        if (!is_whole(self, (struct needed_place){.pack = p->id})) p->live = (uint8_t)(p->copies - 1);
    }
    for (size_t i = 0; i < v->volume_cnt; i++) {
        struct surveyed_volume *w = &v->volumes[i];
        if (!w->deleted && w->stored && is_needed(w)) w->stored = is_whole(self, (struct needed_place){.volume = w->id});
    }
    add_up(v, usage);
}
