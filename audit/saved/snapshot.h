/* snapshot.h: a state that a run has computed, as STEM.checkpoint, and all that it had found up to there, as
 * STEM.json.  The second names the root of the first, so a crash between the two is noticed. */
#ifndef DSDN_AUDIT_SAVED_SNAPSHOT_H
#define DSDN_AUDIT_SAVED_SNAPSHOT_H

#include "audit/check/run.h"

/* What a state depends on, besides the batches. */
struct rules {
    const struct dsdn_genesis *genesis;
    const struct dsdn_catalogue *catalogue;
};

struct snapshot_files {
    const struct dsdn_io *io; /* for writing */
    char json[INPUT_DIR_MAX + 80], checkpoint[INPUT_DIR_MAX + 80];
};
void snapshot_name(struct snapshot_files *files, const char *dir, const char *stem);
/* Its writer then waits for no disk.  A power loss may leave it damaged, which snapshot_restore notices. */
void snapshot_skip_syncs(struct snapshot_files *files);
void snapshot_remove(const struct snapshot_files *files);

/* run->done must describe the engine's state. */
int snapshot_write(const struct run *run, const struct rules *rules, struct dsdn_engine *engine,
                   const struct snapshot_files *files, struct dsdn_error *error);

/* Moves the snapshot of a range that starts where run->done ends, and gives it the findings of both. */
int snapshot_adopt(struct run *run, const struct rules *rules, const struct snapshot_files *from,
                   const struct snapshot_files *to, struct dsdn_error *error);

struct restored {
    struct dsdn_engine *engine;
    bool unverified;       /* its run began at a checkpoint that nothing vouches for */
    uint64_t milliseconds; /* that its run had taken */
};

/* Fills run->done, which must be empty, and run->before.  It fails as saved_read does, for other rules or
 * checks, and with INCOMPLETE unless the snapshot's last batch is in `log`.  The log then stands anywhere. */
int snapshot_restore(struct run *run, const struct rules *rules, const struct snapshot_files *files,
                     struct dsdn_source *log, const struct dsdn_engine_options *options, struct restored *out,
                     struct dsdn_error *error);

#endif
