/* service_role.c: gathers the facts for products/compute/service/failover.h, and carries out its decisions. */
#include "products/compute/node/service_instance.h"

#include "adapters/p2p/beacons.h"
#include "roles/amount.h"
#include "services/host/p2p/p2p.h"
#include "products/compute/node/service_changes.h"

#include <inttypes.h>
#include <sys/param.h>

enum {
    WRITE_RETRY_MS = 1000,
    PROBE_MS = 1000, /* after its last answer, by which a node would have answered again */
    /* How long a service without a place tries to save, and keeps its spool in case of a rollback. */
    LINGER_MS = 3 * 3600000,
};

static bool is_ours(const struct hosted *h, const struct service_lease *lease)
{
    return lease->term && dsdn_equal32(lease->holder, h->node->key.public_key);
}

/* ---- the age of the lease ----
 *
 * A node that is cut off stays in the phase HOST_LIVE for up to a minute, which is longer than a takeover takes.
 * So the lease is only as new as the last sign from whatever supplies the log. */

/* A DA node is polled.  Peers may be cut off together with this node, so only a new block counts. */
static uint64_t primary_sign_ms(struct hosted_space *d, const struct follower *f)
{
    const bool is_polled = f->options.url != NULL;
    if (!is_polled && !dsdn_da_head(f->da).time_ms) return 0; /* that head is only a peer's claim */
    const uint64_t count = is_polled ? dsdn_da_health(f->da).responses : dsdn_da_head(f->da).height;
    if (count == d->primary_count || follower_behind(f)) return 0;
    d->primary_count = count;
    return is_polled ? clock_ticks() : f->router.primary.head_ms;
}

/* The members of fallback layers are polled.  Where peers pass their batches on, the sequencer's beacon counts. */
static uint64_t fallback_sign_ms(struct hosted_space *d, const struct follower *f)
{
    struct beacon_status beacon = {.coordinator_age_ms = BEACON_NEVER};
    const uint64_t before = d->fallback_count;
    d->fallback_count = 0;
    for (enum dsdn_da_kind kind = DSDN_DA_QUORUM; kind < DSDN_DA_KIND_CNT; kind++)
        if (f->router.layers[kind]) d->fallback_count += dsdn_da_health(f->router.layers[kind]).responses;
    if (!follower_away(f) || !fallback_current(&f->fallback)) return 0;
    if (d->fallback_count != before) return clock_ticks();
    if (f->fallback.peers_current && f->options.p2p && f->options.p2p->beacons)
        beacons_status(f->options.p2p->beacons, &beacon);
    return dsdn_capped_sub(clock_ticks(), beacon.coordinator_age_ms);
}

static uint64_t log_read_ms(struct hosted *h)
{
    const struct follower *f = &h->node->host.follower;
    if (!f->da) return 0;
    const uint64_t primary_ms = primary_sign_ms(&h->data, f), fallback_ms = fallback_sign_ms(&h->data, f);
    h->data.sign_ms = MAX(h->data.sign_ms, MAX(primary_ms, fallback_ms));
    return MAX(1, h->data.sign_ms);
}

/* ---- the other facts ---- */

/* The writes of a deposed node hide the bucket from it, until the log has rejected them. */
static bool is_current(const struct hosted *h)
{
    const struct service_lease *published = &h->data.lease.published, *spooled = &h->data.lease.spooled;
    bool obscured =
        !service_lease_same(published, spooled) && spooled->term <= published->term && !is_ours(h, published);
    return h->node->host.phase == HOST_LIVE && !h->data.unread.code && !obscured;
}

static void gather_lease(const struct hosted *h, struct failover_facts *x)
{
    const struct service_lease *published = &h->data.lease.published, *spooled = &h->data.lease.spooled;
    bool pending = !service_lease_same(published, spooled);
    x->holder = !published->term ? FAILOVER_NOBODY : is_ours(h, published) ? FAILOVER_SELF : FAILOVER_PEER;
    x->released = published->released;
    x->alone = published->alone;
    x->term = published->term;
    x->version = published->version.origin + published->version.serial;
    x->asked = h->data.lease.asked;
    x->asking = h->data.lease.asking;
    x->claiming = pending && spooled->term > published->term;
    x->rolled_back = x->claiming && spooled->term <= h->held_term;
    x->releasing = pending && spooled->released;
    x->current = is_current(h);
    x->outdated = hosted_is_outdated(h) && !hosted_has_consent(h);
    x->is_sole = spooled->synced.place == SYNCED_ON_HOLDER && hosted_disk_is_ahead(h);
    if (x->holder != FAILOVER_SELF || published->released) return;
    x->forgot = published->has_journal && h->changes && !h->changes->has_claimed;
    x->forced = published->loss.term == published->term && (!h->changes || h->changes->ran_term != published->term);
    x->peer_was_holder = dsdn_equal32(h->peer.node, published->loss.node);
    x->peer_has_disk = h->peer.disk_term && h->peer.disk_term + 1 == published->term;
}

static struct failover_facts gather(struct hosted *h)
{
    const struct service_header *header = &h->newest->header;
    const struct service_place *place = service_place_of(header, h->node->key.public_key);
    struct failover_facts x = {.now_ms = clock_ticks(),
                               .timeout_ms = UINT64_C(1000) * h->next->body->probe_s,
                               .described_ms = h->described_ms,
                               .read_ms = log_read_ms(h),
                               .listed = place != NULL,
                               .first = place == header->places,
                               .has_peer = header->place_cnt > (place != NULL),
                               .paid = !h->unplaced.code || h->unplaced.code == DSDN_E_LOCKED,
                               .paused = h->node->host.loop.stopped || h->unplaced.code == DSDN_E_LOCKED,
                               .prepared = !hosted_target(h)->lacks.code && !hosted_is_rescuing(h),
                               .broken = h->broken.code != DSDN_OK,
                               .listening = instance_admits(h->instance),
                               .peer = h->peer.answer,
                               .peer_ms = h->peer.answered_ms};
    gather_lease(h, &x);
    return x;
}

/* ---- writes to the lease ---- */

/* A holder that could not reach this node may have served until now. */
static struct service_loss loss_of_claim(const struct hosted *h, const struct service_lease *lease)
{
    bool was_heard = h->peer.answered_ms && !lease->alone && dsdn_equal32(h->peer.node, lease->holder);
    uint64_t silent_ms = was_heard ? dsdn_capped_sub(clock_ticks(), h->peer.answered_ms + PROBE_MS) : 0;
    struct service_loss loss = {.term = lease->term + 1,
                                .from_ms = hosted_known_time(h),
                                .is_whole = lease->synced.place != SYNCED_UNKNOWN && !hosted_is_outdated(h)};
    loss.until_ms = MAX(loss.from_ms, clock_time() - silent_ms);
    memcpy(loss.node, lease->holder, 32);
    return loss;
}

static int claim(struct hosted *h, struct dsdn_error *error)
{
    struct service_lease_change change = hosted_lease_change(h);
    bool forced = change.lease.term && !change.lease.released;
    int rc = change.lease.term ? DSDN_OK : hosted_space_create(h, error);
    if (!rc) rc = hosted_note_claim(h, error);
    if (forced && !change.lease.loss.returned) change.lease.earlier = change.lease.loss;
    if (forced)
        change.lease.loss = loss_of_claim(h, &h->data.lease.spooled);
    else if (service_lease_returns(&change.lease))
        change.lease.loss.returned = hosted_disk_term(h) && hosted_disk_term(h) + 1 == change.lease.term;
    if (!change.lease.term) change.lease.synced.place = SYNCED_NOTHING;
    change.lease.synced = hold_after_claim(change.lease.synced);
    change.lease.term++;
    change.lease.released = false;
    memcpy(change.lease.holder, h->node->key.public_key, 32);
    if (!rc) rc = hosted_lease_write(h, &change, error);
    if (!rc && forced) hosted_log(h, DSDN_WARN, "the active node does not answer; taking over");
    return rc;
}

static int update(struct hosted *h, bool releases, struct dsdn_error *error)
{
    const struct service_lease_state *lease = &h->data.lease;
    struct service_lease_change change = hosted_lease_change(h);
    bool idle = service_lease_same(&lease->published, &lease->spooled);
    bool has_news = change.kept[SERVICE_KEPT_NEWEST].len || change.kept[SERVICE_KEPT_RUNNING].len ||
                    change.lease.failed != lease->spooled.failed ||
                    change.lease.loss.until_ms != lease->spooled.loss.until_ms;
    bool shows_life = idle && h->node->host.phase == HOST_LIVE &&
                      (lease->asked || change.lease.alone != lease->spooled.alone);
    if (lease->spooled.released || !(releases || has_news || shows_life)) return DSDN_OK;
    change.lease.released = releases;
    if (releases) change.lease.synced = hold_after_release(change.lease.synced, !hosted_disk_is_ahead(h));
    if (releases && !h->newest->header.place_cnt)
        change.lease.running = 0; /* a later deployment must not fall back to it */
    return hosted_lease_write(h, &change, error);
}

static int hand_back(struct hosted *h, struct dsdn_error *error)
{
    struct service_lease_change change = hosted_lease_change(h);
    if (change.lease.released) return DSDN_OK;
    change.lease.released = change.lease.loss.returned = true;
    int rc = hosted_lease_write(h, &change, error);
    if (!rc) hosted_log(h, DSDN_INFO, "the last active node is back with its /data; handing the service back");
    return rc;
}

static bool has_saved_all(const struct hosted *h)
{
    return !h->instance && !hosted_has_unsaved_changes(h) && (h->broken.code || !hosted_awaits_disk(h));
}

static int write_lease(struct hosted *h, struct dsdn_error *error)
{
    switch (h->decision.action) {
    case FAILOVER_ASK: return service_lease_ask(h->data.bucket, &h->data.lease.published, error);
    case FAILOVER_CLAIM: return claim(h, error);
    case FAILOVER_RETURN: return hand_back(h, error);
    case FAILOVER_FENCE:
    case FAILOVER_RUN: return update(h, false, error);
    case FAILOVER_RELEASE: return update(h, has_saved_all(h), error);
    case FAILOVER_PAUSE: return h->node->host.loop.stopped ? DSDN_OK : update(h, false, error);
    default: return DSDN_OK;
    }
}

/* ---- a step ---- */

static const char *reason_to_leave(const struct hosted *h)
{
    if (!h->newest->header.place_cnt) return "the owner has stopped the service";
    if (!h->newest->has_body) return "the owner has replaced this node";
    if (h->node->host.loop.stopped) return "the node is stopping";
    if (!service_place_of(&h->newest->header, h->node->key.public_key))
        return "the network has replaced this node";
    return h->unplaced.code ? h->unplaced.message : "the other node is to take over";
}

static void announce(struct hosted *h, enum service_role before)
{
    enum service_role role = h->decision.role;
    if (role == SERVICE_CUT_OFF)
        hosted_log(h, DSDN_WARN,
                   "not serving, because this node cannot confirm that it is still the active one");
    else if (role == SERVICE_LEAVING)
        hosted_log(h, DSDN_INFO, "saving /data and stopping: %s", reason_to_leave(h));
    else if (service_is_active(role) && (!service_is_active(before) || before == SERVICE_CUT_OFF))
        hosted_log(h, DSDN_INFO, "this node is active (term %" PRIu64 ")", h->data.lease.published.term);
    else if (role == SERVICE_STANDBY)
        hosted_log(h, DSDN_INFO, "this node is the standby");
    else if (role == SERVICE_ENDED)
        hosted_log(h, DSDN_INFO, "ended on this node: %s", reason_to_leave(h));
}

/* The guest stays while it may have the only good copy of /data: after a rollback, and if the bucket is being
 * created again. */
static void stand_by(struct hosted *h, const struct failover_facts *x)
{
    bool withdraws = h->decision.action == FAILOVER_WITHDRAW;
    h->broken.code = h->unsaved.code = DSDN_OK;
    h->checked_ms = 0;
    if (h->instance && (withdraws || (x->holder != FAILOVER_NOBODY && !x->claiming))) {
        hosted_log(h, DSDN_WARN, "the other node has taken over, without the last changes to /data");
        instance_end(h);
    }
    if (withdraws) hosted_space_discard(h);
}

static void act(struct hosted *h, const struct failover_facts *x)
{
    struct hosted_space *d = &h->data;
    struct dsdn_error error;
    if (hosted_holds(h)) h->held_term = x->term;
    /* Without that record, a restart could hand back a term in which visitors have written. */
    if (hosted_holds(h) && !h->instance && (!h->changes || hosted_note_run(h, &error))) {
        h->broken = h->changes ? error : d->unread;
        if (h->decision.action == FAILOVER_RUN) return;
    }
    if (h->instance && (!hosted_holds(h) || h->decision.role == SERVICE_CUT_OFF))
        instance_isolate(h->instance, "this node is no longer active");
    if (h->decision.action != FAILOVER_RUN) hosted_rehearsal_end(h);
    if (h->decision.action == FAILOVER_RUN)
        hosted_run(h);
    else if (hosted_holds(h))
        hosted_wind_down(h);
    else
        stand_by(h, x);
    if (d->unread.code || x->now_ms < d->retry_ms) return;
    d->unwritten.code = write_lease(h, &d->unwritten);
    if (d->unwritten.code) d->retry_ms = x->now_ms + WRITE_RETRY_MS;
}

void hosted_rest(struct hosted *h)
{
    instance_end(h);
    hosted_peer_close(h);
    hosted_space_close(h);
    hosted_changes_close(h);
    version_unload(h->next);
    version_unload(h->good);
    h->decision = (struct failover_decision){.role = SERVICE_ENDED};
    h->failover = (struct failover){.term = 0};
    h->rests = true;
}

void hosted_step(struct hosted *h)
{
    const struct failover_decision before = h->decision;
    hosted_space_step(h);
    h->unplaced.code = hosting_check_slot(h->node->hosting, h->next->description, &h->unplaced);
    hosted_changes_follow(h, is_current(h));
    hosted_peer_step(h);
    const struct failover_facts facts = gather(h);
    h->decision = failover_step(&h->failover, &facts);
    if (h->decision.role != before.role) announce(h, before.role);
    if (h->decision.awaits_owner && !before.awaits_owner) hosted_tell_outdated(h);
    act(h, &facts);
    hosted_disk_step(h);
    hosted_changes_step(h);
    hosted_hold_step(h, facts.current);
    hosted_watch_saves(h);
    if (h->decision.role != SERVICE_ENDED || hosted_disk_term(h)) {
        hosted_fetch_versions(h);
    } else if (!h->instance) {
        version_unload(h->next);
        version_unload(h->good);
    }
    if (!h->placed_ms || (facts.paid && (facts.listed || h->decision.action == FAILOVER_RUN)))
        h->placed_ms = facts.now_ms;
    if (facts.now_ms - h->placed_ms < LINGER_MS) return;
    if (hosted_holds(h))
        hosted_log(h, DSDN_WARN, "giving up the last save; changes to /data that were not saved are lost");
    hosted_rest(h);
    hosted_disk_discard(h);
    hosted_space_discard(h);
    hosted_changes_discard(h);
}
