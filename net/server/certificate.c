#include "net/server/certificate.h"

#include "log/io.h"

#include <gnutls/x509.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

enum { FILE_MAX = 1 << 20 };

struct certificate {
    gnutls_certificate_credentials_t credentials;
    uint32_t users;
};

static void stamp(const struct certificate_files *files, uint64_t stamps[2][3])
{
    for (int i = 0; i < 2; i++) {
        struct stat file;
        if (stat(i ? files->key : files->chain, &file) != 0) file = (struct stat){0};
        stamps[i][0] = file.st_ino;
        stamps[i][1] = (uint64_t)file.st_size;
        stamps[i][2] = (uint64_t)file.st_ctim.tv_sec * 1000000000 + (uint64_t)file.st_ctim.tv_nsec;
    }
}

bool certificate_changed(const struct certificate_files *files)
{
    uint64_t stamps[2][3];
    stamp(files, stamps);
    return memcmp(stamps, files->stamps, sizeof stamps) != 0;
}

static int read_pem(const char *path, const char *label, gnutls_datum_t *out, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    char text[sizeof why.message + 128];
    size_t len;
    if (dsdn_io_read_file(&dsdn_io_system, path, FILE_MAX, &out->data, &len, &why)) {
        dsdn_error_format(&why, text, sizeof text);
        return dsdn_fail(error, DSDN_E_MALFORMED, "cannot read the TLS %s: %s", *label == 'C' ? "certificate" : "key", text);
    }
    out->size = (unsigned)len;
    if (len && memmem(out->data, len, label, strlen(label))) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_MALFORMED, "%s is not a PEM file with a %s", path, label);
}

/* GnuTLS compares a key with its certificate by signing with SHA-256, and skips that for EdDSA keys. */
static bool is_wrong_eddsa_key(gnutls_certificate_credentials_t credentials)
{
    gnutls_x509_privkey_t key;
    gnutls_x509_crt_t leaf = NULL;
    gnutls_datum_t der;
    uint8_t key_id[32], leaf_id[32];
    size_t len = sizeof key_id;
    if (gnutls_certificate_get_x509_key(credentials, 0, &key) < 0) return false;
    int algorithm = gnutls_x509_privkey_get_pk_algorithm(key);
    bool wrong =
        (algorithm == GNUTLS_PK_EDDSA_ED25519 || algorithm == GNUTLS_PK_EDDSA_ED448) &&
        (gnutls_certificate_get_crt_raw(credentials, 0, 0, &der) < 0 || gnutls_x509_crt_init(&leaf) < 0 ||
         gnutls_x509_crt_import(leaf, &der, GNUTLS_X509_FMT_DER) < 0 ||
         gnutls_x509_crt_get_key_id(leaf, GNUTLS_KEYID_USE_SHA256, leaf_id, &len) < 0 ||
         gnutls_x509_privkey_get_key_id(key, GNUTLS_KEYID_USE_SHA256, key_id, &len) < 0 ||
         memcmp(key_id, leaf_id, len) != 0);
    gnutls_x509_crt_deinit(leaf);
    gnutls_x509_privkey_deinit(key);
    return wrong;
}

static int fill(struct certificate *c, const struct certificate_files *files, struct dsdn_error *error)
{
    gnutls_datum_t chain = {NULL, 0}, key = {NULL, 0};
    int rc = read_pem(files->chain, "CERTIFICATE", &chain, error);
    if (!rc) rc = read_pem(files->key, "PRIVATE KEY", &key, error);
    int failed = rc ? 0 : gnutls_certificate_set_x509_key_mem(c->credentials, &chain, &key, GNUTLS_X509_FMT_PEM);
    if (failed == GNUTLS_E_CERTIFICATE_KEY_MISMATCH || (!rc && !failed && is_wrong_eddsa_key(c->credentials)))
        rc = dsdn_fail(error, DSDN_E_MALFORMED, "%s is not the key of the certificate in %s", files->key, files->chain);
    else if (failed == GNUTLS_E_DECRYPTION_FAILED)
        rc = dsdn_fail(error, DSDN_E_MALFORMED, "%s is encrypted; the server needs a key without a passphrase", files->key);
    else if (failed < 0)
        rc = dsdn_fail(error, DSDN_E_MALFORMED, "cannot use %s and %s for TLS: %s", files->chain, files->key, gnutls_strerror(failed));
    if (key.data) explicit_bzero(key.data, key.size);
    free(key.data);
    free(chain.data);
    return rc;
}

int certificate_load(struct certificate_files *files, struct dsdn_error *error)
{
    struct certificate *c = malloc(sizeof *c);
    if (!c || gnutls_certificate_allocate_credentials(&c->credentials) < 0) {
        free(c);
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a TLS certificate");
    }
    c->users = 1;
    stamp(files, files->stamps);
    int rc = fill(c, files, error);
    certificate_release(rc ? c : files->current);
    if (!rc) files->current = c;
    return rc;
}

struct certificate *certificate_attach(struct certificate *c, gnutls_session_t session)
{
    if (gnutls_credentials_set(session, GNUTLS_CRD_CERTIFICATE, c->credentials) < 0) return NULL;
    c->users++;
    return c;
}

void certificate_release(struct certificate *c)
{
    if (!c || --c->users) return;
    gnutls_certificate_free_credentials(c->credentials);
    free(c);
}
