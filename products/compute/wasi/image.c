#include "products/compute/wasi/image.h"

#include "log/array.h"

#include <stdlib.h>

static bool is_valid_name(const char *name, size_t len)
{
    if (!len || len > DSDN_WASI_NAME_MAX || memchr(name, '/', len) || memchr(name, 0, len)) return false;
    return len > 2 || name[0] != '.' || name[len - 1] != '.';
}

static uint64_t padded(uint64_t len, uint32_t alignment)
{
    return (len + alignment - 1) / alignment * alignment;
}

/* The order of an image: a directory, then its content, then its next sibling. */
static int compare_paths(const char *a, const char *b)
{
    while (*a && *a == *b) a++, b++;
    int rank_a = *a == '/' ? 1 : 2 * (uint8_t)*a, rank_b = *b == '/' ? 1 : 2 * (uint8_t)*b;
    return rank_a - rank_b;
}

/* ---- collecting ---- */

static int too_large(const struct dsdn_wasi_files *files, struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_TOO_LARGE, "the files exceed the limit of %zu MiB", files->bytes_max >> 20);
}

static int too_many(struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_TOO_LARGE, "there are more than %u files and directories", DSDN_WASI_ENTRIES_MAX);
}

int dsdn_wasi_path_check(const char *path, struct dsdn_error *error)
{
    uint32_t depth = 0;
    for (const char *name = path;; name++) {
        size_t len = strcspn(name, "/");
        if (!is_valid_name(name, len)) return dsdn_fail(error, DSDN_E_USAGE, "\"%.200s\" is not a valid path for a program's file", path);
        name += len;
        if (++depth > DSDN_WASI_DEPTH_MAX || name - path >= DSDN_WASI_PATH_MAX)
            return dsdn_fail(error, DSDN_E_USAGE, "a path has more than %u components or %u bytes: %.200s", DSDN_WASI_DEPTH_MAX,
                             DSDN_WASI_PATH_MAX - 1, path);
        if (!*name) return DSDN_OK;
    }
}

int dsdn_wasi_files_add(struct dsdn_wasi_files *files, const struct dsdn_wasi_file *file, struct dsdn_error *error)
{
    size_t path_len = strlen(file->path) + 1, len = file->is_directory ? 0 : file->content.len;
    int rc = dsdn_wasi_path_check(file->path, error);
    if (rc) return rc;
    if (files->cnt == DSDN_WASI_ENTRIES_MAX) return too_many(error);
    if (len > files->bytes_max - files->bytes) return too_large(files, error);
    if (!ARRAY_ROOM(files->items, files->cnt, files->cap))
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a list of files");
    char *copy = malloc(path_len + len);
    if (!copy) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a file of %zu bytes", len);
    memcpy(copy, file->path, path_len);
    if (len) memcpy(copy + path_len, file->content.bytes, len);
    files->items[files->cnt++] = (struct dsdn_wasi_file){copy, file->is_directory, {(const uint8_t *)copy + path_len, len}};
    files->bytes += len;
    return DSDN_OK;
}

void dsdn_wasi_files_free(struct dsdn_wasi_files *files)
{
    for (size_t i = 0; i < files->cnt; i++) free((void *)files->items[i].path);
    free(files->items);
    *files = (struct dsdn_wasi_files){.bytes_max = files->bytes_max};
}

/* ---- packing ---- */

struct packer {
    uint8_t *image; /* NULL: only measure */
    uint32_t alignment;
    uint64_t content, index, entry_cnt; /* the first two are the next offsets */
};

static int compare_files(const void *a, const void *b)
{
    return compare_paths(((const struct dsdn_wasi_file *)a)->path, ((const struct dsdn_wasi_file *)b)->path);
}

static void put_entry(struct packer *p, struct dsdn_wasi_image_entry entry, const char *name, const uint8_t *content)
{
    if (p->image) {
        memcpy(p->image + p->index, &entry, sizeof entry);
        memcpy(p->image + p->index + sizeof entry, name, entry.name_len);
        memcpy(p->image + p->content, content, entry.size);
    }
    p->index += sizeof entry + entry.name_len;
    p->content += padded(entry.size, p->alignment);
    p->entry_cnt++;
}

/* Writes the components of the path that the previous file does not share. */
static int put_file(struct packer *p, const struct dsdn_wasi_file *file, const struct dsdn_wasi_file *previous, struct dsdn_error *error)
{
    const char *name = file->path;
    for (uint8_t depth = 0;; depth++) {
        size_t len = strcspn(name, "/"), end = (size_t)(name - file->path) + len;
        bool is_directory = name[len] || file->is_directory;
        bool shared = previous && strncmp(previous->path, file->path, end) == 0 && (!previous->path[end] || previous->path[end] == '/');
        if (shared && !(is_directory && (previous->path[end] || previous->is_directory)))
            return dsdn_fail(error, DSDN_E_USAGE, "two files would have the path /%.*s", (int)end, file->path);
        struct dsdn_wasi_image_entry entry = {is_directory, depth, (uint8_t)len, 0, is_directory ? 0 : (uint32_t)file->content.len};
        if (!shared) put_entry(p, entry, name, file->content.bytes);
        if (!name[len]) return DSDN_OK;
        name += len + 1;
    }
}

static int put_files(struct packer *p, const struct dsdn_wasi_files *files, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    p->content = padded(sizeof(struct dsdn_wasi_image_header), p->alignment);
    for (size_t i = 0; i < files->cnt && !rc; i++) rc = put_file(p, &files->items[i], i ? &files->items[i - 1] : NULL, error);
    return rc;
}

int dsdn_wasi_image_pack(struct dsdn_wasi_files *files, uint32_t alignment, uint8_t **image, size_t *len, struct dsdn_error *error)
{
    struct packer size = {.alignment = alignment};
    *image = NULL;
    *len = 0;
    if (!files->cnt) return DSDN_OK;
    qsort(files->items, files->cnt, sizeof *files->items, compare_files);
    int rc = put_files(&size, files, error);
    if (rc) return rc;
    if (size.entry_cnt > DSDN_WASI_ENTRIES_MAX) return too_many(error);
    if (size.content + size.index > files->bytes_max) return too_large(files, error);
    *image = calloc(1, (size_t)(size.content + size.index));
    if (!*image) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for an image of files");
    *len = (size_t)(size.content + size.index);
    struct dsdn_wasi_image_header header = {
        .alignment = alignment, .entry_cnt = (uint32_t)size.entry_cnt, .index_offset = (uint32_t)size.content, .index_len = (uint32_t)size.index};
    memcpy(header.magic, DSDN_WASI_IMAGE_MAGIC, sizeof header.magic);
    memcpy(*image, &header, sizeof header);
    return put_files(&(struct packer){.image = *image, .alignment = alignment, .index = size.content}, files, error);
}

/* ---- reading ---- */

struct reader {
    const uint8_t *image;
    uint32_t alignment;
    uint64_t content, content_end, index, index_end;
    char path[DSDN_WASI_PATH_MAX];             /* of the latest entry */
    size_t name_at[DSDN_WASI_DEPTH_MAX + 1];   /* where a name of each depth starts in it */
    uint32_t depth_max;                        /* of the next entry */
};

static bool is_zero(const uint8_t *bytes, uint64_t from, uint64_t end)
{
    return from == end || (!bytes[from] && memcmp(bytes + from, bytes + from + 1, (size_t)(end - from - 1)) == 0);
}

/* These return what is wrong, or NULL. */
static const char *read_name(struct reader *r, const struct dsdn_wasi_image_entry *e)
{
    char previous[DSDN_WASI_PATH_MAX];
    const char *name = (const char *)r->image + r->index;
    if (e->name_len > r->index_end - r->index) return "the index is truncated";
    if (!is_valid_name(name, e->name_len)) return "a name is invalid";
    if (e->depth > r->depth_max || e->depth >= DSDN_WASI_DEPTH_MAX) return "an entry has an invalid depth";
    size_t at = r->name_at[e->depth], end = at + e->name_len;
    if (end >= sizeof r->path) return "a path is too long";
    memcpy(previous, r->path, strlen(r->path) + 1);
    if (at) r->path[at - 1] = '/';
    memcpy(r->path + at, name, e->name_len);
    r->path[end] = 0;
    r->name_at[e->depth + 1] = end + 1;
    r->depth_max = (uint32_t)e->depth + e->is_directory;
    r->index += e->name_len;
    return compare_paths(previous, r->path) < 0 ? NULL : "names are repeated or out of order";
}

static const char *read_entry(struct reader *r, struct dsdn_wasi_file *file)
{
    struct dsdn_wasi_image_entry e;
    if (sizeof e > r->index_end - r->index) return "the index is truncated";
    memcpy(&e, r->image + r->index, sizeof e);
    r->index += sizeof e;
    if (e.is_directory > 1 || e.zero || (e.is_directory && e.size)) return "an entry is invalid";
    uint64_t end = r->content + padded(e.size, r->alignment);
    if (end > r->content_end) return "a file extends into the index";
    if (!is_zero(r->image, r->content + e.size, end)) return "padding is not zero";
    *file = (struct dsdn_wasi_file){r->path, e.is_directory, {r->image + r->content, e.size}};
    r->content = end;
    return read_name(r, &e);
}

static int malformed(struct dsdn_error *error, const char *why)
{
    return dsdn_fail(error, DSDN_E_MALFORMED, "the store is not a valid image of /data: %s", why);
}

static int read_entries(struct reader r, uint32_t cnt, dsdn_wasi_file_fn *each, void *self, struct dsdn_error *error)
{
    for (uint32_t i = 0; i < cnt; i++) {
        struct dsdn_wasi_file file;
        const char *why = read_entry(&r, &file);
        if (why) return malformed(error, why);
        int rc = each ? each(self, &file, error) : DSDN_OK;
        if (rc) return rc;
    }
    return r.content == r.content_end && r.index == r.index_end ? DSDN_OK : malformed(error, "bytes belong to no file");
}

int dsdn_wasi_image_read(struct dsdn_view image, dsdn_wasi_file_fn *each, void *self, struct dsdn_error *error)
{
    return dsdn_wasi_image_read_aligned(image, DSDN_WASI_BLOCK, each, self, error);
}

int dsdn_wasi_image_read_aligned(struct dsdn_view image, uint32_t alignment, dsdn_wasi_file_fn *each, void *self, struct dsdn_error *error)
{
    struct dsdn_wasi_image_header h;
    if (is_zero(image.bytes, 0, image.len)) return DSDN_OK;
    if (image.len < sizeof h || memcmp(image.bytes, DSDN_WASI_IMAGE_MAGIC, sizeof h.magic) != 0)
        return malformed(error, "it does not begin with " DSDN_WASI_IMAGE_MAGIC);
    memcpy(&h, image.bytes, sizeof h);
    const struct reader r = {.image = image.bytes,
                             .alignment = alignment,
                             .content = padded(sizeof h, alignment),
                             .content_end = h.index_offset,
                             .index = h.index_offset,
                             .index_end = (uint64_t)h.index_offset + h.index_len};
    if (h.alignment != r.alignment || !h.entry_cnt || h.entry_cnt > DSDN_WASI_ENTRIES_MAX || r.content > r.content_end)
        return malformed(error, "its header is invalid");
    if (r.index_end > image.len) return malformed(error, "it is truncated");
    if (!is_zero(image.bytes, sizeof h, r.content) || !is_zero(image.bytes, r.index_end, image.len))
        return malformed(error, "padding is not zero");
    int rc = read_entries(r, h.entry_cnt, NULL, NULL, error);
    return rc || !each ? rc : read_entries(r, h.entry_cnt, each, self, error);
}
