/* packs_spool.c: the packs of the spool: which one takes an append, and how appends become durable. */
#include "products/storage/buckets/packs_private.h"

#include <errno.h>
#include <fcntl.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum {
    OPEN_PACKS_MAX = 256,     /* packs; the one with the oldest append is sealed for a new one */
    HELD_MAX = 64,            /* further lanes use the shared pack */
    HELD_IDLE_MS = 60000,     /* without an append, until a lane's pack is sealed */
    SHARED_IDLE_MS = 3600000, /* the publisher seals those that hold a write, so this is for abandoned bytes */
    ROOM_WAIT_MS = 30000,     /* for a sealed pack to leave a full spool, until an open one is sealed too */
    WRITEBACK_BYTES = 1 << 20,
    DESCRIPTOR_TRIES = 100, /* of a sync, 20 ms apart */
};

struct spooled *spooled_find(const struct packs *p, const struct bucket_id *bucket, uint64_t id)
{
    const struct pack *pack = pack_find(p, bucket, id);
    return pack ? pack->spooled : NULL;
}

struct pack_shelf *spooled_shelf(const struct packs *p, const struct bucket_id *bucket)
{
    DSDN_HASH_TABLE_FIND(found, &p->shelves, bucket, sizeof *bucket) {
        struct pack_shelf *shelf = found.item;
        if (memcmp(&shelf->bucket, bucket, sizeof *bucket) == 0) return shelf;
    }
    return NULL;
}

static struct pack_shelf *shelf_add(struct packs *p, const struct bucket_id *bucket)
{
    struct pack_shelf *shelf = spooled_shelf(p, bucket);
    if (shelf || !dsdn_hash_table_reserve(&p->shelves, p->shelves.cnt + 1) || !(shelf = calloc(1, sizeof *shelf))) return shelf;
    shelf->bucket = *bucket;
    TAILQ_INIT(&shelf->all);
    TAILQ_INIT(&shelf->open);
    dsdn_hash_table_add(&p->shelves, bucket, sizeof *bucket, (uintptr_t)shelf);
    return shelf;
}

static void count(struct packs_status *status, enum spooled_state state, int64_t bytes)
{
    status->spool_bytes += (uint64_t)bytes;
    if (state != SPOOLED_STORED) status->unstored_bytes += (uint64_t)bytes;
    if (state < SPOOLED_DECLARED) status->undeclared_bytes += (uint64_t)bytes;
}

void spooled_set(struct packs *p, struct spooled *s, enum spooled_state state, uint32_t size)
{
    s->shelf->undeclared_cnt += (uint32_t)((state == SPOOLED_UNDECLARED) - (s->state == SPOOLED_UNDECLARED));
    count(&p->status, s->state, -(int64_t)s->size);
    count(&s->shelf->status, s->state, -(int64_t)s->size);
    count(&p->status, s->state = state, s->size = size);
    count(&s->shelf->status, state, size);
}

void spooled_enqueue(struct spooled *s, struct spooled_queue *queue)
{
    if (s->queue) TAILQ_REMOVE(s->queue, s, of_queue);
    s->queue = queue;
    if (queue) TAILQ_INSERT_TAIL(queue, s, of_queue);
}

static struct spooled *spooled_new(struct packs *p, struct pack *pack, uint32_t size)
{
    struct pack_shelf *shelf = shelf_add(p, &pack->bucket);
    struct spooled *s = shelf ? calloc(1, sizeof *s) : NULL;
    if (!s) return NULL;
    if (p->writes) {
        if (!(s->piece = pack_piece_new(pack, 0, size))) {
            free(s);
            return NULL;
        }
        s->piece->file = PACK_SPOOLED;
    }
    s->pack = pack;
    s->shelf = shelf;
    pack->refs++;
    pack->spooled = s;
    p->all_cnt++;
    TAILQ_INSERT_TAIL(&p->all, s, of_all);
    TAILQ_INSERT_TAIL(&shelf->all, s, of_shelf);
    spooled_set(p, s, SPOOLED_SEALED, size);
    return s;
}

int spooled_found(struct packs *p, struct pack *pack, uint32_t size, struct dsdn_error *error)
{
    struct spooled *s = spooled_new(p, pack, size);
    if (!s) return pack_no_memory(error);
    s->found = true;
    pack_ship_sealed(p, s);
    /* A process that was killed may have left appends that its journal names, and neither synced. */
    struct remote_pack row;
    if (!p->writes || p->options.remote->pack(p->options.remote->self, &pack->bucket, pack->id, &row)) return DSDN_OK;
    char path[PATH_MAX];
    pack_path(p, pack, PACK_SPOOLED, 0, 0, path);
    return spooled_sync(p, path, error);
}

static void hold(struct packs *p, struct spooled *s, bool held)
{
    p->held_cnt += (uint32_t)(held - s->held);
    s->held = held;
}

static void leave_open(struct packs *p, struct spooled *s)
{
    hold(p, s, false);
    TAILQ_REMOVE(&s->shelf->open, s, of_open);
    spooled_enqueue(s, NULL);
    p->open_cnt--;
}

void spooled_clean(struct packs *p, struct spooled *s)
{
    if (s->dirty_in) TAILQ_REMOVE(&p->dirty, s, of_dirty);
    s->dirty_in = 0;
    s->new_name = false;
}

void spooled_free(struct packs *p, struct spooled *s)
{
    if (s->state == SPOOLED_OPEN) leave_open(p, s);
    spooled_volume_leave(p, s);
    pack_ship_cancel(s);
    spooled_clean(p, s);
    spooled_set(p, s, SPOOLED_SEALED, 0);
    p->all_cnt--;
    p->room_ms = p->now_ms;
    TAILQ_REMOVE(&p->all, s, of_all);
    TAILQ_REMOVE(&s->shelf->all, s, of_shelf);
    s->pack->spooled = NULL;
    pack_unref(p, s->pack);
    free(s->hashes);
    free(s->trouble);
    free(s);
}

void packs_each_spooled(struct packs *p, void (*each)(void *self, const struct bucket_id *bucket, uint64_t id, bool open), void *self)
{
    for (struct spooled *s = TAILQ_FIRST(&p->all), *next; s; s = next) {
        next = TAILQ_NEXT(s, of_all);
        each(self, &s->shelf->bucket, s->pack->id, s->state == SPOOLED_OPEN);
    }
}

/* ---- open packs ---- */

static void seal(struct packs *p, struct spooled *s)
{
    leave_open(p, s);
    spooled_set(p, s, SPOOLED_SEALED, s->size);
    pack_ship_sealed(p, s);
}

static struct spooled *find_open(const struct packs *p, const struct bucket_id *bucket, uint64_t id)
{
    struct spooled *s = spooled_find(p, bucket, id);
    return s && s->state == SPOOLED_OPEN ? s : NULL;
}

void packs_seal(struct packs *p, const struct bucket_id *bucket, uint64_t id)
{
    struct spooled *s = find_open(p, bucket, id);
    if (s) seal(p, s);
}

void packs_release(struct packs *p, const struct bucket_id *bucket, struct packs_lane *lane)
{
    struct spooled *s = find_open(p, bucket, lane->pack);
    if (s) hold(p, s, false);
    lane->pack = 0;
}

void packs_make_room(struct packs *p, uint64_t spool_max)
{
    struct remote_log log;
    p->options.remote->log(p->options.remote->self, &log);
    if (!remote_has_outage(&log) && pack_ship_release(p, spool_max)) return;
    if (pack_fill_make_room(p)) return;
    struct spooled *largest = TAILQ_FIRST(&p->open);
    if (!largest || (p->all_cnt > p->open_cnt && p->now_ms - p->room_ms < ROOM_WAIT_MS)) return;
    p->room_ms = p->now_ms;
    for (struct spooled *s = largest; s; s = TAILQ_NEXT(s, of_queue))
        if (s->size > largest->size) largest = s;
    seal(p, largest);
}

void packs_shrink_cache(struct packs *p)
{
    pack_cache_trim(p, p->status.cache_bytes > BUCKET_PACK_MAX ? p->status.cache_bytes - BUCKET_PACK_MAX : 0);
}

void spooled_step(struct packs *p)
{
    for (struct spooled *s = TAILQ_FIRST(&p->open), *next; s && p->now_ms - s->appended_ms >= HELD_IDLE_MS; s = next) {
        next = TAILQ_NEXT(s, of_queue);
        if (s->held || p->now_ms - s->appended_ms >= SHARED_IDLE_MS) seal(p, s);
    }
}

void packs_new_container(struct packs *p, const struct bucket_id *bucket)
{
    struct pack_shelf *shelf = spooled_shelf(p, bucket);
    if (!shelf) return;
    shelf->next_id = 0;
    while (!TAILQ_EMPTY(&shelf->open)) seal(p, TAILQ_FIRST(&shelf->open));
}

bool packs_container_in_use(const struct packs *p, const struct bucket_id *bucket, uint64_t id)
{
    const struct pack_shelf *shelf = spooled_shelf(p, bucket);
    if (!shelf) return false;
    if (shelf->next_id % BUCKET_SLOTS && shelf->next_id / BUCKET_SLOTS == id / BUCKET_SLOTS) return true;
    for (const struct spooled *s = TAILQ_FIRST(&shelf->all); s; s = TAILQ_NEXT(s, of_shelf))
        if (s->pack->id / BUCKET_SLOTS == id / BUCKET_SLOTS) return true;
    return false;
}

static struct spooled *begin_pack(struct packs *p, struct pack_shelf *shelf)
{
    if (p->open_cnt == OPEN_PACKS_MAX) seal(p, TAILQ_FIRST(&p->open));
    if (shelf->next_id % BUCKET_SLOTS == 0) {
        do randombytes_buf(&shelf->next_id, sizeof shelf->next_id);
        while (shelf->next_id < BUCKET_SLOTS);
        shelf->next_id -= shelf->next_id % BUCKET_SLOTS;
    }
    struct pack *pack = pack_ref(p, &shelf->bucket, shelf->next_id++);
    if (!pack) return NULL;
    struct spooled *s = spooled_new(p, pack, 0);
    pack_unref(p, pack);
    if (!s) return NULL;
    s->state = SPOOLED_OPEN;
    s->new_name = true;
    TAILQ_INSERT_TAIL(&shelf->open, s, of_open);
    spooled_enqueue(s, &p->open);
    p->open_cnt++;
    return s;
}

/* An open pack with so much room: the lane's, one that no lane holds, or a new one.  Those that are too full are sealed. */
static struct spooled *choose(struct packs *p, struct pack_shelf *shelf, struct packs_lane *lane, size_t room)
{
    uint32_t group = lane ? lane->group : 0;
    if (lane && lane->shared) lane = NULL;
    struct spooled *s = lane ? find_open(p, &shelf->bucket, lane->pack) : NULL, *next;
    if (s && s->group == group && room <= BUCKET_PACK_MAX - s->size) return s;
    if (s) seal(p, s);
    for (s = lane && lane->fresh ? NULL : TAILQ_FIRST(&shelf->open); s; s = next) {
        next = TAILQ_NEXT(s, of_open);
        if (s->held || s->group != group) continue;
        if (room <= BUCKET_PACK_MAX - s->size) break;
        seal(p, s);
    }
    if (!s && (s = begin_pack(p, shelf))) s->group = group;
    if (s && lane) {
        hold(p, s, p->held_cnt < HELD_MAX || lane->fresh);
        lane->pack = s->held ? s->pack->id : 0;
    }
    return s;
}

static int write_end(struct packs *p, struct spooled *s, const uint8_t *bytes, uint32_t len, struct dsdn_error *error)
{
    char path[PATH_MAX];
    int rc = pack_piece_open(p, s->piece, s->size ? 0 : O_CREAT, path, error);
    if (rc) return rc == DSDN_E_NOT_FOUND ? dsdn_fail_at(error, DSDN_E_IO, path, DSDN_NO_OFFSET, "the spool has been removed") : rc;
    rc = dsdn_io_write_at(p->options.io, s->piece->fd, bytes, len, s->size, path, error);
    if (rc) s->ragged = true;
    return rc;
}

static int check_broken(struct packs *p, struct dsdn_error *error)
{
    if (!atomic_load(&p->broken)) return DSDN_OK;
    if (error) *error = p->failure;
    return p->failure.code;
}

int packs_append(struct packs *p, const struct bucket_id *bucket, struct packs_lane *lane, struct dsdn_view bytes, enum packs_how how,
                 struct bucket_span *span, struct dsdn_error *error)
{
    if (!p->writes || !dsdn_equal32(bucket->owner, p->owner)) return dsdn_fail(error, DSDN_E_LOCKED, "the bucket is only open for reading");
    if (!bytes.len || (how != PACKS_SPLIT && bytes.len > BUCKET_PACK_MAX))
        return dsdn_fail(error, DSDN_E_USAGE, "a pack cannot take %zu bytes in one piece", bytes.len);
    int rc = check_broken(p, error);
    if (rc) return rc;
    struct pack_shelf *shelf = shelf_add(p, bucket);
    struct spooled *s = shelf ? choose(p, shelf, lane, how == PACKS_SPLIT ? 1 : bytes.len) : NULL;
    if (!s) return pack_no_memory(error);

    uint32_t room = BUCKET_PACK_MAX - s->size, len = bytes.len < room ? (uint32_t)bytes.len : room;
    while ((rc = write_end(p, s, bytes.bytes, len, error)) == DSDN_E_NO_SPACE && p->status.cache_bytes) packs_shrink_cache(p);
    if (rc) {
        if (!s->size) packs_discard(p, bucket, s->pack->id);
        return rc;
    }
    *span = (struct bucket_span){s->pack->id, s->size, len};
    spooled_set(p, s, SPOOLED_OPEN, s->piece->len = s->size + len);
    if (!s->dirty_in) TAILQ_INSERT_TAIL(&p->dirty, s, of_dirty);
    s->dirty_in = p->next_sync;
    s->appended_ms = shelf->appended_ms = p->now_ms;
    s->crc = dsdn_crc32c(s->crc, bytes.bytes, len);
    spooled_enqueue(s, &p->open);

    uint32_t whole = s->size - s->size % WRITEBACK_BYTES;
    if (whole > s->written_back) sync_file_range(s->piece->fd, s->written_back, whole - s->written_back, SYNC_FILE_RANGE_WRITE);
    s->written_back = whole;
    if (how == PACKS_LAST || s->size == BUCKET_PACK_MAX) seal(p, s);
    return DSDN_OK;
}

/* ---- syncs ---- */

/* Returns 0 or errno.  *lost: bytes may have been lost, which is not so if the file could not be opened. */
static int sync_once(const struct dsdn_io *io, const char *path, bool dir, bool *lost)
{
    int fd = dir ? -1 : io->open(io->self, path, O_RDWR | O_CLOEXEC, 0), rc;
    *lost = false;
    if (!dir && fd < 0) return errno == ENOENT ? 0 : errno;
    do rc = (dir ? io->sync_dir(io->self, path) : io->fsync(io->self, fd)) < 0 ? errno : 0;
    while (rc == EINTR);
    if (!dir) io->close(io->self, fd);
    *lost = rc && rc != EMFILE && rc != ENFILE;
    return rc;
}

int spooled_sync(struct packs *p, const char *path, struct dsdn_error *error)
{
    char dir[PATH_MAX];
    snprintf(dir, sizeof dir, "%s/spool", p->dir);
    const char *target = path ? path : dir;
    bool lost;
    int failure;
    pthread_mutex_lock(&p->sync_lock);
    for (int tries = 1;; tries++) {
        failure = sync_once(p->options.io, target, !path, &lost);
        if ((failure != EINTR && failure != EMFILE && failure != ENFILE) || tries == DESCRIPTOR_TRIES) break;
        if (failure != EINTR) usleep(20000);
    }
    if (lost && !atomic_load(&p->broken)) {
        dsdn_fail_errno(&p->failure, failure, "cannot sync the spool");
        dsdn_error_at(&p->failure, target, DSDN_NO_OFFSET);
        if (p->failure.code != DSDN_E_NO_SPACE) p->failure.code = DSDN_E_IO;
        atomic_store(&p->broken, true);
    }
    pthread_mutex_unlock(&p->sync_lock);
    int rc = check_broken(p, error);
    return rc || !failure ? rc : dsdn_fail_errno(error, failure, "cannot open %s to sync it", target);
}

struct packs_sync {
    struct packs *packs;
    uint64_t number;
    bool names, done;
    size_t cnt;
    struct pack files[]; /* only bucket and id */
};

int packs_sync_begin(struct packs *p, struct packs_sync **sync, struct dsdn_error *error)
{
    *sync = NULL;
    int rc = check_broken(p, error);
    if (rc) return rc;
    size_t cnt = 0;
    for (const struct spooled *s = TAILQ_FIRST(&p->dirty); s; s = TAILQ_NEXT(s, of_dirty)) cnt++;
    struct packs_sync *y = calloc(1, sizeof *y + cnt * sizeof *y->files);
    if (!y) return pack_no_memory(error);
    y->packs = p;
    y->number = p->next_sync++;
    for (const struct spooled *s = TAILQ_FIRST(&p->dirty); s; s = TAILQ_NEXT(s, of_dirty)) {
        y->files[y->cnt++] = (struct pack){.bucket = s->pack->bucket, .id = s->pack->id};
        y->names |= s->new_name;
    }
    *sync = y;
    return DSDN_OK;
}

int packs_sync_run(struct packs_sync *sync, struct dsdn_error *error)
{
    int rc = check_broken(sync->packs, error);
    for (size_t i = 0; !rc && i < sync->cnt; i++) {
        char path[PATH_MAX];
        pack_path(sync->packs, &sync->files[i], PACK_SPOOLED, 0, 0, path);
        rc = spooled_sync(sync->packs, path, error);
    }
    if (!rc && sync->names) rc = spooled_sync(sync->packs, NULL, error);
    sync->done = !rc;
    return rc;
}

void packs_sync_end(struct packs *p, struct packs_sync *sync)
{
    for (size_t i = 0; sync && sync->done && i < sync->cnt; i++) {
        struct spooled *s = spooled_find(p, &sync->files[i].bucket, sync->files[i].id);
        if (!s) continue;
        s->new_name = false;
        if (s->dirty_in <= sync->number) spooled_clean(p, s);
    }
    free(sync);
}
