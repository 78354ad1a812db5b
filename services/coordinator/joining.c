#include "services/coordinator/joining.h"

#include "adapters/primary.h"
#include "services/coordinator/committee_private.h"

/* Roots are declared by the count of batches, and an idle network makes one in each --idle. */
static void check_idle(const struct coordinator *c)
{
    uint64_t every = (uint64_t)dsdn_genesis_parameter(&c->genesis.event, DSDN_PARAMETER_attest_every);
    uint64_t seconds = every * c->options->idle_ms / 1000;
    if (seconds > DSDN_PRIMARY_PERIOD / 2)
        dsdn_line(c->lines, DSDN_WARN, "checkpoint",
                  "with this --idle an idle network declares a checkpoint only every %llu hours, and Celestia prunes "
                  "after 168. To do: lower --idle or the parameter attest_every",
                  (unsigned long long)(seconds / 3600));
}

int joining_open(struct coordinator *c, struct dsdn_error *error)
{
    const struct coordinator_options *o = c->options;
    struct joining *j = &c->joining;
    check_idle(c);
    dsdn_text_init(&j->genesis, DSDN_GENESIS_MAX, 2);
    int rc = dsdn_genesis_write(&c->genesis, &j->genesis, error);
    dsdn_text_line(&j->genesis);
    if (!rc) rc = dsdn_text_status(&j->genesis, error);
    if (!rc && o->public_da) rc = dsdn_http_check(o->public_da, error);
    if (!rc && o->host.coordinator) rc = coordinators_parse(&j->others, o->host.coordinator, error);
    if (rc || c->ledger) return rc;
    c->host.checkpoints = (struct checkpoints){.data = o->host.data, .genesis = &c->genesis, .lines = c->lines};
    return checkpoints_open(&c->host.checkpoints, error);
}

void joining_close(struct coordinator *c)
{
    dsdn_text_free(&c->joining.genesis);
}

bool joining_say(void *self, const struct dsdn_state *s, uint16_t *event, const void **fields)
{
    struct coordinator *c = self;
    struct joining *j = &c->joining;
    if (markers_say(&c->markers, s, event, fields) || handoff_say(c, s, event, fields)) return true;
    if (!dsdn_declare_due(c->follow, s, NULL, &j->due)) return false;
    j->event = (struct dsdn_ev_checkpoint_declared){.sequence = j->due.sequence, .root = j->due.root};
    *event = dsdn_EVENT_checkpoint_declared;
    *fields = &j->event;
    return true;
}

void joining_declare(struct coordinator *c)
{
    const struct dsdn_sign_key *key = c->committee ? &c->committee->key : &c->key;
    struct dsdn_view bundle = dsdn_declarer_next(&c->joining.declarer, c->follow, key, clock_ticks());
    uint8_t id[32];
    if (bundle.len && c->host.has_state) (void)intake_own(c, bundle, id, NULL); /* the declarer repeats it */
}

void joining_turn(struct coordinator *c)
{
    struct coordinators *others = &c->joining.others;
    if (!dsdn_da_health(c->da).too_old) return;
    others->cnt = others->configured_cnt;
    peers_add_members(c, others);
}
