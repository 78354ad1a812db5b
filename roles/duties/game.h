/* game.h: what the two sides of a game about a result have to post now, by the log (docs/rules/game.md).
 *
 * Both run the workload themselves, and know its states.  A node that computed it looks at the games of its
 * own key (dsdn_games_of_node), who doubts a result at his (dsdn_games_of_challenger), after every batch that
 * they applied:
 *
 *     switch (dsdn_game_defend(state, game, key, &run, word)) {    or dsdn_game_accuse(state, game, &list,
 * &run, word) case DSDN_GAME_WAITS: it is the other's turn, or the game is moot case DSDN_GAME_SAYS:  post
 * word->event, version 1, with word->payload, signed by the key, as a direct bundle; the turn is lost at
 * column due_ms of the row case DSDN_GAME_LATER: the run could not answer now: ask again case DSDN_GAME_LOST:
 * there is nothing to say that would help
 *     }
 *
 * Everything follows from the state and the run: who was restarted says the same again, and saying it twice
 * does no harm.
 *
 * To doubt a result is to run the workload and to find another value in row execution: output_hash,
 * output_bytes, state_root_after, instructions or trace_root.  Then ChallengeOpened opens a game, while
 * until_ms of that row is not 0. */
#ifndef DSDN_ROLES_DUTIES_GAME_H
#define DSDN_ROLES_DUTIES_GAME_H

#include "log/codec.h"
#include "roles/wasm/judge.h"
#include "statemachine/state.h"

#define DSDN_GAME_ROOTS_MAX 2050u /* of one list: a run of 2^35 steps, and its end */

/* How a run is asked.  `self` is handed to both. */
struct dsdn_game_run {
    void *self;
    /* The root of the state after so many steps; of a run that ended before, the root of its end.  One call
     * of a duty asks for ascending steps, at most DSDN_GAME_ROOTS_MAX.  False: not now. */
    bool (*root)(void *self, uint64_t step, uint8_t root[32]);
    /* The witness of the step that follows that state (roles/wasm/witness.h); returns its length, 0: not now.
     */
    uint32_t (*witness)(void *self, uint64_t step, uint8_t out[DSDN_WASM_WITNESS_MAX]);
};

enum dsdn_game_duty { DSDN_GAME_WAITS, DSDN_GAME_SAYS, DSDN_GAME_LATER, DSDN_GAME_LOST };

struct dsdn_game_word {
    uint16_t event; /* index in the catalogue */
    uint32_t len;
    uint8_t payload[32 * DSDN_GAME_ROOTS_MAX + 64];
    uint8_t room[32 * DSDN_GAME_ROOTS_MAX]; /* for the functions here */
};

/* dsdn_game_defend: what `key`, the node or who answers for it, has to post in a game (a row of table game).
 */
enum dsdn_game_duty dsdn_game_defend(const struct dsdn_state *s, uint32_t game, const uint8_t key[32],
                                     const struct dsdn_game_run *run, struct dsdn_game_word *word);

/* dsdn_game_accuse: what the challenger has to post.  `list` are the roots of the defender's newest
 * BisectionMove, event number list_ordinal of the log; while there is none, or the defender has his turn, it
 * may be empty. */
enum dsdn_game_duty dsdn_game_accuse(const struct dsdn_state *s, uint32_t game, const struct dsdn_list *list,
                                     const struct dsdn_game_run *run, struct dsdn_game_word *word);

#endif
