/* volume_writer.c: takes a volume from its packs to the nodes.  Every step follows from the state of the log.
 */
#include "products/storage/buckets/volume_bytes.h"

#include "net/backoff.h"

#include <inttypes.h>
#include <stdlib.h>
#include <sys/param.h>

enum {
    HASH_LEAVES = 64,     /* of data, in one job */
    BUFFER_LEAVES = 4,    /* that one job reads for a push */
    BUFFERS = 3,          /* of a push: one is sent while the next ones are read */
    LIVE_WAIT_MS = 30000, /* from a confirmed push to the next one, if no copy goes live */
    COPY_WAIT_MS = 60000, /* for nodes to make the next copy by themselves */
    RETRY_MS = 1000,
    RETRY_MAX_MS = 64000,
    CHECK_RETRY_MAX_MS = 900000, /* a check may send the whole volume */
};

/* Hashes the bands from `first` to `end`, or reads those leaves of a chunk. */
struct job {
    struct work_item item;
    struct volume_writer *writer;
    struct volume_bytes bytes;
    uint32_t index, first, end;
    bool running;
    int code;
    struct dsdn_error error;
    struct job **owner; /* NULL: it was abandoned, and frees itself */
    uint8_t leaves[];
};

struct retry {
    uint64_t at_ms, delay_ms;
};

/* Sends one chunk. */
struct sender {
    struct remote_push push;
    struct volume_writer *writer;
    struct midstate_list midstates;
    bool pushing;
    uint32_t sent_leaves;
    struct retry retry;
    struct job *buffers[BUFFERS];
};

struct volume_writer {
    struct volume_options options;
    struct volume_bytes bytes;
    uint32_t refs; /* the caller, and each running job */
    bool finished, changed;
    uint64_t now_ms;
    struct dsdn_error failure, trouble; /* final, and the latest that is retried */

    struct volume_hashes hashes; /* belongs to `hashing` while that runs */
    struct job *hashing;
    struct retry hash_retry;
    bool hashed;
    struct volume_chunk chunks[VOLUME_PIECES_MAX];

    bool followed; /* `row` is that of `stamp` */
    uint64_t stamp;
    struct remote_volume row; /* zeros if the log lacks it or it is deleted */

    struct remote_check check;
    struct retry check_retry;
    bool checking, checked;

    struct sender senders[];
};

static uint32_t chunk_cnt(const struct volume_writer *w)
{
    return volume_chunk_cnt(w->options.code);
}

static uint32_t chunk_size(const struct volume_writer *w)
{
    return (uint32_t)volume_chunk_size(w->options.code, volume_writer_size(w));
}

/* The bands that no further pack can change. */
static uint32_t band_cnt(const struct volume_writer *w)
{
    if (w->finished) return howmany(chunk_size(w), DSDN_LEAF_BYTES);
    return (uint32_t)(volume_writer_size(w) / DSDN_LEAF_BYTES / volume_data_cnt(w->options.code));
}

static void retry_later(struct volume_writer *w, struct retry *retry, uint64_t max_ms,
                        const struct dsdn_error *why)
{
    retry->delay_ms = backoff_next(retry->delay_ms, RETRY_MS, max_ms);
    retry->at_ms = w->now_ms + retry->delay_ms;
    w->trouble = *why;
}

/* ---- jobs ---- */

static void unref(struct volume_writer *w)
{
    if (--w->refs) return;
    for (struct volume_part *part; (part = w->bytes.first); free(part)) w->bytes.first = part->next;
    volume_hashes_free(&w->hashes);
    free(w);
}

static void job_note(struct job *job)
{
    job->running = false;
    job->writer->changed = true;
    if (job->code == DSDN_E_NOT_FOUND || job->code == DSDN_E_TRUNCATED) job->writer->failure = job->error;
}

static void job_done(struct work_item *item)
{
    struct job *job = (struct job *)item;
    struct volume_writer *w = job->writer;
    if (job->owner)
        job_note(job);
    else
        free(job);
    unref(w);
}

static void job_start(struct volume_writer *w, struct job *job, struct job **owner)
{
    *owner = job;
    job->owner = owner;
    job->writer = w;
    job->bytes = w->bytes;
    job->running = true;
    job->item.done = job_done;
    if (w->options.jobs) {
        w->refs++;
        workers_add(w->options.jobs, WORK_HEAL, &job->item); /* behind the syncs that requests wait for */
    } else {
        job->item.run(&job->item);
        job_note(job);
    }
}

static void job_drop(struct job **owner)
{
    if (*owner && (*owner)->running)
        (*owner)->owner = NULL;
    else
        free(*owner);
    *owner = NULL;
}

/* ---- hashing ---- */

static void hash_run(struct work_item *item)
{
    struct job *job = (struct job *)item;
    job->code = volume_hashes_extend(&job->writer->hashes, &job->bytes, job->end, &job->error);
}

static void start_hashing(struct volume_writer *w)
{
    if (w->hashes.band_cnt == band_cnt(w) || w->now_ms < w->hash_retry.at_ms || volume_is_stored(&w->row))
        return;
    struct job *job = malloc(sizeof *job);
    if (!job) return;
    *job = (struct job){
        .item.run = hash_run,
        .first = w->hashes.band_cnt,
        .end = MIN(band_cnt(w), w->hashes.band_cnt + HASH_LEAVES / volume_data_cnt(w->options.code))};
    job_start(w, job, &w->hashing);
}

static void end_hashing(struct volume_writer *w)
{
    if (!w->hashing || w->hashing->running) return;
    w->trouble.code = DSDN_OK;
    if (w->hashing->code) retry_later(w, &w->hash_retry, RETRY_MAX_MS, &w->hashing->error);
    job_drop(&w->hashing);
}

static void step_hashing(struct volume_writer *w)
{
    end_hashing(w);
    if (!w->hashing) start_hashing(w);
    end_hashing(w);
    if (w->hashing || !w->finished || w->hashes.band_cnt < band_cnt(w)) return;
    for (uint32_t i = 0; i < chunk_cnt(w); i++) volume_hashes_result(&w->hashes, i, &w->chunks[i]);
    w->hashed = w->changed = true;
    w->followed = false;
}

/* ---- pushing ---- */

static void read_run(struct work_item *item)
{
    struct job *job = (struct job *)item;
    job->code = volume_bytes_read(&job->bytes, job->index, job->first, job->end - job->first, job->leaves,
                                  &job->error);
}

/* The buffer that has or will have this leaf.  NULL: its place is still in use, or memory is short. */
static const struct job *buffer_for(struct sender *s, uint32_t leaf)
{
    struct job **place = &s->buffers[leaf / BUFFER_LEAVES % BUFFERS], *job = *place;
    uint32_t first = leaf - leaf % BUFFER_LEAVES, bands = band_cnt(s->writer);
    if (job && job->first == first) return job;
    if (job && job->running) return NULL;
    if (!job && !(job = malloc(sizeof *job + (size_t)MIN(bands, BUFFER_LEAVES) * DSDN_LEAF_BYTES)))
        return NULL;
    *job = (struct job){.item.run = read_run,
                        .index = s->push.index,
                        .first = first,
                        .end = MIN(first + BUFFER_LEAVES, bands)};
    job_start(s->writer, job, place);
    return job;
}

static int read_leaf(struct remote_push *push, uint32_t leaf, const uint8_t **bytes)
{
    struct sender *s = (struct sender *)push;
    const struct job *job = buffer_for(s, leaf);
    if (!job) return DSDN_E_AGAIN;
    for (uint32_t i = 1; i < BUFFERS && job->first + i * BUFFER_LEAVES < band_cnt(s->writer); i++)
        (void)buffer_for(s, job->first + i * BUFFER_LEAVES);
    if (job->running || job->code)
        return DSDN_E_AGAIN; /* step_sender reports a failure, which is not the node's */
    s->sent_leaves = leaf + 1;
    *bytes = job->leaves + (size_t)(leaf - job->first) * DSDN_LEAF_BYTES;
    return DSDN_OK;
}

static void stop_sender(struct sender *s)
{
    const struct bucket_remote *remote = s->writer->options.remote;
    if (s->pushing && s->push.code == DSDN_E_AGAIN) remote->cancel_push(remote->self, &s->push);
    for (uint32_t i = 0; i < BUFFERS; i++) job_drop(&s->buffers[i]);
    s->pushing = false;
}

/* Nodes copy from each other.  But the log counts the copy of a dead node for long, so if no further copy
 * appears, a node that waits for one gets it from us.  The node for a piece depends on those of the others,
 * so a piece waits for its assignment. */
static bool needs_push(const struct volume_writer *w, const struct remote_volume_chunk *chunk)
{
    if (!chunk->declared || chunk->live >= w->row.code.copies) return false;
    return chunk->held > chunk->live || (!chunk->live && !w->options.code.k);
}

static const struct dsdn_error *push_failure(const struct sender *s)
{
    for (uint32_t i = 0; i < BUFFERS; i++)
        if (s->buffers[i] && !s->buffers[i]->running && s->buffers[i]->code) return &s->buffers[i]->error;
    return s->push.code && s->push.code != DSDN_E_AGAIN ? &s->push.error : NULL;
}

static void step_sender(struct volume_writer *w, uint32_t index)
{
    struct sender *s = &w->senders[index];
    if (!s->pushing) {
        if (w->now_ms < s->retry.at_ms || !needs_push(w, &w->row.chunks[index])) return;
        s->midstates = volume_midstates(&w->hashes, w->options.code, index);
        s->push = (struct remote_push){.bucket = w->options.bucket,
                                       .volume = w->options.id,
                                       .index = index,
                                       .bytes.len = chunk_size(w),
                                       .read = read_leaf,
                                       .hashes = w->hashes.leaves[index],
                                       .midstates = &s->midstates,
                                       .code = DSDN_E_AGAIN};
        s->pushing = w->changed = true;
        w->options.remote->push(w->options.remote->self, &s->push);
    }
    const struct dsdn_error *failure = push_failure(s);
    if (!failure && s->push.code) return;
    s->sent_leaves = failure ? 0 : band_cnt(w);
    if (failure)
        retry_later(w, &s->retry, RETRY_MAX_MS, failure);
    else
        s->retry = (struct retry){.at_ms = w->now_ms + LIVE_WAIT_MS};
    stop_sender(s);
}

/* ---- checking ---- */

static void stop_check(struct volume_writer *w)
{
    if (w->checking && w->check.code == DSDN_E_AGAIN)
        w->options.remote->cancel_check(w->options.remote->self, &w->check);
    w->checking = w->checked = false;
}

static void step_check(struct volume_writer *w)
{
    if (w->checked || w->now_ms < w->check_retry.at_ms) return;
    if (!w->checking) {
        w->check =
            (struct remote_check){.bucket = w->options.bucket, .volume = w->options.id, .code = DSDN_E_AGAIN};
        w->checking = w->changed = true;
        w->options.remote->check(w->options.remote->self, &w->check);
    }
    if (w->check.code == DSDN_E_AGAIN) return;
    if (w->check.code) retry_later(w, &w->check_retry, CHECK_RETRY_MAX_MS, &w->check.error);
    w->checking = false;
    w->checked = !w->check.code;
    w->changed = true;
}

/* ---- following the log ---- */

static bool row_is_ours(const struct volume_writer *w)
{
    const struct volume_code code = w->options.code;
    if (w->row.size != (uint64_t)chunk_size(w) * volume_data_cnt(code) ||
        w->row.wanted != chunk_cnt(w) * w->row.code.copies)
        return false;
    for (uint32_t i = 0; i < chunk_cnt(w); i++) {
        if (!w->row.chunks[i].declared) continue;
        if (w->row.code.k != code.k ||
            (w->hashed && !dsdn_equal32(w->row.chunks[i].leaf_root, w->chunks[i].leaf_root)))
            return false;
    }
    return true;
}

static void follow(struct volume_writer *w)
{
    const struct bucket_remote *remote = w->options.remote;
    struct remote_log log;
    remote->log(remote->self, &log);
    if (w->followed && log.stamp == w->stamp) return;
    const struct remote_volume was = w->row;
    w->followed = true;
    w->stamp = log.stamp;
    if (!remote->volume(remote->self, &w->options.bucket, w->options.id, &w->row) || w->row.deleted)
        w->row = (struct remote_volume){.id = 0};
    if (w->row.id && w->finished && !row_is_ours(w))
        dsdn_fail(&w->failure, DSDN_E_INCOMPLETE, "the log has other bytes for it");
    if (!volume_is_stored(&w->row)) stop_check(w);
    for (uint32_t i = 0; i < chunk_cnt(w); i++) {
        const struct remote_volume_chunk *now = &w->row.chunks[i], *then = &was.chunks[i];
        if (now->live == then->live && now->declared == then->declared &&
            needs_push(w, now) == needs_push(w, then))
            continue;
        stop_sender(&w->senders[i]);
        w->senders[i].sent_leaves = 0;
        w->senders[i].retry = (struct retry){.at_ms = now->live ? w->now_ms + COPY_WAIT_MS : 0};
        w->trouble.code = DSDN_OK;
        w->changed = true;
    }
}

static void stop_all(struct volume_writer *w)
{
    job_drop(&w->hashing);
    for (uint32_t i = 0; i < chunk_cnt(w); i++) stop_sender(&w->senders[i]);
    stop_check(w);
}

/* ---- the interface ---- */

int volume_writer_open(const struct volume_options *options, struct volume_writer **writer,
                       struct dsdn_error *error)
{
    struct volume_code code = options->code;
    *writer = NULL;
    if (code.k) code.copies = 1;
    if (!options->id || !code.copies || !code.k != !code.m || volume_chunk_cnt(code) > VOLUME_PIECES_MAX)
        return dsdn_fail(error, DSDN_E_USAGE,
                         "a volume needs an id, and copies or a code of at most %d pieces",
                         VOLUME_PIECES_MAX);
    struct volume_writer *w = *writer = calloc(1, sizeof *w + volume_chunk_cnt(code) * sizeof *w->senders);
    if (!w) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a volume");
    w->options = *options;
    w->options.code = code;
    w->bytes = (struct volume_bytes){.io = options->io, .code = code};
    w->refs = 1;
    for (uint32_t i = 0; i < chunk_cnt(w); i++) w->senders[i].writer = w;
    return DSDN_OK;
}

void volume_writer_close(struct volume_writer *w)
{
    if (!w) return;
    stop_all(w);
    unref(w);
}

int volume_writer_add(struct volume_writer *w, const struct volume_source *source, uint64_t *offset,
                      struct dsdn_error *error)
{
    size_t path_size = strlen(source->path) + 1;
    *offset = volume_place(volume_writer_size(w), source->size);
    if (w->finished || volume_chunk_size(w->options.code, *offset + source->size) > DSDN_CHUNK_LARGE_MAX)
        return dsdn_fail(error, DSDN_E_USAGE, "volume %016" PRIx64 " is full", w->options.id);
    struct volume_part *part = malloc(sizeof *part + path_size);
    if (!part) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a volume");
    *part = (struct volume_part){.offset = *offset, .file_offset = source->offset, .size = source->size};
    memcpy(part->path, source->path, path_size);
    *(w->bytes.last ? &w->bytes.last->next : &w->bytes.first) = part;
    w->bytes.last = part;
    return DSDN_OK;
}

uint64_t volume_writer_size(const struct volume_writer *w)
{
    return volume_bytes_end(&w->bytes);
}

void volume_writer_finish(struct volume_writer *w)
{
    if (!volume_writer_size(w)) dsdn_fail(&w->failure, DSDN_E_USAGE, "it is empty");
    w->finished = true;
    w->followed = false;
}

bool volume_writer_step(struct volume_writer *w, uint64_t now_ms)
{
    w->now_ms = now_ms;
    follow(w);
    if (w->failure.code)
        stop_all(w);
    else if (w->finished && w->options.check && volume_is_stored(&w->row))
        step_check(w);
    else if (!w->hashed)
        step_hashing(w);
    else
        for (uint32_t i = 0; i < chunk_cnt(w); i++) step_sender(w, i);
    bool changed = w->changed;
    w->changed = false;
    return changed;
}

bool volume_writer_propose(struct volume_writer *w, struct remote_change *change)
{
    follow(w);
    if (!w->hashed || w->failure.code || w->row.declared) return false;
    *change = (struct remote_change){.action = REMOTE_DECLARE_VOLUME,
                                     .bucket = w->options.bucket,
                                     .volume = w->options.id,
                                     .size = chunk_size(w),
                                     .enc = w->options.enc,
                                     .code = w->options.code,
                                     .chunks = w->chunks};
    return true;
}

static enum volume_stage stage_of(const struct volume_writer *w)
{
    if (w->failure.code) return VOLUME_FAILED;
    if (w->finished && volume_is_stored(&w->row)) return w->checked ? VOLUME_CHECKED : VOLUME_STORED;
    if (!w->hashed) return VOLUME_HASHING;
    if (volume_is_mostly_stored(&w->row)) return VOLUME_MOSTLY_STORED;
    return w->row.declared ? VOLUME_DECLARED : VOLUME_UNDECLARED;
}

static void explain(const struct volume_writer *w, enum volume_stage stage, struct dsdn_error *why)
{
    const char *colon = w->trouble.code ? ": " : "", *cause = w->trouble.code ? w->trouble.message : "";
    uint64_t id = w->options.id;
    if (stage == VOLUME_FAILED)
        dsdn_fail(why, w->failure.code, "cannot write volume %016" PRIx64 ": %s", id, w->failure.message);
    else if (stage == (w->options.check ? VOLUME_CHECKED : VOLUME_STORED))
        why->code = DSDN_OK;
    else if (stage == VOLUME_DECLARED || stage == VOLUME_MOSTLY_STORED)
        dsdn_fail(why, DSDN_E_AGAIN, "waiting for nodes to store volume %016" PRIx64 " (%u of %u %s)%s%s", id,
                  w->row.live, w->row.wanted, w->options.code.k ? "pieces" : "copies", colon, cause);
    else
        dsdn_fail(why, DSDN_E_AGAIN, "waiting for volume %016" PRIx64 " to be %s%s%s", id,
                  stage == VOLUME_HASHING  ? "hashed"
                  : stage == VOLUME_STORED ? "checked"
                                           : "declared in the log",
                  colon, cause);
}

enum volume_stage volume_writer_stage(struct volume_writer *w, struct dsdn_error *why)
{
    follow(w);
    enum volume_stage stage = stage_of(w);
    if (why) explain(w, stage, why);
    return stage;
}

struct volume_progress volume_writer_progress(const struct volume_writer *w)
{
    uint64_t size = volume_writer_size(w),
             band = (uint64_t)volume_data_cnt(w->options.code) * DSDN_LEAF_BYTES;
    uint64_t hashed = w->hashing ? w->hashing->first : w->hashes.band_cnt, sent = 0;
    if (volume_is_stored(&w->row)) return (struct volume_progress){size, size};
    for (uint32_t i = 0; i < chunk_cnt(w); i++)
        sent += w->row.chunks[i].live ? band_cnt(w) : w->senders[i].sent_leaves;
    return (struct volume_progress){MIN(size, hashed * band), MIN(size, sent * band / MAX(chunk_cnt(w), 1))};
}
