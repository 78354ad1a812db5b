/* Manifests of files.  Input: form u8, then with form 0 a whole chunk, otherwise what stands behind the head
 * of a file with cipher form - 1, which is sealed here, with the right hash, so that it is read.  What is
 * taken for a manifest is safe to use, and is written as the same bytes. */
#include "tests/fuzz/fuzz.h"

#include "products/storage/files/format/format.h"

static const uint8_t key[32] = {1}, object[32] = {2};
static struct dsdn_sign_key reader;

enum { FIELDS = 48, ROOM = 1 << 17 };

/* How many chunks the fields speak of, so that this is no reason to refuse them. */
static uint32_t chunks_of(const uint8_t *head, const uint8_t *fields, uint8_t enc)
{
    struct dsdn_file f = {.size = dsdn_load64(fields), .chunk_bytes = dsdn_load32(fields + 8), .enc = enc};
    f.erasure = dsdn_file_head_erasure(head);
    return f.chunk_bytes && f.chunk_bytes < DSDN_FILE_SEGMENT ? 0 : dsdn_file_chunks(&f);
}

static void check_file(const struct dsdn_file *f, uint32_t chunks)
{
    size_t name = strlen(f->name);
    CHECK(name && name <= DSDN_FILE_NAME_MAX && !strchr(f->name, '/') && !strchr(f->name, '\\') &&
          !strchr(f->name, '\n'));
    CHECK(strcmp(f->name, ".") != 0 && strcmp(f->name, "..") != 0 &&
          dsdn_utf8_valid((const uint8_t *)f->name, name));
    CHECK(chunks == dsdn_file_chunks(f) && chunks <= DSDN_FILE_CHUNKS_MAX);
    uint64_t end = 0;
    if (f->erasure.data) {
        uint32_t last = f->chunk_bytes ? dsdn_file_place(f, f->size - 1).index : 0;
        CHECK(last < chunks && (!last || dsdn_file_part(f, last).offset + dsdn_file_part(f, last).len == f->size));
        return;
    }
    for (uint32_t i = 1; i < chunks; i += i + 200 < chunks ? 1 + chunks / 100 : 1) {
        struct dsdn_file_part p = dsdn_file_part(f, i);
        CHECK(p.len && p.stored <= f->chunk_bytes && p.offset + p.len <= f->size);
        end = p.offset + p.len;
    }
    if (chunks > 1) end = dsdn_file_part(f, chunks - 1).offset + dsdn_file_part(f, chunks - 1).len;
    CHECK(end == (f->chunk_bytes ? f->size : 0));
}

static void check_chunk(uint8_t *chunk, uint32_t len, uint32_t chunks, const uint8_t *body, size_t body_len)
{
    struct dsdn_file file;
    struct dsdn_view inside;
    struct dsdn_error error = DSDN_ERROR_INIT;
    uint8_t found[32];
    int rc = dsdn_file_unlock(chunk, len, object, &reader, found, &error);
    if (!rc) {
        struct dsdn_file_cipher *cipher = dsdn_file_cipher_new(chunk[9], found, object);
        rc = dsdn_file_read_manifest(chunk, len, chunks, cipher, &file, &inside, &error);
        dsdn_file_cipher_free(cipher);
    }
    CHECK(rc == 0 || (error.code == rc && error.message[0]));
    if (rc) return;
    check_file(&file, chunks);
    static uint8_t out[ROOM];
    file.enc = DSDN_FILE_PLAIN;
    CHECK(dsdn_file_manifest(&file, body, 0, inside.bytes, NULL, out) == body_len &&
          memcmp(out, body, body_len) == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct input in = {data, size};
    static uint8_t head[4][DSDN_FILE_HEAD_MAX];
    static uint32_t head_len[4];
    uint8_t form = take8(&in) % 4, enc = (uint8_t)(form - 1);
    if (!head_len[1]) {
        dsdn_sign_key_from_seed(&reader, key);
        for (uint8_t i = 0; i < 3; i++)
            head_len[i + 1] = dsdn_file_head(i, key, object, reader.public_key, 1, head[i + 1]);
    }
    if (in.left < FIELDS || in.left > DSDN_FILE_TEXT) return 0;
    if (!form) {
        uint8_t *chunk = fuzz_copy(in.at, in.left);
        bool fields = in.left >= 16 + FIELDS && chunk[9] == 0;
        check_chunk(chunk, (uint32_t)in.left, fields ? chunks_of(in.at, in.at + 16, 0) : 1, in.at + 16,
                    in.left - 16);
        free(chunk);
        return 0;
    }
    uint8_t *body = fuzz_copy(in.at, in.left), *chunk = fuzz_alloc(head_len[form] + in.left + DSDN_FILE_TAG);
    size_t front = (size_t)FIELDS + body[12] + body[13];
    if (!dsdn_load32(body + 8) && front <= in.left) { /* the file is inside */
        dsdn_store64(body, in.left - front);
        dsdn_sha256(body + front, in.left - front, body + 16);
    }
    memcpy(chunk, head[form], head_len[form]);
    memcpy(chunk + head_len[form], body, in.left);
    if (enc) {
        struct dsdn_file_cipher *cipher = dsdn_file_cipher_new(enc, key, object);
        dsdn_file_seal(cipher, 0, 0, true, chunk + head_len[form], (uint32_t)in.left, chunk + head_len[form]);
        dsdn_file_cipher_free(cipher);
    }
    check_chunk(chunk, head_len[form] + (uint32_t)in.left + (enc ? DSDN_FILE_TAG : 0), chunks_of(head[form], body, enc),
                body, in.left);
    free(chunk);
    free(body);
    return 0;
}
