#include "products/storage/buckets/private.h"

#include "log/remedy.h"
#include "products/storage/buckets/reader.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

enum { SPACE_LEN = 1 + 32 + 8, PUBLISHED_LEN = 1 + 32 + 3 * 8, RETRY_MS = 1000, REWRITE_RETRY_MS = 60000, SLACK = 1 << 20, PATH_CAP = 4096 };

/* ---- records ---- */

bool journal_put(struct dsdn_text *to, const void *record, size_t len)
{
    uint8_t prefix[4];
    size_t before = to->len;
    dsdn_store32(prefix, (uint32_t)len);
    dsdn_text_put(to, prefix, sizeof prefix);
    dsdn_text_put(to, record, len);
    if (!to->failed) return true;
    to->failed = 0;
    to->len = before;
    return false;
}

bool journal_next(const struct dsdn_text *records, size_t *at, struct dsdn_view *record)
{
    if (*at >= records->len) return false;
    const uint8_t *prefix = (const uint8_t *)records->bytes + *at;
    *record = (struct dsdn_view){prefix + 4, dsdn_load32(prefix)};
    *at += 4 + record->len;
    return true;
}

/* The first origin is that of this run, which a reader never uses. */
static bool put_space(struct dsdn_text *to, const struct space *s, uint64_t serial)
{
    size_t first = s->options.read_only, cnt = s->origin_cnt - first;
    uint8_t record[SPACE_LEN + sizeof s->origins] = {JOURNAL_SPACE};
    memcpy(record + 1, s->options.key->public_key, 32);
    dsdn_store64(record + 33, serial);
    memcpy(record + SPACE_LEN, s->origins + first, 8 * cnt);
    return journal_put(to, record, SPACE_LEN + 8 * cnt);
}

static bool put_published(struct dsdn_text *to, const struct bucket *b)
{
    uint8_t record[PUBLISHED_LEN] = {JOURNAL_PUBLISHED};
    memcpy(record + 1, b->id.head, 32);
    dsdn_store64(record + 33, b->noted.origin);
    dsdn_store64(record + 41, b->noted.serial);
    dsdn_store64(record + 49, b->noted.generation);
    return journal_put(to, record, sizeof record);
}

bool journal_add(struct space *s, const struct transaction *t)
{
    struct journal *j = &s->journal;
    if (!j->introduced) j->introduced = put_space(&j->queue, s, s->serial);
    return j->introduced && journal_put(&j->queue, t->record.bytes, t->record.len);
}

void journal_note_published(struct space *s, const struct bucket *b)
{
    if (space_writes(s)) (void)put_published(&s->journal.queue, b);
}

/* ---- reading ---- */

static int fail_memory(struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the journal of the spool");
}

static int read_space(struct space *s, const uint8_t *record, size_t len, struct dsdn_error *error)
{
    if (!dsdn_equal32(record + 1, s->options.key->public_key))
        return dsdn_fail(error, DSDN_E_USAGE, "the spool in %s belongs to another key", s->options.dir);
    if (dsdn_load64(record + 33) > s->serial) s->serial = dsdn_load64(record + 33);
    size_t cnt = (len - SPACE_LEN) / 8;
    if (cnt > SPACE_ORIGINS_MAX - 1) cnt = SPACE_ORIGINS_MAX - 1;
    memcpy(s->origins + 1, record + SPACE_LEN, 8 * cnt);
    s->origin_cnt = 1 + (uint32_t)cnt;
    return DSDN_OK;
}

static int read_record(void *self, const uint8_t *record, size_t len, struct dsdn_error *error)
{
    struct space *s = self;
    if (record[0] == JOURNAL_SPACE && len >= SPACE_LEN) return read_space(s, record, len, error);
    if (record[0] == JOURNAL_PUBLISHED && len == PUBLISHED_LEN) {
        struct bucket *b = space_own_bucket(s, record + 1);
        if (!b) return fail_memory(error);
        b->noted = (struct bucket_progress){dsdn_load64(record + 33), dsdn_load64(record + 41), dsdn_load64(record + 49)};
        return DSDN_OK;
    }
    if (record[0] != JOURNAL_TRANSACTION) return dsdn_fail(error, DSDN_E_FORMAT, "the journal of the spool has a record of an unknown kind");
    struct transaction *t;
    int rc = transaction_read((struct dsdn_view){record, len}, &t, error);
    if (rc) return rc;
    if (t->header.serial > s->serial) s->serial = t->header.serial;
    struct bucket *b = space_own_bucket(s, t->header.head);
    if (b && bucket_add(b, t)) return DSDN_OK;
    free(t);
    return fail_memory(error);
}

static int describe_file(struct space *s, char path[PATH_CAP], struct dsdn_journal_options *file, struct dsdn_error *error)
{
    const struct space_options *o = &s->options;
    *file = (struct dsdn_journal_options){o->io, path, DSDN_JOURNAL_BUCKETS, o->genesis, TRANSACTION_MAX, read_record, s};
    return snprintf(path, PATH_CAP, "%s/journal", o->dir) < PATH_CAP ? DSDN_OK : dsdn_fail(error, DSDN_E_USAGE, "the path of the spool is too long");
}

/* A writer goes through the whole file, and a reader through what it has not read yet. */
static int read_file(struct space *s, struct dsdn_error *error)
{
    struct journal *j = &s->journal;
    struct dsdn_journal_options file;
    char path[PATH_CAP];
    uint64_t cut;
    bool created;
    int rc = describe_file(s, path, &file, error);
    if (rc) return rc;
    return s->options.read_only ? dsdn_journal_read_on(&file, &j->place, &cut, error) : dsdn_journal_open(&file, &j->file, &created, &cut, error);
}

/* ---- kept journals ---- */

struct kept_journal {
    struct space *holder; /* has the transactions and nothing else, and never sees the log; NULL: nothing is kept */
    uint8_t owner[32];
};

struct kept_journal *kept_journal_new(void)
{
    return calloc(1, sizeof(struct kept_journal));
}

static void discard(struct kept_journal *kept)
{
    space_close(kept->holder);
    kept->holder = NULL;
}

void kept_journal_free(struct kept_journal *kept)
{
    if (kept) discard(kept);
    free(kept);
}

static int catch_up(struct kept_journal *kept, const struct space_options *o, struct dsdn_error *error)
{
    if (!dsdn_equal32(kept->owner, o->key->public_key)) discard(kept);
    if (!kept->holder && !(kept->holder = calloc(1, sizeof *kept->holder))) return fail_memory(error);
    memcpy(kept->owner, o->key->public_key, 32);
    kept->holder->options = *o;
    int rc = read_file(kept->holder, error);
    kept->holder->options = (struct space_options){0}; /* what they point to may end with the borrower */
    if (rc) discard(kept);
    return rc;
}

/* What a reader learns from the log is in its own buckets, and it neither adds nor frees a transaction. */
static int borrow(struct space *s, struct kept_journal *kept, struct dsdn_error *error)
{
    /* Whatever keeps it from going on, such as a rewritten file, makes it read from the start. */
    int rc = kept->holder && !catch_up(kept, &s->options, NULL) ? DSDN_OK : catch_up(kept, &s->options, error);
    if (rc) return rc;
    const struct space *holder = kept->holder;
    s->journal.is_borrowed = true;
    s->journal.place = holder->journal.place;
    s->serial = holder->serial;
    for (; s->origin_cnt < holder->origin_cnt; s->origin_cnt++) s->origins[s->origin_cnt] = holder->origins[s->origin_cnt];
    for (const struct bucket *from = holder->buckets; from; from = from->next) {
        struct bucket *b = space_own_bucket(s, from->id.head);
        if (!b) return fail_memory(error);
        b->first = from->first;
        b->last = from->last;
        b->pending = from->pending;
        b->moves = from->moves;
        b->noted = from->noted;
    }
    return DSDN_OK;
}

int journal_open(struct space *s, struct kept_journal *kept, struct dsdn_error *error)
{
    const struct space_options *o = &s->options;
    struct journal *j = &s->journal;
    assert(!kept || o->read_only);
    dsdn_text_init(&j->queue, SIZE_MAX / 2, 0);
    j->batch = j->rewrite = j->queue;
    if (!o->dir || !o->key) return DSDN_OK;
    int rc = kept ? borrow(s, kept, error) : read_file(s, error);
    if (error_is_damage(rc))
        error_add_remedy(error, "to go on without the writes that were not committed, move the folder of this file away");
    j->durable = s->serial;
    return o->read_only && rc == DSDN_E_NOT_FOUND ? DSDN_OK : rc;
}

/* ---- the job ---- */

static int append(struct dsdn_journal *to, const struct dsdn_text *records, size_t *at, struct dsdn_error *error)
{
    struct dsdn_view record;
    for (size_t next = *at; journal_next(records, &next, &record); *at = next) {
        int rc = dsdn_journal_append(to, &record, 1, error);
        if (rc) return rc;
    }
    return DSDN_OK;
}

static int append_live(void *self, struct dsdn_journal *to, struct dsdn_error *error)
{
    size_t at = 0;
    return append(to, self, &at, error);
}

static struct space *space_of(struct work_item *job)
{
    return (struct space *)(void *)((char *)job - offsetof(struct space, journal.job));
}

/* The packs come first, so that no record on the disk names bytes that are not. */
static void run_job(struct work_item *job)
{
    struct journal *j = &space_of(job)->journal;
    j->result = (struct dsdn_error)DSDN_ERROR_INIT;
    int rc = packs_sync_run(j->packs, &j->result);
    if (!rc) rc = append(j->file, &j->batch, &j->written, &j->result);
    if (!rc && j->batch.len) rc = dsdn_journal_sync(j->file, &j->result);
    j->rewrite_failed = !rc && j->rewrite.len && dsdn_journal_rewrite(j->file, append_live, &j->rewrite, NULL);
}

static void empty(struct dsdn_text *t)
{
    if (t->cap > SLACK) dsdn_text_free(t);
    if (t->bytes)
        dsdn_text_clear(t);
    else
        dsdn_text_init(t, SIZE_MAX / 2, 0);
}

static void end_job(struct work_item *job)
{
    struct space *s = space_of(job);
    struct journal *j = &s->journal;
    packs_sync_end(s->packs, j->packs);
    empty(&j->rewrite);
    j->busy = false;
    j->failure = j->result;
    s->changed = true;
    if (j->rewrite_failed) j->rewrite_ms = s->now_ms + REWRITE_RETRY_MS;
    if (j->failure.code == DSDN_E_NO_SPACE) packs_shrink_cache(s->packs);
    if (j->failure.code) {
        j->retry_ms = s->now_ms + RETRY_MS;
        return;
    }
    j->durable = j->batch_serial;
    j->written = 0;
    empty(&j->batch);
}

/* The file holds the names and keys of objects, so it is emptied as soon as nothing in it is needed. */
static bool is_mostly_settled(const struct space *s)
{
    const struct journal *j = &s->journal;
    uint64_t idle = DSDN_JOURNAL_HEADER_LEN + DSDN_JOURNAL_RECORD_LEN + SPACE_LEN + 8 * (uint64_t)s->origin_cnt;
    return s->now_ms >= j->rewrite_ms && dsdn_journal_bytes(j->file) > (j->live_bytes ? 2 * j->live_bytes + SLACK : idle);
}

static bool copy_live(const struct space *s, struct dsdn_text *to)
{
    bool done = put_space(to, s, s->serial);
    for (const struct bucket *b = s->buckets; done && b; b = b->next) {
        if (b->first && b->noted.serial) done = put_published(to, b);
        for (const struct transaction *t = b->first; done && t; t = t->next)
            done = journal_put(to, t->record.bytes, t->record.len);
    }
    return done;
}

static void start_job(struct space *s, struct workers *jobs)
{
    struct journal *j = &s->journal;
    if (!j->batch.len) {
        bool rewrite = is_mostly_settled(s);
        if (!j->queue.len && !rewrite) return;
        struct dsdn_text spare = j->batch;
        j->batch = j->queue;
        j->queue = spare;
        j->batch_serial = s->serial;
        if (rewrite && !copy_live(s, &j->rewrite)) empty(&j->rewrite);
    }
    if (packs_sync_begin(s->packs, &j->packs, &j->failure)) {
        empty(&j->rewrite);
        j->retry_ms = s->now_ms + RETRY_MS;
        s->changed = true;
        return;
    }
    j->busy = true;
    j->job = (struct work_item){.run = run_job, .done = end_job};
    if (jobs) {
        workers_add(jobs, WORK_USER, &j->job);
        return;
    }
    run_job(&j->job);
    end_job(&j->job);
}

void journal_step(struct space *s)
{
    if (space_writes(s) && !s->journal.busy && s->now_ms >= s->journal.retry_ms) start_job(s, s->options.jobs);
}

void journal_close(struct space *s)
{
    struct journal *j = &s->journal;
    if (j->file && s->packs && !j->failure.code) start_job(s, NULL);
    if (j->file) dsdn_journal_close(j->file);
    for (struct bucket *b = s->buckets; j->is_borrowed && b; b = b->next) b->first = b->last = NULL;
    dsdn_text_free(&j->queue);
    dsdn_text_free(&j->batch);
    dsdn_text_free(&j->rewrite);
}

/* ---- for readers ---- */

static int pass_over(void *, const uint8_t *, size_t, struct dsdn_error *)
{
    return DSDN_OK;
}

int space_drop_journal(struct space *s, struct dsdn_error *error)
{
    struct dsdn_journal_place now = s->journal.place;
    struct dsdn_journal_options options;
    struct dsdn_journal *file = NULL;
    struct dsdn_text idle;
    char path[PATH_CAP];
    uint64_t cut;
    bool created;
    dsdn_text_init(&idle, SIZE_MAX / 2, 0);
    int rc = describe_file(s, path, &options, error);
    options.record = pass_over;
    if (!rc) rc = dsdn_journal_open(&options, &file, &created, &cut, error);
    if (!rc) rc = dsdn_journal_read_on(&options, &now, &cut, error); /* with the lock, so it stays true */
    if (!rc && now.end != s->journal.place.end) rc = dsdn_fail(error, DSDN_E_ROLLED_BACK, "%s has grown since it was read", path);
    if (!rc) rc = put_space(&idle, s, s->serial) ? dsdn_journal_rewrite(file, append_live, &idle, error) : fail_memory(error);
    dsdn_journal_close(file);
    dsdn_text_free(&idle);
    return rc;
}

/* ---- for the mirror ---- */

int journal_replace(struct space *s, struct dsdn_text *records, struct dsdn_error *error)
{
    struct dsdn_view record;
    int rc = DSDN_OK;
    for (struct bucket *b = s->buckets; b; b = b->next) {
        bucket_forget(b, UINT64_MAX);
        b->noted = (struct bucket_progress){0};
    }
    s->serial = 0;
    for (size_t at = 0; !rc && journal_next(records, &at, &record);) rc = read_record(s, record.bytes, record.len, error);
    s->journal.durable = s->serial;
    return rc ? rc : dsdn_journal_rewrite(s->journal.file, append_live, records, error);
}

int journal_summarize(struct journal_summary *summary, struct dsdn_view record, struct dsdn_error *error)
{
    uint64_t serial = 0;
    if (record.bytes[0] == JOURNAL_SPACE && record.len >= SPACE_LEN && record.len <= SPACE_LEN + sizeof summary->origins) {
        serial = dsdn_load64(record.bytes + 33);
        summary->origin_cnt = (uint32_t)(record.len - SPACE_LEN) / 8;
        memcpy(summary->origins, record.bytes + SPACE_LEN, 8 * (size_t)summary->origin_cnt);
    } else if (record.bytes[0] == JOURNAL_TRANSACTION) {
        struct transaction *t;
        int rc = transaction_read(record, &t, error);
        if (rc) return rc;
        serial = t->header.serial;
        summary->transactions++;
        free(t);
    }
    if (serial > summary->serial) summary->serial = serial;
    return DSDN_OK;
}
