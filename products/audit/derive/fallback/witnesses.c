#include "products/audit/derive/fallback/witnesses.h"

#include "net/clock.h"
#include "adapters/fallback/layer.h"
#include "products/audit/derive/celestia.h"
#include "log/typed.h"
#include "statemachine/replay.h"

enum {
    ASK_MS = 15000,
    PAUSE_MS = 5,
    SLOW_MS = 1000, /* for an answer: others have their turn before the next one */
    BUSY_MS = 200,
    BUSY_MAX = 300 /* times in a row */
};

struct member {
    enum { ASKED, DONE, LEFT_OUT } state; /* LEFT_OUT: why says why */
    bool heard, busy;
    uint64_t goal; /* batches that it had when it answered first: a log that grows is not read for ever */
    struct dsdn_error why;
};

struct reading {
    const struct audit_options *options;
    struct layer *layer;
    const struct dsdn_genesis *genesis;
    struct dsdn_store *store;
    struct dsdn_engine *engine; /* what was read, applied */
    uint64_t next;
    struct member members[LAYER_MEMBERS];
};

/* One question to one member, and its answer. */
static int ask(struct reading *r, uint32_t member, struct dsdn_answered *a, struct dsdn_error *error)
{
    struct dsdn_asked asked = {.ask = DSDN_ASK_READ, .from = r->next};
    uint8_t head[DSDN_WITNESS_ASK_LEN];
    struct dsdn_view frame;
    const char *why = NULL;
    uint32_t from;
    memcpy(asked.genesis, r->genesis->hash, 32);
    dsdn_asked_encode(&asked, head);
    int rc = layer_ask(r->layer, member, (struct dsdn_view){head, sizeof head}, (struct dsdn_view){NULL, 0}, ASK_MS, error);
    while (!rc && !layer_next(r->layer, &from, &frame, &why)) {
        if (options_stopped(r->options)) return dsdn_fail(error, DSDN_E_INTERRUPTED, "interrupted while reading a fallback layer");
        clock_sleep(PAUSE_MS);
    }
    if (!rc && why) rc = dsdn_fail(error, DSDN_E_IO, "%s", why);
    if (!rc) rc = dsdn_answered_decode(frame.bytes, frame.len, a, error);
    if (!rc && a->answer != DSDN_ANSWER_BATCHES && a->answer != DSDN_ANSWER_WAITS)
        rc = dsdn_fail(error, DSDN_E_IO, "%.*s", a->body.len < 200 ? (int)a->body.len : 200, (const char *)a->body.bytes);
    return rc;
}

/* ---- batches of one answer, as a log ---- */

struct items {
    struct dsdn_source source;
    struct dsdn_view left;
    uint64_t next;
};

static int item_next(struct dsdn_source *source, struct dsdn_buffer *buffer, struct dsdn_record *record, struct dsdn_error *error)
{
    struct items *items = (struct items *)source;
    struct dsdn_view certificate, batch;
    if (!dsdn_batches_next(&items->left, &certificate, &batch)) return DSDN_E_AGAIN;
    if (batch.len < DSDN_HEADER_LEN || !dsdn_batch_takeover(batch.bytes)) certificate.len = 0;
    buffer->len = 0;
    int rc = dsdn_buffer_reserve(buffer, batch.len + certificate.len + 1, error);
    if (!rc) rc = dsdn_buffer_add(buffer, batch.bytes, batch.len, error);
    if (!rc && certificate.len) rc = dsdn_buffer_add(buffer, certificate.bytes, certificate.len, error);
    *record = (struct dsdn_record){.sequence = items->next++,
                                   .batch = buffer->bytes,
                                   .len = batch.len,
                                   .certificate = {buffer->bytes + batch.len, certificate.len}};
    return rc;
}

static int append(void *self, const struct dsdn_engine *e, const struct dsdn_prepared *p, const struct dsdn_record *record,
                  struct dsdn_error *error)
{
    struct reading *r = self;
    uint32_t events = 0;
    (void)e;
    for (uint32_t i = 0; i < p->bundle_cnt; i++) events += p->bundles[i].bundle.event_count;
    int rc = dsdn_store_append_certified(r->store, record->certificate, record->batch, record->len, record->sequence,
                                         p->batch.hash, events, 0, error);
    r->next += !rc;
    return rc;
}

/* Anybody may call himself a member: what he gives counts when the authority signed it as what comes next. */
static int take(struct reading *r, struct dsdn_view batches, struct dsdn_error *error)
{
    static const struct dsdn_source_ops ops = {.next = item_next};
    struct items items = {.source = {.ops = &ops, .kind = "stream", .count = UINT64_MAX}, .left = batches, .next = r->next};
    struct dsdn_replay_options options = {.skip = DSDN_CHECK_EVENT_IDS,
                                          .interrupted = r->options->stop,
                                          .applied = append,
                                          .self = r};
    struct dsdn_replay_result result;
    return dsdn_replay(r->engine, &items.source, &options, &result, error);
}

/* ---- all of them ---- */

/* Reads from a member for as long as it has more, and answers soon.  An error is nobody's fault but ours. */
static int read_from(struct reading *r, uint32_t number, struct dsdn_error *error)
{
    struct member *m = &r->members[number];
    struct dsdn_answered a;
    m->busy = false;
    while (m->state == ASKED && !m->busy) {
        uint64_t before = r->next, begun = clock_ticks();
        int rc = ask(r, number, &a, &m->why);
        m->busy = !rc && a.answer == DSDN_ANSWER_WAITS;
        if (!rc && !m->heard) m->heard = true, m->goal = a.next;
        if (!rc && !m->busy) rc = take(r, a.body, &m->why);
        if (rc == DSDN_E_INTERRUPTED || rc == DSDN_E_UPGRADE_REQUIRED || rc == DSDN_E_NO_MEMORY || rc == DSDN_E_NO_SPACE)
            return *error = m->why, rc;
        if (rc)
            m->state = LEFT_OUT;
        else if (!m->busy && (r->next == before || r->next >= m->goal))
            m->state = DONE;
        if (clock_ticks() - begun > SLOW_MS) return DSDN_OK;
    }
    return DSDN_OK;
}

/* Each member is asked until it has no more.  One that is away, slow or wrong costs nothing but what it has alone. */
static int read_all(struct reading *r, bool quiet, struct dsdn_error *error)
{
    uint32_t cnt = layer_members(r->layer), busy = 0, heard = 0;
    for (bool open = true; open && busy < BUSY_MAX;) {
        uint64_t before = r->next;
        open = false;
        for (uint32_t i = 0; i < cnt; i++) {
            int rc = read_from(r, i, error);
            if (rc) return rc;
            open = open || r->members[i].state == ASKED;
        }
        busy = r->next > before ? 0 : busy + 1;
        if (open && busy) clock_sleep(BUSY_MS);
    }
    for (uint32_t i = 0; i < cnt; i++) heard += r->members[i].state == DONE;
    for (uint32_t i = 0; i < cnt; i++) {
        struct member *m = &r->members[i];
        if (m->state == DONE) continue;
        if (m->state == ASKED) dsdn_fail(&m->why, DSDN_E_IO, "still busy after %d requests", BUSY_MAX);
        if (!heard && !r->next)
            return dsdn_fail(error, m->why.code, "%s: %.400s", layer_member(r->layer, i), m->why.message);
        /* It may be the member's word. */
        m->why.message[dsdn_shown(m->why.message, strlen(m->why.message))] = 0;
        if (!quiet) fprintf(r->options->err, "dsdn-replay: skipping %s: %s\n", layer_member(r->layer, i), m->why.message);
    }
    return DSDN_OK;
}

int witnesses_open(struct input *in, const struct dsdn_genesis *genesis, struct dsdn_error *error)
{
    const struct audit_options *options = in->options;
    struct dsdn_store_options write = {.write = true};
    struct reading r = {.options = options, .genesis = genesis};
    int rc = layer_open(in->name, &r.layer, error);
    if (!rc)
        rc = dsdn_store_create(in->dir, &write, (struct dsdn_view){genesis->bytes, genesis->len}, genesis->hash, NULL, error);
    if (!rc) rc = dsdn_store_open(in->dir, &write, &r.store, NULL, error);
    if (!rc) rc = catalogue_check(genesis, error);
    if (!rc) rc = dsdn_engine_new(catalogue_of_genesis(genesis), NULL, &r.engine, error);
    if (!rc) rc = dsdn_engine_genesis(r.engine, genesis->bytes, genesis->len, error);
    if (!rc) rc = read_all(&r, options->quiet, error);
    if (!rc) rc = dsdn_store_sync(r.store, error);
    if (r.store) dsdn_store_close(r.store);
    dsdn_engine_free(r.engine);
    layer_close(r.layer);
    return rc;
}
