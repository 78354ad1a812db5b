#include "tests/simulate/world.h"

#include "roles/dsdn.h"

#include <stdarg.h>

struct dsdn_error error;

void fail(const char *format, ...)
{
    va_list arguments;
    fflush(stdout);
    fprintf(stderr, "seed %" PRIu64 ", %" PRIu64 " ms", world->plan->seed, world->sim->now_ms);
    if (world->at_work) fprintf(stderr, ", station %u", world->at_work->number);
    fprintf(stderr, ": ");
    va_start(arguments, format);
    vfprintf(stderr, format, arguments);
    va_end(arguments);
    fprintf(stderr, "\n");
    exit(1);
}

void need_at(int rc, const char *call)
{
    char text[1024];
    if (!rc) return;
    dsdn_error_format(&error, text, sizeof text);
    fail("%s: %s", call, text);
}

/* ---- what a follower says ---- */

/* Nothing that anybody found settled is ever another batch for somebody else. */
static void settle(struct station *st, uint64_t next)
{
    for (; st->settled < next; st->settled++) {
        uint64_t q = st->settled;
        if (q == world->settled_cnt)
            memcpy(world->settled[world->settled_cnt++], st->chain[q], 32);
        else if (!dsdn_equal32(world->settled[q], st->chain[q]))
            fail("batch %" PRIu64 " is settled, and another one than elsewhere", q);
    }
}

void check_event(struct station *st, const struct dsdn_follow_event *e)
{
    char text[1024];
    switch (e->kind) {
    case DSDN_FOLLOW_APPLIED:
        if (e->sequence >= BATCHES) fail("too many batches");
        seen->things[SEEN_applied] += !e->known;
        if (!e->known) {
            enum dsdn_finality finality =
                dsdn_sequencer_finality(dsdn_follow_sequencer(st->follow), e->sequence);
            seen->rules[RULE_quorum] += finality == DSDN_FINALITY_QUORUM;
            seen->rules[RULE_emergency] += finality == DSDN_FINALITY_EMERGENCY;
        }
        if (e->sequence < st->settled && !dsdn_equal32(st->chain[e->sequence], e->hash))
            fail("another batch %" PRIu64 " is applied than the settled one", e->sequence);
        memcpy(st->chain[e->sequence], e->hash, 32);
        for (uint32_t i = 0; i < world->plan->fault_cnt; i++)
            if (dsdn_equal32(world->crimes[i].hash, e->hash)) world->crimes[i].applied = true;
        break;
    case DSDN_FOLLOW_ROLLED_BACK:
        SAW(rolled_back);
        if (e->sequence < st->settled) fail("settled batches are rolled back");
        break;
    case DSDN_FOLLOW_SETTLED: settle(st, e->sequence); break;
    case DSDN_FOLLOW_EVIDENCE:
    case DSDN_FOLLOW_ALARM:
        SAW(evidence);
        seen->rules[RULE_held] += e->kind == DSDN_FOLLOW_ALARM && e->error.code == DSDN_E_EQUIVOCATION;
        for (uint32_t i = 0; i < world->plan->fault_cnt; i++)
            if (e->kind == DSDN_FOLLOW_EVIDENCE && e->evidence == DSDN_EVIDENCE_INVALID &&
                dsdn_equal32(world->crimes[i].hash, e->hash))
                world->crimes[i].invalid = true;
        if (world->misused) break;
        __attribute__((fallthrough));
    case DSDN_FOLLOW_HALTED:
        if (st->old) {
            station_upgrade(st);
            break;
        }
        dsdn_error_format(&e->error, text, sizeof text);
        fail("%s: %s", dsdn_follow_event_name(e->kind), text);
    default: break;
    }
}

void check_station(const struct station *st)
{
    struct dsdn_follow_status log;
    struct dsdn_witness_stats witness = {.past.code = 0};
    if (st->witness) dsdn_witness_stats(st->witness, &witness);
    if (witness.past.code && !st->put_back && !world->misused) fail("takes its disk for a copy: %s", witness.past.message);
    dsdn_follow_status(st->follow, &log);
    if (log.settled > log.included || log.included > log.next || log.durable > log.next)
        fail("next %" PRIu64 ", included %" PRIu64 ", settled %" PRIu64 ", durable %" PRIu64 " cannot be",
             log.next, log.included, log.settled, log.durable);
}

/* ---- signatures ---- */

/* The authority signs another header for a sequence only when the one before cannot count any more.  Another
 * operator with its key knows nothing of that. */
void check_made(const struct station *st, const struct dsdn_publisher_batch *batch)
{
    if (batch->sequence >= BATCHES) fail("signs batch %" PRIu64, batch->sequence);
    uint8_t *before = world->made[batch->sequence].hash;
    bool other = !dsdn_zero32(before) && !dsdn_equal32(before, batch->hash);
    if (st->number == TWIN) seen->cases[CASE_two_operators] += other;
    if (st->number != AUTHORITY) return;
    if (other && batch->origin_height <= world->made[batch->sequence].origin + LAG)
        fail("signs two headers of sequence %" PRIu64 " that could both count", batch->sequence);
    memcpy(before, batch->hash, 32);
    world->made[batch->sequence].origin = batch->origin_height;
}

/* One of the quorum, or the store, signs one batch of a sequence, takeovers excepted. */
void check_vouch(const struct station *st, const uint8_t *frame, size_t len)
{
    struct dsdn_asked asked;
    struct dsdn_batch batch;
    need(dsdn_asked_decode(frame, len, &asked, &error));
    need(dsdn_batch_decode(asked.body.bytes, asked.body.len, &batch, &error));
    if (dsdn_zero32(batch.header.publisher)) return;
    if (batch.header.sequence >= BATCHES) fail("signs batch %" PRIu64, batch.header.sequence);
    uint8_t *before = world->vouched[st->number - VALIDATORS][batch.header.sequence];
    if (!dsdn_zero32(before) && !dsdn_equal32(before, batch.hash))
        fail("signs two batches of sequence %" PRIu64, batch.header.sequence);
    memcpy(before, batch.hash, 32);
}

/* ---- the end ---- */

static void root_of(struct dsdn_follow *f, uint8_t root[32])
{
    struct dsdn_roots roots;
    need(dsdn_engine_root(dsdn_follow_engine(f), 1, &roots, &error));
    memcpy(root, roots.state, 32);
}

/* Who has nothing but the primary, and verifies all of it. */
static void audit(struct station *st)
{
    struct dsdn_follow_options options = {.catalogue = &dsdn_catalogue,
                                          .dir = disk_root(st->disk),
                                          .genesis = {world->genesis.bytes, world->genesis.len},
                                          .io = disk_io(st->disk),
                                          .no_index = true};
    need(dsdn_follow_open(&options, &st->follow, NULL, &error));
    for (uint64_t want; (want = dsdn_follow_want(st->follow)) <= primary_head();) {
        need(dsdn_follow_height(st->follow, &primary_block(want)->header, &error));
        station_listen(st);
    }
}

uint64_t check_end(void)
{
    struct station auditor = {
        .number = STATIONS, .disk = disk_new(), .chain = sim_alloc(NULL, BATCHES * sizeof(uint8_t[32]))};
    uint8_t root[32], other[32];
    world->at_work = &auditor;
    audit(&auditor);
    const struct dsdn_state *s = dsdn_engine_state(dsdn_follow_engine(auditor.follow));
    root_of(auditor.follow, root);
    rules_count(auditor.chain, dsdn_head(s)->sequence);
    for (uint32_t i = 0; i < world->plan->fault_cnt; i++) {
        const struct crime *c = &world->crimes[i];
        bool lost = c->attested && c->applied && !dsdn_equal32(auditor.chain[c->sequence], c->hash);
        seen->cases[CASE_attested_loser] += lost;
    }
    for (uint32_t i = 0; i < world->station_cnt; i++) {
        if (world->stations[i].absent) continue;
        root_of(world->stations[i].follow, other);
        if (!dsdn_equal32(root, other))
            fail("station %u has another state than who reads the primary alone", i);
    }
    for (uint32_t i = 0; i < world->accepted_cnt; i++)
        if ((world->accepted[i].by == STATIONS || !world->stations[world->accepted[i].by].absent) &&
            !users_find(s, world->accepted[i].user, world->accepted[i].nonce))
            fail("bundle %" PRIu64 " of user %u was %s at %" PRIu64 " ms, and is lost",
                 world->accepted[i].nonce, world->accepted[i].user,
                 world->accepted[i].by == STATIONS ? "posted" : "accepted", world->accepted[i].ms);
    if (!world->accepted_cnt || dsdn_head(s)->sequence < world->plan->batches)
        fail("too little happened: %" PRIu64 " batches, %u bundles", dsdn_head(s)->sequence, world->accepted_cnt);
    dsdn_follow_close(auditor.follow);
    disk_free(auditor.disk);
    free(auditor.chain);
    world->at_work = NULL;
    return dsdn_load64(root);
}
