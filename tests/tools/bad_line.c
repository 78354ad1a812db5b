/* bad_line: stands before a program that listens, on this machine, and spoils what it answers.
 *
 *     bad_line PORT TARGET-PORT FILE [KEY-FILE]
 *
 * FILE says how, and may say something else at any time:
 *     good         all passes
 *     away         nobody is there
 *     silent       questions arrive, answers do not
 *     cut N        of all answers of a connection the first N bytes come, and then nothing more
 *     false        the last byte of each piece is another one
 *     rude         a validator refuses to be read, in words that act on a terminal
 *     refuses      HTTP: status 500
 *     endless      HTTP: a body without end
 *
 * It ends TLS and starts it again, so that it can read and change what follows.  With the key of the program behind it, it plays
 * a faulty validator; with a key of its own, somebody on the path. */
#include "log/key_file.h"
#include "net/link/private.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

enum { PIECE = 1 << 16, LOOK_MS = 50, GREETING = 8 /* of a connection to a validator */ };

static uint16_t target;
static const char *file;
static struct identity *identity;

/* The word in FILE, and the number behind it. */
static void how(char word[16], unsigned *number)
{
    FILE *f = fopen(file, "r");
    *number = 0;
    snprintf(word, 16, "good");
    if (!f) return;
    if (fscanf(f, "%15s %u", word, number) < 1) snprintf(word, 16, "good"); /* it is being written */
    fclose(f);
}

static bool is(const char *word, const char *wanted)
{
    return strcmp(word, wanted) == 0;
}

static void await(const struct connection *c, short events)
{
    poll(&(struct pollfd){connection_fd(c), events, 0}, 1, -1);
}

static bool pass(struct connection *to, const char *bytes, size_t len)
{
    for (size_t done = 0; done < len;) {
        await(to, POLLOUT);
        ssize_t n = connection_write(to, (const uint8_t *)bytes + done, len - done);
        if (n < 0) return false;
        done += (size_t)n;
    }
    return true;
}

static struct sockaddr_in here(uint16_t port)
{
    return (struct sockaddr_in){
        .sin_family = AF_INET, .sin_port = htons(port), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
}

static bool answer_http(struct connection *client, const char *word)
{
    static const char refusal[] =
        "HTTP/1.1 500 Internal Server Error\r\nContent-Length: 0\r\nConnection: close\r\n\r\n";
    static const char head[] = "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n";
    static char chunk[8 + 4096 + 2] = "001000\r\n";
    if (is(word, "refuses")) {
        /* The client closes first: a socket that is closed before the whole request has arrived resets the connection. */
        uint8_t rest[256];
        for (bool open = pass(client, refusal, sizeof refusal - 1); open; open = connection_read(client, rest, sizeof rest) >= 0)
            await(client, POLLIN);
        return false;
    }
    memcpy(chunk + sizeof chunk - 2, "\r\n", 2);
    for (bool open = pass(client, head, sizeof head - 1); open;) open = pass(client, chunk, sizeof chunk);
    return false;
}

/* Makes batches a refusal (log/fallback_message.h). */
static void refuse(char *bytes, size_t len)
{
    static const char words[] = "\33]0;rude\7";
    char *frame = memmem(bytes, len, "DSDW", 4);
    if (!frame || len - (size_t)(frame - bytes) < 64 + sizeof words) return;
    frame[5] = 4;
    memcpy(frame + 64, words, sizeof words);
}

/* False: the connection is over. */
static bool pass_answer(struct connection *client, char *bytes, size_t len, size_t *passed, bool *gap)
{
    char word[16];
    unsigned number;
    how(word, &number);
    size_t whole = len;
    if (is(word, "silent") || *gap) len = 0;
    if (is(word, "false") && len > GREETING) bytes[len - 1] ^= 1;
    if (is(word, "rude")) refuse(bytes, len);
    if (is(word, "cut")) len = *passed >= number ? 0 : len < number - *passed ? len : number - *passed;
    *gap = len < whole;
    *passed += len;
    return pass(client, bytes, len);
}

static bool shakes_hands(struct connection *c)
{
    enum connection_state state;
    while ((state = connection_open(c)) != CONNECTION_OPEN && state != CONNECTION_FAILED)
        await(c, state == CONNECTION_WANTS_READ ? POLLIN : POLLOUT);
    return state == CONNECTION_OPEN;
}

/* False: one of them is of no use. */
static bool open_ends(int from, struct connection **client, struct connection **server)
{
    const int to = socket(AF_INET, SOCK_STREAM, 0);
    struct sockaddr_in at = here(target);
    uint8_t first = 0;
    const bool is_tls = recv(from, &first, 1, MSG_PEEK) == 1 && first == 0x16;
    const bool is_there = connect(to, (struct sockaddr *)&at, sizeof at) == 0;
    fcntl(from, F_SETFL, O_NONBLOCK);
    fcntl(to, F_SETFL, O_NONBLOCK);
    *client = connection_accept(&(struct connection_stream){.fd = from}, is_tls ? identity : NULL, 1u << CONNECTION_RPC);
    *server = is_tls ? connection_over(&(struct connection_stream){.fd = to}, CONNECTION_RPC, identity)
                     : connection_accept(&(struct connection_stream){.fd = to}, NULL, 0);
    return is_there && shakes_hands(*client) && shakes_hands(*server);
}

static void *serve(void *socket_of_client)
{
    struct connection *client, *server;
    bool open = open_ends((int)(intptr_t)socket_of_client, &client, &server);
    char *bytes = malloc(PIECE), word[16];
    unsigned number;
    size_t passed = 0;
    bool gap = false; /* bytes were withheld: as in TCP, no later ones can arrive */
    while (open && bytes) {
        struct pollfd both[2] = {{connection_fd(client), POLLIN, 0}, {connection_fd(server), POLLIN, 0}};
        poll(both, 2, LOOK_MS);
        how(word, &number);
        open = !is(word, "away") && (!gap || is(word, "silent") || is(word, "cut"));
        ssize_t len = open ? connection_read(client, (uint8_t *)bytes, PIECE) : -1;
        open = !len || (len > 0 && (is(word, "refuses") || is(word, "endless") ? answer_http(client, word)
                                                                               : pass(server, bytes, (size_t)len)));
        len = open ? connection_read(server, (uint8_t *)bytes, PIECE) : -1;
        open = !len || (len > 0 && pass_answer(client, bytes, (size_t)len, &passed, &gap));
    }
    free(bytes);
    connection_close(client);
    connection_close(server);
    return NULL;
}

int main(int argc, char **argv)
{
    int listener = socket(AF_INET, SOCK_STREAM, 0), yes = 1;
    struct dsdn_sign_key key;
    if (argc < 4 || argc > 5 || dsdn_sign_self_test(NULL) || (argv[4] && dsdn_key_file_load(argv[4], &key, NULL))) return 1;
    if (identity_new(argv[4] ? &key : NULL, IDENTITY_NO_EXPIRY, &identity, NULL)) return 1;
    struct sockaddr_in at = here((uint16_t)atoi(argv[1]));
    target = (uint16_t)atoi(argv[2]);
    file = argv[3];
    setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes);
    if (bind(listener, (struct sockaddr *)&at, sizeof at) != 0 || listen(listener, 64) != 0) {
        perror("bad_line");
        return 1;
    }
    for (;;) {
        int client = accept(listener, NULL, NULL);
        pthread_t thread;
        if (client < 0) continue;
        if (pthread_create(&thread, NULL, serve, (void *)(intptr_t)client) == 0)
            pthread_detach(thread);
        else
            close(client);
    }
}
