#include "net/link/quic/endpoint.h"

#include "log/external_key.h"

#include <openssl/err.h>
#include <pthread.h>
#include <sodium.h>

struct identity {
    struct dsdn_sign_key key;
    uint8_t certificate[CERTIFICATE_LEN];
    SSL_CTX *context;
    _Atomic(struct quic *) quic;
};

/* A library context of our own does not load the providers and properties of the system's openssl.cnf. */
static OSSL_LIB_CTX *library;

static void start_up(void)
{
    library = OSSL_LIB_CTX_new();
    connection_start_up();
}

/* SSL_CTX_new applies the system's TLS defaults even so.  This replaces all that matter. */
static bool set_parameters(SSL_CTX *context)
{
    SSL_CTX_clear_options(context, UINT64_MAX);
    SSL_CTX_set_options(context, SSL_OP_NO_TICKET | SSL_OP_NO_COMPRESSION | SSL_OP_CIPHER_SERVER_PREFERENCE);
    SSL_CTX_set_mode(context, SSL_MODE_RELEASE_BUFFERS | SSL_MODE_NO_AUTO_CHAIN);
    SSL_CTX_set_security_level(context, 2);
    SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
    SSL_CTX_set_max_cert_list(context, CERTIFICATE_MAX);
    SSL_CTX_set0_CA_list(context, NULL);
    return SSL_CTX_set_min_proto_version(context, TLS1_3_VERSION) && SSL_CTX_set_max_proto_version(context, TLS1_3_VERSION) &&
           SSL_CTX_set_ciphersuites(context, "TLS_AES_128_GCM_SHA256:TLS_CHACHA20_POLY1305_SHA256") &&
           SSL_CTX_set1_groups_list(context, "X25519") && SSL_CTX_set1_sigalgs_list(context, "ed25519") &&
           SSL_CTX_set1_client_sigalgs_list(context, "ed25519") && SSL_CTX_set_num_tickets(context, 0) &&
           SSL_CTX_set_max_early_data(context, 0) && SSL_CTX_set_recv_max_early_data(context, 0) &&
           SSL_CTX_set_block_padding(context, 0);
}

static bool set_certificate(SSL_CTX *context, const struct dsdn_sign_key *key, const uint8_t der[CERTIFICATE_LEN])
{
    EVP_PKEY *secret =
        key->signer ? external_tls_key(key) : EVP_PKEY_new_raw_private_key_ex(library, "ED25519", NULL, key->secret, 32);
    bool ok = secret && SSL_CTX_use_certificate_ASN1(context, CERTIFICATE_LEN, der) && SSL_CTX_use_PrivateKey(context, secret);
    EVP_PKEY_free(secret);
    return ok;
}

static int open_context(struct identity *identity, struct dsdn_error *error)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    (void)pthread_once(&once, start_up);
    SSL_CTX *context = identity->context = library ? SSL_CTX_new_ex(library, NULL, TLS_method()) : NULL;
    if (!context || !set_parameters(context) || !set_certificate(context, &identity->key, identity->certificate)) {
        const char *why = ERR_reason_error_string(ERR_peek_last_error());
        ERR_clear_error();
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "cannot set up TLS: %s", why ? why : "out of memory");
    }
    connection_configure(context);
    return DSDN_OK;
}

int identity_new(const struct dsdn_sign_key *key, uint64_t not_after_ms, struct identity **identity, struct dsdn_error *error)
{
    struct identity *made = calloc(1, sizeof *made);
    *identity = NULL;
    if (!made) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a TLS identity");
    if (key)
        made->key = *key;
    else
        (void)crypto_sign_keypair(made->key.public_key, made->key.secret);
    certificate_make(&made->key, not_after_ms, made->certificate);
    int rc = open_context(made, error);
    if (rc)
        identity_free(made);
    else
        *identity = made;
    return rc;
}

void identity_free(struct identity *identity)
{
    if (!identity) return;
    quic_release(identity->quic);
    SSL_CTX_free(identity->context); /* its connections hold references */
    dsdn_sign_wipe(&identity->key);
    free(identity);
}

const struct dsdn_sign_key *identity_key(const struct identity *identity)
{
    return &identity->key;
}

SSL_CTX *identity_context(const struct identity *identity)
{
    return identity->context;
}

void identity_certificate(const struct identity *identity, uint8_t der[CERTIFICATE_LEN])
{
    memcpy(der, identity->certificate, CERTIFICATE_LEN);
}

_Atomic(struct quic *) *identity_quic(struct identity *identity)
{
    return &identity->quic;
}

const char *certificate_read(const uint8_t *der, size_t len, struct connection_remote *remote)
{
    const uint8_t *at = der;
    X509 *certificate = X509_new_ex(library, NULL);
    bool is_whole = certificate && d2i_X509(&certificate, &at, (long)len) && at == der + len;
    const char *why = is_whole ? certificate_check(certificate, remote) : "its certificate is malformed";
    X509_free(certificate);
    ERR_clear_error();
    return why;
}
