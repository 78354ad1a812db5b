/* merge.c: copies packs into new volumes.
 *
 * The packs of one volume are collected in a scratch file, which counts as part of the spool.  The map names the volume once
 * the nodes have it.  Nothing is deleted here, so a merge may stop at any point. */
#include "products/storage/buckets/merge_private.h"

#include "log/array.h"
#include "log/chunk_tree.h"

#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>
#include <sys/statvfs.h>
#include <unistd.h>

enum {
    PIECE = 4 * DSDN_LEAF_BYTES, /* of one read */
    STEP_BYTES = 2 << 20,
    READ_COST = 8 << 10, /* of a step's bytes, however short the read is */
    PACKS_AHEAD = 8,
    COPY_BYTES_PER_MS = 1000,
    DISK_RESERVE = 1 << 30,
    FAILURES_MAX = 16, /* in a row, until the rest of a volume is given up */
};

/* The volume that is being written. */
struct merge_output {
    uint64_t id;
    struct volume_policy policy;
    char path[PATH_MAX];
    int fd;
    uint64_t size, charged;
    struct map_move *moves;
    uint32_t cnt;
    struct volume_writer *writer; /* NULL: packs are still being copied */
    enum volume_stage stage; /* the furthest so far */
    uint64_t stage_ms, progress;
    uint64_t copied_ms; /* until when the nodes may be copying it from each other, which the log does not show */

    uint32_t copied;   /* bytes of the next pack */
    uint64_t retry_ms; /* not 0: it has failed once */
    uint8_t hashes[DSDN_LEAVES_MAX][32];
    uint8_t buffer[PIECE];
};

struct volume_policy merge_policy(struct bucket *b)
{
    struct volume_policy policy = *bucket_volume_policy(b);
    policy.full = MIN(policy.full, b->space->options.spool_max / 2);
    return policy;
}

/* A volume may exceed the full size by a pack if it would otherwise be too small for a code. */
bool merge_fits(const struct volume_policy *policy, uint64_t size, uint64_t grown)
{
    return !size || grown <= policy->full || (size < policy->min && policy->min <= policy->full);
}

bool merge_add(struct merge *m, struct merge_item item)
{
    return ARRAY_ADD(m->items, m->cnt, m->cap, item);
}

/* ---- the scratch file ---- */

static void scratch_path(const struct space *s, enum merge_slot slot, char path[PATH_MAX])
{
    (void)snprintf(path, PATH_MAX, "%s/%s", s->options.dir, slot == MERGE_UPKEEP ? "merging" : "gathering");
}

void merge_clean(struct space *s)
{
    char path[PATH_MAX];
    for (enum merge_slot slot = 0; slot < MERGE_SLOTS; slot++) {
        scratch_path(s, slot, path);
        if (!access(path, F_OK)) (void)s->options.io->unlink(s->options.io->self, path);
    }
}

static void close_output(struct merge *m)
{
    struct merge_output *o = m->output;
    if (!o) return;
    struct space *s = m->bucket->space;
    const struct dsdn_io *io = s->options.io;
    volume_writer_close(o->writer);
    if (o->fd >= 0) (void)io->close(io->self, o->fd);
    (void)io->unlink(io->self, o->path);
    packs_charge(s->packs, -(int64_t)o->charged);
    free(o->moves);
    free(o);
    m->output = s->rounds.outputs[m->slot] = NULL;
    s->changed = true;
}

static int open_output(struct merge *m, struct dsdn_error *error)
{
    struct space *s = m->bucket->space;
    struct merge_output *o = calloc(1, sizeof *o);
    if (!o) return merge_fail_memory(error);
    m->output = s->rounds.outputs[m->slot] = o;
    o->id = volume_new_id() | 1;
    o->policy = merge_policy(m->bucket);
    scratch_path(s, m->slot, o->path);
    int rc = dsdn_io_open(s->options.io, o->path, O_RDWR | O_CREAT | O_TRUNC, 0600, &o->fd, error);
    if (!rc && !(o->moves = calloc(MIN(m->cnt - m->next, MAP_MOVES_MAX), sizeof *o->moves))) rc = merge_fail_memory(error);
    if (rc) close_output(m);
    return rc;
}

void merge_reset(struct merge *m)
{
    close_output(m);
    free(m->items);
    *m = (struct merge){.bucket = m->bucket, .slot = m->slot};
}

/* A merge waits like any other writer, unless the spool holds nothing that could leave. */
static int check_room(struct space *s, struct dsdn_error *error)
{
    struct packs_status packs;
    uint64_t scratch = 0;
    packs_status(s->packs, NULL, &packs);
    for (size_t i = 0; i < MERGE_SLOTS; i++) scratch += s->rounds.outputs[i] ? s->rounds.outputs[i]->charged : 0;
    if (packs.spool_bytes < s->options.spool_max || packs.spool_bytes <= scratch) return DSDN_OK;
    s->starved = true;
    return dsdn_fail(error, DSDN_E_AGAIN, "waiting for room in the spool to merge packs");
}

/* A full disk would fail the users' writes too.  So it leaves as much free as it takes, up to a reserve. */
static int check_disk(const struct space *s, uint64_t taken, struct dsdn_error *error)
{
    struct statvfs disk;
    if (statvfs(s->options.dir, &disk) || !disk.f_blocks || (uint64_t)disk.f_bavail * disk.f_frsize >= MIN(taken, DISK_RESERVE)) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_NO_SPACE, "the disk of %s is too full to merge packs; free some space, or lower --volume-size", s->options.dir);
}

static int write_piece(struct space *s, struct merge_output *o, uint64_t offset, uint32_t len, struct dsdn_error *error)
{
    int rc = check_disk(s, offset + len, error);
    if (!rc) rc = dsdn_io_write_at(s->options.io, o->fd, o->buffer, len, offset, o->path, error);
    if (rc || offset + len <= o->charged) return rc;
    packs_charge(s->packs, (int64_t)(offset + len - o->charged));
    o->charged = offset + len;
    return DSDN_OK;
}

/* ---- copying ---- */

/* The bytes may come from the local disk, and are about to become the only ones. */
static bool matches_log(const struct merge *m, const struct merge_item *item)
{
    struct remote_pack row;
    uint8_t root[32];
    if (item->from.volume) return true;
    dsdn_leaves_root(m->output->hashes[0], howmany(item->from.len, DSDN_LEAF_BYTES), root);
    return merge_find_loose(m->bucket, item->pack, &row) && dsdn_equal32(root, row.leaf_root);
}

static void next_item(struct merge *m)
{
    m->output->copied = 0;
    m->output->retry_ms = 0;
    m->next++;
}

static bool is_in_failed_leaf(const struct merge *m, struct pack_place at)
{
    return m->failures && at.volume && at.volume == m->failed.volume && at.offset / DSDN_LEAF_BYTES == m->failed.offset / DSDN_LEAF_BYTES;
}

/* The second attempt fetches nothing ahead, so that a lost leaf does not fail its neighbours. */
static void note_failure(struct merge *m, struct merge_item *item)
{
    struct merge_output *o = m->output;
    bool known = is_in_failed_leaf(m, item->from);
    o->copied = 0;
    if (!o->retry_ms && !known) {
        o->retry_ms = m->bucket->space->now_ms + MERGE_RETRY_MS;
        return;
    }
    m->failures = (item->from.volume == m->failed.volume ? m->failures : 0) + !known;
    m->failed = item->from;
    item->unreadable = true;
    m->unreadable++;
    next_item(m);
    for (; m->failures >= FAILURES_MAX && m->next < m->cnt && m->items[m->next].from.volume == m->failed.volume; m->next++) m->unreadable++;
}

static void end_pack(struct merge *m, struct merge_item *item)
{
    struct merge_output *o = m->output;
    struct packs *packs = m->bucket->space->packs;
    if (!matches_log(m, item)) {
        if (!packs_stored(packs, &m->bucket->id, item->pack, NULL)) packs_discard(packs, &m->bucket->id, item->pack);
        note_failure(m, item);
        return;
    }
    const struct pack_place to = {o->id, volume_place(o->size, item->from.len), item->from.len, item->from.group};
    o->moves[o->cnt++] = (struct map_move){item->pack, item->from.volume, to};
    o->size = to.offset + to.len;
    m->failures = 0;
    next_item(m);
}

static void prefetch(const struct merge *m)
{
    for (size_t i = m->next + 1; i < m->cnt && i <= m->next + PACKS_AHEAD; i++) {
        bucket_prefetch(m->bucket, (struct bucket_span){m->items[i].pack, 0, MIN(m->items[i].from.len, PIECE)});
        if (m->items[i].from.len > PIECE) return;
    }
}

static int copy_piece(struct merge *m, size_t *work, struct dsdn_error *error)
{
    struct merge_output *o = m->output;
    struct merge_item *item = &m->items[m->next];
    struct space *s = m->bucket->space;
    uint32_t rest = item->from.len - o->copied, len = MIN(rest, PIECE);
    if (s->now_ms < o->retry_ms) return dsdn_fail(error, DSDN_E_AGAIN, "waiting to read pack %016" PRIx64 " again", item->pack);
    int rc = check_room(s, error);
    if (rc) return rc;
    rc = bucket_read(m->bucket, (struct bucket_span){item->pack, o->copied, len}, o->retry_ms ? 0 : rest - len, o->buffer, error);
    if (rc == DSDN_E_AGAIN && !o->retry_ms) prefetch(m);
    if (rc == DSDN_E_AGAIN || rc == DSDN_E_NO_MEMORY) return rc;
    *work += len + READ_COST;
    s->upkeep_work++;
    if (rc) {
        note_failure(m, item);
        return DSDN_OK;
    }
    for (uint32_t at = 0; at < len && !item->from.volume; at += DSDN_LEAF_BYTES)
        dsdn_leaf_hash(o->buffer + at, MIN(len - at, DSDN_LEAF_BYTES), o->hashes[(o->copied + at) / DSDN_LEAF_BYTES]);
    if ((rc = write_piece(s, o, volume_place(o->size, item->from.len) + o->copied, len, error))) return rc;
    o->copied += len;
    if (len == rest) end_pack(m, item);
    return DSDN_OK;
}

static bool takes_next(const struct merge *m)
{
    const struct merge_output *o = m->output;
    if (m->next == m->cnt || o->cnt == MAP_MOVES_MAX) return false;
    const struct merge_item *item = &m->items[m->next];
    if (o->cnt && (item->first || (m->slot == MERGE_UPKEEP && item->from.group != o->moves[0].to.group))) return false;
    return merge_fits(&o->policy, o->size, volume_place(o->size, item->from.len) + item->from.len);
}

/* ---- storing ---- */

static int open_writer(struct merge *m, struct dsdn_error *error)
{
    struct merge_output *o = m->output;
    const struct bucket *b = m->bucket;
    const struct space_options *space = &b->space->options;
    const struct volume_options options = {.io = space->io, .remote = space->remote, .jobs = space->jobs, .bucket = b->id, .id = o->id,
                                           .code = o->size < o->policy.min ? o->policy.small : o->policy.large, .enc = b->settings.enc, .check = true};
    /* A volume that cannot be paid for would hold up the users' commits, which share its transaction. */
    int rc = space->remote->afford(space->remote->self, o->size, &b->settings, error);
    if (!rc) rc = volume_writer_open(&options, &o->writer, error);
    for (uint32_t i = 0; !rc && i < o->cnt; i++) {
        struct pack_place *to = &o->moves[i].to;
        rc = volume_writer_add(o->writer, &(struct volume_source){o->path, to->offset, to->len}, &to->offset, error);
    }
    if (!rc) volume_writer_finish(o->writer);
    return rc;
}

/* Nodes make missing copies by themselves, but not a piece that was never stored. */
static bool can_do_without_writer(const struct merge_output *o, enum volume_stage stage)
{
    return stage >= (o->size >= o->policy.min && o->policy.large.k ? VOLUME_STORED : VOLUME_MOSTLY_STORED);
}

static int await_checked(struct merge *m, struct dsdn_error *error)
{
    struct space *s = m->bucket->space;
    struct merge_output *o = m->output;
    struct dsdn_error why = DSDN_ERROR_INIT;
    bool stepped = volume_writer_step(o->writer, s->now_ms);
    enum volume_stage stage = volume_writer_stage(o->writer, &why);
    const struct volume_progress done = volume_writer_progress(o->writer);
    bool usable = can_do_without_writer(o, stage);
    s->changed |= stepped;
    s->upkeep_work += stage > o->stage || usable || done.hashed + done.sent > o->progress || (stage == VOLUME_DECLARED && s->now_ms < o->copied_ms);
    if (done.hashed + done.sent > o->progress) o->copied_ms = s->now_ms + o->size / COPY_BYTES_PER_MS;
    o->progress = MAX(o->progress, done.hashed + done.sent);
    if (stage > o->stage) o->stage_ms = s->now_ms;
    o->stage = MAX(o->stage, stage);
    if (stage == VOLUME_CHECKED) (void)pack_set_add(&m->bucket->merging.checked, o->id);
    if (stage == VOLUME_CHECKED || (usable && s->now_ms - o->stage_ms >= MERGE_PATIENCE_MS)) return DSDN_OK;
    if (stage == VOLUME_UNDECLARED && s->trouble.code == DSDN_E_INCOMPLETE) return dsdn_fail(error, DSDN_E_INCOMPLETE, "%s", s->trouble.message);
    return dsdn_fail(error, stage == VOLUME_FAILED ? DSDN_E_IO : DSDN_E_AGAIN, "merging packs: %s", why.message);
}

/* A gathering may have taken some of the packs since they were chosen. */
static void drop_gathered(const struct bucket *b, struct merge_output *o)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < o->cnt; i++)
        if (!gatherings_have_pack(b, o->moves[i].pack)) o->moves[kept++] = o->moves[i];
    o->cnt = kept;
}

static int write_places(struct merge *m, struct dsdn_error *error)
{
    struct merge_output *o = m->output;
    struct bucket *b = m->bucket;
    if (m->slot == MERGE_UPKEEP) drop_gathered(b, o);
    int rc = o->cnt ? map_write(b, o->moves, o->cnt, false, &b->merging.serial, error) : DSDN_OK;
    if (rc || !o->cnt) return rc;
    for (uint32_t i = 0; i < o->cnt; i++) {
        uint64_t from = o->moves[i].from;
        m->moved_bytes += o->moves[i].to.len;
        if (from && !volume_is_merged(from)) (void)pack_set_add(&b->merging.published, from); /* otherwise it stays for a day */
    }
    m->moved_packs += o->cnt;
    m->volumes++;
    b->merging.newest = o->id;
    return DSDN_OK;
}

static int write_volume(struct merge *m, struct dsdn_error *error)
{
    struct merge_output *o = m->output;
    int rc = DSDN_OK;
    for (size_t work = 0; !rc && !o->writer && takes_next(m);)
        rc = work < STEP_BYTES ? copy_piece(m, &work, error) : space_yield(m->bucket->space, "merging packs", error);
    if (rc || !o->cnt) return rc;
    if (!o->writer && (rc = open_writer(m, error))) return rc;
    if ((rc = await_checked(m, error))) return rc;
    return write_places(m, error);
}

int merge_step(struct merge *m, struct dsdn_error *error)
{
    if (!m->output && m->next == m->cnt) return DSDN_OK;
    if (m->bucket->space->rounds.outputs[m->slot] != m->output) return dsdn_fail(error, DSDN_E_AGAIN, "waiting for another merge");
    int rc = m->output ? DSDN_OK : open_output(m, error);
    if (rc || (rc = write_volume(m, error))) return rc;
    close_output(m);
    return space_yield(m->bucket->space, "merging packs", error);
}

uint32_t merge_propose(struct space *s, struct remote_change *changes, uint32_t cap)
{
    uint32_t cnt = 0;
    for (size_t i = 0; i < MERGE_SLOTS && cnt < cap; i++) {
        struct merge_output *o = s->rounds.outputs[i];
        cnt += o && o->writer && volume_writer_propose(o->writer, &changes[cnt]);
    }
    return cnt;
}

bool merge_is_writing(const struct space *s, uint64_t volume)
{
    for (size_t i = 0; i < MERGE_SLOTS; i++)
        if (s->rounds.outputs[i] && s->rounds.outputs[i]->id == volume) return true;
    return false;
}

int merge_await_published(struct bucket *b, struct dsdn_error *error)
{
    int rc = space_reached(b->space, b, b->merging.serial, BUCKET_LOG, error);
    return rc == DSDN_E_EXISTS ? DSDN_OK : rc;
}
