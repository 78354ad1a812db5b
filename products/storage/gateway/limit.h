/* limit.h: how many requests each address made in a minute.  The minute begins with its first one.  An IPv6
 * address counts as its /64, which one customer has.  One thread. */
#ifndef DSDN_STORAGE_GATEWAY_LIMIT_H
#define DSDN_STORAGE_GATEWAY_LIMIT_H

#include <stdbool.h>
#include <stdint.h>

struct dsdn_limit;

/* dsdn_limit_new: `rate` a minute; seed: random, so that nobody chooses where he lies in the table.  NULL
 * without memory; free() ends it. */
struct dsdn_limit *dsdn_limit_new(uint32_t rate, uint64_t seed);

/* dsdn_limit_take counts a request.  False: it is one too many, and *wait_s says when the next minute begins.
 */
bool dsdn_limit_take(struct dsdn_limit *limit, const uint8_t address[16], uint64_t now_ms, uint32_t *wait_s);

#endif
