/* A follower that begins behind a state whose root it is told comes to where the others are, from every batch
 * on and after a crash at any instant; and keeps the state that its log begins with. */
#include "tests/support/follow_util.h"
#include "tests/support/io_fault.h"

#include "log/archive.h"
#include "statemachine/checkpoint.h"

enum { LAST = 150 };

static struct net net;
static int tip;

/* Batches every second height, direct bundles between them, rivals that lose now and then. */
static void make_log(void)
{
    net_open(&net, true, NULL);
    tip = GENESIS;
    for (uint64_t h = 101; h <= LAST; h++) {
        net_block(&net, h);
        if (h % 3 == 0) net_direct(&net, (int)(h % USERS), h, 1 + (uint32_t)h % 3);
        if (h % 2 == 0) continue;
        int before = tip;
        tip = net_make(&net,
                       &(struct net_batch){.parent = before, .origin = h - 1, .pool = 1 + (int)h % USERS});
        net_post(&net, tip, false);
        if (h % 7 == 0)
            net_post(&net, net_make(&net, &(struct net_batch){.parent = before, .origin = h - 1}), false);
    }
}

/* The state behind a node as a file, and a follower in a new directory that is to begin there. */
static void prepare(struct fol *f, int node, const struct path *file, uint8_t root[32])
{
    struct dsdn_checkpoint_info info;
    need(dsdn_checkpoint_write(net_state(&net, node), (struct dsdn_view){net.genesis.bytes, net.genesis.len},
                               1, &dsdn_io_system, file->text, &info, &error));
    memcpy(root, info.roots.state, 32);
    memset(f, 0, sizeof *f);
    f->net = &net;
    f->dir = scratch_make();
    f->options = (struct dsdn_follow_options){.catalogue = &dsdn_catalogue,
                                              .dir = f->dir.text,
                                              .genesis = {net.genesis.bytes, net.genesis.len},
                                              .checkpoint_every = 4,
                                              .segment_bytes = 8192,
                                              .trusted = file->text,
                                              .trusted_root = root};
    f->chain[net.nodes[node].header.sequence] = node;
}

/* Everything up to LAST is read, and nothing at or below `pruned`. */
static void comes_along(struct fol *f, uint64_t pruned)
{
    struct dsdn_roots roots;
    uint8_t root[32];
    assert_true(dsdn_follow_want(f->f) > pruned);
    fol_read(f, LAST);
    need(dsdn_follow_sync(f->f, &error));
    fol_root(f, root);
    need(dsdn_engine_root(net_state(&net, tip), 1, &roots, &error));
    assert_memory_equal(root, roots.state, 32);
}

static void test_from_every_batch(void **state)
{
    (void)state;
    struct path dir = scratch_make(), file = sub(&dir, "state"), first;
    make_log();
    for (int node = tip; node != GENESIS; node = net.nodes[node].parent) {
        struct fol f;
        struct dsdn_follow_status s;
        uint8_t root[32], hash[32];
        char name[64];
        uint64_t height, next = net.nodes[node].header.sequence + 1,
                         origin = net.nodes[node].header.origin.height;
        prepare(&f, node, &file, root);
        fol_start(&f);
        assert_true(f.report.created);
        dsdn_follow_status(f.f, &s);
        assert_int_equal(s.first, next);
        assert_int_equal(s.next, next);
        assert_int_equal(s.settled, next);
        struct dsdn_store_info info;
        struct dsdn_fork_root point;
        dsdn_store_info(dsdn_follow_store(f.f), &info);
        assert_int_equal(info.first_event, dsdn_head(dsdn_engine_state(net_state(&net, node)))->event_count);
        assert_memory_equal(info.head, net.nodes[node].hash, 32);
        assert_int_equal(dsdn_store_genesis(dsdn_follow_store(f.f)).len, net.genesis.len);
        dsdn_sequencer_root(dsdn_follow_sequencer(f.f), &point);
        assert_true(point.eff == origin && point.origin_height == origin);
        assert_true(point.limits.origin_lag_max == LAG && point.limits.fork_window == WINDOW);
        assert_true(s.start == origin + 1 && s.want == s.start && s.complete == DSDN_HEIGHT_NONE);
        dsdn_follow_anchor(f.f, &height, hash);
        assert_int_equal(height, origin);
        assert_memory_equal(hash, header_at(origin).hash, 32);
        comes_along(&f, origin - LAG);
        dsdn_follow_status(f.f, &s);
        assert_true(s.start > START && s.start <= origin + 1);

        /* The log leads from its first state to its end, whatever became of the others. */
        snprintf(name, sizeof name, "checkpoints/%012llu.checkpoint", (unsigned long long)next - 1);
        first = sub(&f.dir, name);
        assert_int_equal(access(first.text, F_OK), 0);
        f.options.trusted = NULL;
        fol_restart(&f);
        comes_along(&f, origin - LAG);
        dsdn_follow_status(f.f, &s);
        assert_int_equal(s.start, origin + 1);
        assert_int_equal(access(first.text, F_OK), 0);
        fol_close(&f);
    }
    scratch_remove(&dir);
    net_close(&net);
}

/* The power goes at every call: the same command begins, or goes on. */
static void test_crash(void **state)
{
    (void)state;
    struct path dir = scratch_make(), file = sub(&dir, "state");
    uint64_t seed = 3, at = 1;
    make_log();
    int node = tip;
    for (int i = 0; i < 12; i++) node = net.nodes[node].parent;
    for (bool hit = true; hit; at += test_stride()) {
        struct fault *fault = fault_new();
        struct fol f;
        uint8_t root[32];
        prepare(&f, node, &file, root);
        f.options.io = &fault->io;
        fault->kind = FAULT_CRASH;
        fault->fail_at = at;
        int rc = dsdn_follow_open(&f.options, &f.f, &f.report, &error);
        hit = fault->hit;
        assert_true(rc || !hit || f.f);
        if (!rc) fol_stop(&f);
        fault_restart(fault);
        fault_power_loss(fault, (enum fault_loss)(at % FAULT_LOSSES), &seed);
        fault_free(fault);
        f.options.io = NULL;
        fol_start(&f);
        comes_along(&f, net.nodes[node].header.origin.height - LAG);
        fol_close(&f);
    }
    print_message("%llu calls\n", (unsigned long long)at - 1);
    assert_true(at > 20);
    scratch_remove(&dir);
    net_close(&net);
}

/* The same, in a directory that already has a log from genesis on, up to a height. */
static void prepare_beside_log(struct fol *f, int node, const struct path *file, uint8_t root[32],
                               uint64_t height)
{
    prepare(f, node, file, root);
    f->options.trusted = NULL;
    fol_start(f);
    fol_read(f, height);
    need(dsdn_follow_sync(f->f, &error));
    fol_stop(f);
    f->options.trusted = file->text;
}

static int refuse_unlink(void *self, const char *path)
{
    (void)self, (void)path;
    errno = EIO;
    return -1;
}

/* What a directory holds decides: nothing gives way, a log that ends before the state does not. */
static void test_what_is_there(void **state)
{
    (void)state;
    struct path dir = scratch_make(), file = sub(&dir, "state");
    struct fol f;
    uint8_t root[32];
    make_log();
    int early = GENESIS, node = tip;
    for (int i = 0; i < 8; i++) node = net.nodes[node].parent;
    for (int i = node; i != GENESIS; i = net.nodes[i].parent) early = i;
    prepare_beside_log(&f, node, &file, root, START); /* it has no batch yet */
    struct dsdn_io io = dsdn_io_system;
    io.unlink = refuse_unlink;
    f.options.io = &io;
    assert_int_equal(dsdn_follow_open(&f.options, &f.f, NULL, &error), DSDN_E_IO);
    assert_non_null(strstr(error.message, "cannot remove"));
    f.options.io = NULL;
    f.settled = 0;
    fol_start(&f);
    assert_int_equal(f.next, net.nodes[node].header.sequence + 1);
    need(dsdn_follow_sync(f.f, &error));
    fol_stop(&f);

    root[0] ^= 1; /* it stands there already: the file is not asked again */
    fol_start(&f);
    comes_along(&f, START);
    fol_close(&f);

    prepare_beside_log(&f, node, &file, root, 110);
    assert_int_equal(dsdn_follow_open(&f.options, &f.f, NULL, &error), DSDN_E_USAGE);
    assert_non_null(strstr(error.message, "move this directory away"));
    f.f = NULL;
    fol_close(&f);

    prepare_beside_log(&f, early, &file, root, 110); /* an older state than the log has changes nothing */
    root[0] ^= 1;
    fol_start(&f);
    fol_read(&f, LAST);
    fol_is_at(&f, tip);
    fol_close(&f);
    scratch_remove(&dir);
    net_close(&net);
}

static void does_not_open(struct fol *f, int code, const char *part)
{
    error.code = 0;
    assert_int_equal(dsdn_follow_open(&f->options, &f->f, NULL, &error), code);
    if (error.code != code || !strstr(error.message, part))
        fail_msg("\"%s\" is not in \"%s\"", part, error.message);
}

/* Batches [first, end) of a chain whose nodes are numbered like them. */
static void archive_write(const struct net *n, const struct path *file, int first, int end)
{
    struct dsdn_archive_options options = {.genesis = {n->genesis.bytes, n->genesis.len},
                                           .first = (uint64_t)first};
    struct dsdn_archive_writer *w;
    if (first) memcpy(options.prev, n->nodes[first - 1].hash, 32);
    unlink(file->text);
    need(dsdn_archive_create(&dsdn_io_system, file->text, &options, &w, &error));
    for (int i = first; i < end; i++)
        need(dsdn_archive_append(w, n->nodes[i].bytes, n->nodes[i].len, &error));
    need(dsdn_archive_finish(w, NULL, &error));
    dsdn_archive_writer_close(w);
}

static int open_descriptors(void)
{
    int cnt = 0;
    for (int fd = 0; fd < 256; fd++) cnt += fcntl(fd, F_GETFD) != -1;
    return cnt;
}

/* Only a state of this network with the trusted root is taken, from a checkpoint or an archive; any other
 * leaves no log. */
static void test_what_is_trusted(void **state)
{
    (void)state;
    static struct net other;
    struct path dir = scratch_make(), file = sub(&dir, "state");
    struct fol f;
    uint8_t root[32];
    char hex[65];
    const int descriptors = open_descriptors();
    make_log();
    net_open(&other, false, NULL);
    prepare(&f, 1, &file, root);
    dsdn_hex_encode(root, 32, hex);
    root[31] ^= 1;
    does_not_open(&f, DSDN_E_ROOT, "");
    archive_write(&net, &file, 0, 2);
    does_not_open(&f, DSDN_E_ROOT, hex);
    root[31] ^= 1;
    net.nodes[1].bytes[net.nodes[1].len - 20] ^= 1;
    archive_write(&net, &file, 0, 2);
    does_not_open(&f, DSDN_E_BODY_HASH, "");
    net.nodes[1].bytes[net.nodes[1].len - 20] ^= 1;
    /* It names the trusted root, and has a row that this root does not cover. */
    ((struct dsdn_row_object *)(uintptr_t)dsdn_object_at(dsdn_engine_state(net.engine), 1))->size++;
    need(dsdn_checkpoint_write(net.engine, f.options.genesis, 1, &dsdn_io_system, file.text, NULL, &error));
    net.engine_at = NODES_MAX;
    does_not_open(&f, DSDN_E_ROOT, "");
    archive_write(&net, &file, 1, 2);
    does_not_open(&f, DSDN_E_INCOMPLETE, "begins at batch 1");
    archive_write(&net, &file, 0, 0);
    does_not_open(&f, DSDN_E_USAGE, "is the genesis state");
    archive_write(&other, &file, 0, 0);
    does_not_open(&f, DSDN_E_WRONG_GENESIS, "another network");
    need(dsdn_checkpoint_write(net_state(&other, GENESIS),
                               (struct dsdn_view){other.genesis.bytes, other.genesis.len}, 1, &dsdn_io_system,
                               file.text, NULL, &error));
    does_not_open(&f, DSDN_E_WRONG_GENESIS, "another network");
    spew(file.text, root, 7);
    does_not_open(&f, DSDN_E_TRUNCATED, "");
    assert_int_not_equal(access(sub(&f.dir, "durable").text, F_OK), 0);
    archive_write(&net, &file, 0, 2);
    f.options.no_index = true;
    fol_start(&f);
    assert_true(f.report.created && f.next == 2);
    fol_restart(&f);
    comes_along(&f, START);
    fol_close(&f);
    assert_int_equal(open_descriptors(), descriptors);
    scratch_remove(&dir);
    net_close(&other);
    net_close(&net);
}

/* Without its index a log does not know that its first state is good, until the root is named again. */
static void test_index_lost(void **state)
{
    (void)state;
    struct path dir = scratch_make(), file = sub(&dir, "state"), away = sub(&dir, "away"),
                later = sub(&dir, "later");
    struct fol f, unused;
    uint8_t root[32], later_root[32];
    make_log();
    prepare(&unused, 2, &later, later_root);
    fol_close(&unused);
    prepare(&f, 1, &file, root);
    f.options.jobs = 17;
    fol_start(&f);
    f.options.trusted = NULL; /* once it is open it knows */
    fol_restart(&f);
    f.options.trusted = file.text;
    fol_restart(&f);
    fol_stop(&f);
    assert_int_equal(rename(file.text, away.text), 0);
    does_not_open(&f, DSDN_E_NOT_FOUND,
                  ""); /* it has no batch yet, so the file may have been meant to replace it */
    assert_int_equal(rename(away.text, file.text), 0);
    fol_start(&f);
    comes_along(&f, START);
    assert_int_equal(rename(file.text, away.text), 0);
    fol_restart(&f); /* now the file is not needed */
    fol_stop(&f);

    const struct path index = sub(&f.dir, "index");
    scratch_remove(&index);
    does_not_open(&f, DSDN_E_NOT_FOUND, "");
    assert_int_equal(rename(away.text, file.text), 0);
    f.options.trusted = NULL;
    does_not_open(&f, DSDN_E_INCOMPLETE, "specify the trusted state again");
    f.options.trusted = later.text;
    does_not_open(&f, DSDN_E_ROOT, "");
    f.options.trusted_root = later_root;
    does_not_open(&f, DSDN_E_INCOMPLETE, "begins at batch 2");
    f.options.trusted = file.text;
    f.options.trusted_root = root;
    fol_start(&f);
    assert_int_equal(f.report.checkpoint, 2);
    comes_along(&f, START);
    for (uint64_t sequence = 0; sequence < 2;
         sequence++) { /* a row of another state, and an unverified one */
        struct dsdn_index *rows = dsdn_store_index(dsdn_follow_store(f.f));
        struct dsdn_checkpoint_row row = {.sequence = sequence, .verified = sequence == 0};
        need(dsdn_index_remove_checkpoint(rows, 1, &error));
        need(dsdn_index_put_checkpoint(rows, &row, &error));
        need(dsdn_index_commit(rows, &error));
        fol_restart(&f);
        need(dsdn_index_checkpoint_at_or_below(dsdn_store_index(dsdn_follow_store(f.f)), 1, &row, &error));
        assert_true(row.sequence == 1 && row.verified);
    }
    f.options.no_index = true;
    root[0] ^= 1;
    fol_restart(&f);
    fol_close(&f);
    scratch_remove(&dir);
    net_close(&net);
}

static void test_read_trusted(void **state)
{
    (void)state;
#define HEX "00000000000000000000000000000000000000000000000000000000000000"
    const char *file, *wrong[] = {HEX "ab", HEX "ab:", HEX "a:x", HEX "abc:x", HEX "ag:x", ":x"};
    uint8_t root[32];
    assert_true(dsdn_follow_read_trusted(HEX "ab:a:b", root, &file));
    assert_int_equal(root[31], 0xab);
    assert_string_equal(file, "a:b");
    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++)
        assert_false(dsdn_follow_read_trusted(wrong[i], root, &file));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_from_every_batch), cmocka_unit_test(test_crash),
        cmocka_unit_test(test_what_is_there),    cmocka_unit_test(test_what_is_trusted),
        cmocka_unit_test(test_index_lost),       cmocka_unit_test(test_read_trusted),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
