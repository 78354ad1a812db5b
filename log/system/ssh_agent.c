/* A client of the SSH agent protocol (draft-ietf-sshm-ssh-agent).  Numbers are big-endian, and a string is a u32 length and bytes. */
#include "log/ssh_agent.h"

#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <time.h>
#include <unistd.h>

enum { REQUEST_IDENTITIES = 11, IDENTITIES_ANSWER = 12, SIGN_REQUEST = 13, SIGN_RESPONSE = 14 };
enum {
    MESSAGE_MAX = 1024,     /* to sign; a TLS handshake has the longest, 146 bytes */
    REPLY_MAX = 256 * 1024, /* as in OpenSSH */
    RETRY_MS = 100,
    NOTICE_MS = 2000 /* a longer wait is reported */
};

#define KEY_TYPE     "\0\0\0\x0b" "ssh-ed25519"
#define KEY_TYPE_LEN (sizeof KEY_TYPE - 1)

/* One for each socket path, kept until the process ends.  The connection stays open, so that signing needs no free descriptor. */
struct agent {
    struct dsdn_external_signer signer;
    struct agent *next;
    struct sockaddr_un address;
    pthread_mutex_t lock; /* of the rest */
    int fd;
    bool has_signed;
    bool is_late; /* the present wait has been reported */
    uint64_t deadline_ms;
    uint8_t reply[REPLY_MAX];
};

/* ---- replies ---- */

static uint32_t load_be32(const uint8_t *p)
{
    return (uint32_t)p[0] << 24 | (uint32_t)p[1] << 16 | (uint32_t)p[2] << 8 | p[3];
}

static uint8_t *put_be32(uint8_t *p, size_t value)
{
    for (int shift = 24; shift >= 0; shift -= 8) *p++ = (uint8_t)(value >> shift);
    return p;
}

static bool take_string(struct dsdn_view *rest, struct dsdn_view *string)
{
    if (rest->len < 4 || load_be32(rest->bytes) > rest->len - 4) return false;
    *string = (struct dsdn_view){rest->bytes + 4, load_be32(rest->bytes)};
    *rest = (struct dsdn_view){string->bytes + string->len, rest->len - 4 - string->len};
    return true;
}

/* Keys and signatures are both two strings: the type and the value. */
static const uint8_t *ed25519_value(struct dsdn_view blob, size_t len)
{
    bool fits = blob.len == KEY_TYPE_LEN + 4 + len && memcmp(blob.bytes, KEY_TYPE, KEY_TYPE_LEN) == 0 &&
                load_be32(blob.bytes + KEY_TYPE_LEN) == len;
    return fits ? blob.bytes + KEY_TYPE_LEN + 4 : NULL;
}

bool dsdn_agent_read_keys(struct dsdn_view reply, void (*each)(void *self, const uint8_t public_key[32]), void *self)
{
    if (reply.len < 5 || reply.bytes[0] != IDENTITIES_ANSWER) return false;
    struct dsdn_view rest = {reply.bytes + 5, reply.len - 5}, blob, comment;
    for (uint32_t left = load_be32(reply.bytes + 1); left; left--) {
        if (!take_string(&rest, &blob) || !take_string(&rest, &comment)) return false;
        const uint8_t *key = ed25519_value(blob, DSDN_KEY_LEN);
        if (key) each(self, key);
    }
    return true;
}

const uint8_t *dsdn_agent_read_signature(struct dsdn_view reply)
{
    if (!reply.len || reply.bytes[0] != SIGN_RESPONSE) return NULL;
    struct dsdn_view rest = {reply.bytes + 1, reply.len - 1}, blob;
    return take_string(&rest, &blob) ? ed25519_value(blob, DSDN_SIGNATURE_LEN) : NULL;
}

/* ---- the connection ---- */

static uint64_t now_ms(void)
{
    struct timespec now;
    (void)clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

static int fail(const struct agent *a, int code, const char *what, struct dsdn_error *error)
{
    return dsdn_fail(error, code, "the SSH agent at %s %s", a->address.sun_path, what);
}

static void (*on_wait)(const char *socket_path, bool waiting);

void dsdn_agent_on_wait(void (*handler)(const char *socket_path, bool waiting))
{
    on_wait = handler;
}

static void set_late(struct agent *a, bool late)
{
    if (on_wait && late != a->is_late) on_wait(a->address.sun_path, late);
    a->is_late = late;
}

/* Waits for RETRY_MS at most.  fd may be -1. */
static void wait_briefly(struct agent *a, int fd, short direction)
{
    if (now_ms() + DSDN_AGENT_WAIT_MS >= a->deadline_ms + NOTICE_MS) set_late(a, true);
    (void)poll(&(struct pollfd){.fd = fd, .events = direction}, 1, RETRY_MS);
}

static void disconnect(struct agent *a)
{
    if (a->fd >= 0) (void)close(a->fd);
    a->fd = -1;
}

/* These functions return AGAIN for what a restart of the agent explains. */
static int reconnect(struct agent *a, struct dsdn_error *error)
{
    disconnect(a);
    a->fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (a->fd >= 0 && connect(a->fd, (const struct sockaddr *)&a->address, sizeof a->address) == 0) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_AGAIN, "cannot connect to the SSH agent at %s: %s", a->address.sun_path, strerrordesc_np(errno));
}

static int transfer(struct agent *a, short direction, uint8_t *bytes, size_t len, struct dsdn_error *error)
{
    while (len) {
        /* NOLINTNEXTLINE(clang-analyzer-unix.BlockInCriticalSection): the socket does not block */
        ssize_t done = direction == POLLOUT ? send(a->fd, bytes, len, MSG_NOSIGNAL) : recv(a->fd, bytes, len, 0);
        if (done > 0) {
            bytes += done;
            len -= (size_t)done;
            continue;
        }
        if (!done || (errno != EAGAIN && errno != EINTR))
            return fail(a, DSDN_E_AGAIN, "closed the connection; OpenSSH's agent serves only its own user and root", error);
        if (now_ms() >= a->deadline_ms) return fail(a, DSDN_E_IO, "did not respond in time", error);
        wait_briefly(a, a->fd, direction);
    }
    return DSDN_OK;
}

static int exchange(struct agent *a, uint8_t *request, size_t len, struct dsdn_view *reply, struct dsdn_error *error)
{
    uint8_t prefix[4];
    int rc = transfer(a, POLLOUT, request, len, error);
    if (rc || (rc = transfer(a, POLLIN, prefix, sizeof prefix, error))) return rc;
    if (load_be32(prefix) > REPLY_MAX) return fail(a, DSDN_E_IO, "does not speak the agent protocol", error);
    *reply = (struct dsdn_view){a->reply, load_be32(prefix)};
    return transfer(a, POLLIN, a->reply, reply->len, error);
}

/* ---- requests ---- */

struct search {
    const uint8_t *wanted; /* NULL: any key */
    uint8_t found[2][32];  /* the first two */
    uint32_t cnt;
};

static void note_key(void *self, const uint8_t public_key[32])
{
    struct search *s = self;
    if (s->wanted && !dsdn_equal32(s->wanted, public_key)) return;
    if (s->cnt < 2) memcpy(s->found[s->cnt], public_key, 32);
    s->cnt++;
}

static int connect_and_find(struct agent *a, struct search *s, struct dsdn_error *error)
{
    uint8_t request[] = {0, 0, 0, 1, REQUEST_IDENTITIES};
    struct dsdn_view reply = {NULL, 0};
    int rc = reconnect(a, error);
    if (rc || (rc = exchange(a, request, sizeof request, &reply, error))) return rc;
    if (!dsdn_agent_read_keys(reply, note_key, s)) return fail(a, DSDN_E_IO, "did not list its keys", error);
    if (s->cnt) return DSDN_OK;
    return fail(a, DSDN_E_AGAIN, s->wanted ? "does not have the key, or is locked; see ssh-add(1)" : "has no Ed25519 key; see ssh-add(1)", error);
}

static int request_signature(struct agent *a, const uint8_t key[32], struct dsdn_view message, uint8_t signature[64],
                             struct dsdn_error *error)
{
    uint8_t request[128 + MESSAGE_MAX], *at = request + 4;
    *at++ = SIGN_REQUEST;
    at = mempcpy(put_be32(at, KEY_TYPE_LEN + 4 + DSDN_KEY_LEN), KEY_TYPE, KEY_TYPE_LEN);
    at = mempcpy(put_be32(at, DSDN_KEY_LEN), key, DSDN_KEY_LEN);
    at = mempcpy(put_be32(at, message.len), message.bytes, message.len);
    at = put_be32(at, 0); /* flags */
    size_t len = (size_t)(at - request);
    (void)put_be32(request, len - 4);

    struct dsdn_view reply = {NULL, 0};
    int rc = exchange(a, request, len, &reply, error);
    if (rc) return rc;
    const uint8_t *returned = dsdn_agent_read_signature(reply);
    if (!returned) return fail(a, DSDN_E_IO, "refused to sign", error);
    if (crypto_sign_verify_detached(returned, message.bytes, message.len, key) != 0)
        return fail(a, DSDN_E_SIGNATURE, "returned a wrong signature", error);
    memcpy(signature, returned, DSDN_SIGNATURE_LEN);
    return DSDN_OK;
}

/* After any failure the connection is dropped, so that a late reply is never taken for the next one. */
static int sign_locked(struct agent *a, const uint8_t key[32], struct dsdn_view message, uint8_t signature[64], struct dsdn_error *error)
{
    int rc = a->fd >= 0 ? request_signature(a, key, message, signature, error) : DSDN_E_AGAIN;
    while (rc && rc != DSDN_E_SIGNATURE && now_ms() < a->deadline_ms) {
        rc = connect_and_find(a, &(struct search){.wanted = key}, error);
        if (!rc) rc = request_signature(a, key, message, signature, error);
        if (rc != DSDN_E_AGAIN || !a->has_signed) break;
        wait_briefly(a, -1, 0);
    }
    if (rc) disconnect(a);
    if (!rc) set_late(a, false);
    a->has_signed = a->has_signed || !rc;
    return rc;
}

static void begin(struct agent *a)
{
    (void)pthread_mutex_lock(&a->lock);
    a->deadline_ms = now_ms() + DSDN_AGENT_WAIT_MS;
}

static int end(struct agent *a, int rc, const struct dsdn_error *why, struct dsdn_error *error)
{
    (void)pthread_mutex_unlock(&a->lock);
    return rc ? dsdn_fail(error, rc == DSDN_E_AGAIN ? DSDN_E_IO : rc, "%s", why->message) : DSDN_OK;
}

static int sign(struct dsdn_external_signer *signer, const uint8_t key[32], struct dsdn_view message, uint8_t signature[64],
                struct dsdn_error *error)
{
    struct agent *a = (struct agent *)signer;
    struct dsdn_error why = DSDN_ERROR_INIT;
    if (message.len > MESSAGE_MAX) return dsdn_fail(error, DSDN_E_TOO_LARGE, "an SSH agent is asked to sign at most %d bytes", MESSAGE_MAX);
    begin(a);
    return end(a, sign_locked(a, key, message, signature, &why), &why, error);
}

/* ---- keys ---- */

static int agent_at(const char *path, struct agent **agent, struct dsdn_error *error)
{
    static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
    static struct agent *agents;
    size_t len = strlen(path);
    if (path[0] != '/' || len > DSDN_AGENT_PATH_MAX || strchr(path, '\n'))
        return dsdn_fail(error, DSDN_E_USAGE, "the socket of an SSH agent needs an absolute path of at most %d bytes", DSDN_AGENT_PATH_MAX);
    (void)pthread_mutex_lock(&lock);
    struct agent *a = agents;
    while (a && strcmp(a->address.sun_path, path) != 0) a = a->next;
    if (!a && (a = calloc(1, sizeof *a))) {
        a->signer.sign = sign;
        a->address.sun_family = AF_UNIX;
        memcpy(a->address.sun_path, path, len);
        (void)pthread_mutex_init(&a->lock, NULL);
        a->fd = -1;
        a->next = agents;
        agents = a;
    }
    (void)pthread_mutex_unlock(&lock);
    *agent = a;
    return a ? DSDN_OK : dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a connection to an SSH agent");
}

int dsdn_agent_key(const char *socket_path, const uint8_t public_key[32], const uint8_t local_secret[32], struct dsdn_sign_key *key,
                   struct dsdn_error *error)
{
    struct agent *a = NULL;
    int rc = agent_at(socket_path, &a, error);
    if (!a) return rc;
    if (!dsdn_key_valid(public_key)) return dsdn_fail(error, DSDN_E_USAGE, "the public key is not a valid Ed25519 key");
    dsdn_external_key_init(key, public_key, local_secret, &a->signer);
    return DSDN_OK;
}

const char *dsdn_agent_socket_of(const struct dsdn_sign_key *key)
{
    const struct dsdn_external_signer *signer = key->signer;
    return signer && signer->sign == sign ? ((const struct agent *)signer)->address.sun_path : NULL;
}

/* The log pins the hash of a node's certificate, which is signed again at every start.  So signatures must be deterministic. */
static int link_locked(struct agent *a, struct search *s, struct dsdn_error *error)
{
    static const uint8_t text[] = "dsdn/agent-test/1";
    const struct dsdn_view message = {text, sizeof text - 1};
    uint8_t signatures[2][DSDN_SIGNATURE_LEN];
    char hex[2][65];
    int rc = connect_and_find(a, s, error);
    if (!rc && !s->wanted && s->cnt > 1) {
        for (int i = 0; i < 2; i++) dsdn_hex_encode(s->found[i], 32, hex[i]);
        return dsdn_fail(error, DSDN_E_USAGE, "the agent has %u Ed25519 keys; name one, such as %s or %s", s->cnt, hex[0], hex[1]);
    }
    for (int i = 0; i < 2 && !rc; i++) rc = request_signature(a, s->found[0], message, signatures[i], error);
    if (rc || memcmp(signatures[0], signatures[1], DSDN_SIGNATURE_LEN) == 0) return rc;
    return fail(a, DSDN_E_USAGE, "makes randomized signatures; DSDN needs the deterministic ones of RFC 8032", error);
}

int dsdn_agent_link(const char *socket_path, const uint8_t *public_key, struct dsdn_sign_key *key, struct dsdn_error *error)
{
    struct search search = {.wanted = public_key};
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct agent *a = NULL;
    int rc = agent_at(socket_path, &a, error);
    if (!a) return rc;
    begin(a);
    rc = link_locked(a, &search, &why);
    disconnect(a);
    if ((rc = end(a, rc, &why, error))) return rc;
    uint8_t local_secret[32];
    randombytes_buf(local_secret, sizeof local_secret);
    rc = dsdn_agent_key(socket_path, search.found[0], local_secret, key, error);
    sodium_memzero(local_secret, sizeof local_secret);
    return rc;
}
