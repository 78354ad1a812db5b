/* link: --wrap=node_run --wrap=node_init --wrap=node_request --wrap=node_compute */
/* The command line of dsdn-node (docs/man/dsdn-node.1). */
#include "tests/support/daemon_fields.h"

#include "products/network/node/node.h"

#define OPTIONS struct options

struct options {
    struct node_options node;
    bool retry, now, releases;
    uint64_t percent;
};

REPLACED(node_run, const struct node_options)

INSTEAD(int, node_init, (const struct node_options *o, struct node_registration *out, ERROR))
{
    *out = (struct node_registration){.node = {1},
                                      .genesis = {2},
                                      .path = "file",
                                      .is_signed = o->operator_key != NULL,
                                      .is_queued = scripted("QUEUED")};
    if (o->output) (void)snprintf(out->path, sizeof out->path, "%s", o->output);
    return scripted_result(why);
}

INSTEAD(int, node_request, (const struct node_options *o, const char *route, char **response, ERROR))
{
    (void)o;
    TRACE("(%s)", route);
    *response = strdup("response");
    return scripted_result(why);
}

INSTEAD(int, node_compute, (const struct node_options *o, const char *folder, const uint64_t range[3], ERROR))
{
    (void)o;
    TRACE("compute %s", folder);
    if (range) TRACE("range %d %d %d", (int)range[0], (int)range[1], (int)range[2]);
    return scripted_result(why);
}

static const struct field fields[] = {
    OWN("da-rpc-url DA_RPC_URL", CLI_TEXT, 0, 0),
    OWN("da-namespace DA_NAMESPACE", CLI_TEXT, 0, 0),
    OWN("da-token-file DA_TOKEN_FILE", CLI_TEXT, 0, 0),
    OWN("coordinator-data COORDINATOR_DATA", CLI_TEXT, 0, 0),
    OWN("coordinator-port COORDINATOR_PORT", CLI_SMALL, 1, 65534),
    PLAIN("data -d DSDN_NODE_DATA", node.host.data),
    PLAIN("genesis -g DSDN_GENESIS", node.host.genesis),
    PLAIN("genesis-hash", node.genesis_hash),
    PARSED("ca-file DSDN_CA_FILE"),
    PARSED("env-file DSDN_ENV_FILE"),
    PEER_FIELDS(node.host, "DSDN_NODE"),
    PLAIN("mode DSDN_NODE_MODE", node.mode),
    PLAIN("network DSDN_NODE_NETWORK", node.host.peering.network),
    DA_FIELDS(node.host),
    PLAIN("fallback DSDN_FALLBACK", node.host.fallback),
    PLAIN("coordinator DSDN_COORDINATOR_URL", node.host.coordinator),
    RANGE("free-mbit DSDN_NODE_FREE_MBIT", node.free_mbit, 1, 1000000),
    RANGE("post-budget DSDN_NODE_POST_BUDGET", node.post_budget, 0, 100000),
    PLAIN("listen -l DSDN_NODE_LISTEN", node.listen),
    PLAIN("denied DSDN_NODE_DENIED", node.denied),
    PLAIN("follow-blocklist DSDN_NODE_FOLLOW_BLOCKLIST", node.follows_blocklist),
    PLAIN("erase-denied DSDN_NODE_ERASE_DENIED", node.erases_denied),
    PLAIN("http DSDN_NODE_HTTP", node.http),
    HTTPS_FIELDS(node.host),
    PLAIN("admin-from DSDN_ADMIN_FROM", node.host.admin_from),
    RANGE("quota DSDN_NODE_QUOTA", node.quota_gb, 1, 1 << 24),
    RANGE("threads", node.threads, 2, 16),
    RANGE("collect DSDN_NODE_COLLECT", node.collect_s, 0, 31536000),
    PLAIN("claim-by-hand DSDN_NODE_CLAIM_BY_HAND", node.by_hand),
    RANGE("compute DSDN_NODE_COMPUTE", node.computes, 0, 16),
    RANGE("compute-disk DSDN_NODE_COMPUTE_DISK", node.compute_disk_mb, 32, 1 << 20),
    RANGE("compute-memory DSDN_NODE_COMPUTE_MEMORY", node.compute_mb, 1, 1 << 20),
    PLAIN("compute-linux DSDN_NODE_COMPUTE_LINUX", node.programs),
    PLAIN("compute-cgroup DSDN_NODE_COMPUTE_CGROUP", node.cgroup),
    RANGE("bid DSDN_NODE_BID", node.bid_percent, 1, 1000000),
    PLAIN("bid-bonds DSDN_NODE_BID_BONDS", node.bid_bonds),
    PLAIN("bid-linux DSDN_NODE_BID_LINUX", node.bid_programs),
    PLAIN("offer-price DSDN_NODE_OFFER_PRICE", node.offer_price),
    RANGE("offer-slots DSDN_NODE_OFFER_SLOTS", node.offer_slots, 1, 16),
    RANGE("offer-hours DSDN_NODE_OFFER_HOURS", node.offer_hours, 1, 720),
    PLAIN("offer-tier DSDN_NODE_OFFER_TIER", node.offer_tier),
    PLAIN("compute-images DSDN_NODE_COMPUTE_IMAGES", node.images),
    PLAIN("compute-isolation DSDN_NODE_COMPUTE_ISOLATION", node.isolation),
    PLAIN("image-publisher DSDN_IMAGE_PUBLISHER", node.image_publisher),
    PLAIN("service-outbound DSDN_NODE_SERVICE_OUTBOUND", node.service_outbound),
    RANGE("layer-cache DSDN_NODE_LAYER_CACHE", node.layer_cache_gb, 1, 1 << 20),
    PLAIN("offer-images DSDN_NODE_OFFER_IMAGES", node.offer_images),
    PLAIN("offer-linux DSDN_NODE_OFFER_LINUX", node.offer_programs),
    PLAIN("matrix-kernel DSDN_NODE_COMPUTE_KERNEL", node.kernel),
    PLAIN("attest DSDN_NODE_COMPUTE_ATTEST", node.attests),
    RANGE("watch DSDN_NODE_WATCH", node.watches, 0, 1 << 20),
    RANGE("keep-log", node.host.keep_log_days, 0, 36500),
    PLAIN("state-dir DSDN_STATE_DIR", node.host.state_dir),
    LOG_FIELDS(node.host),
    PLAIN("invitation DSDN_NODE_INVITATION", node.invitation),
    PLAIN("zone -z", node.zone),
    PLAIN("address -a", node.address),
    RANGE("capacity -c", node.capacity_gb, 1, 1 << 24),
    PLAIN("datacenter", node.datacenter),
    PLAIN("label", node.label),
    PLAIN("operator", node.operator_id),
    PLAIN("operator-key", node.operator_key),
    RANGE("nonce", node.nonce, 1, INT64_MAX),
    PLAIN("output -o", node.output),
    PLAIN("post", node.post),
    PLAIN("retry", retry),
    PLAIN("now", now),
    PLAIN("release-locked", releases),
    RANGE("to", percent, 0, 100),
};

static const struct command_line lines[] = {
    {"", 1, "usage|!node_run"},
    {"run", 0,
     "node_run|.node.host.data=node|.node.threads=2|.node.post_budget=400|.node.compute_mb=512|.node.nonce=1|"
     ".node.collect_s=18446744073709551615"},
    {"--data d", 1, "a command is missing"},
    {"JOINED=1 --data .", 0, "node_run"},
    {"n http://da a/b 81 --join t", 0, "node_run|.node.label=n|.node.host.da=http://da|.node.host.data=a/b|:81"},
    {"DA_RPC_URL=http://da start n env a/b 81 --join t", 0, ".node.host.da=http://da"},
    {"start n http://da a/b 81 --join t --label x", 1, "--label has no effect|!node_run"},
    {"n env d 81", 1, "needs DA_RPC_URL"},
    {"n mok d 81", 1, "expected mock, env"},
    {"n mock d 65536", 1, "PORT must be"},
    {"n mock d 81 --join t", 1, "takes no --join"},
    {"COORDINATOR_DATA=none n http://da d 81", 1, "there is no none/genesis.json"},
    {"--join t", 0, "node_run"},
    {"--mode bootstrap --network n", 0, "node_run|!warning"},
    {"run --network n", 1, "--network has no effect without `--mode`"},
    {"run --mode bootstrap --network n --quota 1", 1, "--quota has no effect with `--network`"},
    {"run --compute-memory 1", 1, "without `--compute` or `--watch`"},
    {"run --attest", 1, "--attest has no"},
    {"run --bid-linux", 1, "--bid-linux has no"},
    {"run --compute-memory 1 --watch 1 --bid 1 --bid-linux", 0, "!warning"},
    {"DSDN_NODE_COMPUTE_LINUX=0 run --compute-cgroup g", 1, "without `--compute-linux`"},
    {"init --coordinator c", 1, "without `--post`"},
    {"init", 0,
     "{\"node\":\"010{62}\",\"registration\":\"file\",\"signed\":false,\"posted\":false,\"genesis\":\"020{62}"
     "\"}"},
    {"init --post --operator-key k", 0, "\"signed\":true,\"posted\":true|!queued"},
    {"QUEUED=1 init --post", 0, "\"posted\":false,\"queued\":true"},
    {"NO_STDOUT=1 init -o -", 0, "registration"},
    {"NO_STDOUT=1 init", 0, "!registration"},
    {"FAILS=EXISTS init", 2, "!registration"},
    {"status", 0, "(/status)|response"},
    {"FAILS=IO status", 2, "!response"},
    {"errors", 0, "(/errors)"},
    {"errors --retry", 0, "(/errors/retry)"},
    {"scrub", 0, "(/status)"},
    {"shed", 1, "needs --to PERCENT"},
    {"shed --to 101", 1, "--to"},
    {"replace-disk --data nowhere", 2, "restore the node's key"},
    {"wait --data nowhere", 2, "check --data"},
    {"scrub --now", 0, "(/scrub)"},
    {"scrub --release-locked", 0, "(/scrub/release-locked)"},
    {"collect", 0, "(/collect)"},
    {"retry", 1, "`dsdn-node errors --retry`"},
    {"compute f", 0, "compute f|!range"},
    {"compute f 4 5 1", 0, "compute f|range 4 5 1"},
    {"compute f 5 5 1", 1, "LO below HI"},
    {"compute f 4 5 0", 1, "LO below HI"},
    {"compute f x 5 1", 1, "LO below HI"},
    {"compute f 4 5x 1", 1, "LO below HI"},
    {"compute f 4 5 1x", 1, "LO below HI"},
    {"compute f 4 5", 1, "LO below HI"},
};

static void prepare_process(void)
{
    if (scripted("JOINED")) spew_private("dsdn.toml", "");
    if (scripted("NO_STDOUT") && !freopen("output", "w", stdout)) abort();
}

static void command_lines_have_their_effect(void **unused)
{
    (void)unused;
    program.before = prepare_process;
    RUN_LINES(lines, NULL);
}

int __wrap_main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(options_have_their_fields_limits_and_variables),
                                       cmocka_unit_test(command_lines_have_their_effect)};
    USE_FIELDS(fields);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
