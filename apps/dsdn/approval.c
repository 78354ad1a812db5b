#include "apps/dsdn/approval.h"

#include "log/json_value.h"
#include "roles/dsdn.h"
#include "roles/events.h"
#include "products/compute/images/catalog.h"
#include "views/reports/proposals.h"
#include "views/client/wallet.h"

#include <inttypes.h>
#include <stdlib.h>

#define TELL(label, ...) report_field(&(struct report){.out = stderr}, label, __VA_ARGS__)

static const char *key_text(const uint8_t key[32], char out[65])
{
    dsdn_hex_encode(key, 32, out);
    return out;
}

static void show_action(const struct dsdn_event_desc *desc, const struct dsdn_draft_event *e)
{
    char text[ACTION_TEXT_LEN];
    struct dsdn_ev_object_declared object;
    action_text((struct dsdn_proposed){desc->type, e->version, {e->payload, e->len}}, text);
    bool has_words = strncmp(text, desc->name, strlen(desc->name)) != 0;
    if (e->event == dsdn_EVENT_object_declared &&
        !dsdn_event_decode(desc, e->version, e->payload, e->len, &object, NULL) && object.manifest &&
        dsdn_equal32(object.object, dsdn_catalog_delegation))
        TELL("action", "name %s as the publisher of images", key_text(object.manifest, text));
    else
        TELL("action", "%s", has_words ? text : desc->doc);
    if (e->event == dsdn_EVENT_governance_mode_changed) TELL("warning", "the mode can never move back");
}

/* As ASCII JSON, so that no text can pose as another line. */
static int show_field(const struct dsdn_field *f, const json_t *value, struct dsdn_error *error)
{
    if (!value || f->kind == DSDN_K_sig || f->kind == DSDN_K_opt_sig) return DSDN_OK;
    if (f->record && strcmp(f->record->name, "approval") == 0) {
        for (size_t i = 0; i < json_array_size(value); i++)
            TELL("", "approver: %s", json_string_value(json_object_get(json_array_get(value, i), "id")));
        return DSDN_OK;
    }
    char *text = json_dumps(value, JSON_ENCODE_ANY | JSON_ENSURE_ASCII);
    if (!text) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the field %s", f->name);
    TELL("", "%s: %s", f->name, text);
    free(text);
    return DSDN_OK;
}

static int show_fields(const struct dsdn_event_desc *desc, const struct dsdn_draft_event *e,
                       struct dsdn_error *error)
{
    struct dsdn_json_document document;
    struct dsdn_text t;
    dsdn_text_init(&t, DSDN_DRAFT_TEXT_MAX, 0);
    int rc = dsdn_json_write_payload(&t, desc, e->version, e->payload, e->len, error);
    if (!rc) rc = dsdn_text_status(&t, error);
    if (!rc) rc = dsdn_json_load(&document, t.bytes, t.len, error);
    if (!rc) {
        for (const struct dsdn_field *f = dsdn_event_fields(desc); !rc && f->name; f++)
            rc = show_field(f, json_object_get(document.root, f->name), error);
        dsdn_json_unload(&document);
    }
    dsdn_text_free(&t);
    return rc;
}

int approval_show(const struct dsdn_draft *d, const struct dsdn_genesis *genesis, struct dsdn_error *error)
{
    char hex[65], name[REPORT_NAME_LEN], chain[REPORT_NAME_LEN], date[REPORT_DATE_LEN];
    int rc = DSDN_OK;
    if (genesis) {
        const struct dsdn_ev_genesis_declared *g = &genesis->event;
        TELL("network", "%s, on %s", report_name(g->network_id.bytes, g->network_id.len, name),
             g->da_chain_id.len ? report_name(g->da_chain_id.bytes, g->da_chain_id.len, chain)
                                : "no DA layer");
    }
    TELL("genesis", "%s", key_text(d->genesis, hex));
    TELL("author", "%s, nonce %" PRIu64, key_text(d->author, hex), d->nonce);
    if (d->valid_until)
        TELL("expires", "%s, unless the author changes that", report_date(NULL, d->valid_until, date));
    for (uint32_t i = 0; !rc && i < d->event_cnt; i++) {
        const struct dsdn_event_desc *desc = &d->catalogue->events->events[d->events[i].event];
        TELL("event", "%" PRIu32 " of %" PRIu32 ": %s", i + 1, d->event_cnt, desc->name);
        if (d->catalogue == &dsdn_catalogue) show_action(desc, &d->events[i]);
        rc = show_fields(desc, &d->events[i], error);
    }
    return rc;
}

int approval_show_request(const struct signing_request *r, struct dsdn_error *error)
{
    const struct signing_request *first = signing_request_choose(r, 0);
    int rc = approval_show(&first->draft, &r->genesis, error);
    if (!rc && first != r)
        TELL("height",
             "from %" PRIu64 " to %" PRIu64 "; you sign for each, and the sender takes the earliest",
             signing_request_height(first), signing_request_height(r));
    return rc;
}

void approval_show_next(const struct signing_request *r)
{
    const uint8_t *next = signing_request_next(r);
    char hex[65];
    if (next)
        TELL("next", "pass the file to the holder of %s", key_text(next, hex));
    else
        TELL("next", "all have signed; anybody can submit the file with `dsdn send`");
}
