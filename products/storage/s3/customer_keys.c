/* customer_keys.c: SSE-C.  A key lives only as long as its request. */
#include "products/storage/s3/call.h"

#include "net/link/ip.h"

#include <openssl/evp.h>
#include <sodium.h>
#include <stdio.h>

enum { HEADER_CAP = 80, MD5_LEN = 16 };

/* ---- the headers ---- */

/* A proxy on this host that the operator has not declared may have received the key in the clear. */
static bool came_safely(const struct call *c)
{
    static const char *const forwarding[] = {"X-Forwarded-For", "X-Forwarded-Proto", "Forwarded", "X-Real-IP",
                                             "Via"};
    struct ip_port from = {.port = 1};
    if (call_is_secure(c)) return true;
    for (size_t i = 0; i < sizeof forwarding / sizeof *forwarding; i++)
        if (dsdn_request_header(c->task.request, forwarding[i])) return false;
    dsdn_request_address(c->task.request, from.ip);
    return ip_scope(&from) == IP_LOOPBACK;
}

/* NULL also if the operation takes no such header, which call_check_headers refuses. */
static const char *header(const struct call *c, const char *prefix, const char *name)
{
    char full[HEADER_CAP];
    (void)snprintf(full, sizeof full, "%s%s", prefix, name);
    const char *value = s3_header(c->request, full);
    return value && *value && name_listed(c->operation->headers, full) ? value : NULL;
}

static bool decode(const char *text, uint8_t *out, size_t len)
{
    size_t got;
    return sodium_base642bin(out, len, text, strlen(text), NULL, &got, NULL,
                             sodium_base64_VARIANT_ORIGINAL) == 0 &&
           got == len;
}

static int read_key(struct call *c, const char *prefix, struct customer_key *key)
{
    const char *algorithm = header(c, prefix, "algorithm"), *text = header(c, prefix, "key"),
               *digest = header(c, prefix, "key-md5");
    uint8_t claimed[MD5_LEN], md5[MD5_LEN];
    if (!algorithm && !text && !digest) return DSDN_OK;
    if (!came_safely(c))
        return CALL_REFUSE(
            c, S3_INVALID_ARGUMENT,
            "A customer's key must be sent over TLS. If a proxy provides that, start dsdn-s3 with --proxy.");
    if (!algorithm || !text || !digest)
        return CALL_REFUSE(c, S3_INVALID_ARGUMENT, "SSE-C needs all of %salgorithm, -key and -key-MD5.",
                           prefix);
    if (strcmp(algorithm, S3_DEFAULT_ENCRYPTION) != 0) return call_refuse(c, S3_INVALID_ENCRYPTION);
    if (!decode(text, key->bytes, sizeof key->bytes))
        return CALL_REFUSE(c, S3_INVALID_ARGUMENT, "%skey must be 32 bytes in base64.", prefix);
    if (!EVP_Digest(key->bytes, sizeof key->bytes, md5, NULL, EVP_md5(), NULL)) return call_no_memory(c);
    if (!decode(digest, claimed, sizeof claimed) || memcmp(claimed, md5, sizeof md5) != 0)
        return CALL_REFUSE(c, S3_INVALID_ARGUMENT, "%skey-MD5 is not the MD5 of the key.", prefix);
    key->given = true;
    return DSDN_OK;
}

int call_read_customer_keys(struct call *c)
{
    int rc = read_key(c, CUSTOMER_HEADERS, &c->encryption.key);
    return rc ? rc : read_key(c, SOURCE_HEADERS, &c->encryption.source_key);
}

/* ---- reading ---- */

static int open_key(struct call *c, struct customer_key *key, const struct bucket_entry *entry)
{
    const char *name = key == &c->encryption.key ? CUSTOMER_HEADERS "key" : SOURCE_HEADERS "key";
    if (!bucket_entry_needs_key(entry)) {
        if (!key->given) return DSDN_OK;
        key->given = false;
        return call_decline(c, S3_INVALID_REQUEST, name,
                            "The object is not encrypted with a customer's key.");
    }
    if (!key->given)
        return CALL_REFUSE(c, S3_INVALID_REQUEST,
                           "The object is encrypted with a customer's key, so the request needs %s.", name);
    if (s3_wrapping_open(&key->wrapping, key->bytes, bucket_entry_attribute(entry, BUCKET_CUSTOMER_KEY)))
        return DSDN_OK;
    return CALL_REFUSE(c, S3_INVALID_ARGUMENT, "%s is not the key with which the object is encrypted.", name);
}

int call_check_upload_key(struct call *c, bool needed)
{
    return needed || c->encryption.key.given ? open_key(c, &c->encryption.key, c->upload) : DSDN_OK;
}

static void unmask_object(const struct s3_wrapping *w, struct bucket_entry *entry)
{
    char text[S3_CHECKSUM_TEXT_CAP], *stored = (char *)bucket_entry_attribute(entry, ATTRIBUTE_CHECKSUM);
    struct s3_checksum checksum;
    unsigned parts = entry_checksum(entry, &checksum);
    if (!checksum.algorithm) return;
    s3_mask_checksum(w, NULL, &checksum);
    s3_checksum_text(&checksum, parts, text);
    (void)snprintf(stored, strlen(stored) + 1, "%s", text);
}

static void unmask_part(const struct s3_wrapping *w, struct bucket_extent *extent)
{
    uint8_t md5[MD5_LEN], note[BUCKET_NOTE_MAX];
    struct s3_checksum checksum;
    if (!note_read(extent, md5, &checksum)) return;
    s3_mask_checksum(w, md5, &checksum);
    memcpy((uint8_t *)extent->note.bytes, note_write(md5, &checksum, note).bytes, extent->note.len);
}

int call_unwrap(struct call *c, struct customer_key *key, struct bucket_entry *entry)
{
    int rc = open_key(c, key, entry);
    if (rc || !key->given) return rc;
    for (uint32_t i = 0; i < entry->extent_cnt; i++) {
        struct bucket_extent *extent = (struct bucket_extent *)&entry->extents[i];
        if (!s3_unwrap_key(&key->wrapping, extent->key)) return call_no_memory(c);
        unmask_part(&key->wrapping, extent);
    }
    unmask_object(&key->wrapping, entry);
    bucket_entry_mark_unwrapped(entry);
    return DSDN_OK;
}

/* ---- writing ---- */

int call_wrap_stored(struct call *c)
{
    struct call_encryption *e = &c->encryption;
    struct bucket_entry *stored = &c->task.stored;
    if (!e->key.given) return DSDN_OK;
    e->wrapped = stored->extents[0];
    stored->extents = &e->wrapped;
    s3_hide_md5(&e->key.wrapping, stored->md5);
    return s3_wrap_key(&e->key.wrapping, e->wrapped.key) ? DSDN_OK : call_no_memory(c);
}

struct s3_checksum call_mask_checksum(const struct call *c, const uint8_t *part_md5,
                                      struct s3_checksum checksum)
{
    if (c->encryption.key.given) s3_mask_checksum(&c->encryption.key.wrapping, part_md5, &checksum);
    return checksum;
}
