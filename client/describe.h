/* describe.h: the JSON of what the client library returns, shared by `dsdn --json` and the SDK (docs/reference/json.md).
 *
 * Every function writes members of an object that the caller has opened.  Token amounts (in base units), nonces and other numbers
 * that may exceed 2^53 are decimal strings: use dsdn_text_member_decimal.  Sizes, counts and times (milliseconds since 1970) are
 * numbers.  IDs and keys are hex.  Fields are only ever added. */
#ifndef DSDN_CLIENT_DESCRIBE_H
#define DSDN_CLIENT_DESCRIBE_H

#include "client/dsdn.h"
#include "log/json.h"

/* ---- single members ---- */

void describe_bool(struct dsdn_text *t, const char *key, bool value);
/* describe_time writes null for 0 (not known) and UINT64_MAX (never). */
void describe_time(struct dsdn_text *t, const char *key, uint64_t time_ms);
/* describe_id writes null for NULL and for 32 zero bytes. */
void describe_id(struct dsdn_text *t, const char *key, const uint8_t *id);
/* describe_name writes a name or a path, or null for NULL.  If it is not UTF-8, KEY has replacement characters and KEY_base64 has
 * the exact bytes. */
void describe_name(struct dsdn_text *t, const char *key, const char *name);
/* describe_bytes writes UTF-8 text without zero bytes as the string KEY.  For other bytes KEY is null, and KEY_base64 has them. */
void describe_bytes(struct dsdn_text *t, const char *key, const void *bytes, size_t len);

/* ---- files ---- */

/* id, name, size, sha256, media_type, public */
void describe_file(struct dsdn_text *t, const struct dsdn_file_info *info);
/* type ("file"), id, name, size, time_ms, state */
void describe_entry(struct dsdn_text *t, const struct dsdn_entry *entry);
const char *describe_entry_state(enum dsdn_entry_state state); /* "current", "old", ... */
/* id, deleted, copies_wanted, copies, zones, operators, unreachable, repairing, erasure; with `verified` also challenged, passed
 * and copies_verified */
void describe_file_status(struct dsdn_text *t, const struct dsdn_file_status *status, bool verified);
/* chunk, state, node, zone */
void describe_copy(struct dsdn_text *t, const struct dsdn_copy *copy);
const char *describe_copy_state(enum dsdn_copy_state state); /* "assigned", "live", ... */

/* ---- buckets ---- */

struct bucket;
struct bucket_entry;
struct folder_event;
struct folder_file;
struct folder_place;
struct folder_totals;

/* type ("bucket"), id, name, address, public, cipher, copies, keep_ms, created_ms, writer, readers */
void describe_bucket(struct dsdn_text *t, const struct bucket *bucket);
/* What folder_list reports: type ("file", "folder" or "link"), name, key, size, time_ms, etag, mode.  entry may be NULL. */
void describe_key(struct dsdn_text *t, const struct folder_place *place, const struct folder_file *file, const struct bucket_entry *entry);
/* action, name, and size, to or reason */
void describe_folder_event(struct dsdn_text *t, const struct folder_event *event);
const char *describe_folder_action(const struct folder_event *event); /* "upload", "download", ... */
/* copied, bytes, updated, moved, deleted, unchanged, failed, conflicts */
void describe_folder_totals(struct dsdn_text *t, const struct folder_totals *totals);

/* ---- tokens and workloads ---- */

/* price, paid, unused, debt, bytes, arrears_ms, deletion_ms, renew_soon, used_up, expired_files */
void describe_rent(struct dsdn_text *t, const struct dsdn_rent_info *rent);
/* outcome, nonce, events, rejected_events */
void describe_submitted(struct dsdn_text *t, const struct dsdn_submitted *submitted);

/* describe_workload reads the client's state, so it needs a call in progress (agent_begin) or one that has just succeeded.  It writes
 * id, state ("queued", "running", "done", "failed" or "cancelled"), kind, submitter, attempts, nodes, steps_max, time_ms and
 * program_hash; for one that is done also steps, output_bytes, output_hash, receipt and cost; for one that failed, reason;
 * and unconfirmed (true) if the sequencer may have chosen the nodes that agreed.
 * False, and only `id`: the log does not have it. */
bool describe_workload(struct dsdn_text *t, const struct dsdn *client, const uint8_t workload[32]);

/* describe_result writes succeeded, exit_code (null if the program did not exit), steps, output_bytes, log, and failure (as
 * explain_error does, or null).  It leaves out the output and the store, which the caller hands over as bytes. */
void describe_result(struct dsdn_text *t, const struct dsdn_result *result);

#endif
