/* update.c: writes an index while it replays the batches that the index lacks. */
#include "products/audit/cache/private.h"
#include "statemachine/engine/reducer_check.h"
#include "statemachine/undo.h"

#include <dirent.h>
#include <stdlib.h>
#include <unistd.h>

enum {
    SEGMENT_BYTES = 32 << 20, /* before compression */
    PENDING_MAX = 1 << 30, /* a segment ends only after a batch, so a large starting state can exceed that */
    CHECKPOINTS_KEPT = 3,  /* the older ones serve after a rollback */
    /* A checkpoint is written when the log has grown by these multiples of the state's size: */
    GROWTH_AT_END_DIVISOR = 4,
    GROWTH_ON_THE_WAY = 16,
    GROWTH_ON_THE_WAY_MIN = 512 << 20
};

struct update {
    struct cache *cache;
    struct session session;
    struct conditions conditions;
    struct progress progress;
    struct blocks_label segment; /* its end is the batch that is being applied */
    struct dsdn_buffer blocks[ROW_BLOCKS + BATCH_BLOCKS];
    uint64_t pending; /* bytes in the blocks */
    uint64_t grown;   /* bytes of batches since the last checkpoint */
    struct dsdn_error failure; /* of the observer */
};

/* ---- files ---- */

/* Deletes the segments from `next` on, and the checkpoints after them. */
static void remove_from(const struct cache *c, uint64_t next)
{
    DIR *dir = opendir(c->directory.path);
    if (!dir) return;
    for (const struct dirent *entry; (entry = readdir(dir));) {
        char *kind;
        uint64_t number = strtoull(entry->d_name, &kind, 10);
        if ((number >= next && strstr(kind, ".segment")) || (number > next && strstr(kind, ".checkpoint")))
            (void)unlinkat(dirfd(dir), entry->d_name, 0);
    }
    closedir(dir);
}

static int write_segment(struct update *u, struct dsdn_error *error)
{
    char path[CACHE_PATH_MAX];
    if (u->segment.end == u->segment.first) return DSDN_OK;
    uint32_t cnt = batch_block(&u->segment, u->segment.end - 1) + 1;
    cache_directory_file(&u->cache->directory, u->segment.first, "segment", path);
    int rc = blocks_write(path, &u->segment, u->blocks, cnt, error);
    if (!rc) rc = cache_add_segment(u->cache, &u->segment, error);
    for (uint32_t i = 0; i < cnt; i++) u->blocks[i].len = 0;
    u->pending = 0;
    u->segment.first = u->segment.end;
    return rc;
}

static int write_checkpoint(struct update *u, struct dsdn_error *error)
{
    const struct cache *c = u->cache;
    struct dsdn_view genesis = {c->input->genesis.bytes, c->input->genesis.len};
    char path[CACHE_PATH_MAX];
    cache_directory_file(&c->directory, u->segment.end, "checkpoint", path);
    int rc = dsdn_checkpoint_write(u->session.engine, genesis, u->conditions.jobs, &dsdn_io_system, path,
                                   NULL, error);
    for (size_t i = c->segment_cnt, found = 0; i-- > 0;) {
        cache_directory_file(&c->directory, c->segments[i].end, "checkpoint", path);
        if (is_regular(path) && ++found > CHECKPOINTS_KEPT) (void)unlink(path);
    }
    u->grown = 0;
    return rc;
}

/* ---- recording ---- */

/* A failure stays in u->failure. */
static void add(struct update *u, uint32_t block, const void *bytes, size_t len)
{
    u->pending += len;
    if (u->pending > PENDING_MAX) dsdn_fail(&u->failure, DSDN_E_NO_MEMORY, "the starting state is too large to index");
    if (!u->failure.code) (void)dsdn_buffer_add(&u->blocks[block], bytes, len, &u->failure);
}

/* `step` is NULL for the starting state, and `row` is DSDN_NO_ROW for a deleted row. */
static void add_version(struct update *u, const struct dsdn_table *t, const uint8_t *key, uint32_t row,
                        const struct dsdn_step *step)
{
    const struct dsdn_table_desc *desc = t->desc;
    struct stored_version v = {u->segment.end, step ? step->number : 0, ROW_DELETED, (uint8_t)t->number,
                               step ? (uint8_t)step->kind : STEP_INITIAL};
    const uint32_t block = row_block(t->number, key, desc->key_len);
    uint8_t value[DSDN_VALUE_MAX];
    if (row != DSDN_NO_ROW) v.len = (uint16_t)dsdn_row_encode(desc, t->state, dsdn_row_at(t, row, desc->row_size), value, NULL);
    add(u, block, &v, sizeof v);
    add(u, block, key, desc->key_len);
    if (v.kind == DSDN_STEP_DEADLINE) add(u, block, step->key, dsdn_sys_KEY_LEN_deadline);
    if (row != DSDN_NO_ROW) add(u, block, value, v.len);
}

static void add_starting_state(struct update *u)
{
    const struct dsdn_state *s = dsdn_engine_state(u->session.engine);
    for (const struct dsdn_table *t = s->tables; t < s->tables + s->table_cnt; t++)
        for (uint32_t row = 0; row < t->row_end; row++)
            if (dsdn_table_live(t, row)) add_version(u, t, dsdn_row_at(t, row, t->row_size), row, NULL);
}

static void stepped(void *self, const struct dsdn_state *s, const struct dsdn_step *step)
{
    struct update *u = self;
    const struct dsdn_old_value *changes;
    uint32_t cnt;
    if (dsdn_engine_changes(u->session.engine, &changes, &cnt, &u->failure)) return;
    for (uint32_t i = 0; i < cnt; i++) {
        const struct dsdn_table *t = &s->tables[changes[i].table];
        const uint8_t *key = changes[i].key;
        uint32_t row = changes[i].row, key_len = t->desc->key_len;
        if (!dsdn_table_live(t, row) || memcmp(dsdn_row_at(t, row, t->row_size), key, key_len) != 0)
            row = dsdn_state_row_of(s, changes[i].table, key);
        add_version(u, t, key, row, step);
    }
    if (s->undo && step->kind != DSDN_STEP_EVENT && dsdn_rule_failure(s, step))
        add_version(u, &s->tables[dsdn_sys_TABLE_deadline], FAULT_KEY, DSDN_NO_ROW, step);
    dsdn_engine_forget_changes(u->session.engine);
}

static void add_batch(struct update *u, const struct dsdn_prepared *p)
{
    struct stored_batch b = {.ordinal =
                                 dsdn_head(dsdn_engine_state(u->session.engine))->event_count - p->op_cnt,
                             .event_cnt = p->op_cnt};
    const uint32_t block = batch_block(&u->segment, u->segment.end);
    memcpy(b.hash, p->batch.hash, 32);
    memcpy(b.signature, p->batch.signature, sizeof b.signature);
    add(u, block, &b, sizeof b);
    add(u, block, p->outcomes, p->op_cnt * sizeof *p->outcomes);
    if (u->segment.end++ == u->segment.first) memcpy(u->segment.prev, p->batch.header.prev, 32);
    memcpy(u->segment.hash, p->batch.hash, 32);
}

static int applied(void *self, const struct dsdn_engine *engine, const struct dsdn_prepared *p,
                   const struct dsdn_record *record, struct dsdn_error *error)
{
    struct update *u = self;
    add_batch(u, p);
    if (!u->failure.code) (void)verified_check(&u->cache->input->verified, record->sequence, record, &u->failure);
    if (u->failure.code) return dsdn_fail(error, u->failure.code, "%s", u->failure.message);
    u->grown += record->len;
    progress_at(&u->progress, u->segment.end - u->session.begin, dsdn_head(dsdn_engine_state(engine))->event_count);
    if (u->pending < SEGMENT_BYTES && batch_block(&u->segment, u->segment.end) < ROW_BLOCKS + BATCH_BLOCKS)
        return DSDN_OK;
    int rc = write_segment(u, error);
    bool due = u->grown >= GROWTH_ON_THE_WAY_MIN &&
               u->grown / GROWTH_ON_THE_WAY >= dsdn_checkpoint_least_bytes(engine);
    return rc || !due ? rc : write_checkpoint(u, error);
}

/* ---- the replay ---- */

static int replay(struct update *u, struct dsdn_error *error)
{
    const struct cache *c = u->cache;
    struct dsdn_replay_result result;
    struct dsdn_replay_options options = session_checked(c->input, c->need.end);
    options.skip |= DSDN_CHECK_EVENT_IDS;
    options.applied = applied;
    options.self = u;
    if (u->session.exhausted) return DSDN_OK;
    dsdn_engine_observe(u->session.engine, stepped, u);
    progress_start(&u->progress, c->input->options, "indexing", c->need.end - u->session.begin);
    int rc = dsdn_replay(u->session.engine, c->input->source, &options, &result, error);
    progress_hide(&u->progress);
    return rc ? rc : write_segment(u, error);
}

static int update(struct update *u, struct dsdn_error *error)
{
    struct cache *c = u->cache;
    c->segment_cnt = cache_restore(c, &u->conditions, &u->session);
    bool anew = !c->segment_cnt;
    int rc = anew ? session_begin(&u->session, c->input, &u->conditions, NULL, 0, error) : DSDN_OK;
    if (rc) return rc;
    u->segment.first = u->segment.end = u->session.begin;
    remove_from(c, u->session.begin);
    if (anew) add_starting_state(u);
    rc = replay(u, error);
    bool due = anew || u->grown >= dsdn_checkpoint_least_bytes(u->session.engine) / GROWTH_AT_END_DIVISOR;
    if (!rc && due) rc = write_checkpoint(u, error);
    if (rc == DSDN_E_NO_SPACE) remove_from(c, u->session.begin); /* the answer may need the room */
    return rc;
}

int cache_update(struct cache *c, struct dsdn_error *error)
{
    struct update *u = calloc(1, sizeof *u);
    if (!u) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
    u->cache = c;
    u->conditions = conditions_make(c->input->options);
    u->conditions.changes = true;
    int rc = update(u, error);
    session_end(&u->session);
    for (size_t i = 0; i < ROW_BLOCKS + BATCH_BLOCKS; i++) dsdn_buffer_free(&u->blocks[i]);
    free(u);
    return rc;
}
