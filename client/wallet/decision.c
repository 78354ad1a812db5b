#include "client/wallet/decision.h"

#include "client/heights.h"
#include "roles/dsdn.h"
#include "roles/events.h"
#include "sinks/publish/signing_request.h"
#include "statemachine/partial.h"
#include "views/address.h"

#include <assert.h>
#include <stdlib.h>
#include <sys/param.h>

enum { APPROVAL_LEN = 32 + 64, STEP_LEAST_MS = 30000, DAY_MS = 86400000 };

/* ---- the signers ---- */

static int compare_keys(const void *a, const void *b)
{
    return memcmp(a, b, 32);
}

static int require_founder(const struct dsdn_state *s, const uint8_t key[32], struct dsdn_error *error)
{
    char hex[65];
    if (dsdn_sys_founder_find(s, key) != DSDN_NO_ROW) return DSDN_OK;
    dsdn_hex_encode(key, 32, hex);
    return dsdn_fail(
        error, DSDN_E_AUTHORITY,
        "NOT_AUTHORISED: the key %s is not a founder's; nothing was signed. Name founders, or write a --request FILE for them",
        hex);
}

int decision_check_signers(const struct dsdn_state *s, struct signers *signers, struct dsdn_error *error)
{
    int rc = require_founder(s, signers->author, error);
    qsort(signers->others, signers->cnt, 32, compare_keys);
    for (uint32_t i = 0; !rc && i < signers->cnt; i++) {
        const uint8_t *key = signers->others[i];
        if (dsdn_equal32(key, signers->author) || (i && dsdn_equal32(key, signers->others[i - 1])))
            return dsdn_fail(error, DSDN_E_USAGE, "one founder is named twice");
        rc = require_founder(s, key, error);
    }
    return rc;
}

static uint32_t first_founders(const struct dsdn_state *s, uint8_t keys[DECISION_FOUNDERS_MAX][32])
{
    const struct dsdn_table *t = dsdn_table_whole(s, dsdn_sys_TABLE_founder);
    uint32_t cnt = 0;
    for (unsigned position = 0; position < DECISION_FOUNDERS_MAX; position++)
        for (uint32_t row = 0; row < t->row_end && cnt < dsdn_head(s)->founder_m; row++)
            if (dsdn_table_live(t, row) && dsdn_sys_founder_at(s, row)->position == position)
                memcpy(keys[cnt++], dsdn_sys_founder_at(s, row)->key, 32);
    return cnt;
}

int decision_choose_signers(const struct dsdn_state *s, const char *const *approvers, uint32_t cnt,
                            struct signers *signers, struct dsdn_error *error)
{
    assert(cnt <= DECISION_FOUNDERS_MAX);
    for (uint32_t i = 0; i < cnt; i++) {
        int rc = address_parse("--approver", approvers[i], signers->others[i], error);
        if (rc) return rc;
    }
    if (!cnt) cnt = first_founders(s, signers->others);
    if (!cnt) return dsdn_fail(error, DSDN_E_USAGE, "this network has no founders");
    if (cnt < dsdn_head(s)->founder_m)
        return dsdn_fail(error, DSDN_E_USAGE, "%u founders must agree: name each with --approver KEY",
                         dsdn_head(s)->founder_m);
    signers->cnt = cnt - 1;
    memcpy(signers->author, signers->others[signers->cnt], 32);
    return decision_check_signers(s, signers, error);
}

/* ---- the draft ---- */

int decision_parameter(const struct dsdn_state *s, const char *name, int64_t value, uint64_t height,
                       uint8_t payload[DECISION_PAYLOAD_MAX], struct dsdn_proposed *event,
                       struct dsdn_error *error)
{
    const struct dsdn_event_desc *desc = &dsdn_event_table.events[dsdn_EVENT_param_changed];
    const struct dsdn_parameter_desc *known = dsdn_parameter_find(name, strlen(name));
    const struct dsdn_ev_param_changed e = {.key = {(const uint8_t *)name, strlen(name)},
                                            .old_value =
                                                known ? dsdn_parameter(s, (uint32_t)(known - dsdn_parameters))
                                                      : dsdn_parameter_named(s, name),
                                            .new_value = value,
                                            .effective = height};
    uint32_t len = 0;
    int rc = dsdn_event_encode(desc, desc->version, &e, payload, DECISION_PAYLOAD_MAX, &len, error);
    *event = (struct dsdn_proposed){desc->type, desc->version, {payload, len}};
    return rc;
}

static bool add_approvals(struct dsdn_proposed event, const struct signers *signers,
                          struct dsdn_draft_event *out)
{
    *out = (struct dsdn_draft_event){.event = (uint32_t)dsdn_event_find(&dsdn_event_table, event.type),
                                     .version = event.version,
                                     .len = (uint32_t)event.payload.len + signers->cnt * APPROVAL_LEN};
    out->payload = calloc(1, out->len);
    if (!out->payload) return false;
    memcpy(out->payload, event.payload.bytes, event.payload.len);
    if (signers->cnt) out->payload[event.payload.len - 1] = (uint8_t)signers->cnt;
    for (size_t i = 0; i < signers->cnt; i++)
        memcpy(out->payload + event.payload.len + i * APPROVAL_LEN, signers->others[i], 32);
    return true;
}

int decision_draft(const struct dsdn *a, const struct dsdn_proposed *events, uint32_t cnt,
                   const struct signers *signers, struct dsdn_draft *draft, struct dsdn_error *error)
{
    *draft = (struct dsdn_draft){.catalogue = &dsdn_catalogue,
                                 .nonce = agent_next(a, signers->author),
                                 .events = calloc(cnt, sizeof *draft->events)};
    memcpy(draft->genesis, a->follower.genesis.hash, 32);
    memcpy(draft->author, signers->author, 32);
    while (draft->events && draft->event_cnt < cnt &&
           add_approvals(events[draft->event_cnt], signers, &draft->events[draft->event_cnt]))
        draft->event_cnt++;
    if (draft->event_cnt == cnt) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a transaction");
}

/* ---- the request ---- */

/* Each step is a quarter of the time so far, so a request that was sent quickly takes effect quickly. */
int decision_write_request(const struct dsdn *a, const struct dsdn_draft *draft, const char *path,
                           struct dsdn_error *error)
{
    const uint64_t now_ms = agent_now(a), last_ms = (uint64_t)DECISION_DAYS * DAY_MS;
    uint64_t heights[SIGNING_REQUEST_HEIGHTS_MAX] = {client_height_soon(a, false)};
    uint32_t cnt = 1;
    for (uint64_t ms = HEIGHTS_LEAD_MS; ms < last_ms;) {
        ms = MIN(last_ms, ms + MAX(ms / 4, STEP_LEAST_MS));
        assert(cnt < SIGNING_REQUEST_HEIGHTS_MAX);
        if (!client_height_at(a, now_ms + ms, &heights[cnt]))
            return dsdn_fail(error, DSDN_E_USAGE,
                             "this log has no DA blocks from which to estimate a height; use --height");
        cnt += heights[cnt] > heights[cnt - 1];
    }
    struct signing_request r;
    int rc = signing_request_at_heights(&r, draft, heights, cnt, error);
    if (!rc) rc = signing_request_save(path, &a->follower.genesis, &r, error);
    signing_request_free(&r);
    return rc;
}
