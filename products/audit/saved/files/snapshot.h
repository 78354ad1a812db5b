/* snapshot.h: a range that a run has verified, as STEM.json, and the state after it, as STEM.checkpoint.  The
 * first names the root of the second, so a crash between the two is noticed. */
#ifndef DSDN_AUDIT_SAVED_FILES_SNAPSHOT_H
#define DSDN_AUDIT_SAVED_FILES_SNAPSHOT_H

#include "products/audit/derive/source.h"
#include "products/audit/saved/range.h"

struct snapshot_files {
    const struct dsdn_io *io; /* for writing */
    char json[INPUT_DIR_MAX + 80], checkpoint[INPUT_DIR_MAX + 80];
};
void snapshot_name(struct snapshot_files *files, const char *dir, const char *stem);
void snapshot_remove(const struct snapshot_files *files);

/* The range must end at the engine's state, and gets its root. */
int snapshot_write(struct range *range, const struct rules *rules, struct dsdn_engine *engine,
                   const struct snapshot_files *files, struct dsdn_error *error);

/* Moves the snapshot of a worker whose range meets `chain`, and gives it the findings of both.  The chain
 * starts at the genesis, or is zeroed if the worker does. */
int snapshot_adopt(const struct range *chain, const struct rules *rules, const struct snapshot_files *from,
                   const struct snapshot_files *to, struct dsdn_error *error);

/* Fills a zeroed range, with its state.  It fails as saved_read and range_restore do, and for other rules;
 * the range is then zeroed again. */
int snapshot_restore(struct range *range, const struct rules *rules, const struct snapshot_files *files,
                     struct dsdn_source *log, struct dsdn_error *error);

/* Only a range that defers, from a file of saved/files/file.h.  The caller frees it in any case. */
int range_load(struct range *range, const char *path, struct dsdn_error *error);

#endif
