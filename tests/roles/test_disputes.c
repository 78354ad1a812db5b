/* Disputes about members of committees (docs/rules/disputes.md): every check in its order, who pays, and
 * that the stake is there when a member is judged. */
#include "tests/support/rent_util.h"

#include "tests/support/group_keys.h"
#include "tests/support/member_words.h"
#include "tests/support/scratch.h"

#include "roles/committee/committee.h"
#include "roles/duty/queries.h"
#include "sinks/committee/accuse.h"
#include "sinks/committee/applicant.h"
#include "sinks/committee/record.h"

enum { SEATS = 4, STAKE = 100000 };
enum { TWO_BATCHES = DSDN_DISPUTE_BATCHES, WRONG_PARTIAL, MISSING_RECEIPT, WRONG_SIGNERS };

static struct chain chain;
static struct file file;
static struct group group;
static uint8_t validators[SEATS][32];
static bool on_primary; /* the next network is */

/* A committee of four that made its key in a ceremony, each seat with a validator behind it; NODE_0 to NODE_0
 * + 2 keep a file of BOB.  method: column of committee. */
static void open_seated(uint8_t method)
{
    struct dsdn_rec_validator_entry entries[SEATS];
    static struct dsdn_error error;
    uint8_t key[10] = {0};
    for (uint32_t i = 0; i < SEATS; i++) {
        made_key(900 + i, validators[i]);
        entries[i] = (struct dsdn_rec_validator_entry){
            .id = validators[i], .stake = {0, STAKE}, .name = {(const uint8_t *)"v", 1}};
    }
    if (!group.cnt) group_make(&group, 3, SEATS);
    rent_open(&chain, (struct chain_options){.parameters = {{"dispute_bond", 500},
                                                            {"receipt_min", 10},
                                                            {"row_fee", 10},
                                                            {"stake_min_validator", 1000},
                                                            {"unbonding_ms", 50000},
                                                            {"validator_epoch_ms", 10000}},
                                             .primary = on_primary,
                                             .validator_cnt = SEATS,
                                             .validators = entries});
    struct dsdn_state *s = chain_state(&chain);
    assert_int_equal(dsdn_table_reserve(&s->tables[dsdn_sys_TABLE_committee], 1, &error), 0);
    assert_int_equal(dsdn_table_reserve(&s->tables[dsdn_sys_TABLE_committee_member], SEATS, &error), 0);
    struct dsdn_sys_row_committee *row = dsdn_sys_committee_edit(s, dsdn_sys_committee_insert(s, key));
    memcpy(row->group_public, group.key, 32);
    row->threshold = 3;
    row->state = 1;
    row->method = method;
    for (; key[9] < SEATS; key[9]++) {
        struct dsdn_sys_row_committee_member *seat =
            dsdn_sys_committee_member_edit(s, dsdn_sys_committee_member_insert(s, key));
        memcpy(seat->coordinator_id, group.members[key[9]].public_key, 32);
        memcpy(seat->validator_id, validators[key[9]], 32);
        memcpy(seat->share_public, group.public_shares[key[9]], 32);
        seat->share_index = group.ids[key[9]];
    }
    dsdn_state_settle(s);
}

static uint64_t staked(uint32_t who)
{
    const struct dsdn_row_stake *stake =
        dsdn_chain_stake(chain_state(&chain), validators[who], validators[who]);
    return stake->amount + stake->unbonding;
}

static dsdn_outcome open_by(int person, uint8_t kind, const void *evidence, size_t len)
{
    struct dsdn_ev_dispute_opened e = {.kind = kind, .evidence = {evidence, len}};
    return chain_event(&chain, person, dsdn_EVENT_dispute_opened, &e);
}

static const struct dsdn_row_dispute *newest(void)
{
    const struct dsdn_table *t = &chain_state(&chain)->tables[dsdn_TABLE_dispute];
    assert_int_not_equal(t->live_cnt, 0);
    return dsdn_dispute_at(chain_state(&chain), t->live_cnt - 1);
}

/* ---- words ---- */

static uint64_t word_epoch; /* of the words that batch_word makes */

/* Member `who` signs the header of a batch that never came. */
static uint32_t batch_word(uint32_t who, uint64_t sequence, uint64_t height, uint8_t mark, uint8_t *out,
                           struct word_share *share)
{
    struct dsdn_header header = {
        .sequence = sequence, .time_ms = 5, .committee_epoch = word_epoch, .origin = {.height = height}};
    uint8_t bytes[DSDN_HEADER_LEN], digest[32];
    memcpy(header.genesis, chain.log.genesis.hash, 32);
    memcpy(header.publisher, group.key, 32);
    header.body_hash[0] = mark;
    dsdn_header_encode(&header, bytes);
    dsdn_batch_message(bytes, digest);
    word_sign(share, group.shares, 3, who, group.key, digest, mark);
    return word_put(&(struct word_said){.genesis = chain.log.genesis.hash,
                                        .key = &group.members[who],
                                        .from = group.ids[who],
                                        .subject = 1,
                                        .sequence = sequence,
                                        .epoch = word_epoch,
                                        .digest = digest,
                                        .content = {bytes, sizeof bytes},
                                        .share = share},
                    out);
}

static uint32_t two_words(uint32_t who, uint64_t sequence, uint64_t heights, uint8_t *out)
{
    uint8_t one[WORD_MOST], two[WORD_MOST];
    struct word_share share;
    uint32_t len = batch_word(who, sequence, 100, 1, one, &share);
    batch_word(who, sequence, 100 + heights, 2, two, &share);
    bool ordered = memcmp(one + 68, two + 68, 32) < 0;
    memcpy(out, ordered ? one : two, len);
    memcpy(out + len, ordered ? two : one, len);
    return 2 * len;
}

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

/* ---- */

static void two_batches_close_the_key_from_version_4_on(void **unused)
{
    (void)unused;
    uint8_t evidence[2 * WORD_MOST];
    uint8_t usual = rent_version;
    rent_version = 4;
    open_seated(0);
    rent_version = usual;
    gives(OK, chain_event(&chain, CAROL, dsdn_EVENT_delegated, &(struct dsdn_ev_delegated){validators[1], {0, 100 * TOKEN}}));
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
    gives(OK, chain_event(&chain, CAROL, dsdn_EVENT_delegated, &(struct dsdn_ev_delegated){validators[0], {0, 100 * TOKEN}}));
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

/* ---- journals ---- */

/* What somebody asked member `who` about a word of its, as the journal has it: the batch, then the signers.
 */
static void record(struct dsdn_member_record *journal, uint32_t leader, const uint8_t *word,
                   const struct word_share *share)
{
    struct dsdn_member_message partial, ask;
    uint8_t head[DSDN_MEMBER_HEAD_LEN];
    assert_int_equal(dsdn_member_read(word, 260, &partial, NULL), 0);
    ask = partial;
    ask.from = group.ids[leader];
    ask.kind = DSDN_MEMBER_COMMIT;
    ask.body = (struct dsdn_view){word + 262, DSDN_HEADER_LEN};
    dsdn_member_write(&ask, &group.members[leader], head);
    dsdn_member_record_add(journal, (struct dsdn_view){head, sizeof head}, ask.body);
    ask.kind = DSDN_MEMBER_SIGN;
    ask.body = (struct dsdn_view){share->list, share->list_len};
    dsdn_member_write(&ask, &group.members[leader], head);
    dsdn_member_record_add(journal, (struct dsdn_view){head, sizeof head}, ask.body);
    dsdn_member_record_add(journal, (struct dsdn_view){word, DSDN_MEMBER_HEAD_LEN}, partial.body);
}

struct found {
    uint32_t cnt;
    enum dsdn_dispute_kind kind[4];
    uint8_t bytes[4][2 * WORD_MOST + 21 * WORD_SIGNER];
    size_t len[4];
};

static int on_found(void *self, const struct dsdn_accusation *e, struct dsdn_error *error)
{
    struct found *f = self;
    (void)error;
    assert_in_range(f->cnt, 0, 3);
    assert_memory_equal(e->of.member, group.members[2].public_key, 32);
    memcpy(f->bytes[f->cnt], e->bytes.bytes, e->bytes.len);
    f->kind[f->cnt] = e->kind;
    f->len[f->cnt++] = e->bytes.len;
    return 0;
}

/* Member 2 signs one batch for this leader and another one for that, and twice what is no signature; member 1
 * does nothing wrong.  Together the journals of both leaders show it. */
static void journals_convict(void **unused)
{
    (void)unused;
    uint8_t word[WORD_MOST], wrong[WORD_MOST];
    struct word_share share;
    struct dsdn_member_record *journal;
    static struct found found;
    static struct dsdn_error error;
    struct path dir = scratch_make();
    char paths[2][4096];
    open_seated(0);
    for (uint32_t i = 0; i < 2; i++) {
        snprintf(paths[i], sizeof paths[i], "%.4000s/%u", dir.text, i);
        assert_int_equal(dsdn_member_record_open(paths[i], chain.log.genesis.hash, 1 << 20, &journal, &error),
                         0);
        batch_word(2, 70, 100 + i, (uint8_t)i, word, &share);
        record(journal, i, word, &share);
        batch_word(1, 71, 100, 1, word, &share);
        record(journal, i, word, &share);
        batch_word(2, 80 + i, 100, 1, word, &share);
        share.partial[0] ^= 1;
        word_put(&(struct word_said){.genesis = chain.log.genesis.hash,
                                     .key = &group.members[2],
                                     .from = group.ids[2],
                                     .subject = 1,
                                     .sequence = 80 + i,
                                     .digest = word + 68,
                                     .content = {word + 262, DSDN_HEADER_LEN},
                                     .share = &share},
                 wrong);
        record(journal, i, wrong, &share);
        dsdn_member_record_close(journal);
    }
    const char *const both[] = {paths[0], paths[1]};
    const struct dsdn_accuse_search search = {chain_state(&chain), chain.log.genesis.hash, on_found, &found};
    assert_int_equal(dsdn_accuse_find(&search, both, 2, &error), 0);
    assert_int_equal(found.cnt, 2);
    for (uint32_t i = 0; i < found.cnt; i++) {
        gives(OK, open_by(BOB, (uint8_t)found.kind[i], found.bytes[i], found.len[i]));
        assert_int_equal(newest()->result, 1);
    }
    found.cnt = 0; /* it is known now */
    assert_int_equal(dsdn_accuse_find(&search, both, 2, &error), 0);
    assert_int_equal(found.cnt, 0);
    scratch_remove(&dir);
    chain_close(&chain);
}

/* One of member `who`'s, of a batch at this height, written into a journal as the answer to this leader. */
static void record_batch(struct dsdn_member_record *journal, uint32_t leader, uint32_t who, uint64_t sequence,
                         uint64_t height, uint8_t mark)
{
    uint8_t word[WORD_MOST];
    struct word_share share;
    batch_word(who, sequence, height, mark, word, &share);
    record(journal, leader, word, &share);
}

/* Who signs one batch for two leaders, or another one when the first can count no more, did nothing wrong;
 * and what others write under somebody's name is nothing, and does not hide what he did. */
static void journals_convict_nobody_else(void **unused)
{
    (void)unused;
    struct dsdn_member_record *journal;
    struct word_share share;
    static struct found found;
    static struct dsdn_error error;
    struct path dir = scratch_make(), written = dir;
    uint8_t word[WORD_MOST], forged[WORD_MOST];
    open_seated(0);
    strcat(written.text, "/journal");
    const char *const path[] = {written.text};
    const struct dsdn_accuse_search search = {chain_state(&chain), chain.log.genesis.hash, on_found, &found};
    assert_int_equal(dsdn_member_record_open(written.text, chain.log.genesis.hash, 1 << 20, &journal, &error),
                     0);
    for (uint32_t leader = 0; leader < 2; leader++) {
        record_batch(journal, leader, 1, 70, 100, 1);
        record_batch(journal, leader, 0, 71, 100 + leader * 1201, (uint8_t)leader);
        record_batch(journal, leader, leader, 72, 100, (uint8_t)leader);
    }
    for (uint32_t who = 0; who < 3; who += 2) { /* the journal's owner signs in the name of two others */
        batch_word(who, 73, 100, 1, word, &share);
        memcpy(forged, word, sizeof forged);
        forged[262 + 40] ^= 1; /* another batch than was signed */
        record(journal, 1, forged, &share);
        record(journal, 1, word, &share);
        batch_word(who, 73, 100, 2, word, &share);
        const struct word_said said = {.genesis = chain.log.genesis.hash,
                                       .key = &group.members[1],
                                       .from = group.ids[who],
                                       .subject = 1,
                                       .sequence = 73,
                                       .digest = word + 68,
                                       .content = {word + 262, DSDN_HEADER_LEN},
                                       .share = &share};
        word_put(&said, forged);
        record(journal, 1, forged, &share);
    }
    assert_int_equal(dsdn_accuse_find(&search, path, 1, &error), 0);
    assert_int_equal(found.cnt, 0);

    /* One of the two signed it, too. */
    batch_word(2, 73, 100, 2, word, &share);
    record(journal, 0, word, &share);
    assert_int_equal(dsdn_accuse_find(&search, path, 1, &error), 0); /* it is still in use */
    assert_int_equal(found.cnt, 1);
    assert_int_equal(found.kind[0], TWO_BATCHES);
    gives(OK, open_by(BOB, TWO_BATCHES, found.bytes[0], found.len[0]));
    assert_int_equal(newest()->result, 1);
    for (uint32_t i = 0; i < SEATS; i++) assert_int_equal(staked(i), i == 2 ? STAKE - STAKE / 10 : STAKE);

    /* A file that is cut off proves what is left of it. */
    record_batch(journal, 0, 2, 74, 100, 1);
    record_batch(journal, 0, 2, 74, 100, 2);
    record_batch(journal, 0, 2, 75, 100, 1);
    dsdn_member_record_close(journal);
    struct stat status;
    assert_int_equal(stat(written.text, &status), 0);
    for (off_t cut = 1; cut < 3000; cut += 700) {
        assert_int_equal(truncate(written.text, status.st_size - cut), 0);
        found.cnt = 0;
        assert_int_equal(dsdn_accuse_find(&search, path, 1, &error), 0);
        assert_int_equal(found.cnt, cut < 1300 /* the batch behind it */);
    }
    scratch_remove(&dir);
    chain_close(&chain);
}

static void make_founder(int person)
{
    static struct dsdn_error error;
    struct dsdn_state *s = chain_state(&chain);
    assert_int_equal(dsdn_table_reserve(&s->tables[dsdn_sys_TABLE_founder], 1, &error), 0);
    dsdn_sys_founder_insert(s, key_bytes(&chain, person));
    dsdn_sys_head_edit(s, 0)->founder_m = 1;
    dsdn_state_settle(s);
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

static dsdn_outcome resolve(int by, const uint8_t dispute[32], uint8_t upheld)
{
    struct dsdn_ev_dispute_resolved e = {.dispute = dispute, .upheld = upheld};
    return chain_event(&chain, by, dsdn_EVENT_dispute_resolved, &e);
}

static void founders_decide_about_missing_receipts(void **unused)
{
    (void)unused;
    uint8_t receipt[2][32], dispute[2][32];
    open_seated(0);
    make_founder(CAROL);
    chain_set(&chain, "storage_price", PRICE);
    chain_set(&chain, "rent_grace_ms", 0);
    chain_set(&chain, "answer_ms", 60000);
    gives(OK, rent_pay(&chain, BOB, BOB, 100000));
    file_store(&chain, &file, BOB, 1, 3);
    chain_at(&chain, chain.time_ms + 100000);
    for (int i = 0; i < 2; i++) {
        gives(OK, rent_collect(&chain, NODE_0 + i, BOB));
        memcpy(receipt[i], dsdn_receipt_at(chain_state(&chain), receipt_of(&chain, NODE_0 + i, 0))->receipt,
               32);
    }
    gives(NO(EVIDENCE_SHAPE), open_by(BOB, MISSING_RECEIPT, receipt[0], 31));
    gives(NO(RECEIPT_UNKNOWN), open_by(BOB, MISSING_RECEIPT, group.key, 32));
    gives(DSDN_RESULT(NOT_AUTHORISED), open_by(DAVE, MISSING_RECEIPT, receipt[0], 32));
    chain_at(&chain, chain.time_ms + 59999);
    gives(NO(RECEIPT_NOT_DUE), open_by(BOB, MISSING_RECEIPT, receipt[0], 32));
    chain.time_ms++;
    gives(OK, open_by(BOB, MISSING_RECEIPT, receipt[0], 32)); /* who pays */
    assert_int_equal(newest()->result, 3);
    gives(DSDN_RESULT(NO_EFFECT), open_by(ALICE, MISSING_RECEIPT, receipt[0], 32));
    memcpy(dispute[0], newest()->dispute, 32);
    gives(OK, open_by(ALICE, MISSING_RECEIPT, receipt[1], 32)); /* who operates the node */
    memcpy(dispute[1], newest()->dispute, 32);

    gives(DSDN_RESULT(NOT_AUTHORISED), resolve(BOB, dispute[0], 1));
    gives(NO(DISPUTE_UNKNOWN), resolve(CAROL, receipt[0], 1));
    gives(OK, resolve(CAROL, dispute[0], 1));
    gives(DSDN_RESULT(NO_EFFECT), resolve(CAROL, dispute[0], 1));
    gives(DSDN_RESULT(CONFLICT), resolve(CAROL, dispute[0], 0));
    gives(OK, resolve(CAROL, dispute[1], 0));
    for (uint32_t i = 0; i < SEATS; i++) assert_int_equal(staked(i), STAKE); /* nobody's fault is proven */
    chain_at(&chain, chain.time_ms + 1);
    gives(OK, receipt_claim(&chain, NODE_0, receipt_of(&chain, NODE_0, 2), &file));
    assert_int_not_equal(receipt_of(&chain, NODE_0 + 1, 0), DSDN_NO_ROW);
    gives(NO(RECEIPT_STATE), open_by(BOB, MISSING_RECEIPT, receipt[0], 32));
    chain_close(&chain);
}

/* Puts what a coordinator has to say into a batch; returns how many events, all of which count. */
static uint32_t says(struct dsdn_applicant *a)
{
    static struct dsdn_error error;
    static uint64_t height;
    struct dsdn_view blob;
    height += 100;
    assert_int_equal(dsdn_applicant_word(a, chain_state(&chain), height, chain.time_ms, &blob, &error), 0);
    if (!blob.len) return 0;
    dsdn_applicant_said(a, height);
    assert_int_equal(dsdn_batch_builder_bundle(chain.log.builder, blob.bytes + 36, blob.len - 36, &error), 0);
    chain_apply(&chain);
    for (uint32_t i = 0; i < chain.log.prepared.op_cnt; i++) gives(OK, chain.log.prepared.outcomes[i]);
    return chain.log.prepared.op_cnt;
}

/* A member who would sign says so in the log; that moves no money. */
static void a_member_vouches_for_what_is_left_open(void **unused)
{
    (void)unused;
    on_primary = true;
    open_seated(0);
    on_primary = false;
    chain.height = 101;
    chain_set(&chain, "storage_price", PRICE);
    chain_set(&chain, "rent_grace_ms", 0);
    chain_set(&chain, "answer_ms", 60000);
    chain_set(&chain, "direct_free_ms", 20000);
    struct dsdn_applicant_options o = {.genesis = chain.log.genesis.hash, .key = &group.members[1]};
    struct dsdn_applicant *member = dsdn_applicant_new(&o);
    o.key = &chain.keys[DAVE];
    struct dsdn_applicant *other = dsdn_applicant_new(&o);
    gives(OK, rent_pay(&chain, BOB, BOB, 100000));
    file_store(&chain, &file, BOB, 1, 3);
    chain_at(&chain, chain.time_ms + 100000);
    for (int i = 0; i < 2; i++) gives(OK, rent_collect(&chain, NODE_0 + i, BOB));
    chain_at(&chain, chain.time_ms + 1);
    gives(OK, rent_collect(&chain, NODE_0 + 2, BOB));
    chain_at(&chain, chain.time_ms + 14998);
    assert_int_equal(says(member), 0);
    chain_at(&chain, chain.time_ms + 1);
    assert_int_equal(says(other), 0);
    uint64_t held = chain_supply(&chain)->held;
    assert_int_equal(says(member), 2);
    uint32_t row = receipt_of(&chain, NODE_0, DSDN_RECEIPT_OPEN);
    assert_memory_equal(dsdn_receipt_at(chain_state(&chain), row)->voucher, group.members[1].public_key, 32);
    gives(NO(RECEIPT_UNSIGNED), receipt_claim(&chain, NODE_0, row, NULL));
    assert_int_equal(chain_supply(&chain)->held, held);
    chain_at(&chain, chain.time_ms + 20000);
    assert_int_equal(says(member), 0); /* its free room is not used up by them */
    chain_at(&chain, chain.time_ms + 1);
    assert_int_equal(says(member), 1);
    chain_at(&chain, chain.time_ms + 30000);
    assert_int_equal(says(member), 0);
    dsdn_applicant_free(member);
    dsdn_applicant_free(other);
    chain_close(&chain);
}

/* A receipt that is signed after all is not decided about. */
static void a_late_signature_counts(void **unused)
{
    (void)unused;
    uint8_t receipt[32], dispute[32];
    open_seated(0);
    make_founder(CAROL);
    chain_set(&chain, "storage_price", PRICE);
    chain_set(&chain, "rent_grace_ms", 0);
    gives(OK, rent_pay(&chain, BOB, BOB, 100000));
    file_store(&chain, &file, BOB, 1, 3);
    chain_at(&chain, chain.time_ms + 100000);
    gives(OK, rent_collect(&chain, NODE_0, BOB));
    uint32_t row = receipt_of(&chain, NODE_0, 0);
    memcpy(receipt, dsdn_receipt_at(chain_state(&chain), row)->receipt, 32);
    chain_at(&chain, chain.time_ms + 3600000);
    gives(NO(BALANCE_TOO_LOW), open_by(NODE_0, MISSING_RECEIPT, receipt, 32));
    gives(OK, open_by(ALICE, MISSING_RECEIPT, receipt, 32));
    memcpy(dispute, newest()->dispute, 32);
    dsdn_receipt_edit_indexed(chain_state(&chain), row)->state = 1;
    dsdn_state_settle(chain_state(&chain));
    gives(NO(RECEIPT_STATE), resolve(CAROL, dispute, 1));
    gives(OK, resolve(CAROL, dispute, 0));
    chain_close(&chain);
}

/* Stake that was withdrawn is paid when no word of its seat can be judged any more. */
static void stake_stays_while_it_answers(void **unused)
{
    (void)unused;
    uint8_t evidence[2 * WORD_MOST];
    open_seated(0);
    chain_set(&chain, "handoff_ms", 1000);
    gives(OK, chain_stand_down(&chain, validators[1], STAKE));
    chain_at(&chain, chain.time_ms + 60000);
    assert_int_equal(staked(1), STAKE);

    /* A takeover: the old committee signs nothing any more, and answers for what it signed. */
    static const uint8_t other[32] = {5};
    struct dsdn_context c = {
        .state = chain_state(&chain), .time_ms = chain.time_ms, .version = DSDN_PROTOCOL(2, 0, 0)};
    static struct dsdn_error error;
    assert_int_equal(dsdn_table_reserve(&c.state->tables[dsdn_sys_TABLE_deadline], 1, &error), 0);
    assert_int_equal(
        dsdn_reduce_authority_replaced(&c, &(struct dsdn_ev_authority_replaced){.publisher = other}), OK);
    dsdn_state_settle(c.state);
    struct dsdn_committee_key key;
    assert_false(dsdn_committee_signs(c.state, 0, chain.time_ms, &key));
    memcpy(dsdn_sys_head_edit(c.state, 0)->authority, key_of(200).public_key,
           32); /* the log of the test goes on */
    dsdn_sys_head_edit(c.state, 0)->authority_epoch = 0;
    chain_at(&chain, chain.time_ms + 49999);
    uint32_t len = two_words(1, 70, 3, evidence);
    gives(OK, open_by(BOB, TWO_BATCHES, evidence, len));
    assert_int_equal(staked(1), STAKE - STAKE / 10);
    dsdn_sys_head_edit(c.state, 0)->authority_epoch = 1;
    chain.time_ms++;
    chain.log.next.committee_epoch = 1;
    chain_apply(&chain);
    len = two_words(1, 71, 3, evidence);
    gives(NO(SEAT_UNKNOWN), open_by(BOB, TWO_BATCHES, evidence, len));
    chain_at(&chain, chain.time_ms + 10000);
    assert_int_equal(staked(1), 0);
    assert_int_equal(dsdn_chain_balance(chain_state(&chain), validators[1]), STAKE - STAKE / 10);
    chain_close(&chain);
}

/* The next committee makes a batch, and is lost before it says that it took over.  The one before it has its
 * stake back all the same. */
static void a_lost_committee_binds_nobody(void **unused)
{
    (void)unused;
    static const uint8_t other[32] = {5};
    static struct dsdn_error error;
    uint8_t key[8] = {0};
    for (uint8_t method = 1; method <= 2; method++) {
        open_seated(0);
        struct dsdn_context c = {
            .state = chain_state(&chain), .time_ms = chain.time_ms, .version = DSDN_PROTOCOL(2, 0, 0)};
        gives(OK, chain_stand_down(&chain, validators[1], STAKE));
        assert_int_equal(dsdn_table_reserve(&c.state->tables[dsdn_sys_TABLE_committee], 1, &error), 0);
        assert_int_equal(dsdn_table_reserve(&c.state->tables[dsdn_sys_TABLE_deadline], 2, &error), 0);
        key[7] = 0;
        dsdn_sys_committee_edit(c.state, dsdn_sys_committee_find(c.state, key))->state = 3;
        key[7] = 1;
        struct dsdn_sys_row_committee *next =
            dsdn_sys_committee_edit(c.state, dsdn_sys_committee_insert(c.state, key));
        next->state = 1;
        next->method = method;
        dsdn_sys_head_edit(c.state, 0)->authority_epoch = 1;
        gives(OK,
              dsdn_reduce_authority_replaced(&c, &(struct dsdn_ev_authority_replaced){.publisher = other}));
        memcpy(dsdn_sys_head_edit(c.state, 0)->authority, key_of(200).public_key,
               32); /* the log of the test goes on */
        dsdn_state_settle(c.state);
        chain.log.next.committee_epoch = 2;
        chain_at(&chain, chain.time_ms + 40000);
        assert_int_equal(staked(1), STAKE);
        for (int i = 0; i < 4; i++) chain_at(&chain, chain.time_ms + 10000);
        assert_int_equal(staked(1), 0);
        assert_int_equal(c.state->tables[dsdn_sys_TABLE_committee].live_cnt, 0);
        chain_close(&chain);
    }
}

/* Who was replaced by a quorum has his end since then.  When the committee that took over goes, too, he gets
 * no second one, which could be the earlier. */
static void a_second_takeover_frees_no_stake(void **unused)
{
    (void)unused;
    static const uint8_t other[32] = {5};
    const struct dsdn_ev_authority_replaced replaced = {.publisher = other};
    const uint8_t epoch[8] = {[7] = 1};
    open_seated(0);
    struct dsdn_context c = {
        .state = chain_state(&chain), .time_ms = chain.time_ms, .version = DSDN_PROTOCOL(2, 0, 0)};
    assert_int_equal(dsdn_table_reserve(&c.state->tables[dsdn_sys_TABLE_committee], 1, NULL), 0);
    assert_int_equal(dsdn_table_reserve(&c.state->tables[dsdn_sys_TABLE_deadline], 2, NULL), 0);
    gives(OK, dsdn_reduce_authority_replaced(&c, &replaced));
    struct dsdn_sys_row_committee *next =
        dsdn_sys_committee_edit(c.state, dsdn_sys_committee_insert(c.state, epoch));
    next->state = 1;
    next->method = 3;
    dsdn_state_settle(c.state);
    chain_set(&chain, "unbonding_ms", 1000);
    const struct dsdn_ev_authority_replaced back = {.publisher = chain.log.genesis.event.coordinator};
    gives(OK, dsdn_reduce_authority_replaced(&c, &back)); /* the log of the test goes on */
    dsdn_state_settle(c.state);
    chain.log.next.committee_epoch = 2;
    chain_at(&chain, c.time_ms + 49999);
    assert_true(dsdn_committee_bound(c.state, validators[1]));
    chain_at(&chain, c.time_ms + 50000);
    assert_false(dsdn_committee_bound(c.state, validators[1]));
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

/* After a silence of the log the committee has all its time again.  What founders decide is nobody's loss. */
static void a_receipt_is_missed_only_while_the_log_runs(void **unused)
{
    (void)unused;
    static const uint8_t nobody[32];
    uint8_t receipt[32], dispute[32];
    open_seated(0);
    struct dsdn_state *s = chain_state(&chain);
    make_founder(CAROL);
    chain_set(&chain, "storage_price", PRICE);
    chain_set(&chain, "rent_grace_ms", 0);
    chain_set(&chain, "answer_ms", 60000);
    gives(OK, rent_pay(&chain, BOB, BOB, 100000));
    file_store(&chain, &file, BOB, 1, 3);
    chain_at(&chain, chain.time_ms + 100000);
    dsdn_sys_head_edit(s, 0)->outage_ms = 7000; /* an outage before the receipt gives the committee no more time */
    gives(OK, rent_collect(&chain, NODE_0, BOB));
    uint32_t row = receipt_of(&chain, NODE_0, DSDN_RECEIPT_OPEN);
    memcpy(receipt, dsdn_receipt_at(s, row)->receipt, 32);
    dsdn_sys_head_edit(s, 0)->resumed_ms = chain.time_ms + 500;
    dsdn_sys_head_edit(s, 0)->outage_ms += 300; /* one after it does */
    chain_at(&chain, chain.time_ms + 60799);
    gives(NO(RECEIPT_NOT_DUE), open_by(BOB, MISSING_RECEIPT, receipt, 32));
    chain.time_ms++;
    gives(OK, open_by(BOB, MISSING_RECEIPT, receipt, 32));
    assert_int_equal(newest()->kind, MISSING_RECEIPT);
    memcpy(dispute, newest()->dispute, 32);
    gives(OK, resolve(CAROL, dispute, 1));
    assert_int_equal(dsdn_receipt_at(s, row)->epoch, 0);
    assert_int_equal(dsdn_dispute_losses(s, nobody).cnt, 0);
    chain_close(&chain);
}

/* With the hand-off; if validators answer for it, unbonding_ms later.  A committee that never said that it
 * had taken over takes the one before with it. */
static void when_the_rows_of_a_committee_go(void **unused)
{
    (void)unused;
    static const uint8_t epochs[2][8] = {{0}, {[7] = 1}};
    for (int i = 0; i < 8; i++) {
        const bool completed = i & 1, named = i & 2, deposed = i & 4;
        struct dsdn_committee_seat seat;
        open_seated(0);
        struct dsdn_state *s = chain_state(&chain);
        struct dsdn_context c = {.state = s, .time_ms = chain.time_ms, .version = DSDN_PROTOCOL(2, 0, 0)};
        const uint64_t end_ms = chain.time_ms + (deposed ? 0 : 1000);
        assert_int_equal(dsdn_table_reserve(&s->tables[dsdn_sys_TABLE_committee], 1, NULL), 0);
        assert_int_equal(dsdn_table_reserve(&s->tables[dsdn_sys_TABLE_deadline], 2, NULL), 0);
        dsdn_sys_committee_edit(s, dsdn_sys_committee_find(s, epochs[0]))->state = 3;
        struct dsdn_sys_row_committee *next =
            dsdn_sys_committee_edit(s, dsdn_sys_committee_insert(s, epochs[1]));
        next->state = 3;
        next->method = named ? 1 : 2;
        next->completed = completed;
        dsdn_sys_head_edit(s, 0)->authority_epoch = chain.log.next.committee_epoch = 2;
        if (deposed)
            dsdn_committee_depose(&c, 1);
        else
            dsdn_committee_retire(&c, 1, end_ms);
        dsdn_state_settle(s);
        assert_int_equal(dsdn_sys_committee_find(s, epochs[1]) == DSDN_NO_ROW, named && deposed);
        if (!named || !deposed) { /* what was posted directly in time is judged before an end on clock 0 */
            const enum dsdn_clock clock = named ? DSDN_CLOCK_TIME : DSDN_CLOCK_OBJECTION;
            const uint64_t due_ms = end_ms + (named ? 0 : 50000);
            assert_true(dsdn_deadline_clear(&c, clock, due_ms, DSDN_DEADLINE_committee_end, epochs[1], 8));
            dsdn_state_settle(s);
            assert_int_equal(dsdn_table_reserve(&s->tables[dsdn_sys_TABLE_deadline], 1, NULL), 0);
            dsdn_deadline_set(&c, clock, due_ms, DSDN_DEADLINE_committee_end, epochs[1], 8);
            dsdn_state_settle(s);
        }
        const uint64_t times[] = {end_ms - !deposed, end_ms, end_ms + 49999, end_ms + 50000};
        for (int k = 0; k < 4; k++) {
            chain_at(&chain, times[k]);
            assert_int_equal(dsdn_sys_committee_find(s, epochs[1]) != DSDN_NO_ROW,
                             times[k] < end_ms + (named ? 0 : 50000));
            assert_int_equal(dsdn_committee_seat(s, 0, group.ids[1], &seat), completed || k < 3);
            assert_int_equal(dsdn_committee_bound(s, validators[1]), completed || k < 3);
            assert_false(dsdn_committee_bound(s, key_bytes(&chain, BOB)));
        }
        chain_close(&chain);
    }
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
        cmocka_unit_test(journals_convict),
        cmocka_unit_test(journals_convict_nobody_else),
        cmocka_unit_test(a_higher_lag_convicts_nobody),
        cmocka_unit_test(founders_decide_about_missing_receipts),
        cmocka_unit_test(a_member_vouches_for_what_is_left_open),
        cmocka_unit_test(a_late_signature_counts),
        cmocka_unit_test(stake_stays_while_it_answers),
        cmocka_unit_test(a_lost_committee_binds_nobody),
        cmocka_unit_test(a_second_takeover_frees_no_stake),
        cmocka_unit_test(a_row_is_as_the_page_says),
        cmocka_unit_test(two_words_that_are_no_fault),
        cmocka_unit_test(the_content_of_a_word_must_match_its_digest),
        cmocka_unit_test(each_word_needs_its_signature),
        cmocka_unit_test(a_receipt_is_missed_only_while_the_log_runs),
        cmocka_unit_test(when_the_rows_of_a_committee_go),
        cmocka_unit_test(the_same_fault_in_another_epoch_is_another),
        cmocka_unit_test(without_money_nothing_is_judged),
        cmocka_unit_test(batches_of_two_epochs_are_no_fault),
    };
    if (dsdn_sign_self_test(NULL)) return 1;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
