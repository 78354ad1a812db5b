/* service.c: the coordinator as a service of the host. */
#include "products/network/coordinator/api.h"
#include "products/network/coordinator/outlook.h"
#include "products/network/coordinator/receipts.h"
#include "products/network/coordinator/timetable.h"

#include <stddef.h>
#include <stdlib.h>

static int on_open(void *self, struct dsdn_error *error)
{
    struct coordinator *c = self;
    const struct coordinator_options *o = c->seq.options;
    int rc = coordinator_open(c, error);
    if (!rc) rc = sequencer_start(&c->seq, error);
    if (!rc) rc = committee_listen(c, error);
    if (!rc && o->api) rc = api_open(c, error);
    if (!rc && o->listen) rc = coordinator_listen(c, error);
    if (!rc) rc = faucet_serve_peers(c, error);
    if (!rc) rc = receipts_serve_peers(c, error);
    if (!rc) rc = validating_open(c, error);
    if (rc) return rc;
    intake_from_peers(c, true);
    sequencer_announce(&c->seq);
    return DSDN_OK;
}

static void on_cancel(void *self)
{
    struct coordinator *c = self;
    const struct companion *v = c->validating.validator;
    if (v) v->service.cancel(v->self);
    recovery_cancel(c->recovery.work);
}

static void on_close(void *self)
{
    struct coordinator *c = self;
    validating_close(c);
    intake_from_peers(c, false);
    faucet_leave_peers(c);
    receipts_leave_peers(c);
    sequencer_stop(&c->seq);
    api_close(c);
    coordinator_close(c);
}

/* ---- the log ---- */

static void on_height(void *self, const struct dsdn_da_height *height)
{
    struct coordinator *c = self;
    const struct companion *v = c->validating.validator;
    if (v) v->service.height(v->self, height);
    publish_saw(&c->seq, height);
    drills_saw(c, height);
    timetable_saw(&c->seq.host, height);
    recovery_look(c);
}

static void on_event(void *self, const struct dsdn_follow_event *e)
{
    struct coordinator *c = self;
    const struct companion *v = c->validating.validator;
    if (v) v->service.event(v->self, e);
    sequencer_event(&c->seq, e);
    if (e->kind == DSDN_FOLLOW_ROLLED_BACK) committee_rolled_back(coordinator_members(c));
}

/* Members make batches in turn, so each has to know whose events were rejected in the batches of the others. */
static void on_applied(void *self, const struct dsdn_engine *e, const struct dsdn_prepared *batch)
{
    struct coordinator *c = self;
    if (c->seq.pool) dsdn_pool_applied(c->seq.pool, e, batch);
    receipts_applied(c, dsdn_engine_state(e), batch);
    if (!c->committee) return;
    if (c->seq.publisher) dsdn_publisher_applied(c->seq.publisher, e, batch);
    committee_applied(c->committee, dsdn_engine_state(e));
}

/* ---- work ---- */

static int on_duties(void *self, struct dsdn_error *error)
{
    struct coordinator *c = self;
    const struct companion *v = c->validating.validator;
    if (!v) joining_declare(c); /* otherwise that is a duty of the validator */
    faucet_turn(c);
    if (v) return v->service.duties(v->self, error);
    return c->api && c->api->mock ? mock_turn(c->api->mock, error) : DSDN_OK;
}

static int on_io(void *self, struct dsdn_error *error)
{
    struct coordinator *c = self;
    const int rc = committee_turn(c, error);
    return rc ? rc : sequencer_io(&c->seq, error);
}

static void on_health(void *self, struct health *health, bool reading)
{
    const struct coordinator *c = self;
    const struct companion *v = c->validating.validator;
    sequencer_health(&c->seq, health, reading);
    if (v && !health->code) v->service.health(v->self, health, reading);
}

static const struct service service = {SEQUENCER_SERVICE,
                                       .open = on_open,
                                       .close = on_close,
                                       .cancel = on_cancel,
                                       .height = on_height,
                                       .event = on_event,
                                       .applied = on_applied,
                                       .refuse = serve_refuse,
                                       .duties = on_duties,
                                       .io = on_io,
                                       .vitals = outlook_vitals,
                                       .health = on_health};

int coordinator_run(const struct coordinator_options *o, struct dsdn_error *error)
{
    const struct sequencer_owner owner = {&service, &coordinator_hooks, offsetof(struct coordinator, handoff)};
    struct coordinator *c = calloc(1, sizeof *c);
    if (!c) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
    const int rc = sequencer_run(&c->seq, owner, o, error);
    free(c);
    return rc;
}
