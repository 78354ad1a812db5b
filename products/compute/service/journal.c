#include "products/compute/service/journal.h"

#include "products/storage/buckets/bytes.h"

#include <assert.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>
#include <sys/stat.h>

#define MAGIC "DSDNPAT1"

enum { NAME_LEN = 16, INDEX_LEN = 4 };

struct patch_writer {
    struct work_item work; /* first, so that a callback finds the writer */
    struct service_journal *journal;
    struct patch patch;
    bool merges, syncing, finished, abandoned;
    struct dsdn_error failure;
    uint64_t bytes_max;
    uint64_t size, offset; /* of the current file, and the end of its last block */
    int fd;
    char path[JOURNAL_PATH_CAP];
};

void patch_head_encode(const struct patch *patch, uint8_t out[PATCH_HEAD_LEN])
{
    const uint64_t numbers[] = {patch->from, patch->to, patch->time_ms, patch->bytes};
    bytes_put(&out, MAGIC, sizeof MAGIC - 1);
    bytes_put(&out, numbers, sizeof numbers);
    bytes_put_number(&out, patch->paths, 4);
    bytes_put_number(&out, patch->full, 4);
}

bool patch_head_decode(const uint8_t bytes[PATCH_HEAD_LEN], struct patch *patch)
{
    *patch = (struct patch){.from = dsdn_load64(bytes + 8),
                            .to = dsdn_load64(bytes + 16),
                            .time_ms = dsdn_load64(bytes + 24),
                            .bytes = dsdn_load64(bytes + 32),
                            .paths = dsdn_load32(bytes + 40),
                            .full = dsdn_load32(bytes + 44)};
    return !memcmp(bytes, MAGIC, sizeof MAGIC - 1) && patch->paths <= PATCH_PATHS_MAX;
}

/* ---- the folder ---- */

static void path_of(const struct service_journal *j, uint64_t serial, char out[JOURNAL_PATH_CAP])
{
    (void)snprintf(out, JOURNAL_PATH_CAP, "%s/%016" PRIx64, j->dir, serial);
}

static void remove_file(const struct service_journal *j, uint64_t serial)
{
    char path[JOURNAL_PATH_CAP];
    path_of(j, serial, path);
    (void)j->io->unlink(j->io->self, path); /* what stays is dropped again at the next start */
}

void service_journal_sweep(struct service_journal *j)
{
    const struct chain_of_patches *c = &j->chain;
    bool is_cut = j->file_cnt && c->cnt && c->patches[c->cnt - 1].serial < j->files[j->file_cnt - 1];
    for (uint32_t i = 0, n = 0; i < j->file_cnt; i++) {
        while (n < c->cnt && c->patches[n].serial < j->files[i]) n++;
        if (n == c->cnt || c->patches[n].serial != j->files[i]) remove_file(j, j->files[i]);
    }
    /* No later file replaces those that were cut off.  If they come back, they are still a state of /data. */
    if (is_cut || (j->file_cnt && !c->cnt)) (void)dsdn_io_sync_dir(j->io, j->dir, NULL);
    for (j->file_cnt = 0; j->file_cnt < c->cnt; j->file_cnt++)
        j->files[j->file_cnt] = c->patches[j->file_cnt].serial;
}

static int open_patch(const struct service_journal *j, uint64_t serial, struct patch *patch, int *fd,
                      struct dsdn_error *error)
{
    char path[JOURNAL_PATH_CAP];
    uint8_t head[PATCH_HEAD_LEN];
    uint64_t size = 0;
    path_of(j, serial, path);
    int rc = dsdn_io_open(j->io, path, O_RDONLY, 0, fd, error);
    if (rc) return rc == DSDN_E_NOT_FOUND ? dsdn_fail(error, DSDN_E_CHECKSUM, "%.300s is missing", path) : rc;
    rc = dsdn_io_size(j->io, *fd, &size, path, error);
    if (!rc && size >= sizeof head) rc = dsdn_io_read_at(j->io, *fd, head, sizeof head, 0, path, error);
    if (!rc && (size < sizeof head || !patch_head_decode(head, patch) || patch->bytes != size - sizeof head))
        rc = dsdn_fail(error, DSDN_E_CHECKSUM, "%.300s is damaged", path);
    if (rc) (void)j->io->close(j->io->self, *fd);
    if (rc) *fd = -1;
    patch->serial = serial;
    return rc;
}

int service_journal_read(const struct service_journal *j, uint32_t n, int *fd, struct dsdn_error *error)
{
    struct patch found = {.from = 0};
    assert(n < j->chain.cnt);
    int rc = open_patch(j, j->chain.patches[n].serial, &found, fd, error);
    if (rc || found.from == j->chain.patches[n].from) return rc;
    (void)j->io->close(j->io->self, *fd);
    *fd = -1;
    return dsdn_fail(error, j->merging ? DSDN_E_AGAIN : DSDN_E_CHECKSUM,
                     "the changes of /data are being merged");
}

static int is_patch(const struct dirent *entry)
{
    return strspn(entry->d_name, "0123456789abcdef") == NAME_LEN && !entry->d_name[NAME_LEN];
}

/* From the newest file back.  One that does not lead to the chain's base has been replaced. */
static int load(struct service_journal *j, uint64_t serial, struct dsdn_error *error)
{
    struct patch patch = {.from = 0};
    int fd, rc = open_patch(j, serial, &patch, &fd, error);
    j->serial = MAX(j->serial, serial);
    if (rc && rc != DSDN_E_CHECKSUM) return rc;
    j->was_damaged |= rc == DSDN_E_CHECKSUM;
    if (!rc) (void)j->io->close(j->io->self, fd);
    if (rc || !chain_prepend(&j->chain, &patch)) remove_file(j, serial);
    return DSDN_OK;
}

static void temporary_path(const struct service_journal *j, bool merges, char out[JOURNAL_PATH_CAP])
{
    (void)snprintf(out, JOURNAL_PATH_CAP, "%s/%s", j->dir, merges ? "merging" : "appending");
}

int service_journal_open(struct service_journal *j, const struct dsdn_io *io, const char *dir,
                         struct dsdn_error *error)
{
    char path[JOURNAL_PATH_CAP];
    struct dirent **names;
    int rc = DSDN_OK;
    *j = (struct service_journal){.io = io};
    if (snprintf(j->dir, sizeof j->dir, "%s", dir) >= (int)sizeof j->dir)
        return dsdn_fail(error, DSDN_E_USAGE, "the path %.200s is too long", dir);
    int cnt = scandir(dir, &names, is_patch, alphasort);
    if (cnt < 0) return dsdn_fail_errno(error, errno, "reading %.300s", dir);
    for (int i = cnt; i--;) {
        if (!rc) rc = load(j, strtoull(names[i]->d_name, NULL, 16), error);
        free(names[i]);
    }
    free(names);
    service_journal_sweep(j);
    for (int merges = 0; merges < 2; merges++) {
        temporary_path(j, merges, path);
        (void)io->unlink(io->self, path); /* it is usually not there */
    }
    return rc;
}

/* ---- writing a patch ---- */

static bool *busy_flag(struct service_journal *j, bool merges)
{
    return merges ? &j->merging : &j->appending;
}

int patch_writer_new(struct service_journal *j, const struct patch *patch, uint64_t bytes_max,
                     struct patch_writer **writer, struct dsdn_error *error)
{
    bool merges = patch->serial != 0;
    if (*busy_flag(j, merges)) return dsdn_fail(error, DSDN_E_AGAIN, "earlier changes are being written");
    struct patch_writer *w = malloc(sizeof *w);
    if (!w) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the changes of /data");
    *w = (struct patch_writer){.journal = j, .patch = *patch, .merges = merges, .bytes_max = bytes_max};
    w->patch.bytes = w->patch.paths = 0;
    temporary_path(j, merges, w->path);
    int rc = dsdn_io_open(j->io, w->path, O_WRONLY | O_CREAT | O_TRUNC, 0600, &w->fd, error);
    if (rc) {
        free(w);
        return rc;
    }
    *busy_flag(j, merges) = true;
    *writer = w;
    return DSDN_OK;
}

void patch_writer_free(struct patch_writer *w)
{
    if (!w) return;
    const struct dsdn_io *io = w->journal->io;
    w->abandoned = true;
    if (w->syncing) return;
    (void)io->close(io->self, w->fd);
    if (!w->finished) {
        (void)io->unlink(io->self, w->path); /* the next writer would truncate it */
        *busy_flag(w->journal, w->merges) = false;
    }
    free(w);
}

const struct patch *patch_writer_patch(const struct patch_writer *w)
{
    return &w->patch;
}

static bool take_entry(struct patch_writer *w, struct dsdn_view bytes)
{
    struct dsdn_guest_entry entry;
    if (bytes.len < sizeof entry) return false;
    memcpy(&entry, bytes.bytes, sizeof entry);
    w->size = S_ISDIR(entry.mode) ? 0 : entry.size;
    return (S_ISDIR(entry.mode) || S_ISREG(entry.mode) || S_ISLNK(entry.mode)) &&
           service_path_is_valid((struct dsdn_view){bytes.bytes + sizeof entry, bytes.len - sizeof entry});
}

static bool take_block(struct patch_writer *w, struct dsdn_view bytes)
{
    if (bytes.len < INDEX_LEN) return false;
    uint64_t offset = (uint64_t)dsdn_load32(bytes.bytes) * DSDN_GUEST_BLOCK, len = bytes.len - INDEX_LEN;
    bool fits = offset >= w->offset && offset < w->size && len == MIN(DSDN_GUEST_BLOCK, w->size - offset);
    w->offset = offset + len;
    return fits;
}

/* What is refused here would otherwise keep every later save from being written. */
static int check_record(struct patch_writer *w, struct service_record r, struct dsdn_error *error)
{
    bool is_block = r.type == DSDN_GUEST_RECORD_BLOCK;
    if (!is_block) w->size = w->offset = 0;
    bool valid = is_block ? take_block(w, r.bytes)
                 : r.type == DSDN_GUEST_RECORD_ENTRY
                     ? take_entry(w, r.bytes)
                     : r.type == DSDN_GUEST_RECORD_DELETED && service_path_is_valid(r.bytes);
    if (!valid) return dsdn_fail(error, DSDN_E_MALFORMED, "a change of /data is malformed");
    if (!is_block && ++w->patch.paths > PATCH_PATHS_MAX)
        return dsdn_fail(error, DSDN_E_TOO_LARGE, "more than %d files in /data have changed at once",
                         PATCH_PATHS_MAX);
    if (w->size <= w->bytes_max && w->patch.bytes / 2 <= w->bytes_max) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_TOO_LARGE, "the files in /data exceed %" PRIu64 " MiB, counting holes",
                     w->bytes_max >> 20);
}

int patch_writer_add(struct patch_writer *w, struct service_record record, struct dsdn_error *error)
{
    const struct dsdn_io *io = w->journal->io;
    uint64_t offset = PATCH_HEAD_LEN + w->patch.bytes;
    uint8_t head[DSDN_GUEST_RECORD_HEAD] = {record.type};
    assert(!w->syncing && !w->finished);
    dsdn_store32(head + 1, (uint32_t)record.bytes.len);
    w->patch.bytes += sizeof head + record.bytes.len;
    int rc = check_record(w, record, error);
    if (!rc) rc = dsdn_io_write_at(io, w->fd, head, sizeof head, offset, w->path, error);
    return rc ? rc
              : dsdn_io_write_at(io, w->fd, record.bytes.bytes, record.bytes.len, offset + sizeof head,
                                 w->path, error);
}

/* On a worker's thread. */
static void sync_patch(struct work_item *item)
{
    struct patch_writer *w = (struct patch_writer *)item;
    const struct service_journal *j = w->journal;
    char path[JOURNAL_PATH_CAP];
    uint8_t head[PATCH_HEAD_LEN];
    patch_head_encode(&w->patch, head);
    path_of(j, w->patch.serial, path);
    int rc = dsdn_io_write_at(j->io, w->fd, head, sizeof head, 0, w->path, &w->failure);
    if (!rc) rc = dsdn_io_sync(j->io, w->fd, w->path, &w->failure);
    if (!rc && j->io->rename(j->io->self, w->path, path) != 0)
        rc = dsdn_fail_errno(&w->failure, errno, "renaming %.300s", w->path);
    if (!rc) w->path[0] = 0;
    w->failure.code = rc ? rc : dsdn_io_sync_dir(j->io, j->dir, &w->failure);
}

/* A merged file has replaced the last of its parts, even if the folder could not be synced. */
static void install_patch(struct work_item *item)
{
    struct patch_writer *w = (struct patch_writer *)item;
    struct service_journal *j = w->journal;
    bool is_named = !w->path[0];
    bool fits = w->merges ? is_named && chain_replace(&j->chain, &w->patch)
                          : !w->failure.code && chain_append(&j->chain, &w->patch);
    if (!fits && !w->failure.code)
        dsdn_fail(&w->failure, DSDN_E_NOT_FOUND, "the saved state of /data has changed meanwhile");
    if (!is_named) (void)j->io->unlink(j->io->self, w->path); /* the next writer would truncate it */
    if (!fits && is_named) {
        for (uint32_t n = 0; n < j->chain.cnt; n++)
            if (j->chain.patches[n].serial == w->patch.serial) j->chain.cnt = n;
        remove_file(j, w->patch.serial);
    }
    service_journal_sweep(j);
    *busy_flag(j, w->merges) = w->syncing = false;
    w->finished = true;
    if (w->abandoned) patch_writer_free(w);
}

int patch_writer_finish(struct patch_writer *w, struct workers *jobs, struct dsdn_error *error)
{
    if (!w->syncing && !w->finished) {
        if (!w->merges) w->patch.serial = ++w->journal->serial;
        w->work = (struct work_item){.run = sync_patch, .done = install_patch};
        w->syncing = true;
        if (jobs) workers_add(jobs, WORK_USER, &w->work);
        if (!jobs) sync_patch(&w->work);
        if (!jobs) install_patch(&w->work);
    }
    if (w->syncing) return dsdn_fail(error, DSDN_E_AGAIN, "the disk takes long to sync");
    if (w->failure.code && error) *error = w->failure;
    return w->failure.code;
}
