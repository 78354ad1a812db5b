/* link: --wrap=connection_read --wrap=connection_write_parts --wrap=connection_fd --wrap=connection_close
 * --wrap=setsockopt */
/* Framing of messages over a connection that takes and gives any number of bytes at a time. */
#include "net/rpc/wire.h"
#include "tests/support/scratch.h"

#include <sys/socket.h>
#include <sys/uio.h>

enum { MESSAGE_MAX = 5000, GREETING = 8 };
static const uint32_t FIRST = 0x80000001;

static struct dsdn_wire asks, answers;
static uint8_t line[4 * MESSAGE_MAX], text[MESSAGE_MAX + 1];
static size_t written, taken, credit; /* credit: bytes that the connection still takes */
static unsigned told;                 /* a hex digit for each slot, in order */

ssize_t __wrap_connection_read(struct connection *c, void *bytes, size_t len);
ssize_t __wrap_connection_read(struct connection *c, void *bytes, size_t len)
{
    (void)c;
    if (len > written - taken) len = written - taken;
    memcpy(bytes, line + taken, len);
    taken += len;
    return (ssize_t)len;
}

ssize_t __wrap_connection_write_parts(struct connection *c, const struct iovec *parts, size_t cnt);
ssize_t __wrap_connection_write_parts(struct connection *c, const struct iovec *parts, size_t cnt)
{
    const size_t before = written;
    (void)c;
    for (size_t i = 0; i < cnt; i++)
        for (size_t k = 0; k < parts[i].iov_len && credit; k++, credit--) line[written++] = ((const uint8_t *)parts[i].iov_base)[k];
    return (ssize_t)(written - before);
}

int __wrap_connection_fd(const struct connection *c);
int __wrap_connection_fd(const struct connection *c)
{
    (void)c;
    return -1;
}

void __wrap_connection_close(struct connection *c);
void __wrap_connection_close(struct connection *c)
{
    (void)c;
}

static void on_over(void *self, uint32_t slot)
{
    (void)self;
    told = told << 4 | slot;
}

static bool send_bytes(size_t len)
{
    credit = len;
    return dsdn_wire_write(&asks);
}

/* Both wires get a new connection, and keep whatever dsdn_wire_close leaves. */
static void reconnect(void)
{
    dsdn_wire_close(&asks);
    dsdn_wire_close(&answers);
    asks.connection = answers.connection = (void *)line;
    written = taken = told = 0;
    assert_true(send_bytes(3) && send_bytes(GREETING - 3) && !dsdn_wire_has_output(&asks));
}

static void say(uint32_t number, size_t head, size_t len)
{
    assert_true(dsdn_wire_say(&asks, number, (struct dsdn_view){text, head}, (struct dsdn_view){text + head, len - head}));
}

/* False: it is not complete yet. */
static bool comes(uint32_t number, size_t len)
{
    struct dsdn_message *m;
    assert_true(dsdn_wire_read(&answers, &m));
    if (!m) assert_true(dsdn_wire_read(&answers, &m)); /* the first call may only end the previous round */
    if (!m) return false;
    assert_true(m->number == number && m->len == len);
    assert_memory_equal(m->bytes, text, len);
    free(m);
    return true;
}

static void a_message_may_be_cut_anywhere(void **unused)
{
    (void)unused;
    for (size_t cut = 0; cut < DSDN_WIRE_PREFIX + 20; cut++) {
        reconnect();
        credit = cut;
        say(FIRST, 7, 20);
        assert_false(comes(FIRST, 20));
        credit = SIZE_MAX;
        say(FIRST + 1, 0, 0); /* it must not overtake */
        say(FIRST + 2, 100, MESSAGE_MAX);
        assert_true(send_bytes(SIZE_MAX) && !dsdn_wire_has_output(&asks));
        assert_true(comes(FIRST, 20) && comes(FIRST + 1, 0) && comes(FIRST + 2, MESSAGE_MAX) && !comes(0, 0));
    }
}

static void other_protocols_and_long_messages_end_the_connection(void **unused)
{
    static const struct {
        size_t len, at;
        uint8_t byte;
    } cases[] = {{MESSAGE_MAX + 1, 0, 0}, {0, 5, DSDN_WIRE_ANSWERS}, {0, 7, 1}, {0, GREETING + 7, 3}, {0, GREETING + 8, 0x7f}};
    struct dsdn_message *m;
    (void)unused;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        reconnect();
        credit = SIZE_MAX;
        say(FIRST, 0, cases[i].len);
        line[cases[i].at] = cases[i].byte;
        if (dsdn_wire_read(&answers, &m) || m) fail_msg("case %zu", i);
    }
}

static void only_messages_that_have_not_begun_are_dropped(void **unused)
{
    (void)unused;
    reconnect();
    for (uint32_t slot = 1; slot <= 5; slot++) {
        struct dsdn_message *m = dsdn_message_new(10);
        memcpy(m->bytes, text, 10);
        m->number = FIRST + slot;
        m->since_ms = m->slot = slot;
        dsdn_wire_put(&asks, m);
    }
    assert_true(send_bytes(1) && told == 0x1);
    dsdn_wire_drop(&asks, FIRST + 1, 0);
    dsdn_wire_drop(&asks, FIRST + 4, 0);
    dsdn_wire_drop(&asks, 0, 3);
    assert_int_equal(told, 0x142);
    assert_true(send_bytes(SIZE_MAX) && told == 0x14235);
    assert_true(comes(FIRST + 1, 10) && comes(FIRST + 3, 10) && comes(FIRST + 5, 10) && !comes(0, 0));
}

static void a_new_connection_starts_afresh(void **unused)
{
    (void)unused;
    for (size_t cut = 1; cut < DSDN_WIRE_PREFIX + 20; cut++) {
        reconnect();
        credit = cut;
        say(FIRST, 0, 20);
        assert_false(comes(FIRST, 20));
        reconnect();
        credit = SIZE_MAX;
        say(FIRST + 1, 0, 5);
        assert_true(comes(FIRST + 1, 5));
    }
}

static void each_connection_is_widened_for_its_first_long_message(void **unused)
{
    (void)unused;
    answers.widened = true;
    reconnect();
    assert_false(answers.widened);
}

static int marks[4], mark_cnt;

__typeof__(setsockopt) __wrap_setsockopt;
int __wrap_setsockopt(int fd, int level, int name, const void *value, socklen_t len)
{
    (void)fd;
    assert_true(level == SOL_SOCKET && name == SO_RCVLOWAT && len == sizeof(int));
    marks[mark_cnt++ % 4] = *(const int *)value;
    return 0;
}

/* TLS may hold one record of 16 KiB, which the socket would wait for in vain. */
static void the_low_water_mark_stays_a_record_below_what_is_missing(void **state)
{
    static const struct {
        uint32_t len;
        int marks[4]; /* before and after one more byte */
    } cases[] = {{1000, {1}},
                 {16384 + 4096, {1}},
                 {16384 + 4097, {2 << 20, 4097, 1}},
                 {100000, {2 << 20, 83616, 83615}},
                 {1 << 19, {2 << 20, 1 << 18}}};
    (void)state;
    answers.message_max = 1 << 19;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        reconnect();
        mark_cnt = 0;
        memset(marks, 0, sizeof marks);
        dsdn_store64_be(line + written, cases[i].len + 4);
        dsdn_store32_be(line + written + 8, FIRST);
        written += DSDN_WIRE_PREFIX;
        for (int n = 0; n < 2; n++, written++) assert_false(comes(FIRST, 0));
        assert_memory_equal(marks, cases[i].marks, sizeof marks);
    }
    reconnect();
    answers.message_max = MESSAGE_MAX;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_message_may_be_cut_anywhere),
        cmocka_unit_test(other_protocols_and_long_messages_end_the_connection),
        cmocka_unit_test(only_messages_that_have_not_begun_are_dropped),
        cmocka_unit_test(a_new_connection_starts_afresh),
        cmocka_unit_test(each_connection_is_widened_for_its_first_long_message),
        cmocka_unit_test(the_low_water_mark_stays_a_record_below_what_is_missing)};
    asks = (struct dsdn_wire){.side = DSDN_WIRE_ASKS, .over = on_over};
    answers = (struct dsdn_wire){.side = DSDN_WIRE_ANSWERS, .message_max = MESSAGE_MAX};
    for (size_t i = 0; i < sizeof text; i++) text[i] = (uint8_t)(i % 251);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
