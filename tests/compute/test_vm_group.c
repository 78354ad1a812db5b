/* link: --wrap=mkdir --wrap=write */
/* What is written to and read from the files of a cgroup.  Ordinary files stand in for the kernel's, so that
 * this runs on any machine; test_vm shows the effect where there is a cgroup. */
#include "products/compute/runtimes/vm/allowance.h"
#include "products/compute/runtimes/vm/group.h"
#include "tests/support/scratch.h"

#include <errno.h>
#include <limits.h>

static const char *const controls[] = {"memory.max", "memory.oom.group", "pids.max", "cgroup.procs", "memory.swap.max"};
static const char *missing; /* the control that a new group lacks */
static struct path above;
static struct dsdn_vm_options options;

static void put(const struct path *group, const char *name, const char *text)
{
    spew(sub(group, name).text, (const uint8_t *)text, strlen(text));
}

static struct path path_of(const char *text)
{
    struct path path;
    (void)snprintf(path.text, sizeof path.text, "%s", text);
    return path;
}

__typeof__(mkdir) __real_mkdir, __wrap_mkdir;
int __wrap_mkdir(const char *path, mode_t mode)
{
    const struct path group = path_of(path);
    int rc = __real_mkdir(path, mode);
    for (size_t i = 0; !rc && strstr(path, "/dsdn-vm-") && i < sizeof controls / sizeof *controls; i++)
        if (strcmp(controls[i], missing) != 0) put(&group, controls[i], "");
    return rc;
}

static void assert_holds(const char *group, const char *name, uint64_t value)
{
    const struct path dir = path_of(group);
    char text[32];
    size_t len;
    uint8_t *bytes = slurp(sub(&dir, name).text, &len);
    assert_int_equal(len, snprintf(text, sizeof text, "%llu", (unsigned long long)value));
    assert_memory_equal(bytes, text, len);
    free(bytes);
}

static int begin(void **state)
{
    static const uint8_t image[64] = "\177ELF\2";
    (void)state;
    above = scratch_make();
    missing = "";
    options = (struct dsdn_vm_options){.image = {image, sizeof image}, .cgroup = above.text, .memory_bytes = UINT64_C(5) << 30, .processes = 7};
    return 0;
}

static int end(void **state)
{
    (void)state;
    scratch_remove(&above);
    return 0;
}

static void a_group_gets_every_limit(void **state)
{
    char *group;
    (void)state;
    assert_int_equal(dsdn_vm_group_enter(&options, getpid(), &group, NULL), DSDN_OK);
    assert_holds(group, "memory.max", options.memory_bytes);
    assert_holds(group, "memory.oom.group", 1);
    assert_holds(group, "memory.swap.max", 0);
    assert_holds(group, "pids.max", dsdn_vm_allowance_of(&options).tasks);
    assert_holds(group, "cgroup.procs", (uint64_t)getpid());
    dsdn_vm_group_leave(group);
}

static void only_the_limit_of_swap_may_be_missing(void **state)
{
    for (size_t i = 0; i < sizeof controls / sizeof *controls; i++) {
        struct dsdn_error error = DSDN_ERROR_INIT;
        char *group;
        missing = controls[i];
        bool needed = strcmp(missing, "memory.swap.max") != 0;
        assert_int_equal(dsdn_vm_group_enter(&options, getpid(), &group, &error), needed ? DSDN_E_IO : DSDN_OK);
        if (needed) assert_non_null(strstr(error.message, missing));
        dsdn_vm_group_leave(group);
        end(state);
        begin(state);
    }
}

static void only_groups_of_dead_programs_are_removed(void **state)
{
    static const char *const names[] = {"dsdn-vm-2000000000", "dsdn-vm-1", "service-2000000000"};
    char *group;
    (void)state;
    for (size_t i = 0; i < 3; i++) assert_int_equal(__real_mkdir(sub(&above, names[i]).text, 0700), 0);
    assert_int_equal(dsdn_vm_group_enter(&options, INT_MAX, &group, NULL), DSDN_OK);
    for (size_t i = 0; i < 3; i++) assert_int_equal(access(sub(&above, names[i]).text, F_OK) == 0, i > 0);
    dsdn_vm_group_leave(group);
}

static void usage_is_in_nanoseconds_and_bytes(void **state)
{
    uint64_t ns = 1, bytes = 2;
    (void)state;
    dsdn_vm_group_usage(above.text, &ns, &bytes);
    assert_true(ns == 1 && bytes == 2);
    put(&above, "cpu.stat", "user_usec 7\nusage_usec 5000000001\nsystem_usec 9\n");
    put(&above, "memory.peak", "6000000000\n");
    dsdn_vm_group_usage(above.text, &ns, &bytes);
    assert_int_equal(ns, 5000000001000);
    assert_int_equal(bytes, 6000000000);
}

static void without_a_group_processes_share_the_memory(void **state)
{
    (void)state;
    struct dsdn_vm_allowance a = dsdn_vm_allowance_of(&options);
    assert_true(!a.one_process && a.socket_pairs && a.tasks == 8 && a.data == options.memory_bytes && a.address_space == UINT64_MAX);
    options.cgroup = NULL;
    a = dsdn_vm_allowance_of(&options);
    assert_true(!a.one_process && !a.socket_pairs && a.tasks == 8 && a.data == options.memory_bytes / 7 && a.address_space == a.data);
    options.processes = 1;
    a = dsdn_vm_allowance_of(&options);
    assert_true(a.one_process && a.socket_pairs && a.tasks == 34 && a.data == options.memory_bytes && a.address_space == a.data);
}

static const char *busy; /* the value that the kernel refuses */
static bool pids_enabled;

__typeof__(write) __real_write, __wrap_write;
ssize_t __wrap_write(int fd, const void *bytes, size_t len)
{
    if (busy && len == strlen(busy) && memcmp(bytes, busy, len) == 0) return errno = EBUSY, -1;
    pids_enabled |= len == 5 && memcmp(bytes, "+pids", len) == 0;
    return __real_write(fd, bytes, len);
}

static void a_refused_write_is_reported(void **state)
{
    (void)state;
    static const char *const cases[][2] = {{"+memory", "has processes of its own"},
                                           {"0", "lacks memory.swap.max"},
                                           {NULL, "a cgroup of its own"}};
    put(&above, "cgroup.subtree_control", "");
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct dsdn_error error = DSDN_ERROR_INIT;
        char *group;
        busy = cases[i][0];
        assert_int_equal(dsdn_vm_group_enter(&options, 1, &group, &error), DSDN_E_IO);
        assert_non_null(strstr(error.message, cases[i][1]));
        assert_int_equal(pids_enabled, i > 0);
        dsdn_vm_group_leave(group);
    }
}

static void a_group_of_a_reused_process_id_is_replaced(void **state)
{
    (void)state;
    char *group;
    assert_int_equal(__real_mkdir(sub(&above, "dsdn-vm-1").text, 0700), 0);
    assert_int_equal(dsdn_vm_group_enter(&options, 1, &group, NULL), DSDN_OK);
    dsdn_vm_group_leave(group);
}

static void usage_without_a_number_is_ignored(void **state)
{
    (void)state;
    uint64_t ns = 1, bytes = 2;
    put(&above, "cpu.stat", "user_usec 7\n");
    put(&above, "memory.peak", "max\n");
    dsdn_vm_group_usage(above.text, &ns, &bytes);
    assert_true(ns == 1 && bytes == 2);
}

int main(void)
{
#define CASE(f) cmocka_unit_test_setup_teardown(f, begin, end)
    const struct CMUnitTest tests[] = {CASE(a_group_gets_every_limit),
                                       CASE(only_the_limit_of_swap_may_be_missing),
                                       CASE(only_groups_of_dead_programs_are_removed),
                                       CASE(usage_is_in_nanoseconds_and_bytes),
                                       CASE(without_a_group_processes_share_the_memory),
                                       CASE(a_refused_write_is_reported),
                                       CASE(a_group_of_a_reused_process_id_is_replaced),
                                       CASE(usage_without_a_number_is_ignored)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
