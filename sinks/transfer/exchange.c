#include "sinks/transfer/exchange.h"

_Static_assert(DSDN_CARRY_MESSAGE_MAX == DSDN_FRAME_MAX, "the transport's default limit is one frame");

static void send_out(struct dsdn_exchange *x, const struct dsdn_client_out *out, uint64_t now_ms)
{
    char address[272];
    struct dsdn_error error = DSDN_ERROR_INIT;
    uint64_t tag = out->tag;
    struct pin pin = x->pin ? x->pin(x->self, out->node) : (struct pin){.set = false};
    if (!x->address(x->self, out->node, address, sizeof address))
        dsdn_client_lost(x->client, tag, "the log has no address for it", now_ms);
    else if (pin_ask(x->carrier, address, out->node, &pin, tag, out->head, out->bytes, &error))
        dsdn_client_lost(x->client, tag, error.message, now_ms);
}

uint64_t dsdn_exchange_step(struct dsdn_exchange *x, uint64_t now_ms)
{
    struct dsdn_client_out out;
    while (dsdn_client_next(x->client, now_ms, &out)) {
        if (out.what == DSDN_CLIENT_SEND)
            send_out(x, &out, now_ms);
        else if (out.what == DSDN_CLIENT_CANCEL)
            dsdn_carry_cancel(x->carrier, out.tag);
        else
            x->take(x->self, &out);
    }
    return dsdn_client_due(x->client);
}

void dsdn_exchange_take(struct dsdn_exchange *x, const struct dsdn_carry_in *in, uint64_t now_ms)
{
    if (in->what == DSDN_CARRY_ANSWER)
        dsdn_client_answer(x->client, in->tag, in->bytes.bytes, in->bytes.len, now_ms);
    else if (in->what == DSDN_CARRY_LOST)
        dsdn_client_lost(x->client, in->tag, in->why, now_ms);
    else
        return;
    dsdn_exchange_step(x, now_ms);
}
