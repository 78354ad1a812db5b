/* days.c: a folder of days as the SOURCE of an audit.  A run that goes on from saved progress does not read the earlier days again. */
#include "products/audit/heights/days.h"

#include "products/audit/heights/ascent.h"
#include "products/audit/heights/proof_source.h"

#include <inttypes.h>

struct days_source {
    struct height_source base;
    const struct audit_options *options;
    struct dsdn_genesis genesis;
    struct proof_stream *stream;  /* until `proofs` takes it over */
    struct height_source *proofs;
    struct ascent ascent;
    const char *dir;
    uint64_t to; /* N of --to height:N, or 0 */
};

static int ends_below(uint64_t last, const char *what, uint64_t height, struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "the days end at height %" PRIu64 ", below %s %" PRIu64, last, what, height);
}

/* To the proofs, the log begins at the header that the follower's state rests on. */
static int begin(struct height_source *source, struct dsdn_follow *follow, struct dsdn_error *error)
{
    struct days_source *d = (struct days_source *)source;
    const struct ascent *a = &d->ascent;
    int rc = ascent_begin(&d->ascent, &d->genesis, follow, d->dir, error);
    if (rc) return rc;
    if (a->start.height > d->stream->last) return ends_below(d->stream->last, "the saved progress at height", a->start.height, error);
    const struct proof_source_options options = {
        .options = d->options, .genesis = &d->genesis, .pin.header = *ascent_root(a), .start = &a->start, .stops_early = true};
    days_stream_skip(d->stream, a->next < options.start->height ? a->next : options.start->height);
    rc = proof_source_open(&options, d->stream, &d->proofs, error);
    d->stream = NULL;
    return rc || d->proofs ? rc : dsdn_fail(error, DSDN_E_INCOMPLETE, "no day with height %" PRIu64 " could be read", a->start.height);
}

static int get(struct height_source *source, uint64_t height, struct dsdn_da_height *out, struct dsdn_error *error)
{
    struct days_source *d = (struct days_source *)source;
    int rc = d->proofs->ops->get(d->proofs, height, out, error);
    if (rc == DSDN_E_NOT_FOUND && height < d->ascent.next)
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "height %" PRIu64 " is needed again, but lies before the saved progress; use an empty --state", height);
    return rc ? rc : ascent_pass(&d->ascent, out, error);
}

/* A day ends with a signed height, so heights that do not follow from the trusted header are a failure, and not the end. */
static int conclude(struct height_source *source, int rc, struct da_facts *facts, uint64_t *trusted_end, struct dsdn_error *error)
{
    struct days_source *d = (struct days_source *)source;
    const struct ascent *a = &d->ascent;
    struct proofs_read read;
    if (!rc) rc = ascent_finish(&d->ascent, source, d->options, error);
    d->proofs->closed_below = rc ? 0 : source->closed_below;
    rc = d->proofs->ops->conclude(d->proofs, rc, facts, trusted_end, error);
    *trusted_end = UINT64_MAX;
    proof_source_result(d->proofs, &read);
    if (rc == DSDN_E_NOT_FOUND || (!rc && (a->goal || read.overran || (read.hole && !source->closed_below) || *facts->gap))) {
        proof_source_explain(d->proofs, facts->next, facts);
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "%s", facts->gap);
    }
    if (!rc && read.end <= d->to && !facts->key_end.height) return ends_below(read.end - 1, "--to height", d->to, error);
    facts->lag_ms = DAYS_LAG_MS;
    return rc;
}

static int choose_ends(struct days_source *d, struct place to, struct dsdn_error *error)
{
    const struct dsdn_origin *anchor = &d->ascent.named.header;
    const uint64_t last = d->base.last = d->stream->last;
    const int rc = celestia_anchor(d->options, &d->genesis, &d->ascent.named, error);
    if (rc) return rc;
    if (!anchor->height) return dsdn_fail(error, DSDN_E_USAGE, "--trusted-header node requires a Celestia source");
    if (!last) return dsdn_fail(error, DSDN_E_INCOMPLETE, "the folder has no day yet");
    if (anchor->height < d->genesis.event.da_start)
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "the days start at height %" PRIu64 ", above the trusted header; pass a later one", d->genesis.event.da_start);
    if (anchor->height > last)
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "the days end below the trusted header; look up height %" PRIu64 " and pass --trusted-header %" PRIu64 ":HASH",
                         last, last);
    if (to.kind == PLACE_HEIGHT) d->base.last = d->to = to.number;
    return d->to > last ? ends_below(last, "--to height", d->to, error) : DSDN_OK;
}

int days_open(struct input *in, const struct audit_options *options, struct dsdn_error *error)
{
    static const struct height_source_ops ops = {.begin = begin, .get = get, .conclude = conclude};
    struct days_source d = {.base.ops = &ops, .options = options,  .dir = in->dir};
    struct proofs_place place = {.options = options, .genesis = &d.genesis, .days = in->name};
    d.base.linker = (struct linker){proof_source_link, &place};
    in->kind = INPUT_DA;
    int rc = days_stream_open(in->name, options, &d.genesis, &d.stream, error);
    if (!rc) rc = choose_ends(&d, in->plan.to, error);
    if (!rc) rc = saved_follow(in, &d.genesis, &d.base, "days", &d.ascent, error);
    ascent_close(&d.ascent);
    height_source_close(d.proofs);
    proof_stream_close(d.stream);
    dsdn_genesis_free(&d.genesis);
    return rc;
}
