/* s3_fill.c: writes many small objects to an S3 server on loopback, at little cost to itself.  It is a part of bench/s3.
 *
 * usage: bench-s3-fill PORT PATH FROM TO BYTES
 *
 * The objects are PATH/FOLDER/object-NUMBER, a thousand in each folder from FROM to before TO.  The access key is taken from
 * AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY. */
#include <netinet/in.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <time.h>

enum { CONNECTIONS = 50, FOLDER = 1000, BODY_MAX = 4096, TEXT_CAP = 2048 };
#define SIGNED_HEADERS "host;x-amz-content-sha256;x-amz-date"

struct signer {
    const char *id;
    char date[20], scope[64];
    uint8_t key[32];
};

_Noreturn static void fail(const char *why)
{
    (void)fprintf(stderr, "bench-s3-fill: %s\n", why);
    exit(2);
}

static void hmac(const void *key, size_t key_len, const char *text, uint8_t out[32])
{
    crypto_auth_hmacsha256_state state;
    crypto_auth_hmacsha256_init(&state, key, key_len);
    crypto_auth_hmacsha256_update(&state, (const uint8_t *)text, strlen(text));
    crypto_auth_hmacsha256_final(&state, out);
}

static void signer_init(struct signer *s)
{
    const char *secret = getenv("AWS_SECRET_ACCESS_KEY");
    char text[TEXT_CAP];
    time_t now = time(NULL);
    struct tm utc;
    s->id = getenv("AWS_ACCESS_KEY_ID");
    if (!s->id || !secret) fail("AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY must be set");
    (void)strftime(s->date, sizeof s->date, "%Y%m%dT%H%M%SZ", gmtime_r(&now, &utc));
    (void)snprintf(s->scope, sizeof s->scope, "%.8s/us-east-1/s3/aws4_request", s->date);
    (void)snprintf(text, sizeof text, "AWS4%s", secret);
    const char day[9] = {s->date[0], s->date[1], s->date[2], s->date[3], s->date[4], s->date[5], s->date[6], s->date[7]};
    hmac(text, strlen(text), day, s->key);
    hmac(s->key, 32, "us-east-1", s->key);
    hmac(s->key, 32, "s3", s->key);
    hmac(s->key, 32, "aws4_request", s->key);
}

static void put(int fd, const struct signer *s, const char *path, const uint8_t *body, size_t len)
{
    char text[TEXT_CAP + BODY_MAX], hex[65];
    uint8_t hash[32];
    (void)snprintf(text, TEXT_CAP,
                   "PUT\n%s\n\nhost:127.0.0.1\nx-amz-content-sha256:UNSIGNED-PAYLOAD\nx-amz-date:%s\n\n" SIGNED_HEADERS "\nUNSIGNED-PAYLOAD", path, s->date);
    crypto_hash_sha256(hash, (const uint8_t *)text, strlen(text));
    (void)snprintf(text, TEXT_CAP, "AWS4-HMAC-SHA256\n%s\n%s\n%s", s->date, s->scope, sodium_bin2hex(hex, sizeof hex, hash, 32));
    hmac(s->key, 32, text, hash);
    (void)snprintf(text, TEXT_CAP,
                   "PUT %s HTTP/1.1\r\nHost: 127.0.0.1\r\nx-amz-content-sha256: UNSIGNED-PAYLOAD\r\nx-amz-date: %s\r\nContent-Length: %zu\r\n"
                   "Authorization: AWS4-HMAC-SHA256 Credential=%.128s/%s, SignedHeaders=" SIGNED_HEADERS ", Signature=%s\r\n\r\n",
                   path, s->date, len, s->id, s->scope, sodium_bin2hex(hex, sizeof hex, hash, 32));
    size_t head = strlen(text);
    memcpy(text + head, body, len);
    if (send(fd, text, head + len, MSG_NOSIGNAL) != (ssize_t)(head + len)) fail("the server has closed a connection");
}

/* The answer to a successful PUT has no body. */
static void await_answer(int fd)
{
    char text[TEXT_CAP] = "";
    for (size_t len = 0; !strstr(text, "\r\n\r\n");) {
        ssize_t got = recv(fd, text + len, sizeof text - 1 - len, 0);
        if (got <= 0) fail("the server has closed a connection");
        len += (size_t)got;
    }
    if (strncmp(text, "HTTP/1.1 200 ", 13) != 0) fail(text);
}

int main(int argc, char **argv)
{
    static uint8_t body[BODY_MAX];
    int fds[CONNECTIONS];
    if (argc != 6 || strtoul(argv[5], NULL, 10) > BODY_MAX) fail("usage: bench-s3-fill PORT PATH FROM TO BYTES, with at most 4096 bytes");
    if (sodium_init() < 0) fail("cannot start libsodium");
    const struct sockaddr_in address = {AF_INET, htons((uint16_t)strtoul(argv[1], NULL, 10)), {htonl(INADDR_LOOPBACK)}, {0}};
    size_t len = strtoul(argv[5], NULL, 10);
    randombytes_buf(body, len);
    for (int i = 0; i < CONNECTIONS; i++) {
        fds[i] = socket(AF_INET, SOCK_STREAM, 0);
        if (fds[i] < 0 || connect(fds[i], (const struct sockaddr *)&address, sizeof address) != 0) fail("cannot connect to the server");
    }
    for (unsigned long folder = strtoul(argv[3], NULL, 10), end = strtoul(argv[4], NULL, 10); folder < end; folder++) {
        struct signer signer;
        signer_init(&signer);
        for (int first = 0; first < FOLDER; first += CONNECTIONS) {
            for (int i = 0; i < CONNECTIONS; i++) {
                char path[256];
                (void)snprintf(path, sizeof path, "%.200s/%05lu/object-%03d", argv[2], folder, first + i);
                put(fds[i], &signer, path, body, len);
            }
            for (int i = 0; i < CONNECTIONS; i++) await_answer(fds[i]);
        }
    }
    return 0;
}
