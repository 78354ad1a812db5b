#include "log/archive/archive_format.h"
#include "log/archive_unhashed.h"

#include <stdlib.h>

struct dsdn_archive_scan {
    struct dsdn_archive_walk walk; /* first */
    dsdn_archive_pull *pull;
    void *self;
};

static int scan_read(struct dsdn_archive_walk *w, void *bytes, size_t len, uint64_t offset, struct dsdn_error *error)
{
    struct dsdn_archive_scan *scan = (struct dsdn_archive_scan *)w;
    int rc = scan->pull(scan->self, bytes, len, error);
    if (rc) dsdn_error_at(error, w->path, offset);
    return rc;
}

int dsdn_archive_scan_open(dsdn_archive_pull *pull, void *self, const char *name, uint8_t genesis[32], struct dsdn_archive_scan **out,
                           struct dsdn_error *error)
{
    struct dsdn_archive_scan *scan = malloc(sizeof *scan);
    *out = NULL;
    if (!scan) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory to read an archive");
    *scan = (struct dsdn_archive_scan){{.read = scan_read, .fd = -1, .path = name}, pull, self};
    int rc = dsdn_archive_walk_start(&scan->walk, error);
    if (rc) return dsdn_archive_scan_close(scan), rc;
    memcpy(genesis, scan->walk.info.genesis, 32);
    *out = scan;
    return DSDN_OK;
}

void dsdn_archive_scan_skip_hashes(struct dsdn_archive_scan *scan)
{
    scan->walk.unhashed = true;
}

int dsdn_archive_scan_next(struct dsdn_archive_scan *scan, struct dsdn_archive_blob *blob, struct dsdn_error *error)
{
    struct dsdn_archive_walk *w = &scan->walk;
    while (!w->info.finished) {
        uint64_t offset = w->state.offset;
        int rc = dsdn_archive_walk_next(w, NULL, error);
        if (rc && !w->info.finished) return rc;
        if (w->section.kind == DSDN_ARCHIVE_TABLE) continue;
        *blob = (struct dsdn_archive_blob){w->section.kind, w->section.key, w->content.bytes, w->content.len, offset};
        return DSDN_OK;
    }
    return dsdn_fail(error, DSDN_E_NOT_FOUND, "end of the archive");
}

void dsdn_archive_scan_close(struct dsdn_archive_scan *scan)
{
    if (!scan) return;
    dsdn_archive_walk_free(&scan->walk);
    free(scan);
}
