/* A replay prepares batches in groups, on several threads.  Whatever is damaged, and wherever in a group, it must report what checking
 * one batch after the other reports, and end in the same state.  DSDN_SEEDS=n tries n kinds of damage. */
#include "tests/support/back_ends.h"
#include "tests/support/follow_util.h"
#include "tests/support/random.h"

#include "statemachine/replay.h"

enum { BATCHES = 200, LARGE = 150, LARGE_BUNDLES = 384, ALL = DSDN_CHECK_BODY | DSDN_CHECK_EVENT_IDS | DSDN_CHECK_SIGNATURES };

static struct net net;
static uint8_t *batches[BATCHES]; /* copies of the nodes, perhaps damaged */
static uint64_t seed = 1;
static unsigned bundles;

static uint64_t below(uint64_t n)
{
    return (test_xorshift(&seed) >> 11) % n;
}

static void fill(struct net *n)
{
    for (unsigned i = 0; i < bundles; i++) {
        int user = (int)below(USERS);
        net_bundle(n, DSDN_BUNDLE_POOL, user, ++n->nonce[user], 1 + (uint32_t)below(3));
    }
}

/* The first group ends at the limit of batches and the next at that of signatures; one batch is shared by several threads. */
static int make_log(void **unused)
{
    (void)unused;
    net_open(&net, true, NULL);
    for (int i = 0; i < BATCHES; i++) {
        bundles = i == LARGE ? LARGE_BUNDLES : i < 128 ? below(4) == 0 : (unsigned)below(6);
        assert_int_equal(net_make(&net, &(struct net_batch){.parent = i - 1, .origin = START + (uint64_t)i, .fill = fill}), i);
        batches[i] = malloc(net.nodes[i].len);
    }
    return 0;
}

static int free_log(void **unused)
{
    (void)unused;
    for (int i = 0; i < BATCHES; i++) free(batches[i]);
    net_close(&net);
    return 0;
}

/* The sequencer signs a body in which bundle `which` has a bad signature. */
static void damage_bundle(uint8_t *bytes, size_t len, struct dsdn_header header, uint64_t which)
{
    const uint8_t *at = bytes + DSDN_BATCH_FIXED_LEN;
    struct dsdn_bundle bundle;
    uint8_t message[32];
    for (uint64_t i = which + 1; i--;) need(dsdn_bundle_next(bytes, &at, bytes + len, &bundle, &error));
    bytes[(size_t)(bundle.signature - bytes) + below(64)] ^= 1;
    dsdn_body_hash(bytes + DSDN_BATCH_FIXED_LEN, header.body_len, header.body_hash);
    dsdn_header_encode(&header, bytes);
    dsdn_batch_message(bytes, message);
    dsdn_sign(&net.authority, message, bytes + DSDN_HEADER_LEN);
}

static void damage(uint64_t at, uint64_t kind)
{
    const struct net_node *m = &net.nodes[at];
    if (kind == 0)
        batches[at][DSDN_HEADER_LEN + below(64)] ^= 1;
    else if (kind == 1 || !m->header.bundle_count)
        batches[at][below(m->len)] ^= (uint8_t)(1 << below(8));
    else /* in kind - 1 places */
        for (uint64_t i = kind - 1; i--;) damage_bundle(batches[at], m->len, m->header, below(m->header.bundle_count));
}

struct outcome {
    struct dsdn_error error;
    uint64_t next;
    uint8_t root[32], event_id_sum[32];
};

static struct dsdn_engine *fresh_engine(void)
{
    struct dsdn_engine *e;
    need(dsdn_engine_new(&dsdn_catalogue, NULL, &e, &error));
    need(dsdn_engine_genesis(e, net.genesis.bytes, net.genesis.len, &error));
    return e;
}

static void conclude(struct dsdn_engine *e, struct outcome *out)
{
    struct dsdn_roots roots;
    need(dsdn_engine_root(e, 1, &roots, &error));
    memcpy(out->root, roots.state, 32);
    out->next = dsdn_head(dsdn_engine_state(e))->sequence;
    dsdn_engine_free(e);
}

static struct outcome one_by_one(void)
{
    struct outcome out = {.error = DSDN_ERROR_INIT};
    struct dsdn_engine *e = fresh_engine();
    struct dsdn_prepared *p = &net.prepared;
    struct dsdn_key_cache *keys = dsdn_key_cache_new(16);
    for (uint64_t i = 0; i < BATCHES; i++) {
        int rc = dsdn_prepare(p, &dsdn_catalogue, dsdn_engine_seed(e), batches[i], net.nodes[i].len, &out.error);
        if (!rc && p->batch.header.sequence != i)
            rc = dsdn_fail(&out.error, DSDN_E_CHAIN, "a record of sequence %llu holds batch %llu", (unsigned long long)i,
                           (unsigned long long)p->batch.header.sequence);
        if (!rc) rc = dsdn_prepare_hashes(&p, 1, ALL, &out.error);
        for (uint32_t k = 0; !rc && k <= p->bundle_cnt; k++) rc = dsdn_prepare_verify(p, &dsdn_catalogue, k, k + 1, keys, &out.error);
        if (rc || dsdn_engine_judge(e, p, NULL, &out.error)) break;
        need(dsdn_engine_apply(e, p, &error));
        for (uint32_t op = 0; op < p->op_cnt; op++) {
            uint8_t id[32];
            dsdn_prepared_event_id(p, op, id);
            for (int k = 0; k < 32; k++) out.event_id_sum[k] ^= id[k];
        }
    }
    dsdn_key_cache_free(keys);
    conclude(e, &out);
    return out;
}

static int next_record(struct dsdn_source *s, struct dsdn_buffer *buffer, struct dsdn_record *record, struct dsdn_error *why)
{
    if (s->first == BATCHES) return dsdn_fail(why, DSDN_E_AGAIN, "the end");
    buffer->len = 0;
    int rc = dsdn_buffer_add(buffer, batches[s->first], net.nodes[s->first].len, why);
    *record = (struct dsdn_record){.sequence = s->first++, .batch = buffer->bytes, .len = buffer->len, .file = "log"};
    return rc;
}

static struct outcome replayed(unsigned jobs)
{
    static const struct dsdn_source_ops ops = {.next = next_record};
    struct outcome out = {.error = DSDN_ERROR_INIT};
    struct dsdn_engine *e = fresh_engine();
    struct dsdn_replay_result result;
    int rc = dsdn_replay(e, &(struct dsdn_source){.ops = &ops}, &(struct dsdn_replay_options){.jobs = jobs, .skip = ~(uint32_t)ALL},
                         &result, &out.error);
    assert_int_equal(rc, out.error.code);
    memcpy(out.event_id_sum, result.event_id_sum, 32);
    conclude(e, &out);
    return out;
}

static void test_the_first_fault_does_not_depend_on_groups_or_threads(void **unused)
{
    static const uint64_t edges[] = {0, 127, 128, LARGE, LARGE, BATCHES - 1};
    const char *text = getenv("DSDN_SEEDS");
    unsigned bad_bundles = 0, bad_bodies = 0;
    (void)unused;
    for (uint64_t round = 0; round < (text ? strtoull(text, NULL, 10) : 24); round++) {
        seed = (round + 1) * 0x9e3779b97f4a7c15u | 1;
        for (int i = 0; i < BATCHES; i++) memcpy(batches[i], net.nodes[i].bytes, net.nodes[i].len);
        uint64_t first = round % 2 ? edges[round / 2 % 6] : 100 + below(100), second = first + 1 + below(20);
        if (round) damage(first, first == LARGE ? 6 : below(5));
        if (round && second < BATCHES) damage(second, below(3));
        use_back_ends(0);
        const struct outcome want = one_by_one();
        assert_int_equal(want.next, round ? first : BATCHES);
        bad_bundles += want.error.code == DSDN_E_SIGNATURE && want.error.bundle != UINT32_MAX;
        bad_bodies += want.error.code == DSDN_E_BODY_HASH;
        for (unsigned jobs = 1; jobs <= 5; jobs += 1 + (unsigned)below(4)) {
            use_back_ends(round + jobs);
            const struct outcome got = replayed(jobs);
            assert_string_equal(got.error.message, want.error.message);
            assert_true(got.error.code == want.error.code && got.error.bundle == want.error.bundle && got.error.event == want.error.event);
            assert_true(got.next == want.next && (!round || got.error.sequence == first));
            assert_memory_equal(got.root, want.root, 32);
            assert_memory_equal(got.event_id_sum, want.event_id_sum, 32);
        }
    }
    assert_true(bad_bundles && bad_bodies);
}

/* Threads share a batch in portions of 128 signatures.  With the publisher's first, the last bundle is alone in its portion. */
static void test_no_signature_is_lost_between_portions(void **unused)
{
    static const uint32_t edges[] = {0, 126, 127, LARGE_BUNDLES - 2, LARGE_BUNDLES - 1};
    (void)unused;
    use_back_ends(0);
    for (size_t k = 0; k < sizeof edges / sizeof *edges; k++) {
        for (int i = 0; i < BATCHES; i++) memcpy(batches[i], net.nodes[i].bytes, net.nodes[i].len);
        damage_bundle(batches[LARGE], net.nodes[LARGE].len, net.nodes[LARGE].header, edges[k]);
        const struct outcome got = replayed(2);
        assert_int_equal(got.error.code, DSDN_E_SIGNATURE);
        assert_true(got.next == LARGE && got.error.bundle == edges[k]);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_first_fault_does_not_depend_on_groups_or_threads),
        cmocka_unit_test(test_no_signature_is_lost_between_portions),
    };
    return cmocka_run_group_tests(tests, make_log, free_log);
}
