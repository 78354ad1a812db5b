/* rounds.c: runs one round of upkeep at a time: those that a caller asks for, and otherwise those that are due. */
#include "sinks/buckets/upkeep_private.h"

enum {
    LOOK_SHARE = 36,    /* of upkeep_every_ms: between two looks for a bucket that is due, and before the first */
    IDLE_ROUNDS = 28,   /* that are left out while a bucket has nothing to expire and its head stays */
    STUCK_MS = 3600000, /* without progress, until a round that nobody waits for gives way */
    ABSENT_MS = 600000, /* without a call, until nobody counts as waiting */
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
}

static int begin_round(struct bucket *b, enum upkeep_mode mode, struct dsdn_error *error)
{
    struct rounds *r = &b->space->rounds;
    upkeep_free(r->current);
    r->progress_ms = b->space->now_ms;
    if (!(r->current = upkeep_new(b, mode))) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the upkeep of a bucket");
    r->current->hurried = r->asked && !*r->name;
    b->space->changed = true;
    dsdn_fail(&r->waits, DSDN_E_AGAIN, "checking the bucket");
    return DSDN_OK;
}

static void end_round(struct space *s, int rc)
{
    struct rounds *r = &s->rounds;
    struct bucket *b = r->current->bucket;
    b->upkeep_ms = s->now_ms;
    b->upkeep_request = r->request;
    b->upkeep_idle_at = !rc && upkeep_left_nothing(r->current) ? b->commit.generation : 0;
    if (rc)
        dsdn_fail(&b->upkeep_failure, rc, "upkeep of bucket %s: %s", b->settings.name, r->waits.message);
    else
        b->upkeep_failure.code = DSDN_OK;
    if (r->asked) add_report(&r->report, &r->current->report);
    if (r->asked && rc && !r->failure.code) r->failure = b->upkeep_failure;
    upkeep_free(r->current);
    r->current = NULL;
    r->look_ms = 0;
    s->changed = true;
}

static bool is_due(const struct bucket *b)
{
    const struct space *s = b->space;
    uint64_t every = s->options.upkeep_every_ms;
    if (!b->ours || !b->known || !b->commit.generation || bucket_check_writer(b, NULL)) return false;
    return !b->upkeep_ms || s->now_ms - b->upkeep_ms >= (b->upkeep_idle_at == b->commit.generation ? IDLE_ROUNDS * every : every);
}

static void begin_due_round(struct space *s)
{
    struct rounds *r = &s->rounds;
    struct bucket *due = NULL;
    bool first = !r->started;
    if (!s->options.upkeep_every_ms || r->asked || s->now_ms < r->look_ms || !space_log(s).live) return;
    r->started = true;
    r->look_ms = s->now_ms + s->options.upkeep_every_ms / LOOK_SHARE;
    if (first) return;
    (void)space_list(s, ignore, NULL, NULL); /* a head that cannot be read yet gets its turn later */
    for (struct bucket *b = s->buckets; b; b = b->next)
        if (is_due(b) && (!due || b->upkeep_ms < due->upkeep_ms)) due = b;
    if (due) (void)begin_round(due, UPKEEP_COMPACT, NULL);
}

void rounds_step(struct space *s)
{
    struct rounds *r = &s->rounds;
    if (r->asked && s->now_ms - r->asked_ms >= ABSENT_MS) r->asked = false;
    if (!r->current) begin_due_round(s);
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

/* *next NULL: all have had their round. */
static int find_next(struct space *s, const char *name, struct bucket **next, struct dsdn_error *error)
{
    static const struct bucket_writer nobody;
    struct bucket_id id;
    int rc;
    *next = NULL;
    if (!name) {
        if ((rc = space_list(s, ignore, NULL, error)) && rc != DSDN_E_INCOMPLETE) return rc;
        for (struct bucket *b = s->buckets; b; b = b->next)
            if (b->ours && b->commit.generation && b->upkeep_request != s->rounds.request && !memcmp(b->settings.writer.id, nobody.id, sizeof nobody.id))
                *next = b;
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
    if (!name) mode = UPKEEP_COMPACT;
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
