#include "products/network/coordinator/absence.h"

#include "adapters/fallback/layer.h"
#include "log/text/plural.h"
#include "products/network/coordinator/coordinator.h"

#include <stdio.h>

enum { PASSING_MS = 3000 /* a validator that is back sooner is not logged */ };

struct absence {
    uint32_t members, absent;
    const char *address, *why; /* of the first absent one */
    bool certifies;            /* some layer still has enough members */
};

static struct absence survey(const struct coordinator *c)
{
    struct absence found = {.members = 0};
    for (enum dsdn_da_kind kind = DSDN_DA_QUORUM; kind <= DSDN_DA_EMERGENCY; kind++) {
        const struct dsdn_da *layer = c->seq.host.follower.router.layers[kind];
        for (uint32_t i = 0; layer && i < layer_members(dsdn_fallback_members(layer)); i++) {
            const struct dsdn_certify_member *m = dsdn_fallback_member(layer, i);
            found.members++;
            if (!m->lost || found.absent++) continue;
            found.address = layer_member(dsdn_fallback_members(layer), i);
            found.why = m->trouble.message;
        }
        found.certifies |= layer && !dsdn_da_health(layer).cannot_post;
    }
    return found;
}

uint32_t absence_count(const struct coordinator *c)
{
    return survey(c).absent;
}

void absence_turn(struct coordinator *c)
{
    struct outage *o = &c->seq.outage;
    struct absence a = survey(c);
    char text[sizeof o->absence.message];
    if (!a.absent) {
        dsdn_trouble_off(c->seq.lines, &o->absence, "fallback");
        return;
    }
    snprintf(text, sizeof text, "no response from %u of %.40s (%.100s: %.120s); %s", a.absent, COUNTED(a.members, "validator", "validators"),
             a.address, a.why,
             a.certifies        ? "the others can still certify batches"
             : outage_routes(o) ? "too few are left to certify batches, so transactions wait"
                                : "too few are left to certify batches in an outage");
    o->absence.passing_ms = PASSING_MS;
    dsdn_trouble_on(c->seq.lines, &o->absence, "fallback", text, "start them, or correct their addresses; /status lists them under fallback.layers");
}
