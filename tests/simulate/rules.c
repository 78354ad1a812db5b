/* Which rule of fork choice decided (docs/explanation/fork-choice.md), as the blobs on the primary tell: counted, so that
 * a long run knows that each of them did. */
#include "tests/simulate/world.h"

/* Where a batch of one sequence is: the lowest height and index, bare or not, and that of a certificate. */
struct place {
    uint8_t hash[32], prev[32];
    uint64_t bare, certified; /* height << 32 | index; UINT64_MAX: nowhere */
};

enum { SIBLINGS = 4 };

static struct place *place_of(struct place *places, const struct dsdn_batch *batch)
{
    for (int i = 0; i < SIBLINGS; i++) {
        struct place *p = &places[i];
        if (dsdn_zero32(p->hash)) {
            memcpy(p->hash, batch->hash, 32);
            memcpy(p->prev, batch->header.prev, 32);
            p->bare = p->certified = UINT64_MAX;
        }
        if (dsdn_equal32(p->hash, batch->hash)) return p;
    }
    return NULL;
}

static bool invalid(const uint8_t hash[32])
{
    for (uint32_t i = 0; i < world->plan->fault_cnt; i++)
        if (world->crimes[i].invalid && dsdn_equal32(world->crimes[i].hash, hash)) return true;
    return false;
}

/* The one that counts, beside a valid rival. */
static void judge(const struct place *won, const struct place *rival)
{
    if (won->certified != UINT64_MAX && rival->bare < won->bare && rival->bare < won->certified)
        seen->rules[RULE_certificate]++;
    else if (won->certified == UINT64_MAX && rival->certified != UINT64_MAX)
        seen->rules[RULE_late]++;
    else if (won->certified == UINT64_MAX && won->bare < rival->bare && rival->bare != UINT64_MAX)
        seen->rules[RULE_inclusion]++;
}

void rules_count(uint8_t (*chain)[32], uint64_t next)
{
    struct place(*places)[SIBLINGS] = calloc(next + 1, sizeof *places);
    for (uint32_t h = 0; h < world->block_cnt; h++)
        for (uint32_t i = 0; i < world->blocks[h].cnt; i++) {
            const struct dsdn_da_blob *blob = &world->blocks[h].blobs[i];
            struct dsdn_certificate certificate;
            struct dsdn_batch batch;
            bool bare = blob->bytes && !dsdn_batch_decode(blob->bytes, blob->len, &batch, NULL);
            if (!blob->bytes ||
                (!bare && dsdn_certified_decode(blob->bytes, blob->len, &certificate, &batch, NULL)) ||
                batch.header.sequence >= next)
                continue;
            struct place *p = place_of(places[batch.header.sequence], &batch);
            uint64_t at = (uint64_t)h << 32 | i;
            if (p && at < (bare ? p->bare : p->certified)) *(bare ? &p->bare : &p->certified) = at;
        }
    for (uint64_t q = 0; q < next; q++) {
        const struct place *won = NULL;
        for (int i = 0; i < SIBLINGS; i++)
            if (dsdn_equal32(places[q][i].hash, chain[q])) won = &places[q][i];
        for (int i = 0; won && i < SIBLINGS; i++) {
            const struct place *rival = &places[q][i];
            if (rival != won && dsdn_equal32(rival->prev, won->prev) && !invalid(rival->hash))
                judge(won, rival);
        }
    }
    free(places);
}
