#include "services/host/tickets.h"

#include "adapters/p2p/heights.h"
#include "services/host/checkpoints.h"
#include "services/host/follower.h"
#include "services/host/p2p/p2p.h"
#include "sinks/rows/votes.h"

#include <stdlib.h>

/* ---- validators ---- */

static int by_weight(const void *a, const void *b)
{
    const struct dsdn_weighted_key *x = a, *y = b;
    return x->weight == y->weight ? memcmp(x->key, y->key, 32) : x->weight < y->weight ? 1 : -1;
}

/* If only the largest fit, they must have half of the stake, so that a false root still needs over a third of
 * it. */
static void add_signers(const struct dsdn_state *s, struct ticket *ticket)
{
    struct dsdn_signers all;
    uint64_t named = 0, others = 0;
    if (!rows_offered(s) || !dsdn_head(s)->sequence || dsdn_signers_of(s, &all, NULL)) return;
    qsort(all.validators, all.cnt, sizeof *all.validators, by_weight);
    const uint64_t unit = all.validators->weight / UINT16_MAX + 1;
    const uint32_t most = ticket_signers_max(ticket);
    struct ticket_signers chosen = {.batches = dsdn_head(s)->sequence, .time_ms = dsdn_head(s)->time_ms};
    for (const struct dsdn_weighted_key *v = all.validators; v < all.validators + all.cnt; v++) {
        const bool fits = chosen.cnt < most && v->weight >= unit;
        *(fits ? &named : &others) += v->weight;
        if (!fits) continue;
        memcpy(chosen.list[chosen.cnt].key, v->key, 32);
        chosen.list[chosen.cnt++].weight = (uint16_t)(v->weight / unit);
    }
    if (named >= others) ticket->signers = chosen;
    dsdn_signers_free(&all);
}

int ticket_read_signers(const struct ticket_signers *named, const uint8_t genesis[32],
                        struct dsdn_signers *out, struct dsdn_error *error)
{
    *out = (struct dsdn_signers){.validators = calloc(named->cnt, sizeof *out->validators)};
    if (!out->validators)
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for %u validators", named->cnt);
    for (; out->cnt < named->cnt; out->cnt++) {
        memcpy(out->validators[out->cnt].key, named->list[out->cnt].key, 32);
        out->validators[out->cnt].weight = named->list[out->cnt].weight;
    }
    qsort(out->validators, out->cnt, sizeof *out->validators, rows_by_id);
    memcpy(out->genesis, genesis, 32);
    return DSDN_OK;
}

/* ---- the ticket ---- */

/* A header that descends from an expired one is only the word of peers, and a ticket would pass it off as
 * trusted. */
static struct dsdn_origin newest_header(const struct ticket_issuer *issuer)
{
    struct dsdn_follow_status log;
    struct heights_status heights;
    if (!issuer->p2p) {
        follower_status(issuer->follower, &log);
        return log.newest;
    }
    heights_status(issuer->p2p->heights, &heights);
    return heights.expired ? (struct dsdn_origin){.height = 0} : heights.newest;
}

/* In both cases this process has computed the root itself. */
static bool newest_checkpoint(const struct ticket_issuer *issuer, struct dsdn_declared *out)
{
    if (issuer->kept) return checkpoints_newest(issuer->kept, out);
    return dsdn_follow_attestable(issuer->follower->follow, &out->sequence, out->root);
}

static void add_header_and_checkpoint(const struct ticket_issuer *issuer, struct ticket *ticket)
{
    const struct dsdn_origin header = newest_header(issuer);
    struct dsdn_declared checkpoint;
    if (!header.height) return;
    ticket->header = (struct ticket_header){.height = header.height, .time_ms = header.time_ms};
    memcpy(ticket->header.hash, header.hash, 32);
    if (!newest_checkpoint(issuer, &checkpoint)) return;
    ticket->checkpoint.sequence = checkpoint.sequence;
    memcpy(ticket->checkpoint.root, checkpoint.root, 32);
}

int ticket_issue(const struct ticket_issuer *issuer, struct ticket *ticket, char text[TICKET_TEXT_CAP],
                 struct dsdn_error *error)
{
    const struct follower *f = issuer->follower;
    if (f && !f->light) add_header_and_checkpoint(issuer, ticket);
    if (f && (f->light || ticket->header.height)) add_signers(follower_state(f), ticket);
    return ticket_format(ticket, text, error);
}
