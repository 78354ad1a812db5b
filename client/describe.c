#include "client/describe.h"

#include "products/storage/client/buckets/bucket_report.h"
#include "client/explain.h"
#include "products/storage/client/folders/folders.h"
#include "products/compute/client/work/draw.h"
#include "products/compute/client/work/trial.h"
#include "products/compute/client/work/endings.h"
#include "roles/dsdn.h"
#include "roles/duties/tier.h"
#include "roles/storage/chunk.h"
#include "roles/work/queries.h"
#include "products/storage/files/format/format.h"
#include "views/reports/report_workload.h"

#include <sodium.h>
#include <sys/stat.h>

/* ---- single members ---- */

static void put_null(struct dsdn_text *t, const char *key)
{
    dsdn_text_key(t, key);
    dsdn_text_null(t);
}

static void put_base64(struct dsdn_text *t, const char *key, const uint8_t *bytes, size_t len)
{
    enum { PIECE = 3 * 1024 };
    char text[sodium_base64_ENCODED_LEN(PIECE, sodium_base64_VARIANT_ORIGINAL)];
    (void)snprintf(text, sizeof text, "%s_base64", key);
    dsdn_text_member_string(t, text, "");
    if (t->failed) return;
    t->len--; /* the digits go in front of the closing quotation mark */
    for (size_t at = 0; at < len; at += PIECE) {
        (void)sodium_bin2base64(text, sizeof text, bytes + at, len - at < PIECE ? len - at : PIECE, sodium_base64_VARIANT_ORIGINAL);
        dsdn_text_put(t, text, strlen(text));
    }
    dsdn_text_put(t, "\"", 1);
}

void client_describe_bool(struct dsdn_text *t, const char *key, bool value)
{
    dsdn_text_key(t, key);
    dsdn_text_bool(t, value);
}

void client_describe_time(struct dsdn_text *t, const char *key, uint64_t time_ms)
{
    if (time_ms && time_ms != UINT64_MAX)
        dsdn_text_member_u64(t, key, time_ms);
    else
        put_null(t, key);
}

void client_describe_id(struct dsdn_text *t, const char *key, const uint8_t *id)
{
    if (id && !dsdn_zero32(id))
        dsdn_text_member_hex(t, key, id, 32);
    else
        put_null(t, key);
}

void client_describe_name(struct dsdn_text *t, const char *key, const char *name)
{
    if (!name) {
        put_null(t, key);
        return;
    }
    dsdn_text_member_string(t, key, name);
    if (!dsdn_utf8_valid((const uint8_t *)name, strlen(name))) put_base64(t, key, (const uint8_t *)name, strlen(name));
}

void client_describe_bytes(struct dsdn_text *t, const char *key, const void *bytes, size_t len)
{
    if (t->failed) return;
    if (!len) {
        dsdn_text_member_string(t, key, "");
    } else if (!memchr(bytes, 0, len) && dsdn_utf8_valid(bytes, len)) {
        dsdn_text_key(t, key);
        dsdn_text_bytes(t, bytes, len);
    } else {
        put_null(t, key);
        put_base64(t, key, bytes, len);
    }
}

/* ---- files ---- */

void client_describe_file(struct dsdn_text *t, const struct dsdn_file_info *info)
{
    client_describe_id(t, "id", info->object);
    client_describe_name(t, "name", info->name);
    dsdn_text_member_u64(t, "size", info->size);
    client_describe_id(t, "sha256", info->sha256);
    client_describe_name(t, "media_type", *info->type ? info->type : NULL);
    client_describe_bool(t, "public", info->is_public);
}

const char *client_describe_entry_state(enum dsdn_entry_state state)
{
    static const char *const names[] = {"current", "old", "unfinished", "expired", "other", "unknown"};
    return names[state];
}

void client_describe_entry(struct dsdn_text *t, const struct dsdn_entry *entry)
{
    dsdn_text_member_string(t, "type", "file");
    client_describe_id(t, "id", entry->object);
    client_describe_name(t, "name", entry->name);
    dsdn_text_member_u64(t, "size", entry->size);
    client_describe_time(t, "time_ms", entry->declared_ms);
    dsdn_text_member_string(t, "state", client_describe_entry_state(entry->state));
    if (entry->locked_ms) client_describe_time(t, "locked_ms", entry->locked_ms);
}

void client_describe_lock(struct dsdn_text *t, const struct dsdn_lock_info *lock)
{
    client_describe_id(t, "id", lock->object);
    client_describe_time(t, "locked_ms", lock->locked_ms);
    dsdn_text_member_decimal(t, "max_fee", lock->cost);
}

void client_describe_file_status(struct dsdn_text *t, const struct dsdn_file_status *status, bool verified)
{
    client_describe_id(t, "id", status->object);
    client_describe_bool(t, "deleted", status->deleted);
    dsdn_text_member_u64(t, "copies_wanted", status->wanted);
    dsdn_text_member_u64(t, "copies", status->copies);
    dsdn_text_member_u64(t, "zones", status->zones);
    dsdn_text_member_u64(t, "operators", status->operators);
    client_describe_bool(t, "unreachable", status->unreachable);
    client_describe_bool(t, "repairing", status->repairing);
    if (status->locked_ms) client_describe_time(t, "locked_ms", status->locked_ms);
    dsdn_text_key(t, "erasure");
    if (status->erasure_data) {
        dsdn_text_open(t, '{');
        dsdn_text_member_u64(t, "data", status->erasure_data);
        dsdn_text_member_u64(t, "parity", status->erasure_parity);
        dsdn_text_close(t, '}');
    } else {
        dsdn_text_null(t);
    }
    if (!verified) return;
    client_describe_bool(t, "sampled", true);
    dsdn_text_member_u64(t, "challenged", status->challenged);
    dsdn_text_member_u64(t, "passed", status->passed);
    dsdn_text_member_u64(t, "copies_verified", status->verified);
}

const char *client_describe_copy_state(enum dsdn_copy_state state)
{
    static const char *const names[] = {"assigned", "live", "suspect", "unreachable"};
    return names[state];
}

void client_describe_copy(struct dsdn_text *t, const struct dsdn_copy *copy)
{
    dsdn_text_member_u64(t, "chunk", copy->chunk);
    dsdn_text_member_string(t, "state", client_describe_copy_state(copy->state));
    client_describe_id(t, "node", copy->node);
    client_describe_name(t, "zone", copy->zone);
}

/* ---- buckets ---- */

static void describe_features(struct dsdn_text *t, const struct bucket_features *f)
{
    static const char *const versioning[] = {"off", "on", "suspended"};
    char code[8];
    (void)snprintf(code, sizeof code, "%u+%u", f->erasure.data, f->erasure.parity);
    client_describe_name(t, "erasure", f->erasure.data ? code : NULL);
    dsdn_text_member_u64(t, "volume_size", f->volume_size ? f->volume_size : BUCKET_VOLUME_SIZE_MAX);
    dsdn_text_member_string(t, "versioning", versioning[f->versioning]);
    client_describe_bool(t, "object_lock", f->lock.enabled);
    if (f->tier) dsdn_text_member_string(t, "tier", tier_terms[f->tier].name);
}

void client_describe_bucket(struct dsdn_text *t, const struct bucket *bucket)
{
    const struct bucket_settings *b = bucket_settings(bucket);
    char address[BUCKET_ADDRESS_CAP];
    uint8_t id[32];
    dsdn_object_key(bucket_id(bucket)->owner, bucket_id(bucket)->head, id);
    dsdn_text_member_string(t, "type", "bucket");
    client_describe_id(t, "id", id);
    client_describe_name(t, "name", b->name);
    dsdn_text_member_string(t, "address", client_bucket_address(bucket_id(bucket), address));
    client_describe_bool(t, "public", b->enc == DSDN_FILE_PLAIN);
    dsdn_text_member_string(t, "cipher", client_bucket_cipher(b));
    dsdn_text_member_u64(t, "copies", b->copies);
    dsdn_text_member_u64(t, "keep_ms", b->keep_ms);
    dsdn_text_member_u64(t, "format", bucket_format(b));
    describe_features(t, &b->features);
    client_describe_time(t, "created_ms", b->created_ms);
    client_describe_name(t, "writer", *b->writer.name ? b->writer.name : NULL);
    dsdn_text_key(t, "readers");
    dsdn_text_open(t, '[');
    for (uint32_t i = 0; i < b->reader_cnt; i++) dsdn_text_hex(t, b->readers[i], 32);
    dsdn_text_close(t, ']');
}

/* Whoever writes to a bucket chooses its files' times, so they may be negative or out of range. */
static void put_file_time(struct dsdn_text *t, const struct timespec *time)
{
    const int64_t limit = (INT64_C(1) << 53) / 1000 - 1;
    dsdn_text_key(t, "time_ms");
    if (time->tv_sec > -limit && time->tv_sec < limit)
        dsdn_text_i64(t, (int64_t)time->tv_sec * 1000 + time->tv_nsec / 1000000);
    else
        dsdn_text_null(t);
}

void client_describe_key(struct dsdn_text *t, const struct folder_place *place, const struct folder_file *file, const struct bucket_entry *entry)
{
    char text[2 * FOLDER_KEY_CAP];
    if (t->failed) return;
    dsdn_text_member_string(t, "type", S_ISDIR(file->mode) ? "folder" : S_ISLNK(file->mode) ? "link" : "file");
    client_describe_name(t, "name", file->name);
    (void)snprintf(text, sizeof text, "%s%s", place->key, place->is_folder ? file->name : "");
    client_describe_name(t, "key", text);
    if (entry) {
        dsdn_text_member_u64(t, "size", file->size);
        put_file_time(t, &file->time);
        bucket_entry_etag(entry, text);
        dsdn_text_member_string(t, "etag", text);
    }
    (void)snprintf(text, sizeof text, "%04o", file->mode & 0777);
    if (file->has_mode) dsdn_text_member_string(t, "mode", text);
}

const char *client_describe_folder_action(const struct folder_event *event)
{
    static const char *const names[] = {"upload", "download", "update", "delete", "move", "failed", "warning"};
    return names[event->action];
}

void client_describe_folder_event(struct dsdn_text *t, const struct folder_event *event)
{
    dsdn_text_member_string(t, "action", client_describe_folder_action(event));
    client_describe_name(t, "name", event->name);
    if (event->detail) client_describe_name(t, event->action == FOLDER_MOVE ? "to" : "reason", event->detail);
    if (event->action < FOLDER_FAILED) dsdn_text_member_u64(t, "size", event->size);
}

void client_describe_folder_totals(struct dsdn_text *t, const struct folder_totals *totals)
{
    dsdn_text_member_u64(t, "copied", totals->copied);
    dsdn_text_member_u64(t, "bytes", totals->bytes);
    dsdn_text_member_u64(t, "updated", totals->updated);
    dsdn_text_member_u64(t, "moved", totals->moved);
    dsdn_text_member_u64(t, "deleted", totals->deleted);
    dsdn_text_member_u64(t, "unchanged", totals->unchanged);
    dsdn_text_member_u64(t, "failed", totals->failed);
    dsdn_text_member_u64(t, "conflicts", totals->conflicts);
}

/* ---- tokens and workloads ---- */

void client_describe_rent(struct dsdn_text *t, const struct dsdn_rent_info *rent)
{
    dsdn_text_member_decimal(t, "price", rent->price);
    dsdn_text_member_decimal(t, "paid", rent->paid);
    dsdn_text_member_decimal(t, "unused", rent->unused);
    dsdn_text_member_decimal(t, "debt", rent->debt);
    dsdn_text_member_u64(t, "bytes", rent->bytes);
    client_describe_time(t, "arrears_ms", rent->arrears_ms);
    client_describe_time(t, "deletion_ms", rent->deletion_ms);
    client_describe_bool(t, "renew_soon", rent->renew_soon);
    client_describe_bool(t, "used_up", rent->used_up);
    dsdn_text_member_u64(t, "expired_files", rent->expired_cnt);
}

void client_describe_submitted(struct dsdn_text *t, const struct dsdn_submitted *submitted)
{
    static const char *const outcomes[] = {"unknown", "applied", "rejected", "overtaken", "timed_out"};
    dsdn_text_member_string(t, "outcome", outcomes[submitted->outcome]);
    dsdn_text_member_decimal(t, "nonce", submitted->nonce);
    dsdn_text_member_u64(t, "events", submitted->event_cnt);
    dsdn_text_member_u64(t, "rejected_events", submitted->rejected_cnt);
}

static void put_execution(struct dsdn_text *t, const struct dsdn_state *s, const struct dsdn_row_workload *w, const struct dsdn_row_execution *x,
                          uint32_t node_cnt)
{
    uint32_t receipt = dsdn_receipt_find(s, w->receipt);
    dsdn_text_member_u64(t, "steps", x->instructions);
    if (dsdn_work_exact(w)) dsdn_text_member_u64(t, "instructions", x->instructions / DSDN_WORK_INSTRUCTION_CYCLES);
    dsdn_text_member_u64(t, "output_bytes", x->output_bytes);
    client_describe_id(t, "output_hash", x->output_hash);
    client_describe_id(t, "receipt", w->receipt);
    if (receipt == DSDN_NO_ROW) return;
    const struct dsdn_row_receipt *bill = dsdn_receipt_at(s, receipt);
    dsdn_text_member_decimal(t, "cost", (bill->reward + bill->paid) * (bill->agreed ? node_cnt : 1));
}

bool client_describe_workload(struct dsdn_text *t, const struct dsdn *client, const uint8_t workload[32])
{
    static const char *const states[] = {"queued", "running", NULL, "failed", "cancelled"};
    const struct dsdn_state *s = client->connected ? follower_state(&client->follower) : NULL;
    uint32_t row = s ? dsdn_workload_find(s, workload) : DSDN_NO_ROW;
    client_describe_id(t, "id", workload);
    if (row == DSDN_NO_ROW || t->failed) return row != DSDN_NO_ROW;
    const struct dsdn_row_workload *w = dsdn_workload_at(s, row);
    uint32_t execution = w->state == DSDN_WORK_DONE ? dsdn_execution_find(s, workload) : DSDN_NO_ROW;
    const uint8_t *nodes[3] = {w->node};
    uint32_t node_cnt = execution != DSDN_NO_ROW ? dsdn_work_finders(w, dsdn_execution_at(s, execution), nodes) : w->state == DSDN_WORK_ASSIGNED;
    const struct work_ending ending = client_ending_of(client, workload);
    dsdn_text_member_string(t, "state", w->state == DSDN_WORK_DONE ? report_ending_state(ending.kind) : states[w->state]);
    dsdn_text_member_string(t, "kind", report_workload_kind(w));
    if (w->kind == DSDN_WORK_IMAGE) dsdn_text_member_string(t, "mode", dsdn_work_exact(w) ? "exact" : "fast");
    dsdn_text_member_string(t, "pricing", w->pricing == DSDN_PRICING_AUCTION ? "auction" : w->pricing == DSDN_PRICING_CONTRACT ? "contract" : "tariff");
    if (w->price) dsdn_text_member_decimal(t, "winning_bid", w->price);
    if (!dsdn_zero32(w->contract)) client_describe_id(t, "contract", w->contract);
    if (!dsdn_zero32(w->model)) client_describe_id(t, "model", w->model);
    client_describe_id(t, "submitter", w->submitter);
    dsdn_text_member_u64(t, "attempts", w->tries);
    dsdn_text_key(t, "nodes");
    dsdn_text_open(t, '[');
    for (uint32_t i = 0; i < node_cnt; i++) dsdn_text_hex(t, nodes[i], 32);
    dsdn_text_close(t, ']');
    dsdn_text_member_u64(t, "steps_max", w->steps_max);
    client_describe_time(t, "time_ms", report_workload_time(s, w));
    client_describe_id(t, "program_hash", w->program);
    if (execution != DSDN_NO_ROW) put_execution(t, s, w, dsdn_execution_at(s, execution), node_cnt);
    if (ending.kind == REPORT_FAILED) dsdn_text_member_string(t, "reason", ending.words);
    if (w->state > DSDN_WORK_DONE) dsdn_text_member_string(t, "reason", report_workload_reason(NULL, s, w));
    if (client_draw_confirm(client->options.home, s, workload, NULL) == DSDN_E_PROOF ||
        client_trial_compare(client->options.home, s, workload, NULL) == DSDN_E_PROOF)
        client_describe_bool(t, "unconfirmed", true);
    return true;
}

void client_describe_result(struct dsdn_text *t, const struct dsdn_result *result)
{
    client_describe_bool(t, "succeeded", !result->failure.code);
    if (result->exited)
        dsdn_text_member_u64(t, "exit_code", result->exit_code);
    else
        put_null(t, "exit_code");
    dsdn_text_member_u64(t, "steps", result->steps);
    dsdn_text_member_u64(t, "output_bytes", result->output_len);
    client_describe_bytes(t, "log", result->log, result->log_len);
    if (!result->failure.code) {
        put_null(t, "failure");
        return;
    }
    dsdn_text_key(t, "failure");
    dsdn_text_open(t, '{');
    client_explain_error(t, &result->failure, true);
    dsdn_text_close(t, '}');
}
