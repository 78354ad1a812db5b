/* link: dsdn_deploy dsdn_folders dsdn_service_s3 */
/* A year of nights with the real restic, which reaches the fake network through the real S3 server. */
#include "products/storage/client/backup/stock.h"
#include "products/storage/s3/loopback.h"
#include "tests/storage/client/backup_year.h"
#include "tests/support/skip.h"

#include <jansson.h>
#include <openssl/evp.h>
#include <sodium.h>

/* ---- the host ---- */

static int open_server(void *self, struct bucket *bucket, bool writes, struct word_list *variables,
                       struct dsdn_error *error)
{
    struct s3_loopback *s3 = self;
    int rc = s3_loopback_open(s3, t.f.space, bucket, writes, error);
    word_list_add(variables, "AWS_ACCESS_KEY_ID=%s", s3->key.id);
    word_list_add(variables, "AWS_SECRET_ACCESS_KEY=%s", s3->key.secret);
    word_list_add(variables, "AWS_DEFAULT_REGION=us-east-1");
    word_list_add(variables, "RESTIC_REPOSITORY=s3:http://127.0.0.1:%u/%s", s3->port,
                  bucket_settings(bucket)->name);
    return rc;
}

static int turn_server(void *self, uint64_t *received, struct dsdn_error *error)
{
    (void)error;
    s3_loopback_turn(self);
    rig_step();
    *received = s3_api_stats(((struct s3_loopback *)self)->api).received_bytes;
    return DSDN_OK;
}

static void close_server(void *self)
{
    s3_loopback_close(self);
}

static void postpone(void *self, bool (*postpones)(void *postponer, const char *key), void *postponer)
{
    struct s3_loopback *server = self;
    server->postpones = postpones;
    server->postponer = postponer;
}

/* ---- a cheap key ----
 *
 * Each start of restic spends half a second on scrypt, and the year has thousands.  So the repository's key
 * is encrypted again with the least work factor: IV, AES-256-CTR, and Poly1305-AES. */

enum { BLOCK = 16, CHEAP_N = 2, KEY_FILE_MAX = 4096, BASE64 = sodium_base64_VARIANT_ORIGINAL };

struct user_key {
    uint8_t cipher[2 * BLOCK], k[BLOCK], r[BLOCK];
};

static size_t bytes_in_json(const json_t *file, const char *name, uint8_t bytes[KEY_FILE_MAX])
{
    const char *text = json_string_value(json_object_get(file, name));
    size_t len;
    assert_false(sodium_base642bin(bytes, KEY_FILE_MAX, text, strlen(text), NULL, &len, NULL, BASE64));
    return len;
}

static uint32_t number_in_json(const json_t *file, const char *name)
{
    return (uint32_t)json_integer_value(json_object_get(file, name));
}

static struct user_key derive_key(const json_t *file)
{
    struct word_list variables = {0};
    struct user_key key;
    uint8_t salt[KEY_FILE_MAX];
    size_t len = bytes_in_json(file, "salt", salt);
    restic_add_password(&rig.key, b.used, &variables);
    const char *password = strchr(*variables.items, '=') + 1;
    assert_false(crypto_pwhash_scryptsalsa208sha256_ll(
        (const uint8_t *)password, strlen(password), salt, len, number_in_json(file, "N"),
        number_in_json(file, "r"), number_in_json(file, "p"), (uint8_t *)&key, sizeof key));
    word_list_free(&variables);
    return key;
}

static void apply_stream(const EVP_CIPHER *cipher, const uint8_t *key, const uint8_t *iv, uint8_t *bytes,
                         size_t len)
{
    EVP_CIPHER_CTX *context = EVP_CIPHER_CTX_new();
    int done;
    assert_true(EVP_EncryptInit(context, cipher, key, iv) &&
                EVP_EncryptUpdate(context, bytes, &done, bytes, (int)len));
    EVP_CIPHER_CTX_free(context);
}

static void encrypt_cheaply(json_t *file)
{
    uint8_t data[KEY_FILE_MAX], mac_key[2 * BLOCK] = {0}, *secret = data + BLOCK;
    char text[2 * KEY_FILE_MAX];
    size_t len = bytes_in_json(file, "data", data), secret_len = len - BLOCK - BLOCK;
    struct user_key key = derive_key(file);
    apply_stream(EVP_aes_256_ctr(), key.cipher, data, secret, secret_len);
    json_object_set_new(file, "N", json_integer(CHEAP_N));
    key = derive_key(file);
    apply_stream(EVP_aes_256_ctr(), key.cipher, data, secret, secret_len);
    memcpy(mac_key, key.r, BLOCK);
    apply_stream(EVP_aes_128_ctr(), key.k, data, mac_key + BLOCK, BLOCK);
    crypto_onetimeauth_poly1305(secret + secret_len, secret, secret_len, mac_key);
    json_object_set_new(file, "data", json_string(sodium_bin2base64(text, sizeof text, data, len, BASE64)));
}

static void cheapen_key(void)
{
    struct folder_place keys;
    uint8_t *bytes, hash[32];
    char name[65];
    size_t len;
    open_in_bucket("/keys/", &keys);
    *t.listing = 0;
    RIG_OK(folder_list(&t.f, &keys, true, add_name, NULL, &rig.error));
    struct folder_place old = keys;
    old.is_folder = false;
    (void)snprintf(old.key, sizeof old.key, "keys/%.64s", t.listing);
    RIG_OK(folder_get_bytes(&t.f, &old, 0, KEY_FILE_MAX, &bytes, &len, &rig.error));
    json_t *file = json_loadb((const char *)bytes, len, 0, NULL);
    if (number_in_json(file, "N") != CHEAP_N) {
        encrypt_cheaply(file);
        char *text = json_dumps(file, JSON_COMPACT);
        dsdn_sha256(text, strlen(text), hash);
        dsdn_hex_encode(hash, sizeof hash, name);
        RIG_OK(folder_send_bytes(&t.f, bucket_key_of(text), name, &keys, &t.bucket, &rig.error));
        RIG_OK(folder_remove(&t.f, &old, &rig.error));
        free(text);
    }
    json_decref(file);
    free(bytes);
    RIG_OK(end(&keys, DSDN_OK));
}

/* ---- the cases ---- */

enum { UPLOAD_LEN = 200000 };

static void use_restic(void)
{
    static const struct dsdn_options client;
    static struct s3_loopback servers[2];
    static const struct restic_host hosts[] = {
        {&client, &servers[0], open_server, turn_server, close_server, postpone},
        {&client, &servers[1], open_server, turn_server, close_server, postpone}};
    if (restic_check_installed(hosts, &rig.error)) skip_without("restic");
    (void)signal(SIGPIPE, SIG_IGN);
    b.restic = &hosts[0];
    b.other_restic = &hosts[1];
}

static void with_restic_whatever_passes_the_check_is_restored(void **state)
{
    use_restic();
    m.after_run = cheapen_key;
    whatever_passes_the_check_is_restored(state);
}

static void plan_upload(void)
{
    static uint8_t noise[UPLOAD_LEN];
    use_restic();
    put("a/config", "settings");
    randombytes_buf(noise, sizeof noise);
    RIG_OK(dsdn_io_write_file(&dsdn_io_system, "a/upload", noise, sizeof noise, &rig.error));
    b.request.named.restic = true;
    RIG_OK(back_up(BACKUP_EDIT, "a"));
    cheapen_key();
}

static int remove_if_large(void *self, const struct folder_file *file, const struct bucket_entry *entry,
                           struct dsdn_error *error)
{
    return file->size > UPLOAD_LEN ? backup_remove_key(&t.f, self, entry->key, error) : DSDN_OK;
}

/* Two overlapping nights of release 0.4.0 left this: a pack is gone, and the record's digest agrees. */
static void a_missing_pack_fails_the_check_until_the_next_night(void **state)
{
    (void)state;
    struct backup_record record = {0};
    struct folder_place top;
    plan_upload();
    open_in_bucket("", &top);
    RIG_OK(backup_each_entry(&t.f, &top, "/data", remove_if_large, top.bucket, &rig.error));
    RIG_OK(backup_record_read(&t.f, top.bucket, &record, &rig.error));
    RIG_OK(backup_digest(&t.f, &top, "/", &record.results->digest, &rig.error));
    record.packs = record.packs_generation = 0;
    RIG_OK(end(&top, backup_record_replace(&t.f, top.bucket, &record, NULL, &rig.error)));
    backup_record_free(&record);
    pass_hours(1);
    forge_snapshot(0, rig.net->time_ms);
    FAILS(INCOMPLETE, "which does not exist", check());
    pass_hours(1);
    RIG_OK(back_up(BACKUP_PLANNED, ""));
    RIG_OK(check());
    RIG_OK(restore());
    assert_int_equal(hash_tree(RESTORED("a")), hash_tree("a"));
}

/* restic stores nothing for it, since the repository still has the data that the server's night prunes. */
static void back_up_copy(void)
{
    const uint64_t before = rig.net->count.pushed_bytes;
    assert_int_equal(back_up_other(BACKUP_ONCE, "d"), DSDN_OK);
    assert_in_range(rig.net->count.pushed_bytes - before, 1, UPLOAD_LEN);
}

static void a_night_that_loses_prunes_nothing(void **state)
{
    (void)state;
    plan_upload();
    RIG_OK(back_up(BACKUP_PLANNED, ""));
    SHELL("mkdir -p d other/a other/home && mv a/upload d");
    b.before_record = back_up_copy;
    RIG_OK(back_up(BACKUP_PLANNED, ""));
    assert_non_null(strstr(b.said, "starts again"));
    RIG_OK(restore());
    assert_int_equal(hash_tree(RESTORED("d")), hash_tree("d"));
    assert_int_equal(hash_tree(RESTORED("a")), hash_tree("a"));
}

/* A neighbour whose night has lost leaves such an index, of packs that the winner has pruned. */
static void a_stray_index_is_no_news(void **state)
{
    struct folder_place folder;
    uint8_t *bytes;
    char name[65];
    size_t len;
    (void)state;
    plan_upload();
    open_in_bucket("/index/", &folder);
    *t.listing = 0;
    RIG_OK(folder_list(&t.f, &folder, true, add_name, NULL, &rig.error));
    (void)snprintf(name, sizeof name, "%.64s", t.listing);
    struct folder_place file = {.bucket = folder.bucket, .exists = true};
    (void)snprintf(file.key, sizeof file.key, "index/%s", name);
    RIG_OK(end(&folder, folder_get_bytes(&t.f, &file, 0, UPLOAD_LEN, &bytes, &len, &rig.error)));
    assert_false(unlink("a/upload"));
    RIG_OK(back_up(BACKUP_PLANNED, ""));
    open_in_bucket("/index/", &folder);
    RIG_OK(end(&folder, folder_send_bytes(&t.f, (struct dsdn_view){bytes, len}, name, &folder, &t.bucket,
                                          &rig.error)));
    free(bytes);
    RIG_OK(back_up(BACKUP_PLANNED, ""));
    assert_string_equal(b.said, "");
    RIG_OK(restore());
    assert_int_equal(hash_tree(RESTORED("a")), hash_tree("a"));
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, backup_setup, rig_teardown)
    const struct CMUnitTest tests[] = {
        TEST(a_missing_pack_fails_the_check_until_the_next_night),
        TEST(a_night_that_loses_prunes_nothing),
        TEST(a_stray_index_is_no_news),
        TEST(with_restic_whatever_passes_the_check_is_restored),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
