#include "sinks/tails/message.h"

enum {
    AT_START = 4,
    AT_MARK = AT_START + 8,
    AT_POSITION = AT_MARK + TAIL_MARK_BYTES, /* of an answer: its end */
    AT_ID = AT_POSITION + 8,
};
static_assert((int)AT_ID == DSDN_TAIL_ANSWER_BYTES && AT_ID + TAIL_ID_BYTES == DSDN_TAIL_ASK_BYTES);

static void encode(uint32_t code, const struct tail_start *start, uint64_t position, uint8_t *out)
{
    dsdn_store32(out, code);
    dsdn_store64(out + AT_START, start->position);
    memcpy(out + AT_MARK, start->mark, TAIL_MARK_BYTES);
    dsdn_store64(out + AT_POSITION, position);
}

static bool decode_range(const uint8_t *in, struct tail_start *start, uint64_t *position)
{
    start->position = dsdn_load64(in + AT_START);
    memcpy(start->mark, in + AT_MARK, TAIL_MARK_BYTES);
    *position = dsdn_load64(in + AT_POSITION);
    return start->position <= *position && *position <= TAIL_POSITION_MAX;
}

void tail_ask_encode(const struct tail_ask *ask, uint8_t out[DSDN_TAIL_ASK_BYTES])
{
    encode(ask->action, &ask->start, ask->position, out);
    memcpy(out + AT_ID, ask->id, TAIL_ID_BYTES);
}

void tail_answer_encode(const struct tail_answer *answer, uint8_t out[DSDN_TAIL_ANSWER_BYTES])
{
    encode(answer->result, &answer->start, answer->end, out);
}

bool tail_ask_decode(const uint8_t in[DSDN_TAIL_ASK_BYTES], size_t len, struct tail_ask *ask)
{
    const uint32_t action = dsdn_load32(in);
    if (action < TAIL_CREATE || action > TAIL_DISCARD || (len && action != TAIL_APPEND)) return false;
    ask->action = (enum tail_action)action;
    memcpy(ask->id, in + AT_ID, TAIL_ID_BYTES);
    return decode_range(in, &ask->start, &ask->position) && len <= TAIL_POSITION_MAX - ask->position;
}

bool tail_answer_decode(const uint8_t in[DSDN_TAIL_ANSWER_BYTES], struct tail_answer *answer)
{
    const uint32_t result = dsdn_load32(in);
    if (result >= TAIL_RESULTS) return false;
    answer->result = (enum tail_result)result;
    return decode_range(in, &answer->start, &answer->end);
}

const char *tail_result_text(enum tail_result result)
{
    static const char *const texts[TAIL_RESULTS] = {
        [TAIL_DONE] = "done",
        [TAIL_ABSENT] = "it does not have the tail",
        [TAIL_WAS_FENCED] = "another writer has taken over",
        [TAIL_GAP] = "it lacks earlier records",
        [TAIL_NO_LEASE] = "it knows of no lease for this key",
        [TAIL_OWNER_FULL] = "it keeps no more for this key",
        [TAIL_NODE_FULL] = "it has no room for tails",
        [TAIL_DISK_FAILED] = "its disk failed",
    };
    return texts[result];
}
