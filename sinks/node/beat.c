/* beat.c: heartbeats, and what they say about another program with this node's key: a copy of its folder that runs, too. */
#include "sinks/node/private.h"

#include "roles/book/queries.h"
#include "roles/dsdn.h"
#include "roles/rules.h"
#include "statemachine/clock.h"

enum { BEATS_A_TIMEOUT = 8 /* heartbeats in the time after which a node counts as gone */ };

/* A contract needs a heartbeat in each of its windows.  It waits for a quarter of the window, so that one serves several contracts.  The
 * rest must be longer than clock_step_ms, which an outage of the log uses up. */
static bool contract_needs_beat(const struct dsdn_state *s, const uint8_t node[32], uint64_t time_ms)
{
    uint64_t reading = dsdn_clock_at(s, time_ms);
    return dsdn_book_heartbeat_due(s, node, reading) <= reading;
}

bool dsdn_node_beats(const struct dsdn_node *n, const struct dsdn_node_view *v)
{
    const struct dsdn_state *s = v->state;
    uint32_t row = dsdn_node_find(s, n->options.key->public_key);
    if (row == DSDN_NO_ROW || !dsdn_head(s)->sequence) return false;
    /* It may be in that bundle.  One that the next look will forget must not count: a busy node makes another at once. */
    if (node_awaits_bundle(n, s)) return false;
    const struct dsdn_row_node *me = dsdn_node_at(s, row);
    if (me->status == DSDN_NODE_CLOSED) return false;
    if (me->status == DSDN_NODE_BANNED && !(dsdn_state_rule(s, banned_holder_sends_heartbeats) && me->replica_cnt)) return false;
    uint64_t pause = (uint64_t)DSDN_SETTING(s, liveness_timeout_ms) / BEATS_A_TIMEOUT,
             least = (uint64_t)DSDN_SETTING(s, heartbeat_min_interval_ms) + 1000, log_ms = dsdn_head(s)->time_ms,
             time_ms = v->time_ms > log_ms ? v->time_ms : log_ms;
    /* Silence for retire_ms would end the protection of its replicas. */
    uint64_t protection = (uint64_t)DSDN_SETTING(s, retire_ms) / BEATS_A_TIMEOUT;
    if (me->status != DSDN_NODE_ACTIVE && protection < pause) pause = protection;
    /* Two programs with one key do not beat at the same moment for ever, though machines of one image begin nearly together. */
    pause += (n->beats.begun_ms * 0x9e3779b97f4a7c15u >> 32) % (pause / 4 + 1);
    if (contract_needs_beat(s, me->id, log_ms)) return true;
    /* Our clock may be ahead, so what only it calls for is spaced out.  A short window can pass without a batch. */
    uint64_t since = n->beats.made_ms ? v->now_ms - n->beats.made_ms : UINT64_MAX,
             half_window = (uint64_t)DSDN_SETTING(s, contract_hour_ms) / DSDN_CONTRACT_WINDOWS / 2;
    if (since >= (half_window < least ? half_window : least) && contract_needs_beat(s, me->id, time_ms)) return true;
    if (since < least) return false;
    /* A quarantine for not following the log is lifted when the node is heard from. */
    bool unheard = me->status == DSDN_NODE_QUARANTINED && me->cause == DSDN_CAUSE_DECISION && me->last_seen_ms < me->status_ms;
    return time_ms >= me->last_seen_ms + (n->beats.soon || unheard || pause < least ? least : pause);
}

bool dsdn_node_owes_beat(const struct dsdn_node *n, const struct dsdn_node_view *v)
{
    return dsdn_node_beats(n, v) && contract_needs_beat(v->state, n->options.key->public_key, v->time_ms);
}

/* A heartbeat names the newest batch that its author knew.  What ran here before cannot have known more than there was when this
 * program had read the log, and this program no more than it said last: who knows more is another one, and runs now.  Each side
 * lets itself be heard soon after it began, and after it noticed the other, so both learn of it. */
void node_beat_look(struct dsdn_node *n, const struct dsdn_node_view *v)
{
    const struct dsdn_state *s = v->state;
    uint32_t row = dsdn_sys_heartbeat_find(s, n->options.key->public_key);
    if (!n->beats.begun) {
        n->beats.begun = n->beats.soon = true;
        n->beats.begun_ms = v->now_ms;
        n->beats.known = dsdn_head(s)->sequence;
    }
    if (!n->counts.twice && row != DSDN_NO_ROW && dsdn_sys_heartbeat_at(s, row)->applied_seq >= n->beats.known)
        n->counts.twice = n->beats.soon = true;
    n->beats.due = dsdn_node_beats(n, v) && v->root;
    if (!n->beats.due) return;
    memcpy(n->beats.root, v->root, 32);
    n->beats.sequence = dsdn_head(s)->sequence;
}

uint32_t node_beat_put(struct dsdn_node *n, const struct dsdn_node_view *v, struct saying *s)
{
    if (!n->beats.due) return 0;
    uint64_t sequence = n->beats.sequence;
    node_put(s, dsdn_EVENT_node_heartbeat,
             &(struct dsdn_ev_node_heartbeat){n->options.key->public_key, sequence - 1, n->beats.root});
    n->beats.made_ms = v->now_ms;
    if (n->beats.known < sequence) n->beats.known = sequence;
    return 1;
}

void node_beat_said(struct dsdn_node *n)
{
    if (n->beats.due) n->beats.soon = false;
    n->beats.due = false;
}
