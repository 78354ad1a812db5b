/* result.h: what stands behind a struct dsdn_result, whether it came from nodes or from a local run. */
#ifndef DSDN_CLIENT_RESULT_H
#define DSDN_CLIENT_RESULT_H

#include "client/dsdn.h"
#include "roles/matrix/proof.h"
#include "products/compute/workload/answer.h"
#include "products/compute/runtimes/matrix/matrix.h"

struct product_result {
    uint32_t rows, columns; /* 0: the workload is not a matrix product */
    bool checked;
    uint8_t workload[32];
    struct dsdn_wrong_entry wrong;
    uint32_t proof_len; /* 0: no entry was found to be wrong */
    uint8_t proof[DSDN_REFUTATION_MAX];
};

struct work_result {
    struct dsdn_result result; /* first: the caller gets its address */
    struct dsdn_answer answer; /* points into `bytes` */
    uint8_t *bytes, *store;    /* store NULL: it was not requested, or is empty */
    bool has_store, is_image, is_exact;
    uint8_t store_before[32];
    uint64_t steps, steps_max;
    uint64_t run_ms, peak_bytes; /* of an image on this machine */
    struct product_result product;
};

/* client_result_describe fills r->result from the other members. */
void client_result_describe(struct work_result *r);
/* client_result_keep first copies what r->answer points to, and the store. */
int client_result_keep(struct work_result *r, struct dsdn_view store, struct dsdn_error *error);
/* client_result_clear frees `bytes` and `store`. */
void client_result_clear(struct work_result *r);

#endif
