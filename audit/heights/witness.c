/* witness.c: the nodes of --witness, for confirm.h.
 *
 * A witness is asked for the highest header of the own chain, which confirms all below it.  One that is
 * behind is compared at its head, since a lower header would hide a fork between the two.  A light node keeps
 * only recent headers, so for a past period it is asked for its oldest.  In both cases, the source supplies
 * the hash links between that header and the own chain. */
#include "audit/derive/celestia.h"
#include "audit/heights/confirm.h"
#include "net/clock.h"

#include <inttypes.h>

enum {
    BEHIND_HEIGHTS = 3, /* a witness that lacks no more is waited for */
    BEHIND_TRIES = 2,
    BEHIND_MS = 2000,
};

struct witness {
    const struct audit_options *options;
    const char *url;
    struct celestia_testimony said; /* its last answer */
    struct dsdn_error why;          /* or why there was none */
};

/* Height 0 asks for its head. */
static bool ask(struct witness *w, uint64_t height)
{
    w->why = (struct dsdn_error)DSDN_ERROR_INIT;
    w->said = (struct celestia_testimony){.answer = DSDN_DA_UNAVAILABLE};
    return !options_stopped(w->options) &&
           !celestia_witness_header(w->options, w->url, height, &w->said, &w->why);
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

static uint64_t compare(const struct confirmation *c, struct witness *w)
{
    if (!hear(c, w)) return note_obstacle(c, "a node of --witness cannot be asked", &w->why), 0;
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

static struct witness witness_at(const struct audit_options *o, uint32_t i)
{
    const char *url = celestia_witness_url(o->witness.items[i]);
    return (struct witness){.options = o, .url = url, .why = DSDN_ERROR_INIT};
}

uint64_t witnesses_ask(const struct confirmation *c)
{
    uint64_t highest = 0;
    for (uint32_t i = 0; i < c->options->witness.cnt; i++) {
        struct witness w = witness_at(c->options, i);
        if (!celestia_named(c->options->arguments.items[0])) /* celestia_head has done it */
            celestia_warn_of_witness(c->options, w.url);
        const uint64_t confirmed = compare(c, &w);
        if (confirmed > highest) highest = confirmed;
    }
    return highest;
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
                                   .base = header_make(g->da_start, g->genesis_time, g->da_start_hash)};
    trust_grow(&trust, &header);
    (void)witnesses_ask(&c);
    const int rc = pins_check_differences(&pins, given, NULL, error);
    return rc ? rc : pins_check_compared(&pins, given, error);
}

int witnesses_probe(const struct audit_options *o, bool asks, struct dsdn_error *error)
{
    struct witness w = {.why = DSDN_ERROR_INIT};
    int rc = DSDN_OK;
    for (uint32_t i = 0; !rc && i < o->witness.cnt; i++)
        rc = dsdn_primary_check_url(witness_at(o, i).url, error);
    for (uint32_t i = 0; !rc && asks && i < o->witness.cnt; i++) {
        w = witness_at(o, i);
        if (ask(&w, 0)) return DSDN_OK;
    }
    if (rc || !w.why.code) return rc;
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "no node of --witness can be asked: %.300s", w.why.message);
}
