/* terms.c: applies the `max_cost` and the `tier` of an intent to a service.
 *
 * The ceiling is divided once, by a deployment, into the version's `max_price` and `save_limit`.  The log
 * enforces those, and all later commands keep to them. */
#include "products/compute/client/deploy/service/owned.h"

#include "client/money/rent.h"
#include "roles/amount.h"
#include "roles/duties/tier.h"
#include "products/storage/files/outlook.h"

#include <sys/param.h>

enum {
    MONTH_S = 30 * 86400,
    SAVE_LIMITS = 2, /* the nodes can draw one, and cause as much rent */
};

int owned_fit_max_cost(struct owned *s, uint64_t price, struct dsdn_error *error)
{
    const struct dsdn *a = s->client;
    struct service_version *v = &s->version;
    const struct dsdn_rent_view view = client_rent_view(a, a->key.public_key);
    const uint64_t most = s->deployment.max_cost, nodes = intent_compile(s->deployment.intent).nodes,
                   files = dsdn_rent_forecast(&view, s->file_bytes * s->deployment.spec.copies, MONTH_S),
                   slots = nodes * owned_renewal_limit(price), wanted = owned_wanted_limit(s, true),
                   least = v->save_limit ? wanted : MIN(wanted, owned_least_limit(s)),
                   saves = dsdn_capped_mul(least, SAVE_LIMITS),
                   needed = dsdn_capped_add(dsdn_capped_add(files, slots), saves);
    if (needed > most)
        return dsdn_fail(
            error, DSDN_E_INCOMPLETE,
            "%s needs a `max_cost` of %s tokens: %s for nodes, %s for saves and the rent of /data, and "
            "%s for the rent of its code; nothing was paid",
            s->name, OWNED_TOKENS(needed), OWNED_TOKENS(slots), OWNED_TOKENS(saves), OWNED_TOKENS(files));

    /* Saves and higher prices share the rest, and each gets what the other does not want. */
    const uint64_t rise = nodes * owned_renewal_limit(owned_renewal_price(s, price)) - slots,
                   spare = most - needed, for_saves = spare - MIN(rise, spare / 2);
    v->save_limit = MIN(wanted, least + for_saves / SAVE_LIMITS);
    v->max_price = MIN(owned_renewal_price(s, price),
                       (most - files - SAVE_LIMITS * v->save_limit) / (nodes * owned_renewal_limit(1)));
    if (v->save_limit < wanted)
        agent_warn(
            a,
            TR(a,
               "warning: `max_cost` leaves %s tokens in 30 days for saves, and constant changes need %s; when they run low, /data is saved less often"),
            OWNED_TOKENS(v->save_limit), OWNED_TOKENS(wanted));
    return DSDN_OK;
}

int owned_check_tier(const struct owned *s, struct dsdn_error *error)
{
    const struct deployment *d = &s->deployment;
    const struct tier_terms *terms = &tier_terms[d->tier];
    int rc = d->tier ? tier_check_network(owned_state(s), d->tier, MAX(d->spec.copies, tier_copies(d->tier)),
                                          error)
                     : DSDN_OK;
    if (rc || !d->tier) return rc;
    if (terms->rpo_ms && 1000 * s->version.save_s > terms->rpo_ms / 2)
        return dsdn_fail(error, DSDN_E_USAGE, "`tier: %s` allows `save_seconds` of at most %u", terms->name,
                         (unsigned)(terms->rpo_ms / 2000));
    return DSDN_OK;
}

void owned_tell_one_disk(const struct owned *s)
{
    if (s->deployment.service.place_cnt != 1) return;
    agent_info(
        s->client,
        TR(s->client,
           "%s has no standby, so only one disk has its newest writes until the next save, every %llu seconds"),
        s->name, (unsigned long long)s->version.save_s);
}
