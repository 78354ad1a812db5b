/* sample_dissent.c: who is wrong when a validator's root differs from the sequencer's.
 *
 * A range proves nothing about the state that it starts from, so the validator may be the honest one.  It is
 * blamed only by a replay that starts at the genesis, or at a root that it signed in the replayed batches; a
 * row of a checkpoint could be forged. Until then the case is a dispute.  The ranges around each dispute are
 * replayed, and four times as many in each further round.
 *
 * A root for an earlier batch, for which the sequencer has declared none, can be compared only by replaying
 * from that batch's range.  This is done once, so that a chain of such roots cannot prolong a sample. */
#include "products/audit/sample/sample.h"
#include "products/audit/decide/words.h"
#include "log/array.h"

#include <inttypes.h>
#include <stdlib.h>

int sample_hear(struct sample *s, const struct claim *claim, struct dsdn_error *error)
{
    const struct claim *listed = sample_listed(s, claim->sequence);
    struct misconduct m;
    if (!listed || dsdn_equal32(listed->root, claim->root)) return DSDN_OK;
    misconduct_of_claim(&m, claim, listed->root);
    return conduct_add(misconduct_is_known(&m, &s->known) ? &s->conduct : &s->disputes, &m, NULL, error);
}

static bool accepts_start(const struct range *range, const uint8_t signer[32])
{
    for (size_t i = 0; i < range->done.earlier.cnt; i++) {
        const struct claim *c = &range->done.earlier.list[i];
        if (dsdn_equal32(c->signer, signer) && dsdn_equal32(c->root, range->first_root)) return true;
    }
    return !range->done.first || dsdn_zero32(signer);
}

/* One of the two is wrong, and either makes the log false. */
static int refuse_second_root(struct sample *s, const struct claim *claim, struct dsdn_error *error)
{
    const struct claim *listed = claim->rejected ? sample_listed(s, claim->sequence) : NULL;
    if (!listed || dsdn_equal32(listed->root, claim->root)) return DSDN_OK;
    dsdn_fail(error, DSDN_E_ROOT, "the sequencer declared two different roots for batch %" PRIu64,
              claim->sequence);
    return dsdn_error_in(error, claim->sequence), DSDN_E_ROOT;
}

static int take_earlier(struct sample *s, const struct claim *claim, struct dsdn_error *error)
{
    static const uint8_t unknown[32];
    struct misconduct m;
    if (sample_listed(s, claim->sequence))
        return dsdn_zero32(claim->signer) ? refuse_second_root(s, claim, error)
                                          : sample_hear(s, claim, error);
    misconduct_of_claim(&m, claim, unknown);
    return conduct_add(&s->unlisted, &m, NULL, error);
}

int sample_collect(struct sample *s, const struct range *range, int replayed, struct dsdn_error *error)
{
    const struct audited *done = &range->done;
    const struct claim *wrong;
    const uint8_t *truth;
    int rc = DSDN_OK;
    for (struct wrong_cursor cursor = {0}; !rc && (wrong = audited_next_wrong(done, &cursor, &truth));) {
        struct misconduct m;
        misconduct_of_claim(&m, wrong, truth);
        const bool proven = accepts_start(range, wrong->signer) || misconduct_is_known(&m, &s->known);
        if (!proven && replayed == DSDN_E_ROOT && strcmp(error->message, m.message) == 0)
            (void)snprintf(
                error->message, sizeof error->message,
                "the sequencer's state after batch %" PRIu64
                " differs from the one that validators with over a third of the power signed; a full --verify shows who is wrong",
                m.sequence);
        rc = conduct_add(proven ? &s->conduct : &s->disputes, &m, NULL, error);
    }
    for (uint64_t i = 0; !rc && i < done->ledger.at.cnt; i++) {
        struct misconduct m;
        if (!ledger_note_is_breach(&done->ledger.notes[i])) continue;
        misconduct_of_breach(&m, &done->ledger.notes[i]);
        rc = conduct_add(&s->conduct, &m, NULL, error);
    }
    for (size_t i = 0; !rc && !replayed && i < done->earlier.cnt; i++)
        rc = take_earlier(s, &done->earlier.list[i], error);
    return rc ? rc : replayed;
}

/* ---- replays ---- */

/* Takes the cases that are in scope and not decided.  Both sets have the same order. */
static struct conduct take_open(const struct sample *s, struct conduct *cases)
{
    struct conduct open = *cases;
    const struct conduct *decided = &s->conduct;
    size_t kept = 0;
    for (size_t i = 0, from = 0; i < open.cnt; i++) {
        const struct misconduct *m = &open.list[i];
        bool closed = m->sequence < s->from;
        while (from < decided->cnt && decided->list[from].sequence < m->sequence) from++;
        for (size_t at = from; !closed && at < decided->cnt && decided->list[at].sequence == m->sequence;
             at++)
            closed = dsdn_equal32(decided->list[at].id, m->id);
        if (!closed) open.list[kept++] = *m;
    }
    open.cnt = kept;
    *cases = (struct conduct){0};
    return open;
}

struct stretch {
    size_t first, last; /* ranges */
};

static struct stretch around(const struct sample *s, const struct misconduct *m, size_t reach)
{
    const size_t at = sample_range_of(s, m->sequence),
                 last = m->seen_at ? sample_range_of(s, m->seen_at) : at + reach;
    return (struct stretch){at + 1 >= s->skipped + reach ? at + 1 - reach : s->skipped,
                            last < s->root_cnt ? last : s->root_cnt};
}

static int replay_stretch(struct sample *s, struct stretch stretch, struct dsdn_error *error)
{
    if (!ARRAY_ADD(s->disputed, s->disputed_cnt, s->disputed_cap,
                   sample_span(s, stretch.first, stretch.last)))
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the sample");
    return sample_verify(s, &s->disputed[s->disputed_cnt - 1], false, error);
}

/* Stretches that overlap are replayed as one. */
static int replay_round(struct sample *s, const struct conduct *open, size_t reach, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    for (size_t i = 0; !rc && i < open->cnt;) {
        struct stretch stretch = around(s, &open->list[i], reach);
        for (; i < open->cnt; i++) {
            const struct stretch next = around(s, &open->list[i], reach);
            if (next.first > stretch.last) break;
            if (next.last > stretch.last) stretch.last = next.last;
        }
        rc = replay_stretch(s, stretch, error);
    }
    return rc;
}

static int undecided(const struct misconduct *m, struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_INCOMPLETE,
                     "validator %s disputes the root after batch %" PRIu64
                     ", and only earlier batches can show who is wrong; use a full --verify",
                     HEX(m->signer), m->sequence);
}

int sample_settle(struct sample *s, struct dsdn_error *error)
{
    struct conduct unlisted = take_open(s, &s->unlisted);
    int rc = replay_round(s, &unlisted, 1, error);
    conduct_free(&unlisted);
    for (size_t reach = 1; !rc && s->disputes.cnt; reach *= 4) {
        struct conduct open = take_open(s, &s->disputes);
        if (open.cnt && reach / 4 > s->root_cnt) rc = undecided(open.list, error);
        for (size_t i = 0; !rc && i < open.cnt; i++)
            rc = conduct_add(&s->disputes, &open.list[i], NULL, error);
        if (!rc) rc = replay_round(s, &open, reach, error);
        conduct_free(&open);
    }
    return rc;
}
