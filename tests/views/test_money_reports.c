/* The stories of receipts, nodes and leases, the lists of rewards, claims and stakes, and what is said about a workload. */
#include "tests/support/view_rig.h"

#include "roles/authority/repair.h"
#include "roles/receipts/pot.h"
#include "roles/receipts/queries.h"
#include "roles/rent/queries.h"
#include "roles/rent/rent.h"
#include "roles/work/queries.h"
#include "views/reports/report_workload.h"
#include "views/reports/rewards.h"
#include "views/words/why_money.h"

static struct money_story story;

static struct money_story *new_story(void)
{
    story.cnt = 0;
    return &story;
}

/* One line for each step: its name, its seconds from now if it has a time, and its English text. */
static const char *told(void)
{
    FILE *out = report()->out;
    for (const struct money_line *line = story.lines; line < story.lines + story.cnt; line++) {
        (void)fprintf(out, "%s", line->step);
        if (line->time_ms) (void)fprintf(out, " %+lld", (long long)(line->time_ms - T(0)) / 1000);
        (void)fprintf(out, ": %s\n", line->en);
    }
    return printed();
}

/* The receipt R of node N, paid by P. */
static struct dsdn_row_receipt receipt_in(uint8_t state, uint8_t kind)
{
    return (struct dsdn_row_receipt){.receipt = ID('R'), .state = state, .kind = kind, .node = ID('N'), .workload = ID('W'), .payer = ID('P'),
                                     .reward = 10 * TOKEN, .since_ms = T(-50), .made_ms = T(-40), .end_ms = T(30), .due_ms = T(5)};
}

static struct dsdn_row_receipt pooled_in(uint8_t state)
{
    struct dsdn_row_receipt r = receipt_in(state, DSDN_RECEIPT_STORAGE);
    memset(r.payer, 0, 32);
    return r;
}

static uint32_t put_receipt(struct dsdn_row_receipt r)
{
    return rig_put(dsdn_TABLE_receipt, &r);
}

static struct dsdn_row_receipt paid(struct dsdn_row_receipt r)
{
    r.state = DSDN_RECEIPT_PAID;
    r.paid = r.reward;
    r.reward = 0;
    r.signed_ms = T(-20);
    r.paid_ms = T(-10);
    r.epoch = 3;
    memset(r.payee, 'O', 32);
    return r;
}

/* ---- receipts ---- */

static void a_paid_receipt_tells_every_step_once(void **unused)
{
    struct dsdn_row_receipt open = receipt_in(DSDN_RECEIPT_OPEN, DSDN_RECEIPT_COMPUTE), r = paid(open);
    (void)unused;
    setting("publisher_reward_bps", 0);
    r.vouched_ms = T(-30);
    memset(r.voucher, 'C', 32);
    uint32_t row = put_receipt(r);
    money_story_receipt(new_story(), rig.s, row, NULL);
    text_is(told(), "began -50: node #N/16 started a workload for #P/16 on 2027-01-15 07:59:10 UTC\n"
                    "made -40: the resources used cost 10.00000000 tokens, which created the receipt\n"
                    "vouched -30: committee member #C/16 approved it in advance\n"
                    "signed -20: the sequencer of epoch 3 signed it\n"
                    "paid -10: of 10.00000000 tokens, 7.00000000 went to the operator #O/16 (70 %), 2.00000000 to the validators (20 %), "
                    "1.00000000 to the treasury (10 % plus the rounding remainder)\n");
    text_has(story.lines[4].id, "dari 10.00000000 token, 7.00000000 untuk operator #O/16");
    money_story_receipt(new_story(), rig.s, row, &r);
    text_is(told(), "");
    setting("publisher_reward_bps", 1);
    money_story_receipt(new_story(), rig.s, row, &open);
    assert_int_equal(story.cnt, 3);
    text_has(told(), "1.00000000 to the sequencer and the treasury");

    r = receipt_in(DSDN_RECEIPT_CLAIMED, DSDN_RECEIPT_COMPUTE);
    money_story_receipt(new_story(), rig.s, put_receipt(r), &open);
    text_is(told(), "claimed: the node claimed it; it can be challenged until 2027-01-15 08:01:05 UTC\n");
    money_story_receipt(new_story(), rig.s, row, &r);
    text_is(told(), "");
}

static void the_receipt_of_a_contract_is_for_its_hours(void **unused)
{
    (void)unused;
    rig_put(dsdn_TABLE_contract, &(struct dsdn_row_contract){.contract = ID('W')});
    money_story_receipt(new_story(), rig.s, put_receipt(receipt_in(DSDN_RECEIPT_OPEN, DSDN_RECEIPT_COMPUTE)), NULL);
    text_is(told(), "made -40: node #N/16 billed 10.00000000 tokens for hours of the slot #W/16, which #P/16 has rented\n");
}

static void the_signers_of_a_committee_are_named(void **unused)
{
    struct dsdn_row_receipt r = paid(receipt_in(0, DSDN_RECEIPT_COMPUTE));
    (void)unused;
    r.signers[0] = 2;
    r.signers[1] = 2 | 4;
    PUT_SYS(committee_member, .epoch = BE64(3), .position = {0, 0}, .coordinator_id = ID('A'));
    PUT_SYS(committee_member, .epoch = BE64(3), .position = {0, 1}, .coordinator_id = ID('B'), .validator_id = ID('V'));
    PUT_SYS(committee_member, .epoch = BE64(3), .position = {0, 9}, .coordinator_id = ID('C'));
    PUT_SYS(committee_member, .epoch = BE64(4), .position = {0, 10}, .coordinator_id = ID('D'));
    money_story_receipt(new_story(), rig.s, put_receipt(r), NULL);
    text_has(told(), "signed -20: the committee of epoch 3 signed it: #B/16, #C/16, a former member\n");
}

static void signers_beyond_fourteen_are_counted(void **unused)
{
    static const char *const endings[] = {"#M/16, #N/16\n", "#N/16 and 1 more\n", "#N/16 and 2 more\n"};
    struct dsdn_row_receipt r = paid(receipt_in(0, DSDN_RECEIPT_COMPUTE));
    (void)unused;
    for (uint8_t i = 0, name = 'A'; i < 16; i++, name++) {
        r.signers[i / 8] |= (uint8_t)(1u << i % 8);
        PUT_SYS(committee_member, .epoch = BE64(3), .position = {0, i}, .coordinator_id = ID(name));
        money_story_receipt(new_story(), rig.s, put_receipt(r), NULL);
        if (i >= 13) text_has(told(), endings[i - 13]);
    }
    text_has(story.lines[2].id, "#N/16 dan 2 lainnya");
}

static void a_storage_receipt_tells_its_draw(void **unused)
{
    struct dsdn_row_receipt signed_one = receipt_in(DSDN_RECEIPT_SIGNED, DSDN_RECEIPT_STORAGE), r = receipt_in(DSDN_RECEIPT_READY, DSDN_RECEIPT_STORAGE);
    (void)unused;
    money_story_receipt(new_story(), rig.s, put_receipt(signed_one), NULL);
    text_is(told(), "began -50: node #N/16 earned rent for storing data of #P/16 since 2027-01-15 07:59:10 UTC\n"
                    "made -40: the node collected 10.00000000 tokens of rent, which created the receipt\n");
    money_story_receipt(new_story(), rig.s, put_receipt(r), &signed_one);
    text_has(told(), "drawn: the node stores no block");
    memset(r.chunk, 'C', 32);
    r.size = 1;
    money_story_receipt(new_story(), rig.s, put_receipt(r), &signed_one);
    text_has(told(), "drawn: block 0 of 1 of chunk #C/16 was sampled");
    money_story_receipt(new_story(), rig.s, put_receipt(r), &r);
    text_is(told(), "");

    money_story_receipt(new_story(), rig.s, put_receipt(paid(pooled_in(0))), NULL);
    text_has(told(), "began -50: node #N/16 earned rent for storing data since 2027-01-15 07:59:10 UTC\n"
                     "made -40: the node collected its rent from all owners; the receipt is worth 10.00000000 tokens\n");
    text_has(told(), "drawn -20: its storage challenges are decided; 10.00000000 tokens remain");
}

static const char *next_of(struct dsdn_row_receipt r)
{
    money_story_next(new_story(), rig.s, put_receipt(r), T(0));
    assert_int_equal(story.cnt, 1);
    return told();
}

static void the_next_step_has_its_deadline(void **unused)
{
    (void)unused;
    rig_node('N', 'O');
    text_has(next_of(receipt_in(DSDN_RECEIPT_OPEN, DSDN_RECEIPT_STORAGE)), "must sign it by 2027-01-15 08:00:30 UTC, or it is refunded");
    text_has(next_of(receipt_in(DSDN_RECEIPT_SIGNED, DSDN_RECEIPT_STORAGE)), "sampled in the next batch");
    text_has(next_of(receipt_in(DSDN_RECEIPT_READY, DSDN_RECEIPT_STORAGE)), "must claim it by 2027-01-15 08:00:30 UTC");
    text_has(next_of(pooled_in(DSDN_RECEIPT_READY)), "dsdn claim #R\n");
    text_has(next_of(receipt_in(DSDN_RECEIPT_CLAIMED, DSDN_RECEIPT_COMPUTE)), "it is paid on 2027-01-15 08:01:05 UTC unless");
    PUT(game, .game = ID('G'), .workload = ID('W'));
    text_has(next_of(receipt_in(DSDN_RECEIPT_CLAIMED, DSDN_RECEIPT_COMPUTE)), "the result is disputed");
    text_has(next_of(receipt_in(DSDN_RECEIPT_PAID, DSDN_RECEIPT_COMPUTE)), "is deleted on 2027-01-15 08:00:30 UTC");

    text_has(next_of(pooled_in(DSDN_RECEIPT_OPEN)), "by 2027-01-15 08:00:30 UTC, or it is added to the node's next receipt");
    PUT(pot, .node = ID('N'), .stage = DSDN_POT_PROVING - 1, .open = 2, .draws = 7);
    text_has(next_of(pooled_in(DSDN_RECEIPT_SIGNED)), "are drawn with the next DA block");
    EDIT(pot, 'N')->stage = DSDN_POT_PROVING;
    text_has(next_of(pooled_in(DSDN_RECEIPT_SIGNED)), "must answer 2 of 7 storage challenges");

    setting("stake_min_reguler", 1);
    text_has(next_of(receipt_in(DSDN_RECEIPT_READY, DSDN_RECEIPT_STORAGE)), "on 2027-01-15 08:00:30 UTC it is refunded to the payer: STAKE_MISSING: ");
    text_has(story.lines[0].en, "; stake tokens on the node");
    text_has(story.lines[0].id, "; kunci token di belakang node");
    text_has(next_of(pooled_in(DSDN_RECEIPT_READY)), "the receipt expires: STAKE_MISSING");
}

static const char *back_at(struct dsdn_row_receipt r, uint64_t time_ms)
{
    money_story_back(new_story(), rig.s, &r, time_ms);
    return told();
}

static void a_refund_has_its_cause(void **unused)
{
    (void)unused;
    rig_node('N', 'O');
    text_is(back_at(receipt_in(DSDN_RECEIPT_OPEN, DSDN_RECEIPT_STORAGE), T(30)),
            "back +30: 10.00000000 tokens were refunded to #P/16: the sequencer did not sign the receipt in time\n");
    text_has(back_at(receipt_in(DSDN_RECEIPT_OPEN, DSDN_RECEIPT_STORAGE), T(30) - 1), "the node lost data");
    text_has(back_at(receipt_in(DSDN_RECEIPT_CLAIMED, DSDN_RECEIPT_COMPUTE), T(30) - 1), "proven wrong");
    text_has(back_at(receipt_in(DSDN_RECEIPT_READY, DSDN_RECEIPT_COMPUTE), T(30)), "not claimed in time");
    text_has(back_at(pooled_in(DSDN_RECEIPT_SIGNED), T(0)), "none of its 10.00000000 tokens were paid");
    text_has(back_at(pooled_in(DSDN_RECEIPT_READY), T(30)), "it expired: 10.00000000 tokens are added");
    EDIT(node, 'N')->status = DSDN_NODE_BANNED;
    text_has(back_at(receipt_in(DSDN_RECEIPT_READY, DSDN_RECEIPT_COMPUTE), T(30)), "any claim would have been rejected: NODE_BANNED");
}

static void a_receipt_is_reported_with_its_story(void **unused)
{
    (void)unused;
    assert_false(report_money(report(), KEY_OF('R')));
    prints("");
    put_receipt(paid(receipt_in(0, DSDN_RECEIPT_COMPUTE)));
    assert_true(report_money(report(), KEY_OF('R')));
    mentions("2027-01-15 07:59:40 UTC  the sequencer of epoch 3 signed it\n");
    mentions("now                      nothing: the receipt is deleted");
    mentions("dsdn-replay why 'home/log' --table receipt --key #R --require authorised\n");
    writes("{'type':'receipt','node':'#N','receipt':'#R','stage':'paid','kind':'computing','units':'1000000000','payer':'#P','refused':'ABSENT',"
           "'since_ms':'1799999950000','made_ms':'1799999960000','ends_ms':'1800000030000','paid_ms':'1799999990000','story':[{},{},"
           "{'step':'signed','time_ms':'1799999980000','message_en':'the sequencer of epoch 3 signed it',"
           "'message_id':'otoritas epoch 3 menandatanganinya'},{},{'step':'next','time_ms':'ABSENT'}]}");
    report()->indonesian = true;
    assert_true(report_money(&rig.report, KEY_OF('R')));
    mentions("otoritas epoch 3");
}

/* ---- nodes ---- */

static void a_sum_names_each_stage_that_has_tokens(void **unused)
{
    struct dsdn_reward_sum sum = {.stage = {{1, 11}, {2, 12}, {4, 13}, {8, 14}, {16, 15}, {32, 16}}, .earned = 64, .paid_cnt = 17, .paid_ms = T(-10)};
    (void)unused;
    money_story_sum(new_story(), &sum);
    text_has(told(), "earned -10: 0.00000064 tokens were paid to its operator; receipts: 17\nuncollected: 0.00000001 tokens");
    text_has(told(), "receipt_min, automatically or with dsdn-node collect\nunsigned: 0.00000006 tokens");
    text_has(told(), "\nunclaimed: 0.00000008 tokens are waiting for the node to claim them\nclaimed: 0.00000016 tokens");
    assert_int_equal(story.cnt, 5);
    rewards_write_sum(object(), &sum);
    writes("{'earned':'64','receipts_paid':17,'last_paid_ms':'1799999990000','uncollected':{'units':'1','count':11},'unsigned':{'units':'2'},"
           "'undrawn':{'units':'4'},'unclaimed':{'units':'8'},'claimed':{'units':'16'},'paid':'ABSENT','fine':'ABSENT'}");

    sum = (struct dsdn_reward_sum){.fine = 1, .forfeited = 2, .due_ms = T(9), .refused = {4, 1}, .refusal = NO(NODE_BANNED)};
    money_story_sum(new_story(), &sum);
    text_has(told(), "receipts: 0\nforfeited: 0.00000002 tokens were deducted for lost replicas and fines\nfine: 0.00000001 tokens");
    text_has(told(), "refused: 0.00000004 tokens would not be paid now: NODE_BANNED");
    rewards_write_sum(object(), &sum);
    writes("{'next_receipt_ms':'1800000009000','forfeited':'2','fine':'1'}");
}

static void a_node_is_told_why_it_gets_no_work(void **unused)
{
    static const struct {
        struct dsdn_row_node node;
        const char *text, *json;
    } cases[] = {
        {{.status = DSDN_NODE_ACTIVE}, "it is active\n", "{'type':'node','node':'#N','status':'active','story':[{'step':'earned'}]}"},
        {{.status = DSDN_NODE_ACTIVE, .unplaced = 2}, "waiting for its ring positions", "{'status':'active'}"},
        {{.status = DSDN_NODE_ACTIVE, .retiring = 1}, "it is retiring", "{'status':'active'}"},
        {{.status = DSDN_NODE_PENDING, .unplaced = 1}, "have not admitted it", "{'status':'pending'}"},
        {{.status = DSDN_NODE_QUARANTINED, .unplaced = 2}, "it is quarantined\n", "{'status':'quarantined'}"},
        {{.status = DSDN_NODE_QUARANTINED, .cause = DSDN_CAUSE_DECISION, .reason = DSDN_REASON_UNREACHABLE}, "the coordinator's probes", "{}"},
        {{.status = DSDN_NODE_BANNED, .retiring = 1}, "it is banned", "{'status':'banned'}"},
        {{.status = DSDN_NODE_CLOSED, .role = DSDN_NODE_ROLE_STORAGE}, "it has left the network\n", "{'status':'closed'}"},
        {{.status = DSDN_NODE_CLOSED, .replica_cnt = 1}, "cannot register again while it has replicas", "{'status':'closed'}"},
        {{.status = DSDN_NODE_ACTIVE, .role = DSDN_NODE_ROLE_STORAGE, .operator = ID('O')},
         "its stake is 2.00000000 of 5.00000000 tokens; its operator can add the rest with `dsdn stake #N 3.00000000`", "{}"}};
    (void)unused;
    rig_node('N', 'O');
    setting("stake_min_reguler", 5 * TOKEN);
    PUT(stake, .beneficiary = ID('N'), .staker = ID('O'), .amount = 2 * TOKEN, .role = DSDN_NODE_ROLE_STORAGE);
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        struct dsdn_row_node n = cases[i].node;
        memset(n.id, 'N', 32);
        rig_put(dsdn_TABLE_node, &n);
        assert_true(report_money(report(), KEY_OF('N')));
        mentions(cases[i].text);
        mentions("--table earning --key #N --require authorised\n");
        writes(cases[i].json);
    }
    omits("it is active");
}

static void put_rewards(void)
{
    struct dsdn_row_receipt other = receipt_in(DSDN_RECEIPT_READY, DSDN_RECEIPT_COMPUTE), done = paid(other);
    rig_node('N', 'U');
    rig_node('M', 'O');
    put_receipt(receipt_in(DSDN_RECEIPT_READY, DSDN_RECEIPT_STORAGE));
    memset(done.receipt, 'D', 32);
    put_receipt(done);
    memset(other.receipt, 'S', 32);
    memset(other.node, 'M', 32);
    put_receipt(other);
    PUT(earning, .node = ID('N'), .units = 7 * TOKEN, .receipts = 1, .last_ms = T(-10));
    PUT(pot, .node = ID('N'), .funds = TOKEN, .fine = 2, .forfeited = 3, .collected_ms = T(-5), .due_ms = T(9));
}

static void a_node_that_has_left_has_lost_its_uncollected_rent(void **unused)
{
    (void)unused;
    dsdn_node_edit(rig.s, rig_node('N', 'U'))->status = DSDN_NODE_CLOSED;
    PUT(pot, .node = ID('N'), .funds = TOKEN, .collected_ms = T(-5), .due_ms = T(9));
    for (int each = 0; each < 2; each++) {
        succeeds(report_rewards(report(), each ? "4e4" : NULL, NULL));
        mentions("from 0 receipts\n  lost         1.00000000 tokens of rent since the last receipt, because the node has left\n");
        omits("uncollected");
        omits("NODE_CLOSED");
    }
    money_story_node(new_story(), rig.s, KEY_OF('N'), T(0));
    text_has(told(), "receipts: 0\nlost: 1.00000000 tokens");
    assert_int_equal(story.cnt, 2);

    struct dsdn_reward_sum sum = {.stage = {[DSDN_REWARD_UNCOLLECTED] = {1, 1}, [DSDN_REWARD_UNCLAIMED] = {4, 1}},
                                  .refused = {5, 2}, .refusal = NO(NODE_CLOSED), .due_ms = T(9)};
    money_story_sum(new_story(), &sum); /* a receipt can still be saved */
    text_has(told(), "refused: 0.00000004 tokens would not be paid now: NODE_CLOSED");
}

static void rewards_cover_own_nodes_or_a_prefix_or_all(void **unused)
{
    (void)unused;
    put_rewards();
    succeeds(report_rewards(report(), NULL, NULL));
    mentions("#N  \n"
             "  earned       7.00000000 tokens from 1 receipt\n"
             "  last paid    2027-01-15 07:59:50 UTC\n"
             "  uncollected  1.00000000 (1)\n"
             "  unclaimed    10.00000000 (1)\n");
    mentions("  next receipt 2027-01-15 08:00:09 UTC\n"
             "  forfeited    0.00000003 tokens for lost replicas and fines\n"
             "  fine         0.00000002 tokens, to be deducted from later receipts\n");
    writes("{'nodes':[{'node':'#N','earned':'700000000','rewards':'ABSENT'}]}");

    succeeds(report_rewards(report(), "4e4", NULL));
    mentions("uncollected  1.00000000  pot #N  2027-01-15 07:59:55 UTC\n");
    mentions("unclaimed    10.00000000  receipt #R  2027-01-15 07:59:20 UTC\n"
             "paid         10.00000000  receipt #D  2027-01-15 07:59:50 UTC\nto see the events of a receipt:\n");
    writes("{'nodes':[{'rewards':[{'stage':'uncollected','receipt':'ABSENT'},{'stage':'unclaimed','kind':'storage','paid_ms':'ABSENT'},"
           "{'stage':'paid'}],'more':false}]}");
    succeeds(report_rewards(report(), "4d", NULL));
    writes("{'nodes':[{'node':'#M'}]}");
    fails(DSDN_E_NOT_FOUND, report_rewards(report(), "4d5", &rig.error), "begins with 4d5");

    memset(EDIT(node, 'N')->operator, 'O', 32);
    assert_false(report_user_has_nodes(report()));
    succeeds(report_rewards(report(), NULL, NULL));
    writes("{'nodes':[{'node':'#M'},{'node':'#N'}]}");
}

static void refused_rewards_say_why(void **unused)
{
    (void)unused;
    put_rewards();
    setting("stake_min_reguler", 1);
    succeeds(report_rewards(report(), "4d", NULL));
    mentions("  refused      10.00000000 (1)\n");
    mentions("UTC\n  STAKE_MISSING: ");
    writes("{'nodes':[{'rewards':[{'refused':'STAKE_MISSING','advice':'stake tokens on the node: dsdn stake NODE TOKENS',"
           "'advice_id':'kunci token di belakang node: dsdn stake NODE TOKEN'}]}]}");
    report()->user = KEY_OF('O');
    succeeds(report_rewards(&rig.report, NULL, NULL));
    mentions("(1)\n  STAKE_MISSING: ");
    mentions("; stake tokens on the node");
    report_claims(report());
    mentions("UTC\n  STAKE_MISSING: ");
}

static void a_list_of_rewards_ends_after_a_thousand(void **unused)
{
    struct dsdn_row_receipt r = receipt_in(DSDN_RECEIPT_OPEN, DSDN_RECEIPT_STORAGE);
    (void)unused;
    for (uint32_t cnt = 1; cnt <= 1001; cnt++) {
        dsdn_store32(r.receipt, cnt);
        put_receipt(r);
        if (cnt < 1000) continue;
        rewards_write_list(object(), rig.s, KEY_OF('N'), T(0), &(struct dsdn_reward_sum){.earned = 0});
        json_t *root = json_loads(rig_json_text(), 0, NULL);
        assert_int_equal(json_array_size(json_object_get(root, "rewards")), 1000);
        assert_int_equal(json_is_true(json_object_get(root, "more")), cnt > 1000);
        json_decref(root);
    }
}

static void claims_are_the_ready_receipts_of_own_nodes(void **unused)
{
    (void)unused;
    report_claims(report());
    prints("your nodes have no receipts to claim\n");
    put_rewards();
    report_claims(report());
    prints("#R  10.00000000  2027-01-15 08:00:30 UTC\n");
    writes("{'claimable':[{'receipt':'#R'}]}");
}

static void stakes_show_the_reserve_that_cannot_leave(void **unused)
{
    (void)unused;
    rig_node('N', 'U');
    EDIT(node, 'N')->liable_cnt = 1;
    setting("stake_min_reguler", 40 * TOKEN);
    setting("slash_abandon_bps", 1000);
    PUT(account, .account = ID('U'), .balance = 9 * TOKEN, .vest_total = TOKEN, .vest_start = T(0), .vest_len_s = 100);
    PUT(stake, .beneficiary = ID('N'), .staker = ID('U'), .amount = TOKEN, .unbonding = 20 * TOKEN);
    PUT(stake, .beneficiary = ID('M'), .staker = ID('U'), .amount = 2 * TOKEN);
    PUT(stake, .beneficiary = ID('U'), .staker = ID('X'), .amount = 500 * TOKEN);
    succeeds(report_stakes(report(), NULL));
    mentions("free 8.00000000 tokens\n#M 2.00000000 tokens\n#N 1.00000000 tokens\n  unbonding: 20.00000000 tokens\n"
             "  3.00000000 tokens of that are the node's reserve");
    writes("{'balance':'800000000','stakes':[{'node':'#M'},{'node':'#N','amount':'100000000','unbonding':'2000000000'}]}");
    PUT(stake, .beneficiary = ID('N'), .staker = ID('U'), .amount = 4 * TOKEN, .unbonding = 20 * TOKEN);
    succeeds(report_stakes(report(), NULL));
    omits("reserve");
}

/* ---- leases ---- */

/* A lease that uses one base unit a second, has a grace period of 100 s, and was last settled 10 s ago. */
static void put_lease(uint64_t funds)
{
    const uint64_t price = (uint64_t)(DSDN_RENT_Q / DSDN_RENT_LEAST);
    setting("storage_price", (int64_t)price);
    setting("rent_grace_ms", 100000);
    PUT(lease, .owner = ID('P'), .funds = funds, .bytes = DSDN_RENT_LEAST, .declared = DSDN_RENT_LEAST, .price = price, .since_s = T(-10) / 1000,
        .look_ms = T(7));
}

static const char *lease_story(void)
{
    money_story_lease(new_story(), rig.s, KEY_OF('P'), T(0));
    return told();
}

static void a_lease_says_how_long_it_lasts(void **unused)
{
    (void)unused;
    text_is(lease_story(), "");
    put_lease(864010);
    assert_true(report_money(report(), KEY_OF('P')));
    mentions("0.00864010 tokens are paid in, and 0.00864000 of them are unused\n");
    mentions("nodes are paid for 262144 bytes, counting every replica and at least 256 KiB per chunk: 0.00086400 tokens a day\n");
    mentions("the rent lasts until 2027-01-25 08:00:00 UTC; then all files are deleted\n");
    mentions("--table lease --key #P --require authorised\n");
    writes("{'type':'owner','owner':'#P','funds':'864010','left':'864000','bytes':'262144','price':'10616832000','until_ms':'1800864000000',"
           "'declared':'262144','debt':'0','arrears_ms':'1800863900000','deletion_ms':'1800864000000','over':false}");
    put_lease(111); /* one unit more than the deposit is left */
    text_has(lease_story(), "lasts: the rent lasts until 2027-01-15 08:01:41 UTC");
    put_lease(110);
    text_has(lease_story(), "refused: the rent lasts until 2027-01-15 08:01:40 UTC, which is too short");
    put_lease(40);
    EDIT(lease, 'P')->arrears_end_ms = T(5);
    text_has(lease_story(), "behind: the rent is in arrears by 0.00000070 tokens; all files are deleted on 2027-01-15 08:01:05 UTC");
    PUT(lease, .owner = ID('P'), .over = 1, .ended_ms = T(-60));
    text_has(lease_story(), "are unused\nover: the rent ran out on 2027-01-15 07:59:00 UTC");

    rig_head()->version = DSDN_PROTOCOL(2, 0, 0);
    put_lease(10);
    text_has(lease_story(), "behind: the rent is overdue, so nodes cannot collect; all files are deleted at the next check, on 2027-01-15 08:00:07 UTC");
    assert_true(rewards_write_lease(object(), rig.s, KEY_OF('P'), T(0)));
    writes("{'left':'0','debt':'ABSENT'}");
}

static void changes_of_a_lease_are_told(void **unused)
{
    static const struct {
        struct dsdn_row_lease before, now;
        const char *text;
    } cases[] = {{{.funds = 2}, {.funds = 5}, "in: 0.00000003 tokens were paid into the lease, which now has 0.00000005\n"},
                 {{.funds = 5}, {.funds = 1}, "out: 0.00000004 tokens were taken from the lease, which now has 0.00000001\n"},
                 {{.funds = 0}, {.arrears_end_ms = 1}, "behind: the rent fell into arrears, and the grace period began\n"},
                 {{.arrears_end_ms = 1}, {.arrears_end_ms = 2}, ""},
                 {{.arrears_end_ms = 1}, {.funds = 0}, "restored: the rent is no longer in arrears\n"},
                 {{.arrears_end_ms = 1}, {.over = 1}, "over: the rent ran out: all earlier files are deleted\n"},
                 {{.over = 1}, {.over = 1}, ""}};
    (void)unused;
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        money_story_moved(new_story(), &cases[i].before, &cases[i].now);
        text_is(told(), cases[i].text);
    }
}

/* ---- dsdn-replay why ---- */

static struct dsdn_text *new_text(void)
{
    rig_forget();
    dsdn_text_put(&rig.json, ">", 1);
    return &rig.json;
}

static const char *step_of(struct why_money *w, uint32_t table, uint8_t key)
{
    const struct dsdn_sys_row_deadline deadline = {.clock = {2}, .due = BE64(T(30))};
    why_money_step(w, rig.s, table, KEY_OF(key), &(struct dsdn_step){.kind = DSDN_STEP_DEADLINE, .key = deadline.clock}, new_text());
    return rig.json.bytes + 1;
}

static void why_tells_each_change_of_a_row_once(void **unused)
{
    struct why_money w = {.there = false};
    (void)unused;
    text_is(step_of(&w, dsdn_TABLE_receipt, 'R'), "");
    put_receipt(receipt_in(DSDN_RECEIPT_OPEN, DSDN_RECEIPT_COMPUTE));
    text_has(step_of(&w, dsdn_TABLE_receipt, 'R'), "    node #N/16 started");
    text_is(step_of(&w, dsdn_TABLE_receipt, 'R'), "");
    ERASE(receipt, 'R');
    text_has(step_of(&w, dsdn_TABLE_receipt, 'R'), "did not sign the receipt in time");
    text_is(step_of(&w, dsdn_TABLE_receipt, 'R'), "");
    put_receipt(paid(receipt_in(0, DSDN_RECEIPT_COMPUTE)));
    text_has(step_of(&w, dsdn_TABLE_receipt, 'R'), "started a workload");
    ERASE(receipt, 'R');
    text_is(step_of(&w, dsdn_TABLE_receipt, 'R'), "");

    put_lease(5);
    text_has(step_of(&w, dsdn_TABLE_lease, 'P'), "0.00000005 tokens were paid into");
    put_lease(7);
    text_has(step_of(&w, dsdn_TABLE_lease, 'P'), "0.00000002 tokens were paid into");
}

static void why_ends_with_the_present_of_the_row(void **unused)
{
    static const struct {
        uint32_t table;
        uint8_t key;
        const char *text;
    } cases[] = {{dsdn_TABLE_receipt, 'R', "must claim it by"}, {dsdn_TABLE_earning, 'N', "7.00000000 tokens were paid to its operator"},
                 {dsdn_TABLE_lease, 'P', "0.00000030 of them are unused"},
                 {dsdn_TABLE_supply, 0, "0.00000063 tokens exist: 0.00000060 from the genesis, plus 0.00000010 minted, less 0.00000007 burnt\n"
                                        "    0.00000001 are in accounts, 0.00000002 staked, 0.00000004 unbonding, 0.00000008 delegated, "
                                        "0.00000016 in escrow and 0.00000032 in the treasury\n    the rows do NOT add up"}};
    (void)unused;
    why_money_now(rig.s, dsdn_TABLE_supply, KEY_OF(0), new_text());
    text_has(rig.json.bytes, "the rows of all tables add up");
    put_rewards();
    put_lease(40);
    PUT(supply, .issued = 63, .balances = 1, .staked = 2, .unbonding = 4, .delegated = 8, .held = 16, .treasury = 32, .minted = 10, .burned = 7);
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        why_money_now(rig.s, cases[i].table, KEY_OF(cases[i].key), new_text());
        text_has(rig.json.bytes, cases[i].text);
        why_money_now(rig.s, dsdn_TABLE_node, KEY_OF(cases[i].key), new_text());
        text_is(rig.json.bytes, ">");
    }
}

static void why_tells_of_rejected_events_that_name_the_row_or_are_by_it(void **unused)
{
    static struct chain c;
    (void)unused;
    chain_open(&c, &(struct chain_options){.level = 2, .version = 2});
    chain_add(&c, ALICE, dsdn_EVENT_claim_submitted, &(struct dsdn_ev_claim_submitted){.receipt = KEY_OF('R')});
    chain_add(&c, ALICE, dsdn_EVENT_rent_paid, &(struct dsdn_ev_rent_paid){KEY_OF('R'), {0, TOKEN}});
    chain_add(&c, ALICE, dsdn_EVENT_transfer, &(struct dsdn_ev_transfer){.to = KEY_OF('R'), .amount = {0, 5000 * TOKEN}});
    chain_apply(&c);
    assert_true(why_money_refused(dsdn_TABLE_receipt, KEY_OF('R'), &c.log.prepared, 0, new_text()));
    text_has(rig.json.bytes, "    it was rejected: RECEIPT_UNKNOWN: ");
    assert_true(why_money_refused(dsdn_TABLE_earning, key_bytes(&c, ALICE), &c.log.prepared, 0, new_text()));
    assert_false(why_money_refused(dsdn_TABLE_receipt, KEY_OF('S'), &c.log.prepared, 0, new_text()));
    assert_false(why_money_refused(dsdn_TABLE_node, KEY_OF('R'), &c.log.prepared, 0, new_text()));
    assert_false(why_money_refused(dsdn_TABLE_lease, KEY_OF('R'), &c.log.prepared, 1, new_text()));
    assert_false(why_money_refused(dsdn_TABLE_lease, KEY_OF('R'), &c.log.prepared, 2, new_text()));
    chain_close(&c);
}

/* ---- workloads ---- */

#define WORKLOAD(...) report_workload(report(), &(struct dsdn_row_workload){.workload = ID('W'), .node = ID('N'), __VA_ARGS__}, "a.wasm", "in")

static void a_workload_says_what_it_waits_for(void **unused)
{
    static const char *const kinds[] = {[DSDN_WORK_WASM] = "wasm", [DSDN_WORK_VM] = "linux", [DSDN_WORK_GPU] = "gpu", [DSDN_WORK_MATRIX] = "matrix"};
    (void)unused;
    setting("claim_ms", 100000);
    WORKLOAD(.end_ms = T(40));
    prints("#W  waiting for a node\n  submitted 2027-01-15 07:59:00 UTC  a.wasm < in\n");
    WORKLOAD(.tries = 1);
    mentions("waiting for another node, attempt 2 of 3\n  submitted 1970-01-01 00:00:00 UTC");
    WORKLOAD(.tries = 1, .pricing = DSDN_PRICING_AUCTION);
    mentions("waiting for bids");
    WORKLOAD(.state = DSDN_WORK_ASSIGNED, .begun_ms = T(-70), .assigned_ms = T(-20), .due_ms = T(20));
    mentions("running on node #N/16, deadline 2027-01-15 08:00:30 UTC\n");
    for (size_t kind = DSDN_WORK_WASM; kind < COUNT_OF(kinds); kind++)
        text_is(report_workload_kind(&(struct dsdn_row_workload){.kind = (uint8_t)kind}), kinds[kind]);
}

static void a_finished_workload_has_its_usage_and_cost(void **unused)
{
    (void)unused;
    PUT(execution, .workload = ID('W'), .instructions = 7000000, .output_bytes = 12);
    put_receipt(paid(receipt_in(0, DSDN_RECEIPT_COMPUTE)));
    WORKLOAD(.state = DSDN_WORK_DONE, .kind = DSDN_WORK_WASM, .steps_max = 7000000, .receipt = ID('R'), .done_ms = T(-5));
    prints("#W  ended on node #N/16: 7000000 steps, 12 bytes of output\n  costs 10.00000000 tokens\n  ended 2027-01-15 07:59:55 UTC  a.wasm < in\n");
    const struct dsdn_row_workload seen = {.workload = ID('W'), .node = ID('N'), .state = DSDN_WORK_DONE, .kind = DSDN_WORK_WASM, .steps_max = 7000000};
    report_workload_seen(report(), &seen, REPORT_SUCCEEDED, "", "");
    mentions("done by node #N/16: 7000000 steps");
    report_workload_seen(report(), &seen, REPORT_FAILED, "", "");
    mentions("failed on node #N/16: 7000000 steps");
    WORKLOAD(.state = DSDN_WORK_DONE, .kind = DSDN_WORK_WASM, .steps_max = 6999999);
    mentions("reached its limit of 6999999 steps (--steps) on node #N/16");
    omits("costs");
    WORKLOAD(.state = DSDN_WORK_DONE, .kind = DSDN_WORK_VM);
    mentions("7 ms of CPU time, 12 bytes of output");
}

static void a_failed_workload_says_what_it_cost(void **unused)
{
    static const struct {
        struct dsdn_row_workload w;
        const char *text;
    } cases[] = {
        {{.pricing = DSDN_PRICING_AUCTION, .tries = 1}, "no winning bidder delivered"},
        {{.pricing = DSDN_PRICING_AUCTION}, "no node bid for it"},
        {{.pricing = DSDN_PRICING_AUCTION, .tries = 1, .done_ms = 1}, "proven false; the fee was refunded"},
        {{.done_ms = 1, .begun_ms = 1}, "or was not defended in time"},
        {{.state = DSDN_WORK_CANCELLED, .kind = DSDN_WORK_VM, .tries = 1}, "cancelled; each attempt cost"},
        {{.state = DSDN_WORK_CANCELLED, .kind = DSDN_WORK_VM}, "cancelled; the fee was refunded"},
        {{.kind = DSDN_WORK_VM}, "no node had capacity"},
        {{.kind = DSDN_WORK_VM, .tries = 3, .replicas = 2}, "too few nodes agreed on the result; each attempt cost"},
        {{.kind = DSDN_WORK_WASM, .tries = 3, .replicas = 2, .submitted_ms = 1}, "too few nodes agreed on the result; the fee was refunded"},
        {{.kind = DSDN_WORK_GPU, .tries = 3, .replicas = 1}, "no node completed it; each attempt cost"},
        {{.kind = DSDN_WORK_WASM, .tries = 3}, "no node completed it; the fee was refunded"},
        {{.kind = DSDN_WORK_MATRIX, .tries = 3}, "no node completed it; the fee was refunded"}};
    (void)unused;
    for (size_t i = 0; i < COUNT_OF(cases); i++) text_has(report_workload_failure(NULL, &cases[i].w), cases[i].text);
}

static void reports_of_little_or_nothing(void **state)
{
    (void)state;
    succeeds(report_rewards(report(), NULL, NULL));
    money_story_node(new_story(), rig.s, KEY_OF('N'), T(0));
    assert_int_equal(story.cnt, 0);
    why_money_receipt(rig.s, KEY_OF('R'), new_text());
    text_is(rig.json.bytes, ">");
    text_has(next_of(pooled_in(DSDN_RECEIPT_SIGNED)), "draw");
    why_money_receipt(rig.s, KEY_OF('R'), new_text());
    text_has(rig.json.bytes, "#N/16");
    put_receipt(receipt_in(DSDN_RECEIPT_READY, DSDN_RECEIPT_COMPUTE));
    report_claims(report());
    mentions("no receipts to claim");
    ERASE(receipt, 'R');

    rig_node('N', 'U');
    put_lease(1000);
    PUT(holding, .owner = ID('P'), .node = ID('N'), .bytes = DSDN_RENT_LEAST);
    succeeds(report_rewards(report(), "4e", NULL));
    mentions("owner #P");
    omits("events of a receipt");
    PUT(lease, .owner = ID('P'));
    lease_story();
    assert_int_equal(story.cnt, 1);
    PUT(lease, .owner = ID('P'), .over = 1);
    assert_true(rewards_write_lease(object(), rig.s, KEY_OF('P'), T(0)));
    writes("{'over':true}");
    WORKLOAD(.state = DSDN_WORK_DONE);
    omits("ended on");
    WORKLOAD(.state = DSDN_WORK_FAILED);
    mentions("#W  ");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        VIEW_TEST(a_paid_receipt_tells_every_step_once),
        VIEW_TEST(the_receipt_of_a_contract_is_for_its_hours),
        VIEW_TEST(the_signers_of_a_committee_are_named),
        VIEW_TEST(signers_beyond_fourteen_are_counted),
        VIEW_TEST(a_storage_receipt_tells_its_draw),
        VIEW_TEST(the_next_step_has_its_deadline),
        VIEW_TEST(a_refund_has_its_cause),
        VIEW_TEST(a_receipt_is_reported_with_its_story),
        VIEW_TEST(a_sum_names_each_stage_that_has_tokens),
        VIEW_TEST(a_node_is_told_why_it_gets_no_work),
        VIEW_TEST(a_node_that_has_left_has_lost_its_uncollected_rent),
        VIEW_TEST(rewards_cover_own_nodes_or_a_prefix_or_all),
        VIEW_TEST(refused_rewards_say_why),
        VIEW_TEST(a_list_of_rewards_ends_after_a_thousand),
        VIEW_TEST(claims_are_the_ready_receipts_of_own_nodes),
        VIEW_TEST(stakes_show_the_reserve_that_cannot_leave),
        VIEW_TEST(a_lease_says_how_long_it_lasts),
        VIEW_TEST(changes_of_a_lease_are_told),
        VIEW_TEST(why_tells_each_change_of_a_row_once),
        VIEW_TEST(why_ends_with_the_present_of_the_row),
        VIEW_TEST(why_tells_of_rejected_events_that_name_the_row_or_are_by_it),
        VIEW_TEST(a_workload_says_what_it_waits_for),
        VIEW_TEST(a_finished_workload_has_its_usage_and_cost),
        cmocka_unit_test(a_failed_workload_says_what_it_cost),
        VIEW_TEST(reports_of_little_or_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
