#include "products/storage/client/buckets/bucket_pins.h"

#include "client/light.h"
#include "log/private_dir.h"
#include "roles/storage/queries.h"
#include "products/storage/buckets/pins.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/file.h>
#include <unistd.h>

#define FOLDER "pins"

enum { REUSE_MS = 6 * 3600000, ROOT_DIGITS = 64 };

/* The start of a record.  Its uses follow. */
struct record {
    uint8_t root[32];
    uint8_t head[32]; /* the root of the next commit, if that has only added the pin; otherwise zeros */
    uint8_t until_ms[8], space[4];
    char bucket[BUCKET_NAME_MAX + 1], name[BUCKET_SNAPSHOT_NAME_MAX + 1];
};

struct use {
    uint8_t object[32];
    uint8_t seen_ms[8]; /* an older state of the log may lack the object although it is not gone */
};

/* ---- records ---- */

static int record_path(const struct dsdn *a, const uint8_t root[32], char path[AGENT_PATH_LEN],
                       struct dsdn_error *error)
{
    char name[sizeof FOLDER + ROOT_DIGITS + 1] = FOLDER "/";
    dsdn_hex_encode(root, 32, name + sizeof FOLDER);
    return client_path(a->options.home, name, path, error);
}

/* -1: it is missing or unfinished, or its lock is taken. */
static int open_record(int folder, const char *path, int lock, struct record *r)
{
    const int fd = openat(folder, path, O_RDWR | O_APPEND | O_CLOEXEC);
    if (fd < 0) return -1;
    if (flock(fd, lock | LOCK_NB) == 0 && read(fd, r, sizeof *r) == sizeof *r &&
        !r->bucket[BUCKET_NAME_MAX] && !r->name[BUCKET_SNAPSHOT_NAME_MAX])
        return fd;
    close(fd);
    return -1;
}

/* NULL: this home has never pinned. */
static DIR *open_records(const struct dsdn *a)
{
    char folder[AGENT_PATH_LEN];
    return client_path(a->options.home, FOLDER, folder, NULL) ? NULL : opendir(folder);
}

/* The next one whose lock can be had; -1: there are no more. */
static int next_record(DIR *records, int lock, struct record *r)
{
    int fd = -1;
    for (const struct dirent *item; fd < 0 && records && (item = readdir(records));)
        if (strlen(item->d_name) == ROOT_DIGITS) fd = open_record(dirfd(records), item->d_name, lock, r);
    return fd;
}

static int append(int fd, const void *bytes, size_t len, struct dsdn_error *error)
{
    errno = ENOSPC; /* the reason of a short write */
    if (write(fd, bytes, len) == (ssize_t)len && fdatasync(fd) == 0) return DSDN_OK;
    return dsdn_fail_errno(error, errno, "writing the record of a pin in the home's folder " FOLDER);
}

/* It is locked before it is written, so nobody finds it whole and unused. */
static int create_record(const struct dsdn *a, const struct record *r, int *hold, struct dsdn_error *error)
{
    char path[AGENT_PATH_LEN];
    int rc = client_path(a->options.home, FOLDER, path, error);
    if (!rc) rc = dsdn_private_dir_make(path, error);
    if (!rc) rc = record_path(a, r->root, path, error);
    if (!rc)
        rc = dsdn_io_open(&dsdn_io_system, path, O_RDWR | O_APPEND | O_CREAT | O_EXCL, 0600, hold, error);
    if (!rc && flock(*hold, LOCK_SH) != 0) rc = dsdn_fail_errno(error, errno, "locking %.300s", path);
    return rc ? rc : append(*hold, r, sizeof *r, error);
}

/* ---- pinning ---- */

/* A pin after which nothing has been written, and which lasts long enough; -1: there is none. */
static int hold_current(const struct client_space *s, struct bucket *b, uint64_t until_ms, struct record *r)
{
    DIR *records = open_records(s->client);
    struct space_status status;
    int fd;
    space_status(s->space, b, &status);
    while ((fd = next_record(records, LOCK_SH, r)) >= 0) {
        if (dsdn_equal32(r->head, status.root) && dsdn_load64(r->until_ms) + REUSE_MS >= until_ms) break;
        close(fd);
    }
    if (records) closedir(records);
    return fd;
}

static int fund(struct client_space *s, struct bucket *b, struct dsdn_error *error)
{
    return client_space_fund(s, &(struct space_need){.copies = bucket_settings(b)->copies}, error);
}

static int take_new(struct client_space *s, struct bucket *b, uint64_t until_ms, struct record *r,
                    struct dsdn_error *error)
{
    struct bucket_snapshot pin;
    struct space_status status;
    uint64_t serial = 0;
    *r = (struct record){.root = {0}};
    int rc = fund(s, b, error);
    if (!rc) CLIENT_SPACE_AWAIT(rc, s, error, bucket_pin(b, until_ms, r->name, &serial, error));
    if (!rc) rc = client_space_flush(s, error);
    if (!rc) rc = space_reached(s->space, b, serial, BUCKET_LOG, error);
    if (!rc) CLIENT_SPACE_AWAIT(rc, s, error, bucket_snapshot_find(b, r->name, &pin, error));
    if (rc) return rc;
    space_status(s->space, b, &status);
    memcpy(r->root, pin.commit.root, 32);
    if (status.generation == pin.commit.generation + 1) memcpy(r->head, status.root, 32);
    dsdn_store64(r->until_ms, until_ms);
    dsdn_store32(r->space, s->options.number);
    (void)snprintf(r->bucket, sizeof r->bucket, "%s", bucket_settings(b)->name);
    return DSDN_OK;
}

int client_pin_take(struct client_space *s, const char *name, uint64_t stay_ms, uint8_t root[32], int *hold,
                    struct dsdn_error *error)
{
    const uint64_t until_ms = agent_now(s->client) + stay_ms;
    struct record r;
    struct bucket *b;
    int rc;
    CLIENT_SPACE_AWAIT(rc, s, error, space_find(s->space, name, &b, error));
    if (rc) return rc;
    *hold = hold_current(s, b, until_ms, &r);
    if (*hold < 0 && !(rc = take_new(s, b, until_ms, &r, error)))
        rc = create_record(s->client, &r, hold, error);
    if (!rc) memcpy(root, r.root, 32);
    bucket_release(b);
    return rc;
}

int client_pin_hold(const struct dsdn *a, const uint8_t root[32])
{
    char path[AGENT_PATH_LEN];
    struct record r;
    return record_path(a, root, path, NULL) ? -1 : open_record(AT_FDCWD, path, LOCK_SH, &r);
}

int client_pin_keep_for(const struct dsdn *a, int hold, const uint8_t object[32], struct dsdn_error *error)
{
    struct use use;
    memcpy(use.object, object, 32);
    dsdn_store64(use.seen_ms, dsdn_head(follower_state(&a->follower))->time_ms);
    return append(hold, &use, sizeof use, error);
}

/* ---- releasing ---- */

/* `fd` is behind the start of the record. */
static bool is_kept(const struct dsdn *a, int fd, const struct record *r)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    struct use use;
    ssize_t len;
    if (agent_now(a) >= dsdn_load64(r->until_ms)) return false;
    while ((len = read(fd, &use, sizeof use)) == sizeof use) {
        const uint32_t row = dsdn_object_find(s, use.object);
        if (dsdn_head(s)->time_ms < dsdn_load64(use.seen_ms)) return true;
        if (row != DSDN_NO_ROW && !dsdn_object_gone(s, dsdn_object_at(s, row))) return true;
    }
    return len != 0; /* what cannot be read may have been a use */
}

/* A pin that its owner has locked is an ordinary snapshot. */
static int unpin(struct client_space *s, const struct record *r, struct dsdn_error *error)
{
    struct bucket_snapshot pin;
    struct bucket *b;
    int rc;
    CLIENT_SPACE_AWAIT(rc, s, error, space_find(s->space, r->bucket, &b, error));
    if (rc) return rc == DSDN_E_NOT_FOUND ? DSDN_OK : rc;
    CLIENT_SPACE_AWAIT(rc, s, error, bucket_snapshot_find(b, r->name, &pin, error));
    if (!rc && !pin.locked_ms && !(rc = fund(s, b, error)))
        CLIENT_SPACE_AWAIT(rc, s, error, bucket_snapshot_delete(b, r->name, NULL, error));
    if (!rc) rc = client_space_flush(s, error);
    bucket_release(b);
    return rc == DSDN_E_NOT_FOUND ? DSDN_OK : rc;
}

static int release_if_due(struct dsdn *a, int fd, const struct record *r, struct dsdn_error *error)
{
    const struct client_space_options options = {.number = dsdn_load32(r->space), .writes = true};
    char path[AGENT_PATH_LEN];
    struct client_space *s;
    int rc = agent_begin(a, AGENT_READS, error);
    if (rc) return rc;
    rc = agent_need_log(a, error);
    const bool is_due = !rc && !is_kept(a, fd, r);
    if ((rc = agent_end(a, rc)) || !is_due) return rc;

    rc = client_space_open(a, &options, &s, error);
    if (!rc) rc = unpin(s, r, error);
    if (!rc) rc = record_path(a, r->root, path, error);
    if (!rc) (void)unlink(path); /* or else the next command finds the pin gone */
    if (!rc) agent_info(a, TR(a, "bucket %s no longer keeps the input of earlier runs"), r->bucket);
    client_space_close(s);
    return rc;
}

void client_pins_release(struct dsdn *a)
{
    DIR *records = open_records(a);
    struct record r;
    for (int fd; !a->stopped && (fd = next_record(records, LOCK_EX, &r)) >= 0; close(fd)) {
        struct dsdn_error why = DSDN_ERROR_INIT;
        if (release_if_due(a, fd, &r, &why))
            agent_warn(a, TR(a, "warning: a bucket still keeps the input of runs: %s"), why.message);
    }
    if (records) closedir(records);
}
