/* bucket_remote.c: the life of a remote, and its answers from the state. */
#include "products/storage/remote/bucket_remote_private.h"

#include "roles/storage/owned.h"
#include "roles/storage/queries.h"
#include "products/storage/remote/bucket_remote_beside.h"
#include "services/host/host.h"
#include "services/host/light.h"
#include "products/storage/buckets/commit.h"
#include "sinks/transfer/credit.h"
#include "sinks/transfer/search.h"
#include "statemachine/system.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/random.h>

/* ---- the state ---- */

uint64_t remote_nonce(const struct remote *r)
{
    const struct dsdn_state *s = remote_state(r);
    uint32_t row = r->options.key ? dsdn_sys_nonce_find(s, r->options.key->public_key) : DSDN_NO_ROW;
    return row == DSDN_NO_ROW ? 0 : dsdn_sys_nonce_at(s, row)->highest;
}

static void read_log(void *self, struct remote_log *log)
{
    const struct remote *r = self;
    const struct dsdn_sys_row_head *head = dsdn_head(remote_state(r));
    struct dsdn_follow_status status;
    follower_status(r->options.follower, &status);
    *log = (struct remote_log){.live = remote_is_live(r) && light_is_consistent(r->options.follower),
                               .fallback = status.included && status.included < status.next, /* none is included without a primary */
                               .protocol = head->version,
                               .sequence = head->sequence ? head->sequence - 1 : 0,
                               .settled = status.settled ? status.settled - 1 : 0,
                               .time_ms = head->time_ms,
                               .nonce = remote_nonce(r)};
    log->stamp = dsdn_load64(head->batch_hash) + 2 * (status.settled + status.included + r->submissions_ended) + log->live;
}

static uint64_t read_settled_time(void *self)
{
    return follower_settled_ms(((const struct remote *)self)->options.follower);
}

/* A transaction is not atomic: a head whose deletion was not followed by its declaration keeps its root. */
static bool head_stands(const struct dsdn_state *s, const struct dsdn_row_object *o)
{
    return o->has_manifest && !dsdn_rent_expired(s, o);
}

uint64_t remote_erased_head(const struct remote *remote, const struct bucket_id *bucket)
{
    const struct dsdn_state *s = remote_state(remote);
    uint32_t row = dsdn_query_object(s, bucket->owner, bucket->head);
    if (row == DSDN_NO_ROW || !dsdn_object_at(s, row)->deleted) return 0;
    uint32_t commit = remote_chunk_row(s, bucket, bucket_root_pack(dsdn_object_at(s, row)->manifest));
    return commit == DSDN_NO_ROW || dsdn_chunk_to_go(s, commit) ? dsdn_object_at(s, row)->declared_ms : 0;
}

static bool read_head(void *self, const struct bucket_id *bucket, struct remote_head *head)
{
    const struct dsdn_state *s = remote_state(self);
    uint32_t row = dsdn_query_object(s, bucket->owner, bucket->head);
    if (row == DSDN_NO_ROW || !head_stands(s, dsdn_object_at(s, row))) return false;
    const struct remote *r = self;
    if (r->funding && remote_erased_head(r, bucket)) return false;
    memcpy(head->root, dsdn_object_at(s, row)->manifest, 32);
    head->moved_ms = dsdn_object_at(s, row)->declared_ms;
    return true;
}

static void list_heads(void *self, const uint8_t owner[32], void (*each)(void *user, const struct bucket_id *bucket), void *user)
{
    const struct dsdn_state *s = remote_state(self);
    const struct dsdn_table *objects = dsdn_objects_with(s, owner);
    struct bucket_id id;
    memcpy(id.owner, owner, 32);
    for (uint32_t row = 0; row < objects->row_end; row++) {
        if (!dsdn_table_live(objects, row)) continue;
        const struct dsdn_row_object *o = dsdn_object_at(s, row);
        if (!bucket_is_head(o->root) || !dsdn_equal32(o->owner, id.owner) || !head_stands(s, o)) continue;
        memcpy(id.head, o->root, 32);
        each(user, &id);
    }
}

struct remote_label remote_label(uint64_t pack, uint64_t volume)
{
    struct remote_label label;
    (void)snprintf(label.text, sizeof label.text, "%s %016" PRIx64, volume ? "volume" : "pack",
                   volume ? volume : pack);
    return label;
}

bool remote_is_of_bucket(const struct dsdn_row_object *o, const struct bucket_id *bucket)
{
    return !memcmp(o->root + 16, bucket->head + 8, 16) && dsdn_equal32(o->owner, bucket->owner);
}

uint32_t remote_container_row(const struct dsdn_state *s, const struct bucket_id *bucket, uint64_t pack)
{
    uint8_t name[32];
    bucket_container_name(bucket, pack, name);
    return dsdn_query_object(s, bucket->owner, name);
}

uint32_t remote_chunk_row(const struct dsdn_state *s, const struct bucket_id *bucket, uint64_t pack)
{
    uint32_t container = remote_container_row(s, bucket, pack);
    return container == DSDN_NO_ROW ? DSDN_NO_ROW : dsdn_query_chunk(s, container, (uint32_t)(pack % BUCKET_SLOTS));
}

/* The log does not keep the time of a chunk once it has a live copy.  The earliest of its replicas' times is never before that. */
static uint64_t declared_time(const struct dsdn_state *s, uint32_t chunk)
{
    uint32_t nodes[DSDN_REPLICAS_MAX];
    uint64_t time_ms = dsdn_chunk_at(s, chunk)->open_ms;
    if (time_ms) return time_ms;
    time_ms = dsdn_head(s)->time_ms;
    for (uint32_t i = dsdn_query_replicas(s, chunk, nodes); i--;) {
        uint32_t replica = dsdn_query_replica(s, chunk, nodes[i]);
        if (replica != DSDN_NO_ROW && dsdn_replica_at(s, replica)->since_ms < time_ms) time_ms = dsdn_replica_at(s, replica)->since_ms;
    }
    return time_ms;
}

static void describe_pack(const struct dsdn_state *s, uint32_t chunk, uint64_t id, uint64_t declared_ms, struct remote_pack *pack)
{
    const struct dsdn_row_chunk *k = dsdn_chunk_at(s, chunk);
    *pack = (struct remote_pack){.id = id,
                                 .size = k->size,
                                 .copies = dsdn_object_at(s, k->object)->rf,
                                 .live = k->live_cnt,
                                 .held = (uint8_t)(k->holders_cnt + k->suspects_cnt),
                                 .deleted = dsdn_chunk_to_go(s, chunk),
                                 .unsent = k->open_ms != 0,
                                 .in_seal = dsdn_object_at(s, k->object)->has_manifest,
                                 .locked_ms = dsdn_object_at(s, k->object)->locked_ms,
                                 .declared_ms = declared_ms};
    memcpy(pack->leaf_root, k->leaf_root, 32);
}

static bool read_pack(void *self, const struct bucket_id *bucket, uint64_t id, struct remote_pack *pack)
{
    const struct dsdn_state *s = remote_state(self);
    uint32_t chunk = remote_chunk_row(s, bucket, id);
    if (chunk != DSDN_NO_ROW) describe_pack(s, chunk, id, declared_time(s, chunk), pack);
    return chunk != DSDN_NO_ROW;
}

static void list_packs(void *self, const struct bucket_id *bucket, void (*each)(void *user, const struct remote_pack *pack), void *user)
{
    const struct dsdn_state *s = remote_state(self);
    const struct dsdn_table *chunks = remote_chunks_with_packs(s, bucket);
    struct remote_pack pack;
    for (uint32_t row = 0; row < chunks->row_end; row++) {
        if (!dsdn_table_live(chunks, row)) continue;
        const struct dsdn_row_chunk *k = dsdn_chunk_at(s, row);
        const struct dsdn_row_object *o = dsdn_object_at(s, k->object);
        if (!bucket_is_container(o->root) || !remote_is_of_bucket(o, bucket)) continue;
        uint64_t id = dsdn_load64(o->root + 8) * BUCKET_SLOTS + k->index;
        if (remote_chunk_row(s, bucket, id) != row) continue; /* it has lost its slot, or no pack has that id */
        /* Upkeep leaves a locked pack alone at any age, so its replicas are not worth fetching. */
        const uint64_t now_ms = dsdn_head(s)->time_ms;
        describe_pack(s, row, id, o->locked_ms ? now_ms : declared_time(s, row), &pack);
        each(user, &pack);
    }
}

/* ---- the remote ---- */

int remote_open(const struct remote_options *options, struct remote **remote, struct dsdn_error *error)
{
    struct remote *r = *remote = calloc(1, sizeof *r);
    if (!r) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for buckets");
    r->options = *options;
    r->payer = (struct payer){options->follower, options->key, options->gas_price};
    r->calls = (struct bucket_remote){.self = r, .log = read_log, .head = read_head, .pack = read_pack, .heads = list_heads, .packs = list_packs};
    r->calls.settled_ms = read_settled_time;
    remote_volumes_open(r);
    remote_transfers_open(r);
    remote_submit_open(r);
    remote_rent_open(r);
    return DSDN_OK;
}

void remote_close(struct remote *r)
{
    if (!r) return;
    remote_transfers_close(r);
    workers_free(r->hashers);
    free(r->known.items);
    tracker_clear(&r->tracker);
    read_payer_close(r->reads);
    if (r->exchange.carrier && !r->funding) loop_watch_end(&r->host->loop);
    dsdn_client_free(r->exchange.client);
    dsdn_carry_free(r->exchange.carrier);
    free(r);
}

const struct bucket_remote *remote_calls(const struct remote *r)
{
    return &r->calls;
}

enum { HASH_THREADS = 2 };

struct hashing {
    struct work_item job;
    struct remote *remote;
    struct dsdn_carry_in in;
    struct dsdn_answer_hash hash;
};

static void hash_answer(struct work_item *job)
{
    struct hashing *h = (struct hashing *)job;
    dsdn_answer_hash(h->in.bytes, &h->hash);
}

static void take_hashed(struct work_item *job)
{
    struct hashing *h = (struct hashing *)job;
    struct dsdn_exchange *x = &h->remote->exchange;
    uint64_t now_ms = clock_ticks();
    dsdn_client_answer_hashed(x->client, h->in.tag, h->in.bytes, &h->hash, now_ms);
    (void)dsdn_exchange_step(x, now_ms);
    dsdn_carry_release(x->carrier, &h->in);
    free(h);
}

/* The loop's thread limits a download, so others hash the leaves.  The host's workers may all be waiting
 * for the disk.  False: the caller keeps the answer. */
static bool hash_on_worker(struct remote *r, const struct dsdn_carry_in *in)
{
    if (in->what != DSDN_CARRY_ANSWER || in->bytes.len < DSDN_LEAF_BYTES) return false;
    if (!r->hashers && workers_new(HASH_THREADS, loop_wake, &r->host->loop, &r->hashers, NULL)) return false;
    struct hashing *h = malloc(sizeof *h);
    if (!h) return false;
    *h = (struct hashing){.job = {.run = hash_answer, .done = take_hashed}, .remote = r, .in = *in};
    workers_add(r->hashers, WORK_USER, &h->job);
    return true;
}

bool remote_turn(struct remote *r, uint64_t now_ms)
{
    struct dsdn_carry_in in;
    while (r->host && dsdn_carry_next(r->exchange.carrier, &in)) {
        if (hash_on_worker(r, &in)) continue;
        dsdn_exchange_take(&r->exchange, &in, now_ms);
        dsdn_carry_release(r->exchange.carrier, &in);
    }
    if (r->hashers) workers_done(r->hashers);
    if (r->host && r->host->has_state) read_payer_turn(r->reads, now_ms);
    remote_transfers_turn(r, now_ms);
    if (r->host) (void)dsdn_exchange_step(&r->exchange, now_ms);
    remote_submit_turn(r, now_ms);
    bool ended = r->ended;
    r->ended = false;
    return ended;
}

/* ---- on a host ---- */

static bool host_is_live(void *self)
{
    const struct host *h = self;
    return h->phase == HOST_LIVE && h->has_state;
}

static bool find_address(void *self, const uint8_t node[32], char *out, size_t cap)
{
    return search_copy_address(node, out, cap) || follower_address(((struct remote *)self)->options.follower, node, out, cap);
}

static struct pin find_pin(void *self, const uint8_t node[32])
{
    return pin_of(remote_state(self), node);
}

static void take_output(void *self, const struct dsdn_client_out *out)
{
    (void)remote_take(self, out);
}

/* `reader` NULL: a random key. */
static int open_exchange(struct remote *r, const struct dsdn_sign_key *reader, struct dsdn_error *error)
{
    uint8_t seeds[2][32];
    if (getrandom(seeds, sizeof seeds, 0) != (ssize_t)sizeof seeds) return dsdn_fail_errno(error, errno, "reading random bytes");
    dsdn_sign_key_from_seed(&r->anonymous, seeds[0]);
    const struct dsdn_client_options client = {
        .genesis = r->options.follower->genesis.hash, .key = reader ? reader : &r->anonymous, .seed = seeds[1]};
    r->exchange = (struct dsdn_exchange){dsdn_client_new(&client), NULL, find_address, take_output, r, find_pin};
    r->options.transfers = r->exchange.client;
    if (!r->exchange.client) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for transfers");
    int rc = dsdn_carry_new(&(struct dsdn_carry_options){.refusals = true, .dialer = p2p_dialer(r->host->p2p)}, &r->exchange.carrier, error);
    return rc || r->funding ? rc : loop_watch(&r->host->loop, dsdn_carry_fd(r->exchange.carrier), error);
}

static int open_read_payer(struct remote *r, struct dsdn_error *error)
{
    const struct read_payer_options options = {.payer = r->payer,
                                               .is_space = true,
                                               .transfers = r->exchange.client,
                                               .coordinators = r->options.coordinators,
                                               .dir = r->options.rent_dir,
                                               .budget = r->options.read_budget,
                                               .slow = read_payer_log_slow,
                                               .self = &r->host->lines};
    return r->options.key && options.dir ? read_payer_open(&options, &r->reads, error) : DSDN_OK;
}

static int open_on_host(struct host *host, const struct remote_options *options, const struct dsdn_sign_key *reader, const char *funding,
                        struct remote **remote, struct dsdn_error *error)
{
    const struct remote_options own = {.follower = &host->follower,
                                       .live = host_is_live,
                                       .self = host,
                                       .key = options->key,
                                       .coordinators = options->key ? &host->post.coordinators : NULL,
                                       .gas_price = options->gas_price,
                                       .days = options->days,
                                       .rent_dir = options->rent_dir,
                                       .read_budget = options->read_budget};
    int rc = remote_open(&own, remote, error);
    if (rc) return rc;
    (*remote)->host = host;
    (*remote)->funding = funding;
    (*remote)->lines = funding ? NULL : &host->lines;
    if (!(rc = open_exchange(*remote, reader, error)) && !(rc = open_read_payer(*remote, error))) return DSDN_OK;
    remote_close(*remote);
    *remote = NULL;
    return rc;
}

int remote_open_on_host(struct host *host, const struct remote_options *options, struct remote **remote, struct dsdn_error *error)
{
    return open_on_host(host, options, options->key, NULL, remote, error);
}

int remote_open_beside(struct host *host, const struct remote_options *options, const char *funding, struct remote **remote, int *fd,
                       struct dsdn_error *error)
{
    int rc = open_on_host(host, options, options->key, funding, remote, error);
    *fd = rc ? -1 : dsdn_carry_fd((*remote)->exchange.carrier);
    return rc;
}

int remote_open_for_customer(struct host *host, const struct dsdn_sign_key *node, const uint8_t customer[32], struct remote **remote, int *fd,
                             struct dsdn_error *error)
{
    int rc = open_on_host(host, &(struct remote_options){.key = NULL}, node, "", remote, error);
    *fd = rc ? -1 : dsdn_carry_fd((*remote)->exchange.carrier);
    if (!rc && dsdn_read_price(host_state(host))) dsdn_client_name_customer((*remote)->exchange.client, customer);
    return rc;
}
