/* Frames over real sockets on 127.0.0.1: many users at one node, and strangers who hang up, send rubbish, too
 * much or half a message.  One libuv loop runs them all. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include "net/link/connection.h"
#include "roles/storage/chunk.h"
#include "sinks/transfer/exchange.h"
#include "tests/support/running_clock.h"
#include "tests/support/sim/transfer.h"

#include <arpa/inet.h>
#include <linux/sockios.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>
#include <uv.h>

enum { USERS = 24, SIZE = 9 * DSDN_LEAF_BYTES + 77, PATIENCE_MS = 60000 };

static uint8_t *bytes;
static struct sim_chunk chunk;

/* A node: the store of the simulator behind a real listener. */
struct node {
    struct sim_node sim;
    struct identity *identity;
    struct dsdn_carry *carrier;
    struct dsdn_job jobs[DSDN_CARRY_REQUESTS];
    uv_poll_t *poll;
    char address[32];
    bool silent; /* takes requests and answers none */
    uint32_t asked;
    uint32_t answer_len; /* of an answer to anything; 0: what the server says */
};

struct user {
    struct dsdn_sign_key key;
    struct dsdn_exchange exchange;
    struct node *node;
    uv_poll_t *poll;
    uv_timer_t timer;
    uint8_t *got;
    struct dsdn_error error;
    bool done;
    int code;
};

/* Watches a carrier; `ready` empties its queue. */
static uv_poll_t *watch(uv_loop_t *loop, const struct dsdn_carry *carrier, void *self, uv_poll_cb ready)
{
    uv_poll_t *poll = malloc(sizeof *poll);
    assert_int_equal(uv_poll_init(loop, poll, dsdn_carry_fd(carrier)), 0);
    poll->data = self;
    assert_int_equal(uv_poll_start(poll, UV_READABLE, ready), 0);
    return poll;
}

static void free_handle(uv_handle_t *handle)
{
    free(handle);
}

/* The loop owns the handle until its close callback has run, so a handle is never used twice. */
static void unwatch(uv_poll_t *poll)
{
    uv_close((uv_handle_t *)poll, free_handle);
}

static void node_ready(uv_poll_t *poll, int status, int events)
{
    struct node *n = poll->data;
    (void)status, (void)events;
    struct dsdn_carry_in in;
    while (dsdn_carry_next(n->carrier, &in)) {
        struct dsdn_job *job = &n->jobs[in.slot];
        uint8_t *room = dsdn_carry_room(n->carrier, in.slot);
        dsdn_serve_take(n->sim.serve, in.bytes.bytes, in.bytes.len, in.from, running_ms(), job);
        uint32_t len = n->silent ? 0 : dsdn_serve_run(n->sim.serve, job, running_ms(), room);
        dsdn_serve_done(n->sim.serve, job);
        dsdn_carry_release(n->carrier, &in);
        n->asked++;
        dsdn_carry_reply(n->carrier, in.slot, n->answer_len ? n->answer_len : len);
    }
}

static void node_open_for(struct node *n, uv_loop_t *loop, const struct dsdn_carry_options *options)
{
    uint16_t port;
    struct dsdn_error error;
    uint8_t seed[32] = {77};
    struct sim *s = sim_new(1); /* for the seed of the sessions only */
    dsdn_sign_key_from_seed(&n->sim.key, seed);
    n->sim.chunk = &chunk;
    n->sim.stored = true;
    n->sim.peers_max = 64;
    sim_node_start(&n->sim, s, 0);
    sim_free(s);
    assert_int_equal(identity_new(&n->sim.key, IDENTITY_NO_EXPIRY, &n->identity, &error), 0);
    struct dsdn_carry_options own = *options;
    own.identity = n->identity;
    assert_int_equal(dsdn_carry_new(&own, &n->carrier, &error), 0);
    n->poll = watch(loop, n->carrier, n, node_ready);
    assert_int_equal(dsdn_carry_listen(n->carrier, "127.0.0.1:0", &port, &error), 0);
    snprintf(n->address, sizeof n->address, "127.0.0.1:%u", port);
}

static void node_open(struct node *n, uv_loop_t *loop, uint32_t idle_ms)
{
    const struct dsdn_carry_options options = {.idle_ms = idle_ms};
    node_open_for(n, loop, &options);
}

static void node_close(struct node *n)
{
    unwatch(n->poll);
    dsdn_carry_free(n->carrier);
    identity_free(n->identity);
    dsdn_serve_free(n->sim.serve);
    sim_node_free(&n->sim);
}

static bool user_address(void *self, const uint8_t node[32], char *out, size_t cap)
{
    struct user *u = self;
    assert_memory_equal(node, u->node->sim.key.public_key, 32);
    snprintf(out, cap, "%s", u->node->address);
    return true;
}

static void user_take(void *self, const struct dsdn_client_out *out)
{
    struct user *u = self;
    if (out->what == DSDN_CLIENT_LEAF) memcpy(u->got + out->offset, out->bytes.bytes, out->bytes.len);
    if (out->what != DSDN_CLIENT_DONE) return;
    u->done = true;
    u->code = out->code;
    u->error = *out->error;
}

static void user_timer(uv_timer_t *timer);

static void user_step(struct user *u)
{
    uint64_t due = dsdn_exchange_step(&u->exchange, running_ms()), at = running_ms();
    if (due > at + RUNNING_STEP_MS) due = at + RUNNING_STEP_MS; /* the clock keeps pace only while it is read */
    if (u->done)
        uv_stop(u->timer.loop);
    else
        uv_timer_start(&u->timer, user_timer, due > at ? due - at : 1, 0);
}

static void user_timer(uv_timer_t *timer)
{
    user_step(timer->data);
}

static void user_ready(uv_poll_t *poll, int status, int events)
{
    struct user *u = poll->data;
    (void)status, (void)events;
    struct dsdn_carry_in in;
    while (dsdn_carry_next(u->exchange.carrier, &in)) {
        dsdn_exchange_take(&u->exchange, &in, running_ms());
        dsdn_carry_release(u->exchange.carrier, &in);
    }
    user_step(u);
}

static void user_open(struct user *u, uv_loop_t *loop, struct node *node, uint8_t name, uint32_t answer_ms)
{
    uint8_t seed[32] = {name, 1};
    struct dsdn_error error;
    dsdn_sign_key_from_seed(&u->key, seed);
    u->node = node;
    u->got = calloc(1, SIZE);
    uv_timer_init(loop, &u->timer);
    u->timer.data = u;
    const struct dsdn_client_options options = {
        .genesis = sim_genesis, .key = &u->key, .seed = seed, .answer_ms = answer_ms};
    const struct dsdn_carry_options carry = {.idle_ms = 0};
    u->exchange = (struct dsdn_exchange){
        .client = dsdn_client_new(&options), .address = user_address, .take = user_take, .self = u};
    assert_int_equal(dsdn_carry_new(&carry, &u->exchange.carrier, &error), 0);
    u->poll = watch(loop, u->exchange.carrier, u, user_ready);
}

static void user_fetch(struct user *u)
{
    dsdn_transfer_id id;
    struct dsdn_error error;
    const struct dsdn_fetch fetch = {.chunk = chunk.key,
                                     .leaf_root = chunk.root,
                                     .size = SIZE,
                                     .nodes = u->node->sim.key.public_key,
                                     .node_cnt = 1,
                                     .user = u};
    u->done = false;
    assert_int_equal(dsdn_client_fetch(u->exchange.client, &fetch, running_ms(), &id, &error), 0);
    user_step(u);
}

static void user_close(struct user *u)
{
    unwatch(u->poll);
    dsdn_carry_free(u->exchange.carrier);
    dsdn_client_free(u->exchange.client);
    uv_close((uv_handle_t *)&u->timer, NULL);
    free(u->got);
}

static void wait_for(uv_loop_t *loop, struct user *users, int cnt)
{
    for (int i = 0; i < cnt; i++)
        while (!users[i].done) uv_run(loop, UV_RUN_DEFAULT);
}

/* One iteration of the loop, for callers that poll a condition. */
static void turn(uv_loop_t *loop)
{
    uv_run(loop, UV_RUN_NOWAIT);
    usleep(1000);
}

/* A stranger who has shaken hands, and is left to say whatever the test likes. */
static struct connection *dial(uv_loop_t *loop, const struct node *n)
{
    struct ip_port to;
    struct connection *c;
    assert_true(ip_parse(n->address, 0, &to));
    assert_int_equal(connection_dial(&to, CONNECTION_RPC, n->identity, &c, NULL), 0);
    for (enum connection_state state; (state = connection_open(c)) != CONNECTION_OPEN; turn(loop))
        assert_int_not_equal(state, CONNECTION_FAILED);
    return c;
}

/* What whoever asks says first (wire.h). */
static const uint8_t greeting[8] = {0, 'S', 'P', 0, 0, 0x30, 0, 0};

static void say(struct connection *c, const void *text, size_t len)
{
    while (len) {
        ssize_t sent = connection_write(c, text, len);
        if (sent < 0) return; /* it hung up on us: fine */
        text = (const uint8_t *)text + sent;
        len -= (size_t)sent;
    }
}

/* Returns when the node has accepted a new connection and read what was sent on it. */
static void wait_until_read(uv_loop_t *loop, struct connection *c)
{
    int unacknowledged;
    uint8_t theirs[sizeof greeting];
    uint64_t end = running_ms() + PATIENCE_MS;
    do {
        usleep(1000);
        assert_int_equal(ioctl(connection_fd(c), SIOCOUTQ, &unacknowledged), 0);
        assert_true(running_ms() < end);
    } while (unacknowledged);
    for (; connection_read(c, theirs, sizeof theirs) != sizeof theirs; turn(loop)) assert_true(running_ms() < end);
    turn(loop); /* the node greets in one iteration and reads in the next */
}

/* Waits until the other side hangs up; false when it never does. */
static bool hung_up(uv_loop_t *loop, struct connection *c)
{
    uint8_t some[4096];
    for (uint64_t end = running_ms() + PATIENCE_MS; running_ms() < end; turn(loop))
        if (connection_read(c, some, sizeof some) < 0) return true;
    return false;
}

static void many_users_and_strangers(void **state)
{
    (void)state;
    uv_loop_t loop;
    static struct node n;
    static struct user users[USERS];
    uint8_t head[8];
    struct connection *strangers[40];
    uv_loop_init(&loop);
    node_open(&n, &loop, 3600000); /* nobody is cut off for his silence */
    for (uint32_t i = 0; i < 40; i++) {
        struct connection *c = strangers[i] = dial(&loop, &n);
        switch (i % 5) {
        case 0: /* hangs up at once */
            connection_close(c);
            strangers[i] = NULL;
            break;
        case 1: /* another protocol */ say(c, "GET / HTTP/1.1\r\nHost: x\r\n\r\n", 27); break;
        case 2: /* half a message */
            say(c, greeting, 8);
            dsdn_store64_be(head, 1000);
            say(c, head, 8);
            say(c, chunk.key, 20);
            break;
        case 3: /* announces a byte more than a message may have, or a terabyte */
            say(c, greeting, 8);
            dsdn_store64_be(head, i == 3 ? 4 + (uint64_t)DSDN_FRAME_MAX + 1 : (uint64_t)1 << 40);
            say(c, head, 8);
            break;
        default: /* a whole message of noise */
            say(c, greeting, 8);
            dsdn_store64_be(head, 4 + 500);
            say(c, head, 8);
            say(c, "\x80\0\0\1", 4);
            say(c, bytes, 500);
        }
    }
    for (uint8_t i = 0; i < USERS; i++) {
        user_open(&users[i], &loop, &n, i, 0);
        user_fetch(&users[i]);
    }
    wait_for(&loop, users, USERS);
    for (int i = 0; i < USERS; i++) {
        if (users[i].code) fail_msg("user %d: %s", i, users[i].error.message);
        assert_memory_equal(users[i].got, bytes, SIZE);
    }
    struct dsdn_serve_counts counts;
    for (uint64_t end = running_ms() + PATIENCE_MS; running_ms() < end; turn(&loop)) {
        dsdn_serve_counts(n.sim.serve, &counts);
        if (!counts.bytes_in_flight && counts.refused >= 8) break; /* the noise has come, too */
    }
    assert_int_equal(counts.peers, USERS);
    assert_int_equal(counts.bytes_in_flight, 0);
    assert_true(counts.refused >= 8);
    assert_true(hung_up(&loop, strangers[3]));
    assert_true(hung_up(&loop, strangers[8]));
    for (int i = 0; i < 40; i++) connection_close(strangers[i]);
    for (int i = 0; i < USERS; i++) user_close(&users[i]);
    node_close(&n);
    uv_run(&loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&loop), 0);
}

/* Somebody asks on three connections and never reads: others are served all the same, and soon. */
static void who_never_reads(void **state)
{
    (void)state;
    uv_loop_t loop;
    static struct node n;
    static struct user u;
    static uint8_t request[12 + 4 + 500];
    struct connection *strangers[3];
    uv_loop_init(&loop);
    node_open(&n, &loop, 0);
    n.answer_len = DSDN_FRAME_MAX;
    dsdn_store64_be(request, 4 + 500);
    request[8] = 0x80;
    for (int i = 0; i < 3; i++) {
        int small = 4096;
        strangers[i] = dial(&loop, &n);
        setsockopt(connection_fd(strangers[i]), SOL_SOCKET, SO_RCVBUF, &small, sizeof small);
        say(strangers[i], greeting, 8);
        for (uint32_t k = 0; k < 200; k++) say(strangers[i], request, 12 + 500);
        turn(&loop);
    }
    for (uint64_t end = running_ms() + PATIENCE_MS; n.asked < DSDN_CARRY_REQUESTS && running_ms() < end;) turn(&loop);
    assert_true(n.asked >= DSDN_CARRY_REQUESTS);
    for (int i = 0; i < 10; i++) turn(&loop); /* they take the slots that the socket buffers freed */
    n.answer_len = 0;
    user_open(&u, &loop, &n, 1, 2000);
    user_fetch(&u);
    wait_for(&loop, &u, 1);
    if (u.code) fail_msg("%s", u.error.message);
    for (int i = 0; i < 3; i++) connection_close(strangers[i]);
    user_close(&u);
    node_close(&n);
    uv_run(&loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&loop), 0);
}

/* Half a message does not hold a connection for ever. */
static void silence_ends(void **state)
{
    (void)state;
    uv_loop_t loop;
    static struct node n;
    uint8_t head[8];
    uv_loop_init(&loop);
    node_open(&n, &loop, 200);
    struct connection *c = dial(&loop, &n);
    say(c, greeting, 8);
    dsdn_store64_be(head, 1000);
    say(c, head, 8);
    assert_true(hung_up(&loop, c));
    connection_close(c);
    node_close(&n);
    uv_run(&loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&loop), 0);
}

/* Halves of messages take no more memory than they may, however many send them: who began first has to go, and the others are
 * heard. */
static void halves_have_an_end(void **state)
{
    (void)state;
    enum { LEN = 10000 }; /* the sockets take it before anybody reads */
    uv_loop_t loop;
    static struct node n;
    uint8_t head[12] = {0};
    struct connection *c[3];
    uv_loop_init(&loop);
    node_open_for(&n, &loop, &(struct dsdn_carry_options){.idle_ms = 3600000, .halves_max = 5 * LEN / 2});
    dsdn_store64_be(head, 4 + LEN);
    head[8] = 0x80;
    for (int i = 0; i < 3; i++) {
        c[i] = dial(&loop, &n);
        say(c[i], greeting, sizeof greeting);
        say(c[i], head, sizeof head);
        say(c[i], bytes, LEN - 1);
        wait_until_read(&loop, c[i]); /* it has begun before the next one dials */
    }
    assert_true(hung_up(&loop, c[0]));
    assert_int_equal(n.asked, 0);
    say(c[1], bytes, 1);
    say(c[2], bytes, 1);
    for (uint64_t end = running_ms() + PATIENCE_MS; n.asked < 2 && running_ms() < end;) turn(&loop);
    assert_int_equal(n.asked, 2);
    for (int i = 0; i < 3; i++) connection_close(c[i]);
    node_close(&n);
    uv_run(&loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&loop), 0);
}

/* Silent connections, however many, keep nobody out: when all places are taken who was silent for longest has to go. */
static void silence_makes_room(void **state)
{
    (void)state;
    uv_loop_t loop;
    static struct node n;
    static struct user u;
    struct connection *c[2];
    uv_loop_init(&loop);
    node_open_for(&n, &loop, &(struct dsdn_carry_options){.idle_ms = 3600000, .pipes = 2});
    for (int i = 0; i < 2; i++) {
        c[i] = dial(&loop, &n);
        say(c[i], greeting, sizeof greeting);
        wait_until_read(&loop, c[i]); /* it is taken before the next one dials */
    }
    user_open(&u, &loop, &n, 1, 0);
    user_fetch(&u);
    wait_for(&loop, &u, 1);
    if (u.code) fail_msg("%s", u.error.message);
    assert_true(hung_up(&loop, c[0]));
    assert_int_equal(connection_read(c[1], &(uint8_t){0}, 1), 0);
    for (int i = 0; i < 2; i++) connection_close(c[i]);
    user_close(&u);
    node_close(&n);
    uv_run(&loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&loop), 0);
}

/* A node that takes requests and is silent; then one that is gone; then the same address with a node again.
 */
static void gone_and_back(void **state)
{
    (void)state;
    uv_loop_t loop;
    static struct node n;
    static struct user impatient, u;
    uv_loop_init(&loop);
    node_open(&n, &loop, 0);
    user_open(&impatient, &loop, &n, 2, 100);
    n.silent = true;
    enum { GREETING_MS = 3000 }; /* what is waited for unless less is asked for */
    static const char words[] = "no response to HELLO within ";
    user_fetch(&impatient);
    wait_for(&loop, &impatient, 1);
    assert_int_equal(impatient.code, DSDN_E_AGAIN);
    const char *said = strstr(impatient.error.message, words);
    assert_non_null(said);
    assert_in_range(atoi(said + strlen(words)), 100, GREETING_MS - 1);
    n.silent = false;
    for (int tries = 0; impatient.code == DSDN_E_AGAIN && tries < 1000; tries++) { /* 100 ms are not much */
        user_fetch(&impatient);
        wait_for(&loop, &impatient, 1);
    }
    assert_int_equal(impatient.code, 0);
    user_close(&impatient);
    user_open(&u, &loop, &n, 1, 0);
    user_fetch(&u);
    wait_for(&loop, &u, 1);
    assert_int_equal(u.code, 0);

    /* The node restarts at its address: sessions and connections are gone, and the user notices nothing. */
    char address[32];
    struct dsdn_error error;
    memcpy(address, n.address, sizeof address);
    unwatch(n.poll);
    dsdn_carry_free(n.carrier);
    struct sim *s = sim_new(2);
    sim_node_stop(&n.sim, s, 0);
    sim_node_start(&n.sim, s, 0);
    sim_free(s);
    assert_int_equal(dsdn_carry_new(&(struct dsdn_carry_options){.identity = n.identity}, &n.carrier, &error), 0);
    n.poll = watch(&loop, n.carrier, &n, node_ready);
    assert_int_equal(dsdn_carry_listen(n.carrier, address, NULL, &error), 0);
    turn(&loop); /* not earlier: the half-closed connection keeps other processes from taking the port */
    memset(u.got, 0, SIZE);
    user_fetch(&u);
    wait_for(&loop, &u, 1);
    if (u.code) fail_msg("%s", u.error.message);
    assert_memory_equal(u.got, bytes, SIZE);
    user_close(&u);
    node_close(&n);
    uv_run(&loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&loop), 0);
}

/* Nobody listens: that is known at once, and not when a deadline is over. */
static void no_connection(void **state)
{
    (void)state;
    uv_loop_t loop;
    static struct node n;
    static struct user u;
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t len = sizeof at;
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    assert_true(fd >= 0 && bind(fd, (struct sockaddr *)&at, len) == 0);
    assert_int_equal(getsockname(fd, (struct sockaddr *)&at, &len), 0);
    uv_loop_init(&loop);
    node_open(&n, &loop, 0);
    user_open(&u, &loop, &n, 1, 30000);
    snprintf(n.address, sizeof n.address, "127.0.0.1:%u", ntohs(at.sin_port));
    unwatch(u.poll);
    dsdn_carry_free(u.exchange.carrier);
    assert_int_equal(dsdn_carry_new(&(struct dsdn_carry_options){.refusals = true}, &u.exchange.carrier, NULL), 0);
    u.poll = watch(&loop, u.exchange.carrier, &u, user_ready);
    user_fetch(&u);
    wait_for(&loop, &u, 1);
    assert_int_equal(u.code, DSDN_E_IO);
    assert_non_null(strstr(u.error.message, "refused"));
    close(fd);
    user_close(&u);
    node_close(&n);
    uv_run(&loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&loop), 0);
}

/* The way to a node: offer, leaves, receipt. */
static void push(void **state)
{
    (void)state;
    uv_loop_t loop;
    static struct node n;
    static struct user u;
    static struct sim_chunk own;
    uint8_t object[32];
    dsdn_transfer_id id;
    struct dsdn_error error;
    uv_loop_init(&loop);
    node_open(&n, &loop, 0);
    user_open(&u, &loop, &n, 1, 0);
    own = chunk;
    dsdn_object_key(u.key.public_key, own.object, object);
    dsdn_chunk_key(
        object, 0,
        &(struct dsdn_ev_chunk_declared){
            .chunk = own.content, .size = SIZE, .leaf_size = DSDN_LEAF_BYTES, .leaf_root = own.root},
        own.key);
    n.sim.chunk = &own;
    n.sim.stored = false;
    const struct dsdn_push what = {
        .chunk = own.key,
        .node = n.sim.key.public_key,
        .offer = {.object = own.object, .content = own.content, .size = SIZE, .hashes = own.hashes[0]},
        .bytes = bytes,
        .user = &u};
    assert_int_equal(dsdn_client_push(u.exchange.client, &what, running_ms(), &id, &error), 0);
    user_step(&u);
    wait_for(&loop, &u, 1);
    if (u.code) fail_msg("%s", u.error.message);
    assert_true(n.sim.stored);
    assert_memory_equal(n.sim.disk, bytes, SIZE);
    user_close(&u);
    node_close(&n);
    uv_run(&loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&loop), 0);
}

static int setup(void **state)
{
    (void)state;
    struct sim *s = sim_new(9);
    assert_int_equal(dsdn_sign_self_test(NULL), 0);
    bytes = malloc(SIZE);
    sim_bytes(s, bytes, SIZE);
    sim_free(s);
    chunk = (struct sim_chunk){.key = {1}, .bytes = bytes, .size = SIZE};
    for (uint32_t i = 0; i < dsdn_leaves(SIZE); i++)
        dsdn_leaf_hash(bytes + (size_t)i * DSDN_LEAF_BYTES, dsdn_leaf_size(SIZE, i), chunk.hashes[i]);
    dsdn_leaves_root(chunk.hashes[0], dsdn_leaves(SIZE), chunk.root);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    free(bytes);
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(many_users_and_strangers),
        cmocka_unit_test(silence_ends),
        cmocka_unit_test(halves_have_an_end),
        cmocka_unit_test(silence_makes_room),
        cmocka_unit_test(who_never_reads),
        cmocka_unit_test(gone_and_back),
        cmocka_unit_test(no_connection),
        cmocka_unit_test(push),
    };
    return cmocka_run_group_tests(tests, setup, teardown);
}
