/* service_disk.c: the disk that keeps a service's /data on this node.
 *
 * A disk is used again only if it has a stamp.  It gets that when its content is complete and the service's
 * own, so never during a restore or a trial.  The stamp names the term of the lease: while that lasts, no
 * other node can have changed /data.  A disk is discarded by renaming it, and a thread then removes it. */
#include "products/compute/node/service_instance.h"

#include "log/private_dir.h"
#include "log/store/system/remove_tree.h"
#include "log/typed.h"
#include "products/compute/node/service_changes.h"

#include <assert.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/statvfs.h>
#include <unistd.h>

#define DISK  "disk"
#define COPY  "copy"
#define STAMP DISK "/stamp"
#define TRASH "trash-"

enum { THREADS = 2, SPARE_BYTES = 64 << 20 };

/* ---- removing ---- */

struct removal {
    struct work_item work; /* first */
    struct node_service *node;
    struct dsdn_error error;
    char path[HOSTED_PATH_CAP];
};

/* A guest keeps its lock until it has died. */
static void await_guest(const char *disk, enum dsdn_run_mode mode)
{
    char path[HOSTED_PATH_CAP + 16];
    (void)snprintf(path, sizeof path, "%s/%s", disk, dsdn_run_disk_name(mode));
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) return;
    (void)flock(fd, LOCK_EX); /* the removal reports what is left */
    close(fd);
}

static void remove_trash(struct work_item *item)
{
    struct removal *r = (struct removal *)item;
    await_guest(r->path, DSDN_RUN_SANDBOX);
    await_guest(r->path, DSDN_RUN_KVM);
    r->error.code = dsdn_remove_tree(r->path, &r->error);
}

static void on_removed(struct work_item *item)
{
    struct removal *r = (struct removal *)item;
    if (r->error.code) dsdn_line(&r->node->host.lines, DSDN_WARN, "service", "%s", r->error.message);
    free(r);
}

/* What stays is removed after the node's next start. */
static void begin_removal(struct hosting *all, const char *name)
{
    struct removal *r = calloc(1, sizeof *r);
    if (!r) return;
    r->work = (struct work_item){.run = remove_trash, .done = on_removed};
    r->node = all->node;
    (void)snprintf(r->path, sizeof r->path, "%s/services/%s", all->node->options->host.data, name);
    workers_add(all->removals, WORK_SCRUB, &r->work);
}

int hosting_disks_open(struct hosting *all, const char *folder, struct dsdn_error *error)
{
    int rc = workers_new(THREADS, loop_wake, &all->node->host.loop, &all->removals, error);
    DIR *dir = rc ? NULL : opendir(folder);
    if (!dir) return rc ? rc : dsdn_fail_errno(error, errno, "opening %s", folder);
    for (const struct dirent *entry; (entry = readdir(dir));)
        if (strncmp(entry->d_name, TRASH, strlen(TRASH)) == 0) begin_removal(all, entry->d_name);
    closedir(dir);
    return DSDN_OK;
}

static int discard(struct hosted *h, const char *which, struct dsdn_error *error)
{
    char from[HOSTED_PATH_CAP], to[HOSTED_PATH_CAP], name[32];
    uint64_t random;
    randombytes_buf(&random, sizeof random);
    hosted_path(h, which, from);
    (void)snprintf(name, sizeof name, TRASH "%016" PRIx64, random);
    (void)snprintf(to, sizeof to, "%s/services/%s", h->node->options->host.data, name);
    if (rename(from, to) != 0)
        return errno == ENOENT ? DSDN_OK : dsdn_fail_errno(error, errno, "cannot remove %.300s", from);
    int rc = dsdn_io_sync_parent(&dsdn_io_system, from, error);
    if (!rc) begin_removal(h->node->hosting, name);
    return rc;
}

static void discard_or_warn(struct hosted *h, const char *which)
{
    struct dsdn_error error;
    if (discard(h, which, &error)) hosted_log(h, DSDN_WARN, "%s", error.message);
}

void hosted_disk_discard(struct hosted *h)
{
    assert(!h->instance);
    h->disk.stamp = (struct disk_stamp){.term = 0};
    discard_or_warn(h, DISK);
}

/* ---- the stamp ---- */

void hosted_disk_load(struct hosted *h)
{
    char path[HOSTED_PATH_CAP];
    struct dsdn_error error;
    uint8_t *bytes = NULL;
    size_t len = 0;
    hosted_path(h, STAMP, path);
    int rc = dsdn_io_read_file(&dsdn_io_system, path, sizeof h->disk.stamp, &bytes, &len, &error);
    if (!rc && len == sizeof h->disk.stamp)
        memcpy(&h->disk.stamp, bytes, len);
    else if (rc != DSDN_E_NOT_FOUND)
        hosted_log(h, DSDN_WARN, "the disk of /data is damaged; changes that were not saved are lost");
    if (!rc) free(bytes);
    if (!h->disk.stamp.term) hosted_disk_discard(h);
    discard_or_warn(h, COPY);
}

static int write_stamp(struct hosted *h, struct disk_stamp stamp, struct dsdn_error *error)
{
    char path[HOSTED_PATH_CAP];
    if (!memcmp(&stamp, &h->disk.stamp, sizeof stamp)) return DSDN_OK;
    hosted_path(h, STAMP, path);
    int rc = dsdn_io_write_file(&dsdn_io_system, path, &stamp, sizeof stamp, error);
    if (!rc) h->disk.stamp = stamp;
    return rc;
}

int hosted_disk_stamp(struct hosted *h, uint64_t term, struct dsdn_error *error)
{
    return write_stamp(h, (struct disk_stamp){.term = term}, error);
}

uint64_t hosted_disk_term(const struct hosted *h)
{
    return h->disk.stamp.term;
}

bool hosted_disk_is_ahead(const struct hosted *h)
{
    const struct disk_stamp *stamp = &h->disk.stamp;
    return stamp->term && !(stamp->is_saved && stamp->save_id == h->data.lease.spooled.save_id);
}

/* A node that is catching up with the log may see an old lease. */
static bool knows_lease(const struct hosted *h)
{
    return h->node->host.phase == HOST_LIVE && !h->data.unread.code;
}

static void give_up(struct hosted *h, const char *why)
{
    if (hosted_disk_is_ahead(h))
        hosted_log(h, DSDN_WARN,
                   "removing this node's disk, with any changes to /data that were not saved: %s", why);
    hosted_disk_discard(h);
}

void hosted_disk_step(struct hosted *h)
{
    const struct service_lease *lease = &h->data.lease.published;
    struct instance *i = h->instance;
    uint64_t term = h->disk.stamp.term;
    if (!term) return;
    if (i) { /* after a rollback of the log, its guest goes on in another term */
        if (hosted_holds(h) && term != lease->term && i->phase != INSTANCE_RESTORING && !h->disk.rescues)
            i->failure.code = hosted_disk_stamp(h, lease->term, &i->failure);
        return;
    }
    bool is_ours =
        lease->term == term && !lease->released && dsdn_equal32(lease->holder, h->node->key.public_key);
    bool is_awaited = lease->term < term && h->data.lease.spooled.term == term;
    if (knows_lease(h) && !is_ours && !is_awaited && !hosted_rescue_step(h))
        give_up(h, "the service has left this node");
}

/* ---- an instance's disk ---- */

static int check_room(const struct hosted *h, uint32_t disk_mb, struct dsdn_error *error)
{
    uint64_t bytes = h->data.lease.spooled.usage.bytes;
    struct statvfs about;
    if (bytes > (uint64_t)disk_mb << 20)
        return dsdn_fail(error, DSDN_E_TOO_LARGE, "/data has %" PRIu64 " MiB, but `disk` is %u MiB",
                         (bytes + (1 << 20) - 1) >> 20, disk_mb);
    if (statvfs(h->node->options->host.data, &about) == 0 &&
        (uint64_t)about.f_bavail * about.f_frsize < bytes + SPARE_BYTES)
        return dsdn_fail(error, DSDN_E_IO, "the node's disk has no room for /data");
    return DSDN_OK;
}

/* A disk of the sandbox is of no use to a virtual machine, nor the reverse. */
static int check_kind(struct hosted *h, const char *disk, struct dsdn_error *error)
{
    char path[HOSTED_PATH_CAP + 16];
    (void)snprintf(path, sizeof path, "%s/%s", disk, dsdn_run_disk_name(images_fast_mode(h->node)));
    if (access(path, F_OK) == 0) return DSDN_OK;
    if (access(disk, F_OK) == 0 && hosted_disk_is_ahead(h))
        return dsdn_fail(error, DSDN_E_IO,
                         "unsaved changes to /data are on a disk of another --compute-isolation; the node's "
                         "operator can change that back, or remove services/ID/" DISK);
    give_up(h, "it is of another kind, or gone");
    return DSDN_OK;
}

int instance_disk_open(struct instance *i, char path[HOSTED_PATH_CAP], struct dsdn_error *error)
{
    struct hosted *h = i->service;
    const struct service_body *body = i->version->body;
    const char *which = i->on_copy ? COPY : DISK;
    int rc = DSDN_OK;
    hosted_path(h, which, path);
    if (!i->on_copy && h->disk.stamp.term) {
        if (h->disk.stamp.term == h->data.lease.published.term || h->disk.rescues)
            rc = check_kind(h, path, error);
        else if (knows_lease(h))
            give_up(h, "another node has had the service since");
        else
            rc = dsdn_fail(error, DSDN_E_AGAIN, "the node has not read the newest state of the log yet");
        i->reused = !rc && h->disk.stamp.term;
        if (rc || i->reused) return rc;
    }
    rc = check_room(h, service_disk_mb(body->disk_mb, body->memory_mb), error);
    if (!rc) rc = discard(h, which, error);
    if (!rc) rc = dsdn_private_dir_make(path, error);
    return rc ? rc : dsdn_io_sync_parent(&dsdn_io_system, path, error);
}

static int do_without_disk(struct instance *i, struct dsdn_view why, struct dsdn_error *error)
{
    const struct service_body *body = i->version->body;
    char text[SERVICE_TEXT_CAP];
    size_t kept = why.len < sizeof text ? why.len : sizeof text;
    int len = (int)dsdn_shown(memcpy(text, why.bytes, kept), kept);
    if (body->disk_mb || i->reused)
        return dsdn_fail(error, DSDN_E_IO, "this node cannot provide a disk (%.*s)", len, text);
    if (!i->on_copy)
        hosted_log(
            i->service, DSDN_WARN,
            "/data is in memory, so it holds only %" PRIu64
            " MiB, and a crash of the node loses unsaved changes: this node cannot provide a disk (%.*s)",
            service_data_max(body->memory_mb) >> 20, len, text);
    return DSDN_OK;
}

int instance_restored(struct instance *i, struct dsdn_view reply, struct dsdn_error *error)
{
    const size_t id_len = sizeof i->save_id;
    struct hosted *h = i->service;
    if (reply.len < id_len) return do_without_disk(i, bucket_key_of("its virtual machine is too old"), error);
    if (reply.len > id_len)
        return do_without_disk(i, (struct dsdn_view){reply.bytes + id_len, reply.len - id_len}, error);
    i->has_disk = true;
    if (i->reused) i->save_id = dsdn_load64(reply.bytes);
    if (i->on_copy || h->disk.rescues) return DSDN_OK;
    /* The bucket can undo a trial only if it has all that came before. */
    bool is_undone = i->on_trial && !hosted_disk_is_ahead(h);
    return hosted_disk_stamp(h, is_undone ? 0 : h->data.lease.published.term, error);
}

void instance_disk_close(struct instance *i)
{
    struct hosted *h = i->service;
    struct dsdn_error error;
    if (i->on_copy) {
        discard_or_warn(h, COPY);
    } else if (!h->disk.stamp.term || (i->failure.code && !hosted_disk_is_ahead(h))) {
        h->disk.stamp.term = 0;
        discard_or_warn(h, DISK);
    } else if (i->phase == INSTANCE_SAVED &&
               write_stamp(h, (struct disk_stamp){h->disk.stamp.term, i->base_id, true}, &error)) {
        hosted_log(h, DSDN_WARN, "%s", error.message);
    }
}
