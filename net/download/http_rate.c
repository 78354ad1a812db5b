#include "net/download/http_rate.h"

enum {
    /* The rate is back at the limit after this long and this many requests; after twice as much it is 1.7
       times the limit. */
    CLIMB_MS = 5000,
    CLIMB_REQUESTS = 32,
    /* What was served says little if few requests were made, so up to this rate a refusal at most halves it.
     */
    RATE_MODEST = 32,
    RATE_MIN = 1,
    RECENT_MS = 120000, /* covers a limit per minute */
    CREDIT_MS = 100     /* a caller that comes late may catch up by this much */
};

static double least(double a, double b)
{
    return a < b ? a : b;
}

/* Requests a second. */
static double current(const struct dsdn_rate *r, uint64_t now_ms)
{
    double x = least((double)(now_ms - r->open_ms) / CLIMB_MS, (double)r->served / CLIMB_REQUESTS);
    return r->limit * (0.9 + 0.1 * x * x * x);
}

uint64_t dsdn_rate_take(struct dsdn_rate *r, uint64_t now_ms)
{
    double now = (double)now_ms;
    if (!r->recent_ms) r->recent_ms = now_ms;
    if (!r->round) return 0;
    if (now < r->next_ms) return (uint64_t)(r->next_ms - now) + 1;
    if (r->next_ms < now - CREDIT_MS) r->next_ms = now - CREDIT_MS;
    r->next_ms += 1000 / current(r, now_ms);
    return 0;
}

void dsdn_rate_served(struct dsdn_rate *r, uint64_t now_ms)
{
    if (now_ms > r->recent_ms + RECENT_MS) {
        r->recent /= 2;
        r->recent_ms += (now_ms - r->recent_ms) / 2;
    }
    r->served++;
    r->recent++;
    r->strikes = 0;
}

void dsdn_rate_refused(struct dsdn_rate *r, uint64_t round, uint64_t now_ms, uint64_t pause_ms)
{
    if (round != r->round) return;
    double half = (r->round ? least(current(r, now_ms), RATE_MODEST) : RATE_MODEST) / 2;
    double seen = 1000 * (double)r->recent / (double)(now_ms + pause_ms + 1 - r->recent_ms);
    /* A node that serves nothing is down; that says nothing about its limit. */
    if (r->served || !r->round) r->limit = seen > half ? seen : half;
    if (r->limit < RATE_MIN) r->limit = RATE_MIN;
    r->strikes += !r->served;
    r->round++;
    r->open_ms = r->recent_ms = now_ms + pause_ms;
    r->next_ms = (double)r->open_ms;
    r->served = r->recent = 0;
}
