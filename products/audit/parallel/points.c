/* points.c: finding and fetching checkpoints. */
#include "products/audit/heights/days.h"
#include "products/audit/heights/shared.h"
#include "products/audit/parallel/division.h"
#include "log/array.h"
#include "services/host/published.h"

#include <dirent.h>
#include <errno.h>
#include <stdlib.h>
#include <sys/statvfs.h>

enum { ATTEMPTS = 3, PIECE = 64 << 10 };

int points_add(struct points *points, const struct days_checkpoint *claimed, const char *path,
               struct dsdn_error *error)
{
    if (!ARRAY_ROOM(points->list, points->cnt, points->cap))
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for %zu checkpoints", points->cnt + 1);
    char *copy = path ? strdup(path) : NULL;
    if (path && !copy) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a list of checkpoints");
    points->list[points->cnt++] = (struct point){*claimed, copy};
    return DSDN_OK;
}

void points_free(struct points *points)
{
    for (size_t i = 0; i < points->cnt; i++) free(points->list[i].path);
    free(points->list);
    *points = (struct points){0};
}

/* ---- a directory ---- */

static int by_batch(const void *a, const void *b)
{
    const struct point *x = a, *y = b;
    if (x->claimed.next != y->claimed.next) return x->claimed.next < y->claimed.next ? -1 : 1;
    return strcmp(x->path, y->path);
}

static void sort_uniquely(struct points *points)
{
    size_t kept = 0;
    if (points->cnt) qsort(points->list, points->cnt, sizeof *points->list, by_batch);
    for (size_t i = 0; i < points->cnt; i++) {
        if (kept && points->list[i].claimed.next == points->list[kept - 1].claimed.next)
            free(points->list[i].path);
        else
            points->list[kept++] = points->list[i];
    }
    points->cnt = kept;
}

int points_scan(struct points *points, const char *dir, const uint8_t genesis[32], FILE *err,
                struct dsdn_error *error)
{
    char path[DSDN_CHECKPOINT_PATH], text[1024];
    DIR *listing = opendir(dir);
    int rc = DSDN_OK;
    if (!listing) return dsdn_fail_errno(error, errno, "cannot list %.200s", dir);
    for (const struct dirent *entry; !rc && (entry = readdir(listing));) {
        const char *ending = strrchr(entry->d_name, '.');
        struct dsdn_error why = DSDN_ERROR_INIT;
        struct days_checkpoint claimed;
        if ((size_t)snprintf(path, sizeof path, "%s/%s", dir, entry->d_name) >= sizeof path ||
            !is_regular(path))
            continue;
        if (!published_describe(path, genesis, &claimed, &why)) {
            rc = points_add(points, &claimed, path, error);
        } else if (ending && strcmp(ending, ".checkpoint") == 0) {
            dsdn_error_format(&why, text, sizeof text);
            (void)fprintf(err, "dsdn-replay: warning: a checkpoint is not used: %s\n", text);
        }
    }
    (void)closedir(listing);
    sort_uniquely(points);
    return rc;
}

/* ---- published with the days ---- */

static const char *copy_named(const char *source, const struct audit_options *options, uint32_t number)
{
    return number ? options->mirror.items[number - 1] : source;
}

bool points_load_list(const char *source, const struct audit_options *options, struct dsdn_buffer *text)
{
    const struct mirror_patience patience = days_patience(options);
    for (uint32_t i = 0; i <= options->mirror.cnt; i++) {
        text->len = 0;
        if (mirror_read_optional(copy_named(source, options, i), DAYS_CHECKPOINTS, &patience, text))
            return true;
    }
    return false;
}

static int receive(const struct division *d, const char *url, uint64_t len, FILE *file,
                   struct dsdn_error *error)
{
    struct download_server server = {.timeout_ms = celestia_timeout_ms(&d->options), .attempts = ATTEMPTS};
    struct download *download = NULL;
    uint8_t piece[PIECE];
    int rc = download_new(&server, url, len, &download, error);
    for (size_t got = 0; !rc && len; len -= got) {
        rc = download_read(download, piece, len < PIECE ? (size_t)len : PIECE, &got, error);
        if (!rc && fwrite(piece, 1, got, file) != got)
            rc = dsdn_fail_errno(error, errno, "cannot store the checkpoint");
    }
    download_free(download);
    return rc;
}

/* From the peers if `url` is NULL.  The follower makes a copy of it, and the other ranges need room too. */
static int download_to(const struct division *d, const char *url, const struct days_checkpoint *c,
                       const char *dir, char path[DSDN_CHECKPOINT_PATH], struct dsdn_error *error)
{
    struct statvfs disk;
    if (statvfs(dir, &disk) == 0 && (uint64_t)disk.f_bavail * disk.f_frsize / 4 < c->bytes)
        return dsdn_fail(error, DSDN_E_NO_SPACE, "it would take over a quarter of the free space in %.200s",
                         d->log_dir ? d->log_dir : "TMPDIR");
    (void)snprintf(path, DSDN_CHECKPOINT_PATH, "%.4000s/downloaded", dir);
    FILE *file = fopen(path, "wbe");
    if (!file) return dsdn_fail_errno(error, errno, "cannot create %.200s", path);
    const int rc =
        url ? receive(d, url, c->bytes, file, error) : d->peers->shared->download(d->peers, c, file, error);
    return fclose(file) != 0 && !rc ? dsdn_fail_errno(error, errno, "cannot write %.200s", path) : rc;
}

static int check_header(const struct division *d, const struct days_checkpoint *claimed, const char *path,
                        struct dsdn_error *error)
{
    struct days_checkpoint found;
    if (!is_regular(path)) return dsdn_fail(error, DSDN_E_NOT_FOUND, "the file is missing");
    int rc = published_describe(path, d->input.genesis.hash, &found, error);
    return rc || memcmp(&found, claimed, sizeof found) == 0
               ? rc
               : dsdn_fail(error, DSDN_E_UNVERIFIED, "the file is not the one that is listed");
}

int point_fetch(const struct division *d, const struct point *point, const char *dir,
                char path[DSDN_CHECKPOINT_PATH], struct dsdn_error *error)
{
    char name[DAYS_CHECKPOINT_NAME_CAP], place[DSDN_CHECKPOINT_PATH];
    int rc = DSDN_E_NOT_FOUND;
    if (point->path) (void)snprintf(path, DSDN_CHECKPOINT_PATH, "%s", point->path);
    if (point->path || d->peers) {
        rc = point->path ? DSDN_OK : download_to(d, NULL, &point->claimed, dir, path, error);
        return rc ? rc : check_header(d, &point->claimed, path, error);
    }
    for (uint32_t i = 0; rc && i <= d->options.mirror.cnt; i++) {
        const char *copy = copy_named(d->input.name, &d->options, i);
        (void)snprintf(place, sizeof place, "%s%s%s", copy, copy[strlen(copy) - 1] == '/' ? "" : "/",
                       days_checkpoint_name(&point->claimed, name));
        memcpy(path, place, sizeof place);
        rc = mirror_is_url(copy) ? download_to(d, place, &point->claimed, dir, path, error) : DSDN_OK;
        if (!rc) rc = check_header(d, &point->claimed, path, error);
    }
    return rc;
}
