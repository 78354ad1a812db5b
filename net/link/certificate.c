/* certificate.c: the self-signed Ed25519 certificates of docs/formats/peers.md. */
#include "net/link/private.h"

#include "log/external_key.h"
#include "log/hash.h"

#include <openssl/x509.h>
#include <sodium.h>
#include <time.h>

#define LAST_SECOND UINT64_C(253402300799) /* 9999-12-31 23:59:59 means "no expiry" (RFC 5280) */

#define ED25519 "\x30\x05\x06\x03\x2b\x65\x70"
#define NAME    "\x30\x0f\x31\x0d\x30\x0b\x06\x03\x55\x04\x03\x0c\x04" "dsdn"

#define PUT(at, text) ((uint8_t *)mempcpy(at, text, sizeof(text) - 1))

void certificate_make(const struct dsdn_sign_key *key, uint64_t not_after_ms, uint8_t der[CERTIFICATE_LEN])
{
    time_t seconds = (time_t)(not_after_ms / 1000 < LAST_SECOND ? not_after_ms / 1000 : LAST_SECOND);
    struct tm utc;
    char not_after[16];
    (void)strftime(not_after, sizeof not_after, "%Y%m%d%H%M%SZ", gmtime_r(&seconds, &utc));

    uint8_t *body = PUT(der, "\x30\x81\xcb");
    uint8_t *at = PUT(body, "\x30\x7f\xa0\x03\x02\x01\x02\x02\x01\x01" ED25519 NAME); /* version 3, serial number 1, issuer */
    at = PUT(at, "\x30\x20\x17\x0d" "700101000000Z" "\x18\x0f");
    at = PUT(at, not_after);
    at = PUT(at, NAME "\x30\x2a" ED25519 "\x03\x21\x00");
    at = mempcpy(at, key->public_key, 32);
    size_t body_len = (size_t)(at - body);
    at = PUT(at, ED25519 "\x03\x41\x00");
    (void)dsdn_sign_message(key, body, body_len, at, NULL);
}

void identity_fingerprint(const struct dsdn_sign_key *key, uint64_t not_after_ms, uint8_t fingerprint[32])
{
    uint8_t der[CERTIFICATE_LEN];
    certificate_make(key, not_after_ms, der);
    dsdn_sha256(der, sizeof der, fingerprint);
}

/* Moves *at to the contents of a SEQUENCE of definite length. */
static bool enter_sequence(const uint8_t **at, const uint8_t *end, long *len)
{
    int tag, tag_class;
    return ASN1_get_object(at, len, &tag, &tag_class, end - *at) == V_ASN1_CONSTRUCTED && tag == V_ASN1_SEQUENCE;
}

/* libsodium verifies in less than half of OpenSSL's time. */
static bool is_signed_by(const uint8_t *der, size_t len, const uint8_t key[32])
{
    static const char algorithm[] = ED25519 "\x03\x41\x00";
    const size_t algorithm_len = sizeof algorithm - 1;
    const uint8_t *body = der, *end = der + len;
    long inner_len;
    if (!enter_sequence(&body, end, &inner_len)) return false;
    const uint8_t *at = body;
    if (!enter_sequence(&at, end, &inner_len)) return false;
    at += inner_len;
    return (size_t)(end - at) == algorithm_len + 64 && memcmp(at, algorithm, algorithm_len) == 0 &&
           crypto_sign_verify_detached(at + algorithm_len, body, (size_t)(at - body), key) == 0;
}

static bool read_expiry(const X509 *certificate, uint64_t *not_after_ms)
{
    struct tm utc;
    if (!ASN1_TIME_to_tm(X509_get0_notAfter(certificate), &utc)) return false;
    time_t seconds = timegm(&utc);
    *not_after_ms = seconds < 0 ? 0 : (uint64_t)seconds >= LAST_SECOND ? IDENTITY_NO_EXPIRY : (uint64_t)seconds * 1000;
    return true;
}

const char *certificate_check(X509 *certificate, struct connection_remote *remote)
{
    uint8_t der[CERTIFICATE_MAX], *end = der;
    size_t key_len = sizeof remote->key;
    const EVP_PKEY *key = X509_get0_pubkey(certificate);
    if (!key || !EVP_PKEY_is_a(key, "ED25519") || !EVP_PKEY_get_raw_public_key(key, remote->key, &key_len) ||
        !dsdn_key_valid(remote->key))
        return "its certificate has no valid Ed25519 key";
    int len = i2d_X509(certificate, NULL);
    if (len <= 0 || len > CERTIFICATE_MAX || i2d_X509(certificate, &end) != len || !read_expiry(certificate, &remote->not_after_ms))
        return "its certificate is malformed";
    if (!is_signed_by(der, (size_t)len, remote->key)) return "its certificate is not self-signed";
    dsdn_sha256(der, (size_t)len, remote->fingerprint);
    return NULL;
}
