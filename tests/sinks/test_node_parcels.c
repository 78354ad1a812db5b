/* Which storage nodes take a chunk that its owner brings before the log has it. */
#include "tests/sinks/node_rig.h"

/* What the owner brings before the log has it: chunk `index` of his object, all bytes alike. */
struct parcel {
    uint8_t leaves[DSDN_LEAVES_MAX][32];
    uint8_t content[32], root[32], key[32], bytes[2000];
    struct dsdn_offer offer;
};

static void parcel_make(struct parcel *p, const uint8_t owner[32], uint32_t index, uint32_t size)
{
    uint8_t object[32];
    memset(p->bytes, (int)index, sizeof p->bytes);
    dsdn_sha256(p->bytes, sizeof p->bytes, p->content);
    for (uint32_t i = 0; i < dsdn_leaves(size); i++) dsdn_leaf_hash(p->bytes, sizeof p->bytes, p->leaves[i]);
    dsdn_leaves_root(p->leaves[0], dsdn_leaves(size), p->root);
    dsdn_object_key(owner, object_id, object);
    struct dsdn_ev_chunk_declared e = {.chunk = p->content,
                                       .index = index,
                                       .size = size,
                                       .leaf_size = DSDN_LEAF_BYTES,
                                       .leaf_root = p->root};
    dsdn_chunk_key(object, 0, &e, p->key);
    p->offer = (struct dsdn_offer){
        .object = object_id, .content = p->content, .index = index, .size = size, .hashes = p->leaves[0]};
}

static void count_stored(void *self, const uint8_t chunk[32])
{
    (void)chunk;
    ++*(int *)self;
}

static uint32_t files_of(const struct dsdn_chunks *disk)
{
    uint32_t cnt = 0;
    for (int i = 0; i < CHUNKS_MAX; i++) cnt += disk->files[i].bytes != NULL;
    return cnt;
}

/* An owner brings chunks while their declaration is on its way; only the nodes of the plan take them. */
static void door(void **unused)
{
    (void)unused;
    struct world *w = world_with((struct world_options){.version = 2});
    static const char *const zones[] = {"a", "b", "c"};
    static struct dsdn_chunks disks[HOSTS];
    struct porter doors[HOSTS];
    const uint8_t *owner = w->owner[0].key.public_key, *stranger = w->owner[1].key.public_key;
    struct parcel p;
    struct dsdn_have have = {0};
    int stored = 0, open = -1, shut = -1;
    for (int i = 0; i < HOSTS; i++) active_node(w, i, zones[i % 3]);
    struct dsdn_ev_object_declared o = object_event(w, RF);
    o.chunk_count = 100;
    expect_result(play(w, &w->owner[0], dsdn_EVENT_object_declared, &o), OK);
    parcel_make(&p, owner, 7, sizeof p.bytes);
    for (int i = 0; i < HOSTS; i++) {
        struct dsdn_door_options options = {
            .node = w->node[i].key.public_key, .store = &disks[i], .stored = count_stored, .self = &stored};
        porter_open(&doors[i], &options, state(w));
        const struct dsdn_transfer_store *store = &doors[i].store;
        assert_int_equal(store->offer(store->self, stranger, p.key, &p.offer, p.root, &have),
                         DSDN_E_AUTHORITY);
        int rc = store->offer(store->self, owner, p.key, &p.offer, p.root, &have);
        assert_true(rc == 0 || rc == DSDN_E_AUTHORITY);
        *(rc ? &shut : &open) = i;
    }
    assert_true(open >= 0 && shut >= 0);
    const struct dsdn_transfer_store *store = &doors[open].store;
    uint8_t leaf[DSDN_LEAF_BYTES], hash[32];
    uint32_t len;
    assert_int_equal(have.place, DSDN_HAVE_STAGED);
    assert_int_equal(store->read(store->self, p.key, 0, leaf, &len, hash), DSDN_E_NOT_FOUND);
    assert_int_equal(store->put(store->self, owner, p.key, 0, p.bytes, sizeof p.bytes), 0);
    assert_int_equal(store->commit(store->self, owner, p.key), 0);
    assert_int_equal(stored, 1);
    assert_int_equal(store->read(store->self, p.key, 0, leaf, &len, hash), 0);
    assert_memory_equal(hash, p.root, 32);
    store = &doors[shut].store;
    assert_int_equal(store->put(store->self, owner, p.key, 0, p.bytes, sizeof p.bytes), DSDN_E_NOT_FOUND);

    /* He cannot fill a disk with what he never declares: 1 GiB. */
    store = &doors[open].store;
    uint32_t taken = 0, busy = 0;
    for (uint32_t i = 100; i < 200; i++) {
        parcel_make(&p, owner, i, DSDN_CHUNK_MAX);
        int rc = store->offer(store->self, owner, p.key, &p.offer, p.root, &have);
        taken += !rc;
        if (rc == DSDN_E_AGAIN) busy = i;
    }
    assert_int_equal(taken, 15);
    assert_true(busy > 0);

    /* What is only offered ends soon, though the time of the log stands still. */
    uint32_t files = files_of(&disks[open]);
    porter_tidy(&doors[open]);
    assert_int_equal(files_of(&disks[open]), files);
    porter_tidy(&doors[open]);
    assert_int_equal(files_of(&disks[open]), 1);
    parcel_make(&p, owner, busy, DSDN_CHUNK_MAX);
    assert_int_equal(store->offer(store->self, owner, p.key, &p.offer, p.root, &have), 0);

    /* A whole chunk that the log never gave to the node is kept for a day, and is nobody's orphan then. */
    parcel_make(&p, owner, 7, sizeof p.bytes);
    assert_false(file_of(&disks[open], p.content)->trash);
    pass(w, DAY_MS);
    porter_tidy(&doors[open]);
    assert_true(file_of(&disks[open], p.content)->trash);

    /* What its owner deletes before the log gave it to the node is gone with the next tidy. */
    uint32_t index = 61;
    for (;; index++) {
        parcel_make(&p, owner, index, sizeof p.bytes);
        if (!store->offer(store->self, owner, p.key, &p.offer, p.root, &have)) break;
    }
    assert_int_equal(store->put(store->self, owner, p.key, 0, p.bytes, sizeof p.bytes), 0);
    assert_int_equal(store->commit(store->self, owner, p.key), 0);
    struct dsdn_ev_chunk_declared k = {.chunk = p.content,
                                       .object = object_id,
                                       .index = index,
                                       .size = sizeof p.bytes,
                                       .leaf_size = DSDN_LEAF_BYTES,
                                       .leaf_root = p.root};
    struct dsdn_ev_delete_requested d = {.target = p.key, .kind = 1};
    expect_result(play(w, &w->owner[0], dsdn_EVENT_chunk_declared, &k), OK);
    porter_tidy(&doors[open]);
    assert_non_null(file_of(&disks[open], p.content));
    expect_result(play(w, &w->owner[0], dsdn_EVENT_delete_requested, &d), OK);
    porter_tidy(&doors[open]);
    assert_null(file_of(&disks[open], p.content));
    for (int i = 0; i < HOSTS; i++) {
        dsdn_door_free(doors[i].door);
        for (int f = 0; f < CHUNKS_MAX; f++) file_remove(&disks[i].files[f]);
    }
    world_free(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(door),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
