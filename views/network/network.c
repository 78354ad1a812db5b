#include "views/network/network.h"

#include "roles/amount.h"
#include "roles/duties/former.h"
#include "roles/duties/retire.h"
#include "roles/registry/tenure.h"
#include "roles/storage/copies.h"
#include "roles/storage/queries.h"
#include "roles/storage/stripe.h"

#include <stdlib.h>

const char *network_name(const uint8_t key[32], char out[NETWORK_NAME_LEN])
{
    dsdn_hex_encode(key, NETWORK_NAME_LEN / 2, out);
    return out;
}

const char *network_role_name(enum member_role role)
{
    static const char *const names[MEMBER_ROLES] = {"coordinator", "validator", "spare", "node"};
    return names[role];
}

/* ---- the members ---- */

static struct network_member *add(struct network_view *v, enum member_role role, const uint8_t key[32])
{
    struct network_member *m = &v->members[v->cnt++];
    *m = (struct network_member){.role = role, .expected = true, .message = "it was not asked in time", .able = abilities_unknown()};
    m->able.has_account = role == MEMBER_COORDINATOR;
    m->jail_in_ms = DSDN_NEVER_JAILED;
    m->protocol = m->contact_s = m->room_bytes = m->wanted = NETWORK_UNKNOWN;
    memcpy(m->key, key, 32);
    return m;
}

static void add_coordinators(struct network_view *v, const struct dsdn_state *s)
{
    struct dsdn_walk walk;
    uint8_t epoch[8];
    uint32_t before = v->cnt;
    dsdn_store64(epoch, __builtin_bswap64(dsdn_head(s)->authority_epoch));
    dsdn_walk_begin(&walk, &s->tables[dsdn_sys_TABLE_committee_member], 0, epoch, sizeof epoch);
    for (uint32_t row; (row = dsdn_walk_next(&walk)) != DSDN_NO_ROW;) add(v, MEMBER_COORDINATOR, dsdn_sys_committee_member_at(s, row)->coordinator_id);
    if (v->cnt == before) add(v, MEMBER_COORDINATOR, dsdn_head(s)->authority);
}

/* The network waits only for those in the quorum set, and others need not accept connections. */
static void add_validators(struct network_view *v, const struct dsdn_state *s)
{
    struct dsdn_walk walk;
    uint8_t set[4];
    dsdn_store32_be(set, dsdn_head(s)->quorum_set);
    dsdn_walk_begin(&walk, &s->tables[dsdn_sys_TABLE_quorum_member], 0, set, sizeof set);
    for (uint32_t row; (row = dsdn_walk_next(&walk)) != DSDN_NO_ROW;) add(v, MEMBER_VALIDATOR, dsdn_sys_quorum_member_at(s, row)->member);
}

/* A host in jail, or on its way there, is listed with them if it has no other role. */
static void add_spares(struct network_view *v, const struct dsdn_state *s)
{
    const uint8_t *keys[DSDN_HOSTS_MAX];
    for (uint32_t i = 0, cnt = dsdn_hosts(s, keys); i < cnt; i++) {
        bool is_listed = dsdn_host_has_duty(s, keys[i], DSDN_SIGNS_BATCHES) || dsdn_host_has_duty(s, keys[i], DSDN_CERTIFIES);
        if (is_listed && !dsdn_host_is_spare(s, keys[i])) continue;
        const struct dsdn_row_node *n = dsdn_node_at(s, dsdn_node_find(s, keys[i]));
        (void)report_name(n->address, n->address_len, add(v, MEMBER_SPARE, keys[i])->address);
    }
}

/* Anybody can register a node and never run it. */
static bool is_expected(const struct dsdn_row_node *n)
{
    return n->replica_cnt || n->status == DSDN_NODE_ACTIVE || (n->status == DSDN_NODE_QUARANTINED && n->unplaced != DSDN_UNPLACED_NEW);
}

static void add_node(struct network_view *v, const struct dsdn_state *s, uint32_t row, uint64_t now_ms)
{
    const struct dsdn_row_node *n = dsdn_node_at(s, row);
    const struct dsdn_row_zone *zone = dsdn_zone_at(s, n->zone);
    struct network_member *m = add(v, MEMBER_NODE, n->id);
    m->expected = !v->is_whole || is_expected(n);
    if (!m->expected) network_member_set(m, HEALTH_UNKNOWN, "it is not in service, and was not asked");
    m->status = n->status == DSDN_NODE_ACTIVE && dsdn_retiring(s, row) ? "retiring" : report_node_status(n);
    m->is_new = n->status == DSDN_NODE_ACTIVE && n->unplaced == DSDN_UNPLACED_WAITING;
    m->capacity_bytes = (uint64_t)n->capacity_gb << 30;
    m->used_bytes = n->used_bytes;
    memcpy(m->operator, n->operator, 32);
    if (n->last_seen_ms) m->contact_s = dsdn_capped_sub(now_ms, n->last_seen_ms) / 1000;
    (void)report_name(n->address, n->address_len, m->address);
    (void)report_name(n->label, n->label_len, m->label);
    (void)report_name(zone->name, sizeof zone->name, m->zone);
}

static int by_role_and_key(const void *left, const void *right)
{
    const struct network_member *a = left, *b = right;
    return a->role != b->role ? (int)a->role - (int)b->role : memcmp(a->key, b->key, 32);
}

int network_view_open(struct network_view *v, const struct dsdn_state *s, const uint8_t *node, uint64_t now_ms, struct dsdn_error *error)
{
    const struct dsdn_table *nodes = &s->tables[dsdn_TABLE_node];
    size_t most = (size_t)DSDN_HOSTS_MAX + nodes->live_cnt + s->tables[dsdn_sys_TABLE_committee_member].live_cnt + s->tables[dsdn_sys_TABLE_quorum_member].live_cnt;
    *v = (struct network_view){.members = calloc(most, sizeof *v->members), .is_whole = !node};
    if (!v->members) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for the list of nodes");
    memcpy(v->genesis, dsdn_head(s)->genesis, 32);
    if (v->is_whole) {
        add_coordinators(v, s);
        add_validators(v, s);
        add_spares(v, s);
    }
    for (uint32_t row = 0; row < nodes->row_end; row++) {
        const struct dsdn_row_node *n = dsdn_table_live(nodes, row) ? dsdn_node_at(s, row) : NULL;
        if (!n || n->role != DSDN_NODE_ROLE_STORAGE) continue;
        if (node ? dsdn_equal32(node, n->id) : n->status != DSDN_NODE_CLOSED || n->replica_cnt) add_node(v, s, row, now_ms);
    }
    qsort(v->members, v->cnt, sizeof *v->members, by_role_and_key);
    return v->cnt ? DSDN_OK : dsdn_fail(error, DSDN_E_NOT_FOUND, "no storage node has this ID");
}

void network_view_close(struct network_view *v)
{
    free(v->members);
}

struct network_member *network_view_find(const struct network_view *v, enum member_role role, const uint8_t key[32])
{
    struct network_member wanted = {.role = role};
    memcpy(wanted.key, key, 32);
    return bsearch(&wanted, v->members, v->cnt, sizeof wanted, by_role_and_key);
}

/* ---- the totals ---- */

/* The live replicas of a chunk. */
struct copies {
    uint32_t live, reachable, sound; /* all; on nodes that are not silent; on those that report no problem either */
    struct network_member *holder;   /* of a reachable one; may be NULL */
};

static struct copies copies_of(const struct dsdn_state *s, struct network_member *const *by_row, uint32_t chunk)
{
    const struct dsdn_row_chunk *k = dsdn_chunk_at(s, chunk);
    struct copies c = {.live = 0};
    bool all_live = k->live_cnt == k->holders_cnt && !k->leaving_cnt;
    for (uint32_t i = 0; i < k->holders_cnt; i++) {
        const struct dsdn_row_replica *r = all_live ? NULL : dsdn_replica_at(s, dsdn_query_replica(s, chunk, k->holders[i]));
        struct network_member *m = by_row[k->holders[i]];
        if (r && (r->state != DSDN_REPLICA_LIVE || r->leaving == DSDN_LEAVING_LOST)) continue;
        c.live++;
        if (m && m->health == HEALTH_SILENT) continue;
        c.reachable++;
        c.sound += !m || m->health != HEALTH_NOT_READY;
        c.holder = m;
    }
    return c;
}

static bool is_decodable(const struct dsdn_state *s, const uint8_t *reachable, uint32_t chunk)
{
    struct dsdn_stripe stripe;
    uint32_t others = 0;
    if (!dsdn_stripe_of(s, chunk, &stripe)) return false;
    for (uint32_t i = 0; i < stripe.n; i++) others += i != stripe.row && stripe.piece[i] != DSDN_NO_ROW && reachable[stripe.piece[i]];
    return others >= stripe.k;
}

static void total_chunks(struct network_view *v, const struct dsdn_state *s, struct network_member *const *by_row, uint8_t *reachable)
{
    uint32_t end = s->tables[dsdn_TABLE_chunk].row_end;
    for (uint32_t row = 0; row < end; row++) {
        if (!dsdn_former_content(s, row)) continue;
        const struct dsdn_row_chunk *k = dsdn_chunk_at(s, row);
        struct copies c = copies_of(s, by_row, row);
        uint64_t lacking = dsdn_capped_sub(dsdn_object_at(s, k->object)->rf, c.live);
        reachable[row] = (uint8_t)c.reachable;
        v->repairs += lacking != 0;
        v->repair_bytes += lacking * k->size;
        v->at_risk += !lacking && c.sound < c.live;
    }
    for (uint32_t row = 0; row < end; row++) {
        if (reachable[row] > 1 || !dsdn_former_content(s, row) || is_decodable(s, reachable, row)) continue;
        struct network_member *holder = copies_of(s, by_row, row).holder;
        v->unavailable += !reachable[row];
        if (holder) holder->only_copies++;
    }
}

/* The log overrules a node that calls itself ready. */
static void total_node(struct network_view *v, struct network_member *m, const struct dsdn_row_node *n)
{
    if (m->health == HEALTH_READY && n->status != DSDN_NODE_ACTIVE) {
        network_member_set(m, HEALTH_NOT_READY, "it reports no problem, but the log does not have it in service");
        (void)snprintf(m->code, sizeof m->code, "NOT_ACTIVE");
    }
    v->capacity_bytes += network_node_capacity(n);
    if (network_node_capacity(n)) v->used_bytes += n->used_bytes;
    if (m->answered && m->health != HEALTH_NOT_READY) v->free_bytes += m->room_bytes < network_node_free(n) ? m->room_bytes : network_node_free(n);
}

int network_view_total(struct network_view *v, const struct dsdn_state *s, struct dsdn_error *error)
{
    struct network_member **by_row = calloc((size_t)s->tables[dsdn_TABLE_node].row_end + 1, sizeof(struct network_member *));
    uint8_t *reachable = calloc((size_t)s->tables[dsdn_TABLE_chunk].row_end + 1, 1);
    bool allocated = by_row && reachable;
    for (struct network_member *m = v->members; allocated && m < v->members + v->cnt; m++) {
        uint32_t row = m->role == MEMBER_NODE ? dsdn_node_find(s, m->key) : DSDN_NO_ROW;
        if (row != DSDN_NO_ROW) {
            by_row[row] = m;
            total_node(v, m, dsdn_node_at(s, row));
        }
        if (m->role != MEMBER_NODE) network_host_total(v, s, m);
        v->health[m->role][m->health] += m->expected;
    }
    if (allocated) total_chunks(v, s, by_row, reachable);
    const struct dsdn_observer observer = network_view_observer(v);
    if (v->is_whole) v->margins = dsdn_margins(s, &observer);
    free(by_row);
    free(reachable);
    return allocated ? DSDN_OK : dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory to count the repairs");
}

/* ---- the verdict ---- */

static void judge_totals(const struct network_view *v, struct dsdn_text *t)
{
    bool low = false, unknown = false, has_new = false, fills_up = false, faces_jail = false;
    for (const struct network_member *m = v->members; m < v->members + v->cnt; m++) {
        has_new |= m->is_new;
        if (m->role == MEMBER_SPARE) continue;
        low |= m->able.runway_s < NETWORK_RUNWAY_LOW_S;
        unknown |= m->able.has_account && m->able.runway_s == NETWORK_UNKNOWN;
        fills_up |= m->able.disk_runway_s < NETWORK_RUNWAY_LOW_S;
        faces_jail |= m->jail_in_ms != DSDN_NEVER_JAILED;
    }
    for (enum dsdn_function f = 0; v->margins.is_redundant && f < DSDN_FUNCTIONS; f++)
        if (dsdn_margin_lacks(&v->margins, f))
            dsdn_text_format(t, "; %s for %s", v->margins.of[f].spare ? "too few are left" : "no margin", margin_names[f]);
    if (faces_jail) dsdn_text_format(t, "; a validator will be jailed unless it reports again");
    if (fills_up) dsdn_text_format(t, "; a host's disk lasts less than a week");
    if (v->has_drifted) dsdn_text_format(t, "; the block time has changed");
    if (v->repairs) dsdn_text_format(t, "; %s repair", COUNTED(v->repairs, "chunk needs", "chunks need"));
    if (!v->free_bytes) dsdn_text_format(t, "; no node %s take new chunks", v->health[MEMBER_NODE][HEALTH_UNKNOWN] ? "is known to" : "can");
    if (!v->free_bytes && has_new) dsdn_text_format(t, " yet: new nodes get chunks shortly after their registration");
    if (low || unknown) dsdn_text_format(t, "; a Celestia balance %s", low ? "lasts less than a week" : "is unknown");
}

int network_view_judge(const struct network_view *v, struct dsdn_error *error)
{
    struct dsdn_text t;
    dsdn_text_init(&t, 1024, 0);
    if (!v->is_current) dsdn_text_format(&t, "; the log is out of date");
    for (enum member_role role = 0; role < MEMBER_ROLES; role++) {
        const uint32_t *health = v->health[role];
        uint32_t cnt = health[HEALTH_UNKNOWN] + health[HEALTH_SILENT] + health[HEALTH_NOT_READY];
        if (cnt && role != MEMBER_SPARE) /* anybody with enough tokens can register a spare */
            dsdn_text_format(&t, "; %u %s%s not %sready", cnt, network_role_name(role), cnt == 1 ? " is" : "s are", health[HEALTH_UNKNOWN] ? "known to be " : "");
    }
    if (v->is_whole) judge_totals(v, &t);
    int rc = dsdn_text_status(&t, error);
    if (!rc && t.len) rc = dsdn_fail(error, DSDN_E_INCOMPLETE, "%.*s", (int)t.len - 2, t.bytes + 2);
    dsdn_text_free(&t);
    return rc;
}
