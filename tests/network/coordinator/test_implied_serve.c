/* When `dsdn-coordinator` without arguments may start. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include "log/private_dir.h"
#include "products/network/coordinator/implied.h"
#include "tests/support/scratch.h"

#include <unistd.h>

#define GENESIS DSDN_SOURCE_DIR "/tests/released/genesis.json"

static struct dsdn_error error;

static int check(const struct coordinator_options *o, const char *chain)
{
    return implied_serve_check(o, &(struct genesis_options){.chain_id = chain}, &error);
}

static void a_known_network_gets_no_twin(void **unused)
{
    static const uint8_t placeholder[DSDN_NAMESPACE_LEN], other[DSDN_NAMESPACE_LEN] = {[20] = 0xfe};
    struct path dir = scratch_make();
    struct dsdn_genesis genesis;
    char chain[65] = "";
    (void)unused;
    assert_false(chdir(dir.text) || setenv("HOME", dir.text, 1) ||
                 dsdn_private_dirs_make(".dsdn/coordinator", &error));
    assert_false(dsdn_genesis_load(&genesis, &dsdn_io_system, GENESIS, &error));
    memcpy(chain, genesis.event.da_chain_id.bytes, genesis.event.da_chain_id.len);
    const struct coordinator_options same = {.ns = genesis.event.da_namespace};
    assert_int_equal(check(&same, chain), DSDN_OK);

    assert_false(symlink(GENESIS, "genesis.json"));
    assert_int_equal(check(&same, chain), DSDN_E_USAGE);
    assert_non_null(strstr(error.message, "`dsdn-coordinator serve` creates another"));
    assert_int_equal(check(&(struct coordinator_options){.ns = placeholder}, chain), DSDN_E_USAGE);
    assert_int_equal(check(&(struct coordinator_options){.ns = other}, chain), DSDN_OK);
    assert_int_equal(check(&same, "another-chain"), DSDN_OK);

    assert_false(rename("genesis.json", ".dsdn/coordinator/genesis.json"));
    assert_int_equal(check(&same, chain), DSDN_OK);
    assert_int_equal(check(&(struct coordinator_options){.host.data = "new", .ns = same.ns}, chain),
                     DSDN_E_USAGE);
    dsdn_genesis_free(&genesis);
    scratch_remove(&dir);
}

static void a_named_network_needs_a_data_directory(void **unused)
{
    struct coordinator_options named[] = {{.host.genesis = GENESIS}, {.host.peering.join = "ticket"}};
    (void)unused;
    assert_false(setenv("HOME", "/dev/null", 1));
    for (size_t i = 0; i < sizeof named / sizeof *named; i++) {
        assert_int_equal(check(&named[i], "celestia"), DSDN_E_USAGE);
        named[i].host.data = "new";
        assert_int_equal(check(&named[i], "celestia"), DSDN_OK);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_named_network_needs_a_data_directory),
                                       cmocka_unit_test(a_known_network_gets_no_twin)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
