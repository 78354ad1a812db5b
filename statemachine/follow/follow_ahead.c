/* follow_ahead.c: a second thread verifies the signatures in the later batches of a height while the earlier ones are applied.
 *
 * It reads only the height's blobs, and reports only the hashes of batches whose signatures are all good.  The follower never waits
 * for a verdict: it verifies whatever has not been reported.  So timing affects the speed and nothing else. */
#include "statemachine/follow/follow_internal.h"

#include <pthread.h>
#include <stdlib.h>

enum {
    BYTES_MIN = 64 << 10, /* after the first blob; fewer are not worth a thread */
    BATCHES_MAX = 1024,
    KEYS = 2048,
};

struct follow_ahead {
    pthread_t thread;
    const struct dsdn_da_height *height;
    const struct dsdn_catalogue *catalogue;
    struct dsdn_key_cache *keys;
    uint8_t genesis[32], authority[32];
    uint64_t next;     /* lower sequences are passed over */
    uint32_t reached;  /* atomic: the blob that the follower is at */
    uint32_t good_cnt; /* atomic */
    uint8_t good[BATCHES_MAX][32];
};

/* Anybody can post a blob, so the costly checks come last. */
static bool verifies(struct follow_ahead *a, const struct dsdn_da_blob *blob, struct dsdn_prepared *p)
{
    struct dsdn_header header;
    struct dsdn_error ignored = DSDN_ERROR_INIT;
    if (!blob->bytes || dsdn_header_decode(blob->bytes, blob->len, &header, NULL)) return false;
    if (header.sequence < a->next || !dsdn_equal32(header.genesis, a->genesis) || !dsdn_equal32(header.publisher, a->authority)) return false;
    return !dsdn_prepare(p, a->catalogue, 0, blob->bytes, blob->len, &ignored) && !dsdn_prepare_signatures(p, true, 0, 0, a->keys, &ignored) &&
           !dsdn_prepare_hashes(&p, 1, DSDN_CHECK_BODY | DSDN_CHECK_SIGNATURES, &ignored) &&
           !dsdn_prepare_signatures(p, false, 0, UINT32_MAX, a->keys, &ignored);
}

static void *verify_all(void *argument)
{
    struct follow_ahead *a = argument;
    struct dsdn_prepared p = {0};
    for (uint32_t i = 0, cnt = 0; i < a->height->blob_cnt && cnt < BATCHES_MAX; i++) {
        if (i <= __atomic_load_n(&a->reached, __ATOMIC_RELAXED) || !verifies(a, &a->height->blobs[i], &p)) continue;
        a->next = p.batch.header.sequence + 1;
        memcpy(a->good[cnt], p.batch.hash, 32);
        __atomic_store_n(&a->good_cnt, ++cnt, __ATOMIC_RELEASE);
    }
    dsdn_prepared_free(&p);
    return NULL;
}

void dsdn_follow_ahead_begin(struct dsdn_follow *f, const struct dsdn_da_height *height)
{
    const struct dsdn_sys_row_head *head = dsdn_head(dsdn_engine_state(f->engine));
    size_t bytes = 0;
    for (uint32_t i = 1; i < height->blob_cnt; i++) bytes += height->blobs[i].len;
    if (f->options.jobs < 2 || bytes < BYTES_MIN) return;
    if (!f->ahead_keys) f->ahead_keys = dsdn_key_cache_new(KEYS);
    struct follow_ahead *a = calloc(1, sizeof *a);
    if (!a) return;
    a->height = height;
    a->catalogue = f->options.catalogue;
    a->keys = f->ahead_keys;
    a->next = head->sequence;
    memcpy(a->genesis, f->genesis.hash, 32);
    memcpy(a->authority, head->authority, 32);
    if (pthread_create(&a->thread, NULL, verify_all, a) == 0)
        f->ahead = a;
    else
        free(a);
}

void dsdn_follow_ahead_reach(struct dsdn_follow *f, uint32_t blob)
{
    if (f->ahead) __atomic_store_n(&f->ahead->reached, blob, __ATOMIC_RELAXED);
}

bool dsdn_follow_ahead_verified(const struct dsdn_follow *f, const uint8_t hash[32])
{
    for (uint32_t i = f->ahead ? __atomic_load_n(&f->ahead->good_cnt, __ATOMIC_ACQUIRE) : 0; i-- > 0;)
        if (dsdn_equal32(f->ahead->good[i], hash)) return true;
    return false;
}

void dsdn_follow_ahead_end(struct dsdn_follow *f)
{
    if (!f->ahead) return;
    dsdn_follow_ahead_reach(f, UINT32_MAX);
    pthread_join(f->ahead->thread, NULL);
    free(f->ahead);
    f->ahead = NULL;
}
