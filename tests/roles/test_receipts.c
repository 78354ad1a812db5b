/* Receipts: what the committee signs, what nodes claim, and where the money goes (docs/rules/receipts.md). */
#include "tests/support/rent_util.h"

#include "roles/receipts/rewards.h"
#include "roles/receipts/suspicion.h"

static struct chain chain;
static struct file file;

/* NODE_0 .. NODE_0 + 2 keep a file of BOB for 1,000 seconds. */
static void open_stored(uint32_t validator_cnt, const struct dsdn_rec_validator_entry *validators)
{
    rent_open(&chain, (struct chain_options){.parameters = {{"claim_ms", 60000},
                                                            {"proof_rest_ms", 0},
                                                            {"receipt_min", 10},
                                                            {"rent_grace_ms", 0},
                                                            {"row_fee", 0},
                                                            {"validator_epoch_ms", 100000}},
                                             .validator_cnt = validator_cnt,
                                             .validators = validators});
    chain_set(&chain, "storage_price", PRICE);
    gives(OK, rent_pay(&chain, BOB, BOB, 100000));
    file_store(&chain, &file, BOB, 1, 3);
    chain_at(&chain, chain.time_ms + 1000000);
}

static uint32_t collected(int node)
{
    gives(OK, rent_collect(&chain, node, BOB));
    return receipt_of(&chain, node, DSDN_RECEIPT_OPEN);
}

static void collecting_has_its_order(void **unused)
{
    (void)unused;
    open_stored(0, NULL);
    struct dsdn_state *s = chain_state(&chain);
    struct dsdn_row_node *node = dsdn_node_edit(s, dsdn_node_find(s, key_bytes(&chain, NODE_0)));
    gives(NO(NODE_UNKNOWN), rent_collect(&chain, CAROL, BOB));
    gives(NO(HOLDING_UNKNOWN), rent_collect(&chain, NODE_0, CAROL));
    node->status = DSDN_NODE_CLOSED;
    gives(NO(NODE_CLOSED), rent_collect(&chain, NODE_0, CAROL));
    node->status = DSDN_NODE_BANNED;
    gives(NO(NODE_BANNED), rent_collect(&chain, NODE_0, CAROL));
    node->status = DSDN_NODE_ACTIVE;
    chain_set(&chain, "receipt_min", 1001);
    gives(NO(REWARD_TOO_SMALL), rent_collect(&chain, NODE_0, BOB));
    chain_set(&chain, "receipt_min", 0);
    gives(OK, rent_collect(&chain, NODE_0, BOB));
    gives(NO(REWARD_TOO_SMALL), rent_collect(&chain, NODE_0, BOB));
    const struct dsdn_row_receipt *r = dsdn_receipt_at(s, receipt_of(&chain, NODE_0, DSDN_RECEIPT_OPEN));
    assert_int_equal(r->reward, 1000);
    assert_int_equal(r->since_ms, T0);
    assert_int_equal(chain_supply(&chain)->held, 100000);
    chain_close(&chain);
}

static void signatures_have_their_order(void **unused)
{
    (void)unused;
    static const uint8_t other[32] = {9};
    struct signing g;
    open_stored(0, NULL);
    uint32_t row = collected(NODE_0);
#define WRONG(code, change)                                                                                  \
    do {                                                                                                     \
        signing_make(&g, &chain, row);                                                                       \
        change;                                                                                              \
        gives(NO(code), signing_send(&g, &chain));                                                           \
    } while (0)
    WRONG(RECEIPT_UNKNOWN, (g.e.receipt = other, g.e.kind = 2));
    WRONG(RECEIPT_KIND, (g.e.kind = 2, g.e.workload = other));
    WRONG(RECEIPT_WORKLOAD, (g.e.workload = other, g.e.node = other));
    WRONG(RECEIPT_NODE, (g.e.node = other, g.e.payer = other));
    WRONG(RECEIPT_PAYER, (g.e.payer = other, g.e.reward.units++));
    WRONG(RECEIPT_REWARD, (g.e.reward.units++, g.e.made_ms++));
    WRONG(RECEIPT_REWARD, g.e.reward.asset = 1);
    WRONG(RECEIPT_TIME, (g.e.made_ms++, g.e.commitment = other));
    WRONG(RECEIPT_COMMITMENT, (g.e.commitment = other, g.e.epoch = 1));
    WRONG(RECEIPT_EPOCH, (g.e.epoch = 1, g.e.group = other));
    WRONG(RECEIPT_GROUP, (g.e.group = other, g.e.signers = (struct dsdn_view){other, 1}));
    WRONG(RECEIPT_SIGNERS, (g.e.signers = (struct dsdn_view){other, 1}));
    signing_make(&g, &chain, row);
    signing_sign(&g, &chain, &chain.keys[BOB]);
    gives(DSDN_RESULT(BAD_SIGNATURE), chain_event(&chain, AUTHORITY, dsdn_EVENT_receipt_signed, &g.e));
    gives(DSDN_RESULT(NOT_AUTHORISED), chain_event(&chain, BOB, dsdn_EVENT_receipt_signed, &g.e));
    gives(OK, signing_send(&g, &chain));
    gives(DSDN_RESULT(NO_EFFECT), signing_send(&g, &chain));
    chain_close(&chain);
}

/* Three seats, two of which must sign, with a key of their own. */
static void committee_put(uint64_t epoch, uint8_t state, const struct dsdn_sign_key *group)
{
    struct dsdn_state *s = chain_state(&chain);
    static struct dsdn_error error;
    uint8_t key[10] = {0};
    assert_int_equal(dsdn_table_reserve(&s->tables[dsdn_sys_TABLE_committee], 1, &error), 0);
    assert_int_equal(dsdn_table_reserve(&s->tables[dsdn_sys_TABLE_committee_member], 3, &error), 0);
    dsdn_store64_be(key, epoch);
    struct dsdn_sys_row_committee *row = dsdn_sys_committee_edit(s, dsdn_sys_committee_insert(s, key));
    memcpy(row->group_public, group->public_key, 32);
    row->threshold = 2;
    row->state = state;
    for (; key[9] < 3; key[9]++)
        memcpy(dsdn_sys_committee_member_edit(s, dsdn_sys_committee_member_insert(s, key))->coordinator_id,
               key_bytes(&chain, 10 + key[9]), 32);
    dsdn_state_settle(s);
}

static void committees_sign_by_seats(void **unused)
{
    (void)unused;
    static const uint8_t one = 4, two = 5, four = 9, more = 13;
    struct signing g;
    struct dsdn_committee_key key;
    struct dsdn_sign_key group = key_of(100), next = key_of(101);
    open_stored(0, NULL);
    uint32_t row = collected(NODE_0);
    committee_put(0, 1, &group);
    struct dsdn_ev_optimistic_receipt_published word = {dsdn_receipt_at(chain_state(&chain), row)->receipt};
    uint8_t receipt[32];
    memcpy(receipt, word.receipt, 32), word.receipt = receipt;
    gives(DSDN_RESULT(NOT_AUTHORISED), chain_event(&chain, BOB, dsdn_EVENT_optimistic_receipt_published, &word));
    gives(OK, chain_event(&chain, 11, dsdn_EVENT_optimistic_receipt_published, &word));
    gives(DSDN_RESULT(NO_EFFECT), chain_event(&chain, 12, dsdn_EVENT_optimistic_receipt_published, &word));
    signing_make(&g, &chain, row);
    memcpy(g.group, group.public_key, 32);
    const uint8_t *const wrong[] = {&one, &four, &more};
    for (int i = 0; i < 3; i++) { /* too few; one beyond the seats, instead of the second and beside it */
        g.e.signers = (struct dsdn_view){wrong[i], 1};
        signing_sign(&g, &chain, &group);
        gives(NO(RECEIPT_SIGNERS), chain_event(&chain, AUTHORITY, dsdn_EVENT_receipt_signed, &g.e));
    }
    g.e.signers = (struct dsdn_view){&two, 1};
    signing_sign(&g, &chain, &group);
    gives(OK, chain_event(&chain, AUTHORITY, dsdn_EVENT_receipt_signed, &g.e));
    gives(NO(RECEIPT_STATE), chain_event(&chain, 10, dsdn_EVENT_optimistic_receipt_published, &word));
    /* While a hand-off lasts both sign. */
    struct dsdn_state *s = chain_state(&chain);
    committee_put(1, 2, &next);
    struct dsdn_sys_row_committee *new = dsdn_sys_committee_edit(s, 1);
    new->handoff_start = 500, new->handoff_end = 900;
    assert_false(dsdn_committee_signs(s, 1, 499, &key));
    assert_true(dsdn_committee_signs(s, 1, 500, &key) && dsdn_committee_signs(s, 0, 500, &key));
    new->state = 1, dsdn_sys_committee_edit(s, 0)->state = 3;
    assert_true(dsdn_committee_signs(s, 0, 899, &key) && dsdn_committee_signs(s, 1, 899, &key));
    assert_false(dsdn_committee_signs(s, 0, 900, &key));
    chain_close(&chain);
}

static void claims_have_their_order(void **unused)
{
    (void)unused;
    static const uint8_t other[32] = {9};
    struct file wrong = file;
    open_stored(0, NULL);
    struct dsdn_state *s = chain_state(&chain);
    struct dsdn_row_node *node = dsdn_node_edit(s, dsdn_node_find(s, key_bytes(&chain, NODE_0)));
    gives(NO(RECEIPT_UNKNOWN),
          chain_event(&chain, BOB, dsdn_EVENT_claim_submitted, &(struct dsdn_ev_claim_submitted){.receipt = other}));
    uint32_t row = collected(NODE_0);
    gives(DSDN_RESULT(NOT_AUTHORISED), receipt_claim(&chain, BOB, row, &file));
    gives(NO(RECEIPT_UNSIGNED), receipt_claim(&chain, NODE_0, row, &file));
    receipt_sign(&chain, row);
    gives(NO(RECEIPT_UNDRAWN), receipt_claim(&chain, NODE_0, row, &file));
    chain_at(&chain, chain.time_ms + 1);
    node->status = DSDN_NODE_CLOSED;
    gives(NO(NODE_CLOSED), receipt_claim(&chain, NODE_0, row, &file));
    node->status = DSDN_NODE_BANNED, node->cooldown_until = UINT64_MAX;
    gives(NO(NODE_BANNED), receipt_claim(&chain, NODE_0, row, &file));
    node->status = DSDN_NODE_ACTIVE;
    gives(NO(NODE_COOLDOWN), receipt_claim(&chain, NODE_0, row, &file));
    node->cooldown_until = 0;
    chain_set(&chain, "stake_min_reguler", 10);
    gives(NO(STAKE_MISSING), receipt_claim(&chain, NODE_0, row, &file));
    gives(OK, chain_deposit(&chain, ALICE, key_bytes(&chain, NODE_0), 1, 9));
    gives(NO(STAKE_BELOW_MINIMUM), receipt_claim(&chain, NODE_0, row, &file));
    gives(OK, chain_deposit(&chain, ALICE, key_bytes(&chain, NODE_0), 1, 1));
    gives(NO(PROOF_PATH), receipt_claim(&chain, NODE_0, row, NULL));
    wrong = file;
    wrong.block[7] ^= 1; /* the hash alone proves nothing */
    gives(NO(PROOF_PATH), receipt_claim(&chain, NODE_0, row, &wrong));
    uint64_t before = chain_balance(&chain, ALICE), treasury = chain_supply(&chain)->treasury;
    struct dsdn_reward_sum money = dsdn_rewards_sum(s, key_bytes(&chain, NODE_0), chain.time_ms + 5000);
    assert_int_equal(money.stage[DSDN_REWARD_UNCOLLECTED].units, 5);
    assert_int_equal(money.stage[DSDN_REWARD_UNCLAIMED].units, 1000);
    gives(OK, receipt_claim(&chain, ALICE, row, &file));
    assert_int_equal(chain_balance(&chain, ALICE), before + 700);
    assert_int_equal(chain_supply(&chain)->treasury, treasury + 100);
    assert_int_equal(chain_supply(&chain)->shared, 200);
    assert_int_equal(dsdn_earned(s, key_bytes(&chain, NODE_0)), 700);
    gives(NO(RECEIPT_CLAIMED), receipt_claim(&chain, NODE_0, row, &file));
    chain_close(&chain);
}

/* What follows each other is looked at together, and each claim gets its own verdict. */
static void claims_of_one_batch(void **unused)
{
    (void)unused;
    const dsdn_outcome expected[] = {DSDN_RESULT(OK), NO(PROOF_PATH), DSDN_RESULT(OK), NO(RECEIPT_CLAIMED),
                                     DSDN_RESULT(OK)};
    uint32_t rows[3];
    open_stored(0, NULL);
    for (int i = 0; i < 3; i++) receipt_sign(&chain, rows[i] = collected(NODE_0 + i));
    chain_at(&chain, chain.time_ms + 1);
    struct file wrong = file;
    wrong.block[7] ^= 1;
    receipt_claim_add(&chain, NODE_0, rows[0], &file);
    receipt_claim_add(&chain, NODE_0 + 1, rows[1], &wrong);
    receipt_claim_add(&chain, NODE_0 + 2, rows[2], &file);
    receipt_claim_add(&chain, NODE_0, rows[0], &file);
    receipt_claim_add(&chain, NODE_0 + 1, rows[1], &file);
    chain_apply(&chain);
    for (int i = 0; i < 5; i++) assert_int_equal(chain.log.prepared.outcomes[i], expected[i]);
    chain_close(&chain);
}

/* One wrong proof at each place of a full group and just after it.  The repeated claims fill the other places. */
static void one_wrong_claim_in_a_group(void **unused)
{
    (void)unused;
    for (uint32_t place = 1; place <= DSDN_PATHS_MAX; place++) {
        uint32_t rows[2];
        open_stored(0, NULL);
        for (int i = 0; i < 2; i++) receipt_sign(&chain, rows[i] = collected(NODE_0 + i));
        chain_at(&chain, chain.time_ms + 1);
        struct file wrong = file;
        wrong.block[place] ^= 1;
        for (uint32_t i = 0; i < place; i++) receipt_claim_add(&chain, NODE_0, rows[0], &file);
        receipt_claim_add(&chain, NODE_0 + 1, rows[1], &wrong);
        for (uint32_t i = place; i <= DSDN_PATHS_MAX; i++) receipt_claim_add(&chain, NODE_0 + 1, rows[1], &file);
        chain_apply(&chain);
        for (uint32_t i = 0; i < DSDN_PATHS_MAX + 2; i++)
            assert_int_equal(chain.log.prepared.outcomes[i],
                             i == place ? NO(PROOF_PATH) : i == 0 || i == place + 1 ? DSDN_RESULT(OK) : NO(RECEIPT_CLAIMED));
        chain_close(&chain);
    }
}

/* BOB and ALICE, who operates the nodes, say that they are one.  A transfer, which he could make alone, is not enough. */
static void nobody_is_paid_by_himself(void **unused)
{
    (void)unused;
    open_stored(0, NULL);
    struct dsdn_state *s = chain_state(&chain);
    uint32_t row = collected(NODE_0);
    receipt_sign(&chain, row);
    chain_at(&chain, chain.time_ms + 1);
    chain_set(&chain, "affinity_transfer_min", 5);
    gives(OK, chain_transfer(&chain, BOB, key_bytes(&chain, ALICE), 4));
    assert_null(dsdn_self_dealing_suspicion(s, key_bytes(&chain, NODE_0), key_bytes(&chain, BOB)));
    gives(OK, chain_transfer(&chain, BOB, key_bytes(&chain, ALICE), 5));
    assert_string_equal(dsdn_self_dealing_suspicion(s, key_bytes(&chain, NODE_0), key_bytes(&chain, BOB)), "large_transfer");
    assert_string_equal(dsdn_self_dealing_suspicion(s, key_bytes(&chain, NODE_0), key_bytes(&chain, NODE_0)), "same_owner");
    struct dsdn_ev_wallet_affinity_declared e = {
        .a = key_bytes(&chain, BOB), .b = key_bytes(&chain, ALICE), .kind = 2, .evidence = key_bytes(&chain, BOB)};
    gives(OK, chain_event(&chain, BOB, dsdn_EVENT_wallet_affinity_declared, &e));
    gives(OK, dsdn_claim_refusal(s, row, chain.time_ms));
    dsdn_affinity_edit(s, 0)->kinds |= DSDN_AFFINE_SAME_OWNER;
    assert_string_equal(dsdn_self_dealing_suspicion(s, key_bytes(&chain, NODE_0), key_bytes(&chain, BOB)), "same_owner");
    gives(NO(SELF_DEALING), receipt_claim(&chain, NODE_0, row, &file));
    uint64_t funds = dsdn_lease_at(s, 0)->funds;
    chain_at(&chain, chain.time_ms + 60000);
    assert_int_equal(dsdn_lease_at(s, 0)->funds, funds + 1000); /* his again */
    chain_close(&chain);
}

static void what_was_lost_is_not_drawn_around(void **unused)
{
    (void)unused;
    struct file more[40];
    open_stored(0, NULL);
    struct dsdn_state *s = chain_state(&chain);
    bool seen[40] = {false};
    for (uint32_t i = 0; i < 40; i++) file_store(&chain, &more[i], BOB, 10 + i, 3);
    uint32_t different = 0, row;
    for (int i = 0; i < 60; i++) {
        chain_at(&chain, chain.time_ms + 1000);
        row = collected(NODE_0);
        receipt_sign(&chain, row);
        chain_at(&chain, chain.time_ms + 1);
        struct dsdn_claim_due due = dsdn_claim_due(s, row);
        assert_int_equal(due.blocks, 1);
        for (int k = 0; k < 40; k++)
            if (dsdn_equal32(due.chunk, more[k].key) && !seen[k]) seen[k] = true, different++;
    }
    assert_true(different > 15);
    /* The file that is drawn went: its owner deleted it.  The node shows it all the same. */
    struct file *gone = &file;
    for (int k = 0; k < 40; k++)
        if (dsdn_equal32(dsdn_claim_due(s, row).chunk, more[k].key)) gone = &more[k];
    gives(OK, file_delete(&chain, gone));
    for (int i = 0; i < NODES; i++) gives(OK, file_remove(&chain, gone, NODE_0 + i, NODE_0 + i, 0));
    gives(OK, receipt_claim(&chain, NODE_0, row, gone));
    /* A node that loses something between collecting and the draw is not paid. */
    chain_at(&chain, chain.time_ms + 1000);
    row = collected(NODE_0);
    receipt_sign(&chain, row);
    uint64_t funds = dsdn_lease_at(s, 0)->funds, reward = dsdn_receipt_at(s, row)->reward;
    struct file *lost = gone == &more[0] ? &more[1] : &more[0];
    struct dsdn_ev_replica_missing_reported e = {lost->key, key_bytes(&chain, NODE_0), 0};
    gives(OK, chain_event(&chain, NODE_0, dsdn_EVENT_replica_missing_reported, &e));
    chain_at(&chain, chain.time_ms + 1);
    assert_false(dsdn_table_live(&s->tables[dsdn_TABLE_receipt], row));
    assert_int_equal(dsdn_lease_at(s, 0)->funds, funds + reward);
    chain_close(&chain);
}

/* Its node may have purged it, and not said so yet. */
static void what_is_deleted_is_not_drawn(void **unused)
{
    (void)unused;
    struct file deleted;
    open_stored(0, NULL);
    file_store(&chain, &deleted, BOB, 2, 3);
    gives(OK, file_delete(&chain, &deleted));
    for (int i = 0; i < NODES; i++) {
        uint32_t row = collected(NODE_0 + i);
        if (i == NODES - 1) gives(OK, file_delete(&chain, &file)); /* then there is nothing to show */
        receipt_sign(&chain, row);
        chain_at(&chain, chain.time_ms + 1);
        const struct dsdn_row_receipt *r = dsdn_receipt_at(chain_state(&chain), row);
        assert_int_equal(r->state, DSDN_RECEIPT_READY);
        if (i < NODES - 1)
            assert_memory_equal(r->chunk, file.key, 32);
        else
            assert_true(dsdn_zero32(r->chunk));
    }
    chain_close(&chain);
}

/* A node with nothing left has nothing to show. */
static void who_was_let_go_is_paid(void **unused)
{
    (void)unused;
    open_stored(0, NULL);
    gives(OK, file_delete(&chain, &file));
    for (int i = 0; i < NODES; i++) gives(OK, file_remove(&chain, &file, BOB, NODE_0 + i, 0));
    uint32_t row = collected(NODE_0);
    receipt_sign(&chain, row);
    chain_at(&chain, chain.time_ms + 1);
    gives(NO(PROOF_PATH), receipt_claim(&chain, NODE_0, row, &file));
    uint8_t receipt[32];
    memcpy(receipt, dsdn_receipt_at(chain_state(&chain), row)->receipt, 32);
    const struct dsdn_ev_claim_submitted block = {.receipt = receipt, .block = {file.block, FILE_SIZE}},
                                         path = {.receipt = receipt, .proof_path = {file.hash, 1, 32}};
    gives(NO(PROOF_PATH), chain_event(&chain, NODE_0, dsdn_EVENT_claim_submitted, &block));
    gives(NO(PROOF_PATH), chain_event(&chain, NODE_0, dsdn_EVENT_claim_submitted, &path));
    gives(OK, receipt_claim(&chain, NODE_0, row, NULL));
    /* The row stays to be read, and goes. */
    assert_int_equal(dsdn_receipt_at(chain_state(&chain), row)->paid, 1000);
    chain_at(&chain, chain.time_ms + 60000);
    assert_int_equal(chain_state(&chain)->tables[dsdn_TABLE_receipt].live_cnt, 0);
    chain_close(&chain);
}

static void validators_share_by_stake(void **unused)
{
    (void)unused;
    struct dsdn_sign_key keys[3] = {key_of(61), key_of(62), key_of(63)};
    struct dsdn_rec_validator_entry validators[3];
    for (int i = 0; i < 3; i++)
        validators[i] = (struct dsdn_rec_validator_entry){keys[i].public_key, {0, (uint64_t)(i + 1) * 50000 * TOKEN}, {NULL, 0}};
    open_stored(3, validators);
    uint32_t row = collected(NODE_0);
    receipt_sign(&chain, row);
    chain_at(&chain, chain.time_ms + 1);
    gives(OK, receipt_claim(&chain, NODE_0, row, &file));
    assert_int_equal(chain_supply(&chain)->shared, 200);
    chain_at(&chain, chain.time_ms + 100000);
    static const uint64_t parts[3] = {33, 66, 100}; /* of 200, by 1 to 2 to 3 */
    for (int i = 0; i < 3; i++)
        assert_int_equal(dsdn_chain_balance(chain_state(&chain), keys[i].public_key), parts[i]);
    assert_int_equal(chain_supply(&chain)->shared, 1); /* waits for the next time */
    chain_close(&chain);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(collecting_has_its_order),    cmocka_unit_test(signatures_have_their_order),
        cmocka_unit_test(committees_sign_by_seats),    cmocka_unit_test(claims_have_their_order),
        cmocka_unit_test(nobody_is_paid_by_himself),   cmocka_unit_test(what_was_lost_is_not_drawn_around),
        cmocka_unit_test(what_is_deleted_is_not_drawn), cmocka_unit_test(who_was_let_go_is_paid),
        cmocka_unit_test(validators_share_by_stake),   cmocka_unit_test(claims_of_one_batch),
        cmocka_unit_test(one_wrong_claim_in_a_group),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
