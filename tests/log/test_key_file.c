/* link: --wrap=fsync */
/* Key files are private and durable, and are never overwritten. */
#include "log/key_file.h"
#include "log/ssh_agent.h"
#include "tests/support/scratch.h"

#include <errno.h>

static char synced[8];      /* f: a file with content, d: a directory */
static size_t failing_sync; /* counted from 1 */

int __wrap_fsync(int fd);
int __wrap_fsync(int fd)
{
    struct stat status;
    size_t cnt = strlen(synced);
    assert_int_equal(fstat(fd, &status), 0);
    if (cnt + 1 < sizeof synced) synced[cnt] = S_ISDIR(status.st_mode) ? 'd' : status.st_size ? 'f' : '?';
    errno = EIO;
    return cnt + 1 == failing_sync ? -1 : 0;
}

static void test_a_key_is_durable_or_absent(void **state)
{
    struct path dir = scratch_make(), file = sub(&dir, "key");
    struct dsdn_sign_key key;
    (void)state;
    for (failing_sync = 1; failing_sync <= 3; failing_sync++) {
        bool fails = failing_sync < 3;
        memset(synced, 0, sizeof synced);
        assert_int_equal(dsdn_key_file_make(file.text, &key, NULL), fails ? DSDN_E_IO : DSDN_OK);
        assert_string_equal(synced, failing_sync == 1 ? "f" : "fd");
        assert_int_equal(scratch_count(dir.text), !fails);
        assert_int_equal(dsdn_zero32(key.secret), fails);
    }
    failing_sync = 0;
    scratch_remove(&dir);
}

static void test_a_key_is_private_and_never_replaced(void **state)
{
    struct path dir = scratch_make(), file = sub(&dir, "key");
    struct dsdn_sign_key key, other;
    struct stat status;
    (void)state;
    mode_t mask = umask(0);
    assert_int_equal(dsdn_key_file_make(file.text, &key, NULL), DSDN_OK);
    umask(mask);
    assert_int_equal(stat(file.text, &status), 0);
    assert_int_equal(status.st_mode & 0777, 0600);
    assert_int_equal(dsdn_key_file_make(file.text, &other, NULL), DSDN_E_EXISTS);
    for (mode_t bit = 1; bit <= 0200; bit *= 2) {
        assert_int_equal(chmod(file.text, 0400 | bit), 0);
        assert_int_equal(dsdn_key_file_load(file.text, &other, NULL), bit & 077 ? DSDN_E_USAGE : DSDN_OK);
        assert_int_equal(dsdn_key_file_read(file.text, &other, NULL), DSDN_OK);
        assert_memory_equal(&key, &other, sizeof key);
    }
    scratch_remove(&dir);
}

static void test_external_keys(void **state)
{
    static const size_t fields[] = {9, 10, 74, 75, 139, 140}; /* each separator, and what follows it */
    struct path dir = scratch_make(), file = sub(&dir, "key");
    struct dsdn_external_signer unknown = {.sign = NULL};
    struct dsdn_sign_key held, key, loaded;
    const uint8_t local[32] = {7, [31] = 8};
    size_t len;
    (void)state;
    dsdn_sign_key_from_seed(&held, (uint8_t[32]){1});
    dsdn_external_key_init(&key, held.public_key, local, &unknown);
    assert_int_equal(dsdn_key_file_write(file.text, &key, NULL), DSDN_E_USAGE);
    assert_int_equal(dsdn_agent_key("/no/agent", held.public_key, local, &key, NULL), DSDN_OK);
    assert_int_equal(dsdn_key_file_write(file.text, &key, NULL), DSDN_OK);
    assert_int_equal(dsdn_key_file_load(file.text, &loaded, NULL), DSDN_OK);
    assert_memory_equal(&key, &loaded, sizeof key);
    assert_memory_equal(loaded.secret, local, 32);

    uint8_t *text = slurp(file.text, &len);
    for (size_t i = 0; i < sizeof fields / sizeof *fields; i++) {
        struct dsdn_error error = DSDN_ERROR_INIT;
        uint8_t good = text[fields[i]];
        text[fields[i]] = 'z';
        spew(file.text, text, len);
        text[fields[i]] = good;
        assert_int_equal(dsdn_key_file_load(file.text, &loaded, &error), DSDN_E_USAGE);
        assert_string_equal(error.file, file.text);
    }
    free(text);
    scratch_remove(&dir);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_key_is_durable_or_absent),
        cmocka_unit_test(test_a_key_is_private_and_never_replaced),
        cmocka_unit_test(test_external_keys),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
