#include "products/audit/heights/confirm.h"

#include "adapters/primary.h"
#include "products/audit/decide/words.h"
#include "products/audit/derive/celestia.h"
#include "products/audit/heights/finality.h"
#include "net/clock.h"

#include <inttypes.h>

static bool read_trusted_header(const struct audit_options *o, struct dsdn_origin *header)
{
    *header = (struct dsdn_origin){0};
    return o->trusted_header && dsdn_primary_read_pin(o->trusted_header, &header->height, header->hash);
}

int linker_link(const struct linker *linker, const struct dsdn_origin *known, uint64_t height,
                struct dsdn_origin *out, struct dsdn_error *error)
{
    struct dsdn_error unused;
    if (!error) error = &unused;
    *error = (struct dsdn_error)DSDN_ERROR_INIT;
    if (!linker->link) return dsdn_fail(error, DSDN_E_INCOMPLETE, "the source has no further headers");
    return linker->link(linker->self, known, height, out, error);
}

/* ---- messages ---- */

int headers_differ(struct dsdn_error *error, int code, const char *one, const struct dsdn_origin *first,
                   const char *other, const struct dsdn_origin *second)
{
    return dsdn_fail(error, code, "height %" PRIu64 ": %s has header %s, but %s has %s", first->height, one,
                     HEX(first->hash), other, HEX(second->hash));
}

int header_is_not_trusted(const struct dsdn_origin *found, const struct dsdn_origin *trusted,
                          struct dsdn_error *error)
{
    return headers_differ(error, DSDN_E_CHAIN, "the header is not the trusted one: the source", found,
                          "the trusted chain", trusted);
}

static const char *own_name(const struct confirmation *c)
{
    return c->is_saved ? "the saved log" : "the source";
}

/* ---- the own chain ---- */

struct dsdn_origin confirm_own_below(const struct confirmation *c, uint64_t height)
{
    const struct dsdn_origin more[] = {c->base, c->start, finality_header_near(c->finality, height, false)};
    struct dsdn_origin best = trust_below(c->trust, height);
    for (size_t i = 0; i < sizeof more / sizeof *more; i++)
        if (more[i].height <= height && more[i].height > best.height) best = more[i];
    return best;
}

static struct dsdn_origin own_above(const struct confirmation *c, uint64_t height)
{
    const struct dsdn_origin more[] = {c->base, c->start, finality_header_near(c->finality, height, true)};
    struct dsdn_origin best = trust_above(c->trust, height);
    for (size_t i = 0; i < sizeof more / sizeof *more; i++)
        if (more[i].height >= height && (!best.height || more[i].height < best.height)) best = more[i];
    return best;
}

/* Only hash links, which run downward, show that two headers are of one chain.  If the source lacks the upper
 * header, signatures from the lower one can still show that they are not.  Peers tell that they lack it only
 * by their silence. */
struct relation confirm_relate(const struct confirmation *c, const struct dsdn_origin *header)
{
    struct relation r = {.theirs = *header, .obstacle = DSDN_ERROR_INIT};
    const struct dsdn_origin above = own_above(c, header->height);
    const struct dsdn_origin own = above.height ? above : confirm_own_below(c, header->height);
    const bool is_inside = above.height != 0;
    const struct dsdn_origin *upper = is_inside ? &own : header, *lower = is_inside ? header : &own;
    struct dsdn_origin found = own;
    if (!own.height) return r;

    int rc = own.height == header->height
                 ? DSDN_OK
                 : linker_link(&c->linker, upper, lower->height, &found, &r.obstacle);
    if (!rc) {
        r.ours = is_inside ? found : own;
        if (!is_inside) r.theirs = found;
        r.result = header_is(&r.ours, &r.theirs) ? PIN_AGREES : PIN_DIFFERS;
    } else if ((is_false_or_damaged(rc) || rc == DSDN_E_AGAIN) &&
               !linker_link(&c->linker, lower, upper->height, &found, NULL) && !header_is(&found, upper)) {
        r.ours = is_inside ? own : found;
        if (is_inside) r.theirs = found;
        r.result = PIN_DIFFERS;
    }
    return r;
}

/* A later pin decides between two chains only if it lies above the height at which they part. */
static void find_lowest_difference(const struct confirmation *c, const struct linker *theirs,
                                   struct relation *r)
{
    for (uint64_t low = 1; low < r->ours.height;) {
        const uint64_t middle = low + ((r->ours.height - low) / 2);
        const struct dsdn_origin own = confirm_own_below(c, middle);
        struct dsdn_origin found;
        if (own.height >= low && !linker_link(theirs, NULL, own.height, &found, NULL) &&
            !header_is(&own, &found)) {
            r->ours = own;
            r->theirs = found;
        } else {
            low = middle + 1;
        }
    }
}

void confirm_contradict(const struct confirmation *c, enum pin pin, struct relation r,
                        const struct linker *theirs)
{
    struct conflict *conflict = &c->trust->conflict;
    struct dsdn_error how;
    if (pin == PIN_WITNESS)
        (void)headers_differ(&how, DSDN_E_EQUIVOCATION, own_name(c), &r.ours, "the node of --witness",
                             &r.theirs);
    else if (c->is_saved && r.ours.height <= c->trust->top.height)
        (void)headers_differ(&how, DSDN_E_CHAIN, "the header is not the trusted one: the saved log", &r.ours,
                             "the trusted chain", &r.theirs);
    else
        (void)header_is_not_trusted(&r.ours, &r.theirs, &how);
    pins_differ(c->pins, pin, &how);
    if (!theirs || !c->options->state) return;
    find_lowest_difference(c, theirs, &r);
    if (r.ours.height < conflict->height) return; /* a confirmation must decide both conflicts */
    *conflict =
        (struct conflict){.height = r.ours.height, .by = pin == PIN_WITNESS ? VOUCHER_WITNESS : VOUCHER_USER};
    memcpy(conflict->ours, r.ours.hash, 32);
    memcpy(conflict->theirs, r.theirs.hash, 32);
}

/* ---- a trusted header ---- */

/* A mistyped hash belongs to no header, so no source can deliver it. */
static void contradict_by_user(const struct confirmation *c, const struct relation *r,
                               const struct dsdn_origin *header)
{
    struct dsdn_origin found;
    const bool exists = c->is_saved && !linker_link(&c->linker, header, header->height, &found, NULL);
    confirm_contradict(c, PIN_HEADER, *r, exists ? &c->linker : NULL);
}

/* Makes a header that agrees the anchor.  Below the present anchor, no signature need have been checked yet.
 * If the source no longer has those heights, the anchor stays. */
static int anchor_at(const struct confirmation *c, enum anchor_kind kind, const struct relation *r,
                     const struct dsdn_origin *header, struct dsdn_error *error)
{
    const struct anchor present = c->trust->anchor;
    const struct anchor wanted = {r->ours.height == header->height ? r->ours : *header, kind};
    struct dsdn_origin found = present.header;
    struct dsdn_error why = DSDN_ERROR_INIT;
    if (present.kind <= ANCHOR_SOURCE || r->ours.height < header->height) return DSDN_OK;
    const int rc = header->height < present.header.height
                       ? linker_link(&c->linker, header, present.header.height, &found, &why)
                       : DSDN_OK;
    if (is_false_or_damaged(rc)) return *error = why, rc;
    if (!rc && !header_is(&found, &present.header))
        return headers_differ(error, DSDN_E_CHAIN, own_name(c), &present.header, "the trusted chain", &found);
    if (!rc) trust_anchor(c->trust, &wanted, clock_time());
    return DSDN_OK;
}

/* Returns the height up to which it has confirmed the own chain. */
static uint64_t compare_trusted_header(const struct confirmation *c)
{
    struct dsdn_origin header;
    struct dsdn_error why = DSDN_ERROR_INIT;
    if (c->pins->results[PIN_HEADER] || !read_trusted_header(c->options, &header)) return 0;
    const struct relation r = confirm_relate(c, &header);
    if (r.result == PIN_DIFFERS) contradict_by_user(c, &r, &header);
    if (r.result == PIN_NOT_COMPARED)
        (void)snprintf(c->pins->obstacles[PIN_HEADER], OBSTACLE_CAP, "%.*s", OBSTACLE_CAP - 1,
                       r.obstacle.message);
    if (r.result != PIN_AGREES) return 0;
    if (anchor_at(c, ANCHOR_USER, &r, &header, &why)) return pins_differ(c->pins, PIN_HEADER, &why), 0;
    trust_vouch(c->trust, VOUCHER_USER, r.ours.height == header.height ? &r.ours : &header, &r.ours,
                clock_time());
    pins_agree(c->pins, PIN_HEADER);
    return r.ours.height;
}

/* ---- the step ---- */

/* An earlier pin may have named a header above the own chain, which has grown towards it since. */
static void renew_vouch(const struct confirmation *c, enum voucher by)
{
    const struct vouch v = c->trust->vouches[by];
    const uint64_t top = c->trust->top.height;
    if (v.header.height <= top || trust_best_vouch(c->trust, top)->reach >= top) return;
    const struct relation r = confirm_relate(c, &v.header);
    if (r.result == PIN_AGREES) trust_vouch(c->trust, by, &v.header, &r.ours, v.given_ms);
}

int confirm_pins(const struct confirmation *c, struct dsdn_error *error)
{
    struct trust *t = c->trust;
    if (!t->top.height) return DSDN_OK;
    const uint64_t by_user = compare_trusted_header(c);
    const uint64_t by_witness = c->options->witness.cnt ? witnesses_ask(c) : 0;
    if (!c->pins->difference.code && (by_user >= t->conflict.height || by_witness >= t->conflict.height))
        t->conflict = (struct conflict){0};
    trust_extend(t, clock_time());
    renew_vouch(c, VOUCHER_WITNESS);
    renew_vouch(c, VOUCHER_USER);
    const bool is_cut_short = pins_check_compared(c->pins, pins_given(c->options) & PINS_OF_CHAIN, NULL) &&
                              options_stopped(c->options);
    return is_cut_short ? dsdn_fail(error, DSDN_E_INTERRUPTED, "interrupted while comparing headers")
                        : DSDN_OK;
}

void confirm_bypassed(const struct confirmation *c, struct trust *saved)
{
    struct trust record = *saved;
    struct pins pins = {0};
    if (!saved->anchor.kind || !(pins_given(c->options) & PINS_OF_CHAIN)) return;
    const struct confirmation of_saved = {.options = c->options,
                                          .trust = &record,
                                          .pins = &pins,
                                          .linker = c->linker,
                                          .genesis = c->genesis,
                                          .base = c->base,
                                          .is_saved = true};
    (void)confirm_pins(&of_saved, NULL);
    for (enum pin pin = 0; pin < PINS; pin++)
        if (pins.results[pin] == PIN_DIFFERS) pins_differ(c->pins, pin, &pins.difference);
    saved->conflict = record.conflict;
}

/* ---- headers that are no pins ---- */

int confirm_offered(const struct confirmation *c, const struct anchor *offered, struct dsdn_error *error)
{
    const struct relation r = confirm_relate(c, &offered->header);
    if (r.result == PIN_DIFFERS)
        return headers_differ(
            error, DSDN_E_CHAIN, own_name(c), &r.ours,
            offered->kind == ANCHOR_TICKET ? "the ticket's chain" : "the network file's chain", &r.theirs);
    return r.result == PIN_AGREES ? anchor_at(c, offered->kind, &r, &offered->header, error) : DSDN_OK;
}

int confirm_plan(const struct confirmation *c, const struct given_heights *given, struct dsdn_error *error)
{
    const struct dsdn_origin top = header_make(given->to, 0, given->top);
    const struct relation r = confirm_relate(c, &top);
    if (r.result == PIN_DIFFERS)
        return headers_differ(error, DSDN_E_CHAIN, own_name(c), &r.ours, "the plan's chain", &r.theirs);
    if (r.result != PIN_AGREES) return DSDN_OK;
    c->trust->anchor =
        (struct anchor){header_make(given->anchor.height, 0, given->anchor.hash),
                        given->anchor.source == DSDN_ANCHOR_NODE ? ANCHOR_SOURCE : ANCHOR_USER};
    trust_vouch(c->trust, VOUCHER_USER, &top, &r.ours, clock_time());
    pins_agree(c->pins, PIN_HEADER);
    return DSDN_OK;
}

int confirm_replaced(const struct confirmation *c, const struct trust *replaced, bool reads_on,
                     struct dsdn_error *error)
{
    struct confirmation asking = *c;
    if (!replaced->anchor.kind) return DSDN_OK;
    if (!reads_on) asking.linker = (struct linker){0};
    const struct relation r = confirm_relate(&asking, &replaced->top);
    if (r.result == PIN_DIFFERS)
        return headers_differ(error, DSDN_E_CHAIN, "the source", &r.ours, "the saved log", &r.theirs);
    if (r.result != PIN_AGREES || r.ours.height < replaced->top.height) return DSDN_OK;
    for (enum voucher by = 0; by < VOUCHERS; by++)
        if (replaced->vouches[by].reach > c->trust->vouches[by].reach)
            c->trust->vouches[by] = replaced->vouches[by];
    return DSDN_OK;
}

/* Peers give a header only if it follows from a known one, and that takes long.  So `tries_hard` is for a run
 * that has failed anyway. */
static int compare_source(const struct confirmation *c, bool tries_hard, struct dsdn_error *error)
{
    const struct dsdn_origin own = confirm_own_below(c, c->source_end);
    struct dsdn_origin found;
    if (!own.height) return DSDN_OK;
    int rc = linker_link(&c->linker, NULL, own.height, &found, NULL);
    if (rc == DSDN_E_NOT_FOUND && tries_hard && c->base.height)
        rc = linker_link(&c->linker, &c->base, own.height, &found, NULL);
    if (rc || header_is(&found, &own)) return DSDN_OK;
    return headers_differ(error, DSDN_E_CHAIN, "the source", &found, "the saved log", &own);
}

int confirm_source(const struct confirmation *c, struct dsdn_error *error)
{
    const int rc = compare_source(c, false, error);
    return rc ? confirm_after_failure(c, rc, error) : DSDN_OK;
}

/* ---- after a failure ---- */

static void blame_trusted_header(const struct confirmation *c)
{
    struct dsdn_origin header, found;
    struct dsdn_error how;
    if (!read_trusted_header(c->options, &header)) return;
    const struct relation r = c->is_saved ? confirm_relate(c, &header) : (struct relation){0};
    if (r.result == PIN_DIFFERS) contradict_by_user(c, &r, &header);
    if (r.result) return;
    int rc = linker_link(&c->linker, NULL, header.height, &found, NULL);
    if (rc == DSDN_E_NOT_FOUND && c->trust->top.height)
        rc = linker_link(&c->linker, &c->trust->top, header.height, &found, NULL);
    if (rc || header_is(&found, &header)) return;
    (void)header_is_not_trusted(&found, &header, &how);
    pins_differ(c->pins, PIN_HEADER, &how);
}

int confirm_after_failure(const struct confirmation *c, int rc, struct dsdn_error *error)
{
    if (dsdn_error_exit(rc) != 3) return rc;
    blame_trusted_header(c);
    int explained = pins_check_differences(c->pins, PIN_SET(PIN_HEADER), NULL, error);
    if (!explained && c->is_saved) explained = compare_source(c, true, error);
    return explained ? explained : rc;
}
