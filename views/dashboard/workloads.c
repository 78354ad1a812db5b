/* workloads.c: what was to be computed, by whom, and what came of it, behind one batch, as JSON
 * (docs/reference/dashboard.md). */
#include "views/dashboard/answer.h"

#include "roles/game/queries.h"
#include "roles/receipts/queries.h"
#include "roles/rent/queries.h"
#include "roles/work/queries.h"
#include "views/reports/report_workload.h"

#include <stdlib.h>

struct total {
    uint64_t cnt, fee, cost;
};

/* A workload as it stood; stage NULL: it was not submitted yet. */
struct job {
    const struct work *work;
    const struct work_stage *stage;
    uint64_t cost;  /* what its receipts came to that did not go back */
    uint32_t games; /* that go on */
    bool wanted;
};

struct worker {
    uint64_t units;
    uint32_t node, assigned, done, refuted, missed;
};

struct dispute {
    const struct game *game;
    const struct game_turn *turn;
    const struct job *job;
};

struct scene {
    const struct history *history;
    const struct dsdn_state *state;
    const char *find;
    uint32_t number, batch; /* of the point */
    uint32_t node_cnt;
    struct job *jobs;
    struct worker *workers; /* by row of a node; behind them what belongs to none */
    struct dispute *disputes;
    struct total totals[WORK_STATES];
};

/* Somebody may look for either word. */
static const char *const states[WORK_STATES][2] = {
    [WORK_QUEUED] = {"queued", NULL},       [WORK_ASSIGNED] = {"assigned", NULL},
    [WORK_OPEN] = {NULL, "open"},           [WORK_FINAL] = {NULL, "final"},
    [WORK_MISSED] = {"failed", "missed"},   [WORK_REFUTED] = {"failed", "refuted"},
    [WORK_EXPIRED] = {"failed", "expired"}, [WORK_CANCELLED] = {"cancelled", NULL},
    [WORK_DIFFERED] = {"failed", "differed"}};

/* The log does not say how a program ended. */
static const char *name_of(enum work_state state)
{
    return states[state][0] ? states[state][0] : report_ending_state(REPORT_UNSEEN);
}

static void member_text(struct dsdn_text *t, const char *key, const char *text)
{
    dsdn_text_key(t, key);
    if (text)
        dsdn_text_string(t, text);
    else
        dsdn_text_null(t);
}

static void member_account(struct dsdn_text *t, const char *key, const struct dsdn_state *s, uint32_t row)
{
    dsdn_text_key(t, key);
    if (row == DSDN_NO_ROW)
        dsdn_text_null(t);
    else
        dsdn_text_hex(t, dsdn_account_at(s, row)->account, 32);
}

/* ---- what was so ---- */

static struct worker *worker(struct scene *c, uint32_t node)
{
    return &c->workers[node < c->node_cnt ? node : c->node_cnt];
}

static void take_costs(struct scene *c)
{
    const struct money *m = &c->history->money;
    for (uint32_t i = 0; i < m->receipt_cnt; i++) {
        const struct money_receipt *r = money_receipt(m, i);
        if (r->at[MONEY_OPEN] > c->batch) break;
        if (!r->work || money_stage(r, c->batch) == MONEY_BACK) continue;
        c->jobs[r->work - 1].cost += r->units;
        worker(c, r->node)->units += r->units;
    }
}

static bool wanted_state(enum work_state state, const char *find)
{
    if (state == WORK_ASSIGNED && strcasecmp(find, "running") == 0) return true; /* as the page calls it */
    return strcasecmp(name_of(state), find) == 0 ||
           (states[state][1] && strcasecmp(states[state][1], find) == 0);
}

static bool wanted_job(const struct scene *c, const struct job *job, const bool *nodes)
{
    if (!*c->find || wanted_state(job->stage->state, c->find) || wanted_key(job->work->key, c->find))
        return true;
    if (job->work->submitter != DSDN_NO_ROW &&
        wanted_key(dsdn_account_at(c->state, job->work->submitter)->account, c->find))
        return true;
    for (int i = 0; i < WORK_NODES; i++)
        if (job->stage->nodes[i] < c->node_cnt && nodes[job->stage->nodes[i]]) return true;
    return false;
}

static void take_job(struct scene *c, const struct work_stage *stage, const bool *nodes)
{
    struct job *job = &c->jobs[stage->span.subject];
    struct total *total = &c->totals[stage->state];
    job->work = computing_work(&c->history->computing, stage->span.subject);
    job->stage = stage;
    job->wanted = wanted_job(c, job, nodes);
    total->cnt++;
    total->fee += job->work->fee;
    total->cost += job->cost;
    worker(c, stage->nodes[0])->assigned += stage->state == WORK_ASSIGNED;
    worker(c, stage->nodes[0])->refuted += stage->state == WORK_REFUTED;
    for (int i = 0; i < WORK_NODES; i++)
        worker(c, stage->nodes[i])->done += stage->state == WORK_OPEN || stage->state == WORK_FINAL;
}

static int take_jobs(struct scene *c, struct dsdn_error *error)
{
    const struct computing *all = &c->history->computing;
    const struct span *span;
    bool *nodes = calloc((size_t)c->node_cnt + 1, sizeof *nodes);
    if (!nodes) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory while listing %u nodes", c->node_cnt);
    for (uint32_t i = 0; i < c->node_cnt; i++) nodes[i] = wanted_node(dsdn_node_at(c->state, i), c->find);
    for (uint32_t at = 0; (span = spans_next(&all->stages, c->number, &at));)
        take_job(c, (const void *)span, nodes);
    for (uint32_t i = 0; i < all->miss_cnt; i++) {
        const struct work_miss *miss = (const struct work_miss *)all->misses.start + i;
        if (miss->batch <= c->batch) worker(c, miss->node)->missed++;
    }
    free(nodes);
    return DSDN_OK;
}

/* ---- workloads ---- */

static void put_job(struct dsdn_text *t, const struct scene *c, const struct job *job)
{
    static const char *const kinds[] = {
        [DSDN_WORK_WASM] = "WebAssembly", [DSDN_WORK_VM] = "Linux program", [DSDN_WORK_GPU] = "GPU", [DSDN_WORK_IMAGE] = "Image",
        [DSDN_WORK_MATRIX] = "Matrix product"};
    const struct work *w = job->work;
    const struct work_stage *stage = job->stage;
    bool computed = stage->state == WORK_OPEN || stage->state == WORK_FINAL || stage->state == WORK_REFUTED;
    dsdn_text_open(t, '{');
    dsdn_text_member_hex(t, "workload", w->key, 32);
    member_account(t, "submitter", c->state, w->submitter);
    dsdn_text_member_string(t, "kind", kinds[w->kind]);
    dsdn_text_member_string(t, "state", name_of(stage->state));
    member_text(t, "how", states[stage->state][1]);
    dsdn_text_member_u64(t, "submitted_ms", time_of_batch(c->history, w->made));
    dsdn_text_member_u64(t, "since_ms", time_of_batch(c->history, stage->since));
    member_time(t, "until_ms", stage->until_ms);
    dsdn_text_key(t, "nodes");
    dsdn_text_open(t, '[');
    for (int i = 0; i < WORK_NODES; i++)
        if (stage->nodes[i] != DSDN_NO_ROW) node_json(t, c->state, stage->nodes[i]);
    dsdn_text_close(t, ']');
    dsdn_text_member_u64(t, "wanted", w->replicas);
    dsdn_text_member_u64(t, "tries", stage->tries);
    dsdn_text_member_decimal(t, "fee", w->fee);
    dsdn_text_member_decimal(t, "cost", job->cost);
    dsdn_text_member_u64(t, "steps_max", w->steps_max);
    dsdn_text_member_u64(t, "steps", computed ? w->steps : 0);
    dsdn_text_member_u64(t, "output_bytes", computed ? w->output_bytes : 0);
    dsdn_text_member_u64(t, "games", job->games);
    dsdn_text_close(t, '}');
}

static int later(const void *a, const void *b)
{
    const struct job *x = a, *y = b;
    int order = descending(x->stage->since, y->stage->since);
    return order ? order : descending(x->work->made, y->work->made);
}

static void put_jobs(struct dsdn_text *t, const struct scene *c)
{
    struct first_few few = {.order = later};
    uint64_t cnt = 0;
    for (uint32_t i = 0; i < c->history->computing.work_cnt; i++) {
        if (!c->jobs[i].wanted) continue;
        cnt++;
        offer(&few, &c->jobs[i]);
    }
    dsdn_text_key(t, "states");
    dsdn_text_open(t, '[');
    for (int i = 0; i < WORK_STATES; i++) {
        dsdn_text_open(t, '{');
        dsdn_text_member_string(t, "state", name_of((enum work_state)i));
        member_text(t, "how", states[i][1]);
        dsdn_text_member_u64(t, "count", c->totals[i].cnt);
        dsdn_text_member_decimal(t, "fee", c->totals[i].fee);
        dsdn_text_member_decimal(t, "cost", c->totals[i].cost);
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, ']');
    dsdn_text_key(t, "workloads");
    dsdn_text_open(t, '{');
    dsdn_text_member_u64(t, "count", cnt);
    dsdn_text_key(t, "list");
    dsdn_text_open(t, '[');
    for (uint32_t i = 0; i < few.cnt; i++) put_job(t, c, few.items[i]);
    dsdn_text_close(t, ']');
    dsdn_text_close(t, '}');
}

/* ---- nodes ---- */

/* Who was wrong comes first, then who did most. */
static int busier(const void *a, const void *b)
{
    const struct worker *x = a, *y = b;
    int order = descending(x->refuted, y->refuted);
    if (!order) order = descending(x->done, y->done);
    return order ? order : descending(x->missed, y->missed);
}

static void put_workers(struct dsdn_text *t, const struct scene *c)
{
    struct first_few few = {.order = busier};
    uint64_t cnt = 0;
    for (uint32_t i = 0; i < c->node_cnt; i++) {
        struct worker *w = &c->workers[i];
        w->node = i;
        if (!(w->assigned + w->done + w->refuted + w->missed) ||
            !wanted_node(dsdn_node_at(c->state, i), c->find))
            continue;
        cnt++;
        offer(&few, w);
    }
    dsdn_text_key(t, "nodes");
    dsdn_text_open(t, '{');
    dsdn_text_member_u64(t, "count", cnt);
    dsdn_text_key(t, "list");
    dsdn_text_open(t, '[');
    for (uint32_t i = 0; i < few.cnt; i++) {
        const struct worker *w = few.items[i];
        dsdn_text_open(t, '{');
        dsdn_text_key(t, "node");
        node_json(t, c->state, w->node);
        dsdn_text_member_u64(t, "assigned", w->assigned);
        dsdn_text_member_u64(t, "done", w->done);
        dsdn_text_member_u64(t, "refuted", w->refuted);
        dsdn_text_member_u64(t, "missed", w->missed);
        dsdn_text_member_decimal(t, "units", w->units);
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, ']');
    dsdn_text_close(t, '}');
}

/* ---- games ---- */

/* Those that go on, the next turn to end first; then the newest. */
static int nearer(const void *a, const void *b)
{
    const struct dispute *x = a, *y = b;
    if (!x->turn->end != !y->turn->end) return x->turn->end ? 1 : -1;
    return x->turn->end ? descending(x->turn->since, y->turn->since)
                        : -descending(x->turn->due_ms, y->turn->due_ms);
}

static void put_dispute(struct dsdn_text *t, const struct scene *c, const struct dispute *d)
{
    static const char *const turns[] = {[DSDN_GAME_LIST] = "node",
                                        [DSDN_GAME_PICK] = "challenger",
                                        [DSDN_GAME_STEP] = "node",
                                        [DSDN_GAME_MOOT] = NULL};
    static const char *const ends[] = {
        [GAME_GOES_ON] = NULL, [GAME_UPHELD] = "upheld", [GAME_REFUTED] = "refuted", [GAME_MOOT] = "moot"};
    bool moot = d->job->stage->state == WORK_REFUTED && !d->turn->outlives; /* nobody has to say anything any more */
    dsdn_text_open(t, '{');
    dsdn_text_member_hex(t, "game", d->game->key, 32);
    dsdn_text_member_hex(t, "workload", d->job->work->key, 32);
    member_account(t, "challenger", c->state, d->game->challenger);
    dsdn_text_key(t, "node");
    node_json(t, c->state, d->job->stage->nodes[0]);
    member_text(t, "turn", d->turn->end || moot ? NULL : turns[d->turn->stage]);
    member_text(t, "end", ends[!d->turn->end && moot ? GAME_MOOT : d->turn->end]);
    dsdn_text_member_u64(t, "opened_ms", time_of_batch(c->history, d->game->made));
    dsdn_text_member_u64(t, "since_ms", time_of_batch(c->history, d->turn->since));
    member_time(t, "until_ms", d->turn->due_ms);
    dsdn_text_member_u64(t, "moves", d->turn->moves);
    dsdn_text_member_u64(t, "steps", d->turn->steps);
    dsdn_text_member_decimal(t, "bond", d->game->bond);
    dsdn_text_close(t, '}');
}

static uint32_t take_disputes(struct scene *c)
{
    const struct computing *all = &c->history->computing;
    const struct span *span;
    uint32_t cnt = 0;
    for (uint32_t at = 0; (span = spans_next(&all->turns, c->number, &at));) {
        const struct game *game = computing_game(all, span->subject);
        const struct game_turn *turn = (const void *)span;
        struct job *job = game->work == DSDN_NO_ROW ? NULL : &c->jobs[game->work];
        if (!job || !job->stage) continue;
        job->games += !turn->end;
        c->disputes[cnt++] = (struct dispute){game, turn, job};
    }
    return cnt;
}

static void put_disputes(struct dsdn_text *t, const struct scene *c, uint32_t cnt)
{
    struct first_few few = {.order = nearer};
    uint64_t ends[GAME_MOOT + 1] = {0};
    for (uint32_t i = 0; i < cnt; i++) {
        const struct dispute *d = &c->disputes[i];
        ends[d->turn->end]++;
        if (d->job->wanted || (d->game->challenger != DSDN_NO_ROW &&
                               wanted_key(dsdn_account_at(c->state, d->game->challenger)->account, c->find)))
            offer(&few, d);
    }
    dsdn_text_key(t, "games");
    dsdn_text_open(t, '{');
    dsdn_text_member_u64(t, "count", cnt);
    dsdn_text_member_u64(t, "going_on", ends[GAME_GOES_ON]);
    dsdn_text_member_u64(t, "upheld", ends[GAME_UPHELD]);
    dsdn_text_member_u64(t, "refuted", ends[GAME_REFUTED]);
    dsdn_text_member_u64(t, "moot", ends[GAME_MOOT]);
    dsdn_text_key(t, "list");
    dsdn_text_open(t, '[');
    for (uint32_t i = 0; i < few.cnt; i++) put_dispute(t, c, few.items[i]);
    dsdn_text_close(t, ']');
    dsdn_text_close(t, '}');
}

/* ---- all of it ---- */

int answer_computing(struct reader *r, struct question *q, struct dsdn_error *error)
{
    const struct history *h = r->history;
    const struct dsdn_state *s = dsdn_engine_state(r->engine);
    struct dsdn_text *t = &q->text;
    struct scene c = {
        .history = h, .state = s, .find = q->where, .node_cnt = s->tables[dsdn_TABLE_node].row_end};
    const struct point *p = history_find(h, q->at, &c.number);
    c.batch = history_batch_of(h, p->sequence);
    c.jobs = calloc((size_t)h->computing.work_cnt + 1, sizeof *c.jobs);
    c.workers = calloc((size_t)c.node_cnt + 1, sizeof *c.workers);
    c.disputes = calloc((size_t)h->computing.game_cnt + 1, sizeof *c.disputes);
    int rc =
        c.jobs && c.workers && c.disputes
            ? DSDN_OK
            : dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory while listing %u workloads", h->computing.work_cnt);
    if (!rc) take_costs(&c);
    if (!rc) rc = take_jobs(&c, error);
    if (!rc) {
        uint32_t disputes = take_disputes(&c);
        dsdn_text_open(t, '{');
        answer_place(t, r, p);
        dsdn_text_key(t, "paid_work");
        dsdn_text_bool(t, dsdn_rent_known(s));
        put_jobs(t, &c);
        put_workers(t, &c);
        put_disputes(t, &c, disputes);
        dsdn_text_close(t, '}');
    }
    free(c.jobs);
    free(c.workers);
    free(c.disputes);
    return rc;
}
