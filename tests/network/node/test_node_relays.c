/* Which validators a node asks to relay (services/host/relays.h). */
#include "tests/support/follow_util.h"

#include "services/host/relays.h"

static void add_validator(struct dsdn_state *s, uint8_t id, uint8_t status, const char *address)
{
    const uint8_t key[32] = {id};
    need(dsdn_table_reserve(&s->tables[dsdn_sys_TABLE_validator], 1, &error));
    need(dsdn_table_reserve(&s->tables[dsdn_TABLE_node], 1, &error));
    dsdn_sys_validator_edit(s, dsdn_sys_validator_insert(s, key))->status = status;
    struct dsdn_row_node *n = dsdn_node_edit(s, dsdn_node_insert(s, key));
    n->address_len = (uint8_t)strlen(address);
    memcpy(n->address, address, n->address_len);
}

/* Nothing here connects to these names. */
static void the_sequencer_cannot_hide_validators(void **unused)
{
    static struct net net;
    static char list[RELAYS_CAP], reported[COORDINATORS_FALLBACK_CAP] = "quorum:a.invalid:1";
    struct layer *layer;
    (void)unused;
    net_open(&net, true, NULL);
    struct dsdn_state *s = (struct dsdn_state *)(uintptr_t)dsdn_engine_state(net_state(&net, GENESIS));
    relays_list(s, NULL, NULL, "emergency:http://e.invalid/witness", list);
    assert_string_equal(list, "");

    add_validator(s, 1, DSDN_VALIDATOR_ACTIVE, "staked.invalid:45832");
    add_validator(s, 2, DSDN_VALIDATOR_ACTIVE, "[::1]:45832");
    add_validator(s, 3, DSDN_VALIDATOR_ACTIVE, "x,y:1");
    add_validator(s, 4, DSDN_VALIDATOR_ACTIVE, "");
    add_validator(s, 5, 0, "candidate.invalid:45832");
    relays_list(s, NULL, "quorum:a.invalid:1,b.invalid emergency:http://e.invalid/witness", "quorum:bad:port,a.invalid:1,c.invalid:3", list);
    assert_string_equal(list, "quorum:a.invalid:1,b.invalid,staked.invalid:45860,[::1]:45860,c.invalid:3");

    for (uint32_t i = 0; i < LAYER_MEMBERS; i++) (void)snprintf(reported + strlen(reported), 32, ",junk-%u.invalid:1", i);
    relays_list(s, NULL, NULL, reported, list);
    need(layer_open(list, &layer, &error));
    assert_int_equal(layer_members(layer), LAYER_MEMBERS);
    assert_string_equal(layer_member(layer, 0), "staked.invalid:45860");
    layer_close(layer);
    net_close(&net);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(the_sequencer_cannot_hide_validators)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
