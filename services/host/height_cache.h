/* height_cache.h: heights of the primary that were read and verified, kept until they are final.
 *
 * A follower restarts at its newest final batch, because fork choice needs everything that the primary has had since.  With
 * this cache it gets those heights from disk instead of the DA node, and runs the same code on the same input.
 *
 * DIR/heights/N holds heights N to N + 255, one record each, in any order.  Little-endian:
 *
 *     record  0 length u32 (of all of it)   4 CRC32C u32 over the genesis hash and bytes [8, length)   8 height u64
 *            16 time_ms u64   24 header hash[32]   56 number of blobs u32   60 blobs
 *     blob    0 index u32   4 length u32 (all ones: unreadable)   8 commitment[32]   40 bytes
 *
 * No failure is reported: a height that is missing or damaged is read from the DA node again.  That may be unreachable after a power loss,
 * and then no batch can be signed on top of one whose heights nobody has.  So the cache of a process that signs batches is durable. */
#ifndef DSDN_SERVICES_HOST_HEIGHT_CACHE_H
#define DSDN_SERVICES_HOST_HEIGHT_CACHE_H

#include "log/da.h"

#define HEIGHT_CACHE_SPAN  256u
#define HEIGHT_CACHE_BYTES ((uint64_t)512 << 20)

struct height_cache;

/* height_cache_open: past max_bytes only heights without blobs are added.  NULL: no memory.  All functions take NULL. */
struct height_cache *height_cache_open(const char *dir, const uint8_t genesis[32], uint64_t max_bytes);
void height_cache_close(struct height_cache *c);
/* From now on, every write is synced. */
void height_cache_make_durable(struct height_cache *c);

/* height_cache_put collects heights, so that a run of them takes one write.  Every other function writes them first. */
void height_cache_put(struct height_cache *c, const struct dsdn_da_height *height);
void height_cache_flush(struct height_cache *c);
/* height_cache_defer is for a height that may be final before the next restart.  It waits in memory, and is forgotten once needed_from has
 * passed it.  Those that remain are added by the next _put, _get or _close, or when they take too much memory. */
void height_cache_defer(struct height_cache *c, const struct dsdn_da_height *height, uint64_t needed_from);
/* height_cache_get: *out lives until the next call with c, and has no proof. */
bool height_cache_get(struct height_cache *c, uint64_t height, struct dsdn_da_height *out);
/* height_cache_prune deletes the files that hold only heights below `keep`. */
void height_cache_prune(struct height_cache *c, uint64_t keep);

/* height_cache_top is the highest height in the cache of dir, or 0.  It writes nothing, so dir may be in use. */
uint64_t height_cache_top(const char *dir, const uint8_t genesis[32]);

#endif
