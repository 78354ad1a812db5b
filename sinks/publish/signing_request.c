#include "sinks/publish/signing_request.h"

#include "log/json_value.h"
#include "roles/dsdn.h"

#include <stdlib.h>

#define MARK "signing_request"

enum { VERSION = 1 };

/* ---- reading ---- */

bool signing_request_is(struct dsdn_view text)
{
    struct dsdn_json_document document;
    if (!text.len || !memmem(text.bytes, text.len, MARK, strlen(MARK)) ||
        dsdn_json_load(&document, text.bytes, text.len, NULL))
        return false;
    bool marked = json_object_get(document.root, MARK) != NULL;
    dsdn_json_unload(&document);
    return marked;
}

static int read_hex(const json_t *root, const char *name, struct dsdn_buffer *out, struct dsdn_error *error)
{
    const json_t *value = json_object_get(root, name);
    size_t len = json_string_length(value) / 2;
    int rc = dsdn_buffer_reserve(out, len + 1, error);
    if (rc) return rc;
    if (!len || !dsdn_json_hex(value, out->bytes, len))
        return dsdn_fail(error, DSDN_E_MALFORMED, "the request's %s must be hex digits", name);
    out->len = len;
    return DSDN_OK;
}

static int read_parts(struct signing_request *r, const json_t *root, struct dsdn_error *error)
{
    struct dsdn_buffer genesis = {0};
    int64_t version;
    if (!dsdn_json_integer(json_object_get(root, MARK), VERSION, VERSION, &version))
        return dsdn_fail(error, DSDN_E_FORMAT, "the request does not have version %d; upgrade DSDN", VERSION);
    char *draft = json_dumps(json_object_get(root, "transaction"), JSON_COMPACT);
    if (!draft) return dsdn_fail(error, DSDN_E_MALFORMED, "the request has no transaction");
    int rc = dsdn_draft_read(&r->draft, dsdn_catalogue.version, draft, strlen(draft), error);
    if (!rc) rc = read_hex(root, "genesis", &genesis, error);
    if (!rc) rc = dsdn_genesis_decode(&r->genesis, genesis.bytes, genesis.len, error);
    if (!rc && json_object_get(root, "bundle")) rc = read_hex(root, "bundle", &r->bundle, error);
    dsdn_buffer_free(&genesis);
    free(draft);
    return rc;
}

static bool is_bundle_of(const struct dsdn_buffer *bytes, const struct dsdn_draft *d)
{
    const uint8_t *at = bytes->bytes, *end = at + bytes->len;
    struct dsdn_bundle b;
    if (dsdn_bundle_next(bytes->bytes, &at, end, &b, NULL) || at != end ||
        !dsdn_equal32(b.author, d->author) || b.nonce != d->nonce || b.valid_until != d->valid_until ||
        b.event_count != d->event_cnt)
        return false;
    at = b.events;
    for (const struct dsdn_draft_event *e = d->events; e < d->events + d->event_cnt; e++) {
        struct dsdn_frame f = {0};
        if (dsdn_frame_next(b.events, &at, end, &f, NULL) ||
            f.type != d->catalogue->events->events[e->event].type || f.version != e->version ||
            f.len != e->len || memcmp(f.payload, e->payload, e->len) != 0)
            return false;
    }
    return true;
}

int signing_request_read(struct signing_request *r, struct dsdn_view text, struct dsdn_error *error)
{
    struct dsdn_json_document document;
    *r = (struct signing_request){.draft.catalogue = &dsdn_catalogue};
    int rc = dsdn_json_load(&document, text.bytes, text.len, error);
    if (rc) return rc;
    rc = read_parts(r, document.root, error);
    dsdn_json_unload(&document);
    if (rc) return rc;
    if (!dsdn_equal32(r->genesis.hash, r->draft.genesis))
        return dsdn_fail(error, DSDN_E_MALFORMED,
                         "the request was altered: its transaction is for another network than its genesis");
    if (r->bundle.len && !is_bundle_of(&r->bundle, &r->draft))
        return dsdn_fail(error, DSDN_E_MALFORMED, "the request was altered after it was signed");
    return DSDN_OK;
}

void signing_request_free(struct signing_request *r)
{
    dsdn_genesis_free(&r->genesis);
    dsdn_draft_free(&r->draft);
    dsdn_buffer_free(&r->bundle);
}

/* ---- writing ---- */

void signing_request_write(const struct signing_request *r, struct dsdn_text *t)
{
    dsdn_text_open(t, '{');
    dsdn_text_member_u64(t, MARK, VERSION);
    dsdn_text_key(t, "transaction");
    dsdn_draft_write_object(&r->draft, t);
    if (r->bundle.len) {
        dsdn_text_key(t, "bundle");
        dsdn_text_hex(t, r->bundle.bytes, r->bundle.len);
    }
    dsdn_text_key(t, "genesis");
    dsdn_text_hex(t, r->genesis.bytes, r->genesis.len);
    dsdn_text_close(t, '}');
    dsdn_text_line(t);
}

/* ---- signing ---- */

const uint8_t *signing_request_next(const struct signing_request *r)
{
    if (r->bundle.len) return NULL;
    const uint8_t *missing = dsdn_draft_missing(&r->draft);
    return missing ? missing : r->draft.author;
}

int signing_request_check_signer(const struct signing_request *r, const uint8_t key[32],
                                 struct dsdn_error *error)
{
    bool is_author = dsdn_equal32(key, r->draft.author);
    const uint8_t *missing = is_author ? dsdn_draft_missing(&r->draft) : NULL;
    char hex[65];
    dsdn_hex_encode(missing ? missing : key, 32, hex);
    if (missing)
        return dsdn_fail(error, DSDN_E_SIGNATURE,
                         "this key signs last, and the signature of %s is missing or does not match", hex);
    if (is_author || dsdn_draft_names(&r->draft, key)) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_AUTHORITY, "the request does not ask for a signature of %s", hex);
}

int signing_request_sign(struct signing_request *r, const struct dsdn_sign_key *key, struct dsdn_error *error)
{
    struct dsdn_view bundle;
    int rc = signing_request_check_signer(r, key->public_key, error);
    if (rc || r->bundle.len) return rc;
    (void)dsdn_draft_approve(&r->draft, key); /* the author usually has no place in the events */
    if (!dsdn_equal32(key->public_key, r->draft.author)) return DSDN_OK;
    struct dsdn_batch_builder *builder = dsdn_batch_builder_new();
    if (!builder) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a transaction");
    rc = dsdn_draft_seal(&r->draft, key, builder, &bundle, error);
    if (!rc) rc = dsdn_buffer_add(&r->bundle, bundle.bytes, bundle.len, error);
    dsdn_batch_builder_free(builder);
    return rc;
}
