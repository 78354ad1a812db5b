/* Payments between shards, and what the hub and the shards refuse to believe. */
#include "tests/phantom/linked.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { ALICE = 10, BOB = 11 };

static struct linked *net;
static struct chain *hub;
static struct chain_coin alice; /* 10 PC in shard 1 */

static int setup(void **state)
{
    (void)state;
    net = linked_new(3, 4, 2);
    hub = net->shards[PHANTOM_HUB];
    chain_pay(hub, &net->rich, ALICE, 1, 10 * PHANTOM_COIN);
    linked_settle(net);
    return chain_balance(net->shards[1], ALICE, &alice) != 10 * PHANTOM_COIN;
}

static int teardown(void **state)
{
    (void)state;
    linked_free(net);
    return 0;
}

static uint32_t imports_applied, imports_refused;

static void count_imports(const struct chain *c)
{
    for (uint32_t i = 0; i < c->prepared.op_cnt; i++)
        if (c->prepared.ops[i].event == phantom_EVENT_outputs_imported) ++*(c->prepared.outcomes[i] ? &imports_refused : &imports_applied);
}

static void test_coins_cross_a_change_of_committees_and_arrive_once(void **state)
{
    (void)state;
    struct phantom_members before[3], after;
    while (phantom_ledger(hub->s)->index % 16 != 13) linked_step(net);
    for (int n = 0; n < 3; n++) phantom_members_current(net->shards[n]->s, &before[n]);
    uint64_t pot = phantom_shard(hub->s, 1)->pot;
    net->applied = count_imports;
    chain_pay(net->shards[1], &alice, BOB, 2, 3 * PHANTOM_COIN);
    assert_in_range(linked_settle(net), 1, 30);

    assert_int_equal(chain_balance(net->shards[2], BOB, NULL), 3 * PHANTOM_COIN);
    assert_int_equal(imports_applied, 1);
    assert_true(imports_refused >= 1);
    assert_true(phantom_shard(hub->s, 1)->pot >= pot + CHAIN_FEE / 5);
    for (int n = 0; n < 3; n++) {
        phantom_members_current(net->shards[n]->s, &after);
        assert_memory_not_equal(after.keys, before[n].keys, 4 * 32);
    }
    struct chain_coin bob;
    chain_balance(net->shards[2], BOB, &bob);
    chain_pay(net->shards[2], &bob, BOB, PHANTOM_HUB, PHANTOM_COIN);
    linked_settle(net);
    assert_int_equal(chain_balance(hub, BOB, NULL), PHANTOM_COIN);
}

static void test_a_stalled_shard_catches_up_after_all_nodes_restart(void **state)
{
    (void)state;
    net->stalled = 1u << 2;
    for (int i = 0; i < 600; i++) chain_pay(net->shards[1], &alice, BOB, 2, 20000);
    linked_run(net, 6 * 16);
    linked_restart(net);
    net->stalled = 0;
    imports_applied = 0;
    net->applied = count_imports;
    linked_settle(net);
    assert_int_equal(chain_balance(net->shards[2], BOB, NULL), 600 * 20000);
    assert_int_equal(imports_applied, 3);

    /* The hub keeps announcements only while a shard needs them. */
    linked_run(net, 2 * 16);
    assert_null(phantom_signature_row(hub->s, (struct phantom_link_name){0, (uint32_t)phantom_epoch(hub->s) - 2}, NULL));
    assert_true(hub->s->tables[phantom_TABLE_link_signature].live_cnt <= 4 * (PHANTOM_LINKS_OPEN + 4));
}

/* ---- events that are held back and changed ---- */

static uint8_t held[65536];
static uint32_t held_len, held_shard;
static uint16_t held_type;

static bool hold(uint32_t shard, uint16_t type, const uint8_t *payload, uint32_t len)
{
    if (type != held_type || shard != held_shard) return false;
    memcpy(held, payload, held_len = len);
    return true;
}

static void hold_next(uint32_t shard, uint16_t type)
{
    held_shard = shard, held_type = type, held_len = 0;
    net->lose = hold;
    for (int steps = 0; !held_len; steps++) {
        assert_true(steps < 100);
        linked_step(net);
    }
}

static void test_no_byte_of_a_relayed_event_can_change(void **state)
{
    (void)state;
    static const struct {
        uint32_t shard;
        uint16_t type;
    } events[] = {{0, PHANTOM_TYPE_link_signed},     {0, PHANTOM_TYPE_shard_linked},           {2, PHANTOM_TYPE_hub_linked},
                  {2, PHANTOM_TYPE_outputs_imported}, {1, PHANTOM_TYPE_hub_committee_announced}};
    for (size_t k = 0; k < sizeof events / sizeof *events; k++) {
        if (events[k].type == PHANTOM_TYPE_outputs_imported) chain_pay(net->shards[1], &alice, BOB, 2, PHANTOM_COIN);
        hold_next(events[k].shard, events[k].type);
        struct chain *c = net->shards[held_shard];
        for (uint32_t i = 0; i < held_len; i++) {
            held[i] ^= 1;
            if (!phantom_preview(c->s, held_type, held, held_len) && !phantom_check(c->genesis.hash, held_type, 1, held, held_len, NULL))
                fail_msg("byte %u of event 0x%04X is not bound", i, held_type);
            held[i] ^= 1;
        }
        assert_int_not_equal(phantom_preview(net->shards[(held_shard + 1) % 3]->s, held_type, held, held_len) ||
                                 phantom_check(net->shards[(held_shard + 1) % 3]->genesis.hash, held_type, 1, held, held_len, NULL), 0);
        chain_add_payload(c, held_type, held, held_len);
        chain_add_payload(c, held_type, held, held_len);
        assert_int_not_equal(chain_anchor(c), DSDN_OUTCOME_OK);
        assert_int_equal(c->outcomes[0], DSDN_OUTCOME_OK);
    }
}

/* A link of shard 1 with one route, which names `epoch`, and which the first `signed_cnt` seats of a committee sign. */
static void add_forged(const struct phantom_roster *committee, uint32_t signed_cnt, uint64_t epoch, struct phantom_rec_traffic traffic,
                       uint64_t pot, uint64_t batches)
{
    static const uint8_t zero[32];
    uint8_t route[57] = {traffic.peer}, signers[4 * 97], *p = signers, hash[32], message[32];
    dsdn_store64(route + 1, traffic.count);
    dsdn_store64(route + 9, traffic.total);
    memcpy(route + 17, traffic.chain ? traffic.chain : zero, 32);
    struct phantom_ev_shard_linked e = {.state_root = zero, .data_root = zero, .pot = pot, .routes = {route, 1, sizeof route}, .shard = 1,
                                        .genesis = net->shards[1]->genesis.hash, .epoch = (uint32_t)epoch,
                                        .sequence = phantom_shard(hub->s, 1)->sequence + batches};
    CHAIN_MUST(phantom_event_encode(PHANTOM_TYPE_shard_linked, &e, held, sizeof held, &held_len, &chain_error));
    phantom_link_hash(held, 89 + sizeof route, hash);
    phantom_link_message(e.genesis, e.epoch, e.sequence, hash, message);
    for (uint32_t i = 0; i < committee->cnt; i++) {
        const struct linked_node *node = net->nodes;
        while (!dsdn_equal32(node->key.public_key, committee->seats[i])) node++;
        memcpy(p, committee->seats[i], 32);
        p[32] = i < signed_cnt;
        if (p[32]) dsdn_sign(&node->key, message, p + 33);
        p += p[32] ? 97 : 33;
    }
    e.signers = (struct dsdn_list){signers, committee->cnt, (uint32_t)(p - signers)};
    chain_add(hub, PHANTOM_TYPE_shard_linked, &e);
}

static int forge_by(const struct phantom_roster *committee, uint32_t signed_cnt, uint64_t epoch, struct phantom_rec_traffic traffic,
                    uint64_t pot)
{
    add_forged(committee, signed_cnt, epoch, traffic, pot, 1000);
    return chain_try_anchor(hub);
}

/* The same in the current epoch, by the committee of `signing_shard`. */
static int forge(struct phantom_rec_traffic traffic, uint64_t pot, uint32_t signing_shard, uint32_t signed_cnt)
{
    struct phantom_roster committee;
    assert_true(phantom_roster(hub->s, signing_shard, phantom_epoch(net->shards[signing_shard]->s), &committee));
    return forge_by(&committee, signed_cnt, phantom_epoch(net->shards[1]->s), traffic, pot);
}

static dsdn_outcome forged(struct phantom_rec_traffic traffic, uint64_t pot)
{
    assert_int_equal(forge(traffic, pot, 1, 3), 0);
    return hub->outcomes[0];
}

static void test_a_captured_shard_cannot_export_more_than_it_holds(void **state)
{
    (void)state;
    const uint64_t all = 10 * PHANTOM_COIN;
    struct phantom_rec_traffic traffic = {.peer = 2, .count = 1, .total = all};
    assert_int_equal(phantom_shard(hub->s, 1)->balance, all);
    assert_int_equal(forge(traffic, 0, 1, 2), DSDN_E_SIGNATURE);
    assert_int_equal(forge(traffic, 0, 2, 4), 0);
    assert_int_equal(hub->outcomes[0], PHANTOM_REFUSE(WRONG_COMMITTEE));
    assert_int_equal(forged(traffic, 1), PHANTOM_REFUSE(OVERDRAWN));
    assert_int_equal(forged((struct phantom_rec_traffic){.peer = 2, .count = 1, .total = all + 1}, 0), PHANTOM_REFUSE(OVERDRAWN));
    assert_int_equal(forged((struct phantom_rec_traffic){.peer = 2, .count = 1, .total = UINT64_MAX}, 2), PHANTOM_REFUSE(OVERDRAWN));
    assert_int_equal(forged((struct phantom_rec_traffic){.peer = 1, .count = 1}, 0), PHANTOM_REFUSE(BAD_ROUTE));
    assert_int_equal(forged((struct phantom_rec_traffic){.peer = 3, .count = 1}, 0), PHANTOM_REFUSE(BAD_ROUTE));

    /* It declares what it holds, but its chain has an output that is worth more. */
    uint8_t chain[32] = {0}, zero[32] = {0}, bytes[PHANTOM_OUTPUT_MAX];
    struct phantom_rec_output output = {.value = all + 1, .shard = PHANTOM_HUB, .lock = alice.owner.key};
    phantom_route_chain(chain, &output);
    traffic = (struct phantom_rec_traffic){.peer = PHANTOM_HUB, .count = 1, .total = all, .chain = chain};
    assert_int_equal(forged(traffic, 0), DSDN_OUTCOME_OK);
    struct phantom_ev_outputs_imported import = {1, 0, zero, {bytes, 1, (uint32_t)(phantom_output_put(&output, bytes) - bytes)}};
    assert_int_equal(chain_apply(hub, PHANTOM_TYPE_outputs_imported, &import), PHANTOM_REFUSE(OVERDRAWN));

    assert_int_equal(forged((struct phantom_rec_traffic){.peer = PHANTOM_HUB}, 0), PHANTOM_REFUSE(BAD_ROUTE));
    assert_int_equal(forged((struct phantom_rec_traffic){.peer = PHANTOM_HUB, .count = 2, .total = all - 1}, 0), PHANTOM_REFUSE(OVERDRAWN));
    assert_int_equal(phantom_shard(hub->s, 1)->balance, 0);
    chain_supply(hub);
}

static dsdn_outcome empty_link_by(const struct phantom_roster *committee, uint64_t epoch)
{
    assert_int_equal(forge_by(committee, 4, epoch, (struct phantom_rec_traffic){.peer = 2}, phantom_shard(hub->s, 1)->pot), 0);
    return hub->outcomes[0];
}

static void test_a_committee_links_only_from_its_start_until_its_successor_has(void **state)
{
    (void)state;
    struct phantom_roster current, next;
    while (phantom_ledger(hub->s)->index % 16 != 10) linked_step(net);
    assert_true(phantom_roster(hub->s, 1, phantom_epoch(net->shards[1]->s), &current));
    assert_true(phantom_roster(hub->s, 1, current.epoch + 1, &next));
    assert_int_equal(empty_link_by(&current, current.epoch), DSDN_OUTCOME_OK);
    assert_int_equal(empty_link_by(&next, current.epoch), PHANTOM_REFUSE(WRONG_COMMITTEE));
    assert_true(phantom_ledger(hub->s)->index < next.start);
    while (phantom_ledger(hub->s)->index < next.start) assert_int_equal(empty_link_by(&next, next.epoch), PHANTOM_REFUSE(WRONG_COMMITTEE));
    assert_int_equal(empty_link_by(&next, next.epoch), DSDN_OUTCOME_OK);
    assert_int_equal(empty_link_by(&current, next.epoch), PHANTOM_REFUSE(WRONG_COMMITTEE));
    assert_int_equal(empty_link_by(&current, current.epoch), PHANTOM_REFUSE(OLD_LINK));
}

/* An honest shard makes 16 links in at least 8 anchors of the hub. */
static void test_a_flood_of_links_brings_no_more_attestations(void **state)
{
    (void)state;
    struct phantom_roster committee;
    assert_true(phantom_roster(hub->s, 1, phantom_epoch(net->shards[1]->s), &committee));
    uint32_t requests = 0;
    for (uint32_t anchor = 0; anchor < 16; anchor++) {
        for (uint64_t n = 1; n <= 16; n++)
            add_forged(&committee, 4, committee.epoch, (struct phantom_rec_traffic){.peer = 2}, phantom_shard(hub->s, 1)->pot, n);
        assert_int_equal(chain_anchor(hub), DSDN_OUTCOME_OK);
        assert_int_equal(hub->outcomes[15], DSDN_OUTCOME_OK);
        requests += phantom_attested_link(hub->s, 1)->requested_at == dsdn_head(hub->s)->time_ms;
    }
    assert_int_equal(requests, 2);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_coins_cross_a_change_of_committees_and_arrive_once),
        TEST(test_a_stalled_shard_catches_up_after_all_nodes_restart),
        TEST(test_no_byte_of_a_relayed_event_can_change),
        TEST(test_a_captured_shard_cannot_export_more_than_it_holds),
        TEST(test_a_committee_links_only_from_its_start_until_its_successor_has),
        TEST(test_a_flood_of_links_brings_no_more_attestations),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
