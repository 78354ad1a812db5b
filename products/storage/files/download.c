#include "products/storage/files/download.h"

#include "log/external_key.h"
#include "products/storage/files/hash_thread.h"
#include "sinks/output/output.h"

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>

enum { STEP = 1 << 20, STEP_LEAVES = STEP / DSDN_LEAF_BYTES };
enum { USUAL_LEAVES = 64, WIDE_LEAVES = 128 }; /* in all windows together */
enum { SLOTS_MAX = 32 };

struct slot {
    enum { FREE, FETCHING, CAME, CHECKED } state;
    struct dsdn_download_want want;
    int code;         /* of the fetch */
    bool decoded;     /* from other pieces of its stripe */
    uint32_t checked; /* leaves */
    uint32_t from,
        end; /* what is wanted of the bytes that the chunk holds; `from` moves on as they are written */
    size_t room;
    uint8_t hashes[DSDN_LEAVES_MAX * 32];
};

struct dsdn_download {
    struct dsdn_download_world world;
    struct dsdn_download_options o;
    char *folder;              /* if set, the file's name comes from the manifest */
    struct dsdn_output output; /* path "": the bytes go to world.write */
    uint32_t reader_cnt;
    bool known, whole, done, unusable;
    uint32_t object_chunks;
    struct dsdn_file file;
    struct dsdn_view inside;
    struct dsdn_file_cipher *cipher;
    struct dsdn_sha256 hash;
    struct hash_thread *hasher; /* may be NULL */
    uint64_t written, total;
    struct dsdn_view out;      /* what is to be written next: decrypted already */
    struct slot *source;       /* which has `out`; NULL: none, or the manifest */
    uint64_t ready, asked;     /* offsets in the file: the end of `out`, and of what has a window */
    uint32_t window;           /* leaves */
    uint32_t slot_cnt;
    uint32_t usual_cnt; /* slot_cnt before any widening */
    bool decodes;       /* which takes memory of its own, so only usual_cnt windows are fetched ahead */
    struct slot *slot;
};

/* ---- fetching and checking ---- */

/* The window of this slot is to be taken again. */
static void give_back(struct dsdn_download *d, struct slot *s)
{
    s->state = FREE;
    d->asked = d->ready;
}

static int fetch(struct dsdn_download *d, struct slot *s, struct dsdn_error *error)
{
    s->checked = 0;
    s->state = FETCHING;
    int rc = d->world.fetch(d->world.self, &s->want, error);
    if (rc) give_back(d, s);
    return rc;
}

/* Asks for the leaves that hold bytes [from, end) of the chunk as stored. */
static int slot_begin(struct dsdn_download *d, struct slot *s, uint32_t index, uint32_t from, uint32_t end,
                      struct dsdn_error *error)
{
    struct dsdn_download_want *w = &s->want;
    w->first = from / DSDN_LEAF_BYTES;
    w->leaf_cnt = (end + DSDN_LEAF_BYTES - 1) / DSDN_LEAF_BYTES - w->first;
    size_t len = (size_t)w->leaf_cnt * DSDN_LEAF_BYTES;
    if (s->room < len) {
        free(w->bytes);
        w->bytes = malloc(len);
        s->room = w->bytes ? len : 0;
        if (!w->bytes) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for chunk %u", index);
    }
    w->hashes = w->chunk.size <= DSDN_CHUNK_MAX ? s->hashes : NULL;
    w->id = (uint32_t)(s - d->slot);
    w->attempt = 0;
    w->wrong = UINT32_MAX;
    return fetch(d, s, error);
}

static uint32_t leaf_len(const struct dsdn_file_chunk *c, uint32_t leaf)
{
    uint32_t rest = c->size - leaf * DSDN_LEAF_BYTES;
    return rest < DSDN_LEAF_BYTES ? rest : DSDN_LEAF_BYTES;
}

/* Asks another holder, or gives up: the next step begins anew. */
static int again(struct dsdn_download *d, struct slot *s, uint32_t wrong, int code, struct dsdn_error *error)
{
    s->want.wrong = wrong;
    if (++s->want.attempt < d->o.attempts) return fetch(d, s, error);
    give_back(d, s);
    return dsdn_fail(error, code == DSDN_E_AGAIN ? DSDN_E_IO : code, "no node returned chunk %u %s",
                     s->want.chunk.index, code == DSDN_E_PROOF ? "as it was declared" : "at all");
}

/* Checks some leaves that came. */
static int check(struct dsdn_download *d, struct slot *s, struct dsdn_error *error)
{
    const struct dsdn_download_want *w = &s->want;
    uint32_t leaves = (w->chunk.size + DSDN_LEAF_BYTES - 1) / DSDN_LEAF_BYTES;
    uint8_t hash[32];
    if (s->decoded && s->code) {
        give_back(d, s);
        return dsdn_fail(error, DSDN_E_CHECKSUM, "chunk %u is missing, and the pieces that its owner stored do not decode to it",
                         w->chunk.index);
    }
    if (s->decoded || (!s->code && !w->hashes)) {
        s->state = CHECKED;
        return DSDN_OK;
    }
    if (s->code) return again(d, s, UINT32_MAX, s->code, error);
    if (!s->checked) {
        dsdn_leaves_root(s->hashes, leaves, hash);
        if (!dsdn_equal32(hash, w->chunk.leaf_root)) return again(d, s, UINT32_MAX, DSDN_E_PROOF, error);
    }
    for (int i = 0; i < STEP_LEAVES && s->checked < w->leaf_cnt; i++, s->checked++) {
        uint32_t leaf = w->first + s->checked;
        dsdn_leaf_hash(w->bytes + (size_t)s->checked * DSDN_LEAF_BYTES, leaf_len(&w->chunk, leaf), hash);
        if (!dsdn_equal32(hash, s->hashes + 32 * leaf)) return again(d, s, leaf, DSDN_E_PROOF, error);
    }
    if (s->checked == w->leaf_cnt) s->state = CHECKED;
    return DSDN_OK;
}

/* ---- the manifest ---- */

static int manifest_ask(struct dsdn_download *d, struct dsdn_error *error)
{
    struct slot *s = &d->slot[0];
    struct dsdn_file_chunk *c = &s->want.chunk;
    int rc = d->world.object(d->world.self, &d->object_chunks, error);
    if (!rc) rc = d->world.chunk(d->world.self, 0, c, s->want.key, error);
    if (rc) return rc;
    d->unusable = !c->size || c->size > DSDN_FILE_MANIFEST_MAX;
    if (d->unusable) return dsdn_fail(error, DSDN_E_FORMAT, "the object is not a file: its first chunk is too long");
    c->index = 0;
    return slot_begin(d, s, 0, 0, c->size, error);
}

/* The user did not choose this name, so a symbolic link there is not followed. */
static int prepare_in_folder(struct dsdn_download *d, struct dsdn_error *error)
{
    char path[PATH_MAX + 1];
    snprintf(path, sizeof path, "%s%s", d->folder, d->file.name);
    return dsdn_output_prepare(&d->output, d->o.io, path, d->o.replace ? DSDN_OUTPUT_REPLACE : 0, error);
}

static void choose_windows(struct dsdn_download *d)
{
    uint32_t pieces = dsdn_file_interleave(&d->file),
             leaves = (d->file.chunk_bytes - 1) / DSDN_LEAF_BYTES + 1;
    if (pieces > 1 && d->slot_cnt < 2 * pieces) d->slot_cnt = 2 * pieces;
    d->usual_cnt = d->slot_cnt;
    d->window = USUAL_LEAVES / d->slot_cnt < leaves ? USUAL_LEAVES / d->slot_cnt : leaves;
}

/* What the range needs, and where the file goes. */
static int range_begin(struct dsdn_download *d, struct dsdn_error *error)
{
    const struct dsdn_file *f = &d->file;
    if (d->o.offset > f->size || (d->o.offset && d->o.offset == f->size && d->o.len))
        return dsdn_fail(error, DSDN_E_USAGE, "the range begins at byte %llu, but the file's size is %llu",
                         (unsigned long long)d->o.offset, (unsigned long long)f->size);
    d->total = f->size - d->o.offset < d->o.len ? f->size - d->o.offset : d->o.len;
    d->whole = d->total == f->size;
    if (f->chunk_bytes)
        choose_windows(d);
    else if (d->total)
        d->out = (struct dsdn_view){d->inside.bytes + d->o.offset, (size_t)d->total};
    d->asked = d->ready = d->o.offset + d->out.len;
    dsdn_sha256_init(&d->hash);
    int rc = d->folder ? prepare_in_folder(d, error) : DSDN_OK;
    d->output.waiter = d->o.waiter;
    if (!rc && dsdn_download_path(d)) rc = dsdn_output_open(&d->output, f->enc != DSDN_FILE_PLAIN, error);
    if (rc) return rc;
    if (d->whole && d->o.may_use_thread) d->hasher = hash_thread_new(f->size);
    d->known = true;
    return DSDN_OK;
}

static int manifest_read(struct dsdn_download *d, struct dsdn_error *error)
{
    struct slot *s = &d->slot[0];
    uint32_t len = s->want.chunk.size;
    uint8_t key[32];
    int rc = DSDN_OK, enc = dsdn_file_enc_of(s->want.bytes, len);
    s->state = FREE; /* what fails here is read again by the next step */
    if (enc > 0 && !d->o.reader)
        return dsdn_fail(error, DSDN_E_NOT_FOUND, "the file is encrypted, and no key was given");
    if (enc > 0 && dsdn_key_require_seed(d->o.reader, "decrypt a private file", error)) return DSDN_E_USAGE;
    if (enc > 0) {
        rc = dsdn_file_unlock(s->want.bytes, len, d->o.object, d->o.reader, key, error);
        dsdn_file_cipher_free(d->cipher);
        d->cipher = rc ? NULL : dsdn_file_cipher_new((uint8_t)enc, key, d->o.object);
        sodium_memzero(key, sizeof key);
        if (!rc && !d->cipher) rc = dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a cipher");
    }
    if (!rc && enc > 0) d->reader_cnt = dsdn_file_reader_cnt(s->want.bytes);
    if (!rc)
        rc = dsdn_file_read_manifest(s->want.bytes, len, d->object_chunks, d->cipher, &d->file, &d->inside,
                                     error);
    d->unusable = rc && rc != DSDN_E_NO_MEMORY;
    return rc ? rc : range_begin(d, error);
}

/* ---- writing, in order ---- */

static int put(struct dsdn_download *d, struct dsdn_error *error)
{
    size_t len = d->out.len < STEP ? d->out.len : STEP;
    const char *path = dsdn_download_path(d);
    int rc = path ? dsdn_output_append(&d->output, (struct dsdn_view){d->out.bytes, len}, d->written, error)
                  : d->world.write(d->world.self, d->out.bytes, len, error);
    if (rc) return rc;
    for (size_t at = 0; d->whole && at < len; at += DSDN_LEAF_BYTES) {
        const struct dsdn_view text = {d->out.bytes + at, MIN(len - at, DSDN_LEAF_BYTES)};
        hash_thread_add(d->hasher, &(struct hash_job){.whole = &d->hash, .text = text});
    }
    d->written += len;
    d->out.bytes += len;
    d->out.len -= len;
    return DSDN_OK;
}

static uint64_t range_end(const struct dsdn_download *d)
{
    return d->o.offset + d->total;
}

/* The slot whose window has the byte at this offset of the file, or NULL.  *run: so many from there follow
 * each other in both. */
static struct slot *slot_with(const struct dsdn_download *d, uint64_t offset, uint32_t *run)
{
    if (offset == range_end(d)) return NULL;
    struct dsdn_file_place place = dsdn_file_place(&d->file, offset);
    for (struct slot *s = d->slot; s < d->slot + d->slot_cnt; s++) {
        if (s->state == FREE || s->want.chunk.index != place.index || place.at < s->from ||
            place.at >= s->end)
            continue;
        *run = s->end - place.at < place.run ? s->end - place.at : place.run;
        return s;
    }
    return NULL;
}

/* Makes the next bytes of a checked window ready: a segment of a private file, the whole run of a public one.
 */
static int next_bytes(struct dsdn_download *d, const struct slot *s, uint32_t run, struct dsdn_error *error)
{
    const struct dsdn_download_want *w = &s->want;
    uint32_t segment = s->from / DSDN_FILE_TEXT, at = segment * DSDN_FILE_SEGMENT,
             skip = s->from - segment * DSDN_FILE_TEXT;
    if (!d->file.enc) {
        d->out = (struct dsdn_view){w->bytes + (s->from - w->first * DSDN_LEAF_BYTES), run};
        return DSDN_OK;
    }
    uint32_t len = w->chunk.size - at < DSDN_FILE_SEGMENT ? w->chunk.size - at : DSDN_FILE_SEGMENT;
    uint8_t *bytes = w->bytes + (at - w->first * DSDN_LEAF_BYTES);
    if (!dsdn_file_open(d->cipher, w->chunk.index, segment, at + len == w->chunk.size, bytes, len))
        return dsdn_fail(error, DSDN_E_CHECKSUM,
                         "segment %u of chunk %u cannot be decrypted with the file's key", segment,
                         w->chunk.index);
    len -= DSDN_FILE_TAG;
    if (len > s->end - segment * DSDN_FILE_TEXT) len = s->end - segment * DSDN_FILE_TEXT;
    d->out = (struct dsdn_view){bytes + skip, len - skip};
    return DSDN_OK;
}

/* Sets `out`, if it is empty and the next bytes have come. */
static int prepare_out(struct dsdn_download *d, struct dsdn_error *error)
{
    uint32_t run = 0;
    if (d->out.len) return DSDN_OK;
    if (d->source && d->source->from == d->source->end) d->source->state = FREE;
    d->source = NULL;
    struct slot *s = slot_with(d, d->ready, &run);
    if (!s || s->state != CHECKED) return DSDN_OK;
    int rc = next_bytes(d, s, run, error);
    if (rc) return rc;
    d->source = s;
    s->from += (uint32_t)d->out.len;
    d->ready += d->out.len;
    if (d->asked < d->ready) d->asked = d->ready;
    return DSDN_OK;
}

static int write_some(struct dsdn_download *d, struct dsdn_error *error)
{
    uint64_t until = d->written + STEP;
    int rc = prepare_out(d, error);
    while (!rc && d->out.len && d->written < until) {
        rc = put(d, error);
        if (!rc) rc = prepare_out(d, error);
    }
    return rc;
}

static int finish(struct dsdn_download *d, struct dsdn_error *error)
{
    uint8_t hash[32];
    hash_thread_wait(d->hasher);
    struct dsdn_sha256 all = d->hash;
    dsdn_sha256_final(&all, hash);
    if (d->whole && !dsdn_equal32(hash, d->file.hash))
        return dsdn_fail(error, DSDN_E_CHECKSUM, "the file does not match the hash in its manifest");
    int rc = dsdn_download_path(d) ? dsdn_output_commit(&d->output, error) : DSDN_OK;
    d->done = !rc;
    return rc;
}

/* ---- the whole ---- */

static int take_next(struct dsdn_download *d, struct slot *s, struct dsdn_error *error)
{
    struct dsdn_file_place place = dsdn_file_place(&d->file, d->asked);
    uint32_t index = place.index, from, end;
    struct dsdn_file_part part = dsdn_file_part(&d->file, index);
    int rc = d->world.chunk(d->world.self, index, &s->want.chunk, s->want.key, error);
    if (rc) return rc;
    s->want.chunk.index = index;
    if (s->want.chunk.size != part.stored)
        return dsdn_fail(error, DSDN_E_MALFORMED, "chunk %u has size %u, but the manifest implies %u",
                         index, s->want.chunk.size, part.stored);
    uint64_t window = (uint64_t)d->window * dsdn_file_leaf_text(&d->file),
             window_end = (place.at / window + 1) * window;
    s->from = place.at;
    s->end = dsdn_file_held_before(&d->file, index, range_end(d));
    if (s->end > window_end) s->end = (uint32_t)window_end;
    dsdn_file_span(&d->file, index, s->from, s->end, &from, &end);
    return slot_begin(d, s, index, from, end, error);
}

/* A slot for the window at d->asked, or NULL if that has to wait. */
static struct slot *unused_slot(struct dsdn_download *d)
{
    uint32_t cnt = d->decodes && d->asked > d->ready ? d->usual_cnt : d->slot_cnt;
    for (struct slot *s = d->slot + cnt; s < d->slot + d->slot_cnt; s++) {
        if (s->state != FREE) continue;
        free(s->want.bytes);
        s->want.bytes = NULL;
        s->room = 0;
    }
    for (struct slot *s = d->slot; s < d->slot + cnt; s++)
        if (s->state == FREE) return s;
    return NULL;
}

static int step(struct dsdn_download *d, enum dsdn_download_next *next, struct dsdn_error *error)
{
    struct slot *came = NULL;
    uint32_t run = 0;
    *next = DSDN_DOWNLOAD_WORK;
    for (uint32_t i = 0; i < d->slot_cnt; i++) {
        struct slot *s = &d->slot[i];
        if (s->state == CAME && (!came || s->want.chunk.index < came->want.chunk.index)) came = s;
    }
    if (!d->known) {
        struct slot *s = &d->slot[0];
        if (s->state == FREE) return manifest_ask(d, error);
        if (s->state == CAME) return check(d, s, error);
        if (s->state == CHECKED) return manifest_read(d, error);
        *next = DSDN_DOWNLOAD_WAIT;
        return DSDN_OK;
    }
    while (slot_with(d, d->asked, &run)) d->asked += run;
    struct slot *unused = unused_slot(d);
    if (unused && d->asked < range_end(d)) return take_next(d, unused, error);
    struct slot *turn = slot_with(d, d->ready, &run);
    if (d->out.len || (turn && turn->state == CHECKED)) return write_some(d, error);
    if (came) return check(d, turn && turn->state == CAME ? turn : came, error);
    if (d->written == d->total) {
        int rc = finish(d, error);
        if (!rc) *next = DSDN_DOWNLOAD_DONE;
        return rc;
    }
    *next = DSDN_DOWNLOAD_WAIT;
    return DSDN_OK;
}

int dsdn_download_step(struct dsdn_download *d, enum dsdn_download_next *next, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    *next = DSDN_DOWNLOAD_DONE;
    if (d->done) return DSDN_OK;
    int rc = step(d, next, &why);
    if (rc == DSDN_E_AGAIN) {
        *next = DSDN_DOWNLOAD_WAIT;
        return DSDN_OK;
    }
    if (rc && error) *error = why;
    return rc;
}

/* ---- opening ---- */

int dsdn_download_open(const struct dsdn_download_options *o, const struct dsdn_download_world *world,
                       struct dsdn_download **out, struct dsdn_error *error)
{
    size_t len = o->path ? strlen(o->path) : 0;
    *out = NULL;
    struct dsdn_download *d = calloc(1, sizeof *d);
    if (!d) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a download");
    d->world = *world;
    d->o = *o;
    d->o.path = NULL;
    if (!d->o.attempts) d->o.attempts = 8;
    d->slot_cnt = !o->parallel ? 4 : o->parallel < DSDN_FILE_PARALLEL_MAX ? o->parallel : DSDN_FILE_PARALLEL_MAX;
    d->slot = calloc(SLOTS_MAX, sizeof *d->slot);
    bool folder = len && o->path[len - 1] == '/';
    if (folder) d->folder = strdup(o->path);
    int rc = !d->slot || (folder && !d->folder)
                 ? dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a download")
                 : DSDN_OK;
    if (!rc && len && !folder)
        rc = dsdn_output_prepare(&d->output, o->io, o->path, DSDN_OUTPUT_TYPED | (o->replace ? DSDN_OUTPUT_REPLACE : 0), error);
    if (rc)
        dsdn_download_free(d);
    else
        *out = d;
    return rc;
}

void dsdn_download_widen(struct dsdn_download *d)
{
    if (!d->known || !d->window) return;
    /* The first windows of an interleaved stripe show whether it needs decoding. */
    if (dsdn_file_interleave(&d->file) > 1 && d->written < (uint64_t)d->usual_cnt * DSDN_LEAF_BYTES) return;
    uint32_t most = dsdn_file_interleave(&d->file) > 1 ? SLOTS_MAX : DSDN_FILE_PARALLEL_MAX;
    d->slot_cnt = WIDE_LEAVES / d->window < most ? WIDE_LEAVES / d->window : most;
}

void dsdn_download_free(struct dsdn_download *d)
{
    if (!d) return;
    hash_thread_free(d->hasher);
    dsdn_output_close(&d->output);
    for (uint32_t i = 0; d->slot && i < d->slot_cnt; i++) free(d->slot[i].want.bytes);
    dsdn_file_cipher_free(d->cipher);
    free(d->slot);
    free(d->folder);
    free(d);
}

static void fetch_ended(struct dsdn_download *d, uint32_t id, int code, bool decoded)
{
    if (id >= d->slot_cnt || d->slot[id].state != FETCHING) return;
    d->slot[id].code = code;
    d->slot[id].decoded = decoded;
    d->decodes |= decoded && d->known;
    d->slot[id].state = CAME;
}

void dsdn_download_got(struct dsdn_download *d, uint32_t id, int code)
{
    fetch_ended(d, id, code, false);
}

void dsdn_download_decoded(struct dsdn_download *d, uint32_t id, int code)
{
    fetch_ended(d, id, code, true);
}

const char *dsdn_download_path(const struct dsdn_download *d)
{
    return d->output.path[0] ? d->output.path : NULL;
}

unsigned dsdn_download_warnings(const struct dsdn_download *d)
{
    return d->output.warnings;
}

bool dsdn_download_unusable(const struct dsdn_download *d)
{
    return d->unusable;
}

uint32_t dsdn_download_reader_cnt(const struct dsdn_download *d)
{
    return d->reader_cnt;
}

const struct dsdn_file *dsdn_download_file(const struct dsdn_download *d)
{
    return d->known ? &d->file : NULL;
}

void dsdn_download_written(const struct dsdn_download *d, uint64_t *written, uint64_t *total)
{
    *written = d->written;
    *total = d->total;
}
