/* A coordinator with seats in the current committee and in the next one (sinks/committee/seats.h). */
#include "tests/support/follow_util.h"

#include "sinks/committee/seats.h"

enum { SLOT_MS = 1000, EPOCH = 3, ID = 5, FROM_MS = 1000000, PERIOD_MS = 8 * SLOT_MS };

static struct net net;
static struct fol fol;
static struct path dir, lock;
static struct dsdn_signer_file *signer;
static struct dsdn_seats *seats;
static struct dsdn_sys_row_head *head;
static struct dsdn_batch_builder *builder;

/* Each epoch has a committee of one, whose group key is the epoch's number. */
static int begin(void **unused)
{
    struct dsdn_signer_report report;
    (void)unused;
    net_open(&net, true, NULL);
    fol_open(&fol, &net);
    struct dsdn_state *s = dsdn_engine_state_for_restore(dsdn_follow_engine(fol.f));
    need(dsdn_table_reserve(&s->tables[dsdn_sys_TABLE_committee], 5, &error));
    need(dsdn_table_reserve(&s->tables[dsdn_sys_TABLE_committee_member], 5, &error));
    for (uint8_t epoch = 1; epoch <= 5; epoch++) {
        const uint8_t key[10] = {[7] = epoch};
        struct dsdn_sys_row_committee *row = dsdn_sys_committee_edit(s, dsdn_sys_committee_insert(s, key));
        struct dsdn_sys_row_committee_member *seat =
            dsdn_sys_committee_member_edit(s, dsdn_sys_committee_member_insert(s, key));
        row->group_public[0] = epoch;
        row->threshold = 1;
        seat->share_index = ID;
        memcpy(seat->coordinator_id, net.authority.public_key, 32);
    }
    dsdn_state_settle(s);
    head = dsdn_sys_head_edit(s, 0);
    memset(head->authority, 0, 32);
    head->authority_epoch = head->authority[0] = EPOCH;
    head->next_authority[0] = EPOCH + 1;
    head->next_from = FROM_MS;
    head->time_ms = 0;
    dir = scratch_make();
    lock = sub(&dir, "signed");
    const struct dsdn_signer_options options = {
        .io = &dsdn_io_system, .path = lock.text, .genesis = net.genesis.hash, .key = &net.authority};
    need(dsdn_signer_open(&options, &signer, &report, &error));
    seats = dsdn_seats_new(&(struct dsdn_seats_options){.genesis = net.genesis.hash,
                                                        .key = &net.authority,
                                                        .follow = fol.f,
                                                        .signer = signer,
                                                        .slot_ms = SLOT_MS});
    builder = dsdn_batch_builder_new();
    return 0;
}

static int end(void **unused)
{
    (void)unused;
    dsdn_batch_builder_free(builder);
    dsdn_seats_free(seats);
    dsdn_signer_close(signer);
    scratch_remove(&dir);
    fol_close(&fol);
    net_close(&net);
    return 0;
}

static void take(uint8_t epoch, uint16_t id)
{
    need(dsdn_seats_take(seats, &(struct dsdn_frost_secret_share){.id = id, .group_key = {epoch}}, &error));
}

/* The epoch for which it leads; 0: none. */
static uint64_t leads_at(uint64_t time_ms)
{
    dsdn_seats_look(seats, time_ms);
    const struct dsdn_seats_view view = dsdn_seats_view(seats);
    assert_non_null(view.members);
    return view.leads ? view.members->epoch : 0;
}

static struct dsdn_view batch_of(uint8_t epoch, uint64_t sequence)
{
    struct dsdn_header header = {.sequence = sequence, .publisher = {epoch}, .origin = {.height = START}};
    struct dsdn_view bytes;
    dsdn_batch_builder_reset(builder);
    need(dsdn_batch_builder_finish(builder, &header, NULL, &bytes, &error));
    return bytes;
}

static void the_committees_alternate_every_eight_slots(void **unused)
{
    static const uint64_t times[] = {FROM_MS - 1,
                                     FROM_MS,
                                     FROM_MS + PERIOD_MS,
                                     FROM_MS + PERIOD_MS - 1,
                                     FROM_MS + 2 * PERIOD_MS - 1,
                                     FROM_MS + 2 * PERIOD_MS};
    (void)unused;
    for (int both = 0; both < 2; both++) {
        take(both ? EPOCH : EPOCH + 1, ID);
        for (int i = 0; i < 6; i++) assert_int_equal(leads_at(times[i]), i % 2 ? EPOCH + 1 : both * EPOCH);
    }
    head->next_authority[0] = 0;
    assert_int_equal(leads_at(FROM_MS), EPOCH);
}

static void the_committee_whose_batch_is_signed_finishes_it(void **unused)
{
    struct dsdn_batch batch;
    enum dsdn_signer_answer answer;
    (void)unused;
    take(EPOCH, ID);
    take(EPOCH + 1, ID);
    for (uint8_t epoch = EPOCH; epoch <= EPOCH + 1; epoch++, head->sequence++) {
        const struct dsdn_view bytes = batch_of(epoch, head->sequence);
        need(dsdn_batch_decode(bytes.bytes, bytes.len, &batch, &error));
        need(dsdn_signer_hold(signer, &batch, START, LAG, &answer, &error));
        assert_true(leads_at(FROM_MS) == epoch && leads_at(FROM_MS + PERIOD_MS) == epoch);
    }
}

static void only_seats_of_the_current_and_adjacent_epochs_answer_and_keep_a_lock_fresh(void **unused)
{
    for (uint8_t i = 0; i <= 5; i++, end(unused), begin(unused)) {
        const uint8_t epoch = i ? i : EPOCH;
        const bool seated = i >= EPOCH - 1 && i <= EPOCH + 1;
        struct dsdn_member_message m = {.kind = DSDN_MEMBER_LOOK, .from = ID, .about = {.epoch = epoch}};
        struct dsdn_buffer reply = {.len = 0};
        uint8_t bytes[DSDN_MEMBER_HEAD_LEN];
        take(epoch, i ? ID : ID + 1); /* the first share is another member's */
        memcpy(m.genesis, net.genesis.hash, 32);
        dsdn_member_write(&m, &net.authority, bytes);
        need(dsdn_seats_hear(seats, (struct dsdn_view){bytes, sizeof bytes}, 0, &reply, &error));
        assert_int_equal(reply.len != 0, seated);
        dsdn_buffer_free(&reply);
        need(dsdn_seats_begin(seats, &error));
        assert_int_equal(dsdn_signer_fresh(signer), seated);
    }
}

static bool starts_session(uint8_t epoch, uint64_t sequence, uint64_t now_ms)
{
    struct dsdn_lead_out out;
    need(dsdn_seats_work(seats, batch_of(epoch, sequence), 400, now_ms, &error));
    return dsdn_lead_next(dsdn_seats_lead(seats), now_ms, &out);
}

static void one_current_proposal_is_signed_at_a_time_until_the_turn_ends(void **unused)
{
    struct dsdn_lead_end ended;
    uint32_t receipts = 0;
    (void)unused;
    take(EPOCH, ID);
    assert_true(!leads_at(FROM_MS) && !starts_session(EPOCH, 0, 100));
    assert_int_equal(leads_at(400), EPOCH);
    assert_false(starts_session(EPOCH, 1, 100) || starts_session(EPOCH + 1, 0, 100));
    assert_true(starts_session(EPOCH, 0, 100));
    assert_false(starts_session(EPOCH, 0, 100));
    assert_true(dsdn_seats_ended(seats, 700, &ended, &receipts) && ended.work.until_ms == 700);
    assert_false(starts_session(EPOCH, 0, 949));
    assert_true(starts_session(EPOCH, 0, 950));
    head->sequence++;
    assert_true(starts_session(EPOCH, 1, 950));
}

static void an_expired_batch_no_longer_decides_the_committee(void **state)
{
    (void)state;
    struct dsdn_batch batch;
    enum dsdn_signer_answer answer;
    const struct dsdn_view bytes = batch_of(EPOCH, 0);
    take(EPOCH, ID);
    take(EPOCH + 1, ID);
    need(dsdn_batch_decode(bytes.bytes, bytes.len, &batch, &error));
    need(dsdn_signer_hold(signer, &batch, START, LAG, &answer, &error));
    for (uint64_t expired = 0; expired < 2; expired++) {
        net_block(&net, START + LAG + expired);
        fol_read(&fol, net.now);
        assert_int_equal(leads_at(FROM_MS), EPOCH + expired);
    }
}

static void a_second_share_of_one_group_is_ignored(void **state)
{
    (void)state;
    take(EPOCH, ID - 1);
    take(EPOCH, ID);
    dsdn_seats_look(seats, 0);
    assert_null(dsdn_seats_view(seats).members);
}

static void a_rollback_replaces_the_session_and_none_begins_late_in_a_turn(void **state)
{
    (void)state;
    struct dsdn_lead_end ended;
    uint32_t receipts = 0;
    take(EPOCH, ID);
    head->sequence = 1;
    assert_true(leads_at(400) && starts_session(EPOCH, 1, 100));
    head->sequence = 0;
    need(dsdn_seats_work(seats, batch_of(EPOCH, 0), SLOT_MS + 1, 100, &error));
    need(dsdn_seats_work(seats, batch_of(EPOCH, 0), SLOT_MS - SLOT_MS / 5 + 1, 100, &error));
    assert_false(dsdn_seats_ended(seats, 100 + SLOT_MS, &ended, &receipts));
    need(dsdn_seats_work(seats, batch_of(EPOCH, 0), SLOT_MS - SLOT_MS / 5, 100, &error));
    assert_true(dsdn_seats_ended(seats, 100 + SLOT_MS, &ended, &receipts));
    assert_true(ended.work.sequence == 0 && ended.work.until_ms == 100 + SLOT_MS / 5);
}

static void count_bytes(void *self, struct dsdn_view bundles)
{
    *(size_t *)self += bundles.len;
}

static void the_first_sequencer_may_pass_on_transactions_without_a_seat(void **state)
{
    (void)state;
    const struct {
        const struct dsdn_sign_key *key;
        size_t len;
        bool taken;
    } cases[] = {
        {&net.next, 40, true}, {&net.next, 32, true}, {&net.next, 31, false}, {&net.store, 40, false}};
    static size_t received;
    dsdn_seats_free(seats);
    seats = dsdn_seats_new(&(struct dsdn_seats_options){.genesis = net.genesis.hash,
                                                        .key = &net.authority,
                                                        .follow = fol.f,
                                                        .first = net.next.public_key,
                                                        .bundles = count_bytes,
                                                        .self = &received});
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        uint8_t bytes[DSDN_MEMBER_HEAD_LEN + 40] = {0}, *body = bytes + DSDN_MEMBER_HEAD_LEN;
        struct dsdn_member_message m = {.kind = DSDN_MEMBER_BUNDLES, .body = {body, cases[i].len}};
        struct dsdn_buffer reply = {.len = 0};
        memcpy(body, cases[i].key->public_key, 32);
        memcpy(m.genesis, net.genesis.hash, 32);
        dsdn_member_write(&m, cases[i].key, bytes);
        for (size_t at = 5; at < sizeof bytes && !i; at += 10) {
            bytes[at] ^= 1;
            (void)dsdn_seats_hear(seats, (struct dsdn_view){bytes, sizeof bytes}, 0, &reply, NULL);
            assert_false(received || reply.len);
            bytes[at] ^= 1;
        }
        need(dsdn_seats_hear(seats, (struct dsdn_view){bytes, DSDN_MEMBER_HEAD_LEN + m.body.len}, 0, &reply,
                             &error));
        assert_int_equal(reply.len != 0, cases[i].taken);
        assert_int_equal(received, 8);
        dsdn_buffer_free(&reply);
    }
}

static void a_session_names_the_view_the_origin_and_the_digest_of_its_batch(void **state)
{
    (void)state;
    struct dsdn_lead_end ended;
    uint32_t receipts = 0;
    uint8_t digest[32];
    const struct dsdn_view batch = batch_of(EPOCH, 0);
    take(EPOCH, ID);
    assert_int_equal(leads_at(2400), EPOCH);
    need(dsdn_seats_work(seats, batch, 2400, 100, &error));
    assert_true(dsdn_seats_ended(seats, 700, &ended, &receipts));
    dsdn_batch_message(batch.bytes, digest);
    assert_true(ended.work.view == 1 && ended.work.height == START &&
                dsdn_equal32(ended.work.digest, digest));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_committees_alternate_every_eight_slots),
        TEST(the_committee_whose_batch_is_signed_finishes_it),
        TEST(only_seats_of_the_current_and_adjacent_epochs_answer_and_keep_a_lock_fresh),
        TEST(one_current_proposal_is_signed_at_a_time_until_the_turn_ends),
        TEST(an_expired_batch_no_longer_decides_the_committee),
        TEST(a_second_share_of_one_group_is_ignored),
        TEST(a_rollback_replaces_the_session_and_none_begins_late_in_a_turn),
        TEST(the_first_sequencer_may_pass_on_transactions_without_a_seat),
        TEST(a_session_names_the_view_the_origin_and_the_digest_of_its_batch),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
