/* mirror_dir.h: the files of a mirror.  These calls may block for ever, and use nothing of the space. */
#ifndef DSDN_SINKS_BUCKETS_MIRROR_DIR_H
#define DSDN_SINKS_BUCKETS_MIRROR_DIR_H

#include "sinks/buckets/journal.h"

#include <limits.h>
#include <stdatomic.h>
#include <sys/stat.h>

enum {
    MIRROR_NAME_CAP = 192,
    MIRROR_DIR_CAP = PATH_MAX - 2 * NAME_MAX, /* leaves room for any name in a folder of it */
};

struct mirror_pack {
    char name[MIRROR_NAME_CAP]; /* of its file in the spool */
    uint32_t len, crc;
};

struct mirror_packs {
    struct mirror_pack *items;
    size_t cnt, cap;
};
/* False: no memory. */
bool mirror_packs_add(struct mirror_packs *packs, const char *name, uint32_t len);

struct mirror_dir {
    const struct dsdn_io *io, *spool_io;
    char path[MIRROR_DIR_CAP], spool[MIRROR_DIR_CAP];
    uint8_t genesis[32], key[32];
    bool any_device;
    atomic_uint progress; /* rises while a call gets on */
    atomic_bool cancelled;

    /* What mirror_dir_open has found. */
    struct journal_summary found;
    bool created;
    const char *weakness;

    struct dsdn_journal *journal; /* NULL: it is closed */
    struct stat journal_file;
    unsigned mount_depth;      /* 1 + the folders between `path` and its mount point; 0: not known yet */
    struct mirror_packs packs; /* sorted; so much of each is synced */
    bool new_names;
};

/* mirror_dir_open locks and reads the mirror, or creates it.  records: NULL, or gets those of the spool's
 * journal. USAGE, LOCKED, FORMAT, WRONG_GENESIS: the directory is not for this writer. */
int mirror_dir_open(struct mirror_dir *dir, struct dsdn_text *records, struct dsdn_error *error);
void mirror_dir_close(struct mirror_dir *dir);

/* mirror_dir_restore copies the packs that the spool lacks.  With `exactly`, the spool keeps no others. */
int mirror_dir_restore(struct mirror_dir *dir, bool exactly, struct dsdn_error *error);

struct mirror_update {
    struct mirror_packs packs; /* all that the spool has */
    struct dsdn_text records;
    bool drops_first; /* packs that have left the spool go before the records are written, to make room */
    bool whole;                    /* the records replace the journal */
    char missing[MIRROR_NAME_CAP]; /* result: a pack that has left the spool, so no record was written; or ""
                                    */
};
int mirror_dir_update(struct mirror_dir *dir, struct mirror_update *update, struct dsdn_error *error);

/* ---- mirror_place.c ---- */

/* mirror_place_prepare checks the device, and creates the directory.  It sets `weakness` and `mount_depth`.
 */
int mirror_place_prepare(struct mirror_dir *dir, struct dsdn_error *error);

#endif
