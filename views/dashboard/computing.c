#include "views/dashboard/computing.h"

#include "views/dashboard/history.h"

#include "roles/game/queries.h"
#include "roles/work/queries.h"

void computing_init(struct computing *c)
{
    *c = (struct computing){.stages.size = sizeof(struct work_stage), .turns.size = sizeof(struct game_turn)};
}

void computing_free(struct computing *c)
{
    struct dsdn_pages *const pages[] = {&c->works, &c->work_of, &c->misses, &c->games, &c->game_of};
    for (size_t i = 0; i < sizeof pages / sizeof *pages; i++) dsdn_pages_free(pages[i]);
    spans_free(&c->stages);
    spans_free(&c->turns);
}

uint32_t computing_number(const struct computing *c, const struct dsdn_state *s, const uint8_t workload[32])
{
    uint32_t row = dsdn_workload_find(s, workload);
    return row == DSDN_NO_ROW || row * sizeof(uint32_t) >= c->work_of.len
               ? 0
               : ((const uint32_t *)c->work_of.start)[row];
}

/* ---- workloads ---- */

static struct work *work_at(struct computing *c, uint32_t number)
{
    return (struct work *)c->works.start + number;
}

static int add_work(struct computing *c, const struct dsdn_state *s, const struct dsdn_row_workload *row,
                    uint32_t batch, struct dsdn_error *error)
{
    struct work *w = history_room(&c->works, c->work_cnt, sizeof *w, error);
    if (!w) return DSDN_E_NO_MEMORY;
    *w = (struct work){.steps_max = row->steps_max,
                       .submitter = dsdn_account_find(s, row->submitter),
                       .made = batch,
                       .holder = dsdn_node_find(s, row->node),
                       .kind = row->kind,
                       .replicas = row->replicas ? row->replicas : 1};
    memcpy(w->key, row->workload, 32);
    c->work_cnt++;
    return DSDN_OK;
}

/* Who has the workload does not do it. */
static int add_miss(struct computing *c, struct work *w, uint32_t batch, struct dsdn_error *error)
{
    struct work_miss *miss = history_room(&c->misses, c->miss_cnt, sizeof *miss, error);
    if (!miss) return DSDN_E_NO_MEMORY;
    *miss = (struct work_miss){w->holder, batch};
    c->miss_cnt++;
    w->holder = DSDN_NO_ROW;
    return DSDN_OK;
}

/* What has a result fails only when that is refuted. */
static enum work_state state_of(const struct dsdn_row_workload *row, const struct work *w, uint64_t open_ms)
{
    switch (row->state) {
    case DSDN_WORK_QUEUED: return WORK_QUEUED;
    case DSDN_WORK_ASSIGNED: return WORK_ASSIGNED;
    case DSDN_WORK_DONE: return open_ms ? WORK_OPEN : WORK_FINAL;
    case DSDN_WORK_CANCELLED: return WORK_CANCELLED;
    default: break;
    }
    if (row->done_ms) return WORK_REFUTED;
    /* An auction clears done_ms when its result is void. */
    if (w->results) return row->pricing == DSDN_PRICING_AUCTION ? WORK_REFUTED : WORK_DIFFERED;
    bool refused = row->kind == DSDN_WORK_IMAGE && row->demoted_len; /* which is no attempt */
    return row->tries || refused ? WORK_MISSED : WORK_EXPIRED;
}

static struct work_stage stage_of(const struct dsdn_state *s, const struct dsdn_row_workload *row,
                                  const struct work *w, uint32_t number)
{
    uint64_t open_ms = dsdn_work_until(s, row->workload);
    enum work_state state = state_of(row, w, open_ms);
    return (struct work_stage){.span.subject = number,
                               .nodes = {dsdn_node_find(s, row->node), dsdn_node_find(s, row->second),
                                         dsdn_node_find(s, row->third)},
                               .state = (uint8_t)state,
                               .tries = row->tries,
                               .until_ms = state == WORK_QUEUED     ? row->deadline
                                           : state == WORK_ASSIGNED ? dsdn_clock_wall(s, dsdn_work_due(s, row))
                                           : state == WORK_OPEN     ? dsdn_clock_wall(s, open_ms)
                                                                    : 0};
}

static int set_stage(struct computing *c, struct work_stage *now, const struct work_stage *before,
                     uint32_t batch, uint32_t point, struct dsdn_error *error)
{
    struct work *w = work_at(c, now->span.subject);
    bool same = before && before->state == now->state && before->tries == now->tries;
    now->since = same ? before->since : batch;
    /* No event took it from its node, so the node's time was over. */
    int rc = w->holder != DSDN_NO_ROW && (now->state == WORK_QUEUED || now->state == WORK_MISSED || now->state == WORK_DIFFERED)
                 ? add_miss(c, w, batch, error)
                 : DSDN_OK;
    return rc ? rc : spans_set(&c->stages, point, &now->span, error);
}

/* A row that is gone: what was not done by then is not done any more. */
static int end_work(struct computing *c, uint32_t number, uint32_t batch, uint32_t point,
                    struct dsdn_error *error)
{
    const struct work_stage *before = (const void *)spans_now(&c->stages, number);
    struct work_stage now = *before;
    if (now.state > WORK_ASSIGNED) return DSDN_OK;
    now.state = WORK_EXPIRED;
    now.until_ms = 0;
    return set_stage(c, &now, before, batch, point, error);
}

/* Gives a workload its number; the row may have been another's. */
static int number_work(struct computing *c, const struct dsdn_state *s, uint32_t row, uint32_t batch,
                       uint32_t point, struct dsdn_error *error)
{
    uint32_t *of = history_room(&c->work_of, row, sizeof *of, error);
    if (!of) return DSDN_E_NO_MEMORY;
    const struct dsdn_row_workload *now = dsdn_workload_at(s, row);
    bool live = dsdn_table_live(&s->tables[dsdn_TABLE_workload], row);
    int rc = DSDN_OK;
    if (*of && (!live || !dsdn_equal32(computing_work(c, *of - 1)->key, now->workload))) {
        rc = end_work(c, *of - 1, batch, point, error);
        *of = 0;
    }
    if (rc || !live || *of) return rc;
    rc = add_work(c, s, now, batch, error);
    *of = rc ? 0 : c->work_cnt;
    return rc;
}

static int look_at_work(struct computing *c, const struct dsdn_state *s, const uint8_t workload[32],
                        uint32_t batch, uint32_t point, struct dsdn_error *error)
{
    uint32_t number = computing_number(c, s, workload);
    if (!number--) return DSDN_OK;
    const struct dsdn_row_workload *row = dsdn_workload_at(s, dsdn_workload_find(s, workload));
    struct work_stage stage = stage_of(s, row, computing_work(c, number), number);
    if (row->pricing == DSDN_PRICING_AUCTION && stage.state == WORK_ASSIGNED) { /* no event awards a round */
        work_at(c, number)->holder = stage.nodes[0];
        work_at(c, number)->results = 0;
    }
    return set_stage(c, &stage, (const void *)spans_now(&c->stages, number), batch, point, error);
}

/* ---- games ---- */

static int add_game(struct computing *c, const struct dsdn_state *s, const struct dsdn_row_game *row,
                    uint32_t batch, struct dsdn_error *error)
{
    struct game *g = history_room(&c->games, c->game_cnt, sizeof *g, error);
    uint32_t work = computing_number(c, s, row->workload);
    if (!g) return DSDN_E_NO_MEMORY;
    *g = (struct game){.bond = row->bond,
                       .work = work ? work - 1 : DSDN_NO_ROW,
                       .challenger = dsdn_account_find(s, row->challenger),
                       .made = batch};
    memcpy(g->key, row->game, 32);
    c->game_cnt++;
    return DSDN_OK;
}

/* The first one that proves a result wrong ends with it, others later. */
static int end_game(struct computing *c, const struct dsdn_state *s, uint32_t number, uint32_t batch, uint32_t point,
                    struct dsdn_error *error)
{
    struct game_turn now = *(const struct game_turn *)(const void *)spans_now(&c->turns, number);
    const struct work_stage *work = (const void *)spans_now(&c->stages, computing_game(c, number)->work);
    bool refuted = work && work->state == WORK_REFUTED;
    now.end = !refuted ? GAME_UPHELD : work->since == batch ? GAME_REFUTED : GAME_MOOT;
    if (refuted && now.outlives && now.stage != DSDN_GAME_MOOT)
        now.end = dsdn_execution_find(s, work_at(c, computing_game(c, number)->work)->key) == DSDN_NO_ROW ? GAME_REFUTED : GAME_UPHELD;
    now.since = batch;
    now.due_ms = 0;
    return spans_set(&c->turns, point, &now.span, error);
}

static int look_at_game(struct computing *c, const struct dsdn_state *s, uint32_t row, uint32_t batch,
                        uint32_t point, struct dsdn_error *error)
{
    uint32_t *of = history_room(&c->game_of, row, sizeof *of, error);
    if (!of) return DSDN_E_NO_MEMORY;
    const struct dsdn_row_game *now = dsdn_game_at(s, row);
    bool live = dsdn_table_live(&s->tables[dsdn_TABLE_game], row);
    int rc = DSDN_OK;
    if (*of && (!live || !dsdn_equal32(computing_game(c, *of - 1)->key, now->game))) {
        rc = end_game(c, s, *of - 1, batch, point, error);
        *of = 0;
    }
    if (rc || !live) return rc;
    if (!*of) {
        if ((rc = add_game(c, s, now, batch, error))) return rc;
        *of = c->game_cnt;
    }
    const struct game_turn turn = {.span.subject = *of - 1,
                                   .since = batch,
                                   .due_ms = dsdn_clock_wall(s, now->due_ms),
                                   .steps = now->hi - now->lo,
                                   .stage = (uint8_t)dsdn_game_stage(s, now),
                                   .moves = now->moves,
                                   .outlives = dsdn_state_v3(s)};
    return spans_set(&c->turns, point, &turn.span, error);
}

/* ---- events ---- */

/* What an event of the batch said, as its struct; false: it is another one, or did not count. */
static bool said(const struct dsdn_prepared *batch, uint32_t op, uint32_t event, void *e)
{
    const struct dsdn_op *o = &batch->ops[op];
    return o->event == event && batch->outcomes[op] == DSDN_OUTCOME_OK &&
           !dsdn_event_decode(&dsdn_event_table.events[event], o->version, o->payload, o->len, e, NULL);
}

static const uint8_t *author_of(const struct dsdn_prepared *batch, uint32_t op)
{
    uint32_t bundle, index;
    dsdn_prepared_position(batch, op, &bundle, &index);
    return batch->bundles[bundle].bundle.author;
}

static struct work *known_work(struct computing *c, const struct dsdn_state *s, const uint8_t workload[32])
{
    uint32_t number = computing_number(c, s, workload);
    return number ? work_at(c, number - 1) : NULL;
}

/* Fees, results, and who had a workload and gave it up: behind a batch that did more with it its rows do not
 * have them any more. */
static int take_facts(struct computing *c, const struct dsdn_state *s, const struct dsdn_prepared *batch,
                      uint32_t order, struct dsdn_error *error)
{
    struct dsdn_ev_workload_submitted submitted;
    struct dsdn_ev_workload_assigned assigned;
    struct dsdn_ev_workload_failed failed;
    struct dsdn_ev_execution_committed result;
    uint8_t key[32];
    struct work *w;
    int rc = DSDN_OK;
    for (uint32_t op = 0; !rc && op < batch->op_cnt; op++) {
        if (said(batch, op, dsdn_EVENT_workload_submitted, &submitted)) {
            dsdn_work_key(author_of(batch, op), submitted.workload, key);
            if ((w = known_work(c, s, key))) w->fee = submitted.max_fee.units;
        } else if (said(batch, op, dsdn_EVENT_workload_assigned, &assigned)) {
            if ((w = known_work(c, s, assigned.workload))) w->holder = dsdn_node_find(s, assigned.node);
        } else if (said(batch, op, dsdn_EVENT_workload_failed, &failed)) {
            if ((w = known_work(c, s, failed.workload)) && w->holder != DSDN_NO_ROW) rc = add_miss(c, w, order, error);
        } else if (said(batch, op, dsdn_EVENT_execution_committed, &result)) {
            if (!(w = known_work(c, s, result.workload))) continue;
            w->holder = DSDN_NO_ROW;
            w->results++;
            w->steps = result.instructions;
            w->output_bytes = result.output_bytes;
        }
    }
    return rc;
}

/* Games that began and ended within the batch never had a row behind one. */
static int take_short_games(struct computing *c, const struct dsdn_state *s,
                            const struct dsdn_prepared *batch, uint32_t order, uint32_t point,
                            struct dsdn_error *error)
{
    struct dsdn_ev_challenge_opened e;
    struct dsdn_row_game row = {0};
    int rc = DSDN_OK;
    for (uint32_t op = 0; !rc && op < batch->op_cnt; op++) {
        if (!said(batch, op, dsdn_EVENT_challenge_opened, &e)) continue;
        const uint8_t *challenger = author_of(batch, op);
        dsdn_game_key(challenger, e.challenge, row.game);
        if (dsdn_game_find(s, row.game) != DSDN_NO_ROW) continue;
        memcpy(row.workload, e.workload, 32);
        memcpy(row.challenger, challenger, 32);
        row.bond = e.bond.units;
        const struct game_turn turn = {.span.subject = c->game_cnt, .since = order};
        rc = add_game(c, s, &row, order, error);
        if (!rc) rc = spans_set(&c->turns, point, &turn.span, error);
        if (!rc) rc = end_game(c, s, turn.span.subject, order, point, error);
    }
    return rc;
}

int computing_batch(struct computing *c, const struct dsdn_state *s, const struct dsdn_prepared *batch,
                    uint32_t order, uint32_t point, struct dsdn_error *error)
{
    const struct dsdn_table *work = &s->tables[dsdn_TABLE_workload],
                            *results = &s->tables[dsdn_TABLE_execution], *games = &s->tables[dsdn_TABLE_game];
    int rc = DSDN_OK;
    for (uint32_t i = 0; !rc && i < work->dirty_cnt; i++)
        rc = number_work(c, s, work->dirty_rows[i], order, point, error);
    if (!rc) rc = take_facts(c, s, batch, order, error);
    for (uint32_t i = 0; !rc && i < work->dirty_cnt; i++)
        if (dsdn_table_live(work, work->dirty_rows[i]))
            rc = look_at_work(c, s, dsdn_workload_at(s, work->dirty_rows[i])->workload, order, point, error);
    for (uint32_t i = 0; !rc && i < results->dirty_cnt;
         i++) /* when one becomes final its workload does not change */
        if (dsdn_table_live(results, results->dirty_rows[i]))
            rc = look_at_work(c, s, dsdn_execution_at(s, results->dirty_rows[i])->workload, order, point,
                              error);
    for (uint32_t i = 0; !rc && i < games->dirty_cnt; i++)
        rc = look_at_game(c, s, games->dirty_rows[i], order, point, error);
    return rc ? rc : take_short_games(c, s, batch, order, point, error);
}
