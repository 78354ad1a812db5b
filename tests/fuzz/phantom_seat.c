/* Messages and vertices for one seat of four.  The input is a program: raw messages, vertices that are well formed around chosen
 * fields, ticks, and restarts, also with a damaged store.  Signatures are not verified, so that inputs reach what lies behind them.
 *
 * Properties: a header that decodes encodes to the same bytes; every event has a path to its root; the seat stops only for what
 * needs a third of the committee; and it resumes from its store, or reports the damage. */
#include "products/phantom/seat/seat.h"
#include "tests/fuzz/fuzz.h"
#include "tests/phantom/chain.h"
#include "tests/phantom/sim/disk.h"

enum { SEATS = 4, MADE_MAX = 256, LOG_MAX = 256, STORED_MAX = 256, MESSAGE_MAX = 1024 };

struct made {
    uint8_t id[32];
    uint32_t seat;
    uint64_t number;
};

static struct dsdn_genesis genesis;
static struct dsdn_sign_key keys[SEATS];
static struct phantom_payload events;
static struct dsdn_error error = DSDN_ERROR_INIT;

static struct run {
    struct sim_disk store;
    struct dsdn_engine *engine;
    struct phantom_seat *seat;
    uint64_t now_ms, log_len;
    struct dsdn_view log[LOG_MAX][2];
    bool forged; /* a peer has offered batches, whose certificates nobody verifies here */
    bool damaged;
    struct stored {
        uint8_t *value;
        size_t len;
    } stored[STORED_MAX];
    uint32_t stored_cnt;
    struct made made[MADE_MAX], *tips[SEATS];
    uint32_t made_cnt;
} run;

static void remember(uint32_t seat, const struct phantom_vertex *v)
{
    if (run.made_cnt == MADE_MAX) return;
    struct made *made = run.tips[seat] = &run.made[run.made_cnt++];
    *made = (struct made){.seat = seat, .number = v->number};
    memcpy(made->id, v->id, 32);
}

static void on_send(void *self, uint32_t peer, const uint8_t *message, size_t len)
{
    (void)self;
    struct phantom_vertex v;
    CHECK(len >= 9 && len <= PHANTOM_MESSAGE_MAX);
    if (message[0] != 2) return;
    CHECK_OK(phantom_vertex_decode(message + 9, len - 9, &v, &error), &error);
    if (peer == 0 && dsdn_equal32(v.seat, keys[0].public_key)) remember(0, &v);
}

static int on_put(void *self, const uint8_t key[PHANTOM_STORE_KEY_LEN], const uint8_t *value, size_t len, struct dsdn_error *problem)
{
    (void)self, (void)problem;
    uint8_t *copy = sim_disk_put(&run.store, key, value, len);
    if (len && run.stored_cnt < STORED_MAX) run.stored[run.stored_cnt++] = (struct stored){copy, len};
    return DSDN_OK;
}

static int on_get(void *self, const uint8_t key[PHANTOM_STORE_KEY_LEN], struct dsdn_view *value, struct dsdn_error *problem)
{
    (void)self, (void)problem;
    value->bytes = sim_disk_get(&run.store, key, &value->len);
    return value->bytes ? DSDN_OK : DSDN_E_NOT_FOUND;
}

static int on_sync(void *self, struct dsdn_error *problem)
{
    (void)self, (void)problem;
    return DSDN_OK;
}

static int on_certified(void *self, uint64_t sequence, struct dsdn_view batch, struct dsdn_view certificate, struct dsdn_error *problem)
{
    (void)self, (void)problem;
    CHECK(sequence == run.log_len);
    if (run.log_len++ >= LOG_MAX) return DSDN_OK;
    run.log[sequence][0] = (struct dsdn_view){fuzz_copy(batch.bytes, batch.len), batch.len};
    run.log[sequence][1] = (struct dsdn_view){fuzz_copy(certificate.bytes, certificate.len), certificate.len};
    return DSDN_OK;
}

static int on_read(void *self, uint64_t sequence, struct dsdn_view *batch, struct dsdn_view *certificate, struct dsdn_error *problem)
{
    (void)self, (void)problem;
    if (sequence >= run.log_len || sequence >= LOG_MAX) return DSDN_E_NOT_FOUND;
    *batch = run.log[sequence][0];
    *certificate = run.log[sequence][1];
    return DSDN_OK;
}

static void stop(void)
{
    phantom_seat_free(run.seat);
    dsdn_engine_free(run.engine);
    for (uint64_t i = 0; i < run.log_len && i < LOG_MAX; i++)
        for (int part = 0; part < 2; part++) free((void *)(uintptr_t)run.log[i][part].bytes);
    run.log_len = 0;
}

/* Starts at genesis with whatever the store has. */
static void start(void)
{
    struct phantom_host host = {.send = on_send, .put = on_put, .get = on_get, .sync = on_sync, .certified = on_certified, .read = on_read};
    struct phantom_seat_options options = {.key = &keys[0], .witness_ms = 20, .vertex_ms = 10, .retry_ms = 40, .waiting_bytes = 4096,
                                           .pool_bytes = 4096, .skip_signatures = true};
    CHECK_OK(dsdn_engine_new(&phantom_catalogue, NULL, &run.engine, &error), &error);
    CHECK_OK(dsdn_engine_genesis(run.engine, genesis.bytes, genesis.len, &error), &error);
    CHECK_OK(phantom_seat_new(run.engine, &host, &options, &run.seat, &error), &error);
    for (uint32_t peer = 0; peer < 2; peer++) phantom_seat_peer(run.seat, peer, true);
}

static void restart_damaged(struct input *in)
{
    if (!run.stored_cnt) return;
    const struct stored *stored = &run.stored[take8(in) % run.stored_cnt];
    size_t at = take16(in) % stored->len;
    stop();
    stored->value[at] ^= take8(in);
    run.damaged = true;
    start();
}

static struct dsdn_view take_bytes(struct input *in, size_t most)
{
    size_t len = take16(in) % (most + 1);
    struct dsdn_view bytes = {in->at, len < in->left ? len : in->left};
    in->at += bytes.len;
    in->left -= bytes.len;
    return bytes;
}

static void receive(uint32_t peer, const uint8_t *message, size_t len)
{
    uint8_t *exact = fuzz_copy(message, len);
    run.forged |= len && message[0] == 8;
    phantom_seat_receive(run.seat, peer, exact, len, run.now_ms, &error);
    free(exact);
}

static void check_formats(struct dsdn_view bytes)
{
    struct phantom_vertex v = {0};
    uint8_t header[PHANTOM_VERTEX_HEADER_MAX], path[PHANTOM_VERTEX_PATH_MAX * 32];
    if (!phantom_vertex_decode(bytes.bytes, bytes.len, &v, &error)) CHECK(!memcmp(header, bytes.bytes, phantom_vertex_encode(&v, header)));
    if (phantom_payload_decode(bytes.bytes, bytes.len, &events, &error)) return;
    phantom_payload_root(&events, v.root);
    v.event_cnt = (uint16_t)events.cnt;
    for (uint32_t i = 0; i < events.cnt; i += 1 + events.cnt / 4)
        CHECK(phantom_vertex_holds(&v, i, events.frames[i].bytes, events.frames[i].len, path, phantom_payload_path(&events, i, path)));
}

static void send_vertex(uint32_t seat, struct made *const *parents, uint32_t parent_cnt, struct dsdn_view payload, uint8_t flags)
{
    struct phantom_seat_status status;
    phantom_seat_status(run.seat, &status);
    struct phantom_vertex v = {.epoch = status.epoch, .coins = flags >> 4};
    for (uint32_t i = 0; i < parent_cnt && parents[0]; i++)
        if (parents[i]) memcpy(v.parents[v.parent_cnt++], parents[i]->id, 32);
    v.number = v.parent_cnt ? parents[0]->number + 1 : 0;
    if (phantom_payload_decode(payload.bytes, payload.len, &events, &error)) return;
    phantom_payload_root(&events, v.root);
    v.event_cnt = (uint16_t)events.cnt;
    memcpy(v.genesis, genesis.hash, 32);
    memcpy(v.seat, keys[seat].public_key, 32);
    phantom_vertex_identify(&v);
    remember(seat, &v);
    if (flags & 1) return; /* it is lost */

    uint8_t message[9 + PHANTOM_VERTEX_HEADER_MAX + MESSAGE_MAX] = {2};
    dsdn_store64(message + 1, v.epoch);
    size_t len = 9 + phantom_vertex_encode(&v, message + 9);
    if (payload.len) memcpy(message + len, payload.bytes, payload.len);
    receive(flags >> 1 & 1, message, len + payload.len);
}

static void send_chosen_vertex(struct input *in)
{
    uint8_t shape = take8(in), flags = take8(in);
    struct made *parents[PHANTOM_VERTEX_PARENTS_MAX] = {0};
    for (uint32_t i = 0; i < PHANTOM_VERTEX_PARENTS_MAX; i++) {
        uint8_t back = take8(in);
        if (back < run.made_cnt) parents[i] = &run.made[run.made_cnt - 1 - back];
    }
    send_vertex(shape % SEATS, parents, shape / SEATS % 5, take_bytes(in, MESSAGE_MAX), flags);
}

static void gossip(void)
{
    for (uint32_t seat = 1; seat < SEATS; seat++) {
        struct made *parents[SEATS];
        for (uint32_t i = 0; i < SEATS; i++) parents[i] = run.tips[(seat + i) % SEATS];
        send_vertex(seat, parents, SEATS, (struct dsdn_view){0}, 0);
    }
}

static bool tick(uint64_t ms)
{
    run.now_ms += ms;
    int rc = phantom_seat_tick(run.seat, run.now_ms, &error);
    if (rc != DSDN_E_EQUIVOCATION && !(rc == DSDN_E_CHECKSUM && run.damaged) && !run.forged) CHECK_OK(rc, &error);
    return !rc;
}

static void set_up(void)
{
    struct phantom_row_profile profile = chain_profile();
    uint8_t public_keys[SEATS][32];
    CHECK_OK(dsdn_sign_self_test(&error), &error);
    profile.epoch_anchors = 6;
    for (uint32_t i = 0; i < SEATS; i++) {
        keys[i] = chain_seat(i);
        memcpy(public_keys[i], keys[i].public_key, 32);
    }
    CHECK_OK(phantom_genesis_make(&genesis, &profile, (const uint8_t *)public_keys, SEATS, &error), &error);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (!genesis.bytes) set_up();
    run = (struct run){.now_ms = 1};
    sim_disk_open(&run.store, 4u << 20);
    start();
    struct input in = {data, size};
    for (int steps = 0; in.left && steps < 96; steps++) {
        uint8_t op = take8(&in);
        if (op % 8 <= 1) {
            struct dsdn_view message = take_bytes(&in, MESSAGE_MAX);
            check_formats(message);
            receive(op % 8, message.bytes, message.len);
        }
        if (op % 8 == 2) send_chosen_vertex(&in);
        if (op % 8 == 3) phantom_seat_peer(run.seat, op >> 3 & 1, op >> 4 & 1);
        if (op % 8 == 4 && op < 32) stop(), start();
        if (op % 8 == 4 && op >= 192) restart_damaged(&in);
        if (op % 8 >= 5) gossip();
        if (!tick(op / 4)) break;
    }
    stop();
    sim_disk_close(&run.store);
    return 0;
}
