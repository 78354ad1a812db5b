/* Bonds, draws, epochs and fees.  An argument sets the number of anchors of the random run. */
#include "tests/phantom/seats.h"

#include "statemachine/quorum.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define BOND (1000 * PHANTOM_COIN)
enum { OWNER = 7 };

static struct chain *hub;
static struct chain_coin coin;
static uint64_t random_anchors = 800;

static int teardown(void **state)
{
    (void)state;
    chain_free(hub);
    return 0;
}

static uint64_t now(void)
{
    return phantom_ledger(hub->s)->index;
}

static int position(uint32_t n, uint32_t shard, uint64_t epoch)
{
    return phantom_member_find(hub->s, shard, epoch, chain_seat(n).public_key);
}

static uint32_t size(uint32_t shard, uint64_t epoch)
{
    const struct phantom_row_shard_committee *committee = phantom_committee(hub->s, shard, epoch);
    return committee ? committee->size : 0;
}

static uint64_t pay(uint32_t at)
{
    return phantom_member(hub->s, PHANTOM_HUB, phantom_epoch(hub->s), at)->pay;
}

static void add_fee(uint64_t fee)
{
    const struct chain_coin spent = coin;
    struct phantom_tx tx = {
        .input_cnt = 1, .inputs = {chain_input(&spent)}, .output_cnt = 1, .outputs = {{.value = spent.value - fee, .lock = spent.owner.key}}};
    chain_add_tx(hub, &tx, &spent.owner, coin.id);
    coin.value -= fee;
    coin.index = 0;
}

static void test_the_example_of_the_fee_split_holds_to_the_unit(void **state)
{
    (void)state;
    struct phantom_row_profile p = seats_profile();
    hub = chain_new(&p, 21);
    coin = chain_mine(hub, 1);
    chain_wait(hub, 3);
    for (int i = 0; i < 19; i++) hub->distances[i] = i < 10 ? 1 : i < 16 ? 2 : 3;
    hub->absent = 3u << 19;
    chain_vertex(hub, 20);
    add_fee(1000003);
    assert_int_equal(chain_anchor(hub), DSDN_OUTCOME_OK);
    for (uint32_t i = 0; i < 19; i++) assert_int_equal(pay(i), 26315 + (i < 10 ? 9889 : i < 16 ? 6428 : 4178));
    assert_int_equal(pay(19), 0);
    assert_int_equal(pay(20), 150000);
    assert_int_equal(phantom_seating(hub->s)->pot, 200026);

    /* Each vertex pays its own seat.  Three vertices beyond the credit cost 3,000 units, but never more than the pay. */
    chain_vertex(hub, 19);
    add_fee(10000);
    chain_vertex(hub, 20);
    add_fee(20000);
    for (int i = 0; i < 2 * 66; i++) chain_vertex(hub, (uint8_t)(19 + i % 2));
    chain_anchor(hub);
    assert_int_equal(pay(19), 0);
    assert_int_equal(pay(20), 150000 + 3000 - 3000);

    /* The seats of the genesis are paid to the founder. */
    seats_epoch(hub, 0);
    struct seats_claims claims = seats_claims(hub, 0, NULL, true);
    chain_anchor(hub);
    assert_int_equal(claims.cnt, 20);
    assert_int_equal(chain_balance(hub, 0, NULL), claims.sum);
    assert_int_equal(claims.sum + phantom_seating(hub->s)->pot, 1030003);
}

static void test_a_bond_needs_four_keys_two_signatures_and_the_exact_amount(void **state)
{
    (void)state;
    struct phantom_row_profile p = seats_profile();
    hub = seats_hub(&p, 1, &coin);
    const struct phantom_enrolment good = seats_enrolment(hub, 2, 2);
    struct phantom_enrolment bad[5] = {good, good, good, good, good};
    static const char *const reasons[] = {"bond key and the payout key must differ", "attest key is not a valid", "seat key has not signed",
                                          "operator key has not signed", "seat key has not signed"};
    memcpy(bad[0].payout_key, good.bond_key, 32);
    memset(bad[1].attest_key, 0xff, 32);
    bad[2].seat_signature[0] ^= 1;
    bad[3].operator_signature[0] ^= 1;
    bad[4].address[0] = 'x';
    for (int i = 0; i < 5; i++) {
        seats_add_lock(hub, coin, &bad[i], BOND, CHAIN_FEE);
        assert_int_not_equal(chain_try_anchor(hub), 0);
        assert_non_null(strstr(chain_error.message, reasons[i]));
    }
    struct phantom_enrolment again = seats_enrolment(hub, 1, 1), other = seats_enrolment(hub, 1, 5);
    seats_add_lock(hub, coin, &good, BOND - 1, CHAIN_FEE);
    seats_add_lock(hub, coin, &good, 2 * BOND, CHAIN_FEE);
    seats_add_lock(hub, coin, &again, BOND, CHAIN_FEE);
    seats_add_lock(hub, coin, &other, BOND, CHAIN_FEE);
    seats_add_lock(hub, coin, &good, BOND, CHAIN_FEE);
    chain_anchor(hub);
    const dsdn_outcome expected[] = {PHANTOM_REFUSE(WRONG_AMOUNT), PHANTOM_REFUSE(WRONG_AMOUNT), PHANTOM_REFUSE(WRONG_AMOUNT),
                                     PHANTOM_REFUSE(SEAT_DIFFERS), DSDN_OUTCOME_OK};
    assert_memory_equal(hub->outcomes, expected, sizeof expected);
    chain_supply(hub);
}

static void test_only_the_bond_key_unlocks_and_the_time_counts_from_the_last_committee(void **state)
{
    (void)state;
    struct phantom_row_profile p = seats_profile();
    hub = seats_hub(&p, 5, &coin);
    seats_add_unlock(hub, 5, SEATS_PAYOUT + 5, OWNER);
    assert_int_equal(chain_anchor(hub), DSDN_OUTCOME_NOT_AUTHORISED);

    /* The same signature, presented as that of the bond key. */
    const struct phantom_row_seat seat = *seats_row(hub, 5);
    const struct chain_account payout = chain_account(SEATS_PAYOUT + 5);
    uint8_t message[32], signature[64];
    struct phantom_ev_bond_unlocked e = {seat.key, seat.bond_id, seat.bond_key, 0, payout.key, signature};
    phantom_unlock_message(&e, hub->genesis.hash, message);
    assert_true(phantom_schnorr_sign(payout.secret, message, NULL, signature));
    assert_int_equal(seats_check(hub, seats_encode(PHANTOM_TYPE_bond_unlocked, &e)), DSDN_E_SIGNATURE);

    seats_add_unlock(hub, 5, SEATS_BOND + 5, OWNER);
    assert_int_equal(chain_anchor(hub), DSDN_OUTCOME_OK);
    seats_add_unlock(hub, 5, SEATS_BOND + 5, OWNER + 1);
    assert_int_equal(chain_anchor(hub), PHANTOM_REFUSE(LEAVING));
    assert_int_equal(seats_apply(hub, seats_heartbeat(hub, 5, true)), PHANTOM_REFUSE(NOT_ELIGIBLE));

    /* It was drawn for epoch 3, which ends at index 40. */
    while (phantom_epoch(hub->s) < 6) seats_epoch(hub, 4);
    assert_int_equal(position(5, PHANTOM_HUB, 4), -1);
    chain_wait(hub, 40 + 25 - now());
    assert_int_equal(chain_balance(hub, OWNER, NULL), 0);
    chain_anchor(hub);
    assert_int_equal(chain_balance(hub, OWNER, NULL), BOND);
    assert_null(seats_row(hub, 5));

    /* A request for the old bond does not unlock a new one. */
    assert_true(phantom_schnorr_sign(chain_account(SEATS_BOND + 5).secret, message, NULL, signature));
    seats_add_bond(hub, &coin, 5);
    chain_anchor(hub);
    assert_int_equal(seats_apply(hub, seats_encode(PHANTOM_TYPE_bond_unlocked, &e)), PHANTOM_REFUSE(SEAT_DIFFERS));
}

static void test_nothing_that_comes_out_of_an_immature_bond_is_mature(void **state)
{
    (void)state;
    struct phantom_row_profile p = seats_profile();
    p.maturity = 150;
    hub = seats_hub(&p, 8, &coin);
    assert_int_equal(chain_output(hub, &coin)->mature_at, 150);
    const struct phantom_enrolment enrolment = seats_enrolment(hub, 9, 9);
    seats_add_lock(hub, coin, &enrolment, BOND, PHANTOM_COIN);
    assert_int_equal(chain_anchor(hub), PHANTOM_REFUSE(FEE_TOO_HIGH));

    /* The remainder of a slash, and what nobody claims, reach the pot only at maturity. */
    const uint64_t fees = 8 * CHAIN_FEE;
    assert_int_equal(seats_apply(hub, seats_equivocation(hub, 8, 2, 0)), DSDN_OUTCOME_OK);
    seats_claims(hub, phantom_seating(hub->s)->payouts, chain_seat(1).public_key, true);
    seats_add_unlock(hub, 7, SEATS_BOND + 7, OWNER);
    while (now() < 140) seats_epoch(hub, 4);
    assert_int_equal(phantom_seating(hub->s)->pot, fees);
    struct chain_coin out;
    assert_int_equal(chain_balance(hub, SEATS_PAYOUT + 1, &out), BOND / 7);
    assert_int_equal(chain_output(hub, &out)->mature_at, 150);
    assert_int_equal(chain_balance(hub, OWNER, &out), BOND);
    assert_int_equal(chain_output(hub, &out)->mature_at, 150);
    seats_epoch(hub, 4);
    assert_int_equal(phantom_seating(hub->s)->pot, fees + BOND - BOND / 7);
}

static void test_a_bond_matures_with_the_latest_coin_in_it(void **state)
{
    (void)state;
    struct phantom_row_profile p = seats_profile();
    p.maturity = 150;
    hub = seats_hub(&p, 4, &coin);

    /* Top-ups with a younger coin, and then with an older one. */
    struct chain_coin young = chain_mine(hub, 1);
    const uint64_t latest = chain_output(hub, &young)->mature_at;
    for (uint64_t i = 0; i < 2; i++) {
        assert_int_equal(seats_apply(hub, seats_conflict(hub, 4, 4, 1, 1 + i)), DSDN_OUTCOME_OK);
        seats_add_bond(hub, i ? &coin : &young, 4);
        assert_int_equal(chain_anchor(hub), DSDN_OUTCOME_OK);
        assert_int_equal(seats_row(hub, 4)->mature_at, latest);
    }

    /* Two inputs, until the younger one has been sorted both first and last. */
    for (uint32_t n = 5, places = 0; places != 3; n++) {
        const struct chain_coin older = chain_mine(hub, 1), younger = chain_mine(hub, 1);
        const uint64_t mature_at = chain_output(hub, &younger)->mature_at;
        const struct phantom_enrolment enrolment = seats_enrolment(hub, n, n);
        struct chain_coin change = {.value = older.value + younger.value - BOND - CHAIN_FEE};
        struct phantom_tx tx = {.input_cnt = 2, .inputs = {chain_input(&older), chain_input(&younger)},
                                .output_cnt = 1, .outputs = {{.value = change.value, .lock = coin.owner.key}}};
        uint8_t prefix[PHANTOM_BOND_PREFIX_MAX];
        CHAIN_MUST(phantom_bond_begin(&tx, &enrolment, BOND, prefix, &chain_error));
        chain_add_tx(hub, &tx, &coin.owner, change.id);
        assert_int_equal(chain_anchor(hub), DSDN_OUTCOME_OK);
        assert_int_equal(seats_row(hub, n)->mature_at, mature_at);
        assert_int_equal(chain_output(hub, &change)->mature_at, mature_at);
        places |= tx.inputs[0].id == younger.id ? 1 : 2;
    }
}

static void test_four_active_seats_take_over_and_absent_ones_cool_down(void **state)
{
    (void)state;
    struct phantom_row_profile p = seats_profile();
    p.activation_epochs = 2;
    hub = seats_hub(&p, 5, &coin);
    assert_int_equal(hub->s->tables[phantom_TABLE_ticket].live_cnt, 0);
    assert_int_equal(seats_apply(hub, seats_heartbeat(hub, 6, true)), PHANTOM_REFUSE(NO_SEAT));
    assert_int_equal(seats_check(hub, seats_heartbeat(hub, 1, false)), DSDN_E_SIGNATURE);
    const struct seats_event heartbeat = seats_heartbeat(hub, 1, true);
    assert_int_equal(seats_apply(hub, heartbeat), DSDN_OUTCOME_OK);
    assert_int_equal(seats_apply(hub, heartbeat), DSDN_OUTCOME_NO_EFFECT);
    seats_epoch(hub, 3);
    assert_int_equal(seats_apply(hub, heartbeat), PHANTOM_REFUSE(WRONG_SEED));
    assert_int_equal(position(0, PHANTOM_HUB, 4), 0);
    seats_epoch(hub, 5);
    seats_epoch(hub, 5);

    struct phantom_roster roster;
    uint8_t quorum[PHANTOM_SEATS_MAX][32];
    assert_int_equal(phantom_epoch(hub->s), 5);
    assert_true(phantom_roster(hub->s, PHANTOM_HUB, 5, &roster));
    assert_int_equal(dsdn_quorum_members(hub->s, (uint8_t *)quorum, PHANTOM_SEATS_MAX), 5);
    assert_memory_equal(quorum, roster.seats, 5 * 32);
    assert_int_equal(position(0, PHANTOM_HUB, 5), -1);

    /* Seat 1 is judge in exactly half of the anchors, and seat 2 in one fewer. */
    hub->absent = 1u << position(1, PHANTOM_HUB, 5) | 1u << position(2, PHANTOM_HUB, 5);
    chain_wait(hub, 5);
    hub->absent = 1u << position(2, PHANTOM_HUB, 5);
    chain_wait(hub, 1);
    hub->absent = 0;
    for (uint64_t epoch = 7; epoch <= 9; epoch++) {
        seats_epoch(hub, 5);
        assert_true(position(1, PHANTOM_HUB, epoch) >= 0);
        assert_int_equal(position(2, PHANTOM_HUB, epoch) >= 0, epoch == 9);
    }
}

static void test_shards_open_when_full_shrink_evenly_and_do_not_hoard_seats(void **state)
{
    (void)state;
    struct phantom_row_profile p = seats_profile();
    p.shards = 3;
    p.hub_seats = 8;
    p.seats = 6;
    hub = seats_hub(&p, 13, &coin);
    assert_int_equal(size(1, 0), 0);
    for (uint32_t n = 14; n <= 21; n++) seats_add_bond(hub, &coin, n);
    seats_epoch(hub, 21);
    assert_int_equal(phantom_ledger(hub->s)->shards_open, 1);
    assert_true(size(0, 4) == 8 && size(1, 0) == 6 && size(2, 0) == 6);
    for (uint32_t n = 1; n <= 21; n++) {
        /* The hub has the lowest tickets, and no seat is in two committees. */
        const uint8_t *ticket = phantom_ticket(hub->s, 2, chain_seat(n).public_key)->ticket;
        uint32_t rank = 0;
        for (uint32_t m = 1; m <= 21; m++) rank += memcmp(phantom_ticket(hub->s, 2, chain_seat(m).public_key)->ticket, ticket, 32) < 0;
        assert_int_equal(position(n, 0, 4) >= 0, rank < 8);
        assert_int_equal((position(n, 0, 4) >= 0) + (position(n, 1, 0) >= 0) + (position(n, 2, 0) >= 0), rank < 20);
    }
    seats_epoch(hub, 15);
    assert_int_equal(phantom_ledger(hub->s)->shards_open, 3);
    assert_true(size(0, 5) == 7 && size(1, 1) == 4 && size(2, 1) == 4);

    struct phantom_roster old, kept;
    seats_epoch(hub, 9);
    assert_int_equal(size(0, 6), 8);
    assert_true(phantom_roster(hub->s, 1, 1, &old) && phantom_roster(hub->s, 1, 2, &kept));
    assert_memory_equal(old.seats, kept.seats, 4 * 32);

    /* Neither shard links.  They get no fifth committee, and their members' bonds stay locked. */
    uint32_t member = 1;
    while (position(member, 1, 0) < 0) member++;
    seats_add_unlock(hub, member, SEATS_BOND + member, OWNER);
    for (int i = 0; i < 8; i++) seats_epoch(hub, 21);
    assert_true(size(1, 3) == 6 && size(1, 4) == 0);
    assert_int_equal(seats_row(hub, member)->bond, BOND);
}

/* Of 14 seats, the one whose ticket has this rank (from 0) sends no heartbeat. */
static void seed_without(uint32_t rank, uint8_t seed[32])
{
    enum { SEATS = 14 };
    struct phantom_row_profile p = seats_profile();
    uint8_t proof[DSDN_VRF_PROOF_LEN], tickets[SEATS][DSDN_VRF_HASH_LEN];
    if (hub) chain_free(hub);
    hub = chain_new(&p, 1);
    hub->unchecked = true;
    coin = chain_mine(hub, 1);
    for (uint32_t i = 0; i < SEATS; i++) {
        const struct dsdn_sign_key key = chain_seat(i + 1);
        seats_add_bond(hub, &coin, i + 1);
        phantom_ticket_prove(&key, hub->genesis.hash, p.seed, proof);
        assert_true(dsdn_vrf_hash(DSDN_VRF_ELL2, proof, tickets[i]));
    }
    chain_wait(hub, 1);
    for (uint32_t i = 0; i < SEATS; i++) {
        uint32_t lower = 0;
        for (uint32_t j = 0; j < SEATS; j++) lower += memcmp(tickets[j], tickets[i], 32) < 0;
        if (lower != rank) seats_add_heartbeat(hub, i + 1);
    }
    seats_epoch(hub, 0);
    memcpy(seed, phantom_seating(hub->s)->seed, 32);
}

static void test_withholding_a_ticket_changes_the_seed_only_if_it_is_among_the_12_lowest(void **state)
{
    (void)state;
    uint8_t seeds[3][32];
    hub = NULL;
    for (uint32_t i = 0; i < 3; i++) seed_without(11 + i, seeds[i]);
    assert_memory_not_equal(seeds[0], seeds[1], 32);
    assert_memory_equal(seeds[1], seeds[2], 32);
}

static void test_a_committee_has_one_seat_of_an_operator(void **state)
{
    (void)state;
    struct phantom_row_profile p = seats_profile();
    p.shards = 4;
    p.hub_seats = p.seats = 4;
    hub = seats_hub(&p, 3, &coin);
    for (uint32_t n = 4; n <= 16; n++) {
        const struct phantom_enrolment enrolment = seats_enrolment(hub, n, 4);
        coin = seats_add_lock(hub, coin, &enrolment, BOND, CHAIN_FEE);
    }
    seats_epoch(hub, 16);
    assert_true(size(0, 4) == 4 && size(1, 0) == 0);
    for (uint32_t n = 1; n <= 3; n++) assert_true(position(n, 0, 4) >= 0);
}

static void test_the_full_network_is_drawn_and_the_example_of_a_slash_holds(void **state)
{
    (void)state;
    struct phantom_row_profile p = seats_profile();
    p.shards = 64;
    hub = chain_new(&p, 1);
    hub->unchecked = true;
    coin = chain_mine(hub, 1);
    chain_wait(hub, 3);
    struct phantom_enrolment enrolment = {.payout_key = {1}};
    for (uint32_t n = 1; n <= 1387; n++) {
        memcpy(enrolment.seat, chain_seat(n).public_key, 32);
        dsdn_store32(enrolment.operator_key, n);
        coin = seats_add_lock(hub, coin, &enrolment, BOND, CHAIN_FEE);
    }
    seats_epoch(hub, 1387);
    for (uint32_t shard = 0; shard < 64; shard++) assert_int_equal(size(shard, shard ? 0 : 2), shard ? 21 : 64);

    uint32_t offender = 1;
    while (position(offender, PHANTOM_HUB, 2) < 0) offender++;
    uint64_t pot = phantom_seating(hub->s)->pot;
    assert_int_equal(seats_apply(hub, seats_equivocation(hub, offender, 2, 0)), DSDN_OUTCOME_OK);
    const uint64_t number = phantom_seating(hub->s)->payouts;
    assert_int_equal(phantom_payout(hub->s, number)->leaves, 1386);
    assert_int_equal(phantom_seating(hub->s)->pot - pot, 208);
    for (uint32_t n = offender + 1; n <= 1387; n += 97) {
        assert_int_equal(seats_claims(hub, number, chain_seat(n).public_key, true).sum, 72150072);
        assert_int_equal(chain_anchor(hub), DSDN_OUTCOME_OK);
    }
    seats_epoch(hub, 0);
    assert_int_equal(phantom_ledger(hub->s)->shards_open, 64);
}

static uint32_t random_below(uint32_t n)
{
    static uint64_t x = 33;
    x = x * 6364136223846793005u + 1442695040888963407u;
    return (uint32_t)(x >> 33) % n;
}

static void add_random_event(uint32_t n, bool *funded)
{
    const struct phantom_row_seat *seat = seats_row(hub, n);
    const uint64_t epoch = phantom_epoch(hub->s);
    struct seats_event evidence = {0};
    const uint32_t choice = random_below(100);
    if (choice < 25 && !*funded && (!seat || (seat->bond < BOND && !seat->leaving))) {
        /* Evidence in the same anchor could refuse it, so the coin is looked up again afterwards. */
        seats_add_bond(hub, &coin, n);
        *funded = true;
    } else if (choice < 40 && !*funded) add_fee(CHAIN_FEE + random_below(100000000));
    else if (choice < 80) seats_add_heartbeat(hub, n);
    else if (choice < 90) seats_claims(hub, 0, chain_seat(n).public_key, true);
    else if (choice == 90 && seat) seats_add_unlock(hub, n, SEATS_BOND + n, OWNER);
    else if (choice == 91) evidence = seats_equivocation(hub, n, epoch - random_below(3), random_below(2));
    else if (choice == 92) evidence = seats_invalid_vote(hub, 1, n, random_below(3), seats_heartbeat(hub, 1, false));
    else if (choice == 93) evidence = seats_conflict(hub, n, n, epoch - random_below(3), random_below(3));
    if (evidence.type) chain_add_payload(hub, evidence.type, evidence.payload, evidence.len);
}

static void test_the_supply_is_exact_and_the_state_bounded_in_a_random_run(void **state)
{
    (void)state;
    enum { SEATS = 10 };
    struct phantom_row_profile p = seats_profile();
    p.hub_seats = 6;
    p.vertex_credit = 1;
    hub = seats_hub(&p, SEATS, &coin);
    hub->unchecked = true;
    uint64_t applied[phantom_EVENT_CNT] = {0};
    for (uint64_t i = 0; i < random_anchors; i++) {
        const uint32_t members = size(PHANTOM_HUB, phantom_epoch(hub->s));
        bool funded = false;
        hub->absent = random_below(1u << members) & random_below(1u << members) & ~(1u << random_below(members));
        for (uint32_t m = 0; m < members; m++) hub->distances[m] = (uint8_t)(1 + random_below(8));
        for (uint32_t events = random_below(6); events > 0; events--) {
            chain_vertex(hub, (uint8_t)random_below(members));
            add_random_event(1 + random_below(SEATS), &funded);
        }
        chain_anchor(hub);
        chain_supply(hub);
        chain_balance(hub, 1, &coin);
        if (coin.value < 10 * BOND) {
            coin = chain_mine(hub, 1);
            chain_wait(hub, 3);
        }
        for (uint32_t op = 0; op < hub->prepared.op_cnt; op++) {
            dsdn_outcome outcome = hub->prepared.outcomes[op];
            applied[hub->prepared.ops[op].event] += !outcome;
            assert_int_not_equal(outcome, PHANTOM_REFUSE(BAD_PATH));
        }
        const struct dsdn_table *tables = hub->s->tables;
        assert_true(tables[phantom_TABLE_ticket].live_cnt <= 10 * SEATS && tables[phantom_TABLE_shard_committee].live_cnt <= 9);
        assert_true(tables[phantom_TABLE_claimed].live_cnt <= tables[phantom_TABLE_payout].live_cnt);
        assert_true(tables[phantom_TABLE_payout].live_cnt <= 30 && tables[phantom_TABLE_fault].live_cnt <= 30);
    }
    for (int event = phantom_EVENT_bond_locked; event <= phantom_EVENT_conflicting_da_evidence; event++)
        assert_true(applied[event] > 0 || event == phantom_EVENT_attestor_aggregate_posted);
    assert_true(chain_balance(hub, OWNER, NULL) > 0);
}

static dsdn_outcome lock_outcome(const struct phantom_enrolment *enrolment, uint64_t amount, uint64_t fee)
{
    seats_add_lock(hub, coin, enrolment, amount, fee);
    return chain_anchor(hub);
}

static void test_a_top_up_repeats_the_whole_enrolment(void **state)
{
    (void)state;
    struct phantom_row_profile p = seats_profile();
    hub = seats_hub(&p, 1, &coin);
    const struct phantom_enrolment good = seats_enrolment(hub, 1, 1);
    struct phantom_enrolment other[5] = {good, good, good, good, good};
    memcpy(other[0].attest_key, coin.owner.key, 32);
    memcpy(other[1].bond_key, coin.owner.key, 32);
    memcpy(other[2].payout_key, coin.owner.key, 32);
    other[3].address[4] = '-';
    other[4].address[4] = 0;
    for (int i = 0; i < 5; i++) {
        seats_add_lock(hub, coin, &other[i], 1, CHAIN_FEE);
        assert_int_equal(chain_try_anchor(hub), DSDN_E_SIGNATURE);
        seats_sign(&other[i], hub, 1, 1);
        assert_int_equal(lock_outcome(&other[i], 1, CHAIN_FEE), PHANTOM_REFUSE(SEAT_DIFFERS));
    }
    assert_int_equal(lock_outcome(&good, 0, CHAIN_FEE), PHANTOM_REFUSE(WRONG_AMOUNT));
    seats_add_unlock(hub, 1, SEATS_BOND + 1, OWNER);
    assert_int_equal(lock_outcome(&good, 1, CHAIN_FEE), PHANTOM_REFUSE(LEAVING));
    coin.owner.secret[31] ^= 1;
    seats_add_lock(hub, coin, &good, 1, CHAIN_FEE);
    assert_int_equal(chain_try_anchor(hub), DSDN_E_SIGNATURE);
}

static void test_only_an_immature_bond_has_a_limit_on_its_fee_and_shards(void **state)
{
    (void)state;
    struct phantom_row_profile p = seats_profile();
    p.maturity = 4;
    hub = chain_new(&p, 1);
    coin = chain_mine(hub, 1);
    struct phantom_enrolment enrolment = seats_enrolment(hub, 1, 1);
    struct phantom_tx tx = {.input_cnt = 1,
                            .inputs = {chain_input(&coin)},
                            .output_cnt = 1,
                            .outputs = {{.value = PHANTOM_COIN, .shard = 1, .lock = coin.owner.key}}};
    uint8_t prefix[PHANTOM_BOND_PREFIX_MAX], id[32];
    CHAIN_MUST(phantom_bond_begin(&tx, &enrolment, BOND, prefix, &chain_error));
    chain_add_tx(hub, &tx, &coin.owner, id);
    assert_int_equal(chain_anchor(hub), PHANTOM_REFUSE(IMMATURE));
    const uint64_t most = 2 * p.fee_per_byte * phantom_tx_len(&tx);
    assert_int_equal(lock_outcome(&enrolment, BOND, most + 1), PHANTOM_REFUSE(FEE_TOO_HIGH));
    coin = seats_add_lock(hub, coin, &enrolment, BOND, most);
    assert_int_equal(chain_anchor(hub), DSDN_OUTCOME_OK);

    /* The change is mature now, and a bond needs no output. */
    enrolment = seats_enrolment(hub, 2, 2);
    tx = (struct phantom_tx){.input_cnt = 1, .inputs = {chain_input(&coin)}};
    CHAIN_MUST(phantom_bond_begin(&tx, &enrolment, BOND, prefix, &chain_error));
    chain_add_tx(hub, &tx, &coin.owner, id);
    assert_int_equal(chain_anchor(hub), DSDN_OUTCOME_OK);
}

/* One seat is too few for a committee, so its last duty is its ticket of epoch 1, until index 40. */
static void test_a_ticket_holds_a_bond_which_then_goes_to_the_signed_lock(void **state)
{
    (void)state;
    struct phantom_row_profile p = seats_profile();
    hub = seats_hub(&p, 1, &coin);
    const struct phantom_row_seat seat = *seats_row(hub, 1);
    uint8_t text[129] = {[96] = PHANTOM_LOCK_PREDICATE, 7}, message[32], signature[64];
    memcpy(text, hub->genesis.hash, 32);
    memcpy(text + 32, seat.key, 32);
    memcpy(text + 64, seat.bond_id, 32);
    phantom_blake3_tagged("phantom/unlock/1", text, sizeof text, message);
    assert_true(phantom_schnorr_sign(chain_account(SEATS_BOND + 1).secret, message, NULL, signature));
    const struct phantom_ev_bond_unlocked e = {seat.key, seat.bond_id, seat.bond_key,
                                               text[96], text + 97,    signature};
    seats_add_heartbeat(hub, 1); /* this ticket is erased when the epoch ends */
    assert_int_equal(chain_apply(hub, PHANTOM_TYPE_bond_unlocked, &e), DSDN_OUTCOME_OK);

    struct chain_coin paid = {.index = 0};
    phantom_blake3_tagged("phantom/unbond/1", seat.bond_id, 32, paid.id);
    chain_wait(hub, 40 + 25 - 1 - now());
    assert_null(phantom_ticket(hub->s, 2, seat.key));
    assert_int_equal(seats_apply(hub, seats_conflict(hub, 1, 1, 1, 1)), DSDN_OUTCOME_OK);
    assert_null(chain_output(hub, &paid));
    assert_int_equal(chain_apply(hub, PHANTOM_TYPE_bond_unlocked, &e), PHANTOM_REFUSE(NO_SEAT));
    const struct phantom_row_output *output = chain_output(hub, &paid);
    assert_true(output && output->kind == PHANTOM_LOCK_PREDICATE && output->value == BOND / 4 * 3);

    /* Rows stay for the 60 anchors in which their payouts can be claimed. */
    for (; now() <= 100; chain_anchor(hub)) {
        assert_int_equal(phantom_ticket(hub->s, 1, seat.key) != NULL, now() < 40 + 60);
        assert_int_equal(size(PHANTOM_HUB, 1), now() < 20 + 60);
        assert_int_equal(position(0, PHANTOM_HUB, 1) == 0, now() < 20 + 60);
    }
}

static void test_a_payee_needs_a_key_and_the_smallest_output(void **state)
{
    (void)state;
    static const struct {
        uint64_t fee;
        bool has_key, paid;
    } cases[] = {{10000, true, true}, {9999, true, false}, {10000, false, false}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct phantom_row_profile p = seats_profile();
        p.judge_pct = 100, p.proposer_pct = p.bonus_pct = p.maturity = 0;
        if (!cases[i].has_key) memset(p.founder_lock, 0, 32);
        if (i) chain_free(hub);
        hub = chain_new(&p, 1);
        coin = chain_mine(hub, 1);
        add_fee(cases[i].fee);
        seats_epoch(hub, 0);
        struct seats_claims own = {0}, foreign = {0};
        phantom_claims(hub->s, NULL, p.founder_lock, seats_on_claim, &own);
        phantom_claims(hub->s, NULL, coin.owner.key, seats_on_claim, &foreign);
        assert_true(own.cnt == cases[i].paid && !foreign.cnt);
        assert_int_equal(phantom_seating(hub->s)->pot, cases[i].paid ? 0 : cases[i].fee);
        if (!cases[i].paid) continue;
        const struct phantom_ev_payout_claimed padded = {1, 0, p.founder_lock, 10000, {coin.id, 1, 32}};
        assert_int_equal(chain_apply(hub, PHANTOM_TYPE_payout_claimed, &padded), PHANTOM_REFUSE(BAD_PATH));
        for (; now() <= 9 + 60; chain_anchor(hub))
            assert_int_equal(seats_claims(hub, 0, NULL, false).cnt, now() < 9 + 60);
    }
}

static void test_a_ticket_selects_its_shard_by_its_last_bytes(void **state)
{
    (void)state;
    enum { SEATS = 8 };
    struct phantom_row_profile p = seats_profile();
    p.shards = SEATS, p.hub_seats = p.seats = 1;
    hub = seats_hub(&p, SEATS, &coin);
    const struct phantom_row_ticket *tickets[SEATS], *ascending[SEATS];
    for (uint32_t i = 0; i < SEATS; i++) tickets[i] = phantom_ticket(hub->s, 0, chain_seat(i + 1).public_key);
    for (uint32_t i = 0; i < SEATS; i++) {
        uint32_t rank = 0;
        for (uint32_t j = 0; j < SEATS; j++) rank += memcmp(tickets[j]->ticket, tickets[i]->ticket, 32) < 0;
        ascending[rank] = tickets[i];
    }
    for (uint32_t rank = 1, full = 1; rank < SEATS; rank++) {
        uint32_t shard = ascending[rank]->ticket[31] % SEATS;
        while (full >> shard & 1) shard = (shard + 1) % SEATS;
        full |= 1u << shard;
        assert_int_equal(phantom_member_find(hub->s, shard, 0, ascending[rank]->seat), 0);
    }
}

/* The aggregate of one attestor for link 1 of shard 1. */
static dsdn_outcome attest(const struct phantom_row_ticket *ticket, uint32_t place)
{
    const struct phantom_row_attested_link *link = phantom_attested_link(hub->s, 1);
    uint8_t message[32], signature[64];
    uint64_t map[2] = {0};
    uint32_t n = 1;
    while (!dsdn_equal32(chain_seat(n).public_key, ticket->seat)) n++;
    map[place / 64] = UINT64_C(1) << place % 64;
    phantom_attest_message(hub->genesis.hash, 1, 1, link->draw, link->data_root, message);
    seats_aggregate(&n, 1, message, signature);
    const struct phantom_ev_attestor_aggregate_posted e = {.shard = 1,
                                                           .sequence = 1,
                                                           .draw = link->draw,
                                                           .data_root = link->data_root,
                                                           .map_low = map[0],
                                                           .map_high = map[1],
                                                           .signature = signature};
    return seats_apply(hub, seats_encode(PHANTOM_TYPE_attestor_aggregate_posted, &e));
}

static void test_attestors_and_payees_beyond_the_64th_count_once(void **state)
{
    (void)state;
    struct phantom_row_profile p = seats_profile();
    p.shards = 2, p.hub_seats = p.seats = p.attest_links = 1;
    hub = seats_hub(&p, 68, &coin);
    uint8_t signer[33] = {0};
    memcpy(signer, phantom_member(hub->s, 1, 0, 0)->seat, 32);
    const struct phantom_ev_shard_linked link = {.state_root = coin.id,
                                                 .data_root = coin.id,
                                                 .shard = 1,
                                                 .genesis = phantom_shard(hub->s, 1)->genesis,
                                                 .sequence = 1,
                                                 .signers = {signer, 1, sizeof signer}};
    hub->unchecked = true;
    assert_int_equal(chain_apply(hub, PHANTOM_TYPE_shard_linked, &link), DSDN_OUTCOME_OK);
    hub->unchecked = false;
    for (uint32_t i = 0; i < 6; i++) {
        const struct phantom_row_ticket *attestors[PHANTOM_ATTESTORS_MAX];
        const uint32_t place = 63 + i % 3;
        assert_int_equal(phantom_attestors(hub->s, phantom_attested_link(hub->s, 1), attestors), 67);
        const struct phantom_row_ticket ticket = *attestors[place];
        assert_int_equal(attest(&ticket, place), i < 3 ? DSDN_OUTCOME_OK : PHANTOM_REFUSE(BAD_MAP));
        assert_int_equal(phantom_ticket(hub->s, 1, ticket.seat)->attestations, 1);
    }

    assert_int_equal(seats_apply(hub, seats_conflict(hub, 3, 3, 1, 2)), DSDN_OUTCOME_OK);
    const uint64_t payout = phantom_seating(hub->s)->payouts;
    assert_int_equal(seats_claims(hub, payout, NULL, true).cnt, 67);
    chain_anchor(hub);
    assert_int_equal(phantom_payout(hub->s, payout)->unclaimed, 0);
    chain_wait(hub, 70);
    assert_int_equal(hub->s->tables[phantom_TABLE_claimed].live_cnt, 0);
}

int main(int argc, char **argv)
{
    if (argc > 1) random_anchors = strtoull(argv[1], NULL, 10);
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(test_the_example_of_the_fee_split_holds_to_the_unit, teardown),
        cmocka_unit_test_teardown(test_a_bond_needs_four_keys_two_signatures_and_the_exact_amount, teardown),
        cmocka_unit_test_teardown(test_only_the_bond_key_unlocks_and_the_time_counts_from_the_last_committee,
                                  teardown),
        cmocka_unit_test_teardown(test_nothing_that_comes_out_of_an_immature_bond_is_mature, teardown),
        cmocka_unit_test_teardown(test_a_bond_matures_with_the_latest_coin_in_it, teardown),
        cmocka_unit_test_teardown(test_four_active_seats_take_over_and_absent_ones_cool_down, teardown),
        cmocka_unit_test_teardown(test_shards_open_when_full_shrink_evenly_and_do_not_hoard_seats, teardown),
        cmocka_unit_test_teardown(
            test_withholding_a_ticket_changes_the_seed_only_if_it_is_among_the_12_lowest, teardown),
        cmocka_unit_test_teardown(test_a_committee_has_one_seat_of_an_operator, teardown),
        cmocka_unit_test_teardown(test_the_full_network_is_drawn_and_the_example_of_a_slash_holds, teardown),
        cmocka_unit_test_teardown(test_the_supply_is_exact_and_the_state_bounded_in_a_random_run, teardown),
        cmocka_unit_test_teardown(test_a_top_up_repeats_the_whole_enrolment, teardown),
        cmocka_unit_test_teardown(test_only_an_immature_bond_has_a_limit_on_its_fee_and_shards, teardown),
        cmocka_unit_test_teardown(test_a_ticket_holds_a_bond_which_then_goes_to_the_signed_lock, teardown),
        cmocka_unit_test_teardown(test_a_payee_needs_a_key_and_the_smallest_output, teardown),
        cmocka_unit_test_teardown(test_a_ticket_selects_its_shard_by_its_last_bytes, teardown),
        cmocka_unit_test_teardown(test_attestors_and_payees_beyond_the_64th_count_once, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
