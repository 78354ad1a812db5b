#include "log/fallback_message.h"

enum { VERSION = 1 };

static void put_head(uint8_t *head, uint8_t kind)
{
    memcpy(head, "DSDW", 4);
    head[4] = VERSION;
    head[5] = kind;
}

static int check_head(const uint8_t *frame, size_t len, size_t least, uint8_t kinds, struct dsdn_error *error)
{
    if (len < least || memcmp(frame, "DSDW", 4) != 0)
        return dsdn_fail(error, DSDN_E_MALFORMED, "not a frame of the validator protocol");
    if (frame[4] != VERSION || !frame[5] || frame[5] >= kinds || dsdn_load16(frame + 6))
        return dsdn_fail(error, DSDN_E_MALFORMED, "the frame has an unsupported version or an unknown kind");
    return DSDN_OK;
}

void dsdn_asked_encode(const struct dsdn_asked *a, uint8_t head[DSDN_WITNESS_ASK_LEN])
{
    memset(head, 0, DSDN_WITNESS_ASK_LEN);
    put_head(head, (uint8_t)a->ask);
    memcpy(head + 8, a->genesis, 32);
    dsdn_store64(head + 40, a->from);
}

void dsdn_answered_encode(const struct dsdn_answered *a, uint8_t head[DSDN_WITNESS_ANSWER_LEN])
{
    memset(head, 0, DSDN_WITNESS_ANSWER_LEN);
    put_head(head, (uint8_t)a->answer);
    memcpy(head + 8, a->witness, 32);
    dsdn_store64(head + 40, a->next);
    dsdn_store64(head + 48, a->height);
    dsdn_store32(head + 56, a->set);
}

int dsdn_asked_decode(const uint8_t *frame, size_t len, struct dsdn_asked *a, struct dsdn_error *error)
{
    int rc = check_head(frame, len, DSDN_WITNESS_ASK_LEN, DSDN_ASK_ASKS, error);
    if (rc) return rc;
    *a = (struct dsdn_asked){.ask = (enum dsdn_witness_ask)frame[5],
                             .from = dsdn_load64(frame + 40),
                             .body = {frame + DSDN_WITNESS_ASK_LEN, len - DSDN_WITNESS_ASK_LEN}};
    memcpy(a->genesis, frame + 8, 32);
    return DSDN_OK;
}

int dsdn_answered_decode(const uint8_t *frame, size_t len, struct dsdn_answered *a, struct dsdn_error *error)
{
    int rc = check_head(frame, len, DSDN_WITNESS_ANSWER_LEN, DSDN_ANSWER_ANSWERS, error);
    if (rc) return rc;
    *a = (struct dsdn_answered){.answer = (enum dsdn_witness_answer)frame[5],
                                .next = dsdn_load64(frame + 40),
                                .height = dsdn_load64(frame + 48),
                                .set = dsdn_load32(frame + 56),
                                .body = {frame + DSDN_WITNESS_ANSWER_LEN, len - DSDN_WITNESS_ANSWER_LEN}};
    memcpy(a->witness, frame + 8, 32);
    if (a->answer == DSDN_ANSWER_SIGNED && a->body.len != 64)
        return dsdn_fail(error, DSDN_E_MALFORMED, "a signature must be 64 bytes, not %zu", a->body.len);
    return DSDN_OK;
}

bool dsdn_batches_next(struct dsdn_view *body, struct dsdn_view *certificate, struct dsdn_view *batch)
{
    if (body->len < 8) return false;
    size_t first = dsdn_load32(body->bytes), second = dsdn_load32(body->bytes + 4), left = body->len - 8;
    if (first > left || second > left - first) return false;
    *certificate = (struct dsdn_view){body->bytes + 8, first};
    *batch = (struct dsdn_view){body->bytes + 8 + first, second};
    *body = (struct dsdn_view){batch->bytes + second, left - first - second};
    return true;
}
