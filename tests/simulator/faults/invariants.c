/* invariants.c: what must hold at every moment.  The linker puts these checks around calls between the product's modules. */
#include "tests/simulator/faults/world.h"

#include "log/fallback_message.h"
#include "roles/dsdn.h"
#include "products/network/coordinator/coordinator.h"
#include "sinks/fallback/witness.h"
#include "tests/simulator/platform/private.h"

enum { HEAD_SLACK = 8 /* blocks that a live daemon may not have read yet */ };

#define NUMBER(n) ((unsigned long long)(n))

/* The daemon that is running now; NULL in other processes, and in scenarios without a world. */
static struct subject *caller(void)
{
    return world && current && current->status.host ? subject_of(current->machine) : NULL;
}

static const char *name_of(const struct subject *s)
{
    return s->daemon ? s->daemon->machine->name : "the observer";
}

static struct dsdn_follow_status status_of(const struct dsdn_follow *follow)
{
    struct dsdn_follow_status log;
    dsdn_follow_status(follow, &log);
    return log;
}

static void retract(struct subject *s, uint64_t batch_cnt)
{
    s->retractions += s->shown > batch_cnt;
    if (s->shown > batch_cnt) s->shown = batch_cnt;
    if (s->shown_included > batch_cnt) s->shown_included = batch_cnt;
}

/* ---- a final batch is the same for everybody, and is never undone ---- */

static void on_applied(struct subject *s, const struct dsdn_follow *follow, const struct dsdn_follow_event *e)
{
    SIM_CHECK(e->sequence < BATCHES_MAX, "too many batches");
    SIM_CHECK(e->sequence >= s->settled, "%s applies batch %llu, which is final", name_of(s), NUMBER(e->sequence));
    memcpy(s->applied[e->sequence], e->hash, 32);
    enum dsdn_finality finality = dsdn_sequencer_finality(dsdn_follow_sequencer(follow), e->sequence);
    if (finality == DSDN_FINALITY_QUORUM) OCCURRED(quorum);
    if (finality == DSDN_FINALITY_EMERGENCY) OCCURRED(emergency);
    for (const struct attempt *a = world->attempts; a < world->attempts + PLAN_FAULTS; a++) {
        if (!dsdn_equal32(a->hash, e->hash)) continue;
        SIM_CHECK(!a->invalid, "%s applies the invalid batch %llu", name_of(s), NUMBER(e->sequence));
        if (s->daemon) OCCURRED(forged_applied);
    }
}

static void on_settled(struct subject *s, uint64_t end)
{
    for (; s->settled < end; s->settled++) {
        if (s->settled == world->settled_cnt) memcpy(world->settled[world->settled_cnt++], s->applied[s->settled], 32);
        SIM_CHECK(dsdn_equal32(world->settled[s->settled], s->applied[s->settled]), "%s has another final batch %llu than the others",
                  name_of(s), NUMBER(s->settled));
    }
}

/* A checkpoint that cannot be written raises an alarm too. */
static bool is_disk_alarm(const struct subject *s, const struct dsdn_follow_event *e)
{
    return s->disk_failed && (e->error.code == DSDN_E_NO_SPACE || e->error.code == DSDN_E_IO);
}

void invariants_event(struct subject *s, struct dsdn_follow *follow, const struct dsdn_follow_event *e)
{
    switch (e->kind) {
    case DSDN_FOLLOW_APPLIED: on_applied(s, follow, e); return;
    case DSDN_FOLLOW_SETTLED: on_settled(s, e->sequence); return;
    case DSDN_FOLLOW_ROLLED_BACK:
        SIM_CHECK(e->sequence >= s->settled, "%s rolls back the final batch %llu", name_of(s), NUMBER(e->sequence));
        retract(s, e->sequence);
        s->rollbacks++;
        if (s->daemon) OCCURRED(rollback);
        return;
    case DSDN_FOLLOW_EVIDENCE:
    case DSDN_FOLLOW_ALARM:
        if (is_disk_alarm(s, e)) return;
        SIM_CHECK(world->misused, "%s accuses an honest key: %s", name_of(s), e->error.message);
        world->occurred |= 1u << (e->kind == DSDN_FOLLOW_ALARM ? OCCURS_alarm : OCCURS_evidence);
        return;
    case DSDN_FOLLOW_HALTED: SIM_CHECK(s->outdated, "%s halts: %s", name_of(s), e->error.message); return;
    default: return;
    }
}

WRAP(bool, dsdn_follow_event, (struct dsdn_follow *follow, struct dsdn_follow_event *e))
{
    bool any = REAL(dsdn_follow_event)(follow, e);
    if (any && caller()) invariants_event(caller(), follow, e);
    return any;
}

WRAP(int, dsdn_follow_sync, (struct dsdn_follow *follow, struct dsdn_error *error))
{
    int rc = REAL(dsdn_follow_sync)(follow, error);
    if (!rc && caller()) caller()->settled_on_disk = status_of(follow).settled;
    return rc;
}

static const struct dsdn_catalogue *release_of(const struct subject *s, const struct dsdn_catalogue *newest)
{
    static uint64_t versions[2];
    static struct dsdn_catalogue old;
    if (!s || !s->outdated) return newest;
    old = *newest;
    old.version = versions[0] = protocol_of(world->plan.version);
    old.versions = versions;
    return &old;
}

WRAP(int, dsdn_follow_open, (const struct dsdn_follow_options *options, struct dsdn_follow **follow, struct dsdn_follow_report *report,
                             struct dsdn_error *error))
{
    struct subject *s = caller();
    struct dsdn_follow_options o = *options;
    o.catalogue = release_of(s, o.catalogue);
    if (s && !world->plan.mainnet) o.checkpoint_every = 16;
    int rc = REAL(dsdn_follow_open)(&o, follow, report, error);
    if (rc || !s) return rc;
    s->settled = status_of(*follow).settled;
    s->rollbacks = 0;
    SIM_CHECK(s->settled >= s->settled_on_disk, "%s has forgotten that batch %llu is final", name_of(s), NUMBER(s->settled));
    if (world->misused) retract(s, 0); /* what it had shown may have lost in the meantime */
    return rc;
}

/* ---- no daemon uses an older state than it has shown, or than the head that it knows ---- */

static void check_current(struct subject *s, const char *action)
{
    const struct follower *f = &current->status.host->follower;
    struct dsdn_follow_status log = status_of(f->follow);
    uint64_t head = dsdn_da_head(f->da).height;
    SIM_CHECK(log.next >= s->shown, "%s %s as of batch %llu, after it had shown batch %llu", name_of(s), action, NUMBER(log.next),
              NUMBER(s->shown));
    SIM_CHECK(world->celestia_troubled || world->misused || log.newest.height + HEAD_SLACK >= head, "%s %s at height %llu of %llu",
              name_of(s), action, NUMBER(log.newest.height), NUMBER(head));
}

static void check_coordinator(const struct subject *s, const struct coordinator *c)
{
    const struct recovery *r = &c->recovery;
    SIM_CHECK(world->celestia_troubled || !outage_routes(&c->seq.outage), "%s declares an outage although Celestia works", name_of(s));
    SIM_CHECK(world->misused || !r->now.from || r->now.first + 1 >= r->due.end, "%s counts batch %llu to a second outage", name_of(s),
              NUMBER(r->now.first + 1));
}

static void check_validator(const struct subject *s, const struct host *host)
{
    SIM_CHECK(s->restored || world->misused || !host->health.code || strcmp(host->health.code, "OLD_DATA") != 0,
              "%s takes its own data for a backup", name_of(s));
}

/* No DA layer offers the batches that it has lost, so it carries on without them.  It does not wait for the quorum for batches of which its
 * full disk has kept no trace. */
static bool cannot_restore(const struct subject *s, const struct host *host, uint64_t batch_cnt)
{
    const struct dsdn_da *quorum = host->follower.router.layers[DSDN_DA_QUORUM];
    uint64_t head = dsdn_da_head(host->follower.da).height; /* of its node or its peers, when it last asked */
    bool source_lags = (head && head < s->shown_height) || s->daemon->machine->celestia_lag;
    bool without_celestia = follower_away(&host->follower) || source_lags;
    return without_celestia && (!quorum || dsdn_da_head(quorum).height <= batch_cnt || s->shown_durable <= batch_cnt);
}

/* Only coordinators and validators store certificates, so only they can restore batches that Celestia does not have. */
static void check_host(struct subject *s, const struct host *host)
{
    struct dsdn_follow_status log = status_of(host->follower.follow);
    SIM_CHECK(log.settled <= log.included && log.included <= log.next && log.durable <= log.next, "%s has an impossible status",
              name_of(s));
    SIM_CHECK(host->generation >= s->rollbacks, "%s keeps its generation after a rollback", name_of(s));
    if (s->daemon->kind == DAEMON_COORDINATOR) check_coordinator(s, (const struct coordinator *)host);
    if (s->daemon->kind == DAEMON_VALIDATOR) check_validator(s, host);
    if (!host->has_state || log.rollbacks > s->rollbacks) return; /* the event of a rollback is still queued */
    if (log.next < s->shown && cannot_restore(s, host, log.next)) retract(s, log.next);
    SIM_CHECK(log.next >= s->shown, "%s serves requests as of batch %llu, after it had shown batch %llu", name_of(s), NUMBER(log.next),
              NUMBER(s->shown));
    uint64_t restorable = host->follower.fallback.shelf ? log.durable : log.included;
    if (restorable > s->shown) s->shown = restorable, s->shown_height = log.newest.height;
    if (log.durable > s->shown_durable) s->shown_durable = log.durable;
    if (log.included > s->shown_included) s->shown_included = log.included;
}

/* The host calls this at every tick. */
WRAP(int, follower_turn, (struct follower *f, uint32_t wait_ms, struct dsdn_error *error))
{
    if (caller()) check_host(caller(), current->status.host);
    return REAL(follower_turn)(f, wait_ms, error);
}

WRAP(int, dsdn_petition_begin, (struct dsdn_petition *p, const uint8_t genesis[32], uint32_t event, void *fields, uint64_t nonce,
                                uint64_t valid_until, const uint8_t *signers, uint32_t cnt, struct dsdn_error *error))
{
    struct subject *s = caller();
    if (s) check_current(s, "requests signatures for an event");
    if (s && (event == dsdn_EVENT_fallback_activated || event == dsdn_EVENT_fallback_deactivated))
        SIM_CHECK(outage_orders_batches((const struct sequencer *)current->status.host), "%s records an outage, but orders no batches", name_of(s));
    return REAL(dsdn_petition_begin)(p, genesis, event, fields, nonce, valid_until, signers, cnt, error);
}

void invariants_post(struct machine *from, const struct dsdn_view *blobs, uint32_t cnt, struct celestia_fate *fate)
{
    const struct subject *s = subject_of(from);
    struct dsdn_certificate certificate;
    struct dsdn_batch batch;
    fate->refused = world->refuses && s->daemon && s->daemon->kind == DAEMON_COORDINATOR;
    if (world->misused || dsdn_certified_decode(blobs[cnt - 1].bytes, blobs[cnt - 1].len, &certificate, &batch, NULL)) return;
    SIM_CHECK(batch.header.sequence >= s->shown_included || network.plan.committee, "%s posts batch %llu, which it has seen on Celestia",
              from->name, NUMBER(batch.header.sequence));
}

/* ---- no honest key signs two batches for one sequence number ---- */

/* A sequencer may replace a batch that can no longer be included. */
static void check_signed(struct subject *s, const struct dsdn_header *h, const uint8_t hash[32], uint64_t origin_lag_max)
{
    SIM_CHECK(h->sequence < BATCHES_MAX, "too many batches");
    bool replaces = !dsdn_zero32(s->signs[h->sequence].hash) && !dsdn_equal32(s->signs[h->sequence].hash, hash);
    SIM_CHECK(!replaces || s->daemon == world->twin || h->origin.height > s->signs[h->sequence].origin + origin_lag_max,
              "%s signs two batches %llu that could both be included", name_of(s), NUMBER(h->sequence));
    uint64_t slack = world->celestia_troubled ? HEAD_SLACK : 0; /* its Celestia node may have lagged */
    SIM_CHECK(!s->lock_lost_height || celestia.height + slack >= s->lock_lost_height + origin_lag_max,
              "%s signs batch %llu while batches of its lost signer lock can still be included", name_of(s), NUMBER(h->sequence));
    memcpy(s->signs[h->sequence].hash, hash, 32);
    s->signs[h->sequence].origin = h->origin.height;
}

WRAP(int, dsdn_signer_sign, (struct dsdn_signer_file *f, struct dsdn_batch_builder *b, struct dsdn_header *header, uint64_t complete,
                             uint64_t origin_lag_max, enum dsdn_signer_answer *answer, struct dsdn_view *batch, struct dsdn_error *error))
{
    uint8_t hash[32];
    int rc = REAL(dsdn_signer_sign)(f, b, header, complete, origin_lag_max, answer, batch, error);
    if (rc || !caller() || *answer != DSDN_SIGN_LOCK) return rc;
    dsdn_batch_hash(batch->bytes, hash);
    check_current(caller(), "signs a batch");
    check_signed(caller(), header, hash, origin_lag_max);
    return rc;
}

WRAP(int, dsdn_signer_hold, (struct dsdn_signer_file *f, const struct dsdn_batch *batch, uint64_t complete, uint64_t origin_lag_max,
                             enum dsdn_signer_answer *answer, struct dsdn_error *error))
{
    int rc = REAL(dsdn_signer_hold)(f, batch, complete, origin_lag_max, answer, error);
    if (!rc && caller() && *answer == DSDN_SIGN_LOCK) check_signed(caller(), &batch->header, batch->hash, origin_lag_max);
    return rc;
}

/* A validator never replaces a batch, except with a takeover. */
static void check_vouched(struct subject *s, const uint8_t *frame, size_t len)
{
    struct dsdn_asked asked;
    struct dsdn_batch batch;
    MUST(dsdn_asked_decode(frame, len, &asked, &failure));
    if (asked.ask != DSDN_ASK_SIGN) return;
    MUST(dsdn_batch_decode(asked.body.bytes, asked.body.len, &batch, &failure));
    if (dsdn_zero32(batch.header.publisher)) return;
    SIM_CHECK(batch.header.sequence < BATCHES_MAX, "too many batches");
    uint8_t *before = s->vouched[batch.header.sequence];
    SIM_CHECK(dsdn_zero32(before) || dsdn_equal32(before, batch.hash), "%s signs two batches %llu", name_of(s),
              NUMBER(batch.header.sequence));
    memcpy(before, batch.hash, 32);
}

WRAP(int, dsdn_witness_answer, (struct dsdn_witness *w, uint64_t from, const uint8_t *frame, size_t len, uint64_t time_ms,
                                struct dsdn_buffer *out, struct dsdn_error *error))
{
    struct subject *s = caller();
    struct dsdn_answered answered;
    int rc = REAL(dsdn_witness_answer)(w, from, frame, len, time_ms, out, error);
    if (rc || !s) return rc;
    MUST(dsdn_answered_decode(out->bytes, out->len, &answered, &failure));
    if (answered.answer == DSDN_ANSWER_SIGNED) check_vouched(s, frame, len);
    if (s->lies) out->bytes[sim_between(8, out->len - 1)] ^= 1;
    if (s->lies) OCCURRED(lie);
    return rc;
}

WRAP(struct dsdn_witness *, dsdn_witness_new, (const struct dsdn_witness_options *options))
{
    struct dsdn_witness_options o = *options;
    o.catalogue = release_of(caller(), o.catalogue);
    return REAL(dsdn_witness_new)(&o);
}
