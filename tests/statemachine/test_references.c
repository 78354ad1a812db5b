/* References in the engine: adoption by a ledger, atomic transactions, checkpoints, batches in parts, and
 * forced inclusion.  The story v8-references has the network's fees. */
#include "roles/dsdn.h"
#include "statemachine/checkpoint.h"
#include "statemachine/direct.h"
#include "statemachine/engine/pause.h"
#include "statemachine/references.h"
#include "statemachine/rules.h"
#include "tests/support/engine_util.h"
#include "tests/support/scratch.h"

/* A user may not send REJECTED, and HARMLESS is the marker of an atomic transaction. */
enum { HARMLESS = DSDN_TYPE_ATOMIC, REJECTED = DSDN_TYPE_SEQUENCER_CHANGED, REFERENCE = DSDN_TYPE_REFERENCE };

static const dsdn_outcome repeated = DSDN_PRECONDITION(DSDN_CODE_OF_REPETITION);
static const dsdn_outcome used = DSDN_PRECONDITION(DSDN_CODE_OF_OTHER_EVENTS);

static const uint8_t hash[32] = {7};
static struct dsdn_sign_key user;
static struct dsdn_catalogue ledger;
static struct dsdn_rules rules = {.role = DSDN_RULES_GIVEN, .identity = {1}};

static void open_ledger(struct log *l, uint16_t version_patch)
{
    struct log plain = {.authority = key_of(200)};
    struct dsdn_buffer profile = {};
    struct dsdn_genesis genesis;
    log_genesis(&plain,
                &(struct log_options){.primary = true, .version = 5, .parameters = {{"direct_fee", 0}}});
    struct dsdn_ev_genesis_declared event = plain.genesis.event;
    assert_int_equal(dsdn_rules_found(&ledger, &event, &profile, NULL), 0);
    event.version_patch = version_patch;
    assert_int_equal(dsdn_genesis_encode(&genesis, &event, NULL), 0);
    log_open(l, &(struct log_options){.catalogue = &ledger, .genesis = &genesis, .engine.changes = true});
    dsdn_genesis_free(&plain.genesis);
    dsdn_genesis_free(&genesis);
    dsdn_buffer_free(&profile);
}

/* The types end with 0. */
static void add(struct log *l, uint8_t kind, uint64_t nonce, const uint16_t *types)
{
    log_bundle(l, kind, kind == DSDN_BUNDLE_AUTHORITY ? NULL : &user, nonce, 0);
    for (; *types; types++)
        log_event_raw(l, *types, 1, hash, *types == REFERENCE || *types == REJECTED ? 32 : 1);
    log_end(l);
}
#define SEND(l, nonce, ...) add(l, DSDN_BUNDLE_POOL, nonce, (const uint16_t[]){__VA_ARGS__, 0})

static void adopt(struct log *l)
{
    add(l, DSDN_BUNDLE_AUTHORITY, 0, (const uint16_t[]){DSDN_TYPE_REFERENCES_ADOPTED, 0});
}

static void assert_bundle(const struct log *l, uint32_t bundle, dsdn_outcome outcome)
{
    const struct dsdn_prepared_bundle *b = &l->prepared.bundles[bundle];
    for (uint32_t i = 0; i < b->op_cnt; i++) assert_int_equal(l->prepared.outcomes[b->first_op + i], outcome);
}

static struct dsdn_reference_use use_of(const struct log *l)
{
    struct dsdn_reference_use use;
    assert_true(dsdn_reference_use_of(log_state(l), user.public_key, hash, &use));
    return use;
}

static void restart(struct log *l)
{
    struct path dir = scratch_make();
    struct path file = sub(&dir, "state");
    log_must(l, dsdn_checkpoint_write(l->engine, (struct dsdn_view){l->genesis.bytes, l->genesis.len}, 1,
                                      &dsdn_io_system, file.text, NULL, &l->error));
    dsdn_engine_free(l->engine);
    log_must(l, dsdn_checkpoint_restore(l->catalogue, &(struct dsdn_checkpoint_options){}, &dsdn_io_system,
                                        file.text, &l->engine, NULL, &l->error));
    scratch_remove(&dir);
}

static void test_an_old_ledger_adopts_them(void **)
{
    struct log l;
    open_ledger(&l, 0);
    SEND(&l, 1, HARMLESS, REFERENCE);
    log_apply(&l);
    assert_bundle(&l, 0, DSDN_OUTCOME_DISABLED);
    assert_int_equal(log_state(&l)->tables[dsdn_sys_TABLE_dsdn_reference].live_cnt, 0);

    SEND(&l, 2, DSDN_TYPE_REFERENCES_ADOPTED); /* only the sequencer may stop older releases */
    log_prepare(&l);
    assert_int_equal(log_judge(&l), DSDN_E_UPGRADE_REQUIRED);
    log_begin(&l);

    adopt(&l);
    adopt(&l);
    SEND(&l, 2, HARMLESS, REFERENCE);
    log_apply(&l);
    assert_bundle(&l, 0, DSDN_OUTCOME_OK);
    assert_bundle(&l, 1, DSDN_OUTCOME_NO_EFFECT);
    assert_bundle(&l, 2, DSDN_OUTCOME_OK);

    restart(&l);
    SEND(&l, 3, HARMLESS, REFERENCE);
    SEND(&l, 3, HARMLESS, HARMLESS, REFERENCE);
    SEND(&l, 3, HARMLESS); /* the nonce is still unused */
    log_apply(&l);
    assert_bundle(&l, 0, repeated);
    assert_bundle(&l, 1, used);
    assert_bundle(&l, 2, DSDN_OUTCOME_OK);

    const enum dsdn_reference_verdict verdicts[] = {DSDN_REFERENCE_REPEATED, DSDN_REFERENCE_USED,
                                                    DSDN_REFERENCE_NONE};
    for (uint32_t i = 0; i < 3; i++)
        assert_int_equal(dsdn_reference_judge(log_state(&l), &l.prepared.bundles[i].bundle, NULL),
                         verdicts[i]);
    const struct dsdn_reference_use use = use_of(&l);
    assert_true(use.sequence == 1 && use.bundle == 2 && !use.rejected_cnt && use.outcome == DSDN_OUTCOME_OK);
    log_close(&l);
}

static void ignore_step(void *, const struct dsdn_state *, const struct dsdn_step *) {}

static void test_an_undone_transaction_uses_up_its_reference(void **)
{
    struct dsdn_roots roots[2];
    for (int observed = 0; observed < 2; observed++) {
        struct log l;
        open_ledger(&l, DSDN_GENESIS_REFERENCES);
        assert_int_equal(dsdn_head(log_state(&l))->version, DSDN_RULES(1));
        if (observed) dsdn_engine_observe(l.engine, ignore_step, NULL);
        SEND(&l, 1, HARMLESS, REJECTED, REFERENCE);
        SEND(&l, 2, HARMLESS, REJECTED, REFERENCE);
        log_apply(&l);
        assert_int_equal(l.prepared.outcomes[2], DSDN_PRECONDITION(DSDN_RULE_UNDONE));
        assert_bundle(&l, 1, repeated);
        const struct dsdn_reference_use use = use_of(&l);
        assert_true(use.rejected_cnt == 3 && use.first_rejected == 1 &&
                    use.outcome == DSDN_OUTCOME_NOT_AUTHORISED);
        log_must(&l, dsdn_engine_root(l.engine, 1, &roots[observed], &l.error));
        log_close(&l);
    }
    assert_memory_equal(roots[0].state, roots[1].state, 32);
}

static void prepare_nonces(struct log *l, uint64_t first, uint64_t end)
{
    log_begin(l);
    for (uint64_t nonce = first; nonce < end; nonce++) SEND(l, nonce, nonce < 3 ? HARMLESS : REFERENCE);
    log_prepare(l);
}

/* A sequencer that preconfirms runs each transaction as a part of its own. */
static void test_a_place_counts_the_earlier_parts_of_its_batch(void **)
{
    struct dsdn_roots roots[2];
    struct log whole, parts;
    open_ledger(&whole, DSDN_GENESIS_REFERENCES);
    prepare_nonces(&whole, 1, 5);
    log_must(&whole, dsdn_engine_apply(whole.engine, &whole.prepared, &whole.error));

    open_ledger(&parts, DSDN_GENESIS_REFERENCES);
    prepare_nonces(&parts, 0, 0);
    log_must(&parts, dsdn_engine_open(parts.engine, &parts.prepared, &parts.error));
    for (uint64_t nonce = 1; nonce < 5; nonce++) {
        prepare_nonces(&parts, nonce, nonce + 1);
        log_must(&parts, dsdn_engine_continue(parts.engine, &parts.prepared, &parts.error));
        assert_bundle(&parts, 0, nonce < 4 ? DSDN_OUTCOME_OK : repeated);
    }
    assert_int_equal(use_of(&parts).bundle, 2);
    prepare_nonces(&parts, 1, 5);
    log_must(&parts, dsdn_engine_close(parts.engine, &parts.prepared, &parts.error));

    log_must(&whole, dsdn_engine_root(whole.engine, 1, &roots[0], &whole.error));
    log_must(&parts, dsdn_engine_root(parts.engine, 1, &roots[1], &parts.error));
    assert_memory_equal(roots[0].state, roots[1].state, 32);
    log_close(&whole);
    log_close(&parts);
}

/* Posts the transaction of the open batch to the DA layer instead. */
static void post(struct log *l, struct dsdn_direct_queue *queue, uint64_t nonce)
{
    uint8_t blob[512] = "DSDD";
    add(l, DSDN_BUNDLE_DIRECT, nonce, (const uint16_t[]){REFERENCE, 0});
    log_prepare(l);
    const size_t len = l->prepared.batch.header.body_len;
    memcpy(mempcpy(blob + 4, l->genesis.hash, 32), l->prepared.batch.body, len);
    log_must(l, dsdn_direct_queue_add(queue, l->catalogue, l->genesis.hash, 101, queue->cnt, blob,
                                      DSDN_DIRECT_PREFIX + len, false, NULL, &l->error));
    log_begin(l);
}

static uint32_t selected(struct log *l, const struct dsdn_direct_queue *queue)
{
    struct dsdn_direct_selection selection = {};
    log_must(l, dsdn_direct_select(l->engine, queue, &(struct dsdn_origin){.height = 101}, 2000, &selection,
                                   &l->error));
    const uint32_t cnt = selection.cnt;
    dsdn_direct_selection_free(&selection);
    return cnt;
}

static void select_once(struct log *l, struct dsdn_direct_queue *queue)
{
    assert_int_equal(selected(l, queue), 1);
    SEND(l, 9, REFERENCE);
    log_apply(l);
    assert_int_equal(selected(l, queue), 0);
    dsdn_direct_queue_free(queue);
    log_close(l);
}

static void test_a_ledger_forces_no_repetition(void **)
{
    struct dsdn_direct_queue queue = {};
    struct log l;
    open_ledger(&l, 0);
    post(&l, &queue, 1);
    post(&l, &queue, 2);
    assert_int_equal(selected(&l, &queue), 0); /* as release 0.5.0 decided */
    adopt(&l);
    log_apply(&l);
    select_once(&l, &queue);
}

static void test_a_network_forces_no_repetition(void **)
{
    for (uint8_t version = 7; version <= 8; version++) {
        struct dsdn_direct_queue queue = {};
        struct log l;
        log_open(&l, &(struct log_options){.catalogue = &dsdn_catalogue,
                                           .primary = true,
                                           .version = version,
                                           .parameters = {{"direct_fee", 0}}});
        post(&l, &queue, 1);
        post(&l, &queue, 2);
        assert_int_equal(dsdn_references_remembered(log_state(&l)), version == 8);
        if (version == 8) {
            select_once(&l, &queue);
            continue;
        }
        assert_int_equal(selected(&l, &queue), 0);
        dsdn_direct_queue_free(&queue);
        log_close(&l);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_an_old_ledger_adopts_them),
        cmocka_unit_test(test_an_undone_transaction_uses_up_its_reference),
        cmocka_unit_test(test_a_place_counts_the_earlier_parts_of_its_batch),
        cmocka_unit_test(test_a_ledger_forces_no_repetition),
        cmocka_unit_test(test_a_network_forces_no_repetition),
    };
    if (dsdn_sign_self_test(NULL)) return 1;
    user = key_of(1);
    ledger = dsdn_ledger_catalogue;
    ledger.version = DSDN_RULES(1);
    ledger.rules = &rules;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
