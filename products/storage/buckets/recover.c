/* recover.c: decides which seals count, and reads them. */
#include "products/storage/buckets/recover_private.h"

#include <stdlib.h>
#include <sys/param.h>

enum { SEALS_AHEAD = 8 };

struct recover_work {
    size_t at; /* the seal that is being read */
    struct bucket *sealed;
    struct seal_record record;
    bool has_record;
    struct run_cursor *places, *entries;

    struct found_seal **chosen; /* in the order of the bucket's states */
    size_t chosen_cnt, state_from;
    struct joined *joined;
    struct bucket_settings settings;
};

static void close_seal(struct recover_work *w)
{
    if (w->places) run_cursor_free(w->places);
    if (w->entries) run_cursor_free(w->entries);
    bucket_release(w->sealed);
    free(w->record.volumes.items);
    w->record = (struct seal_record){.until_ms = 0};
    w->places = w->entries = NULL;
    w->sealed = NULL;
    w->has_record = false;
}

static void forget_choice(struct recover_work *w)
{
    joined_free(w->joined);
    free((void *)w->chosen);
    w->joined = NULL;
    w->chosen = NULL;
}

void recover_free(struct recovery *r)
{
    bucket_release(r->state);
    if (r->work) {
        close_seal(r->work);
        forget_choice(r->work);
    }
    free(r->work);
    free(r->seals);
    *r = (struct recovery){.space = r->space};
}

static int open_seal(struct recovery *r, const struct found_seal *seal, struct dsdn_error *error)
{
    struct recover_work *w = r->work;
    int rc = w->sealed ? DSDN_OK : space_visit_sealed(r->space, &r->id, seal->row.root, &w->sealed, error);
    if (!rc && !w->has_record) rc = seal_record_read(w->sealed, &w->record, error);
    w->has_record = !rc;
    return rc;
}

static void fetch_ahead(struct recovery *r, const struct found_seal *seal)
{
    struct bucket *sealed;
    if (!space_visit_sealed(r->space, &r->id, seal->row.root, &sealed, NULL)) bucket_release(sealed);
}

/* Returns the failures that are not the seal's fault. */
static int end_seal(struct recovery *r, struct found_seal *seal, int rc, const struct dsdn_error *why,
                    struct dsdn_error *error)
{
    if (rc == DSDN_E_AGAIN || rc == DSDN_E_NO_MEMORY) return dsdn_fail(error, rc, "%s", why->message);
    if (rc) dsdn_fail(&seal->fault, rc == DSDN_E_INCOMPLETE ? DSDN_E_IO : rc, "%s", why->message);
    close_seal(r->work);
    return DSDN_OK;
}

/* ---- listing ---- */

static int find_seals(struct recovery *r, struct dsdn_error *error)
{
    struct seal_rows rows = {0};
    int rc = seal_rows_list(r->space->options.remote, &r->id, &rows, error);
    if (!rc &&
        (!(r->seals = calloc(rows.cnt + 1, sizeof *r->seals)) || !(r->work = calloc(1, sizeof *r->work))))
        rc = seal_fail_memory(error);
    for (size_t i = rows.cnt; !rc && i--;)
        if (rows.items[i].declared_ms >= r->before_ms)
            r->later_cnt++;
        else if (rows.items[i].declared_ms >= r->from_ms)
            r->seals[r->seal_cnt++].row = rows.items[i];
    free(rows.items);
    return rc;
}

static bool has_all_volumes(const struct recover_work *w)
{
    struct remote_volume row;
    for (size_t i = 0; i < w->record.volumes.cnt; i++)
        if (!sealed_volume_is_there(w->sealed, &w->record.volumes.items[i], &row)) return false;
    return true;
}

/* Anyone with the key can lock a seal that its writer had given up, or whose time was over. */
static int judge_seal(struct recovery *r, struct found_seal *seal, struct dsdn_error *error)
{
    const struct recover_work *w = r->work;
    int rc = open_seal(r, seal, error);
    if (rc) return rc;
    memcpy(seal->snapshot, w->record.snapshot, sizeof seal->snapshot);
    seal->created_ms = w->sealed->commit.settings.created_ms;
    seal->until_ms = w->record.until_ms;
    seal->generation = w->sealed->commit.generation;
    if (w->record.until_ms <= space_log(r->space).time_ms && seal->row.locked_ms > w->record.until_ms)
        return dsdn_fail(error, DSDN_E_MALFORMED, "its retention has ended, and it was locked again");
    if (!seal_record_holds(w->sealed, &w->record) || (*seal->snapshot && !has_all_volumes(w)))
        return dsdn_fail(error, DSDN_E_MALFORMED, "its volumes are not locked");
    return DSDN_OK;
}

int recover_list(struct recovery *r, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    int rc = r->work ? DSDN_OK : find_seals(r, error);
    if (rc) return rc;
    struct recover_work *w = r->work;
    while (w->at < r->seal_cnt &&
           !(rc = end_seal(r, &r->seals[w->at], judge_seal(r, &r->seals[w->at], &why), &why, error)))
        w->at++;
    for (size_t i = w->at + 1; i < MIN(r->seal_cnt, w->at + SEALS_AHEAD); i++) fetch_ahead(r, &r->seals[i]);
    return rc;
}

/* ---- choosing ---- */

/* A snapshot may be sealed after versions that are newer than it. */
static int compare_states(const void *left, const void *right)
{
    const struct found_seal *a = *(struct found_seal *const *)left, *b = *(struct found_seal *const *)right;
    if (a->created_ms != b->created_ms) return a->created_ms < b->created_ms ? -1 : 1;
    if (a->generation != b->generation) return a->generation < b->generation ? -1 : 1;
    if (!*a->snapshot != !*b->snapshot) return *a->snapshot ? 1 : -1;
    return (a > b) - (a < b);
}

const struct found_seal *recover_find(const struct recovery *r, const char *snapshot)
{
    struct found_seal *found = NULL;
    for (size_t i = 0; i < r->seal_cnt; i++) {
        struct found_seal *seal = &r->seals[i];
        if (seal->fault.code || strcmp(seal->snapshot, snapshot) != 0) continue;
        if (!found || compare_states((const void *)&seal, (const void *)&found) > 0) found = seal;
    }
    return found;
}

static int choose(struct recovery *r, const struct recover_options *options, struct dsdn_error *error)
{
    struct recover_work *w = r->work;
    w->chosen = (struct found_seal **)calloc(r->seal_cnt + 1, sizeof *w->chosen);
    w->joined = joined_new(options->all_versions);
    if (!w->chosen || !w->joined) return seal_fail_memory(error);
    w->chosen_cnt = w->state_from = 0;
    for (struct found_seal *seal = r->seals; seal < r->seals + r->seal_cnt; seal++)
        if (!seal->fault.code && (!options->snapshot || !strcmp(seal->snapshot, options->snapshot)))
            w->chosen[w->chosen_cnt++] = seal;
    if (!w->chosen_cnt)
        return options->snapshot
                   ? dsdn_fail(error, DSDN_E_NOT_FOUND, "the log holds no snapshot %s from before that time",
                               options->snapshot)
                   : dsdn_fail(error, DSDN_E_NOT_FOUND, "the log holds no usable seal from before that time");
    qsort((void *)w->chosen, w->chosen_cnt, sizeof *w->chosen, compare_states);
    for (size_t i = 0; i < w->chosen_cnt; i++)
        if (*w->chosen[i]->snapshot) w->state_from = i;
    r->base = *w->chosen[w->state_from]->snapshot ? w->chosen[w->state_from] : NULL;
    r->newest = NULL;
    const struct found_seal *first = w->chosen[0];
    r->may_lack_old = !r->base && first->created_ms + first->until_ms <
                                      space_log(r->space).time_ms + first->row.declared_ms;
    w->at = options->all_versions ? 0 : w->state_from;
    return DSDN_OK;
}

/* ---- reading ---- */

/* Anyone with the key can declare an unlocked volume again, with the same hashes and a single copy. */
static uint64_t rank_of(const struct found_seal *seal, const struct remote_volume *row)
{
    if (row->declared_ms > seal->row.declared_ms || row->live < volume_data_cnt(row->code)) return UINT64_MAX;
    return row->locked_ms ? seal->row.declared_ms : UINT64_MAX - 1;
}

/* The number of a volume whose lock has ended may have been given to other bytes. */
static int join_places(struct recovery *r, const struct found_seal *seal, struct dsdn_error *error)
{
    struct recover_work *w = r->work;
    struct remote_volume row;
    struct map_entry entry;
    int rc;
    while (!(rc = map_cursor_next(w->places, &entry, error))) {
        const struct sealed_volume *volume = sealed_volumes_find(&w->record.volumes, entry.place.volume);
        if (!volume || !sealed_volume_is_there(w->sealed, volume, &row)) continue;
        if ((rc = joined_add_place(w->joined, &entry, rank_of(seal, &row), error))) return rc;
    }
    return rc == DSDN_E_NOT_FOUND ? DSDN_OK : rc;
}

static int join_entries(struct recovery *r, const struct found_seal *seal, struct dsdn_error *error)
{
    struct recover_work *w = r->work;
    struct dsdn_view key, value;
    for (uint32_t i = 0; i < SEAL_STEP_ENTRIES; i++) {
        int rc = run_cursor_peek(w->entries, &key, &value, error);
        if (rc) return rc == DSDN_E_NOT_FOUND ? DSDN_OK : rc;
        if ((rc = joined_add_entry(w->joined, key, value, w->at < w->state_from, error))) return rc;
        run_cursor_skip(w->entries);
    }
    return space_yield(r->space, *seal->snapshot ? "reading a snapshot" : "reading a seal", error);
}

static int join_seal(struct recovery *r, const struct found_seal *seal, struct dsdn_error *error)
{
    struct recover_work *w = r->work;
    int rc = open_seal(r, seal, error);
    if (rc) return rc;
    if (!w->entries) {
        const struct run_source source = bucket_source(w->sealed);
        w->places = map_cursor_new(w->sealed, &w->sealed->commit);
        w->entries = run_cursor_new(&source, w->sealed->commit.runs, w->sealed->commit.run_cnt);
        if (!w->places || !w->entries) return seal_fail_memory(error);
    }
    if ((rc = join_places(r, seal, error)) || (rc = join_entries(r, seal, error))) return rc;
    w->settings = w->sealed->commit.settings;
    r->newest = seal;
    return DSDN_OK;
}

int recover_open(struct recovery *r, const struct recover_options *options, struct dsdn_error *error)
{
    struct recover_work *w = r->work;
    struct dsdn_error why = DSDN_ERROR_INIT;
    int rc = w->chosen ? DSDN_OK : choose(r, options, error);
    if (rc) return rc;
    if (r->base == w->chosen[w->chosen_cnt - 1] && !options->all_versions) {
        r->newest = r->base;
        return space_visit_sealed(r->space, &r->id, r->base->row.root, &r->state, error);
    }
    for (; w->at < w->chosen_cnt; w->at++) {
        struct found_seal *seal = w->chosen[w->at];
        if (w->at + SEALS_AHEAD < w->chosen_cnt) fetch_ahead(r, w->chosen[w->at + SEALS_AHEAD]);
        if ((rc = end_seal(r, seal, join_seal(r, seal, &why), &why, error))) return rc;
        joined_end_seal(w->joined, !seal->fault.code);
    }
    if (r->newest && !(r->base && r->base->fault.code)) return joined_open(w->joined, &w->settings, r, error);
    forget_choice(w);
    return space_yield(r->space, "reading earlier seals", error);
}

int recover_name(struct space *s, const struct bucket_id *id, const uint8_t root[32],
                 char name[BUCKET_NAME_MAX + 1], struct dsdn_error *error)
{
    uint8_t tail[BUCKET_COMMIT_MAX], containers[2][32];
    struct bucket_commit commit;
    struct bucket_id named;
    uint32_t size;
    if (!packs_size(s->packs, id, bucket_root_pack(root), &size))
        return dsdn_fail(error, DSDN_E_MALFORMED, "the seal has no commit");
    const struct bucket_span span = {bucket_root_pack(root), size - MIN(size, BUCKET_COMMIT_MAX),
                                     MIN(size, BUCKET_COMMIT_MAX)};
    int rc = packs_read(s->packs, id, span, 0, tail, error);
    if (rc || (rc = bucket_commit_open_any((struct dsdn_view){tail, span.len}, root, s->options.key, &commit,
                                           error)))
        return rc;
    bucket_id_of(s->options.key, commit.settings.name, &named);
    bucket_container_name(id, 0, containers[0]);
    bucket_container_name(&named, 0, containers[1]);
    if (!dsdn_equal32(containers[0], containers[1]))
        return dsdn_fail(error, DSDN_E_MALFORMED, "the seal is of another bucket");
    memcpy(name, commit.settings.name, sizeof commit.settings.name);
    return DSDN_OK;
}
