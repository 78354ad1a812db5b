#include "sinks/transfer/server.h"

#include "log/midstates.h"
#include "roles/storage/chunk.h"
#include "roles/storage/queries.h"

#include <stdlib.h>

enum {
    BUSY_MS = 50,
    GREETS = 1000,    /* a second, HELLO and PROVE: each costs three operations on curves, some 0.1 ms */
    CHALLENGES = 200, /* a second: 150 bytes have a leaf read and hashed, and nobody has to take it */
    EARNED = 2, /* further challenges for each full leaf that a peer sends, so that it can audit its upload */
    EARNED_MAX = 32768,
    FETCHED_CHUNKS = 256, /* the last ones that the node fetched earn challenges too ... */
    FETCHED_MAX = 512,    /* ... enough for one audit of each */
    SMALL = 1024,         /* what a request without a leaf counts for */
    SCRATCH = DSDN_FRAME_MAX - DSDN_LEAF_BYTES, /* of an answer: room for a leaf that is not sent */
    BLOCKS = DSDN_LEAF_BYTES / DSDN_TREE_BLOCK,
    LEAF_PATH = 9 /* hashes from a block to the top of a full leaf */
};

/* Who was answered in this second. */
struct rate {
    uint64_t since_ms;
    uint32_t cnt;
    uint64_t from[GREETS]; /* no other limit is above it */
};

struct fetched {
    uint8_t chunk[32];
    uint16_t earned;
};

struct dsdn_serve {
    uint8_t genesis[32];
    const struct dsdn_sign_key *key;
    const struct dsdn_transfer_store *store;
    uint32_t bytes_max, peer_bytes_max, busy_ms, features;
    struct dsdn_sessions *sessions;
    uint32_t *peer_bytes; /* in flight, two for each slot */
    uint16_t *earned;     /* challenges, by slot */
    struct fetched fetched[FETCHED_CHUNKS];
    uint32_t fetched_cnt; /* since the start */
    struct rate greets, challenges;
    struct dsdn_serve_counts counts;
};

struct dsdn_serve *dsdn_serve_new(const struct dsdn_serve_options *o)
{
    struct dsdn_serve *s = calloc(1, sizeof *s);
    if (!s) return NULL;
    uint32_t peers = o->peers_max ? o->peers_max : 4096;
    memcpy(s->genesis, o->genesis, 32);
    s->key = o->key;
    s->store = o->store;
    s->bytes_max = o->bytes_max ? o->bytes_max : DSDN_SERVE_BYTES;
    s->peer_bytes_max = o->peer_bytes_max ? o->peer_bytes_max : DSDN_SERVE_PEER_BYTES;
    s->busy_ms = o->busy_ms ? o->busy_ms : BUSY_MS;
    s->features = o->features;
    s->sessions = dsdn_sessions_new(o->genesis, o->key, o->seed, peers);
    s->peer_bytes = calloc(peers, 2 * sizeof *s->peer_bytes);
    s->earned = calloc(peers, sizeof *s->earned);
    if (!s->sessions || !s->peer_bytes || !s->earned) return dsdn_serve_free(s), NULL;
    return s;
}

void dsdn_serve_free(struct dsdn_serve *s)
{
    if (!s) return;
    dsdn_sessions_free(s->sessions);
    free(s->peer_bytes);
    free(s->earned);
    free(s);
}

void dsdn_serve_counts(const struct dsdn_serve *s, struct dsdn_serve_counts *counts)
{
    *counts = s->counts;
    counts->peers = dsdn_sessions_cnt(s->sessions);
}

/* ---- admission ---- */

static uint32_t cost_of(const struct dsdn_ask *r)
{
    switch (r->kind) {
    case DSDN_ASK_PUT: return (uint32_t)r->bytes.len;
    case DSDN_ASK_TAIL: return r->bytes.len ? SMALL + (uint32_t)r->bytes.len : DSDN_LEAF_BYTES;
    case DSDN_ASK_GET:
    case DSDN_ASK_COMMIT:
    case DSDN_ASK_CHALLENGE: return DSDN_LEAF_BYTES;
    default: return SMALL;
    }
}

/* A peer's tails count apart, so that its own uploads do not delay its confirmations. */
static uint32_t *in_flight(struct dsdn_serve *s, const struct dsdn_job *job)
{
    return &s->peer_bytes[(2 * job->peer.slot) + (job->ask.kind == DSDN_ASK_TAIL)];
}

/* What costs the asker much less than the node is answered so often and no more.  Nobody gets more of it than
 * he leaves to all others, so whoever asks without end keeps it from no one. */
static bool too_often(struct rate *r, uint32_t most, uint64_t from, uint64_t now_ms)
{
    uint32_t own = 1;
    if (now_ms - r->since_ms >= 1000) r->since_ms = now_ms, r->cnt = 0;
    if (r->cnt == most) return true;
    for (uint32_t i = 0; r->cnt >= most / 2 && i < r->cnt; i++) own += r->from[i] == from;
    if (own > 1 && own > most - r->cnt) return true;
    r->from[r->cnt++] = from;
    return false;
}

static struct fetched *find_fetched(struct dsdn_serve *s, const uint8_t chunk[32])
{
    for (uint32_t i = 0; i < FETCHED_CHUNKS; i++)
        if (dsdn_equal32(s->fetched[i].chunk, chunk)) return &s->fetched[i];
    return NULL;
}

void dsdn_serve_fetched(struct dsdn_serve *s, const uint8_t chunk[32])
{
    struct fetched *f = find_fetched(s, chunk);
    if (!f) {
        f = &s->fetched[s->fetched_cnt++ % FETCHED_CHUNKS];
        memcpy(f->chunk, chunk, 32);
        f->earned = 0;
    }
    if (f->earned < FETCHED_MAX) f->earned += EARNED;
}

static bool challenges_too_often(struct dsdn_serve *s, const struct dsdn_job *job, uint64_t from,
                                 uint64_t now_ms)
{
    uint16_t *earned = &s->earned[job->peer.slot];
    if (job->ask.bytes.len == DSDN_LEAF_BYTES && *earned < EARNED_MAX) *earned += EARNED;
    if (job->ask.kind != DSDN_ASK_CHALLENGE) return false;
    struct fetched *fetched = find_fetched(s, job->ask.chunk);
    if (fetched && fetched->earned) earned = &fetched->earned;
    if (!*earned) return too_often(&s->challenges, CHALLENGES, from, now_ms);
    --*earned;
    return false;
}

static enum dsdn_status admit(struct dsdn_serve *s, const uint8_t *frame, size_t len, uint64_t from,
                              uint64_t now_ms, struct dsdn_job *job)
{
    int rc = dsdn_ask_decode(frame, len, &job->ask, NULL);
    if (rc) return rc == DSDN_E_FORMAT ? DSDN_STATUS_BAD_VERSION : DSDN_STATUS_BAD_FRAME;
    bool greets = job->ask.kind == DSDN_ASK_HELLO || job->ask.kind == DSDN_ASK_PROVE;
    if (greets && too_often(&s->greets, GREETS, from, now_ms)) return DSDN_STATUS_BUSY;
    if (job->ask.kind == DSDN_ASK_HELLO)
        return dsdn_sessions_hello(s->sessions, &job->ask, now_ms, &job->hello, job->room);
    enum dsdn_status status = dsdn_sessions_check(s->sessions, &job->ask, frame, now_ms, &job->peer);
    job->sealed = status == DSDN_STATUS_OK || status == DSDN_STATUS_REPLAYED || status == DSDN_STATUS_LATE;
    if (status != DSDN_STATUS_OK || job->ask.kind == DSDN_ASK_PROVE) return status;
    if (challenges_too_often(s, job, from, now_ms)) return DSDN_STATUS_BUSY;
    uint32_t cost = cost_of(&job->ask);
    if (s->counts.bytes_in_flight + cost > s->bytes_max || *in_flight(s, job) + cost > s->peer_bytes_max)
        return DSDN_STATUS_BUSY;
    job->cost = cost;
    s->counts.bytes_in_flight += cost;
    *in_flight(s, job) += cost;
    return DSDN_STATUS_OK;
}

bool dsdn_serve_take(struct dsdn_serve *s, const uint8_t *frame, size_t len, uint64_t from, uint64_t now_ms,
                     struct dsdn_job *job)
{
    memset(job, 0, sizeof *job);
    job->store = s->store;
    job->status = admit(s, frame, len, from, now_ms, job);
    s->counts.requests++;
    s->counts.busy += job->status == DSDN_STATUS_BUSY;
    s->counts.refused += job->status != DSDN_STATUS_OK && job->status != DSDN_STATUS_BUSY;
    return job->cost != 0;
}

void dsdn_serve_done(struct dsdn_serve *s, const struct dsdn_job *job)
{
    if (!job->cost) return;
    s->counts.bytes_in_flight -= job->cost;
    *in_flight(s, job) -= job->cost;
}

/* ---- work ---- */

/* What an answer points to while it is written. */
struct work {
    const struct dsdn_serve *s;
    const struct dsdn_ask *ask;
    const struct dsdn_job *job;
    struct dsdn_reply reply;
    uint8_t *out;
    struct dsdn_section section;
    struct dsdn_midstates midstates;
    uint8_t path[DSDN_LARGE_PATH][32], served[32], signature[64];
};

/* A leaf that turned out damaged is one that the node does not have. */
static int read_leaf(struct work *w, uint32_t leaf, uint8_t *bytes, uint32_t *len)
{
    int rc = w->job->store->read(w->job->store->self, w->ask->chunk, leaf, bytes, len, w->served);
    return rc == DSDN_E_CHECKSUM ? DSDN_E_NOT_FOUND : rc;
}

static bool find_midstates(struct work *w)
{
    const struct dsdn_transfer_store *store = w->job->store;
    return w->ask->wants_midstates && store->midstates &&
           store->midstates(store->self, w->ask->chunk, w->ask->leaf, &w->midstates);
}

/* The leaf is read to where it lies in the answer. */
static int get(struct work *w)
{
    uint8_t digest[32];
    uint32_t len = 0;
    w->reply.served = w->served;
    w->reply.signature = w->signature;
    w->reply.bytes.len = 0;
    uint8_t *leaf = w->out + DSDN_FRAME_HEAD + sizeof w->served + sizeof w->signature;
    if (find_midstates(w)) {
        w->reply.midstates = &w->midstates;
        leaf += sizeof w->midstates;
    }
    int rc = read_leaf(w, w->ask->leaf, leaf, &len);
    if (rc) return rc;
    if (w->reply.midstates && len < DSDN_LEAF_BYTES) { /* they are of an offer with a false size */
        w->reply.midstates = NULL;
        leaf = memmove(leaf - sizeof w->midstates, leaf, len);
    }
    dsdn_served_digest(w->s->genesis, w->ask->chunk, w->ask->leaf, w->served, digest);
    if (!dsdn_zero32(w->served)) dsdn_sign(w->s->key, digest, w->signature); /* otherwise it stays zero */
    w->reply.bytes = (struct dsdn_view){leaf, len};
    return 0;
}

static int read_section(struct work *w, uint32_t number)
{
    const struct dsdn_transfer_store *store = w->job->store;
    int rc = store->leaves(store->self, w->ask->chunk, w->section.hashes, &w->section.leaf_cnt);
    if (rc == DSDN_E_TOO_LARGE && store->section)
        return store->section(store->self, w->ask->chunk, number, &w->section);
    return rc ? rc : w->section.leaf_cnt && !number ? 0 : DSDN_E_NOT_FOUND;
}

static int leaves(struct work *w)
{
    const struct dsdn_section *s = &w->section;
    int rc = read_section(w, w->ask->section);
    w->reply.hashes = (struct dsdn_list){s->hashes[0], s->leaf_cnt, s->leaf_cnt * 32};
    w->reply.path = (struct dsdn_list){s->path[0], s->path_cnt, s->path_cnt * 32};
    return rc;
}

static void show_block(struct work *w, uint32_t block, const uint8_t *leaf, uint32_t len)
{
    size_t at = (size_t)(block % BLOCKS) * DSDN_TREE_BLOCK;
    w->reply.block = block;
    w->reply.bytes = (struct dsdn_view){leaf + at, len - at < DSDN_TREE_BLOCK ? len - at : DSDN_TREE_BLOCK};
    uint32_t steps = dsdn_section_block_path(&w->section, leaf, len, block, w->path);
    w->reply.path = (struct dsdn_list){w->path[0], steps, steps * 32};
}

/* The path of a block covers its whole leaf, so one pass both checks the leaf and answers.  False: it takes
 * an ordinary read, which also records damage. */
static bool show_in_one_pass(struct work *w, uint32_t size, uint32_t block, uint8_t *bytes)
{
    const struct dsdn_transfer_store *store = w->job->store;
    const struct dsdn_list path = {w->path[0], LEAF_PATH, LEAF_PATH * 32};
    uint32_t leaf = block / BLOCKS;
    if (!dsdn_size_is_large(size) || dsdn_leaf_size(size, leaf) < DSDN_LEAF_BYTES || !store->read_unchecked ||
        store->read_unchecked(store->self, w->ask->chunk, leaf, bytes))
        return false;
    show_block(w, block, bytes, DSDN_LEAF_BYTES);
    return dsdn_leaf_path_valid(&path, block % BLOCKS, BLOCKS, w->section.hashes[leaf % DSDN_SECTION_LEAVES]);
}

static int challenge(struct work *w)
{
    struct dsdn_have have = {.place = DSDN_HAVE_ABSENT};
    uint32_t len = 0;
    int rc = w->job->store->have(w->job->store->self, w->ask->chunk, &have);
    if (rc) return rc;
    if (have.place != DSDN_HAVE_STORED) return DSDN_E_NOT_FOUND;
    uint32_t block = dsdn_challenge_draw(w->ask->random, w->ask->chunk, w->s->key->public_key, have.size);
    if ((rc = read_section(w, block / BLOCKS / DSDN_SECTION_LEAVES))) return rc;
    uint8_t *leaf = w->out + SCRATCH;
    if (show_in_one_pass(w, have.size, block, leaf)) return 0;
    rc = read_leaf(w, block / BLOCKS, leaf, &len);
    if (!rc) show_block(w, block, leaf, len);
    return rc;
}

static int offer(struct work *w)
{
    uint8_t root[32];
    const struct dsdn_offer *o = &w->ask->offer;
    dsdn_offer_root(o, root);
    w->reply.have.section = o->section;
    return w->job->store->offer(w->job->store->self, w->job->peer.id, w->ask->chunk, o, root, &w->reply.have);
}

static int commit(struct work *w)
{
    uint8_t digest[32];
    int rc = w->job->store->commit(w->job->store->self, w->job->peer.id, w->ask->chunk);
    if (rc) return rc;
    dsdn_stored_digest(w->s->genesis, w->ask->chunk, digest);
    dsdn_sign(w->s->key, digest, w->signature);
    w->reply.signature = w->signature;
    return 0;
}

static int work(struct work *w)
{
    const struct dsdn_transfer_store *store = w->job->store;
    const struct dsdn_ask *r = w->ask;
    switch (r->kind) {
    case DSDN_ASK_HAVE:
        w->reply.have.section = r->section;
        return store->have(store->self, r->chunk, &w->reply.have);
    case DSDN_ASK_LEAVES: return leaves(w);
    case DSDN_ASK_GET: return get(w);
    case DSDN_ASK_OFFER: return offer(w);
    case DSDN_ASK_PUT:
        return store->put(store->self, w->job->peer.id, r->chunk, r->leaf, r->bytes.bytes,
                          (uint32_t)r->bytes.len);
    case DSDN_ASK_COMMIT: return commit(w);
    case DSDN_ASK_CHALLENGE: return challenge(w);
    default: return 0; /* PROVE: the session is there */
    }
}

/* A stored small chunk has all its leaves, whether the store says so for each or not. */
static void have_fill(struct dsdn_have *have)
{
    if (have->place == DSDN_HAVE_ABSENT) *have = (struct dsdn_have){.place = DSDN_HAVE_ABSENT};
    if (dsdn_size_is_large(have->size)) return;
    for (uint32_t i = 0; have->place == DSDN_HAVE_STORED && i < dsdn_leaves(have->size); i++)
        have->there[i / 8] = (uint8_t)(have->there[i / 8] | 1 << (i % 8));
}

uint32_t dsdn_serve_run(const struct dsdn_serve *s, const struct dsdn_job *job, uint64_t now_ms, uint8_t *out)
{
    struct work w = {.s = s, .ask = &job->ask, .job = job, .out = out};
    uint32_t status = job->status;
    if (job->ask.kind == DSDN_ASK_HELLO) {
        w.reply = job->hello;
        w.reply.ephemeral = job->room;
        w.reply.signature = job->room + 32;
    } else if (status == DSDN_STATUS_OK && job->ask.kind == DSDN_ASK_HOLD) {
        status = job->held ? DSDN_STATUS_OK : DSDN_STATUS_NOT_HELD;
    } else if (status == DSDN_STATUS_OK && job->ask.kind == DSDN_ASK_CREDIT) {
        const bool names_customer = dsdn_is_customer_mark(job->ask.signature);
        if (!names_customer && !dsdn_voucher_valid(s->genesis, job->ask.peer, job->peer.id, job->ask.signature))
            status = DSDN_STATUS_FORGED;
        w.reply.credit = names_customer ? 0 : job->credit;
    } else if (status == DSDN_STATUS_OK && job->ask.kind == DSDN_ASK_TAIL) {
        if (!job->tail.is_answered) status = DSDN_STATUS_BAD_FRAME;
        w.reply.tail = job->tail.answer;
        w.reply.bytes.len = job->tail.len;
    } else if (status == DSDN_STATUS_OK) {
        status = now_ms > job->ask.deadline_ms ? DSDN_STATUS_LATE : dsdn_status_from(work(&w));
        have_fill(&w.reply.have);
    }
    w.reply.kind = job->ask.kind;
    w.reply.status = status;
    w.reply.wait_ms = status == DSDN_STATUS_BUSY ? s->busy_ms : status == DSDN_STATUS_OK ? job->terms : 0;
    if (status == DSDN_STATUS_OK && job->ask.kind == DSDN_ASK_HELLO && job->declines)
        w.reply.wait_ms = (uint16_t)(DSDN_DECLINE_BASE_MS + (unsigned)job->declines);
    if (status == DSDN_STATUS_OK && job->ask.kind == DSDN_ASK_PROVE) w.reply.wait_ms = s->features;
    if (job->ask.kind != DSDN_ASK_HELLO) memcpy(w.reply.session, job->ask.session, 16);
    w.reply.sequence = job->ask.sequence;
    uint32_t len = dsdn_reply_encode(&w.reply, out);
    if (job->sealed) dsdn_session_seal(job->peer.answers, out);
    const bool has_leaf = job->ask.kind == DSDN_ASK_GET || job->ask.kind == DSDN_ASK_TAIL;
    return len + (status == DSDN_STATUS_OK && has_leaf ? (uint32_t)w.reply.bytes.len : 0);
}

/* ---- what is signed, drawn and owned ---- */

void dsdn_served_digest(const uint8_t genesis[32], const uint8_t chunk[32], uint32_t leaf,
                        const uint8_t hash[32], uint8_t digest[32])
{
    uint8_t text[100];
    memcpy(text, genesis, 32);
    memcpy(text + 32, chunk, 32);
    dsdn_store32(text + 64, leaf);
    memcpy(text + 68, hash, 32);
    dsdn_tagged("dsdn/served/1", text, sizeof text, digest);
}

void dsdn_stored_digest(const uint8_t genesis[32], const uint8_t chunk[32], uint8_t digest[32])
{
    uint8_t text[64];
    memcpy(text, genesis, 32);
    memcpy(text + 32, chunk, 32);
    dsdn_tagged("dsdn/stored/1", text, sizeof text, digest);
}

uint32_t dsdn_challenge_draw(const uint8_t random[32], const uint8_t chunk[32], const uint8_t node[32],
                             uint32_t size)
{
    uint8_t text[96], hash[32];
    memcpy(text, random, 32);
    memcpy(text + 32, chunk, 32);
    memcpy(text + 64, node, 32);
    dsdn_tagged("dsdn/challenge/1", text, sizeof text, hash);
    return (uint32_t)(dsdn_load64(hash) % (((uint64_t)size + DSDN_TREE_BLOCK - 1) / DSDN_TREE_BLOCK));
}

bool dsdn_offer_owned(const uint8_t peer[32], const uint8_t chunk[32], const struct dsdn_offer *offer,
                      const uint8_t leaf_root[32])
{
    uint8_t object[32], key[32];
    const struct dsdn_ev_chunk_declared declared = {.index = offer->index,
                                                    .chunk = offer->content,
                                                    .size = offer->size,
                                                    .leaf_size = DSDN_LEAF_BYTES,
                                                    .leaf_root = leaf_root};
    dsdn_object_key(peer, offer->object, object);
    dsdn_chunk_key(object, offer->life, &declared, key);
    return dsdn_equal32(key, chunk);
}
