/* link: --wrap=clock_ticks --wrap=clock_time --wrap=dsdn_primary_open --wrap=dsdn_celestia_chain
   --wrap=workers_done */
/* A host's history: filling it from each source, keeping it in days, and repairing it.  The proofs and files
 * are real, and the links and the Celestia node are simulated. */
#include "tests/support/heights_net.h"

#include "tests/support/engine_util.h"
#include "tests/support/host_says.h"

#include "adapters/celestia/verify/chain.h"
#include "adapters/celestia/verify/keep.h"
#include "adapters/celestia/primary.h"
#include "adapters/days/keep/copy.h"
#include "adapters/days/store.h"
#include "adapters/p2p/heights_private.h"
#include "net/workers.h"
#include "roles/dsdn.h"
#include "services/host/follower.h"
#include "services/host/p2p/day_keeper.h"
#include "services/host/p2p/history.h"
#include "adapters/days/proof_files.h"
#include "services/host/p2p/proof_gaps.h"

#include <fcntl.h>
#include <zstd.h>

/* A day has 240 heights, and a host joins at the checkpoint. */
enum { START = 2, LARGE = 300, CHECKPOINT = 1100, TOP = 1400, STEP_MS = 360000, DAY_MS = 86400000 };

static struct proof_chain *history;
static struct follower follower;
static struct path work;
static uint64_t node_first; /* what Celestia still has */
static uint32_t node_opens;
static bool writes_days, copy_is_slow;

static struct {
    struct p2p p2p;
    struct chain_peer *peer;
    struct day_keeper *keeper;
} host;

/* As a real one, it verifies the headers from the trusted one down to the wanted one, as far as it has them.
 */
struct gap_node {
    struct chain_node node;
    struct dsdn_chain *chain;
};

static int gap_node_next(struct dsdn_da *da, uint32_t wait_ms, struct dsdn_da_height *height,
                         enum dsdn_da_answer *answer, struct dsdn_error *why)
{
    struct gap_node *n = (struct gap_node *)da;
    const uint64_t trusted = dsdn_chain_anchor(n->chain).height;
    for (uint64_t at = trusted; trusted >= n->node.first && at >= n->node.wanted && at + 1 >= n->node.first;
         at--)
        assert_int_equal(dsdn_chain_learn(n->chain, at, proof_chain_at(history, at)->hash, NULL), 0);
    return chain_node_next(da, wait_ms, height, answer, why);
}

static void gap_node_close(struct dsdn_da *da)
{
    dsdn_chain_close(((struct gap_node *)da)->chain);
    free(da);
}

INSTEAD(struct dsdn_chain *, dsdn_celestia_chain, (struct dsdn_da * da))
{
    return da->ops->next == gap_node_next ? ((struct gap_node *)da)->chain : NULL;
}

INSTEAD(int, dsdn_primary_open,
        (const struct dsdn_primary_options *o, struct dsdn_da **da, struct dsdn_error *why))
{
    static const struct dsdn_da_ops ops = {
        .next = gap_node_next, .seek = chain_node_seek, .wanted = chain_node_wanted, .close = gap_node_close};
    struct dsdn_chain_options trust = {.pin_height = o->trusted.height};
    struct gap_node *n = malloc(sizeof *n);
    assert_memory_equal(o->trusted.hash, proof_chain_at(history, o->trusted.height)->hash, 32);
    assert_false(o->pin.height || o->state_dir || o->subscribe || !o->proofs);
    n->node = (struct chain_node){.base.ops = &ops, .chain = history, .wanted = o->from, .first = node_first};
    memcpy(trust.pin_hash, o->trusted.hash, 32);
    *da = &n->node.base;
    node_opens++;
    return dsdn_chain_open(&trust, &n->chain, why);
}

INSTEAD(void, workers_done, (struct workers * w))
{
    if (!copy_is_slow) __real_workers_done(w);
}

/* ---- the host ---- */

static void start_host(const char *copy)
{
    const struct days_writer_options folder = {"data/days", &follower.genesis, 0, &dsdn_io_system};
    struct p2p *p = &host.p2p;
    *p = (struct p2p){.options = {.dir = "data", .history_days = P2P_HISTORY_ALL},
                      .lines = noted_lines(),
                      .follower = &follower};
    (void)mkdir("data", 0700);
    assert_int_equal(proof_files_open(&(struct proof_files_options){.dir = "data/proofs"}, &p->proofs, NULL),
                     0);
    host.peer = add_peer(p->proofs);
    p->swarm = host.peer->host->swarm;
    p->heights = host.peer->heights;
    chain_peer_read_node(host.peer, history, CHECKPOINT);
    chain_peer_turn(host.peer);
    host.keeper = day_keeper_new(p, &folder, writes_days);
    p->heights->options.lines = p->lines;
    heights_add_own_days(p->heights, follower.genesis.hash, folder.dir);
    heights_add_copy(p->heights, follower.genesis.hash, copy, "data");
}

static void stop_all(void)
{
    day_keeper_free(host.keeper);
    proof_gaps_close(&host.p2p);
    end(NULL);
    proof_store_close(host.p2p.proofs);
}

static void restart_alone(const char *copy)
{
    stop_all();
    net = peer_net_new(1);
    forget_lines();
    start_host(copy);
}

static void turn(void)
{
    struct dsdn_primary_options node = {.pin.height = 5, .state_dir = "state", .subscribe = true};
    memcpy(node.ns, history->ns, sizeof node.ns);
    run(50);
    ticks_ms += 50;
    proof_gaps_turn(&host.p2p, &node, START);
    while (day_keeper_take(host.keeper)) {
        day_keeper_work(host.keeper);
        (void)day_keeper_done(host.keeper);
    }
}

/* Copies are read by real threads. */
static void turn_until(const char *line, int cnt)
{
    for (int i = 0; i < 100000 && count_in(said, line) < cnt; i++) {
        turn();
        (void)usleep(200);
    }
    if (count_in(said, line) != cnt) fail_msg("not %d times \"%s\" in %s", cnt, line, said);
}

static struct days_index listed(void)
{
    struct days_index index = {0};
    assert_int_equal(days_index_load(&dsdn_io_system, "data/days/" DAYS_INDEX, &index, NULL), 0);
    return index;
}

static const char *file_of(uint64_t height)
{
    static char path[DAY_PATH_CAP];
    struct days_index index = listed();
    (void)snprintf(path, sizeof path, "data/days/%s" DAYS_SUFFIX, days_index_find(&index, height)->date);
    days_index_free(&index);
    return path;
}

/* Every day is listed and verified, and the store's own files no longer have the old heights. */
static void becomes_whole(void)
{
    size_t kept;
    turn_until("is complete", 1);
    for (int i = 0; i < 21; i++) turn();
    const struct history_status status = history_status(&host.p2p);
    if (!status.whole) fail_msg("it has %llu heights: %s", (unsigned long long)status.held, said);
    assert_true(status.held == TOP - START + 1 && status.total == status.held);
    struct days_index index = listed();
    const struct kept_day *days = day_store_list(proof_files_days(host.p2p.proofs), &kept);
    assert_true(kept == index.cnt && days_index_last(&index) >= CHECKPOINT);
    for (size_t i = 0; i < kept; i++)
        assert_true(days_index_lists(&index, &days[i].day) &&
                    days[i].day.first == (i ? days[i - 1].day.last + 1 : START));
    assert_int_equal(scratch_count("data/proofs"), kept + 1); /* the newest file */
    days_index_free(&index);
    forget_lines();
}

static void serves_all_alone(void)
{
    restart_alone(NULL);
    assert_true(history_status(&host.p2p).whole);
    struct chain_peer *reader = reader_of(history, START, CHECKPOINT);
    dial(reader, host.peer);
    read_to(reader, TOP, 10000);
}

static void fill_from_node(void)
{
    node_first = START;
    becomes_whole();
    node_first = CHECKPOINT;
}

/* As a failing disk does, without changing the file's time. */
static void flip_byte(const char *path, size_t percent)
{
    struct stat status;
    size_t len;
    assert_int_equal(stat(path, &status), 0);
    uint8_t *bytes = slurp(path, &len);
    bytes[len * percent / 100] ^= 1;
    spew(path, bytes, len);
    free(bytes);
    assert_int_equal(utimensat(AT_FDCWD, path, (struct timespec[]){status.st_atim, status.st_mtim}, 0), 0);
}

enum flaw { HONEST, FALSE_BLOB, FALSE_STEP, NO_STEPS, FAR_STEPS, FLAWS };

/* The height whose step is in the proof of this one, as in the recordings of the first releases; 0: none. */
static uint64_t step_in(uint64_t height, enum flaw flaw)
{
    if (height == START) return START;
    if (flaw == FAR_STEPS) return height == START + 1 ? CHECKPOINT + 50 : 0;
    return height % 50 == 0 && flaw != NO_STEPS ? height + 40 : 0;
}

static void record(uint64_t last, enum flaw flaw)
{
    const struct dsdn_archive_options options = {.genesis = {follower.genesis.bytes, follower.genesis.len}};
    struct dsdn_archive_writer *w;
    struct dsdn_buffer proof = {0}, step = {0};
    (void)unlink("recording");
    assert_int_equal(dsdn_archive_create(&dsdn_io_system, "recording", &options, &w, NULL), 0);
    for (uint64_t height = START; height <= last; height++) {
        const bool has_step = step_in(height, flaw) != 0;
        const struct dsdn_view bytes =
            proof_chain_at(history, has_step ? step_in(height, flaw) : START)->step;
        step.len = 0;
        if (has_step) assert_int_equal(dsdn_buffer_add(&step, bytes.bytes, bytes.len, NULL), 0);
        if (height == LARGE && flaw == FALSE_STEP) step.bytes[step.len - 9] ^= 1;
        assert_false(dsdn_proof_set_steps(proof_chain_at(history, height)->proof,
                                          (struct dsdn_view){step.bytes, step.len}, has_step, &proof, NULL));
        if (height == LARGE && flaw == FALSE_BLOB) proof.bytes[proof.len - 600] ^= 1;
        assert_false(dsdn_archive_append_blob(w, DSDN_ARCHIVE_PROOF, height, proof.bytes, proof.len, NULL));
    }
    assert_int_equal(dsdn_archive_finish(w, NULL, NULL), 0);
    dsdn_archive_writer_close(w);
    dsdn_buffer_free(&proof);
    dsdn_buffer_free(&step);
}

/* ---- filling ---- */

static void it_waits_for_a_peer_that_has_the_pruned_heights(void **unused)
{
    (void)unused;
    turn_until("cannot serve Celestia heights up to 1099", 1);
    assert_has(said, "--history-from");
    assert_lacks(said, "daily files");
    assert_int_equal(node_opens, 4);
    const struct history_status status = history_status(&host.p2p);
    assert_true(!status.whole && status.held == TOP - CHECKPOINT + 1);
    dial(host.peer, maker_of(history, START, TOP));
    becomes_whole();
    assert_false(status_of(host.peer).from_peers);
    serves_all_alone();
}

static void a_recording_and_the_node_each_give_a_part(void **unused)
{
    (void)unused;
    record(600, HONEST);
    restart_alone("recording");
    turn_until("cannot serve", 1); /* by now the recording is asked rarely */
    node_first = 590;
    becomes_whole();
    serves_all_alone();
}

static void a_failing_copy_is_asked_again_where_the_node_ends(void **unused)
{
    (void)unused;
    spew_private("recording", "not written yet");
    restart_alone("recording");
    for (node_opens = 0; node_opens < 10; (void)usleep(20)) turn(); /* its pause is now minutes long */
    while (host.p2p.heights->past) turn();
    record(600, HONEST);
    node_first = 590;
    node_opens = 0;
    becomes_whole();
    assert_int_equal(node_opens, 2); /* once for each range */
}

static void a_false_copy_is_never_served(void **unused)
{
    (void)unused;
    for (enum flaw flaw = FALSE_BLOB; flaw < FLAWS; flaw++) {
        record(CHECKPOINT, flaw);
        restart_alone("recording");
        turn_until("cannot serve", 1);
        assert_int_equal(count_in(said, "from --history-from is refused"), 1);
        assert_int_equal(status_of(host.peer).spans[0].first, CHECKPOINT);
        assert_int_equal(scratch_count("data/proofs"), 1);
    }
    dial(host.peer, maker_of(history, START, TOP));
    becomes_whole();
}

static void a_lost_folder_is_restored_from_its_mirror(void **unused)
{
    (void)unused;
    fill_from_node();
    assert_int_equal(rename("data/days", "mirror"), 0);
    restart_alone("mirror");
    assert_false(history_status(&host.p2p).whole);
    becomes_whole();
}

static void a_wrong_copy_is_refused_at_the_start(void **unused)
{
    const uint8_t *genesis = follower.genesis.hash, foreign[32] = {1};
    (void)unused;
    fill_from_node();
    record(START, HONEST);
    assert_int_equal(history_copy_check("recording", genesis, NULL), 0);
    assert_int_equal(history_copy_check("data/days", genesis, NULL), 0);
    assert_int_equal(history_copy_check("recording", foreign, NULL), DSDN_E_USAGE);
    assert_int_equal(history_copy_check("data/days", foreign, NULL), DSDN_E_USAGE);
    assert_int_equal(history_copy_check("data", genesis, NULL), DSDN_E_USAGE);
    assert_int_equal(history_copy_check("data/days/" DAYS_INDEX, genesis, NULL), DSDN_E_USAGE);
}

static void with_no_days_the_folder_becomes_unnecessary(void **unused)
{
    (void)unused;
    fill_from_node();
    writes_days = false;
    restart_alone(NULL);
    turn_until("is no longer needed", 1);
    assert_has(said, "keep it");
    restart_alone(NULL); /* as an earlier release leaves it, with both copies */
    for (int i = 0; i < 50; i++) turn();
    assert_lacks(said, "data/days");
    assert_int_equal(rename("data/days", "elsewhere"), 0);
    serves_all_alone();
}

/* ---- a follower without a Celestia node, whose peer has only the heights from the checkpoint on ---- */

static struct chain_peer *follower_with(const char *copy)
{
    struct chain_peer *p = reader_of(history, START, START);
    heights_add_copy(p->heights, follower.genesis.hash, copy, "data");
    dial(p, host.peer);
    return p;
}

static void follow_until(const struct chain_peer *p, uint64_t height)
{
    for (int i = 0; i < 100000 && dsdn_da_wanted(p->da) <= height && p->answer != DSDN_DA_PRUNED; i++) {
        run(50);
        (void)usleep(200);
    }
}

static void a_copy_gives_what_no_peer_has(void **unused)
{
    const enum flaw kinds[] = {HONEST, FAR_STEPS};
    (void)unused;
    for (size_t i = 0; i < 2; i++, restart_alone(NULL)) {
        record(CHECKPOINT + 100, kinds[i]);
        const struct chain_peer *p = follower_with("recording");
        copy_is_slow = true;
        run(20000);
        assert_int_not_equal(p->answer, DSDN_DA_PRUNED); /* or it would skip to a checkpoint */
        copy_is_slow = false;
        follow_until(p, TOP);
        if (dsdn_da_wanted(p->da) <= TOP) fail_msg("%s", p->why.message);
    }
}

static void the_follower_is_told_why_its_copy_does_not_help(void **unused)
{
    const enum flaw kinds[] = {HONEST, FALSE_BLOB};
    (void)unused;
    for (size_t i = 0; i < 2; i++, restart_alone(NULL)) {
        record(600, kinds[i]);
        const struct chain_peer *p = follower_with("recording");
        follow_until(p, TOP);
        expect_failure(p, DSDN_E_INCOMPLETE, DSDN_DA_PRUNED, "; --history-from: ");
        assert_int_equal(dsdn_da_wanted(p->da), kinds[i] == HONEST ? 591 : LARGE); /* 590 has the last step */
    }
}

/* ---- repairing ---- */

static void a_day_is_repaired_however_its_damage_shows(void **unused)
{
    struct dsdn_buffer proof = {0};
    (void)unused;
    fill_from_node();
    dial(host.peer, maker_of(history, START, TOP));
    assert_false(unlink(file_of(START)) || truncate(file_of(700), 1000));
    becomes_whole();

    flip_byte(file_of(LARGE), 50);
    unix_ms += 7 * (uint64_t)DAY_MS;
    turn_until("is damaged", 1);
    assert_false(history_status(&host.p2p).whole);
    becomes_whole();

    flip_byte(file_of(LARGE), 60);
    assert_int_equal(utimensat(AT_FDCWD, file_of(LARGE), (struct timespec[]){{1, 0}, {1, 0}}, 0), 0);
    turn_until("is damaged", 1);
    becomes_whole();

    flip_byte(file_of(LARGE), 70);
    for (uint64_t height = START; host.p2p.proofs->ops->read(host.p2p.proofs, height, 0, UINT32_MAX, &proof);)
        height++;
    dsdn_buffer_free(&proof);
    assert_false(history_status(&host.p2p).whole);
    becomes_whole();

    assert_false(truncate(file_of(700), 1000) || unlink(file_of(500)) || unlink("data/days/" DAYS_INDEX));
    becomes_whole();
    serves_all_alone();
}

/* Every tenth height has a step, but at the peer other ones.  In the second case the next day is the newest.
 */
static void a_repaired_day_still_ends_with_a_step(void **unused)
{
    (void)unused;
    fill_from_node();
    const struct day_store *days = proof_files_days(host.p2p.proofs);
    dial(host.peer, maker_of(history, day_store_find(days, LARGE)->day.last % 10 + 3, TOP));
    for (uint64_t height = LARGE; height < CHECKPOINT; height += 700) {
        const uint64_t last = day_store_find(days, height)->day.last;
        const uint64_t next_last = day_store_find(days, last + 1)->day.last;
        assert_int_equal(unlink(file_of(height)), 0);
        turn_until("wrote", 2);
        assert_int_equal(count_in(said, "is damaged"), 1);
        becomes_whole();
        assert_int_equal(day_store_find(days, height)->day.last, last + 10);
        assert_int_equal(day_store_find(days, last + 11)->day.last, next_last);
        assert_int_equal(!day_store_find(days, next_last + 1), height != LARGE);
    }
    serves_all_alone();
}

static void what_is_intact_in_a_damaged_day_is_used(void **unused)
{
    (void)unused;
    fill_from_node();
    node_first = day_store_find(proof_files_days(host.p2p.proofs), 700)->day.first + 100;
    flip_byte(file_of(700), 90);
    unix_ms += 7 * (uint64_t)DAY_MS;
    becomes_whole();
}

static void a_damaged_file_of_the_store_is_fetched_again(void **unused)
{
    (void)unused;
    record(CHECKPOINT, HONEST);
    spew_private("data/days", "no folder can be made here");
    restart_alone("recording");
    turn_until("is complete", 1);
    flip_byte("data/proofs/000000000090-000000001099", 50);
    assert_int_equal(unlink("data/days"), 0);
    restart_alone("recording");
    becomes_whole();
}

/* ---- serving a busy day ---- */

/* So many heights from BUSY on are in one day. */
enum { ASKED = 50, BUSY = 550, BUSY_FIRST = 480, BUSY_LAST = 740 };

static struct dsdn_buffer response;
static uint8_t unpacked[RESPONSE_MAX];

static void keep_response(void *self, struct swarm_peer *peer, const struct swarm_response *r)
{
    (void)self, (void)peer;
    assert_int_equal(r->status, SWARM_OK);
    assert_int_equal(dsdn_buffer_add(&response, r->body.bytes, r->body.len, NULL), 0);
}

static struct swarm_peer *link_of_a_stranger(void)
{
    static struct swarm_protocol asker = {.response = keep_response};
    struct peer_host *stranger = peer_net_add(net, "12.0.0.1", NULL);
    asker.kinds = heights_protocol.kinds;
    assert_int_equal(swarm_add(stranger->swarm, &asker, NULL, NULL), DSDN_OK);
    return peer_net_link(stranger, host.peer->host);
}

static void ask(struct swarm_peer *link, uint8_t kind, uint64_t from, uint32_t count)
{
    uint8_t body[REQUEST_LEN] = {0};
    dsdn_store64(body, from);
    dsdn_store32(body + 12, count);
    assert_true(swarm_request(link, kind, (struct dsdn_view){body, sizeof body}, 60000, 0));
    for (response.len = 0; !response.len;) run(1);
}

/* Unpacks as release 0.4.0 does. */
static size_t ask_packed(struct swarm_peer *link, uint64_t from, uint32_t count)
{
    ask(link, KIND_PACKED, from, count);
    const size_t len = ZSTD_decompress(unpacked, sizeof unpacked, response.bytes, response.len);
    assert_false(ZSTD_isError(len));
    return len;
}

static size_t ask_both_ways(struct swarm_peer *link, uint64_t from, uint32_t count)
{
    static uint8_t plain[RESPONSE_MAX];
    ask(link, KIND_PROOFS, from, count);
    const size_t plain_len = response.len;
    memcpy(plain, response.bytes, plain_len);
    const size_t len = ask_packed(link, from, count);
    if (plain_len < RESPONSE_FULL) assert_int_equal(len, plain_len);
    assert_memory_equal(unpacked, plain, plain_len < RESPONSE_FULL ? len : RESPONSE_FULL / 2);
    return len;
}

/* How many frames of the response are in the file. */
static uint32_t frames_from(const char *path)
{
    size_t file_len, len;
    uint32_t cnt = 0;
    uint8_t *file = slurp(path, &file_len);
    for (size_t at = 0; at < response.len; at += len) {
        len = ZSTD_findFrameCompressedSize(response.bytes + at, response.len - at);
        assert_false(ZSTD_isError(len));
        cnt += memmem(file, file_len, response.bytes + at, len) != NULL;
    }
    free(file);
    return cnt;
}

static void a_busy_day_is_sent_as_it_is_stored(void **unused)
{
    static uint8_t whole[RESPONSE_MAX];
    (void)unused;
    fill_from_node();
    struct swarm_peer *link = link_of_a_stranger();
    (void)ask_both_ways(link, BUSY, ASKED);
    assert_int_equal(frames_from(file_of(BUSY)), ASKED - ASKED / 10); /* every tenth has a step */
    assert_in_range(ask_both_ways(link, BUSY, PROOFS_MAX), RESPONSE_FULL, RESPONSE_MAX);
    (void)ask_both_ways(link, START, ASKED);
    assert_int_equal(ZSTD_findFrameCompressedSize(response.bytes, response.len), response.len);

    /* The response ends before a damaged proof, for which the reader would ban its sender. */
    const struct day day = day_store_find(proof_files_days(host.p2p.proofs), BUSY)->day;
    const size_t whole_len = ask_both_ways(link, day.first, ASKED);
    flip_byte(file_of(BUSY), 10);
    memcpy(whole, unpacked, whole_len);
    const size_t len = ask_packed(link, day.first, ASKED);
    assert_true(len < whole_len);
    assert_memory_equal(unpacked, whole, len);
    assert_false(history_status(&host.p2p).whole);
    dsdn_buffer_free(&response);
}

/* ---- the rig ---- */

/* As signatures, these blobs cannot be compressed. */
static void grow_busily(uint64_t last)
{
    static uint8_t blob[8000];
    while (history->chain->head < last) {
        for (size_t at = 0; at < sizeof blob; at += 32)
            dsdn_tagged("blob", blob + (at ? at : sizeof blob) - 32, 32, blob + at);
        proof_chain_submit(history, (struct dsdn_view){blob, sizeof blob});
        proof_chain_produce(history);
    }
}

static void make_history(bool is_busy)
{
    struct dsdn_devnet_config config = proof_chain_config();
    struct log model;
    config.step_ms = STEP_MS;
    config.validator_cnt = 1;
    history = proof_chain_new(NULL, &config, TOP + 100);
    proof_chain_grow(history, LARGE, LARGE, 40000);
    proof_chain_grow(history, BUSY_FIRST, 100, 600);
    if (is_busy) grow_busily(BUSY_LAST);
    proof_chain_grow(history, TOP, 100, 600);
    log_open(&model, &(struct log_options){.catalogue = &dsdn_catalogue});
    struct dsdn_ev_genesis_declared g = model.genesis.event;
    g.da_chain_id = (struct dsdn_view){(const uint8_t *)config.chain_id, strlen(config.chain_id)};
    g.da_namespace = history->ns;
    g.da_start = START;
    g.da_start_hash = proof_chain_at(history, START)->hash;
    log_must(&model, dsdn_genesis_encode(&follower.genesis, &g, &model.error));
    log_close(&model);
}

static int set_up(void **unused)
{
    (void)unused;
    if (!history) make_history(false);
    work = scratch_make();
    assert_int_equal(chdir(work.text), 0);
    net = peer_net_new(1);
    node_first = CHECKPOINT;
    node_opens = 0;
    writes_days = true;
    forget_lines();
    start_host(NULL);
    return 0;
}

/* Only for the last test, because it replaces the history. */
static int set_up_busy(void **unused)
{
    proof_chain_free(history);
    dsdn_genesis_free(&follower.genesis);
    make_history(true);
    return set_up(unused);
}

static int tear_down(void **unused)
{
    (void)unused;
    stop_all();
    scratch_remove(&work);
    return chdir("/");
}

#define WITH_HOST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        WITH_HOST(it_waits_for_a_peer_that_has_the_pruned_heights),
        WITH_HOST(a_recording_and_the_node_each_give_a_part),
        WITH_HOST(a_failing_copy_is_asked_again_where_the_node_ends),
        WITH_HOST(a_false_copy_is_never_served),
        WITH_HOST(a_lost_folder_is_restored_from_its_mirror),
        WITH_HOST(a_wrong_copy_is_refused_at_the_start),
        WITH_HOST(with_no_days_the_folder_becomes_unnecessary),
        WITH_HOST(a_copy_gives_what_no_peer_has),
        WITH_HOST(the_follower_is_told_why_its_copy_does_not_help),
        WITH_HOST(a_day_is_repaired_however_its_damage_shows),
        WITH_HOST(a_repaired_day_still_ends_with_a_step),
        WITH_HOST(what_is_intact_in_a_damaged_day_is_used),
        WITH_HOST(a_damaged_file_of_the_store_is_fetched_again),
        cmocka_unit_test_setup_teardown(a_busy_day_is_sent_as_it_is_stored, set_up_busy, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
