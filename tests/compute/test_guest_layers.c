/* link: dsdn_compute */
/* Extracting layers with the real erofs-utils. */
#include "tests/support/image_rig.h"
#include "tests/support/skip.h"

#include <limits.h>
#include <spawn.h>
#include <sys/wait.h>

static struct path file, folder;
static const struct dsdn_run_layer layer = {file.text, folder.text};

static void make_file_from(struct path *tree)
{
    char program[PATH_MAX];
    int status;
    pid_t pid;
    if (unable) skip_without(THE_SANDBOX);
    if (dsdn_vm_find_tool("mkfs.erofs", "erofs-utils", program, sizeof program, &error)) skip_without("mkfs.erofs");
    file = sub(&scratch, "layer");
    folder = sub(&scratch, "tree");
    assert_int_equal(posix_spawn(&pid, program, NULL, NULL,
                                 (char *[]){program, "--quiet", file.text, tree->text, NULL}, environ),
                     0);
    assert_true(waitpid(pid, &status, 0) == pid && status == 0);
    assert_int_equal(chmod(file.text, 0600), 0);
}

static void assert_nothing_is_left(void)
{
    assert_int_equal(access(folder.text, F_OK), -1);
    assert_int_equal(access(sub(&scratch, "tree.part").text, F_OK), -1);
}

static void a_layer_is_extracted_once(void **state)
{
    struct dsdn_run_result result;
    struct dsdn_run_spec spec = spec_of("do open /both write L cat /both cat /stale");
    (void)state;
    make_file_from(&lower);
    put(&scratch, "tree.part", NULL); /* as after a crash */
    put(&scratch, "tree.part/root", NULL);
    put(&scratch, "tree.part/root/stale", "stale");
    spec.layers[0] = layer;
    spec.layer_cnt = 1;
    for (int i = 0; i < 2; i++) {
        start(spec);
        assert_int_equal(dsdn_run_wait(run, &result, &error), DSDN_OK);
        assert_int_equal(result.answer.output.len, 6);
        assert_memory_equal(result.answer.output.bytes, "Lower;", 6);
        assert_int_equal(truncate(file.text, 0), 0);
    }
    assert_int_equal(dsdn_run_evict(folder.text, &error), DSDN_OK);
    assert_nothing_is_left();
}

static void a_bad_layer_leaves_nothing(void **state)
{
    (void)state;
    make_file_from(&upper);
    spew(file.text, (uint8_t[8192]){0}, 8192);
    assert_int_equal(dsdn_run_extract(&layer, NULL, &error), DSDN_E_MALFORMED);
    assert_nothing_is_left();
    assert_int_equal(chmod(sub(&upper, "both").text, 04755), 0);
    make_file_from(&upper);
    assert_int_equal(dsdn_run_extract(&layer, NULL, &error), DSDN_E_MALFORMED);
    assert_non_null(strstr(error.message, "set-ID"));
    assert_nothing_is_left();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_layer_is_extracted_once),
        cmocka_unit_test(a_bad_layer_leaves_nothing),
    };
    return cmocka_run_group_tests(tests, make_layers, remove_layers);
}
