/* privacy.h: private runs (docs/reference/workloads.md#private-runs): who may read one, the user's consent, and its
 * encryption.
 *
 * To make one, set work_terms.privacy and call image_run_submit, with any kind of program.  dsdn_get_result
 * decrypts the result.  Both say who can read the data or where it ran, as warnings, which no option hides.
 */
#ifndef DSDN_CLIENT_PRIVACY_H
#define DSDN_CLIENT_PRIVACY_H

#include "client/work/draw.h"
#include "client/work/job.h"
#include "client/work/privacy_consent.h"
#include "client/work/result.h"

/* Set the first group of members, and zero the rest. */
struct privacy {
    /* IDs of nodes or their first digits, of which the first available one is used; or CONSENT_ANY.  None:
     * the node of work_terms.contract, or else any. */
    const char *const *on;
    size_t on_cnt;
    bool accepted; /* the user has consented to this run already */
    /* Puts a question, whose positive answer the home remembers.  NULL if nobody can be asked: then `on` or a
     * contract counts as consent. */
    bool (*ask)(const char *question);

    struct draw_nodes readers;
    uint8_t name[32], workload[32], secret[32];
    bool needs_contract;     /* with the only reader */
    uint64_t contract_price; /* base units; 0: one is reused */
};

/* ---- the steps of a submission (run.c), in order and within a call ---- */

/* Chooses the readers, gets consent, and prepares the job's files.  Nothing is paid or sent. */
int client_privacy_plan(struct dsdn *a, struct job *j, struct work_terms *terms, struct dsdn_error *error);
/* Ties the input to the manifest, once that names the stored layers. */
void client_privacy_bind(const struct privacy *p, struct job *j);
/* Reuses or buys the contract, if one is needed. */
int client_privacy_contract(struct dsdn *a, const struct job *j, struct work_terms *terms,
                            struct dsdn_error *error);

/* ---- for client_privacy_plan ---- */

/* Gives the envelope that a job has made a random seed, unless the user chose one. */
void client_privacy_seed(struct job *j);

/* privacy_contract.c.  Sets the reader and the price.  `node` NULL: any node. */
int client_privacy_choose_seller(const struct dsdn *a, const struct job *j, const uint8_t *node,
                                 struct privacy *p, struct dsdn_error *error);

/* ---- results ---- */

/* Decrypts and describes a downloaded result whose status is DSDN_ANSWER_PRIVATE.  NOT_FOUND: it is another
 * key's. */
int client_privacy_open(const struct dsdn *a, const uint8_t workload[32], struct work_result *r,
                        struct dsdn_error *error);
/* The same for a further result of a workload that the caller has opened. */
int client_privacy_decrypt(const struct dsdn *a, const uint8_t workload[32], struct work_result *r,
                           struct dsdn_error *error);

#endif
