/* link: --wrap=dsdn_power_room --wrap=account_delegations */
/* The wallet's previews against what the reducers then do, and its statements against a log. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include "client/wallet/wallet.h"
#include "roles/duty/queries.h"
#include "roles/fixture/fixture.h"
#include "roles/receipts/queries.h"
#include "roles/rent/queries.h"
#include "statemachine/checkpoint.h"
#include "statemachine/clock.h"
#include "tests/support/chain_util.h"

#include "tests/support/fail_call.h"
#include "tests/support/newest.h"
#include "tests/support/scratch.h"
#include "views/client/wallet.h"

#include <ctype.h>

enum { VALIDATOR = 5, RIVAL, STRANGER, HOUR = 3600000, GAS_PRICE = 8, ROW_FEE = 10000 };

static struct {
    struct chain chain;
    struct path dir;
    struct dsdn_store *store;
    struct wallet_plan plan;
    struct dsdn_error error;
    char *text; /* what was printed last */
    size_t text_len;
    struct dsdn_text json;
} w;

static struct dsdn_state *state(void)
{
    return chain_state(&w.chain);
}

static const uint8_t *key(int person)
{
    return key_bytes(&w.chain, person);
}

static const char *address(int person)
{
    static char text[PEOPLE][ADDRESS_TEXT_LEN];
    return address_text(key(person), text[person]);
}

static bool loses_elsewhere; /* a second delegation loses twice what the first one earns */

INSTEAD(uint32_t, account_delegations,
        (const struct dsdn_state *s, const uint8_t owner[32],
         struct account_delegation list[DSDN_DELEGATIONS_MAX]))
{
    static const struct dsdn_row_delegation other = {.validator = {1}};
    uint32_t cnt = __real_account_delegations(s, owner, list);
    if (cnt && loses_elsewhere)
        list[cnt++] = (struct account_delegation){.row = &other, .rewards = -2 * list->rewards};
    return cnt;
}

static void open_network(bool primary)
{
    struct dsdn_sign_key keys[PEOPLE];
    for (int i = 0; i < PEOPLE; i++) keys[i] = key_of((uint8_t)i);
    struct dsdn_rec_validator_entry validators[] = {{keys[VALIDATOR].public_key, {0, 150000 * TOKEN}, {(const uint8_t *)"one", 3}},
                                                    {keys[RIVAL].public_key, {0, 50000 * TOKEN}, {(const uint8_t *)"two", 3}}};
    struct chain_options o = {.level = 2,
                              .version = NEWEST_MAJOR,
                              .primary = primary,
                              .parameters = {{"duty_ms", HOUR}, {"gas_price_min", GAS_PRICE}, {"issue_model", 1}, {"reward_pool", 1000000 * TOKEN},
                                             {"reward_years", 0}, {"row_fee", ROW_FEE}, {"uptime_min_bps", 7500}, {"validator_epoch_ms", HOUR}},
                              .allocations = {{.account = keys[ALICE].public_key, .amount = {0, 1000 * TOKEN}},
                                              {.account = keys[BOB].public_key, .amount = {0, 500 * TOKEN}, .vest_start = T0, .vest_cliff_s = 1000000, .vest_len_s = 2000000},
                                              {.account = keys[VALIDATOR].public_key, .amount = {0, 5000 * TOKEN}}},
                              .validator_cnt = 2,
                              .validators = validators};
    chain_open(&w.chain, &o);
    w.chain.unchecked = true;
    w.dir = scratch_make();
    const struct path log = sub(&w.dir, "log");
    const struct dsdn_genesis *g = &w.chain.log.genesis;
    assert_int_equal(dsdn_store_create(log.text, &(struct dsdn_store_options){.write = true}, (struct dsdn_view){g->bytes, g->len}, g->hash, NULL, NULL), 0);
    assert_int_equal(dsdn_store_open(log.text, &(struct dsdn_store_options){.write = true}, &w.store, NULL, NULL), 0);
    dsdn_text_init(&w.json, 1 << 20, 0);
}

static int set_up(void **unused)
{
    (void)unused;
    open_network(false);
    return 0;
}

static int tear_down(void **unused)
{
    (void)unused;
    dsdn_store_close(w.store);
    scratch_remove(&w.dir);
    chain_close(&w.chain);
    dsdn_text_free(&w.json);
    free(w.text);
    w.text = NULL;
    return 0;
}

/* ---- batches, which also go into the store ---- */

static void keep_batch(void)
{
    const struct dsdn_prepared *p = &w.chain.log.prepared;
    assert_int_equal(dsdn_store_append(w.store, p->batch.bytes, p->batch.len, p->batch.header.sequence, p->batch.hash, p->op_cnt, 0, NULL), 0);
}

static void pass(uint64_t ms)
{
    if (w.chain.height) w.chain.height++, w.chain.origin_ms = w.chain.time_ms + ms;
    chain_at(&w.chain, w.chain.time_ms + ms);
    keep_batch();
}

static void submit(int person, uint32_t event, const void *fields)
{
    gives(OK, chain_event(&w.chain, person, event, fields));
    keep_batch();
}

static struct wallet_log stored_log(void)
{
    assert_int_equal(dsdn_store_sync(w.store, NULL), 0);
    return (struct wallet_log){w.store, w.dir.text, 0, dsdn_head(state())->sequence, dsdn_head(state())->sequence, NULL};
}

/* One window, in which the larger validator reports this price. */
static void window(uint64_t nano_usd)
{
    submit(VALIDATOR, dsdn_EVENT_validator_reported,
           &(struct dsdn_ev_validator_reported){.window_end = dsdn_window_end(state(), dsdn_clock_at(state(), w.chain.time_ms)), .root = key(0), .price = nano_usd});
    for (uint64_t end = dsdn_window_end(state(), dsdn_clock_latest(state())); dsdn_clock_latest(state()) <= end;) pass(HOUR / 4);
}

/* ---- the wallet ---- */

static struct report begin_report(int person)
{
    free(w.text);
    dsdn_text_clear(&w.json);
    dsdn_text_open(&w.json, '{');
    return (struct report){.out = open_memstream(&w.text, &w.text_len), .state = state(), .now_ms = w.chain.time_ms, .user = key(person), .json = &w.json};
}

static void says(const char *text, const char *part)
{
    if (!strstr(text, part)) fail_msg("no \"%s\" in:\n%s", part, text);
}

static int plan(int person, struct wallet_request request)
{
    static struct wallet_order order;
    w.error = (struct dsdn_error)DSDN_ERROR_INIT;
    int rc = wallet_read(&request, &order, &w.error);
    if (!rc) rc = wallet_resolve(state(), key(person), &order, &w.error);
    if (!rc) rc = wallet_plan(&(struct wallet_account){state(), key(person), w.chain.time_ms, 0}, &order, &w.plan, &w.error);
    if (rc) return rc;
    const struct report r = begin_report(person);
    report_preview(&r, &w.plan.preview);
    fclose(r.out);
    return DSDN_OK;
}

/* Plans a request and submits it.  The log must accept it, and leave exactly the balance of the preview. */
static void carry_out(int person, struct wallet_request request)
{
    struct log *l = &w.chain.log;
    if (plan(person, request)) fail_msg("%s", w.error.message);
    const struct preview *p = &w.plan.preview;
    log_bundle(l, DSDN_BUNDLE_POOL, &w.chain.keys[person], ++w.chain.nonces[person], 0);
    if (p->gas) log_event(l, dsdn_EVENT_fee_offered, 1, &(struct dsdn_ev_fee_offered){.limit = p->gas / GAS_PRICE, .price = GAS_PRICE});
    assert_int_equal(dsdn_batch_builder_event(l->builder, w.plan.type, w.plan.version, w.plan.payload, w.plan.len, NULL), 0);
    log_end(l);
    chain_apply(&w.chain);
    keep_batch();
    gives(OK, l->prepared.outcomes[l->prepared.op_cnt - 1]);
    assert_int_equal(dsdn_chain_spendable(state(), key(person), w.chain.time_ms), p->after);
}

#define REQUEST(what, ...)             ((struct wallet_request){.kind = PREVIEW_##what, __VA_ARGS__})
#define DOES(person, what, to, amount) carry_out(person, REQUEST(what, .target = (to), .value = (amount)))
#define REFUSES(person, what, to, amount, why)                                          \
    do {                                                                                \
        assert_int_not_equal(plan(person, REQUEST(what, .target = (to), .value = (amount))), 0); \
        says(w.error.message, why);                                                     \
    } while (0)

static void payments(void **unused)
{
    char secret[65];
    (void)unused;
    DOES(ALICE, PAY, address(CAROL), "99.99999999");
    assert_int_equal(w.plan.preview.gas, 29120 * GAS_PRICE);
    assert_int_equal(w.plan.preview.fee, ROW_FEE);
    says(w.json.bytes, "new_recipient");
    assert_null(strstr(w.text, "related"));
    DOES(ALICE, PAY, address(CAROL), "100");
    says(w.text, "mark them as related");
    assert_null(strstr(w.text, "never seen"));
    DOES(ALICE, PAY, address(VALIDATOR), "1");
    says(w.text, "`dsdn delegate` keeps them yours");

    REFUSES(ALICE, PAY, address(ALICE), "1", "own account");
    REFUSES(ALICE, PAY, address(CAROL), "800", "at most 798.99048161 NUSA");
    REFUSES(ALICE, PAY, address(CAROL), "184467440737.09551615", "at most");
    REFUSES(ALICE, PAY, address(CAROL), "5usd", "no token price");
    REFUSES(BOB, PAY, address(CAROL), "1", "500 NUSA are still vesting");
    REFUSES(STRANGER, PAY, address(CAROL), "all", "the fee alone");
    REFUSES(ALICE, PAY, "0000000000000000000000000000000000000000000000000000000000000000", "1", "not a public key");
    dsdn_hex_encode(w.chain.keys[BOB].secret, 32, secret);
    REFUSES(ALICE, PAY, secret, "1", "secret key");
    REFUSES(ALICE, DELEGATE, secret, "100", "secret key");
    assert_null(strstr(w.error.message, secret));

    DOES(ALICE, PAY, address(DAVE), "all");
    assert_int_equal(w.plan.preview.after, 0);
}

/* With a link's fee the amount would fall below the threshold of links. */
static void all_at_the_threshold_of_links(void **unused)
{
    (void)unused;
    DOES(ALICE, PAY, address(CAROL), "100.00237960");
    DOES(CAROL, PAY, address(VALIDATOR), "all");
    assert_int_equal(w.plan.preview.amount, 100 * TOKEN - 1);
    DOES(ALICE, PAY, address(DAVE), "100.00242960");
    DOES(DAVE, PAY, address(VALIDATOR), "all");
    assert_int_equal(w.plan.preview.amount, 100 * TOKEN);
    DOES(ALICE, PAY, address(DAVE), "100.00232960");
    DOES(DAVE, PAY, address(BOB), "all");
    assert_int_equal(w.plan.preview.amount, 100 * TOKEN - 1);
}

static void usd_needs_a_fresh_price(void **unused)
{
    (void)unused;
    window(50000000);
    DOES(ALICE, PAY, address(CAROL), "$2");
    says(w.text, "pay           $2.00 (40 NUSA)\n");
    w.chain.time_ms += (uint64_t)DSDN_SETTING(state(), price_stale_ms) + 1; /* the log has stopped */
    REFUSES(ALICE, PAY, address(CAROL), "$2", "stale");
    assert_int_equal(plan(ALICE, REQUEST(PAY, .target = address(CAROL), .value = "40")), 0);
    says(w.text, "$2.00* (40 NUSA)");
    says(w.text, "* stale");
}

static void delegation(void **unused)
{
    (void)unused;
    DOES(VALIDATOR, COMMISSION, NULL, "10");
    REFUSES(ALICE, DELEGATE, "one", "99.99999999", "at least 100 NUSA");
    REFUSES(ALICE, DELEGATE, "three", "100", "no validator has that name");
    REFUSES(ALICE, DELEGATE, address(BOB), "100", "no validator has that address");
    REFUSES(BOB, DELEGATE, "one", "100", "vesting");
    REFUSES(ALICE, UNDELEGATE, "one", "all", "no delegation");
    DOES(ALICE, DELEGATE, "one", "300");
    REFUSES(VALIDATOR, COMMISSION, NULL, "11.01", "at most 11 %");
    DOES(VALIDATOR, COMMISSION, NULL, "11");
    says(w.text, "takes effect on");
    assert_int_equal(w.plan.preview.due_ms - w.chain.time_ms, DSDN_SETTING(state(), commission_notice_ms));
    REFUSES(VALIDATOR, COMMISSION, NULL, "11", "announced already");
    REFUSES(VALIDATOR, COMMISSION, NULL, "10.5", "COMMISSION_PENDING");
    assert_int_equal(plan(VALIDATOR, REQUEST(COMMISSION, .value = "10")), 0);
    assert_int_equal(w.plan.preview.due_ms, 0);
    DOES(ALICE, DELEGATE, address(VALIDATOR), "200");
    says(w.text, "10 % of rewards; rises to 11 % on");
    says(w.json.bytes, "pending_restarts");
    DOES(ALICE, UNDELEGATE, "one", "50");
    assert_int_equal(w.plan.preview.returned, 50 * TOKEN);
    assert_int_equal(plan(ALICE, REQUEST(UNDELEGATE, .target = "one", .value = "all")), 0);
    assert_int_equal(dsdn_load64(w.plan.payload + w.plan.len - 8), UINT64_MAX);
    assert_int_equal(plan(ALICE, REQUEST(DELEGATE, .target = "one", .value = "100")), 0);
    assert_int_equal(w.plan.preview.due_ms, w.chain.time_ms + HOUR);
    for (int i = 0; i < 3; i++) window(0);
    REFUSES(ALICE, UNDELEGATE, "one", "9000", "worth only");
    REFUSES(ALICE, UNDELEGATE, "one", "450", "must keep at least 100 NUSA");

    uint64_t lost = 0;
    for (int i = 0; i < 8; i++) {
        const struct account_totals before = account_totals(state(), key(ALICE), w.chain.time_ms);
        DOES(ALICE, UNDELEGATE, "one", i < 7 ? "7.00000001" : "all");
        const struct account_totals after = account_totals(state(), key(ALICE), w.chain.time_ms);
        assert_int_equal(after.unbonding - before.unbonding, w.plan.preview.unbonding);
        assert_int_equal(before.total - after.total, w.plan.preview.gas + w.plan.preview.rounding);
        lost += w.plan.preview.rounding;
        assert_int_equal(w.plan.preview.due_ms - w.chain.time_ms, DSDN_SETTING(state(), unbonding_ms));
    }
    assert_true(lost <= 8);
    assert_int_equal(account_totals(state(), key(ALICE), w.chain.time_ms).delegated, 0);
}

static void names_stay_text(void **unused)
{
    static const char name[] = "=1+1\033]0;x\007";
    (void)unused;
    assert_int_not_equal(plan(VALIDATOR, REQUEST(DESCRIBE, .name = name)), 0);
    carry_out(VALIDATOR, REQUEST(DESCRIBE, .name = "two", .website = "https://example.org"));
    REFUSES(ALICE, DELEGATE, "two", "100", "2 validators have that name");
    submit(VALIDATOR, dsdn_EVENT_validator_metadata_updated, &(struct dsdn_ev_validator_metadata_updated){.name = {(const uint8_t *)name, sizeof name - 1}});
    DOES(ALICE, DELEGATE, address(VALIDATOR), "100");
    says(w.text, "\"=1+1?]0;x?\"");
    for (int i = 0; i < 4; i++) window(50000000);

    struct report r = begin_report(ALICE);
    struct statement m = {.type = STATEMENT_REWARDS};
    const struct wallet_log log = stored_log();
    memcpy(m.owner, key(ALICE), 32);
    assert_int_equal(statement_month(&m, "1970-01", 0, NULL), 0);
    assert_int_equal(wallet_statement(&log, &m, NULL), 0);
    assert_int_equal(report_validators(&r, NULL), 0);
    report_delegations(&r);
    assert_int_equal(statement_write_csv(&m, r.out, NULL), 0);
    fclose(r.out);
    says(w.text, ",'=1+1?]0;x?\r\n");
    assert_null(strchr(w.text, '\033'));
    assert_null(strchr(w.json.bytes, '\033'));

    /* The epochs add up to the growth of the delegation. */
    struct account_delegation list[DSDN_DELEGATIONS_MAX];
    uint64_t sum = 0;
    assert_int_equal(account_delegations(state(), key(ALICE), list), 1);
    assert_true(m.cnt >= 3);
    for (size_t i = 0; i < m.cnt; i++) sum += m.lines[i].units;
    assert_int_equal(sum, list[0].value - 100 * TOKEN);
    statement_free(&m);

    m = (struct statement){.type = STATEMENT_REWARDS};
    memcpy(m.owner, key(ALICE), 32);
    loses_elsewhere = true;
    assert_false(statement_month(&m, "1970-01", 0, NULL) || wallet_statement(&log, &m, NULL));
    loses_elsewhere = false;
    uint64_t sums[STATEMENT_KINDS] = {0};
    for (size_t i = 0; i < m.cnt; i++) sums[m.lines[i].kind] += m.lines[i].units;
    assert_true(sums[STATEMENT_REWARD] == sum && sums[STATEMENT_LOSS] == 2 * sum);
    statement_free(&m);
}

/* The second validator never reports, and is jailed. */
static void the_history_includes_the_loss_on_unbonding_tokens(void **unused)
{
    struct statement m = {.type = STATEMENT_REWARDS};
    uint64_t lost = 0;
    tear_down(unused);
    open_network(true);
    pass(1);
    DOES(ALICE, DELEGATE, "two", "800");
    for (int i = 0; i < 3; i++) window(0);
    DOES(ALICE, UNDELEGATE, "two", "600");
    for (int i = 0; i < 18; i++) window(0);
    assert_int_equal(account_totals(state(), key(ALICE), w.chain.time_ms).unbonding, 597 * TOKEN);
    const struct wallet_log log = stored_log();
    memcpy(m.owner, key(ALICE), 32);
    assert_false(statement_month(&m, "1970-01", 0, NULL) || wallet_statement(&log, &m, NULL));
    for (size_t i = 0; i < m.cnt; i++) lost += m.lines[i].kind == STATEMENT_LOSS ? m.lines[i].units : 0;
    assert_int_equal(lost, 4 * TOKEN);
    statement_free(&m);
}

static void stake_and_jail(void **unused)
{
    (void)unused;
    REFUSES(ALICE, COMMISSION, NULL, "5", "not a validator");
    REFUSES(VALIDATOR, UNJAIL, NULL, NULL, "not in jail");
    DOES(ALICE, STAKE, NULL, "10");
    says(w.json.bytes, "below_minimum");
    DOES(ALICE, UNSTAKE, NULL, "all");
    assert_int_equal(w.plan.preview.due_ms - w.chain.time_ms, DSDN_SETTING(state(), unbonding_ms));
    REFUSES(ALICE, NODE_STAKE, address(DAVE), ".5", "must not begin with a point");
    DOES(ALICE, NODE_STAKE, address(DAVE), "0.5");
    assert_int_equal(plan(ALICE, REQUEST(NODE_UNSTAKE, .target = address(DAVE), .value = "1")), DSDN_E_USAGE);
    window(0);
    dsdn_standing_edit(state(), dsdn_standing_find(state(), key(VALIDATOR)))->jailed_until = w.chain.time_ms + HOUR;
    REFUSES(ALICE, DELEGATE, "one", "100", "VALIDATOR_JAILED");
    DOES(VALIDATOR, UNSTAKE, NULL, "1000");
    says(w.text, "10 % of the amount is lost: 100 NUSA");
    assert_int_equal(account_totals(state(), key(VALIDATOR), w.chain.time_ms).unbonding, w.plan.preview.unbonding);
    DOES(VALIDATOR, UNJAIL, NULL, NULL);
    assert_int_equal(w.plan.preview.fee, 1000 * TOKEN);
    says(w.text, "Leaving jail is free from");
}

static void advisory_votes(void **unused)
{
    (void)unused;
    DOES(ALICE, DELEGATE, "two", "400");
    for (int i = 0; i < 2; i++) window(0);
    submit(VALIDATOR, dsdn_EVENT_proposal_submitted, &(struct dsdn_ev_proposal_submitted){.title = {(const uint8_t *)"More", 4}});
    REFUSES(ALICE, VOTE, "2", "yes", "PROPOSAL_UNKNOWN");
    REFUSES(ALICE, VOTE, "1", "veto", "yes, no or abstain");
    REFUSES(VALIDATOR, VOTE, "1", "yes", "only delegations");
    DOES(ALICE, VOTE, "1", "no");
    says(w.text, "no on proposal 1, with weight 20");
    REFUSES(ALICE, VOTE, "1", "no", "already");
    DOES(ALICE, VOTE, "1", "yes");
    REFUSES(ALICE, VOTE, "first", "yes", "number of a proposal");
    DOES(ALICE, VOTE, "1", "Abstain");
    says(w.text, "abstain on proposal 1");
}

static void an_outdated_network_refuses_already_the_plan(void **unused)
{
    (void)unused;
    DOES(ALICE, DELEGATE, "one", "300");
    dsdn_sys_head_edit(chain_state(&w.chain), 0)->version = DSDN_PROTOCOL(6, 0, 0);
    dsdn_state_settle(chain_state(&w.chain));
    DOES(ALICE, UNDELEGATE, "one", "50"); /* delegations weigh in the vote on the upgrade */
    REFUSES(VALIDATOR, COMMISSION, NULL, "1", "must upgrade");
    DOES(ALICE, PAY, address(CAROL), "1");
}

/* ---- history ---- */

static void transactions_are_found(void **unused)
{
    struct transaction tx = {.fee = 0};
    uint8_t id[32];
    char hex[65];
    (void)unused;
    pass(1);
    DOES(ALICE, PAY, address(CAROL), "1");
    dsdn_bundle_message(w.chain.log.genesis.hash, &w.chain.log.prepared.bundles[0].bundle, id);
    dsdn_hex_encode(id, 32, hex);
    hex[8] = 0;
    w.chain.nonces[ALICE]--; /* a rival with the same nonce comes too late */
    gives(DSDN_RESULT(DUPLICATE), chain_transfer(&w.chain, ALICE, key(DAVE), 1));
    keep_batch();
    const struct wallet_log log = stored_log();
    assert_int_equal(wallet_search(&log, w.chain.log.genesis.hash, hex, &tx, NULL), 0);
    assert_true(tx.status == TRANSACTION_APPLIED && tx.final && tx.sequence == 1);
    assert_int_equal(tx.fee, w.plan.preview.fee + w.plan.preview.gas);

    const struct dsdn_batch *last = &w.chain.log.prepared.batch;
    assert_int_equal(transaction_open(&tx, w.chain.log.genesis.hash, (struct dsdn_view){last->body, last->header.body_len}, NULL), 0);
    assert_int_equal(wallet_trace(&log, 0, &tx, NULL), 0);
    assert_int_equal(tx.status, TRANSACTION_REPLACED);
    assert_true(!tx.fee && tx.time_ms == T0 + 1);
    assert_memory_equal(tx.replacement, id, 32);
    assert_int_equal(wallet_search(&log, w.chain.log.genesis.hash, "00000000", &tx, NULL), DSDN_E_NOT_FOUND);
    transaction_close(&tx);
}

static void print_invoice(const char *month)
{
    struct statement m = {.type = STATEMENT_INVOICE};
    const struct wallet_log log = stored_log();
    const struct report r = begin_report(ALICE);
    memcpy(m.owner, key(ALICE), 32);
    assert_int_equal(statement_month(&m, month, 0, NULL), 0);
    assert_int_equal(wallet_statement(&log, &m, NULL), 0);
    report_statement(&r, &m);
    fclose(r.out);
    statement_free(&m);
}

static void invoices_have_the_prices_of_their_time(void **unused)
{
    (void)unused;
    window(1000000000);
    DOES(ALICE, PAY, address(CAROL), "1");
    window(2000000000);
    DOES(ALICE, PAY, address(CAROL), "1");
    submit(VALIDATOR, dsdn_EVENT_rent_paid, &(struct dsdn_ev_rent_paid){.owner = key(ALICE), .amount = {0, 3 * TOKEN}});
    print_invoice("1970-01");
    says(w.text, "Not final");
    pass(UINT64_C(31) * 24 * HOUR);
    DOES(ALICE, PAY, address(CAROL), "1");
    print_invoice("1970-01");
    assert_null(strstr(w.text, "Not final"));
    says(w.text, "$0.0024 (0.0024296 NUSA)");
    says(w.text, "$0.0047 (0.0023296 NUSA)");
    says(w.text, "rent paid       $6.00 (3 NUSA)");
    says(w.text, " Transfer\n");
    says(w.text, address(VALIDATOR));
    says(w.json.bytes, "\"total\":{\"amount\":\"475920\",\"usd\":\"0.007088800\"");
    print_invoice("1970-02");
    says(w.json.bytes, "\"total\":{\"amount\":\"232960\"");
    for (const char *const *month = (const char *const[]){"1970-13", "1970-1", "december", "1970-01-01", NULL}; *month; month++)
        assert_int_equal(statement_month(&(struct statement){.cnt = 0}, *month, 0, NULL), DSDN_E_USAGE);
}

/* Plays a fixture into a new store, and returns the engine. */
static struct dsdn_engine *store_fixture(const char *path, const char *dir, struct dsdn_store **store, uint64_t *start_ms)
{
    const struct dsdn_store_options options = {.write = true};
    struct dsdn_source *source;
    struct dsdn_engine *engine;
    struct dsdn_buffer bytes = {.len = 0};
    struct dsdn_prepared p = {.op_cnt = 0};
    struct dsdn_record record;
    assert_int_equal(dsdn_fixture_source_open(&dsdn_catalogue, path, &source, NULL), 0);
    assert_int_equal(dsdn_engine_new(&dsdn_catalogue, NULL, &engine, NULL), 0);
    assert_int_equal(dsdn_engine_genesis(engine, source->genesis.bytes, source->genesis.len, NULL), 0);
    const struct dsdn_sys_row_head *head = dsdn_head(dsdn_engine_state(engine));
    *start_ms = head->time_ms;
    assert_int_equal(dsdn_store_create(dir, &options, (struct dsdn_view){source->genesis.bytes, source->genesis.len}, head->genesis, NULL, NULL), 0);
    assert_int_equal(dsdn_store_open(dir, &options, store, NULL, NULL), 0);
    while (dsdn_source_next(source, &bytes, &record, NULL) == DSDN_OK) {
        assert_int_equal(dsdn_prepare(&p, &dsdn_catalogue, dsdn_engine_seed(engine), record.batch, record.len, NULL), 0);
        assert_int_equal(dsdn_engine_judge(engine, &p, &dsdn_certificate_verified, NULL), 0);
        assert_int_equal(dsdn_engine_apply(engine, &p, NULL), 0);
        assert_int_equal(dsdn_store_append(*store, p.batch.bytes, p.batch.len, p.batch.header.sequence, p.batch.hash, p.op_cnt, 0, NULL), 0);
    }
    assert_int_equal(dsdn_store_sync(*store, NULL), 0);
    dsdn_prepared_free(&p);
    dsdn_buffer_free(&bytes);
    dsdn_source_close(source);
    return engine;
}

/* Adds up the lines of all of an account's invoices by kind. */
static void sum_invoices(const struct wallet_log *log, const uint8_t owner[32], uint64_t from_ms, uint64_t to_ms, uint64_t sums[STATEMENT_KINDS])
{
    while (from_ms <= to_ms) {
        struct statement m = {.type = STATEMENT_INVOICE};
        memcpy(m.owner, owner, 32);
        assert_int_equal(statement_month(&m, NULL, from_ms, NULL), 0);
        if (wallet_statement(log, &m, &w.error)) fail_msg("%s", w.error.message);
        for (size_t i = 0; i < m.cnt; i++) sums[m.lines[i].kind] += m.lines[i].units;
        statement_free(&m);
        from_ms = m.end_ms;
    }
}

/* In this log one account pays for storage, another for computing, and a third is paid for both. */
static void invoices_bill_each_cost_to_its_payer_only(void **unused)
{
    struct dsdn_store *store;
    uint64_t start_ms, computing = 0, storage = 0;
    const struct path dir = sub(&w.dir, "fixture");
    struct dsdn_engine *engine = store_fixture(DSDN_SOURCE_DIR "/replay-fixtures/paid-work", dir.text, &store, &start_ms);
    const struct dsdn_state *s = dsdn_engine_state(engine);
    const struct wallet_log log = {store, dir.text, 0, dsdn_head(s)->sequence, dsdn_head(s)->sequence, NULL};
    (void)unused;
    for (uint32_t account = 0; account < s->tables[dsdn_TABLE_account].row_end; account++) {
        const uint8_t *owner = dsdn_account_at(s, account)->account;
        uint64_t sums[STATEMENT_KINDS] = {0}, paid = 0;
        struct dsdn_lease_now lease;
        bool rents = dsdn_rent_lease(s, owner, dsdn_head(s)->time_ms, &lease);
        for (uint32_t row = 0; row < s->tables[dsdn_TABLE_receipt].row_end; row++) {
            const struct dsdn_row_receipt *r = dsdn_receipt_at(s, row);
            if (r->kind == DSDN_RECEIPT_COMPUTE && dsdn_equal32(r->payer, owner)) paid += r->paid;
        }
        sum_invoices(&log, owner, start_ms, dsdn_head(s)->time_ms, sums);
        assert_int_equal(sums[STATEMENT_COMPUTE], paid);
        assert_int_equal(sums[STATEMENT_RENT_PAID], rents ? 10 * TOKEN : 0);
        assert_int_equal(sums[STATEMENT_STORAGE] - sums[STATEMENT_REFUND], rents ? 10 * TOKEN - lease.left : 0);
        computing += sums[STATEMENT_COMPUTE] != 0;
        storage += sums[STATEMENT_STORAGE] != 0;
    }
    assert_true(computing == 1 && storage == 1);
    dsdn_store_close(store);
    dsdn_engine_free(engine);
}

static void a_pruned_log_starts_at_its_checkpoint(void **unused)
{
    const struct dsdn_genesis *g = &w.chain.log.genesis;
    const struct path dir = sub(&w.dir, "log/checkpoints"), file = sub(&dir, "cut");
    struct dsdn_checkpoint_info info;
    struct dsdn_checkpoint_row row = {.sequence = 0, .verified = true, .name = "cut"};
    struct statement m = {.type = STATEMENT_INVOICE};
    (void)unused;
    DOES(ALICE, PAY, address(CAROL), "1");
    (void)mkdir(dir.text, 0700);
    assert_int_equal(dsdn_checkpoint_write(w.chain.log.engine, (struct dsdn_view){g->bytes, g->len}, 1, &dsdn_io_system, file.text, &info, NULL), 0);
    memcpy(row.root, info.roots.state, 32);
    assert_int_equal(dsdn_index_put_checkpoint(dsdn_store_index(w.store), &row, NULL), 0);
    pass(UINT64_C(31) * 24 * HOUR);
    DOES(ALICE, PAY, address(CAROL), "1");
    struct wallet_log log = stored_log();
    log.first = 1;
    memcpy(m.owner, key(ALICE), 32);
    assert_int_equal(statement_month(&m, "1970-01", 0, NULL), 0);
    assert_int_equal(wallet_statement(&log, &m, NULL), DSDN_E_INCOMPLETE);
    assert_int_equal(statement_month(&m, "1970-02", 0, NULL), 0);
    assert_int_equal(wallet_statement(&log, &m, NULL), 0);
    assert_true(m.cnt == 2 && m.lines[0].units == w.plan.preview.gas && m.lines[1].kind == STATEMENT_PAYMENT);
    statement_free(&m);
}

/* At $0.05 the tariff's targets are 66,666,666 units for a copy of a GiB-month, and 20,000,000 for a GiB sent. */
static void the_estimate_shows_usd_first(void **unused)
{
    (void)unused;
    state()->parameters[DSDN_PARAMETER_network_price] = 20000000;
    const struct report r = begin_report(ALICE);
    report_monthly_costs(&r, (struct usd_rate){50000000, DSDN_PRICE_FRESH}, UINT64_C(100) << 30, UINT64_C(300) * 66666666, 50);
    fclose(r.out);
    says(w.text, "Estimated costs (monthly):\n"
                 "  Storage (100 GiB):       $10.00 (~200 NUSA)\n"
                 "  Bandwidth (50 GiB):      $0.50 (~10 NUSA)\n"
                 "  Total:                   $10.50 (~210 NUSA)\n"
                 "Note: ");
    says(w.text, "Current rate: 1 NUSA = $0.05\n");
}

static void ids_and_texts_have_their_limits(void **unused)
{
    struct wallet_request r;
    const struct {
        enum preview_kind kind;
        const char **text;
        size_t accepted, refused;
    } cases[] = {{PREVIEW_BUMP, &r.target, 8, 7},
                 {PREVIEW_BUMP, &r.target, 64, 65},
                 {PREVIEW_DESCRIBE, &r.name, 64, 65},
                 {PREVIEW_DESCRIBE, &r.website, 128, 129},
                 {PREVIEW_DESCRIBE, &r.description, 255, 256}};
    struct wallet_order order;
    char text[257] = "";
    (void)unused;
    memset(text, 'A', 256);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        r = (struct wallet_request){.kind = cases[i].kind};
        *cases[i].text = text + 256 - cases[i].refused;
        assert_int_equal(wallet_read(&r, &order, NULL), DSDN_E_USAGE);
        *cases[i].text = text + 256 - cases[i].accepted;
        assert_int_equal(wallet_read(&r, &order, NULL), DSDN_OK);
        if (r.target) assert_int_equal(strspn(order.id, "a"), cases[i].accepted);
    }
    assert_int_equal(wallet_read(&(struct wallet_request){.kind = PREVIEW_DESCRIBE}, &order, NULL),
                     DSDN_E_USAGE);
    assert_int_equal(wallet_read_id("12345678g", order.id, NULL), DSDN_E_USAGE);
}

static void orders_that_differ_in_anything_are_not_repeats(void **unused)
{
    static const struct wallet_order orders[] = {{.vote = 0},
                                                 {.vote = 1},
                                                 {.request.kind = PREVIEW_VOTE},
                                                 {.amount.unit = AMOUNT_USD},
                                                 {.amount.value = 1},
                                                 {.number = 1},
                                                 {.target[31] = 1},
                                                 {.reference[31] = 1},
                                                 {.request.name = "a"},
                                                 {.request.website = "a"},
                                                 {.request.description = "a"}};
    uint8_t intents[sizeof orders / sizeof *orders][32];
    (void)unused;
    for (size_t i = 0; i < sizeof orders / sizeof *orders; i++) {
        wallet_intent(&orders[i], intents[i]);
        for (size_t k = 0; k < i; k++) assert_false(dsdn_equal32(intents[k], intents[i]));
    }
}

/* ---- boundaries ---- */

static void a_validator_is_found_by_six_digits_or_its_whole_name(void **unused)
{
    char hex[65];
    (void)unused;
    dsdn_hex_encode(key(RIVAL), 32, hex);
    for (size_t len = 32; len >= 5; len--) {
        uint8_t found[32] = {0};
        hex[len] = 0;
        hex[32 - len] = (char)toupper((unsigned char)hex[32 - len]);
        bool named = !wallet_find_validator(state(), hex, found, NULL) && dsdn_equal32(found, key(RIVAL));
        assert_int_equal(named, len >= 6 && len < 32);
    }
    REFUSES(ALICE, DELEGATE, "on", "100", "no validator has that name");
    carry_out(VALIDATOR, REQUEST(DESCRIBE, .name = "DSDN1a", .website = "w"));
    REFUSES(ALICE, DELEGATE, "DSDN1a", "100", "the validator");
    assert_int_equal(plan(VALIDATOR, REQUEST(DESCRIBE, .name = "DSDN1a", .description = "-")), DSDN_E_USAGE);
    carry_out(VALIDATOR, REQUEST(DESCRIBE, .name = "DSDN1b", .website = "w"));
    carry_out(VALIDATOR, REQUEST(DESCRIBE, .website = "-"));
    assert_true(w.plan.preview.name.len == 6 && !w.plan.preview.website.len);
}

static void a_stake_keeps_its_role_and_answers_for_its_node(void **unused)
{
    char node[65];
    (void)unused;
    chain_node(&w.chain, key(DAVE), DSDN_NODE_ROLE_STORAGE, 0, DSDN_NODE_ACTIVE);
    dsdn_hex_encode(key(DAVE), 4, node);
    REFUSES(ALICE, DELEGATE, address(DAVE), "100", "the key of a node");
    chain_node(&w.chain, (uint8_t[32]){0xab, 0xcd, 0xef, 1}, DSDN_NODE_ROLE_COORDINATOR, 0, DSDN_NODE_ACTIVE);
    REFUSES(ALICE, NODE_STAKE, "abcdef01", "1", "is a coordinator");
    assert_int_equal(plan(ALICE, REQUEST(NODE_STAKE, .target = node, .value = "5000")), DSDN_E_INCOMPLETE);
    REFUSES(ALICE, NODE_UNSTAKE, node, "1", "STAKE_UNKNOWN");
    DOES(ALICE, NODE_STAKE, node, "2nusa");
    assert_true(w.plan.preview.amount == 2 * TOKEN && dsdn_equal32(w.plan.preview.target, key(DAVE)));
    const uint64_t late_ms = T0 + UINT64_C(9000) * HOUR;
    ((struct dsdn_row_stake *)dsdn_chain_stake(state(), key(DAVE), key(ALICE)))->answers_ms = late_ms;
    assert_int_equal(plan(ALICE, REQUEST(NODE_UNSTAKE, .target = node, .value = "all")), 0);
    assert_int_equal(w.plan.preview.due_ms, late_ms);

    DOES(ALICE, NODE_STAKE, address(ALICE), "1");
    REFUSES(ALICE, UNSTAKE, NULL, "1", "STAKE_UNKNOWN");
    REFUSES(ALICE, STAKE, NULL, "1", "STAKE_ROLE");
    DOES(ALICE, NODE_UNSTAKE, address(ALICE), "1");
    REFUSES(ALICE, STAKE, NULL, "1", "STAKE_ROLE");
    REFUSES(ALICE, NODE_UNSTAKE, address(ALICE), "1", "STAKE_UNKNOWN");
    REFUSES(VALIDATOR, NODE_STAKE, address(VALIDATOR), "1", "STAKE_ROLE");
    REFUSES(VALIDATOR, STAKE, NULL, "all", "all");

    window(0);
    dsdn_standing_edit(state(), dsdn_standing_find(state(), key(VALIDATOR)))->closed = 1;
    REFUSES(VALIDATOR, STAKE, NULL, "1", "VALIDATOR_CLOSED");
    REFUSES(VALIDATOR, UNJAIL, NULL, NULL, "VALIDATOR_CLOSED");
    REFUSES(VALIDATOR, COMMISSION, NULL, "5", "VALIDATOR_CLOSED");
    dsdn_sys_head_edit(state(), 0)->feature_level = 0;
    REFUSES(ALICE, PAY, address(CAROL), "1", "has no tokens");
}

static uint64_t power_room; /* 0: as in the state */

INSTEAD(uint64_t, dsdn_power_room, (const struct dsdn_state *s, const uint8_t validator[32]))
{
    return power_room ? power_room : __real_dsdn_power_room(s, validator);
}

static void stake_up_to_the_minimum_is_not_limited_by_power(void **unused)
{
    (void)unused;
    power_room = 100 * TOKEN;
    assert_int_equal(plan(VALIDATOR, REQUEST(STAKE, .value = "100")), 0);
    REFUSES(VALIDATOR, STAKE, NULL, "100.00000001", "at most 100 NUSA more");
    REFUSES(ALICE, DELEGATE, "one", "101", "at most 100 NUSA more");
    chain_set(&w.chain, "stake_min_validator", 200 * TOKEN);
    assert_int_equal(plan(ALICE, REQUEST(STAKE, .value = "200")), 0);
    REFUSES(ALICE, STAKE, NULL, "200.00000001", "at most 100 NUSA more");
    power_room = 0;
}

static void only_pending_tokens_leave_when_too_many_amounts_are_unbonding(void **unused)
{
    (void)unused;
    DOES(ALICE, DELEGATE, "one", "300");
    assert_int_equal(plan(ALICE, REQUEST(UNDELEGATE, .target = "one", .value = "200")), 0);
    for (int i = 0; i < 2; i++) window(0);
    for (int i = 0; i < DSDN_UNDELEGATIONS_MAX; i++, pass(1)) DOES(ALICE, UNDELEGATE, "one", "1");
    REFUSES(ALICE, UNDELEGATE, "one", "1", "unbonding from this validator already");
    DOES(ALICE, DELEGATE, "one", "100");
    DOES(ALICE, UNDELEGATE, "one", "100");
}

/* The first of its two transfers fails. */
static void add_failing_transaction(uint64_t nonce)
{
    struct log *l = &w.chain.log;
    log_bundle(l, DSDN_BUNDLE_POOL, &w.chain.keys[ALICE], nonce, 0);
    for (int i = 0; i < 2; i++)
        log_event(l, dsdn_EVENT_transfer, 1,
                  &(struct dsdn_ev_transfer){
                      .to = key(BOB), .amount = {0, i ? 1 : 5000 * TOKEN}, .max_fee = {0, TOKEN}});
    log_end(l);
    chain_apply(&w.chain);
    keep_batch();
}

static void a_transaction_has_its_first_failure_and_needs_its_batch(void **unused)
{
    struct transaction tx = {.fee = 0};
    uint8_t id[32];
    char hex[65];
    (void)unused;
    DOES(ALICE, PAY, address(CAROL), "1");
    add_failing_transaction(3);
    for (int i = 0; i < 2; i++) add_failing_transaction(2);
    dsdn_bundle_message(w.chain.log.genesis.hash, &w.chain.log.prepared.bundles[0].bundle, id);
    dsdn_hex_encode(id, 4, hex);
    struct wallet_log log = stored_log();
    assert_int_equal(wallet_search(&log, w.chain.log.genesis.hash, "", &tx, NULL), DSDN_E_USAGE);
    assert_int_equal(wallet_search(&log, w.chain.log.genesis.hash, hex, &tx, NULL), 0);
    assert_true(tx.status == TRANSACTION_FAILED && tx.sequence == 2);
    assert_int_equal(tx.outcome, DSDN_UNMET(BALANCE_TOO_LOW));
    log.first = 1; /* without a checkpoint */
    assert_int_equal(wallet_trace(&log, 1, &tx, NULL), DSDN_E_INCOMPLETE);
    log.first = log.end;
    assert_int_equal(wallet_trace(&log, log.first - 1, &tx, NULL), DSDN_E_INCOMPLETE);
    assert_int_equal(wallet_trace(&log, log.first, &tx, NULL), 0);
    assert_true(tx.status == TRANSACTION_EXPIRED && !tx.final);
    transaction_close(&tx);
}

static void a_month_ends_at_midnight_and_withdrawn_rent_is_no_cost(void **unused)
{
    const uint64_t february = UINT64_C(31) * 24 * HOUR;
    uint64_t first[STATEMENT_KINDS] = {0}, second[STATEMENT_KINDS] = {0};
    struct statement m = {.type = STATEMENT_INVOICE};
    (void)unused;
    for (int person = ALICE; person <= VALIDATOR; person += VALIDATOR - ALICE) {
        submit(person, dsdn_EVENT_rent_paid, &(struct dsdn_ev_rent_paid){key(person), {0, 3 * TOKEN}});
        submit(person, dsdn_EVENT_rent_withdrawn, &(struct dsdn_ev_rent_withdrawn){{0, TOKEN}});
    }
    struct wallet_log log = stored_log();
    assert_int_equal(statement_month(&m, "1970-02", 0, NULL), 0);
    assert_int_equal(wallet_statement(&log, &m, NULL), DSDN_E_INCOMPLETE);
    w.chain.time_ms = february;
    submit(ALICE, dsdn_EVENT_rent_paid, &(struct dsdn_ev_rent_paid){key(ALICE), {0, 5 * TOKEN}});
    log = stored_log();
    sum_invoices(&log, key(ALICE), 0, 0, first);
    sum_invoices(&log, key(ALICE), february, february, second);
    assert_true(first[STATEMENT_RENT_PAID] == 3 * TOKEN && second[STATEMENT_RENT_PAID] == 5 * TOKEN);
    assert_true(first[STATEMENT_RENT_WITHDRAWN] == TOKEN && !first[STATEMENT_STORAGE] &&
                !first[STATEMENT_REFUND]);
    assert_int_equal(statement_month(&m, "1970-01", 0, NULL), 0);
    for (; log.settled + 1 >= log.end; log.settled--) {
        assert_int_equal(wallet_statement(&log, &m, NULL), 0);
        assert_int_equal(m.final, log.settled == log.end);
    }
}

/* Two transactions are refused for their gas, and then forced in for 1,000 units each. */
static void forced_inclusion_decides_the_outcome_and_is_billed(void **unused)
{
    (void)unused;
    struct dsdn_store *store;
    struct dsdn_buffer buffer = {.len = 0};
    struct dsdn_batch batch;
    struct dsdn_bundle b;
    uint64_t start_ms, fees = 0, sums[STATEMENT_KINDS] = {0};
    const struct path dir = sub(&w.dir, "fixture");
    struct dsdn_engine *engine =
        store_fixture(DSDN_SOURCE_DIR "/replay-fixtures/v3-gas-forced", dir.text, &store, &start_ms);
    const struct dsdn_sys_row_head *head = dsdn_head(dsdn_engine_state(engine));
    struct wallet_log log = {store, dir.text, 0, 2, 2, NULL};
    assert_int_equal(wallet_log_read(&log, 0, &buffer, &batch, NULL), 0);
    const uint8_t *at = batch.body;
    for (int i = 0; i < 2; i++) {
        struct transaction tx = {.fee = 0};
        const uint8_t *begin = at;
        assert_int_equal(dsdn_bundle_next(batch.bytes, &at, batch.body + batch.header.body_len, &b, NULL), 0);
        assert_int_equal(
            transaction_open(&tx, head->genesis, (struct dsdn_view){begin, (size_t)(at - begin)}, NULL), 0);
        log.end = 1;
        assert_true(!wallet_trace(&log, 0, &tx, NULL) && tx.outcome == DSDN_UNMET(FEE_TOO_LOW) && !tx.final);
        log.end = 2;
        assert_true(!wallet_trace(&log, 0, &tx, NULL) && tx.status == TRANSACTION_APPLIED && tx.final);
        fees += tx.fee;
        transaction_close(&tx);
    }
    sum_invoices(&log, b.author, start_ms, head->time_ms, sums);
    assert_true(fees == 2000 && sums[STATEMENT_FEE] == 2000);
    dsdn_buffer_free(&buffer);
    dsdn_store_close(store);
    dsdn_engine_free(engine);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(ids_and_texts_have_their_limits),
        cmocka_unit_test(orders_that_differ_in_anything_are_not_repeats),
        TEST(payments),
        TEST(all_at_the_threshold_of_links),
        TEST(usd_needs_a_fresh_price),
        TEST(delegation),
        TEST(names_stay_text),
        TEST(the_history_includes_the_loss_on_unbonding_tokens),
        TEST(stake_and_jail),
        TEST(advisory_votes),
        TEST(an_outdated_network_refuses_already_the_plan),
        TEST(transactions_are_found),
        TEST(invoices_have_the_prices_of_their_time),
        TEST(invoices_bill_each_cost_to_its_payer_only),
        TEST(a_pruned_log_starts_at_its_checkpoint),
        TEST(the_estimate_shows_usd_first),
        TEST(a_validator_is_found_by_six_digits_or_its_whole_name),
        TEST(a_stake_keeps_its_role_and_answers_for_its_node),
        TEST(stake_up_to_the_minimum_is_not_limited_by_power),
        TEST(only_pending_tokens_leave_when_too_many_amounts_are_unbonding),
        TEST(a_transaction_has_its_first_failure_and_needs_its_batch),
        TEST(a_month_ends_at_midnight_and_withdrawn_rent_is_no_cost),
        TEST(forced_inclusion_decides_the_outcome_and_is_billed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
