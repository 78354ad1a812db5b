#include "products/network/coordinator/api.h"

#include "log/text/paths.h"
#include "roles/dsdn.h"
#include "roles/storage/queries.h"

#include <stdlib.h>

enum { ANSWER_MAX = 64 << 20 };

/* The life of a bundle, for everybody who listens at /events. */
static void on_write(void *self, const struct trail_write *w)
{
    struct api *a = self;
    struct dsdn_text t;
    dsdn_text_init(&t, 4096, 0);
    dsdn_text_open(&t, '{');
    api_put_hex(&t, "bundle", w->message);
    api_put_write(&t, w);
    dsdn_text_close(&t, '}');
    if (!t.failed) dsdn_feed_tell(&a->c->seq.serve.lines, "bundle", t.bytes, t.len);
    dsdn_text_free(&t);
}

int api_open(struct coordinator *c, struct dsdn_error *error)
{
    struct api *a = c->api = calloc(1, sizeof *a);
    if (!a) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
    a->c = c;
    a->trail = trail_open(c->seq.follow);
    if (c->seq.options->api->mock) a->mock = mock_new(c);
    if (!a->trail || (c->seq.options->api->mock && !a->mock)) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
    a->trail->told = on_write;
    a->trail->self = a;
    return DSDN_OK;
}

void api_close(struct coordinator *c)
{
    struct api *a = c->api;
    if (!a) return;
    trail_close(a->trail);
    mock_free(a->mock);
    json_decref(a->scheduler);
    free(a);
    c->api = NULL;
}

/* ---- answers ---- */

void api_refuse(struct dsdn_request *r, enum api_error error, const char *detail)
{
    static const struct {
        const char *code, *id, *en;
        unsigned status;
    } errors[] = {
#define X(name, status, id, en) {#name, id, en, status},
        API_ERROR_LIST(X)
#undef X
    };
    struct dsdn_text t;
    dsdn_text_init(&t, 65536, 0);
    dsdn_text_open(&t, '{');
    api_put_text(&t, "code", errors[error].code);
    api_put_text(&t, "message_id", errors[error].id);
    api_put_text(&t, "message_en", errors[error].en);
    api_put_text(&t, "detail", detail && errors[error].status >= 500 ? WITHOUT_PATHS(detail) : detail);
    dsdn_text_close(&t, '}');
    dsdn_text_line(&t);
    dsdn_answer_text(r, errors[error].status, "application/json", &t);
}

void api_put(struct dsdn_text *t, const char *key, uint64_t value)
{
    dsdn_text_key(t, key);
    dsdn_text_u64(t, value);
}

void api_put_text(struct dsdn_text *t, const char *key, const char *text)
{
    dsdn_text_key(t, key);
    if (text)
        dsdn_text_string(t, text);
    else
        dsdn_text_null(t);
}

void api_put_bool(struct dsdn_text *t, const char *key, bool value)
{
    dsdn_text_key(t, key);
    dsdn_text_bool(t, value);
}

void api_put_hex(struct dsdn_text *t, const char *key, const uint8_t bytes[32])
{
    dsdn_text_key(t, key);
    dsdn_text_hex(t, bytes, 32);
}

void api_behind(struct api *a, uint64_t ordinal, uint16_t type)
{
    if (a->behind_cnt == API_AUDIT_MAX) return;
    for (uint32_t i = 0; i < a->behind_cnt; i++)
        if (a->behind[i].ordinal == ordinal) return;
    a->behind[a->behind_cnt++] = (struct trail_event){ordinal, type};
}

void api_behind_row(struct api *a, const uint8_t key[32])
{
    const struct trail_key *k = trail_find(a->trail, key);
    if (!k) return;
    api_behind(a, k->first.ordinal, k->first.type);
    api_behind(a, k->newest.ordinal, k->newest.type);
}

void api_begin(struct api *a, struct dsdn_text *t)
{
    a->behind_cnt = 0;
    dsdn_text_init(t, ANSWER_MAX, 0);
    dsdn_text_open(t, '{');
    dsdn_text_key(t, "summary");
    dsdn_text_open(t, '{');
}

void api_details(struct dsdn_text *t)
{
    dsdn_text_close(t, '}');
    dsdn_text_key(t, "details");
    dsdn_text_open(t, '{');
}

static const char *type_name(uint16_t type)
{
    const struct dsdn_event_table *events = dsdn_catalogue.events;
    for (uint32_t i = 0; i < events->event_cnt; i++)
        if (events->events[i].type == type) return events->events[i].name;
    return NULL;
}

/* Where the state stands, and what made it so. */
static void put_audit(struct api *a, struct dsdn_text *t)
{
    struct dsdn_follow_status status;
    dsdn_follow_status(a->c->seq.follow, &status);
    dsdn_text_key(t, "audit");
    dsdn_text_open(t, '{');
    api_put(t, "next", status.next);
    api_put(t, "settled", status.settled);
    if (a->c->seq.host.phase == HOST_STALLED) api_put_bool(t, "stale", true);
    dsdn_text_key(t, "events");
    dsdn_text_open(t, '[');
    for (uint32_t i = 0; i < a->behind_cnt; i++) {
        uint64_t sequence;
        if (!trail_sequence(a->trail, a->behind[i].ordinal, &sequence)) continue;
        dsdn_text_open(t, '{');
        api_put(t, "sequence", sequence);
        api_put(t, "ordinal", a->behind[i].ordinal);
        if (a->behind[i].type) api_put_text(t, "type", type_name(a->behind[i].type));
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, ']');
    dsdn_text_close(t, '}');
}

void api_end(struct api *a, struct dsdn_request *r, unsigned status, struct dsdn_text *t)
{
    dsdn_text_close(t, '}');
    put_audit(a, t);
    dsdn_text_close(t, '}');
    dsdn_text_line(t);
    dsdn_answer_text(r, status, "application/json", t);
}

void api_envelope(struct api *a, struct dsdn_text *t, bool good)
{
    const struct health *h = &a->c->seq.host.health;
    dsdn_text_key(t, "summary");
    dsdn_text_open(t, '{');
    api_put_bool(t, "ok", good);
    dsdn_text_close(t, '}');
    dsdn_text_key(t, "details");
    dsdn_text_open(t, '{');
    api_put_text(t, "version", DSDN_VERSION);
    api_put(t, "uptime_ms", clock_ticks() - h->begun_ms);
    api_put(t, "head", h->head);
    api_put_bool(t, "ready", !h->code);
    api_put_text(t, "reason", h->code);
    api_put(t, "nodes", api_state(a)->tables[dsdn_TABLE_node].live_cnt);
    api_put(t, "objects", api_state(a)->tables[dsdn_TABLE_object].live_cnt);
    dsdn_text_close(t, '}');
    a->behind_cnt = 0;
    put_audit(a, t);
}

/* ---- names ---- */

const struct dsdn_state *api_state(const struct api *a)
{
    return dsdn_engine_state(dsdn_follow_engine(a->c->seq.follow));
}

static bool hex_id(const char *name, uint8_t id[32])
{
    return strlen(name) == 64 && dsdn_hex_decode(name, 32, id);
}

bool api_node(struct api *a, struct dsdn_request *r, const char *name, uint32_t *row)
{
    const struct dsdn_state *s = api_state(a);
    const struct dsdn_table *nodes = &s->tables[dsdn_TABLE_node];
    uint32_t found = 0;
    uint8_t id[32];
    size_t len = strlen(name);
    if (hex_id(name, id)) {
        *row = dsdn_node_find(s, id);
        found = *row != DSDN_NO_ROW;
    } else if (a->mock) {
        struct dsdn_sign_key key;
        mock_node_key(name, &key);
        *row = dsdn_node_find(s, key.public_key);
        found = *row != DSDN_NO_ROW;
    }
    for (uint32_t i = 0; !found && len && i < nodes->row_end; i++) {
        const struct dsdn_row_node *n = dsdn_node_at(s, i);
        if (!dsdn_table_live(nodes, i) || n->label_len != len || memcmp(n->label, name, len) != 0) continue;
        for (uint32_t k = i + 1; k < nodes->row_end; k++) {
            const struct dsdn_row_node *other = dsdn_node_at(s, k);
            found +=
                dsdn_table_live(nodes, k) && other->label_len == len && memcmp(other->label, name, len) == 0;
        }
        found++;
        *row = i;
    }
    if (found != 1) api_refuse(r, found ? API_AMBIGUOUS : API_NODE_UNKNOWN, name);
    return found == 1;
}

/* Several owners can use the same root.  Returns how many objects have it, counting to 2 at most. */
static uint32_t find_by_root(const struct dsdn_state *s, const uint8_t root[32], uint32_t *row)
{
    enum { BY_ROOT = 0, INDEXED_BYTES = 8 };
    struct dsdn_walk walk;
    uint32_t found = 0;
    dsdn_walk_begin(&walk, &s->tables[dsdn_TABLE_object], BY_ROOT, root, INDEXED_BYTES);
    for (uint32_t i; found < 2 && (i = dsdn_walk_next(&walk)) != DSDN_NO_ROW;) {
        if (!dsdn_equal32(dsdn_object_at(s, i)->root, root)) continue;
        found++;
        *row = i;
    }
    return found;
}

bool api_object(struct api *a, struct dsdn_request *r, const char *name, uint32_t *row)
{
    const struct dsdn_state *s = api_state(a);
    uint32_t found = 0;
    uint8_t id[32];
    if (!hex_id(name, id)) {
        if (!a->mock) {
            api_refuse(r, API_BAD_ID, name);
            return false;
        }
        mock_object(name, id);
    }
    if (a->mock) {
        *row = dsdn_query_object(s, mock_user(a->mock)->public_key, id);
        found = *row != DSDN_NO_ROW;
    }
    if (!found) found = (*row = dsdn_object_find(s, id)) != DSDN_NO_ROW;
    if (!found) found = find_by_root(s, id, row);
    if (found != 1) api_refuse(r, found ? API_AMBIGUOUS : API_OBJECT_UNKNOWN, name);
    return found == 1;
}
