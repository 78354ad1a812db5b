#include "products/ledger/service/ledger_link.h"

#include "sinks/publish/batch_journal.h"

#include <stdio.h>

enum { PREFIX_LEN = 4, MARK = 0, MARK_LEN = 1 + 8, QUEUED_MAX = 4 << 20 };

/* ---- ending ---- */

void ledger_link_close(struct ledger_link *link)
{
    mux_close(link->stream);
    mux_link_close(link->mux);
    dsdn_buffer_free(&link->in);
    dsdn_buffer_free(&link->out);
    *link = (struct ledger_link){.use = link->use, .self = link->self};
}

void ledger_link_end(struct ledger_link *link, const char *why)
{
    char text[MUX_REASON_MAX + 1]; /* `why` may belong to the stream */
    if (!link->mux) return;
    (void)snprintf(text, sizeof text, "%s", why);
    mux_reset(link->stream, MUX_REFUSED, text);
    link->stream = NULL;
    ledger_link_close(link);
    link->use->ended(link->self, text);
}

static void on_ended(void *link, const char *why)
{
    ledger_link_end(link, why);
}

/* ---- sending ---- */

static void drop_front(struct dsdn_buffer *buffer, size_t len)
{
    buffer->len -= len;
    if (len) memmove(buffer->bytes, buffer->bytes + len, buffer->len);
}

void ledger_link_flush(struct ledger_link *link)
{
    if (!link->out.len) return;
    link->out_at += mux_write(link->stream, link->out.bytes + link->out_at, link->out.len - link->out_at);
    if (link->out_at < link->out.len / 2) return;
    drop_front(&link->out, link->out_at);
    link->out_at = 0;
}

static void put(struct ledger_link *link, struct dsdn_view message)
{
    uint8_t prefix[PREFIX_LEN];
    if (!link->stream) return;
    dsdn_store32(prefix, (uint32_t)message.len);
    if (dsdn_buffer_add(&link->out, prefix, sizeof prefix, NULL) ||
        dsdn_buffer_add(&link->out, message.bytes, message.len, NULL))
        ledger_link_end(link, "out of memory");
}

bool ledger_link_is_full(const struct ledger_link *link)
{
    return link->out.len - link->out_at >= QUEUED_MAX;
}

bool ledger_link_put_journal(struct ledger_link *link, const struct dsdn_batch_journal *journal,
                             uint64_t *sent)
{
    for (const struct dsdn_batch_record *r; (r = dsdn_batch_journal_after(journal, *sent));) {
        if (!link->stream || ledger_link_is_full(link)) return false;
        *sent = r->number;
        put(link, r->bytes);
    }
    return true;
}

/* Records wait for the mark behind them, so that both leave in one piece. */
void ledger_link_put_mark(struct ledger_link *link, uint64_t mark)
{
    uint8_t message[MARK_LEN] = {MARK};
    dsdn_store64(message + 1, mark);
    put(link, (struct dsdn_view){message, sizeof message});
    ledger_link_flush(link);
}

/* ---- receiving ---- */

/* It returns early if the link ends. */
static void hand_out(struct ledger_link *link)
{
    const uint8_t *mark = NULL;
    size_t at = 0;
    while (link->in.len - at >= PREFIX_LEN) {
        const struct dsdn_view message = {link->in.bytes + at + PREFIX_LEN, dsdn_load32(link->in.bytes + at)};
        if (!message.len || message.len > DSDN_BATCH_RECORD_MAX) {
            ledger_link_end(link, "a message has a wrong length");
            return;
        }
        if (link->in.len - at - PREFIX_LEN < message.len) break;
        at += PREFIX_LEN + message.len;
        if (message.len == MARK_LEN && message.bytes[0] == MARK)
            mark = message.bytes + 1;
        else if (link->use->record)
            link->use->record(link->self, message);
        else
            ledger_link_end(link, "a message is of an unknown kind");
        if (!link->stream) return;
    }
    const uint64_t number = mark ? dsdn_load64(mark) : 0;
    drop_front(&link->in, at);
    if (mark) link->use->mark(link->self, number);
}

static void on_stream(void *self, struct mux_stream *stream)
{
    struct ledger_link *link = self;
    const uint8_t *bytes;
    const size_t len = mux_peek(stream, &bytes);
    if (dsdn_buffer_add(&link->in, bytes, len, NULL)) {
        ledger_link_end(link, "out of memory");
        return;
    }
    mux_consume(stream, len);
    hand_out(link);
    if (!link->stream) return;
    if (mux_is_finished(stream))
        ledger_link_end(link, *mux_reason(stream) ? mux_reason(stream) : "the other end has closed the link");
    else
        ledger_link_flush(link);
}

/* ---- opening ---- */

struct mux_link_options ledger_link_options(struct ledger_link *link, uv_loop_t *loop, mux_accept_fn *accept)
{
    return (struct mux_link_options){.loop = loop,
                                     .streams_max = 1,
                                     .accept = accept,
                                     .silence_ms = LEDGER_LINK_SILENCE_MS,
                                     .prompt = true, /* the next turn may come after a slice of a block */
                                     .ended = on_ended,
                                     .self = link};
}

void ledger_link_head(const uint8_t genesis[32], uint64_t epoch, uint8_t head[LEDGER_LINK_HEAD_LEN])
{
    memcpy(head, genesis, 32);
    dsdn_store64(head + 32, epoch);
}

void ledger_link_attach(struct ledger_link *link, struct mux_stream *stream)
{
    link->stream = stream;
    mux_watch(stream, on_stream, link);
}
