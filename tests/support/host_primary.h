/* host_primary.h: a data directory with the genesis of `net`, a primary in memory that delivers its blocks, and a pool whose job runs
 * when the test says so.  Link with the wraps of host_says.h, and with --wrap=dsdn_primary_open --wrap=workers_new
 * --wrap=workers_add --wrap=workers_done --wrap=workers_free. */
#ifndef DSDN_TESTS_SUPPORT_HOST_PRIMARY_H
#define DSDN_TESTS_SUPPORT_HOST_PRIMARY_H

#include "tests/support/host_says.h"

#include "tests/support/follow_util.h"

#include "adapters/primary.h"
#include "net/workers.h"

static struct net net;
static struct path scratch, data, genesis_file;

static struct {
    struct dsdn_da da;
    struct dsdn_primary_options options; /* that it was opened with */
    char chain_id[64], state_dir[PATH_MAX];
    uint64_t head, wanted, responses, delivered, released;
    struct dsdn_origin trusted; /* of the last seek that had one */
    bool silent;                /* no request gets a response */
    int code;                   /* with which reading fails, and its answer */
    enum dsdn_da_answer answer;
} primary;

static struct {
    struct work_item *item;
    bool has_run;
} job;

/* Waiting passes the time. */
static inline int primary_next(struct dsdn_da *da, uint32_t wait_ms, struct dsdn_da_height *height, enum dsdn_da_answer *answer, ERROR)
{
    static struct dsdn_da_blob blobs[16];
    (void)da;
    *answer = primary.code ? primary.answer : DSDN_DA_FUTURE;
    primary.responses += !primary.code && !primary.silent;
    if (primary.code || primary.silent || primary.wanted > primary.head) {
        ticks_ms += wait_ms;
        return dsdn_fail(why, primary.code ? primary.code : DSDN_E_AGAIN, "the node fails (in detail)");
    }
    *answer = net_height(&net, primary.wanted++, height, blobs) ? DSDN_DA_PRESENT : DSDN_DA_ABSENT;
    primary.delivered++;
    return DSDN_OK;
}

static inline int primary_seek(struct dsdn_da *da, uint64_t height, const struct dsdn_origin *trusted, ERROR)
{
    (void)da, (void)why;
    primary.wanted = height;
    if (trusted) primary.trusted = *trusted;
    return DSDN_OK;
}

static inline void primary_release(struct dsdn_da *da, uint64_t height)
{
    (void)da;
    primary.released = height;
}

static inline uint64_t primary_wanted(const struct dsdn_da *da)
{
    (void)da;
    return primary.wanted;
}

static inline struct dsdn_da_head primary_head(const struct dsdn_da *da)
{
    (void)da;
    return (struct dsdn_da_head){primary.head, 0};
}

static inline struct dsdn_da_health primary_health(const struct dsdn_da *da)
{
    (void)da;
    return (struct dsdn_da_health){.responses = primary.responses};
}

static inline int primary_post_run(struct dsdn_da_post *post, uint32_t wait_ms, ERROR)
{
    (void)post, (void)wait_ms, (void)why;
    return DSDN_OK;
}

static inline bool primary_post_result(struct dsdn_da_post *post, struct dsdn_da_result *result)
{
    (void)post, (void)result;
    return false;
}

static inline bool primary_post_head(struct dsdn_da_post *post, uint64_t *height)
{
    (void)post;
    *height = 0;
    return false;
}

static inline void primary_post_close(struct dsdn_da_post *post)
{
    (void)post;
}

/* Nothing can be posted. */
static inline int primary_post_open(struct dsdn_da *da, const struct dsdn_da_post_options *options, struct dsdn_da_post **post, ERROR)
{
    static const struct dsdn_da_post_ops ops = {.run = primary_post_run, .result = primary_post_result, .head = primary_post_head, .close = primary_post_close};
    static struct dsdn_da_post lane = {.ops = &ops};
    (void)da, (void)options, (void)why;
    *post = &lane;
    return DSDN_OK;
}

static inline void primary_close(struct dsdn_da *da)
{
    (void)da;
}

INSTEAD(int, dsdn_primary_open, (const struct dsdn_primary_options *options, struct dsdn_da **da, ERROR))
{
    static const struct dsdn_da_ops ops = {.next = primary_next, .seek = primary_seek, .release = primary_release, .wanted = primary_wanted,
                                           .head = primary_head, .health = primary_health, .post_open = primary_post_open, .close = primary_close};
    (void)why;
    primary.da = (struct dsdn_da){.ops = &ops, .name = "the mock"};
    primary.options = *options;
    primary.wanted = options->from;
    (void)snprintf(primary.chain_id, sizeof primary.chain_id, "%s", options->chain_id);
    (void)snprintf(primary.state_dir, sizeof primary.state_dir, "%s", options->state_dir);
    *da = &primary.da;
    return DSDN_OK;
}

/* ---- the pool ---- */

static inline void run_job(void)
{
    assert_true(job.item && !job.has_run);
    job.has_run = true;
    job.item->run(job.item);
}

INSTEAD(int, workers_new, (uint32_t cnt, void (*wake)(void *self), void *self, struct workers **workers, ERROR))
{
    (void)cnt, (void)wake, (void)self, (void)why;
    *workers = (struct workers *)&job;
    return DSDN_OK;
}

INSTEAD(void, workers_add, (struct workers *w, enum work_kind kind, struct work_item *item))
{
    (void)w, (void)kind;
    assert_null(job.item);
    job.item = item;
    job.has_run = false;
}

INSTEAD(void, workers_done, (struct workers *w))
{
    struct work_item *item = job.item;
    (void)w;
    if (!item || !job.has_run) return;
    job.item = NULL;
    item->done(item);
}

INSTEAD(void, workers_free, (struct workers *w))
{
    if (job.item && !job.has_run) run_job();
    __wrap_workers_done(w);
}

/* ---- the directory ---- */

static inline void write_genesis_file(const struct dsdn_genesis *genesis)
{
    struct dsdn_text *t = fresh_text();
    need(dsdn_genesis_write(genesis, t, &error));
    spew(genesis_file.text, (const uint8_t *)t->bytes, t->len);
}

static inline void primary_begin(void)
{
    net_open(&net, true, NULL);
    scratch = scratch_make();
    data = sub(&scratch, "data");
    genesis_file = sub(&scratch, "genesis.json");
    write_genesis_file(&net.genesis);
    memset(&primary, 0, sizeof primary);
    primary.head = START;
    ticks_ms = 1000000;
    unix_ms = START * BLOCK_MS;
    forget_lines();
}

static inline void primary_end(void)
{
    scratch_remove(&scratch);
    net_close(&net);
    dsdn_text_free(fresh_text());
}

static inline void primary_fails(int code, enum dsdn_da_answer answer)
{
    primary.code = code;
    primary.answer = answer;
}

/* Puts the next batch into a new block, which becomes the head. */
static inline int publish_after(int parent)
{
    net_block(&net, primary.head + 1);
    int node = net_make(&net, &(struct net_batch){.parent = parent, .origin = primary.head++, .pool = 1});
    net_post(&net, node, false);
    return node;
}

#endif
