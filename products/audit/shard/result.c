/* result.c: DIR/TASK.result.  The release that wrote a result does not decide whether it counts.  Its format does, and for
 * a task that applied batches, the revision of its checks.  So a correction to a task's checks must raise SHARD_REVISION,
 * or SHARD_FORMAT if it concerns the tasks that check only heights or signatures. */
#include "products/audit/shard/shard.h"

#include "log/hash.h"

#include <errno.h>
#include <stdlib.h>

#define TAG "dsdn/shard-result/1"

static const struct member result_members[] = {
    MEMBER(struct result, task, NUMBER, "task"),
    MEMBER(struct result, end, NUMBER, "end"),
    MEMBER(struct result, state, HASH, "state"),
    MEMBER(struct result, faulty, FLAG, "faulty"),
    MEMBERS_END(struct result),
};

int result_write(const struct plan *plan, const struct result *r, const struct dsdn_sign_key *key, struct dsdn_error *error)
{
    char path[SHARD_PATH];
    uint8_t checksum[32];
    struct dsdn_text text, *t = &text;
    dsdn_text_init(t, SHARD_FILE_MAX, 0);
    dsdn_text_open(t, '{');
    dsdn_text_member_decimal(t, "format", SHARD_FORMAT);
    dsdn_text_member_hex(t, "plan", plan->id, 32);
    dsdn_text_member_string(t, "program", SHARD_PROGRAM);
    dsdn_text_member_decimal(t, "revision", SHARD_REVISION);
    members_write(t, result_members, r);
    range_write(t, &r->range);
    return sealed_write(task_path(plan, (uint32_t)r->task, "result", path), TAG, t, key, checksum, error);
}

/* Release 0.4.0 had the same revision, but did not note the signers. */
static bool read_members(struct result *r, const json_t *object)
{
    uint64_t revision;
    r->outdated = !member_number(object, "revision", &revision) || revision != SHARD_REVISION || !json_object_get(object, "signers");
    return json_is_string(json_object_get(object, "program")) && member_hash(object, "plan", r->plan) && members_read(object, result_members, r) &&
           (r->outdated ? range_read_extent : range_read)(&r->range, object) && r->range.done.next <= r->end;
}

int result_decode(struct result *result, struct dsdn_view file, struct dsdn_error *error)
{
    struct dsdn_json_document document;
    struct seal seal;
    *result = (struct result){0};
    int rc = sealed_decode(file, TAG, &document, &seal, error);
    if (rc) return rc;
    memcpy(result->worker, seal.signer, 32);
    if (!read_members(result, document.root)) rc = dsdn_fail(error, DSDN_E_MALFORMED, "this is not a valid result");
    dsdn_json_unload(&document);
    return rc;
}

int result_read(const struct plan *plan, uint32_t task, struct result *r, struct dsdn_error *error)
{
    char path[SHARD_PATH];
    uint8_t *bytes;
    size_t len;
    *r = (struct result){0};
    if (!is_regular(task_path(plan, task, "result", path))) return dsdn_fail(error, DSDN_E_NOT_FOUND, "it has no result");
    int rc = dsdn_io_read_file(&dsdn_io_system, path, SHARD_FILE_MAX, &bytes, &len, error);
    if (rc) return rc;
    rc = result_decode(r, (struct dsdn_view){bytes, len}, error);
    free(bytes);
    if (rc) return rc;
    if (!dsdn_equal32(r->plan, plan->id)) return dsdn_fail(error, DSDN_E_UNVERIFIED, "the result is of another plan");
    if (r->task != task || r->range.done.first != plan->tasks[task].first || r->end != plan->tasks[task].end)
        return dsdn_fail(error, DSDN_E_UNVERIFIED, "the result is of another task");
    return DSDN_OK;
}

bool result_is_outdated(const struct plan *plan, const struct result *r)
{
    return (plan->mode == SHARD_CHECKPOINTS || plan->mode == SHARD_DAYS) && r->outdated;
}

int file_sha256(const char *path, uint8_t out[32], struct dsdn_error *error)
{
    uint8_t piece[1 << 16];
    struct dsdn_sha256 hash;
    if (!is_regular(path)) return dsdn_fail(error, DSDN_E_NOT_FOUND, "%.200s is missing or is not a regular file", path);
    FILE *file = fopen(path, "rbe");
    if (!file) return dsdn_fail_errno(error, errno, "cannot open %.200s", path);
    dsdn_sha256_init(&hash);
    for (size_t len; (len = fread(piece, 1, sizeof piece, file));) dsdn_sha256_update(&hash, piece, len);
    dsdn_sha256_final(&hash, out);
    int rc = ferror(file) ? dsdn_fail_errno(error, errno, "cannot read %.200s", path) : DSDN_OK;
    fclose(file);
    return rc;
}

int result_check_state(const struct plan *plan, const struct result *r, struct dsdn_error *error)
{
    char path[SHARD_PATH];
    uint8_t hash[32];
    if (plan->mode != SHARD_CHECKPOINTS || r->task + 1 < plan->task_cnt || r->faulty || r->range.done.next < r->end) return DSDN_OK;
    int rc = file_sha256(task_path(plan, (uint32_t)r->task, "state", path), hash, error);
    if (rc || dsdn_equal32(hash, r->state)) return rc;
    return dsdn_fail(error, DSDN_E_CHECKSUM, "%.200s is not the file that the task wrote", path);
}
