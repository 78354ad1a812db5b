#include "sinks/publish/signing_request.h"

#include "log/json_value.h"
#include "roles/dsdn.h"
#include "roles/events.h"

#include <assert.h>
#include <stdlib.h>

#define MARK "signing_request"

enum { VERSION_ONE_HEIGHT = 1, VERSION_SOONER = 2, APPROVAL_LEN = 32 + 64 };

/* ---- several heights ---- */

/* Where a parameter change has its height, which only the approvals follow; 0: it is another event. */
static size_t height_offset(const struct dsdn_draft_event *e)
{
    struct dsdn_ev_param_changed change;
    if (e->event != dsdn_EVENT_param_changed ||
        !dsdn_decode_param_changed(e->payload, e->payload + e->len, e->version, &change))
        return 0;
    size_t offset = e->len - (size_t)change.approvals.count * APPROVAL_LEN - 1 - 8;
    assert(dsdn_load64(e->payload + offset) == change.effective);
    return offset;
}

uint64_t signing_request_height(const struct signing_request *r)
{
    uint64_t height = 0;
    for (uint32_t i = 0; i < r->draft.event_cnt; i++) {
        const struct dsdn_draft_event *e = &r->draft.events[i];
        size_t offset = height_offset(e);
        if (!offset || (i && dsdn_load64(e->payload + offset) != height)) return 0;
        height = dsdn_load64(e->payload + offset);
    }
    return height;
}

static bool is_same_change(const struct dsdn_draft_event *a, const struct dsdn_draft_event *b)
{
    size_t offset = height_offset(a);
    if (!offset || height_offset(b) != offset || a->version != b->version || a->len != b->len ||
        memcmp(a->payload, b->payload, offset) != 0)
        return false;
    for (size_t at = offset + 8 + 1; at < a->len; at += APPROVAL_LEN)
        if (!dsdn_equal32(a->payload + at, b->payload + at)) return false;
    return true;
}

bool signing_request_same_changes(const struct dsdn_draft *a, const struct dsdn_draft *b)
{
    bool same = dsdn_equal32(a->genesis, b->genesis) && dsdn_equal32(a->author, b->author) &&
                a->nonce == b->nonce && a->valid_until == b->valid_until && a->event_cnt == b->event_cnt;
    for (uint32_t i = 0; same && i < a->event_cnt; i++) same = is_same_change(&a->events[i], &b->events[i]);
    return same;
}

static bool copy_at_height(struct dsdn_draft *copy, const struct dsdn_draft *draft, uint64_t height)
{
    *copy = *draft;
    copy->event_cnt = 0;
    copy->events = calloc(draft->event_cnt, sizeof *copy->events);
    for (; copy->events && copy->event_cnt < draft->event_cnt; copy->event_cnt++) {
        const struct dsdn_draft_event *from = &draft->events[copy->event_cnt];
        struct dsdn_draft_event *e = &copy->events[copy->event_cnt];
        size_t offset = height_offset(from);
        assert(offset);
        *e = *from;
        e->payload = malloc(e->len);
        if (!e->payload) return false;
        memcpy(e->payload, from->payload, e->len);
        dsdn_store64(e->payload + offset, height);
    }
    return copy->events != NULL;
}

int signing_request_at_heights(struct signing_request *r, const struct dsdn_draft *draft,
                               const uint64_t *heights, uint32_t cnt, struct dsdn_error *error)
{
    assert(cnt && cnt <= SIGNING_REQUEST_HEIGHTS_MAX);
    *r = (struct signing_request){.sooner = calloc(cnt, sizeof *r->sooner)};
    bool made = r->sooner && copy_at_height(&r->draft, draft, heights[cnt - 1]);
    for (; made && r->sooner_cnt < cnt - 1; r->sooner_cnt++)
        made = copy_at_height(&r->sooner[r->sooner_cnt].draft, draft, heights[r->sooner_cnt]);
    return made ? DSDN_OK : dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a request");
}

const struct signing_request *signing_request_choose(const struct signing_request *r, uint64_t height)
{
    for (uint32_t i = 0; i < r->sooner_cnt; i++)
        if (signing_request_height(&r->sooner[i]) >= height) return &r->sooner[i];
    return r;
}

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

static int read_transaction(struct signing_request *r, const json_t *object, struct dsdn_error *error)
{
    char *draft = json_dumps(json_object_get(object, "transaction"), JSON_COMPACT);
    if (!draft) return dsdn_fail(error, DSDN_E_MALFORMED, "the request has no transaction");
    r->draft.catalogue = &dsdn_catalogue;
    int rc = dsdn_draft_read(&r->draft, dsdn_catalogue.version, draft, strlen(draft), error);
    free(draft);
    if (rc || !json_object_get(object, "bundle")) return rc;
    rc = read_hex(object, "bundle", &r->bundle, error);
    if (rc || is_bundle_of(&r->bundle, &r->draft)) return rc;
    return dsdn_fail(error, DSDN_E_MALFORMED, "the request was altered after it was signed");
}

/* A signer sees one transaction and the range of heights, so the others may differ in nothing else. */
static int read_sooner(struct signing_request *r, const json_t *array, struct dsdn_error *error)
{
    const size_t cnt = json_array_size(array);
    const uint64_t last = signing_request_height(r);
    if (!cnt || cnt >= SIGNING_REQUEST_HEIGHTS_MAX)
        return dsdn_fail(error, DSDN_E_MALFORMED, "the request's sooner must have 1 to %d transactions",
                         SIGNING_REQUEST_HEIGHTS_MAX - 1);
    r->sooner = calloc(cnt, sizeof *r->sooner);
    if (!r->sooner) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a request");
    for (uint64_t before = 0; r->sooner_cnt < cnt;) {
        struct signing_request *other = &r->sooner[r->sooner_cnt];
        int rc = read_transaction(other, json_array_get(array, r->sooner_cnt++), error);
        if (rc) return rc;
        uint64_t height = signing_request_height(other);
        if (!signing_request_same_changes(&other->draft, &r->draft) || height <= before || height >= last ||
            !other->bundle.len != !r->bundle.len)
            return dsdn_fail(error, DSDN_E_MALFORMED,
                             "the request was altered: its transactions differ in more than rising heights");
        before = height;
    }
    return DSDN_OK;
}

static int read_parts(struct signing_request *r, const json_t *root, struct dsdn_error *error)
{
    struct dsdn_buffer genesis = {0};
    int64_t version;
    if (!dsdn_json_integer(json_object_get(root, MARK), VERSION_ONE_HEIGHT, VERSION_SOONER, &version))
        return dsdn_fail(error, DSDN_E_FORMAT, "the request does not have version %d or %d; upgrade DSDN",
                         VERSION_ONE_HEIGHT, VERSION_SOONER);
    int rc = read_transaction(r, root, error);
    if (!rc) rc = read_hex(root, "genesis", &genesis, error);
    if (!rc) rc = dsdn_genesis_decode(&r->genesis, genesis.bytes, genesis.len, error);
    if (!rc && version == VERSION_SOONER) rc = read_sooner(r, json_object_get(root, "sooner"), error);
    dsdn_buffer_free(&genesis);
    return rc;
}

int signing_request_read(struct signing_request *r, struct dsdn_view text, struct dsdn_error *error)
{
    struct dsdn_json_document document;
    *r = (struct signing_request){.draft.catalogue = &dsdn_catalogue};
    int rc = dsdn_json_load(&document, text.bytes, text.len, error);
    if (rc) return rc;
    rc = read_parts(r, document.root, error);
    dsdn_json_unload(&document);
    if (rc || dsdn_equal32(r->genesis.hash, r->draft.genesis)) return rc;
    return dsdn_fail(error, DSDN_E_MALFORMED,
                     "the request was altered: its transaction is for another network than its genesis");
}

static void free_transaction(struct signing_request *r)
{
    dsdn_draft_free(&r->draft);
    dsdn_buffer_free(&r->bundle);
}

void signing_request_free(struct signing_request *r)
{
    for (uint32_t i = 0; i < r->sooner_cnt; i++) free_transaction(&r->sooner[i]);
    free(r->sooner);
    r->sooner = NULL;
    r->sooner_cnt = 0;
    free_transaction(r);
    dsdn_genesis_free(&r->genesis);
}

/* ---- writing ---- */

static void write_transaction(const struct signing_request *r, struct dsdn_text *t)
{
    dsdn_text_key(t, "transaction");
    dsdn_draft_write_object(&r->draft, t);
    if (!r->bundle.len) return;
    dsdn_text_key(t, "bundle");
    dsdn_text_hex(t, r->bundle.bytes, r->bundle.len);
}

static void write_sooner(const struct signing_request *r, struct dsdn_text *t)
{
    dsdn_text_key(t, "sooner");
    dsdn_text_open(t, '[');
    for (uint32_t i = 0; i < r->sooner_cnt; i++) {
        dsdn_text_open(t, '{');
        write_transaction(&r->sooner[i], t);
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, ']');
}

void signing_request_write(const struct signing_request *r, struct dsdn_text *t)
{
    dsdn_text_open(t, '{');
    dsdn_text_member_u64(t, MARK, r->sooner_cnt ? VERSION_SOONER : VERSION_ONE_HEIGHT);
    write_transaction(r, t);
    dsdn_text_key(t, "genesis");
    dsdn_text_hex(t, r->genesis.bytes, r->genesis.len);
    if (r->sooner_cnt) write_sooner(r, t);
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

static int sign_transaction(struct signing_request *r, const struct dsdn_sign_key *key,
                            struct dsdn_error *error)
{
    struct dsdn_view bundle;
    (void)dsdn_draft_approve(&r->draft, key); /* the author usually has no place in the events */
    if (!dsdn_equal32(key->public_key, r->draft.author)) return DSDN_OK;
    struct dsdn_batch_builder *builder = dsdn_batch_builder_new();
    if (!builder) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a transaction");
    int rc = dsdn_draft_seal(&r->draft, key, builder, &bundle, error);
    if (!rc) rc = dsdn_buffer_add(&r->bundle, bundle.bytes, bundle.len, error);
    dsdn_batch_builder_free(builder);
    return rc;
}

int signing_request_sign(struct signing_request *r, const struct dsdn_sign_key *key, struct dsdn_error *error)
{
    int rc = signing_request_check_signer(r, key->public_key, error);
    if (rc || r->bundle.len) return rc;
    for (uint32_t i = 0; !rc && i < r->sooner_cnt; i++) rc = sign_transaction(&r->sooner[i], key, error);
    return rc ? rc : sign_transaction(r, key, error);
}
