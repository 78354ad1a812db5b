#include "log/sequencer_final.h"

#include "log/fork_choice/sequencer_state.h"

#include <assert.h>

static uint64_t lowest_height(const struct dsdn_sequencer *s, uint32_t node)
{
    const struct dsdn_inclusions *seen = dsdn_fork_choice_inclusions(s->fork, node);
    uint64_t height = DSDN_HEIGHT_NONE;
    for (int carrier = 0; carrier < DSDN_CARRIER_COUNT; carrier++)
        if (seen->lowest[carrier].height < height) height = seen->lowest[carrier].height;
    return height;
}

/* Fork choice passes over a rival until the data that judges it is at hand. */
static bool has_waiting_rival(const struct dsdn_sequencer *s, uint32_t node, uint64_t height)
{
    const uint8_t *prev = dsdn_fork_choice_hash(s->fork, dsdn_fork_choice_parent(s->fork, node));
    for (uint32_t rival = DSDN_FORK_NONE;
         (rival = dsdn_fork_choice_each_child(s->fork, prev, rival)) != DSDN_FORK_NONE;)
        if (dsdn_fork_choice_validity(s->fork, rival) == DSDN_UNJUDGED &&
            dsdn_fork_choice_ready_height(s->fork, rival) > s->ready && lowest_height(s, rival) <= height)
            return true;
    return false;
}

bool dsdn_sequencer_is_first(const struct dsdn_sequencer *s, uint64_t sequence)
{
    const struct source *primary = &s->sources[DSDN_SOURCE_PRIMARY];
    const uint32_t node = dsdn_sequencer_applied_at(s, sequence);
    if (!s->config.primary || node == DSDN_FORK_NONE) return false;
    if (dsdn_fork_choice_validity(s->fork, node) != DSDN_VALID) return false;
    if (dsdn_fork_choice_finality(s->fork, node) < DSDN_FINALITY_PRIMARY) return false;
    const uint64_t height = dsdn_fork_choice_eff(s->fork, node);
    const bool was_let_go = primary->beside <= height && sequence < primary->beside_end;
    return height <= dsdn_sequencer_complete_for(s, sequence) && !was_let_go &&
           !has_waiting_rival(s, node, height);
}

struct dsdn_view dsdn_sequencer_header(const struct dsdn_sequencer *s, uint64_t sequence)
{
    const uint32_t node = dsdn_sequencer_applied_at(s, sequence);
    assert(node != DSDN_FORK_NONE);
    return (struct dsdn_view){s->held[node].head, DSDN_BATCH_FIXED_LEN};
}

struct search {
    const struct dsdn_sequencer *s;
    struct dsdn_sequencer_others found;
};

static void lower_to(struct search *search, uint64_t height)
{
    if (height < search->found.height) search->found.height = height;
}

static void visit_other(void *self, uint32_t node)
{
    struct search *search = self;
    const struct held *h = &search->s->held[node];
    if (h->applied || node == dsdn_fork_choice_root(search->s->fork)) return;
    if (h->place.source == DSDN_SOURCE_PRIMARY) lower_to(search, h->place.height);
    lower_to(search, lowest_height(search->s, node));
    const uint64_t sequence = sequence_of(search->s, node);
    if (dsdn_fork_choice_validity(search->s->fork, node) == DSDN_INVALID && sequence < search->found.invalid)
        search->found.invalid = sequence;
}

struct dsdn_sequencer_others dsdn_sequencer_others(const struct dsdn_sequencer *s)
{
    struct search search = {s, {dsdn_sequencer_rescan_from(s, DSDN_SOURCE_PRIMARY), UINT64_MAX}};
    lower_to(&search, s->sources[DSDN_SOURCE_PRIMARY].beside);
    dsdn_fork_choice_visit(s->fork, visit_other, &search);
    return search.found;
}
