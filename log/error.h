/* error.h: one list of errors, and the record that carries one of them up to the user.
 *
 * A function that can fail returns 0 or a code of this list and fills *error at the place that knows
 * what, where and why; callers pass it on and add nothing but a location that was not known below.
 * `error` may be NULL everywhere.  A code's class is the exit status of the command line:
 * 1 usage, 2 unavailable or I/O, 3 well-formed but false, 4 damaged bytes, 5 interrupted, 6 incomplete,
 * 7 a valid log in which a validator signed a wrong root.
 * Codes are public (--json, fixtures, `dsdn-replay explain`): they are appended, never renamed. */
#ifndef DSDN_LOG_ERROR_H
#define DSDN_LOG_ERROR_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* code, name, exit status, one line, what to do about it */
#define DSDN_ERROR_LIST(X)                                                                                   \
    X(1, USAGE, 1, "invalid command line or arguments",                                                            \
      "Check the arguments against --help or the man page.")                                                       \
    X(2, IO, 2, "an operating system call failed",                                                                 \
      "The message includes the system error. Common causes are disk faults, permissions and file limits. Fix "    \
      "the cause and run the command again; no acknowledged data was lost.")                                       \
    X(3, NO_SPACE, 2, "no disk space left",                                                                        \
      "Free some space on the file system and try again. All acknowledged data is on disk.")                       \
    X(4, NO_MEMORY, 2, "out of memory",                                                                            \
      "Provide more memory. The state grows with the number of rows (see docs/reference/tables.md).")              \
    X(5, NOT_FOUND, 2, "the source, file or entry does not exist",                                                 \
      "Check the path or sequence number. `inspect` and `checkpoint list` show what exists.")                      \
    X(6, LOCKED, 2, "another process is writing this log",                                                         \
      "A log directory can have only one writer. Stop the other process. Reading needs no lock.")                  \
    X(7, AGAIN, 2, "not available yet; the same call may succeed later", "Wait for more input and retry.")         \
    X(8, EXISTS, 2, "the output already exists", "Choose another name or remove the file.")                        \
    X(9, ROLLED_BACK, 2, "the log was rolled back while it was being read",                                        \
      "Its writer replaced batches that were not final yet. Nothing is damaged. Run the command again.")           \
    X(20, MALFORMED, 4, "the data cannot be parsed",                                                               \
      "The data at the given offset violates the format (docs/formats/). Restore the file from its source. If "    \
      "all its checksums are correct, the batch was written this way and is invalid.")                             \
    X(21, CHECKSUM, 4, "a checksum does not match the data",                                                       \
      "The file was damaged after it was written. Restore it from its source or from a backup (see "               \
      "docs/reference/log-maintenance.md).")                                                                           \
    X(22, TRUNCATED, 4, "the file is truncated",                                                                   \
      "The end of the file is missing. To finish an incomplete archive, rerun the command that wrote it.")         \
    X(23, TOO_LARGE, 4, "a length exceeds its limit",                                                              \
      "A declared size is larger than the protocol allows. No memory was allocated for it.")                       \
    X(24, FORMAT, 4, "wrong file type or unsupported format version",                                              \
      "Check that this is the right file. It may have been written by a newer release.")                           \
    X(40, WRONG_GENESIS, 3, "the data belongs to a different network",                                             \
      "The genesis hashes differ. Use the genesis file of the network that this log belongs to.")                  \
    X(41, CHAIN, 3, "the hash chain is broken",                                                                    \
      "A batch's sequence number or prev hash does not match its predecessor. The source is not one valid log. "   \
      "Or a Celestia header differs from the one that you trust; then check that header's height and hash.")       \
    X(42, BODY_HASH, 3, "a batch body does not match the hash in its header",                                      \
      "The body was changed after the header was signed.")                                                         \
    X(43, SIGNATURE, 3, "a signature does not verify",                                                             \
      "The batch, transaction or certificate has no valid signature by the key that it names (see "                \
      "docs/formats/wire.md).")                                                                                    \
    X(44, AUTHORITY, 3, "the batch was not signed by the current sequencer",                                       \
      "The state after the previous batch requires a different publisher or committee epoch.")                     \
    X(45, TIME, 3, "a batch has an invalid time or DA origin",                                                     \
      "time_ms and da_origin must not decrease, and a batch must not be older than its DA origin.")                \
    X(46, TYPE_DISABLED, 3, "an event type or version is not enabled",                                             \
      "The active protocol version does not allow it, so the batch that contains it is invalid.")                  \
    X(47, BACKLOG, 3, "a batch contains transactions although there is a backlog of deadlines",                    \
      "While more deadlines are due than one batch can process, batches must be empty and keep da_cursor.")        \
    X(48, ROOT, 3, "a root differs from the expected one",                                                         \
      "Either the replay produced a different state, or the expected root is for another batch. Use `prove`, "     \
      "`inspect` and the outcome transcript to narrow it down.")                                                   \
    X(49, PROOF, 3, "a proof does not verify",                                                                     \
      "The proof does not match the row or the root that it was checked against.")                                 \
    X(50, CURSOR, 3, "da_cursor is invalid",                                                                       \
      "The cursor must not decrease, and must be zero on a network without a DA layer.")                           \
    X(51, EQUIVOCATION, 3, "two certificates or signed headers exist for one sequence number",                     \
      "A key signed twice. Keep both as evidence. The order on the DA layer decides which one counts.")            \
    X(52, TRANSCRIPT, 3, "the outcome transcript differs",                                                         \
      "At least one event had a different outcome, so the difference is in execution, not only in hashing.")       \
    X(53, DIRECT, 3, "a batch does not start with the required forced-inclusion transactions",                     \
      "The message names the first missing or unexpected one (docs/rules/README.md, Direct bundles). The batch "  \
      "is invalid; a valid batch can still use its sequence number.")                                              \
    X(54, INVARIANT, 3, "the state breaks an invariant of its catalogue",                                          \
      "The batches are valid, but a rule has a bug: for example, it created tokens. Keep the log, and report the " \
      "batch. `fixture extract` turns it into a test.")                                                            \
    X(60, INTERRUPTED, 5, "interrupted", "Progress was saved. Run the printed command to resume.")                 \
    X(70, INCOMPLETE, 6, "no errors were found, but something could not be checked",                               \
      "The message gives the reason: a pruned range, a missing proof or certificate, an empty log, or an import "  \
      "without attestation.")                                                                                      \
    X(71, UPGRADE_REQUIRED, 6, "the rest of the log requires a newer release",                                     \
      "The log has switched to a protocol version that this program does not support. Install a newer release "    \
      "and run the command again (see docs/guide/upgrade.md).")                                                   \
    X(72, UNVERIFIED, 6, "a checkpoint or header could not be linked to a trusted root",                           \
      "For a checkpoint, pass --expect-root with a root that you trust. If the header is older than the "          \
      "trusting period, pass a newer one with --trusted-header HEIGHT:HASH, or use --state from a run within "     \
      "the last week.")                                                                                            \
    X(73, CATALOGUE, 6, "the log's catalogue is missing, or its module cannot be used",                            \
      "Pass the module with --catalogue FILE. A native one must be built with the headers of this release (see "   \
      "docs/reference/catalogues.md).")                                                                            \
    X(80, MISCONDUCT, 7, "the log is valid, but a validator signed a wrong state root",                            \
      "Tell the validator's operator: faulty memory or a modified program can cause this. To acknowledge it, put " \
      "its ID in a file and pass --known FILE (see docs/guide/audit.md).")

enum dsdn_error_code {
    DSDN_OK = 0,
#define X(code, name, exit_status, text, advice) DSDN_E_##name = (code),
    DSDN_ERROR_LIST(X)
#undef X
};

#define DSDN_NO_OFFSET   UINT64_MAX
#define DSDN_NO_SEQUENCE UINT64_MAX

/* What, where and why of one failure.  Zero-initialise with DSDN_ERROR_INIT. */
struct dsdn_error {
    int code;          /* enum dsdn_error_code; 0 = nothing happened */
    uint64_t offset;   /* byte offset in `file`, or DSDN_NO_OFFSET */
    uint64_t sequence; /* batch sequence concerned, or DSDN_NO_SEQUENCE */
    uint32_t bundle;   /* bundle index in the batch, UINT32_MAX = none */
    uint32_t event;    /* event index in the bundle, UINT32_MAX = none */
    char file[256];    /* path, "" when it is not about a file */
    char message[384]; /* what and why, one sentence, no final newline */
};
#define DSDN_ERROR_INIT                                                                                      \
    {                                                                                                        \
        0, DSDN_NO_OFFSET, DSDN_NO_SEQUENCE, UINT32_MAX, UINT32_MAX, "", ""                                  \
    }

/* dsdn_fail fills *error (if not NULL) with code and message, clears its location, and returns code. */
int dsdn_fail(struct dsdn_error *error, int code, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* dsdn_fail_at is dsdn_fail with a place: path (may be NULL) and offset (or DSDN_NO_OFFSET). */
int dsdn_fail_at(struct dsdn_error *error, int code, const char *path, uint64_t offset, const char *format,
                 ...) __attribute__((format(printf, 5, 6)));

/* dsdn_fail_errno is dsdn_fail with the code that fits errno_value (ENOSPC and EDQUOT: NO_SPACE, ENOMEM:
 * NO_MEMORY, ENOENT: NOT_FOUND, EEXIST: EXISTS, else IO) and its text appended to the message. */
int dsdn_fail_errno(struct dsdn_error *error, int errno_value, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* dsdn_error_at adds a file and an offset to *error (if not NULL) where it has none yet.  path may be NULL.
 * It returns nothing, because without a record it cannot know the code: `return dsdn_error_at(...), rc;`. */
void dsdn_error_at(struct dsdn_error *error, const char *path, uint64_t offset);

/* dsdn_error_in adds a batch sequence to *error (if not NULL) where it has none yet. */
void dsdn_error_in(struct dsdn_error *error, uint64_t sequence);

/* dsdn_error_format writes "NAME: message (file FILE, offset N, batch N, bundle N, event N)" to out. */
void dsdn_error_format(const struct dsdn_error *error, char *out, size_t cap);

const char *dsdn_error_name(int code);   /* "CHECKSUM"; "OK" for 0; "UNKNOWN" for anything else */
const char *dsdn_error_text(int code);   /* the one line of the list */
const char *dsdn_error_advice(int code); /* the last column of the list */
int dsdn_error_exit(int code);           /* 0..7 */

/* dsdn_error_find returns the code of a name ("CHECKSUM" or "checksum"), or -1. */
int dsdn_error_find(const char *name);

#endif
