/* recovery.h: the recovery time of storage, which is the longest time from a lost copy of a chunk to its healing.
 *
 * A chunk has lost a copy while it has fewer live replicas than it once had, not counting those above its replication factor. */
#ifndef DSDN_VIEWS_RECOVERY_H
#define DSDN_VIEWS_RECOVERY_H

#include "log/json.h"
#include "statemachine/engine.h"

struct recovery_chunk;

struct recovery_case {
    uint8_t chunk[32];
    uint64_t lost_ms, duration_ms;
};

/* All zero before the first batch. */
struct recovery {
    struct recovery_chunk *chunks; /* by row number */
    uint32_t chunk_cap;
    bool begun;
    uint64_t now_ms, healed_cnt;
    struct recovery_case longest;
};

/* Adds the batch that was just applied.  The engine must have the storage tables and the option `changes`.  NO_MEMORY. */
int recovery_batch(struct recovery *r, const struct dsdn_engine *e, struct dsdn_error *error);
/* Writes the member `recovery` of the open object, unless no batch was added
 * (docs/formats/dsdn-replay.schema.json). The engine says which chunks have been deleted; it may be NULL. */
void recovery_member(const struct recovery *r, const struct dsdn_engine *e, struct dsdn_text *t);
void recovery_free(struct recovery *r);

#endif
