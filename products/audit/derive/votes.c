#include "products/audit/derive/votes.h"

#include "products/audit/list.h"
#include "log/text/plural.h"

#include <stdlib.h>

enum { WRONG_KEPT = 1024 }; /* from earlier looks */

/* ---- the list ---- */

size_t votes_place(const struct votes *votes, uint64_t sequence)
{
    return LIST_PLACE(votes->list, votes->cnt, statement.sequence, sequence);
}

static bool is_at(const struct votes *votes, size_t place, uint64_t sequence)
{
    return place < votes->cnt && votes->list[place].statement.sequence == sequence;
}

bool votes_add(struct votes **votes, const struct peer_vote *vote)
{
    struct votes *v = *votes;
    size_t at = votes_place(v, vote->statement.sequence);
    for (; is_at(v, at, vote->statement.sequence); at++)
        if (dsdn_equal32(v->list[at].vote.key, vote->vote.key) &&
            memcmp(&v->list[at].statement, &vote->statement, sizeof vote->statement) == 0)
            return true;
    v = realloc(v, sizeof *v + (v->cnt + 1) * sizeof *vote);
    if (!v) return false;
    memmove(&v->list[at + 1], &v->list[at], (v->cnt++ - at) * sizeof *vote);
    v->list[at] = *vote;
    *votes = v;
    return true;
}

void votes_renew(struct votes **votes, const struct votes *newer)
{
    struct votes *v = *votes;
    size_t kept = 0;
    for (size_t i = 0; i < v->cnt && kept < WRONG_KEPT; i++)
        if (v->list[i].result == VOTE_WRONG) v->list[kept++] = v->list[i];
    *v = (struct votes){newer->asked, newer->answered, kept};
    for (size_t i = 0; i < newer->cnt; i++)
        if (!votes_add(votes, &newer->list[i])) return; /* the next look asks again */
}

/* ---- comparing ---- */

static enum vote_result judge(const struct peer_vote *v, const struct dsdn_sys_row_head *head,
                              const struct dsdn_signers *signers)
{
    if (!dsdn_equal32(v->statement.batch_hash, head->batch_hash)) return VOTE_ELSEWHERE;
    for (uint32_t i = 0; i < signers->cnt; i++)
        if (dsdn_equal32(signers->validators[i].key, v->vote.key))
            return dsdn_equal32(v->statement.root, v->computed) ? VOTE_RIGHT : VOTE_WRONG;
    return VOTE_OF_STRANGER;
}

int votes_compare(struct votes *votes, struct dsdn_engine *engine, unsigned jobs, struct dsdn_error *error)
{
    const struct dsdn_state *state = dsdn_engine_state(engine);
    const uint64_t sequence = dsdn_head(state)->sequence;
    size_t at = votes_place(votes, sequence);
    if (!is_at(votes, at, sequence)) return DSDN_OK;
    struct dsdn_signers signers = {.cnt = 0};
    struct dsdn_roots roots;
    int rc = dsdn_engine_root(engine, jobs, &roots, error);
    if (!rc) rc = dsdn_signers_of(state, &signers, error);
    for (; !rc && is_at(votes, at, sequence); at++) {
        struct peer_vote *v = &votes->list[at];
        memcpy(v->computed, roots.state, 32);
        v->result = judge(v, dsdn_head(state), &signers);
    }
    dsdn_signers_free(&signers);
    return rc;
}

/* ---- reports ---- */

static size_t count(const struct votes *votes, enum vote_result result)
{
    size_t cnt = 0;
    for (size_t i = 0; i < votes->cnt; i++) cnt += votes->list[i].result == result;
    return cnt;
}

static size_t count_compared(const struct votes *votes)
{
    return count(votes, VOTE_RIGHT) + count(votes, VOTE_WRONG);
}

static void write_wrong(struct dsdn_text *t, const struct peer_vote *v)
{
    dsdn_text_open(t, '{');
    dsdn_text_member_u64(t, "seq", v->statement.sequence - 1);
    dsdn_text_member_hex(t, "batch_hash", v->statement.batch_hash, 32);
    dsdn_text_member_hex(t, "signer", v->vote.key, 32);
    dsdn_text_member_hex(t, "claimed", v->statement.root, 32);
    dsdn_text_member_hex(t, "computed", v->computed, 32);
    dsdn_text_member_hex(t, "vote", (const uint8_t *)&v->vote, sizeof v->vote);
    dsdn_text_close(t, '}');
}

void votes_member(struct dsdn_text *t, const struct votes *votes)
{
    dsdn_text_key(t, "votes");
    dsdn_text_open(t, '{');
    dsdn_text_member_u64(t, "asked", votes->asked);
    dsdn_text_member_u64(t, "answered", votes->answered);
    dsdn_text_member_u64(t, "compared", count_compared(votes));
    dsdn_text_member_u64(t, "not_compared", votes->cnt - count_compared(votes));
    dsdn_text_key(t, "wrong");
    dsdn_text_open(t, '[');
    for (size_t i = 0; i < votes->cnt; i++)
        if (votes->list[i].result == VOTE_WRONG) write_wrong(t, &votes->list[i]);
    dsdn_text_close(t, ']');
    dsdn_text_close(t, '}');
}

void votes_lines(struct dsdn_text *t, const struct votes *votes)
{
    const size_t compared = count_compared(votes);
    dsdn_text_format(t, "%-13s %zu for light clients compared, %zu wrong, from %u of %s",
                     "root votes:", compared, count(votes, VOTE_WRONG), votes->answered,
                     COUNTED(votes->asked, "peer", "peers"));
    if (votes->cnt > compared)
        dsdn_text_format(t, "; %zu for other batches or by other keys", votes->cnt - compared);
    dsdn_text_format(t, "\n");
}
