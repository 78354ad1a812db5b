/* head.c: follows the head of a bucket, and keeps its transactions in step with it. */
#include "products/storage/buckets/map_private.h"

#include "products/storage/buckets/configuration.h"
#include "products/storage/buckets/run_block.h"
#include "products/storage/buckets/tails_private.h"
#include "products/storage/files/format/format.h"
#include "sinks/publish/journal.h"

#include <stdio.h>
#include <stdlib.h>

enum { READ_AHEAD = 1 << 20 };

static int read_block(void *self, struct bucket_span span, bool ahead, uint8_t *out, struct dsdn_error *error)
{
    struct bucket *b = self;
    struct space *s = b->space;
    if (b->own_blocks) return memcpy(out, b->own_blocks[span.pack], span.len), DSDN_OK;
    if (s->options.entry_max && span.len > s->options.entry_max)
        return dsdn_fail(error, DSDN_E_TOO_LARGE, "an entry of %u bytes exceeds the limit of %u", span.len, s->options.entry_max);
    int rc = bucket_read(b, span, ahead ? READ_AHEAD : 0, out, error);
    if (rc && rc != DSDN_E_AGAIN) b->unread_pack = span.pack;
    if (!rc) s->index_bytes += run_is_large(span) ? span.len : RUN_TEXT_MAX; /* a small block may be compressed */
    return rc;
}

struct run_source bucket_source(struct bucket *b)
{
    return (struct run_source){b->space->blocks, read_block, b};
}

uint64_t bucket_configuration_stamp(const struct bucket *b)
{
    return b->configured;
}

bool bucket_began_in_format_1(const struct bucket *b)
{
    const struct bucket_commit *head = &b->commit;
    if (!head->generation) return b->first && transaction_has_format_1(b->first);
    return head->settings.format1 || head->upgraded_ms;
}

/* ---- transactions ---- */

static bool configures(const struct transaction *t)
{
    for (const struct change *c = t->changes; c < t->changes + t->cnt; c++)
        if (c->key.len > 1 && c->key.bytes[0] == BUCKET_INTERNAL && c->key.bytes[1] == BUCKET_CONFIGURATION) return true;
    return t->header.which != 0;
}

bool bucket_add(struct bucket *b, struct transaction *t)
{
    for (uint32_t i = 0; i < t->cnt; i++) {
        if (pending_add(&b->pending, &t->changes[i])) continue;
        while (i) pending_remove(&b->pending, &t->changes[--i]);
        return false;
    }
    *(b->last ? &b->last->next : &b->first) = t;
    b->last = t;
    if (t->moves.len) LIST_INSERT_HEAD(&b->moves, t, of_moves);
    b->space->pending_memory += t->memory;
    b->space->journal.live_bytes += DSDN_JOURNAL_RECORD_LEN + t->record.len;
    return true;
}

void bucket_count_in(struct bucket *b, struct transaction *t)
{
    if (!b->unpublished) b->unpublished = t;
    b->unpublished_cnt += t->cnt ? t->cnt : 1;
    if (t->header.flags & TRANSACTION_ADOPTED) b->tailing.adopted = t->header.serial;
    if (t->moves.len && b->settings.copies) return;
    (void)transaction_apply(t, &b->settings);
    if (t->moves.len) b->settings.deleted = true; /* there is no head, and its commit will not create the bucket */
    if (configures(t)) b->configured = ++b->space->configured;
    if (!(t->header.which & BUCKET_SET_DELETED)) return;
    b->cleared = t->header.serial;
    b->view++;
}

void bucket_forget(struct bucket *b, uint64_t settled)
{
    struct transaction *t;
    while ((t = b->first) && (settled == UINT64_MAX || (b->known && t != b->unpublished && t->published_in <= settled))) {
        for (uint32_t i = 0; i < t->cnt; i++) pending_remove(&b->pending, &t->changes[i]);
        if (t->moves.len) LIST_REMOVE(t, of_moves);
        b->first = t->next;
        if (!b->first) b->last = NULL;
        b->space->pending_memory -= t->memory;
        b->space->journal.live_bytes -= DSDN_JOURNAL_RECORD_LEN + t->record.len;
        b->space->changed = true;
        free(t);
    }
}

/* A commit remembers only the latest origins.  If ours may have been pushed out since we saw it there, the journal is believed. */
static struct bucket_progress find_published(const struct bucket *b)
{
    const struct bucket_commit *c = &b->commit;
    struct bucket_progress found = {0};
    if (c->progress_cnt == BUCKET_PROGRESS_MAX && c->progress[BUCKET_PROGRESS_MAX - 1].generation >= b->noted.generation) found = b->noted;
    const struct bucket_progress *p = NULL;
    for (const struct transaction *t = b->first; t; t = t->next) {
        if (!p || p->origin != t->header.origin) {
            p = NULL;
            for (uint32_t i = 0; i < c->progress_cnt; i++)
                if (c->progress[i].origin == t->header.origin) p = &c->progress[i];
        }
        if (p && p->serial >= t->header.serial && t->header.serial > found.serial)
            found = (struct bucket_progress){p->origin, t->header.serial, p->generation};
    }
    return found;
}

static void sort_transactions(struct bucket *b, uint64_t sequence)
{
    struct space *s = b->space;
    const struct bucket_progress found = find_published(b);
    uint64_t before = b->published;
    uint8_t copies = bucket_copies(&b->settings);
    b->published = found.serial;
    b->unpublished = NULL;
    b->unpublished_cnt = b->cleared = b->tailing.adopted = 0;
    b->settings = b->commit.settings;
    for (struct transaction *t = b->first; t; t = t->next) {
        if (t->header.serial > b->published) {
            bucket_count_in(b, t);
            continue;
        }
        if (t->header.serial <= before) continue;
        t->published_in = sequence;
        t->was_published = true;
        if (configures(t)) b->configured = ++s->configured; /* it may have lost a conflict */
        if (!t->lost || t->header.flags & BUCKET_KEEP_VERSION) continue;
        uint64_t *slot = &s->lost[s->lost_cnt++ % SPACE_LOST_MAX];
        if (*slot > s->lost_forgotten) s->lost_forgotten = *slot;
        *slot = t->header.serial;
    }
    if (b->first && found.serial != b->noted.serial) {
        b->noted = found;
        journal_note_published(s, b);
    }
    if (b->ours && space_writes(s) && copies && copies != bucket_copies(&b->settings)) packs_new_container(s->packs, &b->id);
}

/* ---- the head ---- */

/* The head's commit is loose, since it has the map. */
static int load_commit(struct bucket *b, const uint8_t root[32], bool is_head, struct bucket_commit *commit, struct dsdn_error *error)
{
    const struct space_options *o = &b->space->options;
    uint8_t tail[BUCKET_COMMIT_MAX];
    uint32_t size;
    int rc = packs_size(b->space->packs, &b->id, bucket_root_pack(root), &size) ? DSDN_OK : DSDN_E_INCOMPLETE;
    if (rc && !is_head) {
        struct pack_place place;
        rc = bucket_locate(b, bucket_root_pack(root), &place, error);
        size = place.len;
    }
    if (rc == DSDN_E_INCOMPLETE)
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "the log does not have the pack of this commit%s", b->pinned ? " any more" : "");
    if (rc) return rc;
    uint32_t len = size < sizeof tail ? size : sizeof tail;
    const struct bucket_span span = {bucket_root_pack(root), size - len, len};
    rc = is_head ? packs_read(b->space->packs, &b->id, span, 0, tail, error) : bucket_read(b, span, 0, tail, error);
    const struct dsdn_sign_key *reader = o->key && dsdn_equal32(o->key->public_key, b->id.owner) ? o->key : o->reader;
    return rc ? rc : bucket_commit_open((struct dsdn_view){tail, len}, root, &b->id, reader, commit, error);
}

int bucket_load_commit(struct bucket *b, const uint8_t root[32], struct bucket_commit *commit, struct dsdn_error *error)
{
    return load_commit(b, root, false, commit, error);
}

static int move_head(struct bucket *b, const struct remote_head *head, uint64_t sequence, struct dsdn_error *error)
{
    struct space *s = b->space;
    struct attempt *a = b->attempt;
    struct bucket_commit commit = {.settings.deleted = true};
    bool own = a && !a->builder && dsdn_equal32(a->root, head->root);
    if (own) {
        commit = a->commit;
    } else if (!dsdn_zero32(head->root)) {
        int rc = load_commit(b, head->root, !b->pinned, &commit, error);
        if (rc) return rc;
    }
    if (!own) b->configured = ++s->configured;
    b->commit = commit;
    memcpy(b->root, head->root, 32);
    b->view++;
    sort_transactions(b, sequence);
    tails_follow_head(b);
    if (a && b->published >= a->serial) {
        s->commits++;
        b->wasted = 0;
        s->conflicts += a->conflicts;
        s->dropped += a->dropped;
        b->oldest_ms = a->begun_ms;
    } else if (a && b->wanted < a->serial) {
        b->wanted = a->serial; /* it was due, and still is */
    }
    attempt_end(b);
    s->changed = true;
    return DSDN_OK;
}

bool bucket_assume_empty(struct bucket *b, const char *name)
{
    const struct bucket_remote *remote = b->space->options.remote;
    struct remote_head head;
    if (!remote->head(remote->self, &b->id, &head) || (b->known && dsdn_equal32(head.root, b->root))) return false;
    attempt_end(b);
    b->commit = (struct bucket_commit){.generation = b->commit.generation, .settings = {.enc = DSDN_FILE_XCHACHA, .copies = 3}};
    (void)snprintf(b->commit.settings.name, sizeof b->commit.settings.name, "%s", name);
    memcpy(b->root, head.root, 32);
    b->known = true;
    b->view++;
    b->configured = ++b->space->configured;
    sort_transactions(b, space_log(b->space).sequence);
    return true;
}

int bucket_follow(struct bucket *b, struct dsdn_error *error)
{
    const struct bucket_remote *remote = b->space->options.remote;
    const struct remote_log log = space_log(b->space);
    struct remote_head head = {0};
    if (b->known && (b->pinned || b->stamp == log.stamp)) return DSDN_OK;
    if (b->pinned)
        memcpy(head.root, b->root, 32);
    else if (!remote->head(remote->self, &b->id, &head))
        head = (struct remote_head){0};
    if (!b->known || !dsdn_equal32(head.root, b->root)) {
        int rc = move_head(b, &head, log.sequence, error);
        if (rc) return rc;
    }
    if (b->attempt && b->moved_ms != head.moved_ms) { /* after a rollback; its history has the old time */
        if (b->wanted < b->attempt->serial) b->wanted = b->attempt->serial;
        attempt_end(b);
    }
    b->moved_ms = head.moved_ms;
    b->known = true;
    b->stamp = log.stamp;
    return DSDN_OK;
}
