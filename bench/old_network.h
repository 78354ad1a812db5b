/* old_network.h: the parts of bench-old-network. */
#ifndef DSDN_BENCH_OLD_NETWORK_H
#define DSDN_BENCH_OLD_NETWORK_H

#include "adapters/devnet/chain.h"
#include "log/da.h"
#include "log/genesis.h"
#include "log/io.h"
#include "log/sign.h"

enum { OLD_PATH_CAP = 4096 };

/* ---- old_network_data.c: the data directory of a coordinator that has read every height ---- */

struct old_data;

/* `last` is the height that will be added last.  The arguments outlive the directory, which must not exist yet. */
int old_data_open(const char *dir, const struct dsdn_io *io, const struct dsdn_genesis *genesis, const struct dsdn_sign_key *key,
                  uint64_t last, struct old_data **data, struct dsdn_error *error);
/* Adds the chain's newest height, which comes with its proof and without a step. */
int old_data_add(struct old_data *data, const struct dsdn_devnet_chain *chain, const struct dsdn_da_height *height,
                 struct dsdn_error *error);

struct old_data_totals {
    uint64_t batches, proof_bytes, steps, step_bytes;
    uint8_t root[32];
};

int old_data_finish(struct old_data *data, struct old_data_totals *totals, struct dsdn_error *error);
/* Writes every complete day into a folder of days. */
int old_data_write_days(struct old_data *data, const char *dir, const struct dsdn_io *io, struct dsdn_error *error);
/* Publishes the newest final checkpoint there, when a coordinator would. */
int old_data_offer_checkpoint(struct old_data *data, const char *dir, const struct dsdn_io *io, struct dsdn_error *error);
/* NULL is fine. */
void old_data_close(struct old_data *data);

#endif
