#include "sinks/node/door.h"

#include "roles/dsdn.h"
#include "roles/storage/placement.h"
#include "roles/storage/queries.h"
#include "sinks/node/node.h"

#include <pthread.h>
#include <stdlib.h>

/* A chunk that the log has not given to this node yet. */
struct promise {
    uint8_t chunk[32], content[32], root[32], owner[32];
    uint32_t size, came; /* bytes: of the whole, and those that were brought */
    bool moves;          /* something was brought since the last tidy */
    bool whole;          /* it is stored */
    bool declared;       /* the log had it once */
    bool signs;          /* as in struct entry */
    uint64_t since_ms;   /* of the log */
};

struct dsdn_door {
    struct dsdn_door_options options;
    uint8_t node[32];
    struct dsdn_transfer_store store;
    pthread_rwlock_t lock; /* of the state */
    const struct dsdn_state *state;
    pthread_mutex_t promising; /* taken inside `lock`, never around it */
    struct promise *promises;
    uint32_t promise_cnt;
    uint64_t came; /* bytes, of all promises */
};

/* What a request needs to know about a chunk. */
struct entry {
    uint8_t content[32], root[32];
    uint32_t size;
    bool known; /* the log has it */
    bool given; /* the log gives it to this node */
    bool goes;  /* its owner wants it gone */
    bool signs; /* its leaves are served with a signature: see door.h */
};

/* ---- looking up ---- */

static struct promise *promise_of(const struct dsdn_door *g, const uint8_t chunk[32])
{
    for (uint32_t i = 0; i < g->promise_cnt; i++)
        if (dsdn_equal32(g->promises[i].chunk, chunk)) return &g->promises[i];
    return NULL;
}

static void find(struct dsdn_door *g, const uint8_t chunk[32], struct entry *e)
{
    const struct dsdn_state *s = g->state;
    uint32_t row = dsdn_chunk_find(s, chunk), me = dsdn_node_find(s, g->node);
    *e = (struct entry){.known = row != DSDN_NO_ROW};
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
static int describe(struct dsdn_door *g, const uint8_t chunk[32], struct entry *e)
{
    pthread_rwlock_rdlock(&g->lock);
    find(g, chunk, e);
    pthread_rwlock_unlock(&g->lock);
    if (e->goes) return DSDN_E_NOT_FOUND;
    if (e->known) return DSDN_OK;
    pthread_mutex_lock(&g->promising);
    const struct promise *p = promise_of(g, chunk);
    if (p) {
        memcpy(e->content, p->content, 32);
        memcpy(e->root, p->root, 32);
        e->size = p->size;
        e->signs = p->signs;
    }
    pthread_mutex_unlock(&g->promising);
    return p ? DSDN_OK : DSDN_E_NOT_FOUND;
}

/* The store finds a file by its content hash, and anybody can declare that hash with another size or root.  Returns the
 * file's leaf hashes if the file is the declared chunk, and NOT_FOUND if it is not. */
static int matching_leaves(struct dsdn_door *g, const struct entry *e, uint8_t (*hashes)[32], uint32_t *cnt)
{
    struct dsdn_chunk_have file;
    uint8_t root[32];
    int rc = dsdn_chunks_have(g->options.store, e->content, &file, NULL);
    if (!rc && file.size != e->size) rc = DSDN_E_NOT_FOUND;
    if (!rc) rc = dsdn_chunks_leaves(g->options.store, e->content, hashes, cnt, NULL);
    if (rc) return rc;
    if (*cnt != dsdn_leaves(e->size)) return DSDN_E_NOT_FOUND; /* replaced between the two calls */
    dsdn_leaves_root(hashes[0], *cnt, root);
    return dsdn_equal32(root, e->root) ? DSDN_OK : DSDN_E_NOT_FOUND;
}

/* ---- reading ---- */

static int door_have(void *self, const uint8_t chunk[32], struct dsdn_have *have)
{
    struct dsdn_door *g = self;
    struct dsdn_chunk_have there;
    struct entry e;
    if (describe(g, chunk, &e)) return DSDN_OK; /* absent */
    int rc = dsdn_chunks_have(g->options.store, e.content, &there, NULL);
    if (rc || there.place == DSDN_CHUNK_ABSENT || there.size != e.size) return rc;
    have->place = there.place == DSDN_CHUNK_STORED ? DSDN_HAVE_STORED : DSDN_HAVE_STAGED;
    have->size = there.size;
    memcpy(have->there, there.there, sizeof have->there);
    return DSDN_OK;
}

static int door_leaves(void *self, const uint8_t chunk[32], uint8_t (*hashes)[32], uint32_t *cnt)
{
    struct dsdn_door *g = self;
    struct entry e;
    int rc = describe(g, chunk, &e);
    return rc ? rc : matching_leaves(g, &e, hashes, cnt);
}

/* The hash to sign comes from leaves that fold to the declared root, whatever the disk returns. */
static int door_read(void *self, const uint8_t chunk[32], uint32_t leaf, uint8_t *bytes, uint32_t *len,
                     uint8_t hash[32])
{
    struct dsdn_door *g = self;
    struct entry e;
    uint8_t hashes[DSDN_LEAVES_MAX][32];
    size_t got;
    uint32_t cnt;
    int rc = describe(g, chunk, &e);
    if (!rc) rc = dsdn_chunks_read(g->options.store, e.content, leaf, bytes, &got, NULL);
    if (!rc) rc = matching_leaves(g, &e, hashes, &cnt);
    if (rc) return rc;
    if (leaf >= cnt) return DSDN_E_NOT_FOUND;
    memset(hash, 0, 32);
    if (e.signs) memcpy(hash, hashes[leaf], 32);
    *len = (uint32_t)got;
    return DSDN_OK;
}

/* ---- writing ---- */

static bool planned(const struct dsdn_placement *plan, uint32_t node)
{
    for (uint32_t i = 0; i < plan->cnt; i++)
        if (plan->node[i] == node) return true;
    return false;
}

/* Will the log give the chunk to this node, and is `peer` its owner?  Before the object is declared nobody
 * knows how many replicas it wants: then the largest plan counts. */
static bool awaited(const struct dsdn_door *g, const uint8_t peer[32], const uint8_t chunk[32],
                    const struct dsdn_offer *offer, const uint8_t root[32])
{
    const struct dsdn_state *s = g->state;
    uint32_t row = dsdn_chunk_find(s, chunk), me = dsdn_node_find(s, g->node);
    uint64_t time_ms = dsdn_head(s)->time_ms;
    struct dsdn_placement plan = {.cnt = 0};
    if (me == DSDN_NO_ROW) return false;
    if (row != DSDN_NO_ROW) {
        uint32_t want = dsdn_placement_want(s, row);
        if (!dsdn_equal32(dsdn_object_at(s, dsdn_chunk_at(s, row)->object)->owner, peer) || !want)
            return false;
        dsdn_placement_plan(s, time_ms, row, want, &plan);
        return planned(&plan, me);
    }
    bool version_2 = dsdn_head(s)->version >= DSDN_PROTOCOL(2, 0, 0);
    if (!(version_2 ? dsdn_offer_owned(peer, chunk, offer, root) : dsdn_equal32(chunk, offer->content)))
        return false;
    uint32_t object = dsdn_query_object(s, peer, offer->object);
    dsdn_placement_of(s, time_ms, chunk,
                      object == DSDN_NO_ROW ? DSDN_PLACEMENT_MAX : dsdn_object_at(s, object)->rf, &plan);
    return planned(&plan, me);
}

static void promise_end(struct dsdn_door *g, struct promise *p)
{
    g->came -= p->came;
    *p = g->promises[--g->promise_cnt];
}

/* Promises that the log has kept count no more.  With the state at hand. */
static void promises_kept(struct dsdn_door *g)
{
    pthread_mutex_lock(&g->promising);
    for (uint32_t i = 0; i < g->promise_cnt;) {
        struct entry e;
        find(g, g->promises[i].chunk, &e);
        if (e.given)
            promise_end(g, &g->promises[i]);
        else
            i++;
    }
    pthread_mutex_unlock(&g->promising);
}

/* Keeps a place for a chunk that may come; AGAIN when too much is promised. */
static int promise(struct dsdn_door *g, const uint8_t peer[32], const uint8_t chunk[32],
                   const struct dsdn_offer *offer, const uint8_t root[32], uint64_t time_ms)
{
    uint64_t owners = offer->size;
    uint32_t places = 0;
    int rc = DSDN_OK;
    pthread_mutex_lock(&g->promising);
    if (!promise_of(g, chunk)) {
        for (uint32_t i = 0; i < g->promise_cnt; i++)
            if (dsdn_equal32(g->promises[i].owner, peer)) {
                owners += g->promises[i].size;
                places++;
            }
        if (g->promise_cnt == DSDN_PROMISES || places == DSDN_PROMISES_OWNER ||
            owners > DSDN_PROMISED_OWNER || g->came + offer->size > DSDN_PROMISED_BYTES) {
            rc = DSDN_E_AGAIN;
        } else {
            struct promise *p = &g->promises[g->promise_cnt++];
            *p = (struct promise){.size = offer->size, .moves = true, .since_ms = time_ms};
            memcpy(p->chunk, chunk, 32);
            memcpy(p->content, offer->content, 32);
            memcpy(p->root, root, 32);
            memcpy(p->owner, peer, 32);
            p->signs = dsdn_offer_owned(peer, chunk, offer, root);
        }
    }
    pthread_mutex_unlock(&g->promising);
    return rc;
}

/* Offers count as what was brought of them, so all together may still bring too much: AGAIN. */
static int promise_fits(struct dsdn_door *g, const uint8_t chunk[32], uint32_t len)
{
    pthread_mutex_lock(&g->promising);
    bool full = g->came + len > DSDN_PROMISED_BYTES && promise_of(g, chunk);
    pthread_mutex_unlock(&g->promising);
    return full ? DSDN_E_AGAIN : DSDN_OK;
}

/* What was brought of a promise; of what the log has given there is none. */
static void promise_came(struct dsdn_door *g, const uint8_t chunk[32], uint32_t len, bool whole)
{
    pthread_mutex_lock(&g->promising);
    struct promise *p = promise_of(g, chunk);
    if (p) {
        if (len > p->size - p->came) len = p->size - p->came; /* a leaf came twice */
        p->came += len;
        g->came += len;
        p->moves = true;
        p->whole |= whole;
    }
    pthread_mutex_unlock(&g->promising);
}

static int door_offer(void *self, const uint8_t peer[32], const uint8_t chunk[32],
                      const struct dsdn_offer *offer, const uint8_t root[32], struct dsdn_have *have)
{
    struct dsdn_door *g = self;
    struct entry e;
    struct dsdn_error why = DSDN_ERROR_INIT;
    enum dsdn_chunk_place place;
    pthread_rwlock_rdlock(&g->lock);
    find(g, chunk, &e);
    uint64_t time_ms = dsdn_head(g->state)->time_ms;
    bool wanted = !e.goes && (e.given || awaited(g, peer, chunk, offer, root));
    bool alike = !e.known || (e.size == offer->size && dsdn_equal32(e.root, root) && dsdn_equal32(e.content, offer->content));
    int rc = !wanted ? DSDN_E_AUTHORITY : !alike ? DSDN_E_PROOF : DSDN_OK;
    if (!rc && !e.given && (rc = promise(g, peer, chunk, offer, root, time_ms)) == DSDN_E_AGAIN) {
        promises_kept(g);
        rc = promise(g, peer, chunk, offer, root, time_ms);
    }
    pthread_rwlock_unlock(&g->lock);
    if (!rc)
        rc = (e.given ? dsdn_chunks_reserve : dsdn_chunks_expect)(g->options.store, offer->content,
                                                                  offer->size, root, time_ms, &place, &why);
    if (rc == DSDN_E_NO_SPACE && e.given && g->options.full) g->options.full(g->options.self, chunk, why.message);
    /* The log vouches for this one, and for none that was offered before with other leaves. */
    if (rc == DSDN_E_USAGE && e.given && !dsdn_chunks_abandon(g->options.store, offer->content, NULL))
        rc = dsdn_chunks_reserve(g->options.store, offer->content, offer->size, root, time_ms, &place, NULL);
    if (!rc && place == DSDN_CHUNK_STAGED)
        rc = dsdn_chunks_give_leaves(g->options.store, offer->content, offer->hashes,
                                     dsdn_leaves(offer->size), NULL);
    return rc ? rc : door_have(g, chunk, have);
}

/* Whatever was offered is known by its leaf hashes: nobody can write anything else. */
static int door_put(void *self, const uint8_t peer[32], const uint8_t chunk[32], uint32_t leaf,
                    const uint8_t *bytes, uint32_t len)
{
    struct dsdn_door *g = self;
    struct entry e;
    (void)peer;
    int rc = describe(g, chunk, &e);
    if (!rc) rc = promise_fits(g, chunk, len);
    if (!rc) rc = dsdn_chunks_put(g->options.store, e.content, leaf, bytes, len, NULL, NULL);
    if (!rc) promise_came(g, chunk, len, false);
    return rc;
}

static int door_commit(void *self, const uint8_t peer[32], const uint8_t chunk[32])
{
    struct dsdn_door *g = self;
    struct entry e;
    uint8_t hashes[DSDN_LEAVES_MAX][32];
    uint32_t cnt;
    (void)peer;
    int rc = describe(g, chunk, &e);
    if (rc) return rc;
    pthread_rwlock_rdlock(&g->lock);
    uint64_t time_ms = dsdn_head(g->state)->time_ms;
    pthread_rwlock_unlock(&g->lock);
    rc = dsdn_chunks_commit(g->options.store, e.content, 1, time_ms, NULL, NULL);
    if (!rc) rc = matching_leaves(g, &e, hashes, &cnt);
    if (rc) return rc;
    promise_came(g, chunk, 0, true);
    if (g->options.stored) g->options.stored(g->options.self, chunk);
    return DSDN_OK;
}

/* ---- the door ---- */

struct dsdn_door *dsdn_door_new(const struct dsdn_door_options *options)
{
    struct dsdn_door *g = calloc(1, sizeof *g);
    if (g) g->promises = malloc(DSDN_PROMISES * sizeof *g->promises);
    if (!g || !g->promises) {
        free(g);
        return NULL;
    }
    g->options = *options;
    memcpy(g->node, options->node, 32);
    g->store =
        (struct dsdn_transfer_store){g, door_have, door_leaves, door_read, door_offer, door_put, door_commit};
    pthread_mutex_init(&g->promising, NULL);
    pthread_rwlockattr_t attributes; /* many readers may not keep the log waiting */
    pthread_rwlockattr_init(&attributes);
    pthread_rwlockattr_setkind_np(&attributes, PTHREAD_RWLOCK_PREFER_WRITER_NONRECURSIVE_NP);
    pthread_rwlock_init(&g->lock, &attributes);
    pthread_rwlockattr_destroy(&attributes);
    pthread_rwlock_wrlock(&g->lock);
    return g;
}

void dsdn_door_free(struct dsdn_door *g)
{
    if (!g) return;
    if (!g->state) pthread_rwlock_unlock(&g->lock);
    pthread_rwlock_destroy(&g->lock);
    pthread_mutex_destroy(&g->promising);
    free(g->promises);
    free(g);
}

void dsdn_door_shut(struct dsdn_door *g)
{
    pthread_rwlock_wrlock(&g->lock);
    g->state = NULL;
}

void dsdn_door_open(struct dsdn_door *g, const struct dsdn_state *s)
{
    g->state = s;
    pthread_rwlock_unlock(&g->lock);
}

/* Contents that a promise which ended has left, and what the node has to hold. */
struct leavings {
    struct {
        uint8_t content[32];
        bool goes; /* its owner wants it gone */
    } * left;
    uint32_t cnt;
    uint8_t *held; /* sorted; NULL: no memory, or nobody asks */
    uint32_t held_cnt;
    uint64_t time_ms;
};

static int by_bytes(const void *a, const void *b)
{
    return memcmp(a, b, 32);
}

/* Ends the promises that the log has kept, those that nobody brings, and those that are too old. */
static void end_promises(struct dsdn_door *g, struct leavings *l)
{
    pthread_rwlock_rdlock(&g->lock);
    pthread_mutex_lock(&g->promising);
    l->time_ms = dsdn_head(g->state)->time_ms;
    for (uint32_t i = 0; i < g->promise_cnt;) {
        struct promise *p = &g->promises[i];
        struct entry e;
        find(g, p->chunk, &e);
        bool goes = e.goes || (p->declared && !e.known);
        bool stays =
            !e.given && !goes && (p->whole || p->moves) && l->time_ms < p->since_ms + DSDN_PROMISED_MS;
        p->moves = false;
        p->declared |= e.known;
        if (stays) {
            i++;
            continue;
        }
        if (!e.given) {
            memcpy(l->left[l->cnt].content, p->content, 32);
            l->left[l->cnt++].goes = goes;
        }
        promise_end(g, p);
    }
    pthread_mutex_unlock(&g->promising);
    if (l->cnt) l->held = dsdn_node_contents(g->state, g->node, &l->held_cnt);
    pthread_rwlock_unlock(&g->lock);
}

static bool promised(struct dsdn_door *g, const uint8_t content[32])
{
    bool is = false;
    pthread_mutex_lock(&g->promising);
    for (uint32_t i = 0; i < g->promise_cnt && !is; i++) is = dsdn_equal32(g->promises[i].content, content);
    pthread_mutex_unlock(&g->promising);
    return is;
}

void dsdn_door_tidy(struct dsdn_door *g)
{
    struct leavings l = {.left = malloc(DSDN_PROMISES * sizeof *l.left)};
    if (!l.left) return; /* next time */
    end_promises(g, &l);
    for (uint32_t i = 0; l.held && i < l.cnt; i++) {
        const uint8_t *content = l.left[i].content;
        if (promised(g, content) || bsearch(content, l.held, l.held_cnt, 32, by_bytes)) continue;
        /* To the trash: should the log give the node these bytes just now they are taken back. */
        (void)dsdn_chunks_drop(g->options.store, content, l.left[i].goes ? DSDN_DROP_PURGE : DSDN_DROP_TRASH,
                               l.time_ms, NULL);
    }
    free(l.held);
    free(l.left);
}

const struct dsdn_transfer_store *dsdn_door_store(const struct dsdn_door *g)
{
    return &g->store;
}
