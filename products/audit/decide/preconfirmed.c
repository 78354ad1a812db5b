#include "products/audit/decide/preconfirmed.h"

#include "products/audit/decide/words.h"
#include "products/audit/list.h"
#include "log/array.h"
#include "statemachine/rejections.h"
#include "statemachine/rules.h"

#include <assert.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

const char *preconfirmed_name(enum preconfirmed_fate fate)
{
    static const char *const names[PRECONFIRMED_FATES] = {"broken",   "lapsed",  "not_checked",
                                                          "rejected", "pending", "kept"};
    return names[fate];
}

const char *preconfirmed_words(enum preconfirmed_fate fate)
{
    return fate == PRECONFIRMED_NOT_CHECKED ? "not checked" : preconfirmed_name(fate);
}

/* ---- the set ---- */

static int no_memory(struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for preconfirmations");
}

int preconfirmed_add(struct preconfirmed *set, const struct dsdn_preconfirmation *promise,
                     struct dsdn_key_cache *cache, struct dsdn_error *error)
{
    assert(!set->by_sequence);
    if (!ARRAY_ROOM(set->items, set->cnt, set->cap)) return no_memory(error);
    const size_t size = promise->entry.outcome_cnt * sizeof *promise->entry.outcomes;
    uint32_t *outcomes = malloc(size);
    if (!outcomes) return no_memory(error);
    struct preconfirmed_item *item = &set->items[set->cnt++];
    *item = (struct preconfirmed_item){.promise = *promise,
                                       .is_signed = dsdn_preconfirmation_is_signed(promise, cache),
                                       .fate = PRECONFIRMED_NOT_CHECKED,
                                       .reason = "the audit did not come to its end"};
    item->promise.entry.outcomes = memcpy(outcomes, promise->entry.outcomes, size);
    return DSDN_OK;
}

void preconfirmed_free(struct preconfirmed *set)
{
    for (size_t i = 0; i < set->cnt; i++) free((void *)set->items[i].promise.entry.outcomes);
    free(set->items);
    free(set->by_sequence);
    free(set->terms);
    *set = (struct preconfirmed){0};
}

void preconfirmed_forget(struct preconfirmed *set)
{
    for (size_t i = 0; i < set->cnt; i++) set->items[i].batch.is_made = false;
    set->term_cnt = 0;
}

/* ---- comparing with batches ---- */

static int sort_by_sequence(struct preconfirmed *set, struct dsdn_error *error)
{
    set->by_sequence = calloc(set->cnt, sizeof *set->by_sequence);
    if (!set->by_sequence) return no_memory(error);
    for (size_t i = 0; i < set->cnt; i++)
        set->by_sequence[i] = (struct promised){set->items[i].promise.terms.sequence, &set->items[i]};
    qsort(set->by_sequence, set->cnt, sizeof *set->by_sequence, list_order);
    return DSDN_OK;
}

static int note_sequencer(struct preconfirmed *set, const struct dsdn_sys_row_head *head,
                          struct dsdn_error *error)
{
    while (set->term_cnt && set->terms[set->term_cnt - 1].since >= head->sequence) set->term_cnt--;
    if (set->term_cnt && set->terms[set->term_cnt - 1].epoch == head->authority_epoch) return DSDN_OK;
    if (!ARRAY_ROOM(set->terms, set->term_cnt, set->term_cap)) return no_memory(error);
    struct sequencer_term *term = &set->terms[set->term_cnt++];
    *term = (struct sequencer_term){.epoch = head->authority_epoch, .since = head->sequence};
    memcpy(term->key, head->authority, 32);
    return DSDN_OK;
}

static const char *outcome_text(const struct dsdn_engine *engine, dsdn_outcome outcome)
{
    const uint16_t code = DSDN_OUTCOME_CODE(outcome);
    return code ? dsdn_code_name(dsdn_engine_catalogue(engine), code)
                : dsdn_outcome_name(DSDN_OUTCOME_NUMBER(outcome));
}

static bool has_transaction(const struct dsdn_prepared *batch, const struct dsdn_preconfirmation_entry *entry)
{
    uint8_t id[32];
    if (entry->bundle >= batch->bundle_cnt) return false;
    const struct dsdn_bundle *bundle = &batch->bundles[entry->bundle].bundle;
    if (bundle->kind == DSDN_BUNDLE_AUTHORITY) return false;
    dsdn_bundle_message(batch->batch.header.genesis, bundle, id);
    return dsdn_equal32(id, entry->transaction);
}

static void compare_outcomes(struct comparison_with_batch *c, const struct dsdn_engine *engine,
                             const struct dsdn_prepared *batch,
                             const struct dsdn_preconfirmation_entry *entry)
{
    const struct dsdn_prepared_bundle *bundle = &batch->bundles[entry->bundle];
    const dsdn_outcome *outcomes = batch->outcomes + bundle->first_op;
    if (bundle->op_cnt != entry->outcome_cnt) {
        (void)snprintf(c->difference, sizeof c->difference, "gives it another number of outcomes: %u, not %u",
                       bundle->op_cnt, entry->outcome_cnt);
        return;
    }
    uint32_t event = 0;
    while (event < bundle->op_cnt && outcomes[event] == entry->outcomes[event]) event++;
    if (event == bundle->op_cnt) return;
    (void)snprintf(c->difference, sizeof c->difference, "gives its event %u the outcome %.32s, not %.32s",
                   event, outcome_text(engine, outcomes[event]),
                   outcome_text(engine, entry->outcomes[event]));
    c->rests_on_module = !dsdn_rules_recorded(dsdn_engine_catalogue(engine), dsdn_engine_state(engine));
}

static void compare(struct preconfirmed_item *item, const struct dsdn_engine *engine,
                    const struct dsdn_prepared *batch)
{
    const struct dsdn_preconfirmation_entry *entry = &item->promise.entry;
    const struct dsdn_state *state = dsdn_engine_state(engine);
    struct comparison_with_batch *c = &item->batch;
    *c = (struct comparison_with_batch){
        .is_made = true,
        .may_be_certified = state->tables[dsdn_sys_TABLE_quorum_member].live_cnt > 0,
        .lag_max = (uint64_t)DSDN_SETTING(state, origin_lag_max)}; /* no event of a ledger changes either */
    memcpy(c->header, batch->batch.bytes, sizeof c->header);
    uint32_t cause = 0;
    if (dsdn_ledger_rejections(entry->outcomes, entry->outcome_cnt, &cause))
        (void)snprintf(c->rejection, sizeof c->rejection, "%s", outcome_text(engine, entry->outcomes[cause]));
    if (has_transaction(batch, entry))
        compare_outcomes(c, engine, batch, entry);
    else
        (void)snprintf(c->difference, sizeof c->difference, "has %s transaction at index %u",
                       entry->bundle < batch->bundle_cnt ? "another" : "no", entry->bundle);
}

int preconfirmed_batch(struct preconfirmed *set, const struct dsdn_engine *engine,
                       const struct dsdn_prepared *batch, struct dsdn_error *error)
{
    const uint64_t sequence = batch->batch.header.sequence;
    const int rc = set->by_sequence ? DSDN_OK : sort_by_sequence(set, error);
    if (rc) return rc;
    for (size_t i = LIST_PLACE(set->by_sequence, set->cnt, sequence, sequence);
         i < set->cnt && set->by_sequence[i].sequence == sequence; i++)
        compare(set->by_sequence[i].item, engine, batch);
    return note_sequencer(set, dsdn_head(dsdn_engine_state(engine)), error);
}

/* ---- deciding ---- */

static __attribute__((format(printf, 3, 4))) enum preconfirmed_fate
because(struct preconfirmed_item *item, enum preconfirmed_fate fate, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    (void)vsnprintf(item->reason, sizeof item->reason, format, args);
    va_end(args);
    return fate;
}

/* A rollback after the last batch leaves terms behind that no longer count. */
static bool was_sequencer(const struct preconfirmed *set, const struct dsdn_preconfirmation_terms *promised,
                          uint64_t next)
{
    for (size_t i = 0; i < set->term_cnt && set->terms[i].since <= next; i++)
        if (set->terms[i].epoch == promised->epoch && dsdn_equal32(set->terms[i].key, promised->signer))
            return true;
    return false;
}

/* Why the signer is not to blame for this batch; NULL if it is. */
static const char *excuse(const struct dsdn_preconfirmation_terms *promised, const struct dsdn_header *header)
{
    if (!dsdn_equal32(header->publisher, promised->signer)) return "another key signed it";
    if (header->committee_epoch != promised->epoch) return "it is of another epoch";
    if (header->origin.height >= promised->by_height) return "it was signed after the deadline";
    if (!dsdn_equal32(header->prev, promised->parent)) return "it follows another batch";
    return NULL;
}

/* The audited batches below are proven to be on Celestia.  0: the audit has no proofs that count. */
static uint64_t proven_end(const struct audit_end *end)
{
    if (end->source->da && end->verdict->assurance >= ASSURANCE_INCLUDED) return end->audited->next;
    const bool is_mixed = end->verdict->assurance && !proven_whole(end->source->da);
    return is_mixed && pins_name_network(&end->verdict->pins) ? proven_canonical_end(end->source) : 0;
}

/* The batch is on Celestia, and has not broken the promise. */
static enum preconfirmed_fate decide_included(struct preconfirmed_item *item,
                                              const struct dsdn_header *header, const struct audit_end *end)
{
    const struct da_facts *da = end->source->da;
    const struct dsdn_preconfirmation_terms *promised = &item->promise.terms;
    const uint64_t deadline = promised->by_height;
    if (item->batch.may_be_certified) /* a certificate can displace a batch, or let it come late */
        return because(
            item, PRECONFIRMED_NOT_CHECKED,
            "the ledger has a quorum or an emergency store, so the audit cannot tell when its batch counted");
    if (*item->batch.difference)
        return because(item, PRECONFIRMED_LAPSED, "its batch %s, but %s", item->batch.difference,
                       excuse(promised, header));
    if (header->origin.height >= deadline)
        return because(item, PRECONFIRMED_LAPSED,
                       "it ran as promised, but reached Celestia after height %" PRIu64, deadline);
    const bool was_in_time =
        item->batch.lag_max <= deadline - header->origin.height || da->complete <= deadline;
    if (was_in_time && *item->batch.rejection)
        return because(item, end->allows_rejected ? PRECONFIRMED_KEPT : PRECONFIRMED_REJECTED,
                       "the rules rejected it with %s, as the sequencer had said; nobody is at fault",
                       item->batch.rejection);
    if (was_in_time)
        return because(item, PRECONFIRMED_KEPT, "it ran as promised, and was on Celestia by height %" PRIu64,
                       deadline);
    return because(item, PRECONFIRMED_NOT_CHECKED,
                   "it ran as promised, but may have reached Celestia late; audit the ledger's URL with "
                   "--to height:%" PRIu64,
                   deadline);
}

/* The proofs do not show a batch of the audit with that number. */
static enum preconfirmed_fate decide_absent(struct preconfirmed_item *item, const struct audit_end *end)
{
    const struct dsdn_preconfirmation_terms *promised = &item->promise.terms;
    const struct da_facts *da = end->source->da;
    if (!proven_end(end))
        return because(
            item, PRECONFIRMED_NOT_CHECKED,
            "the source does not prove what is on Celestia; audit the ledger's URL, or a recording "
            "with --genesis");
    if (promised->sequence < da->included || (end->has_period_end && da->complete < promised->by_height))
        return because(item, PRECONFIRMED_NOT_CHECKED, "the audit ends before its batch");
    if (da->complete >= promised->by_height)
        return because(item, PRECONFIRMED_LAPSED, "its batch was not on Celestia by height %" PRIu64,
                       promised->by_height);
    return because(item, PRECONFIRMED_PENDING,
                   "its batch is due by height %" PRIu64 ", and the source ends at height %" PRIu64,
                   promised->by_height, da->complete);
}

static enum preconfirmed_fate decide(const struct preconfirmed *set, struct preconfirmed_item *item,
                                     const struct audit_end *end)
{
    const struct dsdn_preconfirmation_terms *promised = &item->promise.terms;
    struct dsdn_header header;
    if (!item->is_signed) return because(item, PRECONFIRMED_NOT_CHECKED, "its signature does not verify");
    if (end->verdict->log.code || end->verdict->assurance < ASSURANCE_AUTHORISED)
        return because(item, PRECONFIRMED_NOT_CHECKED, "the audit has not shown that the log is valid");
    if (!dsdn_equal32(promised->genesis, end->genesis))
        return because(item, PRECONFIRMED_NOT_CHECKED, "it is for another ledger");
    if (promised->sequence < end->audited->first)
        return because(item, PRECONFIRMED_NOT_CHECKED, "the audit begins after its batch");
    if (!was_sequencer(set, promised, end->audited->next))
        return because(item, PRECONFIRMED_NOT_CHECKED,
                       "the audited batches do not show its signer as the sequencer of epoch %" PRIu64,
                       promised->epoch);
    if (promised->sequence >= end->audited->next) return decide_absent(item, end);
    if (!item->batch.is_made || dsdn_header_decode(item->batch.header, DSDN_HEADER_LEN, &header, NULL))
        return because(item, PRECONFIRMED_NOT_CHECKED, "its batch was not replayed");
    if (item->batch.rests_on_module)
        return because(item, PRECONFIRMED_NOT_CHECKED, "its batch %s, but the log does not record its rules",
                       item->batch.difference);
    if (*item->batch.difference && !excuse(promised, &header))
        return because(item, PRECONFIRMED_BROKEN, "its batch %s", item->batch.difference);
    if (promised->sequence >= proven_end(end)) return decide_absent(item, end);
    return decide_included(item, &header, end);
}

void preconfirmed_decide(struct preconfirmed *set, const struct audit_end *end)
{
    for (struct preconfirmed_item *item = set->items; item < set->items + set->cnt; item++) {
        struct misconduct m;
        item->fate = decide(set, item, end);
        if (item->fate != PRECONFIRMED_BROKEN) continue;
        preconfirmed_case(item, &m);
        memcpy(item->misconduct_id, m.id, 32);
    }
}

void preconfirmed_case(const struct preconfirmed_item *item, struct misconduct *m)
{
    assert(item->fate == PRECONFIRMED_BROKEN);
    misconduct_of_preconfirmation(m, &item->promise, item->batch.header, item->batch.difference);
}

/* ---- the result ---- */

const struct preconfirmed_item *preconfirmed_worst(const struct preconfirmed *set)
{
    assert(set->cnt);
    const struct preconfirmed_item *worst = set->items;
    for (size_t i = 1; i < set->cnt; i++)
        if (set->items[i].fate < worst->fate) worst = &set->items[i];
    return worst;
}

size_t preconfirmed_count(const struct preconfirmed *set, enum preconfirmed_fate fate)
{
    size_t cnt = 0;
    for (size_t i = 0; i < set->cnt; i++) cnt += set->items[i].fate == fate;
    return cnt;
}

struct dsdn_error preconfirmed_status(const struct preconfirmed *set)
{
    const struct preconfirmed_item *worst = preconfirmed_worst(set);
    struct dsdn_error status = DSDN_ERROR_INIT;
    if (worst->fate == PRECONFIRMED_KEPT) return status;
    if (worst->fate == PRECONFIRMED_REJECTED) {
        (void)dsdn_fail(
            &status, DSDN_E_INCOMPLETE,
            "transaction %.16s was rejected with %s, as its preconfirmation says; --allow-rejected accepts that",
            HEX(worst->promise.entry.transaction), worst->batch.rejection);
        return status;
    }
    (void)dsdn_fail(&status, worst->fate == PRECONFIRMED_PENDING ? DSDN_E_AGAIN : DSDN_E_INCOMPLETE,
                    "the preconfirmation of transaction %.16s %s %s: %s",
                    HEX(worst->promise.entry.transaction), worst->fate == PRECONFIRMED_LAPSED ? "has" : "is",
                    preconfirmed_words(worst->fate), worst->reason);
    return status;
}
