/* disk.c: whether the node can store chunks.  If not, it tells the operator why, and declines assignments
 * until it can. */
#include "products/network/node/private.h"

#include <dirent.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/statvfs.h>
#include <unistd.h>

enum {
    CHECK_MS = 2000,
    FAILURE_MS = 10000, /* a failure is reported for this long, even if no check can reproduce it */
    STORE_ID_MAX = 4096,
    TEXT_CAP = 768,
};

static const char failure_advice[] = "check that the disk is mounted and healthy, and that the node's user "
                                     "can read and write all of chunks/ in --data; for a new disk, stop the node and run `dsdn-node replace-disk`";

struct disk_check {
    struct work_item item;
    struct node_service *program;
    struct dsdn_error failure; /* a copy of disk.failure */
    uint32_t declined_bytes;   /* as in struct dsdn_node_counts */
    /* The results. */
    struct dsdn_error error;    /* why nothing can be stored */
    struct dsdn_error shortage; /* the file system is full */
    bool quota_reached;         /* --quota has no room for the largest chunk */
    bool still_unreadable;      /* the file of `failure` */
};

/* ---- on a worker ---- */

/* A store without its identity is another file system, or none: what is mounted there is gone. */
static int check_mount(const struct node_options *o, struct dsdn_error *error)
{
    char path[PATH_MAX];
    uint8_t *id;
    size_t len;
    struct statvfs about;
    int rc = node_path(o, "chunks/store.id", path, error);
    if (!rc) rc = dsdn_io_read_file(&dsdn_io_system, path, STORE_ID_MAX, &id, &len, error);
    if (rc == DSDN_E_NOT_FOUND)
        return dsdn_fail(error, DSDN_E_IO, "the chunk store is missing: %s does not exist", path);
    if (rc) return rc;
    free(id);
    if (statvfs(path, &about) != 0)
        return dsdn_fail_errno(error, errno, "querying the file system of %s", path);
    return about.f_flag & ST_RDONLY ? dsdn_fail(error, DSDN_E_IO, "the file system of %s is read-only", path)
                                    : DSDN_OK;
}

static int check_folder(const char *path, struct dsdn_error *error)
{
    return access(path, R_OK | W_OK | X_OK) == 0 ? DSDN_OK
                                                 : dsdn_fail_errno(error, errno, "cannot write to %s", path);
}

static int check_subfolders(const char *path, struct dsdn_error *error)
{
    DIR *dir = opendir(path);
    if (!dir) return dsdn_fail_errno(error, errno, "cannot read %s", path);
    int rc = DSDN_OK;
    for (const struct dirent *entry; !rc && (entry = readdir(dir));) {
        char below[PATH_MAX];
        if (entry->d_type != DT_DIR || *entry->d_name == '.') continue;
        if (snprintf(below, sizeof below, "%s/%s", path, entry->d_name) < PATH_MAX)
            rc = check_folder(below, error);
    }
    closedir(dir);
    return rc;
}

static int try_writing(const struct node_options *o, struct dsdn_error *error)
{
    static const char block[4096];
    char path[PATH_MAX];
    int rc = node_path(o, "chunks/staging/write-test", path, error);
    if (!rc) rc = dsdn_io_write_file(&dsdn_io_system, path, block, sizeof block, error);
    if (!rc) (void)unlink(path);
    return rc;
}

/* Only a disk that has failed is written to, so that an idle one can sleep. */
static int check_writing(const struct node_options *o, bool has_failed, struct dsdn_error *error)
{
    static const char *const folders[] = {"chunks/staging", "chunks/objects"};
    char path[PATH_MAX];
    int rc = DSDN_OK;
    for (size_t i = 0; !rc && i < sizeof folders / sizeof *folders; i++) {
        rc = node_path(o, folders[i], path, error);
        if (!rc) rc = check_folder(path, error);
        if (!rc && has_failed) rc = check_subfolders(path, error);
    }
    return rc || !has_failed ? rc : try_writing(o, error);
}

/* Staged chunks and the trash count as room: anybody can fill them at little cost, and they give way. */
static void check_room(struct disk_check *c)
{
    const char *data = c->program->options->host.data;
    struct dsdn_chunks_usage u;
    if (dsdn_chunks_usage(c->program->store, &u, &c->error)) return;
    uint64_t yielding =
        u.staged_bytes + (u.trash_bytes > u.pinned_bytes ? u.trash_bytes - u.pinned_bytes : 0);
    uint64_t quota = c->program->options->quota_gb << 30, used = u.stored_bytes + u.staged_bytes + u.trash_bytes;
    c->quota_reached = quota && used - yielding + DSDN_CHUNK_MAX > quota;
    if (u.inodes_short)
        dsdn_fail(&c->shortage, DSDN_E_NO_SPACE, "too few free inodes for new chunks in %s/chunks", data);
    else if (u.disk.free_bytes + yielding < u.floor_bytes + DSDN_CHUNK_MAX)
        dsdn_fail(&c->shortage, DSDN_E_NO_SPACE,
                  "not enough space for new chunks in %s/chunks: %llu MiB are free, and %llu are needed",
                  data, (unsigned long long)(u.disk.free_bytes >> 20),
                  (unsigned long long)((u.floor_bytes + DSDN_CHUNK_MAX) >> 20));
    else if (u.room_bytes + yielding - u.staged_bytes < c->declined_bytes) /* or it would be assigned again */
        dsdn_fail(&c->shortage, DSDN_E_NO_SPACE,
                  "not enough space for a chunk of %u bytes in %s/chunks: the disk and --quota leave %llu",
                  c->declined_bytes, data, (unsigned long long)u.room_bytes);
}

static void check_run(struct work_item *item)
{
    struct disk_check *c = (struct disk_check *)item;
    const struct node_options *o = c->program->options;
    c->still_unreadable = c->failure.code && access(c->failure.file, R_OK) != 0 && errno != ENOENT;
    if (!check_mount(o, &c->error) && !check_writing(o, c->failure.code != DSDN_OK, &c->error)) check_room(c);
}

/* ---- on the loop ---- */

/* A chunk that the log gives to this node and that does not fit. */
static bool find_refusal(const struct node_service *p, struct dsdn_error *why)
{
    struct dsdn_node_trouble t;
    for (uint32_t at = 0; dsdn_node_trouble(p->node, &at, &t);)
        if (t.code == DSDN_E_NO_SPACE)
            return dsdn_fail(why, t.code, "not enough space for a chunk: %s", t.why) != 0;
    return false;
}

static void report(struct node_service *p, const struct dsdn_error *why, const char *advice)
{
    char text[TEXT_CAP];
    (void)snprintf(text, sizeof text, "%s%s%s", why->file, *why->file ? ": " : "", why->message);
    dsdn_trouble_on(&p->host.lines, &p->upkeep.disk, "store", text, advice);
}

static void report_most_serious(struct node_service *p, const struct disk_check *c,
                                const struct dsdn_error *refusal)
{
    if (c->error.code)
        report(p, &c->error, failure_advice);
    else if (p->disk.failure.code)
        report(p, &p->disk.failure, failure_advice);
    else if (p->upkeep.failed.code)
        report(p, &p->upkeep.failed, "check the disk");
    else if (refusal->code)
        report(p, refusal,
               "free some disk space or raise --quota; `dsdn-node errors --retry` retries at once");
    else if (c->shortage.code)
        report(p, &c->shortage,
               "free some disk space, or register less with `dsdn node update NODE --capacity-gb N`; until then new chunks go to other nodes");
    else
        dsdn_trouble_off(&p->host.lines, &p->upkeep.disk, "store");
}

/* Otherwise placement leaves the node out by itself, and being full is no trouble. */
static bool has_capacity_left(const struct node_service *p)
{
    const struct dsdn_state *s = host_state(&p->host);
    uint32_t row = dsdn_node_find(s, p->key.public_key);
    if (row == DSDN_NO_ROW) return false;
    return dsdn_node_at(s, row)->used_bytes + DSDN_CHUNK_MAX <= (uint64_t)dsdn_node_at(s, row)->capacity_gb << 30;
}

static void check_done(struct work_item *item)
{
    struct disk_check *c = (struct disk_check *)item;
    struct node_service *p = c->program;
    struct disk *d = &p->disk;
    struct dsdn_error refusal = DSDN_ERROR_INIT;
    bool was_cramped = d->cramped, refused = find_refusal(p, &refusal);
    bool recovered = c->failure.code && !c->error.code && !c->still_unreadable &&
                     clock_ticks() - d->failure_ms >= FAILURE_MS;
    if (recovered) d->failure.code = DSDN_OK;
    d->checking = false;
    d->full = c->shortage.code || c->error.code == DSDN_E_NO_SPACE;
    d->over_quota = c->quota_reached && has_capacity_left(p);
    d->cramped = c->error.code || d->full || c->quota_reached;
    d->declines = DSDN_DECLINE_NONE;
    if (c->error.code) d->declines = DSDN_DECLINE_DISK;
    if (d->full || d->over_quota || (refused && !c->error.code)) d->declines = DSDN_DECLINE_FULL;
    if (was_cramped && !d->cramped) dsdn_node_retry(p->node);
    report_most_serious(p, c, &refusal);
    free(c);
}

void disk_step(struct node_service *p)
{
    struct disk *d = &p->disk;
    uint64_t now = clock_ticks();
    if (d->checking || now < d->check_ms) return;
    struct disk_check *c = malloc(sizeof *c);
    if (!c) return;
    struct dsdn_node_counts counts;
    dsdn_node_counts(p->node, &counts);
    *c = (struct disk_check){.item = {.run = check_run, .done = check_done},
                             .program = p,
                             .failure = d->failure,
                             .declined_bytes = counts.declined_bytes};
    d->check_ms = now + CHECK_MS;
    d->checking = true;
    workers_add(p->host.jobs, WORK_SCRUB, &c->item);
}

/* An upload usually arrives before its assignment, which a prompt check can still prevent. */
void disk_note_failure(void *self, const struct dsdn_error *why)
{
    struct node_service *p = self;
    if (!p->upkeep.disk.on) p->disk.check_ms = 0;
    if (why->code != DSDN_E_NO_SPACE) {
        p->disk.failure = *why;
        p->disk.failure_ms = clock_ticks();
    }
    disk_step(p);
}
