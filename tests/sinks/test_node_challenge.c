/* link: --wrap=node_play_put --wrap=dsdn_subsidy_claim */
/* When a node makes, repeats and drops the transaction with its challenges, and when it claims its subsidy. */
#include "tests/support/chain_util.h"

#include "sinks/node/private.h"
#include "tests/support/fail_call.h"

enum { PACE_MS = 120000, VALID_MS = 160 * 60000, AGAIN_MS = 50000, BEGIN_MS = 1000 };

static struct chain chain;
static struct dsdn_node *node;
static struct dsdn_node_view view;
static unsigned included; /* bit n: errand n is in the transaction that was made last */
static dsdn_outcome claim_outcome;
static uint64_t claim_units;

INSTEAD(bool, node_play_put, (const struct dsdn_node *n, struct errand *e, const struct dsdn_node_view *v, struct saying *s))
{
    (void)n, (void)v;
    node_put(s, dsdn_EVENT_delete_requested, &(struct dsdn_ev_delete_requested){.target = e->key});
    included |= 1u << e->key[0];
    return true;
}

INSTEAD(dsdn_outcome, dsdn_subsidy_claim, (const struct dsdn_state *s, const uint8_t id[32], uint64_t time_ms, struct dsdn_subsidy_claim *claim))
{
    (void)s, (void)id, (void)time_ms;
    *claim = (struct dsdn_subsidy_claim){.units = claim_units};
    return claim_outcome;
}

static int begin(void **unused)
{
    (void)unused;
    chain_open(&chain, &(struct chain_options){.level = 2, .version = 4, .primary = true});
    node = dsdn_node_new(&(struct dsdn_node_options){.genesis = chain.log.genesis.hash, .key = &chain.keys[ALICE], .again_ms = AGAIN_MS});
    view = (struct dsdn_node_view){.state = chain_state(&chain), .time_ms = chain.time_ms, .now_ms = BEGIN_MS};
    return 0;
}

static int end(void **unused)
{
    (void)unused;
    dsdn_node_free(node);
    chain_close(&chain);
    return 0;
}

/* Bit n of the window: the log has the nonce highest - n. */
static void log_has(uint64_t highest, uint64_t window)
{
    struct dsdn_state *s = chain_state(&chain);
    const uint8_t *id = key_bytes(&chain, ALICE);
    uint32_t row = dsdn_sys_nonce_find(s, id);
    assert_int_equal(dsdn_table_reserve(&s->tables[dsdn_sys_TABLE_nonce], 1, NULL), DSDN_OK);
    struct dsdn_sys_row_nonce *nonce = dsdn_sys_nonce_edit(s, row == DSDN_NO_ROW ? dsdn_sys_nonce_insert(s, id) : row);
    nonce->highest = highest;
    nonce->window = window;
    dsdn_state_settle(s);
}

static struct errand *doubt(uint8_t number)
{
    struct errand *e = node_errand_add(node, ERRAND_WATCH, (const uint8_t[32]){number});
    e->step = STEP_READY;
    e->due = true;
    return e;
}

static bool says_at(uint64_t now_ms)
{
    struct dsdn_node_out out;
    included = 0;
    view.now_ms = now_ms;
    node_challenge_look(node, &view);
    if (!node_challenge_say(node, &view, &out)) return false;
    assert_true(out.what == DSDN_NODE_SAY && out.challenges && out.bundle.len);
    return true;
}

static void a_nonce_is_used_or_stale(void **unused)
{
    (void)unused;
    assert_false(node_nonce_used(node, view.state, 1));
    log_has(100, 5);
    for (uint64_t nonce = 1; nonce < 200; nonce++)
        assert_int_equal(node_nonce_used(node, view.state, nonce), nonce <= 36 || nonce == 98 || nonce == 100);
    log_has(100, 4);
    assert_true(node_nonce_used(node, view.state, 36));
}

static void a_new_challenge_waits_its_turn_and_repeats_the_pending_ones(void **unused)
{
    const uint64_t turn_ms = BEGIN_MS + 3 * PACE_MS;
    (void)unused;
    assert_true(node_challenge_due(node) == UINT64_MAX && !node_challenge_pace(node));
    doubt(1);
    doubt(3)->due = false;
    assert_true(says_at(BEGIN_MS) && included == 1 << 1 && node->challenges.nonce == 1);
    assert_int_equal(node_challenge_pace(node), BEGIN_MS + PACE_MS);
    doubt(2);
    assert_false(says_at(BEGIN_MS + AGAIN_MS - 1));
    assert_true(says_at(BEGIN_MS + AGAIN_MS) && !included);
    assert_true(says_at(turn_ms - 1) && !included);

    node->bundle = malloc(1); /* the duties have had their turn */
    node->nonce = 2;
    node->made_ms = turn_ms - 1;
    assert_false(says_at(turn_ms));
    assert_true(says_at(turn_ms - 1 + PACE_MS) && included == (1 << 1 | 1 << 2) && node->challenges.nonce == 3);
    assert_true(node->counts.doubted == 2 && node->counts.bundles == 2);
}

static void a_challenge_without_effect_is_made_again_after_a_pause(void **unused)
{
    const struct errand *e = doubt(1);
    (void)unused;
    assert_true(says_at(BEGIN_MS));
    log_has(2, 1); /* a later nonce says nothing about this one */
    assert_true(!says_at(BEGIN_MS) && e->step == STEP_SAID);
    log_has(2, 3);
    assert_true(!says_at(BEGIN_MS) && e->step == STEP_READY && !node_challenge_pace(node));
    assert_false(says_at(BEGIN_MS + ERRAND_REFUSED_MS - 1));
    assert_true(says_at(BEGIN_MS + ERRAND_REFUSED_MS) && node->challenges.nonce == 3);

    for (uint64_t late = 0; late <= 1; late++) {
        dsdn_sys_head_edit(chain_state(&chain), 0)->time_ms = node->challenges.valid_until + late;
        assert_false(says_at(view.now_ms));
        assert_int_equal(e->step, late ? STEP_READY : STEP_SAID);
    }
    assert_int_equal(node->challenges.valid_until, chain.time_ms + VALID_MS);
}

static void a_dropped_challenge_keeps_its_nonce(void **unused)
{
    struct errand *e = doubt(1);
    (void)unused;
    assert_true(says_at(BEGIN_MS));
    e->due = false;
    assert_true(!says_at(BEGIN_MS + AGAIN_MS) && !node_challenge_pace(node));
    assert_int_equal(node_next_nonce(node, view.state), 2);
}

static void a_subsidy_is_claimed_when_it_is_worth_its_fee(void **unused)
{
    const uint64_t fee = (uint64_t)DSDN_SETTING(view.state, direct_fee);
    const dsdn_outcome ok = DSDN_RESULT(OK), unproven = DSDN_UNMET(SUBSIDY_UNPROVEN);
    const struct {
        dsdn_outcome outcome;
        uint64_t units, collect_ms;
        bool direct, due, needs_receipt;
    } cases[] = {{ok, 0, .due = true},
                 {ok, fee, .direct = true},
                 {ok, fee + 1, .direct = true, .due = true},
                 {DSDN_RESULT(DUPLICATE), .units = 1},
                 {unproven, 1, .needs_receipt = true},
                 {unproven, .units = 0},
                 {unproven, fee, .direct = true},
                 {unproven, 1, .collect_ms = DSDN_NODE_ASKED},
                 {ok, 1, .due = true}};
    (void)unused;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        claim_outcome = cases[i].outcome;
        claim_units = cases[i].units;
        node->options.direct = cases[i].direct;
        node->options.collect_ms = cases[i].collect_ms;
        node_subsidy_look(node, &view);
        if (node->subsidy.due != cases[i].due || node->subsidy.needs_receipt != cases[i].needs_receipt) fail_msg("case %zu", i);
    }
    node->subsidy.needs_receipt = true;
    node->bundle = malloc(1); /* it may contain the claim */
    node_subsidy_look(node, &view);
    assert_false(node->subsidy.due || node->subsidy.needs_receipt);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

int main(void)
{
    const struct CMUnitTest tests[] = {TEST(a_nonce_is_used_or_stale), TEST(a_new_challenge_waits_its_turn_and_repeats_the_pending_ones),
                                       TEST(a_challenge_without_effect_is_made_again_after_a_pause), TEST(a_dropped_challenge_keeps_its_nonce),
                                       TEST(a_subsidy_is_claimed_when_it_is_worth_its_fee)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
