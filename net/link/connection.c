/* connection.c: OpenSSL reads from and writes to two buffers, so that one system call moves several records.  The buffers
 * exist only while they hold bytes. */
#include "log/array.h"
#include "net/link/private.h"
#include "net/link/quic/endpoint.h"

#include <assert.h>
#include <errno.h>
#include <netinet/tcp.h>
#include <openssl/err.h>
#include <unistd.h>

enum {
    RECORD_LEN = 16384,
    BURST_LEN = 6 * RECORD_LEN,     /* plaintext of one write */
    BUFFER_LEN = BURST_LEN + 1024,  /* the same as records */
    LATE_MESSAGES = 16,             /* key updates and session tickets, and one more for ... */
    LATE_MESSAGE_BYTES = 1 << 20,   /* ... so much plaintext */
    PEER_UNSENT_MAX = 2 * RECORD_LEN /* in the kernel, where priorities no longer apply */
};

struct buffer {
    uint8_t *bytes;
    size_t at, end, cap;
};

struct connection {
    int fd;
    const struct connection_filter *filter;
    void *filter_self;
    enum connection_protocol protocol;
    unsigned protocols; /* that a client may choose */
    enum { STAGE_CONNECTING, STAGE_HANDSHAKE, STAGE_OPEN, STAGE_FAILED } stage;
    SSL *tls;
    struct quic *quic; /* whose thread encrypts instead */
    struct buffer in, out;
    bool may_receive; /* one system call for each call of ours, whatever the other end sends */
    bool holds_byte; /* see write_tls */
    uint64_t received, late_cnt;
    const char *failure;
    struct connection_remote remote;
};

static const char *const alpn[] = {[CONNECTION_PEER] = "\x06" "dsdn/1", [CONNECTION_RPC] = "\x09" "dsdn-sp/1",
                                   [CONNECTION_PUNCH] = "\x0c" "dsdn-punch/1", [CONNECTION_SERVICE] = "\x0a" "dsdn-svc/1"};

const char *connection_alpn(enum connection_protocol protocol)
{
    return alpn[protocol] + 1;
}

static void buffer_clear(struct buffer *b)
{
    free(b->bytes);
    *b = (struct buffer){.bytes = NULL};
}

static bool buffer_reserve(struct buffer *b, size_t len)
{
    return ARRAY_RESERVE(b->bytes, b->cap, b->end + len);
}

/* The first reason stays. */
static void note_failure(struct connection *c, const char *why)
{
    if (!c->failure) c->failure = why;
}

static void fail(struct connection *c, const char *why)
{
    note_failure(c, why);
    c->stage = STAGE_FAILED;
}

/* ---- the socket ---- */

static ssize_t receive(struct connection *c, uint8_t *bytes, size_t cap)
{
    if (c->filter) {
        const char *why = "the other end closed the connection";
        ssize_t len = c->filter->read(c->filter_self, c->fd, bytes, cap, &why);
        if (len < 0) fail(c, why);
        return len;
    }
    ssize_t len = recv(c->fd, bytes, cap, 0);
    if (len > 0) return len;
    if (len < 0 && (errno == EAGAIN || errno == EINTR)) return 0;
    fail(c, len ? strerrordesc_np(errno) : "the other end closed the connection");
    return -1;
}

/* A failed write does not end reading: the other end may have said why it left. */
static ssize_t transmit(struct connection *c, const struct iovec *parts, size_t cnt)
{
    if (c->filter) {
        const char *why = "the other end closed the connection";
        while (cnt && !parts->iov_len) parts++, cnt--;
        ssize_t len = cnt ? c->filter->write(c->filter_self, c->fd, parts->iov_base, parts->iov_len, &why) : 0;
        if (len < 0) note_failure(c, why);
        return len;
    }
    const struct msghdr message = {.msg_iov = (struct iovec *)(uintptr_t)parts, .msg_iovlen = cnt};
    ssize_t len = sendmsg(c->fd, &message, MSG_NOSIGNAL);
    if (len >= 0) return len;
    if (errno == EAGAIN || errno == EINTR) return 0;
    note_failure(c, strerrordesc_np(errno));
    return -1;
}

static bool flush(struct connection *c)
{
    struct buffer *out = &c->out;
    ssize_t len = out->at < out->end ? transmit(c, &(struct iovec){out->bytes + out->at, out->end - out->at}, 1) : 0;
    if (len < 0) return false;
    out->at += (size_t)len;
    if (out->at == out->end) buffer_clear(out);
    return true;
}

static void refill(struct connection *c)
{
    c->may_receive = false;
    if (!buffer_reserve(&c->in, BUFFER_LEN)) {
        fail(c, "out of memory");
        return;
    }
    ssize_t len = receive(c, c->in.bytes, BUFFER_LEN);
    if (len > 0) c->in.end = (size_t)len;
}

/* ---- OpenSSL's side of the buffers ---- */

static int bio_read(BIO *bio, char *bytes, size_t cap, size_t *len)
{
    struct connection *c = BIO_get_data(bio);
    struct buffer *in = &c->in;
    if (c->stage == STAGE_FAILED)
        buffer_clear(in);
    else if (!in->bytes && c->may_receive)
        refill(c);
    *len = in->end - in->at < cap ? in->end - in->at : cap;
    if (*len) memcpy(bytes, in->bytes + in->at, *len);
    in->at += *len;
    if (in->at == in->end) buffer_clear(in);
    BIO_clear_retry_flags(bio);
    if (!*len) BIO_set_retry_read(bio);
    return *len > 0;
}

static int bio_write(BIO *bio, const char *bytes, size_t len, size_t *taken)
{
    struct connection *c = BIO_get_data(bio);
    BIO_clear_retry_flags(bio);
    if (c->out.end > 2 * BUFFER_LEN || !buffer_reserve(&c->out, len)) return 0;
    memcpy(c->out.bytes + c->out.end, bytes, len);
    c->out.end += *taken = len;
    return 1;
}

static long bio_control(BIO *bio, int command, long number, void *pointer)
{
    (void)bio, (void)number, (void)pointer;
    return command == BIO_CTRL_FLUSH;
}

static BIO_METHOD *bio_method;

void connection_start_up(void)
{
    bio_method = BIO_meth_new(BIO_TYPE_SOURCE_SINK, "connection");
    if (!bio_method) return;
    (void)BIO_meth_set_read_ex(bio_method, bio_read);
    (void)BIO_meth_set_write_ex(bio_method, bio_write);
    (void)BIO_meth_set_ctrl(bio_method, bio_control);
}

/* After a call of OpenSSL that did not succeed: ends the connection, unless only input is missing. */
static void check_tls(struct connection *c, int result)
{
    int kind = SSL_get_error(c->tls, result);
    if (kind == SSL_ERROR_WANT_READ) return;
    const char *why = kind == SSL_ERROR_ZERO_RETURN ? "the other end closed the connection" : ERR_reason_error_string(ERR_peek_error());
    ERR_clear_error();
    fail(c, why ? why : "TLS failed");
    (void)flush(c);                 /* the alert */
    (void)shutdown(c->fd, SHUT_RD); /* wakes an owner that waits for the descriptor */
}

/* ---- the handshake ---- */

static int on_certificate(X509_STORE_CTX *store, void *unused)
{
    (void)unused;
    struct connection *c = SSL_get_app_data(X509_STORE_CTX_get_ex_data(store, SSL_get_ex_data_X509_STORE_CTX_idx()));
    const char *why = sk_X509_num(X509_STORE_CTX_get0_untrusted(store)) != 1
                          ? "it presented more than one certificate"
                          : certificate_check(X509_STORE_CTX_get0_cert(store), &c->remote);
    if (!why) return 1;
    note_failure(c, why);
    X509_STORE_CTX_set_error(store, X509_V_ERR_CERT_REJECTED);
    return 0;
}

/* OpenSSL does not call on_alpn for a client that names no protocol. */
static int on_client_hello(SSL *tls, int *alert, void *unused)
{
    const uint8_t *names;
    size_t len;
    (void)unused;
    if (SSL_client_hello_get0_ext(tls, TLSEXT_TYPE_application_layer_protocol_negotiation, &names, &len)) return SSL_CLIENT_HELLO_SUCCESS;
    *alert = SSL_AD_NO_APPLICATION_PROTOCOL;
    return SSL_CLIENT_HELLO_ERROR;
}

static bool is_alpn(enum connection_protocol protocol, const uint8_t *name, size_t len)
{
    return len == (size_t)alpn[protocol][0] && memcmp(name, alpn[protocol] + 1, len) == 0;
}

static int on_alpn(SSL *tls, const uint8_t **name, uint8_t *name_len, const uint8_t *names, unsigned len, void *unused)
{
    struct connection *c = SSL_get_app_data(tls);
    (void)unused;
    for (unsigned at = 0; at < len && names[at] < len - at; at += 1u + names[at])
        for (c->protocol = CONNECTION_PEER; c->protocol < CONNECTION_PROTOCOLS; c->protocol++) {
            if (c->protocol == CONNECTION_PUNCH) continue; /* QUIC only */
            *name = names + at + 1;
            *name_len = names[at];
            if (c->protocols >> c->protocol & 1 && is_alpn(c->protocol, *name, *name_len)) return SSL_TLSEXT_ERR_OK;
        }
    return SSL_TLSEXT_ERR_ALERT_FATAL;
}

/* OpenSSL takes any number of handshake messages after the handshake.  They are costly, and no limit above this layer sees them. */
static void on_message(int written, int version, int type, const void *bytes, size_t len, SSL *tls, void *unused)
{
    struct connection *c = SSL_get_app_data(tls);
    (void)version, (void)bytes, (void)len, (void)unused;
    if (written || type != SSL3_RT_HANDSHAKE || c->stage != STAGE_OPEN || ++c->late_cnt <= LATE_MESSAGES + c->received / LATE_MESSAGE_BYTES) return;
    fail(c, "it sent too many key updates or session tickets");
    (void)shutdown(c->fd, SHUT_RD);
}

void connection_configure(SSL_CTX *context)
{
    SSL_CTX_set_msg_callback(context, on_message);
    SSL_CTX_set_verify(context, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, NULL);
    SSL_CTX_set_cert_verify_callback(context, on_certificate, NULL);
    SSL_CTX_set_client_hello_cb(context, on_client_hello, NULL);
    SSL_CTX_set_alpn_select_cb(context, on_alpn, NULL);
}

static void finish_handshake(struct connection *c)
{
    const uint8_t *name;
    unsigned len;
    int unsent_max = PEER_UNSENT_MAX;
    SSL_get0_alpn_selected(c->tls, &name, &len);
    if (!is_alpn(c->protocol, name, len) || !SSL_get0_peer_certificate(c->tls)) {
        fail(c, "it is a TLS server for another protocol");
        return;
    }
    if (c->protocol != CONNECTION_RPC) (void)setsockopt(c->fd, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &unsent_max, sizeof unsent_max);
    c->stage = STAGE_OPEN;
}

static void advance_handshake(struct connection *c)
{
    ERR_clear_error();
    c->may_receive = true;
    int result = SSL_do_handshake(c->tls);
    if (result != 1) check_tls(c, result);
    if (c->stage == STAGE_FAILED) return;
    if (!flush(c))
        c->stage = STAGE_FAILED;
    else if (result == 1 && !c->out.bytes)
        finish_handshake(c);
}

/* The thread writes the outcome in one piece. */
static void advance_quic(struct connection *c)
{
    struct quic_outcome outcome;
    ssize_t len = receive(c, (uint8_t *)&outcome, sizeof outcome);
    if (len <= 0) return;
    const char *why = len == sizeof outcome ? outcome.failure : "the other end closed the connection";
    if (!why) why = certificate_read(outcome.certificate, outcome.certificate_len, &c->remote);
    if (why) {
        fail(c, why);
        return;
    }
    c->protocol = outcome.protocol;
    c->stage = STAGE_OPEN;
    if (c->protocol != CONNECTION_PUNCH)
        (void)setsockopt(c->fd, SOL_SOCKET, SO_SNDBUF, &(int){c->protocol == CONNECTION_PEER ? PEER_UNSENT_MAX : QUIC_BULK_PAIR_LEN}, sizeof(int));
}

static void advance_connect(struct connection *c)
{
    struct sockaddr_storage address;
    socklen_t address_len = sizeof address;
    int failed = 0;
    socklen_t len = sizeof failed;
    if (getpeername(c->fd, (struct sockaddr *)&address, &address_len) == 0)
        c->stage = STAGE_HANDSHAKE;
    else if (getsockopt(c->fd, SOL_SOCKET, SO_ERROR, &failed, &len) != 0 || failed)
        fail(c, strerrordesc_np(failed ? failed : errno));
}

enum connection_state connection_open(struct connection *c)
{
    if (c->stage == STAGE_CONNECTING) advance_connect(c);
    if (c->stage == STAGE_HANDSHAKE) (c->quic ? advance_quic : advance_handshake)(c);
    if (c->stage == STAGE_OPEN) return CONNECTION_OPEN;
    if (c->stage == STAGE_FAILED) return CONNECTION_FAILED;
    return c->stage == STAGE_CONNECTING || c->out.bytes ? CONNECTION_WANTS_WRITE : CONNECTION_WANTS_READ;
}

/* ---- start and end ---- */

static bool add_tls(struct connection *c, struct identity *identity)
{
    c->tls = SSL_new(identity_context(identity));
    BIO *bio = c->tls && bio_method ? BIO_new(bio_method) : NULL;
    if (!bio) return false;
    BIO_set_data(bio, c);
    SSL_set_bio(c->tls, bio, bio);
    return SSL_set_app_data(c->tls, c);
}

void connection_stream_close(const struct connection_stream *stream)
{
    if (stream->filter) stream->filter->close(stream->self, stream->fd);
    (void)close(stream->fd);
}

static struct connection *create(const struct connection_stream *stream, struct identity *identity)
{
    struct connection *c = malloc(sizeof *c);
    int yes = 1;
    if (!c) {
        connection_stream_close(stream);
        return NULL;
    }
    *c = (struct connection){
        .fd = stream->fd, .filter = stream->filter, .filter_self = stream->self, .protocol = CONNECTION_PROTOCOLS, .remote = stream->remote};
    (void)setsockopt(c->fd, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof yes);
    if (!identity || add_tls(c, identity)) return c;
    connection_close(c);
    return NULL;
}

struct connection *connection_accept(const struct connection_stream *stream, struct identity *identity, unsigned protocols)
{
    if (stream->remote.way == WAY_QUIC) {
        (void)send(stream->fd, &(uint8_t){(uint8_t)protocols}, 1, MSG_NOSIGNAL);
        return connection_over_quic(stream->fd, &stream->remote.address, *identity_quic(identity));
    }
    struct connection *c = create(stream, identity);
    if (!c) return NULL;
    c->protocols = protocols;
    c->stage = identity ? STAGE_HANDSHAKE : STAGE_OPEN;
    if (identity) SSL_set_accept_state(c->tls);
    return c;
}

static bool start_client(struct connection *c)
{
    SSL_set_connect_state(c->tls);
    return SSL_set_alpn_protos(c->tls, (const uint8_t *)alpn[c->protocol], (unsigned)strlen(alpn[c->protocol])) == 0;
}

struct connection *connection_over(const struct connection_stream *stream, enum connection_protocol protocol, struct identity *identity)
{
    assert(identity && protocol < CONNECTION_PROTOCOLS);
    struct connection *c = create(stream, identity);
    if (!c) return NULL;
    c->protocol = protocol;
    c->stage = STAGE_HANDSHAKE;
    if (start_client(c)) return c;
    connection_close(c);
    return NULL;
}

struct connection *connection_over_quic(int fd, const struct ip_port *address, struct quic *q)
{
    struct connection *c = create(&(struct connection_stream){.fd = fd, .remote = {.address = *address, .way = WAY_QUIC}}, NULL);
    if (!c) return NULL;
    c->quic = quic_hold(q);
    c->stage = STAGE_HANDSHAKE;
    return c;
}

int connection_dial_socket(const struct sockaddr *to, socklen_t to_len, enum connection_protocol protocol, struct identity *identity,
                           struct connection **connection, struct dsdn_error *error)
{
    const struct ip_port address = ip_from_socket(to);
    char text[IP_TEXT_CAP];
    *connection = NULL;
    if (!identity) return dsdn_fail(error, DSDN_E_USAGE, "a TLS connection needs an identity");
    int fd = socket(to->sa_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0 || (connect(fd, to, to_len) != 0 && errno != EINPROGRESS)) {
        int failed = errno;
        if (fd >= 0) (void)close(fd);
        int rc = dsdn_fail(error, DSDN_E_IO, "cannot connect to %s: %s", ip_format(&address, text), strerrordesc_np(failed));
        errno = failed;
        return rc;
    }
    struct connection *c = connection_over(&(struct connection_stream){.fd = fd, .remote.address = address}, protocol, identity);
    if (!c) {
        int rc = dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a connection to %s", ip_format(&address, text));
        errno = ENOMEM;
        return rc;
    }
    c->stage = STAGE_CONNECTING;
    *connection = c;
    return DSDN_OK;
}

int connection_dial(const struct ip_port *address, enum connection_protocol protocol, struct identity *identity,
                    struct connection **connection, struct dsdn_error *error)
{
    struct sockaddr_storage to;
    socklen_t len = ip_to_socket(address, &to);
    return connection_dial_socket((const struct sockaddr *)&to, len, protocol, identity, connection, error);
}

void connection_close(struct connection *c)
{
    if (!c) return;
    if (c->tls) {
        if (c->stage == STAGE_OPEN && !c->failure && SSL_shutdown(c->tls) >= 0) (void)flush(c);
        SSL_free(c->tls);
        ERR_clear_error();
    }
    connection_stream_close(&(struct connection_stream){.fd = c->fd, .filter = c->filter, .self = c->filter_self});
    quic_release(c->quic);
    buffer_clear(&c->in);
    buffer_clear(&c->out);
    free(c);
}

const char *connection_way_name(enum connection_way way)
{
    static const char *const names[WAY_CNT] = {"tcp", "quic", "websocket", "relay"};
    return names[way];
}

int connection_fd(const struct connection *c)
{
    return c->fd;
}

enum connection_protocol connection_protocol(const struct connection *c)
{
    return c->protocol;
}

const struct connection_remote *connection_remote(const struct connection *c)
{
    return &c->remote;
}

const char *connection_failure(const struct connection *c)
{
    return c->failure ? c->failure : "no failure";
}

/* ---- reading and writing ---- */

ssize_t connection_read(struct connection *c, uint8_t *bytes, size_t cap)
{
    if (c->stage != STAGE_OPEN) return c->stage == STAGE_FAILED ? -1 : 0;
    if (!c->tls) return receive(c, bytes, cap);
    size_t total = 0, len;
    ERR_clear_error();
    c->may_receive = true;
    while (total < cap && SSL_read_ex(c->tls, bytes + total, cap - total, &len)) total += len;
    if (total < cap) check_tls(c, 0);
    c->received += total;
    return total || c->stage == STAGE_OPEN ? (ssize_t)total : -1;
}

/* Encrypts a burst from the parts, of which `skip` bytes are done.  It never takes only the first byte of a longer part. */
static bool seal(struct connection *c, const struct iovec *parts, size_t cnt, size_t skip, size_t *total)
{
    size_t wanted = 0;
    for (size_t i = 0; i < cnt; i++) wanted += parts[i].iov_len + 32;
    if (!buffer_reserve(&c->out, wanted < BURST_LEN ? wanted + 256 : BUFFER_LEN)) return false;
    ERR_clear_error();
    for (size_t i = 0; i < cnt && c->out.end + 1 < BURST_LEN; i++) {
        size_t from = skip < parts[i].iov_len ? skip : parts[i].iov_len, left = parts[i].iov_len - from;
        size_t room = BURST_LEN - c->out.end, len = left < room ? left : room;
        if (len && !SSL_write_ex(c->tls, (const uint8_t *)parts[i].iov_base + from, len, &len)) return false;
        skip -= from;
        *total += len;
    }
    return true;
}

/* While records wait for the socket, their last byte counts as not taken, so the owner keeps watching and calls again. */
static ssize_t write_tls(struct connection *c, const struct iovec *parts, size_t cnt)
{
    if (!flush(c)) return -1;
    if (c->out.bytes) return 0;
    size_t total = c->holds_byte;
    if (!seal(c, parts, cnt, total, &total)) {
        ERR_clear_error();
        fail(c, "out of memory");
        (void)shutdown(c->fd, SHUT_RD);
        return -1;
    }
    if (!flush(c)) return -1;
    c->holds_byte = total && c->out.bytes;
    return (ssize_t)(total - c->holds_byte);
}

ssize_t connection_write_parts(struct connection *c, const struct iovec *parts, size_t cnt)
{
    if (c->stage != STAGE_OPEN) return c->stage == STAGE_FAILED ? -1 : 0;
    return c->tls ? write_tls(c, parts, cnt) : transmit(c, parts, cnt);
}

ssize_t connection_write(struct connection *c, const uint8_t *bytes, size_t len)
{
    return len ? connection_write_parts(c, &(struct iovec){(void *)(uintptr_t)bytes, len}, 1) : 0;
}
