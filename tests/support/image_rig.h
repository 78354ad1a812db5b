/* image_rig.h: an image of two extracted layers, whose command is tests/vm/command.c.  DSDN_CGROUP names a
 * cgroup to run it in, as for test_vm. */
#ifndef DSDN_TESTS_IMAGE_RIG_H
#define DSDN_TESTS_IMAGE_RIG_H

#include "products/compute/runtimes/image/run.h"
#include "products/compute/runtimes/vm/identity.h"
#include "tests/support/scratch.h"
#include "tests/support/skip.h"

static struct path scratch, lower, upper;
static struct dsdn_error error;
static struct dsdn_run *run;
static bool unable;

static inline void give_to_sandbox(const char *path)
{
    uid_t user = dsdn_vm_host_user();
    if (user != geteuid()) assert_int_equal(lchown(path, user, user), 0);
}

/* Without a text it makes a directory. */
static inline struct path put(const struct path *folder, const char *name, const char *text)
{
    struct path path = sub(folder, name);
    if (text)
        spew(path.text, (const uint8_t *)text, strlen(text));
    else
        assert_int_equal(mkdir(path.text, 0755), 0);
    give_to_sandbox(path.text);
    return path;
}

static inline int make_layers(void **state)
{
    size_t len;
    uint8_t *program = slurp(DSDN_VM_COMMAND, &len);
    (void)state;
    scratch = scratch_make();
    lower = put(&scratch, "lower", NULL);
    upper = put(&scratch, "upper", NULL);
    put(&lower, "bin", NULL);
    put(&lower, "both", "lower;");
    put(&upper, "both", "upper;");
    struct path command = sub(&lower, "bin/do");
    spew(command.text, program, len);
    free(program);
    unable = dsdn_run_able(getenv("DSDN_CGROUP"), &error) != DSDN_OK;
    if (unable) print_message("%s\n", error.message);
    if (unable)
        assert_true(!getenv("DSDN_CGROUP") &&
                    (strstr(error.message, "machine lacks") || strstr(error.message, "unshare -r")));
    return chmod(command.text, 0755);
}

static inline int remove_layers(void **state)
{
    (void)state;
    dsdn_run_end(run);
    scratch_remove(&scratch);
    return 0;
}

static inline struct dsdn_run_spec spec_of(const char *command)
{
    static char text[1024];
    static const char *words[128];
    struct dsdn_run_spec spec = {.layers = {{.folder = lower.text}, {.folder = upper.text}},
                                 .layer_cnt = 2,
                                 .command = words,
                                 .memory_bytes = 32 << 20,
                                 .disk_bytes = 8 << 20,
                                 .tasks = 8,
                                 .cgroup = getenv("DSDN_CGROUP")};
    if (unable) skip_without(THE_SANDBOX);
    (void)snprintf(text, sizeof text, "%s", command);
    for (char *rest = text; rest;) words[spec.command_cnt++] = strsep(&rest, " ");
    return spec;
}

static inline void start(struct dsdn_run_spec spec)
{
    dsdn_run_end(run);
    if (dsdn_run_start(&spec, &run, &error)) fail_msg("%s", error.message);
}

#endif
