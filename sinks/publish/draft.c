#include "sinks/publish/draft.h"

#include "log/array.h"
#include "log/json_value.h"
#include "log/kind.h"
#include "log/reference.h"
#include "log/transaction.h"
#include "statemachine/ledger.h"

#include <stdlib.h>

/* ---- embedded signatures ---- */

/* A place for one: whose it is, and where in the payload. */
struct place {
    const char *field;      /* what the signature is named after (dsdn_embedded_message) */
    const uint8_t *signer;  /* 32 bytes in the payload */
    uint8_t *signature;     /* 64 bytes in the payload */
};

typedef bool place_fn(void *self, const struct place *place); /* false: stop */

static const struct dsdn_event_desc *desc_of(const struct dsdn_draft *d, const struct dsdn_draft_event *e)
{
    return &d->catalogue->events->events[e->event];
}

/* The key that signs field X_sig: field X, X_id or X_key. */
static const uint8_t *signer_of(const struct dsdn_field *fields, const struct dsdn_field *sig, const void *event)
{
    size_t stem = strlen(sig->name) - strlen("_sig");
    for (const struct dsdn_field *f = fields; f->name; f++)
        if (strncmp(f->name, sig->name, stem) == 0 && (!f->name[stem] || strcmp(f->name + stem, "_id") == 0 || strcmp(f->name + stem, "_key") == 0))
            return dsdn_field_pointer(f, event);
    return NULL;
}

/* An approval is a key and its signature (record `approval`). */
enum { APPROVAL_LEN = 32 + 64 };
static bool is_approvals(const struct dsdn_field *f)
{
    return f->record && strcmp(f->record->name, "approval") == 0;
}

static bool each_place(const struct dsdn_draft *d, const struct dsdn_draft_event *e, place_fn *one, void *self)
{
    const struct dsdn_event_desc *desc = desc_of(d, e);
    const struct dsdn_field *fields = dsdn_event_fields(desc);
    union dsdn_decoded event;
    if (dsdn_event_decode(desc, e->version, e->payload, e->len, &event, NULL)) return true;
    for (const struct dsdn_field *f = fields; f->name; f++) {
        if (is_approvals(f)) {
            struct dsdn_list list;
            memcpy(&list, event.bytes + f->offset, sizeof list);
            for (uint32_t i = 0; i < list.count; i++) {
                uint8_t *at = e->payload + (list.items - e->payload) + (size_t)i * APPROVAL_LEN;
                if (!one(self, &(struct place){f->name, at, at + 32})) return false;
            }
        } else if (f->kind == DSDN_K_sig || f->kind == DSDN_K_opt_sig) {
            const uint8_t *signature = dsdn_field_pointer(f, &event), *signer = signer_of(fields, f, &event);
            if (signature && signer &&
                !one(self, &(struct place){f->name, signer, e->payload + (signature - e->payload)}))
                return false;
        }
    }
    return true;
}

struct signing {
    const struct dsdn_draft *draft;
    const struct dsdn_draft_event *event;
    const struct dsdn_sign_key *key;
    uint32_t places;
    const uint8_t *signer;
    struct dsdn_error *error;
};

static int message_of(const struct signing *s, const struct place *place, uint8_t digest[32])
{
    const struct dsdn_draft *d = s->draft;
    return dsdn_embedded_message(desc_of(d, s->event), s->event->version, place->field, d->genesis, d->author, d->nonce,
                                 s->event->payload, s->event->len, digest, s->error);
}

static bool sign_place(void *self, const struct place *place)
{
    struct signing *s = self;
    uint8_t digest[32];
    if (!dsdn_equal32(place->signer, s->key->public_key) || message_of(s, place, digest)) return true;
    dsdn_sign(s->key, digest, place->signature);
    s->places++;
    return true;
}

uint32_t dsdn_draft_approve(struct dsdn_draft *draft, const struct dsdn_sign_key *key)
{
    struct signing s = {.draft = draft, .key = key};
    for (uint32_t i = 0; i < draft->event_cnt; i++) {
        s.event = &draft->events[i];
        each_place(draft, s.event, sign_place, &s);
    }
    return s.places;
}

static bool check_place(void *self, const struct place *place)
{
    struct signing *s = self;
    uint8_t digest[32];
    char hex[65];
    if (message_of(s, place, digest)) return false;
    if (dsdn_verify(NULL, place->signer, digest, place->signature)) return true;
    dsdn_hex_encode(place->signer, 32, hex);
    dsdn_fail(s->error, DSDN_E_SIGNATURE, "event %u (%s): the signature of %s (%s) is missing or does not match",
              (unsigned)(s->event - s->draft->events), desc_of(s->draft, s->event)->name, hex, place->field);
    return false;
}

static bool is_another_signer(void *self, const struct place *place)
{
    const struct signing *s = self;
    return !dsdn_equal32(place->signer, s->signer);
}

bool dsdn_draft_names(const struct dsdn_draft *d, const uint8_t key[32])
{
    for (uint32_t i = 0; i < d->event_cnt; i++)
        if (!each_place(d, &d->events[i], is_another_signer, &(struct signing){.signer = key})) return true;
    return false;
}

static bool is_settled(void *self, const struct place *place)
{
    struct signing *s = self;
    s->signer = place->signer;
    return dsdn_equal32(place->signer, s->draft->author) || check_place(s, place);
}

const uint8_t *dsdn_draft_missing(const struct dsdn_draft *d)
{
    for (uint32_t i = 0; i < d->event_cnt; i++) {
        struct signing s = {.draft = d, .event = &d->events[i]};
        if (!each_place(d, s.event, is_settled, &s)) return s.signer;
    }
    return NULL;
}

int dsdn_draft_seal(const struct dsdn_draft *d, const struct dsdn_sign_key *key, struct dsdn_batch_builder *builder,
                    struct dsdn_view *bundle, struct dsdn_error *error)
{
    if (!dsdn_equal32(d->author, key->public_key))
        return dsdn_fail(error, DSDN_E_AUTHORITY, "the key does not belong to the draft's author");
    dsdn_batch_builder_reset(builder);
    int rc = dsdn_batch_builder_begin(builder, DSDN_BUNDLE_POOL, d->author, d->nonce, d->valid_until, error);
    for (uint32_t i = 0; i < d->event_cnt && !rc; i++) {
        const struct dsdn_draft_event *e = &d->events[i];
        struct signing s = {.draft = d, .event = e, .error = error};
        if (!each_place(d, e, check_place, &s)) return DSDN_E_SIGNATURE;
        rc = dsdn_batch_builder_event(builder, desc_of(d, e)->type, e->version, e->payload, e->len, error);
    }
    if (!rc && d->reference) rc = dsdn_reference_append(builder, d->reference, error);
    return rc ? rc : dsdn_transaction_sign(builder, d->genesis, key, bundle, error);
}

int dsdn_draft_make_atomic(struct dsdn_draft *d, struct dsdn_error *error)
{
    const int marker = dsdn_event_find(d->catalogue->events, DSDN_TYPE_ATOMIC);
    if (marker < 0 || !dsdn_is_ledger(d->catalogue))
        return dsdn_fail(error, DSDN_E_USAGE, "only the transactions of a ledger can be atomic, and catalogue %s is none", d->catalogue->name);
    for (uint32_t i = 0; i < d->event_cnt; i++)
        if (d->events[i].event == (uint32_t)marker) return DSDN_OK;
    if (d->event_cnt >= DSDN_DRAFT_EVENTS_MAX)
        return dsdn_fail(error, DSDN_E_TOO_LARGE, "an atomic transaction can have at most %u events", DSDN_DRAFT_EVENTS_MAX - 1);
    uint32_t cap = d->event_cnt;
    uint8_t *payload = ARRAY_ROOM(d->events, d->event_cnt, cap) ? calloc(1, 1) : NULL;
    if (!payload) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for an event");
    d->events[d->event_cnt++] = (struct dsdn_draft_event){.event = (uint32_t)marker, .version = 1, .payload = payload, .len = 1};
    return DSDN_OK;
}

/* ---- reading ---- */

static void put_zeros(struct dsdn_text *t, uint32_t len)
{
    static const uint8_t zero[64];
    dsdn_text_hex(t, zero, len);
}

static int compare_keys(const void *a, const void *b)
{
    return memcmp(a, b, 32);
}

/* ["key", ...] as approvals that nobody has signed yet.  False: it is no such list. */
static bool put_approvers(struct dsdn_text *t, const json_t *keys)
{
    size_t cnt = json_array_size(keys);
    uint8_t(*ids)[32] = cnt && json_is_string(json_array_get(keys, 0)) ? calloc(cnt, 32) : NULL;
    for (size_t i = 0; ids && i < cnt; i++)
        if (!dsdn_json_hex(json_array_get(keys, i), ids[i], 32)) {
            free(ids);
            return false;
        }
    if (!ids) return false;
    qsort(ids, cnt, 32, compare_keys);
    dsdn_text_open(t, '[');
    for (size_t i = 0; i < cnt; i++) {
        dsdn_text_open(t, '{');
        dsdn_text_key(t, "id");
        dsdn_text_hex(t, ids[i], 32);
        dsdn_text_key(t, "signature");
        put_zeros(t, 64);
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, ']');
    free(ids);
    return true;
}

static void put_value(struct dsdn_text *t, const json_t *value)
{
    char *text = json_dumps(value, JSON_ENCODE_ANY | JSON_COMPACT);
    if (text) dsdn_text_put(t, text, strlen(text));
    else t->failed = DSDN_E_NO_MEMORY;
    t->comma = true;
    t->after_key = false;
    free(text);
}

static const struct dsdn_field *field_named(const struct dsdn_event_desc *desc, const char *name)
{
    const struct dsdn_field *f = dsdn_event_fields(desc);
    while (f->name && strcmp(f->name, name) != 0) f++;
    return f->name ? f : NULL;
}

/* Does this version add fields, of which the payload has none? */
static bool is_written_before(const struct dsdn_event_desc *desc, uint8_t version, const json_t *payload)
{
    bool adds = false;
    for (const struct dsdn_field *f = dsdn_event_fields(desc); f->name; f++) {
        if (f->since != version) continue;
        if (json_object_get(payload, f->name)) return false;
        adds = true;
    }
    return adds;
}

/* The newest version in force, unless the payload was written for an earlier one.  So a file keeps working after an upgrade. */
static uint8_t version_of(const struct dsdn_event_desc *desc, uint64_t protocol, const json_t *payload)
{
    uint8_t version = dsdn_event_newest(desc, protocol);
    while (version > 1 && is_written_before(desc, version, payload)) version--;
    return version;
}

/* The event as the strict reader wants it (log/json.h): with a version, and with zeros for signatures to come.  What is wrong
 * is left for that reader to name. */
static void complete_event(struct dsdn_text *t, const struct dsdn_catalogue *c, uint64_t protocol, const json_t *event)
{
    const char *type = json_string_value(json_object_get(event, "type")), *name;
    int index = type ? dsdn_event_named(c->events, type) : -1;
    const struct dsdn_event_desc *desc = index < 0 ? NULL : &c->events->events[index];
    json_t *payload = json_object_get(event, "payload"), *value;
    if (!desc || !json_is_object(payload)) {
        put_value(t, event);
        return;
    }
    dsdn_text_open(t, '{');
    if (!json_object_get(event, "version")) {
        dsdn_text_key(t, "version");
        dsdn_text_u64(t, version_of(desc, protocol, payload));
    }
    json_object_foreach((json_t *)event, name, value)
    {
        dsdn_text_key(t, name);
        if (value != payload) {
            put_value(t, value);
            continue;
        }
        const char *member;
        json_t *is;
        dsdn_text_open(t, '{');
        json_object_foreach(payload, member, is)
        {
            const struct dsdn_field *f = field_named(desc, member);
            dsdn_text_key(t, member);
            if (!f || !is_approvals(f) || !put_approvers(t, is)) put_value(t, is);
        }
        for (const struct dsdn_field *f = dsdn_event_fields(desc); f->name; f++)
            if (f->kind == DSDN_K_sig && !json_object_get(payload, f->name)) {
                dsdn_text_key(t, f->name);
                put_zeros(t, 64);
            }
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, '}');
}

static int read_event(struct dsdn_draft *d, uint64_t protocol, const json_t *event, struct dsdn_text *t,
                      uint8_t *payload, struct dsdn_error *error)
{
    struct dsdn_draft_event *e = &d->events[d->event_cnt];
    dsdn_text_clear(t);
    complete_event(t, d->catalogue, protocol, event);
    int rc = dsdn_text_status(t, error);
    if (!rc)
        rc = dsdn_json_read_event(d->catalogue->events, t->bytes, t->len, &e->event, &e->version, payload,
                                  DSDN_PAYLOAD_MAX, &e->len, error);
    if (rc) return rc;
    if (!(e->payload = malloc(e->len + 1))) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for an event");
    memcpy(e->payload, payload, e->len);
    d->event_cnt++;
    return DSDN_OK;
}

static int read_head(struct dsdn_draft *d, const json_t *root, struct dsdn_error *error)
{
    if (dsdn_json_hex(json_object_get(root, "genesis"), d->genesis, 32) &&
        dsdn_json_hex(json_object_get(root, "author"), d->author, 32) &&
        dsdn_json_decimal(json_object_get(root, "nonce"), false, &d->nonce) &&
        dsdn_json_decimal(json_object_get(root, "valid_until"), false, &d->valid_until) && json_object_size(root) == 5)
        return DSDN_OK;
    return dsdn_fail(error, DSDN_E_MALFORMED,
                     "a draft needs genesis and author (64 hex digits), nonce and valid_until (decimal strings), and events");
}

int dsdn_draft_read(struct dsdn_draft *d, uint64_t protocol, const void *text, size_t len, struct dsdn_error *error)
{
    struct dsdn_json_document document;
    if (len > DSDN_DRAFT_TEXT_MAX)
        return dsdn_fail(error, DSDN_E_TOO_LARGE, "the draft is %zu bytes; the limit is %u", len, DSDN_DRAFT_TEXT_MAX);
    int rc = dsdn_json_load(&document, text, len, error);
    if (rc) return rc;
    const json_t *events = json_object_get(document.root, "events");
    d->was_list = json_is_array(document.root);
    if (events) rc = read_head(d, document.root, error);
    else events = document.root;
    bool single = !json_is_array(events);
    size_t cnt = single ? 1 : json_array_size(events);
    if (!rc && (!cnt || cnt > DSDN_DRAFT_EVENTS_MAX))
        rc = dsdn_fail(error, DSDN_E_MALFORMED, "the draft has %zu events; it must have 1 to %u", cnt, DSDN_DRAFT_EVENTS_MAX);
    struct dsdn_text t;
    dsdn_text_init(&t, DSDN_DRAFT_TEXT_MAX, 0);
    uint8_t *payload = rc ? NULL : malloc(DSDN_PAYLOAD_MAX);
    if (!rc && (!payload || !(d->events = calloc(cnt, sizeof *d->events))))
        rc = dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a draft of %zu events", cnt);
    for (size_t i = 0; i < cnt && !rc; i++) {
        rc = read_event(d, protocol, single ? events : json_array_get(events, i), &t, payload, error);
        if (rc && error && !single) error->event = (uint32_t)i;
    }
    free(payload);
    dsdn_text_free(&t);
    dsdn_json_unload(&document);
    return rc;
}

void dsdn_draft_free(struct dsdn_draft *d)
{
    for (uint32_t i = 0; i < d->event_cnt; i++) free(d->events[i].payload);
    free(d->events);
    d->events = NULL;
    d->event_cnt = 0;
}

void dsdn_draft_write_object(const struct dsdn_draft *d, struct dsdn_text *t)
{
    dsdn_text_open(t, '{');
    dsdn_text_key(t, "genesis");
    dsdn_text_hex(t, d->genesis, 32);
    dsdn_text_key(t, "author");
    dsdn_text_hex(t, d->author, 32);
    dsdn_text_key(t, "nonce");
    dsdn_text_decimal(t, d->nonce, false);
    dsdn_text_key(t, "valid_until");
    dsdn_text_decimal(t, d->valid_until, false);
    dsdn_text_key(t, "events");
    dsdn_text_open(t, '[');
    for (uint32_t i = 0; i < d->event_cnt; i++)
        (void)dsdn_json_write_event(t, desc_of(d, &d->events[i]), d->events[i].version, d->events[i].payload, d->events[i].len,
                                    NULL);
    dsdn_text_close(t, ']');
    dsdn_text_close(t, '}');
}

void dsdn_draft_write(const struct dsdn_draft *d, struct dsdn_text *t)
{
    dsdn_draft_write_object(d, t);
    dsdn_text_line(t);
}
