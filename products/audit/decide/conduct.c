#include "products/audit/decide/conduct.h"

#include "products/audit/decide/words.h"
#include "log/array.h"
#include "log/hash.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

const char *misconduct_kind_name(enum misconduct_kind kind)
{
    static const char *const names[MISCONDUCT_KINDS] = {"wrong_root",       "invalid_batch",
                                                        "double_signature", "double_certificate",
                                                        "breach",           "broken_preconfirmation"};
    return names[kind];
}

static void set_id(struct misconduct *m, const uint8_t *hashes, size_t cnt)
{
    struct dsdn_sha256 hash;
    uint8_t head[9] = {(uint8_t)m->kind};
    dsdn_store64(head + 1, m->sequence);
    dsdn_tag_init(&hash, "dsdn/misconduct/1");
    dsdn_sha256_update(&hash, head, sizeof head);
    dsdn_sha256_update(&hash, m->signer, 32);
    dsdn_sha256_update(&hash, hashes, 32 * cnt);
    dsdn_sha256_final(&hash, m->id);
    memcpy(m->incident, m->id, 32);
    m->incident_cnt = 1;
}

void misconduct_of_claim(struct misconduct *m, const struct claim *wrong, const uint8_t truth[32])
{
    char signer[65] = "the sequencer";
    const bool by_validator = !dsdn_zero32(wrong->signer), decisive = claim_is_decisive(wrong, truth);
    *m = (struct misconduct){.kind = MISCONDUCT_WRONG_ROOT,
                             .sequence = wrong->sequence,
                             .seen_at = wrong->batch,
                             .decisive = decisive,
                             .code = decisive ? DSDN_E_ROOT : DSDN_E_MISCONDUCT};
    memcpy(m->signer, wrong->signer, 32);
    memcpy(m->evidence.root.claimed, wrong->root, 32);
    memcpy(m->evidence.root.computed, truth, 32);
    set_id(m, wrong->root, 1);
    if (by_validator) dsdn_hex_encode(wrong->signer, 32, signer);
    (void)snprintf(m->message, sizeof m->message,
                   "the state root after batch %" PRIu64 " differs from the one that %s %s%s",
                   wrong->sequence, signer, wrong->reported ? "reported" : "declared",
                   by_validator && decisive ? "; over a third of the voting power disagrees with this replay"
                                            : "");
}

void misconduct_of_breach(struct misconduct *m, const struct ledger_note *breach)
{
    assert(ledger_note_is_breach(breach));
    *m = (struct misconduct){.kind = MISCONDUCT_BREACH,
                             .sequence = breach->first,
                             .seen_at = breach->last,
                             .code = DSDN_E_INVARIANT,
                             .evidence.breach.count = breach->count,
                             .incident_cnt = 1};
    memcpy(m->id, breach->id, 32);
    memcpy(m->incident, breach->id, 32);
    memcpy(m->evidence.breach.invariant, breach->name, sizeof breach->name);
    memcpy(m->evidence.breach.detail, breach->text, sizeof breach->text);
    ledger_note_message(breach, m->message, sizeof m->message);
}

void misconduct_of_preconfirmation(struct misconduct *m, const struct dsdn_preconfirmation *promise,
                                   const uint8_t header[DSDN_BATCH_FIXED_LEN], const char *difference)
{
    uint8_t hash[32];
    *m = (struct misconduct){.kind = MISCONDUCT_BROKEN_PRECONFIRMATION,
                             .sequence = promise->terms.sequence,
                             .seen_at = promise->terms.sequence,
                             .code = DSDN_E_EQUIVOCATION,
                             .evidence.broken.promise = promise};
    memcpy(m->signer, promise->terms.signer, 32);
    memcpy(m->evidence.broken.header, header, DSDN_BATCH_FIXED_LEN);
    dsdn_batch_hash(header, hash);
    set_id(m, hash, 1);
    (void)snprintf(m->message, sizeof m->message,
                   "the sequencer has broken its preconfirmation of transaction %.16s: the batch %.128s",
                   HEX(promise->entry.transaction), difference);
}

int misconduct_of_event(struct misconduct *m, const struct dsdn_follow_event *event, uint64_t height,
                        struct dsdn_error *error)
{
    assert(event->kind == DSDN_FOLLOW_EVIDENCE);
    const struct dsdn_view headers[2] = {event->bytes, event->second};
    const size_t cnt = event->evidence == DSDN_EVIDENCE_INVALID ? 1 : 2;
    uint8_t hashes[2][32], ordered[2 * 32];
    struct dsdn_header header;
    *m = (struct misconduct){.sequence = event->sequence, .seen_at = height, .code = event->error.code};
    m->kind = cnt == 1                                        ? MISCONDUCT_INVALID_BATCH
              : event->evidence == DSDN_EVIDENCE_EQUIVOCATION ? MISCONDUCT_DOUBLE_SIGNATURE
                                                              : MISCONDUCT_DOUBLE_CERTIFICATE;
    for (size_t i = 0; i < cnt; i++) {
        if (headers[i].len < DSDN_BATCH_FIXED_LEN)
            return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for evidence");
        dsdn_batch_hash(headers[i].bytes, hashes[i]);
    }
    const size_t swap = cnt == 2 && memcmp(hashes[0], hashes[1], 32) > 0; /* whichever was seen first */
    for (size_t i = 0; i < cnt; i++) {
        memcpy(m->evidence.headers[i], headers[i ^ swap].bytes, DSDN_BATCH_FIXED_LEN);
        memcpy(ordered + 32 * i, hashes[i ^ swap], 32);
    }
    int rc = dsdn_header_decode(headers[0].bytes, DSDN_HEADER_LEN, &header, error);
    if (rc) return rc;
    if (m->kind != MISCONDUCT_DOUBLE_CERTIFICATE) memcpy(m->signer, header.publisher, 32);
    set_id(m, ordered, cnt);
    (void)snprintf(m->message, sizeof m->message, "%.210s (seen at height %" PRIu64 ")", event->error.message,
                   height);
    return DSDN_OK;
}

struct dsdn_error misconduct_error(const struct misconduct *m)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    dsdn_fail(&error, m->code, "%s", m->message);
    dsdn_error_in(&error, m->sequence);
    return error;
}

/* ---- the set ---- */

static int order(const struct misconduct *a, const struct misconduct *b)
{
    if (a->sequence != b->sequence) return a->sequence < b->sequence ? -1 : 1;
    return a->kind != b->kind ? (int)a->kind - (int)b->kind : memcmp(a->id, b->id, 32);
}

static size_t place_of(const struct conduct *conduct, const struct misconduct *m)
{
    size_t low = 0, high = conduct->cnt;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (order(&conduct->list[middle], m) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

int conduct_add(struct conduct *conduct, const struct misconduct *m, bool *is_news, struct dsdn_error *error)
{
    const size_t at = place_of(conduct, m);
    struct misconduct *same =
        at < conduct->cnt && order(&conduct->list[at], m) == 0 ? &conduct->list[at] : NULL;
    if (is_news) *is_news = !same || (m->decisive && !same->decisive);
    if (same) {
        if (m->decisive == same->decisive ? m->seen_at < same->seen_at : m->decisive) *same = *m;
        return DSDN_OK;
    }
    if (!ARRAY_INSERT(conduct->list, conduct->cnt, conduct->cap, at, *m))
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for %zu cases of misconduct",
                         conduct->cnt + 1);
    return DSDN_OK;
}

/* Its case may name fewer batches than the note does. */
bool conduct_has_breach(const struct conduct *conduct, const struct ledger_note *breach)
{
    const struct misconduct lowest = {.sequence = breach->first};
    for (size_t i = place_of(conduct, &lowest); i < conduct->cnt && conduct->list[i].sequence <= breach->last;
         i++)
        if (dsdn_equal32(conduct->list[i].id, breach->id)) return true;
    return false;
}

void conduct_free(struct conduct *conduct)
{
    free(conduct->list);
    *conduct = (struct conduct){0};
}

/* ---- acknowledgements ---- */

bool misconduct_is_pair(const struct misconduct *m)
{
    return m->kind == MISCONDUCT_DOUBLE_SIGNATURE || m->kind == MISCONDUCT_DOUBLE_CERTIFICATE;
}

static struct misconduct *next_of_incident(const struct conduct *conduct, struct misconduct *m)
{
    const struct misconduct *end = conduct->list + conduct->cnt;
    for (struct misconduct *next = m + 1; next < end && next->sequence - m->sequence <= 1; next++)
        if (next->kind == m->kind && dsdn_equal32(next->signer, m->signer)) return next;
    return NULL;
}

static void review_incident(const struct conduct *conduct, struct misconduct *first,
                            const struct known *known)
{
    const struct misconduct *newest = first, *newest_listed = NULL;
    size_t cnt = 0;
    for (struct misconduct *m = first; m; m = next_of_incident(conduct, m), cnt++) {
        if (m->seen_at >= newest->seen_at) newest = m;
        if (known_lists(known, m->id) && (!newest_listed || m->seen_at > newest_listed->seen_at))
            newest_listed = m;
    }
    for (struct misconduct *m = first; m; m = next_of_incident(conduct, m)) {
        memcpy(m->incident, newest->id, 32);
        m->incident_cnt = cnt;
        m->covered = newest_listed && m->seen_at <= newest_listed->seen_at;
    }
}

void conduct_review(struct conduct *conduct, const struct known *known)
{
    for (size_t i = 0; i < conduct->cnt; i++)
        if (misconduct_is_pair(&conduct->list[i])) conduct->list[i].incident_cnt = 0;
    for (size_t i = 0; i < conduct->cnt; i++)
        if (misconduct_is_pair(&conduct->list[i]) && !conduct->list[i].incident_cnt)
            review_incident(conduct, &conduct->list[i], known);
}

bool misconduct_is_known(const struct misconduct *m, const struct known *known)
{
    if (m->covered) return true;
    return !m->decisive &&
           (known_lists(known, m->id) || (m->kind == MISCONDUCT_WRONG_ROOT && known_lists(known, m->signer)));
}

size_t conduct_known_cnt(const struct conduct *conduct, const struct known *known)
{
    size_t cnt = 0;
    for (size_t i = 0; i < conduct->cnt; i++) cnt += misconduct_is_known(&conduct->list[i], known);
    return cnt;
}

enum gravity misconduct_gravity(const struct misconduct *m, const struct known *known)
{
    if (misconduct_is_known(m, known)) return GRAVITY_KNOWN;
    if (m->kind == MISCONDUCT_BREACH) return GRAVITY_BREACH;
    return m->decisive                        ? GRAVITY_DECISIVE
           : m->kind == MISCONDUCT_WRONG_ROOT ? GRAVITY_WRONG_ROOT
                                              : GRAVITY_BATCH;
}

const struct misconduct *conduct_worst(const struct conduct *conduct, const struct known *known)
{
    const struct misconduct *worst = NULL;
    enum gravity highest = GRAVITY_KNOWN;
    for (size_t i = 0; i < conduct->cnt; i++) {
        enum gravity gravity = misconduct_gravity(&conduct->list[i], known);
        if (gravity <= highest) continue;
        highest = gravity;
        worst = &conduct->list[i];
    }
    return worst;
}
