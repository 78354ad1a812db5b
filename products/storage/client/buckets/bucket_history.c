/* bucket_history.c: from a time, a batch or a snapshot to a commit. */
#include "products/storage/client/buckets/bucket_history.h"

#include "products/storage/client/buckets/bucket_census.h"
#include "client/light.h"
#include "log/text/date.h"
#include "log/text/number.h"
#include "services/host/log_damage.h"

#include <inttypes.h>
#include <time.h>

/* ---- text ---- */

/* Without a zone it is local time. */
static int64_t in_zone(const struct text_date *date, int64_t ms)
{
    struct tm local;
    time_t seconds = ms / 1000;
    if (date->has_zone || !gmtime_r(&seconds, &local)) return ms;
    local.tm_isdst = -1;
    return ms + (mktime(&local) - seconds) * 1000;
}

static bool parse_time(const char *text, struct client_moment *m)
{
    struct text_date date;
    if (!text_date_with_leap_seconds(text, &date)) return false;
    const int64_t start_ms = in_zone(&date, date.ms);
    m->number = (uint64_t)start_ms;
    if (!date.has_time) m->day_last_ms = (uint64_t)(in_zone(&date, date.ms + date.span_ms) - 1);
    return start_ms >= 0;
}

int client_moment_parse(const char *text, struct client_moment *m, struct dsdn_error *error)
{
    *m = (struct client_moment){.kind = MOMENT_SNAPSHOT, .name = text};
    if (!bucket_snapshot_name_check(text, NULL)) return DSDN_OK;
    m->kind = strncmp(text, "seq:", 4) == 0 ? MOMENT_BATCH : strncmp(text, "commit:", 7) == 0 ? MOMENT_COMMIT : MOMENT_TIME;
    if (m->kind != MOMENT_TIME ? text_number(strchr(text, ':') + 1, &m->number) : parse_time(text, m)) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_USAGE, "--at needs a time such as 2026-01-31T12:00Z, a batch such as seq:4711, commit:12, or the name of a snapshot");
}

int client_moment_at(struct dsdn *client, const char *text, struct client_moment *m, struct dsdn_error *error)
{
    int rc = client_moment_parse(text, m, error);
    if (!rc && m->day_last_ms)
        agent_warn(client, TR(client, "warning: --at %s means the start of that day; for its end, add the time T23:59:59.999"), text);
    return rc;
}

/* ---- batches ---- */

/* *has_root may be NULL, and then so may root. */
static int read_batch(const struct dsdn *a, uint64_t sequence, const uint8_t *root, uint64_t *time_ms, bool *has_root, struct dsdn_error *error)
{
    struct dsdn_buffer buffer = {0};
    struct dsdn_record record;
    struct dsdn_header header;
    int rc = log_damage_mark(a->copy.dir, dsdn_store_read(dsdn_follow_store(a->follower.follow), sequence, &buffer, &record, error), error);
    if (!rc && !(rc = dsdn_header_decode(record.batch, record.len, &header, error))) {
        *time_ms = header.time_ms;
        if (has_root) *has_root = memmem(record.batch, record.len, root, 32) != NULL;
    }
    dsdn_buffer_free(&buffer);
    return rc;
}

static int open_log(struct client_space *s, struct dsdn_store_info *info, struct dsdn_error *error)
{
    int rc = agent_need_log(s->client, error);
    *info = (struct dsdn_store_info){.first_sequence = 0};
    if (rc) return rc;
    struct dsdn_store *store = dsdn_follow_store(s->client->follower.follow);
    dsdn_store_info(store, info);
    rc = info->durable_next < info->next_sequence ? dsdn_follow_sync(s->client->follower.follow, error) : DSDN_OK;
    dsdn_store_info(store, info);
    return rc;
}

/* The state has only the time at which a head moved.  Of the batches with that time, these are the first and the last that have its
 * root.  They differ if a transaction lost its nonce and was made again. */
static int find_batches(struct client_space *s, const uint8_t root[32], uint64_t time_ms, uint64_t *first, uint64_t *last, struct dsdn_error *error)
{
    struct dsdn_store_info info;
    uint64_t batch_ms = 0;
    bool has_root = false, found = false;
    int rc = open_log(s, &info, error);
    uint64_t low = info.first_sequence;
    for (uint64_t high = info.durable_next; !rc && low < high;) {
        uint64_t middle = low + (high - low) / 2;
        rc = read_batch(s->client, middle, NULL, &batch_ms, NULL, error);
        if (batch_ms < time_ms)
            low = middle + 1;
        else
            high = middle;
    }
    for (; !rc && low < info.durable_next && !(rc = read_batch(s->client, low, root, &batch_ms, &has_root, error)) && batch_ms == time_ms; low++) {
        if (has_root && !found) *first = low;
        if (has_root) *last = low;
        found |= has_root;
    }
    return rc || found ? rc : dsdn_fail(error, DSDN_E_INCOMPLETE, "this machine's copy of the log does not have the batch of that commit");
}

int client_commit_batch(struct client_space *s, const struct bucket_past *commit, uint64_t *sequence, struct dsdn_error *error)
{
    uint64_t first;
    return find_batches(s, commit->root, commit->time_ms, &first, sequence, error);
}

struct batch_moment {
    struct client_space *space;
    uint64_t sequence, time_ms;
};

static int is_later(void *self, const uint8_t root[32], bool *later, struct dsdn_error *error)
{
    const struct batch_moment *m = self;
    uint64_t first = 0, last = 0;
    int rc = find_batches(m->space, root, m->time_ms, &first, &last, error);
    *later = first > m->sequence;
    if (rc || *later || last <= m->sequence) return rc;
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "batches %" PRIu64 " and %" PRIu64 " both have a commit of the bucket; choose one outside of them", first, last);
}

static int time_of_batch(struct client_space *s, uint64_t sequence, uint64_t *time_ms, struct dsdn_error *error)
{
    struct dsdn_store_info info;
    int rc = open_log(s, &info, error);
    if (rc) return rc;
    if (sequence >= info.durable_next) return dsdn_fail(error, DSDN_E_NOT_FOUND, "the log has no batch %" PRIu64 " yet", sequence);
    if (sequence < info.first_sequence)
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "this machine's copy of the log begins at batch %" PRIu64 "; give a time instead", info.first_sequence);
    return read_batch(s->client, sequence, NULL, time_ms, NULL, error);
}

/* ---- commits ---- */

int client_bucket_history(struct client_space *s, struct bucket *bucket, struct bucket_history *history, struct dsdn_error *error)
{
    int rc;
    CLIENT_SPACE_AWAIT(rc, s, error, bucket_history_read(bucket, history, error));
    return rc;
}

int client_bucket_survey(struct client_space *s, struct bucket *bucket, struct bucket_usage *usage, struct dsdn_error *error)
{
    struct bucket_survey *survey = NULL;
    int rc;
    CLIENT_SPACE_AWAIT(rc, s, error, bucket_survey_run(bucket, &survey, usage, error));
    bucket_survey_free(survey);
    return rc;
}

/* A pack without copies may be the rest of an interrupted upload.  Only then is the index read. */
int client_bucket_check_copies(struct client_space *s, struct bucket *bucket, struct dsdn_error *error)
{
    const char *name = bucket_settings(bucket)->name;
    struct bucket_usage usage = {.lost = 0};
    struct bucket_census census;
    client_bucket_census(s, bucket_id(bucket), &census);
    int rc = census.empty_cnt ? client_bucket_survey(s, bucket, &usage, error) : DSDN_OK;
    if (rc || !usage.lost) return rc;
    return dsdn_fail(error, DSDN_E_INCOMPLETE,
                     "no live node has %" PRIu64
                     " of the packs of bucket %s; `dsdn bucket verify %s --read-data` names the files",
                     usage.lost, name, name);
}

static int open_commit(struct client_space *s, const struct bucket_past *commit, struct bucket **bucket, struct dsdn_error *error)
{
    struct bucket *past;
    int rc;
    CLIENT_SPACE_AWAIT(rc, s, error, space_visit(s->space, bucket_id(*bucket), commit->root, &past, error));
    if (rc == DSDN_E_NOT_FOUND && dsdn_equal32(bucket_id(*bucket)->owner, s->key.public_key))
        return dsdn_fail(error, rc, "the bucket had been deleted by then; `dsdn bucket history` shows its earlier states");
    if (rc == DSDN_E_NOT_FOUND) return dsdn_fail(error, rc, "the bucket was not shared with your key then");
    if (rc) return rc;
    bucket_release(*bucket);
    *bucket = past;
    return DSDN_OK;
}

static int find_generation(const struct bucket_history *h, uint64_t generation, const struct bucket_past **commit, struct dsdn_error *error)
{
    for (size_t i = 0; i < h->commit_cnt + h->snapshot_cnt; i++) {
        *commit = i < h->commit_cnt ? &h->commits[i] : &h->snapshots[i - h->commit_cnt].commit;
        if ((*commit)->generation == generation) return DSDN_OK;
    }
    if (!generation || !h->commit_cnt || generation > h->commits[0].generation)
        return dsdn_fail(error, DSDN_E_NOT_FOUND, "the bucket has no commit %" PRIu64, generation);
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "that state of the bucket is no longer kept; its history begins with commit %" PRIu64, h->commits[0].generation);
}

int client_bucket_find(struct client_space *s, struct bucket *bucket, const struct client_moment *m, struct bucket_history *history,
                       const struct bucket_past **commit, uint64_t *time_ms, struct dsdn_error *error)
{
    *time_ms = m->kind == MOMENT_TIME ? m->number : 0;
    /* The batch comes first: the history must be of a state that has it. */
    int rc = m->kind == MOMENT_BATCH ? time_of_batch(s, m->number, time_ms, error) : DSDN_OK;
    struct batch_moment batch = {s, m->number, *time_ms};
    const struct bucket_moment moment = {*time_ms, m->kind == MOMENT_BATCH ? is_later : NULL, &batch};
    if (rc || (rc = client_bucket_history(s, bucket, history, error))) return rc;
    if (m->kind == MOMENT_COMMIT) return find_generation(history, m->number, commit, error);
    if (m->kind != MOMENT_SNAPSHOT) return bucket_history_at(history, &moment, commit, error);
    if ((rc = bucket_history_named(history, m->name, commit, NULL)))
        dsdn_fail(error, rc, "the bucket has no snapshot named %s; a time is written like 2026-01-31T12:00Z", m->name);
    return rc;
}

int client_bucket_rewind(struct client_space *s, const struct client_moment *m, struct bucket **bucket, struct dsdn_error *error)
{
    struct bucket_history history = {0};
    const struct bucket_past *commit = NULL;
    uint64_t time_ms;
    int rc = client_bucket_find(s, *bucket, m, &history, &commit, &time_ms, error);
    if (!rc) rc = open_commit(s, commit, bucket, error);
    bucket_history_free(&history);
    return rc;
}
