/* multiply.c: `multiply`, and the result of a matrix product. */
#include "apps/dsdn/audience.h"
#include "apps/dsdn/result_bucket.h"
#include "apps/dsdn/session.h"

#include "products/compute/client/work/matrix_file.h"
#include "products/compute/client/work/product.h"

#include <stdlib.h>

#define OPTIONS_FOR_NODES "--fee --no-wait --copies --days --auction --contract --refute --gas-price"

int write_product(const struct options *o, struct dsdn *client, const struct dsdn_result *r, struct dsdn_error *error)
{
    const struct product_result *p = client_product_of(r);
    uint8_t *file;
    size_t len;
    if (o->store_after || o->wasi.data) return dsdn_fail(error, DSDN_E_USAGE, "--store-after and --data are for WebAssembly; this is a matrix product");
    client_product_describe(answer_details(), p);
    if (p->proof_len) return client_product_reject(client, p, o->refute, answer_details(), error);
    int rc = client_matrix_format(o->output, p->rows, p->columns, r->output, &file, &len, error);
    if (!rc) rc = answer_output("output", o->output, file, len, error);
    free(file);
    return rc || !r->failure.code ? rc : client_fail(error, &r->failure);
}

static int multiply_remotely(const struct session *s, const struct multiply_options *m, struct dsdn_error *error)
{
    static uint8_t workloads[CLI_ARGUMENTS_MAX][32];
    char hex[65];
    uint32_t cnt;
    int rc = client_multiply(s->client, m, workloads, &cnt, error);
    if (!rc && !s->options->no_wait) return await_result(s, workloads[0], error);
    for (uint32_t i = 0; i < cnt; i++) {
        dsdn_hex_encode(workloads[i], 32, hex);
        puts(hex);
        (void)client_describe_workload(answer_item("workloads"), s->client, workloads[i]);
    }
    return rc;
}

static int command_multiply(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    const struct options *o = options;
    struct multiply_options m = {arguments->items, arguments->cnt, {.auction = o->market.auction, .contract = o->market.contract},
                                 .copies = (uint32_t)o->copies, .days = (uint32_t)o->days};
    struct dsdn_result *result;
    struct session s;
    if (arguments->cnt > 2 && (!o->no_wait || o->local)) return dsdn_fail(error, DSDN_E_USAGE, "several products need --no-wait; `dsdn result` fetches each");
    if (output_is_bucket(o)) return dsdn_fail(error, DSDN_E_USAGE, "a product is written to a file, and not to a bucket");
    int rc = audience_settle_without_private(options, error);
    if (!rc && o->local) rc = refuse_unused(OPTIONS_FOR_NODES, "runs on nodes", error); /* the scope sees only a typed --local */
    if (!rc) rc = check_run_options(o, &m.max_fee, error);
    if (rc) return rc;
    if (!o->local) {
        rc = session_open(&s, o, error);
        return session_close(&s, rc ? rc : multiply_remotely(&s, &m, error));
    }
    rc = client_multiply_local(&m, &result, error);
    if (!rc) rc = write_product(o, NULL, result, error);
    dsdn_free_result(result);
    return rc;
}

/* ---- the command line ---- */

static const struct cli_option multiply_options[] = {
    {"public", 0, CLI_FLAG, NULL, AT(is_public), .doc = "have a node compute it, and let anybody read the matrices and the product"},
    {.name = NULL}};

static const struct cli_scope multiply_scopes[] = {
    {.options = OPTIONS_FOR_NODES, .not_with = "--local"},
    {.options = "--output --refute", .not_with = "--no-wait"},
    {.options = NULL}};

const struct cli_command multiply_command = {
    .name = "multiply",
    .least = 2,
    .most = CLI_ARGUMENTS_MAX,
    .usage = "multiply A B --public [-o FILE] [--auction | --contract ID] [--fee TOKENS] [--refute]\n"
             "multiply A B... --public --no-wait\n"
             "multiply A B --local",
    .doc = "Has a node multiply two matrices, and checks the product.  A and B are NumPy .npy files, or text with a row on each line.  They\n"
           "have up to 4096 rows and columns of whole numbers from -128 to 127.  The product is text, or what the name\n"
           "of FILE says: .npy or .csv.  With --no-wait it submits A times each B, and prints the workload IDs.",
    .options = {multiply_options, workload_options, refute_option, copies_option, output_option, days_option, PAYMENT_OPTIONS,
                NETWORK_OPTIONS},
    .scopes = multiply_scopes,
    .run = command_multiply,
};
