/* Transfers in the simulator: whatever the network and the nodes do, a transfer ends with the right bytes or
 * with an error that names each node and what was wrong with it.  A failing seed is printed; DSDN_SEED=N
 * runs it alone, DSDN_SEEDS=N more of them, SIM_TRACE=1 shows what happens in it. */
#include "tests/support/scale.h"
#include "tests/support/sim/disk.h"
#include "tests/support/sim/transfer.h"

#include "roles/storage/chunk.h"
#include "roles/storage/queries.h"
#include "net/rpc/carrier.h"

#include <time.h>

enum { NODES = 4, USER = NODES, LEAVES = 12, POOL = LEAVES * DSDN_LEAF_BYTES };

static uint8_t *pool;
static uint8_t pool_hashes[LEAVES][32];

static int setup(void **state)
{
    (void)state;
    uint64_t seed = 1;
    assert_int_equal(dsdn_sign_self_test(NULL), 0);
    pool = malloc(POOL);
    assert_non_null(pool);
    for (size_t i = 0; i < POOL; i += 8) dsdn_store64(pool + i, test_random(&seed));
    for (uint32_t i = 0; i < LEAVES; i++)
        dsdn_leaf_hash(pool + (size_t)i * DSDN_LEAF_BYTES, DSDN_LEAF_BYTES, pool_hashes[i]);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    free(pool);
    return 0;
}

/* The first size bytes of the pool, as a chunk of `owner`. */
static void chunk_make(struct sim_chunk *chunk, uint32_t size, const uint8_t owner[32])
{
    uint32_t leaves = dsdn_leaves(size), last = leaves - 1;
    uint8_t object[32];
    *chunk = (struct sim_chunk){.bytes = pool, .size = size, .object = {7}, .content = {8}};
    memcpy(chunk->hashes, pool_hashes, (size_t)last * 32);
    dsdn_leaf_hash(pool + (size_t)last * DSDN_LEAF_BYTES, dsdn_leaf_size(size, last), chunk->hashes[last]);
    dsdn_leaves_root(chunk->hashes[0], leaves, chunk->root);
    dsdn_object_key(owner, chunk->object, object);
    dsdn_chunk_key(
        object, 0,
        &(struct dsdn_ev_chunk_declared){
            .chunk = chunk->content, .size = size, .leaf_size = DSDN_LEAF_BYTES, .leaf_root = chunk->root},
        chunk->key);
}

/* Four nodes, hosts 0 to 3, and a user. */
struct world {
    struct sim *s;
    struct sim_node nodes[NODES];
    const struct sim_node *by_host[SIM_HOSTS];
    struct sim_user user;
    struct sim_chunk chunk;
    struct sim_task task;
    dsdn_transfer_id id;
};

static struct world *world_new(uint64_t seed, uint32_t size)
{
    struct world *w = calloc(1, sizeof *w);
    assert_non_null(w);
    w->s = sim_new(seed);
    uint8_t secret[32] = {1};
    dsdn_sign_key_from_seed(&w->user.key, secret);
    w->user.clock_ms = (uint64_t)sim_below(w->s, 1 << 30);
    w->user.nodes = w->by_host;
    chunk_make(&w->chunk, size, w->user.key.public_key);
    for (uint32_t i = 0; i < NODES; i++) {
        secret[0] = (uint8_t)(2 + i);
        dsdn_sign_key_from_seed(&w->nodes[i].key, secret);
        w->nodes[i].chunk = &w->chunk;
        w->nodes[i].stored = true;
        w->nodes[i].clock_ms = (uint64_t)sim_below(w->s, 1 << 30);
        w->by_host[i] = &w->nodes[i];
    }
    w->task = (struct sim_task){.chunk = &w->chunk, .bytes = calloc(1, size)};
    assert_non_null(w->task.bytes);
    return w;
}

/* Hosts start once the test has said what they are like. */
static void world_start(struct world *w)
{
    for (uint32_t i = 0; i < NODES; i++) sim_host(w->s, &sim_node_ops, &w->nodes[i]);
    sim_host(w->s, &sim_user_ops, &w->user);
}

static void world_free(struct world *w)
{
    sim_free(w->s);
    for (uint32_t i = 0; i < NODES; i++) sim_node_free(&w->nodes[i]);
    free(w->task.bytes);
    free(w);
}

static bool task_done(void *self)
{
    return ((struct sim_task *)self)->done;
}

static void fetch_from(struct world *w, uint32_t node_cnt, uint32_t offset, uint32_t len, const uint8_t *have)
{
    uint8_t nodes[NODES][32];
    struct dsdn_error error;
    for (uint32_t i = 0; i < node_cnt; i++) memcpy(nodes[i], w->nodes[i].key.public_key, 32);
    const struct dsdn_fetch fetch = {.chunk = w->chunk.key,
                                     .leaf_root = w->chunk.root,
                                     .size = w->chunk.size,
                                     .offset = offset,
                                     .len = len,
                                     .nodes = nodes[0],
                                     .node_cnt = node_cnt,
                                     .have = have,
                                     .user = &w->task};
    assert_int_equal(
        dsdn_client_fetch(w->user.client, &fetch, w->s->now_ms + w->user.clock_ms, &w->id, &error), 0);
    sim_wake(w->s, USER, w->s->now_ms);
}

static void push_with(struct world *w, uint32_t node, bool others)
{
    struct dsdn_error error;
    const struct dsdn_push push = {.chunk = w->chunk.key,
                                   .node = w->nodes[node].key.public_key,
                                   .offer = {.object = w->chunk.object,
                                             .content = w->chunk.content,
                                             .size = w->chunk.size,
                                             .hashes = w->chunk.hashes[0]},
                                   .bytes = w->chunk.bytes,
                                   .others = others,
                                   .user = &w->task};
    assert_int_equal(dsdn_client_push(w->user.client, &push, w->s->now_ms + w->user.clock_ms, &w->id, &error),
                     0);
    sim_wake(w->s, USER, w->s->now_ms);
}

static void push_to(struct world *w, uint32_t node)
{
    push_with(w, node, false);
}

static void run(struct world *w, uint64_t ms)
{
    if (sim_run(w->s, w->s->now_ms + ms, task_done, &w->task)) return;
    char text[200];
    dsdn_client_say(w->user.client, w->id, w->s->now_ms + w->user.clock_ms, text, sizeof text);
    fail_msg("seed %" PRIu64 " is not done after %" PRIu64 " ms, waits for %s", w->s->seed, w->s->now_ms,
             text);
}

static void assert_fetched(const struct world *w)
{
    if (w->task.code) fail_msg("seed %" PRIu64 ": %s", w->s->seed, w->task.error.message);
    assert_memory_equal(w->task.bytes, pool, w->chunk.size);
    assert_int_equal(w->task.twice, 0);
    assert_int_equal(w->task.hashes, dsdn_leaves(w->chunk.size));
}

/* ---- one thing at a time ---- */

static void one_holder(void **state)
{
    (void)state;
    static const uint32_t sizes[] = {1, 1024, DSDN_LEAF_BYTES, DSDN_LEAF_BYTES + 1, POOL - 5, POOL};
    for (size_t i = 0; i < sizeof sizes / sizeof *sizes; i++) {
        struct world *w = world_new(i, sizes[i]);
        world_start(w);
        sim_links(w->s, (struct sim_link){.delay_ms = 10});
        fetch_from(w, 1, 0, 0, NULL);
        run(w, 10000);
        assert_fetched(w);
        assert_int_equal(w->nodes[0].gets, dsdn_leaves(sizes[i]));
        assert_true(w->s->now_ms < 200); /* round trips, not one for each leaf */
        world_free(w);
    }
}

static void range(void **state)
{
    (void)state;
    struct world *w = world_new(1, POOL);
    world_start(w);
    uint32_t from = 3 * DSDN_LEAF_BYTES - 10, len = DSDN_LEAF_BYTES + 20;
    fetch_from(w, 1, from, len, NULL);
    run(w, 10000);
    assert_int_equal(w->task.code, 0);
    assert_int_equal(w->nodes[0].gets, 3);
    assert_memory_equal(w->task.bytes + from, pool + from, len);
    assert_true(w->task.bytes[from - 1] == 0 && w->task.bytes[from + len] == 0);
    world_free(w);
}

/* Two holders, one of which is wrong: the right bytes, and evidence that the log would accept. */
static void liar(void **state)
{
    (void)state;
    struct world *w = world_new(2, POOL);
    w->nodes[0].kind = SIM_WRONG_LEAVES;
    world_start(w);
    sim_links(w->s, (struct sim_link){.delay_ms = 5});
    fetch_from(w, 2, 0, 0, NULL);
    run(w, 10000);
    assert_fetched(w);
    assert_int_equal(w->task.evidence, 1);
    assert_memory_equal(w->task.accused, w->nodes[0].key.public_key, 32);
    const uint8_t *e = w->task.proof;
    uint8_t digest[32];
    dsdn_served_digest(sim_genesis, e, dsdn_load32(e + 32), e + 36, digest);
    assert_true(dsdn_verify(NULL, w->task.accused, digest, e + 68));
    uint32_t steps = (w->task.proof_len - 132) / 32;
    const struct dsdn_list path = {e + 132, steps, steps * 32};
    assert_memory_not_equal(e + 36, path.items, 32);
    assert_true(dsdn_leaf_path_valid(&path, dsdn_load32(e + 32), LEAVES, w->chunk.root));
    world_free(w);
}

static void only_liars(void **state)
{
    (void)state;
    struct world *w = world_new(3, POOL);
    w->nodes[0].kind = SIM_WRONG_HASHES;
    w->nodes[1].kind = SIM_WRONG_LEAVES;
    w->nodes[2].stored = false;
    world_start(w);
    sim_kill(w->s, 3);
    fetch_from(w, 4, 0, 0, NULL);
    run(w, 100000);
    assert_true(w->task.code != 0);
    for (uint32_t i = 0; i < NODES; i++) {
        char node[16] = "node ";
        dsdn_hex_encode(w->nodes[i].key.public_key, 4, node + 5);
        assert_non_null(strstr(w->task.error.message, node));
    }
    assert_non_null(strstr(w->task.error.message, "does not match its hash"));
    assert_non_null(strstr(w->task.error.message, "do not match the leaf root"));
    assert_non_null(strstr(w->task.error.message, "does not have the chunk"));
    assert_non_null(strstr(w->task.error.message, "no response to HELLO"));
    world_free(w);
}

static void kill_first(void *self)
{
    sim_kill(((struct world *)self)->s, 0);
}

static void kill_second(void *self)
{
    sim_kill(((struct world *)self)->s, 1);
}

/* Whoever dies half-way costs a second or two, not the ten that one answer may take. */
static void dies_half_way(void **state)
{
    (void)state;
    struct world *w = world_new(4, POOL);
    world_start(w);
    sim_links(w->s, (struct sim_link){.delay_ms = 20, .bytes_per_ms = 10000});
    fetch_from(w, 2, 0, 0, NULL);
    sim_at(w->s, 200, (sim_action){kill_first, w});
    run(w, 10000);
    assert_fetched(w);
    assert_true(w->nodes[0].gets > 0 && w->nodes[1].gets > 0);
    assert_true(w->s->now_ms < 3000);
    world_free(w);
}

/* One link a hundred times as slow: it is not waited for. */
static void slow_holder(void **state)
{
    (void)state;
    struct world *w = world_new(5, POOL);
    world_start(w);
    sim_links(w->s, (struct sim_link){.delay_ms = 5, .bytes_per_ms = 10000});
    sim_link(w->s, 0, USER)->bytes_per_ms = 100;
    fetch_from(w, 3, 0, 0, NULL);
    run(w, 60000);
    assert_fetched(w);
    assert_true(w->s->now_ms < 5000); /* the slow one alone: 31 s */
    world_free(w);
}

/* A line of 0.4 Mbit/s: a leaf takes 5 seconds, a window of them 20, and nobody is blamed for it. */
static void slow_line(void **state)
{
    (void)state;
    for (uint32_t i = 0; i < 4; i++) {
        struct world *w = world_new(i, POOL);
        w->nodes[0].stored = i > 0;
        world_start(w);
        sim_links(w->s, (struct sim_link){.delay_ms = 300, .jitter_ms = 100, .bytes_per_ms = 50});
        if (i == 0)
            push_to(w, 0);
        else
            fetch_from(w, i, 0, 0, NULL);
        run(w, 200000);
        if (w->task.code) fail_msg("%u: %s", i, w->task.error.message);
        uint32_t gets = 0;
        for (uint32_t n = 0; n < NODES; n++) gets += w->nodes[n].gets;
        if (i) assert_true(gets <= LEAVES + 2); /* hedges */
        if (i == 0) assert_int_equal(w->nodes[0].puts, LEAVES);
        world_free(w);
    }
}

static void far_means_fast_but_long(void **state)
{
    static const struct {
        uint32_t round_trip_ms;
        bool far;
    } cases[] = {{2, false}, {48, false}, {50, true}, {998, true}, {1000, false}};
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct world *w = world_new(i, 1000);
        world_start(w);
        sim_links(w->s, (struct sim_link){.delay_ms = cases[i].round_trip_ms / 2});
        assert_false(dsdn_client_is_far(w->user.client));
        fetch_from(w, 1, 0, 0, NULL);
        assert_false(dsdn_client_is_far(w->user.client));
        run(w, 10000);
        assert_fetched(w);
        assert_int_equal(dsdn_client_is_far(w->user.client), cases[i].far);
        world_free(w);
    }
}

/* The first round trip takes 60 ms, and all later ones `later_ms`.  Returns the most leaves that were under way together. */
static uint32_t widest_window(uint32_t later_ms)
{
    struct world *w = world_new(1, POOL);
    struct dsdn_transfer_status status;
    uint32_t widest = 0;
    world_start(w);
    sim_links(w->s, (struct sim_link){.delay_ms = 30});
    for (int i = 0; i < 3; i++) {
        w->task.done = false;
        fetch_from(w, 1, 0, i ? 0 : 1, NULL);
        for (uint64_t ms = w->s->now_ms; !sim_run(w->s, ms += 10, task_done, &w->task); assert_true(ms < 60000))
            if (dsdn_client_status(w->user.client, w->id, &status) && status.under_way > widest) widest = status.under_way;
        assert_int_equal(w->task.code, 0);
        sim_links(w->s, (struct sim_link){.delay_ms = later_ms / 2});
    }
    world_free(w);
    return widest;
}

static void the_window_grows_despite_retransmissions_but_not_in_a_queue(void **state)
{
    (void)state;
    assert_in_range(widest_window(340), 2 * DSDN_CLIENT_WINDOW_FIRST, LEAVES);
    assert_in_range(widest_window(2000), DSDN_CLIENT_WINDOW_FIRST, DSDN_CLIENT_WINDOW_FIRST + 1);
}

/* A user's program that was killed asks for what it has not got. */
static void resume(void **state)
{
    (void)state;
    struct world *w = world_new(6, POOL);
    world_start(w);
    sim_links(w->s, (struct sim_link){.delay_ms = 5, .bytes_per_ms = 10000});
    fetch_from(w, 1, 0, 0, NULL);
    sim_run(w->s, 150, task_done, &w->task);
    assert_true(!w->task.done && w->task.leaves > 0);
    uint32_t first = w->task.leaves;
    sim_kill(w->s, USER);
    sim_start(w->s, USER);
    w->nodes[0].gets = 0;
    fetch_from(w, 1, 0, 0, w->task.there);
    run(w, 10000);
    assert_fetched(w);
    assert_int_equal(w->task.leaves, LEAVES);
    assert_int_equal(w->nodes[0].gets, LEAVES - first);
    world_free(w);
}

static void push(void **state)
{
    (void)state;
    struct world *w = world_new(7, POOL - 1);
    w->nodes[2].stored = false;
    world_start(w);
    sim_links(w->s, (struct sim_link){.delay_ms = 5, .bytes_per_ms = 10000});
    push_to(w, 2);
    run(w, 10000);
    assert_int_equal(w->task.code, 0);
    assert_int_equal(w->task.receipt_len, 64);
    assert_true(w->nodes[2].stored);
    assert_int_equal(w->nodes[2].puts, LEAVES);
    assert_memory_equal(w->nodes[2].disk, pool, POOL - 1);
    w->task.done = false; /* again: nothing is sent but the offer */
    push_to(w, 2);
    run(w, 10000);
    assert_int_equal(w->task.code, 0);
    assert_int_equal(w->nodes[2].puts, LEAVES);
    world_free(w);
}

static void restart_third(void *self)
{
    struct world *w = self;
    sim_kill(w->s, 2);
    sim_start(w->s, 2);
}

/* The node restarts and has lost some of what was put: the offer after it says what. */
static void push_through_restart(void **state)
{
    (void)state;
    struct world *w = world_new(8, POOL);
    w->nodes[2].stored = false;
    world_start(w);
    sim_links(w->s, (struct sim_link){.delay_ms = 5, .bytes_per_ms = 10000});
    push_to(w, 2);
    sim_at(w->s, 180, (sim_action){restart_third, w});
    run(w, 60000);
    assert_int_equal(w->task.code, 0);
    assert_memory_equal(w->nodes[2].disk, pool, POOL);
    world_free(w);
}

static void push_of_a_stranger(void **state)
{
    (void)state;
    struct world *w = world_new(9, 1000);
    uint8_t other[32] = {99};
    w->nodes[0].stored = false;
    dsdn_sign_key_from_seed(&w->user.key, other); /* the chunk is not his */
    world_start(w);
    push_to(w, 0);
    run(w, 10000);
    assert_int_equal(w->task.code, DSDN_E_AUTHORITY);
    assert_non_null(strstr(w->task.error.message, "the log does not assign this chunk to it"));
    world_free(w);
}

/* A node that admits two leaves at a time says BUSY, never queues, and serves everything in the end. */
static void busy(void **state)
{
    (void)state;
    struct world *w = world_new(10, POOL);
    w->nodes[0].peer_bytes_max = 2 * DSDN_LEAF_BYTES;
    w->nodes[0].work_ms = 20;
    world_start(w);
    fetch_from(w, 1, 0, 0, NULL);
    run(w, 30000);
    assert_fetched(w);
    struct dsdn_serve_counts counts;
    dsdn_serve_counts(w->nodes[0].serve, &counts);
    assert_true(counts.busy > 0);
    assert_int_equal(counts.bytes_in_flight, 0);
    world_free(w);
}

/* Three hundred transfers share the windows of four nodes; every third one is stopped. */
enum { MANY = 300 };

static bool many_done(void *self)
{
    const struct sim_task *tasks = self;
    uint32_t i = 0;
    while (i < MANY && (i % 3 == 0 || tasks[i].done)) i++;
    return i == MANY;
}

static void many_at_once(void **state)
{
    (void)state;
    static struct sim_task tasks[MANY];
    struct world *w = world_new(11, 3 * DSDN_LEAF_BYTES);
    memset(tasks, 0, sizeof tasks);
    world_start(w);
    sim_links(w->s, (struct sim_link){.delay_ms = 10, .jitter_ms = 5, .bytes_per_ms = 100000});
    for (uint32_t i = 0; i < MANY; i++) {
        struct dsdn_error error;
        uint8_t nodes[2][32];
        for (uint32_t n = 0; n < 2; n++) memcpy(nodes[n], w->nodes[(i + n) % NODES].key.public_key, 32);
        const struct dsdn_fetch fetch = {.chunk = w->chunk.key,
                                         .leaf_root = w->chunk.root,
                                         .size = w->chunk.size,
                                         .nodes = nodes[0],
                                         .node_cnt = 2,
                                         .user = &tasks[i]};
        assert_int_equal(dsdn_client_fetch(w->user.client, &fetch, w->user.clock_ms, &w->id, &error), 0);
        if (i % 3 == 0 && i % 2) dsdn_client_stop(w->user.client, w->id);
        if (i % 3 == 0 && i % 2 == 0) tasks[i].stop = w->id; /* with its first leaf */
    }
    sim_wake(w->s, USER, 0);
    assert_true(sim_run(w->s, 60000, many_done, tasks));
    sim_run(w->s, w->s->now_ms + 1000, NULL, NULL);
    assert_true(w->user.most > 32 && w->user.most <= DSDN_CARRY_CONTEXTS);
    assert_int_equal(w->user.asked_cnt, 0);
    for (uint32_t i = 0; i < MANY; i++) {
        assert_int_equal(tasks[i].code, 0);
        assert_int_equal(tasks[i].done, i % 3 != 0);
        if (i % 3) assert_int_equal(tasks[i].leaves, 3);
        if (i % 3 == 0) assert_int_equal(tasks[i].leaves, i % 2 == 0);
    }
    world_free(w);
}

static void challenge(void **state)
{
    (void)state;
    static const enum sim_node_kind kinds[] = {SIM_HONEST, SIM_WRONG_LEAVES, SIM_EMPTY};
    for (uint64_t i = 0; i < 30; i++) {
        struct world *w = world_new(i, i % 2 ? POOL - 700 : 1500);
        uint8_t random[32];
        struct dsdn_error error;
        w->nodes[0].kind = kinds[i % 3];
        w->nodes[0].stored = kinds[i % 3] != SIM_EMPTY;
        world_start(w);
        sim_bytes(w->s, random, sizeof random);
        const struct dsdn_fetch ask = {.chunk = w->chunk.key,
                                       .leaf_root = w->chunk.root,
                                       .size = w->chunk.size,
                                       .nodes = w->nodes[0].key.public_key,
                                       .node_cnt = 1,
                                       .user = &w->task};
        assert_int_equal(
            dsdn_client_challenge(w->user.client, &ask, random, w->user.clock_ms, &w->id, &error), 0);
        sim_wake(w->s, USER, 0);
        run(w, 10000);
        assert_int_equal(w->task.code, i % 3 == 0 ? 0 : i % 3 == 1 ? DSDN_E_PROOF : DSDN_E_NOT_FOUND);
        world_free(w);
    }
}

/* ---- thousands of seeds ---- */

enum { SEEDS = 3000 };

struct outage {
    struct world *w;
    uint32_t host;
    bool up;
};

static void outage_toggle(void *self)
{
    struct outage *o = self;
    if (o->up)
        sim_start(o->w->s, o->host);
    else
        sim_kill(o->w->s, o->host);
    o->up = !o->up;
}

static void side_change(void *self)
{
    struct world *w = self;
    for (uint32_t i = 0; i < NODES; i++) sim_partition(w->s, i, sim_below(w->s, 2));
}

static void side_end(void *self)
{
    struct world *w = self;
    for (uint32_t i = 0; i < NODES; i++) sim_partition(w->s, i, 0);
}

/* Returns the trace; *good counts the transfers that brought the chunk. */
static uint64_t play(uint64_t seed, uint32_t *good)
{
    struct world *w =
        world_new(seed, 1 + (uint32_t)(seed * 2654435761u % (seed % 4 ? 3 * DSDN_LEAF_BYTES : POOL)));
    struct sim *s = w->s;
    struct outage outages[NODES];
    bool faults = sim_below(s, 3) != 0, pushes = sim_below(s, 3) == 0, honest = false;
    uint32_t node_cnt = pushes ? 1 : 1 + sim_below(s, NODES);
    for (uint32_t i = 0; i < NODES; i++) {
        struct sim_node *n = &w->nodes[i];
        if (sim_below(s, 3) == 0) n->kind = (enum sim_node_kind)sim_below(s, SIM_RUBBISH + 1);
        n->stored = !pushes && n->kind != SIM_EMPTY;
        n->work_ms = sim_below(s, 2) ? sim_below(s, 50) : 0;
        n->peer_bytes_max = sim_below(s, 4) ? 0 : 2 * DSDN_LEAF_BYTES;
        honest |= i < node_cnt && n->kind == SIM_HONEST;
    }
    world_start(w);
    for (uint32_t a = 0; a < NODES; a++)
        for (int back = 0; back < 2; back++)
            *sim_link(s, back ? a : USER, back ? USER : a) =
                (struct sim_link){.delay_ms = sim_below(s, 100),
                                  .jitter_ms = sim_below(s, 50),
                                  .drop_bps = faults ? sim_below(s, 1000) : 0,
                                  .repeat_bps = faults ? sim_below(s, 1000) : 0,
                                  .cut_bps = faults ? sim_below(s, 200) : 0,
                                  .bytes_per_ms = sim_below(s, 2) ? 1000 + sim_below(s, 100000) : 0};
    for (uint32_t i = 0; i < NODES; i++) {
        outages[i] = (struct outage){w, i, false};
        if (!faults || sim_below(s, 4)) continue;
        uint32_t from = sim_below(s, 2000);
        sim_at(s, from, (sim_action){outage_toggle, &outages[i]});
        if (sim_below(s, 2)) sim_at(s, from + sim_below(s, 5000), (sim_action){outage_toggle, &outages[i]});
    }
    if (faults && sim_below(s, 4) == 0) {
        sim_at(s, sim_below(s, 1000), (sim_action){side_change, w});
        sim_at(s, 1000 + sim_below(s, 10000), (sim_action){side_end, w});
    }
    if (pushes)
        push_to(w, 0);
    else
        fetch_from(w, node_cnt, 0, 0, NULL);
    run(w, 30 * 60000);
    if (w->task.code) {
        if (!faults && honest) fail_msg("seed %" PRIu64 ": in vain: %s", seed, w->task.error.message);
        for (uint32_t i = 0; i < node_cnt; i++) {
            char node[16] = "node ";
            dsdn_hex_encode(w->nodes[i].key.public_key, 4, node + 5);
            if (!strstr(w->task.error.message, node) || strstr(w->task.error.message, "not asked"))
                fail_msg("seed %" PRIu64 ": says not what is wrong with %s: %s", seed, node,
                         w->task.error.message);
        }
    } else if (pushes) {
        assert_true(w->nodes[0].stored);
        assert_memory_equal(w->nodes[0].disk, pool, w->chunk.size);
        assert_int_equal(w->task.receipt_len, 64);
    } else {
        assert_fetched(w);
    }
    for (uint32_t i = 0; w->task.evidence && i < NODES; i++)
        if (dsdn_equal32(w->nodes[i].key.public_key, w->task.accused))
            assert_int_equal(w->nodes[i].kind, SIM_WRONG_LEAVES);
    *good += !w->task.code;
    uint64_t trace = s->trace;
    world_free(w);
    return trace;
}

static void many_seeds(void **state)
{
    (void)state;
    const char *only = getenv("DSDN_SEED"), *text = getenv("DSDN_SEEDS");
    uint32_t good = 0, played = 0, cnt = text ? (uint32_t)strtoul(text, NULL, 10) : SEEDS;
    if (only) {
        play(strtoull(only, NULL, 10), &good);
        return;
    }
    for (uint64_t seed = 0; seed < cnt; seed += test_stride(), played++) {
        uint64_t trace = play(seed, &good);
        if (seed % 100 == 0) assert_true(play(seed, &(uint32_t){0}) == trace); /* one seed, one story */
    }
    print_message("%u of %u transfers brought the chunk, the others said why not\n", good, played);
    assert_true(good > played / 2);
}

/* What the simulator's disk forgets in a power loss is what nobody synced. */
static void disk_of_a_host(void **state)
{
    (void)state;
    for (uint64_t seed = 0; seed < 20; seed++) {
        struct sim *s = sim_new(seed);
        struct sim_disk disk;
        sim_disk_make(&disk);
        struct path path = sub(&disk.dir, "file");
        struct dsdn_io *io = &disk.fault->io;
        int fd = io->open(io->self, path.text, O_RDWR | O_CREAT, 0600);
        assert_true(fd >= 0 && io->pwrite(io->self, fd, "safe", 4, 0) == 4);
        assert_int_equal(io->fsync(io->self, fd) | io->sync_dir(io->self, disk.dir.text), 0);
        assert_int_equal(io->pwrite(io->self, fd, "lost", 4, 4), 4);
        io->close(io->self, fd);
        sim_disk_crash(s, &disk, true);
        size_t len;
        uint8_t *bytes = slurp(path.text, &len);
        assert_true(len >= 4 && memcmp(bytes, "safe", 4) == 0);
        free(bytes);
        sim_disk_remove(&disk);
        sim_free(s);
    }
}

/* ---- a node that is silent, and others ---- */

static void silent_node(void **state)
{
    (void)state;
    struct world *w = world_new(5, POOL);
    for (int i = 0; i < NODES; i++) w->nodes[i].stored = false;
    world_start(w);
    sim_links(w->s, (struct sim_link){.delay_ms = 20, .bytes_per_ms = 10000});
    sim_kill(w->s, 0);
    push_with(w, 0, true);
    run(w, 100000);
    assert_int_equal(w->task.code, DSDN_E_AGAIN);
    assert_true(w->s->now_ms < 4000); /* one greeting */
    w->task.done = false;
    uint64_t begun = w->s->now_ms;
    push_with(w, 1, true);
    sim_at(w->s, begun + 150, (sim_action){kill_second, w}); /* and one that stops in the middle */
    run(w, 100000);
    assert_int_equal(w->task.code, DSDN_E_AGAIN);
    assert_true(w->s->now_ms - begun < 15000);
    w->task.done = false;
    push_with(w, 2, true);
    run(w, 10000);
    assert_int_equal(w->task.code, 0);
    world_free(w);
}

/* ---- many that wait ---- */

static bool all_done(void *self)
{
    const struct sim_task *last = self; /* ends the list: bytes NULL and no chunk */
    uint32_t left = 0;
    while (last->chunk) left += !last++->done;
    return !left;
}

/* Processor time for so many fetches of small chunks at once, in nanoseconds each. */
static uint64_t cost_of(uint32_t cnt)
{
    struct world *w = world_new(6, 1024);
    struct sim_task *tasks = calloc(cnt + 1, sizeof *tasks);
    struct timespec before, after;
    struct dsdn_error error;
    assert_non_null(tasks);
    world_start(w);
    sim_links(w->s, (struct sim_link){.delay_ms = 5});
    clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &before);
    for (uint32_t i = 0; i < cnt; i++) {
        const struct dsdn_fetch fetch = {.chunk = w->chunk.key,
                                         .leaf_root = w->chunk.root,
                                         .size = w->chunk.size,
                                         .nodes = w->nodes[i % NODES].key.public_key,
                                         .node_cnt = 1,
                                         .user = &tasks[i]};
        tasks[i].chunk = &w->chunk;
        assert_int_equal(dsdn_client_fetch(w->user.client, &fetch, w->s->now_ms + w->user.clock_ms, &w->id, &error), 0);
    }
    sim_wake(w->s, USER, w->s->now_ms);
    while (!sim_run(w->s, w->s->now_ms + 1000, NULL, NULL) && !all_done(tasks)) assert_true(w->s->now_ms < 3600000);
    clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &after);
    for (uint32_t i = 0; i < cnt; i++) assert_int_equal(tasks[i].code, 0);
    free(tasks);
    world_free(w);
    return ((uint64_t)(after.tv_sec - before.tv_sec) * 1000000000 + (uint64_t)after.tv_nsec - (uint64_t)before.tv_nsec) / cnt;
}

/* What waits costs nothing: each of 10,000 fetches takes as long as each of 500. */
static void many_that_wait(void **state)
{
    (void)state;
    uint64_t few = cost_of(500), many = UINT64_MAX;
    for (int i = 0; i < 2; i++) { /* the faster of two, because a virtual machine may count its pauses as CPU time */
        uint64_t cost = cost_of(10000);
        if (cost < many) many = cost;
    }
    print_message("%" PRIu64 " ns for one of 500, %" PRIu64 " for one of 10,000\n", few, many);
    assert_true(many < 4 * few);
}

/* More fetches than may begin at once, each with two holders.  Some are stopped, both begun and waiting ones. */
static void the_line_moves_on(void **state)
{
    enum { CNT = 3 * DSDN_CLIENT_BEGUN };
    struct world *w = world_new(7, 1024);
    struct sim_task *tasks = calloc(CNT, sizeof *tasks);
    struct dsdn_transfer_status status;
    dsdn_transfer_id ids[CNT];
    uint8_t nodes[2][32];
    (void)state;
    world_start(w);
    sim_links(w->s, (struct sim_link){.delay_ms = 5});
    for (uint32_t i = 0; i < 2; i++) memcpy(nodes[i], w->nodes[i].key.public_key, 32);
    for (uint32_t i = 0; i < CNT; i++) {
        const struct dsdn_fetch fetch = {
            .chunk = w->chunk.key, .leaf_root = w->chunk.root, .size = w->chunk.size, .nodes = nodes[0], .node_cnt = 2, .user = &tasks[i]};
        tasks[i].chunk = &w->chunk;
        assert_int_equal(dsdn_client_fetch(w->user.client, &fetch, w->s->now_ms + w->user.clock_ms, &ids[i], NULL), 0);
    }
    for (uint32_t i = 0; i < CNT; i += 2) dsdn_client_stop(w->user.client, ids[i]);
    for (uint32_t i = 0; i < CNT; i++) assert_int_equal(dsdn_client_status(w->user.client, ids[i], &status), i % 2);
    sim_wake(w->s, USER, w->s->now_ms);
    (void)sim_run(w->s, w->s->now_ms + 10000, NULL, NULL);
    for (uint32_t i = 0; i < CNT; i++) assert_true(tasks[i].done == i % 2 && !tasks[i].code);
    assert_int_equal(dsdn_client_due(w->user.client), UINT64_MAX);
    free(tasks);
    world_free(w);
}

static void senseless_fetches_are_refused(void **state)
{
    static const struct {
        uint32_t size, offset, len, node_cnt;
        int code;
    } cases[] = {{100, 99, 1, DSDN_CLIENT_HOLDERS, DSDN_OK},
                 {DSDN_CHUNK_MAX, 0, 0, 1, DSDN_OK},
                 {DSDN_CHUNK_LARGE_MAX + 1, 0, 0, 1, DSDN_E_USAGE},
                 {0, 0, 0, 1, DSDN_E_USAGE},
                 {100, 100, 0, 1, DSDN_E_USAGE},
                 {100, 99, 2, 1, DSDN_E_USAGE},
                 {100, 2, UINT32_MAX, 1, DSDN_E_USAGE},
                 {100, 0, 0, 0, DSDN_E_USAGE},
                 {100, 0, 0, DSDN_CLIENT_HOLDERS + 1, DSDN_E_USAGE}};
    static const uint8_t nodes[DSDN_CLIENT_HOLDERS + 1][32];
    struct world *w = world_new(8, 1024);
    (void)state;
    world_start(w);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        const struct dsdn_fetch fetch = {.chunk = w->chunk.key, .leaf_root = w->chunk.root, .size = cases[i].size, .offset = cases[i].offset,
                                         .len = cases[i].len, .nodes = nodes[0], .node_cnt = cases[i].node_cnt};
        if (dsdn_client_fetch(w->user.client, &fetch, 0, &w->id, NULL) != cases[i].code) fail_msg("case %zu", i);
    }
    world_free(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(one_holder),
        cmocka_unit_test(range),
        cmocka_unit_test(liar),
        cmocka_unit_test(only_liars),
        cmocka_unit_test(dies_half_way),
        cmocka_unit_test(slow_holder),
        cmocka_unit_test(slow_line),
        cmocka_unit_test(far_means_fast_but_long),
        cmocka_unit_test(the_window_grows_despite_retransmissions_but_not_in_a_queue),
        cmocka_unit_test(resume),
        cmocka_unit_test(push),
        cmocka_unit_test(push_through_restart),
        cmocka_unit_test(push_of_a_stranger),
        cmocka_unit_test(busy),
        cmocka_unit_test(many_at_once),
        cmocka_unit_test(challenge),
        cmocka_unit_test(silent_node),
        cmocka_unit_test(many_that_wait),
        cmocka_unit_test(the_line_moves_on),
        cmocka_unit_test(senseless_fetches_are_refused),
        cmocka_unit_test(disk_of_a_host),
        cmocka_unit_test(many_seeds),
    };
    return cmocka_run_group_tests(tests, setup, teardown);
}
