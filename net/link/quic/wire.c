#include "net/link/quic/wire.h"

#include <errno.h>
#include <malloc.h>
#include <ngtcp2/ngtcp2_crypto.h>
#include <ngtcp2/ngtcp2_crypto_gnutls.h>
#include <sodium.h>

enum {
    HANDSHAKE_BYTES_MAX = 3 * CERTIFICATE_MAX,
    LIBRARY_BASE = 512 << 10, /* bytes that ngtcp2 may allocate for a connection, beside twice the stream's bytes */
    INITIAL_RTT_MS = 100,
    RESET_LEN = 41, /* shorter than any packet to an ID of ours that is worth a reset */
    STREAM_ID = 0,
};

struct wire {
    struct wire_options options;
    ngtcp2_conn *conn;
    gnutls_session_t tls;
    ngtcp2_crypto_conn_ref reference;
    ngtcp2_mem memory;
    size_t allocated, allocation_max;
    size_t handshake_bytes;
    bool has_stream, must_announce; /* the client opens the stream with an empty frame, so that the server can speak first */
    bool blocked;                   /* by the other end's window */
    int error;                      /* of ngtcp2 */
    const char *failure;
};

/* ---- ngtcp2 0.12 behind the names of 1.x ---- */

#if NGTCP2_VERSION_NUM < 0x010000
#define ngtcp2_encryption_level ngtcp2_crypto_level
#define ngtcp2_ccerr ngtcp2_connection_close_error
#define ngtcp2_ccerr_default ngtcp2_connection_close_error_default
#define ngtcp2_ccerr_set_tls_alert ngtcp2_connection_close_error_set_transport_error_tls_alert
#define ngtcp2_ccerr_set_liberr ngtcp2_connection_close_error_set_transport_error_liberr

static ngtcp2_vec token_of(const ngtcp2_pkt_hd *h)
{
    return h->token;
}

static void set_origin(ngtcp2_settings *settings, ngtcp2_transport_params *params, ngtcp2_cid original, const ngtcp2_pkt_hd *retried)
{
    params->original_dcid = original;
    if (retried) settings->token = retried->token;
}

static uint64_t close_code(ngtcp2_conn *conn)
{
    ngtcp2_ccerr reason;
    ngtcp2_conn_get_connection_close_error(conn, &reason);
    return reason.error_code;
}
#else
static ngtcp2_vec token_of(const ngtcp2_pkt_hd *h)
{
    return (ngtcp2_vec){(uint8_t *)h->token, h->tokenlen};
}

static void set_origin(ngtcp2_settings *settings, ngtcp2_transport_params *params, ngtcp2_cid original, const ngtcp2_pkt_hd *retried)
{
    params->original_dcid = original;
    params->original_dcid_present = 1;
    if (!retried) return;
    settings->token = retried->token;
    settings->tokenlen = retried->tokenlen;
    settings->token_type = NGTCP2_TOKEN_TYPE_RETRY;
}

static uint64_t close_code(ngtcp2_conn *conn)
{
    return ngtcp2_conn_get_ccerr(conn)->error_code;
}
#endif

/* ---- conversions ---- */

static void to_path(const struct udp_path *path, ngtcp2_path_storage *out)
{
    struct sockaddr_storage local, remote;
    socklen_t local_len = ip_to_socket(&path->local, &local), remote_len = ip_to_socket(&path->remote, &remote);
    ngtcp2_path_storage_init(out, (struct sockaddr *)&local, local_len, (struct sockaddr *)&remote, remote_len, NULL);
}

static struct udp_path from_path(const ngtcp2_path *path)
{
    return (struct udp_path){ip_from_socket(path->local.addr), ip_from_socket(path->remote.addr)};
}

static struct wire_id id_of(const uint8_t *bytes, size_t len)
{
    struct wire_id id = {.len = len};
    if (len) memcpy(id.bytes, bytes, len);
    return id;
}

static ngtcp2_cid cid_of(const struct wire_id *id)
{
    ngtcp2_cid cid;
    ngtcp2_cid_init(&cid, id->bytes, id->len);
    return cid;
}

static ngtcp2_cid random_cid(void)
{
    ngtcp2_cid cid = {.datalen = WIRE_ID_LEN};
    randombytes_buf(cid.data, cid.datalen);
    return cid;
}

/* ---- packets without a connection ---- */

struct wire_header wire_read_header(const struct udp_datagram *d)
{
    ngtcp2_version_cid ids;
    ngtcp2_pkt_hd initial;
    int rc = d->len ? ngtcp2_pkt_decode_version_cid(&ids, d->bytes, d->len, WIRE_ID_LEN) : NGTCP2_ERR_INVALID_ARGUMENT;
    if ((rc && rc != NGTCP2_ERR_VERSION_NEGOTIATION) || ids.dcidlen > WIRE_ID_MAX || ids.scidlen > WIRE_ID_MAX)
        return (struct wire_header){.kind = WIRE_INVALID};
    struct wire_header h = {WIRE_LONG, id_of(ids.dcid, ids.dcidlen), id_of(ids.scid, ids.scidlen)};
    if (!(d->bytes[0] & 0x80))
        h.kind = WIRE_SHORT;
    else if (ids.version && ids.version != NGTCP2_PROTO_VER_V1)
        h.kind = d->len >= NGTCP2_MAX_UDP_PAYLOAD_SIZE ? WIRE_OTHER_VERSION : WIRE_INVALID;
    else if (ids.version && ngtcp2_accept(&initial, d->bytes, d->len) == 0 && initial.type == NGTCP2_PKT_INITIAL)
        h.kind = WIRE_INITIAL;
    return h;
}

bool wire_is_validated(const struct wire_keys *keys, const struct udp_datagram *d, uint64_t now, struct wire_id *original)
{
    struct sockaddr_storage from;
    socklen_t from_len = ip_to_socket(&d->path.remote, &from);
    ngtcp2_pkt_hd h;
    ngtcp2_cid cid;
    if (ngtcp2_accept(&h, d->bytes, d->len) != 0) return false;
    const ngtcp2_vec token = token_of(&h);
    if (token.len != NGTCP2_CRYPTO_MAX_RETRY_TOKENLEN ||
        ngtcp2_crypto_verify_retry_token(&cid, token.base, token.len, keys->retry, sizeof keys->retry, h.version, (struct sockaddr *)&from,
                                         from_len, &h.dcid, WIRE_HANDSHAKE_MS * NGTCP2_MILLISECONDS, now) != 0)
        return false;
    *original = id_of(cid.data, cid.datalen);
    return true;
}

static ngtcp2_ssize write_retry(const struct wire_keys *keys, const struct wire_header *h, const struct ip_port *client, uint64_t now, uint8_t *out)
{
    uint8_t token[NGTCP2_CRYPTO_MAX_RETRY_TOKENLEN];
    struct sockaddr_storage to;
    socklen_t to_len = ip_to_socket(client, &to);
    const ngtcp2_cid original = cid_of(&h->destination), theirs = cid_of(&h->source), ours = random_cid();
    ngtcp2_ssize len = ngtcp2_crypto_generate_retry_token(token, keys->retry, sizeof keys->retry, NGTCP2_PROTO_VER_V1, (struct sockaddr *)&to,
                                                          to_len, &ours, &original, now);
    return len < 0 ? len : ngtcp2_crypto_write_retry(out, WIRE_PACKET_MAX, NGTCP2_PROTO_VER_V1, &theirs, &ours, &original, token, (size_t)len);
}

static void reset_token(const struct wire_keys *keys, const uint8_t id[WIRE_ID_LEN], uint8_t *token)
{
    (void)crypto_generichash(token, NGTCP2_STATELESS_RESET_TOKENLEN, id, WIRE_ID_LEN, keys->reset, sizeof keys->reset);
}

/* An acknowledgement or a keep-alive can be shorter than RESET_LEN, and still deserves an answer. */
static ngtcp2_ssize write_reset(const struct wire_keys *keys, const struct wire_header *h, size_t received_len, uint8_t *out)
{
    uint8_t token[NGTCP2_STATELESS_RESET_TOKENLEN], filler[RESET_LEN];
    size_t len = received_len > RESET_LEN ? RESET_LEN : received_len - 1;
    if (received_len < 1 + WIRE_ID_LEN + 2 + sizeof token) return 0;
    reset_token(keys, h->destination.bytes, token);
    randombytes_buf(filler, sizeof filler);
    return ngtcp2_pkt_write_stateless_reset(out, len, token, filler, len - sizeof token);
}

size_t wire_refuse(const struct wire_keys *keys, const struct udp_datagram *d, uint64_t now, uint8_t out[WIRE_PACKET_MAX])
{
    static const uint32_t version = NGTCP2_PROTO_VER_V1;
    const struct wire_header h = wire_read_header(d);
    ngtcp2_ssize len = 0;
    if (h.kind == WIRE_INITIAL) len = write_retry(keys, &h, &d->path.remote, now, out);
    if (h.kind == WIRE_SHORT) len = write_reset(keys, &h, d->len, out);
    if (h.kind == WIRE_OTHER_VERSION)
        len = ngtcp2_pkt_write_version_negotiation(out, WIRE_PACKET_MAX, 0x40, h.source.bytes, h.source.len, h.destination.bytes,
                                                   h.destination.len, &version, 1);
    return len > 0 ? (size_t)len : 0;
}

/* ---- ngtcp2's memory: the other end decides how many gaps and ranges it has to track, so the total is limited ---- */

static void *on_realloc(void *old, size_t len, void *self)
{
    struct wire *w = self;
    const struct stream *s = w->options.stream;
    size_t rest = w->allocated - malloc_usable_size(old), allowed = LIBRARY_BASE + 2 * (s->window + s->out.len);
    if (allowed > w->allocation_max) w->allocation_max = allowed; /* its pools do not shrink */
    void *bytes = rest + len <= w->allocation_max ? realloc(old, len ? len : 1) : NULL;
    if (bytes) w->allocated = rest + malloc_usable_size(bytes);
    return bytes;
}

static void *on_malloc(size_t len, void *self)
{
    return on_realloc(NULL, len, self);
}

static void *on_calloc(size_t cnt, size_t len, void *self)
{
    void *bytes = on_malloc(cnt * len, self);
    return bytes ? memset(bytes, 0, cnt * len) : NULL;
}

static void on_free(void *bytes, void *self)
{
    ((struct wire *)self)->allocated -= malloc_usable_size(bytes);
    free(bytes);
}

/* ---- ngtcp2's callbacks ---- */

static void fail(struct wire *w, const char *why)
{
    if (!w->failure) w->failure = why;
}

static ngtcp2_conn *conn_of(ngtcp2_crypto_conn_ref *reference)
{
    return ((struct wire *)reference->user_data)->conn;
}

static void on_random(uint8_t *bytes, size_t len, const ngtcp2_rand_ctx *unused)
{
    (void)unused;
    randombytes_buf(bytes, len);
}

static int on_new_id(ngtcp2_conn *conn, ngtcp2_cid *cid, uint8_t *token, size_t len, void *self)
{
    const struct wire *w = self;
    (void)conn, (void)len;
    *cid = random_cid();
    memcpy(cid->data, &w->options.id, sizeof w->options.id);
    reset_token(w->options.keys, cid->data, token);
    return 0;
}

/* After the handshake, TLS can only bring session tickets, which are ignored. */
static int on_tls_data(ngtcp2_conn *conn, ngtcp2_encryption_level level, uint64_t offset, const uint8_t *bytes, size_t len, void *self)
{
    struct wire *w = self;
    if ((w->handshake_bytes += len) > HANDSHAKE_BYTES_MAX) return NGTCP2_ERR_CRYPTO;
    return ngtcp2_conn_get_handshake_completed(conn) ? 0 : ngtcp2_crypto_recv_crypto_data_cb(conn, level, offset, bytes, len, self);
}

static int on_stream_open(ngtcp2_conn *conn, int64_t id, void *self)
{
    (void)conn, (void)id;
    ((struct wire *)self)->has_stream = true;
    return 0;
}

static int on_stream_data(ngtcp2_conn *conn, uint32_t flags, int64_t id, uint64_t offset, const uint8_t *bytes, size_t len, void *self, void *unused)
{
    struct wire *w = self;
    (void)conn, (void)id, (void)offset, (void)unused;
    if (flags & NGTCP2_STREAM_DATA_FLAG_FIN) fail(w, "the other end closed the connection");
    return quic_stream_received(w->options.stream, bytes, len) ? 0 : NGTCP2_ERR_CALLBACK_FAILURE;
}

static int on_acknowledged(ngtcp2_conn *conn, int64_t id, uint64_t offset, uint64_t len, void *self, void *unused)
{
    (void)conn, (void)id, (void)offset, (void)unused;
    if (len) quic_stream_acknowledged(((struct wire *)self)->options.stream, len);
    return 0;
}

static int on_stream_reset(ngtcp2_conn *conn, int64_t id, uint64_t final_len, uint64_t code, void *self, void *unused)
{
    (void)conn, (void)id, (void)final_len, (void)code, (void)unused;
    fail(self, "the other end closed the connection");
    return 0;
}

static const ngtcp2_callbacks callbacks = {
    .client_initial = ngtcp2_crypto_client_initial_cb,
    .recv_client_initial = ngtcp2_crypto_recv_client_initial_cb,
    .recv_retry = ngtcp2_crypto_recv_retry_cb,
    .encrypt = ngtcp2_crypto_encrypt_cb,
    .decrypt = ngtcp2_crypto_decrypt_cb,
    .hp_mask = ngtcp2_crypto_hp_mask_cb,
    .update_key = ngtcp2_crypto_update_key_cb,
    .delete_crypto_aead_ctx = ngtcp2_crypto_delete_crypto_aead_ctx_cb,
    .delete_crypto_cipher_ctx = ngtcp2_crypto_delete_crypto_cipher_ctx_cb,
    .get_path_challenge_data = ngtcp2_crypto_get_path_challenge_data_cb,
    .version_negotiation = ngtcp2_crypto_version_negotiation_cb,
    .rand = on_random,
    .get_new_connection_id = on_new_id,
    .recv_crypto_data = on_tls_data,
    .stream_open = on_stream_open,
    .recv_stream_data = on_stream_data,
    .acked_stream_data_offset = on_acknowledged,
    .stream_reset = on_stream_reset,
};

/* ---- start and end ---- */

static int open_conn(struct wire *w, uint64_t now)
{
    const struct wire_options *o = &w->options;
    ngtcp2_path_storage path;
    ngtcp2_settings settings;
    ngtcp2_transport_params params;
    ngtcp2_cid ours, first = random_cid();
    ngtcp2_pkt_hd h;
    to_path(&o->path, &path);
    ngtcp2_settings_default(&settings);
    settings.initial_ts = now;
    settings.initial_rtt = INITIAL_RTT_MS * NGTCP2_MILLISECONDS;
    settings.handshake_timeout = WIRE_HANDSHAKE_MS * NGTCP2_MILLISECONDS;
    settings.max_tx_udp_payload_size = WIRE_PACKET_MAX;
    settings.cc_algo = NGTCP2_CC_ALGO_BBR;
    ngtcp2_transport_params_default(&params);
    params.initial_max_data = params.initial_max_stream_data_bidi_local = params.initial_max_stream_data_bidi_remote = STREAM_BASE;
    params.max_idle_timeout = QUIC_IDLE_MS * NGTCP2_MILLISECONDS;
    params.active_connection_id_limit = 4;
    (void)on_new_id(NULL, &ours, params.stateless_reset_token, WIRE_ID_LEN, w);
    if (!o->initial)
        return ngtcp2_conn_client_new(&w->conn, &first, &ours, &path.path, NGTCP2_PROTO_VER_V1, &callbacks, &settings, &params, &w->memory, w);

    if (ngtcp2_accept(&h, o->initial->bytes, o->initial->len) != 0) return NGTCP2_ERR_INVALID_ARGUMENT;
    params.initial_max_streams_bidi = 1;
    params.stateless_reset_token_present = 1;
    set_origin(&settings, &params, o->original ? cid_of(o->original) : h.dcid, o->original ? &h : NULL);
    if (o->original) {
        params.retry_scid = h.dcid;
        params.retry_scid_present = 1;
    }
    return ngtcp2_conn_server_new(&w->conn, &h.scid, &ours, &path.path, h.version, &callbacks, &settings, &params, &w->memory, w);
}

struct wire *wire_new(const struct wire_options *options, uint64_t now)
{
    struct wire *w = malloc(sizeof *w);
    if (!w) return NULL;
    *w = (struct wire){.options = *options, .reference = {conn_of, w}, .memory = {w, on_malloc, on_free, on_calloc, on_realloc}};
    w->tls = quic_tls_new(&options->keys->credentials, options->initial != NULL, options->protocols);
    if (!w->tls || (options->initial ? ngtcp2_crypto_gnutls_configure_server_session : ngtcp2_crypto_gnutls_configure_client_session)(w->tls) ||
        open_conn(w, now)) {
        if (w->tls) gnutls_deinit(w->tls);
        free(w);
        return NULL;
    }
    gnutls_session_set_ptr(w->tls, &w->reference);
    ngtcp2_conn_set_tls_native_handle(w->conn, w->tls);
    ngtcp2_conn_set_keep_alive_timeout(w->conn, QUIC_KEEP_ALIVE_MS * NGTCP2_MILLISECONDS);
    if (options->initial) wire_receive(w, options->initial, now);
    return w;
}

static bool ends_silently(int error)
{
    return error == NGTCP2_ERR_DRAINING || error == NGTCP2_ERR_DROP_CONN || error == NGTCP2_ERR_RETRY || error == NGTCP2_ERR_IDLE_CLOSE ||
           error == NGTCP2_ERR_HANDSHAKE_TIMEOUT || error == NGTCP2_ERR_RECV_VERSION_NEGOTIATION || ngtcp2_err_is_fatal(error);
}

static void send_close(struct wire *w, uint64_t now)
{
    uint8_t packet[WIRE_PACKET_MAX];
    ngtcp2_ccerr reason;
    ngtcp2_ccerr_default(&reason);
    if (w->error == NGTCP2_ERR_CRYPTO)
        ngtcp2_ccerr_set_tls_alert(&reason, ngtcp2_conn_get_tls_alert(w->conn), NULL, 0);
    else if (w->error)
        ngtcp2_ccerr_set_liberr(&reason, w->error, NULL, 0);
    ngtcp2_ssize len = ngtcp2_conn_write_connection_close(w->conn, NULL, NULL, packet, sizeof packet, &reason, now);
    if (len > 0) (void)udp_send(w->options.udp, &w->options.path, packet, (size_t)len, (size_t)len);
}

void wire_close(struct wire *w, uint64_t now)
{
    if (!w) return;
    if (!ends_silently(w->error)) send_close(w, now);
    ngtcp2_conn_del(w->conn);
    gnutls_deinit(w->tls);
    free(w);
}

static const char *explain(struct wire *w, int error)
{
    switch (error) {
    case NGTCP2_ERR_DRAINING:
        return close_code(w->conn) == (NGTCP2_CRYPTO_ERROR | GNUTLS_A_NO_APPLICATION_PROTOCOL) ? "it uses QUIC for another protocol"
                                                                                               : "the other end closed the connection";
    case NGTCP2_ERR_HANDSHAKE_TIMEOUT:
    case NGTCP2_ERR_IDLE_CLOSE: return "it does not answer over QUIC";
    case NGTCP2_ERR_RECV_VERSION_NEGOTIATION: return "it does not speak QUIC version 1";
    case NGTCP2_ERR_CRYPTO: return "the TLS handshake failed";
    case NGTCP2_ERR_NOMEM: return "out of memory";
    default: return "it broke the rules of QUIC";
    }
}

static void check(struct wire *w, int error)
{
    if (!error) return;
    w->error = error;
    fail(w, explain(w, error));
}

/* ---- input and output ---- */

void wire_receive(struct wire *w, const struct udp_datagram *d, uint64_t now)
{
    ngtcp2_path_storage path;
    if (w->failure) return;
    /* A client leaves its source address to the kernel, and is not concerned if that changes. */
    to_path(&(struct udp_path){ngtcp2_conn_is_server(w->conn) ? d->path.local : w->options.path.local, d->path.remote}, &path);
    check(w, ngtcp2_conn_read_pkt(w->conn, &path.path, NULL, d->bytes, d->len, now));
}

/* Only somebody on the path can quote the connection ID.  An open connection outlasts the loss of a route, but not a closed port. */
void wire_undelivered(struct wire *w, const struct udp_datagram *d, int error_number)
{
    const ngtcp2_cid *theirs = ngtcp2_conn_get_dcid(w->conn);
    bool is_quoted = theirs->datalen >= 8 && memmem(d->bytes, d->len, theirs->data, theirs->datalen);
    if (is_quoted && (error_number == ECONNREFUSED || !ngtcp2_conn_get_handshake_completed(w->conn))) fail(w, strerrordesc_np(error_number));
}

/* Returns the length; 0: nothing can be sent now. */
static size_t write_packet(struct wire *w, uint8_t *out, struct udp_path *to, uint64_t now)
{
    for (;;) {
        struct iovec parts[2];
        ngtcp2_vec vectors[2];
        ngtcp2_path_storage path;
        ngtcp2_ssize taken = -1;
        size_t cnt = w->has_stream && !w->blocked ? quic_stream_unsent(w->options.stream, parts) : 0;
        for (size_t i = 0; i < cnt; i++) vectors[i] = (ngtcp2_vec){parts[i].iov_base, parts[i].iov_len};
        ngtcp2_path_storage_zero(&path);
        ngtcp2_ssize len = ngtcp2_conn_writev_stream(w->conn, &path.path, NULL, out, WIRE_PACKET_MAX, &taken, 0,
                                                     cnt || (w->must_announce && !w->blocked) ? STREAM_ID : -1, vectors, cnt, now);
        if (len == NGTCP2_ERR_STREAM_DATA_BLOCKED) {
            w->blocked = true;
            continue;
        }
        if (len < 0) check(w, (int)len);
        if (len <= 0) return 0;
        if (taken >= 0) w->must_announce = false;
        if (taken > 0) quic_stream_sent(w->options.stream, (size_t)taken);
        *to = from_path(&path.path);
        return (size_t)len;
    }
}

/* Packets of one length and path, which leave in one system call.  The last may be shorter. */
struct burst {
    uint8_t *bytes;
    size_t len, segment_len;
    struct udp_path path;
};

static void flush(struct wire *w, struct burst *b)
{
    int failed = b->len ? udp_send(w->options.udp, &b->path, b->bytes, b->len, b->segment_len) : 0;
    bool is_loss = !failed || failed == EAGAIN || failed == ENOBUFS || failed == EMSGSIZE || failed == ECONNREFUSED;
    if (!is_loss && !ngtcp2_conn_get_handshake_completed(w->conn)) fail(w, strerrordesc_np(failed));
    b->bytes += b->len;
    b->len = 0;
}

/* True: it stopped only because the burst was full. */
static bool send_burst(struct wire *w, struct burst *b, uint64_t now)
{
    size_t quantum = ngtcp2_conn_get_send_quantum(w->conn), usual = ngtcp2_conn_get_path_max_tx_udp_payload_size(w->conn), len = 0;
    struct udp_path path;
    for (size_t total = 0, cnt = 0; total < quantum && total + WIRE_PACKET_MAX <= UDP_BURST_MAX && cnt < UDP_SEGMENTS_MAX; total += len, cnt++) {
        if (w->failure || !(len = write_packet(w, b->bytes + b->len, &path, now))) return false;
        if (len > b->segment_len || !ip_equal(&path.remote, &b->path.remote) || !ip_equal(&path.local, &b->path.local)) flush(w, b);
        if (!b->len) *b = (struct burst){b->bytes, 0, len, path};
        b->len += len;
        if (len < b->segment_len || len > usual /* a probe of the path's MTU */) flush(w, b);
    }
    return true;
}

uint64_t wire_send(struct wire *w, uint8_t burst[UDP_BURST_MAX], uint64_t now)
{
    struct burst b = {.bytes = burst};
    if (!w->failure && ngtcp2_conn_get_expiry(w->conn) <= now) check(w, ngtcp2_conn_handle_expiry(w->conn, now));
    if (w->failure) return now;
    w->blocked = false;
    bool more = send_burst(w, &b, now);
    flush(w, &b);
    ngtcp2_conn_update_pkt_tx_time(w->conn, now);
    const struct udp_path path = from_path(ngtcp2_conn_get_path(w->conn));
    /* Limits, bans and dial-backs go by the address that a connection began with.  Only the port may change, as a NAT's does. */
    if (memcmp(path.remote.ip, w->options.path.remote.ip, sizeof path.remote.ip) != 0) fail(w, "its address has changed");
    w->options.path = path;
    return more || w->failure ? now : ngtcp2_conn_get_expiry(w->conn);
}

void wire_grant(struct wire *w, size_t len)
{
    if (!len || w->failure) return;
    check(w, ngtcp2_conn_extend_max_stream_offset(w->conn, STREAM_ID, len));
    ngtcp2_conn_extend_max_offset(w->conn, len);
}

bool wire_outcome(struct wire *w, struct quic_outcome *outcome)
{
    int64_t id;
    if (!ngtcp2_conn_get_handshake_completed(w->conn)) return false;
    quic_tls_outcome(w->tls, w->options.protocols, outcome);
    if (outcome->failure || ngtcp2_conn_is_server(w->conn)) return true;
    w->has_stream = w->must_announce = ngtcp2_conn_open_bidi_stream(w->conn, &id, NULL) == 0;
    if (!w->has_stream) outcome->failure = "it allows no stream";
    return true;
}

const char *wire_failure(const struct wire *w)
{
    return w->failure;
}

const struct ip_port *wire_remote(const struct wire *w)
{
    return &w->options.path.remote;
}
