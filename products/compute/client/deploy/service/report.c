/* report.c: how a service and its data stand. */
#include "products/compute/client/deploy/service/contact.h"

#include "products/compute/client/deploy/service/data.h"
#include "products/storage/client/folders/address.h"

#include <sys/param.h>

static void write_link_of(const struct owned *s, const char *bucket, char link[SERVICES_LINK_CAP])
{
    char owner[65], head[65];
    struct bucket_id id;
    bucket_id_of(&s->data_key, bucket, &id);
    dsdn_hex_encode(id.owner, 32, owner);
    dsdn_hex_encode(id.head, 32, head);
    (void)snprintf(link, SERVICES_LINK_CAP, FOLDER_SCHEME "%s/%s", owner, head);
}

void owned_write_link(const struct owned *s, char link[SERVICES_LINK_CAP])
{
    write_link_of(s, SERVICE_BUCKET, link);
}

static const char *state_of(const struct services_report *r)
{
    if (!r->deployed) return "undeployed";
    if (!r->deployment.service.place_cnt) return "stopped";
    if (!r->ends_ms) return "ended";
    if (r->active < 0) return "unreachable";
    if (*r->nodes[r->active].status.unhealthy) return "unhealthy";
    return r->nodes[r->active].status.probe.role == SERVICE_SERVING ? "serving" : "starting";
}

/* A replaced contract in its last hour costs nothing more. */
static void add_contracts(const struct owned *s, struct services_report *r)
{
    struct dsdn_row_contract contracts[OWNED_NODES_MAX];
    for (uint32_t i = owned_contracts(s, contracts); i--;) {
        const struct dsdn_row_contract *k = &contracts[i];
        bool counts = owned_hours_left(s, k) > 1;
        for (uint32_t j = 0; j < s->listed.place_cnt; j++) {
            if (!dsdn_equal32(s->listed.places[j].contract, k->contract)) continue;
            r->nodes[j].ends_ms = owned_contract_end(s, k);
            counts = true;
        }
        r->price += counts ? k->price : 0;
        r->ends_ms = MAX(r->ends_ms, counts ? owned_contract_end(s, k) : 0);
    }
}

void owned_warn_of_moves(const struct owned *s, const struct service_status *active)
{
    if (*active->unsafe && s->deployment.service.place_cnt > 1)
        agent_warn(s->client, TR(s->client, "warning: a move of %s can lose synced writes, because %s"), s->name, active->unsafe);
}

void owned_warn_of_data(const struct owned *s, const struct service_status *active)
{
    const struct dsdn *a = s->client;
    if (*active->save_failure)
        agent_warn(a, TR(a, "warning: /data of %s is not being saved: %s"), s->name, active->save_failure);
    if (*active->lock_failure)
        agent_warn(a, TR(a, "warning: new snapshots of %s are not locked, so a node could delete them: %s"), s->name, active->lock_failure);
    if (service_data_is_tight(active->data_bytes, service_disk_mb(s->version.disk_mb, s->version.memory_mb)))
        agent_warn(a, TR(a, "warning: /data of %s is nearly full; raise `disk` in dsdn.yaml"), s->name);
}

/* A node gets a service from its owner or from the other node, so the successors of two lost nodes stay idle. */
static bool has_node(const struct services_report *r)
{
    for (uint32_t i = 0; i < r->deployment.service.place_cnt; i++)
        if (r->nodes[i].answers && r->nodes[i].status.probe.role != SERVICE_ENDED) return true;
    return false;
}

static int describe_node(struct contact *c, const struct contact_answer *answer, struct services_node *node,
                         struct dsdn_error *error)
{
    enum slot_calls calls = SLOT_CALLS_UNCHECKED;
    *node = (struct services_node){.answers = contact_reached(answer), .status = answer->status};
    const struct consent consent = owned_consent(c->service);
    const uint8_t *key = client_consent_operator_of(c->service->client, answer->node);
    if (key) memcpy(node->operator, key, 32);
    node->is_chosen = client_consent_allows(c->service->client, &consent, answer->node);
    int rc = node->answers ? contact_check_node(c, answer->node, &calls, error) : DSDN_OK;
    if (*c->service->version.outbound)
        node->outbound = calls == SLOT_CALLS_ALLOWED ? "allowed" : calls == SLOT_CALLS_REFUSED ? "refused" : "not checked";
    return rc;
}

static int gather(struct contact *c, struct services_report *r, struct dsdn_error *error)
{
    const struct owned *s = c->service;
    struct contact_answer answers[SERVICE_NODES_MAX];
    *r = (struct services_report){.deployed = s->deployed, .memory_mb = (uint32_t)s->version.memory_mb};
    if (s->deployed) r->deployment = s->deployment;
    memcpy(r->deployment.name, s->name, sizeof s->name);
    int rc = contact_survey(c, answers, &r->active, error);
    if (rc) return rc;
    for (uint32_t i = 0; i < s->listed.place_cnt; i++)
        if ((rc = describe_node(c, &answers[i], &r->nodes[i], error))) return rc;
    if (r->active >= 0) owned_warn_of_data(s, &answers[r->active].status);
    if (r->active >= 0) owned_warn_of_moves(s, &answers[r->active].status);
    const struct contact_answer *outdated = contact_find_outdated(answers, s->listed.place_cnt);
    r->awaits_owner = outdated;
    r->kept_ms = outdated ? outdated->status.changes_ms : 0;
    add_contracts(s, r);
    r->state = state_of(r);
    r->data_balance = owned_data_balance(s);
    r->node_limit = owned_renewals(s).limit;
    r->data_limit = owned_data_limit(s);
    r->is_being_changed = owned_is_being_changed(s);
    r->is_down = !r->is_being_changed && !has_node(r) && s->listed.place_cnt && r->ends_ms;
    if (!r->is_down && !r->is_being_changed) owned_warn_of_key(s);
    if (!r->is_being_changed) owned_warn_of_operators(s);
    if (!owned_has_data(s)) return r->price ? DSDN_OK : owned_check_deployed(s, error);
    owned_write_link(s, r->data_link);
    if (owned_has_bucket(s, SERVICE_RESCUE_BUCKET)) write_link_of(s, SERVICE_RESCUE_BUCKET, r->rescued_link);
    r->data_ends_ms = owned_data_end(s);
    return DSDN_OK;
}

/* A lease that cannot be read leaves the rest of the report true. */
static int find_lost_writes(struct owned *s, struct services_report *r, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    if (!r->deployed || r->is_being_changed || has_node(r)) return DSDN_OK;
    const int rc = owned_check_writes_saved(s, !s->listed.place_cnt, &r->kept_ms, &why);
    if (rc == DSDN_E_INTERRUPTED) return client_fail(error, &why);
    r->awaits_owner = rc == DSDN_E_INCOMPLETE;
    if (r->is_down && !r->awaits_owner)
        agent_warn(s->client, TR(s->client, "warning: %s is down, because no node that has it answers, and its contracts are paid meanwhile; `dsdn service renew %s` starts it from the last save"),
                   s->name, s->name);
    return DSDN_OK;
}

int services_report(struct dsdn *client, const struct deploy_options *options, struct services_report *report,
                    struct dsdn_error *error)
{
    struct contact contact;
    struct owned s;
    int rc = owned_open(&s, client, options, false, error);
    if (rc) return owned_close(&s, rc);
    rc = contact_open(&contact, &s, error);
    rc = contact_close(&contact, rc ? rc : gather(&contact, report, error));
    return owned_close(&s, rc ? rc : find_lost_writes(&s, report, error));
}

/* ---- /data ---- */

static int save(struct contact *c, struct dsdn_error *error)
{
    struct contact_answer active;
    uint64_t end = clock_ticks() + c->service->client->timeout_ms;
    int rc = contact_find_active(c, &active, error);
    for (enum service_request kind = SERVICE_SAVE; !rc; kind = SERVICE_STATUS) {
        if ((rc = contact_ask(c, kind, (struct dsdn_view){NULL, 0}, &active, 1, error))) break;
        if (active.code || *active.status.save_failure)
            return dsdn_fail(error, DSDN_E_IO, "%.300s",
                             active.code ? active.reason : active.status.save_failure);
        if (!active.status.saving) break;
        rc = clock_ticks() < end ? contact_pause(c, CONTACT_POLL_MS, error)
                                 : dsdn_fail(error, DSDN_E_IO, "the node takes too long");
    }
    return rc;
}

int owned_save(struct owned *s, struct dsdn_error *error)
{
    struct contact contact;
    int rc = contact_open(&contact, s, error);
    return contact_close(&contact, rc ? rc : save(&contact, error));
}

/* Proven rows are behind the node's log.  The save is in them once they are as new as its end, or a block has
 * passed without a batch. */
static int await_rows(struct contact *c, struct dsdn_error *error)
{
    enum { SETTLE_MS = 15000 };
    uint64_t saved_ms = clock_time(), end = clock_ticks() + SETTLE_MS;
    int rc = DSDN_OK;
    while (!rc && dsdn_head(owned_state(c->service))->time_ms < saved_ms && clock_ticks() < end)
        rc = contact_turn(c, error);
    return rc;
}

static int prepare_download(struct contact *c, struct dsdn_error *error)
{
    const struct owned *s = c->service;
    struct dsdn_error why = DSDN_ERROR_INIT;
    if (!owned_has_data(s))
        return dsdn_fail(error, DSDN_E_NOT_FOUND, "no /data of a service named \"%s\" is stored", s->name);
    if (!s->listed.place_cnt) return DSDN_OK;
    int rc = save(c, &why);
    if (rc == DSDN_E_INTERRUPTED) return client_fail(error, &why);
    if (rc)
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "this is /data as it was last saved, without later changes: %s",
                         why.message);
    return await_rows(c, error);
}

int services_save(struct dsdn *client, const struct deploy_options *options, char link[SERVICES_LINK_CAP],
                  struct dsdn_error *error)
{
    struct contact contact;
    struct owned s;
    int rc = owned_open(&s, client, options, false, error);
    if (rc) return owned_close(&s, rc);
    owned_write_link(&s, link);
    rc = contact_open(&contact, &s, error);
    rc = contact_close(&contact, rc ? rc : prepare_download(&contact, error));
    if (!rc && !s.listed.place_cnt) rc = owned_check_writes_saved(&s, true, &(uint64_t){0}, error);
    return owned_close(&s, rc);
}
