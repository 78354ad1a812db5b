/* journal.h: a chain of patches (chain.h) in a folder, with one file for each (docs/formats/service.md).
 *
 * A file gets its name, a serial number, only when it is complete and synced.  The newest file is the head,
 * so those that it has replaced can be deleted without a sync.  One thread. */
#ifndef DSDN_COMPUTE_SERVICE_JOURNAL_H
#define DSDN_COMPUTE_SERVICE_JOURNAL_H

#include "log/io.h"
#include "net/workers.h"
#include "products/compute/service/chain.h"
#include "products/compute/service/data.h"

enum {
    PATCH_HEAD_LEN = 48,
    PATCH_PATHS_MAX = 1 << 20,
    JOURNAL_PATH_CAP = 4096,
};

/* It holds all members but the serial.  False: these bytes are no head. */
void patch_head_encode(const struct patch *patch, uint8_t out[PATCH_HEAD_LEN]);
bool patch_head_decode(const uint8_t bytes[PATCH_HEAD_LEN], struct patch *patch);

struct service_journal {
    const struct dsdn_io *io;
    char dir[JOURNAL_PATH_CAP - 32];
    struct chain_of_patches chain; /* after a change by others, call service_journal_sweep */
    uint64_t serial;               /* the highest so far */
    uint64_t files[CHAIN_MAX];     /* the serials of the chain at the last sweep */
    uint32_t file_cnt;
    bool appending, merging; /* there is such a writer */
    bool was_damaged;        /* opening it has deleted such a file */
};

/* The folder must exist.  Files that are damaged or left over are deleted. */
int service_journal_open(struct service_journal *j, const struct dsdn_io *io, const char *dir,
                         struct dsdn_error *error);
/* Deletes the files of patches that have left the chain. */
void service_journal_sweep(struct service_journal *j);
/* Opens the file of patch n, whose records begin at PATCH_HEAD_LEN.  CHECKSUM: it is another's by now. */
int service_journal_read(const struct service_journal *j, uint32_t n, int *fd, struct dsdn_error *error);

/* ---- writing a patch ---- */

struct patch_writer;

/* The writer counts `bytes` and `paths` itself.  With a serial, the patch is the result of a merge.  There
 * can be one writer of each kind; AGAIN. */
int patch_writer_new(struct service_journal *j, const struct patch *patch, uint64_t bytes_max,
                     struct patch_writer **writer, struct dsdn_error *error);
/* Takes the records of products/compute/guest/streams.h before END.  MALFORMED, TOO_LARGE, and the errors of
 * a disk. */
int patch_writer_add(struct patch_writer *w, struct service_record record, struct dsdn_error *error);
const struct patch *patch_writer_patch(const struct patch_writer *w);
/* Syncs the file, and then puts the patch into the chain.  AGAIN: call it again after workers_done.  Without
 * `jobs` it blocks.  NOT_FOUND: the patch no longer fits the chain. */
int patch_writer_finish(struct patch_writer *w, struct workers *jobs, struct dsdn_error *error);
/* A patch that is being synced still enters the chain, so the journal must outlive `jobs`.  NULL is fine. */
void patch_writer_free(struct patch_writer *w);

#endif
