/* seen.h: the newest state that a home or a gateway has shown, as a lower bound for all later reads.
 *
 * A home has several followers: one that reads rows by proof, and copies of the log.  Each can be behind
 * another, above all while the DA layer is unavailable, so all of them obey this one bound.
 *
 * DIR/seen holds the genesis hash, the log's time, the number of batches, and a CRC32C of these.  It is
 * overwritten in place and not synced, so it costs a command next to nothing, and works on a full disk.  If
 * it is missing or damaged, there is no bound until the next read has rebuilt it. */
#ifndef DSDN_SERVICES_HOST_SEEN_H
#define DSDN_SERVICES_HOST_SEEN_H

#include "statemachine/system.h"

struct dsdn_lines;

#define SEEN_FILE "seen"

struct seen {
    uint64_t time_ms, batch_cnt;
};

/* Fails if the file is damaged or unreadable.  Whoever opens DIR warns of that. */
int seen_check(const char *dir, struct dsdn_error *error);

/* Zero if DIR has no bound for this network. */
struct seen seen_load(const char *dir, const uint8_t genesis[32]);

/* seen_raise records a state, unless a newer one is recorded. */
void seen_raise(const char *dir, const uint8_t genesis[32], const struct dsdn_sys_row_head *head);

/* A rollback can lower either figure, so a state counts as older only if both are lower, or if it has fewer
 * batches at the same time. */
static inline bool seen_is_newer(struct seen seen, const struct dsdn_sys_row_head *head)
{
    return head->sequence < seen.batch_cnt && head->time_ms <= seen.time_ms;
}

/* A gateway's bound, while its log catches up. */
struct seen_wait {
    struct seen seen;
    bool was_told;
};

/* seen_holds_back: a log that is otherwise current may not be shown yet.  The first time, it logs why. */
bool seen_holds_back(struct seen_wait *w, const struct dsdn_sys_row_head *head, const char *dir,
                     const struct dsdn_lines *lines);

#endif
