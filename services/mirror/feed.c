#include "services/mirror/feed.h"

#include "log/archive.h"
#include "log/batch.h"
#include "statemachine/checkpoint.h"
#include "views/catalogues.h"
#include "views/modules/saved_state.h"

#include <errno.h>
#include <sys/random.h>
#include <sys/stat.h>

enum { JOBS = 2 };

static int open_source(struct feed *f, struct dsdn_error *error)
{
    struct stat st;
    if (!f->store && stat(f->path, &st) != 0) {
        int rc = dsdn_fail_errno(error, errno, "cannot open the log");
        return dsdn_error_at(error, f->path, DSDN_NO_OFFSET), rc;
    }
    if (!f->store && !S_ISDIR(st.st_mode))
        return dsdn_archive_open(&dsdn_io_system, f->path, 0, &f->source, error);
    struct dsdn_store_options options = {.no_index = f->other != NULL};
    int rc = f->store ? DSDN_OK : dsdn_store_open(f->path, &options, &f->own, NULL, error);
    if (f->own) f->store = f->own;
    return rc ? rc : dsdn_store_source(f->store, &f->source, error);
}

int feed_open(struct feed *f, const char *path, struct dsdn_store *store,
              const volatile sig_atomic_t *stopped, struct dsdn_error *error)
{
    f->engine = NULL;
    return feed_reopen(f, path, store, NULL, stopped, error);
}

int feed_reopen(struct feed *f, const char *path, struct dsdn_store *store, const struct feed *other,
                const volatile sig_atomic_t *stopped, struct dsdn_error *error)
{
    *f = (struct feed){.path = path, .store = store, .stopped = stopped, .other = other, .engine = f->engine};
    int rc = open_source(f, error);
    return rc ? rc
              : dsdn_genesis_decode(&f->genesis, f->source->genesis.bytes, f->source->genesis.len, error);
}

void feed_suspend(struct feed *f)
{
    dsdn_genesis_free(&f->genesis);
    dsdn_source_close(f->source);
    if (f->own) dsdn_store_close(f->own);
    *f = (struct feed){.engine = f->engine};
}

void feed_close(struct feed *f)
{
    dsdn_engine_free(f->engine);
    f->engine = NULL;
    feed_suspend(f);
}

void feed_span(const struct feed *f, uint64_t *first, uint64_t *end)
{
    *first = f->source->first;
    *end = f->source->first + f->source->count;
}

/* A batch names its predecessor: the first one of a log that does not begin at genesis, too. */
int feed_hash(struct feed *f, uint64_t next, uint8_t hash[32], struct dsdn_error *error)
{
    struct dsdn_buffer buffer = {NULL, 0, 0};
    struct dsdn_record record;
    struct dsdn_header header;
    uint64_t first, end;
    feed_span(f, &first, &end);
    if (!next) {
        memcpy(hash, f->genesis.hash, 32);
        return DSDN_OK;
    }
    if (next > end || next < first || first == end)
        return dsdn_fail(error, DSDN_E_NOT_FOUND, "the log does not hold batch %llu",
                         (unsigned long long)(next - 1));
    int rc = dsdn_source_seek(f->source, next == first ? next : next - 1, error);
    if (!rc) rc = dsdn_source_next(f->source, &buffer, &record, error);
    if (!rc) rc = dsdn_header_decode(record.batch, record.len, &header, error);
    if (!rc && next == first)
        memcpy(hash, header.prev, 32);
    else if (!rc)
        dsdn_batch_hash(record.batch, hash);
    dsdn_buffer_free(&buffer);
    return rc;
}

static int replay(struct feed *f, const struct dsdn_replay_options *options, struct dsdn_error *error)
{
    struct dsdn_replay_result result;
    uint64_t next = dsdn_head(dsdn_engine_state(f->engine))->sequence;
    if (!f->store && next >= f->source->first + f->source->count)
        return DSDN_OK; /* an archive does not grow */
    int rc = dsdn_source_seek(f->source, next, error);
    return rc ? rc : dsdn_replay(f->engine, f->source, options, &result, error);
}

int feed_seek(struct feed *f, uint64_t next, struct dsdn_error *error)
{
    struct dsdn_engine_options engine = {.changes = true};
    struct dsdn_checkpoint_options restore = {.engine = &engine, .threads = JOBS};
    struct dsdn_checkpoint_info info;
    char path[DSDN_CHECKPOINT_PATH];
    if (getrandom(&engine.hash_seed, sizeof engine.hash_seed, 0) != (ssize_t)sizeof engine.hash_seed)
        return dsdn_fail_errno(error, errno, "random bytes");
    dsdn_engine_free(f->engine);
    f->engine = NULL;
    const struct dsdn_catalogue *catalogue = f->catalogue ? f->catalogue : catalogue_of_genesis(&f->genesis);
    struct dsdn_store *indexed = f->other ? f->other->store : f->store, *opened = NULL;
    if (f->store && !indexed && !dsdn_store_open(f->path, NULL, &opened, NULL, NULL)) indexed = opened;
    int rc = saved_state_nearest(catalogue, &restore, indexed, f->path, next, &f->engine, &info, path);
    if (opened) dsdn_store_close(opened);
    if (rc == DSDN_E_NO_SPACE) return dsdn_fail(error, rc, "no room for a checkpoint's state in the state directory");
    if (rc && f->source->first)
        return dsdn_fail_at(error, DSDN_E_INCOMPLETE, f->path, DSDN_NO_OFFSET,
                            "the log begins at batch %llu, and the preceding state is not available",
                            (unsigned long long)f->source->first);
    if (rc) {
        rc = dsdn_engine_new(catalogue, &engine, &f->engine, error);
        if (!rc) rc = dsdn_engine_genesis(f->engine, f->genesis.bytes, f->genesis.len, error);
    }
    struct dsdn_replay_options options = {.jobs = JOBS, .skip = DSDN_CHECK_ALL, .has_end = true, .end = next, .interrupted = f->stopped};
    return rc || dsdn_head(dsdn_engine_state(f->engine))->sequence == next ? rc : replay(f, &options, error);
}

int feed_reach(struct feed *f, uint64_t next, struct dsdn_error *error)
{
    uint8_t hash[32];
    const struct dsdn_sys_row_head *head = f->engine ? dsdn_head(dsdn_engine_state(f->engine)) : NULL;
    if (!head || !head->sequence || head->sequence > next || feed_hash(f, head->sequence, hash, NULL) ||
        !dsdn_equal32(hash, head->batch_hash))
        return feed_seek(f, next, error);
    return head->sequence == next ? DSDN_OK : feed_apply(f, next, NULL, NULL, error);
}

int feed_apply(struct feed *f, uint64_t end,
               int (*applied)(void *self, const struct dsdn_engine *e, const struct dsdn_prepared *p,
                            const struct dsdn_record *record, struct dsdn_error *error),
             void *self, struct dsdn_error *error)
{
    struct dsdn_replay_options options = {
        .jobs = JOBS, .skip = DSDN_CHECK_ALL, .has_end = true, .end = end, .interrupted = f->stopped, .applied = applied, .self = self};
    return replay(f, &options, error);
}
