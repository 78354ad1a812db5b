/* dispute_util.h: workloads and disputes under protocol 3.0.0 with the default times and prices.  Each of the three nodes has
 * an operator of its own and 500 tokens of stake.  Static functions only. */
#ifndef DSDN_TESTS_DISPUTE_UTIL_H
#define DSDN_TESTS_DISPUTE_UTIL_H

#include "tests/support/game_util.h"

#include "log/kind.h"
#include "roles/duties/game.h"
#include "roles/game/queries.h"

#define STAKE (500 * TOKEN)
enum { MINUTE = 60000, HOUR = 60 * MINUTE, DAY = 24 * HOUR, WORK_MIN = 1000000, OPERATOR_0 = 10 };

static inline int operator_of(int node)
{
    return OPERATOR_0 + node - NODE_0;
}

static inline uint64_t stake_of(int node)
{
    return dsdn_stake_of(chain_state(&chain), key_bytes(&chain, node), key_bytes(&chain, operator_of(node)), 1);
}

static inline const struct dsdn_row_worker *worker_of(int node)
{
    return dsdn_worker_at(chain_state(&chain), dsdn_worker_find(chain_state(&chain), key_bytes(&chain, node)));
}

static inline void open_disputes(void)
{
    static const int funders[NODES] = {ALICE, ALICE, BOB};
    struct file f;
    rent_open(&chain, (struct chain_options){
                          .version = 3, .parameters = {{"clock_step_ms", 30ll * DAY}, {"row_fee", 0}, {"storage_price", 0}}});
    struct dsdn_state *s = chain_state(&chain);
    for (int node = NODE_0; node < NODE_0 + NODES; node++) {
        const uint8_t *id = key_bytes(&chain, node), *operator = key_bytes(&chain, operator_of(node));
        memcpy(dsdn_node_edit(s, dsdn_node_find(s, id))->operator, operator, 32);
        gives(OK, chain_transfer(&chain, funders[node - NODE_0], operator, STAKE));
        gives(OK, chain_deposit(&chain, operator_of(node), id, 1, STAKE));
    }
    rent_workers(&chain);
    file_make(&f, BOB, 1);
    gives(OK, file_declare(&chain, &f, 3));
    dsdn_object_key(key_bytes(&chain, BOB), f.id, module);
}

/* CAROL submits workload `number`, which becomes `key`. */
static inline void submit(struct run *r, uint32_t number, uint8_t kind, uint8_t replicas, uint8_t consensus)
{
    struct dsdn_wasm_state state;
    uint8_t id[32], hashes[2][32];
    made_key(number, id);
    run_rewind(r);
    machine_state(r->m, &state);
    dsdn_wasm_program_hash(state.areas, hashes[0]);
    dsdn_wasm_bytes_hash(&state.areas[DSDN_WASM_INPUT], hashes[1]);
    struct dsdn_ev_workload_submitted e = {.workload = id,
                                           .kind = kind,
                                           .module = module,
                                           .input = zero,
                                           .store = zero,
                                           .program = kind == DSDN_WORK_WASM ? hashes[0] : zero,
                                           .input_hash = hashes[1],
                                           .state_root_before = state.store_before,
                                           .steps_max = STEPS_MAX,
                                           .cpu = 1,
                                           .memory_mb = 1,
                                           .deadline = chain.time_ms + DAY,
                                           .max_fee = {0, TOKEN},
                                           .replicas = replicas,
                                           .consensus = consensus};
    gives(OK, chain_event(&chain, CAROL, dsdn_EVENT_workload_submitted, &e));
    dsdn_work_key(key_bytes(&chain, CAROL), id, key);
}

static inline int person_of(const uint8_t node[32])
{
    return person_of_node(&chain, dsdn_node_find(chain_state(&chain), node));
}

/* Assigns `key` for 40 minutes, and returns the assigned node. */
static inline int assign(void)
{
    struct dsdn_state *s = chain_state(&chain);
    int node = person_of_node(&chain, dsdn_work_planned(s, dsdn_workload_find(s, key), chain.time_ms));
    struct dsdn_ev_workload_assigned e = {key, key_bytes(&chain, node), chain.time_ms + 40 * MINUTE};
    gives(OK, chain_event(&chain, AUTHORITY, dsdn_EVENT_workload_assigned, &e));
    chain.time_ms += 1000;
    return node;
}

static inline dsdn_outcome commit(int node, const struct said *s)
{
    return chain_event(&chain, node, dsdn_EVENT_execution_committed, &s->e);
}

static inline void heartbeat(int node)
{
    gives(OK, chain_event(&chain, node, dsdn_EVENT_node_heartbeat, &(struct dsdn_ev_node_heartbeat){key_bytes(&chain, node), 0, zero}));
}

/* DAVE challenges the result of `key`; returns the game's row. */
static inline uint32_t challenge(uint32_t number)
{
    uint8_t id[32], game[32];
    made_key(number, id);
    struct dsdn_ev_challenge_opened e = {.challenge = id, .workload = key, .kind = 1, .bond = {0, BOND * TOKEN}};
    gives(OK, chain_event(&chain, DAVE, dsdn_EVENT_challenge_opened, &e));
    dsdn_game_key(key_bytes(&chain, DAVE), id, game);
    return dsdn_game_find(chain_state(&chain), game);
}

/* NULL: it has ended. */
static inline const struct dsdn_row_game *game_at(uint32_t row)
{
    struct dsdn_state *s = chain_state(&chain);
    return dsdn_table_live(&s->tables[dsdn_TABLE_game], row) ? dsdn_game_at(s, row) : NULL;
}

/* The node and DAVE post what their duties say, until neither has anything to post. */
static inline void play(uint32_t row, int node, struct run *defender, struct run *accuser)
{
    static struct dsdn_game_word word;
    static uint8_t roots[DSDN_GAME_ROOTS_MAX][32];
    const struct dsdn_game_run runs[] = {{defender, run_root, run_witness}, {accuser, run_root, run_witness}};
    struct dsdn_list list = {roots[0], 0, 0};
    struct dsdn_state *s = chain_state(&chain);
    while (game_at(row)) {
        union dsdn_decoded e;
        bool defends = dsdn_game_defend(s, row, key_bytes(&chain, node), &runs[0], &word) == DSDN_GAME_SAYS;
        if (!defends && dsdn_game_accuse(s, row, &list, &runs[1], &word) != DSDN_GAME_SAYS) return;
        assert_int_equal(dsdn_event_decode(&dsdn_event_table.events[word.event], 1, word.payload, word.len, &e, NULL), 0);
        if (defends && word.event == dsdn_EVENT_bisection_move) {
            struct dsdn_ev_bisection_move move;
            memcpy(&move, &e, sizeof move);
            memcpy(roots, move.roots.items, move.roots.len);
            list = (struct dsdn_list){roots[0], move.roots.count, move.roots.len};
        }
        gives(OK, chain_event(&chain, defends ? node : DAVE, word.event, &e));
    }
}

#endif
