/* phantom_network.c: payments through four node processes: their rate, and the time to the certificate.
 *
 * usage: bench-phantom-network [RATE [SECONDS]]
 * It starts a devnet with the timer of a shard in the working directory, and offers each node a quarter of the payments. */
#include "log/source.h"
#include "net/clock.h"
#include "phantom/crypto/schnorr.h"
#include "phantom/node/home.h"
#include "phantom/node/miner.h"
#include "phantom/rules/ledger/tx.h"

#include <ftw.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

enum { NODES = 4, FAN = 64, FEE = 4000, OUTPUT_FEE = 500, REQUEST_EVENTS = 256, TARGET_RATE = 3000, BUCKETS_MAX = 32, PATIENCE_MS = 120000 };

struct coin {
    uint8_t id[32];
    uint32_t index;
    uint64_t value;
};

/* Signed transactions as event frames. */
struct payments {
    struct dsdn_buffer frames;
    size_t *ends, cnt;
};

struct finality {
    double bounds[BUCKETS_MAX];
    uint64_t counts[BUCKETS_MAX]; /* cumulative */
    size_t cnt;
};

static struct dsdn_error error;
static struct phantom_client clients[NODES];
static clockid_t clocks[NODES];
static uint8_t network[32], secret[32] = {1}, lock[32];

static void must(bool good)
{
    if (good) return;
    fprintf(stderr, "bench-phantom-network: %s\n", error.code ? error.message : "a step failed");
    exit(2);
}

static pid_t start_devnet(const char *dir)
{
    char self[PATH_MAX] = "", program[PATH_MAX], url[512], name[32], node[PATH_MAX];
    int output[2];
    must(readlink("/proc/self/exe", self, sizeof self - 1) > 0 && pipe(output) == 0);
    *strrchr(self, '/') = 0;
    pid_t pid = fork();
    if (!pid) {
        if (prctl(PR_SET_PDEATHSIG, SIGTERM) == 0 && dup2(output[1], STDOUT_FILENO) >= 0)
            execl(phantom_home_path(self, "dsdn-dag-node", program), "dsdn-dag-node", "devnet", dir, "--seats=4", "--unbonded", "--witness-ms=250",
                  "--http=127.0.0.1:0", "--set=maturity=0,epoch_anchors=3600", "--quiet", (char *)NULL);
        _exit(2);
    }
    close(output[1]);
    must(pid > 0 && read(output[0], url, sizeof url) > 0);
    for (int i = 0; i < NODES; i++) {
        (void)snprintf(name, sizeof name, "nodes/%d", i);
        const char *home = i ? phantom_home_path(dir, name, node) : dir;
        must(phantom_home_read_line(home, "url", url, sizeof url) && !phantom_client_open(&clients[i], url, &error));
        must(phantom_home_read_line(home, "pid", name, sizeof name) && clock_getcpuclockid((pid_t)strtol(name, NULL, 10), &clocks[i]) == 0);
    }
    must(!phantom_client_get(clients, "/status", &error) && dsdn_json_hex(json_object_get(clients->response.root, "network"), network, 32));
    return pid;
}

/* Signs one transaction for each of cnt coins, and returns their outputs. */
static struct coin *split(const struct coin *coins, size_t cnt, uint32_t parts, struct payments *p)
{
    struct coin *outputs = calloc(cnt * parts, sizeof *outputs);
    *p = (struct payments){.ends = calloc(cnt, sizeof *p->ends), .cnt = cnt};
    must(outputs && p->ends);
    for (size_t i = 0; i < cnt; i++) {
        uint8_t id[32], signature[64], payload[PHANTOM_TX_MAX], head[8] = {[2] = 1};
        struct phantom_tx tx = {.input_cnt = 1, .output_cnt = parts, .witnesses = {{signature, 64}}};
        uint64_t value = (coins[i].value - FEE) / parts - OUTPUT_FEE;
        uint32_t len = 0;
        tx.inputs[0] = (struct phantom_rec_input){.id = coins[i].id, .index = coins[i].index, .value = coins[i].value, .lock = lock};
        for (uint32_t j = 0; j < parts; j++) tx.outputs[j] = (struct phantom_rec_output){.value = value + j, .lock = lock};
        phantom_tx_id(&tx, network, id);
        must(phantom_schnorr_sign(secret, id, NULL, signature) && !phantom_tx_encode(&tx, payload, sizeof payload, &len, &error));
        dsdn_store16(head, PHANTOM_TYPE_utxo_tx_submitted);
        must(!dsdn_buffer_add(&p->frames, head, (size_t)(dsdn_varint_put(head + 3, len) - head), &error));
        must(!dsdn_buffer_add(&p->frames, payload, len, &error));
        p->ends[i] = p->frames.len;
        for (uint32_t j = 0; j < parts; j++) {
            outputs[i * parts + j] = (struct coin){.index = j, .value = tx.outputs[j].value};
            memcpy(outputs[i * parts + j].id, id, 32);
        }
    }
    return outputs;
}

/* Submits them at this rate, to one node after the other. */
static void offer(struct payments *p, uint64_t rate)
{
    uint64_t start_ms = clock_ticks();
    for (size_t sent = 0, turn = 0; sent < p->cnt;) {
        size_t due = (size_t)((clock_ticks() - start_ms) * rate / 1000), from = sent ? p->ends[sent - 1] : 0, first = sent;
        while (sent < due && sent < p->cnt && sent - first < REQUEST_EVENTS && p->ends[sent] - from <= 200000) sent++;
        if (sent > first) {
            struct phantom_client *c = &clients[turn++ % NODES];
            must(!phantom_client_call(c, "/shards/0/frames", (struct dsdn_view){p->frames.bytes + from, p->ends[sent - 1] - from}, &error));
            const json_t *statuses = json_object_get(c->response.root, "statuses");
            for (size_t i = 0; i < sent - first; i++) {
                const char *status = json_string_value(json_array_get(statuses, i));
                must(status && (strcmp(status, "accepted") == 0 || !dsdn_fail(&error, DSDN_E_AGAIN, "a payment has the status %s", status)));
            }
        }
        if (sent >= due) clock_sleep(5);
    }
    dsdn_buffer_free(&p->frames);
    free(p->ends);
}

static void await_transactions(uint64_t total)
{
    uint64_t end_ms = clock_ticks() + PATIENCE_MS, applied = 0, sequence = 0, certified = 0;
    for (struct phantom_client *c = clients; c < clients + NODES; c++) {
        for (applied = 0; applied < total; clock_sleep(20)) {
            if (clock_ticks() > end_ms) must(!dsdn_fail(&error, DSDN_E_AGAIN, "only %" PRIu64 " of %" PRIu64 " were applied", applied, total));
            must(!phantom_client_get(c, "/shards/0/tables/ledger", &error));
            must(dsdn_json_decimal(json_object_get(json_array_get(json_object_get(c->response.root, "rows"), 0), "transactions"), false, &applied));
            must(dsdn_json_decimal(json_object_get(c->response.root, "sequence"), false, &sequence));
        }
        for (certified = 0; certified < sequence; clock_sleep(5)) {
            must(clock_ticks() < end_ms && !phantom_client_get(c, "/shards/0/transactions?since=1000000000", &error));
            must(dsdn_json_decimal(json_object_get(c->response.root, "sequence"), false, &certified));
        }
    }
}

/* Sums the histogram of all nodes. */
static struct finality read_finality(void)
{
    static const char prefix[] = "pc_node_finality_seconds_bucket{le=\"";
    struct finality f = {0};
    for (struct phantom_client *c = clients; c < clients + NODES; c++) {
        char url[600], *text = NULL;
        struct dsdn_http_call *call;
        struct dsdn_http_answer answer;
        (void)snprintf(url, sizeof url, "%.512s/metrics", c->url);
        must(!dsdn_http_start(c->http, &(struct dsdn_http_request){.url = url, .get = true, .timeout_ms = PATIENCE_MS}, &call, &error));
        while (!dsdn_http_done(call, &answer)) must(!dsdn_http_run(c->http, 100, &error));
        must(answer.end == DSDN_HTTP_ANSWERED && (text = strndup((const char *)answer.body.bytes, answer.body.len)));
        f.cnt = 0;
        for (char *line = text; (line = strstr(line, prefix)) && f.cnt < BUCKETS_MAX; f.cnt++) {
            f.bounds[f.cnt] = strtod(line + sizeof prefix - 1, &line);
            f.counts[f.cnt] += strtoull(line + 2, NULL, 10);
        }
        free(text);
        dsdn_http_end_call(c->http, call);
    }
    must(f.cnt > 0);
    return f;
}

static double processor_seconds(void)
{
    double sum = 0;
    for (int i = 0; i < NODES; i++) {
        struct timespec t;
        must(clock_gettime(clocks[i], &t) == 0);
        sum += (double)t.tv_sec + (double)t.tv_nsec / 1e9;
    }
    return sum;
}

static double percentile(const struct finality *before, const struct finality *after, uint64_t percent)
{
    size_t i = 0, last = after->cnt - 1;
    while (100 * (after->counts[i] - before->counts[i]) < percent * (after->counts[last] - before->counts[last])) i++;
    return after->bounds[i];
}

static int remove_entry(const char *path, const struct stat *st, int type, struct FTW *at)
{
    (void)st, (void)type, (void)at;
    return remove(path);
}

int main(int argc, char **argv)
{
    uint64_t rate = argc > 1 ? strtoull(argv[1], NULL, 10) : TARGET_RATE, seconds = argc > 2 ? strtoull(argv[2], NULL, 10) : 20;
    uint64_t total = rate * seconds, applied = 0;
    char dir[] = "phantom-bench-XXXXXX";
    if (!total || total > 250000) must(!dsdn_fail(&error, DSDN_E_USAGE, "RATE times SECONDS must be 1 to 250000"));
    must(mkdtemp(dir) && phantom_schnorr_public(secret, lock));
    pid_t devnet = start_devnet(dir);

    struct phantom_miner miner = {.client = clients, .threads = 1};
    struct phantom_mined mined;
    struct payments payments;
    memcpy(miner.lock, lock, 32);
    must(!phantom_miner_mint(&miner, &mined, &error));
    struct coin *coins = calloc(1, sizeof *coins);
    must(coins != NULL);
    *coins = (struct coin){.value = mined.value};
    memcpy(coins->id, mined.id, 32);
    for (size_t cnt = 1; cnt < total; cnt *= FAN) {
        if (cnt * FAN > total) cnt = (total + FAN - 1) / FAN;
        struct coin *parts = split(coins, cnt, FAN, &payments);
        free(coins);
        coins = parts;
        offer(&payments, 200);
        await_transactions(applied += cnt);
    }
    free(split(coins, total, 2, &payments));
    free(coins);

    struct finality before = read_finality();
    double used = -processor_seconds();
    uint64_t start_ms = clock_ticks();
    offer(&payments, rate);
    uint64_t offered_ms = clock_ticks() - start_ms;
    await_transactions(applied + total);
    uint64_t done_ms = clock_ticks() - start_ms;
    used += processor_seconds();
    struct finality after = read_finality();
    printf("%" PRIu64 " payments through %d processes: accepted at %.0f/s (target %d/s), all certified %.2f s after the last\n", total, NODES,
           1000.0 * (double)total / (double)offered_ms, TARGET_RATE, (double)(done_ms - offered_ms) / 1000);
    printf("from submission to certificate: P50 at most %g s, P95 at most %g s (target 2 s)\n", percentile(&before, &after, 50),
           percentile(&before, &after, 95));
    printf("processor time of all nodes: %.0f us a payment (two cores have %.0f us at this rate)\n", 1e6 * used / (double)total,
           2e6 / (double)rate);

    for (int i = 0; i < NODES; i++) phantom_client_close(&clients[i]);
    must(kill(devnet, SIGTERM) == 0 && waitpid(devnet, NULL, 0) == devnet);
    return nftw(dir, remove_entry, 16, FTW_DEPTH | FTW_PHYS) == 0 ? 0 : 2;
}
