/* find.h: where a public file is, from the state of the log: pure functions. */
#ifndef DSDN_SINKS_TRANSFER_FIND_H
#define DSDN_SINKS_TRANSFER_FIND_H

#include "roles/tables.h"
#include "log/bucket_objects.h"
#include "sinks/transfer/client.h"

enum dsdn_found { DSDN_FOUND_NOTHING, DSDN_FOUND_DELETED, DSDN_FOUND_PRIVATE, DSDN_FOUND_FILE };

/* dsdn_find_file finds the object that `name` means, and its row.  The name is the SHA-256 of chunk 0, so
 * only objects that declare such a chunk count; of several owners' the one that has a live copy and was
 * declared first.  At most 64 objects are looked at, the first ones.  `owner`: his alone, whatever its first
 * chunk is.  Also found by the key of its row. */
enum dsdn_found dsdn_find_file(const struct dsdn_state *s, const uint8_t name[32], const uint8_t *owner,
                               uint32_t *object);

/* dsdn_find_site is true if the row with this key is the head of a public bucket. */
bool dsdn_find_site(const struct dsdn_state *s, const uint8_t key[32], struct bucket_id *bucket);

/* dsdn_find_holders lists who may have a chunk (a row), in the order in which to ask them, and returns how many.  The order
 * depends only on the state and the zone (docs/reference/dht.md, "Holders").  `zone` as in struct dsdn_gateway_options. */
uint32_t dsdn_find_holders(const struct dsdn_state *s, uint32_t chunk, const char *zone,
                           uint8_t nodes[DSDN_CLIENT_HOLDERS][32]);

/* dsdn_find_zones writes the zones of these holders: "a, b". */
void dsdn_find_zones(const struct dsdn_state *s, uint32_t chunk, char *out, size_t cap);

#endif
