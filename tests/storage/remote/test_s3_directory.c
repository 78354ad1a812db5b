/* link: --wrap=geteuid --wrap=lchown */
/* The data directory that `dsdn s3 init` prepares from a home.  It holds secrets, and belongs to one space of
 * one network. */
#include "tests/support/scratch.h"

#include "tests/support/chain_util.h"

#include <errno.h>

#include "products/storage/remote/s3_directory.h"
#include "tests/support/fail_call.h"

static struct path home, dir, token;
static struct dsdn_sign_key space;
static struct s3_setup setup;

static void join_network(uint8_t version)
{
    struct dsdn_genesis genesis;
    struct dsdn_text text;
    struct path file = sub(&home, S3_FILE_GENESIS);
    dsdn_text_init(&text, 1 << 20, 0);
    assert_int_equal(chain_genesis(&genesis, &(struct chain_options){.version = version}, NULL), 0);
    assert_int_equal(dsdn_genesis_write(&genesis, &text, NULL), 0);
    spew(file.text, (const uint8_t *)text.bytes, text.len);
    dsdn_text_free(&text);
    dsdn_genesis_free(&genesis);
}

static int begin(void **state)
{
    (void)state;
    umask(0);
    home = scratch_make();
    dir = sub(&home, "elsewhere");
    token = sub(&home, "write-token");
    spew_private(token.text, "secret");
    join_network(1);
    space = key_of(1);
    setup = (struct s3_setup){.home = home.text, .dir = dir.text, .space = &space, .token_file = token.text, .da = "first"};
    return 0;
}

static int end(void **state)
{
    (void)state;
    scratch_remove(&home);
    return 0;
}

/* -1: it is missing. */
static int mode_of(const char *name)
{
    struct path file = sub(&dir, name);
    struct stat status;
    return stat(file.text, &status) == 0 ? (int)(status.st_mode & 0777) : -1;
}

static bool settings_have(const char *text)
{
    struct path file = sub(&dir, S3_FILE_SETTINGS);
    size_t len;
    uint8_t *bytes = slurp(file.text, &len);
    bool found = memmem(bytes, len, text, strlen(text)) != NULL;
    free(bytes);
    return found;
}

static void only_the_owner_can_read_the_secrets(void **state)
{
    static const char *const secrets[] = {S3_FILE_SPACE_KEY, S3_FILE_KEYS, S3_FILE_TOKEN, S3_FILE_SETTINGS};
    (void)state;
    assert_int_equal(s3_directory_prepare(&setup, NULL), DSDN_OK);
    assert_int_equal(mode_of("."), 0700);
    for (size_t i = 0; i < sizeof secrets / sizeof *secrets; i++) assert_int_equal(mode_of(secrets[i]), 0600);
    assert_true(mode_of("writer") == -1 && !settings_have("DSDN_TOKEN_FILE"));
    setup.token_file = NULL;
    assert_int_equal(s3_directory_prepare(&setup, NULL), DSDN_OK);
    assert_int_equal(mode_of(S3_FILE_TOKEN), -1);
}

static void the_directory_in_the_home_shares_its_files(void **state)
{
    (void)state;
    dir = sub(&home, "s3");
    assert_int_equal(s3_directory_prepare(&setup, NULL), DSDN_OK);
    assert_true(mode_of(S3_FILE_TOKEN) == -1 && settings_have("/write-token\"\n") && mode_of("writer") != -1);
}

static void another_space_or_network_changes_nothing(void **state)
{
    struct dsdn_sign_key loaded;
    (void)state;
    assert_int_equal(s3_directory_prepare(&setup, NULL), DSDN_OK);
    setup.da = "second";
    space = key_of(2);
    assert_int_equal(s3_directory_prepare(&setup, NULL), DSDN_E_EXISTS);
    space = key_of(1);
    join_network(2);
    assert_int_equal(s3_directory_prepare(&setup, NULL), DSDN_E_EXISTS);
    join_network(1);
    setup.da = "second\"\nDSDN_OTHER=\"1";
    assert_int_equal(s3_directory_prepare(&setup, NULL), DSDN_E_USAGE);
    assert_true(settings_have("DSDN_DA=\"first\"\n"));
    assert_int_equal(s3_directory_load_space_key(dir.text, &loaded, NULL), DSDN_OK);
    assert_memory_equal(loaded.public_key, space.public_key, 32);
}

static void the_directory_of_another_program_is_refused(void **state)
{
    static const char *const marks[] = {"key", "log"};
    (void)state;
    assert_int_equal(mkdir(dir.text, 0700), 0);
    for (size_t i = 0; i < sizeof marks / sizeof *marks; i++) {
        struct path file = sub(&dir, marks[i]);
        spew_private(file.text, "");
        assert_int_equal(s3_directory_prepare(&setup, NULL), DSDN_E_EXISTS);
        assert_int_equal(unlink(file.text), 0);
    }
    assert_int_equal(s3_directory_change_keys(dir.text, NULL, NULL, NULL), DSDN_E_NOT_FOUND);
    assert_int_equal(scratch_count(dir.text), 0);
}

static void every_setting_is_written_and_a_token_path_is_made_absolute(void **state)
{
    int before = open(".", O_RDONLY | O_CLOEXEC);
    (void)state;
    dir = sub(&home, "s3");
    setup.public_da = "p", setup.coordinator = "c", setup.fallback = "f", setup.trusted_header = "h",
    setup.ca_file = "/ca";
    setup.token_file = "write-token";
    assert_int_equal(chdir(home.text), 0);
    assert_int_equal(s3_directory_prepare(&setup, NULL), DSDN_OK);
    assert_true(settings_have("DSDN_PUBLIC_DA=\"p\"\nDSDN_COORDINATOR_URL=\"c\"\nDSDN_FALLBACK=\"f\"\nDSDN_"
                              "TRUSTED_HEADER=\"h\"\n"));
    assert_true(settings_have("DSDN_TOKEN_FILE=\"/") &&
                settings_have("/write-token\"\nDSDN_CA_FILE=\"/ca\"\n"));
    setup.token_file = "missing";
    assert_int_equal(s3_directory_prepare(&setup, NULL), DSDN_OK);
    assert_true(settings_have("DSDN_TOKEN_FILE=\"missing\"\n"));
    assert_true(fchdir(before) == 0 && close(before) == 0);
}

static void a_directory_outside_the_home_gets_copies(void **state)
{
    (void)state;
    assert_true(mkdir(dir.text, 0700) == 0 && mkdir(sub(&home, "s3").text, 0700) == 0);
    spew_private(sub(&home, "dsdn.toml").text, "\n");
    spew_private(sub(&home, "peers.toml").text, "\n");
    setup.ca_file = token.text;
    assert_int_equal(s3_directory_prepare(&setup, NULL), DSDN_OK);
    assert_true(mode_of("dsdn.toml") == 0600 && mode_of("peers.toml") == 0600 && mode_of(S3_FILE_CA) == 0600);
    assert_false(settings_have("DSDN_CA_FILE"));
}

static void expect_failure(const char *reason)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    assert_int_not_equal(s3_directory_prepare(&setup, &why), DSDN_OK);
    if (!strstr(why.message, reason)) fail_msg("no \"%s\" in: %s", reason, why.message);
    assert_false(s3_directory_is_ready(dir.text));
}

static void a_failure_names_its_cause(void **state)
{
    (void)state;
    dir = sub(&home, "missing/s3");
    expect_failure("creating the directory");
    dir = sub(&home, "s3");
    assert_true(mkdir(dir.text, 0700) == 0 && mkdir(sub(&dir, S3_FILE_CA).text, 0700) == 0);
    expect_failure("removing");
    assert_int_equal(unlink(sub(&home, S3_FILE_GENESIS).text), 0);
    expect_failure("has no network yet");
}

static void a_missing_genesis_is_not_taken_for_another_network(void **state)
{
    (void)state;
    assert_int_equal(s3_directory_prepare(&setup, NULL), DSDN_OK);
    assert_int_equal(unlink(sub(&dir, S3_FILE_GENESIS).text), 0);
    assert_int_equal(s3_directory_prepare(&setup, NULL), DSDN_E_NOT_FOUND);
}

static bool as_root;
static char given_away[512];

INSTEAD(uid_t, geteuid, (void))
{
    return as_root ? 0 : __real_geteuid();
}

INSTEAD(int, lchown, (const char *path, uid_t user, gid_t group))
{
    struct stat owner;
    assert_true(!stat(dir.text, &owner) && user == owner.st_uid && group == owner.st_gid);
    if (as_root) strcat(given_away, strrchr(path, '/'));
    return call_fails("lchown", NULL) ? errno = EPERM, -1 : 0;
}

static void root_gives_every_file_to_the_owner_of_the_directory(void **unused)
{
    (void)unused;
    as_root = true;
    assert_int_equal(s3_directory_prepare(&setup, NULL), DSDN_OK);
    assert_string_equal(given_away, "/" S3_FILE_GENESIS "/" S3_FILE_TOKEN "/" S3_FILE_SETTINGS
                                    "/" S3_FILE_SPACE_KEY "/" S3_FILE_KEYS);
    assert_int_equal(umask(0), 0);
    fail_call(1, DSDN_E_IO);
    assert_true(s3_directory_change_keys(dir.text, NULL, NULL, NULL) && call_failed());
    as_root = false;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(only_the_owner_can_read_the_secrets, begin, end),
        cmocka_unit_test_setup_teardown(the_directory_in_the_home_shares_its_files, begin, end),
        cmocka_unit_test_setup_teardown(another_space_or_network_changes_nothing, begin, end),
        cmocka_unit_test_setup_teardown(the_directory_of_another_program_is_refused, begin, end),
        cmocka_unit_test_setup_teardown(every_setting_is_written_and_a_token_path_is_made_absolute, begin,
                                        end),
        cmocka_unit_test_setup_teardown(a_directory_outside_the_home_gets_copies, begin, end),
        cmocka_unit_test_setup_teardown(a_failure_names_its_cause, begin, end),
        cmocka_unit_test_setup_teardown(a_missing_genesis_is_not_taken_for_another_network, begin, end),
        cmocka_unit_test_setup_teardown(root_gives_every_file_to_the_owner_of_the_directory, begin, end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
