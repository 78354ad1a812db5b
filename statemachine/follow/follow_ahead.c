/* follow_ahead.c: heights that wait for the follower, and the workers that prepare their batches meanwhile.
 *
 * A blob that looks like a new batch of the sequencer goes into a ring of groups (batch_group.h).  When the follower comes to that blob,
 * it gets the prepared batch if everything in it is good.  Any other blob it examines by itself, as if nothing had been read ahead.  So
 * neither timing nor the number of waiting heights changes anything but the speed.
 *
 * The waiting heights may reach past a change of committee.  Batches under a key that the state does not know yet are passed over, like
 * those of any stranger, and looked at again when it learns a new key.  No blob goes into a group twice. */
#include "statemachine/batch_group.h"
#include "statemachine/follow/follow_internal.h"
#include "statemachine/follow/owned_height.h"

#include <stdlib.h>

enum { HEIGHTS_MAX = 8192, BYTES_MAX = 16 << 20, RECENT = 256, LARGE_BYTES = 16 << 10 };

struct waiting {
    struct dsdn_da_height height;
    void *copy; /* of all that it points to */
    size_t bytes;
};

struct follow_ahead {
    /* Heights [first, end) are held; height h is at h % HEIGHTS_MAX. */
    uint64_t first, end;
    bool lent; /* `first` was handed out */
    size_t bytes;
    struct dsdn_cursor scan; /* blobs before this position are in a group, or were passed over */
    struct dsdn_cursor grouped; /* no blob from this position on is in a group */
    uint8_t newest_key[32];     /* that the scan has known */
    uint64_t recent[RECENT]; /* by sequence: the start of the signature that went into a group last */
    /* Groups [head, tail) were started, and `tail` is being filled; group i is at i % group_cnt. */
    uint64_t head, tail;
    uint32_t taken; /* slots of `head` that the follower has passed */
    unsigned group_cnt;
    struct waiting heights[HEIGHTS_MAX];
    struct dsdn_batch_group groups[];
};

static struct dsdn_batch_group *group_at(struct follow_ahead *a, uint64_t i)
{
    return &a->groups[i % a->group_cnt];
}

/* ---- filling groups ---- */

/* Anybody can post a blob, so this is cheap, and a group checks the signature before anything else.  Of several copies of a batch only
 * the first is taken. */
static bool is_new_batch(struct dsdn_follow *f, const struct dsdn_da_blob *blob, uint64_t *sequence)
{
    const struct dsdn_sys_row_head *head = dsdn_head(dsdn_engine_state(f->engine));
    struct dsdn_header h;
    if (!blob->bytes || dsdn_header_decode(blob->bytes, blob->len, &h, NULL) || blob->len != DSDN_BATCH_FIXED_LEN + (size_t)h.body_len)
        return false;
    if (h.sequence < head->sequence || !dsdn_equal32(h.genesis, f->genesis.hash) || dsdn_zero32(h.publisher)) return false;
    if (!dsdn_equal32(h.publisher, head->authority) && !dsdn_equal32(h.publisher, head->next_authority)) return false;
    uint8_t hash[32];
    if (f->owner) dsdn_batch_hash(blob->bytes, hash);
    if (f->owner && f->owner->has_verified(f->owner_self, h.sequence, hash)) return false; /* little is left for a worker */
    uint64_t *recent = &f->ahead->recent[h.sequence % RECENT], mark = dsdn_load64(blob->bytes + DSDN_HEADER_LEN);
    if (*recent == mark) return false;
    *recent = mark;
    *sequence = h.sequence;
    return true;
}

static void fill_groups(struct dsdn_follow *f)
{
    struct follow_ahead *a = f->ahead;
    while (a->scan.height < a->end && a->tail - a->head < a->group_cnt) {
        const struct dsdn_da_height *h = &a->heights[a->scan.height % HEIGHTS_MAX].height;
        uint64_t sequence;
        if (a->scan.blob_index == h->blob_cnt || f->options.catalogue->certified) {
            a->scan = (struct dsdn_cursor){h->height + 1, 0};
            continue;
        }
        const struct dsdn_da_blob *blob = &h->blobs[a->scan.blob_index++];
        if (!is_new_batch(f, blob, &sequence)) continue;
        a->grouped = a->scan;
        struct dsdn_batch_group *g = group_at(a, a->tail);
        if (!g->cnt) dsdn_approvers_read(&g->approvers, dsdn_engine_state(f->engine));
        struct dsdn_batch_slot *s = dsdn_batch_group_slot(g);
        s->record = (struct dsdn_record){.sequence = sequence, .batch = blob->bytes, .len = blob->len, .offset = h->height};
        s->hashes = s->signatures = true;
        if (dsdn_batch_group_add(g)) dsdn_batch_group_start(group_at(a, a->tail++));
    }
}

/* Called between heights. */
static void rescan_for_new_key(struct dsdn_follow *f)
{
    struct follow_ahead *a = f->ahead;
    const struct dsdn_sys_row_head *head = dsdn_head(dsdn_engine_state(f->engine));
    const uint8_t *key = dsdn_zero32(head->next_authority) ? head->authority : head->next_authority;
    if (dsdn_equal32(key, a->newest_key)) return;
    memcpy(a->newest_key, key, 32);
    a->scan = a->grouped.height < a->first ? (struct dsdn_cursor){a->first, 0} : a->grouped;
    fill_groups(f);
}

/* ---- taking batches ---- */

/* The oldest slot that the follower has not passed, or NULL. */
static struct dsdn_batch_slot *next_slot(struct dsdn_follow *f)
{
    struct follow_ahead *a = f->ahead;
    if (a->head < a->tail && a->taken == group_at(a, a->head)->cnt) {
        dsdn_batch_group_clear(group_at(a, a->head++));
        a->taken = 0;
        fill_groups(f);
    }
    struct dsdn_batch_group *g = group_at(a, a->head);
    return a->taken < g->cnt ? &g->slots[a->taken] : NULL;
}

/* Passes that slot.  No worker reads its blob afterwards. */
static int take_slot(struct follow_ahead *a)
{
    struct dsdn_batch_group *g = group_at(a, a->head);
    if (a->head == a->tail) dsdn_batch_group_start(group_at(a, a->tail++));
    if (!a->taken) dsdn_batch_group_wait(g);
    return dsdn_batch_group_finish(g, &g->slots[a->taken++]);
}

struct taking {
    struct follow_ahead *ahead;
    int rc;
};

static void take_step(void *argument)
{
    struct taking *t = argument;
    t->rc = take_slot(t->ahead);
}

struct dsdn_prepared *dsdn_follow_ahead_take(struct dsdn_follow *f, const struct dsdn_da_blob *blob)
{
    struct dsdn_batch_slot *s = f->ahead ? next_slot(f) : NULL;
    struct taking taking = {.ahead = f->ahead};
    if (!s || s->record.batch != blob->bytes || s->record.len != blob->len) return NULL;
    if (f->owner && blob->len >= LARGE_BYTES)
        f->owner->hand_over_signatures(f->owner_self, take_step, &taking);
    else
        take_step(&taking);
    return taking.rc ? NULL : &s->prepared;
}

/* ---- heights ---- */

static void free_first(struct follow_ahead *a)
{
    struct waiting *w = &a->heights[a->first++ % HEIGHTS_MAX];
    a->bytes -= w->bytes;
    a->lent = false;
    free(w->copy);
}

/* Drops the height that was handed out, and those that the follower has got elsewhere. */
static void drop_passed(struct dsdn_follow *f)
{
    struct follow_ahead *a = f->ahead;
    while (a->first < a->end && (a->lent || a->first < f->want)) {
        if (a->scan.height == a->first) a->scan = (struct dsdn_cursor){a->first + 1, 0};
        if (a->heights[a->first % HEIGHTS_MAX].height.blob_cnt)
            for (const struct dsdn_batch_slot *s; (s = next_slot(f)) && s->record.offset == a->first;) (void)take_slot(a);
        free_first(a);
    }
}

void dsdn_follow_forget_ahead(struct dsdn_follow *f)
{
    struct follow_ahead *a = f->ahead;
    if (!a) return;
    for (unsigned i = a->group_cnt; i-- > 0;) dsdn_batch_group_clear(group_at(a, a->head + i));
    while (a->first < a->end) free_first(a);
    a->head = a->tail = a->taken = 0;
    a->scan = (struct dsdn_cursor){a->end, 0};
    memset(a->recent, 0, sizeof a->recent);
}

void dsdn_follow_ahead_free(struct dsdn_follow *f)
{
    dsdn_follow_forget_ahead(f);
    for (unsigned i = 0; f->ahead && i < f->ahead->group_cnt; i++) dsdn_batch_group_free(&f->ahead->groups[i]);
    free(f->ahead);
    f->ahead = NULL;
}

uint64_t dsdn_follow_want_ahead(struct dsdn_follow *f)
{
    struct follow_ahead *a = f->ahead;
    uint64_t want = dsdn_follow_want(f);
    if (a) drop_passed(f);
    if (want != f->read_to + 1) return DSDN_HEIGHT_NONE; /* DSDN_HEIGHT_NONE + 1 is 0 */
    if (!a || a->first == a->end) return want;
    bool full = a->end - a->first == HEIGHTS_MAX || a->bytes >= BYTES_MAX || a->tail - a->head == a->group_cnt;
    return full || want != a->first ? DSDN_HEIGHT_NONE : a->end;
}

static bool make_ring(struct dsdn_follow *f)
{
    unsigned cnt = dsdn_batch_groups_for(f->workers);
    uint32_t checks = DSDN_CHECK_BODY | DSDN_CHECK_SIGNATURES | (f->options.event_ids ? DSDN_CHECK_EVENT_IDS : 0);
    struct follow_ahead *a = f->ahead = calloc(1, sizeof *a + cnt * sizeof *a->groups);
    if (!a) return false;
    a->group_cnt = cnt;
    for (unsigned i = 0; i < cnt; i++) {
        dsdn_batch_group_init(&a->groups[i], f->workers, f->options.catalogue, dsdn_engine_seed(f->engine), checks);
        a->groups[i].strangers = true;
    }
    return true;
}

static const uint8_t *copy_to(uint8_t **at, const uint8_t *bytes, size_t len)
{
    if (!bytes) return NULL;
    *at += len;
    return memcpy(*at - len, bytes, len);
}

static bool keep_height(struct waiting *w, const struct dsdn_da_height *h, void *memory)
{
    *w = (struct waiting){.height = *h, .copy = memory, .bytes = h->blob_cnt * sizeof *h->blobs + h->proof.len + h->step.len};
    for (uint32_t i = 0; i < h->blob_cnt; i++) w->bytes += h->blobs[i].bytes ? h->blobs[i].len : 0;
    if (memory || !w->bytes) return true;
    struct dsdn_da_blob *blobs = w->copy = malloc(w->bytes);
    if (!blobs) return false;
    uint8_t *at = (uint8_t *)(blobs + h->blob_cnt);
    for (uint32_t i = 0; i < h->blob_cnt; i++) {
        blobs[i] = h->blobs[i];
        blobs[i].bytes = copy_to(&at, h->blobs[i].bytes, h->blobs[i].len);
    }
    w->height.blobs = blobs;
    w->height.proof.bytes = copy_to(&at, h->proof.bytes, h->proof.len);
    w->height.step.bytes = copy_to(&at, h->step.bytes, h->step.len);
    return true;
}

bool dsdn_follow_ahead(struct dsdn_follow *f, const struct dsdn_da_height *h)
{
    return dsdn_follow_ahead_owned(f, h, NULL);
}

bool dsdn_follow_ahead_owned(struct dsdn_follow *f, const struct dsdn_da_height *h, void *memory)
{
    if (h->height == DSDN_HEIGHT_NONE || h->height != dsdn_follow_want_ahead(f) || (!f->ahead && !make_ring(f))) {
        free(memory);
        return false;
    }
    struct follow_ahead *a = f->ahead;
    if (a->first == a->end) {
        a->first = a->end = h->height;
        a->scan = a->grouped = (struct dsdn_cursor){h->height, 0};
    }
    struct waiting *w = &a->heights[h->height % HEIGHTS_MAX];
    if (!keep_height(w, h, memory)) return false;
    a->bytes += w->bytes;
    a->end++;
    fill_groups(f);
    return true;
}

const struct dsdn_da_height *dsdn_follow_next_ahead(struct dsdn_follow *f)
{
    struct follow_ahead *a = f->ahead;
    if (a) drop_passed(f);
    if (!a || a->first == a->end || a->first != dsdn_follow_want(f)) return NULL;
    rescan_for_new_key(f);
    a->lent = true;
    return &a->heights[a->first % HEIGHTS_MAX].height;
}
