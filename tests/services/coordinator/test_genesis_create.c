/* link: --wrap=dsdn_primary_open --wrap=dsdn_da_head --wrap=dsdn_da_seek --wrap=dsdn_da_close
   --wrap=dsdn_da_next --wrap=clock_ticks --wrap=clock_time */
/* What `dsdn-coordinator init` does with its key, and says about its node, which is a mock. */
#include "tests/services/stubs.h"

#include "adapters/primary.h"
#include "log/key_file.h"
#include "services/coordinator/genesis.h"

static struct dsdn_da da = {.name = "the node"};
static struct genesis_options options;
static struct dsdn_error error;
static unsigned failures; /* before the node answers */
static int failure;

STUB(int, dsdn_primary_open, (const struct dsdn_primary_options *o, struct dsdn_da **out, ERROR), *out = &da,
     DSDN_OK)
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
                                       .protocol = DSDN_PROTOCOL(2, 0, 0),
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

static void a_stake_needs_tokens(void **unused)
{
    options.accounts.validator_cnt = 1;
    assert_int_equal(create(), DSDN_E_USAGE);
    assert_has(error.message, "--staked needs --feature-level");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(only_a_temporary_failure_is_waited_for, begin),
        cmocka_unit_test_setup(an_unsafe_token_is_reported, begin),
        cmocka_unit_test_setup(a_stake_needs_tokens, begin),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
