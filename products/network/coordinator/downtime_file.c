#include "products/network/coordinator/downtime_file.h"

#include "products/network/coordinator/coordinator.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>

enum { WRITE_EVERY_MS = 300000, FILE_MAX = 64 << 20 };

static const char *path_of(const struct coordinator *c, char path[PATH_MAX])
{
    (void)snprintf(path, PATH_MAX, "%s/downtime", c->seq.options->host.data);
    return path;
}

void downtime_file_read(struct coordinator *c)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    char path[PATH_MAX];
    uint8_t *bytes;
    size_t len;
    int rc = dsdn_io_read_file(&dsdn_io_system, path_of(c, path), FILE_MAX, &bytes, &len, &error);
    if (!rc) {
        rc = dsdn_downtime_load(&c->prober.liveness, bytes, len, &error);
        free(bytes);
    }
    if (rc && rc != DSDN_E_NOT_FOUND)
        dsdn_line(c->seq.lines, DSDN_WARN, "repair",
                  "cannot read the file downtime, so the nodes' outages are counted anew: %s", error.message);
}

void downtime_file_turn(struct coordinator *c)
{
    struct dsdn_liveness *l = &c->prober.liveness;
    if (!l->downtime_changed || l->batch_ms < c->prober.downtime_written_ms + WRITE_EVERY_MS) return;
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct dsdn_buffer file = {NULL, 0, 0};
    char path[PATH_MAX];
    int rc = dsdn_downtime_save(l, &file, &error);
    if (!rc) rc = dsdn_io_write_file(&dsdn_io_system, path_of(c, path), file.bytes, file.len, &error);
    dsdn_buffer_free(&file);
    if (rc) dsdn_line(c->seq.lines, DSDN_WARN, "repair", "cannot write the file downtime: %s", error.message);
    c->prober.downtime_written_ms = l->batch_ms;
    l->downtime_changed = rc != DSDN_OK;
}
