/* link: --wrap=dsdn_gate_slashing_status --wrap=dsdn_dispute_losses */
/* What programs ask by name about stake and standing (views/network/chain_calls.h), as gateway and
 * coordinator answer it. */
#include "tests/support/chain_util.h"

#include "views/network/chain_calls.h"
#include "roles/disputes/queries.h"
#include "roles/registry/queries.h"
#include "statemachine/clock.h"
#include "tests/support/fail_call.h"

static struct chain chain;

/* The answer to one call, as a whole object. */
static const char *answer(const char *call, const uint8_t address[32])
{
    static char out[1024];
    struct dsdn_text t;
    dsdn_text_init(&t, sizeof out, 0);
    dsdn_text_open(&t, '{');
    assert_true(chain_call(&t, call, chain_state(&chain), address, chain.time_ms));
    dsdn_text_close(&t, '}');
    snprintf(out, sizeof out, "%.*s", (int)t.len, t.bytes);
    dsdn_text_free(&t);
    return out;
}

static void says(const uint8_t address[32], const char *stake, const char *role, const char *class,
                 const char *standing)
{
    assert_string_equal(answer("get_stake", address), stake);
    assert_string_equal(answer("get_node_role", address), role);
    assert_string_equal(answer("get_node_class", address), class);
    assert_string_equal(answer("check_slashing_status", address), standing);
    assert_string_equal(answer("get_slashing_status", address), standing); /* as it was called before */
}

#define NOTHING                                                                                              \
    "\"banned\":false,\"cooling\":false,\"banned_until_ms\":\"0\",\"cooldown_until_ms\":\"0\",\"faults\":0," \
    "\"convictions\":0,\"slashed\":\"0\"}"

static void each_kind_of_address(void **unused)
{
    (void)unused;
    uint8_t small[32], large[32], validator[32], stranger[32];
    struct dsdn_text t;
    chain_open(&chain, &(struct chain_options){.parameters = {{"liveness_timeout_ms", 60000}}});
    made_key(1, small), made_key(2, large), made_key(3, validator), made_key(4, stranger);
    chain_node(&chain, small, DSDN_NODE_ROLE_STORAGE, 0, DSDN_NODE_ACTIVE);
    chain_node(&chain, large, DSDN_NODE_ROLE_STORAGE, 1, DSDN_NODE_PENDING);
    chain_node(&chain, validator, DSDN_NODE_ROLE_VALIDATOR, DSDN_NO_CLASS, DSDN_NODE_PENDING);
    gives(OK, chain_deposit(&chain, ALICE, small, 1, 600 * TOKEN));
    gives(OK, chain_deposit(&chain, BOB, small, 1, 7 * TOKEN)); /* a stranger's counts for nothing */

    says(stranger, "{\"stake\":\"0\"}", "{\"role\":0}", "{\"class\":null}", "{\"known\":false," NOTHING);
    says(small, "{\"stake\":\"60000000000\"}", "{\"role\":1}", "{\"class\":0}", "{\"known\":true," NOTHING);
    says(large, "{\"stake\":\"0\"}", "{\"role\":1}", "{\"class\":1}", "{\"known\":true," NOTHING);
    says(validator, "{\"stake\":\"0\"}", "{\"role\":2}", "{\"class\":null}", "{\"known\":true," NOTHING);

    chain.time_ms += 1000000; /* silent for too long */
    gives(OK, chain_slash(&chain, BOB, small, 1, NULL, 0));
    assert_string_equal(answer("get_stake", small), "{\"stake\":\"59700000000\"}");
    const char *standing = answer("check_slashing_status", small);
    assert_non_null(strstr(standing, "\"cooling\":true"));
    assert_non_null(strstr(standing, "\"faults\":1"));

    chain_node(&chain, stranger, DSDN_NODE_ROLE_STORAGE, 0, DSDN_NODE_BANNED);
    assert_non_null(strstr(answer("check_slashing_status", stranger), "\"banned\":true,\"cooling\":false"));

    dsdn_text_init(&t, 100, 0);
    assert_false(chain_call(&t, "get_everything", chain_state(&chain), small, chain.time_ms));
    assert_int_equal(t.len, 0);
    dsdn_text_free(&t);
    chain_close(&chain);
}

static void a_validator_that_is_no_node(void **unused)
{
    (void)unused;
    uint8_t validator[32];
    char expected[200];
    chain_open(&chain, &(struct chain_options){.version = 4});
    made_key(3, validator);
    chain_set(&chain, "stake_min_validator", 500 * TOKEN);
    gives(OK, chain_transfer(&chain, ALICE, validator, 10 * TOKEN)); /* for row fees */
    gives(OK, chain_stand(&chain, validator, 500 * TOKEN));
    assert_string_equal(answer("get_stake", validator), "{\"stake\":\"50000000000\"}");
    assert_string_equal(answer("get_node_role", validator), "{\"role\":2}");
    assert_string_equal(answer("get_node_class", validator), "{\"class\":null}");
    assert_non_null(strstr(answer("check_slashing_status", validator), "{\"known\":true,\"banned\":false,\"cooling\":false,"));

    struct dsdn_state *s = chain_state(&chain);
    assert_int_equal(dsdn_table_reserve(&s->tables[dsdn_TABLE_standing], 1, NULL), 0);
    struct dsdn_row_standing *v = dsdn_standing_edit(s, dsdn_standing_insert(s, validator));
    uint64_t window_ms = (uint64_t)DSDN_SETTING(s, fault_window_ms);
    v->offences = 2;
    v->earlier_offence_ms = chain.time_ms - 1;
    v->offence_ms = chain.time_ms;
    v->jailed_until = dsdn_clock_at(s, chain.time_ms + 500);
    snprintf(expected, sizeof expected, "\"banned\":false,\"cooling\":true,\"banned_until_ms\":\"0\",\"cooldown_until_ms\":\"%llu\",\"faults\":2",
             (unsigned long long)chain.time_ms + 500);
    assert_non_null(strstr(answer("check_slashing_status", validator), expected));
    chain.time_ms += window_ms;
    assert_non_null(strstr(answer("check_slashing_status", validator), "\"faults\":1"));
    chain.time_ms++;
    v->jailed_until = 0;
    v->closed = 1;
    assert_non_null(strstr(answer("check_slashing_status", validator),
                           "\"banned\":true,\"cooling\":false,\"banned_until_ms\":\"18446744073709551615\",\"cooldown_until_ms\":\"0\",\"faults\":0"));
    chain_close(&chain);
}

static const uint8_t offender[32] = {0xee};

INSTEAD(struct dsdn_gate_slashing, dsdn_gate_slashing_status,
        (const struct dsdn_state *s, uint64_t time_ms, const uint8_t node[32]))
{
    if (node != offender) return __real_dsdn_gate_slashing_status(s, time_ms, node);
    assert_int_equal(time_ms, chain.time_ms);
    return (struct dsdn_gate_slashing){.banned_until = 5, .cooldown_until = 6, .faults = 2};
}

INSTEAD(struct dsdn_dispute_losses, dsdn_dispute_losses, (const struct dsdn_state *s, const uint8_t key[32]))
{
    return key == offender ? (struct dsdn_dispute_losses){3, 40} : __real_dsdn_dispute_losses(s, key);
}

static void each_penalty_has_its_own_member(void **unused)
{
    (void)unused;
    chain_open(&chain, &(struct chain_options){.version = 0});
    assert_non_null(strstr(answer("check_slashing_status", offender),
                           "\"banned_until_ms\":\"5\",\"cooldown_until_ms\":\"6\",\"faults\":2,"
                           "\"convictions\":3,\"slashed\":\"40\"}"));
    gives(OK, chain_deposit(&chain, ALICE, key_bytes(&chain, ALICE), 2, 7 * TOKEN));
    assert_string_equal(answer("get_stake", key_bytes(&chain, ALICE)), "{\"stake\":\"700000000\"}");
    chain_close(&chain);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(each_kind_of_address), cmocka_unit_test(a_validator_that_is_no_node),
                                       cmocka_unit_test(each_penalty_has_its_own_member)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
