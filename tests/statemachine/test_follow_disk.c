/* link: --wrap=dsdn_index_sync */
/* What a follower writes, and when: the settled point, syncs of its own accord, seals, checkpoints; and which
 * of it it believes when it is opened again. */
#include "tests/support/follow_one.h"
#include "tests/support/follow_watch.h"
#include "tests/support/io_fault.h"

#include "statemachine/checkpoint.h"
#include "statemachine/settled.h"

/* The index does not write through a struct dsdn_io.  Its syncs count until a settled point is written, which
 * takes what it has for known. */
static unsigned index_syncs;
int __real_dsdn_index_sync(struct dsdn_index *index, struct dsdn_error *why);
int __wrap_dsdn_index_sync(struct dsdn_index *index, struct dsdn_error *why);
int __wrap_dsdn_index_sync(struct dsdn_index *index, struct dsdn_error *why)
{
    if (access(sub(&fol.dir, "follow").text, F_OK)) index_syncs++;
    return __real_dsdn_index_sync(index, why);
}

static struct dsdn_store_info log_now(void)
{
    struct dsdn_store_info info;
    dsdn_store_info(dsdn_follow_store(fol.f), &info);
    return info;
}

static struct path checkpoint(uint64_t next)
{
    char name[64];
    snprintf(name, sizeof name, "checkpoints/%012llu.checkpoint", (unsigned long long)next - 1);
    return sub(&fol.dir, name);
}

static uint64_t size_of(struct path file)
{
    struct stat info;
    return stat(file.text, &info) ? 0 : (uint64_t)info.st_size;
}

static void does_not_open(int code, const char *part)
{
    error.code = 0;
    assert_int_equal(dsdn_follow_open(&fol.options, &fol.f, NULL, &error), code);
    says(&error, code, part);
    assert_null(fol.f);
}

/* 20 batches, 14 of them settled, checkpoints behind 8, 12, 16 and 20; all on disk. */
static int twenty(void)
{
    begin(NULL);
    int tip = chain_of(GENESIS, 101, 120);
    fol_read(&fol, 120);
    fol_is_at(&fol, tip);
    return tip;
}

/* ---- the settled point ---- */

enum { RECORD = 124 };

static void record_write(const uint8_t *good, size_t at, uint8_t flip, size_t len)
{
    uint8_t bytes[RECORD + 1] = {0};
    memcpy(bytes, good, RECORD);
    bytes[at] ^= flip;
    if (at < RECORD - 4) dsdn_store32(bytes + RECORD - 4, dsdn_crc32c(0, bytes, RECORD - 4));
    spew(sub(&fol.dir, "follow").text, bytes, len);
}

static void test_record(void **state)
{
    (void)state;
    uint8_t want[RECORD] = "DSDNFOL1";
    struct dsdn_fork_root before, after;
    size_t len;
    twenty();
    const struct path file = sub(&fol.dir, "follow");
    const uint64_t numbers[][2] = {{40, START}, {48, 14}, {88, 114}, {96, 113}, {104, LAG}, {112, WINDOW}};
    for (int i = 0; i < 6; i++) dsdn_store64(want + numbers[i][0], numbers[i][1]);
    memcpy(want + 8, net.genesis.hash, 32);
    memcpy(want + 56, net.nodes[fol.chain[13]].hash, 32);
    dsdn_store32(want + 120, dsdn_crc32c(0, want, 120));
    uint8_t *bytes = slurp(file.text, &len);
    assert_int_equal(len, RECORD);
    assert_memory_equal(bytes, want, RECORD);
    free(bytes);

    /* It is written when it has moved, and only then. */
    dsdn_sequencer_root(dsdn_follow_sequencer(fol.f), &before);
    for (int restart = 0; restart < 2; restart++) {
        if (restart) fol_restart(&fol);
        assert_int_equal(unlink(file.text), 0);
        need(dsdn_follow_sync(fol.f, &error));
        assert_int_equal(size_of(file), 0);
        record_write(want, 0, 0, RECORD);
    }
    dsdn_sequencer_root(dsdn_follow_sequencer(fol.f), &after);
    assert_memory_equal(&after, &before, sizeof after);
    assert_true(status_now().start == START && status_now().durable == 14);
    fol_stop(&fol);

    const size_t damage[][3] = {{7, 1, RECORD}, {123, 1, RECORD}, {0, 0, RECORD - 1}, {0, 0, RECORD + 1}};
    for (int i = 0; i < 4; i++) {
        record_write(want, damage[i][0], (uint8_t)damage[i][1], damage[i][2]);
        fol_start(&fol);
        assert_true(fol.report.record_lost && fol.next == 0);
        dsdn_sequencer_root(dsdn_follow_sequencer(fol.f), &after);
        assert_true(after.eff == START && after.origin_height == START);
        assert_true(after.limits.origin_lag_max == LAG && after.limits.fork_window == WINDOW);
        fol_stop(&fol);
    }
    record_write(want, 39, 1, RECORD);
    does_not_open(DSDN_E_WRONG_GENESIS, "the record of the last final batch belongs to a different network");
    record_write(want, 87, 1, RECORD);
    does_not_open(DSDN_E_CHAIN, "does not match the recorded final state after 14 batches");
    record_write(want, 48, 14 ^ 21, RECORD);
    does_not_open(DSDN_E_CHAIN, "21 batches are final, but the log holds 20");
    end();
}

/* A sync fails, or is the end, at each of its calls.  The settled point is never ahead of the log, and a sync
 * that returns has made both durable. */
static void test_sync_fails(void **state)
{
    (void)state;
    net_open(&net, true, NULL);
    int tip = chain_of(GENESIS, 101, 110);
    for (uint64_t turn = 0, more = 1, seed = 1; more; turn++) {
        struct fault *fault = fault_new();
        fol_open(&fol, &net);
        fol.options.io = &fault->io;
        fol.options.segment_bytes = 1 << 20;
        fol.options.checkpoint_every = 100;
        fol_restart(&fol);
        fol_read(&fol, 110);
        assert_int_equal(status_now().durable, 0);
        fault->kind = turn % 3 ? FAULT_ERRNO : FAULT_CRASH;
        fault->error = ENOSPC;
        fault->fail_at = fault->calls + 1 + turn / 3;
        index_syncs = 0;
        int rc = dsdn_follow_sync(fol.f, &error);
        if (rc && turn % 3 == 1) rc = dsdn_follow_sync(fol.f, &error);
        more = fault->hit;
        assert_true(rc || index_syncs);
        fol_stop(&fol);
        fault_restart(fault);
        fault_power_loss(fault, turn % 3 ? LOSE_ALL : LOSE_NOTHING, &seed);
        fault_free(fault);
        fol.options.io = NULL;
        fol_start(&fol);
        if (!rc) assert_true(fol.settled == 4 && log_now().durable_next == 10);
        fol_read(&fol, 110);
        fol_is_at(&fol, tip);
        fol_close(&fol);
    }
    net_close(&net);
}

/* Segments are sealed up to the settled point that is on disk, and no further. */
static void test_seals(void **state)
{
    (void)state;
    begin(NULL);
    fol.options.segment_bytes = 600; /* one batch */
    fol_restart(&fol);
    chain_of(GENESIS, 101, 112);
    for (uint64_t h = 101; h <= 112; h++) {
        fol_read(&fol, h);
        need(dsdn_follow_sync(fol.f, &error));
        assert_int_equal(log_now().sealed_next, fol.settled);
    }
    end();
}

/* ---- of its own accord ---- */

/* The next batch of a network without a primary, which forgets it at once.  Returns its length. */
static size_t one_more(void (*fill)(struct net *n))
{
    int node = net_make(&net, &(struct net_batch){.parent = GENESIS, .fill = fill});
    struct net_node *m = &net.nodes[node];
    need(dsdn_follow_blob(fol.f, &(struct dsdn_place){0}, m->bytes, m->len, NULL, &error));
    net_state(&net, node);
    net.engine_at = GENESIS;
    net.node_cnt = 0;
    free(m->bytes);
    return m->len;
}

/* More than a MiB of events, and one row. */
static void fill_large(struct net *n)
{
    need(dsdn_batch_builder_begin(n->builder, DSDN_BUNDLE_POOL, n->user[0].public_key, ++n->nonce[0], 0,
                                  &error));
    for (int i = 0; i < 16000; i++) net_object(n, 0, 1);
    need(dsdn_batch_builder_end(n->builder, n->genesis.hash, &n->user[0], &error));
}

/* A sync every 256 batches or 16 MiB, a checkpoint every 1,000 batches. */
static void test_usual_pace(void **state)
{
    (void)state;
    struct dsdn_follow_event e;
    net_open(&net, false, NULL);
    fol_open(&fol, &net);
    fol.options.segment_bytes = fol.options.checkpoint_every = 0;
    fol_restart(&fol);
    for (uint64_t next = 1; next <= 1000; next++) {
        one_more(NULL);
        assert_int_equal(status_now().durable, next / 256 * 256);
        assert_int_equal(size_of(checkpoint(next)) > 0, next == 1000);
        assert_true(dsdn_follow_event(fol.f, &e) && e.kind == DSDN_FOLLOW_APPLIED);
        assert_false(dsdn_follow_event(fol.f, &e)); /* nothing is settled without a primary */
    }
    need(dsdn_follow_sync(fol.f, &error));
    assert_int_equal(log_now().sealed_next, 0);
    for (size_t bytes = 0; bytes < 16 << 20; bytes += one_more(fill_large))
        assert_int_equal(status_now().durable, 1000);
    one_more(NULL);
    assert_int_equal(status_now().durable, status_now().next - 1);
    end();
}

/* ---- checkpoints ---- */

/* Above `small` one is written when the log has grown by the size of the one before, restart or not. */
static void test_when_large_ones_are_written(void **state)
{
    (void)state;
    twenty();
    uint64_t size = size_of(checkpoint(12)), grown = 0, written = 0;
    fol.options.checkpoint_every = 1;
    for (uint64_t less = 0; less < 2; less++) {
        unlink(checkpoint(15).text);
        fol.options.checkpoint_small = size - less;
        fol_restart(&fol);
        fol_read(&fol, 115);
        assert_int_equal(size_of(checkpoint(15)) > 0, !less);
    }
    unlink(checkpoint(16).text);
    unlink(checkpoint(20).text);
    chain_of(net.node_cnt - 1, 121, 160);
    for (uint64_t i = 0; i < fol.report.replayed; i++) grown += net.nodes[fol.report.checkpoint + i].len;
    assert_true(grown > 0);
    for (uint64_t next = 15; next <= 60; next++) {
        fol_read(&fol, START + next);
        grown += net.nodes[next - 1].len;
        assert_int_equal(size_of(checkpoint(next)) > 0, grown >= size);
        if (grown < size) continue;
        size = size_of(checkpoint(next));
        grown = 0;
        written++;
    }
    assert_true(written >= 2);
    end();
}

/* The first large one waits for its estimated size, and restarts do not put it off. */
static void test_first_large_one_waits(void **state)
{
    (void)state;
    begin(NULL);
    fol.options.checkpoint_every = fol.options.checkpoint_small = 1;
    uint64_t next = 0, grown = 0, least = 0;
    chain_of(GENESIS, 101, 140);
    while (!next || grown < least) {
        assert_true(next < 40);
        fol_restart(&fol);
        fol_read(&fol, START + ++next);
        need(dsdn_follow_sync(fol.f, &error));
        grown += net.nodes[next - 1].len;
        least = dsdn_checkpoint_least_bytes(dsdn_follow_engine(fol.f));
        if (size_of(checkpoint(next)) > 0) break;
    }
    assert_true(next > 1);
    assert_in_range(least, size_of(checkpoint(next)) / 20, size_of(checkpoint(next)));
    end();
}

/* One that cannot be written is an alarm, and the log goes on. */
static void test_checkpoint_fails(void **state)
{
    (void)state;
    begin(NULL);
    const struct path folder = sub(&fol.dir, "checkpoints");
    fol.watch = watch_event;
    rmdir(folder.text);
    spew(folder.text, NULL, 0);
    int tip = chain_of(GENESIS, 101, 105);
    fol_read(&fol, 105);
    fol_is_at(&fol, tip);
    assert_true(fol.seen[DSDN_FOLLOW_ALARM] == 1 && fol.alarm.code == DSDN_E_IO && fol.alarm.sequence == 3);
    fol_stop(&fol);
    does_not_open(DSDN_E_IO, "cannot read");
    end();
}

static void comes_from(uint64_t next, uint32_t bad)
{
    fol_stop(&fol);
    fol_start(&fol);
    assert_int_equal(fol.report.checkpoint, next);
    assert_int_equal(fol.report.checkpoints_bad, bad);
    assert_int_equal(fol.report.replayed, 14 - next);
}

static void test_which_is_believed(void **state)
{
    (void)state;
    struct dsdn_checkpoint_info info;
    struct dsdn_checkpoint_row row;
    size_t len;
    int tip = twenty();
    need(dsdn_checkpoint_info(&dsdn_io_system, checkpoint(12).text, &info, &error));
    need(dsdn_index_checkpoint_at_or_below(dsdn_store_index(dsdn_follow_store(fol.f)), 11, &row, &error));
    assert_true(row.sequence == 11 && row.bytes == info.bytes && row.verified);
    assert_memory_equal(row.root, info.roots.state, 32);
    assert_memory_equal(row.sha256, info.file_hash, 32);
    assert_string_equal(row.name, "000000000011.checkpoint");
    comes_from(12, 0);

    /* Only what this installation computed, unless nobody keeps an index. */
    for (int how = 0; how < 3; how++) {
        struct dsdn_index *index = dsdn_store_index(dsdn_follow_store(fol.f));
        row.verified = how == 2;
        need(how == 1 ? dsdn_index_remove_checkpoint(index, 11, &error)
                      : dsdn_index_put_checkpoint(index, &row, &error));
        need(dsdn_index_sync(index, &error));
        fol.options.no_index = true;
        comes_from(12, 0);
        assert_null(dsdn_store_index(dsdn_follow_store(fol.f)));
        fol.options.no_index = false;
        comes_from(how == 2 ? 12 : 8, 0);
    }

    /* Another one under its name, and its name with more behind it. */
    uint8_t *bytes = slurp(checkpoint(8).text, &len);
    spew(checkpoint(12).text, bytes, len);
    spew(sub(&fol.dir, "checkpoints/000000000011.checkpoint.old").text, bytes, len);
    free(bytes);
    comes_from(8, 1);

    /* Good checksums around a row that its root does not cover. */
    struct dsdn_engine *e = net_state(&net, 11);
    const struct dsdn_view genesis = {net.genesis.bytes, net.genesis.len};
    need(dsdn_checkpoint_write(e, genesis, 1, &dsdn_io_system, checkpoint(12).text, NULL, &error));
    comes_from(12, 0);
    ((struct dsdn_row_object *)(uintptr_t)dsdn_object_at(dsdn_engine_state(e), 1))->size++;
    need(dsdn_checkpoint_write(e, genesis, 1, &dsdn_io_system, checkpoint(12).text, NULL, &error));
    net.engine_at = NODES_MAX;
    fol.options.jobs = 17; /* more than a restore can use */
    comes_from(8, 1);

    fol.options.no_index = true; /* all goes on without one */
    comes_from(8, 1);
    net_post(&net, net_make(&net, &(struct net_batch){.parent = tip, .origin = 119, .lie_hash = true}),
             false);
    tip = chain_of(tip, 121, 130);
    fol_read(&fol, 130);
    fol_is_at(&fol, tip);
    end();
}

/* ---- the log ---- */

/* Puts the last batch into the log anew, with one byte of it changed. */
static void spoil_last(int node, size_t at)
{
    struct net_node *m = &net.nodes[node];
    struct dsdn_store *store = dsdn_follow_store(fol.f);
    m->bytes[at] ^= 1;
    need(dsdn_store_cut(store, m->header.sequence, &error));
    need(dsdn_store_append(store, m->bytes, m->len, m->header.sequence, m->hash, 1,
                           DSDN_RECORD_SIGNATURES_CHECKED, &error));
    need(dsdn_store_sync(store, &error));
    m->bytes[at] ^= 1;
    fol_stop(&fol);
}

/* Signatures of the own log are taken as they were checked, unless somebody asks. */
static void test_recheck(void **state)
{
    (void)state;
    struct dsdn_buffer buffer = {0};
    struct dsdn_record record;
    begin(NULL);
    int tip = chain_of(GENESIS, 101, 102);
    fol_read(&fol, 102 + WINDOW);
    fol_is_at(&fol, tip);
    need(dsdn_store_read(dsdn_follow_store(fol.f), 1, &buffer, &record, &error));
    assert_true(record.flags & DSDN_RECORD_SIGNATURES_CHECKED);
    assert_int_equal(log_now().next_event, 1);
    dsdn_buffer_free(&buffer);
    spoil_last(tip, DSDN_HEADER_LEN + 3);
    fol_start(&fol);
    assert_int_equal(fol.next, 2);
    fol_stop(&fol);
    fol.options.recheck = true;
    does_not_open(DSDN_E_SIGNATURE, "");
    fol.options.recheck = false;
    fol_start(&fol);
    spoil_last(tip, DSDN_BATCH_FIXED_LEN + DSDN_BUNDLE_LEN - 20);
    fol.options.recheck = true;
    does_not_open(DSDN_E_BODY_HASH, "");
    end();
}

static void damage_batch(uint64_t sequence)
{
    struct dsdn_position position;
    char name[64];
    size_t len;
    need(dsdn_store_position(dsdn_follow_store(fol.f), sequence, &position, &error));
    snprintf(name, sizeof name, "segments/%012llu.seg", (unsigned long long)position.segment_first);
    uint8_t *bytes = slurp(sub(&fol.dir, name).text, &len);
    bytes[position.offset + position.len] ^= 1;
    spew(sub(&fol.dir, name).text, bytes, len);
    free(bytes);
}

/* Above the settled point a damaged batch gives way to the primary's, and so does all behind it. */
static void test_damaged_batch_is_replaced(void **state)
{
    (void)state;
    int tip = twenty();
    damage_batch(17);
    fol_stop(&fol);
    fol_start(&fol);
    fol_read(&fol, 120);
    assert_int_equal(fol.known, 3);
    fol_is_at(&fol, tip);
    end();
}

static void test_wrong_options(void **state)
{
    (void)state;
    static struct net other;
    static char name[4097];
    begin(NULL);
    fol_stop(&fol);
    fol.options.genesis.len--;
    does_not_open(dsdn_genesis_decode(&other.genesis, net.genesis.bytes, net.genesis.len - 1, NULL), "");
    net_open(&other, false, NULL);
    fol.options.genesis = (struct dsdn_view){other.genesis.bytes, other.genesis.len};
    does_not_open(DSDN_E_WRONG_GENESIS, "");
    net_close(&other);
    fol.options.genesis.len = 0;
    const struct path none = sub(&fol.dir, "none");
    fol.options.dir = none.text;
    does_not_open(DSDN_E_NOT_FOUND, "");
    fol.options.dir = memset(name, 'x', sizeof name - 1);
    does_not_open(DSDN_E_USAGE, "too long");
    dsdn_follow_close(NULL);
    end();
}

/* After a restart the checkpoints of before are counted once, and go in their turn. */
static void test_pruned_after_a_restart(void **state)
{
    (void)state;
    chain_of(twenty(), 121, 140);
    fol_restart(&fol);
    for (uint64_t h = 120; h <= 140; h++) {
        fol_read(&fol, h);
        watch_files(&fol);
    }
    end();
}

/* A rollback replays from the newest checkpoint at or below the fork: what is before is not even read. */
static void test_rollback_from_a_checkpoint(void **state)
{
    (void)state;
    twenty();
    damage_batch(15);
    int rival = post_at(121, MAKE(.parent = fol.chain[15], .origin = 120, .pool = 1), true);
    fol_read(&fol, 121);
    assert_true(fol.next == 17 && fol.chain[16] == rival);
    end();
}

/* A log that begins behind a state cannot be opened without the row of that state: it is on disk at once. */
static void test_first_state_is_durable(void **state)
{
    (void)state;
    struct dsdn_checkpoint_info info;
    begin(NULL);
    fol_stop(&fol);
    const struct path file = sub(&fol.dir, "state");
    need(dsdn_checkpoint_write(net_state(&net, chain_of(GENESIS, 101, 102)), fol.options.genesis, 1,
                               &dsdn_io_system, file.text, &info, &error));
    fol.options.trusted = file.text;
    fol.options.trusted_root = info.roots.state;
    index_syncs = 0;
    fol_start(&fol);
    assert_true(fol.report.created && fol.next == 2);
    assert_int_equal(index_syncs, 1);
    fol_restart(&fol); /* it has no batch, and stays: it begins where it should */
    end();
}

/* Opening replays batches 12 and 13, and reads the record after them. */
static void test_damaged_header_of_the_first_unsettled_batch(void **state)
{
    struct dsdn_position position;
    char name[64];
    size_t len;
    (void)state;
    int tip = twenty();
    need(dsdn_store_position(dsdn_follow_store(fol.f), 14, &position, &error));
    fol_stop(&fol);
    snprintf(name, sizeof name, "segments/%012llu.seg", (unsigned long long)position.segment_first);
    uint8_t *bytes = slurp(sub(&fol.dir, name).text, &len);
    bytes[position.offset + 8] ^= 1;
    spew(sub(&fol.dir, name).text, bytes, len);
    free(bytes);
    fol_start(&fol);
    fol_read(&fol, 120);
    fol_is_at(&fol, tip);
    end();
}

static void test_a_missing_segment_is_named(void **state)
{
    (void)state;
    twenty();
    fol_stop(&fol);
    struct path segment = sub(&fol.dir, "segments/000000000000.seg"), moved = sub(&fol.dir, "moved");
    assert_int_equal(rename(segment.text, moved.text), 0);
    does_not_open(DSDN_E_NOT_FOUND, "cannot open");
    assert_string_equal(error.file, segment.text);
    assert_int_equal(rename(moved.text, segment.text), 0);
    fol_start(&fol);
    end();
}

static void test_others_read_the_settled_point(void **state)
{
    uint64_t next;
    size_t len;
    (void)state;
    twenty();
    struct path file = sub(&fol.dir, "follow");
    need(dsdn_settled_read(fol.dir.text, &next, &error));
    assert_int_equal(next, 14);
    need(dsdn_settled_read(sub(&fol.dir, "segments").text, &next, &error));
    assert_int_equal(next, 0);
    assert_int_equal(dsdn_settled_read(file.text, &next, &error), DSDN_E_IO);
    uint8_t *good = slurp(file.text, &len);
    record_write(good, RECORD - 1, 1, len);
    assert_int_equal(dsdn_settled_read(fol.dir.text, &next, &error), DSDN_E_CHECKSUM);
    free(good);
    end();
}

static void test_a_missing_checkpoint_directory_is_created(void **state)
{
    (void)state;
    begin(NULL);
    assert_int_equal(rmdir(sub(&fol.dir, "checkpoints").text), 0);
    fol_restart(&fol);
    chain_of(GENESIS, 101, 104);
    fol_read(&fol, 104);
    assert_true(size_of(checkpoint(4)) > 0);
    assert_int_equal(fol.seen[DSDN_FOLLOW_ALARM], 0);
    end();
}

static void test_a_rollback_skips_a_wrong_checkpoint(void **state)
{
    (void)state;
    twenty();
    assert_int_equal(rename(checkpoint(20).text, checkpoint(16).text), 0);
    int rival = post_at(121, MAKE(.parent = fol.chain[15], .origin = 120, .pool = 1), true);
    fol_read(&fol, 121);
    fol_is_at(&fol, rival);
    end();
}

static void test_every_checksum_bit_of_the_settled_point_counts(void **state)
{
    uint64_t next;
    size_t len;
    (void)state;
    twenty();
    uint8_t *good = slurp(sub(&fol.dir, "follow").text, &len);
    for (unsigned bit = 0; bit < 32; bit++) {
        record_write(good, RECORD - 4 + bit / 8, (uint8_t)(1 << bit % 8), len);
        assert_int_equal(dsdn_settled_read(fol.dir.text, &next, &error), DSDN_E_CHECKSUM);
    }
    free(good);
    end();
}

static void test_which_checkpoint_can_be_attested(void **state)
{
    struct dsdn_roots roots;
    uint64_t sequence;
    uint8_t root[32];
    (void)state;
    begin((const struct net_parameter[]){{"attest_every", 1}, {NULL, 0}});
    fol.options.checkpoint_every = 1;
    fol_restart(&fol);
    int tip = chain_of(GENESIS, 101, 102);
    fol_read(&fol, 101 + WINDOW);
    assert_false(dsdn_follow_attestable(fol.f, &sequence, root)); /* only batch 0 is final */
    fol_read(&fol, 102 + WINDOW);
    fol_is_at(&fol, tip);
    need(dsdn_engine_root(net_state(&net, tip), 1, &roots, &error));
    for (int run = 0; run < 2; run++) {
        assert_true(dsdn_follow_attestable(fol.f, &sequence, root));
        assert_int_equal(sequence, 1);
        assert_memory_equal(root, roots.state, 32);
        fol.options.no_index = run;
        fol_restart(&fol);
    }
    assert_false(dsdn_follow_attestable(fol.f, &sequence, root)); /* the index holds the roots */
    end();
}

static void test_a_log_without_a_primary_can_begin_at_a_checkpoint(void **state)
{
    struct dsdn_checkpoint_info info;
    (void)state;
    net_open(&net, false, NULL);
    fol_open(&fol, &net);
    fol_stop(&fol);
    const struct path file = sub(&fol.dir, "state");
    int first = MAKE(.parent = GENESIS);
    const struct net_node *next = &net.nodes[MAKE(.parent = first)];
    need(dsdn_checkpoint_write(net_state(&net, first), fol.options.genesis, 1, &dsdn_io_system, file.text,
                               &info, &error));
    fol.options.trusted = file.text;
    fol.options.trusted_root = info.roots.state;
    fol.options.jobs = 16;
    fol_start(&fol);
    need(dsdn_follow_blob(fol.f, &(struct dsdn_place){0}, next->bytes, next->len, NULL, &error));
    need(dsdn_follow_sync(fol.f, &error));
    fol_restart(&fol);
    assert_true(status_now().first == 1 && status_now().next == 2 && status_now().start == 0);
    end();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_record),
        cmocka_unit_test(test_sync_fails),
        cmocka_unit_test(test_seals),
        cmocka_unit_test(test_usual_pace),
        cmocka_unit_test(test_when_large_ones_are_written),
        cmocka_unit_test(test_first_large_one_waits),
        cmocka_unit_test(test_checkpoint_fails),
        cmocka_unit_test(test_which_is_believed),
        cmocka_unit_test(test_recheck),
        cmocka_unit_test(test_damaged_batch_is_replaced),
        cmocka_unit_test(test_wrong_options),
        cmocka_unit_test(test_pruned_after_a_restart),
        cmocka_unit_test(test_rollback_from_a_checkpoint),
        cmocka_unit_test(test_first_state_is_durable),
        cmocka_unit_test(test_damaged_header_of_the_first_unsettled_batch),
        cmocka_unit_test(test_a_missing_segment_is_named),
        cmocka_unit_test(test_others_read_the_settled_point),
        cmocka_unit_test(test_a_missing_checkpoint_directory_is_created),
        cmocka_unit_test(test_a_rollback_skips_a_wrong_checkpoint),
        cmocka_unit_test(test_every_checksum_bit_of_the_settled_point_counts),
        cmocka_unit_test(test_which_checkpoint_can_be_attested),
        cmocka_unit_test(test_a_log_without_a_primary_can_begin_at_a_checkpoint),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
