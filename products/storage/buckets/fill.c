/* fill.c: the size of new volumes, when they are closed, and how long a commit waits for one. */
#include "products/storage/buckets/map_private.h"

#include <errno.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/statvfs.h>

#define SPOOL_DEFAULT        (3 * BUCKET_VOLUME_SIZE_MAX)
#define SPOOL_UNIT           (3 * BUCKET_VOLUME_SIZE_MIN)
#define COMMAND_COMMIT_BYTES SPOOL_DEFAULT /* between two commits of a command */

enum {
    SIZE_SPOOL_MS = 1000,
    POLICY_MS = 60000,
    PAUSE_MS = 5000,          /* without an append, until a gateway no longer counts as busy */
    WAIT_INTERVALS = 10,      /* of commit_every_ms, that a busy gateway waits for a full volume ... */
    GATEWAY_WAIT_MS = 600000, /* ... but no longer than this */
    COMMAND_WAIT_MS = 3600000,
};

/* ---- sizes ---- */

/* False: it is not known. */
static bool find_free_bytes(const char *dir, uint64_t *bytes)
{
    char buffer[PATH_MAX], *path = buffer;
    struct statvfs disk;
    if (!dir || snprintf(buffer, sizeof buffer, "%s", dir) >= (int)sizeof buffer) return false;
    for (; statvfs(path, &disk) < 0; path = dirname(path))
        if (errno != ENOENT || !strcmp(path, ".") || !strcmp(path, "/")) return false;
    *bytes = (uint64_t)disk.f_bavail * disk.f_frsize;
    return disk.f_blocks != 0;
}

uint64_t spool_default_max(const char *dir, uint64_t used)
{
    uint64_t free_bytes;
    if (!find_free_bytes(dir, &free_bytes)) return SPOOL_DEFAULT;
    uint64_t share = (free_bytes + used) / 4 * 3;
    if (share >= SPOOL_DEFAULT) return SPOOL_DEFAULT;
    if (share >= SPOOL_UNIT) return share - share % SPOOL_UNIT;
    return share > BUCKET_PACK_MAX ? share : BUCKET_PACK_MAX;
}

void fill_size_spool(struct space *s)
{
    struct packs_status packs;
    if (!s->sizes_spool || s->now_ms < s->size_spool_ms) return;
    packs_status(s->packs, NULL, &packs);
    s->options.spool_max = spool_default_max(s->options.dir, packs.spool_bytes + packs.cache_bytes);
    s->size_spool_ms = s->now_ms + SIZE_SPOOL_MS;
}

uint64_t space_spool_max(const struct space *s)
{
    return s->options.spool_max;
}

static struct volume_code code_of(const struct bucket_settings *settings)
{
    return (struct volume_code){settings->features.erasure.data, settings->features.erasure.parity,
                                bucket_copies(settings)};
}

struct volume_policy fill_policy(const struct bucket_remote *remote, const struct bucket_settings *settings,
                                 uint64_t spool_max)
{
    return volume_policy_of(remote, code_of(settings), settings->features.volume_size, spool_max);
}

const struct volume_policy *bucket_volume_policy(struct bucket *b)
{
    const struct space *s = b->space;
    const struct volume_code code = code_of(&b->settings);
    struct filling *f = &b->filling;
    if (s->now_ms >= f->policy_ms || memcmp(&code, &f->code, sizeof code) != 0 ||
        f->volume_size != b->settings.features.volume_size) {
        f->policy = fill_policy(s->options.remote, &b->settings, s->options.spool_max);
        f->code = code;
        f->volume_size = b->settings.features.volume_size;
        f->policy_ms = s->now_ms + POLICY_MS;
    }
    return &f->policy;
}

static uint64_t divide_up(uint64_t a, uint64_t b)
{
    return a / b + (a % b != 0);
}

struct fill_plan fill_plan_of(const struct volume_policy *policy, uint64_t bytes)
{
    uint64_t full =
        policy->full > BUCKET_PACK_MAX ? policy->full - policy->full % BUCKET_PACK_MAX : BUCKET_PACK_MAX;
    struct fill_plan plan = {.volumes = bytes / full};
    plan.commits = 1 + plan.volumes / divide_up(COMMAND_COMMIT_BYTES - full / 8, full);
    if (bytes % full >= policy->min)
        plan.volumes++;
    else
        plan.loose_bytes = bytes % full;
    /* A commit without a volume shares the last pack. */
    plan.loose_packs =
        plan.volumes ? divide_up(plan.loose_bytes, BUCKET_PACK_MAX) : plan.loose_bytes / BUCKET_PACK_MAX;
    return plan;
}

/* ---- volumes ---- */

int fill_open(struct space *s, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    s->sizes_spool = !s->options.spool_max;
    fill_size_spool(s);
    if (space_writes(s)) packs_use_volumes(s->packs);
    for (struct bucket *b = s->buckets; b && !rc && !space_writes(s); b = b->next)
        rc = fill_show_volumes(b, error);
    return rc;
}

static int record_volumes(struct bucket *b, struct dsdn_error *error)
{
    return packs_record_volumes(b->space->packs, &b->id, moves_record_volume, b, error);
}

void space_expect_lock(struct space *s)
{
    s->expects_lock = true;
}

static struct volume_policy policy_for_needed(struct bucket *b)
{
    enum { WORTH_A_VOLUME = 256 << 10 }; /* a chunk pays rent for at least this */
    struct volume_policy policy = *bucket_volume_policy(b);
    struct packs_status packs;
    packs_status(b->space->packs, &b->id, &packs);
    if (b->space->expects_lock && packs.undeclared_bytes < policy.min) {
        policy.large = policy.small;
        policy.min = WORTH_A_VOLUME;
    }
    return policy;
}

int fill_send_needed(struct bucket *b, struct dsdn_error *error)
{
    struct packs *packs = b->space->packs;
    int rc = DSDN_OK;
    if (packs_filling(packs, &b->id).has_needs) {
        const struct volume_policy policy = policy_for_needed(b);
        rc = packs_send_needed(packs, &b->id, &policy, b->settings.enc, error);
    }
    return rc ? rc : record_volumes(b, error);
}

/* Without these rules, several buckets could fill the spool with volumes of which none is full, an abandoned
 * upload would stay for ever, and the end of an upload would wait for the previous commit. */
static void end_waits(struct bucket *b, const struct packs_filling *f)
{
    struct space *s = b->space;
    bool is_crowded =
        f->has_most && !f->is_sending && packs_waiting_bytes(s->packs, NULL) > s->options.spool_max / 2;
    bool is_abandoned = !b->unpublished && f->idle_ms >= fill_wait_ms(s);
    bool is_flushed =
        s->options.flushes && b->attempt && b->wanted > b->attempt->serial && b->wanted >= space_serial(s);
    if (is_crowded || is_abandoned || is_flushed) packs_need_all(s->packs, &b->id, is_flushed);
}

int fill_step(struct bucket *b, struct dsdn_error *error)
{
    struct packs *packs = b->space->packs;
    if (!b->settings.copies) { /* there is no such bucket any more, so they are discarded */
        packs_keep_loose(packs, &b->id, 0);
        return DSDN_OK;
    }
    int rc = DSDN_OK;
    if (packs_waiting_bytes(packs, &b->id) && packs_filling(packs, &b->id).has_news)
        rc = packs_fill(packs, &b->id, bucket_volume_policy(b), b->settings.enc, error);
    if (rc) return rc;
    if (packs_waiting_bytes(packs, &b->id)) {
        const struct packs_filling f = packs_filling(packs, &b->id);
        end_waits(b, &f);
    }
    bool is_judging = b->attempt && b->attempt->builder && !b->attempt->map; /* it may need more packs */
    return is_judging ? record_volumes(b, error) : fill_send_needed(b, error);
}

/* ---- commits ---- */

uint64_t fill_wait_ms(const struct space *s)
{
    uint64_t every = s->options.commit_every_ms;
    if (s->options.flushes) return COMMAND_WAIT_MS;
    if (every >= GATEWAY_WAIT_MS) return every;
    return WAIT_INTERVALS * every < GATEWAY_WAIT_MS ? WAIT_INTERVALS * every : GATEWAY_WAIT_MS;
}

static bool names_waiting_pack(const struct bucket *b, const struct transaction *t, struct pack_set *packs)
{
    packs->cnt = 0;
    for (uint32_t i = 0; i < t->cnt; i++)
        if (pack_set_add_value(packs, t->changes[i].key, t->changes[i].value, NULL)) return true;
    for (size_t i = 0; i < packs->cnt; i++)
        if (packs_is_waiting(b->space->packs, &b->id, packs->ids[i])) return true;
    return false;
}

/* The commit leaves out the writes that would close the next volume early, unless the first is one of them.
 */
static void limit_to_closed_volumes(const struct bucket *b, uint64_t *limit)
{
    struct pack_set packs = {0};
    for (const struct transaction *t = b->unpublished; t && !names_waiting_pack(b, t, &packs); t = t->next)
        *limit = t->header.serial;
    free(packs.ids);
}

/* Whether data arrives fast enough to fill a volume in time, or faster than the network takes it. */
static bool is_busy(struct bucket *b, const struct packs_filling *f, uint64_t age_ms)
{
    uint64_t waiting = packs_waiting_bytes(b->space->packs, &b->id);
    if (f->idle_ms >= PAUSE_MS && b->space->now_ms - b->space->starved_ms >= PAUSE_MS) return false;
    if (f->is_sending || f->filled_bytes > b->filling.committed_bytes) return true;
    return waiting && (double)waiting / (double)bucket_volume_policy(b)->full >=
                          (double)age_ms / (double)fill_wait_ms(b->space);
}

enum fill_advice fill_advise(struct bucket *b, uint64_t *limit)
{
    const struct space *s = b->space;
    const struct packs_filling f = packs_filling(s->packs, &b->id);
    uint64_t age_ms = s->now_ms - b->oldest_ms, filled = f.filled_bytes - b->filling.committed_bytes;
    if (!s->options.flushes && !is_busy(b, &f, age_ms)) return FILL_USUAL;
    bool has_enough =
        filled && (s->options.flushes ? filled >= COMMAND_COMMIT_BYTES - bucket_volume_policy(b)->full / 8
                                      : age_ms >= s->options.commit_every_ms);
    if (!has_enough && age_ms < fill_wait_ms(s)) return FILL_WAIT;
    if (filled) limit_to_closed_volumes(b, limit);
    return FILL_COMMIT;
}
