#include "roles/game/queries.h"

#include "log/hash.h"
#include "roles/wasm/machine.h"
#include "roles/work/queries.h"
#include "statemachine/partial.h"

enum { BY_WORKLOAD, BY_DEFENDER, BY_CHALLENGER };

void dsdn_game_key(const uint8_t challenger[32], const uint8_t challenge[32], uint8_t key[32])
{
    uint8_t message[64];
    memcpy(message, challenger, 32);
    memcpy(message + 32, challenge, 32);
    dsdn_tagged("dsdn/game/2", message, sizeof message, key);
}

enum dsdn_game_stage dsdn_game_stage(const struct dsdn_state *s, const struct dsdn_row_game *game)
{
    uint32_t result = dsdn_execution_find(s, game->workload);
    if (result == DSDN_NO_ROW || !(dsdn_work_liable(dsdn_execution_at(s, result)) >> game->seat % DSDN_WORK_SEATS & 1))
        return DSDN_GAME_MOOT;
    if (!dsdn_zero32(game->list)) return DSDN_GAME_PICK;
    return game->moves && game->hi - game->lo <= 1 ? DSDN_GAME_STEP : DSDN_GAME_LIST;
}

uint64_t dsdn_game_part(const struct dsdn_row_game *game)
{
    uint64_t steps = game->hi - game->lo;
    if (game->moves < 2) return DSDN_WASM_INTERVAL; /* what the node committed to before it was asked */
    return steps > 65536 ? 65536 : steps > 256 ? 256 : 1;
}

uint32_t dsdn_game_parts(const struct dsdn_row_game *game)
{
    uint64_t part = dsdn_game_part(game), steps = game->hi - game->lo;
    return (uint32_t)(steps / part + (steps % part != 0));
}

bool dsdn_game_committed(const struct dsdn_state *s, const struct dsdn_row_game *game,
                         const struct dsdn_list *roots)
{
    struct dsdn_wasm_extent trace = {.len = roots->len};
    uint32_t row = dsdn_execution_find(s, game->workload);
    uint8_t hash[32];
    dsdn_wasm_area_root(roots->items, roots->len, trace.root);
    dsdn_wasm_trace_hash(&trace, hash);
    return row != DSDN_NO_ROW && dsdn_equal32(hash, dsdn_execution_at(s, row)->trace_root);
}

bool dsdn_game_defends(const struct dsdn_state *s, const struct dsdn_row_game *game, const uint8_t key[32])
{
    if (dsdn_equal32(key, game->operator)) return true;
    uint32_t node = dsdn_equal32(key, game->node) ? dsdn_node_find(s, key) : DSDN_NO_ROW;
    return node != DSDN_NO_ROW && dsdn_equal32(dsdn_node_at(s, node)->operator, game->operator);
}

static bool any(const struct dsdn_state *s, uint32_t index, const uint8_t *prefix, uint32_t len)
{
    struct dsdn_walk w;
    if (dsdn_table_is_empty(&s->tables[dsdn_TABLE_game])) return false;
    dsdn_walk_begin(&w, &s->tables[dsdn_TABLE_game], index, prefix, len);
    return dsdn_walk_next(&w) != DSDN_NO_ROW;
}

bool dsdn_game_about(const struct dsdn_state *s, const uint8_t workload[32])
{
    return any(s, BY_WORKLOAD, workload, 32);
}

bool dsdn_game_against(const struct dsdn_state *s, const uint8_t node[32], const uint8_t operator[32])
{
    uint8_t prefix[64];
    uint32_t worker = dsdn_worker_find(s, node);
    if (worker != DSDN_NO_ROW && dsdn_worker_at(s, worker)->pledges) return true;
    memcpy(prefix, node, 32);
    memcpy(prefix + 32, operator, 32);
    return any(s, BY_DEFENDER, prefix, sizeof prefix);
}

void dsdn_games_of_node(struct dsdn_walk *w, const struct dsdn_state *s, const uint8_t node[32])
{
    dsdn_walk_begin(w, &s->tables[dsdn_TABLE_game], BY_DEFENDER, node, 32);
}

void dsdn_games_of_challenger(struct dsdn_walk *w, const struct dsdn_state *s, const uint8_t challenger[32])
{
    dsdn_walk_begin(w, &s->tables[dsdn_TABLE_game], BY_CHALLENGER, challenger, 32);
}
