/* rewards.h: what nodes earned (roles/receipts/rewards.h), as programs tell it: in words and as JSON.  Amounts are base units; in
 * JSON they are strings, because JavaScript rounds. */
#ifndef DSDN_VIEWS_REPORTS_REWARDS_H
#define DSDN_VIEWS_REPORTS_REWARDS_H

#include "views/words/reasons.h"
#include "log/json.h"
#include "roles/receipts/rewards.h"

/* reward_stage_name: "uncollected", "unsigned", "undrawn", "unclaimed", "claimed", "paid". */
const char *reward_stage_name(enum dsdn_reward_stage stage);

/* rewards_sum is for answers to strangers, who can also see to it that a node has many rewards: it adds up so many at most. */
enum { REWARDS_ADDED = 20000 };
struct dsdn_reward_sum rewards_sum(const struct dsdn_state *s, const uint8_t node[32], uint64_t time_ms);

/* rewards_write_sum writes members of an open object: what a node earned in all, and each stage. */
void rewards_write_sum(struct dsdn_text *t, const struct dsdn_reward_sum *sum);
/* rewards_write_list writes the member "rewards": at most 1,000 of a node, "more" when there are, and
 * "story", why it is not more. */
void rewards_write_list(struct dsdn_text *t, const struct dsdn_state *s, const uint8_t node[32], uint64_t time_ms,
                        const struct dsdn_reward_sum *sum);
/* rewards_write_receipt writes the members of one receipt (a row), and its story. */
void rewards_write_receipt(struct dsdn_text *t, const struct dsdn_state *s, uint32_t row, uint64_t time_ms);
/* rewards_write_lease writes the members of an owner's lease, and its story; false: he has none. */
bool rewards_write_lease(struct dsdn_text *t, const struct dsdn_state *s, const uint8_t owner[32], uint64_t time_ms);

#endif
