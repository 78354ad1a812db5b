#include "products/compute/service/failover.h"

#include <assert.h>
#include <sys/param.h>

static bool within(const struct failover_facts *x, uint64_t then_ms, uint64_t span_ms)
{
    return then_ms && x->now_ms - then_ms < span_ms;
}

static bool lasted(const struct failover_facts *x, uint64_t since_ms, uint64_t span_ms)
{
    return since_ms && x->now_ms - since_ms >= span_ms;
}

static void track(uint64_t *since_ms, bool holds, uint64_t now_ms)
{
    if (!holds || !*since_ms) *since_ms = holds ? now_ms : 0;
}

static uint64_t notice_ms(const struct failover_facts *x)
{
    return failover_notice_ms(x->timeout_ms);
}

static bool has_log(const struct failover *f, const struct failover_facts *x)
{
    return within(x, f->current_ms, FAILOVER_STALE_MS);
}

static bool peer_answers(const struct failover_facts *x)
{
    return within(x, x->peer_ms, notice_ms(x));
}

static bool peer_works(const struct failover_facts *x)
{
    return peer_answers(x) && x->peer.role >= SERVICE_CLAIMING && x->peer.role != SERVICE_CUT_OFF;
}

static bool is_vacant(const struct failover_facts *x)
{
    return x->holder == FAILOVER_NOBODY || x->released;
}

/* A process that was frozen still has its old view of the log, and has not been probing. */
static void observe_log(struct failover *f, const struct failover_facts *x)
{
    bool thawed = f->stepped_ms && !within(x, f->stepped_ms, FAILOVER_STALE_MS);
    if (thawed || !f->awake_ms) f->awake_ms = x->now_ms;
    f->stepped_ms = x->now_ms;
    bool recovering =
        f->current_ms && f->current_ms < f->awake_ms && within(x, f->awake_ms, FAILOVER_STALE_MS);
    if (x->current && !recovering) {
        f->current_ms = x->now_ms;
        f->read_ms = x->read_ms ? x->read_ms : x->now_ms;
    }
}

static void observe(struct failover *f, const struct failover_facts *x)
{
    observe_log(f, x);
    if (x->version != f->version || !f->written_ms) {
        f->answered |= f->asked_ms != 0;
        f->asked_ms = 0;
        f->written_ms = x->now_ms;
    }
    if (peer_works(x) || x->term != f->term) f->answered = false;
    if (peer_works(x) && x->peer_ms > f->silent_ms) f->silent_ms = x->peer_ms;
    if (!has_log(f, x) || x->term != f->term || !f->silent_ms) f->silent_ms = x->now_ms;
    if (x->term != f->term) f->forced_ms = 0;
    track(&f->forced_ms, x->forced, x->now_ms);
    track(&f->forgot_ms, x->forgot && has_log(f, x), x->now_ms);
    f->term = x->term;
    f->version = x->version;
    track(&f->asked_ms, x->asked && has_log(f, x), x->now_ms);
    track(&f->vacant_ms, is_vacant(x) && x->listed && x->prepared && has_log(f, x), x->now_ms);
    track(&f->broken_ms, x->broken, x->now_ms);
    if (lasted(x, f->broken_ms, x->timeout_ms)) f->faulty_until_ms = x->now_ms + FAILOVER_FAULTY_MS;
    if (x->listening) f->faulty_until_ms = 0;
}

/* ---- the holder ---- */

/* In an outage of the log, the standby's word that it has not taken over is enough.  A node that has just
 * started and not read the lease yet may well have. */
static uint64_t sure_until_ms(const struct failover *f, const struct failover_facts *x)
{
    bool heard = within(x, x->peer_ms, x->timeout_ms);
    if (heard && x->peer.term > x->term && service_is_active(x->peer.role)) return 0;
    if (!x->has_peer) return x->now_ms + FAILOVER_STALE_MS;
    bool promises = x->peer.role < SERVICE_CLAIMING && x->peer.term && x->peer.term <= x->term;
    uint64_t since_ms = MAX(f->read_ms, promises ? x->peer_ms : 0);
    return since_ms ? since_ms + FAILOVER_STALE_MS : 0;
}

/* After a forced claim.  Nothing has been written in this term, so the last holder can still go on without a
 * loss. */
static enum failover_action fence(const struct failover *f, const struct failover_facts *x)
{
    bool has_yielded = x->peer_was_holder && peer_answers(x) && x->peer.term == x->term &&
                       x->peer.role < SERVICE_CLAIMING;
    bool may_resume = has_yielded && x->peer_has_disk && !x->peer.faulty && x->peer.role != SERVICE_ENDED;
    if (x->releasing || (may_resume && x->peer.role == SERVICE_STANDBY && has_log(f, x)))
        return FAILOVER_RETURN;
    return (has_yielded && !may_resume) || lasted(x, f->forced_ms, FAILOVER_FENCE_MS) ? FAILOVER_RUN
                                                                                      : FAILOVER_FENCE;
}

/* The standby has newer data than the bucket.  It takes over from a holder that does nothing. */
static bool defers_to_standby(const struct failover *f, const struct failover_facts *x)
{
    return x->forgot && x->has_peer && !lasted(x, f->forgot_ms, FAILOVER_FORGOT_TIMEOUTS * x->timeout_ms);
}

static enum failover_action holder_action(const struct failover *f, const struct failover_facts *x,
                                          bool has_standby)
{
    bool can_hand_over = has_standby && has_log(f, x);
    enum failover_action fenced = x->forced && !x->forgot ? fence(f, x) : FAILOVER_RUN;
    if (fenced != FAILOVER_RUN) return fenced;
    if (defers_to_standby(f, x)) return FAILOVER_WAIT;
    if (x->releasing || !x->paid) return FAILOVER_RELEASE;
    if (!x->listed && (!x->has_peer || can_hand_over || x->paused)) return FAILOVER_RELEASE;
    if (x->paused) return can_hand_over ? FAILOVER_RELEASE : FAILOVER_PAUSE;
    if (lasted(x, f->broken_ms, x->timeout_ms) && can_hand_over && !x->peer.faulty && !x->is_sole) return FAILOVER_RELEASE;
    return FAILOVER_RUN;
}

static enum service_role holder_role(const struct failover *f, const struct failover_facts *x,
                                     enum failover_action action)
{
    if (action < FAILOVER_RUN) return action == FAILOVER_WAIT ? SERVICE_PREPARING : SERVICE_CLAIMING;
    if (x->now_ms >= sure_until_ms(f, x)) return SERVICE_CUT_OFF;
    if (action != FAILOVER_RUN) return SERVICE_LEAVING;
    return x->listening ? SERVICE_SERVING : SERVICE_STARTING;
}

/* ---- the standby ---- */

static bool is_next(const struct failover *f, const struct failover_facts *x)
{
    if (!x->has_peer || x->holder == FAILOVER_PEER || (x->holder == FAILOVER_NOBODY && x->first)) return true;
    return lasted(x, f->vacant_ms, peer_works(x) ? x->timeout_ms : notice_ms(x));
}

/* The holder has written that it cannot reach us, so its silence proves nothing. */
static enum failover_action question_holder(const struct failover *f, const struct failover_facts *x)
{
    uint64_t pause_ms = f->answered ? FAILOVER_ASK_TIMEOUTS * x->timeout_ms : notice_ms(x);
    if (x->asked)
        return lasted(x, f->asked_ms, x->timeout_ms) && lasted(x, f->silent_ms, x->timeout_ms)
                   ? FAILOVER_CLAIM
                   : FAILOVER_WAIT;
    return !x->asking && lasted(x, f->silent_ms, notice_ms(x)) && lasted(x, f->written_ms, pause_ms)
               ? FAILOVER_ASK
               : FAILOVER_WAIT;
}

static enum failover_action standby_action(const struct failover *f, const struct failover_facts *x)
{
    bool willing = x->listed && x->paid && !x->paused;
    if (x->rolled_back) return FAILOVER_WAIT;
    /* A claim that waits out an outage would depose a node that has been serving all along. */
    if (x->claiming)
        return !willing || (!is_vacant(x) && (peer_works(x) || !has_log(f, x))) ? FAILOVER_WITHDRAW
                                                                                : FAILOVER_WAIT;
    if (!willing || !x->prepared || !x->current || !has_log(f, x)) return FAILOVER_WAIT;
    if (is_vacant(x)) return is_next(f, x) ? FAILOVER_CLAIM : FAILOVER_WAIT;
    if (x->alone) return question_holder(f, x);
    return lasted(x, f->silent_ms, x->timeout_ms) ? FAILOVER_CLAIM : FAILOVER_WAIT;
}

static enum service_role standby_role(const struct failover *f, const struct failover_facts *x,
                                      enum failover_action action)
{
    if (x->claiming || action == FAILOVER_CLAIM) return SERVICE_CLAIMING;
    if (!x->listed || !x->paid) return SERVICE_ENDED;
    return x->prepared && !x->paused && has_log(f, x) ? SERVICE_STANDBY : SERVICE_PREPARING;
}

struct failover_decision failover_step(struct failover *f, const struct failover_facts *x)
{
    observe(f, x);
    bool holds = x->holder == FAILOVER_SELF && !x->released;
    bool has_probed = lasted(x, f->awake_ms, notice_ms(x)) && !within(x, x->described_ms, notice_ms(x));
    struct failover_decision d = {.alone = x->has_peer && !peer_answers(x) && (has_probed || x->alone),
                                  .faulty = x->now_ms < f->faulty_until_ms,
                                  .has_standby =
                                      x->has_peer && peer_answers(x) && x->peer.role == SERVICE_STANDBY};
    d.action = holds ? holder_action(f, x, d.has_standby) : standby_action(f, x);
    const bool is_barred = x->outdated && (d.action == FAILOVER_CLAIM || d.action >= FAILOVER_RUN);
    d.awaits_owner = is_barred && x->listed && x->paid;
    if (is_barred) d.action = FAILOVER_WAIT;
    const bool has_left = is_barred && !d.awaits_owner;
    d.role = holds && !has_left ? holder_role(f, x, d.action) : standby_role(f, x, d.action);
    d.sure_until_ms = d.action >= FAILOVER_RUN ? sure_until_ms(f, x) : 0;
    assert(d.role != SERVICE_SERVING || (holds && x->now_ms < d.sure_until_ms));
    return d;
}
