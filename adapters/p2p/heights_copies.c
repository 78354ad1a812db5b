/* heights_copies.c: copies of the history as suppliers of a reader, beside the peers.
 *
 * A copy can only be read upward.  So whatever the reader needs, it gets by a scan over a range of heights:
 *
 *     it needs                           the scan covers
 *     the hashes below a known one       the heights below that one
 *     a first validator set              the heights up to the trusted one, and on to a step if those have
 * none a hash above all known ones        the heights up to the next step proofs the wanted height and those
 * after it
 *
 * A scan treats every height alike.  It hands over the proof and the step, and collects the header.  When it
 * comes to a height whose hash is known, it hands over the collected headers from the top down.  All of that
 * is judged in heights_verify.c, like a peer's response. */
#include "adapters/days/keep/copy.h"
#include "adapters/p2p/heights_private.h"
#include "net/backoff.h"

#include <assert.h>
#include <stdio.h>

enum {
    SCAN_HEIGHTS = 4096,
    RUN_HEIGHTS = 1024, /* that one call handles */
    RUN_BYTES = 1 << 20,
    HELD_MAX = 8 << 20, /* bytes of proofs that are fetched ahead */
    RETRY_MS = 1000,
    LACKING_MAX_MS = 10000, /* a copy may grow */
    FALSE_MS = 10000,
    FAILING_MAX_MS = 300000,
};

static const char *const labels[COPIES] = {[COPY_OWN] = "own days", [COPY_GIVEN] = "--history-from"};

static struct copy_source *copies_of(const struct peer_reader *r)
{
    return r->heights->copies[r->end ? READER_PAST : READER_NEW];
}

static uint64_t supplier_of(const struct peer_reader *r, const struct copy_source *c)
{
    return FIRST_COPY_ID + (uint64_t)(c - copies_of(r));
}

static void add(struct heights *h, unsigned copy, const uint8_t genesis[32], const char *name)
{
    memcpy(h->genesis, genesis, 32);
    for (size_t i = 0; i < READERS; i++) h->copies[i][copy].name = name;
}

void heights_add_own_days(struct heights *h, const uint8_t genesis[32], const char *dir)
{
    add(h, COPY_OWN, genesis, dir);
}

void heights_add_copy(struct heights *h, const uint8_t genesis[32], const char *name, const char *scratch_dir)
{
    add(h, COPY_GIVEN, genesis, name);
    h->scratch_dir = scratch_dir;
}

void heights_follow_copy(struct heights *h, uint64_t first, uint32_t poll_ms)
{
    assert(!h->swarm && first && copy_bit(h, COPY_GIVEN));
    h->copy_first = first;
    h->copy_poll_ms = poll_ms ? poll_ms : RETRY_MS;
    h->accepts_expired = true;
}

/* ---- whom to ask ---- */

static bool is_due(const struct peer_reader *r, const struct copy_source *c)
{
    const uint64_t now = heights_now(r->heights);
    return c->name && (r->copies >> (c - copies_of(r)) & 1) && now >= c->retry_ms && now >= c->distrusted_ms;
}

bool copies_are_busy(const struct peer_reader *r)
{
    return r->scan.copy != NULL;
}

void copies_wake(struct peer_reader *r, bool only_lacking)
{
    for (struct copy_source *c = copies_of(r); c < copies_of(r) + COPIES; c++)
        if (!only_lacking || c->why.code == DSDN_E_NOT_FOUND) c->retry_ms = 0;
}

const char *copies_failure(const struct peer_reader *r)
{
    const struct copy_source *c = &copies_of(r)[COPY_GIVEN];
    return c->why.code ? c->why.message : NULL;
}

const char *copies_distrust(struct peer_reader *r, uint64_t supplier, const struct dsdn_error *why)
{
    assert(supplier >= FIRST_COPY_ID && supplier - FIRST_COPY_ID < COPIES);
    struct copy_source *c = &copies_of(r)[supplier - FIRST_COPY_ID];
    const char *label = labels[supplier - FIRST_COPY_ID];
    const uint64_t now = heights_now(r->heights);
    if (now < c->distrusted_ms) return label;
    if (!c->refusals && r->heights->options.lines && !r->heights->copy_first)
        dsdn_line(r->heights->options.lines, DSDN_WARN, "history", "the history from %s is refused: %s",
                  label, why->message);
    c->why = *why;
    c->distrusted_ms = now + backoff_after(++c->refusals, FALSE_MS, FAILING_MAX_MS);
    return label;
}

void copies_close(struct heights *h, enum reader_kind reader, bool waits)
{
    for (struct copy_source *c = h->copies[reader]; c < h->copies[reader] + COPIES; c++) {
        if (!c->open || (!waits && history_copy_is_busy(c->open))) continue;
        history_copy_close(c->open);
        c->open = NULL;
    }
}

/* ---- a scan ---- */

static uint64_t lower(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static bool plan(const struct peer_reader *r, struct scan *s)
{
    const uint64_t start = lower(r->top, r->next);
    if (r->end && r->next >= r->end) return false;
    if (!verify_knows(r, start)) {
        s->last = verify_known_above(r, start);
        s->at = s->last - lower(s->last - start, SCAN_HEIGHTS - 1);
    } else if (needs_anchor(r)) {
        s->at = start - lower(start - 1, COPY_STEP_REACH);
        if (s->at < r->heights->copy_first) s->at = r->heights->copy_first;
        s->last = lower(r->top, start + COPY_STEP_REACH);
    } else if (verify_knows(r, r->next)) {
        if (slot_at(r, r->next)) return false;
        s->at = r->next;
        s->last = lower(r->top, r->next + SCAN_HEIGHTS - 1);
        s->wants_proofs = true;
    } else {
        if (verify_is_expired(r)) return false;
        s->at = r->top + 1;
        s->last = r->top + SCAN_HEIGHTS;
    }
    return s->at <= s->last;
}

static bool begin_scan(struct peer_reader *r)
{
    struct copy_source *c = copies_of(r);
    while (c < copies_of(r) + COPIES && !is_due(r, c)) c++;
    struct scan scan = {.copy = c};
    if (c == copies_of(r) + COPIES || !plan(r, &scan)) return false;
    r->scan = scan;
    return true;
}

void copies_end_scan(struct peer_reader *r)
{
    dsdn_buffer_free(&r->scan.links);
    dsdn_buffer_free(&r->scan.step.bytes);
    r->scan = (struct scan){.copy = NULL};
}

/* The only source was asked for the height above all verified ones, and does not have it yet. */
static bool is_at_newest(const struct peer_reader *r, const struct dsdn_error *why)
{
    const struct scan *s = &r->scan;
    return r->heights->copy_first && why->code == DSDN_E_NOT_FOUND && !needs_anchor(r) &&
           s->at == r->top + 1 && s->copy->open && history_copy_may_grow(s->copy->open);
}

static void await_growth(struct peer_reader *r)
{
    struct copy_source *c = r->scan.copy;
    copies_end_scan(r);
    c->why.code = DSDN_OK;
    c->failures = 0;
    c->retry_ms = heights_now(r->heights) + r->heights->copy_poll_ms;
    r->reached_copy = true;
    peer_reader_progress(r);
}

/* A copy that was of no use is closed, because its files may have changed by the next attempt. */
static void finish_scan(struct peer_reader *r, const struct dsdn_error *why)
{
    struct copy_source *c = r->scan.copy;
    const bool was_useful = r->scan.was_useful;
    const uint64_t now = heights_now(r->heights);
    copies_end_scan(r);
    if (now >= c->distrusted_ms) c->why = was_useful ? (struct dsdn_error)DSDN_ERROR_INIT : *why;
    c->failures = was_useful ? 0 : c->failures + 1;
    if (was_useful) return;
    const bool is_asked_soon = why->code == DSDN_E_NOT_FOUND || r->heights->copy_first;
    c->retry_ms = now + backoff_after(c->failures, RETRY_MS, is_asked_soon ? LACKING_MAX_MS : FAILING_MAX_MS);
    history_copy_close(c->open);
    c->open = NULL;
}

/* The newest collected header has a known hash. */
static bool hand_over_headers(struct peer_reader *r, uint64_t supplier)
{
    struct scan *s = &r->scan;
    const struct dsdn_header_link *links = (const void *)s->links.bytes;
    size_t cnt = s->links.len / sizeof *links;
    s->links.len = 0;
    for (; cnt && verify_knows(r, links[cnt - 1].height); cnt--) {
        const bool is_new = links[cnt - 1].height > r->next && !verify_knows(r, links[cnt - 1].height - 1);
        if (!verify_take_link(r, supplier, &links[cnt - 1])) return false;
        s->was_useful |= is_new;
    }
    return true;
}

/* False: the scan is over. */
static bool take_height(struct peer_reader *r, const struct dsdn_da_height *h,
                        const struct dsdn_header_link *link)
{
    struct scan *s = &r->scan;
    const uint64_t supplier = supplier_of(r, s->copy), top = r->top;
    const bool was_missing = h->height == r->next && !slot_at(r, r->next), had_anchor = !needs_anchor(r);
    if (!verify_take_proof(r, supplier, h->height, h->proof, h->step)) return false;
    if (dsdn_buffer_add(&s->links, (const uint8_t *)link, sizeof *link, NULL)) return false;
    if (h->step.len && !had_anchor) (void)step_set(&s->step, h->step); /* a malformed one is left out */
    if (h->step.len && had_anchor && h->height > top) {
        if (!verify_take_any_step(r, supplier, h->step)) return false;
        s->was_useful = true;
    }
    if (!verify_knows(r, h->height)) return true;
    if (!hand_over_headers(r, supplier)) return false;
    /* The next step is sure to verify only from the last one before it. */
    if (s->step.height && verify_knows(r, s->step.height) && h->height >= lower(top, r->next)) {
        if (!verify_take_any_step(r, supplier, step_view(&s->step))) return false;
        s->was_useful = true;
    }
    s->was_useful |= was_missing && had_anchor;
    return needs_anchor(r) ? !s->was_useful : s->wants_proofs && r->held < HELD_MAX;
}

static int read_height(struct peer_reader *r, struct dsdn_da_height *h, struct dsdn_header_link *link,
                       struct dsdn_error *error)
{
    const struct heights *o = r->heights;
    struct scan *s = &r->scan;
    struct copy_source *c = s->copy;
    const unsigned user = (unsigned)(c - &r->heights->copies[0][0]);
    int rc =
        c->open ? DSDN_OK : history_copy_open(c->name, o->genesis, o->scratch_dir, user, &c->open, error);
    if (!rc) rc = history_copy_get(c->open, s->at, r->end ? s->last : s->last + SCAN_HEIGHTS, h, error);
    if (rc) return rc;
    if (h->height > s->last)
        return dsdn_fail(error, DSDN_E_NOT_FOUND, "it does not have height %llu", (unsigned long long)s->at);
    if (!dsdn_proof_link_read(h->proof, link) || link->height != h->height)
        return dsdn_fail(error, DSDN_E_MALFORMED, "the proof of height %llu cannot be parsed",
                         (unsigned long long)h->height);
    s->at = h->height + 1;
    return DSDN_OK;
}

void copies_run(struct peer_reader *r)
{
    for (size_t cnt = 0, bytes = 0; !r->stuck.code && (r->scan.copy || begin_scan(r)); cnt++) {
        struct dsdn_error why = DSDN_ERROR_INIT;
        struct dsdn_header_link link;
        struct dsdn_da_height h;
        if (cnt >= RUN_HEIGHTS || bytes >= RUN_BYTES) return;
        const int rc = read_height(r, &h, &link, &why);
        if (rc == DSDN_E_AGAIN) return;
        bytes += rc ? 0 : h.proof.len + h.step.len;
        if (!rc && take_height(r, &h, &link) && r->scan.at <= r->scan.last) continue;
        if (is_at_newest(r, &why)) {
            await_growth(r);
            return;
        }
        if (!rc)
            dsdn_fail(&why, DSDN_E_NOT_FOUND, "its headers up to height %llu do not lead to a verified one",
                      (unsigned long long)h.height);
        finish_scan(r, &why);
    }
}
