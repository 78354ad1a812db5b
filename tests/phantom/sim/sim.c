#include "tests/phantom/sim/sim.h"

#include <stdio.h>
#include <stdlib.h>

#include "products/phantom/rules/catalogue.h"

struct sim_message {
    struct sim_message *next;
    struct sim_node *from, *to;
    size_t len;
    uint8_t bytes[];
};

static struct dsdn_error error = DSDN_ERROR_INIT;

static void must(int rc, const char *what)
{
    if (!rc) return;
    fprintf(stderr, "simulator: %s: %s: %s\n", what, dsdn_error_name(rc), error.message);
    abort();
}

static void *allocate(size_t size)
{
    void *memory = calloc(1, size);
    if (!memory) abort();
    return memory;
}

uint64_t sim_below(struct sim *sim, uint64_t n)
{
    sim->random = sim->random * UINT64_C(6364136223846793005) + UINT64_C(1442695040888963407);
    return (sim->random >> 24) % n;
}

struct sim *sim_new(uint64_t seed)
{
    struct sim *sim = allocate(sizeof *sim);
    *sim = (struct sim){.now_ms = 1000, .random = seed, .delay_least_ms = 10, .delay_most_ms = 100, .disk_bytes = 256u << 20};
    sim->log_bytes = 1u << 30;
    sim->options.witness_ms = 250;
    must(dsdn_sign_self_test(&error), "self-test");
    return sim;
}

static void free_shard(struct sim_shard *shard)
{
    for (uint32_t i = 0; i < shard->node_cnt; i++) {
        phantom_seat_free(shard->nodes[i]->seat);
        dsdn_engine_free(shard->nodes[i]->engine);
        sim_disk_close(&shard->nodes[i]->disk);
        free(shard->nodes[i]);
    }
    dsdn_genesis_free(&shard->genesis);
    sim_disk_close(&shard->log_disk);
    free(shard->log);
    free(shard);
}

void sim_free(struct sim *sim)
{
    for (uint32_t i = 0; i < sim->shard_cnt; i++) free_shard(sim->shards[i]);
    for (uint32_t i = 0; i < SIM_SLOTS; i++) {
        for (struct sim_message *message = sim->slots[i], *next; message; message = next) {
            next = message->next;
            free(message);
        }
    }
    free(sim);
}

enum { LOG_MAX = 16384 };

struct sim_shard *sim_add_shard(struct sim *sim, struct dsdn_genesis genesis)
{
    struct sim_shard *shard = sim->shards[sim->shard_cnt++] = allocate(sizeof *shard);
    shard->sim = sim;
    shard->genesis = genesis;
    shard->log = allocate(LOG_MAX * sizeof *shard->log);
    sim_disk_open(&shard->log_disk, sim->log_bytes);
    return shard;
}

void sim_append(struct sim_shard *shard, struct dsdn_view batch, struct dsdn_view certificate)
{
    static const uint8_t no_key[PHANTOM_STORE_KEY_LEN];
    if (shard->log_len == LOG_MAX) abort();
    batch.bytes = sim_disk_put(&shard->log_disk, no_key, batch.bytes, batch.len);
    certificate.bytes = sim_disk_put(&shard->log_disk, no_key, certificate.bytes, certificate.len);
    shard->log[shard->log_len++] = (struct sim_entry){batch, certificate};
}

struct sim_node *sim_add_node(struct sim_shard *shard, const struct dsdn_sign_key *key)
{
    if (shard->node_cnt == PHANTOM_PEERS_MAX) abort();
    struct sim_node *node = shard->nodes[shard->node_cnt] = allocate(sizeof *node);
    *node = (struct sim_node){.shard = shard, .number = shard->node_cnt++, .options = shard->sim->options};
    if (key) node->key = *key;
    node->options.key = key ? &node->key : NULL;
    sim_disk_open(&node->disk, shard->sim->disk_bytes);
    return node;
}

static void send_message(void *self, uint32_t peer, const uint8_t *bytes, size_t len)
{
    struct sim_node *from = self, *to = from->shard->nodes[peer];
    struct sim *sim = from->shard->sim;
    if (len > PHANTOM_MESSAGE_MAX) must(DSDN_E_TOO_LARGE, "a message");
    sim->messages++;
    sim->message_bytes += len;
    if ((sim->passes && !sim->passes(from, to, bytes, len)) || sim_below(sim, 100) < sim->loss_pct) return;
    uint64_t delay_ms = sim->delay_least_ms + sim_below(sim, sim->delay_most_ms - sim->delay_least_ms + 1);
    struct sim_message **slot = &sim->slots[(sim->now_ms + delay_ms) / SIM_TICK_MS % SIM_SLOTS], *message = malloc(sizeof *message + len);
    if (!message) abort();
    *message = (struct sim_message){*slot, from, to, len};
    memcpy(message->bytes, bytes, len);
    *slot = message;
}

static int count_write(struct sim_node *node, struct dsdn_error *problem)
{
    node->crashed |= node->puts_left && !--node->puts_left;
    return node->crashed ? dsdn_fail(problem, DSDN_E_IO, "the simulated process has crashed") : DSDN_OK;
}

static int put(void *self, const uint8_t key[PHANTOM_STORE_KEY_LEN], const uint8_t *value, size_t len, struct dsdn_error *problem)
{
    struct sim_node *node = self;
    sim_disk_put(&node->disk, key, value, len);
    return count_write(node, problem);
}

static int get(void *self, const uint8_t key[PHANTOM_STORE_KEY_LEN], struct dsdn_view *value, struct dsdn_error *problem)
{
    (void)problem;
    value->bytes = sim_disk_get(&((struct sim_node *)self)->disk, key, &value->len);
    return value->bytes ? DSDN_OK : DSDN_E_NOT_FOUND;
}

static int sync_disk(void *self, struct dsdn_error *problem)
{
    struct sim_node *node = self;
    int rc = count_write(node, problem);
    if (!rc) node->disk.synced = node->disk.end;
    return rc;
}

static void compare_with_log(const struct sim_shard *shard, uint64_t sequence, struct dsdn_view batch)
{
    if (sequence >= shard->log_len) return;
    struct dsdn_view known = shard->log[sequence].batch;
    if (known.len != batch.len || memcmp(known.bytes, batch.bytes, batch.len) != 0)
        must(dsdn_fail(&error, DSDN_E_EQUIVOCATION, "batch %llu", (unsigned long long)sequence), "two nodes disagree");
}

static int applied(void *self, const struct dsdn_prepared *batch, struct dsdn_error *problem)
{
    (void)problem;
    struct sim_node *node = self;
    compare_with_log(node->shard, batch->batch.header.sequence, (struct dsdn_view){batch->batch.bytes, batch->batch.len});
    if (node->shard->sim->applied) node->shard->sim->applied(node, batch);
    return DSDN_OK;
}

static int certified(void *self, uint64_t sequence, struct dsdn_view batch, struct dsdn_view certificate, struct dsdn_error *problem)
{
    struct sim_node *node = self;
    if (sequence != node->log_len++) must(DSDN_E_CHAIN, "a batch was delivered out of order");
    compare_with_log(node->shard, sequence, batch);
    if (sequence == node->shard->log_len) sim_append(node->shard, batch, certificate);
    return count_write(node, problem);
}

static int read_log(void *self, uint64_t sequence, struct dsdn_view *batch, struct dsdn_view *certificate, struct dsdn_error *problem)
{
    (void)problem;
    const struct sim_node *node = self;
    if (sequence < node->log_start || sequence >= node->log_len) return DSDN_E_NOT_FOUND;
    *batch = node->shard->log[sequence].batch;
    *certificate = node->shard->log[sequence].certificate;
    return DSDN_OK;
}

static void equivocated(void *self, const struct phantom_equivocation *evidence)
{
    struct sim_node *node = self;
    node->fork_reports += !evidence->batches;
    node->batch_reports += evidence->batches;
    if (node->shard->sim->equivocated) node->shard->sim->equivocated(node, evidence);
}

static void invalid(void *self, const struct phantom_vertex *vertex, const struct phantom_payload *payload, uint32_t index,
                    const struct phantom_vertex *child)
{
    uint8_t path[PHANTOM_VERTEX_PATH_MAX * 32];
    uint32_t cnt = phantom_payload_path(payload, index, path);
    if (!phantom_vertex_holds(vertex, index, payload->frames[index].bytes, payload->frames[index].len, path, cnt)) must(DSDN_E_PROOF, "evidence");
    if (child) ((struct sim_node *)self)->vote_reports++;
    else ((struct sim_node *)self)->invalid_reports++;
}

static void ordered(void *self, const struct dsdn_prepared *batch, uint32_t op, uint64_t waited_ms)
{
    (void)batch, (void)op, (void)waited_ms;
    ((struct sim_node *)self)->ordered++;
}

struct dsdn_engine *sim_replay(const struct sim_shard *shard, uint64_t len, bool verify)
{
    struct dsdn_engine *engine;
    struct dsdn_prepared prepared = {0}, *p = &prepared;
    must(dsdn_engine_new(&phantom_catalogue, NULL, &engine, &error), "new engine");
    must(dsdn_engine_genesis(engine, shard->genesis.bytes, shard->genesis.len, &error), "genesis");
    for (const struct sim_entry *entry = shard->log; entry < shard->log + len; entry++) {
        struct dsdn_certificate certificate;
        must(dsdn_prepare(p, &phantom_catalogue, dsdn_engine_seed(engine), entry->batch.bytes, entry->batch.len, &error), "decoding a batch");
        if (verify) {
            must(dsdn_certificate_decode(entry->certificate.bytes, entry->certificate.len, &certificate, &error), "decoding a certificate");
            must(dsdn_prepare_hashes(&p, 1, DSDN_CHECK_BODY, &error), "body hash");
            must(dsdn_prepare_signatures(p, true, 0, UINT32_MAX, NULL, &error), "checking events");
        }
        must(dsdn_engine_judge(engine, p, verify ? &certificate : &dsdn_certificate_verified, &error), "judging a batch");
        must(dsdn_engine_apply(engine, p, &error), "applying a batch");
    }
    dsdn_prepared_free(p);
    return engine;
}

static void announce(struct sim_node *node, bool up)
{
    for (uint32_t i = 0; i < node->shard->node_cnt; i++) {
        struct sim_node *other = node->shard->nodes[i];
        if (other == node || !other->seat) continue;
        phantom_seat_peer(other->seat, node->number, up);
        if (up) phantom_seat_peer(node->seat, i, true);
    }
}

void sim_start(struct sim_node *node)
{
    struct phantom_host host = {.self = node, .send = send_message, .put = put, .get = get, .sync = sync_disk, .applied = applied,
                                .certified = certified, .read = read_log, .equivocated = equivocated, .invalid = invalid, .ordered = ordered,
                                .admit = node->shard->sim->admit};
    node->engine = sim_replay(node->shard, node->log_len, false);
    must(phantom_seat_new(node->engine, &host, &node->options, &node->seat, &error), "new seat");
    announce(node, true);
}

void sim_kill(struct sim_node *node)
{
    announce(node, false);
    phantom_seat_free(node->seat);
    dsdn_engine_free(node->engine);
    node->seat = NULL;
    node->engine = NULL;
    node->crashed = false;
    node->puts_left = 0;
    sim_disk_cut(&node->disk, node->disk.synced + sim_below(node->shard->sim, node->disk.end - node->disk.synced + 1));
}

static void tick_shard(struct sim_shard *shard)
{
    for (uint32_t i = 0; i < shard->node_cnt; i++) {
        struct sim_node *node = shard->nodes[i];
        int rc = node->seat ? phantom_seat_tick(node->seat, shard->sim->now_ms, &error) : DSDN_OK;
        if (node->crashed) sim_kill(node);
        else must(rc, "a seat has stopped");
    }
}

void sim_tick(struct sim *sim)
{
    sim->now_ms += SIM_TICK_MS;
    struct sim_message **slot = &sim->slots[sim->now_ms / SIM_TICK_MS % SIM_SLOTS];
    for (struct sim_message *message; (message = *slot); free(message)) {
        *slot = message->next;
        struct sim_node *to = message->to;
        if (!to->seat) continue;
        int rc = phantom_seat_receive(to->seat, message->from->number, message->bytes, message->len, sim->now_ms, &error);
        if (!sim->tolerant && !to->crashed && message->from->seat) must(rc, "a message was refused");
    }
    for (uint32_t i = 0; i < sim->shard_cnt; i++) tick_shard(sim->shards[i]);
}

void sim_run(struct sim *sim, uint64_t ms)
{
    for (uint64_t end = sim->now_ms + ms; sim->now_ms < end;) sim_tick(sim);
}

struct phantom_seat_status sim_status(const struct sim_node *node)
{
    struct phantom_seat_status status;
    phantom_seat_status(node->seat, &status);
    return status;
}

int sim_audit(struct sim_node *node, uint64_t *batches, struct dsdn_error *problem)
{
    struct dsdn_engine *engine = sim_replay(node->shard, 0, false);
    struct phantom_seat *seat;
    struct phantom_seat_options options = {.skip_signatures = node->options.skip_signatures};
    must(phantom_seat_new(engine, &(struct phantom_host){.self = node, .get = get}, &options, &seat, &error), "new seat");
    struct dsdn_view batch;
    int rc;
    for (*batches = 0; !(rc = phantom_seat_derive(seat, &batch, problem)); ++*batches) compare_with_log(node->shard, *batches, batch);
    phantom_seat_free(seat);
    dsdn_engine_free(engine);
    return rc;
}
