/* link: --wrap=fsync --wrap=rename --wrap=flock */
/* The syncs and file modes of the chunk store.  The power losses of io_fault.h never take a directory, so
 * they miss many of these. */
#include "tests/support/sync_trace.h"

#include "sinks/chunks/large.h"
#include "tests/support/chunks_util.h"

static struct world w = {.space = {1 << 30, 1 << 29, 1000000, 900000}};
static const struct dsdn_chunks_disk disk = {disk_allocate, disk_space, &w};
static const struct dsdn_chunks_options options = {.node = node_id,
                                                   .genesis = test_genesis_hash,
                                                   .disk = &disk,
                                                   .floor_bytes = 1 << 20,
                                                   .reserve_bytes = 4096};
static struct chunk chunk;

static int create(void)
{
    return dsdn_chunks_create("s", &options, NULL);
}

static int open_store(void)
{
    return dsdn_chunks_open("s", &options, &w.s, NULL, NULL);
}

static void close_store(void)
{
    if (w.s) dsdn_chunks_close(w.s);
    w.s = NULL;
    free(chunk.bytes);
    chunk.bytes = NULL;
}

static int opened(void)
{
    chunk = chunk_make(1, SMALL);
    return create() || open_store();
}

static int closed(void)
{
    int rc = opened();
    close_store();
    return rc;
}

static int without_a_folder(void)
{
    return closed() || rmdir("s/objects/7f");
}

static int stage_small(void)
{
    return stage(w.s, &chunk, NOW, NULL);
}

static int stage_two_leaves(void)
{
    free(chunk.bytes);
    chunk = chunk_make(2, DSDN_LEAF_BYTES + 1);
    return stage(w.s, &chunk, NOW, NULL);
}

static int commit(void)
{
    return store(w.s, &chunk, NOW, NULL);
}

static int stored(void)
{
    return opened() || commit();
}

static int trash(void)
{
    return dsdn_chunks_drop(w.s, chunk.id, DSDN_DROP_TRASH, NOW, NULL);
}

static int trashed(void)
{
    return stored() || trash();
}

static int purge(void)
{
    return dsdn_chunks_drop(w.s, chunk.id, DSDN_DROP_PURGE, NOW, NULL);
}

static int pin_two(void)
{
    dsdn_chunks_set_share(w.s, 1 << 20, 0);
    return dsdn_chunks_pin(w.s, chunk.id, SMALL, NULL) || dsdn_chunks_pin(w.s, chunk.root, SMALL, NULL);
}

/* As after a crash between the rename of a commit and its sync. */
static int with_an_unknown_file(void)
{
    int rc = closed() || unlink("s/closed") || open_store();
    w.dir = (struct path){"s"};
    chunk = chunk_make(1, SMALL);
    spew(chunk_path(&w, &chunk, "objects").text, chunk.bytes, chunk.size);
    return rc;
}

static int scrub(void)
{
    struct dsdn_chunks_scrubbed scrubbed;
    int rc = DSDN_OK;
    for (int i = 0; !rc && i < 256; i++) rc = dsdn_chunks_scrub(w.s, NOW, 1 << 20, &scrubbed, NULL);
    return rc;
}

/* `chunk` is the last section of this one. */
static struct kept_row large = {.size = DSDN_CHUNK_MAX + SMALL, .leaf_cnt = 2};

static int write_tree(void)
{
    memcpy(large.leaves[1], chunk.root, 32);
    return dsdn_tree_file_write(w.s, chunk.id, &large, DSDN_SECTION_LEAVES, chunk.root, 1, NULL);
}

static int with_a_hole(void)
{
    const struct kept_change change = {.op = KEPT_PUT, .kind = KEPT_STORED, .chunk = chunk.id, .row = &large};
    dsdn_leaf_bit_set(large.health.holes, DSDN_SECTION_LEAVES, true);
    return stored() || write_tree() || dsdn_kept_change(w.s->kept, &change, 1, NULL);
}

static int repair(void)
{
    return dsdn_chunks_put(w.s, chunk.id, DSDN_SECTION_LEAVES, chunk.bytes, SMALL, NULL, NULL) ||
           dsdn_chunks_commit(w.s, chunk.id, 1, NOW, NULL, NULL);
}

#define FOLDER "s/objects/??"
#define TODAY  "s/trash/20833"

static struct sync_case cases[] = {
    {"create", NULL, create, "sync s/objects, sync ., " REPLACES("s", "store.id"), "s/closed", 0},
    {"open without an index or a reserve", create, open_store, "try s/lock, sync s, sync s, sync s/reserve",
     "s/lock s/reserve", 1 << 2 | 1 << 3},
    {"open again", closed, open_store, "try s/lock, sync s", "", 0},
    {"restore a folder", without_a_folder, open_store, "try s/lock, sync s/objects, sync s, sync s", "", 0},
    {"stage one leaf", opened, stage_small, "", "s/staging/*", 0},
    {"stage two leaves", opened, stage_two_leaves, "", "s/staging/*", 0},
    {"commit", opened, commit, "sync s/staging/#, rename " FOLDER "/#, sync " FOLDER, "", 0},
    {"move to the trash", stored, trash, "sync s/trash, rename " TODAY "/#, sync " TODAY ", sync " FOLDER, "",
     0},
    {"purge", trashed, purge, "sync s/staging, sync " FOLDER ", sync " TODAY ", sync s/bad", "", 0},
    {"pin", opened, pin_two, "sync s, sync s/pins, sync s/pins", "s/pins/*", 0},
    {"write leaf hashes", opened, write_tree, "sync s, sync s/trees/#, sync s/trees", "s/trees/*", 0},
    {"repair a hole", with_a_hole, repair, "sync " FOLDER "/#", "", 0},
    {"find a file after a crash", with_an_unknown_file, scrub, "sync " FOLDER, "", 0},
};

SYNC_CASES_MAIN(cases, close_store)
