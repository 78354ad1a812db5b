/* erasure.c: erasure-coded files survive dead nodes, and are rebuilt. */
#include "tests/simulator/scenario.h"

#include "roles/storage/queries.h"
#include "roles/storage/stripe.h"

#include <stdio.h>
#include <unistd.h>

/* ---- the log ---- */

static const struct dsdn_state *state(void)
{
    return daemon_state(network.coordinator);
}

static uint32_t object_row(const uint8_t object[32])
{
    return dsdn_query_object(state(), network.users[0]->key.public_key, object);
}

static uint32_t chunk_row(const uint8_t object[32], uint32_t index)
{
    return dsdn_query_chunk(state(), object_row(object), index);
}

static const struct dsdn_row_chunk *chunk_of(const uint8_t object[32], uint32_t index)
{
    return dsdn_chunk_at(state(), chunk_row(object, index));
}

/* The node with a live replica of a chunk, or NULL. */
static struct daemon *holder_of(const uint8_t object[32], uint32_t index)
{
    for (uint32_t i = 0; i < network.node_cnt; i++) {
        uint32_t node = dsdn_node_find(state(), network.nodes[i]->key.public_key);
        uint32_t replica = node == DSDN_NO_ROW ? DSDN_NO_ROW : dsdn_query_replica(state(), chunk_row(object, index), node);
        if (replica != DSDN_NO_ROW && dsdn_replica_at(state(), replica)->state == DSDN_REPLICA_LIVE) return network.nodes[i];
    }
    return NULL;
}

/* Of chunks [first, first + cnt), those that are live on a running node.  No node may have two. */
static uint32_t pieces_up(const struct test_file *f, uint32_t first, uint32_t cnt)
{
    uint32_t up = 0;
    for (uint32_t i = first; i < first + cnt; i++) {
        const struct daemon *d = holder_of(f->object, i);
        for (uint32_t j = first; d && j < i; j++) SIM_CHECK(holder_of(f->object, j) != d, "%s has two pieces", d->machine->name);
        up += d && daemon_running(d);
    }
    return up;
}

static bool is_whole(const struct test_file *f)
{
    uint32_t manifests = f->parity + 1, n = f->data + f->parity;
    bool whole = pieces_up(f, 0, manifests) == manifests;
    for (uint32_t i = manifests; i < dsdn_object_at(state(), object_row(f->object))->chunk_count; i += n) whole &= pieces_up(f, i, n) == n;
    return whole;
}

/* ---- users ---- */

struct range {
    const struct test_file *file;
    uint64_t at, end;
};

static int compare_range(void *range, const void *bytes, size_t len)
{
    struct range *r = range;
    SIM_CHECK(test_file_matches(r->file, r->at, bytes, len), "a range of %s came back with other bytes", r->file->name);
    r->at += len;
    return DSDN_OK;
}

static int action_get_range(struct dsdn *client, void *range, struct dsdn_error *error)
{
    struct range *r = range;
    const struct dsdn_get_options get = {
        .struct_size = sizeof get, .file = r->file->name, .write = compare_range, .self = r, .offset = r->at, .len = r->end - r->at};
    int rc = dsdn_get_file(client, &get, NULL, error);
    SIM_CHECK(rc || r->at == r->end, "a range of %s has the wrong length", r->file->name);
    return rc;
}

struct query {
    struct dsdn_status_options options;
    struct dsdn_file_status status;
};

static int action_status(struct dsdn *client, void *query, struct dsdn_error *error)
{
    struct query *q = query;
    return dsdn_get_status(client, &q->options, &q->status, error);
}

static void check_status(const struct test_file *f, uint32_t copies, int code)
{
    struct query q = {{.struct_size = sizeof q.options, .file = f->name, .verify = true}, {.struct_size = sizeof q.status}};
    int rc = user_run(network.users[0], action_status, &q, NULL);
    SIM_CHECK(rc == code && q.status.copies == copies && q.status.verified == copies, "status %d: %u copies, %u verified", rc,
              q.status.copies, q.status.verified);
    SIM_CHECK(q.status.wanted == f->parity + 1 && q.status.erasure_data == f->data && q.status.erasure_parity == f->parity,
              "the status has another code");
}

static void read_back(struct test_file *f)
{
    char target[80] = "/object/", header[64];
    struct range range = {f, sim_random(f->size), 0};
    range.end = range.at + 1 + sim_random(f->size - range.at);
    if (f->is_public) {
        dsdn_hex_encode(f->object, 32, target + strlen(target));
        struct response r = http_get(network.users[0]->machine, network.gateway, target);
        SIM_CHECK(r.status == 200, "the gateway responded %ld %.200s", r.status, r.body);
        SIM_CHECK(r.len == f->size && test_file_matches(f, 0, (const uint8_t *)r.body, r.len), "the gateway sent other bytes");
        (void)snprintf(header, sizeof header, "Range: bytes=%llu-%llu", (unsigned long long)range.at, (unsigned long long)range.end - 1);
        r = http_get_with(network.users[0]->machine, network.gateway, target, header);
        SIM_CHECK(r.status == 206 && r.len == range.end - range.at && test_file_matches(f, range.at, (const uint8_t *)r.body, r.len),
                  "the gateway responded %ld with %zu bytes to %s", r.status, r.len, header);
    } else {
        USER_DOES(network.users[0], action_get, f);
        USER_DOES(network.users[0], action_get_range, &range);
    }
}

static void check_refused(struct test_file file, int code, const char *words)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    int rc = user_run(network.users[0], action_put, &file, &error);
    SIM_CHECK(rc == code && strstr(error.message, words), "the upload ended with %d: %s", rc, error.message);
}

/* ---- scenarios ---- */

/* Kills running nodes among the first twelve. */
static void kill_some(uint32_t cnt)
{
    while (cnt) {
        struct daemon *d = network.nodes[sim_random(12)];
        if (!daemon_running(d)) continue;
        machine_lose_power(d->machine);
        cnt--;
    }
}

static uint32_t live_in_log(const struct test_file *f)
{
    uint32_t live = 0;
    for (uint32_t i = 5; i < 17; i++) live += chunk_of(f->object, i)->live_cnt;
    return live;
}

SCENARIO(erasure, 2)
{
    struct test_file files[] = {{.name = "private", .seed = seed, .size = 2200001, .data = 8, .parity = 4},
                                {.name = "public", .seed = seed + 1, .size = 1100000, .is_public = true, .data = 8, .parity = 4},
                                {.name = "small", .seed = seed + 2, .size = 5000, .data = 8, .parity = 4}};
    network_create(seed, (struct network_plan){.nodes = 12, .users = 1, .gateway = true, .parameters = EARLY_REPAIR});
    network_start();
    sim_run(5 * MINUTE); /* new nodes wait for their places on the ring */
    uint64_t start_ms = sim.now_ms;
    for (int i = 0; i < 3; i++) USER_DOES(network.users[0], action_put, &files[i]);
    SIM_CHECK(sim.now_ms - start_ms < 4 * MINUTE, "the pieces of a stripe were assigned one batch at a time");
    uint64_t stored = 0;
    uint32_t in_zone[10] = {0};
    for (uint32_t i = 0; i < 17; i++) {
        stored += chunk_of(files[0].object, i)->size;
        uint32_t *cnt = &in_zone[holder_of(files[0].object, i)->zone[5] - '0'];
        SIM_CHECK(i >= 5 || ++*cnt <= 4, "all copies of the manifest are in one zone");
    }
    SIM_CHECK(stored * 100 <= files[0].size * 155, "%llu bytes are stored", (unsigned long long)stored);
    check_status(&files[0], 5, DSDN_OK);

    kill_some(4);
    for (int i = 0; i < 3; i++) read_back(&files[i]); /* the log still names the dead nodes */
    check_status(&files[0], 1, DSDN_E_PROOF);

    /* Eight nodes: the files stay readable, and no node takes a second piece of a stripe. */
    sim_set_idle(MINUTE);
    SIM_AWAIT(live_in_log(&files[0]) == 8, 6 * HOUR);
    sim_run(10 * MINUTE);
    sim_set_idle(SECOND);
    SIM_CHECK(pieces_up(&files[0], 5, 12) == 8 && is_whole(&files[2]), "eight nodes hold other pieces than they should");
    read_back(&files[1]);
    const char *metrics = http_get(network.users[0]->machine, network.coordinator, "/metrics").body;
    SIM_CHECK(strstr(metrics, "\ndsdn_chunks_degraded 8\n") && strstr(metrics, "\ndsdn_chunks_unavailable 0\n"), "wrong metrics");
    check_status(&files[0], 1, DSDN_OK);
    check_refused((struct test_file){.name = "late", .size = 10, .data = 8, .parity = 4}, DSDN_E_INCOMPLETE, "needs 12 nodes, but only 8");

    for (int i = 0; i < 4; i++) node_add();
    SIM_AWAIT(is_whole(&files[0]) && is_whole(&files[1]) && is_whole(&files[2]), HOUR);
    kill_some(4); /* every rebuilt piece is needed now */
    for (int i = 0; i < 2; i++) read_back(&files[i]);
    for (uint32_t i = 5; pieces_up(&files[0], 5, 12) == 8; i++) machine_lose_power(holder_of(files[0].object, i)->machine);
    SIM_CHECK(user_run(network.users[0], action_get, &files[0], NULL), "seven pieces gave a file");
    network_end();
}

/* Deletes the file of a chunk from a node's disk, and returns its path. */
static const char *lose_file(struct daemon *d, const struct dsdn_row_chunk *chunk)
{
    static char path[200];
    char hex[65];
    dsdn_hex_encode(dsdn_chunk_content(chunk), 32, hex);
    (void)snprintf(path, sizeof path, "%s/chunks/objects/%.2s/%s", d->data, hex, hex);
    daemon_stop(d);
    SIM_CHECK(!remove(path), "cannot remove %s", path);
    daemon_start(d);
    return path;
}

/* Pieces that take several windows to decode.  One node loses a piece and rebuilds it; then another one dies. */
static void long_pieces(uint64_t seed, uint64_t size)
{
    struct test_file file = {.name = "file", .seed = seed, .size = size, .data = 2, .parity = 1};
    network_create(seed, (struct network_plan){.nodes = 3, .users = 1});
    network_start();
    sim_run(5 * MINUTE);
    USER_DOES(network.users[0], action_put, &file);
    SIM_AWAIT(is_whole(&file), CELESTIA_BLOCK_MS / 2); /* the client may read the block first */
    struct daemon *first = holder_of(file.object, 2), *second = holder_of(file.object, 3);
    const char *path = lose_file(first, chunk_of(file.object, 2));
    SIM_AWAIT(!access(path, F_OK), HOUR);
    SIM_AWAIT(is_whole(&file), HOUR);
    machine_lose_power(second->machine);
    read_back(&file);
    network_end();
}

SCENARIO(erasure_long_pieces, 1)
{
    long_pieces(seed, 4500000);
}

/* Several stripes. */
SCENARIO(erasure_large_file, 0)
{
    long_pieces(seed, 100000000);
}

static int action_submit(struct dsdn *client, void *json, struct dsdn_error *error)
{
    return dsdn_submit_events(client, json, strlen(json), NULL, error);
}

/* Declares a stripe 1+1 whose pieces are the chunks of two different files.  Nodes that have those chunks prove them. */
static void declare_false_stripe(const uint8_t object[32], const struct test_file files[2])
{
    char json[2000], name[65], owner[65], content[65], root[65];
    uint32_t size = chunk_of(files[0].object, 0)->size;
    dsdn_hex_encode(object, 32, name);
    dsdn_hex_encode(network.users[0]->key.public_key, 32, owner);
    int at = snprintf(json, sizeof json,
                      "[{\"type\": \"ObjectDeclared\", \"payload\": {\"object\": \"%s\", \"owner\": \"%s\", \"size\": \"%u\", "
                      "\"chunk_count\": 2, \"rf\": 1, \"visibility\": 0, \"enc\": 1, \"manifest\": null}}",
                      name, owner, 2 * size);
    for (uint32_t row = 0; row < 2; row++) {
        dsdn_hex_encode(dsdn_chunk_content(chunk_of(files[row].object, 0)), 32, content);
        dsdn_hex_encode(chunk_of(files[row].object, 0)->leaf_root, 32, root);
        at += snprintf(json + at, sizeof json - (size_t)at,
                       ", {\"type\": \"ChunkDeclared\", \"payload\": {\"chunk\": \"%s\", \"object\": \"%s\", \"index\": %u, \"size\": \"%u\", "
                       "\"leaf_size\": 262144, \"leaf_root\": \"%s\", \"ec\": [{\"k\": 1, \"n\": 2, \"row\": %u}]}}%s",
                       content, name, row, size, root, row, row ? "]" : "");
    }
    USER_DOES(network.users[0], action_submit, json);
}

static uint32_t failures(const uint8_t object[32])
{
    const uint32_t *nodes;
    return dsdn_rebuild_failures(state(), chunk_row(object, 1), &nodes);
}

SCENARIO(erasure_inconsistent, 1)
{
    static const uint8_t object[32] = {1};
    struct test_file files[2] = {{.name = "a", .seed = 1, .size = 300000, .copies = 2}, {.name = "b", .seed = 2, .size = 300000, .copies = 2}};
    network_create(seed, (struct network_plan){.nodes = 2, .users = 1, .parameters = EARLY_REPAIR});
    network_start();
    sim_run(5 * MINUTE);
    for (int i = 0; i < 2; i++) USER_DOES(network.users[0], action_put, &files[i]);
    declare_false_stripe(object, files);
    SIM_AWAIT(object_row(object) != DSDN_NO_ROW, MINUTE);
    SIM_AWAIT(holder_of(object, 0) && holder_of(object, 1), HOUR);
    for (int i = 0; i < 2; i++) USER_DOES(network.users[0], action_delete, &files[i]);
    lose_file(holder_of(object, 0), chunk_of(object, 1)); /* left over from the deleted file */
    machine_lose_power(holder_of(object, 1)->machine);
    for (int i = 0; i < 4; i++) node_add();
    SIM_AWAIT(failures(object) == DSDN_REBUILD_FAILURES, HOUR);
    for (int minute = 0; minute < 10; minute++) { /* a fourth node is free */
        SIM_CHECK(!chunk_of(object, 1)->holders_cnt, "the piece was assigned again");
        sim_run(MINUTE);
    }
    network_end();
}
