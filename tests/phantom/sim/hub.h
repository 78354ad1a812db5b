/* hub.h: a simulated hub whose committee is fixed by its genesis, and events to order in it. */
#ifndef TESTS_PHANTOM_SIM_HUB_H
#define TESTS_PHANTOM_SIM_HUB_H

#include "tests/phantom/chain.h"
#include "tests/phantom/sim/sim.h"

/* Node i holds chain_seat(i).  The first `running` nodes are started. */
static inline struct sim_shard *hub_new(struct sim *sim, const struct phantom_row_profile *profile, uint32_t seats, uint32_t running)
{
    struct dsdn_sign_key keys[PHANTOM_SEATS_MAX];
    uint8_t public_keys[PHANTOM_SEATS_MAX][32];
    struct dsdn_genesis genesis;
    for (uint32_t i = 0; i < seats; i++) {
        keys[i] = chain_seat(i);
        memcpy(public_keys[i], keys[i].public_key, 32);
    }
    CHAIN_MUST(phantom_genesis_make(&genesis, profile, (const uint8_t *)public_keys, seats, &chain_error));
    struct sim_shard *hub = sim_add_shard(sim, genesis);
    for (uint32_t i = 0; i < seats; i++) sim_add_node(hub, &keys[i]);
    for (uint32_t i = 0; i < running; i++) sim_start(hub->nodes[i]);
    return hub;
}

/* A transaction that passes `check` and spends an output that does not exist.  Its input's id starts with `number`.  Without
 * `sign`, its witnesses are `padding` zero bytes each. */
static inline uint32_t hub_transaction(const struct sim_shard *hub, uint32_t number, bool sign, uint32_t padding, uint8_t *out)
{
    static struct chain_coin coin;
    static const uint8_t zeros[PHANTOM_WITNESS_MAX];
    if (!coin.value) coin = (struct chain_coin){.value = PHANTOM_COIN, .owner = chain_account(1)};
    dsdn_store32(coin.id, number);
    struct phantom_tx tx = {.input_cnt = 1, .inputs = {chain_input(&coin)}, .output_cnt = 1, .witnesses = {{zeros, padding}}};
    tx.outputs[0] = (struct phantom_rec_output){.value = PHANTOM_COIN / 2, .lock = coin.owner.key};
    uint8_t id[32], signature[64];
    if (sign) {
        phantom_tx_id(&tx, hub->genesis.hash, id);
        CHAIN_MUST(!phantom_schnorr_sign(coin.owner.secret, id, NULL, signature));
        tx.witnesses[0] = (struct dsdn_view){signature, 64};
    }
    uint32_t len;
    CHAIN_MUST(phantom_tx_encode(&tx, out, PHANTOM_TX_MAX, &len, &chain_error));
    return len;
}

static inline size_t hub_frame(uint16_t type, const uint8_t *payload, uint32_t len, uint8_t *out)
{
    dsdn_store16(out, type);
    out[2] = 1;
    uint8_t *start = dsdn_varint_put(out + 3, len);
    memcpy(start, payload, len);
    return (size_t)(start - out) + len;
}

static inline int hub_submit(struct sim_node *node, uint32_t number, uint32_t padding)
{
    static uint8_t payload[PHANTOM_TX_MAX];
    uint32_t len = hub_transaction(node->shard, number, !node->options.skip_signatures, padding, payload);
    return phantom_seat_submit(node->seat, PHANTOM_TYPE_utxo_tx_submitted, 1, payload, len, &chain_error);
}

/* Counts how often the log has each of the transactions 0 to cnt - 1. */
static inline void hub_count(const struct sim_shard *hub, uint32_t cnt, uint32_t *least, uint32_t *most)
{
    uint32_t *times = calloc(cnt, sizeof *times);
    struct dsdn_prepared p = {0};
    CHAIN_MUST(!times);
    for (const struct sim_entry *entry = hub->log; entry < hub->log + hub->log_len; entry++) {
        CHAIN_MUST(dsdn_prepare(&p, &phantom_catalogue, 0, entry->batch.bytes, entry->batch.len, &chain_error));
        for (const struct dsdn_op *op = p.ops; op < p.ops + p.op_cnt; op++) {
            if (phantom_event_table.events[op->event].type != PHANTOM_TYPE_utxo_tx_submitted) continue;
            uint32_t number = dsdn_load32(op->payload + 1);
            if (number < cnt) times[number]++;
        }
    }
    *least = UINT32_MAX, *most = 0;
    for (uint32_t i = 0; i < cnt; i++) {
        if (times[i] < *least) *least = times[i];
        if (times[i] > *most) *most = times[i];
    }
    dsdn_prepared_free(&p);
    free(times);
}

/* Signs a vertex outside any seat, and writes it as a VERTEX message.  The caller has set epoch, number and parents. */
static inline size_t hub_vertex_message(const struct sim_shard *hub, struct phantom_vertex *v, const struct dsdn_sign_key *key,
                                        const uint8_t *payload, size_t len, uint8_t *out)
{
    static struct phantom_payload events;
    CHAIN_MUST(phantom_payload_decode(payload, len, &events, &chain_error));
    phantom_payload_root(&events, v->root);
    v->event_cnt = (uint16_t)events.cnt;
    memcpy(v->genesis, hub->genesis.hash, 32);
    phantom_vertex_sign(v, key);
    out[0] = 2;
    dsdn_store64(out + 1, v->epoch);
    size_t header_len = phantom_vertex_encode(v, out + 9);
    if (len) memcpy(out + 9 + header_len, payload, len);
    return 9 + header_len + len;
}

#endif
