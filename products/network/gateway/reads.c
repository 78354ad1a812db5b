/* reads.c: the gateway pays nodes from an account of its own, whose key it makes when reads first have a
 * price. */
#include "products/network/gateway/private.h"

#include "log/key_file.h"
#include "sinks/transfer/credit.h"

#include <limits.h>

static int open_payer(struct gateway *p, struct dsdn_error *error)
{
    char path[PATH_MAX], key[65];
    const struct read_payer_options options = {.payer = {.follower = &p->host.follower, .key = &p->account},
                                               .transfers = p->exchange.client,
                                               .coordinators = &p->host.post.coordinators,
                                               .dir = p->options->host.data,
                                               .budget = p->options->read_budget,
                                               .slow = read_payer_log_slow,
                                               .self = &p->host.lines};
    (void)snprintf(path, sizeof path, "%s/reads.key", options.dir);
    int rc = dsdn_key_file_load(path, &p->account, error);
    if (rc == DSDN_E_NOT_FOUND) rc = dsdn_key_file_make(path, &p->account, error);
    if (rc) return rc;
    dsdn_hex_encode(p->account.public_key, 32, key);
    dsdn_line(&p->host.lines, DSDN_INFO, "reads",
              "reads are paid from the account %s, and are slow while it is empty", key);
    return read_payer_open(&options, &p->reads, error);
}

void gateway_reads_step(struct gateway *p)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    if (!p->host.has_state) return;
    if (!p->reads_tried && dsdn_read_price(host_state(&p->host))) {
        p->reads_tried = true;
        if (open_payer(p, &why)) read_payer_log_slow(&p->host.lines, why.message);
    }
    read_payer_turn(p->reads, clock_ticks());
}

void gateway_reads_applied(void *self, const struct dsdn_engine *engine, const struct dsdn_prepared *batch)
{
    (void)engine;
    read_payer_applied(((struct gateway *)self)->reads, batch);
}
