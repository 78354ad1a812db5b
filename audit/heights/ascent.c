#include "audit/heights/ascent.h"

#include "log/hash.h"

#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

/* The record: two headers, each as height u64, time u64 and hash; u32 1, without which release 0.2.0 would continue a
 * cached run and miss its evidence; the CRC32C of all that. */
enum { HEADER_LEN = 48, REACHED_AT = HEADER_LEN, FLAG_AT = 2 * HEADER_LEN, CRC_AT = FLAG_AT + 4, RECORD_LEN = CRC_AT + 4 };
enum { PATH_CAP = INPUT_DIR_MAX + 16, EMPTY_HEIGHTS = 256 };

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
    dsdn_store32(out + FLAG_AT, 1);
    dsdn_store32(out + CRC_AT, dsdn_crc32c(0, out, CRC_AT));
}

bool ascent_recall(const char *dir, struct dsdn_origin *top, struct dsdn_origin *reached)
{
    char path[PATH_CAP];
    uint8_t *bytes = NULL;
    size_t len = 0;
    bool intact = !dsdn_io_read_file(&dsdn_io_system, record_path(dir, path), RECORD_LEN, &bytes, &len, NULL) && len == RECORD_LEN &&
                  dsdn_load32(bytes + CRC_AT) == dsdn_crc32c(0, bytes, CRC_AT);
    if (intact) {
        load_header(bytes, top);
        load_header(bytes + REACHED_AT, reached);
    }
    free(bytes);
    return intact;
}

int ascent_save(const char *dir, const struct dsdn_origin *top, const struct dsdn_origin *reached, struct dsdn_error *error)
{
    char path[PATH_CAP];
    uint8_t record[RECORD_LEN];
    encode_record(&(struct ascent){.top = *top, .reached = *reached}, record);
    return dsdn_io_write_file(&dsdn_io_system, record_path(dir, path), record, sizeof record, error);
}

/* The record is durable before the first height is followed, or a later run would take those heights for verified. */
static int open_record(struct ascent *a, const char *dir, struct dsdn_error *error)
{
    char path[PATH_CAP];
    int rc = ascent_save(dir, &a->top, &a->reached, error);
    if (!rc) rc = dsdn_io_open(&dsdn_io_system, record_path(dir, path), O_WRONLY, 0, &a->fd, error);
    if (!rc) a->dir = dir;
    return rc;
}

static int write_record(struct ascent *a, struct dsdn_error *error)
{
    uint8_t record[RECORD_LEN];
    encode_record(a, record);
    return dsdn_io_write_at(&dsdn_io_system, a->fd, record, sizeof record, 0, a->dir, error);
}

int ascent_sync(struct ascent *a, struct dsdn_error *error)
{
    if (!a->dir) return DSDN_OK;
    int rc = write_record(a, error);
    return rc ? rc : dsdn_io_sync(&dsdn_io_system, a->fd, a->dir, error);
}

void ascent_close(struct ascent *a)
{
    if (!a->dir) return;
    if (!a->reached.height) a->reached = a->before; /* a mistyped header has added nothing */
    (void)ascent_sync(a, NULL);
    (void)close(a->fd);
    a->dir = NULL;
}

/* ---- the way ---- */

static bool is_same(const struct dsdn_origin *a, const struct dsdn_origin *b)
{
    return a->height == b->height && dsdn_equal32(a->hash, b->hash);
}

static int not_trusted(const struct ascent *a, struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_CHAIN, "height %llu: the header is not the trusted one", (unsigned long long)a->anchor.height);
}

/* A log without a record was verified as it was read. */
static int recall(struct ascent *a, const char *dir, struct dsdn_error *error)
{
    char path[PATH_CAP];
    a->top = a->reached = a->start;
    if (!dir || access(record_path(dir, path), F_OK) != 0 || ascent_recall(dir, &a->top, &a->reached)) return DSDN_OK;
    return dsdn_fail_at(error, DSDN_E_CHECKSUM, path, DSDN_NO_OFFSET, "the record of the saved progress is damaged; use an empty directory");
}

int ascent_begin(struct ascent *a, struct dsdn_follow *follow, const char *dir, struct dsdn_error *error)
{
    dsdn_follow_anchor(follow, &a->start.height, a->start.hash);
    a->next = dsdn_follow_want(follow);
    int rc = recall(a, dir, error);
    if (rc) return rc;
    a->before = a->reached;
    a->was_unreached = !a->reached.height;
    if (a->anchor.height == a->start.height && a->anchor.height < a->next && !is_same(&a->anchor, &a->start)) return not_trusted(a, error);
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
    a->behind = a->anchor.height < a->next && !was_reached;
    return dir ? open_record(a, dir, error) : DSDN_OK;
}

int ascent_pass(struct ascent *a, const struct dsdn_da_height *h, struct dsdn_error *error)
{
    unsigned long long height = h->height;
    if (height == a->anchor.height && !dsdn_equal32(h->hash, a->anchor.hash)) return not_trusted(a, error);
    if ((height == a->top.height && !dsdn_equal32(h->hash, a->top.hash)) || (height == a->start.height && height < a->next && !dsdn_equal32(h->hash, a->start.hash)))
        return dsdn_fail(error, DSDN_E_CHAIN, "height %llu: the header differs from the one that was read before", height);
    bool arrives = height == a->goal;
    if (height == a->anchor.height) a->anchor.time_ms = h->time_ms;
    if (arrives || (!a->goal && is_same(&a->anchor, &a->reached))) a->reached = a->anchor;
    if (arrives) a->goal = 0;
    if (height >= a->next) a->next = height + 1;
    if (height > a->top.height) {
        a->before.height = 0;
        a->top = (struct dsdn_origin){.height = height, .time_ms = h->time_ms};
        memcpy(a->top.hash, h->hash, 32);
    } else if (!arrives) {
        return DSDN_OK;
    }
    /* The record may lag behind trusted heights without blobs.  Even an empty one can make a batch final, so the untrusted ones cannot wait. */
    return a->dir && (arrives || a->goal || h->blob_cnt || height % EMPTY_HEIGHTS == 0) ? write_record(a, error) : DSDN_OK;
}

int ascent_look_back(struct ascent *a, struct height_source *source, struct dsdn_error *error)
{
    struct dsdn_da_height unused;
    int rc = source->ops->get(source, a->anchor.height, &unused, error);
    if (!rc && a->start.height > a->anchor.height) rc = source->ops->get(source, a->start.height, &unused, error);
    if (rc) return rc;
    a->behind = false;
    a->reached = a->anchor;
    return DSDN_OK;
}

void ascent_rest_on_prior(struct ascent *a, const struct dsdn_genesis *genesis)
{
    a->behind = false;
    a->anchor = a->reached;
    a->source = a->reached.height > genesis->event.da_start ? DSDN_ANCHOR_PRIOR : DSDN_ANCHOR_PINNED;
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
