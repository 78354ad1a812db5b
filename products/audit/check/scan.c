#include "products/audit/check/scan.h"

#include "products/audit/derive/session.h"
#include "products/audit/decide/proven.h"

int scan_open(struct scan *s, struct input *input, uint32_t checks, const struct audit_options *options,
              struct dsdn_error *error)
{
    *s = (struct scan){.input = input, .checks = checks, .hash_seed = conditions_make(options).hash_seed,
                       .cache = dsdn_key_cache_new(1u << 14)};
    return s->cache ? DSDN_OK : dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a cache of checked keys");
}

void scan_close(struct scan *s)
{
    dsdn_prepared_free(&s->prepared);
    dsdn_buffer_free(&s->buffer);
    dsdn_key_cache_free(s->cache);
}

int scan_check(struct scan *s, const struct dsdn_record *record, struct dsdn_error *error)
{
    struct dsdn_prepared *p = &s->prepared;
    int rc = dsdn_record_check(record, error);
    if (!rc) rc = dsdn_prepare(p, s->input->catalogue, s->hash_seed, record->batch, record->len, error);
    bool decoded = !rc;
    if (!rc && s->has_prev && !dsdn_equal32(p->batch.header.prev, s->prev))
        rc = dsdn_fail(error, DSDN_E_CHAIN, "prev is not the hash of the batch before it");
    if (!rc && s->checks) rc = dsdn_prepare_hashes(&p, 1, s->checks, error);
    if (!rc && s->checks & DSDN_CHECK_SIGNATURES)
        rc = dsdn_prepare_signatures(p, !dsdn_zero32(p->batch.header.publisher), 0, UINT32_MAX, s->cache, error);
    s->has_prev = decoded;
    if (decoded) memcpy(s->prev, p->batch.hash, 32);
    if (!rc) return DSDN_OK;
    dsdn_error_in(error, record->sequence);
    dsdn_error_at(error, record->file, record->offset);
    return rc;
}

int scan_next(struct scan *s, struct dsdn_record *record, struct dsdn_error *error)
{
    int rc = dsdn_source_next(s->input->source, &s->buffer, record, error);
    if (rc == DSDN_E_AGAIN) return dsdn_fail_at(error, DSDN_E_INCOMPLETE, input_shown(s->input), DSDN_NO_OFFSET, "the source ends early");
    return rc ? rc : scan_check(s, record, error);
}

/* Anybody may have posted certificates, so one that verifies is enough. */
static int judge(const struct scan *s, const struct dsdn_engine *engine, struct dsdn_view rest, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct dsdn_certificate certificate;
    int rc = dsdn_engine_judge(engine, &s->prepared, &dsdn_certificate_verified, error);
    if (rc || !dsdn_zero32(s->prepared.batch.header.publisher) || !(s->checks & DSDN_CHECK_SIGNATURES)) return rc;
    if (!rest.len && session_checked(s->input, 0).uncertified) return DSDN_OK;
    if (!rest.len) dsdn_fail(&why, DSDN_E_INCOMPLETE, "the source does not have the quorum certificate of this batch");
    while (rest.len && !dsdn_certificate_decode(rest.bytes, rest.len, &certificate, &why)) {
        if (!dsdn_engine_judge(engine, &s->prepared, &certificate, &why)) return DSDN_OK;
        rest = (struct dsdn_view){rest.bytes + certificate.len, rest.len - certificate.len};
    }
    return fail_as(why.code, &why, error);
}

int scan_judge(struct scan *s, const struct dsdn_engine *engine, const struct dsdn_record *record, struct dsdn_error *error)
{
    s->hash_seed = dsdn_engine_seed(engine);
    s->has_prev = false; /* the engine knows it */
    if (proven_whole(s->input->da)) s->checks &= ~DSDN_CHECK_SIGNATURES;
    int rc = verified_check(&s->input->verified, record->sequence, record, error);
    if (!rc) rc = scan_check(s, record, error);
    if (rc || !(rc = judge(s, engine, record->certificate, error))) return rc;
    dsdn_error_in(error, record->sequence);
    dsdn_error_at(error, record->file, record->offset);
    return rc;
}

int scan_successor(struct input *input, const struct dsdn_engine *engine, struct dsdn_error *error)
{
    struct scan s;
    struct dsdn_record record;
    int rc = scan_open(&s, input, DSDN_CHECK_BODY | DSDN_CHECK_EVENT_IDS | DSDN_CHECK_SIGNATURES, input->options, error);
    if (!rc && !dsdn_source_seek(input->source, dsdn_head(dsdn_engine_state(engine))->sequence, NULL) &&
        !dsdn_source_next(input->source, &s.buffer, &record, NULL))
        rc = scan_judge(&s, engine, &record, error);
    scan_close(&s);
    return rc;
}
