/* lock.c: a locked file outlasts a stolen key, a price rise, the end of its owner's lease and the death of a
 * holder. */
#include "tests/simulator/scenario.h"

#include "client/agent.h"
#include "log/random_event.h"
#include "roles/chain/queries.h"
#include "roles/dsdn.h"
#include "roles/storage/queries.h"

enum { COPIES = 3, PRICE = 66666666, LOCK_S = 365 * 86400, OWNER = 0, RESTORER = 1 };

static struct test_file file;
static uint8_t object_key[32], chunk_key[32];

static const struct dsdn_state *state(void)
{
    return daemon_state(network.coordinator);
}

static const struct dsdn_row_replica *replica_on(const struct daemon *node)
{
    uint32_t row = dsdn_query_replica(state(), dsdn_chunk_find(state(), chunk_key),
                                      dsdn_node_find(state(), node->key.public_key));
    return row == DSDN_NO_ROW ? NULL : dsdn_replica_at(state(), row);
}

static uint32_t running_copies(void)
{
    uint32_t cnt = 0;
    for (uint32_t i = 0; i < network.node_cnt; i++) {
        const struct dsdn_row_replica *r = replica_on(network.nodes[i]);
        cnt += r && r->state == DSDN_REPLICA_LIVE && daemon_running(network.nodes[i]);
    }
    return cnt;
}

/* ---- the owner ---- */

static bool decline(void *self, const struct dsdn_price *price)
{
    (void)self;
    return !price->lock_ms;
}

static int lock(struct dsdn *client, void *unused, struct dsdn_error *error)
{
    struct dsdn_lock_options o = {
        .struct_size = sizeof o, .file = file.name, .seconds = LOCK_S, .max_cost = 1};
    struct dsdn_lock_info info = {.struct_size = sizeof info};
    uint64_t before = 0, after = 0;
    (void)unused;
    int rc = dsdn_get_balance(client, NULL, &before, error);
    SIM_CHECK(dsdn_lock_file(client, &o, NULL, NULL) == DSDN_E_INCOMPLETE, "the limit was ignored");
    o.max_cost = 0;
    if (!rc) rc = dsdn_lock_file(client, &o, &info, error);
    if (!rc) rc = dsdn_get_balance(client, NULL, &after, error);
    SIM_CHECK(rc || (before - after <= info.cost && before - after > info.cost / 2),
              "the lock had another price");
    return rc;
}

/* ---- the thief ---- */

static int try_event(struct dsdn *client, uint32_t event, const void *fields)
{
    int rc = agent_begin(client, AGENT_WRITES, NULL);
    return rc ? rc : agent_end(client, agent_do(client, event, fields, NULL));
}

/* Random hashes and keys would name nothing. */
static void aim_at_file(const struct dsdn_event_desc *desc, void *event, const uint8_t *owner)
{
    for (const struct dsdn_field *f = desc->fields(); f->name; f++) {
        const uint8_t *hashes[] = {file.object, object_key, chunk_key};
        const uint8_t *value =
            f->kind == DSDN_K_hash   ? hashes[strcmp(f->name, "chunk") == 0 ? 2 : sim_random(3)]
            : f->kind == DSDN_K_id   ? network.nodes[sim_random(network.node_cnt)]->key.public_key
            : f->kind == DSDN_K_addr ? owner
                                     : NULL;
        if (value) memcpy((uint8_t *)event + f->offset, (const void *)&value, sizeof value);
    }
}

static int send_every_type(struct dsdn *client, void *unused, struct dsdn_error *error)
{
    struct dsdn_random random;
    uint32_t decided = 0;
    (void)unused, (void)error;
    dsdn_random_seed(&random, file.seed);
    for (uint32_t type = 0; type < dsdn_event_table.event_cnt; type++) {
        const struct dsdn_event_desc *desc = &dsdn_event_table.events[type];
        uint64_t event[DSDN_EVENT_STRUCT_MAX / 8];
        uint8_t payload[1024];
        uint32_t len;
        if (dsdn_random_payload(&random, desc, desc->version, payload, sizeof payload, &len, NULL) ||
            !desc->decode(payload, payload + len, desc->version, event))
            continue;
        aim_at_file(desc, event, dsdn_public_key(client));
        decided += !try_event(client, type, event) || agent_decided(client);
    }
    SIM_CHECK(decided > dsdn_event_table.event_cnt / 4, "only %u events reached the log", decided);
    return DSDN_OK;
}

static int report_holders(struct dsdn *client, void *unused, struct dsdn_error *error)
{
    (void)unused, (void)error;
    for (uint32_t i = 0; i < network.node_cnt; i++)
        (void)try_event(client, dsdn_EVENT_replica_missing_reported,
                        &(struct dsdn_ev_replica_missing_reported){.chunk = chunk_key,
                                                                   .node = network.nodes[i]->key.public_key});
    return DSDN_OK;
}

static int remove_everything(struct dsdn *client, void *unused, struct dsdn_error *error)
{
    (void)unused, (void)error;
    for (uint32_t i = 0; i < network.node_cnt; i++) {
        const struct dsdn_ev_replica_removed e = {
            .chunk = chunk_key, .node = network.nodes[i]->key.public_key, .reason = 2};
        SIM_CHECK(!replica_on(network.nodes[i]) || try_event(client, dsdn_EVENT_replica_removed, &e),
                  "a replica was removed");
    }
    for (uint8_t kind = 0; kind < 2; kind++) {
        const uint8_t *key = kind ? chunk_key : file.object;
        SIM_CHECK(try_event(client, dsdn_EVENT_delete_requested,
                            &(struct dsdn_ev_delete_requested){.target = key, .kind = kind}) &&
                      try_event(client, dsdn_EVENT_row_erased,
                                &(struct dsdn_ev_row_erased){.kind = kind, .key = key}),
                  "a locked row was deleted");
    }
    return DSDN_OK;
}

/* The nodes keep one file for equal bytes. */
static int declare_and_delete_twin(struct dsdn *client, void *unused, struct dsdn_error *error)
{
    static const uint8_t twin[32] = {7};
    const struct dsdn_row_chunk k = *dsdn_chunk_at(state(), dsdn_chunk_find(state(), chunk_key));
    const struct dsdn_ev_object_declared object = {
        .object = twin, .owner = dsdn_public_key(client), .size = k.size, .chunk_count = 1, .rf = 4};
    const struct dsdn_ev_chunk_declared chunk = {.chunk = k.content,
                                                 .object = twin,
                                                 .size = k.size,
                                                 .leaf_size = k.leaf_size,
                                                 .leaf_root = k.leaf_root};
    (void)unused;
    int rc = try_event(client, dsdn_EVENT_object_declared, &object);
    if (!rc) rc = try_event(client, dsdn_EVENT_chunk_declared, &chunk);
    if (!rc) rc = dsdn_poll(client, 2 * MINUTE, error);
    SIM_CHECK(rc || dsdn_chunk_at(
                        state(), dsdn_query_chunk(state(), dsdn_query_object(state(), object.owner, twin), 0))
                        ->live_cnt,
              "the equal bytes were not stored");
    return rc ? rc
              : try_event(client, dsdn_EVENT_delete_requested,
                          &(struct dsdn_ev_delete_requested){.target = twin});
}

static int withdraw_rent(struct dsdn *client, void *unused, struct dsdn_error *error)
{
    (void)unused;
    return dsdn_withdraw_rent(client, 0, error);
}

static int take_the_money(struct dsdn *client, void *unused, struct dsdn_error *error)
{
    uint64_t balance = 0, fee = 0;
    (void)unused;
    int rc = dsdn_transfer_tokens(client, network.users[RESTORER]->key.public_key, 1, &fee, error);
    if (!rc) rc = dsdn_get_balance(client, NULL, &balance, error);
    return rc ? rc
              : dsdn_transfer_tokens(client, network.users[RESTORER]->key.public_key, balance - 2 * fee, NULL,
                                     error);
}

static void steal_key(struct user *owner)
{
    struct test_file junk = file;
    junk.seed++;
    SIM_CHECK(user_run(owner, action_delete, &file, NULL) == DSDN_E_INCOMPLETE, "the lock was not explained");
    USER_DOES(owner, declare_and_delete_twin, NULL);
    USER_DOES(owner, action_put, &junk);
    USER_DOES(owner, send_every_type, NULL);
    for (uint32_t i = 0; i < network.node_cnt; i++) daemon_kill(network.nodes[i]);
    USER_DOES(owner, report_holders, NULL);
    sim_run(15 * MINUTE);
    USER_DOES(owner, remove_everything, NULL);
    for (uint32_t i = 0; i < network.node_cnt; i++) daemon_start(network.nodes[i]);
    SIM_AWAIT(running_copies() == COPIES, HOUR);
    USER_DOES(owner, withdraw_rent, NULL);
    USER_DOES(owner, take_the_money, NULL);
}

/* ---- the network ---- */

static void raise_price_tenfold(void)
{
    for (int64_t price = PRICE; price < 10 * (int64_t)PRICE; price += price / 4) {
        const struct dsdn_ev_param_changed e = {.key = {(const uint8_t *)"storage_price", 13},
                                                .old_value = price,
                                                .new_value = price + price / 4,
                                                .effective = celestia.height + 20};
        network_force_event(state(), dsdn_EVENT_param_changed, &e);
        SIM_AWAIT(DSDN_SETTING(state(), storage_price) == e.new_value, HOUR);
    }
}

static void replace_a_holder(void)
{
    uint32_t dead = 0;
    uint8_t lease[32];
    while (!replica_on(network.nodes[dead])) dead++;
    machine_lose_power(network.nodes[dead]->machine);
    SIM_AWAIT(running_copies() == COPIES, 4 * HOUR);
    sim_run(10 * MINUTE);
    dsdn_lock_lease_key(object_key, lease);
    for (uint32_t i = 0; i < network.node_cnt; i++)
        SIM_CHECK(i == dead || dsdn_rent_earned(state(), lease, network.nodes[i]->key.public_key,
                                                dsdn_head(state())->time_ms),
                  "node %u earns nothing", i);
}

/* ---- a new home ---- */

static void count_locked(void *cnt, const struct dsdn_entry *e)
{
    *(uint32_t *)cnt += e->locked_ms && e->state == DSDN_ENTRY_CURRENT && strcmp(e->name, file.name) == 0;
}

static int restore(struct dsdn *client, void *unused, struct dsdn_error *error)
{
    uint32_t cnt = 0;
    (void)unused;
    client->key = network.users[OWNER]->key;
    int rc = dsdn_list_files(client, NULL, count_locked, &cnt, error);
    SIM_CHECK(rc || cnt == 1, "the locked file is not listed");
    return rc ? rc : action_get(client, &file, error);
}

SCENARIO(retention_lock, 1)
{
    file = (struct test_file){.name = "ledger", .seed = seed, .size = 1100000};
    network_create(seed,
                   (struct network_plan){
                       .nodes = COPIES + 1,
                       .users = 2,
                       .parameters =
                           "fork_window=20 ring_wait_ms=0 rent_grace_ms=600000 price_notice=1 "
                           "answer_ms=600000 leave_ms=1800000 storage_price=66666666 row_deposit=1000000"});
    network_start();
    struct user *owner = network.users[OWNER];
    USER_DOES(owner, action_put, &file);
    uint32_t object = dsdn_query_object(state(), owner->key.public_key, file.object);
    memcpy(object_key, dsdn_object_at(state(), object)->object, 32);
    memcpy(chunk_key, dsdn_chunk_at(state(), dsdn_query_chunk(state(), object, 1))->chunk, 32);
    owner->options.confirm = decline;
    SIM_CHECK(user_run(owner, lock, NULL, NULL) == DSDN_E_INTERRUPTED, "a declined lock was set");
    owner->options.confirm = NULL;
    USER_DOES(owner, lock, NULL);

    steal_key(owner);
    raise_price_tenfold();
    SIM_AWAIT(dsdn_rent_ended(state(), owner->key.public_key), 2 * HOUR);
    replace_a_holder();
    USER_DOES(owner, take_the_money, NULL); /* what the junk had deposited */
    SIM_CHECK(dsdn_chain_balance(state(), owner->key.public_key) < TOKEN / 100, "the owner still has tokens");
    USER_DOES(network.users[RESTORER], restore, NULL);
    network_end();
}
