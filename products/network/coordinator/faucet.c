#include "products/network/coordinator/coordinator.h"

#include "log/key_file.h"
#include "log/transaction.h"
#include "net/service.h"
#include "log/text/paths.h"
#include "roles/amount.h"
#include "roles/chain/price.h"
#include "roles/chain/queries.h"
#include "roles/dsdn.h"
#include "roles/protocol.h"
#include "services/host/faucet_work.h"
#include "products/storage/remote/payer.h"
#include "statemachine/clock.h"
#include "statemachine/nonces.h"
#include "views/tokens.h"

#include <stdarg.h>

#define LIMIT_DEFAULT UINT64_C(100000000000) /* 1,000 tokens */

enum {
    COOLDOWN_DEFAULT_S = 86400,
    PENDING_MAX = DSDN_NONCE_WINDOW, /* so pending payments stay valid in any order */
    CHALLENGE_MS = 3600000, /* a challenge lasts this long, or for the cooldown if that is shorter */
    PAUSE_MIN_MS = 1000,
    PAUSE_MAX_MS = 3600000,
    PAYLOAD_MAX = 48, /* bytes; more than either event has */
    ROWS_MAX = 2      /* that a payment pays row_fee for */
};

int faucet_open(struct coordinator *c, struct dsdn_error *error)
{
    const struct coordinator_options *o = c->seq.options;
    struct faucet *f = &c->faucet;
    if (!o->faucet_key) return DSDN_OK;
    if (!o->listen) return dsdn_fail(error, DSDN_E_USAGE, "--faucet-key needs --listen");
    int rc = dsdn_service_credential(o->faucet_key) ? dsdn_key_file_read(o->faucet_key, &f->key, error)
                                                    : dsdn_key_file_load(o->faucet_key, &f->key, error);
    f->enabled = !rc;
    f->limit = o->faucet_limit ? o->faucet_limit : LIMIT_DEFAULT;
    f->cooldown_ms = 1000 * (o->faucet_cooldown_s ? o->faucet_cooldown_s : COOLDOWN_DEFAULT_S);
    f->pause_ms = PAUSE_MIN_MS;
    return rc;
}

static struct payer payer_of(const struct coordinator *c)
{
    return (struct payer){.follower = &c->seq.host.follower, .key = &c->faucet.key};
}

/* The most that one transaction costs the faucet, apart from the tokens that it gives away. */
static uint64_t fees_max(const struct coordinator *c)
{
    const struct dsdn_state *s = host_state(&c->seq.host);
    const struct payer payer = payer_of(c);
    uint64_t rows = dsdn_row_price(s, ROWS_MAX);
    return payer_fee(&payer, payer_event_gas(dsdn_EVENT_faucet_dispensed, PAYLOAD_MAX)) + dsdn_whole(DSDN_SETTING(s, transfer_fee)) + rows;
}

static uint64_t balance_of(const struct coordinator *c)
{
    const struct dsdn_state *s = host_state(&c->seq.host);
    return dsdn_chain_spendable(s, c->faucet.key.public_key, dsdn_head(s)->time_ms);
}

static bool is_open(const struct coordinator *c)
{
    const struct dsdn_state *s = host_state(&c->seq.host);
    uint32_t row = dsdn_faucet_find(s, c->faucet.key.public_key);
    return row != DSDN_NO_ROW && dsdn_faucet_at(s, row)->limit == c->faucet.limit &&
           dsdn_faucet_at(s, row)->cooldown_ms == c->faucet.cooldown_ms;
}

/* ---- transactions of the faucet's key that the state does not show yet ---- */

struct pending {
    uint32_t cnt;
    uint64_t units; /* that they may take from the balance */
    uint64_t nonce; /* the next free one; 0: there is none */
    bool pays_address;
    bool other; /* one has an event that is not a payment */
};

static void add_pending(struct dsdn_view bytes, const uint8_t *address, uint64_t fees, struct pending *p)
{
    const uint8_t *events = bytes.bytes + DSDN_BUNDLE_LEN, *at = events, *end = bytes.bytes + bytes.len;
    struct dsdn_ev_faucet_dispensed e;
    struct dsdn_frame frame;
    p->cnt++;
    while (at < end && !dsdn_frame_next(events, &at, end, &frame, NULL)) {
        int event = dsdn_event_find(&dsdn_event_table, frame.type);
        if (event == dsdn_EVENT_faucet_dispensed && dsdn_decode_faucet_dispensed(frame.payload, at, frame.version, &e)) {
            p->units = dsdn_capped_add(p->units, dsdn_capped_add(e.amount.units, fees));
            p->pays_address |= address && dsdn_equal32(e.to, address);
        } else {
            p->other |= event != dsdn_EVENT_fee_offered;
        }
    }
}

/* address may be NULL. */
static struct pending find_pending(const struct coordinator *c, const uint8_t *address)
{
    const struct dsdn_state *s = host_state(&c->seq.host);
    const uint8_t *key = c->faucet.key.public_key;
    const struct dsdn_nonces used = dsdn_nonces_of(s, key);
    uint64_t fees = fees_max(c);
    struct pending p = {.cnt = 0};
    for (uint64_t nonce = dsdn_capped_sub(used.highest, PENDING_MAX - 1); nonce <= used.highest + PENDING_MAX; nonce++) {
        struct dsdn_view bundle;
        if (dsdn_nonce_is_spent(used, nonce)) continue;
        /* At time 0 nothing has expired: the time of a batch can be behind the clock. */
        if (dsdn_pool_find(c->seq.pool, key, nonce, 0, &bundle))
            add_pending(bundle, address, fees, &p);
        else if (nonce > used.highest && !p.nonce)
            p.nonce = nonce;
    }
    return p;
}

static int submit(struct coordinator *c, uint32_t event, const void *fields, uint64_t nonce, uint8_t id[32], struct dsdn_error *error)
{
    const struct dsdn_event_desc *desc = &dsdn_event_table.events[event];
    const struct payer payer = payer_of(c);
    struct dsdn_batch_builder *plain = dsdn_batch_builder_new(), *offering = dsdn_batch_builder_new();
    struct dsdn_view bundle = {NULL, 0};
    uint8_t payload[PAYLOAD_MAX];
    uint32_t len = 0;
    int rc = plain && offering ? dsdn_event_encode(desc, 1, fields, payload, sizeof payload, &len, error)
                               : dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
    if (!rc) rc = dsdn_batch_builder_begin(plain, DSDN_BUNDLE_POOL, payer.key->public_key, nonce, 0, error);
    if (!rc) rc = dsdn_batch_builder_event(plain, desc->type, 1, payload, len, error);
    if (!rc) rc = dsdn_transaction_sign(plain, c->seq.genesis.hash, payer.key, &bundle, error);
    if (!rc) rc = payer_offer(&payer, offering, &bundle, error);
    if (!rc) rc = intake_own(&c->seq, bundle, id, error);
    dsdn_batch_builder_free(plain);
    dsdn_batch_builder_free(offering);
    return rc;
}

/* ---- opening ---- */

static void warn_once(struct coordinator *c, const char *why)
{
    if (!c->faucet.warned) dsdn_line(c->seq.lines, DSDN_WARN, "faucet", "cannot open the faucet: %s", why);
    c->faucet.warned = true;
}

void faucet_turn(struct coordinator *c)
{
    struct faucet *f = &c->faucet;
    struct dsdn_error error = DSDN_ERROR_INIT;
    char text[CLI_TOKENS_LEN];
    uint8_t id[32];
    if (!f->enabled || clock_ticks() < f->look_ms || is_open(c) || !serve_takes_bundles(&c->seq)) return;
    const struct pending pending = find_pending(c, NULL);
    const struct dsdn_ev_faucet_opened e = {.limit = {0, f->limit}, .cooldown_ms = f->cooldown_ms};
    f->look_ms = clock_ticks() + PAUSE_MIN_MS;
    if (pending.cnt) return;
    const int refused = dsdn_protocol_require_full(dsdn_head(host_state(&c->seq.host))->version, &error);
    if (!refused && balance_of(c) <= fees_max(c)) {
        warn_once(c, "the account of --faucet-key has no tokens to spend");
    } else if (refused || submit(c, dsdn_EVENT_faucet_opened, &e, pending.nonce, id, &error)) {
        warn_once(c, error.message);
    } else {
        dsdn_line(c->seq.lines, DSDN_INFO, "faucet", "opening the faucet: at most %s tokens for an address every %llu seconds",
                  cli_tokens_text(f->limit, text), (unsigned long long)(f->cooldown_ms / 1000));
        /* If another program keeps changing the terms, the two do not spend the balance on it. */
        f->look_ms = clock_ticks() + f->pause_ms;
        f->pause_ms = f->pause_ms < PAUSE_MAX_MS / 2 ? 2 * f->pause_ms : PAUSE_MAX_MS;
    }
}

/* ---- requests ---- */

/* A request and its answer, over HTTP or a peer link. */
struct exchange {
    struct faucet_request request; /* its amount is never left to the default */
    unsigned status;
    const char *code; /* of a refusal; NULL: `json` is the answer */
    char message[256], retry_after[24];
    struct dsdn_text json;
};

__attribute__((format(printf, 4, 5))) static bool refuse(struct exchange *x, unsigned status, const char *code, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    (void)vsnprintf(x->message, sizeof x->message, format, args);
    va_end(args);
    x->status = status;
    x->code = code;
    return false;
}

static bool refuse_for_cooldown(struct exchange *x, uint64_t wait_ms)
{
    (void)snprintf(x->retry_after, sizeof x->retry_after, "%llu", (unsigned long long)wait_ms / 1000 + 1);
    return refuse(x, 429, "COOLDOWN_ACTIVE", "the faucet has paid this address recently; ask again in %s seconds", x->retry_after);
}

/* Returns whether the log would accept this payment after all pending ones.  If not, it has refused the request. */
static bool can_pay(const struct coordinator *c, struct exchange *x, uint64_t *nonce)
{
    const struct faucet *f = &c->faucet;
    const uint8_t *address = x->request.address;
    uint64_t amount = x->request.units;
    uint8_t grant[64];
    char text[CLI_TOKENS_LEN];
    if (!f->enabled) return refuse(x, 404, "NO_FAUCET", "this coordinator has no faucet");
    if (!amount) return refuse(x, 400, "PARAMETER", "the amount must be more than 0");
    if (dsdn_equal32(address, f->key.public_key)) return refuse(x, 400, "PARAMETER", "that is the faucet's own address");
    if (!dsdn_key_valid(address)) return refuse(x, 400, "PARAMETER", "the address is not a public key, so nobody could spend the tokens");
    if (amount > f->limit) return refuse(x, 400, "EXCEEDS_LIMIT", "the faucet pays at most %s tokens", cli_tokens_text(f->limit, text));
    if (c->seq.host.phase != HOST_LIVE || !serve_takes_bundles(&c->seq))
        return refuse(x, 503, "FAUCET_BUSY", "this coordinator cannot publish a payment now");

    const struct dsdn_state *s = host_state(&c->seq.host);
    struct dsdn_error why = DSDN_ERROR_INIT;
    if (dsdn_protocol_require_full(dsdn_head(s)->version, &why)) return refuse(x, 422, "TYPE_DISABLED", "%s", why.message);
    const struct pending pending = find_pending(c, address);
    memcpy(grant, f->key.public_key, 32);
    memcpy(grant + 32, address, 32);
    uint32_t row = dsdn_faucet_grant_find(s, grant);
    if (row != DSDN_NO_ROW) return refuse_for_cooldown(x, dsdn_capped_sub(dsdn_faucet_grant_at(s, row)->until_ms, clock_time()));
    if (pending.pays_address) return refuse_for_cooldown(x, f->cooldown_ms);
    uint64_t left = dsdn_capped_sub(balance_of(c), dsdn_capped_add(pending.units, fees_max(c)));
    if (amount > left) return refuse(x, 409, "FAUCET_EMPTY", "the faucet has only %s tokens left", cli_tokens_text(left, text));
    if (!is_open(c) || pending.other) return refuse(x, 503, "FAUCET_BUSY", "the faucet is not open yet");
    if (!pending.nonce) return refuse(x, 503, "FAUCET_BUSY", "the faucet has %u pending payments", pending.cnt);
    *nonce = pending.nonce;
    return true;
}

/* A challenge names a time of the log, and lasts no longer than the cooldown.  A payment comes after that time, so its cooldown
 * ends after the challenge does, and no proof can be used twice. */
static void challenge_of(const struct coordinator *c, const uint8_t address[32], uint64_t time_ms, uint8_t challenge[32])
{
    uint8_t bytes[112];
    memcpy(bytes, c->seq.genesis.hash, 32);
    memcpy(bytes + 32, c->faucet.key.public_key, 32);
    memcpy(bytes + 64, address, 32);
    dsdn_store64(bytes + 96, c->faucet.cooldown_ms);
    dsdn_store64(bytes + 104, time_ms);
    dsdn_tagged("dsdn/faucet/1", bytes, sizeof bytes, challenge);
}

static bool has_proof(const struct coordinator *c, struct exchange *x)
{
    uint64_t now_ms = dsdn_head(host_state(&c->seq.host))->time_ms, time_ms = x->request.time_ms;
    uint8_t challenge[32];
    if (!x->request.has_proof)
        return refuse(x, 403, "PROOF_INVALID", "`time` and `work` are needed; a GET of this path returns a challenge");
    challenge_of(c, x->request.address, time_ms, challenge);
    if (!faucet_work_solves(challenge, x->request.work))
        return refuse(x, 403, "PROOF_INVALID", "`work` does not solve the challenge for this address and time");
    if (time_ms > now_ms || now_ms - time_ms >= CHALLENGE_MS || now_ms - time_ms >= c->faucet.cooldown_ms)
        return refuse(x, 403, "PROOF_EXPIRED", "the challenge is no longer valid; get a new one");
    return true;
}

static struct dsdn_text *begin_json(struct exchange *x)
{
    dsdn_text_init(&x->json, FAUCET_JSON_MAX, 0);
    dsdn_text_open(&x->json, '{');
    return &x->json;
}

static void end_json(struct exchange *x)
{
    dsdn_text_close(&x->json, '}');
    dsdn_text_line(&x->json);
}

static struct dsdn_text *begin_answer(const struct coordinator *c, struct exchange *x, unsigned status)
{
    struct dsdn_text *t = begin_json(x);
    x->status = status;
    dsdn_text_member_hex(t, "genesis", c->seq.genesis.hash, 32);
    dsdn_text_member_hex(t, "faucet", c->faucet.key.public_key, 32);
    dsdn_text_member_decimal(t, "amount", x->request.units);
    dsdn_text_member_decimal(t, "cooldown_ms", c->faucet.cooldown_ms);
    return t;
}

static void give_challenge(const struct coordinator *c, struct exchange *x)
{
    uint8_t challenge[32];
    uint64_t nonce;
    if (!can_pay(c, x, &nonce)) return;
    uint64_t time_ms = dsdn_head(host_state(&c->seq.host))->time_ms;
    challenge_of(c, x->request.address, time_ms, challenge);
    struct dsdn_text *t = begin_answer(c, x, 200);
    dsdn_text_member_decimal(t, "time", time_ms);
    dsdn_text_member_hex(t, "challenge", challenge, 32);
    dsdn_text_member_u64(t, "bits", FAUCET_WORK_BITS);
    end_json(x);
}

static void pay(struct coordinator *c, struct exchange *x)
{
    const struct dsdn_ev_faucet_dispensed e = {.to = x->request.address, .amount = {0, x->request.units}};
    struct dsdn_error error = DSDN_ERROR_INIT;
    uint8_t id[32];
    uint64_t nonce = 0;
    if (!can_pay(c, x, &nonce) || !has_proof(c, x)) return;
    if (submit(c, dsdn_EVENT_faucet_dispensed, &e, nonce, id, &error)) {
        refuse(x, 503, "FAUCET_BUSY", "the pool did not take the payment: %s", error.message);
        return;
    }
    dsdn_text_member_hex(begin_answer(c, x, 202), "id", id, 32);
    end_json(x);
}

/* ---- over HTTP ---- */

static struct exchange read_http(const struct coordinator *c, const struct dsdn_request *r)
{
    struct exchange x = {.request = {.units = r->values[FAUCET_AMOUNT].given ? r->values[FAUCET_AMOUNT].number : c->faucet.limit,
                                     .has_proof = r->values[FAUCET_TIME].given && r->values[FAUCET_WORK].given,
                                     .time_ms = r->values[FAUCET_TIME].number,
                                     .work = r->values[FAUCET_WORK].number}};
    memcpy(x.request.address, r->values[FAUCET_ADDRESS].id, 32);
    return x;
}

static void answer_http(struct dsdn_request *r, struct exchange *x)
{
    if (*x->retry_after) dsdn_answer_header(r, "Retry-After", x->retry_after);
    dsdn_answer_header(r, "Cache-Control", "no-store");
    if (x->code)
        dsdn_answer_error(r, x->status, x->code, x->message);
    else
        dsdn_answer_text(r, x->status, "application/json", &x->json);
}

void faucet_challenge(void *self, struct dsdn_request *r)
{
    struct exchange x = read_http(self, r);
    give_challenge(self, &x);
    answer_http(r, &x);
}

void faucet_pay(void *self, struct dsdn_request *r)
{
    struct exchange x = read_http(self, r);
    pay(self, &x);
    answer_http(r, &x);
}

/* ---- over peer links ---- */

static void answer_peer(void *self, const struct faucet_request *request, struct coordinator_response *response)
{
    struct coordinator *c = self;
    struct exchange x = {.request = *request};
    if (!request->units) x.request.units = c->faucet.limit;
    if (request->has_proof)
        pay(c, &x);
    else
        give_challenge(c, &x);
    if (x.code) {
        dsdn_text_member_string(begin_json(&x), "code", x.code);
        dsdn_text_member_string(&x.json, "message", WITHOUT_PATHS(x.message));
        end_json(&x);
    }
    response->status = (uint16_t)x.status;
    response->len = x.json.len <= FAUCET_JSON_MAX ? x.json.len : 0;
    if (response->len) memcpy(response->json, x.json.bytes, response->len);
    dsdn_text_free(&x.json);
}

int faucet_serve_peers(struct coordinator *c, struct dsdn_error *error)
{
    c->faucet.server = (struct faucet_server){answer_peer, c};
    return c->faucet.enabled && c->seq.host.p2p ? swarm_add(c->seq.host.p2p->swarm, &faucet_server_protocol, &c->faucet.server, error) : DSDN_OK;
}

void faucet_leave_peers(struct coordinator *c)
{
    if (c->faucet.enabled && c->seq.host.p2p) swarm_remove(c->seq.host.p2p->swarm, &faucet_server_protocol);
}
