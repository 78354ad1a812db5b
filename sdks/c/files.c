/* files.c: the operations on single files. */
#include "sdks/c/private.h"

#include "products/storage/client/buckets/outdated.h"
#include "products/storage/client/files/get.h"
#include "products/storage/client/files/lock.h"
#include "products/storage/client/files/names.h"
#include "client/light.h"
#include "client/local.h"
#include "log/source.h"
#include "views/address.h"

/* ---- upload ---- */

static int read_input(void *self, uint64_t offset, void *bytes, size_t len)
{
    const struct dsdn_view *input = self;
    memcpy(bytes, input->bytes + offset, len);
    return DSDN_OK;
}

static int read_readers(const struct sdk_strings *list, uint8_t keys[DSDN_READERS_MAX][32], struct dsdn_error *error)
{
    int rc = list->cnt > DSDN_READERS_MAX ? dsdn_fail(error, DSDN_E_USAGE, "a file has at most %u readers", DSDN_READERS_MAX) : DSDN_OK;
    for (size_t i = 0; i < list->cnt && !rc; i++)
        rc = address_parse("a reader", list->items[i], keys[i], error);
    return rc;
}

int sdk_upload(struct dsdn_sdk_call *call, struct dsdn *client, struct dsdn_error *error)
{
    const struct sdk_options *o = &call->options;
    uint8_t readers[DSDN_READERS_MAX][32], object[32];
    struct dsdn_put_options put = {.struct_size = sizeof put,
                                   .path = o->path,
                                   .read = o->path ? NULL : read_input,
                                   .self = &call->input,
                                   .size = call->input.len,
                                   .name = o->name,
                                   .type = o->type,
                                   .is_public = o->is_public,
                                   .readers = *readers,
                                   .reader_cnt = (uint32_t)o->readers.cnt,
                                   .copies = (uint32_t)o->copies,
                                   .days = (uint32_t)o->days,
                                   .cipher = o->cipher,
                                   .tier = o->tier,
                                   .allow_secrets = o->allow_secrets};
    sdk_stage(call, "uploading", 0, 95);
    int rc = read_readers(&o->readers, readers, error);
    if (!rc && o->erasure) rc = client_erasure_parse(o->erasure, &put, error);
    if (!rc && o->lock) rc = client_lock_parse(o->lock, &put.lock_s, error);
    struct client_source source = {.fd = -1};
    if (!rc) rc = client_source_open(&source, &client->options, &put, false, error);
    struct dsdn_put_options prepared = put;
    if (!rc) rc = client_quote_prepare(&prepared, error);
    if (!rc) rc = dsdn_put_file(client, &put, object, error);
    client_source_close(&source);
    if (rc) return rc;
    client_describe_id(&call->json, "id", object);
    client_describe_name(&call->json, "name", prepared.name);
    dsdn_text_member_u64(&call->json, "size", prepared.size);
    client_describe_bool(&call->json, "public", o->is_public);
    if (o->lock) client_describe_time(&call->json, "locked_ms", client_lock_end(client, object));
    return DSDN_OK;
}

int sdk_lock(struct dsdn_sdk_call *call, struct dsdn *client, struct dsdn_error *error)
{
    const struct sdk_options *o = &call->options;
    struct dsdn_lock_options what = {.struct_size = sizeof what, .file = o->name, .max_cost = o->max_fee};
    struct dsdn_lock_info info = {.struct_size = sizeof info};
    int rc = client_lock_parse(o->lock, &what.seconds, error);
    if (!rc) rc = client_lock_file(client, &what, o->dry_run, &info, error);
    if (!rc) client_describe_lock(&call->json, &info);
    return rc;
}

/* ---- download ---- */

/* Growing a large buffer moves its pages and copies nothing. */
static int append(void *self, const void *bytes, size_t len)
{
    return dsdn_buffer_add(self, bytes, len, NULL);
}

int sdk_download(struct dsdn_sdk_call *call, struct dsdn *client, struct dsdn_error *error)
{
    const struct sdk_options *o = &call->options;
    struct dsdn_file_info info = {.struct_size = sizeof info};
    struct dsdn_buffer memory = {NULL, 0, 0};
    uint8_t owner[32];
    const struct dsdn_get_options get = {.struct_size = sizeof get,
                                         .file = o->name,
                                         .owner = owner,
                                         .path = o->path,
                                         .replace = o->replace,
                                         .write = o->path ? NULL : append,
                                         .self = &memory,
                                         .offset = o->offset,
                                         .len = o->length};
    sdk_stage(call, "downloading", 0, 99);
    int rc = sdk_owner(call, client, owner, error);
    if (!rc) rc = client_get_file(client, &get, &call->sdk->file_sessions, &info, error);
    if (rc) {
        dsdn_buffer_free(&memory);
        return rc;
    }
    sdk_give(call, "data", memory.bytes, memory.len, memory.bytes);
    client_describe_file(&call->json, &info);
    if (client_names_is_id(o->name, info.object)) return DSDN_OK;
    rc = agent_begin_light(client, AGENT_READS, error);
    return rc ? rc : agent_end_light(client, client_outdated_check(client, owner, error), error);
}

/* ---- list, remove and status ---- */

static void add_entry(void *self, const struct dsdn_entry *entry)
{
    if (entry->state == DSDN_ENTRY_EXPIRED || entry->state == DSDN_ENTRY_OTHER) return;
    dsdn_text_open(self, '{');
    client_describe_entry(self, entry);
    dsdn_text_close(self, '}');
}

int sdk_list_files(struct dsdn_sdk_call *call, struct dsdn *client, struct dsdn_error *error)
{
    return dsdn_list_files(client, NULL, add_entry, &call->json, error);
}

static void count(void *self, const uint8_t object[32])
{
    (void)object;
    ++*(uint64_t *)self;
}

int sdk_remove_file(struct dsdn_sdk_call *call, struct dsdn *client, struct dsdn_error *error)
{
    uint64_t cnt = 0;
    const struct dsdn_delete_options options = {
        .struct_size = sizeof options, .file = call->options.name, .all_versions = call->options.all, .deleted = count, .self = &cnt};
    int rc = dsdn_delete_file(client, &options, error);
    dsdn_text_member_u64(&call->json, "deleted", cnt);
    return rc;
}

/* Too few copies are a status, not a failure. */
int sdk_file_status(struct dsdn_sdk_call *call, struct dsdn *client, struct dsdn_error *error)
{
    struct dsdn_file_status status = {.struct_size = sizeof status};
    const struct dsdn_status_options options = {.struct_size = sizeof options, .file = call->options.file};
    int rc = dsdn_get_status(client, &options, &status, error);
    if (rc && (rc != DSDN_E_INCOMPLETE || !status.wanted)) return rc;
    client_describe_file_status(&call->json, &status, false);
    return DSDN_OK;
}
