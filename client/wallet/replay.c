#include "client/wallet/history.h"

#include "client/light.h"
#include "roles/chain/books.h"
#include "roles/dsdn.h"
#include "services/host/log_damage.h"
#include "statemachine/checkpoint.h"

#include <errno.h>
#include <sys/random.h>

int wallet_log_open(struct dsdn *a, struct wallet_log *log, struct dsdn_error *error)
{
    struct dsdn_follow_status status;
    int rc = agent_need_log(a, error);
    if (rc) return rc;
    (void)client_log_copy_enter(&a->copy, true);
    rc = dsdn_follow_sync(a->follower.follow, error);
    client_log_copy_leave(&a->copy);
    dsdn_follow_status(a->follower.follow, &status);
    *log = (struct wallet_log){dsdn_follow_store(a->follower.follow), a->copy.dir, status.first, status.next, status.settled, &a->options};
    return rc;
}

int wallet_log_read(const struct wallet_log *log, uint64_t sequence, struct dsdn_buffer *buffer, struct dsdn_batch *batch, struct dsdn_error *error)
{
    struct dsdn_record record;
    const struct dsdn_options *o = log->options;
    *batch = (struct dsdn_batch){.len = 0};
    if (o && o->cancelled && o->cancelled(o->self)) return dsdn_fail(error, DSDN_E_INTERRUPTED, "stopped while reading the log");
    int rc = dsdn_store_read(log->store, sequence, buffer, &record, error);
    return rc ? log_damage_mark(log->dir, rc, error) : dsdn_batch_decode(record.batch, record.len, batch, error);
}

int wallet_log_find_time(const struct wallet_log *log, uint64_t time_ms, uint64_t *first, struct dsdn_error *error)
{
    struct dsdn_buffer buffer = {.len = 0};
    int rc = DSDN_OK;
    *first = log->first;
    for (uint64_t end = log->end; !rc && *first < end;) {
        uint64_t middle = *first + (end - *first) / 2;
        struct dsdn_batch batch;
        rc = wallet_log_read(log, middle, &buffer, &batch, error);
        if (batch.header.time_ms < time_ms)
            *first = middle + 1;
        else
            end = middle;
    }
    dsdn_buffer_free(&buffer);
    return rc;
}

int wallet_fail_pruned(const struct wallet_log *log, struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_INCOMPLETE,
                     "this needs older history: the home's copy of the log starts at batch %llu.  A home without the file prune-log keeps all history",
                     (unsigned long long)log->first);
}

/* ---- steps ---- */

struct replay {
    const struct wallet_watcher *watcher;
    const struct dsdn_engine *engine;
    struct dsdn_prepared batch;
    const struct dsdn_prepared_bundle *running; /* whose events are running */
    size_t told_cnt;                            /* movements of the batch that earlier steps had */
    bool lacks_memory;
};

static const struct dsdn_prepared_bundle *if_own(const struct dsdn_prepared_bundle *b, const uint8_t account[32])
{
    return b && b->bundle.kind != DSDN_BUNDLE_AUTHORITY && dsdn_equal32(b->bundle.author, account) ? b : NULL;
}

static const struct dsdn_prepared_bundle *own_direct(const struct dsdn_prepared *batch, const uint8_t account[32])
{
    for (uint32_t i = 0; i < batch->bundle_cnt && batch->bundles[i].bundle.kind == DSDN_BUNDLE_DIRECT; i++)
        if (if_own(&batch->bundles[i], account)) return &batch->bundles[i];
    return NULL;
}

static bool is_fee_of(const struct dsdn_movement *m, const uint8_t account[32])
{
    if (m->from.kind != &dsdn_books_account || !dsdn_equal32(m->from.owner, account)) return false;
    return m->to.kind == &dsdn_books_treasury || strcmp(m->reason, "gas") == 0 || strstr(m->reason, "_fee");
}

static void on_step(void *self, const struct dsdn_state *s, const struct dsdn_step *step)
{
    struct replay *r = self;
    const uint8_t *account = r->watcher->account;
    struct wallet_step told = {.state = s, .batch = &r->batch, .step = step};
    const struct dsdn_movement *list = NULL;
    size_t cnt = 0;
    if (step->kind == DSDN_STEP_NONCE) r->running = &r->batch.bundles[step->number];
    if (step->kind == DSDN_STEP_NONCE || step->kind == DSDN_STEP_EVENT) told.own = if_own(r->running, account);
    if (step->kind == DSDN_STEP_SCHEDULE) told.own = own_direct(&r->batch, account); /* forced inclusion is paid before anything else */
    if (dsdn_engine_movements(r->engine, &list, &cnt, NULL)) r->lacks_memory = true;
    for (; r->told_cnt < cnt; r->told_cnt++)
        if (is_fee_of(&list[r->told_cnt], account)) told.fee += list[r->told_cnt].amount;
    r->watcher->step(r->watcher->self, &told);
}

/* ---- replaying ---- */

static int restore(const struct wallet_log *log, uint64_t latest, struct dsdn_engine **engine, struct dsdn_error *error)
{
    struct dsdn_engine_options options = {.hash_seed = 0};
    struct dsdn_checkpoint_info info;
    char dir[DSDN_CHECKPOINT_PATH], path[DSDN_CHECKPOINT_PATH];
    if (getrandom(&options.hash_seed, sizeof options.hash_seed, 0) < 0) return dsdn_fail_errno(error, errno, "reading random bytes");
    int rc = client_path(log->dir, "log", dir, error);
    if (rc) return rc;
    if (!dsdn_checkpoint_nearest(&dsdn_catalogue, &(struct dsdn_checkpoint_options){.engine = &options, .skip_verify = true}, log->store, dir, latest, engine, &info, path))
        return info.sequence < log->first ? wallet_fail_pruned(log, error) : DSDN_OK;
    if (log->first) return wallet_fail_pruned(log, error);
    struct dsdn_view genesis = dsdn_store_genesis(log->store);
    rc = dsdn_engine_new(&dsdn_catalogue, &options, engine, error);
    return rc ? rc : dsdn_engine_genesis(*engine, genesis.bytes, genesis.len, error);
}

static void tell_changes(const struct wallet_watcher *w, struct dsdn_engine *engine, const struct dsdn_prepared *batch)
{
    w->changed(w->self, dsdn_engine_state(engine), batch);
    dsdn_engine_seen(engine);
}

/* The follower has judged and verified these batches already. */
static int run(const struct wallet_log *log, uint64_t from, struct dsdn_engine *engine, struct replay *r, struct dsdn_buffer *buffer,
               struct dsdn_error *error)
{
    const struct wallet_watcher *w = r->watcher;
    const struct dsdn_state *s = dsdn_engine_state(engine);
    for (uint64_t sequence = dsdn_head(s)->sequence; sequence < log->end; sequence++) {
        struct dsdn_batch batch;
        int rc = wallet_log_read(log, sequence, buffer, &batch, error);
        if (rc) return rc;
        if (sequence == from && w->changed) {
            if ((rc = dsdn_engine_track(engine, error))) return rc;
            tell_changes(w, engine, NULL);
        }
        if (sequence >= from && !w->before(w->self, s, &batch.header)) return DSDN_OK;
        if (sequence == from) {
            r->engine = engine;
            dsdn_engine_record_movements(engine);
            if (w->step) dsdn_engine_observe(engine, on_step, r);
        }
        r->told_cnt = 0;
        rc = dsdn_prepare(&r->batch, &dsdn_catalogue, dsdn_engine_seed(engine), batch.bytes, batch.len, error);
        if (!rc) rc = dsdn_engine_apply(engine, &r->batch, error);
        if (!rc && r->lacks_memory) rc = dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the movements of a batch");
        if (rc) return rc;
        if (sequence >= from && w->changed) tell_changes(w, engine, &r->batch);
    }
    (void)w->before(w->self, s, NULL);
    return DSDN_OK;
}

int wallet_replay(const struct wallet_log *log, uint64_t from, const struct wallet_watcher *watcher, struct dsdn_error *error)
{
    struct replay r = {.watcher = watcher};
    struct dsdn_buffer buffer = {.len = 0};
    struct dsdn_engine *engine = NULL;
    int rc = restore(log, from, &engine, error);
    if (!rc && watcher->begins_at_checkpoint) from = dsdn_head(dsdn_engine_state(engine))->sequence;
    if (!rc) rc = run(log, from, engine, &r, &buffer, error);
    dsdn_prepared_free(&r.batch);
    dsdn_buffer_free(&buffer);
    dsdn_engine_free(engine);
    return rc;
}
