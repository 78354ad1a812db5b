/* What the owner and the nodes of a service send each other.  The input is read as a status, as a
 * description, and as the body of one. Descriptions are signed here, and the body is encrypted here. */
#include "tests/fuzz/fuzz.h"

#include "products/compute/service/description.h"
#include "products/compute/service/request.h"

#include <sodium.h>

enum { INPUT_MAX = 4096, OWNER_AT = 8 };

static const uint8_t zeros[32];
static struct dsdn_sign_key key;
static uint8_t bytes[SERVICE_DESCRIPTION_MAX];

static void sign_and_open(size_t len)
{
    struct service_description *d;
    struct dsdn_sha256 hash;
    uint8_t digest[32];
    memcpy(bytes + OWNER_AT, key.public_key, 32);
    dsdn_tag_init(&hash, "DSDN-service-v1");
    dsdn_sha256_update(&hash, zeros, 32);
    dsdn_sha256_update(&hash, bytes, len);
    dsdn_sha256_final(&hash, digest);
    dsdn_sign(&key, digest, bytes + len);
    if (service_description_open((struct dsdn_view){bytes, len + DSDN_SIGNATURE_LEN}, zeros, &key, &d, NULL))
        return;
    CHECK(d->has_body == (d->header.place_cnt > 0));
    CHECK(!d->has_body || (d->body.probe_s >= SERVICE_TIME_MIN_S && strlen(d->body.outbound) < len));
    service_description_free(d);
}

static void as_body(const uint8_t *data, size_t size)
{
    enum { GENERATION_AT = 40, NAME_AT = 48, LOCKS_AT = 116, BODY_AT = LOCKS_AT + 160 };
    static const uint8_t magic[8] = "DSDNSVC1", name_and_count[] = {1, 0, 'a', 1};
    uint8_t box[32];
    memset(bytes, 0, BODY_AT);
    memcpy(bytes, magic, sizeof magic);
    memcpy(bytes + OWNER_AT, key.public_key, 32);
    bytes[GENERATION_AT] = 1;
    memcpy(bytes + NAME_AT, name_and_count, sizeof name_and_count);
    CHECK(!crypto_sign_ed25519_pk_to_curve25519(box, key.public_key) &&
          !crypto_box_seal(bytes + LOCKS_AT, zeros, 32, box));
    crypto_aead_xchacha20poly1305_ietf_encrypt(bytes + BODY_AT, NULL, data, size, bytes, BODY_AT, NULL, zeros,
                                               zeros);
    sign_and_open(BODY_AT + size + crypto_aead_xchacha20poly1305_ietf_ABYTES);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct service_status status;
    if (size > INPUT_MAX) return 0;
    if (dsdn_zero32(key.public_key)) {
        CHECK(!dsdn_sign_self_test(NULL));
        dsdn_sign_key_from_seed(&key, zeros);
    }
    if (service_status_decode((struct dsdn_view){data, size}, &status)) {
        size_t len =
            service_status_encode(&status, bytes); /* with the fields that an older node leaves out */
        CHECK(len <= SERVICE_STATUS_MAX && service_status_decode((struct dsdn_view){bytes, len}, &status));
        CHECK(service_status_encode(&status, bytes + len) == len && !memcmp(bytes, bytes + len, len));
    }
    memcpy(bytes, data, size);
    sign_and_open(size);
    as_body(data, size);
    return 0;
}
