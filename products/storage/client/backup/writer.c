#include "products/storage/client/backup/writer.h"

#include "products/storage/client/backup/dispute.h"
#include "products/storage/client/backup/overlap.h"
#include "products/storage/client/folders/backup.h"

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

/* ---- what the home remembers ---- */

int backup_writer_open(struct backup_writer *w, struct folders *f, struct dsdn_error *error)
{
    randombytes_buf(&w->run, sizeof w->run);
    w->run |= 1; /* 0 stands for a run of release 0.4.0 */
    w->first_run = w->run;
    w->identity = backup_place_identity(w->home->dir);
    int rc = backup_home_load_runs(w->home, &w->memory, error);
    if (rc != DSDN_E_MALFORMED) return rc;
    folder_warn(f, w->home->bucket, "the home's list of runs is damaged, and begins anew");
    w->has_forgotten = true;
    return DSDN_OK;
}

void backup_writer_close(struct backup_writer *w)
{
    backup_record_free(&w->memory);
}

void backup_writer_start_again(struct backup_writer *w)
{
    w->run += 2;
}

static bool is_own_attempt(const struct backup_writer *w, uint64_t run)
{
    return run - w->first_run <= w->run - w->first_run;
}

static const char *inner_path(const char *one, const char *other)
{
    return folder_path_within(one, other) ? one : other;
}

/* Of a run that has stored more than the path, only the path counts.  An entry without a writer is that of a
 * restore into another place, and holds only for the directory that it has made. */
static int remember(struct backup_writer *w, const char *path, const struct backup_result *run,
                    uint64_t writer, uint64_t identity, struct dsdn_error *error)
{
    struct backup_result entry = {.path = strdup(inner_path(run->path, path)),
                                  .run = run->run,
                                  .writer = writer,
                                  .identity = identity,
                                  .begun_ms = run->begun_ms};
    if (!entry.path) return backup_no_memory(error);
    if (w->memory.result_cnt >= BACKUP_RESULTS_MAX) backup_record_remove(&w->memory, 0);
    return backup_record_add(&w->memory, &entry, error);
}

/* The last run of the path that this home, or the one that it is a copy of, has made or continued. */
static const struct backup_result *find_last_run(const struct backup_writer *w, const char *path)
{
    for (size_t i = w->memory.result_cnt; i--;) {
        const struct backup_result *known = &w->memory.results[i];
        if (known->writer && folder_path_within(path, known->path)) return known;
    }
    return NULL;
}

/* What a home has to do with the last run of a path. */
enum standing { STRANGER, COPY_OF_WRITER, WRITER };

/* Release 0.4.0 has kept no list, but the spool knows its own commits. */
static enum standing find_standing_in_spool(const struct backup_writer *w, const struct backup_scan *s,
                                            const struct backup_result *earlier)
{
    const uint64_t generation = w->record->version.generation;
    if (earlier->run || !generation || backup_head_has_moved(s->top, generation - 1)) return STRANGER;
    for (size_t i = 0; i < w->record->result_cnt; i++)
        if (w->record->results[i].time_ms > earlier->time_ms)
            return STRANGER; /* the record is of a later run */
    return backup_was_born_before(w->home->dir, earlier->time_ms) ? WRITER : COPY_OF_WRITER;
}

/* A neighbour with release 0.4.0 removes all numbers from the record, which leaves only the directory.
 * A bucket may come back from a spare with a run that this home has made before all that it still lists. */
static enum standing find_standing(const struct backup_writer *w, const struct backup_scan *s,
                                   const char *path, const struct backup_result *earlier)
{
    enum standing standing = STRANGER;
    uint64_t oldest_ms = UINT64_MAX;
    for (size_t i = 0; i < w->memory.result_cnt; i++) {
        const struct backup_result *known = &w->memory.results[i];
        if (!folder_path_within(path, known->path)) continue;
        if (!known->writer) {
            if (known->run == earlier->run && earlier->run &&
                known->identity == backup_place_identity(known->path))
                return WRITER;
            continue;
        }
        if (earlier->run ? known->run == earlier->run : known->identity == earlier->identity) {
            if (known->writer == w->identity) return WRITER;
            standing = COPY_OF_WRITER;
        }
        if (known->begun_ms < oldest_ms) oldest_ms = known->begun_ms;
    }
    if (standing != STRANGER) return standing;
    if (oldest_ms != UINT64_MAX && earlier->writer == w->identity && earlier->begun_ms <= oldest_ms)
        return WRITER;
    return find_standing_in_spool(w, s, earlier);
}

/* The results that a run of the path replaces, wholly or in part.  NULL begins and ends. */
static const struct backup_result *next_replaced(const struct backup_record *record, const char *path,
                                                 const struct backup_result *previous)
{
    const struct backup_result *covering = backup_record_find(record, path);
    if (covering) return backup_record_next(record, path, previous);
    for (size_t i = previous ? (size_t)(previous - record->results) + 1 : 0; i < record->result_cnt; i++)
        if (folder_path_within(record->results[i].path, path)) return &record->results[i];
    return NULL;
}

/* It keeps the replaced runs too, because this one may never reach the record. */
static int remember_run(struct backup_writer *w, const struct backup_result *result, struct dsdn_error *error)
{
    const char *path = result->path;
    int rc = DSDN_OK;
    for (size_t i = w->memory.result_cnt; i--;)
        if (folder_path_within(w->memory.results[i].path, path)) backup_record_remove(&w->memory, i);
    for (const struct backup_result *old = NULL; !rc && (old = next_replaced(w->record, path, old));)
        rc = remember(w, path, old, w->identity, old->identity, error);
    if (!rc) rc = remember(w, path, result, w->identity, result->identity, error);
    return rc ? rc : backup_home_save_runs(w->home, &w->memory, error);
}

void backup_writer_note_restore(struct folders *f, const char *bucket, uint32_t space,
                                const struct backup_record *record, const char *wanted, const char *target)
{
    const struct backup_home home = {.dir = f->home, .bucket = bucket, .space = space};
    struct backup_writer w = {.home = &home};
    struct dsdn_error why = DSDN_ERROR_INIT;
    char real[PATH_MAX], copy[BACKUP_PATH_CAP];
    if (!realpath(target, real)) return;
    const bool is_in_place = strcmp(real, wanted) == 0;
    int rc = backup_writer_open(&w, f, &why);
    for (const struct backup_result *r = NULL; !rc && (r = next_replaced(record, wanted, r));) {
        (void)snprintf(copy, sizeof copy, "%s/%s", real, inner_path(r->path, wanted) + strlen(wanted));
        if (is_in_place)
            rc = remember(&w, wanted, r, w.identity, r->identity, &why);
        else if (r->run)
            rc = remember(&w, wanted, r, 0, backup_place_identity(copy), &why);
    }
    if (!rc && w.memory.result_cnt) rc = backup_home_save_runs(&home, &w.memory, &why);
    if (rc && is_in_place)
        folder_warn(f, bucket, "the next backup will not know of this restore: %s", why.message);
    backup_writer_close(&w);
}

/* ---- judging ---- */

/* A home that is out of date proves nothing by itself, since a container's image may have one.  But of an
 * image's copies none makes two runs, whereas a server's home goes on beside its clone.  A home of release
 * 0.4.0 lists no runs, so its plan and its age have to show that it was there during the other's run. */
static bool has_forked(const struct backup_writer *w, const struct backup_result *earlier, const char *path,
                       bool is_same_place)
{
    const struct backup_result *last = find_last_run(w, path);
    const bool is_disk_copy = earlier->writer == w->identity;
    if (last)
        return is_disk_copy ||
               (!is_same_place && (last->writer == earlier->writer || last->writer == w->identity));
    return earlier->run && !w->has_forgotten && (is_disk_copy || !is_same_place) &&
           backup_paths_cover(&w->home->plan.paths, path) &&
           backup_was_born_before(w->home->dir, earlier->begun_ms);
}

/* These files may well continue the stored ones, but nothing shows that the other machine is gone. */
static void doubt_newcomer(const struct backup_writer *w, const struct backup_result *earlier,
                           const char *path, enum standing standing, struct backup_lineage *lineage)
{
    char *doubt = lineage->doubt;
    const size_t cap = sizeof lineage->doubt;
    const bool is_new_home = standing == STRANGER && !find_last_run(w, path);
    if (standing == STRANGER && has_forked(w, earlier, path, lineage->is_same_place))
        (void)snprintf(doubt, cap, "its home did not make the last backup");
    else if (lineage->is_same_place || earlier->arrival >= BACKUP_ARRIVAL_COPIED)
        return;
    else if (standing == COPY_OF_WRITER && lineage->has_unchanged && lineage->has_changed)
        (void)snprintf(doubt, cap,
                       "its home and its files are copies, as on a clone, and the files have changed");
    else if (is_new_home && earlier->arrival == BACKUP_ARRIVAL_STAYED && lineage->has_changed &&
             !lineage->has_unchanged)
        (void)snprintf(doubt, cap,
                       "its home and all its files are new, as on a server that is not restored yet");
    else if (is_new_home && w->makes_plan && *lineage->shrunk)
        (void)snprintf(doubt, cap, "its home is new, and %s is smaller than its stored copy",
                       lineage->shrunk);
}

static int judge(const struct backup_writer *w, struct backup_scan *s, const struct backup_result *earlier,
                 struct backup_lineage *lineage, struct dsdn_error *error)
{
    const char *path = inner_path(earlier->path, s->result->path);
    if (!earlier->identity) return DSDN_OK;
    const enum standing standing = find_standing(w, s, path, earlier);
    if (standing == WRITER) {
        const bool has_made_it =
            !earlier->run || (earlier->writer == w->identity && !is_own_attempt(w, earlier->run));
        s->result->arrival = has_made_it ? BACKUP_ARRIVAL_STAYED : earlier->arrival;
        return DSDN_OK;
    }
    if (standing == COPY_OF_WRITER && earlier->arrival >= BACKUP_ARRIVAL_COPIED &&
        backup_place_identity(earlier->path) != earlier->identity) {
        s->result->arrival = earlier->arrival; /* the home is handed on from night to night, as in a cache */
        return DSDN_OK;
    }
    int rc = backup_trace_lineage(s, earlier, lineage, error);
    if (rc) return rc;
    if (!*lineage->doubt) doubt_newcomer(w, earlier, path, standing, lineage);
    if (!lineage->is_same_place)
        s->result->arrival = lineage->has_unchanged ? BACKUP_ARRIVAL_COPIED : BACKUP_ARRIVAL_REMADE;
    return DSDN_OK;
}

static int dispute(struct backup_writer *w, const struct backup_scan *s, const struct backup_result *earlier,
                   const char *doubt, struct dsdn_error *error)
{
    char why[512], other[80] = "another machine";
    if (earlier->host && strcmp(earlier->host, s->result->host) == 0)
        (void)snprintf(other, sizeof other, "another with that name");
    else if (earlier->host)
        (void)snprintf(other, sizeof other, "the host %.64s", earlier->host);
    (void)snprintf(why, sizeof why, "the host %.64s seems to have replaced the files of %s, because %s",
                   s->result->host, other, doubt);
    if (s->f->options.force || s->f->options.dry_run) folder_warn(s->f, s->result->path, "%s", why);
    if (s->f->options.dry_run) return DSDN_OK;
    int rc = backup_dispute_add(s->f, s->top, w->record, s->result->path, why, error);
    return rc ? rc : backup_publish_record(s->f, s->top, w->record, NULL, error);
}

int backup_writer_claim(struct backup_writer *w, struct backup_scan *s, struct dsdn_error *error)
{
    struct backup_result *result = s->result;
    struct backup_lineage lineage = {.doubt = ""};
    char host[HOST_NAME_MAX + 1] = "";
    int rc = DSDN_OK;
    (void)gethostname(host, HOST_NAME_MAX);
    result->run = w->run;
    result->writer = w->identity;
    result->identity = backup_place_identity(result->path);
    result->host = strdup(host);
    if (!result->host) return backup_no_memory(error);
    for (const struct backup_result *old = NULL;
         !rc && !*lineage.doubt && (old = next_replaced(w->record, result->path, old));) {
        rc = judge(w, s, old, &lineage, error);
        if (!rc && *lineage.doubt) rc = dispute(w, s, old, lineage.doubt, error);
    }
    return rc || s->f->options.dry_run ? rc : remember_run(w, result, error);
}

/* Whoever has the server's key can do this, so the owner's check still asks for --accept. */
void backup_writer_settle(struct backup_writer *w, const struct backup_scan *s)
{
    if (!s->f->options.force || !backup_dispute_remove(w->record, s->result->path)) return;
    s->result->forced = true;
    w->record->settled = backup_head_generation(s->f, s->top);
}

int backup_writer_keep_earlier(const struct backup_scan *s, struct dsdn_error *error)
{
    const struct backup_result *earlier = next_replaced(s->record, s->result->path, NULL);
    struct backup_result *result = s->result;
    if (!earlier) return DSDN_OK;
    result->run = earlier->run;
    result->writer = earlier->writer;
    result->begun_ms = earlier->begun_ms;
    result->arrival = earlier->arrival;
    result->identity = earlier->identity;
    free(result->host);
    result->host = earlier->host ? strdup(earlier->host) : NULL;
    return !result->host == !earlier->host ? DSDN_OK : backup_no_memory(error);
}
