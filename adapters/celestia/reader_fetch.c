#include "adapters/celestia/reader_private.h"

#include <stdio.h>
#include <stdlib.h>

#define DOWN_MS 5000u /* an endpoint that could not be reached is asked last for that long */

/* ---- slots -------------------------------------------------------------------------------------- */

struct slot *reader_slot(struct dsdn_reader *r, uint64_t height)
{
    struct slot *s = &r->slots[height % r->ahead];
    return s->height == height ? s : NULL;
}

static void drop_header(struct slot *s)
{
    dsdn_block_answer_free(&s->block);
    s->trusted = s->due = s->together = false;
}

void slot_clear(struct dsdn_reader *r, struct slot *s)
{
    data_drop(r, s);
    drop_header(s);
    dsdn_rpc_end_call(r->rpc, s->header.call);
    *s = (struct slot){.height = 0};
}

void reader_clear(struct dsdn_reader *r)
{
    ranges_clear(r);
    r->planned = 0;
    for (uint32_t i = r->used_from; i < r->used_to; i++) slot_clear(r, &r->slots[i]);
    r->used_from = r->used_to = 0;
}

bool reader_fresh(struct dsdn_reader *r, uint64_t height)
{
    const struct slot *s = reader_slot(r, height);
    return !s || (!s->block.memory && !s->header.call && !s->header.failed && !s->ranged);
}

struct slot *reader_assign(struct dsdn_reader *r, uint64_t height)
{
    uint32_t index = (uint32_t)(height % r->ahead);
    struct slot *s = &r->slots[index];
    if (!r->used_to || index < r->used_from) r->used_from = index;
    if (index >= r->used_to) r->used_to = index + 1;
    if (s->height != height) {
        slot_clear(r, s);
        s->height = height;
    }
    return s;
}

/* ---- one thing to get --------------------------------------------------------------------------- */

/* The gravest answer of a round is what the caller is told: a lie before silence. */
static int gravity(enum dsdn_da_answer answer)
{
    static const int order[DSDN_DA_ANSWER_CNT] = {
        [DSDN_DA_FUTURE] = 1, [DSDN_DA_UNAVAILABLE] = 2, [DSDN_DA_TIMEOUT] = 3,   [DSDN_DA_UNAUTHORISED] = 4,
        [DSDN_DA_PRUNED] = 5, [DSDN_DA_MALFORMED] = 6,   [DSDN_DA_BAD_PROOF] = 7, [DSDN_DA_BAD_HEADER] = 8};
    return order[answer];
}

void fetch_fail(struct dsdn_reader *r, struct fetch *f, enum dsdn_da_answer answer,
                const struct dsdn_error *why)
{
    uint32_t all = (1u << r->endpoint_cnt) - 1;
    dsdn_rpc_end_call(r->rpc, f->call);
    f->call = NULL;
    if (answer == DSDN_DA_UNAVAILABLE || answer == DSDN_DA_TIMEOUT)
        r->down_ms[f->endpoint] = clock_ticks() + DOWN_MS;
    if (!f->error.code || gravity(answer) > gravity(f->answer)) {
        f->answer = answer;
        f->error = *why;
    }
    f->tried |= 1u << f->endpoint;
    r->moved = true;
    if (f->tried != all) return;
    f->failed = true;
    f->told = false;
    f->retry_ms = clock_ticks() + r->retry_ms;
}

uint32_t fetch_choose(const struct dsdn_reader *r, const struct fetch *f)
{
    uint64_t now = clock_ticks();
    uint32_t chosen = r->endpoint_cnt;
    for (uint32_t i = 0; i < r->endpoint_cnt; i++) {
        if (f->tried >> i & 1) continue;
        if (r->down_ms[i] <= now) return i;
        if (chosen == r->endpoint_cnt) chosen = i;
    }
    return chosen;
}

int fetch_ask(struct dsdn_reader *r, struct fetch *f, enum dsdn_celestia_operation operation,
              const char *params, size_t answer_max, struct dsdn_error *error)
{
    if (f->call || (f->failed && clock_ticks() < f->retry_ms)) return DSDN_OK;
    if (f->failed) *f = (struct fetch){.call = NULL};
    f->endpoint = fetch_choose(r, f);
    return dsdn_rpc_start(r->rpc, &r->endpoints[f->endpoint], operation,
                          (struct dsdn_view){(const uint8_t *)params, strlen(params)}, 0, answer_max,
                          &f->call, error);
}

/* A node that has pruned a height says where it begins: "requested header (7) is below Tail (9)". */
static void tell_pruned(uint64_t height, struct dsdn_error *error)
{
    static const char tail[] = " is below Tail (";
    struct dsdn_error why = *error;
    const char *at = strstr(why.message, tail);
    uint64_t first = at ? strtoull(at + sizeof tail - 1, NULL, 10) : 0;
    if (!first) return;
    dsdn_fail(error, why.code,
              first > height
                  ? "height %llu: pruned, the node's oldest block is %llu (%.180s)"
                  : "height %llu: the node contradicts itself: it reports this height as pruned, "
                    "but its oldest block as %llu (%.180s)",
              (unsigned long long)height, (unsigned long long)first, why.message);
}

const struct dsdn_rpc_end *fetch_take(struct dsdn_reader *r, struct fetch *f, uint64_t height)
{
    const struct dsdn_rpc_end *end = f->call ? dsdn_rpc_done(f->call) : NULL;
    if (!end || end->meaning.answer == DSDN_DA_PRESENT) return end;
    struct dsdn_error why = end->error; /* goes with the call */
    if (end->meaning.answer == DSDN_DA_PRUNED && height) tell_pruned(height, &why);
    if (end->refused) f->refused |= 1u << f->endpoint;
    if (end->busy) f->busy |= 1u << f->endpoint;
    fetch_fail(r, f, end->meaning.answer, &why);
    return NULL;
}

void fetch_refuse(struct dsdn_reader *r, struct fetch *f, uint64_t height, enum dsdn_da_answer answer,
                  const struct dsdn_error *why)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    char prefix[48];
    int len = snprintf(prefix, sizeof prefix, "height %llu: ", (unsigned long long)height);
    /* most reasons name the height already */
    const char *text = why->message;
    if (len > 0 && strncmp(text, prefix, (size_t)len) == 0) text += len;
    dsdn_fail(&error, why->code, "height %llu: %s (%s)", (unsigned long long)height, text,
              r->endpoints[f->endpoint].name);
    fetch_fail(r, f, answer, &error);
}

/* ---- headers ------------------------------------------------------------------------------------ */

/* What of a header can be checked without knowing the chain: its form, its hash, its DAH. */
static int check_header(struct dsdn_reader *r, struct slot *s, struct dsdn_error *error)
{
    const struct dsdn_celestia_block *b = &s->block.block;
    uint8_t root[32];
    int rc = dsdn_celestia_header_shape(&b->header, error);
    if (rc) return rc;
    if ((uint64_t)b->header.height != s->height)
        return dsdn_fail(error, DSDN_E_CHAIN, "the response is for height %lld", (long long)b->header.height);
    rc = dsdn_chain_check_id(r->chain, &b->header, error);
    if (!rc) rc = dsdn_dah_check(&b->dah, error);
    if (rc) return rc;
    dsdn_dah_root(&b->dah, root);
    if (!dsdn_equal32(root, b->header.data_hash.bytes))
        return dsdn_fail(error, DSDN_E_PROOF,
                         "the row and column roots do not match the header's data root");
    dsdn_celestia_header_hash(&b->header, s->hash);
    return DSDN_OK;
}

/* Reads the header of a slot and checks it as far as that is possible alone. */
static int read_header(struct dsdn_reader *r, struct slot *s, struct dsdn_view header, bool *malformed,
                       struct dsdn_error *error)
{
    uint32_t first, behind;
    uint8_t known[32];
    int rc = dsdn_json_read_block(header, &s->block, error);
    *malformed = rc != 0;
    if (!rc) rc = check_header(r, s, error);
    if (!rc && dsdn_chain_hash(r->chain, s->height, known)) {
        s->trusted = dsdn_equal32(known, s->hash);
        if (!s->trusted)
            rc = dsdn_fail(error, DSDN_E_CHAIN, "the header is not on the trusted chain");
    }
    if (rc) {
        drop_header(s);
        return rc;
    }
    dsdn_dah_rows(&s->block.block.dah, r->ns, &first, &behind);
    s->due = first < behind;
    r->progress += !s->refuted;
    return DSDN_OK;
}

static void take_header(struct dsdn_reader *r, struct slot *s)
{
    const struct dsdn_rpc_end *end = fetch_take(r, &s->header, s->height);
    struct dsdn_error why = DSDN_ERROR_INIT;
    bool malformed;
    if (!end) return;
    if (read_header(r, s, end->result, &malformed, &why)) {
        fetch_refuse(r, &s->header, s->height, malformed ? DSDN_DA_MALFORMED : DSDN_DA_BAD_HEADER, &why);
        return;
    }
    dsdn_rpc_end_call(r->rpc, s->header.call);
    s->header.call = NULL;
}

void slot_give_header(struct dsdn_reader *r, struct slot *s, struct dsdn_view header, uint32_t endpoint)
{
    bool malformed;
    if (read_header(r, s, header, &malformed, NULL)) return;
    s->header.endpoint = endpoint;
    s->together = true;
}

void slot_refuse_header(struct dsdn_reader *r, struct slot *s, const struct dsdn_error *why)
{
    bool together = s->together;
    data_drop(r, s);
    drop_header(s);
    s->ranged = false;
    s->refuted = true;
    r->moved = true;
    if (!together) fetch_refuse(r, &s->header, s->height, DSDN_DA_BAD_HEADER, why); /* else it is asked for alone */
}

int slot_run(struct dsdn_reader *r, struct slot *s, bool with_data, struct dsdn_error *error)
{
    char params[32];
    if (!s->block.memory && !s->ranged) take_header(r, s);
    if (s->block.memory) return with_data && s->due && !s->data_ready ? data_run(r, s, error) : DSDN_OK;
    if (s->ranged) return DSDN_OK;
    snprintf(params, sizeof params, "[%llu]", (unsigned long long)s->height);
    return fetch_ask(r, &s->header, DSDN_CELESTIA_HEADER, params, 0, error);
}
