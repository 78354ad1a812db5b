/* link.h: what a shard tells the hub, and what the hub tells a shard (docs/formats/phantom-shards.md). */
#ifndef PHANTOM_RULES_SHARDS_LINK_H
#define PHANTOM_RULES_SHARDS_LINK_H

#include "products/phantom/rules/shards/signatures.h"

#define PHANTOM_TRAFFIC_MAX   (1u + 63u * 57u) /* bytes of the field `routes` */
#define PHANTOM_LINK_BODY_MAX (88u + PHANTOM_TRAFFIC_MAX)
#define PHANTOM_ROSTERS_MAX   6u
#define PHANTOM_NOTICE_MAX    (3u + PHANTOM_TRAFFIC_MAX + PHANTOM_ROSTERS_MAX * (18u + PHANTOM_SEATS_MAX * 64u))

static inline const struct phantom_row_linking *phantom_linking(const struct dsdn_state *s)
{
    return phantom_linking_at(s, 0);
}

/* True if the latest batch ended a link.  Only then do the next two functions describe it. */
static inline bool phantom_link_made(const struct dsdn_state *s)
{
    return phantom_linking(s)->sequence && phantom_linking(s)->sequence == dsdn_head(s)->sequence;
}

/* In a shard: writes the fields of ShardLinked up to `routes`, and returns their length. */
uint32_t phantom_link_body_put(const struct dsdn_state *s, const uint8_t state_root[32], uint8_t out[PHANTOM_LINK_BODY_MAX]);
/* In the hub: writes the fields of HubLinked up to `rosters`, and returns their length. */
uint32_t phantom_notice_put(const struct dsdn_state *hub, uint32_t shard, uint8_t out[PHANTOM_NOTICE_MAX]);

/* The hash that a shard's committee signs.  The hub's committee signs its state root. */
void phantom_link_hash(const uint8_t *body, size_t len, uint8_t out[32]);
/* The value of a row of table `notice`. */
void phantom_notice_hash(const uint8_t *notice, size_t len, uint8_t out[32]);

/* Called last in AnchorFinalized.  Ends a link if one is due. */
void phantom_link_anchor(struct dsdn_context *c, bool epoch_ended);

/* The stateless checks, and the outcomes that the events would have.  `payload` is what *e was decoded from. */
int phantom_shard_linked_check(const struct phantom_ev_shard_linked *e, const uint8_t *payload, struct dsdn_error *error);
int phantom_hub_linked_check(const struct phantom_ev_hub_linked *e, const uint8_t *payload, struct dsdn_error *error);
int phantom_announcement_check(const struct phantom_ev_hub_committee_announced *e, struct dsdn_error *error);
dsdn_outcome phantom_shard_linked_judge(const struct dsdn_state *s, const struct phantom_ev_shard_linked *e);
dsdn_outcome phantom_hub_linked_judge(const struct dsdn_state *s, const struct phantom_ev_hub_linked *e);
dsdn_outcome phantom_announcement_judge(const struct dsdn_state *s, const struct phantom_ev_hub_committee_announced *e);

#endif
