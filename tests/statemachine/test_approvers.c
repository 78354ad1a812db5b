/* Consent to a ledger's new rules, against a sequencer that chooses times and order as it likes.  The rules
 * of this ledger admit nobody.  The last case compares the engine with a naive model. */
#include "statemachine/approvers.h"
#include "statemachine/checkpoint.h"
#include "statemachine/direct.h"
#include "statemachine/engine/pause.h"
#include "statemachine/rules.h"
#include "tests/support/engine_util.h"
#include "tests/support/scratch.h"

enum { PEOPLE = 5, NOTICE_S = 100, NOTICE = 1000 * NOTICE_S, START = 1000000, NEWEST = 1000 };
enum { ANN, BEN, CAT, DAN, EVE };
enum { OK = DSDN_OUTCOME_OK, CONFLICT = DSDN_OUTCOME_CONFLICT, STRANGER = DSDN_OUTCOME_NOT_AUTHORISED };

static struct dsdn_sign_key people[PEOPLE]; /* in the order of their keys */
static struct dsdn_rules rules = {.role = DSDN_RULES_FOUND, .identity = {1}};
static struct dsdn_catalogue ledger;
static struct log l;
static uint64_t nonce, now, signed_ms;
static bool admits_all;

static dsdn_outcome on_admits(const struct dsdn_state *, const uint8_t[32])
{
    return admits_all ? DSDN_OUTCOME_OK : DSDN_OUTCOME_LIMIT;
}

static bool on_answers(const struct dsdn_state *, const uint8_t[32])
{
    return admits_all;
}

static struct dsdn_approvers set_of(unsigned members, uint32_t threshold)
{
    struct dsdn_approvers a = {.threshold = threshold, .notice_s = NOTICE_S};
    for (unsigned i = 0; i < PEOPLE; i++)
        if (members >> i & 1) memcpy(a.keys[a.cnt++], people[i].public_key, 32);
    return a;
}

/* The next batch has this time, and has read the DA layer up to it. */
static void at(uint64_t time_ms)
{
    signed_ms = now = l.next.time_ms = l.next.origin.time_ms = time_ms;
    l.next.origin.height = dsdn_head(log_state(&l))->origin_height + 1;
    l.next.cursor = (struct dsdn_cursor){l.next.origin.height, DSDN_CURSOR_END};
}

static void make_genesis(const struct dsdn_approvers *a, uint16_t first_rules, struct dsdn_genesis *genesis)
{
    struct log plain = {.authority = key_of(200)};
    struct dsdn_buffer profile = {};
    log_genesis(&plain, &(struct log_options){.primary = true, .version = 5});
    struct dsdn_ev_genesis_declared event = plain.genesis.event;
    assert_int_equal(dsdn_rules_found(&ledger, &event, &profile, nullptr), 0);
    event.version_minor = first_rules;
    if (a) assert_int_equal(dsdn_approvers_found(a, &event, &profile, nullptr), 0);
    assert_int_equal(dsdn_genesis_encode(genesis, &event, nullptr), 0);
    dsdn_genesis_free(&plain.genesis);
    dsdn_buffer_free(&profile);
}

static void open_with(const struct dsdn_approvers *a)
{
    struct dsdn_genesis genesis;
    make_genesis(a, 1, &genesis);
    log_open(&l, &(struct log_options){.catalogue = &ledger, .genesis = &genesis});
    dsdn_genesis_free(&genesis);
    nonce = 0;
    at(START);
}

static int two_of_three(void **)
{
    const struct dsdn_approvers a = set_of(1 << ANN | 1 << BEN | 1 << CAT, 2);
    admits_all = false;
    open_with(&a);
    return 0;
}

static int without_approvers(void **)
{
    admits_all = true;
    open_with(nullptr);
    return 0;
}

static int close_ledger(void **)
{
    log_close(&l);
    return 0;
}

/* ---- what people and the sequencer say ---- */

static void add(uint8_t kind, int who, uint16_t type, const void *payload, uint32_t len)
{
    const bool is_own = kind == DSDN_BUNDLE_AUTHORITY;
    log_bundle(&l, kind, is_own ? nullptr : &people[who], is_own ? 0 : ++nonce, 0);
    log_event_raw(&l, type, 1, payload, len);
    log_end(&l);
}

static void say(int who, const struct dsdn_approver_event *e)
{
    add(DSDN_BUNDLE_POOL, who, e->type, e->payload, e->len);
}

static struct dsdn_proposal module(uint16_t number, uint8_t build)
{
    return (struct dsdn_proposal){number, {build, 7}};
}

static void approve(int who, struct dsdn_proposal p, bool waives)
{
    struct dsdn_approver_event e;
    dsdn_encode_rules_approval(&p, waives, signed_ms, &e);
    say(who, &e);
}

static void propose(int who, struct dsdn_approvers next, bool waives)
{
    struct dsdn_approver_event e;
    dsdn_encode_replacement(&next, waives, signed_ms, &e);
    say(who, &e);
}

static void withdraw(int who)
{
    struct dsdn_approver_event e;
    dsdn_encode_withdrawal(signed_ms, &e);
    say(who, &e);
}

static void publish(struct dsdn_proposal p)
{
    uint8_t payload[2 + 32 + 1] = {};
    dsdn_store16(payload, p.rules);
    memcpy(payload + 2, p.hash, 32);
    add(DSDN_BUNDLE_AUTHORITY, 0, DSDN_TYPE_RULES_PUBLISHED, payload, sizeof payload);
}

static void adopt(uint8_t kind, struct dsdn_approvers first)
{
    struct dsdn_approver_event e;
    dsdn_encode_adoption(&first, &e);
    add(kind, ANN, e.type, e.payload, e.len);
}

static void name_standby(int who)
{
    add(DSDN_BUNDLE_AUTHORITY, 0, DSDN_TYPE_SEQUENCER_CHANGED, people[who].public_key, 32);
}

/* Applies the batch, whose events must have these outcomes, and begins the next a millisecond later. */
#define GIVES(...)                                                                                           \
    do {                                                                                                     \
        const dsdn_outcome expected[] = {__VA_ARGS__};                                                       \
        log_apply(&l);                                                                                       \
        assert_int_equal(l.prepared.op_cnt, sizeof expected / sizeof *expected);                             \
        assert_memory_equal(l.prepared.outcomes, expected, sizeof expected);                                 \
        at(now + 1);                                                                                         \
    } while (0)

#define IS_INVALID(text) (log_expect(&l, DSDN_E_TYPE_DISABLED), expect_text(text), at(now))

static void expect_text(const char *text)
{
    if (!strstr(l.error.message, text)) fail_msg("no \"%s\" in: %s", text, l.error.message);
}

static void wait_until(uint64_t time_ms)
{
    at(time_ms);
    log_apply(&l);
    at(time_ms + 1);
}

static enum dsdn_consent_stage stage_of(struct dsdn_proposal p)
{
    return dsdn_consent_to(log_state(&l), &p, nullptr).stage;
}

static void approve_and_wait(struct dsdn_proposal p)
{
    approve(ANN, p, false);
    approve(BEN, p, false);
    GIVES(OK, OK);
    wait_until(now + NOTICE);
    assert_int_equal(stage_of(p), DSDN_CONSENT_GIVEN);
}

static void restart(void)
{
    struct path dir = scratch_make();
    struct path file = sub(&dir, "state");
    log_must(&l, dsdn_checkpoint_write(l.engine, (struct dsdn_view){l.genesis.bytes, l.genesis.len}, 1,
                                       &dsdn_io_system, file.text, nullptr, &l.error));
    dsdn_engine_free(l.engine);
    log_must(&l, dsdn_checkpoint_restore(l.catalogue, &(struct dsdn_checkpoint_options){}, &dsdn_io_system,
                                         file.text, &l.engine, nullptr, &l.error));
    scratch_remove(&dir);
}

/* ---- new rules ---- */

static void the_notice_runs_from_the_threshold(void **)
{
    const struct dsdn_proposal v2 = module(2, 1);
    publish(v2);
    IS_INVALID("0 of the 2 approvals");
    approve(ANN, v2, false);
    approve(DAN, v2, false);
    GIVES(OK, DSDN_OUTCOME_LIMIT);
    wait_until(START + 5 * NOTICE);
    publish(v2);
    IS_INVALID("1 of the 2 approvals");

    const uint64_t reached = now;
    approve(CAT, v2, false);
    GIVES(OK);
    wait_until(reached + NOTICE - 1);
    publish(v2);
    IS_INVALID("notice has not ended");
    approve(CAT, v2, false); /* a repetition keeps its time */
    GIVES(OK);
    restart();

    publish(module(2, 2));
    IS_INVALID("not approved");
    publish(module(3, 1));
    IS_INVALID("not approved");
    add(DSDN_BUNDLE_AUTHORITY, 0, DSDN_TYPE_RULES_ADOPTED, "\2", 2);
    IS_INVALID("must publish");
    publish(v2);
    GIVES(OK);
    approve(BEN, v2, false);
    GIVES(CONFLICT);

    struct dsdn_decision d;
    uint8_t keys[2][32];
    assert_false(dsdn_rules_decision(log_state(&l), 1, &d));
    assert_true(dsdn_rules_decision(log_state(&l), 2, &d));
    assert_true(d.set == 1 && d.needed == 2 && d.backers == (1 << ANN | 1 << CAT));
    memcpy(keys[0], people[ANN].public_key, 32);
    for (int other = ANN; other < PEOPLE; other++) {
        memcpy(keys[1], people[other].public_key, 32);
        assert_int_equal(dsdn_decision_is_by(log_state(&l), &d, (const uint8_t *)keys, 2), other == CAT);
    }
}

static void only_all_together_waive_the_notice(void **)
{
    const struct dsdn_proposal v2 = module(2, 1);
    approve(ANN, v2, true);
    approve(BEN, v2, true);
    approve(CAT, v2, false);
    GIVES(OK, OK, OK);
    publish(v2);
    IS_INVALID("notice has not ended");
    approve(CAT, v2, true);
    GIVES(OK);
    publish(v2);
    GIVES(OK);
}

static void batch_times_do_not_shorten_the_notice(void **)
{
    const struct dsdn_proposal v2 = module(2, 1);
    signed_ms = START + NOTICE; /* so the batch is backdated */
    approve(ANN, v2, false);
    approve(BEN, v2, false);
    GIVES(OK, OK);
    wait_until(START + 2 * NOTICE - 2);
    assert_int_equal(stage_of(v2), DSDN_CONSENT_IN_NOTICE);

    l.next.time_ms += NOTICE; /* ahead of the DA layer */
    log_apply(&l);
    assert_int_equal(stage_of(v2), DSDN_CONSENT_IN_NOTICE);

    at(START + 4 * NOTICE);
    l.next.cursor.blob_index = 0; /* a forced withdrawal may still be waiting */
    log_apply(&l);
    assert_int_equal(stage_of(v2), DSDN_CONSENT_IN_NOTICE);
    wait_until(now);
    assert_int_equal(stage_of(v2), DSDN_CONSENT_GIVEN);
}

static void no_order_defeats_a_withdrawal(void **)
{
    const struct dsdn_proposal v2 = module(2, 1);
    approve_and_wait(v2);
    publish(v2);
    withdraw(BEN);
    IS_INVALID("1 of the 2 approvals");
    withdraw(BEN);
    publish(v2);
    IS_INVALID("1 of the 2 approvals");

    const uint64_t held_back = now;
    signed_ms++;
    withdraw(BEN);
    withdraw(CAT);
    signed_ms = held_back;
    approve(BEN, v2, false);
    approve(CAT, v2, false);
    GIVES(OK, OK, CONFLICT, CONFLICT);
    assert_int_equal(stage_of(v2), DSDN_CONSENT_LACKS_APPROVALS);

    at(now + 1);
    approve(BEN, v2, false);
    GIVES(OK);
    assert_int_equal(stage_of(v2), DSDN_CONSENT_IN_NOTICE);
    wait_until(now + NOTICE);
    withdraw(CAT); /* who is not needed has no veto */
    propose(CAT, set_of(1 << CAT, 1), false);
    publish(v2);
    GIVES(OK, CONFLICT, OK);
}

static void a_wrong_clock_silences_nobody_for_long(void **)
{
    signed_ms = UINT64_MAX;
    withdraw(ANN);
    GIVES(OK);
    wait_until(START + 86400000);
    approve(ANN, module(2, 1), false);
    GIVES(OK);
}

static void an_open_batch_publishes_nothing(void **)
{
    approve_and_wait(module(2, 1));
    log_prepare(&l);
    log_must(&l, dsdn_engine_open(l.engine, &l.prepared, &l.error));
    publish(module(2, 1));
    log_prepare(&l);
    assert_int_equal(dsdn_engine_judge_part(l.engine, &l.prepared, &l.error), DSDN_E_TYPE_DISABLED);
}

/* ---- new approvers ---- */

static void the_threshold_replaces_a_lost_key(void **)
{
    const struct dsdn_proposal v2 = module(2, 1);
    const struct dsdn_approvers next = set_of(1 << ANN | 1 << BEN | 1 << DAN, 2);
    propose(ANN, next, true);
    propose(BEN, next, true);
    GIVES(OK, OK);
    assert_false(dsdn_is_approver(log_state(&l), people[DAN].public_key));
    approve(BEN, v2, false);
    approve(CAT, v2, false);
    GIVES(OK, OK);
    wait_until(now + NOTICE);
    assert_int_equal(stage_of(v2), DSDN_CONSENT_GIVEN);

    propose(ANN, next, false);
    publish(v2);
    IS_INVALID("not approved");
    propose(ANN, next, false);
    approve(CAT, v2, false);
    approve(DAN, v2, false);
    GIVES(OK, DSDN_OUTCOME_LIMIT, OK);
    wait_until(now + NOTICE);
    publish(v2);
    IS_INVALID("1 of the 2 approvals");

    struct dsdn_approver_set first, second;
    assert_true(dsdn_approver_set_find(log_state(&l), 1, &first) && first.is_from_genesis);
    assert_true(dsdn_approver_set_find(log_state(&l), 2, &second) && !second.is_from_genesis);
    assert_memory_equal(&second.approvers, &next, sizeof next);
    assert_true(second.decision.set == 1 && second.decision.backers == (1 << ANN | 1 << BEN));
}

static void neither_sequencer_nor_standby_is_an_approver(void **)
{
    struct dsdn_approvers with_sequencer = {.cnt = 1, .threshold = 1};
    memcpy(with_sequencer.keys[0], l.authority.public_key, 32);
    name_standby(ANN);
    propose(ANN, with_sequencer, true);
    propose(ANN, set_of(1 << DAN, 0), true);
    propose(ANN, set_of(1 << DAN, 2), true);
    propose(ANN, set_of(1 << DAN, 1), true);
    propose(BEN, set_of(1 << DAN, 1), true);
    name_standby(DAN);
    propose(CAT, set_of(1 << DAN, 1), true);
    GIVES(CONFLICT, CONFLICT, CONFLICT, CONFLICT, OK, OK, OK, CONFLICT);

    name_standby(EVE);
    propose(CAT, set_of(1 << DAN, 1), true);
    name_standby(DAN);
    name_standby(ANN);
    GIVES(OK, OK, CONFLICT, OK);
    assert_int_equal(dsdn_approver_set_cnt(log_state(&l)), 2);
}

/* ---- forced inclusion, adoption and the genesis ---- */

static uint32_t forced_cnt(int who)
{
    struct dsdn_direct_queue queue = {};
    struct dsdn_direct_selection selection = {};
    struct dsdn_approver_event e;
    uint8_t blob[512] = "DSDD";
    dsdn_encode_withdrawal(now, &e);
    add(DSDN_BUNDLE_DIRECT, who, e.type, e.payload, e.len);
    log_prepare(&l);
    const size_t len = l.prepared.batch.header.body_len;
    memcpy(mempcpy(blob + 4, l.genesis.hash, 32), l.prepared.batch.body, len);
    log_must(&l, dsdn_direct_queue_add(&queue, l.catalogue, l.genesis.hash, l.next.origin.height, 0, blob,
                                       DSDN_DIRECT_PREFIX + len, false, nullptr, &l.error));
    log_must(&l, dsdn_direct_select(l.engine, &queue, &l.next.origin, now, &selection, &l.error));
    const uint32_t cnt = selection.cnt;
    dsdn_direct_selection_free(&selection);
    dsdn_direct_queue_free(&queue);
    dsdn_batch_builder_reset(l.builder);
    return cnt;
}

static void the_rules_cannot_silence_an_approver(void **)
{
    assert_int_equal(forced_cnt(ANN), 1);
    assert_int_equal(forced_cnt(DAN), 0);
    add(DSDN_BUNDLE_POOL, ANN, DSDN_TYPE_ATOMIC, "", 1);
    GIVES(DSDN_OUTCOME_LIMIT);
}

static void an_old_ledger_adopts_approvers(void **)
{
    const struct dsdn_approvers first = set_of(1 << ANN, 1);
    assert_int_equal(forced_cnt(ANN), 0); /* as in the release that wrote its log */
    approve(ANN, module(3, 1), true);
    publish(module(2, 1));
    name_standby(BEN);
    GIVES(DSDN_OUTCOME_DISABLED, OK, OK);
    adopt(DSDN_BUNDLE_POOL, first);
    log_expect(&l, DSDN_E_UPGRADE_REQUIRED);
    at(now);
    adopt(DSDN_BUNDLE_AUTHORITY, first);
    publish(module(3, 1));
    IS_INVALID("adopts approvers");

    adopt(DSDN_BUNDLE_AUTHORITY, set_of(1 << BEN, 1));
    adopt(DSDN_BUNDLE_AUTHORITY, first);
    adopt(DSDN_BUNDLE_AUTHORITY, set_of(1 << CAT, 1));
    approve(CAT, module(3, 1), true);
    GIVES(CONFLICT, OK, CONFLICT, STRANGER);
    assert_int_equal(forced_cnt(ANN), 1);
    publish(module(3, 1));
    IS_INVALID("not approved");

    struct dsdn_approver_set set;
    assert_true(dsdn_approver_set_find(log_state(&l), 1, &set));
    assert_true(!set.is_from_genesis && set.rules == 2 && set.decision.sequence == 1);
}

static void the_first_module_needs_no_consent(void **)
{
    const struct dsdn_approvers a = set_of(1 << ANN, 1);
    struct dsdn_genesis genesis;
    make_genesis(&a, 0, &genesis);
    log_open(&l, &(struct log_options){.catalogue = &ledger, .genesis = &genesis});
    dsdn_genesis_free(&genesis);
    assert_int_equal(stage_of((struct dsdn_proposal){1, {1}}), DSDN_CONSENT_NEEDLESS);
    assert_int_equal(stage_of((struct dsdn_proposal){1, {2}}), DSDN_CONSENT_LACKS_APPROVALS);
}

static void a_genesis_with_wrong_approvers_is_refused(void **)
{
    const struct dsdn_approvers good = set_of(1 << ANN, 1);
    struct dsdn_genesis genesis;
    struct dsdn_approvers read;
    struct dsdn_view rest;
    uint8_t profile[256];
    make_genesis(&good, 1, &genesis);
    assert_int_equal(dsdn_approvers_of_genesis(&genesis.event, &read, &rest, nullptr), 0);
    assert_memory_equal(&read, &good, sizeof good);
    for (int mistake = 0; mistake < 6; mistake++) {
        struct dsdn_ev_genesis_declared g = genesis.event;
        g.profile.bytes = memcpy(profile, g.profile.bytes, g.profile.len);
        if (mistake < 3) profile[g.profile.len - 1] = (uint8_t[]){0, 9, 255}[mistake];
        if (mistake == 3) profile[g.profile.len - 2] = 2;
        if (mistake == 4) g.coordinator = people[ANN].public_key;
        if (mistake == 5) g.profile.len = 0;
        assert_int_equal(dsdn_approvers_of_genesis(&g, &read, &rest, nullptr), DSDN_E_CATALOGUE);
    }
    dsdn_genesis_free(&genesis);
}

/* ---- a model, after docs/formats/ledger-rules.md ---- */

/* A subject is 16 * rules + build, or 16 * members + threshold.  0 is none. */
struct model {
    unsigned members, threshold, rules;
    uint64_t heard;
    struct {
        uint64_t latest, since[2];
        unsigned subject[2];
        bool waives[2];
    } of[PEOPLE];
};

static bool model_consents(const struct model *m, int kind, unsigned subject, unsigned ignored)
{
    unsigned ripe = 0, waivers = 0;
    for (unsigned i = 0; i < PEOPLE; i++) {
        if (m->of[i].subject[kind] != subject || ignored >> i & 1) continue;
        ripe += m->of[i].since[kind] + NOTICE <= m->heard;
        waivers |= (unsigned)m->of[i].waives[kind] << i;
    }
    return ripe >= m->threshold || waivers == m->members;
}

static dsdn_outcome model_approve(struct model *m, int who, int kind, unsigned subject, bool waives)
{
    if (!(m->members >> who & 1)) return STRANGER;
    if (signed_ms <= m->of[who].latest || (!kind && subject / 16 <= m->rules)) return CONFLICT;
    if (kind && subject == 16 * m->members + m->threshold) return CONFLICT;
    m->of[who].latest = signed_ms;
    if (m->of[who].subject[kind] != subject) m->of[who].since[kind] = signed_ms > now ? signed_ms : now;
    m->of[who].subject[kind] = subject;
    m->of[who].waives[kind] = waives;
    if (!kind || !model_consents(m, kind, subject, 0)) return OK;
    for (unsigned i = 0; i < PEOPLE; i++) {
        m->of[i].subject[0] = m->of[i].subject[1] = 0;
        if (!(subject / 16 >> i & 1)) m->of[i].latest = 0;
    }
    m->members = subject / 16;
    m->threshold = subject % 16;
    return OK;
}

static dsdn_outcome model_withdraw(struct model *m, int who)
{
    if (!(m->members >> who & 1)) return STRANGER;
    if (m->of[who].latest < signed_ms) m->of[who].latest = signed_ms;
    m->of[who].subject[0] = m->of[who].subject[1] = 0;
    return OK;
}

static unsigned below(unsigned end)
{
    static uint64_t seed = 1;
    seed = seed * 6364136223846793005u + 1442695040888963407u;
    return (unsigned)(seed >> 33) % end;
}

static void the_engine_agrees_with_a_model(void **)
{
    static const unsigned sets[] = {16 * 7 + 2, 16 * 28 + 2, 16 * 3 + 1};
    struct model m = {.members = 7, .threshold = 2, .rules = 1};
    unsigned refused = 0;
    admits_all = true;
    for (int batch = 0; batch < 1500; batch++) {
        struct model after = m;
        dsdn_outcome expected[4] = {};
        unsigned speakers = 0, replacing = 0;
        const unsigned cnt = below(4), next = 16 * (m.rules + 1) + 1;
        at(now + 1 + below(NOTICE / 2));
        for (unsigned i = 0; i < cnt; i++) {
            const int who = (int)below(PEOPLE);
            const unsigned choice = below(10),
                           subject = choice < 6 ? next + !below(8) : sets[(batch / 40) % 3];
            const bool waives = below(2);
            signed_ms = now - NOTICE / 4 + below(NOTICE / 2);
            speakers |= 1u << who & m.members;
            if (choice == 9) {
                withdraw(who);
                expected[i] = model_withdraw(&after, who);
                continue;
            }
            if (choice < 6) approve(who, module((uint16_t)(subject / 16), (uint8_t)(subject % 16)), waives);
            if (choice >= 6) propose(who, set_of(subject / 16, subject % 16), waives);
            if (choice >= 6) replacing |= 1u << who & m.members;
            expected[i] = model_approve(&after, who, choice >= 6, subject, waives);
        }
        if (!below(4)) {
            unsigned willing = replacing;
            for (unsigned i = 0; i < PEOPLE; i++) willing |= (m.of[i].subject[1] != 0 ? 1u : 0) << i;
            const bool may_replace = replacing && (unsigned)__builtin_popcount(willing) >= m.threshold;
            publish(module((uint16_t)++after.rules, 1));
            if (may_replace || !model_consents(&m, 0, next, speakers)) {
                log_expect(&l, DSDN_E_TYPE_DISABLED);
                refused++;
                continue;
            }
        }
        log_apply(&l);
        m = after;
        m.heard = now;
        if (cnt) assert_memory_equal(l.prepared.outcomes, expected, cnt * sizeof *expected);
        for (unsigned i = 0; i < PEOPLE; i++)
            assert_int_equal(dsdn_is_approver(log_state(&l), people[i].public_key), m.members >> i & 1);
    }
    for (uint16_t number = 2; number <= m.rules; number++)
        assert_true(dsdn_rules_decision(log_state(&l), number, &(struct dsdn_decision){}));
    assert_true(m.rules > 20 && refused > 20 && dsdn_approver_set_cnt(log_state(&l)) > 20);
}

static int set_up(void **)
{
    assert_int_equal(dsdn_sign_self_test(nullptr), 0);
    for (unsigned i = 0; i < PEOPLE; i++) people[i] = key_of((uint8_t)(1 + i));
    qsort(people, PEOPLE, sizeof *people, key_order);
    ledger = dsdn_ledger_catalogue;
    ledger.version = DSDN_RULES(NEWEST);
    ledger.rules = &rules;
    ledger.admits = on_admits;
    ledger.answers = on_answers;
    return 0;
}

#define WITH_APPROVERS(test) cmocka_unit_test_setup_teardown(test, two_of_three, close_ledger)

int main(void)
{
    const struct CMUnitTest tests[] = {
        WITH_APPROVERS(the_notice_runs_from_the_threshold),
        WITH_APPROVERS(only_all_together_waive_the_notice),
        WITH_APPROVERS(batch_times_do_not_shorten_the_notice),
        WITH_APPROVERS(no_order_defeats_a_withdrawal),
        WITH_APPROVERS(a_wrong_clock_silences_nobody_for_long),
        WITH_APPROVERS(an_open_batch_publishes_nothing),
        WITH_APPROVERS(the_threshold_replaces_a_lost_key),
        WITH_APPROVERS(neither_sequencer_nor_standby_is_an_approver),
        WITH_APPROVERS(the_rules_cannot_silence_an_approver),
        cmocka_unit_test_setup_teardown(an_old_ledger_adopts_approvers, without_approvers, close_ledger),
        cmocka_unit_test_teardown(the_first_module_needs_no_consent, close_ledger),
        cmocka_unit_test(a_genesis_with_wrong_approvers_is_refused),
        WITH_APPROVERS(the_engine_agrees_with_a_model),
    };
    return cmocka_run_group_tests(tests, set_up, nullptr);
}
