/* compute_keep.c: what workloads leave behind on a node's disk, and for how long. */
#include "products/compute/node/compute.h"

#include "log/array.h"
#include "roles/dsdn.h"
#include "roles/game/queries.h"
#include "roles/work/failure.h"
#include "sinks/node/results.h"

#include <dirent.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

enum {
    KEPT_MS = 3 * 86400000, /* a result, after it was computed */
    IDLE_MS = 600000        /* what a rollback takes away may come again */
};

static const char *const results[] = {"answer", "after"};

uint64_t compute_size(const char *folder, const char *name)
{
    char path[4096];
    struct stat st;
    compute_path(folder, name, path);
    return stat(path, &st) == 0 ? (uint64_t)st.st_size : 0;
}

void compute_remove(const char *folder, const char *const *names, size_t cnt)
{
    char path[4096];
    for (size_t i = 0; i < cnt; i++) {
        compute_path(folder, names[i], path);
        (void)unlink(path);
    }
}

void compute_remove_parts(const char *folder)
{
    static const char *const begun[] = {"module.part", "input.part", "store.part"};
    compute_remove(folder, compute_files, COMPUTE_PARTS);
    compute_remove(folder, begun, sizeof begun / sizeof *begun);
}

/* The word goes first: no other file counts without it. */
void compute_remove_folder(const char *folder)
{
    DIR *dir = opendir(folder);
    if (!dir) return;
    (void)unlinkat(dirfd(dir), "said", 0);
    for (const struct dirent *e; (e = readdir(dir));) (void)unlinkat(dirfd(dir), e->d_name, 0);
    closedir(dir);
    (void)rmdir(folder);
}

/* ---- the list ---- */

void compute_keep_folder(const struct compute_keep *k, const uint8_t workload[32], char folder[4096])
{
    char hex[65];
    dsdn_hex_encode(workload, 32, hex);
    compute_path(k->dir, hex, folder);
}

static void weigh(struct compute_keep *k, struct compute_kept *one, const char *folder)
{
    k->parts -= one->parts;
    k->results -= one->results;
    one->parts = 0;
    for (int i = 0; i < COMPUTE_PARTS; i++) one->parts += compute_size(folder, compute_files[i]);
    one->results = compute_size(folder, results[0]) + compute_size(folder, results[1]);
    k->parts += one->parts;
    k->results += one->results;
}

static bool add(struct compute_keep *k, const uint8_t workload[32], bool suspect)
{
    char folder[4096];
    if (!ARRAY_ROOM(k->list, k->cnt, k->cap)) return false;
    struct compute_kept *one = &k->list[k->cnt++];
    *one = (struct compute_kept){.suspect = suspect};
    memcpy(one->workload, workload, 32);
    compute_keep_folder(k, workload, folder);
    weigh(k, one, folder);
    one->withheld = compute_size(folder, DSDN_RESULT_WITHHELD) != 0;
    k->withholds |= one->withheld;
    return true;
}

static void forget(struct compute_keep *k, uint32_t i)
{
    k->parts -= k->list[i].parts;
    k->results -= k->list[i].results;
    k->list[i] = k->list[--k->cnt];
}

int compute_keep_open(struct compute_keep *k, struct dsdn_error *error)
{
    DIR *dir = opendir(k->dir);
    uint8_t key[32];
    bool good = true;
    for (const struct dirent *e; good && dir && (e = readdir(dir));)
        good = strlen(e->d_name) != 64 || !dsdn_hex_decode(e->d_name, 32, key) || add(k, key, false);
    if (dir) closedir(dir);
    return good ? DSDN_OK
                : dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for the list of what is in %s", k->dir);
}

bool compute_keep_take(struct compute_keep *k, const uint8_t workload[32])
{
    for (uint32_t i = 0; i < k->cnt; i++) {
        if (!dsdn_equal32(k->list[i].workload, workload)) continue;
        bool suspect = k->list[i].suspect;
        forget(k, i);
        return suspect;
    }
    return false;
}

void compute_keep_give(struct compute_keep *k, const uint8_t workload[32], bool suspect)
{
    (void)add(k, workload, suspect);
}

/* ---- what goes ---- */

static const struct dsdn_row_workload *row_of(const struct dsdn_state *s, const struct compute_kept *one)
{
    uint32_t row = dsdn_workload_find(s, one->workload);
    return row == DSDN_NO_ROW ? NULL : dsdn_workload_at(s, row);
}

int compute_withhold(const char *folder, struct dsdn_error *error)
{
    static const char why[] = "The result is served once the workload has ended.\n";
    char path[4096];
    compute_path(folder, DSDN_RESULT_WITHHELD, path);
    return dsdn_io_write_file(&dsdn_io_system, path, why, sizeof why - 1, error);
}

void compute_keep_release(struct compute_keep *k, const struct dsdn_state *s)
{
    char folder[4096];
    if (!k->withholds) return;
    k->withholds = false;
    for (struct compute_kept *one = k->list; one < k->list + k->cnt; one++) {
        if (!one->withheld) continue;
        const struct dsdn_row_workload *w = row_of(s, one);
        /* An image that a node has refused is free, so what the others computed meanwhile must not be served. */
        one->withheld = !w || w->state == DSDN_WORK_QUEUED || w->state == DSDN_WORK_ASSIGNED ||
                        (dsdn_work_pays_for_use(s, w) && dsdn_execution_find(s, w->workload) == DSDN_NO_ROW);
        k->withholds |= one->withheld;
        if (one->withheld) continue;
        compute_keep_folder(k, one->workload, folder);
        compute_remove(folder, (const char *const[]){DSDN_RESULT_WITHHELD}, 1);
    }
}

/* A result stays as long as its submitter may want it, its parts as long as somebody may doubt it.  False:
 * all is gone. */
static bool tidy(struct compute_keep *k, struct compute_kept *one, const struct dsdn_state *s,
                 uint64_t now_ms)
{
    const struct dsdn_row_workload *w = row_of(s, one);
    char folder[4096];
    bool open = w && (w->state == DSDN_WORK_ASSIGNED || dsdn_work_until(s, w->workload) ||
                      dsdn_game_about(s, w->workload));
    bool wanted = open || (w && w->state == DSDN_WORK_DONE && dsdn_head(s)->time_ms < w->done_ms + KEPT_MS) ||
                  (w && dsdn_work_differing(s, w) && dsdn_head(s)->time_ms < w->due_ms + KEPT_MS);
    if (open || (wanted && !one->parts))
        one->idle_ms = 0;
    else if (!one->idle_ms)
        one->idle_ms = now_ms + 1;
    if (!one->idle_ms || now_ms + 1 < one->idle_ms + IDLE_MS) return true;
    compute_keep_folder(k, one->workload, folder);
    if (wanted)
        compute_remove_parts(folder);
    else
        compute_remove_folder(folder);
    weigh(k, one, folder);
    return wanted;
}

/* A result, and how many bytes its submitter has here with it and with those that are newer. */
struct share {
    const struct dsdn_row_workload *row; /* NULL: nobody's */
    struct compute_kept *kept;
    uint64_t bytes;
};

static int by_submitter_newest_first(const void *a, const void *b)
{
    const struct dsdn_row_workload *x = ((const struct share *)a)->row, *y = ((const struct share *)b)->row;
    if (!x || !y) return (x != NULL) - (y != NULL);
    int order = memcmp(x->submitter, y->submitter, 32);
    return order ? order : (x->assigned_ms < y->assigned_ms) - (x->assigned_ms > y->assigned_ms);
}

static int by_bytes_most_first(const void *a, const void *b)
{
    const struct share *x = a, *y = b;
    return (x->bytes < y->bytes) - (x->bytes > y->bytes);
}

/* Who pays little may leave much behind, and pushes out only his own. */
static void make_room(struct compute_keep *k, const struct dsdn_state *s)
{
    struct share *all = malloc(k->cnt * sizeof *all);
    char folder[4096];
    if (!all) return;
    for (uint32_t i = 0; i < k->cnt; i++)
        all[i] = (struct share){row_of(s, &k->list[i]), &k->list[i], k->list[i].results};
    qsort(all, k->cnt, sizeof *all, by_submitter_newest_first);
    for (uint32_t i = 0; i < k->cnt; i++) {
        if (!all[i].row)
            all[i].bytes = UINT64_MAX;
        else if (i && all[i - 1].row && dsdn_equal32(all[i - 1].row->submitter, all[i].row->submitter))
            all[i].bytes += all[i - 1].bytes;
    }
    qsort(all, k->cnt, sizeof *all, by_bytes_most_first);
    for (uint32_t i = 0; i < k->cnt && k->results > k->most; i++) {
        compute_keep_folder(k, all[i].kept->workload, folder);
        compute_remove(folder, results, sizeof results / sizeof *results);
        weigh(k, all[i].kept, folder);
    }
    free(all);
}

void compute_keep_tidy(struct compute_keep *k, const struct dsdn_state *s, uint64_t now_ms)
{
    for (uint32_t i = k->cnt; i--;)
        if (!tidy(k, &k->list[i], s, now_ms)) forget(k, i);
    if (k->cnt && k->results > k->most) make_room(k, s);
}
