/* layer_cache.c: a node fetches a layer once, refuses false ones early, and recovers from a crash and from
 * damage. */
#include "tests/simulator/scenario.h"

#include "products/compute/client/work/layers.h"
#include "products/compute/node/layers.h"
#include "products/network/node/private.h"

#include <stdio.h>
#include <unistd.h>

enum { SIZE = 5 << 20 };

struct stored_layer {
    struct dsdn_layer layer;
    bool is_private;
};

static int action_store(struct dsdn *client, void *argument, struct dsdn_error *error)
{
    struct stored_layer *s = argument;
    static uint8_t bytes[SIZE];
    int rc = test_file_read(&(struct test_file){.seed = s->is_private, .size = SIZE}, 0, bytes, SIZE);
    if (!rc) rc = dsdn_io_write_file(&dsdn_io_system, "layer", bytes, SIZE, error);
    if (!rc) rc = dsdn_layer_hash("layer", &s->layer, error);
    if (rc || (rc = agent_begin(client, AGENT_WRITES, error))) return rc;
    return agent_end(
        client, client_layer_store(client, &s->layer, "layer",
                                   &(struct layer_terms){.is_private = s->is_private, .copies = 1}, error));
}

static struct node_service *node(void)
{
    return (struct node_service *)daemon_host(network.nodes[0]);
}

/* Returns the layer's file, which the cache may remove from then on. */
static const char *use(struct dsdn_layer layer, enum layer_form form, int expected, uint64_t transferred)
{
    static char path[PATH_MAX];
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct dsdn_layer found;
    struct layer_set *set;
    uint64_t before = layers_usage(node()->layers).fetched_bytes;
    SIM_CHECK(!layers_acquire(node(), NULL, &layer, 1, form, &set, &error), "%s", error.message);
    for (int seconds = 0; seconds < 600 && layers_status(set, NULL) == DSDN_E_AGAIN; seconds++)
        sim_run(SECOND);
    SIM_CHECK(layers_status(set, &error) == expected, "not %s: %s", dsdn_error_name(expected), error.message);
    SIM_CHECK(layers_usage(node()->layers).fetched_bytes - before == transferred,
              "it did not fetch %llu bytes", (unsigned long long)transferred);
    (void)snprintf(path, sizeof path, "%s", layers_path(set, 0));
    SIM_CHECK(expected || (!dsdn_layer_hash(path, &found, NULL) && dsdn_equal32(found.hash, layer.hash)),
              "the cached file differs");
    layers_release(set);
    sim_run(10 * SECOND);
    return path;
}

static void restart(bool with_images)
{
    daemon_kill(network.nodes[0]);
    network.nodes[0]->options.node.images = with_images; /* without slots, only the cache runs */
    daemon_start(network.nodes[0]);
    sim_run(MINUTE);
}

static void refuses_false_layers(const struct dsdn_layer *open, const struct dsdn_layer *secret)
{
    struct dsdn_layer other_hash = *open, other_size = *open, missing = *open, other_key = *secret;
    other_hash.hash[0]++;
    other_size.size += DSDN_LAYER_BLOCK;
    missing.object[0]++;
    other_key.key[0]++;
    use(other_hash, LAYERS_UNCHECKED, DSDN_E_CHECKSUM, 0);
    use(other_size, LAYERS_UNCHECKED, DSDN_E_CHECKSUM, 0);
    use(missing, LAYERS_UNCHECKED, DSDN_E_NOT_FOUND, 0);
    use(other_key, LAYERS_UNCHECKED, DSDN_E_NOT_FOUND, 0);
    missing.size = DSDN_LAYER_BYTES_MAX;
    use(missing, LAYERS_UNCHECKED, DSDN_E_NO_SPACE, 0);
    SIM_CHECK(!layers_usage(node()->layers).bytes, "false layers take space");
}

/* The cache has 1,024 MiB.  A set is refused before anything is fetched, so its layer need not exist. */
static struct layer_set *hold(uint8_t owner, uint8_t name, uint64_t mib, enum layer_form form, int expected)
{
    const struct dsdn_layer layer = {.object = {name}, .hash = {name}, .size = mib << 20};
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct layer_set *set;
    SIM_CHECK(!layers_acquire(node(), owner ? (const uint8_t[32]){owner} : NULL, &layer, 1, form, &set, &error),
              "%s", error.message);
    SIM_CHECK(layers_status(set, &error) == expected, "layer %u of owner %u is not %s: %s", name, owner,
              dsdn_error_name(expected), error.message);
    return set;
}

static void gives_each_owner_half(void)
{
    /* Outside a simulated process, the cache sees the real disk. */
    if (layers_usage(node()->layers).limit != UINT64_C(1) << 30) {
        puts("the shares of the cache are not checked: the disk has too little free space");
        return;
    }
    struct layer_set *first = hold(1, 1, 300, LAYERS_FILES, DSDN_E_AGAIN);
    struct layer_set *refused = hold(1, 2, 213, LAYERS_FILES, DSDN_E_NO_SPACE);
    struct layer_set *rest = hold(1, 3, 212, LAYERS_FILES, DSDN_E_AGAIN);
    layers_release(refused);
    layers_release(hold(1, 1, 300, LAYERS_FILES, DSDN_E_AGAIN)); /* a layer counts once */
    layers_release(hold(2, 2, 512, LAYERS_FILES, DSDN_E_AGAIN));
    layers_release(hold(2, 2, 257, LAYERS_EXTRACTED, DSDN_E_NO_SPACE));
    layers_release(hold(0, 2, 513, LAYERS_FILES, DSDN_E_AGAIN));
    layers_release(first);
    layers_release(hold(1, 2, 300, LAYERS_FILES, DSDN_E_AGAIN));
    layers_release(rest);
    sim_run(10 * SECOND);
}

SCENARIO(layer_cache, 1)
{
    struct stored_layer open = {.is_private = false}, secret = {.is_private = true};
    network_create(seed, (struct network_plan){.nodes = 1, .users = 1, .parameters = "ring_wait_ms=0"});
    network_start();
    USER_DOES(network.users[0], action_store, &open);
    USER_DOES(network.users[0], action_store, &secret);
    network.nodes[0]->options.node.layer_cache_gb = 1;
    restart(true);
    gives_each_owner_half();
    refuses_false_layers(&open.layer, &secret.layer);
    SIM_CHECK(access(use(secret.layer, LAYERS_UNCHECKED, DSDN_OK, SIZE), F_OK) != 0,
              "a private layer lingers");
    use(open.layer, LAYERS_UNCHECKED, DSDN_OK, SIZE);
    use(open.layer, LAYERS_FILES, DSDN_E_FORMAT, 0);

    restart(true);
    const char *path = use(open.layer, LAYERS_UNCHECKED, DSDN_OK, 0);
    SIM_CHECK(truncate(path, SIZE / 2) == 0 && truncate(path, SIZE) == 0, "cannot damage the layer");
    restart(true);
    SIM_CHECK(unlink(use(open.layer, LAYERS_UNCHECKED, DSDN_OK, SIZE)) == 0, "cannot remove the layer");
    path = use(open.layer, LAYERS_UNCHECKED, DSDN_OK, SIZE);

    network.nodes[0]->machine->disk_full = true;
    sim_run(10 * SECOND);
    SIM_CHECK(access(path, F_OK) != 0, "the cache does not give way on a full disk");
    network.nodes[0]->machine->disk_full = false;
    sim_run(MINUTE);
    path = use(open.layer, LAYERS_UNCHECKED, DSDN_OK, SIZE);
    restart(false);
    SIM_CHECK(access(path, F_OK) != 0, "a node without images keeps its cache");
    daemon_stop(network.nodes[0]);
    network_end();
}
