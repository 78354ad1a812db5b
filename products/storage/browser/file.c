/* file.c: checks a public file by rebuilding its manifest, whose SHA-256 is the object (docs/formats/file.md). */
#include "products/audit/browser/host.h"
#include "products/audit/browser/verifier.h"

#include "log/hash.h"
#include "roles/storage/stripe.h"
#include "products/storage/files/format/format.h"

#include <stdio.h>
#include <stdlib.h>

struct buffers {
    uint8_t content[DSDN_FILE_INSIDE]; /* the whole file, if it is small enough to be part of its manifest */
    uint8_t manifest[DSDN_FILE_MANIFEST_MAX];
};

static void hash_input(struct dsdn_file *file, struct buffers *b)
{
    struct dsdn_sha256 hash;
    double total = host_size(HOST_INPUT);
    dsdn_sha256_init(&hash);
    for (size_t len; (len = (size_t)host_read(HOST_INPUT, b->content, sizeof b->content, (double)file->size));) {
        dsdn_sha256_update(&hash, b->content, len);
        file->size += len;
        host_progress((double)file->size, total, 0, false);
    }
    dsdn_sha256_final(&hash, file->hash);
}

static bool is_object(struct dsdn_file *file, struct buffers *b, const uint8_t object[32])
{
    uint8_t head[DSDN_FILE_HEAD_MAX], hash[32];
    uint32_t head_len = dsdn_file_head(DSDN_FILE_PLAIN, NULL, NULL, NULL, 0, head);
    for (uint32_t layout = 0; layout < DSDN_FILE_LAYOUTS; layout++) {
        if (dsdn_file_cut_as(file, layout, NULL) || (layout && !file->large)) continue;
        dsdn_file_head_set_layout(head, file);
        dsdn_sha256(b->manifest, dsdn_file_manifest(file, head, head_len, b->content, NULL, b->manifest),
                    hash);
        if (dsdn_equal32(hash, object)) return true;
    }
    return false;
}

static bool is_object_with_type(struct dsdn_file *file, const char *type, struct buffers *b, const uint8_t object[32])
{
    file->type[0] = 0;
    if (is_object(file, b, object)) return true;
    snprintf(file->type, sizeof file->type, "%s", type);
    return *type && is_object(file, b, object);
}

static bool search(struct dsdn_file *file, const char *type, struct buffers *b, const uint8_t object[32])
{
    if (is_object_with_type(file, type, b, object)) return true;
    for (uint8_t data = 1; data < DSDN_STRIPE_MAX; data++)
        for (uint8_t parity = 1; data + parity <= DSDN_STRIPE_MAX; parity++) {
            file->erasure = (struct dsdn_file_erasure){data, parity};
            if (is_object_with_type(file, type, b, object)) return true;
        }
    return false;
}

/* Checks that the host's input is the public file with the hash `object`, and describes it in *file.  The object also covers the
 * name, the media type and the erasure code; every code is tried, and both `type` and none.  PROOF if it is another file. */
static int check_file(const char *name, const char *type, const uint8_t object[32], struct dsdn_file *file,
                      struct dsdn_error *error)
{
    int rc = dsdn_file_name_check(name, strlen(name), error);
    if (rc) return rc;
    struct buffers *b = malloc(sizeof *b);
    if (!b) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
    *file = (struct dsdn_file){0};
    snprintf(file->name, sizeof file->name, "%s", name);
    hash_input(file, b);
    bool found = search(file, type, b, object);
    free(b);
    return found ? DSDN_OK : dsdn_fail(error, DSDN_E_PROOF, "the content, the name or the media type differs from that of the object");
}

static void write_members(struct dsdn_text *t, const void *subject)
{
    const struct dsdn_file *file = subject;
    dsdn_text_member_string(t, "name", file->name);
    dsdn_text_member_string(t, "type", file->type);
    dsdn_text_member_u64(t, "size", file->size);
    dsdn_text_member_hex(t, "sha256", file->hash, 32);
}

void verifier_file(const char *name, const char *type, const char *object)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct dsdn_file file;
    uint8_t hash[32];
    int rc = verifier_start(&error);
    if (!rc) rc = verifier_read_hash("the object hash", object, hash, &error);
    if (!rc) rc = check_file(name, type, hash, &file, &error);
    answer_describe(rc, &error, rc ? NULL : write_members, &file);
}
