#include "audit/heights/ascent.h"

#include "log/hash.h"
#include "net/clock.h"

#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

/* The record: two headers, each as height u64, time u64 and hash; the number of problems found, u32; the CRC32C of all that. */
enum { HEADER_LEN = 48, REACHED_AT = HEADER_LEN, FOUND_AT = 2 * HEADER_LEN, CRC_AT = FOUND_AT + 4, RECORD_LEN = CRC_AT + 4 };
enum { PATH_CAP = INPUT_DIR_MAX + 16, SYNC_MS = 2000, EMPTY_HEIGHTS = 256 };

/* ---- the record ---- */

static const char *record_path(const char *dir, char out[PATH_CAP])
{
    (void)snprintf(out, PATH_CAP, "%s/ascent", dir);
    return out;
}

static void store_header(uint8_t *out, const struct dsdn_origin *header)
{
    dsdn_store64(out, header->height);
    dsdn_store64(out + 8, header->time_ms);
    memcpy(out + 16, header->hash, 32);
}

static void load_header(const uint8_t *bytes, struct dsdn_origin *header)
{
    header->height = dsdn_load64(bytes);
    header->time_ms = dsdn_load64(bytes + 8);
    memcpy(header->hash, bytes + 16, 32);
}

static void encode_record(const struct ascent *a, uint8_t out[RECORD_LEN])
{
    store_header(out, &a->top);
    store_header(out + REACHED_AT, &a->reached);
    dsdn_store32(out + FOUND_AT, a->conduct ? (uint32_t)a->conduct->cnt : 0);
    dsdn_store32(out + CRC_AT, dsdn_crc32c(0, out, CRC_AT));
}

static bool read_record(const char *dir, struct dsdn_origin *top, struct dsdn_origin *reached, uint32_t *found_cnt)
{
    char path[PATH_CAP];
    uint8_t *bytes = NULL;
    size_t len = 0;
    bool intact = !dsdn_io_read_file(&dsdn_io_system, record_path(dir, path), RECORD_LEN, &bytes, &len, NULL) && len == RECORD_LEN &&
                  dsdn_load32(bytes + CRC_AT) == dsdn_crc32c(0, bytes, CRC_AT);
    if (intact) {
        load_header(bytes, top);
        load_header(bytes + REACHED_AT, reached);
        *found_cnt = dsdn_load32(bytes + FOUND_AT);
    }
    free(bytes);
    return intact;
}

bool ascent_recall(const char *dir, struct dsdn_origin *top, struct dsdn_origin *reached)
{
    uint32_t found_cnt;
    return read_record(dir, top, reached, &found_cnt) && !found_cnt;
}

/* The record is durable before the first height is followed, or a later run would take those heights for verified. */
static int open_record(struct ascent *a, const char *dir, struct dsdn_error *error)
{
    char path[PATH_CAP];
    uint8_t record[RECORD_LEN];
    encode_record(a, record);
    int rc = dsdn_io_write_file(&dsdn_io_system, record_path(dir, path), record, sizeof record, error);
    if (!rc) rc = dsdn_io_open(&dsdn_io_system, path, O_WRONLY, 0, &a->fd, error);
    if (!rc) a->dir = dir;
    return rc;
}

static int write_record(struct ascent *a, struct dsdn_error *error)
{
    uint8_t record[RECORD_LEN];
    encode_record(a, record);
    int rc = dsdn_io_write_at(&dsdn_io_system, a->fd, record, sizeof record, 0, a->dir, error);
    if (rc || clock_ticks() - a->synced_ms < SYNC_MS) return rc;
    a->synced_ms = clock_ticks();
    return dsdn_io_sync(&dsdn_io_system, a->fd, a->dir, error);
}

void ascent_close(struct ascent *a)
{
    if (!a->dir) return;
    a->synced_ms = 0;
    (void)write_record(a, NULL);
    (void)close(a->fd);
    a->dir = NULL;
}

/* ---- the way ---- */

static bool is_same(const struct dsdn_origin *a, const struct dsdn_origin *b)
{
    return a->height == b->height && dsdn_equal32(a->hash, b->hash);
}

/* A log without a record was verified as it was read. */
static int recall(struct ascent *a, const char *dir, struct dsdn_error *error)
{
    char path[PATH_CAP];
    uint32_t unused;
    a->top = a->reached = a->start;
    if (!dir || access(record_path(dir, path), F_OK) != 0 || read_record(dir, &a->top, &a->reached, &unused)) return DSDN_OK;
    return dsdn_fail_at(error, DSDN_E_CHECKSUM, path, DSDN_NO_OFFSET, "the record of the saved progress is damaged; use an empty directory");
}

int ascent_begin(struct ascent *a, struct dsdn_follow *follow, const char *dir, struct dsdn_error *error)
{
    dsdn_follow_anchor(follow, &a->start.height, a->start.hash);
    a->next = dsdn_follow_want(follow);
    int rc = recall(a, dir, error);
    if (rc) return rc;
    bool was_reached = is_same(&a->anchor, &a->reached);
    if (was_reached) a->anchor.time_ms = a->reached.time_ms;
    if (a->anchor.height >= a->next && !is_same(&a->anchor, &a->start)) {
        a->goal = a->anchor.height;
        if (!a->reached.height && a->top.height > a->goal) a->goal = a->top.height;
        if (!was_reached) a->reached.height = 0;
    } else if (!a->reached.height) {
        return dsdn_fail_at(error, DSDN_E_USAGE, dir, DSDN_NO_OFFSET,
                            "the saved progress has not reached a trusted header yet; pass one at height %llu or above, with "
                            "--trusted-header HEIGHT:HASH or in a ticket",
                            (unsigned long long)a->top.height);
    }
    return dir ? open_record(a, dir, error) : DSDN_OK;
}

int ascent_pass(struct ascent *a, const struct dsdn_da_height *h, struct dsdn_error *error)
{
    unsigned long long height = h->height;
    if (height == a->anchor.height && !dsdn_equal32(h->hash, a->anchor.hash))
        return dsdn_fail(error, DSDN_E_CHAIN, "height %llu: the header is not the trusted one", height);
    if (height == a->top.height && !dsdn_equal32(h->hash, a->top.hash))
        return dsdn_fail(error, DSDN_E_CHAIN, "height %llu: the header differs from the one that was read before", height);
    bool arrives = height == a->goal;
    if (height == a->anchor.height) a->anchor.time_ms = h->time_ms;
    if (arrives || (!a->goal && is_same(&a->anchor, &a->reached))) a->reached = a->anchor;
    if (arrives) a->goal = 0;
    if (height >= a->next) a->next = height + 1;
    if (height > a->top.height) {
        a->top = (struct dsdn_origin){.height = height, .time_ms = h->time_ms};
        memcpy(a->top.hash, h->hash, 32);
    } else if (!arrives) {
        return DSDN_OK;
    }
    /* The record may lag behind trusted heights without blobs.  Even an empty one can make a batch final, so the untrusted ones cannot wait. */
    return a->dir && (arrives || a->goal || h->blob_cnt || height % EMPTY_HEIGHTS == 0) ? write_record(a, error) : DSDN_OK;
}

int ascent_finish(struct ascent *a, struct height_source *source, const struct audit_options *options, struct dsdn_error *error)
{
    struct progress progress;
    struct dsdn_da_height unused;
    uint64_t first = a->next;
    int rc = DSDN_OK;
    if (!a->goal) return DSDN_OK;
    progress_start(&progress, options, "reaching the trusted header", a->goal + 1 - first);
    while (!rc && a->goal) {
        if (options_stopped(options)) rc = dsdn_fail(error, DSDN_E_INTERRUPTED, "interrupted at height %llu", (unsigned long long)a->next);
        if (!rc) rc = source->ops->get(source, a->next, &unused, error);
        progress_at(&progress, a->next - first, AUDIT_NO_EVENTS);
    }
    progress_hide(&progress);
    return rc;
}
