/* link: --wrap=clock_ticks --wrap=clock_time */
/* Which declarations lead from a genesis without a quorum to its first set (sinks/audit/quorum_set.h).  BOB
 * is the only founder. */
#include "tests/support/chain_util.h"

#include "sinks/audit/quorum_set.h"
#include "tests/services/stubs.h"

static struct chain chain;
static struct dsdn_genesis genesis;

static int set_up(void **unused)
{
    chain_open(&chain, NULL);
    genesis = chain.log.genesis;
    genesis.event.founder_keys = (struct dsdn_list){key_bytes(&chain, BOB), 1, 32};
    return 0;
}

static int tear_down(void **unused)
{
    chain_close(&chain);
    return 0;
}

static void founders_declare_the_first_set(void **unused)
{
    enum { POOL = DSDN_BUNDLE_POOL, DECLARED = 0x0407 };
    static const struct {
        uint16_t author, needed, kind, type, members, cut;
    } cases[] = {{BOB, 1, POOL, DECLARED, 255, 0},   {ALICE, 1, POOL, DECLARED, 1, 0},
                 {BOB, 2, POOL, DECLARED, 1, 0},     {BOB, 1, DSDN_BUNDLE_AUTHORITY, DECLARED, 1, 0},
                 {BOB, 1, POOL, DECLARED - 1, 1, 0}, {BOB, 1, POOL, DECLARED + 1, 1, 0},
                 {BOB, 1, POOL, DECLARED, 0, 0},     {BOB, 1, POOL, DECLARED, 1, 1}};
    static uint8_t members[256 * 32], payload[sizeof members];
    static struct quorum_set set;
    for (size_t i = 0; i < 256; i++) members[32 * i] = (uint8_t)i;
    for (size_t i = 0; i < COUNT(cases); i++) {
        const struct dsdn_ev_quorum_validator_set_declared e = {
            .set_id = 1, .members = {members, cases[i].members, 32u * cases[i].members}, .threshold_pct = 80};
        struct dsdn_batch_builder *b = chain.log.builder;
        struct dsdn_bundle bundle;
        struct dsdn_view batch;
        uint32_t len;
        dsdn_batch_builder_reset(b);
        assert_false(dsdn_event_encode(&dsdn_event_table.events[dsdn_EVENT_quorum_validator_set_declared], 1,
                                       &e, payload, sizeof payload, &len, NULL));
        assert_false(
            dsdn_batch_builder_begin(b, DSDN_BUNDLE_POOL, key_bytes(&chain, cases[i].author), 1, 0, NULL));
        assert_false(dsdn_batch_builder_event(b, cases[i].type, 1, payload, len - cases[i].cut, NULL));
        assert_false(dsdn_batch_builder_end(b, genesis.hash, &chain.keys[cases[i].author], NULL));
        assert_false(dsdn_batch_builder_finish(b, &(struct dsdn_header){.sequence = 0}, NULL, &batch, NULL));
        const uint8_t *at = batch.bytes + DSDN_BATCH_FIXED_LEN;
        assert_false(dsdn_bundle_next(batch.bytes, &at, batch.bytes + batch.len, &bundle, NULL));
        bundle.kind = (uint8_t)cases[i].kind, genesis.event.founder_m = (uint8_t)cases[i].needed;
        assert_true(quorum_set_first(&set, &genesis));
        assert_int_equal(quorum_set_next(&set, &genesis, &bundle), i == 0);
        assert_true(i ? !set.cnt
                      : set.id == 1 && set.cnt == 255 && set.percent == 80 && set.members[254][0] == 254);
    }
    for (uint32_t cnt = 255; cnt <= 256; cnt++) {
        genesis.event.quorum_members = (struct dsdn_list){members, cnt, 32 * cnt};
        assert_int_equal(quorum_set_first(&set, &genesis), cnt == 255);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(founders_declare_the_first_set),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
