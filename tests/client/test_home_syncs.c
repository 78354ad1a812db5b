/* link: --wrap=fsync --wrap=rename --wrap=flock --wrap=access dsdn_wallet */
/* The syncs, locks and file modes in a client's home and a daemon's data directory. */
#include "tests/support/sync_trace.h"

#include "client/agent.h"
#include "products/storage/client/files/files.h"
#include "client/log_copy.h"
#include "client/wallet/outbox.h"
#include "log/private_dir.h"
#include "products/storage/remote/bucket_writer.h"
#include "services/host/height_cache.h"
#include "services/host/keep_log.h"
#include "services/host/p2p/config.h"
#include "products/storage/remote/s3_directory.h"
#include "tests/support/chain_util.h"

static const uint8_t genesis[32] = {1};

/* Permissions do not stop root. */
INSTEAD(int, access, (const char *path, int mode))
{
    return strcmp(path, "h/in-write-only/..") == 0 && mode == R_OK ? -1 : __real_access(path, mode);
}

static int make_home(void)
{
    int rc = dsdn_private_dir_make("h", NULL);
    assert_int_equal(access("h", F_OK), rc ? -1 : 0);
    return rc;
}

static int make_in_write_only(void)
{
    return dsdn_private_dir_make("h/in-write-only", NULL);
}

static int refuse_missing_parent(void)
{
    return dsdn_private_dir_make("missing/h", NULL) != DSDN_E_NOT_FOUND;
}

static int lock_home(void)
{
    static struct dsdn client = {.options.home = "h"};
    int fd;
    return agent_lock_file(&client, "lock", false, &fd, NULL) || close(fd);
}

static int put_file(void)
{
    return client_files_put("h", genesis, &(struct file_entry){.object = {1}, .name = "a"}, NULL);
}

static int with_a_file(void)
{
    return make_home() || put_file();
}

static int add_file(void)
{
    return client_files_add("h", &(struct file_entry){.object = {2}, .name = "b"}, NULL);
}

static int put_payment(void)
{
    struct outbox box = {.home = "h"};
    int rc = outbox_put(&box, &(struct outbox_entry){.len = 1}, NULL);
    outbox_free(&box);
    return rc;
}

static int make_writer(void)
{
    struct bucket_writer writer;
    return bucket_writer_load("h", &writer, NULL);
}

static int add_peer(void)
{
    return config_add("h", false, "127.0.0.1:1", NULL);
}

static int keep_default(void)
{
    uint64_t period_ms;
    return keep_log_choose("h", KEEP_LOG_UNSET, &period_ms, NULL);
}

static int keep_all(void)
{
    uint64_t period_ms;
    return keep_log_choose("h", 0, &period_ms, NULL);
}

static int with_a_height(void)
{
    int rc = make_home() || mkdir("h/follow", 0700);
    struct height_cache *cache = height_cache_open("h/follow", genesis, HEIGHT_CACHE_BYTES);
    height_cache_put(cache, &(struct dsdn_da_height){.height = 1});
    height_cache_close(cache);
    return rc;
}

static bool never(void *self)
{
    (void)self;
    return false;
}

static int copy_log(void)
{
    struct log_copy copy;
    int rc = client_log_copy_claim(&copy, "h", 1, NULL);
    client_log_copy_refresh(&copy, genesis, never, NULL);
    client_log_copy_release(&copy);
    return rc || access("h/follow-2", F_OK);
}

static int with_a_network(void)
{
    struct dsdn_genesis g;
    struct dsdn_text text;
    dsdn_text_init(&text, 1 << 20, 0);
    assert_false(chain_genesis(&g, &(struct chain_options){.version = 1}, NULL) ||
                 dsdn_genesis_write(&g, &text, NULL) || make_home());
    spew("h/" S3_FILE_GENESIS, (const uint8_t *)text.bytes, text.len);
    dsdn_text_free(&text);
    dsdn_genesis_free(&g);
    return 0;
}

static int prepare_s3(void)
{
    const struct dsdn_sign_key space = key_of(1);
    int rc = s3_directory_prepare(&(struct s3_setup){.home = "h", .dir = "s3", .space = &space}, NULL);
    assert_int_equal(umask(0), 0);
    return rc;
}

static int with_a_readable_leftover(void)
{
    int rc = with_a_network() || prepare_s3();
    spew("s3/" S3_FILE_KEYS ".tmp", NULL, 0);
    return rc;
}

static int change_keys(void)
{
    return s3_directory_change_keys("s3", NULL, NULL, NULL);
}

#define CHANGES_KEYS "lock s3/space.key, " REPLACES("s3", S3_FILE_KEYS)

static struct sync_case cases[] = {
    {"a new directory", NULL, make_home, "sync .", "h", 0},
    {"an existing directory", make_home, make_home, "", "h", 0},
    {"a parent that cannot be read", make_home, make_in_write_only, "", "h/in-write-only", 0},
    {"a missing parent", NULL, refuse_missing_parent, "", "", 0},
    {"lock the home", make_home, lock_home, "try h/lock", "h/lock", 0},
    {"rewrite the list of files", make_home, put_file, "lock h/files.lock, " REPLACES("h", "files"),
     "h/files.lock", 0},
    {"append to the list of files", with_a_file, add_file, "lock h/files.lock", "", 0},
    {"record a payment", make_home, put_payment, "sync h, " REPLACES("h/wallet", "#"), "h/wallet", 0},
    {"name the writer", make_home, make_writer, REPLACES("h", "writer.#") ", sync h", "", 0},
    {"add a peer", make_home, add_peer, "lock h/peers.lock, " REPLACES("h", "peers.toml"), "h/peers.lock", 0},
    {"prune by default", NULL, keep_default, "sync ., sync h", "h h/prune-log", 1 << 0 | 1 << 1},
    {"stop pruning", keep_default, keep_all, "sync h", "", 0},
    {"copy the log", with_a_height, copy_log,
     "sync h/follow-2.new/heights/000000000000, sync h/follow-2.new/heights, sync h/follow-2.new, rename "
     "h/follow-2.old, rename h/follow-2",
     "h/* h/*/heights h/*/heights/*", 0},
    {"prepare a gateway", with_a_network, prepare_s3,
     "sync ., " REPLACES("s3", S3_FILE_GENESIS) ", " REPLACES("s3", S3_FILE_SETTINGS) ", " WRITES_SECRET(
         "s3", "space.key") ", " CHANGES_KEYS,
     "s3 s3/*", 0},
    {"change access keys", with_a_readable_leftover, change_keys, CHANGES_KEYS, "s3/*", 0},
};

SYNC_CASES_MAIN(cases, NULL)
