/* stream_days.c: the proofs in a folder of days and its mirrors.
 *
 * Each height is read from the first copy that lists it and has not failed for that day, so the longest copy decides where the stream
 * ends.  A copy that fails becomes the last.  Copies may divide the heights into days differently.  A ledger's sequencer also has
 * the heights after its last day. */
#include "products/audit/heights/days.h"

#include "adapters/celestia/verify/keep.h"
#include "adapters/celestia/verify/proof.h"
#include "adapters/days/read/proof_sections.h"
#include "adapters/days/read/recent.h"
#include "products/audit/derive/celestia.h"
#include "products/audit/decide/words.h"
#include "log/archive_unhashed.h"
#include "net/clock.h"
#include "statemachine/catalogue_name.h"

#include <inttypes.h>
#include <stdlib.h>

enum { COPIES_MAX = 1 + AUDIT_LIST_MAX, TRANSFERS = 3 };

enum day_state { UNREAD, READ, FAILED };

struct copy {
    struct mirror mirror;
    uint8_t *states;       /* enum day_state, for each day of its index */
    struct dsdn_error why; /* its last failure */
};

struct transfer {
    struct copy *copy;
    const struct day *day;
    struct mirror_file file;
    uint64_t pulled; /* bytes */
};

struct days {
    struct proof_stream base;
    const struct audit_options *options;
    uint8_t genesis[32];
    struct copy copies[COPIES_MAX], *order[COPIES_MAX];
    uint32_t copy_cnt;
    uint64_t days_last; /* the last height of the last day */
    struct recent recent;
    struct dsdn_buffer signed_proof; /* a recent one with its step */
    struct transfer transfers[TRANSFERS]; /* a ring: the day that is being read, and those after it */
    uint32_t head, transfer_cnt;
    uint64_t turned_ms;
    const struct day *repeated; /* the last one that was downloaded a second time */
    uint64_t start;  /* the first height of the stream */
    uint64_t wanted; /* the height that `next` gives */
    struct stored_proof probed; /* of height `start`, which days_stream_skip has read; height 0: none */

    /* The day that is being read. */
    struct dsdn_archive_scan *scan;
    struct proof_sections sections;
    uint64_t height; /* whose proof comes next in it */
};

/* ---- copies ---- */

static uint8_t *state_of(const struct copy *c, const struct day *day)
{
    return &c->states[day - c->mirror.index.days];
}

static const struct day *day_with(const struct copy *c, uint64_t height)
{
    const struct day *day = days_index_find(&c->mirror.index, height);
    return day && day->first <= height ? day : NULL;
}

static struct copy *choose(const struct days *s, uint64_t height)
{
    for (uint32_t i = 0; i < s->copy_cnt; i++) {
        const struct day *day = day_with(s->order[i], height);
        if (day && *state_of(s->order[i], day) < FAILED) return s->order[i];
    }
    return NULL;
}

static void warn(const struct days *s, const struct dsdn_error *why, const char *then)
{
    const struct audit_options *o = s->options;
    char text[1024];
    dsdn_error_format(why, text, sizeof text);
    if (o->progress) o->progress(o->self, NULL);
    fprintf(o->err, "dsdn-replay: warning: %s; %s\n", text, then);
}

static void give_up(struct days *s, struct copy *c, const struct day *day, uint64_t height, const struct dsdn_error *why)
{
    const bool missing = why->code == DSDN_E_NOT_FOUND;
    *state_of(c, day) = FAILED;
    dsdn_fail(&c->why, missing ? DSDN_E_INCOMPLETE : why->code, "day %s, height %" PRIu64 ", from %.120s: %.220s", day->date, height,
              c->mirror.name, why->message);
    for (uint32_t i = 0; i + 1 < s->copy_cnt; i++)
        if (s->order[i] == c) s->order[i] = s->order[i + 1], s->order[i + 1] = c;
    if (choose(s, height)) warn(s, &c->why, "trying another mirror");
}

/* ---- transfers ---- */

static struct transfer *transfer_at(struct days *s, uint32_t i)
{
    return &s->transfers[(s->head + i) % TRANSFERS];
}

static void end_transfer(struct days *s)
{
    proof_sections_close(&s->sections);
    dsdn_archive_scan_close(s->scan);
    s->scan = NULL;
    mirror_file_close(&transfer_at(s, 0)->file);
    s->head++;
    s->transfer_cnt--;
}

static void end_transfers(struct days *s)
{
    while (s->transfer_cnt) end_transfer(s);
}

static int begin_transfers(struct days *s, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    while (!rc && s->transfer_cnt < TRANSFERS) {
        const uint64_t height = s->transfer_cnt ? transfer_at(s, s->transfer_cnt - 1)->day->last + 1 : s->wanted;
        struct copy *c = choose(s, height);
        if (!c) break;
        struct transfer *t = transfer_at(s, s->transfer_cnt);
        *t = (struct transfer){.copy = c, .day = day_with(c, height)};
        rc = mirror_file_open(&t->file, &c->mirror, t->day, error);
        s->transfer_cnt += !rc;
    }
    return rc;
}

static void turn_transfers(struct days *s)
{
    const uint64_t now = clock_ticks();
    if (now == s->turned_ms) return;
    s->turned_ms = now;
    for (uint32_t i = 0; i < s->transfer_cnt; i++)
        if (transfer_at(s, i)->file.download) download_turn(transfer_at(s, i)->file.download);
}

static int read_fully(struct days *s, struct mirror_file *file, uint8_t *bytes, size_t len, struct dsdn_error *error)
{
    for (size_t got = 0; len; bytes += got, len -= got) {
        if (options_stopped(s->options)) return dsdn_fail(error, DSDN_E_INTERRUPTED, "interrupted at height %" PRIu64, s->wanted);
        if (file->download) turn_transfers(s);
        int rc = mirror_file_read(file, bytes, len, &got, error);
        if (rc) return rc;
    }
    return DSDN_OK;
}

static int pull(void *self, void *bytes, size_t len, struct dsdn_error *error)
{
    struct transfer *t = transfer_at(self, 0);
    if (len > t->day->bytes - t->pulled)
        return dsdn_fail(error, DSDN_E_MALFORMED, "the archive is longer than the %" PRIu64 " bytes that the index lists", t->day->bytes);
    t->pulled += len;
    int rc = read_fully(self, &t->file, bytes, len, error);
    return rc == DSDN_E_NOT_FOUND && t->pulled > len ? dsdn_fail(error, DSDN_E_TRUNCATED, "the file has disappeared") : rc;
}

/* ---- one day ---- */

static int open_day(struct days *s, struct transfer *t, struct dsdn_error *error)
{
    uint8_t genesis[32];
    s->height = t->day->first;
    *state_of(t->copy, t->day) = READ;
    int rc = dsdn_archive_scan_open(pull, s, t->file.name, genesis, &s->scan, error);
    if (!rc) dsdn_archive_scan_skip_hashes(s->scan); /* Celestia's headers authenticate the proofs and their order */
    if (!rc) proof_sections_open_scan(&s->sections, s->scan);
    return rc || dsdn_equal32(genesis, s->genesis) ? rc : dsdn_fail(error, DSDN_E_WRONG_GENESIS, "the file belongs to another network");
}

/* The last proof of a day is given after the footer has been checked. */
static int read_proof(struct days *s, const struct day *day, struct dsdn_view *proof, struct dsdn_error *error)
{
    struct proof_entry e;
    int rc = proof_sections_peek(&s->sections, &e.height, error);
    if (rc == DSDN_E_NOT_FOUND) return dsdn_fail(error, DSDN_E_INCOMPLETE, "the file ends before height %" PRIu64, s->height);
    if (rc) return rc;
    if (e.height != s->height)
        return dsdn_fail(error, DSDN_E_CHAIN, "the file has height %" PRIu64 " in place of height %" PRIu64, e.height, s->height);
    s->sections.looks_ahead = s->height == day->last;
    rc = proof_sections_next(&s->sections, &e, error);
    if (!rc) *proof = e.proof;
    if (rc || s->height < day->last || !s->sections.pending) return rc;
    return dsdn_fail(error, DSDN_E_CHAIN, "the file goes on after the last height that the index lists");
}

static int read_wanted(struct days *s, struct stored_proof *out, struct dsdn_error *error)
{
    struct transfer *t = transfer_at(s, 0);
    int rc = s->scan ? DSDN_OK : open_day(s, t, error);
    *out = (struct stored_proof){.height = s->wanted, .file = t->file.name};
    for (; !rc && s->height <= s->wanted; s->height++) rc = read_proof(s, t->day, &out->proof, error);
    return rc;
}

/* In the form of a day's proofs, which contain their steps. */
static int read_recent(struct days *s, struct stored_proof *out, struct dsdn_error *error)
{
    struct dsdn_view proof, step;
    int rc = recent_read(&s->recent, s->wanted, &proof, &step, error);
    if (!rc) rc = dsdn_proof_set_steps(proof, step, step.len != 0, &s->signed_proof, error);
    if (rc) return rc;
    *out = (struct stored_proof){.height = s->wanted++, .proof = {s->signed_proof.bytes, s->signed_proof.len}, .file = s->recent.mirror->name};
    return DSDN_OK;
}

/* ---- the end ---- */

/* No copy gives the wanted height. */
static int explain_end(struct days *s, struct dsdn_error *error)
{
    for (uint32_t i = 0; i < s->copy_cnt; i++) {
        const struct copy *c = s->order[i];
        const struct day *day = days_index_find(&c->mirror.index, s->wanted);
        if (!day) continue;
        if (day->first > s->wanted)
            return dsdn_fail(error, DSDN_E_INCOMPLETE, "the index of %.200s lacks heights %" PRIu64 " to %" PRIu64 ", before day %s",
                             c->mirror.name, s->wanted, day->first - 1, day->date);
        return *error = c->why, error->code;
    }
    return dsdn_fail(error, DSDN_E_NOT_FOUND, "no day has height %" PRIu64, s->wanted);
}

/* ---- the stream ---- */

/* The file may have been replaced between two parts of its transfer, so it gets a second one. */
static void fail_transfer(struct days *s, const struct transfer *t, struct dsdn_error *why)
{
    if (t->file.download && download_is_joined(t->file.download) && dsdn_error_exit(why->code) != 2 && s->repeated != t->day) {
        s->repeated = t->day;
        return;
    }
    (void)mirror_file_blame(&t->file, why); /* the code stays in *why */
    give_up(s, t->copy, t->day, s->wanted, why);
}

static int next(struct proof_stream *stream, struct stored_proof *out, struct dsdn_error *error)
{
    struct days *s = (struct days *)stream;
    struct dsdn_error why = DSDN_ERROR_INIT;
    int rc;
    *out = s->probed;
    s->probed.height = 0;
    if (out->height) return DSDN_OK;
    if (s->transfer_cnt && s->wanted > transfer_at(s, 0)->day->last) end_transfer(s);
    if (s->wanted > s->days_last && s->wanted <= s->recent.last) return read_recent(s, out, error);
    while (!(rc = begin_transfers(s, &why)) && s->transfer_cnt) {
        rc = read_wanted(s, out, &why);
        if (!rc) return s->wanted++, DSDN_OK;
        const struct transfer *t = transfer_at(s, 0);
        const bool is_ours = rc == DSDN_E_INTERRUPTED || rc == DSDN_E_NO_MEMORY;
        if (!is_ours) fail_transfer(s, t, &why);
        end_transfers(s);
        if (is_ours) break;
    }
    if (!rc) rc = explain_end(s, &why);
    return fail_as(rc, &why, error);
}

static int seek(struct proof_stream *stream, uint64_t height, struct dsdn_error *error)
{
    struct days *s = (struct days *)stream;
    (void)error;
    s->probed.height = 0;
    if (s->transfer_cnt && height != s->wanted && (height < s->wanted || height > transfer_at(s, 0)->day->last)) end_transfers(s);
    s->wanted = height > s->start ? height : s->start;
    return DSDN_OK;
}

static bool replace(struct proof_stream *stream, uint64_t height, const struct dsdn_error *why)
{
    struct days *s = (struct days *)stream;
    bool found = false;
    for (uint32_t i = 0; i < s->copy_cnt; i++) {
        const struct day *day = day_with(&s->copies[i], height);
        if (!day || *state_of(&s->copies[i], day) != READ) continue;
        give_up(s, &s->copies[i], day, height, why);
        if (!choose(s, height)) warn(s, &s->copies[i].why, "no other mirror has that day");
        found = true;
    }
    if (found) end_transfers(s);
    return found && choose(s, height);
}

static void close_days(struct proof_stream *stream)
{
    struct days *s = (struct days *)stream;
    end_transfers(s);
    for (uint32_t i = 0; i < s->copy_cnt; i++) {
        mirror_close(&s->copies[i].mirror);
        free(s->copies[i].states);
    }
    recent_close(&s->recent);
    dsdn_buffer_free(&s->signed_proof);
    free(s);
}

/* ---- opening ---- */

static bool is_stopped(const void *options)
{
    return options_stopped(options);
}

static void tell_of_retries(const void *self, const char *trouble)
{
    const struct audit_options *options = self;
    (void)fprintf(options->err, "dsdn-replay: the mirror fails (%s); retrying until --timeout\n", trouble);
}

struct mirror_patience days_patience(const struct audit_options *options)
{
    return (struct mirror_patience){celestia_timeout_ms(options), is_stopped, options->quiet ? NULL : tell_of_retries, options};
}

/* It also reads the genesis, if there is none yet. */
static int open_mirror(struct mirror *m, const char *name, const struct audit_options *options, struct dsdn_genesis *genesis, struct dsdn_error *error)
{
    const struct mirror_patience patience = days_patience(options);
    const bool alone = !options->mirror.cnt, takes_genesis = !genesis->bytes;
    int rc = mirror_open(m, name, alone, &patience, error);
    if (alone && mirror_is_url(name) && (rc == DSDN_E_NOT_FOUND || rc == DSDN_E_IO || rc == DSDN_E_FORMAT)) {
        const size_t len = strlen(error->message);
        (void)snprintf(error->message + len, sizeof error->message - len, "; if this is a Celestia node, write celestia:%.200s and add --genesis FILE",
                       name);
    }
    if (!rc && takes_genesis) rc = mirror_read_genesis(m, genesis, error);
    if (rc) return rc;
    if (alone) m->server.attempts = 0; /* requests for days are repeated until the timeout */
    rc = mirror_check_network(m, genesis->hash, error);
    if (!rc && takes_genesis) rc = require_genesis(options, genesis->hash, m->name, error);
    if (rc && takes_genesis) dsdn_genesis_free(genesis);
    return rc;
}

static int add_copy(struct days *s, const char *name, struct dsdn_genesis *genesis, struct dsdn_error *error)
{
    struct copy *c = &s->copies[s->copy_cnt];
    int rc = open_mirror(&c->mirror, name, s->options, genesis, error);
    if (!rc && !(c->states = calloc(c->mirror.index.cnt + 1, 1))) rc = dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for an index of days");
    if (rc) return mirror_close(&c->mirror), rc;
    s->order[s->copy_cnt++] = c;
    if (days_index_last(&c->mirror.index) > s->base.last) s->base.last = days_index_last(&c->mirror.index);
    return DSDN_OK;
}

/* Fails only if none can be read, with the reason of the last. */
static int add_copies(struct days *s, const char *name, struct dsdn_genesis *genesis, struct dsdn_error *error)
{
    const struct audit_list *mirrors = &s->options->mirror;
    for (uint32_t i = 0; i <= mirrors->cnt; i++) {
        struct dsdn_error why = DSDN_ERROR_INIT;
        int rc = add_copy(s, i ? mirrors->items[i - 1] : name, genesis, &why);
        if (rc == DSDN_E_USAGE || rc == DSDN_E_INTERRUPTED || (rc && i == mirrors->cnt && !s->copy_cnt)) return fail_as(rc, &why, error);
        if (rc) warn(s, &why, "this mirror is not used");
    }
    return DSDN_OK;
}

static void warn_of_unlisted_days(const struct days *s)
{
    for (uint32_t i = 0; i < s->copy_cnt; i++) {
        const struct mirror *m = &s->copies[i].mirror;
        struct dsdn_error why = DSDN_ERROR_INIT;
        if (!*m->unlisted.date || days_index_last(&m->index) < s->base.last) continue;
        dsdn_fail(&why, DSDN_E_INCOMPLETE, "%.200s has day %s, but its index ends before it", m->name, m->unlisted.date);
        warn(s, &why, "the index is stale or cut off, and only the days that it lists are read");
    }
}

static void add_recent(struct days *s, struct dsdn_view profile)
{
    const size_t len = strlen(DSDN_CATALOGUE_PREFIX);
    const bool is_ledger = profile.len >= len && memcmp(profile.bytes, DSDN_CATALOGUE_PREFIX, len) == 0;
    s->days_last = s->base.last;
    for (uint32_t i = 0; is_ledger && i < s->copy_cnt && !s->recent.last; i++)
        if (recent_open(&s->recent, &s->copies[i].mirror, s->days_last)) s->base.last = s->recent.last;
}

/* Looks for a signed height shortly below this one, which saves reading the day before.  Other copies may have signed other heights. */
static bool start_within_day(struct days *s, uint64_t height)
{
    enum { BELOW = 512 }; /* twice the distance between a coordinator's steps */
    const struct day *day = s->copy_cnt == 1 ? day_with(s->copies, height) : NULL;
    struct stored_proof proof;
    if (!day || day->last == height || height <= s->start) return false;
    (void)seek(&s->base, height - day->first > BELOW ? height - BELOW : day->first, NULL);
    while (s->wanted <= height && !next(&s->base, &proof, NULL)) {
        if (!dsdn_celestia_proof_has_own_step(proof.proof)) continue;
        s->probed = proof;
        s->start = proof.height;
        return true;
    }
    (void)seek(&s->base, s->start, NULL);
    return false;
}

/* The last height of a day is signed. */
void days_stream_skip(struct proof_stream *stream, uint64_t height)
{
    struct days *s = (struct days *)stream;
    uint64_t found = s->recent.last && height > s->days_last ? s->days_last : height;
    if (start_within_day(s, height)) return;
    for (uint32_t i = 0; i < s->copy_cnt; i++) {
        const struct day *day = day_with(&s->copies[i], height);
        if (day && day->last > height && day->first <= found) found = day->first - 1;
    }
    if (found > s->start) s->wanted = s->start = found;
}

uint64_t days_stream_last_by(const struct proof_stream *stream, uint64_t time_ms)
{
    const struct days_index *index = &((const struct days *)stream)->order[0]->mirror.index;
    char date[VERDICT_DATE_CAP];
    uint64_t last = 0;
    (void)verdict_date(time_ms + 1, date);
    for (size_t i = 0; i < index->cnt && strncmp(index->days[i].date, date, DAY_DATE_LEN) < 0; i++) last = index->days[i].last;
    return last;
}

int days_stream_open(const char *name, const struct audit_options *options, struct dsdn_genesis *wanted, struct proof_stream **out,
                     struct dsdn_error *error)
{
    struct dsdn_genesis unwanted, *genesis = wanted ? wanted : &unwanted;
    static const struct proof_stream_ops ops = {.next = next, .seek = seek, .replace = replace, .close = close_days};
    struct days *s = calloc(1, sizeof *s);
    *out = NULL;
    *genesis = (struct dsdn_genesis){0};
    if (!s) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
    s->base.ops = &ops;
    s->options = options;
    int rc = options->genesis && !genesis_is_hash(options->genesis) ? genesis_given_file(options->genesis, genesis, error) : DSDN_OK;
    if (!rc) rc = add_copies(s, name, genesis, error);
    if (!rc && genesis_is_hash(options->genesis)) rc = require_genesis(options, genesis->hash, name, error);
    if (rc) return close_days(&s->base), dsdn_genesis_free(genesis), rc;
    add_recent(s, genesis->event.profile);
    memcpy(s->genesis, genesis->hash, 32);
    s->wanted = s->start = genesis->event.da_start;
    if (wanted) warn_of_unlisted_days(s);
    if (!wanted) dsdn_genesis_free(genesis);
    *out = &s->base;
    return DSDN_OK;
}
