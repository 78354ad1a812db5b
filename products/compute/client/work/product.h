/* product.h: matrix products on the network (docs/reference/market.md). */
#ifndef DSDN_CLIENT_PRODUCT_H
#define DSDN_CLIENT_PRODUCT_H

#include "products/compute/client/work/result.h"
#include "products/compute/client/work/terms.h"

/* ---- multiply.c ---- */

struct multiply_options {
    const char *const *paths; /* A, and then one B for each product */
    uint32_t path_cnt;
    struct work_terms terms;
    uint64_t max_fee; /* of each product; 0: what the tariff can ask */
    uint32_t copies, days;
};

/* client_multiply reads and checks all files, stores them and submits the products.  `workloads` has room for path_cnt - 1 keys.
 * *cnt of them were submitted, even if it fails. */
int client_multiply(struct dsdn *a, const struct multiply_options *o, uint8_t (*workloads)[32], uint32_t *cnt, struct dsdn_error *error);

/* client_multiply_local computes the first product on this machine. */
int client_multiply_local(const struct multiply_options *o, struct dsdn_result **result, struct dsdn_error *error);

/* ---- product.c ---- */

/* client_product_download is the part of dsdn_get_result for a product.  It checks the result, and sets its failure: PROOF if it
 * is wrong, and INCOMPLETE if a factor could not be fetched for the check. */
int client_product_download(struct dsdn *a, const uint8_t workload[32], struct work_result *r, struct dsdn_error *error);

/* client_product_of returns NULL unless the result is that of a product. */
const struct product_result *client_product_of(const struct dsdn_result *result);

/* client_product_describe writes the member "matrix". */
void client_product_describe(struct dsdn_text *t, const struct product_result *p);

/* client_product_reject fails with PROOF, and says what is wrong and what can be done.  With `refute` it first submits the
 * refutation.  It writes the member "refuted". */
int client_product_reject(struct dsdn *a, const struct product_result *p, bool refute, struct dsdn_text *t, struct dsdn_error *error);

#endif
