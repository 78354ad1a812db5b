/* The offsets are those of the kernel's fs/erofs/erofs_fs.h.  All numbers are little-endian. */
#include "products/compute/client/images/layer_files.h"

#include "products/compute/client/images/build.h"
#include "products/compute/client/images/context.h"
#include "log/array.h"
#include "log/hash.h"
#include "log/io.h"
#include "log/store/system/remove_tree.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

enum { BLOCK = DSDN_LAYER_BLOCK, SUPER_AT = 1024, SUPER_CHECKSUM = 4, SUPER_ROOT = 14, SUPER_INODES = 40 };
enum { INODE_SLOT = 32, INODE_BYTES = 64, INODE_XATTRS = 2, INODE_MODE = 4, INODE_SIZE = 8 };
enum { INODE_BLOCK = 16, INODE_TIME = 32, FORMAT_PLAIN = 1, FORMAT_WITH_TAIL = 5 };
enum { ENTRY_BYTES = 12, ENTRY_NAME = 8 };

/* ---- listing ---- */

struct listing {
    struct layer_files *list;
    const char *layer;
    uint64_t inodes_at;
    size_t entry_cnt;
    char path[PATH_MAX];
};

static int visit(struct listing *l, uint64_t number, struct dsdn_error *error);

static int malformed(const struct listing *l, struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_MALFORMED, "cannot read \"%.150s\" in the layer %.200s", l->path,
                     l->layer);
}

static int add_file(struct listing *l, struct layer_file file, struct dsdn_error *error)
{
    struct layer_files *list = l->list;
    if (!ARRAY_ROOM(list->files, list->cnt, list->cap))
        return dsdn_fail_errno(error, ENOMEM, "listing a layer");
    file.content.name = file.path = strdup(l->path);
    if (!file.path) return dsdn_fail_errno(error, ENOMEM, "listing a layer");
    list->files[list->cnt++] = file;
    return DSDN_OK;
}

/* A block of a folder has its entries, and then their names, which zeros may follow. */
static int visit_entries(struct listing *l, const uint8_t *block, size_t len, struct dsdn_error *error)
{
    const size_t names_at = len < ENTRY_BYTES ? 0 : dsdn_load16(block + ENTRY_NAME),
                 path_len = strlen(l->path);
    int rc = !names_at || names_at > len || names_at % ENTRY_BYTES ? malformed(l, error) : DSDN_OK;
    for (size_t at = 0; !rc && at < names_at; at += ENTRY_BYTES) {
        const size_t start = dsdn_load16(block + at + ENTRY_NAME);
        const size_t end =
            at + ENTRY_BYTES < names_at ? dsdn_load16(block + at + ENTRY_BYTES + ENTRY_NAME) : len;
        const size_t room = sizeof l->path - path_len;
        if (start >= end || end > len) return malformed(l, error);
        char *name = l->path + path_len;
        if (snprintf(name, room, "/%.*s", (int)(end - start), (const char *)block + start) >= (int)room)
            return malformed(l, error);
        if (strcmp(name, "/.") != 0 && strcmp(name, "/..") != 0)
            rc = visit(l, dsdn_load64(block + at), error);
        *name = 0;
    }
    return rc;
}

static int visit_folder(struct listing *l, const struct file_content *folder, struct dsdn_error *error)
{
    uint8_t *block = malloc(BLOCK);
    int rc = block ? DSDN_OK : dsdn_fail_errno(error, ENOMEM, "listing a layer");
    for (uint64_t at = 0; block && !rc && at < folder->size; at += BLOCK) {
        const size_t len = (size_t)MIN(BLOCK, folder->size - at);
        rc = file_content_read(folder, at, block, len, error);
        if (!rc) rc = visit_entries(l, block, len, error);
    }
    free(block);
    return rc;
}

static int visit(struct listing *l, uint64_t number, struct dsdn_error *error)
{
    uint8_t inode[INODE_BYTES];
    const uint64_t at = l->inodes_at + number * INODE_SLOT;
    if (l->entry_cnt++ > 2 * (size_t)DSDN_LAYER_INODES_MAX) return malformed(l, error);
    const int rc = dsdn_io_read_at(&dsdn_io_system, l->list->fd, inode, sizeof inode, at, l->layer, error);
    if (rc) return rc;
    const mode_t mode = dsdn_load16(inode + INODE_MODE);
    const unsigned format = dsdn_load16(inode);
    const uint64_t size = dsdn_load64(inode + INODE_SIZE);
    if (!S_ISREG(mode) && !S_ISDIR(mode)) return DSDN_OK;
    if ((format != FORMAT_PLAIN && format != FORMAT_WITH_TAIL) || dsdn_load16(inode + INODE_XATTRS))
        return malformed(l, error);
    const struct file_content content = {.name = l->layer,
                                         .fd = l->list->fd,
                                         .size = size,
                                         .at = (uint64_t)dsdn_load32(inode + INODE_BLOCK) * BLOCK,
                                         .tail_len = format == FORMAT_WITH_TAIL ? size % BLOCK : 0,
                                         .tail_at = at + INODE_BYTES};
    if (S_ISDIR(mode)) return visit_folder(l, &content, error);
    return add_file(l, (struct layer_file){NULL, content, at, dsdn_load64(inode + INODE_TIME)}, error);
}

static int by_path(const void *a, const void *b)
{
    return strcmp(((const struct layer_file *)a)->path, ((const struct layer_file *)b)->path);
}

int layer_files_open(struct layer_files *list, const char *path, struct dsdn_error *error)
{
    uint8_t super[SUPER_INODES + 4];
    *list = (struct layer_files){.fd = open(path, O_RDONLY | O_CLOEXEC)};
    list->is_open = list->fd >= 0;
    if (!list->is_open) return dsdn_fail_errno(error, errno, "reading %.200s", path);
    int rc = dsdn_layer_check(path, error);
    if (!rc) rc = dsdn_io_read_at(&dsdn_io_system, list->fd, super, sizeof super, SUPER_AT, path, error);
    if (rc) return rc;
    struct listing l = {list, path, .inodes_at = (uint64_t)dsdn_load32(super + SUPER_INODES) * BLOCK};
    rc = visit(&l, dsdn_load16(super + SUPER_ROOT), error);
    if (list->cnt) qsort(list->files, list->cnt, sizeof *list->files, by_path);
    return rc;
}

void layer_files_close(struct layer_files *list)
{
    for (size_t i = 0; i < list->cnt; i++) free(list->files[i].path);
    free(list->files);
    if (list->is_open) close(list->fd);
    *list = (struct layer_files){0};
}

const struct layer_file *layer_files_find(const struct layer_files *list, const char *path)
{
    const struct layer_file key = {.path = (char *)path};
    return list->cnt ? bsearch(&key, list->files, list->cnt, sizeof key, by_path) : NULL;
}

bool layer_path_is_installed(const char *path)
{
    return context_matches(WORDS("*/node_modules/*", "*/site-packages/*", "*/dist-packages/*",
                                 "*/lib/python[0-9]*/*", "/usr/lib/*", "/opt/java/*"),
                           path);
}

/* ---- dating ---- */

/* A changed file is always newer than before, even if this machine's clock is behind. */
static int date_file(int fd, const struct layer_file *file, const struct layer_files *earlier, uint64_t now_s,
                     struct dsdn_error *error)
{
    const struct layer_file *before = earlier ? layer_files_find(earlier, file->path) : NULL;
    uint8_t time[8];
    bool is_same = false;
    const int rc = before ? file_content_equals(&file->content, &before->content, &is_same, error) : DSDN_OK;
    dsdn_store64(time, !before ? now_s : is_same ? before->time_s : MAX(now_s, before->time_s + 1));
    return rc ? rc
              : dsdn_io_write_at(&dsdn_io_system, fd, time, sizeof time, file->inode_at + INODE_TIME,
                                 file->path, error);
}

/* It covers the rest of the first block, which has inodes too.  EROFS omits the CRC's final inversion. */
static int renew_checksum(int fd, const char *path, struct dsdn_error *error)
{
    uint8_t super[BLOCK - SUPER_AT];
    const int rc = dsdn_io_read_at(&dsdn_io_system, fd, super, sizeof super, SUPER_AT, path, error);
    if (rc) return rc;
    dsdn_store32(super + SUPER_CHECKSUM, 0);
    dsdn_store32(super + SUPER_CHECKSUM, ~dsdn_crc32c(0, super, sizeof super));
    return dsdn_io_write_at(&dsdn_io_system, fd, super, sizeof super, SUPER_AT, path, error);
}

static int date_copy(const char *path, const struct layer_files *list, const struct layer_files *earlier,
                     uint64_t now_s, struct dsdn_error *error)
{
    const int fd = open(path, O_RDWR | O_CLOEXEC);
    if (fd < 0) return dsdn_fail_errno(error, errno, "opening %.200s", path);
    int rc = DSDN_OK;
    for (size_t i = 0; !rc && i < list->cnt; i++)
        if (!layer_path_is_installed(list->files[i].path))
            rc = date_file(fd, &list->files[i], earlier, now_s, error);
    if (!rc) rc = renew_checksum(fd, path, error);
    return close(fd) && !rc ? dsdn_fail_errno(error, errno, "writing %.200s", path) : rc;
}

int local_layer_date(struct image_builder *b, struct local_layer *layer, const struct layer_files *earlier,
                     uint64_t now_s, struct dsdn_error *error)
{
    char work[PATH_MAX] = "", copy[PATH_MAX];
    struct layer_files list;
    int rc = layer_files_open(&list, layer->path, error);
    if (!rc) rc = build_cache_scratch(b, work, error);
    if (!rc) rc = client_path(work, "layer", copy, error);
    if (!rc) rc = tree_copy_file(layer->path, copy, error);
    if (!rc) rc = date_copy(copy, &list, earlier, now_s, error);
    if (!rc) rc = build_cache_add(b, copy, layer, error);
    layer_files_close(&list);
    if (*work) (void)dsdn_remove_tree(work, NULL);
    return rc;
}
