#include "adapters/days/copy.h"

#include "adapters/celestia/step.h"
#include "adapters/days/proof_archive.h"
#include "adapters/days/recent.h"
#include "adapters/days/store.h"
#include "net/download.h"
#include "net/http.h"
#include "net/workers.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

enum {
    NAME_LEN_MAX = 2048,
    SLICE_BYTES = 2 << 20,
    PIECE_BYTES = 64 << 10,
    RESERVE = 256 << 20, /* of the disk, which a download leaves free */
    TIMEOUT_MS = 30000,
    ATTEMPTS = 3,
    SLOTS = 2, /* for downloads: the heights that are wanted next may lie on both sides of a midnight */
    ENTRY_FIXED = 16,
};

struct history_copy {
    struct work_item job; /* first */
    struct workers *workers;
    const char *name, *scratch_dir;
    const uint8_t *genesis;
    unsigned user;
    atomic_bool cancelled;
    bool working;

    /* The job's while it is working. */
    uint64_t next, last;
    struct dsdn_buffer
        slice; /* from `next` on: a height as u64, the lengths of its proof and step as u32, and both */
    size_t taken;
    struct dsdn_error why; /* the height after the slice cannot be read */
    struct download_server server;
    struct days_index index;
    const struct day *downloaded[SLOTS];
    struct proof_archive file;
    uint64_t file_last;

    /* A ledger's heights after its last day (recent.h). */
    struct dsdn_buffer newest_step, page;
    uint64_t newest;      /* the height of that step; 0: it was not asked for */
    uint64_t page_height; /* of the entry at page_at */
    size_t page_at;
};

static bool is_url(const char *name)
{
    return strstr(name, "://") != NULL;
}

static bool is_recording(const char *name)
{
    struct stat status;
    return !is_url(name) && stat(name, &status) == 0 && S_ISREG(status.st_mode);
}

/* ---- downloads ---- */

static const char *name_in(const struct history_copy *c, const char *file, const char *suffix,
                           char out[DAY_PATH_CAP])
{
    (void)snprintf(out, DAY_PATH_CAP, "%s%s%s%s", c->name, c->name[strlen(c->name) - 1] == '/' ? "" : "/",
                   file, suffix);
    return out;
}

static const char *slot_path(const struct history_copy *c, size_t slot, char out[DAY_PATH_CAP])
{
    (void)snprintf(out, DAY_PATH_CAP, "%s/day%zu.download", c->scratch_dir, (size_t)c->user * SLOTS + slot);
    return out;
}

/* Appends a piece, which may be empty.  TRUNCATED: the file has no more. */
static int receive(const struct history_copy *c, struct download *d, struct dsdn_buffer *out,
                   struct dsdn_error *error)
{
    size_t len = 0;
    if (c->cancelled) return dsdn_fail(error, DSDN_E_INTERRUPTED, "cancelled");
    int rc = dsdn_buffer_reserve(out, out->len + PIECE_BYTES, error);
    if (!rc) rc = download_read(d, out->bytes + out->len, PIECE_BYTES, &len, error);
    if (!rc) out->len += len;
    return rc;
}

static int download_whole(struct history_copy *c, const char *file, size_t most, struct dsdn_buffer *out,
                          struct dsdn_error *error)
{
    char url[DAY_PATH_CAP];
    struct download *d = NULL;
    int rc = download_new_whole(&c->server, name_in(c, file, "", url), most, &d, error);
    out->len = 0;
    while (!rc) rc = receive(c, d, out, error);
    download_free(d);
    if (rc != DSDN_E_TRUNCATED) out->len = 0;
    return rc == DSDN_E_TRUNCATED ? DSDN_OK : rc;
}

static int download_index(struct history_copy *c, struct dsdn_error *error)
{
    struct dsdn_buffer text = {NULL, 0, 0};
    int rc = download_whole(c, DAYS_INDEX, DAYS_INDEX_MAX, &text, error);
    if (!rc) rc = days_index_parse((struct dsdn_view){text.bytes, text.len}, &c->index, error);
    dsdn_buffer_free(&text);
    return rc;
}

static int check_room(int fd, const struct day *day, struct dsdn_error *error)
{
    struct statvfs disk;
    const uint64_t room = fstatvfs(fd, &disk) == 0 ? (uint64_t)disk.f_bavail * disk.f_frsize : UINT64_MAX;
    if (room >= RESERVE && room - RESERVE >= day->bytes) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_NO_SPACE, "the disk has no room for the %" PRIu64 " bytes of %s",
                     day->bytes, day->date);
}

static int download_day(struct history_copy *c, const struct day *day, const char *path,
                        struct dsdn_error *error)
{
    char url[DAY_PATH_CAP];
    struct dsdn_buffer piece = {NULL, 0, 0};
    struct download *d = NULL;
    int fd, rc = dsdn_io_open(&dsdn_io_system, path, O_WRONLY | O_CREAT | O_TRUNC, 0600, &fd, error);
    if (rc) return rc;
    rc = check_room(fd, day, error);
    if (!rc) rc = download_new(&c->server, name_in(c, day->date, DAYS_SUFFIX, url), day->bytes, &d, error);
    for (uint64_t at = 0; !rc && at < day->bytes; at += piece.len) {
        piece.len = 0;
        rc = receive(c, d, &piece, error);
        if (!rc) rc = dsdn_io_write_at(&dsdn_io_system, fd, piece.bytes, piece.len, at, path, error);
    }
    close(fd);
    download_free(d);
    dsdn_buffer_free(&piece);
    return rc;
}

/* ---- the job ---- */

static int lacks(uint64_t height, struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_NOT_FOUND, "it does not have height %" PRIu64, height);
}

static int load_index(struct history_copy *c, struct dsdn_error *error)
{
    char path[DAY_PATH_CAP];
    int rc = is_url(c->name)
                 ? download_index(c, error)
                 : days_index_load(&dsdn_io_system, name_in(c, DAYS_INDEX, "", path), &c->index, error);
    if (!rc && !dsdn_equal32(c->index.genesis, c->genesis))
        rc = dsdn_fail(error, DSDN_E_WRONG_GENESIS, "the folder belongs to another network");
    if (rc) days_index_free(&c->index);
    return rc;
}

static int fetch_day(struct history_copy *c, const struct day *day, char path[DAY_PATH_CAP],
                     struct dsdn_error *error)
{
    const size_t slot = (size_t)(day - c->index.days) % SLOTS;
    (void)slot_path(c, slot, path);
    const int rc = c->downloaded[slot] == day ? DSDN_OK : download_day(c, day, path, error);
    c->downloaded[slot] = rc ? NULL : day;
    return rc;
}

static int open_day(struct history_copy *c, const struct day *day, uint64_t height, struct dsdn_error *error)
{
    char path[DAY_PATH_CAP];
    int rc = DSDN_OK;
    c->file_last = day->last;
    if (is_url(c->name))
        rc = fetch_day(c, day, path, error);
    else
        (void)name_in(c, day->date, DAYS_SUFFIX, path);
    if (!rc) rc = proof_archive_open(&c->file, path, c->genesis, PROOFS_IN_ORDER, error);
    return rc ? rc : proof_archive_seek(&c->file, height, error);
}

/* It begins earlier, for the steps that are in earlier proofs. */
static int open_recording(struct history_copy *c, uint64_t height, struct dsdn_error *error)
{
    c->file_last = UINT64_MAX;
    int rc =
        c->file.source ? DSDN_OK : proof_archive_open(&c->file, c->name, c->genesis, PROOFS_IN_ORDER, error);
    return rc ? rc
              : proof_archive_seek(&c->file, height > COPY_STEP_REACH ? height - COPY_STEP_REACH : 0, error);
}

/* A plain mirror has no such files, and may refuse them with any status. */
static int find_newest(struct history_copy *c, uint64_t height, struct dsdn_error *error)
{
    struct dsdn_header_link link;
    if (height <= c->newest) return DSDN_OK;
    if (download_whole(c, RECENT_STEP, DSDN_STEP_MAX, &c->newest_step, error) ||
        !dsdn_step_link_read((struct dsdn_view){c->newest_step.bytes, c->newest_step.len}, &link))
        link.height = 0;
    c->newest = link.height;
    return height <= c->newest ? DSDN_OK : lacks(height, error);
}

static int read_recent(struct history_copy *c, uint64_t height, struct dsdn_da_height *out,
                       struct dsdn_error *error)
{
    char name[32];
    int rc = find_newest(c, height, error);
    if (!rc && (c->page_height != height || c->page_at >= c->page.len)) {
        (void)snprintf(name, sizeof name, RECENT_PROOFS "%" PRIu64, height);
        c->page_at = 0;
        rc = download_whole(c, name, DOWNLOAD_AHEAD - 1, &c->page, error);
    }
    if (rc) return rc;
    *out = (struct dsdn_da_height){.height = height};
    if (!recent_take_entry((struct dsdn_view){c->page.bytes, c->page.len}, &c->page_at, &out->step,
                           &out->proof))
        return dsdn_fail(error, DSDN_E_TRUNCATED, "the proof of height %" PRIu64 " is cut off", height);
    if (height == c->newest) out->step = (struct dsdn_view){c->newest_step.bytes, c->newest_step.len};
    c->page_height = height + 1;
    return DSDN_OK;
}

/* The first height from this one on. */
static int read_height(struct history_copy *c, uint64_t height, struct dsdn_da_height *out,
                       struct dsdn_error *error)
{
    struct proof_archive *file = &c->file;
    const bool is_next = file->height && file->height + 1 == height && height <= c->file_last;
    int rc = DSDN_OK;
    if (!is_next && is_recording(c->name)) {
        rc = open_recording(c, height, error);
    } else if (!is_next) {
        if (dsdn_zero32(c->index.genesis)) rc = load_index(c, error);
        if (rc) return rc;
        const struct day *day = days_index_find(&c->index, height);
        if (!day && is_url(c->name)) return read_recent(c, height, out, error);
        rc = day && day->first <= c->last ? open_day(c, day, height, error) : lacks(height, error);
    }
    if (rc) return rc;
    while (!rc && file->height < height && !c->cancelled) rc = proof_archive_next(file, error);
    if (rc == DSDN_E_NOT_FOUND || (!rc && (file->height < height || file->height > c->last)))
        return lacks(height, error);
    *out = (struct dsdn_da_height){.height = file->height,
                                   .proof = {file->proof.bytes, file->proof.len},
                                   .step = {file->step.bytes, file->step.len}};
    return rc;
}

static int add_to_slice(struct history_copy *c, const struct dsdn_da_height *h, struct dsdn_error *error)
{
    const size_t before = c->slice.len;
    uint8_t fixed[ENTRY_FIXED];
    dsdn_store64(fixed, h->height);
    dsdn_store32(fixed + 8, (uint32_t)h->proof.len);
    dsdn_store32(fixed + 12, (uint32_t)h->step.len);
    int rc = dsdn_buffer_add(&c->slice, fixed, sizeof fixed, error);
    if (!rc && h->proof.len) rc = dsdn_buffer_add(&c->slice, h->proof.bytes, h->proof.len, error);
    if (!rc && h->step.len) rc = dsdn_buffer_add(&c->slice, h->step.bytes, h->step.len, error);
    if (rc) c->slice.len = before;
    return rc;
}

static void read_slice(struct work_item *job)
{
    struct history_copy *c = (struct history_copy *)job;
    struct dsdn_da_height h = {.height = c->next - 1};
    int rc = DSDN_OK;
    c->slice.len = c->taken = 0;
    while (!rc && h.height < c->last && c->slice.len < SLICE_BYTES) {
        rc = read_height(c, h.height + 1, &h, &c->why);
        if (!rc) rc = add_to_slice(c, &h, &c->why);
    }
    if (rc) proof_archive_close(&c->file);
    c->why.code = rc == DSDN_E_AGAIN ? DSDN_E_IO : rc; /* a download has given up */
}

static void slice_done(struct work_item *job)
{
    ((struct history_copy *)job)->working = false;
}

/* ---- the caller's thread ---- */

static int check_contents(const char *name, const uint8_t *genesis, struct dsdn_error *error)
{
    struct history_copy c = {.name = name, .genesis = genesis};
    struct dsdn_error why = DSDN_ERROR_INIT;
    const bool is_file = is_recording(name);
    const int rc =
        is_file ? proof_archive_open(&c.file, name, genesis, PROOFS_AT_RANDOM, &why) : load_index(&c, &why);
    proof_archive_close(&c.file);
    days_index_free(&c.index);
    if (!rc) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_USAGE, "the history %.150s is not %s: %.200s", name,
                     is_file ? "a recording or an export of this network"
                             : "a folder of this network's days, such as DATA/days, with an " DAYS_INDEX,
                     why.message);
}

int history_copy_check(const char *name, const uint8_t *genesis, struct dsdn_error *error)
{
    if (strlen(name) > NAME_LEN_MAX)
        return dsdn_fail(error, DSDN_E_USAGE, "the URL or path of the history has more than %d characters",
                         NAME_LEN_MAX);
    if (is_url(name)) return dsdn_http_check(name, error);
    if (access(name, R_OK) == 0 && !dsdn_io_special(name)) return check_contents(name, genesis, error);
    return dsdn_fail(
        error, DSDN_E_USAGE,
        "the history %.200s is neither a URL nor a readable folder or file; correct or remove --history-from",
        name);
}

static int take_height(struct history_copy *c, struct dsdn_da_height *out)
{
    const uint8_t *at = c->slice.bytes + c->taken;
    *out =
        (struct dsdn_da_height){.height = dsdn_load64(at), .proof = {at + ENTRY_FIXED, dsdn_load32(at + 8)}};
    out->step = (struct dsdn_view){out->proof.bytes + out->proof.len, dsdn_load32(at + 12)};
    c->taken += ENTRY_FIXED + out->proof.len + out->step.len;
    c->next = out->height + 1;
    return DSDN_OK;
}

bool history_copy_is_busy(struct history_copy *c)
{
    if (c->working) workers_done(c->workers);
    return c->working;
}

int history_copy_get(struct history_copy *c, uint64_t height, uint64_t last, struct dsdn_da_height *out,
                     struct dsdn_error *error)
{
    if (history_copy_is_busy(c)) return DSDN_E_AGAIN;
    if (height == c->next && c->taken < c->slice.len) return take_height(c, out);
    if (height == c->next && c->why.code) return dsdn_fail(error, c->why.code, "%s", c->why.message);
    c->next = height;
    c->last = last;
    c->working = true;
    c->job = (struct work_item){.run = read_slice, .done = slice_done};
    workers_add(c->workers, WORK_HEAL, &c->job);
    return DSDN_E_AGAIN;
}

/* history_copy_get polls for the result. */
static void on_wake(void *self)
{
    (void)self;
}

int history_copy_open(const char *name, const uint8_t *genesis, const char *scratch_dir, unsigned user,
                      struct history_copy **out, struct dsdn_error *error)
{
    struct history_copy *c = calloc(1, sizeof *c);
    if (!c) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory to read a copy of the history");
    c->name = name;
    c->genesis = genesis;
    c->scratch_dir = scratch_dir;
    c->user = user;
    c->server = (struct download_server){.timeout_ms = TIMEOUT_MS, .attempts = ATTEMPTS};
    const int rc = workers_new(2, on_wake, NULL, &c->workers, error);
    if (rc) free(c);
    *out = rc ? NULL : c;
    return rc;
}

void history_copy_close(struct history_copy *c)
{
    char path[DAY_PATH_CAP];
    if (!c) return;
    c->cancelled = true;
    workers_free(c->workers);
    for (size_t slot = 0; slot < SLOTS; slot++) (void)unlink(slot_path(c, slot, path));
    proof_archive_close(&c->file);
    days_index_free(&c->index);
    dsdn_buffer_free(&c->slice);
    dsdn_buffer_free(&c->newest_step);
    dsdn_buffer_free(&c->page);
    free(c);
}
