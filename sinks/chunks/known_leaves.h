/* known_leaves.h: the leaf hashes of the sections that a node has served last.  Without them, each leaf of a
 * large chunk costs reading and verifying its whole section.  On any thread. */
#ifndef DSDN_SINKS_CHUNKS_KNOWN_LEAVES_H
#define DSDN_SINKS_CHUNKS_KNOWN_LEAVES_H

#include "log/chunk_sections.h"

/* A chunk as it was declared. */
struct known_chunk {
    uint8_t content[32], root[32];
    uint32_t size;
};

/* NULL: no memory. */
struct known_leaves *known_leaves_new(void);
void known_leaves_free(struct known_leaves *known);

/* The section has been verified against the chunk's size and root, so it never goes stale. */
void known_leaves_add(struct known_leaves *known, const struct known_chunk *chunk,
                      const struct dsdn_section *section);
bool known_leaves_find(struct known_leaves *known, const struct known_chunk *chunk, uint32_t leaf,
                       uint8_t hash[32]);

#endif
