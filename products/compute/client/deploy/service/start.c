/* start.c: gives the nodes a description, and waits for what comes of it. */
#include "products/compute/client/deploy/service/keep.h"

#include "products/compute/guest/streams.h"
#include "products/storage/buckets/entry.h"
#include "products/compute/images/manifest.h"

#include <ctype.h>
#include <sodium.h>
#include <stdlib.h>
#include <sys/param.h>

enum {
    PATIENCE_MS = 20000, /* with a silent node, or one that has yet to read its contract */
    REFUSAL_MS = 3000,   /* for which a slot may still be in use */
    STANDBY_MS = 30000,  /* that the standby is waited for once the server answers */
    REQUEST_MS = 60000,
    NOTICE_MS = 3000,
    LONG_WAIT_MS = 45000, /* after which a node's reason is shown even where routine notices are not */
    END_MS = 120000,
    START_STAGES = 6, /* releasing, listening and answering, on a copy and then on /data */
    STATUS_LINE_LEN = sizeof "HTTP/1.1 200" - 1
};

static const struct dsdn_view NO_BODY = {NULL, 0};

/* ---- announcing ---- */

static bool has_volumes(struct dsdn_view manifest)
{
    struct dsdn_image_manifest m;
    return !dsdn_image_manifest_read(manifest, &m, NULL) && m.entrypoint[0] &&
           strcmp(m.entrypoint[0], DSDN_GUEST_VOLUMES_GUARD) == 0;
}

/* It has no key and no secrets. */
static struct service_body body_of(const struct owned *s)
{
    const struct service_version *v = &s->version;
    const struct deployment *d = &s->deployment;
    struct service_body body = {.manifest = {v->manifest, v->manifest_len},
                                .memory_mb = (uint32_t)v->memory_mb,
                                .processors = (uint8_t)v->processors,
                                .outbound = v->outbound,
                                .is_public = !d->spec.encrypted,
                                .creates_data = s->creates_data,
                                .copies = d->spec.copies,
                                .save_s = v->default_saves ? 0 : (uint32_t)v->save_s,
                                .probe_s = (uint32_t)v->probe_s,
                                .start_s = (uint32_t)v->start_s};
    body.speaks_http = !v->has_no_port;
    body.disk_mb = v->disk_mb;
    body.has_no_port = v->has_no_port;
    body.health = bucket_key_of(v->health);
    body.release = bucket_key_of(v->release);
    body.workers = bucket_key_of(v->workers);
    body.schedule = bucket_key_of(v->schedule);
    body.tier = d->tier;
    body.has_volumes = has_volumes(body.manifest);
    body.keeps = keep_is_on(v);
    return body;
}

static int sign(struct owned *s, uint8_t sealed[SERVICE_DESCRIPTION_MAX], size_t *len,
                struct dsdn_error *error)
{
    const struct deployment *d = &s->deployment;
    struct service_body body = body_of(s);
    int rc = owned_secrets_for_places(s, &body.secrets, error);
    if (rc) return rc;
    s->generation = MAX(s->generation + 1, agent_now(s->client));
    s->has_come_up = s->lacked_memory = false;
    *s->conflicts = 0;
    struct service_header header = {.generation = s->generation, .place_cnt = d->service.place_cnt};
    memcpy(header.name, s->label, sizeof header.name);
    memcpy(header.places, d->service.places, sizeof header.places);
    memcpy(body.data_seed, s->data_key.secret, sizeof body.data_seed);
    rc = service_description_seal(&header, header.place_cnt ? &body : NULL,
                                  s->client->follower.genesis.hash, &s->client->key, sealed, len, error);
    sodium_memzero(&body, sizeof body);
    return rc;
}

static uint32_t list_contracted(const struct owned *s, struct contact_answer answers[OWNED_NODES_MAX])
{
    struct dsdn_row_contract contracts[OWNED_NODES_MAX];
    uint32_t cnt = 0;
    for (uint32_t i = owned_contracts(s, contracts); i--;) {
        bool skipped = owned_health(s, contracts[i].node) >= SLOT_SILENT;
        for (uint32_t j = 0; j < cnt; j++) skipped |= dsdn_equal32(answers[j].node, contracts[i].node);
        if (!skipped) memcpy(answers[cnt++].node, contracts[i].node, 32);
    }
    return cnt;
}

static int blame(struct owned *s, const uint8_t node[32], const char *reason, struct dsdn_error *error)
{
    owned_set_health(s, node, SLOT_SILENT);
    return dsdn_fail(error, DSDN_E_AGAIN, "node %s does not run the service: %.300s", OWNED_NODE(node),
                     reason);
}

static uint32_t keep_unconvinced(const struct owned *s, struct contact_answer *answers, uint32_t cnt)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < cnt; i++)
        if (answers[i].code && owned_lists(&s->deployment.service, answers[i].node))
            answers[kept++] = answers[i];
    return kept;
}

int contact_announce(struct contact *c, struct dsdn_error *error)
{
    struct owned *s = c->service;
    struct contact_answer answers[OWNED_NODES_MAX];
    uint8_t sealed[SERVICE_DESCRIPTION_MAX];
    size_t len = 0;
    uint32_t cnt = list_contracted(s, answers);
    int rc = s->generation ? DSDN_OK : contact_ask(c, SERVICE_PROBE, NO_BODY, answers, cnt, error);
    if (!rc) rc = sign(s, sealed, &len, error);
    for (uint64_t begun_ms = clock_ticks(); !rc; rc = contact_pause(c, CONTACT_POLL_MS, error)) {
        rc = contact_ask(c, s->deployment.service.place_cnt ? SERVICE_START : SERVICE_STOP,
                         (struct dsdn_view){sealed, len}, answers, cnt, error);
        if (rc || !(cnt = keep_unconvinced(s, answers, cnt))) break;
        bool refused = answers[0].code == MUX_REFUSED && answers[cnt - 1].code == MUX_REFUSED;
        if (clock_ticks() - begun_ms < (refused ? REFUSAL_MS : PATIENCE_MS)) continue;
        while (cnt--) rc = blame(s, answers[cnt].node, answers[cnt].reason, error);
        break;
    }
    return rc;
}

/* ---- the evidence ---- */

static unsigned status_of(const struct mux_stream *stream)
{
    const uint8_t *bytes;
    char line[STATUS_LINE_LEN + 1] = "";
    if (mux_peek(stream, &bytes) >= STATUS_LINE_LEN) memcpy(line, bytes, STATUS_LINE_LEN);
    const char *digits = line + strlen("HTTP/1.1 ");
    return strncmp(line, "HTTP/1.", strlen("HTTP/1.")) == 0 && isdigit((unsigned char)*digits)
               ? (unsigned)strtoul(digits, NULL, 10)
               : 0;
}

/* *status 0: there was no HTTP response. */
static int request_page(struct contact *c, const uint8_t node[32], unsigned *status, struct dsdn_error *error)
{
#define REQUEST                                                                                              \
    "GET %s HTTP/1.1\r\nHost: localhost\r\nUser-Agent: dsdn\r\nAccept: */*\r\nConnection: close\r\n\r\n"
    const struct service_version *v = &c->service->version;
    char request[sizeof REQUEST + VERSION_TEXT_CAP];
    struct mux_stream *stream;
    int rc = contact_stream(c, node, SERVICE_HTTP, false, &stream, error);
    if (rc) return rc;
    (void)snprintf(request, sizeof request, REQUEST, *v->health ? v->health : "/");
    (void)mux_write(stream, request, strlen(request));
    uint64_t end = clock_ticks() + MIN(REQUEST_MS, 1000 * v->start_s);
    while (!rc && !mux_is_finished(stream) && clock_ticks() < end) {
        if (status_of(stream))
            end = MIN(end, clock_ticks() + CONTACT_POLL_MS); /* servers log a visitor who hangs up */
        rc = contact_turn(c, error);
    }
    *status = status_of(stream);
    mux_close(stream);
    return rc;
}

struct starting {
    struct contact *contact;
    uint64_t generation;
    struct contact_answer answers[SERVICE_NODES_MAX];
    uint64_t heard_ms[SERVICE_NODES_MAX];
    uint32_t cnt;
    uint64_t listened_ms, crashes; /* when the generation was first seen to have come up */
    uint64_t active_ms, request_ms, answered_ms, told_ms, warned_ms;
    char told[SERVICE_TEXT_CAP], warned[SERVICE_TEXT_CAP];
};

static int not_up(struct starting *w, const struct contact_answer *answer, const char *reason,
                  struct dsdn_error *error)
{
    struct owned *s = w->contact->service;
    contact_find_in_log(w->contact, answer->node, DSDN_KEPT_CONFLICT, s->conflicts, sizeof s->conflicts);
    if (*s->conflicts) return dsdn_fail(error, DSDN_E_INCOMPLETE, DSDN_KEPT_CONFLICT "%s", s->conflicts);
    contact_show_log(w->contact, answer->node);
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "the server did not come up: %.300s", reason);
}

/* Some servers listen before they load the application, so listening proves nothing. */
static int try_server(struct starting *w, const struct contact_answer *answer, struct dsdn_error *error)
{
    const struct owned *s = w->contact->service;
    char reason[SERVICE_TEXT_CAP] = "it does not answer HTTP requests";
    unsigned status = 0;
    if (clock_ticks() < w->request_ms) return DSDN_OK;
    if (!w->listened_ms) {
        w->listened_ms = clock_ticks();
        w->crashes = answer->status.crashes;
    }
    if (s->version.has_no_port && answer->status.probe.role == SERVICE_SERVING)
        w->answered_ms = clock_ticks();
    int rc = answer->status.probe.role == SERVICE_SERVING && !s->version.has_no_port
                 ? request_page(w->contact, answer->node, &status, error)
                 : DSDN_OK;
    if (status && (status < 400 || !*s->version.health)) w->answered_ms = clock_ticks();
    if (w->answered_ms && status >= 500)
        agent_warn(
            s->client,
            TR(s->client,
               "warning: the server answers / with status %u; `dsdn logs %s` shows why, and `dsdn exec %s -- COMMAND` can set up a database"),
            status, s->name, s->name);
    if (rc || w->answered_ms) return rc;
    w->request_ms = clock_ticks() + (clock_ticks() - w->listened_ms) / 2; /* each one adds to the log */
    if (answer->status.crashes > w->crashes)
        return not_up(w, answer, "it ended before it had answered a request", error);
    if (*answer->status.unhealthy) memcpy(reason, answer->status.unhealthy, sizeof reason);
    if (status) (void)snprintf(reason, sizeof reason, "%.255s gives status %u", s->version.health, status);
    return clock_ticks() - w->listened_ms > 1000 * s->version.start_s ? not_up(w, answer, reason, error)
                                                                      : DSDN_OK;
}

/* Nodes give no verdict on a program that has come up before. */
static int watch_crashes(struct starting *w, const struct contact_answer *answer, struct dsdn_error *error)
{
    bool is_late = w->active_ms &&
                   clock_ticks() - w->active_ms > 1000 * w->contact->service->version.start_s + PATIENCE_MS;
    if (is_late && answer->status.crashes > w->crashes && answer->status.probe.role != SERVICE_SERVING)
        return not_up(w, answer, "it keeps crashing", error);
    if (!w->active_ms) w->active_ms = clock_ticks();
    w->crashes = answer->status.crashes;
    return DSDN_OK;
}

static void tell_waiting(struct starting *w, const struct contact_answer *answer)
{
    const struct dsdn *a = w->contact->service->client;
    const char *text = answer->status.waiting;
    if (*text && !w->answered_ms && clock_ticks() - w->warned_ms > LONG_WAIT_MS &&
        strcmp(w->warned, text) != 0) {
        w->warned_ms = clock_ticks();
        memcpy(w->warned, text, sizeof w->warned);
        agent_warn(a, TR(a, "still waiting for node %s: %s"), OWNED_NODE(answer->node), text);
    }
    if (!*text || clock_ticks() - w->told_ms < NOTICE_MS || strcmp(w->told, text) == 0) return;
    w->told_ms = clock_ticks();
    memcpy(w->told, text, sizeof w->told);
    agent_info(a, TR(a, "node %s: %s"), OWNED_NODE(answer->node), text);
}

static int judge(struct starting *w, uint32_t i, struct dsdn_error *error)
{
    struct owned *s = w->contact->service;
    const struct contact_answer *answer = &w->answers[i];
    const struct service_status *status = &answer->status;
    if (status->probe.generation > w->generation)
        return dsdn_fail(error, DSDN_E_EXISTS,
                         "another machine is changing %s, according to node %s; run the command again",
                         s->name, OWNED_NODE(answer->node));
    if (status->probe.role != SERVICE_ENDED || !w->heard_ms[i]) w->heard_ms[i] = clock_ticks();
    if (clock_ticks() - w->heard_ms[i] > PATIENCE_MS)
        return blame(s, answer->node, answer->code ? answer->reason : status->waiting, error);
    if (status->probe.faulty && owned_health(s, answer->node) != SLOT_FAULTY)
        return blame(s, answer->node, status->waiting, error);
    if (w->answered_ms) return DSDN_OK;
    s->has_come_up |= status->running == w->generation;
    s->lacked_memory = status->failed == w->generation && strcmp(status->failure, SERVICE_OUT_OF_MEMORY) == 0;
    if (status->failed == w->generation) return not_up(w, answer, status->failure, error);
    if (!service_is_active(status->probe.role)) return DSDN_OK;
    return status->running == w->generation ? try_server(w, answer, error) : watch_crashes(w, answer, error);
}

/* The node that neither serves nor could take over, or NULL. */
static const struct contact_answer *find_unready(const struct starting *w)
{
    for (uint32_t i = 0; i < w->cnt; i++)
        if (w->answers[i].status.probe.role != SERVICE_SERVING &&
            (w->answers[i].status.probe.role != SERVICE_STANDBY || w->answers[i].status.is_outdated))
            return &w->answers[i];
    return NULL;
}

/* The log may replace a node at any time, and its successor may be the one that starts the server. */
static int follow_places(struct starting *w, struct dsdn_error *error)
{
    const struct owned *s = w->contact->service;
    struct service_listing now = s->deployment.service;
    service_listing_follow(owned_state(s), &now);
    w->cnt = 0;
    for (const struct service_place *p = now.places; p < now.places + now.place_cnt; p++) {
        if (owned_health(s, p->node) >= SLOT_SILENT) continue;
        if (!dsdn_equal32(w->answers[w->cnt].node, p->node)) w->heard_ms[w->cnt] = 0;
        memcpy(w->answers[w->cnt++].node, p->node, 32);
    }
    return w->cnt ? DSDN_OK : dsdn_fail(error, DSDN_E_IO, "none of the service's nodes answers");
}

int contact_await_server(struct contact *c, struct dsdn_error *error)
{
    const struct owned *s = c->service;
    struct starting w = {.contact = c, .generation = s->generation, .told_ms = clock_ticks()};
    w.warned_ms = w.told_ms;
    const struct contact_answer *unready = NULL;
    int rc = DSDN_OK;
    for (uint64_t end = clock_ticks() + s->client->timeout_ms + 1000 * s->version.start_s * START_STAGES; !rc;
         rc = contact_pause(c, CONTACT_POLL_MS, error)) {
        if ((rc = follow_places(&w, error))) break;
        rc = contact_ask(c, SERVICE_STATUS, NO_BODY, w.answers, w.cnt, error);
        for (uint32_t i = 0; i < w.cnt && !rc; i++) rc = judge(&w, i, error);
        if (!rc) rc = contact_settle_outdated(c, w.answers, w.cnt, error);
        unready = find_unready(&w);
        if (rc || (w.answered_ms && (!unready || clock_ticks() - w.answered_ms > STANDBY_MS))) break;
        if (unready) tell_waiting(&w, unready);
        for (uint32_t i = 0; i < w.cnt && !unready; i++) tell_waiting(&w, &w.answers[i]);
        if (!w.answered_ms && clock_ticks() > end)
            return dsdn_fail(
                error, DSDN_E_INCOMPLETE,
                "the nodes did not start the server in time (%.200s); raise --timeout, or choose others with --on",
                *w.told ? w.told : "they gave no reason");
    }
    for (uint32_t i = 0; i < w.cnt && !rc; i++)
        if (*w.answers[i].status.unhealthy)
            agent_warn(s->client, TR(s->client, "warning: %s is not healthy: %s; `dsdn logs %s` shows why"),
                       s->name, w.answers[i].status.unhealthy, s->name);
    for (uint32_t i = 0; i < w.cnt && !rc; i++)
        if (service_is_active(w.answers[i].status.probe.role)) owned_warn_of_moves(s, &w.answers[i].status);
    if (!rc && unready)
        agent_warn(s->client, TR(s->client, "warning: node %s cannot take over yet: %s"),
                   OWNED_NODE(unready->node), unready->status.waiting);
    return rc;
}

/* ---- restarting ---- */

static int restart(struct contact *c, struct dsdn_error *error)
{
    const struct owned *s = c->service;
    struct contact_answer active;
    int rc = contact_find_active(c, &active, error);
    if (!rc) rc = contact_ask(c, SERVICE_RESTART, NO_BODY, &active, 1, error);
    if (!rc && active.code)
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "node %s has not restarted %s: %.200s",
                         OWNED_NODE(active.node), s->name,
                         active.reason);
    const struct service_status *status = &active.status;
    for (uint64_t end = clock_ticks() + PATIENCE_MS + 1000 * s->version.start_s; !rc;) {
        if (status->started_ms && status->probe.role == SERVICE_SERVING) break;
        if (clock_ticks() > end) {
            contact_show_log(c, active.node);
            return dsdn_fail(error, DSDN_E_INCOMPLETE, "%s was restarted, but has not come up: %.300s",
                             s->name,
                             active.code          ? active.reason
                             : *status->unhealthy ? status->unhealthy
                                                  : status->waiting);
        }
        if (!(rc = contact_pause(c, CONTACT_POLL_MS, error)))
            rc = contact_ask(c, SERVICE_STATUS, NO_BODY, &active, 1, error);
    }
    return rc;
}

int services_restart(struct dsdn *client, const struct deploy_options *options, struct dsdn_error *error)
{
    struct contact contact;
    struct owned s;
    int rc = owned_open(&s, client, options, false, error);
    if (rc || (rc = owned_check_running(&s, error))) return owned_close(&s, rc);
    rc = contact_open(&contact, &s, error);
    return owned_close(&s, contact_close(&contact, rc ? rc : restart(&contact, error)));
}

/* ---- stopping ---- */

int contact_await_end(struct contact *c, struct dsdn_error *error)
{
    const struct owned *s = c->service;
    struct contact_answer answers[OWNED_NODES_MAX];
    uint32_t cnt = list_contracted(s, answers);
    int rc = DSDN_OK;
    for (uint64_t end = clock_ticks() + MIN(END_MS, s->client->timeout_ms); !rc;
         rc = contact_pause(c, CONTACT_POLL_MS, error)) {
        uint32_t busy = 0;
        rc = contact_ask(c, SERVICE_STATUS, NO_BODY, answers, cnt, error);
        for (uint32_t i = 0; i < cnt && !rc; i++)
            if (!contact_reached(&answers[i]))
                agent_warn(
                    s->client,
                    TR(s->client,
                       "warning: node %s does not answer; if it ran the server, its last changes to /data may be lost"),
                    OWNED_NODE(answers[i].node));
            else if (answers[i].status.probe.role != SERVICE_ENDED)
                answers[busy++] = answers[i];
        if (rc || !(cnt = busy)) break;
        if (clock_ticks() > end)
            return dsdn_fail(error, DSDN_E_INCOMPLETE,
                             "node %s has not finished saving /data, and keeps trying. %.250s",
                             OWNED_NODE(answers->node), answers->status.save_failure);
    }
    return rc;
}
