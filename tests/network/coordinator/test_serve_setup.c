/* link: --wrap=clock_ticks --wrap=clock_time --wrap=mock_primary_start --wrap=mock_primary_url
   --wrap=genesis_create --wrap=mock_primary_stop --wrap=dsdn_io_sync_parent */
/* What `dsdn-coordinator serve` prepares before it runs. */
#include "tests/services/stubs.h"

#include "products/network/coordinator/mock.h"
#include "products/network/coordinator/serving.h"

static const uint8_t ns[DSDN_NAMESPACE_LEN] = {[DSDN_NAMESPACE_LEN - 2] = 1};
static struct path dir;
static struct serving s;
static struct coordinator_api api;
static struct coordinator_options options;
static struct genesis_options created;
static struct dsdn_error error;
static char synced[256]; /* the names that were made durable */

STUB(int, mock_primary_start, (const char *path, struct mock_primary **out, ERROR),
     called("start %s", path + strlen(s.data)), call_fails("start", why))
STUB(const char *, mock_primary_url, (const struct mock_primary *p, uint64_t *height, uint8_t hash[32]),
     *height = hash[0] = 5, "mock-url")
STEP_VOID(mock_primary_stop, struct mock_primary *p)
STUB(int, genesis_create, (const struct genesis_options *o, struct genesis_created *out, ERROR), created = *o,
     called("create %s on %s at %s", o->network, o->chain_id, o->da), call_fails("create", why))

static int set_up(void **unused)
{
    reset_stubs();
    dir = scratch_make();
    api.mock = false;
    options =
        (struct coordinator_options){.host = {.da = "url", .log_format = "text", .quiet = true}, .api = &api};
    return setenv("HOME", dir.text, 1);
}

static int tear_down(void **unused)
{
    scratch_remove(&dir);
    return 0;
}

static int prepare(void)
{
    memset(&s, 0, sizeof s);
    *calls = *synced = 0;
    return serving_open(&s, &options, &(struct genesis_options){.chain_id = "chain"}, &error);
}

static void a_new_network_is_created_in_the_home_directory(void **unused)
{
    struct path data = sub(&dir, ".dsdn/coordinator");
    struct stat status;
    assert_int_equal(prepare(), DSDN_E_USAGE);
    options.ns = ns;
    fail_call(1, DSDN_E_IO);
    assert_int_equal(prepare(), DSDN_E_IO);
    assert_int_equal(prepare(), 0);
    assert_calls("create dsdn on chain at url");
    assert_string_equal(s.options.host.data, data.text);
    assert_string_equal(created.output, sub(&data, "genesis.json").text);
    assert_string_equal(created.key, sub(&data, "key").text);
    assert_true(created.ns == ns && s.options.key == created.key && s.options.host.genesis == created.output);
    serving_close(&s);
    assert_true(!stat(data.text, &status) && (status.st_mode & 0777) == 0700);
}

static void an_existing_network_is_not_replaced(void **unused)
{
    static const char *const files[] = {"genesis.json", "dsdn.toml"};
    options.host.data = dir.text;
    options.ns = ns;
    for (size_t i = 0; i < COUNT(files); i++) {
        spew_private(sub(&dir, files[i]).text, "\n");
        assert_false(prepare() || *calls || unlink(sub(&dir, files[i]).text));
    }
    options.host.peering.join = "ticket";
    assert_false(prepare() || *calls);
    options.host.genesis = "/dev/null/genesis";
    assert_int_equal(prepare(), DSDN_E_NOT_FOUND);
}

static void an_unusable_directory_is_an_error(void **unused)
{
    static char path[SERVING_PATH_CAP + 1];
    options.host.data = "/dev/null/a/b";
    assert_int_not_equal(prepare(), 0);
    assert_has(error.message, "creating the directory /dev/null/a:");
    options.host.data = memset(path, 'a', SERVING_PATH_CAP);
    assert_int_equal(prepare(), DSDN_E_USAGE);
    assert_has(error.message, "data directory is too long");
}

static void a_mock_network_is_temporary_without_a_directory(void **unused)
{
    struct path kept = sub(&dir, "kept"), data;
    api.mock = true;
    options.host.data = kept.text, options.key = "my.key", options.ns = ns;
    fail_call(1, DSDN_E_IO);
    assert_int_equal(prepare(), DSDN_E_IO);
    assert_true(!prepare() && created.ns == ns && created.key == options.key);
    serving_close(&s);
    spew_private(sub(&kept, "file").text, "x");

    options.host.data = NULL, options.ns = NULL;
    assert_false(setenv("TMPDIR", dir.text, 1) || prepare() || unsetenv("TMPDIR"));
    assert_calls("start /mock create mock on devnet-1 at mock-url");
    assert_has(s.options.host.data, "%s/dsdn-mock-", dir.text);
    assert_memory_equal(created.ns + DSDN_NAMESPACE_LEN - 10, "dsdn-mock1", 10);
    assert_true(s.options.host.pin_height == 5 && s.options.host.pin_hash[0] == 5);
    assert_true(s.options.host.poll_ms == 20 && s.options.delay_ms == 10);
    data = sub(&dir, strrchr(s.data, '/') + 1);
    assert_int_equal(symlink(kept.text, sub(&data, "link").text), 0);
    serving_close(&s);
    assert_calls("mock_primary_stop");
    assert_true(access(data.text, F_OK) && !access(sub(&kept, "file").text, F_OK));
}

STUB(int, dsdn_io_sync_parent, (const struct dsdn_io *io, const char *path, ERROR),
     strcat(synced, strrchr(path, '/')), DSDN_OK)

static void each_new_directory_is_synced(void **unused)
{
    options.ns = ns;
    assert_int_equal(prepare(), 0);
    assert_string_equal(synced, "/.dsdn/coordinator");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_new_network_is_created_in_the_home_directory),
        TEST(an_existing_network_is_not_replaced),
        TEST(an_unusable_directory_is_an_error),
        TEST(a_mock_network_is_temporary_without_a_directory),
        TEST(each_new_directory_is_synced),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
