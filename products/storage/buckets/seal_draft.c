/* seal_draft.c: takes one seal from a draft to the log.
 *
 * It gathers the packs into checked volumes, writes its own map, stores and checks its own packs, and locks
 * the volumes and then itself.  Its packs are only in memory: a writer that is interrupted makes a new seal,
 * and upkeep deletes the old one. */
#include "products/storage/buckets/seal_private.h"

#include "log/array.h"
#include "log/chunk_tree.h"
#include "roles/amount.h"
#include "products/storage/buckets/merge.h"
#include "products/storage/buckets/volume.h"

#include <inttypes.h>
#include <sodium.h>
#include <stdlib.h>
#include <sys/param.h>

enum {
    REPLICAS_MAX = 256, /* that one lock covers */
    RETRY_MS = 2000,
    COPY_WAIT_MS = 60000,  /* for nodes to make the other copies */
    OVERDUE_MS = 60000,    /* then most copies suffice, so that one holder cannot prevent a lock */
    TRANSIT_MS = 10000,    /* the log rejects a lock that ends on its way there */
    PROPOSALS_MAX = 6,     /* without effect */
    STORE_MAX_MS = 7200000 /* the log replaces a node that does not store its copy within half of this */
};

enum stage { STAGE_GATHER, STAGE_MAP, STAGE_HASH, STAGE_DECLARE, STAGE_STORE, STAGE_LOCK };

struct own_pack {
    uint8_t *bytes;
    uint32_t size, cap;
    uint8_t content[32], leaf_root[32], hashes[BUCKET_PACK_MAX / DSDN_LEAF_BYTES * 32];
};

struct pack_need {
    uint64_t pack, until_ms;
};

struct seal_work {
    enum stage stage;
    size_t at; /* how far the stage is */
    struct pack_need *needs;
    size_t need_cnt, need_cap;
    struct gathering *gathering;
    struct run_writer *map;

    struct own_pack *packs;
    size_t pack_cnt, pack_cap;
    uint8_t copies, root[32];
    struct remote_push push;
    struct remote_check check;
    bool pushing, checking;
    uint64_t progress_ms, push_ms, check_ms;

    uint32_t proposals;
    uint64_t propose_ms, stamp;
    struct dsdn_error why; /* the last setback */
};

struct seal_draft *draft_new(struct bucket *b, const struct bucket_commit *commit, uint64_t first_pack)
{
    struct seal_draft *d = malloc(sizeof *d);
    if (!d) return NULL;
    *d = (struct seal_draft){
        .bucket = b, .first_pack = first_pack, .commit = *commit, .work = calloc(1, sizeof *d->work)};
    if (!d->work) return free(d), NULL;
    d->commit.map_cnt = d->commit.progress_cnt = d->commit.settings.reader_cnt = 0;
    d->commit.settings.format1 = false;
    d->commit.settings.tail = (struct bucket_tail){};
    d->work->copies = bucket_copies(&b->settings);
    return d;
}

static void stop_transfers(struct seal_draft *d)
{
    const struct bucket_remote *remote = remote_of(d->bucket);
    struct seal_work *w = d->work;
    if (w->pushing && w->push.code == DSDN_E_AGAIN) remote->cancel_push(remote->self, &w->push);
    if (w->checking && w->check.code == DSDN_E_AGAIN) remote->cancel_check(remote->self, &w->check);
    w->pushing = w->checking = false;
}

void draft_free(struct seal_draft *d)
{
    if (!d) return;
    struct seal_work *w = d->work;
    stop_transfers(d);
    gathering_free(w->gathering);
    if (w->map) run_writer_free(w->map);
    for (size_t i = 0; i < w->pack_cnt; i++) free(w->packs[i].bytes);
    free(w->packs);
    free(w->needs);
    free(w);
    free(d->packs.ids);
    free(d->leave.ids);
    free(d->record.volumes.items);
    sodium_memzero(&d->commit, sizeof d->commit);
    free(d);
}

/* ---- for its author ---- */

static int append(void *self, struct dsdn_view bytes, struct bucket_span *span, struct dsdn_error *error)
{
    struct seal_draft *d = self;
    struct seal_work *w = d->work;
    if (!w->pack_cnt || w->packs[w->pack_cnt - 1].size + bytes.len > BUCKET_PACK_MAX) {
        if ((w->pack_cnt + 1) * w->copies > REPLICAS_MAX)
            return dsdn_fail(error, DSDN_E_TOO_LARGE, "the bucket is too large for one lock with %u copies",
                             w->copies);
        if (!ARRAY_ADD(w->packs, w->pack_cnt, w->pack_cap, (struct own_pack){.size = 0})) return seal_fail_memory(error);
    }
    struct own_pack *p = &w->packs[w->pack_cnt - 1];
    if (!ARRAY_RESERVE_UP_TO(p->bytes, p->cap, p->size + bytes.len, BUCKET_PACK_MAX)) return seal_fail_memory(error);
    memcpy(p->bytes + p->size, bytes.bytes, bytes.len);
    *span = (struct bucket_span){d->first_pack + w->pack_cnt - 1, p->size, (uint32_t)bytes.len};
    p->size += span->len;
    d->bytes += span->len;
    return DSDN_OK;
}

struct run_writer *draft_run_writer(struct seal_draft *d)
{
    return run_writer_new(&(struct run_sink){append, d}, d->commit.settings.enc);
}

int draft_need(struct seal_draft *d, uint64_t pack, uint64_t until_ms, struct dsdn_error *error)
{
    struct seal_work *w = d->work;
    if (!ARRAY_ADD(w->needs, w->need_cnt, w->need_cap, (struct pack_need){pack, until_ms})) return seal_fail_memory(error);
    return pack_set_add(&d->packs, pack) ? DSDN_OK : seal_fail_memory(error);
}

int seal_locate(struct bucket *b, uint64_t pack, struct pack_place *place, struct remote_volume *row,
                struct dsdn_error *error)
{
    struct remote_pack loose;
    int rc = map_find(b, &b->commit, pack, place, error);
    if (rc ||
        (place->volume && seal_volume_row(b, place->volume, row) && row->live >= volume_data_cnt(row->code)))
        return rc;
    *row = (struct remote_volume){.id = 0};
    if (remote_of(b)->pack(remote_of(b)->self, &b->id, pack, &loose) && loose.live && !loose.deleted) {
        *place = (struct pack_place){.len = loose.size};
        return DSDN_OK;
    }
    if (packs_place(b->space->packs, &b->id, pack) == PACKS_IN_SPOOL)
        return dsdn_fail(error, DSDN_E_AGAIN, "waiting for nodes to store pack %016" PRIx64, pack);
    return dsdn_fail(error, DSDN_E_INCOMPLETE,
                     "the network has lost pack %016" PRIx64 "; run `dsdn bucket verify`", pack);
}

/* ---- writing ---- */

static void note_progress(struct seal_draft *d)
{
    struct seal_work *w = d->work;
    (void)space_yield(d->bucket->space, "", NULL);
    w->progress_ms = d->bucket->space->now_ms;
    w->proposals = 0;
    w->propose_ms = w->push_ms = w->check_ms = w->stamp = 0;
    w->why.code = DSDN_OK;
}

static int gather(struct seal_draft *d, struct dsdn_error *error)
{
    struct seal_work *w = d->work;
    if (!w->gathering && !(w->gathering = gathering_new(d->bucket, &d->packs, &d->leave)))
        return seal_fail_memory(error);
    return gathering_step(w->gathering, error);
}

static int fail_volume(uint64_t id, struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_IO, "volume %016" PRIx64 " was removed before it was locked", id);
}

static int compare_place(const void *key, const void *item)
{
    uint64_t a = *(const uint64_t *)key, b = ((const struct gathered_pack *)item)->pack;
    return (a > b) - (a < b);
}

static int describe_volumes(struct seal_draft *d, const struct gathered_pack *places, size_t cnt,
                            struct dsdn_error *error)
{
    const struct seal_work *w = d->work;
    struct sealed_volumes *volumes = &d->record.volumes;
    struct remote_volume row;
    for (size_t i = 0; i < w->need_cnt; i++) {
        const struct gathered_pack *place =
            bsearch(&w->needs[i].pack, places, cnt, sizeof *places, compare_place);
        struct sealed_volume *v = sealed_volumes_find(volumes, place->volume);
        v->until_ms = MAX(v->until_ms, w->needs[i].until_ms);
    }
    for (size_t i = 0; i < volumes->cnt; i++) {
        struct sealed_volume *v = &volumes->items[i];
        if (!seal_volume_row(d->bucket, v->id, &row)) return fail_volume(v->id, error);
        if (!w->need_cnt) v->until_ms = d->record.until_ms;
        sealed_volume_digest(&row, v->digest);
    }
    return DSDN_OK;
}

static int write_commit(struct seal_draft *d, struct dsdn_error *error)
{
    struct bucket_commit *c = &d->commit;
    uint8_t record[BUCKET_COMMIT_MAX];
    struct bucket_span span = {0};
    uint32_t len = 0;
    if (c->run_cnt == BUCKET_RUNS_MAX)
        return dsdn_fail(error, DSDN_E_TOO_LARGE, "the index has too many runs for a seal");
    struct run_writer *writer = draft_run_writer(d);
    if (!writer) return seal_fail_memory(error);
    int rc = seal_record_write(&d->record, writer, error);
    if (!rc) rc = run_writer_finish(writer, &c->runs[c->run_cnt++], error);
    run_writer_free(writer);
    if (!rc) rc = bucket_commit_seal(c, &d->bucket->id, record, &len, error);
    if (!rc) rc = append(d, (struct dsdn_view){record, len}, &span, error);
    if (!rc) bucket_root_of(span.pack, (struct dsdn_view){record, len}, d->work->root);
    return rc;
}

static int write_map(struct seal_draft *d, struct dsdn_error *error)
{
    struct seal_work *w = d->work;
    size_t cnt;
    const struct gathered_pack *places = gathering_places(w->gathering, &cnt);
    int rc = w->map || (w->map = draft_run_writer(d)) ? DSDN_OK : seal_fail_memory(error);
    for (size_t end = MIN(cnt, w->at + SEAL_STEP_ENTRIES); !rc && w->at < end; w->at++) {
        const struct gathered_pack *p = &places[w->at];
        const struct map_entry entry = {p->pack, {.volume = p->volume, .offset = p->offset, .len = p->len}};
        rc = sealed_volumes_add(&d->record.volumes, p->volume) ? map_run_add(w->map, &entry, error)
                                                               : seal_fail_memory(error);
    }
    if (!rc && w->at < cnt) return space_yield(d->bucket->space, "writing a seal", error);
    if (!rc) rc = run_writer_finish(w->map, d->commit.map, error);
    if (!rc) rc = describe_volumes(d, places, cnt, error);
    d->commit.map_cnt = cnt != 0;
    return rc ? rc : write_commit(d, error);
}

static int hash_next(struct seal_draft *d, struct dsdn_error *error)
{
    struct own_pack *p = &d->work->packs[d->work->at++];
    struct dsdn_sha256 content;
    uint32_t leaves = 0;
    dsdn_sha256_init(&content);
    for (uint32_t at = 0; at < p->size; at += DSDN_LEAF_BYTES)
        dsdn_leaf_hash_on(p->bytes + at, MIN(p->size - at, DSDN_LEAF_BYTES),
                          p->hashes + (size_t)32 * leaves++, &content);
    dsdn_sha256_final(&content, p->content);
    dsdn_leaves_root(p->hashes, leaves, p->leaf_root);
    return d->work->at < d->work->pack_cnt ? space_yield(d->bucket->space, "writing a seal", error) : DSDN_OK;
}

/* ---- storing ---- */

static bool find_own_pack(const struct seal_draft *d, size_t slot, struct remote_pack *row)
{
    const struct bucket_remote *remote = remote_of(d->bucket);
    return remote->pack(remote->self, &d->bucket->id, d->first_pack + slot, row) && !row->deleted &&
           dsdn_equal32(row->leaf_root, d->work->packs[slot].leaf_root);
}

static int fail_removed(struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_IO, "the seal was removed before it was locked");
}

static int await_log(struct seal_draft *d, const char *what, struct dsdn_error *error)
{
    const struct space *s = d->bucket->space;
    struct seal_work *w = d->work;
    if (w->proposals && s->trouble.code && s->trouble.code != DSDN_E_AGAIN) w->why = s->trouble;
    if (w->why.code == DSDN_E_INCOMPLETE) return dsdn_fail(error, w->why.code, "%s", w->why.message);
    if (w->proposals < PROPOSALS_MAX || s->now_ms < w->propose_ms)
        return dsdn_fail(error, DSDN_E_AGAIN, "waiting for the log to record %s", what);
    return dsdn_fail(error, DSDN_E_IO, "the log has not recorded %s: %s", what,
                     w->why.code ? w->why.message : "other writers came first");
}

static int declare(struct seal_draft *d, struct dsdn_error *error)
{
    struct seal_work *w = d->work;
    struct remote_pack row;
    for (; w->at < w->pack_cnt && find_own_pack(d, w->at, &row); w->at++) note_progress(d);
    return w->at < w->pack_cnt ? await_log(d, "a seal", error) : DSDN_OK;
}

static void push_pack(struct seal_draft *d)
{
    struct seal_work *w = d->work;
    const struct own_pack *p = &w->packs[w->at];
    uint64_t now_ms = d->bucket->space->now_ms;
    if (w->pushing && w->push.code != DSDN_E_AGAIN) {
        w->pushing = false;
        w->push_ms = now_ms + (w->push.code ? RETRY_MS : COPY_WAIT_MS);
        if (w->push.code) w->why = w->push.error;
    }
    if (w->pushing || now_ms < w->push_ms) return;
    w->push = (struct remote_push){.bucket = d->bucket->id,
                                   .pack = d->first_pack + w->at,
                                   .bytes = {p->bytes, p->size},
                                   .hashes = p->hashes};
    w->pushing = true;
    remote_of(d->bucket)->push(remote_of(d->bucket)->self, &w->push);
}

static bool passes_check(struct seal_draft *d)
{
    struct seal_work *w = d->work;
    uint64_t now_ms = d->bucket->space->now_ms;
    if (!w->checking && now_ms >= w->check_ms) {
        w->check = (struct remote_check){.bucket = d->bucket->id, .pack = d->first_pack + w->at};
        w->checking = true;
        remote_of(d->bucket)->check(remote_of(d->bucket)->self, &w->check);
    }
    if (!w->checking || w->check.code == DSDN_E_AGAIN) return false;
    w->checking = false;
    w->check_ms = now_ms + RETRY_MS;
    if (w->check.code) w->why = w->check.error;
    return !w->check.code;
}

static int store(struct seal_draft *d, struct dsdn_error *error)
{
    struct seal_work *w = d->work;
    struct remote_pack row;
    for (; w->at < w->pack_cnt; w->at++) {
        if (!find_own_pack(d, w->at, &row)) return fail_removed(error);
        if (row.live < row.copies) push_pack(d);
        bool is_overdue =
            2 * row.live > row.copies && d->bucket->space->now_ms - w->progress_ms >= OVERDUE_MS;
        if (!is_overdue && (row.live < row.copies || !passes_check(d)))
            return dsdn_fail(
                error, d->bucket->space->now_ms - w->progress_ms < STORE_MAX_MS ? DSDN_E_AGAIN : DSDN_E_IO,
                "waiting for nodes to store a seal%s%s", w->why.code ? ": " : "",
                w->why.code ? w->why.message : "");
        stop_transfers(d);
        note_progress(d);
    }
    return DSDN_OK;
}

/* ---- locking ---- */

/* 0: the lock is not needed. */
static uint64_t date_to_ask(const struct seal_draft *d, uint64_t locked_ms, uint64_t until_ms)
{
    uint64_t now_ms = lock_now(d->bucket);
    if (locked_ms >= until_ms || until_ms <= now_ms) return 0;
    return MAX(until_ms + (locked_ms ? d->extension_ms : 0), now_ms + TRANSIT_MS);
}

/* Passes the volumes that are locked, and prices the others. */
static int survey_volumes(struct seal_draft *d, struct dsdn_error *error)
{
    struct seal_work *w = d->work;
    struct remote_volume row;
    size_t first = d->record.volumes.cnt;
    d->price = seal_price(d->bucket, d->bytes, 0, d->record.until_ms);
    for (size_t i = w->at; i < d->record.volumes.cnt; i++) {
        const struct sealed_volume *v = &d->record.volumes.items[i];
        if (!sealed_volume_is_there(d->bucket, v, &row)) return fail_volume(v->id, error);
        uint64_t until_ms = date_to_ask(d, row.locked_ms, v->until_ms);
        if (until_ms) first = MIN(first, i);
        d->price = dsdn_capped_add(d->price, seal_volume_price(d->bucket, &row, until_ms));
    }
    if (first > w->at) note_progress(d);
    w->at = first;
    return DSDN_OK;
}

/* A part of the locks would protect nothing, so none is paid for unless all can be. */
static int lock(struct seal_draft *d, struct dsdn_error *error)
{
    const struct bucket_remote *remote = remote_of(d->bucket);
    struct seal_work *w = d->work;
    struct remote_seal row;
    uint64_t stamp = space_log(d->bucket->space).stamp;
    if (!remote->seal(remote->self, &d->bucket->id, d->first_pack, &row) || !dsdn_equal32(row.root, w->root))
        return fail_removed(error);
    int rc = w->stamp == stamp ? DSDN_OK : survey_volumes(d, error);
    if (rc) return rc;
    if (w->stamp != stamp && w->at == d->record.volumes.cnt && !seal_record_holds(d->bucket, &d->record))
        return dsdn_fail(error, DSDN_E_IO, "the lock of a volume was rolled back");
    w->stamp = stamp;
    if (w->at == d->record.volumes.cnt && row.locked_ms >= d->record.until_ms) return DSDN_OK;
    rc = remote->afford_lock(remote->self, d->price, error);
    d->lacks_funds = rc == DSDN_E_INCOMPLETE;
    if (d->lacks_funds) return DSDN_E_AGAIN;
    return rc ? rc : await_log(d, "a lock", error);
}

int draft_step(struct seal_draft *d, struct dsdn_error *error)
{
    static int (*const stages[])(struct seal_draft *, struct dsdn_error *) = {gather,  write_map, hash_next,
                                                                              declare, store,     lock};
    struct seal_work *w = d->work;
    if (d->record.until_ms <= lock_now(d->bucket)) return DSDN_OK;
    int rc = space_check_protocol(d->bucket->space, error);
    while (!rc && !(rc = stages[w->stage](d, error)) && w->stage != STAGE_LOCK) {
        w->stage++;
        w->at = 0;
        note_progress(d);
    }
    return rc;
}

/* ---- transactions ---- */

static uint32_t propose_packs(const struct seal_draft *d, struct remote_change *changes, uint32_t cap)
{
    const struct seal_work *w = d->work;
    struct remote_pack row;
    uint32_t cnt = 0;
    for (size_t slot = w->at; slot < w->pack_cnt && cnt < cap; slot++) {
        if (find_own_pack(d, slot, &row)) continue;
        struct remote_change *c = &changes[cnt++];
        *c = (struct remote_change){.action = REMOTE_DECLARE,
                                    .bucket = d->bucket->id,
                                    .pack = d->first_pack + slot,
                                    .size = w->packs[slot].size,
                                    .copies = w->copies,
                                    .enc = d->commit.settings.enc,
                                    .seal_slots = (uint16_t)w->pack_cnt};
        memcpy(c->content, w->packs[slot].content, sizeof c->content);
        memcpy(c->leaf_root, w->packs[slot].leaf_root, sizeof c->leaf_root);
        memcpy(c->root, w->root, sizeof c->root);
    }
    return cnt;
}

/* A transaction is not atomic, so the seal is locked in a later one than its volumes. */
static uint32_t propose_locks(const struct seal_draft *d, struct remote_change *changes, uint32_t cap)
{
    const struct sealed_volumes *volumes = &d->record.volumes;
    struct remote_change change = {.action = REMOTE_LOCK, .bucket = d->bucket->id, .pack = d->first_pack};
    struct remote_volume row;
    uint32_t cnt = 0;
    if (d->lacks_funds || d->work->stamp != space_log(d->bucket->space).stamp) return 0;
    if (d->work->at == volumes->cnt && (change.until_ms = date_to_ask(d, 0, d->record.until_ms)))
        changes[cnt++] = change;
    for (size_t i = d->work->at; i < volumes->cnt && cnt < cap; i++) {
        change.volume = volumes->items[i].id;
        if (seal_volume_row(d->bucket, change.volume, &row) &&
            (change.until_ms = date_to_ask(d, row.locked_ms, volumes->items[i].until_ms)))
            changes[cnt++] = change;
    }
    return cnt;
}

/* A change that is refused takes the space's whole transaction with it, so it is repeated ever more rarely.
 */
uint32_t draft_propose(struct seal_draft *d, struct remote_change *changes, uint32_t cap)
{
    struct seal_work *w = d->work;
    uint64_t now_ms = d->bucket->space->now_ms;
    if (!cap || now_ms < w->propose_ms || w->proposals == PROPOSALS_MAX) return 0;
    uint32_t cnt = w->stage == STAGE_DECLARE ? propose_packs(d, changes, cap)
                   : w->stage == STAGE_LOCK  ? propose_locks(d, changes, cap)
                                             : 0;
    if (cnt) w->propose_ms = now_ms + ((uint64_t)RETRY_MS << w->proposals++);
    return cnt;
}
