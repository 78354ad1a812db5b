/* post.c: sends the parts of a submission, each once the one before is in a finalized block.
 *
 * The light client responds when a transaction is included.  That block can still be replaced, and the transaction then lands
 * in another or in none.  A part names the block of the one before, so that is looked up first.  The last part needs no
 * search, because the submitter finds it by reading the layer. */
#include "adapters/avail/client.h"
#include "adapters/avail/parts.h"
#include "adapters/avail/responses.h"
#include "adapters/celestia/json.h"
#include "log/hash.h"
#include "net/clock.h"

#include <stdlib.h>

enum {
    PART_TIMEOUT_MS = 180000,     /* for a transaction to be included */
    FINALITY_TIMEOUT_MS = 300000, /* for a block to be finalized and served */
    POLL_MS = 1000,
    BLOCKS_BEFORE = 3, /* a part whose block was replaced is looked for so far before ... */
    BLOCKS_AFTER = 8   /* ... and after it */
};

/* For the finalized block of the part that was sent last. */
struct search {
    uint64_t block; /* to be read next; 0: there is no search */
    uint64_t reported;
    bool replaced; /* the reported block lacks the part */
    uint64_t due_ms, deadline_ms;
};

struct avail_post {
    struct dsdn_da_post base;
    struct avail_client *client;
    struct dsdn_http *http;
    uint8_t ns[DSDN_NAMESPACE_LEN];
    uint32_t timeout_ms;
    struct dsdn_buffer list, part, transactions;
    size_t sent; /* bytes of the list, including those of the open request */
    struct dsdn_text body;
    uint64_t first_block, previous_block; /* of the parts that were found; 0: none */
    struct search search;
    struct avail_call submit, status, data;
    struct dsdn_da_result result;
    bool ended; /* the result has not been taken yet */
};

static void cancel(struct dsdn_da_post *post)
{
    struct avail_post *p = (struct avail_post *)post;
    avail_end(p->http, &p->submit);
    avail_end(p->http, &p->status);
    avail_end(p->http, &p->data);
    p->search.block = 0;
    p->ended = false;
}

static int prepare(struct dsdn_da_post *post, const struct dsdn_view *blobs, uint32_t cnt, uint8_t (*ids)[32],
                   struct dsdn_error *error)
{
    struct avail_post *p = (struct avail_post *)post;
    int rc = DSDN_OK;
    cancel(post);
    p->list.len = 0;
    for (uint32_t i = 0; !rc && i < cnt; i++) {
        if (!blobs[i].len || i == DSDN_SUBMIT_BLOBS_MAX || p->list.len + 4 + blobs[i].len > AVAIL_LIST_MAX)
            rc = dsdn_fail(error, DSDN_E_USAGE, "blob %u is empty, or does not fit in the submission", i);
        if (!rc) rc = avail_list_add(&p->list, blobs[i], error);
        if (!rc) dsdn_sha256(blobs[i].bytes, blobs[i].len, ids[i]);
    }
    if (rc) p->list.len = 0;
    return rc;
}

static int send_part(struct avail_post *p, uint64_t previous_block, struct dsdn_error *error)
{
    avail_end(p->http, &p->submit);
    avail_end(p->http, &p->data);
    p->search.block = 0;
    p->previous_block = previous_block;
    int rc = avail_part_next(p->ns, &p->list, &p->sent, previous_block, &p->part, error);
    if (rc) return rc;
    dsdn_text_clear(&p->body);
    dsdn_text_open(&p->body, '{');
    dsdn_text_key(&p->body, "data");
    dsdn_text_base64(&p->body, p->part.bytes, p->part.len);
    dsdn_text_close(&p->body, '}');
    rc = dsdn_text_status(&p->body, error);
    struct dsdn_view body = {(const uint8_t *)p->body.bytes, p->body.len};
    return rc ? rc : avail_submit(p->client, p->http, body, p->timeout_ms, &p->submit, error);
}

static int send_first(struct dsdn_da_post *post, struct dsdn_error *error)
{
    struct avail_post *p = (struct avail_post *)post;
    if (!p->list.len) return dsdn_fail(error, DSDN_E_USAGE, "no blobs were prepared");
    p->ended = false;
    p->sent = 0;
    p->first_block = 0;
    return send_part(p, 0, error);
}

static int ask_head(struct dsdn_da_post *post, struct dsdn_error *error)
{
    struct avail_post *p = (struct avail_post *)post;
    return p->status.open ? DSDN_OK : avail_get(p->client, p->http, AVAIL_STATUS, 0, &p->status, error);
}

/* The light client reads its account's nonce only at its start, and raises it even for a transaction that never lands. */
static const char restart_advice[] =
    "check the log of the Avail light client and the balance of its account, then restart it: a failed transaction leaves its nonce wrong";

/* The light client reports every failure of a transaction, also a lack of funds, as status 500 without a cause. */
static struct dsdn_submit_meaning meaning_of(const struct dsdn_http_answer *a, bool last_part)
{
    if (a->end == DSDN_HTTP_ANSWERED && a->status == 404)
        return (struct dsdn_submit_meaning){DSDN_OUTCOME_REFUSED, "start the Avail light client with --app-id and an identity"};
    if (a->end == DSDN_HTTP_RESOLVE || a->end == DSDN_HTTP_CONNECT || a->end == DSDN_HTTP_TLS)
        return (struct dsdn_submit_meaning){DSDN_OUTCOME_LATER, "check that the Avail light client is running"};
    return (struct dsdn_submit_meaning){last_part ? DSDN_OUTCOME_UNKNOWN : DSDN_OUTCOME_LATER, restart_advice};
}

static void take_answer(struct avail_post *p, const struct dsdn_http_answer *answer)
{
    struct dsdn_da_result *r = &p->result;
    *r = (struct dsdn_da_result){.meaning = meaning_of(answer, p->sent == p->list.len)};
    bool accepted = answer->end == DSDN_HTTP_ANSWERED && answer->status == 200;
    int rc = accepted ? avail_read_submitted(answer->body, &r->height, &r->error)
                      : avail_describe(p->client, &p->submit, answer, &r->error);
    avail_end(p->http, &p->submit);
    p->ended = rc || p->sent == p->list.len;
    if (!p->ended)
        p->search = (struct search){.block = r->height, .reported = r->height, .deadline_ms = clock_ticks() + FINALITY_TIMEOUT_MS};
    else if (!rc)
        r->meaning = (struct dsdn_submit_meaning){DSDN_OUTCOME_INCLUDED, ""};
}

/* Without its last part, nothing of a submission counts. */
static void give_up(struct avail_post *p, const char *what, const char *advice)
{
    p->result = (struct dsdn_da_result){.meaning = {DSDN_OUTCOME_LATER, advice}};
    dsdn_fail(&p->result.error, DSDN_E_AGAIN, "%.200s: the part that was included in block %llu %s", p->client->name,
              (unsigned long long)p->search.reported, what);
    p->search.block = 0;
    p->ended = true;
}

static void send_next(struct avail_post *p, uint64_t block)
{
    if (!p->first_block) p->first_block = block;
    if (block >= p->first_block + AVAIL_SPAN)
        give_up(p, "is too far from the first part", "set the Avail light client's block_processing_delay to 0");
    else
        p->ended = send_part(p, block, &p->result.error) != DSDN_OK;
}

static void search_further(struct avail_post *p)
{
    struct search *s = &p->search;
    uint64_t earliest = s->reported > p->previous_block + BLOCKS_BEFORE ? s->reported - BLOCKS_BEFORE : p->previous_block + 1;
    s->block = s->replaced ? s->block + 1 : earliest;
    if (s->block == s->reported) s->block++;
    s->replaced = true;
    s->deadline_ms = clock_ticks() + FINALITY_TIMEOUT_MS;
    if (s->block > s->reported + BLOCKS_AFTER) give_up(p, "was lost when that block was replaced", restart_advice);
}

/* The light client serves only finalized blocks. */
static void take_data(struct avail_post *p, const struct dsdn_http_answer *answer)
{
    bool served = answer->end == DSDN_HTTP_ANSWERED && answer->status == 200 && !avail_read_data(answer->body, &p->transactions, NULL);
    struct dsdn_view transactions = {p->transactions.bytes, p->transactions.len}, part = {p->part.bytes, p->part.len};
    avail_end(p->http, &p->data);
    if (served && avail_list_has(transactions, part))
        send_next(p, p->search.block);
    else if (served)
        search_further(p);
    else if (clock_ticks() < p->search.deadline_ms)
        p->search.due_ms = clock_ticks() + POLL_MS;
    else
        give_up(p, "was not finalized in time", "check that the Avail light client is running and receives finalized blocks");
}

static int run(struct dsdn_da_post *post, uint32_t wait_ms, struct dsdn_error *error)
{
    struct avail_post *p = (struct avail_post *)post;
    struct dsdn_http_answer answer;
    if (!p->submit.open && !p->status.open && !p->search.block) return DSDN_OK;
    bool due = p->search.block && !p->data.open && clock_ticks() >= p->search.due_ms;
    int rc = due ? avail_get(p->client, p->http, AVAIL_DATA, p->search.block, &p->data, error) : DSDN_OK;
    if (!rc) rc = dsdn_http_run(p->http, p->search.block && wait_ms > POLL_MS ? POLL_MS : wait_ms, error);
    if (!rc && avail_done(p->client, &p->submit, &answer)) take_answer(p, &answer);
    if (!rc && avail_done(p->client, &p->data, &answer)) take_data(p, &answer);
    return rc;
}

static bool result(struct dsdn_da_post *post, struct dsdn_da_result *out)
{
    struct avail_post *p = (struct avail_post *)post;
    if (!p->ended) return false;
    *out = p->result;
    p->ended = false;
    return true;
}

static bool head(struct dsdn_da_post *post, uint64_t *height)
{
    struct avail_post *p = (struct avail_post *)post;
    struct dsdn_http_answer answer;
    struct avail_status status;
    if (!avail_done(p->client, &p->status, &answer)) return false;
    bool known = answer.end == DSDN_HTTP_ANSWERED && answer.status == 200 && !avail_read_status(answer.body, &status, NULL);
    *height = known ? status.latest : 0;
    avail_end(p->http, &p->status);
    return true;
}

/* The API reports no fees. */
static struct dsdn_da_cost cost(const struct dsdn_da_post *post, const uint64_t *lens, uint32_t cnt)
{
    (void)post, (void)lens, (void)cnt;
    return (struct dsdn_da_cost){0, 0};
}

static void close_post(struct dsdn_da_post *post)
{
    struct avail_post *p = (struct avail_post *)post;
    cancel(post);
    dsdn_http_free(p->http);
    dsdn_buffer_free(&p->list);
    dsdn_buffer_free(&p->part);
    dsdn_buffer_free(&p->transactions);
    dsdn_text_free(&p->body);
    free(p);
}

int avail_post_open(struct avail_client *c, const struct dsdn_da_post_options *options, struct dsdn_da_post **post,
                    struct dsdn_error *error)
{
    static const struct dsdn_da_post_ops ops = {prepare, send_first, ask_head, run, result, head, cancel, cost, close_post};
    *post = NULL;
    if (options->gas_price || options->max_gas_price) return dsdn_fail(error, DSDN_E_USAGE, "a gas price cannot be set on Avail");
    struct avail_post *p = calloc(1, sizeof *p);
    if (!p) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the Avail client");
    int rc = dsdn_http_new(2, &p->http, error);
    if (rc) {
        free(p);
        return rc;
    }
    p->base.ops = &ops;
    p->client = c;
    p->timeout_ms = options->timeout_ms ? options->timeout_ms : PART_TIMEOUT_MS;
    memcpy(p->ns, options->ns, DSDN_NAMESPACE_LEN);
    dsdn_text_init(&p->body, 2 * (size_t)AVAIL_PART_MAX, 0);
    *post = &p->base;
    return DSDN_OK;
}
