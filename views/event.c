#include "views/event.h"

#include "views/address.h"
#include "views/names.h"
#include "statemachine/undo.h"

#include <stdio.h>

void event_show(struct shown *e, const struct dsdn_catalogue *catalogue, const struct dsdn_prepared *batch,
                uint32_t op, uint64_t first)
{
    static const uint8_t nobody[32];
    const struct dsdn_op *o = &batch->ops[op];
    if (catalogue->rules && batch->catalogue->version > catalogue->version) catalogue = batch->catalogue; /* after an upgrade */
    *e = (struct shown){.catalogue = catalogue, .batch = batch, .ordinal = first + op};
    dsdn_prepared_position(batch, op, &e->bundle, &e->index);
    const struct dsdn_bundle *bundle = &batch->bundles[e->bundle].bundle;
    e->desc = &catalogue->events->events[o->event];
    e->seen = (struct dsdn_filter_event){
        .seq = batch->batch.header.sequence,
        .index = op,
        .time_ms = batch->batch.header.time_ms,
        .event = o->event,
        .version = o->version,
        .len = o->len,
        .payload = o->payload,
        .author = bundle->kind == DSDN_BUNDLE_AUTHORITY ? nobody : bundle->author,
        .outcome = DSDN_OUTCOME_NUMBER(batch->outcomes[op]),
        .code = DSDN_OUTCOME_CODE(batch->outcomes[op]),
        .bundle = e->bundle,
        .position = e->index,
        .transaction_id = bundle_id(batch, e->bundle),
    };
}

void event_place_json(struct dsdn_text *t, const struct shown *e)
{
    dsdn_text_member_decimal(t, "seq", e->seen.seq);
    dsdn_text_member_u64(t, "bundle", e->bundle);
    dsdn_text_member_u64(t, "event", e->index);
    dsdn_text_member_u64(t, "index", e->seen.index);
    dsdn_text_member_decimal(t, "ordinal", e->ordinal);
    dsdn_text_member_decimal(t, "time_ms", e->seen.time_ms);
    dsdn_text_member_string(t, "type", e->desc->name);
    dsdn_text_member_string(t, "family", e->desc->family);
    dsdn_text_member_u64(t, "version", e->seen.version);
    dsdn_text_key(t, "author");
    if (dsdn_zero32(e->seen.author))
        dsdn_text_string(t, "authority");
    else
        dsdn_text_hex(t, e->seen.author, 32);
    dsdn_text_member_string(t, "outcome", dsdn_outcome_name((uint8_t)e->seen.outcome));
    dsdn_text_key(t, "code");
    if (e->seen.code)
        dsdn_text_string(t, dsdn_code_name(e->catalogue, e->seen.code));
    else
        dsdn_text_null(t);
}

int event_json(struct dsdn_text *t, const struct shown *e, struct dsdn_error *error)
{
    event_place_json(t, e);
    dsdn_text_key(t, "payload");
    size_t begin = t->len;
    int rc = dsdn_json_write_payload(t, e->desc, e->seen.version, e->seen.payload, e->seen.len, error);
    if (!rc) names_member(t, begin, t->len, &(struct described){.fields = dsdn_event_fields(e->desc)});
    return rc;
}

void event_transaction_json(struct dsdn_text *t, const struct shown *e)
{
    dsdn_text_key(t, "transaction_id");
    if (e->seen.transaction_id)
        dsdn_text_hex(t, e->seen.transaction_id, 32);
    else
        dsdn_text_null(t);
}

const char *event_outcome(const struct dsdn_catalogue *catalogue, dsdn_outcome outcome, char out[EVENT_OUTCOME_CAP])
{
    const uint16_t code = DSDN_OUTCOME_CODE(outcome);
    (void)snprintf(out, EVENT_OUTCOME_CAP, "%s%s%s", dsdn_outcome_name(DSDN_OUTCOME_NUMBER(outcome)), code ? ":" : "",
                   code ? dsdn_code_name(catalogue, code) : "");
    return out;
}

const char *event_meaning(const struct dsdn_catalogue *catalogue, dsdn_outcome outcome)
{
    uint16_t code = DSDN_OUTCOME_CODE(outcome);
    for (const struct dsdn_code_name *c = NULL; code && (c = dsdn_code_next(catalogue, c));)
        if (c->code == code) return c->doc;
    return dsdn_outcome_doc(DSDN_OUTCOME_NUMBER(outcome));
}

int event_filter_open(struct event_filter *f, const struct dsdn_catalogue *catalogue, const char *text,
                      struct dsdn_error *error)
{
    struct dsdn_filter_names names = {f->outcomes, f->codes, DSDN_OUTCOME_CNT, 0};
    for (uint32_t i = 0; i < DSDN_OUTCOME_CNT; i++)
        f->outcomes[i] = (struct dsdn_filter_name){i, dsdn_outcome_name((uint8_t)i)};
    for (const struct dsdn_code_name *c = NULL; names.code_cnt < EVENT_CODES_MAX && (c = dsdn_code_next(catalogue, c));)
        f->codes[names.code_cnt++] = (struct dsdn_filter_name){c->code, c->name};
    f->filter = NULL;
    char in_hex[DSDN_FILTER_TEXT_MAX + 1];
    const int rc = address_expand("the expression", text, in_hex, sizeof in_hex, error);
    return rc ? rc : dsdn_filter_compile(in_hex, catalogue->events, &names, &f->filter, error);
}

void event_filter_close(struct event_filter *f)
{
    dsdn_filter_free(f->filter);
    f->filter = NULL;
}
