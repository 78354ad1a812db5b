/* format.h: the window, a region of memory that the host shares with dsdn-guest (docs/formats/guest.md).
 *
 * The host writes the job before the guest starts, and reads the report after it has ended.  A machine's
 * snapshot contains its guest, so a change here or in streams.h needs a new DSDN_GUEST_VERSION, unless an
 * older guest ignores or refuses it and the host can tell. */
#ifndef DSDN_COMPUTE_GUEST_FORMAT_H
#define DSDN_COMPUTE_GUEST_FORMAT_H

#include <stdint.h>

#define DSDN_GUEST_MAGIC   "DSDNJOB"
#define DSDN_GUEST_VERSION 1u
/* Of a job that has more than DSDN_GUEST_FIRST_LAYERS, so that an older guest refuses it. */
#define DSDN_GUEST_VERSION_OF_MORE_LAYERS 2u
/* Also all that an exact machine can have, because its snapshot fixes the number of its devices. */
#define DSDN_GUEST_FIRST_LAYERS 4u

#define DSDN_GUEST_USER       1000u /* user and group of the command, and of every file in a layer */
#define DSDN_GUEST_LAYERS_MAX 8u
#define DSDN_GUEST_LAYERS     "/layers" /* layer N is mounted at /layers/N; 0 is the lowest */
#define DSDN_GUEST_STORE      "/store"  /* where the disk of a service is mounted */

#define DSDN_GUEST_WINDOW_BYTES (128u << 20)
#define DSDN_GUEST_STRINGS_MAX  (1u << 20)
#define DSDN_GUEST_INPUT_MAX    (16u << 20)
#define DSDN_GUEST_OUTPUT_MAX   (16u << 20)
#define DSDN_GUEST_STORE_MAX    (64u << 20)
#define DSDN_GUEST_LOG_MAX      65512u

/* In the sandbox, the guest starts with this argument and these descriptors. */
#define DSDN_GUEST_SANDBOX "sandbox"
enum { DSDN_GUEST_WINDOW_FD = 3, DSDN_GUEST_CHANNEL_FD, DSDN_GUEST_FUSE_FD };

enum dsdn_guest_flag {
    DSDN_GUEST_SERVICE = 1,   /* serve streams.h on the channel instead of running the command once */
    DSDN_GUEST_WITH_DATA = 2, /* /data is the store */
    DSDN_GUEST_EXACT = 4,
    DSDN_GUEST_CGROUP = 8,  /* the host's kernel limits memory too */
    DSDN_GUEST_PID_MAX = 16, /* RLIMIT_NPROC does not bind this user, so limit the process IDs */
    DSDN_GUEST_DISK = 32 /* the host provides a disk for /data */
};

struct dsdn_guest_job {
    char magic[8];
    uint32_t version, flags;
    uint64_t start_ns; /* the clock of an exact run, since 1970 */
    uint8_t seed[32];  /* the entropy of an exact run */
    uint64_t layer_bytes[DSDN_GUEST_FIRST_LAYERS];
    uint64_t memory_bytes, disk_bytes;
    uint32_t tasks, processors;
    uint32_t deadline_ms; /* 0: none */
    uint32_t layer_cnt;
    uint32_t argument_cnt, environment_cnt;
    uint32_t files_len, stdin_len, store_len;
    uint32_t data_mb; /* the limit of /data on its disk; 0: it needs none */
    uint64_t more_layer_bytes[DSDN_GUEST_LAYERS_MAX - DSDN_GUEST_FIRST_LAYERS];
};

static inline uint64_t dsdn_guest_layer_bytes(const struct dsdn_guest_job *job, uint32_t layer)
{
    return layer < DSDN_GUEST_FIRST_LAYERS ? job->layer_bytes[layer]
                                           : job->more_layer_bytes[layer - DSDN_GUEST_FIRST_LAYERS];
}

enum dsdn_guest_ending {
    DSDN_GUEST_RUNNING,
    DSDN_GUEST_FAILED, /* the guest could not do its work; see `message` */
    DSDN_GUEST_EXITED, /* code: the exit status */
    DSDN_GUEST_KILLED, /* code: the signal */
    DSDN_GUEST_LATE,
    DSDN_GUEST_NO_MEMORY,
    DSDN_GUEST_DISK_FULL,
    DSDN_GUEST_TOO_MANY_TASKS,
    DSDN_GUEST_OUTPUT_FULL,
    DSDN_GUEST_NOT_FOUND,
    DSDN_GUEST_NOT_EXECUTABLE,
    DSDN_GUEST_BAD_DATA, /* /data does not fit into a store */
    DSDN_GUEST_BAD_IMAGE /* the layers and the input do not form a usable root */
};

/* Untrusted: the command may have taken over its machine. */
struct dsdn_guest_report {
    uint32_t ending, code;
    uint32_t output_len, store_len;
    uint32_t log_len; /* valid at any time */
    uint32_t zero;
    uint64_t memory_bytes; /* the peak */
    char message[384];
};

struct dsdn_guest_window {
    struct dsdn_guest_job job;
    _Alignas(4096) struct dsdn_guest_report report;
    _Alignas(4096) uint8_t log[DSDN_GUEST_LOG_MAX];
    /* The working directory, the arguments and the variables, each ending in a zero byte. */
    _Alignas(4096) char strings[DSDN_GUEST_STRINGS_MAX];
    uint8_t input[DSDN_GUEST_INPUT_MAX]; /* the files of the envelope, then standard input */
    uint8_t output[DSDN_GUEST_OUTPUT_MAX];
    uint8_t store[DSDN_GUEST_STORE_MAX]; /* before the run, and after it */
};

_Static_assert(sizeof(struct dsdn_guest_job) == 176, "the layout of docs/formats/guest.md");
_Static_assert(sizeof(struct dsdn_guest_window) <= DSDN_GUEST_WINDOW_BYTES, "the window holds all parts");

#endif
