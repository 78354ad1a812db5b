#include "adapters/p2p/bans.h"

#include <stdlib.h>

enum { KEY, HOST };

static struct ban *find(const struct bans *b, int kind, uint64_t hash)
{
    DSDN_HASH_TABLE_FIND(found, &b->newest[kind], &hash, sizeof hash) {
        struct ban *ban = found.item;
        if (ban->hash[kind] == hash) return ban;
    }
    return NULL;
}

static void leave(struct bans *b, const struct ban *ban, int kind)
{
    dsdn_hash_table_remove(&b->newest[kind], &ban->hash[kind], sizeof ban->hash[kind], (uintptr_t)ban);
}

/* A new ban outlasts an earlier one, so it takes its place. */
static void enter(struct bans *b, struct ban *ban, int kind, uint64_t hash)
{
    leave(b, ban, kind);
    const struct ban *earlier = find(b, kind, hash);
    if (earlier) leave(b, earlier, kind);
    ban->hash[kind] = hash;
    if (hash && dsdn_hash_table_reserve(&b->newest[kind], b->newest[kind].cnt + 1))
        dsdn_hash_table_add(&b->newest[kind], &hash, sizeof hash, (uintptr_t)ban);
}

void bans_add(struct bans *b, uint64_t key, uint64_t host, uint64_t now_ms)
{
    if (!b->ring && !(b->ring = calloc(BANS_MAX, sizeof *b->ring))) return;
    struct ban *ban = &b->ring[b->cnt++ % BANS_MAX];
    enter(b, ban, KEY, key);
    enter(b, ban, HOST, host);
    ban->until_ms = now_ms + BAN_MS;
}

static bool has(const struct bans *b, int kind, uint64_t hash, uint64_t now_ms)
{
    const struct ban *ban = find(b, kind, hash);
    return ban && now_ms < ban->until_ms;
}

bool bans_has(const struct bans *b, uint64_t key, uint64_t host, uint64_t now_ms)
{
    return has(b, KEY, key, now_ms) || has(b, HOST, host, now_ms);
}

void bans_clear(struct bans *b)
{
    free(b->ring);
    dsdn_hash_table_free(&b->newest[KEY]);
    dsdn_hash_table_free(&b->newest[HOST]);
    *b = (struct bans){.ring = NULL};
}
