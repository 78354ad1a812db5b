/* witness.c: the nodes of --witness, for confirm.h.
 *
 * A witness is asked for the highest header of the own chain, which confirms all below it.  One that is
 * behind is compared at its head, since a lower header would hide a fork between the two.  A light node keeps
 * only recent headers, so for a past period it is asked for its oldest.  In both cases, the source supplies
 * the hash links between that header and the own chain.
 *
 * Two kinds of witness say nothing about the log, so they neither agree nor contradict: one that follows a
 * chain with another ID than the genesis names, and one that stopped before the range that was asked for. */
#include "products/audit/derive/celestia.h"
#include "products/audit/heights/confirm.h"
#include "net/clock.h"
#include "statemachine/checkpoint.h"

#include <inttypes.h>

enum {
    BEHIND_HEIGHTS = 3, /* a witness that lacks no more is waited for */
    BEHIND_TRIES = 2,
    BEHIND_MS = 2000,
};

struct witness {
    const struct audit_options *options;
    const char *url;
    const struct dsdn_genesis *genesis;
    struct celestia_testimony said; /* its last answer */
    struct dsdn_error why;          /* or why there was none */
    bool is_foreign;                /* it follows another chain */
};

/* Height 0 asks for its head. */
static bool ask(struct witness *w, uint64_t height)
{
    w->why = (struct dsdn_error)DSDN_ERROR_INIT;
    w->said = (struct celestia_testimony){.answer = DSDN_DA_UNAVAILABLE};
    if (options_stopped(w->options) || celestia_witness_header(w->options, w->url, height, &w->said, &w->why))
        return false;
    const struct dsdn_view own = w->genesis->event.da_chain_id;
    w->is_foreign = strlen(w->said.chain_id) != own.len || memcmp(w->said.chain_id, own.bytes, own.len) != 0;
    if (w->is_foreign)
        (void)dsdn_fail(&w->why, DSDN_E_INCOMPLETE,
                        "a node of --witness follows the chain \"%s\", but the genesis names \"%.*s\"",
                        w->said.chain_id, (int)own.len, (const char *)own.bytes);
    return !w->is_foreign;
}

/* A node does not refuse the height after its head, but waits for it.  So only the head is asked for. */
static bool await_head(struct witness *w, uint64_t wanted)
{
    bool has_answered = ask(w, 0);
    for (unsigned i = 0; has_answered && i < BEHIND_TRIES; i++) {
        const uint64_t head = w->said.header.height;
        if (head >= wanted || head + BEHIND_HEIGHTS < wanted) break;
        clock_sleep(BEHIND_MS);
        has_answered = ask(w, 0);
    }
    return has_answered;
}

static void ask_for_oldest(struct witness *w, uint64_t pruned, struct celestia_testimony oldest)
{
    while (pruned + 1 < oldest.header.height && !options_stopped(w->options)) {
        const uint64_t middle = pruned + ((oldest.header.height - pruned) / 2);
        if (ask(w, middle))
            oldest = w->said;
        else
            pruned = middle;
    }
    w->said = oldest;
}

static bool hear(const struct confirmation *c, struct witness *w)
{
    const uint64_t highest = confirm_own_below(c, UINT64_MAX).height;
    if (!await_head(w, highest)) return false;
    const struct celestia_testimony newest = w->said;
    const uint64_t head = newest.header.height;
    if (newest.header.time_ms > c->pins->witness_time_ms) c->pins->witness_time_ms = newest.header.time_ms;
    if (head < c->base.height) {
        (void)dsdn_fail(&w->why, DSDN_E_INCOMPLETE, "its head is height %" PRIu64 ", below the log", head);
        return false;
    }
    /* The highest header may be a vouched one above all that the audit has read. */
    const uint64_t wanted = head >= highest ? highest : c->trust->top.height;
    if (head <= wanted || ask(w, wanted)) return true;
    if (w->said.answer != DSDN_DA_PRUNED) return false;
    ask_for_oldest(w, wanted, newest);
    return true;
}

/* As a linker, which is only asked for single headers. */
static int give_header(void *self, const struct dsdn_origin *known, uint64_t height, struct dsdn_origin *out,
                       struct dsdn_error *error)
{
    struct witness *w = self;
    if (known || !ask(w, height)) return dsdn_fail(error, DSDN_E_INCOMPLETE, "the witness lacks the header");
    *out = w->said.header;
    return DSDN_OK;
}

static void note_obstacle(const struct confirmation *c, const char *what, const struct dsdn_error *why)
{
    const int len = snprintf(c->pins->obstacles[PIN_WITNESS], OBSTACLE_CAP, "%s: %s", what, why->message);
    const bool is_cut = len >= OBSTACLE_CAP; /* the advice comes last */
    if ((c->options->witness.cnt > 1 && !c->options->quiet) || (is_cut && c->options->err))
        (void)fprintf(c->options->err, "dsdn-replay: warning: %s: %s\n", what, why->message);
}

static void withhold_agreement(struct pins *pins, const struct dsdn_error *why)
{
    if (pins->results[PIN_WITNESS] == PIN_AGREES) pins->results[PIN_WITNESS] = PIN_NOT_COMPARED;
    (void)snprintf(pins->obstacles[PIN_WITNESS], OBSTACLE_CAP, "%.*s", OBSTACLE_CAP - 1, why->message);
}

/* Returns the own height that it has confirmed, or 0. */
static uint64_t compare(const struct confirmation *c, struct witness *w)
{
    if (!hear(c, w)) {
        if (w->said.answer == DSDN_DA_UNAUTHORISED)
            note_obstacle(c, "a node of --witness wants a token (--witness URL#token-file=FILE)", &w->why);
        else if (!w->is_foreign)
            note_obstacle(c, "a node of --witness cannot be asked", &w->why);
        return 0;
    }
    const struct celestia_testimony said = w->said;
    const struct relation r = confirm_relate(c, &said.header);
    if (r.result == PIN_NOT_COMPARED)
        note_obstacle(c, "the source does not lead to the header of a witness", &r.obstacle);
    if (r.result == PIN_DIFFERS)
        confirm_contradict(c, PIN_WITNESS, r, said.is_signed ? &(struct linker){give_header, w} : NULL);
    if (r.result != PIN_AGREES) return 0;
    trust_vouch(c->trust, VOUCHER_WITNESS, &said.header, &r.ours, clock_time());
    pins_agree(c->pins, PIN_WITNESS);
    return r.ours.height;
}

static struct witness witness_at(const struct audit_options *o, const struct dsdn_genesis *genesis,
                                 uint32_t i)
{
    const char *url = celestia_witness_url(o->witness.items[i]);
    return (struct witness){.options = o, .url = url, .genesis = genesis, .why = DSDN_ERROR_INIT};
}

uint64_t witnesses_ask(const struct confirmation *c)
{
    struct dsdn_error foreign = DSDN_ERROR_INIT;
    uint64_t highest = 0;
    for (uint32_t i = 0; i < c->options->witness.cnt; i++) {
        struct witness w = witness_at(c->options, c->genesis, i);
        if (!celestia_named(c->options->arguments.items[0])) /* celestia_head has done it */
            celestia_warn_of_witness(c->options, w.url);
        const uint64_t confirmed = compare(c, &w);
        if (w.is_foreign) foreign = w.why;
        if (confirmed <= highest) continue;
        highest = confirmed;
        c->pins->witness_end = confirmed < c->trust->top.height ? w.said.header : (struct dsdn_origin){0};
    }
    if (foreign.code) withhold_agreement(c->pins, &foreign);
    return highest;
}

/* A batch is posted above its origin.  If the log cannot be searched, the witness is not known to reach the
 * range. */
static bool starts_after(struct dsdn_source *log, struct place from, const struct dsdn_origin *header)
{
    const struct place below = {PLACE_HEIGHT, header->height - 1, NULL};
    uint64_t unseen;
    if (from.kind == PLACE_TIME) return from.number > header->time_ms;
    if (from.kind == PLACE_HEIGHT) return from.number >= header->height;
    if (from.kind == PLACE_CHECKPOINT)
        from.number = dsdn_checkpoint_claimed_sequence(&dsdn_io_system, from.path);
    if (!from.number) return false;
    return place_first_after(log, &below, log->first + log->count, &unseen, NULL) ||
           dsdn_source_seek(log, log->first, NULL) || from.number >= unseen;
}

void witnesses_check_range(struct input *in)
{
    const struct dsdn_origin *end = &in->pins.witness_end;
    struct dsdn_error why = DSDN_ERROR_INIT;
    if (!starts_after(in->source, in->plan.from, end)) return;
    (void)dsdn_fail(&why, DSDN_E_INCOMPLETE, "the witness has stopped at height %" PRIu64 ", before --from",
                    end->height);
    withhold_agreement(&in->pins, &why);
}

int witnesses_require(struct celestia *node, const struct dsdn_da_height *top, struct dsdn_error *error)
{
    const struct dsdn_ev_genesis_declared *g = &node->genesis.event;
    const struct dsdn_origin header = header_make(top->height, top->time_ms, top->hash);
    const uint32_t given = pins_given(node->options) & PIN_SET(PIN_WITNESS);
    struct trust trust = {0};
    struct pins pins = {0};
    const struct confirmation c = {.options = node->options,
                                   .trust = &trust,
                                   .pins = &pins,
                                   .linker = celestia_linker(node),
                                   .genesis = &node->genesis,
                                   .base = header_make(g->da_start, g->genesis_time, g->da_start_hash)};
    trust_grow(&trust, &header);
    (void)witnesses_ask(&c);
    const int rc = pins_check_differences(&pins, given, NULL, error);
    return rc ? rc : pins_check_compared(&pins, given, error);
}

int witnesses_probe(const struct audit_options *o, const struct dsdn_genesis *genesis,
                    struct dsdn_error *error)
{
    struct witness w = {.why = DSDN_ERROR_INIT};
    bool has_answer = false;
    int rc = DSDN_OK;
    for (uint32_t i = 0; !rc && i < o->witness.cnt; i++)
        rc = dsdn_primary_check_url(witness_at(o, genesis, i).url, error);
    for (uint32_t i = 0; !rc && genesis && i < o->witness.cnt; i++) {
        w = witness_at(o, genesis, i);
        has_answer |= ask(&w, 0);
        if (w.is_foreign) rc = dsdn_fail(error, w.why.code, "%s", w.why.message);
    }
    if (rc || has_answer || !w.why.code) return rc;
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "no node of --witness can be asked: %.300s", w.why.message);
}
