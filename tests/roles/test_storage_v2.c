/* Objects, chunks and replicas under protocol version 2: the names, and each outcome in the order of its checks.  What the
 * stories under replay-fixtures/ tell is not told again. */
#include "tests/support/roles_util.h"

#include "roles/storage/chunk.h"
#include "roles/storage/queries.h"
#include "statemachine/proof.h"

static const char *const zones[NODES] = {"a", "b", "c", "d", "e", "f", "g", "h", "i", "j", "k", "l"};

static void expect_hex(const uint8_t hash[32], const char *hex)
{
    uint8_t wanted[32];
    assert_true(dsdn_hex_decode(hex, 32, wanted));
    assert_memory_equal(hash, wanted, 32);
}

static void test_names(void **unused)
{
    (void)unused;
    uint8_t owner[32], object[32], content[32], root[32], key[32], chunk[32];
    memset(owner, 0x11, 32), memset(object, 0x22, 32), memset(content, 0x33, 32), memset(root, 0x44, 32);
    dsdn_object_key(owner, object, key);
    expect_hex(key, "02a78cef41bbc6b424bf214fb5ae1e93a62b09d5c1b7be210b364ac4a21b7cd0");
    const struct dsdn_ev_chunk_declared e = {
        .chunk = content, .object = object, .index = 7, .size = 20000, .leaf_size = 4096, .leaf_root = root};
    dsdn_chunk_key(key, 0, &e, chunk);
    expect_hex(chunk, "8c012e5e5861bb027a9e3a1260e3cf8920caac82a1106e667cb4e70385387d69");
    struct dsdn_row_chunk row = {.place = 0};
    memcpy(row.chunk, chunk, 32);
    assert_true(dsdn_chunk_place(&row) == 10088395623031225090u);
    row.place = dsdn_chunk_place_next(&row);
    assert_true(row.place == 624569943454781988u);
    assert_true(dsdn_chunk_place(&row) == row.place);
    assert_memory_equal(dsdn_chunk_content(&row), chunk, 32); /* of version 1 */
    memcpy(row.content, content, 32);
    assert_memory_equal(dsdn_chunk_content(&row), content, 32);
}

/* ---- a chunk of five blocks, the last one of a single byte ---- */

static uint8_t bytes[4097], content[32];

static uint32_t block_at(uint32_t block, const uint8_t **at)
{
    *at = bytes + 1024 * block;
    return block < 4 ? 1024 : 1;
}

/* In the places of the tree that roles_util.h proves leaves of. */
static void blocks_make(void)
{
    uint8_t message[1025] = {0};
    const uint8_t *at;
    for (uint32_t i = 0; i < sizeof bytes; i++) bytes[i] = (uint8_t)(i * i % 251);
    dsdn_sha256(bytes, sizeof bytes, content);
    for (uint32_t i = 0; i < 5; i++) {
        uint32_t len = block_at(i, &at);
        memcpy(message + 1, at, len);
        dsdn_sha256(message, 1 + len, leaf_hashes[i]);
    }
    hash_pair(leaf_hashes[0], leaf_hashes[1], inner[0]);
    hash_pair(leaf_hashes[2], leaf_hashes[3], inner[1]);
    hash_pair(inner[0], inner[1], inner[2]);
    hash_pair(inner[2], leaf_hashes[4], tree_root);
}

/* Root over blocks `first` to `first + cnt` of the bytes i * i mod 251, by the definition. */
static void root_of(uint32_t size, uint32_t first, uint32_t cnt, uint8_t out[32])
{
    uint8_t message[1025] = {0}, left[32], right[32];
    uint32_t k = 1, from = first * 1024, len = size - from < 1024 ? size - from : 1024;
    if (cnt == 1) {
        for (uint32_t i = 0; i < len; i++) message[1 + i] = (uint8_t)((uint64_t)(from + i) * (from + i) % 251);
        dsdn_sha256(message, 1 + len, out);
        return;
    }
    while (2 * k < cnt) k *= 2;
    root_of(size, first, k, left);
    root_of(size, first + k, cnt - k, right);
    hash_pair(left, right, out);
}

/* A tree over leaves, each the root over its own blocks, has the root of the tree over blocks. */
static void test_tree(void **unused)
{
    (void)unused;
    uint8_t root[32], leaf[5][32], pair[3][32];
    root_of(20000, 0, 20, root);
    expect_hex(root, "ff7ca3faf9909f0ca55418d0b5b3d19218d2b72b13961cf401b3195d04529ca9");
    for (uint32_t i = 0; i < 5; i++) root_of(20000, 4 * i, 4, leaf[i]); /* leaf_size 4096 */
    hash_pair(leaf[0], leaf[1], pair[0]);
    hash_pair(leaf[2], leaf[3], pair[1]);
    hash_pair(pair[0], pair[1], pair[2]);
    uint8_t path[64];
    memcpy(path, leaf[4], 32);
    memcpy(path + 32, pair[2], 32);
    struct dsdn_list list = {path, 2, 64};
    assert_true(dsdn_leaf_path_valid(&list, 4, dsdn_leaf_count(20000, 4096), root));
}

/* ---- worlds ---- */

static struct world *world_v2(void)
{
    return world_with((struct world_options){.version = 2});
}

static dsdn_outcome declare_chunk(struct world *w, uint32_t index)
{
    struct dsdn_ev_chunk_declared e = chunk_event(index);
    e.chunk = content;
    return play(w, &w->owner[0], dsdn_EVENT_chunk_declared, &e);
}

/* Object and chunk 0 of it, with the key where roles_util.h looks for it. */
static void declare_clip(struct world *w, uint8_t rf)
{
    struct dsdn_ev_object_declared o = object_event(w, rf);
    expect_result(play(w, &w->owner[0], dsdn_EVENT_object_declared, &o), OK);
    expect_result(declare_chunk(w, 0), OK);
    uint32_t object = dsdn_query_object(state(w), w->owner[0].key.public_key, object_id);
    memcpy(chunk_ids[0], dsdn_chunk_at(state(w), dsdn_query_chunk(state(w), object, 0))->chunk, 32);
}

static const struct dsdn_row_replica *replica_row(struct world *w, int node)
{
    uint8_t key[64];
    memcpy(key, chunk_ids[0], 32);
    memcpy(key + 32, w->node[node].key.public_key, 32);
    uint32_t row = dsdn_replica_find(state(w), key);
    return row == DSDN_NO_ROW ? NULL : dsdn_replica_at(state(w), row);
}

static void live(struct world *w, int first, int last)
{
    for (int i = first; i < last; i++) {
        active_node(w, i, zones[i]);
        expect_result(assign(w, 0, i, zones[i], w->time_ms + 1000000), OK);
        expect_result(add(w, 0, i), OK);
    }
}

/* What the state draws, with the bytes of a block. */
static dsdn_outcome answer(struct world *w, int node)
{
    const struct dsdn_possession due = dsdn_possession_due(chunk_row(w, 0), replica_row(w, node));
    uint8_t path[128];
    const uint8_t *at;
    uint32_t cnt = tree_path(due.leaf, path), len = block_at(due.leaf, &at);
    assert_true(due.bytes);
    struct dsdn_ev_replica_added e = {chunk_ids[0], w->node[node].key.public_key, tree_root, due.leaf,
                                      {path, cnt, 32 * cnt}, {at, len}};
    return play(w, &w->node[node], dsdn_EVENT_replica_added, &e);
}

/* ---- declarations ---- */

static void test_declarations(void **unused)
{
    (void)unused;
    static const uint8_t zero[32], other_root[32] = {9};
    struct world *w = world_v2();
    struct person *owner = &w->owner[0];
    struct dsdn_ev_chunk_declared fine = chunk_event(0), k;
    fine.chunk = content;
    const int chunked = dsdn_EVENT_chunk_declared;
    k = fine;
    expect_unmet(play(w, owner, chunked, &k), OBJECT_UNKNOWN);
    declare_clip(w, 1);
    expect_unmet(play(w, &w->owner[1], chunked, &k), OBJECT_UNKNOWN); /* he has no object of this name */
    k.index = 4;
    expect_unmet(play(w, owner, chunked, &k), CHUNK_INDEX);
    k = fine, k.chunk = zero, k.index = 1;
    expect_unmet(play(w, owner, chunked, &k), CHUNK_SIZE);
    w->written = 1; /* the tree of version 1 of the event is over leaves */
    k = fine, k.index = 1, k.leaf_size = 2048;
    expect_unmet(play(w, owner, chunked, &k), LEAF_SIZE);
    k.leaf_size = 1024;
    expect_result(play(w, owner, chunked, &k), OK);
    w->written = 0;
    expect_result(declare_chunk(w, 0), NO_EFFECT);
    k = fine, k.leaf_root = other_root;
    expect_result(play(w, owner, chunked, &k), CONFLICT);
    k = fine, k.chunk = other_root;
    expect_result(play(w, owner, chunked, &k), CONFLICT);

    /* An object answers to its own key as well. */
    uint8_t key[32];
    dsdn_object_key(owner->key.public_key, object_id, key);
    k = fine, k.object = key, k.index = 2;
    expect_result(play(w, owner, chunked, &k), OK);
    assert_int_equal(dsdn_object_at(state(w), dsdn_object_find(state(w), key))->declared_cnt, 3);
    struct dsdn_ev_delete_requested d = {key, 0, 0};
    expect_unmet(play(w, &w->owner[1], dsdn_EVENT_delete_requested, &d), OBJECT_UNKNOWN);
    expect_result(play(w, owner, dsdn_EVENT_delete_requested, &d), OK);
    /* A chunk that was to go already, and that nobody holds: it goes now. */
    d = (struct dsdn_ev_delete_requested){chunk_ids[0], 1, 0};
    expect_result(play(w, &w->owner[1], dsdn_EVENT_delete_requested, &d), NOT_AUTHORISED);
    expect_result(play(w, owner, dsdn_EVENT_delete_requested, &d), OK);
    expect_unmet(play(w, owner, dsdn_EVENT_delete_requested, &d), CHUNK_UNKNOWN);
    assert_int_equal(state(w)->tables[dsdn_TABLE_chunk].live_cnt, 2);
    assert_int_equal(state(w)->tables[dsdn_TABLE_chunk_slot].live_cnt, 2);
    assert_int_equal(state(w)->tables[dsdn_TABLE_delete_request].live_cnt, 1); /* the object's */
    world_free(w);
}

/* A validator deletes nothing, not even its own; and a key under which version 1 put somebody else's chunk. */
static void test_taken_keys(void **unused)
{
    (void)unused;
    struct world *w = world_v2();
    struct dsdn_ev_object_declared o = object_event(w, 1);
    o.owner = w->validator.key.public_key;
    expect_result(play(w, &w->validator, dsdn_EVENT_object_declared, &o), OK);
    struct dsdn_ev_delete_requested d = {object_id, 0, 0};
    expect_result(play(w, &w->validator, dsdn_EVENT_delete_requested, &d), NOT_AUTHORISED);

    declare_clip(w, 1);
    struct dsdn_state *s = state(w);
    struct dsdn_ev_chunk_declared e = chunk_event(1);
    uint32_t object = dsdn_query_object(s, w->owner[0].key.public_key, object_id);
    uint8_t key[32];
    e.chunk = content;
    dsdn_chunk_key(dsdn_object_at(s, object)->object, 0, &e, key);
    must(dsdn_table_reserve(&s->tables[dsdn_TABLE_chunk], 4, &error));
    dsdn_chunk_edit(s, dsdn_chunk_insert(s, key))->object = object;
    dsdn_state_settle(s);
    expect_result(declare_chunk(w, 1), CONFLICT);
    expect_result(declare_chunk(w, 2), OK);
    world_free(w);
}

/* ---- replicas ---- */

static void test_questions(void **unused)
{
    (void)unused;
    const uint64_t rest = 21600000, hour = 3600000;
    struct world *w = world_v2();
    declare_clip(w, 16);
    expect_unmet(missing(w, &w->owner[0], 0, 0), NODE_UNKNOWN);
    live(w, 0, 2);
    assert_true(chunk_row(w, 0)->open_ms == 0);
    expect_result(missing(w, &w->owner[1], 0, 0), NOT_AUTHORISED);
    expect_result(status(w, 1, DSDN_NODE_QUARANTINED, 0), OK);
    expect_result(missing(w, &w->node[1], 0, 0), NOT_AUTHORISED);
    expect_result(status(w, 1, DSDN_NODE_ACTIVE, 0), OK);
    expect_result(missing(w, NULL, 0, 0), LIMIT); /* proven not long ago */
    pass(w, rest);
    uint64_t since = replica_row(w, 0)->since_ms, ordinal = replica_row(w, 0)->state_ordinal;
    expect_result(missing(w, NULL, 0, 0), OK);
    assert_true(replica_row(w, 0)->deadline_ms == w->time_ms + hour);
    assert_true(replica_row(w, 0)->since_ms == since);
    expect_result(missing(w, &w->node[1], 0, 0), NO_EFFECT);
    w->time_ms += 1000;
    expect_result(answer(w, 0), OK);
    assert_true(replica_row(w, 0)->since_ms == w->time_ms && replica_row(w, 0)->deadline_ms == 0);
    assert_true(replica_row(w, 0)->state_ordinal == ordinal); /* it was live all the time */

    /* Its own word, while a question is open. */
    expect_result(missing(w, &w->node[0], 0, 1), OK);
    expect_result(missing(w, &w->node[1], 0, 1), OK);
    assert_int_equal(replica_row(w, 1)->state, DSDN_REPLICA_SUSPECT);
    expect_result(missing(w, &w->node[0], 0, 1), NO_EFFECT);
    pass(w, hour);
    assert_int_equal(replica_row(w, 1)->state, DSDN_REPLICA_SUSPECT);
    expect_unmet(healed(w, &w->node[1], 0, 1), PROOF_NEEDED);
    expect_result(status(w, 1, DSDN_NODE_QUARANTINED, 0), OK);
    expect_unmet(answer(w, 1), NODE_STATUS);
    expect_result(status(w, 1, DSDN_NODE_ACTIVE, 0), OK);
    expect_result(healed(w, NULL, 0, 1), OK); /* the authority looked for itself */

    /* Asked while the chunk is to go, and closed: the question ends with the replica, the chunk with the last one. */
    pass(w, rest);
    expect_result(missing(w, &w->owner[0], 0, 0), OK);
    struct dsdn_ev_delete_requested d = {chunk_ids[0], 1, 0};
    expect_result(play(w, &w->owner[0], dsdn_EVENT_delete_requested, &d), OK);
    expect_unmet(missing(w, &w->node[0], 0, 1), DELETE_REQUESTED);
    expect_unmet(answer(w, 0), DELETE_REQUESTED);
    expect_result(removed(w, NULL, 0, 0, 0), OK);
    assert_int_equal(deadlines(w), 0);
    expect_result(removed(w, &w->node[1], 0, 1, 0), OK);
    expect_unmet(missing(w, NULL, 0, 0), CHUNK_UNKNOWN);
    assert_int_equal(state(w)->tables[dsdn_TABLE_delete_request].live_cnt, 0);
    assert_int_equal(state(w)->tables[dsdn_TABLE_chunk_slot].live_cnt, 0);
    world_free(w);
}

/* Eight suspects are all that a row holds: the ninth replica that is silent is closed, the ninth that confesses waits. */
static void test_suspects(void **unused)
{
    (void)unused;
    struct world *w = world_v2();
    declare_clip(w, 10);
    live(w, 0, 10);
    pass(w, 21600000);
    for (int i = 0; i < 8; i++) expect_result(missing(w, &w->node[i], 0, i), OK);
    expect_result(missing(w, &w->node[8], 0, 8), LIMIT);
    expect_result(missing(w, NULL, 0, 8), OK);
    pass(w, 3600000);
    assert_null(replica_row(w, 8));
    assert_int_equal(chunk_row(w, 0)->suspects_cnt, 8);
    assert_int_equal(chunk_row(w, 0)->live_cnt, 1);
    expect_result(answer(w, 3), OK);
    assert_int_equal(chunk_row(w, 0)->suspects_cnt, 7);

    /* Sixteen holders are all as well. */
    struct dsdn_row_chunk *k = dsdn_chunk_edit(state(w), dsdn_chunk_find(state(w), chunk_ids[0]));
    w->made_up = true;
    k->holders_cnt = DSDN_HOLDER_MAX;
    expect_result(answer(w, 4), LIMIT);
    expect_result(healed(w, NULL, 0, 4), LIMIT);
    world_free(w);
}

/* A lapsed assignment moves the chunk; one of a chunk that is to go takes it along; what was ever brought stays. */
static void test_lapses(void **unused)
{
    (void)unused;
    const uint64_t days = 259200000;
    struct world *w = world_v2();
    declare_clip(w, 1);
    active_node(w, 0, "a");
    expect_result(assign(w, 0, 0, "a", w->time_ms + 1000), OK);
    pass(w, 1000);
    assert_true(chunk_row(w, 0)->place != 0 && chunk_row(w, 0)->place != dsdn_placement_place(chunk_ids[0]));
    expect_result(assign(w, 0, 0, "a", w->time_ms + 1000), OK);
    expect_result(add(w, 0, 0), OK);
    expect_result(missing(w, &w->node[0], 0, 0), OK);
    expect_result(removed(w, &w->node[0], 0, 0, 2), OK);
    expect_result(assign(w, 0, 0, "a", w->time_ms + days), OK);
    pass(w, days);
    assert_int_equal(state(w)->tables[dsdn_TABLE_chunk].live_cnt, 1);
    expect_result(assign(w, 0, 0, "a", w->time_ms + 1000), OK);
    struct dsdn_ev_delete_requested d = {object_id, 0, 0};
    expect_result(play(w, &w->owner[0], dsdn_EVENT_delete_requested, &d), OK);
    pass(w, 1000);
    assert_int_equal(state(w)->tables[dsdn_TABLE_chunk].live_cnt, 0);
    world_free(w);
}

/* A node that leaves has nothing to come back to: its replicas are closed at once, asked ones too. */
static void test_leaving(void **unused)
{
    (void)unused;
    struct world *w = world_v2();
    declare_clip(w, 2);
    live(w, 0, 2);
    pass(w, 21600000);
    expect_result(missing(w, NULL, 0, 0), OK);
    struct dsdn_ev_node_deregistered gone = {w->node[0].key.public_key};
    expect_result(play(w, &w->operator[0], dsdn_EVENT_node_deregistered, &gone), OK);
    pass(w, 1);
    assert_null(replica_row(w, 0));
    assert_int_equal(deadlines(w), 0);
    /* Two changes of status: the hour counts from the second. */
    expect_result(status(w, 1, DSDN_NODE_QUARANTINED, 0), OK);
    pass(w, 3599999);
    expect_result(status(w, 1, DSDN_NODE_BANNED, 0), OK);
    pass(w, 3599999);
    assert_int_equal(replica_row(w, 1)->state, DSDN_REPLICA_LIVE);
    pass(w, 1);
    assert_int_equal(replica_row(w, 1)->state, DSDN_REPLICA_SUSPECT);
    world_free(w);
}

/* ---- prices ---- */

static uint64_t *balance(struct world *w, const struct person *p)
{
    struct dsdn_state *s = state(w);
    uint32_t row = dsdn_account_find(s, p->key.public_key);
    if (row == DSDN_NO_ROW) {
        must(dsdn_table_reserve(&s->tables[dsdn_TABLE_account], 8, &error));
        row = dsdn_account_insert(s, p->key.public_key);
        dsdn_state_settle(s);
    }
    return &dsdn_account_edit(s, row)->balance;
}

/* One base unit short, then enough: the price is the last check, and nothing is left. */
#define costs(w, who, rows, call)                                                                            \
    do {                                                                                                     \
        *balance(w, who) = (rows) * 10000u - 1;                                                              \
        expect_unmet(call, BALANCE_TOO_LOW);                                                                 \
        *balance(w, who) = (rows) * 10000u;                                                                  \
        expect_result(call, OK);                                                                             \
        assert_true(*balance(w, who) == 0);                                                                  \
    } while (0)

static void test_prices(void **unused)
{
    (void)unused;
    struct world *w = world_with((struct world_options){.level = 1, .version = 2, .parameter = {"stake_min_reguler", 0}});
    struct person *owner = &w->owner[0];
    struct dsdn_ev_object_declared o = object_event(w, 3);
    const int declared = dsdn_EVENT_object_declared;
    costs(w, owner, 1, play(w, owner, declared, &o));
    expect_result(play(w, owner, declared, &o), NO_EFFECT);
    costs(w, owner, 5, declare_chunk(w, 0));
    struct dsdn_ev_delete_requested d = {object_id, 0, 0};
    expect_result(play(w, owner, dsdn_EVENT_delete_requested, &d), OK);
    costs(w, owner, 1, play(w, owner, declared, &o));
    costs(w, owner, 5, declare_chunk(w, 0));

    uint32_t object = dsdn_query_object(state(w), owner->key.public_key, object_id);
    memcpy(chunk_ids[0], dsdn_chunk_at(state(w), dsdn_query_chunk(state(w), object, 0))->chunk, 32);
    *balance(w, &w->operator[0]) = 1000000;
    struct dsdn_ev_node_registered r = registration(w, 0, "a");
    expect_result(enter(w, 0, &r), OK);
    expect_result(assign(w, 0, 0, "a", w->time_ms + 1000), OK);
    expect_result(add(w, 0, 0), OK);
    pass(w, 21600000);
    costs(w, owner, 10, missing(w, owner, 0, 0));
    expect_result(answer(w, 0), OK); /* free, as what the authority asks */
    pass(w, 21600000);
    expect_result(missing(w, NULL, 0, 0), OK);
    world_free(w);
}

/* A node that walks through zones pays for each new one, and leaves as many as anybody wants. */
static void test_zones(void **unused)
{
    (void)unused;
    struct world *w =
        world_with((struct world_options){.level = 1, .version = 2, .parameter = {"stake_min_reguler", 0}});
    struct person *olga = &w->operator[0];
    w->made_up = true; /* more zones than its books have */
    *balance(w, olga) = 20000;
    struct dsdn_ev_node_registered r = registration(w, 0, "home");
    expect_result(enter(w, 0, &r), OK);
    *balance(w, olga) = 1100 * 10000;
    for (uint32_t i = 0; i < 1100; i++) {
        char name[8];
        snprintf(name, sizeof name, "z%u", i);
        struct dsdn_ev_node_updated u = {r.node_id, text(name), text("h:1"), 1};
        expect_result(play(w, olga, dsdn_EVENT_node_updated, &u), OK);
    }
    assert_true(*balance(w, olga) == 0);
    assert_int_equal(state(w)->tables[dsdn_TABLE_zone].live_cnt, 1101);
    struct dsdn_ev_node_updated back = {r.node_id, text("home"), text("h:1"), 1};
    expect_result(play(w, olga, dsdn_EVENT_node_updated, &back), OK);
    r = registration(w, 1, "another");
    costs(w, olga, 2, enter(w, 1, &r));
    world_free(w);
}

/* ---- proofs ---- */

/* At feature level 0 nobody has an account: the proof says so without naming the table, or the role, which
 * has no rows. At level 1 a row that is there cannot be proven absent by calling its role another one. */
static void test_account_proofs(void **unused)
{
    (void)unused;
    enum { AT_ROLE = 10, AT_PRESENT = 12, AT_DEPTH = 14, AT_ROLE_CNT = 22, AT_KEY = 24 };
    for (uint8_t level = 0; level <= 1; level++) {
        struct world *w = world_with((struct world_options){.level = level, .version = 2});
        const uint8_t *key = w->owner[0].key.public_key;
        struct dsdn_buffer out = {0};
        struct dsdn_roots roots;
        struct dsdn_proof proof;
        for (uint32_t i = 0; i < level * 2u; i++) *balance(w, &w->owner[i]) = 1;
        must(dsdn_engine_root(w->engine, 1, &roots, &error));
        must(dsdn_proof_make(w->engine, dsdn_TABLE_account, key, 1, &out, &error));
        must(dsdn_proof_check_of(&dsdn_catalogue, out.bytes, out.len, roots.state, &proof, &error));
        assert_int_equal(out.bytes[AT_PRESENT], level);
        assert_int_equal(dsdn_load16(out.bytes + AT_DEPTH) == 0, !level);
        const uint8_t chain = 2;
        bool listed = false;
        for (uint32_t i = 0; i < roots.role_cnt; i++) listed = listed || roots.roles[i].role == chain;
        assert_int_equal(listed, level);
        assert_int_equal(dsdn_load16(out.bytes + AT_ROLE_CNT), roots.role_cnt);
        assert_int_equal(dsdn_load16(out.bytes + AT_ROLE), chain);
        dsdn_store16(out.bytes + AT_ROLE, 3);
        assert_int_equal(
            dsdn_proof_check_of(&dsdn_catalogue, out.bytes, out.len, roots.state, &proof, &error),
            DSDN_E_MALFORMED);
        dsdn_buffer_free(&out);
        world_free(w);
    }
}

/* ---- rows that hang together ---- */

/* Every slot names a chunk of its place, every object counts the chunks of its present life, no chunk is without object and
 * slot but one that is held. */
static void check_slots(struct world *w)
{
    struct dsdn_state *s = state(w);
    const struct dsdn_table *slots = &s->tables[dsdn_TABLE_chunk_slot], *chunks = &s->tables[dsdn_TABLE_chunk];
    uint32_t declared[64] = {0};
    for (uint32_t row = 0; row < slots->row_end; row++) {
        if (!dsdn_table_live(slots, row)) continue;
        uint32_t chunk = dsdn_chunk_slot_at(s, row)->chunk;
        assert_true(dsdn_table_live(chunks, chunk));
        const struct dsdn_row_chunk *k = dsdn_chunk_at(s, chunk);
        assert_memory_equal(dsdn_chunk_slot_at(s, row)->object, dsdn_object_at(s, k->object)->object, 32);
        assert_int_equal(dsdn_query_chunk(s, k->object, k->index), chunk);
        declared[k->object] += k->life == dsdn_object_at(s, k->object)->life;
    }
    for (uint32_t row = 0; row < s->tables[dsdn_TABLE_object].row_end; row++)
        assert_int_equal(dsdn_object_at(s, row)->declared_cnt, declared[row]);
    for (uint32_t row = 0; row < chunks->row_end; row++) {
        if (!dsdn_table_live(chunks, row)) continue;
        const struct dsdn_row_chunk *k = dsdn_chunk_at(s, row);
        if (dsdn_query_chunk(s, k->object, k->index) == row) continue;
        assert_true(dsdn_chunk_held(k) && dsdn_chunk_to_go(s, row));
    }
    const struct dsdn_table *requests = &s->tables[dsdn_TABLE_delete_request];
    for (uint32_t row = 0; row < requests->row_end; row++) {
        if (!dsdn_table_live(requests, row)) continue;
        const struct dsdn_row_delete_request *r = dsdn_delete_request_at(s, row);
        uint32_t target = r->kind[0] ? dsdn_chunk_find(s, r->target) : dsdn_object_find(s, r->target);
        assert_int_not_equal(target, DSDN_NO_ROW);
        assert_int_equal(r->kind[0] ? dsdn_chunk_at(s, target)->deleted : dsdn_object_at(s, target)->deleted, 1);
    }
}

static uint64_t dice;
static uint32_t below(uint32_t n)
{
    dice = dice * 6364136223846793005u + 1442695040888963407u;
    return (uint32_t)(dice >> 33) % n;
}

/* One of the chunks there are becomes chunk 0 of roles_util.h; false without any. */
static bool any_chunk(struct world *w)
{
    const struct dsdn_table *t = &state(w)->tables[dsdn_TABLE_chunk];
    for (uint32_t tries = 0; t->row_end && tries < 20; tries++) {
        uint32_t row = below(t->row_end);
        if (!dsdn_table_live(t, row)) continue;
        memcpy(chunk_ids[0], dsdn_chunk_at(state(w), row)->chunk, 32);
        return true;
    }
    return false;
}

static void anything(struct world *w)
{
    static const uint8_t names[2][32] = {{0xB0}, {0xB1}};
    struct person *owner = &w->owner[below(2)];
    struct dsdn_ev_object_declared o = object_event(w, (uint8_t)(1 + below(3)));
    struct dsdn_ev_chunk_declared k = chunk_event(below(3));
    int node = (int)below(5);
    o.object = k.object = names[below(2)];
    o.owner = owner->key.public_key;
    k.chunk = content;
    bool there = any_chunk(w);
    struct dsdn_ev_delete_requested d = {there && below(2) ? chunk_ids[0] : o.object, 0, 0};
    d.kind = d.target == chunk_ids[0];
    switch (below(there ? 14 : 3)) {
    case 0: play(w, owner, dsdn_EVENT_object_declared, &o); break;
    case 1:
    case 2: play(w, owner, dsdn_EVENT_chunk_declared, &k); break;
    case 3: play(w, owner, dsdn_EVENT_delete_requested, &d); break;
    case 4: status(w, node, (uint8_t)(1 + below(2)), 0); break;
    case 5: pass(w, below(2) ? 1000 : 3600000u * below(30)); break;
    case 6: missing(w, below(2) ? &w->node[node] : owner, 0, node); break;
    case 7: removed(w, &w->node[node], 0, node, (uint8_t)below(4)); break;
    case 8: healed(w, NULL, 0, node); break;
    case 9:
    case 10:
        if (replica_row(w, node) && replica_row(w, node)->state != DSDN_REPLICA_ASSIGNED) answer(w, node);
        else add(w, 0, node);
        break;
    default: assign(w, 0, node, zones[node], w->time_ms + 1000 + 3600000u * below(30)); break;
    }
}

/* Whatever comes in whatever order: the books add up after every event (roles_util.h), and rows find each other. */
static void test_anything(void **unused)
{
    (void)unused;
    uint32_t went = 0;
    for (dice = 1; dice <= 40; dice++) {
        uint64_t seed = dice;
        struct world *w = world_with((struct world_options){.version = 2, .parameter = {"proof_rest_ms", 0}});
        for (int i = 0; i < 5; i++) active_node(w, i, zones[i]);
        for (int i = 0; i < 400; i++) {
            uint32_t before = state(w)->tables[dsdn_TABLE_chunk].live_cnt;
            anything(w);
            check_slots(w);
            went += state(w)->tables[dsdn_TABLE_chunk].live_cnt < before;
        }
        world_free(w);
        dice = seed;
    }
    assert_true(went > 100);
}

/* Rows of a checkpoint that nobody verified: two slots share a chunk, and it goes.  No outcome matters, nothing breaks. */
static void test_shared_slots(void **unused)
{
    (void)unused;
    struct world *w = world_v2();
    declare_clip(w, 1);
    expect_result(declare_chunk(w, 1), OK);
    struct dsdn_state *s = state(w);
    uint32_t object = dsdn_query_object(s, w->owner[0].key.public_key, object_id);
    uint8_t slot[dsdn_KEY_LEN_chunk_slot];
    dsdn_chunk_slot_key(dsdn_object_at(s, object)->object, 1, slot);
    dsdn_chunk_slot_edit(s, dsdn_chunk_slot_find(s, slot))->chunk = dsdn_query_chunk(s, object, 0);
    struct dsdn_ev_delete_requested d = {chunk_ids[0], 1, 0};
    expect_result(play(w, &w->owner[0], dsdn_EVENT_delete_requested, &d), OK);
    assert_int_equal(dsdn_query_chunk(s, object, 1), DSDN_NO_ROW);
    expect_result(declare_chunk(w, 0), OK); /* perhaps in the same row */
    for (uint32_t i = 0; i < 3; i++) declare_chunk(w, i);
    d = (struct dsdn_ev_delete_requested){object_id, 0, 0};
    expect_result(play(w, &w->owner[0], dsdn_EVENT_delete_requested, &d), OK);
    struct dsdn_ev_object_declared o = object_event(w, 1);
    expect_result(play(w, &w->owner[0], dsdn_EVENT_object_declared, &o), OK);
    for (uint32_t i = 0; i < 3; i++) declare_chunk(w, i);
    world_free(w);
}

int main(void)
{
    if (dsdn_sign_self_test(&error)) return 1;
    tree_make();
    blocks_make();
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_names),          cmocka_unit_test(test_tree),
        cmocka_unit_test(test_declarations),   cmocka_unit_test(test_taken_keys),
        cmocka_unit_test(test_questions),      cmocka_unit_test(test_suspects),
        cmocka_unit_test(test_lapses),         cmocka_unit_test(test_leaving),
        cmocka_unit_test(test_prices),         cmocka_unit_test(test_zones),
        cmocka_unit_test(test_account_proofs), cmocka_unit_test(test_anything),
        cmocka_unit_test(test_shared_slots),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
