/* packs_rig.h: the packs of one bucket on a fake network, with a virtual clock.  Static functions only. */
#ifndef DSDN_TESTS_PACKS_RIG_H
#define DSDN_TESTS_PACKS_RIG_H

#include "products/storage/buckets/packs.h"
#include "tests/support/fake_remote.h"
#include "tests/support/io_fault.h"

enum { KIB = 1024, MIB = 1024 * KIB, LEAF = DSDN_LEAF_BYTES };

static const struct bucket_id bucket = {{1}, {2}};
static uint8_t data[BUCKET_PACK_MAX + MIB], got[BUCKET_PACK_MAX];

static struct {
    struct path dir;
    struct fake_net *net;
    struct fake_writer *writer;
    struct packs_options options;
    struct packs *packs;
    uint64_t now_ms;
} w;

static inline int fill_data(void **state)
{
    (void)state;
    uint64_t seed = 1;
    for (size_t i = 0; i < sizeof data; i += 8) dsdn_store64(data + i, test_random(&seed));
    return 0;
}

static inline void reopen(void)
{
    packs_close(w.packs);
    must(packs_open(&w.options, &w.packs, test_error()));
}

static inline int begin(void **state)
{
    (void)state;
    w.dir = scratch_make();
    w.net = fake_new();
    w.writer = fake_join(w.net, bucket.owner);
    w.options = (struct packs_options){.io = &dsdn_io_system, .dir = w.dir.text, .owner = bucket.owner, .remote = &w.writer->remote,
                                       .cache_max = 64 * MIB, .memory_max = 8 * MIB};
    w.packs = NULL;
    reopen();
    return 0;
}

static inline int end(void **state)
{
    (void)state;
    packs_close(w.packs);
    fake_free(w.net);
    scratch_remove(&w.dir);
    return 0;
}

static inline bool step(uint64_t ms)
{
    return packs_step(w.packs, w.now_ms += ms);
}

static inline struct bucket_span append(struct packs_lane *lane, size_t from, size_t len, enum packs_how how)
{
    struct bucket_span span;
    must(packs_append(w.packs, &bucket, lane, (struct dsdn_view){data + from, len}, how, &span, test_error()));
    return span;
}

static inline int sync_all(void)
{
    struct packs_sync *sync;
    int rc = packs_sync_begin(w.packs, &sync, test_error());
    if (rc) return rc;
    rc = packs_sync_run(sync, test_error());
    packs_sync_end(w.packs, sync);
    return rc;
}

static inline void turn(void)
{
    struct remote_change changes[REMOTE_CHANGES_MAX];
    step(1000);
    uint32_t cnt = packs_undeclared(w.packs, &bucket, changes, REMOTE_CHANGES_MAX);
    for (uint32_t i = 0; i < cnt; i++) changes[i].copies = 3;
    if (cnt) must(fake_submit(w.writer, changes, cnt, test_error()));
    fake_turn(w.net);
    step(0);
}

static inline void turns(int cnt)
{
    while (cnt--) turn();
}

static inline int stored(struct bucket_span span)
{
    return packs_stored(w.packs, &bucket, span.pack, test_error());
}

static inline struct packs_status status(void)
{
    struct packs_status s;
    packs_status(w.packs, NULL, &s);
    return s;
}

static inline int files_in(const char *name)
{
    return scratch_count(sub(&w.dir, name).text);
}

static inline int try_read(struct bucket_span span, uint32_t ahead)
{
    return packs_read(w.packs, &bucket, span, ahead, got, test_error());
}

/* The span holds the data from `from` on.  Returns how many fetches that took. */
static inline uint64_t expect(struct bucket_span span, size_t from)
{
    uint64_t before = w.net->count.fetches;
    if (try_read(span, 0) == DSDN_E_AGAIN) {
        assert_true(fake_serve(w.net));
        assert_true(step(0));
    }
    must(try_read(span, 0));
    assert_true(!memcmp(got, data + from, span.len));
    return w.net->count.fetches - before;
}

/* A pack with the first bytes of the data, which only the nodes have. */
static inline uint64_t far_pack(size_t len)
{
    struct bucket_span span = append(NULL, 0, len, PACKS_LAST);
    turns(2);
    must(stored(span));
    packs_discard(w.packs, &bucket, span.pack);
    return span.pack;
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

#endif
