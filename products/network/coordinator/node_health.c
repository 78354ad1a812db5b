#include "products/network/coordinator/node_health.h"

#include "views/dashboard/answer.h"

enum { LISTED_MAX = 200, ANSWER_MAX = 4096 };

static const struct dsdn_state *state_of(const struct coordinator *c)
{
    return dsdn_engine_state(dsdn_follow_engine(c->seq.follow));
}

static const char *reason_of(const struct coordinator *c, const struct dsdn_node_health *h)
{
    if (!c->prober.enabled) return "this coordinator does not probe nodes";
    if (!h) return "the node is not probed: it is not an admitted storage node, or the log is still being read";
    if (dsdn_node_unreachable(h))
        return c->prober.liveness.up ? "the node does not answer at its registered address"
                                     : "the node does not answer at its registered address, nor does any other";
    if (!h->contact_ticks) return "the node has not been reached yet";
    if (h->misses) return "the last probe failed and is being repeated";
    if (h->stalled) return "the node answers, but does not follow the log: check its access to Celestia and its free disk space";
    if (h->declined_ticks) return "the node answers, but cannot store new chunks: its /ready gives the reason";
    if (h->isolation.confined) return "the node answers, but not while the other holders hold a leaf back";
    if (dsdn_node_bad_replicas(h)) return "the node answers, but fails spot checks of its replicas";
    return dsdn_liveness_unstable(&c->prober.liveness, h)
               ? "the node answers, but has had too many outages: a quarantine lasts for up to four hours after the last one"
               : "the node answers at its registered address";
}

static void put_health(const struct coordinator *c, const struct dsdn_node_health *h, struct dsdn_text *t)
{
    dsdn_text_key(t, "reachable");
    if (h && (dsdn_node_unreachable(h) || h->contact_ticks))
        dsdn_text_bool(t, !dsdn_node_unreachable(h));
    else
        dsdn_text_null(t);
    dsdn_text_key(t, "last_contact_ms");
    if (h && h->contact_ticks)
        dsdn_text_u64(t, h->contact_unix_ms);
    else
        dsdn_text_null(t);
    dsdn_text_member_string(t, "reason", reason_of(c, h));
    dsdn_text_member_u64(t, "bad_replicas", h ? dsdn_node_bad_replicas(h) : 0);
}

void node_health_answer(struct coordinator *c, const uint8_t id[32], struct dsdn_request *r)
{
    struct dsdn_node_health *h = dsdn_liveness_find(&c->prober.liveness, id);
    struct dsdn_text t;
    if (c->seq.host.has_state && dsdn_node_find(state_of(c), id) == DSDN_NO_ROW) {
        dsdn_answer_error(r, 404, "NODE_UNKNOWN", "no such node is registered");
        return;
    }
    /* A node that has just come back asks: it need not wait for the next regular probe. */
    if (h && (h->strikes || h->declined_ticks)) (void)dsdn_liveness_recent(&c->prober.liveness, h);
    dsdn_text_init(&t, ANSWER_MAX, 0);
    dsdn_text_open(&t, '{');
    put_health(c, h, &t);
    dsdn_text_close(&t, '}');
    dsdn_text_line(&t);
    dsdn_answer_text(r, 200, "application/json", &t);
}

/* ---- metrics ---- */

void metrics_gauge(struct dsdn_text *t, const char *name, const char *help, uint64_t value)
{
    dsdn_text_format(t, "# TYPE dsdn_%s gauge\n# HELP dsdn_%s %s\ndsdn_%s %llu\n", name, name, help, name,
                     (unsigned long long)value);
}

static bool suspended(const struct dsdn_liveness *l)
{
    return l->down && dsdn_liveness_distrusts(l);
}

void node_health_metrics(const struct coordinator *c, struct dsdn_text *t)
{
    static const char *const results[] = {"passed", "bad_replica", "unreachable", "skipped"};
    const struct dsdn_liveness *l = &c->prober.liveness;
    const struct dsdn_liveness_totals *n = &l->totals;
    if (!c->prober.enabled) return;
    metrics_gauge(t, "storage_nodes_reachable", "storage nodes that answer probes", n->reachable);
    metrics_gauge(t, "storage_nodes_unreachable", "storage nodes that do not answer probes", n->unreachable);
    metrics_gauge(t, "storage_nodes_declining", "storage nodes that answer probes, but ask for no new chunks", n->declining);
    metrics_gauge(t, "replicas_available", "live replicas that are not known to be unreachable or bad", n->available);
    metrics_gauge(t, "replicas_unavailable", "replicas that are live in the log, but unreachable or bad", n->unavailable);
    metrics_gauge(t, "chunks_degraded", "stored chunks with fewer available replicas than wanted", n->degraded);
    metrics_gauge(t, "chunks_unavailable", "stored chunks without an available replica, unless they can be decoded", n->lost);
    metrics_gauge(t, "repair_mass_failure", "1 while too many nodes fail for probes alone to start a repair",
              suspended(l));
    dsdn_text_format(t, "# TYPE dsdn_probes counter\n# HELP dsdn_probes probes of storage nodes, by result\n");
    for (size_t i = 0; i < sizeof results / sizeof *results; i++)
        dsdn_text_format(t, "dsdn_probes_total{result=\"%s\"} %llu\n", results[i], (unsigned long long)l->results[i]);
    dsdn_text_format(t, "# TYPE dsdn_isolation_probes counter\n# HELP dsdn_isolation_probes probes of a leaf that was held back, by result\n");
    dsdn_text_format(t, "dsdn_isolation_probes_total{result=\"passed\"} %llu\n", (unsigned long long)c->prober.isolated_passed);
    dsdn_text_format(t, "dsdn_isolation_probes_total{result=\"failed\"} %llu\n", (unsigned long long)c->prober.isolated_failed);
}

/* ---- the list ---- */

static void put_node(const struct coordinator *c, const struct dsdn_node_health *h, const struct dsdn_row_node *n,
                     struct dsdn_text *t)
{
    static const char *const statuses[] = {"Pending", "Active", "Quarantined", "Banned", "Closed"};
    dsdn_text_open(t, '{');
    node_members(t, state_of(c), n);
    dsdn_text_member_string(t, "status", n->status <= DSDN_NODE_CLOSED ? statuses[n->status] : "unknown");
    dsdn_text_member_u64(t, "replicas", n->replica_cnt);
    put_health(c, h, t);
    dsdn_text_close(t, '}');
}

/* Lists the failing nodes or the others, as many as there is room for. */
static void put_nodes(const struct coordinator *c, bool failing, uint32_t *room, struct dsdn_text *t)
{
    const struct dsdn_liveness *l = &c->prober.liveness;
    for (uint32_t i = 0; i < l->cnt && *room; i++) {
        const struct dsdn_node_health *h = &l->nodes[i];
        if (!h->watched || failing != (dsdn_node_unreachable(h) || h->stalled || dsdn_node_bad_replicas(h))) continue;
        uint32_t row = dsdn_node_find(state_of(c), h->id);
        if (row == DSDN_NO_ROW) continue;
        put_node(c, h, dsdn_node_at(state_of(c), row), t);
        --*room;
    }
}

void node_health_list(const struct coordinator *c, struct dsdn_text *t)
{
    const struct dsdn_liveness_totals *n = &c->prober.liveness.totals;
    uint32_t room = LISTED_MAX;
    if (!c->prober.enabled) {
        dsdn_text_null(t);
        return;
    }
    dsdn_text_open(t, '{');
    dsdn_text_member_u64(t, "now_ms", clock_time());
    dsdn_text_member_u64(t, "reachable", n->reachable);
    dsdn_text_member_u64(t, "unreachable", n->unreachable);
    dsdn_text_member_u64(t, "unknown", n->unknown);
    dsdn_text_member_u64(t, "replicas_unavailable", n->unavailable);
    dsdn_text_member_u64(t, "chunks_degraded", n->degraded);
    dsdn_text_member_u64(t, "chunks_unavailable", n->lost);
    dsdn_text_key(t, "list");
    dsdn_text_open(t, '[');
    put_nodes(c, true, &room, t);
    put_nodes(c, false, &room, t);
    dsdn_text_close(t, ']');
    dsdn_text_close(t, '}');
}
