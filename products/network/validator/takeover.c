/* takeover.c: `takeover`: makes the one batch that needs no authority, has the quorum certify it, and brings it to the
 * primary (protocol.md, section 9).  Each validator decides by itself whether the authority has been silent for long
 * enough, and its operator who follows; this program only asks. */
#include "products/network/validator/private.h"

#include "adapters/submit.h"
#include "log/typed.h"
#include "services/host/direct.h"
#include "sinks/fallback/takeover.h"

#include <stdio.h>

enum { PATIENCE_MS = 60000, WAIT_MS = 100, WORD_MS = 3000 /* what takes longer is told */ };

static void tell_refusals(const struct fallback *f, struct dsdn_error *error)
{
    const struct dsdn_da *quorum = fallback_quorum(f);
    for (uint32_t i = 0; quorum && i < layer_members(dsdn_fallback_members(quorum)); i++) {
        const struct dsdn_certify_member *m = dsdn_fallback_member(quorum, i);
        if (m->trouble.code)
            dsdn_fail(error, DSDN_E_AUTHORITY, "the quorum does not sign; %s: %.300s",
                      layer_member(dsdn_fallback_members(quorum), i), m->trouble.message);
    }
}

/* Offers the batch until it is applied here, which takes the quorum's certificate. */
static int certify(struct validator *p, struct dsdn_view batch, struct dsdn_error *error)
{
    uint64_t begun = clock_ticks(), next = dsdn_head(host_state(p->host))->sequence;
    bool told = false;
    while (dsdn_head(host_state(p->host))->sequence == next) {
        struct dsdn_error why = DSDN_ERROR_INIT;
        int rc = fallback_offer(&p->host->follower.fallback, true, batch, error);
        if (!rc) rc = follower_turn(&p->host->follower, WAIT_MS, &why);
        if (rc && rc != DSDN_E_AGAIN) {
            if (why.code) *error = why;
            return rc;
        }
        if (!told && clock_ticks() - begun >= WORD_MS) {
            struct dsdn_error refusal = DSDN_ERROR_INIT;
            tell_refusals(&p->host->follower.fallback, &refusal);
            dsdn_line(&p->host->lines, DSDN_INFO, "takeover", "retrying for up to a minute: %s",
                      refusal.code ? refusal.message : "the quorum has not responded yet");
            told = true;
        }
        if (clock_ticks() - begun < PATIENCE_MS) continue;
        dsdn_fail(error, DSDN_E_INCOMPLETE, "the quorum has not responded for a minute");
        tell_refusals(&p->host->follower.fallback, error);
        return error->code;
    }
    return DSDN_OK;
}

/* Another batch may have taken the place of ours. */
static int succeeded(const struct validator *p, const uint8_t authority[32], uint64_t sequence, struct dsdn_error *error)
{
    if (dsdn_equal32(dsdn_head(host_state(p->host))->authority, authority)) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_AUTHORITY, "another batch %llu was added meanwhile: the sequencer is not silent",
                     (unsigned long long)sequence);
}

static int post(struct validator *p, uint64_t sequence, uint64_t *height, struct dsdn_error *error)
{
    struct dsdn_buffer blob = {NULL, 0, 0};
    int rc = dsdn_follow_sync(p->host->follower.follow, error);
    if (!rc) rc = dsdn_shelf_blob(p->shelf, dsdn_follow_store(p->host->follower.follow), sequence, &blob, error);
    if (!rc) rc = direct_post(&p->host->follower, (struct dsdn_view){blob.bytes, blob.len}, height, error);
    dsdn_buffer_free(&blob);
    return rc;
}

int validator_take_over(const struct validator_options *o, uint64_t *sequence, uint64_t *height, struct dsdn_error *error)
{
    struct validator p = {.options = o};
    uint8_t authority[32];
    char path[4096];
    struct dsdn_view batch;
    if (!o->authority || !can_find_quorum(o))
        return dsdn_fail(error, DSDN_E_USAGE, "%s is missing", o->authority ? "--coordinator or --others" : "--authority");
    int rc = dsdn_typed_hex("--authority", o->authority, strlen(o->authority), authority, 32, error);
    if (!rc) rc = validator_begin(&p, o, error);
    snprintf(path, sizeof path, "%.4000s/certificates", p.options->host.data);
    if (!rc) rc = dsdn_shelf_open(&dsdn_io_system, path, p.own.follower.genesis.hash, &p.shelf, error);
    p.own.follower.fallback.shelf = p.shelf;
    struct dsdn_batch_builder *builder = dsdn_batch_builder_new();
    if (!rc && !builder) rc = dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a batch");
    if (!rc)
        rc = dsdn_takeover_make(p.own.follower.follow, p.own.follower.genesis.hash, authority, builder, &batch, error);
    *sequence = rc ? 0 : dsdn_head(host_state(&p.own))->sequence;
    if (!rc) rc = certify(&p, batch, error);
    if (!rc) rc = succeeded(&p, authority, *sequence, error);
    if (!rc) rc = post(&p, *sequence, height, error);
    dsdn_batch_builder_free(builder);
    host_end(&p.own);
    dsdn_shelf_close(p.shelf);
    return rc;
}
