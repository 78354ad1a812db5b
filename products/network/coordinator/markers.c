#include "products/network/coordinator/markers.h"

#include "log/text/paths.h"
#include "products/network/coordinator/coordinator.h"
#include "roles/dsdn.h"
#include "roles/governance/queries.h"
#include "sinks/fallback/activations.h"
#include "sinks/fallback/approve.h"

enum { AGAIN_MS = 2000 /* before members are asked again */, CLOCK_GRAIN_MS = 10 };

bool markers_say(void *self, const struct dsdn_state *s, uint16_t *event, const void **fields)
{
    struct markers *m = self;
    if (!dsdn_markers_due(&m->rules, s, &m->said) || m->said.agreed) return false;
    *event = (uint16_t)m->said.event;
    *fields = &m->said.fields;
    return true;
}

static void look(struct coordinator *c)
{
    const struct dsdn_outage *o = &c->seq.outage.rules;
    const struct dsdn_sys_row_head *head = dsdn_head(dsdn_engine_state(dsdn_follow_engine(c->seq.follow)));
    struct dsdn_follow_status log;
    dsdn_follow_status(c->seq.follow, &log);
    struct dsdn_marker_facts facts = {.status = o->monitor.status,
                                      .route = outage_route(&c->seq),
                                      .time_ms = clock_time(),
                                      .height = log.newest.height < head->origin_height ? head->origin_height
                                                                                        : log.newest.height,
                                      .pending = outage_pending(&c->seq),
                                      .brought = o->reconciled,
                                      .given_up = o->given_up};
    dsdn_markers_look(&c->markers.rules, &facts);
}

void markers_close(struct coordinator *c)
{
    agreement_end(&c->markers.agreement, &c->seq.host.follower.fallback);
}

/* Where the quorum is away too, a founder who decides alone can tell of it, if his is the coordinator's key.
 */
static int sign_alone(struct coordinator *c, struct dsdn_marker *due, struct dsdn_error *error)
{
    struct dsdn_petition *p = &c->markers.agreement.petition;
    const struct dsdn_state *s = dsdn_engine_state(dsdn_follow_engine(c->seq.follow));
    const uint8_t *key = c->seq.key.public_key;
    uint8_t digest[32], signature[64];
    struct dsdn_bundle b;
    bool quorum_only = due->event == dsdn_EVENT_fallback_activated && due->fields.activated.layer == 1;
    if (quorum_only || dsdn_head(s)->founder_m != 1 || dsdn_sys_founder_find(s, key) == DSDN_NO_ROW ||
        dsdn_governance_mode(s) == DSDN_MODE_FULL)
        return DSDN_E_AUTHORITY;
    int rc = dsdn_petition_begin(p, c->seq.genesis.hash, due->event, &due->fields, agreement_nonce(s, key),
                                 clock_time() + DSDN_APPROVAL_MS / 2, key, 1, error);
    const uint8_t *at = p->bundle.bytes;
    if (!rc) rc = dsdn_bundle_next(at, &at, at + p->bundle.len, &b, error);
    if (rc) return rc;
    dsdn_bundle_message(c->seq.genesis.hash, &b, digest);
    dsdn_sign(&c->seq.key, digest, signature);
    dsdn_petition_take(p, key, signature);
    c->markers.agreement.asking = true;
    return DSDN_OK;
}

static void sign_request(struct coordinator *c, const struct dsdn_ev_fallback_activated *e)
{
    uint8_t digest[32];
    dsdn_manual_message(c->seq.genesis.hash, e->activation_id, e->activated_at, digest);
    dsdn_sign(c->committee ? committee_member_key(c->committee) : &c->seq.key, digest, c->markers.agreement.petition.bundle.bytes + DSDN_BUNDLE_AT_SIGNATURE);
}

/* Members that have not entered close the activation, so one that has must not open another each time. */
static bool is_entry_recorded(const struct coordinator *c)
{
    uint64_t entered_ms = clock_time() - (clock_ticks() - c->seq.outage.rules.monitor.since_ms);
    return c->committee && dsdn_activations_since(dsdn_engine_state(dsdn_follow_engine(c->seq.follow)), entered_ms - CLOCK_GRAIN_MS);
}

/* The reason of an activation that validators sign only at the sequencer's request; NULL: they can observe it themselves. */
static const char *requested_reason(const struct coordinator *c, const struct dsdn_marker *due)
{
    if (due->event != dsdn_EVENT_fallback_activated) return NULL;
    return outage_is_manual(&c->seq) ? DSDN_REASON_MANUAL : outage_is_of_posting(&c->seq) ? DSDN_REASON_POSTING : NULL;
}

static int ask(struct coordinator *c, struct dsdn_marker *due, struct dsdn_error *error)
{
    struct markers *m = &c->markers;
    struct dsdn_error why = DSDN_ERROR_INIT;
    m->event = due->event;
    m->again_ms = clock_ticks() + AGAIN_MS;
    const char *reason = requested_reason(c, due);
    if (reason && is_entry_recorded(c)) return DSDN_OK;
    if (reason) due->fields.activated.reason = (struct dsdn_view){(const uint8_t *)reason, strlen(reason)};
    int rc = agreement_ask(&m->agreement, &c->seq.host.follower.fallback, due->event, &due->fields, &why);
    if (!rc && reason) sign_request(c, &due->fields.activated);
    if (rc == DSDN_E_AUTHORITY && (rc = sign_alone(c, due, &why)) == DSDN_E_AUTHORITY) {
        m->trouble = why;
        return DSDN_OK;
    }
    if (rc && error) *error = why;
    return rc;
}

/* ---- what came of it ---- */

static bool is_pooled(const struct coordinator *c, const uint8_t author[32], uint16_t type)
{
    const struct dsdn_state *s = dsdn_engine_state(dsdn_follow_engine(c->seq.follow));
    struct dsdn_view bytes;
    struct dsdn_bundle bundle;
    struct dsdn_frame frame;
    if (!dsdn_pool_find(c->seq.pool, author, agreement_nonce(s, author), clock_time(), &bytes)) return false;
    const uint8_t *at = bytes.bytes, *end = at + bytes.len;
    return !dsdn_bundle_next(bytes.bytes, &at, end, &bundle, NULL) && (at = bundle.events) &&
           !dsdn_frame_next(bundle.events, &at, end, &frame, NULL) && frame.type == type;
}

/* What was signed already comes into the log however long that takes, also after a restart: another one beside it would say the
 * same again, or get its nonce. */
static bool is_under_way(const struct coordinator *c, uint32_t event)
{
    uint16_t type = dsdn_event_table.events[event].type;
    struct dsdn_signer_set set = {.count = 0};
    uint32_t id;
    if (!dsdn_follow_signers(c->seq.follow, DSDN_SET_QUORUM, &id, &set)) set.count = 0;
    for (uint32_t i = 0; i < set.count; i++)
        if (is_pooled(c, set.members + 32 * (size_t)i, type)) return true;
    return is_pooled(c, c->seq.key.public_key, type);
}

static int hand_in(struct coordinator *c, struct dsdn_error *error)
{
    struct markers *m = &c->markers;
    const struct dsdn_buffer *bundle = &m->agreement.petition.bundle;
    struct dsdn_error why = DSDN_ERROR_INIT;
    uint8_t id[32];
    size_t used;
    enum dsdn_pool_answer answer = dsdn_pool_offer(c->seq.pool, dsdn_follow_engine(c->seq.follow), clock_time(),
                                                   bundle->bytes, bundle->len, &used, id, &why);
    m->again_ms = clock_ticks() + AGAIN_MS;
    if (answer != DSDN_POOL_ACCEPTED && answer != DSDN_POOL_KNOWN)
        dsdn_fail(&m->trouble, DSDN_E_AUTHORITY, "the pool rejected the signed transaction: %s", why.message);
    else
        dsdn_line(c->seq.lines, DSDN_INFO, "fallback", "submitted to the log: %s",
                  dsdn_event_table.events[m->event].name);
    return dsdn_pool_sync(c->seq.pool, error);
}

int markers_turn(struct coordinator *c, struct dsdn_error *error)
{
    struct markers *m = &c->markers;
    struct dsdn_marker due;
    int rc = DSDN_OK;
    if (drills_on(c)) return DSDN_OK;
    look(c);
    if (c->seq.host.phase != HOST_LIVE) return DSDN_OK; /* an outage that is open in this state may have been closed since */
    /* A spare or a standby does not know how batches travel: it would end a manual fallback in the log. */
    if (!dsdn_markers_due(&m->rules, dsdn_engine_state(dsdn_follow_engine(c->seq.follow)), &due) || !due.agreed || !outage_orders_batches(&c->seq)) {
        if (m->agreement.asking) agreement_end(&m->agreement, &c->seq.host.follower.fallback);
        m->trouble.code = 0;
        m->again_ms = 0;
        return DSDN_OK;
    }
    if (!m->agreement.asking)
        return clock_ticks() < m->again_ms || is_under_way(c, due.event) ? DSDN_OK : ask(c, &due, error);
    switch (agreement_look(&m->agreement, &m->trouble)) {
    case AGREEMENT_OPEN: return DSDN_OK;
    case AGREEMENT_FAILED: m->again_ms = clock_ticks() + AGAIN_MS; break;
    case AGREEMENT_SIGNED: m->trouble.code = 0; rc = hand_in(c, error);
    }
    agreement_end(&m->agreement, &c->seq.host.follower.fallback);
    return rc;
}

void markers_write(const struct coordinator *c, struct dsdn_text *t)
{
    static const char *const states[] = {"closed", "open", "reconciling", "reconciled"};
    const struct dsdn_state *s = dsdn_engine_state(dsdn_follow_engine(c->seq.follow));
    uint32_t row = dsdn_markers_open(s);
    dsdn_text_open(t, '{');
    dsdn_text_member_string(t, "state", states[row == DSDN_NO_ROW ? 0 : dsdn_fallback_at(s, row)->state]);
    dsdn_text_key(t, "activation");
    if (row == DSDN_NO_ROW)
        dsdn_text_null(t);
    else
        dsdn_text_hex(t, dsdn_fallback_at(s, row)->activation_id, 32);
    dsdn_text_key(t, "trouble");
    if (c->markers.trouble.code)
        dsdn_text_string(t, WITHOUT_PATHS(c->markers.trouble.message));
    else
        dsdn_text_null(t);
    dsdn_text_close(t, '}');
}
