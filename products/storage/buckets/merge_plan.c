/* merge_plan.c: chooses the loose packs and volumes to merge (docs/explanation/buckets.md#merging).
 *
 * Dead packs are left behind, and stay in the map until their volume is deleted.  So a commit may still name them again. */
#include "products/storage/buckets/upkeep_private.h"

#include <stdlib.h>
#include <sys/param.h>

enum {
    CLASS_CNT = 16,    /* that are joined, and the ratio between the sizes of two classes */
    FIRST_CLASS = 64,  /* its largest size is this part of volume_policy.min */
};

/* Why a source is merged, the most urgent first. */
enum reason {
    REASON_NEEDED, /* it is damaged, or holds purged bytes */
    REASON_TINY,
    REASON_SMALL,
    REASON_MEDIUM,
    REASON_LARGE,
    REASON_PAYS,
    REASON_RECODE,
    REASON_NONE,
};

/* A volume or a loose pack. */
struct source {
    const struct surveyed_volume *volume;
    const struct surveyed_pack *pack;
    uint64_t bytes; /* to copy */
    uint64_t declared_ms, id;
    double rent;
    enum reason reason;
};

struct plan {
    struct upkeep *upkeep;
    struct bucket_survey *survey;
    const struct volume_policy *policy;
    struct source *sources;
    size_t cnt;
};

static enum reason class_of(const struct volume_policy *policy, uint64_t size)
{
    enum reason size_class = REASON_TINY;
    if (size >= policy->full / 2) return REASON_NONE;
    for (uint64_t limit = policy->min / FIRST_CLASS; size > limit && size_class < REASON_LARGE; limit *= CLASS_CNT) size_class++;
    return size_class;
}

/* ---- prices ---- */

static struct volume_code code_for(const struct volume_policy *policy, uint64_t size)
{
    return size < policy->min ? policy->small : policy->large;
}

double survey_rent(const struct bucket_survey *v, struct volume_code code, uint64_t size)
{
    uint64_t rent, fees;
    volume_prices(v->bucket->space->options.remote, code, size, &rent, &fees);
    return (double)rent;
}

double survey_rent_in_volume(const struct bucket_survey *v, uint64_t bytes)
{
    return survey_rent(v, v->policy.large, v->policy.full) * (double)bytes / (double)v->policy.full;
}

double survey_read_price(const struct bucket_survey *v, uint64_t bytes)
{
    const struct bucket_remote *remote = v->bucket->space->options.remote;
    return (double)remote->read_price(remote->self, BUCKET_PACK_MAX) * (double)bytes / BUCKET_PACK_MAX;
}

/* A download can cost months of rent.  What has lived for so long is expected to live as long again. */
bool survey_read_pays(const struct bucket_survey *v, uint64_t alive, uint64_t dead, uint64_t declared_ms)
{
    const double price = v->policy.full ? survey_read_price(v, alive) : 0;
    const double days = MAX(UPKEEP_PAYBACK_DAYS, ((double)v->log.time_ms - (double)declared_ms) / UPKEEP_DAY_MS);
    return price <= 0 || days * survey_rent_in_volume(v, dead) >= price;
}

/* For the payback time, and one more day on which both the old and the new chunks exist. */
static double cost_of(const struct plan *p, uint64_t bytes)
{
    const struct bucket_remote *remote = p->survey->bucket->space->options.remote;
    uint64_t volumes = (bytes + p->policy->full - 1) / p->policy->full, rent, fees, commit_fees;
    remote->prices(remote->self, 1, p->policy->small.copies, &rent, &commit_fees);
    volume_prices(remote, code_for(p->policy, bytes / volumes), bytes / volumes, &rent, &fees);
    return (double)volumes * ((UPKEEP_PAYBACK_DAYS + 1) * (double)rent + (double)fees + (double)commit_fees);
}

static bool pays_in_full_volume(const struct plan *p, const struct source *s)
{
    return UPKEEP_PAYBACK_DAYS * s->rent > cost_of(p, p->policy->full) * (double)s->bytes / (double)p->policy->full;
}

/* While the network cannot place a stripe, nothing is turned into copies. */
static bool has_old_code(const struct plan *p, struct volume_code code, uint64_t size)
{
    const struct volume_code small = p->policy->small, large = p->policy->large;
    if (p->survey->scope.shallow || (p->survey->bucket->settings.features.erasure.data && !large.k)) return false;
    const struct volume_code wanted = size < p->policy->min ? small : large;
    return code.k != wanted.k || code.m != wanted.m || code.copies != wanted.copies;
}

/* ---- sources ---- */

static bool is_carried(const struct plan *p, const struct surveyed_pack *pack)
{
    if (p->upkeep->mode == UPKEEP_PURGE) return pack->marks & (MARK_KEPT | MARK_LATER);
    return p->survey->scope.shallow || pack->marks || !survey_is_day_old(p->survey, pack->declared_ms);
}

static enum reason judge_volume(const struct plan *p, const struct surveyed_volume *w, struct source *s)
{
    uint32_t carried = 0;
    bool held = false;
    for (uint32_t i = 0; i < w->member_cnt; i++) {
        const struct surveyed_pack *pack = w->members[i];
        held |= pack->marks & MARK_HELD;
        if (!is_carried(p, pack)) continue;
        s->bytes = volume_place(s->bytes, pack->size) + pack->size;
        carried++;
    }
    if (!s->bytes || w->deleted || gatherings_have_volume(p->survey->bucket, w->id)) return REASON_NONE;
    if (p->survey->pins.cnt && w->readable) return REASON_NONE; /* it could not be deleted afterwards (pins.h) */
    uint64_t padded = volume_chunk_size(w->code, s->bytes) * volume_data_cnt(w->code), dead = padded < w->size ? w->size - padded : 0;
    if (p->upkeep->mode == UPKEEP_PURGE) return !w->locked && (carried < w->member_cnt || w->has_strays) ? REASON_NEEDED : REASON_NONE;
    if (!w->readable) return p->survey->scope.shallow || map_volume_is_busy(p->survey->bucket, w->id) ? REASON_NONE : REASON_NEEDED;
    if (held || w->locked || w->group) return REASON_NONE;
    if (dead && p->survey->scope.shallow) return REASON_NONE; /* a merge has left its packs behind, so they may be dead */
    if (has_old_code(p, w->code, w->size)) return REASON_RECODE;
    if (dead && !survey_read_pays(p->survey, s->bytes, dead, w->declared_ms)) return class_of(p->policy, w->size);
    s->rent = survey_rent(p->survey, w->code, w->size);
    return dead >= w->size / UPKEEP_DEAD_SHARE && pays_in_full_volume(p, s) ? REASON_PAYS : class_of(p->policy, s->bytes);
}

static enum reason judge_pack(const struct plan *p, const struct surveyed_pack *pack, struct source *s)
{
    const struct volume_code code = {.copies = pack->copies};
    bool is_needed = p->survey->scope.shallow || pack->marks & (MARK_KEPT | MARK_LATER);
    if (p->upkeep->mode == UPKEEP_PURGE || !is_needed || pack->deleted || pack->volume || pack->in_seal || !pack->live) return REASON_NONE;
    if (pack->marks & MARK_HELD || pack->size > BUCKET_PACK_MAX) return REASON_NONE;
    s->bytes = pack->size;
    if (has_old_code(p, code, 0)) return REASON_RECODE;
    if (pack->marks & MARK_LOOSE) return REASON_NONE;
    if (!pack->inherited) return class_of(p->policy, pack->size);
    s->rent = survey_rent(p->survey, code, pack->size);
    return pays_in_full_volume(p, s) ? REASON_PAYS : REASON_NONE;
}

static void list_sources(struct plan *p)
{
    const struct bucket_survey *v = p->survey;
    for (size_t i = 0; i < v->volume_cnt; i++) {
        struct source s = {.volume = &v->volumes[i], .declared_ms = v->volumes[i].declared_ms, .id = v->volumes[i].id};
        if ((s.reason = judge_volume(p, s.volume, &s)) != REASON_NONE) p->sources[p->cnt++] = s;
    }
    for (size_t i = 0; i < v->pack_cnt; i++) {
        struct source s = {.pack = &v->packs[i], .declared_ms = v->packs[i].declared_ms, .id = v->packs[i].id};
        if ((s.reason = judge_pack(p, s.pack, &s)) != REASON_NONE) p->sources[p->cnt++] = s;
    }
}

/* Each of these would pay as a part of a full volume, but together they may be too little. */
static void drop_unprofitable(struct plan *p)
{
    uint64_t bytes = 0;
    double rent = 0;
    for (size_t i = 0; i < p->cnt; i++) {
        if (p->sources[i].reason != REASON_PAYS) continue;
        bytes += p->sources[i].bytes;
        rent += p->sources[i].rent;
    }
    if (!bytes || UPKEEP_PAYBACK_DAYS * rent > cost_of(p, bytes)) return;
    for (struct source *s = p->sources; s < p->sources + p->cnt; s++)
        if (s->reason == REASON_PAYS) s->reason = s->volume ? class_of(p->policy, s->bytes) : REASON_NONE;
}

/* What was written together tends to die together. */
static int compare_sources(const void *left, const void *right)
{
    const struct source *a = left, *b = right;
    if (a->reason != b->reason) return a->reason < b->reason ? -1 : 1;
    return a->declared_ms != b->declared_ms ? upkeep_compare_ids(&a->declared_ms, &b->declared_ms) : upkeep_compare_ids(&a->id, &b->id);
}

/* ---- groups ---- */

static void add_pack(struct plan *p, const struct surveyed_pack *pack, uint32_t group)
{
    const struct merge_item item = {.pack = pack->id, .from = {pack->volume, pack->offset, pack->size, group}};
    p->survey->no_memory |= !merge_add(&p->upkeep->merge, item);
}

static void add_group(struct plan *p, const struct source *sources, size_t cnt, uint64_t bytes)
{
    struct merge *m = &p->upkeep->merge;
    size_t first = m->cnt;
    if (!survey_spend(p->survey, bytes, &p->upkeep->report)) return;
    for (const struct source *s = sources; s < sources + cnt; s++) {
        if (p->upkeep->mode == UPKEEP_PURGE) p->survey->no_memory |= !pack_set_add(&p->upkeep->purged_volumes, s->id);
        if (s->pack) add_pack(p, s->pack, 0);
        for (uint32_t i = 0; s->volume && i < s->volume->member_cnt; i++)
            if (is_carried(p, s->volume->members[i])) add_pack(p, s->volume->members[i], s->volume->group);
    }
    if (first < m->cnt) m->items[first].first = true;
}

/* It takes as many sources with one reason as fit into a volume, and returns their number. */
static size_t plan_group(struct plan *p, const struct source *sources, size_t left)
{
    enum reason reason = sources->reason;
    uint64_t bytes = 0;
    size_t cnt = 0;
    for (; cnt < left && sources[cnt].reason == reason; cnt++) {
        uint64_t grown = (sources[cnt].pack ? volume_place(bytes, sources[cnt].pack->size) : bytes) + sources[cnt].bytes;
        if (!merge_fits(p->policy, bytes, grown)) break;
        bytes = grown;
    }
    bool is_full = bytes >= p->policy->full || (cnt < left && sources[cnt].reason == reason);
    bool by_class = reason >= REASON_TINY && reason <= REASON_LARGE;
    if (!by_class || is_full || cnt >= CLASS_CNT)
        add_group(p, sources, cnt, bytes);
    else
        p->survey->bucket->merging.wanting = MIN(p->survey->bucket->merging.wanting, CLASS_CNT - cnt);
    return cnt;
}

int merge_plan(struct upkeep *u, struct dsdn_error *error)
{
    struct bucket_survey *v = u->survey;
    struct plan p = {.upkeep = u, .survey = v, .policy = &v->policy};
    size_t most = v->volume_cnt + 1;
    for (size_t i = 0; i < v->pack_cnt; i++) most += !v->packs[i].volume;
    if (!(p.sources = calloc(most, sizeof *p.sources))) return merge_fail_memory(error);
    u->bucket->merging.wanting = CLASS_CNT;
    survey_mark_busy(v);
    list_sources(&p);
    drop_unprofitable(&p);
    qsort(p.sources, p.cnt, sizeof *p.sources, compare_sources);
    for (size_t at = 0; at < p.cnt && p.sources[at].reason != REASON_NONE;) at += plan_group(&p, p.sources + at, p.cnt - at);
    free(p.sources);
    return v->no_memory ? merge_fail_memory(error) : DSDN_OK;
}
