/* rounds.c: runs one round of upkeep at a time: those that a caller asks for, and otherwise those that are due. */
#include "products/storage/buckets/upkeep_private.h"

#include "log/chunk_tree.h"
#include "products/storage/buckets/lifecycle.h"
#include "products/storage/buckets/loss.h"

#include <sys/param.h>

enum {
    LOOK_SHARE = 36,    /* of upkeep_every_ms: between two looks for a bucket that is due, and before the first */
    IDLE_ROUNDS = 28,   /* that are left out while a bucket has nothing to expire and its head stays */
    STUCK_MS = 3600000, /* without progress, until a round that nobody waits for gives way */
    ABSENT_MS = 600000, /* without a call, until nobody counts as waiting */
    BEHIND_SHARE = 6,   /* of upkeep_every_ms: until the next round, after one has used up its budget */

    /* A round downloads a leaf for each kept commit.  If that has a price, it rests for the shortest of these. */
    COMMIT_REST_MS = 10000,
    RENT_SHARE = 20, /* until the bucket's rent has been so many times that price */
    REST_DAYS = 5,   /* or one, with lifecycle rules */

    /* A round that only merges still lists the bucket's chunks and reads its map. */
    MERGE_LOOK_MS = 1000,
    MERGE_REST_MS = 10000, /* after one, plus a millisecond for each pack in the map ... */
    VOLUME_REST_MS = 100,  /* ... and this for each volume, and each loose pack that stays */
    FAILED_REST_MS = 900000,
    WANTING_MIN = 4,
    COMMAND_COMMITS = 8,       /* between two of them in commands ... */
    COMMAND_MAP_MAX = 1 << 17, /* ... unless the map has more packs */
    COMMAND_SHARE = 3,         /* a command copies so many bytes for each that it has stored, plus ... */
    COMMAND_BUDGET = 16,       /* ... so many times the least size of a new volume: 1 GiB */
    GATEWAY_BUDGET = 1024,     /* likewise for a round: 64 GiB */
};

static void ignore(void *self, struct bucket *b)
{
    (void)self, (void)b;
}

static void add_report(struct upkeep_report *sum, const struct upkeep_report *r)
{
    sum->deleted_packs += r->deleted_packs;
    sum->deleted_bytes += r->deleted_bytes;
    sum->rewritten_packs += r->rewritten_packs;
    sum->moved_bytes += r->moved_bytes;
    sum->expired_uploads += r->expired_uploads;
    sum->spared_packs += r->spared_packs;
    sum->spared_bytes += r->spared_bytes;
    sum->snapshot_bytes += r->snapshot_bytes;
    sum->deleted_volumes += r->deleted_volumes;
    sum->merged_packs += r->merged_packs;
    sum->merged_bytes += r->merged_bytes;
    sum->merged_volumes += r->merged_volumes;
    sum->replaced_bytes += r->replaced_bytes;
    sum->deferred_bytes += r->deferred_bytes;
    sum->expired_objects += r->expired_objects;
    sum->locked_bytes += r->locked_bytes;
    sum->planned_bytes += r->planned_bytes;
}

static uint64_t stored_bytes(const struct bucket *b)
{
    struct packs_status packs;
    packs_status(b->space->packs, &b->id, &packs);
    return packs.stored_bytes;
}

static uint64_t chunks_written(const struct bucket *b)
{
    return b->commit.generation + stored_bytes(b) / BUCKET_PACK_MAX;
}

static uint64_t budget_of(struct bucket *b, bool of_command)
{
    uint64_t unit = bucket_volume_policy(b)->min;
    return of_command ? COMMAND_BUDGET * unit + COMMAND_SHARE * stored_bytes(b) : GATEWAY_BUDGET * unit;
}

static int begin_round(struct bucket *b, enum upkeep_mode mode, struct dsdn_error *error)
{
    struct rounds *r = &b->space->rounds;
    upkeep_free(r->current);
    r->progress_ms = b->space->now_ms;
    if (!(r->current = upkeep_new(b, mode))) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the upkeep of a bucket");
    r->current->hurried = r->asked && !*r->name;
    r->current->by_name = r->asked && *r->name;
    r->current->budget = budget_of(b, r->current->hurried);
    b->merging.written = chunks_written(b);
    if (mode != UPKEEP_MERGE) b->merging.checked.cnt = 0;
    b->space->changed = true;
    dsdn_fail(&r->waits, DSDN_E_AGAIN, "checking the bucket");
    return DSDN_OK;
}

static void schedule_merge(const struct upkeep *u, bool failed)
{
    struct bucket *b = u->bucket;
    uint64_t size_ms = survey_entry_cnt(b->commit.map, b->commit.map_cnt) + (u->survey ? (u->survey->volume_cnt + u->survey->lasting_cnt) * VOLUME_REST_MS : 0);
    b->merging.rest_ms = b->space->now_ms + size_ms + (failed ? FAILED_REST_MS : MERGE_REST_MS);
    b->merging.pending = u->report.replaced_bytes || failed;
}

static uint64_t rest_for_history(const struct upkeep *u)
{
    const struct bucket_survey *v = u->survey;
    const double price = v && v->policy.full ? survey_read_price(v, u->commit_cnt * DSDN_LEAF_BYTES) : 0;
    if (price <= 0) return 0;
    uint64_t bytes = 0, days = expiry_has_rules(u->expiry) ? 1 : REST_DAYS;
    for (size_t i = 0; i < v->volume_cnt; i++) bytes += v->volumes[i].size;
    const uint64_t most_ms = MIN(u->commit_cnt * COMMIT_REST_MS, days * UPKEEP_DAY_MS);
    const double rent_per_ms = survey_rent_in_volume(v, bytes) / UPKEEP_DAY_MS;
    return rent_per_ms * (double)most_ms > RENT_SHARE * price ? (uint64_t)(RENT_SHARE * price / rent_per_ms) : most_ms;
}

static void end_round(struct space *s, int rc)
{
    struct rounds *r = &s->rounds;
    struct bucket *b = r->current->bucket;
    bool is_full = r->current->mode != UPKEEP_MERGE;
    b->upkeep_request = r->request;
    schedule_merge(r->current, rc != DSDN_OK);
    if (is_full) {
        b->upkeep_ms = s->now_ms;
        b->upkeep_idle_at = !rc && upkeep_left_nothing(r->current) ? b->commit.generation : 0;
        b->merging.behind = r->current->report.deferred_bytes != 0;
        b->merging.full_failed = rc != DSDN_OK;
        const uint64_t rest_ms = rc || b->merging.behind ? 0 : rest_for_history(r->current);
        if (rest_ms > s->options.upkeep_every_ms) b->upkeep_ms += rest_ms - s->options.upkeep_every_ms; /* as if it had ended later */
    }
    if (rc)
        dsdn_fail(&b->upkeep_failure, rc, "upkeep of bucket %s: %s", b->settings.name, r->waits.message);
    else if (!b->merging.full_failed)
        b->upkeep_failure.code = DSDN_OK;
    if (r->asked) add_report(&r->report, &r->current->report);
    if (r->asked && rc && !r->failure.code) r->failure = b->upkeep_failure;
    upkeep_free(r->current);
    r->current = NULL;
    if (is_full) r->look_ms = 0;
    s->changed = true;
}

static bool is_due(const struct bucket *b)
{
    const struct space *s = b->space;
    uint64_t every = s->options.upkeep_every_ms / (b->merging.behind ? BEHIND_SHARE : 1);
    if (!b->ours || !b->known || !b->commit.generation || bucket_check_writer(b, NULL)) return false;
    return !b->upkeep_ms || s->now_ms >= b->upkeep_ms + (b->upkeep_idle_at == b->commit.generation ? IDLE_ROUNDS * every : every);
}

/* Listing the heads takes all objects of the space.  A head that cannot be read yet gets its turn later. */
static void follow_heads(struct space *s, uint64_t last_look_ms)
{
    const uint64_t every = s->options.upkeep_every_ms;
    if (!s->listed || last_look_ms / every != s->now_ms / every) (void)space_list(s, ignore, NULL, NULL);
    for (struct bucket *b = s->buckets; b; b = b->next)
        if (b->ours) (void)bucket_follow(b, NULL);
}

static void begin_due_round(struct space *s)
{
    struct rounds *r = &s->rounds;
    struct bucket *due = NULL;
    bool first = !r->started;
    if (!s->options.upkeep_every_ms || r->asked || s->now_ms < r->look_ms || !space_log(s).live || space_check_protocol(s, NULL)) return;
    r->started = true;
    const uint64_t pause_ms = s->options.upkeep_every_ms / LOOK_SHARE, last_look_ms = r->look_ms ? r->look_ms - pause_ms : s->now_ms;
    r->look_ms = s->now_ms + pause_ms;
    if (first) return;
    follow_heads(s, last_look_ms);
    for (struct bucket *b = s->buckets; b; b = b->next)
        if (is_due(b) && (!due || b->upkeep_ms < due->upkeep_ms)) due = b;
    if (due) (void)begin_round(due, UPKEEP_COMPACT, NULL);
}

static bool is_merge_due(const struct bucket *b, const struct remote_log *log)
{
    const struct merging *m = &b->merging;
    struct remote_volume newest;
    if (!b->ours || !b->known || !b->commit.generation || b->space->now_ms < m->rest_ms || bucket_check_writer(b, NULL)) return false;
    if (stored_bytes(b) && chunks_written(b) >= m->written + MAX(m->wanting, WANTING_MIN)) return true;
    if (!m->pending) return false;
    return log->settled >= m->seen_in || (m->newest && !(merge_find_volume(b, m->newest, &newest) && volume_has_enough(&newest)));
}

static void begin_due_merge(struct space *s)
{
    struct rounds *r = &s->rounds;
    struct bucket *due = NULL;
    if (!s->options.upkeep_every_ms || r->asked || s->now_ms < r->merge_look_ms || space_check_protocol(s, NULL)) return;
    const struct remote_log log = space_log(s);
    r->merge_look_ms = s->now_ms + MERGE_LOOK_MS;
    for (struct bucket *b = s->buckets; b && !remote_has_outage(&log); b = b->next)
        if (is_merge_due(b, &log) && (!due || b->merging.rest_ms < due->merging.rest_ms)) due = b;
    if (due) (void)begin_round(due, UPKEEP_MERGE, NULL);
}

void rounds_step(struct space *s)
{
    struct rounds *r = &s->rounds;
    if (r->asked && s->now_ms - r->asked_ms >= ABSENT_MS) r->asked = false;
    if (!r->current) begin_due_round(s);
    if (!r->current) begin_due_merge(s);
    if (!r->current) return;
    uint64_t work = s->upkeep_work;
    int rc = upkeep_advance(r->current, &r->waits);
    if (work != s->upkeep_work) r->progress_ms = s->now_ms;
    if (rc == DSDN_E_AGAIN && (r->asked || s->now_ms - r->progress_ms < STUCK_MS)) return;
    end_round(s, rc == DSDN_E_AGAIN ? DSDN_E_IO : rc);
}

void space_upkeep_cancel(struct space *s)
{
    upkeep_free(s->rounds.current);
    s->rounds.current = NULL;
    s->rounds.asked = false;
}

static bool is_for_commands(const struct bucket *b, enum upkeep_mode mode)
{
    static const struct bucket_writer nobody;
    const struct bucket_commit *c = &b->commit;
    if (!b->ours || !c->generation || memcmp(b->settings.writer.id, nobody.id, sizeof nobody.id) != 0) return false;
    if (bucket_is_set_aside(b)) return false;
    if (mode != UPKEEP_MERGE) return true;
    if (!stored_bytes(b) || survey_entry_cnt(c->map, c->map_cnt) > COMMAND_MAP_MAX) return false;
    return c->generation >= COMMAND_COMMITS && c->generation % COMMAND_COMMITS < b->space->commits;
}

bool space_wants_merge(const struct space *s)
{
    for (const struct bucket *b = s->buckets; b; b = b->next)
        if (is_for_commands(b, UPKEEP_MERGE)) return true;
    return false;
}

/* *next NULL: all have had their round. */
static int find_next(struct space *s, const char *name, struct bucket **next, struct dsdn_error *error)
{
    struct bucket_id id;
    int rc;
    *next = NULL;
    if (!name) {
        if (s->rounds.mode != UPKEEP_MERGE && (rc = space_list(s, ignore, NULL, error)) && rc != DSDN_E_INCOMPLETE) return rc;
        for (struct bucket *b = s->buckets; b; b = b->next)
            if (b->upkeep_request != s->rounds.request && is_for_commands(b, s->rounds.mode)) *next = b;
        return DSDN_OK;
    }
    bucket_id_of(s->options.key, name, &id);
    struct bucket *b = space_bucket(s, &id, NULL);
    if (!b) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a bucket");
    if ((rc = bucket_follow(b, error))) return rc;
    if (!b->commit.generation && !b->first) return dsdn_fail(error, DSDN_E_NOT_FOUND, "there is no bucket named %s", name);
    if (b->upkeep_request != s->rounds.request) *next = b;
    return DSDN_OK;
}

int space_upkeep(struct space *s, const char *name, enum upkeep_mode mode, struct upkeep_report *report, struct dsdn_error *error)
{
    struct rounds *r = &s->rounds;
    struct bucket *next = NULL;
    int rc = name ? bucket_name_check(name, error) : DSDN_OK;
    if (rc) return rc;
    if (!space_writes(s)) return dsdn_fail(error, DSDN_E_LOCKED, "the buckets are only open for reading");
    if ((rc = space_check_protocol(s, error))) return rc;
    if (!name && mode != UPKEEP_MERGE) mode = UPKEEP_COMPACT;
    if (r->asked && (r->mode != mode || strcmp(r->name, name ? name : "") != 0)) {
        if (r->current) return dsdn_fail(error, DSDN_E_LOCKED, "bucket %s is being compacted or purged", r->current->bucket->settings.name);
        r->asked = false; /* nobody has come for its result */
    }
    if (!r->asked) {
        space_upkeep_cancel(s);
        r->asked = true;
        r->request++;
        r->mode = mode;
        r->report = (struct upkeep_report){0};
        r->failure.code = DSDN_OK;
        memcpy(r->name, name ? name : "", name ? strlen(name) + 1 : 1);
    }
    r->asked_ms = s->now_ms;
    if (!r->current && !(rc = find_next(s, name, &next, error)) && next) rc = begin_round(next, mode, error);
    if (rc == DSDN_E_AGAIN) return rc;
    if (r->current) return dsdn_fail(error, DSDN_E_AGAIN, "%s", r->waits.message);
    r->asked = false;
    *report = r->report;
    if (!rc && r->failure.code && error) *error = r->failure;
    return rc ? rc : r->failure.code;
}
