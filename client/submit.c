/* submit.c: signs transactions, submits them and waits for their outcome. */
#include "client/agent.h"

#include "client/events.h"
#include "client/heights.h"
#include "client/money/fee.h"
#include "client/money/funds.h"
#include "client/once.h"
#include "log/transaction.h"
#include "roles/dsdn.h"
#include "roles/governance/queries.h"
#include "roles/protocol.h"
#include "services/host/block_time.h"
#include "sinks/publish/signing_request.h"
#include "statemachine/clock.h"

enum { SILENCE_MS = 30000 }; /* five blocks; after this the user is told what the command waits for */

static void on_ended(void *self, const struct tracker_result *result)
{
    struct dsdn *a = self;
    if (dsdn_equal32(result->hash, a->sent.hash)) a->sent = *result;
    if (dsdn_equal32(result->hash, a->ahead.hash)) a->ahead = *result;
    if (result->end == TRACKER_REJECTED && !result->rejected_cnt && !a->refused.code) a->refused = result->error;
}

static void on_waits(void *self, const char *why)
{
    struct dsdn *a = self;
    agent_waits(a, &a->coordinator, why);
}

void agent_open_tracker(struct dsdn *a)
{
    a->tracker = (struct tracker){.coordinators = &a->coordinators, .ended = on_ended, .waits = on_waits, .self = a, .follower = &a->follower};
}

uint64_t agent_next(const struct dsdn *a, const uint8_t author[32])
{
    const struct dsdn_state *s = follower_state(&a->follower);
    uint32_t row = dsdn_sys_nonce_find(s, author);
    return row == DSDN_NO_ROW ? 1 : dsdn_sys_nonce_at(s, row)->highest + 1;
}

/* A running validator or node signs its duties with the same key, so the next nonces are left to it. */
uint64_t agent_nonce(struct dsdn *a)
{
    enum { LEFT_FOR_DUTIES = 16 };
    const struct dsdn_state *s = follower_state(&a->follower);
    bool reports = DSDN_SETTING(s, duty_ms) && dsdn_sys_validator_find(s, a->key.public_key) != DSDN_NO_ROW;
    bool is_node = dsdn_node_find(s, a->key.public_key) != DSDN_NO_ROW;
    uint64_t next = agent_next(a, a->key.public_key) + (reports || is_node ? LEFT_FOR_DUTIES : 0);
    if (!a->nonce) a->nonce = client_soft_nonce(a);
    a->nonce = a->nonce < next ? next : a->nonce + 1;
    return a->nonce;
}

int agent_check_bundle(const struct dsdn *a, struct dsdn_view bytes, struct dsdn_error *error)
{
    const uint64_t version = dsdn_head(follower_state(&a->follower))->version;
    const uint8_t *at = bytes.bytes, *end = at + bytes.len;
    struct dsdn_bundle bundle;
    struct dsdn_frame frame;
    if (!dsdn_protocol_is_outdated(version)) return DSDN_OK;
    int rc = dsdn_bundle_next(bytes.bytes, &at, end, &bundle, error);
    if (rc) return rc;
    at = bundle.events;
    for (uint32_t i = 0; !rc && i < bundle.event_count; i++) {
        if ((rc = dsdn_frame_next(bytes.bytes, &at, end, &frame, error))) break;
        const int event = dsdn_event_find(&dsdn_event_table, frame.type);
        rc = event < 0 ? dsdn_protocol_require_full(version, error) : dsdn_protocol_require_event(version, (uint32_t)event, error);
    }
    return rc;
}

static int track(struct dsdn *a, struct dsdn_view bundle, struct dsdn_error *error)
{
    int rc = agent_check_bundle(a, bundle, error);
    if (rc) return rc;
    client_funds_mark(a);
    return tracker_submit(&a->tracker, bundle, clock_ticks() + a->timeout_ms, &a->sent, error);
}

static int offer_fee(struct dsdn *a, struct dsdn_batch_builder *builder, struct dsdn_view *bundle, struct dsdn_error *error)
{
    const struct payer payer = client_payer(a);
    return payer_offer(&payer, builder, bundle, error);
}

int agent_submit(struct dsdn *a, const uint8_t *bundle, size_t len, struct dsdn_error *error)
{
    struct dsdn_batch_builder *builder = dsdn_batch_builder_new();
    struct dsdn_view offered = {bundle, len};
    if (!builder) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a transaction");
    int rc = offer_fee(a, builder, &offered, error);
    if (!rc) rc = track(a, offered, error);
    dsdn_batch_builder_free(builder);
    return rc;
}

/* An absent coordinator or DA node has a notice of its own.  Returns whether the user was told. */
static bool tell_waiting(const struct dsdn *a, struct dsdn_view bytes)
{
    const uint8_t *at = bytes.bytes;
    struct dsdn_bundle bundle;
    uint8_t id[32];
    char hex[65];
    if (a->coordinator.told || a->da.told || dsdn_bundle_next(bytes.bytes, &at, at + bytes.len, &bundle, NULL)) return false;
    dsdn_bundle_message(a->follower.genesis.hash, &bundle, id);
    dsdn_hex_encode(id, 32, hex);
    agent_info(a, TR(a, "signed transaction %s; waiting for the log"), hex);
    return true;
}

/* The state does not say which transaction used a nonce, and a signed one may have been sent before. */
static int check_unsent(const struct dsdn *a, struct dsdn_view bytes, struct dsdn_error *error)
{
    const uint8_t *at = bytes.bytes;
    struct dsdn_bundle b;
    if (dsdn_bundle_next(bytes.bytes, &at, at + bytes.len, &b, NULL) || !tracker_nonce_spent(follower_state(&a->follower), &b)) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_INCOMPLETE,
                     "its author has already used nonce %llu. If this transaction was sent before, it may have been applied: "
                     "check that before you sign another", (unsigned long long)b.nonce);
}

static int send_and_wait(struct dsdn *a, struct dsdn_view bundle, bool own, struct dsdn_error *error)
{
    a->sent = (struct tracker_result){.end = TRACKER_PENDING};
    a->soft.promise.held = false;
    struct dsdn_batch_builder *builder = dsdn_batch_builder_new();
    if (!builder) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a transaction");
    int rc = own ? offer_fee(a, builder, &bundle, error) : DSDN_OK;
    struct dsdn_error repeated = DSDN_ERROR_INIT;
    const bool may_repeat = !rc && check_unsent(a, bundle, &repeated);
    if (!rc) rc = track(a, bundle, error);
    if (!rc && a->sends_ahead) {
        a->sends_ahead = false;
        a->ahead = a->sent;
        dsdn_batch_builder_free(builder);
        return DSDN_OK;
    }
    const uint64_t begun = clock_ticks();
    bool told = !own; /* whoever signed it does that */
    while (!rc && a->sent.end == TRACKER_PENDING && !a->soft.promise.held) {
        if (!told && clock_ticks() - begun >= SILENCE_MS) told = tell_waiting(a, bundle);
        rc = agent_turn(a, 1000, error);
        if (!rc && a->soft.suffices && a->sent.end == TRACKER_PENDING) rc = client_soft_check(a, bundle, error);
    }
    dsdn_batch_builder_free(builder);
    if (may_repeat && a->sent.end == TRACKER_OVERTAKEN) a->sent.error = repeated;
    return rc || a->sent.end == TRACKER_APPLIED || a->soft.promise.held ? rc : client_fail(error, &a->sent.error);
}

int agent_send_signed(struct dsdn *a, struct dsdn_view bundle, struct dsdn_error *error)
{
    return send_and_wait(a, bundle, false, error);
}

bool agent_decided(const struct dsdn *a)
{
    return a->sent.end == TRACKER_APPLIED || a->sent.end == TRACKER_OVERTAKEN || a->sent.outcome != DSDN_OUTCOME_OK || a->sent.rejected_cnt;
}

int agent_send(struct dsdn *a, const struct dsdn_draft *draft, struct dsdn_error *error)
{
    struct dsdn_batch_builder *builder = dsdn_batch_builder_new();
    struct dsdn_view bundle;
    if (!builder) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a transaction");
    int rc = dsdn_draft_seal(draft, &a->key, builder, &bundle, error);
    if (!rc) rc = send_and_wait(a, bundle, true, error);
    dsdn_batch_builder_free(builder);
    return rc;
}

static int add_event(const struct dsdn *a, struct dsdn_batch_builder *b, const struct agent_event *e, struct dsdn_error *error)
{
    const struct dsdn_event_desc *desc = &dsdn_event_table.events[e->event];
    uint8_t version = dsdn_event_newest(desc, dsdn_head(follower_state(&a->follower))->version), payload[65536];
    uint32_t len;
    int rc = dsdn_protocol_require_event(dsdn_head(follower_state(&a->follower))->version, e->event, error); /* it may have no version yet */
    if (!rc) rc = dsdn_event_encode(desc, version, e->fields, payload, sizeof payload, &len, error);
    return rc ? rc : dsdn_batch_builder_event(b, desc->type, version, payload, len, error);
}

int agent_do_all(struct dsdn *a, const struct agent_event *events, uint32_t cnt, struct dsdn_error *error)
{
    struct dsdn_view bundle;
    struct dsdn_batch_builder *b = dsdn_batch_builder_new();
    if (!b) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a transaction");
    int rc = dsdn_batch_builder_begin(b, DSDN_BUNDLE_POOL, a->key.public_key, agent_nonce(a), 0, error);
    for (uint32_t i = 0; i < cnt && !rc; i++) rc = add_event(a, b, &events[i], error);
    if (!rc) rc = dsdn_transaction_sign(b, a->follower.genesis.hash, &a->key, &bundle, error);
    if (!rc) rc = send_and_wait(a, bundle, true, error);
    dsdn_batch_builder_free(b);
    return rc;
}

int agent_do(struct dsdn *a, uint32_t event, const void *fields, struct dsdn_error *error)
{
    return agent_do_all(a, &(struct agent_event){event, fields}, 1, error);
}

/* ---- the public functions ---- */

static int end_submission(struct dsdn *a, int rc, struct dsdn_submitted *submitted)
{
    static const enum dsdn_outcome_kind kinds[] = {[TRACKER_PENDING] = DSDN_SUBMITTED_UNKNOWN,
                                                   [TRACKER_APPLIED] = DSDN_SUBMITTED_APPLIED,
                                                   [TRACKER_REJECTED] = DSDN_SUBMITTED_REJECTED,
                                                   [TRACKER_OVERTAKEN] = DSDN_SUBMITTED_OVERTAKEN,
                                                   [TRACKER_TIMED_OUT] = DSDN_SUBMITTED_TIMED_OUT};
    const struct tracker_result *r = &a->sent;
    bool refused = r->end == TRACKER_REJECTED && !r->rejected_cnt;
    const struct dsdn_submitted ours = {
        .outcome = kinds[r->end], .nonce = r->nonce, .event_cnt = r->event_cnt, .rejected_cnt = refused ? r->event_cnt : r->rejected_cnt};
    client_copy_out(submitted, &ours, sizeof ours);
    return agent_end(a, rc);
}

static int begin_submission(struct dsdn *a, enum agent_use use, struct dsdn_submitted *submitted, struct dsdn_error *error)
{
    int rc = client_check_out(submitted, error);
    if (rc) return rc;
    client_copy_out(submitted, &(struct dsdn_submitted){.outcome = DSDN_SUBMITTED_UNKNOWN}, sizeof *submitted);
    return agent_begin(a, use, error);
}

static void on_unsafe(void *self, const char *text)
{
    agent_warn((struct dsdn *)self, "%s", text);
}

struct safety client_safety(struct dsdn *a, bool unsafe)
{
    return (struct safety){&a->follower.genesis.event, follower_state(&a->follower), unsafe, on_unsafe, a, follower_block_time(&a->follower)};
}

static bool unsafe_by_variable(const struct dsdn *a)
{
    return a->options.use_environment && safety_variable_is_set();
}

/* A change for a height that has passed would only use up the nonce. */
static int check_height(const struct dsdn *a, const struct signing_request *r, struct dsdn_error *error)
{
    uint64_t height = signing_request_height(r), latest = dsdn_height_latest(follower_state(&a->follower));
    if (!r->sooner_cnt || height > latest) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "the request expired at height %llu, and the log is at %llu; write and sign a new one",
                     (unsigned long long)height, (unsigned long long)latest);
}

static int send_request(struct dsdn *a, const struct signing_request *r, struct send_options options, struct dsdn_error *error)
{
    const struct signing_request *chosen = r->sooner_cnt ? signing_request_choose(r, client_height_soon(a, options.direct)) : r;
    const struct dsdn_view bundle = {chosen->bundle.bytes, chosen->bundle.len};
    const struct safety safety = client_safety(a, options.unsafe);
    const uint8_t *missing = signing_request_next(r);
    char hex[65];
    if (!dsdn_equal32(r->genesis.hash, a->follower.genesis.hash)) return dsdn_fail(error, DSDN_E_USAGE, "the request is for another network");
    if (missing) {
        dsdn_hex_encode(missing, 32, hex);
        return dsdn_fail(error, DSDN_E_SIGNATURE, "the request lacks the signature of %s, whose holder adds it with `dsdn approve`", hex);
    }
    int rc = check_unsent(a, bundle, error);
    if (!rc) rc = check_height(a, r, error);
    if (!rc) rc = safety_check_bundle(&safety, bundle, error);
    if (rc) return rc;
    a->sent = (struct tracker_result){.nonce = r->draft.nonce, .event_cnt = r->draft.event_cnt};
    rc = options.direct ? client_send_direct_signed(a, bundle, error) : agent_send_signed(a, bundle, error);
    if (!rc && r->sooner_cnt)
        agent_warn(a, "the decision takes effect only at height %llu; the log is at %llu", (unsigned long long)signing_request_height(chosen),
                   (unsigned long long)dsdn_height_latest(follower_state(&a->follower)));
    return rc;
}

static int submit_request(struct dsdn *a, struct dsdn_view json, struct send_options options, struct dsdn_error *error)
{
    struct signing_request r;
    int rc = signing_request_read(&r, json, error);
    if (!rc) rc = send_request(a, &r, options, error);
    signing_request_free(&r);
    return rc;
}

int client_submit_events(struct dsdn *a, struct dsdn_view json, struct send_options options,
                         struct dsdn_submitted *submitted, struct dsdn_error *error)
{
    int rc = begin_submission(a, AGENT_UPKEEP, submitted, error);
    if (rc) return rc;
    if (signing_request_is(json) && options.reference)
        return end_submission(a, dsdn_fail(error, DSDN_E_USAGE, "a request is signed already, so it cannot get a reference; it counts only once anyway"), submitted);
    if (signing_request_is(json)) return end_submission(a, submit_request(a, json, options, error), submitted);
    const struct safety safety = client_safety(a, options.unsafe);
    struct dsdn_draft draft = {.catalogue = &dsdn_catalogue, .nonce = agent_nonce(a)};
    memcpy(draft.genesis, a->follower.genesis.hash, 32);
    memcpy(draft.author, a->key.public_key, 32);
    rc = dsdn_draft_read(&draft, dsdn_head(safety.state)->version, json.bytes, json.len, error);
    if (!rc) rc = safety_check_draft(&safety, &draft, error);
    if (!rc && options.reference)
        rc = client_send_once(a, draft, options.reference, draft.nonce != a->nonce, options.first, error);
    else if (!rc)
        rc = options.direct ? client_send_direct(a, &draft, error) : agent_send(a, &draft, error);
    dsdn_draft_free(&draft);
    return end_submission(a, rc, submitted);
}

int dsdn_submit_events(struct dsdn *client, const char *json, size_t len, struct dsdn_submitted *submitted, struct dsdn_error *error)
{
    const struct send_options options = {.unsafe = unsafe_by_variable(client)};
    return client_submit_events(client, (struct dsdn_view){(const uint8_t *)json, len}, options, submitted, error);
}

int dsdn_submit_signed(struct dsdn *client, const void *bytes, size_t len, struct dsdn_submitted *submitted, struct dsdn_error *error)
{
    const struct dsdn_view bundle = {bytes, len};
    int rc = begin_submission(client, AGENT_READS, submitted, error); /* it has its nonce, so it needs no lock */
    if (rc) return rc;
    const struct safety safety = client_safety(client, unsafe_by_variable(client));
    rc = safety_check_bundle(&safety, bundle, error);
    return end_submission(client, rc ? rc : agent_send_signed(client, bundle, error), submitted);
}
