/* link: --wrap=dsdn_pool_sync --wrap=clock_ticks --wrap=clock_time --wrap=dsdn_governance_mode */
/* How the coordinator has the log told of an outage: whom it asks and when, that what was signed is durable,
 * and that nothing is asked for twice.  Log and pool are real; the quorum does what the test says. */
#include "tests/support/fail_call.h"
#include "tests/support/follow_util.h"

#include "roles/governance/queries.h"
#include "products/network/coordinator/coordinator.h"
#include "sinks/fallback/approve.h"

static struct net net;
static struct fol fol;
static struct coordinator c;
static uint64_t now_ms, pending;
static bool drill, full_governance, is_spare, only_posting_fails;
static unsigned asked, syncs;
static enum agreement_state outcome;
static struct dsdn_ev_fallback_activated proposed;

FAILS(dsdn_pool_sync, (struct dsdn_pool * a, ERROR), ((syncs++, a), why))

INSTEAD(enum dsdn_governance_mode, dsdn_governance_mode, (const struct dsdn_state *s))
{
    return full_governance ? DSDN_MODE_FULL : __real_dsdn_governance_mode(s);
}

uint64_t __wrap_clock_ticks(void);
uint64_t __wrap_clock_ticks(void)
{
    return now_ms;
}

uint64_t __wrap_clock_time(void);
uint64_t __wrap_clock_time(void)
{
    return 1800000000000 + now_ms;
}

bool drills_on(const struct coordinator *of)
{
    return (void)of, drill;
}

uint64_t outage_pending(const struct sequencer *of)
{
    return (void)of, pending;
}

const struct dsdn_sign_key *committee_member_key(const struct committee *m)
{
    return (void)m, &c.seq.key;
}

bool outage_is_manual(const struct sequencer *of)
{
    return (void)of, false;
}

bool outage_orders_batches(const struct sequencer *of)
{
    return (void)of, !is_spare;
}

bool outage_is_of_posting(const struct sequencer *of)
{
    return (void)of, only_posting_fails;
}

enum dsdn_batch_route outage_route(const struct sequencer *of)
{
    if (!dsdn_outage_away(&of->outage.rules)) return DSDN_ROUTE_PRIMARY;
    return of->outage.rules.monitor.options.emergency ? DSDN_ROUTE_EMERGENCY : DSDN_ROUTE_QUORUM; /* no validator responds */
}

uint64_t agreement_nonce(const struct dsdn_state *s, const uint8_t author[32])
{
    return (void)s, (void)author, 1;
}

/* The last member signs it, and for the pool that is enough. */
int agreement_ask(struct agreement *a, struct fallback *f, uint32_t event, void *fields,
                  struct dsdn_error *why)
{
    const struct dsdn_sign_key *key = &net.member[MEMBERS - 1];
    struct dsdn_bundle bundle;
    uint8_t digest[32], signature[64];
    int rc = call_fails("ask", why);
    (void)f;
    asked++;
    assert_int_equal(event, dsdn_EVENT_fallback_activated);
    proposed = *(struct dsdn_ev_fallback_activated *)fields;
    if (rc) return rc;
    need(dsdn_petition_begin(&a->petition, net.genesis.hash, event, fields, 1, clock_time() + 100000,
                             key->public_key, 1, &error));
    const uint8_t *at = a->petition.bundle.bytes;
    need(dsdn_bundle_next(at, &at, at + a->petition.bundle.len, &bundle, &error));
    dsdn_bundle_message(net.genesis.hash, &bundle, digest);
    dsdn_sign(key, digest, signature);
    dsdn_petition_take(&a->petition, key->public_key, signature);
    a->asking = true;
    return DSDN_OK;
}

enum agreement_state agreement_look(const struct agreement *a, struct dsdn_error *why)
{
    if (outcome == AGREEMENT_FAILED) dsdn_fail(why, DSDN_E_AUTHORITY, "a member refused");
    return (void)a, outcome;
}

void agreement_end(struct agreement *a, struct fallback *f)
{
    (void)f;
    dsdn_petition_end(&a->petition);
    a->asking = false;
}

/* The primary is away, and was read up to START + 3. */
static int begin(void **state)
{
    static struct dsdn_lines lines = {.fd = -1};
    static struct path file;
    struct dsdn_pool_report report;
    (void)state;
    net_open(&net, true, NULL);
    fol_open(&fol, &net);
    net_block(&net, START + 3);
    fol_read(&fol, START + 3);
    file = sub(&fol.dir, "pool");
    c = (struct coordinator){.seq.lines = &lines, .seq.follow = fol.f, .seq.genesis = net.genesis, .seq.key = net.authority};
    c.seq.host.phase = HOST_LIVE;
    need(dsdn_pool_open(&(struct dsdn_pool_options){.io = &dsdn_io_system,
                                                    .path = file.text,
                                                    .catalogue = &dsdn_catalogue,
                                                    .genesis = net.genesis.hash},
                        &c.seq.pool, &report, &error));
    dsdn_outage_init(&c.seq.outage.rules, &(struct dsdn_outage_options){.monitor.quorum = true}, now_ms = 1000);
    c.seq.outage.rules.monitor.status = DSDN_PRIMARY_DEGRADED;
    asked = syncs = 0;
    is_spare = only_posting_fails = false;
    outcome = AGREEMENT_OPEN;
    return 0;
}

static int end(void **state)
{
    (void)state;
    markers_close(&c);
    dsdn_pool_close(c.seq.pool);
    fol_close(&fol);
    net_close(&net);
    return 0;
}

static unsigned asked_after(uint64_t ms)
{
    now_ms += ms;
    need(markers_turn(&c, &error));
    return asked;
}

static uint32_t pooled(void)
{
    struct dsdn_pool_stats stats;
    dsdn_pool_stats(c.seq.pool, &stats);
    return stats.waiting;
}

static void asked_once(void **state)
{
    (void)state;
    drill = true;
    assert_int_equal(asked_after(0), 0);
    drill = false;
    assert_true(asked_after(0) == 1 && proposed.layer == 1 && proposed.celestia_last_height == START + 3);
    assert_int_equal(proposed.activated_at, clock_time());
    assert_true(asked_after(5000) == 1 && c.markers.agreement.asking && !pooled());
    outcome = AGREEMENT_FAILED;
    assert_true(asked_after(0) == 1 && c.markers.trouble.code && !pooled());
    assert_true(asked_after(1999) == 1 && asked_after(1) == 2);
    outcome = AGREEMENT_SIGNED;
    assert_true(asked_after(0) == 2 && pooled() == 1 && syncs == 1 && !c.markers.trouble.code);
    memset(&c.markers, 0, sizeof c.markers); /* restarted */
    assert_int_equal(asked_after(100000), 2);
    assert_int_equal(asked_after(1), 3); /* it cannot come into the log any more */
    fail_named("dsdn_pool_sync", DSDN_E_IO);
    assert_int_equal(markers_turn(&c, NULL), DSDN_E_IO);
}

/* What is not due any more is not asked for any more; who cannot be asked is tried again after a pause. */
static void given_up(void **state)
{
    (void)state;
    fail_call(1, DSDN_E_AUTHORITY);
    assert_true(asked_after(0) == 1 && c.markers.trouble.code == DSDN_E_AUTHORITY && asked_after(1999) == 1);
    fail_call(1, DSDN_E_NO_MEMORY);
    now_ms++;
    assert_int_equal(markers_turn(&c, &error), DSDN_E_NO_MEMORY);
    assert_true(asked_after(2000) == 3 && c.markers.agreement.asking);
    c.seq.outage.rules.monitor.status = DSDN_PRIMARY_HEALTHY;
    assert_true(asked_after(0) == 3 && !c.markers.agreement.asking && !c.markers.trouble.code);
    c.seq.outage.rules.monitor.status = DSDN_PRIMARY_DEGRADED;
    assert_int_equal(asked_after(0), 4);
}

/* A founder who decides alone tells of the emergency store himself, never of the quorum. */
static void founder_alone(void **state)
{
    struct dsdn_state *s = dsdn_engine_state_for_restore(dsdn_follow_engine(fol.f));
    struct dsdn_monitor_options *layers = &c.seq.outage.rules.monitor.options;
    (void)state;
    need(dsdn_table_reserve(&s->tables[dsdn_sys_TABLE_founder], 1, &error));
    dsdn_sys_founder_insert(s, net.authority.public_key);
    outcome = AGREEMENT_SIGNED;
    for (int way = 0; way < 5; way++) {
        full_governance = way == 3;
        layers->emergency = way != 0;
        dsdn_sys_head_edit(s, 0)->founder_m = way == 1 ? 2 : 1;
        dsdn_state_settle(s);
        c.seq.key = way == 2 ? net.next : net.authority;
        fail_call(1, DSDN_E_AUTHORITY);
        asked_after(2000);
        asked_after(0);
        assert_int_equal(pooled(), way == 4);
    }
    assert_int_equal(asked_after(2000), 5);
}

/* After a start the state passes through outages that are over: nobody is asked to end one again. */
static void while_catching_up(void **state)
{
    struct dsdn_state *s = dsdn_engine_state_for_restore(dsdn_follow_engine(fol.f));
    (void)state;
    need(dsdn_table_reserve(&s->tables[dsdn_TABLE_fallback], 1, &error));
    dsdn_fallback_edit_indexed(s, dsdn_fallback_insert(s, net.genesis.hash))->state = 3;
    dsdn_state_settle(s);
    c.seq.outage.rules.monitor.status = DSDN_PRIMARY_HEALTHY;
    c.seq.host.phase = HOST_CATCHING_UP;
    pending = 0;
    assert_int_equal(asked_after(2000), 0);
}

/* The authority says its own part with the figures of the outage, and nothing that the quorum has to agree
 * to. */
static void said_by_the_authority(void **state)
{
    struct dsdn_state *s = dsdn_engine_state_for_restore(dsdn_follow_engine(fol.f));
    const void *fields;
    uint16_t event;
    (void)state;
    asked_after(0);
    assert_false(markers_say(&c.markers, s, &event, &fields));
    need(dsdn_table_reserve(&s->tables[dsdn_TABLE_fallback], 1, &error));
    uint32_t row = dsdn_fallback_insert(s, net.genesis.hash);
    dsdn_fallback_edit_indexed(s, row)->state = 1;
    dsdn_state_settle(s);
    assert_false(markers_say(&c.markers, s, &event, &fields));
    c.seq.outage.rules.monitor.status = DSDN_PRIMARY_RECOVERING;
    pending = 9;
    assert_true(asked_after(2000) == 1 && markers_say(&c.markers, s, &event, &fields));
    assert_int_equal(event, dsdn_EVENT_reconciliation_started);
    assert_int_equal(((const struct dsdn_ev_reconciliation_started *)fields)->pending_count, 9);
    dsdn_fallback_edit_indexed(s, row)->state = 2;
    dsdn_fallback_edit(s, row)->pending_cnt = 9;
    dsdn_state_settle(s);
    c.seq.outage.rules.monitor.status = DSDN_PRIMARY_HEALTHY;
    c.seq.outage.rules.reconciled = 6;
    c.seq.outage.rules.given_up = 2;
    pending = 0;
    assert_true(asked_after(2000) == 1 && markers_say(&c.markers, s, &event, &fields));
    const struct dsdn_ev_reconciliation_completed *completed = fields;
    assert_true(completed->reconciled_count == 6 && completed->failed_count == 2);
}

static void a_rejection_by_the_pool_is_reported(void **state)
{
    (void)state;
    assert_int_equal(asked_after(0), 1);
    outcome = AGREEMENT_SIGNED;
    asked_after(100001); /* the signed transaction has expired */
    assert_int_equal(pooled(), 0);
    assert_non_null(strstr(c.markers.trouble.message, "the pool rejected"));
}

static void a_spare_asks_nobody(void **state)
{
    (void)state;
    is_spare = true;
    assert_int_equal(asked_after(2000), 0);
    is_spare = false;
    assert_int_equal(asked_after(0), 1);
}

static void the_reason_says_that_only_posting_fails(void **state)
{
    (void)state;
    only_posting_fails = true;
    assert_int_equal(asked_after(0), 1);
    assert_int_equal(proposed.reason.len, strlen(DSDN_REASON_POSTING));
    assert_memory_equal(proposed.reason.bytes, DSDN_REASON_POSTING, proposed.reason.len);
}

int main(void)
{
#define CASE(f) cmocka_unit_test_setup_teardown(f, begin, end)
    const struct CMUnitTest tests[] = {CASE(asked_once),
                                       CASE(given_up),
                                       CASE(founder_alone),
                                       CASE(while_catching_up),
                                       CASE(a_rejection_by_the_pool_is_reported),
                                       CASE(a_spare_asks_nobody),
                                       CASE(the_reason_says_that_only_posting_fails),
                                       CASE(said_by_the_authority)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
