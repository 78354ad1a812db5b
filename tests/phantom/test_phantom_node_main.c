/* The command line of dsdn-dag-node (docs/man/dsdn-dag-node.1).  No node is started. */
#include "tests/support/command_lines.h"

#include "products/phantom/node/cache_bench.h"
#include "products/phantom/node/node.h"

#include <errno.h>

INSTEAD(int, phantom_node_run, (const struct phantom_node_options *o, void (*announce)(const char *), ERROR))
{
    TRACE("dir=%.9s http=%s peers=%s address=%s join=%s", o->dir, o->http, o->listen, or_dash(o->address),
          or_dash(o->join));
    TRACE("light=%d keep=%d witness=%u every=%" PRIu64 " caches=%u,%u", o->light, o->keep_vertices,
          o->witness_ms, o->checkpoint_every, o->header_cache, o->payload_cache);
    TRACE("json=%d verbose=%d quiet=%d", o->lines.json, o->lines.most == DSDN_DEBUG,
          o->lines.most == DSDN_ERROR_LINE);
    announce("the URL");
    return scripted_result(why);
}

INSTEAD(int, phantom_cache_bench, (const struct phantom_cache_bench *b, struct dsdn_text *report, ERROR))
{
    dsdn_text_format(report, "%s headers=%d payloads=%d %ux%u caches=%u,%u\n", b->log_dir, b->headers,
                     b->payloads, b->sample, b->iterations, b->header_cache, b->payload_cache);
    return scripted_result(why);
}

static pid_t test_pid;

/* A devnet ends with status 2 where it would start its first node.  NODE names a directory to describe. */
INSTEAD(pid_t, fork, (void))
{
    struct dsdn_genesis genesis;
    struct phantom_row_profile p;
    char path[PATH_MAX];
    if (getpid() == test_pid) return __real_fork();
    if (!phantom_home_load_genesis(phantom_home_path(or_dash(getenv("NODE")), "genesis.json", path), &genesis,
                                   &p, NULL)) {
        TRACE("first=%u shards=%d seats=%d,%d least=%d pow=%d epoch=%d maturity=%d",
              genesis.event.quorum_members.count, (int)p.shards, (int)p.hub_seats, (int)p.seats,
              (int)p.seats_least, (int)p.pow, (int)p.epoch_anchors, (int)p.maturity);
        dsdn_genesis_free(&genesis);
    }
    errno = EAGAIN;
    return -1;
}

static const struct command_line lines[] = {
    {"run d", 0,
     "dir=d http=127.0.0.1:45840 peers=*:45841 address=- join=-|the URL|"
     "light=0 keep=0 witness=0 every=1000 caches=10000,2000|json=0 verbose=0 quiet=0"},
    {"run d --http h:1 --peers p:2 --address a --join j,k:3 --light --log-format json -v", 0,
     "http=h:1 peers=p:2 address=a join=j,k:3|light=1 keep=0|json=1 verbose=1"},
    {"run d --keep-vertices --witness-ms 10 --checkpoint-every 1 --header-cache 0 --payload-cache 7 -q", 0,
     "light=0 keep=1 witness=10 every=1 caches=0,7|quiet=1"},
    {"FAILS=MALFORMED run d{3000} --join j{255}", 4, "scripted failure"},
    {"run d{3001}", 1, "too long"},
    {"run d --join j,k{256}", 1, "--join"},
    {"run d --address a:0", 1, "--address"},
    {"run d --log-format xml", 1, "--log-format"},
    {"run d --log-format text", 0, "json=0"},
    {"run d --witness-ms 9", 1, "--witness-ms"},
    {"run d --checkpoint-every 0", 1, "--checkpoint-every"},
    {"cache-bench d", 0, "d/shards/0 headers=1 payloads=1 1000x5 caches=10000,2000"},
    {"cache-bench d --mode headers --shard 63 --sample 2 --iterations 3", 0, "63 headers=1 payloads=0 2x3"},
    {"cache-bench d --mode payloads", 0, "headers=0 payloads=1"},
    {"cache-bench d --mode both", 0, "headers=1 payloads=1"},
    {"cache-bench d --mode none", 1, "--mode"},
    {"CacheBench --store_dir pc-data --mode headers --sample 1000 --iterations 5 --cache_hdr_cap 10000 "
     "--cache_pl_cap 0",
     0, "pc-data/shards/0 headers=1 payloads=0 1000x5 caches=10000,0"},
    {"CacheBench d --mode payload", 0, "headers=0 payloads=1"},
    {"run", 1, "directory once"},
    {"run d --store_dir e", 1, "directory once"},
    {"run .", 0, "caches=0,5000"},
    {"run d --config node.toml --cache_pl_cap 7", 0, "caches=0,7"},
    {"run d --config absent.toml", 2, "absent.toml"},
    {"run d --config unknown.toml", 1, "line 2: unknown setting header_cap"},
    {"run d --config negative.toml", 1, "from 0 to 1000000"},
    {"run d --config broken.toml", 1, "line 1"},
    {"init n --genesis g --note text", 1, "--note has no effect"},
    {"init n --set seats=65", 1, "1 to 64"},
    {"init n", 0, "seat key"},
    {"devnet n", 1, "is not a devnet"},
    {"devnet a --pow sha", 1, "blake3 or randomx"},
    {"devnet a --shards 2 --unbonded", 1, "one shard only"},
    {"devnet a --shards 5 --seats 13", 1, "at most 64 seats"},
    {"devnet a --set nothing=1", 1, "no constant"},
    {"NODE=a devnet a", 2, "first=1 shards=1 seats=4,4 least=4 pow=1 epoch=40 maturity=20"},
    {"devnet a --seats 1 --shards 1 --pow blake3", 2, "cannot start node 0"},
    {"devnet a --seats 2", 1, "was created with"},
    {"devnet a --shards 2", 1, "was created with"},
    {"devnet a --unbonded", 1, "was created with"},
    {"devnet a --pow randomx", 1, "was created with"},
    {"devnet a --set maturity=3", 1, "was created with"},
    {"NODE=b/nodes/2 devnet b --shards 2 --set hub_seats=2 --pow randomx", 2,
     "first=1 shards=2 seats=2,1 least=1 pow=0"},
    {"devnet b --shards 2 --set hub_seats=3 --pow randomx", 1, "was created with"},
    {"init p --pay-to nobody", 1, "address"},
    {"NODE=c/nodes/1 devnet c --seats 2 --unbonded", 2, "first=2 shards=1 seats=2,2 least=2"},
};

static void write_configurations(const char *dir)
{
    static const char *const files[][2] = {{"node.toml", "[node.cache]\nheader_cap = 0\npayload_cap = 5_000"},
                                           {"unknown.toml", "[cache]\nheader_cap = 1"},
                                           {"negative.toml", "node.cache.header_cap = -1"},
                                           {"broken.toml", "[node"}};
    for (size_t i = 0; i < sizeof files / sizeof *files; i++)
        assert_int_equal(phantom_home_write_line(dir, files[i][0], files[i][1], NULL), 0);
}

static void command_lines_have_their_effect(void **unused)
{
    (void)unused;
    const struct path dir = scratch_make();
    write_configurations(dir.text);
    RUN_LINES(lines, dir.text);
    scratch_remove(&dir);
}

int __wrap_main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(command_lines_have_their_effect)};
    test_pid = getpid();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
