/* mock_node.h: runs dsdn-wallet in a child process against a node in shared memory, on a clock that only sleeping advances.
 * The linker replaces main, the node's client and the clock; no request leaves the process. */
#ifndef TESTS_PHANTOM_MOCK_NODE_H
#define TESTS_PHANTOM_MOCK_NODE_H

#include "net/clock.h"
#include "products/phantom/apps/wallet/wallet.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>
#include <stdlib.h>
#include <fcntl.h>
#include <sys/file.h>
#include <sys/wait.h>
#include <unistd.h>

enum { NODE_SHARDS = 3, NODE_INDEX = 50, NODE_ITEMS = 80 };

struct mock_node {
    uint8_t network;
    char network_hash[65]; /* if it is empty, the hash is `network` followed by zeros */
    uint64_t fee_per_byte, now_ms;
    /* Of the next submissions: p pending, r rejected, i invalid, u unreachable, A applied without effect;
     * then they are applied. */
    const char *statuses;
    uint32_t coin_cnt, seat_cnt, submissions, applied_cnt, payjoin_calls, templates;
    uint32_t locked_sleeps; /* those during which another command could not use the wallet */
    bool idle;              /* no seat is in a committee */
    struct wallet_coin coins[NODE_ITEMS];
    struct wallet_seat seats[NODE_ITEMS];
    struct phantom_draft applied; /* the latest */
    struct mock_response {
        const char *path, *text;
        int code;
        uint64_t from_ms;
    } fixed; /* for every path that contains this one */
};

static struct mock_node *node;
static char out[8192], err[8192]; /* what the latest command printed */

static void node_write_status(struct dsdn_text *t)
{
    if (node->network_hash[0])
        dsdn_text_format(t, "{\"network\":\"%s\",\"shards\":[", node->network_hash);
    else
        dsdn_text_format(t, "{\"network\":\"%02x%062d\",\"shards\":[", node->network, 0);
    for (int shard = 0; shard < NODE_SHARDS; shard++)
        dsdn_text_format(t, "%s{\"shard\":%d,\"index\":\"%d\",\"first\":\"0\",\"genesis\":\"%02x%02x%060d\"}", shard ? "," : "", shard,
                         NODE_INDEX, node->network, shard, 0);
    dsdn_text_format(t, "]}");
}

static void node_write_outputs(const char *path, struct dsdn_text *t)
{
    dsdn_text_open(t, '{');
    dsdn_text_member_decimal(t, "index", NODE_INDEX);
    dsdn_text_key(t, "outputs");
    dsdn_text_open(t, '[');
    for (const struct wallet_coin *coin = node->coins; coin < node->coins + node->coin_cnt; coin++) {
        char lock[65];
        dsdn_hex_encode(coin->coin.lock, 32, lock);
        if (coin->shard != path[strlen("/shards/")] - '0' || !strstr(path, lock)) continue;
        dsdn_text_open(t, '{');
        phantom_coin_members(&coin->coin, t);
        dsdn_text_member_decimal(t, "mature_at", coin->mature_at);
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, ']');
    dsdn_text_close(t, '}');
}

static void node_write_seats(struct dsdn_text *t)
{
    dsdn_text_open(t, '{');
    dsdn_text_key(t, "rows");
    dsdn_text_open(t, '[');
    for (const struct wallet_seat *seat = node->seats; seat < node->seats + node->seat_cnt; seat++) {
        dsdn_text_open(t, '{');
        dsdn_text_member_hex(t, "key", seat->keys.seat, 32);
        dsdn_text_member_hex(t, "bond_key", seat->keys.bond_key, 32);
        dsdn_text_member_hex(t, "payout_key", seat->keys.payout_key, 32);
        dsdn_text_member_hex(t, "operator_key", seat->keys.operator_key, 32);
        dsdn_text_member_hex(t, "bond_id", seat->bond_id, 32);
        dsdn_text_member_string(t, "address", seat->keys.address);
        dsdn_text_member_decimal(t, "bond", seat->bond);
        dsdn_text_member_u64(t, "leaving", seat->leaving);
        dsdn_text_member_u64(t, "committees", !node->idle);
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, ']');
    dsdn_text_close(t, '}');
}

/* Takes the transaction from the wallet's record, which must therefore exist and agree with the payload. */
static void node_apply(const char *path, struct dsdn_view body)
{
    struct phantom_draft *draft = &node->applied;
    uint8_t payload[PHANTOM_TX_MAX];
    uint32_t len, kept = 0;
    if (keyring_load_draft(draft, "wallet/pending.json", NULL) || phantom_draft_finish(draft, payload, &len, NULL) || len != body.len ||
        memcmp(payload, body.bytes, len) != 0 || draft->shard != path[strlen("/shards/")] - '0' || draft->genesis[1] != draft->shard)
        abort();
    for (uint32_t i = 0; i < node->coin_cnt; i++)
        if (node->coins[i].shard != draft->shard || !phantom_draft_spends(draft, &node->coins[i].coin)) node->coins[kept++] = node->coins[i];
    if (kept + draft->input_cnt != node->coin_cnt) abort();
    node->coin_cnt = kept;
    for (uint32_t i = 0; draft->input_cnt && i < draft->output_cnt; i++) {
        const struct phantom_draft_output *output = &draft->outputs[i];
        struct wallet_coin *coin = &node->coins[node->coin_cnt++];
        *coin = (struct wallet_coin){.coin = {.index = i, .value = output->value, .kind = output->address.kind}, .shard = output->address.shard};
        phantom_draft_id(draft, coin->coin.id);
        memcpy(coin->coin.lock, output->address.lock, 32);
    }
    node->applied_cnt++;
}

static int node_submit(const char *path, struct dsdn_view body, struct dsdn_text *t)
{
    int status = *node->statuses ? *node->statuses++ : 'a';
    node->submissions++;
    if (status == 'a' && strstr(path, "/events")) node_apply(path, body);
    if (status == 'i') dsdn_text_format(t, "{\"code\":\"INVALID\"}");
    else if (status == 'u') dsdn_text_format(t, "{}");
    else
        dsdn_text_format(t, "{\"status\":\"%s\",\"outcome\":\"CONFLICT\",\"index\":\"%d\"}",
                         strchr("aA", status) ? "applied"
                         : status == 'p'      ? "pending"
                                              : "rejected",
                         NODE_INDEX);
    return status == 'i' ? DSDN_E_USAGE : status == 'u' ? DSDN_E_AGAIN : 0;
}

__typeof__(phantom_client_call) __wrap_phantom_client_call;
int __wrap_phantom_client_call(struct phantom_client *c, const char *path, struct dsdn_view body, struct dsdn_error *error)
{
    struct dsdn_text t;
    int rc = 0;
    dsdn_text_init(&t, 1 << 16, 0);
    if (node->fixed.path && strstr(path, node->fixed.path) && node->now_ms >= node->fixed.from_ms)
        rc = node->fixed.code, dsdn_text_format(&t, "%s", node->fixed.text);
    else if (body.len)
        rc = node_submit(path, body, &t);
    else if (strcmp(path, "/status") == 0) node_write_status(&t);
    else if (strcmp(path, "/seats") == 0) node_write_seats(&t);
    else if (strstr(path, "/outputs")) node_write_outputs(path, &t);
    else if (strstr(path, "/transactions")) dsdn_text_format(&t, "{\"events\":[],\"next\":\"0\",\"sequence\":\"0\"}");
    else if (strstr(path, "/ledger")) dsdn_text_format(&t, "{\"rows\":[{\"shards_open\":%d}]}", NODE_SHARDS);
    else if (strstr(path, "/profile"))
        dsdn_text_format(&t, "{\"rows\":[{\"fee_per_byte\":\"%u\",\"output_least\":\"10000\",\"bond\":\"10000000000\","
                             "\"seats_least\":\"4\",\"hub_seats\":\"4\",\"seats\":\"4\"}]}", (unsigned)node->fee_per_byte);
    else
        dsdn_text_format(&t, "{\"pow\":\"blake3\",\"network\":\"%064d\",\"prev_mint_id\":\"%064d\",\"key\":\"%064d\",\"difficulty\":\"1\","
                             "\"reward\":\"500\",\"number\":\"%u\"}", 0, 0, 0, ++node->templates);
    if (c->response.root) dsdn_json_unload(&c->response);
    if (dsdn_json_load(&c->response, t.bytes, t.len, NULL)) abort();
    dsdn_text_free(&t);
    return rc ? dsdn_fail(error, rc, "the mock refuses") : 0;
}

static struct dsdn_http_call *(*payjoin_receiver)(const struct dsdn_http_request *request);

/* Only the sender of a PayJoin gets here. */
__typeof__(dsdn_http_start) __wrap_dsdn_http_start;
int __wrap_dsdn_http_start(struct dsdn_http *http, const struct dsdn_http_request *request, struct dsdn_http_call **call,
                           struct dsdn_error *error)
{
    (void)http;
    node->payjoin_calls++;
    if (payjoin_receiver) return *call = payjoin_receiver(request), DSDN_OK;
    return dsdn_fail(error, DSDN_E_AGAIN, "the receiver is away");
}

static bool wallet_is_locked(void)
{
    int fd = open("wallet", O_RDONLY);
    bool locked = flock(fd, LOCK_SH | LOCK_NB) != 0;
    close(fd);
    return locked;
}

__typeof__(clock_sleep) __wrap_clock_sleep;
void __wrap_clock_sleep(uint32_t ms)
{
    node->now_ms += ms;
    node->locked_sleeps += wallet_is_locked();
}

__typeof__(clock_ticks) __wrap_clock_ticks;
uint64_t __wrap_clock_ticks(void)
{
    return node->now_ms;
}

int __real_main(int argc, char **argv);

static void read_text(const char *path, char *text, size_t cap)
{
    FILE *file = fopen(path, "r");
    assert_non_null(file);
    text[fread(text, 1, cap - 1, file)] = 0;
    fclose(file);
}

/* Runs dsdn-wallet with these words.  It must end with `status`, and print `words` on one of its two streams. */
__attribute__((format(printf, 3, 4))) static void run(int status, const char *words, const char *format, ...)
{
    char line[1024], *argv[32] = {(char[]){"dsdn-wallet"}};
    int argc = 1, ended;
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(line, sizeof line, format, arguments);
    va_end(arguments);
    fflush(NULL);
    pid_t child = fork();
    if (!child) {
        for (char *word = strtok(line, " "); word; word = strtok(NULL, " ")) argv[argc++] = word;
        if (!freopen("/dev/null", "r", stdin) || !freopen("out", "w", stdout) || !freopen("err", "w", stderr)) abort();
        signal(SIGSEGV, SIG_DFL); /* cmocka's handler would run the remaining tests in the child */
        ended = __real_main(argc, argv);
        fflush(NULL);
        _exit(ended);
    }
    assert_int_equal(waitpid(child, &ended, 0), child);
    read_text("out", out, sizeof out);
    read_text("err", err, sizeof err);
    if (!WIFEXITED(ended) || WEXITSTATUS(ended) != status || (!strstr(out, words) && !strstr(err, words)))
        fail_msg("`%s` should end with %d and say \"%s\", but gave wait status 0x%x:\n%s%s", line, status, words, (unsigned)ended, out, err);
}

#endif
