/* When a member commits to a batch and signs it, and what it tells the next leader
 * (sinks/committee/ballot.h). */
#include "tests/support/follow_util.h"

#include "sinks/committee/ballot.h"
#include "sinks/committee/stand.h"

enum { SLOT_MS = 600000, SEATS = 10 };
enum question { LOOK, COMMIT, SIGN };

static struct net net;
static struct fol fol;
static struct path dir, lock;
static struct dsdn_members members;
static struct dsdn_signer_file *signer;
static struct dsdn_ballot *ballot;
static struct dsdn_buffer told;
static struct dsdn_stand stand;
static struct dsdn_member_message ask;
static uint64_t start_ms, time_ms;
static int first, one, rival; /* the log has the first batch; the others compete for the next place */

static void start(void)
{
    struct dsdn_signer_report report;
    const struct dsdn_signer_options options = {
        .io = &dsdn_io_system, .path = lock.text, .genesis = net.genesis.hash, .key = &net.authority};
    need(dsdn_signer_open(&options, &signer, &report, &error));
    need(dsdn_signer_begins(signer, &error));
    ballot = dsdn_ballot_new(&(struct dsdn_ballot_options){fol.f, signer, &members, SLOT_MS});
}

static void stop(void)
{
    dsdn_ballot_free(ballot);
    dsdn_signer_close(signer);
}

static void include(int node)
{
    net_block(&net, net.now + 1);
    net_post(&net, node, false);
    fol_read(&fol, net.now);
    start_ms = net.nodes[node].header.time_ms;
}

static int begin(void **unused)
{
    (void)unused;
    net_open(&net, true, NULL);
    fol_open(&fol, &net);
    members = (struct dsdn_members){.threshold = 7, .cnt = SEATS};
    for (uint16_t i = 0; i < SEATS; i++) members.list[i].id = (uint16_t)(100 + i);
    memcpy(members.group_key, net.authority.public_key, 32);
    dir = scratch_make();
    lock = sub(&dir, "signed");
    start();
    first = net_make(&net, &(struct net_batch){.parent = GENESIS, .origin = START});
    include(first);
    one = net_make(&net, &(struct net_batch){.parent = first, .origin = net.now});
    rival = net_make(&net, &(struct net_batch){.parent = first, .origin = net.now, .pool = 1});
    return 0;
}

static int end(void **unused)
{
    (void)unused;
    stop();
    scratch_remove(&dir);
    fol_close(&fol);
    net_close(&net);
    dsdn_buffer_free(&told);
    return 0;
}

/* The leader of a view asks about a batch, at the start of its turn. */
static void propose(int node, uint32_t view)
{
    const struct net_node *batch = &net.nodes[node];
    const uint16_t leader = members.list[(batch->header.sequence + view) % SEATS].id;
    ask = (struct dsdn_member_message){.from = leader,
                                       .about = {.subject = DSDN_SUBJECT_BATCH,
                                                 .leader = leader,
                                                 .sequence = batch->header.sequence,
                                                 .view = view,
                                                 .attempt = 3},
                                       .body = {batch->bytes, batch->len}};
    dsdn_batch_message(batch->bytes, ask.about.digest);
    time_ms = start_ms + (uint64_t)view * SLOT_MS;
}

static void expect(enum question question, enum dsdn_seat_word expected, const char *reason)
{
    const struct dsdn_seat_subject subject = dsdn_ballot_subject(ballot);
    struct dsdn_member_message m = ask;
    struct dsdn_error why = DSDN_ERROR_INIT;
    enum dsdn_seat_word word;
    told.len = 0;
    if (question == SIGN) m.body = (struct dsdn_view){(const uint8_t *)"signers", 7};
    need(question == LOOK
             ? subject.look(subject.self, &m, time_ms, &told, &word, &why)
             : (question == SIGN ? subject.promise : subject.judge)(subject.self, &m, time_ms, &word, &why));
    if (word != expected || !strstr(why.message, reason))
        fail_msg("expected '%s', got %d: %s", reason, word, why.message);
}

static void agrees(enum question question)
{
    expect(question, DSDN_SEAT_YES, "");
}

static void refuses(enum question question, const char *reason)
{
    expect(question, DSDN_SEAT_NO, reason);
}

static enum dsdn_stand_state stands(void)
{
    agrees(LOOK);
    assert_true(dsdn_stand_read(&ask.about, (struct dsdn_view){told.bytes, told.len}, &stand));
    assert_int_equal(stand.height, net.now);
    return stand.state;
}

static void only_the_leader_is_heard_within_a_slot_of_its_turn(void **unused)
{
    static const int64_t offsets[] = {-SLOT_MS - 1, -SLOT_MS, 2 * SLOT_MS - 1, (int64_t)2 * SLOT_MS};
    (void)unused;
    for (enum question q = LOOK; q <= SIGN; q++) {
        for (int i = 0; i < 4; i++) {
            propose(one, 3);
            time_ms += (uint64_t)offsets[i];
            expect(q, i % 3 ? DSDN_SEAT_YES : DSDN_SEAT_NO, i % 3 ? "" : "check both clocks");
        }
        propose(one, 2);
        refuses(q, "the next leader's turn");
        propose(one, 3);
        ask.about.leader++;
        refuses(q, "check both clocks");
        ask.about.sequence++;
        expect(q, DSDN_SEAT_WAITS, "previous batch");
        propose(first, 3);
        refuses(q, "has a different batch");
    }
    include(one); /* views start again with each batch */
    propose(net_make(&net, &(struct net_batch){.parent = one, .origin = net.now}), 0);
    agrees(COMMIT);
}

static void a_member_commits_to_one_batch_in_each_view(void **unused)
{
    (void)unused;
    propose(one, 0);
    agrees(COMMIT);
    agrees(COMMIT);
    propose(rival, 0);
    refuses(COMMIT, "already proposed");
    refuses(SIGN, "did not commit");
    propose(one, 1);
    refuses(SIGN, "did not commit");
    assert_int_equal(stands(), DSDN_STAND_FREE);
    propose(rival, 1);
    agrees(COMMIT);
    agrees(SIGN);
    assert_memory_equal(dsdn_signer_find(signer, 1)->bytes, ask.body.bytes, ask.body.len);
}

static void the_batch_must_match_the_request_the_committee_and_the_clock(void **unused)
{
    uint8_t *const fields[] = {ask.about.digest, members.group_key, (uint8_t *)&members.epoch};
    (void)unused;
    propose(one, 0);
    for (int i = 0; i < 3; i++) {
        *fields[i] ^= 1;
        refuses(COMMIT, "does not match");
        *fields[i] ^= 1;
    }
    ask.body = (struct dsdn_view){net.nodes[first].bytes, net.nodes[first].len};
    dsdn_batch_message(ask.body.bytes, ask.about.digest);
    refuses(COMMIT, "does not match");
    propose(one, 0);
    time_ms = net.nodes[one].header.time_ms - 120001;
    refuses(COMMIT, "two minutes ahead");
    time_ms++;
    agrees(COMMIT);
}

static void eight_invalid_batches_end_a_turn_but_early_ones_do_not(void **unused)
{
    const int loser = net_make(&net, &(struct net_batch){.parent = GENESIS, .origin = START, .pool = 1});
    const int invalid = net_make(&net, &(struct net_batch){.parent = loser, .origin = net.now});
    const int early = net_make(&net, &(struct net_batch){.parent = first, .origin = net.now + 1});
    (void)unused;
    for (uint32_t view = 0; view < 2; view++) {
        propose(early, view);
        expect(COMMIT, DSDN_SEAT_WAITS, "");
        propose(invalid, view);
        for (uint32_t i = view; i < 8; i++) refuses(COMMIT, "");
        propose(one, view);
        expect(COMMIT, view ? DSDN_SEAT_YES : DSDN_SEAT_NO, view ? "" : "too many invalid");
    }
}

static void a_signed_batch_is_left_to_its_leader_for_six_slots(void **unused)
{
    (void)unused;
    propose(one, 1);
    agrees(COMMIT);
    agrees(SIGN);
    agrees(SIGN);
    const struct dsdn_signing session = ask.about;
    assert_true(stands() == DSDN_STAND_HOLDS && !stand.batch.len);
    propose(one, 7);
    time_ms--;
    assert_int_equal(stands(), DSDN_STAND_UNDER_WAY);
    expect(COMMIT, DSDN_SEAT_WAITS, "being published");
    for (int restarted = 0; restarted < 2; restarted++, stop(), start()) {
        propose(rival, 7);
        assert_true(stands() == DSDN_STAND_HOLDS && stand.batch.len == net.nodes[one].len);
        assert_int_equal(stand.signers.len, restarted ? 0 : 7);
        assert_int_equal(dsdn_signing_same(&stand.signed_in, &session), !restarted);
        refuses(COMMIT, "already signed");
        propose(one, 7);
        agrees(COMMIT);
    }
    members.group_key[0] ^= 1; /* a seat in another committee */
    assert_int_equal(stands(), DSDN_STAND_UNDER_WAY);
    members.group_key[0] ^= 1;
    dsdn_signer_certified(signer, 1);
    assert_int_equal(stands(), DSDN_STAND_UNDER_WAY);
}

static void a_corrected_clock_leaves_nothing_behind_but_the_lock(void **unused)
{
    (void)unused;
    propose(one, 9);
    agrees(COMMIT);
    propose(rival, 8); /* the clock is right, and the next leader was a little early */
    refuses(LOOK, "the next leader's turn");
    propose(one, 0); /* the clock is set back */
    refuses(SIGN, "did not commit");
    propose(rival, 0);
    agrees(COMMIT);

    propose(one, 9);
    agrees(COMMIT);
    agrees(SIGN);
    propose(rival, 1);
    refuses(COMMIT, "already signed");
    assert_int_equal(stands(), DSDN_STAND_UNDER_WAY);
    propose(one, 7); /* six slots after the correction, not after the signature's time */
    assert_int_equal(stands(), DSDN_STAND_HOLDS);
    agrees(COMMIT);
    agrees(SIGN);
}

/* Two seats of one coordinator share the signer lock. */
static void the_lock_has_the_last_word_until_its_batch_expires(void **unused)
{
    struct dsdn_batch batch;
    enum dsdn_signer_answer answer;
    (void)unused;
    propose(one, 0);
    agrees(COMMIT);
    need(dsdn_batch_decode(net.nodes[rival].bytes, net.nodes[rival].len, &batch, &error));
    need(dsdn_signer_hold(signer, &batch, net.now, LAG, &answer, &error));
    refuses(SIGN, "already signed");
    for (int i = 0; i <= LAG; i++) {
        assert_int_equal(stands(), DSDN_STAND_HOLDS);
        net_block(&net, net.now + 1);
        fol_read(&fol, net.now);
    }
    assert_int_equal(stands(), DSDN_STAND_FREE);
    propose(net_make(&net, &(struct net_batch){.parent = first, .origin = net.now}), 1);
    agrees(COMMIT);
    agrees(SIGN);
}

static void a_batch_that_is_truncated_or_of_a_later_sequence_or_epoch_is_refused(void **state)
{
    (void)state;
    propose(one, 0);
    ask.body.len = DSDN_HEADER_LEN - 1;
    refuses(COMMIT, "");
    ask.about.leader--;
    refuses(COMMIT, "check both clocks");
    for (unsigned epoch = 0; epoch < 2; epoch++) {
        struct dsdn_header header = net.nodes[one].header;
        header.sequence += !epoch;
        header.committee_epoch += epoch;
        dsdn_header_encode(&header, net.nodes[one].bytes);
        propose(one, 0);
        refuses(COMMIT, "does not match");
    }
}

static void the_signers_of_an_expired_batch_do_not_vouch_for_its_replacement(void **state)
{
    (void)state;
    struct dsdn_batch batch;
    enum dsdn_signer_answer answer;
    propose(one, 0);
    agrees(COMMIT);
    agrees(SIGN);
    net_block(&net, net.now + LAG + 1);
    fol_read(&fol, net.now);
    const int other = net_make(&net, &(struct net_batch){.parent = first, .origin = net.now});
    need(dsdn_batch_decode(net.nodes[other].bytes, net.nodes[other].len, &batch, &error));
    need(dsdn_signer_hold(signer, &batch, net.now, LAG, &answer, &error));
    assert_true(stands() == DSDN_STAND_HOLDS && stand.batch.len && !stand.signers.len);
    assert_false(dsdn_stand_read(&ask.about, (struct dsdn_view){told.bytes, DSDN_STAND_LEN + 1}, &stand));
    ask.about.sequence--;
    assert_false(dsdn_stand_read(&ask.about, (struct dsdn_view){told.bytes, told.len}, &stand));
}

static void a_new_lock_does_not_delay_the_first_batch(void **state)
{
    (void)state;
    struct dsdn_signer_report report;
    stop();
    fol_close(&fol);
    fol_open(&fol, &net);
    lock = sub(&dir, "new");
    const struct dsdn_signer_options options = {
        .io = &dsdn_io_system, .path = lock.text, .genesis = net.genesis.hash, .key = &net.authority};
    need(dsdn_signer_open(&options, &signer, &report, &error));
    ballot = dsdn_ballot_new(&(struct dsdn_ballot_options){fol.f, signer, &members, SLOT_MS});
    start_ms = 0;
    propose(first, 0);
    assert_true(dsdn_signer_fresh(signer));
    agrees(LOOK);
    assert_false(dsdn_signer_fresh(signer));
    assert_true(dsdn_load64(told.bytes) <= START); /* it has read no block */
}

static void a_new_batch_in_the_log_clears_commitments_and_the_count_of_bad_batches(void **state)
{
    (void)state;
    const int loser = net_make(&net, &(struct net_batch){.parent = GENESIS, .origin = START, .pool = 1});
    propose(net_make(&net, &(struct net_batch){.parent = loser, .origin = net.now}), 0);
    for (int i = 0; i < 7; i++) refuses(COMMIT, "");
    propose(one, 0);
    agrees(COMMIT);
    agrees(SIGN);
    include(one);
    propose(net_make(&net, &(struct net_batch){.parent = rival, .origin = net.now}), 0);
    refuses(COMMIT, "");
    propose(net_make(&net, &(struct net_batch){.parent = one, .origin = net.now}), 0);
    agrees(COMMIT);

    /* The other seat of this coordinator signs it, so the earlier signature is no reason to wait. */
    struct dsdn_batch batch;
    enum dsdn_signer_answer answer;
    need(dsdn_batch_decode(ask.body.bytes, ask.body.len, &batch, &error));
    need(dsdn_signer_hold(signer, &batch, net.now, LAG, &answer, &error));
    assert_int_equal(stands(), DSDN_STAND_HOLDS);
}

static void a_stand_and_a_message_have_the_documented_layout(void **state)
{
    (void)state;
    struct dsdn_member_message
        m = {.kind = DSDN_MEMBER_STANDS,
             .from = 0x0300,
             .genesis[31] = 4,
             .about = {1, 0x0500, UINT64_C(6) << 56, UINT64_C(7) << 56, 8 << 24, 9 << 24, {[31] = 10}}},
        back;
    const uint8_t body[65] = {[7] = 11, 2, [47] = 10, [51] = 8, [55] = 9, [57] = 5, [60] = 1, [64] = 's'};
    uint8_t expected[DSDN_MEMBER_HEAD_LEN] = {
        'D', 'S', 'D', 'M',      1,        2,        1,        0,        0,
        3,   0,   5,   [43] = 4, [51] = 6, [59] = 7, [63] = 8, [67] = 9, [99] = 10};
    uint8_t head[DSDN_MEMBER_HEAD_LEN], digest[32];
    m.body = (struct dsdn_view){body, sizeof body};
    assert_true(dsdn_stand_read(&(struct dsdn_signing){1, 0, m.about.epoch, m.about.sequence, .view = 0},
                                m.body, &stand));
    assert_true(stand.height == UINT64_C(11) << 56 && dsdn_signing_same(&stand.signed_in, &m.about));
    need(dsdn_stand_write(&stand, &told, &error));
    assert_int_equal(told.len, sizeof body);
    assert_memory_equal(told.bytes, body, sizeof body);

    dsdn_sha256(body, sizeof body, expected + 100);
    dsdn_tagged("dsdn/member/1", expected, 132, digest);
    dsdn_sign(&net.authority, digest, expected + 132);
    memset(head, 0xFF, sizeof head);
    dsdn_member_write(&m, &net.authority, head);
    assert_memory_equal(head, expected, sizeof head);
    need(dsdn_member_read(head, sizeof head, &back, &error));
    assert_true(back.from == m.from && dsdn_signing_same(&back.about, &m.about) &&
                dsdn_equal32(back.genesis, m.genesis));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(only_the_leader_is_heard_within_a_slot_of_its_turn),
        TEST(a_member_commits_to_one_batch_in_each_view),
        TEST(the_batch_must_match_the_request_the_committee_and_the_clock),
        TEST(eight_invalid_batches_end_a_turn_but_early_ones_do_not),
        TEST(a_signed_batch_is_left_to_its_leader_for_six_slots),
        TEST(a_corrected_clock_leaves_nothing_behind_but_the_lock),
        TEST(the_lock_has_the_last_word_until_its_batch_expires),
        TEST(a_batch_that_is_truncated_or_of_a_later_sequence_or_epoch_is_refused),
        TEST(the_signers_of_an_expired_batch_do_not_vouch_for_its_replacement),
        TEST(a_new_lock_does_not_delay_the_first_batch),
        TEST(a_new_batch_in_the_log_clears_commitments_and_the_count_of_bad_batches),
        TEST(a_stand_and_a_message_have_the_documented_layout),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
