/* outcome_file.h: the final rows of the index of outcomes (outcomes.h), in LMDB.
 *
 * The one table has the rows by their keys, and the coverage under a key of one zero byte.  What a
 * transaction has changed is under its sequence u64 and bundle u32.  These are big-endian, so that new ones
 * are appended. Other numbers are little-endian, and each value ends with the CRC-32C of the key and the
 * rest:
 *
 *     row:       sequence u64, then bundle, rejected_cnt, event and outcome as u32, or two u64 of nonces
 *     changes:   as in statemachine/engine/changed_rows.h; release 0.5.0 stored none
 *     coverage:  format u32 = 1, genesis[32], first u64, next u64, hash[32]
 *
 * The absence of a row leads to "never", and LMDB has no checksums.  A damaged key, in a leaf or in a branch,
 * makes a search end beside the damage or in the wrong place.  So a row is absent only if the rows on both
 * sides are intact and enclose its key.
 *
 * One thread may write while another reads.  CHECKSUM from any function means that the file must be deleted
 * and filled again. */
#ifndef DSDN_LEDGER_SERVICE_OUTCOME_FILE_H
#define DSDN_LEDGER_SERVICE_OUTCOME_FILE_H

#include "products/ledger/service/outcome_changes.h"
#include "products/ledger/service/outcome_rows.h"

/* The file has every row of the batches from `first` up to `next`, and perhaps other final ones. */
struct outcome_coverage {
    bool exists;
    uint64_t first, next;
    uint8_t hash[32]; /* of the batch before `next`, or of the genesis */
};

struct outcome_file;

/* Opens or creates the folder's file.  It first checks the structure of every page, which takes as long as
 * reading them. */
int outcome_file_open(const char *dir, const uint8_t genesis[32], struct outcome_file **out,
                      struct outcome_coverage *coverage, struct dsdn_error *error);
void outcome_file_close(struct outcome_file *f);

/* These two are for a file that is not open.  One that does not exist has 0 bytes. */
uint64_t outcome_file_bytes(const char *dir);
int outcome_file_delete(const char *dir, struct dsdn_error *error);

/* NOT_FOUND: it has no such row. */
int outcome_file_get(struct outcome_file *f, const uint8_t key[32], struct outcome_row *row,
                     struct dsdn_error *error);

/* Replaces the content of *changes.  NOT_FOUND: it has none for this place. */
int outcome_file_get_changes(struct outcome_file *f, uint64_t sequence, uint32_t bundle,
                             struct dsdn_buffer *changes, struct dsdn_error *error);

/* Stores them durably.  That comes before the rows of the same batches. */
int outcome_file_put_changes(struct outcome_file *f, const struct outcome_changes *changes,
                             struct dsdn_error *error);
/* Sorts the rows, and stores them durably.  The coverage is stored last, if it exists. */
int outcome_file_put(struct outcome_file *f, struct outcome_row *rows, size_t cnt,
                     const struct outcome_coverage *coverage, struct dsdn_error *error);

#endif
