/* writer.h: gives each path of a backup one writer (docs/reference/backups.md#one-machine-for-each-path).
 *
 * A name cannot tell a clone from its server: the clone has the same key and home, and may have the same host
 * name, while a container that is new each night has none of them.  So a night looks for two other signs.
 *
 *     The chain of runs has forked.  Each run has a random number, which the record and the home both keep.
 *     The home that has made or restored the path's last run goes on without further questions.
 *
 *     The files do not continue the stored ones (lineage.c).  That decides for a home that is new or out of
 *     date, as in a container, on a restored server or after an upgrade.
 *
 * What is suspicious on a server is routine in a container, so each result records how its run has arrived.
 * A path that comes from a new place every night may go on doing so.
 *
 * The first night of a copy of the whole disk shows no sign if it comes before the server's.  Then the server
 * finds the fork, so the one that finds it is not always the wrong one.  Its files are therefore stored as
 * usual, and the record gets a *dispute*, which keeps the other machine's snapshot from expiring.  Nights,
 * checks and restores fail until the owner runs one night with --force on the right machine. */
#ifndef DSDN_STORAGE_CLIENT_BACKUP_WRITER_H
#define DSDN_STORAGE_CLIENT_BACKUP_WRITER_H

#include "products/storage/client/backup/home.h"
#include "products/storage/client/backup/scan.h"

/* The caller sets the first group and zeroes the rest. */
struct backup_writer {
    const struct backup_home *home;
    struct backup_record *record;
    bool makes_plan; /* as the set-up of a server does */

    uint64_t first_run, run;     /* the numbers of the first attempt and of this one; odd */
    uint64_t identity;           /* of the home's directory */
    struct backup_record memory; /* its results have the runs that this home has made or continued */
    bool has_forgotten;          /* that list was damaged */
};

/* ---- writer.c ---- */

int backup_writer_open(struct backup_writer *w, struct folders *f, struct dsdn_error *error);
void backup_writer_close(struct backup_writer *w);
/* Each attempt has a number of its own.  Another machine may have replaced the last one, and would take a
 * second with that number for a run that it has continued. */
void backup_writer_start_again(struct backup_writer *w);
/* Comes between the guard and the engine, and marks the scan's result as ours.  A new dispute is in the log
 * when it returns, so a night that is killed later cannot hide it.  EXISTS: another run has written the
 * record meanwhile. */
int backup_writer_claim(struct backup_writer *w, struct backup_scan *s, struct dsdn_error *error);
/* With --force, the disputes about a path end once it is stored. */
void backup_writer_settle(struct backup_writer *w, const struct backup_scan *s);
/* If the path has failed, its last copy stays that of its last writer. */
int backup_writer_keep_earlier(const struct backup_scan *s, struct dsdn_error *error);
/* A home that has restored a path continues that run, once the restored directory is in the path's place.
 * `target` has the folder `wanted`. */
void backup_writer_note_restore(struct folders *f, const char *bucket, uint32_t space,
                                const struct backup_record *record, const char *wanted, const char *target);

/* ---- lineage.c ---- */

struct backup_lineage {
    bool is_same_place; /* the path is the directory that it was, or a copy of its whole disk */
    char doubt[256];    /* why these may be the files of another machine; "": they continue the stored ones */
    bool has_unchanged, has_changed; /* files; the second includes added and missing ones */
    char
        shrunk[160]; /* a file that is smaller now, and whose stored copy is newer than all unchanged files */
};

/* Compares the scan with what one result has stored of it. */
int backup_trace_lineage(struct backup_scan *s, const struct backup_result *earlier,
                         struct backup_lineage *lineage, struct dsdn_error *error);
/* What a result records as `identity`.  That of a file is its folder's, since editors replace files. */
uint64_t backup_place_identity(const char *path);
/* False if it does not exist. */
bool backup_was_born_before(const char *path, uint64_t time_ms);

#endif
