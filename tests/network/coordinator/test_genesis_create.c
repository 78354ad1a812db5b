/* link: --wrap=dsdn_primary_open --wrap=dsdn_da_head --wrap=dsdn_da_seek --wrap=dsdn_da_close
   --wrap=dsdn_da_next --wrap=clock_ticks --wrap=clock_time --wrap=accounts_declare */
/* What `dsdn-coordinator init` does with its key, and says about its node, which is a mock. */
#include "tests/services/stubs.h"

#include "adapters/primary.h"
#include "log/key_file.h"
#include "roles/protocol.h"
#include "products/network/coordinator/genesis.h"
#include "products/network/coordinator/roster.h"

static struct dsdn_da da = {.name = "the node"};
static struct genesis_options options;
static struct dsdn_error error;
static unsigned failures; /* before the node answers */
static int failure;
static struct dsdn_primary_options primary;

STUB(int, dsdn_primary_open,
     (const struct dsdn_primary_options *given_options, struct dsdn_da **given_da, ERROR),
     primary = *given_options, *given_da = &da, DSDN_OK)
STUB(struct dsdn_da_head, dsdn_da_head, (const struct dsdn_da *d),
     (struct dsdn_da_head){.height = failures ? 0 : 7})
STUB(int, dsdn_da_seek, (struct dsdn_da * d, uint64_t height, const struct dsdn_origin *trusted, ERROR),
     DSDN_OK)

INSTEAD(void, dsdn_da_close, (struct dsdn_da * d)) {}

INSTEAD(int, dsdn_da_next,
        (struct dsdn_da * d, uint32_t ms, struct dsdn_da_height *height, enum dsdn_da_answer *answer, ERROR))
{
    *height = (struct dsdn_da_height){.height = 7, .time_ms = 1000, .hash = {1}};
    *answer = failure == DSDN_E_AGAIN ? DSDN_DA_UNAVAILABLE : DSDN_DA_FUTURE;
    if (!failures) return DSDN_OK;
    failures--;
    return dsdn_fail(why, failure, "refused");
}

static void on_notice(void *self, bool important, const char *text)
{
    called("%s%s", important ? "!" : "", text);
}

static int begin(void **unused)
{
    static const uint8_t ns[DSDN_NAMESPACE_LEN] = {[20] = 1};
    reset_stubs();
    da.token_readable = da.token_exposed = false;
    options = (struct genesis_options){.network = "test",
                                       .protocol = DSDN_PROTOCOL_NEWEST,
                                       .chain_id = GENESIS_DEVNET_CHAIN,
                                       .ns = ns,
                                       .token_file = "token",
                                       .notice = on_notice};
    return dsdn_sign_self_test(NULL);
}

/* Success leaves a genesis and the new key that it names.  Failure leaves nothing. */
static int create(void)
{
    static struct path dir, output, key_file;
    struct genesis_created created;
    struct dsdn_genesis genesis;
    struct dsdn_sign_key key;
    dir = scratch_make(), output = sub(&dir, "genesis"), key_file = sub(&dir, "key");
    options.output = output.text, options.key = key_file.text;
    int rc = genesis_create(&options, &created, &error);
    assert_int_equal(scratch_count(dir.text), rc ? 0 : 2);
    if (!rc) {
        assert_int_equal(dsdn_key_file_load(key_file.text, &key, NULL), 0);
        assert_int_equal(dsdn_genesis_load(&genesis, &dsdn_io_system, output.text, NULL), 0);
        assert_memory_equal(genesis.event.coordinator, key.public_key, 32);
        assert_true(created.da_start == 7 && dsdn_equal32(created.hash, genesis.hash));
        dsdn_genesis_free(&genesis);
    }
    scratch_remove(&dir);
    return rc;
}

static void only_a_temporary_failure_is_waited_for(void **unused)
{
    failures = 1, failure = DSDN_E_IO;
    assert_int_equal(create(), DSDN_E_IO);
    assert_string_equal(error.message, "refused");
    failures = 3, failure = DSDN_E_AGAIN;
    assert_int_equal(create(), DSDN_OK);
    assert_calls("waiting for a node: refused");
}

static void an_unsafe_token_is_reported(void **unused)
{
    da.token_readable = true;
    assert_int_equal(create(), DSDN_OK);
    assert_calls("other users can read the token in token; run chmod 600 on it");
    da.token_readable = false, da.token_exposed = true;
    assert_int_equal(create(), DSDN_OK);
    assert_has(calls, "!warning: ");
}

static void a_new_network_has_no_outdated_protocol(void **unused)
{
    for (uint16_t major = 1; major < 7; major++) {
        options.protocol = DSDN_PROTOCOL(major, 0, 0);
        assert_int_equal(create(), DSDN_E_USAGE);
        assert_has(error.message, "a new network needs protocol 7.0.0 or later");
    }
}

static void a_stake_needs_tokens(void **unused)
{
    options.accounts.validator_cnt = 1;
    assert_int_equal(create(), DSDN_E_USAGE);
    assert_has(error.message, "--staked needs --feature-level");
}

static struct dsdn_ev_genesis_declared declared; /* its pointers are invalid */
static bool equips_members;

static void note_keys(const char *name, struct dsdn_list list)
{
    called("%s", name);
    for (size_t at = 0; at < list.len; at += list.len / list.count) called("%d", list.items[at]);
}

/* With a threshold, the keys are not real ones, so the genesis is only recorded. */
INSTEAD(int, accounts_declare,
        (const struct accounts *added, const struct profile *profile, bool complete,
         const struct dsdn_ev_genesis_declared *g, struct dsdn_genesis *genesis, ERROR))
{
    declared = *g;
    equips_members = added->equips_members;
    if (!options.quorum_threshold) return __real_accounts_declare(added, profile, complete, g, genesis, why);
    note_keys("founders", g->founder_keys);
    note_keys("quorum", g->quorum_members);
    note_keys("emergency", g->emergency_members);
    note_keys("validators", g->validators);
    called("stake %d", g->validators.items[33]);
    if (g->committee.count)
        called("group %d transcript %d seat %d %d %d %d", *g->group_public, *g->tss_transcript,
               g->committee.items[0], g->committee.items[32], g->committee.items[64], g->committee.items[96]);
    return DSDN_E_INTERRUPTED;
}

static void the_chain_decides_the_profile_and_the_founders(void **unused)
{
    static const struct {
        const char *chain;
        uint8_t profile, founders;
    } cases[] = {{"devnet-1", DSDN_PROFILE_DEVNET, 0},
                 {"celestia", DSDN_PROFILE_MAINNET, 1},
                 {"mocha-4", DSDN_PROFILE_TESTNET, 1},
                 {"arabica-11", DSDN_PROFILE_TESTNET, 1}};
    options.da = "url", options.timeout_ms = 5;
    for (size_t i = 0; i < COUNT(cases); i++) {
        options.chain_id = cases[i].chain;
        assert_int_equal(create(), DSDN_OK);
        assert_true(declared.chain_profile == cases[i].profile && declared.founder_m == cases[i].founders);
    }
    assert_true(declared.genesis_time == 1000 && declared.da_start == 7);
    assert_true(primary.url == options.da && primary.token_file == options.token_file &&
                primary.timeout_ms == 5);
    assert_true(primary.chain_id == options.chain_id && primary.without_retries && primary.ns[20] == 1);
}

static bool add_member(struct roster *r, int key, const char *address)
{
    char text[128];
    (void)snprintf(text, sizeof text, "%02x%062d@%s", key, 0, address);
    return roster_add(r, text);
}

static void keys_are_sorted_and_a_majority_of_founders_decides(void **unused)
{
    static const char *const bad[] = {"a", ":1", "a:", "a:0", "a:65536", "a:1x"};
    static struct roster r, loaded;
    static struct path dir, file, key;
    struct genesis_created created;
    dir = scratch_make(), file = sub(&dir, "committee"), key = sub(&dir, "key");
    options.key = key.text, options.quorum_threshold = 70, options.stake = 50, options.chain_id = "mocha-4";
    options.founders = (struct genesis_keys){{{4}, {2}, {3}, {1}}, 4};
    options.validators = (struct genesis_keys){{{6}, {5}}, 2};
    options.emergency = (struct genesis_keys){{{7}}, 1};
    assert_int_equal(genesis_create(&options, &created, NULL), DSDN_E_INTERRUPTED);
    assert_calls("founders 1 2 3 4 quorum 5 6 emergency 7 validators 5 6 stake 0");
    assert_true(declared.founder_m == 3 && declared.quorum_threshold_pct == 70);

    for (size_t i = 0; i < COUNT(bad); i++) assert_false(add_member(&r, 1, bad[i]));
    assert_true(add_member(&r, 13, "c:65535") && add_member(&r, 11, "a:1") && add_member(&r, 12, "b:2"));
    r.members.threshold = 2, r.members.group_key[0] = 21, r.transcript[0] = 22,
    r.members.list[0].share[0] = 23;
    assert_false(roster_write(file.text, &r, NULL) || roster_read(file.text, &loaded, NULL));
    assert_int_equal(roster_write(file.text, &r, NULL), DSDN_E_EXISTS);
    for (int i = 0; i < 3; i++) called("%d %s", loaded.members.list[i].id, loaded.addresses[i]);
    assert_calls("1 a:1 2 b:2 3 c:65535");
    options.committee = file.text, options.founders.cnt = options.validators.cnt = 0;
    assert_int_equal(genesis_create(&options, &created, NULL), DSDN_E_INTERRUPTED);
    assert_calls("founders 11 12 13 quorum emergency 7 validators 11 12 13 stake 50 group 21 transcript 22 "
                 "seat 11 11 23 1");
    assert_true(declared.founder_m == 2 && declared.committee_threshold == 2 &&
                !declared.quorum_threshold_pct);
    scratch_remove(&dir);
}

static void a_staked_member_counts_once_towards_the_four_that_recovery_needs(void **unused)
{
    static struct roster r;
    static struct path dir, file;
    static struct genesis_validator staked;
    struct genesis_created created;
    dir = scratch_make(), file = sub(&dir, "committee");
    assert_true(add_member(&r, 11, "a:1") && add_member(&r, 12, "b:2") && add_member(&r, 13, "c:3"));
    r.members.threshold = 2;
    memset(staked.key, 0x66, 32), staked.key[0] = 0x58; /* a stake needs a valid key: the base point of Ed25519 */
    memcpy(r.members.list[2].key, staked.key, 32);
    assert_int_equal(roster_write(file.text, &r, NULL), DSDN_OK);
    options.committee = file.text, options.quorum_threshold = 70, options.profile = "testnet";
    options.level = 2, options.stake = 50;
    options.accounts.validator_cnt = 1;
    options.accounts.validators = &staked;
    assert_int_equal(genesis_create(&options, &created, NULL), DSDN_E_INTERRUPTED);
    assert_false(equips_members);
    staked.key[31] ^= 0x80; /* its negative is not a member */
    assert_int_equal(genesis_create(&options, &created, NULL), DSDN_E_INTERRUPTED);
    assert_true(equips_members);
    scratch_remove(&dir);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(only_a_temporary_failure_is_waited_for, begin),
        cmocka_unit_test_setup(an_unsafe_token_is_reported, begin),
        cmocka_unit_test_setup(a_new_network_has_no_outdated_protocol, begin),
        cmocka_unit_test_setup(a_stake_needs_tokens, begin),
        cmocka_unit_test_setup(the_chain_decides_the_profile_and_the_founders, begin),
        cmocka_unit_test_setup(keys_are_sorted_and_a_majority_of_founders_decides, begin),
        cmocka_unit_test_setup(a_staked_member_counts_once_towards_the_four_that_recovery_needs, begin),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
