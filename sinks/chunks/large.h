/* large.h: what the chunk store does differently for a chunk above DSDN_CHUNK_MAX.  No call reads more than a
 * section of it, and a damaged leaf is a hole in a chunk that stays stored. */
#ifndef DSDN_SINKS_CHUNKS_LARGE_H
#define DSDN_SINKS_CHUNKS_LARGE_H

#include "sinks/chunks/private.h"

#define SECTION_HASH_BYTES ((size_t)32 * DSDN_SECTION_LEAVES)
#define SECTION_PATH_BYTES ((size_t)32 * DSDN_SECTION_PATH)

/* ---- large_stage.c; the stage is busy and quiet ---- */

size_t dsdn_large_map_len(uint32_t size);
/* Writes the head of the map, and which leaves are there.  Hashes are written when they arrive. */
int dsdn_large_map_write(struct dsdn_chunks *s, const struct stage *stage, struct dsdn_error *error);
void dsdn_large_map_load(struct dsdn_chunks *s, struct stage *stage, const uint8_t *map);

/* One step of the check before a commit, with the codes of dsdn_chunks_commit.  0: the tree file is durable.
 */
int dsdn_large_check(struct dsdn_chunks *s, struct stage *stage, int fd, struct dsdn_error *error);

/* ---- tree_file.c: trees/<hash> has the leaf hashes, and the chunk's row the roots of its sections ---- */

/* Durably writes the head from `row`, and the hashes of cnt leaves from `first` on. */
int dsdn_tree_file_write(struct dsdn_chunks *s, const uint8_t chunk[32], const struct kept_row *row,
                         uint32_t first, const uint8_t *hashes, uint32_t cnt, struct dsdn_error *error);
/* Sets the size and the roots of a row, if the file has an intact head. */
void dsdn_tree_file_load(struct dsdn_chunks *s, const uint8_t chunk[32], struct kept_row *row);
/* CHECKSUM: the file lacks the section, or has other hashes. */
int dsdn_tree_file_read(struct dsdn_chunks *s, const uint8_t chunk[32], const struct kept_row *row,
                        uint32_t number, struct dsdn_section *section, struct dsdn_error *error);
/* One step of computing a lost file from the chunk.  Returns AGAIN, also after the last, unless it fails. */
int dsdn_tree_file_recover(struct dsdn_chunks *s, enum kept_kind kind, const uint8_t chunk[32],
                           struct dsdn_error *error);
/* Removes the file unless the chunk needs it.  `names` is held. */
int dsdn_tree_file_drop(struct dsdn_chunks *s, const uint8_t chunk[32], struct dsdn_error *error);
int dsdn_tree_files_sweep(struct dsdn_chunks *s, struct dsdn_error *error);

/* ---- holes.c ---- */

/* A large chunk in objects/ or in the trash, whose row has the roots. */
struct large {
    struct dsdn_chunks *store;
    enum kept_kind kind;
    const uint8_t *chunk;
    struct kept_row *row;
};

/* NOT_FOUND: the section's hashes are lost.  CHECKSUM: the leaf is a hole, or the file is gone. */
int dsdn_large_section(const struct large *c, uint32_t number, struct dsdn_section *section,
                       struct dsdn_error *error);
int dsdn_large_read(const struct large *c, uint32_t leaf, uint8_t *bytes, size_t *len,
                    struct dsdn_error *error);
/* Checks the section at which the scrub stands, and advances it in the index and in c->row. */
int dsdn_large_scrub(const struct large *c, uint64_t time_ms, struct dsdn_error *error);

/* dsdn_chunks_give_section, dsdn_chunks_put and dsdn_chunks_commit for a chunk that is not staged. */
int dsdn_holes_give_section(struct dsdn_chunks *s, const uint8_t chunk[32],
                            const struct dsdn_section *section, struct dsdn_error *error);
int dsdn_holes_put(struct dsdn_chunks *s, const uint8_t chunk[32], uint32_t leaf, const uint8_t *bytes,
                   size_t len, struct dsdn_error *error);
int dsdn_holes_commit(struct dsdn_chunks *s, const uint8_t chunk[32], struct dsdn_error *error);

#endif
