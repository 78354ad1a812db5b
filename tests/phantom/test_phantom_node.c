/* The parts of a node that need no network: packets, outcomes, the choice of a checkpoint, the vertex store and its caches,
 * the log with its checkpoints, and a new directory. */
#include "products/phantom/crypto/curve.h"
#include "products/phantom/node/cache.h"
#include "products/phantom/node/choice.h"
#include "products/phantom/node/home.h"
#include "products/phantom/node/init.h"
#include "products/phantom/node/log.h"
#include "products/phantom/node/node.h"
#include "products/phantom/node/offer.h"
#include "products/phantom/node/outcomes.h"
#include "products/phantom/node/packets.h"
#include "products/phantom/node/peers.h"
#include "products/phantom/node/vertices.h"
#include "products/phantom/wallet/address.h"
#include "tests/phantom/chain.h"
#include "tests/support/scratch.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

static void messages_share_packets_until_the_queue_is_full(void **state)
{
    static const uint8_t bytes[PHANTOM_MESSAGE_MAX];
    static const size_t lens[] = {10, 20, PHANTOM_MESSAGE_MAX, PHANTOM_MESSAGE_MAX, 30}, packet_of[] = {0, 0, 1, 2};
    struct dsdn_buffer queue = {0};
    uint8_t shard, received = 0;
    (void)state;
    for (uint8_t i = 0; i < 5; i++) phantom_packet_add(&queue, i, (struct dsdn_view){bytes, lens[i]});
    for (size_t number = 0; queue.len; number++) {
        struct dsdn_view packet = phantom_packet_next(&queue), rest = packet, message;
        assert_in_range(packet.len, 1, PHANTOM_PACKET_MAX);
        for (; phantom_packet_take(&rest, &shard, &message); received++)
            assert_true(received < 4 && shard == received && message.len == lens[received] && number == packet_of[received]);
        assert_int_equal(rest.len, 0);
        phantom_packet_sent(&queue, packet.len);
    }
    assert_int_equal(received, 4);
    dsdn_buffer_free(&queue);
}

static void malformed_packets_are_refused(void **state)
{
    static const uint32_t lens[] = {0, 5, UINT32_MAX};
    uint8_t bytes[PHANTOM_PACKET_HEAD_LEN + 4] = {0}, shard;
    struct dsdn_view message;
    (void)state;
    for (size_t i = 0; i < sizeof lens / sizeof *lens; i++) {
        dsdn_store32(bytes + 1, lens[i]);
        assert_false(phantom_packet_take(&(struct dsdn_view){bytes, sizeof bytes}, &shard, &message));
    }
    assert_false(phantom_packet_take(&(struct dsdn_view){bytes, PHANTOM_PACKET_HEAD_LEN - 1}, &shard, &message));
}

static void the_oldest_outcome_makes_room(void **state)
{
    struct phantom_outcomes *o = phantom_outcomes_new(16);
    (void)state;
    for (uint8_t newest = 0; newest < 100; newest++) {
        phantom_outcomes_add(o, (uint8_t[32]){newest})->sequence = newest;
        for (uint8_t i = 0; i <= newest; i++) {
            const struct phantom_outcome *found = phantom_outcomes_find(o, (uint8_t[32]){i});
            assert_true(newest - i < 16 ? found && found->sequence == i : !found);
        }
    }
    phantom_outcomes_free(o);
}

static void peer_addresses_are_checked(void **state)
{
    static const char *const good[] = {"node.example", "node.example:1", "192.0.2.7:45841", "[2001:db8::1]:9"};
    static const char *const bad[] = {"", ":9", "a:", "a:0", "a:65536", "a:9x", "a b", "a\033[2J", "http://a"};
    (void)state;
    for (size_t i = 0; i < sizeof good / sizeof *good; i++) assert_true(phantom_peers_address_valid(good[i]));
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++) assert_false(phantom_peers_address_valid(bad[i]));
}

static const uint8_t *key_of(uint64_t epoch, uint32_t number)
{
    static uint8_t key[PHANTOM_STORE_KEY_LEN];
    dsdn_store64_be(key, epoch);
    key[PHANTOM_STORE_AT_KIND] = PHANTOM_STORE_HEADER;
    dsdn_store32(key + PHANTOM_STORE_AT_KIND + 1, number);
    return key;
}

static bool is_cached(struct phantom_cache *c, uint32_t number)
{
    struct dsdn_view value;
    return phantom_cache_get(c, key_of(0, number), &value);
}

static void the_cache_counts_the_bytes_that_it_holds(void **state)
{
    uint8_t *bytes = calloc(1, PHANTOM_CACHE_BYTES_MAX);
    struct phantom_cache c;
    (void)state;
    assert_true(bytes && phantom_cache_init(&c, 8)); /* one set for even numbers and one for odd numbers */
    for (uint32_t i = 0; i < 20; i += 2) phantom_cache_put(&c, key_of(0, i), (struct dsdn_view){bytes, 10});
    assert_int_equal(c.bytes, 40);
    phantom_cache_drop(&c, key_of(0, 18));
    assert_int_equal(c.bytes, 30);

    /* Only values of the same set make room, the least recently used first. */
    phantom_cache_put(&c, key_of(0, 1), (struct dsdn_view){bytes, PHANTOM_CACHE_BYTES_MAX - 29});
    assert_false(is_cached(&c, 1));
    phantom_cache_put(&c, key_of(0, 20), (struct dsdn_view){bytes, PHANTOM_CACHE_BYTES_MAX - 10});
    assert_int_equal(c.bytes, PHANTOM_CACHE_BYTES_MAX);
    assert_true(is_cached(&c, 20) && is_cached(&c, 16) && !is_cached(&c, 14));
    phantom_cache_free(&c);
    free(bytes);
}

static void put(struct phantom_vertices *s, uint64_t epoch, uint32_t number, uint8_t value)
{
    assert_int_equal(phantom_vertices_put(s, key_of(epoch, number), (struct dsdn_view){&value, 1}, NULL), DSDN_OK);
}

static int get(struct phantom_vertices *s, uint64_t epoch, uint32_t number)
{
    struct dsdn_view value;
    return phantom_vertices_get(s, key_of(epoch, number), &value, NULL) ? -1 : value.bytes[0];
}

static uint64_t first_epoch(struct phantom_vertices *s)
{
    uint64_t epoch;
    assert_int_equal(phantom_vertices_first_epoch(s, &epoch, NULL), DSDN_OK);
    return epoch;
}

static void the_store_caches_prunes_and_keeps_what_was_synced(void **state)
{
    const struct path dir = scratch_make();
    struct phantom_vertices_stats stats = {0};
    const struct phantom_vertices_options options = {.write = true, .header_cache = 4, .stats = &stats};
    struct phantom_vertices *s;
    (void)state;
    assert_int_equal(phantom_vertices_open(dir.text, &options, &s, NULL), DSDN_OK);
    for (uint32_t i = 0; i < 3 * 1500; i++) put(s, i / 1500, i % 1500, 7);

    static const uint32_t reads[] = {0, 1, 2, 3, 0, 4, 0, 1}; /* 4 replaces 1, the least recently used */
    for (size_t i = 0; i < sizeof reads / sizeof *reads; i++) assert_int_equal(get(s, 0, reads[i]), 7);
    assert_int_equal(stats.headers.hits, 2);
    assert_int_equal(stats.headers.misses, 6);
    assert_int_equal(stats.headers.time.count, 8);
    put(s, 0, 1, 8);
    assert_int_equal(get(s, 0, 1), 8);

    assert_int_equal(phantom_vertices_end_epoch(s, 0, 10, NULL), DSDN_OK);
    assert_int_equal(phantom_vertices_end_epoch(s, 1, 20, NULL), DSDN_OK);
    assert_int_equal(phantom_vertices_prune(s, 9, NULL), DSDN_OK);
    assert_int_equal(first_epoch(s), 0);
    assert_int_equal(get(s, 0, 0), 7);
    for (int i = 0; i < 10; i++) assert_int_equal(phantom_vertices_prune(s, 19, NULL), DSDN_OK);
    for (uint32_t i = 0; i < 3 * 1500; i++) assert_int_equal(get(s, i / 1500, i % 1500), i < 1500 ? -1 : 7);

    assert_int_equal(phantom_vertices_sync(s, NULL), DSDN_OK);
    put(s, 3, 0, 9);
    phantom_vertices_close(s);
    assert_int_equal(phantom_vertices_open(dir.text, &(struct phantom_vertices_options){0}, &s, NULL), DSDN_OK);
    assert_int_equal(get(s, 2, 0), 7);
    assert_int_equal(get(s, 3, 0), -1);
    assert_int_equal(first_epoch(s), 1);
    phantom_vertices_close(s);
    scratch_remove(&dir);
}

static void the_store_outgrows_its_first_map(void **state)
{
    static const uint8_t bytes[100000] = {7};
    const struct path dir = scratch_make();
    struct phantom_vertices *s;
    (void)state;
    assert_int_equal(phantom_vertices_open(dir.text, &(struct phantom_vertices_options){.write = true, .room = 1 << 18}, &s, NULL), DSDN_OK);
    for (uint32_t i = 0; i < 12; i++) {
        assert_int_equal(phantom_vertices_put(s, key_of(0, i), (struct dsdn_view){bytes, sizeof bytes}, NULL), DSDN_OK);
        assert_int_equal(phantom_vertices_sync(s, NULL), DSDN_OK);
    }
    for (uint32_t i = 0; i < 12; i++) assert_int_equal(get(s, 0, i), 7);
    phantom_vertices_close(s);
    scratch_remove(&dir);
}

static void a_liar_cannot_keep_a_node_from_an_honest_checkpoint(void **state)
{
    enum { HONEST, LIAR, ROOM = 1 << 30, NEXT_SURVEY_MS = 3200 };
    static struct checkpoint_survey survey = {.cnt = 2};
    static struct phantom_avoided avoided;
    struct checkpoint_source *sources = survey.sources;
    struct checkpoint_task task = {0};
    (void)state;
    for (uint8_t i = 0; i < 2; i++) {
        sources[i].key[0] = i + 1;
        sources[i].outbound = sources[i].answered = true;
        sources[i].list.cnt = 1;
        sources[i].list.items[0] = (struct listed_checkpoint){.sequence = 1000u + i, .bytes = 50 << 20};
    }
    sources[LIAR].list.items[0].bytes = 101 << 20;
    assert_true(phantom_choice_make(&avoided, &survey, ROOM, 0, &task) && task.source == &sources[HONEST]);
    assert_false(phantom_choice_make(&avoided, &survey, 49 << 20, 0, &task));

    /* It undercuts the honest offer, and fails at once. */
    sources[LIAR].list.items[0].bytes = 1;
    assert_true(phantom_choice_make(&avoided, &survey, ROOM, 0, &task) && task.source == &sources[LIAR]);
    phantom_choice_avoid(&avoided, sources[LIAR].key, false, 1, 1);
    assert_true(phantom_choice_make(&avoided, &survey, ROOM, NEXT_SURVEY_MS, &task) && task.source == &sources[HONEST]);

    /* It dials the node with a new key, and counts only while no other peer does. */
    sources[LIAR].key[0] = 3;
    sources[LIAR].outbound = false;
    assert_true(phantom_choice_make(&avoided, &survey, ROOM, NEXT_SURVEY_MS, &task) && task.source == &sources[HONEST]);
    sources[HONEST].answered = false;
    assert_true(phantom_choice_make(&avoided, &survey, ROOM, NEXT_SURVEY_MS, &task) && task.source == &sources[LIAR]);
}

static void a_download_ends_whatever_size_was_offered(void **state)
{
    (void)state;
    assert_false(phantom_choice_is_too_slow(50000000, 200000, 2000));
    assert_true(phantom_choice_is_too_slow(0, 21000, 2000));
    assert_true(phantom_choice_is_too_slow(UINT64_C(1) << 40, 400000, 2000));

    /* 20 seconds behind 100 kB/s; five minutes and 4 ms for each batch. */
    assert_false(phantom_choice_is_too_slow(1000000, 30000, 0));
    assert_true(phantom_choice_is_too_slow(1000000, 30001, 0));
    assert_false(phantom_choice_is_too_slow(UINT64_C(1) << 40, 308000, 2000));
    assert_true(phantom_choice_is_too_slow(UINT64_C(1) << 40, 308001, 2000));
}

static void a_peer_with_a_wrong_checkpoint_is_left_alone_for_ten_minutes(void **state)
{
    static struct checkpoint_survey survey = {.cnt = 1};
    static struct phantom_avoided avoided;
    struct checkpoint_source *source = survey.sources;
    struct checkpoint_task task = {0};
    (void)state;
    source->key[0] = 1;
    source->answered = true;
    source->list.cnt = 3;
    source->list.items[0] = (struct listed_checkpoint){.sequence = 10, .bytes = 100};
    source->list.items[1] = (struct listed_checkpoint){.sequence = 20, .bytes = 200};
    source->list.items[2] = (struct listed_checkpoint){.sequence = 30, .bytes = 201};
    phantom_choice_avoid(&avoided, source->key, true, 0, 1000);
    phantom_choice_avoid(&avoided, (uint8_t[32]){2}, false, 0, 2000);
    assert_false(phantom_choice_make(&avoided, &survey, 1000, 600999, &task));
    assert_true(phantom_choice_make(&avoided, &survey, 1000, 601000, &task) && task.checkpoint.sequence == 20);
    assert_true(phantom_choice_make(&avoided, &survey, 199, 601000, &task) && task.checkpoint.sequence == 10);
}

static void a_histogram_counts_a_duration_from_its_bound_on(void **state)
{
    static const char *const lines[] = {"t_bucket{le=\"0.75\"} 0\n", "t_bucket{le=\"1\"} 1\n", "t_bucket{le=\"1.25\"} 2\n",
                                        "t_bucket{le=\"30\"} 2\n", "t_bucket{le=\"+Inf\"} 3\n", "t_count 3\nt_sum 33.000000001\n"};
    struct phantom_histogram h = {0};
    struct dsdn_text t;
    (void)state;
    phantom_histogram_add(&h, 1000000000);
    phantom_histogram_add(&h, 1000000001);
    phantom_histogram_add(&h, 31000000000);
    dsdn_text_init(&t, 4096, 0);
    phantom_histogram_write(&h, "t", "Time.", &t);
    for (size_t i = 0; i < sizeof lines / sizeof *lines; i++) assert_non_null(strstr(t.bytes, lines[i]));
    dsdn_text_free(&t);
}

/* The chain's engine is ahead of the log, as that of a seat is.  A checkpoint is due every two batches. */
static void grow_log(struct phantom_log *log, struct chain *c, uint64_t batches)
{
    static const uint8_t certificate[8] = {1};
    struct dsdn_engine *own = log->engine;
    log->engine = c->engine;
    while (log->next < batches) {
        char path[PATH_MAX];
        chain_anchor(c);
        CHAIN_MUST(phantom_log_draft_checkpoint(log, 2, &chain_error));
        CHAIN_MUST(phantom_log_append(log, (struct dsdn_view){c->prepared.batch.bytes, c->prepared.batch.len},
                                      (struct dsdn_view){certificate, sizeof certificate}, &chain_error));
        CHAIN_MUST(phantom_log_publish_checkpoint(log, &chain_error));
        assert_int_not_equal(access(phantom_log_checkpoint_path(log->dir, log->next, path), F_OK), 0);
        CHAIN_MUST(phantom_log_sync(log, &chain_error));
        CHAIN_MUST(phantom_log_publish_checkpoint(log, &chain_error));
    }
    log->engine = own;
}

/* A bit for the number of batches in each. */
static uint32_t checkpoints_in(const char *dir)
{
    char path[PATH_MAX];
    uint32_t found = 0;
    for (uint32_t batches = 1; batches < 32; batches++)
        found |= (uint32_t)(access(phantom_log_checkpoint_path(dir, batches, path), F_OK) == 0) << batches;
    return found;
}

static void reopen_log(struct phantom_log *log, const char *dir, const struct chain *c)
{
    phantom_log_close(log);
    *log = (struct phantom_log){0};
    CHAIN_MUST(phantom_log_open(log, dir, &c->genesis, &chain_error));
    CHAIN_MUST(phantom_log_restore(log, &phantom_catalogue, &chain_error));
}

static void a_log_keeps_its_four_newest_checkpoints_and_the_one_at_which_it_began(void **state)
{
    const struct path top = scratch_make();
    char whole[PATH_MAX], late[PATH_MAX], path[PATH_MAX];
    const struct phantom_row_profile profile = chain_profile();
    struct chain *c = chain_new(&profile, 1);
    struct phantom_log log = {0};
    struct dsdn_checkpoint_info info;
    struct dsdn_roots roots;
    (void)state;
    reopen_log(&log, phantom_home_path(top.text, "whole", whole), c);
    grow_log(&log, c, 10);
    assert_int_equal(checkpoints_in(whole), 1 << 4 | 1 << 6 | 1 << 8 | 1 << 10);
    reopen_log(&log, whole, c);
    assert_true(log.first == 0 && log.durable == 10 && log.checkpointed == 10);

    CHAIN_MUST(dsdn_engine_root(c->engine, 1, &roots, &chain_error));
    assert_int_not_equal(phantom_log_verify_checkpoint(phantom_log_checkpoint_path(whole, 8, path), roots.state, &info, &chain_error), 0);
    CHAIN_MUST(phantom_log_verify_checkpoint(phantom_log_checkpoint_path(whole, 10, path), roots.state, &info, &chain_error));
    CHAIN_MUST(phantom_home_mkdir(phantom_home_path(top.text, "late", late), &chain_error));
    assert_false(phantom_log_exists(late));
    CHAIN_MUST(phantom_log_create_from(late, &c->genesis, path, &info, &chain_error));
    assert_true(phantom_log_exists(late));
    reopen_log(&log, late, c);
    assert_true(log.first == 10 && log.next == 10 && dsdn_head(dsdn_engine_state(log.engine))->sequence == 10);
    grow_log(&log, c, 21);
    assert_int_equal(checkpoints_in(late), 1 << 10 | 1 << 14 | 1 << 16 | 1 << 18 | 1 << 20);
    reopen_log(&log, late, c);
    assert_true(log.first == 10 && log.next == 21 && log.checkpointed == 20);
    phantom_log_close(&log);
    chain_free(c);
    scratch_remove(&top);
}

static void a_new_network_has_the_given_constants_note_and_payee(void **state)
{
    static const char *const bad[] = {"seats", "seats=", "seats=4x", "seats=-1", "seats=65", "seats=4,", "nothing=1", "shard=1"};
    const struct path top = scratch_make();
    char first[PATH_MAX], second[PATH_MAX], path[PATH_MAX], text[PHANTOM_ADDRESS_CAP];
    struct phantom_init init = {.dir = first, .note = "a note", .address = text};
    struct phantom_address payee = {.shard = 1};
    struct phantom_row_profile profile;
    struct dsdn_genesis genesis;
    uint8_t network[32], seat[32], joined[32], other_seat[32], note[32];
    (void)state;
    CHAIN_MUST(dsdn_sign_self_test(&chain_error));
    phantom_home_path(top.text, "first", first);
    memcpy(payee.lock, chain_account(1).key, 32);
    phantom_address_format(&payee, text);
    assert_int_equal(phantom_init(&init, network, seat, &chain_error), DSDN_E_USAGE);
    payee.shard = PHANTOM_HUB;
    phantom_address_format(&payee, text);
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++) {
        init.constants = bad[i];
        assert_int_equal(phantom_init(&init, network, seat, &chain_error), DSDN_E_USAGE);
    }
    init.constants = "seats=5,maturity=7";
    CHAIN_MUST(phantom_init(&init, network, seat, &chain_error));
    assert_int_equal(phantom_init(&init, joined, other_seat, &chain_error), DSDN_E_EXISTS);

    init = (struct phantom_init){.dir = phantom_home_path(top.text, "second", second), .genesis = phantom_home_path(first, "genesis.json", path)};
    CHAIN_MUST(phantom_init(&init, joined, other_seat, &chain_error));
    assert_memory_equal(joined, network, 32);
    assert_memory_not_equal(other_seat, seat, 32);
    CHAIN_MUST(phantom_home_load_genesis(phantom_home_path(second, "genesis.json", path), &genesis, &profile, &chain_error));
    phantom_blake3("a note", 6, note);
    assert_true(profile.seats == 5 && profile.maturity == 7 && !dsdn_zero32(profile.seed));
    assert_memory_equal(profile.note, note, 32);
    assert_memory_equal(profile.founder_lock, payee.lock, 32);
    dsdn_genesis_free(&genesis);
    scratch_remove(&top);
}

static void pruning_is_finished_from_an_epoch_on(void **state)
{
    (void)state;
    const struct path dir = scratch_make();
    struct phantom_vertices *s;
    CHAIN_MUST(
        phantom_vertices_open(dir.text, &(struct phantom_vertices_options){.write = true}, &s, &chain_error));
    /* A log that is fetched again ends earlier epochs again. */
    for (uint64_t epoch = 2; epoch > 0; epoch--) {
        assert_int_equal(phantom_vertices_end_epoch(s, epoch, 10, NULL), DSDN_OK);
        assert_int_equal(phantom_vertices_prune(s, 10, NULL), DSDN_OK);
        assert_int_equal(first_epoch(s), 3);
    }
    for (uint64_t epoch = 0; epoch < 4; epoch++) put(s, epoch, 0, 7);
    for (uint32_t i = 1; i < 65536; i++) put(s, 1, __builtin_bswap32(i), 7); /* one transaction's worth */
    assert_int_equal(phantom_vertices_finish_pruning(s, 1, NULL), DSDN_OK);
    for (uint64_t epoch = 0; epoch < 4; epoch++) assert_int_equal(get(s, epoch, 0), epoch % 3 ? -1 : 7);
    phantom_vertices_close(s);
    scratch_remove(&dir);
}

static void checkpoints_are_offered_newest_first_and_not_for_the_hub(void **state)
{
    (void)state;
    static struct phantom_replica replica = {.shard = 63};
    static struct phantom_node node;
    static struct checkpoint_list list;
    const struct path top = scratch_make();
    const struct phantom_row_profile profile = chain_profile();
    const uint64_t shard = UINT64_C(63) << 56;
    struct chain *c = chain_new(&profile, 1);
    char path[PATH_MAX];
    uint8_t part[8];
    size_t len;
    node.replicas[PHANTOM_HUB] = node.replicas[63] = &replica;
    reopen_log(&replica.log, phantom_home_path(top.text, "log", path), c);
    grow_log(&replica.log, c, 6);
    assert_int_equal(unlink(phantom_log_checkpoint_path(replica.log.dir, 4, path)), 0);
    uint8_t *file = slurp(phantom_log_checkpoint_path(replica.log.dir, 6, path), &len);
    assert_true(phantom_offer_list(&node, &list) && list.cnt == 2);
    assert_true(list.items[0].sequence == shard + 6 && list.items[0].bytes == len &&
                list.items[1].sequence == shard + 2);
    assert_int_equal(phantom_offer_read(&node, shard + 6, false, len - 8, part, 8), len);
    assert_memory_equal(part, file + len - 8, 8);
    assert_int_equal(phantom_offer_read(&node, shard + 6, false, len - 7, part, 8), 0);
    assert_int_equal(phantom_offer_read(&node, shard + 6, true, 0, part, 8), 0);
    const uint64_t absent[] = {6, shard + 4, phantom_offer_name(1, 6), phantom_offer_name(64, 6)};
    for (size_t i = 0; i < 4; i++)
        assert_int_equal(phantom_offer_read(&node, absent[i], false, 0, part, 8), 0);
    free(file);
    phantom_log_close(&replica.log);
    chain_free(c);
    scratch_remove(&top);
}

static void a_genesis_with_a_changed_fixed_field_is_refused(void **state)
{
    (void)state;
    struct phantom_row_profile profile = chain_profile();
    struct chain *c = chain_new(&profile, PHANTOM_SEATS_MAX);
    struct dsdn_ev_genesis_declared events[7];
    for (size_t i = 0; i < 7; i++) events[i] = c->genesis.event;
    events[1].quorum_threshold_pct = 100;
    events[2].version_major = 1;
    events[3].chain_profile = 2;
    events[4].genesis_time = 1;
    events[5].feature_level = 1;
    events[6].coordinator = events[6].quorum_members.items + 32;
    for (size_t i = 0; i < 7; i++) {
        const struct path dir = scratch_make(), file = sub(&dir, "genesis.json");
        struct dsdn_genesis genesis;
        CHAIN_MUST(dsdn_genesis_encode(&genesis, &events[i], &chain_error));
        CHAIN_MUST(phantom_home_save_genesis(dir.text, &genesis, &chain_error));
        dsdn_genesis_free(&genesis);
        int rc = phantom_home_load_genesis(file.text, &genesis, &profile, &chain_error);
        if (!rc) dsdn_genesis_free(&genesis);
        scratch_remove(&dir);
        assert_int_equal(rc, i ? DSDN_E_MALFORMED : DSDN_OK);
    }
    chain_free(c);
}

static void the_newest_checkpoint_is_chosen_from_the_first_peer_that_has_it(void **state)
{
    static const struct phantom_avoided avoided;
    static struct checkpoint_survey survey = {.cnt = 2};
    struct checkpoint_source *sources = survey.sources;
    struct checkpoint_task task = {0};
    (void)state;
    for (int i = 0; i < 2; i++) {
        sources[i].answered = true;
        sources[i].list.cnt = 3;
        sources[i].list.items[0] = (struct listed_checkpoint){.sequence = 300, .bytes = 101};
        sources[i].list.items[1] = (struct listed_checkpoint){.sequence = 200, .bytes = 100};
        sources[i].list.items[2] = (struct listed_checkpoint){.sequence = 100, .bytes = 50};
    }
    assert_true(phantom_choice_make(&avoided, &survey, 1000, 0, &task));
    assert_true(task.source == sources && task.checkpoint.sequence == 200);
    assert_true(phantom_choice_make(&avoided, &survey, 99, 0, &task) && task.checkpoint.sequence == 100);
}

static void a_queue_takes_no_message_of_a_wrong_size_and_none_when_it_is_full(void **state)
{
    static const uint8_t bytes[PHANTOM_MESSAGE_MAX + 1];
    static const size_t steps[][2] = {
        {0, 0}, {sizeof bytes, 0}, {(1 << 19) - 5, 1 << 19}, {(1 << 19) - 5, 1 << 20}, {1, 1 << 20}};
    struct dsdn_buffer queue = {0};
    (void)state;
    for (size_t i = 0; i < sizeof steps / sizeof *steps; i++) {
        phantom_packet_add(&queue, 0, (struct dsdn_view){bytes, steps[i][0]});
        assert_int_equal(queue.len, steps[i][1]);
    }
    dsdn_buffer_free(&queue);
}

static void unusable_keys_payees_and_folders_are_refused(void **state)
{
    const struct path dir = scratch_make(), file = sub(&dir, "zero.key");
    struct phantom_address payee = {.kind = PHANTOM_LOCK_PREDICATE};
    struct phantom_row_profile profile = chain_profile();
    struct phantom_home_key key;
    struct phantom_vertices *store;
    struct dsdn_genesis genesis;
    char text[512];
    (void)state;
    snprintf(text, sizeof text, "%064d\n", 0);
    spew_private(file.text, text);
    assert_int_equal(phantom_home_key(dir.text, "zero.key", false, &key, NULL), DSDN_E_USAGE);
    assert_int_not_equal(phantom_home_mkdir(sub(&file, "below").text, NULL), DSDN_OK);
    assert_int_equal(
        phantom_vertices_open(file.text, &(struct phantom_vertices_options){.write = true}, &store, NULL),
        DSDN_E_IO);
    phantom_address_format(&payee, text);
    assert_int_equal(phantom_init(&(struct phantom_init){.dir = dir.text, .address = text}, key.secret,
                                  key.public_key, NULL),
                     DSDN_E_USAGE);

    profile.shard = profile.hub[0] = profile.hub_committee[0] = 1;
    assert_int_equal(phantom_genesis_make(&genesis, &profile, chain_seat(0).public_key, 0, NULL),
                     DSDN_E_USAGE);
    CHAIN_MUST(phantom_genesis_make(&genesis, &profile, chain_seat(0).public_key, 1, &chain_error));
    CHAIN_MUST(phantom_home_save_genesis(dir.text, &genesis, &chain_error));
    dsdn_genesis_free(&genesis);
    assert_int_equal(phantom_home_load_genesis(sub(&dir, "genesis.json").text, &genesis, &profile, NULL),
                     DSDN_E_USAGE);

    snprintf(text, sizeof text, "%0255da:65535", 0);
    assert_true(!phantom_peers_address_valid(text) && phantom_peers_address_valid("a:65535"));
    scratch_remove(&dir);
}

static void a_full_store_reports_a_lack_of_space(void **state)
{
    static const uint8_t bytes[1 << 20];
    const struct path dir = scratch_make();
    struct phantom_vertices *s;
    (void)state;
    assert_int_equal(phantom_vertices_open(dir.text,
                                           &(struct phantom_vertices_options){.write = true, .room = 1 << 18},
                                           &s, NULL),
                     DSDN_OK);
    assert_int_equal(phantom_vertices_sync(s, NULL), DSDN_OK);
    assert_int_equal(phantom_vertices_put(s, key_of(0, 0), (struct dsdn_view){bytes, sizeof bytes}, NULL),
                     DSDN_E_NO_SPACE);
    assert_int_equal(phantom_vertices_prune(s, 1, NULL), DSDN_E_IO);
    assert_int_equal(phantom_vertices_sync(s, NULL), DSDN_E_IO);
    phantom_vertices_close(s);
    scratch_remove(&dir);
}

static void a_draft_waits_for_the_log_and_only_four_checkpoints_are_offered(void **state)
{
    static struct phantom_replica replica = {.shard = 1};
    static struct phantom_node node = {.replicas[1] = &replica};
    static struct checkpoint_list list;
    const struct path top = scratch_make();
    const struct phantom_row_profile profile = chain_profile();
    struct chain *c = chain_new(&profile, 1);
    char path[PATH_MAX];
    (void)state;
    reopen_log(&replica.log, phantom_home_path(top.text, "log", path), c);
    replica.log.first = 2;
    grow_log(&replica.log, c, 10);
    assert_int_equal(truncate(phantom_log_checkpoint_path(replica.log.dir, 8, path), 0), 0);
    assert_true(phantom_offer_list(&node, &list) && list.cnt == 3 &&
                list.items[2].sequence == phantom_offer_name(1, 4));
    assert_int_equal(phantom_offer_read(&node, list.items[0].sequence, false, 0, NULL, 0),
                     list.items[0].bytes);
    struct phantom_log ahead = replica.log;
    ahead.engine = c->engine;
    for (int i = 0; i < 2; i++) {
        chain_wait(c, 2);
        CHAIN_MUST(phantom_log_draft_checkpoint(&ahead, 2, &chain_error));
        assert_int_equal(ahead.checkpointed, 12);
    }
    phantom_log_close(&replica.log);
    chain_free(c);
    scratch_remove(&top);
}

static void what_an_interrupted_download_left_is_removed(void **state)
{
    (void)state;
    const struct path top = scratch_make(), late = sub(&top, "late");
    const struct phantom_row_profile profile = chain_profile();
    struct chain *c = chain_new(&profile, 1);
    struct phantom_log log = {0};
    struct dsdn_checkpoint_info info;
    struct dsdn_store_info ends;
    char path[PATH_MAX];
    reopen_log(&log, sub(&top, "whole").text, c);
    grow_log(&log, c, 2);
    assert_false(mkdir(late.text, 0700) || mkdir(sub(&late, "checkpoints").text, 0700));
    spew_private(phantom_log_checkpoint_path(late.text, 9, path), "");
    spew_private(sub(&late, "download").text, "");
    CHAIN_MUST(phantom_log_verify_checkpoint(phantom_log_checkpoint_path(log.dir, 2, path), log.draft.root,
                                             &info, &chain_error));
    assert_true(log.draft.verified && log.draft.bytes == info.bytes &&
                dsdn_equal32(log.draft.sha256, info.file_hash));
    CHAIN_MUST(phantom_log_create_from(late.text, &c->genesis, path, &info, &chain_error));
    reopen_log(&log, late.text, c);
    dsdn_store_info(log.store, &ends);
    assert_true(log.checkpointed == 2 && ends.next_event == 2);
    assert_true(checkpoints_in(late.text) == 1 << 2 && !phantom_home_has(late.text, "download"));
    phantom_log_close(&log);
    log = (struct phantom_log){0};
    c->genesis.hash[0] ^= 1;
    assert_int_equal(phantom_log_open(&log, late.text, &c->genesis, NULL), DSDN_E_WRONG_GENESIS);
    phantom_log_close(&log);
    chain_free(c);
    scratch_remove(&top);
}

static void payloads_have_their_own_cache_and_the_newest_keys_are_listed(void **state)
{
    (void)state;
    const struct path dir = scratch_make();
    struct phantom_vertices_stats stats = {0};
    struct phantom_vertices *s;
    struct dsdn_buffer keys = {0};
    uint8_t key[PHANTOM_STORE_KEY_LEN] = {[PHANTOM_STORE_AT_KIND] = PHANTOM_STORE_PAYLOAD};
    struct dsdn_view value;
    CHAIN_MUST(phantom_vertices_open(
        dir.text, &(struct phantom_vertices_options){.write = true, .payload_cache = 1, .stats = &stats}, &s,
        &chain_error));
    for (uint8_t i = 0; i < 4; i++) {
        key[sizeof key - 1] = i;
        CHAIN_MUST(phantom_vertices_put(s, key, (struct dsdn_view){&i, 1}, &chain_error));
    }
    for (uint8_t i = 0; i < 8; i++) {
        key[sizeof key - 1] = i % 4;
        assert_true(!phantom_vertices_get(s, key, &value, NULL) && value.bytes[0] == i % 4);
    }
    assert_true(stats.payloads.hits == 4 && stats.payloads.misses == 4 && !stats.headers.time.count);
    CHAIN_MUST(phantom_vertices_list(s, PHANTOM_STORE_PAYLOAD, 1, &keys, &chain_error));
    assert_memory_equal(keys.bytes, key, sizeof key);
    dsdn_buffer_free(&keys);
    phantom_vertices_close(s);
    scratch_remove(&dir);
}

static void host_names_keep_their_port_and_lines_lose_their_ending(void **state)
{
    (void)state;
    const struct path dir = scratch_make();
    char text[PHANTOM_HOST_CAP];
    uint16_t port;
    assert_true(phantom_peers_split_address("Az-0_9.x:010", text, &port) && port == 10);
    assert_string_equal(text, "Az-0_9.x");
    spew_private(sub(&dir, "address").text, "a:1\r\n");
    assert_true(phantom_home_read_line(dir.text, "address", text, sizeof text));
    assert_string_equal(text, "a:1");
    assert_int_equal(
        phantom_home_key(dir.text, "absent.key", false, &(struct phantom_home_key){.secret = {0}}, NULL),
        DSDN_E_NOT_FOUND);

    scratch_remove(&dir);
}

static void the_founder_cannot_have_a_silent_address(void **state)
{
    (void)state;
    const struct path dir = scratch_make();
    struct phantom_address payee = {.silent = true};
    char address[PHANTOM_ADDRESS_CAP];
    uint8_t secret[32] = {1};
    assert_true(phantom_point_even(payee.scan_key, secret) && phantom_point_even(payee.spend_key, secret));
    phantom_address_format(&payee, address);
    assert_int_equal(
        phantom_init(&(struct phantom_init){.dir = dir.text, .address = address}, secret, secret, NULL),
        DSDN_E_USAGE);
    scratch_remove(&dir);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(messages_share_packets_until_the_queue_is_full),
        cmocka_unit_test(malformed_packets_are_refused),
        cmocka_unit_test(the_oldest_outcome_makes_room),
        cmocka_unit_test(peer_addresses_are_checked),
        cmocka_unit_test(a_liar_cannot_keep_a_node_from_an_honest_checkpoint),
        cmocka_unit_test(a_download_ends_whatever_size_was_offered),
        cmocka_unit_test(a_peer_with_a_wrong_checkpoint_is_left_alone_for_ten_minutes),
        cmocka_unit_test(a_histogram_counts_a_duration_from_its_bound_on),
        cmocka_unit_test(a_log_keeps_its_four_newest_checkpoints_and_the_one_at_which_it_began),
        cmocka_unit_test(a_new_network_has_the_given_constants_note_and_payee),
        cmocka_unit_test(the_cache_counts_the_bytes_that_it_holds),
        cmocka_unit_test(the_store_outgrows_its_first_map),
        cmocka_unit_test(the_store_caches_prunes_and_keeps_what_was_synced),
        cmocka_unit_test(pruning_is_finished_from_an_epoch_on),
        cmocka_unit_test(checkpoints_are_offered_newest_first_and_not_for_the_hub),
        cmocka_unit_test(a_genesis_with_a_changed_fixed_field_is_refused),
        cmocka_unit_test(the_newest_checkpoint_is_chosen_from_the_first_peer_that_has_it),
        cmocka_unit_test(a_queue_takes_no_message_of_a_wrong_size_and_none_when_it_is_full),
        cmocka_unit_test(unusable_keys_payees_and_folders_are_refused),
        cmocka_unit_test(a_full_store_reports_a_lack_of_space),
        cmocka_unit_test(a_draft_waits_for_the_log_and_only_four_checkpoints_are_offered),
        cmocka_unit_test(what_an_interrupted_download_left_is_removed),
        cmocka_unit_test(payloads_have_their_own_cache_and_the_newest_keys_are_listed),
        cmocka_unit_test(the_founder_cannot_have_a_silent_address),
        cmocka_unit_test(host_names_keep_their_port_and_lines_lose_their_ending),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
