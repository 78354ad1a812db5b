/* primary.h: opens the primary DA layer behind the interface of da.h: Celestia, or Avail if the chain id says so (avail.h). */
#ifndef DSDN_ADAPTERS_PRIMARY_H
#define DSDN_ADAPTERS_PRIMARY_H

#include "adapters/celestia/verify/namespace.h"
#include "adapters/da.h"

#define DSDN_PRIMARY_URL_MAX 511u
#define DSDN_PRIMARY_PERIOD  604800u /* seconds for which a header is trusted, and for which nodes keep data */

/* No chain reaches this height, so reading only learns the head, and errors name no height. */
#define DSDN_PRIMARY_HEAD_ONLY ((uint64_t)INT64_MAX)

struct dsdn_primary_options {
    const char *url;        /* of a Celestia node */
    const char *token_file; /* NULL: the environment variable DA_AUTH_TOKEN, unless without_token */
    bool without_token;
    bool without_tuning; /* ignore DA_TIMEOUT_MS and DA_RETRY_* in the environment */
    uint8_t ns[DSDN_NAMESPACE_LEN];
    const char *chain_id; /* that headers must have; NULL: that of the trusted header */
    uint64_t from;        /* the first height to read, at least 1; or DSDN_PRIMARY_HEAD_ONLY */
    /* The newer of these is trusted; height 0: none.  With neither, the node's head is trusted. */
    struct dsdn_origin pin;     /* from the operator; it must also match the headers that were verified before */
    struct dsdn_origin trusted; /* from the log */
    const char *state_dir;      /* an existing directory for verified header hashes; NULL: none are kept */
    uint32_t poll_ms;           /* between requests for the head; 0: 1,000 */
    uint32_t timeout_ms;        /* of a request; 0: 30,000 */
    bool without_retries;
    bool subscribe; /* also listen for new heads on a WebSocket */
    bool proofs;    /* each height comes with its proof and its step, for peers; the step's signatures may be unchecked */
};

/* Copies the options and does not connect yet.  This is the only symbol of its object file, so that a simulator can
 * define it instead. */
int dsdn_primary_open(const struct dsdn_primary_options *options, struct dsdn_da **da, struct dsdn_error *error);

/* The chain ID in the headers of a Celestia layer that has delivered a height; NULL for any other layer. */
const char *dsdn_primary_chain_id(const struct dsdn_da *da);

/* USAGE when dsdn_primary_open would not accept the URL. */
int dsdn_primary_check_url(const char *url, struct dsdn_error *error);

/* Parses "HEIGHT:HASH", the hash as 64 hex digits. */
bool dsdn_primary_read_pin(const char *text, uint64_t *height, uint8_t hash[32]);

#endif
