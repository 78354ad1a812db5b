/* anonymous.c: bounds the memory and the traffic that requests without a signature cost the owner.
 * Their connections stay expendable, so they cannot keep signed requests out. */
#include "products/storage/s3/call.h"

#include "net/clock.h"
#include "net/link/ip.h"

#include <sodium.h>

enum {
    LIMIT_PERIOD_MS = 86400000,
    REQUEST_BYTES = 16 << 10, /* what each answer counts besides its body, for the index */
    FETCHED_AHEAD = 4 << 20,  /* of a download that is abandoned */
};

int call_admit_anonymous(struct call *c)
{
    struct anonymous_load *load = &c->api->anonymous;
    struct ip_port from = {0};
    uint8_t hash[crypto_shorthash_BYTES];
    if (!c->task.tasks->options.public_bytes || !c->request->bucket) return call_refuse(c, S3_ACCESS_DENIED);
    dsdn_request_address(c->task.request, from.ip);
    uint64_t host = ip_host(&from);
    crypto_shorthash(hash, (const uint8_t *)&host, sizeof host, c->task.tasks->hash_key);
    uint8_t *share = &load->by_host[dsdn_load64(hash) % ANONYMOUS_HOSTS];
    if (load->active == ANONYMOUS_MAX || *share == ANONYMOUS_SHARE)
        return CALL_REFUSE(c, S3_SLOW_DOWN,
                           "%d requests without a signature may be in progress, and %d from one address.",
                           ANONYMOUS_MAX, ANONYMOUS_SHARE);
    load->active++;
    ++*share;
    c->permission.host_share = share;
    return DSDN_OK;
}

int call_charge_anonymous(struct call *c, uint64_t bytes)
{
    static const char used_up[] =
        "Requests without a signature have used up the day's traffic (dsdn-s3 --public-limit).";
    const struct s3_api_options *o = &c->task.tasks->options;
    struct anonymous_load *load = &c->api->anonymous;
    if (!c->caller.anonymous || c->permission.charged) return DSDN_OK;
    uint64_t now = clock_ticks();
    if (!load->bytes || now - load->day_began_ms >= LIMIT_PERIOD_MS) {
        load->day_began_ms = now;
        load->bytes = 0;
    }
    if (load->bytes >= o->public_bytes) {
        if (o->failed) o->failed(o->self, c->task.name, used_up);
        return CALL_REFUSE(c, S3_SLOW_DOWN, "%s", used_up);
    }
    load->bytes += bytes ? bytes : REQUEST_BYTES;
    c->permission.charged = bytes;
    c->permission.charged_day_ms = load->day_began_ms;
    return DSDN_OK;
}

void call_release_anonymous(struct call *c)
{
    struct anonymous_load *load = &c->api->anonymous;
    if (!c->permission.host_share) return;
    load->active--;
    --*c->permission.host_share;
    if (c->permission.charged && c->permission.charged_day_ms == load->day_began_ms &&
        c->task.unread > FETCHED_AHEAD)
        load->bytes -= c->task.unread - FETCHED_AHEAD;
}
