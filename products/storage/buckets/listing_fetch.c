#include "products/storage/buckets/listing_fetch.h"

#include "products/storage/buckets/listing_erofs.h"
#include "products/storage/files/cipher.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <sodium.h>
#include <stdlib.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#define WHAT "the input"

enum { READS = 12 };

struct read {
    struct listing_range range;
    struct remote_fetch fetch; /* owns its bytes */
};

enum stage { CREATING, WRITING, FINISHING, DONE };

struct listing_fetch {
    struct work_item job; /* first */
    struct listing_fetch_options options;
    struct listing listing;
    struct listing_walk ahead; /* the first byte that has not been asked for */
    struct read reads[READS];  /* a ring */
    uint32_t first, cnt;
    uint64_t done;
    enum stage stage;
    bool on_worker;
    _Atomic bool abandoned;

    /* The worker uses the rest, and the first read, while `on_worker` is set. */
    struct dsdn_error failure;
    int fd;                   /* the folder, or the EROFS file */
    struct listing_walk walk; /* the first byte that has not been written */
    int file_fd;              /* of a tree: the file of the current extent, or -1 */
    struct dsdn_file_cipher *cipher;
    uint64_t written; /* of the text of that extent */
    uint32_t filled;  /* of the segment */
    uint8_t segment[DSDN_FILE_SEGMENT];
    char path[];
};

static int fail_writing(struct dsdn_error *error)
{
    return dsdn_fail_errno(error, errno, "writing " WHAT);
}

/* ---- a tree ---- */

static bool create_node(const struct listing_fetch *f, uint32_t index)
{
    const struct listing_node *n = &f->listing.nodes[index];
    char path[LISTING_PATH_MAX + 1];
    listing_path(&f->listing, index, path);
    if (listing_is_folder(n)) return mkdirat(f->fd, path, 0700) == 0;
    int fd = openat(f->fd, path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd < 0) return false;
    const bool done = !n->size || ftruncate(fd, (off_t)n->size) == 0;
    return close(fd) == 0 && done;
}

static int create_tree(struct listing_fetch *f, struct dsdn_error *error)
{
    if (mkdir(f->path, 0700) != 0) return fail_writing(error);
    int rc = dsdn_io_open(&dsdn_io_system, f->path, O_RDONLY | O_DIRECTORY, 0, &f->fd, error);
    for (uint32_t i = 1; !rc && i < f->listing.node_cnt && !f->abandoned; i++)
        if (!create_node(f, i)) rc = fail_writing(error);
    return rc;
}

/* A program sees the same owner, modes and times as in the EROFS file. */
static int finish_tree(struct listing_fetch *f, struct dsdn_error *error)
{
    const struct timespec times[2] = {{.tv_sec = LISTING_TIME_S}, {.tv_sec = LISTING_TIME_S}};
    const uid_t user = f->options.user;
    const bool gives_away = user != geteuid();
    char path[LISTING_PATH_MAX + 1];
    for (uint32_t i = f->listing.node_cnt; i-- && !f->abandoned;) {
        listing_path(&f->listing, i, path);
        if (utimensat(f->fd, path, times, 0) != 0 ||
            fchmodat(f->fd, path, listing_mode(&f->listing.nodes[i]), 0) != 0 ||
            (gives_away && fchownat(f->fd, path, user, user, 0) != 0))
            return fail_writing(error);
    }
    return DSDN_OK;
}

/* ---- extents ---- */

static void end_extent(struct listing_fetch *f)
{
    if (f->file_fd >= 0) close(f->file_fd);
    dsdn_file_cipher_free(f->cipher);
    f->file_fd = -1;
    f->cipher = NULL;
    f->written = 0;
}

static int write_text(struct listing_fetch *f, const uint8_t *text, uint32_t len, struct dsdn_error *error)
{
    const struct listing_extent *x = &f->walk.extent;
    uint64_t offset = x->offset + f->written;
    char path[LISTING_PATH_MAX + 1];
    if (!f->options.is_tree) offset += listing_erofs_offset(&f->listing, x->node);
    if (f->options.is_tree && f->file_fd < 0) {
        listing_path(&f->listing, x->node, path);
        f->file_fd = openat(f->fd, path, O_WRONLY | O_CLOEXEC);
        if (f->file_fd < 0) return fail_writing(error);
    }
    int rc = dsdn_io_write_at(&dsdn_io_system, f->options.is_tree ? f->file_fd : f->fd, text, len, offset,
                              WHAT, error);
    f->written += len;
    if (f->written == x->size) end_extent(f);
    return rc;
}

/* Takes bytes up to the end of a segment, and sets *len to their number. */
static int take_sealed(struct listing_fetch *f, const uint8_t *bytes, uint32_t *len, struct dsdn_error *error)
{
    static const uint8_t no_object[32];
    const struct listing_extent *x = &f->walk.extent;
    const uint32_t text_len = (uint32_t)MIN(x->size - f->written, DSDN_FILE_TEXT);
    const uint64_t number = f->written / DSDN_FILE_TEXT;
    struct dsdn_view sealed = {bytes, text_len + DSDN_FILE_TAG};
    *len = MIN(*len, (uint32_t)sealed.len - f->filled);
    if (*len < sealed.len) {
        sealed.bytes = f->segment;
        memcpy(f->segment + f->filled, bytes, *len);
        f->filled += *len;
        if (f->filled < sealed.len) return DSDN_OK;
        f->filled = 0;
    }
    if (!f->cipher && !(f->cipher = dsdn_file_cipher_new(x->enc, x->key, no_object)))
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "cannot set up cipher %u for " WHAT, x->enc);
    if (!dsdn_file_open_into(f->cipher, (uint32_t)(number >> 16), (uint32_t)(number & 0xffff), false, sealed,
                             f->segment))
        return dsdn_fail(error, DSDN_E_CHECKSUM, "segment %" PRIu64 " of file %u of " WHAT " does not open",
                         number, x->node);
    return write_text(f, f->segment, text_len, error);
}

static int write_read(struct listing_fetch *f, const struct read *r, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    for (uint64_t left = r->range.wanted; left && !rc && !f->abandoned;) {
        uint32_t len = (uint32_t)MIN(f->walk.len, left);
        assert(f->walk.source == r->range.source && f->walk.offset + len <= r->range.offset + r->range.len);
        const uint8_t *bytes = r->fetch.bytes + (f->walk.offset - r->range.offset);
        rc = f->walk.extent.enc ? take_sealed(f, bytes, &len, error) : write_text(f, bytes, len, error);
        listing_walk_skip(&f->walk, len);
        left -= len;
    }
    return rc;
}

/* ---- the worker ---- */

static int create_erofs(struct listing_fetch *f, struct dsdn_error *error)
{
    int rc = dsdn_io_open(&dsdn_io_system, f->path, O_WRONLY | O_CREAT | O_EXCL, 0644, &f->fd, error);
    return rc ? rc : listing_erofs_write(&f->listing, f->fd, error);
}

static void run_job(struct work_item *job)
{
    struct listing_fetch *f = (struct listing_fetch *)job;
    struct dsdn_error *error = &f->failure;
    if (f->stage == CREATING) error->code = (f->options.is_tree ? create_tree : create_erofs)(f, error);
    if (f->stage == WRITING) error->code = write_read(f, &f->reads[f->first], error);
    if (f->stage == FINISHING && f->options.is_tree) error->code = finish_tree(f, error);
}

static void destroy(struct listing_fetch *f)
{
    end_extent(f);
    if (f->fd >= 0) close(f->fd);
    for (size_t i = 0; i < READS; i++) free(f->reads[i].fetch.bytes);
    listing_close(&f->listing);
    sodium_memzero(f->segment, sizeof f->segment);
    free(f);
}

static void end_job(struct work_item *job)
{
    struct listing_fetch *f = (struct listing_fetch *)job;
    f->on_worker = false;
    if (f->abandoned) {
        destroy(f);
    } else if (f->stage == WRITING) {
        f->done += f->reads[f->first].range.wanted;
        f->first = (f->first + 1) % READS;
        f->cnt--;
    } else {
        f->stage = f->stage == CREATING ? WRITING : DONE;
    }
}

/* ---- the loop ---- */

/* *size is that of the source. */
static int check_source(const struct listing_fetch *f, const struct listing_source *listed, uint64_t *size,
                        struct dsdn_error *error)
{
    struct listing_source found = *listed;
    int rc = listing_source_look_up(f->options.remote, &f->listing.bucket, &found, size, error);
    if (rc || dsdn_equal32(found.mark, listed->mark)) return rc;
    return dsdn_fail(error, DSDN_E_NOT_FOUND, "the bucket of " WHAT " has other bytes in %016" PRIx64 " now",
                     listed->id);
}

static int ask(struct listing_fetch *f, struct read *r, struct dsdn_error *error)
{
    const struct listing_source source = listing_source_at(&f->listing, r->range.source);
    uint64_t size;
    int rc = check_source(f, &source, &size, error);
    if (rc) return rc;
    if (r->range.offset + r->range.len > size)
        return dsdn_fail(error, DSDN_E_MALFORMED, "the listing of " WHAT " has a span beyond its pack");
    uint8_t *bytes = r->fetch.bytes ? r->fetch.bytes : malloc(LISTING_RANGE_MAX);
    if (!bytes) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for " WHAT);
    r->fetch = (struct remote_fetch){.bucket = f->listing.bucket, .bytes = bytes};
    if (source.is_volume) {
        r->fetch.volume = source.id;
        r->fetch.offset = r->range.offset;
        r->fetch.len = r->range.len;
    } else {
        r->fetch.pack = source.id;
        r->fetch.first = (uint32_t)(r->range.offset / DSDN_LEAF_BYTES);
        r->fetch.leaf_cnt = (r->range.len + DSDN_LEAF_BYTES - 1) / DSDN_LEAF_BYTES;
    }
    f->options.remote->fetch(f->options.remote->self, &r->fetch);
    f->cnt++;
    return DSDN_OK;
}

static int ask_ahead(struct listing_fetch *f, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    while (!rc && f->cnt < READS) {
        struct read *r = &f->reads[(f->first + f->cnt) % READS];
        if (!listing_walk_range(&f->ahead, &r->range)) break;
        rc = ask(f, r, error);
    }
    return rc;
}

int listing_fetch_step(struct listing_fetch *f, struct dsdn_error *error)
{
    if (!f->on_worker && f->failure.code) return dsdn_fail(error, f->failure.code, "%s", f->failure.message);
    int rc = ask_ahead(f, error);
    if (rc || f->stage == DONE) return rc;
    if (f->on_worker) return DSDN_E_AGAIN;
    if (f->stage == WRITING && !f->cnt) f->stage = FINISHING;
    const struct remote_fetch *next = &f->reads[f->first].fetch;
    if (f->stage == WRITING && next->code == DSDN_E_AGAIN) return DSDN_E_AGAIN;
    if (f->stage == WRITING && next->code) return dsdn_fail(error, next->code, "%s", next->error.message);
    f->on_worker = true;
    f->job = (struct work_item){.run = run_job, .done = end_job};
    workers_add(f->options.jobs, WORK_USER, &f->job);
    return DSDN_E_AGAIN;
}

int listing_fetch_open(struct listing *listing, const struct listing_fetch_options *options,
                       struct listing_fetch **fetch, struct dsdn_error *error)
{
    const size_t path_len = strlen(options->path) + 1;
    struct listing_fetch *f = *fetch = calloc(1, sizeof *f + path_len);
    if (!f) {
        listing_close(listing);
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for " WHAT);
    }
    f->options = *options;
    f->options.path = memcpy(f->path, options->path, path_len);
    f->listing = *listing;
    *listing = (struct listing){.nodes = NULL};
    f->ahead = f->walk = listing_walk_begin(&f->listing);
    f->fd = f->file_fd = -1;
    int rc = DSDN_OK;
    for (uint32_t i = 0; !rc && i < f->listing.source_cnt; i++) {
        const struct listing_source source = listing_source_at(&f->listing, i);
        rc = check_source(f, &source, &(uint64_t){0}, error);
    }
    if (!rc) return DSDN_OK;
    destroy(f);
    *fetch = NULL;
    return rc;
}

uint64_t listing_fetch_done(const struct listing_fetch *f)
{
    return f->done;
}

void listing_fetch_free(struct listing_fetch *f)
{
    if (!f) return;
    for (uint32_t i = 0; i < f->cnt; i++) {
        struct remote_fetch *fetch = &f->reads[(f->first + i) % READS].fetch;
        if (fetch->code == DSDN_E_AGAIN) f->options.remote->cancel_fetch(f->options.remote->self, fetch);
    }
    f->abandoned = true;
    if (!f->on_worker) destroy(f);
}
