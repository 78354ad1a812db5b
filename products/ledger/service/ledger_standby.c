#include "products/ledger/service/ledger_standby.h"

#include "net/backoff.h"
#include "net/rpc/resolve.h"
#include "products/ledger/service/ledger.h"
#include "sinks/publish/batch_journal.h"

#include <stdio.h>

enum { IDLE_ROUND_MS = 200, SILENT_MS = 1000, REDIAL_FIRST_MS = 50, REDIAL_MAX_MS = 500, PASSING_MS = 3000 };

static const struct dsdn_sys_row_head *head_of(const struct ledger *l)
{
    return dsdn_head(host_state(&l->seq.host));
}

/* ---- rounds ---- */

static void send_round(struct ledger *l)
{
    struct ledger_standby *s = &l->standby;
    struct ledger_standby_progress *p = &s->progress;
    const bool is_whole = ledger_link_put_journal(&s->link, ledger_journal(l), &p->sent);
    if (!s->link.stream) return;
    if (p->backlog == UINT64_MAX && is_whole) p->backlog = p->sent;
    p->round_ms = clock_ticks();
    if (!p->awaited_ms) {
        p->awaited = p->sent;
        p->awaited_ms = p->round_ms;
    }
    ledger_link_put_mark(&s->link, p->sent);
    if (s->link.mux) mux_link_flush(s->link.mux);
}

void ledger_standby_send(struct ledger *l)
{
    const struct ledger_standby *s = &l->standby;
    if (s->progress.is_welcome && !ledger_link_is_full(&s->link) &&
        dsdn_batch_journal_after(ledger_journal(l), s->progress.sent))
        send_round(l);
}

static void on_mark(void *self, uint64_t mark)
{
    struct ledger *l = self;
    struct ledger_standby *s = &l->standby;
    struct ledger_standby_progress *p = &s->progress;
    if (mark < p->acknowledged || mark > p->sent) {
        ledger_link_end(&s->link, "the standby has acknowledged what was not sent");
        return;
    }
    if (!p->is_welcome) {
        p->is_welcome = true;
        p->backlog = UINT64_MAX;
        return;
    }
    p->acknowledged = mark;
    if (mark >= p->awaited) {
        p->awaited = p->sent;
        p->awaited_ms = mark < p->sent ? clock_ticks() : 0;
    }
    if (p->has_caught_up || mark < p->backlog) return;
    p->has_caught_up = true;
    s->backoff_ms = 0;
    dsdn_line(l->seq.lines, DSDN_INFO, "standby", "the standby at %s has caught up",
              l->seq.options->standby_address);
}

bool ledger_standby_synced(const struct ledger *l, uint64_t *number)
{
    const struct ledger_standby *s = &l->standby;
    const struct ledger_standby_progress *p = &s->progress;
    *number = p->acknowledged;
    return p->has_caught_up && dsdn_equal32(s->key, head_of(l)->next_authority) &&
           (!p->awaited_ms || clock_ticks() - p->awaited_ms < SILENT_MS);
}

/* ---- dialling ---- */

static void on_ended(void *self, const char *why)
{
    struct ledger *l = self;
    struct ledger_standby *s = &l->standby;
    char text[sizeof s->trouble.message];
    s->progress = (struct ledger_standby_progress){0};
    s->backoff_ms = backoff_next(s->backoff_ms, REDIAL_FIRST_MS, REDIAL_MAX_MS);
    s->dial_ms = clock_ticks() + s->backoff_ms;
    (void)snprintf(text, sizeof text,
                   "no link to the standby at %.100s, so no preconfirmations are given: %.200s",
                   l->seq.options->standby_address, why);
    dsdn_trouble_on(
        l->seq.lines, &s->trouble, "standby", text,
        "check that it runs with --standby-listen and the key that the log names, and read its log output");
}

void ledger_standby_dial(struct ledger *l, struct ledger_link *link, uint64_t epoch)
{
    const struct ledger_standby *s = &l->standby;
    const struct mux_link_options options = ledger_link_options(link, &l->seq.host.loop.uv, NULL);
    struct mux_target target = {
        .address = l->seq.options->standby_address, .identity = s->identity, .dialer = s->dialer};
    uint8_t head[LEDGER_LINK_HEAD_LEN];
    memcpy(target.key, head_of(l)->next_authority, 32);
    ledger_link_head(l->seq.genesis.hash, epoch, head);
    link->mux = mux_link_dial(&options, &target);
    struct mux_stream *stream =
        link->mux ? mux_link_open(link->mux, LEDGER_LINK_KIND, head, sizeof head) : NULL;
    if (stream)
        ledger_link_attach(link, stream);
    else
        ledger_link_end(link, "out of memory");
}

/* A sequencer that has lost its data, or cannot read its own log, must not keep the standby from taking
 * over.  The first begins no recall while it waits for its fresh lock. */
static bool needs_link(const struct ledger *l)
{
    struct dsdn_publisher_status publisher;
    dsdn_publisher_status(l->seq.publisher, &publisher);
    return l->keys.role == LEDGER_SEQUENCER && !dsdn_zero32(head_of(l)->next_authority) &&
           l->recall.phase == LEDGER_RECALL_OVER && publisher.state != DSDN_PUBLISHER_HALTED;
}

void ledger_standby_turn(struct ledger *l)
{
    struct ledger_standby *s = &l->standby;
    uint64_t number;
    if (!s->identity) return;
    const bool is_needed = needs_link(l);
    if (!is_needed || !dsdn_equal32(s->key, head_of(l)->next_authority)) {
        ledger_link_close(&s->link);
        s->progress = (struct ledger_standby_progress){0};
    }
    if (!is_needed || ledger_standby_synced(l, &number))
        dsdn_trouble_off(l->seq.lines, &s->trouble, "standby");
    if (is_needed && !s->link.mux && clock_ticks() >= s->dial_ms) {
        memcpy(s->key, head_of(l)->next_authority, 32);
        ledger_standby_dial(l, &s->link, head_of(l)->next_epoch);
    }
    ledger_standby_send(l);
    if (s->progress.has_caught_up && ledger_staleness(l)) return;
    if (s->progress.is_welcome && !ledger_link_is_full(&s->link) &&
        clock_ticks() - s->progress.round_ms >= IDLE_ROUND_MS)
        send_round(l);
}

/* A standby whose link has failed is not waited for until it has caught up again. */
bool ledger_standby_lacks_submission(void *self)
{
    struct ledger *l = self;
    struct ledger_standby *s = &l->standby;
    if (!s->identity || dsdn_submitter_state(l->seq.submitter)->phase != DSDN_SUBMIT_READY) return false;
    if (!s->held) {
        s->held = dsdn_batch_journal_end(ledger_journal(l));
        s->held_ms = clock_ticks();
    }
    if (needs_link(l) && !s->backoff_ms && s->progress.acknowledged < s->held &&
        clock_ticks() - s->held_ms < SILENT_MS)
        return true;
    s->held = 0;
    return false;
}

int ledger_standby_open(struct ledger *l, struct dsdn_error *error)
{
    static const struct ledger_link_use use = {.mark = on_mark, .ended = on_ended};
    struct ledger_standby *s = &l->standby;
    const char *address = l->seq.options->standby_address;
    char host[256], port[8];
    if (!address) return DSDN_OK;
    if (!dsdn_resolve_split(address, host, port))
        return dsdn_fail(error, DSDN_E_USAGE,
                         "--standby-address must be HOST:PORT, as in the standby's --standby-listen");
    s->link = (struct ledger_link){.use = &use, .self = l};
    s->trouble.passing_ms = PASSING_MS;
    s->dialer = dialer_new(1u << WAY_TCP);
    const int rc =
        s->dialer ? ledger_journal_open(l, error) : dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
    return rc ? rc : identity_new(&l->seq.key, IDENTITY_NO_EXPIRY, &s->identity, error);
}

void ledger_standby_close(struct ledger_standby *s)
{
    ledger_link_close(&s->link);
    dialer_free(s->dialer);
    identity_free(s->identity);
}

/* ---- telling the operator ---- */

/* False: this process is not meant to have a link in its present role. */
static bool look_at_link(const struct ledger *l, bool *is_up)
{
    uint64_t number;
    const bool is_standby = l->keys.role == LEDGER_STANDBY;
    *is_up = is_standby ? l->takeover.link.stream != NULL : ledger_standby_synced(l, &number);
    if (is_standby) return l->seq.options->standby_listen != NULL;
    return l->keys.role == LEDGER_SEQUENCER && l->seq.options->standby_address;
}

void ledger_standby_status(const struct ledger *l, struct dsdn_text *t)
{
    bool is_up;
    if (!look_at_link(l, &is_up)) return;
    dsdn_text_key(t, "standby_linked");
    dsdn_text_bool(t, is_up);
}

void ledger_standby_metrics(const struct ledger *l, struct dsdn_text *t)
{
    bool is_up;
    if (!look_at_link(l, &is_up)) return;
    dsdn_text_format(t,
                     "# TYPE dsdn_ledger_standby_linked gauge\n"
                     "# HELP dsdn_ledger_standby_linked 1 if the standby gets the sequencer's journal\n"
                     "dsdn_ledger_standby_linked %d\n",
                     is_up);
}
