/* validator.h: the validator service (dsdn-validator): reports in each window, and certifies batches while Celestia is unavailable,
 * as a member of the quorum or as the emergency store.  Also the operator's commands. */
#ifndef DSDN_NETWORK_VALIDATOR_VALIDATOR_H
#define DSDN_NETWORK_VALIDATOR_VALIDATOR_H

#include "log/codec.h"
#include "services/host/options.h"

#include <stdio.h>

#define VALIDATOR_MEMBERS 255u /* the largest quorum set */

enum { VALIDATOR_RELAY_BUDGET = 4000 }; /* an author's share of it covers the free allowance of a public network */
enum { VALIDATOR_RERUN_MB = 512 };
enum { VALIDATOR_PRICE_OPTIONS = 9 };    /* one more than is allowed, so that too many are noticed */

/* AUTO: MIRROR on a network whose validators report (duty_ms), otherwise OFF. */
enum validator_audit { VALIDATOR_AUDIT_AUTO, VALIDATOR_AUDIT_OFF, VALIDATOR_AUDIT_FILE, VALIDATOR_AUDIT_MIRROR };

/* Whether the quorum set follows the active validators.  AUTO: unless it may have been chosen on purpose (succession.c). */
enum validator_quorum { VALIDATOR_QUORUM_AUTO, VALIDATOR_QUORUM_FOLLOW, VALIDATOR_QUORUM_FIXED };

struct validator_options {
    struct host_options host; /* fallback: the other members; data also records what the key has signed */
    const char *key;          /* file */
    const char *listen;       /* HOST:PORT for requests over TCP */
    const char *http;         /* HOST:PORT for health, and for requests over HTTP */
    bool proxy;               /* dsdn_server_options.proxy */
    uint64_t relay_budget;    /* units of forced inclusion a day for others (services/host/budget.h) */
    uint64_t rerun_mb;        /* the most memory that a challenged program may ask for; 0: none is run */
    enum validator_audit audit;
    enum validator_quorum quorum_set;
    bool moved;               /* the data directory was moved here, not copied */
    const char *price_sources[VALIDATOR_PRICE_OPTIONS]; /* each has one or more, separated by white space (sinks/validator/quote.h) */
    uint32_t price_source_cnt;
    uint32_t electricity, storage, bandwidth; /* costs in bps of their base; 0: none */
    const char *authority;    /* takeover, dismiss, agree: the next sequencer's public key, in hex */
    uint8_t members[VALIDATOR_MEMBERS][32]; /* agree, declare: the next quorum set */
    uint32_t member_cnt;
    const char *output; /* declare: file */
};

/* validator_read_audit reads the value of --audit into a struct validator_options. */
bool validator_read_audit(void *options, const char *text);
/* The same for --quorum-set. */
bool validator_read_quorum_set(void *options, const char *text);

/* validator_run returns when the validator is stopped or fails. */
int validator_run(const struct validator_options *options, struct dsdn_error *error);

/* validator_accompany makes a validator for a coordinator to run (services/host/companion.h).  Free out->self afterwards. */
struct companion;
int validator_accompany(const struct validator_options *options, struct companion *out, struct dsdn_error *error);

/* validator_rerun runs the challenged program in `dir`, and writes its finding there (rerun.h). */
int validator_rerun(const char *dir, struct dsdn_error *error);

/* validator_price asks the price sources once, and prints what would be reported as JSON.  IO: a source gave no price. */
int validator_price(const struct validator_options *options, FILE *out, struct dsdn_error *error);

/* validator_agree records the operator's approval of `members` and `authority`, and withdraws any earlier one. */
int validator_agree(struct validator_options *options, struct dsdn_error *error);

/* validator_declare collects the current members' signatures for the next quorum set, and submits the transaction until the log has
 * that set.  With `output` it only writes the transaction. */
int validator_declare(struct validator_options *options, struct dsdn_error *error);

/* validator_take_over replaces a silent sequencer.  It returns the batch that does so and its Celestia height. */
int validator_take_over(const struct validator_options *options, uint64_t *sequence, uint64_t *height, struct dsdn_error *error);

/* validator_dismiss replaces a sequencer that is overdue but still publishes.  It returns the new epoch and the Celestia height of
 * the transaction. */
int validator_dismiss(const struct validator_options *options, uint64_t *epoch, uint64_t *height, struct dsdn_error *error);

#endif
