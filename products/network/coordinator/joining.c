#include "products/network/coordinator/joining.h"

#include "products/network/coordinator/committee_private.h"

int joining_open(struct coordinator *c, struct dsdn_error *error)
{
    const struct coordinator_options *o = c->seq.options;
    struct joining *j = &c->joining;
    int rc = joining_routes_open(&c->seq, error);
    if (!rc && o->host.coordinator) rc = coordinators_parse(&j->others, o->host.coordinator, error);
    if (rc) return rc;
    c->seq.host.checkpoints = (struct checkpoints){.data = o->host.data, .genesis = &c->seq.genesis, .lines = c->seq.lines};
    return checkpoints_open(&c->seq.host.checkpoints, error);
}

bool joining_say(void *self, const struct dsdn_state *s, uint16_t *event, const void **fields)
{
    struct coordinator *c = self;
    struct joining *j = &c->joining;
    if (markers_say(&c->markers, s, event, fields) || handoff_say(c, s, event, fields)) return true;
    if (!dsdn_declare_due(c->seq.follow, s, NULL, &j->due)) return false;
    j->event = (struct dsdn_ev_checkpoint_declared){.sequence = j->due.sequence, .root = j->due.root};
    *event = dsdn_EVENT_checkpoint_declared;
    *fields = &j->event;
    return true;
}

void joining_declare(struct coordinator *c)
{
    const struct dsdn_sign_key *key = coordinator_own_key(c);
    struct dsdn_view bundle = dsdn_declarer_next(&c->joining.declarer, c->seq.follow, key, clock_ticks());
    uint8_t id[32];
    if (bundle.len && c->seq.host.has_state) (void)intake_own(&c->seq, bundle, id, NULL); /* the declarer repeats it */
}

void joining_turn(struct coordinator *c)
{
    struct coordinators *others = &c->joining.others;
    if (!dsdn_da_health(c->seq.da).too_old) return;
    others->cnt = others->configured_cnt;
    peers_add_members(c, others);
}
