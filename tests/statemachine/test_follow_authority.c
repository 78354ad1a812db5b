/* The follower where the right to publish changes: takeovers, hand-offs, quorum sets. */
#include "tests/support/follow_one.h"
#include "statemachine/follow/follow_internal.h"

static void test_takeover(void **state)
{
    (void)state;
    begin(NULL);
    fol.options.checkpoint_every = 1000;
    fol_restart(&fol);
    int tip = chain_of(GENESIS, 101, 103);
    net_block(&net, 104);
    net_direct(&net, 2, 109, 1);
    net_block(&net, 120);
    int taken =
        net_make(&net, &(struct net_batch){.parent = tip, .origin = 110, .takeover = net.next.public_key});
    net_post(&net, taken, true);
    struct dsdn_sign_key old = net.authority;
    net.authority = net.next;
    tip = chain_of(taken, 121, 123); /* takes the direct bundle that the takeover could not */
    assert_int_equal(net.nodes[taken].header.cursor.height, 102);
    fol_read(&fol, 123);
    fol_is_at(&fol, tip);
    int late = net_make(
        &net, &(struct net_batch){.parent = tip, .origin = 123, .by = &old, .epoch = 0, .invalid = true});
    net_block(&net, 124);
    net_post(&net, late, false);
    fol_read(&fol, 124);
    fol_is_at(&fol, tip);

    /* The log holds the certificate: a restart can trust it, or verify it again. */
    tip = chain_of(tip, 125, 140);
    fol_read(&fol, 140);
    assert_true(status_now().settled > 4);
    fol_is_at(&fol, tip);
    fol_restart(&fol);
    assert_int_equal(fol.report.checkpoint, 0);
    assert_true(fol.report.replayed > 4);
    fol_read(&fol, 140);
    fol_is_at(&fol, tip);
    fol_stop(&fol);
    fol.options.recheck = true;
    assert_int_equal(dsdn_follow_open(&fol.options, &fol.f, &fol.report, &error), 0);
    assert_true(fol.report.replayed > 4);
    end();
}

/* A committee of the next key is formed at height 103; the batch with which its hand-off begins is made, and not posted yet. */
static int hand_off(int tip, uint64_t start)
{
    uint8_t member[98] = {1};
    member[96] = 1;
    struct dsdn_ev_committee_formed formed = {.epoch = 1,
                                              .members = {member, 1, sizeof member},
                                              .threshold = 1,
                                              .group_public = net.next.public_key,
                                              .duration_s = 60,
                                              .method = 1,
                                              .seed = member};
    struct dsdn_ev_committee_handoff_started started = {
        .to_epoch = 1, .start = start, .end = start + 1000};
    tip = net_make(
        &net, &(struct net_batch){
                  .parent = tip, .origin = 102, .event = dsdn_EVENT_committee_formed, .fields = &formed});
    net_block(&net, 103);
    net_post(&net, tip, false);
    return net_make(&net, &(struct net_batch){.parent = tip,
                                              .origin = 103,
                                              .event = dsdn_EVENT_committee_handoff_started,
                                              .fields = &started});
}

static void test_hand_off(void **state)
{
    (void)state;
    begin((const struct net_parameter[]){{"handoff_ms", 1000}, {NULL, 0}});
    int tip = hand_off(chain_of(GENESIS, 101, 102), 105 * BLOCK_MS);
    net_block(&net, 104);
    net_post(&net, tip, false);
    /* The window passes and nobody of the new group appears: the old key goes on. */
    tip = chain_of(tip, 106, 112);
    fol_read(&fol, 112);
    fol_is_at(&fol, tip);
    int epoch = net_make(&net, &(struct net_batch){.parent = tip, .origin = 111, .by = &net.next, .epoch = 2, .invalid = true});
    struct dsdn_place place = {.source = DSDN_FOLLOW_QUORUM};
    enum dsdn_verdict verdict;
    need(dsdn_follow_blob(fol.f, &place, net.nodes[epoch].bytes, net.nodes[epoch].len, &verdict, &error));
    assert_int_equal(verdict, DSDN_BLOB_UNKNOWN_PUBLISHER); /* the right key, of another epoch */
    int early = tip;
    tip = chain_of(tip, 113, 114);

    /* It appears after all, as a race from two batches before: the primary decides for the first. */
    int race = net_make(
        &net, &(struct net_batch){.parent = early, .origin = 114, .by = &net.next, .epoch = 1, .pool = 3});
    net_block(&net, 115);
    net_post(&net, race, false);
    fol_read(&fol, 115);
    fol_is_at(&fol, tip);
    assert_int_equal(fol.seen[DSDN_FOLLOW_EVIDENCE], 0); /* siblings of two epochs are no evidence */

    /* Certified it wins, and ends the right of the old key. */
    net_block(&net, 116);
    net_post(&net, race, true);
    fol_read(&fol, 116);
    fol_is_at(&fol, race);
    assert_int_equal(fol.seen[DSDN_FOLLOW_ROLLED_BACK], 1);
    int after = net_make(
        &net,
        &(struct net_batch){
            .parent = race, .origin = 116, .pool = 4, .by = &net.authority, .epoch = 0, .invalid = true});
    net_block(&net, 117);
    net_post(&net, after, false);
    tip = net_make(
        &net, &(struct net_batch){.parent = race, .origin = 117, .by = &net.next, .epoch = 1, .pool = 5});
    net_block(&net, 118);
    net_post(&net, tip, false);
    fol_read(&fol, 130);
    fol_is_at(&fol, tip);
    fol_restart(&fol);
    fol_read(&fol, 130);
    fol_is_at(&fol, tip);
    end();
}

/* ---- quorum sets ---- */

static void post_certified(int node, uint32_t set)
{
    uint8_t bytes[8192] = "DSDC";
    size_t len = 4 + net_certificate(&net, node, set, set ? 1 : 5, bytes + 4);
    assert_true(len + net.nodes[node].len <= sizeof bytes);
    memcpy(bytes + len, net.nodes[node].bytes, net.nodes[node].len);
    net_blob(&net, bytes, len + net.nodes[node].len);
}

/* Its first batch stands in front of the one that makes its key known, at one height: that height is read again. */
static void test_hand_off_at_one_height(void **state)
{
    (void)state;
    begin((const struct net_parameter[]){{"handoff_ms", 1000}, {NULL, 0}});
    int started = hand_off(chain_of(GENESIS, 101, 102), 104 * BLOCK_MS);
    int first = net_make(&net, &(struct net_batch){
                                   .parent = started, .origin = 103, .by = &net.next, .epoch = 1, .time_ms = 104 * BLOCK_MS});
    net_block(&net, 104);
    net_post(&net, first, false);
    net_post(&net, started, false);
    fol_read(&fol, 104);
    fol_is_at(&fol, first);
    end();
}

/* A certificate is checked against the set in the state after prev: not the newest, and not that of a branch
 * that lost. */
static void test_sets_change(void **state)
{
    (void)state;
    begin(NULL);
    int root = chain_of(GENESIS, 101, 103);
    int declared = net_make(&net, &(struct net_batch){.parent = root, .origin = 103, .fill = net_declare_set});
    int rival = net_make(&net, &(struct net_batch){.parent = root, .origin = 103, .pool = 6});
    net_block(&net, 104);
    net_post(&net, declared, false);
    int tip = chain_of(declared, 105, 106);
    int other = net_make(&net, &(struct net_batch){.parent = declared, .origin = 104, .pool = 5});
    fol_read(&fol, 106);
    fol_is_at(&fol, tip);
    assert_int_equal(dsdn_head(dsdn_engine_state(dsdn_follow_engine(fol.f)))->quorum_set, 1);
    net_block(&net, 107);
    post_certified(other, 0); /* the old set says nothing there */
    fol_read(&fol, 107);
    fol_is_at(&fol, tip);
    net_block(&net, 108);
    post_certified(other, 1);
    fol_read(&fol, 108);
    fol_is_at(&fol, other);
    net_block(&net, 109);
    post_certified(rival, 0); /* before the declaration the old set still counts */
    fol_read(&fol, 109);
    fol_is_at(&fol, rival);
    tip = chain_of(rival, 110, 110);
    int child = net_make(&net, &(struct net_batch){.parent = rival, .origin = 109, .pool = 4});
    net_block(&net, 111);
    post_certified(child, 1); /* set 1 is gone with its branch */
    fol_read(&fol, 111);
    fol_is_at(&fol, tip);
    net_block(&net, 112);
    post_certified(child, 0);
    fol_read(&fol, 112);
    fol_is_at(&fol, child);
    end();
}

/* Two branches declare the same set, the one that wins sooner: what the other one left is not taken for it.
 */
static void test_set_of_two_branches(void **state)
{
    (void)state;
    begin(NULL);
    int root = chain_of(GENESIS, 101, 103);
    int sooner = net_make(&net, &(struct net_batch){.parent = root, .origin = 103, .fill = net_declare_set});
    int tip = chain_of(root, 104, 105);
    int later = net_make(&net, &(struct net_batch){.parent = tip, .origin = 105, .fill = net_declare_set});
    net_block(&net, 106);
    net_post(&net, later, false);
    fol_read(&fol, 106);
    fol_is_at(&fol, later);
    net_block(&net, 107);
    post_certified(sooner, 0);
    fol_read(&fol, 107);
    fol_is_at(&fol, sooner);
    tip = chain_of(sooner, 108, 108);
    int child = net_make(&net, &(struct net_batch){.parent = sooner, .origin = 107, .pool = 4});
    fol_read(&fol, 108);
    fol_is_at(&fol, tip);
    net_block(&net, 109);
    post_certified(child, 1);
    fol_read(&fol, 109);
    fol_is_at(&fol, child);
    end();
}

static void test_each_change_of_a_key_or_threshold_starts_an_era(void **unused)
{
    struct dsdn_signer_set set;
    uint32_t id;
    (void)unused;
    begin(NULL);
    struct dsdn_sys_row_head *head = dsdn_sys_head_edit(dsdn_engine_state_for_restore(fol.f->engine), 0);
    uint8_t *const fields[] = {head->authority,
                               head->next_authority,
                               &head->quorum_pct,
                               (uint8_t *)&head->authority_epoch,
                               (uint8_t *)&head->next_epoch,
                               (uint8_t *)&head->quorum_set};
    assert_int_equal(fol.f->view.may(fol.f, head->next_authority, 0), DSDN_RIGHT_UNKNOWN);
    for (size_t i = 0; i < 2 * sizeof fields / sizeof *fields; i++) {
        *fields[i / 2] ^= 1;
        need(dsdn_follow_era_room(fol.f, &error));
        need(dsdn_follow_era(fol.f, &error));
        assert_int_equal(fol.f->era_cnt, i + 2);
    }
    assert_true(dsdn_follow_signers(fol.f, DSDN_SET_QUORUM, &id, &set));
    fol.f->eras[fol.f->era_cnt - 1].quorum_pct = 0;
    assert_false(dsdn_follow_signers(fol.f, DSDN_SET_QUORUM, &id, &set));
    end();
}

static void test_a_header_that_is_read_again_has_the_same_time(void **unused)
{
    struct dsdn_da_height h;
    struct dsdn_da_blob none;
    (void)unused;
    begin(NULL);
    fol_read(&fol, START + 2);
    for (uint64_t later = 0; later <= 2; later++) {
        net_height(&net, START + 2, &h, &none);
        h.time_ms = h.time_ms - 1 + later;
        assert_int_equal(dsdn_follow_height(fol.f, &h, NULL), later == 1 ? DSDN_OK : DSDN_E_CHAIN);
    }
    end();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_takeover),
        cmocka_unit_test(test_hand_off),
        cmocka_unit_test(test_hand_off_at_one_height),
        cmocka_unit_test(test_sets_change),
        cmocka_unit_test(test_set_of_two_branches),
        cmocka_unit_test(test_each_change_of_a_key_or_threshold_starts_an_era),
        cmocka_unit_test(test_a_header_that_is_read_again_has_the_same_time),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
