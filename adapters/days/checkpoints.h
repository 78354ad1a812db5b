/* checkpoints.h: the checkpoints that are published in a folder of days (docs/formats/days.md).  Nothing here
 * looks inside one. */
#ifndef DSDN_ADAPTERS_DAYS_CHECKPOINTS_H
#define DSDN_ADAPTERS_DAYS_CHECKPOINTS_H

#include "adapters/days/read/index.h"
#include "log/io.h"

#define DAYS_CHECKPOINTS "checkpoints.txt"
#define DAYS_PAGE        "index.html"

enum {
    DAYS_GROWTH = 4, /* the days grow by so many times the size of a checkpoint before it is published */
    DAYS_CHECKPOINT_NAME_CAP = 32,
};

struct days_checkpoint {
    uint64_t next;   /* it has the state before this batch */
    uint64_t height; /* the da_origin of that state */
    uint64_t events, bytes;
    uint8_t root[32];
};

/* Batches rise, and heights and events do not fall. */
struct days_checkpoints {
    struct days_checkpoint *list;
    size_t cnt, cap;
};

const char *days_checkpoint_name(const struct days_checkpoint *c, char out[DAYS_CHECKPOINT_NAME_CAP]);

/* Fills a zeroed list.  After a failure it has the lines before the faulty one.  FORMAT, WRONG_GENESIS,
 * MALFORMED. */
int days_checkpoints_parse(struct dsdn_view text, const uint8_t genesis[32], struct days_checkpoints *all,
                           struct dsdn_error *error);
void days_checkpoints_free(struct days_checkpoints *all);

/* Appends a page with links to the days and to the checkpoints that the folder lists. */
int days_write_page(const struct dsdn_io *io, const char *dir, const struct days_index *index,
                    struct dsdn_buffer *out, struct dsdn_error *error);

struct days_folder {
    const struct dsdn_io *io;
    const char *dir;
    const uint8_t *genesis; /* its hash */
    uint64_t reserve;       /* bytes that stay free on the disk */
};

/* AGAIN: the days have not grown enough for such a checkpoint, or there are none yet. */
int days_checkpoint_due(const struct days_folder *folder, const struct days_checkpoint *c,
                        struct dsdn_error *error);

/* If it is due, publishes a durable file that never changes: by a hard link, or else by a copy. */
int days_checkpoint_publish(const struct days_folder *folder, const struct days_checkpoint *c,
                            const char *path, struct dsdn_error *error);

#endif
