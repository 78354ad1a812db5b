/* format.h: how a file lies in chunks (docs/formats/file.md): pure functions, no file and no socket.
 *
 *     chunk 0      manifest: the file key, locked for each reader; name, type, size, hash; a file of up to 1
 * MiB itself chunk 1..n   the bytes of a larger file, chunk_bytes each as stored, the last one perhaps
 * shorter
 *
 * An erasure-coded file has several copies of the manifest, and then stripes of data and parity pieces of one size.
 * In a large file (manifest version 3), chunks have up to 4 GiB, and a stripe's data pieces take the leaves in turn.
 *
 * Public files are stored as they are.  Private ones are cut into texts of 65,520 bytes, each stored as a
 * segment of 65,536 with its tag, so four make a leaf and every place follows from arithmetic: a range of a
 * file is a range of leaves, and whoever has these can open them.
 *
 * A key is made for one attempt at one file and never for a second: the nonce of a segment is its place, so
 * two texts under one key would meet one nonce.  What was sealed may leave the process only if it is what was
 * sealed before. */
#ifndef DSDN_STORAGE_FILES_FORMAT_FORMAT_H
#define DSDN_STORAGE_FILES_FORMAT_FORMAT_H

#include "log/chunk_tree.h"
#include "log/error.h"
#include "log/sign.h"

#define DSDN_FILE_SEGMENT     65536u /* bytes of a full segment as stored */
#define DSDN_FILE_TEXT        65520u /* ... of which are the file's */
#define DSDN_FILE_TAG         16u
#define DSDN_FILE_INSIDE      (1u << 20) /* files up to this size lie in their manifest */
#define DSDN_FILE_NAME_MAX    255u       /* bytes, UTF-8 */
#define DSDN_FILE_TYPE_MAX    127u       /* bytes, visible ASCII */
#define DSDN_FILE_READERS_MAX 64u
#define DSDN_FILE_CHUNKS_MAX  (1u << 18) /* 16 TiB, or 1 PiB in large chunks */
#define DSDN_FILE_LOCK        80u        /* bytes of a locked file key */
#define DSDN_FILE_HEAD_MAX    (48u + DSDN_FILE_READERS_MAX * DSDN_FILE_LOCK)
/* The longest chunk 0: head, fields, file, and the tags of 17 segments. */
#define DSDN_FILE_MANIFEST_MAX                                                                               \
    (DSDN_FILE_HEAD_MAX + 48u + DSDN_FILE_NAME_MAX + DSDN_FILE_TYPE_MAX + DSDN_FILE_INSIDE +                 \
     17u * DSDN_FILE_TAG)

/* Field `enc` of ObjectDeclared. */
enum dsdn_file_enc { DSDN_FILE_PLAIN = 0, DSDN_FILE_XCHACHA = 1, DSDN_FILE_AES = 2 };

/* An erasure code: the pieces of a stripe.  Zeros: the file is stored as copies. */
struct dsdn_file_erasure {
    uint8_t data, parity;
};

/* What a manifest says of its file. */
struct dsdn_file {
    uint64_t size;        /* bytes of the file */
    uint32_t chunk_bytes; /* of a full chunk as stored; 0: the file lies in chunk 0 */
    uint8_t enc;          /* enum dsdn_file_enc */
    uint8_t hash[32];     /* SHA-256 of the file */
    struct dsdn_file_erasure erasure;
    char name[DSDN_FILE_NAME_MAX + 1];
    char type[DSDN_FILE_TYPE_MAX + 1]; /* "image/png", or "" when nobody said */
    bool large;                        /* manifest version 3 */
};

/* A chunk as the log declares it. */
struct dsdn_file_chunk {
    uint32_t index;        /* its place in the object */
    uint32_t size;         /* bytes as stored */
    uint8_t content[32];   /* SHA-256 of these */
    uint8_t leaf_root[32]; /* log/chunk_tree.h */
};

/* ---- where a byte lies ---- */

/* dsdn_file_cut sets chunk_bytes from size: up to 1 GiB 16 MiB, up to 16 GiB 32 MiB, else 64.  A coded file is spread evenly over
 * whole stripes, in pieces of at most 16 MiB unless that would be too many.  TOO_LARGE. */
int dsdn_file_cut(struct dsdn_file *file, struct dsdn_error *error);

/* Writers choose among a few layouts, so that the object of a public file can be found from its content.  Layout 0 is that of
 * dsdn_file_cut.  The others limit a chunk to 64 MiB, 128 MiB and so on, up to DSDN_CHUNK_LARGE_MAX. */
#define DSDN_FILE_LAYOUTS 8u
uint32_t dsdn_file_layout_limit(uint32_t layout);

/* dsdn_file_cut_as makes the file large, in the fewest equal chunks that the layout allows, if that saves chunks.  TOO_LARGE. */
int dsdn_file_cut_as(struct dsdn_file *file, uint32_t layout, struct dsdn_error *error);

/* dsdn_file_interleave: over how many chunks consecutive leaves of the file are spread. */
static inline uint32_t dsdn_file_interleave(const struct dsdn_file *file)
{
    return file->large && file->erasure.data ? file->erasure.data : 1;
}

/* dsdn_file_leaf_text: the bytes of the file in a full leaf. */
static inline uint32_t dsdn_file_leaf_text(const struct dsdn_file *file)
{
    return file->enc ? DSDN_LEAF_BYTES / DSDN_FILE_SEGMENT * DSDN_FILE_TEXT : DSDN_LEAF_BYTES;
}

/* dsdn_file_erasure_check: USAGE unless there is at least one piece of each kind, and at most 16 in all. */
int dsdn_file_erasure_check(uint64_t data, uint64_t parity, struct dsdn_error *error);

/* dsdn_file_manifests: so many chunks at the start of the object are the manifest.  A coded file has one more than parity pieces. */
static inline uint32_t dsdn_file_manifests(const struct dsdn_file *file)
{
    return 1u + file->erasure.parity;
}

/* dsdn_file_piece: the erasure record of a chunk; zeros if the file is not coded.  From row k on a piece is parity. */
struct dsdn_file_piece {
    uint8_t k, n, row;
};
struct dsdn_file_piece dsdn_file_piece(const struct dsdn_file *file, uint32_t index);

/* dsdn_file_parallel: how many chunks an upload keeps in memory on a long link, if it would otherwise keep `usual`. */
enum { DSDN_FILE_PARALLEL_MAX = 16, DSDN_FILE_PARALLEL_BYTES = 128 << 20 };
static inline uint32_t dsdn_file_parallel(const struct dsdn_file *file, uint32_t usual)
{
    uint32_t fit = file->chunk_bytes ? DSDN_FILE_PARALLEL_BYTES / file->chunk_bytes : 0;
    return fit < usual ? usual : fit < DSDN_FILE_PARALLEL_MAX ? fit : DSDN_FILE_PARALLEL_MAX;
}

/* dsdn_file_chunks: how many chunks the object has, the manifest among them. */
uint32_t dsdn_file_chunks(const struct dsdn_file *file);

/* dsdn_file_stored: bytes of all its chunks, the manifest behind a head of head_len among them. */
uint64_t dsdn_file_stored(const struct dsdn_file *file, uint32_t head_len);

/* What a chunk after the manifests holds of the file: nothing, if it is parity. */
struct dsdn_file_part {
    uint64_t offset; /* of its first byte in the file */
    uint32_t len;    /* bytes of the file */
    uint32_t padded; /* len, and the zeros that give a data piece its full size */
    uint32_t stored; /* bytes of the chunk */
};
struct dsdn_file_part dsdn_file_part(const struct dsdn_file *file, uint32_t index);

/* Where a byte of the file lies.  Only for files outside of their manifest. */
struct dsdn_file_place {
    uint32_t index; /* of the chunk */
    uint32_t at;    /* among the bytes of the file that the chunk holds */
    uint32_t run;   /* from there, so many follow each other in the file too, unless it ends */
};
struct dsdn_file_place dsdn_file_place(const struct dsdn_file *file, uint64_t offset);

/* dsdn_file_held_before: how many of the file's first `offset` bytes a data chunk holds. */
uint32_t dsdn_file_held_before(const struct dsdn_file *file, uint32_t index, uint64_t offset);

/* dsdn_file_span: which bytes of a chunk as stored, *from up to *end, must be there to read bytes [from, end)
 * of what it holds: whole segments of a private file. */
void dsdn_file_span(const struct dsdn_file *file, uint32_t index, uint32_t text_from, uint32_t text_end,
                    uint32_t *from, uint32_t *end);

/* ---- names ---- */

/* dsdn_file_name_check: a name is 1 to 255 bytes of UTF-8, not "." or "..", without a slash of either kind or
 * a character that acts (log/typed.h): so it stays in one folder and may be shown.
 * MALFORMED with the cause. */
int dsdn_file_name_check(const char *name, size_t len, struct dsdn_error *error);

/* ---- encryption ---- */

/* The cipher of one file: file key and object.  One thread at a time. */
struct dsdn_file_cipher;
/* enc is not DSDN_FILE_PLAIN.  NULL: no memory, or a cipher that does not exist.  Freeing wipes the key. */
struct dsdn_file_cipher *dsdn_file_cipher_new(uint8_t enc, const uint8_t key[32], const uint8_t object[32]);
void dsdn_file_cipher_free(struct dsdn_file_cipher *cipher);

/* dsdn_file_seal encrypts one segment: len (1 to DSDN_FILE_TEXT) bytes of text become len + 16 at out, which
 * is text itself or does not touch it.  `last`: it is the last one of its chunk.  dsdn_file_open does the
 * reverse in place: len counts the tag; false when anything differs: the bytes are then zeros. */
void dsdn_file_seal(struct dsdn_file_cipher *cipher, uint32_t chunk, uint32_t segment, bool last,
                    const uint8_t *text, uint32_t len, uint8_t *out);
bool dsdn_file_open(struct dsdn_file_cipher *cipher, uint32_t chunk, uint32_t segment, bool last,
                    uint8_t *bytes, uint32_t len);

/* ---- the manifest ---- */

/* dsdn_file_head writes the head of a manifest: for a private file its key, locked for the cnt (1 to 64)
 * Ed25519 keys in `readers`, one behind the other, the owner's first.  Two heads of one key differ, so who
 * needs the same chunk again keeps the head.  Public: key, object and readers are NULL, cnt 0.  Returns its
 * length; 0: one of the readers is no key. */
uint32_t dsdn_file_head(uint8_t enc, const uint8_t *key, const uint8_t *object, const uint8_t *readers,
                        uint32_t cnt, uint8_t head[DSDN_FILE_HEAD_MAX]);

/* dsdn_file_head_set_erasure makes a head that of a coded file, and dsdn_file_head_erasure reads the code back. */
void dsdn_file_head_set_erasure(uint8_t *head, struct dsdn_file_erasure erasure);
struct dsdn_file_erasure dsdn_file_head_erasure(const uint8_t *head);

/* These write the version and the code of a file that has been cut into its head, and read them back. */
void dsdn_file_head_set_layout(uint8_t *head, const struct dsdn_file *file);
void dsdn_file_head_layout(const uint8_t *head, struct dsdn_file *file);

/* dsdn_file_manifest writes chunk 0 behind a head.  `inside`: the file itself when chunk_bytes is 0.  out has
 * room for DSDN_FILE_MANIFEST_MAX bytes.  cipher is NULL for public files.  Returns the length. */
uint32_t dsdn_file_manifest(const struct dsdn_file *file, const uint8_t *head, uint32_t head_len,
                            const uint8_t *inside, struct dsdn_file_cipher *cipher, uint8_t *out);

/* dsdn_file_unlock finds the key of a private file in chunk 0 with a reader's key.  NOT_FOUND: the file is
 * not for this reader. MALFORMED, FORMAT: no manifest.  PROOF: a key is there, and it is not this object's.
 * For a public file key is zeros. */
int dsdn_file_unlock(const uint8_t *chunk, uint32_t len, const uint8_t object[32],
                     const struct dsdn_sign_key *reader, uint8_t key[32], struct dsdn_error *error);

/* dsdn_file_read_manifest reads chunk 0, in place, and checks everything that can be checked without the
 * other chunks: names without paths, sizes that fit.  object_chunks: chunk_count of the object.  *inside is
 * the file when chunk_bytes is 0 (its hash is checked too), a view into chunk.  cipher is NULL for public
 * files.  MALFORMED, FORMAT, CHECKSUM. */
int dsdn_file_read_manifest(uint8_t *chunk, uint32_t len, uint32_t object_chunks,
                            struct dsdn_file_cipher *cipher, struct dsdn_file *file, struct dsdn_view *inside,
                            struct dsdn_error *error);

/* dsdn_file_reader_cnt: for how many keys a manifest's head holds the file key. */
static inline uint32_t dsdn_file_reader_cnt(const uint8_t *head)
{
    return head[10];
}

/* dsdn_file_enc_of: which cipher a manifest names; -1 when it is none. */
int dsdn_file_enc_of(const uint8_t *chunk, uint32_t len);

#endif
