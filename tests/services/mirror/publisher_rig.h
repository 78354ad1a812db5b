/* publisher_rig.h: a publisher between a real log and the JetStream server of jetstream_fake.h. */
#ifndef DSDN_TESTS_PUBLISHER_RIG_H
#define DSDN_TESTS_PUBLISHER_RIG_H

#include "tests/support/jetstream_fake.h"

#include "tests/support/follow_util.h"
#include "tests/support/logged_lines.h"

#include "services/mirror/private.h"

static struct net net;
static struct path dir;
static struct dsdn_store *store;
static struct mirror_options options;
static struct mirror mirror;
static struct publisher *const publisher = &mirror.nats.publisher;
static struct nats_stream *const stream = &mirror.nats.publisher.stream;
static int chain[16]; /* the batches in the log */
static unsigned batches;
static uint64_t now_ms, ms_per_reading;

static struct dsdn_error step_failure; /* if set, the result of every step of the service */

INSTEAD(uint64_t, clock_ticks, (void))
{
    return now_ms += ms_per_reading;
}
INSTEAD(void, host_call, (struct host * h, void (*call)(void *self)))
{
    (void)h, call(&mirror);
    if (step_failure.code) mirror.nats.failed = step_failure;
}

static inline void start_mirror(void)
{
    publisher_free(publisher);
    mirror = (struct mirror){.options = &options, .host.lines = logged_lines()};
    need(mirror_nats_open(&mirror, &error));
    publisher->store = store;
}

static inline void make_log(bool has_da)
{
    const struct dsdn_store_options writing = {.write = true};
    net_open(&net, has_da, NULL);
    dir = scratch_make();
    need(dsdn_store_create(dir.text, &writing, (struct dsdn_view){net.genesis.bytes, net.genesis.len},
                           net.genesis.hash, NULL, &error));
    need(dsdn_store_open(dir.text, &writing, &store, NULL, &error));
    options = (struct mirror_options){
        .log = dir.text, .nats = {.urls = "nats://server", .name = "dsdn"}, .host.poll_ms = 100};
    batches = 0;
    now_ms = 1000000;
    ms_per_reading = 0;
    js_reset();
    start_mirror();
}

static inline int set_up(void **state)
{
    return (void)state, make_log(false), 0;
}
static inline int set_up_with_da(void **state)
{
    return (void)state, make_log(true), 0;
}

static inline int tear_down(void **state)
{
    (void)state;
    publisher_free(publisher);
    dsdn_store_close(store);
    scratch_remove(&dir);
    net_close(&net);
    js_reset();
    return 0;
}

/* Appends batches with one event each, of a user counted from 1. */
static inline void append(unsigned cnt, int user)
{
    for (; cnt; cnt--, batches++) {
        chain[batches] = net_make(&net, &(struct net_batch){.parent = batches ? chain[batches - 1] : GENESIS,
                                                            .origin = START,
                                                            .pool = user});
        const struct net_node *n = &net.nodes[chain[batches]];
        need(dsdn_store_append(store, n->bytes, n->len, batches, n->hash, 1, 0, &error));
    }
    need(dsdn_store_sync(store, &error));
}

static inline void cut(unsigned next)
{
    publisher_disconnect(publisher);
    need(dsdn_store_cut(store, batches = next, &error));
}

static inline int step(void)
{
    error = (struct dsdn_error)DSDN_ERROR_INIT;
    int rc = publisher_step(publisher, &error);
    if (rc) publisher_disconnect(publisher);
    return rc;
}

static inline void assert_has(const char *text, const char *part)
{
    if (!text || !strstr(text, part)) fail_msg("\"%s\" lacks \"%s\"", text ? text : "(null)", part);
}

static inline void assert_refused(int rc, int code, const char *message, const char *advice)
{
    assert_int_equal(rc, code);
    assert_has(error.message, message);
    if (advice) assert_has(stream->advice, advice);
    if (!advice) assert_null(stream->advice);
}

/* The stream sequence of the n-th message with that subject, counted from 0; 0 if there is none. */
static inline unsigned nth(const char *subject, unsigned n)
{
    for (unsigned i = 1; i <= js.last; i++)
        if (strcmp(js.at[i].subject, subject) == 0 && !n--) return i;
    return 0;
}

static inline const uint8_t *hash_before(unsigned next)
{
    return next ? net.nodes[chain[next - 1]].hash : net.genesis.hash;
}

static inline const char *id_of(char kind, unsigned batch, unsigned index, unsigned link, const uint8_t *hash)
{
    static char id[NATS_ID_CAP];
    char hash_hex[33], genesis_hex[17];
    sodium_bin2hex(hash_hex, sizeof hash_hex, hash, 16);
    sodium_bin2hex(genesis_hex, sizeof genesis_hex, net.genesis.hash, 8);
    (void)snprintf(id, sizeof id, "%c1.%u.%u.%u.%s.%s", kind, batch, index, link, hash_hex, genesis_hex);
    return id;
}

static inline uint64_t digest_of_stream(void)
{
    uint64_t sum = 0;
    for (unsigned i = 1; i <= js.last; i++) {
        const char *parts[] = {js.at[i].subject, js.at[i].id, js.at[i].body};
        for (size_t k = 0; k < 3; k++)
            for (const char *c = parts[k]; *c; c++) sum = sum * 131 + (uint8_t)*c;
    }
    return sum;
}

static inline int reopen(void)
{
    nats_stream_close(stream);
    return nats_stream_open(stream, &error);
}

static inline int send_one(size_t len, bool confirm)
{
    static char body[128 << 10];
    char id[24];
    nats_decimal(id, stream->last);
    return nats_stream_send(stream, "dsdn.test", id, body, len, confirm, &error);
}

#endif
