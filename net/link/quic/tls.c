#include "net/link/quic/tls.h"

#include "log/external_key.h"

#include <gnutls/abstract.h>
#include <stdlib.h>

static const char priorities[] = "NONE:+VERS-TLS1.3:+AES-128-GCM:+CHACHA20-POLY1305:+AEAD:+GROUP-X25519:+SIGN-EDDSA-ED25519:+CTYPE-X509"
                                 ":%SERVER_PRECEDENCE:%DISABLE_TLS13_COMPAT_MODE";

/* ---- the key: GnuTLS signs through these callbacks, so it may be external ---- */

static int key_sign(gnutls_privkey_t unused, gnutls_sign_algorithm_t algorithm, void *key, unsigned flags, const gnutls_datum_t *message,
                    gnutls_datum_t *signature)
{
    uint8_t bytes[DSDN_SIGNATURE_LEN];
    (void)unused, (void)algorithm, (void)flags;
    if (dsdn_sign_message(key, message->data, message->size, bytes, NULL)) return GNUTLS_E_PK_SIGN_FAILED;
    *signature = (gnutls_datum_t){malloc(sizeof bytes), sizeof bytes}; /* gnutls_malloc is a variable for this */
    if (!signature->data) return GNUTLS_E_MEMORY_ERROR;
    memcpy(signature->data, bytes, sizeof bytes);
    return 0;
}

static int key_info(gnutls_privkey_t unused, unsigned flags, void *key)
{
    (void)unused, (void)key;
    if (flags & GNUTLS_PRIVKEY_INFO_PK_ALGO) return GNUTLS_PK_EDDSA_ED25519;
    if (flags & GNUTLS_PRIVKEY_INFO_PK_ALGO_BITS) return 256;
    if (flags & GNUTLS_PRIVKEY_INFO_HAVE_SIGN_ALGO) return GNUTLS_FLAGS_TO_SIGN_ALGO(flags) == GNUTLS_SIGN_EDDSA_ED25519;
    return GNUTLS_E_UNKNOWN_PK_ALGORITHM;
}

static void key_free(gnutls_privkey_t unused, void *key)
{
    (void)unused;
    dsdn_sign_wipe(key);
    free(key);
}

static gnutls_privkey_t key_new(const struct dsdn_sign_key *key)
{
    gnutls_privkey_t made = NULL;
    struct dsdn_sign_key *copy = malloc(sizeof *copy);
    if (!copy) return NULL;
    *copy = *key;
    if (gnutls_privkey_init(&made) == 0 && gnutls_privkey_import_ext4(made, copy, key_sign, NULL, NULL, key_free, key_info, 0) == 0) return made;
    gnutls_privkey_deinit(made);
    key_free(NULL, copy);
    return NULL;
}

/* ---- credentials and sessions ---- */

bool quic_credentials_make(struct quic_credentials *c, const struct identity *identity)
{
    uint8_t der[CERTIFICATE_LEN];
    gnutls_pcert_st certificate;
    *c = (struct quic_credentials){NULL, NULL};
    identity_certificate(identity, der);
    if (gnutls_priority_init(&c->priorities, priorities, NULL) != 0 || gnutls_certificate_allocate_credentials(&c->certificate) != 0 ||
        gnutls_pcert_import_x509_raw(&certificate, &(gnutls_datum_t){der, sizeof der}, GNUTLS_X509_FMT_DER, 0) != 0)
        return false;
    gnutls_certificate_set_flags(c->certificate, GNUTLS_CERTIFICATE_SKIP_KEY_CERT_MATCH);
    gnutls_privkey_t key = key_new(identity_key(identity));
    if (key && gnutls_certificate_set_key(c->certificate, NULL, 0, &certificate, 1, key) >= 0) return true; /* it owns both now */
    gnutls_privkey_deinit(key);
    gnutls_pcert_deinit(&certificate);
    return false;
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
    gnutls_datum_t names[CONNECTION_PROTOCOLS];
    unsigned name_cnt = 0, flags = GNUTLS_NO_TICKETS | GNUTLS_NO_END_OF_EARLY_DATA;
    for (unsigned i = 0; i < CONNECTION_PROTOCOLS; i++)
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
    for (unsigned i = 0; i < CONNECTION_PROTOCOLS; i++) {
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
