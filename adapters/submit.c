#include "adapters/submit.h"

#include "log/hash.h"

static const char record_magic[4] = "DSUB";
enum { RECORD_FIXED = 20, RECORD_END = 4 };

const char *dsdn_submit_outcome_name(enum dsdn_submit_outcome outcome)
{
    static const char *const names[] = {
#define X(number, name, text) [number] = #name,
        DSDN_SUBMIT_OUTCOME_LIST(X)
#undef X
    };
    return (size_t)outcome < sizeof names / sizeof *names ? names[outcome] : "?";
}

/* ---- records ------------------------------------------------------------------------------------ */

int dsdn_submit_resume(struct dsdn_submit *s, const uint8_t *record, size_t len, uint64_t next,
                       struct dsdn_error *error)
{
    uint32_t cnt = len >= RECORD_FIXED ? dsdn_load32(record + 4) : 0;
    if (len < RECORD_FIXED || memcmp(record, record_magic, 4) != 0 || !cnt || cnt > DSDN_SUBMIT_BLOBS_MAX ||
        len != RECORD_FIXED + (size_t)cnt * 32 + RECORD_END)
        return dsdn_fail(error, DSDN_E_MALFORMED, "a submission record of %zu bytes is malformed", len);
    if (dsdn_load32(record + len - RECORD_END) != dsdn_crc32c(0, record, len - RECORD_END))
        return dsdn_fail(error, DSDN_E_CHECKSUM, "the submission record is damaged; remove it to go on, and its fee may be paid twice");
    *s = (struct dsdn_submit){.phase = DSDN_SUBMIT_LOOKING,
                              .blob_cnt = cnt,
                              .window = DSDN_SUBMIT_WINDOW,
                              .meaning = {DSDN_OUTCOME_UNKNOWN, "no action needed; the outcome is being determined"}};
    dsdn_fail(&s->error, DSDN_E_AGAIN, "the program stopped while blobs were being posted");
    s->head0 = s->read_to = dsdn_load64(record + 8);
    if (dsdn_load32(record + 16) > 1) s->fee = dsdn_load32(record + 16);
    if (next && s->read_to < next - 1) s->read_to = next - 1;
    memcpy(s->commitments, record + RECORD_FIXED, (size_t)cnt * 32);
    return DSDN_OK;
}

static size_t write_record(const struct dsdn_submit *s, uint8_t record[DSDN_SUBMIT_RECORD_MAX])
{
    size_t len = RECORD_FIXED + (size_t)s->blob_cnt * 32;
    memcpy(record, record_magic, 4);
    dsdn_store32(record + 4, s->blob_cnt);
    dsdn_store64(record + 8, s->head0);
    dsdn_store32(record + 16, s->fee ? s->fee : 1);
    memcpy(record + RECORD_FIXED, s->commitments, (size_t)s->blob_cnt * 32);
    dsdn_store32(record + len, dsdn_crc32c(0, record, len));
    return len + RECORD_END;
}

/* ---- the state machine -------------------------------------------------------------------------- */

int dsdn_submit_begin(struct dsdn_submit *s, const uint8_t (*commitments)[32], uint32_t blob_cnt,
                      struct dsdn_error *error)
{
    if (s->phase != DSDN_SUBMIT_IDLE && s->phase != DSDN_SUBMIT_DONE && s->phase != DSDN_SUBMIT_FAILED)
        return dsdn_fail(error, DSDN_E_USAGE, "a submission is already in progress");
    if (!blob_cnt || blob_cnt > DSDN_SUBMIT_BLOBS_MAX)
        return dsdn_fail(error, DSDN_E_USAGE, "a submission must have 1 to %u blobs, not %u", DSDN_SUBMIT_BLOBS_MAX,
                         blob_cnt);
    for (uint32_t i = 0; i < blob_cnt; i++)
        for (uint32_t j = 0; j < i; j++)
            if (dsdn_equal32(commitments[i], commitments[j]))
                return dsdn_fail(error, DSDN_E_USAGE, "blobs %u and %u of a submission are the same", j, i);
    *s = (struct dsdn_submit){.phase = DSDN_SUBMIT_READY, .blob_cnt = blob_cnt};
    memcpy(s->commitments, commitments, (size_t)blob_cnt * 32);
    return DSDN_OK;
}

size_t dsdn_submit_send(struct dsdn_submit *s, uint64_t head, uint8_t record[DSDN_SUBMIT_RECORD_MAX])
{
    s->phase = DSDN_SUBMIT_SENT;
    s->head0 = s->read_to = head; /* what is below was there before */
    return write_record(s, record);
}

/* Absence is shown as far as it has to be. */
static void conclude(struct dsdn_submit *s)
{
    if (s->phase != DSDN_SUBMIT_LOOKING || !s->ended || s->read_to < s->ended + s->window) return;
    s->phase = DSDN_SUBMIT_FAILED;
    if (!s->returned) return;
    s->meaning = (struct dsdn_submit_meaning){DSDN_OUTCOME_UNKNOWN, "check that the DA node is trustworthy"};
    dsdn_fail(&s->error, DSDN_E_AGAIN, "the node returned height %llu, but the blobs are in no block up to %llu",
              (unsigned long long)s->returned, (unsigned long long)s->read_to);
}

void dsdn_submit_answered(struct dsdn_submit *s, struct dsdn_submit_meaning meaning, uint64_t height,
                          const struct dsdn_error *error)
{
    if (s->phase != DSDN_SUBMIT_SENT) return; /* seen meanwhile */
    s->meaning = meaning;
    s->phase = meaning.outcome == DSDN_OUTCOME_REFUSED ? DSDN_SUBMIT_FAILED : DSDN_SUBMIT_LOOKING;
    s->window = meaning.outcome == DSDN_OUTCOME_LATER ? 0 : DSDN_SUBMIT_WINDOW;
    if (meaning.outcome == DSDN_OUTCOME_INCLUDED)
        s->returned = height;
    else
        s->error = *error;
}

void dsdn_submit_ended(struct dsdn_submit *s, uint64_t head)
{
    if (!s->ended || head < s->ended) s->ended = head;
    conclude(s);
}

/* Whether all blobs are in the height; their indexes. One that is there twice counts where it is first. */
static bool find(struct dsdn_submit *s, const struct dsdn_da_height *h)
{
    uint32_t found = 0;
    bool have[DSDN_SUBMIT_BLOBS_MAX] = {false};
    for (uint32_t i = 0; i < h->blob_cnt && found < s->blob_cnt; i++) {
        if (!h->blobs[i].bytes) continue;
        for (uint32_t j = 0; j < s->blob_cnt; j++) {
            if (have[j] || !dsdn_equal32(h->blobs[i].commitment, s->commitments[j])) continue;
            have[j] = true;
            s->indices[j] = h->blobs[i].index;
            found++;
            break;
        }
    }
    return found == s->blob_cnt;
}

void dsdn_submit_saw(struct dsdn_submit *s, const struct dsdn_da_height *h)
{
    if (s->phase != DSDN_SUBMIT_SENT && s->phase != DSDN_SUBMIT_LOOKING) return;
    if (find(s, h)) {
        s->phase = DSDN_SUBMIT_DONE;
        s->height = h->height;
        return;
    }
    /* Without a gap only.  Who began while the node was away knew no head: the first height that he reads is the next one. */
    if (!s->read_to || h->height == s->read_to + 1) s->read_to = h->height;
    conclude(s);
}
