/* folder.c: reads a local folder as a state of /data.  It follows no link below the top, and leaves nothing
 * out. */
#include "products/compute/client/deploy/service/data.h"

#include <errno.h>
#include <fcntl.h>
#include <fts.h>
#include <stdlib.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

enum { NS = 1000000000, INDEX_LEN = 4 };

struct reading {
    owned_record_fn *each;
    void *self;
    struct service_usage usage;
    uint8_t record[DSDN_GUEST_RECORD_MAX];
};

static int send_block(struct reading *r, uint64_t offset, size_t len, struct dsdn_error *error)
{
    dsdn_store32(r->record, (uint32_t)(offset / DSDN_GUEST_BLOCK));
    return r->each(r->self, (struct service_record){DSDN_GUEST_RECORD_BLOCK, {r->record, INDEX_LEN + len}},
                   error);
}

static int check_read(const FTSENT *file, ssize_t got, size_t len, struct dsdn_error *error)
{
    if (got < 0) return dsdn_fail_errno(error, errno, "reading %.200s", file->fts_path);
    return (size_t)got == len
               ? DSDN_OK
               : dsdn_fail(error, DSDN_E_IO, "%.200s has changed while it was read", file->fts_path);
}

static int send_content(struct reading *r, const FTSENT *file, uint64_t size, struct dsdn_error *error)
{
    uint8_t *block = r->record + INDEX_LEN;
    if (file->fts_info != FTS_F) {
        int rc = check_read(file, readlink(file->fts_path, (char *)block, DSDN_GUEST_BLOCK), size, error);
        return rc ? rc : send_block(r, 0, size, error);
    }
    int fd = open(file->fts_path, O_RDONLY | O_NOFOLLOW | O_CLOEXEC), rc = DSDN_OK;
    if (fd < 0) return dsdn_fail_errno(error, errno, "opening %.200s", file->fts_path);
    for (uint64_t offset = 0; !rc && offset < size; offset += DSDN_GUEST_BLOCK) {
        size_t len = (size_t)MIN(size - offset, DSDN_GUEST_BLOCK);
        rc = check_read(file, pread(fd, block, len, (off_t)offset), len, error);
        if (!rc) rc = send_block(r, offset, len, error);
    }
    close(fd);
    return rc;
}

static int read_file(struct reading *r, const FTSENT *file, const char *path, struct dsdn_error *error)
{
    const struct stat *about = file->fts_statp;
    const size_t len = strlen(path);
    if (!S_ISDIR(about->st_mode) && !S_ISREG(about->st_mode) && !S_ISLNK(about->st_mode))
        return dsdn_fail(error, DSDN_E_USAGE, "%.200s is neither a file, a folder nor a link",
                         file->fts_path);
    if (len > DSDN_GUEST_PATH_MAX)
        return dsdn_fail(error, DSDN_E_USAGE, "a path in /data has at most %u bytes: %.200s",
                         DSDN_GUEST_PATH_MAX, file->fts_path);
    if (S_ISREG(about->st_mode) && access(file->fts_path, R_OK))
        return dsdn_fail_errno(error, errno, "reading %.200s", file->fts_path);
    const struct dsdn_guest_entry entry = {
        .size = S_ISDIR(about->st_mode) ? 0 : (uint64_t)about->st_size,
        .mtime_ns = (int64_t)((uint64_t)about->st_mtim.tv_sec * NS + (uint64_t)about->st_mtim.tv_nsec),
        .mode = about->st_mode};
    r->usage = (struct service_usage){r->usage.bytes + entry.size, r->usage.entries + 1};
    if (!r->each) return DSDN_OK;
    memcpy(mempcpy(r->record, &entry, sizeof entry), path, len + 1);
    int rc = r->each(
        r->self, (struct service_record){DSDN_GUEST_RECORD_ENTRY, {r->record, sizeof entry + len}}, error);
    return rc || !entry.size ? rc : send_content(r, file, entry.size, error);
}

static int walk(struct reading *r, FTS *tree, struct dsdn_error *error)
{
    size_t top_len = 0;
    int rc = DSDN_OK;
    for (const FTSENT *file; !rc && (errno = 0, file = fts_read(tree));) {
        if (file->fts_info == FTS_DNR || file->fts_info == FTS_ERR || file->fts_info == FTS_NS)
            return dsdn_fail_errno(error, file->fts_errno, "reading %.200s", file->fts_path);
        if (file->fts_info == FTS_DP) continue;
        if (file->fts_level == FTS_ROOTLEVEL && file->fts_info != FTS_D)
            return dsdn_fail(error, DSDN_E_USAGE, "%.200s is not a folder", file->fts_path);
        if (file->fts_level == FTS_ROOTLEVEL + 1) top_len = file->fts_pathlen - file->fts_namelen;
        if (file->fts_level > FTS_ROOTLEVEL) rc = read_file(r, file, file->fts_path + top_len, error);
    }
    return rc || !errno ? rc : dsdn_fail_errno(error, errno, "listing a folder");
}

int owned_read_folder(const char *path, owned_record_fn *each, void *self, struct service_usage *usage,
                      struct dsdn_error *error)
{
    char top[PATH_MAX];
    if (!realpath(path, top)) return dsdn_fail_errno(error, errno, "opening %.200s", path);
    FTS *tree = fts_open((char *[]){top, NULL}, FTS_PHYSICAL | FTS_NOCHDIR, NULL);
    if (!tree) return dsdn_fail_errno(error, errno, "opening %.200s", path);
    struct reading r = {.each = each, .self = self};
    int rc = walk(&r, tree, error);
    (void)fts_close(tree);
    *usage = r.usage;
    return rc;
}
