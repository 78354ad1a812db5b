#include "sinks/chunks/large.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define GROUP_MAX 128u /* chunks that share their syncs; each keeps a file open */

struct member {
    struct stage *stage; /* NULL: nothing to do any more */
    int fd, code;
    bool elsewhere; /* another thread has it: look again later */
    bool gone;      /* its file is lost, so it cannot go on */
    struct dsdn_error error;
};

/* A leaf that is not what was put is not there. */
void dsdn_stage_forget(struct dsdn_chunks *s, struct stage *stage, uint32_t leaf)
{
    pthread_mutex_lock(&s->lock);
    stage->there[leaf / 8] &= (uint8_t) ~(1u << leaf % 8);
    stage->own[leaf / 8] &= (uint8_t) ~(1u << leaf % 8);
    stage->there_cnt--;
    pthread_mutex_unlock(&s->lock);
}

/* Hashes the leaves from `first` on into *whole.  With `all`, each is compared; without, only those that
 * another process put: a power loss may have taken them, or a failed sync may have left them in memory only,
 * so they are written again. */
static int read_leaves(struct dsdn_chunks *s, struct stage *stage, int fd, uint32_t first, bool all,
                       struct dsdn_sha256 *whole, struct dsdn_error *error)
{
    struct name path = dsdn_chunks_staging(s, stage->chunk, "");
    uint8_t *bytes = first < stage->leaf_cnt ? malloc(DSDN_LEAF_BYTES) : NULL, hash[32];
    if (!bytes)
        return first < stage->leaf_cnt ? dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a leaf") : DSDN_OK;
    int rc = DSDN_OK;
    uint32_t wrong = 0;
    for (uint32_t i = first; !rc && i < stage->leaf_cnt; i++) {
        if (!all && dsdn_stage_follow_link(stage, i, whole)) continue;
        uint32_t len = leaf_len(stage->size, i);
        uint64_t at = (uint64_t)i * DSDN_LEAF_BYTES;
        bool own = dsdn_leaf_bit(stage->own, i);
        rc = dsdn_io_read_at(s->io, fd, bytes, len, at, path.text, error);
        if (!rc && (all || !own)) {
            dsdn_leaf_hash(bytes, len, hash);
            if (!dsdn_equal32(hash, stage->leaves + 32u * i)) {
                dsdn_stage_forget(s, stage, i);
                wrong++;
            } else if (!own)
                rc = dsdn_io_write_at(s->io, fd, bytes, len, at, path.text, error);
        }
        if (!rc && !wrong) dsdn_stage_hash_leaf(stage, i, bytes, NULL, whole);
    }
    free(bytes);
    if (!rc && wrong)
        rc = dsdn_fail(error, DSDN_E_INCOMPLETE,
                       "%u of %u leaves were lost after upload; upload them again", wrong,
                       stage->leaf_cnt);
    return rc;
}

/* Is the file the chunk that the log means?  The stage is ours alone here. */
static int check(struct dsdn_chunks *s, struct member *m)
{
    struct stage *stage = m->stage;
    if (dsdn_size_is_large(stage->size)) return dsdn_large_check(s, stage, m->fd, &m->error);
    struct dsdn_sha256 whole = stage->whole, again;
    uint8_t hash[32];
    int rc = read_leaves(s, stage, m->fd, stage->hashed, false, &whole, &m->error);
    if (rc) return rc;
    dsdn_sha256_final(&whole, hash);
    if (dsdn_equal32(hash, stage->chunk)) return DSDN_OK;
    dsdn_sha256_init(&again);
    rc = read_leaves(s, stage, m->fd, 0, true, &again, &m->error);
    dsdn_sha256_final(&again, hash);
    if (!rc && !dsdn_equal32(hash, stage->chunk))
        rc = dsdn_fail(&m->error, DSDN_E_MALFORMED,
                       "the leaf root declared in the log does not match the chunk with this content hash");
    else /* memory changed under us: the hash so far is worth nothing */
        dsdn_stage_restart_hash(stage);
    return rc;
}

/* Take the stages of cnt chunks that nobody else has and that are complete.  A large one is checked as far as
 * it is there. */
static void claim(struct dsdn_chunks *s, const uint8_t *chunks, struct member *group, uint32_t cnt)
{
    pthread_mutex_lock(&s->lock);
    for (uint32_t i = 0; i < cnt; i++) {
        struct member *m = &group[i];
        struct stage *stage = dsdn_stage_find(s, chunks + 32 * (size_t)i);
        *m = (struct member){.fd = -1, .error = DSDN_ERROR_INIT};
        m->elsewhere = stage && stage->busy;
        if (!stage)
            m->code = dsdn_fail(&m->error, DSDN_E_NOT_FOUND, "the chunk is not staged");
        else if (!m->elsewhere && stage->there_cnt < stage->leaf_cnt && !dsdn_size_is_large(stage->size))
            m->code = dsdn_fail(&m->error, DSDN_E_INCOMPLETE, "%u of %u leaves are missing",
                                stage->leaf_cnt - stage->there_cnt, stage->leaf_cnt);
        else if (!m->elsewhere) {
            m->stage = stage;
            stage->busy = true;
        }
    }
    for (uint32_t i = 0; i < cnt; i++)
        if (group[i].stage) dsdn_stage_quiet(s, group[i].stage);
    pthread_mutex_unlock(&s->lock);
}

/* After a failed sync the system takes bytes for written that are not: all are checked and written again. */
void dsdn_stage_distrust(struct dsdn_chunks *s, struct stage *stage)
{
    pthread_mutex_lock(&s->lock);
    memset(stage->own, 0, sizeof stage->own);
    dsdn_stage_restart_hash(stage);
    pthread_mutex_unlock(&s->lock);
}

/* Check all and begin to write them back, then wait for each: the disk has all of them at once. */
static void write_back(struct dsdn_chunks *s, struct member *group, uint32_t cnt)
{
    for (uint32_t i = 0; i < cnt; i++) {
        struct member *m = &group[i];
        if (!m->stage) continue;
        struct name path = dsdn_chunks_staging(s, m->stage->chunk, "");
        m->code = dsdn_io_open(s->io, path.text, O_RDWR, 0, &m->fd, &m->error);
        if (m->code == DSDN_E_NOT_FOUND) {
            m->gone = true;
            m->code = dsdn_fail(&m->error, DSDN_E_IO, "%s no longer exists", path.text);
        }
        if (!m->code) m->code = check(s, m);
        if (!m->code && fchmod(m->fd, 0400) < 0)
            m->code = dsdn_fail_errno(&m->error, errno, "cannot make %s read-only", path.text);
        if (!m->code) sync_file_range(m->fd, 0, 0, SYNC_FILE_RANGE_WRITE);
    }
    for (uint32_t i = 0; i < cnt; i++) {
        struct member *m = &group[i];
        if (m->stage && !m->code) {
            m->code = dsdn_io_sync(s->io, m->fd, dsdn_chunks_staging(s, m->stage->chunk, "").text, &m->error);
            if (m->code) dsdn_stage_distrust(s, m->stage);
        }
        if (m->fd >= 0) s->io->close(s->io->self, m->fd);
    }
}

static bool goes_well(const struct member *m)
{
    return m->stage && !m->code;
}

static struct name home(const struct dsdn_chunks *s, const struct member *m)
{
    return dsdn_chunks_file(s, KEPT_STORED, m->stage->chunk, 0);
}

/* Give the files their names, durably: one sync a directory. */
static int name_all(struct dsdn_chunks *s, struct member *group, uint32_t cnt, struct dsdn_error *error)
{
    bool synced[FANOUT] = {false};
    pthread_mutex_lock(&s->names);
    for (uint32_t i = 0; i < cnt; i++) {
        struct member *m = &group[i];
        if (!goes_well(m)) continue;
        struct name from = dsdn_chunks_staging(s, m->stage->chunk, ""), to = home(s, m);
        if (s->io->rename(s->io->self, from.text, to.text) < 0)
            m->code = dsdn_fail_errno(&m->error, errno, "cannot move %s to %s", from.text, to.text);
    }
    pthread_mutex_unlock(&s->names);
    /* Without the lock: commits of other threads sync at the same time, and the disk does it once for all. */
    int rc = DSDN_OK;
    for (uint32_t i = 0; !rc && i < cnt; i++) {
        struct member *m = &group[i];
        if (!goes_well(m) || synced[m->stage->chunk[0]]) continue;
        synced[m->stage->chunk[0]] = true;
        rc = dsdn_io_sync_parent(s->io, home(s, m).text, error);
    }
    return rc;
}

void dsdn_stage_row(const struct stage *stage, struct kept_row *row)
{
    *row = (struct kept_row){.size = stage->size, .leaf_cnt = stage->leaf_cnt};
    if (dsdn_size_is_large(stage->size))
        row->leaf_cnt = dsdn_section_roots(stage->leaves, stage->leaf_cnt, row->leaves);
    else
        memcpy(row->leaves, stage->leaves, 32u * row->leaf_cnt);
}

/* Tell the index of all, in one transaction.  The reserve is not for those who bring more. */
static int index_all(struct dsdn_chunks *s, struct member *group, uint32_t cnt, uint64_t time_ms,
                     struct dsdn_error *error)
{
    struct kept_row *rows = malloc(cnt * sizeof *rows);
    struct kept_change changes[GROUP_MAX];
    uint32_t change_cnt = 0;
    if (!rows) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory to commit %u chunks", cnt);
    pthread_mutex_lock(&s->names);
    for (uint32_t i = 0; i < cnt; i++) {
        struct member *m = &group[i];
        const struct stage *stage = m->stage;
        if (!goes_well(m)) continue;
        m->gone = access(home(s, m).text, F_OK) < 0 && errno == ENOENT; /* by a purge, since it got its name */
        if (m->gone) {
            m->code = dsdn_fail(&m->error, DSDN_E_NOT_FOUND, "the chunk was dropped in the meantime");
            continue;
        }
        struct kept_row *row = &rows[change_cnt];
        dsdn_stage_row(stage, row);
        row->time_ms = row->stored_ms = time_ms;
        changes[change_cnt++] =
            (struct kept_change){.op = KEPT_PUT, .kind = KEPT_STORED, .chunk = stage->chunk, .row = row};
    }
    int rc = change_cnt ? dsdn_kept_change(s->kept, changes, change_cnt, error) : DSDN_OK;
    pthread_mutex_unlock(&s->names);
    free(rows);
    return rc;
}

/* The files are whole, and only the index does not know them: they are staged again.  One that a look through
 * the directories has found meanwhile is stored. */
static void unname_all(struct dsdn_chunks *s, struct member *group, uint32_t cnt, int code,
                       const struct dsdn_error *error)
{
    struct kept_row row;
    pthread_mutex_lock(&s->names);
    for (uint32_t i = 0; i < cnt; i++) {
        struct member *m = &group[i];
        if (!goes_well(m)) continue;
        m->code = code;
        m->error = *error;
        m->gone =
            !dsdn_kept_get(s->kept, KEPT_STORED, m->stage->chunk, &row, NULL) ||
            s->io->rename(s->io->self, home(s, m).text, dsdn_chunks_staging(s, m->stage->chunk, "").text) < 0;
    }
    s->unseen = 0;
    pthread_mutex_unlock(&s->names);
}

static void commit_group(struct dsdn_chunks *s, const uint8_t *chunks, struct member *group, uint32_t cnt,
                         uint64_t time_ms)
{
    claim(s, chunks, group, cnt);
    write_back(s, group, cnt);
    struct dsdn_error error = DSDN_ERROR_INIT;
    int rc = name_all(s, group, cnt, &error);
    if (!rc) rc = index_all(s, group, cnt, time_ms, &error);
    if (rc) unname_all(s, group, cnt, rc, &error);
    for (uint32_t i = 0; i < cnt; i++) {
        struct member *m = &group[i];
        if (!m->stage) continue;
        if (!m->code || m->code == DSDN_E_MALFORMED) m->gone = true;
        if (!m->gone) chmod(dsdn_chunks_staging(s, m->stage->chunk, "").text, 0600);
        if (m->code == DSDN_E_INCOMPLETE) (void)dsdn_stage_map_write(s, m->stage, NULL);
        /* What cannot be removed is removed at the next open. */
        if (m->gone && (m->code || m->stage->leaf_cnt > 1)) (void)dsdn_stage_unlink(s, m->stage->chunk, NULL);
    }
    pthread_mutex_lock(&s->lock);
    for (uint32_t i = 0; i < cnt; i++)
        if (group[i].stage) dsdn_stage_release(s, group[i].stage, group[i].gone);
    pthread_mutex_unlock(&s->lock);
}

int dsdn_chunks_commit(struct dsdn_chunks *s, const uint8_t *chunks, uint32_t cnt, uint64_t time_ms,
                       int *code, struct dsdn_error *error)
{
    struct member *group = malloc((cnt < GROUP_MAX ? cnt : GROUP_MAX) * sizeof *group);
    int first = DSDN_OK;
    if (!group && cnt) {
        for (uint32_t i = 0; code && i < cnt; i++) code[i] = DSDN_E_NO_MEMORY;
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory to commit %u chunks", cnt);
    }
    dsdn_chunks_see(s, time_ms);
    for (uint32_t at = 0, len; at < cnt; at += len) {
        len = cnt - at < GROUP_MAX ? cnt - at : GROUP_MAX;
        const uint8_t *chunk = chunks + 32 * (size_t)at;
        commit_group(s, chunk, group, len, time_ms);
        for (uint32_t i = 0; i < len; i++, chunk += 32) {
            struct member *m = &group[i];
            while (m->elsewhere) { /* wait for the other thread, with nothing in hand, and see what it made of
                                      it */
                pthread_mutex_lock(&s->lock);
                dsdn_stage_wait(s, chunk);
                pthread_mutex_unlock(&s->lock);
                commit_group(s, chunk, m, 1, time_ms);
            }
            struct dsdn_chunk_have have;
            if (m->code == DSDN_E_NOT_FOUND && !dsdn_chunks_have(s, chunk, &have, NULL) &&
                have.place == DSDN_CHUNK_STORED)
                m->code = have.there_cnt == have.leaf_cnt ? DSDN_OK : dsdn_holes_commit(s, chunk, &m->error);
            if (code) code[at + i] = m->code;
            if (m->code && !first) {
                first = m->code;
                if (error) *error = m->error;
            }
        }
    }
    free(group);
    return first;
}
