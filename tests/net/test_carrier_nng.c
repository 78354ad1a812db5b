/* The carrier beside the library whose protocols it speaks: nng's own sockets ask it, and answer it. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include "net/rpc/carrier.h"

#include <nng/nng.h>
#include <nng/protocol/reqrep0/rep.h>
#include <nng/protocol/reqrep0/req.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { LONGEST = 300000, PATIENCE_MS = 60000, TURN_MS = 20 };
static const size_t lengths[] = {1, 12, 4096, 65536, LONGEST};
enum { LENGTHS = sizeof lengths / sizeof *lengths };

static uint8_t text[LONGEST];

static struct dsdn_carry *carrier_new(void)
{
    const struct dsdn_carry_options options = {.message_max = LONGEST};
    struct dsdn_carry *carrier;
    struct dsdn_error error;
    for (size_t i = 0; i < sizeof text; i++) text[i] = (uint8_t)(i * i % 251);
    assert_int_equal(dsdn_carry_new(&options, &carrier, &error), 0);
    return carrier;
}

static void wait_a_turn(const struct dsdn_carry *carrier)
{
    struct pollfd p = {dsdn_carry_fd(carrier), POLLIN, 0};
    poll(&p, 1, TURN_MS);
}

/* Answers what was asked with the same bytes. */
static void echo(struct dsdn_carry *carrier)
{
    struct dsdn_carry_in in;
    while (dsdn_carry_next(carrier, &in)) {
        assert_int_equal(in.what, DSDN_CARRY_REQUEST);
        dsdn_carry_answer(carrier, in.slot, in.bytes);
        dsdn_carry_release(carrier, &in);
    }
    wait_a_turn(carrier);
}

/* The sockets of nng end with the program: closing one may wait for the threads of the library. */
static void asked_by_nng(void **state)
{
    (void)state;
    struct dsdn_carry *carrier = carrier_new();
    struct dsdn_error error;
    uint16_t port;
    char url[64];
    nng_socket socket;
    assert_int_equal(dsdn_carry_listen(carrier, "127.0.0.1:0", &port, &error), 0);
    snprintf(url, sizeof url, "tcp://127.0.0.1:%u", port);
    assert_int_equal(nng_req0_open(&socket), 0);
    assert_int_equal(nng_dial(socket, url, NULL, NNG_FLAG_NONBLOCK), 0);
    for (size_t i = 0; i < LENGTHS; i++) {
        void *answer = NULL;
        size_t len = 0;
        int rc = NNG_EAGAIN;
        for (int ms = 0; rc == NNG_EAGAIN && ms < PATIENCE_MS; ms += TURN_MS) { /* until it is connected */
            rc = nng_send(socket, text, lengths[i], NNG_FLAG_NONBLOCK);
            if (rc) echo(carrier);
        }
        assert_int_equal(rc, 0);
        rc = NNG_EAGAIN;
        for (int ms = 0; rc == NNG_EAGAIN && ms < PATIENCE_MS; ms += TURN_MS) {
            echo(carrier);
            rc = nng_recv(socket, &answer, &len, NNG_FLAG_ALLOC | NNG_FLAG_NONBLOCK);
        }
        assert_int_equal(rc, 0);
        assert_int_equal(len, lengths[i]);
        assert_memory_equal(answer, text, len);
        nng_free(answer, len);
    }
    dsdn_carry_free(carrier);
}

/* All are asked at once, on one connection. */
static void answered_by_nng(void **state)
{
    (void)state;
    struct dsdn_carry *carrier = carrier_new();
    struct dsdn_error error;
    nng_socket socket;
    nng_listener listener;
    int port = 0;
    char address[64];
    uint32_t answered = 0;
    assert_int_equal(nng_rep0_open(&socket), 0);
    assert_int_equal(nng_listen(socket, "tcp://127.0.0.1:0", &listener, 0), 0);
    assert_int_equal(nng_listener_get_int(listener, NNG_OPT_TCP_BOUND_PORT, &port), 0);
    snprintf(address, sizeof address, "127.0.0.1:%d", port);
    for (size_t i = 0; i < LENGTHS; i++)
        assert_int_equal(dsdn_carry_ask(carrier, address, i, (struct dsdn_view){text, 1},
                                        (struct dsdn_view){text + 1, lengths[i] - 1}, &error),
                         0);
    for (int ms = 0; answered != (1u << LENGTHS) - 1 && ms < PATIENCE_MS; ms += TURN_MS) {
        struct dsdn_carry_in in;
        void *request;
        size_t len;
        while (dsdn_carry_next(carrier, &in)) {
            assert_int_equal(in.what, DSDN_CARRY_ANSWER);
            assert_int_equal(in.bytes.len, lengths[in.tag]);
            assert_memory_equal(in.bytes.bytes, text, in.bytes.len);
            answered |= 1u << in.tag;
            dsdn_carry_release(carrier, &in);
        }
        if (nng_recv(socket, &request, &len, NNG_FLAG_ALLOC | NNG_FLAG_NONBLOCK) == 0)
            assert_int_equal(nng_send(socket, request, len, NNG_FLAG_ALLOC), 0);
        else
            wait_a_turn(carrier);
    }
    assert_int_equal(answered, (1u << LENGTHS) - 1);
    dsdn_carry_free(carrier);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(asked_by_nng), cmocka_unit_test(answered_by_nng)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
