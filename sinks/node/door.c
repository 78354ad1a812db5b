#include "sinks/node/door.h"

#include "roles/dsdn.h"
#include "roles/duties/former.h"
#include "roles/storage/placement.h"
#include "roles/storage/queries.h"
#include "sinks/chunks/known_leaves.h"
#include "sinks/chunks/midstates.h"
#include "sinks/transfer/exposure.h"
#include "sinks/node/lock_watch.h"
#include "sinks/node/node.h"

#include <stdio.h>
#include <stdlib.h>

/* A chunk that the log has not given to this node yet. */
struct promise {
    uint8_t chunk[32], content[32], root[32], owner[32];
    uint32_t size, came; /* bytes: of the whole, and those that were brought */
    bool moves;          /* something was brought since the last tidy */
    bool whole;          /* it is stored */
    bool declared;       /* the log had it once */
    bool signs;          /* as in struct dsdn_door_entry */
    uint64_t since_ms;   /* of the log */
};

struct dsdn_door {
    struct dsdn_door_options options;
    uint8_t node[32];
    struct promise *promises;
    uint32_t promise_cnt;
    uint64_t came;         /* bytes, of all promises */
    struct dsdn_natural natural;
    struct known_leaves *known;
};

/* ---- looking up ---- */

static struct promise *promise_of(const struct dsdn_door *g, const uint8_t chunk[32])
{
    for (uint32_t i = 0; i < g->promise_cnt; i++)
        if (dsdn_equal32(g->promises[i].chunk, chunk)) return &g->promises[i];
    return NULL;
}

static void find(const struct dsdn_door *g, const struct dsdn_state *s, const uint8_t chunk[32], struct dsdn_door_entry *e)
{
    uint32_t row = dsdn_chunk_find(s, chunk), me = dsdn_node_find(s, g->node);
    *e = (struct dsdn_door_entry){.known = row != DSDN_NO_ROW};
    if (!e->known) return;
    const struct dsdn_row_chunk *k = dsdn_chunk_at(s, row);
    memcpy(e->content, dsdn_chunk_content(k), 32);
    memcpy(e->root, k->leaf_root, 32);
    e->size = k->size;
    e->goes = dsdn_chunk_to_go(s, row);
    e->given = me != DSDN_NO_ROW && dsdn_query_replica(s, row, me) != DSDN_NO_ROW;
    e->signs = e->given && !dsdn_zero32(k->content) &&
               dsdn_leaf_count(k->size, k->leaf_size) == dsdn_leaves(k->size);
}

/* Describes a chunk that may be read or written here, from the log or from a promise.  NOT_FOUND otherwise. */
static int describe(const struct dsdn_door *g, const struct dsdn_state *s, const uint8_t chunk[32], struct dsdn_door_entry *e)
{
    find(g, s, chunk, e);
    if (e->goes) return DSDN_E_NOT_FOUND;
    if (e->known) return DSDN_OK;
    const struct promise *p = promise_of(g, chunk);
    if (p) {
        memcpy(e->content, p->content, 32);
        memcpy(e->root, p->root, 32);
        e->size = p->size;
        e->signs = p->signs;
    }
    return p ? DSDN_OK : DSDN_E_NOT_FOUND;
}

/* While a chunk has a live replica, only its owner gets it from the trash.  Otherwise a holder could drop its file and pass
 * its isolation probes with blocks from here.  A node that is out of service makes an exception for locked data, whose
 * holders may be a thief's and whose owner then has a new key.  A node that the log still lists offers what is left of its
 * copy only when no better one exists. */
static bool serves_trash(const struct dsdn_door *g, const struct dsdn_state *s, const uint8_t peer[32], const uint8_t chunk[32], bool is_listed)
{
    uint32_t row = dsdn_chunk_find(s, chunk);
    if (row == DSDN_NO_ROW) return false;
    const struct dsdn_row_chunk *k = dsdn_chunk_at(s, row);
    if (is_listed) return dsdn_chunk_lost(s, row);
    uint32_t me = dsdn_node_find(s, g->node);
    if (dsdn_object_at(s, k->object)->locked_ms && me != DSDN_NO_ROW && !node_is_in_service(dsdn_node_at(s, me))) return true;
    return !k->live_cnt || (peer && dsdn_equal32(dsdn_object_at(s, k->object)->owner, peer));
}

/* The store finds a file by its content hash, and anybody can declare that hash with another size or root.
 * Returns a section if the file is the declared chunk, and NOT_FOUND if it is not. */
static int matching_section(struct dsdn_door_visit *v, uint32_t number, struct dsdn_section *section)
{
    const struct dsdn_door_entry *e = &v->entry;
    uint32_t size;
    int rc = dsdn_chunks_section(v->chunks, e->content, number, section, &size, &v->error);
    if (rc == DSDN_E_NOT_FOUND && v->from_trash)
        rc = dsdn_chunks_trash_section(v->chunks, e->content, number, section, &size, &v->error);
    if (rc) return rc == DSDN_E_CHECKSUM ? DSDN_E_NOT_FOUND : rc;
    return size == e->size && dsdn_section_valid(section, size, e->root) ? DSDN_OK : DSDN_E_NOT_FOUND;
}

/* ---- on a worker ---- */

static int door_have(void *self, const uint8_t chunk[32], struct dsdn_have *have)
{
    struct dsdn_door_visit *v = self;
    struct dsdn_chunk_have there;
    (void)chunk;
    if (v->refusal || have->section >= dsdn_sections(v->entry.size)) return DSDN_OK; /* absent */
    int rc = dsdn_chunks_have(v->chunks, v->entry.content, &there, &v->error);
    if (rc || there.place == DSDN_CHUNK_ABSENT || there.size != v->entry.size) return rc;
    have->place = there.place == DSDN_CHUNK_STORED ? DSDN_HAVE_STORED : DSDN_HAVE_STAGED;
    have->size = there.size;
    have->there_cnt = there.there_cnt;
    memcpy(have->there, there.there + have->section * sizeof have->there, sizeof have->there);
    return DSDN_OK;
}

static int door_section(void *self, const uint8_t chunk[32], uint32_t number, struct dsdn_section *section)
{
    struct dsdn_door_visit *v = self;
    (void)chunk;
    return v->refusal ? v->refusal : matching_section(v, number, section);
}

static int door_leaves(void *self, const uint8_t chunk[32], uint8_t (*hashes)[32], uint32_t *cnt)
{
    struct dsdn_door_visit *v = self;
    struct dsdn_section section;
    int rc = dsdn_size_is_large(v->entry.size) ? DSDN_E_TOO_LARGE : door_section(v, chunk, 0, &section);
    if (rc) return rc;
    *cnt = section.leaf_cnt;
    memcpy(hashes, section.hashes, 32 * (size_t)*cnt);
    return DSDN_OK;
}

static struct known_chunk declared_as(const struct dsdn_door_entry *e)
{
    struct known_chunk chunk = {.size = e->size};
    memcpy(chunk.content, e->content, 32);
    memcpy(chunk.root, e->root, 32);
    return chunk;
}

/* False: it takes an ordinary read, which also records damage. */
static bool read_known_leaf(struct dsdn_door_visit *v, uint32_t leaf, uint8_t *bytes, uint8_t hash[32])
{
    const struct known_chunk declared = declared_as(&v->entry);
    uint8_t found[32];
    if (!known_leaves_find(v->known, &declared, leaf, hash) || dsdn_chunks_read_unchecked(v->chunks, v->entry.content, leaf, bytes))
        return false;
    dsdn_leaf_hash(bytes, DSDN_LEAF_BYTES, found);
    return dsdn_equal32(found, hash);
}

/* The hash to sign comes from leaves that fold to the declared root, whatever the disk returns. */
static int door_read(void *self, const uint8_t chunk[32], uint32_t leaf, uint8_t *bytes, uint32_t *len,
                     uint8_t hash[32])
{
    struct dsdn_door_visit *v = self;
    struct dsdn_section section;
    size_t got;
    int rc = v->refusal;
    (void)chunk;
    if (!rc && v->entry.signs && read_known_leaf(v, leaf, bytes, hash)) {
        *len = DSDN_LEAF_BYTES;
        return DSDN_OK;
    }
    if (!rc) rc = dsdn_chunks_read(v->chunks, v->entry.content, leaf, bytes, &got, &v->error);
    if (rc == DSDN_E_NOT_FOUND && v->from_trash) rc = dsdn_chunks_trash_read(v->chunks, v->entry.content, leaf, bytes, &got, &v->error);
    if (!rc) rc = matching_section(v, leaf / DSDN_SECTION_LEAVES, &section);
    if (rc) return rc;
    if (leaf >= dsdn_leaves(v->entry.size)) return DSDN_E_NOT_FOUND;
    const struct known_chunk declared = declared_as(&v->entry);
    if (declared.size >= DSDN_CHUNK_MAX) known_leaves_add(v->known, &declared, &section);
    memset(hash, 0, 32);
    if (v->entry.signs) memcpy(hash, section.hashes[leaf % DSDN_SECTION_LEAVES], 32);
    *len = (uint32_t)got;
    return DSDN_OK;
}

static int door_read_unchecked(void *self, const uint8_t chunk[32], uint32_t leaf, uint8_t *bytes)
{
    struct dsdn_door_visit *v = self;
    (void)chunk;
    return v->refusal ? v->refusal : dsdn_chunks_read_unchecked(v->chunks, v->entry.content, leaf, bytes);
}

static bool door_midstates(void *self, const uint8_t chunk[32], uint32_t leaf, struct dsdn_midstates *midstates)
{
    struct dsdn_door_visit *v = self;
    (void)chunk;
    return !v->refusal && dsdn_chunks_midstates(v->chunks, v->entry.content, leaf, midstates);
}

/* NO_SPACE makes the owner skip this node without a warning.  Reservations, the trash and the share for spare
 * copies cost little to fill, so they do not count.  A node whose whole share is smaller than a large chunk
 * counts as full. */
static int spare_refusal(struct dsdn_chunks *store, uint32_t size)
{
    struct dsdn_chunks_usage u;
    if (dsdn_chunks_usage(store, &u, NULL)) return DSDN_E_IO;
    bool large = dsdn_size_is_large(size);
    if (large && u.share_bytes < size) return DSDN_E_NO_SPACE;
    uint64_t evictable = u.trash_bytes > u.pinned_bytes ? u.trash_bytes - u.pinned_bytes : 0;
    return u.room_bytes + u.staged_bytes + evictable < (large ? size : DSDN_CHUNK_MAX) ? DSDN_E_NO_SPACE
                                                                                       : DSDN_E_AUTHORITY;
}

static int door_offer(void *self, const uint8_t peer[32], const uint8_t chunk[32],
                      const struct dsdn_offer *offer, const uint8_t root[32], struct dsdn_have *have)
{
    struct dsdn_door_visit *v = self;
    enum dsdn_chunk_place place;
    bool given = v->entry.given, spare = offer->index == DSDN_OFFER_SPARE;
    (void)peer;
    if (v->refusal) return v->refusal;
    int rc = spare ? dsdn_chunks_pin(v->chunks, offer->content, offer->size, NULL) : DSDN_OK;
    if (!rc)
        rc = (given ? dsdn_chunks_claim : spare ? dsdn_chunks_reserve : dsdn_chunks_expect)(
            v->chunks, offer->content, offer->size, root, v->time_ms, &place, &v->error);
    if (rc == DSDN_E_NO_SPACE && spare) return spare_refusal(v->chunks, offer->size);
    if (rc == DSDN_E_NO_SPACE && given) (void)snprintf(v->full, sizeof v->full, "%.255s", v->error.message);
    /* The log vouches for this one, and for none that was offered before with other leaves. */
    if (rc == DSDN_E_USAGE && given && !dsdn_chunks_abandon(v->chunks, offer->content, &v->error))
        rc = dsdn_chunks_claim(v->chunks, offer->content, offer->size, root, v->time_ms, &place, &v->error);
    if (!rc && (place == DSDN_CHUNK_STAGED || dsdn_size_is_large(offer->size))) {
        struct dsdn_section section;
        dsdn_section_make(&section, offer->size, offer->section, offer->hashes, offer->path);
        rc = dsdn_chunks_give_section(v->chunks, offer->content, &section, &v->error);
    }
    return rc ? rc : door_have(v, chunk, have);
}

/* Whatever was offered is known by its leaf hashes: nobody can write anything else. */
static int door_put(void *self, const uint8_t peer[32], const uint8_t chunk[32], uint32_t leaf,
                    const uint8_t *bytes, uint32_t len)
{
    struct dsdn_door_visit *v = self;
    (void)peer, (void)chunk;
    const struct dsdn_leaf_put put = {.leaf = leaf, .bytes = {bytes, len}, .midstates = v->midstates};
    int rc = v->refusal ? v->refusal : dsdn_chunks_put_leaf(v->chunks, v->entry.content, &put, &v->error);
    if (!rc) v->received = len;
    return rc;
}

static int door_commit(void *self, const uint8_t peer[32], const uint8_t chunk[32])
{
    struct dsdn_door_visit *v = self;
    struct dsdn_section section;
    (void)peer, (void)chunk;
    int rc = v->refusal ? v->refusal : dsdn_chunks_commit(v->chunks, v->entry.content, 1, v->time_ms, NULL, &v->error);
    if (!rc) rc = matching_section(v, 0, &section);
    v->checking = rc == DSDN_E_AGAIN;
    v->stored = !rc;
    return rc;
}

/* ---- on the loop: uploads ---- */

static bool planned(const struct dsdn_placement *plan, uint32_t node)
{
    for (uint32_t i = 0; i < plan->cnt; i++)
        if (plan->node[i] == node) return true;
    return false;
}

/* Will the log give the chunk to this node, and is `peer` its owner?  Before the object is declared nobody
 * knows how many replicas it wants: then the largest plan counts. */
static bool awaited(const struct dsdn_door *g, const struct dsdn_state *s, const uint8_t peer[32], const uint8_t chunk[32],
                    const struct dsdn_offer *offer, const uint8_t root[32])
{
    uint32_t row = dsdn_chunk_find(s, chunk), me = dsdn_node_find(s, g->node);
    uint64_t time_ms = dsdn_head(s)->time_ms;
    struct dsdn_placement plan = {.cnt = 0};
    if (me == DSDN_NO_ROW || offer->size > dsdn_chunk_limit(s)) return false;
    if (row != DSDN_NO_ROW) {
        uint32_t want = dsdn_placement_want(s, row);
        if (!dsdn_equal32(dsdn_object_at(s, dsdn_chunk_at(s, row)->object)->owner, peer) || !want)
            return false;
        dsdn_placement_plan(s, time_ms, row, want, &plan);
        return planned(&plan, me);
    }
    if (!dsdn_offer_owned(peer, chunk, offer, root)) return false;
    uint32_t object = dsdn_query_object(s, peer, offer->object);
    dsdn_placement_of(s, time_ms, chunk,
                      object == DSDN_NO_ROW ? DSDN_PLACEMENT_MAX : dsdn_object_at(s, object)->rf, &plan);
    return planned(&plan, me);
}

/* Does the chunk's owner offer a spare copy that belongs here?  An assignment makes no difference, because the sequencer can
 * end it.  Whether the chunk is exposed depends on the owner's census, which the log does not show. */
static bool is_spare(struct dsdn_door *g, const struct dsdn_state *s, const uint8_t peer[32], const uint8_t chunk[32])
{
    uint32_t row = dsdn_chunk_find(s, chunk), me = dsdn_node_find(s, g->node);
    if (row == DSDN_NO_ROW) return false;
    if (!dsdn_equal32(dsdn_object_at(s, dsdn_chunk_at(s, row)->object)->owner, peer)) return false;
    if (!dsdn_former_content(s, row) || !dsdn_natural_update(&g->natural, s)) return false;
    return dsdn_spare_candidate(&g->natural, s, row, me);
}

static void promise_end(struct dsdn_door *g, struct promise *p)
{
    g->came -= p->came;
    *p = g->promises[--g->promise_cnt];
}

/* Promises that the log has kept count no more. */
static void promises_kept(struct dsdn_door *g, const struct dsdn_state *s)
{
    for (uint32_t i = 0; i < g->promise_cnt;) {
        struct dsdn_door_entry e;
        find(g, s, g->promises[i].chunk, &e);
        if (e.given)
            promise_end(g, &g->promises[i]);
        else
            i++;
    }
}

static bool may_promise(const struct dsdn_door *g, const uint8_t owner[32], uint32_t size)
{
    enum { LARGE_GRANTED = 2 };
    bool large = dsdn_size_is_large(size);
    uint64_t own_bytes = size;
    uint32_t own_cnt = 0, alike_cnt = 0;
    for (const struct promise *p = g->promises; p < g->promises + g->promise_cnt; p++) {
        if (dsdn_size_is_large(p->size) != large) continue;
        alike_cnt++;
        if (!dsdn_equal32(p->owner, owner)) continue;
        own_bytes += p->size;
        own_cnt++;
    }
    if (g->promise_cnt == DSDN_PROMISES || g->came + size > DSDN_PROMISED_BYTES) return false;
    if (large)
        return alike_cnt < DSDN_PROMISES_LARGE &&
               (own_cnt < LARGE_GRANTED || own_bytes <= DSDN_PROMISED_OWNER);
    return own_cnt < DSDN_PROMISES_OWNER && own_bytes <= DSDN_PROMISED_OWNER;
}

/* Keeps a place for a chunk that may come; AGAIN when too much is promised. */
static int promise(struct dsdn_door *g, const uint8_t peer[32], const uint8_t chunk[32],
                   const struct dsdn_offer *offer, const uint8_t root[32], uint64_t time_ms)
{
    if (promise_of(g, chunk)) return DSDN_OK;
    if (!may_promise(g, peer, offer->size)) return DSDN_E_AGAIN;
    struct promise *p = &g->promises[g->promise_cnt++];
    *p = (struct promise){.size = offer->size, .moves = true, .since_ms = time_ms};
    memcpy(p->chunk, chunk, 32);
    memcpy(p->content, offer->content, 32);
    memcpy(p->root, root, 32);
    memcpy(p->owner, peer, 32);
    p->signs = dsdn_offer_owned(peer, chunk, offer, root);
    return DSDN_OK;
}

/* Offers count as what was brought of them, so all together may still bring too much: AGAIN. */
static int promise_fits(struct dsdn_door *g, const uint8_t chunk[32], uint32_t len)
{
    bool full = g->came + len > DSDN_PROMISED_BYTES && promise_of(g, chunk);
    return full ? DSDN_E_AGAIN : DSDN_OK;
}

/* What was brought of a promise; of what the log has given there is none. */
static void promise_came(struct dsdn_door *g, const uint8_t chunk[32], uint32_t len, bool whole)
{
    struct promise *p = promise_of(g, chunk);
    if (p) {
        if (len > p->size - p->came) len = p->size - p->came; /* a leaf came twice */
        p->came += len;
        g->came += len;
        p->moves = true;
        p->whole |= whole;
    }
}

static int judge_offer(struct dsdn_door *g, const struct dsdn_state *s, const uint8_t peer[32], const uint8_t chunk[32],
                       const struct dsdn_offer *offer)
{
    struct dsdn_door_entry e;
    uint8_t root[32];
    uint64_t time_ms = dsdn_head(s)->time_ms;
    dsdn_offer_root(offer, root);
    find(g, s, chunk, &e);
    bool spare = offer->index == DSDN_OFFER_SPARE;
    bool wanted = spare ? is_spare(g, s, peer, chunk) : !e.goes && (e.given || awaited(g, s, peer, chunk, offer, root));
    bool alike = !e.known || (e.size == offer->size && dsdn_equal32(e.root, root) && dsdn_equal32(e.content, offer->content));
    int rc = !wanted ? DSDN_E_AUTHORITY : !alike ? DSDN_E_PROOF : DSDN_OK;
    if (!rc && drops_have(g->options.drops, offer->content)) return DSDN_E_AGAIN;
    if (!rc && !spare && !e.given && (rc = promise(g, peer, chunk, offer, root, time_ms)) == DSDN_E_AGAIN) {
        promises_kept(g, s);
        rc = promise(g, peer, chunk, offer, root, time_ms);
    }
    return rc;
}

/* ---- the door ---- */

struct dsdn_door *dsdn_door_new(const struct dsdn_door_options *options)
{
    struct dsdn_door *g = calloc(1, sizeof *g);
    if (g) g->promises = malloc(DSDN_PROMISES * sizeof *g->promises);
    if (g) g->known = known_leaves_new();
    if (!g || !g->promises || !g->known) {
        dsdn_door_free(g);
        return NULL;
    }
    g->options = *options;
    memcpy(g->node, options->node, 32);
    return g;
}

void dsdn_door_free(struct dsdn_door *g)
{
    if (!g) return;
    free(g->promises);
    known_leaves_free(g->known);
    dsdn_natural_free(&g->natural);
    free(g);
}

void dsdn_door_enter(struct dsdn_door *g, const struct dsdn_state *s, const uint8_t peer[32], const struct dsdn_ask *ask,
                     struct dsdn_door_visit *v)
{
    *v = (struct dsdn_door_visit){.store = {v, door_have, door_leaves, door_read, door_offer, door_put,
                                            door_commit, door_section, door_read_unchecked, door_midstates},
                                  .midstates = ask->midstates,
                                  .chunks = g->options.store,
                                  .known = g->known,
                                  .time_ms = dsdn_head(s)->time_ms};
    memcpy(v->chunk, ask->chunk, 32);
    if (ask->kind == DSDN_ASK_OFFER) v->refusal = judge_offer(g, s, peer, ask->chunk, &ask->offer);
    if (!v->refusal) v->refusal = describe(g, s, ask->chunk, &v->entry);
    v->from_trash = !v->refusal && serves_trash(g, s, peer, ask->chunk, v->entry.given);
    if (!v->refusal && !v->entry.given && ask->kind == DSDN_ASK_PUT)
        v->refusal = promise_fits(g, ask->chunk, (uint32_t)ask->bytes.len);
}

void dsdn_door_leave(struct dsdn_door *g, const struct dsdn_door_visit *v)
{
    if (v->received || v->stored || v->checking) promise_came(g, v->chunk, v->received, v->stored);
    if (v->stored && g->options.stored) g->options.stored(g->options.self, v->chunk);
    if ((v->error.code == DSDN_E_IO || v->error.code == DSDN_E_NO_SPACE) && g->options.failed) g->options.failed(g->options.self, &v->error);
    if (*v->full && g->options.full) g->options.full(g->options.self, v->chunk, v->full);
}

/* ---- tidying ---- */

static int by_bytes(const void *a, const void *b)
{
    return memcmp(a, b, 32);
}

/* Ends the promises that the log has kept, those that nobody brings, and those that are too old.  Returns how many files they leave. */
static uint32_t end_promises(struct dsdn_door *g, const struct dsdn_state *s, struct drop *left)
{
    const uint64_t time_ms = dsdn_head(s)->time_ms;
    uint32_t cnt = 0;
    for (uint32_t i = 0; i < g->promise_cnt;) {
        struct promise *p = &g->promises[i];
        struct dsdn_door_entry e;
        find(g, s, p->chunk, &e);
        bool goes = e.goes || (p->declared && !e.known);
        bool stays = !e.given && !goes && (p->whole || p->moves) && time_ms < p->since_ms + DSDN_PROMISED_MS;
        p->moves = false;
        p->declared |= e.known;
        if (stays) {
            i++;
            continue;
        }
        if (!e.given) {
            left[cnt] = (struct drop){.time_ms = time_ms, .purges = goes};
            memcpy(left[cnt++].content, p->content, 32);
        }
        promise_end(g, p);
    }
    return cnt;
}

static bool promised(const struct dsdn_door *g, const uint8_t content[32])
{
    for (uint32_t i = 0; i < g->promise_cnt; i++)
        if (dsdn_equal32(g->promises[i].content, content)) return true;
    return false;
}

/* A deleted upload does not erase a file that the trash keeps for another chunk with the same content. */
static void spare_former(const struct dsdn_state *s, struct drop *files, uint32_t cnt)
{
    bool any = false;
    for (uint32_t i = 0; i < cnt; i++) any |= files[i].purges;
    if (!any) return;
    qsort(files, cnt, sizeof *files, by_bytes);
    for (uint32_t row = 0; row < s->tables[dsdn_TABLE_chunk].row_end; row++) {
        const uint8_t *content = dsdn_former_content(s, row);
        struct drop *l = content ? bsearch(content, files, cnt, sizeof *files, by_bytes) : NULL;
        while (l && l > files && dsdn_equal32(l[-1].content, content)) l--;
        for (; l && l < files + cnt && dsdn_equal32(l->content, content); l++) l->purges = false;
    }
}

/* Without memory the files stay, and a later sweep finds them. */
void dsdn_door_discard(struct dsdn_door *g, const struct dsdn_state *s, struct drop *files, uint32_t cnt)
{
    uint32_t held_cnt = 0;
    uint8_t *held = cnt ? dsdn_node_contents(s, g->node, &held_cnt) : NULL;
    spare_former(s, files, cnt);
    for (uint32_t i = 0; held && i < cnt; i++) {
        const uint8_t *content = files[i].content;
        const bool is_awaited = !files[i].is_orphan && promised(g, content); /* a sweep goes by a file's age */
        if (is_awaited || bsearch(content, held, held_cnt, 32, by_bytes)) continue;
        (void)drops_add(g->options.drops, &files[i]);
    }
    free(held);
}

void dsdn_door_tidy(struct dsdn_door *g, const struct dsdn_state *s)
{
    struct drop *left = g->promise_cnt ? malloc(g->promise_cnt * sizeof *left) : NULL;
    if (left) dsdn_door_discard(g, s, left, end_promises(g, s, left));
    free(left);
}
