#include "products/storage/client/arweave/stage.h"

#include "products/storage/formats/arweave/text.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

int arweave_stage_open(struct arweave_stage *stage, const char *directory, struct dsdn_waiter waiter,
                       struct dsdn_error *error)
{
    *stage = (struct arweave_stage){
        .directory = directory, .waiter = waiter, .fd = dsdn_descriptor_scratch(directory)};
    if (stage->fd < 0) return dsdn_fail_errno(error, errno, "creating a temporary file in %s", directory);
    stage->chunk = malloc(ARWEAVE_CHUNK_MAX);
    if (stage->chunk) return DSDN_OK;
    close(stage->fd);
    return arweave_no_memory(error);
}

void arweave_stage_close(struct arweave_stage *stage)
{
    if (stage->chunk) close(stage->fd);
    free(stage->chunk);
    stage->chunk = NULL;
}

uint64_t arweave_stage_room(const struct arweave_stage *stage)
{
    struct statvfs disk;
    struct stat file;
    if (fstatvfs(stage->fd, &disk) != 0 || !disk.f_blocks || fstat(stage->fd, &file) != 0) return INT64_MAX;
    return (uint64_t)disk.f_bavail * disk.f_frsize + (uint64_t)file.st_size - stage->len;
}

int arweave_stage_check_room(const struct arweave_stage *stage, uint64_t len, struct dsdn_error *error)
{
    if (len <= arweave_stage_room(stage)) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_NO_SPACE, "%.200s has no room for a temporary copy of %" PRIu64 " bytes",
                     stage->directory, len);
}

int arweave_stage_write(const struct arweave_stage *stage, uint64_t at, struct dsdn_view bytes,
                        struct dsdn_error *error)
{
    return dsdn_io_write_at(&dsdn_io_system, stage->fd, bytes.bytes, bytes.len, at, stage->directory, error);
}

int arweave_stage_read(const struct arweave_stage *stage, struct arweave_span span, void *bytes,
                       struct dsdn_error *error)
{
    return dsdn_io_read_at(&dsdn_io_system, stage->fd, bytes, (size_t)span.len, span.at, stage->directory,
                           error);
}

int arweave_stage_next(const struct arweave_stage *stage, struct arweave_span *rest, bool balanced,
                       struct dsdn_view *chunk, struct dsdn_error *error)
{
    *chunk = (struct dsdn_view){stage->chunk, arweave_chunk_len(rest->len, balanced)};
    int rc = arweave_stage_read(stage, (struct arweave_span){rest->at, chunk->len}, stage->chunk, error);
    *rest = (struct arweave_span){rest->at + chunk->len, rest->len - chunk->len};
    return rc ? rc : stage->waiter.check(stage->waiter.self, error);
}

int arweave_stage_hash(const struct arweave_stage *stage, struct arweave_span span, bool balanced,
                       struct arweave_tree *tree, struct dsdn_error *error)
{
    struct dsdn_view chunk;
    int rc = DSDN_OK;
    while (span.len && !(rc = arweave_stage_next(stage, &span, balanced, &chunk, error)))
        arweave_tree_add(tree, chunk);
    return rc;
}
