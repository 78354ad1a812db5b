/* event.h: one event of an applied batch, as people and programs are shown it, and which of them they want to
 * see. */
#ifndef DSDN_VIEWS_EVENT_H
#define DSDN_VIEWS_EVENT_H

#include "log/filter.h"
#include "log/json.h"
#include "statemachine/prepare.h"

/* An event and its place. */
struct shown {
    const struct dsdn_catalogue *catalogue;
    const struct dsdn_prepared *batch;
    const struct dsdn_event_desc *desc;
    struct dsdn_filter_event seen;
    uint32_t bundle, index; /* in the batch; in the bundle */
    uint64_t ordinal;       /* in the log */
};

/* event_show describes event `op` of an applied batch, whose first event has the ordinal `first`. */
void event_show(struct shown *e, const struct dsdn_catalogue *catalogue, const struct dsdn_prepared *batch,
                uint32_t op, uint64_t first);

/* event_json writes the members of an event into an open object: place, time, type, author, outcome, payload;
 * event_place_json the same without the payload. */
int event_json(struct dsdn_text *t, const struct shown *e, struct dsdn_error *error);
void event_place_json(struct dsdn_text *t, const struct shown *e);

/* bundle_id is the ID that `dsdn` prints for a bundle.  NULL for the authority's own bundles, and if the batch was prepared
 * without DSDN_CHECK_EVENT_IDS. */
static inline const uint8_t *bundle_id(const struct dsdn_prepared *batch, uint32_t bundle)
{
    const struct dsdn_prepared_bundle *b = &batch->bundles[bundle];
    return batch->checked & DSDN_CHECK_EVENT_IDS && b->bundle.kind != DSDN_BUNDLE_AUTHORITY ? b->message : NULL;
}
/* event_transaction_json writes it as the member "transaction_id". */
void event_transaction_json(struct dsdn_text *t, const struct shown *e);

/* event_outcome writes "OK" or "PRECONDITION:NODE_UNKNOWN", and returns `out`. */
#define EVENT_OUTCOME_CAP 128u
const char *event_outcome(const struct dsdn_catalogue *catalogue, dsdn_outcome outcome, char out[EVENT_OUTCOME_CAP]);

/* event_meaning says what an outcome means, in a sentence. */
const char *event_meaning(const struct dsdn_catalogue *catalogue, dsdn_outcome outcome);

/* An expression of log/filter.h with the catalogue's names of outcomes and codes. */
#define EVENT_CODES_MAX 1024u
struct event_filter {
    struct dsdn_filter *filter; /* NULL: every event */
    struct dsdn_filter_name outcomes[DSDN_OUTCOME_CNT], codes[EVENT_CODES_MAX];
};

/* event_filter_open compiles text, as dsdn_filter_compile does, and takes an address for a key.  The struct
 * stays where it is until it is closed. */
int event_filter_open(struct event_filter *f, const struct dsdn_catalogue *catalogue, const char *text,
                      struct dsdn_error *error);
void event_filter_close(struct event_filter *f);

#endif
