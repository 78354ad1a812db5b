/* shared_options.h: the rows that the option tables of dsdn-coordinator and dsdn-host share.  A host runs a
 * coordinator, so an option that a host's coordinator needs too belongs here.
 *
 * In the macros, `at` is the offset of the struct that the rows fill within the program's options. */
#ifndef DSDN_APPS_COORDINATOR_SHARED_OPTIONS_H
#define DSDN_APPS_COORDINATOR_SHARED_OPTIONS_H

#include "apps/cli/cli.h"
#include "apps/coordinator/gas_price.h"
#include "products/network/coordinator/genesis.h"
#include "products/network/coordinator/service.h"

/* Each program defines these two, which find the structs within its options. */
struct coordinator_options *coordinator_options_of(void *options);
struct genesis_options *genesis_options_of(void *options);

static inline bool read_gas_price(void *options, const char *text)
{
    return gas_price_parse(text, &coordinator_options_of(options)->gas_price_nano);
}

static inline bool read_max_gas_price(void *options, const char *text)
{
    return gas_price_parse(text, &coordinator_options_of(options)->max_gas_price_nano);
}

static inline bool read_parameter(void *options, const char *text)
{
    return parameters_add(&genesis_options_of(options)->parameters, text);
}

#define COORDINATOR_AT(at, field) ((at) + offsetof(struct coordinator_options, field))

/* clang-format off */
/* Only dsdn-coordinator has a variable for --fallback-trigger-secs. */
#define COORDINATOR_BATCH_OPTIONS(at, running, pricing, trigger_variable) \
    {"delay", 0, CLI_SMALL, "MS", COORDINATOR_AT(at, delay_ms), 1, 3600000, running, NULL, NULL, \
     "maximum time to wait for more transactions before publishing a batch (1000)", NULL}, \
    {"idle", 0, CLI_SMALL, "MS", COORDINATOR_AT(at, idle_ms), 1, 86400000, running, NULL, NULL, \
     "publish an empty batch after this long without a batch (60000)\n" \
     "From protocol 7.0.0 on, the wait is at most half of the parameter clock_step_ms.", NULL}, \
    {"gas-price", 0, CLI_READ, "UTIA", 0, 0, 0, pricing, NULL, NULL, \
     "price per unit of gas, such as 0.004 (default: the Celestia node's estimate)\n" \
     "It may have up to nine decimals.", read_gas_price}, \
    {"max-gas-price", 0, CLI_READ, "UTIA", 0, 0, 0, running, "DA_MAX_GAS_PRICE", NULL, \
     "hold batches back while the Celestia node's estimate is above this price (the node's own limit)\n" \
     "The node's own limit is 0.4. Batches that are held back count as refused, so the fallback layers " \
     "take over if that lasts.", read_max_gas_price}, \
    {"no-days", 0, CLI_FLAG, NULL, COORDINATOR_AT(at, no_days), 0, 0, running, NULL, NULL, \
     "in a peer network or for a ledger, do not write the daily files of proofs for web mirrors, DIR/days\n" \
     "That folder has one file of Celestia proofs for each day, which a web server can offer to auditors. " \
     "With this option, all proofs stay in DIR/proofs. If all history is kept, existing days are copied " \
     "back there; keep DIR/days until the program logs that it is no longer needed.", NULL}, \
    {"fallback-trigger-secs", 0, CLI_NUMBER, "S", COORDINATOR_AT(at, fallback_s), 1, 86400, running, \
     trigger_variable, NULL, \
     "time without a new block after which the fallback layers take over (300; devnet: 30)", NULL}

#define GENESIS_PARAMETER_OPTIONS(at, setting, accepting) \
    {"unsafe", 0, CLI_FLAG, NULL, (at) + offsetof(struct genesis_options, unsafe), 0, 0, accepting, \
     "DSDN_UNSAFE", NULL, "accept a parameter value that can break a public network", NULL}, \
    {"parameter", 0, CLI_READS, "NAME=VALUE", 0, 0, 0, setting, NULL, NULL, \
     "an initial parameter value (docs/reference/parameters.md); may be repeated\n" \
     "It overrides the value of the profile.", read_parameter}
/* clang-format on */

#endif
