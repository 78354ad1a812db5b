/* Submissions under every trouble that a connection, a node and its mempool can make, in random schedules:
 * each batch is paid for once.  The submitter is the real one and speaks real HTTP; node and chain are a
 * model in this thread, whose blocks come as fast as the test goes on.
 *
 * The model keeps a transaction for 36 blocks, and up to three more where it arrived by gossip.  While a call
 * is open the node hands one that fell out in again (celestia-app pkg/user/tx_client.go, ConfirmTx); each may
 * land in any block of its life, or in none.  DSDN_SEED=n plays schedule n alone, DSDN_SEEDS=n that many. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "adapters/celestia/verify/commitment.h"
#include "adapters/celestia/submit.h"
#include "adapters/primary.h"
#include "tests/support/random.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

enum {
    LIFE = 36,
    GOSSIP = 3,
    CONNS = 8,
    TXS = 64,
    BATCHES = 3,     /* a schedule */
    HEIGHTS = 20000, /* most of one */
    CALL_MS = 25,    /* how long the client waits for an answer */
    BLOCK_MS = 2600
};

/* What becomes of a call of blob.Submit. */
#define TROUBLES(X)                                                                                          \
    X(none)                                                                                                  \
    X(drop_before) X(drop_taken) X(drop_half) X(hold) X(not_found) X(evicted) X(code_13) X(code_19)          \
        X(code_20) X(rejected_32) X(restart_before) X(restart_taken) X(wrong_height) X(proxy_502) X(busy) \
            X(proxy_page) X(proxy_error)
enum trouble {
#define X(name) name,
    TROUBLES(X)
#undef X
        TROUBLE_CNT
};
static const char *const trouble_names[] = {
#define X(name) #name,
    TROUBLES(X)
#undef X
};
static const uint8_t ns[DSDN_NAMESPACE_LEN] = {[19] = 1, [28] = 1};

struct tx {
    uint8_t batch[32]; /* the commitment of its first blob */
    uint64_t from, to; /* it can be in a block of these heights, and no later one */
    uint64_t lands;    /* in this one; 0: in none */
    uint64_t landed;
};

struct conn {
    int fd; /* -1: free */
    char text[8192];
    size_t len;
    enum trouble trouble; /* of the call that waits */
    struct tx *tx;        /* that it waits for */
    bool waits;
    uint64_t id;
};

struct world {
    struct dsdn_da *da;
    uint64_t random, head, up_from; /* the node is gone below that height */
    int listening;
    uint16_t port;
    struct conn conns[CONNS];
    struct tx txs[TXS];
    uint32_t tx_cnt;
    uint32_t seen[TROUBLE_CNT];
    uint8_t record[DSDN_SUBMIT_RECORD_MAX];
    size_t record_len;
};

static uint64_t rnd(struct world *w, uint64_t below)
{
    return (test_random(&w->random) >> 20) % below;
}

/* ---- time ---- */

static uint64_t elapsed_us = 1000000000;

/* Replaces the C library's function, for libcurl too.  The monotonic clocks advance only between the rounds of a schedule, so a
 * call times out in the same round in every run. */
__attribute__((visibility("default"))) int clock_gettime(clockid_t clock, struct timespec *now)
{
    if (clock != CLOCK_MONOTONIC && clock != CLOCK_MONOTONIC_RAW) return (int)syscall(SYS_clock_gettime, clock, now);
    *now = (struct timespec){.tv_sec = (time_t)(elapsed_us / 1000000), .tv_nsec = (long)(elapsed_us % 1000000 * 1000)};
    return 0;
}

/* ---- the chain ---- */

/* A new life; whether and when it lands is thrown anew. */
static void enter(struct world *w, struct tx *tx)
{
    tx->from = w->head + 1;
    tx->to = w->head + 1 + LIFE + rnd(w, GOSSIP + 1);
    tx->lands = rnd(w, 3) ? tx->from + (rnd(w, 2) ? rnd(w, 3) : rnd(w, tx->to - tx->from + 1)) : 0;
}

/* Takes a submission into the mempool: this is where paying twice would begin. */
static struct tx *take(struct world *w, const uint8_t batch[32])
{
    for (uint32_t i = 0; i < w->tx_cnt; i++)
        if (dsdn_equal32(w->txs[i].batch, batch) && (w->txs[i].landed || w->txs[i].to > w->head))
            fail_msg("posted again at %llu: the first %s %llu", (unsigned long long)w->head,
                     w->txs[i].landed ? "landed at" : "can land until",
                     (unsigned long long)(w->txs[i].landed ? w->txs[i].landed : w->txs[i].to));
    assert_true(w->tx_cnt < TXS);
    struct tx *tx = &w->txs[w->tx_cnt++];
    *tx = (struct tx){.from = 0};
    memcpy(tx->batch, batch, 32);
    enter(w, tx);
    return tx;
}

static void make_block(struct world *w)
{
    w->head++;
    for (uint32_t i = 0; i < w->tx_cnt; i++)
        if (w->txs[i].lands == w->head) w->txs[i].landed = w->head;
    for (int i = 0; i < CONNS; i++) { /* evicted, and somebody still waits */
        struct conn *c = &w->conns[i];
        if (c->fd >= 0 && c->waits && c->tx && !c->tx->landed && w->head > c->tx->to) enter(w, c->tx);
    }
}

/* The height as a verified read has it. */
static void show(const struct world *w, uint64_t height, struct dsdn_submitter *s)
{
    struct dsdn_da_blob blobs[TXS];
    uint32_t cnt = 0;
    for (uint32_t i = 0; i < w->tx_cnt; i++) {
        if (w->txs[i].landed != height) continue;
        blobs[cnt] = (struct dsdn_da_blob){.index = cnt, .bytes = w->txs[i].batch, .len = 32};
        memcpy(blobs[cnt++].commitment, w->txs[i].batch, 32);
    }
    struct dsdn_da_height h = {.height = height, .blobs = blobs, .blob_cnt = cnt};
    dsdn_submitter_saw(s, &h);
}

/* ---- the node ---- */

static void hang_up(struct conn *c)
{
    if (c->fd >= 0) close(c->fd);
    *c = (struct conn){.fd = -1};
}

static void stop_listening(struct world *w)
{
    for (int i = 0; i < CONNS; i++) hang_up(&w->conns[i]);
    if (w->listening >= 0) close(w->listening);
    w->listening = -1;
}

/* A socket on the node's port; the first call chooses the port. */
static int bind_port(struct world *w)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(w->port)};
    socklen_t len = sizeof address;
    int yes = 1;
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    assert_int_equal(setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes), 0);
    assert_int_equal(bind(fd, (struct sockaddr *)&address, sizeof address), 0);
    assert_int_equal(getsockname(fd, (struct sockaddr *)&address, &len), 0);
    w->port = ntohs(address.sin_port);
    return fd;
}

static void listen_again(struct world *w)
{
    w->listening = bind_port(w);
    assert_int_equal(listen(w->listening, 16), 0);
}

static void restart(struct world *w)
{
    w->up_from = w->head + 1 + rnd(w, 30);
    stop_listening(w);
}

static void answer(struct conn *c, int status, const char *format, ...) __attribute__((format(printf, 3, 4)));
static void answer(struct conn *c, int status, const char *format, ...)
{
    char body[512], text[1024];
    va_list args;
    va_start(args, format);
    int len = vsnprintf(body, sizeof body, format, args);
    va_end(args);
    len = snprintf(text, sizeof text, "HTTP/1.1 %d X\r\n%sContent-Length: %d\r\n\r\n%s", status,
                   status == 504 || status == 522 ? "Retry-After: 1\r\n" : "", len, body);
    if (c->trouble == drop_half) len -= 3;
    (void)!write(c->fd, text, (size_t)len);
    if (c->trouble == drop_half)
        hang_up(c);
    else
        c->waits = false, c->len = 0, c->trouble = none;
}

static void fail_call(struct conn *c, const char *message)
{
    answer(c, 200, "{\"jsonrpc\":\"2.0\",\"id\":%llu,\"error\":{\"code\":1,\"message\":\"%s\"}}",
           (unsigned long long)c->id, message);
}

static int proxy_status(struct world *w)
{
    static const int statuses[] = {408, 500, 503, 504, 520, 522, 524};
    return statuses[rnd(w, sizeof statuses / sizeof *statuses)];
}

static void submit(struct world *w, struct conn *c, const uint8_t batch[32])
{
    c->trouble = (enum trouble)rnd(w, TROUBLE_CNT);
    if (rnd(w, 4) == 0) c->trouble = none;
    w->seen[c->trouble]++;
    switch (c->trouble) {
    case drop_before: hang_up(c); return;
    case restart_before: restart(w); return;
    case code_13:
        fail_call(
            c, "broadcast tx error: hash 0A error: insufficient minimum gas price for this node; got: 1utia, "
               "required: 2utia (min gas price: 0.004 utia/gas): insufficient fee code: 13");
        return;
    case code_20: fail_call(c, "broadcast tx error: hash 0A error:  code: 20"); return;
    case busy: answer(c, 503, "server busy, try again later\n"); return;
    case rejected_32:
        fail_call(
            c, "tx with hash 0A was rejected by the node with execution code: 32 and log: account sequence "
               "mismatch, expected 5, got 6: incorrect account sequence");
        return;
    case wrong_height:
        answer(c, 200, "{\"jsonrpc\":\"2.0\",\"id\":%llu,\"result\":9000000000}", (unsigned long long)c->id);
        return;
    default: break;
    }
    c->tx = take(w, batch);
    c->waits = true;
    switch (c->trouble) {
    case drop_taken: hang_up(c); break;
    case restart_taken: restart(w); break;
    case not_found: fail_call(c, "transaction with hash 0A not found"); break;
    case evicted: fail_call(c, "eviction poll timeout: transaction 0A was evicted "); break;
    case code_19: fail_call(c, "broadcast tx error: hash 0A error:  code: 19"); break;
    case proxy_502: answer(c, 502, "Bad Gateway"); break;
    /* These two have words that would mean a certain refusal if they came from the node. */
    case proxy_page: answer(c, proxy_status(w), "<p>server busy"); break;
    case proxy_error:
        answer(c, proxy_status(w), "{\"jsonrpc\":\"2.0\",\"id\":null,\"error\":{\"code\":%d,\"message\":\"invalid reply\"}}",
               rnd(w, 2) ? -32000 : 0);
        break;
    default: break; /* none, drop_half: when it landed; hold: never */
    }
}

static void serve(struct world *w, struct conn *c)
{
    struct dsdn_rpc_request request;
    struct dsdn_blobs_answer blobs;
    struct dsdn_view root;
    char *body = strstr(c->text, "\r\n\r\n"), *length = strcasestr(c->text, "content-length:");
    if (!body || !length || strlen(body + 4) < strtoul(length + 15, NULL, 10)) return;
    assert_int_equal(dsdn_span_check(body + 4, strlen(body + 4), &root, NULL), 0);
    assert_int_equal(dsdn_rpc_read_request(root, &request, NULL), 0);
    assert_true(dsdn_span_u64(request.id, UINT64_MAX, &c->id));
    if (strcmp(request.method, "header.NetworkHead") == 0) {
        answer(c, 200, "{\"jsonrpc\":\"2.0\",\"id\":%llu,\"result\":{\"header\":{\"height\":\"%llu\"}}}",
               (unsigned long long)c->id, (unsigned long long)w->head);
        return;
    }
    assert_string_equal(request.method, "blob.Submit");
    assert_int_equal(dsdn_json_read_blobs(request.params[0], 1, &blobs, NULL), 0);
    uint8_t batch[32];
    memcpy(batch, blobs.blobs[0].commitment, 32);
    dsdn_blobs_answer_free(&blobs);
    submit(w, c, batch);
}

/* One round without waiting; whether a held call keeps the blocks from coming faster than the client's clock.
 */
static void run_node(struct world *w)
{
    if (w->listening < 0 && w->head >= w->up_from) listen_again(w);
    for (int fd;
         w->listening >= 0 && (fd = accept4(w->listening, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC)) >= 0;) {
        int i = 0;
        while (i < CONNS && w->conns[i].fd >= 0) i++;
        assert_true(i < CONNS);
        w->conns[i] = (struct conn){.fd = fd};
    }
    for (int i = 0; i < CONNS && w->listening >= 0; i++) {
        struct conn *c = &w->conns[i];
        if (c->fd < 0) continue;
        ssize_t n = read(c->fd, c->text + c->len, sizeof c->text - 1 - c->len);
        if (n == 0 || (n < 0 && errno != EAGAIN)) {
            hang_up(c); /* from now on nobody hands it in again */
            continue;
        }
        if (n > 0) {
            c->len += (size_t)n;
            c->text[c->len] = 0;
            serve(w, c);
        }
        if (c->fd >= 0 && c->waits && c->tx->landed && c->trouble != hold)
            answer(c, 200, "{\"jsonrpc\":\"2.0\",\"id\":%llu,\"result\":%llu}", (unsigned long long)c->id,
                   (unsigned long long)c->tx->landed);
    }
}

/* ---- the client ---- */

static int save(void *self, const uint8_t *record, size_t len, struct dsdn_error *error)
{
    struct world *w = self;
    (void)error;
    if (len) memcpy(w->record, record, len);
    w->record_len = len;
    return DSDN_OK;
}

static uint64_t clock_of(void *self)
{
    return ((struct world *)self)->head * BLOCK_MS;
}

static struct dsdn_submitter *start_client(struct world *w, uint64_t next)
{
    struct dsdn_submitter *s;
    struct dsdn_error error = DSDN_ERROR_INIT;
    char url[64];
    snprintf(url, sizeof url, "http://127.0.0.1:%u", w->port);
    struct dsdn_primary_options primary = {
        .url = url, .without_token = true, .from = 1, .timeout_ms = 1000, .without_retries = true};
    struct dsdn_submitter_options o = {.post.timeout_ms = CALL_MS, .seed = 7, .save = save, .clock_ms = clock_of, .self = w};
    memcpy(primary.ns, ns, sizeof ns);
    if (!w->da) assert_int_equal(dsdn_primary_open(&primary, &w->da, &error), 0);
    assert_int_equal(dsdn_submitter_new(w->da, &o, &s, &error), 0);
    if (w->record_len) assert_int_equal(dsdn_submitter_resume(s, w->record, w->record_len, next, &error), 0);
    return s;
}

/* Whether a call is on its way: then blocks come only now and then, or none would be short. */
static bool calling(const struct world *w)
{
    for (int i = 0; i < CONNS; i++)
        if (w->conns[i].fd >= 0 && w->conns[i].waits) return true;
    return false;
}

/* What the follower knows: whether a batch is in a height that was read. */
static bool in_log(const struct world *w, const uint8_t batch[32], uint64_t read_to)
{
    for (uint32_t i = 0; i < w->tx_cnt; i++)
        if (w->txs[i].landed && w->txs[i].landed <= read_to && dsdn_equal32(w->txs[i].batch, batch))
            return true;
    return false;
}

static void play(uint64_t seed, uint32_t seen[TROUBLE_CNT], uint32_t *paid)
{
    struct world *w = calloc(1, sizeof *w);
    struct dsdn_error error = DSDN_ERROR_INIT;
    uint64_t read_to = 100, round_us = 10u << seed % 10; /* a call times out after 5 to 2,500 rounds */
    w->random = (seed + 1) * 0x9e3779b97f4a7c15u;
    w->head = 100;
    w->listening = -1;
    for (int i = 0; i < CONNS; i++) w->conns[i].fd = -1;
    int reservation = bind_port(w); /* no other process gets the port while the node is down */
    listen_again(w);
    struct dsdn_submitter *s = start_client(w, 0);
    for (uint32_t batch = 0; batch < BATCHES;) {
        uint8_t bytes[40] = {(uint8_t)(batch + 1)}, commitment[32];
        struct dsdn_view blob = {bytes, sizeof bytes};
        assert_int_equal(dsdn_commitment_data(ns, 0, NULL, bytes, sizeof bytes, commitment, &error), 0);
        if (w->head > HEIGHTS)
            fail_msg("schedule %llu: batch %u is not posted, phase %d", (unsigned long long)seed, batch,
                     dsdn_submitter_state(s)->phase);
        if (in_log(w, commitment, read_to)) {
            batch++;
            continue;
        }
        if (dsdn_submitter_free_to_post(s)) assert_int_equal(dsdn_submitter_post(s, &blob, 1, &error), 0);
        if (dsdn_submitter_run(s, read_to, 0, &error)) fail_msg("%s", error.message);
        run_node(w);
        elapsed_us += round_us;
        if (rnd(w, calling(w) ? 6 : 3) == 0) make_block(w);
        while (read_to < w->head && rnd(w, 8)) show(w, ++read_to, s); /* the reader may be behind */
        if (rnd(w, 400) == 0) { /* the program is killed, and goes on from a little lower */
            dsdn_submitter_free(s);
            read_to -= rnd(w, 4);
            s = start_client(w, read_to + 1);
        }
    }
    dsdn_submitter_free(s);
    dsdn_da_close(w->da);
    stop_listening(w);
    close(reservation);
    for (uint32_t i = 0; i < w->tx_cnt; i++) *paid += w->txs[i].landed != 0;
    for (int i = 0; i < TROUBLE_CNT; i++) seen[i] += w->seen[i];
    free(w);
}

static void test_schedules(void **state)
{
    const char *one = getenv("DSDN_SEED"), *many = getenv("DSDN_SEEDS");
    uint64_t first = one ? strtoull(one, NULL, 10) : 0, cnt = one ? 1 : many ? strtoull(many, NULL, 10) : 300;
    uint32_t seen[TROUBLE_CNT] = {0}, paid = 0;
    (void)state;
    signal(SIGPIPE, SIG_IGN);
    for (uint64_t seed = first; seed < first + cnt; seed++) {
        uint32_t before = paid;
        play(seed, seen, &paid);
        if (paid != before + BATCHES)
            fail_msg("schedule %llu: %u paid", (unsigned long long)seed, paid - before);
    }
    for (int i = 0; i < TROUBLE_CNT; i++) {
        print_message("%s %u, ", trouble_names[i], seen[i]);
        if (!one) assert_true(seen[i] > 0);
    }
    print_message("%u batches in %u paid transactions\n", (uint32_t)cnt * BATCHES, paid);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_schedules)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
