/* What the wallet shows, as text and as JSON: balances, validators, statements, previews, transactions and proposals. */
#include "tests/support/view_rig.h"

#include "roles/book/book.h"
#include "views/client/preview.h"
#include "views/reports/proposals.h"
#include "views/statement.h"
#include "views/tokens.h"
#include "views/client/transaction.h"
#include "views/client/wallet.h"

static const struct usd_rate no_price = {0, DSDN_PRICE_NONE}, five_cents = {50000000, DSDN_PRICE_FRESH}, stale = {20000000, DSDN_PRICE_STALE};

/* ---- parts ---- */

static void tokens_have_at_most_eight_decimals(void **unused)
{
    static const struct {
        const char *text;
        uint64_t units; /* 0: refused */
    } cases[] = {{"12", 12 * TOKEN}, {"0.5", TOKEN / 2}, {"0.00000001", 1}, {"9.87654321", 987654321}, {"184467440737", 184467440737 * TOKEN},
                 {"184467440737.09551615", UINT64_MAX}, {"184467440737.09551616", 0}, {"184467440737.09551620", 0}, {"184467440738", 0},
                 {"99999999999999999999", 0}, {"0.000000001", 0}, {"1.000000000", 0}, {"0", 0}, {"0.0", 0}, {"", 0}, {"1.", 0},
                 {"1.2.3", 0}, {"-1", 0}, {"1/", 0}, {"1:", 0}};
    char text[CLI_TOKENS_LEN];
    (void)unused;
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        uint64_t units = 0;
        if ((cli_tokens(cases[i].text, &units) ? units : 0) != cases[i].units) fail_msg("%s", cases[i].text);
    }
    assert_false(cli_tokens("0", &(uint64_t){0}));
    text_is(cli_tokens_text(1200000005, text), "12.00000005");
    text_is(cli_tokens_text(UINT64_MAX, text), "184467440737.09551615");
}

static void durations_change_their_unit_at_two_of_the_next(void **unused)
{
    static const struct {
        uint64_t ms;
        const char *text;
    } cases[] = {{999, "0 seconds"},       {1000, "1 second"},   {119999, "119 seconds"}, {120000, "2 minutes"},
                 {7199999, "119 minutes"}, {7200000, "2 hours"}, {172799999, "47 hours"}, {172800000, "2 days"}};
    char text[REPORT_DURATION_LEN];
    (void)unused;
    for (size_t i = 0; i < COUNT_OF(cases); i++) text_is(report_duration(NULL, cases[i].ms, text), cases[i].text);
    text_is(report_date(NULL, T(61) + 999, text), "2027-01-15 08:01:01 UTC");
    text_is(report_date(NULL, UINT64_MAX, text), "indefinitely");
}

static void texts_of_strangers_are_bounded_and_harmless(void **unused)
{
    uint8_t long_text[300];
    char name[REPORT_NAME_LEN];
    (void)unused;
    memset(long_text, 'x', sizeof long_text);
    text_is(report_name((const uint8_t *)"a\033[2Jb\0c", 8, name), "a?[2Jb");
    text_is(report_name((const uint8_t *)"abcdef", 3, name), "abc");
    assert_int_equal(strlen(report_name(long_text, 65, name)), 64);
    report_own_text(report(), "name", (struct dsdn_view)VIEW_OF("a\nb"));
    prints("name          \"a?b\"\n");
    report_own_text(report(), "name", (struct dsdn_view){long_text, sizeof long_text});
    assert_int_equal(strlen(printed()), strlen("name          \"\"\n") + 255);
}

static void the_price_becomes_stale_on_the_fair_clock(void **unused)
{
    (void)unused;
    assert_int_equal(usd_rate_of(rig.s, T(0)).nano_usd, 0);
    rig_price();
    setting("price_stale_ms", 10000);
    assert_int_equal(usd_rate_of(rig.s, T(10)).source, DSDN_PRICE_FRESH);
    assert_int_equal(usd_rate_of(rig.s, T(10) + 1).source, DSDN_PRICE_STALE);

    report_rate(report(), no_price);
    prints("");
    report_rate(report(), stale);
    prints("rate          1 NUSA = $0.02  * stale: too few validators have reported a price lately\n");
    report_rate(report(), (struct usd_rate){1, DSDN_PRICE_EMERGENCY});
    prints("rate          1 NUSA = $0.000000001  * stale: this is the emergency price that governance has set\n");
    usd_rate_write(object(), (struct usd_rate){1, DSDN_PRICE_EMERGENCY});
    writes("{'price':{'usd':'0.000000001','source':'emergency'}}");
}

/* ---- accounts ---- */

static void a_secret_key_is_refused_as_a_recipient(void **unused)
{
    static const uint32_t tables[] = {dsdn_TABLE_account, dsdn_sys_TABLE_nonce, dsdn_TABLE_node, dsdn_sys_TABLE_validator};
    struct dsdn_sign_key key;
    (void)unused;
    rig_node('N', 'O');
    for (size_t i = 0; i < COUNT_OF(tables); i++) {
        const uint8_t seed[32] = {(uint8_t)i, 1, 2, 3};
        uint8_t row[1024] = {0};
        dsdn_sign_key_from_seed(&key, seed);
        succeeds(account_check_not_secret(rig.s, NULL, seed, NULL));
        fails(DSDN_E_USAGE, account_check_not_secret(rig.s, key.public_key, seed, &rig.error), "secret key, not an address");
        rig_put(tables[i], memcpy(row, key.public_key, 32));
        fails(DSDN_E_USAGE, account_check_recipient(rig.s, KEY_OF('U'), seed, &rig.error), "secret key, not an address");
        succeeds(account_check_recipient(rig.s, KEY_OF('U'), key.public_key, NULL));
    }
    fails(DSDN_E_USAGE, account_check_recipient(rig.s, KEY_OF('U'), KEY_OF(0xff), &rig.error), "not a public key");
}

static void put_delegations(void)
{
    PUT_SYS(validator, .id = ID('V'), .stake = 300 * TOKEN, .status = DSDN_VALIDATOR_ACTIVE, TEXT(name, "vera"));
    PUT(delegation_pool, .validator = ID('V'), .bonded = 200 * TOKEN, .bonded_shares = 100, .leaving = 30 * TOKEN, .leaving_shares = 10,
        .pending = 9 * TOKEN, .delegators = 4, .commission = 500, .next_commission = 600, .next_commission_due = T(7), TEXT(website, "v.example"),
        TEXT(description, "fast"));
    PUT(delegation_pool, .validator = ID('W'), .bonded = 50 * TOKEN, .bonded_shares = 100, .delegators = 1, .commission = 250);
    PUT(delegation, .delegator = ID('U'), .validator = ID('V'), .shares = 10, .pending = 4 * TOKEN, .pending_due = T(5), .deposited = 22 * TOKEN,
        .withdrawn = 1 * TOKEN, .created_height = 77, .created_ms = T(-3600));
    PUT(delegation, .delegator = ID('U'), .validator = ID('W'), .shares = 16, .pending_due = T(1), .deposited = 16 * TOKEN, .created_ms = T(-60));
    PUT(delegation, .delegator = ID('X'), .validator = ID('V'), .shares = 90);
}

static void put_payouts(void)
{
    PUT(unbonding, .beneficiary = ID('N'), .staker = ID('U'), .due = BE64(T(1)), .amount = 1 * TOKEN);
    PUT(unbonding, .beneficiary = ID('M'), .staker = ID('U'), .due = BE64(T(2)), .amount = 2 * TOKEN);
    PUT(unbonding, .beneficiary = ID('U'), .staker = ID('X'), .due = BE64(T(2)), .amount = 500 * TOKEN);
    PUT(undelegation, .delegator = ID('U'), .validator = ID('V'), .due = BE64(T(2)), .shares = 2);
    PUT(undelegation, .delegator = ID('X'), .validator = ID('V'), .due = BE64(T(2)), .shares = 8);
}

/* Each kind of escrow also has a row of somebody else. */
static void put_escrows(void)
{
    PUT(lease, .owner = ID('U'), .funds = 11 * TOKEN);
    PUT(quote, .quote = ID('a'), .owner = ID('U'), .escrow = 10 * TOKEN);
    PUT(quote, .quote = ID('b'), .owner = ID('X'), .escrow = 500 * TOKEN);
    PUT(contract, .contract = ID('a'), .buyer = ID('U'), .node = ID('N'), .escrow = 3 * TOKEN);
    PUT(contract, .contract = ID('b'), .buyer = ID('X'), .node = ID('U'), .escrow = 500 * TOKEN);
    PUT(workload, .workload = ID('a'), .submitter = ID('U'), .escrow = 10 * TOKEN);
    PUT(workload, .workload = ID('b'), .submitter = ID('U'), .escrow = 7 * TOKEN);
    PUT(workload, .workload = ID('c'), .submitter = ID('X'), .node = ID('U'), .escrow = 500 * TOKEN);
    PUT(task_dispute, .workload = ID('a'), .bond = 1 * TOKEN);
    PUT(task_dispute, .workload = ID('c'), .bond = 500 * TOKEN);
    PUT(game, .game = ID('a'), .challenger = ID('U'), .bond = 2 * TOKEN);
    PUT(game, .game = ID('b'), .challenger = ID('X'), .operator = ID('U'), .bond = 500 * TOKEN);
    rig_node('U', 'U');
    PUT(auction, .workload = ID('c'), .bidder = ID('U'), .price = 500 * TOKEN, .bond = 4 * TOKEN);
    PUT(auction, .workload = ID('a'), .bidder = ID('X'), .bond = 500 * TOKEN);
    PUT(auction, .workload = ID('d'), .bidder = ID('U'), .bond = 500 * TOKEN);
    ERASE(auction, 'd');
    PUT(proposal, .number = BE64(1), .proposer = ID('U'), .deposit = 8 * TOKEN);
    PUT(proposal, .number = BE64(2), .proposer = ID('X'), .deposit = 500 * TOKEN);
}

static void the_balance_adds_up_everything_that_an_account_owns(void **unused)
{
    (void)unused;
    PUT(account, .account = ID('U'), .balance = 1000 * TOKEN, .vest_total = 400 * TOKEN, .vest_start = T(-25), .vest_len_s = 100);
    PUT(stake, .beneficiary = ID('N'), .staker = ID('U'), .amount = 60 * TOKEN, .unbonding = TOKEN);
    PUT(stake, .beneficiary = ID('M'), .staker = ID('U'), .amount = 5 * TOKEN);
    PUT(stake, .beneficiary = ID('U'), .staker = ID('X'), .amount = 500 * TOKEN);
    put_delegations();
    put_payouts();
    put_escrows();
    report_balance(report());
    prints("address       @U\n"
           "spendable     700 NUSA\n"
           "vesting       300 NUSA\n"
           "staked        65 NUSA\n"
           "delegated     32 NUSA\n"
           "unbonding     9 NUSA\n"
           "prepaid rent  11 NUSA\n"
           "prepaid slots 13 NUSA\n"
           "workload fees 17 NUSA\n"
           "bonds         15 NUSA\n"
           "total         1162 NUSA\n");
    writes("{'address':'@U','balance':'70000000000','vesting':'30000000000','staked':'6500000000','delegated':'3200000000',"
           "'unbonding_total':'900000000','rent':'1100000000','prepaid_slots':'1300000000','workload_fees':'1700000000',"
           "'bonds':'1500000000','total':'116200000000','price':null}");
}

static void a_plain_balance_has_one_amount_and_the_price(void **unused)
{
    (void)unused;
    rig_price();
    PUT(account, .account = ID('U'), .balance = 10 * TOKEN);
    report_balance(report());
    prints("address       @U\nspendable     $0.50 (10 NUSA)\nrate          1 NUSA = $0.05\n");
    writes("{'price':{'usd':'0.050000000','source':'fresh'}}");
}

static void delegations_show_rewards_and_losses(void **unused)
{
    (void)unused;
    report_delegations(report());
    prints("no delegations; `dsdn validators` lists the validators\n");
    writes("{'delegations':[],'rewards':[],'rewards_total':'0'}");
    put_delegations();
    report_delegations(report());
    prints("validator     @V\n"
           "name          \"vera\"\n"
           "status        active\n"
           "commission    5 % of rewards; rises to 6 % on 2027-01-15 08:01:07 UTC\n"
           "delegated     20 NUSA\n"
           "pending       4 NUSA until 2027-01-15 08:01:05 UTC\n"
           "rewards       3 NUSA since 2027-01-15 07:00:00 UTC\n\n"
           "validator     @W\n"
           "status        unregistered; it earns no rewards now\n"
           "commission    2.5 % of rewards\n"
           "delegated     8 NUSA\n"
           "lost          8 NUSA since 2027-01-15 07:59:00 UTC, to slashes or rounding\n\n"
           "total         32 NUSA\n");
    writes("{'delegations':[{'validator':'#V','name':'vera','status':'active','commission_bps':500,'amount':'2000000000','pending':'400000000',"
           "'pending_until_ms':1800000065000,'rewards':'300000000','created_height':77,'created_ms':1799996400000},"
           "{'validator':'#W','name':'','status':'none','pending_until_ms':null,'rewards':'-800000000'}],"
           "'rewards':[{'validator':'#V','rewards':'300000000'},{'validator':'#W','rewards':'-800000000'}],'rewards_total':'-500000000'}");
}

static void unbonding_tokens_are_listed_by_date(void **unused)
{
    (void)unused;
    succeeds(report_unbonding(report(), NULL));
    prints("nothing is unbonding\n");
    put_delegations();
    put_payouts();
    succeeds(report_unbonding(report(), NULL));
    mentions("2027-01-15 08:01:01 UTC  1 NUSA  staked on @N\n"
             "2027-01-15 08:01:02 UTC  6 NUSA  delegated to @V\n"
             "2027-01-15 08:01:02 UTC  2 NUSA  staked on @M\n"
             "total         9 NUSA\n");
    writes("{'unbonding':[{'kind':'stake','from':'#N','amount':'100000000','due_ms':1800000061000},"
           "{'kind':'delegation','from':'#V','amount':'600000000','due_ms':1800000062000},{'from':'#M'}]}");
}

/* ---- validators ---- */

static void validators_are_ranked_by_status_and_power(void **unused)
{
    (void)unused;
    put_delegations();
    PUT(standing, .validator = ID('V'), .reported = 9, .missed = 1);
    PUT_SYS(validator, .id = ID('A'), .stake = 900 * TOKEN, .status = DSDN_VALIDATOR_ACTIVE);
    PUT(standing, .validator = ID('A'), .closed = 1, .jailed_until = T(9));
    PUT_SYS(validator, .id = ID('B'), .stake = 900 * TOKEN, .status = DSDN_VALIDATOR_JAILED);
    PUT_SYS(validator, .id = ID('C'), .stake = 900 * TOKEN, .status = DSDN_VALIDATOR_CANDIDATE);
    PUT(standing, .validator = ID('C'), .jailed_until = T(9));
    PUT_SYS(validator, .id = ID('D'), .stake = 900 * TOKEN, .status = DSDN_VALIDATOR_CANDIDATE);
    PUT_SYS(validator, .id = ID('E'), .stake = 100 * TOKEN, .status = DSDN_VALIDATOR_ACTIVE, TEXT(name, "e\033vil"));
    PUT(delegation_pool, .validator = ID('F')); /* no validator and no delegators */
    succeeds(report_validators(report(), NULL));
    mentions("#V/12  active           75 %        5 %+      90 %          4  vera\n"
             "#E/12  active           25 %        0 %          -          0  e?vil\n"
             "#D/12  candidate         0 %        0 %          -          0  \n"
             "#B/12  jailed ");
    mentions("#A/12  closed ");
    mentions("+ a rise of the commission is announced");
    writes("{'validators':[{'validator':'#V'},{'validator':'#E'},{'validator':'#D','status':'candidate','power':'0'},"
           "{'validator':'#B','status':'jailed','power':'0'},{'validator':'#C','status':'jailed'},{'validator':'#A','status':'closed','power':'0'},"
           "{'validator':'#W','status':'none','next_commission_bps':250,'next_commission_ms':null,'jailed_until_ms':null}]}");
    EDIT(delegation_pool, 'V')->next_commission_due = 0;
    succeeds(report_validators(report(), NULL));
    omits("+");
}

static void one_validator_is_shown_in_full(void **unused)
{
    (void)unused;
    put_delegations();
    PUT(stake, .beneficiary = ID('V'), .staker = ID('V'), .amount = 100 * TOKEN, .role = DSDN_NODE_ROLE_VALIDATOR);
    PUT(standing, .validator = ID('V'), .reported = 9, .missed = 3, .jailings = 2);
    report_validator(report(), KEY_OF('V'));
    mentions("public key    #V\n"
             "website       \"v.example\"\n"
             "description   \"fast\"\n"
             "own stake     100 NUSA\n"
             "delegated     200 NUSA\n"
             "pending       9 NUSA\n"
             "delegators    4\n"
             "reports       9 made, 3 missed; times in jail: 2\n");
    omits("leaving is free");
    writes("{'address':'@V','website':'v.example','description':'fast','power':'30000000000','own_stake':'10000000000','delegated':'20000000000',"
           "'pending':'900000000','delegators':4,'commission_bps':500,'next_commission_bps':600,'next_commission_ms':1800000067000,"
           "'windows_reported':9,'windows_missed':3,'jailings':2}");
    EDIT(standing, 'V')->jailed_until = T(9);
    report_validator(report(), KEY_OF('V'));
    mentions("jail          leaving is free from 2027-01-15 08:01:09 UTC\n");
    writes("{'jailed_until_ms':1800000069000}");
}

/* ---- the estimate ---- */

static void monthly_costs_add_storage_and_bandwidth(void **unused)
{
    (void)unused;
    setting("network_price", TOKEN / 8);
    report_monthly_costs(report(), five_cents, 1536, 10 * TOKEN + TOKEN / 200, 3);
    mentions("  Storage (1.5 KiB):       $0.50 (~10.01 NUSA)\n"
             "  Bandwidth (3 GiB):       $0.02 (~0.375 NUSA)\n"
             "  Total:                   $0.52 (~10.38 NUSA)\n");
    mentions("Current rate: 1 NUSA = $0.05\n");
    writes("{'monthly_storage':'1000500000','monthly_bandwidth':'37500000','price':{'source':'fresh'}}");
    report_monthly_costs(report(), stale, 1023, TOKEN, 1 << 20);
    mentions("  Storage (1023 B):        $0.02* (~1 NUSA)\n  Bandwidth (1024 TiB):");
    mentions("$0.02  * stale\n");
    report_monthly_costs(report(), no_price, 1, 1, 2);
    prints("bandwidth    0.25000000 tokens for 30 days\n");
    report_monthly_costs(report(), no_price, 1, 1, 0);
    prints("");
}

/* ---- statements ---- */

static void a_month_runs_from_its_first_day_to_the_next_in_utc(void **unused)
{
    static const char *const wrong[] = {"2026-13", "2026-00", "2026-1", "2026-12-01", "Decembers", "ju", ""};
    struct statement m = {.cnt = 0};
    (void)unused;
    succeeds(statement_month(&m, "2026-12", T(0), NULL));
    assert_int_equal(m.start_ms, 1796083200000);
    assert_int_equal(m.end_ms, 1798761600000);
    succeeds(statement_month(&m, "2028-02", T(0), NULL));
    assert_int_equal(m.end_ms - m.start_ms, 29 * UINT64_C(86400000));
    succeeds(statement_month(&m, NULL, 1798761600000 - 1, NULL));
    text_is(m.month, "2026-12");
    static const char *const named[][2] = {{"December", "2026-12"}, {"jan", "2027-01"}, {"february", "2026-02"}, {"Agustus", "2026-08"}};
    for (size_t i = 0; i < COUNT_OF(named); i++) {
        succeeds(statement_month(&m, named[i][0], 1798761600000, NULL));
        text_is(m.month, named[i][1]);
    }
    for (size_t i = 0; i < COUNT_OF(wrong); i++) fails(DSDN_E_USAGE, statement_month(&m, wrong[i], T(0), &rig.error), "YYYY-MM");
}

static void only_recent_lines_of_one_kind_and_id_are_merged(void **unused)
{
    static const uint64_t units[] = {1, 4, 8, 2 + 16};
    struct statement m = {.cnt = 0};
    (void)unused;
    statement_add(&m, &(struct statement_line){.kind = STATEMENT_REWARD, .time_ms = 9, .units = 1, .id = ID('V')}, 0);
    statement_add(&m, &(struct statement_line){.kind = STATEMENT_REWARD, .time_ms = 10, .units = 2, .id = ID('V')}, 10);
    statement_add(&m, &(struct statement_line){.kind = STATEMENT_REWARD, .time_ms = 11, .units = 4, .id = ID('W')}, 10);
    statement_add(&m, &(struct statement_line){.kind = STATEMENT_LOSS, .time_ms = 12, .units = 8, .id = ID('V')}, 10);
    statement_add(&m, &(struct statement_line){.kind = STATEMENT_REWARD, .time_ms = 13, .units = 16, .id = ID('V')}, 10);
    assert_int_equal(m.cnt, COUNT_OF(units));
    for (size_t i = 0; i < m.cnt; i++) assert_int_equal(m.lines[i].units, units[i]);
    assert_int_equal(m.lines[3].time_ms, 13);
    while (m.cnt < 200) statement_add(&m, &(struct statement_line){.units = m.cnt}, UINT64_MAX);
    assert_true(m.cap >= 200 && m.lines[0].units == 1 && m.lines[199].units == 199 && !m.failed);
    free(m.lines);
}

static void an_invoice_counts_costs_and_refunds_but_not_prepaid_rent(void **unused)
{
    struct statement_line lines[] = {{.kind = STATEMENT_RENT_PAID, .time_ms = T(0), .units = 1000 * TOKEN, .rate = five_cents, .id = ID(0), .text = ""},
                                     {.kind = STATEMENT_STORAGE, .time_ms = T(60), .units = 20 * TOKEN, .rate = five_cents, .id = ID(0), .text = ""},
                                     {.kind = STATEMENT_COMPUTE, .time_ms = T(120), .units = 100 * TOKEN, .rate = stale, .id = ID('R'), .text = "=job, one"},
                                     {.kind = STATEMENT_FEE, .time_ms = T(180), .units = 3 * TOKEN, .rate = no_price, .id = ID(0), .text = ""},
                                     {.kind = STATEMENT_REFUND, .time_ms = T(240), .units = 10 * TOKEN, .rate = five_cents, .id = ID(0), .text = ""},
                                     {.kind = STATEMENT_RENT_WITHDRAWN, .time_ms = T(300), .units = 200 * TOKEN, .rate = five_cents, .id = ID(0), .text = ""}};
    const struct statement m = {.owner = ID('U'), .month = "2027-01", .until_ms = T(400), .batches = 7, .lines = lines, .cnt = COUNT_OF(lines)};
    (void)unused;
    report_statement(report(), &m);
    mentions("Invoice for 2027-01 (UTC) of @U\nNot final: it covers the log until 2027-01-15 08:06:40 UTC.\n");
    mentions("2027-01-15 08:01  storage         $1.00 (20 NUSA)\n"
             "2027-01-15 08:02  compute         $2.00* (100 NUSA)                 #R/16  =job, one\n");
    mentions("storage         $1.00 (20 NUSA)\n"
             "compute         $2.00* (100 NUSA)\n"
             "fee             3 NUSA\n"
             "refund          $0.50 (10 NUSA)\n"
             "total           $2.50* (113 NUSA); the USD leave out the lines without a price\n"
             "rent paid       $50.00 (1000 NUSA)\n"
             "rent withdrawn  $10.00 (200 NUSA)\n"
             "* The price was stale at that time.\n");
    writes("{'month':'2027-01','until_ms':1800000400000,'batches':7,'final':false,'lines':[{'kind':'rent_paid'},{'kind':'storage','id':'ABSENT'},"
           "{'time_ms':1800000120000,'kind':'compute','amount':'10000000000','usd':'2.000000000','price':{'source':'stale'},'id':'#R',"
           "'text':'=job, one'},{'kind':'fee','usd':'ABSENT','price':null},{'kind':'refund'},{'kind':'rent_withdrawn'}],"
           "'totals':{'total':{'amount':'11300000000','usd':'2.500000000','lines_without_price':1},'rent_paid':{'amount':'100000000000'},"
           "'reward':'ABSENT'}}");

    succeeds(statement_write_csv(&m, report()->out, NULL));
    mentions("time_utc,kind,nusa,usd,usd_price,price_source,id,text,quantity,unit,unit_price,bucket,bucket_name,run,slot,"
             "balance_change,held_change,balance,held\r\n");
    mentions("\r\n2027-01-15 08:00:00,rent_paid,1000.00000000,50.000000000,0.050000000,fresh,,,");
    mentions("2027-01-15 08:02:00,compute,100.00000000,2.000000000,0.020000000,stale,#R,\"'=job, one\",");
    mentions("\r\n2027-01-15 08:03:00,fee,3.00000000,,,none,,,");
}

static void losses_can_make_the_rewards_of_a_month_negative(void **unused)
{
    struct statement_line lines[] = {{.kind = STATEMENT_REWARD, .time_ms = T(0), .units = 10 * TOKEN, .rate = five_cents, .id = ID('V'), .text = ""},
                                     {.kind = STATEMENT_LOSS, .time_ms = T(60), .units = 30 * TOKEN, .rate = five_cents, .id = ID('V'), .text = ""}};
    const struct statement m = {.type = STATEMENT_REWARDS, .month = "2027-01", .final = true, .lines = lines, .cnt = COUNT_OF(lines)};
    (void)unused;
    report_statement(report(), &m);
    mentions("Delegation rewards in 2027-01");
    mentions("reward          $0.50 (10 NUSA)\nlost            $1.50 (30 NUSA)\ntotal           -$1.00 (-20 NUSA)\n");
    omits("Not final");
    omits("stale");
    writes("{'final':true,'totals':{'loss':{'amount':'3000000000'},'total':{'amount':'-2000000000','usd':'-1.000000000','lines_without_price':0}}}");
}

/* ---- previews ---- */

enum { HOUR_MS = 3600000 };

/* Every parameter has a value of its own. */
static int begin_with_parameters(void **unused)
{
    static const struct {
        const char *name;
        int64_t value;
    } parameters[] = {{"slash_liveness_bps", 100}, {"slash_double_sign_bps", 200}, {"slash_jailed_bps", 300}, {"slash_first_bps", 400},
                      {"slash_second_bps", 500}, {"slash_third_bps", 600}, {"slash_accusation_bps", 700}, {"uptime_min_bps", 800},
                      {"unbonding_ms", 2 * HOUR_MS}, {"commission_notice_ms", 3 * HOUR_MS}, {"affinity_window_ms", 4 * HOUR_MS},
                      {"task_vote_ms", 5 * HOUR_MS}, {"duty_ms", 6 * HOUR_MS}, {"affinity_transfer_min", 40 * TOKEN},
                      {"stake_min_reguler", 50 * TOKEN}, {"stake_min_validator", 60 * TOKEN}};
    rig_begin(unused);
    for (size_t i = 0; i < COUNT_OF(parameters); i++) setting(parameters[i].name, parameters[i].value);
    return 0;
}

#define PREVIEW(...) report_preview(report(), &(struct preview){__VA_ARGS__})

/* The codes of the notes, separated by spaces. */
static const char *notes(void)
{
    static char codes[256];
    json_t *root = json_loads(rig_json_text(), JSON_REJECT_DUPLICATES, NULL), *list = json_object_get(root, "notes");
    assert_non_null(list);
    *codes = 0;
    for (size_t i = 0, len = 0; i < json_array_size(list); i++)
        len += (size_t)snprintf(codes + len, sizeof codes - len, "%s%s", i ? " " : "", json_string_value(json_object_get(json_array_get(list, i), "code")));
    json_decref(root);
    return codes;
}

static void a_payment_shows_its_recipient_fee_and_balances(void **unused)
{
    (void)unused;
    rig_price();
    PUT(account, .account = ID('X'));
    PREVIEW(.kind = PREVIEW_PAY, .target = ID('X'), .amount = 20 * TOKEN, .fee = TOKEN, .gas = 3 * TOKEN, .before = 26 * TOKEN, .after = 2 * TOKEN);
    prints("pay           $1.00 (20 NUSA)\n"
           "to            @X\n"
           "public key    #X\n"
           "fee           $0.20 (4 NUSA)\n"
           "balance now   $1.30 (26 NUSA)\n"
           "afterwards    $0.10 (2 NUSA)\n"
           "rate          1 NUSA = $0.05\n"
           "- A payment cannot be undone.\n");
    writes("{'to':'#X','amount':'2000000000','fee':'400000000','balance_before':'2600000000','balance_after':'200000000','unbonding':'ABSENT',"
           "'penalty':'ABSENT','due_ms':'ABSENT','price':{'source':'fresh'},'notes':[{'code':'irreversible','text':'A payment cannot be undone.'}]}");
    PREVIEW(.kind = PREVIEW_PAY, .target = ID('X'), .relates = true);
    text_is(notes(), "related related_effect irreversible");
    mentions("fee           none\n");
    mentions("From $2.00 (40 NUSA) on, a payment links the two wallets: for 4 hours");

    struct report silent = *report();
    silent.out = NULL;
    report_preview(&silent, &(struct preview){.kind = PREVIEW_PAY, .target = ID('X')});
    text_is(notes(), "irreversible");
}

static void unusual_recipients_are_pointed_out(void **unused)
{
    static const struct {
        uint8_t target;
        const char *notes;
    } cases[] = {{'V', "validator_recipient irreversible"}, {'N', "node_recipient irreversible"}, {'M', "irreversible"},
                 {'S', "irreversible"}, {'X', "new_recipient irreversible"}};
    (void)unused;
    PUT_SYS(validator, .id = ID('V'));
    rig_node('N', 'O');
    rig_node('M', 'M');
    PUT(account, .account = ID('M'));
    PUT_SYS(nonce, .author = ID('S'));
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        PREVIEW(.kind = PREVIEW_PAY, .target = ID(cases[i].target));
        text_is(notes(), cases[i].notes);
    }
}

static void earlier_transactions_are_pointed_out(void **unused)
{
    (void)unused;
    PREVIEW(.kind = PREVIEW_UNDELEGATE, .resumed = ID('A'), .similar = ID('B'), .pending = ID('C'));
    text_is(notes(), "resumed other_pending");
    mentions("This repeats transaction #A/16, which");
    mentions("Transaction #C/16 is still pending");
    PREVIEW(.kind = PREVIEW_UNDELEGATE, .similar = ID('B'), .similar_ms = T(-60));
    text_is(notes(), "similar");
    mentions("on 2027-01-15 07:59:00 UTC, as transaction #B/16.");
}

static void a_delegation_states_its_risks(void **unused)
{
    (void)unused;
    PUT(delegation, .delegator = ID('U'), .validator = ID('V'));
    PREVIEW(.kind = PREVIEW_DELEGATE, .target = ID('V'), .amount = 9 * TOKEN, .due_ms = T(30));
    text_is(notes(), "pending slash_risk commission_notice unbonding_period rounding");
    mentions("delegate      9 NUSA\nvalidator     @V\n");
    mentions("pending until 2027-01-15 08:00:30 UTC");
    mentions("You lose 1 % each time the validator is jailed for being offline, and 2 % if it signs twice.");
    mentions("with a notice of 3 hours.\n- Getting the tokens back takes 2 hours.");
    writes("{'validator':'#V','due_ms':1800000030000}");
    PUT(delegation, .delegator = ID('U'), .validator = ID('V'), .pending = 7 * TOKEN);
    PREVIEW(.kind = PREVIEW_DELEGATE, .target = ID('V'));
    mentions("The 7 NUSA that are pending already");
}

static void locking_the_last_tokens_warns_about_gas(void **unused)
{
    static const enum preview_kind kinds[] = {PREVIEW_DELEGATE, PREVIEW_STAKE, PREVIEW_NODE_STAKE};
    (void)unused;
    for (size_t i = 0; i < COUNT_OF(kinds); i++) {
        PREVIEW(.kind = kinds[i], .gas = 10, .after = 9);
        text_has(notes(), "no_gas_left");
        PREVIEW(.kind = kinds[i], .fee = 50, .gas = 10, .after = 10);
        text_lacks(notes(), "no_gas_left");
    }
}

static void a_withdrawal_says_where_each_part_goes(void **unused)
{
    (void)unused;
    PREVIEW(.kind = PREVIEW_UNDELEGATE, .amount = 15 * TOKEN, .returned = TOKEN, .penalty = 2 * TOKEN, .unbonding = 4 * TOKEN, .rounding = 8 * TOKEN,
            .due_ms = T(30));
    text_is(notes(), "returned jail_penalty unbonding rounding");
    mentions("undelegate    15 NUSA\n");
    mentions("- 1 NUSA are still pending");
    mentions("so 3 % of the amount is lost: 2 NUSA.");
    mentions("- 4 NUSA return on 2027-01-15 08:00:30 UTC or later.");
    mentions("leaves 8 NUSA with");
    writes("{'unbonding':'400000000','penalty':'200000000'}");
}

static void a_stake_on_a_node_warns_about_strangers_and_the_minimum(void **unused)
{
    (void)unused;
    rig_node('N', 'U');
    rig_node('M', 'O');
    PUT(stake, .beneficiary = ID('N'), .staker = ID('U'), .amount = 70 * TOKEN, .role = DSDN_NODE_ROLE_STORAGE);
    PUT(stake, .beneficiary = ID('M'), .staker = ID('U'), .amount = 70 * TOKEN, .role = DSDN_NODE_ROLE_STORAGE);
    PREVIEW(.kind = PREVIEW_NODE_STAKE, .target = ID('N'), .amount = TOKEN);
    text_is(notes(), "slash_risk unbonding_period");
    mentions("stake         1 NUSA\nnode          #N\n");
    mentions("takes 2 hours");
    writes("{'node':'#N'}");
    PREVIEW(.kind = PREVIEW_NODE_STAKE, .target = ID('M'));
    text_is(notes(), "not_operator slash_risk unbonding_period");
    PREVIEW(.kind = PREVIEW_NODE_STAKE, .target = ID('X'));
    text_is(notes(), "new_node slash_risk unbonding_period");

    PREVIEW(.kind = PREVIEW_NODE_UNSTAKE, .target = ID('N'), .amount = 20 * TOKEN);
    text_is(notes(), "");
    mentions("unstake       20 NUSA\n");
    PREVIEW(.kind = PREVIEW_NODE_UNSTAKE, .target = ID('N'), .amount = 20 * TOKEN + 1);
    mentions("Below a stake of 50 NUSA the node gets no work");
    PREVIEW(.kind = PREVIEW_NODE_UNSTAKE, .target = ID('M'), .amount = 70 * TOKEN);
    text_is(notes(), "");
    EDIT(node, 'N')->status = DSDN_NODE_CLOSED;
    PREVIEW(.kind = PREVIEW_NODE_UNSTAKE, .target = ID('N'), .amount = 70 * TOKEN);
    text_is(notes(), "");
}

static void an_own_stake_is_compared_with_the_minimum(void **unused)
{
    (void)unused;
    PUT(stake, .beneficiary = ID('U'), .staker = ID('U'), .amount = 40 * TOKEN, .role = DSDN_NODE_ROLE_VALIDATOR);
    PREVIEW(.kind = PREVIEW_STAKE, .amount = 20 * TOKEN - 1);
    text_is(notes(), "below_minimum jail_risk slash_risk unbonding_period");
    mentions("Below an own stake of 60 NUSA");
    PREVIEW(.kind = PREVIEW_STAKE, .amount = 20 * TOKEN);
    text_is(notes(), "candidate jail_risk slash_risk unbonding_period");
    mentions("costs 4 %, 5 % and 6 % of the stake.");
    mentions("Signing twice costs 2 % of the stake.\n- Getting the tokens back takes 2 hours.");
    PUT_SYS(validator, .id = ID('V'), .stake = 60 * TOKEN, .status = DSDN_VALIDATOR_ACTIVE);
    setting("max_validators", 1);
    PREVIEW(.kind = PREVIEW_STAKE, .amount = 20 * TOKEN);
    text_is(notes(), "no_place jail_risk slash_risk unbonding_period");
    mentions("needs over 60 NUSA");
    PREVIEW(.kind = PREVIEW_STAKE, .amount = 20 * TOKEN + 1);
    text_has(notes(), "candidate");
    setting("max_validators", 100);
    PUT_SYS(validator, .id = ID('U'));
    setting("uptime_min_bps", 0);
    PREVIEW(.kind = PREVIEW_STAKE, .amount = 20 * TOKEN);
    text_is(notes(), "slash_risk unbonding_period");

    PUT(stake, .beneficiary = ID('U'), .staker = ID('U'), .amount = 70 * TOKEN, .role = DSDN_NODE_ROLE_VALIDATOR);
    PREVIEW(.kind = PREVIEW_UNSTAKE, .amount = 10 * TOKEN);
    text_is(notes(), "");
    PREVIEW(.kind = PREVIEW_UNSTAKE, .amount = 10 * TOKEN + 1);
    text_is(notes(), "below_minimum");
}

static void leaving_jail_names_the_free_date(void **unused)
{
    (void)unused;
    PUT(standing, .validator = ID('U'), .jailed_until = T(9));
    PUT(stake, .beneficiary = ID('U'), .staker = ID('U'), .amount = 60 * TOKEN, .role = DSDN_NODE_ROLE_VALIDATOR);
    PREVIEW(.kind = PREVIEW_UNJAIL, .fee = 1);
    text_is(notes(), "early_release candidate");
    mentions("free from 2027-01-15 08:01:09 UTC.");
    setting("stake_min_validator", 60 * TOKEN + 1);
    PREVIEW(.kind = PREVIEW_UNJAIL, .gas = 1);
    text_is(notes(), "below_minimum");
}

static void other_requests_repeat_what_was_typed(void **unused)
{
    static const char *const votes[] = {[DSDN_VOTE_YES] = "vote          yes on", [DSDN_VOTE_NO] = "vote          no on",
                                        [DSDN_VOTE_ABSTAIN] = "vote          abstain on"};
    (void)unused;
    PUT(proposal, .number = BE64(3), TEXT(title, "less\nfees"));
    for (uint8_t vote = DSDN_VOTE_YES; vote < COUNT_OF(votes); vote++) {
        PREVIEW(.kind = PREVIEW_VOTE, .vote = vote, .proposal = 3, .weight = 12);
        mentions(votes[vote]);
    }
    mentions("proposal 3, with weight 12\ntitle         \"less?fees\"\n");
    writes("{'proposal':3,'weight':12,'notes':[{'code':'advisory'}]}");
    PREVIEW(.kind = PREVIEW_BUMP, .target = ID('A'), .gas_price = 9, .gas = 5);
    mentions("replace       #A\ngas price     9\n");
    writes("{'gas_price':'9','notes':[{'code':'replacement'}]}");
    PREVIEW(.kind = PREVIEW_COMMISSION, .commission = 725);
    mentions("set the commission to 7.25 %\n");
    text_is(notes(), "");
    PREVIEW(.kind = PREVIEW_COMMISSION, .due_ms = T(30));
    mentions("takes effect on 2027-01-15 08:00:30 UTC.");
    PREVIEW(.kind = PREVIEW_DESCRIBE, .name = VIEW_OF("n"), .website = VIEW_OF("w"), .description = VIEW_OF("d"));
    mentions("name          \"n\"\nwebsite       \"w\"\ndescription   \"d\"\nfee ");
    text_is(notes(), "public");
}

static void orders_and_offers_say_what_matches_and_what_waits(void **unused)
{
    struct preview p = {.kind = PREVIEW_TRADE, .target = ID('Q'), .amount = 90 * TOKEN, .returned = 4 * TOKEN};
    (void)unused;
    p.trade = (struct trade){.action = TRADE_ORDER, .programs = true, .slots = 3, .hours = 25, .price = 2 * TOKEN, .expiry_ms = T(30),
                             .matched_slots = 1, .matched_value = 46 * TOKEN};
    report_preview(report(), &p);
    text_is(notes(), "matches waits returned paid_idle service_level");
    mentions("order         3 slots for 25 hours\ntier          bronze\nprograms      WebAssembly, matrix products and Linux\n"
             "at most       2 NUSA for one slot and one hour\nheld          90 NUSA\n");
    mentions("contracts for 1 slot begin at once, for 46 NUSA in all.\n- 2 slots will wait in the book until 2027-01-15 08:00:30 UTC");
    mentions("- 4 NUSA of the held amount");
    mentions("If more than 1 of 100 fail");
    writes("{'id':'#Q','matched_slots':1,'matched_value':'4600000000'}");
    p.trade.matched_slots = 3;
    p.returned = 0;
    report_preview(report(), &p);
    text_is(notes(), "matches paid_idle service_level");

    PREVIEW(.kind = PREVIEW_TRADE, .trade = {.action = TRADE_OFFER, .tier = 2, .slots = 2, .hours = 1, .price = TOKEN});
    text_is(notes(), "rest_dropped obligation");
    mentions("offer         2 slots for 1 hour\ntier          gold\nprograms      WebAssembly and matrix products\n"
             "at least      1 NUSA for one slot and one hour\nfee ");
}

static void other_trades_state_their_consequences(void **unused)
{
    (void)unused;
    PREVIEW(.kind = PREVIEW_TRADE, .target = ID('Q'), .trade = {.action = TRADE_CANCEL});
    text_is(notes(), "contracts_stay");
    mentions("cancel        #Q\n");
    PREVIEW(.kind = PREVIEW_TRADE, .due_ms = T(30), .trade = {.action = TRADE_END});
    mentions("The contract ends on 2027-01-15 08:00:30 UTC");
    PREVIEW(.kind = PREVIEW_TRADE, .target = ID('Q'), .name = VIEW_OF("m"), .trade = {.action = TRADE_PUBLISH, .price = TOKEN});
    text_is(notes(), "permanent public");
    mentions("publish       #Q\nname          \"m\"\nroyalty       1 NUSA\n");
    PREVIEW(.kind = PREVIEW_TRADE, .amount = 100 * TOKEN, .trade = {.action = TRADE_CHALLENGE});
    text_is(notes(), "vote if_wrong if_right vote_fee");
    mentions("and vote for 5 hours.");
    mentions("you lose 7 % of the bond: 7 NUSA.");
    mentions("also keep 0 NUSA of the bond"); /* nobody can vote */
}

/* ---- transactions ---- */

static void open_transaction(struct transaction *tx, uint64_t valid_until)
{
    struct log *log = &rig.chain.log;
    log_bundle(log, DSDN_BUNDLE_POOL, &rig.chain.keys[ALICE], 42, valid_until);
    log_event(log, dsdn_EVENT_fee_offered, 1, &(struct dsdn_ev_fee_offered){.limit = 5000, .price = 7});
    log_event(log, dsdn_EVENT_transfer, 1, &(struct dsdn_ev_transfer){.to = KEY_OF('X'), .amount = {0, 20 * TOKEN}, .max_fee = {0, 1}});
    log_event(log, dsdn_EVENT_delegated, 1, &(struct dsdn_ev_delegated){.validator = KEY_OF('V'), .amount = {0, 40 * TOKEN}});
    log_event(log, dsdn_EVENT_rent_withdrawn, 1, &(struct dsdn_ev_rent_withdrawn){{0, 3}});
    log_end(log);
    log_prepare(log);
    const struct dsdn_bundle *bundle = &log->prepared.bundles[0].bundle;
    const uint8_t *first = bundle->events - DSDN_BUNDLE_LEN;
    uint8_t signed_message[32];
    succeeds(transaction_open(tx, log->genesis.hash, (struct dsdn_view){first, DSDN_BUNDLE_LEN + bundle->events_len}, NULL));
    dsdn_bundle_message(log->genesis.hash, bundle, signed_message);
    assert_memory_equal(tx->id, signed_message, 32);
    memset(tx->id, 'I', 32);
}

static void a_transaction_lists_its_events_at_the_price_of_its_time(void **unused)
{
    struct transaction tx = {.status = TRANSACTION_FAILED};
    (void)unused;
    open_transaction(&tx, T(30));
    assert_true(transaction_id_begins(tx.id, "494"));
    assert_false(transaction_id_begins(tx.id, "495"));
    report_transaction(report(), &tx);
    mentions("transaction   #I\nstatus        pending; it can be applied until 2027-01-15 08:00:30 UTC\nauthor ");
    omits("fee  ");
    writes("{'transaction':{'id':'#I','status':'pending','final':false,'soft':'ABSENT','nonce':'42','valid_until_ms':1800000030000,'fee':'ABSENT',"
           "'sequence':'ABSENT','reason':'ABSENT','replaced_by':'ABSENT',"
           "'events':[{'type':'FeeOffered'},{'type':'Transfer'},{'type':'Delegated'},{'type':'RentWithdrawn'}]}}");

    tx.status = TRANSACTION_APPLIED;
    tx.sequence = 9;
    tx.time_ms = T(-60);
    tx.final = true;
    tx.fee = 2 * TOKEN;
    tx.rate = (struct usd_rate){50000000, DSDN_PRICE_FRESH};
    report_transaction(report(), &tx);
    mentions("status        applied in batch 9 (final)\ntime          2027-01-15 07:59:00 UTC\n");
    mentions("nonce         42\n"
             "gas price     7\n"
             "event         Transfer of $1.00 (20 NUSA) to @X\n"
             "event         Delegated of $2.00 (40 NUSA) to @V\n"
             "event         RentWithdrawn {");
    mentions("fee           $0.10 (2 NUSA)\nrate ");
    writes("{'transaction':{'status':'applied','final':true,'sequence':9,'time_ms':1799999940000,'price':{'usd':'0.050000000'},'fee':'200000000'}}");
    transaction_close(&tx);
}

static void every_status_has_its_words(void **unused)
{
    static const struct {
        enum transaction_status status;
        const char *text, *json;
    } cases[] = {
        {TRANSACTION_REFUSED, "refused; whoever has a copy can still submit it until 2027-01-15 08:00:30 UTC", "{'transaction':{'status':'refused'}}"},
        {TRANSACTION_EXPIRED, "expired; it was not applied", "{'transaction':{'status':'expired'}}"},
        {TRANSACTION_APPLIED, "applied before this home's copy", "{'transaction':{'status':'applied','reason':'ABSENT'}}"},
        {TRANSACTION_FAILED, "failed in batch 9 (not final yet): BALANCE_TOO_LOW: ", "{'transaction':{'status':'failed','reason':'BALANCE_TOO_LOW'}}"},
        {TRANSACTION_REPLACED, "replaced in batch 9 (not final yet) by #R\n", "{'transaction':{'status':'replaced','replaced_by':'#R'}}"}};
    struct transaction tx = {.fee = 0};
    (void)unused;
    open_transaction(&tx, T(30));
    tx.sequence = 9;
    tx.outcome = NO(BALANCE_TOO_LOW);
    memset(tx.replacement, 'R', 32);
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        tx.status = cases[i].status;
        report_outcome(report(), &tx);
        mentions(cases[i].text);
        omits("promised");
        writes(cases[i].json);
    }
    tx.status = TRANSACTION_PENDING;
    tx.bundle.valid_until = 0;
    tx.promise = (struct transaction_promise){.held = true, .sequence = 11, .hash = ID('H')};
    report_outcome(report(), &tx);
    mentions("status        pending\nsoft          the sequencer has promised it a place in batch 11\nIt is not applied yet.");
    writes("{'transaction':{'valid_until_ms':'ABSENT','soft':{'sequence':11,'hash':'#H'}}}");
    transaction_close(&tx);
}

/* ---- proposals ---- */

static struct dsdn_proposed action_of(uint32_t event, const void *fields)
{
    static uint8_t payload[255];
    const struct dsdn_event_desc *desc = &dsdn_event_table.events[event];
    uint32_t len;
    succeeds(dsdn_event_encode(desc, 1, fields, payload, sizeof payload, &len, NULL));
    return (struct dsdn_proposed){desc->type, 1, {payload, len}};
}

static char summary[ACTION_TEXT_LEN];
#define ACTION(event, ...) action_text(action_of(dsdn_EVENT_##event, &(struct dsdn_ev_##event){__VA_ARGS__}), summary)

static void a_parameter_change_is_told_in_its_unit(void **unused)
{
    (void)unused;
    text_is(ACTION(param_changed, .key = VIEW_OF("transfer_fee"), .old_value = TOKEN / 2, .new_value = 3 * TOKEN), "change transfer_fee from 0.5 to 3 NUSA");
    text_is(ACTION(param_changed, .key = VIEW_OF("unbonding_ms"), .old_value = 48 * HOUR_MS, .new_value = 25 * HOUR_MS, .effective = 70),
            "change unbonding_ms from 2 d to 25 h, not before height 70");
    text_is(ACTION(param_changed, .key = VIEW_OF("duty_ms"), .old_value = 120000, .new_value = 1500), "change duty_ms from 2 min to 1500 ms");
    text_is(ACTION(param_changed, .key = VIEW_OF("duty_ms"), .old_value = 1000, .new_value = -1), "change duty_ms from 1000 to -1 ms");
    text_is(ACTION(param_changed, .key = VIEW_OF("issue_model"), .old_value = 0, .new_value = 1), "change issue_model from 0 to 1");
    text_is(ACTION(param_changed, .key = VIEW_OF("no_such"), .old_value = 1, .new_value = 2), "change no_such from 1 to 2");
}

static void other_actions_are_told_with_all_their_terms(void **unused)
{
    static const uint8_t device[] = {0x04, 0x22, 0xde, 0x10, 90, 0, 0, 0};
    (void)unused;
    text_is(ACTION(treasury_spent, .to = KEY_OF('X'), .amount = {0, 5 * TOKEN}), "pay 5 NUSA from the treasury to @X");
    text_has(ACTION(treasury_spent, .to = KEY_OF('X'), .vest_len_s = 7200, .vest_cliff_s = 61), "@X, vesting over 2 h with a cliff of 61 s");
    text_lacks(ACTION(treasury_spent, .to = KEY_OF('X'), .vest_len_s = 7200), "cliff");
    text_is(ACTION(emergency_action_taken, .pause = 1, .length_ms = HOUR_MS), "pause issuance for 1 h");
    text_is(ACTION(emergency_action_taken, .pause = 2), "resume the tariff");
    text_is(ACTION(governance_mode_changed, .mode = 2), "move governance to transition mode");
    text_is(ACTION(upgrade_scheduled, .major = 6, .minor = 1, .patch = 2, .migration = KEY_OF(0)), "upgrade to protocol 6.1.2");
    text_has(ACTION(upgrade_scheduled, .height = 70, .migration = KEY_OF(0)), ", not before height 70");
    text_is(ACTION(upgrade_cancelled, .major = 6, .minor = 1, .patch = 2, .height = 70), "cancel the upgrade to protocol 6.1.2 at height 70");
    text_is(ACTION(subsidy_extended, .last_month = 30, .percent = 20), "pay a subsidy of 20 % until month 30");
    text_is(ACTION(whitelist_updated, .listed = 1, .devices = {device, 1, sizeof device}, .drivers = {KEY_OF('D'), 1, 32}),
            "list for attestation: 10de:2204=90ms #D");
    text_is(ACTION(whitelist_updated, .devices = {device, 1, sizeof device}), "unlist for attestation: 10de:2204");
    text_has(ACTION(fee_offered, .limit = 1), "FeeOffered {\"limit\":\"1\"");
    text_is(action_text((struct dsdn_proposed){.type = 0}, summary), "nothing (a text proposal)");
    text_is(action_text((struct dsdn_proposed){0x0004, 1, VIEW_OF("x")}, summary), "an event that cannot be decoded");
}

static void a_proposal_is_written_with_its_tally_and_dates(void **unused)
{
    static const char *const statuses[] = {"voting", "passed", "executed", "rejected", "no_quorum", "vetoed", "lapsed", "unknown"};
    static const char *const votes[] = {"none", "yes", "no", "abstain", "veto", "unknown"};
    const struct dsdn_proposed action = action_of(dsdn_EVENT_governance_mode_changed, &(struct dsdn_ev_governance_mode_changed){.mode = 3});
    struct dsdn_row_proposal p = {.number = BE64(258), .proposer = ID('V'), TEXT(title, "go"), .urgent = 1, .status = DSDN_PROPOSAL_PASSED, .mode = 1,
                                  .deposit = 9, .created_ms = T(1), .vote_end = T(2), .lock_end = T(3), .total = 20, .yes = 1, .no = 2, .abstain = 3,
                                  .veto = 4, .community_yes = 5, .community_no = 6, .community_abstain = 7};
    (void)unused;
    proposal_write(object(), rig.s, &p);
    writes("{'number':258,'status':'locked','title':'go','proposer':'#V','mode':'bootstrap','urgent':true,'action':null,'deposit':'9',"
           "'created_ms':'1800000001000','vote_end_ms':'1800000062000','lock_end_ms':'1800000063000','closed_ms':null,"
           "'votes':{'total':'20','yes':'1','no':'2','abstain':'3','veto':'4'},'community':{'yes':'5','no':'6','abstain':'7'}}");
    p.action_type = action.type;
    p.action_version = action.version;
    p.action_len = (uint8_t)action.payload.len;
    memcpy(p.action, action.payload.bytes, p.action_len);
    p.closed_ms = T(4);
    proposal_write(object(), rig.s, &p);
    writes("{'summary':'move governance to full mode','action':{'type':'GovernanceModeChanged','payload':{'mode':3}},'closed_ms':'1800000004000'}");
    p.unlocked = 1;
    for (p.status = 0; p.status < COUNT_OF(statuses); p.status++) text_is(proposal_status_name(&p), statuses[p.status]);
    for (uint8_t vote = 0; vote < COUNT_OF(votes); vote++) text_is(vote_name(vote), votes[vote]);
}

#define PARAMETER_TEST(name) cmocka_unit_test_setup_teardown(name, begin_with_parameters, rig_end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(tokens_have_at_most_eight_decimals),
        VIEW_TEST(durations_change_their_unit_at_two_of_the_next),
        VIEW_TEST(texts_of_strangers_are_bounded_and_harmless),
        VIEW_TEST(the_price_becomes_stale_on_the_fair_clock),
        VIEW_TEST(a_secret_key_is_refused_as_a_recipient),
        VIEW_TEST(the_balance_adds_up_everything_that_an_account_owns),
        VIEW_TEST(a_plain_balance_has_one_amount_and_the_price),
        VIEW_TEST(delegations_show_rewards_and_losses),
        VIEW_TEST(unbonding_tokens_are_listed_by_date),
        VIEW_TEST(validators_are_ranked_by_status_and_power),
        VIEW_TEST(one_validator_is_shown_in_full),
        VIEW_TEST(monthly_costs_add_storage_and_bandwidth),
        VIEW_TEST(a_month_runs_from_its_first_day_to_the_next_in_utc),
        VIEW_TEST(only_recent_lines_of_one_kind_and_id_are_merged),
        VIEW_TEST(an_invoice_counts_costs_and_refunds_but_not_prepaid_rent),
        VIEW_TEST(losses_can_make_the_rewards_of_a_month_negative),
        PARAMETER_TEST(a_payment_shows_its_recipient_fee_and_balances),
        PARAMETER_TEST(unusual_recipients_are_pointed_out),
        PARAMETER_TEST(earlier_transactions_are_pointed_out),
        PARAMETER_TEST(a_delegation_states_its_risks),
        PARAMETER_TEST(locking_the_last_tokens_warns_about_gas),
        PARAMETER_TEST(a_withdrawal_says_where_each_part_goes),
        PARAMETER_TEST(a_stake_on_a_node_warns_about_strangers_and_the_minimum),
        PARAMETER_TEST(an_own_stake_is_compared_with_the_minimum),
        PARAMETER_TEST(leaving_jail_names_the_free_date),
        PARAMETER_TEST(other_requests_repeat_what_was_typed),
        PARAMETER_TEST(orders_and_offers_say_what_matches_and_what_waits),
        PARAMETER_TEST(other_trades_state_their_consequences),
        PARAMETER_TEST(a_transaction_lists_its_events_at_the_price_of_its_time),
        PARAMETER_TEST(every_status_has_its_words),
        PARAMETER_TEST(a_parameter_change_is_told_in_its_unit),
        PARAMETER_TEST(other_actions_are_told_with_all_their_terms),
        PARAMETER_TEST(a_proposal_is_written_with_its_tally_and_dates),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
