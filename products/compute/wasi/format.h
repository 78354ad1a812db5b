/* format.h: the layouts and constants that the host shares with the WASI adapter (docs/formats/wasi.md).
 *
 * The adapter is compiled from this header too, so it includes nothing else of the project. */
#ifndef DSDN_COMPUTE_WASI_FORMAT_H
#define DSDN_COMPUTE_WASI_FORMAT_H

#include <stdint.h>

/* ---- envelope: this header, the arguments, the environment, an image, and standard input ---- */

#define DSDN_WASI_ENVELOPE_MAGIC   "\0DSDWASI"
#define DSDN_WASI_ENVELOPE_VERSION 1u
#define DSDN_WASI_START_S          1767225600ull /* 2026-01-01T00:00:00Z */

enum {
    DSDN_WASI_WITH_DATA = 1,    /* /data exists */
    DSDN_WASI_WRITABLE_ROOT = 2 /* files may be created in / */
};

struct dsdn_wasi_envelope_header {
    char magic[8];
    uint32_t version, flags;
    uint64_t start_ns;
    uint8_t seed[32];
    uint32_t argument_cnt, arguments_len; /* each string ends with a zero byte */
    uint32_t environment_cnt, environment_len;
    uint32_t image_len;
    uint32_t zero;
};

/* ---- image: this header, the contents of the files, and the index ---- */

#define DSDN_WASI_IMAGE_MAGIC "DSDNDIR1"
#define DSDN_WASI_BLOCK       1024u /* the alignment of the image of /data */
#define DSDN_WASI_NAME_MAX    255u
#define DSDN_WASI_PATH_MAX    1024u /* bytes of a path, including the final zero */
#define DSDN_WASI_DEPTH_MAX   64u   /* components of a path */
#define DSDN_WASI_ENTRIES_MAX 65536u

struct dsdn_wasi_image_header {
    char magic[8];
    uint32_t alignment; /* the header and each file are padded with zeros to a multiple of this */
    uint32_t entry_cnt;
    uint32_t index_offset, index_len;
};

/* One entry of the index, followed by its name. */
struct dsdn_wasi_image_entry {
    uint8_t is_directory;
    uint8_t depth; /* 0: at the top */
    uint8_t name_len;
    uint8_t zero;
    uint32_t size;
};

/* ---- what the adapter reports ---- */

#define DSDN_WASI_STDERR_LEVEL 65535u /* the log level of standard error */

enum dsdn_wasi_abort {
    DSDN_WASI_ABORT_OUTPUT = 0x57410001, /* standard output is too long */
    DSDN_WASI_ABORT_ADDRESS,             /* a system call got an address outside the program's memory */
    DSDN_WASI_ABORT_ENVELOPE,            /* INPUT is a damaged envelope, or one of another version */
    DSDN_WASI_ABORT_IMAGE,               /* an image is damaged */
    DSDN_WASI_ABORT_RESERVE,             /* the reserve is too small for the files that the run starts with */
    DSDN_WASI_ABORT_PATH                 /* a path in /data is too long or too deep for an image */
};

#endif
