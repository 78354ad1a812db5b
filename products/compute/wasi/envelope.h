/* envelope.h: the INPUT of a WASI program: all that it learns about the world, except /data (docs/formats/wasi.md). */
#ifndef DSDN_COMPUTE_WASI_ENVELOPE_H
#define DSDN_COMPUTE_WASI_ENVELOPE_H

#include "products/compute/wasi/image.h"

#define DSDN_WASI_START_S_MAX 9000000000ull /* in 2255; nanoseconds still fit 63 bits */
#define DSDN_WASI_FRESH_SEED_LEN 64u           /* hex digits */

/* Members that are zero select the default.  Equal calls give equal envelopes, so a new run needs dsdn_wasi_call_refresh. */
struct dsdn_wasi_call {
    const char *name;             /* argv[0]; default "program" */
    const char *const *arguments; /* argv[1] and the following */
    size_t argument_cnt;
    const char *const *environment; /* NAME=VALUE */
    size_t environment_cnt;
    struct dsdn_view input;        /* standard input */
    struct dsdn_wasi_files *files; /* paths are relative to the root, and "in" is read-only */
    bool writable_root;            /* files may be created in / */
    bool with_data;                /* STORE is the image of /data */
    const char *seed;              /* any text; the random bytes depend only on it */
    uint64_t start_s;              /* of the clock, since 1970; default 2026-01-01 */
    /* Told of each Python virtual environment that dsdn_wasi_folder_mount leaves out; may be NULL. */
    void (*left_out)(void *self, const char *path);
    void *self;
};

/* dsdn_wasi_call_refresh gives a call without a seed a random one, which it writes to `seed`, and a call without a start the time
 * now_ms.  Both are then part of the envelope, so whoever has that can repeat the run.  IO: the system has no random bytes. */
int dsdn_wasi_call_refresh(struct dsdn_wasi_call *call, uint64_t now_ms, char seed[DSDN_WASI_FRESH_SEED_LEN + 1], struct dsdn_error *error);

/* dsdn_wasi_envelope writes the envelope, which the caller frees.  USAGE: a variable has no name, or a file would hide /data or /tmp.
 * TOO_LARGE: it exceeds the 16 MiB of INPUT. */
int dsdn_wasi_envelope(const struct dsdn_wasi_call *call, uint8_t **bytes, size_t *len, struct dsdn_error *error);

#endif
