/* feed.h: the newest events of a process, numbered from 1 (docs/reference/peers.md).  Adding one copies a few numbers into a ring;
 * text is made only for a reader.  No I/O. */
#ifndef DSDN_SERVICES_HOST_CONTROL_FEED_H
#define DSDN_SERVICES_HOST_CONTROL_FEED_H

#include "adapters/p2p/partition.h"
#include "log/json.h"
#include "statemachine/follow.h"

enum { FEED_KEPT = 4096, FEED_PAGE = 512 /* messages in one reply */ };

struct feed;
struct soft;

/* run tells this feed from those of earlier starts.  NULL: no memory. */
struct feed *feed_new(uint64_t run);
void feed_free(struct feed *f);

/* These five accept NULL for the feed.  After feed_follow_soft, the feed must outlive the swarm's last turn. */
void feed_follow_soft(struct feed *f, struct soft *soft);
void feed_add_event(struct feed *f, const struct dsdn_follow_event *e);
void feed_add_switch(struct feed *f);
/* Nothing is added unless a number differs from the last time. */
void feed_add_peers(struct feed *f, const uint32_t connected[ROLE_CNT]);
void feed_add_partition(struct feed *f, const struct partition *p);

/* The messages from feed_first up to, but not including, feed_next are kept. */
uint64_t feed_first(const struct feed *f);
uint64_t feed_next(const struct feed *f);

/* feed_write replaces *t with a message that is kept: its topic, a space, and a JSON object. */
void feed_write(const struct feed *f, uint64_t number, struct dsdn_text *t);
/* feed_write_page writes the members run, first, next and messages, which are those from `from` on that are kept. */
void feed_write_page(const struct feed *f, uint64_t from, struct dsdn_text *t);

/* feed_write_signs writes the member "signs": the names of those whose bits are set. */
void feed_write_signs(uint8_t signs, struct dsdn_text *t);

#endif
