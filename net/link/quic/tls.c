#include "net/link/quic/tls.h"

#include <sodium.h>

static const char priorities[] = "NONE:+VERS-TLS1.3:+AES-128-GCM:+CHACHA20-POLY1305:+AEAD:+GROUP-X25519:+SIGN-EDDSA-ED25519:+CTYPE-X509"
                                 ":%SERVER_PRECEDENCE:%DISABLE_TLS13_COMPAT_MODE";

bool quic_credentials_make(struct quic_credentials *c, const struct identity *identity)
{
    uint8_t der[CERTIFICATE_LEN], pkcs8[48] = "\x30\x2e\x02\x01\x00\x30\x05\x06\x03\x2b\x65\x70\x04\x22\x04\x20";
    const gnutls_datum_t certificate = {der, sizeof der}, key = {pkcs8, sizeof pkcs8};
    *c = (struct quic_credentials){NULL, NULL};
    identity_certificate(identity, der);
    memcpy(pkcs8 + 16, identity_key(identity)->secret, 32);
    bool ok = gnutls_priority_init(&c->priorities, priorities, NULL) == 0 && gnutls_certificate_allocate_credentials(&c->certificate) == 0;
    if (ok) gnutls_certificate_set_flags(c->certificate, GNUTLS_CERTIFICATE_SKIP_KEY_CERT_MATCH);
    ok = ok && gnutls_certificate_set_x509_key_mem(c->certificate, &certificate, &key, GNUTLS_X509_FMT_DER) >= 0;
    sodium_memzero(pkcs8, sizeof pkcs8);
    return ok;
}

void quic_credentials_free(struct quic_credentials *c)
{
    if (c->certificate) gnutls_certificate_free_credentials(c->certificate);
    if (c->priorities) gnutls_priority_deinit(c->priorities);
}

static gnutls_datum_t alpn_of(unsigned protocol)
{
    const char *name = connection_alpn((enum connection_protocol)protocol);
    return (gnutls_datum_t){(uint8_t *)(uintptr_t)name, (unsigned)strlen(name)};
}

gnutls_session_t quic_tls_new(const struct quic_credentials *c, bool is_server, unsigned protocols)
{
    gnutls_session_t tls;
    gnutls_datum_t names[CONNECTION_PLAIN_RPC];
    unsigned name_cnt = 0, flags = GNUTLS_NO_TICKETS | GNUTLS_NO_END_OF_EARLY_DATA;
    for (unsigned i = 0; i < CONNECTION_PLAIN_RPC; i++)
        if (protocols >> i & 1) names[name_cnt++] = alpn_of(i);
    if (gnutls_init(&tls, flags | (is_server ? GNUTLS_SERVER : GNUTLS_CLIENT | GNUTLS_FORCE_CLIENT_CERT)) != 0) return NULL;
    if (is_server) gnutls_certificate_server_set_request(tls, GNUTLS_CERT_REQUIRE);
    gnutls_handshake_set_timeout(tls, 0);
    if (gnutls_priority_set(tls, c->priorities) == 0 && gnutls_credentials_set(tls, GNUTLS_CRD_CERTIFICATE, c->certificate) == 0 &&
        gnutls_alpn_set_protocols(tls, names, name_cnt, GNUTLS_ALPN_MANDATORY) == 0)
        return tls;
    gnutls_deinit(tls);
    return NULL;
}

static bool find_protocol(gnutls_session_t tls, unsigned protocols, enum connection_protocol *protocol)
{
    gnutls_datum_t chosen;
    if (gnutls_alpn_get_selected_protocol(tls, &chosen) != 0) return false;
    for (unsigned i = 0; i < CONNECTION_PLAIN_RPC; i++) {
        const gnutls_datum_t name = alpn_of(i);
        *protocol = (enum connection_protocol)i;
        if (protocols >> i & 1 && name.size == chosen.size && memcmp(name.data, chosen.data, name.size) == 0) return true;
    }
    return false;
}

void quic_tls_outcome(gnutls_session_t tls, unsigned protocols, struct quic_outcome *outcome)
{
    unsigned cnt = 0;
    const gnutls_datum_t *chain = gnutls_certificate_get_peers(tls, &cnt);
    if (!find_protocol(tls, protocols, &outcome->protocol) || !chain || !cnt) {
        outcome->failure = "it uses QUIC for another protocol";
    } else if (cnt > 1) {
        outcome->failure = "it presented more than one certificate";
    } else if (chain->size > CERTIFICATE_MAX) {
        outcome->failure = "its certificate is malformed";
    } else {
        outcome->certificate_len = chain->size;
        memcpy(outcome->certificate, chain->data, chain->size);
    }
}
