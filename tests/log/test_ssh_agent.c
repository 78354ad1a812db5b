/* Agents that misbehave.  tests/e2e/test_lab_signer.sh runs the real one. */
#include "log/batch.h"
#include "log/key_file.h"
#include "log/ssh_agent.h"
#include "tests/support/sign_randomly.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

enum fault { NONE, REFUSES, WRONG_SIGNATURE, HUGE_REPLY, TWO_KEYS, RANDOMIZED };

static struct dsdn_sign_key held;
static char dir[] = "/tmp/dsdn-agent-XXXXXX";
static struct sockaddr_un address = {.sun_family = AF_UNIX};

#define BLOB(len) "\0\0\0\x0b" "ssh-ed25519" "\0\0\0" len

static void respond(int fd, const uint8_t *request, size_t len, enum fault fault)
{
    enum { AT_MESSAGE = 60, FLAGS_LEN = 4 };
    uint8_t keys[68] = "\0\0\0\x40\x0c\0\0\0\x01\0\0\0\x33" BLOB("\x20"), signature[92] = "\0\0\0\x58\x0e\0\0\0\x53" BLOB("\x40");
    memcpy(keys + 32, held.public_key, 32);
    if (request[0] == 11 && fault == TWO_KEYS) {
        uint8_t first[68] = "\0\0\0\x7b\x0c\0\0\0\x02\0\0\0\x33" BLOB("\x20");
        (void)send(fd, first, sizeof first, MSG_NOSIGNAL);
        (void)send(fd, keys + 9, sizeof keys - 9, MSG_NOSIGNAL);
    } else if (request[0] == 11) {
        (void)send(fd, keys, sizeof keys, MSG_NOSIGNAL);
    } else if (fault == REFUSES || fault == HUGE_REPLY) {
        (void)send(fd, fault == REFUSES ? "\0\0\0\x01\x05" : "HTTP/", 5, MSG_NOSIGNAL);
    } else {
        crypto_sign_detached(signature + 28, NULL, request + AT_MESSAGE, len - AT_MESSAGE - FLAGS_LEN, held.secret);
        if (fault == RANDOMIZED)
            sign_randomly(&held, signature + 28, request + AT_MESSAGE, len - AT_MESSAGE - FLAGS_LEN);
        signature[40] ^= fault == WRONG_SIGNATURE;
        (void)send(fd, signature, sizeof signature, MSG_NOSIGNAL);
    }
}

/* Serves one connection until the client closes it, or for so many requests. */
static pid_t start_agent(enum fault fault, int requests)
{
    int listener = socket(AF_UNIX, SOCK_STREAM, 0);
    (void)unlink(address.sun_path);
    assert_int_equal(bind(listener, (struct sockaddr *)&address, sizeof address), 0);
    assert_int_equal(listen(listener, 1), 0);
    pid_t child = fork();
    if (child) {
        close(listener);
        return child;
    }
    alarm(120);
    uint8_t prefix[4], request[256];
    int fd = accept(listener, NULL, NULL);
    while (requests-- && recv(fd, prefix, 4, MSG_WAITALL) == 4 && recv(fd, request, prefix[3], MSG_WAITALL) == prefix[3])
        respond(fd, request, prefix[3], fault);
    _exit(0);
}

static struct dsdn_sign_key external_key(void)
{
    struct dsdn_sign_key key;
    assert_int_equal(dsdn_agent_key(address.sun_path, held.public_key, (uint8_t[32]){7}, &key, NULL), DSDN_OK);
    return key;
}

static void test_signs_like_the_seed(void **state)
{
    const struct dsdn_sign_key key = external_key();
    uint8_t digest[32] = {1}, own[64], external[64];
    (void)state;
    dsdn_sign(&held, digest, own);
    for (int restarts = 0; restarts < 2; restarts++) {
        pid_t agent = start_agent(NONE, 2);
        dsdn_sign(&key, digest, external);
        assert_memory_equal(own, external, 64);
        waitpid(agent, NULL, 0);
    }
    assert_int_equal(dsdn_key_require_seed(&held, "decrypt", NULL), DSDN_OK);
    assert_int_equal(dsdn_key_require_seed(&key, "decrypt", NULL), DSDN_E_USAGE);
}

static void test_no_batch_without_a_good_signature(void **state)
{
    static const struct {
        enum fault fault;
        int code;
        const char *text;
    } cases[] = {{REFUSES, DSDN_E_IO, "refused to sign"},
                 {WRONG_SIGNATURE, DSDN_E_SIGNATURE, "wrong signature"},
                 {HUGE_REPLY, DSDN_E_IO, "does not speak"}};
    const struct dsdn_sign_key key = external_key();
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct dsdn_error error = DSDN_ERROR_INIT;
        struct dsdn_view batch;
        pid_t agent = start_agent(cases[i].fault, 2);
        struct dsdn_batch_builder *builder = dsdn_batch_builder_new();
        assert_int_equal(dsdn_batch_builder_finish(builder, &(struct dsdn_header){.sequence = 1}, &key, &batch, &error), cases[i].code);
        assert_non_null(strstr(error.message, cases[i].text));
        dsdn_batch_builder_free(builder);
        waitpid(agent, NULL, 0);
    }
}

static int load(const char *text, struct dsdn_sign_key *key)
{
    char path[64];
    snprintf(path, sizeof path, "%s/key", dir);
    assert_int_equal(dsdn_secret_write(path, text, strlen(text), NULL), DSDN_OK);
    int rc = dsdn_key_file_load(path, key, NULL);
    unlink(path);
    return rc;
}

static void test_key_file(void **state)
{
    struct dsdn_sign_key key;
    char hex[65], text[512];
    (void)state;
    dsdn_hex_encode(held.public_key, 32, hex);
    snprintf(text, sizeof text, "\xef\xbb\xbfssh-agent %s %064d /run/an agent\r\n", hex, 1);
    assert_int_equal(load(text, &key), DSDN_OK);
    assert_string_equal(dsdn_agent_socket_of(&key), "/run/an agent");
    assert_memory_equal(key.public_key, held.public_key, 32);
    snprintf(text, sizeof text, "ssh-agent %s %064d /%0107d", hex, 1, 1);
    assert_int_equal(load(text, &key), DSDN_E_USAGE);
    snprintf(text, sizeof text, "ssh-agent %064d %064d /run/agent", 0, 1);
    assert_int_equal(load(text, &key), DSDN_E_USAGE);
    assert_int_equal(load("ssh-agent /run/agent", &key), DSDN_E_USAGE);
}

static void test_linking(void **state)
{
    static const uint8_t absent[32] = {9};
    static const struct {
        enum fault fault;
        int code;
        const uint8_t *wanted;
        const char *text;
    } cases[] = {
        {NONE, DSDN_OK, NULL, ""},
        {TWO_KEYS, DSDN_OK, held.public_key, ""},
        {TWO_KEYS, DSDN_E_USAGE, NULL, "has 2 Ed25519 keys"},
        {NONE, DSDN_E_IO, absent, "does not have the key"},
        {REFUSES, DSDN_E_IO, NULL, "refused to sign"},
        {RANDOMIZED, DSDN_E_USAGE, NULL, "randomized"},
    };
    (void)state;
    struct dsdn_sign_key key, previous = {.secret = {0}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct dsdn_error error = DSDN_ERROR_INIT;
        pid_t agent = start_agent(cases[i].fault, 3);
        assert_int_equal(dsdn_agent_link(address.sun_path, cases[i].wanted, &key, &error), cases[i].code);
        assert_non_null(strstr(error.message, cases[i].text));
        waitpid(agent, NULL, 0);
        if (cases[i].code) continue;
        assert_memory_equal(key.public_key, held.public_key, 32);
        assert_false(dsdn_equal32(key.secret, previous.secret));
        previous = key;
    }
}

static void count_key(void *self, const uint8_t public_key[32])
{
    *(unsigned *)self += public_key[0] == 'k';
}

/* -1: the reply is refused. */
static int keys_in(const uint8_t *reply, size_t len)
{
    unsigned cnt = 0;
    return dsdn_agent_read_keys((struct dsdn_view){reply, len}, count_key, &cnt) ? (int)cnt : -1;
}

static void test_truncated_and_changed_replies(void **state)
{
    uint8_t keys[64] = "\x0c\0\0\0\x01\0\0\0\x33" BLOB("\x20") "k";
    uint8_t signature[89] = "\x0e\0\0\0\x53" BLOB("\x40");
    (void)state;
    for (size_t len = 0; len <= sizeof keys; len++) assert_int_equal(keys_in(keys, len), len == 64 ? 1 : -1);
    for (size_t len = 0; len <= 88; len++)
        assert_ptr_equal(dsdn_agent_read_signature((struct dsdn_view){signature, len}),
                         len == 88 ? signature + 24 : NULL);
    for (size_t at = 0; at < 28; at++) {
        keys[at]++;
        assert_int_equal(keys_in(keys, sizeof keys), at < 9 ? -1 : 0); /* other key types are skipped */
        keys[at]--;
    }
    for (size_t at = 0; at < 24; at++) {
        signature[at]++;
        assert_null(dsdn_agent_read_signature((struct dsdn_view){signature, sizeof signature}));
        signature[at]--;
    }
    for (size_t at = 4; at <= 23; at += 19) { /* the lengths of the blob and of its value */
        signature[at]--;
        assert_null(dsdn_agent_read_signature((struct dsdn_view){signature, sizeof signature}));
        signature[at]++;
    }
}

static int reported_code;

static void note_failure(const struct dsdn_error *error)
{
    reported_code = error->code;
}

static void test_an_absent_agent_and_the_limits(void **state)
{
    static const uint8_t zeros[1025];
    struct dsdn_sign_key key;
    char path[DSDN_AGENT_PATH_MAX + 1];
    (void)state;
    assert_int_equal(dsdn_agent_key("/a\nb", held.public_key, zeros, &key, NULL), DSDN_E_USAGE);
    snprintf(path, sizeof path, "%s/%0*d", dir, DSDN_AGENT_PATH_MAX - (int)sizeof dir, 0);
    assert_int_equal(dsdn_agent_key(path, held.public_key, zeros, &key, NULL), DSDN_OK);
    dsdn_sign_on_failure(note_failure);
    for (size_t len = 1024; len <= 1025; len++) {
        uint8_t signature[64] = {1, [63] = 1};
        int code = len == 1024 ? DSDN_E_IO : DSDN_E_TOO_LARGE;
        assert_int_equal(dsdn_sign_message(&key, zeros, len, signature, NULL), code);
        assert_int_equal(reported_code, code);
        assert_memory_equal(signature, zeros, sizeof signature);
    }
    dsdn_sign_on_failure(NULL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_signs_like_the_seed),
        cmocka_unit_test(test_no_batch_without_a_good_signature),
        cmocka_unit_test(test_key_file),
        cmocka_unit_test(test_linking),
        cmocka_unit_test(test_truncated_and_changed_replies),
        cmocka_unit_test(test_an_absent_agent_and_the_limits),
    };
    if (dsdn_sign_self_test(NULL) || !mkdtemp(dir)) return 1;
    snprintf(address.sun_path, sizeof address.sun_path, "%s/socket", dir);
    dsdn_sign_key_from_seed(&held, (uint8_t[32]){42});
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    (void)unlink(address.sun_path);
    (void)rmdir(dir);
    return failed;
}
