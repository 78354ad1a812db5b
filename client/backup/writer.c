#include "client/backup/writer.h"

#include "client/backup/dispute.h"
#include "client/backup/overlap.h"
#include "client/folders/backup.h"

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

/* ---- what the home remembers ---- */

int backup_writer_open(struct backup_writer *w, struct folders *f, struct dsdn_error *error)
{
    randombytes_buf(&w->run, sizeof w->run);
    w->run |= 1; /* 0 stands for a run of release 0.4.0 */
    w->identity = backup_place_identity(w->home->dir);
    int rc = backup_home_load_runs(w->home, &w->memory, error);
    if (rc != DSDN_E_MALFORMED) return rc;
    folder_warn(f, w->home->bucket, "the home's list of runs is damaged, and begins anew");
    return DSDN_OK;
}

void backup_writer_close(struct backup_writer *w)
{
    backup_record_free(&w->memory);
}

static const char *inner_path(const char *one, const char *other)
{
    return folder_path_within(one, other) ? one : other;
}

/* Of a run that has stored more than the path, only the path counts. */
static int remember(struct backup_writer *w, const char *path, const struct backup_result *run,
                    struct dsdn_error *error)
{
    if (!run->run) return DSDN_OK;
    struct backup_result entry = {.path = strdup(inner_path(run->path, path)),
                                  .run = run->run,
                                  .writer = w->identity,
                                  .begun_ms = run->begun_ms};
    if (!entry.path) return backup_no_memory(error);
    if (w->memory.result_cnt >= BACKUP_RESULTS_MAX) backup_record_remove(&w->memory, 0);
    return backup_record_add(&w->memory, &entry, error);
}

/* A bucket may come back from a spare with a run that this home has made before all that it still lists. */
static bool remembers(const struct backup_writer *w, const char *path, const struct backup_result *earlier)
{
    uint64_t oldest_ms = UINT64_MAX;
    for (size_t i = 0; earlier->run && i < w->memory.result_cnt; i++) {
        const struct backup_result *known = &w->memory.results[i];
        if (!folder_path_within(path, known->path)) continue;
        if (known->run == earlier->run) return true;
        if (known->begun_ms < oldest_ms) oldest_ms = known->begun_ms;
    }
    return oldest_ms != UINT64_MAX && earlier->writer == w->identity && earlier->begun_ms <= oldest_ms;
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
        rc = remember(w, path, old, error);
    if (!rc) rc = remember(w, path, result, error);
    return rc ? rc : backup_home_save_runs(w->home, &w->memory, error);
}

void backup_writer_note_restore(struct folders *f, const char *bucket, uint32_t space,
                                const struct backup_record *record, const char *wanted, const char *target)
{
    const struct backup_home home = {.dir = f->home, .bucket = bucket, .space = space};
    struct backup_writer w = {.home = &home};
    struct dsdn_error why = DSDN_ERROR_INIT;
    char real[PATH_MAX];
    if (!realpath(target, real) || strcmp(real, wanted) != 0) return;
    int rc = backup_writer_open(&w, f, &why);
    for (const struct backup_result *r = NULL; !rc && (r = next_replaced(record, wanted, r));)
        rc = remember(&w, wanted, r, &why);
    if (!rc && w.memory.result_cnt) rc = backup_home_save_runs(&home, &w.memory, &why);
    if (rc) folder_warn(f, bucket, "the next backup will not know of this restore: %s", why.message);
    backup_writer_close(&w);
}

/* ---- judging ---- */

/* A home that is out of date proves nothing by itself, since a container's image may have one.  But of an
 * image's copies none makes two runs, whereas a server's home goes on beside its clone. */
static bool has_forked(const struct backup_writer *w, const struct backup_result *earlier, const char *path,
                       bool is_same_place)
{
    const struct backup_result *last = backup_record_find(&w->memory, path);
    if (!last || !earlier->run) return false;
    if (earlier->writer == w->identity) return true; /* a copy of the whole disk has made that run */
    return !is_same_place && (last->writer == earlier->writer || last->writer == w->identity);
}

static int judge(const struct backup_writer *w, struct backup_scan *s, const struct backup_result *earlier,
                 struct backup_lineage *lineage, struct dsdn_error *error)
{
    const char *path = inner_path(earlier->path, s->result->path);
    if (remembers(w, path, earlier) || !earlier->identity) return DSDN_OK;
    int rc = backup_trace_lineage(s, earlier, lineage, error);
    if (!rc && !*lineage->doubt && has_forked(w, earlier, path, lineage->is_same_place))
        (void)snprintf(lineage->doubt, sizeof lineage->doubt,
                       "this home did not make the last backup, so it may be a copy, or have one");
    return rc;
}

static int dispute(struct backup_writer *w, const struct backup_scan *s, const struct backup_result *earlier,
                   const char *doubt, struct dsdn_error *error)
{
    char why[512];
    (void)snprintf(why, sizeof why, "the host %.64s has replaced the files of %.64s, and found that %s",
                   s->result->host, earlier->host ? earlier->host : "another", doubt);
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
    result->identity = earlier->identity;
    free(result->host);
    result->host = earlier->host ? strdup(earlier->host) : NULL;
    return !result->host == !earlier->host ? DSDN_OK : backup_no_memory(error);
}
