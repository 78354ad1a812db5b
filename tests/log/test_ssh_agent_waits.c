/* link: --wrap=clock_gettime --wrap=poll --wrap=connect */
/* How long a signature waits for its SSH agent.  The replies are prepared, and only poll moves the clock. */
#include "log/batch.h"
#include "log/ssh_agent.h"
#include "tests/support/scratch.h"

#include <errno.h>
#include <poll.h>
#include <sys/socket.h>
#include <time.h>

#define BLOB(len) "\0\0\0\x0bssh-ed25519\0\0\0" len

static const uint8_t digest[32] = {1};
static struct dsdn_sign_key held, key;
static struct dsdn_error error;
static uint64_t now_ms, up_ms;
static int peer = -1;
static char notices[64];

/* What the agent sends on a new connection: K its key, S a signature, W a wrong one, 0 no keys, F a failure,
 * and . the end. */
static const char *replies;

static void reply(const char *letters)
{
    for (; *letters; letters++) {
        uint8_t keys[68] = "\0\0\0\x40\x0c\0\0\0\x01\0\0\0\x33" BLOB("\x20");
        uint8_t signature[92] = "\0\0\0\x58\x0e\0\0\0\x53" BLOB("\x40");
        memcpy(keys + 32, held.public_key, 32);
        dsdn_sign(&held, digest, signature + 28);
        signature[40] ^= *letters == 'W';
        switch (*letters) {
        case 'K': assert_int_equal(write(peer, keys, sizeof keys), sizeof keys); break;
        case '0': assert_int_equal(write(peer, "\0\0\0\5\x0c\0\0\0\0", 9), 9); break;
        case 'F': assert_int_equal(write(peer, "\0\0\0\1\5", 5), 5); break;
        case '.': assert_int_equal(shutdown(peer, SHUT_WR), 0); break;
        default: assert_int_equal(write(peer, signature, sizeof signature), sizeof signature);
        }
    }
}

int __wrap_connect(int fd, const struct sockaddr *address, socklen_t len);
int __wrap_connect(int fd, const struct sockaddr *address, socklen_t len)
{
    int pair[2];
    (void)address, (void)len;
    if (now_ms < up_ms) return errno = ECONNREFUSED, -1;
    if (peer >= 0) close(peer);
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, pair), 0);
    assert_int_equal(dup2(pair[0], fd), fd);
    close(pair[0]);
    peer = pair[1];
    reply(replies);
    return 0;
}

int __wrap_clock_gettime(clockid_t clock, struct timespec *out);
int __wrap_clock_gettime(clockid_t clock, struct timespec *out)
{
    (void)clock;
    *out = (struct timespec){(time_t)(now_ms / 1000), (long)(now_ms % 1000 * 1000000)};
    return 0;
}

int __wrap_poll(struct pollfd *fds, nfds_t cnt, int ms);
int __wrap_poll(struct pollfd *fds, nfds_t cnt, int ms)
{
    (void)fds, (void)cnt;
    now_ms += (uint64_t)ms;
    assert_true(now_ms <= DSDN_AGENT_WAIT_MS);
    return 0;
}

static void note_wait(const char *path, bool waiting)
{
    size_t len = strlen(notices);
    assert_string_equal(path, "/no/agent");
    (void)snprintf(notices + len, sizeof notices - len, "%s at %u;", waiting ? "late" : "back",
                   (unsigned)now_ms);
}

static void an_agent_that_has_signed_is_awaited_and_a_long_wait_is_reported_once(void **unused)
{
    static const struct {
        const char *on_open, *on_new; /* connection */
        uint64_t up_ms, ends_ms;
        int code;
        const char *notices;
    } steps[] = {
        {"", "KS", 100, 0, DSDN_E_IO, ""},
        {"", "KS", 0, 0, DSDN_OK, ""},
        {"S", "", 0, 0, DSDN_OK, ""},
        {"W", "KS", 0, 0, DSDN_E_SIGNATURE, ""},
        {"", "KS", 2000, 2000, DSDN_OK, ""},
        {".", "KS", 2500, 2500, DSDN_OK, "late at 2000;back at 2500;"},
        {"", "KS", 0, DSDN_AGENT_WAIT_MS, DSDN_E_IO, "late at 2000;"},
        {"", "KS", UINT64_MAX, DSDN_AGENT_WAIT_MS, DSDN_E_IO, ""},
        {"", "KS", 0, 0, DSDN_OK, "back at 0;"},
        {"F", "KF", 0, 0, DSDN_E_IO, ""},
    };
    uint8_t signature[64];
    (void)unused;
    dsdn_sign_key_from_seed(&held, digest);
    dsdn_agent_on_wait(note_wait);
    assert_int_equal(dsdn_agent_key("/no/agent", held.public_key, digest, &key, NULL), DSDN_OK);
    for (size_t i = 0; i < sizeof steps / sizeof *steps; i++) {
        now_ms = 0;
        notices[0] = 0;
        up_ms = steps[i].up_ms;
        replies = steps[i].on_new;
        reply(steps[i].on_open);
        assert_int_equal(dsdn_sign_message(&key, digest, sizeof digest, signature, NULL), steps[i].code);
        assert_int_equal(now_ms, steps[i].ends_ms);
        assert_string_equal(notices, steps[i].notices);
    }
    struct dsdn_batch_builder *b = dsdn_batch_builder_new();
    assert_int_equal(dsdn_batch_builder_begin(b, DSDN_BUNDLE_POOL, key.public_key, 1, 0, NULL), DSDN_OK);
    assert_int_equal(dsdn_batch_builder_event(b, 1, 1, digest, 1, NULL), DSDN_OK);
    assert_int_equal(dsdn_batch_builder_end(b, digest, &key, NULL), DSDN_E_IO);
    dsdn_batch_builder_free(b);
}

static void linking_says_why_no_key_was_listed(void **unused)
{
    static const char *const cases[][2] = {{".", "closed the connection"},
                                           {"F", "did not list its keys"},
                                           {"0", "has no Ed25519 key"},
                                           {"", "did not respond in time"}};
    (void)unused;
    assert_int_equal(dsdn_agent_link("relative", NULL, &key, NULL), DSDN_E_USAGE);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        now_ms = up_ms = 0;
        replies = cases[i][0];
        assert_int_equal(dsdn_agent_link("/no/agent", NULL, &key, &error), DSDN_E_IO);
        assert_non_null(strstr(error.message, cases[i][1]));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_agent_that_has_signed_is_awaited_and_a_long_wait_is_reported_once),
        cmocka_unit_test(linking_says_why_no_key_was_listed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
