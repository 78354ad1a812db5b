/* image_task.h: the slow or risky steps of running images.  Each runs in a process of its own, `dsdn-node
 * compute -`, which has neither the node's key nor its sockets, and dies with the node.  It is the same
 * program, so the two share a struct in memory.  The parts of a workload are passed in memory too, so that
 * private ones never reach the disk. */
#ifndef DSDN_COMPUTE_NODE_IMAGE_TASK_H
#define DSDN_COMPUTE_NODE_IMAGE_TASK_H

#include "products/compute/node/compute.h"
#include "products/compute/runtimes/qemu/machine.h"
#include "products/compute/images/cache.h"
#include "products/compute/images/catalog.h"

#include <limits.h>

#define IMAGE_TASK_ARGUMENT "-"

enum { IMAGE_TASK_FD = 3, IMAGE_TASK_FIRST_PART_FD };

struct task_machine {
    char file[DSDN_CACHE_PATH_CAP];
    uint8_t hash[32]; /* zero: any */
};

struct task_extract {
    char file[DSDN_CACHE_PATH_CAP], tree[DSDN_CACHE_PATH_CAP];
    uint64_t tree_bytes; /* the result */
};

struct task_self_test {
    struct task_machine machines[DSDN_CATALOG_MACHINES_MAX]; /* fast runs use the first */
    uint32_t machine_cnt;
    enum dsdn_isolation isolation;
    bool is_public_network;
    bool repeats; /* even what has passed before */
    /* The results. */
    enum dsdn_run_mode fast_mode;
    char without_kvm[320]; /* why `auto` has picked the sandbox */
    uint32_t retry_s;      /* 0, or when KVM is worth another trial */
};

struct task_run {
    char folder[PATH_MAX]; /* compute.h */
    uint8_t workload[32];
    struct compute_order order;
    bool is_private; /* one of its parts was encrypted */
    enum dsdn_run_mode mode;
    struct task_machine machine;
    char layers[DSDN_IMAGE_LAYERS_MAX][DSDN_CACHE_PATH_CAP];
    uint32_t data_mb; /* of a service, whose disk is in `folder` */
};

struct image_task {
    enum { IMAGE_TASK_EXTRACT = 1, IMAGE_TASK_SELF_TEST, IMAGE_TASK_RUN, IMAGE_TASK_SERVICE } kind;
    union {
        struct task_extract extract;
        struct task_self_test self_test;
        struct task_run run; /* also of a service */
    };
    /* image_process_start sets the rest. */
    char cgroup[PATH_MAX];     /* "": none */
    char self_tests[PATH_MAX]; /* the directory that remembers which ones passed */
    bool finished;
    struct dsdn_error error;
};

/* Whether an error of a task or a layer is the fault of the image, so that trying again is pointless. */
static inline bool image_is_at_fault(int code)
{
    return code == DSDN_E_FORMAT || code == DSDN_E_MALFORMED || code == DSDN_E_CHECKSUM ||
           code == DSDN_E_TOO_LARGE;
}

/* ---- in the node (image_process.c) ---- */

struct node_service;
struct image_process;

/* Copies the task.  `parts` is NULL, or has a descriptor for each part of a run. */
int image_process_start(struct node_service *p, const struct image_task *task, const int *parts,
                        struct image_process **out, struct dsdn_error *error);
/* The task with its results and its error; NULL while the process runs. */
const struct image_task *image_process_result(const struct image_process *process);
/* Kills it if necessary.  Accepts NULL. */
void image_process_free(struct image_process *process);

/* ---- in the process ---- */

/* image_task.c */
int image_task_main(struct dsdn_error *error);
/* Also runs the machine's self-test, unless it has passed with this QEMU.  Close *out after a failure too. */
int image_task_open_machine(const struct image_task *task, const struct task_machine *machine,
                            struct dsdn_machine **out, struct dsdn_error *error);
/* A hash that changes when QEMU is installed, replaced or removed. */
void image_qemu_stamp(uint8_t stamp[32]);

static inline const char *image_task_cgroup(const struct image_task *task)
{
    return *task->cgroup ? task->cgroup : NULL;
}

/* image_run.c: writes the results and `said` into the workload's folder. */
int image_task_run(const struct image_task *task, struct dsdn_error *error);
/* Adds the task's machine, layers and cgroup.  Close *machine after a failure too. */
int image_task_complete_spec(const struct image_task *task, struct dsdn_run_spec *spec,
                             struct dsdn_machine **machine, struct dsdn_error *error);
/* service_process.c: always fails, with the reason why the guest has ended. */
int image_task_serve(const struct image_task *task, struct dsdn_error *error);

#endif
