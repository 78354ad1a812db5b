/* Agents that misbehave.  tests/e2e/test_lab_signer.sh runs the real one. */
#include "log/batch.h"
#include "log/key_file.h"
#include "log/ssh_agent.h"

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

enum fault { NONE, REFUSES, WRONG_SIGNATURE, HUGE_REPLY };

static struct dsdn_sign_key held;
static char dir[] = "/tmp/dsdn-agent-XXXXXX";
static struct sockaddr_un address = {.sun_family = AF_UNIX};

#define BLOB(len) "\0\0\0\x0b" "ssh-ed25519" "\0\0\0" len

static void respond(int fd, const uint8_t *request, size_t len, enum fault fault)
{
    enum { AT_MESSAGE = 60, FLAGS_LEN = 4 };
    uint8_t keys[68] = "\0\0\0\x40\x0c\0\0\0\x01\0\0\0\x33" BLOB("\x20"), signature[92] = "\0\0\0\x58\x0e\0\0\0\x53" BLOB("\x40");
    memcpy(keys + 32, held.public_key, 32);
    if (request[0] == 11) {
        (void)send(fd, keys, sizeof keys, MSG_NOSIGNAL);
    } else if (fault == REFUSES || fault == HUGE_REPLY) {
        (void)send(fd, fault == REFUSES ? "\0\0\0\x01\x05" : "HTTP/", 5, MSG_NOSIGNAL);
    } else {
        crypto_sign_detached(signature + 28, NULL, request + AT_MESSAGE, len - AT_MESSAGE - FLAGS_LEN, held.secret);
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

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_signs_like_the_seed), cmocka_unit_test(test_no_batch_without_a_good_signature),
                                       cmocka_unit_test(test_key_file)};
    if (dsdn_sign_self_test(NULL) || !mkdtemp(dir)) return 1;
    snprintf(address.sun_path, sizeof address.sun_path, "%s/socket", dir);
    dsdn_sign_key_from_seed(&held, (uint8_t[32]){42});
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    (void)unlink(address.sun_path);
    (void)rmdir(dir);
    return failed;
}
