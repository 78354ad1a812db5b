/* money_story.h: the story of a receipt, of what a node earned, or of a lease, in words: from the work to the
 * payment, and what comes next or stands in the way.  `dsdn why`, `dsdn-replay why` and HTTP tell it from
 * here.
 *
 * Each line stands in English and Indonesian.  Pure functions of the state and a time (ms). */
#ifndef DSDN_VIEWS_WORDS_MONEY_STORY_H
#define DSDN_VIEWS_WORDS_MONEY_STORY_H

#include "log/json.h"
#include "roles/chain/queries.h"
#include "roles/receipts/rewards.h"
#include "roles/tables.h"
#include "statemachine/catalogue.h"

enum { MONEY_LINES = 16, MONEY_LINE_LEN = 512 };

struct money_line {
    const char *step; /* for programs: "began", "made", ... */
    uint64_t time_ms; /* 0: it holds now */
    char en[MONEY_LINE_LEN], id[MONEY_LINE_LEN];
};
struct money_story {
    struct money_line lines[MONEY_LINES];
    uint32_t cnt;
};

/* money_story_receipt adds what a receipt (a row) went through since it was `before`; NULL: all of it. */
void money_story_receipt(struct money_story *m, const struct dsdn_state *s, uint32_t row,
                         const struct dsdn_row_receipt *before);
/* money_story_next adds what has to happen with it now, until when, and what stands in the way. */
void money_story_next(struct money_story *m, const struct dsdn_state *s, uint32_t row, uint64_t time_ms);
/* money_story_back: the row is gone, nobody was paid, and this is why.  before: the row as it was last. */
void money_story_back(struct money_story *m, const struct dsdn_state *s,
                      const struct dsdn_row_receipt *before, uint64_t time_ms);

/* money_story_moved: what went into a lease, or out of it. */
void money_story_moved(struct money_story *m, const struct dsdn_row_lease *before, const struct dsdn_row_lease *now);
/* money_story_refused: an event did not count, and what to do. */
void money_story_refused(struct money_story *m, dsdn_outcome outcome);

/* money_story_node: where the money of a node is, and why it is not more.  money_story_lease: what is in an
 * owner's lease, what it is used for, and until when it lasts.  Both add nothing when there is none. */
void money_story_node(struct money_story *m, const struct dsdn_state *s, const uint8_t node[32],
                      uint64_t time_ms);
void money_story_lease(struct money_story *m, const struct dsdn_state *s, const uint8_t owner[32],
                       uint64_t time_ms);
/* money_story_sum: the story of a node whose rewards are added up already. */
void money_story_sum(struct money_story *m, const struct dsdn_reward_sum *sum);

/* money_story_json writes the member "story" of an open object. */
void money_story_json(const struct money_story *m, struct dsdn_text *t);

/* money_take_lost takes out of a sum the rent that a node had not collected when it left, and returns it. */
struct dsdn_reward_part money_take_lost(struct dsdn_reward_sum *sum);

#endif
