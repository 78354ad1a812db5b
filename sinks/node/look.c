/* look.c: what the state asks of the node, compared with what is being done about it. */
#include "sinks/node/private.h"

#include "log/array.h"
#include "roles/dsdn.h"
#include "roles/duties/duties.h"
#include "roles/duties/former.h"
#include "roles/duties/retire.h"
#include "roles/storage/placement.h"
#include "roles/storage/seniority.h"
#include "roles/storage/stripe.h"
#include "statemachine/clock.h"

#include <stdlib.h>

enum {
    LOSSES_MAX = DSDN_NODE_TASKS / 4, /* files that are restored at a time, so that assignments find room */
    TRIES_IN_VAIN = 28,               /* a day of asking the suspect holders of a chunk; then it counts as unrecoverable */
    RETURNS_MAX = 128 /* proofs under way for replicas that were rebuilt elsewhere: the log and answers to challenges come first */
};

/* One look: the tasks there were, the duties there are, both in the order of chunks. */
struct look {
    struct dsdn_node *n;
    const struct dsdn_node_view *v;
    uint64_t applied;
    uint32_t old;  /* next of the tasks before */
    uint32_t held; /* live, and nothing is to do */
    uint32_t missing, unrecoverable, unproved; /* as in the node */
    uint32_t postponed;         /* lost files without a task */
    uint32_t restoring;         /* see LOSSES_MAX */
    uint32_t replica_cnt;
    struct dsdn_node_job *check; /* NULL: none is due */
    uint32_t returns; /* see RETURNS_MAX */
    bool anew;     /* batches were taken back since */
    bool failed;   /* no memory */
};

static struct task *append(struct look *l)
{
    struct dsdn_node *n = l->n;
    if (ARRAY_ROOM(n->tasks, n->task_cnt, n->task_cap)) return &n->tasks[n->task_cnt++];
    l->failed = true;
    return NULL;
}

/* Of a chunk that is to go: its owner did not ask for that. */
static bool unpaid(const struct dsdn_state *s, uint32_t chunk)
{
    const struct dsdn_row_chunk *k = dsdn_chunk_at(s, chunk);
    const struct dsdn_row_object *o = dsdn_object_at(s, k->object);
    return !k->deleted && !o->deleted && k->life == o->life;
}

/* A file that rests in the trash is remembered for as long: when its owner deletes the chunk it is purged
 * there, too.  False: there is nothing to remember. */
static bool watch(struct look *l, const struct task *old)
{
    uint32_t row = dsdn_chunk_find(l->v->state, old->chunk);
    bool wanted = row != DSDN_NO_ROW && !dsdn_chunk_to_go(l->v->state, row);
    if (old->reason == REMOVED_DELETED || l->v->now_ms >= old->next_ms ||
        l->n->task_cnt >= DSDN_NODE_TASKS / 2)
        return false;
    struct task *t = append(l);
    if (!t) return false;
    *t = *old;
    if (wanted) return true;
    t->unpaid = row != DSDN_NO_ROW && unpaid(l->v->state, row);
    t->reason = REMOVED_DELETED;
    t->step = STEP_REST;
    t->have = HAVE_UNKNOWN;
    t->since = l->applied;
    t->next_ms = 0;
    return true;
}

/* After a rollback, the reason to remove a file may be in a later batch, or may no longer exist. */
static void reconsider(const struct look *l, struct task *t)
{
    uint32_t row = dsdn_chunk_find(l->v->state, t->chunk);
    t->since = l->applied;
    t->searched = false;
    if (row != DSDN_NO_ROW && !dsdn_chunk_to_go(l->v->state, row)) t->reason = REMOVED_SURPLUS;
}

/* No duty speaks of this replica any more.  What it left behind goes, once that is settled. */
static void vanish(struct look *l, struct task *old)
{
    if (old->aim == AIM_TRASH && old->step == STEP_OVER && watch(l, old)) return;
    bool purged = old->aim == AIM_PURGE && old->have == HAVE_NO, leaves = old->aim != AIM_TRASH;
    if (old->aim >= AIM_PURGE && !purged && old->step != STEP_OVER) {
        struct task *t = append(l);
        if (t) {
            *t = *old;
            if (l->anew) reconsider(l, t);
            if (!leaves) return;
            node_forget(l->n, t);
            t->aim = AIM_TRASH;
            t->step = STEP_REST;
            t->since = l->applied;
            node_well(t);
            return;
        }
    }
    node_forget(l->n, old);
}

/* Tasks before this chunk have no duty; returns the one that is about it, or NULL. */
static struct task *old_of(struct look *l, const uint8_t chunk[32])
{
    struct dsdn_node *n = l->n;
    while (l->old < n->before_cnt) {
        struct task *old = &n->before[l->old];
        int order = chunk ? memcmp(old->chunk, chunk, 32) : -1;
        if (order > 0) return NULL;
        l->old++;
        if (!order) return old;
        vanish(l, old);
    }
    return NULL;
}

static void add_to_check(const struct look *l, const uint8_t content[32])
{
    if (l->check && l->check->len < l->replica_cnt) memcpy(l->check->bytes + 32 * (size_t)l->check->len++, content, 32);
}

/* What a duty asks for; false: nothing, as far as is known. */
static bool aim_of(struct look *l, const struct dsdn_duty *d, const struct task *old, struct task *t)
{
    const struct dsdn_state *s = l->v->state;
    const struct dsdn_row_chunk *k = dsdn_chunk_at(s, d->chunk);
    bool live = dsdn_replica_at(s, d->replica)->state == DSDN_REPLICA_LIVE;
    *t = (struct task){.size = k->size, .leaf_size = k->leaf_size};
    memcpy(t->chunk, k->chunk, 32);
    memcpy(t->content, dsdn_chunk_content(k), 32);
    memcpy(t->leaf_root, k->leaf_root, 32);
    t->live = (uint8_t)(k->live_cnt - live);
    t->hope = t->live || k->suspects_cnt > (dsdn_replica_at(s, d->replica)->state == DSDN_REPLICA_SUSPECT);
    if (d->duty == DSDN_DUTY_PROVE) {
        t->aim = AIM_PROVE;
        t->due = (struct dsdn_possession){d->leaf, d->leaves, d->block};
        t->hope = t->hope || dsdn_follow_departed(s, d->chunk, &(uint32_t){0}, 1);
        const struct dsdn_row_replica *r = dsdn_replica_at(s, d->replica);
        t->assigned = r->state == DSDN_REPLICA_ASSIGNED;
        t->hope |= t->assigned && dsdn_chunk_lost(s, d->chunk);
        t->unasked = r->state == DSDN_REPLICA_SUSPECT && !r->deadline_ms;
        t->pressing = r->state == DSDN_REPLICA_SUSPECT && r->deadline_ms &&
                      r->deadline_ms <= dsdn_time_after(dsdn_clock_latest(s), DSDN_SETTING(s, abandon_ms));
        return true;
    }
    if (d->duty == DSDN_DUTY_DROP) {
        t->aim = d->reason == DSDN_DUTY_REASON_SURPLUS ? AIM_REMOVE : AIM_PURGE;
        t->unpaid = t->aim == AIM_PURGE && unpaid(s, d->chunk);
        t->reason = t->aim == AIM_PURGE ? REMOVED_DELETED : REMOVED_SURPLUS;
        return true;
    }
    bool leaving = live && d->reason == DSDN_DUTY_REASON_MOVING;
    /* A protected replica is no use without its file.  The log has it as suspect already, so there is nothing to report. */
    bool kept = d->reason == DSDN_DUTY_REASON_NODE_INACTIVE && !live && t->live && dsdn_replica_protected(s, d->chunk, d->node);
    if (d->duty != DSDN_DUTY_HOLD || (!live && !kept)) return false;
    bool known = old && (old->aim == AIM_REPORT || old->aim == AIM_RESTORE) && old->step != STEP_OVER;
    t->aim = kept ? AIM_RESTORE : known ? old->aim : AIM_REPORT;
    bool lost = node_lost_file(l->n, t->content);
    if (!known && !lost) add_to_check(l, t->content);
    t->have = lost ? HAVE_NO : HAVE_UNKNOWN;
    if (d->reason == DSDN_DUTY_REASON_NODE_INACTIVE) return known || lost;
    if (known || lost) return true;
    /* Its successor is on its way, and the row will go without a word from this node. */
    t->aim = AIM_LEAVE;
    t->reason = REMOVED_SURPLUS;
    return leaving && k->holders_cnt > k->live_cnt && !dsdn_replica_at(s, d->replica)->deadline_ms;
}

/* The task goes on, with what the state says now. */
static void go_on(struct look *l, const struct task *old, struct task *t)
{
    struct task now = *t;
    bool other = old->aim != now.aim, hope = now.hope && !old->hope;
    *t = *old;
    t->live = now.live;
    t->hope = now.hope;
    t->follows = now.follows;
    t->rebuilds = now.rebuilds;
    t->gleans = now.gleans;
    t->pressing = now.pressing;
    t->unasked = now.unasked;
    t->assigned = now.assigned;
    t->due = now.due;
    t->reason = now.reason;
    t->unpaid = now.unpaid;
    t->shared = false;
    if (l->anew) t->since = l->applied;
    if (hope) t->next_ms = 0;
    if (!other && node_same_proof(&old->due, &now.due)) return;
    bool said = t->step == STEP_READY || t->step == STEP_SAID || t->step == STEP_OVER;
    if (said) {
        node_forget(l->n, t);
        t->step = STEP_REST;
    }
    if (!other) return; /* another block was drawn */
    t->aim = now.aim;
    t->examined = false;
    t->report_ms = 0;
    t->since = l->applied;
    /* A chunk whose bytes are coming is fetched on; a job that is out comes back to a task that does not know
     * it. */
    if (t->step == STEP_FETCH && now.aim != AIM_PROVE) t->step = STEP_REST;
    if (old->aim == AIM_TRASH || now.aim >= AIM_PURGE) t->have = HAVE_UNKNOWN;
    node_well(t);
}

static bool is_return(const struct dsdn_state *s, const struct dsdn_duty *d)
{
    return d->duty == DSDN_DUTY_PROVE && d->reason == DSDN_DUTY_REASON_SUSPECT && !dsdn_chunk_short(s, d->chunk);
}

/* Whether a replica that has no task yet gets one in this look. */
static bool has_room_for(struct look *l, const struct task *t)
{
    struct dsdn_node *n = l->n;
    if (t->have == HAVE_NO && l->restoring++ >= LOSSES_MAX) {
        node_lost_file(n, t->content)->waits = true;
        l->postponed++;
        return false;
    }
    if (t->have == HAVE_NO) return true;
    if (t->aim == AIM_PROVE && t->due.bytes && !t->assigned) return true; /* who was asked has to answer in time */
    /* What only waits for its owner to bring it leaves room for the others: strangers may have declared it. */
    return n->task_cnt < (t->aim == AIM_PROVE && !t->hope ? DSDN_NODE_TASKS / 2 : DSDN_NODE_TASKS);
}

/* The node has had the file, and it is gone or not committed again. */
static bool lacks_file(const struct task *t)
{
    return t->aim <= AIM_RESTORE && !t->assigned && t->have != HAVE_UNKNOWN;
}

static bool is_hopeless(const struct task *t)
{
    return t->have == HAVE_NO && !t->live && !t->rebuilds && (!t->hope || t->tries >= TRIES_IN_VAIN);
}

static void count_shortfall(struct look *l, const struct dsdn_duty *d, const struct task *t)
{
    const struct dsdn_row_chunk *k = dsdn_chunk_at(l->v->state, d->chunk);
    bool suspect = t->aim == AIM_PROVE && d->reason == DSDN_DUTY_REASON_SUSPECT;
    if (suspect && is_hopeless(t)) {
        l->unrecoverable++;
        return;
    }
    l->unproved += suspect && !t->code;
    l->missing += lacks_file(t) || (suspect && k->live_cnt < dsdn_object_at(l->v->state, k->object)->rf);
}

/* Once too many pieces of a stripe are damaged, the log counts it as lost.  But a leaf can still be decoded if it is intact in k
 * other pieces, whose holders are suspect. */
static bool may_glean(const struct dsdn_state *s, uint32_t chunk)
{
    struct dsdn_stripe stripe;
    const uint32_t *failed;
    uint32_t held = 0;
    if (dsdn_chunk_at(s, chunk)->open_ms || !dsdn_stripe_of(s, chunk, &stripe) || dsdn_rebuild_failures(s, chunk, &failed)) return false;
    for (uint32_t row = 0; row < stripe.n; row++) {
        if (row == stripe.row || stripe.piece[row] == DSDN_NO_ROW) continue;
        const struct dsdn_row_chunk *k = dsdn_chunk_at(s, stripe.piece[row]);
        held += k->live_cnt || k->suspects_cnt;
    }
    return held >= stripe.k;
}

static void take(struct look *l, const struct dsdn_duty *d)
{
    struct dsdn_node *n = l->n;
    struct task t;
    const uint8_t *chunk = dsdn_chunk_at(l->v->state, d->chunk)->chunk;
    bool second = n->task_cnt && dsdn_equal32(n->tasks[n->task_cnt - 1].chunk, chunk);
    if (second) return; /* lost, and asked for: to say that it is lost comes first */
    enum give_up_duty denied = node_give_up_duty(n, l->v, d);
    if (denied == DUTY_IGNORED) return;
    /* What is asked about a replica comes as two duties: the old task waits for the one that counts. */
    struct task *old = l->old < n->before_cnt ? old_of(l, chunk) : NULL;
    if (!aim_of(l, d, old, &t)) {
        if (old) l->old--; /* for the second duty, or to vanish */
        bool live = d->duty == DSDN_DUTY_HOLD && dsdn_replica_at(l->v->state, d->replica)->state == DSDN_REPLICA_LIVE;
        /* An earlier process proved it, and the check after the start passed it over.  The disk may have been replaced since. */
        if (live && old && old->assigned && !old->proof) dsdn_node_recheck(n);
        l->held += live;
        return;
    }
    t.rebuilds = t.aim <= AIM_RESTORE && dsdn_piece_rebuildable(l->v->state, d->chunk) &&
                 !dsdn_rebuild_failed_at(l->v->state, d->chunk, d->node);
    t.gleans = t.aim <= AIM_RESTORE && !t.rebuilds && may_glean(l->v->state, d->chunk);
    t.hope |= t.rebuilds || t.gleans;
    t.follows = t.assigned && !t.hope && dsdn_size_is_large(t.size) &&
                dsdn_chunk_at(l->v->state, d->chunk)->holders_cnt > 1;
    if (denied) t.hope = t.rebuilds = t.gleans = false;
    bool has_room = old || has_room_for(l, &t);
    if (is_return(l->v->state, d) && !(old && old->code) && l->returns++ >= RETURNS_MAX && !old) has_room = false;
    if (old)
        go_on(l, old, &t);
    else
        t.since = l->applied;
    count_shortfall(l, d, &t);
    if (!has_room) return;
    struct task *place = append(l);
    if (place)
        *place = t;
    else
        free(t.proof);
}

static int by_content(const void *a, const void *b)
{
    return memcmp((*(struct task *const *)a)->content, (*(struct task *const *)b)->content, 32);
}

static bool goes(const struct task *t)
{
    return t->aim >= AIM_PURGE && t->step != STEP_OVER;
}

/* The first of the tasks, which are sorted by content, whose content is not below this one. */
static uint32_t first_with(struct task **go, uint32_t cnt, const uint8_t content[32])
{
    uint32_t low = 0, high = cnt;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        if (memcmp(go[middle]->content, content, 32) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

/* Anybody can declare the content of another's chunk and delete it.  That must not erase what a former holder
 * keeps.  Without memory for the search, the files go to the trash. */
static void find_elsewhere(struct dsdn_node *n, const struct dsdn_state *s, struct task **go, uint32_t cnt)
{
    bool due = false;
    for (uint32_t i = 0; i < cnt; i++) {
        if (go[i]->reason != REMOVED_DELETED || go[i]->searched) continue;
        due = go[i]->searched = true;
    }
    if (!due) return;
    bool indexed = content_index_update(&n->contents, s);
    for (uint32_t i = 0; i < cnt; i++) {
        bool repeated = i && dsdn_equal32(go[i]->content, go[i - 1]->content);
        go[i]->elsewhere = repeated ? go[i - 1]->elsewhere
                                    : !indexed || content_index_has_former(&n->contents, s, go[i]->content);
    }
}

/* Before a file goes: does another replica need it? */
static void find_shared(struct look *l, uint32_t me)
{
    struct dsdn_node *n = l->n;
    uint32_t cnt = 0;
    for (uint32_t i = 0; i < n->task_cnt; i++) cnt += goes(&n->tasks[i]);
    if (!cnt) return;
    struct task **go = malloc(cnt * sizeof(struct task *));
    l->failed |= !go;
    for (uint32_t i = 0, at = 0; i < n->task_cnt; i++) {
        if (!goes(&n->tasks[i])) continue;
        n->tasks[i].shared = false;
        if (go)
            go[at++] = &n->tasks[i];
        else
            n->tasks[i].since = l->applied + 1; /* not now */
    }
    if (!go) return;
    qsort(go, cnt, sizeof *go, by_content);
    struct dsdn_follower f;
    struct dsdn_duty d;
    if (me != DSDN_NO_ROW)
        for (dsdn_follow(&f, l->v->state, me); dsdn_follow_next(&f, &d);) {
            if (d.duty == DSDN_DUTY_DROP) continue;
            const uint8_t *content = dsdn_chunk_content(dsdn_chunk_at(l->v->state, d.chunk));
            for (uint32_t i = first_with(go, cnt, content); i < cnt && dsdn_equal32(go[i]->content, content); i++)
                go[i]->shared = true;
        }
    find_elsewhere(n, l->v->state, go, cnt);
    free(go);
}

/* The log judged the bundle, and the duty is still there: once it may have been too early. */
static void refused(struct dsdn_node *n, struct task *t, uint64_t now_ms)
{
    bool again = t->tries > 0;
    node_forget(n, t);
    if (t->aim == AIM_REPORT) {
        t->aim = AIM_RESTORE;
        node_rest(n, t);
        return;
    }
    if (t->refutes) { /* a suspect replica outlasts the report */
        node_fail(n, t, DSDN_E_CHECKSUM, "the other pieces of its stripe do not decode to this piece", now_ms);
        return;
    }
    node_fail(n, t, DSDN_E_AUTHORITY, "this node's event about the chunk was not applied", now_ms);
    if (!again) t->next_ms = now_ms;
}

int dsdn_node_look(struct dsdn_node *n, const struct dsdn_node_view *v, struct dsdn_error *error)
{
    const struct dsdn_state *s = v->state;
    struct look l = {.n = n, .v = v, .applied = dsdn_head(s)->sequence, .anew = v->rollbacks != n->rollbacks};
    uint32_t me = dsdn_node_find(s, n->options.key->public_key);
    bool heard = node_heard(n, v);
    n->rollbacks = v->rollbacks;
    n->log_ms = dsdn_head(s)->time_ms;
    node_certificate_look(n, v);
    node_subsidy_look(n, v);
    node_offer_look(n, v);
    node_pay_look(n, v, heard);
    node_compute_look(n, v, heard);
    node_bid_look(n, v);
    node_beat_look(n, v);
    node_handover_look(n, v);

    struct task *tasks = n->before;
    uint32_t cap = n->before_cap;
    n->before = n->tasks;
    n->before_cnt = n->task_cnt;
    n->before_cap = n->task_cap;
    n->tasks = tasks;
    n->task_cap = cap;
    n->task_cnt = 0;
    for (uint32_t i = 0; i < n->before_cnt; i++) l.restoring += lacks_file(&n->before[i]) && n->before[i].hope && !n->before[i].code;
    l.replica_cnt = me == DSDN_NO_ROW ? 0 : dsdn_node_at(s, me)->replica_cnt;
    node_give_up_begin(n, v, me);
    l.check = node_inventory_begin(n, l.replica_cnt, v->now_ms);
    struct dsdn_follower f;
    struct dsdn_duty d;
    if (me != DSDN_NO_ROW)
        for (dsdn_follow(&f, s, me); dsdn_follow_next(&f, &d);) take(&l, &d);
    old_of(&l, NULL);
    node_give_up_end(n, v);
    find_shared(&l, me);
    node_inventory_end(n, l.check, v->now_ms);
    n->stale = false;
    for (uint32_t i = 0; i < n->task_cnt && heard; i++)
        if (n->tasks[i].step == STEP_SAID) refused(n, &n->tasks[i], v->now_ms);
    n->counts.held = l.held;
    n->counts.missing = l.missing;
    n->counts.wanted = l.postponed; /* dsdn_node_counts adds the tasks */
    n->counts.unrecoverable = l.unrecoverable;
    n->unproved = l.unproved;
    n->at = 0;
    n->news = true;
    return l.failed ? dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for all duties of the node") : DSDN_OK;
}

static int by_bytes(const void *a, const void *b)
{
    return memcmp(a, b, 32);
}

uint8_t *dsdn_node_contents(const struct dsdn_state *s, const uint8_t node[32], uint32_t *cnt)
{
    uint32_t me = dsdn_node_find(s, node), cap = me == DSDN_NO_ROW ? 0 : dsdn_node_at(s, me)->replica_cnt;
    const struct dsdn_table *chunks = &s->tables[dsdn_TABLE_chunk];
    for (uint32_t row = 0; row < chunks->row_end; row++) cap += dsdn_table_live(chunks, row) && dsdn_chunk_short(s, row);
    uint8_t *out = malloc(32 * ((size_t)cap + 1));
    struct dsdn_follower f;
    struct dsdn_duty d;
    *cnt = 0;
    if (!out || me == DSDN_NO_ROW) return out;
    for (uint32_t row = 0; row < chunks->row_end; row++)
        if (dsdn_table_live(chunks, row) && dsdn_chunk_short(s, row))
            memcpy(out + 32 * (size_t)(*cnt)++, dsdn_chunk_content(dsdn_chunk_at(s, row)), 32);
    uint32_t last = DSDN_NO_ROW;
    for (dsdn_follow(&f, s, me); dsdn_follow_next(&f, &d) && *cnt < cap; last = d.replica)
        if (d.replica != last)
            memcpy(out + 32 * (size_t)(*cnt)++, dsdn_chunk_content(dsdn_chunk_at(s, d.chunk)), 32);
    qsort(out, *cnt, 32, by_bytes);
    return out;
}
