/* seat.c: the life of a seat and of its epochs, and the dispatch of messages. */
#include <stdlib.h>

#include "products/phantom/seat/internal.h"

#include "log/array.h"

enum { SYNC_MS = 1000 };

int phantom_seat_stop(struct phantom_seat *seat, int rc)
{
    if (rc && !seat_stopped(seat)) dsdn_fail(&seat->failure, rc, "%s", dsdn_error_text(rc));
    return rc;
}

int phantom_seat_out_of_memory(struct phantom_seat *seat)
{
    return dsdn_fail(&seat->failure, DSDN_E_NO_MEMORY, "no memory for the consensus of shard %llu",
                     (unsigned long long)phantom_profile(seat->state)->shard);
}

static int report(const struct phantom_seat *seat, struct dsdn_error *error)
{
    if (seat_stopped(seat) && error) *error = seat->failure;
    return seat->failure.code;
}

uint8_t *phantom_buffer_add(struct phantom_seat *seat, struct buffer *buffer, const void *bytes, size_t len)
{
    /* One byte more, so that even the end of an empty buffer is not NULL. */
    if (!ARRAY_RESERVE(buffer->bytes, buffer->cap, buffer->len + len + 1)) return phantom_seat_out_of_memory(seat), NULL;
    uint8_t *end = buffer->bytes + buffer->len;
    if (bytes) memcpy(end, bytes, len);
    buffer->len += len;
    return end;
}

void phantom_out_begin(struct phantom_seat *seat, enum message_type type, uint64_t number)
{
    uint8_t head[9] = {(uint8_t)type};
    dsdn_store64(head + 1, number);
    seat->out.len = 0;
    phantom_out_add(seat, head, sizeof head);
}

void phantom_out_add(struct phantom_seat *seat, const void *bytes, size_t len)
{
    phantom_buffer_add(seat, &seat->out, bytes, len);
}

/* A seat that has stopped sends nothing, so a vertex that could not be synced never leaves it. */
void phantom_out_send(struct phantom_seat *seat, uint32_t peer)
{
    if (seat->peers[peer].up && !seat_stopped(seat)) seat->host.send(seat->host.self, peer, seat->out.bytes, seat->out.len);
}

void phantom_out_broadcast(struct phantom_seat *seat)
{
    for (uint32_t peer = 0; peer < seat->peer_end; peer++)
        if (!seat->peers[peer].batches_only) phantom_out_send(seat, peer);
}

static void epoch_end(struct phantom_seat *seat)
{
    phantom_pull_forget(seat, NO_PEER);
    phantom_dag_free(seat->epoch.dag);
    for (uint32_t i = 0; i < PHANTOM_SEATS_MAX; i++) free(seat->epoch.tips[i].step.bytes);
    free(seat->epoch.holders.bytes);
    memset(&seat->epoch, 0, sizeof seat->epoch);
}

void phantom_epoch_begin(struct phantom_seat *seat)
{
    epoch_end(seat);
    struct epoch *epoch = &seat->epoch;
    const struct phantom_row_profile *profile = phantom_profile(seat->state);
    epoch->id = dsdn_head(seat->state)->quorum_set;
    epoch->began_ms = epoch->moved_ms = seat->now_ms;
    epoch->located = true;
    phantom_members_current(seat->state, &epoch->members);
    bool may_serve = seat->options.key && epoch->id >= seat->options.first_epoch;
    epoch->position = may_serve ? phantom_members_find(&epoch->members, seat->key.public_key) : -1;
    if (!epoch->members.cnt || profile->coin_round < profile->first_votes + 2) {
        dsdn_fail(&seat->failure, DSDN_E_MALFORMED, "the shard needs a committee, and a coin_round of at least first_votes + 2");
        return;
    }
    epoch->dag = phantom_dag_new(epoch->members.cnt, (uint32_t)profile->first_votes, (uint32_t)profile->coin_round);
    if (!epoch->dag) phantom_seat_out_of_memory(seat);
    for (struct peer *peer = seat->peers; peer < seat->peers + seat->peer_end; peer++) {
        peer->vertex_lead = (struct lead){0};
        peer->page_back = peer->unsponsored = 0;
    }
    seat->pages = (struct fetch){.peer = seat->pages.peer};
    seat->status_due_ms = 0;
    phantom_pool_reroute(seat);
}

void phantom_seat_settle(struct phantom_seat *seat)
{
    while (!seat_stopped(seat)) {
        phantom_certify_flush(seat);
        if (seat_applied(seat) - seat->certified < UNCERTIFIED_MAX && phantom_derive_next(seat)) continue;
        if (!phantom_insert_stored(seat)) return;
    }
}

static void set_defaults(struct phantom_seat_options *options)
{
    if (!options->witness_ms) options->witness_ms = 1000;
    if (!options->vertex_ms) options->vertex_ms = 50;
    if (!options->retry_ms) options->retry_ms = 500;
    if (!options->patience_ms) options->patience_ms = 8 * options->retry_ms;
    if (!options->waiting_bytes) options->waiting_bytes = 4u << 20;
    if (!options->pool_bytes) options->pool_bytes = 32u << 20;
}

int phantom_seat_new(struct dsdn_engine *engine, const struct phantom_host *host, const struct phantom_seat_options *options,
                     struct phantom_seat **out, struct dsdn_error *error)
{
    struct phantom_seat *seat = calloc(1, sizeof *seat);
    *out = NULL;
    if (!seat) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a seat");
    seat->engine = engine;
    seat->state = dsdn_engine_state(engine);
    seat->host = *host;
    seat->options = *options;
    set_defaults(&seat->options);
    if (options->key) {
        seat->key = *options->key;
        seat->options.key = &seat->key;
    }
    memcpy(seat->genesis, dsdn_head(seat->state)->genesis, 32);
    seat->certified = seat_applied(seat);
    struct phantom_list *lists[] = {&seat->pool.fresh, &seat->pool.queued, &seat->pool.sent,
                                    &seat->waiting.all, &seat->waiting.ready, &seat->waiting.absent};
    for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++) phantom_list_init(lists[i]);

    seat->pool.by_leaf = seat->pool.by_subject = dsdn_hash_table_seeded(dsdn_engine_seed(engine));
    seat->waiting.by_id = seat->waiting.by_parent = seat->pool.by_leaf;
    seat->builder = dsdn_batch_builder_new();
    if (!options->skip_signatures) seat->keys = dsdn_key_cache_new(2 * PHANTOM_SEATS_MAX);
    if (seat->builder) phantom_epoch_begin(seat);
    else phantom_seat_out_of_memory(seat);
    int rc = report(seat, error);
    if (rc) phantom_seat_free(seat);
    else *out = seat;
    return rc;
}

void phantom_seat_free(struct phantom_seat *seat)
{
    if (!seat) return;
    epoch_end(seat);
    phantom_pool_free(seat);
    phantom_certify_free(seat);
    dsdn_hash_table_free(&seat->waiting.by_id);
    dsdn_hash_table_free(&seat->waiting.by_parent);
    for (uint32_t i = 0; i < PHANTOM_VERTEX_PARENTS_MAX; i++) free(seat->parents[i].step.bytes);
    free(seat->other.step.bytes);
    free(seat->out.bytes);
    free(seat->scratch.bytes);
    free(seat->stored.bytes);
    dsdn_prepared_free(&seat->prepared);
    dsdn_batch_builder_free(seat->builder);
    dsdn_key_cache_free(seat->keys);
    dsdn_sign_wipe(&seat->key);
    free(seat);
}

void phantom_seat_peer(struct phantom_seat *seat, uint32_t peer, bool up)
{
    if (peer >= PHANTOM_PEERS_MAX || seat->peers[peer].up == up) return;
    phantom_pull_forget(seat, peer);
    const struct peer old = seat->peers[peer];
    seat->peers[peer] = (struct peer){
        .up = up, .position = -1, .unsponsored = old.unsponsored, .muted_ms = old.muted_ms, .costly_ms = old.costly_ms};
    if (peer >= seat->peer_end) seat->peer_end = peer + 1;
    if (up && seat->started) phantom_status_send(seat, peer);
}

/* Advances the clock.  The first call resumes from the log and the store. */
static bool wake(struct phantom_seat *seat, uint64_t now_ms)
{
    if (now_ms > seat->now_ms) seat->now_ms = now_ms;
    if (!seat->started && !seat_stopped(seat)) {
        seat->started = true;
        seat->epoch.began_ms = seat->epoch.moved_ms = seat->inserted_ms = seat->now_ms;
        phantom_derive_locate(seat);
        phantom_seat_settle(seat);
    }
    return !seat_stopped(seat);
}

int phantom_seat_tick(struct phantom_seat *seat, uint64_t now_ms, struct dsdn_error *error)
{
    static void (*const jobs[])(struct phantom_seat *) = {phantom_pool_tick, phantom_certify_tick, phantom_make_tick,
                                                          phantom_pull_tick, phantom_catch_up_tick};
    wake(seat, now_ms);
    for (size_t i = 0; i < sizeof jobs / sizeof jobs[0] && !seat_stopped(seat); i++) jobs[i](seat);
    if (seat->now_ms >= seat->sync_due_ms) {
        seat->sync_due_ms = seat->now_ms + SYNC_MS;
        phantom_store_sync(seat);
    }
    return report(seat, error);
}

static int dispatch(struct phantom_seat *seat, uint32_t peer, const uint8_t *message, size_t len, struct dsdn_error *error)
{
    /* Every body starts with a u64. */
    static const struct {
        const char *name;
        int (*handle)(struct phantom_seat *, uint32_t, struct dsdn_view, struct dsdn_error *);
        size_t least, most;
    } types[MESSAGE_TYPE_END] = {
        [MESSAGE_STATUS] = {"STATUS", phantom_on_status, 26, 26},
        [MESSAGE_VERTEX] = {"VERTEX", phantom_on_vertex, 8, 8 + PHANTOM_VERTEX_HEADER_MAX + PHANTOM_VERTEX_PAYLOAD_MAX},
        [MESSAGE_WANT_VERTEX] = {"WANT_VERTEX", phantom_on_want_vertex, 40, 40},
        [MESSAGE_WANT_PAGE] = {"WANT_PAGE", phantom_on_want_page, 16, 16},
        [MESSAGE_PAGE] = {"PAGE", phantom_on_page, 16, PHANTOM_MESSAGE_MAX - 1},
        [MESSAGE_SIGNATURE] = {"SIGNATURE", phantom_on_signature, 113, 113},
        [MESSAGE_WANT_BATCHES] = {"WANT_BATCHES", phantom_on_want_batches, 8, 8},
        [MESSAGE_BATCHES] = {"BATCHES", phantom_on_batches, 8, PHANTOM_MESSAGE_MAX - 1},
        [MESSAGE_EVENTS] = {"EVENTS", phantom_on_events, 8, 8 + PHANTOM_VERTEX_PAYLOAD_MAX},
    };
    if (peer >= PHANTOM_PEERS_MAX || !seat->peers[peer].up) return dsdn_fail(error, DSDN_E_USAGE, "peer %u is not up", peer);
    uint8_t type = len && message[0] < MESSAGE_TYPE_END ? message[0] : 0;
    if (!types[type].handle) return dsdn_fail(error, DSDN_E_MALFORMED, "a message has no known type");
    if (len - 1 < types[type].least || len - 1 > types[type].most)
        return dsdn_fail(error, DSDN_E_MALFORMED, "a %s message cannot have %zu bytes", types[type].name, len);
    return types[type].handle(seat, peer, (struct dsdn_view){message + 1, len - 1}, error);
}

int phantom_seat_receive(struct phantom_seat *seat, uint32_t peer, const uint8_t *message, size_t len, uint64_t now_ms,
                         struct dsdn_error *error)
{
    int rc = wake(seat, now_ms) ? dispatch(seat, peer, message, len, error) : DSDN_OK;
    if (seat_stopped(seat)) return report(seat, error);
    if (rc) seat->counters.refused++;
    return rc;
}

void phantom_seat_status(const struct phantom_seat *seat, struct phantom_seat_status *status)
{
    const struct epoch *epoch = &seat->epoch;
    *status = seat->counters;
    status->epoch = epoch->id;
    status->seat_cnt = epoch->members.cnt;
    status->position = epoch->position;
    status->applied = seat_applied(seat);
    status->certified = seat->certified;
    status->round = epoch->log_round;
    status->forkers = epoch->dag ? phantom_dag_forkers(epoch->dag) : 0;
    status->forks = epoch->dag ? phantom_dag_fork_cnt(epoch->dag) : 0;
    status->unordered_vertices = epoch->unordered;
    status->waiting_vertices = seat->waiting.by_id.cnt;
    status->waiting_bytes = seat->waiting.bytes;
    status->pool_events = seat->pool.by_leaf.cnt;
    status->pool_bytes = seat->pool.bytes;
    for (const struct peer *peer = seat->peers; peer < seat->peers + seat->peer_end; peer++) {
        status->peer_cnt += peer->up;
        if (peer->certified > status->peers_certified) status->peers_certified = peer->certified;
    }
}

int phantom_seat_derive(struct phantom_seat *seat, struct dsdn_view *batch, struct dsdn_error *error)
{
    if (seat->started || seat->options.key || (!seat->auditing && seat_applied(seat)))
        return dsdn_fail(error, DSDN_E_USAGE, "deriving from stored vertices needs a new seat without a key, at genesis");
    seat->auditing = true;
    while (!seat_stopped(seat)) {
        if (phantom_derive_next(seat)) {
            *batch = (struct dsdn_view){seat->prepared.batch.bytes, seat->prepared.batch.len};
            return report(seat, error);
        }
        if (!phantom_insert_stored(seat) && !seat_stopped(seat))
            return dsdn_fail(error, DSDN_E_AGAIN, "the %llu stored vertices of epoch %llu decide no further batch",
                             (unsigned long long)seat->epoch.inserted, (unsigned long long)seat->epoch.id);
    }
    return report(seat, error);
}
