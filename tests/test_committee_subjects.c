/* What a member found good, or had signed, counts no more once the log is another (sinks/committee/ballot.h,
 * notary.h). */
#include "tests/follow_util.h"

#include "roles/authority/receipts.h"
#include "roles/receipts/queries.h"
#include "sinks/committee/ballot.h"
#include "sinks/committee/notary.h"

enum { SLOT_MS = 3600000 };

static struct net net;
static struct fol fol;
static struct dsdn_members members; /* one, whose key is the authority's */

static int begin(void **unused)
{
    (void)unused;
    net_open(&net, true, NULL);
    fol_open(&fol, &net);
    members = (struct dsdn_members){.threshold = 1, .cnt = 1, .list = {{.id = 1}}};
    memcpy(members.group_key, net.authority.public_key, 32);
    memcpy(members.list[0].key, net.authority.public_key, 32);
    return 0;
}

static int end(void **unused)
{
    (void)unused;
    fol_close(&fol);
    net_close(&net);
    return 0;
}

/* ---- batches ---- */

/* Into the next block, which the member reads. */
static void include(int node, bool certified)
{
    net_block(&net, net.now + 1);
    net_post(&net, node, certified);
    fol_read(&fol, net.now);
    fol_is_at(&fol, node);
}

static enum dsdn_seat_word commits_to(struct dsdn_ballot *ballot, int node)
{
    const struct net_node *batch = &net.nodes[node];
    const struct dsdn_seat_subject subject = dsdn_ballot_subject(ballot);
    struct dsdn_member_message ask = {
        .from = 1,
        .about = {.subject = DSDN_SUBJECT_BATCH, .leader = 1, .sequence = batch->header.sequence},
        .body = {batch->bytes, batch->len}};
    enum dsdn_seat_word word;
    dsdn_batch_message(batch->bytes, ask.about.digest);
    need(subject.judge(subject.self, &ask, net.now * BLOCK_MS, &word, &error));
    return word;
}

/* A rival takes the place of the newest batch: the next sequence is the same as before. */
static void what_stands_behind_a_loser_is_not_signed(void **unused)
{
    (void)unused;
    struct dsdn_signer_file *signer;
    struct dsdn_signer_report report;
    struct path dir = scratch_make(), lock = sub(&dir, "signed");
    const struct dsdn_signer_options options = {
        .io = &dsdn_io_system, .path = lock.text, .genesis = net.genesis.hash, .key = &net.authority};
    need(dsdn_signer_open(&options, &signer, &report, &error));
    need(dsdn_signer_begins(signer, &error));
    struct dsdn_ballot *ballot =
        dsdn_ballot_new(&(struct dsdn_ballot_options){fol.f, signer, &members, SLOT_MS});
    int first[2], next[2];
    for (int i = 0; i < 2; i++) {
        first[i] = net_make(&net, &(struct net_batch){.parent = GENESIS, .origin = START, .pool = 1 + i});
        next[i] = net_make(&net, &(struct net_batch){.parent = first[i], .origin = START + 1});
    }
    include(first[0], false);
    assert_int_equal(commits_to(ballot, next[0]), DSDN_SEAT_YES);
    include(first[1], true);
    assert_int_equal(commits_to(ballot, next[0]), DSDN_SEAT_NO);
    assert_int_equal(commits_to(ballot, next[1]), DSDN_SEAT_YES);
    dsdn_ballot_free(ballot);
    dsdn_signer_close(signer);
    scratch_remove(&dir);
}

/* ---- receipts ---- */

/* Returns the row of an open receipt. */
static uint32_t owe(struct dsdn_state *s)
{
    static const uint8_t key[32] = {7};
    need(dsdn_table_reserve(&s->tables[dsdn_TABLE_node], 1, &error));
    need(dsdn_table_reserve(&s->tables[dsdn_TABLE_receipt], 1, &error));
    dsdn_node_insert(s, key);
    uint32_t row = dsdn_receipt_insert(s, key);
    struct dsdn_row_receipt *r = dsdn_receipt_edit(s, row);
    r->kind = DSDN_RECEIPT_STORAGE;
    r->reward = 1;
    memcpy(r->node, key, 32);
    dsdn_state_settle(s);
    return row;
}

/* The committee of epoch 1 has taken over from that of epoch 0. */
static void hand_over(struct dsdn_state *s, uint64_t end_ms)
{
    need(dsdn_table_reserve(&s->tables[dsdn_sys_TABLE_committee], 2, &error));
    for (uint8_t epoch = 0; epoch < 2; epoch++) {
        const uint8_t key[8] = {[7] = epoch};
        struct dsdn_sys_row_committee *row = dsdn_sys_committee_edit(s, dsdn_sys_committee_insert(s, key));
        memcpy(row->group_public, epoch ? net.next.public_key : net.authority.public_key, 32);
        row->state = epoch ? 1 : 3;
        row->handoff_end = epoch ? end_ms : 0;
    }
    dsdn_sys_head_edit(s, 0)->authority_epoch = 1;
    dsdn_state_settle(s);
}

/* Later the log would refuse it, as often as it is said. */
static void a_signature_serves_until_the_handoff_ends(void **unused)
{
    (void)unused;
    enum { END_MS = 1000000 };
    struct dsdn_state *s = (struct dsdn_state *)(uintptr_t)dsdn_engine_state(dsdn_follow_engine(fol.f));
    struct dsdn_lead *lead =
        dsdn_lead_new(&(struct dsdn_lead_options){.genesis = net.genesis.hash, .key = &net.authority});
    struct dsdn_notary *notary =
        dsdn_notary_new(&(struct dsdn_notary_options){net.genesis.hash, fol.f, lead});
    struct dsdn_ev_receipt_signed e;
    struct dsdn_lead_end session;
    uint32_t row = owe(s);
    assert_int_equal(dsdn_receipt_look(s, row, 0, &e), 0);
    assert_false(dsdn_notary_sign(notary, &e));
    need(dsdn_notary_begin(notary, &members, 0, 1, &error));
    assert_true(dsdn_lead_ended(lead, 1000, &session));
    session.good = true; /* as if the member had answered */
    assert_true(dsdn_notary_ended(notary, &session, 1000));
    hand_over(s, END_MS);
    for (uint64_t time_ms = END_MS - 1; time_ms <= END_MS; time_ms++) {
        need(dsdn_notary_begin(notary, &members, time_ms, 1000, &error));
        assert_int_equal(dsdn_receipt_look(s, row, time_ms, &e), 0);
        assert_int_equal(dsdn_notary_sign(notary, &e), time_ms < END_MS);
        assert_int_equal(e.epoch, time_ms < END_MS ? 0 : 1);
    }
    dsdn_notary_free(notary);
    dsdn_lead_free(lead);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(what_stands_behind_a_loser_is_not_signed, begin, end),
        cmocka_unit_test_setup_teardown(a_signature_serves_until_the_handoff_ends, begin, end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
