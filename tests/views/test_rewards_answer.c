/* link: --wrap=dsdn_rent_lease --wrap=dsdn_reward_of */
/* What gateway and coordinator say of a node's rewards (views/reports/rewards.h) takes bounded work, however
 * many receipts it has. */
#include "tests/support/rent_util.h"

#include "views/reports/rewards.h"
#include "views/words/reasons.h"
#include "tests/support/fail_call.h"

static struct chain chain;

/* More receipts of one base unit each for NODE_0. */
static void receipts(enum dsdn_receipt_state state, uint32_t cnt)
{
    static uint32_t number;
    struct dsdn_state *s = chain_state(&chain);
    uint8_t key[32];
    assert_int_equal(dsdn_table_reserve(&s->tables[dsdn_TABLE_receipt], cnt, NULL), 0);
    for (uint32_t i = 0; i < cnt; i++, number++) {
        dsdn_tagged("test/receipt", &number, sizeof number, key);
        struct dsdn_row_receipt *r = dsdn_receipt_edit_indexed(s, dsdn_receipt_insert(s, key));
        r->state = (uint8_t)state;
        r->kind = DSDN_RECEIPT_STORAGE;
        *(state == DSDN_RECEIPT_PAID ? &r->paid : &r->reward) = 1;
        memcpy(r->node, key_bytes(&chain, NODE_0), 32);
        dsdn_state_settle(s);
    }
}

static bool says(const char *words)
{
    const struct dsdn_state *s = chain_state(&chain);
    const uint8_t *node = key_bytes(&chain, NODE_0);
    struct dsdn_reward_sum sum = rewards_sum(s, node, chain.time_ms);
    struct dsdn_text t;
    assert_int_equal(sum.stage[DSDN_REWARD_PAID].cnt, 0); /* nobody went through them */
    dsdn_text_init(&t, 1 << 20, 0);
    dsdn_text_open(&t, '{');
    rewards_write_sum(&t, &sum);
    rewards_write_list(&t, s, node, chain.time_ms, &sum);
    dsdn_text_close(&t, '}');
    bool found = memmem(t.bytes, t.len, words, strlen(words)) != NULL;
    dsdn_text_free(&t);
    return found;
}

static void many_receipts(void **unused)
{
    (void)unused;
    rent_open(&chain, (struct chain_options){.level = 2});
    chain_set(&chain, "stake_min_reguler", 10); /* which it lacks */
    receipts(DSDN_RECEIPT_PAID, REWARDS_ADDED + 1);
    receipts(DSDN_RECEIPT_OPEN, 5);
    receipts(DSDN_RECEIPT_READY, REWARDS_ADDED - 5);
    assert_true(says("\"unsigned\":{\"units\":\"5\",\"count\":5}"));
    assert_true(says("\"refused\":{\"units\":\"19995\",\"count\":19995},\"partial\":false"));
    assert_true(says("\"more\":true"));
    assert_true(says("\"step\":\"refused\""));
    assert_false(says("\"step\":\"partial\""));

    receipts(DSDN_RECEIPT_READY, 1);
    assert_true(says("\"refused\":{\"units\":\"19995\",\"count\":19995},\"partial\":true"));
    assert_true(says("\"step\":\"partial\""));

    /* Who follows the log himself gets all. */
    struct dsdn_reward_sum all =
        dsdn_rewards_sum(chain_state(&chain), key_bytes(&chain, NODE_0), chain.time_ms);
    assert_false(all.partial);
    assert_int_equal(all.refused.cnt, REWARDS_ADDED - 4);
    assert_int_equal(all.stage[DSDN_REWARD_PAID].cnt, REWARDS_ADDED + 1);
    gives(NO(STAKE_MISSING), all.refusal);
    chain_close(&chain);
}

static void a_missed_draw(void **unused)
{
    (void)unused;
    struct file f;
    rent_open(&chain, (struct chain_options){.version = 3, .parameters = {{"answer_ms", 1000}, {"rent_grace_ms", 0}}});
    chain_set(&chain, "storage_price", PRICE);
    gives(OK, rent_pay(&chain, BOB, BOB, TOKEN));
    file_store(&chain, &f, BOB, 1, NODES);
    chain_at(&chain, chain.time_ms + 500000);
    assert_true(says("\"uncollected\":{\"units\":\"500\",\"count\":1}"));
    assert_true(says("collects automatically from 1970-01-29 00:16:40 UTC"));
    gives(OK, chain_event(&chain, NODE_0, dsdn_EVENT_reward_collected, &(struct dsdn_ev_reward_collected){key_bytes(&chain, NODE_0)}));
    receipt_sign(&chain, receipt_of(&chain, NODE_0, DSDN_RECEIPT_OPEN));
    chain_at(&chain, chain.time_ms + 1000);
    assert_true(says("\"undrawn\":{\"units\":\"500\",\"count\":1}"));
    assert_false(says("\"step\":\"refused\""));
    chain_at(&chain, chain.time_ms + 1000);
    assert_true(says("\"forfeited\":\"500\",\"fine\":\"500\""));
    assert_true(says("\"step\":\"fine\""));
    chain_close(&chain);
}

static const uint8_t tenant[32] = {0xee};
static struct dsdn_reward given; /* if it has units, rewards and leases are mocked */

INSTEAD(bool, dsdn_rent_lease,
        (const struct dsdn_state *s, const uint8_t owner[32], uint64_t time_ms, struct dsdn_lease_now *out))
{
    if (!given.units) return __real_dsdn_rent_lease(s, owner, time_ms, out);
    *out = (struct dsdn_lease_now){true, 1, 2, 3, 4, 5, 6, 7, 8, 9, time_ms};
    return true;
}

INSTEAD(struct dsdn_reward, dsdn_reward_of, (const struct dsdn_state *s, uint32_t receipt, uint64_t time_ms))
{
    return given.units ? given : __real_dsdn_reward_of(s, receipt, time_ms);
}

static void each_figure_has_its_own_member(void **unused)
{
    (void)unused;
    const struct reason why = reason_of(NO(STAKE_MISSING));
    char receipt[2048];
    struct dsdn_text t;
    rent_open(&chain, (struct chain_options){.version = 3});
    gives(OK, rent_pay(&chain, BOB, BOB, TOKEN));
    receipts(DSDN_RECEIPT_READY, 1);
    given = (struct dsdn_reward){
        DSDN_REWARD_UNCLAIMED, 1, NO(STAKE_MISSING), tenant, tenant, DSDN_RECEIPT_STORAGE, 2, 3, 4, 5};
    dsdn_text_init(&t, 1 << 20, 0);
    dsdn_text_open(&t, '{');
    rewards_write_sum(&t,
                      &(struct dsdn_reward_sum){
                          .earned = 1, .paid_cnt = 2, .paid_ms = 3, .due_ms = 4, .forfeited = 5, .fine = 6});
    rewards_write_receipt(&t, chain_state(&chain), 0, chain.time_ms);
    assert_true(rewards_write_lease(&t, chain_state(&chain), key_bytes(&chain, BOB), 10));
    given.units = 0;
    (void)snprintf(receipt, sizeof receipt,
                   "\"stage\":\"unclaimed\",\"kind\":\"storage\",\"units\":\"1\",\"payer\":\"ee%062d\","
                   "\"since_ms\":\"2\",\"made_ms\":\"3\",\"ends_ms\":\"4\",\"paid_ms\":\"5\","
                   "\"refused\":\"STAKE_MISSING\",\"why\":\"%s\",\"why_id\":\"%s\","
                   "\"advice\":\"%s\",\"advice_id\":\"%s\"",
                   0, why.meaning, why.meaning_id, why.advice, why.advice_id);
    const char *const parts[] = {
        receipt, "\"earned\":\"1\",\"receipts_paid\":2,\"last_paid_ms\":\"3\"",
        "\"next_receipt_ms\":\"4\",\"forfeited\":\"5\",\"fine\":\"6\"",
        "\"funds\":\"1\",\"left\":\"2\",\"spare\":\"3\",\"bytes\":\"4\",\"price\":\"5\",\"until_ms\":\"6\"",
        "\"declared\":\"7\",\"debt\":\"8\",\"arrears_ms\":\"9\",\"deletion_ms\":\"10\",\"over\":true"};
    for (size_t i = 0; i < sizeof parts / sizeof *parts; i++)
        if (!strstr(t.bytes, parts[i])) fail_msg("%s lacks %s", t.bytes, parts[i]);
    dsdn_text_free(&t);
    chain_close(&chain);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(many_receipts), cmocka_unit_test(a_missed_draw),
                                       cmocka_unit_test(each_figure_has_its_own_member)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
