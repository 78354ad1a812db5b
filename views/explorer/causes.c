/* causes.c: the amounts for which an event was rejected.  Only its rule knows them (statemachine/blame.h), so
 * they are noted while the batch is applied. */
#include "views/explorer/private.h"

#include "views/words/reasons.h"
#include "views/tokens.h"

#include <stdio.h>

static const struct series causes = {.kind = SERIES_CAUSE};

/* The record of that series, at the event's ordinal.  Its texts are constants, and the index ends with the
 * process. */
struct cause {
    const char *table; /* the subject of the first words, or NULL */
    struct dsdn_amounts amounts;
};

void cause_note(struct explorer *e, const struct dsdn_step *step)
{
    const struct dsdn_blame_record *b = e->blame.outcome ? &e->blame : &e->bundle_blame;
    if (step->kind == DSDN_STEP_NONCE) e->bundle_blame = e->blame;
    if (step->kind == DSDN_STEP_EVENT && step->outcome && b->outcome == step->outcome &&
        b->amounts.first_words) {
        const bool has_row = b->what != DSDN_BLAMED_NO_ROW;
        const struct cause cause = {has_row ? e->state->tables[b->table].desc->name : NULL, b->amounts};
        series_put(e->index, &causes, e->last.first_event + step->number, &cause, sizeof cause);
    }
    e->blame.outcome = DSDN_OUTCOME_OK;
}

void put_cause(const struct reply *r, uint64_t ordinal, dsdn_outcome outcome)
{
    char first[CLI_TOKENS_LEN], second[CLI_TOKENS_LEN], text[256];
    struct cause c;
    uint64_t at = ordinal;
    if (!outcome || r->e->log_only) return;
    if (reason_of(outcome).advice) dsdn_text_member_string(r->t, "advice", reason_of(outcome).advice);
    if (!series_floor(r->e->index, &causes, &at, &c, sizeof c) || at != ordinal) return;
    (void)snprintf(text, sizeof text, "%s%s%s%s %s NUSA, %s %s", c.table ? "the " : "",
                   c.table ? c.table : "", c.table ? " " : "", c.amounts.first_words,
                   cli_tokens_text(c.amounts.first, first), c.amounts.second_words,
                   cli_tokens_text(c.amounts.second, second));
    dsdn_text_member_string(r->t, "cause", text);
}
