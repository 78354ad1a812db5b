/* stage.h: a file without a name in the home, which holds data until it is verified, or while it is
 * published. */
#ifndef DSDN_STORAGE_CLIENT_ARWEAVE_STAGE_H
#define DSDN_STORAGE_CLIENT_ARWEAVE_STAGE_H

#include "products/storage/formats/arweave/tree.h"
#include "sinks/output/descriptor.h"

struct arweave_stage {
    const char *directory;
    struct dsdn_waiter waiter; /* must have a check */
    int fd;
    uint64_t len;   /* that is in use; the caller moves it */
    uint8_t *chunk; /* ARWEAVE_CHUNK_MAX bytes; NULL: the stage is not open */
};

struct arweave_span {
    uint64_t at, len;
};

int arweave_stage_open(struct arweave_stage *stage, const char *directory, struct dsdn_waiter waiter,
                       struct dsdn_error *error);
void arweave_stage_close(struct arweave_stage *stage);

/* The bytes that fit on the disk after stage->len. */
uint64_t arweave_stage_room(const struct arweave_stage *stage);
int arweave_stage_check_room(const struct arweave_stage *stage, uint64_t len, struct dsdn_error *error);

int arweave_stage_write(const struct arweave_stage *stage, uint64_t at, struct dsdn_view bytes,
                        struct dsdn_error *error);
int arweave_stage_read(const struct arweave_stage *stage, struct arweave_span span, void *bytes,
                       struct dsdn_error *error);
/* arweave_stage_next takes the first chunk off *rest, and reads it into stage->chunk. */
int arweave_stage_next(const struct arweave_stage *stage, struct arweave_span *rest, bool balanced,
                       struct dsdn_view *chunk, struct dsdn_error *error);
/* arweave_stage_hash adds all chunks of a span to a tree. */
int arweave_stage_hash(const struct arweave_stage *stage, struct arweave_span span, bool balanced,
                       struct arweave_tree *tree, struct dsdn_error *error);

#endif
