#include "products/audit/derive/celestia.h"

#include "adapters/avail.h"
#include "adapters/celestia/base64.h"
#include "adapters/celestia/endpoint_env.h"
#include "adapters/celestia/json_objects.h"
#include "adapters/celestia/verify/light.h"
#include "adapters/celestia/rpc.h"
#include "adapters/clear_text.h"
#include "log/text/node_url.h"
#include "log/typed.h"

bool celestia_named(const char *source)
{
    return strncmp(source, CELESTIA_PREFIX, sizeof CELESTIA_PREFIX - 1) == 0;
}

const char *celestia_witness_url(const char *text)
{
    return celestia_named(text) ? text + sizeof CELESTIA_PREFIX - 1 : text;
}

/* ---- what is asked for ----------------------------------------------------------------------- */

/* celestia:URL[?namespace=HEX] */
static int parse(struct celestia *c, const char *source, const char **ns, struct dsdn_error *error)
{
    const char *url = source + sizeof CELESTIA_PREFIX - 1, *query = strchr(url, '?');
    size_t len = query ? (size_t)(query - url) : strlen(url);
    *ns = NULL;
    if (len >= sizeof c->url)
        return dsdn_fail(error, DSDN_E_USAGE, "the node's URL is longer than %u characters",
                         DSDN_ENDPOINT_URL_MAX);
    memcpy(c->url, url, len);
    c->url[len] = 0;
    if (query) {
        if (strncmp(query, "?namespace=", 11) != 0 || strchr(query, '&'))
            return dsdn_fail(error, DSDN_E_USAGE,
                             "a Celestia source has the form celestia:URL?namespace=HEX, not \"...%.80s\"", query);
        *ns = query + 11;
    }
    return dsdn_primary_check_url(c->url, error);
}

int celestia_pin(const struct audit_options *options, const struct dsdn_genesis *genesis, uint64_t *height,
                 uint8_t hash[32], struct dsdn_error *error)
{
    const char *text = options->trusted_header;
    *height = genesis->event.da_start;
    memcpy(hash, genesis->event.da_start_hash, 32);
    if (!text) return DSDN_OK;
    *height = 0;
    if (strcmp(text, "node") == 0) return DSDN_OK;
    if (!dsdn_primary_read_pin(text, height, hash))
        return dsdn_fail(error, DSDN_E_USAGE,
                         "--trusted-header expects HEIGHT:HASH (64 hex digits) or node, not \"%.100s\"", text);
    return DSDN_OK;
}

int celestia_anchor(const struct audit_options *options, const struct dsdn_genesis *genesis, struct anchor *anchor,
                    struct dsdn_error *error)
{
    *anchor = (struct anchor){0};
    const int rc = celestia_pin(options, genesis, &anchor->header.height, anchor->header.hash, error);
    anchor->kind = !anchor->header.height ? ANCHOR_SOURCE : options->trusted_header ? ANCHOR_USER : ANCHOR_BASE;
    return rc;
}

/* The namespace of the source, which the genesis binds: a log is in no other. */
static int bind_namespace(struct celestia *c, const char *text, struct dsdn_error *error)
{
    const struct dsdn_ev_genesis_declared *g = &c->genesis.event;
    char hex[2 * DSDN_NAMESPACE_LEN + 1];
    memcpy(c->ns, g->da_namespace, DSDN_NAMESPACE_LEN);
    int rc = text ? dsdn_namespace_parse(text, c->ns, error) : DSDN_OK;
    if (!rc) rc = dsdn_namespace_check(c->ns, c->chain_id, error);
    if (rc || memcmp(c->ns, g->da_namespace, DSDN_NAMESPACE_LEN) == 0) return rc;
    dsdn_hex_encode(g->da_namespace, DSDN_NAMESPACE_LEN, hex);
    return dsdn_fail(error, DSDN_E_USAGE,
                     "the genesis specifies namespace %s, but the source specifies a different one", hex);
}

const char *celestia_token_file(const struct audit_options *o, const char *url, bool is_witness)
{
    for (const struct audit_token *t = o->tokens; t && t->url; t++)
        if (node_url_same(t->url, url)) return t->file;
    return o->tokens || is_witness ? CELESTIA_NO_TOKEN : o->token_file;
}

/* `url` is c->url for the source, and anything else for a witness. */
static void endpoint_options(const struct celestia *c, const char *url, struct dsdn_endpoint_options *out)
{
    const char *token_file = celestia_token_file(c->options, url, url != c->url);
    /* Four attempts fit into the patience, pauses included. */
    uint32_t each = c->timeout_ms / 8;
    *out = (struct dsdn_endpoint_options){
        .url = url,
        .token_file = token_file,
        .without_token = token_file && strcmp(token_file, CELESTIA_NO_TOKEN) == 0,
        .timeout_ms = dsdn_endpoint_env_or("DA_TIMEOUT_MS", each < 1000 ? 1000 : each > 30000 ? 30000 : each),
        .data_ms = c->timeout_ms > DSDN_ENDPOINT_DATA_MS ? c->timeout_ms : DSDN_ENDPOINT_DATA_MS,
        .retry_delay_ms = dsdn_endpoint_env_or("DA_RETRY_DELAY_MS", c->timeout_ms / 60 < 1000 ? c->timeout_ms / 60 : 1000),
    };
}

static int check_token_is_hidden(const struct dsdn_endpoint_options *node, struct dsdn_error *error)
{
    return node->without_token ? DSDN_OK : dsdn_clear_text_check(node->url, node->token_file, error);
}

int celestia_bind(struct celestia *c, const char *source, const struct audit_options *options,
                  struct dsdn_error *error)
{
    const char *ns;
    *c = (struct celestia){.options = options};
    c->timeout_ms = celestia_timeout_ms(options);
    int rc = parse(c, source, &ns, error);
    if (!rc && !options->genesis)
        rc = dsdn_fail(error, DSDN_E_USAGE,
                       "a Celestia source requires --genesis FILE to identify the log");
    if (!rc) rc = genesis_given_file(options->genesis, &c->genesis, error);
    if (rc) return rc;
    struct dsdn_view id = c->genesis.event.da_chain_id;
    if (!id.len)
        return dsdn_fail_at(error, DSDN_E_USAGE, options->genesis, DSDN_NO_OFFSET,
                            "this network has no DA layer, so its log is not on Celestia");
    if (dsdn_avail_genesis(&c->genesis))
        return dsdn_fail_at(error, DSDN_E_USAGE, options->genesis, DSDN_NO_OFFSET,
                            "this network is on Avail, not on Celestia; its log can be read from avail:URL");
    if (id.len >= sizeof c->chain_id)
        return dsdn_fail(error, DSDN_E_USAGE, "the chain id in the genesis is too long (%zu characters)", id.len);
    memcpy(c->chain_id, id.bytes, id.len);
    rc = bind_namespace(c, ns, error);
    if (!rc) rc = celestia_pin(options, &c->genesis, &c->pin_height, c->pin_hash, error);
    if (!rc && !c->pin_height && options->state) /* a later run would take it for verified */
        rc = dsdn_fail(error, DSDN_E_USAGE,
                       "--state cannot be used with --trusted-header node: unverified headers are not saved");
    endpoint_options(c, c->url, &c->endpoint);
    if (!rc) rc = check_token_is_hidden(&c->endpoint, error);
    for (uint32_t i = 0; !rc && i < options->witness.cnt; i++) {
        const char *url = celestia_witness_url(options->witness.items[i]);
        rc = dsdn_primary_check_url(url, error);
        endpoint_options(c, url, &c->witnesses[i]);
        if (!rc) rc = check_token_is_hidden(&c->witnesses[i], error);
    }
    return rc;
}

void celestia_release(struct celestia *c)
{
    dsdn_genesis_free(&c->genesis);
}

/* ---- the node -------------------------------------------------------------------------------- */

static void warn_of_token(const struct celestia *c, bool also_of_its_file)
{
    struct dsdn_endpoint endpoint;
    if (check_token_is_hidden(&c->endpoint, NULL) || dsdn_endpoint_open(&endpoint, &c->endpoint, NULL)) return;
    if (endpoint.token_open && also_of_its_file)
        fprintf(c->options->err, "dsdn-replay: %s is readable by other users\n", c->endpoint.token_file);
    if (dsdn_endpoint_exposes_token(&endpoint)) fprintf(c->options->err, "dsdn-replay: warning: " DSDN_DA_TOKEN_EXPOSED "\n", endpoint.name);
    dsdn_endpoint_close(&endpoint);
}

/* *call has a result if this succeeds, and must be ended in any case. */
static int ask_height(struct dsdn_rpc *rpc, struct dsdn_endpoint *endpoint, uint64_t height, const uint8_t *ns,
                      struct dsdn_rpc_call **call, struct dsdn_error *error)
{
    char params[96], text[DSDN_BASE64_LEN(DSDN_NAMESPACE_LEN) + 1] = "";
    if (ns) dsdn_base64_encode(ns, DSDN_NAMESPACE_LEN, text);
    int len = ns ? snprintf(params, sizeof params, "[%llu,\"%s\"]", (unsigned long long)height, text)
                 : snprintf(params, sizeof params, "[%llu]", (unsigned long long)height);
    if (!height) len = snprintf(params, sizeof params, "[]");
    int rc = dsdn_rpc_ask(rpc, endpoint, ns ? DSDN_CELESTIA_NAMESPACE_DATA : height ? DSDN_CELESTIA_HEADER : DSDN_CELESTIA_HEAD,
                          (struct dsdn_view){(const uint8_t *)params, (size_t)len}, call, error);
    if (rc || dsdn_rpc_done(*call)->meaning.answer == DSDN_DA_PRESENT) return rc;
    const struct dsdn_rpc_end *end = dsdn_rpc_done(*call);
    char place[32] = "";
    if (height) (void)snprintf(place, sizeof place, "height %llu: ", (unsigned long long)height);
    return dsdn_fail(error, end->error.code ? end->error.code : DSDN_E_INCOMPLETE, "%s%.300s%s", place, end->error.message,
                     end->meaning.answer == DSDN_DA_PRUNED ? "; use an archival node" : "");
}

static int read_header(const struct dsdn_celestia_block *block, bool checks_commit, struct celestia_testimony *said,
                       struct dsdn_error *error)
{
    const struct dsdn_light_options light = {.period = DSDN_LIGHT_PERIOD, .drift = DSDN_LIGHT_DRIFT};
    struct dsdn_light_trusted unused;
    enum dsdn_celestia_check check;
    int rc = dsdn_celestia_header_shape(&block->header, error);
    if (rc) return rc;
    memcpy(said->chain_id, block->header.chain_id.bytes, block->header.chain_id.len);
    said->chain_id[dsdn_shown(said->chain_id, block->header.chain_id.len)] = 0;
    said->header.height = (uint64_t)block->header.height;
    said->header.time_ms = dsdn_celestia_time_ms(block->header.time);
    dsdn_celestia_header_hash(&block->header, said->header.hash);
    said->is_signed = checks_commit && dsdn_light_anchor(&light, block, said->header.hash, &unused, &check,
                                                         &(struct dsdn_error)DSDN_ERROR_INIT) == DSDN_LIGHT_VERIFIED;
    return DSDN_OK;
}

int celestia_testimony_read(struct dsdn_view result, bool checks_commit, struct celestia_testimony *said,
                            struct dsdn_error *error)
{
    struct dsdn_block_answer answer;
    int rc = dsdn_json_read_block(result, &answer, error);
    if (rc) return rc;
    rc = read_header(&answer.block, checks_commit, said, error);
    dsdn_block_answer_free(&answer);
    return rc;
}

static int ask_header(const struct celestia *c, uint64_t height, bool checks_commit, struct celestia_testimony *said,
                      struct dsdn_error *error)
{
    struct dsdn_endpoint endpoint;
    struct dsdn_rpc *rpc = NULL;
    struct dsdn_rpc_call *call = NULL;
    *said = (struct celestia_testimony){.answer = DSDN_DA_UNAVAILABLE};
    int rc = check_token_is_hidden(&c->endpoint, error); /* the witness of another source was not bound */
    if (rc || (rc = dsdn_endpoint_open(&endpoint, &c->endpoint, error))) return rc;
    rc = dsdn_rpc_new(&(struct dsdn_rpc_options){.connections = 1}, &rpc, error);
    if (!rc) rc = ask_height(rpc, &endpoint, height, NULL, &call, error);
    if (call && dsdn_rpc_done(call)) said->answer = dsdn_rpc_done(call)->meaning.answer;
    if (!rc) rc = celestia_testimony_read(dsdn_rpc_done(call)->result, checks_commit, said, error);
    if (rpc) {
        dsdn_rpc_end_call(rpc, call);
        dsdn_rpc_free(rpc);
    }
    dsdn_endpoint_close(&endpoint);
    return rc;
}

int celestia_header(const struct celestia *c, uint64_t height, uint8_t hash[32], struct dsdn_error *error)
{
    struct celestia_testimony said;
    warn_of_token(c, false);
    const int rc = ask_header(c, height, false, &said, error);
    if (!rc) memcpy(hash, said.header.hash, 32);
    return rc;
}

int celestia_check_genesis(const struct celestia *c, struct dsdn_error *error)
{
    const struct dsdn_ev_genesis_declared *g = &c->genesis.event;
    uint8_t hash[32];
    if (celestia_header(c, g->da_start, hash, NULL) || dsdn_equal32(hash, g->da_start_hash)) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_CHAIN, "the DA header at height %llu does not match the genesis", (unsigned long long)g->da_start);
}

int celestia_height_after(const struct celestia *c, uint64_t time_ms, uint64_t low, uint64_t *high,
                          struct dsdn_error *error)
{
    while (low < *high) {
        struct celestia_testimony said;
        uint64_t middle = low + (*high - low) / 2;
        if (options_stopped(c->options)) return dsdn_fail(error, DSDN_E_INTERRUPTED, "interrupted");
        int rc = ask_header(c, middle, false, &said, error);
        if (rc) return rc;
        if (said.header.time_ms > time_ms)
            *high = middle;
        else
            low = middle + 1;
    }
    return DSDN_OK;
}

int celestia_witness_header(const struct audit_options *options, const char *url, uint64_t height,
                            struct celestia_testimony *said, struct dsdn_error *error)
{
    struct celestia c = {.options = options, .timeout_ms = celestia_timeout_ms(options)};
    endpoint_options(&c, url, &c.endpoint);
    c.endpoint.retry_cnt = 1;
    const int rc = ask_header(&c, height, true, said, error);
    if (rc || !height || said->header.height == height) return rc;
    return dsdn_fail(error, DSDN_E_MALFORMED, "it was asked for height %llu, and sent another", (unsigned long long)height);
}

void celestia_warn_of_witness(const struct audit_options *options, const char *url)
{
    struct celestia c = {.options = options};
    endpoint_options(&c, url, &c.endpoint);
    warn_of_token(&c, false);
}

int celestia_head(const struct celestia *c, uint64_t *head, struct dsdn_error *error)
{
    struct celestia_testimony said;
    warn_of_token(c, !c->options->quiet);
    for (uint32_t i = 0; i < c->options->witness.cnt; i++) celestia_warn_of_witness(c->options, c->witnesses[i].url);
    const int rc = ask_header(c, 0, false, &said, error);
    if (!rc) *head = said.header.height;
    return rc;
}

static int add_size(struct dsdn_rpc *rpc, struct dsdn_endpoint *endpoint, uint64_t height, const uint8_t *ns, uint64_t *size)
{
    struct dsdn_rpc_call *call = NULL;
    int rc = ask_height(rpc, endpoint, height, ns, &call, NULL);
    if (!rc) *size += dsdn_rpc_done(call)->result.len;
    dsdn_rpc_end_call(rpc, call);
    return rc;
}

void celestia_sizes(const struct celestia *c, const uint64_t *heights, size_t cnt, uint64_t *sizes)
{
    struct dsdn_endpoint endpoint;
    struct dsdn_rpc *rpc = NULL;
    uint64_t header = 0, sum = 0;
    size_t done = 0;
    bool open = !dsdn_endpoint_open(&endpoint, &c->endpoint, NULL);
    if (open && !dsdn_rpc_new(&(struct dsdn_rpc_options){.connections = 1}, &rpc, NULL)) {
        (void)add_size(rpc, &endpoint, heights[cnt - 1], NULL, &header);
        for (; done < cnt && !options_stopped(c->options); sum += sizes[done++]) {
            sizes[done] = header;
            if (add_size(rpc, &endpoint, heights[done], c->ns, &sizes[done])) break;
        }
        dsdn_rpc_free(rpc);
    }
    if (open) dsdn_endpoint_close(&endpoint);
    for (size_t i = done; i < cnt; i++) sizes[i] = done ? sum / done : 0;
}

int celestia_end(const struct celestia *c, uint64_t *to, struct dsdn_error *error)
{
    struct place place = {PLACE_NONE, 0, NULL};
    uint64_t head;
    int rc = celestia_head(c, &head, error);
    if (!rc) rc = options_place("to", c->options->to, PLACES_TO, &place, error);
    if (rc) return rc;
    *to = place.kind == PLACE_HEIGHT ? place.number : head;
    if (*to < c->genesis.event.da_start)
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "the log starts at height %llu, above the last height to read, %llu",
                         (unsigned long long)c->genesis.event.da_start, (unsigned long long)*to);
    if (*to > head)
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "the node's head is height %llu, below --to height:%llu",
                         (unsigned long long)head, (unsigned long long)*to);
    return DSDN_OK;
}

int celestia_reader(const struct celestia *c, uint64_t from, uint64_t to, bool proofs, const char *state_dir,
                    struct dsdn_reader **reader, struct dsdn_error *error)
{
    struct dsdn_reader_options options = {
        .endpoints = &c->endpoint,
        .endpoint_cnt = 1,
        .witnesses = c->witnesses,
        .witness_cnt = c->with_witnesses ? c->options->witness.cnt : 0,
        .chain_id = c->chain_id,
        .from = from ? from : c->genesis.event.da_start,
        .to = to,
        .pin_height = c->pin_height,
        .period = c->any_age ? UINT64_MAX : 0,
        .ahead = c->ahead,
        .state_dir = state_dir,
        .proofs = proofs,
        .own_steps = c->own_steps,
    };
    memcpy(options.ns, c->ns, sizeof options.ns);
    memcpy(options.pin_hash, c->pin_hash, 32);
    return dsdn_reader_new(&options, reader, error);
}
