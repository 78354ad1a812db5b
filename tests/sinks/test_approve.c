/* What validators sign beside batches: that the primary is silent, or back, as they see it themselves; a new
 * quorum set as their operators want it; and nothing else, for nobody. */
#include "tests/support/sink_rows.h"
#include "tests/support/witness_util.h"

#include "roles/events.h"
#include "roles/tables.h"
#include "sinks/fallback/marker.h"
#include "sinks/fallback/petition.h"

static struct net net;
static struct member members[MEMBERS];
static uint8_t keys[MEMBERS][32]; /* ascending, as net.member is */
static struct dsdn_buffer answer;
static uint64_t now_ms;
static bool operators_agree;

static bool agreed(void *self, const struct dsdn_list *list)
{
    (void)self, (void)list;
    return operators_agree;
}

static int begin(void **state)
{
    (void)state;
    net_open(&net, true, NULL);
    net_block(&net, START + 3);
    now_ms = (START + 3) * BLOCK_MS;
    operators_agree = false;
    for (int i = 0; i < MEMBERS; i++) {
        struct member *m = &members[i];
        *m = (struct member){.key = &net.member[i]};
        memcpy(keys[i], m->key->public_key, 32);
        fol_open(&m->fol, &net);
        member_start(m);
        dsdn_witness_free(m->witness);
        m->witness = dsdn_witness_new(&(struct dsdn_witness_options){.catalogue = &dsdn_catalogue,
                                                                     .genesis = net.genesis.hash,
                                                                     .follow = m->fol.f,
                                                                     .shelf = m->shelf,
                                                                     .signer = m->signer,
                                                                     .key = m->key,
                                                                     .agreed = agreed});
        fol_read(&m->fol, START + 3);
    }
    return 0;
}

static int end(void **state)
{
    (void)state;
    for (int i = 0; i < MEMBERS; i++) {
        member_stop(&members[i]);
        fol_close(&members[i].fol);
    }
    net_close(&net);
    return 0;
}

/* What one member says to the bundle as it is now. */
static enum dsdn_witness_answer ask(int number, const struct dsdn_petition *p)
{
    struct dsdn_asked asked = {.ask = DSDN_ASK_APPROVE};
    struct dsdn_buffer frame = {NULL, 0, 0};
    struct dsdn_answered a;
    uint8_t head[DSDN_WITNESS_ASK_LEN];
    memcpy(asked.genesis, net.genesis.hash, 32);
    dsdn_asked_encode(&asked, head);
    need(dsdn_buffer_add(&frame, head, sizeof head, &error));
    need(dsdn_buffer_add(&frame, p->bundle.bytes, p->bundle.len, &error));
    need(dsdn_witness_answer(members[number].witness, 0, frame.bytes, frame.len, now_ms, &answer, &error));
    dsdn_buffer_free(&frame);
    need(dsdn_answered_decode(answer.bytes, answer.len, &a, &error));
    return a.answer;
}

static void all_see(bool away)
{
    for (int i = 0; i < MEMBERS; i++) need(dsdn_witness_turn(members[i].witness, now_ms, away, &error));
}

/* The answers of the second member, who approves, and then of the first, who is the author. */
static void signs(uint32_t event, void *fields, enum dsdn_witness_answer wanted)
{
    struct dsdn_petition p = {.cnt = 0};
    need(dsdn_petition_begin(&p, net.genesis.hash, event, fields, 1, now_ms + 60000, keys[0], 2, &error));
    assert_false(dsdn_petition_wants(&p, keys[0])); /* last */
    assert_false(dsdn_petition_wants(&p, keys[2]));
    assert_int_equal(ask(0, &p), wanted == DSDN_ANSWER_WAITS ? DSDN_ANSWER_WAITS : DSDN_ANSWER_REFUSED);
    assert_int_equal(ask(1, &p), wanted);
    dsdn_petition_take(&p, keys[2], p.bundle.bytes); /* it was not asked */
    assert_int_equal(p.refusal.code, 0);
    if (wanted == DSDN_ANSWER_SIGNED) {
        dsdn_petition_take(&p, keys[1], answer.bytes + DSDN_WITNESS_ANSWER_LEN);
        assert_true(dsdn_petition_wants(&p, keys[0]));
        assert_int_equal(ask(0, &p), DSDN_ANSWER_SIGNED);
        answer.bytes[answer.len - 1] ^= 1;
        dsdn_petition_take(&p, keys[0], answer.bytes + DSDN_WITNESS_ANSWER_LEN);
        assert_false(p.done); /* a false signature ends it */
        assert_int_equal(p.refusal.code, DSDN_E_SIGNATURE);
        p.refusal.code = 0;
        answer.bytes[answer.len - 1] ^= 1;
        dsdn_petition_take(&p, keys[0], answer.bytes + DSDN_WITNESS_ANSWER_LEN);
        assert_true(p.done);
    }
    dsdn_petition_end(&p);
}

/* The answer of a member to a manual activation that `key` asks for. */
static enum dsdn_witness_answer asked_by(const struct dsdn_sign_key *key, uint64_t signed_ms)
{
    struct dsdn_ev_fallback_activated e = {.activation_id = net.genesis.hash,
                                           .reason = {(const uint8_t *)DSDN_REASON_MANUAL, strlen(DSDN_REASON_MANUAL)},
                                           .celestia_last_height = START + 3,
                                           .activated_at = now_ms,
                                           .layer = 1};
    struct dsdn_petition p = {.cnt = 0};
    uint8_t digest[32];
    need(dsdn_petition_begin(&p, net.genesis.hash, dsdn_EVENT_fallback_activated, &e, 1, now_ms + 60000, keys[0], 2, &error));
    dsdn_manual_message(net.genesis.hash, e.activation_id, signed_ms, digest);
    if (key) dsdn_sign(key, digest, p.bundle.bytes + DSDN_BUNDLE_AT_SIGNATURE);
    enum dsdn_witness_answer said = ask(1, &p);
    dsdn_petition_end(&p);
    return said;
}

static void manual_needs_the_sequencer(void **state)
{
    (void)state;
    all_see(false);
    assert_int_equal(asked_by(&net.authority, now_ms), DSDN_ANSWER_SIGNED);
    assert_int_equal(asked_by(&net.authority, now_ms - 1), DSDN_ANSWER_REFUSED);
    assert_int_equal(asked_by(&net.member[0], now_ms), DSDN_ANSWER_REFUSED);
    all_see(true);
    assert_int_equal(asked_by(NULL, now_ms), DSDN_ANSWER_REFUSED);
}

static void silent(void **state)
{
    static const char reason[] = DSDN_REASON_SILENT, other[] = "pay here";
    const struct dsdn_ev_fallback_activated good = {.activation_id = net.genesis.hash,
                                                    .reason = {(const uint8_t *)reason, sizeof reason - 1},
                                                    .celestia_last_height = START + 3,
                                                    .activated_at = now_ms,
                                                    .layer = 1};
    struct dsdn_ev_fallback_activated e = good;
    (void)state;
    all_see(false);
    signs(dsdn_EVENT_fallback_activated, &e, DSDN_ANSWER_WAITS);
    all_see(true);
    signs(dsdn_EVENT_fallback_activated, &e, DSDN_ANSWER_SIGNED);
    e.celestia_last_height += 1000;
    signs(dsdn_EVENT_fallback_activated, &e, DSDN_ANSWER_REFUSED);
    e = good;
    e.activated_at -= 3600000;
    signs(dsdn_EVENT_fallback_activated, &e, DSDN_ANSWER_REFUSED);
    e = good;
    uint8_t similar[] = DSDN_REASON_SILENT;
    similar[0] ^= 1;
    e.reason.bytes = similar;
    signs(dsdn_EVENT_fallback_activated, &e, DSDN_ANSWER_REFUSED);
    e.reason = (struct dsdn_view){(const uint8_t *)other, sizeof other - 1};
    signs(dsdn_EVENT_fallback_activated, &e, DSDN_ANSWER_REFUSED);
    struct dsdn_ev_fallback_deactivated over = {.activation_id = net.genesis.hash, .deactivated_at = now_ms};
    signs(dsdn_EVENT_fallback_deactivated, &over, DSDN_ANSWER_REFUSED); /* none is open */
}

static void set_of_members(void **state)
{
    struct dsdn_ev_quorum_validator_set_declared e = {
        .set_id = 1, .members = {.items = keys[1], .count = 2, .len = 64}, .threshold_pct = 67};
    (void)state;
    all_see(false);
    signs(dsdn_EVENT_quorum_validator_set_declared, &e, DSDN_ANSWER_REFUSED);
    operators_agree = true;
    signs(dsdn_EVENT_quorum_validator_set_declared, &e, DSDN_ANSWER_SIGNED);
    e.set_id = 2;
    signs(dsdn_EVENT_quorum_validator_set_declared, &e, DSDN_ANSWER_REFUSED);
    e.set_id = 1;
    e.members = (struct dsdn_list){.items = keys[0], .count = MEMBERS, .len = 32 * MEMBERS};
    signs(dsdn_EVENT_quorum_validator_set_declared, &e, DSDN_ANSWER_REFUSED); /* that is the present one */
    e.members = (struct dsdn_list){.items = keys[0], .count = MEMBERS - 1, .len = 32 * (MEMBERS - 1)};
    signs(dsdn_EVENT_quorum_validator_set_declared, &e, DSDN_ANSWER_SIGNED);
    e.set_id = 0;
    signs(dsdn_EVENT_quorum_validator_set_declared, &e, DSDN_ANSWER_REFUSED);
}

/* An event that the log refuses is on its author's account: he does not sign what too few approve. */
static void too_few(void **state)
{
    struct dsdn_petition p = {.cnt = 0};
    struct dsdn_answered a;
    struct dsdn_ev_quorum_validator_set_declared e = {
        .set_id = 1, .members = {.items = keys[1], .count = 2, .len = 64}, .threshold_pct = 67};
    (void)state;
    operators_agree = true;
    all_see(false);
    need(dsdn_petition_begin(&p, net.genesis.hash, dsdn_EVENT_quorum_validator_set_declared, &e, 1, now_ms + 60000, keys[0], 1, &error));
    assert_int_equal(ask(0, &p), DSDN_ANSWER_REFUSED);
    need(dsdn_answered_decode(answer.bytes, answer.len, &a, &error));
    assert_non_null(memmem(a.body.bytes, a.body.len, "too few members", 15));
    dsdn_petition_end(&p);
}

/* Of bundles with one nonce the log takes one.  Whoever had later ones signed, too, could keep them for another day. */
static void a_later_nonce(void **state)
{
    struct dsdn_petition p = {.cnt = 0};
    struct dsdn_ev_quorum_validator_set_declared e = {
        .set_id = 1, .members = {.items = keys[1], .count = 2, .len = 64}, .threshold_pct = 67};
    (void)state;
    operators_agree = true;
    all_see(false);
    for (uint64_t nonce = 1; nonce <= 2; nonce++) {
        need(dsdn_petition_begin(&p, net.genesis.hash, dsdn_EVENT_quorum_validator_set_declared, &e, nonce, now_ms + 60000, keys[0], 2, &error));
        assert_int_equal(ask(1, &p), nonce == 1 ? DSDN_ANSWER_SIGNED : DSDN_ANSWER_REFUSED);
    }
    dsdn_petition_end(&p);
}

static void nothing_else(void **state)
{
    struct dsdn_petition p = {.cnt = 0};
    struct dsdn_ev_upgrade_cancelled e = {.major = 3};
    (void)state;
    operators_agree = true;
    all_see(true);
    signs(dsdn_EVENT_upgrade_cancelled, &e, DSDN_ANSWER_REFUSED);
    need(dsdn_buffer_add(&p.bundle, (const uint8_t *)"\1\2\3", 3, &error));
    assert_int_equal(ask(0, &p), DSDN_ANSWER_REFUSED);
    dsdn_petition_refused(&p, "one", "for a reason");
    dsdn_petition_refused(&p, "another", "because of the first");
    assert_string_equal(p.refusal.message, "one: for a reason");
    dsdn_petition_end(&p);
}

/* ---- to the height and the millisecond ---- */

static struct dsdn_engine *engine_of_network(void)
{
    struct dsdn_engine *e;
    need(dsdn_engine_new(&dsdn_catalogue, &(struct dsdn_engine_options){.initial_rows = 64}, &e, &error));
    need(dsdn_engine_genesis(e, net.genesis.bytes, net.genesis.len, &error));
    return e;
}

/* The second member's answer to the first one's bundle. */
static enum dsdn_witness_answer approves(struct dsdn_approver *a, uint32_t event, void *fields)
{
    struct dsdn_petition p = {.cnt = 0};
    uint8_t signature[64];
    struct dsdn_error none = DSDN_ERROR_INIT;
    error = none;
    need(dsdn_petition_begin(&p, net.genesis.hash, event, fields, 1, now_ms + 60000, keys[0], 2, &error));
    enum dsdn_witness_answer said = dsdn_approve(a, (struct dsdn_view){p.bundle.bytes, p.bundle.len}, signature, &error);
    dsdn_petition_end(&p);
    return said;
}

/* Otherwise whoever has seen the request could make a validator author transactions that the log refuses. */
static void a_manual_request_is_good_once(void **state)
{
    struct dsdn_engine *engine = engine_of_network();
    struct dsdn_state *s = dsdn_engine_state_for_restore(engine);
    const struct dsdn_approver a = {.genesis = net.genesis.hash, .key = members[1].key, .state = s, .needed = 2, .time_ms = now_ms};
    struct dsdn_ev_fallback_activated e = {.activation_id = net.genesis.hash,
                                           .reason = {(const uint8_t *)DSDN_REASON_MANUAL, strlen(DSDN_REASON_MANUAL)},
                                           .activated_at = now_ms,
                                           .layer = 1};
    struct dsdn_petition p = {.cnt = 0};
    uint8_t digest[32], signature[64];
    (void)state;
    need(dsdn_petition_begin(&p, net.genesis.hash, dsdn_EVENT_fallback_activated, &e, 1, now_ms + 60000, keys[0], 2, &error));
    dsdn_manual_message(net.genesis.hash, e.activation_id, now_ms, digest);
    dsdn_sign(&net.authority, digest, p.bundle.bytes + DSDN_BUNDLE_AT_SIGNATURE);
    assert_int_equal(dsdn_approve(&a, (struct dsdn_view){p.bundle.bytes, p.bundle.len}, signature, NULL), DSDN_ANSWER_SIGNED);
    dsdn_fallback_insert(s, e.activation_id);
    dsdn_state_settle(s);
    assert_int_equal(dsdn_approve(&a, (struct dsdn_view){p.bundle.bytes, p.bundle.len}, signature, NULL), DSDN_ANSWER_REFUSED);
    dsdn_petition_end(&p);
    dsdn_engine_free(engine);
}

static void a_failure_to_post_needs_the_sequencer_and_a_backlog(void **state)
{
    enum { READ = 1000 };
    static const struct {
        bool is_signed;
        uint64_t lacks, height;
        enum dsdn_witness_answer answer;
    } rows[] = {{true, 1, READ + 30, DSDN_ANSWER_SIGNED},
                {true, 1, READ - 500, DSDN_ANSWER_SIGNED},
                {true, 1, READ + 31, DSDN_ANSWER_REFUSED},
                {true, 0, READ, DSDN_ANSWER_WAITS},
                {false, 1, READ, DSDN_ANSWER_REFUSED}};
    struct dsdn_engine *engine = engine_of_network();
    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        const struct dsdn_approver a = {.genesis = net.genesis.hash, .key = members[1].key, .state = dsdn_engine_state(engine), .needed = 2,
                                        .time_ms = now_ms, .read = READ, .next = 50, .included = 50 - rows[i].lacks};
        struct dsdn_ev_fallback_activated e = {.activation_id = net.genesis.hash,
                                               .reason = {(const uint8_t *)DSDN_REASON_POSTING, strlen(DSDN_REASON_POSTING)},
                                               .celestia_last_height = rows[i].height,
                                               .activated_at = now_ms,
                                               .layer = 1};
        struct dsdn_petition p = {.cnt = 0};
        uint8_t digest[32], signature[64];
        need(dsdn_petition_begin(&p, net.genesis.hash, dsdn_EVENT_fallback_activated, &e, 1, now_ms + 60000, keys[0], 2, &error));
        dsdn_manual_message(net.genesis.hash, e.activation_id, now_ms, digest);
        dsdn_sign(rows[i].is_signed ? &net.authority : &net.member[0], digest, p.bundle.bytes + DSDN_BUNDLE_AT_SIGNATURE);
        assert_int_equal(dsdn_approve(&a, (struct dsdn_view){p.bundle.bytes, p.bundle.len}, signature, NULL), rows[i].answer);
        dsdn_petition_end(&p);
    }
    dsdn_engine_free(engine);
}

/* A validator says that the primary is silent, or back and complete, when that is what it sees itself. */
static void as_seen(void **state)
{
    enum { SIGNED = DSDN_ANSWER_SIGNED, WAITS = DSDN_ANSWER_WAITS, REFUSED = DSDN_ANSWER_REFUSED, READ = 1000 };
    static const struct {
        bool away, open;
        uint64_t lacks;      /* batches, by its own reading */
        int64_t heights, ms; /* that the event is beyond what is seen here */
        int silent, back;    /* the answers to FallbackActivated and FallbackDeactivated ... */
        const char *text;    /* ... and the reason of the second */
    } rows[] = {
        {true, true, 0, 0, 0, SIGNED, WAITS, "this validator cannot reach the DA layer"},
        {false, true, 0, 0, 0, WAITS, SIGNED, ""},
        {false, true, 3, 0, 0, WAITS, WAITS, "3 batches missing from the DA layer"},
        {false, false, 0, 0, 0, WAITS, REFUSED, "no such active fallback"},
        {true, true, 0, 30, 0, SIGNED, WAITS, ""},
        {true, true, 0, 31, 0, REFUSED, WAITS, ""},
        {true, true, 0, -30, 0, SIGNED, WAITS, ""},
        {true, true, 0, -31, 0, REFUSED, WAITS, ""},
        {true, true, 0, 0, 120000, SIGNED, WAITS, ""},
        {true, true, 0, 0, 120001, REFUSED, WAITS, ""},
        {true, true, 0, 0, -120000, SIGNED, WAITS, ""},
        {true, true, 0, 0, -120001, REFUSED, WAITS, ""},
        {false, true, 0, 30, 120000, WAITS, SIGNED, ""},
        {false, true, 0, 31, 0, WAITS, REFUSED, "height that cannot exist yet"},
        {false, true, 0, -500, -120000, WAITS, SIGNED, ""}, /* it came back long ago */
        {false, true, 0, 0, 120001, WAITS, REFUSED, "too far from this validator's clock"},
        {false, true, 0, 0, -120001, WAITS, REFUSED, "too far from this validator's clock"},
    };
    static const char reason[] = DSDN_REASON_SILENT;
    struct dsdn_engine *e = engine_of_network();
    struct dsdn_state *s = dsdn_engine_state_for_restore(e);
    (void)state;
    dsdn_fallback_insert(s, net.genesis.hash);
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        dsdn_fallback_edit_indexed(s, dsdn_fallback_find(s, net.genesis.hash))->state = rows[i].open;
        dsdn_state_settle(s);
        struct dsdn_approver a = {.genesis = net.genesis.hash, .key = members[1].key, .state = s, .needed = 2, .time_ms = now_ms,
                                  .away = rows[i].away, .read = READ, .next = 50, .included = 50 - rows[i].lacks};
        uint64_t height = (uint64_t)(READ + rows[i].heights), time = now_ms + (uint64_t)rows[i].ms;
        struct dsdn_ev_fallback_activated silent = {.activation_id = net.genesis.hash,
                                                    .reason = {(const uint8_t *)reason, sizeof reason - 1},
                                                    .celestia_last_height = height,
                                                    .activated_at = time,
                                                    .layer = 1};
        struct dsdn_ev_fallback_deactivated back = {
            .activation_id = net.genesis.hash, .celestia_recovery_height = height, .deactivated_at = time};
        int first = (int)approves(&a, dsdn_EVENT_fallback_activated, &silent),
            last = (int)approves(&a, dsdn_EVENT_fallback_deactivated, &back);
        if (first != rows[i].silent || last != rows[i].back || !strstr(error.message, rows[i].text))
            fail_msg("row %zu: %d, %d: %s", i, first, last, error.message);
    }
    dsdn_engine_free(e);
}

/* ---- what the log is told, and when ---- */

static struct dsdn_markers markers;
static struct dsdn_marker_facts facts;
static uint64_t reconciled; /* as the newest ReconciliationCompleted says */

/* What is due now; the row becomes what the reducer would make of it. */
static int said(struct dsdn_state *s, enum dsdn_primary_status status, uint64_t pending)
{
    struct dsdn_marker due;
    facts.status = status;
    facts.pending = pending;
    facts.time_ms += 1000;
    dsdn_markers_look(&markers, &facts);
    if (!dsdn_markers_due(&markers, s, &due)) return -1;
    if (due.event == dsdn_EVENT_fallback_activated)
        dsdn_fallback_insert(s, due.fields.activated.activation_id);
    struct dsdn_row_fallback *row =
        dsdn_fallback_edit_indexed(s, dsdn_fallback_find(s, due.fields.activated.activation_id));
    if (due.event == dsdn_EVENT_fallback_activated) row->state = 1;
    if (due.event == dsdn_EVENT_reconciliation_started) {
        row->state = 2;
        row->started_at = due.fields.started.started_at;
        row->pending_cnt = due.fields.started.pending_count;
    }
    if (due.event == dsdn_EVENT_reconciliation_completed) {
        assert_true(due.fields.completed.reconciled_count + due.fields.completed.failed_count <=
                    row->pending_cnt);
        reconciled = due.fields.completed.reconciled_count;
        row->state = 3;
    }
    if (due.event == dsdn_EVENT_fallback_deactivated) row->state = 0;
    dsdn_state_settle(s);
    assert_int_equal(due.agreed, due.event == dsdn_EVENT_fallback_activated ||
                                     due.event == dsdn_EVENT_fallback_deactivated);
    return (int)due.event;
}

static void course(void **state)
{
    struct dsdn_engine *e;
    (void)state;
    need(dsdn_engine_new(&dsdn_catalogue, &(struct dsdn_engine_options){.initial_rows = 64}, &e, &error));
    need(dsdn_engine_genesis(e, net.genesis.bytes, net.genesis.len, &error));
    struct dsdn_state *s = dsdn_engine_state_for_restore(e);
    markers = (struct dsdn_markers){.now.pending = 0};
    facts = (struct dsdn_marker_facts){.time_ms = now_ms, .height = 7, .route = DSDN_ROUTE_QUORUM};
    for (int outage = 0; outage < 2; outage++) {
        dsdn_sys_head_edit(s, 0)->batch_hash[0] = (uint8_t)outage; /* names it */
        assert_int_equal(said(s, DSDN_PRIMARY_HEALTHY, 0), -1);
        assert_int_equal(said(s, DSDN_PRIMARY_WARNING, 1), -1);
        assert_int_equal(said(s, DSDN_PRIMARY_DEGRADED, 2), dsdn_EVENT_fallback_activated);
        assert_int_equal(said(s, DSDN_PRIMARY_EMERGENCY, 9), -1);
        assert_int_equal(said(s, DSDN_PRIMARY_RECOVERING, 9), dsdn_EVENT_reconciliation_started);
        facts.brought += outage ? 1 : 5;
        assert_int_equal(said(s, DSDN_PRIMARY_DEGRADED, 4), -1); /* away again */
        assert_int_equal(said(s, DSDN_PRIMARY_RECOVERING, 6), -1);
        facts.brought += outage ? 2 : 6;
        assert_int_equal(said(s, DSDN_PRIMARY_HEALTHY, 0), dsdn_EVENT_reconciliation_completed);
        assert_int_equal(reconciled, outage ? 3 : 9); /* of this outage, and of those that were named at its end */
        assert_int_equal(said(s, DSDN_PRIMARY_HEALTHY, 0), dsdn_EVENT_fallback_deactivated);
        assert_int_equal(said(s, DSDN_PRIMARY_HEALTHY, 0), -1);
    }
    /* One that is first seen as an emergency, and comes back before the log was told that it is over. */
    dsdn_sys_head_edit(s, 0)->batch_hash[0] = 5;
    assert_int_equal(said(s, DSDN_PRIMARY_EMERGENCY, 2), dsdn_EVENT_fallback_activated);
    for (int round = 0; round < 2; round++) {
        assert_int_equal(said(s, DSDN_PRIMARY_EMERGENCY, 2), -1);
        assert_int_equal(said(s, DSDN_PRIMARY_RECOVERING, 2), dsdn_EVENT_reconciliation_started);
        assert_int_equal(said(s, DSDN_PRIMARY_HEALTHY, 0), dsdn_EVENT_reconciliation_completed);
        assert_int_equal(markers.back.completed_ms, facts.time_ms);
    }
    assert_int_equal(said(s, DSDN_PRIMARY_HEALTHY, 0), dsdn_EVENT_fallback_deactivated);
    /* Who was away while it was over says only that it is. */
    dsdn_sys_head_edit(s, 0)->batch_hash[0] = 9;
    assert_int_equal(said(s, DSDN_PRIMARY_DEGRADED, 2), dsdn_EVENT_fallback_activated);
    markers = (struct dsdn_markers){.now.pending = 0};
    assert_int_equal(said(s, DSDN_PRIMARY_HEALTHY, 0), dsdn_EVENT_fallback_deactivated);
    dsdn_engine_free(e);
}

/* What the events of one outage say: when, up to which height, and of how many batches. */
static void figures(void **state)
{
    struct dsdn_engine *e = engine_of_network();
    struct dsdn_state *s = dsdn_engine_state_for_restore(e);
    struct dsdn_markers m = {.now.pending = 0};
    struct dsdn_marker_facts f = {
        .status = DSDN_PRIMARY_DEGRADED, .route = DSDN_ROUTE_EMERGENCY, .time_ms = 1000, .height = 70, .brought = 100, .given_up = 10};
    struct dsdn_marker due;
    (void)state;
    dsdn_markers_look(&m, &f);
    assert_true(dsdn_markers_due(&m, s, &due));
    assert_int_equal(due.fields.activated.layer, 2);
    f.route = DSDN_ROUTE_QUORUM;
    dsdn_markers_look(&m, &f);
    assert_true(dsdn_markers_due(&m, s, &due));
    assert_int_equal(due.fields.activated.layer, 1);
    assert_int_equal(due.fields.activated.activated_at, 1000);
    assert_int_equal(due.fields.activated.celestia_last_height, 70);
    assert_int_equal(due.fields.activated.reason.len, strlen(DSDN_REASON_SILENT));
    dsdn_fallback_insert(s, net.genesis.hash);
    struct dsdn_row_fallback *row = dsdn_fallback_edit_indexed(s, dsdn_fallback_find(s, net.genesis.hash));
    *row = (struct dsdn_row_fallback){.state = 1, .activated_at = 1000, .last_height = 70};
    memcpy(row->activation_id, net.genesis.hash, 32);
    dsdn_state_settle(s);
    f.pending = 9;
    dsdn_markers_look(&m, &f);
    f.status = DSDN_PRIMARY_RECOVERING;
    f.time_ms = 2000;
    f.height = 80;
    f.pending = 7; /* two were brought before anybody called it back */
    f.brought = 102;
    dsdn_markers_look(&m, &f);
    assert_true(dsdn_markers_due(&m, s, &due));
    assert_int_equal(due.fields.started.pending_count, 9);
    assert_int_equal(due.fields.started.started_at, 2000);
    row = dsdn_fallback_edit_indexed(s, dsdn_fallback_find(s, net.genesis.hash));
    row->state = 2;
    row->started_at = 2000;
    row->pending_cnt = 9;
    dsdn_state_settle(s);
    f.pending = 0;
    dsdn_markers_look(&m, &f);
    assert_false(dsdn_markers_due(&m, s, &due)); /* not while batches still go another way */
    f.status = DSDN_PRIMARY_HEALTHY;
    for (f.pending = 1; f.time_ms < 5000; f.pending = 0) { /* it is over when nothing is pending, and that time stays */
        f.time_ms += 1000;
        f.height = 90;
        f.brought = 105;
        f.given_up = 13;
        dsdn_markers_look(&m, &f);
        assert_int_equal(dsdn_markers_due(&m, s, &due), !f.pending);
    }
    assert_int_equal(due.event, dsdn_EVENT_reconciliation_completed);
    assert_int_equal(due.fields.completed.completed_at, 4000);
    assert_int_equal(due.fields.completed.reconciled_count, 5);
    assert_int_equal(due.fields.completed.failed_count, 3);
    f.given_up = 16; /* the same ones, again and again */
    dsdn_markers_look(&m, &f);
    assert_true(dsdn_markers_due(&m, s, &due));
    assert_int_equal(due.fields.completed.failed_count, 4);
    dsdn_fallback_edit_indexed(s, dsdn_fallback_find(s, net.genesis.hash))->started_at = 1999;
    dsdn_state_settle(s);
    assert_true(dsdn_markers_due(&m, s, &due));
    assert_int_equal(due.event, dsdn_EVENT_reconciliation_completed); /* also one that began before a restart */
    row = dsdn_fallback_edit_indexed(s, dsdn_fallback_find(s, net.genesis.hash));
    row->state = 3;
    row->started_at = 2000;
    row->reconciled_cnt = 5;
    dsdn_state_settle(s);
    assert_true(dsdn_markers_due(&m, s, &due));
    assert_int_equal(due.event, dsdn_EVENT_fallback_deactivated);
    assert_int_equal(due.fields.deactivated.celestia_recovery_height, 80); /* where it was when it was back */
    assert_int_equal(due.fields.deactivated.blobs_reconciled, 5);
    assert_int_equal(due.fields.deactivated.deactivated_at, 5000);
    m = (struct dsdn_markers){.now.pending = 0}; /* restarted, with a clock that is behind and little that was read */
    f.time_ms = 900;
    f.height = 60;
    dsdn_markers_look(&m, &f);
    assert_true(dsdn_markers_due(&m, s, &due));
    assert_int_equal(due.fields.deactivated.celestia_recovery_height, 70);
    assert_int_equal(due.fields.deactivated.deactivated_at, 1000);
    f.height = 75;
    dsdn_markers_look(&m, &f);
    assert_true(dsdn_markers_due(&m, s, &due));
    assert_int_equal(due.fields.deactivated.celestia_recovery_height, 75);
    dsdn_engine_free(e);
}

static bool signs_bundle(const struct dsdn_approver *a, const struct dsdn_petition *p)
{
    uint8_t signature[64];
    return dsdn_approve(a, (struct dsdn_view){p->bundle.bytes, p->bundle.len}, signature, NULL) ==
           DSDN_ANSWER_SIGNED;
}

static void an_author_signs_one_event_that_expires_soon(void **state)
{
    (void)state;
    struct dsdn_engine *engine = engine_of_network();
    struct dsdn_approver a = {.genesis = net.genesis.hash,
                              .key = members[0].key,
                              .state = dsdn_engine_state(engine),
                              .time_ms = now_ms,
                              .agreed = agreed};
    uint8_t more[MEMBERS + 1][32];
    struct dsdn_ev_quorum_validator_set_declared e = {
        .set_id = 1, .members = {more[0], MEMBERS + 1, sizeof more}, .threshold_pct = 67};
    struct dsdn_petition p = {.cnt = 0};
    memset(mempcpy(more, keys, sizeof keys), 0xff, 32);
    operators_agree = true;
    need(dsdn_petition_begin(&p, a.genesis, dsdn_EVENT_quorum_validator_set_declared, &e, 1,
                             now_ms + DSDN_APPROVAL_MS, keys[0], 1, &error));
    uint8_t *b = p.bundle.bytes;
    UNLESS(signs_bundle(&a, &p), a.time_ms, now_ms - 1);
    a.time_ms += DSDN_APPROVAL_MS - 1;
    UNLESS(signs_bundle(&a, &p), a.time_ms, a.time_ms + 1);
    UNLESS(signs_bundle(&a, &p), a.agreed, NULL);
    UNLESS(signs_bundle(&a, &p), p.bundle.len, p.bundle.len + 1);
    UNLESS(signs_bundle(&a, &p), b[0], DSDN_BUNDLE_DIRECT);
    UNLESS(signs_bundle(&a, &p), b[DSDN_BUNDLE_AT_EVENT_COUNT], 2);
    UNLESS(signs_bundle(&a, &p), b[DSDN_BUNDLE_LEN + 1], 0x7f); /* the type */
    UNLESS(signs_bundle(&a, &p), b[DSDN_BUNDLE_LEN + 2], 99);   /* the version */
    dsdn_store32(b + DSDN_BUNDLE_AT_EVENTS_LEN, (uint32_t)++p.bundle.len - DSDN_BUNDLE_LEN);
    assert_false(signs_bundle(&a, &p));
    for (uint32_t i = 0; i < 3; i++)
        assert_int_equal(
            dsdn_petition_begin(&p, a.genesis,
                                i == 1 ? dsdn_EVENT_transfer : dsdn_EVENT_quorum_validator_set_declared, &e,
                                1, 1, keys[0], i == 2 ? DSDN_PETITION_SIGNERS + 1 : i, NULL),
            DSDN_E_USAGE);
    assert_false(dsdn_petition_wants(&p, keys[0]));
    dsdn_engine_free(engine);
}

static bool heir_is(void *self, uint8_t key[32])
{
    memcpy(key, self, 32);
    return true;
}

static void a_dismissal_needs_an_overdue_epoch_and_the_agreed_heir(void **state)
{
    (void)state;
    struct dsdn_engine *engine = engine_of_network();
    struct dsdn_state *s = dsdn_engine_state_for_restore(engine);
    struct dsdn_sys_row_head *head = dsdn_sys_head_edit(s, 0);
    struct dsdn_approver a = {
        .genesis = net.genesis.hash, .key = members[1].key, .state = s, .heir = heir_is, .self = keys[2]};
    struct dsdn_petition p = {.cnt = 0};
    head->version = DSDN_PROTOCOL(3, 0, 0);
    head->time_ms = UINT64_C(1) << 50;
    head->authority_epoch = 1;
    s->parameters[DSDN_PARAMETER_rotation] = 1;
    need(dsdn_petition_begin(&p, a.genesis, dsdn_EVENT_sequencer_dismissed,
                             &(struct dsdn_ev_sequencer_dismissed){.epoch = 1, .publisher = keys[2]},
                             1 + DSDN_DISMISSAL_NONCE_LEAD, 0, keys[0], 2, &error));
    UNLESS(signs_bundle(&a, &p), head->authority_epoch, 0);
    UNLESS(signs_bundle(&a, &p), head->authority_epoch, 2);
    UNLESS(signs_bundle(&a, &p), head->time_ms, 0);
    UNLESS(signs_bundle(&a, &p), a.self, keys[1]);
    UNLESS(signs_bundle(&a, &p), a.heir, NULL);
    dsdn_petition_end(&p);
    dsdn_engine_free(engine);
}

static void a_manual_request_signs_the_network_the_activation_and_the_time(void **state)
{
    (void)state;
    static const uint8_t bytes[72] = {[31] = 1, [63] = 2, [64] = 3, [71] = 4};
    uint8_t digest[32], expected[32];
    dsdn_tagged("dsdn/manual-fallback/1", bytes, sizeof bytes, expected);
    dsdn_manual_message(bytes, bytes + 32, UINT64_C(0x0400000000000003), digest);
    assert_memory_equal(digest, expected, 32);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(silent, begin, end),
        cmocka_unit_test_setup_teardown(manual_needs_the_sequencer, begin, end),
        cmocka_unit_test_setup_teardown(a_manual_request_is_good_once, begin, end),
        cmocka_unit_test_setup_teardown(a_failure_to_post_needs_the_sequencer_and_a_backlog, begin, end),
        cmocka_unit_test_setup_teardown(set_of_members, begin, end),
        cmocka_unit_test_setup_teardown(too_few, begin, end),
        cmocka_unit_test_setup_teardown(a_later_nonce, begin, end),
        cmocka_unit_test_setup_teardown(nothing_else, begin, end),
        cmocka_unit_test_setup_teardown(as_seen, begin, end),
        cmocka_unit_test_setup_teardown(course, begin, end),
        cmocka_unit_test_setup_teardown(figures, begin, end),
        cmocka_unit_test_setup_teardown(an_author_signs_one_event_that_expires_soon, begin, end),
        cmocka_unit_test_setup_teardown(a_dismissal_needs_an_overdue_epoch_and_the_agreed_heir, begin, end),
        cmocka_unit_test(a_manual_request_signs_the_network_the_activation_and_the_time),
    };
    int rc = cmocka_run_group_tests(tests, NULL, NULL);
    dsdn_buffer_free(&answer);
    return rc;
}
