/* upload_read.c: a file is read for the first time: what it consists of, and that this is one state of it. */
#include "products/storage/files/upload_private.h"

#include <sodium.h>
#include <stdlib.h>

enum { LOOK_LEAVES = 16 /* of the second look, in one step */, BANDS_BYTES = 32 << 20 };

void upload_read_anew(struct dsdn_upload *u)
{
    hash_thread_free(u->hasher);
    midstate_file_free(u->midstates);
    u->hasher = u->may_use_thread ? hash_thread_new(u->r.file.size) : NULL;
    u->midstates = midstate_file_new(u->journal);
    dsdn_sha256_init(&u->whole);
    u->phase = DSDN_UPLOAD_READING;
    u->index = u->look_index = dsdn_file_manifests(&u->r.file);
    u->look_leaf = u->survey = u->rounds = u->streak = u->declare = u->next = 0;
    u->through = u->survey_ms = 0;
    u->declare_ms = u->now_ms + UPLOAD_SURVEY_MS;
    u->rechecks = u->changing = u->submitted = u->fresh = u->object = u->in_vain = u->full = false;
    u->inherited = false;
}

int upload_parity_reset(struct dsdn_upload *u, struct dsdn_error *error)
{
    const struct dsdn_file *f = &u->r.file;
    uint32_t pieces = (uint32_t)f->erasure.data + f->erasure.parity;
    bool needed = pieces && f->chunk_bytes;
    dsdn_parity_free(u->make.parity);
    dsdn_bands_free(u->make.bands);
    dsdn_make_forget(&u->make);
    u->make.parity = needed && !f->large ? dsdn_parity_new(f) : NULL;
    u->make.bands = needed && f->large ? dsdn_bands_new(f->erasure.data, pieces, BANDS_BYTES) : NULL;
    if (u->make.bands && u->slot_cnt < pieces) u->slot_cnt = pieces; /* so that they share the bands */
    if (u->make.parity || u->make.bands || !needed) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the parity of a stripe");
}

/* Nothing of a public file can be sent before its end is known: that makes its name. */
int upload_read_begin(struct dsdn_upload *u, struct dsdn_error *error)
{
    struct dsdn_resume *r = &u->r;
    uint8_t key[32];
    upload_leaves_free(u);
    int rc = u->world.size(u->world.self, &r->file.size, error);
    if (!rc) rc = dsdn_file_cut_as(&r->file, u->layout, error);
    if (rc) return rc;
    if (r->file.chunk_bytes && u->chunk_bytes) r->file.chunk_bytes = u->chunk_bytes;
    if (dsdn_file_chunks(&r->file) > DSDN_FILE_CHUNKS_MAX)
        return dsdn_fail(error, DSDN_E_TOO_LARGE, "chunks of %u bytes are too small for this file",
                         r->file.chunk_bytes);
    if ((rc = dsdn_resume_room(r, dsdn_file_chunks(&r->file), error))) return rc;
    if ((rc = upload_parity_reset(u, error))) return rc;
    free(u->at);
    u->at = calloc(r->chunk_cnt, sizeof *u->at);
    dsdn_file_cipher_free(u->make.cipher);
    u->make.cipher = NULL;
    if (r->file.enc) {
        randombytes_buf(key, sizeof key);
        randombytes_buf(r->object, sizeof r->object);
        u->make.cipher = dsdn_file_cipher_new(r->file.enc, key, r->object);
    }
    if (!u->at || (r->file.enc && !u->make.cipher))
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for an upload");
    r->head_len = dsdn_file_head(r->file.enc, key, r->object, u->readers, u->reader_cnt, r->head);
    sodium_memzero(key, sizeof key);
    if (!r->head_len) return dsdn_fail(error, DSDN_E_USAGE, "one of the readers' keys is not an Ed25519 key");
    dsdn_file_head_set_layout(r->head, &r->file);
    r->read = false;
    u->early = r->file.enc && r->file.chunk_bytes && !u->read_first && !r->file.erasure.data &&
               !upload_is_streamed(u, 1);
    if (u->early) rc = dsdn_resume_write(u->io, u->journal, r, error);
    if (!rc) upload_read_anew(u);
    return rc;
}

int upload_read_recheck(struct dsdn_upload *u, struct dsdn_error *error)
{
    uint8_t hash[32];
    for (int i = 0; i < LOOK_LEAVES && u->through < u->r.file.size; i++) {
        uint64_t left = u->r.file.size - u->through;
        size_t len = left < DSDN_LEAF_BYTES ? (size_t)left : DSDN_LEAF_BYTES;
        int rc = u->world.read(u->world.self, u->through, u->make.text, len, error);
        if (rc) return rc;
        dsdn_sha256_update(&u->whole, u->make.text, len);
        u->through += len;
    }
    if (u->through < u->r.file.size) return DSDN_OK;
    dsdn_sha256_final(&u->whole, hash);
    if (!dsdn_equal32(hash, u->r.file.hash)) return upload_changes(u);
    u->rechecks = false;
    u->through = 0;
    return DSDN_OK;
}

void upload_read_leaf(struct dsdn_upload *u, uint32_t row, uint32_t leaf, struct dsdn_view text,
                      const uint8_t *bytes, uint32_t len)
{
    struct progress *p = &u->at[u->index + row];
    if (!leaf) {
        dsdn_sha256_init(&u->content[row]);
        p->sum = 0;
    }
    hash_thread_add(u->hasher, &(struct hash_job){.whole = &u->whole,
                                                  .text = text,
                                                  .content = &u->content[row],
                                                  .stored = {bytes, len},
                                                  .midstates = upload_midstates(u, u->index + row),
                                                  .leaf = leaf});
    if (u->early) p->sum = dsdn_crc32c(p->sum, text.bytes, text.len);
    u->through += text.len;
}

void upload_read_parity(struct dsdn_upload *u, uint32_t first, uint32_t cnt, uint32_t leaf,
                        const uint8_t *const *bytes)
{
    struct midstate_leaf leaves[DSDN_STRIPE_MAX] = {0};
    for (uint32_t i = 0; i < cnt; i++) {
        if (!leaf) dsdn_sha256_init(&u->content[first + i]);
        leaves[i] = (struct midstate_leaf){upload_midstates(u, u->index + first + i), bytes[i], NULL};
    }
    midstate_hash_leaves(&u->content[first], leaves, cnt, leaf, DSDN_LEAF_BYTES);
}

int upload_read_chunk(struct dsdn_upload *u, uint32_t row, struct dsdn_file_chunk *c,
                      struct dsdn_error *error)
{
    struct dsdn_file_chunk *known = &u->r.chunks[u->index];
    hash_thread_wait(u->hasher);
    struct dsdn_sha256 content = u->content[row];
    dsdn_sha256_final(&content, c->content);
    if (known->size && !dsdn_equal32(known->content, c->content)) return upload_changes(u);
    if (!known->size) {
        *known = *c;
        int rc = u->early ? dsdn_resume_note(u->io, u->journal, &u->r, u->index, error) : DSDN_OK;
        if (rc) {
            known->size = 0;
            return rc;
        }
    }
    u->index++;
    return DSDN_OK;
}

/* What was sent while the file was read is one state of it if every byte is still what it was. */
static int look_again(struct dsdn_upload *u, struct dsdn_error *error)
{
    for (int i = 0; i < LOOK_LEAVES && u->look_index < u->r.chunk_cnt; i++) {
        struct dsdn_view text;
        bool last;
        int rc = dsdn_make_text(&u->make, u->look_index, u->look_leaf, &text, &last, error);
        if (rc) return rc;
        u->look_sum = dsdn_crc32c(u->look_leaf++ ? u->look_sum : 0, text.bytes, text.len);
        if (!last) continue;
        if (u->look_sum != u->at[u->look_index].sum) return upload_changes(u);
        u->look_index++;
        u->look_leaf = 0;
    }
    return DSDN_OK;
}

static int finish(struct dsdn_upload *u, uint8_t *bytes, struct dsdn_error *error)
{
    struct dsdn_resume *r = &u->r;
    struct dsdn_file_chunk *c = &r->chunks[0];
    struct dsdn_sha256 whole = u->whole;
    uint8_t hashes[(DSDN_FILE_MANIFEST_MAX / DSDN_LEAF_BYTES + 1) * 32];
    uint64_t size;
    if (r->file.chunk_bytes) dsdn_sha256_final(&whole, r->file.hash);
    int rc = dsdn_make_manifest(&u->make, true, bytes, &c->size, error);
    if (!rc) rc = u->world.size(u->world.self, &size, error);
    if (rc) return rc;
    if (size != r->file.size) return DSDN_E_TRUNCATED;
    dsdn_sha256(bytes, c->size, c->content);
    dsdn_leaves_root(hashes, dsdn_make_hashes(bytes, c->size, hashes), c->leaf_root);
    for (uint32_t i = 1; i < dsdn_file_manifests(&r->file); i++) {
        r->chunks[i] = *c;
        r->chunks[i].index = i;
    }
    if (!r->file.enc) memcpy(r->object, c->content, 32); /* the same public file is the same object */
    r->read = true;
    rc = dsdn_resume_write(u->io, u->journal, r, error);
    r->read = !rc;
    return rc;
}

int upload_read_on(struct dsdn_upload *u, struct dsdn_error *error)
{
    if (u->early && u->look_index < u->r.chunk_cnt) return look_again(u, error);
    uint8_t *bytes = malloc(DSDN_FILE_MANIFEST_MAX);
    if (!bytes) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for an upload");
    int rc = finish(u, bytes, error);
    free(bytes);
    if (rc) {
        u->r.chunks[0].size = 0;
        return rc;
    }
    hash_thread_free(u->hasher);
    u->hasher = NULL;
    u->phase = DSDN_UPLOAD_SENDING;
    u->rounds = u->survey = 0; /* there is one chunk more to ask about */
    u->declare_ms = 0;
    if (!u->early && !u->listed) u->through = 0;
    return DSDN_OK;
}
