/* follow_switch.c: replace a log that cannot be continued with one that starts at a newer checkpoint.
 *
 * The new log is complete and durable in DIR.new before DIR is touched.  So after a crash, DIR.new is the log
 * if DIR is missing or empty, and otherwise a leftover that the next switch removes. */
#include "statemachine/follow/follow_internal.h"

#include "log/store/system/remove_tree.h"

#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum { SIBLING_PATH = FOLLOW_PATH + 64 };

/* Removes every DIR.before-SEQUENCE that is older than `kept`, which is one of them.  A failure only costs disk space. */
static void remove_older(const char *kept)
{
    char parent[SIBLING_PATH], path[2 * SIBLING_PATH];
    const char *slash = strrchr(kept, '/'), *name = slash ? slash + 1 : kept;
    size_t prefix = (size_t)(strrchr(name, '-') + 1 - name), len = strlen(name);
    snprintf(parent, sizeof parent, "%.*s.", (int)(name - kept), kept);
    DIR *dir = opendir(parent);
    if (!dir) return;
    for (const struct dirent *e = readdir(dir); e; e = readdir(dir)) {
        if (strlen(e->d_name) != len || strncmp(e->d_name, name, prefix) != 0) continue;
        if (strspn(e->d_name + prefix, "0123456789") != len - prefix || strcmp(e->d_name, name) >= 0) continue;
        snprintf(path, sizeof path, "%s/%s", parent, e->d_name);
        (void)dsdn_remove_tree(path, NULL);
    }
    closedir(dir);
}

static int rename_durably(const struct dsdn_io *io, const char *from, const char *to, struct dsdn_error *error)
{
    if (io->rename(io->self, from, to) != 0)
        return dsdn_fail_errno(error, errno, "cannot rename %.150s to %.150s", from, to);
    return dsdn_io_sync_parent(io, to, error);
}

int dsdn_follow_switch_finish(const struct dsdn_follow *f, struct dsdn_error *error)
{
    char fresh[SIBLING_PATH];
    snprintf(fresh, sizeof fresh, "%s.new", f->dir);
    if (access(fresh, F_OK) != 0) return DSDN_OK;
    if (f->io->rename(f->io->self, fresh, f->dir) == 0) return dsdn_io_sync_parent(f->io, f->dir, error);
    return errno == ENOTEMPTY || errno == EEXIST ? DSDN_OK : dsdn_fail_errno(error, errno, "cannot rename %.200s", fresh);
}

/* What the new log starts from. */
struct beginning {
    uint64_t first, checkpoint_bytes;
    struct dsdn_engine *engine;
};

/* Makes a closed log in `dir` that starts after the checkpoint.  b->engine is NULL, or has its state already. */
static int build(const struct dsdn_follow *f, const char *dir, const char *checkpoint, const uint8_t root[32],
                 struct beginning *b, struct dsdn_error *error)
{
    struct dsdn_follow_options options = f->options;
    struct dsdn_follow *fresh = calloc(1, sizeof *fresh);
    if (!fresh) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a follower");
    fresh->engine = b->engine;
    b->engine = NULL;
    options.dir = dir;
    options.genesis = (struct dsdn_view){f->genesis.bytes, f->genesis.len};
    options.trusted = checkpoint;
    options.trusted_root = root;
    options.advance = false;
    int rc = dsdn_remove_tree(dir, error);
    if (!rc) rc = dsdn_follow_init(fresh, &options, NULL, error);
    if (!rc) rc = dsdn_follow_sync(fresh, error);
    if (!rc) {
        *b = (struct beginning){fresh->first, fresh->checkpoint_bytes, fresh->engine};
        fresh->engine = NULL;
    }
    dsdn_follow_close(fresh);
    return rc;
}

/* The parts of a follower point back at it, so the new one is opened at the same address.  It takes b->engine. */
static int reopen(struct dsdn_follow *f, struct beginning *b, struct dsdn_error *error)
{
    struct dsdn_follow old = *f;
    struct dsdn_follow_options options = old.options;
    options.dir = old.dir;
    memset(f, 0, sizeof *f);
    f->engine = b->engine;
    f->checkpoint_bytes = b->checkpoint_bytes;
    b->engine = NULL;
    int rc = dsdn_follow_init(f, &options, NULL, error);
    if (!rc) rc = dsdn_follow_retain(f, old.retention, error);
    if (rc) {
        dsdn_follow_release(f);
        *f = old;
        return rc;
    }
    f->rollbacks = old.rollbacks + 1;
    f->refused = old.refused;
    dsdn_follow_release(&old);
    return DSDN_OK;
}

int dsdn_follow_switch(struct dsdn_follow *f, const char *checkpoint, const uint8_t root[32],
                       struct dsdn_error *error)
{
    return dsdn_follow_switch_restored(f, checkpoint, root, NULL, error);
}

int dsdn_follow_switch_restored(struct dsdn_follow *f, const char *checkpoint, const uint8_t root[32], struct dsdn_engine *engine,
                                struct dsdn_error *error)
{
    char fresh[SIBLING_PATH], kept[SIBLING_PATH];
    struct dsdn_store_info log;
    struct beginning b = {.engine = engine};
    dsdn_store_info(f->store, &log);
    snprintf(fresh, sizeof fresh, "%s.new", f->dir);
    int rc = dsdn_follow_sync(f, error);
    if (!rc) rc = build(f, fresh, checkpoint, root, &b, error);
    if (!rc && b.first <= log.next_sequence)
        rc = dsdn_fail(error, DSDN_E_USAGE, "the checkpoint after batch %llu is not ahead of this log",
                       (unsigned long long)(b.first - 1));
    if (rc) {
        dsdn_engine_free(b.engine);
        (void)dsdn_remove_tree(fresh, NULL);
        return rc;
    }
    snprintf(kept, sizeof kept, "%s.before-%012llu", f->dir, (unsigned long long)b.first);
    struct dsdn_error failure = DSDN_ERROR_INIT;
    rc = rename_durably(f->io, f->dir, kept, &failure);
    if (!rc) rc = rename_durably(f->io, fresh, f->dir, &failure);
    if (!rc) rc = reopen(f, &b, &failure);
    dsdn_engine_free(b.engine);
    if (rc) { /* the open files may no longer be those of DIR */
        f->fatal = failure;
        if (error) *error = failure;
    } else if (log.next_sequence == log.first_sequence) {
        (void)dsdn_remove_tree(kept, NULL);
    } else {
        remove_older(kept);
    }
    return rc;
}
