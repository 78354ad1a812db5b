#include "products/phantom/node/choice.h"

enum {
    FAILED_MS = 10000, /* longer than a survey, or a peer that fails at once would be chosen again each time */
    WRONG_MS = 600000,
    START_MS = 20000,
    SLOWEST_BYTES_PER_MS = 100,
    TRANSFER_MS = 300000,
    TRANSFER_MS_PER_BATCH = 4 /* a few times the cost of a replay, which the checkpoint is meant to save */
};

/* A peer is avoided for ten times as long as it has cost, so that slow peers cannot keep the others from their turn. */
void phantom_choice_avoid(struct phantom_avoided *avoided, const uint8_t key[32], bool wrong, uint64_t spent_ms, uint64_t now_ms)
{
    struct phantom_avoided_peer *oldest = avoided->peers;
    for (struct phantom_avoided_peer *a = avoided->peers; a < avoided->peers + PHANTOM_AVOIDED_MAX; a++)
        if (a->until_ms < oldest->until_ms) oldest = a;
    memcpy(oldest->key, key, 32);
    oldest->until_ms = now_ms + (wrong ? WRONG_MS : FAILED_MS) + 10 * spent_ms;
}

static bool is_avoided(const struct phantom_avoided *avoided, const uint8_t key[32], uint64_t now_ms)
{
    for (const struct phantom_avoided_peer *a = avoided->peers; a < avoided->peers + PHANTOM_AVOIDED_MAX; a++)
        if (now_ms < a->until_ms && dsdn_equal32(a->key, key)) return true;
    return false;
}

/* Selects the newest offer of at most `most` bytes from the sources in a mask.  Returns the size of the smallest, or 0 if there is none. */
static uint64_t select_offer(const struct checkpoint_survey *survey, uint32_t sources, uint64_t most, struct checkpoint_task *task)
{
    uint64_t smallest = 0;
    task->checkpoint.sequence = 0;
    for (uint32_t i = 0; i < survey->cnt; i++) {
        const struct checkpoint_source *s = &survey->sources[i];
        for (const struct listed_checkpoint *c = s->list.items; (sources >> i & 1) && c < s->list.items + s->list.cnt; c++) {
            if (c->bytes > most) continue;
            if (!smallest || c->bytes < smallest) smallest = c->bytes;
            if (c->sequence <= task->checkpoint.sequence) continue;
            task->source = s;
            task->checkpoint = *c;
        }
    }
    return smallest;
}

/* An offer must be near the smallest.  Peers that dialled this node come last, because they can return with a new key after each failure. */
bool phantom_choice_make(const struct phantom_avoided *avoided, const struct checkpoint_survey *survey, uint64_t room, uint64_t now_ms,
                         struct checkpoint_task *task)
{
    uint32_t usable = 0, dialled = 0;
    for (uint32_t i = 0; i < survey->cnt; i++) {
        const struct checkpoint_source *s = &survey->sources[i];
        usable |= (uint32_t)(s->answered && !is_avoided(avoided, s->key, now_ms)) << i;
        dialled |= (uint32_t)s->outbound << i;
    }
    if (select_offer(survey, usable & dialled, room, task)) usable &= dialled;
    uint64_t smallest = select_offer(survey, usable, room, task);
    return smallest && select_offer(survey, usable, smallest < room / 2 ? 2 * smallest : room, task);
}

bool phantom_choice_is_too_slow(uint64_t bytes, uint64_t spent_ms, uint64_t batches)
{
    return spent_ms > START_MS + bytes / SLOWEST_BYTES_PER_MS || spent_ms > TRANSFER_MS + TRANSFER_MS_PER_BATCH * batches;
}
