#include "products/phantom/node/replica.h"

#include "net/clock.h"
#include "products/phantom/node/node.h"
#include "products/phantom/rules/ledger/mint.h"
#include "products/phantom/rules/seats/hooks.h"
#include "products/phantom/rules/shards/link.h"

#include <inttypes.h>
#include <stdlib.h>

enum { HUB_WITNESS_MS = 1000, SHARD_WITNESS_MS = 250, PRUNE_MS = 100, KEEPER_PATIENCE_MS = 60000, STALL_MS = 30000 };
enum { SCAN_BYTES = 1 << 20, VERTICES_KEPT_BATCHES = 1000 };

/* An event that was submitted here, or with submitted_ms 0, the totals of a batch. */
struct unfinished {
    uint64_t sequence, submitted_ms;
    uint32_t events, anchors;
};

/* A catalogue's `check` has no argument that could lead to a node. */
static _Thread_local uint64_t check_ns;

static int timed_check(const uint8_t genesis[32], uint16_t type, uint8_t version, const uint8_t *payload, uint32_t len,
                       struct dsdn_error *error)
{
    uint64_t start_ns = phantom_clock_ns();
    int rc = phantom_check(genesis, type, version, payload, len, error);
    check_ns += phantom_clock_ns() - start_ns;
    return rc;
}

uint64_t phantom_replica_check_ns(void)
{
    return check_ns;
}

/* ---- applied batches ---- */

static int remember(struct phantom_replica *r, struct unfinished item, struct dsdn_error *error)
{
    return r->seat ? dsdn_buffer_add(&r->unfinished, (const uint8_t *)&item, sizeof item, error) : DSDN_OK;
}

static int record_outcome(struct phantom_replica *r, const struct dsdn_prepared *p, uint32_t op, uint16_t type, struct dsdn_error *error)
{
    const struct dsdn_header *header = &p->batch.header;
    uint8_t id[32];
    phantom_event_id(type, (struct dsdn_view){p->ops[op].payload, p->ops[op].len}, id);
    struct phantom_outcome *o = phantom_outcomes_find(r->outcomes, id);
    if (o && !o->pending && o->outcome == DSDN_OUTCOME_OK) return DSDN_OK; /* a second copy does not hide the first */
    if (!o) o = phantom_outcomes_add(r->outcomes, id);
    bool was_pending = o->pending;
    o->pending = false;
    o->outcome = p->outcomes[op];
    o->sequence = header->sequence;
    o->index = header->time_ms;
    return was_pending ? remember(r, (struct unfinished){.sequence = header->sequence, .submitted_ms = o->submitted_ms}, error) : DSDN_OK;
}

static int record_batch(struct phantom_replica *r, const struct dsdn_prepared *p, struct dsdn_error *error)
{
    struct unfinished totals = {.sequence = p->batch.header.sequence};
    size_t bitmap_len = p->op_cnt / 8 + 1;
    bool any_applied = false;
    int rc = dsdn_buffer_reserve(&r->bitmap, bitmap_len, error);
    if (!rc) memset(r->bitmap.bytes, 0, bitmap_len);
    for (uint32_t op = 0; !rc && op < p->op_cnt; op++) {
        uint16_t type = r->catalogue.events->events[p->ops[op].event].type;
        totals.anchors += type == PHANTOM_TYPE_anchor_finalized;
        if (phantom_event_derived(type)) continue;
        totals.events++;
        rc = record_outcome(r, p, op, type, error);
        if (p->outcomes[op] != DSDN_OUTCOME_OK) continue;
        r->bitmap.bytes[op / 8] |= (uint8_t)(1u << op % 8);
        any_applied = true;
    }
    if (!rc && any_applied) rc = phantom_vertices_put_applied(r->store, totals.sequence, (struct dsdn_view){r->bitmap.bytes, bitmap_len}, error);
    return rc ? rc : remember(r, totals, error);
}

/* Peers can verify a shard's checkpoint only if it is the state of a link. */
static int draft_checkpoint(struct phantom_replica *r, struct dsdn_error *error)
{
    if (!r->seat || (r->shard != PHANTOM_HUB && !phantom_link_made(phantom_replica_state(r)))) return DSDN_OK;
    uint64_t start_ns = phantom_clock_ns();
    int rc = phantom_log_draft_checkpoint(&r->log, r->node->options->checkpoint_every, error);
    phantom_node_spend(r->node, PHANTOM_STAGE_CHECKPOINTS, start_ns);
    return rc;
}

static int on_applied(void *self, const struct dsdn_prepared *batch, struct dsdn_error *error)
{
    struct phantom_replica *r = self;
    const struct dsdn_state *s = phantom_replica_state(r);
    uint64_t ended = r->epoch;
    if (r->shard == PHANTOM_HUB) phantom_mint_restrict(s);
    phantom_duties_applied(r->node->duties, r->shard, batch);
    int rc = record_batch(r, batch, error);
    if (!rc) rc = phantom_links_applied(r->node->links, r->log.engine, error);
    if (!rc) rc = draft_checkpoint(r, error);
    r->epoch = dsdn_head(s)->quorum_set;
    if (rc || r->epoch == ended) return rc;
    dsdn_line(&r->node->options->lines, DSDN_DEBUG, "shards", "shard %u begins epoch %" PRIu64 " at batch %" PRIu64, r->shard, r->epoch,
              dsdn_head(s)->sequence);
    return phantom_vertices_end_epoch(r->store, ended, dsdn_head(s)->sequence, error);
}

static int on_replayed(void *self, const struct dsdn_engine *e, const struct dsdn_prepared *p, const struct dsdn_record *record,
                       struct dsdn_error *error)
{
    (void)e, (void)record;
    return on_applied(self, p, error);
}

static void count_finished(struct phantom_replica *r)
{
    uint64_t now_ms = clock_ticks();
    size_t done = 0;
    for (struct unfinished item; done < r->unfinished.len; done += sizeof item) {
        memcpy(&item, r->unfinished.bytes + done, sizeof item);
        if (item.sequence >= r->log.durable) break;
        if (item.submitted_ms) phantom_histogram_add(&r->node->finality, (now_ms - item.submitted_ms) * 1000000);
        r->node->events += item.events;
        r->node->anchors += item.anchors;
    }
    r->unfinished.len -= done;
    if (done) memmove(r->unfinished.bytes, r->unfinished.bytes + done, r->unfinished.len);
}

/* The vertices go first, so that every batch on disk can be derived from them. */
static int sync_log(struct phantom_replica *r, struct dsdn_error *error)
{
    if (r->log.durable == r->log.next) return DSDN_OK;
    uint64_t start_ns = phantom_clock_ns();
    int rc = phantom_vertices_sync(r->store, error);
    if (!rc) rc = phantom_log_sync(&r->log, error);
    phantom_node_spend(r->node, PHANTOM_STAGE_SYNC, start_ns);
    count_finished(r);
    return rc;
}

/* ---- the other callbacks of the seat ---- */

static void on_send(void *self, uint32_t peer, const uint8_t *message, size_t len)
{
    struct phantom_replica *r = self;
    phantom_peers_send(r->node->peers, peer, r->shard, (struct dsdn_view){message, len});
}

static int on_put(void *self, const uint8_t key[PHANTOM_STORE_KEY_LEN], const uint8_t *value, size_t len, struct dsdn_error *error)
{
    struct phantom_replica *r = self;
    return phantom_vertices_put(r->store, key, (struct dsdn_view){value, len}, error);
}

static int on_get(void *self, const uint8_t key[PHANTOM_STORE_KEY_LEN], struct dsdn_view *value, struct dsdn_error *error)
{
    struct phantom_replica *r = self;
    return phantom_vertices_get(r->store, key, value, error);
}

static int on_sync(void *self, struct dsdn_error *error)
{
    struct phantom_replica *r = self;
    uint64_t start_ns = phantom_clock_ns();
    int rc = phantom_vertices_sync(r->store, error);
    phantom_node_spend(r->node, PHANTOM_STAGE_SYNC, start_ns);
    return rc;
}

static int on_certified(void *self, uint64_t sequence, struct dsdn_view batch, struct dsdn_view certificate, struct dsdn_error *error)
{
    struct phantom_replica *r = self;
    (void)sequence;
    return phantom_log_append(&r->log, batch, certificate, error);
}

static int on_read(void *self, uint64_t sequence, struct dsdn_view *batch, struct dsdn_view *certificate, struct dsdn_error *error)
{
    struct phantom_replica *r = self;
    struct dsdn_record record;
    int rc = sequence >= r->log.durable && sequence < r->log.next ? sync_log(r, error) : DSDN_OK;
    if (!rc) rc = phantom_log_read(&r->log, sequence, &record, error);
    if (rc) return rc;
    *batch = (struct dsdn_view){record.batch, record.len};
    *certificate = record.certificate;
    return DSDN_OK;
}

static void tell_fault(const struct phantom_replica *r, const uint8_t seat[32], const char *fault)
{
    char key[65];
    dsdn_hex_encode(seat, 32, key);
    dsdn_line(&r->node->options->lines, DSDN_WARN, "shards", "seat %s %s in shard %u", key, fault, r->shard);
}

static void on_equivocated(void *self, const struct phantom_equivocation *evidence)
{
    struct phantom_replica *r = self;
    tell_fault(r, evidence->seat, "equivocated");
    phantom_duties_equivocated(r->node->duties, r->shard, evidence);
}

static void on_invalid(void *self, const struct phantom_vertex *vertex, const struct phantom_payload *payload, uint32_t index,
                       const struct phantom_vertex *child)
{
    struct phantom_replica *r = self;
    if (child) tell_fault(r, child->seat, "voted for an invalid vertex");
    else tell_fault(r, vertex->seat, "signed an invalid event");
    phantom_duties_invalid(r->node->duties, r->shard, vertex, payload, index, child);
}

/* An event that was submitted here and is no longer admitted leaves the pool, so this is its outcome. */
static bool on_admit(void *self, const struct dsdn_frame *event)
{
    struct phantom_replica *r = self;
    const struct dsdn_state *s = phantom_replica_state(r);
    dsdn_outcome refusal = phantom_preview(s, event->type, event->payload, event->len);
    uint8_t id[32];
    if (refusal == DSDN_OUTCOME_OK) return true;
    phantom_duties_refused(r->node->duties, r->shard, event, clock_ticks());
    phantom_event_id(event->type, (struct dsdn_view){event->payload, event->len}, id);
    struct phantom_outcome *o = phantom_outcomes_find(r->outcomes, id);
    if (!o || !o->pending) return false;
    o->pending = false;
    o->outcome = refusal;
    o->sequence = dsdn_head(s)->sequence - 1;
    o->index = phantom_ledger(s)->index;
    return false;
}

/* ---- the node's side ---- */

static int open_files(struct phantom_replica *r, const struct dsdn_genesis *genesis, struct dsdn_error *error)
{
    const struct phantom_node_options *o = r->node->options;
    const struct phantom_vertices_options store = {
        .write = true, .header_cache = o->header_cache, .payload_cache = o->payload_cache, .stats = &r->node->reads};
    const struct dsdn_replay_options replay = {.trust_checked = true, .skip = DSDN_CHECK_ALL, .applied = on_replayed, .self = r};
    char dir[PATH_MAX];
    int rc = phantom_log_open(&r->log, phantom_home_shard(o->dir, r->shard, dir), genesis, error);
    if (!rc && r->log.next > r->log.first && !phantom_home_has(dir, "vertices/data.mdb"))
        dsdn_line(&o->lines, DSDN_WARN, "shards", "the vertices of shard %u are missing; a seat that has lost them can equivocate", r->shard);
    if (!rc) rc = phantom_vertices_open(dir, &store, &r->store, error);
    if (!rc) rc = phantom_log_restore(&r->log, &r->catalogue, error);
    if (rc) return rc;
    r->epoch = dsdn_head(phantom_replica_state(r))->quorum_set;
    if (r->shard == PHANTOM_HUB) phantom_mint_restrict(phantom_replica_state(r));
    return phantom_log_replay(&r->log, &replay, error);
}

static int open_seat(struct phantom_replica *r, struct dsdn_error *error)
{
    const struct phantom_node *n = r->node;
    const struct phantom_host host = {.self = r,
                                      .send = on_send,
                                      .put = on_put,
                                      .get = on_get,
                                      .sync = on_sync,
                                      .applied = on_applied,
                                      .certified = on_certified,
                                      .read = on_read,
                                      .equivocated = on_equivocated,
                                      .invalid = on_invalid,
                                      .admit = on_admit};
    struct phantom_seat_options options = {.key = &n->keys.seat, .witness_ms = n->options->witness_ms, .batches_only = n->options->light};
    options.signer = phantom_remote_signer(n->remote);
    if (!options.witness_ms) options.witness_ms = r->shard == PHANTOM_HUB ? HUB_WITNESS_MS : SHARD_WITNESS_MS;
    if (n->options->keep_vertices) options.patience_ms = KEEPER_PATIENCE_MS;
    int rc = phantom_vertices_first_epoch(r->store, &options.first_epoch, error);
    if (!rc) rc = phantom_vertices_finish_pruning(r->store, r->epoch, error);
    if (!rc) rc = phantom_seat_new(r->log.engine, &host, &options, &r->seat, error);
    for (uint32_t peer = 0; !rc && n->peers && peer < PHANTOM_PEERS_MAX; peer++)
        if (phantom_peers_is_up(n->peers, peer)) phantom_seat_peer(r->seat, peer, true);
    return rc ? rc : phantom_seat_tick(r->seat, clock_ticks(), error);
}

int phantom_replica_open(struct phantom_node *node, uint32_t shard, const struct dsdn_genesis *genesis, struct phantom_replica **replica,
                         struct dsdn_error *error)
{
    struct phantom_replica *r = calloc(1, sizeof *r);
    if (r) r->outcomes = phantom_outcomes_new(PHANTOM_OUTCOMES_KEPT);
    if (!r || !r->outcomes) {
        free(r);
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for shard %u", shard);
    }
    r->node = node;
    r->shard = (uint8_t)shard;
    r->catalogue = phantom_catalogue;
    r->catalogue.check = timed_check;
    int rc = open_files(r, genesis, error);
    if (!rc) rc = phantom_remote_add_shard(node->remote, shard, genesis, error);
    if (!rc) rc = open_seat(r, error);
    if (!rc) dsdn_line(&node->options->lines, DSDN_INFO, "shards", "following shard %u from batch %" PRIu64, shard, r->log.next);
    if (rc) phantom_replica_close(r);
    *replica = rc ? NULL : r;
    return rc;
}

void phantom_replica_close(struct phantom_replica *r)
{
    if (!r) return;
    if (r->seat) phantom_seat_free(r->seat);
    phantom_vertices_close(r->store);
    phantom_log_close(&r->log);
    phantom_outcomes_free(r->outcomes);
    dsdn_buffer_free(&r->bitmap);
    dsdn_buffer_free(&r->unfinished);
    free(r);
}

/* Once the log has the end of an epoch, its vertices only serve peers that are a little behind.  Evidence is made when a vertex arrives. */
static int prune(struct phantom_replica *r, uint64_t now_ms, struct dsdn_error *error)
{
    uint64_t kept = phantom_profile(phantom_replica_state(r))->unbonding_anchors;
    if (kept > VERTICES_KEPT_BATCHES) kept = VERTICES_KEPT_BATCHES;
    if (r->node->options->keep_vertices || now_ms - r->pruned_ms < PRUNE_MS || r->log.durable < kept) return DSDN_OK;
    r->pruned_ms = now_ms;
    return phantom_vertices_prune(r->store, r->log.durable - kept, error);
}

static void tell_stall(struct phantom_replica *r, uint64_t now_ms)
{
    const struct phantom_node *n = r->node;
    uint64_t waited_ms = now_ms - r->grown_ms;
    if (!r->grown_ms || r->log.next != r->grown_to) {
        if (r->stalled) dsdn_line(&n->options->lines, DSDN_INFO, "shards", "shard %u continues after %" PRIu64 " s", r->shard, waited_ms / 1000);
        r->has_grown = r->grown_ms != 0;
        r->grown_to = r->log.next;
        r->grown_ms = now_ms;
        r->stalled = false;
    } else if (!r->stalled && waited_ms >= STALL_MS + 4 * (uint64_t)n->options->witness_ms) {
        r->stalled = true;
        dsdn_line(&n->options->lines, DSDN_WARN, "shards",
                  "shard %u has waited %" PRIu64 " s for batch %" PRIu64 " in epoch %" PRIu64 "; it needs more than two thirds of its seats, and this node has %u peers",
                  r->shard, waited_ms / 1000, r->log.next, r->epoch, phantom_peers_count(n->peers));
    }
}

int phantom_replica_tick(struct phantom_replica *r, struct dsdn_error *error)
{
    uint64_t now_ms = clock_ticks();
    int rc = phantom_seat_tick(r->seat, now_ms, error);
    if (!rc) rc = sync_log(r, error);
    if (!rc) rc = phantom_log_publish_checkpoint(&r->log, error);
    if (!rc) tell_stall(r, now_ms);
    return rc ? rc : prune(r, now_ms, error);
}

int phantom_replica_submit(struct phantom_replica *r, const struct dsdn_frame *event, uint8_t id[32], dsdn_outcome *refusal,
                           struct dsdn_error *error)
{
    phantom_event_id(event->type, (struct dsdn_view){event->payload, event->len}, id);
    struct phantom_outcome *o = phantom_outcomes_find(r->outcomes, id);
    *refusal = DSDN_OUTCOME_OK;
    if (o && !o->pending && o->outcome == DSDN_OUTCOME_OK) return DSDN_OK;
    /* An accepted event costs its sender nothing, so a costly one is previewed only once while it waits. */
    bool previewed = o && o->pending && phantom_seats_costly(event->type);
    if (!previewed)
        *refusal = phantom_preview(phantom_replica_state(r), event->type, event->payload, event->len);
    if (*refusal != DSDN_OUTCOME_OK) return DSDN_OK;
    int rc = phantom_seat_submit(r->seat, event->type, event->version, event->payload, event->len, error);
    if (rc) return rc;
    if (!o) o = phantom_outcomes_add(r->outcomes, id);
    if (!o->pending) o->submitted_ms = clock_ticks();
    o->pending = true;
    return DSDN_OK;
}

int phantom_replica_scan(struct phantom_replica *r, uint64_t *next, size_t most,
                         int (*found)(void *self, const struct dsdn_prepared *batch, uint32_t op, struct dsdn_error *error), void *self,
                         struct dsdn_error *error)
{
    struct dsdn_prepared batch = {0};
    int rc = DSDN_OK;
    for (size_t bytes = 0; !rc && most && bytes < SCAN_BYTES; most--) {
        struct dsdn_record record;
        struct dsdn_view bitmap;
        rc = phantom_vertices_next_applied(r->store, next, &bitmap, error);
        if (rc == DSDN_E_NOT_FOUND || (!rc && *next >= r->log.durable)) {
            *next = r->log.durable;
            rc = DSDN_OK;
            break;
        }
        if (!rc) rc = phantom_log_read(&r->log, (*next)++, &record, error);
        if (!rc) rc = dsdn_prepare(&batch, &phantom_catalogue, 0, record.batch, record.len, error);
        if (!rc) bytes += record.len;
        for (uint32_t op = 0; !rc && op < batch.op_cnt && op / 8 < bitmap.len; op++)
            if (bitmap.bytes[op / 8] >> op % 8 & 1) rc = found(self, &batch, op, error);
    }
    dsdn_prepared_free(&batch);
    return rc;
}
