/* intake_peers.c: transactions from the other members of a committee, and from the peer network. */
#include "adapters/p2p/routing.h"
#include "products/network/coordinator/committee_private.h"

#include <stdio.h>

bool intake_member(struct coordinator *c, struct dsdn_view bundles, struct dsdn_buffer *deferred)
{
    enum dsdn_pool_answer answer = DSDN_POOL_ACCEPTED;
    size_t used = 1;
    uint8_t id[32];
    if (!c->seq.host.has_state) return false;
    /* An honest member sends no more at once, and nothing that is forged. */
    for (size_t at = 0;
         at < bundles.len && at < FORWARD_MESSAGE_BYTES && used && answer != DSDN_POOL_BAD_SIGNATURE;
         at += used) {
        struct dsdn_error why = DSDN_ERROR_INIT;
        used = intake_len_if_listed(deferred, bundles.bytes + at, bundles.len - at);
        if (used) continue;
        answer = intake_offer(&c->seq, bundles.bytes + at, bundles.len - at, &used, id, &why);
        if (forward_defers(answer) &&
            dsdn_buffer_add(deferred, bundles.bytes + at + DSDN_BUNDLE_AT_AUTHOR, 32, NULL))
            return false;
    }
    return !dsdn_pool_sync(c->seq.pool, NULL);
}

/* ---- peers ---- */

/* Without a key it sends no beacons, and relays transactions like any other peer. */
static const struct dsdn_sign_key *key_for_peers(void *self)
{
    const struct coordinator *c = self;
    if (!c->seq.host.has_state || !serve_takes_bundles(&c->seq) ||
        committee_is_cut_off(coordinator_members(c)))
        return NULL;
    const struct dsdn_sign_key *key = coordinator_own_key(c);
    return beacons_is_coordinator(c->seq.host.p2p->beacons, key->public_key) ? key : NULL;
}

static void offer_from_peer(void *self, struct dsdn_view bundle, struct pool_answer *out)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    uint8_t id[32];
    size_t used;
    enum dsdn_pool_answer answer = intake_offer_and_share(self, bundle.bytes, bundle.len, &used, id, &why);
    out->code = (uint8_t)answer;
    /* A disk error names local paths. */
    (void)snprintf(out->text, sizeof out->text, "%.255s",
                   answer == DSDN_POOL_UNAVAILABLE ? dsdn_pool_answer_text(answer) : why.message);
}

static bool sync_for_peers(void *self)
{
    return !dsdn_pool_sync(((struct coordinator *)self)->seq.pool, NULL);
}

void intake_from_peers(struct coordinator *c, bool on)
{
    const struct routing_pool pool = {key_for_peers, offer_from_peer, sync_for_peers, c};
    if (c->seq.host.p2p && c->seq.host.p2p->routing)
        routing_set_pool(c->seq.host.p2p->routing, on ? &pool : NULL);
}
