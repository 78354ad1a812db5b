#include "sinks/chunks/large.h"
#include "sinks/chunks/midstates.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>

#define CATCH_UP 2 /* leaves that a put hashes for others which came before their turn */

static const uint8_t map_magic[8] = {'D', 'S', 'D', 'N', 'M', 'A', 'P', '1'};

/* ---- the table ---- */

struct stage *dsdn_stage_find(struct dsdn_chunks *s, const uint8_t chunk[32])
{
    DSDN_HASH_TABLE_FIND(found, &s->stages, chunk, 32) {
        struct stage *stage = found.item;
        if (dsdn_equal32(stage->chunk, chunk)) return stage;
    }
    return NULL;
}

struct stage *dsdn_stage_wait(struct dsdn_chunks *s, const uint8_t chunk[32])
{
    struct stage *stage;
    while ((stage = dsdn_stage_find(s, chunk)) && stage->busy) pthread_cond_wait(&s->idle, &s->lock);
    return stage;
}

void dsdn_stage_quiet(struct dsdn_chunks *s, const struct stage *stage)
{
    while (stage->refs) pthread_cond_wait(&s->idle, &s->lock);
}

void dsdn_stage_unref(struct dsdn_chunks *s, struct stage *stage)
{
    if (!--stage->refs && stage->busy) pthread_cond_broadcast(&s->idle);
}

struct stage *dsdn_stage_add(struct dsdn_chunks *s, const uint8_t chunk[32], uint32_t size, bool sparse,
                             const uint8_t leaf_root[32], uint64_t time_ms)
{
    struct stage *stage = calloc(1, sizeof *stage);
    uint8_t *leaves = calloc(leaf_count(size) + dsdn_sections(size) * DSDN_SECTION_PATH, 32);
    if (!stage || !leaves || !dsdn_hash_table_reserve(&s->stages, s->stages.cnt + 1)) {
        free(stage);
        free(leaves);
        return NULL;
    }
    *stage = (struct stage){.size = size,
                            .leaf_cnt = leaf_count(size),
                            .since_ms = time_ms,
                            .busy = true,
                            .sparse = sparse,
                            .room = sparse ? 0 : size,
                            .promised = sparse ? 0 : size,
                            .leaves = leaves,
                            .paths = leaves + 32 * (size_t)leaf_count(size)};
    memcpy(stage->chunk, chunk, 32);
    memcpy(stage->leaf_root, leaf_root, 32);
    dsdn_sha256_init(&stage->whole);
    dsdn_stage_list_midstates(s, stage);
    if (stage->leaf_cnt == 1) { /* the tree of one leaf is its hash */
        memcpy(stage->leaves, leaf_root, 32);
        stage->known[0] = true;
    }
    dsdn_hash_table_add(&s->stages, chunk, 32, (uintptr_t)stage);
    s->staged_cnt++;
    s->staged_bytes += stage->room;
    s->promised_bytes += stage->promised;
    return stage;
}

static void allocated(struct dsdn_chunks *s, struct stage *stage)
{
    s->promised_bytes -= stage->promised;
    stage->promised = 0;
}

/* A chunk whose room is taken as leaves come wants all of it now. */
static void widen(struct dsdn_chunks *s, struct stage *stage)
{
    stage->promised = stage->size - stage->room;
    stage->room = stage->size;
    stage->sparse = false;
    s->staged_bytes += stage->promised;
    s->promised_bytes += stage->promised;
}

static void narrow(struct dsdn_chunks *s, struct stage *stage)
{
    stage->room -= stage->promised;
    stage->sparse = true;
    s->staged_bytes -= stage->promised;
    allocated(s, stage);
}

void dsdn_stage_came(struct dsdn_chunks *s, struct stage *stage, uint32_t leaf)
{
    uint32_t len = leaf_len(stage->size, leaf);
    stage->there[leaf / 8] |= (uint8_t)(1u << leaf % 8);
    stage->there_cnt++;
    if (!stage->sparse || stage->size - stage->room < len) return; /* one that was there before, and lost */
    stage->room += len;
    s->staged_bytes += len;
}

void dsdn_stage_release(struct dsdn_chunks *s, struct stage *stage, bool remove)
{
    stage->busy = false;
    if (remove) {
        dsdn_hash_table_remove(&s->stages, stage->chunk, 32, (uintptr_t)stage);
        allocated(s, stage);
        s->staged_cnt--;
        s->staged_bytes -= stage->room;
        free(stage->leaves);
        free(stage->links);
        free(stage);
    }
    pthread_cond_broadcast(&s->idle);
}

/* ---- files ---- */

int dsdn_stage_unlink(struct dsdn_chunks *s, const uint8_t chunk[32], struct dsdn_error *error)
{
    /* The map goes last: bytes without a map are removed at the next open, a map without bytes too. */
    int rc = dsdn_chunks_unlink(s, dsdn_chunks_staging(s, chunk, "").text, error);
    return rc ? rc : dsdn_chunks_unlink(s, dsdn_chunks_staging(s, chunk, ".map").text, error);
}

void dsdn_stage_map_head(const struct stage *stage, uint8_t head[MAP_HEAD])
{
    memset(head, 0, MAP_HEAD);
    memcpy(head, map_magic, 8);
    memcpy(head + 8, stage->chunk, 32);
    memcpy(head + 40, stage->leaf_root, 32);
    dsdn_store32(head + 72, stage->size);
    dsdn_store32(head + 76, stage->sparse);
    dsdn_store64(head + 80, stage->since_ms);
    dsdn_store32(head + 92, dsdn_crc32c(0, head, 92));
}

int dsdn_stage_map_write(struct dsdn_chunks *s, const struct stage *stage, struct dsdn_error *error)
{
    if (dsdn_size_is_large(stage->size)) return dsdn_large_map_write(s, stage, error);
    uint8_t map[MAP_HEAD + DSDN_LEAVES_MAX * 33];
    struct name path = dsdn_chunks_staging(s, stage->chunk, ".map");
    uint32_t cnt = stage->leaf_cnt;
    dsdn_stage_map_head(stage, map);
    memcpy(map + MAP_HEAD, stage->leaves, 32u * cnt);
    for (uint32_t i = 0; i < cnt; i++) map[MAP_HEAD + 32 * cnt + i] = dsdn_leaf_bit(stage->there, i);
    int fd, rc = dsdn_io_open(s->io, path.text, O_WRONLY | O_CREAT, 0600, &fd, error);
    if (rc) return rc;
    rc = dsdn_io_write_at(s->io, fd, map, MAP_HEAD + 33 * cnt, 0, path.text, error);
    s->io->close(s->io->self, fd);
    return rc;
}

/* The file of a chunk of several leaves, with room for all of it unless it is sparse, and its map. */
static int make_files(struct dsdn_chunks *s, const struct stage *stage, bool fresh, struct dsdn_error *error)
{
    struct name path = dsdn_chunks_staging(s, stage->chunk, "");
    int fd, rc = dsdn_io_open(s->io, path.text, O_RDWR | O_CREAT | (fresh ? O_TRUNC : 0), 0600, &fd, error);
    if (rc) return rc;
    rc = dsdn_io_truncate(s->io, fd, stage->size, path.text, error);
    int failed = rc || stage->sparse ? 0 : s->disk->allocate(s->disk->self, fd, stage->size);
    if (failed) rc = dsdn_fail_errno(error, failed, "not enough free space for %u bytes in %s", stage->size, path.text);
    s->io->close(s->io->self, fd);
    return rc ? rc : dsdn_stage_map_write(s, stage, error);
}

/* Was the file removed or truncated?  A commit trusts the leaves that this process wrote, so the stage must
 * end. */
static bool lost_its_file(const struct dsdn_chunks *s, const struct stage *stage)
{
    struct stat st;
    if (stage->leaf_cnt == 1) return false;
    if (stat(dsdn_chunks_staging(s, stage->chunk, "").text, &st) != 0) return errno == ENOENT;
    return st.st_size != (off_t)stage->size;
}

/* ---- reserve ---- */

static int no_room(struct dsdn_chunks *s, uint32_t size, const struct dsdn_chunks_usage *u,
                   struct dsdn_error *error)
{
    if (u->inodes_short)
        return dsdn_fail(error, DSDN_E_NO_SPACE,
                         "the file system of %s has %llu of %llu inodes left, and 2 %% must stay free", s->dir,
                         (unsigned long long)u->disk.free_inodes, (unsigned long long)u->disk.total_inodes);
    uint64_t used = u->stored_bytes + u->staged_bytes + u->trash_bytes + u->bad_bytes + u->reserve_bytes;
    if (u->quota_bytes && used + size > u->quota_bytes)
        return dsdn_fail(error, DSDN_E_NO_SPACE, "%u bytes do not fit the quota of %s: %llu of %llu are used",
                         size, s->dir, (unsigned long long)used, (unsigned long long)u->quota_bytes);
    return dsdn_fail(error, DSDN_E_NO_SPACE, "%u bytes do not fit in %s: %llu are free, and %llu must stay free",
                     size, s->dir, (unsigned long long)u->disk.free_bytes,
                     (unsigned long long)u->floor_bytes);
}

/* A chunk that rests in the trash is moved back when its bytes are right.  A large one is left to the scrub.
 */
static int take_back(struct dsdn_chunks *s, const uint8_t chunk[32], uint64_t time_ms,
                     struct dsdn_error *error)
{
    struct kept_row row;
    int rc = dsdn_kept_get(s->kept, KEPT_TRASH, chunk, &row, NULL);
    if (rc) return DSDN_OK;
    uint8_t *bytes = malloc(DSDN_LEAF_BYTES);
    if (!bytes) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a leaf");
    pthread_mutex_lock(&s->names);
    rc = dsdn_kept_get(s->kept, KEPT_TRASH, chunk, &row, NULL);
    struct name from = dsdn_chunks_file(s, KEPT_TRASH, chunk, row.time_ms),
                to = dsdn_chunks_file(s, KEPT_STORED, chunk, 0);
    if (!rc) rc = dsdn_chunks_judge(s, from.text, chunk, &row, ALL_LEAVES, bytes, NULL);
    free(bytes);
    if (rc) { /* it may as well come from somebody else */
        pthread_mutex_unlock(&s->names);
        return DSDN_OK;
    }
    rc = dsdn_chunks_move(s, from.text, to.text, error);
    if (rc) s->unseen = 0;
    row.time_ms = row.stored_ms = time_ms;
    if (dsdn_size_is_large(row.size))
        row.time_ms = time_ms > DSDN_CHUNKS_SCRUB_MS ? time_ms - DSDN_CHUNKS_SCRUB_MS : 0;
    struct kept_change changes[] = {{.op = KEPT_REMOVE, .kind = KEPT_TRASH, .chunk = chunk},
                                    {.op = KEPT_PUT, .kind = KEPT_STORED, .chunk = chunk, .row = &row}};
    if (!rc && (rc = dsdn_kept_change(s->kept, changes, 2, error))) s->unseen = 0;
    pthread_mutex_unlock(&s->names);
    return rc;
}

/* Is what the store has the chunk that the caller means? */
static int same(uint32_t size, const uint8_t *leaf_root, uint32_t other_size, const uint8_t *other_root,
                struct dsdn_error *error)
{
    if (size == other_size && dsdn_equal32(leaf_root, other_root)) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_USAGE,
                     "the store has this chunk with a different size or leaf root (%u bytes, not %u)", other_size,
                     size);
}

enum demand { EXPECTED, RESERVED, CLAIMED };
enum { FLOOR_KEPT = 4 /* a claim leaves a quarter of the floor free */ };

static bool overdraft_covers(const struct dsdn_chunks *s, uint32_t size, const struct dsdn_chunks_usage *u)
{
    uint64_t used = u->stored_bytes + u->staged_bytes + u->trash_bytes + u->bad_bytes;
    return !u->inodes_short && (!s->limit_bytes || used + size <= s->limit_bytes) &&
           u->disk.free_bytes >= u->floor_bytes / FLOOR_KEPT + s->promised_bytes + size;
}

static int fits(struct dsdn_chunks *s, uint32_t size, enum demand demand, struct dsdn_error *error)
{
    struct dsdn_chunks_usage usage;
    int rc = dsdn_chunks_count(s, &usage, error);
    if (rc || size <= usage.room_bytes) return rc;
    s->wanted_bytes = size;
    return demand == CLAIMED && overdraft_covers(s, size, &usage) ? DSDN_OK : no_room(s, size, &usage, error);
}

static int reserve(struct dsdn_chunks *s, const uint8_t chunk[32], uint32_t size, enum demand demand,
                   const uint8_t leaf_root[32], uint64_t time_ms, enum dsdn_chunk_place *place,
                   struct dsdn_error *error)
{
    struct kept_row row;
    uint8_t root[32];
    bool sparse = demand == EXPECTED;
    *place = DSDN_CHUNK_ABSENT;
    if (!size || size > DSDN_CHUNK_LARGE_MAX)
        return dsdn_fail(error, DSDN_E_USAGE, "a chunk must be 1 to %u bytes, not %u", DSDN_CHUNK_LARGE_MAX,
                         size);
    dsdn_chunks_see(s, time_ms);
    int rc = take_back(s, chunk, time_ms, error);
    if (rc) return rc;

    pthread_mutex_lock(&s->lock);
    struct stage *stage = dsdn_stage_wait(s, chunk), *fresh = NULL;
    bool wider = stage && stage->sparse && !sparse;
    if (stage) {
        rc = same(size, leaf_root, stage->size, stage->leaf_root, error);
        if (!rc && wider) rc = fits(s, size - stage->room, demand, error);
        if (!rc && wider) widen(s, stage);
        if (!rc) { /* while its map is written */
            stage->busy = true;
            dsdn_stage_quiet(s, stage);
            stage->since_ms = time_ms;
        }
    } else if ((rc = dsdn_kept_get(s->kept, KEPT_STORED, chunk, &row, NULL)) == DSDN_E_NOT_FOUND) {
        rc = fits(s, sparse ? 1 : size, demand, error);
        if (!rc && !(stage = fresh = dsdn_stage_add(s, chunk, size, sparse, leaf_root, time_ms)))
            rc = dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a staged chunk");
    } else {
        pthread_mutex_unlock(&s->lock);
        rc = dsdn_chunks_row(s, chunk, &row, error); /* with leaf hashes, and mended when it is damaged */
        if (rc)
            return rc == DSDN_E_NOT_FOUND || rc == DSDN_E_CHECKSUM
                       ? dsdn_fail(error, DSDN_E_AGAIN, "the stored chunk is damaged, or was just dropped: reserve again")
                       : rc;
        dsdn_leaves_root(row.leaves[0], row.leaf_cnt, root);
        rc = same(size, leaf_root, row.size, root, error);
        if (!rc) *place = DSDN_CHUNK_STORED;
        return rc;
    }
    pthread_mutex_unlock(&s->lock);
    if (rc) return rc;

    bool lost = !fresh && lost_its_file(s, stage);
    if (lost)
        rc = dsdn_fail(error, DSDN_E_AGAIN, "the staged file was removed or truncated: reserve again");
    else if (stage->leaf_cnt > 1)
        rc = fresh || wider ? make_files(s, stage, fresh, error) : dsdn_stage_map_write(s, stage, error);
    bool ends = lost || (rc && fresh);
    if (ends) (void)dsdn_stage_unlink(s, chunk, NULL);
    if (!rc) *place = DSDN_CHUNK_STAGED;
    pthread_mutex_lock(&s->lock);
    if (rc && wider) narrow(s, stage);
    if (!rc && stage->leaf_cnt > 1) allocated(s, stage);
    dsdn_stage_release(s, stage, ends);
    pthread_mutex_unlock(&s->lock);
    return rc;
}

int dsdn_chunks_reserve(struct dsdn_chunks *s, const uint8_t chunk[32], uint32_t size,
                        const uint8_t leaf_root[32], uint64_t time_ms, enum dsdn_chunk_place *place,
                        struct dsdn_error *error)
{
    return reserve(s, chunk, size, RESERVED, leaf_root, time_ms, place, error);
}

int dsdn_chunks_claim(struct dsdn_chunks *s, const uint8_t chunk[32], uint32_t size, const uint8_t leaf_root[32],
                      uint64_t time_ms, enum dsdn_chunk_place *place, struct dsdn_error *error)
{
    int rc = reserve(s, chunk, size, s->overdraws ? CLAIMED : RESERVED, leaf_root, time_ms, place, error);
    if (rc != DSDN_E_NO_SPACE || !s->overdraws || dsdn_chunks_expire(s, time_ms, NULL, NULL)) return rc;
    return reserve(s, chunk, size, CLAIMED, leaf_root, time_ms, place, error);
}

int dsdn_chunks_expect(struct dsdn_chunks *s, const uint8_t chunk[32], uint32_t size,
                       const uint8_t leaf_root[32], uint64_t time_ms, enum dsdn_chunk_place *place,
                       struct dsdn_error *error)
{
    return reserve(s, chunk, size, EXPECTED, leaf_root, time_ms, place, error);
}

/* ---- leaves ---- */

static int not_staged(struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_NOT_FOUND, "the chunk is not staged");
}

int dsdn_chunks_give_leaves(struct dsdn_chunks *s, const uint8_t chunk[32], const uint8_t *hashes,
                            uint32_t cnt, struct dsdn_error *error)
{
    uint8_t root[32];
    pthread_mutex_lock(&s->lock);
    struct stage *stage = dsdn_stage_wait(s, chunk);
    int rc = stage ? DSDN_OK : not_staged(error);
    if (!rc && (cnt != stage->leaf_cnt || cnt > DSDN_LEAVES_MAX))
        rc = dsdn_fail(error, DSDN_E_PROOF, "the chunk has %u leaves, not %u", stage->leaf_cnt, cnt);
    bool news = !rc && !stage->known[0];
    if (news) stage->busy = true;
    pthread_mutex_unlock(&s->lock);
    if (!news) return rc;

    dsdn_leaves_root(hashes, cnt, root);
    if (!dsdn_equal32(root, stage->leaf_root))
        rc = dsdn_fail(error, DSDN_E_PROOF, "the leaf hashes do not match the chunk's leaf root");
    if (!rc) memcpy(stage->leaves, hashes, 32u * cnt);
    if (!rc) rc = dsdn_stage_map_write(s, stage, error);
    pthread_mutex_lock(&s->lock);
    stage->known[0] = !rc;
    dsdn_stage_release(s, stage, false);
    pthread_mutex_unlock(&s->lock);
    return rc;
}

static int write_leaf(struct dsdn_chunks *s, const struct stage *stage, uint32_t leaf, const uint8_t *bytes,
                      size_t len, struct dsdn_error *error)
{
    struct name path = dsdn_chunks_staging(s, stage->chunk, "");
    uint64_t at = (uint64_t)leaf * DSDN_LEAF_BYTES;
    int fd,
        rc = dsdn_io_open(s->io, path.text, O_RDWR | (stage->leaf_cnt == 1 ? O_CREAT : 0), 0600, &fd, error);
    if (rc == DSDN_E_NOT_FOUND) return dsdn_fail(error, DSDN_E_IO, "%s no longer exists", path.text);
    if (rc) return rc;
    rc = dsdn_io_write_at(s->io, fd, bytes, len, at, path.text, error);
    /* A hint: the disk works while the next leaf is on its way, and the sync of the commit has less to wait
     * for. */
    if (!rc && stage->leaf_cnt > 1) sync_file_range(fd, (off_t)at, (off_t)len, SYNC_FILE_RANGE_WRITE);
    s->io->close(s->io->self, fd);
    if (rc || stage->leaf_cnt == 1) return rc;
    /* Without this byte the leaf is only asked for again after a restart: no reason to fail. */
    struct name map = dsdn_chunks_staging(s, stage->chunk, ".map");
    if (dsdn_io_open(s->io, map.text, O_WRONLY, 0, &fd, NULL)) return DSDN_OK;
    if (!stage_knows(stage, leaf / DSDN_SECTION_LEAVES))
        (void)dsdn_io_write_at(s->io, fd, stage->leaves + 32u * leaf, 32, MAP_HEAD + 32u * leaf, map.text,
                               NULL);
    (void)dsdn_io_write_at(s->io, fd, &(uint8_t){1}, 1, MAP_HEAD + 32u * stage->leaf_cnt + leaf, map.text, NULL);
    s->io->close(s->io->self, fd);
    return DSDN_OK;
}

/* The hash of the whole chunk grows with the leaves that come in order, from memory: one thread behind the other goes on with a
 * copy, in `whole`, until turn_over.  False: another leaf is next, or one before was not right.  `lock` is held. */
static bool turn_take(struct dsdn_chunks *s, struct stage *stage, uint32_t leaf, struct dsdn_sha256 *whole)
{
    uint32_t breaks = stage->breaks;
    if (leaf != stage->turns) return false;
    stage->turns++;
    while (stage->hashed < leaf && breaks == stage->breaks) pthread_cond_wait(&s->idle, &s->lock);
    if (breaks != stage->breaks) return false;
    *whole = stage->whole;
    return true;
}

static void turn_over(struct dsdn_chunks *s, struct stage *stage, const struct dsdn_sha256 *whole)
{
    if (whole) {
        stage->whole = *whole;
        stage->hashed++;
    } else {
        stage->turns = stage->hashed;
        stage->breaks++;
    }
    pthread_cond_broadcast(&s->idle);
}

/* Goes on with the leaves that had no turn: by their links, or else by reading a few again from the file.  What is left is for the
 * commit.  `lock` is held, and left in between. */
static void catch_up(struct dsdn_chunks *s, struct stage *stage)
{
    uint8_t *early = NULL;
    struct dsdn_sha256 whole;
    int reads = 0;
    while (reads < CATCH_UP && stage->turns < stage->leaf_cnt && dsdn_leaf_bit(stage->own, stage->turns)) {
        uint32_t leaf = stage->turns, len = leaf_len(stage->size, leaf);
        if (!turn_take(s, stage, leaf, &whole)) break;
        if (dsdn_stage_follow_link(stage, leaf, &whole)) {
            turn_over(s, stage, &whole);
            continue;
        }
        reads++;
        pthread_mutex_unlock(&s->lock);
        if (!early) early = malloc(DSDN_LEAF_BYTES);
        struct name path = dsdn_chunks_staging(s, stage->chunk, "");
        int fd = -1;
        bool read = early && !dsdn_io_open(s->io, path.text, O_RDONLY, 0, &fd, NULL) &&
                    !dsdn_io_read_at(s->io, fd, early, len, (uint64_t)leaf * DSDN_LEAF_BYTES, path.text, NULL);
        if (fd >= 0) s->io->close(s->io->self, fd);
        if (read) dsdn_stage_hash_leaf(stage, leaf, early, NULL, &whole);
        pthread_mutex_lock(&s->lock);
        turn_over(s, stage, read ? &whole : NULL);
        if (!read) break;
    }
    free(early);
}

/* Are these the bytes of the leaf?  In its turn they are hashed as part of the whole, too. */
static bool right(const struct stage *stage, uint32_t leaf, const uint8_t *bytes, size_t len, const uint8_t *known,
                  struct dsdn_sha256 *whole)
{
    uint8_t hash[32];
    if (whole)
        dsdn_stage_hash_leaf(stage, leaf, bytes, known ? NULL : hash, whole);
    else if (!known)
        dsdn_leaf_hash(bytes, len, hash);
    return dsdn_equal32(known ? known : hash, stage->leaves + 32u * leaf);
}

int dsdn_chunks_put(struct dsdn_chunks *s, const uint8_t chunk[32], uint32_t leaf, const uint8_t *bytes,
                    size_t len, const uint8_t *hash, struct dsdn_error *error)
{
    return dsdn_chunks_put_leaf(s, chunk, &(struct dsdn_leaf_put){leaf, {bytes, len}, hash, NULL}, error);
}

int dsdn_chunks_put_leaf(struct dsdn_chunks *s, const uint8_t chunk[32], const struct dsdn_leaf_put *put,
                         struct dsdn_error *error)
{
    const uint32_t leaf = put->leaf;
    const uint8_t *bytes = put->bytes.bytes, *hash = put->hash;
    const size_t len = put->bytes.len;
    struct dsdn_leaf_link link = {.is_valid = false};
    struct dsdn_sha256 whole;
    pthread_mutex_lock(&s->lock);
    struct stage *stage = dsdn_stage_wait(s, chunk);
    if (!stage) {
        pthread_mutex_unlock(&s->lock);
        return dsdn_holes_put(s, chunk, leaf, bytes, len, error);
    }
    int rc = DSDN_OK;
    bool known = stage_knows(stage, leaf / DSDN_SECTION_LEAVES), large = dsdn_size_is_large(stage->size);
    if (leaf >= stage->leaf_cnt || len != leaf_len(stage->size, leaf))
        rc = dsdn_fail(error, DSDN_E_USAGE, "leaf %u of %zu bytes does not fit a chunk of %u bytes", leaf, len,
                       stage->size);
    if (!rc && !known && !(large && hash))
        rc = dsdn_fail(error, DSDN_E_USAGE, "the leaf hashes must be sent before the leaves");
    bool news = !rc && !dsdn_leaf_bit(stage->there, leaf);
    if (news && stage->sparse && (rc = fits(s, (uint32_t)len, EXPECTED, error))) news = false;
    if (news && !known) memcpy(stage->leaves + 32u * leaf, hash, 32);
    if (news && large && stage->since_ms < s->seen_ms) stage->since_ms = s->seen_ms;
    if (news) stage->refs++;
    const bool has_midstates = put->midstates && known && len == DSDN_LEAF_BYTES;
    bool turn = news && !has_midstates && turn_take(s, stage, leaf, &whole);
    pthread_mutex_unlock(&s->lock);
    if (!news) return rc;

    if (!right(stage, leaf, bytes, len, hash, turn ? &whole : NULL))
        rc = dsdn_fail(error, DSDN_E_CHECKSUM, "the data does not match the hash of leaf %u", leaf);
    if (turn) {
        pthread_mutex_lock(&s->lock);
        turn_over(s, stage, rc ? NULL : &whole);
        pthread_mutex_unlock(&s->lock);
    }
    if (!rc && has_midstates) link = dsdn_midstates_link(put->midstates, bytes);
    if (link.is_valid) midstate_list_put(&stage->midstates, leaf, put->midstates);
    if (!rc) rc = write_leaf(s, stage, leaf, bytes, len, error);
    pthread_mutex_lock(&s->lock);
    bool came = !rc && !dsdn_leaf_bit(stage->there, leaf);
    if (came) {
        dsdn_stage_came(s, stage, leaf);
        stage->own[leaf / 8] |= (uint8_t)(1u << leaf % 8);
        dsdn_stage_keep_link(stage, leaf, &link);
    }
    if (came) catch_up(s, stage);
    dsdn_stage_unref(s, stage);
    pthread_mutex_unlock(&s->lock);
    return rc;
}

int dsdn_chunks_abandon(struct dsdn_chunks *s, const uint8_t chunk[32], struct dsdn_error *error)
{
    pthread_mutex_lock(&s->lock);
    struct stage *stage = dsdn_stage_wait(s, chunk);
    if (stage) {
        stage->busy = true;
        dsdn_stage_quiet(s, stage);
    }
    pthread_mutex_unlock(&s->lock);
    if (!stage) return DSDN_OK;
    int rc = dsdn_stage_unlink(s, chunk, error);
    pthread_mutex_lock(&s->lock);
    dsdn_stage_release(s, stage, !rc);
    pthread_mutex_unlock(&s->lock);
    return rc;
}

int dsdn_chunks_have(struct dsdn_chunks *s, const uint8_t chunk[32], struct dsdn_chunk_have *have,
                     struct dsdn_error *error)
{
    struct kept_row row;
    *have = (struct dsdn_chunk_have){0};
    pthread_mutex_lock(&s->lock);
    const struct stage *stage = dsdn_stage_find(s, chunk);
    if (stage) {
        *have = (struct dsdn_chunk_have){.place = DSDN_CHUNK_STAGED,
                                         .size = stage->size,
                                         .leaf_cnt = stage->leaf_cnt,
                                         .there_cnt = stage->there_cnt,
                                         .leaves_known = stage->known[0],
                                         .since_ms = stage->since_ms};
        memcpy(have->there, stage->there, sizeof have->there);
    }
    pthread_mutex_unlock(&s->lock);
    if (stage) return DSDN_OK;
    struct dsdn_error why = DSDN_ERROR_INIT;
    int rc = dsdn_kept_get(s->kept, KEPT_STORED, chunk, &row, &why);
    if (rc == DSDN_E_CHECKSUM) rc = dsdn_chunks_row(s, chunk, &row, &why);
    if (rc == DSDN_E_NOT_FOUND || rc == DSDN_E_CHECKSUM) return DSDN_OK;
    if (rc && error) *error = why;
    if (rc) return rc;
    have->place = DSDN_CHUNK_STORED;
    have->size = row.size;
    have->leaf_cnt = have->there_cnt = leaf_count(row.size);
    have->leaves_known = true; /* or found out when they are asked for */
    have->since_ms = row.stored_ms;
    memset(have->there, 0xff, have->leaf_cnt / 8);
    have->there[have->leaf_cnt / 8] = (uint8_t)((1u << have->leaf_cnt % 8) - 1);
    for (size_t i = 0; dsdn_size_is_large(row.size) && i < sizeof have->there; i++) {
        have->there_cnt -= (uint32_t)__builtin_popcount(have->there[i] & row.health.holes[i]);
        have->there[i] &= (uint8_t)~row.health.holes[i];
    }
    return DSDN_OK;
}
