/* What a node serves and signs, with a real chunk store, judged by the real reducers: no response of an honest node is
 * evidence against it, and no offer makes it drop a replica. */
#include "tests/support/rent_util.h"

#include "tests/support/door_util.h"
#include "sinks/node/holdback.h"
#include "sinks/node/private.h"
#include "sinks/node/results.h"

#define log_open store_log_open /* both helpers have a function of this name */
#include "tests/support/chunks_util.h"
#undef log_open

enum { CORRUPTION = 2, NODE = NODE_0, AT_SERVED = 36, AT_PATH = 132 };
enum served { REFUSED, UNSIGNED, SIGNED };

static struct chain chain;
static struct world disk;
static struct porter door;
static struct dsdn_results results;
static struct dsdn_serve *server;
static struct chunk file;

/* A declaration of the file's content hash.  Size, leaf size and root are the declarer's choice. */
struct declared {
    int owner;
    uint8_t name[32], key[32];
    struct dsdn_ev_chunk_declared event;
};

static uint32_t full_cnt;

static void on_full(void *self, const uint8_t chunk[32], const char *why)
{
    (void)self, (void)chunk;
    assert_non_null(strstr(why, "quota"));
    full_cnt++;
}

static void serve_begin(void)
{
    static const uint8_t seed[32] = {1};
    assert_int_equal(chain_deposit(&chain, ALICE, key_bytes(&chain, NODE), 1, 100 * TOKEN), OK);
    file = chunk_make(1, BIG);
    world_make(&disk);
    porter_open(
        &door, &(struct dsdn_door_options){.node = key_bytes(&chain, NODE), .store = disk.s, .full = on_full},
        chain_state(&chain));
    dsdn_results_init(&results, disk.dir.text, &door.store);
    server = dsdn_serve_new(&(struct dsdn_serve_options){.genesis = chain.log.genesis.hash,
                                                         .key = &chain.keys[NODE],
                                                         .seed = seed,
                                                         .store = &results.store});
}

static int begin(void **unused)
{
    (void)unused;
    rent_open(&chain, (struct chain_options){.parameters = {{"row_fee", 0}, {"storage_price", 0}}});
    serve_begin();
    return 0;
}

static int end(void **unused)
{
    (void)unused;
    dsdn_serve_free(server);
    dsdn_door_free(door.door);
    world_free(&disk);
    free(file.bytes);
    chain_close(&chain);
    return 0;
}

static void describe(struct declared *d, int owner, uint32_t size, uint32_t leaf_size, const uint8_t root[32])
{
    static uint32_t objects;
    uint8_t object[32];
    d->owner = owner;
    made_key(objects++, d->name);
    d->event = (struct dsdn_ev_chunk_declared){
        .chunk = file.id, .object = d->name, .size = size, .leaf_size = leaf_size, .leaf_root = root};
    dsdn_object_key(key_bytes(&chain, owner), d->name, object);
    dsdn_chunk_key(object, 0, &d->event, d->key);
}

static void declare(const struct declared *d)
{
    struct dsdn_ev_object_declared object = {
        .object = d->name, .owner = key_bytes(&chain, d->owner), .size = 1, .chunk_count = 1, .rf = NODES};
    gives(OK, chain_event(&chain, d->owner, dsdn_EVENT_object_declared, &object));
    gives(OK, chain_event(&chain, d->owner, dsdn_EVENT_chunk_declared, &d->event));
}

static void assign(const struct declared *d)
{
    struct dsdn_ev_replica_assigned e = {
        d->key, key_bytes(&chain, NODE), {(const uint8_t *)"zone", 4}, chain.time_ms + 10 * DAY};
    gives(OK, chain_event(&chain, AUTHORITY, dsdn_EVENT_replica_assigned, &e));
}

static void hold(struct declared *d, uint32_t size, uint32_t leaf_size, const uint8_t root[32])
{
    describe(d, BOB, size, leaf_size, root);
    declare(d);
    assign(d);
}

static void delete_chunk(const struct declared *d)
{
    gives(OK, chain_event(&chain, d->owner, dsdn_EVENT_delete_requested,
                          &(struct dsdn_ev_delete_requested){d->key, 1, 0}));
}

/* Its owner uploads the file ahead of the assignment. */
static void upload(const struct declared *d)
{
    const struct dsdn_transfer_store *s = &door.store;
    const uint8_t *peer = key_bytes(&chain, d->owner);
    const struct dsdn_offer offer = {
        .object = d->name, .content = file.id, .size = file.size, .hashes = file.leaves[0]};
    struct dsdn_have have = {.place = DSDN_HAVE_ABSENT};
    must(s->offer(s->self, peer, d->key, &offer, file.root, &have));
    for (uint32_t i = 0; have.place != DSDN_HAVE_STORED && i < file.leaf_cnt; i++)
        must(s->put(s->self, peer, d->key, i, file.bytes + (size_t)i * DSDN_LEAF_BYTES,
                    dsdn_leaf_size(file.size, i)));
    must(s->commit(s->self, peer, d->key));
}

/* GET of leaf 0.  `evidence` receives the chunk, the leaf number, the hash and the signature. */
static enum served get(const uint8_t key[32], uint8_t evidence[AT_PATH])
{
    static uint8_t frame[DSDN_FRAME_MAX];
    static const uint8_t none[96];
    const struct dsdn_job job = {.store = &results.store, .ask = {.kind = DSDN_ASK_GET, .chunk = key, .deadline_ms = 1}};
    struct dsdn_reply reply;
    uint8_t digest[32];
    must(dsdn_reply_decode(frame, dsdn_serve_run(server, &job, 0, frame), &reply, test_error()));
    memset(evidence, 0, AT_PATH);
    memcpy(evidence, key, 32);
    if (reply.status != DSDN_STATUS_OK) return REFUSED;
    assert_int_equal(reply.bytes.len, DSDN_LEAF_BYTES);
    assert_memory_equal(reply.bytes.bytes, file.bytes, DSDN_LEAF_BYTES);
    memcpy(evidence + AT_SERVED, reply.served, 32);
    memcpy(evidence + AT_SERVED + 32, reply.signature, 64);
    if (memcmp(evidence + AT_SERVED, none, sizeof none) == 0) return UNSIGNED;
    dsdn_served_digest(chain.log.genesis.hash, key, 0, file.leaves[0], digest);
    assert_true(dsdn_verify(NULL, key_bytes(&chain, NODE), digest, reply.signature));
    return SIGNED;
}

static enum served served(const struct declared *d)
{
    uint8_t evidence[AT_PATH];
    return get(d->key, evidence);
}

/* Submits the response to a GET as evidence, with the path of leaf 0 among `cnt` declared leaves. */
static dsdn_outcome accuse(const uint8_t key[32], const uint8_t *leaves, uint32_t cnt)
{
    uint8_t evidence[AT_PATH + 32 * DSDN_TREE_PATH], path[DSDN_TREE_PATH][32];
    get(key, evidence);
    uint32_t steps = dsdn_leaf_path(leaves, cnt, 0, path);
    memcpy(evidence + AT_PATH, path, 32 * (size_t)steps);
    return chain_slash(&chain, CAROL, key_bytes(&chain, NODE), CORRUPTION, evidence, AT_PATH + 32 * steps);
}

/* ---- signatures ---- */

static void a_true_leaf_is_signed(void **unused)
{
    (void)unused;
    struct declared d;
    must(store(disk.s, &file, NOW, test_error()));
    hold(&d, BIG, DSDN_LEAF_BYTES, file.root);
    assert_int_equal(served(&d), SIGNED);
    gives(NO(EVIDENCE_NOT_PROVEN), accuse(d.key, file.leaves[0], file.leaf_cnt));
}

static void an_invented_root_or_size_is_refused(void **unused)
{
    (void)unused;
    static const uint8_t leaves[3][32] = {{1}, {2}, {3}};
    const struct dsdn_transfer_store *s = &door.store;
    uint8_t root[32], hashes[DSDN_LEAVES_MAX][32];
    uint32_t cnt;
    struct declared d;
    must(store(disk.s, &file, NOW, test_error()));
    dsdn_leaves_root(leaves[0], 3, root);
    hold(&d, BIG, DSDN_LEAF_BYTES, root);
    gives(DSDN_RESULT(BAD_SIGNATURE), accuse(d.key, leaves[0], 3));
    assert_int_equal(served(&d), REFUSED);
    assert_int_equal(s->leaves(s->self, d.key, hashes, &cnt), DSDN_E_NOT_FOUND);
    assert_int_equal(s->commit(s->self, key_bytes(&chain, BOB), d.key), DSDN_E_NOT_FOUND);

    hold(&d, 1, DSDN_LEAF_BYTES, file.root); /* the true root, as the hash of a single leaf */
    gives(DSDN_RESULT(BAD_SIGNATURE), accuse(d.key, file.root, 1));
    hold(&d, BIG + 1, DSDN_LEAF_BYTES, file.root);
    assert_int_equal(served(&d), REFUSED);
}

/* Such a chunk stays readable, so it can be repaired. */
static void other_leaf_sizes_are_served_unsigned(void **unused)
{
    (void)unused;
    struct declared d;
    must(store(disk.s, &file, NOW, test_error()));
    for (uint32_t leaf_size = DSDN_TREE_BLOCK; leaf_size <= DSDN_CHUNK_MAX; leaf_size *= 2) {
        hold(&d, BIG, leaf_size, file.root);
        assert_int_equal(served(&d), leaf_size == DSDN_LEAF_BYTES ? SIGNED : UNSIGNED);
    }
    gives(DSDN_RESULT(BAD_SIGNATURE), accuse(d.key, file.root, 1));
}

static void a_replica_of_others_is_served_unsigned(void **unused)
{
    (void)unused;
    struct declared d;
    must(store(disk.s, &file, NOW, test_error()));
    describe(&d, CAROL, BIG, DSDN_LEAF_BYTES, file.root);
    declare(&d);
    assert_int_equal(served(&d), UNSIGNED);
}

/* A signature outlives the chunk's row: the owner can delete the chunk, read the upload, and declare it again. */
static void an_upload_is_signed_only_for_its_own_tree(void **unused)
{
    (void)unused;
    struct declared d;
    describe(&d, CAROL, BIG, DSDN_LEAF_BYTES, file.root);
    upload(&d);
    assert_int_equal(served(&d), SIGNED);

    describe(&d, CAROL, BIG, DSDN_CHUNK_MAX, file.root);
    declare(&d);
    upload(&d);
    delete_chunk(&d);
    assert_int_equal(dsdn_chunk_find(chain_state(&chain), d.key), DSDN_NO_ROW);
    assert_int_equal(served(&d), UNSIGNED);
}

/* The store keeps what it is told about a staged chunk, and another upload can replace that. */
static void a_replaced_upload_is_refused(void **unused)
{
    (void)unused;
    struct declared d;
    struct chunk other = chunk_make(2, BIG);
    describe(&d, CAROL, BIG, DSDN_LEAF_BYTES, file.root);
    upload(&d);
    must(dsdn_chunks_drop(disk.s, file.id, DSDN_DROP_PURGE, NOW, test_error()));
    memcpy(other.id, file.id, 32);
    must(stage(disk.s, &other, NOW, test_error()));
    assert_int_equal(served(&d), REFUSED);
    free(other.bytes);
}

static void a_damaged_file_is_refused(void **unused)
{
    (void)unused;
    struct declared d;
    must(store(disk.s, &file, NOW, test_error()));
    hold(&d, BIG, DSDN_LEAF_BYTES, file.root);
    file.bytes[5] ^= 1;
    spew(chunk_path(&disk, &file, "objects").text, file.bytes, file.size);
    assert_int_equal(served(&d), REFUSED);
    assert_int_equal(disk.lost_cnt, 1);
}

/* Under protocol 1.0.0 the declarer chooses the key, so no key fixes a tree: not a content hash, and not a workload's key. */
static void free_keys_are_served_unsigned(void **unused)
{
    (void)unused;
    struct declared d;
    uint8_t evidence[AT_PATH];
    char name[80];
    chain_open(&chain, NULL);
    dsdn_node_ring(chain_state(&chain), chain_node(&chain, key_bytes(&chain, NODE), 1, 0, DSDN_NODE_PENDING));
    chain_set(&chain, "stake_min_reguler", 0);
    serve_begin();
    describe(&d, BOB, BIG, DSDN_LEAF_BYTES, file.root);
    memcpy(d.key, file.id, 32);
    struct dsdn_ev_object_declared object = {
        .object = d.name, .owner = key_bytes(&chain, BOB), .size = 1, .chunk_count = 1, .rf = 1};
    gives(OK, chain_event(&chain, BOB, dsdn_EVENT_object_declared, &object));
    log_bundle(&chain.log, DSDN_BUNDLE_POOL, &chain.keys[BOB], ++chain.nonces[BOB], 0);
    log_event(&chain.log, dsdn_EVENT_chunk_declared, 1, &d.event);
    log_end(&chain.log);
    chain_apply(&chain);
    assign(&d);
    upload(&d);
    assert_int_equal(served(&d), UNSIGNED);

    dsdn_hex_encode(d.name, 32, name);
    struct path folder = sub(&disk.dir, name);
    assert_int_equal(mkdir(folder.text, 0700), 0);
    must(dsdn_result_write(sub(&folder, "answer").text, (struct dsdn_view){file.bytes, 0},
                           (struct dsdn_view){file.bytes, file.size}, test_error()));
    assert_int_equal(get(d.name, evidence), UNSIGNED);
}

/* ---- offers ---- */

static void an_offer_that_ends_leaves_a_held_replica(void **unused)
{
    (void)unused;
    struct declared held, offered;
    must(store(disk.s, &file, NOW, test_error()));
    hold(&held, BIG, DSDN_LEAF_BYTES, file.root);

    describe(&offered, CAROL, BIG, DSDN_LEAF_BYTES, file.root);
    upload(&offered);
    chain_at(&chain, chain.time_ms + DSDN_PROMISED_MS);
    porter_tidy(&door);
    assert_int_equal(served(&offered), REFUSED);
    assert_int_equal(served(&held), SIGNED);

    declare(&offered);
    upload(&offered);
    porter_tidy(&door);
    delete_chunk(&offered);
    porter_tidy(&door);
    assert_int_equal(served(&offered), REFUSED);
    assert_int_equal(served(&held), SIGNED);
}

/* Wherever its content sorts among the others that the node holds. */
static void an_offer_that_ends_leaves_one_of_many_replicas(void **unused)
{
    (void)unused;
    struct declared held, other, offered;
    must(store(disk.s, &file, NOW, test_error()));
    hold(&held, BIG, DSDN_LEAF_BYTES, file.root);
    for (uint8_t i = 0; i < 9; i++) {
        uint8_t content[32] = {[31] = (uint8_t)(i + 1)};
        memset(content, i < 3 ? 0x00 : 0xFF, 31);
        describe(&other, BOB, BIG, DSDN_LEAF_BYTES, file.root);
        other.event.chunk = content;
        declare(&other);
        const struct dsdn_state *s = chain_state(&chain);
        uint32_t object = dsdn_query_object(s, key_bytes(&chain, BOB), other.name);
        memcpy(other.key, dsdn_chunk_at(s, dsdn_query_chunk(s, object, 0))->chunk, 32);
        assign(&other);

        describe(&offered, CAROL, BIG, DSDN_LEAF_BYTES, file.root);
        declare(&offered);
        upload(&offered);
        porter_tidy(&door);
        delete_chunk(&offered);
        porter_tidy(&door);
        assert_int_equal(served(&held), SIGNED);
    }
}

static void an_offer_that_ends_leaves_another_offer(void **unused)
{
    (void)unused;
    struct declared first, second;
    describe(&first, BOB, BIG, DSDN_LEAF_BYTES, file.root);
    describe(&second, CAROL, BIG, DSDN_LEAF_BYTES, file.root);
    declare(&second);
    upload(&first);
    upload(&second);
    porter_tidy(&door);
    delete_chunk(&second);
    porter_tidy(&door);
    assert_int_equal(served(&first), SIGNED);
}

/* The file of an ended offer is removed by a job.  An upload that began meanwhile would lose its bytes to that job. */
static void an_offer_waits_while_its_content_is_being_dropped(void **unused)
{
    (void)unused;
    struct declared first, second;
    struct dsdn_have have = {0};
    describe(&first, CAROL, BIG, DSDN_LEAF_BYTES, file.root);
    describe(&second, BOB, BIG, DSDN_LEAF_BYTES, file.root);
    const struct dsdn_offer offer = {.object = second.name, .content = file.id, .size = BIG, .hashes = file.leaves[0]};
    declare(&first);
    upload(&first);
    porter_tidy(&door);
    delete_chunk(&first);
    dsdn_door_tidy(door.door, door.state);
    assert_int_equal(porter_offer(&door, key_bytes(&chain, BOB), second.key, &offer, file.root, &have), DSDN_E_AGAIN);
    carry_out_drops(&door.drops, disk.s);
    upload(&second);
    assert_int_equal(served(&second), SIGNED);
}

/* Each guard of an offer, failing alone. */
static void each_guard_refuses_an_offer(void **unused)
{
    (void)unused;
    static const uint8_t other[32 * DSDN_LEAVES_MAX] = {9};
    const struct dsdn_transfer_store *s = &door.store;
    const uint8_t *owner = key_bytes(&chain, BOB), *stranger = key_bytes(&chain, CAROL);
    struct dsdn_have have = {0};
    struct declared d;
    describe(&d, BOB, BIG, DSDN_LEAF_BYTES, file.root);
    const struct dsdn_offer good = {.object = d.name, .content = file.id, .size = BIG, .hashes = file.leaves[0]};
    struct dsdn_offer longer = good, renamed = good, forged = good;
    forged.hashes = other;
    longer.size++;
    renamed.content = other;
    for (int declared = 0; declared < 2; declared++) {
        int unlike = declared ? DSDN_E_PROOF : DSDN_E_AUTHORITY; /* before the declaration the key tells */
        if (declared) declare(&d);
        assert_int_equal(s->offer(s->self, stranger, d.key, &good, file.root, &have), DSDN_E_AUTHORITY);
        assert_int_equal(s->offer(s->self, owner, d.key, &longer, file.root, &have), unlike);
        assert_int_equal(s->offer(s->self, owner, d.key, &renamed, file.root, &have), unlike);
        assert_int_equal(s->offer(s->self, owner, d.key, &forged, file.root, &have), unlike);
    }
    assign(&d);
    must(s->offer(s->self, stranger, d.key, &good, file.root, &have));
    delete_chunk(&d);
    assert_int_equal(s->offer(s->self, owner, d.key, &good, file.root, &have), DSDN_E_AUTHORITY);
}

/* ---- holding a leaf back ---- */

static struct dsdn_holdback holdback;

/* The status of a request that goes through the wire format, the door and the holds. */
static uint32_t status_at(uint64_t now_ms, int peer, struct dsdn_ask ask)
{
    static uint8_t request[DSDN_FRAME_MAX], frame[DSDN_FRAME_MAX];
    struct dsdn_job job = {.store = &results.store};
    struct dsdn_door_visit visit;
    struct dsdn_reply reply;
    must(dsdn_ask_decode(request, dsdn_ask_encode(&ask, request), &job.ask, test_error()));
    memcpy(job.peer.id, peer == AUTHORITY ? dsdn_head(chain_state(&chain))->authority : key_bytes(&chain, peer), 32);
    dsdn_door_enter(door.door, chain_state(&chain), job.peer.id, &job.ask, &visit);
    dsdn_holdback_judge(&holdback, chain_state(&chain), key_bytes(&chain, NODE), &visit, now_ms, &job);
    must(dsdn_reply_decode(frame, dsdn_serve_run(server, &job, 0, frame), &reply, test_error()));
    return reply.status;
}

static bool holds_back(uint64_t now_ms, int peer, const struct declared *d, uint32_t leaf, uint32_t ms)
{
    return status_at(now_ms, peer, (struct dsdn_ask){.kind = DSDN_ASK_HOLD, .chunk = d->key, .leaf = leaf, .hold_ms = ms}) == DSDN_STATUS_OK;
}

static uint32_t get_at(uint64_t now_ms, const struct declared *d, uint32_t leaf)
{
    return status_at(now_ms, CAROL, (struct dsdn_ask){.kind = DSDN_ASK_GET, .chunk = d->key, .leaf = leaf});
}

static void a_held_leaf_is_delayed_under_every_key(void **unused)
{
    (void)unused;
    struct declared d, alias;
    holdback = (struct dsdn_holdback){.slots[0].leaf = 0};
    must(store(disk.s, &file, NOW, test_error()));
    hold(&d, BIG, DSDN_LEAF_BYTES, file.root);
    describe(&alias, CAROL, BIG, DSDN_LEAF_BYTES, file.root);
    declare(&alias);
    assert_true(holds_back(1000, AUTHORITY, &d, 1, 5000));
    assert_int_equal(get_at(5999, &d, 1), DSDN_STATUS_BUSY);
    assert_int_equal(get_at(5999, &alias, 1), DSDN_STATUS_BUSY);
    assert_int_equal(get_at(5999, &d, 0), DSDN_STATUS_OK);
    assert_int_equal(status_at(5999, AUTHORITY, (struct dsdn_ask){.kind = DSDN_ASK_GET, .chunk = d.key, .leaf = 1}), DSDN_STATUS_OK);
    for (uint8_t random[32] = {0}; random[0] < 16; random[0]++) {
        bool in_leaf = dsdn_challenge_draw(random, d.key, key_bytes(&chain, NODE), BIG) / (DSDN_LEAF_BYTES / DSDN_TREE_BLOCK) == 1;
        assert_int_equal(status_at(2000, CAROL, (struct dsdn_ask){.kind = DSDN_ASK_CHALLENGE, .chunk = d.key, .random = random}),
                         in_leaf ? DSDN_STATUS_BUSY : DSDN_STATUS_OK);
    }
    assert_int_equal(get_at(6000, &d, 1), DSDN_STATUS_OK);
}

static void holds_are_bounded(void **unused)
{
    (void)unused;
    struct declared d[DSDN_HOLDBACK_SLOTS + 1];
    holdback = (struct dsdn_holdback){.slots[0].leaf = 0};
    must(store(disk.s, &file, NOW, test_error()));
    for (uint32_t i = 0; i <= DSDN_HOLDBACK_SLOTS; i++, file.id[0]++) hold(&d[i], BIG, DSDN_LEAF_BYTES, file.root);
    assert_false(holds_back(1, BOB, d, 0, 1000)); /* not even the owner */
    assert_false(holds_back(1, AUTHORITY, d, 0, DSDN_HOLD_MAX_MS + 1));
    assert_false(holds_back(1, AUTHORITY, d, file.leaf_cnt, 1000));

    assert_true(holds_back(1, AUTHORITY, d, 0, DSDN_HOLD_MAX_MS));
    assert_false(holds_back(2, AUTHORITY, d, 0, DSDN_HOLD_MAX_MS)); /* no extension */
    assert_false(holds_back(2, BOB, d, 0, 0));
    assert_false(holds_back(2, AUTHORITY, d, 1, 0));
    assert_false(holds_back(2, AUTHORITY, d + 1, 0, 0));
    assert_int_equal(get_at(2, d, 0), DSDN_STATUS_BUSY);
    assert_true(holds_back(3, AUTHORITY, d, 0, 0));
    assert_int_equal(get_at(3, d, 0), DSDN_STATUS_OK);
    assert_false(holds_back(2 + DSDN_HOLDBACK_PAUSE_MS, AUTHORITY, d, 1, 1000));

    uint64_t now_ms = 3 + DSDN_HOLDBACK_PAUSE_MS;
    for (uint32_t i = 0; i < DSDN_HOLDBACK_SLOTS; i++) {
        if (i && i % DSDN_HOLDBACK_AT_ONCE == 0) {
            assert_false(holds_back(now_ms, AUTHORITY, &d[i], 0, 1000));
            now_ms += 1000;
        }
        assert_true(holds_back(now_ms, AUTHORITY, &d[i], 0, 1000));
    }
    assert_false(holds_back(now_ms + 1000, AUTHORITY, &d[DSDN_HOLDBACK_SLOTS], 0, 1000));
}

static int read_as(int peer, const struct file *f)
{
    static uint8_t bytes[DSDN_LEAF_BYTES];
    uint8_t hash[32];
    uint32_t len;
    struct dsdn_door_visit *v = porter_enter(&door, key_bytes(&chain, peer), (struct dsdn_ask){.kind = DSDN_ASK_GET, .chunk = f->key});
    return porter_leave(&door, v->store.read(v->store.self, f->key, 0, bytes, &len, hash));
}

/* A holder could otherwise pass its isolation probes with blocks from the trash of another node. */
static void only_the_owner_reads_a_live_chunk_from_the_trash(void **unused)
{
    (void)unused;
    struct file f;
    uint32_t number = 0, me = dsdn_node_find(chain_state(&chain), key_bytes(&chain, NODE));
    do file_store(&chain, &f, BOB, number++, 1);
    while (dsdn_query_replica(chain_state(&chain), f.row, me) != DSDN_NO_ROW);
    const struct dsdn_row_chunk *k = dsdn_chunk_at(chain_state(&chain), f.row);
    enum dsdn_chunk_place place;
    must(dsdn_chunks_reserve(disk.s, k->content, k->size, k->leaf_root, NOW, &place, test_error()));
    must(dsdn_chunks_put(disk.s, k->content, 0, f.block, k->size, NULL, test_error()));
    must(dsdn_chunks_commit(disk.s, k->content, 1, NOW, NULL, test_error()));
    must(dsdn_chunks_drop(disk.s, k->content, DSDN_DROP_TRASH, NOW, test_error()));
    must(read_as(BOB, &f));
    assert_int_equal(read_as(CAROL, &f), DSDN_E_NOT_FOUND);
    gives(OK, file_delete(&chain, &f));
    assert_int_equal(read_as(BOB, &f), DSDN_E_NOT_FOUND);
}

/* ---- room ---- */

static int offer_file(const struct declared *d, uint32_t size)
{
    const struct dsdn_offer offer = {
        .object = d->name, .content = file.id, .size = size, .hashes = file.leaves[0]};
    struct dsdn_have have = {0};
    return porter_offer(&door, key_bytes(&chain, d->owner), d->key, &offer, file.root, &have);
}

static void only_an_assigned_chunk_reports_a_full_disk_and_displaces_an_upload(void **state)
{
    (void)state;
    struct declared d;
    enum dsdn_chunk_place place;
    describe(&d, BOB, BIG, DSDN_LEAF_BYTES, file.root);
    declare(&d);
    assert_int_equal(offer_file(&d, BIG - 1), DSDN_E_PROOF);
    for (uint32_t given = 0; given < 2; given++) {
        if (given) assign(&d);
        dsdn_chunks_set_quota(disk.s, 1);
        assert_int_equal(offer_file(&d, BIG), DSDN_E_NO_SPACE);
        assert_int_equal(full_cnt, given);
        dsdn_chunks_set_quota(disk.s, 0);
        must(dsdn_chunks_expect(disk.s, file.id, BIG, file.id, NOW, &place, test_error()));
        assert_int_equal(offer_file(&d, BIG), given ? DSDN_OK : DSDN_E_USAGE);
        must(dsdn_chunks_abandon(disk.s, file.id, test_error()));
    }
}

static void a_file_of_another_size_or_a_deleted_chunk_is_absent(void **state)
{
    (void)state;
    uint8_t hashes[DSDN_LEAVES_MAX][32];
    uint32_t cnt;
    struct declared d;
    for (uint32_t size = BIG - 1; size <= BIG + 1; size++) {
        struct dsdn_have have = {.place = DSDN_HAVE_ABSENT};
        describe(&d, BOB, size, DSDN_LEAF_BYTES, file.root);
        declare(&d);
        must(store(disk.s, &file, NOW, test_error()));
        must(porter_have(&door, d.key, &have));
        assert_int_equal(have.place, size == BIG ? DSDN_HAVE_STORED : DSDN_HAVE_ABSENT);
        must(dsdn_chunks_drop(disk.s, file.id, DSDN_DROP_TRASH, NOW, test_error()));
        assert_int_equal(porter_leaves(&door, d.key, hashes, &cnt), size == BIG ? DSDN_OK : DSDN_E_NOT_FOUND);
    }
    hold(&d, BIG, DSDN_LEAF_BYTES, file.root);
    assert_int_equal(porter_leaves(&door, d.key, hashes, &cnt), DSDN_E_NOT_FOUND); /* a holder's trash */
    must(store(disk.s, &file, NOW, test_error()));
    delete_chunk(&d);
    assert_int_equal(porter_leaves(&door, d.key, hashes, &cnt), DSDN_E_NOT_FOUND);
    assert_int_equal(porter_commit(&door, key_bytes(&chain, BOB), d.key), DSDN_E_NOT_FOUND);
}

/* Judges an offer of a stranger without serving it.  The visit then stands for that chunk. */
static int promise(const uint8_t owner[32], uint32_t size)
{
    static uint32_t objects;
    uint8_t name[32], object[32], root[32], key[32];
    made_key(objects++, name);
    dsdn_leaves_root(file.leaves[0], dsdn_leaves(size), root);
    dsdn_object_key(owner, name, object);
    dsdn_chunk_key(object, 0,
                   &(struct dsdn_ev_chunk_declared){
                       .chunk = file.id, .size = size, .leaf_size = DSDN_LEAF_BYTES, .leaf_root = root},
                   key);
    const struct dsdn_offer offer = {
        .object = name, .content = file.id, .size = size, .hashes = file.leaves[0]};
    return porter_enter(&door, owner, (struct dsdn_ask){.kind = DSDN_ASK_OFFER, .chunk = key, .offer = offer})
        ->refusal;
}

static int put_refusal(const struct declared *d)
{
    return porter_enter(&door, NULL,
                        (struct dsdn_ask){.kind = DSDN_ASK_PUT, .chunk = d->key, .bytes = {file.bytes, 1}})
        ->refusal;
}

static void promised_bytes_are_limited_for_each_owner_and_for_all(void **state)
{
    (void)state;
    struct declared promised, given;
    uint8_t owner[32] = {0};
    hold(&given, BIG, DSDN_LEAF_BYTES, file.root);
    describe(&promised, BOB, BIG, DSDN_LEAF_BYTES, file.root);
    must(offer_file(&promised, BIG));
    for (; owner[0] < DSDN_PROMISED_BYTES / DSDN_PROMISED_OWNER; owner[0]++) {
        must(put_refusal(&promised));
        for (uint32_t i = 0; i < DSDN_PROMISED_OWNER / DSDN_CHUNK_MAX; i++) {
            must(promise(owner, DSDN_CHUNK_MAX));
            door.visit.received = DSDN_CHUNK_MAX - 1;
            for (int twice = 0; twice < 2; twice++) porter_leave(&door, DSDN_OK);
        }
        assert_int_equal(promise(owner, 1), DSDN_E_AGAIN);
    }
    assert_int_equal(promise(owner, 1), DSDN_E_AGAIN);
    assert_int_equal(put_refusal(&promised), DSDN_E_AGAIN);
    must(put_refusal(&given));
}

static void an_assignment_frees_the_place_of_its_promise(void **state)
{
    (void)state;
    struct declared d;
    describe(&d, BOB, BIG, DSDN_LEAF_BYTES, file.root);
    must(offer_file(&d, BIG));
    for (uint32_t i = 1; i < DSDN_PROMISES; i++) must(promise((uint8_t[32]){(uint8_t)i}, 1));
    assert_int_equal(promise(file.id, 1), DSDN_E_AGAIN);
    declare(&d);
    assign(&d);
    must(promise(file.id, 1));
}

static void deleted_uploads_are_erased_unless_a_stored_chunk_has_their_content(void **state)
{
    (void)state;
    for (uint64_t kept = 0; kept < 2; kept++) {
        struct dsdn_state *s = chain_state(&chain);
        struct declared d[3], stored;
        for (int i = 0; i < 3; i++) {
            describe(&d[i], CAROL, BIG, DSDN_LEAF_BYTES, file.root);
            declare(&d[i]);
            upload(&d[i]);
        }
        porter_tidy(&door);
        for (int i = 0; i < 3; i++) delete_chunk(&d[i]);
        if (kept) {
            describe(&stored, BOB, BIG, DSDN_LEAF_BYTES, file.root);
            declare(&stored);
            struct dsdn_row_chunk *k = dsdn_chunk_edit(s, dsdn_chunk_find(s, stored.key));
            k->open_ms = 0;
            dsdn_object_edit(s, k->object)->rf = 0; /* so that it lacks no replica */
        }
        porter_tidy(&door);
        assert_true(!count_files(&disk, "objects").cnt && count_files(&disk, "trash").cnt == kept);
    }
}

static void a_chunk_is_taken_early_only_by_a_node_of_its_plan(void **state)
{
    (void)state;
    struct dsdn_state *s = chain_state(&chain);
    struct declared d;
    describe(&d, BOB, BIG, DSDN_LEAF_BYTES, file.root);
    declare(&d);
    struct dsdn_row_object *object = dsdn_object_edit(s, dsdn_chunk_at(s, dsdn_chunk_find(s, d.key))->object);
    for (object->rf = 0; object->rf < 2; object->rf++) {
        uint32_t takers = 0;
        for (int i = 0; i <= NODES; i++) { /* the last key is not a node's */
            dsdn_door_free(door.door);
            porter_open(&door,
                        &(struct dsdn_door_options){.node = key_bytes(&chain, i < NODES ? NODE + i : CAROL),
                                                    .store = disk.s},
                        s);
            takers += offer_file(&d, BIG) != DSDN_E_AUTHORITY;
        }
        assert_int_equal(takers, object->rf);
    }
}

static void an_owner_has_a_limited_number_of_promises(void **state)
{
    (void)state;
    for (uint32_t i = 0; i < DSDN_PROMISES_OWNER; i++) must(promise(file.id, 1));
    assert_int_equal(promise(file.id, 1), DSDN_E_AGAIN);
    must(promise(file.root, 1));
}

/* The share for spare copies is empty, so each one is refused. */
static void only_a_node_that_cannot_make_room_says_that_it_is_full(void **state)
{
    (void)state;
    const struct dsdn_offer offer = {.content = file.root, .size = BIG, .index = DSDN_OFFER_SPARE};
    struct dsdn_have have = {0};
    enum dsdn_chunk_place place;
    struct declared d;
    hold(&d, BIG, DSDN_LEAF_BYTES, file.root);
    must(store(disk.s, &file, NOW, test_error()));
    must(dsdn_chunks_drop(disk.s, file.id, DSDN_DROP_TRASH, NOW, test_error()));
    must(dsdn_chunks_reserve(disk.s, d.key, SMALL, file.root, NOW, &place, test_error()));
    dsdn_chunks_set_share(disk.s, 0, 0);
    must(put_refusal(&d));
    for (uint64_t lacks = 0; lacks < 2; lacks++) {
        dsdn_chunks_set_quota(disk.s, disk.options.reserve_bytes + DSDN_CHUNK_MAX - lacks);
        assert_int_equal(door.visit.store.offer(&door.visit, file.id, d.key, &offer, file.root, &have),
                         lacks ? DSDN_E_NO_SPACE : DSDN_E_AUTHORITY);
    }
}

/* Does all the node's work but the drop of a file, which it returns as if a worker were slow with it. */
static struct dsdn_node_job *work_except_drop(struct dsdn_node *n)
{
    const struct dsdn_node_view v = {.state = chain_state(&chain), .settled = UINT64_MAX, .time_ms = chain.time_ms, .now_ms = 1};
    struct dsdn_node_job *drop = NULL;
    struct dsdn_node_out out;
    must(dsdn_node_look(n, &v, NULL));
    while (dsdn_node_next(n, &v, &out)) {
        if (out.what != DSDN_NODE_WORK) continue;
        if (out.job->work == WORK_PURGE || out.job->work == WORK_TRASH) {
            drop = out.job;
            continue;
        }
        dsdn_node_work(disk.s, out.job);
        dsdn_node_done(n, out.job, v.now_ms);
    }
    return drop;
}

/* A promise costs nothing, so it does not hold up a deletion.  Its owner has to send the chunk again. */
static void content_that_is_being_purged_is_not_proved_for_another_chunk(void **unused)
{
    struct declared deleted, fresh;
    (void)unused;
    struct dsdn_node *n = dsdn_node_new(&(struct dsdn_node_options){.genesis = chain.log.genesis.hash, .key = &chain.keys[NODE]});
    hold(&deleted, file.size, DSDN_LEAF_BYTES, file.root);
    upload(&deleted);
    delete_chunk(&deleted);
    describe(&fresh, ALICE, file.size, DSDN_LEAF_BYTES, file.root);
    upload(&fresh);
    struct dsdn_node_job *purge = work_except_drop(n);
    assert_non_null(purge);

    declare(&fresh);
    assign(&fresh);
    assert_null(work_except_drop(n));
    dsdn_node_work(disk.s, purge);
    dsdn_node_done(n, purge, 1);
    assert_null(work_except_drop(n));
    struct dsdn_chunk_have have;
    must(dsdn_chunks_have(disk.s, file.id, &have, NULL));
    assert_int_equal(have.place, DSDN_CHUNK_ABSENT);
    assert_null(node_task(n, fresh.key)->proof);

    upload(&fresh);
    dsdn_node_stored(n, fresh.key);
    assert_null(work_except_drop(n));
    assert_non_null(node_task(n, fresh.key)->proof);
    dsdn_node_free(n);
}

static struct dsdn_node *node_behind_the_door(void)
{
    struct dsdn_node *n = dsdn_node_new(&(struct dsdn_node_options){.genesis = chain.log.genesis.hash, .key = &chain.keys[NODE]});
    dsdn_door_free(door.door);
    porter_open(&door, &(struct dsdn_door_options){.node = key_bytes(&chain, NODE), .store = disk.s, .drops = dsdn_node_drops(n)},
                chain_state(&chain));
    return n;
}

static void a_deleted_upload_that_awaits_its_purge_is_not_proved(void **unused)
{
    struct declared deleted, fresh;
    struct dsdn_node *n = node_behind_the_door();
    (void)unused;
    describe(&deleted, CAROL, file.size, DSDN_LEAF_BYTES, file.root);
    declare(&deleted);
    upload(&deleted);
    dsdn_door_tidy(door.door, door.state);
    delete_chunk(&deleted);
    dsdn_door_tidy(door.door, door.state);

    hold(&fresh, file.size, DSDN_LEAF_BYTES, file.root);
    struct dsdn_node_job *purge = work_except_drop(n);
    assert_true(purge && purge->work == WORK_PURGE && !node_task(n, fresh.key)->proof);
    dsdn_node_work(disk.s, purge);
    dsdn_node_done(n, purge, 1);
    assert_true(!work_except_drop(n) && !node_task(n, fresh.key)->proof);
    upload(&fresh);
    dsdn_node_stored(n, fresh.key);
    assert_true(!work_except_drop(n) && node_task(n, fresh.key)->proof);
    dsdn_node_free(n);
}

static void an_orphan_that_was_assigned_during_the_sweep_stays(void **unused)
{
    struct declared fresh;
    struct dsdn_node *n = node_behind_the_door();
    struct drop found[2] = {{.is_orphan = true}, {.is_orphan = true, .content = {7}}};
    (void)unused;
    memcpy(found[0].content, file.id, 32);
    hold(&fresh, file.size, DSDN_LEAF_BYTES, file.root);
    upload(&fresh);
    dsdn_door_discard(door.door, door.state, found, 2);
    struct dsdn_node_job *drop = work_except_drop(n);
    assert_true(drop && drop->work == WORK_TRASH && dsdn_equal32(drop->content, found[1].content) && node_task(n, fresh.key)->proof);
    dsdn_node_done(n, drop, 1);
    assert_true(dsdn_node_drops(n)->orphans_removed == 1 && !dsdn_node_drops(n)->cnt);
    dsdn_node_free(n);
}

static void content_on_its_way_to_the_trash_is_not_proved_either(void **unused)
{
    struct declared deleted, fresh;
    (void)unused;
    struct dsdn_node *n = dsdn_node_new(&(struct dsdn_node_options){.genesis = chain.log.genesis.hash, .key = &chain.keys[NODE]});
    hold(&deleted, file.size, DSDN_LEAF_BYTES, file.root);
    upload(&deleted);
    delete_chunk(&deleted);
    describe(&fresh, ALICE, file.size, DSDN_LEAF_BYTES, file.root);
    upload(&fresh);
    must(dsdn_node_look(n, &(struct dsdn_node_view){.state = chain_state(&chain), .time_ms = chain.time_ms, .now_ms = 1}, NULL));
    node_task(n, deleted.key)->elsewhere = true;
    struct dsdn_node_job *trash = work_except_drop(n);
    assert_true(trash && trash->work == WORK_TRASH);

    declare(&fresh);
    assign(&fresh);
    assert_null(work_except_drop(n));
    assert_null(node_task(n, fresh.key)->proof);
    dsdn_node_work(disk.s, trash);
    dsdn_node_done(n, trash, 1);
    assert_null(work_except_drop(n));

    upload(&fresh);
    dsdn_node_stored(n, fresh.key);
    assert_null(work_except_drop(n));
    assert_non_null(node_task(n, fresh.key)->proof);
    dsdn_node_free(n);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)
    const struct CMUnitTest tests[] = {
        TEST(a_true_leaf_is_signed),
        TEST(an_invented_root_or_size_is_refused),
        TEST(other_leaf_sizes_are_served_unsigned),
        TEST(a_replica_of_others_is_served_unsigned),
        TEST(an_upload_is_signed_only_for_its_own_tree),
        TEST(a_replaced_upload_is_refused),
        TEST(a_damaged_file_is_refused),
        cmocka_unit_test_teardown(free_keys_are_served_unsigned, end),
        TEST(an_offer_that_ends_leaves_a_held_replica),
        TEST(an_offer_that_ends_leaves_one_of_many_replicas),
        TEST(an_offer_that_ends_leaves_another_offer),
        TEST(an_offer_waits_while_its_content_is_being_dropped),
        TEST(content_that_is_being_purged_is_not_proved_for_another_chunk),
        TEST(a_deleted_upload_that_awaits_its_purge_is_not_proved),
        TEST(an_orphan_that_was_assigned_during_the_sweep_stays),
        TEST(content_on_its_way_to_the_trash_is_not_proved_either),
        TEST(a_held_leaf_is_delayed_under_every_key),
        TEST(holds_are_bounded),
        TEST(only_the_owner_reads_a_live_chunk_from_the_trash),
        TEST(each_guard_refuses_an_offer),
        cmocka_unit_test_setup_teardown(only_an_assigned_chunk_reports_a_full_disk_and_displaces_an_upload,
                                        begin, end),
        cmocka_unit_test_setup_teardown(a_file_of_another_size_or_a_deleted_chunk_is_absent, begin, end),
        cmocka_unit_test_setup_teardown(promised_bytes_are_limited_for_each_owner_and_for_all, begin, end),
        cmocka_unit_test_setup_teardown(an_assignment_frees_the_place_of_its_promise, begin, end),
        cmocka_unit_test_setup_teardown(deleted_uploads_are_erased_unless_a_stored_chunk_has_their_content,
                                        begin, end),
        cmocka_unit_test_setup_teardown(a_chunk_is_taken_early_only_by_a_node_of_its_plan, begin, end),
        cmocka_unit_test_setup_teardown(an_owner_has_a_limited_number_of_promises, begin, end),
        cmocka_unit_test_setup_teardown(only_a_node_that_cannot_make_room_says_that_it_is_full, begin, end)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
