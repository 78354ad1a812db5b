/* follow_begin.c: a log that begins behind a state instead of at genesis, because nobody has its beginning
 * any more.  A checkpoint or an archive gives the state; that it is the network's is the word of whoever
 * names its root.  The directory is then what a follower leaves that stood there when it was closed, and is
 * opened like any other. */
#include "log/archive.h"
#include "log/hash.h"
#include "log/typed.h"
#include "statemachine/checkpoint.h"
#include "statemachine/follow/follow_internal.h"
#include "statemachine/replay.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>

bool dsdn_follow_read_trusted(const char *text, uint8_t root[32], const char **file)
{
    const char *colon = strchr(text, ':');
    *file = colon ? colon + 1 : NULL;
    return colon && colon[1] && !dsdn_typed_hex("", text, (size_t)(colon - text), root, 32, NULL);
}

/* ---- the state ---- */

static int is_archive(struct dsdn_follow *f, bool *archive, struct dsdn_error *error)
{
    uint8_t magic[8];
    int fd, rc = dsdn_io_open(f->io, f->options.trusted, O_RDONLY, 0, &fd, error);
    if (rc) return rc;
    rc = dsdn_io_read_at(f->io, fd, magic, sizeof magic, 0, f->options.trusted, error);
    f->io->close(f->io->self, fd);
    *archive = !rc && memcmp(magic, DSDN_ARCHIVE_MAGIC, sizeof magic) == 0;
    return rc;
}

static int wrong_network(struct dsdn_follow *f, struct dsdn_error *error)
{
    return dsdn_fail_at(error, DSDN_E_WRONG_GENESIS, f->options.trusted, DSDN_NO_OFFSET,
                        "the trusted state belongs to another network");
}

static int open_archive(struct dsdn_follow *f, struct dsdn_source **source, struct dsdn_error *error)
{
    int rc = dsdn_archive_open(f->io, f->options.trusted, 0, source, error);
    if (rc) return rc;
    if (!dsdn_equal32(dsdn_archive_info(*source)->genesis, f->genesis.hash))
        rc = wrong_network(f, error);
    else if ((*source)->first)
        rc =
            dsdn_fail_at(error, DSDN_E_INCOMPLETE, f->options.trusted, DSDN_NO_OFFSET,
                         "the archive begins at batch %llu, but computing a state requires one that begins at batch 0",
                         (unsigned long long)(*source)->first);
    if (rc) dsdn_source_close(*source);
    return rc;
}

/* Batches behind which the trusted state stands; 0: that of genesis. */
static int state_next(struct dsdn_follow *f, uint64_t *next, struct dsdn_error *error)
{
    struct dsdn_checkpoint_info info;
    struct dsdn_source *source;
    bool archive;
    int rc = is_archive(f, &archive, error);
    if (!rc && archive) {
        rc = open_archive(f, &source, error);
        if (rc) return rc;
        *next = source->count;
        dsdn_source_close(source);
    } else if (!rc) {
        rc = dsdn_checkpoint_info(f->io, f->options.trusted, &info, error);
        if (!rc && !dsdn_equal32(info.genesis, f->genesis.hash)) rc = wrong_network(f, error);
        if (!rc) *next = info.sequence;
    }
    return rc;
}

static int from_archive(struct dsdn_follow *f, const struct dsdn_engine_options *options,
                        struct dsdn_engine **engine, struct dsdn_error *error)
{
    struct dsdn_replay_options replay = {
        .jobs = f->options.jobs, .skip = DSDN_CHECK_EVENT_IDS | DSDN_CHECK_SIGNATURES};
    struct dsdn_replay_result result;
    struct dsdn_source *source;
    struct dsdn_roots roots;
    int rc = open_archive(f, &source, error);
    if (rc) return rc;
    rc = dsdn_engine_new(f->options.catalogue, options, engine, error);
    if (!rc) rc = dsdn_engine_genesis(*engine, f->genesis.bytes, f->genesis.len, error);
    if (!rc) rc = dsdn_source_seek(source, 0, error);
    if (!rc) rc = dsdn_replay(*engine, source, &replay, &result, error);
    dsdn_source_close(source);
    if (!rc) rc = dsdn_engine_root(*engine, f->options.jobs, &roots, error);
    if (rc || dsdn_equal32(roots.state, f->options.trusted_root)) return rc;
    char hex[65];
    dsdn_hex_encode(roots.state, 32, hex);
    return dsdn_fail_at(error, DSDN_E_ROOT, f->options.trusted, DSDN_NO_OFFSET,
                        "the state root after the archive's last batch is %s, not the trusted one", hex);
}

static int trusted_state(struct dsdn_follow *f, struct dsdn_engine **engine, struct dsdn_error *error)
{
    struct dsdn_engine_options options = dsdn_follow_engine_options(f);
    struct dsdn_checkpoint_options restore = {.engine = &options,
                                              .expect_root = f->options.trusted_root,
                                              .threads = f->options.jobs > 16 ? 16 : f->options.jobs};
    uint64_t next;
    bool archive;
    *engine = NULL;
    int rc = state_next(f, &next, error); /* another network is told before another root */
    if (!rc && !next)
        rc = dsdn_fail_at(error, DSDN_E_USAGE, f->options.trusted, DSDN_NO_OFFSET,
                          "the trusted state is the genesis state, from which every log starts anyway");
    if (!rc) rc = is_archive(f, &archive, error);
    if (!rc)
        rc = archive ? from_archive(f, &options, engine, error)
                     : dsdn_checkpoint_restore(f->options.catalogue, &restore, f->io, f->options.trusted,
                                               engine, NULL, error);
    if (!rc) return DSDN_OK;
    dsdn_engine_free(*engine);
    *engine = NULL;
    return rc;
}

/* ---- the directory ---- */

/* The state as the checkpoint that the log begins with, verified by the word of whoever named its root. */
static int adopt(struct dsdn_follow *f, struct dsdn_engine *engine, struct dsdn_error *error)
{
    struct dsdn_index *index = dsdn_store_index(f->store);
    f->engine = engine;
    int rc = dsdn_follow_checkpoint(f, error);
    f->engine = NULL;
    f->checkpoint_cnt = 0; /* found again with the others */
    return rc || !index ? rc : dsdn_index_sync(index, error);
}

/* The trusted state that the caller has restored.  Its roots are known, so comparing them costs nothing. */
static int restored_state(struct dsdn_follow *f, struct dsdn_error *error)
{
    struct dsdn_checkpoint_info info;
    struct dsdn_roots roots;
    int rc = dsdn_checkpoint_info(f->io, f->options.trusted, &info, error);
    if (!rc && !dsdn_equal32(info.genesis, f->genesis.hash)) rc = wrong_network(f, error);
    if (!rc) rc = dsdn_engine_root(f->engine, 1, &roots, error);
    if (!rc) f->checkpoint_bytes = info.bytes;
    if (rc || (dsdn_equal32(roots.state, f->options.trusted_root) && dsdn_equal32(roots.state, info.roots.state))) return rc;
    return dsdn_fail_at(error, DSDN_E_ROOT, f->options.trusted, DSDN_NO_OFFSET, "the restored state does not have the trusted root");
}

/* Checkpoints are canonical, so the file that was restored is the one that `adopt` would write.  False: it is still where it was,
 * for example on another file system, or may not be durable. */
static bool move_in(struct dsdn_follow *f, uint64_t next)
{
    char directory[FOLLOW_PATH + 64], path[FOLLOW_PATH + 64];
    const char *from = f->options.trusted;
    int fd;
    snprintf(directory, sizeof directory, "%s/checkpoints", f->dir);
    dsdn_follow_checkpoint_path(f, path, next);
    if (f->io->mkdir(f->io->self, directory, 0777) != 0 && errno != EEXIST) return false;
    if (dsdn_io_open(f->io, from, O_RDONLY, 0, &fd, NULL)) return false;
    int rc = dsdn_io_sync(f->io, fd, from, NULL);
    f->io->close(f->io->self, fd);
    if (rc || f->io->rename(f->io->self, from, path) != 0 || dsdn_io_sync_parent(f->io, path, NULL)) return false;
    f->first = next;
    dsdn_follow_vouch_first(f);
    return true;
}

int dsdn_follow_begin(struct dsdn_follow *f, const struct dsdn_store_options *options,
                      struct dsdn_store_report *report, struct dsdn_error *error)
{
    struct dsdn_engine *engine = f->engine;
    bool restored = engine != NULL;
    int rc = restored ? restored_state(f, error) : trusted_state(f, &engine, error);
    if (rc) return rc;
    const struct dsdn_sys_row_head *head = dsdn_head(dsdn_engine_state(engine));
    struct dsdn_store_start begin = {.sequence = head->sequence, .event = head->event_count};
    memcpy(begin.prev, head->batch_hash, 32);
    rc = dsdn_store_create(f->dir, options, (struct dsdn_view){f->genesis.bytes, f->genesis.len},
                           f->genesis.hash, &begin, error);
    if (!rc) rc = dsdn_store_open(f->dir, options, &f->store, report, error);
    if (!rc && !(restored && move_in(f, head->sequence))) rc = adopt(f, engine, error);
    f->engine = engine;
    return rc;
}

/* Takes away a log without a batch, so that another one can begin in its place. */
static int clear_empty(struct dsdn_follow *f, uint64_t first, struct dsdn_error *error)
{
    char path[FOLLOW_PATH + 64];
    dsdn_store_close(f->store);
    f->store = NULL;
    for (int i = 0; i < 3; i++) {
        int len = snprintf(path, sizeof path, "%s/%s", f->dir,
                           i == 0   ? "follow"
                           : i == 1 ? "durable"
                                    : "segments/");
        if (i == 2) snprintf(path + len, sizeof path - (size_t)len, "%012llu.seg", (unsigned long long)first);
        if (f->io->unlink(f->io->self, path) != 0 && errno != ENOENT)
            return dsdn_fail_errno(error, errno, "cannot remove %.200s", path);
    }
    return DSDN_OK;
}

int dsdn_follow_begun(struct dsdn_follow *f, bool *anew, struct dsdn_error *error)
{
    struct dsdn_store_info info;
    struct dsdn_checkpoint_row row;
    struct dsdn_engine *engine;
    struct dsdn_index *index = dsdn_store_index(f->store);
    uint64_t next = 0;
    dsdn_store_info(f->store, &info);
    bool empty = info.next_sequence == info.first_sequence;
    int rc = state_next(f, &next, error);
    bool stays = f->options.advance && info.first_sequence; /* it may have switched to a newer state since */
    *anew = !rc && empty && next != info.first_sequence && !stays;
    if (*anew) return clear_empty(f, info.first_sequence, error);
    if (rc && empty && !stays) return rc;
    f->outdated = !rc && f->options.advance && next > info.next_sequence;
    if (f->outdated) return DSDN_OK;
    /* The option may stay where it is when the file is gone: the log does not need it any more. */
    if (!rc && next > info.next_sequence)
        return dsdn_fail_at(error, DSDN_E_USAGE, f->dir, DSDN_NO_OFFSET,
                            "this log ends before batch %llu, and the trusted state is after batch %llu; to start from "
                            "that state, move this directory away",
                            (unsigned long long)info.next_sequence, (unsigned long long)next - 1);
    bool known = !info.first_sequence || !index || (stays && next != info.first_sequence) ||
                 (!dsdn_index_checkpoint_at_or_below(index, info.first_sequence - 1, &row, NULL) &&
                  row.sequence == info.first_sequence - 1 && row.verified);
    if (known) return DSDN_OK;
    rc = trusted_state(f, &engine, error);
    if (rc) return rc;
    if (dsdn_head(dsdn_engine_state(engine))->sequence == info.first_sequence) rc = adopt(f, engine, error);
    dsdn_engine_free(engine);
    return rc;
}
