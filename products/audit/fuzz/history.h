/* history.h: what the parts of `fixture fuzz` share.
 *
 * A history is a genesis and moves.  The search plays many, without signatures or roots, until one fails.
 * That one is shrunk and written as a story.  Only the story counts: what the user is told comes from playing
 * it as `fixture check` does. */
#ifndef DSDN_AUDIT_FUZZ_HISTORY_H
#define DSDN_AUDIT_FUZZ_HISTORY_H

#include "products/audit/fixture/covered.h"
#include "products/audit/fuzz/move.h"
#include "roles/fixture/fixture_story.h"
#include "roles/fixture/suite.h"

enum { HISTORY_MOVES_MAX = 1024, FAILURE_TEXT = 256 };

/* What a user's story contributes. */
struct example {
    struct dsdn_text network; /* its statements about the genesis and the keys */
    uint64_t version, first_height;
    bool has_primary;
    struct dsdn_buffer moves; /* each of its move_size */
};

struct opening {
    uint32_t example;
    uint64_t version;
    bool has_primary;
};

struct history {
    struct opening opening;
    uint32_t cnt;
    struct move moves[HISTORY_MOVES_MAX];
};

/* The rules under test. */
struct subject {
    const struct dsdn_catalogue *catalogue;
    struct example *examples;
    uint32_t example_cnt, example_cap;
    uint8_t
        expected_traps[DSDN_EVENTS_MAX]; /* a bit for each enum dsdn_rule_code that a story gives the event */
    struct dsdn_suite_job limits;
};

/* ---- examples.c ---- */

/* Adds the story in a folder, or with NULL one without events.  *left_out is NULL, or why the story is of no
 * use. */
int subject_add_example(struct subject *subject, const char *directory, const char **left_out,
                        struct dsdn_error *error);
void subject_free(struct subject *subject);
void keyring_of_story(struct keyring *ring, const struct dsdn_story *story);

/* ---- player.c ---- */

/* Set `subject` and perhaps `covered`, and zero the rest. */
struct player {
    const struct subject *subject;
    struct covered *covered;
    struct opening opening;
    struct dsdn_story story; /* the opening, with one empty batch */
    struct keyring ring;
    struct dsdn_engine *engine;
    struct dsdn_story_batch batch;
    struct dsdn_prepared prepared;
    enum {
        PLAYER_APPLIED,
        PLAYER_REFUSED,       /* the move's batch is invalid, and nothing has changed */
        PLAYER_FAILED,        /* see `failure` */
        PLAYER_FAILED_EARLIER /* under rules that a ledger has since replaced */
    } result;
    char failure[FAILURE_TEXT]; /* the same for the same mistake */
};

/* player_open makes only `story` and `ring`, and runs no rule.  player_begin also applies the genesis. */
int player_open(struct player *p, struct opening opening, struct dsdn_error *error);
int player_begin(struct player *p, struct opening opening, struct dsdn_error *error);
/* Sets p->result, and the move's outcome. */
int player_move(struct player *p, struct move *m, struct dsdn_error *error);
uint64_t player_height_at(const struct player *p, uint64_t time_ms);
void player_free(struct player *p);

/* ---- search.c ---- */

/* Is in shared memory, so that it outlasts a rule that crashes. */
struct search_record {
    uint64_t seed, most_events, end_ms;
    bool plays_upgrades;
    struct covered covered;
    uint64_t events, histories, earlier_failures;
    bool found;
    struct history history; /* the latest; a move is added before it is played */
};

uint64_t search_clock_ms(void);
int search_run(const struct subject *subject, struct search_record *record, struct dsdn_error *error);

/* ---- shrink.c ---- */

/* Makes a history that fails shorter and plainer. */
int history_shrink(const struct subject *subject, struct history *history, struct dsdn_error *error);

/* ---- write.c ---- */

/* The statements before the first batch.  The first OPENING_LINES say what the story is. */
enum { OPENING_LINES = 5 };
void opening_write(const struct subject *subject, struct opening opening, const char *why,
                   struct dsdn_text *out);
int history_write(const struct subject *subject, const struct history *history, const char *why,
                  struct dsdn_text *out, struct dsdn_error *error);

#endif
