/* The command line of dsdn-miner (docs/man/dsdn-miner.1).  No request is sent. */
#include "tests/support/command_lines.h"

#include "net/clock.h"
#include "products/phantom/node/miner.h"
#include "products/phantom/wallet/address.h"

#define KEY "79be667ef9dcbbac55a06295ce870b07029bfcdb2dce28d959f2815b16f81798"

/* MINTS has a letter for each call: m is a mint, u an unreachable node.  Then the node responds wrongly. */
INSTEAD(int, phantom_miner_mint, (struct phantom_miner * m, struct phantom_mined *mined, ERROR))
{
    static unsigned calls;
    char result = or_dash(getenv("MINTS"))[calls++];
    TRACE("%s kind=%u lock=%02x threads=%u", m->client->url, m->kind, m->lock[31], m->threads);
    if (result != 'm') return dsdn_fail(why, result == 'u' ? DSDN_E_AGAIN : DSDN_E_FORMAT, "call %u", calls);
    *mined = (struct phantom_mined){.id = {0xab}, .number = ++m->hashes, .value = 1200000034, .index = 56};
    return DSDN_OK;
}

INSTEAD(void, clock_sleep, (uint32_t ms))
{
    TRACE("slept %u", ms);
}

static const char *address_of(const char *word)
{
    static char text[PHANTOM_ADDRESS_CAP];
    struct phantom_address a = {.silent = !strcmp(word, "@silent"),
                                .shard = !strcmp(word, "@shard"),
                                .kind = !strcmp(word, "@predicate")};
    if (*word != '@') return word;
    assert_true(dsdn_hex_decode(KEY, 32, a.lock) && dsdn_hex_decode("02" KEY, 33, a.scan_key));
    memcpy(a.spend_key, a.scan_key, 33);
    phantom_address_format(&a, text);
    return text;
}

static const struct command_line lines[] = {
    {"MINTS=m -c 1 --lock " KEY, 0,
     "http://127.0.0.1:45840 kind=0 lock=98 threads=1|mint 1: 12.00000034 PC at anchor 56, output ab0{62}:0"},
    {"MINTS=mm DSDN_PHANTOM_NODE=http://node.invalid -a @predicate -j 16", 4,
     "http://node.invalid kind=1 lock=98 threads=16|mint 2|!slept"},
    {"MINTS=muumum -a @key -c 3", 0, "call 2; trying again|!call 3|call 5|slept 2000|mint 3"},
    {"MINTS=u -a @key", 2, "!trying again"},
    {"-c 1", 1, "either --address or --lock"},
    {"-a @key --lock " KEY, 1, "either --address or --lock"},
    {"--lock f{64}", 1, "!threads"},
    {"-a @silent", 1, "silent address cannot"},
    {"-a @shard", 1, "is in shard 1"},
    {"-a @key -j 17", 1, "--threads"},
};

static void command_lines_have_their_effect(void **unused)
{
    (void)unused;
    RUN_LINES(lines, NULL);
}

int __wrap_main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(command_lines_have_their_effect)};
    program.expand = address_of;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
