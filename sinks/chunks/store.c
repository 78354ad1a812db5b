#include "sinks/chunks/private.h"

#include "log/index.h"
#include "log/small_file.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#define IDENTITY_LEN 104u               /* magic[8], node[32], genesis[32], random id[32] */
#define CHECK_BYTES  ((off_t)256 << 20) /* an index up to this size is looked through at every open */

static const struct dsdn_small_file identity_file = {
    .what = "the identity file of the chunk store",
    .remedy = "restore it from a backup",
    .magic = "DSDNCHK1",
    .len = IDENTITY_LEN};

static int system_allocate(void *self, int fd, uint64_t len)
{
    (void)self;
    if (fallocate(fd, FALLOC_FL_KEEP_SIZE, 0, (off_t)len) == 0) return 0;
    return errno == EOPNOTSUPP || errno == ENOSYS ? 0
                                                  : errno; /* such a file system says so when it is written */
}

static int system_space(void *self, const char *dir, struct dsdn_chunks_space *space)
{
    struct statvfs is;
    (void)self;
    if (statvfs(dir, &is) < 0) return errno;
    *space = (struct dsdn_chunks_space){.total_bytes = (uint64_t)is.f_blocks * is.f_frsize,
                                        .free_bytes = (uint64_t)is.f_bavail * is.f_frsize,
                                        .total_inodes = is.f_files,
                                        .free_inodes = is.f_favail};
    return 0;
}

static const struct dsdn_chunks_disk system_disk = {system_allocate, system_space, NULL};

/* ---- names ---- */

struct name dsdn_chunks_sub(const struct dsdn_chunks *s, const char *name)
{
    struct name path;
    snprintf(path.text, sizeof path.text, "%s/%.100s", s->dir, name);
    return path;
}

static void hex(const uint8_t chunk[32], char out[65])
{
    for (size_t i = 0; i < 32; i++) snprintf(out + 2 * i, 3, "%02x", chunk[i]);
}

struct name dsdn_chunks_file(const struct dsdn_chunks *s, enum kept_kind kind, const uint8_t chunk[32],
                             uint64_t time_ms)
{
    char name[128], digits[65];
    hex(chunk, digits);
    if (kind == KEPT_STORED) snprintf(name, sizeof name, "objects/%.2s/%s", digits, digits);
    if (kind == KEPT_TRASH)
        snprintf(name, sizeof name, "trash/%llu/%s", (unsigned long long)(time_ms / DAY_MS), digits);
    if (kind == KEPT_BAD) snprintf(name, sizeof name, "bad/%s", digits);
    return dsdn_chunks_sub(s, name);
}

struct name dsdn_chunks_staging(const struct dsdn_chunks *s, const uint8_t chunk[32], const char *end)
{
    char name[128], digits[65];
    hex(chunk, digits);
    snprintf(name, sizeof name, "staging/%s%s", digits, end);
    return dsdn_chunks_sub(s, name);
}

bool dsdn_chunks_parse(const char *name, const char *end, uint8_t chunk[32])
{
    for (size_t i = 0; i < 64; i++) {
        char c = name[i];
        int digit = c >= '0' && c <= '9' ? c - '0' : c >= 'a' && c <= 'f' ? c - 'a' + 10 : -1;
        if (digit < 0) return false;
        chunk[i / 2] = (uint8_t)(i % 2 ? chunk[i / 2] | digit : digit << 4);
    }
    return strcmp(name + 64, end) == 0;
}

int dsdn_chunks_unlink(struct dsdn_chunks *s, const char *path, struct dsdn_error *error)
{
    if (s->io->unlink(s->io->self, path) == 0 || errno == ENOENT) return DSDN_OK;
    return dsdn_fail_errno(error, errno, "cannot remove %s", path);
}

int dsdn_chunks_move(struct dsdn_chunks *s, const char *from, const char *to, struct dsdn_error *error)
{
    if (s->io->rename(s->io->self, from, to) < 0)
        return dsdn_fail_errno(error, errno, "cannot move %s to %s", from, to);
    int rc = dsdn_io_sync_parent(s->io, to, error);
    return rc ? rc : dsdn_io_sync_parent(s->io, from, error);
}

/* ---- space ---- */

uint64_t dsdn_chunks_see(struct dsdn_chunks *s, uint64_t time_ms)
{
    pthread_mutex_lock(&s->lock);
    if (time_ms > s->seen_ms) s->seen_ms = time_ms;
    time_ms = s->seen_ms;
    pthread_mutex_unlock(&s->lock);
    return time_ms;
}

int dsdn_chunks_count(struct dsdn_chunks *s, struct dsdn_chunks_usage *u, struct dsdn_error *error)
{
    struct kept_total totals[KEPT_KINDS];
    dsdn_kept_totals(s->kept, totals);
    *u = (struct dsdn_chunks_usage){.stored_cnt = totals[KEPT_STORED].cnt,
                                    .stored_bytes = totals[KEPT_STORED].bytes,
                                    .staged_cnt = s->staged_cnt,
                                    .staged_bytes = s->staged_bytes,
                                    .trash_cnt = totals[KEPT_TRASH].cnt,
                                    .trash_bytes = totals[KEPT_TRASH].bytes,
                                    .bad_cnt = totals[KEPT_BAD].cnt,
                                    .bad_bytes = totals[KEPT_BAD].bytes,
                                    .pinned_bytes = s->pinned_bytes,
                                    .share_bytes = s->share_bytes,
                                    .reserve_bytes = s->reserve_bytes,
                                    .quota_bytes = s->quota_bytes,
                                    .oldest_check_ms = UINT64_MAX};
    int failed = s->disk->space(s->disk->self, s->dir, &u->disk);
    if (failed) return dsdn_fail_errno(error, failed, "cannot get the free space of %s", s->dir);
    if (u->quota_bytes) u->quota_bytes += s->pinned_bytes < s->beyond_quota_bytes ? s->pinned_bytes : s->beyond_quota_bytes;
    u->floor_bytes = s->floor_bytes;
    if (!u->floor_bytes)
        u->floor_bytes = u->disk.total_bytes / 50 > (1u << 30) ? u->disk.total_bytes / 50 : 1u << 30;
    uint64_t used = u->stored_bytes + u->staged_bytes + u->trash_bytes + u->bad_bytes + u->reserve_bytes;
    uint64_t kept_free = u->floor_bytes + s->promised_bytes;
    u->room_bytes = u->disk.free_bytes > kept_free ? u->disk.free_bytes - kept_free : 0;
    uint64_t left = !u->quota_bytes ? UINT64_MAX : u->quota_bytes > used ? u->quota_bytes - used : 0;
    if (u->room_bytes > left) u->room_bytes = left;
    u->inodes_short = u->disk.total_inodes && u->disk.free_inodes < u->disk.total_inodes / 50 + 1;
    if (u->inodes_short) u->room_bytes = 0;
    return DSDN_OK;
}

int dsdn_chunks_usage(struct dsdn_chunks *s, struct dsdn_chunks_usage *usage, struct dsdn_error *error)
{
    struct kept_entry oldest;
    uint32_t cnt;
    pthread_mutex_lock(&s->lock);
    int rc = dsdn_chunks_count(s, usage, error);
    pthread_mutex_unlock(&s->lock);
    if (!rc) rc = dsdn_kept_oldest(s->kept, KEPT_STORED, &oldest, 1, &cnt, error);
    if (!rc && cnt) usage->oldest_check_ms = oldest.time_ms;
    return rc;
}

void dsdn_chunks_set_quota(struct dsdn_chunks *s, uint64_t quota_bytes)
{
    pthread_mutex_lock(&s->lock);
    s->quota_bytes = quota_bytes;
    pthread_mutex_unlock(&s->lock);
}

static void reserve_is(struct dsdn_chunks *s, uint64_t bytes)
{
    pthread_mutex_lock(&s->lock);
    s->reserve_bytes = bytes;
    pthread_mutex_unlock(&s->lock);
}

void dsdn_chunks_fill_reserve(struct dsdn_chunks *s)
{
    struct name path = dsdn_chunks_sub(s, "reserve");
    struct dsdn_chunks_usage usage;
    pthread_mutex_lock(&s->lock);
    bool fits =
        !s->reserve_bytes && !dsdn_chunks_count(s, &usage, NULL) && usage.room_bytes >= s->reserve_size;
    pthread_mutex_unlock(&s->lock);
    int fd = -1;
    if (!fits || dsdn_io_open(s->io, path.text, O_RDWR | O_CREAT, 0600, &fd, NULL)) return;
    bool made = !s->disk->allocate(s->disk->self, fd, s->reserve_size) &&
                !dsdn_io_truncate(s->io, fd, s->reserve_size, path.text, NULL) &&
                !dsdn_io_sync(s->io, fd, path.text, NULL);
    s->io->close(s->io->self, fd);
    if (made)
        reserve_is(s, s->reserve_size);
    else
        (void)dsdn_chunks_unlink(s, path.text, NULL);
}

int dsdn_chunks_change(struct dsdn_chunks *s, const struct kept_change *changes, size_t cnt,
                       struct dsdn_error *error)
{
    int rc = dsdn_kept_change(s->kept, changes, cnt, error);
    if (rc != DSDN_E_NO_SPACE || s->io->unlink(s->io->self, dsdn_chunks_sub(s, "reserve").text) < 0)
        return rc;
    reserve_is(s, 0);
    return dsdn_kept_change(s->kept, changes, cnt, error);
}

/* ---- identity ---- */

/* Empty files that say something.  "closed": the last process ended in order, and all files are in the index.
 * "doubt": one did not, and nobody has gone through the whole index since.  "rebuild": the index is being
 * made again, so it has only some of the files. */
static int mark(struct dsdn_chunks *s, const char *name, struct dsdn_error *error)
{
    int fd, rc = dsdn_io_open(s->io, dsdn_chunks_sub(s, name).text, O_WRONLY | O_CREAT, 0600, &fd, error);
    if (!rc) s->io->close(s->io->self, fd);
    return rc;
}

/* Makes the folders that are not there: all of a new store, and those that somebody or something took away. */
int dsdn_chunks_make_folders(struct dsdn_chunks *s, bool is_new, struct dsdn_error *error)
{
    static const char *const subs[] = {"objects", "staging", "trash", "bad"};
    bool made = false;
    for (unsigned i = 0; i < 4 + FANOUT; i++) {
        char name[32];
        if (i < 4)
            snprintf(name, sizeof name, "%s", subs[i]);
        else
            snprintf(name, sizeof name, "objects/%02x", i - 4);
        struct name path = dsdn_chunks_sub(s, name);
        if (access(path.text, F_OK) == 0) continue;
        if (s->io->mkdir(s->io->self, path.text, 0755) < 0 && errno != EEXIST)
            return dsdn_fail_errno(error, errno, "cannot create %s", path.text);
        made = true;
    }
    if (!made || is_new) return DSDN_OK; /* dsdn_chunks_create always syncs */
    int rc = dsdn_io_sync_dir(s->io, dsdn_chunks_sub(s, "objects").text, error);
    return rc ? rc : dsdn_io_sync_dir(s->io, s->dir, error);
}

int dsdn_chunks_create(const char *dir, const struct dsdn_chunks_options *options, struct dsdn_error *error)
{
    struct dsdn_chunks s = {.io = options->io ? options->io : &dsdn_io_system};
    uint8_t identity[IDENTITY_LEN];
    int len = snprintf(s.dir, sizeof s.dir, "%s", dir);
    if (len < 0 || len >= (int)sizeof s.dir)
        return dsdn_fail(error, DSDN_E_USAGE, "the path %s is too long", dir);
    if (access(dsdn_chunks_sub(&s, "store.id").text, F_OK) == 0)
        return dsdn_fail_at(error, DSDN_E_EXISTS, dir, DSDN_NO_OFFSET, "a chunk store already exists here");
    if (s.io->mkdir(s.io->self, dir, 0755) < 0 && errno != EEXIST)
        return dsdn_fail_errno(error, errno, "cannot create %s", dir);
    int rc = dsdn_chunks_make_folders(&s, true, error);
    if (!rc) rc = mark(&s, "closed", error);
    if (!rc) rc = dsdn_io_sync_dir(s.io, dsdn_chunks_sub(&s, "objects").text, error);
    if (!rc) rc = dsdn_io_sync_parent(s.io, dir, error);
    memcpy(identity, identity_file.magic, 8);
    memcpy(identity + 8, options->node, 32);
    memcpy(identity + 40, options->genesis, 32);
    if (getrandom(identity + 72, 32, 0) != 32) return dsdn_fail_errno(error, errno, "cannot get random bytes");
    if (rc) return rc;
    return dsdn_small_file_write(s.io, &identity_file, dsdn_chunks_sub(&s, "store.id").text, identity, sizeof identity, error);
}

/* Where the file system is mounted that dir is on, or would be. */
static void mount_point(const char *dir, char out[PATH_MAX])
{
    struct stat at, up;
    char real[PATH_MAX], path[PATH_MAX];
    snprintf(path, sizeof path, "%s", dir);
    while (!realpath(path, real)) {
        char *slash = strrchr(path, '/');
        if (!slash) /* the working directory can be gone too */
            snprintf(path, sizeof path, "%s", strcmp(path, ".") == 0 ? "/" : ".");
        else if (slash == path)
            path[1] = 0;
        else
            *slash = 0;
    }
    snprintf(out, PATH_MAX, "%s", real);
    while (strcmp(out, "/") != 0 && stat(out, &at) == 0) {
        snprintf(path, sizeof path, "%s", out);
        char *slash = strrchr(path, '/');
        slash[slash == path] = 0;
        if (stat(path, &up) < 0 || up.st_dev != at.st_dev) return;
        snprintf(out, PATH_MAX, "%s", path);
    }
}

static int identify(struct dsdn_chunks *s, const struct dsdn_chunks_options *options,
                    struct dsdn_error *error)
{
    struct name path = dsdn_chunks_sub(s, "store.id");
    uint8_t bytes[IDENTITY_LEN];
    int rc = dsdn_small_file_read_into(s->io, &identity_file, path.text, bytes, error);
    if (rc == DSDN_E_NOT_FOUND) {
        char mount[PATH_MAX];
        mount_point(s->dir, mount);
        return dsdn_fail(error, rc,
                         "no chunk store in %.90s, which is on the file system mounted at %.90s: is its disk mounted?  "
                         "A new store is never created automatically",
                         s->dir, mount);
    }
    if (rc) return rc;
    if (!dsdn_equal32(bytes + 40, options->genesis))
        rc = dsdn_fail_at(error, DSDN_E_WRONG_GENESIS, path.text, 40,
                          "the chunk store belongs to another network");
    else if (!dsdn_equal32(bytes + 8, options->node)) {
        char digits[65], mount[PATH_MAX];
        hex(bytes + 8, digits);
        mount_point(s->dir, mount);
        rc = dsdn_fail_at(error, DSDN_E_USAGE, path.text, 8,
                          "the chunk store belongs to node %s: is another disk mounted at %.90s?", digits,
                          mount);
    } else
        memcpy(s->id, bytes + 72, 32);
    return rc;
}

/* ---- open and close ---- */

/* A full disk takes no mark: then an end in the middle costs time, because missing files are looked for
 * singly. */
static int rebuild(struct dsdn_chunks *s, struct dsdn_error *error)
{
    if (!mark(s, "rebuild", NULL)) (void)dsdn_io_sync_dir(s->io, s->dir, NULL);
    int rc = dsdn_chunks_rebuild(s, error);
    return rc ? rc : dsdn_chunks_unlink(s, dsdn_chunks_sub(s, "rebuild").text, error);
}

static int open_index(struct dsdn_chunks *s, struct dsdn_chunks_report *report, struct dsdn_error *error)
{
    struct name dir = dsdn_chunks_sub(s, "index.lmdb"), data = dsdn_chunks_sub(s, "index.lmdb/data.mdb");
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct stat is;
    /* A look at every page of a large index takes long, and a kill does it no harm.  But when it is damaged
     * it may end the process that reads it: after the second end without a reason it is looked at. */
    bool doubt = report->unclean && access(dsdn_chunks_sub(s, "doubt").text, F_OK) == 0, fresh = false;
    bool check = doubt || stat(data.text, &is) < 0 || is.st_size < CHECK_BYTES;
    if (report->unclean && !doubt) mark(s, "doubt", NULL);
    int rc = access(dsdn_chunks_sub(s, "rebuild").text, F_OK) == 0
                 ? dsdn_fail(&why, DSDN_E_TRUNCATED, "it was not finished")
                 : dsdn_kept_open(dir.text, s->id, check, &s->kept, &fresh, &why);
    if (rc == DSDN_E_CHECKSUM || rc == DSDN_E_TRUNCATED || rc == DSDN_E_MALFORMED || rc == DSDN_E_FORMAT ||
        rc == DSDN_E_TOO_LARGE) {
        snprintf(report->index_reason, sizeof report->index_reason, "%.250s", why.message);
        rc = dsdn_index_drop(dir.text, &why);
        if (!rc) rc = dsdn_kept_open(dir.text, s->id, false, &s->kept, &fresh, &why);
    } else if (fresh)
        snprintf(report->index_reason, sizeof report->index_reason, "there was none");
    if (rc) {
        if (error) *error = why;
        return rc;
    }
    report->index_rebuilt = fresh;
    return fresh ? rebuild(s, error) : DSDN_OK;
}

static int start(struct dsdn_chunks *s, const struct dsdn_chunks_options *options,
                 struct dsdn_chunks_report *report, struct dsdn_error *error)
{
    struct name lock = dsdn_chunks_sub(s, "lock"), closed = dsdn_chunks_sub(s, "closed"),
                reserve = dsdn_chunks_sub(s, "reserve");
    struct stat is;
    int rc = identify(s, options, error);
    if (!rc) rc = dsdn_io_open(s->io, lock.text, O_RDWR | O_CREAT, 0600, &s->lock_fd, error);
    if (!rc) rc = dsdn_io_lock(s->io, s->lock_fd, lock.text, error);
    if (!rc) rc = dsdn_chunks_make_folders(s, false, error);
    if (rc) return rc;
    memcpy(report->store, s->id, 32);
    /* The mark of a clean end goes first: whatever happens from here on, the next open knows. */
    report->unclean = access(closed.text, F_OK) < 0;
    if (report->unclean) s->unseen = 0;
    if (!report->unclean) rc = dsdn_chunks_unlink(s, closed.text, error);
    if (!rc && !report->unclean) rc = dsdn_io_sync_dir(s->io, s->dir, error);
    if (stat(reserve.text, &is) == 0) s->reserve_bytes = (uint64_t)is.st_size;
    if (!rc) rc = dsdn_chunks_load_pins(s, error);
    if (!rc) rc = open_index(s, report, error);
    if (!rc) rc = dsdn_chunks_load_stages(s, report, error);
    if (!rc) dsdn_chunks_fill_reserve(s);
    return rc;
}

int dsdn_chunks_open(const char *dir, const struct dsdn_chunks_options *options, struct dsdn_chunks **store,
                     struct dsdn_chunks_report *report, struct dsdn_error *error)
{
    struct dsdn_chunks_report unread;
    if (!report) report = &unread;
    *report = (struct dsdn_chunks_report){0};
    *store = NULL;
    struct dsdn_chunks *s = calloc(1, sizeof *s);
    if (!s) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for the chunk store");
    s->io = options->io ? options->io : &dsdn_io_system;
    s->disk = options->disk ? options->disk : &system_disk;
    s->lost = options->lost;
    s->damaged = options->damaged;
    s->self = options->self;
    s->quota_bytes = s->limit_bytes = options->quota_bytes;
    s->overdraws = options->overdraws;
    s->floor_bytes = options->floor_bytes;
    s->keeps_trash = options->keeps_trash;
    s->reserve_size = options->reserve_bytes ? options->reserve_bytes : DSDN_CHUNKS_RESERVE_BYTES;
    s->lock_fd = -1;
    s->unseen = FANOUT;
    pthread_mutex_init(&s->names, NULL);
    pthread_mutex_init(&s->lock, NULL);
    pthread_cond_init(&s->idle, NULL);
    int len = snprintf(s->dir, sizeof s->dir, "%s", dir);
    s->midstates = midstate_file_new(dsdn_chunks_sub(s, "staging").text);
    int rc = len < 0 || len >= (int)sizeof s->dir
                 ? dsdn_fail(error, DSDN_E_USAGE, "the path %s is too long", dir)
                 : start(s, options, report, error);
    if (rc) {
        s->unseen = 0; /* no mark of a clean end */
        dsdn_chunks_close(s);
    } else
        *store = s;
    return rc;
}

void dsdn_chunks_close(struct dsdn_chunks *s)
{
    if (!s) return;
    dsdn_kept_close(s->kept);
    DSDN_HASH_TABLE_EACH(at, &s->stages) {
        struct stage *stage = at.item;
        free(stage->leaves);
        free(stage->links);
        free(stage);
    }
    dsdn_hash_table_free(&s->stages);
    if (s->unseen == FANOUT && !memchr(s->unreadable, true, sizeof s->unreadable)) mark(s, "closed", NULL);
    if (s->lock_fd >= 0) s->io->close(s->io->self, s->lock_fd);
    pthread_cond_destroy(&s->idle);
    pthread_mutex_destroy(&s->lock);
    pthread_mutex_destroy(&s->names);
    midstate_file_free(s->midstates);
    free(s->pins);
    free(s->recovery);
    free(s);
}
