/* options.h: what dsdn-devnet can be told. */
#ifndef DSDN_APPS_DEVNET_OPTIONS_H
#define DSDN_APPS_DEVNET_OPTIONS_H

#include "adapters/devnet/chain.h"
#include "adapters/devnet/fault.h"
#include "apps/cli/cli.h"

#define FAULT_OPTIONS_MAX 32u
#define UNSAID            UINT32_MAX /* a number that the home directory, or a default, decides */

enum blocks { BLOCKS_EVERY, BLOCKS_DEMAND, BLOCKS_SUBMIT };

struct options {
    char host[64];
    uint16_t port;
    const char *home, *token_file;
    bool skip_auth, bridge, has_two_phases;
    enum blocks blocks;
    uint64_t every_ms, first_blocks;
    struct dsdn_devnet_fault faults[FAULT_OPTIONS_MAX];
    uint32_t fault_cnt;
    /* the chain */
    const char *chain_id, *seed; /* NULL: unsaid */
    int64_t genesis_time;        /* seconds; INT64_MIN: unsaid */
    uint64_t replace_at;         /* a height; UINT64_MAX: unsaid */
    uint64_t age_ms;             /* 0: unsaid */
    uint32_t step_ms, validator_cnt, rotate_every, foreign_k;
    uint32_t square_max;
    uint64_t keep_heights, keep_ms, balance;
};

extern const struct cli_option devnet_options[];

#endif
