/* image_files.c: the files that a client stores for images: catalogs, and the layers and secrets of services.
 */
#include "tests/simulator/scenario.h"

#include "products/compute/client/catalog/publish.h"
#include "products/compute/client/deploy/service/keep.h"
#include "products/compute/client/deploy/service/owned.h"
#include "log/io.h"
#include "log/key_file.h"
#include "roles/storage/chunk.h"
#include "roles/storage/queries.h"
#include "tests/simulator/platform/hosting.h"

#include <stdlib.h>
#include <sys/stat.h>

#define SUCCEEDS(call) SIM_CHECK(!(call), "%s: %s", #call, why.message)

static struct dsdn_error why;

/* It has only the superblock of EROFS. */
static struct local_image image_of(uint8_t content)
{
    const uint8_t bytes[DSDN_LAYER_BLOCK] = {content, [1024] = 0xe2, 0xe1, 0xf5, 0xe0, [1036] = 12};
    struct local_image image = {.layers = {{.size = sizeof bytes, .path = "layer"}}, .layer_cnt = 1};
    SUCCEEDS(dsdn_io_write_file(&dsdn_io_system, "layer", bytes, sizeof bytes, &why));
    dsdn_sha256(bytes, sizeof bytes, image.layers[0].hash);
    return image;
}

static void start_network(uint64_t seed)
{
    network_create(seed, (struct network_plan){.nodes = 3, .users = 2, .parameters = "ring_wait_ms=0"});
    network_start();
}

/* ---- catalogs ---- */

struct base {
    const char *name;
    uint8_t content;
};

static int action_publish(struct dsdn *client, void *argument, struct dsdn_error *error)
{
    const struct base *base = argument;
    const struct local_image image = image_of(base->content);
    struct image_source source;
    int rc = image_source_open(&source, &(struct image_settings){0}, &client->options, client, error);
    if (!rc)
        rc = catalog_publish(&source, &(struct catalog_entry){.name = base->name, .base = &image}, 1,
                             &(struct layer_terms){0}, error);
    image_source_close(&source);
    return rc;
}

/* The first user is the publisher. */
static int action_use(struct dsdn *client, void *argument, struct dsdn_error *error)
{
    const struct base *base = argument;
    struct dsdn_image_manifest manifest;
    struct image_source source;
    struct local_image image;
    struct dsdn_layer fetched;
    char publisher[65];
    dsdn_hex_encode(network.users[0]->key.public_key, 32, publisher);
    SUCCEEDS(image_source_open(&source, &(struct image_settings){.publisher = publisher}, &client->options,
                               client, &why));
    int rc = local_image_of_base(&source.builder, base->name, &image, error);
    if (!rc) {
        SUCCEEDS(image_source_manifest(&source, &image, &manifest, &why));
        SIM_CHECK(!dsdn_zero32(manifest.layers[0].object), "a published layer would be stored again");
        SUCCEEDS(source.builder.fetch_layer(&source, image.layers, base->name, &why));
        SUCCEEDS(dsdn_layer_hash(base->name, &fetched, &why));
        SIM_CHECK(dsdn_equal32(fetched.hash, image_of(base->content).layers[0].hash), "it is another base");
    }
    local_image_free(&image);
    image_source_close(&source);
    return rc;
}

SCENARIO(image_catalog, 1)
{
    struct base old = {"ruby", 1}, other = {"perl", 2}, updated = {"ruby", 3}, foreign = {"lua", 4};
    start_network(seed);
    USER_DOES(network.users[0], action_publish, &old);
    USER_DOES(network.users[0], action_publish, &other);
    USER_DOES(network.users[0], action_publish, &updated);
    USER_DOES(network.users[1], action_publish, &foreign);
    USER_DOES(network.users[1], action_use, &updated);
    USER_DOES(network.users[1], action_use, &other);
    SIM_CHECK(user_run(network.users[1], action_use, &foreign, &why) == DSDN_E_NOT_FOUND,
              "the base of another account was used");
    network_end();
}

/* ---- services; these are stopped ---- */

static const struct deploy_options shop = {.name = "shop"}, shop2 = {.name = "shop2"};

static void change_secret(struct dsdn *client, const struct deploy_options *service, char *change)
{
    SUCCEEDS(services_change_secrets(client, service, &(struct word_list){.items = &change, .cnt = 1}, &why));
}

static void check_secrets(struct dsdn *client, const struct deploy_options *service, const char *all,
                          size_t len)
{
    struct owned s;
    SUCCEEDS(owned_init(&s, client, service, &why) || owned_read_secrets(&s, &why));
    SIM_CHECK(s.secrets.len == len && memcmp(s.secrets.bytes, all, len) == 0, "the secrets are not %s", all);
    (void)owned_close(&s, DSDN_OK);
}

static struct dsdn_layer add_version(struct dsdn *client, const struct deploy_options *service,
                                     uint8_t content, bool commits)
{
    const struct local_image image = image_of(content);
    struct dsdn_image_manifest manifest;
    struct image_source source;
    struct owned s;
    char name[OWNED_FILE_CAP];
    uint8_t *bytes;
    SUCCEEDS(owned_open(&s, client, service, true, &why));
    const struct layer_terms terms = {.name = owned_file_name(&s, LAYER_NAME, name), .is_private = true};
    SUCCEEDS(image_source_open(&source, &(struct image_settings){0}, &client->options, client, &why));
    SUCCEEDS(image_source_store(&source, &image, &terms, &manifest, &why));
    image_source_close(&source);
    SUCCEEDS(dsdn_image_manifest_write(&manifest, &bytes, &s.version.manifest_len, &why));
    memcpy(s.version.manifest, bytes, s.version.manifest_len);
    free(bytes);
    s.deployment =
        (struct deployment){.intent = {INTENT_SERVICE, INTENT_LOW, INTENT_PUBLIC}, .time_ms = clock_time()};
    s.deployment.spec = intent_compile(s.deployment.intent);
    memcpy(s.deployment.name, s.name, sizeof s.name);
    memcpy(s.deployment.service.id, s.id, 32);
    SUCCEEDS(owned_close(&s, commits ? owned_commit(&s, &why) : DSDN_OK));
    return manifest.layers[0];
}

static bool is_stored(struct dsdn *client, const struct dsdn_layer *layer)
{
    SUCCEEDS(agent_begin(client, AGENT_READS, &why));
    bool stored = owned_is_stored(&(struct owned){.client = client}, layer->object);
    (void)agent_end(client, DSDN_OK);
    return stored;
}

static void check_private(void *client, const struct dsdn_entry *entry)
{
    const struct dsdn_state *s = daemon_state(network.coordinator);
    uint32_t row = dsdn_query_object(s, dsdn_public_key(client), entry->object);
    SIM_CHECK(row != DSDN_NO_ROW && !dsdn_object_at(s, row)->visibility, "a file of secrets is public");
}

static int action_change_secrets(struct dsdn *client, void *unused, struct dsdn_error *error)
{
    (void)unused;
    change_secret(client, &shop2, "KEY=other");
    change_secret(client, &shop, "KEY_ID=1");
    change_secret(client, &shop, "KEY=2");
    change_secret(client, &shop, "KEY_ID=333");
    check_secrets(client, &shop, "KEY_ID=333\0KEY=2", sizeof "KEY_ID=333\0KEY=2");
    change_secret(client, &shop, "KEY");
    change_secret(client, &shop, "KEY_ID");
    check_secrets(client, &shop, "", 0);
    change_secret(client, &shop, "KEY=last");
    return dsdn_list_files(client, NULL, check_private, client, error);
}

static int action_clean_up(struct dsdn *client, void *unused, struct dsdn_error *error)
{
    const struct dsdn_layer other = add_version(client, &shop2, 1, false),
                            earlier = add_version(client, &shop, 2, true),
                            abandoned = add_version(client, &shop, 3, false),
                            deployed = add_version(client, &shop, 4, true),
                            recent = add_version(client, &shop, 5, false);
    (void)unused, (void)error;
    SUCCEEDS(services_renew(client, &shop, true, &why));
    SIM_CHECK(is_stored(client, &earlier) && is_stored(client, &deployed), "a kept version lost its layer");
    SIM_CHECK(is_stored(client, &recent), "a deployment that may be under way lost its layer");
    SIM_CHECK(!is_stored(client, &abandoned), "an unused layer stays");
    SUCCEEDS(services_stop(client, &shop, &why));
    check_secrets(client, &shop, "KEY=last", sizeof "KEY=last");

    SUCCEEDS(services_delete(client, &shop, &why));
    SIM_CHECK(services_start(client, &shop, &why) == DSDN_E_NOT_FOUND &&
                  strstr(why.message, "no service named"),
              "the service stays");
    SIM_CHECK(!is_stored(client, &deployed) && is_stored(client, &other), "the wrong layers were deleted");
    check_secrets(client, &shop, "", 0);
    check_secrets(client, &shop2, "KEY=other", sizeof "KEY=other");
    return DSDN_OK;
}

SCENARIO(service_files, 1)
{
    start_network(seed);
    USER_DOES(network.users[0], action_change_secrets, NULL);
    USER_DOES(network.users[0], action_clean_up, NULL);
    network_end();
}

static int action_fund(struct dsdn *client, void *account, struct dsdn_error *error)
{
    return dsdn_transfer_tokens(client, account, 100 * TOKEN, NULL, error);
}

/* No node sells a slot. */
static int action_fail_and_delete(struct dsdn *client, void *data, struct dsdn_error *error)
{
    struct owned s;
    (void)error;
    SUCCEEDS(owned_open(&s, client, &shop, true, &why));
    int rc = owned_close(&s, owned_roll_out(&s, &(struct slot_plan){.cnt = 1}, OWNED_VERSION, &why));
    SIM_CHECK(rc == DSDN_E_INCOMPLETE, "%s: %s", dsdn_error_name(rc), why.message);
    SIM_CHECK(is_stored(client, data), "a failed deployment has deleted the /data of an earlier one");
    (void)add_version(client, &shop, 1, true);
    SUCCEEDS(services_stop(client, &shop, &why) || services_renew(client, &shop, true, &why));
    SIM_CHECK(is_stored(client, data), "a stop or a renewal has deleted /data");
    SUCCEEDS(services_delete(client, &shop, &why));
    SIM_CHECK(!is_stored(client, data), "/data outlives its service");
    return DSDN_OK;
}

/* The second user stores with the key of /data, as a node would. */
SCENARIO(service_data_deletion, 1)
{
    struct test_file file = {.name = "saved", .size = 100};
    struct dsdn_layer data;
    start_network(seed);
    struct user *owner = network.users[0], *node = network.users[1];
    service_data_key(&owner->key, shop.name, &node->key);
    node->options.key_file = "data.key";
    SUCCEEDS(dsdn_key_file_write(node->options.key_file, &node->key, &why));
    USER_DOES(owner, action_fund, node->key.public_key);
    USER_DOES(node, action_put, &file);
    dsdn_object_key(node->key.public_key, file.object, data.object);
    USER_DOES(owner, action_fail_and_delete, &data);
    network_end();
}

/* ---- /data that cannot be saved ---- */

static bool data_is_too_large;

/* The node finds out only when it next tries to save. */
static struct service_status answer_as_server(enum service_request kind)
{
    struct service_status status = {.probe.role = SERVICE_SERVING};
    if (kind == SERVICE_SAVE && data_is_too_large)
        (void)snprintf(status.save_failure, sizeof status.save_failure, "it is too large");
    return status;
}

/* It has `keep: none`, because the simulator has no guest that could list its files before a stop. */
static void run_shop(struct dsdn *client)
{
    struct owned s;
    (void)add_version(client, &shop, 1, true);
    SUCCEEDS(owned_open(&s, client, &shop, true, &why));
    SUCCEEDS(keep_turn_on(&s.version, KEEP_NONE, &why));
    s.deployment.service.place_cnt = 1;
    s.deployment.service.places[0] = (struct service_place){.node = {1}, .contract = {1}};
    SUCCEEDS(owned_close(&s, owned_commit(&s, &why)));
}

static void check_keeps_running(struct dsdn *client, int rc)
{
    struct deployment d;
    SIM_CHECK(rc == DSDN_E_INCOMPLETE && strstr(why.message, "too large.  `dsdn service stop shop --force`"),
              "%s: %s", dsdn_error_name(rc), why.message);
    SUCCEEDS(deploy_find(client, &shop, &d, &why));
    SIM_CHECK(d.service.place_cnt == 1, "the service was stopped");
}

static int action_replace_unsaved(struct dsdn *client, void *unused, struct dsdn_error *error)
{
    const struct deploy_options forced = {.name = shop.name, .is_public = true, .force = true};
    struct deploy_run run;
    struct deployment d;
    (void)unused;
    SUCCEEDS(mkdir("site", 0700) || dsdn_io_write_file(&dsdn_io_system, "site/index.html", "page", 4, &why));
    SUCCEEDS(deploy_project(client, "site", &forced, &d, &run, &why));
    run_shop(client);
    data_is_too_large = true;
    check_keeps_running(client, deploy_project(client, "site", &forced, &d, &run, &why));
    check_keeps_running(client, deploy_rollback(client, &shop, NULL, &d, &why));
    check_keeps_running(client, services_stop(client, &shop, &why));

    data_is_too_large = false;
    SUCCEEDS(deploy_rollback(client, &shop, NULL, &d, &why));
    run_shop(client);
    SUCCEEDS(deploy_project(client, "site", &forced, &d, &run, &why));

    run_shop(client);
    data_is_too_large = true;
    SUCCEEDS(services_stop(client, &forced, &why));
    return deploy_project(client, "site", &forced, &d, &run, error);
}

SCENARIO(service_unsaved, 1)
{
    start_network(seed);
    hosting_answer = answer_as_server;
    USER_DOES(network.users[0], action_replace_unsaved, NULL);
    hosting_answer = NULL;
    network_end();
}
