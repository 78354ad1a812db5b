/* follow_watch.h: all that can be asked of a follower (follow_util.h), held against the network that it
 * reads: every field of every event as it is taken, and status, queue, log and index after every call.
 * Static functions only. */
#ifndef DSDN_TESTS_FOLLOW_WATCH_H
#define DSDN_TESTS_FOLLOW_WATCH_H

#include "tests/support/follow_util.h"

#include "statemachine/follow/follow_internal.h"

static inline const struct net_node *watch_node(const struct fol *f, uint64_t sequence)
{
    return &f->net->nodes[f->chain[sequence]];
}

/* Of the state with `next` batches. */
static inline struct dsdn_header watch_behind(const struct fol *f, uint64_t next)
{
    if (next) return watch_node(f, next - 1)->header;
    return (struct dsdn_header){.origin = header_at(START), .cursor = {START, DSDN_CURSOR_END}};
}

static inline bool watch_carries(const struct net_blob *b, const struct net_node *m)
{
    return b->bytes && b->len >= m->len && !memcmp(b->bytes + b->len - m->len, m->bytes, m->len);
}

/* The lowest countable inclusion of a batch, or NULL. */
static inline const struct net_blob *watch_inclusion(const struct net *n, const struct net_node *m)
{
    for (const struct net_blob *b = n->blobs; b < n->blobs + n->blob_cnt; b++)
        if (watch_carries(b, m) && b->height > m->header.origin.height &&
            (b->len > m->len || b->height <= m->header.origin.height + LAG))
            return b;
    return NULL;
}

/* ---- events ---- */

static inline void watch_applied(const struct fol *f, const struct dsdn_follow_event *e)
{
    const struct net_node *m = watch_node(f, e->sequence);
    struct dsdn_prepared *p = &f->net->prepared;
    uint32_t direct = 0;
    need(dsdn_prepare(p, &dsdn_catalogue, 0, m->bytes, m->len, &error));
    for (uint32_t i = 0; i < p->bundle_cnt; i++) direct += p->bundles[i].bundle.kind == DSDN_BUNDLE_DIRECT;
    assert_int_equal(e->time_ms, m->header.time_ms);
    assert_memory_equal(&e->origin, &m->header.origin, sizeof e->origin);
    assert_int_equal(e->events, p->op_cnt);
    assert_int_equal(e->bundles, p->bundle_cnt);
    assert_int_equal(e->direct, direct);
}

/* The index has where each of them counts, and no place of anything else. */
static inline void watch_settled(const struct fol *f, const struct dsdn_follow_event *e)
{
    struct dsdn_index *index = dsdn_store_index(dsdn_follow_store(f->f));
    uint64_t eff = 0;
    for (uint64_t q = 0; q < e->sequence; q++) {
        const struct net_blob *lowest = watch_inclusion(f->net, watch_node(f, q));
        struct dsdn_da_reference places[16];
        enum dsdn_finality level;
        size_t cnt, real = 0, counting = 0;
        assert_non_null(lowest);
        if (lowest->height > eff) eff = lowest->height;
        if (q < e->from || !index) continue;
        need(dsdn_index_finality(index, q, &level, &error));
        assert_int_equal(level, DSDN_FINALITY_SETTLED);
        need(dsdn_index_references(index, q, places, 16, &cnt, &error));
        for (const struct dsdn_da_reference *p = places; p < places + cnt; p++) {
            assert_true(p->source == DSDN_SOURCE_PRIMARY && dsdn_load64(p->commitment) == p->height);
            for (const struct net_blob *b = f->net->blobs; b < f->net->blobs + f->net->blob_cnt; b++)
                real +=
                    b->height == p->height && b->index == p->blob_index && watch_carries(b, watch_node(f, q));
            counting += p->height == lowest->height && p->blob_index == lowest->index;
        }
        assert_int_equal(real, cnt);
        assert_int_equal(counting, 1);
    }
    assert_int_equal(e->height, eff);
}

static inline const struct net_node *watch_signed(const struct fol *f, struct dsdn_view bytes)
{
    uint8_t hash[32];
    assert_true(bytes.len >= DSDN_BATCH_FIXED_LEN);
    dsdn_batch_hash(bytes.bytes, hash);
    int node = net_find(f->net, hash);
    assert_int_not_equal(node, NOTHING);
    const struct net_node *m = &f->net->nodes[node];
    assert_true(bytes.len == DSDN_BATCH_FIXED_LEN || bytes.len == m->len);
    assert_memory_equal(bytes.bytes, m->bytes, bytes.len);
    return m;
}

/* It is what somebody signed, says why it is evidence, and is kept. */
static inline void watch_evidence(const struct fol *f, const struct dsdn_follow_event *e)
{
    const struct net_node *m = watch_signed(f, e->bytes);
    assert_memory_equal(e->hash, m->hash, 32);
    assert_int_equal(e->sequence, m->header.sequence);
    assert_int_equal(e->error.sequence, e->sequence);
    assert_int_equal(e->error.code == DSDN_E_EQUIVOCATION, e->evidence != DSDN_EVIDENCE_INVALID);
    if (e->evidence != DSDN_EVIDENCE_INVALID) {
        const struct net_node *other = watch_signed(f, e->second);
        assert_true(other != m && other->header.sequence == e->sequence);
        assert_non_null(
            strstr(e->error.message, e->evidence == DSDN_EVIDENCE_CERTIFICATES ? "two quorum" : "one key"));
    } else {
        assert_null(strstr(e->error.message, "not valid after its predecessor")); /* the state's own words */
    }
    struct dsdn_index *index = dsdn_store_index(dsdn_follow_store(f->f));
    struct dsdn_buffer buffer = {0};
    bool kept = !index;
    for (uint8_t slot = 0, kind;
         !kept && !dsdn_index_evidence(index, e->sequence, slot, &kind, &buffer, NULL); slot++)
        kept = kind == e->evidence && buffer.len == e->bytes.len + e->second.len &&
               !memcmp(buffer.bytes, e->bytes.bytes, e->bytes.len) &&
               (!e->second.len || !memcmp(buffer.bytes + e->bytes.len, e->second.bytes, e->second.len));
    assert_true(kept);
    dsdn_buffer_free(&buffer);
}

static inline void watch_event(struct fol *f, const struct dsdn_follow_event *e)
{
    if (e->kind == DSDN_FOLLOW_APPLIED) watch_applied(f, e);
    if (e->kind == DSDN_FOLLOW_SETTLED) watch_settled(f, e);
    if (e->kind == DSDN_FOLLOW_EVIDENCE) watch_evidence(f, e);
    if (e->kind == DSDN_FOLLOW_ROLLED_BACK)
        assert_memory_equal(e->hash,
                            e->sequence ? watch_node(f, e->sequence - 1)->hash : f->net->genesis.hash, 32);
    if (e->kind == DSDN_FOLLOW_WAITING) assert_int_equal(e->sequence, f->next);
    if (e->kind == DSDN_FOLLOW_ALARM) /* about a batch, or about the queue in front of the head */
        assert_int_equal(e->sequence, e->error.sequence == DSDN_NO_SEQUENCE ? f->next : e->error.sequence);
}

/* ---- where it stands ---- */

static inline bool watch_is_behind(const struct dsdn_direct *d, struct dsdn_cursor cursor)
{
    return d->height > cursor.height || (d->height == cursor.height && d->index > cursor.blob_index);
}

/* Nothing that is settled, no bundle that nobody wants, and unless it says so all that waits. */
static inline void watch_queue(const struct fol *f, const struct dsdn_follow_status *s)
{
    const struct dsdn_direct_queue *q = dsdn_follow_queue(f->f), *all = &f->net->queue;
    const struct dsdn_cursor head = watch_behind(f, f->next).cursor;
    uint32_t waiting = 0, queued = 0;
    assert_int_equal(s->direct_cnt, q->cnt);
    assert_int_equal(s->direct_bytes, dsdn_direct_queue_bytes(q));
    for (uint32_t i = 0; i < q->cnt; i++) {
        if (!f->options.direct_bytes)
            assert_true(watch_is_behind(&q->entries[i], watch_behind(f, f->settled).cursor));
        assert_true(!q->entries[i].bundle ||
                    (f->options.keep_direct && watch_is_behind(&q->entries[i], head)));
        queued += watch_is_behind(&q->entries[i], head) && q->entries[i].height <= s->complete;
    }
    for (uint32_t i = 0; i < all->cnt; i++)
        waiting += watch_is_behind(&all->entries[i], head) && all->entries[i].height <= s->complete;
    if (s->complete != DSDN_HEIGHT_NONE && !s->queue_full) assert_int_equal(queued, waiting);
    if (!f->options.direct_bytes) assert_false(s->queue_full);
}

static inline void watch_headers(const struct fol *f, const struct dsdn_follow_status *s)
{
    struct dsdn_origin origin, want = watch_behind(f, f->next).origin;
    dsdn_follow_anchor(f->f, &origin.height, origin.hash);
    assert_int_equal(origin.height, want.height);
    assert_memory_equal(origin.hash, want.hash, 32);
    if (s->complete == DSDN_HEIGHT_NONE) return;
    assert_true(s->want <= s->complete + 1);
    assert_false(dsdn_follow_origin(f->f, s->complete + 1, &origin));
    for (uint64_t h = watch_behind(f, f->settled).origin.height + 1; h <= s->complete; h++) {
        want = header_at(h);
        assert_true(dsdn_follow_origin(f->f, h, &origin));
        assert_memory_equal(&origin, &want, sizeof want);
        if (h == s->complete) assert_memory_equal(&s->newest, &want, sizeof want);
    }
}

/* What stays behind would show from outside only after many thousands of batches. */
static inline void watch_memory(const struct fol *f)
{
    const struct dsdn_follow *inside = f->f;
    for (size_t i = inside->seen_first; i < inside->seen_end; i++) assert_true(inside->seen[i].sequence >= f->settled);
    assert_int_equal(inside->applied_end - inside->applied_first, f->next - f->settled);
    assert_true(inside->event_cap <= 64);
}

static inline void watch_status(struct fol *f)
{
    struct dsdn_follow_status s;
    struct dsdn_store_info info;
    uint64_t included = f->settled;
    dsdn_follow_status(f->f, &s);
    dsdn_store_info(dsdn_follow_store(f->f), &info);
    assert_int_equal(s.next, f->next);
    assert_int_equal(s.settled, f->settled);
    assert_int_equal(s.want, dsdn_follow_want(f->f));
    assert_int_equal(s.start, START);
    assert_int_equal(s.durable, info.durable_next < f->next ? info.durable_next : f->next);
    assert_true(info.next_sequence >= f->next && info.sealed_next <= f->settled);
    while (dsdn_sequencer_finality(dsdn_follow_sequencer(f->f), included) >= DSDN_FINALITY_PRIMARY)
        included++;
    assert_int_equal(s.included, included);
    watch_headers(f, &s);
    watch_queue(f, &s);
    watch_memory(f);
}

/* A follower that was never stopped has the checkpoints of its unsettled batches and two before, and no
 * other; its log ends where its state does. */
static inline void watch_files(const struct fol *f)
{
    const uint64_t every = f->options.checkpoint_every;
    struct dsdn_store_info info;
    dsdn_store_info(dsdn_follow_store(f->f), &info);
    assert_int_equal(info.next_sequence, f->next);
    for (uint64_t next = every; next < f->next + 4 * every; next += every) {
        char name[64];
        struct dsdn_checkpoint_row row;
        bool kept = next <= f->next && next + 2 * every > f->settled;
        snprintf(name, sizeof name, "checkpoints/%012llu.checkpoint", (unsigned long long)next - 1);
        assert_int_equal(access(sub(&f->dir, name).text, F_OK) == 0, kept);
        int rc = dsdn_index_checkpoint_at_or_below(dsdn_store_index(dsdn_follow_store(f->f)), next - 1, &row,
                                                   NULL);
        assert_int_equal(!rc && row.sequence == next - 1, kept);
    }
}

#endif
