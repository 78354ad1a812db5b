/* The three kinds of evidence, their ladders, and the payout of what they take (scenario 4, without processes). */
#include "tests/phantom/seats.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define BOND (1000 * PHANTOM_COIN)
enum { SEATS = 8, OFFENDER = 8 };

static struct chain *hub;
static struct chain_coin coin;

static int setup(void **state)
{
    (void)state;
    struct phantom_row_profile p = seats_profile();
    p.epoch_anchors = 20;
    hub = seats_hub(&p, SEATS, &coin);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    chain_free(hub);
    return 0;
}

static void wait_until(uint64_t index)
{
    chain_wait(hub, index - phantom_ledger(hub->s)->index);
}

static struct seats_event claim_of(uint32_t n, uint64_t payout)
{
    struct seats_claims claims = seats_claims(hub, payout, chain_seat(n).public_key, false);
    struct seats_event e = {.type = PHANTOM_TYPE_payout_claimed, .len = claims.len};
    assert_int_equal(claims.cnt, 1);
    memcpy(e.payload, claims.last, claims.len);
    return e;
}

/* What the evidence takes from the offender, whose bond is then topped up. */
static uint64_t taken_by(struct seats_event evidence)
{
    assert_int_equal(seats_apply(hub, evidence), DSDN_OUTCOME_OK);
    const uint64_t taken = BOND - seats_row(hub, OFFENDER)->bond;
    assert_false(phantom_seat_eligible(hub->s, seats_row(hub, OFFENDER)));
    seats_add_bond(hub, &coin, OFFENDER);
    assert_int_equal(chain_anchor(hub), DSDN_OUTCOME_OK);
    assert_true(phantom_seat_eligible(hub->s, seats_row(hub, OFFENDER)));
    assert_int_equal(seats_apply(hub, evidence), PHANTOM_REFUSE(PUNISHED));
    return taken;
}

static void test_an_equivocation_costs_the_bond_and_every_other_seat_claims_once(void **state)
{
    (void)state;
    const uint64_t pot = phantom_seating(hub->s)->pot;
    assert_int_equal(seats_apply(hub, seats_equivocation(hub, OFFENDER, 2, 5)), DSDN_OUTCOME_OK);
    assert_int_equal(seats_row(hub, OFFENDER)->bond, 0);
    assert_int_equal(seats_apply(hub, seats_equivocation(hub, OFFENDER, 2, 6)), PHANTOM_REFUSE(PUNISHED));
    const uint64_t payout = phantom_seating(hub->s)->payouts;
    assert_int_equal(seats_claims(hub, payout, chain_seat(OFFENDER).public_key, false).cnt, 0);

    uint64_t claimed = 0;
    for (uint32_t n = 1; n < SEATS; n++) {
        const struct seats_event claim = claim_of(n, payout);
        for (uint32_t at = 8; at < claim.len; at += 11) {
            struct seats_event changed = claim;
            changed.payload[at] ^= 8;
            assert_int_not_equal(phantom_preview(hub->s, changed.type, changed.payload, changed.len), DSDN_OUTCOME_OK);
        }
        assert_int_equal(seats_apply(hub, claim), DSDN_OUTCOME_OK);
        assert_int_equal(seats_apply(hub, claim), PHANTOM_REFUSE(CLAIMED));
        assert_int_equal(chain_balance(hub, SEATS_PAYOUT + n, NULL), BOND / 7);
        claimed += BOND / 7;
    }
    assert_int_equal(claimed + phantom_seating(hub->s)->pot - pot, BOND);
}

static void test_a_late_claim_is_refused_and_its_value_joins_the_pot(void **state)
{
    (void)state;
    const uint64_t expires = phantom_ledger(hub->s)->index + 60;
    assert_int_equal(seats_apply(hub, seats_equivocation(hub, OFFENDER, 2, 0)), DSDN_OUTCOME_OK);
    const uint64_t payout = phantom_seating(hub->s)->payouts;

    /* A second offender keeps its part of the first slash, and the first has none in the second. */
    assert_int_equal(seats_apply(hub, seats_equivocation(hub, 7, 2, 0)), DSDN_OUTCOME_OK);
    assert_int_equal(seats_claims(hub, payout + 1, NULL, true).sum, BOND / 6 * 6);
    wait_until(expires - 1);
    const struct seats_event in_time = claim_of(7, payout), late = claim_of(2, payout);
    assert_int_equal(seats_apply(hub, in_time), DSDN_OUTCOME_OK);
    assert_int_equal(seats_apply(hub, late), PHANTOM_REFUSE(NO_PAYOUT));
    seats_epoch(hub, 0);
    assert_int_equal(phantom_seating(hub->s)->pot, SEATS * CHAIN_FEE + BOND - BOND / 7 + BOND % 6);
    assert_int_equal(hub->s->tables[phantom_TABLE_payout].live_cnt + hub->s->tables[phantom_TABLE_claimed].live_cnt, 0);
}

static void test_batches_and_links_count_and_nothing_else_does(void **state)
{
    (void)state;
    assert_int_equal(taken_by(seats_two_statements(hub, OFFENDER, PHANTOM_TWO_BATCHES, PHANTOM_TWO_BATCHES)), BOND);
    assert_int_equal(seats_apply(hub, seats_equivocation(hub, OFFENDER, 2, 6)), PHANTOM_REFUSE(PUNISHED)); /* once in a committee */
    assert_int_equal(seats_apply(hub, seats_two_statements(hub, 7, PHANTOM_TWO_LINKS, PHANTOM_TWO_LINKS)), DSDN_OUTCOME_OK);
    assert_int_equal(seats_row(hub, 7)->bond, 0);
    assert_int_equal(seats_check(hub, seats_two_statements(hub, 1, PHANTOM_TWO_LINKS, PHANTOM_TWO_BATCHES)), DSDN_E_SIGNATURE);

    static const uint8_t elsewhere[32] = {1};
    const uint8_t *genesis = hub->genesis.hash;
    const struct phantom_vertex v = seats_vertex(genesis, 1, 2, 5, 1);
    const struct phantom_vertex innocent[] = {v, seats_vertex(genesis, 1, 2, 6, 2), seats_vertex(genesis, 1, 3, 5, 2),
                                              seats_vertex(genesis, 2, 2, 5, 2), seats_vertex(elsewhere, 1, 2, 5, 2)};
    for (int i = 0; i < 5; i++) assert_int_equal(seats_check(hub, seats_two_vertices(v, innocent[i])), DSDN_E_MALFORMED);
    struct phantom_vertex forged = v;
    forged.root[0] ^= 4;
    assert_int_equal(seats_check(hub, seats_two_vertices(v, forged)), DSDN_E_SIGNATURE);
    assert_int_equal(seats_apply(hub, seats_two_vertices(seats_vertex(elsewhere, 1, 2, 5, 1), innocent[4])), PHANTOM_REFUSE(WRONG_SHARD));
    assert_int_equal(seats_apply(hub, seats_equivocation(hub, 1, 1, 0)), PHANTOM_REFUSE(NOT_A_MEMBER));
    assert_int_equal(seats_apply(hub, seats_equivocation(hub, 0, 1, 0)), PHANTOM_REFUSE(NO_SEAT));
}

static void test_evidence_counts_until_an_unlocked_bond_could_be_paid(void **state)
{
    (void)state;
    seats_add_unlock(hub, OFFENDER, SEATS_BOND + OFFENDER, 9);
    seats_add_unlock(hub, 7, SEATS_BOND + 7, 10);
    for (int i = 0; i < 3; i++) seats_epoch(hub, 4);
    wait_until(80 + 25 - 1);
    assert_int_equal(seats_apply(hub, seats_equivocation(hub, OFFENDER, 3, 0)), DSDN_OUTCOME_OK);
    assert_int_equal(seats_apply(hub, seats_equivocation(hub, 1, 3, 0)), PHANTOM_REFUSE(EVIDENCE_LATE));
    assert_int_equal(chain_balance(hub, 9, NULL), 0);
    assert_int_equal(chain_balance(hub, 10, NULL), BOND);
    assert_null(seats_row(hub, OFFENDER));
}

static void test_invalid_votes_cost_half_and_then_all(void **state)
{
    (void)state;
    const struct seats_event invalid = seats_heartbeat(hub, 1, false), truncated = {PHANTOM_TYPE_utxo_tx_submitted, 1, {1}};
    assert_int_equal(taken_by(seats_invalid_vote(hub, OFFENDER, OFFENDER, 1, invalid)), BOND / 2);
    assert_int_equal(taken_by(seats_invalid_vote(hub, 3, OFFENDER, 1, truncated)), BOND);
    assert_int_equal(seats_row(hub, 3)->bond, BOND);

    /* Offences are forgotten after their time. */
    for (int i = 0; i < 4; i++) seats_epoch(hub, SEATS);
    assert_int_equal(taken_by(seats_invalid_vote(hub, OFFENDER, OFFENDER, 1, invalid)), BOND / 2);

    assert_int_equal(seats_check(hub, seats_invalid_vote(hub, 1, 1, 1, seats_heartbeat(hub, 1, true))), DSDN_E_MALFORMED);
    assert_string_equal(chain_error.message, "the event is valid");
    const uint16_t excluded[] = {PHANTOM_TYPE_mint_submitted, PHANTOM_TYPE_invalid_vote_evidence, 0x0F3F};
    for (int i = 0; i < 3; i++)
        assert_int_equal(seats_check(hub, seats_invalid_vote(hub, 1, 1, 1, (struct seats_event){excluded[i], 1, {1}})), DSDN_E_MALFORMED);
}

static void test_conflicting_attestations_cost_a_quarter_half_and_all(void **state)
{
    (void)state;
    assert_int_equal(taken_by(seats_invalid_vote(hub, 3, OFFENDER, 1, seats_heartbeat(hub, 1, false))), BOND / 2);
    assert_int_equal(taken_by(seats_conflict(hub, OFFENDER, OFFENDER, 1, 16)), BOND / 4);
    assert_int_equal(taken_by(seats_conflict(hub, OFFENDER, OFFENDER, 1, 32)), BOND / 2);
    assert_int_equal(taken_by(seats_conflict(hub, OFFENDER, OFFENDER, 1, 48)), BOND);

    assert_int_equal(seats_check(hub, seats_conflict(hub, OFFENDER, 1, 1, 64)), DSDN_E_MALFORMED);
    struct seats_event other_seat = seats_conflict(hub, OFFENDER, OFFENDER, 1, 64);
    memcpy(other_seat.payload, chain_seat(3).public_key, 32);
    assert_int_equal(seats_apply(hub, other_seat), PHANTOM_REFUSE(SEAT_DIFFERS));
    assert_int_equal(seats_apply(hub, seats_conflict(hub, OFFENDER, OFFENDER, 9, 64)), PHANTOM_REFUSE(NOT_A_MEMBER));
}

static void test_no_changed_evidence_is_accepted(void **state)
{
    (void)state;
    const struct seats_event evidence[] = {seats_equivocation(hub, OFFENDER, 2, 5), seats_conflict(hub, OFFENDER, OFFENDER, 1, 16),
                                           seats_invalid_vote(hub, OFFENDER, OFFENDER, 1, seats_heartbeat(hub, 1, false))};
    for (int i = 0; i < 3; i++)
        for (uint32_t at = 0; at < evidence[i].len; at += 3) {
            struct seats_event e = evidence[i];
            e.payload[at] ^= 1;
            assert_true(phantom_preview(hub->s, e.type, e.payload, e.len) || seats_check(hub, e));
        }
}

static void test_a_penalty_is_rounded_up_and_limited_to_what_is_left(void **state)
{
    (void)state;
    static const uint64_t left[] = {750, 249, 0};
    struct phantom_row_profile p = seats_profile();
    p.bond = 1001, p.offence_anchors = 3;
    chain_free(hub);
    hub = seats_hub(&p, 4, &coin);
    for (uint64_t i = 0; i < 3; i++) {
        assert_int_equal(seats_apply(hub, seats_conflict(hub, 3, 3, 1, i)), DSDN_OUTCOME_OK);
        assert_int_equal(seats_row(hub, 3)->bond, left[i]);
    }
    assert_int_equal(seats_apply(hub, seats_conflict(hub, 3, 3, 1, 3)), PHANTOM_REFUSE(PUNISHED));

    /* After 3 anchors an offence no longer counts, but it stays punished as long as evidence is accepted. */
    for (uint64_t i = 1; i <= 2; i++, chain_wait(hub, 2)) {
        assert_int_equal(seats_apply(hub, seats_conflict(hub, 4, 4, 1, i)), DSDN_OUTCOME_OK);
        assert_int_equal(seats_row(hub, 4)->bond, 1001 - 251 * i);
    }
    const struct seats_event again = seats_conflict(hub, 4, 4, 1, 1);
    wait_until(40 + 25 - 1);
    assert_int_equal(seats_apply(hub, again), PHANTOM_REFUSE(PUNISHED));
    assert_int_equal(seats_apply(hub, again), PHANTOM_REFUSE(EVIDENCE_LATE));
    wait_until(70);
    assert_int_equal(hub->s->tables[phantom_TABLE_fault].live_cnt, 0);
}

static void test_an_offence_counts_after_the_time_for_its_evidence(void **state)
{
    (void)state;
    wait_until(60);
    assert_int_equal(taken_by(seats_conflict(hub, OFFENDER, OFFENDER, 0, 1)), BOND / 4);
    wait_until(100);
    assert_int_equal(taken_by(seats_conflict(hub, OFFENDER, OFFENDER, 1, 1)), BOND / 2);
    assert_int_equal(seats_apply(hub, seats_equivocation(hub, OFFENDER, 4, 0)), DSDN_OUTCOME_OK);
}

static void test_evidence_does_not_accuse_the_innocent(void **state)
{
    (void)state;
    enum { VALID, NOT_NAMED, OTHER_EPOCH, OTHER_SHARD, LONG_HEADER, FORGED, CASE_CNT };
    const struct dsdn_sign_key key = chain_seat(2);
    const struct seats_event vote = seats_invalid_vote(hub, 1, 2, 1, seats_heartbeat(hub, 1, false));
    for (int n = 0; n < CASE_CNT; n++) {
        struct phantom_ev_invalid_vote_evidence e;
        struct phantom_vertex child;
        uint8_t header[PHANTOM_VERTEX_HEADER_MAX] = {0};
        CHAIN_MUST(!phantom_decode_invalid_vote_evidence(vote.payload, vote.payload + vote.len, 1, &e));
        CHAIN_MUST(phantom_vertex_decode(e.child.bytes, e.child.len, &child, &chain_error));
        child.parents[1][31] ^= n == NOT_NAMED;
        child.epoch += n == OTHER_EPOCH;
        child.genesis[31] ^= n == OTHER_SHARD;
        phantom_vertex_sign(&child, &key);
        child.signature[0] ^= n == FORGED;
        e.child = (struct dsdn_view){header, phantom_vertex_encode(&child, header) + (n == LONG_HEADER)};
        assert_int_equal(seats_check(hub, seats_encode(vote.type, &e)), n == VALID    ? DSDN_OK
                                                                        : n == FORGED ? DSDN_E_SIGNATURE
                                                                                      : DSDN_E_MALFORMED);
    }

    /* The same aggregate twice. */
    enum { AGGREGATE_LEN = 161 };
    struct seats_event same = seats_conflict(hub, OFFENDER, OFFENDER, 1, 1);
    uint8_t *second = same.payload + same.len - AGGREGATE_LEN;
    memcpy(second, second - AGGREGATE_LEN, AGGREGATE_LEN);
    assert_int_equal(seats_check(hub, same), DSDN_E_MALFORMED);
}

static void test_statements_and_frames_must_have_their_exact_form(void **state)
{
    const struct seats_event two = seats_two_statements(hub, 1, PHANTOM_TWO_BATCHES, PHANTOM_TWO_BATCHES);
    struct phantom_ev_equivocation_evidence e;
    (void)state;
    for (size_t i = 0; i < 4; i++) {
        CHAIN_MUST(!phantom_decode_equivocation_evidence(two.payload, two.payload + two.len, 1, &e));
        (i & 1 ? &e.first : &e.second)->len = PHANTOM_STATEMENT_LEN - 1 + (i & 2);
        assert_int_equal(seats_check(hub, seats_encode(two.type, &e)), DSDN_E_MALFORMED);
    }
    assert_int_equal(seats_check(hub, seats_two_vertices(seats_vertex(hub->genesis.hash, 1, 3, 5, 1),
                                                         seats_vertex(hub->genesis.hash, 1, 2, 5, 2))),
                     DSDN_E_MALFORMED);

    /* An invalid heartbeat; the same in a later version; with too few bytes; with too many. */
    static const uint8_t frames[][6] = {
        {0x12, 0x0f, 1, 2}, {0x12, 0x0f, 2, 2}, {0x12, 0x0f, 1, 3}, {0x12, 0x0f, 1, 1}};
    const struct dsdn_sign_key key = chain_seat(1);
    for (size_t i = 0; i < sizeof frames / sizeof *frames; i++) {
        struct phantom_vertex v = seats_vertex(hub->genesis.hash, 1, 2, 0, 0);
        uint8_t header[PHANTOM_VERTEX_HEADER_MAX];
        phantom_payload_leaf(frames[i], 6, v.root);
        phantom_vertex_sign(&v, &key);
        const struct phantom_ev_invalid_vote_evidence vote = {
            .vertex = {header, phantom_vertex_encode(&v, header)}, .frame = {frames[i], 6}};
        assert_int_equal(seats_check(hub, seats_encode(PHANTOM_TYPE_invalid_vote_evidence, &vote)),
                         i ? DSDN_E_MALFORMED : DSDN_OK);
    }

    struct seats_event conflict = seats_conflict(hub, OFFENDER, OFFENDER, 1, 1);
    for (uint8_t *cnt = conflict.payload + conflict.len - 2 * 161 - 1; *cnt;) {
        --*cnt, conflict.len -= 161;
        assert_true(seats_check(hub, conflict) && strstr(chain_error.message, "needs two aggregates"));
    }
}

static void test_a_heartbeat_needs_a_whole_proof_and_a_known_version(void **state)
{
    struct seats_event e = seats_heartbeat(hub, 1, true);
    (void)state;
    for (uint8_t version = 0; version < 3; version++)
        assert_int_equal(!phantom_check(hub->genesis.hash, e.type, version, e.payload, e.len, NULL),
                         version == 1);
    assert_int_not_equal(phantom_check(hub->genesis.hash, 0x0F3F, 1, e.payload, e.len, NULL), DSDN_OK);
    e.payload[64]--, e.len--;
    assert_int_equal(seats_check(hub, e), DSDN_E_MALFORMED);
    hub->unchecked = true;
    chain_add_payload(hub, e.type, e.payload, e.len);
    assert_int_equal(chain_anchor(hub), DSDN_OUTCOME_BAD_SIGNATURE);
}

static void test_a_claim_needs_a_value_and_its_path_and_expires_within_an_epoch(void **state)
{
    struct phantom_ev_payout_claimed e;
    (void)state;
    wait_until(45);
    assert_int_equal(seats_apply(hub, seats_equivocation(hub, OFFENDER, 2, 0)), DSDN_OUTCOME_OK);
    const struct seats_event claim = claim_of(1, phantom_seating(hub->s)->payouts);
    CHAIN_MUST(!phantom_decode_payout_claimed(claim.payload, claim.payload + claim.len, 1, &e));
    e.path.count--, e.path.len -= 32;
    assert_int_equal(seats_apply(hub, seats_encode(claim.type, &e)), PHANTOM_REFUSE(BAD_PATH));
    e.value = 0;
    assert_int_equal(seats_check(hub, seats_encode(claim.type, &e)), DSDN_E_MALFORMED);
    wait_until(45 + 60);
    assert_int_equal(seats_apply(hub, claim), PHANTOM_REFUSE(NO_PAYOUT));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_an_equivocation_costs_the_bond_and_every_other_seat_claims_once,
                                        setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_late_claim_is_refused_and_its_value_joins_the_pot, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_batches_and_links_count_and_nothing_else_does, setup, teardown),
        cmocka_unit_test_setup_teardown(test_evidence_counts_until_an_unlocked_bond_could_be_paid, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_invalid_votes_cost_half_and_then_all, setup, teardown),
        cmocka_unit_test_setup_teardown(test_conflicting_attestations_cost_a_quarter_half_and_all, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_no_changed_evidence_is_accepted, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_penalty_is_rounded_up_and_limited_to_what_is_left, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_an_offence_counts_after_the_time_for_its_evidence, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_evidence_does_not_accuse_the_innocent, setup, teardown),
        cmocka_unit_test_setup_teardown(test_statements_and_frames_must_have_their_exact_form, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_a_heartbeat_needs_a_whole_proof_and_a_known_version, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_a_claim_needs_a_value_and_its_path_and_expires_within_an_epoch,
                                        setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
