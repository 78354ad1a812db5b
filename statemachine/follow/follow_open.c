/* follow_open.c: what of a follower is durable, and how it comes back: log directory, checkpoints, and the
 * settled point in DIR/follow: 0 magic "DSDNFOL1"   8 genesis[32]   40 start u64   48 next u64   56 hash[32]
 * 88 eff u64 96 origin_height u64  104 origin_lag_max u64  112 fork_window u64  120 CRC32C u32 over bytes [0,
 * 120) */
#include "log/hash.h"
#include "log/small_file.h"
#include "log/trim.h"
#include "statemachine/checkpoint.h"
#include "statemachine/follow/follow_internal.h"
#include "statemachine/replay.h"
#include "statemachine/settled.h"

#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

enum { RECORD_LEN = 120 }; /* of DIR/follow */

static const struct dsdn_small_file record_file = {
    .what = "the record of the last final batch",
    .remedy = "remove it to have all heights read again",
    .magic = "DSDNFOL1",
    .len = RECORD_LEN};

/* ---- paths ---- */

static void path_of(const struct dsdn_follow *f, char out[FOLLOW_PATH + 64], const char *name)
{
    snprintf(out, FOLLOW_PATH + 64, "%s/%s", f->dir, name);
}

/* A checkpoint is named after the batch whose state it is, like those that `dsdn-replay checkpoint import`
 * adopts. */
static void checkpoint_name(char out[32], uint64_t next)
{
    snprintf(out, 32, "%012llu.checkpoint", (unsigned long long)(next - 1));
}

void dsdn_follow_checkpoint_path(const struct dsdn_follow *f, char out[FOLLOW_PATH + 64], uint64_t next)
{
    char name[32];
    checkpoint_name(name, next);
    snprintf(out, FOLLOW_PATH + 64, "%s/checkpoints/%s", f->dir, name);
}

/* ---- the settled point ---- */

int dsdn_settled_write(const struct dsdn_io *io, const char *dir, const uint8_t genesis[32], uint64_t start,
                       const struct dsdn_fork_root *root, struct dsdn_error *error)
{
    uint8_t bytes[RECORD_LEN];
    char path[FOLLOW_PATH + 64];
    memcpy(bytes, record_file.magic, 8);
    memcpy(bytes + 8, genesis, 32);
    dsdn_store64(bytes + 40, start);
    dsdn_store64(bytes + 48, root->next);
    memcpy(bytes + 56, root->hash, 32);
    dsdn_store64(bytes + 88, root->eff);
    dsdn_store64(bytes + 96, root->origin_height);
    dsdn_store64(bytes + 104, root->limits.origin_lag_max);
    dsdn_store64(bytes + 112, root->limits.fork_window);
    (void)snprintf(path, sizeof path, "%s/follow", dir);
    return dsdn_small_file_write(io, &record_file, path, bytes, sizeof bytes, error);
}

int dsdn_follow_record(struct dsdn_follow *f, struct dsdn_error *error)
{
    struct dsdn_fork_root root;
    if (!f->primary) return DSDN_OK;
    dsdn_sequencer_root(f->s, &root);
    if (root.next == f->recorded.next && dsdn_equal32(root.hash, f->recorded.hash)) return DSDN_OK;
    int rc = dsdn_settled_write(f->io, f->dir, f->genesis.hash, f->start, &root, error);
    if (!rc) f->recorded = root;
    return rc;
}

int dsdn_settled_read(const char *dir, uint64_t *next, struct dsdn_error *error)
{
    char path[FOLLOW_PATH + 64];
    uint8_t bytes[RECORD_LEN];
    snprintf(path, sizeof path, "%s/follow", dir);
    const int rc = dsdn_small_file_read_into(&dsdn_io_system, &record_file, path, bytes, error);
    *next = rc ? 0 : dsdn_load64(bytes + 48);
    return rc == DSDN_E_NOT_FOUND ? DSDN_OK : rc;
}

/* NOT_FOUND when there is none; CHECKSUM when it is damaged. */
static int record_read(struct dsdn_follow *f, struct dsdn_error *error)
{
    char path[FOLLOW_PATH + 64];
    uint8_t bytes[RECORD_LEN];
    path_of(f, path, "follow");
    const int rc = dsdn_small_file_read_into(f->io, &record_file, path, bytes, error);
    if (rc) return rc;
    if (!dsdn_equal32(bytes + 8, f->genesis.hash))
        return dsdn_fail_at(error, DSDN_E_WRONG_GENESIS, path, 8, "the record of the last final batch belongs to a different network");
    f->start = dsdn_load64(bytes + 40);
    f->root = (struct dsdn_fork_root){
        .next = dsdn_load64(bytes + 48),
        .eff = dsdn_load64(bytes + 88),
        .origin_height = dsdn_load64(bytes + 96),
        .limits = {.origin_lag_max = dsdn_load64(bytes + 104), .fork_window = dsdn_load64(bytes + 112)}};
    memcpy(f->root.hash, bytes + 56, 32);
    return DSDN_OK;
}

/* ---- checkpoints ---- */

bool dsdn_follow_has_checkpoint(const struct dsdn_follow *f, uint64_t next)
{
    for (size_t i = 0; i < f->checkpoint_cnt; i++)
        if (f->checkpoints[i].next == next) return true;
    return false;
}

void dsdn_follow_checkpoint_delete(struct dsdn_follow *f, uint64_t next)
{
    char path[FOLLOW_PATH + 64];
    struct dsdn_index *index = dsdn_store_index(f->store);
    dsdn_follow_checkpoint_path(f, path, next);
    f->io->unlink(f->io->self, path); /* one that stays costs room, nothing else */
    if (index) dsdn_index_remove_checkpoint(index, next - 1, NULL);
}

void dsdn_follow_checkpoint_forget(struct dsdn_follow *f, size_t at)
{
    dsdn_follow_checkpoint_delete(f, f->checkpoints[at].next);
    f->checkpoint_cnt--;
    memmove(f->checkpoints + at, f->checkpoints + at + 1, (f->checkpoint_cnt - at) * sizeof *f->checkpoints);
}

void dsdn_follow_checkpoints_cut(struct dsdn_follow *f, uint64_t next)
{
    while (f->checkpoint_cnt && f->checkpoints[f->checkpoint_cnt - 1].next > next)
        dsdn_follow_checkpoint_forget(f, f->checkpoint_cnt - 1);
    while (f->behind.skipped_cnt && f->behind.skipped[f->behind.skipped_cnt - 1].next > next) f->behind.skipped_cnt--;
}

void dsdn_follow_checkpoints_prune(struct dsdn_follow *f)
{
    size_t settled = 0, kept = f->first && f->checkpoint_cnt && f->checkpoints[0].next == f->first;
    while (settled < f->checkpoint_cnt && f->checkpoints[settled].next <= f->root.next) settled++;
    while (settled > FOLLOW_CHECKPOINTS + kept) {
        if (f->checkpoints[kept].cut_point || dsdn_follow_precedes_skipped(f, kept)) {
            kept++;
        } else {
            dsdn_follow_checkpoint_forget(f, kept);
            settled--;
        }
    }
}

/* Without its row in the index a file is not trusted after a restart. */
static void checkpoint_vouch(struct dsdn_follow *f, const struct dsdn_checkpoint_info *info)
{
    struct dsdn_index *index = dsdn_store_index(f->store);
    struct dsdn_checkpoint_row row = {.sequence = info->sequence - 1, .bytes = info->bytes, .verified = true};
    memcpy(row.root, info->roots.state, 32);
    memcpy(row.sha256, info->file_hash, 32);
    checkpoint_name(row.name, info->sequence);
    if (index) dsdn_index_put_checkpoint(index, &row, NULL);
}

int dsdn_follow_checkpoint(struct dsdn_follow *f, struct dsdn_error *error)
{
    f->behind.has_rolled_back = false;
    return dsdn_follow_checkpoint_of(f, f->engine, error);
}

struct writing {
    const struct dsdn_follow *f;
    struct dsdn_engine *engine;
    const char *path;
    struct dsdn_checkpoint_info *info;
    struct dsdn_error *error;
    int rc;
};

static void write_checkpoint(void *writing)
{
    struct writing *w = writing;
    const struct dsdn_view genesis = {w->f->genesis.bytes, w->f->genesis.len};
    w->rc = dsdn_checkpoint_write(w->engine, genesis, w->f->options.jobs, w->f->io, w->path, w->info, w->error);
}

int dsdn_follow_checkpoint_of(struct dsdn_follow *f, struct dsdn_engine *engine, struct dsdn_error *error)
{
    const struct dsdn_sys_row_head *head = dsdn_head(dsdn_engine_state(engine));
    struct dsdn_checkpoint_info info;
    char path[FOLLOW_PATH + 64];
    path_of(f, path, "checkpoints");
    if (f->io->mkdir(f->io->self, path, 0777) != 0 && errno != EEXIST)
        return dsdn_fail_errno(error, errno, "cannot create %.200s", path);
    dsdn_follow_checkpoint_path(f, path, head->sequence);
    int rc = dsdn_follow_room(&f->checkpoints, &f->checkpoint_cap, f->checkpoint_cnt, sizeof *f->checkpoints,
                              error);
    if (rc) return rc;
    struct writing writing = {f, engine, path, &info, error, DSDN_OK};
    if (f->owner)
        f->owner->hand_over(f->owner_self, write_checkpoint, &writing);
    else
        write_checkpoint(&writing);
    if (writing.rc) return writing.rc;
    struct follow_checkpoint *made = &f->checkpoints[f->checkpoint_cnt++];
    for (; made > f->checkpoints && made[-1].next > head->sequence; made--) *made = made[-1];
    *made = (struct follow_checkpoint){.next = head->sequence};
    memcpy(made->hash, head->batch_hash, 32);
    memcpy(made->root, info.roots.state, 32);
    f->checkpoint_bytes = info.bytes;
    f->grown_bytes = 0;
    checkpoint_vouch(f, &info);
    return DSDN_OK;
}

bool dsdn_follow_attestable(const struct dsdn_follow *f, uint64_t *sequence, uint8_t root[32])
{
    uint64_t every = (uint64_t)DSDN_SETTING(dsdn_engine_state(f->engine), attest_every);
    const struct follow_root *skipped = dsdn_follow_settled_skipped(f);
    for (size_t i = f->checkpoint_cnt; i-- > 0 && (!skipped || f->checkpoints[i].next > skipped->next);) {
        const struct follow_checkpoint *c = &f->checkpoints[i];
        if (c->next > f->root.next || c->next < 2 || (c->next - 1) % every || dsdn_zero32(c->root)) continue;
        *sequence = c->next - 1;
        memcpy(root, c->root, 32);
        return true;
    }
    if (!skipped || (skipped->next - 1) % every) return false;
    *sequence = skipped->next - 1;
    memcpy(root, skipped->root, 32);
    return true;
}

static int by_next(const void *a, const void *b)
{
    const struct follow_checkpoint *x = a, *y = b;
    return x->next < y->next ? -1 : x->next > y->next;
}

/* The hash of the batch behind which a checkpoint stands, as the log has it.  The one that the log begins
 * with speaks for itself: its successor must name the same. */
static int checkpoint_hash(struct dsdn_follow *f, struct follow_checkpoint *c)
{
    struct dsdn_position position;
    struct dsdn_checkpoint_info info;
    char path[FOLLOW_PATH + 64];
    int rc;
    if (f->first && c->next == f->first) {
        dsdn_follow_checkpoint_path(f, path, c->next);
        rc = dsdn_checkpoint_info(f->io, path, &info, NULL);
        if (!rc) memcpy(c->hash, info.batch_hash, 32);
        return rc;
    }
    rc = dsdn_store_position(f->store, c->next - 1, &position, NULL);
    if (!rc) memcpy(c->hash, position.hash, 32);
    return rc;
}

/* The index can be lost, and nobody is there to name the root of an automatic switch again.  The file was verified before
 * the log was made, and every restore checks its rows against its root. */
void dsdn_follow_vouch_first(struct dsdn_follow *f)
{
    struct dsdn_checkpoint_info info;
    char path[FOLLOW_PATH + 64];
    dsdn_follow_checkpoint_path(f, path, f->first);
    if (!dsdn_checkpoint_info(f->io, path, &info, NULL) && info.sequence == f->first) checkpoint_vouch(f, &info);
}

/* The files in DIR/checkpoints whose state is this log's and not beyond the settled or the restart point: their row in the
 * index says that this installation computed them, or nobody keeps an index here. */
static int checkpoints_find(struct dsdn_follow *f, struct dsdn_error *error)
{
    char path[FOLLOW_PATH + 64], name[32];
    path_of(f, path, "checkpoints");
    DIR *dir = opendir(path);
    int rc = DSDN_OK;
    if (!dir) return errno == ENOENT ? DSDN_OK : dsdn_fail_errno(error, errno, "cannot read %.200s", path);
    for (const struct dirent *entry; !rc && (entry = readdir(dir));) {
        struct follow_checkpoint found = {.next = strtoull(entry->d_name, NULL, 10) + 1};
        struct dsdn_checkpoint_row row;
        struct dsdn_index *index = dsdn_store_index(f->store);
        checkpoint_name(name, found.next);
        if (strcmp(name, entry->d_name) != 0 || (found.next > f->root.next && found.next > f->restart_point)) continue;
        bool own = index ? !dsdn_index_checkpoint_at_or_below(index, found.next - 1, &row, NULL) &&
                               row.sequence == found.next - 1 && row.verified
                         : f->options.no_index;
        if (!own || checkpoint_hash(f, &found)) continue;
        if (index) memcpy(found.root, row.root, 32);
        rc = dsdn_follow_room(&f->checkpoints, &f->checkpoint_cap, f->checkpoint_cnt, sizeof found, error);
        if (!rc) f->checkpoints[f->checkpoint_cnt++] = found;
    }
    closedir(dir);
    if (f->checkpoint_cnt) qsort(f->checkpoints, f->checkpoint_cnt, sizeof *f->checkpoints, by_next);
    return rc;
}

/* ---- a state of the log ---- */

struct dsdn_engine_options dsdn_follow_engine_options(const struct dsdn_follow *f)
{
    return (struct dsdn_engine_options){
        .hash_seed = f->options.hash_seed, .fingerprint = f->options.fingerprint, .changes = f->options.changes};
}

int dsdn_follow_restore(struct dsdn_follow *f, const struct follow_checkpoint *c,
                        struct dsdn_engine **engine, struct dsdn_error *error)
{
    struct dsdn_engine_options options = dsdn_follow_engine_options(f);
    /* The checkpoint that a log starts from came from elsewhere, and dsdn_follow_vouch_first relies on its full check. */
    bool by_checksum = f->options.short_lived && c->next != f->first && !dsdn_zero32(c->root);
    struct dsdn_checkpoint_options restore = {
        .engine = &options, .expect_root = by_checksum ? c->root : NULL, .skip_verify = by_checksum, .threads = f->options.jobs};
    struct dsdn_checkpoint_info info;
    char path[FOLLOW_PATH + 64];
    dsdn_follow_checkpoint_path(f, path, c->next);
    if (restore.threads > 16) restore.threads = 16;
    int rc = dsdn_checkpoint_restore(f->options.catalogue, &restore, f->io, path, engine, &info, error);
    if (rc) return rc;
    if (info.sequence == c->next && dsdn_equal32(info.genesis, f->genesis.hash) &&
        dsdn_equal32(info.batch_hash, c->hash)) {
        if (!f->checkpoint_bytes) f->checkpoint_bytes = info.bytes;
        return DSDN_OK;
    }
    dsdn_engine_free(*engine);
    *engine = NULL;
    return dsdn_fail_at(error, DSDN_E_CHAIN, path, DSDN_NO_OFFSET, "the checkpoint does not belong to this log");
}

static int from_genesis(struct dsdn_follow *f, struct dsdn_engine **engine, struct dsdn_error *error)
{
    struct dsdn_engine_options options = dsdn_follow_engine_options(f);
    if (f->first)
        return dsdn_fail_at(
            error, DSDN_E_INCOMPLETE, f->dir, DSDN_NO_OFFSET,
            "the log begins at batch %llu, and its starting checkpoint is missing or unverified; specify the trusted state again",
            (unsigned long long)f->first);
    int rc = dsdn_engine_new(f->options.catalogue, &options, engine, error);
    if (!rc) rc = dsdn_engine_genesis(*engine, f->genesis.bytes, f->genesis.len, error);
    return rc;
}

static int tell_replayed(void *self, const struct dsdn_engine *e, const struct dsdn_prepared *p, const struct dsdn_record *record,
                         struct dsdn_error *error)
{
    const struct dsdn_follow *f = self;
    (void)e, (void)p, (void)record, (void)error;
    f->behind.on_replay();
    return DSDN_OK;
}

static int replay_to(struct dsdn_follow *f, struct dsdn_engine *e, uint64_t next, bool opening,
                     struct dsdn_error *error)
{
    bool recheck = opening && f->options.recheck;
    struct dsdn_replay_options options = {.jobs = f->options.jobs,
                                          .skip = recheck ? DSDN_CHECK_EVENT_IDS : DSDN_CHECK_ALL,
                                          .trust_checked = !recheck,
                                          .applied = f->behind.on_replay ? tell_replayed : NULL,
                                          .self = f,
                                          .has_end = true, .end = next};
    struct dsdn_replay_result result;
    if (dsdn_head(dsdn_engine_state(e))->sequence == next) return DSDN_OK;
    int rc = dsdn_follow_replay(f, e, options, &result, error);
    if (!rc && opening) f->grown_bytes += result.bytes; /* or frequent restarts would put off every large checkpoint */
    if (!rc && dsdn_head(dsdn_engine_state(e))->sequence != next)
        rc = dsdn_fail_at(error, DSDN_E_CHAIN, f->dir, DSDN_NO_OFFSET, "the log ends before batch %llu",
                          (unsigned long long)next);
    return rc;
}

/* A run that was stopped while far behind may have skipped the newest declared root that is settled, and its
 * declarations may be still to come.  So an opening that replays past it writes that checkpoint.  A failure costs only that. */
static int replay_past_declared(struct dsdn_follow *f, struct dsdn_engine *e, uint64_t next, struct dsdn_error *error)
{
    const struct dsdn_state *s = dsdn_engine_state(e);
    if (!f->options.attested || f->options.short_lived || !next) return DSDN_OK;
    const uint64_t sequence = next - 1 - (next - 1) % (uint64_t)DSDN_SETTING(s, attest_every);
    if (!sequence || sequence < dsdn_head(s)->sequence || dsdn_follow_has_checkpoint(f, sequence + 1)) return DSDN_OK;
    const int rc = replay_to(f, e, sequence + 1, true, error);
    if (!rc && dsdn_follow_affords_checkpoint(f, e, true)) (void)dsdn_follow_checkpoint_of(f, e, NULL);
    return rc;
}

int dsdn_follow_state_at(struct dsdn_follow *f, uint64_t next, struct dsdn_engine **engine,
                         struct dsdn_follow_report *report, struct dsdn_error *error)
{
    struct dsdn_engine *e = NULL;
    int rc = DSDN_E_NOT_FOUND;
    f->looked_back |= f->s != NULL;
    for (size_t i = f->checkpoint_cnt; rc && i-- > 0;) {
        struct dsdn_error bad = DSDN_ERROR_INIT;
        if (f->checkpoints[i].next > next) continue;
        rc = dsdn_follow_restore(f, &f->checkpoints[i], &e, &bad);
        if (rc == DSDN_E_NO_MEMORY || rc == DSDN_E_NO_SPACE) return dsdn_fail(error, rc, "%s", bad.message);
        if (rc && report) report->checkpoints_bad++;
    }
    if (rc) rc = from_genesis(f, &e, error);
    if (!rc && report) {
        report->checkpoint = dsdn_head(dsdn_engine_state(e))->sequence;
        report->replayed = next - report->checkpoint;
    }
    if (!rc && report) rc = replay_past_declared(f, e, next, error);
    if (!rc) rc = replay_to(f, e, next, report != NULL, error);
    if (rc) {
        dsdn_engine_free(e);
        return rc;
    }
    *engine = e;
    return DSDN_OK;
}

/* ---- opening ---- */

static int open_store(struct dsdn_follow *f, struct dsdn_follow_report *report, struct dsdn_error *error)
{
    const struct dsdn_follow_options *o = &f->options;
    struct dsdn_store_options options = {
        .io = f->io, .segment_bytes = o->segment_bytes, .write = true, .no_index = o->no_index};
    struct dsdn_error first = DSDN_ERROR_INIT;
    int rc = DSDN_OK;
    if (o->genesis.len && (rc = dsdn_genesis_decode(&f->genesis, o->genesis.bytes, o->genesis.len, error)))
        return rc;
    if (o->genesis.len) options.genesis_hash = f->genesis.hash;
    rc = dsdn_store_open(f->dir, &options, &f->store, &report->store, &first);
    bool anew = rc == DSDN_E_NOT_FOUND;
    if (!rc && o->genesis.len && o->trusted && (rc = dsdn_follow_begun(f, &anew, error))) return rc;
    if (anew && o->genesis.len && o->trusted) {
        rc = dsdn_follow_begin(f, &options, &report->store, error);
        report->created = !rc;
    } else if (rc == DSDN_E_NOT_FOUND && o->genesis.len) {
        rc = dsdn_store_create(f->dir, &options, o->genesis, f->genesis.hash, NULL, error);
        if (!rc) rc = dsdn_store_open(f->dir, &options, &f->store, &report->store, error);
        report->created = !rc;
    } else if (rc && error) {
        *error = first;
    }
    if (rc == DSDN_E_EXISTS && first.code == DSDN_E_NOT_FOUND) { /* there is a log, but it lacks a file */
        if (error) *error = first;
        return first.code;
    }
    if (rc || o->genesis.len) return rc;
    struct dsdn_view genesis = dsdn_store_genesis(f->store);
    return dsdn_genesis_decode(&f->genesis, genesis.bytes, genesis.len, error);
}

/* Where everything begins, before batch 0. */
static void begin_at_genesis(struct dsdn_follow *f)
{
    const struct dsdn_ev_genesis_declared *g = &f->genesis.event;
    f->start = g->da_start;
    f->root = (struct dsdn_fork_root){
        .eff = g->da_start,
        .origin_height = g->da_start,
        .limits = {.origin_lag_max = (uint64_t)dsdn_genesis_parameter(g, DSDN_PARAMETER_origin_lag_max),
                   .fork_window = (uint64_t)dsdn_genesis_parameter(g, DSDN_PARAMETER_fork_window)}};
    memcpy(f->root.hash, f->genesis.hash, 32);
}

/* Where everything begins in a log that does not begin at genesis.  The state does not say at which height
 * its batch took effect; its origin is below that, and for the choice among its successors, which a
 * coordinator posts behind it, their own heights decide. */
static void begin_at_state(struct dsdn_follow *f)
{
    const struct dsdn_state *state = dsdn_engine_state(f->engine);
    const struct dsdn_sys_row_head *head = dsdn_head(state);
    f->root =
        (struct dsdn_fork_root){.next = head->sequence,
                                .eff = head->origin_height,
                                .origin_height = head->origin_height,
                                .limits = {.origin_lag_max = (uint64_t)DSDN_SETTING(state, origin_lag_max),
                                           .fork_window = (uint64_t)DSDN_SETTING(state, fork_window)}};
    memcpy(f->root.hash, head->batch_hash, 32);
}

/* The settled point: of DIR/follow; without a primary the end of the log, where nothing is ever undone. */
static int find_root(struct dsdn_follow *f, struct dsdn_follow_report *report, struct dsdn_error *error)
{
    struct dsdn_store_info info;
    struct dsdn_error bad = DSDN_ERROR_INIT;
    dsdn_store_info(f->store, &info);
    begin_at_genesis(f);
    int rc = f->primary ? record_read(f, &bad) : DSDN_E_NOT_FOUND;
    if (rc == DSDN_E_CHECKSUM) {
        report->record_lost = true;
        begin_at_genesis(f);
    } else if (rc && rc != DSDN_E_NOT_FOUND) {
        if (error) *error = bad;
        return rc;
    } else if (!rc) {
        f->recorded = f->root;
    }
    if (!f->primary) {
        f->root.next = info.durable_next;
        memcpy(f->root.hash, info.head, 32);
    }
    if (f->root.next < f->first) f->root.next = f->first; /* nothing recorded yet, or lost: begin_at_state */
    if (f->root.next <= info.durable_next) return DSDN_OK;
    return dsdn_fail_at(error, DSDN_E_CHAIN, f->dir, DSDN_NO_OFFSET,
                        "%llu batches are final, but the log holds %llu", (unsigned long long)f->root.next,
                        (unsigned long long)info.durable_next);
}

/* Nothing that matters can be below it (log/sequencer.h), and direct bundles behind the cursor come again. */
uint64_t dsdn_follow_height_after(const struct dsdn_follow *f, uint64_t next, const struct dsdn_cursor *cursor)
{
    const uint64_t start = f->genesis.event.da_start;
    const uint64_t from = cursor->blob_index == DSDN_CURSOR_END ? cursor->height + 1 : cursor->height;
    return next && from > start ? from : start;
}

void dsdn_follow_begin_reading(struct dsdn_follow *f, uint64_t earlier)
{
    f->queue_from = follow_cursor(f->engine);
    f->queue_next = dsdn_follow_height_after(f, dsdn_head(dsdn_engine_state(f->engine))->sequence, &f->queue_from);
    f->want = f->headers_from = earlier < f->queue_next ? earlier : f->queue_next;
    f->read_to = f->want ? f->want - 1 : DSDN_HEIGHT_NONE;
}

int dsdn_follow_begin_choosing(struct dsdn_follow *f, struct dsdn_error *error)
{
    int rc = dsdn_follow_era_room(f, error);
    if (!rc) rc = dsdn_follow_era(f, error);
    if (rc) return rc;
    struct dsdn_sequencer_config config = {.primary = f->primary,
                                           .sources = DSDN_FOLLOW_SOURCES,
                                           .max_unsettled = f->options.max_unsettled,
                                           .root = f->root};
    memcpy(config.genesis, f->genesis.hash, 32);
    dsdn_follow_view(f);
    f->s = dsdn_sequencer_new(&config, &f->view, error);
    return f->s ? DSDN_OK : DSDN_E_NO_MEMORY;
}

/* A log that was just begun at a checkpoint has that state in f->engine.  A restore takes seconds, so it is not repeated. */
static int load_state(struct dsdn_follow *f, struct dsdn_follow_report *report, struct dsdn_error *error)
{
    if (f->engine && f->checkpoint_cnt) {
        report->checkpoint = f->root.next;
        return DSDN_OK;
    }
    dsdn_engine_free(f->engine);
    struct dsdn_engine_options options = dsdn_follow_engine_options(f);
    f->engine = f->guide.restore ? f->guide.restore(f->options.self, f->store, f->root.next, &options) : NULL;
    return f->engine ? DSDN_OK : dsdn_follow_state_at(f, f->root.next, &f->engine, report, error);
}

static int start_at_root(struct dsdn_follow *f, struct dsdn_follow_report *report, struct dsdn_error *error)
{
    int rc = load_state(f, report, error);
    if (rc) return rc;
    bool unrecorded = f->first && f->primary && !f->recorded.next;
    if (unrecorded) begin_at_state(f);
    if (!dsdn_equal32(dsdn_head(dsdn_engine_state(f->engine))->batch_hash, f->root.hash))
        return dsdn_fail_at(error, DSDN_E_CHAIN, f->dir, DSDN_NO_OFFSET,
                            "the log does not match the recorded final state after %llu batches",
                            (unsigned long long)f->root.next);
    if (f->options.short_lived) dsdn_follow_save_settled(f, f->grown_bytes);
    f->settled_cursor = follow_cursor(f->engine);
    dsdn_follow_begin_reading(f, DSDN_HEIGHT_NONE);
    if (unrecorded) f->start = f->want;
    return dsdn_follow_begin_choosing(f, error);
}

static int start(struct dsdn_follow *f, struct dsdn_follow_report *report, struct dsdn_error *error)
{
    int rc = f->options.advance ? dsdn_follow_switch_finish(f, error) : DSDN_OK;
    if (!rc) rc = open_store(f, report, error);
    if (rc) return rc;
    struct dsdn_store_info info;
    dsdn_store_info(f->store, &info);
    f->first = info.first_sequence;
    if (f->options.scratch == DSDN_FOLLOW_SCRATCH_STATE) dsdn_store_skip_hashes(f->store);
    f->primary = f->genesis.event.da_chain_id.len > 0;
    if ((rc = find_root(f, report, error))) return rc;
    f->workers = f->options.workers ? f->options.workers : dsdn_workers_new(f->options.jobs);
    if (!f->workers) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a cache of checked keys");
    f->keys = dsdn_workers_cache(f->workers);
    if (f->first && f->options.advance) dsdn_follow_vouch_first(f);
    struct saved_point *point = dsdn_follow_read_point(f);
    rc = checkpoints_find(f, error);
    if (!rc && point && dsdn_follow_restore_point(f, point)) {
        report->checkpoint = f->restart_point;
        rc = dsdn_follow_resume_at(f, point, error);
    } else if (!rc) {
        rc = start_at_root(f, report, error);
    }
    free(point);
    return rc;
}

int dsdn_follow_init(struct dsdn_follow *f, const struct dsdn_follow_options *options,
                     struct dsdn_follow_report *report, struct dsdn_error *error)
{
    struct dsdn_follow_report ignored;
    if (!report) report = &ignored;
    *report = (struct dsdn_follow_report){0};
    f->options = *options;
    f->options.jobs = options->jobs ? options->jobs : 1;
    f->options.checkpoint_every = options->checkpoint_every ? options->checkpoint_every : 1000;
    f->options.checkpoint_small =
        options->checkpoint_small ? options->checkpoint_small : FOLLOW_CHECKPOINT_SMALL;
    f->options.direct_bytes = options->direct_bytes ? options->direct_bytes : DSDN_FOLLOW_DIRECT_MAX;
    f->options.no_index |= options->scratch != DSDN_FOLLOW_DURABLE;
    f->io = options->io ? options->io : options->scratch ? dsdn_follow_scratch_io() : &dsdn_io_system;
    f->fetch = DSDN_HEIGHT_NONE;
    size_t len = strlen(options->dir);
    int rc =
        len < sizeof f->dir ? DSDN_OK : dsdn_fail(error, DSDN_E_USAGE, "the directory's name is too long");
    if (!rc) {
        memcpy(f->dir, options->dir, len + 1);
        while (len > 1 && f->dir[len - 1] == '/') f->dir[--len] = 0; /* DIR.new must lie beside DIR */
        rc = start(f, report, error);
    }
    f->options.genesis = (struct dsdn_view){NULL, 0}; /* the caller's, not to be kept */
    f->options.trusted = NULL;
    f->options.trusted_root = NULL;
    f->options.dir = f->dir;
    return rc;
}

int dsdn_follow_open(const struct dsdn_follow_options *options, struct dsdn_follow **out,
                     struct dsdn_follow_report *report, struct dsdn_error *error)
{
    return dsdn_follow_new(options, NULL, out, report, error);
}

int dsdn_follow_new(const struct dsdn_follow_options *options, const struct dsdn_follow_guide *guide,
                    struct dsdn_follow **out, struct dsdn_follow_report *report, struct dsdn_error *error)
{
    struct dsdn_follow *f = calloc(1, sizeof *f);
    if (!f) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a follower");
    f->guided = guide != NULL;
    if (guide) f->guide = *guide;
    int rc = dsdn_follow_init(f, options, report, error);
    if (!rc && f->outdated) rc = dsdn_follow_switch(f, options->trusted, options->trusted_root, error);
    if (rc)
        dsdn_follow_close(f);
    else
        *out = f;
    return rc;
}

void dsdn_follow_close(struct dsdn_follow *f)
{
    if (f) dsdn_follow_release(f);
    free(f);
}

void dsdn_follow_release(struct dsdn_follow *f)
{
    for (size_t i = f->event_first; i < f->event_end; i++) {
        free((void *)(uintptr_t)f->events[i].bytes.bytes);
        free((void *)(uintptr_t)f->events[i].second.bytes);
    }
    free(f->events);
    free(f->lent[0]);
    free(f->lent[1]);
    dsdn_sequencer_free(f->s);
    dsdn_follow_eras_drop(f, UINT64_MAX);
    if (f->era_cnt) free(f->eras[0].members);
    free(f->eras);
    free(f->applied);
    free(f->checkpoints);
    free(f->behind.skipped);
    free(f->seen);
    free(f->headers);
    dsdn_direct_selection_free(&f->selection);
    dsdn_direct_queue_free(&f->queue);
    dsdn_prepared_free(&f->prepared);
    dsdn_buffer_free(&f->buffer);
    dsdn_engine_free(f->engine);
    dsdn_engine_free(f->scratch);
    dsdn_follow_ahead_free(f);
    if (!f->options.workers) dsdn_workers_free(f->workers);
    dsdn_store_close(f->store);
    dsdn_genesis_free(&f->genesis);
}
