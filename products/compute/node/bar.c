/* bar.c: what a node says while it is barred from workloads after a compute fault. */
#include "products/network/node/private.h"

#include "roles/dsdn.h"
#include "views/events.h"

static uint64_t barred_until(const struct node_service *p)
{
    if (!p->host.has_state) return 0;
    const struct dsdn_state *s = host_state(&p->host);
    uint32_t row = dsdn_node_find(s, p->key.public_key);
    return row == DSDN_NO_ROW ? 0 : dsdn_node_at(s, row)->barred_until;
}

void bar_tell(struct node_service *p)
{
    char until[40];
    if (barred_until(p) == p->told_bar_ms) return;
    p->told_bar_ms = barred_until(p);
    event_time(p->told_bar_ms, until, sizeof until);
    if (p->told_bar_ms)
        dsdn_line(&p->host.lines, DSDN_WARN, "compute",
                  "this node was slashed for a compute fault, and is barred from workloads, bids, offers and "
                  "stake withdrawals until %s; "
                  "keep it running, since storage goes on while it has the minimum stake",
                  until);
    else
        dsdn_line(&p->host.lines, DSDN_INFO, "compute", "this node is no longer barred from workloads");
}

void bar_write_status(const struct node_service *p, struct dsdn_text *t)
{
    dsdn_text_member_u64(t, "barred_until_ms", barred_until(p));
}
