#include "products/audit/saved/files/series.h"

#include "products/audit/list.h"
#include "products/audit/saved/files/file.h"
#include "products/audit/saved/files/thinning.h"
#include "net/clock.h"

#include <assert.h>
#include <dirent.h>
#include <inttypes.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

enum {
    LISTED_MAX = 2 * SERIES_COUNT_MAX,
    STEM_CAP = 48,
    /* The batches between two snapshots have at least */
    INTERVAL_BYTES = 64 << 10, /* so many bytes, */
    LOG_PARTS = 32,            /* this part of the log so far, */
    STATE_PARTS = 2, /* and this part of the state's size, so that writing is a small part of the work */
    LAST_STATE_PARTS = 16, /* the only limit for a run's last one: fewer are faster to apply again */
    PAUSE_MS = 10000,
};

/* ---- the directory ---- */

struct listing {
    char dir[INPUT_DIR_MAX + 16];
    struct series_entry list[LISTED_MAX]; /* by rising batches */
    size_t cnt;
};

static const char *stem_of(const struct series_entry *e, char stem[STEM_CAP])
{
    (void)snprintf(stem, STEM_CAP, "%012" PRIu64 "-%" PRIu64, e->batches, e->root_every);
    return stem;
}

static const struct snapshot_files *files_of(const struct listing *l, const struct series_entry *e,
                                             struct snapshot_files *files)
{
    char stem[STEM_CAP];
    snapshot_name(files, l->dir, stem_of(e, stem));
    return files;
}

/* Returns what follows the stem, or "" if the name has none. */
static const char *parse_name(const char *name, struct series_entry *e)
{
    char stem[STEM_CAP], *rest;
    *e = (struct series_entry){.batches = strtoull(name, &rest, 10)};
    if (*rest == '-') e->root_every = strtoull(rest + 1, NULL, 10);
    const size_t len = strlen(stem_of(e, stem));
    return strncmp(name, stem, len) == 0 ? name + len : "";
}

static void locate(const struct series *s, struct listing *l)
{
    (void)snprintf(l->dir, sizeof l->dir, "%s/audited", s->dir);
    l->cnt = 0;
}

/* Release 0.3.0 kept two snapshots. */
static bool is_old_slot(const char *name)
{
    return (name[0] == '0' || name[0] == '1') &&
           (strcmp(name + 1, ".json") == 0 || strcmp(name + 1, ".checkpoint") == 0);
}

/* `tidy`: also removes what a crash or an earlier release has left. */
static void list(struct listing *l, bool tidy)
{
    DIR *dir = opendir(l->dir);
    if (!dir) return;
    for (const struct dirent *file; l->cnt < LISTED_MAX && (file = readdir(dir));) {
        const char *name = file->d_name, *ending = parse_name(name, &l->list[l->cnt]);
        if (strcmp(ending, ".checkpoint") == 0)
            l->cnt++;
        else if (tidy && strcmp(ending, ".json") != 0 && (*ending || is_old_slot(name)))
            (void)unlinkat(dirfd(dir), name, 0);
    }
    (void)closedir(dir);
    qsort(l->list, l->cnt, sizeof *l->list, list_order);
}

static void remove_entry(struct listing *l, size_t i)
{
    struct snapshot_files files;
    snapshot_remove(files_of(l, &l->list[i], &files));
    l->cnt--;
    memmove(&l->list[i], &l->list[i + 1], (l->cnt - i) * sizeof *l->list);
}

static bool measure(const struct listing *l, struct series_entry *e)
{
    struct snapshot_files files;
    struct dsdn_checkpoint_info info;
    struct stat json;
    if (stat(files_of(l, e, &files)->json, &json) != 0 ||
        dsdn_checkpoint_info(&dsdn_io_system, files.checkpoint, &info, NULL))
        return false;
    e->events = info.event_count;
    e->bytes = info.bytes + (uint64_t)json.st_size;
    return true;
}

static void thin(struct listing *l, uint64_t settled)
{
    list(l, true);
    for (size_t i = l->cnt; i-- > 0;)
        if (!measure(l, &l->list[i])) remove_entry(l, i);
    for (size_t i; (i = thinning_choose(l->list, l->cnt, settled)) < l->cnt;) remove_entry(l, i);
}

/* ---- restoring ---- */

bool series_restore(struct series *s, struct dsdn_source *log, uint64_t latest, struct range *past)
{
    struct listing l;
    locate(s, &l);
    list(&l, false);
    for (size_t i = l.cnt; i-- > 0;) {
        const struct series_entry *e = &l.list[i];
        struct dsdn_error ignored = DSDN_ERROR_INIT;
        struct snapshot_files files;
        const bool is_in_log = log->count != UINT64_MAX && e->batches > log->first;
        if (!is_in_log || e->batches > latest || e->root_every != s->rules.root_every) continue;
        if (dsdn_checkpoint_claimed_sequence(&dsdn_io_system, files_of(&l, e, &files)->checkpoint) !=
            e->batches)
            continue;
        const int rc = snapshot_restore(past, &s->rules, &files, log, &ignored);
        if (rc == DSDN_E_FORMAT) remove_entry(&l, i);
        if (rc) continue;
        s->saved_bytes = past->done.bytes;
        return true;
    }
    return false;
}

bool series_newest(const struct series *s, uint64_t latest, struct snapshot_files *files)
{
    struct listing l;
    locate(s, &l);
    list(&l, false);
    while (l.cnt && l.list[l.cnt - 1].batches > latest) l.cnt--;
    return l.cnt && files_of(&l, &l.list[l.cnt - 1], files);
}

/* ---- taking ---- */

/* A range takes the batches before it to be as large as its own. */
static uint64_t log_bytes(const struct audited *done)
{
    return done->bytes + done->bytes / audited_batches(done) * done->first;
}

static bool is_due(struct series *s, const struct audited *done, const struct dsdn_engine *engine,
                   bool is_last)
{
    const uint64_t bytes = done->bytes;
    if (bytes < s->saved_bytes) s->saved_bytes = 0; /* a rollback has made the last one useless */
    const uint64_t since = bytes - s->saved_bytes;
    if (!since) return false;
    if (is_last && done->defers) return true; /* the pass that follows the ranges starts here */
    bool wanted = is_last || (since >= INTERVAL_BYTES && since >= log_bytes(done) / LOG_PARTS);
    if (!s->lasts) { /* the directory outlives only a run that is cut short */
        if (!s->due_ms) s->due_ms = clock_ticks() + PAUSE_MS;
        wanted = wanted && !is_last && clock_ticks() >= s->due_ms;
    }
    return wanted && since > dsdn_checkpoint_least_bytes(engine) / (is_last ? LAST_STATE_PARTS : STATE_PARTS);
}

void series_offer(struct series *s, const struct audited *done, struct dsdn_engine *engine, uint64_t settled,
                  bool is_last)
{
    const struct series_entry entry = {.batches = done->next, .root_every = s->rules.root_every};
    struct snapshot_files files;
    struct listing l;
    assert(!done->first || done->defers);
    if (!is_due(s, done, engine, is_last)) return;
    locate(s, &l);
    (void)mkdir(l.dir, 0777);
    (void)files_of(&l, &entry, &files);
    if (done->defers) files.io = saved_without_syncs(); /* a range's core would be idle meanwhile */
    (void)snapshot_write(&(struct range){.done = *done}, &s->rules, engine, &files, NULL);
    thin(&l, settled);
    s->saved_bytes = done->bytes;
    s->due_ms = 0;
}

void series_adopt(struct series *s, const struct range *chain, const char *dir, uint64_t settled)
{
    struct snapshot_files from, to;
    struct listing its, ours;
    locate(&(struct series){.dir = dir}, &its);
    list(&its, false);
    locate(s, &ours);
    (void)mkdir(ours.dir, 0777);
    for (const struct series_entry *e = its.list; e < its.list + its.cnt; e++) {
        if (!is_regular(files_of(&its, e, &from)->json)) continue; /* it is still being written */
        (void)files_of(&ours, e, &to);
        to.io = saved_without_syncs();
        (void)snapshot_adopt(chain, &s->rules, &from, &to, NULL);
        snapshot_remove(&from);
    }
    thin(&ours, settled);
}
