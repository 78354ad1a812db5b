#include "sinks/transfer/midstate_file.h"

#include <fcntl.h>
#include <libgen.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/statvfs.h>
#include <unistd.h>

enum { NOT_CREATED = -2, FREE_BYTES_MIN = 1 << 30 };

struct midstate_file {
    atomic_int fd; /* -1: it could not be created */
    _Atomic uint64_t next_number;
    const char *dir;
    char path[];
};

struct record {
    uint64_t tag; /* its number plus 1, since a hole reads as zeros */
    struct dsdn_midstates midstates;
};

struct midstate_file *midstate_file_new(const char *neighbour)
{
    const size_t size = strlen(neighbour) + 1;
    struct midstate_file *file = dsdn_midstates_are_faster() ? malloc(sizeof *file + size) : NULL;
    if (!file) return NULL;
    atomic_init(&file->fd, NOT_CREATED);
    atomic_init(&file->next_number, 0);
    file->dir = dirname(memcpy(file->path, neighbour, size));
    return file;
}

void midstate_file_free(struct midstate_file *file)
{
    if (file && file->fd >= 0) close(file->fd);
    free(file);
}

static bool has_room(const char *dir)
{
    struct statvfs disk;
    struct rlimit file_size;
    if (statvfs(dir, &disk) != 0 || getrlimit(RLIMIT_FSIZE, &file_size) != 0) return false;
    return (uint64_t)disk.f_bavail * disk.f_frsize >= FREE_BYTES_MIN &&
           file_size.rlim_cur >= MIDSTATE_FILE_LEAVES * sizeof(struct record);
}

static void create(struct midstate_file *file)
{
    int expected = NOT_CREATED;
    const int fd = has_room(file->dir) ? open(file->dir, O_TMPFILE | O_RDWR | O_EXCL | O_CLOEXEC, 0600) : -1;
    if (!atomic_compare_exchange_strong(&file->fd, &expected, fd) && fd >= 0) close(fd);
}

struct midstate_list midstate_list_new(struct midstate_file *file, uint32_t size)
{
    if (!file || size < DSDN_LEAF_BYTES) return (struct midstate_list){.file = NULL};
    return (struct midstate_list){file, atomic_fetch_add(&file->next_number, size / DSDN_LEAF_BYTES), 1};
}

static uint64_t tag_of(const struct midstate_list *list, uint32_t leaf)
{
    return list->first + (uint64_t)leaf * list->stride + 1;
}

static off_t offset_of(uint64_t tag)
{
    return (off_t)(tag % MIDSTATE_FILE_LEAVES * sizeof(struct record));
}

void midstate_list_put(const struct midstate_list *list, uint32_t leaf,
                       const struct dsdn_midstates *midstates)
{
    if (!list->file) return;
    const struct record record = {tag_of(list, leaf), *midstates};
    if (list->file->fd == NOT_CREATED) create(list->file);
    if (list->file->fd >= 0) (void)!pwrite(list->file->fd, &record, sizeof record, offset_of(record.tag));
}

bool midstate_list_get(const struct midstate_list *list, uint32_t leaf, struct dsdn_midstates *midstates)
{
    struct record record;
    const uint64_t tag = tag_of(list, leaf);
    if (!list->file || list->file->fd < 0) return false;
    if (pread(list->file->fd, &record, sizeof record, offset_of(tag)) != sizeof record) return false;
    *midstates = record.midstates;
    return record.tag == tag;
}

static void hash_by_spans(struct dsdn_sha256 *contents, const struct midstate_leaf *leaves, uint32_t cnt,
                          uint32_t number)
{
    struct dsdn_midstates midstates[DSDN_SHA256_LANES_MAX];
    for (size_t span = 0; span < DSDN_LEAF_SPANS; span++) {
        const uint8_t *spans[DSDN_SHA256_LANES_MAX] = {NULL};
        for (uint32_t i = 0; i < cnt; i++) {
            dsdn_sha256_midstate(&contents[i], midstates[i].before[span]);
            spans[i] = leaves[i].bytes + span * DSDN_SPAN_BYTES;
        }
        dsdn_sha256_update_spans(contents, spans, cnt);
    }
    for (uint32_t i = 0; i < cnt; i++) {
        midstate_list_put(&leaves[i].list, number, &midstates[i]);
        if (leaves[i].hash) dsdn_leaf_hash(leaves[i].bytes, DSDN_LEAF_BYTES, leaves[i].hash);
    }
}

void midstate_hash_leaves(struct dsdn_sha256 *contents, const struct midstate_leaf *leaves, uint32_t cnt,
                          uint32_t number, size_t len)
{
    if (len == DSDN_LEAF_BYTES && dsdn_midstates_are_faster()) {
        hash_by_spans(contents, leaves, cnt, number);
        return;
    }
    for (uint32_t i = 0; i < cnt; i++) {
        if (leaves[i].hash)
            dsdn_leaf_hash_on(leaves[i].bytes, len, leaves[i].hash, &contents[i]);
        else
            dsdn_sha256_update(&contents[i], leaves[i].bytes, len);
    }
}
