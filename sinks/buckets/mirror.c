/* mirror.c: decides whose writes a mirror has, and what its thread does next. */
#include "sinks/buckets/mirror.h"

#include "sinks/buckets/mirror_dir.h"
#include "sinks/buckets/mirror_thread.h"
#include "sinks/buckets/packs_private.h"
#include "sinks/buckets/private.h"
#include "sinks/publish/journal.h"

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>

enum {
    LATE_MS = 5000, /* of lag, after which writes also wait for the log */
    HUNG_S = 15,    /* without progress */
    RETRY_MS = 5000,
    LOOK_MS = 2000,        /* between updates that no record waits for ... */
    AHEAD_BYTES = 4 << 20, /* ... unless the spool has changed by so much */
    QUEUE_MAX = 8 << 20,
    SLACK = 1 << 20,
};

enum job { JOB_NONE, JOB_OPEN, JOB_OPEN_TO_REPLAY, JOB_REFILL, JOB_REPLAY, JOB_UPDATE };

struct mirror {
    struct mirror_thread thread;
    enum job job;
    /* While there is a job, the thread owns these. */
    struct mirror_dir dir;
    struct mirror_update update;
    struct dsdn_error result;

    struct mirror_status status;
    bool ours;        /* it is open, and has no writes that the spool lacks */
    bool continuous;  /* its journal, the update and the queue together have all records */
    bool keeps_names; /* its journal has transactions */
    bool behind;      /* it has been catching up since behind_ms */
    struct dsdn_text queue;
    uint64_t start_serial, update_serial, durable;
    uint64_t update_spool_bytes, rewritten_bytes;
    uint64_t next_ms, behind_ms, progress_ms;
    unsigned progress;
};

static void reset(struct dsdn_text *records)
{
    dsdn_text_free(records);
    dsdn_text_init(records, SIZE_MAX / 2, 0);
}

/* ---- on the thread ---- */

static int perform(struct mirror *m)
{
    switch (m->job) {
    case JOB_OPEN: return mirror_dir_open(&m->dir, NULL, &m->result);
    case JOB_OPEN_TO_REPLAY: return mirror_dir_open(&m->dir, &m->update.records, &m->result);
    case JOB_UPDATE: return mirror_dir_update(&m->dir, &m->update, &m->result);
    default: return mirror_dir_restore(&m->dir, m->job == JOB_REPLAY, &m->result);
    }
}

static void run_job(void *self)
{
    struct mirror *m = self;
    m->result = (struct dsdn_error)DSDN_ERROR_INIT;
    m->result.code = perform(m);
    if (m->result.code) mirror_dir_close(&m->dir); /* so that it can be unmounted */
}

static void release(void *self)
{
    struct mirror *m = self;
    mirror_dir_close(&m->dir);
    free(m->update.packs.items);
    dsdn_text_free(&m->update.records);
    dsdn_text_free(&m->queue);
    sodium_memzero(m->dir.key, sizeof m->dir.key);
    free(m);
}

/* ---- whose writes it has ---- */

static bool mirror_has_origin(const struct mirror *m, uint64_t origin)
{
    for (uint32_t i = 0; i < m->dir.found.origin_cnt; i++)
        if (m->dir.found.origins[i] == origin) return true;
    return false;
}

/* The spool has no transactions but those of runs that the mirror continues. */
static bool continues_spool(const struct space *s)
{
    for (const struct bucket *b = s->buckets; b; b = b->next)
        for (const struct transaction *t = b->first; t; t = t->next)
            if (!mirror_has_origin(s->mirror, t->header.origin)) return false;
    return true;
}

/* A mirror is never ahead of its own spool, unless that was put back from a backup. */
static bool is_copy_of_spool(const struct space *s)
{
    const struct journal_summary *found = &s->mirror->dir.found;
    return found->origins[0] == s->origins[0] ||
           (space_has_origin(s, found->origins[0]) && found->serial <= s->mirror->start_serial);
}

/* An empty mirror is newer too if another gateway has published the spool's transactions from it. */
static bool is_newer_than_spool(const struct space *s)
{
    return !is_copy_of_spool(s) &&
           (s->mirror->dir.found.transactions || (s->journal.live_bytes && continues_spool(s)));
}

static int fail_newer(const struct space *s, struct dsdn_error *error)
{
    if (continues_spool(s))
        return dsdn_fail(error, DSDN_E_USAGE,
                         "it is newer than the spool, and may have writes that the network lacks; start with "
                         "--take-over to replay it, or name another directory");
    return dsdn_fail(
        error, DSDN_E_USAGE,
        "it and the spool have writes of different gateways; to keep both, run without --mirror until "
        "`dsdn bucket flush` succeeds, move %.100s away, and start with --take-over and --mirror",
        s->options.dir);
}

/* ---- jobs ---- */

static int note_trouble(struct mirror *m, const struct dsdn_error *why)
{
    dsdn_fail(&m->status.trouble, why->code, "the mirror %.100s: %s", m->dir.path, why->message);
    if (why->code == DSDN_E_CHECKSUM) dsdn_error_at(&m->status.trouble, why->file, why->offset);
    return why->code;
}

static int fail_hung(struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_IO, "it has not responded for %d seconds", HUNG_S);
}

static bool has_progressed(struct mirror *m)
{
    unsigned before = m->progress;
    m->progress = m->dir.progress;
    return m->progress != before;
}

static void start_job(struct space *s, enum job job)
{
    s->mirror->job = job;
    s->mirror->progress_ms = s->now_ms;
    mirror_thread_run(&s->mirror->thread);
}

/* ---- opening ---- */

static int await_job(struct space *s, enum job job, struct dsdn_error *error)
{
    const struct mirror_options *o = s->options.mirror;
    struct mirror *m = s->mirror;
    start_job(s, job);
    for (int silent_s = 0; !mirror_thread_wait(&m->thread, 1);) {
        silent_s = has_progressed(m) ? 0 : silent_s + 1;
        if (silent_s == HUNG_S) return fail_hung(error);
        if (o->opening) o->opening(o->self);
    }
    m->job = JOB_NONE;
    *error = m->result;
    return error->code;
}

/* The journal comes last, so a replay that is interrupted is repeated. */
static int replay(struct space *s, struct dsdn_error *error)
{
    struct mirror *m = s->mirror;
    if (!s->options.mirror->replay || !continues_spool(s)) return fail_newer(s, error);
    int rc = await_job(s, JOB_REPLAY, error);
    if (rc) return rc;
    m->status.replayed = m->dir.found.transactions;
    rc = journal_replace(s, &m->update.records, error);
    m->start_serial = s->serial;
    return rc;
}

static bool can_start_without(const struct space *s, int code)
{
    bool is_misplaced = code == DSDN_E_USAGE || code == DSDN_E_LOCKED || code == DSDN_E_FORMAT ||
                        code == DSDN_E_WRONG_GENESIS;
    return !is_misplaced && s->serial && !s->options.mirror->replay;
}

static int attach(struct space *s, struct dsdn_error *error)
{
    struct mirror *m = s->mirror;
    int rc = await_job(s, s->options.mirror->replay ? JOB_OPEN_TO_REPLAY : JOB_OPEN, error);
    if (rc) return can_start_without(s, note_trouble(m, error)) ? DSDN_OK : rc;
    m->status.was_empty = m->dir.created;
    m->status.weakness = m->dir.weakness;
    m->ours = true;
    if (is_newer_than_spool(s)) return replay(s, error);
    return s->journal.live_bytes && is_copy_of_spool(s) ? await_job(s, JOB_REFILL, error) : DSDN_OK;
}

int spool_mirror_open(struct space *s, struct dsdn_error *error)
{
    static const char purpose[] = "DSDN-mirror-v1";
    const struct mirror_options *o = s->options.mirror;
    struct dsdn_error why = DSDN_ERROR_INIT;
    if (!o || !space_writes(s)) return DSDN_OK;
    if (strlen(o->dir) >= MIRROR_DIR_CAP || strlen(s->options.dir) >= MIRROR_DIR_CAP)
        return dsdn_fail(error, DSDN_E_USAGE, "the path of the mirror or of the spool is too long");
    struct mirror *m = s->mirror = calloc(1, sizeof *m);
    if (!m) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the mirror");
    m->thread = (struct mirror_thread){
        .run = run_job, .release = release, .self = m, .wake = o->wake, .waker = o->self};
    m->dir.io = o->io;
    m->dir.spool_io = s->options.io;
    m->dir.any_device = o->any_device;
    (void)snprintf(m->dir.path, sizeof m->dir.path, "%s", o->dir);
    (void)snprintf(m->dir.spool, sizeof m->dir.spool, "%s", s->options.dir);
    memcpy(m->dir.genesis, s->options.genesis, 32);
    (void)crypto_generichash(m->dir.key, 32, (const uint8_t *)purpose, strlen(purpose),
                             s->options.key->secret, 32);
    m->start_serial = s->serial;
    reset(&m->queue);
    reset(&m->update.records);
    if (!mirror_thread_start(&m->thread, &why) && !attach(s, &why)) return DSDN_OK;
    int rc = note_trouble(m, &why);
    if (error) *error = m->status.trouble;
    return rc;
}

void spool_mirror_close(struct space *s)
{
    if (!s->mirror) return;
    s->mirror->dir.cancelled = true;
    mirror_thread_end(&s->mirror->thread);
    s->mirror = NULL;
}

/* ---- updates ---- */

void mirror_add(struct space *s, const struct dsdn_text *records)
{
    struct mirror *m = s->mirror;
    if (!m || !m->continuous || !records->len) return;
    bool has_room = m->queue.len < QUEUE_MAX;
    if (has_room) dsdn_text_put(&m->queue, records->bytes, records->len);
    m->continuous = has_room && !m->queue.failed;
    if (!m->continuous) reset(&m->queue);
}

static bool list_packs(const struct packs *packs, struct mirror_packs *list)
{
    char path[PATH_MAX];
    list->cnt = 0;
    for (const struct spooled *p = TAILQ_FIRST(&packs->all); p; p = TAILQ_NEXT(p, of_all)) {
        pack_path(packs, p->pack, PACK_SPOOLED, 0, 0, path);
        if (!mirror_packs_add(list, strrchr(path, '/') + 1, p->size)) return false;
    }
    return true;
}

static bool needs_rewrite(const struct space *s)
{
    const struct mirror *m = s->mirror;
    return !m->continuous || (m->keeps_names && !s->journal.live_bytes) ||
           dsdn_journal_bytes(m->dir.journal) > 2 * (m->rewritten_bytes + s->journal.live_bytes) + SLACK;
}

/* No later transaction has been acknowledged at BUCKET_MIRROR. */
static uint64_t promised(const struct mirror *m)
{
    return m->durable > m->start_serial ? m->durable : m->start_serial;
}

/* Otherwise a pack that has left the spool may be in a volume that only the next records name. */
static bool is_promised_published(const struct space *s)
{
    for (const struct bucket *b = s->buckets; b; b = b->next) {
        const struct transaction *oldest = b->known ? b->unpublished : b->first;
        if (oldest && oldest->header.serial <= promised(s->mirror)) return false;
    }
    return true;
}

/* False: no memory. */
static bool prepare_update(struct space *s)
{
    struct mirror *m = s->mirror;
    struct mirror_update *u = &m->update;
    u->whole = needs_rewrite(s);
    u->drops_first = is_promised_published(s);
    reset(&u->records);
    if (!u->whole && m->queue.len) dsdn_text_put(&u->records, m->queue.bytes, m->queue.len);
    m->keeps_names = u->whole ? s->journal.live_bytes > 0 : m->keeps_names || m->queue.len;
    reset(&m->queue);
    m->continuous = true;
    m->update_serial = s->journal.durable;
    m->update_spool_bytes = s->packs->status.spool_bytes;
    if (u->whole && !journal_copy_durable(s, s->journal.durable > m->start_serial, &u->records)) return false;
    return !u->records.failed && list_packs(s->packs, &u->packs);
}

static bool is_update_due(const struct space *s)
{
    const struct mirror *m = s->mirror;
    return !m->continuous || m->queue.len || s->now_ms >= m->next_ms ||
           llabs((long long)(s->packs->status.spool_bytes - m->update_spool_bytes)) >= AHEAD_BYTES;
}

static void give_up(struct space *s, const struct dsdn_error *why)
{
    struct mirror *m = s->mirror;
    (void)note_trouble(m, why);
    m->ours = m->continuous = false;
    m->next_ms = s->now_ms + RETRY_MS;
    reset(&m->queue);
    s->changed = true;
}

static void start_next(struct space *s)
{
    struct mirror *m = s->mirror;
    if (m->ours ? !is_update_due(s) : s->now_ms < m->next_ms) return;
    if (!m->behind) m->behind_ms = s->now_ms;
    m->behind = true;
    if (!m->ours || prepare_update(s)) {
        start_job(s, m->ours ? JOB_UPDATE : JOB_OPEN);
        return;
    }
    dsdn_fail(&m->result, DSDN_E_NO_MEMORY, "out of memory");
    give_up(s, &m->result);
}

static int end_update(struct space *s, struct dsdn_error *error)
{
    struct mirror *m = s->mirror;
    struct pack_found missing;
    if (pack_name_parse(m->update.missing, true, &missing)) {
        m->continuous = false;
        return spooled_find(s->packs, &missing.bucket, missing.id)
                   ? dsdn_fail(error, DSDN_E_IO, "a pack is missing from the spool")
                   : DSDN_OK;
    }
    s->changed |= m->durable != m->update_serial;
    m->durable = m->update_serial;
    m->behind = false;
    m->next_ms = s->now_ms + LOOK_MS;
    m->status.trouble.code = DSDN_OK;
    m->status.bytes = dsdn_journal_bytes(m->dir.journal);
    if (m->update.whole) m->rewritten_bytes = m->status.bytes;
    for (size_t i = 0; i < m->dir.packs.cnt; i++) m->status.bytes += m->dir.packs.items[i].len;
    return DSDN_OK;
}

static int end_open(struct space *s, struct dsdn_error *error)
{
    s->mirror->ours = !is_newer_than_spool(s);
    return s->mirror->ours ? DSDN_OK : fail_newer(s, error);
}

static void poll_job(struct space *s)
{
    struct mirror *m = s->mirror;
    struct dsdn_error why = DSDN_ERROR_INIT;
    if (mirror_thread_wait(&m->thread, 0)) {
        if (m->result.code || (m->job == JOB_UPDATE ? end_update : end_open)(s, &m->result))
            give_up(s, &m->result);
        m->job = JOB_NONE;
        reset(&m->update.records);
    } else if (has_progressed(m)) {
        m->progress_ms = s->now_ms;
    } else if (s->now_ms - m->progress_ms >= HUNG_S * UINT64_C(1000) && !m->status.trouble.code) {
        (void)fail_hung(&why);
        (void)note_trouble(m, &why);
    }
}

void mirror_step(struct space *s)
{
    struct mirror *m = s->mirror;
    if (!m) return;
    bool was_late = m->status.lag_ms >= LATE_MS;
    if (m->job) poll_job(s);
    if (!m->job) start_next(s);
    s->changed |= m->job && !m->thread.started;
    m->status.lag_ms = m->behind ? s->now_ms - m->behind_ms : 0;
    s->changed |= !was_late && m->status.lag_ms >= LATE_MS;
    /* What was acknowledged may now be on one disk only, so it does not wait for the usual commit. */
    for (struct bucket *b = s->buckets; b && m->status.trouble.code; b = b->next)
        if (b->wanted < promised(m)) b->wanted = promised(m);
}

/* ---- status ---- */

bool mirror_has(const struct space *s, uint64_t serial)
{
    return s->mirror && !s->mirror->status.trouble.code && serial <= s->mirror->durable;
}

enum bucket_level mirror_level(const struct space *s, uint64_t serial)
{
    const struct mirror *m = s->mirror;
    bool keeps_up = m && !m->status.trouble.code && m->status.lag_ms < LATE_MS;
    return keeps_up || mirror_has(s, serial) ? BUCKET_MIRROR : BUCKET_LOG;
}

void mirror_status(const struct space *s, struct mirror_status *status)
{
    *status = s->mirror ? s->mirror->status : (struct mirror_status){.trouble = DSDN_ERROR_INIT};
}

/* ---- after a replay ---- */

/* The lost spool may have declared a pack of which the mirror has only the start.  Nobody can store that
 * chunk, so it is deleted, and the pack is declared again as it is.  The head needs none of the rest: only
 * later transactions can name it. */
uint32_t mirror_propose(struct space *s, struct remote_change *changes, uint32_t cap)
{
    uint32_t cnt = 0;
    for (struct spooled *p = s->mirror ? TAILQ_FIRST(&s->packs->all) : NULL, *next; p && cnt < cap;
         p = next) {
        next = TAILQ_NEXT(p, of_all);
        if (!p->outgrown || p->state != SPOOLED_DECLARED || p->live) continue;
        struct bucket *b = space_bucket(s, &p->pack->bucket, NULL);
        if (!b || bucket_follow(b, NULL)) continue;
        if (b->attempt && pack_set_has(&b->attempt->needs, p->pack->id))
            changes[cnt++] =
                (struct remote_change){.action = REMOTE_DELETE, .bucket = b->id, .pack = p->pack->id};
        else if (!b->first)
            packs_discard(s->packs, &b->id, p->pack->id);
    }
    return cnt;
}
