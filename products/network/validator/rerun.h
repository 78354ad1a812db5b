/* rerun.h: the directory DATA/rerun, through which the validator talks to the process that runs a challenged program
 * (`dsdn-validator rerun DIR`).  That process has not loaded the key.  It is the same executable, so the files `order` and `finding`
 * are plain structs. */
#ifndef DSDN_NETWORK_VALIDATOR_RERUN_H
#define DSDN_NETWORK_VALIDATOR_RERUN_H

#include "log/error.h"
#include "sinks/validator/finding.h"

enum rerun_file { RERUN_IMAGE, RERUN_INPUT, RERUN_ORDER, RERUN_FINDING, RERUN_FILES };
extern const char *const rerun_files[RERUN_FILES];

struct rerun_order {
    struct dsdn_rerun_claim claim;
    uint8_t input_hash[32], image_hash[32];
    uint32_t processes, memory_mb;
    bool has_input;
};

struct rerun_finding {
    bool votes, wrong;
    char why[384];
};

void rerun_path(const char *dir, enum rerun_file file, char out[4096]);
/* Reads a file of exactly `len` bytes. */
int rerun_read(const char *dir, enum rerun_file file, void *out, size_t len, struct dsdn_error *error);
int rerun_write(const char *dir, enum rerun_file file, const void *bytes, size_t len, struct dsdn_error *error);

#endif
