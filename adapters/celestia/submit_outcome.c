/* submit_outcome.c: what the answer to blob.Submit says about the transaction.
 *
 * An error has code 1 whatever happened; what tells is the message.  When the chain refused, its own code is
 * in it (celestia-app pkg/user/tx_client.go):
 *
 *     broadcast tx error: hash H error: LOG code: N
 *     tx with hash H was rejected by the node with execution code: N and log: LOG
 *
 * With several consensus endpoints there is one such part for each, and the first text may be about another
 * one than the endpoint that took the transaction.  So all parts are read, and one that is not certain makes
 * the whole uncertain. */
#include "adapters/celestia/submit.h"

#include "adapters/account.h"

#include <stdlib.h>

#define UNSURE "no action needed; the blobs are posted again if they do not appear in a block"
#define PRICE  "offer a higher gas price, or none so that the node estimates it"
#define FUND   "send TIA to the account of the node"
#define CORE   "the Celestia node cannot reach its --core.ip: check that consensus node; posting resumes by itself"
#define WAIT   "no action needed; it will be retried"

/* cosmos-sdk types/errors, celestia-core mempool, celestia-app x/blob/types/errors.go. */
enum { GAS }; /* place in the table */
static const struct {
    uint32_t first, last;
    struct dsdn_submit_meaning meaning;
} codes[] = {
    [GAS] = {11, 11, {DSDN_OUTCOME_REFUSED, "let the node estimate the gas"}},
    {5, 5, {DSDN_OUTCOME_REFUSED, FUND}},
    {13, 13, {DSDN_OUTCOME_LATER, PRICE}},
    {19, 19, {DSDN_OUTCOME_UNKNOWN, UNSURE}}, /* it is in the mempool already */
    {20, 20, {DSDN_OUTCOME_LATER, "no action needed; the mempool is full, and it will be retried"}},
    {21, 21, {DSDN_OUTCOME_REFUSED, "post smaller batches"}},
    {32, 32, {DSDN_OUTCOME_LATER, "make sure that no other program posts from this account; if the error persists, restart the node"}},
    {0, UINT32_MAX, {DSDN_OUTCOME_REFUSED, "look up the error code; a retry will fail in the same way"}},
};

/* Words of the node where there is no code; the first that occurs counts.  What may have left a transaction
 * behind stands before what only sounds final.  This client's own messages about a response are matched too, so they
 * must avoid these words. */
static const struct {
    const char *words, *more; /* both have to be there, in this order; more NULL: one will do */
    struct dsdn_submit_meaning meaning;
} texts[] = {
    {"tx execution failed", NULL, {DSDN_OUTCOME_UNKNOWN, "let the node estimate the gas"}}, /* in a block */
    {"in tx client txTracker", NULL, {DSDN_OUTCOME_LATER, WAIT}},
    {"with hash", "not found", {DSDN_OUTCOME_UNKNOWN, UNSURE}},
    {"txTracker", NULL, {DSDN_OUTCOME_UNKNOWN, UNSURE}},
    {"already in mempool", NULL, {DSDN_OUTCOME_UNKNOWN, UNSURE}},
    {"was evicted", NULL, {DSDN_OUTCOME_UNKNOWN, UNSURE}},
    {"failed to setup a tx client", NULL, {DSDN_OUTCOME_LATER, CORE}},
    {"code = Unavailable", NULL, {DSDN_OUTCOME_UNKNOWN, CORE}}, /* gRPC; perhaps after the broadcast */
    {"deadline exceeded", NULL, {DSDN_OUTCOME_UNKNOWN, UNSURE}},
    {"context canceled", NULL, {DSDN_OUTCOME_UNKNOWN, UNSURE}},
    {"timed out waiting for tx", NULL, {DSDN_OUTCOME_UNKNOWN, UNSURE}},
    {"without state access", NULL, {DSDN_OUTCOME_REFUSED, "start the node with --core.ip"}},
    {DSDN_SPENDING_ABOVE_LIMIT, NULL, {DSDN_OUTCOME_REFUSED, "gas prices are high: raise --max-gas-price, set a gas price, or wait"}},
    {"queue full", NULL, {DSDN_OUTCOME_LATER, WAIT}},
    {"sequence mismatch", NULL, {DSDN_OUTCOME_LATER, "make sure that no other program posts from this account"}},
    {"insufficient funds", NULL, {DSDN_OUTCOME_REFUSED, FUND}},
    {"not enough gas", NULL, {DSDN_OUTCOME_REFUSED, "let the node estimate the gas"}},
    {"insufficient fee", NULL, {DSDN_OUTCOME_LATER, PRICE}},
    {"insufficient", "gas price", {DSDN_OUTCOME_LATER, PRICE}},
    {"exceeds maximum allowed", NULL, {DSDN_OUTCOME_REFUSED, "post smaller batches"}},
    {"too large", NULL, {DSDN_OUTCOME_REFUSED, "post smaller batches"}},
    {"account", "not found", {DSDN_OUTCOME_REFUSED, FUND}}, /* one that never had anything */
    {"invalid", NULL, {DSDN_OUTCOME_REFUSED, "fix the cause given in the message"}}, /* namespace, blob, signer */
    {"missing permission", NULL, {DSDN_OUTCOME_REFUSED, "use a token that allows `write`"}},
    {"HTTP 401", NULL, {DSDN_OUTCOME_REFUSED, "use a token of this node that allows `write`"}},
    {"HTTP status 413", NULL, {DSDN_OUTCOME_REFUSED, "allow requests of 16 MB in the proxy in front of the node"}},
    {"HTTP status 429", NULL, {DSDN_OUTCOME_LATER, "send fewer requests, or have the rate limit raised"}},
    {DSDN_RPC_FOREIGN_BUSY,
     NULL,
     {DSDN_OUTCOME_UNKNOWN, UNSURE}}, /* a proxy says so too when the node hangs up */
    {"HTTP status 503", NULL, {DSDN_OUTCOME_LATER, WAIT}},
    {"HTTP status 3", NULL, {DSDN_OUTCOME_REFUSED, "use the node's final URL; redirects are not followed"}},
    {"HTTP status 4", NULL, {DSDN_OUTCOME_REFUSED, "check that the URL is that of a Celestia node"}},
};

/* Reads "...code: N" behind each `lead`; false when there is no lead, or one without its code. */
static bool by_code(const char *message, const char *lead, struct dsdn_submit_meaning *meaning)
{
    bool found = false;
    for (const char *part = strstr(message, lead), *next; part; part = next) {
        const char *number = NULL, *at = part;
        next = strstr(part + strlen(lead), lead);
        while ((at = strstr(at, "code: ")) && (!next || at < next)) number = at += 6;
        if (!number || *number < '0' || *number > '9') return false;
        unsigned long long code = strtoull(number, NULL, 10);
        if (code > UINT32_MAX) return false;
        size_t row = 0;
        while (code < codes[row].first || code > codes[row].last) row++;
        if (!found || codes[row].meaning.outcome == DSDN_OUTCOME_UNKNOWN) *meaning = codes[row].meaning;
        found = true;
    }
    return found;
}

/* The message without its prefix, which has the node's URL. */
static const char *cause_of(const struct dsdn_rpc_end *end)
{
    static const char method[] = ": blob.Submit: ";
    const char *at = strstr(end->error.message, method);
    return at ? at + strlen(method) : end->error.message;
}

static struct dsdn_submit_meaning by_words(const struct dsdn_rpc_end *end)
{
    const char *message = cause_of(end);
    /* The details of a failed handshake are the TLS library's, and may quote the host name. */
    bool is_handshake = strstr(message, dsdn_http_end_text(DSDN_HTTP_TLS)) == message;
    for (size_t i = 0; !is_handshake && i < sizeof texts / sizeof *texts; i++) {
        const char *at = strstr(message, texts[i].words);
        if (at && (!texts[i].more || strstr(at, texts[i].more))) return texts[i].meaning;
    }
    if (strstr(message, dsdn_http_end_text(DSDN_HTTP_CONNECT)) ||
        strstr(message, dsdn_http_end_text(DSDN_HTTP_RESOLVE)) ||
        strstr(message, dsdn_http_end_text(DSDN_HTTP_TLS)))
        return (struct dsdn_submit_meaning){DSDN_OUTCOME_LATER,
                                            "check that the Celestia node is running"}; /* nothing was sent */
    if (end->meaning.answer == DSDN_DA_MALFORMED &&
        end->meaning.retry == DSDN_RETRY_NEVER) /* not even decoded */
        return (struct dsdn_submit_meaning){DSDN_OUTCOME_REFUSED, "use a node of a supported version"};
    return (struct dsdn_submit_meaning){DSDN_OUTCOME_UNKNOWN, UNSURE};
}

struct dsdn_submit_meaning dsdn_submit_meaning(const struct dsdn_rpc_end *end)
{
    struct dsdn_submit_meaning meaning;
    const char *message = cause_of(end);
    uint64_t height;
    if (end->meaning.answer == DSDN_DA_PRESENT) { /* a result that is no height says nothing */
        bool named = dsdn_span_u64(end->result, INT64_MAX, &height) && height;
        return named ? (struct dsdn_submit_meaning){DSDN_OUTCOME_INCLUDED, ""}
                     : (struct dsdn_submit_meaning){DSDN_OUTCOME_UNKNOWN, UNSURE};
    }
    if (end->unsure) return (struct dsdn_submit_meaning){DSDN_OUTCOME_UNKNOWN, UNSURE};
    if (by_code(message, "rejected by the node with execution ", &meaning)) return meaning;
    if (by_code(message, "broadcast tx error: hash ", &meaning)) {
        /* another endpoint did not answer: it may have taken the transaction */
        if (strstr(message, "rpc error: ")) return (struct dsdn_submit_meaning){DSDN_OUTCOME_UNKNOWN, UNSURE};
        /* a gas limit that is too low has the code of a fee that is */
        return meaning.outcome == DSDN_OUTCOME_LATER && strstr(message, "not enough gas") ? codes[GAS].meaning
                                                                                          : meaning;
    }
    return by_words(end);
}

enum dsdn_submit_outcome dsdn_submit_outcome(const struct dsdn_rpc_end *end)
{
    return dsdn_submit_meaning(end).outcome;
}
