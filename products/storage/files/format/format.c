#include "products/storage/files/format/format.h"

#include "log/hash.h"
#include "log/typed.h"
#include "roles/storage/stripe.h"

#include <sodium.h>
#include <stdlib.h>

enum { VERSION = 1, VERSION_CODED = 2, VERSION_LARGE = 3 };
enum { HEAD = 16, LOCKS = HEAD + 32, FIELDS = 48, CHUNK_MIN = DSDN_LEAF_BYTES };
enum { PIECE_MIN = DSDN_FILE_SEGMENT, PIECE_USUAL = 16 << 20 };
static const char MAGIC[8] = "DSDNFILE";

_Static_assert(DSDN_FILE_SEGMENT == DSDN_FILE_TEXT + DSDN_FILE_TAG, "a segment is a text and its tag");
_Static_assert(DSDN_LEAF_BYTES % DSDN_FILE_SEGMENT == 0, "a leaf holds whole segments");
_Static_assert(DSDN_FILE_LOCK == 32 + crypto_box_SEALBYTES, "a lock is a sealed file key");

/* ---- where a byte lies ---- */

static uint32_t texts(uint64_t len)
{
    return (uint32_t)((len + DSDN_FILE_TEXT - 1) / DSDN_FILE_TEXT);
}

/* Bytes of the file in a full chunk. */
static uint32_t full(const struct dsdn_file *f)
{
    uint32_t segments = (f->chunk_bytes + DSDN_FILE_SEGMENT - 1) / DSDN_FILE_SEGMENT;
    return f->chunk_bytes - (f->enc ? segments * DSDN_FILE_TAG : 0);
}

static uint64_t data_chunks(const struct dsdn_file *f)
{
    return f->chunk_bytes ? f->size / full(f) + (f->size % full(f) != 0) : 0;
}

static uint32_t stripe_len(const struct dsdn_file *f)
{
    return (uint32_t)f->erasure.data + f->erasure.parity;
}

static uint64_t stripes(const struct dsdn_file *f)
{
    return (data_chunks(f) + f->erasure.data - 1) / f->erasure.data;
}

static uint64_t all_chunks(const struct dsdn_file *f)
{
    return dsdn_file_manifests(f) + (f->erasure.data ? stripes(f) * stripe_len(f) : data_chunks(f));
}

/* Takes the fewest stripes that hold the file, and then the smallest pieces that fill them. */
static void cut_stripes(struct dsdn_file *f)
{
    f->chunk_bytes = PIECE_USUAL;
    while (all_chunks(f) > DSDN_FILE_CHUNKS_MAX && f->chunk_bytes < DSDN_CHUNK_MAX) f->chunk_bytes *= 2;
    uint64_t pieces = stripes(f) * f->erasure.data;
    uint32_t len = (uint32_t)(f->size / pieces + (f->size % pieces != 0));
    f->chunk_bytes = len + (f->enc ? texts(len) * DSDN_FILE_TAG : 0);
}

static bool erasure_good(uint64_t data, uint64_t parity)
{
    return data && parity && data < DSDN_STRIPE_MAX && parity <= DSDN_STRIPE_MAX - data;
}

int dsdn_file_erasure_check(uint64_t data, uint64_t parity, struct dsdn_error *error)
{
    if (erasure_good(data, parity)) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_USAGE, "an erasure code has at least 1+1 and at most %u pieces, not %llu+%llu", DSDN_STRIPE_MAX,
                     (unsigned long long)data, (unsigned long long)parity);
}

struct dsdn_file_piece dsdn_file_piece(const struct dsdn_file *f, uint32_t index)
{
    uint32_t manifests = dsdn_file_manifests(f);
    if (!f->erasure.data) return (struct dsdn_file_piece){0, 0, 0};
    if (index < manifests) return (struct dsdn_file_piece){1, (uint8_t)manifests, (uint8_t)index};
    return (struct dsdn_file_piece){f->erasure.data, (uint8_t)stripe_len(f), (uint8_t)((index - manifests) % stripe_len(f))};
}

/* The offset of a data chunk's first byte.  It lies beyond the file if the chunk is all padding. */
static uint64_t first_offset(const struct dsdn_file *f, uint32_t index)
{
    struct dsdn_file_piece piece = dsdn_file_piece(f, index);
    uint64_t number = index - dsdn_file_manifests(f);
    if (!piece.k) return number * full(f);
    return number / piece.n * piece.k * full(f) +
           (uint64_t)piece.row * (f->large ? dsdn_file_leaf_text(f) : full(f));
}

uint32_t dsdn_file_held_before(const struct dsdn_file *f, uint32_t index, uint64_t offset)
{
    uint64_t first = first_offset(f, index), leaf = dsdn_file_leaf_text(f),
             stride = leaf * dsdn_file_interleave(f);
    if (offset <= first) return 0;
    uint64_t rest = (offset - first) % stride,
             held = (offset - first) / stride * leaf + (rest < leaf ? rest : leaf);
    return held < full(f) ? (uint32_t)held : full(f);
}

static struct dsdn_file_part piece_part(const struct dsdn_file *f, uint32_t index)
{
    struct dsdn_file_piece piece = dsdn_file_piece(f, index);
    struct dsdn_file_part p = {.stored = f->chunk_bytes};
    if (piece.row >= piece.k) return p;
    p.len = dsdn_file_held_before(f, index, f->size);
    p.offset = p.len ? first_offset(f, index) : f->size;
    p.padded = full(f);
    return p;
}

uint32_t dsdn_file_layout_limit(uint32_t layout)
{
    return layout + 1 < DSDN_FILE_LAYOUTS ? DSDN_CHUNK_MAX << (layout - (layout != 0)) : DSDN_CHUNK_LARGE_MAX;
}

static uint64_t divide_up(uint64_t amount, uint64_t unit)
{
    return amount / unit + (amount % unit != 0);
}

/* Takes the fewest chunks or stripes that hold the file, and then the fewest leaves for each. */
static void cut_large(struct dsdn_file *f, uint32_t limit)
{
    f->large = true;
    uint64_t leaves = divide_up(divide_up(f->size, dsdn_file_leaf_text(f)), dsdn_file_interleave(f));
    f->chunk_bytes =
        (uint32_t)divide_up(leaves, divide_up(leaves, limit / DSDN_LEAF_BYTES)) * DSDN_LEAF_BYTES;
}

int dsdn_file_cut(struct dsdn_file *f, struct dsdn_error *error)
{
    return dsdn_file_cut_as(f, 0, error);
}

int dsdn_file_cut_as(struct dsdn_file *f, uint32_t layout, struct dsdn_error *error)
{
    f->large = false;
    f->chunk_bytes = f->size <= DSDN_FILE_INSIDE ? 0
                     : f->size <= 1ull << 30     ? 16u << 20
                     : f->size <= 16ull << 30    ? 32u << 20
                                                 : 64u << 20;
    if (f->chunk_bytes && f->erasure.data) cut_stripes(f);
    if (f->chunk_bytes && layout) {
        struct dsdn_file large = *f;
        cut_large(&large, dsdn_file_layout_limit(layout));
        if (all_chunks(&large) < all_chunks(f)) *f = large;
    }
    if (all_chunks(f) > DSDN_FILE_CHUNKS_MAX)
        return dsdn_fail(error, DSDN_E_TOO_LARGE, "a file of %llu bytes needs more than %u chunks",
                         (unsigned long long)f->size, DSDN_FILE_CHUNKS_MAX);
    return DSDN_OK;
}

uint32_t dsdn_file_chunks(const struct dsdn_file *f)
{
    return (uint32_t)all_chunks(f);
}

struct dsdn_file_part dsdn_file_part(const struct dsdn_file *f, uint32_t index)
{
    if (f->erasure.data) return piece_part(f, index);
    struct dsdn_file_part p = {.offset = (uint64_t)(index - 1) * full(f)};
    uint64_t rest = f->size - p.offset;
    p.padded = p.len = rest < full(f) ? (uint32_t)rest : full(f);
    p.stored = p.len + (f->enc ? texts(p.len) * DSDN_FILE_TAG : 0);
    return p;
}

uint64_t dsdn_file_stored(const struct dsdn_file *f, uint32_t head_len)
{
    uint32_t chunks = dsdn_file_chunks(f);
    uint64_t len = FIELDS + strlen(f->name) + strlen(f->type) + (f->chunk_bytes ? 0 : f->size);
    len += head_len + (f->enc ? texts(len) * DSDN_FILE_TAG : 0);
    if (f->erasure.data) return len * dsdn_file_manifests(f) + (uint64_t)(chunks - dsdn_file_manifests(f)) * f->chunk_bytes;
    return chunks == 1 ? len : len + (uint64_t)(chunks - 2) * f->chunk_bytes + dsdn_file_part(f, chunks - 1).stored;
}

struct dsdn_file_place dsdn_file_place(const struct dsdn_file *f, uint64_t offset)
{
    uint32_t width = dsdn_file_interleave(f), unit = width > 1 ? dsdn_file_leaf_text(f) : full(f);
    uint64_t group = (uint64_t)width * full(f), units = offset % group / unit;
    uint32_t before = (uint32_t)(offset / group * width + units % width), inside = (uint32_t)(offset % unit);
    uint32_t parity = f->erasure.data ? before / f->erasure.data * f->erasure.parity : 0;
    return (struct dsdn_file_place){.index = dsdn_file_manifests(f) + before + parity,
                                    .at = (uint32_t)(units / width) * unit + inside,
                                    .run = unit - inside};
}

void dsdn_file_span(const struct dsdn_file *f, uint32_t index, uint32_t text_from, uint32_t text_end,
                    uint32_t *from, uint32_t *end)
{
    *from = text_from;
    *end = text_end;
    if (!f->enc) return;
    uint32_t stored = dsdn_file_part(f, index).stored;
    *from = text_from / DSDN_FILE_TEXT * DSDN_FILE_SEGMENT;
    *end = texts(text_end) * DSDN_FILE_SEGMENT;
    if (*end > stored) *end = stored;
}

/* ---- names ---- */

int dsdn_file_name_check(const char *name, size_t len, struct dsdn_error *error)
{
    if (!len || len > DSDN_FILE_NAME_MAX)
        return dsdn_fail(error, DSDN_E_MALFORMED, "a file name must have 1 to %u bytes, not %zu",
                         DSDN_FILE_NAME_MAX, len);
    if (!dsdn_utf8_valid((const uint8_t *)name, len))
        return dsdn_fail(error, DSDN_E_MALFORMED, "the file name is not valid UTF-8");
    if ((len == 1 && name[0] == '.') || (len == 2 && name[0] == '.' && name[1] == '.'))
        return dsdn_fail(error, DSDN_E_MALFORMED, "the file name is the name of a directory");
    for (size_t i = 0; i < len; i++) {
        unsigned character = 0;
        if (name[i] == '/' || name[i] == '\\')
            return dsdn_fail(error, DSDN_E_MALFORMED, "the file name contains a path");
        if (!name[i] || dsdn_acts(name + i, len - i, &character))
            return dsdn_fail(error, DSDN_E_MALFORMED,
                             "the file name has an invisible %s at byte %zu",
                             character == '\n' ? "line break" : "control character", i);
    }
    return DSDN_OK;
}

static bool type_good(const uint8_t *type, size_t len)
{
    for (size_t i = 0; i < len; i++)
        if (type[i] < 0x20 || type[i] > 0x7e) return false;
    return len <= DSDN_FILE_TYPE_MAX;
}

/* ---- the manifest ---- */

/* Ciphers do not commit to their key: some bytes open under two.  This says which one is meant, and for what.
 */
static void commit(const uint8_t key[32], const uint8_t object[32], uint8_t out[32])
{
    static const char tag[] = "DSDN-kc-v1";
    crypto_generichash_state s;
    crypto_generichash_init(&s, NULL, 0, 32);
    crypto_generichash_update(&s, (const uint8_t *)tag, sizeof tag - 1);
    crypto_generichash_update(&s, key, 32);
    crypto_generichash_update(&s, object, 32);
    crypto_generichash_final(&s, out, 32);
    sodium_memzero(&s, sizeof s);
}

uint32_t dsdn_file_head(uint8_t enc, const uint8_t *key, const uint8_t *object, const uint8_t *readers,
                        uint32_t cnt, uint8_t head[DSDN_FILE_HEAD_MAX])
{
    memset(head, 0, HEAD);
    memcpy(head, MAGIC, sizeof MAGIC);
    head[8] = VERSION;
    head[9] = enc;
    if (!enc) return HEAD;
    if (!cnt || cnt > DSDN_FILE_READERS_MAX) return 0;
    head[10] = (uint8_t)cnt;
    commit(key, object, head + HEAD);
    for (uint32_t i = 0; i < cnt; i++) {
        uint8_t box[32];
        if (crypto_sign_ed25519_pk_to_curve25519(box, readers + 32 * i) ||
            crypto_box_seal(head + LOCKS + i * DSDN_FILE_LOCK, key, 32, box))
            return 0;
    }
    return LOCKS + cnt * DSDN_FILE_LOCK;
}

void dsdn_file_head_set_erasure(uint8_t *head, struct dsdn_file_erasure erasure)
{
    head[8] = erasure.data ? VERSION_CODED : VERSION;
    head[11] = erasure.data;
    head[12] = erasure.parity;
}

struct dsdn_file_erasure dsdn_file_head_erasure(const uint8_t *head)
{
    return (struct dsdn_file_erasure){head[11], head[12]};
}

void dsdn_file_head_set_layout(uint8_t *head, const struct dsdn_file *f)
{
    dsdn_file_head_set_erasure(head, f->erasure);
    if (f->large) head[8] = VERSION_LARGE;
}

void dsdn_file_head_layout(const uint8_t *head, struct dsdn_file *f)
{
    f->erasure = dsdn_file_head_erasure(head);
    f->large = head[8] == VERSION_LARGE;
}

uint32_t dsdn_file_manifest(const struct dsdn_file *f, const uint8_t *head, uint32_t head_len,
                            const uint8_t *inside, struct dsdn_file_cipher *cipher, uint8_t *out)
{
    uint32_t name = (uint32_t)strlen(f->name), type = (uint32_t)strlen(f->type),
             len = FIELDS + name + type + (f->chunk_bytes ? 0 : (uint32_t)f->size), done = 0;
    uint8_t fields[FIELDS + DSDN_FILE_NAME_MAX + DSDN_FILE_TYPE_MAX] = {0};
    dsdn_store64(fields, f->size);
    dsdn_store32(fields + 8, f->chunk_bytes);
    fields[12] = (uint8_t)name;
    fields[13] = (uint8_t)type;
    memcpy(fields + 16, f->hash, 32);
    memcpy(fields + FIELDS, f->name, name);
    memcpy(fields + FIELDS + name, f->type, type);
    memcpy(out, head, head_len);
    out += head_len;
    /* The fields end in the first segment, so that is the only one with two sources. */
    uint32_t step = cipher ? DSDN_FILE_TEXT : len, front = FIELDS + name + type;
    for (uint32_t segment = 0; done < len; segment++) {
        uint32_t n = len - done < step ? len - done : step, from_fields = segment ? 0 : front;
        memcpy(out, fields, from_fields);
        if (n > from_fields)
            memcpy(out + from_fields, inside + (done + from_fields - front), n - from_fields);
        done += n;
        if (cipher) {
            dsdn_file_seal(cipher, 0, segment, done == len, out, n, out);
            n += DSDN_FILE_TAG;
        }
        out += n;
        head_len += n;
    }
    return head_len;
}

/* Length of the head; 0: it is none. */
static uint32_t head_read(const uint8_t *chunk, uint32_t len, struct dsdn_error *error)
{
    if (len < HEAD || memcmp(chunk, MAGIC, sizeof MAGIC) != 0) {
        dsdn_fail(error, DSDN_E_FORMAT, "the first chunk is not a file manifest");
        return 0;
    }
    if (chunk[8] < VERSION || chunk[8] > VERSION_LARGE || chunk[9] > DSDN_FILE_AES) {
        dsdn_fail(error, DSDN_E_FORMAT,
                  "the manifest has version %u and cipher %u; this program knows versions 1 to %u", chunk[8],
                  chunk[9], VERSION_LARGE);
        return 0;
    }
    uint32_t locks = chunk[10], want = chunk[9] ? LOCKS + locks * DSDN_FILE_LOCK : HEAD;
    static const uint8_t zero[3];
    bool coded = chunk[8] == VERSION_CODED || (chunk[8] == VERSION_LARGE && chunk[11]);
    bool code_good = coded ? erasure_good(chunk[11], chunk[12]) : !chunk[11] && !chunk[12];
    if (!code_good || memcmp(chunk + 13, zero, sizeof zero) != 0 || (chunk[9] != 0) != (locks != 0) ||
        locks > DSDN_FILE_READERS_MAX || len <= want) {
        dsdn_fail(error, DSDN_E_MALFORMED, "the header of the manifest is damaged");
        return 0;
    }
    return want;
}

int dsdn_file_enc_of(const uint8_t *chunk, uint32_t len)
{
    return head_read(chunk, len, NULL) ? chunk[9] : -1;
}

int dsdn_file_unlock(const uint8_t *chunk, uint32_t len, const uint8_t object[32],
                     const struct dsdn_sign_key *reader, uint8_t key[32], struct dsdn_error *error)
{
    memset(key, 0, 32);
    struct dsdn_error why = DSDN_ERROR_INIT;
    if (!head_read(chunk, len, &why)) return dsdn_fail(error, why.code, "%s", why.message);
    if (!chunk[9]) return DSDN_OK;
    uint8_t public_box[32], secret_box[32], said[32];
    int rc = DSDN_E_NOT_FOUND;
    if (crypto_sign_ed25519_pk_to_curve25519(public_box, reader->public_key) == 0 &&
        crypto_sign_ed25519_sk_to_curve25519(secret_box, reader->secret) == 0)
        for (uint32_t i = 0; i < chunk[10] && rc; i++)
            if (crypto_box_seal_open(key, chunk + LOCKS + i * DSDN_FILE_LOCK, DSDN_FILE_LOCK, public_box,
                                     secret_box) == 0)
                rc = DSDN_OK;
    sodium_memzero(secret_box, sizeof secret_box);
    if (rc) return dsdn_fail(error, rc, "the file is encrypted, and not for this key");
    commit(key, object, said);
    if (sodium_memcmp(said, chunk + HEAD, 32) == 0) return DSDN_OK;
    sodium_memzero(key, 32);
    return dsdn_fail(error, DSDN_E_PROOF, "the file key in the manifest does not belong to this object");
}

/* Decrypts the segments at p, one text behind the other; the length of all, or 0. */
static uint32_t open_all(struct dsdn_file_cipher *cipher, uint8_t *p, uint32_t len)
{
    uint8_t *to = p;
    for (uint32_t segment = 0, at = 0; at < len; segment++) {
        uint32_t n = len - at < DSDN_FILE_SEGMENT ? len - at : DSDN_FILE_SEGMENT;
        if (n <= DSDN_FILE_TAG || !dsdn_file_open(cipher, 0, segment, at + n == len, p + at, n)) return 0;
        memmove(to, p + at, n - DSDN_FILE_TAG);
        to += n - DSDN_FILE_TAG;
        at += n;
    }
    return (uint32_t)(to - p);
}

static bool chunk_bytes_good(const struct dsdn_file *f)
{
    uint32_t n = f->chunk_bytes;
    if (f->size <= DSDN_FILE_INSIDE) return n == 0 && !f->large;
    if (f->large) return n && n % DSDN_LEAF_BYTES == 0 && all_chunks(f) <= DSDN_FILE_CHUNKS_MAX;
    if (f->erasure.data) { /* the last segment must have room for text */
        bool whole = !f->enc || (n - 1) % DSDN_FILE_SEGMENT >= DSDN_FILE_TAG;
        return n >= PIECE_MIN && n <= DSDN_CHUNK_MAX && whole && all_chunks(f) <= DSDN_FILE_CHUNKS_MAX;
    }
    return n >= CHUNK_MIN && n <= DSDN_CHUNK_MAX && (n & (n - 1)) == 0 &&
           data_chunks(f) < DSDN_FILE_CHUNKS_MAX;
}

int dsdn_file_read_manifest(uint8_t *chunk, uint32_t len, uint32_t object_chunks,
                            struct dsdn_file_cipher *cipher, struct dsdn_file *f, struct dsdn_view *inside,
                            struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    uint32_t head = head_read(chunk, len, &why);
    *f = (struct dsdn_file){.enc = head ? chunk[9] : 0};
    *inside = (struct dsdn_view){0};
    if (!head) return dsdn_fail(error, why.code, "%s", why.message);
    if (f->enc && !cipher)
        return dsdn_fail(error, DSDN_E_NOT_FOUND, "the file is encrypted; its key is needed");
    uint8_t *p = chunk + head;
    len = f->enc ? open_all(cipher, p, len - head) : len - head;
    if (!len)
        return dsdn_fail(error, DSDN_E_CHECKSUM, "the manifest cannot be decrypted with the file's key");
    if (len < FIELDS || len < (uint32_t)FIELDS + p[12] + p[13] || p[14] || p[15])
        return dsdn_fail(error, DSDN_E_MALFORMED, "the fields of the manifest are damaged");
    const uint8_t *name = p + FIELDS, *type = name + p[12];
    uint32_t front = (uint32_t)FIELDS + p[12] + p[13];
    struct dsdn_file said = {.size = dsdn_load64(p), .chunk_bytes = dsdn_load32(p + 8), .enc = f->enc};
    dsdn_file_head_layout(chunk, &said);
    if (!chunk_bytes_good(&said) || len - front != (said.chunk_bytes ? 0 : said.size) ||
        dsdn_file_chunks(&said) != object_chunks)
        return dsdn_fail(error, DSDN_E_MALFORMED,
                         "the manifest gives size %llu and chunk size %u, but the object's chunk count is %u",
                         (unsigned long long)said.size, said.chunk_bytes, object_chunks);
    int rc = dsdn_file_name_check((const char *)name, p[12], error);
    if (rc) return rc;
    if (!type_good(type, p[13]))
        return dsdn_fail(error, DSDN_E_MALFORMED, "the type in the manifest is not a media type");
    memcpy(said.hash, p + 16, 32);
    memcpy(said.name, name, p[12]);
    memcpy(said.type, type, p[13]);
    if (!said.chunk_bytes) {
        uint8_t hash[32];
        dsdn_sha256(p + front, (size_t)said.size, hash);
        if (!dsdn_equal32(hash, said.hash))
            return dsdn_fail(error, DSDN_E_CHECKSUM,
                             "the file does not match the hash in its manifest");
        *inside = (struct dsdn_view){p + front, (size_t)said.size};
    }
    *f = said;
    return DSDN_OK;
}
