/* link: dsdn_folders dsdn_client */
/* What stops a public upload, and what does not. */
#include "products/storage/client/files/car_secrets.h"
#include "products/storage/buckets/stream.h"
#include "products/storage/formats/car/car.h"
#include "tests/support/folders_rig.h"

#define KEY "-----BEGIN PRIVATE KEY-----\n"

static int setup_public(void **state)
{
    setup(state);
    t.bucket.settings.enc = DSDN_FILE_PLAIN;
    put("in/index.html", "<h1>Shop</h1>");
    return 0;
}

static void assert_refused(int rc, const char *name)
{
    struct folder_place place;
    if (rc != DSDN_E_USAGE || !strstr(rig.error.message, name) || !strstr(rig.error.message, "allow_secrets"))
        fail_msg("%s: %d, %s", name, rc, rig.error.message);
    RIG_OK(begin("dsdn://site", FOLDER_NEW, &place));
    assert_null(place.bucket);
}

static void one_secret_stops_all_files(void **state)
{
    static const char *const secrets[][2] = {{"in/.env", "A=1"},
                                             {"in/api/.env.production", "A=1"},
                                             {"in/prod.env", "A=1"},
                                             {"in/lib/.git/", "HEAD"},
                                             {"in/.aws/", "config"},
                                             {"in/notes.txt", KEY},
                                             {"in/chain.pem", "-----BEGIN CERTIFICATE-----\n" KEY},
                                             {"in/server.crt", "-----BEGIN CERTIFICATE-----\n" KEY},
                                             {"in/key.txt", "\xef\xbb\xbf\r\n" KEY},
                                             {"in/key.bin", "\x30\x06\x02\x01\x01\x04\x01k"},
                                             {"in/web1", "dsdn-server-1:web1:00:00"},
                                             {"in/access.keys", "{\"token_key\": \"00\"}"},
                                             {"in/.kube/config", "  user:\n    token: a"},
                                             {"in/.config/rclone/rclone.conf", "secret_access_key = a"},
                                             {"in/.restic-password", "a"},
                                             {"in/.vault-token", "a"},
                                             {"in/.npmrc", "//example.org/:_authToken=a"},
                                             {"in/.htpasswd", "a:b"},
                                             {"in/.bash_history", "ls"},
                                             {"in/app.js", "key = 'at-home-1'"},
                                             {"in/dump.sql", "INSERT"}};
    (void)state;
    put(".env", "TOKEN=at-home-1");
    put("in/.gitignore", "*.sql");
    for (size_t i = 0; i < sizeof secrets / sizeof *secrets; i++) {
        char path[64];
        const char *name = secrets[i][0];
        (void)snprintf(path, sizeof path, "%s%s", name, name[strlen(name) - 1] == '/' ? secrets[i][1] : "");
        put(path, secrets[i][1]);
        assert_refused(up("in", "dsdn://site"), name);
        assert_false(unlink(path));
    }
    put("in/.env", "A=\xff\xfe");
    t.options.excludes = (const char *[]){".env"};
    t.options.exclude_cnt = 1;
    assert_refused(up("in", "dsdn://site"), "cannot be searched");
    t.options.allow_secrets = true;
    put("in/notes.txt", KEY);
    RIG_OK(up("in", "dsdn://site"));
    assert_non_null(strstr(list("dsdn://site", true), "notes.txt"));
}

static void no_other_file_is_dropped(void **state)
{
    (void)state;
    put("in/.env.example", "TOKEN=your-api-key");
    put("in/.gitignore", "*.css");
    put("in/.npmrc", "engine-strict=true");
    put("in/.ssh/id_rsa.pub", "ssh-rsa A");
    put("in/.well-known/security.txt", "Contact: a");
    put("in/cert.pem", "-----BEGIN CERTIFICATE-----");
    put("in/cert.der", "\x30\x05\x30\x03\x02\x01\x01");
    put("in/data.sql", "INSERT");
    put("in/manual.md", "A key begins with " KEY);
    put("in/style.css", "a {}");
    RIG_OK(up("in", "dsdn://site"));
    assert_string_equal(list("dsdn://site", true),
                        ".env.example .gitignore .npmrc .ssh/id_rsa.pub .well-known/security.txt "
                        "cert.der cert.pem data.sql index.html manual.md style.css ");
}

static void a_link_does_not_hide_the_folder_of_a_file(void **state)
{
    (void)state;
    put("home/.aws/sso/cache/session", "a token");
    assert_false(symlink("home/.aws/sso/cache/session", "notes.txt") || symlink("home/.aws/sso", "assets"));
    assert_refused(up("notes.txt", "dsdn://site/notes.txt"), "/home/.aws/");
    assert_refused(up("assets/", "dsdn://site"), "/home/.aws/");
}

static void write_key(void)
{
    put("in/notes.txt", KEY);
}

static void a_file_that_changes_after_the_check_is_checked_again(void **state)
{
    (void)state;
    put("in/notes.txt", "harmless");
    t.on_fund = write_key;
    assert_int_equal(up("in", "dsdn://site"), DSDN_E_INCOMPLETE);
    assert_string_equal(list("dsdn://site", true), "index.html ");
}

static int send_text_at(off_t offset, const char *text)
{
    struct folder_place place;
    const int fd = open("stream", O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    assert_int_equal(pwrite(fd, text, strlen(text), offset), strlen(text));
    RIG_OK(begin("dsdn://site/stream", FOLDER_NEW, &place));
    const int rc = end(
        &place, folder_send(&t.f, &(struct folder_source){NULL, "", fd}, 1, &place, &t.bucket, &rig.error));
    close(fd);
    return rc;
}

static void a_stream_is_searched_across_its_pieces(void **state)
{
    struct folder_place place;
    (void)state;
    put(".env", "TOKEN=at-home-1");
    RIG_OK(begin("dsdn://site", FOLDER_NEW, &place));
    assert_refused(
        end(&place, folder_send_bytes(&t.f, bucket_key_of("A=1"), ".env", &place, &t.bucket, &rig.error)),
        ".env");
    assert_refused(send_text_at(BUCKET_FEED_MAX - 4, "at-home-1"), "stream");
    assert_int_equal(send_text_at((off_t)2 * BUCKET_FEED_MAX - 4, "at-home-1"), DSDN_E_USAGE);
    assert_string_equal(list("dsdn://site", true), "");
    RIG_OK(send_text_at((off_t)2 * BUCKET_FEED_MAX - 4, "harmless"));
    RIG_OK(down("dsdn://site", "out"));
    assert_int_equal(system("cmp stream out/stream"), 0); /* NOLINT(cert-env33-c): a constant */
}

/* ---- CAR files ---- */

static int read_once(void *self, struct dsdn_view *bytes, struct dsdn_error *error)
{
    (void)error;
    *bytes = *(struct dsdn_view *)self;
    *(struct dsdn_view *)self = (struct dsdn_view){bytes->bytes, 0};
    return DSDN_OK;
}

/* The block is a node of UnixFS. */
static int check_block(const char *block)
{
    uint8_t section[128] = {(uint8_t)(34 + strlen(block)), 0x12, 32};
    memcpy(section + 35, block, strlen(block) + 1);
    struct dsdn_view rest = {section, 35 + strlen(block)};
    struct car_reader reader = {.read = read_once, .self = &rest};
    const int rc = client_car_check_secrets(NULL, &(struct car_job){.path = NULL}, &reader, &rig.error);
    car_reader_free(&reader);
    return rc;
}

static void a_car_file_shows_its_names_and_blocks(void **state)
{
    (void)state;
    assert_refused(check_block("\22\6\22\4.env"), ".env");
    assert_refused(check_block("\22\6\22\4.git"), ".git/");
    assert_refused(check_block("\12\40\10\2\22\34" KEY), "the block Qm");
    RIG_OK(check_block("\22\6\22\4.css"));
    RIG_OK(check_block("\22\177\22\4.env"));
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup_public, rig_teardown)
    const struct CMUnitTest tests[] = {
        TEST(one_secret_stops_all_files),
        TEST(no_other_file_is_dropped),
        TEST(a_link_does_not_hide_the_folder_of_a_file),
        TEST(a_file_that_changes_after_the_check_is_checked_again),
        TEST(a_stream_is_searched_across_its_pieces),
        TEST(a_car_file_shows_its_names_and_blocks),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
