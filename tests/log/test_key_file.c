/* link: --wrap=fsync --wrap=renameat2 --wrap=free */
/* Key files are private and durable, and are never overwritten. */
#include "log/frost.h"
#include "log/key_file.h"
#include "log/ssh_agent.h"
#include "tests/support/scratch.h"
#include "tests/support/uninstrumented.h"

#include <errno.h>
#include <malloc.h>

static char synced[8];      /* f: a file with content, d: a directory */
static size_t failing_sync; /* counted from 1 */

static const char *unfinished; /* may not exist while a file is synced */
static int rename_errno, sync_errno = EIO;
static bool rival; /* another process creates the file just before the rename */

__typeof__(renameat2) __real_renameat2, __wrap_renameat2;
int __wrap_renameat2(int from_dir, const char *from, int to_dir, const char *to, unsigned flags)
{
    if (rival) spew(to, (const uint8_t *)"x", 1);
    return rename_errno ? errno = rename_errno, -1 : __real_renameat2(from_dir, from, to_dir, to, flags);
}

int __wrap_fsync(int fd);
int __wrap_fsync(int fd)
{
    struct stat status;
    size_t cnt = strlen(synced);
    assert_int_equal(fstat(fd, &status), 0);
    if (cnt + 1 < sizeof synced) synced[cnt] = S_ISDIR(status.st_mode) ? 'd' : status.st_size ? 'f' : '?';
    if (unfinished && !S_ISDIR(status.st_mode)) assert_int_equal(access(unfinished, F_OK), -1);
    errno = sync_errno;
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

static void test_a_key_is_named_once_it_is_durable(void **state)
{
    static const struct {
        int rename_errno;
        bool rival;
        size_t failing_sync;
        int code;
        off_t size; /* 0: there is no file */
    } cases[] = {{0, false, 0, DSDN_OK, 65},          {0, true, 0, DSDN_E_EXISTS, 1},
                 {EIO, false, 0, DSDN_E_IO, 0},       {EINVAL, false, 0, DSDN_OK, 65},
                 {EINVAL, true, 0, DSDN_E_EXISTS, 1}, {EINVAL, false, 2, DSDN_E_IO, 0},
                 {ENOSYS, false, 3, DSDN_E_IO, 0}};
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct path dir = scratch_make(), file = sub(&dir, "key");
        struct dsdn_sign_key key;
        struct stat status;
        memset(synced, 0, sizeof synced);
        rename_errno = cases[i].rename_errno, rival = cases[i].rival, failing_sync = cases[i].failing_sync;
        unfinished = rename_errno ? NULL : file.text;
        assert_int_equal(dsdn_key_file_make(file.text, &key, NULL), cases[i].code);
        assert_int_equal(scratch_count(dir.text), cases[i].size != 0);
        assert_int_equal(stat(file.text, &status) == 0 ? status.st_size : 0, cases[i].size);
        if (!cases[i].code) assert_int_equal(status.st_mode & 0777, 0600);
        failing_sync = strlen(synced) + 1;
        if (cases[i].size) assert_int_equal(dsdn_key_file_make(file.text, &key, NULL), DSDN_E_EXISTS);
        scratch_remove(&dir);
    }
    rename_errno = 0, failing_sync = 0;
}

#define SEED "5eed5eed5eed5eed5eed5eed5eed5eed5eed5eed5eed5eed5eed5eed5eed5eed"

static bool watches_heap, freed_secret;

__typeof__(free) __real_free, __wrap_free;
UNINSTRUMENTED void __wrap_free(void *block)
{
    if (watches_heap && block) freed_secret |= memmem(block, malloc_usable_size(block), SEED, 8) != NULL;
    __real_free(block);
}

static void test_no_copy_of_a_key_stays_on_the_heap(void **state)
{
    static const char *const texts[] = {(SEED "\xff"), (SEED "x"), SEED, ("\uFEFF\uFEFF\uFEFF\uFEFF" SEED)};
    struct path dir = scratch_make(), file = sub(&dir, "key");
    struct dsdn_sign_key key;
    (void)state;
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) {
        spew_private(file.text, texts[i]);
        watches_heap = true;
        assert_int_equal(dsdn_key_file_load(file.text, &key, NULL) == DSDN_OK, i >= 2);
        watches_heap = false;
        assert_false(freed_secret);
    }
    dsdn_frost_wipe(&key, sizeof key);
    assert_memory_equal(&key, (const uint8_t[sizeof key]){0}, sizeof key);
    assert_int_equal(chmod(dir.text, 0755), 0);
    assert_int_not_equal(dsdn_key_file_load(dir.text, &key, NULL),
                         DSDN_E_USAGE); /* only regular files must be private */
    scratch_remove(&dir);
}

static void test_a_directory_that_cannot_be_synced_at_all_is_no_error(void **state)
{
    static const int cases[][2] = {{EINVAL, DSDN_OK}, {ENOTSUP, DSDN_OK}, {EIO, DSDN_E_IO}};
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        memset(synced, 0, sizeof synced);
        failing_sync = 1;
        sync_errno = cases[i][0];
        assert_int_equal(dsdn_io_sync_dir(&dsdn_io_system, ".", NULL), cases[i][1]);
    }
    failing_sync = 0;
}

static void test_a_new_key_is_random_in_every_part(void **state)
{
    struct path dir = scratch_make();
    struct dsdn_sign_key a, b;
    (void)state;
    assert_int_equal(dsdn_key_file_make(sub(&dir, "a").text, &a, NULL), DSDN_OK);
    assert_int_equal(dsdn_key_file_make(sub(&dir, "b").text, &b, NULL), DSDN_OK);
    for (size_t at = 0; at < 32; at += 8) assert_memory_not_equal(a.secret + at, b.secret + at, 8);
    scratch_remove(&dir);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_key_is_durable_or_absent),
        cmocka_unit_test(test_a_key_is_private_and_never_replaced),
        cmocka_unit_test(test_external_keys),
        cmocka_unit_test(test_a_key_is_named_once_it_is_durable),
        cmocka_unit_test(test_no_copy_of_a_key_stays_on_the_heap),
        cmocka_unit_test(test_a_directory_that_cannot_be_synced_at_all_is_no_error),
        cmocka_unit_test(test_a_new_key_is_random_in_every_part),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
