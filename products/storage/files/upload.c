#include "products/storage/files/upload_private.h"

#include "log/external_key.h"
#include "products/storage/files/declare.h"

#include <errno.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>

enum {
    STEP_LEAVES = 4,    /* encrypted in one step */
    SURVEY = 4096,      /* chunks that one step asks the state about */
    DECLARE_MS = 60000, /* what the log does not have by then is declared again */
    RESEND_MS = 300000, /* what no node has live by then is sent again ... */
    RESUME_MS = 30000,  /* ... or by then, when an earlier process sent it to who knows whom */
    PURGED_MS = 30000,  /* ... or so long after its assignment, if the node may have purged it before */
    RETRY_MS = 1000,    /* doubled each time that all nodes of a chunk failed ... */
    RETRY_STEPS = 6,    /* ... this often */
    UNASSIGNED_LARGE = 2,
    CHANGES = 5 /* so often in a row a file may change before the caller hears of it */
};

static int room_for(struct slot *s, size_t len, struct dsdn_error *error)
{
    if (s->room >= len) return DSDN_OK;
    free(s->bytes);
    s->bytes = malloc(len);
    s->room = s->bytes ? len : 0;
    return s->bytes ? DSDN_OK : dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a chunk of %zu bytes", len);
}

/* ---- a file that changed ---- */

/* Begins anew, once no parcel is under way.  What was declared of a private file goes first: after a kill in
 * between the journal is still there, and leads here again.  A public object stays: it may be there since an
 * earlier upload. */
static int begin_anew(struct dsdn_upload *u, enum dsdn_upload_next *next, struct dsdn_error *error)
{
    *next = DSDN_UPLOAD_WAIT;
    for (uint32_t i = 0; i < u->slot_cnt; i++)
        if (u->slot[i].state == SENDING) return DSDN_OK;
    for (uint32_t i = 0; i < u->slot_cnt;
         i++) { /* another text under the old key: it must not be left anywhere */
        if (u->slot[i].bytes) sodium_memzero(u->slot[i].bytes, u->slot[i].room);
        u->slot[i].state = FREE;
    }
    if ((u->phase != DSDN_UPLOAD_READING || u->early) && u->r.file.enc) {
        struct dsdn_upload_seen seen = {.object = false};
        struct dsdn_view bundle;
        uint64_t nonce;
        int rc = u->world.look(u->world.self, u->r.object, &u->r.chunks[0], &seen, error);
        /* An earlier process's declaration may still be on its way.  Repeating it makes the deletion valid either way. */
        if (!rc && u->inherited && !seen.object && !seen.deleted && !u->submitted) {
            rc = u->world.nonce(u->world.self, &nonce, error);
            if (!rc) rc = dsdn_declare(u->builder, &u->r, u->key, nonce, true, NULL, 0, &bundle, error);
            if (!rc) rc = u->world.submit(u->world.self, bundle.bytes, bundle.len, error);
            u->submitted = !rc;
        }
        if (!rc && (seen.object || u->submitted)) {
            rc = u->world.nonce(u->world.self, &nonce, error);
            if (!rc) rc = dsdn_declare_gone(u->builder, &u->r, u->key, nonce, &bundle, error);
            if (!rc) rc = u->world.submit(u->world.self, bundle.bytes, bundle.len, error);
        }
        if (rc) return rc;
    }
    if (u->io->unlink(u->io->self, u->journal) && errno != ENOENT)
        return dsdn_fail_errno(error, errno, "cannot remove %s", u->journal);
    int rc = upload_read_begin(u, error);
    *next = DSDN_UPLOAD_WORK;
    if (!rc && u->changed && u->changed % CHANGES == 0)
        return dsdn_fail(error, DSDN_E_INCOMPLETE,
                         "the file changed %u times while it was read; nothing of it is stored", u->changed);
    return rc;
}

/* ---- who gets a chunk ---- */

/* The next of those who may get a chunk, and one that answers if there is any.  Returns its place. */
static uint32_t choose(const struct dsdn_upload *u, const struct progress *p,
                       const struct dsdn_upload_seen *seen, bool *answers)
{
    for (uint32_t i = 0; i < seen->node_cnt; i++) {
        uint32_t at = (p->tries + i) % seen->node_cnt;
        *answers = !away_avoided(&u->away, dsdn_load64(seen->node[at]), u->now_ms);
        if (*answers) return at;
    }
    return seen->node_cnt ? p->tries % seen->node_cnt : 0;
}

/* A file of one chunk is small, and goes to all that are to have it: whoever has the bytes need not wait
 * until the log says where they can be fetched.  Returns the place of the next one that answers, or the end.
 */
static uint32_t choose_another(const struct dsdn_upload *u, const struct slot *s,
                               const struct dsdn_upload_seen *seen)
{
    for (uint32_t at = 0; at < seen->node_cnt; at++) {
        uint64_t node = dsdn_load64(seen->node[at]);
        uint32_t i = 0;
        while (i < s->took_cnt && s->took[i] != node) i++;
        if (i == s->took_cnt && !away_listed(&u->away, node)) return at;
    }
    return seen->node_cnt;
}

/* ---- what the log says ---- */

/* Whoever took the bytes before the log had the chunk is not among those that it came to assign: nodes came
 * or went meanwhile.  Nobody else can bring the bytes. */
static bool given_to_another(const struct progress *p, const struct dsdn_upload_seen *seen)
{
    if (!p->given || !seen->assigned || seen->node_cnt > seen->assigned) return false;
    for (uint8_t i = 0; i < seen->assigned; i++)
        if (dsdn_load64(seen->node[i]) == p->given) return false;
    return true;
}

/* A node has one file for each content.  Until a chunk is assigned, the deletion of an equal one erases that file.
 * No other chunk is equal to a private one. */
static bool may_be_purged(const struct dsdn_upload *u, const struct progress *p, const struct dsdn_upload_seen *seen)
{
    return !u->r.file.enc && p->promised && seen->assigned;
}

/* A piece's node depends on where the others go.  And nodes take only a few large chunks that the log has not
 * given them. */
static bool awaits_assignment(const struct dsdn_upload *u, uint32_t index)
{
    return u->r.file.erasure.data || (index > UNASSIGNED_LARGE && upload_is_streamed(u, index));
}

static int look(struct dsdn_upload *u, uint32_t index, struct dsdn_upload_seen *seen,
                struct dsdn_error *error)
{
    struct progress *p = &u->at[index];
    memset(seen, 0, sizeof *seen);
    int rc = u->world.look(u->world.self, u->r.object, &u->r.chunks[index], seen, error);
    if (rc) return rc;
    if (seen->conflict)
        return dsdn_fail(error, DSDN_E_EXISTS, "different content is already declared as chunk %u of this object", index);
    if (seen->object && seen->rf && seen->rf != u->r.rf)
        return dsdn_fail(error, DSDN_E_EXISTS, "%.200s: the file is already stored with --copies %u, not %u",
                         u->r.file.name, seen->rf, u->r.rf);
    if (seen->deleted && u->object)
        return dsdn_fail(error, DSDN_E_NOT_FOUND, "the file was deleted while it was uploaded");
    if (seen->deleted && u->r.file.enc)
        u->changing = true; /* before this process began: the name of a private object is used up */
    if (awaits_assignment(u, index)) seen->node_cnt = seen->assigned;
    u->object = seen->object;
    p->declared = seen->declared;
    p->live = seen->declared ? seen->live : 0;
    p->planned = seen->planned;
    if (seen->node_cnt && p->unplaced) {
        p->unplaced = false;
        p->again_ms = 0;
        u->placed = true;
    }
    bool answers;
    p->awaits = seen->node_cnt ? dsdn_load64(seen->node[choose(u, p, seen, &answers)]) : 0;
    p->lapse_min = (uint32_t)((seen->lapse_ms + 59999) / 60000);
    if (p->live) upload_leaves_trim(u, index);
    if (!u->r.sent[index] || p->live || p->busy) return DSDN_OK;
    if (!p->again_ms) p->again_ms = u->now_ms + RESUME_MS;
    if (may_be_purged(u, p, seen) && p->again_ms > u->now_ms + PURGED_MS) p->again_ms = u->now_ms + PURGED_MS;
    if (p->again_ms > u->now_ms && !given_to_another(p, seen)) return DSDN_OK;
    u->r.sent[index] = 0;
    p->again_ms = 0;
    return DSDN_OK;
}

/* "Stored" is true when a whole round found every chunk stored, without another one in between. */
static int survey(struct dsdn_upload *u, struct dsdn_error *error)
{
    uint32_t cnt = u->r.chunk_cnt;
    for (uint32_t i = 0; i < SURVEY && u->streak < cnt; i++) {
        struct dsdn_upload_seen seen;
        int rc = u->r.chunks[u->survey].size ? look(u, u->survey, &seen, error)
                                             : DSDN_OK; /* else it is not read yet */
        if (rc) return rc;
        u->streak = u->at[u->survey].live >= u->r.rf ? u->streak + 1 : 0;
        if (++u->survey < cnt) continue;
        u->survey = 0;
        u->rounds++;
        u->survey_ms = u->now_ms + UPLOAD_SURVEY_MS;
        break;
    }
    return DSDN_OK;
}

/* Submits the next bundle of what was read, the log does not have, and was not said lately; with the object,
 * as long as the log has none: a bundle before may be lost.  *done: that was all.  What is read within a
 * second shares a bundle. */
static int declare(struct dsdn_upload *u, bool *done, struct dsdn_error *error)
{
    uint32_t chunks[DSDN_DECLARE_MAX], cnt = 0, i = u->declare;
    for (; i < u->r.chunk_cnt && cnt < DSDN_DECLARE_MAX; i++)
        if (u->r.chunks[i].size && !u->at[i].declared && u->at[i].say_ms <= u->now_ms) chunks[cnt++] = i;
    *done = i == u->r.chunk_cnt;
    u->declare = *done ? 0 : i;
    if (*done) u->declare_ms = u->now_ms + UPLOAD_SURVEY_MS;
    if (!cnt) return DSDN_OK;
    struct dsdn_view bundle;
    uint64_t nonce;
    int rc = u->world.nonce(u->world.self, &nonce, error);
    if (!rc) rc = dsdn_declare(u->builder, &u->r, u->key, nonce, !u->object, chunks, cnt, &bundle, error);
    if (!rc) rc = u->world.submit(u->world.self, bundle.bytes, bundle.len, error);
    if (rc) {
        u->declare = 0;
        u->declare_ms = u->now_ms + RETRY_MS;
        return rc;
    }
    u->submitted = true;
    while (cnt) u->at[chunks[--cnt]].say_ms = u->now_ms + DECLARE_MS;
    return DSDN_OK;
}

/* ---- chunks ---- */

static void slot_free(struct dsdn_upload *u, struct slot *s)
{
    u->at[s->parcel.chunk.index].busy = false;
    upload_leaves_trim(u, s->parcel.chunk.index);
    s->state = FREE;
}

/* A chunk that is whole goes, unless it was only read: for a name that the end of the file makes, or because
 * a node has it. */
static void slot_filled(struct dsdn_upload *u, struct slot *s)
{
    if (u->phase == DSDN_UPLOAD_READING && (!u->early || u->r.sent[s->parcel.chunk.index]))
        slot_free(u, s);
    else
        s->state = READY;
}

static int slot_scan(struct dsdn_upload *u, struct slot *s, struct dsdn_error *error)
{
    uint32_t index = s->parcel.chunk.index;
    const struct progress *p = &u->at[index];
    int rc = p->leaves ? DSDN_OK : upload_scan(u, index, s->bytes, error);
    if (rc || u->changing || !p->leaves) return rc;
    s->parcel.chunk = u->r.chunks[index];
    s->leaves = p->leaves->cnt;
    slot_filled(u, s);
    return DSDN_OK;
}

/* Makes the next leaves of a chunk in memory. */
static int slot_fill(struct dsdn_upload *u, struct slot *s, struct dsdn_error *error)
{
    struct dsdn_file_chunk *c = &s->parcel.chunk;
    uint32_t leaves = (c->size + DSDN_LEAF_BYTES - 1) / DSDN_LEAF_BYTES, len;
    struct dsdn_view text;
    uint8_t root[32];
    int rc = DSDN_OK;
    bool reads = u->phase == DSDN_UPLOAD_READING, manifest = c->index < dsdn_file_manifests(&u->r.file), ready = true;
    if (!s->leaves) rc = dsdn_make_prepare(&u->make, c->index, s->bytes, &ready, error);
    if (rc || !ready) return rc;
    if (manifest) {
        rc = dsdn_make_manifest(&u->make, false, s->bytes, &len, error);
        if (!rc) s->leaves = dsdn_make_hashes(s->bytes, len, s->hashes);
    }
    for (int i = 0; i < STEP_LEAVES && s->leaves < leaves && !rc; i++) {
        uint8_t *at = s->bytes + (reads && !u->early ? 0 : (size_t)s->leaves * DSDN_LEAF_BYTES);
        rc = dsdn_make_leaf(&u->make, c->index, s->leaves, at, &len, &text, error);
        if (rc) break;
        if (reads) upload_read_leaf(u, 0, s->leaves, text, at, len);
        dsdn_leaf_hash(at, len, s->hashes + 32 * s->leaves++);
    }
    if (rc || s->leaves < leaves) return rc;
    dsdn_leaves_root(s->hashes, leaves, root); /* of equal bytes only */
    if (reads) {
        memcpy(c->leaf_root, root, 32);
        rc = upload_read_chunk(u, 0, c, error);
        if (rc || u->changing) return rc;
    } else if (!dsdn_equal32(root, c->leaf_root)) {
        return upload_changes(u);
    } else if (!manifest) {
        u->through += dsdn_file_part(&u->r.file, c->index).len;
    }
    slot_filled(u, s);
    return DSDN_OK;
}

static int slot_send(struct dsdn_upload *u, struct slot *s, struct dsdn_error *error)
{
    uint32_t index = s->parcel.chunk.index;
    struct progress *p = &u->at[index];
    struct dsdn_upload_seen seen;
    int rc = look(u, index, &seen, error);
    if (rc) return rc;
    bool answers = true;
    uint32_t at = p->live || !seen.node_cnt ? seen.node_cnt
                  : s->took_cnt             ? choose_another(u, s, &seen)
                                            : choose(u, p, &seen, &answers);
    if (at == seen.node_cnt) {
        if (!s->took_cnt) p->again_ms = u->now_ms + RETRY_MS;
        slot_free(u, s);
        return DSDN_OK;
    }
    s->nodes = seen.node_cnt;
    if (!s->took_cnt) p->promised = at >= seen.assigned;
    if (p->leaves && p->tries < seen.node_cnt)
        p->leaves->sent = 0; /* another node starts from the beginning */
    memcpy(s->parcel.node, seen.node[at], 32);
    s->parcel.others = answers && seen.node_cnt > 1;
    memcpy(s->parcel.key, seen.key, 32);
    s->parcel.bytes = p->leaves ? NULL : s->bytes;
    s->parcel.hashes = p->leaves ? p->leaves->hashes : s->hashes;
    s->parcel.leaf_cnt = s->leaves;
    s->midstates = upload_midstates(u, index);
    s->parcel.midstates = &s->midstates;
    rc = u->world.send(u->world.self, &s->parcel, error);
    if (!rc) s->state = SENDING;
    return rc;
}

static int slot_begin(struct dsdn_upload *u, struct slot *s, const struct dsdn_file_chunk *chunk, size_t room,
                      bool *begun, struct dsdn_error *error)
{
    int rc = room_for(s, upload_is_streamed(u, chunk->index) ? DSDN_LEAF_BYTES : room, error);
    if (rc) return rc;
    s->parcel.chunk = *chunk;
    s->leaves = s->took_cnt = 0;
    s->state = FILLING;
    u->at[chunk->index].busy = *begun = true;
    return DSDN_OK;
}

/* Gives a free slot the next chunk of a file that is read, or else the next that nobody has and somebody
 * could take.  *taken: there is one for now. */
static int slot_take(struct dsdn_upload *u, struct slot *s, bool *taken, struct dsdn_error *error)
{
    uint32_t cnt = u->r.chunk_cnt;
    *taken = false;
    if (u->phase == DSDN_UPLOAD_READING) {
        struct dsdn_file_chunk next = {.index = u->index};
        if (next.index == cnt) return DSDN_OK;
        next.size = dsdn_file_part(&u->r.file, next.index).stored;
        return slot_begin(u, s, &next, u->early ? next.size : DSDN_LEAF_BYTES, taken, error);
    }
    for (uint32_t n = 0; n < cnt; n++) {
        uint32_t i = u->next;
        struct progress *p = &u->at[i];
        struct dsdn_upload_seen seen;
        u->next = (i + 1) % cnt;
        if (u->r.sent[i] || p->live || p->busy || p->again_ms > u->now_ms) continue;
        int rc = look(u, i, &seen, error);
        if (rc) return rc;
        if (p->live) continue;
        if (!seen.node_cnt) { /* nobody for this one: most likely for none */
            p->unplaced = awaits_assignment(u, i);
            p->again_ms = u->now_ms + RETRY_MS;
            if (awaits_assignment(u, i)) continue; /* a few are assigned at a time */
            return DSDN_OK;
        }
        return slot_begin(u, s, &u->r.chunks[i], u->r.chunks[i].size, taken, error);
    }
    return DSDN_OK;
}

/* One piece of work: what is ready is sent, then the slot that is being filled goes on, then a free one
 * begins. */
static int send_some(struct dsdn_upload *u, bool *worked, struct dsdn_error *error)
{
    struct slot *filling = NULL, *unused = NULL;
    for (uint32_t i = 0; i < u->slot_cnt; i++) {
        struct slot *s = &u->slot[i];
        if (s->state == READY) return *worked = true, slot_send(u, s, error);
        if (s->state == FILLING) filling = s;
        if (s->state == FREE && !unused) unused = s;
    }
    if (!filling && unused) {
        int rc = slot_take(u, unused, worked, error);
        if (rc || !*worked) return rc;
        filling = unused;
    }
    *worked = filling != NULL;
    if (!filling) return DSDN_OK;
    return (upload_is_streamed(u, filling->parcel.chunk.index) ? slot_scan : slot_fill)(u, filling, error);
}

/* ---- the whole ---- */

static int stored(struct dsdn_upload *u, enum dsdn_upload_next *next, struct dsdn_error *error)
{
    if (u->io->unlink(u->io->self, u->journal) && errno != ENOENT)
        return dsdn_fail_errno(error, errno, "cannot remove %s", u->journal);
    u->phase = DSDN_UPLOAD_STORED;
    *next = DSDN_UPLOAD_DONE;
    return DSDN_OK;
}

static int step(struct dsdn_upload *u, enum dsdn_upload_next *next, struct dsdn_error *error)
{
    bool worked = false, done = true;
    int rc = DSDN_OK;
    *next = DSDN_UPLOAD_WORK;
    if (u->leaf_failure.code) {
        *error = u->leaf_failure;
        u->leaf_failure.code = DSDN_OK;
        return error->code;
    }
    if (u->changing) return begin_anew(u, next, error);
    if (u->fresh) return upload_read_begin(u, error);
    if (u->rechecks) return upload_read_recheck(u, error);
    bool read = u->phase == DSDN_UPLOAD_READING && u->index == u->r.chunk_cnt;
    if (u->phase == DSDN_UPLOAD_READING && !u->early)
        return read ? upload_read_on(u, error) : send_some(u, &worked, error);
    bool asked = u->survey || !u->rounds || u->survey_ms <= u->now_ms;
    if (asked) rc = survey(u, error);
    if (!rc && u->changing) return DSDN_OK;
    if (!rc && u->streak >= u->r.chunk_cnt) return stored(u, next, error);
    if (rc || !u->rounds || u->survey) return rc;
    if (u->declare_ms <= u->now_ms) rc = declare(u, &done, error);
    if (!rc) rc = send_some(u, &worked, error);
    if (!rc && !worked && read) return upload_read_on(u, error);
    if (rc || worked || !done) return rc;
    if (!asked) { /* nothing else to do: whatever made the caller come may have changed the state */
        u->placed = false;
        rc = survey(u, error);
        if (!rc && u->streak >= u->r.chunk_cnt) return stored(u, next, error);
        if (u->placed) return rc;
    }
    if (!u->survey) *next = DSDN_UPLOAD_WAIT;
    return rc;
}

int dsdn_upload_step(struct dsdn_upload *u, uint64_t now_ms, enum dsdn_upload_next *next,
                     struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    *next = DSDN_UPLOAD_DONE;
    u->now_ms = now_ms;
    if (u->refused.code) {
        if (error) *error = u->refused;
        return u->refused.code;
    }
    if (u->phase == DSDN_UPLOAD_STORED) return DSDN_OK;
    int rc = step(u, next, &why);
    if (rc == DSDN_E_TRUNCATED) return upload_changes(u);
    if (rc == DSDN_E_AGAIN) {
        *next = DSDN_UPLOAD_WAIT;
        return DSDN_OK;
    }
    if (rc && error) *error = why;
    return rc;
}

void dsdn_upload_sent(struct dsdn_upload *u, uint32_t index, int code)
{
    struct slot *s = u->slot;
    while (s < u->slot + u->slot_cnt && !(s->state == SENDING && s->parcel.chunk.index == index)) s++;
    if (s == u->slot + u->slot_cnt) return;
    struct progress *p = &u->at[index];
    if (code && p->leaves &&
        (u->changing || code == DSDN_E_INTERRUPTED)) { /* the file failed, and not the node */
        slot_free(u, s);
        return;
    }
    away_note(&u->away, dsdn_load64(s->parcel.node), code, u->now_ms);
    if (!code && !s->took_cnt) {
        u->in_vain = u->full = false;
        u->r.sent[index] = 1;
        p->tries = 0;
        p->again_ms = u->now_ms + RESEND_MS;
        p->given = dsdn_load64(s->parcel.node);
        (void)dsdn_resume_mark(u->io, u->journal, &u->r, index, NULL); /* without the mark, a resumed upload sends the chunk again */
    }
    if (!code) s->took[s->took_cnt++] = dsdn_load64(s->parcel.node);
    if (!code && u->r.chunk_cnt == 1 && s->took_cnt < DSDN_UPLOAD_NODES) {
        s->state = READY;
        return;
    }
    if (s->took_cnt) { /* who did not take it gets it from the others */
        slot_free(u, s);
        return;
    }
    s->state = READY;
    if (++p->tries % s->nodes) return;
    /* All of them failed.  Other chunks have other nodes: they may have the slot. */
    u->in_vain = code == DSDN_E_AGAIN || code == DSDN_E_IO;
    u->full = code == DSDN_E_NO_SPACE;
    uint32_t round = p->tries / s->nodes - 1;
    p->again_ms = u->now_ms + ((uint64_t)RETRY_MS << (round < RETRY_STEPS ? round : RETRY_STEPS));
    slot_free(u, s);
}

static bool is_own(const struct dsdn_upload *u, const struct dsdn_file_chunk *chunk)
{
    const struct dsdn_file_chunk *own = chunk->index < u->r.chunk_cnt ? &u->r.chunks[chunk->index] : NULL;
    return u->r.read && own && own->size == chunk->size && dsdn_equal32(own->content, chunk->content);
}

bool dsdn_upload_make_leaf(struct dsdn_upload *u, const struct dsdn_file_chunk *chunk, uint32_t leaf,
                           uint8_t *out)
{
    struct dsdn_view text;
    uint32_t len;
    return is_own(u, chunk) && !dsdn_make_leaf(&u->make, chunk->index, leaf, out, &len, &text, NULL);
}

bool dsdn_upload_make(struct dsdn_upload *u, const struct dsdn_file_chunk *chunk, uint8_t *bytes)
{
    struct dsdn_view text;
    uint32_t len;
    int rc = DSDN_OK;
    if (!is_own(u, chunk)) return false;
    if (chunk->index < dsdn_file_manifests(&u->r.file)) return !dsdn_make_manifest(&u->make, false, bytes, &len, NULL);
    for (bool ready = false; !rc && !ready;) rc = dsdn_make_prepare(&u->make, chunk->index, bytes, &ready, NULL);
    for (uint32_t leaf = 0; !rc && leaf * DSDN_LEAF_BYTES < chunk->size; leaf++)
        rc = dsdn_make_leaf(&u->make, chunk->index, leaf, bytes + (size_t)leaf * DSDN_LEAF_BYTES, &len, &text, NULL);
    return !rc;
}

void dsdn_upload_restart(struct dsdn_upload *u)
{
    u->changing = true;
}

void dsdn_upload_refused(struct dsdn_upload *u, const struct dsdn_error *why)
{
    u->refused = *why;
}

/* ---- opening ---- */

static int options_check(const struct dsdn_upload_options *o, struct dsdn_error *error)
{
    size_t type = o->type ? strlen(o->type) : 0;
    uint32_t n = o->chunk_bytes;
    if (!o->rf || o->rf > DSDN_UPLOAD_NODES)
        return dsdn_fail(error, DSDN_E_USAGE, "a file must have 1 to 16 copies, not %u", o->rf);
    if (o->erasure.data || o->erasure.parity) {
        int rc = dsdn_file_erasure_check(o->erasure.data, o->erasure.parity, error);
        if (rc) return rc;
        if (o->rf != 1 || n) return dsdn_fail(error, DSDN_E_USAGE, "a coded file has one copy of each piece, and no fixed chunk size");
    }
    if (o->enc > DSDN_FILE_AES) return dsdn_fail(error, DSDN_E_USAGE, "there is no cipher %u", o->enc);
    if (o->enc && dsdn_key_require_seed(o->key, "decrypt, so it can store only public files", error)) return DSDN_E_USAGE;
    if (o->reader_cnt >= DSDN_FILE_READERS_MAX || (o->reader_cnt && !o->enc))
        return dsdn_fail(error, DSDN_E_USAGE,
                         "a private file has at most %u other readers, and a public file has none",
                         DSDN_FILE_READERS_MAX - 1);
    if (n && (n < DSDN_LEAF_BYTES || n > DSDN_CHUNK_MAX || n & (n - 1)))
        return dsdn_fail(error, DSDN_E_USAGE, "chunks have 256 KiB to 64 MiB, a power of two, not %u bytes",
                         n);
    if (type > DSDN_FILE_TYPE_MAX)
        return dsdn_fail(error, DSDN_E_USAGE, "the type of a file has at most %u characters",
                         DSDN_FILE_TYPE_MAX);
    for (size_t i = 0; i < type; i++)
        if (o->type[i] < 0x20 || o->type[i] > 0x7e)
            return dsdn_fail(error, DSDN_E_USAGE, "the type of a file must be printable ASCII");
    return dsdn_file_name_check(o->name, strlen(o->name), error);
}

/* Is the journal that was found one of this upload? */
static int journal_check(const struct dsdn_upload *u, const struct dsdn_upload_options *o,
                         const struct dsdn_resume *r, struct dsdn_error *error)
{
    const char *other = !dsdn_equal32(r->genesis, o->genesis)         ? "network"
                        : !dsdn_equal32(r->owner, o->key->public_key) ? "owner"
                        : strcmp(r->file.name, o->name) != 0          ? "file"
                        : strcmp(r->file.type, o->type ? o->type : "") != 0 ? "type"
                        : r->file.enc != o->enc                       ? "cipher"
                        : memcmp(&r->file.erasure, &o->erasure, sizeof o->erasure) != 0 ? "erasure code"
                        : r->rf != o->rf                              ? "number of copies"
                        : o->enc && r->head[10] != u->reader_cnt      ? "set of readers"
                                                                      : NULL;
    return other
               ? dsdn_fail(error, DSDN_E_USAGE, "%s belongs to an upload with another %s", u->journal, other)
               : DSDN_OK;
}

static int journal_take(struct dsdn_upload *u, const struct dsdn_upload_options *o, struct dsdn_error *error)
{
    struct dsdn_resume found;
    struct dsdn_error why = DSDN_ERROR_INIT;
    uint8_t key[32], head[DSDN_FILE_HEAD_MAX + 1] = {0};
    uint64_t size;
    int rc = dsdn_resume_read(u->io, u->journal, &found, &why);
    if (rc == DSDN_E_NOT_FOUND) return DSDN_OK; /* a new upload */
    if (rc && error) *error = why;
    if (!rc) rc = journal_check(u, o, &found, error);
    if (!rc) rc = u->world.size(u->world.self, &size, error);
    if (!rc && o->enc) {
        memcpy(head, found.head, found.head_len); /* and one byte, as if a manifest came behind */
        rc = dsdn_file_unlock(head, found.head_len + 1, found.object, o->key, key, error);
        if (!rc && !(u->make.cipher = dsdn_file_cipher_new(o->enc, key, found.object)))
            rc = dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for an upload");
        sodium_memzero(key, sizeof key);
    }
    if (!rc && !(u->at = calloc(found.chunk_cnt, sizeof *u->at)))
        rc = dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for an upload");
    if (rc) return dsdn_resume_free(&found), rc;
    u->r = found;
    u->early = !found.read;
    u->phase = DSDN_UPLOAD_SENDING;
    if (u->early) upload_read_anew(u);
    u->rechecks = found.read; /* chunks that were sent are not read again, so nothing else would notice a change */
    dsdn_sha256_init(&u->whole);
    for (uint32_t i = 0; i < found.chunk_cnt; i++) u->inherited |= found.chunks[i].size != 0;
    u->resumed = true;
    u->fresh = false;
    return size == found.file.size ? upload_parity_reset(u, error) : upload_changes(u);
}

int dsdn_upload_open(const struct dsdn_upload_options *o, const struct dsdn_upload_world *world,
                     struct dsdn_upload **out, struct dsdn_error *error)
{
    *out = NULL;
    int rc = options_check(o, error);
    if (rc) return rc;
    struct dsdn_upload *u = calloc(1, sizeof *u);
    if (!u) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for an upload");
    u->world = *world;
    u->io = o->io;
    u->key = o->key;
    u->fresh = true;
    u->chunk_bytes = o->chunk_bytes;
    u->layout = o->layout;
    u->read_first = o->read_first;
    u->may_use_thread = o->may_use_thread;
    u->reader_cnt = 1 + o->reader_cnt;
    u->make = (struct dsdn_make){.world = &u->world, .r = &u->r, .text = malloc(DSDN_LEAF_BYTES)};
    memcpy(u->readers, o->key->public_key, 32);
    if (o->reader_cnt) memcpy(u->readers + 32, o->readers, (size_t)o->reader_cnt * 32);
    u->slot_cnt = !o->parallel ? 4 : o->parallel < DSDN_FILE_PARALLEL_MAX ? o->parallel : DSDN_FILE_PARALLEL_MAX;
    u->slot = calloc(DSDN_FILE_PARALLEL_MAX, sizeof *u->slot);
    u->journal = strdup(o->journal);
    u->builder = dsdn_batch_builder_new();
    rc = u->slot && u->journal && u->builder && u->make.text
             ? journal_take(u, o, error)
             : dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for an upload");
    if (rc) return dsdn_upload_free(u), rc;
    u->r.tier = o->tier;
    if (!u->resumed) {
        u->r.file.enc = o->enc;
        u->r.file.erasure = o->erasure;
        u->r.rf = o->rf;
        memcpy(u->r.genesis, o->genesis, 32);
        memcpy(u->r.owner, o->key->public_key, 32);
        strcpy(u->r.file.name, o->name);
        strcpy(u->r.file.type, o->type ? o->type : "");
    }
    *out = u;
    return DSDN_OK;
}

void dsdn_upload_widen(struct dsdn_upload *u)
{
    u->slot_cnt = dsdn_file_parallel(&u->r.file, u->slot_cnt);
}

void dsdn_upload_free(struct dsdn_upload *u)
{
    if (!u) return;
    hash_thread_free(u->hasher);
    midstate_file_free(u->midstates);
    for (uint32_t i = 0; u->slot && i < u->slot_cnt; i++) free(u->slot[i].bytes);
    dsdn_file_cipher_free(u->make.cipher);
    dsdn_parity_free(u->make.parity);
    dsdn_bands_free(u->make.bands);
    dsdn_make_forget(&u->make);
    upload_leaves_free(u);
    free(u->make.text);
    dsdn_batch_builder_free(u->builder);
    dsdn_resume_free(&u->r);
    free(u->journal);
    free(u->slot);
    free(u->at);
    free(u);
}

void dsdn_upload_status(const struct dsdn_upload *u, struct dsdn_upload_status *status)
{
    struct dsdn_upload_status s = {.phase = u->phase,
                                   .size = u->r.file.size,
                                   .read = u->through < u->r.file.size ? u->through : u->r.file.size,
                                   .chunks = u->r.chunk_cnt,
                                   .rf = u->r.rf};
    const struct progress *least = NULL;
    uint64_t delivered = 0, all = 0; /* leaves */
    s.streamed = u->streamed;
    s.changed = u->changed;
    s.resumed = u->resumed;
    s.coded = u->r.file.erasure.data;
    s.asked = u->rounds != 0;
    if (u->phase != DSDN_UPLOAD_READING || u->early) memcpy(s.object, u->r.object, 32);
    if (u->rechecks || u->changing) s.phase = DSDN_UPLOAD_READING;
    if (s.phase != DSDN_UPLOAD_READING) memcpy(s.hash, u->r.file.hash, 32);
    for (uint32_t i = 0; i < u->r.chunk_cnt; i++) {
        const struct progress *p = &u->at[i];
        s.sent += u->r.sent[i] || p->live;
        uint32_t leaves =
            i < dsdn_file_manifests(&u->r.file) ? 1 : u->r.file.chunk_bytes / DSDN_LEAF_BYTES + 1;
        all += leaves;
        delivered += u->r.sent[i] || p->live ? leaves : p->leaves ? p->leaves->sent : 0;
        s.declared += p->declared;
        s.stored += p->live >= u->r.rf;
        if (!least || p->live < least->live) least = p;
    }
    s.delivered = delivered < all ? s.size / all * delivered : s.size;
    if (least) {
        s.live = least->live;
        s.planned = least->planned;
        s.awaits = least->awaits != 0;
        s.silent = s.awaits && away_listed(&u->away, least->awaits);
        s.lapse_min = least->lapse_min;
        dsdn_store64(s.node, least->awaits);
    }
    s.away = u->in_vain && s.sent < s.chunks;
    s.full = u->full && s.sent < s.chunks;
    if (s.phase == DSDN_UPLOAD_SENDING && s.sent == s.chunks) s.phase = DSDN_UPLOAD_WAITING;
    *status = s;
}
