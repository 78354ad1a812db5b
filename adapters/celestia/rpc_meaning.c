#include "adapters/celestia/rpc.h"

/* Words of celestia-node and go-jsonrpc that tell errors of code 1 apart (see the design of its API: the text
 * is all there is).  The first that occurs in the message counts. */
static const struct {
    const char *words;
    enum dsdn_da_answer answer;
    enum dsdn_retry retry;
} texts[] = {
    {"missing permission to invoke", DSDN_DA_UNAUTHORISED, DSDN_RETRY_TOKEN},
    {"from the future", DSDN_DA_FUTURE, DSDN_RETRY_NEVER},
    {"syncing in progress", DSDN_DA_FUTURE, DSDN_RETRY_ELSEWHERE},
    {"is below Tail", DSDN_DA_PRUNED, DSDN_RETRY_ELSEWHERE},
    {"pruned", DSDN_DA_PRUNED, DSDN_RETRY_ELSEWHERE},
    {"header: not found", DSDN_DA_UNAVAILABLE, DSDN_RETRY_ELSEWHERE},
    {"all getters failed", DSDN_DA_UNAVAILABLE, DSDN_RETRY_ELSEWHERE},
    {"data not found", DSDN_DA_UNAVAILABLE, DSDN_RETRY_ELSEWHERE},
    {"blob: not found", DSDN_DA_UNAVAILABLE, DSDN_RETRY_ELSEWHERE},
    {"context deadline exceeded", DSDN_DA_TIMEOUT, DSDN_RETRY_BACKOFF},
    {"height is equal to 0", DSDN_DA_MALFORMED, DSDN_RETRY_NEVER},
};

static enum dsdn_da_answer of_transfer(enum dsdn_http_end end)
{
    switch (end) {
    case DSDN_HTTP_TIMEOUT: return DSDN_DA_TIMEOUT;
    case DSDN_HTTP_TOO_LARGE:
    case DSDN_HTTP_UNPACKS_TOO_LARGE:
    case DSDN_HTTP_BAD_PACKING:
    case DSDN_HTTP_PROTOCOL: return DSDN_DA_MALFORMED;
    default: return DSDN_DA_UNAVAILABLE;
    }
}

static struct dsdn_rpc_meaning of_error(const struct dsdn_rpc_answer *answer)
{
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++)
        if (strstr(answer->message, texts[i].words))
            return (struct dsdn_rpc_meaning){texts[i].answer, texts[i].retry};
    switch (answer->code) {
    case DSDN_RPC_PARSE:
    case DSDN_RPC_INVALID:
    case DSDN_RPC_PARAM_COUNT: return (struct dsdn_rpc_meaning){DSDN_DA_MALFORMED, DSDN_RETRY_NEVER};
    case DSDN_RPC_UNKNOWN_METHOD: return (struct dsdn_rpc_meaning){DSDN_DA_MALFORMED, DSDN_RETRY_ELSEWHERE};
    default: return (struct dsdn_rpc_meaning){DSDN_DA_UNAVAILABLE, DSDN_RETRY_BACKOFF};
    }
}

enum http_verdict dsdn_rpc_verdict(const struct dsdn_http_answer *http, const struct dsdn_rpc_answer *answer)
{
    if (!answer) return http_judge_unreadable(http);
    if (!answer->failed) return http_judge(http);
    const enum http_verdict verdict = http_judge_rpc_error(http, answer->code, answer->message);
    /* A node has two statuses for its errors.  Its text may quote the rate limit of one of its peers. */
    bool own = answer->code == DSDN_RPC_APPLICATION || answer->code == DSDN_RPC_PANIC ||
               (verdict != HTTP_LIMITED && of_error(answer).retry != DSDN_RETRY_BACKOFF);
    return own && (http->status == 200 || http->status == 500) ? HTTP_FINAL : verdict;
}

struct dsdn_rpc_meaning dsdn_rpc_meaning(const struct dsdn_http_answer *http,
                                         const struct dsdn_rpc_answer *answer)
{
    enum http_verdict verdict = dsdn_rpc_verdict(http, answer);
    if (http->end == DSDN_HTTP_NO_MEMORY) return (struct dsdn_rpc_meaning){DSDN_DA_UNAVAILABLE, DSDN_RETRY_NEVER};
    if (verdict == HTTP_BUSY || verdict == HTTP_LIMITED) return (struct dsdn_rpc_meaning){DSDN_DA_UNAVAILABLE, DSDN_RETRY_BACKOFF};
    if (http->end != DSDN_HTTP_ANSWERED)
        return (struct dsdn_rpc_meaning){of_transfer(http->end), verdict == HTTP_BROKEN ? DSDN_RETRY_BACKOFF : DSDN_RETRY_ELSEWHERE};
    switch (http->status) {
    case 401: return (struct dsdn_rpc_meaning){DSDN_DA_UNAUTHORISED, DSDN_RETRY_TOKEN};
    case 403: return (struct dsdn_rpc_meaning){DSDN_DA_UNAUTHORISED, DSDN_RETRY_NEVER};
    default: break;
    }
    if (answer && answer->failed) return of_error(answer);
    if (!answer || http->status != 200)
        return (struct dsdn_rpc_meaning){DSDN_DA_MALFORMED, DSDN_RETRY_ELSEWHERE};
    return (struct dsdn_rpc_meaning){DSDN_DA_PRESENT, DSDN_RETRY_NEVER};
}
