/* courier.c: the coordinator whose single key was the authority until a committee followed it.  Users go on
 * bringing their bundles to it, and some that it had accepted may not be published: all of them it hands to
 * the members. */
#include "products/network/coordinator/committee_private.h"

#include <stdlib.h>

static void on_bundles(void *self, struct dsdn_view bundles)
{
    (void)self, (void)bundles; /* nobody asks here: it does not listen */
}

static int begin(struct coordinator *c, struct dsdn_error *error)
{
    struct committee *m = calloc(1, sizeof *m);
    if (!m) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a committee");
    c->courier = m;
    m->c = c;
    m->key = c->seq.key;
    struct dsdn_seats_options seats = {.genesis = c->seq.genesis.hash,
                                       .key = &m->key,
                                       .follow = c->seq.follow,
                                       .signer = c->seq.signer,
                                       .bundles = on_bundles};
    struct dsdn_carry_options carrier = {.refusals = true, .requests = 1};
    m->seats = dsdn_seats_new(&seats);
    m->builder = dsdn_batch_builder_new();
    if (!m->seats || !m->builder) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a committee");
    dsdn_line(c->seq.lines, DSDN_INFO, "committee",
              "a committee is the sequencer now; transactions are forwarded to it");
    return dsdn_carry_new(&carrier, &m->carrier, error);
}

int courier_turn(struct coordinator *c, struct dsdn_error *error)
{
    const struct dsdn_state *s = dsdn_engine_state(dsdn_follow_engine(c->seq.follow));
    struct dsdn_members members;
    bool any;
    if (c->committee || !c->seq.host.has_state || dsdn_equal32(dsdn_head(s)->authority, c->seq.key.public_key) ||
        !dsdn_members_of(s, dsdn_head(s)->authority_epoch, &members))
        return DSDN_OK;
    int rc = c->courier ? DSDN_OK : begin(c, error);
    if (rc) return rc;
    committee_give_up_late(c->courier, clock_ticks());
    rc = committee_hear(c->courier, &any, error);
    committee_tell(c->courier, clock_ticks());
    return rc ? rc : committee_hear(c->courier, &any, error);
}
