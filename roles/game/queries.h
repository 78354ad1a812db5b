/* queries.h: results that somebody doubts: pure functions of the state.  Rules: docs/rules/game.md.  What
 * a party has to say: roles/duties/game.h. */
#ifndef DSDN_ROLES_GAME_QUERIES_H
#define DSDN_ROLES_GAME_QUERIES_H

#include "roles/tables.h"
#include "statemachine/catalogue.h"

/* dsdn_game_key: the key of what `challenger` calls `challenge`. */
void dsdn_game_key(const uint8_t challenger[32], const uint8_t challenge[32], uint8_t key[32]);

/* A game is about steps lo to hi of a run.  At first the defender lists the states at its ends and after each
 * part; the challenger picks a part, which becomes lo to hi, and so on until one step is left. */
enum dsdn_game_stage {
    DSDN_GAME_LIST, /* the defender has to list */
    DSDN_GAME_PICK, /* the challenger has to pick */
    DSDN_GAME_STEP, /* somebody has to prove the one step; it is the defender's turn */
    DSDN_GAME_MOOT, /* the defender has lost another game about the result: nothing happens until the turn ends */
};
enum dsdn_game_stage dsdn_game_stage(const struct dsdn_state *s, const struct dsdn_row_game *game);

/* Steps of a part: all have as many but perhaps the last.  The parts are numbered from 1 on. */
uint64_t dsdn_game_part(const struct dsdn_row_game *game);
uint32_t dsdn_game_parts(const struct dsdn_row_game *game);

/* dsdn_game_committed: is this the trace that the node committed to, before anybody asked?  The first list
 * has to be. */
bool dsdn_game_committed(const struct dsdn_state *s, const struct dsdn_row_game *game,
                         const struct dsdn_list *roots);

/* dsdn_game_defends: may this key speak for the defender?  Who answers for the result may, and the node while
 * it is his. */
bool dsdn_game_defends(const struct dsdn_state *s, const struct dsdn_row_game *game, const uint8_t key[32]);

/* Between batches, and in deadlines: is there a game about a workload, or one for which `operator` answers
 * with what he staked behind a node, now or after its present defender has lost? */
bool dsdn_game_about(const struct dsdn_state *s, const uint8_t workload[32]);
bool dsdn_game_against(const struct dsdn_state *s, const uint8_t node[32], const uint8_t operator[32]);

/* Begin a walk (dsdn_walk_next) through rows `game`: of a node that computed, of a challenger. */
void dsdn_games_of_node(struct dsdn_walk *w, const struct dsdn_state *s, const uint8_t node[32]);
void dsdn_games_of_challenger(struct dsdn_walk *w, const struct dsdn_state *s, const uint8_t challenger[32]);

#endif
