/* hooks.c: what the coordinator adds to its sequencer's work. */
#include "products/network/coordinator/absence.h"
#include "products/network/coordinator/api.h"
#include "products/network/coordinator/coordinator.h"
#include "products/network/coordinator/node_health.h"
#include "products/network/coordinator/outlook.h"
#include "products/network/coordinator/tuning.h"

/* ---- the tick ---- */

static int begin(void *self, struct dsdn_error *error)
{
    struct coordinator *c = self;
    handoff_turn(c);
    if (c->seq.host.reopen) return DSDN_OK;
    joining_turn(c);
    return validating_tick(c, error);
}

static int prepare(void *self, struct dsdn_error *error)
{
    struct coordinator *c = self;
    absence_turn(c);
    recovery_turn(c);
    const int rc = markers_turn(c, error);
    if (!rc) prober_turn(c);
    return rc;
}

static void signs(void *self)
{
    committee_look(self);
}

static void has_signed(void *self)
{
    drills_turn(self);
}

static int posted(void *self, struct dsdn_error *error)
{
    struct coordinator *c = self;
    tuning_turn(c);
    return c->api ? trail_turn(c->api->trail, error) : DSDN_OK;
}

static void looked(void *self, uint64_t now_ms)
{
    fitness_turn(self, now_ms);
}

/* ---- transactions ---- */

static void accepted(void *self, const uint8_t *bundle, const uint8_t id[32])
{
    const struct coordinator *c = self;
    if (c->api)
        trail_wrote(c->api->trail, bundle + DSDN_BUNDLE_AT_AUTHOR, dsdn_load64(bundle + DSDN_BUNDLE_AT_NONCE),
                    id);
}

static void share(void *self, const uint8_t *bundle, size_t len)
{
    committee_share(coordinator_members(self), bundle, len);
}

static bool forwards(const void *self)
{
    return committee_forwards(coordinator_members(self));
}

/* ---- the committee ---- */

static const struct dsdn_sign_key *member_key(const void *self)
{
    const struct coordinator *c = self;
    return c->committee ? committee_member_key(c->committee) : nullptr;
}

static bool leads(const void *self)
{
    const struct coordinator *c = self;
    return committee_leads(c->committee) && !c->fitness.skips_turn;
}

static bool posts_backlog(const void *self)
{
    return fitness_posts_backlog(self);
}

static bool others_post(const void *self)
{
    const struct coordinator *c = self;
    return c->fitness.others_post;
}

/* What a member of the next committee has to say goes along. */
static bool add_blob(void *self, struct dsdn_view *blob)
{
    struct coordinator *c = self;
    struct dsdn_follow_status log;
    dsdn_follow_status(c->seq.follow, &log);
    *blob = committee_word(c->committee, log.newest.height);
    if (blob->len) committee_said(c->committee, log.newest.height);
    return blob->len != 0;
}

/* ---- outages ---- */

static bool is_drill(const void *self)
{
    return drills_on(self);
}

static bool log_has_outage(const struct dsdn_state *s)
{
    return dsdn_markers_open(s) != DSDN_NO_ROW;
}

/* ---- reports ---- */

static void health(const void *self, struct health *h)
{
    committee_health(coordinator_members(self), h);
}

static void add_to_probe(const void *self, struct dsdn_text *t, bool good)
{
    const struct coordinator *c = self;
    if (c->api) api_envelope(c->api, t, good);
}

/* The others can publish an author's later transactions without those that only this coordinator has. */
static void add_to_acceptance(const void *self, struct dsdn_text *t)
{
    static const char warning[] =
        ",\"warning\":\"this coordinator is not ready, and the others may not have these transactions. "
        "If you change to another one, send it all unconfirmed transactions first\"";
    static const char cut_off[] = ",\"cut_off\":true";
    const struct coordinator *c = self;
    if (coordinator_members(c) && c->seq.host.health.code) dsdn_text_put(t, warning, sizeof warning - 1);
    if (committee_is_cut_off(coordinator_members(c))) dsdn_text_put(t, cut_off, sizeof cut_off - 1);
}

static void nodes(void *self, struct dsdn_text *t)
{
    node_health_list(self, t);
}

const struct sequencer_hooks coordinator_hooks = {
    .begin = begin,
    .prepare = prepare,
    .signs = signs,
    .has_signed = has_signed,
    .posted = posted,
    .looked = looked,
    .accepted = accepted,
    .share = share,
    .forwards = forwards,
    .member_key = member_key,
    .leads = leads,
    .posts_backlog = posts_backlog,
    .others_post = others_post,
    .add_blob = add_blob,
    .is_drill = is_drill,
    .log_has_outage = log_has_outage,
    .health = health,
    .status = coordinator_status,
    .metrics = coordinator_metrics,
    .add_to_probe = add_to_probe,
    .add_to_acceptance = add_to_acceptance,
    .nodes = nodes,
    .margins = outlook_margins,
};
