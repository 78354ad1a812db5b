#include "services/mirror/publisher.h"

#include "net/clock.h"
#include "statemachine/settled.h"

enum { SLICE_MS = 1000, VERIFY_MS = 1000, BODY_MAX = 8 << 20 };

static const struct dsdn_sys_row_head *head_of(const struct publisher *p)
{
    return dsdn_head(dsdn_engine_state(p->feed.engine));
}

/* Waits for the server, and records that it has everything up to at.link. */
static int finish(struct publisher *p, struct dsdn_error *error)
{
    int rc = nats_stream_drain(&p->stream, error);
    if (!rc && p->sending && p->at.link == p->stream.last) rc = publisher_mark(p, false, error);
    if (rc) return rc;
    p->acknowledged = p->stream.last;
    p->counts.next = head_of(p)->sequence;
    p->counts.time_ms = head_of(p)->time_ms;
    return DSDN_OK;
}

static int begin(struct publisher *p, struct dsdn_error *error)
{
    if (!p->body.max) dsdn_text_init(&p->body, BODY_MAX, 0);
    int rc = publisher_resume(p, error);
    if (!rc) rc = publisher_mark(p, true, error);
    if (!rc && p->at.kind == NATS_STATE_ROW) rc = publish_state(p, error);
    if (!rc && p->at.kind == NATS_ROLLBACK) rc = publish_rollback(p, error);
    if (!rc) rc = finish(p, error);
    p->begun = !rc;
    return rc;
}

/* The batches below *end may be published.  An archive and a log without a DA layer have no record of what is settled. */
static int find_end(struct publisher *p, uint64_t *end, struct dsdn_error *error)
{
    *end = UINT64_MAX;
    if (p->unsettled || !p->feed.store || !p->feed.genesis.event.da_chain_id.len) return DSDN_OK;
    *end = p->settled;
    int rc = p->store ? DSDN_OK : dsdn_settled_read(p->path, end, error);
    p->none_settled = !p->store && !*end;
    return rc;
}

static int on_batch(void *self, const struct dsdn_engine *e, const struct dsdn_prepared *batch, const struct dsdn_record *record,
                    struct dsdn_error *error)
{
    struct publisher *p = self;
    (void)e, (void)record;
    int rc = publish_batch(p, batch, error);
    if (rc || clock_ticks() < p->slice_end_ms) return rc;
    p->caught_up = false;
    return dsdn_fail(error, DSDN_E_INTERRUPTED, "the step has used its time");
}

static int advance(struct publisher *p, struct dsdn_error *error)
{
    uint64_t end;
    p->stream.advice = NULL;
    p->caught_up = true;
    int rc = find_end(p, &end, error);
    if (rc || end <= head_of(p)->sequence) return rc;
    p->slice_end_ms = clock_ticks() + SLICE_MS;
    rc = feed_apply(&p->feed, end, on_batch, p, error);
    if (rc == DSDN_E_INTERRUPTED) p->caught_up = false;
    if (rc != DSDN_E_AGAIN && rc != DSDN_E_LOCKED) p->stream.advice = NULL; /* the log has failed, not the stream */
    return rc && rc != DSDN_E_INTERRUPTED ? rc : finish(p, error);
}

int publisher_step(struct publisher *p, struct dsdn_error *error)
{
    int rc = p->begun ? DSDN_OK : begin(p, error);
    if (!rc) rc = advance(p, error);
    if (rc || clock_ticks() - p->verified_ms < VERIFY_MS) return rc;
    p->verified_ms = clock_ticks();
    return nats_stream_verify(&p->stream, error);
}

void publisher_disconnect(struct publisher *p)
{
    nats_stream_close(&p->stream);
    feed_suspend(&p->feed);
    p->begun = p->caught_up = p->sending = false;
}

void publisher_free(struct publisher *p)
{
    nats_stream_close(&p->stream);
    feed_close(&p->feed);
    dsdn_text_free(&p->body);
}
