#include "products/ledger/service/ledger_meanwhile.h"

#include "products/ledger/service/ledger.h"
#include "statemachine/follow_owner.h"

#include <assert.h>

enum { ROOT_AGAIN_MS = 2, STANDBY_TURNS = 3 };

/* ---- serving ---- */

/* Subscribers and the host learn of a rollback only at the end of the tick. */
static bool may_serve(const struct ledger *l)
{
    struct dsdn_follow_status log;
    if (!l->seq.host.has_state || !l->seq.host.server || !l->seq.host.jobs || l->failure.code) return false;
    dsdn_follow_status(l->seq.follow, &log);
    return !log.halted && log.rollbacks == l->seq.host.log.rollbacks;
}

static void serve(struct ledger *l, bool waits)
{
    struct ledger_meanwhile *m = &l->meanwhile;
    assert(!m->is_serving);
    m->is_serving = m->is_long = true;
    loop_turn(&l->seq.host.loop, waits && !l->seq.serve.queue.first);
    if (l->seq.serve.queue.first || ledger_journal(l) || l->waiting.in_line.cnt) {
        (void)intake_judge(&l->seq.serve.queue);
        loop_turn(&l->seq.host.loop, false); /* sends the responses */
    }
    m->is_serving = false;
    m->bytes = 0;
}

void ledger_pause(void *self, size_t bytes)
{
    struct ledger *l = self;
    l->meanwhile.bytes += bytes;
    if (l->meanwhile.bytes < LEDGER_SLICE_BYTES || !may_serve(l)) return;
    serve(l, false);
    /* What has just run would otherwise wait for one more slice, although the standby answers sooner. */
    const uint64_t record = ledger_journal(l) ? dsdn_batch_journal_end(ledger_journal(l)) : 0;
    for (int turn = 0; turn < STANDBY_TURNS && ledger_preconfirm_awaits(l, record); turn++) serve(l, true);
}

void ledger_pause_again(struct ledger *l)
{
    if (l->meanwhile.is_long) ledger_pause(l, LEDGER_SLICE_BYTES);
}

/* ---- handing over ---- */

struct job {
    struct work_item item;
    void (*step)(void *argument);
    void *argument;
    bool has_ended;
};

static void on_run(struct work_item *item)
{
    const struct job *job = (struct job *)item;
    job->step(job->argument);
}

static void on_done(struct work_item *item)
{
    ((struct job *)item)->has_ended = true;
}

/* The first walk over some tables makes their indexes, which must not happen while another thread reads them.
 */
static bool make_indexes(const struct dsdn_state *s)
{
    struct dsdn_walk walk = {.scan = false};
    for (uint32_t i = 0; i < s->table_cnt && !walk.scan; i++)
        if (s->tables[i].asked && !s->tables[i].index[0]) dsdn_walk_begin(&walk, &s->tables[i], 0, NULL, 0);
    return !walk.scan;
}

void ledger_hand_over(struct ledger *l, void (*step)(void *argument), void *argument)
{
    struct job job = {{.run = on_run, .done = on_done}, step, argument, false};
    if (!may_serve(l) || !make_indexes(host_state(&l->seq.host))) {
        step(argument);
        return;
    }
    l->seq.host.follower.lent = true;
    workers_add(l->seq.host.jobs, WORK_USER, &job.item);
    while (!job.has_ended) {
        serve(l, true);
        workers_done(l->seq.host.jobs);
    }
    l->seq.host.follower.lent = false;
}

void ledger_hand_over_scan(void *self, void (*step)(void *argument), void *argument)
{
    struct ledger *l = self;
    const struct dsdn_state *s = host_state(&l->seq.host);
    uint64_t rows = 0;
    for (uint32_t i = 0; i < s->table_cnt; i++) rows += s->tables[i].live_cnt;
    if (rows > LEDGER_SLICE_ROWS)
        ledger_hand_over(l, step, argument);
    else
        step(argument);
}

/* ---- roots ---- */

static bool root_takes_long(const struct dsdn_state *s)
{
    uint64_t rows = 0;
    for (const struct dsdn_table *t = s->tables; t < s->tables + s->table_cnt; t++)
        rows += t->tree ? t->dirty_cnt : t->live_cnt;
    return rows > LEDGER_SLICE_ROWS;
}

static void ask_again(struct dsdn_request *r)
{
    void *self = r->state;
    r->state = NULL;
    r->route->answer(self, r);
}

bool ledger_waits_for_root(struct ledger *l, struct dsdn_request *r)
{
    struct ledger_meanwhile *m = &l->meanwhile;
    if (!l->seq.host.follower.lent && (m->has_no_root || !root_takes_long(host_state(&l->seq.host))))
        return false;
    m->wants_root = true;
    r->state = l;
    dsdn_request_after(r, ROOT_AGAIN_MS, ask_again);
    return true;
}

/* After a failure, requests try for themselves, and so get the reason. */
static void compute_root(void *self)
{
    struct ledger *l = self;
    struct dsdn_roots roots;
    l->meanwhile.has_no_root = dsdn_engine_root(dsdn_follow_engine(l->seq.follow), 1, &roots, NULL) != 0;
}

void ledger_meanwhile_turn(struct ledger *l)
{
    struct ledger_meanwhile *m = &l->meanwhile;
    if (m->wants_root && root_takes_long(host_state(&l->seq.host))) ledger_hand_over(l, compute_root, l);
    m->wants_root = m->is_long = false;
    m->bytes = 0;
    l->seq.host.busy |= l->seq.serve.queue.first != NULL;
}

/* ---- the follower ---- */

/* The pool has verified every transaction that the publisher takes from it. */
static bool has_signed(void *self, uint64_t sequence, const uint8_t hash[32])
{
    const struct ledger *l = self;
    const struct dsdn_signed *own = l->seq.signer ? dsdn_signer_find(l->seq.signer, sequence) : NULL;
    return own && dsdn_equal32(own->lock.hash, hash);
}

/* Every preconfirmation waits for the standby, which would otherwise not answer while it verifies the
 * sequencer's batches. */
static void hand_over_signatures(void *self, void (*step)(void *argument), void *argument)
{
    struct ledger *l = self;
    if (l->takeover.link.stream)
        ledger_hand_over(l, step, argument);
    else
        step(argument);
}

void ledger_meanwhile_open(struct ledger *l)
{
    static const struct dsdn_follow_owner owner = {has_signed, ledger_pause, ledger_hand_over_scan,
                                                   hand_over_signatures};
    dsdn_follow_set_owner(l->seq.follow, &owner, l);
}
