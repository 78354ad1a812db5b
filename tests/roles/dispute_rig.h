/* dispute_rig.h: a committee of four with validators behind it, and the words that its members sign
 * (docs/rules/disputes.md). */
#ifndef DSDN_TESTS_ROLES_DISPUTE_RIG_H
#define DSDN_TESTS_ROLES_DISPUTE_RIG_H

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
static struct group group;
static uint8_t validators[SEATS][32];
static bool on_primary; /* the next network is */

/* A committee of four that made its key in a ceremony, each seat with a validator behind it; NODE_0 to NODE_0
 * + 2 keep a file of BOB.  method: column of committee. */
static inline void open_seated(uint8_t method)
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

static inline uint64_t staked(uint32_t who)
{
    const struct dsdn_row_stake *stake =
        dsdn_chain_stake(chain_state(&chain), validators[who], validators[who]);
    return stake->amount + stake->unbonding;
}

static inline dsdn_outcome open_by(int person, uint8_t kind, const void *evidence, size_t len)
{
    struct dsdn_ev_dispute_opened e = {.kind = kind, .evidence = {evidence, len}};
    return chain_event(&chain, person, dsdn_EVENT_dispute_opened, &e);
}

static inline const struct dsdn_row_dispute *newest(void)
{
    const struct dsdn_table *t = &chain_state(&chain)->tables[dsdn_TABLE_dispute];
    assert_int_not_equal(t->live_cnt, 0);
    return dsdn_dispute_at(chain_state(&chain), t->live_cnt - 1);
}

static uint64_t word_epoch; /* of the words that batch_word makes */

/* Member `who` signs the header of a batch that never came. */
static inline uint32_t batch_word(uint32_t who, uint64_t sequence, uint64_t height, uint8_t mark,
                                  uint8_t *out, struct word_share *share)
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

static inline uint32_t two_words(uint32_t who, uint64_t sequence, uint64_t heights, uint8_t *out)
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

static inline void make_founder(int person)
{
    static struct dsdn_error error;
    struct dsdn_state *s = chain_state(&chain);
    assert_int_equal(dsdn_table_reserve(&s->tables[dsdn_sys_TABLE_founder], 1, &error), 0);
    dsdn_sys_founder_insert(s, key_bytes(&chain, person));
    dsdn_sys_head_edit(s, 0)->founder_m = 1;
    dsdn_state_settle(s);
}

static inline dsdn_outcome resolve(int by, const uint8_t dispute[32], uint8_t upheld)
{
    struct dsdn_ev_dispute_resolved e = {.dispute = dispute, .upheld = upheld};
    return chain_event(&chain, by, dsdn_EVENT_dispute_resolved, &e);
}

#endif
