#include "sinks/fallback/witness.h"

#include "log/fork_choice.h"
#include "log/text/paths.h"
#include "log/witness_clock.h"
#include "sinks/fallback/admit.h"
#include "sinks/fallback/past.h"
#include "sinks/fallback/takeover.h"
#include "sinks/publish/genuine.h"
#include "statemachine/engine.h"
#include "statemachine/system.h"

#include <stdlib.h>

enum {
    READ_BYTES = 1 << 20,   /* of an answer, unless one batch is longer */
    READ_MS = 16 << 10,     /* bytes of a ms that readers get, all together, in the long run ... */
    READ_MOST = 64 << 20,   /* ... and at once */
    READERS = 64,           /* whose share is known: those that read most */
    BLOCK_MS = 30000,       /* what a block takes beyond it is no silence of the authority */
    LIVE_MS = 5 * 60 * 1000 /* a primary whose newest block is older has stopped */
};

struct reader {
    uint64_t from, bytes; /* of read_bytes */
};

struct dsdn_witness {
    struct dsdn_witness_options options;
    struct dsdn_prepared prepared;
    struct dsdn_buffer buffer;
    uint8_t tip[32];   /* the applied head ... */
    uint64_t tip_since; /* ... and the primary's time when it became that */
    struct dsdn_origin newest; /* header, at the last turn */
    bool live, away;
    struct dsdn_past past;
    uint64_t read_bytes, read_ms; /* what readers got, less what they may have had by then */
    struct reader readers[READERS];
    struct dsdn_witness_stats stats;
    uint64_t full_at; /* stats.full: the log's next batch then */
};

struct dsdn_witness *dsdn_witness_new(const struct dsdn_witness_options *options)
{
    struct dsdn_witness *w = calloc(1, sizeof *w);
    if (!w) return NULL;
    w->options = *options;
    if (!w->options.read_most) w->options.read_most = READ_MOST;
    w->past = (struct dsdn_past){
        .genesis = options->genesis, .key = options->key, .follow = options->follow, .signer = options->signer};
    return w;
}

void dsdn_witness_free(struct dsdn_witness *w)
{
    if (!w) return;
    dsdn_prepared_free(&w->prepared);
    dsdn_buffer_free(&w->buffer);
    free(w);
}

static const struct dsdn_state *state_of(const struct dsdn_witness *w)
{
    return dsdn_engine_state(dsdn_follow_engine(w->options.follow));
}

void dsdn_witness_stats(const struct dsdn_witness *w, struct dsdn_witness_stats *stats)
{
    *stats = w->stats;
    stats->from = w->past.from;
    if (w->past.from > dsdn_head(state_of(w))->sequence) stats->past = w->past.why;
}

/* Which set certifies the batch `sequence`, if the key belongs to it: behind a change of the set old batches are the old one's. */
static bool member_of(const struct dsdn_witness *w, uint64_t sequence, uint32_t *set)
{
    static const enum dsdn_signer_set_kind kinds[] = {DSDN_SET_QUORUM, DSDN_SET_EMERGENCY};
    struct dsdn_signer_set members;
    for (int k = 0; k < 2; k++) {
        if (!dsdn_follow_signers_of(w->options.follow, sequence, kinds[k], set, &members)) continue;
        for (uint32_t i = 0; i < members.count; i++)
            if (dsdn_equal32(members.members + 32 * (size_t)i, w->options.key->public_key)) return true;
    }
    return false;
}

bool dsdn_witness_member(const struct dsdn_witness *w, uint32_t *set)
{
    return member_of(w, dsdn_head(state_of(w))->sequence, set);
}

/* ---- signing ---- */

/* The log has this very batch, as applied or from before a restart. */
static int is_in_log(struct dsdn_witness *w, const struct dsdn_batch *batch, bool *there, struct dsdn_error *error)
{
    struct dsdn_store *store = dsdn_follow_store(w->options.follow);
    struct dsdn_store_info info;
    struct dsdn_position position;
    *there = false;
    dsdn_store_info(store, &info);
    if (batch->header.sequence >= info.next_sequence || batch->header.sequence < info.first_sequence) return DSDN_OK;
    int rc = batch->header.sequence >= info.durable_next ? dsdn_store_sync(store, error) : DSDN_OK;
    if (!rc) rc = dsdn_store_position(store, batch->header.sequence, &position, error);
    if (rc) return rc;
    *there = dsdn_equal32(position.hash, batch->hash);
    return DSDN_OK;
}

/* All that the primary held up to the origin of both was taken by batches before: nothing of it is needed to judge this
 * one.  So it goes when the primary is away and this program was restarted. */
static bool stands_still(const struct dsdn_sys_row_head *head, const struct dsdn_header *h)
{
    return h->origin.height == head->origin_height && head->cursor_height == head->origin_height &&
           head->cursor_index == DSDN_CURSOR_END && h->cursor.height == head->cursor_height &&
           h->cursor.blob_index == head->cursor_index;
}

/* The newest blocks before an outage may be known to the authority alone.  Nobody can read them now, and it may sign no other
 * batch: whether it told the truth about them shows when the primary is back. */
static bool cannot_be_read(struct dsdn_witness *w, const struct dsdn_header *h)
{
    struct dsdn_follow_status log;
    dsdn_follow_status(w->options.follow, &log);
    return w->away && h->origin.height <= log.newest.height + (uint64_t)DSDN_SETTING(state_of(w), origin_lag_max) / 2;
}

/* Judges by the state alone.  A takeover has no publisher: the sequencer takes it only with the certificate that is
 * being made here. */
static int judge_alone(struct dsdn_witness *w, const struct dsdn_batch *batch, struct dsdn_error *error)
{
    struct dsdn_prepared *p = &w->prepared;
    struct dsdn_engine *engine = dsdn_follow_engine(w->options.follow);
    bool takeover = dsdn_zero32(batch->header.publisher);
    int rc = dsdn_admit_batch(engine, batch, error);
    if (!rc) rc = dsdn_prepare(p, w->options.catalogue, dsdn_engine_seed(engine), batch->bytes, batch->len, error);
    if (!rc) rc = dsdn_prepare_hashes(&p, 1, DSDN_CHECK_BODY | DSDN_CHECK_SIGNATURES, error);
    if (!rc) rc = dsdn_prepare_signatures(p, !takeover, 0, UINT32_MAX, NULL, error);
    for (uint32_t i = 0; !rc && !takeover && i < p->bundle_cnt; i++)
        if (p->bundles[i].bundle.kind == DSDN_BUNDLE_DIRECT)
            rc = dsdn_fail(error, DSDN_E_DIRECT, "a forced-inclusion transaction that is not on the DA layer");
    return rc ? rc : dsdn_engine_judge(engine, p, &dsdn_certificate_verified, error);
}

/* Would the batch be applied here?  SIGNED: yes. */
static enum dsdn_witness_answer judge(struct dsdn_witness *w, const struct dsdn_batch *batch, uint64_t time_ms,
                                      int *rc, struct dsdn_error *why)
{
    const struct dsdn_sys_row_head *head = dsdn_head(state_of(w));
    struct dsdn_place place = {.source = DSDN_FOLLOW_QUORUM, .height = batch->header.sequence};
    enum dsdn_verdict verdict;
    bool known;
    if ((*rc = is_in_log(w, batch, &known, why))) return DSDN_ANSWER_REFUSED;
    if (known) return DSDN_ANSWER_SIGNED; /* it was applied, perhaps before a restart */
    if (batch->header.sequence < head->sequence) {
        dsdn_fail(why, DSDN_E_CHAIN, "this member has a different batch with this sequence number");
        return DSDN_ANSWER_REFUSED;
    }
    if (batch->header.sequence > head->sequence || !dsdn_equal32(batch->header.prev, head->batch_hash)) {
        dsdn_fail(why, DSDN_E_AGAIN, "this validator expects batch %llu next", (unsigned long long)head->sequence);
        return DSDN_ANSWER_WAITS;
    }
    /* An old one is good: the authority signed it and may sign no other, however long nobody could certify it. */
    if (batch->header.time_ms > time_ms + DSDN_CLOCK_SLACK_MS) {
        dsdn_fail(why, DSDN_E_TIME, "the batch's time is more than two minutes ahead of this member's clock");
        return DSDN_ANSWER_REFUSED;
    }
    if (dsdn_zero32(batch->header.publisher) || stands_still(head, &batch->header))
        return judge_alone(w, batch, why) ? DSDN_ANSWER_REFUSED : DSDN_ANSWER_SIGNED;
    *rc = dsdn_follow_blob(w->options.follow, &place, batch->bytes, batch->len, &verdict, why);
    if (*rc) return DSDN_ANSWER_REFUSED;
    enum dsdn_validity said = dsdn_sequencer_validity(dsdn_follow_sequencer(w->options.follow), batch->hash);
    if (said == DSDN_VALID) return DSDN_ANSWER_SIGNED;
    if (said == DSDN_UNJUDGED && (verdict == DSDN_BLOB_ACCEPTED || verdict == DSDN_BLOB_DUPLICATE)) {
        if (cannot_be_read(w, &batch->header) && !judge_alone(w, batch, why)) return DSDN_ANSWER_SIGNED;
        dsdn_fail(why, DSDN_E_AGAIN, "this validator has not read the DA layer up to height %llu",
                  (unsigned long long)batch->header.origin.height);
        return DSDN_ANSWER_WAITS;
    }
    if (!why->code) dsdn_fail(why, DSDN_E_CHAIN, "%s", dsdn_verdict_text(verdict));
    return DSDN_ANSWER_REFUSED;
}

/* Has the batch behind the head a certificate?  After a restart it may be in the log alone.  Certificates of other branches, which
 * are kept until their sequence settles, say nothing. */
static bool certified(struct dsdn_witness *w)
{
    const struct dsdn_sys_row_head *head = dsdn_head(state_of(w));
    struct dsdn_record record;
    struct dsdn_header header;
    uint8_t hash[32];
    if (dsdn_sequencer_certified(dsdn_follow_sequencer(w->options.follow))) return true;
    if (dsdn_store_read(dsdn_follow_store(w->options.follow), head->sequence, &w->buffer, &record, NULL) ||
        dsdn_header_decode(record.batch, record.len, &header, NULL) || !dsdn_equal32(header.prev, head->batch_hash))
        return false;
    dsdn_batch_hash(record.batch, hash);
    return record.certificate.len || dsdn_shelf_find(w->options.shelf, head->sequence, hash).len;
}

/* Anybody can ask for a takeover, and only one is signed for a sequence.  So it is the one that the operator wants, and behind a batch
 * that stays: on a branch that loses, the sequence could never have another. */
static int judge_heir(struct dsdn_witness *w, const struct dsdn_batch *batch, uint64_t settled, struct dsdn_error *why)
{
    uint8_t heir[32];
    struct dsdn_view wanted;
    if (!w->options.heir || !w->options.heir(w->options.self, heir))
        return dsdn_fail(why, DSDN_E_AUTHORITY, "the validator's operator has not agreed to a new sequencer "
                                                "(dsdn-validator agree)");
    if (settled < batch->header.sequence)
        return dsdn_fail(why, DSDN_E_AUTHORITY,
                         "batch %llu is not final yet; if it is missing from the DA layer, a coordinator with "
                         "--fallback will backfill it",
                         (unsigned long long)batch->header.sequence - 1);
    struct dsdn_batch_builder *builder = dsdn_batch_builder_new();
    int rc = builder ? dsdn_takeover_make(w->options.follow, w->options.genesis, heir, builder, &wanted, why)
                     : dsdn_fail(why, DSDN_E_NO_MEMORY, "no memory for a batch");
    if (!rc && memcmp(wanted.bytes, batch->bytes, DSDN_HEADER_LEN) != 0)
        rc = dsdn_fail(why, DSDN_E_AUTHORITY, "the validator's operator has agreed to a different failover "
                                              "(dsdn-validator agree)");
    dsdn_batch_builder_free(builder);
    return rc;
}

static enum dsdn_witness_answer sign(struct dsdn_witness *w, struct dsdn_view body, uint64_t time_ms,
                                     struct dsdn_answered *a, uint8_t signature[64], int *rc, struct dsdn_error *why)
{
    const struct dsdn_state *s = state_of(w);
    struct dsdn_batch batch;
    struct dsdn_follow_status log;
    enum dsdn_signer_answer may;
    if (dsdn_batch_decode(body.bytes, body.len, &batch, why)) return DSDN_ANSWER_REFUSED;
    if (!member_of(w, batch.header.sequence, &a->set)) {
        dsdn_fail(why, DSDN_E_AUTHORITY, "this key is not in the current quorum set");
        return DSDN_ANSWER_REFUSED;
    }
    enum dsdn_witness_answer said = judge(w, &batch, time_ms, rc, why);
    if (*rc || said != DSDN_ANSWER_SIGNED) return said;
    /* The verdict may be about an earlier copy with the same header, and these bytes are what gets stored. */
    if (dsdn_genuine_batch(&batch, why) || !dsdn_past_allows(&w->past, &batch, why)) return DSDN_ANSWER_REFUSED;
    dsdn_follow_status(w->options.follow, &log);
    bool takeover = dsdn_zero32(batch.header.publisher);
    if (takeover && batch.header.sequence == log.next && judge_heir(w, &batch, log.settled, why)) return DSDN_ANSWER_REFUSED;
    struct dsdn_signer_facts facts = {.complete = log.complete,
                                      .origin_lag_max = (uint64_t)DSDN_SETTING(s, origin_lag_max),
                                      .certificate = takeover && certified(w),
                                      .primary_live = w->live,
                                      .quiet_ms = log.newest.time_ms > w->tip_since ? log.newest.time_ms - w->tip_since : 0,
                                      .authority_timeout = (uint64_t)DSDN_SETTING(s, authority_timeout_ms)};
    *rc = dsdn_signer_vouch(w->options.signer, &batch, a->set, &facts, &may, signature, why);
    if (*rc) return DSDN_ANSWER_REFUSED;
    if (may != DSDN_SIGN_REFUSE) return DSDN_ANSWER_SIGNED;
    if (takeover && (!facts.primary_live || facts.certificate || facts.quiet_ms < facts.authority_timeout))
        dsdn_fail(why, DSDN_E_AUTHORITY,
                  "the sequencer has not timed out: it has been silent for %llu s of DA time, and the timeout is %llu s",
                  (unsigned long long)facts.quiet_ms / 1000, (unsigned long long)facts.authority_timeout / 1000);
    else
        dsdn_fail(why, DSDN_E_EQUIVOCATION, "this validator signed a different batch with this sequence number, or that "
                                            "batch is already final");
    return DSDN_ANSWER_REFUSED;
}

/* What the quorum has to agree to beside batches. */
enum dsdn_witness_answer dsdn_witness_approve(struct dsdn_witness *w, struct dsdn_view body, uint64_t time_ms, uint8_t signature[64],
                                              struct dsdn_error *why)
{
    const struct dsdn_sys_row_head *head = dsdn_head(state_of(w));
    struct dsdn_follow_status log;
    struct dsdn_signer_set set;
    uint32_t id;
    dsdn_follow_status(w->options.follow, &log);
    if (!dsdn_follow_signers(w->options.follow, DSDN_SET_QUORUM, &id, &set)) {
        dsdn_fail(why, DSDN_E_AUTHORITY, "the network has no quorum set");
        return DSDN_ANSWER_REFUSED;
    }
    struct dsdn_approver a = {.genesis = w->options.genesis,
                              .key = w->options.key,
                              .state = state_of(w),
                              .needed = dsdn_quorum_needed(set.count, set.percent),
                              .time_ms = time_ms,
                              .away = w->away,
                              .read = log.newest.height < head->origin_height ? head->origin_height : log.newest.height,
                              .next = log.next,
                              .included = log.included,
                              .agreed = w->options.agreed,
                              .heir = w->options.heir,
                              .self = w->options.self};
    enum dsdn_witness_answer answer = dsdn_approve(&a, body, signature, why);
    if (answer == DSDN_ANSWER_SIGNED && w->options.authored && dsdn_equal32(body.bytes + DSDN_BUNDLE_AT_AUTHOR, a.key->public_key))
        w->options.authored(w->options.self);
    return answer;
}

/* ---- keeping ---- */

static enum dsdn_witness_answer keep(struct dsdn_witness *w, struct dsdn_view body, int *rc, struct dsdn_error *why)
{
    struct dsdn_certificate certificate;
    struct dsdn_batch batch;
    enum dsdn_verdict verdict;
    bool known;
    if (dsdn_certified_decode(body.bytes, body.len, &certificate, &batch, why)) return DSDN_ANSWER_REFUSED;
    struct dsdn_place place = {.source = DSDN_FOLLOW_QUORUM, .height = batch.header.sequence};
    *rc = dsdn_follow_blob(w->options.follow, &place, body.bytes, body.len, &verdict, why);
    if (!*rc) *rc = is_in_log(w, &batch, &known, why);
    if (*rc) return DSDN_ANSWER_REFUSED;
    if (verdict == DSDN_BLOB_HELD || verdict == DSDN_BLOB_OUT_OF_WINDOW || verdict == DSDN_BLOB_DROPPED) {
        dsdn_fail(why, DSDN_E_AGAIN, "this validator lacks the batches before batch %llu", (unsigned long long)batch.header.sequence);
        return DSDN_ANSWER_WAITS;
    }
    if (verdict != DSDN_BLOB_ACCEPTED && !known) return DSDN_ANSWER_REFUSED;
    dsdn_past_saw(&w->past, batch.header.sequence, batch.hash, &certificate);
    /* Only what the sequencer found good: a copy of a known batch may come in a false wrapping. */
    if (verdict == DSDN_BLOB_ACCEPTED && known)
        *rc = dsdn_shelf_put(w->options.shelf, batch.header.sequence, batch.hash,
                             (struct dsdn_view){body.bytes + 4, certificate.len}, why);
    struct dsdn_follow_status log;
    dsdn_follow_status(w->options.follow, &log);
    if (!*rc && batch.header.sequence >= log.durable) *rc = dsdn_follow_sync(w->options.follow, why);
    return DSDN_ANSWER_KEPT;
}

/* ---- reading ---- */

static struct reader *reader_of(struct dsdn_witness *w, uint64_t from)
{
    struct reader *least = w->readers;
    for (struct reader *r = w->readers; r < w->readers + READERS; r++) {
        if (r->from == from) return r;
        if (r->bytes < least->bytes) least = r;
    }
    *least = (struct reader){.from = from};
    return least;
}

/* Anybody may read, and asks for a million bytes with 48: the disk and the line are for signatures first.  One reader gets no
 * more than stays for all others, as at a gateway, however often he asks. */
static bool may_read(struct dsdn_witness *w, const struct reader *reader, uint64_t time_ms)
{
    uint64_t passed = time_ms > w->read_ms ? time_ms - w->read_ms : 0, before = w->read_bytes;
    w->read_ms = time_ms;
    w->read_bytes -= passed > before / READ_MS ? before : passed * READ_MS;
    for (int i = 0; before && i < READERS; i++) w->readers[i].bytes = w->readers[i].bytes * w->read_bytes / before;
    return w->read_bytes < w->options.read_most && reader->bytes <= w->options.read_most - w->read_bytes;
}

static int read_from(struct dsdn_witness *w, uint64_t from, struct dsdn_buffer *out, struct dsdn_error *error)
{
    struct dsdn_store *store = dsdn_follow_store(w->options.follow);
    struct dsdn_store_info info;
    struct dsdn_record record;
    uint64_t end = dsdn_head(state_of(w))->sequence;
    int rc = dsdn_store_sync(store, error);
    dsdn_store_info(store, &info);
    if (rc == DSDN_E_NO_SPACE) rc = DSDN_OK; /* the durable part can be read */
    if (end > info.durable_next) end = info.durable_next;
    if (from < info.first_sequence) return rc;
    for (; !rc && from < end; from++) {
        uint8_t lengths[8], hash[32];
        rc = dsdn_store_read(store, from, &w->buffer, &record, error);
        if (rc) break;
        dsdn_batch_hash(record.batch, hash);
        struct dsdn_view certificate =
            record.certificate.len ? record.certificate : dsdn_shelf_find(w->options.shelf, from, hash);
        size_t more = sizeof lengths + certificate.len + record.len;
        if (out->len > DSDN_WITNESS_ANSWER_LEN && out->len + more > READ_BYTES) break;
        dsdn_store32(lengths, (uint32_t)certificate.len);
        dsdn_store32(lengths + 4, (uint32_t)record.len);
        rc = dsdn_buffer_add(out, lengths, sizeof lengths, error);
        if (!rc && certificate.len) rc = dsdn_buffer_add(out, certificate.bytes, certificate.len, error);
        if (!rc) rc = dsdn_buffer_add(out, record.batch, record.len, error);
    }
    return rc;
}

/* A reader that has the log to its end asks for nothing that costs. */
static enum dsdn_witness_answer read_log(struct dsdn_witness *w, uint64_t client, uint64_t from, uint64_t time_ms,
                                         struct dsdn_buffer *out, int *rc, struct dsdn_error *why)
{
    struct reader *reader = reader_of(w, client);
    if (from < dsdn_head(state_of(w))->sequence && !may_read(w, reader, time_ms)) {
        dsdn_fail(why, DSDN_E_AGAIN, "too many reads are in progress; try again");
        return DSDN_ANSWER_WAITS;
    }
    *rc = read_from(w, from, out, why);
    w->read_bytes += out->len;
    reader->bytes += out->len;
    return DSDN_ANSWER_BATCHES;
}

/* ---- one frame ---- */

static void count(struct dsdn_witness *w, enum dsdn_witness_answer answer, const struct dsdn_error *why)
{
    w->stats.signed_cnt += answer == DSDN_ANSWER_SIGNED;
    w->stats.kept += answer == DSDN_ANSWER_KEPT;
    w->stats.waited += answer == DSDN_ANSWER_WAITS;
    w->stats.refused += answer == DSDN_ANSWER_REFUSED;
    w->stats.read += answer == DSDN_ANSWER_BATCHES;
    if (answer == DSDN_ANSWER_REFUSED) w->stats.refusal = *why;
}

int dsdn_witness_answer(struct dsdn_witness *w, uint64_t from, const uint8_t *frame, size_t len, uint64_t time_ms,
                        struct dsdn_buffer *out, struct dsdn_error *error)
{
    static const uint8_t room[DSDN_WITNESS_ANSWER_LEN];
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct dsdn_answered a = {.answer = DSDN_ANSWER_REFUSED};
    struct dsdn_asked asked;
    struct dsdn_follow_status log;
    uint8_t signature[64];
    out->len = 0;
    int rc = dsdn_buffer_add(out, room, sizeof room, error);
    if (rc) return rc;
    if (dsdn_asked_decode(frame, len, &asked, &why)) {
        asked.ask = DSDN_ASK_ASKS;
    } else if (!dsdn_equal32(asked.genesis, w->options.genesis)) {
        dsdn_fail(&why, DSDN_E_WRONG_GENESIS, "this validator belongs to a different network");
        asked.ask = DSDN_ASK_ASKS;
    }
    if (asked.ask == DSDN_ASK_SIGN) {
        a.answer = sign(w, asked.body, time_ms, &a, signature, &rc, &why);
    } else if (asked.ask == DSDN_ASK_APPROVE) {
        a.answer = dsdn_witness_approve(w, asked.body, time_ms, signature, &why);
    } else if (asked.ask == DSDN_ASK_KEEP) {
        a.answer = keep(w, asked.body, &rc, &why);
    } else if (asked.ask == DSDN_ASK_READ) {
        a.answer = read_log(w, from, asked.from, time_ms, out, &rc, &why);
    }
    if (rc == DSDN_E_NO_SPACE) { /* nothing was promised: later */
        a.answer = DSDN_ANSWER_WAITS;
        out->len = DSDN_WITNESS_ANSWER_LEN;
        rc = DSDN_OK;
        w->stats.full = true;
        w->full_at = dsdn_head(state_of(w))->sequence;
    }
    if (rc) {
        if (error) *error = why;
        return rc;
    }
    count(w, a.answer, &why);
    if (a.answer == DSDN_ANSWER_SIGNED || a.answer == DSDN_ANSWER_KEPT) w->stats.full = false;
    dsdn_follow_status(w->options.follow, &log);
    a.next = log.next;
    a.height = log.complete == DSDN_HEIGHT_NONE ? 0 : log.complete;
    memcpy(a.witness, w->options.key->public_key, 32);
    dsdn_answered_encode(&a, out->bytes);
    dsdn_witness_clock_put(out->bytes, time_ms);
    if (a.answer == DSDN_ANSWER_SIGNED) return dsdn_buffer_add(out, signature, sizeof signature, error);
    if (a.answer != DSDN_ANSWER_WAITS && a.answer != DSDN_ANSWER_REFUSED) return DSDN_OK;
    const char *reason = WITHOUT_PATHS(why.message);
    return dsdn_buffer_add(out, (const uint8_t *)reason, strlen(reason), error);
}

void dsdn_witness_saw(struct dsdn_witness *w, const uint8_t *bytes, size_t len)
{
    struct dsdn_certificate certificate;
    struct dsdn_batch batch;
    if (len < 4 || memcmp(bytes, "DSDC", 4) != 0 || dsdn_certified_decode(bytes, len, &certificate, &batch, NULL)) return;
    dsdn_past_saw(&w->past, batch.header.sequence, batch.hash, &certificate);
}

void dsdn_witness_applied(struct dsdn_witness *w, uint64_t sequence, const uint8_t hash[32])
{
    struct dsdn_view kept = dsdn_shelf_find(w->options.shelf, sequence, hash);
    struct dsdn_certificate certificate;
    if (kept.len && !dsdn_certificate_decode(kept.bytes, kept.len, &certificate, NULL))
        dsdn_past_saw(&w->past, sequence, hash, &certificate);
}

void dsdn_witness_current(struct dsdn_witness *w)
{
    dsdn_past_current(&w->past);
}

int dsdn_witness_turn(struct dsdn_witness *w, uint64_t time_ms, bool away, struct dsdn_error *error)
{
    const struct dsdn_sys_row_head *head = dsdn_head(state_of(w));
    struct dsdn_follow_status log;
    dsdn_follow_status(w->options.follow, &log);
    if (head->sequence > w->full_at) w->stats.full = false;
    w->away = away;
    w->live = log.newest.height && log.newest.time_ms + LIVE_MS > time_ms;
    /* Behind a restart, too, the silence is measured anew: longer than needed, never shorter. */
    if (!dsdn_equal32(w->tip, head->batch_hash) || !w->tip_since) {
        memcpy(w->tip, head->batch_hash, 32);
        w->tip_since = log.newest.time_ms;
    } else if (log.newest.height > w->newest.height) { /* nobody can speak on a primary that stands still */
        uint64_t latest_ms = w->newest.time_ms + (log.newest.height - w->newest.height) * BLOCK_MS;
        if (log.newest.time_ms > latest_ms) w->tip_since += log.newest.time_ms - latest_ms;
    }
    if (log.newest.height > w->newest.height) w->newest = log.newest;
    int rc = dsdn_signer_settled(w->options.signer, log.settled, error);
    return rc ? rc : dsdn_shelf_settled(w->options.shelf, log.settled, error);
}
