#include "net/download/http_policy.h"

enum {
    /* A cluster is four BUSY in a row, or more than one in five requests for a while. */
    BUSY_STRAIN = 4,
    STRAIN_MAX = 3 * BUSY_STRAIN,
    CLEAN_RUN = 24, /* fewer than http_rate.c sends before it is back at the limit */
    TRIALS_MAX = 4, /* enough to come down to two requests a second */
    RETRIAL_MS = 300000,
    /* Codes of JSON-RPC errors: the range for servers' own errors, and a limit as EIP-1474 has it. */
    RPC_SERVER_FIRST = -32099,
    RPC_SERVER_LAST = -32000,
    RPC_INTERNAL = -32603,
    RPC_LIMIT = -32005,
};

/* ---- verdicts ---- */

static bool is_busy_status(int64_t status)
{
    return status == 408 || status / 100 == 5;
}

enum http_verdict http_judge(const struct dsdn_http_answer *answer)
{
    const bool busy = is_busy_status(answer->status);
    if (answer->status == 429 || (answer->retry_after_s && (busy || answer->status == 403)))
        return HTTP_LIMITED;
    if (busy) return HTTP_BUSY;
    switch (answer->end) {
    case DSDN_HTTP_DROPPED: return answer->status ? HTTP_BROKEN : HTTP_BUSY;
    case DSDN_HTTP_RESOLVE:
    case DSDN_HTTP_CONNECT:
    case DSDN_HTTP_TIMEOUT:
    case DSDN_HTTP_BAD_PACKING: return HTTP_BROKEN;
    default: return HTTP_FINAL;
    }
}

enum http_verdict http_judge_rpc_error(const struct dsdn_http_answer *answer, int64_t code,
                                       const char *message)
{
    const enum http_verdict verdict = http_judge(answer);
    if (code == RPC_LIMIT || code == 429 || answer->retry_after_s || strcasestr(message, "rate limit") ||
        strcasestr(message, "too many requests"))
        return HTTP_LIMITED;
    const bool busy =
        (code >= RPC_SERVER_FIRST && code <= RPC_SERVER_LAST) || code == RPC_INTERNAL || is_busy_status(code);
    return busy && answer->status == 200 ? HTTP_BUSY : verdict;
}

enum http_verdict http_judge_unreadable(const struct dsdn_http_answer *answer)
{
    char text[1024] = "";
    if (answer->status != 200 || !answer->body.len || answer->body.len >= sizeof text)
        return http_judge(answer);
    memcpy(text, answer->body.bytes, answer->body.len);
    return http_judge_rpc_error(answer, strstr(text, "-32005") ? RPC_LIMIT : 0, text);
}

bool http_is_badly_packed(const struct dsdn_http_answer *answer)
{
    const struct dsdn_view body = answer->body;
    if (answer->status != 200 || http_judge_unreadable(answer) == HTTP_LIMITED) return false;
    if (body.len && body.bytes[0] == '<') return false;
    for (size_t i = 0; i < body.len && i < 16; i++)
        if (body.bytes[i] < '\t' || body.bytes[i] > '~') return true;
    return answer->packed;
}

uint64_t http_pause_ms(const struct dsdn_http_answer *answer, uint64_t otherwise_ms)
{
    const uint64_t asked_ms = UINT64_C(1000) * answer->retry_after_s;
    if (!asked_ms) return otherwise_ms;
    return asked_ms < HTTP_PAUSE_MAX_MS ? asked_ms : HTTP_PAUSE_MAX_MS;
}

/* ---- one server ---- */

enum dsdn_http_coding http_policy_coding(const struct http_policy *policy)
{
    if (policy->mislabels) return DSDN_HTTP_AS_SENT;
    return policy->packs_badly ? DSDN_HTTP_PLAIN : DSDN_HTTP_PACKED;
}

static void note_served(struct http_policy *p, uint64_t now_ms)
{
    dsdn_rate_served(&p->rate, now_ms);
    if (p->strain) p->strain--;
    if (++p->clean == CLEAN_RUN) p->trials = 0;
}

static void note_busy(struct http_policy *p, struct http_attempt attempt, uint64_t now_ms)
{
    p->clean = 0;
    /* A limit lets some requests through.  While none passes, each request's own pauses are enough. */
    if (attempt.round != p->rate.round || !p->rate.served || now_ms < p->trial_ms) return;
    p->strain += BUSY_STRAIN;
    if (p->strain <= STRAIN_MAX) return;
    p->strain = 0;
    if (++p->trials <= TRIALS_MAX) {
        dsdn_rate_refused(&p->rate, attempt.round, now_ms, attempt.pause_ms);
        return;
    }
    p->rate = (struct dsdn_rate){0};
    p->trials = 0;
    p->trial_ms = now_ms + RETRIAL_MS;
}

void http_policy_note(struct http_policy *policy, struct http_attempt attempt, uint64_t now_ms)
{
    if (attempt.answer->end == DSDN_HTTP_BAD_PACKING) {
        policy->packs_badly = true;
        policy->mislabels = attempt.answer->coding == DSDN_HTTP_PLAIN;
    }
    if (attempt.verdict == HTTP_LIMITED)
        dsdn_rate_refused(&policy->rate, attempt.round, now_ms,
                          http_pause_ms(attempt.answer, attempt.pause_ms));
    else if (attempt.verdict == HTTP_BUSY)
        note_busy(policy, attempt, now_ms);
    else if (attempt.answer->status)
        note_served(policy, now_ms);
}
