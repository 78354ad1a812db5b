/* link: --wrap=dsdn_dispute_proves */
/* Which evidence is put together from a member's journal (docs/rules/disputes.md).  Here all of it
 * convicts; test_disputes has the real judge. */
#include "tests/support/placement_world.h"
#include "tests/support/scratch.h"

#include "roles/committee/queries.h"
#include "roles/receipts/queries.h"
#include "sinks/committee/accuse.h"
#include "sinks/committee/record.h"
#include "tests/support/member_words.h"
#include "tests/support/sink_rows.h"

static const uint8_t genesis[32] = {1}, zeros[64];
static struct dsdn_state s;
static struct dsdn_sign_key key;
static struct path dir, file;
static struct dsdn_member_record *journal;
static uint8_t word[WORD_MOST];
static uint32_t word_len, pairs, receipts;

INSTEAD(bool, dsdn_dispute_proves,
        (STATE, const uint8_t network[32], enum dsdn_dispute_kind kind, struct dsdn_view evidence,
         struct dsdn_conviction *of))
{
    dsdn_sha256(evidence.bytes, evidence.len, of->dispute);
    memcpy(of->member, ME, 32);
    return true;
}

static int on_found(void *self, const struct dsdn_accusation *e, ERROR)
{
    pairs += e->kind == DSDN_DISPUTE_BATCHES;
    receipts += e->kind == DSDN_DISPUTE_SIGNERS && e->bytes.len == word_len &&
                memcmp(e->bytes.bytes, word, word_len) == 0;
    return DSDN_OK;
}

static int begin(void **unused)
{
    dsdn_sign_key_from_seed(&key, ID(7));
    world_begin(&s, 5);
    room(&s, dsdn_sys_TABLE_head);
    dsdn_sys_head_edit(&s, dsdn_sys_head_insert(&s, "\0"))->authority[0] = 8;
    dir = scratch_make();
    file = sub(&dir, "members");
    spew(file.text, (uint8_t[200]){0}, 200); /* not a journal, so it is set aside */
    return dsdn_member_record_open(file.text, genesis, 1 << 20, &journal, NULL);
}

static int end(void **unused)
{
    dsdn_member_record_close(journal);
    scratch_remove(&dir);
    dsdn_state_free(&s);
    return 0;
}

/* Records a COMMIT with this body, and the member's partial signature. */
static void record(struct word_said said, struct dsdn_view body)
{
    static const struct word_share share;
    struct dsdn_member_message m;
    uint8_t head[DSDN_MEMBER_HEAD_LEN];
    said.genesis = genesis, said.key = &key, said.from = 1, said.share = &share;
    word_len = word_put(&said, word);
    assert_int_equal(dsdn_member_read(word, 260, &m, NULL), DSDN_OK);
    dsdn_member_record_add(journal, (struct dsdn_view){word, sizeof head}, m.body);
    m.kind = DSDN_MEMBER_COMMIT;
    m.body = body;
    dsdn_member_write(&m, &key, head);
    dsdn_member_record_add(journal, (struct dsdn_view){head, sizeof head}, body);
}

static bool finds(uint32_t pair_cnt, uint32_t receipt_cnt)
{
    pairs = receipts = 0;
    assert_int_equal(dsdn_accuse_find(&(struct dsdn_accuse_search){&s, genesis, on_found, NULL},
                                      (const char *[]){file.text}, 1, NULL),
                     DSDN_OK);
    return pairs == pair_cnt && receipts == receipt_cnt;
}

static void record_batch(uint64_t epoch, uint64_t sequence, size_t shown_len)
{
    static uint64_t time_ms;
    const struct dsdn_header header = {
        .genesis = {1}, .committee_epoch = epoch, .sequence = sequence, .time_ms = ++time_ms};
    uint8_t bytes[DSDN_HEADER_LEN], digest[32];
    dsdn_header_encode(&header, bytes);
    dsdn_batch_message(bytes, digest);
    record((struct word_said){.subject = 1,
                              .epoch = epoch,
                              .sequence = sequence,
                              .digest = digest,
                              .content = {bytes, sizeof bytes}},
           (struct dsdn_view){bytes, shown_len});
}

static void a_pair_needs_one_epoch_and_both_headers(void **state)
{
    (void)state;
    assert_true(finds(0, 0));
    for (uint32_t round = 0; round < 2; round++) {
        for (uint64_t epoch = 4; epoch > 0; epoch--) {
            record_batch(epoch, 5, DSDN_HEADER_LEN);
            record_batch(epoch, 5, DSDN_HEADER_LEN - 1);
        }
        assert_true(finds(4 * round, 0));
    }
}

static void a_signed_receipt_is_restored_from_the_state(void **state)
{
    (void)state;
    const struct dsdn_event_desc *desc = &dsdn_event_table.events[dsdn_EVENT_receipt_signed];
    struct dsdn_row_receipt *r = ROW(receipt, ID(2));
    uint8_t body[33] = {2, [32] = 3}, payload[512], digest[32];
    struct dsdn_committee_key group;
    uint32_t len;
    record_batch(0, 0, DSDN_HEADER_LEN);
    dsdn_committee_signs(&s, 0, 0, &group);
    r->workload[0] = 3, r->node[0] = 4, r->payer[0] = 5, r->commitment[0] = 6, r->reward = 7, r->paid = 8,
    r->made_ms = 9;
    for (int paid = 0; paid < 2; paid++) {
        r->state = paid ? DSDN_RECEIPT_PAID : DSDN_RECEIPT_OPEN;
        r->kind = paid ? DSDN_RECEIPT_COMPUTE : DSDN_RECEIPT_STORAGE;
        const struct dsdn_ev_receipt_signed e = {.receipt = ID(2),
                                                 .kind = r->kind,
                                                 .workload = ID(3),
                                                 .node = ID(4),
                                                 .payer = ID(5),
                                                 .commitment = paid ? ID(6) : NULL,
                                                 .reward = {0, paid ? 8 : 7},
                                                 .made_ms = 9,
                                                 .group = group.group,
                                                 .signers = {body + 32, 1},
                                                 .signature = zeros};
        assert_int_equal(dsdn_event_encode(desc, 1, &e, payload, sizeof payload, &len, NULL), DSDN_OK);
        assert_int_equal(
            dsdn_embedded_message(desc, 1, "signature", genesis, zeros, 0, payload, len, digest, NULL),
            DSDN_OK);
        const struct word_said said = {.subject = 2, .digest = digest, .content = {payload, len}};
        record(said, (struct dsdn_view){zeros, 33});
        record(said, (struct dsdn_view){body, 32});
        assert_true(finds(0, 0));
        record(said, (struct dsdn_view){body, 33});
        UNLESS(finds(0, 1), r->made_ms, 10);
    }
}

static void pairs_are_found_among_many_messages_of_interleaved_epochs(void **state)
{
    (void)state;
    for (uint64_t i = 0; i < 520; i++) record_batch(i % 2, i % 518 / 2, DSDN_HEADER_LEN);
    assert_true(finds(2, 0));
}

static void evidence_is_joined_across_journals_and_reported_once(void **state)
{
    (void)state;
    const struct path second = sub(&dir, "second");
    const char *paths[] = {file.text, file.text, second.text};
    record_batch(1, 5, DSDN_HEADER_LEN);
    dsdn_member_record_close(journal);
    assert_int_equal(dsdn_member_record_open(second.text, genesis, 1 << 20, &journal, NULL), DSDN_OK);
    record_batch(1, 5, DSDN_HEADER_LEN);
    for (uint32_t cnt = 2; cnt <= 3; cnt++) {
        pairs = 0;
        assert_int_equal(
            dsdn_accuse_find(&(struct dsdn_accuse_search){&s, genesis, on_found, NULL}, paths, cnt, NULL),
            DSDN_OK);
        assert_int_equal(pairs, cnt == 3);
    }
}

static void both_words_of_a_pair_must_be_signed_by_the_member(void **state)
{
    (void)state;
    for (uint8_t i = 0; i < 16; i++) {
        dsdn_sign_key_from_seed(&key, ID(i % 2));
        record_batch(1, i / 2, DSDN_HEADER_LEN);
    }
    assert_true(finds(0, 0));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_pair_needs_one_epoch_and_both_headers),
        TEST(a_signed_receipt_is_restored_from_the_state),
        TEST(pairs_are_found_among_many_messages_of_interleaved_epochs),
        TEST(evidence_is_joined_across_journals_and_reported_once),
        TEST(both_words_of_a_pair_must_be_signed_by_the_member),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
