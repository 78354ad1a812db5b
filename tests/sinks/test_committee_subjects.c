/* What a member found good, or had signed, counts no more once the log is another (sinks/committee/ballot.h,
 * notary.h). */
#include "tests/support/follow_util.h"

#include "roles/authority/receipts.h"
#include "roles/receipts/queries.h"
#include "sinks/committee/ballot.h"
#include "sinks/committee/notary.h"
#include "sinks/committee/seats.h"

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

/* It is asked as soon as it listens, when it has not read the primary again: that is not where the wait begins. */
static void a_new_lock_is_not_waited_out_by_catching_up(void **unused)
{
    (void)unused;
    struct dsdn_signer_file *signer;
    struct dsdn_signer_report report;
    struct path dir = scratch_make(), lock = sub(&dir, "signed");
    const struct dsdn_signer_options options = {
        .io = &dsdn_io_system, .path = lock.text, .genesis = net.genesis.hash, .key = &net.authority};
    const int first = net_make(&net, &(struct net_batch){.parent = GENESIS, .origin = START, .pool = 1});
    include(first, false);
    for (int i = 0; i < LAG; i++) net_block(&net, net.now + 1);
    const int next = net_make(&net, &(struct net_batch){.parent = first, .origin = net.now});
    need(dsdn_signer_open(&options, &signer, &report, &error)); /* the lost one may hold a rival of it */
    struct dsdn_ballot *ballot =
        dsdn_ballot_new(&(struct dsdn_ballot_options){fol.f, signer, &members, SLOT_MS});
    assert_int_equal(commits_to(ballot, next), DSDN_SEAT_WAITS);
    fol_read(&fol, net.now);
    assert_int_equal(commits_to(ballot, next), DSDN_SEAT_WAITS);
    assert_true(dsdn_signer_fresh(signer));
    need(dsdn_signer_begins(signer, &error)); /* as the publisher does in the end */
    assert_int_equal(commits_to(ballot, next), DSDN_SEAT_YES);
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

/* ---- a notary of a committee of nine, of whom two sign: their bits are in two bytes ---- */

enum { SEATS = 9, EPOCH = 3, BODY_LEN = 34, WANTS = 256, AT_ONCE = 6 };

static struct dsdn_state *state;
static struct dsdn_lead *leader;
static struct dsdn_notary *clerk;

static void receipt_key(uint32_t number, uint8_t key[32])
{
    memset(key, 9, 32);
    dsdn_store32(key, number);
}

static struct dsdn_row_receipt *receipt(uint32_t number)
{
    uint8_t key[32];
    receipt_key(number, key);
    if (dsdn_receipt_find(state, key) == DSDN_NO_ROW) {
        need(dsdn_table_reserve(&state->tables[dsdn_TABLE_receipt], 1, &error));
        struct dsdn_row_receipt *r = dsdn_receipt_edit(state, dsdn_receipt_insert(state, key));
        r->kind = DSDN_RECEIPT_STORAGE;
        r->reward = 1;
        r->node[0] = 7; /* that of owe() */
        dsdn_state_settle(state);
    }
    return dsdn_receipt_edit(state, dsdn_receipt_find(state, key));
}

/* The leader has the last seat. */
static int begin_seated(void **unused)
{
    uint8_t key[10] = {[7] = EPOCH};
    begin(unused);
    state = (struct dsdn_state *)(uintptr_t)dsdn_engine_state(dsdn_follow_engine(fol.f));
    (void)owe(state);
    need(dsdn_table_reserve(&state->tables[dsdn_sys_TABLE_committee], 1, &error));
    need(dsdn_table_reserve(&state->tables[dsdn_sys_TABLE_committee_member], SEATS, &error));
    struct dsdn_sys_row_committee *row =
        dsdn_sys_committee_edit(state, dsdn_sys_committee_insert(state, key));
    memcpy(row->group_public, net.next.public_key, 32);
    row->threshold = 2;
    row->state = 1;
    for (; key[9] < SEATS; key[9]++) {
        struct dsdn_sys_row_committee_member *seat =
            dsdn_sys_committee_member_edit(state, dsdn_sys_committee_member_insert(state, key));
        seat->share_index = (uint16_t)(10 + key[9]);
        memcpy(seat->coordinator_id, net.authority.public_key, 32);
        seat->coordinator_id[0] ^= (uint8_t)(SEATS - 1 - key[9]);
    }
    dsdn_sys_head_edit(state, 0)->authority_epoch = EPOCH;
    dsdn_state_settle(state);
    assert_true(dsdn_members_of(state, EPOCH, &members));
    leader = dsdn_lead_new(&(struct dsdn_lead_options){.genesis = net.genesis.hash, .key = &net.authority});
    clerk = dsdn_notary_new(&(struct dsdn_notary_options){net.genesis.hash, fol.f, leader});
    return 0;
}

static int end_seated(void **unused)
{
    dsdn_notary_free(clerk);
    dsdn_lead_free(leader);
    return end(unused);
}

static struct dsdn_ev_receipt_signed owed(uint32_t number)
{
    struct dsdn_ev_receipt_signed e;
    const uint32_t row = dsdn_receipt_find(state, receipt(number)->receipt);
    assert_int_equal(dsdn_receipt_look(state, row, 0, &e), 0);
    return e;
}

/* A COMMIT about a receipt, for the first and the last seat. */
struct question {
    uint8_t body[32 + 33];
    struct dsdn_member_message ask;
};

static void question_make(struct question *q, uint32_t number, size_t len)
{
    struct dsdn_ev_receipt_signed e = owed(number);
    *q = (struct question){.body = {[32] = 1, 1},
                           .ask = {.about = {.subject = DSDN_SUBJECT_RECEIPT,
                                             .epoch = EPOCH,
                                             .sequence = dsdn_head(state)->sequence},
                                   .body = {q->body, len}}};
    receipt_key(number, q->body);
    e.signers = (struct dsdn_view){q->body + 32, len - 32};
    (void)dsdn_receipt_digest(&e, net.genesis.hash, q->ask.about.digest, NULL);
}

/* Whoever is not told yes is told why. */
static enum dsdn_seat_word answer(const struct dsdn_member_message *ask, bool signs)
{
    const struct dsdn_seat_subject subject = dsdn_notary_subject(clerk);
    struct dsdn_error why = {.code = 0};
    enum dsdn_seat_word word = (enum dsdn_seat_word)99;
    need((signs ? subject.promise : subject.judge)(subject.self, ask, 0, &word, &why));
    assert_int_equal(why.code, word == DSDN_SEAT_YES     ? 0
                               : word == DSDN_SEAT_WAITS ? DSDN_E_AGAIN
                                                         : DSDN_E_AUTHORITY);
    return word;
}

/* The SIGN that follows, with a bit for each seat that takes part. */
static enum dsdn_seat_word signs_with(const struct question *q, uint32_t seats)
{
    uint8_t list[(SEATS + 1) * DSDN_MEMBER_SIGNER_LEN] = {0};
    struct dsdn_member_message ask = q->ask;
    ask.body = (struct dsdn_view){list, 0};
    for (uint16_t seat = 0; seat < SEATS; seat++) {
        if (!(seats >> seat & 1)) continue;
        dsdn_store16(list + ask.body.len, (uint16_t)(10 + seat));
        ask.body.len += DSDN_MEMBER_SIGNER_LEN;
    }
    return answer(&ask, true);
}

static void a_member_commits_to_what_its_own_state_owes(void **unused)
{
    (void)unused;
    struct question q;
    question_make(&q, 1, BODY_LEN);
    assert_int_equal(answer(&q.ask, false), DSDN_SEAT_YES);
    q.ask.about.sequence++; /* it need not have the newest batch for that */
    assert_int_equal(answer(&q.ask, false), DSDN_SEAT_YES);
    receipt(1)->reward++;
    assert_int_equal(answer(&q.ask, false), DSDN_SEAT_NO);
    receipt(1)->reward--;
    q.body[33] = 0;
    assert_int_equal(answer(&q.ask, false), DSDN_SEAT_NO);

    q.body[0] ^= 0x80; /* a receipt that it does not know: perhaps not yet */
    assert_int_equal(answer(&q.ask, false), DSDN_SEAT_WAITS);
    q.ask.about.sequence--;
    assert_int_equal(answer(&q.ask, false), DSDN_SEAT_NO);

    question_make(&q, 1, BODY_LEN);
    q.ask.about.epoch--;
    assert_int_equal(answer(&q.ask, false), DSDN_SEAT_NO);
    static const size_t lens[] = {32, 33, 64, 65};
    for (size_t i = 0; i < sizeof lens / sizeof *lens; i++) {
        question_make(&q, 1, lens[i]);
        assert_int_equal(answer(&q.ask, false), i == 1 || i == 2 ? DSDN_SEAT_YES : DSDN_SEAT_NO);
    }
}

static void a_member_signs_with_those_who_are_named(void **unused)
{
    (void)unused;
    struct question q;
    question_make(&q, 1, BODY_LEN);
    assert_int_equal(signs_with(&q, 0x101), DSDN_SEAT_NO); /* it did not commit */
    receipt(1)->reward++;
    assert_int_equal(answer(&q.ask, false), DSDN_SEAT_NO);
    receipt(1)->reward--;
    assert_int_equal(signs_with(&q, 0x101), DSDN_SEAT_NO); /* nor by a refusal */
    assert_int_equal(answer(&q.ask, false), DSDN_SEAT_YES);
    static const uint32_t others[] = {0, 0x001, 0x100, 0x102, 0x081, 0x103};
    for (size_t i = 0; i < sizeof others / sizeof *others; i++)
        assert_int_equal(signs_with(&q, others[i]), DSDN_SEAT_NO);
    assert_int_equal(signs_with(&q, 0x101), DSDN_SEAT_YES);
    receipt(1)->reward++; /* the log was rolled back meanwhile */
    assert_int_equal(signs_with(&q, 0x101), DSDN_SEAT_NO);

    /* It would be convicted for a list of another length. */
    for (size_t len = BODY_LEN - 1; len <= BODY_LEN + 1; len += 2) {
        question_make(&q, 1, len);
        assert_int_equal(answer(&q.ask, false), DSDN_SEAT_YES);
        assert_int_equal(signs_with(&q, 0x101), DSDN_SEAT_NO);
    }
}

/* Several leaders may ask at once; the oldest commitment is forgotten. */
static void a_member_remembers_many(void **unused)
{
    (void)unused;
    enum { JUDGED = 64 };
    struct question q;
    for (uint32_t i = 0; i <= JUDGED; i++) {
        question_make(&q, i, BODY_LEN);
        assert_int_equal(answer(&q.ask, false), DSDN_SEAT_YES);
    }
    for (uint32_t i = 0; i <= JUDGED; i++) {
        question_make(&q, i, BODY_LEN);
        assert_int_equal(signs_with(&q, 0x101), i ? DSDN_SEAT_YES : DSDN_SEAT_NO);
    }
}

static bool is_signed(uint32_t number)
{
    struct dsdn_ev_receipt_signed e = owed(number);
    return dsdn_notary_sign(clerk, &e);
}

static void leads(uint64_t now_ms)
{
    need(dsdn_notary_begin(clerk, &members, 0, now_ms, &error));
}

/* All sessions run out, or end well as if the members had answered; returns how many there were. */
static uint32_t sessions_end(uint64_t now_ms, bool good)
{
    struct dsdn_lead_end session;
    uint32_t cnt = 0;
    for (; dsdn_lead_ended(leader, UINT64_MAX / 2, &session); cnt++) {
        session.good = good;
        assert_int_equal(dsdn_notary_ended(clerk, &session, now_ms), good);
    }
    return cnt;
}

static void a_leader_asks_what_a_member_agrees_to(void **unused)
{
    (void)unused;
    struct question q;
    struct dsdn_lead_end session;
    question_make(&q, 1, BODY_LEN);
    assert_false(is_signed(1));
    leads(1);
    assert_false(is_signed(1));
    leads(2); /* it is under way */
    assert_true(dsdn_lead_ended(leader, 1000, &session));
    assert_true(session.work.subject == DSDN_SUBJECT_RECEIPT && session.work.few);
    assert_int_equal(session.work.sequence, q.ask.about.sequence);
    assert_int_equal(session.work.body.len, BODY_LEN);
    assert_memory_equal(session.work.body.bytes, q.body, BODY_LEN);
    assert_memory_equal(session.work.digest, q.ask.about.digest, 32);
    session.good = true;
    memset(session.signature, 5, 64);
    session.id += 100;
    assert_false(dsdn_notary_ended(clerk, &session, 1000));
    session.id -= 100;
    assert_true(dsdn_notary_ended(clerk, &session, 1000));
    leads(1000);
    assert_int_equal(sessions_end(1000, false), 0);

    struct dsdn_ev_receipt_signed e = owed(1);
    assert_true(dsdn_notary_sign(clerk, &e));
    assert_true(e.epoch == EPOCH && e.signers.len == 2);
    assert_memory_equal(e.group, members.group_key, 32);
    assert_memory_equal(e.signers.bytes, q.body + 32, 2);
    assert_memory_equal(e.signature, session.signature, 64);
    assert_false(is_signed(2));
    assert_true(is_signed(1));

    receipt(1)->reward++; /* after a rollback it owes something else */
    assert_false(is_signed(1));
    leads(1000);
    assert_int_equal(sessions_end(1000, true), 2);
    assert_true(is_signed(1) && is_signed(2));
}

/* Twice as long each time, up to eight seconds; and from the third failure on a pause. */
static void a_leader_grows_patient(void **unused)
{
    (void)unused;
    static const uint64_t patience_ms[] = {500, 1000, 2000, 4000, 8000, 8000, 8000};
    struct dsdn_lead_end session;
    uint64_t now_ms = 1;
    assert_false(is_signed(1));
    for (size_t i = 0; i < sizeof patience_ms / sizeof *patience_ms; i++) {
        leads(now_ms);
        now_ms += patience_ms[i];
        assert_false(dsdn_lead_ended(leader, now_ms - 1, &session));
        leads(now_ms);
        assert_true(dsdn_lead_ended(leader, now_ms, &session));
        assert_int_equal(session.work.until_ms, now_ms);
        assert_false(dsdn_notary_ended(clerk, &session, now_ms));
        assert_false(is_signed(1));
        if (i < 2) continue;
        now_ms += 250;
        leads(now_ms - 1);
        assert_int_equal(sessions_end(now_ms - 1, false), 0);
    }
}

/* A session that fails yields no signature and no count, and its receipt stays wanted.  One that succeeds ends exactly once. */
static void a_failed_session_changes_nothing(void **unused)
{
    (void)unused;
    struct dsdn_lead_end session;
    assert_false(is_signed(1));
    const struct dsdn_row_receipt before = *receipt(1);
    leads(1);
    assert_true(dsdn_lead_ended(leader, 1000, &session));
    memset(session.signature, 5, 64);
    assert_false(dsdn_notary_ended(clerk, &session, 1000));
    session.good = true;
    assert_false(dsdn_notary_ended(clerk, &session, 1000)); /* it is over */
    assert_memory_equal(receipt(1), &before, sizeof before);

    leads(1000); /* without being asked again */
    assert_false(is_signed(1));
    assert_true(dsdn_lead_ended(leader, 3000, &session));
    session.good = true;
    assert_true(dsdn_notary_ended(clerk, &session, 3000));
    assert_false(dsdn_notary_ended(clerk, &session, 3000));
    assert_true(is_signed(1));
    leads(3000);
    assert_int_equal(sessions_end(3000, true), 0);
}

static void a_leader_has_a_few_sessions_at_once(void **unused)
{
    (void)unused;
    for (uint32_t i = 0; i < AT_ONCE + 2; i++) assert_false(is_signed(i));
    leads(1);
    leads(2);
    assert_int_equal(sessions_end(2, true), AT_ONCE);
    leads(3);
    assert_int_equal(sessions_end(3, true), 2);
    for (uint32_t i = 0; i < AT_ONCE + 2; i++) assert_true(is_signed(i));
}

/* Nobody asked for five seconds; or the state owes it no more, and that takes no session from the others. */
static void what_nobody_wants_is_not_signed(void **unused)
{
    (void)unused;
    leads(1000);
    assert_false(is_signed(0));
    leads(6002);
    assert_int_equal(sessions_end(6002, true), 0);
    assert_false(is_signed(0));
    leads(11003);
    assert_int_equal(sessions_end(11003, true), 1);
    for (uint32_t i = 1; i <= 2 * AT_ONCE; i++) assert_false(is_signed(i));
    for (uint32_t i = 1; i <= AT_ONCE; i++) receipt(i)->reward = 0;
    leads(11004);
    assert_int_equal(sessions_end(11004, true), AT_ONCE);
    receipt(1)->reward = 1;
    leads(11005);
    assert_int_equal(sessions_end(11005, true), 0);
}

/* The one that was wanted longest ago makes room. */
static void a_leader_has_room_for_new_receipts(void **unused)
{
    (void)unused;
    for (uint32_t i = 0; i < WANTS; i++) {
        assert_false(is_signed(i));
        leads(i + 1);
        assert_int_equal(sessions_end(i + 1, true), 1);
    }
    receipt(0)->reward++;
    assert_false(is_signed(0));
    leads(WANTS);
    assert_false(is_signed(WANTS));
    leads(WANTS);
    assert_int_equal(sessions_end(WANTS, true), 2);
    for (uint32_t i = 0; i <= WANTS; i++)
        if (i != 1) assert_true(is_signed(i));
    assert_false(is_signed(1));
}

/* Neither as a member nor as the leader: the log would refuse it. */
static void nothing_is_signed_after_the_handoff(void **unused)
{
    (void)unused;
    static const uint8_t epochs[2][8] = {{[7] = EPOCH}, {[7] = EPOCH + 1}};
    struct question q;
    question_make(&q, 1, BODY_LEN);
    assert_false(is_signed(1));
    need(dsdn_table_reserve(&state->tables[dsdn_sys_TABLE_committee], 1, &error));
    dsdn_sys_committee_edit(state, dsdn_sys_committee_find(state, epochs[0]))->state = 3;
    const uint32_t next = dsdn_sys_committee_insert(state, epochs[1]);
    dsdn_state_settle(state);
    for (int over = 0; over <= 1; over++) {
        dsdn_sys_committee_edit(state, next)->handoff_end = !over; /* the time is 0 */
        assert_int_equal(answer(&q.ask, false), over ? DSDN_SEAT_NO : DSDN_SEAT_YES);
        assert_int_equal(signs_with(&q, 0x101), over ? DSDN_SEAT_NO : DSDN_SEAT_YES);
        leads(1);
        assert_int_equal(sessions_end(1, false), !over);
    }
}

/* ---- the seats of that leader, whose committee is the authority ---- */

static struct path seats_dir;
static struct dsdn_signer_file *seats_signer;
static struct dsdn_seats *chairs;

static void takes(const uint8_t group[32])
{
    struct dsdn_frost_secret_share share = {.id = 10 + SEATS - 1};
    memcpy(share.group_key, group, 32);
    need(dsdn_seats_take(chairs, &share, &error));
}

static size_t relayed_bytes;

static void on_bundles(void *self, struct dsdn_view bundles)
{
    (void)self;
    relayed_bytes += bundles.len;
}

static int begin_chairs(void **unused)
{
    static struct path lock;
    struct dsdn_signer_report report;
    begin_seated(unused);
    memcpy(dsdn_sys_head_edit(state, 0)->authority, members.group_key, 32);
    dsdn_state_settle(state);
    seats_dir = scratch_make();
    lock = sub(&seats_dir, "signed");
    const struct dsdn_signer_options options = {
        .io = &dsdn_io_system, .path = lock.text, .genesis = net.genesis.hash, .key = &net.authority};
    need(dsdn_signer_open(&options, &seats_signer, &report, &error));
    chairs = dsdn_seats_new(&(struct dsdn_seats_options){
        .genesis = net.genesis.hash, .key = &net.authority, .follow = fol.f, .signer = seats_signer, .slot_ms = 5000, .bundles = on_bundles});
    takes(members.group_key);
    return 0;
}

static int end_chairs(void **unused)
{
    dsdn_seats_free(chairs);
    dsdn_signer_close(seats_signer);
    scratch_remove(&seats_dir);
    return end_seated(unused);
}

/* The authority asks as the turn begins, and no more once the batch is proposed. */
static void a_receipt_is_signed_however_long_others_led(void **unused)
{
    (void)unused;
    const struct dsdn_view none = {NULL, 0};
    const uint64_t since_ms = dsdn_head(state)->time_ms;
    struct dsdn_ev_receipt_signed e = owed(1);
    struct dsdn_lead_out out;
    uint64_t now_ms = 1;
    for (;; now_ms += 1000) {
        dsdn_seats_look(chairs, since_ms + now_ms);
        if (dsdn_seats_view(chairs).leads) break;
        need(dsdn_seats_work(chairs, none, since_ms + now_ms, now_ms, &error));
        assert_true(now_ms < 60000);
    }
    assert_false(dsdn_notary_sign(dsdn_seats_notary(chairs), &e));
    need(dsdn_seats_work(chairs, none, since_ms + now_ms, now_ms, &error));
    assert_true(dsdn_lead_next(dsdn_seats_lead(chairs), now_ms, &out));
}

static void a_leader_knows_which_batches_have_expired(void **unused)
{
    (void)unused;
    struct dsdn_batch_builder *builder = dsdn_batch_builder_new();
    struct dsdn_header header = {.sequence = dsdn_head(state)->sequence, .origin = {.height = 77}};
    struct dsdn_view proposal;
    struct dsdn_lead_end ended;
    uint64_t time_ms = dsdn_head(state)->time_ms;
    uint32_t receipts = 0;
    memcpy(header.publisher, members.group_key, 32);
    need(dsdn_batch_builder_finish(builder, &header, NULL, &proposal, &error));
    for (int i = 0; i < 60 && !dsdn_seats_view(chairs).leads; i++) dsdn_seats_look(chairs, time_ms += 1000);
    need(dsdn_seats_work(chairs, proposal, time_ms, 1, &error));
    assert_true(dsdn_seats_ended(chairs, 60000, &ended, &receipts));
    assert_int_equal(ended.work.height, 77);
    assert_int_equal(ended.work.lag_max, DSDN_SETTING(state, origin_lag_max));
    dsdn_batch_builder_free(builder);
}

/* Each key ceremony gives a share, also when its committee does not take over. */
static void a_seat_outlasts_committees_that_do_not_come_about(void **unused)
{
    (void)unused;
    for (uint8_t i = 1; i <= 20; i++) {
        takes((const uint8_t[32]){i});
        dsdn_seats_look(chairs, 0);
        assert_non_null(dsdn_seats_view(chairs).members);
    }
}

/* A coordinator without a share puts its key before its bundles. */
static bool guest_is_heard(const struct dsdn_sign_key *named, const struct dsdn_sign_key *signer, const uint8_t genesis[32],
                           enum dsdn_member_kind kind)
{
    uint8_t bytes[DSDN_MEMBER_HEAD_LEN + 32 + 5] = {0};
    struct dsdn_member_message m = {.kind = kind, .body = {memcpy(bytes + DSDN_MEMBER_HEAD_LEN, named->public_key, 32), 32 + 5}};
    struct dsdn_buffer reply = {NULL, 0, 0};
    memcpy(m.genesis, genesis, 32);
    dsdn_member_write(&m, signer, bytes);
    relayed_bytes = 0;
    need(dsdn_seats_hear(chairs, (struct dsdn_view){bytes, sizeof bytes}, 0, &reply, &error));
    const bool heard = reply.len != 0;
    assert_int_equal(relayed_bytes, heard ? 5 : 0);
    dsdn_buffer_free(&reply);
    return heard;
}

static void bundles_are_taken_only_from_participants(void **unused)
{
    struct dsdn_sign_key stranger;
    (void)unused;
    dsdn_sign_key_from_seed(&stranger, (const uint8_t[32]){0x55, 0x66});
    assert_true(guest_is_heard(&net.authority, &net.authority, net.genesis.hash, DSDN_MEMBER_BUNDLES));
    assert_false(guest_is_heard(&net.authority, &stranger, net.genesis.hash, DSDN_MEMBER_BUNDLES));
    assert_false(guest_is_heard(&stranger, &stranger, net.genesis.hash, DSDN_MEMBER_BUNDLES));
    assert_false(guest_is_heard(&net.authority, &net.authority, stranger.public_key, DSDN_MEMBER_BUNDLES));
    assert_false(guest_is_heard(&net.authority, &net.authority, net.genesis.hash, DSDN_MEMBER_COMMIT));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(what_stands_behind_a_loser_is_not_signed, begin, end),
        cmocka_unit_test_setup_teardown(a_new_lock_is_not_waited_out_by_catching_up, begin, end),
        cmocka_unit_test_setup_teardown(a_signature_serves_until_the_handoff_ends, begin, end),
        cmocka_unit_test_setup_teardown(a_member_commits_to_what_its_own_state_owes, begin_seated, end_seated),
        cmocka_unit_test_setup_teardown(a_member_signs_with_those_who_are_named, begin_seated, end_seated),
        cmocka_unit_test_setup_teardown(a_member_remembers_many, begin_seated, end_seated),
        cmocka_unit_test_setup_teardown(a_leader_asks_what_a_member_agrees_to, begin_seated, end_seated),
        cmocka_unit_test_setup_teardown(a_leader_grows_patient, begin_seated, end_seated),
        cmocka_unit_test_setup_teardown(a_failed_session_changes_nothing, begin_seated, end_seated),
        cmocka_unit_test_setup_teardown(a_leader_has_a_few_sessions_at_once, begin_seated, end_seated),
        cmocka_unit_test_setup_teardown(what_nobody_wants_is_not_signed, begin_seated, end_seated),
        cmocka_unit_test_setup_teardown(a_leader_has_room_for_new_receipts, begin_seated, end_seated),
        cmocka_unit_test_setup_teardown(nothing_is_signed_after_the_handoff, begin_seated, end_seated),
        cmocka_unit_test_setup_teardown(a_receipt_is_signed_however_long_others_led, begin_chairs, end_chairs),
        cmocka_unit_test_setup_teardown(a_leader_knows_which_batches_have_expired, begin_chairs, end_chairs),
        cmocka_unit_test_setup_teardown(a_seat_outlasts_committees_that_do_not_come_about, begin_chairs, end_chairs),
        cmocka_unit_test_setup_teardown(bundles_are_taken_only_from_participants, begin_chairs, end_chairs),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
