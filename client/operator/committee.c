#include "client/operator/committee.h"

#include "client/coordinator_peers.h"
#include "client/operator/survey.h"
#include "products/compute/client/work/workloads.h"
#include "log/json_value.h"
#include "log/typed.h"
#include "roles/tables.h"
#include "roles/work/queries.h"
#include "sinks/committee/optimistic.h"
#include "views/network/committee.h"
#include "views/reports/slot_run.h"
#include "views/tokens.h"

enum {
    RESPONSE_MAX = 1 << 18,
    REQUEST_MS = 10000,
    LAG_MS = 30000, /* that a coordinator's log may be behind ours */
    RETRY_MS = 200
};

/* ---- asking ---- */

/* Reads the body of a response with status 200. */
typedef int response_reader(struct dsdn *a, void *self, struct dsdn_view body, struct dsdn_error *error);

/* AGAIN: the coordinator does not know it yet. */
static int ask_one(struct dsdn *a, const char *base, const char *path, response_reader *read, void *self, struct dsdn_error *error)
{
    struct dsdn_http_call *call;
    struct dsdn_http_answer answer;
    char url[COORDINATOR_URL_CAP + 128], shown[128];
    (void)snprintf(url, sizeof url, "%s%s", base, path);
    dsdn_http_shown(base, shown, sizeof shown);
    const struct dsdn_http_request request = {.url = url, .answer_max = RESPONSE_MAX, .timeout_ms = REQUEST_MS, .get = true};
    int rc = dsdn_http_start(a->coordinators.http, &request, &call, error);
    if (rc) return rc;
    while (!rc && !dsdn_http_done(call, &answer)) rc = agent_turn(a, 20, error);
    if (!rc && answer.end != DSDN_HTTP_ANSWERED) rc = dsdn_fail(error, DSDN_E_IO, "%s: %s", shown, dsdn_http_end_text(answer.end));
    if (!rc && answer.status != 200)
        rc = dsdn_fail(error, answer.status == 404 || answer.status == 503 ? DSDN_E_AGAIN : DSDN_E_IO, "%s answers HTTP %ld", shown, answer.status);
    if (!rc) rc = read(a, self, answer.body, error);
    dsdn_http_end_call(a->coordinators.http, call);
    return rc;
}

/* Tries the coordinators in turn until `read` accepts a response.  AGAIN if any of them may have one later. */
static int ask(struct dsdn *a, const char *path, response_reader *read, void *self, struct dsdn_error *error)
{
    const struct coordinators *all = &a->coordinators;
    struct dsdn_error kept = DSDN_ERROR_INIT;
    dsdn_fail(&kept, DSDN_E_IO, "this home knows no coordinator's URL; pass one as --coordinator");
    for (uint32_t i = 0; i < all->cnt; i++) {
        struct dsdn_error why = DSDN_ERROR_INIT;
        int rc = ask_one(a, all->urls[(all->preferred + i) % all->cnt], path, read, self, &why);
        if (!rc) return DSDN_OK;
        if (rc == DSDN_E_INTERRUPTED) return client_fail(error, &why);
        if (kept.code != DSDN_E_AGAIN) kept = why;
    }
    return client_fail(error, &kept);
}

/* ---- members ---- */

static bool says(const json_t *object, const char *key, const char *text)
{
    const char *value = json_string_value(json_object_get(object, key));
    return value && strcmp(value, text) == 0;
}

/* A member that the coordinator does not list counts as offline: it has not heard from it. */
static bool is_offline(const void *root, const uint8_t key[32])
{
    const json_t *members = json_object_get(root, "members"), *member;
    char hex[65];
    dsdn_hex_encode(key, 32, hex);
    for (size_t i = 0; (member = json_array_get(members, i)); i++)
        if (says(member, "key", hex)) return says(member, "status", "offline");
    return true;
}

static int read_members(struct dsdn *a, void *self, struct dsdn_view body, struct dsdn_error *error)
{
    struct dsdn_json_document *document = self;
    char genesis[65];
    if (!body.len || dsdn_json_load(document, body.bytes, body.len, NULL))
        return dsdn_fail(error, DSDN_E_MALFORMED, "a coordinator's list of members is not JSON");
    dsdn_hex_encode(a->follower.genesis.hash, 32, genesis);
    if (says(document->root, "genesis", genesis) && json_is_true(json_object_get(document->root, "observed"))) return DSDN_OK;
    dsdn_json_unload(document);
    return dsdn_fail(error, DSDN_E_IO, "the coordinator is not in touch with this network's committee");
}

static bool is_silent(const void *view, const uint8_t key[32])
{
    const struct network_member *m = network_view_find(view, MEMBER_COORDINATOR, key);
    return m && !m->answered;
}

static int report_by_peers(struct dsdn *a, struct report r, struct dsdn_error *error)
{
    struct network_view view;
    int rc = client_survey_committee(a, &view, error);
    r.state = follower_state(&a->follower);
    if (!rc) report_committee(&r, (struct committee_presence){is_silent, &view});
    network_view_close(&view);
    return rc;
}

int client_committee_report(struct dsdn *a, const struct report *r, struct dsdn_error *error)
{
    struct dsdn_json_document seen = {.root = NULL};
    struct dsdn_error why = DSDN_ERROR_INIT;
    bool has_members = r->state->tables[dsdn_sys_TABLE_committee_member].row_end;
    int rc = has_members ? ask(a, "/committee", read_members, &seen, &why) : DSDN_E_NOT_FOUND;
    if (rc == DSDN_E_INTERRUPTED) return client_fail(error, &why);
    if (rc && has_members && a->peers.p2p) return report_by_peers(a, *r, error);
    if (rc && has_members) agent_warn(a, TR(a, "cannot tell which members are offline: %s"), why.message);
    struct report now = *r;
    now.state = follower_state(&a->follower); /* the log was read meanwhile */
    report_committee(&now, rc ? (struct committee_presence){NULL, NULL} : (struct committee_presence){is_offline, seen.root});
    if (!rc) dsdn_json_unload(&seen);
    return DSDN_OK;
}

/* ---- receipts ---- */

struct wanted {
    const uint8_t *workload;
    struct dsdn_optimistic receipt;
};

static int read_receipt(struct dsdn *a, void *self, struct dsdn_view body, struct dsdn_error *error)
{
    struct wanted *w = self;
    struct dsdn_optimistic_status status;
    int rc = dsdn_optimistic_read(body, &w->receipt, error);
    if (!rc) rc = dsdn_optimistic_check(follower_state(&a->follower), &w->receipt, &status, error);
    if (rc || dsdn_equal32(w->receipt.workload, w->workload)) return rc;
    return dsdn_fail(error, DSDN_E_PROOF, "a coordinator has sent the receipt of another workload");
}

/* The errors are those of `ask`. */
static int ask_peers(struct dsdn *a, struct wanted *w, struct dsdn_error *error)
{
    const struct coordinator_request request = receipt_request_encode(w->workload);
    struct coordinator_round round = {.unsupported_cnt = 0};
    const struct coordinator_response *response = &round.call.response;
    struct dsdn_error refused = DSDN_ERROR_INIT;
    bool is_behind = false;
    while (client_round_next(a, &round)) {
        int rc = client_round_ask(a, &round, &request, error);
        if (rc) return rc;
        if (round.call.status != SWARM_OK) continue;
        if (response->status != 200)
            is_behind = true;
        else if (!read_receipt(a, w, (struct dsdn_view){response->json, response->len}, &refused))
            return DSDN_OK;
    }
    client_round_seek(a);
    if (is_behind) return dsdn_fail(error, DSDN_E_AGAIN, "no coordinator can sign the receipt yet; try again later");
    if (refused.code) return client_fail(error, &refused);
    return dsdn_fail(error, DSDN_E_AGAIN, "no coordinator can be reached; try again later, or pass the URL of one as --coordinator");
}

/* URLs come first, because somebody has chosen them. */
static int ask_for_receipt(struct dsdn *a, struct wanted *w, struct dsdn_error *error)
{
    struct dsdn_error by_peers = DSDN_ERROR_INIT;
    char hex[65], path[128];
    dsdn_hex_encode(w->workload, 32, hex);
    (void)snprintf(path, sizeof path, "/receipt/%s/optimistic", hex);
    const int rc = ask(a, path, read_receipt, w, error);
    if (!rc || rc == DSDN_E_INTERRUPTED || !a->peers.p2p) return rc;
    const int peers_rc = ask_peers(a, w, &by_peers);
    if (!peers_rc) return DSDN_OK;
    const bool urls_say_more = a->coordinators.cnt && rc == DSDN_E_AGAIN;
    return urls_say_more && peers_rc != DSDN_E_INTERRUPTED ? rc : client_fail(error, &by_peers);
}

/* AGAIN: not yet. */
static int check_billed(const struct dsdn_state *s, const uint8_t workload[32], struct dsdn_error *error)
{
    uint32_t row = dsdn_workload_find(s, workload);
    if (row != DSDN_NO_ROW && dsdn_zero32(dsdn_workload_at(s, row)->receipt))
        return dsdn_fail(error, DSDN_E_AGAIN, "the workload has no receipt, because its node has not billed it");
    if (row != DSDN_NO_ROW && dsdn_receipt_find(s, dsdn_workload_at(s, row)->receipt) != DSDN_NO_ROW) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "the workload's receipt is void or has expired");
}

static int pause_briefly(struct dsdn *a, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    for (uint64_t end_ms = clock_ticks() + RETRY_MS; !rc && clock_ticks() < end_ms;) rc = agent_turn(a, RETRY_MS, error);
    return rc;
}

int client_receipt_fetch(struct dsdn *a, const uint8_t workload[32], struct dsdn_text *document, struct dsdn_error *error)
{
    struct wanted w = {.workload = workload};
    struct dsdn_error why = DSDN_ERROR_INIT;
    int rc = client_workloads_wait(a, workload, error);
    if (rc) return rc;
    if (slot_run_is(follower_state(&a->follower), workload)) {
        rc = slot_run_write(follower_state(&a->follower), workload, document, error);
        dsdn_text_line(document);
        return rc ? rc : dsdn_text_status(document, error);
    }
    uint64_t end_ms = clock_ticks() + a->timeout_ms;
    while ((rc = check_billed(follower_state(&a->follower), workload, &why)) == DSDN_E_AGAIN && clock_ticks() < end_ms)
        if ((rc = pause_briefly(a, error))) return rc;
    if (rc) return client_fail(error, &why);
    end_ms = clock_ticks() + (a->timeout_ms < LAG_MS ? a->timeout_ms : LAG_MS);
    while ((rc = ask_for_receipt(a, &w, &why)) == DSDN_E_AGAIN && clock_ticks() < end_ms)
        if ((rc = pause_briefly(a, error))) return rc;
    if (rc) return client_fail(error, &why);
    dsdn_text_open(document, '{');
    dsdn_optimistic_write(&w.receipt, document);
    dsdn_text_close(document, '}');
    dsdn_text_line(document);
    return dsdn_text_status(document, error);
}

static void print_status(const struct report *r, const struct dsdn_optimistic_status *status)
{
    char date[REPORT_DATE_LEN];
    if (status->stage == DSDN_OPTIMISTIC_PENDING)
        report_line(r, "%s", TR(r, "optimistic: the log does not have the sequencer's signature yet"));
    else if (status->signers)
        report_line(r, TR(r, "upgraded: the log has a threshold signature of %u members"), status->signers);
    else
        report_line(r, "%s", TR(r, "upgraded: the log has confirmed it"));
    if (status->stage == DSDN_OPTIMISTIC_PAID)
        report_line(r, "%s", TR(r, "final: the reward has been paid"));
    else if (status->challenged)
        report_line(r, "%s", TR(r, "challenged: it becomes void if the node loses the dispute"));
    else if (status->challenge_until_ms)
        report_line(r, TR(r, "its result can be challenged until %s"), report_date(r->words, status->challenge_until_ms, date));
}

int client_receipt_report(const struct report *r, struct dsdn_view document, struct dsdn_error *error)
{
    static const char *const stages[] = {[DSDN_OPTIMISTIC_PENDING] = "optimistic", [DSDN_OPTIMISTIC_UPGRADED] = "upgraded", [DSDN_OPTIMISTIC_PAID] = "paid"};
    struct dsdn_optimistic o;
    struct dsdn_optimistic_status status;
    char coordinator[65], workload[65], node[65], tokens[CLI_TOKENS_LEN];
    if (slot_run_is_receipt(document)) return report_slot_receipt(r, document, error);
    int rc = dsdn_optimistic_read(document, &o, error);
    if (rc || (rc = dsdn_optimistic_check(r->state, &o, &status, error))) return rc;
    dsdn_hex_encode(o.coordinator, 32, coordinator);
    dsdn_hex_encode(o.workload, 32, workload);
    dsdn_hex_encode(o.node, 32, node);
    report_line(r, TR(r, "coordinator %.16s has signed: node %.16s earns %s tokens for workload %.16s"), coordinator, node,
                cli_tokens_text(o.reward, tokens), workload);
    print_status(r, &status);
    dsdn_text_key(r->json, "receipt");
    dsdn_text_open(r->json, '{');
    dsdn_optimistic_write(&o, r->json);
    dsdn_text_close(r->json, '}');
    dsdn_text_member_string(r->json, "stage", stages[status.stage]);
    dsdn_text_member_u64(r->json, "signers", status.signers);
    dsdn_text_key(r->json, "challenged");
    dsdn_text_bool(r->json, status.challenged);
    dsdn_text_member_decimal(r->json, "challenge_until_ms", status.challenge_until_ms);
    return DSDN_OK;
}
