/* save.c: the SAVE stream.  It holds the blocks in which the two states of the tree differ, and sends them as
 * the stream has room. */
#include "products/compute/guest/kept/kept.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>

enum {
    BLOCK = DSDN_GUEST_BLOCK,
    AHEAD_BLOCKS = 256 /* that may be written before they are hashed */
};

struct change {
    struct tree_entry *entry;
    struct item *item;      /* NULL: it is deleted */
    const struct item *old; /* NULL: the host has nothing of that type there */
    struct hold *hold;      /* NULL: no block has changed */
};

struct save {
    struct service *s;
    struct records records;
    struct change *changes; /* NULL: they have not been taken */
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
    for (size_t i = 0; i < save->change_cnt; i++) item_assign(&save->changes[i].item, NULL);
    free(save->changes);
    records_end(&save->records, failure);
    free(save);
}

/* ---- taking ---- */

static bool differs(const struct change *c, size_t block)
{
    return !c->old || block >= item_block_cnt(c->old) ||
           memcmp(c->item->hashes[block], c->old->hashes[block], TREE_HASH) != 0;
}

static bool hold_blocks(const struct guest *g, struct change *c)
{
    const struct item_facts *is = &c->item->is;
    const struct stat st = {.st_ino = is->inode, .st_mode = is->mode, .st_size = (off_t)is->size};
    uint8_t *blocks = NULL;
    for (size_t i = 0; i < item_block_cnt(c->item); i++) {
        if (!differs(c, i)) continue;
        if (!blocks) blocks = must(calloc(item_block_cnt(c->item), 1));
        blocks[i] = 1;
    }
    if (!blocks) return true;
    c->hold = hold_new(g, c->entry->path, &st, blocks);
    free(blocks);
    return c->hold;
}

static int compare(struct save *save, bool full, struct dsdn_error *error)
{
    tree_settle(save->s->tree);
    struct tree_entry **entries = tree_list(save->s->tree, full, &save->change_cnt);
    save->changes = must(calloc(save->change_cnt + 1, sizeof *save->changes));
    int rc = DSDN_OK;
    for (size_t i = save->change_cnt; !rc && i--;) {
        struct change *c = &save->changes[i];
        const struct tree_entry *e = c->entry = entries[i];
        const struct item *old = full ? NULL : e->saved;
        item_assign(&c->item, e->now);
        if (old && c->item && !((old->is.mode ^ c->item->is.mode) & S_IFMT))
            c->old = old;
        else if (old)
            records_put(&save->records, DSDN_GUEST_RECORD_DELETED, e->path, old->is.path_len);
        if (c->item && !hold_blocks(save->s->g, c))
            rc = dsdn_fail_errno(error, errno, "copying /data/%.150s", e->path);
    }
    free(entries);
    return rc;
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

/* Returns whether the tree is still true, so that no process has to be frozen.  If so, it keeps the lock. */
static bool lock_if_idle(const struct service *s)
{
    char path[DSDN_GUEST_PATH_MAX + 1] = "";
    if (!s->tree->is_read || !s->program || kept_lacks_records(s->kept) || has_changed()) return false;
    if (s->g->store < 0 && (s->tree->by_path || !walk(s->g->data, path, refuse_any, NULL))) return false;
    disk_flush_mappings(s->g);
    disk_lock();
    bool idle = !disk_changes().any;
    if (!idle) disk_unlock();
    return idle;
}

/* Needs the lock.  The record of a shipped file goes into the same save as its change. */
static int read_with_records(struct service *s, enum tree_reading how, struct dsdn_error *error)
{
    int rc = tree_update(s, how, error);
    disk_unlock();
    bool recorded = kept_record(s->kept);
    disk_lock();
    return !rc && (recorded || disk_changes().any) ? tree_update(s, READ_CHANGES, error) : rc;
}

/* The lock alone would give what a power cut leaves.  Freezing adds whole writes and the pages of mappings.
 */
static int take_frozen(struct save *save, bool full, struct dsdn_error *error)
{
    struct service *s = save->s;
    struct frozen frozen = {0};
    bool is_last = !s->program;
    int rc = freeze(&frozen)
                 ? DSDN_OK
                 : dsdn_fail(error, DSDN_E_AGAIN, "the processes of the service could not be paused");
    if (!rc && is_last) rc = kept_copy(s->kept, error);
    if (!rc) disk_flush_mappings(s->g);
    disk_lock();
    if (!rc) rc = read_with_records(s, is_last && !frozen.cnt ? READ_ALL : READ_CHANGES, error);
    if (!rc) rc = compare(save, full, error);
    disk_unlock();
    thaw(&frozen);
    return rc || !is_last ? rc : baseline_seal(s, error); /* the guest may be killed next */
}

static int take(struct save *save, bool full, struct dsdn_error *error)
{
    if (!lock_if_idle(save->s)) return take_frozen(save, full, error);
    int rc = compare(save, full, error);
    disk_unlock();
    return rc;
}

/* Output waits for this, and what the program has synced is on the disk. */
static int take_running(struct save *save, struct dsdn_error *error)
{
    disk_lock();
    int rc = read_with_records(save->s, READ_CHANGES, error);
    if (!rc) rc = compare(save, false, error);
    disk_unlock();
    return rc;
}

void save_read_ahead(struct service *s)
{
    disk_lock();
    (void)read_with_records(s, READ_CHANGES, NULL);
    disk_unlock();
}

void save_tick(struct service *s)
{
    if (!s->tree->is_read || s->data_incomplete) return;
    disk_lock();
    bool is_due = disk_changes().blocks > AHEAD_BLOCKS;
    disk_unlock();
    if (is_due) save_read_ahead(s);
}

/* ---- sending ---- */

static void put_entry(struct records *records, const struct change *c)
{
    const struct item *item = c->item;
    const struct dsdn_guest_entry entry = {item->is.size, item->is.mtime_ns, item->is.mode, 0};
    uint8_t *body = records_add(records, DSDN_GUEST_RECORD_ENTRY, sizeof entry + item->is.path_len);
    memcpy(mempcpy(body, &entry, sizeof entry), c->entry->path, item->is.path_len);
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
    while (records_flush(&save->records) && save->changes && !save->is_sent) {
        if (save->at == save->change_cnt) {
            records_put(&save->records, DSDN_GUEST_RECORD_END, NULL, 0);
            save->is_sent = true;
            continue;
        }
        const struct change *c = &save->changes[save->at];
        if (c->item && !save->block) put_entry(&save->records, c);
        if (save->block && differs(c, save->block - 1) && !put_block(&save->records, c, save->block - 1))
            return dsdn_fail_errno(error, errno, "copying /data/%.150s", c->entry->path);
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
    if (!save->changes && (type == DSDN_GUEST_RECORD_START || type == DSDN_GUEST_RECORD_FULL))
        return !take(save, type == DSDN_GUEST_RECORD_FULL, error);
    if (!save->changes && type == DSDN_GUEST_RECORD_WAITING && s->gate) return !take_running(save, error);
    if (save->is_sent && type == DSDN_GUEST_RECORD_END && !save->records.out_len) {
        for (size_t i = 0; i < save->change_cnt; i++)
            item_assign(&save->changes[i].entry->saved, save->changes[i].item);
        tree_settle(s->tree);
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
