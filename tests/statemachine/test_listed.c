/* link: --wrap=dsdn_verify --wrap=dsdn_verify_many */
/* Workers verify the signatures inside events: that changes no outcome, and leaves none to the reducers.
 * Everything runs on one thread, and the signatures are counted. */
#include "tests/support/story_util.h"

#include "statemachine/batch_group.h"
#include "statemachine/replay.h"
#include "tests/support/fail_call.h"
#include "tests/support/scale.h"

static struct dsdn_error error;
static size_t verified;

INSTEAD(bool, dsdn_verify,
        (struct dsdn_key_cache * cache, const uint8_t key[32], const uint8_t digest[32],
         const uint8_t signature[64]))
{
    verified++;
    return __real_dsdn_verify(cache, key, digest, signature);
}

INSTEAD(size_t, dsdn_verify_many,
        (struct dsdn_key_cache * cache, const struct dsdn_signature *items, size_t n, bool *verdicts))
{
    verified += n;
    return __real_dsdn_verify_many(cache, items, n, verdicts);
}

static void ok(int rc)
{
    if (rc) fail_msg("%s", error.message);
}

/* ---- a story, played with workers and without ---- */

static struct side {
    struct dsdn_engine *engine;
    const struct dsdn_prepared *batch;
    size_t by_reducers[DSDN_EVENTS_MAX];
} helped, alone;
static size_t by_workers, bad_signatures[DSDN_EVENTS_MAX];

static void count_step(void *self, const struct dsdn_state *s, const struct dsdn_step *step)
{
    struct side *side = self;
    (void)s;
    if (step->kind == DSDN_STEP_EVENT)
        side->by_reducers[side->batch->ops[step->number].event] += verified;
    else
        assert_int_equal(verified, 0);
    verified = 0;
}

static void apply(struct side *side, struct dsdn_prepared *p)
{
    side->batch = p;
    dsdn_engine_observe(side->engine, count_step, side);
    verified = 0;
    ok(dsdn_engine_judge(side->engine, p, &dsdn_certificate_verified, &error));
    ok(dsdn_engine_apply(side->engine, p, &error));
}

static void play_batch(struct dsdn_batch_group *g, const struct dsdn_story_batch *b,
                       struct dsdn_prepared *bare)
{
    dsdn_approvers_read(&g->approvers, dsdn_engine_state(helped.engine));
    struct dsdn_batch_slot *slot = dsdn_batch_group_slot(g);
    slot->record =
        (struct dsdn_record){.sequence = b->header.sequence, .batch = b->bytes.bytes, .len = b->bytes.len};
    verified = 0;
    dsdn_batch_group_add(g);
    dsdn_batch_group_start(g);
    dsdn_batch_group_wait(g);
    assert_int_equal(dsdn_batch_group_finish(g, slot), DSDN_OK);
    by_workers += verified;
    apply(&helped, &slot->prepared);

    ok(dsdn_prepare(bare, &dsdn_catalogue, g->seed, b->bytes.bytes, b->bytes.len, &error));
    apply(&alone, bare);
    for (uint32_t i = 0; i < bare->op_cnt; i++) {
        assert_int_equal(slot->prepared.outcomes[i], bare->outcomes[i]);
        bad_signatures[bare->ops[i].event] += bare->outcomes[i] == DSDN_OUTCOME_BAD_SIGNATURE;
    }
    dsdn_batch_group_clear(g);
}

static void play(const struct dsdn_story *s)
{
    struct dsdn_batch_group *g = calloc(1, sizeof *g);
    struct dsdn_workers *workers = dsdn_workers_new(1);
    struct dsdn_prepared bare = {0};
    struct dsdn_roots with, without;
    uint32_t *chain, cnt;
    ok(dsdn_story_begin(s, NULL, &helped.engine, &error));
    ok(dsdn_story_begin(s, NULL, &alone.engine, &error));
    dsdn_batch_group_init(g, workers, &dsdn_catalogue, dsdn_engine_seed(helped.engine), 0);
    ok(dsdn_story_chain(s, s->tip, &chain, &cnt, &error));
    for (uint32_t i = 0; i < cnt; i++) play_batch(g, &s->batches[chain[i]], &bare);
    ok(dsdn_engine_root(helped.engine, 1, &with, &error));
    ok(dsdn_engine_root(alone.engine, 1, &without, &error));
    assert_memory_equal(with.state, without.state, 32);
    dsdn_engine_free(helped.engine);
    dsdn_engine_free(alone.engine);
    dsdn_prepared_free(&bare);
    dsdn_batch_group_free(g);
    dsdn_workers_free(workers);
    free(chain);
    free(g);
}

static int forget_counts(void **unused)
{
    (void)unused;
    helped = alone = (struct side){0};
    by_workers = 0;
    memset(bad_signatures, 0, sizeof bad_signatures);
    return 0;
}

/* The key that signed the evidence of DisputeOpened is only in the state. */
static void test_no_fixture_leaves_a_signature_to_a_reducer(void **unused)
{
    static const uint32_t forged[] = {
        dsdn_EVENT_wallet_affinity_declared, dsdn_EVENT_payer_set,
        dsdn_EVENT_slash_evidence_submitted, dsdn_EVENT_quorum_validator_set_declared,
        dsdn_EVENT_node_registered,          dsdn_EVENT_receipt_signed};
    struct dsdn_text folders = {.max = DSDN_FIXTURE_MAX};
    unsigned long number = 0;
    (void)unused;
    ok(dsdn_fixture_find(DSDN_SOURCE_DIR "/replay-fixtures", &folders, &error));
    for (const char *folder = folders.bytes; folder < folders.bytes + folders.len;
         folder += strlen(folder) + 1) {
        struct dsdn_story s;
        if (number++ % test_stride()) continue;
        ok(dsdn_story_open(&s, &dsdn_catalogue, folder, &error));
        if (!s.abridged) play(&s);
        dsdn_story_close(&s);
        for (uint32_t i = 0; i < dsdn_event_table.event_cnt; i++)
            if (helped.by_reducers[i] && i != dsdn_EVENT_dispute_opened)
                fail_msg("%s: the reducer of %s verified a signature", folder,
                         dsdn_event_table.events[i].name);
    }
    for (size_t i = 0; test_stride() == 1 && i < sizeof forged / sizeof *forged; i++)
        if (!bad_signatures[forged[i]] || !alone.by_reducers[forged[i]])
            fail_msg("no fixture has a forged %s", dsdn_event_table.events[forged[i]].name);
    dsdn_text_free(&folders);
}

/* ---- approvals ---- */

#define TWENTY "a b c d e f g h i j k l m n o p q r s t"
#define QUORUM                                                                                               \
    "title t\nwhy w\nkeys u x y z " TWENTY "\nquorum u " TWENTY "\n"                                         \
    "defaults QuorumValidatorSetDeclared {\"set_id\": 1, \"members\": \"x y z\", \"threshold_pct\": 67}\nbatch\n"

/* The outcomes must also be those that the story names. */
static void play_text(const char *text)
{
    struct dsdn_story s;
    compile_good(&s, text);
    ok(dsdn_story_ways(&s, &(struct dsdn_fixture_result){0}, &error));
    play(&s);
    dsdn_story_close(&s);
}

static void test_strangers_cost_workers_nothing(void **unused)
{
    (void)unused;
    play_text(QUORUM "bundle author=x nonce=1\n"
                     "event QuorumValidatorSetDeclared gives=NOT_AUTHORISED {\"approvals\": \"" TWENTY "\"}\n"
                     "bundle author=u nonce=1\n"
                     "event QuorumValidatorSetDeclared gives=NOT_AUTHORISED {\"approvals\": \"x y z\"}\n");
    assert_int_equal(by_workers, 0);
    play_text(QUORUM "bundle author=u nonce=1\n"
                     "event QuorumValidatorSetDeclared gives=NOT_AUTHORISED {\"approvals\": \"a a a a\"}\n");
    assert_int_equal(by_workers, 1);
}

static void test_reducers_verify_members_that_workers_do_not_know_yet(void **unused)
{
    (void)unused;
    play_text(
        QUORUM
        "bundle author=u nonce=1\n"
        "event QuorumValidatorSetDeclared {\"approvals\": \"" TWENTY "\"}\n"
        "bundle author=x nonce=1\n"
        "event QuorumValidatorSetDeclared gives=NO_EFFECT {\"approvals\": \"y z\"}\n"
        "event QuorumValidatorSetDeclared gives=BAD_SIGNATURE {\"approvals\": [{\"id\": \"$y\", \"signature\": \"sign:z\"}]}\n");
    assert_int_equal(by_workers, 20);
    assert_int_equal(helped.by_reducers[dsdn_EVENT_quorum_validator_set_declared], 3);
}

static int by_key(const void *a, const void *b)
{
    return memcmp(((const struct dsdn_story_name *)a)->hash, ((const struct dsdn_story_name *)b)->hash, 32);
}

/* A wrong signature stands at each place in turn, and a stranger at place 18.  The batch is large enough for
 * workers to share it. */
static void test_the_first_faulty_approval_decides(void **unused)
{
    static const char *const bodies[] = {"quorum", "founders 1 of"};
    struct dsdn_story keys;
    (void)unused;
    compile_good(&keys, "title t\nwhy w\nkeys " TWENTY "\nbatch\n");
    qsort(keys.names + 1, 20, sizeof *keys.names, by_key);
    for (size_t body = 0; body < 2; body++) {
        struct dsdn_text text = {.max = DSDN_FIXTURE_MAX};
        dsdn_text_format(
            &text, "title t\nwhy w\nkeys u x " TWENTY "\n%s u " TWENTY "\nbatch\nbundle author=u nonce=1\n",
            bodies[body]);
        for (unsigned wrong = 0; wrong < 20; wrong++) {
            dsdn_text_format(&text, "event QuorumValidatorSetDeclared gives=%s {\"approvals\": [",
                             wrong < 18 ? "BAD_SIGNATURE" : "NOT_AUTHORISED");
            for (unsigned i = 0; i < 20; i++) {
                const char *name = i == 18 ? "x" : keys.names[1 + i].name;
                dsdn_text_format(&text, "{\"id\": \"$%s\", \"signature\": \"sign:%s\"}%s", name,
                                 i == wrong ? "u" : name, i < 19 ? ", " : "]}\n");
            }
        }
        play_text(text.bytes);
        dsdn_text_free(&text);
    }
    assert_int_equal(by_workers, 2 * 20 * 18);
    assert_int_equal(helped.by_reducers[dsdn_EVENT_quorum_validator_set_declared], 0);
    dsdn_story_close(&keys);
}

static void test_a_verdict_is_for_one_key_digest_and_signature(void **unused)
{
    static const uint8_t key[32] = {1}, other[32] = {2}, signatures[2][64] = {{3}, {4}};
    const struct dsdn_listed_signature lie = {key, signatures[0], {5}, DSDN_EMBEDDED_GOOD};
    const struct dsdn_context c = {.listed = &lie, .listed_cnt = 1};
    (void)unused;
    assert_true(dsdn_signature_valid(&c, key, lie.digest, signatures[0]));
    assert_false(dsdn_signature_valid(&c, other, lie.digest, signatures[0]));
    assert_false(dsdn_signature_valid(&c, key, other, signatures[0]));
    assert_false(dsdn_signature_valid(&c, key, lie.digest, signatures[1]));
}

/* ---- a whole replay ---- */

static void forbid_verifying(void *self, const struct dsdn_state *s, const struct dsdn_step *step)
{
    (void)self, (void)s;
    if (step->kind == DSDN_STEP_EVENT) assert_int_equal(verified, 0);
    verified = 0;
}

static void test_a_replay_tells_its_workers_of_a_new_quorum(void **unused)
{
    struct dsdn_story s;
    struct dsdn_engine *e;
    struct dsdn_source *source;
    struct dsdn_replay_result result;
    (void)unused;
    compile_good(&s, QUORUM "bundle author=u nonce=1\n"
                            "event QuorumValidatorSetDeclared {\"approvals\": \"" TWENTY "\"}\n"
                            "run 1000s every=1s\nbundle author=x nonce=1\n"
                            "event QuorumValidatorSetDeclared {\"set_id\": 2, \"approvals\": \"y z\"}\n");
    ok(dsdn_story_begin(&s, NULL, &e, &error));
    ok(dsdn_story_source(&s, &source, &error));
    dsdn_engine_observe(e, forbid_verifying, NULL);
    ok(dsdn_replay(e, source, &(struct dsdn_replay_options){.skip = DSDN_CHECK_ALL}, &result, &error));
    assert_int_equal(dsdn_head(dsdn_engine_state(e))->quorum_set, 2);
    dsdn_source_close(source);
    dsdn_engine_free(e);
    dsdn_story_close(&s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(test_no_fixture_leaves_a_signature_to_a_reducer, forget_counts),
        cmocka_unit_test_setup(test_strangers_cost_workers_nothing, forget_counts),
        cmocka_unit_test_setup(test_reducers_verify_members_that_workers_do_not_know_yet, forget_counts),
        cmocka_unit_test_setup(test_the_first_faulty_approval_decides, forget_counts),
        cmocka_unit_test(test_a_verdict_is_for_one_key_digest_and_signature),
        cmocka_unit_test(test_a_replay_tells_its_workers_of_a_new_quorum),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
