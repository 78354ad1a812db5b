/* duties.c: what a running validator submits by itself.  Each duty looks at the state and offers its events to the outbox
 * (sinks/validator/outbox.h). */
#include "products/network/validator/private.h"

#include "roles/chain/queries.h"
#include "roles/committee/queries.h"
#include "sinks/join/declare.h"

enum { TURN_MS = 100 }; /* between two turns on the same state */
enum { PAUSED_MS = 3000 }; /* without a turn: the machine was asleep or overloaded */

bool validator_rank(const struct validator *p, const struct dsdn_state *s, uint32_t *rank, uint32_t *cnt)
{
    enum { VALIDATORS_MAX = 1024 };
    const struct dsdn_sys_row_validator *active[VALIDATORS_MAX];
    *cnt = dsdn_chain_validators(s, active, VALIDATORS_MAX);
    for (*rank = 0; *rank < *cnt; ++*rank)
        if (dsdn_equal32(active[*rank]->id, p->key.public_key)) return true;
    return false;
}

/* The log records only the declarations of active validators. */
static void declare_root(struct validator *p, const struct dsdn_state *s)
{
    struct dsdn_declared due;
    if (!dsdn_declare_due(p->host->follower.follow, s, p->key.public_key, &due)) return;
    struct dsdn_duty duty = {.event = dsdn_EVENT_checkpoint_declared,
                             .subject = due.sequence,
                             .force_after_ms = DSDN_DUTY_FORCE_MS,
                             .once = !dsdn_validator_active(s, p->key.public_key)};
    dsdn_outbox_put(p->outbox, &duty, &(struct dsdn_ev_checkpoint_declared){.sequence = due.sequence, .root = due.root});
}

/* The most important comes first. */
static void (*const duties[])(struct validator *p, const struct dsdn_state *s) = {
    validator_report,
    validator_unjail,
    declare_root,
    disputes_vote,
    validator_execute,
    evidence_submit,
    validator_mirror_audit,
};

static void submit(struct validator *p, const struct dsdn_outgoing *out, uint64_t now_ms)
{
    if (out->place == DSDN_OUTBOX_COPY) {
        post_force(&p->host->post, out->bundle, now_ms);
        relays_ask(&p->relays, p->host, now_ms);
        return;
    }
    struct post *post = out->place == DSDN_OUTBOX_URGENT ? &p->urgent : host_aside(p->host);
    if (post) post_send(post, out->bundle, out->forced, now_ms);
}

void validator_do_duties(struct validator *p, uint64_t now_ms)
{
    struct host *h = p->host;
    const struct dsdn_state *s = host_state(h);
    struct dsdn_outgoing out;
    if (dsdn_head(s)->sequence == p->duties_next && now_ms - p->duties_ms < TURN_MS) return;
    if (dsdn_head(s)->sequence != p->duties_next) validator_watch_reports(p, s);
    p->duties_next = dsdn_head(s)->sequence;
    if (p->duties_ms && now_ms - p->duties_ms >= PAUSED_MS) dsdn_outbox_resume(p->outbox, now_ms);
    p->duties_ms = now_ms;
    bool cut_off = post_cut_off(&p->urgent, now_ms) || (h->aside.submitter && post_cut_off(&h->aside, now_ms));
    dsdn_outbox_turn(p->outbox, &(struct dsdn_outbox_view){s, clock_time(), now_ms, cut_off});
    for (size_t i = 0; i < sizeof duties / sizeof *duties; i++) duties[i](p, s);
    while (dsdn_outbox_next(p->outbox, &out)) submit(p, &out, now_ms);
}
