/* transfer.c: how fast one node brings chunks to another, from memory to memory, on one core each.
 *
 *     bench-transfer [--quic] [--mib N] [--rounds N]
 *
 * A server process holds a chunk of 64 MiB and checks each leaf when it reads it, as a store does; a client
 * process fetches it again and again, through handshake, TLS on 127.0.0.1, mac and leaf hashes.  Beside
 * it run, in turn and on the same cores, what bounds it: iperf3 with one stream (I) and openssl speed for
 * SHA-256 (S) and AES-128-GCM (G).  The target is 0.7 of the limit.
 *
 * Each figure is given by the clock and by the processor: bytes for each second that the two processes ran
 * together, which hardly changes when the machine has other work.  Each end hashes and encrypts once.  So by
 * the processor the limit is 1 / (1/I + 2/S + 2/G), and by the clock, where the ends work at the same time,
 * 1 / (1/I + 1/S + 1/G).  Medians of all rounds; exit 3 when either ratio misses the target, 2 when a peer
 * program is not there.
 *
 * With --quic, gtlsclient fetching from gtlsserver (bench/gtls) takes the place of I and G, and the target is 0.8. */
#include "bench/workload.h"
#include "net/link/dial.h"
#include "net/link/listener.h"
#include "net/memory.h"
#include "sinks/transfer/exchange.h"
#include "sinks/transfer/server.h"

#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

enum { SIZE = DSDN_CHUNK_MAX, LEAVES = SIZE / DSDN_LEAF_BYTES, PARALLEL = 4, ROUNDS_MAX = 64 };

static const uint8_t genesis[32] = {1}, node_seed[32] = {2}, user_seed[32] = {3}, chunk_key[32] = {4};
static uint8_t *bytes, hashes[LEAVES][32], root[32];
static bool over_quic;

static uint64_t now(void)
{
    return (uint64_t)(workload_now() * 1e3);
}

static void pin(size_t core)
{
    cpu_set_t set;
    CPU_ZERO(&set);
    CPU_SET(core, &set);
    sched_setaffinity(0, sizeof set, &set); /* a machine with one core: as it is */
}

static void must(int rc, const struct dsdn_error *error)
{
    if (!rc) return;
    fprintf(stderr, "bench-transfer: %s\n", error->message);
    exit(1);
}

/* Sleeps until something came, or until the time `due`. */
static void wait_on(int fd, uint64_t due)
{
    uint64_t at = now();
    struct pollfd p = {fd, POLLIN, 0};
    (void)poll(&p, 1, due == UINT64_MAX ? 1000 : due > at ? (int)(due - at) : 0);
}

/* ---- the node ---- */

static int store_leaves(void *self, const uint8_t chunk[32], uint8_t (*out)[32], uint32_t *cnt)
{
    (void)self, (void)chunk;
    memcpy(out, hashes, sizeof hashes);
    *cnt = LEAVES;
    return 0;
}

static int store_read(void *self, const uint8_t chunk[32], uint32_t leaf, uint8_t *out, uint32_t *len,
                      uint8_t hash[32])
{
    (void)self, (void)chunk;
    memcpy(out, bytes + (size_t)leaf * DSDN_LEAF_BYTES, DSDN_LEAF_BYTES);
    *len = DSDN_LEAF_BYTES;
    dsdn_leaf_hash(out, *len, hash);
    return dsdn_equal32(hash, hashes[leaf]) ? 0 : DSDN_E_CHECKSUM;
}

static uint16_t listen_for_quic(uv_loop_t *loop, struct identity *identity, struct dsdn_carry *carrier)
{
    struct listener *listener;
    struct dsdn_error error;
    must(listener_open(&(struct listener_options){.loop = loop, .address = "127.0.0.1:0", .identity = identity}, &listener, &error), &error);
    must(listener_add_quic(listener, &error), &error);
    must(dsdn_carry_serve(carrier, listener, &error), &error);
    return listener_address(listener).port;
}

static void serve(int port_fd)
{
    static struct dsdn_job jobs[DSDN_CARRY_REQUESTS];
    const struct dsdn_transfer_store store = {.leaves = store_leaves, .read = store_read};
    struct dsdn_sign_key key;
    struct dsdn_error error;
    struct dsdn_carry *carrier;
    struct dsdn_carry_in in;
    uint16_t port;
    dsdn_sign_key_from_seed(&key, node_seed);
    struct dsdn_serve *server = dsdn_serve_new(
        &(struct dsdn_serve_options){.genesis = genesis, .key = &key, .seed = node_seed, .store = &store});
    struct identity *identity;
    must(identity_new(&key, IDENTITY_NO_EXPIRY, &identity, &error), &error);
    must(dsdn_carry_new(&(struct dsdn_carry_options){.identity = identity}, &carrier, &error), &error);
    uv_loop_t *loop = uv_default_loop();
    if (over_quic)
        port = listen_for_quic(loop, identity, carrier);
    else
        must(dsdn_carry_listen(carrier, "127.0.0.1:0", &port, &error), &error);
    if (write(port_fd, &port, sizeof port) != sizeof port) exit(1);
    for (;;) {
        if (over_quic) (void)uv_run(loop, UV_RUN_NOWAIT);
        while (dsdn_carry_next(carrier, &in)) {
            struct dsdn_job *job = &jobs[in.slot];
            dsdn_serve_take(server, in.bytes.bytes, in.bytes.len, in.from, now(), job);
            uint32_t len = dsdn_serve_run(server, job, now(), dsdn_carry_room(carrier, in.slot));
            dsdn_serve_done(server, job);
            dsdn_carry_release(carrier, &in);
            dsdn_carry_reply(carrier, in.slot, len);
        }
        (void)poll((struct pollfd[]){{dsdn_carry_fd(carrier), POLLIN, 0}, {uv_backend_fd(loop), POLLIN, 0}}, 2, over_quic ? 10 : 1000);
    }
}

/* ---- the one who fetches ---- */

struct fetching {
    struct dsdn_exchange x;
    struct dsdn_sign_key node, user;
    char address[32];
    uint8_t *got;
    uint32_t left, under_way;
};

static bool address_of(void *self, const uint8_t node[32], char *out, size_t cap)
{
    (void)node;
    snprintf(out, cap, "%s", ((struct fetching *)self)->address);
    return true;
}

static void take(void *self, const struct dsdn_client_out *out)
{
    struct fetching *f = self;
    if (out->what == DSDN_CLIENT_LEAF) memcpy(f->got + out->offset, out->bytes.bytes, out->bytes.len);
    if (out->what != DSDN_CLIENT_DONE) return;
    must(out->code, out->error);
    f->under_way--;
}

/* Bytes a second. */
static double fetch_all(struct fetching *f, uint32_t cnt)
{
    struct dsdn_carry_in in;
    struct dsdn_error error;
    dsdn_transfer_id id;
    uint64_t due;
    double start = workload_now();
    f->left = cnt;
    while (f->left || f->under_way) {
        const struct dsdn_fetch fetch = {
            .chunk = chunk_key, .leaf_root = root, .size = SIZE, .nodes = f->node.public_key, .node_cnt = 1};
        for (; f->left && f->under_way < PARALLEL; f->left--, f->under_way++)
            must(dsdn_client_fetch(f->x.client, &fetch, now(), &id, &error), &error);
        due = dsdn_exchange_step(&f->x, now());
        if (!f->under_way) continue;
        wait_on(dsdn_carry_fd(f->x.carrier), due);
        while (dsdn_carry_next(f->x.carrier, &in)) {
            dsdn_exchange_take(&f->x, &in, now());
            dsdn_carry_release(f->x.carrier, &in);
        }
    }
    return (double)cnt * SIZE / (workload_now() - start);
}

/* ---- the peers ---- */

/* Bytes a second. */
struct speed {
    double clock, processor;
};

/* The last two numbers that a shell command prints; zeros: it failed. */
static struct speed measure(const char *command)
{
    char line[256];
    struct speed speed = {0, 0};
    FILE *out = popen(command, "r");
    while (out && fgets(line, sizeof line, out))
        if (sscanf(line, "%lf %lf", &speed.clock, &speed.processor) != 2) speed.clock = 0;
    return out && pclose(out) == 0 && speed.clock > 0 ? speed : (struct speed){0, 0};
}

static struct speed iperf(void)
{
    return measure(
        "p=$((20000 + $$ % 20000)); taskset -c 0 iperf3 -s -1 -B 127.0.0.1 -p $p >/dev/null & sleep 0.3; "
        "taskset -c 1 iperf3 -c 127.0.0.1 -p $p -P1 -t 2 -l 256K -J | tr -d ',' | "
        "awk '/\"sum_received\"/ {r = 1} r && /bits_per_second/ {b = $2 / 8; r = 0}"
        " /\"(host|remote)_total\"/ {c += $2} END {print b, c ? b * 100 / c : 0}'");
}

static struct speed gtls(void)
{
    return measure("'" DSDN_SOURCE_DIR "/bench/gtls' 256");
}

/* openssl counts the processor's time. */
static struct speed openssl(const char *algorithm, int len)
{
    char command[256];
    snprintf(command, sizeof command,
             "taskset -c 1 openssl speed -seconds 1 -evp %s -bytes %d 2>/dev/null | awk 'tolower($1) == \"%s\" {print $2 * 1000, $2 * 1000}'",
             algorithm, len, algorithm);
    return measure(command);
}

/* Seconds that a process has used. */
static double used(pid_t pid)
{
    clockid_t clock;
    struct timespec t = {0, 0};
    if (clock_getcpuclockid(pid, &clock) == 0) clock_gettime(clock, &t);
    return (double)t.tv_sec + (double)t.tv_nsec * 1e-9;
}

struct speeds {
    struct samples clock, processor;
};

static void speeds_add(struct speeds *s, struct speed speed)
{
    samples_add(&s->clock, speed.clock);
    samples_add(&s->processor, speed.processor);
}

static struct speed median(const struct speeds *s)
{
    return (struct speed){samples_median(&s->clock), samples_median(&s->processor)};
}

static void row(const char *name, struct speed speed)
{
    printf("%-24s %8.0f %8.0f MB/s\n", name, speed.clock / 1e6, speed.processor / 1e6);
}

int main(int argc, char **argv)
{
    static struct speeds ours, streams, sums, ciphers;
    uint32_t chunks = 1024 / 64;
    dsdn_memory_tune();
    int rounds = 5, ports[2];
    over_quic = argc > 1 && !strcmp(argv[1], "--quic");
    argc -= over_quic, argv += over_quic;
    for (int i = 1; i + 1 < argc; i += 2) {
        if (!strcmp(argv[i], "--mib")) chunks = (uint32_t)(atoi(argv[i + 1]) + 63) / 64;
        if (!strcmp(argv[i], "--rounds")) rounds = atoi(argv[i + 1]);
    }
    if (rounds < 1 || rounds > ROUNDS_MAX || !chunks || argc % 2 == 0) {
        fprintf(stderr, "usage: bench-transfer [--quic] [--mib N] [--rounds 1..64]\n");
        return 1;
    }
    static struct fetching f;
    struct dsdn_error error;
    uint16_t port;
    uint64_t random = 1;
    must(dsdn_sign_self_test(&error), &error);
    bytes = malloc(SIZE);
    f.got = malloc(SIZE);
    if (!bytes || !f.got || pipe(ports)) return 2;
    for (size_t i = 0; i < SIZE; i += 8) dsdn_store64(bytes + i, random = random * 6364136223846793005u + 1);
    for (uint32_t i = 0; i < LEAVES; i++)
        dsdn_leaf_hash(bytes + (size_t)i * DSDN_LEAF_BYTES, DSDN_LEAF_BYTES, hashes[i]);
    dsdn_leaves_root(hashes[0], LEAVES, root);
    pid_t server = fork();
    if (!server) {
        prctl(PR_SET_PDEATHSIG, SIGKILL); /* wherever the other one ends */
        pin(0);
        serve(ports[1]);
    }
    close(ports[1]); /* so that reading ends when the server did */
    if (read(ports[0], &port, sizeof port) != sizeof port) return 2;
    snprintf(f.address, sizeof f.address, "127.0.0.1:%u", port);
    dsdn_sign_key_from_seed(&f.node, node_seed);
    dsdn_sign_key_from_seed(&f.user, user_seed);
    pin(1);
    f.x = (struct dsdn_exchange){.client = dsdn_client_new(&(struct dsdn_client_options){
                                     .genesis = genesis, .key = &f.user, .seed = user_seed}),
                                 .address = address_of,
                                 .take = take,
                                 .self = &f};
    struct dialer *dialer = dialer_new(1u << (over_quic ? WAY_QUIC : WAY_TCP));
    must(dsdn_carry_new(&(struct dsdn_carry_options){.dialer = dialer}, &f.x.carrier, &error),
         &error);
    fetch_all(&f, 1);
    if (memcmp(f.got, bytes, SIZE) != 0) return 1;
    for (int i = 0; i < rounds; i++) {
        double mine = used(getpid()), theirs = used(server);
        struct speed speed = {.clock = fetch_all(&f, chunks)};
        mine = used(getpid()) - mine;
        theirs = used(server) - theirs;
        speed.processor = (double)chunks * SIZE / (mine + theirs);
        speeds_add(&ours, speed);
        speeds_add(&streams, over_quic ? gtls() : iperf());
        speeds_add(&sums, openssl("sha256", DSDN_LEAF_BYTES));
        speeds_add(&ciphers, openssl("aes-128-gcm", 16384));
    }
    dsdn_carry_free(f.x.carrier);
    dialer_free(dialer);
    dsdn_client_free(f.x.client);
    kill(server, SIGTERM);
    waitpid(server, NULL, 0);
    struct speed we = median(&ours), i = median(&streams), s = median(&sums), g = median(&ciphers);
    if (i.clock <= 0 || i.processor <= 0 || s.clock <= 0 || g.clock <= 0) {
        fprintf(stderr, "bench-transfer: needs %s, openssl, awk and taskset\n", over_quic ? "gtlsclient, gtlsserver" : "iperf3");
        return 2;
    }
    double cipher_s = over_quic ? 0 : 1 / g.clock, target = over_quic ? 0.8 : 0.7; /* gtlsclient's rate includes the cipher */
    struct speed bound = {1 / (1 / i.clock + 1 / s.clock + cipher_s), 1 / (1 / i.processor + 2 / s.processor + 2 * cipher_s)};
    struct speed ratio = {we.clock / bound.clock, we.processor / bound.processor};
    printf("%-24s %8s %8s\n", "", "clock", "processor");
    row("node to node", we);
    row(over_quic ? "gtlsclient" : "iperf3 -P1", i);
    row("openssl sha256", s);
    row("openssl aes-128-gcm", g);
    row("limit", bound);
    printf("%-24s %8.2f %8.2f  target %.2f\n", "ratio", ratio.clock, ratio.processor, target);
    return ratio.clock < target || ratio.processor < target ? 3 : 0;
}
