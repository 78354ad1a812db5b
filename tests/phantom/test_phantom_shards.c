/* Payments between shards, and what the hub and the shards refuse to believe. */
#include "tests/phantom/linked.h"

#include "log/hash.h"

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

/* ---- the reducers, on events without signatures ---- */

static const uint8_t zeros[64];

/* The list is valid until the next call. */
static struct dsdn_list signers_of(uint32_t shard, uint64_t epoch)
{
    static uint8_t bytes[4][33];
    for (uint32_t i = 0; i < 4; i++) memcpy(bytes[i], phantom_member(hub->s, shard, epoch, i)->seat, 32);
    return (struct dsdn_list){(const uint8_t *)bytes, 4, sizeof bytes};
}

static struct phantom_ev_shard_linked next_link(void)
{
    const struct phantom_row_shard *shard = phantom_shard(hub->s, 1);
    hub->unchecked = true;
    return (struct phantom_ev_shard_linked){.state_root = alice.id,
                                            .data_root = alice.owner.key,
                                            .pot = shard->pot,
                                            .shard = 1,
                                            .genesis = net->shards[1]->genesis.hash,
                                            .epoch = (uint32_t)shard->epoch,
                                            .sequence = shard->sequence + 1,
                                            .signers = signers_of(1, shard->epoch)};
}

static dsdn_outcome link_routes(const struct phantom_rec_traffic *routes, uint32_t cnt)
{
    uint8_t bytes[2][57];
    struct phantom_ev_shard_linked e = next_link();
    for (uint32_t i = 0; i < cnt; i++) {
        bytes[i][0] = routes[i].peer;
        dsdn_store64(bytes[i] + 1, routes[i].count);
        dsdn_store64(bytes[i] + 9, routes[i].total);
        memcpy(bytes[i] + 17, routes[i].chain, 32);
        dsdn_store64(bytes[i] + 49, routes[i].imported);
    }
    e.routes = (struct dsdn_list){(const uint8_t *)bytes, cnt, 57 * cnt};
    return chain_apply(hub, PHANTOM_TYPE_shard_linked, &e);
}

static void test_the_hub_checks_every_route_and_the_origin_of_a_link(void **state)
{
    (void)state;
    const uint64_t half = 5 * PHANTOM_COIN;
    const struct {
        struct phantom_rec_traffic routes[2];
        dsdn_outcome outcome;
    } cases[] = {
        {{{2, 1, 1, zeros, 0}, {0, 1, 1, zeros, 0}}, PHANTOM_REFUSE(BAD_ROUTE)},
        {{{2, 1, 1, zeros, 0}, {2, 2, 2, zeros, 0}}, PHANTOM_REFUSE(BAD_ROUTE)},
        {{{0, 1, 1, zeros, 0}, {2, 0, 1, zeros, 0}}, PHANTOM_REFUSE(BAD_ROUTE)},
        {{{0, 1, 1, zeros, 0}, {2, 0, 0, alice.id, 0}}, PHANTOM_REFUSE(BAD_ROUTE)},
        {{{0, 1, half, zeros, 0}, {2, 1, half + 1, zeros, 0}}, PHANTOM_REFUSE(OVERDRAWN)},
        {{{0, 1, 3 * half, zeros, 0}, {2, 1, 1, zeros, 0}}, PHANTOM_REFUSE(OVERDRAWN)},
        {{{0, 1, half, zeros, 9}, {2, 1, half, zeros, 0}}, DSDN_OUTCOME_OK},
    };
    const uint64_t hub_epoch = phantom_shard(hub->s, 1)->hub_epoch;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        assert_int_equal(link_routes(cases[i].routes, 2), cases[i].outcome);
    assert_int_equal(phantom_route(hub->s, PHANTOM_HUB, 1)->imported, 1);
    assert_int_equal(phantom_shard(hub->s, 1)->hub_epoch, hub_epoch);
    assert_memory_equal(phantom_shard(hub->s, 1)->state_root, alice.id, 32);
    assert_memory_equal(phantom_shard(hub->s, 1)->data_root, alice.owner.key, 32);

    struct phantom_ev_shard_linked e = next_link();
    e.pot++;
    assert_int_equal(phantom_shard_linked_judge(hub->s, &e), PHANTOM_REFUSE(OVERDRAWN));
    e.signers.count--;
    assert_int_equal(phantom_shard_linked_judge(hub->s, &e), PHANTOM_REFUSE(WRONG_COMMITTEE));
    e.genesis = hub->genesis.hash;
    for (e.shard = 0; e.shard <= 3; e.shard++)
        assert_int_equal(phantom_shard_linked_judge(hub->s, &e), PHANTOM_REFUSE(WRONG_SHARD));

    /* A link that skips a committee ends both, and names the absent members of the later one. */
    chain_wait(hub, 32);
    e = next_link(), e.epoch += 2, e.absent = 2, e.signers = signers_of(1, e.epoch);
    assert_int_equal(chain_apply(hub, PHANTOM_TYPE_shard_linked, &e), DSDN_OUTCOME_OK);
    for (uint32_t age = 0; age <= 2; age++) {
        assert_int_equal(phantom_committee(hub->s, 1, e.epoch - age)->ended, age > 0);
        assert_int_equal(phantom_committee(hub->s, 1, e.epoch - age)->absent, age == 1 ? 2 : 0);
    }
}

static void test_outputs_are_imported_backwards_one_range_at_a_time(void **state)
{
    (void)state;
    /* Output 5 does not continue the chain of the outputs before it, and output 6 is dust. */
    enum { OUTPUTS = 7, OUTPUT_LEN = 43 };
    static const struct {
        uint32_t proven, first, cnt;
        dsdn_outcome outcome;
    } steps[] = {
        {3, 0, 2, PHANTOM_REFUSE(NOT_AT_CURSOR)},
        {3, 3, 0, PHANTOM_REFUSE(NOT_AT_CURSOR)},
        {3, 2, 1, DSDN_OUTCOME_OK},
        {5, 3, 2, PHANTOM_REFUSE(NOT_AT_CURSOR)},
        {5, 0, 2, DSDN_OUTCOME_OK},
        {5, 2, 3, PHANTOM_REFUSE(NOT_AT_CURSOR)},
        {5, 3, 2, DSDN_OUTCOME_OK},
        {7, 6, 1, PHANTOM_REFUSE(DUST)},
        {7, 5, 2, PHANTOM_REFUSE(WRONG_CHAIN)},
    };
    uint8_t outputs[OUTPUTS * OUTPUT_LEN], chains[OUTPUTS + 1][32] = {{0}}, text[32 + OUTPUT_LEN];
    for (size_t n = 0; n < OUTPUTS; n++) {
        memcpy(text, n == 5 ? zeros : chains[n], 32);
        phantom_output_put(&(struct phantom_rec_output){.value = n == 6 ? 9999 : 10000, .lock = alice.id},
                           text + 32);
        memcpy(outputs + n * OUTPUT_LEN, text + 32, OUTPUT_LEN);
        phantom_blake3_tagged("phantom/route/1", text, sizeof text, chains[n + 1]);
    }
    for (size_t i = 0; i < sizeof steps / sizeof *steps; i++) {
        const uint64_t proven = steps[i].proven, first = steps[i].first;
        const struct phantom_rec_traffic route = {PHANTOM_HUB, proven, 10000 * proven, chains[proven], 0};
        const struct phantom_ev_outputs_imported e = {
            1,
            first,
            first == 5 ? zeros : chains[first],
            {outputs + first * OUTPUT_LEN, steps[i].cnt, steps[i].cnt * OUTPUT_LEN}};
        assert_int_equal(link_routes(&route, 1), DSDN_OUTCOME_OK);
        assert_int_equal(chain_apply(hub, PHANTOM_TYPE_outputs_imported, &e), steps[i].outcome);
    }
    assert_int_equal(phantom_import(hub->s, 1)->total, 50000);
    for (uint8_t n = 0; n < OUTPUTS; n++) {
        uint8_t name[41] = {[32] = 1, n};
        struct chain_coin coin = {.index = 0};
        memcpy(name, hub->genesis.hash, 32);
        phantom_blake3_tagged("phantom/import/1", name, sizeof name, coin.id);
        assert_int_equal(chain_output(hub, &coin) != NULL, n < 5);
    }
}

static void test_a_shard_follows_only_the_announced_committees_of_its_hub(void **state)
{
    (void)state;
    struct chain *shard = chain_shard(hub, 1);
    const uint32_t first = (uint32_t)phantom_profile(shard->s)->first_epoch;
    static const struct {
        uint32_t epoch, signers; /* counted from the shard's first epoch */
        dsdn_outcome outcome;
    } steps[] = {
        {0, 1, PHANTOM_REFUSE(WRONG_COMMITTEE)},
        {1, 1, PHANTOM_REFUSE(WRONG_COMMITTEE)},
        {0, 0, DSDN_OUTCOME_OK},
        {0, 0, PHANTOM_REFUSE(OLD_LINK)},
        {1, 0, PHANTOM_REFUSE(WRONG_COMMITTEE)},
        {2, 1, PHANTOM_REFUSE(WRONG_COMMITTEE)},
    };
    uint8_t next[32];
    phantom_signers_hash(signers_of(PHANTOM_HUB, first + 1), next);
    shard->unchecked = true;
    for (size_t i = 0; i < sizeof steps / sizeof *steps; i++) {
        const struct phantom_ev_hub_committee_announced e = {
            next, hub->genesis.hash, first + steps[i].epoch,
            signers_of(PHANTOM_HUB, first + steps[i].signers)};
        assert_int_equal(chain_apply(shard, PHANTOM_TYPE_hub_committee_announced, &e), steps[i].outcome);
    }

    struct phantom_ev_hub_linked e = {.shard = 1,
                                      .shards_open = 3,
                                      .index = 50,
                                      .state_root = zeros,
                                      .genesis = hub->genesis.hash,
                                      .epoch = first + 1,
                                      .sequence = 1,
                                      .signers = signers_of(PHANTOM_HUB, first + 1)};
    assert_int_equal(phantom_ledger(shard->s)->shards_open, 2);
    for (; e.sequence <= 2; e.sequence++, e.index--, e.shards_open--) {
        assert_int_equal(chain_apply(shard, PHANTOM_TYPE_hub_linked, &e), DSDN_OUTCOME_OK);
        assert_true(phantom_ledger(shard->s)->index == 50 && phantom_ledger(shard->s)->shards_open == 3);
    }
    assert_true(dsdn_zero32(phantom_linking(shard->s)->next_committee));
    static const uint8_t without_payout_key[50] = {[16] = 1, 1};
    struct phantom_ev_hub_linked bad[5] = {e, e, e, e, e};
    bad[0].shard = 2;
    bad[1].genesis = shard->genesis.hash;
    bad[2].epoch = first;
    bad[3].rosters = (struct dsdn_list){zeros, 1, 18};
    bad[4].rosters = (struct dsdn_list){without_payout_key, 1, 50};
    const dsdn_outcome outcomes[] = {PHANTOM_REFUSE(WRONG_SHARD), PHANTOM_REFUSE(WRONG_SHARD),
                                     PHANTOM_REFUSE(OLD_LINK), PHANTOM_REFUSE(BAD_FORM),
                                     PHANTOM_REFUSE(BAD_FORM)};
    for (size_t i = 0; i < 5; i++) assert_int_equal(phantom_hub_linked_judge(shard->s, &bad[i]), outcomes[i]);

    const struct phantom_enrolment enrolment = seats_enrolment(shard, 20, 20);
    seats_add_lock(shard, alice, &enrolment, PHANTOM_COIN / 2, CHAIN_FEE);
    assert_int_equal(chain_anchor(shard), PHANTOM_REFUSE(WRONG_SHARD));
    assert_int_equal(phantom_mint_judge(shard->s, &(struct phantom_ev_mint_submitted){.prev_mint_id = zeros}),
                     PHANTOM_REFUSE(WRONG_SHARD));
    chain_free(shard);
}

static void test_a_link_takes_signatures_until_it_has_enough_or_is_32_links_old(void **state)
{
    (void)state;
    struct chain *shard = chain_shard(hub, 1);
    const struct phantom_link_name name = {4, 0};
    shard->unchecked = true;
    chain_wait(shard, 8);
    /* Member 0 signs another hash for the second link, which therefore needs member 3. */
    for (uint32_t n = 0; n < 8; n++) {
        const struct phantom_ev_link_signed e = {n < 4 ? 4 : 8, 0, phantom_member(hub->s, 1, 0, n % 4)->seat,
                                                 n == 4 ? alice.id : zeros, zeros};
        assert_int_equal(chain_apply(shard, PHANTOM_TYPE_link_signed, &e),
                         n == 3 ? PHANTOM_REFUSE(NOT_REQUESTED) : DSDN_OUTCOME_OK);
    }
    for (uint64_t batches = 17; batches <= 136; batches++) {
        chain_anchor(shard);
        assert_int_equal(phantom_link_made(shard->s), batches % 4 == 0);
        assert_int_equal(phantom_signature_row(shard->s, name, NULL) != NULL, batches < 136);
    }
    chain_free(shard);

    /* An announcement can be signed only for the next committee. */
    seats_epoch(hub, 0);
    const struct phantom_link_name announcement = {0, (uint32_t)phantom_epoch(hub->s)};
    const struct phantom_row_link_signature *row = phantom_signature_row(hub->s, announcement, NULL);
    struct phantom_ev_link_signed e = {0, announcement.epoch, row->seat, row->hash, zeros};
    assert_int_equal(phantom_link_signed_judge(hub->s, &e), DSDN_OUTCOME_OK);
    e.hash = zeros;
    assert_int_equal(phantom_link_signed_judge(hub->s, &e), PHANTOM_REFUSE(NOT_REQUESTED));
}

static void test_a_datum_a_predicate_and_absences_cross_shards(void **state)
{
    (void)state;
    struct chain *source = net->shards[1];
    const struct chain_account bob = chain_account(BOB);
    struct phantom_tx tx = {.input_cnt = 1,
                            .inputs = {chain_input(&alice)},
                            .output_cnt = 1,
                            .outputs = {{PHANTOM_COIN, 2, PHANTOM_LOCK_PREDICATE, bob.key, {alice.id, 32}}}};
    const uint64_t epoch = phantom_epoch(source->s) + 1;
    struct chain_coin arrived;
    source->absent = 4;
    chain_add_tx(source, &tx, &alice.owner, arrived.id);
    linked_run(net, 40);
    assert_int_equal(chain_balance(net->shards[2], BOB, &arrived), PHANTOM_COIN);
    const struct phantom_row_output *output = chain_output(net->shards[2], &arrived);
    assert_true(output->kind == PHANTOM_LOCK_PREDICATE && output->datum_len == 32);
    assert_memory_equal(output->datum, alice.id, 32);
    assert_int_equal(phantom_committee(hub->s, 1, epoch)->absent, 4);
    assert_memory_equal(phantom_committee(source->s, 1, 0)->roster, phantom_committee(hub->s, 1, 0)->roster,
                        32);
    assert_memory_equal(phantom_member(source->s, 1, 0, 3)->payout_key,
                        phantom_member(hub->s, 1, 0, 3)->payout_key, 32);
}

static void test_signers_are_ascending_and_more_than_two_thirds(void **state)
{
    (void)state;
    static const struct {
        uint8_t order[3], signed_cnt, sequence;
        int code;
    } cases[] = {{{0, 1, 2}, 3, 5, DSDN_OK},
                 {{0, 1, 2}, 3, 0, DSDN_OK},
                 {{0, 1, 2}, 2, 5, DSDN_E_SIGNATURE},
                 {{0, 1, 1}, 3, 5, DSDN_E_MALFORMED},
                 {{0, 2, 1}, 3, 5, DSDN_E_MALFORMED}};
    struct phantom_members members = {.cnt = 3};
    struct dsdn_sign_key keys[3];
    for (uint32_t i = 0; i < 3; i++) memcpy(members.keys[i], chain_seat(i).public_key, 32);
    phantom_members_sort(&members);
    for (uint32_t i = 0; i < 3; i++)
        keys[phantom_members_find(&members, chain_seat(i).public_key)] = chain_seat(i);
    for (size_t n = 0; n < sizeof cases / sizeof *cases; n++) {
        const uint8_t text[76] = {1, [32] = 2, [36] = cases[n].sequence, [44] = 4};
        uint8_t message[32], bytes[3][97];
        dsdn_tagged(cases[n].sequence ? "phantom/link/1" : "phantom/announcement/1", text, sizeof text,
                    message);
        for (size_t i = 0; i < 3; i++) {
            memcpy(bytes[i], members.keys[cases[n].order[i]], 32);
            bytes[i][32] = i < cases[n].signed_cnt;
            dsdn_sign(&keys[cases[n].order[i]], message, bytes[i] + 33);
        }
        const struct dsdn_list signers = {(const uint8_t *)bytes, 3, 3 * 33 + 64u * cases[n].signed_cnt};
        const struct phantom_link_name name = {cases[n].sequence, 2};
        assert_int_equal(phantom_signers_check(signers, text, name, text + 44, NULL), cases[n].code);
    }
}

static void test_a_relayed_link_is_bound_to_its_place(void **state)
{
    struct phantom_ev_hub_linked e;
    struct dsdn_genesis genesis;
    (void)state;
    hold_next(2, PHANTOM_TYPE_hub_linked);
    CHAIN_MUST(!phantom_decode_hub_linked(held, held + held_len, 1, &e));
    struct phantom_ev_hub_linked earlier[] = {e, e};
    earlier[0].sequence--, earlier[1].index--;
    for (size_t i = 0; i < sizeof earlier / sizeof *earlier; i++)
        assert_true(phantom_hub_linked_check(&earlier[i], held, &chain_error) &&
                    strstr(chain_error.message, "this sequence and anchor index"));
    e.shard = 1;
    assert_int_equal(phantom_hub_linked_judge(net->shards[2]->s, &e), PHANTOM_REFUSE(WRONG_SHARD));
    assert_int_equal(
        phantom_announcement_judge(hub->s, &(struct phantom_ev_hub_committee_announced){.genesis = zeros}),
        PHANTOM_REFUSE(WRONG_SHARD));

    /* Sequence 0 would make the signatures of an announcement count for a link. */
    e.sequence = 0;
    assert_int_equal(phantom_hub_linked_check(&e, held, NULL), DSDN_E_MALFORMED);
    struct phantom_ev_shard_linked link = next_link();
    link.signers.count++;
    assert_int_equal(phantom_shard_linked_judge(hub->s, &link), PHANTOM_REFUSE(WRONG_COMMITTEE));
    link.sequence = 0;
    assert_int_equal(phantom_shard_linked_check(&link, held, NULL), DSDN_E_MALFORMED);

    assert_int_equal(phantom_shard_genesis(hub->s, PHANTOM_HUB, &genesis, NULL), DSDN_E_NOT_FOUND);
    assert_int_equal(phantom_shard_genesis(hub->s, 3, &genesis, NULL), DSDN_E_NOT_FOUND);
    assert_int_equal(phantom_import_put(hub->s, net->shards[1]->s, held), 0);
    const struct seats_event evidence = seats_equivocation(hub, 1, 0, 0);
    assert_int_equal(phantom_preview(net->shards[1]->s, evidence.type, evidence.payload, evidence.len),
                     PHANTOM_REFUSE(WRONG_SHARD));
}

static void expect_roots(const char *expected)
{
    uint8_t all[3][32], hash[32];
    char text[17];
    for (int n = 0; n < 3; n++) {
        struct dsdn_roots roots;
        CHAIN_MUST(dsdn_engine_root(net->shards[n]->engine, 1, &roots, &chain_error));
        memcpy(all[n], roots.state, 32);
    }
    dsdn_sha256(all, sizeof all, hash);
    dsdn_hex_encode(hash, 8, text);
    assert_string_equal(text, expected);
}

/* The roots were recorded from this code.  If one changes, so has a rule, or the time at which a duty acts.
 */
static void test_three_shards_reach_the_recorded_state_roots(void **state)
{
    (void)state;
    expect_roots("b6381ef4111519f4");
    chain_vertex(net->shards[1], 2);
    for (uint32_t i = 0; i < 60; i++) chain_pay(net->shards[1], &alice, BOB, (uint8_t)(i % 3), 100000 + i);
    net->shards[1]->absent = 2;
    linked_run(net, 6);
    expect_roots("6ba06951241e3c31");
    linked_run(net, 20);
    uint32_t members[4], cnt = 0;
    for (uint32_t n = 1; n < net->node_cnt; n++)
        if (phantom_member_find(hub->s, PHANTOM_HUB, phantom_epoch(hub->s), net->nodes[n].key.public_key) >=
            0)
            members[cnt++] = n;
    CHAIN_MUST(cnt != 4);
    assert_true(seats_claims(net->shards[1], 0, NULL, true).cnt);
    assert_int_equal(seats_apply(hub, seats_equivocation(hub, members[0], phantom_epoch(hub->s), 1)),
                     DSDN_OUTCOME_OK);
    assert_int_equal(
        seats_apply(hub, seats_invalid_vote(hub, 4, members[1], 1, seats_heartbeat(hub, 4, false))),
        DSDN_OUTCOME_OK);
    assert_int_equal(
        seats_apply(hub, seats_conflict(hub, members[3], members[3], phantom_epoch(hub->s) - 1, 4)),
        DSDN_OUTCOME_OK);
    seats_add_unlock(hub, members[2], SEATS_BOND + members[2], BOB);
    linked_run(net, 2);
    expect_roots("687cdb6fca8a0228");
    linked_run(net, 36);
    expect_roots("9cb9b9c3553b301d");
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
        TEST(test_the_hub_checks_every_route_and_the_origin_of_a_link),
        TEST(test_outputs_are_imported_backwards_one_range_at_a_time),
        TEST(test_a_shard_follows_only_the_announced_committees_of_its_hub),
        TEST(test_a_link_takes_signatures_until_it_has_enough_or_is_32_links_old),
        TEST(test_a_datum_a_predicate_and_absences_cross_shards),
        cmocka_unit_test(test_signers_are_ascending_and_more_than_two_thirds),
        TEST(test_a_relayed_link_is_bound_to_its_place),
        TEST(test_three_shards_reach_the_recorded_state_roots),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
