/* take_over.c: starts a service from an older copy of /data, when the node with the newest writes is lost. */
#include "products/compute/client/deploy/service/contact.h"

#include "products/compute/client/deploy/service/data.h"
#include "products/compute/service/hold.h"

const struct contact_answer *contact_find_outdated(const struct contact_answer *answers, uint32_t cnt)
{
    const struct contact_answer *best = NULL;
    for (const struct contact_answer *a = answers; a < answers + cnt; a++) {
        const enum service_role role = a->status.probe.role;
        if (role >= SERVICE_CLAIMING || (role != SERVICE_ENDED && !a->status.is_outdated)) return NULL;
        if (role != SERVICE_ENDED && (!best || a->status.changes_ms > best->status.changes_ms)) best = a;
    }
    return best && best->status.awaits_owner ? best : NULL;
}

int owned_fail_outdated(const struct owned *s, const struct service_status *status, struct dsdn_error *error)
{
    return dsdn_fail(
        error, DSDN_E_INCOMPLETE,
        "%s waits for the node that has its newest writes; if that is lost, `dsdn service take-over %s` "
        "starts the service without the writes after %s",
        s->name, s->name, status->changes_ms ? OWNED_DATE(s, status->changes_ms) : "its first start");
}

int contact_settle_outdated(struct contact *c, const struct contact_answer *answers, uint32_t cnt,
                            struct dsdn_error *error)
{
    const struct owned *s = c->service;
    const struct contact_answer *outdated = contact_find_outdated(answers, cnt);
    if (!outdated) return DSDN_OK;
    if (!s->consent) return owned_fail_outdated(s, &outdated->status, error);
    struct contact_answer answer = *outdated;
    const int rc = s->consent->ask(s->consent->self, outdated->status.changes_ms, error);
    return rc ? rc : contact_ask(c, SERVICE_TAKE_OVER, (struct dsdn_view){NULL, 0}, &answer, 1, error);
}

static bool lacks_writes(const struct service_lease *lease)
{
    return hold_is_outdated(lease->synced, true, 0);
}

int owned_check_writes_saved(struct owned *s, bool awaits, uint64_t *saved_ms, struct dsdn_error *error)
{
    struct service_lease_state state = {};
    struct service_lease *lease = &state.published;
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct owned_data d;
    int rc = owned_data_open(&d, s, false, &why);
    if (!rc && d.bucket) CLIENT_SPACE_AWAIT(rc, d.space, &why, service_lease_read(d.bucket, &state, &why));
    if (!rc && awaits && lacks_writes(lease)) rc = owned_data_await_release(&d, d.bucket, lease, &why);
    *saved_ms = lease->saved_ms;
    if (owned_data_close(&d, rc) == DSDN_E_INTERRUPTED) return client_fail(error, &why);
    if (rc) return dsdn_fail(error, DSDN_E_IO, "the state of /data cannot be read: %.250s", why.message);
    if (!lacks_writes(lease)) return DSDN_OK;
    return dsdn_fail(
        error, DSDN_E_INCOMPLETE, "only node %s has what %s has written after %s, and it does not answer",
        OWNED_NODE(lease->holder), s->name, *saved_ms ? OWNED_DATE(s, *saved_ms) : "its first start");
}

/* NOT_FOUND: no node that answers has the service. */
static int take_over(struct contact *c, struct dsdn_error *error)
{
    const struct owned *s = c->service;
    struct contact_answer answers[SERVICE_NODES_MAX];
    int active, rc = contact_survey(c, answers, &active, error);
    bool is_known = false;
    for (uint32_t i = 0; i < s->listed.place_cnt; i++)
        is_known |= answers[i].status.probe.role != SERVICE_ENDED;
    if (rc || !is_known) return rc ? rc : DSDN_E_NOT_FOUND;
    if (active >= 0)
        return dsdn_fail(error, DSDN_E_USAGE, "node %s runs %s, so nothing has to be given up",
                         OWNED_NODE(answers[active].node), s->name);
    if (s->options.privacy)
        return dsdn_fail(
            error, DSDN_E_USAGE,
            "a node of %s answers, and takes it over if you leave out --on; `dsdn service renew %s --on` moves it afterwards",
            s->name, s->name);
    rc = contact_find_active(c, answers, error);
    for (const uint64_t end = clock_ticks() + s->client->timeout_ms + 1000 * s->version.start_s;
         !rc && answers->status.probe.role != SERVICE_SERVING;) {
        if (clock_ticks() > end)
            return dsdn_fail(error, DSDN_E_INCOMPLETE,
                             "node %s has taken %s over, but does not serve yet: %.200s",
                             OWNED_NODE(answers->node), s->name,
                             answers->code ? answers->reason : answers->status.waiting);
        if (!(rc = contact_pause(c, CONTACT_POLL_MS, error)))
            rc = contact_ask(c, SERVICE_STATUS, (struct dsdn_view){NULL, 0}, answers, 1, error);
    }
    return rc;
}

/* A silent node keeps its place if another is at hand, so that it can still return and have its disk rescued.
 */
int services_take_over(struct dsdn *client, const struct deploy_options *options,
                       const struct services_consent *consent, struct dsdn_error *error)
{
    struct contact contact;
    struct owned s;
    int rc = owned_open_current(&s, client, options, error);
    if (rc || (rc = owned_check_deployed(&s, error))) return owned_close(&s, rc);
    s.consent = consent;
    rc = contact_open(&contact, &s, error);
    rc = contact_close(&contact, rc ? rc : take_over(&contact, error));
    if (rc != DSDN_E_NOT_FOUND) return owned_close(&s, rc);
    rc = owned_prepare(&s, error);
    if (!rc) rc = owned_restart(&s, OWNED_RESTART, error);
    if (!rc) rc = owned_lock_out(&s, error);
    if (!rc) owned_tell_limits(&s);
    return owned_close(&s, rc);
}
