#include "services/ledger/ledger_standby.h"

#include "net/backoff.h"
#include "net/rpc/resolve.h"
#include "services/ledger/ledger.h"
#include "sinks/publish/batch_journal.h"

#include <stdio.h>

enum { IDLE_ROUND_MS = 200, SILENT_MS = 1000, REDIAL_FIRST_MS = 50, REDIAL_MAX_MS = 500, PASSING_MS = 3000 };

static const struct dsdn_sys_row_head *head_of(const struct coordinator *c)
{
    return dsdn_head(host_state(&c->host));
}

/* ---- rounds ---- */

static void send_round(struct coordinator *c)
{
    struct ledger_standby *s = &c->ledger->standby;
    struct ledger_standby_progress *p = &s->progress;
    const struct dsdn_batch_record *record;
    while (s->link.stream && !ledger_link_is_full(&s->link) &&
           (record = dsdn_batch_journal_after(ledger_journal(c), p->sent))) {
        p->sent = record->number;
        ledger_link_put(&s->link, record->bytes);
    }
    if (!s->link.stream) return;
    if (p->backlog == UINT64_MAX && !dsdn_batch_journal_after(ledger_journal(c), p->sent))
        p->backlog = p->sent;
    p->round_ms = clock_ticks();
    if (!p->awaited_ms) {
        p->awaited = p->sent;
        p->awaited_ms = p->round_ms;
    }
    ledger_link_put_mark(&s->link, p->sent);
    if (s->link.mux) mux_link_flush(s->link.mux);
}

void ledger_standby_send(struct coordinator *c)
{
    const struct ledger_standby *s = &c->ledger->standby;
    if (s->progress.is_welcome && !ledger_link_is_full(&s->link) &&
        dsdn_batch_journal_after(ledger_journal(c), s->progress.sent))
        send_round(c);
}

static void on_mark(void *self, uint64_t mark)
{
    struct coordinator *c = self;
    struct ledger_standby *s = &c->ledger->standby;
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
    dsdn_line(c->lines, DSDN_INFO, "standby", "the standby at %s has caught up", c->options->standby_address);
}

bool ledger_standby_synced(const struct coordinator *c, uint64_t *number)
{
    const struct ledger_standby *s = &c->ledger->standby;
    const struct ledger_standby_progress *p = &s->progress;
    *number = p->acknowledged;
    return p->has_caught_up && dsdn_equal32(s->key, head_of(c)->next_authority) &&
           (!p->awaited_ms || clock_ticks() - p->awaited_ms < SILENT_MS);
}

/* ---- dialling ---- */

static void on_ended(void *self, const char *why)
{
    struct coordinator *c = self;
    struct ledger_standby *s = &c->ledger->standby;
    char text[sizeof s->trouble.message];
    s->progress = (struct ledger_standby_progress){0};
    s->backoff_ms = backoff_next(s->backoff_ms, REDIAL_FIRST_MS, REDIAL_MAX_MS);
    s->dial_ms = clock_ticks() + s->backoff_ms;
    (void)snprintf(text, sizeof text,
                   "no link to the standby at %.100s, so no preconfirmations are given: %.200s",
                   c->options->standby_address, why);
    dsdn_trouble_on(
        c->lines, &s->trouble, "standby", text,
        "check that it runs with --standby-listen and the key that the log names, and read its log output");
}

static void dial(struct coordinator *c)
{
    struct ledger_standby *s = &c->ledger->standby;
    const struct mux_link_options options = ledger_link_options(&s->link, &c->host.loop.uv, NULL);
    struct mux_target target = {
        .address = c->options->standby_address, .identity = s->identity, .dialer = s->dialer};
    uint8_t head[LEDGER_LINK_HEAD_LEN];
    memcpy(s->key, head_of(c)->next_authority, 32);
    memcpy(target.key, s->key, 32);
    ledger_link_head(c->genesis.hash, head_of(c)->next_epoch, head);
    s->link.mux = mux_link_dial(&options, &target);
    struct mux_stream *stream =
        s->link.mux ? mux_link_open(s->link.mux, LEDGER_LINK_KIND, head, sizeof head) : NULL;
    if (stream)
        ledger_link_attach(&s->link, stream);
    else
        ledger_link_end(&s->link, "out of memory");
}

/* A sequencer that has lost its data, or cannot read its own log, must not keep the standby from taking
 * over. */
static bool needs_link(const struct coordinator *c)
{
    struct dsdn_publisher_status publisher;
    dsdn_publisher_status(c->publisher, &publisher);
    return c->ledger->keys.role == LEDGER_SEQUENCER && !dsdn_zero32(head_of(c)->next_authority) &&
           publisher.state != DSDN_PUBLISHER_FRESH_LOCK && publisher.state != DSDN_PUBLISHER_HALTED;
}

void ledger_standby_turn(struct coordinator *c)
{
    struct ledger_standby *s = &c->ledger->standby;
    uint64_t number;
    if (!s->identity) return;
    const bool is_needed = needs_link(c);
    if (!is_needed || !dsdn_equal32(s->key, head_of(c)->next_authority)) {
        ledger_link_close(&s->link);
        s->progress = (struct ledger_standby_progress){0};
    }
    if (!is_needed || ledger_standby_synced(c, &number)) dsdn_trouble_off(c->lines, &s->trouble, "standby");
    if (is_needed && !s->link.mux && clock_ticks() >= s->dial_ms) dial(c);
    ledger_standby_send(c);
    if (s->progress.is_welcome && !ledger_link_is_full(&s->link) &&
        clock_ticks() - s->progress.round_ms >= IDLE_ROUND_MS)
        send_round(c);
}

int ledger_standby_open(struct coordinator *c, struct dsdn_error *error)
{
    static const struct ledger_link_use use = {.mark = on_mark, .ended = on_ended};
    struct ledger_standby *s = &c->ledger->standby;
    const char *address = c->options->standby_address;
    char host[256], port[8];
    if (!address) return DSDN_OK;
    if (!dsdn_resolve_split(address, host, port))
        return dsdn_fail(error, DSDN_E_USAGE,
                         "--standby-address must be HOST:PORT, as in the standby's --standby-listen");
    s->link = (struct ledger_link){.use = &use, .self = c};
    s->trouble.passing_ms = PASSING_MS;
    s->dialer = dialer_new(1u << WAY_TCP);
    const int rc =
        s->dialer ? ledger_journal_open(c, error) : dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
    return rc ? rc : identity_new(&c->key, IDENTITY_NO_EXPIRY, &s->identity, error);
}

void ledger_standby_close(struct ledger_standby *s)
{
    ledger_link_close(&s->link);
    dialer_free(s->dialer);
    identity_free(s->identity);
}

/* ---- telling the operator ---- */

/* False: this process is not meant to have a link in its present role. */
static bool look_at_link(const struct coordinator *c, bool *is_up)
{
    uint64_t number;
    const bool is_standby = c->ledger->keys.role == LEDGER_STANDBY;
    *is_up = is_standby ? c->ledger->takeover.link.stream != NULL : ledger_standby_synced(c, &number);
    if (is_standby) return c->options->standby_listen != NULL;
    return c->ledger->keys.role == LEDGER_SEQUENCER && c->options->standby_address;
}

void ledger_standby_status(const struct coordinator *c, struct dsdn_text *t)
{
    bool is_up;
    if (!look_at_link(c, &is_up)) return;
    dsdn_text_key(t, "standby_linked");
    dsdn_text_bool(t, is_up);
}

void ledger_standby_metrics(const struct coordinator *c, struct dsdn_text *t)
{
    bool is_up;
    if (!look_at_link(c, &is_up)) return;
    dsdn_text_format(t,
                     "# TYPE dsdn_ledger_standby_linked gauge\n"
                     "# HELP dsdn_ledger_standby_linked 1 if the standby gets the sequencer's journal\n"
                     "dsdn_ledger_standby_linked %d\n",
                     is_up);
}
