/* large_stage.c: a large chunk that is coming in.  Its leaf hashes arrive section by section.  Where they do
 * not, the stage has the hashes of decoded leaves, which only the leaf root can confirm at the end. */
#include "sinks/chunks/large.h"

#include <fcntl.h>
#include <stdlib.h>

/* ---- the map ---- */

static size_t marks_at(uint32_t size)
{
    return MAP_HEAD + 32 * (size_t)leaf_count(size);
}

static size_t path_at(uint32_t size, uint32_t section)
{
    return marks_at(size) + leaf_count(size) + section * SECTION_PATH_BYTES;
}

size_t dsdn_large_map_len(uint32_t size)
{
    return path_at(size, dsdn_sections(size));
}

static int map_put(struct dsdn_chunks *s, const struct stage *stage, const void *bytes, size_t len, size_t at,
                   struct dsdn_error *error)
{
    struct name path = dsdn_chunks_staging(s, stage->chunk, ".map");
    int fd, rc = dsdn_io_open(s->io, path.text, O_WRONLY | O_CREAT, 0600, &fd, error);
    if (rc) return rc;
    if (!at) rc = dsdn_io_truncate(s->io, fd, dsdn_large_map_len(stage->size), path.text, error);
    if (!rc) rc = dsdn_io_write_at(s->io, fd, bytes, len, at, path.text, error);
    s->io->close(s->io->self, fd);
    return rc;
}

int dsdn_large_map_write(struct dsdn_chunks *s, const struct stage *stage, struct dsdn_error *error)
{
    uint8_t head[MAP_HEAD], marks[DSDN_LARGE_LEAVES_MAX];
    dsdn_stage_map_head(stage, head);
    for (uint32_t i = 0; i < stage->leaf_cnt; i++) marks[i] = dsdn_leaf_bit(stage->there, i);
    int rc = map_put(s, stage, head, sizeof head, 0, error);
    return rc ? rc : map_put(s, stage, marks, stage->leaf_cnt, marks_at(stage->size), error);
}

void dsdn_large_map_load(struct dsdn_chunks *s, struct stage *stage, const uint8_t *map)
{
    uint32_t sections = dsdn_sections(stage->size);
    memcpy(stage->leaves, map + MAP_HEAD, 32 * (size_t)stage->leaf_cnt);
    memcpy(stage->paths, map + path_at(stage->size, 0), sections * SECTION_PATH_BYTES);
    for (uint32_t i = 0; i < sections; i++) {
        struct dsdn_section section;
        dsdn_stage_section(stage, i, &section);
        stage->known[i] = dsdn_section_valid(&section, stage->size, stage->leaf_root);
    }
    for (uint32_t i = 0; i < stage->leaf_cnt; i++)
        if (map[marks_at(stage->size) + i]) dsdn_stage_came(s, stage, i);
}

/* ---- sections ---- */

void dsdn_stage_section(const struct stage *stage, uint32_t number, struct dsdn_section *section)
{
    dsdn_section_make(section, stage->size, number, stage->leaves + number * SECTION_HASH_BYTES,
                      stage->paths + number * SECTION_PATH_BYTES);
}

static int take_section(struct dsdn_chunks *s, struct stage *stage, const struct dsdn_section *section,
                        struct dsdn_error *error)
{
    if (!dsdn_section_valid(section, stage->size, stage->leaf_root))
        return dsdn_fail(error, DSDN_E_PROOF, "the leaf hashes do not match the chunk's leaf root");
    for (uint32_t i = 0; i < section->leaf_cnt; i++) {
        uint32_t leaf = section->number * DSDN_SECTION_LEAVES + i;
        if (dsdn_equal32(stage->leaves + 32 * (size_t)leaf, section->hashes[i])) continue;
        if (dsdn_leaf_bit(stage->there, leaf)) dsdn_stage_forget(s, stage, leaf);
        if (leaf < stage->hashed) dsdn_stage_distrust(s, stage);
    }
    size_t at = section->number * SECTION_HASH_BYTES, len = 32 * (size_t)section->leaf_cnt;
    uint8_t *path = stage->paths + section->number * SECTION_PATH_BYTES;
    memcpy(stage->leaves + at, section->hashes, len);
    memcpy(path, section->path, 32 * (size_t)section->path_cnt);
    int rc = map_put(s, stage, section->hashes, len, MAP_HEAD + at, error);
    return rc ? rc
              : map_put(s, stage, path, SECTION_PATH_BYTES, path_at(stage->size, section->number), error);
}

int dsdn_chunks_give_section(struct dsdn_chunks *s, const uint8_t chunk[32],
                             const struct dsdn_section *section, struct dsdn_error *error)
{
    if (!section->path_cnt)
        return dsdn_chunks_give_leaves(s, chunk, section->hashes[0], section->leaf_cnt, error);
    pthread_mutex_lock(&s->lock);
    struct stage *stage = dsdn_stage_wait(s, chunk);
    bool staged = stage, news = stage && !stage_knows(stage, section->number);
    if (news) {
        stage->busy = true;
        dsdn_stage_quiet(s, stage);
    }
    pthread_mutex_unlock(&s->lock);
    if (!news) return staged ? DSDN_OK : dsdn_holes_give_section(s, chunk, section, error);

    int rc = take_section(s, stage, section, error);
    pthread_mutex_lock(&s->lock);
    if (!rc) stage->known[section->number] = true;
    dsdn_stage_release(s, stage, false);
    pthread_mutex_unlock(&s->lock);
    return rc;
}

/* ---- before the commit ---- */

/* A leaf that another process put is written again: a failed sync may have left it in memory only. */
static int check_leaf(struct dsdn_chunks *s, struct stage *stage, int fd, uint32_t leaf, uint8_t *bytes,
                      struct dsdn_error *error)
{
    struct name path = dsdn_chunks_staging(s, stage->chunk, "");
    uint32_t len = leaf_len(stage->size, leaf);
    uint64_t at = (uint64_t)leaf * DSDN_LEAF_BYTES;
    uint8_t hash[32];
    if (dsdn_chunks_hash_leaf(s, path.text, fd, stage->size, leaf, bytes, hash, NULL) ||
        !dsdn_equal32(hash, stage->leaves + 32 * (size_t)leaf)) {
        dsdn_stage_forget(s, stage, leaf);
        return DSDN_OK;
    }
    if (!dsdn_leaf_bit(stage->own, leaf)) {
        int rc = dsdn_io_write_at(s->io, fd, bytes, len, at, path.text, error);
        if (rc) return rc;
        sync_file_range(fd, (off_t)at, len, SYNC_FILE_RANGE_WRITE);
        dsdn_leaf_bit_set(stage->own, leaf, true);
    }
    if (leaf != stage->hashed) return DSDN_OK;
    dsdn_stage_hash_leaf(stage, leaf, bytes, NULL, &stage->whole);
    stage->turns = ++stage->hashed;
    return DSDN_OK;
}

static int check_some_leaves(struct dsdn_chunks *s, struct stage *stage, int fd, struct dsdn_error *error)
{
    uint8_t *bytes = malloc(DSDN_LEAF_BYTES);
    if (!bytes) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a leaf");
    int rc = DSDN_OK;
    for (uint32_t leaf = stage->hashed, checked = 0; !rc && leaf < stage->leaf_cnt; leaf++) {
        if (leaf == stage->hashed && dsdn_stage_follow_link(stage, leaf, &stage->whole)) stage->turns = ++stage->hashed;
        if (!dsdn_leaf_bit(stage->there, leaf) || (dsdn_leaf_bit(stage->own, leaf) && leaf != stage->hashed))
            continue;
        rc = checked++ < DSDN_SECTION_LEAVES ? check_leaf(s, stage, fd, leaf, bytes, error)
                                             : dsdn_fail(error, DSDN_E_AGAIN, "the chunk is being checked");
    }
    free(bytes);
    return rc;
}

/* A wrong hash may come from bad memory, so it counts only after all leaves were read again. */
static int check_content(struct dsdn_chunks *s, struct stage *stage, struct dsdn_error *error)
{
    struct dsdn_sha256 whole = stage->whole;
    uint8_t hash[32];
    dsdn_sha256_final(&whole, hash);
    if (dsdn_equal32(hash, stage->chunk)) return DSDN_OK;
    if (stage->rechecked)
        return dsdn_fail(error, DSDN_E_MALFORMED,
                         "the leaf root declared in the log does not match the chunk with this content hash");
    stage->rechecked = true;
    dsdn_stage_distrust(s, stage);
    return dsdn_fail(error, DSDN_E_AGAIN, "the chunk is being checked again");
}

int dsdn_large_check(struct dsdn_chunks *s, struct stage *stage, int fd, struct dsdn_error *error)
{
    int rc = check_some_leaves(s, stage, fd, error);
    if (rc) return rc;
    if (stage->there_cnt < stage->leaf_cnt)
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "%u of %u leaves are missing",
                         stage->leaf_cnt - stage->there_cnt, stage->leaf_cnt);
    struct kept_row row;
    uint8_t root[32];
    dsdn_stage_row(stage, &row);
    dsdn_leaves_root(row.leaves[0], row.leaf_cnt, root);
    if (!dsdn_equal32(root, stage->leaf_root))
        return dsdn_fail(error, DSDN_E_MALFORMED, "the decoded leaves do not match the chunk's leaf root");
    rc = check_content(s, stage, error);
    return rc ? rc : dsdn_tree_file_write(s, stage->chunk, &row, 0, stage->leaves, stage->leaf_cnt, error);
}
