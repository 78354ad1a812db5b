/* Disputes about what members of committees have signed (docs/rules/disputes.md): every check in its order,
 * and who pays. */
#include "tests/roles/dispute_rig.h"

/* Member `who` signs a receipt of BOB's that these seats are said to sign. */
static uint32_t receipt_word(uint32_t who, uint8_t signers, uint8_t *out, struct word_share *share)
{
    static const uint8_t nobody[32], unsigned_[64], some[32] = {7};
    const struct dsdn_event_desc *desc = &dsdn_event_table.events[dsdn_EVENT_receipt_signed];
    struct dsdn_ev_receipt_signed e = {.receipt = some,
                                       .kind = 1,
                                       .workload = key_bytes(&chain, BOB),
                                       .node = key_bytes(&chain, NODE_0),
                                       .payer = key_bytes(&chain, BOB),
                                       .reward = {0, 5},
                                       .group = group.key,
                                       .signers = {&signers, 1},
                                       .signature = unsigned_};
    uint8_t payload[512], digest[32];
    uint32_t len;
    assert_int_equal(dsdn_event_encode(desc, 1, &e, payload, sizeof payload, &len, NULL), 0);
    assert_int_equal(dsdn_embedded_message(desc, 1, "signature", chain.log.genesis.hash, nobody, 0, payload,
                                           len, digest, NULL),
                     0);
    word_sign(share, group.shares, 3, who, group.key, digest, signers);
    return word_put(&(struct word_said){.genesis = chain.log.genesis.hash,
                                        .key = &group.members[who],
                                        .from = group.ids[who],
                                        .subject = 2,
                                        .digest = digest,
                                        .content = {payload, len},
                                        .share = share},
                    out);
}

static void two_batches_close_the_key_from_version_4_on(void **unused)
{
    (void)unused;
    uint8_t evidence[2 * WORD_MOST];
    uint8_t usual = rent_version;
    rent_version = 4;
    open_seated(0);
    rent_version = usual;
    gives(OK, chain_event(&chain, CAROL, dsdn_EVENT_delegated,
                          &(struct dsdn_ev_delegated){validators[1], {0, 100 * TOKEN}}));
    chain_at(&chain, chain.time_ms + 10000);
    gives(OK, open_by(BOB, TWO_BATCHES, evidence, two_words(1, 70, 1200, evidence)));
    assert_int_equal(newest()->slashed, STAKE / 10 + 10 * TOKEN);
    assert_true(dsdn_validator_closed(chain_state(&chain), validators[1]));
    assert_false(dsdn_validator_active(chain_state(&chain), validators[1]));
    chain_close(&chain);
}

/* A member can sign any number of such receipts, and each is a fault of its own. */
static void delegators_do_not_pay_for_false_receipts(void **unused)
{
    (void)unused;
    uint8_t evidence[WORD_MOST], usual = rent_version;
    struct word_share share;
    rent_version = 4;
    open_seated(2);
    rent_version = usual;
    gives(OK, chain_event(&chain, CAROL, dsdn_EVENT_delegated,
                          &(struct dsdn_ev_delegated){validators[0], {0, 100 * TOKEN}}));
    chain_at(&chain, chain.time_ms + 10000);
    gives(OK, open_by(BOB, WRONG_SIGNERS, evidence, receipt_word(0, 3, evidence, &share)));
    assert_int_equal(newest()->slashed, STAKE / 200);
    assert_int_equal(dsdn_delegation_pool_at(chain_state(&chain), 0)->bonded, 100 * TOKEN);
    chain_close(&chain);
}

static void who_signs_two_batches_pays(void **unused)
{
    (void)unused;
    uint8_t evidence[2 * WORD_MOST], bent[2 * WORD_MOST];
    open_seated(0);
    uint32_t len = two_words(1, 70, 1200, evidence), half = len / 2;
    gives(NO(EVIDENCE_KIND), open_by(BOB, 0, evidence, len));
    gives(NO(EVIDENCE_SHAPE), open_by(BOB, TWO_BATCHES, evidence, half));
    gives(NO(EVIDENCE_SHAPE), open_by(BOB, TWO_BATCHES, evidence, len - 1));
    memcpy(bent, evidence + half, half), memcpy(bent + half, evidence, half);
    gives(NO(EVIDENCE_SHAPE), open_by(BOB, TWO_BATCHES, bent, len)); /* out of order */
    static const uint16_t places[] = {0, 5, 7, 12, 44, 52, 68, 100, 196, 260, 262 + 40};
    for (size_t i = 0; i < sizeof places / sizeof *places; i++) {
        memcpy(bent, evidence, len);
        bent[places[i]] ^= 1;
        gives(NO(EVIDENCE_SHAPE), open_by(BOB, TWO_BATCHES, bent, len));
    }
    memcpy(bent, evidence, len);
    bent[9] ^= 0x40, bent[half + 9] ^= 0x40; /* from */
    gives(NO(SEAT_UNKNOWN), open_by(BOB, TWO_BATCHES, bent, len));
    struct dsdn_sys_row_committee *committee = dsdn_sys_committee_edit(chain_state(&chain), 0);
    committee->group_public[0] ^= 1; /* on a fork of the log the epoch has another committee */
    gives(NO(SEAT_UNKNOWN), open_by(BOB, TWO_BATCHES, evidence, len));
    committee->group_public[0] ^= 1;
    memcpy(bent, evidence, len);
    bent[half + 140] ^= 1;
    chain_set(&chain, "dispute_bond", (int64_t)(1000 * TOKEN) - 9);
    gives(NO(BALANCE_TOO_LOW), open_by(BOB, TWO_BATCHES, bent, len));
    chain_set(&chain, "dispute_bond", (int64_t)(1000 * TOKEN) - 10);
    gives(DSDN_RESULT(BAD_SIGNATURE), open_by(BOB, TWO_BATCHES, bent, len));

    uint64_t balance = chain_balance(&chain, BOB);
    gives(OK, open_by(BOB, TWO_BATCHES, evidence, len));
    assert_int_equal(newest()->result, 1);
    assert_int_equal(newest()->sequence, 70);
    assert_int_equal(newest()->slashed, STAKE / 10);
    assert_memory_equal(newest()->member, group.members[1].public_key, 32);
    assert_int_equal(chain_balance(&chain, BOB), balance - 10); /* the row, and no bond */
    for (uint32_t i = 0; i < SEATS; i++) assert_int_equal(staked(i), i == 1 ? STAKE - STAKE / 10 : STAKE);
    assert_int_equal(dsdn_dispute_losses(chain_state(&chain), group.members[1].public_key).cnt, 1);
    assert_int_equal(dsdn_dispute_losses(chain_state(&chain), validators[1]).units, STAKE / 10);
    assert_int_equal(dsdn_dispute_losses(chain_state(&chain), validators[0]).cnt, 0);
    gives(NO(EVIDENCE_USED), open_by(CAROL, TWO_BATCHES, evidence, len));
    len = two_words(1, 70, 3, evidence);
    gives(NO(EVIDENCE_USED), open_by(CAROL, TWO_BATCHES, evidence, len)); /* by other batches, too */
    chain_close(&chain);
}

/* On a fork of the log another committee may have the same epoch, and the same member in it. */
static void batches_of_two_committees_are_no_fault(void **unused)
{
    (void)unused;
    uint8_t words[2][WORD_MOST], evidence[2 * WORD_MOST], key[32];
    struct word_share share;
    open_seated(0);
    uint32_t len = batch_word(1, 70, 100, 1, words[0], &share);
    memcpy(key, group.key, 32);
    memcpy(group.key, group.public_shares[0], 32);
    for (uint8_t mark = 2; mark == 2 || memcmp(words[0] + 68, words[1] + 68, 32) > 0; mark++)
        batch_word(1, 70, 100, mark, words[1], &share); /* until it is the second in the evidence */
    memcpy(group.key, key, 32);
    memcpy(evidence, words[0], len);
    memcpy(evidence + len, words[1], len);
    gives(NO(EVIDENCE_SHAPE), open_by(BOB, TWO_BATCHES, evidence, 2 * len));
    chain_close(&chain);
}

static void who_accuses_in_vain_pays(void **unused)
{
    (void)unused;
    uint8_t evidence[2 * WORD_MOST + 21 * WORD_SIGNER];
    struct word_share share;
    open_seated(0);
    chain_set(&chain, "dispute_bond", 500);
    uint64_t balance = chain_balance(&chain, BOB), treasury = chain_supply(&chain)->treasury;
    uint32_t len = two_words(1, 70, 1201, evidence); /* the first could count no more */
    gives(OK, open_by(BOB, TWO_BATCHES, evidence, len));
    assert_int_equal(newest()->result, 2);
    assert_int_equal(newest()->slashed, 0);
    assert_int_equal(chain_balance(&chain, BOB), balance - 510);
    assert_int_equal(chain_supply(&chain)->treasury, treasury + 510);
    gives(NO(EVIDENCE_USED), open_by(CAROL, TWO_BATCHES, evidence, len));
    len = two_words(1, 70, 1200, evidence); /* it stands in the way of no better one */
    gives(OK, open_by(CAROL, TWO_BATCHES, evidence, len));
    assert_int_equal(newest()->result, 1);

    len = batch_word(2, 71, 100, 1, evidence, &share);
    memcpy(evidence + len, share.list, share.list_len);
    gives(OK, open_by(BOB, WRONG_PARTIAL, evidence, len + share.list_len));
    assert_int_equal(newest()->result, 2);
    len = receipt_word(2, 7, evidence, &share);
    gives(OK, open_by(BOB, WRONG_SIGNERS, evidence, len));
    assert_int_equal(newest()->result, 2);
    assert_int_equal(staked(2), STAKE);
    assert_int_equal(chain_balance(&chain, BOB), balance - 3 * 510);
    chain_close(&chain);
}

/* The partial signature of another message, and one for a list that has no points in it. */
static void who_signs_wrongly_pays(void **unused)
{
    (void)unused;
    uint8_t evidence[WORD_MOST + 21 * WORD_SIGNER];
    struct word_share share, other;
    open_seated(0);
    chain_set(&chain, "slash_ceremony_bps", 100);
    for (uint32_t who = 0; who < 2; who++) {
        uint32_t len = receipt_word(who, 7, evidence, &share);
        struct word_said said = {.genesis = chain.log.genesis.hash,
                                 .key = &group.members[who],
                                 .from = group.ids[who],
                                 .subject = 2,
                                 .digest = evidence + 68,
                                 .content = {evidence + 262, len - 262},
                                 .share = &share};
        uint8_t wrong[WORD_MOST + 21 * WORD_SIGNER];
        word_sign(&other, group.shares, 3, who, group.key, group.key, 5);
        if (who)
            memset(share.list + 2, 0, 32);
        else
            memcpy(share.partial, other.partial, 32);
        word_put(&said, wrong);
        memcpy(wrong + len, other.list, other.list_len);
        gives(NO(EVIDENCE_SHAPE),
              open_by(BOB, WRONG_PARTIAL, wrong, len + other.list_len)); /* other signers */
        gives(NO(EVIDENCE_SHAPE), open_by(BOB, WRONG_PARTIAL, wrong, len));
        memcpy(wrong + len, share.list, share.list_len);
        gives(OK, open_by(BOB, WRONG_PARTIAL, wrong, len + share.list_len));
        assert_int_equal(newest()->result, 1);
        assert_int_equal(staked(who), STAKE - STAKE / 100);
        gives(NO(EVIDENCE_USED),
              open_by(BOB, WRONG_PARTIAL, wrong, len + share.list_len)); /* once an epoch */
    }
    chain_close(&chain);
}

/* Too few; one beyond the seats. */
static void who_signs_for_nobody_pays(void **unused)
{
    (void)unused;
    uint8_t evidence[WORD_MOST];
    struct word_share share;
    open_seated(2);
    uint32_t len = batch_word(3 - 1, 70, 100, 1, evidence, &share);
    gives(NO(EVIDENCE_SHAPE), open_by(BOB, WRONG_SIGNERS, evidence, len));
    for (uint32_t who = 0; who < 2; who++) {
        len = receipt_word(who, who ? 0x13 : 3, evidence, &share);
        gives(OK, open_by(BOB, WRONG_SIGNERS, evidence, len));
        assert_int_equal(newest()->result, 1);
        assert_int_equal(newest()->receipt[0], 7);
        assert_int_equal(staked(who), STAKE - STAKE / 200);
    }
    chain_close(&chain);
}

/* An authority names whom it likes: nobody else's stake stands behind its committee. */
static void nobody_answers_unasked(void **unused)
{
    (void)unused;
    uint8_t evidence[2 * WORD_MOST];
    open_seated(1);
    uint32_t len = two_words(1, 70, 3, evidence);
    gives(OK, open_by(BOB, TWO_BATCHES, evidence, len));
    assert_int_equal(newest()->result, 1);
    assert_int_equal(newest()->slashed, 0);
    assert_int_equal(staked(1), STAKE);
    assert_false(dsdn_committee_bound(chain_state(&chain), validators[1]));
    chain_close(&chain);
}

static void set_lag(int64_t from, int64_t to)
{
    struct dsdn_ev_param_changed e = {.key = {(const uint8_t *)"origin_lag_max", 14},
                                      .old_value = from,
                                      .new_value = to,
                                      .effective = chain.height};
    gives(OK, chain_event(&chain, CAROL, dsdn_EVENT_param_changed, &e));
    chain_apply(&chain);
    assert_int_equal(DSDN_SETTING(chain_state(&chain), origin_lag_max), to);
}

/* Who signed another batch when the first could count no more did no wrong, whatever founders decide later.
 */
static void a_higher_lag_convicts_nobody(void **unused)
{
    (void)unused;
    uint8_t evidence[2 * WORD_MOST];
    on_primary = true;
    open_seated(0);
    on_primary = false;
    make_founder(CAROL);
    set_lag(1200, 600);
    uint32_t len = two_words(1, 70, 601, evidence);
    set_lag(600, 900);
    set_lag(900, 5000); /* the lowest counts */
    gives(OK, open_by(BOB, TWO_BATCHES, evidence, len));
    assert_int_equal(newest()->result, 2);
    len = two_words(1, 70, 600, evidence);
    gives(OK, open_by(BOB, TWO_BATCHES, evidence, len));
    assert_int_equal(newest()->result, 1);
    set_lag(5000, 100); /* and so does what is in force */
    len = two_words(1, 71, 101, evidence);
    gives(OK, open_by(BOB, TWO_BATCHES, evidence, len));
    assert_int_equal(newest()->result, 2);
    chain_close(&chain);
}

/* Who makes the keys otherwise has another state. */
static void a_row_is_as_the_page_says(void **unused)
{
    (void)unused;
    uint8_t evidence[1 + 2 * WORD_MOST] = {0}, columns[81] = {TWO_BATCHES}, key[32];
    struct dsdn_conviction conviction;
    open_seated(0);
    uint32_t len = two_words(1, 70, 1201, evidence + 1);
    gives(OK, open_by(BOB, TWO_BATCHES, evidence + 1, len));
    dsdn_tagged("dsdn/dispute/2", evidence, 1 + len, key);
    assert_memory_equal(newest()->dispute, key, 32);
    assert_int_equal(dsdn_dispute_losses(chain_state(&chain), group.members[1].public_key).cnt, 0);

    len = two_words(1, 70, 3, evidence);
    memcpy(columns + 1, group.members[1].public_key, 32);
    dsdn_store64(columns + 41, 70);
    dsdn_tagged("dsdn/dispute/2", columns, sizeof columns, key);
    assert_true(dsdn_dispute_proves(chain_state(&chain), chain.log.genesis.hash, DSDN_DISPUTE_BATCHES,
                                    (struct dsdn_view){evidence, len}, &conviction));
    assert_true(conviction.epoch == 0 && conviction.sequence == 70);
    assert_memory_equal(conviction.dispute, key, 32);
    gives(OK, open_by(CAROL, TWO_BATCHES, evidence, len));
    assert_memory_equal(newest()->dispute, key, 32);
    assert_memory_equal(newest()->opener, key_bytes(&chain, CAROL), 32);
    assert_true(newest()->kind == TWO_BATCHES && newest()->epoch == 0 && newest()->time_ms == chain.time_ms);
    chain_close(&chain);
}

/* Every honest member has signed such pairs. */
static void two_words_that_are_no_fault(void **unused)
{
    (void)unused;
    enum { SAME, SEQUENCES, MEMBERS, RECEIPT, CASES };
    uint8_t words[2][WORD_MOST], evidence[2 * WORD_MOST];
    struct word_share share;
    open_seated(0);
    uint32_t lens[2] = {batch_word(1, 0, 100, 1, words[0], &share)};
    for (int which = SAME; which < CASES; which++) {
        lens[1] = which == RECEIPT ? receipt_word(1, 7, words[1], &share)
                                   : batch_word(which == MEMBERS ? 2 : 1, which == SEQUENCES, 100,
                                                which == SAME ? 1 : 2, words[1], &share);
        for (int first = 0; first < 2; first++) {
            memcpy(evidence, words[first], lens[first]);
            memcpy(evidence + lens[first], words[!first], lens[!first]);
            gives(NO(EVIDENCE_SHAPE), open_by(BOB, TWO_BATCHES, evidence, lens[0] + lens[1]));
        }
    }
    chain_close(&chain);
}

/* A member's signature covers only the digest, so the content must be checked against it. */
static void the_content_of_a_word_must_match_its_digest(void **unused)
{
    enum { SUBJECT = 6, EPOCH = 44, DIGEST = 68, CONTENT = 262 };
    static const uint16_t places[] = {SUBJECT, EPOCH, DIGEST + 31, CONTENT};
    uint8_t evidence[2 * WORD_MOST];
    struct word_share share;
    (void)unused;
    open_seated(0);
    uint32_t len = two_words(1, 70, 3, evidence);
    evidence[DIGEST + 31] ^= 1;
    gives(NO(EVIDENCE_SHAPE), open_by(BOB, TWO_BATCHES, evidence, len));
    for (size_t i = 0; i < sizeof places / sizeof *places; i++) {
        len = receipt_word(1, 3, evidence, &share);
        memcpy(evidence + len, share.list, share.list_len);
        evidence[places[i]] ^= 1;
        gives(NO(EVIDENCE_SHAPE), open_by(BOB, WRONG_PARTIAL, evidence, len + share.list_len));
    }
    evidence[CONTENT] ^= 1;
    gives(OK, open_by(BOB, WRONG_PARTIAL, evidence, len + share.list_len));
    chain_close(&chain);
}

/* Anybody can write a member's name on a word, or a byte behind it. */
static void each_word_needs_its_signature(void **unused)
{
    (void)unused;
    uint8_t evidence[2 * WORD_MOST] = {0};
    struct word_share share;
    open_seated(0);
    uint32_t len = two_words(1, 70, 3, evidence);
    gives(NO(EVIDENCE_SHAPE), open_by(BOB, TWO_BATCHES, evidence, len + 1));
    evidence[140] ^= 1;
    gives(DSDN_RESULT(BAD_SIGNATURE), open_by(BOB, TWO_BATCHES, evidence, len));
    len = receipt_word(1, 3, evidence, &share);
    gives(NO(EVIDENCE_SHAPE), open_by(BOB, WRONG_SIGNERS, evidence, len + 1));
    evidence[140] ^= 1;
    gives(DSDN_RESULT(BAD_SIGNATURE), open_by(BOB, WRONG_SIGNERS, evidence, len));
    assert_int_equal(staked(1), STAKE);
    chain_close(&chain);
}

/* Once an epoch, not once for ever. */
static void the_same_fault_in_another_epoch_is_another(void **unused)
{
    (void)unused;
    const uint8_t key[10] = {[7] = 1};
    uint8_t evidence[WORD_MOST + 21 * WORD_SIGNER], bytes[DSDN_HEADER_LEN], digest[32];
    struct word_share share;
    open_seated(0);
    struct dsdn_state *s = chain_state(&chain);
    assert_int_equal(dsdn_table_reserve(&s->tables[dsdn_sys_TABLE_committee], 1, NULL), 0);
    assert_int_equal(dsdn_table_reserve(&s->tables[dsdn_sys_TABLE_committee_member], 1, NULL), 0);
    memcpy(dsdn_sys_committee_edit(s, dsdn_sys_committee_insert(s, key))->group_public, group.key, 32);
    struct dsdn_sys_row_committee_member *seat =
        dsdn_sys_committee_member_edit(s, dsdn_sys_committee_member_insert(s, key));
    memcpy(seat->coordinator_id, group.members[0].public_key, 32);
    memcpy(seat->validator_id, validators[3], 32);
    memcpy(seat->share_public, group.public_shares[0], 32);
    seat->share_index = group.ids[0];
    dsdn_state_settle(s);
    for (uint64_t epoch = 0; epoch < 2; epoch++) {
        struct dsdn_header header = {.committee_epoch = epoch};
        memcpy(header.genesis, chain.log.genesis.hash, 32);
        memcpy(header.publisher, group.key, 32);
        dsdn_header_encode(&header, bytes);
        dsdn_batch_message(bytes, digest);
        word_sign(&share, group.shares, 3, 0, group.key, digest, 1);
        share.partial[0] ^= 1;
        uint32_t len = word_put(&(struct word_said){.genesis = chain.log.genesis.hash,
                                                    .key = &group.members[0],
                                                    .from = group.ids[0],
                                                    .subject = 1,
                                                    .epoch = epoch,
                                                    .digest = digest,
                                                    .content = {bytes, sizeof bytes},
                                                    .share = &share},
                                evidence);
        memcpy(evidence + len, share.list, share.list_len);
        gives(OK, open_by(BOB, WRONG_PARTIAL, evidence, len + share.list_len));
        assert_true(newest()->result == 1 && newest()->epoch == epoch);
        assert_int_equal(staked(epoch ? 3 : 0), STAKE - STAKE / 200);
    }
    chain_close(&chain);
}

static void without_money_nothing_is_judged(void **unused)
{
    (void)unused;
    chain_open(&chain, &(struct chain_options){.level = 1, .version = 2});
    gives(DSDN_RESULT(DISABLED), open_by(BOB, TWO_BATCHES, "", 0));
    gives(DSDN_RESULT(DISABLED), resolve(BOB, group.key, 0));
    chain_close(&chain);
}

static void batches_of_two_epochs_are_no_fault(void **unused)
{
    (void)unused;
    uint8_t words[2][WORD_MOST], evidence[2 * WORD_MOST];
    struct word_share share;
    open_seated(0);
    for (uint8_t mark = 1; mark <= 8; mark++) { /* so that either epoch comes first */
        word_epoch = 1;
        batch_word(1, 70, 100, mark, words[1], &share);
        word_epoch = 0;
        uint32_t len = batch_word(1, 70, 100, mark, words[0], &share);
        int first = memcmp(words[0] + 68, words[1] + 68, 32) > 0;
        memcpy(evidence, words[first], len);
        memcpy(evidence + len, words[!first], len);
        gives(NO(EVIDENCE_SHAPE), open_by(BOB, TWO_BATCHES, evidence, 2 * len));
    }
    chain_close(&chain);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(who_signs_two_batches_pays),
        cmocka_unit_test(two_batches_close_the_key_from_version_4_on),
        cmocka_unit_test(batches_of_two_committees_are_no_fault),
        cmocka_unit_test(who_accuses_in_vain_pays),
        cmocka_unit_test(who_signs_wrongly_pays),
        cmocka_unit_test(who_signs_for_nobody_pays),
        cmocka_unit_test(delegators_do_not_pay_for_false_receipts),
        cmocka_unit_test(nobody_answers_unasked),
        cmocka_unit_test(a_higher_lag_convicts_nobody),
        cmocka_unit_test(a_row_is_as_the_page_says),
        cmocka_unit_test(two_words_that_are_no_fault),
        cmocka_unit_test(the_content_of_a_word_must_match_its_digest),
        cmocka_unit_test(each_word_needs_its_signature),
        cmocka_unit_test(the_same_fault_in_another_epoch_is_another),
        cmocka_unit_test(without_money_nothing_is_judged),
        cmocka_unit_test(batches_of_two_epochs_are_no_fault),
    };
    if (dsdn_sign_self_test(NULL)) return 1;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
