#include "products/compute/service/hold.h"

#include <assert.h>

static struct service_synced at(enum synced_place place)
{
    return (struct service_synced){.place = place};
}

void hold_ask(struct hold *h, uint64_t now_ms)
{
    if (hold_is_waiting(h)) return;
    h->asked++;
    h->asked_ms = now_ms;
}

/* ---- the output ---- */

static bool names_other(struct service_synced synced, uint64_t journal)
{
    return synced.place == SYNCED_ON_STANDBY && synced.journal != journal;
}

static bool is_on_standby(const struct hold *h, const struct hold_facts *x)
{
    return h->copied >= h->asked && !names_other(x->published, h->copied_to) &&
           !names_other(x->spooled, h->copied_to);
}

static bool may_go_alone(const struct hold *h, const struct hold_facts *x)
{
    return h->is_alone ||
           (!x->has_peer && x->published.place != SYNCED_ON_STANDBY && x->spooled.place != SYNCED_ON_STANDBY);
}

/* Under constant load, a standby catches up only if output waits for it again. */
static bool awaits_return(struct hold *h, const struct hold_facts *x)
{
    if (!x->standby || !x->standby_is_level || x->standby_leaves || x->now_ms < h->retry_ms) return false;
    if (x->now_ms - h->asked_ms < x->patience_ms / HOLD_TRIAL_SHARE) return true;
    h->retry_ms = x->now_ms + HOLD_RETRY_MS;
    return false;
}

/* ---- the lease ---- */

static struct service_synced wanted(const struct hold *h, const struct hold_facts *x)
{
    const bool is_overdue = hold_is_waiting(h) && x->now_ms - h->asked_ms >= x->patience_ms;
    const bool is_gone = !x->has_peer || x->standby_leaves;
    const bool has_caught_up = x->standby && h->copied_to == x->standby && h->copied >= h->answered &&
                               !is_gone && !is_overdue && !x->peer_is_silent;
    const struct service_synced copied = {SYNCED_ON_STANDBY, x->standby};
    if (x->spooled.place == SYNCED_ON_HOLDER && !has_caught_up) return x->spooled;
    if (x->guest == HOLD_GUEST_BLIND) return at(SYNCED_UNKNOWN);
    if (x->spooled.place == SYNCED_ON_HOLDER) return copied;
    if (x->spooled.place == SYNCED_ON_STANDBY) {
        const bool is_other = x->standby && names_other(x->spooled, x->standby);
        const bool is_missed = is_overdue || (hold_is_waiting(h) && x->peer_is_silent);
        return is_gone || is_other || is_missed ? at(SYNCED_ON_HOLDER) : x->spooled;
    }
    if (h->asked && has_caught_up) return copied;
    if (h->asked && (is_gone || is_overdue || x->peer_is_silent)) return at(SYNCED_ON_HOLDER);
    return x->guest == HOLD_GUEST_GATED && !h->asked ? at(SYNCED_NOTHING) : x->spooled;
}

struct hold_decision hold_step(struct hold *h, const struct hold_facts *x)
{
    const bool is_settled = service_synced_same(x->published, x->spooled);
    struct hold_decision d = {.synced = x->spooled};
    h->is_alone = is_settled && x->spooled.place == SYNCED_ON_HOLDER && (h->is_alone || x->current);
    if (hold_is_waiting(h)) {
        d.passes = x->on_trial || is_on_standby(h, x) || (may_go_alone(h, x) && !awaits_return(h, x));
        d.wants_copy = !d.passes && x->standby;
    }
    if (d.passes) h->answered = h->asked;
    if (is_settled) d.synced = wanted(h, x);
    assert(d.synced.place != SYNCED_ON_STANDBY || x->spooled.place == SYNCED_ON_STANDBY ||
           h->copied >= h->answered);
    return d;
}

/* ---- other changes of the lease ---- */

/* A standby drops its patches when the lease is released, which the owner does for a restore. */
bool hold_is_outdated(struct service_synced synced, bool released, uint64_t journal)
{
    return synced.place == SYNCED_ON_HOLDER || names_other(synced, journal) ||
           (synced.place == SYNCED_ON_STANDBY && released);
}

static bool has_synced(struct service_synced synced)
{
    return synced.place != SYNCED_UNKNOWN && synced.place != SYNCED_NOTHING;
}

struct service_synced hold_after_claim(struct service_synced synced)
{
    return has_synced(synced) ? at(SYNCED_ON_HOLDER) : synced;
}

/* What the standby has is in the holder's journal too, which is saved before any release. */
struct service_synced hold_after_release(struct service_synced synced, bool is_saved)
{
    return !has_synced(synced) || (synced.place == SYNCED_ON_HOLDER && !is_saved) ? synced
                                                                                  : at(SYNCED_IN_BUCKET);
}
