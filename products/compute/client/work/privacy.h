/* privacy.h: private runs (docs/reference/workloads.md#private-runs): who may read one, the user's consent, and its
 * encryption.
 *
 * To make one, set work_terms.privacy and call image_run_submit, with any kind of program.  dsdn_get_result
 * decrypts the result.  Both say who can read the data or where it ran, as warnings, which no option hides.
 */
#ifndef DSDN_CLIENT_PRIVACY_H
#define DSDN_CLIENT_PRIVACY_H

#include "products/compute/client/work/draw.h"
#include "products/compute/client/work/job.h"
#include "products/compute/client/work/privacy_consent.h"
#include "products/compute/client/work/result.h"

/* Set the first group of members, and zero the rest. */
struct privacy {
    const char *const *on; /* the values of --on (privacy_consent.h); none: the default */
    size_t on_cnt;
    /* Asks about an operator that is not chosen; the home remembers a positive answer.  NULL: nobody is asked. */
    bool (*ask)(const char *question);
    /* If it is set, no slot is used of a node for which it returns true. */
    bool (*avoids)(void *self, const uint8_t node[32]);
    void *self;

    struct draw_nodes readers;
    uint8_t name[32], workload[32], secret[32];
    bool needs_contract;     /* with the only reader */
    uint64_t contract_price; /* base units; 0: one is reused */
};

/* The operators that the user has chosen, within a call.  USAGE, NOT_FOUND: a word of `on` names none. */
int client_privacy_choice(const struct dsdn *a, const struct privacy *p, struct consent *c,
                          struct dsdn_error *error);

/* Writes the member "readers", once they are chosen. */
void client_privacy_describe(struct dsdn_text *t, const struct privacy *p);

/* ---- the steps of a submission (run.c), in order and within a call ---- */

/* Chooses the readers, gets consent, and prepares the job's files.  Nothing is paid or sent. */
int client_privacy_plan(struct dsdn *a, struct job *j, struct work_terms *terms, struct dsdn_error *error);
/* Ties the input to the manifest, once that names the stored layers. */
void client_privacy_bind(const struct privacy *p, struct job *j);
/* Reuses or buys the contract, if one is needed. */
int client_privacy_contract(struct dsdn *a, const struct job *j, struct work_terms *terms,
                            struct dsdn_error *error);

/* ---- for client_privacy_plan ---- */

/* privacy_readers.c.  Sets the name and key of the workload, its readers, and the job's count of nodes. */
int client_privacy_choose_readers(struct dsdn *a, struct job *j, const struct work_terms *terms,
                                  struct dsdn_error *error);

/* privacy_contract.c.  Sets the reader and the price: a slot that is rented already, or else the cheapest. */
int client_privacy_choose_seller(const struct dsdn *a, const struct job *j, const struct consent *c,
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
