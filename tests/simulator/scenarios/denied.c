/* denied.c: nodes that refuse content (docs/reference/blocked-content.md). */
#include "tests/simulator/scenario.h"

#include "roles/storage/queries.h"

#include <stdio.h>

static const struct dsdn_state *state(void)
{
    return daemon_state(network.coordinator);
}

static uint32_t node_row(uint32_t i)
{
    return dsdn_node_find(state(), network.nodes[i]->key.public_key);
}

static const struct dsdn_row_node *node(uint32_t i)
{
    return dsdn_node_at(state(), node_row(i));
}

static uint32_t object_row(uint32_t user, const struct test_file *f)
{
    return dsdn_query_object(state(), network.users[user]->key.public_key, f->object);
}

/* NULL empties the list. */
static void deny(uint32_t i, const uint8_t *key)
{
    char hex[65] = "";
    FILE *list = fopen(network.nodes[i]->options.node.denied, "w");
    if (key) dsdn_hex_encode(key, 32, hex);
    SIM_CHECK(list && fprintf(list, "%s\n", hex) > 0 && !fclose(list), "cannot write the list");
}

static void restart_with_list(uint32_t i, bool erases)
{
    static char paths[NODES_MAX][64];
    struct daemon *d = network.nodes[i];
    daemon_stop(d);
    (void)snprintf(paths[i], sizeof paths[i], "%s/denied", d->machine->name);
    d->options.node.denied = paths[i];
    d->options.node.erases_denied = erases;
    deny(i, NULL);
    daemon_start(d);
    SIM_AWAIT(daemon_live(d), MINUTE);
}

static bool status_has(uint32_t i, const char *text)
{
    return strstr(http_get(network.nodes[i]->machine, network.nodes[i], "/status").body, text);
}

static bool disk_is_empty(uint32_t i)
{
    return status_has(i, "\"stored_bytes\":0,\"staged_bytes\":0,\"trash_bytes\":0,");
}

static bool has_all_copies(void)
{
    const struct dsdn_table *chunks = &state()->tables[dsdn_TABLE_chunk];
    for (uint32_t row = 0; row < chunks->row_end; row++) {
        const struct dsdn_row_chunk *k = dsdn_chunk_at(state(), row);
        if (dsdn_table_live(chunks, row) && k->live_cnt < dsdn_object_at(state(), k->object)->rf)
            return false;
    }
    return true;
}

static void put_files(struct test_file *files, uint32_t from, uint32_t to)
{
    for (uint32_t i = from; i < to; i++) {
        files[i].name[0] = (char)('a' + i);
        files[i].seed = i + 1;
        if (!files[i].size) files[i].size = 9000;
        USER_DOES(network.users[0], action_put, &files[i]);
    }
}

static void give_up_an_owner(uint64_t seed, bool erases)
{
    enum { EARLY = 4, FILES = 7 };
    struct test_file files[FILES] = {{.copies = erases ? 2 : 1}};
    files[1] = files[EARLY] = (struct test_file){.size = 1100000, .data = 2, .parity = 1};
    network_create(seed, (struct network_plan){.nodes = 4, .users = 1});
    network_start();
    put_files(files, 0, EARLY);
    uint32_t refuser = 0, first = dsdn_query_chunk(state(), object_row(0, files), 0);
    while (dsdn_query_replica(state(), first, node_row(refuser)) == DSDN_NO_ROW) refuser++;
    restart_with_list(refuser, erases);
    uint64_t active_since_ms = node(refuser)->status_ms;

    deny(refuser, network.users[0]->key.public_key);
    SIM_AWAIT(!node(refuser)->replica_cnt && has_all_copies(), 5 * MINUTE);
    put_files(files, EARLY, FILES);
    SIM_AWAIT(!node(refuser)->replica_cnt && has_all_copies(), 60 * MINUTE); /* it can be drawn again */
    SIM_CHECK(disk_is_empty(refuser), "denied bytes are on the disk");
    SIM_CHECK(node(refuser)->status_ms == active_since_ms, "the node was quarantined");
    for (uint32_t i = 0; i < FILES; i++) USER_DOES(network.users[0], action_get, &files[i]);
    network_end();
}

SCENARIO(denied_owner, 2)
{
    give_up_an_owner(seed, seed % 2);
}

/* Paid reads make the coordinator probe by reading whole leaves. */
SCENARIO(denied_without_a_successor, 1)
{
    enum { FILES = 10 };
    struct test_file files[FILES] = {{.size = 0}};
    network_create(seed,
                   (struct network_plan){.nodes = 3, .users = 1, .parameters = "network_price=20000000"});
    network_start();
    put_files(files, 0, FILES);
    for (uint32_t i = 0; i < 3; i++) restart_with_list(i, false);
    uint64_t active_since_ms = node(0)->status_ms;
    deny(0, network.users[0]->key.public_key);
    sim_run(30 * MINUTE);
    SIM_CHECK(node(0)->status_ms == active_since_ms && has_all_copies(),
              "the probes have put the node out of service");
    deny(1, files[0].object);
    sim_run(MINUTE);
    USER_DOES(network.users[0], action_get, files);
    deny(2, files[0].object);
    sim_run(MINUTE);
    SIM_CHECK(user_run(network.users[0], action_get, files, &(struct dsdn_error)DSDN_ERROR_INIT),
              "a denied file is served");
    USER_DOES(network.users[0], action_verify, files);
    deny(0, NULL);
    sim_run(MINUTE);
    USER_DOES(network.users[0], action_get, files);
    network_end();
}

SCENARIO(denied_last_copy, 1)
{
    struct test_file file = {.name = "same", .seed = seed, .size = 9000, .is_public = true};
    network_create(seed, (struct network_plan){.nodes = 3, .users = 2});
    network_start();
    for (uint32_t user = 0; user < 2; user++) USER_DOES(network.users[user], action_put, &file);
    for (uint32_t i = 0; i < 3; i++) restart_with_list(i, true);
    deny(0, dsdn_object_at(state(), object_row(0, &file))->object);
    sim_run(MINUTE);
    SIM_CHECK(status_has(0, "\"erased\":0,") && !status_has(0, "\"shared\":0"),
              "the bytes of an allowed object are not kept");
    USER_DOES(network.users[1], action_verify, &file);

    for (uint32_t i = 0; i < 3; i++) deny(i, file.object);
    sim_run(MINUTE);
    bool warned[3];
    for (uint32_t i = 0; i < 3; i++) {
        SIM_CHECK(disk_is_empty(i), "denied bytes are on the disk");
        warned[i] = status_has(i, "stake will be slashed");
        SIM_CHECK(warned[i] == (node(i)->prove_until != 0), "the warning does not match the log");
    }
    SIM_CHECK(warned[0] || warned[1] || warned[2], "no node warns of the slash");
    network_end();
}
