/* image_task.c: `dsdn-node compute -`: the self-test and the extraction of layers.  Runs are in image_run.c.
 */
#include "products/compute/node/image_task.h"

#include "log/hash.h"
#include "log/private_dir.h"
#include "products/compute/runtimes/program.h"
#include "products/compute/runtimes/vm/tool.h"

#include <errno.h>
#include <fts.h>
#include <signal.h>
#include <stdio.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

enum { NICE = 10, MEMO_PATH_CAP = PATH_MAX + 80 };

/* ---- machines ---- */

void image_qemu_stamp(uint8_t stamp[32])
{
    char path[PATH_MAX];
    struct stat about;
    memset(stamp, 0, 32);
    if (dsdn_machine_find_qemu(path, sizeof path, NULL) || stat(path, &about) != 0) return;
    const int64_t facts[] = {(int64_t)about.st_ino, about.st_size, about.st_ctim.tv_sec,
                             about.st_ctim.tv_nsec};
    dsdn_tagged(DSDN_VERSION, facts, sizeof facts, stamp);
}

/* An empty file of this name says that the machine has passed with the installed QEMU. */
static void memo_path(const struct image_task *task, const struct dsdn_machine *machine,
                      char path[MEMO_PATH_CAP])
{
    uint8_t pair[64], hash[32];
    char name[65];
    memcpy(pair, dsdn_machine_describe(machine)->hash, 32);
    image_qemu_stamp(pair + 32);
    dsdn_sha256(pair, sizeof pair, hash);
    dsdn_hex_encode(hash, 32, name);
    (void)snprintf(path, MEMO_PATH_CAP, "%s/%s", task->self_tests, name);
}

int image_task_open_machine(const struct image_task *task, const struct task_machine *machine,
                            struct dsdn_machine **out, struct dsdn_error *error)
{
    char memo[MEMO_PATH_CAP];
    int rc = dsdn_machine_open(machine->file, dsdn_zero32(machine->hash) ? NULL : machine->hash, out, error);
    if (rc == DSDN_E_CHECKSUM) (void)unlink(machine->file); /* the cache then fetches it again */
    if (rc) return rc;
    memo_path(task, *out, memo);
    bool repeats = task->kind == IMAGE_TASK_SELF_TEST && task->self_test.repeats;
    if (repeats) (void)unlink(memo);
    if (access(memo, F_OK) == 0) return DSDN_OK;
    rc = dsdn_machine_check(*out, image_task_cgroup(task), error);
    if (!rc) (void)dsdn_io_write_file(&dsdn_io_system, memo, "", 0, NULL);
    return rc;
}

/* ---- the self-test ---- */

static int choose_fast_mode(struct image_task *task, const struct dsdn_machine *machine,
                            struct dsdn_error *error)
{
    struct task_self_test *test = &task->self_test;
    const char *cgroup = image_task_cgroup(task);
    char memo[MEMO_PATH_CAP], tool[PATH_MAX];
    if (!machine && test->isolation != DSDN_ISOLATION_AUTO && test->isolation != DSDN_ISOLATION_SANDBOX)
        return dsdn_fail(error, DSDN_E_NOT_FOUND,
                         "--compute-isolation needs a machine, and none could be fetched from the catalog");
    (void)snprintf(memo, sizeof memo, "%s/kvm", task->self_tests);
    int rc = dsdn_isolation_choose(test->isolation, machine, cgroup, memo, &test->fast_mode, error);
    if (rc || test->fast_mode != DSDN_RUN_SANDBOX) return rc;
    if (test->isolation == DSDN_ISOLATION_AUTO) {
        (void)snprintf(test->without_kvm, sizeof test->without_kvm, "%.300s", error->message);
        if (machine && dsdn_isolation_wants_machine(test->isolation))
            test->retry_s = dsdn_isolation_retry_s(memo);
    }
    if (test->is_public_network && !cgroup)
        return dsdn_fail(
            error, DSDN_E_IO,
            "without KVM, images need a cgroup: install the drop-in compute-images.conf, or set --compute-cgroup");
    rc = dsdn_vm_find_tool("fsck.erofs", "erofs-utils", tool, sizeof tool, error);
    return rc ? rc : dsdn_run_able(cgroup, error);
}

static int self_test(struct image_task *task, struct dsdn_error *error)
{
    const struct task_self_test *test = &task->self_test;
    struct dsdn_machine *machine = NULL;
    char qemu[PATH_MAX];
    int rc = dsdn_private_dir_make(task->self_tests, error);
    if (!rc && (test->is_public_network || test->machine_cnt))
        rc = dsdn_machine_find_qemu(qemu, sizeof qemu, error);
    /* To declare images is to declare Linux programs too.  A development network may have to decline those,
     * as under `unshare -r`. */
    if (!rc && test->is_public_network) rc = dsdn_program_able(image_task_cgroup(task), error);
    for (uint32_t i = test->machine_cnt; !rc && i--;) {
        dsdn_machine_close(machine);
        machine = NULL;
        rc = image_task_open_machine(task, &test->machines[i], &machine, error);
    }
    if (!rc) rc = choose_fast_mode(task, machine, error);
    dsdn_machine_close(machine);
    return rc;
}

/* ---- extraction ---- */

/* Every entry counts as at least a block, which also bounds the inodes that the cache takes. */
static int measure_tree(char *path, uint64_t *bytes, struct dsdn_error *error)
{
    FTS *tree = fts_open((char *[]){path, NULL}, FTS_PHYSICAL, NULL);
    if (!tree) return dsdn_fail_errno(error, errno, "cannot read %s", path);
    int rc = DSDN_OK;
    for (const FTSENT *entry; !rc && (entry = fts_read(tree));) {
        const struct stat *about = entry->fts_statp;
        if (entry->fts_info == FTS_DNR || entry->fts_info == FTS_NS || entry->fts_info == FTS_ERR) {
            rc = dsdn_fail(error, DSDN_E_MALFORMED, "a layer has a directory that its owner cannot read");
        } else if (entry->fts_info != FTS_DP) {
            uint64_t size = (uint64_t)about->st_blocks * S_BLKSIZE /
                            (entry->fts_info == FTS_F && about->st_nlink ? about->st_nlink : 1);
            *bytes += size > DSDN_LAYER_BLOCK ? size : DSDN_LAYER_BLOCK;
        }
    }
    (void)fts_close(tree);
    return rc;
}

static int extract(struct image_task *task, struct dsdn_error *error)
{
    struct task_extract *e = &task->extract;
    int rc = dsdn_run_extract(&(struct dsdn_run_layer){e->file, e->tree}, image_task_cgroup(task), error);
    return rc ? rc : measure_tree(e->tree, &e->tree_bytes, error);
}

/* ---- the process ---- */

static int perform(struct image_task *task, struct dsdn_error *error)
{
    (void)setpriority(PRIO_PROCESS, 0, NICE);
    /* A core file would hold private data. */
    if (setrlimit(RLIMIT_CORE, &(struct rlimit){0, 0}) != 0 || prctl(PR_SET_PDEATHSIG, SIGKILL) != 0 ||
        prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) != 0)
        return dsdn_fail_errno(error, errno, "cannot restrict this process");
    switch (task->kind) {
    case IMAGE_TASK_EXTRACT: return extract(task, error);
    case IMAGE_TASK_SELF_TEST: return self_test(task, error);
    case IMAGE_TASK_RUN: return image_task_run(task, error);
    case IMAGE_TASK_SERVICE: return image_task_serve(task, error);
    }
    return dsdn_fail(error, DSDN_E_USAGE, "unknown task");
}

int image_task_main(struct dsdn_error *error)
{
    static struct image_task task;
    if (pread(IMAGE_TASK_FD, &task, sizeof task, 0) != (ssize_t)sizeof task)
        return dsdn_fail(error, DSDN_E_USAGE,
                         "only a running node can start `compute " IMAGE_TASK_ARGUMENT "`");
    task.error.code = perform(&task, &task.error);
    task.finished = true;
    return dsdn_io_write_at(&dsdn_io_system, IMAGE_TASK_FD, &task, sizeof task, 0, "memory", error);
}
