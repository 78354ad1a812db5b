/* log.h: the log directory of one shard, its checkpoints, and the engine that holds its state.
 *
 * The engine can be ahead of the log, because a batch is applied before it has its certificate. */
#ifndef PHANTOM_NODE_LOG_H
#define PHANTOM_NODE_LOG_H

#include "statemachine/checkpoint.h"
#include "statemachine/replay.h"

#include <limits.h>

struct phantom_log {
    char dir[PATH_MAX];
    struct dsdn_store *store;
    struct dsdn_engine *engine;
    uint64_t next, durable; /* batches that were appended, and that are on disk */
    uint64_t checkpointed;  /* batches in the newest checkpoint */
    bool has_draft;         /* that checkpoint is still ahead of the log, and is described by `draft` */
    struct dsdn_checkpoint_row draft;
    struct dsdn_buffer buffer;
};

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

/* Writes a checkpoint if the newest is `every` batches old, and removes all but the newest four. */
int phantom_log_checkpoint(struct phantom_log *log, uint64_t every, struct dsdn_error *error);

#endif
