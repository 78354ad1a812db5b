/* celestia_rig.h: a log on a chain with real headers and proofs, and a scripted reader.  Batch s is at height
 * START + 1 + s.  Three validators declare the root after batch 4 in batches 6, 7 and 8.  The test's `link:`
 * comment wraps each function that has an INSTEAD here. */
#ifndef DSDN_TESTS_AUDIT_CELESTIA_RIG_H
#define DSDN_TESTS_AUDIT_CELESTIA_RIG_H

#include "tests/support/proof_chain.h"

#include "tests/audit/commands/rig.h"

#include "adapters/avail.h"
#include "products/audit/derive/celestia.h"
#include "net/clock.h"
#include "tests/support/fail_call.h"

enum { START = 2, HEAD = 16, INVALID_AT = 69, TOP = 70 };

static struct proof_chain *chain;
static char roots[BATCHES][65], validators[3 * 65], trusted_state[80], trusted_header[80];

/* ---- the node ---- */

static struct script {
    uint64_t head, lacking, false_proof, forged, stop_at, heavy_from; /* heights */
    bool prior, avail;
    int head_code;
    struct dsdn_follow_event event; /* is added to the follower's */
    unsigned event_cnt;
    const int *sleeps; /* for each pause, the next head, a negated error code, or 0 for an interruption */
    uint64_t slept_ms, reads;
} node;

struct dsdn_reader {
    struct dsdn_reader_options options;
    uint64_t wanted;
};
static struct dsdn_reader_options opened;
static struct dsdn_primary_options avail_opened;

INSTEAD(int, celestia_end, (const struct celestia *c, uint64_t *to, ERROR))
{
    struct place place;
    *to = options_place("to", c->options->to, PLACE_HEIGHT, &place, NULL) || !place.kind ? node.head
                                                                                         : place.number;
    return node.head_code ? dsdn_fail(why, node.head_code, "no head") : DSDN_OK;
}

INSTEAD(int, celestia_header, (const struct celestia *c, uint64_t height, uint8_t hash[32], ERROR))
{
    (void)c, (void)why;
    memcpy(hash, proof_chain_at(chain, height)->hash, 32);
    return DSDN_OK;
}

INSTEAD(int, celestia_height_after,
        (const struct celestia *c, uint64_t time_ms, uint64_t low, uint64_t *high, ERROR))
{
    (void)c, (void)why;
    while (low < *high && proof_chain_at(chain, low)->time_ms <= time_ms) low++;
    *high = low;
    return DSDN_OK;
}

INSTEAD(void, celestia_sizes,
        (const struct celestia *c, const uint64_t *heights, size_t cnt, uint64_t *sizes))
{
    (void)c;
    for (size_t i = 0; i < cnt; i++) sizes[i] = node.heavy_from && heights[i] >= node.heavy_from ? 299 : 99;
    sizes[1] = 1000000; /* a single large blob must not count */
}

INSTEAD(int, dsdn_reader_new, (const struct dsdn_reader_options *options, struct dsdn_reader **out, ERROR))
{
    (void)why;
    if (options->pin_height)
        assert_memory_equal(options->pin_hash, proof_chain_at(chain, options->pin_height)->hash, 32);
    *out = malloc(sizeof **out);
    assert_non_null(*out);
    **out = (struct dsdn_reader){opened = *options, options->from};
    return DSDN_OK;
}

INSTEAD(void, dsdn_reader_free, (struct dsdn_reader * r))
{
    free(r);
}

INSTEAD(int, dsdn_reader_next,
        (struct dsdn_reader * r, uint32_t timeout_ms, struct dsdn_da_height *out, enum dsdn_da_answer *answer,
         ERROR))
{
    (void)timeout_ms;
    assert_in_range(r->wanted, r->options.from, r->options.to);
    *answer = r->wanted == node.lacking ? DSDN_DA_PRUNED : DSDN_DA_PRESENT;
    if (r->wanted == node.lacking) return dsdn_fail(why, DSDN_E_INCOMPLETE, "pruned");
    if (r->wanted == node.false_proof) return dsdn_fail(why, DSDN_E_PROOF, "false proof");
    if (r->wanted == node.stop_at) stopped = 1;
    *out = *proof_chain_at(chain, r->wanted++);
    if (!r->options.proofs) out->proof.len = 0;
    if (out->height == node.forged) out->hash[0] ^= 1;
    node.reads++;
    return DSDN_OK;
}

INSTEAD(uint64_t, dsdn_reader_progress, (const struct dsdn_reader *r))
{
    return r->wanted;
}

INSTEAD(uint64_t, dsdn_reader_wanted, (const struct dsdn_reader *r))
{
    return r->wanted;
}

INSTEAD(int, dsdn_reader_seek, (struct dsdn_reader * r, uint64_t height, ERROR))
{
    (void)why;
    r->wanted = height;
    return DSDN_OK;
}

INSTEAD(const uint8_t *, dsdn_reader_parent, (const struct dsdn_reader *r))
{
    return proof_chain_at(chain, r->wanted - 2)->hash;
}

INSTEAD(struct dsdn_reader_anchor, dsdn_reader_anchor, (const struct dsdn_reader *r))
{
    struct dsdn_reader_anchor anchor = {.source = node.prior ? DSDN_ANCHOR_PRIOR : DSDN_ANCHOR_PINNED,
                                        .height = r->options.pin_height};
    if (!anchor.height) anchor = (struct dsdn_reader_anchor){.source = DSDN_ANCHOR_NODE, .height = node.head};
    memcpy(anchor.hash, proof_chain_at(chain, anchor.height)->hash, 32);
    return anchor;
}

/* Only four heights carry their commits. */
INSTEAD(int, dsdn_celestia_proof_make,
        (const uint8_t ns[DSDN_NAMESPACE_LEN], struct dsdn_view steps, uint32_t step_cnt,
         const struct dsdn_celestia_block *block, const struct dsdn_namespace_row *rows, uint32_t row_cnt,
         struct dsdn_buffer *out, ERROR))
{
    struct dsdn_buffer step = {0};
    int64_t height = block->header.height;
    if (height == START || height == 8 || height == HEAD || height == TOP) {
        assert_int_equal(dsdn_light_block_encode(block, &step, why), DSDN_OK);
        steps = (struct dsdn_view){step.bytes, step.len};
        step_cnt = 1;
    }
    int rc = __real_dsdn_celestia_proof_make(ns, steps, step_cnt, block, rows, row_cnt, out, why);
    dsdn_buffer_free(&step);
    return rc;
}

INSTEAD(bool, dsdn_follow_event, (struct dsdn_follow * f, struct dsdn_follow_event *event))
{
    if (!node.event_cnt) return __real_dsdn_follow_event(f, event);
    node.event_cnt--;
    *event = node.event;
    event->sequence += node.event_cnt; /* so that they are not all one deed */
    return true;
}

/* Lets the same chain pass for Avail. */
INSTEAD(int, dsdn_genesis_load,
        (struct dsdn_genesis * loaded, const struct dsdn_io *io, const char *path, ERROR))
{
    int rc = __real_dsdn_genesis_load(loaded, io, path, why);
    if (node.avail) loaded->event.da_chain_id = (struct dsdn_view){(const uint8_t *)"avail-1", 7};
    return rc;
}

INSTEAD(int, dsdn_avail_open, (const struct dsdn_primary_options *options, struct dsdn_da **out, ERROR))
{
    static const struct dsdn_da_ops ops = {.next = chain_node_next,
                                           .seek = chain_node_seek,
                                           .wanted = chain_node_wanted,
                                           .head = chain_node_head,
                                           .close = chain_node_close};
    struct chain_node *n = malloc(sizeof *n);
    (void)why;
    assert_non_null(n);
    assert_string_equal(options->chain_id, "avail-1");
    avail_opened = *options;
    *n = (struct chain_node){
        .base = {.ops = &ops}, .chain = chain, .wanted = TOP, .first = node.lacking + 1, .last = node.head};
    *out = &n->base;
    return DSDN_OK;
}

INSTEAD(void, clock_sleep, (uint32_t ms))
{
    int next = *node.sleeps++;
    node.slept_ms += ms;
    node.head_code = next < 0 ? -next : DSDN_OK;
    if (next > 0) node.head = (uint64_t)next;
    stopped = !next;
}

static uint64_t now_ms;

INSTEAD(uint64_t, clock_ticks, (void))
{
    return now_ms += 100;
}

/* The chain has fixed dates, and an audit warns of old blocks. */
INSTEAD(uint64_t, clock_time, (void))
{
    return PEER_NET_EPOCH_MS;
}

/* ---- the chain ---- */

static void begin_batch(struct log *l)
{
    l->next.origin = proof_chain_origin(chain, chain->chain->head);
    l->next.time_ms = l->next.origin.time_ms;
    l->next.cursor = (struct dsdn_cursor){l->next.origin.height, DSDN_CURSOR_END};
}

static struct dsdn_buffer batches[BATCHES], rival;

static void post_batch(struct log *l, unsigned s, const struct dsdn_sign_key *members)
{
    struct dsdn_roots state;
    if (s == BATCHES - 1) {
        begin_batch(l);
        add_transaction(l, 2, 1);
        log_prepare(l);
        log_must(l, dsdn_buffer_add(&rival, l->batch, l->batch_len, NULL));
        log_begin(l);
    }
    begin_batch(l);
    add_transaction(l, 1, s + 1);
    if (s >= 6 && s <= 9) { /* the first validator also declares a second root */
        unsigned declared = s == 9 ? 8 : 4;
        assert_true(dsdn_hex_decode(roots[declared], 32, state.state));
        log_bundle(l, DSDN_BUNDLE_POOL, &members[s % 3], s, 0);
        log_event(l, dsdn_EVENT_checkpoint_declared, 1,
                  &(struct dsdn_ev_checkpoint_declared){declared, state.state});
        log_end(l);
    }
    log_apply(l);
    log_must(l, dsdn_engine_root(l->engine, 1, &state, NULL));
    dsdn_hex_encode(state.state, 32, roots[s]);
    log_must(l, dsdn_buffer_add(&batches[s], l->batch, l->batch_len, NULL));
    if (s == 4)
        log_must(l, dsdn_checkpoint_write(l->engine, (struct dsdn_view){l->genesis.bytes, l->genesis.len}, 1,
                                          &dsdn_io_system, "after4", NULL, NULL));
    proof_chain_submit(chain, (struct dsdn_view){l->batch, l->batch_len});
    proof_chain_produce(chain);
}

static struct dsdn_genesis genesis;

static const char *hash_at(uint64_t height)
{
    return hex(proof_chain_at(chain, height)->hash);
}

static int set_up(void **state)
{
    struct dsdn_devnet_config config = proof_chain_config();
    struct log model, l;
    if (rig_open(state)) return -1;
    chain = proof_chain_new(NULL, &config, TOP);
    proof_chain_grow(chain, START, 0, 0);
    log_open(&model, &(struct log_options){.catalogue = &dsdn_catalogue,
                                           .members = 3,
                                           .parameters = {{"attest_every", 4}, {"fork_window", 1}}});
    struct dsdn_ev_genesis_declared g = model.genesis.event;
    g.da_chain_id = (struct dsdn_view){(const uint8_t *)config.chain_id, strlen(config.chain_id)};
    g.da_namespace = chain->ns;
    g.da_start = START;
    g.da_start_hash = proof_chain_at(chain, START)->hash;
    uint8_t entries[3][32 + 9 + 1] = {{0}}; /* key, stake and an empty name */
    for (size_t i = 0; i < 3; i++) memcpy(entries[i], model.members[i].public_key, 32);
    g.validators.items = entries[0];
    g.validators.count = 3;
    g.validators.len = sizeof entries;
    log_must(&model, dsdn_genesis_encode(&genesis, &g, &model.error));
    write_genesis(&genesis, "genesis");
    write_genesis(&model.genesis, "without-layer");
    log_open(&l, &(struct log_options){.catalogue = &dsdn_catalogue, .genesis = &genesis});
    for (unsigned s = 0; s < BATCHES; s++) post_batch(&l, s, model.members);
    proof_chain_grow(chain, INVALID_AT - 1, 0, 0);
    begin_batch(&l);
    l.next.origin.hash[0] ^= 1;
    log_prepare(&l);
    proof_chain_submit(chain, (struct dsdn_view){l.batch, l.batch_len});
    proof_chain_grow(chain, TOP, 0, 0);
    snprintf(validators, sizeof validators, "%.64s,%.64s,%.64s", hex(model.members[0].public_key),
             hex(model.members[1].public_key), hex(model.members[2].public_key));
    snprintf(trusted_state, sizeof trusted_state, "%s:after4", roots[4]);
    snprintf(trusted_header, sizeof trusted_header, "%d:%.64s", HEAD, hash_at(HEAD));
    log_close(&l);
    log_close(&model);
    return 0;
}

static int tear_down(void **state)
{
    for (unsigned s = 0; s < BATCHES; s++) dsdn_buffer_free(&batches[s]);
    dsdn_buffer_free(&rival);
    dsdn_genesis_free(&genesis);
    proof_chain_free(chain);
    return rig_close(state);
}

static int heal_node(void **state)
{
    (void)state;
    node = (struct script){.head = HEAD};
    return 0;
}

#endif
