/* packs_ship.c: a sealed pack is synced and hashed, given to a node once the log has it, and moved to the cache once that is settled. */
#include "products/storage/buckets/packs_private.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>

enum {
    SMALL_PACK = 1 << 20,                 /* goes first, so that a commit does not wait for another bucket's backlog */
    PUSH_BYTES_MAX = 3 * BUCKET_PACK_MAX, /* in memory */
    PUSH_MAX_MS = 600000,                 /* then other packs get their turn */
    LIVE_WAIT_MS = 30000,                 /* from a confirmed push to the next one, if no copy goes live */
    COPY_WAIT_MS = 60000,                 /* for nodes to make the next copy by themselves */
    RETRY_MS = 1000,                      /* doubled by each failure ... */
    RETRY_DOUBLINGS = 6,                  /* ... so many times */
    HASHES_PER_STEP = 64,                 /* without workers */
};

/* Hashes a pack, or reads and then pushes it.  `run` uses neither the pack nor its spooled, which may be discarded meanwhile. */
struct pack_job {
    struct work_item item;
    struct packs *packs;
    struct spooled *spooled; /* NULL: the job was cancelled */
    char path[PATH_MAX];
    uint32_t size;
    bool running, truncate, rewrite, sync, sync_name;
    int code;
    struct dsdn_error error;
    uint8_t content[32], hashes[BUCKET_PACK_MAX / DSDN_LEAF_BYTES * 32];
    uint8_t *bytes;
    struct remote_push push;
    struct midstate_list midstates;
    uint64_t started_ms;
};

static uint32_t leaf_cnt(uint32_t size)
{
    return (size + DSDN_LEAF_BYTES - 1) / DSDN_LEAF_BYTES;
}

static struct spooled *next_of(struct spooled_queue queues[2])
{
    return TAILQ_FIRST(&queues[TAILQ_EMPTY(&queues[0])]);
}

static struct pack_job *job_new(struct packs *p, struct spooled *s, void (*run)(struct work_item *), void (*done)(struct work_item *))
{
    struct pack_job *job = calloc(1, sizeof *job);
    if (!job) return NULL;
    job->item = (struct work_item){.run = run, .done = done};
    job->packs = p;
    job->spooled = s;
    job->size = s->size;
    job->running = true;
    pack_path(p, s->pack, PACK_SPOOLED, 0, 0, job->path);
    spooled_enqueue(s, NULL);
    return s->job = job;
}

static void job_free(struct pack_job *job)
{
    struct packs *p = job->packs;
    if (job->push.code == DSDN_E_AGAIN) p->options.remote->cancel_push(p->options.remote->self, &job->push);
    if (p->hashing == job) p->hashing = NULL;
    for (int i = 0; i < PACK_PUSHES; i++)
        if (p->pushing[i] == job) p->pushing[i] = NULL;
    if (job->spooled) job->spooled->job = NULL;
    free(job->bytes);
    free(job);
}

void pack_ship_cancel(struct spooled *s)
{
    spooled_enqueue(s, NULL);
    if (!s->job) return;
    if (s->job->running)
        s->job->spooled = NULL;
    else
        job_free(s->job);
    s->job = NULL;
}

static void retry_at(struct packs *p, struct spooled *s, uint64_t at_ms)
{
    s->retry_ms = at_ms;
    if (!p->survey_ms || at_ms < p->survey_ms) p->survey_ms = at_ms;
}

static void note_failure(struct packs *p, struct spooled *s, const struct dsdn_error *error)
{
    if (!s->trouble) s->trouble = malloc(sizeof *s->trouble);
    if (s->trouble) *s->trouble = *error;
    retry_at(p, s, p->now_ms + ((uint64_t)RETRY_MS << s->failures));
    if (s->failures < RETRY_DOUBLINGS) s->failures++;
}

static void note_success(struct spooled *s)
{
    free(s->trouble);
    s->trouble = NULL;
    s->failures = 0;
    s->retry_ms = 0;
}

/* ---- following the log ---- */

static enum spooled_state state_in_log(struct packs *p, struct spooled *s)
{
    struct remote_pack row;
    if (!p->options.remote->pack(p->options.remote->self, &s->pack->bucket, s->pack->id, &row)) return SPOOLED_UNDECLARED;
    if (row.deleted) return SPOOLED_DELETED;
    s->outgrown = row.size > s->size;
    if (row.size < s->size || (!s->outgrown && s->hashes && !dsdn_equal32(row.leaf_root, s->leaf_root))) return SPOOLED_CLASHED;
    s->live = row.live;
    s->copies = row.copies;
    s->awaited = row.held > row.live;
    return row.live && row.live >= row.copies ? SPOOLED_STORED : SPOOLED_DECLARED;
}

/* The log has no hash of a pack in a volume, so it is cached only if its checksum is known. */
void pack_ship_settle(struct packs *p, struct spooled *s)
{
    struct pack_piece *piece = s->piece;
    enum pack_file file = s->volume ? PACK_FETCHED : PACK_SETTLED;
    bool is_useless = s->outgrown || (s->volume && s->found);
    if (s->volume) s->pack->place = s->place;
    piece->crc = s->crc;
    spooled_free(p, s);
    if (is_useless)
        pack_piece_remove(p, piece);
    else
        pack_cache_settle(p, piece, file);
    p->changed = true;
}

static void enqueue_when_due(struct packs *p, struct spooled *s, struct spooled_queue queues[2])
{
    if (s->job || s->queue) return;
    if (s->retry_ms <= p->now_ms)
        spooled_enqueue(s, &queues[s->size > SMALL_PACK]);
    else
        retry_at(p, s, s->retry_ms);
}

/* Nodes copy a pack from each other.  But the log counts the copy of a dead node for half an hour or more, so if no further copy
 * appears, a node that waits for one gets it from us. */
static void push_when_due(struct packs *p, struct spooled *s, bool copies_changed)
{
    bool is_wanted = !s->live || s->awaited;
    if (copies_changed || !is_wanted) {
        pack_ship_cancel(s);
        note_success(s);
        if (s->live) s->retry_ms = p->now_ms + COPY_WAIT_MS;
    }
    if (is_wanted) enqueue_when_due(p, s, p->to_push);
}

void pack_ship_enter(struct packs *p, struct spooled *s, enum spooled_state state)
{
    if (state == SPOOLED_STORED) s->stored_at = p->log.sequence;
    if (state == SPOOLED_STORED && s->state == SPOOLED_DECLARED) {
        p->status.stored_bytes += s->size;
        s->shelf->status.stored_bytes += s->size;
    }
    spooled_set(p, s, state, s->size);
    p->changed = true;
}

/* Brings one pack up to date with the log.  It may leave the spool. */
static void follow(struct packs *p, struct spooled *s)
{
    if (s->state == SPOOLED_OPEN) return;
    if (s->route == ROUTE_UNDECIDED) spooled_choose_route(p, s);
    if (s->route != ROUTE_LOOSE) return;
    uint8_t was_live = s->live;
    enum spooled_state state = state_in_log(p, s);
    if (p->writes && !s->hashes && state != SPOOLED_STORED) { /* a stored pack of an earlier run is only hashed after a rollback */
        if (s->state != SPOOLED_SEALED) spooled_set(p, s, SPOOLED_SEALED, s->size);
        enqueue_when_due(p, s, p->to_hash);
        return;
    }
    if (state != s->state) pack_ship_enter(p, s, state);
    if (!p->writes) return;
    if (state == SPOOLED_DECLARED && !s->outgrown) {
        push_when_due(p, s, s->live != was_live);
        return;
    }
    pack_ship_cancel(s);
    note_success(s);
    if (state != SPOOLED_STORED) return;
    if (s->stored_at > p->log.sequence) s->stored_at = p->log.sequence;
    if (s->stored_at <= p->log.settled) pack_ship_settle(p, s);
}

/* Looks at all packs if the log has changed or a retry is due. */
static void survey(struct packs *p)
{
    if (!p->all_cnt) return;
    struct remote_log log;
    p->options.remote->log(p->options.remote->self, &log);
    if (p->surveyed && log.stamp == p->log.stamp && (!p->survey_ms || p->now_ms < p->survey_ms)) return;
    p->log = log;
    pack_volumes_follow(p);
    p->surveyed = true;
    p->survey_ms = 0;
    for (struct spooled *s = TAILQ_FIRST(&p->all), *next; s; s = next) {
        next = TAILQ_NEXT(s, of_all);
        follow(p, s);
    }
    if (p->survey_ms && p->survey_ms < p->now_ms + RETRY_MS) p->survey_ms = p->now_ms + RETRY_MS;
}

static uint64_t declared_ms(const struct packs *p, const struct spooled *s)
{
    const struct bucket_remote *remote = p->options.remote;
    struct remote_volume volume;
    struct remote_pack pack;
    if (s->volume) return remote->volume(remote->self, &s->shelf->bucket, s->volume->id, &volume) ? volume.declared_ms : UINT64_MAX;
    return remote->pack(remote->self, &s->shelf->bucket, s->pack->id, &pack) ? pack.declared_ms : UINT64_MAX;
}

void packs_note_settled(struct packs *p, const struct bucket_id *bucket, uint64_t before_ms)
{
    survey(p);
    const struct pack_shelf *shelf = spooled_shelf(p, bucket);
    for (struct spooled *s = shelf ? TAILQ_FIRST(&shelf->all) : NULL; s; s = TAILQ_NEXT(s, of_shelf))
        if (s->found && s->state == SPOOLED_STORED && declared_ms(p, s) < before_ms) *(s->volume ? &s->volume->stored_at : &s->stored_at) = 0;
    p->surveyed = false;
}

bool pack_ship_release(struct packs *p, uint64_t spool_max)
{
    uint64_t before = p->status.spool_bytes;
    survey(p);
    for (struct spooled *s = TAILQ_FIRST(&p->all), *next; s && p->status.spool_bytes >= spool_max; s = next) {
        next = TAILQ_NEXT(s, of_all);
        if (s->state == SPOOLED_STORED) pack_ship_settle(p, s);
    }
    return p->status.spool_bytes < before;
}

/* ---- hashing ---- */

static int make_durable(struct pack_job *job, int fd)
{
    const struct dsdn_io *io = job->packs->options.io;
    /* If an fsync of an earlier run failed, the system shows bytes that the disk lacks. */
    if (job->rewrite) return dsdn_io_settle(io, fd, 0, job->size, job->path, &job->error);
    int rc = job->truncate ? dsdn_io_truncate(io, fd, job->size, job->path, &job->error) : DSDN_OK;
    if (!rc && (job->sync || job->truncate)) rc = spooled_sync(job->packs, job->path, &job->error);
    if (!rc && job->sync_name) rc = spooled_sync(job->packs, NULL, &job->error);
    return rc;
}

static int hash_file(struct pack_job *job, int fd)
{
    uint8_t *leaf = malloc(job->size < DSDN_LEAF_BYTES ? job->size : DSDN_LEAF_BYTES);
    if (!leaf) return pack_no_memory(&job->error);
    struct dsdn_sha256 content;
    dsdn_sha256_init(&content);
    int rc = DSDN_OK;
    for (uint32_t at = 0; !rc && at < job->size; at += DSDN_LEAF_BYTES) {
        uint32_t len = job->size - at < DSDN_LEAF_BYTES ? job->size - at : DSDN_LEAF_BYTES;
        rc = dsdn_io_read_at(job->packs->options.io, fd, leaf, len, at, job->path, &job->error);
        const uint32_t number = at / DSDN_LEAF_BYTES;
        const struct midstate_leaf next = {job->midstates, leaf, job->hashes + (size_t)number * 32};
        if (!rc) midstate_hash_leaves(&content, &next, 1, number, len);
    }
    dsdn_sha256_final(&content, job->content);
    free(leaf);
    return rc;
}

static void hash_run(struct work_item *item)
{
    struct pack_job *job = (struct pack_job *)item;
    const struct dsdn_io *io = job->packs->options.io;
    int fd;
    if ((job->code = dsdn_io_open(io, job->path, O_RDWR, 0, &fd, &job->error))) return;
    job->code = make_durable(job, fd);
    if (!job->code) job->code = hash_file(job, fd);
    io->close(io->self, fd);
}

static void hash_done(struct work_item *item)
{
    struct pack_job *job = (struct pack_job *)item;
    struct packs *p = job->packs;
    struct spooled *s = job->spooled;
    size_t len = (size_t)leaf_cnt(job->size) * 32;
    if (s && !job->code && !(s->hashes = malloc(len))) job->code = pack_no_memory(&job->error);
    if (s && job->code) {
        note_failure(p, s, &job->error);
    } else if (s) {
        memcpy(s->hashes, job->hashes, len);
        memcpy(s->content, job->content, 32);
        dsdn_leaves_root(s->hashes, leaf_cnt(s->size), s->leaf_root);
        note_success(s);
        spooled_clean(p, s);
        spooled_set(p, s, SPOOLED_UNDECLARED, s->size);
        if (s->found) p->surveyed = false; /* the log may have it */
    }
    p->changed = true;
    job_free(job);
}

static bool start_hash(struct packs *p)
{
    struct spooled *s = next_of(p->to_hash);
    if (!s || p->hashing || atomic_load(&p->broken)) return false;
    struct pack_job *job = p->hashing = job_new(p, s, hash_run, hash_done);
    if (!job) return false;
    struct remote_pack row;
    job->rewrite = s->found && !p->options.remote->pack(p->options.remote->self, &s->pack->bucket, s->pack->id, &row);
    if (!p->midstates) p->midstates = midstate_file_new(job->path);
    job->midstates = s->midstates = midstate_list_new(p->midstates, job->size);
    job->truncate = s->ragged;
    job->sync = s->dirty_in || s->found;
    job->sync_name = s->new_name;
    pack_run(p, &job->item);
    return true;
}

void pack_ship_sealed(struct packs *p, struct spooled *s)
{
    p->changed = true;
    if (s->found) return; /* the first survey looks at it */
    follow(p, s);
    if (p->options.jobs) start_hash(p);
}

/* ---- pushing ---- */

static void load_run(struct work_item *item)
{
    struct pack_job *job = (struct pack_job *)item;
    const struct dsdn_io *io = job->packs->options.io;
    int fd;
    if ((job->code = dsdn_io_open(io, job->path, O_RDONLY, 0, &fd, &job->error))) return;
    job->bytes = malloc(job->size);
    job->code = job->bytes ? dsdn_io_read_at(io, fd, job->bytes, job->size, 0, job->path, &job->error) : pack_no_memory(&job->error);
    io->close(io->self, fd);
}

static void load_done(struct work_item *item)
{
    struct pack_job *job = (struct pack_job *)item;
    job->running = false;
    if (!job->spooled) job_free(job);
}

static void advance_push(struct packs *p, struct pack_job *job)
{
    struct spooled *s = job->spooled;
    if (job->running) return;
    if (!job->code && !job->push.hashes) {
        job->push = (struct remote_push){.bucket = s->pack->bucket, .pack = s->pack->id, .bytes = {job->bytes, job->size}, .hashes = s->hashes,
                                         .midstates = &s->midstates, .code = DSDN_E_AGAIN};
        job->started_ms = p->now_ms;
        p->options.remote->push(p->options.remote->self, &job->push);
        p->changed = true; /* the caller's loop has to give the remote a turn */
    }
    if (job->push.code == DSDN_E_AGAIN) {
        if (p->now_ms - job->started_ms < PUSH_MAX_MS) return;
        job->code = dsdn_fail(&job->error, DSDN_E_IO, "no node took the pack within %d minutes", PUSH_MAX_MS / 60000);
    }
    if (job->code || job->push.code) {
        note_failure(p, s, job->code ? &job->error : &job->push.error);
        p->push_ms = p->now_ms + RETRY_MS; /* or a large spool is read over and over while the nodes are away */
    } else {
        note_success(s);
        retry_at(p, s, p->now_ms + LIVE_WAIT_MS);
    }
    job_free(job);
}

static void push_step(struct packs *p)
{
    uint64_t bytes = 0;
    for (int i = 0; i < PACK_PUSHES; i++) {
        if (p->pushing[i]) advance_push(p, p->pushing[i]);
        if (p->pushing[i]) bytes += p->pushing[i]->size;
    }
    for (int i = 0; i < PACK_PUSHES && p->now_ms >= p->push_ms; i++) {
        struct spooled *s = next_of(p->to_push);
        if (!s || (s->size > SMALL_PACK && bytes + s->size > PUSH_BYTES_MAX)) return;
        if (p->pushing[i]) continue;
        if (!(p->pushing[i] = job_new(p, s, load_run, load_done))) return;
        bytes += s->size;
        pack_run(p, &p->pushing[i]->item);
        advance_push(p, p->pushing[i]);
    }
}

void pack_ship_step(struct packs *p)
{
    uint64_t bytes = 0;
    survey(p);
    for (int i = 0; i < HASHES_PER_STEP && bytes < BUCKET_PACK_MAX; i++) {
        const struct spooled *s = next_of(p->to_hash);
        bytes += s ? s->size : 0;
        if (!start_hash(p)) break;
    }
    survey(p);
    push_step(p);
}

/* A job that was added while the workers were ending has never run. */
void pack_ship_close(struct packs *p)
{
    if (p->hashing) job_free(p->hashing);
}

/* ---- for the publisher ---- */

uint32_t packs_undeclared(struct packs *p, const struct bucket_id *bucket, struct remote_change *changes, uint32_t cap)
{
    survey(p);
    const struct pack_shelf *shelf = spooled_shelf(p, bucket);
    uint32_t cnt = 0;
    if (!shelf || !p->writes || !shelf->undeclared_cnt) return 0;
    for (const struct spooled *s = TAILQ_FIRST(&shelf->all); s && cnt < cap; s = TAILQ_NEXT(s, of_shelf)) {
        if (s->state != SPOOLED_UNDECLARED) continue;
        struct remote_change *c = &changes[cnt++];
        *c = (struct remote_change){.action = REMOTE_DECLARE, .bucket = *bucket, .pack = s->pack->id, .size = s->size};
        memcpy(c->content, s->content, 32);
        memcpy(c->leaf_root, s->leaf_root, 32);
    }
    return cnt;
}

static int waiting(struct packs *p, const struct spooled *s, struct dsdn_error *error)
{
    const struct dsdn_error *trouble = s->state <= SPOOLED_SEALED && atomic_load(&p->broken) ? &p->failure : s->trouble;
    if (trouble) return dsdn_fail(error, DSDN_E_AGAIN, "waiting to store pack %016" PRIx64 ": %s", s->pack->id, trouble->message);
    if (s->volume) return spooled_volume_waiting(s->volume, error);
    if (s->state == SPOOLED_DECLARED)
        return dsdn_fail(error, DSDN_E_AGAIN, "waiting for nodes to store pack %016" PRIx64 " (%u of %u copies)", s->pack->id, s->live, s->copies);
    return dsdn_fail(error, DSDN_E_AGAIN, "waiting for pack %016" PRIx64 " to be %s", s->pack->id,
                     s->state == SPOOLED_OPEN     ? "sealed"
                     : s->state == SPOOLED_SEALED ? "synced and hashed"
                                                  : "declared in the log");
}

int packs_stored(struct packs *p, const struct bucket_id *bucket, uint64_t id, struct dsdn_error *error)
{
    survey(p);
    struct spooled *s = spooled_find(p, bucket, id);
    if (s) spooled_need(p, s);
    if (s && s->state == SPOOLED_CLASHED)
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "the log has other bytes for pack %016" PRIx64 "; a copy of %s may have been used", id, p->dir);
    if (s) return s->state == SPOOLED_STORED ? DSDN_OK : waiting(p, s, error);
    struct remote_pack row;
    struct remote_log log;
    if (p->options.remote->pack(p->options.remote->self, bucket, id, &row) && !row.deleted) return DSDN_OK;
    p->options.remote->log(p->options.remote->self, &log);
    if (!log.live) return dsdn_fail(error, DSDN_E_AGAIN, "waiting for the newest state of the log");
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "neither the spool nor the log has pack %016" PRIx64, id);
}

bool packs_is_stored(const struct packs *p, const struct bucket_id *bucket, uint64_t id)
{
    const struct spooled *s = spooled_find(p, bucket, id);
    return s && s->state == SPOOLED_STORED;
}

bool packs_mostly_stored(const struct packs *p, const struct bucket_id *bucket, uint64_t id)
{
    const struct spooled *s = spooled_find(p, bucket, id);
    if (s && s->volume) return s->volume->mostly_stored;
    return s && s->state == SPOOLED_DECLARED && 2 * s->live > s->copies;
}
