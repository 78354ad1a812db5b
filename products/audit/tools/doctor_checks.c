/* doctor_checks.c: the questions of `doctor`, a line each.  Nothing is verified here beyond what the lines
 * say: the node's word is enough to tell why a replay would not come far. */
#include "products/audit/tools/doctor.h"

#include "products/audit/heights/confirm.h"
#include "adapters/account.h"
#include "adapters/celestia/verify/chain.h"
#include "adapters/celestia/cost.h"
#include "adapters/celestia/json_objects.h"
#include "adapters/celestia/token_claims.h"
#include "adapters/outdated.h"
#include "log/json_value.h"
#include "log/reading_key.h"
#include "log/typed.h"
#include "net/clock.h"
#include "log/text/plural.h"

#include <errno.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>

#define HEAD_OLD_S    120      /* of a chain that makes a block every few seconds */
#define CLOCK_AHEAD_S 10       /* a header may be ahead of this clock: the light client's rule */
#define SLOW_US       2000000u /* of one call */
#define ROOM_BYTES    (UINT64_C(1) << 30)
#define DAY_S         86400
#define READ_MS       30000u /* for the data of one height */
#define NEXT_HEIGHTS  16u

/* ---- rows ------------------------------------------------------------------------------------ */

void doctor_say(struct doctor *d, const char *name, enum doctor_status status, const char *format, ...)
{
    va_list args;
    if (d->row_cnt == DOCTOR_ROWS_MAX) return;
    struct doctor_row *row = &d->rows[d->row_cnt++];
    row->name = name;
    row->status = status;
    va_start(args, format);
    vsnprintf(row->text, sizeof row->text, format, args);
    row->text[dsdn_shown(row->text, strlen(row->text))] = 0; /* the node's words are in it */
    va_end(args);
}

/* One call.  The caller ends it with dsdn_rpc_end_call. */
static const struct dsdn_rpc_end *ask(struct doctor *d, struct dsdn_endpoint *endpoint,
                                      enum dsdn_celestia_operation operation, const char *params,
                                      struct dsdn_rpc_call **call)
{
    struct dsdn_view view = {(const uint8_t *)params, strlen(params)};
    *call = NULL;
    return dsdn_rpc_ask(d->rpc, endpoint, operation, view, call, NULL) ? NULL : dsdn_rpc_done(*call);
}

static bool present(const struct dsdn_rpc_end *end)
{
    return end && end->meaning.answer == DSDN_DA_PRESENT;
}

static const char *why(const struct dsdn_rpc_end *end)
{
    return end ? end->error.message : "out of memory";
}

/* ---- the token ------------------------------------------------------------------------------- */

static void say_claims(struct doctor *d, const char *claims)
{
    struct dsdn_json_document json;
    char allowed[128] = "";
    size_t len = 0, i;
    json_t *value;
    if (dsdn_json_load(&json, claims, strlen(claims), NULL)) {
        doctor_say(d, "token", DOCTOR_WARNING, "not a Celestia node token");
        return;
    }
    json_array_foreach(json_object_get(json.root, "Allow"), i,
                       value) if (json_is_string(value) && len < sizeof allowed) len +=
        (size_t)snprintf(allowed + len, sizeof allowed - len, "%s%.20s", len ? ", " : "",
                         json_string_value(value));
    d->may_write = strstr(allowed, "write") != NULL;
    const char *expires = json_string_value(json_object_get(json.root, "ExpiresAt"));
    bool ends = expires && strncmp(expires, "0001-01-01", 10) != 0;
    doctor_say(d, "token", len ? DOCTOR_FINE : DOCTOR_WARNING, "allows %s%s%.30s", len ? allowed : "nothing",
        ends ? ", until " : ", no expiry", ends ? expires : "");
    dsdn_json_unload(&json);
}

static void check_transport(struct doctor *d, const struct dsdn_endpoint *endpoint)
{
    if (dsdn_endpoint_exposes_token(endpoint))
        doctor_say(d, "transport", DOCTOR_WARNING, DSDN_DA_TOKEN_EXPOSED, endpoint->name);
}

static void check_token(struct doctor *d)
{
    char claims[DSDN_TOKEN_CLAIMS_CAP];
    if (!dsdn_token_present(d->endpoint.token)) {
        doctor_say(d, "token", DOCTOR_NOTE,
            "none (DA_AUTH_TOKEN, --token-file): works only if the node runs with --rpc.skip-auth");
        return;
    }
    if (d->endpoint.token_open)
        doctor_say(d, "token-file", DOCTOR_WARNING, "readable by other users; run chmod 600 on it");
    check_transport(d, &d->endpoint);
    if (dsdn_token_claims(d->endpoint.token, claims))
        say_claims(d, claims);
    else
        doctor_say(d, "token", DOCTOR_WARNING, "not a Celestia node token");
    explicit_bzero(claims, sizeof claims);
}

/* A token that allows `write` is meant for publishing, so what prevents that is a warning. */
static void check_account(struct doctor *d)
{
    struct dsdn_rpc_call *call;
    struct dsdn_balance balance;
    enum doctor_status bad = d->may_write ? DOCTOR_WARNING : DOCTOR_NOTE;
    const struct dsdn_rpc_end *end = ask(d, &d->endpoint, DSDN_CELESTIA_BALANCE, "[]", &call);
    if (present(end) && dsdn_json_read_balance(end->result, &balance, NULL) == 0) {
        uint64_t day = dsdn_spending_daily(&(struct dsdn_spending){.spent_utia = 0});
        doctor_say(d, "account", balance.amount < day ? bad : DOCTOR_NOTE,
            "%llu.%06llu TIA: pays for %llu.%llu days of an idle log at the lowest gas price%s",
            (unsigned long long)(balance.amount / DSDN_UTIA_PER_TIA),
            (unsigned long long)(balance.amount % DSDN_UTIA_PER_TIA), (unsigned long long)(balance.amount / day),
            (unsigned long long)(balance.amount % day * 10 / day),
            balance.amount < day ? "; to publish, send TIA to the node's account" : "");
    } else if (strstr(why(end), "without state access")) {
        doctor_say(d, "account", bad, "the node was started without --core.ip, so it cannot publish");
    } else if (strstr(why(end), "code = Unavailable")) {
        doctor_say(d, "account", bad, "the node cannot reach its --core.ip, so it cannot publish");
    } else {
        doctor_say(d, "account", bad, "unknown balance (needed only for publishing): %.200s", why(end));
    }
    dsdn_rpc_end_call(d->rpc, call);
}

/* What the node lets the token do, whatever it says. */
static void check_scope(struct doctor *d)
{
    struct dsdn_rpc_call *call;
    const struct dsdn_rpc_end *end = ask(d, &d->endpoint, DSDN_CELESTIA_NODE_INFO, "[]", &call);
    if (present(end)) {
        static const char *const names[] = {"type", "api_version"};
        struct dsdn_view values[2];
        char type[32] = "?", version[32] = "?";
        if (dsdn_span_members(end->result, "node.Info", names, 2, values, NULL) == 0) {
            dsdn_span_text(values[0], type, sizeof type);
            dsdn_span_text(values[1], version, sizeof version);
        }
        doctor_say(d, "scope", DOCTOR_NOTE, "admin: more than a replay needs (read is enough); a %s node, API %s",
            type, version);
    } else {
        doctor_say(d, "scope", DOCTOR_FINE, "%s, not admin", d->may_write ? "write" : "read");
    }
    dsdn_rpc_end_call(d->rpc, call);
}

/* ---- the chain ------------------------------------------------------------------------------- */

struct heading {
    struct celestia_testimony said;
    struct dsdn_error why; /* ask_heading has failed */
};

/* Height 0 asks for the oldest. */
static bool ask_heading(struct doctor *d, struct dsdn_endpoint *endpoint, uint64_t height, struct heading *h)
{
    struct dsdn_rpc_call *call;
    char params[32] = "[]";
    if (height) snprintf(params, sizeof params, "[%llu]", (unsigned long long)height);
    const struct dsdn_rpc_end *end = ask(d, endpoint, height ? DSDN_CELESTIA_HEADER : DSDN_CELESTIA_TAIL, params, &call);
    const bool there = present(end) && !celestia_testimony_read(end->result, false, &h->said, NULL);
    if (!there) dsdn_fail(&h->why, DSDN_E_AGAIN, "%s", present(end) ? "the response is not a header" : why(end));
    dsdn_rpc_end_call(d->rpc, call);
    return there;
}

static void check_clock(struct doctor *d, int64_t seconds)
{
    int64_t age = (int64_t)(clock_time() / 1000) - seconds;
    if (age < -CLOCK_AHEAD_S)
        doctor_say(d, "clock", DOCTOR_WARNING, "the head is %lld s in the future: one of the two clocks is wrong",
            (long long)-age);
    else if (age > HEAD_OLD_S)
        doctor_say(d, "clock", DOCTOR_WARNING,
            "the head is %lld s old: the node is stalled, or the local clock is wrong; if Celestia goes on, " CELESTIA_OUTDATED_ADVICE, (long long)age);
    else
        doctor_say(d, "clock", DOCTOR_FINE, "the head is %lld s old", (long long)age);
}

/* false: there is nobody to talk to. */
static bool check_head(struct doctor *d)
{
    struct dsdn_rpc_call *call;
    struct celestia_testimony head;
    const struct dsdn_rpc_end *end = ask(d, &d->endpoint, DSDN_CELESTIA_HEAD, "[]", &call);
    bool up = present(end) && !celestia_testimony_read(end->result, false, &head, NULL);
    if (!present(end))
        doctor_say(d, "node",
            end && end->meaning.answer == DSDN_DA_UNAUTHORISED ? DOCTOR_WARNING : DOCTOR_UNREACHABLE, "%s",
            why(end));
    else if (!up)
        doctor_say(d, "node", DOCTOR_FALSE, "%s: the head is not a valid header", d->endpoint.name);
    dsdn_rpc_end_call(d->rpc, call);
    if (!up) return false;
    uint64_t us = d->endpoint.metrics.operations[DSDN_CELESTIA_HEAD].slowest;
    doctor_say(d, "node", us > SLOW_US ? DOCTOR_WARNING : DOCTOR_FINE, "%s responds in %llu.%llu ms",
        d->endpoint.name, (unsigned long long)us / 1000, (unsigned long long)us % 1000 / 100);
    bool ours = strcmp(head.chain_id, d->node.chain_id) == 0;
    doctor_say(d, "chain", ours ? DOCTOR_FINE : DOCTOR_FALSE, ours ? "%s" : "%s, but the genesis specifies %s",
        head.chain_id, d->node.chain_id);
    d->head = head.header.height;
    d->head_seconds = (int64_t)(head.header.time_ms / 1000);
    dsdn_hex_encode(head.header.hash, 32, d->head_hash);
    doctor_say(d, "head", DOCTOR_FINE, "height %llu", (unsigned long long)head.header.height);
    check_clock(d, d->head_seconds);
    return true;
}

static void check_sync(struct doctor *d)
{
    struct dsdn_rpc_call *call;
    struct dsdn_sync_state state;
    const struct dsdn_rpc_end *end = ask(d, &d->endpoint, DSDN_CELESTIA_SYNC_STATE, "[]", &call);
    if (!present(end) || dsdn_json_read_sync_state(end->result, &state, NULL))
        doctor_say(d, "sync", DOCTOR_WARNING, "not reported: %s", why(end));
    else if (celestia_says_outdated(state.error))
        doctor_say(d, "sync", DOCTOR_WARNING, "the node is outdated, at height %llu; " CELESTIA_OUTDATED_ADVICE, (unsigned long long)state.height);
    else if (state.to_height > state.height)
        doctor_say(d, "sync", DOCTOR_WARNING, "at height %llu of %llu%s%s", (unsigned long long)state.height,
            (unsigned long long)state.to_height, state.error[0] ? ": " : "", state.error);
    else
        doctor_say(d, "sync", DOCTOR_FINE, "done, at height %llu", (unsigned long long)state.height);
    dsdn_rpc_end_call(d->rpc, call);
}

static void check_tail(struct doctor *d)
{
    struct heading tail;
    uint64_t start = d->node.genesis.event.da_start;
    if (!ask_heading(d, &d->endpoint, 0, &tail)) {
        doctor_say(d, "retention", DOCTOR_NOTE, "not reported (nodes before v0.26): %s", tail.why.message);
    } else {
        d->tail = tail.said.header.height;
        d->has_tail = true;
        long long days = (long long)(d->head_seconds - (int64_t)(tail.said.header.time_ms / 1000)) / DAY_S;
        bool all = tail.said.header.height <= start;
        doctor_say(d, "retention", all ? DOCTOR_FINE : DOCTOR_WARNING,
            all ? "from height %llu (%s); the log starts at %llu"
                : "from height %llu (%s), but the log starts at %llu: use a ticket, an archive, an archival node or a state "
                  "directory, or skip the earlier heights with --trusted-state",
            (unsigned long long)tail.said.header.height, COUNTED(days < 0 ? 0 : (uint64_t)days, "day", "days"), (unsigned long long)start);
    }
}

/* The header that the genesis binds. */
static void check_start(struct doctor *d)
{
    const struct dsdn_ev_genesis_declared *g = &d->node.genesis.event;
    struct heading h;
    if (d->has_tail && d->tail > g->da_start) return;
    if (g->da_start > d->head) {
        doctor_say(d, "start", DOCTOR_WARNING, "the log starts at height %llu, which the node has not reached yet",
            (unsigned long long)g->da_start);
        return;
    }
    if (!ask_heading(d, &d->endpoint, g->da_start, &h))
        doctor_say(d, "start", DOCTOR_WARNING, "height %llu: %s", (unsigned long long)g->da_start, h.why.message);
    else if (!dsdn_equal32(h.said.header.hash, g->da_start_hash))
        doctor_say(d, "start", DOCTOR_FALSE, "the header at height %llu does not match the genesis",
            (unsigned long long)g->da_start);
    else
        doctor_say(d, "start", DOCTOR_FINE, "the header at height %llu matches the genesis",
            (unsigned long long)g->da_start);
}

#define OWN_HEAD ". If you trust this node, its newest header is %llu:%s"

/* Is the trusted header young enough to go upwards from it? */
static void check_trust(struct doctor *d)
{
    struct heading h;
    if (!d->node.pin_height) {
        doctor_say(d, "trust", DOCTOR_WARNING, "trusting the node's own head, as requested: assurance is at most authorised");
        return;
    }
    if (d->node.pin_height > d->head || (d->has_tail && d->node.pin_height < d->tail)) {
        doctor_say(d, "trust", DOCTOR_WARNING,
            "the node does not have the trusted header (height %llu); pass another with --trusted-header" OWN_HEAD,
            (unsigned long long)d->node.pin_height, (unsigned long long)d->head, d->head_hash);
        return;
    }
    bool there = ask_heading(d, &d->endpoint, d->node.pin_height, &h);
    int64_t age = there ? (int64_t)(clock_time() / 1000) - (int64_t)(h.said.header.time_ms / 1000) : 0;
    if (!there)
        doctor_say(d, "trust", DOCTOR_WARNING, "height %llu: %s", (unsigned long long)d->node.pin_height, h.why.message);
    else if (!dsdn_equal32(h.said.header.hash, d->node.pin_hash))
        doctor_say(d, "trust", DOCTOR_FALSE, "the header at height %llu does not match the trusted header",
            (unsigned long long)d->node.pin_height);
    else if (age > DSDN_LIGHT_PERIOD)
        doctor_say(d, "trust", DOCTOR_WARNING,
            "the trusted header (height %llu) is %lld days old, more than %u: pass a newer one with "
            "--trusted-header, or the --state directory of an earlier run" OWN_HEAD,
            (unsigned long long)d->node.pin_height, (long long)(age / DAY_S), DSDN_LIGHT_PERIOD / DAY_S, (unsigned long long)d->head, d->head_hash);
    else
        doctor_say(d, "trust", DOCTOR_FINE, "the trusted header (height %llu) is valid for %s",
            (unsigned long long)d->node.pin_height, COUNTED((uint64_t)(DSDN_LIGHT_PERIOD - age) / 3600, "more hour", "more hours"));
}

bool doctor_header_time(void *doctor, uint64_t height, uint64_t *time_ms)
{
    struct doctor *d = doctor;
    struct heading h = {.said.header.time_ms = (uint64_t)d->head_seconds * 1000};
    if (height != d->head && ((d->has_tail && height < d->tail) || !ask_heading(d, &d->endpoint, height, &h))) return false;
    *time_ms = h.said.header.time_ms / 1000 * 1000;
    return true;
}

int doctor_read(struct doctor *d, struct doctor_reading *reading, struct dsdn_error *error)
{
    uint64_t height = reading->first, last = reading->last;
    struct dsdn_reader_options options = {.endpoints = &d->node.endpoint, .endpoint_cnt = 1, .from = height,
                                          .to = last, .pin_height = height, .period = UINT32_MAX};
    struct dsdn_reader *reader = NULL;
    struct dsdn_da_height data;
    struct heading h;
    enum dsdn_da_answer answer;
    if (!ask_heading(d, &d->endpoint, height, &h))
        return dsdn_fail(error, DSDN_E_AGAIN, "height %llu: %s", (unsigned long long)height, h.why.message);
    memcpy(options.ns, d->node.ns, DSDN_NAMESPACE_LEN);
    memcpy(options.pin_hash, h.said.header.hash, 32);
    int rc = dsdn_reader_new(&options, &reader, error);
    if (rc) return rc;
    uint64_t limit_ms = d->node.timeout_ms < READ_MS ? d->node.timeout_ms : READ_MS, start_ms = clock_ticks();
    if (reading->limit_ms && reading->limit_ms < limit_ms) limit_ms = reading->limit_ms;
    while (!rc && dsdn_reader_wanted(reader) <= last) {
        uint64_t begun = reading->limit_ms ? start_ms : clock_ticks();
        do rc = dsdn_reader_next(reader, 250, &data, &answer, error);
        while (rc == DSDN_E_AGAIN && answer != DSDN_DA_UNAVAILABLE && clock_ticks() - begun < limit_ms);
    }
    reading->took_ms = clock_ticks() - start_ms;
    reading->metrics = dsdn_reader_endpoint(reader, 0)->metrics;
    dsdn_endpoint_add_metrics(&d->endpoint.metrics, &reading->metrics);
    dsdn_reader_free(reader);
    return rc;
}

static bool check_heights(struct doctor *d, const char *name, uint64_t first, uint64_t last, const char *which)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    uint64_t begun = clock_ticks();
    char more[32] = "";
    int rc = doctor_read(d, &(struct doctor_reading){.first = first, .last = last}, &error);
    if (last > first) snprintf(more, sizeof more, " to %llu", (unsigned long long)last);
    if (rc)
        doctor_say(d, name, rc == DSDN_E_PROOF ? DOCTOR_FALSE : DOCTOR_WARNING, "%s", error.message);
    else
        doctor_say(d, name, DOCTOR_FINE, "read and verified height%s %llu%s, %s, in %llu ms", *more ? "s" : "",
            (unsigned long long)first, more, which, (unsigned long long)(clock_ticks() - begun));
    return !rc;
}

static bool check_data(struct doctor *d)
{
    char hex[2 * DSDN_NAMESPACE_LEN + 1];
    dsdn_hex_encode(d->node.ns, DSDN_NAMESPACE_LEN, hex);
    doctor_say(d, "namespace", DOCTOR_FINE, "%s, as specified in the genesis", hex);
    return check_heights(d, "data", d->head, d->head, "the head");
}

/* The first heights that a directory has not read: that of `dsdn-replay --state`, a daemon's --data, or the home
 * of `dsdn`. */
static void check_next(struct doctor *d)
{
    static const char *const places[] = {"", "/primary", "/follow/primary"};
    const char *dir = d->node.options->state;
    char path[4096];
    uint64_t last = 0;
    if (!dir) return;
    for (size_t i = 0; !last && i < sizeof places / sizeof *places; i++)
        if (snprintf(path, sizeof path, "%s%s", dir, places[i]) < (int)sizeof path) last = dsdn_chain_last_read(path);
    uint64_t next = last ? last + 1 : d->node.genesis.event.da_start;
    if (next > d->head)
        doctor_say(d, "next", DOCTOR_FINE, "height %llu does not exist yet: the directory is up to date", (unsigned long long)next);
    else if (last || !d->has_tail || next >= d->tail) /* else the line about retention has said it */
        check_heights(d, "next", next, d->head - next < NEXT_HEIGHTS ? d->head : next + NEXT_HEIGHTS - 1,
                      "which the directory needs next");
}

/* ---- around the node ------------------------------------------------------------------------- */

/* Another node must have the same header at the height that both have. */
static void check_witness(struct doctor *d, const struct dsdn_endpoint_options *options)
{
    struct dsdn_endpoint endpoint;
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct heading ours, theirs;
    if (dsdn_endpoint_open(&endpoint, options, &error)) {
        doctor_say(d, "witness", DOCTOR_WARNING, "%s", error.message);
        return;
    }
    check_transport(d, &endpoint);
    const bool has_ours = ask_heading(d, &d->endpoint, d->head, &ours);
    if (!has_ours || !ask_heading(d, &endpoint, d->head, &theirs))
        doctor_say(d, "witness", DOCTOR_WARNING, "%s", (has_ours ? &theirs : &ours)->why.message);
    else if (!dsdn_equal32(ours.said.header.hash, theirs.said.header.hash))
        doctor_say(d, "witness", DOCTOR_FALSE, "%s has a different header at height %llu", endpoint.name,
            (unsigned long long)d->head);
    else
        doctor_say(d, "witness", DOCTOR_FINE, "%s agrees at height %llu", endpoint.name,
            (unsigned long long)d->head);
    dsdn_endpoint_close(&endpoint);
}

static void check_witnesses(struct doctor *d)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    if (witnesses_probe(d->node.options, &d->node.genesis, &error)) doctor_say(d, "witness", DOCTOR_WARNING, "%s", error.message);
    for (uint32_t i = 0; !error.code && i < d->node.options->witness.cnt; i++) check_witness(d, &d->node.witnesses[i]);
}

/* Room where `dir` is, or where a run will make it. */
static int room(const char *dir, struct statvfs *st)
{
    char path[4096];
    int len = snprintf(path, sizeof path, "%s", dir);
    if (len < 0 || (size_t)len >= sizeof path) return errno = ENAMETOOLONG, -1;
    while (statvfs(path, st) != 0) {
        char *slash = strrchr(path, '/');
        if (errno != ENOENT || strcmp(path, ".") == 0) return -1;
        if (!slash)
            strcpy(path, ".");
        else
            slash[slash == path] = 0;
    }
    return 0;
}

static void check_room(struct doctor *d)
{
    const char *dir = d->node.options->state, *temporary = getenv("TMPDIR");
    const char *where = dir ? dir : temporary && *temporary ? temporary : "/tmp";
    struct statvfs st;
    if (room(where, &st) != 0) {
        doctor_say(d, "disk", DOCTOR_WARNING, "%.150s: %s", where, strerror(errno));
        return;
    }
    uint64_t bytes = (uint64_t)st.f_bavail * st.f_frsize;
    doctor_say(d, "disk", bytes < ROOM_BYTES ? DOCTOR_WARNING : DOCTOR_FINE, "%llu MiB free in %.150s%s",
        (unsigned long long)(bytes >> 20), where,
        dir ? "" : " (no --state: every run starts from the beginning of the log)");
}

static void check_reading_key(struct doctor *d)
{
    const struct dsdn_reading_key *key = d->node.genesis.reading_key;
    if (!key) return;
    const bool opens_head = d->head_seconds < (int64_t)(dsdn_reading_key_horizon_ms(key) / 1000);
    doctor_say(d, "reading-key", opens_head ? DOCTOR_FINE : DOCTOR_NOTE, "ends on %s%s",
               dsdn_reading_date(dsdn_reading_key_days(key).last, (char[DSDN_READING_DATE]){0}),
               opens_head ? "" : ", before the node's head, so an audit needs an earlier --to");
}

void doctor_examine(struct doctor *d)
{
    bool readable = false;
    if (check_head(d)) {
        check_token(d);
        check_account(d);
        check_scope(d);
        check_sync(d);
        check_tail(d);
        check_start(d);
        check_trust(d);
        check_reading_key(d);
        readable = check_data(d);
        check_next(d);
        check_witnesses(d);
    } else {
        check_token(d);
    }
    check_room(d);
    if (!readable) return;
    doctor_estimate_pace(d);
    doctor_estimate_audit(d);
}
