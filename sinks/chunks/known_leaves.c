#include "sinks/chunks/known_leaves.h"

#include <pthread.h>
#include <stdlib.h>

enum { SLOTS = 32 };

struct known_section {
    struct known_chunk chunk;
    struct dsdn_section section;
};

struct known_leaves {
    pthread_mutex_t lock;
    uint32_t added;
    struct known_section slots[SLOTS];
};

struct known_leaves *known_leaves_new(void)
{
    struct known_leaves *known = calloc(1, sizeof *known);
    if (known) pthread_mutex_init(&known->lock, NULL);
    return known;
}

void known_leaves_free(struct known_leaves *known)
{
    if (known) pthread_mutex_destroy(&known->lock);
    free(known);
}

static const struct dsdn_section *find_section(const struct known_leaves *known,
                                               const struct known_chunk *chunk, uint32_t number)
{
    for (const struct known_section *s = known->slots; s < known->slots + SLOTS; s++)
        if (s->section.number == number && s->chunk.size == chunk->size &&
            dsdn_equal32(s->chunk.root, chunk->root) && dsdn_equal32(s->chunk.content, chunk->content))
            return &s->section;
    return NULL;
}

void known_leaves_add(struct known_leaves *known, const struct known_chunk *chunk,
                      const struct dsdn_section *section)
{
    pthread_mutex_lock(&known->lock);
    if (!find_section(known, chunk, section->number))
        known->slots[known->added++ % SLOTS] = (struct known_section){*chunk, *section};
    pthread_mutex_unlock(&known->lock);
}

bool known_leaves_find(struct known_leaves *known, const struct known_chunk *chunk, uint32_t leaf,
                       uint8_t hash[32])
{
    pthread_mutex_lock(&known->lock);
    const struct dsdn_section *section = find_section(known, chunk, leaf / DSDN_SECTION_LEAVES);
    bool found = section && leaf % DSDN_SECTION_LEAVES < section->leaf_cnt;
    if (found) memcpy(hash, section->hashes[leaf % DSDN_SECTION_LEAVES], 32);
    pthread_mutex_unlock(&known->lock);
    return found;
}
