#include "adapters/days/keep/copy.h"

#include "adapters/days/proof_archive.h"
#include "adapters/days/read/recent.h"
#include "adapters/days/store.h"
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
    SLICE_BYTES = 2 << 20,
    PIECE_BYTES = 64 << 10,
    RESERVE = 256 << 20, /* of the disk, which a download leaves free */
    TIMEOUT_MS = 30000,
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
    struct mirror mirror;  /* its name is NULL until the index has been read */
    const struct day *downloaded[SLOTS];
    struct proof_archive file;
    uint64_t file_last;
    struct recent recent;
    bool may_grow; /* `why` is only that a ledger has no newer height */
};

static bool is_recording(const char *name)
{
    struct stat status;
    return !mirror_is_url(name) && stat(name, &status) == 0 && S_ISREG(status.st_mode);
}

/* ---- downloads ---- */

static const char *slot_path(const struct history_copy *c, size_t slot, char out[DAY_PATH_CAP])
{
    (void)snprintf(out, DAY_PATH_CAP, "%s/day%zu.download", c->scratch_dir, (size_t)c->user * SLOTS + slot);
    return out;
}

static int check_room(int fd, const struct day *day, struct dsdn_error *error)
{
    struct statvfs disk;
    const uint64_t room = fstatvfs(fd, &disk) == 0 ? (uint64_t)disk.f_bavail * disk.f_frsize : UINT64_MAX;
    if (room >= RESERVE && room - RESERVE >= day->bytes) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_NO_SPACE, "the disk has no room for the %" PRIu64 " bytes of %s",
                     day->bytes, day->date);
}

static int download_day(struct history_copy *c, const struct day *day, struct mirror_file *from,
                        const char *path, struct dsdn_error *error)
{
    struct dsdn_buffer piece = {NULL, 0, 0};
    int fd, rc = dsdn_io_open(&dsdn_io_system, path, O_WRONLY | O_CREAT | O_TRUNC, 0600, &fd, error);
    if (rc) return rc;
    rc = check_room(fd, day, error);
    if (!rc) rc = dsdn_buffer_reserve(&piece, PIECE_BYTES, error);
    for (uint64_t at = 0; !rc && at < day->bytes; at += piece.len) {
        rc = c->cancelled ? dsdn_fail(error, DSDN_E_INTERRUPTED, "cancelled")
                          : mirror_file_read(from, piece.bytes, PIECE_BYTES, &piece.len, error);
        if (!rc) rc = dsdn_io_write_at(&dsdn_io_system, fd, piece.bytes, piece.len, at, path, error);
    }
    close(fd);
    dsdn_buffer_free(&piece);
    return rc;
}

/* ---- the job ---- */

static int lacks(uint64_t height, struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_NOT_FOUND, "it does not have height %" PRIu64, height);
}

static bool is_cancelled(const void *self)
{
    return ((const struct history_copy *)self)->cancelled;
}

static int open_mirror(struct history_copy *c, struct dsdn_error *error)
{
    const struct mirror_patience patience = {.timeout_ms = TIMEOUT_MS, .is_stopped = is_cancelled, .self = c};
    int rc = mirror_open(&c->mirror, c->name, false, &patience, error);
    if (!rc) rc = mirror_check_network(&c->mirror, c->genesis, error);
    if (!rc) return DSDN_OK;
    mirror_close(&c->mirror);
    c->mirror.name = NULL;
    return rc;
}

static int fetch_day(struct history_copy *c, const struct day *day, struct mirror_file *from,
                     char path[DAY_PATH_CAP], struct dsdn_error *error)
{
    const size_t slot = (size_t)(day - c->mirror.index.days) % SLOTS;
    (void)slot_path(c, slot, path);
    const int rc = c->downloaded[slot] == day ? DSDN_OK : download_day(c, day, from, path, error);
    c->downloaded[slot] = rc ? NULL : day;
    return rc;
}

static int open_day(struct history_copy *c, const struct day *day, uint64_t height, struct dsdn_error *error)
{
    char path[DAY_PATH_CAP];
    struct mirror_file from;
    int rc = mirror_file_open(&from, &c->mirror, day, error);
    c->file_last = day->last;
    if (!rc && from.download) rc = fetch_day(c, day, &from, path, error);
    if (!rc)
        rc = proof_archive_open(&c->file, from.download ? path : from.name, c->genesis, PROOFS_IN_ORDER,
                                error);
    mirror_file_close(&from);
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

/* A ledger's heights after its last day.  A plain mirror has none. */
static int read_recent(struct history_copy *c, uint64_t height, struct dsdn_da_height *out,
                       struct dsdn_error *error)
{
    if (height > c->recent.last && !recent_open(&c->recent, &c->mirror, height - 1)) {
        c->may_grow = c->recent.has_answered;
        return lacks(height, error);
    }
    *out = (struct dsdn_da_height){.height = height};
    return recent_read(&c->recent, height, &out->proof, &out->step, error);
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
        if (!c->mirror.name) rc = open_mirror(c, error);
        if (rc) return rc;
        const struct day *day = days_index_find(&c->mirror.index, height);
        if (!day && mirror_is_url(c->name)) return read_recent(c, height, out, error);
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
    c->may_grow = false;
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
        is_file ? proof_archive_open(&c.file, name, genesis, PROOFS_AT_RANDOM, &why) : open_mirror(&c, &why);
    proof_archive_close(&c.file);
    mirror_close(&c.mirror);
    if (!rc) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_USAGE, "the history %.150s is not %s: %.200s", name,
                     is_file ? "a recording or an export of this network"
                             : "a folder of this network's days, such as DATA/days, with an " DAYS_INDEX,
                     why.message);
}

int history_copy_check(const char *name, const uint8_t *genesis, struct dsdn_error *error)
{
    if (strlen(name) > MIRROR_NAME_MAX)
        return dsdn_fail(error, DSDN_E_USAGE, "the URL or path of the history has more than %d characters",
                         MIRROR_NAME_MAX);
    if (strstr(name, "://")) return dsdn_http_check(name, error);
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

bool history_copy_may_grow(struct history_copy *c)
{
    if (c->working || !c->may_grow || c->taken < c->slice.len) return false;
    c->why.code = DSDN_OK;
    c->may_grow = false;
    return true;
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
    for (size_t slot = 0; mirror_is_url(c->name) && slot < SLOTS; slot++)
        (void)unlink(slot_path(c, slot, path));
    proof_archive_close(&c->file);
    mirror_close(&c->mirror);
    recent_close(&c->recent);
    dsdn_buffer_free(&c->slice);
    free(c);
}
