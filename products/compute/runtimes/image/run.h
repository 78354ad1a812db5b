/* run.h: runs an image, once or as a service, in any mode (docs/formats/guest.md).
 *
 * The root is an overlay of the layers and a file system in memory.  The command runs as user 1000 without
 * privileges, and has no network but loopback.  Nothing remains of a run except extracted layers and a service's disk. */
#ifndef DSDN_COMPUTE_RUNTIMES_IMAGE_RUN_H
#define DSDN_COMPUTE_RUNTIMES_IMAGE_RUN_H

#include "products/compute/guest/format.h"
#include "products/compute/runtimes/vm.h"

#define DSDN_RUN_TASKS 256u /* processes and threads */

enum dsdn_run_mode {
    DSDN_RUN_SANDBOX, /* fast, on the host's kernel */
    DSDN_RUN_KVM,     /* fast, in a virtual machine */
    DSDN_RUN_EXACT,   /* emulated, with counted instructions */
    DSDN_RUN_EMULATED /* like DSDN_RUN_KVM, but slow, for hosts without KVM */
};

struct dsdn_run_layer {
    const char *file; /* a verified EROFS file; may be NULL if `folder` exists and the mode is the sandbox */
    /* Its extracted copy, for the sandbox.  If that is missing, it is made from `file`, by way of
     * FOLDER.part.  The parent must exist.  To evict it, call dsdn_run_evict while no run uses it. */
    const char *folder;
};

struct dsdn_machine; /* products/compute/runtimes/qemu/ */

/* `store` and `machine` must live until dsdn_run_end, and the rest until dsdn_run_start returns. */
struct dsdn_run_spec {
    enum dsdn_run_mode mode;
    const struct dsdn_machine *machine;                  /* not for the sandbox */
    struct dsdn_run_layer layers[DSDN_GUEST_LAYERS_MAX]; /* the lowest first */
    size_t layer_cnt;

    const char *const *command; /* the first word is looked up in PATH */
    size_t command_cnt;
    /* NAME=VALUE; the last of a name counts.  PATH, HOME, LANG, TZ and PYTHONHASHSEED have defaults. */
    const char *const *environment;
    size_t environment_cnt;
    const char *directory; /* the working directory, which is created if necessary; NULL: "/" */

    /* A WASI envelope, or plain standard input.  The envelope's arguments after the first follow the command,
     * and its variables follow the environment. */
    struct dsdn_view input;
    struct dsdn_view store; /* the image of /data, if the envelope has that flag */
    bool service;           /* see dsdn_run_channel; a service has no input, store or deadline */
    int channel;            /* if above 0, a socket of the caller that the service uses as its channel */
    /* An existing folder in which a service keeps /data, also for a later run in the same kind of mode, and the
     * limit of that.  NULL and 0: /data is in memory, as it is if the guest reports that it has no disk. */
    const char *disk;
    uint32_t data_mb;

    uint64_t memory_bytes;     /* of all processes and written files */
    uint64_t disk_bytes;       /* of written files that are in memory; 0: half of the memory */
    uint32_t tasks;            /* 0: DSDN_RUN_TASKS */
    uint32_t processors;       /* 0: one */
    uint32_t deadline_ms;      /* fast: the time limit.  Exact: when the host gives up.  0: none */
    uint64_t instructions_max; /* exact only */
    const char *cgroup;        /* as in vm.h; NULL: only the guest's watchdog limits memory */
};

/* The views live until dsdn_run_end. */
struct dsdn_run_result {
    struct dsdn_answer answer; /* only a command that exited has output; the log is raw standard error */
    struct dsdn_view store;    /* afterwards; unchanged unless the command exited */
    uint64_t instructions;     /* exact only; instructions_max if they were used up */
    uint64_t processor_ns, memory_bytes, run_ms;
};

struct dsdn_run;

/* dsdn_run_start starts an image.  It blocks while layers are extracted, which can take a minute.  The run
 * dies with the calling thread, and the rules of dsdn_vm_start for SIGCHLD apply.  MALFORMED, TOO_LARGE or
 * USAGE: the workload is at fault.  Any other error is this machine's, and names what it lacks. */
int dsdn_run_start(const struct dsdn_run_spec *options, struct dsdn_run **out, struct dsdn_error *error);

/* dsdn_run_channel returns a service's stream socket, which speaks products/compute/guest/streams.h.  dsdn_run_end closes it.
 * End of file means that the guest has ended, and dsdn_run_wait then says why. */
int dsdn_run_channel(const struct dsdn_run *run);

/* dsdn_run_wait waits for the end.  Whatever the command does is a result.  INCOMPLETE: the run was stopped
 * from outside. */
int dsdn_run_wait(struct dsdn_run *run, struct dsdn_run_result *out, struct dsdn_error *error);

/* dsdn_run_stop kills the run.  Any thread may call it until dsdn_run_end. */
void dsdn_run_stop(struct dsdn_run *run);

/* dsdn_run_end kills the run if necessary, and frees it.  NULL is allowed. */
void dsdn_run_end(struct dsdn_run *run);

/* dsdn_run_commit computes what a node commits to, except trace_root, which it sets to zero.  The state roots
 * are the hashes of the store, as for WebAssembly.  A private run passes ciphertexts throughout. */
void dsdn_run_commit(struct dsdn_view input, struct dsdn_view store_before,
                     const struct dsdn_run_result *result, struct dsdn_vm_commitment *out);

/* dsdn_run_host_mb returns how much of the host's memory a run with this limit can take, apart from the page
 * cache.  The limit of an exact run is the memory of its machine. */
uint64_t dsdn_run_host_mb(enum dsdn_run_mode mode, uint64_t memory_mb, bool service);

/* dsdn_run_disk_name returns what a run in this mode creates in the folder `disk`. */
const char *dsdn_run_disk_name(enum dsdn_run_mode mode);

/* dsdn_run_able checks with a trial run that this machine can run images in the sandbox. */
int dsdn_run_able(const char *cgroup, struct dsdn_error *error);

/* dsdn_run_extract makes layer->folder if it is missing, as dsdn_run_start would.  Several processes may do
 * so at once.  MALFORMED: the file is damaged.  TOO_LARGE: it expands far beyond its size. */
int dsdn_run_extract(const struct dsdn_run_layer *layer, const char *cgroup, struct dsdn_error *error);

/* dsdn_run_evict removes an extracted layer, so that a crash cannot leave half of it in use. */
int dsdn_run_evict(const char *folder, struct dsdn_error *error);

/* dsdn_run_find_guest finds dsdn-guest, beside this program or the SDK, or in their installation. */
int dsdn_run_find_guest(char *path, size_t cap, struct dsdn_error *error);

#endif
