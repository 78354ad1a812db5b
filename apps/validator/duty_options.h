/* duty_options.h: the options of a validator's duties, for dsdn-validator and dsdn-host.  The program's
 * options begin with a struct validator_options. */
#ifndef DSDN_APPS_VALIDATOR_DUTY_OPTIONS_H
#define DSDN_APPS_VALIDATOR_DUTY_OPTIONS_H

#include "products/network/validator/validator.h"

static inline bool read_price_source(void *options, const char *text)
{
    struct validator_options *o = options;
    if (o->price_source_cnt < VALIDATOR_PRICE_OPTIONS) o->price_sources[o->price_source_cnt++] = text;
    return true; /* the validator checks it, and does not print a key in its URL */
}

#define DUTY_AT(field) offsetof(struct validator_options, field)

/* clang-format off */
#define VALIDATOR_DUTY_OPTIONS(running, pricing) \
    {"relay-budget", 0, CLI_NUMBER, "UNITS", DUTY_AT(relay_budget), 0, 100000, running, "DSDN_VALIDATOR_RELAY_BUDGET", NULL, \
     "daily limit on what is posted to Celestia for censored nodes, in units of 16 KiB; 0: nothing (4000)\n" \
     "The limit applies to any 24 hours, and each transaction is rounded up to whole units. One node may " \
     "use a twentieth of it. Beyond that, it gets an average of 16 units a day for transactions that " \
     "protect its stake.", NULL}, \
    {"rerun-memory", 0, CLI_NUMBER, "MIB", DUTY_AT(rerun_mb), 0, 1 << 20, running, "DSDN_VALIDATOR_RERUN_MEMORY", NULL, \
     "memory limit for running a challenged Linux program again; 0: run none, and abstain (512)\n" \
     "The validator runs the program in order to vote on its result, and abstains if the program asks for " \
     "more memory.", NULL}, \
    {"price-source", 0, CLI_READS, "SOURCE", 0, 0, 0, pricing, "DSDN_VALIDATOR_PRICE_SOURCES", NULL, \
     "JSON with the token's price in USD: URL#price=PATH[,time=PATH][,exponent=PATH]; up to 8\n" \
     "The URL returns JSON, and a path is a list of member names and array indexes, separated by dots. A " \
     "quote whose time is more than 15 minutes ago is ignored. For a test network, `fixed:0.05` always " \
     "gives that price. Repeat the option, or separate up to eight sources by spaces; the median is " \
     "reported. By default no price is reported.", read_price_source}, \
    {"cost-electricity", 0, CLI_SMALL, "BPS", DUTY_AT(electricity), 0, 20000, pricing, "DSDN_VALIDATOR_COST_ELECTRICITY", NULL, \
     "cost of electricity to report: 5000 to 20000, where 10000 is its base (0: none)", NULL}, \
    {"cost-storage", 0, CLI_SMALL, "BPS", DUTY_AT(storage), 0, 20000, pricing, "DSDN_VALIDATOR_COST_STORAGE", NULL, \
     "cost of storage to report, like --cost-electricity", NULL}, \
    {"cost-bandwidth", 0, CLI_SMALL, "BPS", DUTY_AT(bandwidth), 0, 20000, pricing, "DSDN_VALIDATOR_COST_BANDWIDTH", NULL, \
     "cost of bandwidth to report, like --cost-electricity", NULL}, \
    {"audit", 0, CLI_READ, "MODE", 0, 0, 0, running, "DSDN_VALIDATOR_AUDIT", "auto off file mirror", \
     "file: write DATA/audit.jsonl; mirror: also post its hash to the log; off; auto: mirror if validators report (auto)\n" \
     "Writing the file takes the memory of a second state. Its hash is posted at most once in a validator " \
     "epoch. `auto` means `mirror` while the network's parameter duty_ms is not 0, and otherwise `off`.", validator_read_audit}, \
    {"quorum-set", 0, CLI_READ, "MODE", 0, 0, 0, running, "DSDN_VALIDATOR_QUORUM_SET", "auto follow fixed", \
     "follow: keep the quorum set equal to the large active validators; fixed; auto: follow unless it was chosen by hand (auto)\n" \
     "With `follow`, the validator proposes and signs the necessary changes. With `fixed`, it signs only a set " \
     "that the operator has approved. The default, `auto`, follows unless the network began before protocol " \
     "7.0.0, its genesis left validators out of the set, or the operator has approved members.", \
     validator_read_quorum_set}
/* clang-format on */

#endif
