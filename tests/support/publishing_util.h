/* publishing_util.h: a process that publishes, for tests: pool, signer and publisher on one directory, the
 * follower that feeds them, and a clock that follows the primary. */
#ifndef DSDN_TESTS_PUBLISHING_UTIL_H
#define DSDN_TESTS_PUBLISHING_UTIL_H

#include "tests/support/publish_util.h"

#define NOW 5000000u

struct publishing {
    struct log network;
    struct primary *primary;
    struct model follower;
    struct path dir;
    const struct dsdn_io *io;
    struct dsdn_pool *pool;
    struct dsdn_signer_file *signer;
    struct dsdn_publisher *publisher;
    uint64_t now_ms;
    struct dsdn_batcher_limits limits;
    struct dsdn_sign_key *key; /* NULL: the network's authority */
    struct dsdn_publisher_batch newest;
    struct dsdn_authority *authority;
    bool saves, group;
};

static inline void made(void *self, const struct dsdn_publisher_batch *batch)
{
    ((struct publishing *)self)->newest = *batch;
}

static inline int process_start(struct publishing *p, struct dsdn_error *error)
{
    struct path pool = sub(&p->dir, "pool"), lock = sub(&p->dir, "signer"), scratch = sub(&p->dir, "copy");
    struct dsdn_sign_key *key = p->key ? p->key : &p->network.authority;
    struct dsdn_pool_options pool_options = {
        .io = p->io, .path = pool.text, .catalogue = &dsdn_catalogue, .genesis = p->network.genesis.hash};
    struct dsdn_signer_options signer_options = {
        .io = p->io, .path = lock.text, .genesis = p->network.genesis.hash, .key = key};
    struct dsdn_pool_report pool_report;
    struct dsdn_signer_report signer_report = {0};
    p->pool = NULL;
    p->signer = NULL;
    p->publisher = NULL;
    int rc = dsdn_pool_open(&pool_options, &p->pool, &pool_report, error);
    if (!rc) rc = dsdn_signer_open(&signer_options, &p->signer, &signer_report, error);
    if (rc) return rc;
    /* the publisher keeps the path */
    static char scratch_text[PATH_MAX];
    memcpy(scratch_text, scratch.text, sizeof scratch_text);
    struct dsdn_publisher_options options = {
        .catalogue = &dsdn_catalogue,
        .genesis = {p->network.genesis.bytes, p->network.genesis.len},
        .io = p->io,
        .scratch = scratch_text,
        .pool = p->pool,
        .signer = p->signer,
        .key = key,
        .authority = p->authority,
        .limits = p->limits,
        .group = p->group,
        .fresh_lock = signer_report.fresh,
        .made = made,
        .self = p,
    };
    return dsdn_publisher_new(&options, &p->publisher, error);
}

static inline void process_stop(struct publishing *p)
{
    dsdn_publisher_free(p->publisher);
    dsdn_signer_close(p->signer);
    dsdn_pool_close(p->pool);
    p->publisher = NULL;
    p->signer = NULL;
    p->pool = NULL;
}

static inline void publishing_open(struct publishing *p)
{
    *p = (struct publishing){.io = &dsdn_io_system, .now_ms = NOW};
    network_open(&p->network);
    p->primary = calloc(1, sizeof *p->primary);
    assert_non_null(p->primary);
    p->primary->head = PRIMARY_START + 1;
    model_open(&p->follower, &p->network, p->primary);
    p->dir = scratch_make();
}

static inline void publishing_close(struct publishing *p)
{
    process_stop(p);
    model_close(&p->follower);
    primary_free(p->primary);
    log_close(&p->network);
    scratch_remove(&p->dir);
}

static inline void must_start(struct publishing *p)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    if (process_start(p, &error)) fail_msg("starting: %s", error.message);
}

static inline struct dsdn_publisher_status status_of(const struct publishing *p)
{
    struct dsdn_publisher_status status;
    dsdn_publisher_status(p->publisher, &status);
    return status;
}

/* What is in flight has the size of its batches. */
static inline void check_flight(const struct publishing *p)
{
    struct dsdn_publisher_status status = status_of(p);
    size_t bytes = 0;
    for (uint64_t i = 1; i <= status.flight; i++) {
        const struct dsdn_signed *lock = dsdn_signer_find(p->signer, status.next - i);
        if (!lock || !lock->bytes) return; /* it is on the primary */
        bytes += lock->len;
    }
    assert_int_equal(status.flight_bytes, bytes);
}

/* Reads the primary and steps; the clock follows the primary. */
static inline void step(struct publishing *p)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    model_read(&p->follower, p->signer);
    p->now_ms = primary_header(p->primary->head).time_ms + 1000;
    struct dsdn_publisher_view view = model_view(&p->follower, p->now_ms);
    view.saves = p->saves;
    if (dsdn_publisher_step(p->publisher, &view, &error)) fail_msg("step: %s", error.message);
    check_flight(p);
}

static inline uint32_t post(struct publishing *p, struct dsdn_view *blobs)
{
    struct dsdn_publisher_view view = model_view(&p->follower, p->now_ms);
    return dsdn_publisher_post(p->publisher, &view, blobs, 64, 7u << 20);
}

static inline uint64_t include(struct publishing *p, const struct dsdn_view *blobs, uint32_t cnt)
{
    p->primary->head++;
    for (uint32_t i = 0; i < cnt; i++)
        primary_put(p->primary, p->primary->head, blobs[i].bytes, blobs[i].len);
    return p->primary->head;
}

static inline void blocks(struct publishing *p, uint64_t cnt)
{
    p->primary->head += cnt;
}

static inline enum dsdn_pool_answer offer(struct publishing *p, uint32_t user, uint64_t nonce,
                                          uint32_t events)
{
    static uint8_t bytes[1 << 20];
    uint8_t id[32];
    size_t used,
        len = make_bundle(&p->network, DSDN_BUNDLE_POOL, user, nonce, 0, events, bytes, sizeof bytes);
    enum dsdn_pool_answer answer =
        dsdn_pool_offer(p->pool, p->follower.engine, p->now_ms, bytes, len, &used, id, NULL);
    if (answer == DSDN_POOL_ACCEPTED) assert_int_equal(dsdn_pool_sync(p->pool, NULL), 0);
    return answer;
}

static inline uint64_t follower_next(const struct publishing *p)
{
    return dsdn_head(dsdn_engine_state(p->follower.engine))->sequence;
}

static inline void fill(struct publishing *p, uint64_t from, uint64_t to)
{
    for (uint64_t nonce = from; nonce <= to; nonce++)
        assert_int_equal(offer(p, 0, nonce, 4), DSDN_POOL_ACCEPTED);
}

#endif
