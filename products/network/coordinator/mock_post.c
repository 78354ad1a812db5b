/* mock_post.c: POST /da/post, which only a mock network answers. */
#include "products/network/coordinator/api.h"

#include "adapters/celestia/base64.h"
#include "log/json_value.h"

#include <stdlib.h>

enum { STEP_MS = 20, POST_MS = 30000 };

struct posting {
    struct api *a;
    struct dsdn_submitter *submitter;
    uint8_t ns[DSDN_NAMESPACE_LEN];
    uint64_t begun_ms;
};

static void on_gone(struct dsdn_request *r)
{
    struct posting *p = r->state;
    dsdn_submitter_free(p->submitter);
    free(p);
}

/* The JSON-RPC request with which the mock layer returns the blob. */
static void put_read_back(const struct posting *p, uint64_t height, const char *commitment, struct dsdn_text *t)
{
    char ns[DSDN_BASE64_LEN(DSDN_NAMESPACE_LEN) + 1] = "";
    dsdn_base64_encode(p->ns, sizeof p->ns, ns);
    api_put_text(t, "rpc_url", p->a->c->seq.da->name);
    dsdn_text_key(t, "get");
    dsdn_text_open(t, '{');
    api_put_text(t, "jsonrpc", "2.0");
    api_put(t, "id", 1);
    api_put_text(t, "method", "blob.Get");
    dsdn_text_key(t, "params");
    dsdn_text_open(t, '[');
    dsdn_text_u64(t, height);
    dsdn_text_string(t, ns);
    dsdn_text_string(t, commitment);
    dsdn_text_close(t, ']');
    dsdn_text_close(t, '}');
}

/* The node names the height as soon as the blob is in a block. */
static void go_on(struct dsdn_request *r)
{
    struct posting *p = r->state;
    struct dsdn_error why = DSDN_ERROR_INIT;
    char commitment[DSDN_BASE64_LEN(32) + 1] = "";
    struct dsdn_text t;
    int rc = dsdn_submitter_run(p->submitter, p->a->c->seq.host.health.head, 0, &why);
    const struct dsdn_submit *state = dsdn_submitter_state(p->submitter);
    if (!rc && !state->returned && state->phase != DSDN_SUBMIT_FAILED &&
        clock_ticks() - p->begun_ms < POST_MS) {
        dsdn_request_after(r, STEP_MS, go_on);
        return;
    }
    if (rc || !state->returned) {
        api_refuse(r, API_UNAVAILABLE, rc ? why.message : state->error.message);
        return;
    }
    dsdn_base64_encode(state->commitments[0], 32, commitment);
    api_begin(p->a, &t);
    api_put(&t, "height", state->returned);
    api_put_text(&t, "commitment", commitment);
    api_details(&t);
    api_put_text(&t, "layer", "primary");
    dsdn_text_key(&t, "namespace");
    dsdn_text_hex(&t, p->ns, sizeof p->ns);
    put_read_back(p, state->returned, commitment, &t);
    api_end(p->a, r, 200, &t);
}

/* In a namespace beside that of the log, which nobody who follows the log has to read. */
static void post(struct api *a, struct dsdn_request *r, const uint8_t *bytes, size_t len)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct dsdn_view blob = {bytes, len};
    struct posting *p = calloc(1, sizeof *p);
    if (!p) {
        api_refuse(r, API_UNAVAILABLE, "out of memory");
        return;
    }
    p->a = a;
    p->begun_ms = clock_ticks();
    memcpy(p->ns, a->c->seq.genesis.event.da_namespace, sizeof p->ns);
    p->ns[sizeof p->ns - 1] ^= 1;
    struct dsdn_submitter_options options = {.post.ns = p->ns};
    r->state = p;
    r->gone = on_gone;
    int rc = dsdn_submitter_new(a->c->seq.da, &options, &p->submitter, &why);
    if (!rc) rc = dsdn_submitter_post(p->submitter, &blob, 1, &why);
    if (rc)
        api_refuse(r, API_UNAVAILABLE, why.message);
    else
        go_on(r);
}

/* On a real network whoever could reach this address would spend the money of the node. */
void api_da_post(void *self, struct dsdn_request *r)
{
    struct api *a = api_of(self);
    struct dsdn_json_document document;
    size_t len = 0;
    if (!a->mock) {
        api_refuse(r, API_NOT_MOCK, "posting a blob costs a fee: use your own Celestia node (blob.Submit)");
        return;
    }
    if (!r->body_len || dsdn_json_load(&document, r->body, r->body_len, NULL)) {
        api_refuse(r, API_MALFORMED, NULL);
        return;
    }
    const json_t *data = json_object_get(document.root, "data");
    const char *text = json_string_value(data);
    uint8_t *bytes = text ? malloc(DSDN_BASE64_BYTES_MAX(json_string_length(data)) + 1) : NULL;
    if (bytes && dsdn_base64_decode(text, json_string_length(data), bytes, &len) && len)
        post(a, r, bytes, len);
    else
        api_refuse(r, API_MALFORMED, "data: base64");
    free(bytes);
    dsdn_json_unload(&document);
}
