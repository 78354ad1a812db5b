#include "log/sequencer_digest.h"

#include "log/fork_choice/sequencer_state.h"
#include "log/hash.h"

#include <stdlib.h>

struct candidates {
    const struct dsdn_sequencer *s;
    uint8_t (*hashes)[32];
    size_t cnt;
};

static void add_number(struct dsdn_sha256 *hash, uint64_t number)
{
    uint8_t bytes[8];
    dsdn_store64(bytes, number);
    dsdn_sha256_update(hash, bytes, sizeof bytes);
}

/* The place of a certificate determines its bytes. */
static void add_pending(struct dsdn_sha256 *hash, const struct pending *p)
{
    add_number(hash, p->len);
    add_number(hash, p->place.height);
    add_number(hash, p->place.blob_index);
}

static void hash_candidate(void *self, uint32_t node)
{
    struct candidates *all = self;
    const struct dsdn_fork_choice *fork = all->s->fork;
    const struct dsdn_inclusions *seen = dsdn_fork_choice_inclusions(fork, node);
    const struct held *h = &all->s->held[node];
    const uint8_t flags[] = {h->bytes != NULL, h->applied, h->halts,
                             h->requested,     h->paired,  h->twice_certified};
    struct dsdn_sha256 hash;
    if (node == dsdn_fork_choice_root(fork)) return;
    dsdn_tag_init(&hash, "dsdn/candidate/1");
    dsdn_sha256_update(&hash, h->head, sizeof h->head);
    dsdn_sha256_update(&hash, flags, sizeof flags);
    add_number(&hash, dsdn_fork_choice_validity(fork, node));
    add_number(&hash, dsdn_fork_choice_ready_height(fork, node));
    for (int carrier = 0; carrier < DSDN_CARRIER_COUNT; carrier++) {
        add_number(&hash, seen->lowest[carrier].height);
        add_number(&hash, seen->lowest[carrier].index);
    }
    for (int i = 0; i < PENDING_MAX; i++) add_pending(&hash, &h->pending[i]);
    add_pending(&hash, &h->quorum);
    dsdn_sha256_final(&hash, all->hashes[all->cnt++]);
}

static int by_bytes(const void *a, const void *b)
{
    return memcmp(a, b, 32);
}

bool dsdn_sequencer_digest(const struct dsdn_sequencer *s, uint8_t digest[32])
{
    const struct source *primary = &s->sources[DSDN_SOURCE_PRIMARY];
    struct dsdn_fork_root root;
    struct dsdn_sha256 hash;
    if (s->lost || s->full || s->ring_count || s->alarm_count || primary->ahead.count) return false;
    struct candidates all = {.s = s, .hashes = calloc(dsdn_fork_choice_count(s->fork), 32)};
    if (!all.hashes) return false;
    dsdn_fork_choice_visit(s->fork, hash_candidate, &all);
    qsort(all.hashes, all.cnt, 32, by_bytes);
    dsdn_sequencer_root(s, &root);
    dsdn_tag_init(&hash, "dsdn/sequencer/1");
    dsdn_sha256_update(&hash, root.hash, 32);
    dsdn_sha256_update(&hash, s->head.hash, 32);
    add_number(&hash, root.eff);
    add_number(&hash, root.limits.origin_lag_max);
    add_number(&hash, root.limits.fork_window);
    add_number(&hash, primary->complete);
    add_number(&hash, s->ready);
    dsdn_sha256_update(&hash, all.hashes, all.cnt * 32);
    dsdn_sha256_final(&hash, digest);
    free(all.hashes);
    return true;
}
