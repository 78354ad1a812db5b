#include "sinks/committee/accuse.h"

#include "log/array.h"
#include "roles/committee/queries.h"
#include "roles/disputes/word.h"
#include "roles/dsdn.h"
#include "roles/receipts/queries.h"
#include "roles/tables.h"
#include "sinks/committee/record.h"
#include "sinks/publish/journal.h"

#include <stdlib.h>

enum { PAYLOAD_MAX = 1024 };

/* A message that matters here: where its bytes begin, and how many there are. */
struct said {
    size_t at, len;
    enum dsdn_member_kind kind;
    uint16_t from;
    struct dsdn_signing about;
};

struct reading {
    const struct dsdn_accuse_search *search;
    struct dsdn_buffer bytes, evidence, told; /* told: keys of disputes, 32 bytes each */
    struct said *list;
    size_t cnt, cap;
};

static const uint8_t *body_of(const struct reading *r, const struct said *m)
{
    return r->bytes.bytes + m->at + DSDN_MEMBER_HEAD_LEN;
}

/* Of a batch its header is enough, if it is the one that was to be signed. */
static bool shows_batch(const struct dsdn_member_message *m)
{
    uint8_t digest[32];
    if (m->body.len < DSDN_HEADER_LEN) return false;
    dsdn_batch_message(m->body.bytes, digest);
    return dsdn_equal32(digest, m->about.digest);
}

static int keep(void *self, const uint8_t *payload, size_t len, struct dsdn_error *error)
{
    struct reading *r = self;
    struct dsdn_member_message m;
    if (dsdn_member_read(payload, len, &m, NULL)) return DSDN_OK;
    if (m.kind != DSDN_MEMBER_COMMIT && m.kind != DSDN_MEMBER_SIGN &&
        (m.kind != DSDN_MEMBER_PARTIAL || len != DSDN_WORD_LEN))
        return DSDN_OK;
    if (m.kind == DSDN_MEMBER_COMMIT && m.about.subject == DSDN_SUBJECT_BATCH) {
        if (!shows_batch(&m)) return DSDN_OK;
        len = DSDN_MEMBER_HEAD_LEN + DSDN_HEADER_LEN;
    }
    if (!ARRAY_ADD(r->list, r->cnt, r->cap, (struct said){r->bytes.len, len, m.kind, m.from, m.about}))
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for %zu messages of members", r->cnt + 1);
    return dsdn_buffer_add(&r->bytes, payload, len, error);
}

static int read_file(struct reading *r, const char *path, struct dsdn_error *error)
{
    uint64_t left;
    const struct dsdn_journal_options options = {.io = &dsdn_io_system,
                                                 .path = path,
                                                 .kind = DSDN_JOURNAL_MEMBERS,
                                                 .genesis = r->search->genesis,
                                                 .payload_max = DSDN_RECORD_MAX,
                                                 .record = keep,
                                                 .self = r};
    return dsdn_journal_read(&options, &left, error);
}

/* What belongs together stands together: by epoch, sequence and what was to be signed; and then, for each of
 * these, who said it. */
static int order(const void *a, const void *b)
{
    const struct said *x = a, *y = b;
    if (x->about.epoch != y->about.epoch) return x->about.epoch < y->about.epoch ? -1 : 1;
    if (x->about.sequence != y->about.sequence) return x->about.sequence < y->about.sequence ? -1 : 1;
    int digests = memcmp(x->about.digest, y->about.digest, 32);
    if (digests) return digests;
    if (x->from != y->from) return x->from < y->from ? -1 : 1;
    return x->at < y->at ? -1 : x->at > y->at;
}

/* ---- what was signed ---- */

/* The payload of a receipt's ReceiptSigned, as the state has the receipt now; 0: it has not. */
static uint32_t receipt_of(const struct reading *r, const struct said *commit, uint8_t payload[PAYLOAD_MAX])
{
    static const uint8_t unsigned_[64];
    const struct dsdn_state *s = r->search->state;
    const uint8_t *body = body_of(r, commit);
    struct dsdn_committee_key key;
    uint32_t row = commit->len > DSDN_MEMBER_HEAD_LEN + 32u ? dsdn_receipt_find(s, body) : DSDN_NO_ROW,
             len = 0;
    if (row == DSDN_NO_ROW) return 0;
    const struct dsdn_row_receipt *known = dsdn_receipt_at(s, row);
    dsdn_committee_signs(s, commit->about.epoch, 0, &key);
    const struct dsdn_ev_receipt_signed e = {
        .receipt = known->receipt,
        .kind = known->kind,
        .workload = known->workload,
        .node = known->node,
        .payer = known->payer,
        .reward = {0, known->state == DSDN_RECEIPT_PAID ? known->paid : known->reward},
        .made_ms = known->made_ms,
        .commitment = known->kind == DSDN_RECEIPT_COMPUTE ? known->commitment : NULL,
        .epoch = commit->about.epoch,
        .group = key.group,
        .signers = {body + 32, commit->len - DSDN_MEMBER_HEAD_LEN - 32},
        .signature = unsigned_};
    int rc = dsdn_event_encode(&dsdn_event_table.events[dsdn_EVENT_receipt_signed], 1, &e, payload,
                               PAYLOAD_MAX, &len, NULL);
    return rc ? 0 : len;
}

/* Puts a word into r->evidence: the message, and what was signed, which one of the messages from `first` to
 * `end` has.  False: none has it. */
static bool add_word(struct reading *r, size_t partial, size_t first, size_t end)
{
    const struct said *m = &r->list[partial];
    const size_t begin = r->evidence.len;
    uint8_t payload[PAYLOAD_MAX], len[2];
    struct dsdn_dispute_word word;
    for (size_t i = first; i < end; i++) {
        const struct said *commit = &r->list[i];
        struct dsdn_view content = {body_of(r, commit), DSDN_HEADER_LEN};
        if (commit->kind != DSDN_MEMBER_COMMIT || !dsdn_equal32(commit->about.digest, m->about.digest))
            continue;
        if (commit->about.subject != DSDN_SUBJECT_BATCH)
            content = (struct dsdn_view){payload, receipt_of(r, commit, payload)};
        r->evidence.len = begin;
        dsdn_store16(len, (uint16_t)content.len);
        if (dsdn_buffer_add(&r->evidence, r->bytes.bytes + m->at, m->len, NULL) ||
            dsdn_buffer_add(&r->evidence, len, 2, NULL) ||
            dsdn_buffer_add(&r->evidence, content.bytes, content.len, NULL))
            return false;
        const uint8_t *at = r->evidence.bytes + begin, *end_of_it = r->evidence.bytes + r->evidence.len;
        if (dsdn_dispute_word_read(r->search->genesis, &at, end_of_it, &word)) return true;
    }
    return false;
}

/* ---- what it proves ---- */

/* Are the words in the evidence, one or two, under the key of whom they convict?  Anybody can write a
 * journal. */
static bool said_so(const struct reading *r, uint32_t words, const uint8_t member[32])
{
    const uint8_t *at = r->evidence.bytes, *end = at + r->evidence.len;
    for (; words; words--) {
        struct dsdn_dispute_word word;
        uint8_t digest[32];
        if (!dsdn_dispute_word_read(r->search->genesis, &at, end, &word)) return false;
        const uint8_t *signature = dsdn_dispute_word_signed(&word, digest);
        if (!dsdn_verify(NULL, member, digest, signature)) return false;
    }
    return true;
}

static int tell(struct reading *r, enum dsdn_dispute_kind kind, struct dsdn_error *error)
{
    const struct dsdn_accuse_search *search = r->search;
    struct dsdn_accusation evidence = {.kind = kind, .bytes = {r->evidence.bytes, r->evidence.len}};
    if (!dsdn_dispute_proves(search->state, search->genesis, kind, evidence.bytes, &evidence.of))
        return DSDN_OK;
    for (size_t at = 0; at < r->told.len; at += 32)
        if (dsdn_equal32(r->told.bytes + at, evidence.of.dispute)) return DSDN_OK;
    if (!said_so(r, kind == DSDN_DISPUTE_BATCHES ? 2 : 1, evidence.of.member)) return DSDN_OK;
    int rc = dsdn_buffer_add(&r->told, evidence.of.dispute, 32, error);
    return rc ? rc : search->found(search->self, &evidence, error);
}

/* A partial signature by itself, with the list of signers that was sent with the question. */
static int look_at(struct reading *r, size_t partial, size_t first, size_t end, struct dsdn_error *error)
{
    r->evidence.len = 0;
    if (!add_word(r, partial, first, end)) return DSDN_OK;
    size_t word = r->evidence.len;
    int rc = r->list[partial].about.subject == DSDN_SUBJECT_RECEIPT ? tell(r, DSDN_DISPUTE_SIGNERS, error)
                                                                    : DSDN_OK;
    for (size_t i = first; !rc && i < end; i++) {
        const struct said *m = &r->list[i];
        if (m->kind != DSDN_MEMBER_SIGN || !dsdn_signing_same(&m->about, &r->list[partial].about)) continue;
        r->evidence.len = word;
        rc = dsdn_buffer_add(&r->evidence, body_of(r, m), m->len - DSDN_MEMBER_HEAD_LEN, error);
        if (!rc) rc = tell(r, DSDN_DISPUTE_PARTIAL, error);
    }
    return rc;
}

/* Two of one member for one place in the log; the digests ascend already. */
static int look_at_both(struct reading *r, size_t one, size_t other, size_t first, size_t end,
                        struct dsdn_error *error)
{
    const struct said *a = &r->list[one], *b = &r->list[other];
    if (b->kind != DSDN_MEMBER_PARTIAL || a->from != b->from || a->about.subject != DSDN_SUBJECT_BATCH ||
        b->about.subject != DSDN_SUBJECT_BATCH || dsdn_equal32(a->about.digest, b->about.digest))
        return DSDN_OK;
    r->evidence.len = 0;
    return add_word(r, one, first, end) && add_word(r, other, first, end)
               ? tell(r, DSDN_DISPUTE_BATCHES, error)
               : DSDN_OK;
}

const char *dsdn_accuse_fault(enum dsdn_dispute_kind kind)
{
    switch (kind) {
    case DSDN_DISPUTE_BATCHES: return "signed two batches with the same sequence number";
    case DSDN_DISPUTE_PARTIAL: return "sent a wrong partial signature";
    default: return "signed a receipt that lists unauthorised signers";
    }
}

int dsdn_accuse_find(const struct dsdn_accuse_search *search, const char *const *paths, uint32_t cnt,
                     struct dsdn_error *error)
{
    struct reading r = {.search = search};
    int rc = DSDN_OK;
    for (uint32_t i = 0; !rc && i < cnt; i++) rc = read_file(&r, paths[i], error);
    if (r.cnt) qsort(r.list, r.cnt, sizeof *r.list, order);
    for (size_t first = 0, end; !rc && first < r.cnt; first = end) { /* what is about one place in the log */
        for (end = first + 1; end < r.cnt && r.list[end].about.epoch == r.list[first].about.epoch &&
                              r.list[end].about.sequence == r.list[first].about.sequence;)
            end++;
        for (size_t i = first; !rc && i < end; i++) {
            if (r.list[i].kind != DSDN_MEMBER_PARTIAL) continue;
            rc = look_at(&r, i, first, end, error);
            for (size_t k = i + 1; !rc && k < end; k++) rc = look_at_both(&r, i, k, first, end, error);
        }
    }
    dsdn_buffer_free(&r.bytes);
    dsdn_buffer_free(&r.evidence);
    dsdn_buffer_free(&r.told);
    free(r.list);
    return rc;
}
