/* takeover.c: `takeover`: makes the one batch that needs no authority, has the quorum certify it, and brings it to the
 * primary (protocol.md, section 9).  Each validator decides by itself whether the authority has been silent for long
 * enough, and its operator who follows; this program only asks. */
#include "services/validator/program.h"

#include "adapters/celestia/submit.h"
#include "log/typed.h"
#include "sinks/fallback/takeover.h"

#include <stdio.h>

enum { PATIENCE_MS = 60000, WAIT_MS = 100, WORD_MS = 3000 /* what takes longer is told */ };

static void tell_refusals(const struct fallback *f, struct dsdn_error *error)
{
    const struct fallback_layer *l = &f->layers[0];
    for (uint32_t i = 0; i < layer_members(l->sockets); i++) {
        const struct dsdn_certify_member *m = dsdn_certify_member(l->certify, i);
        if (m->trouble.code)
            dsdn_fail(error, DSDN_E_AUTHORITY, "the quorum does not sign; %s: %.300s", layer_member(l->sockets, i),
                      m->trouble.message);
    }
}

/* Offers the batch until it is applied here, which takes the quorum's certificate. */
static int certify(struct program *p, struct dsdn_view batch, struct dsdn_error *error)
{
    uint64_t begun = clock_ticks(), next = dsdn_head(follower_state(&p->follower))->sequence;
    bool told = false;
    while (dsdn_head(follower_state(&p->follower))->sequence == next) {
        struct dsdn_error why = DSDN_ERROR_INIT;
        int rc = fallback_offer(&p->follower.fallback, true, batch, error);
        if (!rc) rc = follower_turn(&p->follower, WAIT_MS, &why);
        if (rc && rc != DSDN_E_AGAIN) {
            if (why.code) *error = why;
            return rc;
        }
        if (!told && clock_ticks() - begun >= WORD_MS) {
            struct dsdn_error refusal = DSDN_ERROR_INIT;
            tell_refusals(&p->follower.fallback, &refusal);
            dsdn_line(&p->lines, DSDN_INFO, "takeover", "asks for a minute: %s",
                      refusal.code ? refusal.message : "the quorum has not answered yet");
            told = true;
        }
        if (clock_ticks() - begun < PATIENCE_MS) continue;
        dsdn_fail(error, DSDN_E_INCOMPLETE, "the quorum has not answered for a minute");
        tell_refusals(&p->follower.fallback, error);
        return error->code;
    }
    return DSDN_OK;
}

/* Another batch may have taken the place of ours. */
static int succeeded(const struct program *p, const uint8_t authority[32], uint64_t sequence, struct dsdn_error *error)
{
    if (dsdn_equal32(dsdn_head(follower_state(&p->follower))->authority, authority)) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_AUTHORITY, "the log went on meanwhile with another batch %llu: its authority is not silent",
                     (unsigned long long)sequence);
}

static int post(struct program *p, uint64_t sequence, struct dsdn_error *error)
{
    struct dsdn_submitter_options options = {.endpoint = {.url = p->options->da, .token_file = p->options->token_file}};
    struct dsdn_submitter *submitter = NULL;
    struct dsdn_buffer blob = {NULL, 0, 0};
    memcpy(options.ns, p->follower.genesis.event.da_namespace, sizeof options.ns);
    int rc = dsdn_follow_sync(p->follower.follow, error);
    if (!rc) rc = dsdn_shelf_blob(p->shelf, dsdn_follow_store(p->follower.follow), sequence, &blob, error);
    if (!rc) rc = dsdn_submitter_new(&options, &submitter, error);
    if (!rc) rc = dsdn_submitter_post(submitter, &(struct dsdn_view){blob.bytes, blob.len}, 1, error);
    for (uint64_t begun = clock_ticks(); !rc && !dsdn_submitter_state(submitter)->returned;) {
        rc = dsdn_submitter_run(submitter, dsdn_reader_head(p->follower.reader).height, WAIT_MS, error);
        const struct dsdn_submitter_trouble *trouble = dsdn_submitter_trouble(submitter);
        if (!rc && clock_ticks() - begun > 3 * PATIENCE_MS)
            rc = dsdn_fail(error, DSDN_E_INCOMPLETE, "the quorum has signed, but the primary does not take the batch: %s",
                           trouble->cnt ? trouble->error.message : "no answer");
    }
    if (!rc)
        printf("{\"sequence\":%llu,\"height\":%llu}\n", (unsigned long long)sequence,
               (unsigned long long)dsdn_submitter_state(submitter)->returned);
    dsdn_submitter_free(submitter);
    dsdn_buffer_free(&blob);
    return rc;
}

int command_takeover(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    static struct program p;
    const struct options *o = options;
    uint8_t authority[32];
    char path[4096];
    struct dsdn_view batch;
    (void)arguments;
    int rc = program_lines(&p, o, error);
    if (rc) return rc;
    if (!o->authority || !o->others)
        return dsdn_fail(error, DSDN_E_USAGE, "%s is missing", o->authority ? "--others" : "--authority");
    rc = dsdn_typed_hex("--authority", o->authority, strlen(o->authority), authority, 32, error);
    if (!rc) rc = program_log(&p, NULL, error);
    if (!rc) health_warn_of_clear_text(&p.lines, p.follower.reader);
    if (!rc) rc = follower_catch_up(&p.follower, PATIENCE_MS, error);
    snprintf(path, sizeof path, "%.4000s/certificates", o->data);
    if (!rc) rc = dsdn_shelf_open(&dsdn_io_system, path, p.follower.genesis.hash, &p.shelf, error);
    p.follower.fallback.shelf = p.shelf;
    struct dsdn_batch_builder *builder = dsdn_batch_builder_new();
    if (!rc && !builder) rc = dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a batch");
    if (!rc)
        rc = dsdn_takeover_make(p.follower.follow, p.follower.genesis.hash, authority, builder, &batch, error);
    uint64_t sequence = rc ? 0 : dsdn_head(follower_state(&p.follower))->sequence;
    if (!rc) rc = certify(&p, batch, error);
    if (!rc) rc = succeeded(&p, authority, sequence, error);
    if (!rc) rc = post(&p, sequence, error);
    dsdn_batch_builder_free(builder);
    if (p.follower.follow) follower_close(&p.follower);
    dsdn_shelf_close(p.shelf);
    return rc;
}
