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

void client_describe_bool(struct dsdn_text *t, const char *key, bool value);
/* client_describe_time writes null for 0 (not known) and UINT64_MAX (never). */
void client_describe_time(struct dsdn_text *t, const char *key, uint64_t time_ms);
/* client_describe_id writes null for NULL and for 32 zero bytes. */
void client_describe_id(struct dsdn_text *t, const char *key, const uint8_t *id);
/* client_describe_name writes a name or a path, or null for NULL.  If it is not UTF-8, KEY has replacement characters and KEY_base64 has
 * the exact bytes. */
void client_describe_name(struct dsdn_text *t, const char *key, const char *name);
/* client_describe_bytes writes UTF-8 text without zero bytes as the string KEY.  For other bytes KEY is null, and KEY_base64 has them. */
void client_describe_bytes(struct dsdn_text *t, const char *key, const void *bytes, size_t len);

/* ---- files ---- */

/* id, name, size, sha256, media_type, public */
void client_describe_file(struct dsdn_text *t, const struct dsdn_file_info *info);
/* type ("file"), id, name, size, time_ms, state */
void client_describe_lock(struct dsdn_text *t, const struct dsdn_lock_info *lock);
void client_describe_entry(struct dsdn_text *t, const struct dsdn_entry *entry);
const char *client_describe_entry_state(enum dsdn_entry_state state); /* "current", "old", ... */
/* id, deleted, copies_wanted, copies, zones, operators, unreachable, repairing, erasure; with `verified` also challenged, passed
 * and copies_verified */
void client_describe_file_status(struct dsdn_text *t, const struct dsdn_file_status *status, bool verified);
/* chunk, state, node, zone */
void client_describe_copy(struct dsdn_text *t, const struct dsdn_copy *copy);
const char *client_describe_copy_state(enum dsdn_copy_state state); /* "assigned", "live", ... */

/* ---- buckets ---- */

struct bucket;
struct bucket_entry;
struct folder_event;
struct folder_file;
struct folder_place;
struct folder_totals;

/* type ("bucket"), id, name, address, public, cipher, copies, keep_ms, created_ms, writer, readers */
void client_describe_bucket(struct dsdn_text *t, const struct bucket *bucket);
/* What folder_list reports: type ("file", "folder" or "link"), name, key, size, time_ms, etag, mode.  entry may be NULL. */
void client_describe_key(struct dsdn_text *t, const struct folder_place *place, const struct folder_file *file, const struct bucket_entry *entry);
/* action, name, and size, to or reason */
void client_describe_folder_event(struct dsdn_text *t, const struct folder_event *event);
const char *client_describe_folder_action(const struct folder_event *event); /* "upload", "download", ... */
/* copied, bytes, updated, moved, deleted, unchanged, failed, conflicts */
void client_describe_folder_totals(struct dsdn_text *t, const struct folder_totals *totals);

/* ---- tokens and workloads ---- */

/* price, paid, unused, debt, bytes, arrears_ms, deletion_ms, renew_soon, used_up, expired_files */
void client_describe_rent(struct dsdn_text *t, const struct dsdn_rent_info *rent);
/* outcome, nonce, events, rejected_events */
void client_describe_submitted(struct dsdn_text *t, const struct dsdn_submitted *submitted);

/* client_describe_workload reads the client's state, so it needs a call in progress (agent_begin) or one that has just succeeded.  It writes
 * id, state ("queued", "running", "ended", "done", "failed" or "cancelled"), kind, submitter, attempts, nodes, steps_max, time_ms and
 * program_hash; for one that is done also steps, output_bytes, output_hash, receipt and cost; for one that failed, reason;
 * and unconfirmed (true) if the sequencer may have chosen the nodes that agreed.
 * False, and only `id`: the log does not have it. */
bool client_describe_workload(struct dsdn_text *t, const struct dsdn *client, const uint8_t workload[32]);

/* client_describe_result writes succeeded, exit_code (null if the program did not exit), steps, output_bytes, log, and failure (as
 * client_explain_error does, or null).  It leaves out the output and the store, which the caller hands over as bytes. */
void client_describe_result(struct dsdn_text *t, const struct dsdn_result *result);

#endif
