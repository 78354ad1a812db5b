/* api_read.c: what the registry knows, from the projected state. */
#include "products/network/coordinator/api.h"

#include "products/network/coordinator/scheduler.h"
#include "log/bucket_objects.h"
#include "roles/registry/queries.h"
#include "roles/storage/placement.h"
#include "roles/storage/queries.h"

enum { CHUNKS_SHOWN = 64, TYPE_ASSIGNED = 0x0203, TYPE_HEAL = 0x0209 };

static const char *const statuses[] = {"pending", "active", "quarantined", "banned", "closed"};
static const char *const replica_states[] = {"assigned", "live", "missing"};

static void put_padded(struct dsdn_text *t, const char *key, const uint8_t *bytes, size_t len)
{
    dsdn_text_key(t, key);
    dsdn_text_bytes(t, bytes, len);
}

/* ---- nodes ---- */

static void put_node(const struct dsdn_state *s, uint32_t row, struct dsdn_text *t)
{
    const struct dsdn_row_node *n = dsdn_node_at(s, row);
    const uint8_t *zone = dsdn_zone_at(s, n->zone)->name;
    api_put_hex(t, "id", n->id);
    put_padded(t, "label", n->label, n->label_len);
    put_padded(t, "zone", zone, strnlen((const char *)zone, 32));
    put_padded(t, "addr", n->address, n->address_len);
    api_put(t, "capacity_gb", n->capacity_gb);
    api_put_text(t, "status", statuses[n->status]);
    api_put(t, "role", n->role);
    api_put_hex(t, "operator", n->operator);
    api_put(t, "registered_ms", n->registered_ms);
}

void api_nodes(void *self, struct dsdn_request *r)
{
    struct api *a = api_of(self);
    const struct dsdn_state *s = api_state(a);
    const struct dsdn_table *nodes = &s->tables[dsdn_TABLE_node];
    struct dsdn_text t;
    uint64_t cnt = 0, active = 0, capacity = 0;
    for (uint32_t i = 0; i < nodes->row_end; i++) {
        const struct dsdn_row_node *n = dsdn_node_at(s, i);
        if (!dsdn_table_live(nodes, i) || n->status == DSDN_NODE_CLOSED) continue;
        cnt++;
        active += n->status == DSDN_NODE_ACTIVE;
        capacity += n->capacity_gb;
    }
    api_begin(a, &t);
    api_put(&t, "nodes", cnt);
    api_put(&t, "active", active);
    api_put(&t, "capacity_gb", capacity);
    api_details(&t);
    dsdn_text_key(&t, "nodes");
    dsdn_text_open(&t, '[');
    for (uint32_t i = 0; i < nodes->row_end; i++) {
        if (!dsdn_table_live(nodes, i) || dsdn_node_at(s, i)->status == DSDN_NODE_CLOSED) continue;
        dsdn_text_open(&t, '{');
        put_node(s, i, &t);
        dsdn_text_close(&t, '}');
        api_behind_row(a, dsdn_node_at(s, i)->id);
    }
    dsdn_text_close(&t, ']');
    api_end(a, r, 200, &t);
}

void api_node_one(void *self, struct dsdn_request *r)
{
    struct api *a = api_of(self);
    const struct dsdn_state *s = api_state(a);
    struct dsdn_text t;
    uint32_t row;
    if (!api_node(a, r, r->values[0].text, &row)) return;
    api_begin(a, &t);
    api_put_hex(&t, "id", dsdn_node_at(s, row)->id);
    api_put_text(&t, "status", statuses[dsdn_node_at(s, row)->status]);
    api_details(&t);
    put_node(s, row, &t);
    api_behind_row(a, dsdn_node_at(s, row)->id);
    api_end(a, r, 200, &t);
}

/* What the log knows of its work: what it holds, and when it was heard of. */
void api_node_stats(void *self, struct dsdn_request *r)
{
    struct api *a = api_of(self);
    const struct dsdn_state *s = api_state(a);
    struct dsdn_text t;
    uint32_t row;
    if (!api_node(a, r, r->values[0].text, &row)) return;
    const struct dsdn_row_node *n = dsdn_node_at(s, row);
    uint32_t beat = dsdn_sys_heartbeat_find(s, n->id);
    api_begin(a, &t);
    api_put_hex(&t, "id", n->id);
    api_put(&t, "replicas", n->replica_cnt);
    api_put(&t, "used_bytes", n->used_bytes);
    scheduler_put_report(a, &t, n->id);
    api_details(&t);
    api_put(&t, "capacity_gb", n->capacity_gb);
    api_put(&t, "last_seen_ms", n->last_seen_ms);
    api_put(&t, "last_seen_height", n->last_seen_height);
    if (beat != DSDN_NO_ROW) {
        api_put(&t, "applied_seq", dsdn_sys_heartbeat_at(s, beat)->applied_seq);
        api_put_hex(&t, "applied_root", dsdn_sys_heartbeat_at(s, beat)->applied_root);
    }
    api_behind_row(a, n->id);
    api_end(a, r, 200, &t);
}

/* ---- objects ---- */

static void put_replicas(struct api *a, const struct dsdn_state *s, uint32_t chunk, struct dsdn_text *t)
{
    uint32_t nodes[DSDN_REPLICAS_MAX], cnt = dsdn_query_replicas(s, chunk, nodes);
    dsdn_text_key(t, "replicas");
    dsdn_text_open(t, '[');
    for (uint32_t i = 0; i < cnt; i++) {
        const struct dsdn_row_node *n = dsdn_node_at(s, nodes[i]);
        const struct dsdn_row_replica *p = dsdn_replica_at(s, dsdn_query_replica(s, chunk, nodes[i]));
        dsdn_text_open(t, '{');
        api_put_hex(t, "node", n->id);
        put_padded(t, "label", n->label, n->label_len);
        api_put_text(t, "state", replica_states[p->state]);
        api_put(t, "since_ms", p->since_ms);
        dsdn_text_close(t, '}');
        api_behind(a, p->assigned_ordinal, p->heal_from == DSDN_NO_ROW ? TYPE_ASSIGNED : TYPE_HEAL);
        api_behind(a, p->state_ordinal, 0);
    }
    dsdn_text_close(t, ']');
}

void api_object_one(void *self, struct dsdn_request *r)
{
    struct api *a = api_of(self);
    const struct dsdn_state *s = api_state(a);
    struct dsdn_text t;
    uint32_t row, live = UINT32_MAX, missing = 0;
    if (!api_object(a, r, r->values[0].text, &row)) return;
    const struct dsdn_row_object *o = dsdn_object_at(s, row);
    /* Anybody can promise four billion chunks; they cost him only once they are declared. */
    bool sparse = bucket_is_container(o->root) && o->chunk_count == BUCKET_SLOTS, whole = sparse || o->declared_cnt >= o->chunk_count;
    for (uint32_t i = 0; whole && i < o->chunk_count; i++) {
        uint32_t chunk = dsdn_query_chunk(s, row, i);
        if (sparse && (chunk == DSDN_NO_ROW || dsdn_chunk_to_go(s, chunk))) continue;
        uint32_t has = chunk == DSDN_NO_ROW ? 0 : dsdn_chunk_at(s, chunk)->live_cnt;
        if (has < live) live = has;
        if (chunk != DSDN_NO_ROW && has < o->rf) missing += dsdn_chunk_at(s, chunk)->suspects_cnt;
    }
    api_begin(a, &t);
    api_put_hex(&t, "hash", dsdn_zero32(o->root) ? o->object : o->root);
    api_put(&t, "size", o->size);
    api_put(&t, "live_copies", live == UINT32_MAX ? 0 : live); /* of the chunk that has the fewest */
    api_put(&t, "missing", missing);
    api_details(&t);
    api_put_hex(&t, "key", o->object);
    api_put_hex(&t, "owner", o->owner);
    api_put(&t, "rf", o->rf);
    api_put_bool(&t, "deleted", o->deleted);
    api_put(&t, "declared_ms", o->declared_ms);
    api_put(&t, "chunk_count", o->chunk_count);
    api_behind_row(a, o->object);
    dsdn_text_key(&t, "chunks"); /* the first ones */
    dsdn_text_open(&t, '[');
    for (uint32_t i = 0; i < o->chunk_count && i < CHUNKS_SHOWN; i++) {
        uint32_t chunk = dsdn_query_chunk(s, row, i);
        if (chunk == DSDN_NO_ROW) continue;
        dsdn_text_open(&t, '{');
        api_put(&t, "index", i);
        api_put_hex(&t, "chunk", dsdn_chunk_at(s, chunk)->chunk);
        api_put(&t, "size", dsdn_chunk_at(s, chunk)->size);
        put_replicas(a, s, chunk, &t);
        dsdn_text_close(&t, '}');
    }
    dsdn_text_close(&t, ']');
    api_end(a, r, 200, &t);
}

/* The nodes that the plan names for the first chunk, as if nobody held it: those that it was given to, as
 * long as the same nodes take part. */
void api_placement(void *self, struct dsdn_request *r)
{
    static const char *const rules[] = {"", "ring", "zone", "again", "operator"};
    struct api *a = api_of(self);
    const struct dsdn_state *s = api_state(a);
    struct dsdn_placement plan;
    struct dsdn_text t;
    uint32_t row;
    uint64_t copies = r->values[1].given ? r->values[1].number : 3;
    if (copies < 1 || copies > DSDN_PLACEMENT_MAX) {
        api_refuse(r, API_OUT_OF_RANGE, "rf must be from 1 to 16");
        return;
    }
    if (!api_object(a, r, r->values[0].text, &row)) return;
    const struct dsdn_row_object *o = dsdn_object_at(s, row);
    uint32_t chunk = dsdn_query_chunk(s, row, 0);
    dsdn_placement_of(s, clock_time(), chunk == DSDN_NO_ROW ? o->object : dsdn_chunk_at(s, chunk)->chunk,
                      (uint32_t)copies, &plan);
    api_begin(a, &t);
    api_put(&t, "rf", copies);
    api_put(&t, "found", plan.cnt); /* fewer than rf when no more nodes are free */
    api_details(&t);
    api_put_hex(&t, "hash", dsdn_zero32(o->root) ? o->object : o->root);
    dsdn_text_key(&t, "nodes");
    dsdn_text_open(&t, '[');
    for (uint32_t i = 0; i < plan.cnt; i++) {
        dsdn_text_open(&t, '{');
        put_node(s, plan.node[i], &t);
        api_put_text(&t, "rule", rules[plan.rule[i]]);
        dsdn_text_close(&t, '}');
        api_behind_row(a, dsdn_node_at(s, plan.node[i])->id);
    }
    dsdn_text_close(&t, ']');
    api_behind_row(a, o->object);
    api_end(a, r, 200, &t);
}

/* ---- the whole ---- */

void api_system(void *self, struct dsdn_request *r)
{
    struct api *a = api_of(self);
    const struct dsdn_sys_row_head *head = dsdn_head(api_state(a));
    struct dsdn_text t;
    char version[32];
    if (r->values[0].given && !a->c->seq.host.has_state) {
        api_refuse(r, API_CATCHING_UP, NULL);
        return;
    }
    api_begin(a, &t);
    api_put_text(&t, "version", DSDN_VERSION);
    dsdn_text_key(&t, "network");
    dsdn_text_bytes(&t, a->c->seq.genesis.event.network_id.bytes, a->c->seq.genesis.event.network_id.len);
    api_put_bool(&t, "mock_da", a->mock != NULL);
    api_details(&t);
    api_put_hex(&t, "genesis", a->c->seq.genesis.hash);
    snprintf(version, sizeof version, "%u.%u.%u", (unsigned)(head->version >> 32),
             (unsigned)(head->version >> 16 & 0xffff), (unsigned)(head->version & 0xffff));
    api_put_text(&t, "protocol", version);
    api_put_text(&t, "da", a->c->seq.da->name);
    api_put_hex(&t, "authority", head->authority);
    api_put(&t, "events", head->event_count);
    api_put(&t, "uptime_ms", clock_ticks() - a->c->seq.host.health.begun_ms);
    if (r->values[0].given) { /* what somebody who signs by himself has to know */
        uint32_t row = dsdn_sys_nonce_find(api_state(a), r->values[0].id);
        api_put(&t, "nonce", row == DSDN_NO_ROW ? 0 : dsdn_sys_nonce_at(api_state(a), row)->highest);
    }
    api_end(a, r, 200, &t);
}
