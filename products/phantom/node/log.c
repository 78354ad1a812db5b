#include "products/phantom/node/log.h"

#include "log/trim.h"
#include "products/phantom/node/home.h"
#include "products/phantom/rules/catalogue.h"

#include <errno.h>
#include <inttypes.h>
#include <sodium.h>
#include <stdio.h>
#include <unistd.h>

static const char draft_name[] = "draft";

static const char *checkpoint_path(const char *dir, const char *name, char path[PATH_MAX])
{
    (void)snprintf(path, PATH_MAX, "%.3900s/checkpoints/%.128s", dir, name);
    return path;
}

const char *phantom_log_checkpoint_path(const char *dir, uint64_t batches, char path[PATH_MAX])
{
    char name[40];
    (void)snprintf(name, sizeof name, "%012" PRIu64 ".checkpoint", batches - 1);
    return checkpoint_path(dir, name, path);
}

static struct dsdn_checkpoint_row row_of(const struct dsdn_checkpoint_info *info)
{
    struct dsdn_checkpoint_row row = {.sequence = info->sequence - 1, .bytes = info->bytes, .verified = true};
    (void)snprintf(row.name, sizeof row.name, "%012" PRIu64 ".checkpoint", row.sequence);
    memcpy(row.root, info->roots.state, 32);
    memcpy(row.sha256, info->file_hash, 32);
    return row;
}

static int move_checkpoint(const char *from, const char *dir, uint64_t batches, struct dsdn_error *error)
{
    char path[PATH_MAX];
    if (rename(from, phantom_log_checkpoint_path(dir, batches, path)) != 0) return dsdn_fail_errno(error, errno, "cannot create %.200s", path);
    return dsdn_io_sync_parent(&dsdn_io_system, path, error);
}

bool phantom_log_exists(const char *dir)
{
    return phantom_home_has(dir, "durable");
}

int phantom_log_verify_checkpoint(const char *path, const uint8_t root[32], struct dsdn_checkpoint_info *info, struct dsdn_error *error)
{
    struct dsdn_engine_options engine_options = {0};
    const struct dsdn_checkpoint_options options = {.engine = &engine_options, .expect_root = root};
    struct dsdn_engine *engine = NULL;
    randombytes_buf(&engine_options.hash_seed, sizeof engine_options.hash_seed);
    int rc = dsdn_checkpoint_restore(&phantom_catalogue, &options, &dsdn_io_system, path, &engine, info, error);
    dsdn_engine_free(engine);
    return rc;
}

int phantom_log_create_from(const char *dir, const struct dsdn_genesis *genesis, const char *checkpoint, const struct dsdn_checkpoint_info *info,
                            struct dsdn_error *error)
{
    struct dsdn_store_start start = {.sequence = info->sequence, .event = info->event_count};
    char path[PATH_MAX];
    memcpy(start.prev, info->batch_hash, 32);
    int rc = phantom_home_mkdir(checkpoint_path(dir, "", path), error);
    if (!rc) dsdn_store_remove_below(&dsdn_io_system, path, ".checkpoint", UINT64_MAX); /* those of an interrupted attempt */
    if (!rc) rc = move_checkpoint(checkpoint, dir, info->sequence, error);
    return rc ? rc : dsdn_store_create(dir, NULL, (struct dsdn_view){genesis->bytes, genesis->len}, genesis->hash, &start, error);
}

static void read_ends(struct phantom_log *log)
{
    struct dsdn_store_info info;
    dsdn_store_info(log->store, &info);
    log->first = info.first_sequence;
    log->next = info.next_sequence;
    log->durable = info.durable_next;
}

int phantom_log_open(struct phantom_log *log, const char *dir, const struct dsdn_genesis *genesis, struct dsdn_error *error)
{
    const struct dsdn_store_options options = {.write = true, .genesis_hash = genesis->hash};
    char path[PATH_MAX];
    (void)snprintf(log->dir, sizeof log->dir, "%s", dir);
    int rc = dsdn_store_create(dir, &options, (struct dsdn_view){genesis->bytes, genesis->len}, genesis->hash, NULL, error);
    if (!rc || rc == DSDN_E_EXISTS) rc = dsdn_store_open(dir, &options, &log->store, NULL, error);
    if (!rc) rc = dsdn_store_sync(log->store, error);
    if (rc) return rc;
    read_ends(log);
    (void)unlink(phantom_home_path(dir, "download", path));
    return phantom_home_mkdir(checkpoint_path(dir, "", path), error);
}

void phantom_log_close(struct phantom_log *log)
{
    dsdn_engine_free(log->engine);
    if (log->store) dsdn_store_close(log->store);
    dsdn_buffer_free(&log->buffer);
}

/* The index does not know this checkpoint yet, or was rebuilt. */
static int restore_first(struct phantom_log *log, const struct dsdn_catalogue *catalogue, const struct dsdn_checkpoint_options *options,
                         struct dsdn_error *error)
{
    struct dsdn_index *index = dsdn_store_index(log->store);
    struct dsdn_checkpoint_info info;
    char path[PATH_MAX];
    int rc = dsdn_checkpoint_restore(catalogue, options, &dsdn_io_system, phantom_log_checkpoint_path(log->dir, log->first, path), &log->engine,
                                     &info, error);
    log->checkpointed = log->first;
    if (rc || !index) return rc;
    const struct dsdn_checkpoint_row row = row_of(&info);
    rc = dsdn_index_put_checkpoint(index, &row, error);
    return rc ? rc : dsdn_index_sync(index, error);
}

int phantom_log_restore(struct phantom_log *log, const struct dsdn_catalogue *catalogue, struct dsdn_error *error)
{
    struct dsdn_engine_options engine = {0};
    const struct dsdn_checkpoint_options options = {.engine = &engine, .skip_verify = true};
    struct dsdn_checkpoint_info info;
    char path[DSDN_CHECKPOINT_PATH];
    randombytes_buf(&engine.hash_seed, sizeof engine.hash_seed);
    if (!dsdn_checkpoint_nearest(catalogue, &options, log->store, log->dir, log->next, &log->engine, &info, path)) {
        log->checkpointed = info.sequence;
        return DSDN_OK;
    }
    if (log->first) return restore_first(log, catalogue, &options, error);
    struct dsdn_view genesis = dsdn_store_genesis(log->store);
    int rc = dsdn_engine_new(catalogue, &engine, &log->engine, error);
    return rc ? rc : dsdn_engine_genesis(log->engine, genesis.bytes, genesis.len, error);
}

int phantom_log_replay(struct phantom_log *log, const struct dsdn_replay_options *options, struct dsdn_error *error)
{
    struct dsdn_source *source = NULL;
    struct dsdn_replay_result result;
    if (log->checkpointed == log->next) return DSDN_OK;
    int rc = dsdn_store_source(log->store, &source, error);
    if (!rc) rc = dsdn_source_seek(source, log->checkpointed, error);
    if (!rc) rc = dsdn_replay(log->engine, source, options, &result, error);
    dsdn_source_close(source);
    return rc;
}

int phantom_log_append(struct phantom_log *log, struct dsdn_view batch, struct dsdn_view certificate, struct dsdn_error *error)
{
    struct dsdn_batch b;
    uint32_t events = 0;
    int rc = dsdn_batch_decode(batch.bytes, batch.len, &b, error);
    if (rc) return rc;
    for (const uint8_t *p = b.body, *end = p + b.header.body_len; p < end;) {
        struct dsdn_bundle bundle;
        if ((rc = dsdn_bundle_next(b.bytes, &p, end, &bundle, error))) return rc;
        events += bundle.event_count;
    }
    rc = dsdn_store_append_certified(log->store, certificate, batch.bytes, batch.len, b.header.sequence, b.hash, events,
                                     DSDN_RECORD_SIGNATURES_CHECKED, error);
    if (!rc) log->next++;
    return rc;
}

int phantom_log_sync(struct phantom_log *log, struct dsdn_error *error)
{
    int rc = log->durable < log->next ? dsdn_store_sync(log->store, error) : DSDN_OK;
    if (!rc) log->durable = log->next;
    return rc;
}

int phantom_log_read(struct phantom_log *log, uint64_t sequence, struct dsdn_record *record, struct dsdn_error *error)
{
    return dsdn_store_read(log->store, sequence, &log->buffer, record, error);
}

int phantom_log_draft_checkpoint(struct phantom_log *log, uint64_t every, struct dsdn_error *error)
{
    struct dsdn_checkpoint_info info;
    char path[PATH_MAX];
    if (log->has_draft || dsdn_head(dsdn_engine_state(log->engine))->sequence / every <= log->checkpointed / every) return DSDN_OK;
    int rc = dsdn_checkpoint_write(log->engine, dsdn_store_genesis(log->store), 1, &dsdn_io_system, checkpoint_path(log->dir, draft_name, path),
                                   &info, error);
    if (rc) return rc;
    log->checkpointed = info.sequence;
    log->has_draft = true;
    log->draft = row_of(&info);
    return DSDN_OK;
}

int phantom_log_publish_checkpoint(struct phantom_log *log, struct dsdn_error *error)
{
    char path[PATH_MAX];
    if (!log->has_draft || log->durable < log->checkpointed) return DSDN_OK;
    struct dsdn_index *index = dsdn_store_index(log->store);
    struct dsdn_checkpoint_row row = log->draft;
    log->has_draft = false;
    if (!index) return DSDN_OK; /* without it no checkpoint is found again */
    int rc = move_checkpoint(checkpoint_path(log->dir, draft_name, path), log->dir, log->checkpointed, error);
    if (!rc) rc = dsdn_index_put_checkpoint(index, &row, error);
    for (size_t newer = 1; !rc && row.sequence && !dsdn_index_checkpoint_at_or_below(index, row.sequence - 1, &row, NULL); newer++) {
        if (newer < PHANTOM_CHECKPOINTS_KEPT || row.sequence + 1 == log->first || strchr(row.name, '/')) continue;
        rc = dsdn_index_remove_checkpoint(index, row.sequence, error);
        (void)unlink(checkpoint_path(log->dir, row.name, path));
    }
    return rc ? rc : dsdn_index_sync(index, error);
}
