/* Beacons, message by message (docs/formats/peers.md), and the gates for transactions
 * (docs/reference/peers.md). */
#include "adapters/p2p/gate.h"
#include "log/hash.h"
#include "tests/support/peer_wire.h"

enum { COORDINATOR, VALIDATOR, SIGNERS = 181 /* all but the first are validators */, WORK_BITS = 4 };

static const uint8_t genesis[32] = {1}, head_hash[32] = {2, [31] = 3};
static struct beacons *beacons;
static struct gate gate;
static struct dsdn_sign_key keys[SIGNERS];
static uint8_t signer_cnt, head_variant;
static int second_coordinator; /* 0: none */
static enum peer_role own_role;

static enum peer_role role_of(int signer)
{
    return signer == COORDINATOR || signer == second_coordinator ? ROLE_COORDINATOR : ROLE_VALIDATOR;
}

static bool read_head(void *self, struct beacon_head *out)
{
    (void)self;
    *out = (struct beacon_head){.genesis = {1}, .hash = {signer_cnt, head_variant, [31] = 3}, .sequence = 77};
    return true;
}

static uint32_t read_signers(void *self, struct beacon_signer *out)
{
    (void)self;
    for (int i = 0; i < signer_cnt; i++) {
        out[i].role = role_of(i);
        memcpy(out[i].key, keys[i].public_key, 32);
    }
    return signer_cnt;
}

static const struct dsdn_sign_key *own_key(void *self, enum peer_role role)
{
    (void)self;
    return role == own_role ? &keys[role == ROLE_VALIDATOR] : NULL;
}

static int set_up(void **state)
{
    (void)state;
    for (uint8_t i = 0; i < 7; i++) dsdn_sign_key_from_seed(&keys[i], (const uint8_t[32]){i});
    signer_cnt = 2;
    second_coordinator = head_variant = 0;
    own_role = ROLE_NONE;
    wire_open(NULL);
    if (beacons_new(wire.swarm,
                    &(struct beacon_log){.head = read_head, .signers = read_signers, .key = own_key},
                    &beacons, NULL))
        return 1;
    gate_open(&gate, wire.swarm, beacons, &(struct gate_options){.work_bits = WORK_BITS});
    wire_tick();
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    gate_close(&gate);
    beacons_free(beacons);
    wire_close();
    return 0;
}

/* A message with one beacon, whose time is ahead_ms from now. */
static struct dsdn_view beacon(int signer, int64_t ahead_ms, uint16_t age_s)
{
    uint8_t digest[32], signature[64];
    size_t len = role_of(signer) == ROLE_COORDINATOR ? 65 : 25;
    const struct dsdn_view fields =
        BODY(BYTES(genesis, 32), U8(role_of(signer)), BYTES(keys[signer].public_key, 16),
             U64(swarm_time(wire.swarm) + (uint64_t)ahead_ms), U64(77), BYTES(head_hash, 32));
    dsdn_tagged("dsdn/beacon/1", fields.bytes, 32 + len, digest);
    dsdn_sign(&keys[signer], digest, signature);
    return BODY(U8(0), U16(age_s), BYTES(fields.bytes + 32, len), BYTES(signature, 64));
}

static struct beacon_status status(void)
{
    struct beacon_status s;
    beacons_status(beacons, &s);
    return s;
}

/* ---- beacons ---- */

static void only_new_beacons_are_passed_on(void **state)
{
    static const int cases[][3] = {
        /* signer, time, new */
        {COORDINATOR, -660001, false}, {COORDINATOR, -660000, true}, {COORDINATOR, -655001, false},
        {COORDINATOR, -655000, true},  {COORDINATOR, 600001, false}, {COORDINATOR, 600000, true},
        {VALIDATOR, -675001, false},   {VALIDATOR, -675000, true},   {VALIDATOR, -660001, false},
        {VALIDATOR, -660000, true},    {VALIDATOR + 1, 0, false}};
    struct far *from = far_dialled(), *mesh = far_dialled(), *other = far_dialled();
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++) {
        const struct dsdn_view message = beacon(cases[i][0], cases[i][1], 3);
        far_tell(from, KIND_BEACONS, message);
        if (has_body(far_next(mesh, KIND_BEACONS), message) != cases[i][2]) fail_msg("case %zu", i);
    }
    assert_true(far_is_up(from) && !far_next(from, KIND_BEACONS) && !far_next(other, KIND_BEACONS));
    assert_true(status().sequence == 77 && status().coordinator_age_ms == 3000);
}

static void a_beacon_counts_for_its_lifetime(void **state)
{
    uint8_t newest[BEACON_SIGNED_LEN];
    struct far *far = far_dialled();
    (void)state;
    far_tell(far, KIND_BEACONS, beacon(COORDINATOR, 0, 0));
    far_tell(far, KIND_BEACONS, beacon(VALIDATOR, 0, 0));
    static const uint64_t ages_ms[] = {0, 9999, 10000, 60000, 60001, 75000, 75001, 600000, 600001};
    for (size_t i = 1; i < COUNT(ages_ms); i++) {
        wire_pass(ages_ms[i] - ages_ms[i - 1]);
        assert_int_equal(status().quorum_known, ages_ms[i] >= 10000);
        assert_int_equal(beacons_newest(beacons, newest), ages_ms[i] <= 60000);
        assert_int_equal(far_next(far_dialled(), KIND_BEACONS) != NULL, ages_ms[i] <= 60000);
        assert_int_equal(status().quorum_heard, ages_ms[i] <= 75000);
        assert_int_equal(beacons_is_recent_head(beacons, head_hash), ages_ms[i] <= 600000);
    }
}

static void a_copy_corrects_the_age_as_far_as_the_first_arrival(void **state)
{
    static const uint16_t cases[][3] = {/* stated, believed, passed on */ {20, 13, false},
                                        {12, 12, false},
                                        {11, 11, true},
                                        {10, 10, false},
                                        {0, 4, true}};
    struct far *from = far_dialled(), *mesh = far_dialled();
    (void)state;
    far_tell(mesh, KIND_BEACONS, beacon(COORDINATOR, 0, 9));
    wire_pass(4000);
    for (size_t i = 0; i < COUNT(cases); i++) {
        far_tell(from, KIND_BEACONS, beacon(COORDINATOR, -4000, cases[i][0]));
        assert_int_equal(status().coordinator_age_ms, 1000 * cases[i][1]);
        assert_int_equal(far_count(mesh, KIND_BEACONS), cases[i][2]);
    }
}

static void each_role_signs_at_its_period(void **state)
{
    static const int cases[][3] = {
        /* signer, signers, period */ {COORDINATOR, 2, 10000}, {VALIDATOR, 2, 30000}, {VALIDATOR, 7, 45000}};
    struct far *far = far_dialled();
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++) {
        signer_cnt = (uint8_t)cases[i][1];
        own_role = ROLE_NONE;
        wire_pass(60000);
        own_role = role_of(cases[i][0]);
        for (int k = 0; k < 2; k++) {
            wire_pass(250);
            assert_body(far_next(far, KIND_BEACONS), beacon(cases[i][0], 0, 0));
            wire_pass((uint64_t)cases[i][2] - 250);
        }
    }
}

static void an_overdue_beacon_is_sought_on_all_links(void **state)
{
    struct far *first = far_dialled(), *second = far_dialled();
    (void)state;
    far_tell(first, KIND_BEACONS, beacon(COORDINATOR, 0, 0));
    assert_body(far_next(second, KIND_FOLLOW), BODY(U8(2)));
    struct far *helpful = far_dialled(), *other = far_dialled();
    wire_pass(14750);
    assert_null(far_next(helpful, KIND_FOLLOW));
    wire_pass(250);
    assert_body(far_next(helpful, KIND_FOLLOW), BODY(U8(1)));
    assert_body(far_next(other, KIND_FOLLOW), BODY(U8(1)));
    far_tell(helpful, KIND_BEACONS, beacon(COORDINATOR, 0, 0));
    far_tell(other, KIND_BEACONS, beacon(COORDINATOR, 0, 0));
    assert_body(far_next(helpful, KIND_FOLLOW), BODY(U8(2)));
    assert_body(far_next(other, KIND_FOLLOW), BODY(U8(0)));
    assert_body(far_next(second, KIND_FOLLOW), BODY(U8(0)));
    const struct far *ranked[] = {second, first, other, helpful};
    for (size_t i = 1; i < COUNT(ranked); i++)
        assert_true(beacons_rank(beacons, ranked[i - 1]->peer) < beacons_rank(beacons, ranked[i]->peer));
}

static void a_follower_gets_what_it_asks_for(void **state)
{
    struct far *from = far_dialled();
    (void)state;
    far_dialled();
    struct far *far = far_stranger();
    far_tell(far, KIND_FOLLOW, BODY(U8(1), FILL(0, 15)));
    far_tell(from, KIND_BEACONS, beacon(VALIDATOR, 0, 0));
    far_tell(from, KIND_BEACONS, beacon(COORDINATOR, 0, 0));
    assert_body(far_next(far, KIND_BEACONS), beacon(COORDINATOR, 0, 0));
    for (int i = 0; i < 5; i++) far_tell(far, KIND_FOLLOW, BODY(U8(2)));
    assert_int_equal(far_count(far, KIND_BEACONS), 4);
    for (int links = 4; links <= 6; links++) {
        far = far_stranger();
        assert_int_equal(far_count(far, KIND_BEACONS), 1);
        far_tell(far, KIND_FOLLOW, BODY(U8(2)));
        const struct sent *all = far_next(far, KIND_BEACONS);
        assert_true(all && all->body.len == 1 + 131 + 91 && all->body.bytes[0] == (links > 5));
    }
}

static void malformed_messages_end_the_link(void **state)
{
    static const uint8_t cases[][2] = {/* role, length */ {2, 0}, {2, 91}, {3, 131}, {1, 92}, {2, 93}};
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++) {
        struct far *far = far_stranger();
        far_tell(far, KIND_BEACONS, BODY(FILL(cases[i][0], cases[i][1])));
        assert_int_equal(far_bye(far), BYE_MALFORMED);
    }
}

/* ---- gates ---- */

struct admission {
    uint32_t after_ms, id, len;
    enum gate_refusal expected; /* for BAD_SIGNATURE, another key signs */
};

static void assert_admissions(bool established, const struct admission *cases, size_t cnt)
{
    for (size_t i = 0; i < cnt; i++) {
        uint8_t signature[64];
        struct gate_transaction t = {.bundle = {.author = keys[0].public_key, .signature = signature},
                                     .facts.established = established,
                                     .id = {(uint8_t)cases[i].id},
                                     .len = cases[i].len};
        struct work_proof work = {.nonce = 0};
        memcpy(work.head, head_hash, 32);
        assert_true(work_search(t.id, &work, WORK_BITS, 1024));
        dsdn_sign(&keys[cases[i].expected == REFUSAL_BAD_SIGNATURE], t.id, signature);
        wire_pass(cases[i].after_ms);
        if (gate_admit(&gate, &t, &work) != cases[i].expected) fail_msg("case %zu", i);
    }
}

static void an_author_has_128_kib_a_second_and_as_much_for_repeats(void **state)
{
    static const struct admission cases[] = {
        {0, 1, 4 << 20, REFUSAL_BAD_SIGNATURE}, {0, 1, 4 << 20, REFUSAL_NONE},
        {0, 2, 4 << 20, REFUSAL_NONE},          {0, 1, 4 << 20, REFUSAL_NONE},
        {0, 1, 4 << 20, REFUSAL_NONE},          {0, 1, 200, REFUSAL_AUTHOR_RATE},
        {62, 3, 200, REFUSAL_AUTHOR_RATE},      {1, 3, 200, REFUSAL_NONE}};
    (void)state;
    assert_admissions(true, cases, COUNT(cases));
}

static void strangers_share_16_kib_a_minute_and_a_proof_passes_eight_times(void **state)
{
    static const struct admission cases[] = {{0, 1, 65537, REFUSAL_STRANGER_SIZE},
                                             {0, 1, 65536, REFUSAL_BAD_SIGNATURE},
                                             {0, 1, 65536, REFUSAL_NONE},
                                             {0, 1, 65536, REFUSAL_NONE},
                                             {209999, 2, 8192, REFUSAL_STRANGERS_RATE},
                                             {1, 2, 8192, REFUSAL_NONE}};
    (void)state;
    far_tell(far_dialled(), KIND_BEACONS, beacon(COORDINATOR, 0, 0));
    assert_admissions(false, cases, COUNT(cases));
    for (int pass = 2; pass <= 9; pass++)
        assert_admissions(false,
                          &(struct admission){
                              .id = 2, .len = 8192, .expected = pass <= 8 ? REFUSAL_NONE : REFUSAL_WORK_USED},
                          1);
}

static void new_signers_keep_the_beacons_and_renew_the_requests(void **state)
{
    struct far *far = far_dialled();
    (void)state;
    far_tell(far, KIND_BEACONS, beacon(COORDINATOR, 0, 0));
    far_tell(far, KIND_BEACONS, beacon(VALIDATOR, 0, 0));
    wire_pass(10000);
    assert_true(far_count(far, KIND_FOLLOW) == 1 && status().quorum_known);
    signer_cnt++;
    wire_pass(250);
    assert_body(far_next(far, KIND_FOLLOW), BODY(U8(2)));
    assert_true(status().coordinator_age_ms == 10250 && status().quorum_heard == 1);
    assert_true(status().quorum_size == 2 && !status().quorum_known);
    far_hang_up(far);
    wire_pass(10000);
    assert_false(status().quorum_known);
}

static void a_signer_outdoes_a_beacon_of_its_earlier_run(void **state)
{
    struct far *far = far_dialled();
    (void)state;
    far_tell(far, KIND_BEACONS, beacon(COORDINATOR, 595250, 0));
    own_role = ROLE_COORDINATOR;
    wire_pass(250);
    assert_body(far_next(far, KIND_BEACONS), beacon(COORDINATOR, 600000, 0));
}

static void a_follower_of_coordinators_gets_no_other_beacon(void **state)
{
    struct far *from = far_dialled();
    (void)state;
    far_dialled();
    struct far *far = far_stranger();
    far_tell(far, KIND_FOLLOW, BODY(U8(1)));
    const struct dsdn_view wanted = beacon(COORDINATOR, 0, 0), other = beacon(VALIDATOR, 0, 0);
    far_tell(from, KIND_BEACONS, BODY(VIEW(wanted), BYTES(other.bytes + 1, other.len - 1)));
    assert_body(far_next(far, KIND_BEACONS), wanted);
    far_tell(far, KIND_FOLLOW, BODY(U8(1)));
    assert_body(far_next(far, KIND_BEACONS), wanted);
    (void)far_ask(far, KIND_FOLLOW, BODY(U8(1)));
    assert_int_equal(far_bye(far), BYE_MALFORMED);
}

static void change_state(void)
{
    head_variant++;
    wire_pass(10000);
}

static void a_change_of_a_role_a_key_or_the_count_is_noticed(void **state)
{
    (void)state;
    second_coordinator = 1;
    change_state();
    assert_true(beacons_is_coordinator(beacons, keys[1].public_key));
    keys[1] = keys[2];
    change_state();
    assert_true(beacons_is_coordinator(beacons, keys[1].public_key));
    signer_cnt = 1;
    change_state();
    assert_false(beacons_is_coordinator(beacons, keys[1].public_key));
}

static void the_youngest_beacon_of_a_committee_counts(void **state)
{
    (void)state;
    static const uint16_t cases[][3] = {
        /* signer, age, youngest */ {0, 5, 5000}, {1, 9, 5000}, {1, 6, 5000}, {1, 4, 4000}};
    struct far *far = far_dialled();
    second_coordinator = 1;
    change_state();
    for (size_t i = 0; i < COUNT(cases); i++) {
        far_tell(far, KIND_BEACONS, beacon(cases[i][0], 0, cases[i][1]));
        assert_int_equal(status().coordinator_age_ms, cases[i][2]);
    }
}

static void a_member_that_signs_early_does_not_silence_another(void **state)
{
    (void)state;
    struct far *far = far_dialled();
    second_coordinator = 1;
    change_state();
    own_role = ROLE_COORDINATOR;
    wire_pass(1000);
    far_count(far, KIND_BEACONS);
    for (int i = 1; i <= 6; i++) {
        wire_pass(BEACON_MS / 2);
        assert_int_equal(far_count(far, KIND_BEACONS), i == 6);
        far_tell(far, KIND_BEACONS, beacon(1, 0, 0));
    }
}

static void a_correction_of_an_expired_beacon_is_not_passed_on(void **state)
{
    (void)state;
    struct far *from = far_dialled(), *mesh = far_dialled();
    far_tell(from, KIND_BEACONS, beacon(COORDINATOR, 0, 900));
    far_count(mesh, KIND_BEACONS);
    far_tell(from, KIND_BEACONS, beacon(COORDINATOR, 0, 800));
    assert_null(far_next(mesh, KIND_BEACONS));
}

static void the_beacons_of_a_large_quorum_take_two_messages(void **state)
{
    struct far *far = far_dialled();
    (void)state;
    for (uint8_t i = 0; i < SIGNERS; i++) dsdn_sign_key_from_seed(&keys[i], (const uint8_t[32]){i});
    signer_cnt = SIGNERS;
    change_state();
    for (int i = 0; i < SIGNERS; i++) far_tell(far, KIND_BEACONS, beacon(i, 0, 0));
    far_tell(far, KIND_FOLLOW, BODY(U8(2)));
    const struct sent *first = far_next(far, KIND_BEACONS), *second = far_next(far, KIND_BEACONS);
    assert_true(first && second && first->body.len + second->body.len == 2 + 131 + 180 * 91);
}

static void a_signer_does_not_run_more_than_10_minutes_ahead(void **state)
{
    struct far *far = far_dialled();
    (void)state;
    far_tell(far, KIND_BEACONS, beacon(COORDINATOR, 595251, 0));
    own_role = ROLE_COORDINATOR;
    wire_pass(250);
    assert_body(far_next(far, KIND_BEACONS), beacon(COORDINATOR, 0, 0));
}

static void a_member_waits_for_one_that_has_been_silent_for_longer(void **state)
{
    struct far *far = far_dialled();
    (void)state;
    second_coordinator = 1;
    change_state();
    own_role = ROLE_COORDINATOR;
    wire_pass(250);
    far_tell(far, KIND_BEACONS, beacon(1, 0, 0));
    far_count(far, KIND_BEACONS);
    for (uint64_t wait_ms = 10000; wait_ms <= 10500; wait_ms += 500) {
        wire_pass(wait_ms - 250);
        assert_null(far_next(far, KIND_BEACONS));
        wire_pass(250);
        assert_non_null(far_next(far, KIND_BEACONS));
    }
}

static void an_overdue_beacon_earns_no_place_in_the_mesh(void **state)
{
    (void)state;
    far_dialled();
    far_dialled();
    struct far *far = far_dialled();
    far_count(far, KIND_FOLLOW);
    for (uint16_t age_s = 15; age_s >= 14; age_s--) {
        far_tell(far, KIND_BEACONS, beacon(COORDINATOR, 0, age_s));
        assert_int_equal(has_body(far_next(far, KIND_FOLLOW), BODY(U8(2))), age_s == 14);
    }
    far = far_dialled();
    signer_cnt++;
    wire_pass(250);
    assert_null(far_next(far, KIND_FOLLOW));
}

static void the_mesh_prefers_listening_peers_and_then_dialled_ones(void **state)
{
    struct far *fars[5] = {far_dialled(), far_dialled(), far_dialled(), far_stranger(), far_new(NULL)};
    (void)state;
    fars[4]->hello.port = 0;
    far_dial(fars[4]);
    for (int i = 1; i < 4; i++) {
        far_count(fars[i + 1], KIND_FOLLOW);
        far_hang_up(fars[i]);
        wire_pass(250);
        assert_body(far_next(fars[i + 1], KIND_FOLLOW), BODY(U8(2)));
    }
}

static void a_coordinator_that_becomes_a_validator_is_noticed(void **state)
{
    (void)state;
    for (second_coordinator = 1; second_coordinator >= 0; second_coordinator--) {
        change_state();
        assert_int_equal(beacons_coordinator_count(beacons), 1 + second_coordinator);
    }
}

static void work_hashes_the_transaction_the_head_and_the_nonce(void **state)
{
    const uint8_t id[32] = {4, [31] = 5};
    uint8_t inner[32], hash[32];
    struct work_proof work = {.head = {6, [31] = 7}};
    (void)state;
    dsdn_tagged("dsdn/work/1", BODY(BYTES(id, 32), BYTES(work.head, 32)).bytes, 64, inner);
    for (int i = 0; i < 2000; i++, work.nonce += UINT64_C(0x100000001)) {
        dsdn_sha256(BODY(BYTES(inner, 32), U64(work.nonce)).bytes, 40, hash);
        for (uint32_t bits = 7; bits <= 9; bits++)
            assert_int_equal(work_is_valid(id, &work, bits), (hash[0] << 8 | hash[1]) < 1 << (16 - bits));
    }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {TEST(only_new_beacons_are_passed_on),
                                       TEST(a_beacon_counts_for_its_lifetime),
                                       TEST(a_copy_corrects_the_age_as_far_as_the_first_arrival),
                                       TEST(each_role_signs_at_its_period),
                                       TEST(an_overdue_beacon_is_sought_on_all_links),
                                       TEST(a_follower_gets_what_it_asks_for),
                                       TEST(malformed_messages_end_the_link),
                                       TEST(an_author_has_128_kib_a_second_and_as_much_for_repeats),
                                       TEST(strangers_share_16_kib_a_minute_and_a_proof_passes_eight_times),
                                       TEST(new_signers_keep_the_beacons_and_renew_the_requests),
                                       TEST(a_signer_outdoes_a_beacon_of_its_earlier_run),
                                       TEST(a_follower_of_coordinators_gets_no_other_beacon),
                                       TEST(a_change_of_a_role_a_key_or_the_count_is_noticed),
                                       TEST(the_youngest_beacon_of_a_committee_counts),
                                       TEST(a_member_that_signs_early_does_not_silence_another),
                                       TEST(a_correction_of_an_expired_beacon_is_not_passed_on),
                                       TEST(the_beacons_of_a_large_quorum_take_two_messages),
                                       TEST(a_signer_does_not_run_more_than_10_minutes_ahead),
                                       TEST(a_member_waits_for_one_that_has_been_silent_for_longer),
                                       TEST(an_overdue_beacon_earns_no_place_in_the_mesh),
                                       TEST(the_mesh_prefers_listening_peers_and_then_dialled_ones),
                                       TEST(a_coordinator_that_becomes_a_validator_is_noticed),
                                       TEST(work_hashes_the_transaction_the_head_and_the_nonce)};
    return dsdn_sign_self_test(NULL) ? 2 : cmocka_run_group_tests(tests, NULL, NULL);
}
