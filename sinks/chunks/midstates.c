/* The content hash of a stage begins at SHA-256's initial state, and passes each leaf in one of two ways: by
 * a link that begins at its state, or by hashing the bytes.  The commit compares the end with the chunk's
 * name.  So every midstate that counts has been checked, in whatever order the leaves came. */
#include "sinks/chunks/midstates.h"

#include "sinks/chunks/private.h"

#include <stdlib.h>

void dsdn_stage_list_midstates(struct dsdn_chunks *s, struct stage *stage)
{
    stage->midstates = midstate_list_new(s->midstates, stage->size);
    if (!stage->midstates.file) return;
    struct recent_chunk *recent = &s->recent[s->recent_cnt++ % RECENT_CHUNKS];
    *recent = (struct recent_chunk){.size = stage->size, .midstates = stage->midstates};
    memcpy(recent->chunk, stage->chunk, 32);
}

bool dsdn_chunks_midstates(struct dsdn_chunks *s, const uint8_t chunk[32], uint32_t leaf,
                           struct dsdn_midstates *midstates)
{
    struct recent_chunk found = {.size = 0};
    pthread_mutex_lock(&s->lock);
    for (uint64_t age = 1; age <= s->recent_cnt && age <= RECENT_CHUNKS && !found.size; age++) {
        const struct recent_chunk *recent = &s->recent[(s->recent_cnt - age) % RECENT_CHUNKS];
        if (dsdn_equal32(recent->chunk, chunk)) found = *recent;
    }
    pthread_mutex_unlock(&s->lock);
    return leaf < found.size / DSDN_LEAF_BYTES && midstate_list_get(&found.midstates, leaf, midstates);
}

void dsdn_stage_keep_link(struct stage *stage, uint32_t leaf, const struct dsdn_leaf_link *link)
{
    if (!stage->links && link->is_valid) stage->links = calloc(stage->leaf_cnt, sizeof *stage->links);
    if (stage->links) stage->links[leaf] = *link;
}

bool dsdn_stage_follow_link(const struct stage *stage, uint32_t leaf, struct dsdn_sha256 *whole)
{
    return stage->links && dsdn_leaf_bit(stage->own, leaf) && dsdn_sha256_follow(whole, &stage->links[leaf]);
}

void dsdn_stage_hash_leaf(const struct stage *stage, uint32_t leaf, const uint8_t *bytes, uint8_t *hash,
                          struct dsdn_sha256 *whole)
{
    midstate_hash_leaves(whole, &(struct midstate_leaf){stage->midstates, bytes, hash}, 1, leaf,
                         leaf_len(stage->size, leaf));
}

void dsdn_stage_restart_hash(struct stage *stage)
{
    dsdn_sha256_init(&stage->whole);
    stage->hashed = stage->turns = 0;
    free(stage->links);
    stage->links = NULL;
}
