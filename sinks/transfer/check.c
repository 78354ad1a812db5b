#include "sinks/transfer/check.h"

enum { ANSWER_MS = 10000 };

int dsdn_check_begin(struct dsdn_check *c, const struct dsdn_check_options *o, uint64_t now_ms,
                     struct dsdn_error *error)
{
    struct dsdn_client_options client = {.genesis = o->genesis,
                                         .key = o->key,
                                         .seed = o->random,
                                         .answer_ms = ANSWER_MS,
                                         .busy_ms = ANSWER_MS,
                                         .tries = 1};
    struct dsdn_fetch chunk = o->chunk;
    dsdn_transfer_id id;
    *c = (struct dsdn_check){.address = o->address, .pin = o->pin, .wants_block = chunk.size != 0, .error = DSDN_ERROR_INIT};
    c->client = dsdn_client_new(&client);
    if (!c->client) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory to check a node");
    if (!c->wants_block) chunk.size = 1; /* this request only starts the handshake and is never sent */
    int rc = dsdn_carry_new(&(struct dsdn_carry_options){.refusals = true, .requests = 1, .pipes = 1, .dialer = o->dialer}, &c->carrier,
                            error);
    if (!rc && o->progress) return dsdn_client_have(c->client, &chunk, now_ms, &id, error);
    if (!rc && o->whole_leaf && c->wants_block) {
        chunk.offset = (uint32_t)(dsdn_load64(o->random + 32) % chunk.size);
        chunk.len = 1;
        return dsdn_client_fetch(c->client, &chunk, now_ms, &id, error);
    }
    return rc ? rc : dsdn_client_challenge(c->client, &chunk, o->random + 32, now_ms, &id, error);
}

static bool is_prove(const struct dsdn_client_out *out)
{
    struct dsdn_ask ask;
    return dsdn_ask_decode(out->head.bytes, out->head.len, &ask, NULL) == 0 && ask.kind == DSDN_ASK_PROVE;
}

/* The client sends PROVE only after the node has proved its identity, and a transfer's own request only after the
 * whole handshake.  A check that wants no block stops before PROVE, so it uses none of the few sessions that a node
 * grants one key. */
static void send_request(struct dsdn_check *c, const struct dsdn_client_out *out, uint64_t now_ms)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    uint64_t tag = out->tag;
    c->reached |= out->transfer != 0 || (!c->wants_block && is_prove(out));
    if (c->reached && !c->wants_block)
        c->over = c->passed = true;
    else if (pin_ask(c->carrier, c->address, out->node, &c->pin, tag, out->head, out->bytes, &error))
        dsdn_client_lost(c->client, tag, error.message, now_ms);
}

static void step(struct dsdn_check *c, uint64_t now_ms)
{
    struct dsdn_client_out out;
    while (!c->over && dsdn_client_next(c->client, now_ms, &out)) {
        if (out.what == DSDN_CLIENT_SEND) {
            send_request(c, &out, now_ms);
        } else if (out.what == DSDN_CLIENT_DONE) {
            c->over = true;
            c->passed = !out.code;
            c->have = *out.have;
            if (out.code) c->error = *out.error;
        }
    }
}

static enum dsdn_decline decline_of(uint32_t wait_ms)
{
    uint32_t cause = wait_ms - DSDN_DECLINE_BASE_MS;
    if (!wait_ms) return DSDN_DECLINE_NONE;
    return cause && cause < DSDN_DECLINES ? (enum dsdn_decline)cause : DSDN_DECLINE_DISK;
}

static void take_answer(struct dsdn_check *c, const struct dsdn_carry_in *in, uint64_t now_ms)
{
    struct dsdn_reply reply;
    if (!dsdn_reply_decode(in->bytes.bytes, in->bytes.len, &reply, NULL)) {
        if (reply.kind == DSDN_ASK_HELLO && reply.status == DSDN_STATUS_OK) c->declines = decline_of(reply.wait_ms);
        c->absent = reply.status == DSDN_STATUS_ABSENT;
    }
    dsdn_client_answer(c->client, in->tag, in->bytes.bytes, in->bytes.len, now_ms);
}

bool dsdn_check_poll(struct dsdn_check *c, uint64_t now_ms)
{
    struct dsdn_carry_in in;
    /* Answers first: one that arrived while the caller was busy is not late. */
    while (!c->over && dsdn_carry_next(c->carrier, &in)) {
        if (in.what == DSDN_CARRY_ANSWER)
            take_answer(c, &in, now_ms);
        else if (in.what == DSDN_CARRY_LOST)
            dsdn_client_lost(c->client, in.tag, in.why, now_ms);
        step(c, now_ms);
        dsdn_carry_release(c->carrier, &in);
    }
    step(c, now_ms);
    return c->over;
}

void dsdn_check_end(struct dsdn_check *c)
{
    dsdn_client_free(c->client);
    dsdn_carry_free(c->carrier);
    *c = (struct dsdn_check){.client = NULL};
}
