/* Who has tokens when a network begins (docs/reference/profiles.md): options, profiles, and the files of a genesis ceremony. */
#include "tests/support/chain_util.h"

#include "log/key_file.h"
#include "roles/protocol.h"
#include "products/network/coordinator/entries.h"
#include "products/network/coordinator/parameters.h"
#include "products/network/coordinator/resilience.h"
#include "tests/support/scratch.h"

#define MILLION (1000000 * TOKEN)
#define YEAR_S  (UINT64_C(365) * 86400)
#define COUNT(array) (sizeof(array) / sizeof *(array))

static struct dsdn_error why;
static struct dsdn_genesis genesis;
static struct parameters parameters;
static struct path dir;
static char summary[2048];

static int begin(void **state)
{
    (void)state;
    memset(&parameters, 0, sizeof parameters);
    dir = scratch_make();
    return 0;
}

static int end(void **state)
{
    (void)state;
    dsdn_genesis_free(&genesis);
    memset(&genesis, 0, sizeof genesis);
    scratch_remove(&dir);
    return 0;
}

#define accepted(call)              outcome_is((call), DSDN_OK, "", __LINE__)
#define refused(call, code, reason) outcome_is((call), (code), (reason), __LINE__)
static void outcome_is(int rc, int code, const char *reason, int line)
{
    if (rc != code || (rc && !strstr(why.message, reason))) fail_msg("line %d: code %d: %s", line, rc, rc ? why.message : "");
    why = (struct dsdn_error)DSDN_ERROR_INIT;
}

static const struct profile *profile(const char *name)
{
    const struct profile *found = NULL;
    if (name) accepted(profile_find(name, &found, &why));
    return found;
}

/* An option's value.  Its first character is a digit, which stands for the key that repeats it. */
static const char *with_key(const char *text)
{
    static char value[256];
    memset(value, *text, 64);
    (void)snprintf(value + 64, sizeof value - 64, "%s", text + 1);
    return value;
}

/* A genesis without tokens. */
static struct dsdn_ev_genesis_declared base_of(const struct profile *p)
{
    static const uint8_t zero[32];
    static struct dsdn_sign_key sequencer;
    sequencer = key_of(200);
    return (struct dsdn_ev_genesis_declared){.network_id = {(const uint8_t *)"test", 4},
                                             .da_namespace = zero,
                                             .da_start_hash = zero,
                                             .version_major = DSDN_PROTOCOL_NEWEST >> 32,
                                             .chain_profile = DSDN_PROFILE_MAINNET,
                                             .feature_level = 2,
                                             .genesis_time = T0,
                                             .params = parameters_list(&parameters, p, DSDN_PROTOCOL_NEWEST, false),
                                             .coordinator = sequencer.public_key,
                                             .tss_transcript = zero};
}

/* Makes `genesis`.  The words are values of --account, or after a "+" of --staked. */
static int declare_on(const struct dsdn_ev_genesis_declared *base, const struct profile *p, bool complete, const char *words)
{
    struct accounts accounts = {.balances = NULL};
    struct dsdn_genesis made = {.len = 0};
    char list[512], *rest = list;
    (void)snprintf(list, sizeof list, "%s", words);
    for (const char *word; (word = strsep(&rest, " ")) && *word;)
        assert_true(*word == '+' ? accounts_add_validator(&accounts, with_key(word + 1)) : accounts_add(&accounts, with_key(word)));
    int rc = accounts_declare(&accounts, p, complete, base, &made, &why);
    accounts_free(&accounts);
    if (rc) return rc;
    dsdn_genesis_free(&genesis);
    genesis = made;
    return DSDN_OK;
}

static int declare(const char *name, const char *words)
{
    const struct dsdn_ev_genesis_declared base = base_of(profile(name));
    return declare_on(&base, profile(name), true, words);
}

static int draft(const char *name, const char *words)
{
    const struct dsdn_ev_genesis_declared base = base_of(profile(name));
    return declare_on(&base, profile(name), false, words);
}

static struct dsdn_rec_allocation allocation(uint32_t index)
{
    const struct dsdn_list *list = &genesis.event.allocations;
    const uint8_t *at = list->items;
    struct dsdn_rec_allocation found = {.account = NULL};
    for (uint32_t i = 0; i <= index; i++) assert_non_null(at = dsdn_get_allocation(at, list->items + list->len, &found));
    return found;
}

static void expect_balance(uint32_t index, uint8_t key, uint64_t units, uint8_t pool, uint64_t vest_s, uint64_t cliff_s)
{
    const struct dsdn_rec_allocation a = allocation(index);
    assert_int_equal(a.account[31], key);
    assert_int_equal(a.amount.units, units);
    assert_int_equal(a.pool, pool);
    assert_int_equal(a.vest_len_s, vest_s);
    assert_int_equal(a.vest_cliff_s, cliff_s);
    assert_int_equal(a.vest_start, vest_s ? T0 : 0);
}

static void expect_validator(uint32_t index, uint8_t key, uint64_t units, const char *name)
{
    const struct dsdn_list *list = &genesis.event.validators;
    const uint8_t *at = list->items;
    struct dsdn_rec_validator_entry v = {.id = NULL};
    for (uint32_t i = 0; i <= index; i++) assert_non_null(at = dsdn_get_validator_entry(at, list->items + list->len, &v));
    assert_int_equal(v.id[31], key);
    assert_int_equal(v.stake.units, units);
    assert_int_equal(v.name.len, strlen(name));
    assert_memory_equal(v.name.bytes, name, v.name.len);
}

/* ---- options ---- */

static void a_balance_has_tokens_and_terms(void **state)
{
    static const char *const wrong[] = {"",         "x",        "-1",         "1,",          "restful",          "1,pool=",
                                        "1,pool=A", "1,pool=a1", "1,vest=",    "1,vest=1s",   "1,cliff=-1",       "1,lock=1",
                                        "1,vest=1,", "1,pool=abcdefghijklmnopq", "1,vest=1000000000000", "1,vest=x,cliff=1",
                                        "184467440737.09551615"};
    struct genesis_account b = {.units = 0};
    (void)state;
    for (size_t i = 0; i < COUNT(wrong); i++)
        if (accounts_read_balance(wrong[i], &b)) fail_msg("\"%s\" was accepted", wrong[i]);
    assert_true(accounts_read_balance("1.5,cliff=7,pool=abcdefghijklmnop,vest=999999999999", &b));
    assert_true(b.units == 150000000 && b.cliff_s == 7 && b.vest_s == 999999999999);
    assert_string_equal(b.pool, "abcdefghijklmnop");
    assert_true(accounts_read_balance("rest,pool=team", &b) && b.units == ACCOUNTS_REST);
    assert_string_equal(b.pool, "team");
}

static void a_name_is_short_and_printable(void **state)
{
    struct genesis_validator v;
    char name[66] = "";
    (void)state;
    memset(name, 'n', 64);
    assert_true(accounts_read_name(name, &v) && accounts_read_name("K\xc3\xb6ln, DE", &v));
    assert_string_equal(v.name, "K\xc3\xb6ln, DE");
    name[64] = 'n';
    assert_false(accounts_read_name(name, &v));
    assert_false(accounts_read_name("a\nb", &v));
    assert_false(accounts_read_name("a\x1b[2J", &v));
    assert_false(accounts_read_name("K\xf6ln", &v));
}

static void options_begin_with_a_key(void **state)
{
    struct accounts a = {.balances = NULL};
    (void)state;
    assert_false(accounts_add(&a, with_key("1")) || accounts_add(&a, with_key("1,5")) || accounts_add(&a, "11=5"));
    assert_false(accounts_add_faucet(&a, with_key("1,5")) || accounts_add_faucet(&a, with_key("1=")) || accounts_add_faucet(&a, "11"));
    assert_false(accounts_add_validator(&a, with_key("1=x")) || accounts_add_validator(&a, with_key("1,\t")) || accounts_add_validator(&a, "11"));
    assert_true(!a.balance_cnt && !a.validator_cnt);

    assert_true(accounts_add_faucet(&a, with_key("1")) && accounts_add_faucet(&a, with_key("2=7")));
    assert_true(a.balances[0].units == ACCOUNTS_REST && a.balances[1].units == 7 * TOKEN && a.balances[1].key[0] == 0x22);
    assert_true(accounts_add_validator(&a, with_key("3,a=b,c")) && accounts_add_validator(&a, with_key("4=9")));
    assert_true(a.validators[0].units == 0 && a.validators[1].units == 9 * TOKEN && !*a.validators[1].name);
    assert_string_equal(a.validators[0].name, "a=b,c");
    accounts_free(&a);
}

static void a_genesis_has_limited_room(void **state)
{
    struct accounts a = {.balances = NULL};
    struct genesis_account b = {.units = 0};
    struct genesis_validator v = {.units = 0};
    (void)state;
    for (; b.units < 65536; b.units++) assert_int_equal(accounts_put_balance(&a, &b, NULL), 0);
    for (; v.units < 1024; v.units++) assert_int_equal(accounts_put_validator(&a, &v, NULL), 0);
    refused(accounts_put_balance(&a, &b, &why), DSDN_E_TOO_LARGE, "65536 balances");
    refused(accounts_put_validator(&a, &v, &why), DSDN_E_TOO_LARGE, "1024 validators");
    assert_true(a.balances[65535].units == 65535 && a.validators[1023].units == 1023);
    accounts_free(&a);
}

/* ---- allocations ---- */

static void without_a_profile_balances_keep_their_order(void **state)
{
    (void)state;
    accepted(declare(NULL, "2=5,vest=100,cliff=100 1=0.25 +3,Berlin"));
    expect_balance(0, 0x22, 5 * TOKEN, 0, 100, 100);
    expect_balance(1, 0x11, TOKEN / 4, 0, 0, 0);
    expect_validator(0, 0x33, 55000 * TOKEN, "Berlin");
    accepted(declare(NULL, "1=1,vest=3153600000"));
    refused(declare(NULL, "1=1,vest=3153600001"), DSDN_E_USAGE, "longer than 100 years");
    refused(declare(NULL, "1=1,vest=100,cliff=101"), DSDN_E_USAGE, "the cliff is longer");
    refused(declare(NULL, "1=1,cliff=1"), DSDN_E_USAGE, "the cliff is longer");
    refused(declare(NULL, "1=rest"), DSDN_E_USAGE, "only a network with --profile");
    refused(declare(NULL, "1=1,pool=team"), DSDN_E_USAGE, "only a network with --profile");
}

static void every_pool_is_used_up_exactly(void **state)
{
    (void)state;
    accepted(declare("mainnet", "1=399945000 +2"));
    refused(declare("mainnet", "1=399945000.00000001 +2"), DSDN_E_USAGE, "has 400000000 tokens, and they exceed it by 0.00000001");
    refused(declare("mainnet", "1=399944999.5 +2"), DSDN_E_USAGE, ": 0.5 of the 400000000 tokens of the pool genesis are left");
    refused(declare("mainnet", "1=184467440737 2=400000000.09551616"), DSDN_E_USAGE, "exceed it"); /* the sum wraps around */
    refused(declare("mainnet", "1=400000000 2=rest"), DSDN_E_USAGE, "nothing is left of the pool genesis");
    refused(declare("mainnet", "1=rest 2=rest"), DSDN_E_USAGE, "two accounts take the rest");
    refused(declare("mainnet", "1=1 2=1 1=rest"), DSDN_E_USAGE, "has two balances");
    refused(declare("mainnet", "1=rest,pool=team"), DSDN_E_USAGE, "has no pool \"team\"");
    refused(declare("computechain", "1=rest 2=rest,pool=team"), DSDN_E_USAGE, "pool supporters are left");
    accepted(draft("mainnet", "1=5"));
    refused(draft("mainnet", "1=400000001"), DSDN_E_USAGE, "exceed it by 1");
    refused(draft("mainnet", "1=rest"), DSDN_E_USAGE, "a draft cannot allocate the rest");
}

static void pools_impose_vesting_and_stakes_come_from_the_first(void **state)
{
    uint8_t hash[32];
    (void)state;
    accepted(declare("computechain", "4=rest,pool=supporters,vest=63072001 +6=60000,b 3=rest,pool=team 2=1,pool=team,cliff=9 1=rest +5,a"));
    expect_balance(0, 0x11, 200 * MILLION - 115000 * TOKEN, 1, 0, 0);
    expect_balance(1, 0x22, TOKEN, 2, 4 * YEAR_S, 9);
    expect_balance(2, 0x33, 200 * MILLION - TOKEN, 2, 4 * YEAR_S, 0);
    expect_balance(3, 0x44, 100 * MILLION, 3, 2 * YEAR_S + 1, 0);
    expect_validator(0, 0x55, 55000 * TOKEN, "a");
    expect_validator(1, 0x66, 60000 * TOKEN, "b");
    memcpy(hash, genesis.hash, 32);
    accepted(declare("computechain", "+5,a 1=rest 2=1,pool=team,cliff=9 3=rest,pool=team +6=60000,b 4=rest,pool=supporters,vest=63072001"));
    assert_memory_equal(hash, genesis.hash, 32);
    accepted(draft("computechain", "1=1,pool=supporters,vest=63072000"));
    refused(draft("computechain", "1=1,pool=supporters,vest=63071999"), DSDN_E_USAGE, "must vest over at least 63072000 seconds");
}

static void validators_are_distinct_and_have_enough_stake(void **state)
{
    (void)state;
    accepted(draft("testnet", "+1 +2=100000"));
    expect_validator(0, 0x11, MILLION, "");
    expect_validator(1, 0x22, 100000 * TOKEN, "");
    refused(draft("testnet", "+1=99999.99999999"), DSDN_E_USAGE, "below the minimum of 100000 ");
    refused(draft("testnet", "+1 +2 +1"), DSDN_E_USAGE, "occurs twice");
    refused(draft("testnet", "+1,a +2,b +3,a"), DSDN_E_USAGE, "two validators have the name \"a\"");
    assert_true(parameters_add(&parameters, "max_validators=2") && parameters_add(&parameters, "stake_min_validator=200000000000000"));
    accepted(draft("testnet", "+1 +2"));
    expect_validator(1, 0x22, 2200000 * TOKEN, "");
    refused(draft("testnet", "+1 +2 +3"), DSDN_E_USAGE, "there are 3 validators with stake, but max_validators is 2");
    refused(declare(NULL, "+1 +2 +3"), DSDN_E_USAGE, "max_validators is 2");
}

static void a_member_of_the_quorum_can_be_given_a_stake(void **state)
{
    uint8_t members[2][42] = {{0}};
    (void)state;
    assert_true(parameters_add(&parameters, "max_validators=1"));
    struct dsdn_ev_genesis_declared base = base_of(NULL);
    memset(members[0], 0x11, 32);
    memset(members[1], 0x22, 32);
    base.validators = (struct dsdn_list){members[0], 2, sizeof members};
    accepted(declare_on(&base, NULL, true, "+2=70000,b"));
    assert_int_equal(genesis.event.validators.count, 2);
    expect_validator(0, 0x11, 0, "");
    expect_validator(1, 0x22, 70000 * TOKEN, "b");
}

static void the_supply_stays_within_its_cap(void **state)
{
    (void)state;
    assert_true(parameters_add(&parameters, "supply_cap=99999999999999999"));
    refused(declare("mainnet", "1=rest"), DSDN_E_USAGE, "add up to 1000000000 tokens, more than supply_cap, 999999999.99999999");
    refused(draft("computechain", ""), DSDN_E_USAGE, "more than supply_cap");
    accepted(declare("pilot", "1=rest"));
}

static void a_draft_keeps_its_allocations(void **state)
{
    (void)state;
    accepted(draft("computechain", "3=7,pool=team,cliff=5 +4=60000,d"));
    accepted(declare_on(&genesis.event, profile("computechain"), false, "1=2"));
    expect_balance(0, 0x11, 2 * TOKEN, 1, 0, 0);
    expect_balance(1, 0x33, 7 * TOKEN, 2, 4 * YEAR_S, 5);
    expect_validator(0, 0x44, 60000 * TOKEN, "d");
    refused(declare_on(&genesis.event, profile("computechain"), false, "3=1"), DSDN_E_USAGE, "has two balances");
    refused(declare_on(&genesis.event, profile("computechain"), false, "+4"), DSDN_E_USAGE, "occurs twice");
    refused(declare_on(&genesis.event, profile("mainnet"), false, ""), DSDN_E_USAGE, "allocations[1] of the draft does not fit");
    struct dsdn_ev_genesis_declared later = genesis.event;
    later.genesis_time++;
    refused(declare_on(&later, profile("computechain"), false, ""), DSDN_E_USAGE, "allocations[1] of the draft does not fit");
}

/* ---- profiles ---- */

static const char *const profile_names[] = {"mainnet", "pilot", "computechain", "testnet", "devnet"};

static void profiles_have_the_documented_parameters(void **state)
{
#define ROW(name, ...) {DSDN_PARAMETER_##name, {__VA_ARGS__}}
#define ALL(value)     value, value, value, value, value
    enum { UNSET = -1 };
    static const struct {
        uint32_t parameter;
        int64_t values[5];
    } rows[] = {ROW(supply_cap, ALL(1000 * MILLION)),
                ROW(reward_pool, ALL(500 * MILLION)),
                ROW(subsidy_pool, 100 * MILLION, 0, UNSET, 100 * MILLION, 100 * MILLION),
                ROW(issue_model, 2, 2, 1, 2, 2),
                ROW(reward_years, 20, 20, 0, 20, 20),
                ROW(miner_bps, UNSET, UNSET, 3000, UNSET, UNSET),
                ROW(slash_first_bps, 50, 50, 500, 500, 500),
                ROW(slash_second_bps, 100, 100, 1000, 1000, 1000),
                ROW(slash_third_bps, 500, 500, 10000, 10000, 10000),
                ROW(slash_burn_bps, UNSET, UNSET, 10000, UNSET, UNSET),
                ROW(stake_min_validator, UNSET, UNSET, UNSET, 100000 * TOKEN, 100000 * TOKEN),
                ROW(max_validators, UNSET, UNSET, UNSET, 100, 100),
                ROW(duty_ms, 900000, 900000, 900000, 900000, 20000),
                ROW(uptime_min_bps, ALL(7500)),
                ROW(governance_start, 1, 1, 3, 1, 1),
                ROW(tariff_mode, 1, 0, UNSET, 1, 1),
                ROW(worker_score_min, 70, 70, UNSET, 60, 0),
                ROW(worker_vram_mb_min, 16384, 16384, UNSET, 12288, 0),
                ROW(gate_pilot, UNSET, 1, UNSET, UNSET, UNSET),
                ROW(market_listed, UNSET, 1, UNSET, UNSET, UNSET),
                ROW(challenge_ms, UNSET, 14400000, UNSET, UNSET, UNSET),
                ROW(fee_model, UNSET, UNSET, 1, UNSET, UNSET),
                ROW(batch_interval_ms, UNSET, UNSET, 5000, UNSET, UNSET),
                ROW(batch_bundles, UNSET, UNSET, 500, UNSET, UNSET),
                ROW(batch_gas, UNSET, UNSET, 50000000, UNSET, UNSET),
                ROW(validator_epoch_ms, UNSET, UNSET, UNSET, 3600000, 10000),
                ROW(vote_ms, UNSET, UNSET, UNSET, 86400000, 20000),
                ROW(day_ms, UNSET, UNSET, UNSET, UNSET, 60000),
                ROW(rotation, 1, 1, 1, 1, 0),
                ROW(burn_phase, ALL(UNSET))};
    (void)state;
    for (size_t i = 0; i < COUNT(rows); i++)
        for (size_t k = 0; k < COUNT(profile_names); k++) {
            int64_t value = UNSET;
            (void)profile_setting(profile(profile_names[k]), rows[i].parameter, &value);
            if (value != rows[i].values[k])
                fail_msg("%s has %s=%lld", profile_names[k], dsdn_parameters[rows[i].parameter].name, (long long)value);
        }
}

static void only_profiles_for_testing_have_a_faucet(void **state)
{
    static const enum dsdn_profile chains[] = {DSDN_PROFILE_MAINNET, DSDN_PROFILE_MAINNET, DSDN_PROFILE_MAINNET, DSDN_PROFILE_TESTNET,
                                               DSDN_PROFILE_DEVNET};
    const struct profile *p;
    (void)state;
    for (size_t i = 0; i < COUNT(profile_names); i++) {
        p = profile(profile_names[i]);
        assert_int_equal(p->chain_profile, chains[i]);
        assert_int_equal(p->faucet, chains[i] != DSDN_PROFILE_MAINNET);
        assert_int_equal(p->stake, p->faucet ? MILLION : 55000 * TOKEN);
        assert_int_equal(p->pools[0].units, p->pools[1].name ? 200 * MILLION : 400 * MILLION);
    }
    refused(profile_find("main", &p, &why), DSDN_E_USAGE, "mainnet pilot computechain testnet devnet");
}

static struct dsdn_text new_text(void)
{
    struct dsdn_text t;
    dsdn_text_init(&t, 1 << 16, 0);
    return t;
}

static int summarized(int rc, struct dsdn_text *t)
{
    (void)snprintf(summary, sizeof summary, "%.*s", (int)t->len, t->len ? t->bytes : "");
    dsdn_text_clear(t);
    return rc;
}

static void summary_has(const char *text)
{
    if (!strstr(summary, text)) fail_msg("no %s in %s", text, summary);
}

static void a_profile_is_printed_with_all_that_its_genesis_declares(void **state)
{
    struct dsdn_text t = new_text();
    (void)state;
    accepted(summarized(profile_write("computechain", &t, &why), &t));
    summary_has("{\"name\":\"team\",\"units\":\"20000000000000000\",\"vest_s\":\"126144000\"}");
    summary_has("\"stake\":\"5500000000000\",\"faucet\":false,");
    summary_has("\"miner_bps\":\"3000\"");
    summary_has("\"leave_ms\":\"86400000\"");
    summary_has("\"storage_price\":\"66666666\"");
    assert_null(strstr(summary, "\"burn_phase\""));
    accepted(summarized(profile_write(NULL, &t, &why), &t));
    for (size_t i = 0; i < COUNT(profile_names); i++) summary_has(profile(profile_names[i])->summary);
    refused(profile_write("other", &t, &why), DSDN_E_USAGE, "no such profile");
    dsdn_text_free(&t);
}

/* ---- one entry ---- */

static struct genesis_entry full_entry(void)
{
    struct genesis_entry e = {.draft = {7},
                              .has_stake = true,
                              .has_balance = true,
                              .validator = {.units = 11, .name = "Berlin"},
                              .balance = {.units = 22, .vest_s = 33, .cliff_s = 44, .pool = "team"}};
    const struct dsdn_sign_key key = key_of(ALICE);
    genesis_entry_sign(&e, &key);
    return e;
}

/* Parses the entry after replacing a part of its text. */
static int parse_edited(const struct genesis_entry *e, const char *old, const char *new, struct genesis_entry *parsed)
{
    struct dsdn_text t = new_text();
    char text[2 * ENTRY_FILE_MAX];
    genesis_entry_write(e, &t);
    const char *at = strstr(t.bytes, old);
    assert_non_null(at);
    int len = snprintf(text, sizeof text, "%.*s%s%s", (int)(at - t.bytes), t.bytes, new, at + strlen(old));
    dsdn_text_free(&t);
    return genesis_entry_parse(parsed, text, (size_t)len, &why);
}

static void an_entry_signs_the_documented_message(void **state)
{
    const struct genesis_entry e = full_entry();
    const char pool[16] = "team", name[64] = "Berlin";
    struct genesis_entry parsed;
    struct evp h = evp_tagged("dsdn/genesis-entry/1");
    uint8_t digest[32];
    (void)state;
    evp_put(&h, e.draft, 32);
    evp_put(&h, e.key, 32);
    for (uint64_t number = 11; number <= 44; number += 11) evp_number(&h, number, 8);
    evp_put(&h, pool, sizeof pool);
    evp_put(&h, name, sizeof name);
    evp_end(&h, digest);
    assert_true(dsdn_verify(NULL, e.key, digest, e.signature));
    accepted(parse_edited(&e, ",", " ,\r\n", &parsed));
    assert_true(parsed.has_stake && parsed.has_balance && parsed.validator.units == 11 && parsed.balance.units == 22);
    assert_true(parsed.balance.vest_s == 33 && parsed.balance.cliff_s == 44);
}

static void an_edited_entry_is_refused(void **state)
{
    static const struct {
        const char *old, *new;
        int code;
        const char *reason;
    } edits[] = {{"\"11\"", "\"12\"", DSDN_E_SIGNATURE, "does not verify"},
                 {"\"22\"", "\"rest\"", DSDN_E_SIGNATURE, "does not verify"},
                 {"\"11\"", "11", DSDN_E_MALFORMED, "\"stake\" must be"},
                 {"\"11\"", "\"0\"", DSDN_E_MALFORMED, "\"stake\" must be"},
                 {"\"22\"", "\"18446744073709551615\"", DSDN_E_MALFORMED, "\"balance\" must be"},
                 {"\"22\"", "22", DSDN_E_MALFORMED, "\"balance\" must be"},
                 {"\"team\"", "7", DSDN_E_MALFORMED, "\"pool\" must be"},
                 {"\"33\"", "\"-1\"", DSDN_E_MALFORMED, "\"vest_s\" must be"},
                 {"\"44\"", "null", DSDN_E_MALFORMED, "\"cliff_s\" must be"},
                 {"Berlin", "Ber\\nlin", DSDN_E_MALFORMED, "\"name\" must be"},
                 {"\"name\"", "\"nome\"", DSDN_E_MALFORMED, "\"name\" must be"},
                 {"team", "", DSDN_E_MALFORMED, "\"pool\" must be"},
                 {"team", "team2", DSDN_E_MALFORMED, "\"pool\" must be"},
                 {"team", "abcdefghijklmnop", DSDN_E_SIGNATURE, "does not verify"},
                 {"team", "abcdefghijklmnopq", DSDN_E_MALFORMED, "\"pool\" must be"},
                 {"\"draft\":\"", "\"draft\":\"0", DSDN_E_MALFORMED, "\"draft\" must be"},
                 {"\"key\":\"", "\"key\":\"0", DSDN_E_MALFORMED, "\"key\" must be"},
                 {"\"signature\":\"", "\"signature\":\"0", DSDN_E_MALFORMED, "\"signature\" must be"},
                 {"{", "{\"note\":1,", DSDN_E_MALFORMED, "does not cover"},
                 {"\"stake\":\"11\",", "", DSDN_E_MALFORMED, "does not cover"}};
    struct genesis_entry e = full_entry(), parsed;
    char padding[ENTRY_FILE_MAX] = "";
    (void)state;
    for (size_t i = 0; i < COUNT(edits); i++) refused(parse_edited(&e, edits[i].old, edits[i].new, &parsed), edits[i].code, edits[i].reason);
    memset(padding, ' ', sizeof padding - 1);
    refused(parse_edited(&e, "", padding, &parsed), DSDN_E_TOO_LARGE, "at most 4096 bytes");
    e.has_stake = e.has_balance = false;
    refused(parse_edited(&e, "", "", &parsed), DSDN_E_MALFORMED, "neither a stake nor a balance");
}

/* ---- a ceremony ---- */

static const char *in_dir(const char *name)
{
    static struct path paths[16];
    static size_t next;
    struct path *path = &paths[next++ % COUNT(paths)];
    *path = sub(&dir, name);
    return path->text;
}

static void save_draft(const char *file, const char *name, const char *words)
{
    accepted(draft(name, words));
    accepted(genesis_save(in_dir(file), &genesis, profile(name), &why));
}

/* The person signs an entry for the file "draft", or for o.draft. */
static int sign(uint8_t person, const char *output, struct entry_options o)
{
    const struct dsdn_sign_key key = key_of(person);
    struct dsdn_text t = new_text();
    o.draft = in_dir(o.draft ? o.draft : "draft");
    o.key = in_dir("key");
    o.output = in_dir(output);
    accepted(dsdn_key_file_write(o.key, &key, &why));
    int rc = summarized(entries_sign(&o, &t, &why), &t);
    assert_int_equal(unlink(o.key), 0);
    dsdn_text_free(&t);
    return rc;
}

typedef int command(const char *draft, const char *const *entries, uint32_t cnt, const char *genesis, const struct genesis_options *o,
                    struct dsdn_text *out, struct dsdn_error *error);

/* Each letter is the file of an entry. */
static int run(command *assemble_or_verify, const char *letters)
{
    const char *paths[4];
    struct dsdn_text t = new_text();
    uint32_t cnt = 0;
    for (; letters[cnt]; cnt++) paths[cnt] = in_dir((char[]){letters[cnt], 0});
    int rc = summarized(assemble_or_verify(in_dir("draft"), paths, cnt, in_dir("genesis"), &(struct genesis_options){.no_recovery = true}, &t, &why), &t);
    dsdn_text_free(&t);
    return rc;
}

static void a_draft_names_its_profile(void **state)
{
    struct genesis_draft loaded;
    struct dsdn_genesis started;
    struct evp h = evp_tagged("dsdn/genesis-draft/1");
    uint8_t hash[32];
    (void)state;
    save_draft("draft", "pilot", "1=5");
    accepted(genesis_draft_load(&loaded, in_dir("draft"), &why));
    evp_put(&h, genesis.hash, 32);
    evp_put(&h, "pilot", 5);
    evp_end(&h, hash);
    assert_memory_equal(loaded.hash, hash, 32);
    assert_ptr_equal(loaded.profile, profile("pilot"));
    dsdn_genesis_free(&loaded.genesis);

    assert_int_not_equal(dsdn_genesis_load(&started, &dsdn_io_system, in_dir("draft"), NULL), 0);
    refused(genesis_save(in_dir("draft"), &genesis, NULL, &why), DSDN_E_EXISTS, "never overwritten");
    accepted(genesis_save(in_dir("genesis"), &genesis, NULL, &why));
    refused(genesis_draft_load(&loaded, in_dir("genesis"), &why), DSDN_E_FORMAT, "not a genesis draft");
    const char *long_name = "DSDN genesis draft, profile pilot-pilot-pilot-pilot-pilot-pi\n{}";
    refused(genesis_draft_parse(&loaded, long_name, strlen(long_name), &why), DSDN_E_USAGE, "no such profile");
}

static void a_draft_must_fit_its_profile(void **state)
{
    struct genesis_draft loaded;
    (void)state;
    for (int fault = 0; fault < 3; fault++) {
        struct dsdn_ev_genesis_declared base = base_of(NULL);
        base.params = (struct dsdn_list){NULL, 0, 0};
        if (fault == 0) base.chain_profile = DSDN_PROFILE_TESTNET;
        if (fault == 1) base.feature_level = 0;
        if (fault == 2) base.version_major = 6;
        accepted(declare_on(&base, NULL, false, ""));
        accepted(genesis_save(in_dir("draft"), &genesis, profile("mainnet"), &why));
        int rc = genesis_draft_load(&loaded, in_dir("draft"), &why);
        if (fault == 2)
            refused(rc, DSDN_E_USAGE, "a new network needs protocol 7.0.0");
        else
            refused(rc, DSDN_E_MALFORMED, "does not fit the profile mainnet");
        assert_int_equal(unlink(in_dir("draft")), 0);
    }
}

static void an_entry_is_checked_before_it_is_saved(void **state)
{
    (void)state;
    assert_true(parameters_add(&parameters, "duty_ms=60000"));
    save_draft("draft", "mainnet", "+1,taken");
    refused(sign(ALICE, "a", (struct entry_options){.stake = 0}), DSDN_E_USAGE, "an entry needs");
    refused(sign(ALICE, "a", (struct entry_options){.name = "a\tb"}), DSDN_E_USAGE, "--name must be");
    refused(sign(ALICE, "a", (struct entry_options){.balance = "many"}), DSDN_E_USAGE, "--balance must be");
    refused(sign(ALICE, "a", (struct entry_options){.stake = 50000 * TOKEN - 1}), DSDN_E_USAGE, "below the minimum");
    refused(sign(ALICE, "a", (struct entry_options){.name = "taken"}), DSDN_E_USAGE, "two validators have the name");
    refused(sign(ALICE, "a", (struct entry_options){.balance = "399945001"}), DSDN_E_USAGE, "exceed it by 1");
    assert_int_equal(scratch_count(dir.text), 1);
    accepted(sign(ALICE, "a", (struct entry_options){.balance = "rest"}));
    summary_has("\"profile\":\"mainnet\"");
    summary_has("\"changed_parameters\":{\"duty_ms\":\"60000\"}");
    refused(sign(BOB, "a", (struct entry_options){.name = "b"}), DSDN_E_EXISTS, "remove it first");
}

static void the_genesis_is_a_function_of_the_draft_and_its_entries(void **state)
{
    const struct dsdn_sign_key alice = key_of(ALICE), bob = key_of(BOB);
    (void)state;
    save_draft("other", "mainnet", "1=1");
    save_draft("draft", "mainnet", "");
    accepted(sign(ALICE, "a", (struct entry_options){.name = "alice"}));
    accepted(sign(BOB, "b", (struct entry_options){.balance = "rest,vest=10,cliff=5"}));
    accepted(sign(ALICE, "A", (struct entry_options){.name = "alice", .stake = 60000 * TOKEN}));
    accepted(sign(CAROL, "c", (struct entry_options){.draft = "other", .name = "carol"}));
    refused(run(entries_assemble, "a"), DSDN_E_USAGE, "are left");
    refused(run(entries_assemble, "abA"), DSDN_E_USAGE, "are entries of the same key");
    refused(run(entries_assemble, "abc"), DSDN_E_WRONG_GENESIS, "was signed for the draft");
    accepted(run(entries_assemble, "ab"));
    summary_has("\"entries\":2,\"validators\":1,\"accounts\":1}");
    refused(run(entries_assemble, "ab"), DSDN_E_EXISTS, "never overwritten");

    accepted(run(entries_verify, "ba"));
    refused(run(entries_verify, "Ab"), DSDN_E_WRONG_GENESIS, "\"39994500000000000\" instead of \"units\": \"39994000000000000\"");
    dsdn_genesis_free(&genesis);
    accepted(dsdn_genesis_load(&genesis, &dsdn_io_system, in_dir("genesis"), &why));
    expect_validator(0, alice.public_key[31], 55000 * TOKEN, "alice");
    expect_balance(0, bob.public_key[31], 400 * MILLION - 55000 * TOKEN, 1, 10, 5);
}

static void an_edited_allocation_of_a_draft_is_refused(void **state)
{
    enum { ASSET = 32, UNITS = 33, VEST_START = 41, POOL = 65 };
    static const struct {
        uint8_t at, value, len;
    } edits[] = {{ASSET, 1, 1}, {UNITS, 0xff, 8}, {VEST_START, 1, 1}, {POOL, 0, 1}, {POOL, 4, 1}};
    const struct profile *p = profile("computechain");
    uint8_t bytes[66];
    (void)state;
    refused(draft("computechain", "1=1,pool=other"), DSDN_E_USAGE, "has no pool \"other\"");
    accepted(draft("computechain", "1=1 +2"));
    refused(declare_on(&genesis.event, NULL, false, ""), DSDN_E_USAGE,
            "allocations[0] of the draft does not fit");
    struct dsdn_ev_genesis_declared base = genesis.event;
    base.allocations.items = bytes;
    for (size_t i = 0; i < COUNT(edits); i++) {
        memcpy(bytes, genesis.event.allocations.items, sizeof bytes);
        memset(bytes + edits[i].at, edits[i].value, edits[i].len);
        refused(declare_on(&base, p, false, ""), DSDN_E_USAGE, "allocations[0] of the draft does not fit");
    }
    base = genesis.event;
    base.validators.items = memcpy(bytes, base.validators.items, base.validators.len);
    bytes[ASSET] = 1;
    refused(declare_on(&base, p, false, ""), DSDN_E_USAGE, "validators[0] is invalid");
}

static void a_supply_cap_of_zero_is_no_limit(void **state)
{
    (void)state;
    assert_true(parameters_add(&parameters, "supply_cap=0"));
    accepted(declare("mainnet", "1=rest"));
}

static void an_entry_has_the_stake_of_the_profile_by_default(void **state)
{
    const struct profile *p = profile("devnet");
    (void)state;
    struct dsdn_ev_genesis_declared base = base_of(NULL);
    memset(&parameters, 0, sizeof parameters);
    assert_true(parameters_add(&parameters, "max_validators=101"));
    base.chain_profile = DSDN_PROFILE_DEVNET;
    base.params = parameters_list(&parameters, p, DSDN_PROTOCOL_NEWEST, true);
    accepted(declare_on(&base, p, false, ""));
    accepted(genesis_save(in_dir("draft"), &genesis, p, &why));
    accepted(sign(ALICE, "a", (struct entry_options){.name = "alice", .balance = "rest"}));
    summary_has("\"changed_parameters\":{\"max_validators\":\"101\"}");
    accepted(run(entries_assemble, "a"));
    dsdn_genesis_free(&genesis);
    accepted(dsdn_genesis_load(&genesis, &dsdn_io_system, in_dir("genesis"), &why));
    expect_validator(0, key_of(ALICE).public_key[31], MILLION, "alice");
}

static char warnings[2048];

static void note_warning(void *self, bool is_warning, const char *text)
{
    (void)self;
    assert_true(is_warning);
    snprintf(warnings + strlen(warnings), sizeof warnings - strlen(warnings), "%s\n", text);
}

static bool warns(const struct dsdn_ev_genesis_declared *g, const char *text)
{
    *warnings = 0;
    resilience_warn(g, &(struct genesis_options){.notice = note_warning});
    return strstr(warnings, text) != NULL;
}

static void complete_mainnet(const char *words, bool no_recovery)
{
    accepted(declare("mainnet", words));
    accepted(resilience_complete(&genesis, no_recovery, &why));
}

static void validators_become_the_quorum_set_and_the_founders(void **state)
{
    const struct dsdn_ev_genesis_declared *g = &genesis.event;
    (void)state;
    for (int no_recovery = 0; no_recovery < 2; no_recovery++) {
        complete_mainnet(no_recovery ? "1=rest +2 +3 +4 +5" : "1=rest +2 +3 +4", no_recovery);
        assert_true(!g->quorum_members.count && g->founder_m == 1 && dsdn_equal32(g->founder_keys.items, g->coordinator));
        assert_true(warns(g, "ends for good, with all balances") && warns(g, "at least four validators"));
        refused(resilience_check(g, profile("mainnet"), &why), DSDN_E_USAGE, "--no-recovery");
        refused(resilience_check(g, profile("mainnet"), &why), DSDN_E_USAGE, "at least four validators");
        accepted(resilience_check(g, profile("testnet"), &why));
        accepted(resilience_check(g, profile("pilot"), &why));
    }
    complete_mainnet("1=rest +2 +3 +4 +5", false);
    assert_true(g->quorum_members.count == 4 && g->founder_keys.count == 4 && g->founder_m == 3);
    assert_false(warns(g, "lost"));
    accepted(resilience_check(g, profile("mainnet"), &why));
    complete_mainnet("1=rest +2=50000 +3 +4 +5 +6 +7 +8 +9", false);
    assert_true(g->quorum_members.count == 8 && g->founder_keys.count == 7 && g->founder_keys.items[0] == 0x33);
    accepted(resilience_check(g, profile("mainnet"), &why));

    struct dsdn_ev_genesis_declared named = *g;
    named.founder_keys.count = 3;
    assert_false(warns(&named, "lost"));
    named.founder_keys.count = 2;
    assert_true(warns(&named, "fewer than three founders"));
    refused(resilience_check(&named, profile("mainnet"), &why), DSDN_E_USAGE, "three founders");
    named.quorum_threshold_pct = 100;
    assert_true(warns(&named, "every member of the quorum set must sign"));
    refused(resilience_check(&named, profile("mainnet"), &why), DSDN_E_USAGE, "--quorum-threshold");
    accepted(resilience_check(&named, NULL, &why));
}

/* Makes `genesis` as `init` does, with at most one --parameter, and returns its max_validators. */
static int64_t guard(const char *name, const char *words, const char *parameter)
{
    struct parameters chosen = {.token_nano_usd = 0};
    struct dsdn_ev_genesis_declared base = base_of(profile(name));
    assert_true(!parameter || parameters_add(&chosen, parameter));
    base.params = parameters_list(&chosen, profile(name), DSDN_PROTOCOL_NEWEST, false);
    accepted(declare_on(&base, profile(name), true, words));
    accepted(resilience_complete(&genesis, false, &why));
    accepted(resilience_guard(&genesis, profile(name), chosen.chosen[DSDN_PARAMETER_stake_min_validator], &why));
    return dsdn_genesis_parameter(&genesis.event, DSDN_PARAMETER_max_validators);
}

#define DECLARES(name, value) assert_int_equal(dsdn_genesis_parameter(&genesis.event, DSDN_PARAMETER_##name), value)

static void a_public_genesis_keeps_small_stakes_out(void **state)
{
    const uint64_t token = 100000000;
    (void)state;
    assert_int_equal(guard("mainnet", "1=rest +2 +3 +4 +5 +6", NULL), 5);
    expect_validator(0, 0x22, 55000 * token, "");
    DECLARES(stake_min_validator, 50000 * token);
    DECLARES(batch_gas, 50000000);
    DECLARES(bench_every_ms, 2419200000);
    DECLARES(ceremony_ms, 300000);
    DECLARES(jail_ms, 3600000);
    assert_int_equal(guard("mainnet", "1=rest +2 +3 +4 +5", "max_validators=100"), 100);
    assert_int_equal(guard("testnet", "1=rest +2", NULL), 4);

    assert_int_equal(guard("mainnet", "1=rest +2 +3 +4 +5 +6 +7", NULL), 6);
    expect_validator(5, 0x77, 10000000 * token, "");
    expect_balance(0, 0x11, 340000000 * token, 1, 0, 0);
    guard("mainnet", "1=rest 8=399669988 +2 +3 +4 +5 +6 +7", NULL);
    expect_validator(5, 0x77, 55001 * token, "");
    guard("mainnet", "1=rest +2=60000 +3 +4 +5 +6 +7", NULL);
    expect_validator(5, 0x77, 55000 * token, "");

    assert_int_equal(guard(NULL, "1=1000000", NULL), 4);
    DECLARES(stake_min_validator, INT64_MAX);
    DECLARES(row_fee, token / 100);
    DECLARES(row_deposit, token / 100);
    guard(NULL, "1=1000000", "stake_min_validator=5000000000000");
    DECLARES(stake_min_validator, 50000 * token);
    guard(NULL, "1=1000000", "governance_start=3"); /* nobody could lower it */
    DECLARES(stake_min_validator, 50000 * token);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)
    const struct CMUnitTest tests[] = {TEST(a_balance_has_tokens_and_terms),
                                       TEST(a_name_is_short_and_printable),
                                       TEST(a_public_genesis_keeps_small_stakes_out),
                                       TEST(validators_become_the_quorum_set_and_the_founders),
                                       TEST(options_begin_with_a_key),
                                       TEST(a_genesis_has_limited_room),
                                       TEST(without_a_profile_balances_keep_their_order),
                                       TEST(every_pool_is_used_up_exactly),
                                       TEST(pools_impose_vesting_and_stakes_come_from_the_first),
                                       TEST(validators_are_distinct_and_have_enough_stake),
                                       TEST(a_member_of_the_quorum_can_be_given_a_stake),
                                       TEST(the_supply_stays_within_its_cap),
                                       TEST(a_draft_keeps_its_allocations),
                                       TEST(profiles_have_the_documented_parameters),
                                       TEST(only_profiles_for_testing_have_a_faucet),
                                       TEST(a_profile_is_printed_with_all_that_its_genesis_declares),
                                       TEST(an_entry_signs_the_documented_message),
                                       TEST(an_edited_entry_is_refused),
                                       TEST(a_draft_names_its_profile),
                                       TEST(a_draft_must_fit_its_profile),
                                       TEST(an_entry_is_checked_before_it_is_saved),
                                       TEST(the_genesis_is_a_function_of_the_draft_and_its_entries),
                                       TEST(an_edited_allocation_of_a_draft_is_refused),
                                       TEST(a_supply_cap_of_zero_is_no_limit),
                                       TEST(an_entry_has_the_stake_of_the_profile_by_default)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
