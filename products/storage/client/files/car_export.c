/* car_export.c: writes a CAR file from its outline and its blocks. */
#include "products/storage/client/files/car_place.h"

#include "client/local.h"
#include "sinks/output/output.h"

#include <stdlib.h>

enum { AHEAD_BYTES = 4 << 20, AHEAD_EVERY = 1 << 20, TURN_EVERY = 64 };

struct export {
    struct car_place place;
    struct bucket_entry *outline;
    struct bucket_download *download; /* of the outline */
    struct car_reader reader;
    struct dsdn_output output;
    uint8_t *block;
    uint64_t written, ahead_at;
};

static int read_outline(void *self, struct dsdn_view *bytes, struct dsdn_error *error)
{
    const struct export *x = self;
    int rc;
    CLIENT_SPACE_AWAIT(rc, x->place.space, error, bucket_download_read(x->download, bytes, error));
    return rc;
}

static int write_section(struct export *x, struct dsdn_view first, struct dsdn_view second, struct dsdn_error *error)
{
    uint8_t varint[CID_VARINT_MAX];
    const struct dsdn_view parts[] = {{varint, cid_varint_put(first.len + second.len, varint)}, first, second};
    int rc = DSDN_OK;
    for (size_t i = 0; i < sizeof parts / sizeof *parts && !rc; i++) {
        rc = dsdn_output_append(&x->output, parts[i], x->written, error);
        x->written += parts[i].len;
    }
    return rc;
}

/* An import has put the next blocks behind this one. */
static void fetch_ahead(struct export *x, const struct bucket_entry *entry)
{
    if (x->written < x->ahead_at || !entry->extent_cnt || !entry->extents->span_cnt) return;
    struct bucket_span span = entry->extents->spans[0];
    span.len = AHEAD_BYTES;
    bucket_prefetch(x->place.bucket, span);
    x->ahead_at = x->written + AHEAD_EVERY;
}

static int read_block(struct export *x, const struct bucket_entry *entry, struct dsdn_error *error)
{
    struct bucket_download *download;
    struct dsdn_view bytes;
    if (entry->size > CAR_SECTION_MAX) return dsdn_fail(error, DSDN_E_CHECKSUM, "%.200s is too large to be a block", x->place.key);
    fetch_ahead(x, entry);
    int rc = bucket_download_new(x->place.bucket, entry, 0, entry->size, &download, error);
    for (size_t at = 0; !rc && at < entry->size; at += bytes.len) {
        CLIENT_SPACE_AWAIT(rc, x->place.space, error, bucket_download_read(download, &bytes, error));
        if (!rc) memcpy(x->block + at, bytes.bytes, bytes.len);
    }
    bucket_download_free(download);
    return rc;
}

static int write_block(struct export *x, const struct cid *cid, struct dsdn_error *error)
{
    struct bucket_entry *entry;
    char name[CID_TEXT_CAP];
    cid_text(cid, name);
    int rc = car_place_get(&x->place, name, &entry, error);
    if (rc) return rc == DSDN_E_NOT_FOUND ? dsdn_fail(error, rc, "block %.200s has been deleted; import the file again with --force", name) : rc;
    struct dsdn_view block = {x->block, (size_t)entry->size};
    rc = read_block(x, entry, error);
    free(entry);
    if (!rc) rc = cid_check(cid, block, error);
    return rc ? rc : write_section(x, cid->bytes, block, error);
}

static int write_all(struct export *x, struct dsdn_error *error)
{
    struct dsdn_view header, empty = {NULL, 0};
    struct cid cid;
    int rc = car_read_header(&x->reader, &header, error);
    if (!rc) rc = write_section(x, header, empty, error);
    for (uint64_t cnt = 1; !rc && !(rc = car_read_block(&x->reader, &cid, &empty, error)) && cid.bytes.len; cnt++) {
        rc = write_block(x, &cid, error);
        if (!rc && cnt % TURN_EVERY == 0) rc = client_space_turn(x->place.space, error);
    }
    return rc;
}

static int open_output(struct export *x, const struct car_job *job, struct dsdn_error *error)
{
    const char *path = dsdn_output_is_stdout(job->path) ? "/dev/stdout" : job->path;
    int rc = dsdn_output_prepare(&x->output, &dsdn_io_system, path, DSDN_OUTPUT_TYPED | (job->replace ? DSDN_OUTPUT_REPLACE : 0), error);
    x->output.waiter = client_waiter(&x->place.space->client->options);
    return rc ? rc : dsdn_output_open(&x->output, bucket_settings(x->place.bucket)->enc != 0, error);
}

static int open_outline(struct export *x, const struct car_job *job, struct dsdn_error *error)
{
    int rc = car_place_get(&x->place, CAR_OUTLINE, &x->outline, error);
    if (rc == DSDN_E_NOT_FOUND) return dsdn_fail(error, rc, "no CAR file has been imported to %s", job->address);
    return rc ? rc : bucket_download_new(x->place.bucket, x->outline, 0, x->outline->size, &x->download, error);
}

int client_car_export(struct client_space *s, const struct car_job *job, struct dsdn_error *error)
{
    struct export x = {.reader = {.read = read_outline, .self = &x}, .block = malloc(CAR_SECTION_MAX)};
    if (!x.block) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for an export");
    int rc = car_place_open(&x.place, s, job->address, error);
    if (!rc) rc = open_outline(&x, job, error);
    if (!rc) rc = open_output(&x, job, error);
    if (!rc) rc = write_all(&x, error);
    if (!rc) rc = dsdn_output_commit(&x.output, error);
    if (!rc) client_warn_of_output(s->client, x.output.path, x.output.warnings);
    dsdn_output_close(&x.output);
    car_reader_free(&x.reader);
    bucket_download_free(x.download);
    bucket_release(x.place.bucket);
    free(x.outline);
    free(x.block);
    return rc;
}
