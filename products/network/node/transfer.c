/* transfer.c: sockets for chunks, in both directions, and what the node wants done about them. */
#include "products/network/node/private.h"

#include "net/port_taken.h"
#include "roles/dsdn.h"
#include "roles/protocol.h"
#include "sinks/node/midstates.h"

#include <stdlib.h>
#include <sys/random.h>

/* ---- requests of others ---- */

static void request_run(struct work_item *item)
{
    struct request *r = (struct request *)item;
    r->len = dsdn_serve_run(r->program->serve, &r->job, clock_ticks(), r->room);
}

static void request_done(struct work_item *item)
{
    struct request *r = (struct request *)item;
    struct node_service *p = r->program;
    if (r->job.store) dsdn_door_leave(p->door, &r->visit);
    reads_done(p, r);
    dsdn_serve_done(p->serve, &r->job);
    dsdn_carry_release(p->carrier, &r->in);
    dsdn_carry_reply(p->carrier, r->in.slot, r->len);
}

/* What the log has assigned is still taken.  A transfer has no room for a message, so the uploader gets that from the coordinator. */
static void refuse_upload_if_outdated(const struct node_service *p, struct request *r)
{
    bool brings = r->job.ask.kind == DSDN_ASK_OFFER || r->job.ask.kind == DSDN_ASK_PUT;
    if (brings && !r->visit.entry.given && dsdn_protocol_is_outdated(dsdn_head(host_state(&p->host))->version))
        r->visit.refusal = DSDN_E_AUTHORITY;
}

void node_request_serve(struct request *r, enum work_kind kind)
{
    struct node_service *p = r->program;
    if (r->job.ask.kind != DSDN_ASK_CREDIT) {
        dsdn_door_enter(p->door, host_state(&p->host), r->job.peer.id, &r->job.ask, &r->visit);
        refuse_upload_if_outdated(p, r);
        denying_judge(p, r);
        dsdn_holdback_judge(&p->holdback, host_state(&p->host), p->key.public_key, &r->visit, clock_ticks(),
                            &r->job);
        dsdn_results_init(&r->results, compute_dir(p), &r->visit.store);
        r->job.store = &r->results.store;
    }
    workers_add(p->host.jobs, kind, &r->item);
}

static void request_take(struct node_service *p, struct dsdn_carry_in *in)
{
    if (vitals_take_request(&p->host, p->carrier, in)) return;
    if (adoption_take_request(p, in)) return;
    struct request *r = &p->requests[in->slot];
    *r = (struct request){.item = {.run = request_run, .done = request_done},
                          .program = p,
                          .in = *in,
                          .room = dsdn_carry_room(p->carrier, in->slot)};
    bool waits = dsdn_serve_take(p->serve, in->bytes.bytes, in->bytes.len, in->from, clock_ticks(), &r->job);
    r->job.declines = node_declines(p);
    if (r->job.declines) p->declined_ms = clock_ticks();
    if (r->room && waits) {
        (r->job.ask.kind == DSDN_ASK_TAIL ? node_tails_take : reads_take)(p, r);
        return;
    }
    if (r->room) request_run(&r->item); /* without room there is no answer */
    request_done(&r->item);
}

/* ---- the node's own work ---- */

struct job_item {
    struct work_item item;
    struct node_service *program;
    struct dsdn_node_job *job;
    struct dsdn_carry_in in; /* what the job reads; empty: nothing */
};

static void job_run(struct work_item *item)
{
    struct job_item *j = (struct job_item *)item;
    dsdn_node_work(j->program->store, j->job);
}

static void job_done(struct work_item *item)
{
    struct job_item *j = (struct job_item *)item;
    dsdn_node_done(j->program->node, j->job, clock_ticks());
    dsdn_carry_release(j->program->carrier, &j->in);
    free(j);
}

/* in: an answer whose bytes the job reads, and keeps; or NULL. */
static void job_add(struct node_service *p, struct dsdn_node_job *job, struct dsdn_carry_in *in)
{
    struct job_item *j = malloc(sizeof *j);
    struct job_item here = {.item = {.run = job_run, .done = job_done}, .program = p, .job = job};
    if (j) {
        *j = here;
        if (in) j->in = *in, in->message = NULL;
        workers_add(p->host.jobs, WORK_HEAL, &j->item);
    } else { /* better late than never */
        job_run(&here.item);
        dsdn_node_done(p->node, job, clock_ticks());
    }
}

/* ---- fetches ---- */

static struct pin find_pin(void *self, const uint8_t node[32])
{
    const struct node_service *p = self;
    return pin_of(host_state(&p->host), node);
}

static bool address_of(void *self, const uint8_t node[32], char *out, size_t cap)
{
    const struct node_service *p = self;
    return follower_address(&p->host.follower, node, out, cap);
}

/* A decoded leaf is not part of the answer that completed it. */
static void leaf_job_add(struct node_service *p, struct dsdn_node_job *job, const struct dsdn_client_out *out)
{
    if (out->midstates) dsdn_node_leaf_midstates(job, out->midstates);
    job_add(p, job, out->decoded ? NULL : p->taken);
}

static void fetch_take(void *self, const struct dsdn_client_out *out)
{
    struct node_service *p = self;
    struct transfer *t = out->user;
    char hex[65];
    if (out->what == DSDN_CLIENT_EVIDENCE) {
        dsdn_hex_encode(out->node, 32, hex);
        dsdn_line(&p->host.lines, DSDN_WARN, "transfer",
                  "node %.16s sent signed data that does not belong to the chunk; submitting the evidence", hex);
        dsdn_node_evidence(p->node, out->node, out->bytes.bytes, out->bytes.len);
        return;
    }
    if (!t || compute_take(p, out) || !t->used) return;
    if (out->what == DSDN_CLIENT_LEAVES && t->large) {
        dsdn_node_section(p->node, t->chunk, out->leaf / DSDN_SECTION_LEAVES, out->bytes.bytes,
                          out->path.bytes);
    } else if (out->what == DSDN_CLIENT_LEAF && t->large) {
        struct dsdn_node_job *job =
            dsdn_node_large_leaf(p->node, t->chunk, out->leaf, out->bytes, out->hash, out->decoded);
        if (job) leaf_job_add(p, job, out);
        dsdn_serve_fetched(p->serve, t->chunk);
    } else if (out->what == DSDN_CLIENT_LEAVES) {
        dsdn_node_leaves(p->node, t->chunk, out->bytes.bytes, (uint32_t)out->bytes.len / 32);
    } else if (out->what == DSDN_CLIENT_LEAF && out->decoded) {
        dsdn_node_decoded_leaf(p->node, t->chunk, out->leaf, out->bytes.bytes, (uint32_t)out->bytes.len);
    } else if (out->what == DSDN_CLIENT_DONE && out->decoded) {
        t->used = false;
        dsdn_hex_encode(t->chunk, 32, hex);
        dsdn_line(&p->host.lines, out->code ? DSDN_WARN : DSDN_DEBUG, "transfer", "chunk %.16s: %s", hex,
                  out->code ? out->error->message : "decoded from other pieces");
        struct dsdn_node_job *job = dsdn_node_decoded(p->node, t->chunk, out->code, out->code ? out->error : NULL, clock_ticks());
        if (job) job_add(p, job, NULL);
    } else if (out->what == DSDN_CLIENT_LEAF) {
        struct dsdn_node_job *job =
            dsdn_node_leaf(p->node, t->chunk, out->leaf, out->bytes.bytes, (uint32_t)out->bytes.len);
        if (job) leaf_job_add(p, job, out);
    } else if (out->what == DSDN_CLIENT_DONE) {
        t->used = false;
        dsdn_hex_encode(t->chunk, 32, hex);
        dsdn_line(&p->host.lines, DSDN_DEBUG, "transfer", "chunk %.16s: %s", hex,
                  out->code && out->error ? out->error->message : "fetched");
        dsdn_node_fetched(p->node, t->chunk, out->code, out->error, clock_ticks());
    }
}

static bool fetch_ready(void *user)
{
    const struct transfer *t = user;
    return !t->large || dsdn_node_takes_leaves(t->node, t->chunk);
}

static void fetch_begin(struct node_service *p, const struct dsdn_node_out *out)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct transfer *t = p->transfers;
    while (t->used) t++; /* as many as the node fetches at the same time */
    struct dsdn_fetch fetch = {.chunk = out->chunk,
                               .leaf_root = out->leaf_root,
                               .size = out->size,
                               .offset = out->offset,
                               .len = out->len,
                               .nodes = out->sources[0],
                               .node_cnt = out->source_cnt,
                               .have = out->have,
                               .user = t,
                               .stripe = out->stripe,
                               .ready = fetch_ready,
                               .wants_midstates = dsdn_midstates_are_faster(),
                               .follows = out->follows};
    t->large = dsdn_size_is_large(out->size);
    t->node = p->node;
    memcpy(t->chunk, out->chunk, 32);
    int rc = dsdn_client_fetch(p->exchange.client, &fetch, clock_ticks(), &t->id, &why);
    t->used = !rc;
    if (rc) dsdn_node_fetched(p->node, t->chunk, rc, &why, clock_ticks());
}

static void fetch_stop(struct node_service *p, const uint8_t chunk[32])
{
    for (uint32_t i = 0; i < DSDN_NODE_FETCHES_MAX; i++)
        if (p->transfers[i].used && dsdn_equal32(p->transfers[i].chunk, chunk)) {
            dsdn_client_stop(p->exchange.client, p->transfers[i].id);
            p->transfers[i].used = false;
        }
}

/* ---- the loop's part ---- */

static void say(struct node_service *p, struct dsdn_view bundle, uint64_t now_ms)
{
    struct dsdn_node_counts counts;
    dsdn_node_counts(p->node, &counts);
    post_say(&p->host.post, bundle, counts.playing || counts.left_out, now_ms);
    relays_ask(&p->relays, &p->host, now_ms);
}

/* --post-budget does not apply, or the sequencer could use it up first.  Only a false result makes the node pay for this. */
static void say_challenges(struct host *h, struct dsdn_view bundle, uint64_t now_ms)
{
    if (host_aside(h)) post_say(&h->aside, bundle, true, now_ms);
}

int node_transfer_step(void *self, struct dsdn_error *error)
{
    struct node_service *p = self;
    struct dsdn_carry_in in;
    struct dsdn_node_out out;
    (void)error;
    while (dsdn_carry_next(p->carrier, &in)) {
        if (in.what == DSDN_CARRY_REQUEST) {
            request_take(p, &in); /* released when it is answered */
            continue;
        }
        p->taken = &in;
        dsdn_exchange_take(&p->exchange, &in, clock_ticks());
        p->taken = NULL;
        dsdn_carry_release(p->carrier, &in);
    }
    node_tails_step(p);
    reads_step(p);
    struct dsdn_node_view view = node_view(p);
    while (p->host.has_state && dsdn_node_next(p->node, &view, &out)) switch (out.what) {
        case DSDN_NODE_FETCH: fetch_begin(p, &out); break;
        case DSDN_NODE_STOP: fetch_stop(p, out.chunk); break;
        case DSDN_NODE_WORK: job_add(p, out.job, NULL); break;
        case DSDN_NODE_COMPUTE:
        case DSDN_NODE_REPLAY: compute_begin(p, &out); break;
        case DSDN_NODE_CEASE: compute_cease(p, out.workload); break;
        case DSDN_NODE_SAY:
            if (out.challenges)
                say_challenges(&p->host, out.bundle, view.now_ms);
            else
                say(p, out.bundle, view.now_ms);
            break;
        }
    compute_step(p);
    dsdn_exchange_step(&p->exchange, clock_ticks());
    return DSDN_OK;
}

static void on_stored(void *self, const uint8_t chunk[32])
{
    struct node_service *p = self;
    char hex[65];
    dsdn_hex_encode(chunk, 32, hex);
    dsdn_line(&p->host.lines, DSDN_DEBUG, "transfer", "chunk %.16s: uploaded by its owner", hex);
    dsdn_node_stored(p->node, chunk);
}

static void on_full(void *self, const uint8_t chunk[32], const char *why)
{
    struct node_service *p = self;
    dsdn_node_full(p->node, chunk, why, clock_ticks());
}

int node_transfer_open(struct node_service *p, struct dsdn_error *error)
{
    uint8_t seeds[2][32];
    if (getrandom(seeds, sizeof seeds, 0) != (ssize_t)sizeof seeds)
        return dsdn_fail(error, DSDN_E_IO, "cannot get random bytes from the system");
    struct dsdn_door_options door = {
        .node = p->key.public_key, .store = p->store, .drops = dsdn_node_drops(p->node),
        .stored = on_stored, .full = on_full, .failed = disk_note_failure, .self = p};
    p->door = dsdn_door_new(&door);
    if (!p->door) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for requests");
    int rc = compute_open(p, error);
    if (rc) return rc;
    struct dsdn_serve_options serve = {.genesis = p->host.follower.genesis.hash, .key = &p->key, .seed = seeds[0]};
    if (node_tails_open(p)) serve.features |= DSDN_FEATURE_TAILS;
    if (dsdn_midstates_are_faster()) serve.features |= DSDN_FEATURE_MIDSTATES;
    struct dsdn_client_options client = {
        .genesis = p->host.follower.genesis.hash, .key = &p->key, .seed = seeds[1]};
    p->serve = dsdn_serve_new(&serve);
    p->exchange = (struct dsdn_exchange){
        .client = dsdn_client_new(&client), .address = address_of, .take = fetch_take, .self = p, .pin = find_pin};
    if (!p->serve || !p->exchange.client)
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for transfers");
    rc = host_listen_rpc(&p->host, &p->key, p->options->listen, (struct dsdn_carry_options){.idle_ms = 0}, &p->carrier, &p->port, error);
    if (rc) advise_if_port_taken(error, "use --listen to choose another address");
    if (rc && p->options->listen && strstr(p->options->listen, PORT_OF_BOTH_NODES))
        advise_if_port_taken(error, "Phantom's dsdn-dag-node has the same default port");
    p->exchange.carrier = p->carrier;
    return rc;
}

void node_transfer_close(struct node_service *p)
{
    node_tails_close(p);
    loop_watch_end(&p->host.loop);
    dsdn_carry_free(p->carrier);
    compute_close(p); /* it stops its transfers, so it needs the client */
    if (p->exchange.client) dsdn_client_free(p->exchange.client);
    if (p->serve) dsdn_serve_free(p->serve);
    dsdn_door_free(p->door);
}
