/* tails_recover.c: fences the tail of another run, and repeats the writes that only that has.
 *
 * Anybody does so before a takeover.  A gateway also does so by itself for a bucket that names it as the
 * writer, because its spool may be new, or may have been put back from a backup.  Nothing is recorded: a
 * recovery that is interrupted begins again, and passes over what the spool or the head has by then. */
#include "products/storage/buckets/tails_private.h"

#include <sodium.h>
#include <stdlib.h>

enum {
    READERS_MAX = 16,     /* each may hold a whole write in memory */
    STEP_BYTES = 8 << 20, /* that one step reads */
    RETRY_MS = 5000,      /* after a failure of the spool */
    HOLD_MS = 5000,       /* for which a caller that has stopped asking keeps the bucket from being served */
};

struct tail_recovery {
    struct bucket_tail tail;
    struct tail_reader *reader; /* NULL: it waits for its turn, or has ended */
    struct dsdn_text whole;
    uint64_t after; /* the head or the spool has the transactions up to this serial */
    uint64_t retry_ms, asked_ms;
    bool is_done;
    struct dsdn_error state; /* until then: AGAIN, or why it does not get on */
};

static void close_reader(struct bucket *b)
{
    struct tail_recovery *r = b->tailing.recovery;
    b->space->tail_readers -= r->reader != nullptr;
    tail_reader_close(r->reader);
    r->reader = nullptr;
    dsdn_text_free(&r->whole);
    r->whole = (struct dsdn_text){};
}

void tail_recovery_free(struct bucket *b)
{
    if (!b->tailing.recovery) return;
    close_reader(b);
    free(b->tailing.recovery);
    b->tailing.recovery = nullptr;
}

static bool has_foreign_tail(const struct bucket *b)
{
    return b->settings.tail.origin && b->settings.tail.origin != b->space->origins[0];
}

static bool is_ours_to_recover(const struct bucket *b)
{
    const struct space *s = b->space;
    return s->options.claims && has_foreign_tail(b) && !space_names_other_writer(s, &b->settings);
}

/* The spool then has all of the tail, unless it is an old copy.  So the bucket does not depend on the nodes.
 */
static bool is_of_this_spool(const struct bucket *b)
{
    return space_has_origin(b->space, b->settings.tail.origin);
}

static uint64_t last_known_serial(const struct bucket *b)
{
    uint64_t serial = b->settings.tail.through;
    for (const struct transaction *t = b->unpublished; t; t = t->next)
        if (t->source_origin == b->settings.tail.origin && t->source_serial > serial)
            serial = t->source_serial;
    return serial;
}

/* In an outage, a gateway may write on top of its own spool.  The unconfirmed end of its old tail would then
 * come after later writes. */
static bool is_overtaken(const struct bucket *b)
{
    return is_of_this_spool(b) && b->tailing.has_written;
}

static int open_reader(struct bucket *b, struct dsdn_error *error)
{
    struct space *s = b->space;
    struct tail_recovery *r = b->tailing.recovery;
    uint8_t secret[32];
    if (!s->options.remote->tails) return dsdn_fail(error, DSDN_E_IO, "this program cannot ask nodes for it");
    if (s->tail_readers == READERS_MAX) return DSDN_E_AGAIN;
    tails_secret(s, secret);
    r->reader = tail_reader_open(s->options.remote->tails, secret, &r->tail.place);
    sodium_memzero(secret, sizeof secret);
    if (!r->reader) return tails_fail_memory(error);
    if (s->options.accepts_loss || is_of_this_spool(b)) tail_reader_accept_loss(r->reader);
    r->after = last_known_serial(b);
    s->tail_readers++;
    s->changed = true; /* the caller's loop has to give the remote a turn */
    return DSDN_OK;
}

/* After a failure of ours the record is gone, so the next try reads from the start. */
static int take_record(struct bucket *b, struct dsdn_view record, struct dsdn_error *error)
{
    struct tail_recovery *r = b->tailing.recovery;
    bool is_complete;
    int rc = tail_gather(&r->whole, record, &is_complete, error);
    if (!rc && is_complete) rc = tail_adopt(b, &r->whole, r->after, error);
    if (!rc) return DSDN_OK;
    close_reader(b);
    r->retry_ms = b->space->now_ms + RETRY_MS;
    return rc;
}

static int read_some(struct bucket *b, struct dsdn_error *error)
{
    struct tail_recovery *r = b->tailing.recovery;
    struct dsdn_view record;
    int rc = r->reader ? DSDN_OK : open_reader(b, error);
    for (size_t bytes = 0; !rc; bytes += record.len) {
        if (bytes >= STEP_BYTES) return space_yield(b->space, "reading", error);
        rc = tail_read(r->reader, b->space->now_ms, &record, error);
        if (rc || !record.bytes) break;
        b->space->upkeep_work++;
        rc = take_record(b, record, error);
    }
    if (rc != DSDN_E_NOT_FOUND && rc != DSDN_E_IO) return rc;
    close_reader(b); /* other buckets get their turn */
    r->retry_ms = b->space->now_ms + RETRY_MS;
    return rc;
}

static void advance(struct bucket *b)
{
    struct tail_recovery *r = b->tailing.recovery;
    struct dsdn_error why = DSDN_ERROR_INIT;
    if (r->is_done || b->space->now_ms < r->retry_ms) return;
    int rc = is_overtaken(b) ? DSDN_OK : read_some(b, &why);
    if (rc == DSDN_E_AGAIN) return;
    b->space->changed = true;
    r->is_done = !rc;
    b->tailing.has_read |= !rc;
    if (rc)
        dsdn_fail(
            &r->state, DSDN_E_IO,
            "cannot recover the last writes that %.40s confirmed for bucket %s; try again when its nodes are back, or give "
            "those writes up with --accept-loss: %s",
            b->settings.writer.name, b->settings.name, why.message);
    else
        close_reader(b);
}

/* It is for the tail that the settings name now. */
static int begin(struct bucket *b, struct dsdn_error *error)
{
    struct tail_recovery *r = b->tailing.recovery;
    if (r && !tails_is_same(&r->tail.place, &b->settings.tail.place)) tail_recovery_free(b);
    if (b->tailing.recovery) return DSDN_OK;
    if (!(r = b->tailing.recovery = calloc(1, sizeof *r))) return tails_fail_memory(error);
    r->tail = b->settings.tail;
    b->space->changed = true;
    dsdn_fail(&r->state, DSDN_E_AGAIN, "reading the last writes to bucket %s from the nodes",
              b->settings.name);
    return DSDN_OK;
}

static int report(const struct tail_recovery *r, struct dsdn_error *error)
{
    if (r->is_done) return DSDN_OK;
    if (error) *error = r->state;
    return r->state.code;
}

int tails_recover(struct bucket *b, struct dsdn_error *error)
{
    if (!has_foreign_tail(b)) return DSDN_OK;
    int rc = begin(b, error);
    if (rc) return rc;
    b->tailing.recovery->asked_ms = b->space->now_ms;
    return report(b->tailing.recovery, error);
}

int tails_check_recovered(struct bucket *b, struct dsdn_error *error)
{
    struct space *s = b->space;
    if (!b->ours || !space_writes(s) || !s->options.claims) return DSDN_OK;
    /* Until its commit, the bucket may show a repeated write in place of a later one that the head has. */
    if (b->tailing.adopted && !b->tailing.recovery) {
        if (b->wanted < s->serial) b->wanted = s->serial;
        return dsdn_fail(error, DSDN_E_AGAIN, "committing the recovered writes to bucket %s",
                         b->settings.name);
    }
    if (is_ours_to_recover(b) && is_of_this_spool(b) && !b->tailing.adopted && !space_log(s).live)
        return DSDN_OK;
    int rc = is_ours_to_recover(b) ? begin(b, error) : DSDN_OK;
    if (rc || !b->tailing.recovery) return rc;
    rc = report(b->tailing.recovery, error);
    return rc ? rc : dsdn_fail(error, DSDN_E_AGAIN, "taking over bucket %s", b->settings.name);
}

void tail_recovery_step(struct bucket *b)
{
    struct space *s = b->space;
    const bool is_ours = is_ours_to_recover(b);
    struct tail_recovery *r = b->tailing.recovery;
    if (r && (!tails_is_same(&r->tail.place, &b->settings.tail.place) ||
              (!is_ours && r->is_done && s->now_ms - r->asked_ms > HOLD_MS))) {
        tail_recovery_free(b);
        s->changed = true;
    }
    if (is_ours && space_log(s).live) (void)begin(b, nullptr);
    if (!(r = b->tailing.recovery)) return;
    advance(b);
    if (!is_ours || !r->is_done) return;
    /* An idle bucket then depends on no node's tail. */
    if (write_tail(b, nullptr, nullptr, &r->state)) return;
    if (b->tailing.adopted) b->wanted = s->serial;
    tail_recovery_free(b);
    s->changed = true;
}

const struct dsdn_error *tail_recovery_failure(const struct bucket *b)
{
    const struct tail_recovery *r = b->tailing.recovery;
    return r && !r->is_done && r->state.code != DSDN_E_AGAIN ? &r->state : nullptr;
}
