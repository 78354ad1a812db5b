/* preconfirmation.h: a sequencer's signed statement that a transaction has a place and outcomes in a ledger,
 * and will be on Celestia by a height.  docs/formats/preconfirmation.md has the bytes.
 *
 * The *terms* are what all transactions of an open batch share, and an *entry* is what is said of one.  The
 * sequencer signs the terms and the Merkle root of a *group* of entries, so a group costs one signature.
 *
 * The terms name no hash of their own batch, which does not exist yet, and which a standby would change by
 * signing it.  They do name the parent and the epoch.  Outcomes depend on the state before the batch, and an
 * honest key can be made to build on another one: by a rollback, by the expiry of an earlier batch, or by
 * losing a race and taking over again.  Time, origin and forced transactions are not named, because nothing
 * makes an honest signer change them before `by_height`.
 *
 * The signer's duty follows: once a preconfirmation has left the process, that key signs no batch with its
 * epoch and parent and an origin below `by_height`, unless the batch keeps it.
 *
 * Outcomes are numbers, because only those are the same in every build of a ledger's rules. */
#ifndef DSDN_LOG_PRECONFIRMATION_H
#define DSDN_LOG_PRECONFIRMATION_H

#include "log/batch.h"
#include "log/json.h"
#include "log/source.h"

#define DSDN_PRECONFIRMATION_PATH_MAX  20u
#define DSDN_PRECONFIRMATION_GROUP_MAX (1u << DSDN_PRECONFIRMATION_PATH_MAX)

struct dsdn_preconfirmation_terms {
    uint8_t genesis[32];
    uint8_t signer[32];
    uint64_t epoch, sequence;
    uint8_t parent[32]; /* the batch's `prev` */
    uint64_t by_height;
};

struct dsdn_preconfirmation_entry {
    uint8_t transaction[32];  /* its ID: dsdn_bundle_message */
    uint32_t bundle;          /* its index among all bundles of the batch, forced ones included */
    uint32_t outcome_cnt;     /* 1 to 65,535 */
    const uint32_t *outcomes; /* a dsdn_outcome for each event */
};

struct dsdn_preconfirmation {
    struct dsdn_preconfirmation_terms terms;
    struct dsdn_preconfirmation_entry entry;
    uint32_t path_len;
    uint8_t path[DSDN_PRECONFIRMATION_PATH_MAX][32]; /* from the leaf's sibling upwards */
    uint8_t signature[64];
};

/* ---- giving ---- */

/* Zero it first.  Its memory is reused from group to group. */
struct dsdn_preconfirmation_group {
    uint32_t cnt;
    bool is_signed;
    struct dsdn_preconfirmation_terms terms;
    uint8_t signature[64];
    struct dsdn_buffer entries, outcomes, tree;
};

void dsdn_preconfirmation_group_clear(struct dsdn_preconfirmation_group *group);
void dsdn_preconfirmation_group_free(struct dsdn_preconfirmation_group *group);

/* Copies the entry and its outcomes into a group that is not signed yet.  After TOO_LARGE or NO_MEMORY, the
 * group is as it was. */
int dsdn_preconfirmation_group_add(struct dsdn_preconfirmation_group *group,
                                   const struct dsdn_preconfirmation_entry *entry, struct dsdn_error *error);

/* Signs a group of at least one entry.  Of the open batch's header it reads the genesis, sequence, parent,
 * epoch and origin.  `origin_lag_max` is that of the state before the batch.  Only an external key can fail.
 */
int dsdn_preconfirmation_group_sign(struct dsdn_preconfirmation_group *group, const struct dsdn_header *open,
                                    uint64_t origin_lag_max, const struct dsdn_sign_key *key,
                                    struct dsdn_error *error);

/* The preconfirmation of an entry of a signed group, counted in the order of adding.  Its outcomes stay the
 * group's. */
void dsdn_preconfirmation_group_get(const struct dsdn_preconfirmation_group *group, uint32_t index,
                                    struct dsdn_preconfirmation *out);

/* Writes the JSON object, as the next value of `t`. */
void dsdn_preconfirmation_write(struct dsdn_text *t, const struct dsdn_preconfirmation *p);

/* ---- checking ---- */

/* What its signer must have signed.  It is the same for a whole group. */
void dsdn_preconfirmation_digest(const struct dsdn_preconfirmation *p, uint8_t out[32]);

/* Whether `terms.signer` has signed it.  That this key is the ledger's sequencer is for the caller to check.
 * `cache` may be NULL. */
bool dsdn_preconfirmation_is_signed(const struct dsdn_preconfirmation *p, struct dsdn_key_cache *cache);

/* Reads one JSON object, without checking its signature.  It replaces the contents of `outcomes`, and the
 * result points there.  MALFORMED names the member, and FORMAT is for another version. */
int dsdn_preconfirmation_read(const void *text, size_t len, struct dsdn_preconfirmation *out,
                              struct dsdn_buffer *outcomes, struct dsdn_error *error);

#endif
