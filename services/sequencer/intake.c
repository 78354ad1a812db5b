#include "services/sequencer/intake.h"

#include "log/array.h"
#include "log/text/paths.h"
#include "services/sequencer/sequencer.h"
#include "sinks/publish/pool_ledger.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum { CHUNK = 1 << 20, TURN_BUNDLES = 256, SLICE_BUNDLES = 8, TURN_MS = 10, REFUSED_SHOWN = 10, FORGED_MAX = 16 };
enum { STOPPED_KEYS_MAX = 1024 }; /* of one request; beyond that, all of its keys are stopped */

static struct dsdn_engine *engine_of(const struct sequencer *seq)
{
    return dsdn_follow_engine(seq->follow);
}

/* A disk that takes no bundle is told of here; when it takes no batch the program ends. */
enum dsdn_pool_answer intake_offer(struct sequencer *seq, const uint8_t *bytes, size_t len, size_t *used,
                                   uint8_t id[32], struct dsdn_error *why)
{
    enum dsdn_pool_answer answer =
        dsdn_pool_offer(seq->pool, engine_of(seq), clock_time(), bytes, len, used, id, why);
    if (answer == DSDN_POOL_UNAVAILABLE)
        dsdn_trouble_on(seq->lines, &seq->keeping, "pool", why->message,
                        "free disk space or memory");
    else if (answer == DSDN_POOL_ACCEPTED) {
        dsdn_trouble_off(seq->lines, &seq->keeping, "pool");
        if (seq->hooks.accepted) seq->hooks.accepted(seq, bytes, id);
    }
    return answer;
}

enum dsdn_pool_answer intake_offer_and_share(struct sequencer *seq, const uint8_t *bytes, size_t len, size_t *used,
                                             uint8_t id[32], struct dsdn_error *why)
{
    enum dsdn_pool_answer answer = intake_offer(seq, bytes, len, used, id, why);
    if (answer <= DSDN_POOL_KNOWN && seq->hooks.share) seq->hooks.share(seq, bytes, *used);
    return answer;
}

size_t intake_len_if_listed(const struct dsdn_buffer *keys, const uint8_t *bytes, size_t len)
{
    struct dsdn_bundle bundle;
    const uint8_t *end = bytes;
    if (!keys->len || dsdn_bundle_next(bytes, &end, bytes + len, &bundle, NULL)) return 0;
    for (size_t at = 0; at < keys->len; at += 32)
        if (dsdn_equal32(keys->bytes + at, bundle.author)) return (size_t)(end - bytes);
    return 0;
}

int intake_own(struct sequencer *seq, struct dsdn_view bundle, uint8_t id[32], struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    size_t used;
    enum dsdn_pool_answer answer = intake_offer_and_share(seq, bundle.bytes, bundle.len, &used, id, &why);
    if (answer <= DSDN_POOL_KNOWN && dsdn_pool_sync(seq->pool, NULL)) answer = DSDN_POOL_UNAVAILABLE;
    return answer <= DSDN_POOL_KNOWN ? DSDN_OK : dsdn_fail(error, DSDN_E_AGAIN, "%s", dsdn_pool_answer_text(answer));
}

void intake_ended(void *self, const struct dsdn_pool_end *end)
{
    struct sequencer *seq = self;
    struct dsdn_text t;
    dsdn_text_init(&t, 1 << 10, 0);
    dsdn_text_open(&t, '{');
    dsdn_text_key(&t, "id");
    dsdn_text_hex(&t, end->id, 32);
    dsdn_text_key(&t, "author");
    dsdn_text_hex(&t, end->author, 32);
    dsdn_text_member_u64(&t, "nonce", end->nonce);
    if (end->next) dsdn_text_member_u64(&t, "sequence", end->next - 1);
    if (end->reason) dsdn_text_member_string(&t, "reason", end->reason);
    dsdn_text_close(&t, '}');
    if (!t.failed) dsdn_feed_tell(&seq->serve.lines, dsdn_pool_end_name(end->kind), t.bytes, t.len);
    dsdn_text_free(&t);
}

/* ---- HTTP ---- */

static void write_refusal(struct dsdn_text *t, uint64_t index, const uint8_t id[32],
                          enum dsdn_pool_answer answer, const struct dsdn_error *why)
{
    dsdn_text_open(t, '{');
    dsdn_text_key(t, "index");
    dsdn_text_u64(t, index);
    dsdn_text_key(t, "id");
    if (dsdn_zero32(id))
        dsdn_text_null(t);
    else
        dsdn_text_hex(t, id, 32);
    dsdn_text_key(t, "code");
    dsdn_text_string(t, dsdn_pool_answer_name(answer));
    dsdn_text_key(t, "message");
    dsdn_text_string(t, WITHOUT_PATHS(why->message));
    dsdn_text_close(t, '}');
}

struct intake_job {
    struct intake_queue *queue;
    struct intake_job *next, *previous;
    const struct intake_listener *listener;
    void *self;
    struct dsdn_view rest; /* not judged yet */
    bool in_vain;          /* one was refused, or known */
    uint32_t forged;       /* signatures that do not verify: each costs as much as a good one */
    uint32_t verified;     /* bundles at the front of `rest` that have been in a group of signatures */
    bool (*has_outcome)(void *self, struct dsdn_view bundle, const uint8_t id[32]); /* NULL: nothing is skipped */
    struct dsdn_buffer stopped_keys;                       /* whose bundles are skipped */
    bool stops_all;
};

static void dequeue(struct intake_job *job)
{
    *(job->previous ? &job->previous->next : &job->queue->first) = job->next;
    *(job->next ? &job->next->previous : &job->queue->last) = job->previous;
    job->next = job->previous = NULL;
}

static void enqueue(struct intake_job *job)
{
    job->previous = job->queue->last;
    *(job->previous ? &job->previous->next : &job->queue->first) = job;
    job->queue->last = job;
}

struct intake_job *intake_submit(struct intake_queue *queue, struct dsdn_view bundles,
                                 const struct intake_listener *listener, void *self)
{
    struct intake_job *job = malloc(sizeof *job);
    if (!job) return NULL;
    *job = (struct intake_job){.queue = queue, .listener = listener, .self = self, .rest = bundles};
    enqueue(job);
    return job;
}

void intake_cancel(struct intake_job *job)
{
    dequeue(job);
    dsdn_buffer_free(&job->stopped_keys);
    free(job);
}

void intake_keep_order(struct intake_job *job, bool (*has_outcome)(void *self, struct dsdn_view bundle, const uint8_t id[32]))
{
    job->has_outcome = has_outcome;
}

const char *intake_answer_name(enum dsdn_pool_answer answer)
{
    return answer == INTAKE_SKIPPED ? "SKIPPED" : dsdn_pool_answer_name(answer);
}

static void stop_key(struct intake_job *job, const uint8_t key[32])
{
    job->stops_all |= job->stopped_keys.len == 32 * STOPPED_KEYS_MAX || dsdn_buffer_add(&job->stopped_keys, key, 32, NULL);
}

/* If the job skips its next bundle, gives that bundle's length and ID.  One that the pool has already is not skipped. */
static bool skips(const struct intake_job *job, size_t *len, uint8_t id[32])
{
    const struct sequencer *seq = job->queue->sequencer;
    const uint8_t *bytes = job->rest.bytes, *end = bytes;
    struct dsdn_bundle bundle;
    struct dsdn_view kept;
    const size_t stopped_len = intake_len_if_listed(&job->stopped_keys, bytes, job->rest.len);
    if ((!stopped_len && !job->stops_all) || dsdn_bundle_next(bytes, &end, bytes + job->rest.len, &bundle, NULL)) return false;
    *len = (size_t)(end - bytes);
    dsdn_bundle_message(seq->genesis.hash, &bundle, id);
    return !dsdn_pool_find(seq->pool, bundle.author, bundle.nonce, clock_time(), &kept) || kept.len != *len ||
           memcmp(kept.bytes, bytes, *len) != 0;
}

/* Returns whether it has more. */
static bool judge_one(struct intake_job *job)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct dsdn_view bundle = job->rest;
    uint8_t id[32];
    enum dsdn_pool_answer answer = INTAKE_SKIPPED;
    if (skips(job, &bundle.len, id)) {
        dsdn_fail(&why, DSDN_E_AGAIN, "an earlier transaction of this request was refused, and this one must not pass it");
    } else {
        answer = intake_offer_and_share(job->queue->sequencer, job->rest.bytes, job->rest.len, &bundle.len, id, &why);
        if (job->has_outcome && answer > DSDN_POOL_KNOWN && bundle.len && !job->has_outcome(job->self, bundle, id))
            stop_key(job, bundle.bytes + DSDN_BUNDLE_AT_AUTHOR);
    }
    job->listener->judged(job->self, bundle, id, answer, &why);
    job->in_vain |= answer != DSDN_POOL_ACCEPTED;
    job->rest = (struct dsdn_view){job->rest.bytes + bundle.len, job->rest.len - bundle.len};
    job->verified -= job->verified != 0;
    job->forged += answer == DSDN_POOL_BAD_SIGNATURE;
    return bundle.len && job->rest.len && job->forged < FORGED_MAX;
}

/* ---- POST /bundles ---- */

struct posting {
    struct sequencer *sequencer;
    struct dsdn_request *request;
    struct intake_job *job; /* NULL: it is done */
    uint64_t index;         /* bundles judged */
    bool any;               /* one was accepted, or known */
    unsigned status;
    struct dsdn_text accepted, refused;
};

static void on_judged(void *self, struct dsdn_view bundle, const uint8_t id[32], enum dsdn_pool_answer answer,
                      const struct dsdn_error *why)
{
    struct posting *p = self;
    (void)bundle;
    /* A ledger's pool forgets a transaction when it is final.  A client that repeats it must not conclude that it has failed. */
    const bool is_spent = answer == DSDN_POOL_NONCE_USED || answer == DSDN_POOL_EXPIRED;
    const struct sequencer *seq = p->sequencer;
    if (is_spent && seq->hooks.has_outcome && seq->hooks.has_outcome(seq, id)) answer = DSDN_POOL_KNOWN;
    if (answer <= DSDN_POOL_KNOWN) {
        p->any = true;
        dsdn_text_hex(&p->accepted, id, 32);
    } else {
        if (!p->status) p->status = submission_status_of(answer);
        write_refusal(&p->refused, p->index, id, answer, why);
    }
    p->index++;
}

static void on_done(void *self, const struct dsdn_error *unsynced)
{
    struct posting *p = self;
    struct dsdn_text t;
    p->job = NULL;
    if (p->any && unsynced->code) {
        dsdn_answer_error(p->request, 503, "UNAVAILABLE", unsynced->message);
        return;
    }
    dsdn_text_close(&p->accepted, ']');
    dsdn_text_close(&p->refused, ']');
    dsdn_text_init(&t, (size_t)48 << 20, 0);
    dsdn_text_put(&t, "{\"accepted\":", 12);
    dsdn_text_put(&t, p->accepted.bytes, p->accepted.len);
    dsdn_text_put(&t, ",\"refused\":", 11);
    dsdn_text_put(&t, p->refused.bytes, p->refused.len);
    if (p->any && p->sequencer->hooks.add_to_acceptance) p->sequencer->hooks.add_to_acceptance(p->sequencer, &t);
    dsdn_text_put(&t, "}\n", 2);
    if (p->accepted.failed || p->refused.failed) t.failed = DSDN_E_NO_MEMORY;
    dsdn_answer_text(p->request, p->any ? 202 : p->status, "application/json", &t);
}

/* The client has its answer, or went away: what it brought and is judged stays. */
static void on_gone(struct dsdn_request *r)
{
    struct posting *p = r->state;
    if (p->job) intake_cancel(p->job);
    dsdn_text_free(&p->accepted);
    dsdn_text_free(&p->refused);
    free(p);
}

void intake_request(struct intake_queue *queue, struct dsdn_request *r)
{
    static const struct intake_listener listener = {.judged = on_judged, .done = on_done};
    if (!r->body_len) {
        dsdn_answer_error(r, 400, "MALFORMED", "the request contains no transaction");
        return;
    }
    struct posting *p = r->state = calloc(1, sizeof *p);
    if (p) {
        r->gone = on_gone;
        *p = (struct posting){.sequencer = queue->sequencer, .request = r};
        dsdn_text_init(&p->accepted, (size_t)32 << 20, 0);
        dsdn_text_init(&p->refused, (size_t)8 << 20, 0);
        dsdn_text_open(&p->accepted, '[');
        dsdn_text_open(&p->refused, '[');
        p->job = intake_submit(queue, (struct dsdn_view){r->body, r->body_len}, &listener, p);
    }
    if (!p || !p->job) dsdn_answer_error(r, 503, "UNAVAILABLE", "out of memory");
}

/* ---- judging in turns ---- */

/* Anybody can name a key, or repeat its transactions, so a request loses its priority with the first that is not new and valid. */
static bool has_priority(const struct intake_job *job)
{
    return !job->in_vain && job->rest.len >= DSDN_BUNDLE_LEN &&
           dsdn_pool_has_priority(job->queue->sequencer->pool, job->rest.bytes + DSDN_BUNDLE_AT_AUTHOR);
}

static struct intake_job *next_job(const struct intake_queue *queue, bool prefers_priority)
{
    for (struct intake_job *job = queue->first; prefers_priority && job; job = job->next)
        if (has_priority(job)) return job;
    return queue->first;
}

/* A ledger's pool verifies the job's next signatures together.  Requests with few transactions share a group. */
static void verify_group(struct intake_job *job)
{
    const struct sequencer *seq = job->queue->sequencer;
    struct dsdn_bundle group[DSDN_POOL_GROUP];
    uint32_t cnt = 0;
    for (struct intake_job *next = job->queue->first; job && !job->verified && cnt < DSDN_POOL_GROUP; next = job ? job->next : NULL) {
        const uint8_t *at = job->rest.bytes, *end = at + job->rest.len;
        for (; at < end && cnt < DSDN_POOL_GROUP && job->verified < DSDN_POOL_GROUP; job->verified++) {
            const bool is_skipped = intake_len_if_listed(&job->stopped_keys, at, (size_t)(end - at)) != 0;
            if (dsdn_bundle_next(job->rest.bytes, &at, end, &group[cnt], NULL)) break;
            cnt += !is_skipped;
        }
        job = next;
    }
    dsdn_pool_verify_ahead(seq->pool, engine_of(seq), clock_time(), group, cnt);
}

/* The first half of a turn belongs to a ledger's priority keys, however many requests the others have open. */
bool intake_judge(struct intake_queue *queue)
{
    struct intake_job *done[TURN_BUNDLES];
    size_t done_cnt = 0;
    struct dsdn_error why = DSDN_ERROR_INIT;
    uint64_t end =
        clock_ticks() + TURN_MS; /* on a slow machine others wait no longer than on a fast one */
    for (int left = TURN_BUNDLES; left && queue->first && clock_ticks() < end;) {
        struct intake_job *job = next_job(queue, queue->has_ledger_pool && left > TURN_BUNDLES / 2 && clock_ticks() < end - TURN_MS / 2);
        bool more = true;
        dequeue(job);
        if (queue->has_ledger_pool && !job->verified && !job->stops_all) verify_group(job);
        for (uint32_t slice = job->verified ? job->verified : SLICE_BUNDLES; more && slice && left; slice--, left--) more = judge_one(job);
        if (more) {
            enqueue(job);
            continue;
        }
        done[done_cnt++] = job;
        if (job->listener->judged_all) job->listener->judged_all(job->self, !job->rest.len && !job->stopped_keys.len && !job->stops_all);
    }
    struct sequencer *seq = queue->sequencer;
    const bool is_durable = seq->hooks.judged && seq->hooks.judged(seq);
    if (done_cnt && !is_durable) dsdn_pool_sync(seq->pool, &why); /* once for all of them */
    for (size_t i = 0; i < done_cnt; i++) {
        const struct intake_job job = *done[i];
        dsdn_buffer_free(&done[i]->stopped_keys);
        free(done[i]);
        job.listener->done(job.self, &why);
    }
    return queue->first != NULL;
}

/* ---- files ---- */

int intake_open(struct intake *in, const char *path, struct dsdn_error *error)
{
    bool standard = strcmp(path, "-") == 0;
    *in = (struct intake){.fd = -1, .name = standard ? "standard input" : path};
    in->fd = standard ? STDIN_FILENO : open(path, O_RDONLY | O_CLOEXEC);
    if (in->fd < 0) return dsdn_fail_errno(error, errno, "opening %s", path);
    return DSDN_OK;
}

void intake_close(struct intake *in)
{
    if (in->fd > STDIN_FILENO) close(in->fd);
    free(in->bytes);
    *in = (struct intake){.fd = -1, .ended = true};
}

static int more_bytes(struct intake *in, bool *grew, struct dsdn_error *error)
{
    struct pollfd ready = {.fd = in->fd, .events = POLLIN};
    *grew = false;
    if (in->ended || poll(&ready, 1, 0) <= 0) return DSDN_OK;
    if (!ARRAY_RESERVE_UP_TO(in->bytes, in->cap, in->len + CHUNK, 4 * (size_t)DSDN_BATCH_LIMIT))
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the transactions of %s", in->name);
    ssize_t got = read(in->fd, in->bytes + in->len, CHUNK);
    if (got < 0) return errno == EINTR ? DSDN_OK : dsdn_fail_errno(error, errno, "reading %s", in->name);
    in->ended = got == 0;
    in->len += (size_t)got;
    *grew = got != 0;
    return DSDN_OK;
}

/* A bundle at the end of what was read may be cut: more has to come before it is judged. */
static bool whole(const struct intake *in, size_t at)
{
    size_t left = in->len - at;
    if (left < DSDN_BUNDLE_LEN) return in->ended;
    return in->ended || dsdn_load32(in->bytes + at + DSDN_BUNDLE_AT_EVENTS_LEN) <= left - DSDN_BUNDLE_LEN ||
           left >= DSDN_BATCH_LIMIT;
}

static void show(const struct sequencer *seq, const struct intake *in, size_t at,
                 enum dsdn_pool_answer answer, const struct dsdn_error *why)
{
    if (in->refused > REFUSED_SHOWN) return;
    const struct dsdn_error shown = host_shown(&seq->host, *why);
    dsdn_line(seq->lines, DSDN_WARN, "intake", "the transaction at offset %llu of %s was rejected: %s: %s%s",
              (unsigned long long)(in->offset + at), in->name, dsdn_pool_answer_name(answer), shown.message,
              in->refused == REFUSED_SHOWN ? " (more are not shown)" : "");
}

int intake_read(struct intake *in, struct sequencer *seq, bool *more, struct dsdn_error *error)
{
    size_t at = 0, used = 1;
    bool grew = false, full = false;
    int rc = DSDN_OK;
    *more = false;
    if (in->fd < 0 || !seq->host.has_state) return DSDN_OK;
    if (in->len < DSDN_BATCH_LIMIT) rc = more_bytes(in, &grew, error);
    for (int i = 0; !rc && i < TURN_BUNDLES && at < in->len && whole(in, at); i++) {
        struct dsdn_error why = DSDN_ERROR_INIT;
        uint8_t id[32];
        enum dsdn_pool_answer answer = intake_offer_and_share(seq, in->bytes + at, in->len - at, &used, id, &why);
        full =
            answer == DSDN_POOL_AUTHOR_FULL || answer == DSDN_POOL_POOL_FULL || answer == DSDN_POOL_NONCE_FAR;
        if (full) break; /* until batches took some */
        if (answer == DSDN_POOL_UNAVAILABLE) {
            if (error) *error = why;
            rc = why.code;
            break;
        }
        *(answer == DSDN_POOL_ACCEPTED ? &in->accepted
          : answer == DSDN_POOL_KNOWN  ? &in->known
                                       : &in->refused) += 1;
        if (answer > DSDN_POOL_KNOWN) show(seq, in, at, answer, &why);
        if (!used)
            rc = dsdn_fail_at(error, DSDN_E_MALFORMED, in->name, in->offset + at, "no transaction starts here: %s",
                              why.message);
        at += used;
    }
    if (at) memmove(in->bytes, in->bytes + at, in->len - at);
    in->len -= at;
    in->offset += at;
    if (!rc) rc = dsdn_pool_sync(seq->pool, error);
    if (in->ended && !in->len) {
        in->fd = in->fd > STDIN_FILENO ? (close(in->fd), -1) : -1;
    } else
        *more = (grew || at) && !full;
    return rc;
}
