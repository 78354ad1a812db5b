/* declared_days.h: a network that declares one checkpoint a day, a store that keeps them, and a new follower. */
#ifndef DSDN_TESTS_SUPPORT_DECLARED_DAYS_H
#define DSDN_TESTS_SUPPORT_DECLARED_DAYS_H

#include "tests/support/follow_util.h"

#include "services/host/checkpoints.h"
#include "services/host/join_fetch.h"
#include "statemachine/checkpoint.h"

#include <sys/stat.h>

enum { KEYS = 8, EVERY = 1000, NO_SEQUENCER = 1 << KEYS };
#define DAY_MS 86400000ull

static struct net net;
static struct dsdn_sign_key keys[KEYS]; /* the first three are the quorum of the genesis */
static struct path data, download;
static struct dsdn_lines lines = {.fd = -1};
static struct checkpoints server;
static struct join_need follower;
static uint32_t filler_rows; /* make a checkpoint larger */
static const struct net_parameter *days_parameters;

/* validators: bits of `keys`; stakes: NULL for none. */
static struct dsdn_engine *state_of_day(uint64_t day, unsigned validators, const uint64_t *stakes)
{
    struct dsdn_engine *e;
    need(dsdn_engine_new(&dsdn_catalogue, NULL, &e, &error));
    need(dsdn_engine_genesis(e, net.genesis.bytes, net.genesis.len, &error));
    struct dsdn_state *s = dsdn_engine_state_for_restore(e);
    struct dsdn_sys_row_head *head = dsdn_sys_head_edit(s, 0);
    head->sequence = day * EVERY + 1;
    head->origin_height = START + day * EVERY;
    head->time_ms = head->origin_time = day * DAY_MS;
    need(dsdn_table_reserve(&s->tables[dsdn_sys_TABLE_validator], KEYS, &error));
    for (int i = 0; i < KEYS; i++) {
        if (!(validators >> i & 1)) continue;
        struct dsdn_sys_row_validator *v = dsdn_sys_validator_edit(s, dsdn_sys_validator_insert(s, keys[i].public_key));
        v->status = 1;
        v->stake = stakes ? stakes[i] : 0;
    }
    uint8_t first[40] = {0};
    dsdn_store64_be(first, EVERY);
    need(dsdn_table_reserve(&s->tables[dsdn_sys_TABLE_attestation], 1, &error));
    if (day > 1) memset(dsdn_sys_attestation_edit(s, dsdn_sys_attestation_insert(s, first))->root, 7, 32);
    need(dsdn_table_reserve(&s->tables[dsdn_sys_TABLE_heartbeat], filler_rows + 1, &error));
    for (uint32_t i = 0; i < filler_rows; i++) {
        uint8_t node[32] = {0};
        dsdn_store32_be(node, i);
        (void)dsdn_sys_heartbeat_insert(s, node);
    }
    dsdn_state_settle(s);
    return e;
}

static void add_declaration(const struct dsdn_sign_key *key, uint64_t sequence, const uint8_t root[32])
{
    uint8_t payload[40];
    dsdn_store64(payload, sequence);
    memcpy(payload + 8, root, 32);
    need(dsdn_batch_builder_begin(net.builder, key ? DSDN_BUNDLE_POOL : DSDN_BUNDLE_AUTHORITY, key ? key->public_key : NULL,
                                  key ? sequence : 0, 0, &error));
    need(dsdn_batch_builder_event(net.builder, 0x0003, 1, payload, sizeof payload, &error));
    need(dsdn_batch_builder_end(net.builder, net.genesis.hash, key, &error));
}

/* The coordinator writes that day's checkpoint and applies a batch with declarations by `signers` and the sequencer. */
static void pass_day(uint64_t day, unsigned validators, unsigned signers)
{
    struct dsdn_engine *e = state_of_day(day, validators, NULL);
    struct dsdn_checkpoint_info info;
    struct dsdn_view batch;
    struct dsdn_header header = {.sequence = day * EVERY + 9, .origin = {START + day * EVERY + 9, day * DAY_MS, {1}}};
    char name[64];
    snprintf(name, sizeof name, "log/checkpoints/%012llu.checkpoint", (unsigned long long)day * EVERY);
    need(dsdn_checkpoint_write(e, (struct dsdn_view){net.genesis.bytes, net.genesis.len}, 1, &dsdn_io_system,
                               sub(&data, name).text, &info, &error));
    dsdn_batch_builder_reset(net.builder);
    if (!(signers & NO_SEQUENCER)) add_declaration(NULL, day * EVERY, info.roots.state);
    for (int i = 0; i < KEYS; i++)
        if (signers >> i & 1) add_declaration(&keys[i], day * EVERY, info.roots.state);
    memcpy(header.genesis, net.genesis.hash, 32);
    memcpy(header.publisher, net.authority.public_key, 32);
    need(dsdn_batch_builder_finish(net.builder, &header, &net.authority, &batch, &error));
    need(dsdn_prepare(&net.prepared, &dsdn_catalogue, dsdn_engine_seed(e), batch.bytes, batch.len, &error));
    checkpoints_applied(&server, dsdn_engine_state(e), &net.prepared);
    dsdn_engine_free(e);
    follower.now_ms = day * DAY_MS + 1;
}

static void start_server(void)
{
    server = (struct checkpoints){.data = data.text, .genesis = &net.genesis, .lines = &lines};
    need(checkpoints_open(&server, &error));
}

static void days_open(void)
{
    net_open(&net, true, days_parameters);
    for (int i = 0; i < KEYS; i++) key_make(&keys[i], (uint8_t)(40 + i));
    memcpy(keys, net.member, sizeof net.member);
    data = scratch_make();
    download = sub(&data, "download");
    assert_int_equal(mkdir(sub(&data, "log").text, 0700) | mkdir(sub(&data, "log/checkpoints").text, 0700), 0);
    start_server();
    follower = (struct join_need){.catalogue = &dsdn_catalogue, .height = START, .pruned = true};
    need(dsdn_signers_of(dsdn_engine_state(net_state(&net, GENESIS)), &follower.signers, &error));
}

static void days_close(void)
{
    dsdn_signers_free(&follower.signers);
    scratch_remove(&data);
    net_close(&net);
}

#endif
