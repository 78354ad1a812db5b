/* The HTTP server: WebSocket handshakes, frames and limits. */
#include "tests/support/http_client.h"

static void say_frame(int fd, int opcode, const char *bytes, size_t len)
{
    uint8_t head[14] = {(uint8_t)(0x80 | opcode)};
    size_t head_len = 6; /* with a mask of zeros */
    if (len < 126) {
        head[1] = (uint8_t)(0x80 | len);
    } else {
        head[1] = 0x80 | 127;
        for (int i = 0; i < 8; i++) head[2 + i] = (uint8_t)(len >> (56 - 8 * i));
        head_len = 14;
    }
    say(fd, head, head_len);
    if (len) say(fd, bytes, len);
}

/* The opcode; -1 at the end of the connection. */
static int hear_frame(int fd, char *out, size_t cap, size_t *len)
{
    uint8_t head[2], more[8];
    if (!take(fd, (char *)head, 2)) return -1;
    *len = head[1];
    if (*len >= 126) {
        size_t bytes = *len == 126 ? 2 : 8;
        if (!take(fd, (char *)more, bytes)) return -1;
        *len = 0;
        for (size_t i = 0; i < bytes; i++) *len = *len << 8 | more[i];
    }
    assert_true(*len <= cap);
    return take(fd, out, *len) ? head[0] & 15 : -1;
}

static const char handshake[] =
    "GET /socket HTTP/1.1\r\nHost: x\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"
    "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\nSec-WebSocket-Version: 13\r\n\r\n";

static int socket_open(struct program p)
{
    int fd = dial(p);
    say_text(fd, handshake);
    struct reply r = hear(fd, false);
    assert_int_equal(r.status, 101);
    assert_non_null(strstr(r.head, "s3pPLMBiTxaQ9kYGzzhZRbK+xOo=")); /* the example of RFC 6455 */
    return fd;
}

static void sockets(void **state)
{
    (void)state;
    struct program p = start(0);
    char *large = malloc(200000), *got = malloc(200000);
    size_t len;
    memset(large, 'y', 200000);
    int fd = socket_open(p);
    for (int i = 0; i < 100; i++) say_frame(fd, 1, "hello", 5);
    for (int i = 0; i < 100; i++) {
        assert_int_equal(hear_frame(fd, got, 200000, &len), 1);
        assert_int_equal(len, 5);
    }
    say_frame(fd, 9, "are you there", 13);
    assert_int_equal(hear_frame(fd, got, 200000, &len), 10);
    assert_memory_equal(got, "are you there", 13);
    say_frame(fd, 1, large, 100000);
    assert_int_equal(hear_frame(fd, got, 200000, &len), 1);
    assert_int_equal(len, 100000);
    assert_memory_equal(got, large, len);
    say_frame(fd, 8, "\003\350", 2);
    assert_int_equal(hear_frame(fd, got, 200000, &len), 8);
    expect_end(fd);
    fd = socket_open(p);
    say_frame(fd, 1, "quit", 4);
    expect_end(fd);
    fd = socket_open(p);
    uint8_t head[14] = {0x81, 0x80 | 127, 0, 0, 0, 0, 0, 3};
    say(fd, head, 14);
    say(fd, large, 10); /* it is refused before it is there */
    assert_int_equal(hear_frame(fd, got, 200000, &len), 8);
    assert_int_equal((uint8_t)got[0] << 8 | (uint8_t)got[1], 1009);
    close(fd);
    ask(p, "GET /socket HTTP/1.1\r\nHost: x\r\n\r\n", 426, "UPGRADE");
    /* a first message in the packet of the handshake */
    fd = dial(p);
    char both[400];
    memcpy(both, handshake, sizeof handshake - 1);
    memcpy(both + sizeof handshake - 1, "\201\202\0\0\0\0hi", 8);
    say(fd, both, sizeof handshake + 7);
    assert_int_equal(hear(fd, false).status, 101);
    assert_int_equal(hear_frame(fd, got, 200000, &len), 1);
    assert_memory_equal(got, "hi", 2);
    free(large);
    free(got);
    stop(p); /* with one open */
    expect_end(fd);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(sockets),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
