/* What dsdn-coordinator does around its follower (services/coordinator/coordinator.c, outage.c). */
#include "tests/simulate/world.h"

#include "roles/dsdn.h"
#include "sinks/fallback/takeover.h"

enum { BROUGHT = 10, POSTED = 64, BYTES = 7 << 20 };

static void on_made(void *self, const struct dsdn_publisher_batch *batch)
{
    check_made(self, batch);
}

bool authority_start(struct station *st, bool fresh_lock)
{
    struct dsdn_pool_options pool = {.io = disk_io(st->disk),
                                     .path = station_path(st, "pool"),
                                     .catalogue = station_program(st),
                                     .genesis = world->genesis.hash};
    struct dsdn_pool_report kept;
    if (!alive(st, dsdn_pool_open(&pool, &st->pool, &kept, &error))) return false;
    st->scratch = strdup(station_path(st, "copy"));
    st->authority = dsdn_authority_new(&(struct dsdn_authority_options){.admit = true});
    struct dsdn_publisher_options publisher = {.catalogue = station_program(st),
                                               .genesis = {world->genesis.bytes, world->genesis.len},
                                               .io = disk_io(st->disk),
                                               .scratch = st->scratch,
                                               .pool = st->pool,
                                               .signer = st->signer,
                                               .key = st->key,
                                               .authority = st->authority,
                                               .limits = {.delay_ms = 2000, .idle_ms = 20000},
                                               .fresh_lock = fresh_lock,
                                               .made = on_made,
                                               .self = st};
    need(dsdn_publisher_new(&publisher, &st->publisher, &error));
    if (st->submission.open) dsdn_publisher_posting(st->publisher);
    struct dsdn_outage_options outage = {.monitor = {.warning_ms = AWAY_MS,
                                                     .fallback_ms = 30000,
                                                     .emergency_ms = 120000,
                                                     .look_ms = 3000,
                                                     .quorum = true,
                                                     .emergency = true},
                                         .batches = BROUGHT,
                                         .retries = 3,
                                         .pause_ms = 1000};
    dsdn_outage_init(&st->outage, &outage, clock_ticks());
    st->refusals = 0;
    st->once = (struct dsdn_publisher_once){.time_ms = 0};
    return true;
}

void authority_stop(struct station *st)
{
    dsdn_publisher_free(st->publisher);
    dsdn_authority_free(st->authority);
    dsdn_pool_close(st->pool);
    free(st->scratch);
    st->publisher = NULL, st->authority = NULL, st->pool = NULL, st->scratch = NULL;
}

static struct dsdn_outage_facts facts_of(const struct station *st)
{
    struct dsdn_publisher_status publisher;
    struct dsdn_follow_status log;
    dsdn_publisher_status(st->publisher, &publisher);
    dsdn_follow_status(st->follow, &log);
    return (struct dsdn_outage_facts){.now_ms = clock_ticks(),
                                      .worked_ms = st->worked_ms,
                                      .refusals = st->refusals,
                                      .quorum_works = fallback_works(&st->fallback, true),
                                      .next = log.next,
                                      .included = log.included,
                                      .read = log.newest.height,
                                      .head = primary_reached(st) ? primary_head() : st->newest,
                                      .late = publisher.late};
}

/* What the primary lacks goes there, the oldest first. */
static uint32_t bring(struct station *st, const struct dsdn_outage_facts *facts)
{
    struct dsdn_buffer blobs[BROUGHT] = {{NULL, 0, 0}};
    struct dsdn_view views[BROUGHT];
    uint32_t cnt = dsdn_outage_brings(&st->outage, facts);
    if (!cnt || !alive(st, dsdn_follow_sync(st->follow, &error))) return cnt;
    cnt = dsdn_outage_blobs(st->shelf, dsdn_follow_store(st->follow), facts->included, cnt, BYTES, blobs,
                            views);
    dsdn_outage_posting(&st->outage, cnt);
    if (cnt) submission_begin(&st->submission, views, cnt);
    seen->things[SEEN_brought] += cnt;
    for (uint32_t i = 0; i < BROUGHT; i++) dsdn_buffer_free(&blobs[i]);
    return cnt;
}

static void post(struct station *st, const struct dsdn_publisher_view *view)
{
    struct submission *m = &st->submission;
    struct dsdn_view blobs[POSTED];
    bool done = m->height && st->newest >= m->height, lost = !m->height && st->newest >= m->given_up;
    if (m->open && (done || lost)) {
        st->refusals = done ? 0 : st->refusals + 1;
        if (st->outage.posting)
            dsdn_outage_posted(&st->outage, m->height, clock_ticks());
        else
            dsdn_publisher_posted(st->publisher, m->height);
        submission_end(m);
    }
    struct dsdn_outage_facts facts = facts_of(st);
    if (m->open || !primary_reached(st) || bring(st, &facts) || !dsdn_outage_publishes(&st->outage, &facts))
        return;
    uint32_t cnt = dsdn_publisher_post(st->publisher, view, blobs, POSTED, BYTES);
    if (cnt) submission_begin(m, blobs, cnt);
}

static bool keep_up(struct station *st)
{
    struct dsdn_follow_status log;
    if (!alive(st, fallback_resume(&st->fallback, &error))) return false;
    dsdn_follow_status(st->follow, &log);
    dsdn_outage_let_go(&st->outage, log.settled, log.durable, st->shelf, st->signer);
    struct dsdn_outage_facts facts = facts_of(st);
    bool changed = dsdn_outage_look(&st->outage, &facts),
         back = st->outage.monitor.status == DSDN_PRIMARY_RECOVERING;
    if (changed && back && dsdn_outage_pending(&facts) && primary_head() > st->away_from + WINDOW)
        seen->cases[CASE_long_fallback]++;
    if (!dsdn_outage_away(&st->outage)) st->away_from = primary_head();
    if (!alive(st, dsdn_shelf_settled(st->shelf, dsdn_signer_floor(st->signer), &error)) ||
        !alive(st, fallback_turn(&st->fallback, dsdn_outage_certifies(&st->outage, &facts), &error)))
        return false;
    station_listen(st);
    return !world->quiet && !st->fallback.resuming;
}

/* As `dsdn-validator takeover` does it: the batch is offered until the quorum has signed; then it is like any
 * other that the primary lacks. */
static bool take_over(struct station *st)
{
    const struct dsdn_sys_row_head *head = dsdn_head(dsdn_engine_state(dsdn_follow_engine(st->follow)));
    struct dsdn_header h;
    struct dsdn_view batch;
    bool behind = !primary_reached(st) || st->newest + 1 < primary_head();
    if (st->number != HEIR || behind || dsdn_equal32(head->authority, st->key->public_key)) return true;
    struct dsdn_buffer *kept = &st->takeover;
    if (!kept->len || dsdn_header_decode(kept->bytes, kept->len, &h, &error) ||
        !dsdn_equal32(h.prev, head->batch_hash)) {
        need(dsdn_takeover_make(st->follow, world->genesis.hash, st->key->public_key,
                                world->builder, &batch, &error));
        kept->len = 0;
        need(dsdn_buffer_add(kept, batch.bytes, batch.len, &error));
    }
    return alive(st, fallback_offer(&st->fallback, true, (struct dsdn_view){kept->bytes, kept->len}, &error));
}

/* For whoever reads the trace. */
static void tell(const struct station *st, const struct dsdn_publisher_status *publisher)
{
    struct dsdn_follow_status log;
    if (!world->sim->print) return;
    dsdn_follow_status(st->follow, &log);
    fprintf(stderr,
            "%8" PRIu64 " ms  station %u: %s, %s, next %" PRIu64 ", included %" PRIu64 ", settled %" PRIu64
            ", made up to %" PRIu64 ", %u in flight%s, read to %" PRIu64 " of %" PRIu64 "\n",
            world->sim->now_ms, st->number, dsdn_primary_status_name(st->outage.monitor.status),
            dsdn_publisher_state_name(publisher->state), log.next, log.included, log.settled, publisher->next,
            publisher->flight, publisher->posting ? ", posting" : "", st->newest, primary_head());
}

void authority_turn(struct station *st)
{
    struct dsdn_publisher_status publisher;
    if (!keep_up(st) || !take_over(st)) return;
    enum dsdn_batch_route route = (enum dsdn_batch_route)dsdn_router_route(&st->router, !dsdn_outage_away(&st->outage));
    struct dsdn_outage_facts facts = facts_of(st);
    struct dsdn_publisher_view view =
        dsdn_publisher_look(st->follow, facts.head, clock_time(), route != DSDN_ROUTE_PRIMARY);
    view.saves = dsdn_outage_saves(&st->outage, &facts);
    int rc = dsdn_publisher_follow(st->publisher, st->follow, &st->once, view, &error);
    dsdn_publisher_status(st->publisher, &publisher);
    tell(st, &publisher);
    seen->status[st->outage.monitor.status]++;
    seen->route[route]++;
    seen->publisher[publisher.state]++;
    if (publisher.state == DSDN_PUBLISHER_HALTED) station_upgrade(st);
    if (!alive(st, rc)) return;
    struct dsdn_view first = dsdn_publisher_first(st->publisher);
    bool quorum = dsdn_router_route(&st->router, false) == DSDN_DA_QUORUM;
    facts = facts_of(st);
    if (first.len || st->number != HEIR) fallback_recall(&st->fallback, first);
    if (first.len && dsdn_outage_offers(&st->outage, &facts) &&
        !alive(st, fallback_offer(&st->fallback, quorum, first, &error)))
        return;
    post(st, &view);
}
