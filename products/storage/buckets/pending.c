#include "products/storage/buckets/pending.h"

#include <stdlib.h>

/* Finds, at each level, the link to the first key that is not less than `key`. */
static struct pending_key *search(struct pending *p, struct dsdn_view key, struct pending_key **links[PENDING_LEVELS])
{
    struct pending_key **next = p->first;
    for (int level = PENDING_LEVELS - 1; level >= 0; level--) {
        while (next[level] && bucket_key_compare(next[level]->latest->key, key) < 0) next = next[level]->next;
        links[level] = &next[level];
    }
    return next[0];
}

struct pending_key *pending_from(struct pending *p, struct dsdn_view key)
{
    struct pending_key **links[PENDING_LEVELS];
    return search(p, key, links);
}

/* Each level has a quarter of the keys of the one below. */
static size_t draw_levels(struct pending *p)
{
    p->random = p->random * UINT64_C(6364136223846793005) + UINT64_C(1442695040888963407);
    return 1 + (size_t)__builtin_clzll(p->random | UINT64_C(1) << (64 - 2 * PENDING_LEVELS)) / 2;
}

bool pending_add(struct pending *p, struct change *change)
{
    struct pending_key **links[PENDING_LEVELS], *node = search(p, change->key, links);
    if (node && !bucket_key_compare(node->latest->key, change->key)) {
        change->older = node->latest;
        node->latest->newer = change;
        node->latest = change;
        return true;
    }
    size_t levels = draw_levels(p);
    node = malloc(sizeof *node + levels * sizeof(struct pending_key *));
    if (!node) return false;
    node->latest = change;
    for (size_t level = 0; level < levels; level++) {
        node->next[level] = *links[level];
        *links[level] = node;
    }
    return true;
}

void pending_remove(struct pending *p, struct change *change)
{
    if (change->older) change->older->newer = change->newer;
    if (change->newer) {
        change->newer->older = change->older;
        return;
    }
    struct pending_key **links[PENDING_LEVELS], *node = search(p, change->key, links);
    node->latest = change->older;
    if (node->latest) return;
    for (size_t level = 0; level < PENDING_LEVELS && *links[level] == node; level++) *links[level] = node->next[level];
    free(node);
}
