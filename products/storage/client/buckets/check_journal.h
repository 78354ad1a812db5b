/* check_journal.h: what an unfinished check of a bucket has found, so that a later run goes on from there.
 *
 * The file is a list of records, little-endian, of which each stands by itself:
 *
 *      0 u8[32] key     64 u64 time_ms     76 u32 kind
 *     32 u8[32] value   72 u32 section     80 u32 crc32c over the bytes before it
 *
 * A record that is cut short or damaged is passed over, and its work is done again.  So only the records of
 * damage are synced: the node repairs its copy, and no later run could find that again.  The file has the
 * hashes of private files, so only its owner may read it.  One process has it open at a time. */
#ifndef DSDN_CLIENT_CHECK_JOURNAL_H
#define DSDN_CLIENT_CHECK_JOURNAL_H

#include "log/error.h"

#include <limits.h>

/* A check that has rested longer begins anew.  A read budget is renewed within this time. */
#define CHECK_JOURNAL_REST_MS (UINT64_C(40) * 86400000)

enum check_record_kind {
    CHECK_COPY_INTACT,  /* key: the chunk; value: the node */
    CHECK_COPY_DAMAGED, /* likewise */
    CHECK_FILE,         /* key: the file's identity; value: its SHA-256 */
    CHECK_KINDS
};

struct check_record {
    uint8_t key[32], value[32];
    uint64_t time_ms;
    uint32_t section; /* of the chunk */
    uint32_t kind;
};

/* Callers may read the first group. */
struct check_journal {
    struct check_record *earlier; /* those of earlier runs */
    size_t earlier_cnt;
    uint64_t begun_ms; /* of the first run */

    size_t earlier_cap;
    uint64_t end; /* of the file */
    bool is_open;
    int fd;
    char path[PATH_MAX];
};

/* client_check_journal_open creates the file if need be.  With `anew` it drops the earlier records.  LOCKED:
 * another process has it.  *j starts zeroed, and client_check_journal_close is due after a failure too. */
int client_check_journal_open(struct check_journal *j, const char *path, bool anew, uint64_t now_ms,
                              struct dsdn_error *error);
void client_check_journal_close(struct check_journal *j);

/* An earlier record with this kind, key and section, and for a copy with this value; or NULL. */
const struct check_record *client_check_journal_find(const struct check_journal *j,
                                                     const struct check_record *like);
int client_check_journal_add(struct check_journal *j, const struct check_record *record,
                             struct dsdn_error *error);
/* The check is over, so the next one begins anew. */
int client_check_journal_end(struct check_journal *j, struct dsdn_error *error);

#endif
