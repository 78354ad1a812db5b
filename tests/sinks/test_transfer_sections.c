/* The largest chunk between a client and servers.  Only a few leaves travel: the receiver has the others. */
#include "tests/support/io_fault.h"

#include "roles/storage/queries.h"
#include "sinks/erasure/code.h"
#include "sinks/transfer/client.h"
#include "sinks/transfer/server.h"
#include "sinks/transfer/stripe.h"
#include "tests/support/pattern_chunk.h"

enum { NODES = 4, LAST = DSDN_CHUNK_LARGE_MAX / DSDN_LEAF_BYTES - 1, QUEUE = 256 };

static const uint32_t moved[] = {0, 1, 2, 255, 256, 257, 8191, 8192, 9000, 16128, LAST - 1, LAST};
enum { MOVED = sizeof moved / sizeof *moved };

static struct pattern pieces[NODES]; /* a stripe of 2+2 */
static uint8_t ids[NODES][32];
static const uint8_t genesis[32] = {1};

static struct holder {
    struct dsdn_sign_key key;
    struct dsdn_transfer_store store;
    struct dsdn_serve *server;
    const struct pattern *chunk;
    bool hole[DSDN_LARGE_LEAVES_MAX], wrong_path, wrong_leaf;
    uint32_t reads, puts, busy_commits;
} nodes[NODES];

static struct user {
    struct dsdn_client *client;
    uint64_t now_ms, sections;
    uint8_t have[DSDN_LARGE_LEAVES_MAX / 8];
    uint32_t got, decoded, accused, there_cnt;
    int source; /* what the source of a push, or the disk of a fetch, answers */
} user;

static int store_have(void *self, const uint8_t chunk[32], struct dsdn_have *have)
{
    const struct holder *h = self;
    (void)chunk;
    have->place = DSDN_HAVE_STORED;
    have->size = h->chunk->size;
    for (uint32_t i = 0; i <= LAST; i++) have->there_cnt += !h->hole[i];
    for (uint32_t i = 0; i < dsdn_section_leaves(have->size, have->section); i++)
        dsdn_leaf_bit_set(have->there, i, !h->hole[have->section * DSDN_SECTION_LEAVES + i]);
    return DSDN_OK;
}

static int store_leaves(void *self, const uint8_t chunk[32], uint8_t (*hashes)[32], uint32_t *cnt)
{
    (void)self, (void)chunk, (void)hashes;
    *cnt = 0;
    return DSDN_E_TOO_LARGE;
}

static int store_section(void *self, const uint8_t chunk[32], uint32_t number, struct dsdn_section *section)
{
    const struct holder *h = self;
    (void)chunk;
    *section = *pattern_section(h->chunk, number);
    section->path[5][0] ^= h->wrong_path;
    return DSDN_OK;
}

static int store_read(void *self, const uint8_t chunk[32], uint32_t leaf, uint8_t *bytes, uint32_t *len,
                      uint8_t hash[32])
{
    struct holder *h = self;
    (void)chunk;
    if (h->hole[leaf]) return DSDN_E_CHECKSUM;
    h->reads++;
    *len = DSDN_LEAF_BYTES;
    memcpy(bytes, h->chunk->leaves[(leaf + h->wrong_leaf) % PERIOD], *len);
    memcpy(hash, h->chunk->hashes[(leaf + h->wrong_leaf) % PERIOD], 32);
    return DSDN_OK;
}

static int store_offer(void *self, const uint8_t peer[32], const uint8_t chunk[32],
                       const struct dsdn_offer *offer, const uint8_t root[32], struct dsdn_have *have)
{
    (void)peer;
    assert_memory_equal(root, pieces[0].root, 32);
    user.sections |= (uint64_t)1 << offer->section;
    return store_have(self, chunk, have);
}

static int store_put(void *self, const uint8_t peer[32], const uint8_t chunk[32], uint32_t leaf,
                     const uint8_t *bytes, uint32_t len)
{
    struct holder *h = self;
    (void)peer, (void)chunk;
    assert_true(user.sections >> leaf / DSDN_SECTION_LEAVES & 1);
    assert_int_equal(memcmp(bytes, h->chunk->leaves[leaf % PERIOD], len), 0);
    h->hole[leaf] = ++h->puts == MOVED; /* it loses one */
    return DSDN_OK;
}

static int store_commit(void *self, const uint8_t peer[32], const uint8_t chunk[32])
{
    struct holder *h = self;
    (void)peer, (void)chunk;
    if (memchr(h->hole, true, sizeof h->hole)) return DSDN_E_INCOMPLETE;
    return h->busy_commits-- ? DSDN_E_AGAIN : DSDN_OK;
}

static int make_stripe(void **unused)
{
    struct dsdn_erasure code;
    (void)unused;
    dsdn_erasure_encoder(&code, 2, NODES);
    for (uint32_t row = 0; row < 2; row++) {
        pattern_fill(&pieces[row], row + 1);
        dsdn_erasure_add(&code, row, pieces[row].leaves[0], sizeof pieces[row].leaves,
                         (uint8_t *[]){pieces[2].leaves[0], pieces[3].leaves[0]});
    }
    for (uint32_t row = 0; row < NODES; row++) pattern_hash(&pieces[row], DSDN_CHUNK_LARGE_MAX);
    return 0;
}

static int begin(void **unused)
{
    (void)unused;
    for (uint8_t i = 0; i < NODES; i++) {
        struct holder *h = &nodes[i];
        *h = (struct holder){.chunk = pieces,
                             .store = {h, store_have, store_leaves, store_read, store_offer, store_put,
                                       store_commit, store_section, NULL, NULL}};
        dsdn_sign_key_from_seed(&h->key, (uint8_t[32]){i});
        memcpy(ids[i], h->key.public_key, 32);
        h->server = dsdn_serve_new(&(struct dsdn_serve_options){.genesis = genesis,
                                                                .key = &h->key,
                                                                .seed = genesis,
                                                                .store = &h->store,
                                                                .peers_max = 4,
                                                                .busy_ms = 1000});
    }
    user = (struct user){.now_ms = 1000};
    user.client = dsdn_client_new(
        &(struct dsdn_client_options){.genesis = genesis, .key = &nodes[0].key, .seed = genesis});
    memset(user.have, 0xff, sizeof user.have);
    for (size_t i = 0; i < MOVED; i++) dsdn_leaf_bit_set(user.have, moved[i], false);
    return 0;
}

static int end(void **unused)
{
    (void)unused;
    for (size_t i = 0; i < NODES; i++) dsdn_serve_free(nodes[i].server);
    dsdn_client_free(user.client);
    return 0;
}

struct answer {
    uint64_t tag;
    uint32_t len;
    uint8_t bytes[DSDN_FRAME_MAX];
};

static void serve(const struct dsdn_client_out *out, struct answer *answer)
{
    static uint8_t frame[DSDN_FRAME_MAX];
    struct dsdn_job job;
    struct holder *h = nodes;
    while (!dsdn_equal32(h->key.public_key, out->node)) h++;
    memcpy(frame, out->head.bytes, out->head.len);
    if (out->bytes.len) memcpy(frame + out->head.len, out->bytes.bytes, out->bytes.len);
    dsdn_serve_take(h->server, frame, out->head.len + out->bytes.len, 0, user.now_ms, &job);
    answer->tag = out->tag;
    answer->len = dsdn_serve_run(h->server, &job, user.now_ms, answer->bytes);
    dsdn_serve_done(h->server, &job);
}

static void take(const struct dsdn_client_out *out)
{
    if (out->what == DSDN_CLIENT_LEAVES) user.sections |= (uint64_t)1 << out->leaf / DSDN_SECTION_LEAVES;
    if (out->what == DSDN_CLIENT_DONE && out->have) user.there_cnt = out->have->there_cnt;
    if (out->what == DSDN_CLIENT_EVIDENCE) {
        uint32_t len = (uint32_t)out->bytes.len - 132;
        const struct dsdn_list path = {out->bytes.bytes + 132, len / 32, len};
        user.accused +=
            dsdn_leaf_path_valid(&path, dsdn_load32(out->bytes.bytes + 32), LAST + 1, pieces[0].root);
    }
    if (out->what != DSDN_CLIENT_LEAF) return;
    assert_true(out->decoded || user.sections >> out->leaf / DSDN_SECTION_LEAVES & 1);
    assert_false(dsdn_leaf_bit(user.have, out->leaf));
    assert_int_equal(out->offset / DSDN_LEAF_BYTES, out->leaf);
    assert_int_equal(memcmp(out->bytes.bytes,
                            pieces[0].leaves[out->leaf % PERIOD] + out->offset % DSDN_LEAF_BYTES,
                            out->bytes.len),
                     0);
    assert_memory_equal(out->hash, pieces[0].hashes[out->leaf], 32);
    dsdn_leaf_bit_set(user.have, out->leaf, true);
    user.got++;
    user.decoded += out->decoded;
}

enum { WAITS = -1 };

/* Returns the code of the transfer, or WAITS if nothing more happens. */
static int run(void)
{
    static struct answer queue[QUEUE];
    for (uint32_t sent = 0, answered = 0;;) {
        for (struct dsdn_client_out out; dsdn_client_next(user.client, user.now_ms, &out);) {
            take(&out);
            if (out.what == DSDN_CLIENT_SEND) serve(&out, &queue[sent++ % QUEUE]);
            if (out.what == DSDN_CLIENT_DONE) return out.code;
        }
        if (answered < sent) {
            const struct answer *a = &queue[answered++ % QUEUE];
            dsdn_client_answer(user.client, a->tag, a->bytes, a->len, user.now_ms);
        } else if (dsdn_client_due(user.client) == UINT64_MAX) {
            return WAITS;
        } else {
            user.now_ms = dsdn_client_due(user.client);
        }
    }
}

static bool is_ready(void *unused)
{
    (void)unused;
    return !user.source;
}

static struct dsdn_fetch from(uint32_t node_cnt)
{
    return (struct dsdn_fetch){.chunk = genesis,
                               .leaf_root = pieces[0].root,
                               .size = pieces[0].size,
                               .nodes = ids[0],
                               .node_cnt = node_cnt,
                               .have = user.have,
                               .ready = is_ready};
}

static int fetch(struct dsdn_fetch what)
{
    must(dsdn_client_fetch(user.client, &what, user.now_ms, &(dsdn_transfer_id){0}, test_error()));
    return run();
}

static void the_rules_accept_the_paths_of_any_number_of_sections(void **unused)
{
    static struct pattern p;
    (void)unused;
    pattern_fill(&p, 1);
    for (uint32_t full = 1; full < 8; full++) {
        pattern_hash(&p, full * DSDN_CHUNK_MAX + full * DSDN_LEAF_BYTES);
        for (uint32_t number = 0; number <= full; number++) {
            struct dsdn_section *s = pattern_section(&p, number);
            uint8_t path[DSDN_LARGE_PATH][32];
            uint32_t leaf = number * DSDN_SECTION_LEAVES + s->leaf_cnt - 1,
                     cnt = dsdn_section_leaf_path(s, leaf, path);
            assert_true(
                dsdn_leaf_path_valid(&(struct dsdn_list){path[0], cnt, 32 * cnt}, leaf, p.leaf_cnt, p.root));
            assert_true(dsdn_section_valid(s, p.size, p.root));
            s->number++;
            assert_false(dsdn_section_valid(s, p.size, p.root));
        }
    }
}

static void each_leaf_comes_from_the_holder_that_has_it(void **unused)
{
    (void)unused;
    for (size_t i = 0; i < MOVED; i++)
        for (size_t n = 0; n < 3; n++) nodes[n].hole[moved[i]] = i % 3 != n;
    assert_int_equal(fetch(from(3)), DSDN_OK);
    assert_int_equal(user.got, MOVED);
}

static void all_holders_serve_once_the_disk_is_ready(void **unused)
{
    (void)unused;
    user.source = DSDN_E_AGAIN;
    assert_int_equal(fetch(from(3)), WAITS);
    assert_int_equal(user.got, 0);
    user.source = DSDN_OK;
    assert_int_equal(run(), DSDN_OK);
    assert_true(nodes[0].reads && nodes[1].reads && nodes[2].reads);
}

static void a_leaf_that_all_lack_costs_no_other(void **unused)
{
    struct dsdn_fetch following = from(2);
    (void)unused;
    nodes[0].hole[1] = nodes[1].hole[1] = following.follows = true;
    assert_int_equal(fetch(following), DSDN_E_NOT_FOUND);
    assert_true(dsdn_leaf_bit(user.have, 0) && !dsdn_leaf_bit(user.have, LAST));
    assert_int_equal(fetch(from(2)), DSDN_E_NOT_FOUND);
    assert_int_equal(user.got, MOVED - 1);
}

static void the_last_bytes_need_one_section_and_an_honest_holder(void **unused)
{
    struct dsdn_fetch range = from(3);
    (void)unused;
    nodes[0].wrong_path = nodes[1].wrong_leaf = true;
    range.offset = range.size - 1024;
    assert_int_equal(fetch(range), DSDN_OK);
    assert_true(user.got == 1 && user.sections == (uint64_t)1 << 63);
    assert_true(!nodes[0].reads && user.accused == 1);
}

static int fetch_piece(uint32_t holders)
{
    struct dsdn_stripe_sources stripe = {.k = 2, .n = NODES};
    struct dsdn_fetch piece = from(holders);
    for (size_t row = 0; row < NODES; row++) {
        nodes[row].chunk = &pieces[row];
        memcpy(stripe.piece[row].leaf_root, pieces[row].root, 32);
        memcpy(stripe.piece[row].nodes[0], ids[row], 32);
        stripe.piece[row].node_cnt = 1;
    }
    piece.stripe = &stripe;
    return fetch(piece);
}

static void a_lost_piece_is_decoded_although_every_other_has_holes(void **unused)
{
    (void)unused;
    for (size_t i = 0; i < MOVED; i++) nodes[1 + i % 3].hole[moved[i]] = true;
    assert_int_equal(fetch_piece(0), DSDN_OK);
    assert_int_equal(user.decoded, MOVED);
}

static void only_the_holes_of_a_piece_are_decoded(void **unused)
{
    (void)unused;
    nodes[0].hole[1] = nodes[1].hole[1] = nodes[2].hole[1] = true; /* one too many */
    nodes[0].hole[256] = nodes[0].hole[LAST] = true;
    assert_int_equal(fetch_piece(1), DSDN_E_NOT_FOUND);
    assert_true(user.got == MOVED - 1 && user.decoded == 2);
}

static int read_source(void *unused, uint32_t leaf, const uint8_t **bytes)
{
    (void)unused;
    *bytes = pieces[0].leaves[leaf % PERIOD];
    return user.source;
}

static int push(int source)
{
    const struct dsdn_offer offer = {
        .object = genesis, .content = genesis, .size = pieces[0].size, .hashes = pieces[0].hashes[0]};
    const struct dsdn_push what = {.chunk = genesis, .node = ids[0], .offer = offer, .read = read_source};
    user.source = source;
    must(dsdn_client_push(user.client, &what, user.now_ms, &(dsdn_transfer_id){0}, test_error()));
    return run();
}

static void a_push_sends_what_is_missing_and_waits_for_a_long_commit(void **unused)
{
    const struct dsdn_fetch ask = from(1);
    (void)unused;
    for (size_t i = 0; i < MOVED; i++) nodes[0].hole[moved[i]] = true;
    must(dsdn_client_have(user.client, &ask, user.now_ms, &(dsdn_transfer_id){0}, test_error()));
    assert_true(!run() && user.there_cnt == LAST + 1 - MOVED);
    assert_int_equal(push(DSDN_E_TRUNCATED), DSDN_E_TRUNCATED);
    assert_int_equal(push(DSDN_E_AGAIN), WAITS);
    user.source = DSDN_OK;
    nodes[0].busy_commits = 300; /* of a second each */
    assert_int_equal(run(), DSDN_OK);
    assert_int_equal(nodes[0].puts, MOVED + 1);
}

static void an_audit_finds_a_node_that_lacks_one_leaf_in_a_hundred(void **unused)
{
    const struct dsdn_fetch ask = from(1);
    (void)unused;
    must(dsdn_client_audit(user.client, &ask, genesis, user.now_ms, &(dsdn_transfer_id){0}, test_error()));
    assert_true(!run() && nodes[0].reads == 460);
    for (size_t i = 0; i < LAST; i += 100) nodes[0].hole[i] = true;
    must(dsdn_client_audit(user.client, &ask, genesis, user.now_ms, &(dsdn_transfer_id){0}, test_error()));
    assert_int_equal(run(), DSDN_E_NOT_FOUND);
}

static int store_read_unchecked(void *self, const uint8_t chunk[32], uint32_t leaf, uint8_t *bytes)
{
    const struct holder *h = self;
    (void)chunk;
    memcpy(bytes, h->chunk->leaves[leaf % PERIOD], DSDN_LEAF_BYTES);
    bytes[DSDN_LEAF_BYTES - 1] ^= h->hole[leaf];
    return DSDN_OK;
}

static void a_fetched_chunk_gets_one_audit_without_waiting(void **unused)
{
    const struct dsdn_fetch ask = from(1);
    struct dsdn_serve_counts counts;
    (void)unused;
    nodes[0].store.read_unchecked = store_read_unchecked;
    for (uint32_t i = 0; i <= LAST; i++) dsdn_serve_fetched(nodes[0].server, ask.chunk);
    for (int audit = 0; audit < 2; audit++) {
        must(
            dsdn_client_audit(user.client, &ask, genesis, user.now_ms, &(dsdn_transfer_id){0}, test_error()));
        assert_int_equal(run(), DSDN_OK);
        dsdn_serve_counts(nodes[0].server, &counts);
        assert_int_equal(counts.busy > 0, audit);
    }
    assert_int_equal(nodes[0].reads, 0);
}

static void a_challenge_finds_damage_anywhere_in_an_unchecked_leaf(void **unused)
{
    const struct dsdn_fetch ask = from(1);
    (void)unused;
    nodes[0].store.read_unchecked = store_read_unchecked;
    memset(nodes[0].hole, true, sizeof nodes[0].hole);
    must(
        dsdn_client_challenge(user.client, &ask, genesis, user.now_ms, &(dsdn_transfer_id){0}, test_error()));
    assert_int_equal(run(), DSDN_E_NOT_FOUND);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_rules_accept_the_paths_of_any_number_of_sections),
        TEST(each_leaf_comes_from_the_holder_that_has_it),
        TEST(all_holders_serve_once_the_disk_is_ready),
        TEST(a_leaf_that_all_lack_costs_no_other),
        TEST(the_last_bytes_need_one_section_and_an_honest_holder),
        TEST(a_lost_piece_is_decoded_although_every_other_has_holes),
        TEST(only_the_holes_of_a_piece_are_decoded),
        TEST(a_push_sends_what_is_missing_and_waits_for_a_long_commit),
        TEST(an_audit_finds_a_node_that_lacks_one_leaf_in_a_hundred),
        TEST(a_fetched_chunk_gets_one_audit_without_waiting),
        TEST(a_challenge_finds_damage_anywhere_in_an_unchecked_leaf),
    };
    return cmocka_run_group_tests(tests, make_stripe, NULL);
}
