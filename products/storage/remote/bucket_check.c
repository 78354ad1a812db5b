/* bucket_check.c: challenges the holders of a pack or volume, and gives spare copies where they are due
 * (docs/explanation/placement.md).
 *
 * A check takes one chunk at a time.  Each phase starts transfers, and the next one begins when they have all
 * ended.  A spare copy passes through a small window from the holders to its node, so a check needs no local
 * file. */
#include "products/storage/remote/bucket_remote_private.h"

#include "log/chunk_sections.h"
#include "net/clock.h"
#include "roles/storage/queries.h"
#include "sinks/transfer/find.h"

#include <sodium.h>
#include <stdlib.h>
#include <sys/param.h>

enum {
    CHALLENGES = 8, /* for each holder of a small chunk, which a node stores whole or not at all */
    PROBE_MS = 3000,
    WINDOW_LEAVES = 16,
};

enum phase {
    PHASE_NEXT_CHUNK,
    PHASE_CHALLENGES,
    PHASE_PROBE,  /* is the node for a spare copy there? */
    PHASE_HASHES, /* from the holders */
    PHASE_SPARE,
};

struct relay {
    uint8_t hashes[DSDN_LARGE_LEAVES_MAX][32];
    uint8_t window[WINDOW_LEAVES][DSDN_LEAF_BYTES];
    uint32_t first, end; /* the leaves that the window has, or is to get */
    bool due;            /* they are yet to be requested */
    dsdn_transfer_id fetch;
    struct dsdn_error failure;
};

struct checking {
    struct checking *next;
    struct remote *remote;
    struct remote_check *check;
    struct dsdn_natural natural, logged; /* the second has no census, like the nodes */
    uint32_t refusal_cnt;

    uint32_t index; /* in the volume */
    uint8_t key[32];
    struct contact {
        uint8_t node[32];
        bool given;
    } contacts[DSDN_SPARE_NODES]; /* that were asked to keep this chunk, the current one last */
    uint32_t contact_cnt;
    struct relay *relay;

    enum phase phase;
    uint64_t probed_ms;
    dsdn_transfer_id ids[DSDN_HOLDER_MAX * CHALLENGES];
    uint32_t running;
    struct dsdn_error result; /* of the last of them that failed */
};

static struct dsdn_client *client_of(const struct checking *c)
{
    return c->remote->options.transfers;
}

static int no_memory(struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
}

/* The current one, or DSDN_NO_ROW. */
static uint32_t chunk_row(const struct checking *c)
{
    const struct dsdn_state *s = remote_state(c->remote);
    const struct remote_check *check = c->check;
    if (check->volume)
        return remote_standing_chunk(s, remote_volume_row(s, &check->bucket, check->volume), c->index);
    return remote_standing_chunk(s, remote_container_row(s, &check->bucket, check->pack),
                                 (uint32_t)(check->pack % BUCKET_SLOTS));
}

static struct dsdn_fetch question(const struct checking *c, uint32_t chunk, const uint8_t node[32])
{
    const struct dsdn_row_chunk *k = dsdn_chunk_at(remote_state(c->remote), chunk);
    return (struct dsdn_fetch){
        .chunk = k->chunk, .leaf_root = k->leaf_root, .size = k->size, .nodes = node, .node_cnt = 1};
}

/* Counts the transfer whose start has returned `rc`. */
static int await(struct checking *c, enum phase phase, int rc)
{
    c->phase = phase;
    c->result.code = DSDN_OK;
    c->running += !rc;
    return rc;
}

static void stop_transfers(struct checking *c)
{
    while (c->running) dsdn_client_stop(client_of(c), c->ids[--c->running]);
    if (c->relay && c->relay->fetch) dsdn_client_stop(client_of(c), c->relay->fetch);
    free(c->relay);
    c->relay = NULL;
}

/* ---- challenges ---- */

static int challenge(struct checking *c, const struct dsdn_fetch *ask, struct dsdn_error *error)
{
    bool large = dsdn_size_is_large(ask->size);
    int rc = DSDN_OK;
    for (uint32_t cnt = large ? 1 : MIN(dsdn_leaves(ask->size), CHALLENGES); !rc && cnt; cnt--) {
        uint8_t random[32];
        randombytes_buf(random, sizeof random);
        rc = (large ? dsdn_client_audit : dsdn_client_challenge)(client_of(c), ask, random, clock_ticks(),
                                                                 &c->ids[c->running], error);
        rc = await(c, PHASE_CHALLENGES, rc);
    }
    return rc;
}

static int challenge_holders(struct checking *c, uint32_t chunk, struct dsdn_error *error)
{
    const struct dsdn_state *s = remote_state(c->remote);
    const struct dsdn_row_chunk *k = dsdn_chunk_at(s, chunk);
    uint32_t live = 0, copies = dsdn_object_at(s, k->object)->rf;
    int rc = DSDN_OK;
    memcpy(c->key, k->chunk, 32);
    c->contact_cnt = 0;
    for (uint32_t i = 0; !rc && i < k->holders_cnt; i++) {
        uint32_t replica = dsdn_query_replica(s, chunk, k->holders[i]);
        if (replica == DSDN_NO_ROW || dsdn_replica_at(s, replica)->state != DSDN_REPLICA_LIVE) continue;
        const struct dsdn_fetch ask = question(c, chunk, dsdn_replica_at(s, replica)->node);
        rc = challenge(c, &ask, error);
        live++;
    }
    return rc || live >= copies
               ? rc
               : dsdn_fail(error, DSDN_E_IO, "a chunk has %u of its %u copies", live, copies);
}

/* ---- sending a spare copy ---- */

static struct contact *current_contact(struct checking *c)
{
    return &c->contacts[c->contact_cnt - 1];
}

/* With an empty window it fetches only the hashes. */
static int fetch_window(struct checking *c, uint32_t chunk, dsdn_transfer_id *id, struct dsdn_error *error)
{
    uint8_t nodes[DSDN_CLIENT_HOLDERS][32] = {{0}}, all[DSDN_LARGE_LEAVES_MAX / 8];
    struct dsdn_fetch fetch = question(c, chunk, nodes[0]);
    fetch.node_cnt = dsdn_find_holders(remote_state(c->remote), chunk, c->remote->options.zone, nodes);
    fetch.offset = c->relay->first * DSDN_LEAF_BYTES;
    fetch.len = MIN(fetch.size - fetch.offset, (c->relay->end - c->relay->first) * DSDN_LEAF_BYTES);
    if (!fetch.len) fetch.have = memset(all, 0xff, sizeof all);
    c->relay->due = false;
    return dsdn_client_fetch(client_of(c), &fetch, clock_ticks(), id, error);
}

static int read_leaf(void *user, uint32_t leaf, const uint8_t **bytes)
{
    struct checking *c = user;
    struct relay *relay = c->relay;
    if (relay->due || relay->fetch || relay->failure.code) return DSDN_E_AGAIN;
    if (leaf >= relay->first && leaf < relay->end) {
        *bytes = relay->window[leaf - relay->first];
        return DSDN_OK;
    }
    relay->first = leaf;
    relay->end = leaf + WINDOW_LEAVES;
    relay->due = c->remote->ended = true;
    return DSDN_E_AGAIN;
}

static int push_spare(struct checking *c, uint32_t chunk, struct dsdn_error *error)
{
    const struct dsdn_state *s = remote_state(c->remote);
    const struct dsdn_row_chunk *k = dsdn_chunk_at(s, chunk);
    const struct dsdn_push push = {.chunk = k->chunk,
                                   .node = current_contact(c)->node,
                                   .offer = {.object = dsdn_object_at(s, k->object)->root,
                                             .content = dsdn_chunk_content(k),
                                             .index = DSDN_OFFER_SPARE,
                                             .size = k->size,
                                             .hashes = c->relay->hashes[0]},
                                   .read = read_leaf,
                                   .others = true,
                                   .user = c};
    return await(c, PHASE_SPARE, dsdn_client_push(client_of(c), &push, clock_ticks(), c->ids, error));
}

/* ---- choosing nodes for spare copies ---- */

/* A light client's row numbers may change between turns, so contacts are kept by ID. */
static struct dsdn_spares contact_rows(const struct checking *c, bool only_given)
{
    struct dsdn_spares rows = {.cnt = 0};
    for (uint32_t i = 0; i < c->contact_cnt; i++)
        if (!only_given || c->contacts[i].given)
            rows.node[rows.cnt++] = dsdn_node_find(remote_state(c->remote), c->contacts[i].node);
    return rows;
}

/* Goes on to the next chunk if this one is safe, and otherwise probes a node. */
static int judge_exposure(struct checking *c, uint32_t chunk, struct dsdn_error *error)
{
    const struct dsdn_state *s = remote_state(c->remote);
    const struct dsdn_spares given = contact_rows(c, true), asked = contact_rows(c, false);
    if (!dsdn_chunk_exposed(&c->natural, s, chunk, NULL) ||
        !dsdn_chunk_exposed(&c->natural, s, chunk, &given)) {
        c->phase = PHASE_NEXT_CHUNK;
        c->index++;
        return DSDN_OK;
    }
    uint32_t node = dsdn_spare_next(&c->natural, s, chunk, &asked, &given);
    if (node == DSDN_NO_ROW)
        return dsdn_fail(
            error, DSDN_E_IO,
            "the sequencer may have chosen all its nodes, and too few of the others took a spare copy");
    struct contact *contact = &c->contacts[c->contact_cnt++];
    memcpy(contact->node, c->natural.nodes[node].id, 32);
    contact->given = false;
    const struct dsdn_fetch ask = question(c, chunk, contact->node);
    c->probed_ms = clock_ticks();
    return await(c, PHASE_PROBE, dsdn_client_have(client_of(c), &ask, c->probed_ms, c->ids, error));
}

static int after_probe(struct checking *c, uint32_t chunk, struct dsdn_error *error)
{
    uint32_t node = dsdn_node_find(remote_state(c->remote), current_contact(c)->node);
    if (c->result.code == DSDN_E_IO || c->result.code == DSDN_E_AGAIN) {
        if (node != DSDN_NO_ROW) c->natural.nodes[node].excused = true;
        return judge_exposure(c, chunk, error);
    }
    if (!(c->relay = calloc(1, sizeof *c->relay))) return no_memory(error);
    return await(c, PHASE_HASHES, fetch_window(c, chunk, c->ids, error));
}

static int after_spare(struct checking *c, uint32_t chunk, struct dsdn_error *error)
{
    const struct dsdn_state *s = remote_state(c->remote);
    uint32_t node = dsdn_node_find(s, current_contact(c)->node);
    stop_transfers(c);
    current_contact(c)->given = !c->result.code;
    if (c->result.code && !dsdn_natural_update(&c->logged, s)) return no_memory(error);
    if (c->result.code && dsdn_spare_candidate(&c->logged, s, chunk, node))
        dsdn_spare_refused(&c->natural, node, c->result.code, &c->refusal_cnt);
    return judge_exposure(c, chunk, error);
}

/* ---- the life of a check ---- */

static int next_phase(struct checking *c, uint32_t chunk, struct dsdn_error *error)
{
    if (c->phase == PHASE_NEXT_CHUNK) return challenge_holders(c, chunk, error);
    c->natural.census =
        censuses_find(&c->remote->censuses, c->check->volume ? c->check->volume : c->check->pack);
    if (!dsdn_natural_update(&c->natural, remote_state(c->remote))) return no_memory(error);
    if (c->phase == PHASE_PROBE) return after_probe(c, chunk, error);
    if (c->phase == PHASE_SPARE) return after_spare(c, chunk, error);
    if (c->result.code) return dsdn_fail(error, DSDN_E_IO, "%s", c->result.message);
    return c->phase == PHASE_HASHES ? push_spare(c, chunk, error) : judge_exposure(c, chunk, error);
}

/* AGAIN: it goes on. */
static int advance(struct checking *c, uint64_t now_ms, struct dsdn_error *error)
{
    const struct dsdn_state *s = remote_state(c->remote);
    if (c->relay && c->relay->failure.code)
        return dsdn_fail(error, DSDN_E_IO, "%s", c->relay->failure.message);
    if (c->phase == PHASE_PROBE && c->running && now_ms >= c->probed_ms + PROBE_MS) {
        stop_transfers(c);
        c->result.code = DSDN_E_AGAIN;
    }
    while (!c->running || (c->relay && c->relay->due)) {
        uint32_t chunk = chunk_row(c);
        if (chunk == DSDN_NO_ROW ||
            (c->phase != PHASE_NEXT_CHUNK && !dsdn_equal32(dsdn_chunk_at(s, chunk)->chunk, c->key)))
            return dsdn_fail(error, DSDN_E_NOT_FOUND, "the log does not have all of it");
        if (c->running ? fetch_window(c, chunk, &c->relay->fetch, error) : next_phase(c, chunk, error))
            return DSDN_E_IO;
        c->remote->ended = true; /* new transfers need a turn */
        if (c->index ==
            (c->check->volume ? dsdn_object_at(s, dsdn_chunk_at(s, chunk)->object)->chunk_count : 1))
            return DSDN_OK;
    }
    return DSDN_E_AGAIN;
}

static void release(struct remote *r, struct checking *c)
{
    struct checking **link = &r->checks;
    while (*link != c) link = &(*link)->next;
    *link = c->next;
    stop_transfers(c);
    dsdn_natural_free(&c->natural);
    dsdn_natural_free(&c->logged);
    c->check->transfer = NULL;
    free(c);
}

static void step(struct checking *c, uint64_t now_ms)
{
    struct remote_check *check = c->check;
    struct dsdn_error why = DSDN_ERROR_INIT;
    if ((check->code = advance(c, now_ms, &why)) == DSDN_E_AGAIN) return;
    if (check->code)
        dsdn_fail(&check->error, check->code, "%s has not passed its check: %s",
                  remote_label(check->pack, check->volume).text, why.message);
    c->remote->ended = true;
    release(c->remote, c);
}

static void begin_check(void *self, struct remote_check *check)
{
    struct remote *r = self;
    struct checking *c = check->transfer = malloc(sizeof *c);
    if (!c) {
        check->code = dsdn_fail(&check->error, DSDN_E_IO, "out of memory for a check");
        return;
    }
    *c = (struct checking){.next = r->checks, .remote = r, .check = check};
    r->checks = c;
    step(c, clock_ticks());
}

static void cancel_check(void *self, struct remote_check *check)
{
    if (check->transfer) release(self, check->transfer);
}

static void take_relayed(struct relay *relay, const struct dsdn_client_out *out)
{
    if (out->what == DSDN_CLIENT_LEAF)
        memcpy(relay->window[out->leaf - relay->first], out->bytes.bytes, out->bytes.len);
    if (out->what != DSDN_CLIENT_DONE) return;
    relay->fetch = 0;
    if (out->code) relay->failure = *out->error;
}

static void take(struct checking *c, uint32_t at, const struct dsdn_client_out *out)
{
    if (out->what == DSDN_CLIENT_LEAVES && c->relay)
        memcpy(c->relay->hashes + out->leaf, out->bytes.bytes, out->bytes.len);
    if (out->what != DSDN_CLIENT_DONE) return;
    if (out->code) c->result = *out->error;
    if (out->code && c->phase == PHASE_CHALLENGES) remote_doubt(c->remote, c->key, out->node);
    c->ids[at] = c->ids[--c->running];
    c->remote->ended |= !c->running;
}

bool remote_checks_take(struct remote *r, const struct dsdn_client_out *out)
{
    for (struct checking *c = r->checks; c; c = c->next) {
        if (c->relay && c->relay->fetch == out->transfer) return take_relayed(c->relay, out), true;
        for (uint32_t i = 0; i < c->running; i++)
            if (c->ids[i] == out->transfer) return take(c, i, out), true;
    }
    return false;
}

void remote_checks_turn(struct remote *r, uint64_t now_ms)
{
    for (struct checking *c = r->checks, *next; c; c = next) {
        next = c->next;
        step(c, now_ms);
    }
}

void remote_checks_open(struct remote *r)
{
    r->calls.check = begin_check;
    r->calls.cancel_check = cancel_check;
}

void remote_checks_close(struct remote *r)
{
    while (r->checks) release(r, r->checks);
    censuses_free(&r->censuses);
}
