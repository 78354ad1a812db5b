/* service_hold.c: gathers the facts for products/compute/service/hold.h, and carries out its decisions.
 *
 * The output itself waits in the guest, which asks on its GATE stream (products/compute/guest/streams.h). The
 * answer is a patch that was begun after the question, and that the standby has synced. */
#include "products/compute/node/service_changes.h"

#include "products/compute/node/service_instance.h"

enum {
    LEVEL_MS = CHAIN_TAKE_MS + 1000, /* for which a standby that had all patches counts as level */
    NOTICE_MS = 1000,                /* after which waiting output is worth a word */
    RETRY_MS = 1000,
    CONSENT_MS = 60000,
};

/* ---- the guest ---- */

static void on_gate(void *self, struct mux_stream *s)
{
    (void)s;
    hosting_wake(self);
}

static void tell_guest(struct instance *i, enum dsdn_guest_record type)
{
    record_stream_add(&i->gate, (uint8_t)type, NULL, 0);
    (void)record_stream_flush(&i->gate);
}

/* A disk may have syncs that its last guest had not confirmed.  The program now finds them, and may confirm
 * them without another. */
void instance_gate_open(struct instance *i)
{
    struct hosted *h = i->service;
    h->changes->holding = (struct holding){.consent = h->changes->holding.consent};
    i->gate.stream = mux_link_open(i->link, DSDN_GUEST_STREAM_GATE, NULL, 0);
    if (!i->gate.stream) return;
    mux_watch(i->gate.stream, on_gate, h->node);
    if (i->reused && h->data.lease.spooled.synced.place == SYNCED_ON_STANDBY)
        tell_guest(i, DSDN_GUEST_RECORD_RESUME);
}

static void read_gate(struct instance *i, struct hold *hold)
{
    struct service_record record;
    struct dsdn_error error;
    if (!i->gate.stream || !record_stream_flush(&i->gate)) return; /* so answers cannot pile up */
    const int rc = record_stream_peek(&i->gate, &record, &error);
    if (rc == DSDN_E_AGAIN) return;
    if (rc && i->guest == HOLD_GUEST_NONE && mux_code(i->gate.stream) == MUX_REFUSED)
        i->guest = HOLD_GUEST_BLIND;
    if (rc) return;
    i->guest = HOLD_GUEST_GATED;
    if (record.type == DSDN_GUEST_RECORD_WAITING) hold_ask(hold, clock_ticks());
    record_stream_skip(&i->gate);
    if (mux_peek(i->gate.stream, NULL) && !hold_is_waiting(hold)) hosting_wake(i->service->node);
}

bool hosted_is_holding(const struct hosted *h)
{
    const struct hold *hold = h->changes && h->instance ? &h->changes->holding.hold : NULL;
    return hold && hold_is_waiting(hold) && clock_ticks() - hold->asked_ms >= NOTICE_MS;
}

/* ---- patches ---- */

/* A standby that is slower than the patches would never have the newest one. */
void hosted_hold_taken(struct hosted *h, uint64_t state, uint64_t question)
{
    struct holding *g = &h->changes->holding;
    g->taken = question;
    if (g->sent.since_ms && g->sent.question == question && clock_ticks() - g->sent.since_ms < CHAIN_LAG_MS)
        return;
    g->sent = (struct sent_patch){state, question, clock_ticks()};
}

static void follow_standby(struct hosted_changes *c)
{
    const struct changes_sender *s = &c->sender;
    struct holding *g = &c->holding;
    bool has_it = s->state_cnt && s->states[s->state_cnt - 1] == chain_head(&c->journal.chain);
    for (size_t n = 0; n < s->state_cnt; n++) has_it |= s->states[n] == g->sent.state;
    if (!g->sent.since_ms || !has_it) return;
    g->hold.copied = g->sent.question;
    g->hold.copied_to = s->journal;
    g->sent.since_ms = 0;
}

/* ---- the lease ---- */

static struct hold_facts gather(const struct hosted *h, bool is_current)
{
    const struct changes_sender *s = &h->changes->sender;
    const struct service_header *header = &h->newest->header;
    const struct instance *i = h->instance;
    const uint64_t now_ms = clock_ticks();
    const bool has_peer = header->place_cnt > (service_place_of(header, h->node->key.public_key) != NULL);
    return (struct hold_facts){
        .now_ms = now_ms,
        .patience_ms = failover_notice_ms(UINT64_C(1000) * h->next->body->probe_s),
        .published = h->data.lease.published.synced,
        .spooled = h->data.lease.spooled.synced,
        .current = is_current,
        .guest = i ? i->guest : HOLD_GUEST_NONE,
        .on_trial = i && i->on_trial,
        .has_peer = has_peer,
        .peer_is_silent = h->decision.alone,
        .standby = s->answered_ms && now_ms - s->answered_ms < CHAIN_LAG_MS ? s->journal : 0,
        .standby_is_level = s->level_ms && now_ms - s->level_ms < LEVEL_MS,
        .standby_leaves = s->leaves || (s->journal && !service_place_of(header, s->node))};
}

/* A holder that is about to release the lease has no use for another commit, unless output waits for it. */
static void record(struct hosted *h, const struct hold_facts *x, struct service_synced synced)
{
    struct hosted_space *d = &h->data;
    struct service_lease_change change = hosted_lease_change(h);
    const bool is_needed = h->decision.action == FAILOVER_RUN || hosted_is_holding(h);
    if (!is_needed || change.lease.released || d->unread.code || x->now_ms < d->retry_ms) return;
    change.lease.synced = synced;
    if ((d->unwritten.code = hosted_lease_write(h, &change, &d->unwritten))) {
        d->retry_ms = x->now_ms + RETRY_MS;
        return;
    }
    d->lease.spooled.synced = synced; /* even if it could not be read back */
    hosting_wake(h->node);
    if (synced.place == SYNCED_ON_HOLDER && x->has_peer)
        hosted_log(
            h, x->standby_leaves ? DSDN_INFO : DSDN_WARN,
            "going on without the standby; until one has caught up, only this node has the newest writes");
    if (synced.place == SYNCED_ON_STANDBY)
        hosted_log(h, DSDN_INFO,
                   "the standby has caught up, and gets each synced write before it is confirmed");
}

void hosted_hold_step(struct hosted *h, bool is_current)
{
    struct instance *i = h->instance;
    if (!h->changes) return;
    struct holding *g = &h->changes->holding;
    if (!i) *g = (struct holding){.consent = g->consent};
    if (!hosted_holds(h)) return;
    if (i) read_gate(i, &g->hold);
    follow_standby(h->changes);
    const struct hold_facts facts = gather(h, is_current);
    const struct hold_decision d = hold_step(&g->hold, &facts);
    if (i && d.passes) tell_guest(i, i->on_trial ? DSDN_GUEST_RECORD_PASS : DSDN_GUEST_RECORD_END);
    if (i && d.wants_copy && g->taken < g->hold.asked) instance_copy_begin(i);
    if (!service_synced_same(d.synced, facts.spooled)) record(h, &facts, d.synced);
}

bool hosted_needs_standby(const struct hosted *h)
{
    const struct service_lease_state *lease = &h->data.lease;
    const struct changes_sender *s = h->changes ? &h->changes->sender : NULL;
    const struct service_synced named = {SYNCED_ON_STANDBY, s ? s->journal : 0};
    const bool may_confirm =
        h->decision.action == FAILOVER_RUN || (h->instance && h->instance->phase < INSTANCE_STOPPED);
    return s && hosted_holds(h) && may_confirm && clock_ticks() - s->answered_ms < CHAIN_LAG_MS &&
           (service_synced_same(lease->published.synced, named) ||
            service_synced_same(lease->spooled.synced, named));
}

/* ---- a node that may lack confirmed writes ---- */

/* A lease that was handed back is for the node from which it was taken, or else for the one that took it. */
bool hosted_is_outdated(const struct hosted *h)
{
    const struct service_lease *lease = &h->data.lease.published;
    const struct hosted_changes *c = h->changes;
    const bool is_ours = (!c || c->has_claimed) && dsdn_equal32(lease->holder, h->node->key.public_key);
    const bool had_it = hosted_disk_term(h) && hosted_disk_term(h) + 1 == lease->term;
    if (lease->released ? service_lease_returns(lease) && (is_ours || had_it) : is_ours) return false;
    return hold_is_outdated(lease->synced, lease->released, c ? c->id : 0);
}

void hosted_consent(struct hosted *h)
{
    if (!h->changes || !h->decision.awaits_owner) return;
    h->changes->holding.consent = (struct consent){h->data.lease.published.term, clock_ticks()};
    hosted_log(h, DSDN_WARN, "the owner gives up the writes that this node lacks");
    hosting_wake(h->node);
}

bool hosted_has_consent(const struct hosted *h)
{
    const struct consent *c = h->changes ? &h->changes->holding.consent : NULL;
    return c && c->given_ms && c->term == h->data.lease.published.term &&
           clock_ticks() - c->given_ms < CONSENT_MS;
}
