#include "sinks/rows/votes.h"

#include "log/hash.h"

#include <stdlib.h>

struct rows_statement rows_statement_of(const struct dsdn_sys_row_head *head, const uint8_t root[32])
{
    struct rows_statement statement = {.sequence = head->sequence};
    memcpy(statement.genesis, head->genesis, 32);
    memcpy(statement.batch_hash, head->batch_hash, 32);
    memcpy(statement.root, root, 32);
    return statement;
}

static void message_of(const struct rows_statement *statement, const struct rows_vote *vote,
                       uint8_t message[32])
{
    struct dsdn_sha256 sum;
    dsdn_tag_init(&sum, "dsdn/root/6");
    dsdn_sha256_update(&sum, statement, sizeof *statement);
    dsdn_sha256_update(&sum, &vote->finality, sizeof vote->finality);
    dsdn_sha256_final(&sum, message);
}

struct rows_vote rows_vote_make(const struct rows_statement *statement, struct rows_finality finality,
                                const struct dsdn_sign_key *key)
{
    struct rows_vote vote = {.finality = finality};
    uint8_t message[32];
    memcpy(vote.key, key->public_key, 32);
    message_of(statement, &vote, message);
    dsdn_sign(key, message, vote.signature);
    return vote;
}

bool rows_vote_is_signed(const struct rows_statement *statement, const struct rows_vote *vote)
{
    uint8_t message[32];
    message_of(statement, vote, message);
    return dsdn_verify(NULL, vote->key, message, vote->signature);
}

int rows_tally_open(struct rows_tally *t, const struct rows_statement *statement,
                    const struct dsdn_signers *signers, struct dsdn_error *error)
{
    *t = (struct rows_tally){
        .statement = *statement, .signers = *signers, .votes = calloc(signers->cnt + 1, sizeof *t->votes)};
    t->signers.validators = calloc(signers->cnt + 1, sizeof *signers->validators);
    if (!t->votes || !t->signers.validators)
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for %u votes", signers->cnt);
    memcpy(t->signers.validators, signers->validators, signers->cnt * sizeof *signers->validators);
    return DSDN_OK;
}

void rows_tally_close(struct rows_tally *t)
{
    dsdn_signers_free(&t->signers);
    free(t->votes);
    t->votes = NULL;
}

static bool has_voted(const struct rows_tally *t, size_t signer)
{
    return !dsdn_zero32(t->votes[signer].key);
}

static struct rows_vote *free_place(const struct rows_tally *t, const uint8_t key[32])
{
    const struct dsdn_weighted_key *all = t->signers.validators,
                                   *signer = bsearch(key, all, t->signers.cnt, sizeof *all, rows_by_id);
    return signer && !has_voted(t, (size_t)(signer - all)) ? &t->votes[signer - all] : NULL;
}

bool rows_tally_lacks(const struct rows_tally *t, const uint8_t key[32])
{
    return free_place(t, key) != NULL;
}

bool rows_tally_add(struct rows_tally *t, struct dsdn_view votes)
{
    struct rows_vote vote;
    if (votes.len % sizeof vote) return false;
    for (size_t at = 0; at < votes.len; at += sizeof vote) {
        memcpy(&vote, votes.bytes + at, sizeof vote);
        struct rows_vote *place = free_place(t, vote.key);
        if (!place) continue;
        if (!rows_vote_is_signed(&t->statement, &vote)) return false;
        *place = vote;
        t->cnt++;
    }
    return true;
}

void rows_tally_put(const struct rows_tally *t, struct dsdn_view known, struct rows_out *out)
{
    for (uint32_t i = 0; i < t->signers.cnt; i++)
        if (has_voted(t, i) && !(i / 8 < known.len && known.bytes[i / 8] >> i % 8 & 1))
            rows_put(out, &t->votes[i], sizeof *t->votes);
}

void rows_tally_put_known(const struct rows_tally *t, struct rows_out *out)
{
    for (uint32_t first = 0; first < t->signers.cnt; first += 8) {
        uint64_t bits = 0;
        for (uint32_t i = first; i < first + 8 && i < t->signers.cnt; i++)
            bits |= (uint64_t)has_voted(t, i) << i % 8;
        rows_put_number(out, bits, 1);
    }
}

/* Stakes are units of one asset, so their sum fits 64 bits. */
struct weights {
    uint64_t in_favour, others;
};

static struct weights weigh(const struct rows_tally *t, struct rows_finality least)
{
    struct weights w = {0, 0};
    for (uint32_t i = 0; i < t->signers.cnt; i++) {
        const struct rows_finality *f = &t->votes[i].finality;
        bool vouches = has_voted(t, i) && f->included >= least.included && f->settled >= least.settled &&
                       f->settled_ms >= least.settled_ms;
        *(vouches ? &w.in_favour : &w.others) += t->signers.validators[i].weight;
    }
    return w;
}

bool rows_tally_suffices(const struct rows_tally *t)
{
    const struct weights w = weigh(t, (struct rows_finality){0, 0, 0});
    return w.in_favour > w.others && w.in_favour - w.others > w.others;
}

static bool third_vouches(const struct rows_tally *t, struct rows_finality least)
{
    const struct weights w = weigh(t, least);
    return w.in_favour > w.others / 2;
}

struct rows_finality rows_tally_finality(const struct rows_tally *t)
{
    struct rows_finality best = {0, 0, 0};
    for (uint32_t i = 0; i < t->signers.cnt; i++) {
        const struct rows_finality f = t->votes[i].finality;
        if (f.included > best.included && third_vouches(t, (struct rows_finality){.included = f.included}))
            best.included = f.included;
        if (f.settled > best.settled && third_vouches(t, (struct rows_finality){.settled = f.settled}))
            best.settled = f.settled;
        if (f.settled_ms > best.settled_ms &&
            third_vouches(t, (struct rows_finality){.settled_ms = f.settled_ms}))
            best.settled_ms = f.settled_ms;
    }
    return best;
}

bool rows_offered(const struct dsdn_state *s)
{
    struct dsdn_signers signers = {.cnt = 0};
    bool is_dsdn = s->table_cnt == dsdn_TABLE_END && s->tables[DSDN_SYSTEM_TABLES].desc == dsdn_tables;
    bool offered = is_dsdn && dsdn_head(s)->version >= DSDN_PROTOCOL(6, 0, 0) &&
                   dsdn_head(s)->feature_level >= 2 && !dsdn_signers_of(s, &signers, NULL) && signers.cnt;
    dsdn_signers_free(&signers);
    return offered;
}
