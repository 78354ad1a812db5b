#include "products/audit/heights/evidence.h"

#include "products/audit/derive/source.h"
#include "log/small_file.h"
#include "log/typed.h"

#include <stdlib.h>

enum { GENESIS_AT = 8, MODULE_AT = 40, SETTLED_AT = 72, FOLLOWED_AT = 80, HEAD_LEN_1 = 88 };
enum { READ_AT = 88, LAG_AT = 96, KEPT_CNT_AT = 104, HEAD_LEN = 112, KEPT_LEN = DSDN_BATCH_FIXED_LEN + 1 };
enum { CODE_AT = 1, SEQUENCE_AT = 5, SEEN_AT = 13, MESSAGE_AT = 21, MESSAGE_LEN = 256 };
enum { HEADERS_AT = MESSAGE_AT + MESSAGE_LEN, CASE_LEN = HEADERS_AT + 2 * DSDN_BATCH_FIXED_LEN };
_Static_assert(CASE_LEN == EVIDENCE_CASE_LEN, "the fields fill a case");
enum { FILE_MAX = 1 << 30 };

static const char magic[8] = {'D', 'S', 'D', 'N', 'E', 'V', 'D', '2'};

static const struct dsdn_small_file evidence_kind = {.what = "the saved evidence",
                                                     .remedy = "what it held is read again",
                                                     .len = HEAD_LEN_1,
                                                     .len_max = FILE_MAX};

/* `kind` is an enum dsdn_evidence. */
static bool make_case(struct misconduct *m, uint8_t kind, uint64_t sequence, struct dsdn_view headers)
{
    const size_t cnt = kind == DSDN_EVIDENCE_INVALID ? 1 : 2;
    if (!kind || kind > DSDN_EVIDENCE_CERTIFICATES || headers.len < cnt * DSDN_BATCH_FIXED_LEN) return false;
    const struct dsdn_follow_event event = {
        .kind = DSDN_FOLLOW_EVIDENCE,
        .evidence = kind,
        .sequence = sequence,
        .bytes = {headers.bytes, DSDN_BATCH_FIXED_LEN},
        .second = {headers.bytes + DSDN_BATCH_FIXED_LEN, (cnt - 1) * DSDN_BATCH_FIXED_LEN}};
    return misconduct_of_event(m, &event, 0, NULL) == DSDN_OK;
}

/* ---- the file ---- */

void evidence_encode(const struct misconduct *m, uint8_t out[EVIDENCE_CASE_LEN])
{
    memset(out, 0, CASE_LEN);
    out[0] = m->kind == MISCONDUCT_INVALID_BATCH      ? DSDN_EVIDENCE_INVALID
             : m->kind == MISCONDUCT_DOUBLE_SIGNATURE ? DSDN_EVIDENCE_EQUIVOCATION
                                                      : DSDN_EVIDENCE_CERTIFICATES;
    dsdn_store32(out + CODE_AT, (uint32_t)m->code);
    dsdn_store64(out + SEQUENCE_AT, m->sequence);
    dsdn_store64(out + SEEN_AT, m->seen_at);
    memcpy(out + MESSAGE_AT, m->message, strnlen(m->message, MESSAGE_LEN - 1));
    memcpy(out + HEADERS_AT, m->evidence.headers, sizeof m->evidence.headers);
}

bool evidence_decode(const uint8_t bytes[EVIDENCE_CASE_LEN], struct misconduct *m)
{
    const struct dsdn_view headers = {bytes + HEADERS_AT, CASE_LEN - HEADERS_AT};
    if (!make_case(m, bytes[0], dsdn_load64(bytes + SEQUENCE_AT), headers)) return false;
    m->code = (int)dsdn_load32(bytes + CODE_AT);
    m->seen_at = dsdn_load64(bytes + SEEN_AT);
    (void)snprintf(m->message, sizeof m->message, "%.*s", MESSAGE_LEN - 1, (const char *)bytes + MESSAGE_AT);
    m->message[dsdn_shown(m->message, strlen(m->message))] = 0;
    return m->code > 0 && m->code <= INT16_MAX;
}

static void encode_headers(const struct signed_headers *headers, uint8_t *file)
{
    dsdn_store64(file + READ_AT, headers->height);
    dsdn_store64(file + LAG_AT, headers->least_lag);
    dsdn_store64(file + KEPT_CNT_AT, headers->cnt);
    for (size_t i = 0; i < headers->cnt; i++) {
        uint8_t *kept = file + HEAD_LEN + i * KEPT_LEN;
        memcpy(kept, headers->list[i]->bytes, DSDN_BATCH_FIXED_LEN);
        kept[DSDN_BATCH_FIXED_LEN] = headers->list[i]->applied;
    }
}

static int decode_headers(struct signed_headers *headers, const uint8_t *file, size_t end,
                          struct dsdn_error *error)
{
    int rc = DSDN_OK;
    headers->height = dsdn_load64(file + READ_AT);
    headers->settled = dsdn_load64(file + SETTLED_AT);
    headers->least_lag = dsdn_load64(file + LAG_AT);
    for (size_t at = HEAD_LEN; !rc && at < end; at += KEPT_LEN)
        rc = signed_headers_keep(headers, file + at, file[at + DSDN_BATCH_FIXED_LEN], error);
    return rc;
}

int evidence_save(struct evidence_file *e, uint64_t height, uint64_t final_cnt, struct dsdn_error *error)
{
    const bool further = height != DSDN_HEIGHT_NONE && height > e->followed;
    const size_t cnt = e->conduct->cnt, cases_at = HEAD_LEN + e->headers->cnt * KEPT_LEN,
                 len = cases_at + cnt * CASE_LEN;
    if (e->quality != EVIDENCE_EXACT) return DSDN_OK;
    if (!further && final_cnt <= e->settled && cnt == e->saved_cnt) return DSDN_OK;
    const uint64_t followed = further ? height : e->followed;
    const uint64_t settled = final_cnt > e->settled ? final_cnt : e->settled;
    uint8_t *bytes = malloc(len);
    if (!bytes) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for %zu cases of misconduct", cnt);
    memcpy(bytes, magic, sizeof magic);
    memcpy(bytes + GENESIS_AT, e->genesis, 32);
    memcpy(bytes + MODULE_AT, e->module, 32);
    dsdn_store64(bytes + SETTLED_AT, settled);
    dsdn_store64(bytes + FOLLOWED_AT, followed);
    encode_headers(e->headers, bytes);
    for (size_t i = 0; i < cnt; i++) evidence_encode(&e->conduct->list[i], bytes + cases_at + i * CASE_LEN);
    int rc = dsdn_small_file_write(&dsdn_io_system, &evidence_kind, DSDN_FILE_IN(e->dir, "evidence"), bytes,
                                   len, error);
    free(bytes);
    if (rc) return rc;
    e->settled = settled;
    e->followed = followed;
    e->saved_cnt = cnt;
    return DSDN_OK;
}

/* Where the cases begin; 0: the file has no known form.  Version 1 has no signed headers. */
static size_t find_cases(const uint8_t *bytes, size_t len)
{
    if (len >= HEAD_LEN_1 && memcmp(bytes, "DSDNEVD1", sizeof magic) == 0) return HEAD_LEN_1;
    if (len < HEAD_LEN || memcmp(bytes, magic, sizeof magic) != 0) return 0;
    const uint64_t kept = dsdn_load64(bytes + KEPT_CNT_AT);
    return kept <= (len - HEAD_LEN) / KEPT_LEN ? HEAD_LEN + (size_t)kept * KEPT_LEN : 0;
}

/* A file of another form or network covers no batch. */
static int decode_file(struct evidence_file *e, const uint8_t *bytes, size_t len, struct dsdn_error *error)
{
    const size_t cases_at = find_cases(bytes, len);
    if (!cases_at || (len - cases_at) % CASE_LEN || !dsdn_equal32(bytes + GENESIS_AT, e->genesis))
        return DSDN_OK;
    for (size_t at = cases_at; at < len; at += CASE_LEN) {
        struct misconduct m;
        if (!evidence_decode(bytes + at, &m)) return DSDN_OK;
        if (m.kind == MISCONDUCT_INVALID_BATCH && !dsdn_equal32(bytes + MODULE_AT, e->module))
            e->quality = EVIDENCE_INEXACT;
        int rc = conduct_add(e->conduct, &m, NULL, error);
        if (rc) return rc;
    }
    e->settled = dsdn_load64(bytes + SETTLED_AT);
    e->followed = dsdn_load64(bytes + FOLLOWED_AT);
    e->saved_cnt = e->conduct->cnt;
    if (cases_at >= HEAD_LEN) return decode_headers(e->headers, bytes, cases_at, error);
    e->quality = EVIDENCE_INEXACT;
    return DSDN_OK;
}

/* ---- the index ---- */

void evidence_put_in_index(const struct misconduct *m, struct dsdn_index *index)
{
    uint8_t bytes[CASE_LEN];
    const size_t cnt = m->kind == MISCONDUCT_INVALID_BATCH ? 1 : 2;
    evidence_encode(m, bytes);
    (void)dsdn_index_put_evidence(index, m->sequence, bytes[0], bytes + HEADERS_AT,
                                  cnt * DSDN_BATCH_FIXED_LEN, NULL);
}

static int import_case(struct evidence_file *e, struct misconduct *m, struct dsdn_error *error)
{
    for (size_t i = 0; i < e->conduct->cnt; i++)
        if (dsdn_equal32(e->conduct->list[i].id, m->id)) return DSDN_OK;
    m->code = m->kind == MISCONDUCT_INVALID_BATCH ? DSDN_E_CHAIN : DSDN_E_EQUIVOCATION;
    (void)snprintf(m->message, sizeof m->message, "%s (seen by an earlier run)",
                   m->kind == MISCONDUCT_INVALID_BATCH ? "the batch is not valid after its predecessor"
                   : m->kind == MISCONDUCT_DOUBLE_SIGNATURE
                       ? "one key signed two headers for one sequence"
                       : "two quorum certificates exist for one sequence");
    return conduct_add(e->conduct, m, NULL, error);
}

/* An index that was rebuilt after the batch became final has lost that fact together with the evidence. */
static int import_sequence(struct evidence_file *e, struct dsdn_index *index, uint64_t sequence,
                           struct dsdn_buffer *row, struct dsdn_error *error)
{
    enum dsdn_finality level;
    bool intact =
        index && !dsdn_index_finality(index, sequence, &level, NULL) && level == DSDN_FINALITY_SETTLED;
    for (uint8_t slot = 0, kind; intact && slot < DSDN_EVIDENCE_MAX; slot++) {
        struct misconduct m;
        int rc = dsdn_index_evidence(index, sequence, slot, &kind, row, NULL);
        if (rc == DSDN_E_NOT_FOUND) return DSDN_OK;
        intact = !rc && make_case(&m, kind, sequence, (struct dsdn_view){row->bytes, row->len});
        rc = intact ? import_case(e, &m, error) : DSDN_OK;
        if (rc) return rc;
    }
    e->quality = EVIDENCE_LOST; /* also if all slots are used, because further cases were dropped */
    return DSDN_OK;
}

int evidence_load(struct evidence_file *e, struct dsdn_follow *follow, struct dsdn_error *error)
{
    struct dsdn_follow_status log;
    struct dsdn_buffer row = {0};
    struct dsdn_buffer content;
    const int unread = dsdn_small_file_read(&dsdn_io_system, &evidence_kind, DSDN_FILE_IN(e->dir, "evidence"),
                                            &content, &e->damage);
    e->damage.code = unread == DSDN_E_NOT_FOUND ? DSDN_OK : unread;
    int rc = unread ? DSDN_OK : decode_file(e, content.bytes, content.len, error);
    dsdn_buffer_free(&content);
    dsdn_follow_status(follow, &log);
    uint64_t sequence = e->settled > log.first ? e->settled : log.first;
    if (sequence < log.settled) {
        e->followed = 0;
        e->quality = EVIDENCE_INEXACT;
    }
    signed_headers_settle(e->headers, log.settled);
    for (; !rc && e->quality != EVIDENCE_LOST && sequence < log.settled; sequence++)
        rc = import_sequence(e, dsdn_store_index(dsdn_follow_store(follow)), sequence, &row, error);
    dsdn_buffer_free(&row);
    return rc;
}
