/* follow_final.c: finality, and the restart point (statemachine/final.h).
 *
 * DIR/final is a struct saved_point, a struct saved_batch for each batch from `first` to `next`, a struct
 * saved_era for each of their eras, a struct follow_seen for each of their places, and a CRC-32C.  The
 * structures are as this machine lays them out, because the file only saves time: one of another length is
 * ignored. */
#include "statemachine/final.h"

#include "log/sequencer_final.h"
#include "log/small_file.h"
#include "statemachine/follow/follow_internal.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

enum { FILE_MAX = 1 << 30 };

struct saved_point {
    char magic[8];
    uint64_t first, next;      /* the settled point when it was saved, and the checkpoint */
    uint64_t others_from;      /* the height from which rivals are read again */
    struct dsdn_cursor cursor; /* of the batch before `first` */
    uint32_t era_cnt, seen_cnt;
};

struct saved_batch {
    struct follow_applied applied;
    struct dsdn_applied_facts facts;
    uint8_t header[DSDN_BATCH_FIXED_LEN];
};

/* It has no quorum, so it needs no members. */
struct saved_era {
    uint64_t next, epoch, next_epoch;
    uint32_t quorum_set, quorum_pct;
    uint8_t authority[32], next_authority[32];
};

/* ---- finality ---- */

static bool has_quorum(struct dsdn_follow *f, uint64_t next)
{
    struct dsdn_signer_set set;
    uint32_t id;
    return dsdn_follow_signers_of(f, next, DSDN_SET_QUORUM, &id, &set);
}

uint64_t dsdn_follow_final(const struct dsdn_follow *f)
{
    const uint64_t settled = dsdn_follow_settled(f);
    return f->final > settled ? f->final : settled;
}

void dsdn_follow_note_final(struct dsdn_follow *f)
{
    f->final = dsdn_follow_final(f);
    while (!has_quorum(f, f->final) && dsdn_sequencer_is_first(f->s, f->final)) f->final++;
}

bool dsdn_follow_had_sequencer(const struct dsdn_follow *f, const uint8_t key[32])
{
    for (size_t i = 0; i < f->era_cnt; i++)
        if (dsdn_equal32(f->eras[i].authority, key)) return true;
    return false;
}

/* ---- checkpoints ---- */

void dsdn_follow_checkpoint_for_restarts(struct dsdn_follow *f, uint64_t bytes)
{
    f->restart_bytes = bytes;
}

bool dsdn_follow_restart_due(struct dsdn_follow *f, uint64_t next)
{
    if (!f->restart_bytes || f->grown_bytes < f->restart_bytes) return false;
    return f->grown_bytes >= f->checkpoint_bytes && !has_quorum(f, next);
}

uint64_t dsdn_follow_restart_point(const struct dsdn_follow *f, uint64_t limit)
{
    if (limit > dsdn_follow_final(f)) limit = dsdn_follow_final(f);
    for (size_t i = f->checkpoint_cnt; i-- > 0;)
        if (f->checkpoints[i].next <= limit) return f->checkpoints[i].next;
    return 0;
}

/* No rollback needs those before the restart point.  Those whose roots are declared must stay until they are
 * settled. */
static void forget_older_checkpoints(struct dsdn_follow *f)
{
    const uint64_t every = (uint64_t)DSDN_SETTING(dsdn_engine_state(f->engine), attest_every);
    for (size_t i = f->checkpoint_cnt; i-- > 0 && f->checkpoints[i].next > f->root.next;) {
        const struct follow_checkpoint *c = &f->checkpoints[i];
        if (c->next < f->restart_point && !c->cut_point && (c->next - 1) % every)
            dsdn_follow_checkpoint_forget(f, i);
    }
}

/* ---- saving ---- */

static void point_path(const struct dsdn_follow *f, char out[FOLLOW_PATH + 64])
{
    (void)snprintf(out, FOLLOW_PATH + 64, "%s/final", f->dir);
}

static const struct dsdn_small_file point_file = {.what = "the restart point",
                                                  .remedy = "it is rebuilt from the last settled batch",
                                                  .magic = "DSDNFIN1",
                                                  .len = sizeof(struct saved_point),
                                                  .len_max = FILE_MAX};

static uint64_t length_of(const struct saved_point *p)
{
    return sizeof *p + (p->next - p->first) * sizeof(struct saved_batch) +
           (uint64_t)p->era_cnt * sizeof(struct saved_era) +
           (uint64_t)p->seen_cnt * sizeof(struct follow_seen);
}

static struct saved_batch *batches_of(struct saved_point *p)
{
    return (struct saved_batch *)(p + 1);
}

static struct saved_era *eras_of(struct saved_point *p)
{
    return (struct saved_era *)(batches_of(p) + (p->next - p->first));
}

static struct follow_seen *places_of(struct saved_point *p)
{
    return (struct follow_seen *)(eras_of(p) + p->era_cnt);
}

static void fill_point(const struct dsdn_follow *f, struct saved_point *p)
{
    for (uint64_t i = 0; i < p->next - p->first; i++) {
        struct saved_batch *batch = &batches_of(p)[i];
        batch->applied = f->applied[f->applied_first + i];
        (void)dsdn_sequencer_facts(f->s, p->first + i, &batch->facts);
        memcpy(batch->header, dsdn_sequencer_header(f->s, p->first + i).bytes, sizeof batch->header);
    }
    for (uint32_t i = 0; i < p->era_cnt; i++) {
        const struct follow_era *era = &f->eras[i];
        struct saved_era *saved = &eras_of(p)[i];
        assert(!era->member_cnt || !era->quorum_pct);
        *saved = (struct saved_era){era->next, era->epoch, era->next_epoch, era->quorum_set, era->quorum_pct,
                                    {0},       {0}};
        memcpy(saved->authority, era->authority, 32);
        memcpy(saved->next_authority, era->next_authority, 32);
    }
    for (uint32_t i = 0; i < p->seen_cnt; i++) places_of(p)[i] = f->seen[f->seen_first + i];
}

static int write_point(const struct dsdn_follow *f, uint64_t next, uint64_t others_from,
                       struct dsdn_error *error)
{
    char path[FOLLOW_PATH + 64];
    struct saved_point head = {
        .first = f->root.next, .next = next, .others_from = others_from, .cursor = f->settled_cursor};
    memcpy(head.magic, point_file.magic, sizeof head.magic);
    while (head.era_cnt < f->era_cnt && f->eras[head.era_cnt].next < next) head.era_cnt++;
    for (size_t i = f->seen_first; i < f->seen_end && f->seen[i].sequence < next; i++) head.seen_cnt++;
    const size_t len = (size_t)length_of(&head);
    struct saved_point *p = calloc(1, len);
    if (!p) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for the restart point");
    *p = head;
    fill_point(f, p);
    point_path(f, path);
    const int rc = dsdn_small_file_write(f->io, &point_file, path, p, len, error);
    free(p);
    return rc;
}

static bool is_progress(const struct dsdn_follow *f, uint64_t next)
{
    return next > f->root.next && next > f->restart_point;
}

/* An invalid batch may precede the winner, and only its parent's state can refuse it again.  So the point
 * never passes one. The sync records the settled point, so a restart never finds one that is older than the
 * file's. */
int dsdn_follow_save_restart_point(struct dsdn_follow *f, uint64_t limit, struct dsdn_error *error)
{
    if (!is_progress(f, dsdn_follow_restart_point(f, limit))) return DSDN_OK;
    const struct dsdn_sequencer_others others = dsdn_sequencer_others(f->s);
    const uint64_t next = dsdn_follow_restart_point(f, others.invalid < limit ? others.invalid : limit);
    if (!is_progress(f, next)) return DSDN_OK;
    int rc = dsdn_follow_sync(f, error);
    if (!rc) rc = write_point(f, next, others.height, error);
    if (rc) return rc;
    f->restart_point = next;
    forget_older_checkpoints(f);
    return DSDN_OK;
}

/* ---- restarting ---- */

static bool continues_root(const struct dsdn_follow *f, struct saved_point *p)
{
    struct dsdn_header header;
    return p->first <= f->root.next && f->root.next < p->next &&
           !dsdn_header_decode(batches_of(p)[f->root.next - p->first].header, DSDN_BATCH_FIXED_LEN, &header,
                               NULL) &&
           dsdn_equal32(header.prev, f->root.hash);
}

struct saved_point *dsdn_follow_read_point(struct dsdn_follow *f)
{
    char path[FOLLOW_PATH + 64];
    struct dsdn_buffer content;
    if (!f->primary || f->guided || f->options.recheck || f->engine) return NULL;
    point_path(f, path);
    int rc = dsdn_small_file_read(f->io, &point_file, path, &content, &f->point_damage);
    struct saved_point *p = (void *)content.bytes;
    if (!rc && (p->next - p->first >= content.len || length_of(p) != content.len))
        rc = dsdn_small_file_damaged(&point_file, path, &f->point_damage);
    f->point_damage.code = rc == DSDN_E_NOT_FOUND ? DSDN_OK : rc;
    if (rc || !continues_root(f, p)) {
        free(p);
        return NULL;
    }
    f->restart_point = p->next;
    return p;
}

const struct dsdn_error *dsdn_follow_restart_point_damage(const struct dsdn_follow *f)
{
    return f->point_damage.code ? &f->point_damage : NULL;
}

bool dsdn_follow_restore_point(struct dsdn_follow *f, struct saved_point *p)
{
    const struct follow_checkpoint *c = f->checkpoint_cnt ? &f->checkpoints[f->checkpoint_cnt - 1] : NULL;
    const uint8_t *hash = batches_of(p)[p->next - p->first - 1].applied.hash;
    if (c && c->next == p->next && dsdn_equal32(c->hash, hash) &&
        !dsdn_follow_restore(f, c, &f->engine, NULL))
        return true;
    while (f->checkpoint_cnt && f->checkpoints[f->checkpoint_cnt - 1].next > f->root.next)
        f->checkpoint_cnt--;
    f->restart_point = 0;
    return false;
}

static int resume_eras(struct dsdn_follow *f, struct saved_point *p, struct dsdn_error *error)
{
    for (uint32_t i = 0; i < p->era_cnt; i++) {
        const struct saved_era *saved = &eras_of(p)[i];
        const int rc = dsdn_follow_era_room(f, error);
        if (rc) return rc;
        struct follow_era *era = &f->eras[f->era_cnt++];
        *era = (struct follow_era){.next = saved->next,
                                   .epoch = saved->epoch,
                                   .next_epoch = saved->next_epoch,
                                   .quorum_set = saved->quorum_set,
                                   .quorum_pct = (uint8_t)saved->quorum_pct};
        memcpy(era->authority, saved->authority, 32);
        memcpy(era->next_authority, saved->next_authority, 32);
        f->rights++;
    }
    dsdn_follow_eras_drop(f, f->root.next);
    return DSDN_OK;
}

static int resume_batches(struct dsdn_follow *f, struct saved_point *p, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    for (uint64_t sequence = f->root.next; !rc && sequence < p->next; sequence++) {
        const struct saved_batch *batch = &batches_of(p)[sequence - p->first];
        rc = dsdn_follow_room(&f->applied, &f->applied_cap, f->applied_end, sizeof *f->applied, error);
        if (!rc) rc = dsdn_sequencer_restore(f->s, batch->header, sizeof batch->header, &batch->facts, error);
        if (!rc) f->applied[f->applied_end++] = batch->applied;
    }
    for (uint32_t i = 0; !rc && i < p->seen_cnt; i++) {
        if (places_of(p)[i].sequence < f->root.next) continue;
        rc = dsdn_follow_room(&f->seen, &f->seen_cap, f->seen_end, sizeof *f->seen, error);
        if (!rc) f->seen[f->seen_end++] = places_of(p)[i];
    }
    return rc;
}

/* Rivals are not saved.  Their heights are read again, so that they are found and reported as after any
 * restart. */
int dsdn_follow_resume_at(struct dsdn_follow *f, struct saved_point *p, struct dsdn_error *error)
{
    const uint64_t settled_cnt = f->root.next - p->first;
    f->final = p->next;
    f->settled_cursor = settled_cnt ? batches_of(p)[settled_cnt - 1].applied.cursor : p->cursor;
    const uint64_t lowest = dsdn_follow_height_after(f, f->root.next, &f->settled_cursor);
    dsdn_follow_begin_reading(f, p->others_from > lowest ? p->others_from : lowest);
    int rc = resume_eras(f, p, error);
    if (!rc) rc = dsdn_follow_begin_choosing(f, error);
    return rc ? rc : resume_batches(f, p, error);
}

/* A place goes to the index when its batch is settled. */
uint64_t dsdn_follow_included_height(struct dsdn_follow *f, uint64_t sequence)
{
    struct dsdn_index *index = dsdn_store_index(f->store);
    struct dsdn_da_reference place;
    struct dsdn_position position;
    size_t cnt = 0;
    if (index && !dsdn_index_references(index, sequence, &place, 1, &cnt, NULL) && cnt)
        return place.source == DSDN_SOURCE_PRIMARY ? place.height : 0;
    if (dsdn_store_position(f->store, sequence, &position, NULL)) return 0;
    uint64_t height = 0;
    for (size_t i = f->seen_end; i > f->seen_first && f->seen[i - 1].sequence >= sequence; i--) {
        const struct follow_seen *seen = &f->seen[i - 1];
        if (dsdn_equal32(seen->hash, position.hash) && (!height || seen->place.height < height))
            height = seen->place.height;
    }
    return height;
}
