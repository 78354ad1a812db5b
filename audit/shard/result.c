/* result.c: DIR/TASK.result. */
#include "audit/shard/shard.h"

#include "log/hash.h"

#include <errno.h>
#include <stdlib.h>

/* An earlier release whose tasks make the same checks, so that its results still count. */
#define EQUIVALENT_PROGRAM "dsdn-replay 0.1.0"

#define TAG "dsdn/shard-result/1"

#define NUMBERS(X) X(first) X(next) X(events) X(bytes) X(signatures) X(attestations)
#define HASHES(X)  X(first_root) X(last_root) X(event_id_sum) X(digest)

static void write_lists(struct dsdn_text *t, const struct range *range)
{
    dsdn_text_key(t, "roots");
    dsdn_text_open(t, '[');
    for (size_t i = 0; i < range->rooted_cnt; i++) {
        dsdn_text_open(t, '{');
        dsdn_text_member_decimal(t, "seq", range->rooted[i].sequence);
        dsdn_text_member_hex(t, "root", range->rooted[i].root, 32);
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, ']');
    dsdn_text_key(t, "earlier");
    dsdn_text_open(t, '[');
    for (size_t i = 0; i < range->earlier_cnt; i++) {
        dsdn_text_open(t, '{');
        dsdn_text_member_decimal(t, "seq", range->earlier[i].sequence);
        dsdn_text_member_hex(t, "signer", range->earlier[i].signer, 32);
        dsdn_text_member_hex(t, "root", range->earlier[i].root, 32);
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, ']');
    dsdn_text_key(t, "unverified");
    dsdn_text_open(t, '[');
    for (uint32_t i = 0; i < range->gap_cnt; i++) {
        dsdn_text_open(t, '{');
        dsdn_text_member_decimal(t, "from", range->gaps[i].from);
        dsdn_text_member_decimal(t, "to", range->gaps[i].to);
        dsdn_text_member_string(t, "why", range->gaps[i].why);
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, ']');
}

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
    dsdn_text_member_decimal(t, "task", r->task);
    dsdn_text_member_decimal(t, "end", r->end);
#define X(name) dsdn_text_member_decimal(t, #name, r->range.name);
    NUMBERS(X)
#undef X
#define X(name) dsdn_text_member_hex(t, #name, r->range.name, 32);
    HASHES(X)
#undef X
    dsdn_text_member_hex(t, "state", r->state, 32);
    dsdn_text_key(t, "faulty");
    dsdn_text_bool(t, r->faulty);
    write_lists(t, &r->range);
    return sealed_write(task_path(plan, (uint32_t)r->task, "result", path), TAG, t, key, checksum, error);
}

/* Roots are those of the range, in ascending order. */
static bool read_roots(struct range *range, const json_t *list)
{
    for (uint64_t least = range->first; range->rooted_cnt < json_array_size(list); range->rooted_cnt++) {
        const json_t *item = json_array_get(list, range->rooted_cnt);
        struct rooted *r = &range->rooted[range->rooted_cnt];
        if (!member_number(item, "seq", &r->sequence) || !member_hash(item, "root", r->root) || r->sequence < least ||
            r->sequence >= range->next)
            return false;
        least = r->sequence + 1;
    }
    return json_is_array(list);
}

static bool read_earlier(struct range *range, const json_t *list)
{
    for (; range->earlier_cnt < json_array_size(list); range->earlier_cnt++) {
        const json_t *item = json_array_get(list, range->earlier_cnt);
        struct declared *d = &range->earlier[range->earlier_cnt];
        if (!member_number(item, "seq", &d->sequence) || !member_hash(item, "signer", d->signer) ||
            !member_hash(item, "root", d->root))
            return false;
    }
    return json_is_array(list);
}

static bool read_gaps(struct range *range, const json_t *list)
{
    if (json_array_size(list) > GAPS_MAX) return false;
    for (; range->gap_cnt < json_array_size(list); range->gap_cnt++) {
        const json_t *item = json_array_get(list, range->gap_cnt);
        const char *why = json_string_value(json_object_get(item, "why"));
        struct gap *gap = &range->gaps[range->gap_cnt];
        if (!member_number(item, "from", &gap->from) || !member_number(item, "to", &gap->to) || !why) return false;
        snprintf(gap->why, sizeof gap->why, "%s", why);
        for (const char *c = why; *c; c++) /* it goes into reports as it is */
            if (*c < ' ' || *c > '~') return false;
    }
    return json_is_array(list);
}

static int read_members(struct result *r, const json_t *object, struct dsdn_error *error)
{
    struct range *range = &r->range;
    const json_t *roots = json_object_get(object, "roots"), *earlier = json_object_get(object, "earlier");
    const json_t *faulty = json_object_get(object, "faulty");
    const char *program = json_string_value(json_object_get(object, "program"));
    range->rooted = calloc(json_array_size(roots) + 1, sizeof *range->rooted);
    range->earlier = calloc(json_array_size(earlier) + 1, sizeof *range->earlier);
    if (!range->rooted || !range->earlier) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a task's result");
    bool good = program && json_is_boolean(faulty) && member_hash(object, "plan", r->plan) &&
                member_number(object, "task", &r->task) && member_number(object, "end", &r->end) &&
                member_hash(object, "state", r->state);
#define X(name) good = good && member_number(object, #name, &range->name);
    NUMBERS(X)
#undef X
#define X(name) good = good && member_hash(object, #name, range->name);
    HASHES(X)
#undef X
    if (!good || range->first > range->next || range->next > r->end || !read_roots(range, roots) ||
        !read_earlier(range, earlier) || !read_gaps(range, json_object_get(object, "unverified")))
        return dsdn_fail(error, DSDN_E_MALFORMED, "this is not a valid result");
    snprintf(r->program, sizeof r->program, "%s", program);
    r->faulty = json_is_true(faulty);
    range->started = range->next > range->first;
    return DSDN_OK;
}

int result_decode(struct result *result, struct dsdn_view file, struct dsdn_error *error)
{
    struct dsdn_json_document document;
    struct seal seal;
    *result = (struct result){0};
    int rc = sealed_decode(file, TAG, &document, &seal, error);
    if (rc) return rc;
    memcpy(result->worker, seal.signer, 32);
    rc = read_members(result, document.root, error);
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
    if (r->task != task || r->range.first != plan->tasks[task].first || r->end != plan->tasks[task].end)
        return dsdn_fail(error, DSDN_E_UNVERIFIED, "the result is of another task");
    if (strcmp(r->program, SHARD_PROGRAM) != 0 && strcmp(r->program, EQUIVALENT_PROGRAM) != 0)
        return dsdn_fail(error, DSDN_E_UNVERIFIED, "the result was not written by " SHARD_PROGRAM);
    return DSDN_OK;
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
    if (plan->mode != SHARD_CHECKPOINTS || r->task + 1 < plan->task_cnt || r->faulty || r->range.next < r->end) return DSDN_OK;
    int rc = file_sha256(task_path(plan, (uint32_t)r->task, "state", path), hash, error);
    if (rc || dsdn_equal32(hash, r->state)) return rc;
    return dsdn_fail(error, DSDN_E_CHECKSUM, "%.200s is not the file that the task wrote", path);
}
