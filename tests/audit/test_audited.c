/* Seeded claims of six equal validators, the sequencer and a stranger, against a model that counts heads: in
 * one pass, and as two ranges.  No outcome depends on whether a root is right, so the true ones are made up.
 */
#include "tests/support/engine_util.h"

#include "products/audit/decide/audited.h"
#include "log/random_event.h"
#include "roles/dsdn.h"

enum { VALIDATORS = 6, A_THIRD = 2, SEQUENCER = VALIDATORS, STRANGER, SIGNERS };
enum { BATCHES = 14, ATTEST_EVERY = 2, SEEDS = 120 };

static const uint8_t truth[32] = {1}, roots[][32] = {{1}, {1}, {2}, {3}};

/* The one claim of each batch. */
static struct deed {
    unsigned signer, sequence;
    bool counts, wrong, rejected;
    bool decisive;
    bool is_clear; /* a range that does not know the truth can tell that it is not decisive */
} deeds[BATCHES];

static struct dsdn_sign_key keys[SIGNERS];
static struct dsdn_genesis genesis;

static int make_genesis(void **state)
{
    uint8_t entries[VALIDATORS][32 + 9 + 1] = {{0}}; /* key, stake and an empty name */
    struct log model;
    (void)state;
    log_open(&model, &(struct log_options){.catalogue = &dsdn_catalogue,
                                           .members = VALIDATORS,
                                           .parameters = {{"attest_every", ATTEST_EVERY}}});
    memcpy(keys, model.members, VALIDATORS * sizeof *keys);
    keys[STRANGER] = key_of(99);
    for (size_t i = 0; i < VALIDATORS; i++) memcpy(entries[i], keys[i].public_key, 32);
    struct dsdn_ev_genesis_declared g = model.genesis.event;
    g.validators.items = entries[0];
    g.validators.count = VALIDATORS;
    g.validators.len = sizeof entries;
    log_must(&model, dsdn_genesis_encode(&genesis, &g, &model.error));
    log_close(&model);
    return 0;
}

static int free_genesis(void **state)
{
    (void)state;
    dsdn_genesis_free(&genesis);
    return 0;
}

/* ---- the model ---- */

static void judge(struct deed *d)
{
    unsigned signing = 0, wrong = 0;
    bool has_hidden_ally = false;
    for (const struct deed *e = deeds; e <= d; e++) {
        if (!e->counts || e->sequence != d->sequence) continue;
        has_hidden_ally |= e->wrong && e->rejected && e->signer != d->signer;
        if (e->signer == SEQUENCER) continue;
        if (e->wrong || !e->rejected) signing |= 1u << e->signer;
        if (e->wrong) wrong |= 1u << e->signer;
    }
    const int signing_cnt = __builtin_popcount(signing), wrong_cnt = __builtin_popcount(wrong);
    d->decisive = d->signer == SEQUENCER || wrong_cnt > A_THIRD;
    d->is_clear = !d->decisive && !has_hidden_ally && (signing_cnt <= A_THIRD || signing_cnt > 2 * wrong_cnt);
}

/* Most claims are about one batch. */
static void apply_a_claim(struct log *l, struct dsdn_random *dice, unsigned favourite)
{
    const uint64_t batch = l->next.sequence;
    const uint8_t *root = roots[dsdn_random_below(dice, sizeof roots / sizeof *roots)];
    struct deed *d = &deeds[batch];
    d->signer = (unsigned)dsdn_random_below(dice, SIGNERS);
    d->sequence = dsdn_random_below(dice, 3) ? favourite : (unsigned)dsdn_random_below(dice, batch + 2);
    if (d->signer == SEQUENCER)
        log_bundle(l, DSDN_BUNDLE_AUTHORITY, NULL, 0, 0);
    else /* a repeated nonce is rejected before the rule has looked at the signer */
        log_bundle(l, DSDN_BUNDLE_POOL, &keys[d->signer], dsdn_random_below(dice, 3) ? batch + 1 : 1, 0);
    log_event(l, dsdn_EVENT_checkpoint_declared, 1, &(struct dsdn_ev_checkpoint_declared){d->sequence, root});
    log_end(l);
    log_apply(l);
    d->counts = d->signer != STRANGER && d->sequence <= batch;
    d->wrong = d->counts && !dsdn_equal32(root, truth);
    d->rejected = l->prepared.outcomes[0] != DSDN_OUTCOME_OK;
    judge(d);
}

/* ---- audits ---- */

static void audit_batch(struct audited *a, const struct log *l)
{
    struct claim claim;
    audited_count(a, &l->prepared, true);
    if ((a->next - 1) % ATTEST_EVERY == 0) assert_false(audited_add_root(a, a->next - 1, truth, NULL));
    for (uint32_t cursor = 0; claim_next(l->engine, &l->prepared, &cursor, &claim);)
        assert_false(audited_compare(a, l->engine, claim, NULL));
}

/* Stands in for the second pass, which only the first claim about a batch needs. */
static void close_newest(struct audited *a, const struct log *l)
{
    if (!audited_first_open(a)) return;
    struct claims before = a->unexpected;
    struct claim *open = &before.list[--before.cnt];
    for (size_t i = 0; i < before.cnt; i++) assert_int_not_equal(before.list[i].sequence, open->sequence);
    memcpy(open->computed, truth, 32);
    claim_weigh(open, l->engine, truth, &before);
}

/* Without a second pass, claims about odd batches stay open. */
static void compare(const struct audited *a, bool had_second_pass)
{
    struct wrong_cursor cursor = {0};
    const uint8_t *root;
    uint64_t reported = 0, accepted = 0, first_open = UINT64_MAX;
    for (const struct claim *c; (c = audited_next_wrong(a, &cursor, &root)); reported |= 1u << c->batch)
        assert_int_equal(claim_is_decisive(c, root), deeds[c->batch].decisive);
    for (size_t i = 1; i < a->wrong.cnt; i++)
        assert_true(a->wrong.list[i - 1].batch < a->wrong.list[i].batch);
    for (uint64_t batch = a->begin; batch < BATCHES; batch++) {
        const struct deed *d = &deeds[batch];
        const bool covered = d->counts && d->sequence >= a->begin;
        const bool open = covered && d->sequence % ATTEST_EVERY && !had_second_pass;
        assert_int_equal(reported >> batch & 1, covered && d->wrong && !open);
        accepted += covered && !d->rejected;
        if (open && d->sequence < first_open) first_open = d->sequence;
    }
    assert_int_equal(a->attestations, accepted);
    assert_int_equal(audited_first_open(a) ? audited_first_open(a)->sequence : UINT64_MAX, first_open);
}

static bool play(unsigned seed)
{
    const uint64_t joint = 3 + seed % (BATCHES - 3);
    struct audited whole = {0}, lower = {0}, late = {.begin = joint, .first = joint, .next = joint},
                   upper = late;
    struct dsdn_random dice;
    struct log l;
    bool joined, is_clear = true;
    upper.defers = true;
    dsdn_random_seed(&dice, seed);
    log_open(&l, &(struct log_options){.catalogue = &dsdn_catalogue, .genesis = &genesis});
    for (uint64_t batch = 0; batch < BATCHES; batch++) {
        const struct deed *d = &deeds[batch];
        apply_a_claim(&l, &dice, seed % 3);
        audit_batch(&whole, &l);
        close_newest(&whole, &l);
        audit_batch(batch < joint ? &lower : &upper, &l);
        if (batch < joint) continue;
        audit_batch(&late, &l);
        if (d->wrong && d->sequence < joint && d->sequence % ATTEST_EVERY == 0) is_clear &= d->is_clear;
    }
    compare(&whole, true);
    compare(&late, false);
    assert_true(whole.signatures >= BATCHES && upper.wrong.cnt == late.wrong.cnt);
    assert_int_equal(audited_join(&lower, &upper, &joined, NULL), DSDN_OK);
    assert_true(joined || (!is_clear && lower.next == joint));
    if (joined) compare(&lower, false);
    audited_free(&whole), audited_free(&lower), audited_free(&upper), audited_free(&late);
    log_close(&l);
    return joined;
}

static void every_wrong_root_is_found_and_weighed(void **state)
{
    unsigned joined = 0;
    (void)state;
    for (unsigned seed = 0; seed < SEEDS; seed++) joined += play(seed);
    assert_in_range(joined, SEEDS / 5, SEEDS - SEEDS / 5);
}

/* A validator may lose its seat later in the batch, so the rule's outcome counts before the state does.  And
 * a transaction that anybody can make has the sequencer's author, zero. */
static void who_had_the_right_to_claim(void **state)
{
    static const dsdn_outcome outcomes[] = {DSDN_OUTCOME_OK, DSDN_OUTCOME_CONFLICT, DSDN_OUTCOME_NO_EFFECT};
    struct claim claim;
    struct log l;
    (void)state;
    log_open(&l, &(struct log_options){.catalogue = &dsdn_catalogue, .genesis = &genesis});
    log_bundle(&l, DSDN_BUNDLE_POOL, &keys[STRANGER], 1, 0);
    log_event(&l, dsdn_EVENT_checkpoint_declared, 1, &(struct dsdn_ev_checkpoint_declared){0, truth});
    log_end(&l);
    log_bundle(&l, DSDN_BUNDLE_AUTHORITY, NULL, 0, 0);
    log_event(&l, dsdn_EVENT_checkpoint_declared, 1, &(struct dsdn_ev_checkpoint_declared){0, roots[2]});
    log_end(&l);
    log_apply(&l);
    for (size_t i = 0; i < sizeof outcomes / sizeof *outcomes; i++) {
        l.prepared.outcomes[0] = outcomes[i];
        assert_true(claim_next(l.engine, &l.prepared, &(uint32_t){0}, &claim));
        assert_memory_equal(claim.signer, keys[STRANGER].public_key, 32);
    }
    l.prepared.ops[0].author = l.prepared.ops[1].author;
    assert_true(claim_next(l.engine, &l.prepared, &(uint32_t){0}, &claim));
    assert_memory_equal(claim.root, roots[2], 32);
    log_close(&l);
}

static bool has_claim(const struct log *l)
{
    return claim_next(l->engine, &l->prepared, &(uint32_t){0}, &(struct claim){0});
}

/* Another event, or that of another catalogue, may have the same bytes. */
static void only_two_events_are_claims(void **state)
{
    struct dsdn_catalogue catalogue = dsdn_catalogue;
    struct dsdn_event_table foreign = dsdn_event_table;
    struct dsdn_event_desc *events = test_malloc(foreign.event_cnt * sizeof *events);
    struct log l;
    (void)state;
    foreign.events = memcpy(events, foreign.events, foreign.event_cnt * sizeof *events);
    events[dsdn_EVENT_checkpoint_declared] = events[dsdn_EVENT_transfer];
    events[dsdn_EVENT_checkpoint_declared].type =
        dsdn_event_table.events[dsdn_EVENT_checkpoint_declared].type;
    log_open(&l, &(struct log_options){.catalogue = &catalogue, .version = 4});
    for (int reported = 0; reported < 2; reported++) {
        log_bundle(&l, DSDN_BUNDLE_AUTHORITY, NULL, 0, 0);
        if (reported)
            log_event(&l, dsdn_EVENT_validator_reported, 1,
                      &(struct dsdn_ev_validator_reported){.sequence = 1, .root = truth});
        else
            log_event(&l, dsdn_EVENT_checkpoint_declared, 1, &(struct dsdn_ev_checkpoint_declared){0, truth});
        log_end(&l);
        log_apply(&l);
        assert_true(claims_exist(&catalogue) && has_claim(&l));
        catalogue.events = &foreign;
        assert_false(claims_exist(&catalogue) || has_claim(&l));
        catalogue.events = &dsdn_event_table;
        l.prepared.ops->len--;
        assert_false(has_claim(&l));
        l.prepared.ops->len++;
        l.prepared.ops->event = dsdn_EVENT_transfer;
        assert_false(has_claim(&l));
    }
    log_close(&l);
    test_free(events);
}

/* These claims are right or open, so none is weighed. */
static void a_late_root_serves_only_its_own_batch(void **state)
{
    struct audited a = {.begin = 2, .begin_root = {1}};
    (void)state;
    assert_false(
        claims_add(&a.unexpected, &(struct claim){.sequence = 7, .batch = 8, .computed = {1}}, NULL));
    for (uint64_t sequence = 5; sequence >= 1; sequence--) {
        const struct claim claim = {.sequence = sequence, .batch = 9, .root = {1}, .reported = sequence > 1};
        assert_false(audited_compare(&a, NULL, claim, NULL));
    }
    assert_int_equal(audited_first_open(&a)->sequence, 2);
    assert_int_equal(a.attestations, 1); /* with the checkpoint's root */
    audited_free(&a);
}

static void a_checkpoint_gives_the_root_of_its_own_batch(void **state)
{
    const struct audited a = {.begin = 5, .begin_root = {1}};
    (void)state;
    assert_ptr_equal(audited_root(&a, 4), a.begin_root);
    assert_null(audited_root(&a, 3));
    assert_null(audited_root(&(struct audited){.begin = 5}, 4));
    assert_null(audited_root(&(struct audited){.begin_root = {1}}, UINT64_MAX));
}

static void a_range_hands_on_its_gaps_and_its_last_sound_state(void **state)
{
    (void)state;
    for (uint64_t sound_next = 5; sound_next <= 6; sound_next++) {
        struct audited a = {.next = 5, .sound_next = 3};
        struct audited range = {.defers = true, .begin = 5, .first = 5, .next = 9, .sound_next = sound_next};
        bool joined;
        for (unsigned i = 0; i <= GAPS_MAX; i++) gaps_add(&range.gaps, 6, 7, "odd");
        assert_true(!audited_join(&a, &range, &joined, NULL) && joined);
        assert_int_equal(a.gaps.cnt, GAPS_MAX);
        assert_int_equal(a.sound_next, sound_next == 5 ? 3 : 6);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_wrong_root_is_found_and_weighed),
        cmocka_unit_test(who_had_the_right_to_claim),
        cmocka_unit_test(only_two_events_are_claims),
        cmocka_unit_test(a_late_root_serves_only_its_own_batch),
        cmocka_unit_test(a_checkpoint_gives_the_root_of_its_own_batch),
        cmocka_unit_test(a_range_hands_on_its_gaps_and_its_last_sound_state),
    };
    return cmocka_run_group_tests(tests, make_genesis, free_genesis);
}
