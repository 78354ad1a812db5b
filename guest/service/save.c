/* save.c: the SAVE stream.  It compares two trees, holds the blocks that differ, and sends them as the stream
 * has room. */
#include "guest/service/tree.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>

enum {
    BLOCK = DSDN_GUEST_BLOCK,
    AHEAD_BLOCKS = 256,  /* that may be written before they are hashed */
    FILES_PER_BLOCK = 16 /* that take as long to list as a block does to hash */
};

/* A new or changed path. */
struct change {
    const struct item *item, *old;
    struct hold *hold; /* NULL: no block has changed */
};

struct save {
    struct service *s;
    struct records records;
    struct tree *tree; /* what is being sent */
    struct change *changes;
    size_t change_cnt;
    size_t at, block; /* what is sent next; `block` counts from 1, after the entry */
    bool is_sent;
};

static void release(struct save *save, const char *failure)
{
    save->s->transfer.stream = NULL;
    disk_lock();
    for (size_t i = 0; i < save->change_cnt; i++) hold_free(save->changes[i].hold);
    disk_unlock();
    free(save->changes);
    tree_assign(&save->tree, NULL);
    records_end(&save->records, failure);
    free(save);
}

/* ---- taking ---- */

static bool differs(const struct change *c, size_t block)
{
    return !c->old || block >= item_block_cnt(c->old) ||
           memcmp(c->item->hashes[block], c->old->hashes[block], TREE_HASH) != 0;
}

static bool add_change(struct save *save, struct change c)
{
    const struct item_facts *is = &c.item->is;
    const struct stat st = {.st_ino = is->inode, .st_mode = is->mode, .st_size = (off_t)is->size};
    uint8_t *blocks = NULL;
    for (size_t i = 0; i < item_block_cnt(c.item); i++) {
        if (!differs(&c, i)) continue;
        if (!blocks) blocks = must(calloc(item_block_cnt(c.item), 1));
        blocks[i] = 1;
    }
    if (blocks) c.hold = hold_new(save->s->g, c.item->path, &st, blocks);
    bool held = !blocks || c.hold;
    free(blocks);
    if (c.hold || !c.old || !item_has_same_entry(c.item, c.old)) save->changes[save->change_cnt++] = c;
    return held;
}

static int compare(struct save *save, const struct tree *old, struct dsdn_error *error)
{
    const struct tree *tree = save->tree;
    if (tree == old) return DSDN_OK;
    for (size_t i = old ? old->cnt : 0; i--;)
        if (!tree_counterpart(tree, &old->items[i]))
            records_put(&save->records, DSDN_GUEST_RECORD_DELETED, old->items[i].path,
                        old->items[i].is.path_len);
    save->changes = must(calloc(tree->cnt + 1, sizeof *save->changes));
    for (const struct item *item = tree->items; item < tree->items + tree->cnt; item++)
        if (!add_change(save, (struct change){item, tree_counterpart(old, item), NULL}))
            return dsdn_fail_errno(error, errno, "copying /data/%.150s", item->path);
    return DSDN_OK;
}

static bool has_changed(void)
{
    disk_lock();
    bool any = disk_changes().any;
    disk_unlock();
    return any;
}

static bool refuse_any(void *self, const char *path, const struct stat *st)
{
    (void)self, (void)path, (void)st;
    return false;
}

/* Whether s->latest is still true, so that no process has to be frozen. */
static bool is_idle(const struct service *s)
{
    char path[DSDN_GUEST_PATH_MAX + 1] = "";
    if (!s->latest) return false;
    if (s->g->store < 0) return !s->latest->cnt && walk(s->g->data, path, refuse_any, NULL);
    if (!has_changed()) disk_flush_mappings();
    return !has_changed();
}

/* The lock alone would give what a power cut leaves.  Freezing adds whole writes and the pages of mappings.
 */
static int take(struct save *save, const struct tree *old, struct dsdn_error *error)
{
    struct service *s = save->s;
    struct frozen frozen = {0};
    bool idle = is_idle(s);
    int rc = idle || freeze(&frozen)
                 ? DSDN_OK
                 : dsdn_fail(error, DSDN_E_AGAIN, "the processes of the service could not be paused");
    if (!rc && !idle) disk_flush_mappings();
    disk_lock();
    if (!rc && (!idle || s->g->store >= 0)) rc = tree_update(s, !idle && !frozen.cnt, error);
    if (!rc) tree_assign(&save->tree, s->latest);
    if (!rc) rc = compare(save, old, error);
    disk_unlock();
    thaw(&frozen);
    return rc || s->program ? rc : baseline_seal(s, error); /* the guest may be killed next */
}

void save_tick(struct service *s)
{
    if (!s->latest || s->data_incomplete) return;
    disk_lock();
    if (disk_changes().blocks > AHEAD_BLOCKS + s->latest->cnt / FILES_PER_BLOCK)
        (void)tree_update(s, false, NULL); /* the next save reports a failure */
    disk_unlock();
}

/* ---- sending ---- */

static void put_entry(struct records *records, const struct item *item)
{
    const struct dsdn_guest_entry entry = {item->is.size, item->is.mtime_ns, item->is.mode, 0};
    uint8_t *body = records_add(records, DSDN_GUEST_RECORD_ENTRY, sizeof entry + item->is.path_len);
    memcpy(mempcpy(body, &entry, sizeof entry), item->path, item->is.path_len);
}

static bool put_block(struct records *records, const struct change *c, size_t block)
{
    size_t len = MIN(BLOCK, c->item->is.size - block * BLOCK);
    uint8_t *body = records_add(records, DSDN_GUEST_RECORD_BLOCK, sizeof(uint32_t) + len);
    dsdn_store32(body, (uint32_t)block);
    return hold_read(c->hold, block, body + sizeof(uint32_t), len);
}

static int send_some(struct save *save, struct dsdn_error *error)
{
    while (records_flush(&save->records) && save->tree && !save->is_sent) {
        if (save->at == save->change_cnt) {
            records_put(&save->records, DSDN_GUEST_RECORD_END, NULL, 0);
            save->is_sent = true;
            continue;
        }
        const struct change *c = &save->changes[save->at];
        if (!save->block)
            put_entry(&save->records, c->item);
        else if (differs(c, save->block - 1) && !put_block(&save->records, c, save->block - 1))
            return dsdn_fail_errno(error, errno, "copying /data/%.150s", c->item->path);
        if (c->hold && save->block++ < item_block_cnt(c->item)) continue;
        save->at++;
        save->block = 0;
    }
    return DSDN_OK;
}

/* Returns whether the stream goes on. */
static bool obey(struct save *save, int type, struct dsdn_view body, struct dsdn_error *error)
{
    struct service *s = save->s;
    if (!save->tree && (type == DSDN_GUEST_RECORD_START || type == DSDN_GUEST_RECORD_FULL))
        return !take(save, type == DSDN_GUEST_RECORD_FULL ? NULL : s->saved, error);
    if (save->is_sent && type == DSDN_GUEST_RECORD_END && !save->records.out_len) {
        tree_assign(&s->saved, save->tree);
        if (body.len > sizeof(uint64_t) && body.bytes[sizeof(uint64_t)])
            baseline_keep(s, dsdn_load64(body.bytes));
    } else {
        dsdn_fail(error, DSDN_E_MALFORMED, "unexpected record on the SAVE stream");
    }
    return false;
}

static void on_stream(void *self, struct mux_stream *stream)
{
    struct save *save = self;
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct dsdn_view body;
    bool goes_on = true;
    for (int type; goes_on && (type = records_next(&save->records, &body));)
        goes_on = obey(save, type, body, &error);
    if (!goes_on || mux_is_closed(stream) || send_some(save, &error))
        release(save, error.code ? error.message : NULL);
}

void save_accept(struct service *s, struct mux_stream *stream)
{
    if (s->transfer.stream || s->data_incomplete) {
        mux_reset(stream, MUX_BUSY,
                  s->transfer.stream ? "/data is being saved or restored"
                                     : "/data was not restored completely");
        return;
    }
    struct save *save = must(calloc(1, sizeof *save));
    save->s = s;
    save->records.stream = stream;
    s->transfer = (struct transfer){stream, on_stream, save};
    mux_watch(stream, on_stream, save);
}
