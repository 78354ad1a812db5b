#include "products/audit/heights/ascent.h"

#include "products/audit/heights/confirm.h"
#include "products/audit/heights/trust_file.h"
#include "net/clock.h"

#include <inttypes.h>
#include <unistd.h>

enum { EMPTY_HEIGHTS = 256 };

/* ---- the record on the disk ---- */

int ascent_sync(struct ascent *a, struct dsdn_error *error)
{
    if (!a->dir) return DSDN_OK;
    int rc = trust_file_write_top(a->dir, a->fd, &a->trust, error);
    if (!rc) rc = dsdn_io_sync(&dsdn_io_system, a->fd, a->dir, error);
    if (!rc && a->is_unsaved) rc = trust_file_save_rest(a->dir, &a->trust, error);
    if (!rc) a->is_unsaved = false;
    return rc;
}

void ascent_close(struct ascent *a)
{
    if (!a->dir) return;
    const bool has_added_nothing = a->trust.top.height <= (a->saved_top ? a->saved_top : a->start.height);
    if (!a->trust.anchor.kind && has_added_nothing) a->trust.anchor = a->before;
    a->is_unsaved = true;
    (void)ascent_sync(a, NULL);
    (void)close(a->fd);
    a->dir = NULL;
}

/* ---- the beginning ---- */

static void begin_new_record(struct ascent *a)
{
    a->trust.exact_from = TRUST_ALL_HEIGHTS;
    trust_grow(&a->trust, &a->start);
    trust_anchor(&a->trust, &(struct anchor){a->start, ANCHOR_BASE}, clock_time());
}

/* Nobody is known to have vouched for the log of an earlier release.  The genesis still names its header. */
static void complete_saved_record(struct ascent *a, const struct dsdn_genesis *genesis)
{
    struct trust *t = &a->trust;
    const struct dsdn_origin base = header_make(a->base.height, genesis->event.genesis_time, a->base.hash);
    a->saved_top = t->top.height;
    if (a->lacks_evidence) t->exact_from = t->top.height + 1;
    if (base.height && !t->vouches[VOUCHER_BASE].linked) trust_vouch(t, VOUCHER_BASE, &base, &base, 0);
    if (t->anchor.kind && header_is(&t->anchor.header, &t->vouches[VOUCHER_BASE].header))
        t->anchor.kind = ANCHOR_BASE;
}

static int load_record(struct ascent *a, const struct dsdn_genesis *genesis, bool has_progress,
                       const char *dir, struct dsdn_error *error)
{
    struct dsdn_error damage = DSDN_ERROR_INIT;
    const enum trust_file_state state = dir ? trust_file_load(dir, &a->trust, &damage) : TRUST_FILE_MISSING;
    if (state == TRUST_FILE_DAMAGED)
        return dsdn_fail_at(error, DSDN_E_CHECKSUM, damage.file, DSDN_NO_OFFSET, "%s", damage.message);
    if (state == TRUST_FILE_MISSING && (!dir || !has_progress)) return begin_new_record(a), DSDN_OK;
    if (state == TRUST_FILE_MISSING) { /* release 0.2.0 verified each height as it read it */
        trust_grow(&a->trust, &a->start);
        a->trust.anchor = (struct anchor){a->start, ANCHOR_PRIOR};
        a->trust.exact_from = a->next;
    }
    complete_saved_record(a, genesis);
    return DSDN_OK;
}

static void find_start(struct ascent *a, const struct dsdn_genesis *genesis, struct dsdn_follow *follow)
{
    const struct dsdn_sys_row_head *head = dsdn_head(dsdn_engine_state(dsdn_follow_engine(follow)));
    dsdn_follow_anchor(follow, &a->start.height, a->start.hash);
    a->start.time_ms = head->sequence ? head->origin_time : genesis->event.genesis_time;
    a->next = dsdn_follow_want(follow);
}

int ascent_begin(struct ascent *a, const struct dsdn_genesis *genesis, struct dsdn_follow *follow,
                 const char *dir, struct dsdn_error *error)
{
    const struct dsdn_origin *named = &a->named.header;
    struct dsdn_follow_status log;
    dsdn_follow_status(follow, &log);
    a->genesis = genesis;
    find_start(a, genesis, follow);
    if (!log.first) a->base = header_make(genesis->event.da_start, 0, genesis->event.da_start_hash);
    /* A recording that is extended names the last header that it has verified. */
    if (!dir && a->named.kind == ANCHOR_USER && named->height > a->start.height && named->height < a->next)
        a->start = *named;
    a->last = a->start;
    int rc = load_record(a, genesis, log.settled > log.first, dir, error);
    if (rc) return rc;

    struct trust *t = &a->trust;
    if (a->replaced) t->conflict = a->replaced->conflict;
    a->before = t->anchor;
    if (named->height >= a->next && named->height > a->start.height) {
        a->goal = !t->anchor.kind && t->top.height > named->height ? t->top.height : named->height;
        if (!header_is(named, &t->anchor.header)) t->anchor = (struct anchor){0};
    } else if (!t->anchor.kind) {
        return dsdn_fail_at(
            error, DSDN_E_USAGE, dir, DSDN_NO_OFFSET,
            "the saved progress has not reached a trusted header yet; pass one at height %" PRIu64
            " or above, with --trusted-header HEIGHT:HASH or in a ticket",
            t->top.height);
    }
    /* The record is durable before the first height is followed, or a later run would take it for verified.
     */
    if (dir) rc = trust_file_save(dir, t, error);
    if (!rc && dir) rc = trust_file_open_top(dir, &a->fd, error);
    if (!rc) a->dir = dir;
    a->has_begun = !rc;
    return rc;
}

const struct dsdn_origin *ascent_root(const struct ascent *a)
{
    return a->goal ? &a->named.header : &a->start;
}

/* ---- the way ---- */

static int check_header(const struct ascent *a, const struct dsdn_origin *header,
                        const struct dsdn_origin *known, struct dsdn_error *error)
{
    const struct dsdn_origin *named = &a->named.header;
    if (header->height == named->height && !header_is(header, named))
        return header_is_not_trusted(header, named, error);
    if (header->height == a->start.height) known = &a->start;
    if (!known || header_is(header, known)) return DSDN_OK;
    if (!a->saved_top && header->height == a->base.height)
        return headers_differ(error, DSDN_E_CHAIN, "the source", header, "the genesis", known);
    return headers_differ(error, DSDN_E_CHAIN, "the source", header,
                          a->saved_top ? "the saved log" : "an earlier answer", known);
}

/* Heights below the record's top are read again, and agree with it only up to the last header that it has. */
static void note_progress(struct ascent *a, const struct dsdn_origin *header, bool is_known)
{
    struct trust *t = &a->trust;
    if (is_known) t->parted = 0;
    if (!is_known && !t->parted && header->height < t->top.height) {
        t->parted = a->last.height;
        a->is_unsaved = true;
    }
    a->last = *header;
}

int ascent_pass(struct ascent *a, const struct dsdn_da_height *h, struct dsdn_error *error)
{
    const struct dsdn_origin header = header_make(h->height, h->time_ms, h->hash);
    const struct dsdn_origin *known = trust_expects(&a->trust, h->height);
    const bool is_new = h->height > a->trust.top.height, arrives = h->height == a->goal;
    const int rc = check_header(a, &header, known, error);
    if (rc) return rc;
    if (h->height > a->last.height) note_progress(a, &header, known != NULL);
    if (h->height >= a->next) a->next = h->height + 1;
    if (h->height == a->named.header.height) a->named.header = header;
    trust_grow(&a->trust, &header);
    a->is_unsaved |= h->height == a->base.height; /* only now is its time known */
    if (arrives) {
        trust_anchor(&a->trust, &a->named, clock_time());
        a->goal = 0;
        a->is_unsaved = true;
    }
    /* The record may lag behind trusted heights without blobs.  Even an empty one can make a batch final, so
     * the untrusted ones cannot wait. */
    const bool is_due = arrives || (is_new && (a->goal || h->blob_cnt || h->height % EMPTY_HEIGHTS == 0));
    return a->dir && is_due ? trust_file_write_top(a->dir, a->fd, &a->trust, error) : DSDN_OK;
}

int ascent_finish(struct ascent *a, struct height_source *source, const struct audit_options *options,
                  struct dsdn_error *error)
{
    struct progress progress;
    struct dsdn_da_height unused;
    const uint64_t first = a->next;
    int rc = DSDN_OK;
    if (!a->goal) return DSDN_OK;
    progress_start(&progress, options, "reaching the trusted header", a->goal + 1 - first);
    while (!rc && a->goal) {
        if (options_stopped(options))
            rc = dsdn_fail(error, DSDN_E_INTERRUPTED, "interrupted at height %" PRIu64, a->next);
        if (!rc) rc = source->ops->get(source, a->next, &unused, error);
        progress_at(&progress, a->next - first, AUDIT_NO_EVENTS);
    }
    progress_hide(&progress);
    return rc;
}

/* ---- the end ---- */

/* The run has stopped below the top of the record.  If the source links the two, the record holds for it. */
static void rejoin(struct ascent *a, const struct linker *linker)
{
    struct dsdn_origin found;
    const struct dsdn_origin above = trust_above(&a->trust, a->last.height);
    if (a->last.height == a->start.height || !above.height) return;
    if (!linker_link(linker, &above, a->last.height, &found, NULL) && header_is(&found, &a->last))
        a->trust.parted = 0;
}

/* What the record shows about the heights of this run. */
static struct trust own_part(const struct ascent *a, const struct da_facts *facts)
{
    struct trust t = a->trust;
    if (!t.parted) return t;
    trust_cut(&t, t.parted, t.parted >= a->start.height ? a->start.time_ms : 0);
    if (!t.anchor.kind && a->trust.anchor.kind) t.anchor = (struct anchor){a->start, ANCHOR_PRIOR};
    trust_grow(&t, &a->start);
    if (facts->complete != DSDN_HEIGHT_NONE) {
        const struct dsdn_origin complete = header_make(facts->complete, facts->time_ms, facts->hash);
        trust_grow(&t, &complete);
    }
    trust_grow(&t, &a->last);
    return t;
}

int ascent_conclude(struct ascent *a, struct input *in, struct height_source *source, FILE *finality, int rc,
                    struct dsdn_error *error)
{
    if (!a->has_begun) return rc;
    if (!rc && a->trust.parted) rejoin(a, &source->linker);
    struct trust *own = &in->da->trust;
    const struct confirmation c = {.options = in->options,
                                   .trust = own,
                                   .pins = &in->pins,
                                   .linker = source->linker,
                                   .genesis = a->genesis,
                                   .base = a->base,
                                   .start = a->start,
                                   .finality = finality,
                                   .is_saved = a->is_saved,
                                   .source_end = source->last};
    *own = own_part(a, in->da);
    if (rc) rc = confirm_after_failure(&c, rc, error);
    if (!rc && c.is_saved && a->last.height == a->start.height) rc = confirm_source(&c, error);
    if (!rc && a->replaced) rc = confirm_replaced(&c, a->replaced, a->is_rebuild, error);
    const bool is_offered = a->named.kind >= ANCHOR_BASE && a->named.kind != ANCHOR_USER;
    if (!rc && is_offered && a->named.header.height > in->da->da_start)
        rc = confirm_offered(&c, &a->named, error);
    if (!rc && in->options->given) rc = confirm_plan(&c, in->options->given, error);
    if (!rc) rc = confirm_pins(&c, error);
    const bool keeps_saved_log = rc ? dsdn_error_exit(rc) == 3 : !a->is_rebuild;
    if (a->replaced && keeps_saved_log) confirm_bypassed(&c, a->replaced);

    if (a->trust.parted || in->options->given) /* a plan is no evidence for later runs */
        a->trust.conflict = own->conflict;
    else
        a->trust = *own;
    /* A source that has another header than the named one has verified its heights by their signatures. */
    if (!a->trust.anchor.kind && in->pins.results[PIN_HEADER] == PIN_DIFFERS) a->trust.anchor = a->before;
    ascent_close(a);
    return rc;
}
