/* market.c: the routes of the compute market. */
#include "views/explorer/private.h"

static int check_market(const struct reply *r)
{
    return market_exists(r->s) ? DSDN_OK : dsdn_fail(r->error, DSDN_E_NOT_FOUND, "this network has no market; it needs protocol 5.0.0 and feature level 2");
}

/* The figures take a pass over all workloads, so they are counted at most once for each batch. */
int route_market(struct reply *r)
{
    struct explorer *e = r->e;
    const struct dsdn_sys_row_head *head = dsdn_head(r->s);
    int rc = check_market(r);
    if (!rc && e->counted != head->sequence + 1)
        rc = market_count(r->s, head->time_ms, &e->figures, r->error);
    if (rc) return rc;
    e->counted = head->sequence + 1;
    market_put_figures(r->t, &e->figures);
    return DSDN_OK;
}

int route_market_list(struct reply *r)
{
    const struct market_query query = {.state = r->s,
                                       .now_ms = dsdn_head(r->s)->time_ms,
                                       .list = market_list_named(explorer_route_name(r->query)),
                                       .id = *r->query->text ? r->id : NULL,
                                       .cursor = cursor_or(r, 0),
                                       .page = PAGE_ITEMS};
    int rc = check_market(r);
    return rc ? rc : market_put_list(r->t, &query, r->error);
}
