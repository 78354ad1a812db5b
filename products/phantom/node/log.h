/* log.h: the log directory of one shard, its checkpoints, and the engine that holds its state.
 *
 * The engine can be ahead of the log, because a batch is applied before it has its certificate. */
#ifndef PHANTOM_NODE_LOG_H
#define PHANTOM_NODE_LOG_H

#include "statemachine/checkpoint.h"
#include "statemachine/replay.h"

#include <limits.h>

enum { PHANTOM_CHECKPOINTS_KEPT = 4 };

struct phantom_log {
    char dir[PATH_MAX];
    struct dsdn_store *store;
    struct dsdn_engine *engine;
    uint64_t first;         /* 0, unless it was created from a checkpoint */
    uint64_t next, durable; /* batches that were appended, and that are on disk */
    uint64_t checkpointed;  /* batches in the newest checkpoint */
    bool has_draft;         /* that checkpoint is still ahead of the log, and is described by `draft` */
    struct dsdn_checkpoint_row draft;
    struct dsdn_buffer buffer;
};

bool phantom_log_exists(const char *dir);
/* Writes the path of the checkpoint after this many batches, and returns `path`. */
const char *phantom_log_checkpoint_path(const char *dir, uint64_t batches, char path[PATH_MAX]);
/* Reads a whole checkpoint, and checks that its rows have this state root. */
int phantom_log_verify_checkpoint(const char *path, const uint8_t root[32], struct dsdn_checkpoint_info *info, struct dsdn_error *error);
/* Creates a log that begins after a verified and synced checkpoint, whose file it moves into `dir` and keeps for good.  A crash leaves a
 * whole log or none. */
int phantom_log_create_from(const char *dir, const struct dsdn_genesis *genesis, const char *checkpoint, const struct dsdn_checkpoint_info *info,
                            struct dsdn_error *error);

/* Opens and locks the directory, and creates it if it has no log.  Close a zeroed log after a failure too. */
int phantom_log_open(struct phantom_log *log, const char *dir, const struct dsdn_genesis *genesis, struct dsdn_error *error);
void phantom_log_close(struct phantom_log *log);

/* Makes the engine from the newest checkpoint, or from the genesis. */
int phantom_log_restore(struct phantom_log *log, const struct dsdn_catalogue *catalogue, struct dsdn_error *error);
/* Applies the rest of the log to the engine. */
int phantom_log_replay(struct phantom_log *log, const struct dsdn_replay_options *options, struct dsdn_error *error);

int phantom_log_append(struct phantom_log *log, struct dsdn_view batch, struct dsdn_view certificate, struct dsdn_error *error);
int phantom_log_sync(struct phantom_log *log, struct dsdn_error *error);
/* Reads a durable batch.  The record is valid until the next read. */
int phantom_log_read(struct phantom_log *log, uint64_t sequence, struct dsdn_record *record, struct dsdn_error *error);

/* Writes a checkpoint as a draft, if the engine has passed a multiple of `every` batches since the newest. */
int phantom_log_draft_checkpoint(struct phantom_log *log, uint64_t every, struct dsdn_error *error);
/* Names the draft once the log has reached it, and removes the checkpoints that are no longer kept. */
int phantom_log_publish_checkpoint(struct phantom_log *log, struct dsdn_error *error);

#endif
