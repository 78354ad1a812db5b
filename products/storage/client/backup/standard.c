#include "products/storage/client/backup/standard.h"

#include "products/storage/client/backup/containers.h"
#include "products/storage/client/backup/patterns.h"
#include "products/storage/client/folders/backup.h"
#include "products/storage/client/folders/meter.h"
#include "log/array.h"
#include "roles/amount.h"
#include "roles/duties/tier.h"
#include "views/reports/report.h"

#include <assert.h>
#include <inttypes.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>

enum {
    RENT_DEFAULT_DAYS = 30,
    FEW_FILES = 4, /* of fewer, half is one */
};

void standard_free(struct backup_standard *s)
{
    for (size_t i = 0; i < s->folder_cnt; i++) free(s->folders[i].path);
    free(s->folders);
    free(s->patterns.items);
    free(s->omissions.items);
    *s = (struct backup_standard){0};
}

/* ---- marks ---- */

static uint32_t mark_of(const struct backup_standard *s, const char *path, uint64_t digest)
{
    uint8_t input[crypto_shorthash_BYTES + sizeof digest], hash[crypto_shorthash_BYTES];
    crypto_shorthash(input, (const uint8_t *)path, strlen(path), s->key);
    dsdn_store64(input + crypto_shorthash_BYTES, digest);
    crypto_shorthash(hash, input, sizeof input, s->key);
    return dsdn_load32(hash);
}

static int compare_marks(const void *left, const void *right)
{
    const uint32_t a = *(const uint32_t *)left, b = *(const uint32_t *)right;
    return (a > b) - (a < b);
}

static bool has_mark(const struct standard_marks *marks, uint32_t mark)
{
    return marks->cnt && bsearch(&mark, marks->items, marks->cnt, sizeof mark, compare_marks);
}

static void add_mark(struct backup_standard *s, struct standard_marks *marks, uint32_t mark)
{
    if (has_mark(marks, mark)) return;
    size_t at = marks->cnt;
    while (at && marks->items[at - 1] > mark) at--;
    s->failed |= !ARRAY_INSERT(marks->items, marks->cnt, marks->cap, at, mark);
}

/* ---- terms ---- */

static void read_terms(const struct backup_practice *p, uint64_t terms[TERM_CNT])
{
    terms[TERM_LOCK_S] = p->plan->lock_s;
    terms[TERM_KEEP_S] = p->plan->keep_ms / 1000;
    terms[TERM_RENT_S] =
        dsdn_capped_mul(p->plan->days ? p->plan->days : RENT_DEFAULT_DAYS, BACKUP_DAY_MS / 1000);
    terms[TERM_COPIES] = bucket_copies(p->settings);
    terms[TERM_TIER] = p->settings->features.tier;
}

static void raise_terms(struct backup_standard *s, const struct backup_practice *p)
{
    uint64_t terms[TERM_CNT];
    read_terms(p, terms);
    for (size_t i = 0; i < TERM_CNT; i++) {
        s->has_changed |= terms[i] > s->terms[i];
        s->terms[i] = MAX(s->terms[i], terms[i]);
    }
}

static const char *term_text(size_t term, uint64_t value, char text[REPORT_DURATION_LEN])
{
    if (!value) return "none";
    if (term == TERM_TIER) return value < TIER_END ? tier_terms[value].name : "unknown";
    if (term != TERM_COPIES) return report_duration(NULL, dsdn_capped_mul(value, 1000), text);
    (void)snprintf(text, REPORT_DURATION_LEN, "%" PRIu64, value - 1);
    return text;
}

static void compare_terms(const struct backup_standard *s, const struct backup_practice *p,
                          struct word_list *found)
{
    static const char *const names[TERM_CNT] = {"the lock", "the retention", "the prepaid rent",
                                                "the number of nodes that may fail", "the tier"};
    char before[REPORT_DURATION_LEN], after[REPORT_DURATION_LEN];
    uint64_t terms[TERM_CNT];
    read_terms(p, terms);
    for (size_t i = 0; i < TERM_CNT; i++)
        if (terms[i] < s->terms[i])
            word_list_add(found, "%s has fallen from %s to %s", names[i], term_text(i, s->terms[i], before),
                          term_text(i, terms[i], after));
}

/* ---- patterns ---- */

struct allowing {
    struct backup_standard *standard;
    struct standard_marks allowed;
    bool allows_new;
};

static void allow_pattern(void *self, struct dsdn_line pattern, uint64_t digest)
{
    struct allowing *x = self;
    uint32_t mark = mark_of(x->standard, "", digest);
    (void)pattern;
    if (x->allows_new || has_mark(&x->standard->patterns, mark)) add_mark(x->standard, &x->allowed, mark);
}

struct searching {
    const struct backup_standard *standard;
    struct word_list *found;
};

/* It may be the owner's own, and have lost an exception.  A mark cannot tell which. */
static void name_new_pattern(void *self, struct dsdn_line pattern, uint64_t digest)
{
    const struct searching *x = self;
    if (!has_mark(&x->standard->patterns, mark_of(x->standard, "", digest)))
        word_list_add(x->found, "the plan now leaves out %.*s%s", (int)pattern.len, pattern.at,
                      x->standard->patterns.cnt ? " (a new pattern, or one with other exceptions)" : "");
}

static bool has_new_patterns(const struct backup_standard *s, const struct backup_plan *plan)
{
    struct word_list found = {0};
    backup_patterns_each(plan, name_new_pattern, &(struct searching){s, &found});
    bool has_any = found.cnt || found.failed;
    word_list_free(&found);
    return has_any;
}

/* A plan with a new pattern narrows nothing, so that undoing it needs no acceptance. */
static void allow_patterns(struct backup_standard *s, const struct backup_plan *plan, bool allows_new)
{
    struct allowing x = {.standard = s, .allows_new = allows_new};
    if (!allows_new && has_new_patterns(s, plan)) return;
    backup_patterns_each(plan, allow_pattern, &x);
    s->has_changed |= x.allowed.cnt != s->patterns.cnt;
    free(s->patterns.items);
    s->patterns = x.allowed;
}

/* The first plan may go on with the patterns of the backups before it. */
static bool continues_patterns(const struct backup_standard *s, const struct backup_plan *plan)
{
    uint64_t digest = backup_patterns_digest(plan);
    for (size_t i = 0; i < s->folder_cnt; i++)
        if (s->folders[i].is_path && !has_mark(&s->omissions, mark_of(s, s->folders[i].path, digest)))
            return false;
    return true;
}

/* ---- folders ---- */

static size_t place_of(const struct backup_standard *s, const char *path, size_t len)
{
    size_t low = 0;
    for (size_t high = s->folder_cnt; low < high;) {
        size_t middle = low + (high - low) / 2;
        if (strncmp(s->folders[middle].path, path, len) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

struct standard_folder *standard_find(const struct backup_standard *s, const char *path, size_t len)
{
    size_t at = place_of(s, path, len);
    if (at == s->folder_cnt) return NULL;
    struct standard_folder *folder = &s->folders[at];
    return strncmp(folder->path, path, len) == 0 && !folder->path[len] ? folder : NULL;
}

static void add_folder(struct backup_standard *s, const char *path, bool is_path)
{
    struct standard_folder *known = standard_find(s, path, strlen(path));
    if (known) {
        known->is_path |= is_path;
        return;
    }
    size_t at = place_of(s, path, strlen(path));
    const struct standard_folder folder = {.path = strdup(path), .is_path = is_path};
    if (!folder.path || !ARRAY_INSERT(s->folders, s->folder_cnt, s->folder_cap, at, folder)) {
        free(folder.path);
        s->failed = true;
        return;
    }
    s->has_changed = true;
}

static bool lists(const struct word_list *list, const char *path)
{
    for (size_t i = 0; i < list->cnt; i++)
        if (strcmp(list->items[i], path) == 0) return true;
    return false;
}

static void add_folders(struct backup_standard *s, const struct backup_practice *p)
{
    for (size_t i = 0; i < p->plan->paths.cnt; i++) add_folder(s, p->plan->paths.items[i], true);
    for (size_t i = 0; i < p->record->result_cnt; i++) {
        const struct word_list *mounts = &p->record->results[i].mounts;
        for (size_t k = 0; k < mounts->cnt; k++)
            if (backup_paths_cover(&p->plan->paths, mounts->items[k])) add_folder(s, mounts->items[k], false);
    }
}

static void remove_unplanned(struct backup_standard *s, const struct backup_practice *p)
{
    size_t kept = 0;
    for (size_t i = 0; i < s->folder_cnt; i++) {
        struct standard_folder folder = s->folders[i];
        const struct backup_result *result = backup_record_find(p->record, folder.path);
        bool is_mount =
            result && lists(&result->mounts, folder.path) && backup_paths_cover(&p->plan->paths, folder.path);
        folder.is_path = lists(&p->plan->paths, folder.path);
        if (folder.is_path || is_mount)
            s->folders[kept++] = folder;
        else
            free(folder.path);
    }
    s->has_changed |= kept != s->folder_cnt;
    s->folder_cnt = kept;
}

/* ---- what the runs of a path have left out ---- */

static bool is_in_surveyed_path(const struct backup_standard *s, const char *path)
{
    for (size_t i = 0; i < s->folder_cnt; i++)
        if (s->folders[i].has_survey && folder_path_within(path, s->folders[i].path)) return true;
    return false;
}

static void allow_omissions(struct backup_standard *s, const char *path, const struct backup_result *result)
{
    if (!s->has_plan && result->patterns)
        add_mark(s, &s->omissions, mark_of(s, result->path, result->patterns));
    for (size_t i = 0; i < result->left_out.cnt; i++) {
        const char *omitted = result->left_out.items[i];
        if (folder_path_within(omitted, path) && !is_in_surveyed_path(s, omitted))
            add_mark(s, &s->omissions, mark_of(s, omitted, 0));
    }
}

/* What the first survey of a path finds is how its owner has set it up. */
static void note_runs(struct backup_standard *s, struct standard_folder *folder,
                      const struct backup_record *record)
{
    bool has_survey = folder->has_survey;
    for (const struct backup_result *result = NULL;
         (result = backup_record_next(record, folder->path, result));) {
        if (!folder->has_survey) allow_omissions(s, folder->path, result);
        has_survey |= result->has_survey;
        if (!result->forced || result->time_ms <= folder->forced_ms) continue;
        folder->forced_ms = result->time_ms;
        folder->is_forced = s->has_changed = true;
    }
    s->has_changed |= has_survey != folder->has_survey;
    folder->has_survey = has_survey;
}

static void compare_run(const struct backup_standard *s, const struct backup_practice *p, const char *path,
                        const struct backup_result *result, struct word_list *found)
{
    if (!p->is_planned && result->patterns &&
        !has_mark(&s->omissions, mark_of(s, result->path, result->patterns)))
        word_list_add(found, "%s was backed up with other patterns", result->path);
    for (size_t i = 0; i < result->left_out.cnt; i++) {
        const char *omitted = result->left_out.items[i];
        bool matters = folder_path_within(omitted, path) || folder_path_within(path, omitted);
        if (!matters || has_mark(&s->omissions, mark_of(s, omitted, 0))) continue;
        if (p->record->home && strcmp(p->record->home, omitted) == 0)
            word_list_add(found, "%s is now left out as the home of the backup", omitted);
        else
            word_list_add(
                found,
                "the content of %s is not stored; it may have become a link, or a file system in memory",
                omitted);
    }
}

static void compare_path(const struct backup_standard *s, const struct standard_folder *folder,
                         const struct backup_practice *p, struct word_list *found)
{
    const char *path = folder->path;
    if (!backup_paths_cover(&p->plan->paths, path))
        word_list_add(found, "%s is no longer backed up", path);
    else if (!lists(&p->plan->paths, path) && backup_patterns_digest(p->plan))
        word_list_add(found, "the patterns for %s now apply from a folder above it", path);
    if (folder->is_forced)
        word_list_add(found, "--force has given up missing files of %s, or another machine's", path);
    for (const struct backup_result *result = NULL; (result = backup_record_next(p->record, path, result));)
        compare_run(s, p, path, result, found);
}

/* ---- practices ---- */

static void note_all_runs(struct backup_standard *s, const struct backup_record *record)
{
    for (size_t i = 0; i < s->folder_cnt; i++)
        if (s->folders[i].is_path) note_runs(s, &s->folders[i], record);
}

void standard_accept(struct backup_standard *s, const struct backup_practice *p)
{
    if (!s->is_set) randombytes_buf(s->key, sizeof s->key);
    s->is_set = true;
    s->has_plan = p->is_planned;
    s->omissions.cnt = 0;
    read_terms(p, s->terms);
    allow_patterns(s, p->plan, true);
    remove_unplanned(s, p);
    add_folders(s, p);
    for (size_t i = 0; i < s->folder_cnt; i++) s->folders[i].has_survey = false;
    note_all_runs(s, p->record);
    for (size_t i = 0; i < s->folder_cnt; i++) s->folders[i].is_forced = false;
}

void standard_accept_terms(struct backup_standard *s, const struct backup_practice *p)
{
    if (!s->is_set) standard_accept(s, p);
    s->has_plan = p->is_planned;
    s->stored_copies = 0;
    read_terms(p, s->terms);
    const bool has_changed = s->has_changed;
    allow_patterns(s, p->plan, true);
    s->has_changed = has_changed; /* the next check accepts them again */
    add_folders(s, p);
    for (size_t i = 0; !p->is_planned && i < p->record->result_cnt; i++) {
        const struct backup_result *result = &p->record->results[i];
        if (result->patterns) add_mark(s, &s->omissions, mark_of(s, result->path, result->patterns));
    }
    note_all_runs(s, p->record);
}

void standard_accept_paths(struct backup_standard *s, const struct backup_practice *p)
{
    standard_accept_terms(s, p);
    remove_unplanned(s, p);
}

/* One backup by hand, of another folder or with a long lock, is no promise for each night. */
void standard_raise(struct backup_standard *s, const struct backup_practice *p)
{
    if (!s->is_set) standard_accept(s, p);
    if (p->is_planned) {
        allow_patterns(s, p->plan, !s->has_plan && continues_patterns(s, p->plan));
        s->has_changed |= !s->has_plan;
        s->has_plan = true;
        raise_terms(s, p);
        add_folders(s, p);
    }
    note_all_runs(s, p->record);
}

void standard_compare(const struct backup_standard *s, const struct backup_practice *p,
                      struct word_list *found)
{
    assert(s->is_set);
    if (s->has_plan && !p->is_planned) word_list_add(found, "the nightly plan has been stopped");
    compare_terms(s, p, found);
    backup_patterns_each(p->plan, name_new_pattern, &(struct searching){s, found});
    for (size_t i = 0; i < s->folder_cnt; i++)
        if (s->folders[i].is_path) compare_path(s, &s->folders[i], p, found);
}

/* ---- sizes ---- */

void standard_raise_peak(struct standard_folder *folder, struct backup_size size)
{
    folder->peak =
        (struct backup_size){MAX(folder->peak.files, size.files), MAX(folder->peak.bytes, size.bytes)};
    folder->has_peak = true;
}

static bool has_halved(struct backup_size peak, struct backup_size size)
{
    return (peak.bytes && size.bytes <= peak.bytes / 2) ||
           (peak.files >= FEW_FILES && size.files <= peak.files / 2);
}

void standard_compare_sizes(const struct backup_standard *s, struct word_list *found)
{
    char before[METER_SIZE_CAP], after[METER_SIZE_CAP];
    for (size_t i = 0; i < s->folder_cnt; i++) {
        const struct standard_folder *folder = &s->folders[i];
        if (!has_halved(folder->peak, folder->size)) continue;
        if (!folder->is_path && backup_is_container_path(folder->path)) continue; /* from release 0.4.0 */
        word_list_add(
            found, "%s has shrunk by half or more: from %s to %s, and from %" PRIu64 " to %" PRIu64 " files",
            folder->path, meter_size(folder->peak.bytes, before), meter_size(folder->size.bytes, after),
            folder->peak.files, folder->size.files);
    }
}

void standard_accept_sizes(struct backup_standard *s)
{
    for (size_t i = 0; i < s->folder_cnt; i++) s->folders[i].peak = s->folders[i].size;
}
