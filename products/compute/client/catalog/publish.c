#include "products/compute/client/catalog/publish.h"

#include "client/light.h"
#include "client/money/rent.h"
#include "client/money/work_account.h"
#include "roles/chain/queries.h"
#include "roles/dsdn.h"
#include "roles/economy/queries.h"
#include "roles/storage/chunk.h"
#include "roles/work/queries.h"
#include "products/compute/runtimes/qemu/machine.h"
#include "sinks/publish/signing_request.h"
#include "statemachine/partial.h"

#include <stdlib.h>

#define CATALOG_FILE "image-catalog.json"

/* ---- small files and pointers ---- */

static int read_view(void *view, uint64_t offset, void *bytes, size_t len)
{
    memcpy(bytes, ((const struct dsdn_view *)view)->bytes + offset, len);
    return DSDN_OK;
}

static int store_bytes(struct dsdn *a, const char *name, struct dsdn_view bytes,
                       const struct layer_terms *terms, uint8_t object[32], struct dsdn_error *error)
{
    const struct dsdn_put_options put = {.struct_size = sizeof put,
                                         .read = read_view,
                                         .self = &bytes,
                                         .size = bytes.len,
                                         .name = name,
                                         .is_public = true,
                                         .copies = terms->copies,
                                         .days = terms->days};
    return terms->confirmed ? client_upload_for_workload(a, &(struct upload_file){&put, object, NULL}, 1, error)
                            : client_upload_checked(a, &put, object, error);
}

enum { POINTER_EVENTS = 3, POINTER_PAYLOAD_MAX = 256 };

static int write_request(const struct dsdn *a, const struct catalog_signer *signer, const struct agent_event *events, uint32_t cnt, struct dsdn_error *error)
{
    uint8_t payloads[POINTER_EVENTS][POINTER_PAYLOAD_MAX];
    struct dsdn_draft_event encoded[POINTER_EVENTS];
    struct dsdn_draft draft = {.catalogue = &dsdn_catalogue, .nonce = agent_next(a, signer->key), .events = encoded, .event_cnt = cnt};
    int rc = DSDN_OK;
    memcpy(draft.genesis, a->follower.genesis.hash, 32);
    memcpy(draft.author, signer->key, 32);
    for (uint32_t i = 0; !rc && i < cnt; i++) {
        const struct dsdn_event_desc *desc = &dsdn_event_table.events[events[i].event];
        uint8_t version = dsdn_event_newest(desc, dsdn_head(follower_state(&a->follower))->version);
        encoded[i] = (struct dsdn_draft_event){events[i].event, version, payloads[i], 0};
        rc = dsdn_event_encode(desc, version, events[i].fields, payloads[i], POINTER_PAYLOAD_MAX, &encoded[i].len, error);
    }
    return rc ? rc : signing_request_create(signer->request, &a->follower.genesis, &draft, error);
}

/* One transaction deletes and declares it, so that no reader finds it missing.  Events fail one by one, so
 * the declaration must be sure to pass: even an empty object needs a funded lease. */
static int point(struct dsdn *a, const struct catalog_signer *signer, const uint8_t pointer[32], const uint8_t target[32],
                 struct dsdn_error *error)
{
    const struct dsdn_rent_view view = client_rent_view(a, signer ? signer->key : a->key.public_key);
    const struct dsdn_ev_rent_paid rent = {view.owner,
                                           {0, dsdn_rent_needed(&view, 0, DSDN_DAY_MS / 1000) + 1}};
    const struct dsdn_ev_delete_requested deleted = {.target = pointer};
    const struct dsdn_ev_object_declared declared = {
        .object = pointer, .owner = view.owner, .rf = 1, .visibility = 1, .manifest = target};
    struct agent_event events[POINTER_EVENTS];
    uint32_t cnt = 0;
    uint8_t old[32];
    bool exists = dsdn_catalog_follow(view.state, view.owner, pointer, old);
    bool rented = dsdn_rent_known(view.state) && dsdn_storage_price(view.state);
    if (exists && dsdn_equal32(old, target) && !signer) return DSDN_OK;
    if (rented && dsdn_tariff_refusal(view.state, view.now_ms))
        return dsdn_fail(
            error, DSDN_E_INCOMPLETE,
            "the network takes no new files until its validators report a token price again (STALE_PRICE)");
    if (rented && rent.amount.units > dsdn_chain_spendable(view.state, view.owner, view.now_ms) / 2)
        return dsdn_fail(error, DSDN_E_INCOMPLETE,
                         "this key has too few tokens to keep its lease; see `dsdn balance`");
    if (rented) events[cnt++] = (struct agent_event){dsdn_EVENT_rent_paid, &rent};
    if (exists) events[cnt++] = (struct agent_event){dsdn_EVENT_delete_requested, &deleted};
    events[cnt++] = (struct agent_event){dsdn_EVENT_object_declared, &declared};
    return signer ? write_request(a, signer, events, cnt, error) : agent_do_all(a, events, cnt, error);
}

int catalog_delegate(struct dsdn *a, const struct catalog_signer *signer, const uint8_t delegate[32], struct dsdn_error *error)
{
    uint8_t catalog[32];
    int rc = agent_begin_light(a, AGENT_WRITES, error);
    if (rc) return rc;
    if (!dsdn_equal32(delegate, signer ? signer->key : a->key.public_key) &&
        !dsdn_catalog_follow(follower_state(&a->follower), delegate, dsdn_catalog_pointer, catalog))
        rc = dsdn_fail(
            error, DSDN_E_USAGE,
            "that account has no catalog, so nodes would stop taking images; run `dsdn image publish` with its key first");
    return agent_end_light(a, rc ? rc : point(a, signer, dsdn_catalog_delegation, delegate, error), error);
}

/* ---- entries ---- */

struct publishing {
    struct image_source *source;
    struct dsdn_catalog *catalog;
    struct layer_terms terms;
    struct layer_bill *bill; /* not NULL: files are only quoted */
};

static int store_file(const struct publishing *p, const char *name, const char *path, struct dsdn_layer *file,
                      struct dsdn_error *error)
{
    struct layer_terms terms = p->terms;
    terms.name = name;
    if (!dsdn_zero32(file->object)) return DSDN_OK;
    return p->bill ? client_layer_bill(p->source->client, file, path, &terms, p->bill, error)
                   : client_layer_store(p->source->client, file, path, &terms, error);
}

static int add_base(const struct publishing *p, const struct catalog_entry *entry, struct dsdn_error *error)
{
    struct dsdn_catalog_base base = {.layer_cnt = (uint32_t)entry->base->layer_cnt};
    struct dsdn_image_manifest manifest;
    char name[DSDN_CATALOG_NAME_CAP + 8];
    (void)snprintf(base.name, sizeof base.name, "%s", entry->name);
    (void)snprintf(base.platform, sizeof base.platform, "%s", entry->base->platform);
    (void)snprintf(name, sizeof name, "base-%s", base.name);
    int rc = image_source_manifest(p->source, entry->base, &manifest, error);
    for (const char *const *variable = manifest.environment; !rc && *variable; variable++)
        if (!dsdn_catalog_add_variable(&base, *variable))
            rc = dsdn_fail(error, DSDN_E_TOO_LARGE, "the environment of a base has at most %d bytes",
                           DSDN_CATALOG_ENVIRONMENT_CAP);
    for (uint32_t i = 0; !rc && i < base.layer_cnt; i++) {
        base.layers[i] = manifest.layers[i];
        rc = store_file(p, name, entry->base->layers[i].path, &base.layers[i], error);
    }
    return rc ? rc : dsdn_catalog_put_base(p->catalog, &base, error);
}

static bool is_machine_used(const void *state, const uint8_t hash[32])
{
    const struct dsdn_table *workloads = dsdn_table_whole(state, dsdn_TABLE_workload);
    for (uint32_t row = 0; row < workloads->row_end; row++) {
        const struct dsdn_row_workload *w = dsdn_workload_at(state, row);
        if (dsdn_table_live(workloads, row) && dsdn_work_exact(w) && dsdn_equal32(w->program, hash))
            return true;
    }
    return false;
}

static int add_machine(const struct publishing *p, const struct local_layer *file, struct dsdn_error *error)
{
    struct dsdn_machine *machine;
    int rc = dsdn_machine_open(file->path, file->hash, &machine, error);
    if (rc) return rc;
    const struct dsdn_machine_info *info = dsdn_machine_describe(machine);
    struct dsdn_catalog_machine entry = {
        .file.size = info->file_bytes, .version = info->version, .memory_mib = info->memory_mib};
    memcpy(entry.file.hash, info->hash, 32);
    memcpy(entry.known_result, info->known_result, 32);
    dsdn_machine_close(machine);
    rc = store_file(p, "machine", file->path, &entry.file, error);
    return rc ? rc
              : dsdn_catalog_put_machine(p->catalog, &entry, is_machine_used,
                                         follower_state(&p->source->client->follower), error);
}

static int add_entries(const struct publishing *p, const struct catalog_entry *entries, size_t cnt,
                       struct dsdn_error *error)
{
    int rc = DSDN_OK;
    for (size_t i = 0; !rc && i < cnt; i++)
        rc = entries[i].base ? add_base(p, &entries[i], error) : add_machine(p, entries[i].machine, error);
    return rc;
}

/* ---- the catalog ---- */

static int store_catalog(const struct publishing *p, struct dsdn_error *error)
{
    struct dsdn *a = p->source->client;
    struct dsdn_text text;
    uint8_t object[32], key[32];
    dsdn_text_init(&text, DSDN_CATALOG_BYTES_MAX, 0);
    dsdn_text_open(&text, '{');
    dsdn_catalog_describe(p->catalog, &text);
    dsdn_text_close(&text, '}');
    const struct dsdn_view bytes = {(const uint8_t *)text.bytes, text.len};
    int rc = dsdn_text_status(&text, error);
    if (!rc) rc = dsdn_catalog_parse(bytes, p->catalog, error); /* as every reader will */
    if (!rc) rc = store_bytes(a, CATALOG_FILE, bytes, &p->terms, object, error);
    dsdn_text_free(&text);
    if (rc) return rc;
    dsdn_object_key(a->key.public_key, object, key);
    return point(a, NULL, dsdn_catalog_pointer, key, error);
}

static int read_own(struct image_source *source, struct dsdn_error *error)
{
    struct dsdn *a = source->client;
    uint8_t object[32] = {0};
    if (dsdn_catalog_follow(follower_state(&a->follower), a->key.public_key, dsdn_catalog_pointer, object) &&
        client_quote_object(a, object) == DSDN_NO_ROW) {
        agent_warn(
            a, "%s",
            TR(a,
               "warning: the file of your catalog was deleted; the new one lists only what you publish now"));
        memset(object, 0, 32);
    }
    int rc = image_source_load(source, object, error);
    memset(source->catalog_object, 0, 32); /* it is about to change */
    return rc;
}

static int publish(struct publishing *p, const struct catalog_entry *entries, size_t cnt,
                   struct dsdn_error *error)
{
    struct dsdn *a = p->source->client;
    struct layer_bill bill = {.files = 0};
    if (dsdn_sys_validator_find(follower_state(&a->follower), a->key.public_key) != DSDN_NO_ROW)
        return dsdn_fail(
            error, DSDN_E_USAGE,
            "a validator's key cannot replace a catalog; publish with another key, and name it with `dsdn image delegate`");
    int rc = read_own(p->source, error);
    if (rc) return rc;
    p->catalog = p->source->catalog;
    p->terms.copies = client_work_copies(a, p->terms.copies);
    rc = add_entries(&(struct publishing){p->source, p->catalog, p->terms, &bill}, entries, cnt, error);
    if (!rc) rc = client_layer_afford(a, &p->terms, &bill, error);
    if (!rc) rc = add_entries(p, entries, cnt, error);
    return rc ? rc : store_catalog(p, error);
}

int catalog_publish(struct image_source *source, const struct catalog_entry *entries, size_t cnt,
                    const struct layer_terms *terms, struct dsdn_error *error)
{
    int rc = agent_begin(source->client, AGENT_WRITES, error);
    return rc ? rc
              : agent_end(source->client, publish(&(struct publishing){.source = source, .terms = *terms},
                                                  entries, cnt, error));
}

/* ---- models ---- */

static int store_model(struct image_source *source, const struct local_image *image,
                       const struct dsdn_image_defaults *defaults, uint8_t object[32],
                       struct dsdn_error *error)
{
    const struct layer_terms terms = {.name = CATALOG_MODEL_LAYER,
                                      .copies = client_work_copies(source->client, 0)};
    struct dsdn_image_manifest manifest;
    char name[32] = "model-";
    uint8_t *bytes, hash[32];
    size_t len;
    int rc = image_source_store(source, image, &terms, &manifest, error);
    manifest.defaults = *defaults;
    if (rc || (rc = dsdn_image_manifest_write(&manifest, &bytes, &len, error))) return rc;
    dsdn_sha256(bytes, len, hash);
    dsdn_hex_encode(hash, 8, name + strlen(name));
    rc = store_bytes(source->client, name, (struct dsdn_view){bytes, len}, &terms, object, error);
    free(bytes);
    return rc;
}

int catalog_store_model(struct image_source *source, const struct local_image *image,
                        const struct dsdn_image_defaults *defaults, char id[65], struct dsdn_error *error)
{
    uint8_t object[32];
    if (!image->command.cnt && !image->default_arguments.cnt)
        return dsdn_fail(error, DSDN_E_USAGE, "a model needs a command, and this image has none");
    int rc = agent_begin_light(source->client, AGENT_WRITES, error);
    if (rc) return rc;
    rc = store_model(source, image, defaults, object, error);
    if (!rc) dsdn_hex_encode(object, 32, id);
    return agent_end_light(source->client, rc, error);
}
