/* log.c: serves the follower's log to auditors (adapters/p2p/log_exchange.h). */
#include "adapters/p2p/log_exchange.h"
#include "services/host/follower.h"
#include "services/host/p2p/p2p.h"

#include <stdlib.h>

static bool read_batch(void *self, uint64_t sequence, struct dsdn_buffer *buffer, struct dsdn_record *record)
{
    const struct p2p *p = self;
    return p->follower && follower_read(p->follower, sequence, buffer, record);
}

static int open_log(struct p2p *p, struct dsdn_error *error)
{
    p->log = malloc(sizeof *p->log);
    if (!p->log) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory to serve the log");
    *p->log = (struct log_exchange){.swarm = p->swarm, .read = read_batch, .self = p};
    return swarm_add(p->swarm, &log_protocol, p->log, error);
}

static void close_log(struct p2p *p)
{
    if (!p->log) return;
    swarm_remove(p->swarm, &log_protocol);
    log_download_end(p->log);
    free(p->log);
}

const struct p2p_part log_part = {open_log, close_log};
