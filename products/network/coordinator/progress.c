#include "products/network/coordinator/progress.h"

#include "products/network/coordinator/coordinator.h"

#include <sys/random.h>

enum { CHECK_MAX_MS = 30000 };

static void end(struct progress_check *p)
{
    dsdn_check_end(&p->check);
    p->running = false;
}

/* A node that misses its probes is judged by those. */
static void begin(struct coordinator *c, struct progress_check *p, uint64_t now_ms)
{
    const struct dsdn_state *s = host_state(&c->seq.host);
    const uint8_t *node = p->replica + 32;
    const struct dsdn_node_health *h = dsdn_liveness_find(&c->prober.liveness, node);
    uint32_t row = dsdn_chunk_find(s, p->replica);
    uint8_t random[64];
    if (!h || h->misses || row == DSDN_NO_ROW ||
        getrandom(random, sizeof random, 0) != (ssize_t)sizeof random)
        return;
    const struct dsdn_row_chunk *k = dsdn_chunk_at(s, row);
    memcpy(p->address, h->address, sizeof p->address);
    const struct dsdn_check_options options = {.genesis = c->seq.genesis.hash,
                                               .key = &c->prober.key,
                                               .random = random,
                                               .address = p->address,
                                               .pin = pin_of(s, node),
                                               .dialer = p2p_dialer(c->seq.host.p2p),
                                               .chunk = {.chunk = p->replica,
                                                         .leaf_root = k->leaf_root,
                                                         .size = k->size,
                                                         .nodes = node,
                                                         .node_cnt = 1},
                                               .progress = true};
    p->running = true;
    p->begun_ms = now_ms;
    if (dsdn_check_begin(&p->check, &options, now_ms, NULL)) end(p);
}

void progress_turn(struct coordinator *c)
{
    struct dsdn_liveness *l = &c->prober.liveness;
    uint64_t now_ms = l->now.ticks_ms;
    bool more = true;
    for (struct progress_check *p = c->prober.progress; p < c->prober.progress + PROGRESS_CHECKS; p++) {
        if (!p->running && more) {
            more = dsdn_transfers_next(&l->transfers, l->now.log_ms, p->replica);
            if (more) begin(c, p, now_ms);
        }
        if (!p->running || (!dsdn_check_poll(&p->check, now_ms) && now_ms - p->begun_ms < CHECK_MAX_MS))
            continue;
        dsdn_transfers_done(&l->transfers, p->replica, p->check.passed ? p->check.have.there_cnt : 0,
                            l->now.log_ms);
        end(p);
    }
}

void progress_close(struct progress_check checks[PROGRESS_CHECKS])
{
    for (size_t i = 0; i < PROGRESS_CHECKS; i++)
        if (checks[i].running) end(&checks[i]);
}
