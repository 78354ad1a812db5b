/* proof_source.c: stored proofs as a source of heights.
 *
 * Headers are scanned into an audit, once each.  A height is normally given from the window in which it was scanned.  If that window
 * is gone, the proof is read again and checked against the hash that its header had the first time. */
#include "products/audit/heights/proof_source.h"

#include "adapters/celestia/verify/step.h"
#include "products/audit/derive/celestia.h"
#include "products/audit/heights/windows.h"
#include "log/hash.h"
#include "log/text/plural.h"
#include "net/clock.h"

#include <stdlib.h>

enum {
    SEGMENT = 4096,      /* the hash of every so many heights is kept for good */
    HELD_MAX = 64 << 20, /* bytes of windows that wait for a step */
};

struct proof_source {
    struct height_source base;
    struct proof_source_options options;
    uint8_t ns[DSDN_NAMESPACE_LEN], identity[32];
    uint64_t start; /* the genesis' header */
    uint8_t start_hash[32];
    struct proof_stream *stream;
    struct windows *windows;

    struct dsdn_celestia_audit *audit;
    struct dsdn_audit_result seen;
    struct dsdn_buffer marks; /* the hash of the last header of each whole segment */
    bool ended;
    uint64_t hole;
    struct dsdn_error fault; /* that ended the scan */

    struct window *oldest, *newest; /* which is being scanned */
    uint32_t scanned;               /* proofs of `newest` */
    size_t held;

    /* with `replace` only */
    bool from_start;         /* the steps follow from the genesis' header */
    bool stale;              /* what was read ahead may come from a copy that has been replaced */
    uint64_t covered;        /* heights below it cannot be forged by a mirror */
    struct dsdn_buffer good; /* the audit's state at that height */
    char uncovered_file[256];

    uint64_t reread;  /* the height at which reading again has left the stream; 0: none */
    uint64_t segment; /* the first height in `hashes`; 0: none */
    uint32_t segment_len;
    uint8_t hashes[SEGMENT][32];
    struct dsdn_height_blobs blobs;

    uint64_t given_end, failed_at;
    bool concluded, overran;
};

static int no_proof(uint64_t height, struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_NOT_FOUND, "no proof of height %llu", (unsigned long long)height);
}

static int blame(int rc, const char *file, struct dsdn_error *error)
{
    if (rc && file && *file && !error->file[0]) dsdn_error_at(error, file, DSDN_NO_OFFSET);
    return rc;
}

/* Asks the stream for another copy, unless the failure is our own. */
static bool replace(struct proof_source *s, uint64_t height, const struct dsdn_error *why)
{
    if (!s->stream->ops->replace || why->code == DSDN_E_INTERRUPTED || why->code == DSDN_E_NO_MEMORY) return false;
    windows_pause(s->windows);
    s->reread = 0;
    if (!s->stream->ops->replace(s->stream, height, why)) return false;
    s->stale = true;
    return true;
}

/* ---- reading again ---- */

static int changed(uint64_t height, struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_CHAIN, "the proof of height %llu changed or disappeared while it was being read", (unsigned long long)height);
}

static int read_again(struct proof_source *s, uint64_t height, struct stored_proof *out, struct dsdn_error *error)
{
    windows_pause(s->windows);
    int rc = s->reread == height ? DSDN_OK : s->stream->ops->seek(s->stream, height, error);
    if (!rc) rc = s->stream->ops->next(s->stream, out, error);
    if (rc == DSDN_E_NOT_FOUND || (!rc && out->height != height)) rc = changed(height, error);
    s->reread = rc ? 0 : height + 1;
    return rc;
}

/* Reads the headers from *height to the end of its segment, whose hash is known.  On failure *height is where that was noticed. */
static int load_segment(struct proof_source *s, uint64_t *height, struct dsdn_error *error)
{
    const uint64_t first = *height, number = (first - s->seen.first) / SEGMENT;
    const bool whole = number < s->marks.len / 32;
    const uint64_t end = whole ? s->seen.first + (number + 1) * SEGMENT : s->seen.end;
    struct dsdn_header_link link;
    struct stored_proof p;
    s->segment = 0;
    for (; *height < end; ++*height) {
        int rc = read_again(s, *height, &p, error);
        if (rc) return rc;
        if (!dsdn_proof_link_read(p.proof, &link) || (*height > first && !dsdn_equal32(link.previous, s->hashes[*height - first - 1])) ||
            (*height == end - 1 && !dsdn_equal32(link.hash, whole ? s->marks.bytes + 32 * number : s->seen.hash)))
            return blame(changed(*height, error), p.file, error);
        memcpy(s->hashes[*height - first], link.hash, 32);
    }
    s->segment = first;
    s->segment_len = (uint32_t)(end - first);
    return DSDN_OK;
}

/* The hash that a scanned header had. */
static int recall(void *self, uint64_t height, uint8_t hash[32], struct dsdn_error *error)
{
    struct proof_source *s = self;
    const uint8_t *known = dsdn_celestia_audit_hash(s->audit, height);
    while (!known && (!s->segment || height < s->segment || height - s->segment >= s->segment_len)) {
        uint64_t at = height;
        int rc = load_segment(s, &at, error);
        if (rc && !replace(s, at, error) && (at == height || !replace(s, height, error))) return rc;
    }
    memcpy(hash, known ? known : s->hashes[height - s->segment], 32);
    return DSDN_OK;
}

static int verify_again(struct proof_source *s, uint64_t height, struct dsdn_da_height *out, struct dsdn_error *error)
{
    struct stored_proof p;
    uint8_t hash[32];
    int rc = recall(s, height, hash, error);
    if (rc) return rc;
    do {
        dsdn_height_blobs_free(&s->blobs);
        rc = read_again(s, height, &p, error);
        if (!rc) rc = blame(dsdn_celestia_proof_verify(p.proof, s->ns, hash, &s->blobs, error), p.file, error);
    } while (rc && replace(s, height, error));
    if (rc) return rc;
    *out = s->blobs.height;
    out->step = p.step;
    return DSDN_OK;
}

/* ---- the windows that are held ---- */

static size_t size_of(const struct window *window)
{
    return sizeof *window + 2 * window->bytes.len; /* with its blobs */
}

static void drop_oldest(struct proof_source *s)
{
    struct window *window = s->oldest;
    s->oldest = window->next;
    if (!s->oldest) s->newest = NULL;
    s->held -= size_of(window);
    windows_release(s->windows, window);
}

/* Keeps what has heights from `wanted` on, as far as there is room. */
static void drop_below(struct proof_source *s, uint64_t wanted)
{
    while (s->oldest != s->newest && (s->oldest->first + s->oldest->cnt <= wanted || s->held > HELD_MAX)) drop_oldest(s);
}

static int next_window(struct proof_source *s, uint64_t wanted, struct dsdn_error *error)
{
    if (options_stopped(s->options.options)) return dsdn_fail(error, DSDN_E_INTERRUPTED, "interrupted while reading the proofs");
    s->reread = 0;
    struct window *window = windows_next(s->windows);
    if (!window) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for reading proofs");
    *(s->newest ? &s->newest->next : &s->oldest) = window;
    s->newest = window;
    s->scanned = 0;
    s->held += size_of(window);
    drop_below(s, wanted);
    return DSDN_OK;
}

/* ---- scanning ---- */

/* Notes how far a mirror's heights are beyond doubt.  Steps from the genesis count too, so that a recent trusted header does not make
 * all heights wait for it. */
static int cover(struct proof_source *s, const struct dsdn_proof_check *c, struct dsdn_error *error)
{
    const uint64_t height = s->seen.end - 1;
    if (height == s->covered || height == s->seen.first) memcpy(s->uncovered_file, s->newest->file, sizeof s->uncovered_file);
    if (height == s->start && !dsdn_zero32(s->start_hash)) {
        if (!dsdn_equal32(c->hash, s->start_hash))
            return dsdn_fail(error, DSDN_E_CHAIN, "height %llu: the header is not the one that the genesis names", (unsigned long long)height);
        s->from_start = s->seen.signed_end != 0 || s->options.midway;
    }
    if (s->seen.trusted_end != s->seen.end && (!s->from_start || s->seen.signed_end != s->seen.end)) return DSDN_OK;
    const struct dsdn_view state = dsdn_celestia_audit_state(s->audit);
    memcpy(s->good.bytes, state.bytes, state.len);
    s->covered = s->seen.end;
    return DSDN_OK;
}

static void go_back_to_covered(struct proof_source *s)
{
    while (s->oldest) drop_oldest(s);
    (void)dsdn_celestia_audit_restore(s->audit, (struct dsdn_view){s->good.bytes, s->good.len});
    dsdn_celestia_audit_result(s->audit, &s->seen);
    s->marks.len = (s->seen.end - s->seen.first) / SEGMENT * 32;
    s->from_start = s->from_start && s->covered > s->start;
    s->segment = s->hole = 0;
    s->stale = false;
    windows_restart(s->windows, s->seen.end);
}

/* A fault was noticed at a height.  If uncovered heights of another file precede it, those are the more likely cause. */
static bool try_another_copy(struct proof_source *s, uint64_t height, const struct dsdn_error *why)
{
    uint64_t lowest = s->covered > s->seen.first ? s->covered : s->seen.first;
    bool suspect = lowest && lowest < height && strcmp(s->uncovered_file, s->newest->file) != 0;
    if (!(suspect && replace(s, lowest, why)) && !replace(s, height, why)) return false;
    go_back_to_covered(s);
    return true;
}

/* No further height follows, because the stream ends or has a hole. */
static void end_scan(struct proof_source *s)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    uint64_t height = s->seen.end ? s->seen.end : s->start;
    if (s->hole || height <= s->stream->last) {
        (void)blame(dsdn_fail(&why, DSDN_E_INCOMPLETE, "height %llu has no proof", (unsigned long long)height), s->newest->file, &why);
    } else if (s->covered < s->seen.end) {
        height = s->covered > s->seen.first ? s->covered : s->seen.first;
        dsdn_fail(&why, DSDN_E_UNVERIFIED, "heights %llu to %llu are not linked to the trusted header", (unsigned long long)height,
                  (unsigned long long)s->seen.end - 1);
        (void)blame(why.code, s->uncovered_file, &why);
    }
    s->ended = !why.code || !try_another_copy(s, height, &why);
}

static int scan_proof(struct proof_source *s, uint64_t height, const struct dsdn_proof_check *c, struct dsdn_error *error)
{
    if (!c->readable || (uint64_t)c->header.height != height)
        return dsdn_fail(error, DSDN_E_MALFORMED, "the section for height %llu contains the proof of a different height", (unsigned long long)height);
    if (s->seen.end && height > s->seen.end) {
        s->hole = s->seen.end;
        end_scan(s);
        return DSDN_OK;
    }
    if (!s->seen.end && height > s->start && s->stream->ops->replace) {
        dsdn_fail(error, DSDN_E_INCOMPLETE, "height %llu has no proof", (unsigned long long)s->start);
        if (blame(error->code, s->newest->file, error) && try_another_copy(s, s->start, error)) return DSDN_OK;
    }
    int rc = dsdn_celestia_audit_take(s->audit, c, error);
    if (rc) return rc;
    dsdn_celestia_audit_result(s->audit, &s->seen);
    if (s->options.sought && height == s->options.sought->height) *s->options.sought = header_make(height, s->seen.time_ms, c->hash);
    if ((s->seen.end - s->seen.first) % SEGMENT == 0) rc = dsdn_buffer_add(&s->marks, c->hash, 32, error);
    return rc || !s->stream->ops->replace ? rc : cover(s, c, error);
}

/* The scan reads all of a check, and the beginning of its proof. */
static inline __attribute__((always_inline)) void window_prefetch(const struct dsdn_proof_check *soon, const struct dsdn_proof_check *later)
{
    for (size_t at = 0; at <= 128 && at < soon->proof.len; at += 64) __builtin_prefetch(soon->proof.bytes + at);
    for (size_t at = 0; at < sizeof *later; at += 64) __builtin_prefetch((const uint8_t *)later + at);
}

/* Takes one step of the scan.  A fault of the proofs ends it and is kept in s->fault; only our own failures are returned. */
static int scan(struct proof_source *s, uint64_t wanted, struct dsdn_error *error)
{
    if (s->stale) go_back_to_covered(s);
    struct window *w = s->newest;
    if (!w || (s->scanned == w->cnt && !w->end.code)) return next_window(s, wanted, error);
    const uint64_t expected = s->seen.end ? s->seen.end : s->start;
    int rc = w->end.code;
    if (s->scanned < w->cnt) {
        const uint32_t at = s->scanned++;
        if (at + 8 < w->cnt) window_prefetch(&w->checks[at + 4], &w->checks[at + 8]);
        rc = blame(scan_proof(s, w->first + at, &w->checks[at], &s->fault), w->file, &s->fault);
    } else if (rc == DSDN_E_NOT_FOUND) {
        end_scan(s);
        rc = DSDN_OK;
    } else {
        s->fault = w->end;
    }
    if (rc && try_another_copy(s, expected, &s->fault)) rc = DSDN_OK;
    s->fault.code = rc;
    s->ended = s->ended || rc;
    return DSDN_OK;
}

static int scan_fault(const struct proof_source *s, struct dsdn_error *error)
{
    if (s->fault.code) *error = s->fault;
    return s->fault.code;
}

/* ---- the source ---- */

/* Heights below it may be given. */
static uint64_t ready_end(const struct proof_source *s)
{
    return s->concluded ? s->seen.trusted_end : s->stream->ops->replace ? s->covered : s->seen.end;
}

static struct dsdn_proof_check *check_at(struct window *w, uint64_t height)
{
    return w && height >= w->first && height - w->first < w->cnt ? &w->checks[height - w->first] : NULL;
}

static int give(struct proof_source *s, uint64_t height, struct dsdn_da_height *out, struct dsdn_error *error)
{
    drop_below(s, height);
    const struct dsdn_proof_check *c = check_at(s->oldest, height);
    if (!c || !c->proved) return verify_again(s, height, out, error);
    *out = c->blobs.height;
    out->step = c->step;
    return DSDN_OK;
}

static int get(struct height_source *source, uint64_t height, struct dsdn_da_height *out, struct dsdn_error *error)
{
    struct proof_source *s = (struct proof_source *)source;
    struct dsdn_error unused;
    int rc = DSDN_OK;
    if (!error) error = &unused;
    if (height > s->seen.end) windows_want_blobs(s->windows, height);
    while (!rc && !s->ended && !s->concluded && height >= ready_end(s)) rc = scan(s, height, error);
    if (rc) return rc;
    if (s->fault.code && !(s->options.stops_early && height < s->seen.trusted_end)) return scan_fault(s, error);
    if (height < s->seen.first || height >= ready_end(s)) return no_proof(height, error);
    rc = give(s, height, out, error);
    s->failed_at = rc ? height : 0;
    if (!rc && height >= s->given_end) s->given_end = height + 1;
    return rc;
}

/* If the height is wanted once more, its proof is read again. */
static void *take_blobs(struct height_source *source, const struct dsdn_da_height *given)
{
    struct dsdn_proof_check *c = check_at(((struct proof_source *)source)->oldest, given->height);
    if (!c || !c->proved || c->blobs.height.blobs != given->blobs) return NULL;
    void *memory = c->blobs.memory;
    c->blobs = (struct dsdn_height_blobs){.memory = NULL};
    c->proved = false;
    return memory;
}

/* Whether all heights of a closed period are trusted. */
static bool has_enough(const struct proof_source *s)
{
    return s->base.closed_below && s->seen.trusted_end >= s->given_end;
}

static int scan_the_rest(struct proof_source *s, struct dsdn_error *error)
{
    const uint64_t needed = s->failed_at >= s->given_end ? s->failed_at + 1 : s->given_end, from = s->seen.end;
    struct progress progress = {0};
    int rc = DSDN_OK;
    windows_want_blobs(s->windows, UINT64_MAX);
    if (s->stream->last > from + SEGMENT) progress_start(&progress, s->options.options, "reading headers", s->stream->last + 1 - from);
    while (!rc && !s->ended && !(s->options.stops_early && s->seen.trusted_end >= needed)) {
        rc = scan(s, UINT64_MAX, error);
        if (progress.options && !s->scanned && s->seen.end > from) progress_at(&progress, s->seen.end - from, AUDIT_NO_EVENTS);
    }
    if (progress.options) progress_hide(&progress);
    return rc || has_enough(s) ? rc : scan_fault(s, error);
}

static int conclude(struct height_source *source, int rc, struct da_facts *facts, uint64_t *trusted_end, struct dsdn_error *error)
{
    struct proof_source *s = (struct proof_source *)source;
    struct dsdn_error why = DSDN_ERROR_INIT;
    if (source->closed_below) s->failed_at = 0;
    if (source->closed_below && s->given_end > source->closed_below) s->given_end = source->closed_below;
    int failed = rc == DSDN_E_INTERRUPTED ? rc : scan_the_rest(s, &why);
    if (why.code && error) *error = why;
    *trusted_end = s->seen.trusted_end;
    if (failed) return failed;
    s->concluded = true;
    s->overran = s->given_end > *trusted_end;
    if (s->overran || (s->failed_at && s->failed_at >= *trusted_end)) rc = DSDN_OK;
    const bool has_untrusted_rest = s->ended && *trusted_end < s->seen.end && !has_enough(s);
    s->given_end = s->failed_at = 0;
    struct anchor met = s->options.pin;
    met.header.time_ms = s->seen.anchor_time_ms;
    if (*trusted_end && (s->seen.pinned || !met.header.height)) trust_anchor(&facts->trust, &met, clock_time());
    if (has_untrusted_rest) proof_source_explain(source, 0, facts);
    return rc;
}

int proof_source_scan_to(struct height_source *source, uint64_t height, struct dsdn_error *error)
{
    struct proof_source *s = (struct proof_source *)source;
    s->options.stops_early = true;
    s->base.closed_below = s->given_end = height + 1;
    const int rc = scan_the_rest(s, error);
    if (rc || s->seen.trusted_end > height) return rc;
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "the proofs do not link height %llu to the header of height %llu", (unsigned long long)height,
                     (unsigned long long)s->options.pin.header.height);
}

static void close_source(struct height_source *source)
{
    struct proof_source *s = (struct proof_source *)source;
    while (s->oldest) drop_oldest(s);
    windows_free(s->windows);
    proof_stream_close(s->stream);
    dsdn_celestia_audit_free(s->audit);
    dsdn_height_blobs_free(&s->blobs);
    dsdn_buffer_free(&s->marks);
    dsdn_buffer_free(&s->good);
    free(s);
}

void proof_source_result(const struct height_source *source, struct proofs_read *out)
{
    const struct proof_source *s = (const struct proof_source *)source;
    *out = (struct proofs_read){.first = s->seen.first, .end = s->seen.end, .trusted_end = s->seen.trusted_end, .hole = s->hole,
                                .time_ms = s->seen.time_ms, .overran = s->overran};
    memcpy(out->hash, s->seen.hash, 32);
    out->step_trusted = dsdn_celestia_audit_last_step(s->audit, &out->step_height, out->step_hash);
}

void proof_source_explain(const struct height_source *source, uint64_t proved, struct da_facts *facts)
{
    const struct proof_source *s = (const struct proof_source *)source;
    const unsigned long long first = s->seen.first, last = s->seen.end - 1, hole = first > s->start ? s->start : s->hole;
    const unsigned long long untrusted = s->seen.trusted_end > first ? s->seen.trusted_end : first;
    if (hole)
        (void)snprintf(facts->gap, sizeof facts->gap,
                       "height %llu has no proof, so height %llu and later heights are not linked to the trusted header", hole, untrusted);
    else if (untrusted <= last)
        (void)snprintf(facts->gap, sizeof facts->gap,
                       "heights %llu to %llu are not linked to the trusted header; look up the last one and pass --trusted-header %llu:HASH",
                       untrusted, last, last);
    else
        proofs_fall_short(first, last, proved, facts);
}

void proofs_fall_short(uint64_t first, uint64_t last, uint64_t proved, struct da_facts *facts)
{
    (void)snprintf(facts->gap, sizeof facts->gap, "the proofs cover heights %llu to %llu, which contain only %s", (unsigned long long)first,
                   (unsigned long long)last, COUNTED(proved, "batch", "batches"));
}

/* ---- saving: the audit's state | the marks | u8 from_start | a hash of these and of what the source was opened with ---- */

static void seal(const struct proof_source *s, const uint8_t *bytes, size_t len, uint8_t out[32])
{
    struct dsdn_sha256 hash;
    dsdn_tag_init(&hash, "dsdn/audit/proofs/1");
    dsdn_sha256_update(&hash, s->identity, 32);
    dsdn_sha256_update(&hash, &s->options.pin.header.height, 8);
    dsdn_sha256_update(&hash, s->options.pin.header.hash, 32);
    dsdn_sha256_update(&hash, bytes, len);
    dsdn_sha256_final(&hash, out);
}

int proof_source_save(const struct height_source *source, struct dsdn_buffer *out, struct dsdn_error *error)
{
    const struct proof_source *s = (const struct proof_source *)source;
    const bool mirrored = s->stream->ops->replace;
    if (s->fault.code && !mirrored) return DSDN_OK; /* the audit may have taken a part of the false proof */
    const struct dsdn_view state = mirrored ? (struct dsdn_view){s->good.bytes, s->good.len} : dsdn_celestia_audit_state(s->audit);
    const size_t at = out->len, marks_len = !mirrored ? s->marks.len : s->covered ? (s->covered - s->seen.first) / SEGMENT * 32 : 0;
    uint8_t hash[32];
    int rc = dsdn_buffer_add(out, state.bytes, state.len, error);
    if (!rc && marks_len) rc = dsdn_buffer_add(out, s->marks.bytes, marks_len, error);
    if (!rc) rc = dsdn_buffer_add(out, &(uint8_t){s->from_start && s->covered > s->start}, 1, error);
    if (rc) return rc;
    seal(s, out->bytes + at, out->len - at, hash);
    return dsdn_buffer_add(out, hash, 32, error);
}

static int restore(struct proof_source *s, struct dsdn_view saved, struct dsdn_error *error)
{
    const size_t state_len = dsdn_celestia_audit_state(s->audit).len;
    uint8_t hash[32];
    if (saved.len < state_len + 33) return DSDN_OK;
    seal(s, saved.bytes, saved.len - 32, hash);
    if (!dsdn_equal32(hash, saved.bytes + saved.len - 32) || !dsdn_celestia_audit_restore(s->audit, (struct dsdn_view){saved.bytes, state_len}))
        return DSDN_OK;
    dsdn_celestia_audit_result(s->audit, &s->seen);
    s->from_start = saved.bytes[saved.len - 33];
    s->covered = s->from_start && s->seen.signed_end > s->seen.trusted_end ? s->seen.signed_end : s->seen.trusted_end;
    windows_restart(s->windows, s->seen.end);
    return saved.len > state_len + 33 ? dsdn_buffer_add(&s->marks, saved.bytes + state_len, saved.len - state_len - 33, error) : DSDN_OK;
}

/* ---- opening ---- */

static int start(struct proof_source *s, const struct proof_source_options *o, struct dsdn_error *error)
{
    char chain_id[DSDN_CELESTIA_CHAIN_ID_MAX + 1] = "";
    struct dsdn_audit_options options = {.chain_id = chain_id, .pin_height = o->pin.header.height, .recall = recall, .self = s};
    memcpy(chain_id, o->genesis->event.da_chain_id.bytes, o->genesis->event.da_chain_id.len);
    memcpy(options.pin_hash, o->pin.header.hash, 32);
    memcpy(s->ns, o->genesis->event.da_namespace, sizeof s->ns);
    memcpy(s->identity, o->genesis->hash, 32);
    memcpy(s->start_hash, o->start ? o->start->hash : o->genesis->event.da_start_hash, 32);
    s->start = o->start ? o->start->height : o->genesis->event.da_start;
    int rc = dsdn_celestia_audit_new(&options, &s->audit, error);
    if (!rc) rc = windows_new(s->stream, s->ns, options_jobs(o->options), &s->windows, error);
    if (!rc) rc = restore(s, o->saved, error);
    if (rc) return rc;
    const struct dsdn_view state = dsdn_celestia_audit_state(s->audit);
    rc = dsdn_buffer_add(&s->good, state.bytes, state.len, error);
    while (!rc && !s->ended && !s->seen.end) rc = scan(s, 0, error);
    return rc ? rc : scan_fault(s, error);
}

int proof_source_open(const struct proof_source_options *o, struct proof_stream *stream, struct height_source **out, struct dsdn_error *error)
{
    static const struct height_source_ops ops = {.get = get, .take_blobs = take_blobs, .conclude = conclude, .close = close_source};
    struct dsdn_error unused;
    const size_t id_len = o->genesis->event.da_chain_id.len;
    const bool on_celestia = id_len && id_len <= DSDN_CELESTIA_CHAIN_ID_MAX;
    struct proof_source *s = on_celestia ? calloc(1, sizeof *s) : NULL;
    *out = NULL;
    if (!s) {
        proof_stream_close(stream);
        return on_celestia ? dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for an audit") : DSDN_OK;
    }
    s->base = (struct height_source){.ops = &ops};
    s->options = *o;
    s->stream = stream;
    s->fault = (struct dsdn_error)DSDN_ERROR_INIT;
    int rc = start(s, o, error ? error : &unused);
    if (rc || !s->seen.end) {
        close_source(&s->base);
        return rc;
    }
    s->base.last = stream->last ? stream->last : INT64_MAX;
    *out = &s->base;
    return DSDN_OK;
}
