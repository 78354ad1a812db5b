/* receive.c: the command `receive`, and the receiver's side of PayJoin.
 *
 * The endpoint makes one proposal, and only for an original that the ledger would apply.  If the proposal is not
 * applied in time, it submits the original.  So a sender learns at most one coin, and only by risking the payment. */
#include "products/phantom/apps/wallet/wallet.h"

#include "net/clock.h"
#include "net/loop.h"
#include "net/server/server.h"

#include <stdlib.h>

#define POLL_MS 1000u

struct receiver {
    struct wallet *w;
    struct phantom_request request;
    struct wallet_coin *earlier; /* the coins from before the request */
    size_t earlier_cnt;
    bool has_original, has_proposal;
    uint64_t deadline; /* for submitting the original */
    struct phantom_draft original, proposal;
};

static void refuse(struct dsdn_request *r, unsigned status, const char *code, const char *message)
{
    struct dsdn_text text;
    dsdn_text_init(&text, 4096, 0);
    dsdn_text_open(&text, '{');
    dsdn_text_member_string(&text, "errorCode", code);
    dsdn_text_member_string(&text, "message", message);
    dsdn_text_close(&text, '}');
    dsdn_answer_text(r, status, "application/json", &text);
}

/* The smallest coin that is worth spending reveals least about the wallet. */
static const struct phantom_coin *contribution(const struct receiver *receiver)
{
    static const struct wallet_source own = {.role = PHANTOM_ROLE_WALLET};
    const struct wallet *w = receiver->w;
    const struct phantom_coin *best = NULL;
    for (size_t i = 0; i < w->coin_cnt; i++) {
        const struct wallet_coin *coin = &w->coins[i];
        uint64_t fee = w->rates.fee_per_byte * (PHANTOM_KEY_INPUT_LEN + coin->coin.datum.len);
        if (coin->shard == receiver->request.address.shard && wallet_source_has(&own, coin) &&
            wallet_is_mature(w, coin) && coin->coin.value > fee && fee <= w->o->keyring.max_fee &&
            (!best || coin->coin.value < best->value))
            best = &coin->coin;
    }
    return best;
}

static void propose(struct receiver *receiver, struct dsdn_request *r)
{
    struct wallet *w = receiver->w;
    const struct phantom_coin *coin = contribution(receiver);
    struct dsdn_text text;
    receiver->proposal = receiver->original;
    if (!coin || phantom_payjoin_propose(&receiver->proposal, &receiver->request, &w->book, w->rates, coin, NULL)) {
        refuse(r, 503, "unavailable", "the receiver makes no proposal");
        return;
    }
    receiver->has_proposal = true;
    dsdn_text_init(&text, PHANTOM_DRAFT_MAX, 0);
    phantom_draft_write(&receiver->proposal, &text);
    dsdn_answer_text(r, 200, "application/json", &text);
}

static void on_original(void *self, struct dsdn_request *r)
{
    struct receiver *receiver = self;
    struct wallet *w = receiver->w;
    struct dsdn_error error = DSDN_ERROR_INIT;
    if (r->values[0].given && strcmp(r->values[0].text, "1") != 0) {
        refuse(r, 400, "version-unsupported", "only version 1 is supported");
        return;
    }
    if (receiver->has_original) {
        refuse(r, 503, "unavailable", "the receiver makes no proposal");
        return;
    }
    int rc = phantom_draft_read(&receiver->original, r->body ? (const char *)r->body : "", r->body_len, &error);
    if (!rc) rc = phantom_payjoin_examine(&receiver->original, &receiver->request, &w->book, w->rates, &error);
    if (!rc) rc = wallet_can_spend(w, &receiver->original, &error);
    if (rc == DSDN_E_AGAIN) {
        refuse(r, 503, "unavailable", "the receiver makes no proposal");
    } else if (rc) {
        refuse(r, 400, "original-psbt-rejected", error.message);
    } else {
        receiver->has_original = true;
        receiver->deadline = clock_ticks() + 1000 * (uint64_t)w->o->timeout_s;
        propose(receiver, r);
    }
}

static bool is_earlier(const struct receiver *receiver, const struct phantom_coin *coin)
{
    for (size_t i = 0; i < receiver->earlier_cnt; i++)
        if (dsdn_equal32(receiver->earlier[i].coin.id, coin->id) && receiver->earlier[i].coin.index == coin->index) return true;
    return false;
}

/* Returns the coin that pays the request, with or without PayJoin, or NULL. */
static const struct wallet_coin *payment(const struct receiver *receiver, bool *joined)
{
    const struct phantom_request *request = &receiver->request;
    uint8_t id[32] = {0};
    if (receiver->has_proposal) phantom_draft_id(&receiver->proposal, id);
    for (size_t i = 0; i < receiver->w->coin_cnt; i++) {
        const struct wallet_coin *coin = &receiver->w->coins[i];
        bool to_address = request->address.silent ? coin->chain == PHANTOM_CHAIN_SILENT
                                                  : dsdn_equal32(coin->coin.lock, request->address.lock);
        *joined = dsdn_equal32(coin->coin.id, id);
        if (to_address && coin->coin.value >= request->amount && !is_earlier(receiver, &coin->coin)) return coin;
    }
    return NULL;
}

static int report(const struct receiver *receiver, const struct wallet_coin *coin, bool joined, struct dsdn_error *error)
{
    const struct phantom_draft *proposal = &receiver->proposal;
    uint64_t amount = coin->coin.value, fee = 0;
    if (joined) {
        fee = phantom_draft_fee(proposal) - phantom_draft_fee(&receiver->original);
        for (uint32_t i = 0; i < proposal->input_cnt; i++)
            if (!phantom_draft_spends(&receiver->original, &proposal->inputs[i])) amount -= proposal->inputs[i].value - fee;
    }
    struct wallet_result result = {"Received", coin->shard, {0}, amount, fee, joined};
    memcpy(result.id, coin->coin.id, 32);
    return wallet_print_result(receiver->w, &result, error);
}

static int serve(struct receiver *receiver, struct loop *loop, struct dsdn_error *error)
{
    struct wallet *w = receiver->w;
    bool joined, submitted = false, rejected = false;
    for (uint64_t next_poll = 0;; loop_turn(loop, true)) {
        if (!loop->stopped && clock_ticks() < next_poll) continue;
        if (receiver->has_original && !submitted && (loop->stopped || clock_ticks() >= receiver->deadline)) {
            int rc = wallet_submit(w, &receiver->original, NULL);
            submitted = rc != DSDN_E_AGAIN;
            rejected = submitted && rc;
        }
        int rc = wallet_sync(w, error);
        if (rc && rc != DSDN_E_AGAIN) return rc;
        if (rc) w->coin_cnt = 0;
        const struct wallet_coin *coin = payment(receiver, &joined);
        if (coin) return report(receiver, coin, joined, error);
        if (!rc && rejected) return dsdn_fail(error, DSDN_E_AGAIN, "the payment did not arrive: its coins were spent otherwise");
        if (loop->stopped) return dsdn_fail(error, DSDN_E_INTERRUPTED, "stopped before a payment arrived");
        next_poll = clock_ticks() + POLL_MS;
    }
}

static int print_request(const struct wallet *w, const struct phantom_request *request, struct dsdn_error *error)
{
    struct dsdn_text text;
    dsdn_text_init(&text, PHANTOM_REQUEST_MAX, 0);
    phantom_request_format(request, &text);
    int rc = dsdn_text_status(&text, error);
    if (!rc) rc = keyring_print_line(&w->o->keyring, "request", text.bytes, error);
    dsdn_text_free(&text);
    return rc;
}

static int set_endpoint(struct receiver *receiver, const char *host, uint16_t port, struct dsdn_error *error)
{
    const struct wallet_options *o = receiver->w->o;
    char *url = receiver->request.endpoint;
    size_t cap = sizeof receiver->request.endpoint;
    int len = o->public_url ? snprintf(url, cap, "%s", o->public_url)
                            : snprintf(url, cap, "http%s://%s:%u/payjoin", o->tls_cert ? "s" : "", host, port);
    if ((size_t)len >= cap) return dsdn_fail(error, DSDN_E_USAGE, "the URL of the endpoint has more than 511 characters");
    return wallet_check_endpoint(url, error);
}

static int listen_and_serve(struct receiver *receiver, struct loop *loop, struct dsdn_error *error)
{
    static const struct dsdn_route routes[] = {{.method = "POST", .path = "/payjoin", .answer = on_original,
                                                .params = {{"v", DSDN_PARAM_TEXT}}, .body_max = PHANTOM_DRAFT_MAX},
                                               {.method = NULL}};
    const struct wallet_options *o = receiver->w->o;
    const char *colon = strrchr(o->listen, ':');
    char host[256];
    uint64_t port;
    if (!colon || !cli_number(colon + 1, &port) || port > UINT16_MAX)
        return dsdn_fail(error, DSDN_E_USAGE, "--listen takes HOST:PORT, for example 127.0.0.1:45850");
    snprintf(host, sizeof host, "%.*s", (int)(colon - o->listen), o->listen);
    struct dsdn_server_options options = {.loop = &loop->uv, .host = host, .port = (uint16_t)port, .routes = routes,
                                          .self = receiver, .tls_cert = o->tls_cert, .tls_key = o->tls_key};
    struct dsdn_server *server;
    int rc = dsdn_server_new(&options, &server, error);
    if (rc) return rc;
    loop_catch(loop);
    rc = set_endpoint(receiver, host, dsdn_server_port(server), error);
    if (!rc) rc = print_request(receiver->w, &receiver->request, error);
    if (!rc) rc = serve(receiver, loop, error);
    dsdn_server_free(server);
    return rc;
}

static int await_payment(struct receiver *receiver, struct dsdn_error *error)
{
    struct wallet *w = receiver->w;
    struct loop loop;
    if (!w->o->tls_cert != !w->o->tls_key) return dsdn_fail(error, DSDN_E_USAGE, "--tls-cert and --tls-key go together");
    if (wallet_has_signer(w->o))
        return dsdn_fail(error, DSDN_E_USAGE,
                         "receiving by PayJoin cannot go through an external signer, because it signs for strangers; omit --listen");
    int rc = wallet_unlock(w, 1u << PHANTOM_ROLE_WALLET, error);
    if (!rc) rc = wallet_sync(w, error);
    if (!rc && !w->shards[w->o->shard].followed)
        rc = dsdn_fail(error, DSDN_E_AGAIN, "shard %u is not open or not followed by the node", w->o->shard);
    if (!rc) rc = wallet_new_address(w, &receiver->request.address, error);
    if (rc) return rc;
    wallet_release(w);
    receiver->earlier = calloc(w->coin_cnt + 1, sizeof *w->coins);
    if (!receiver->earlier) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for the wallet's coins");
    for (; receiver->earlier_cnt < w->coin_cnt; receiver->earlier_cnt++)
        receiver->earlier[receiver->earlier_cnt] = w->coins[receiver->earlier_cnt];
    rc = loop_open(&loop, error);
    if (!rc) {
        rc = listen_and_serve(receiver, &loop, error);
        loop_close(&loop);
    }
    free(receiver->earlier);
    return rc;
}

int wallet_receive(struct wallet *w, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    struct receiver receiver = {.w = w};
    int rc = phantom_amount_parse(&receiver.request.amount, arguments->items[0], error);
    if (!rc && !receiver.request.amount) rc = dsdn_fail(error, DSDN_E_USAGE, "the amount must be above 0");
    if (rc) return rc;
    if (w->o->listen) return await_payment(&receiver, error);
    rc = wallet_new_address(w, &receiver.request.address, error);
    return rc ? rc : print_request(w, &receiver.request, error);
}
