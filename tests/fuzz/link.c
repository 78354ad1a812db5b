/* The input is what a stranger sends to a listener's TLS side, and also a certificate. */
#include "net/link/private.h"

#include <openssl/err.h>
#include <unistd.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void as_certificate(const uint8_t *data, size_t size)
{
    struct connection_remote remote;
    X509 *certificate = d2i_X509(NULL, &data, (long)size);
    if (certificate && !certificate_check(certificate, &remote) && !dsdn_key_valid(remote.key)) abort();
    X509_free(certificate);
    ERR_clear_error();
}

static void as_handshake(const uint8_t *data, size_t size)
{
    static struct identity *identity;
    int fds[2];
    if (!identity && (dsdn_sign_self_test(NULL) || identity_new(NULL, IDENTITY_NO_EXPIRY, &identity, NULL))) abort();
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fds) != 0) abort();
    struct connection *c = connection_accept(&(struct connection_stream){.fd = fds[0]}, identity, 1 << CONNECTION_PEER | 1 << CONNECTION_RPC);
    for (size_t at = 0, len = size / 2 + 1; at < size; at += len) {
        (void)send(fds[1], data + at, len < size - at ? len : size - at, MSG_NOSIGNAL);
        if (connection_open(c) == CONNECTION_OPEN) abort(); /* a recording cannot finish a handshake */
    }
    connection_close(c);
    (void)close(fds[1]);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    as_handshake(data, size);
    as_certificate(data, size);
    return 0;
}
