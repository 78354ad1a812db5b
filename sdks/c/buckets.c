/* buckets.c: the operations on buckets.  Each opens the handle's space and closes it again, so other processes can write in between.
 * The handle keeps what it has read of the journal, its sessions with nodes, and the space itself during a series of writes (held.h). */
#include "sdks/c/visit.h"

#include "products/storage/client/buckets/bucket_history.h"
#include "products/storage/client/buckets/outdated.h"
#include "products/storage/client/buckets/space_as.h"
#include "products/storage/client/buckets/space_rent.h"
#include "products/storage/client/buckets/space_writers.h"
#include "products/compute/client/deploy/store.h"
#include "roles/storage/chunk.h"
#include "sinks/transfer/kept_sessions.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <sys/stat.h>

/* ---- the host of products/storage/client/folders/ ---- */

static int on_wait(void *self, struct dsdn_error *error)
{
    return client_space_wait(((struct visit *)self)->space, error);
}

static int on_turn(void *self, struct dsdn_error *error)
{
    return client_space_turn(((struct visit *)self)->space, error);
}

static int on_fund(void *self, uint64_t bytes, uint64_t files, const struct bucket_settings *settings, struct dsdn_error *error)
{
    enum { AHEAD_BYTES = 16 << 20 }; /* otherwise each of many small writes would wait for a transfer of its own */
    return client_space_fund_ahead(((struct visit *)self)->space, &(struct space_need){bytes, files, bucket_copies(settings), settings}, AHEAD_BYTES, error);
}

static int on_flush(void *self, struct dsdn_error *error)
{
    struct visit *v = self;
    int rc = client_space_flush(v->space, error);
    if (rc || !v->folders.totals.unchanged || !v->place.bucket) return rc;
    return client_bucket_check_copies(v->space, v->place.bucket, error);
}

static void on_event(void *self, const struct folder_event *e)
{
    struct visit *v = self;
    if (e->action != FOLDER_FAILED && e->action != FOLDER_WARNING) return;
    agent_warn(v->space->client, "%s: %s", e->name, e->detail);
    if (e->action == FOLDER_FAILED && !v->first_failure.code) dsdn_fail(&v->first_failure, DSDN_E_INCOMPLETE, "%.100s: %s", e->name, e->detail);
}

static void on_progress(void *self, uint64_t done, uint64_t total)
{
    agent_progress(((struct visit *)self)->space->client, &(struct dsdn_progress){.done = done, .total = total, .text = ""});
}

/* NULL for a write, which would give up on a node that has forgotten its session. */
static struct dsdn_client *reading_client(const struct visit *v)
{
    return v->space && !v->space->options.writes ? v->space->client->transfers.client : NULL;
}

/* It does what an opening would. */
static int resume_space(struct client_space *space, struct dsdn_error *error)
{
    const int rc = client_space_turn(space, error);
    return rc ? rc : client_space_flush_gateway(space, error);
}

int sdk_visit_open(struct visit *v, struct dsdn_sdk_call *call, struct dsdn *client, bool writes, struct dsdn_error *error)
{
    const struct sdk_options *o = &call->options;
    *v = (struct visit){.call = call};
    const struct client_space_options how = {.number = call->sdk->space, .writes = writes && !o->dry_run, .plans = writes,
                                             .days = (uint32_t)o->days,
                                             .only_flushes = o->operation == SDK_FLUSH,
                                             .with_deleted = o->operation == SDK_UNDELETE || o->operation == SDK_RESTORE};
    if (!call->sdk->journal) call->sdk->journal = kept_journal_new(); /* without one, reads are only slower */
    v->space = held_space_take(&call->sdk->held, o);
    int rc = v->space ? resume_space(v->space, error) : client_space_open_kept(client, &how, call->sdk->journal, &v->space, error);
    if (rc) return rc;
    if (reading_client(v)) kept_sessions_give(&call->sdk->space_sessions, reading_client(v), clock_ticks());
    v->folders = (struct folders){.space = v->space->space,
                                  .key = &v->space->key,
                                  .home = client->options.home,
                                  .client = &client->options,
                                  .host = {v, on_wait, on_turn, on_fund, on_flush, on_event, on_progress, NULL},
                                  .options = {.dry_run = o->dry_run,
                                              .deletes = o->deletes,
                                              .checksum = o->checksum,
                                              .no_ignore = o->no_ignore,
                                              .exclude_from = o->exclude_from,
                                              .replaces = o->replace || o->operation == SDK_SYNC,
                                              .force = o->force,
                                              .allow_secrets = o->allow_secrets,
                                              .type = o->type,
                                              .excludes = (const char *const *)o->exclude.items,
                                              .exclude_cnt = (uint32_t)o->exclude.cnt}};
    return DSDN_OK;
}

int sdk_visit_close(struct visit *v, int rc)
{
    folder_release(&v->place);
    if (reading_client(v)) kept_sessions_take(&v->call->sdk->space_sessions, reading_client(v));
    if (!rc && v->may_stay_open)
        held_space_keep(&v->call->sdk->held, v->space);
    else
        client_space_close(v->space);
    return rc;
}

int sdk_visit_resolve(struct visit *v, const char *key, unsigned flags, struct dsdn_error *error)
{
    const char *bucket = v->call->options.bucket;
    bool is_address = folder_is_address(bucket);
    char *address;
    int rc = is_address ? DSDN_OK : bucket_name_check(bucket, error);
    if (rc) return rc;
    if (asprintf(&address, "%s%s%s%s", is_address ? "" : FOLDER_SCHEME, bucket, bucket[strlen(bucket) - 1] == '/' ? "" : "/", key) < 0)
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for an address");
    rc = folder_resolve(&v->folders, address, flags, &v->place, error);
    free(address);
    return rc;
}

static int await_disk(struct visit *v, struct dsdn_error *error)
{
    int rc;
    CLIENT_SPACE_AWAIT(rc, v->space, error, space_reached(v->space->space, NULL, space_serial(v->space->space), BUCKET_SPOOL, error));
    return rc;
}

static void write_summary(const struct visit *v)
{
    struct dsdn_text *t = &v->call->json;
    char url[DEPLOY_URL_CAP];
    uint8_t id[32];
    dsdn_object_key(v->place.id.owner, v->place.id.head, id);
    bool is_site = v->place.bucket && folder_is_public(&v->place) && !store_site_url(v->call->sdk->gateway, id, url, NULL);
    client_describe_name(t, "bucket", v->place.name);
    client_describe_id(t, "id", v->place.bucket ? id : NULL);
    client_describe_name(t, "url", is_site ? url : NULL);
    client_describe_folder_totals(t, &v->folders.totals);
}

int sdk_visit_finish(struct visit *v, struct dsdn_error *error)
{
    const struct folder_totals *totals = &v->folders.totals;
    /* A handle may be closed before its next commit, so nothing else would keep the RPO of a tier. */
    bool has_tier = v->space->options.writes && v->place.bucket && bucket_settings(v->place.bucket)->features.tier;
    bool flushes = v->call->options.flush || has_tier;
    v->may_stay_open = v->space->options.writes && !flushes;
    int rc = !v->space->options.writes ? DSDN_OK : flushes ? folder_finish(&v->folders, error) : await_disk(v, error);
    if (rc) return rc;
    if (totals->conflicts && v->place.bucket && bucket_settings(v->place.bucket)->features.versioning)
        agent_warn(v->space->client, "another writer changed %" PRIu64 " of the keys first, and that change stays; your uploads are older versions",
                   totals->conflicts);
    else if (totals->conflicts)
        agent_warn(v->space->client, "another writer changed %" PRIu64 " of the keys first, and that change stays; your uploads are in dsdn://%s/%s",
                   totals->conflicts, v->place.name, BUCKET_CONFLICTS);
    if (v->folders.sending && (rc = client_space_keep_alive(v->space, error))) return rc;
    if (flushes) client_space_tidy(v->space);
    if (totals->failed)
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "%" PRIu64 " of the files failed, and the others are done; the first was %s", totals->failed,
                         v->first_failure.message);
    rc = folder_check_complete(&v->folders, error);
    if (!rc) write_summary(v);
    return rc;
}

static int check_outdated(struct visit *v, struct dsdn_error *error)
{
    const struct sdk_options *o = &v->call->options;
    return o->version_id || o->dry_run ? DSDN_OK : client_outdated_check_bucket(v->space, v->place.bucket, v->place.id.owner, "download", getenv, error);
}

/* ---- put, sync, remove and flush ---- */

static int wanted_bucket(const struct visit *v, struct folder_bucket *bucket, struct dsdn_error *error)
{
    const struct sdk_options *o = &v->call->options;
    *bucket = (struct folder_bucket){.which = (o->copies ? BUCKET_SET_COPIES : 0u) | (o->cipher ? BUCKET_SET_ENC : 0u)};
    return client_bucket_settings(v->place.name, o->is_public, o->cipher, (uint8_t)o->copies, &bucket->settings, error);
}

static int check_source(const char *path, bool as_folder, struct dsdn_error *error)
{
    struct stat st;
    if (stat(path, &st) != 0) return dsdn_fail_errno(error, errno, "opening %.250s", path);
    if (as_folder ? S_ISDIR(st.st_mode) : S_ISREG(st.st_mode) || S_ISFIFO(st.st_mode)) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_USAGE, "%.200s is not a %s; put stores a file, and sync a folder", path, as_folder ? "folder" : "regular file");
}

int sdk_put(struct dsdn_sdk_call *call, struct dsdn *client, struct dsdn_error *error)
{
    const struct sdk_options *o = &call->options;
    struct folder_bucket bucket;
    struct visit v;
    if (!*o->key || o->key[strlen(o->key) - 1] == '/') return dsdn_fail(error, DSDN_E_USAGE, "a key must not be empty or end with a slash");
    int rc = o->path ? check_source(o->path, false, error) : DSDN_OK;
    if (rc) return rc;
    sdk_stage(call, "uploading", 0, 95);
    rc = sdk_visit_open(&v, call, client, true, error);
    if (!rc) rc = sdk_visit_resolve(&v, "", FOLDER_NEW, error);
    if (!rc) rc = wanted_bucket(&v, &bucket, error);
    if (!rc && o->path) rc = folder_send(&v.folders, &(struct folder_source){o->path, o->key, -1}, 1, &v.place, &bucket, error);
    if (!rc && !o->path) rc = folder_send_bytes(&v.folders, call->input, o->key, &v.place, &bucket, error);
    return sdk_visit_close(&v, rc ? rc : sdk_visit_finish(&v, error));
}

static int sync_up(struct dsdn_sdk_call *call, struct dsdn *client, struct dsdn_error *error)
{
    const struct sdk_options *o = &call->options;
    struct folder_bucket bucket;
    struct visit v;
    int rc = check_source(o->source, true, error);
    if (rc) return rc;
    sdk_stage(call, "uploading", 0, 95);
    rc = sdk_visit_open(&v, call, client, true, error);
    if (!rc) rc = folder_resolve(&v.folders, o->destination, FOLDER_NEW | FOLDER_PREFIX, &v.place, error);
    if (!rc) rc = wanted_bucket(&v, &bucket, error);
    if (!rc) rc = folder_send(&v.folders, &(struct folder_source){o->source, "", -1}, 1, &v.place, &bucket, error);
    return sdk_visit_close(&v, rc ? rc : sdk_visit_finish(&v, error));
}

int sdk_sync(struct dsdn_sdk_call *call, struct dsdn *client, struct dsdn_error *error)
{
    const struct sdk_options *o = &call->options;
    struct visit v;
    if (folder_is_address(o->source) == folder_is_address(o->destination))
        return dsdn_fail(error, DSDN_E_USAGE, "sync copies between a local folder and an address, such as dsdn://photos");
    if (folder_is_address(o->destination)) return sync_up(call, client, error);
    if (o->is_public || o->copies || o->cipher || o->days)
        return dsdn_fail(error, DSDN_E_USAGE, "the options \"public\", \"copies\", \"cipher\" and \"days\" are for uploads");
    sdk_stage(call, "downloading", 0, 99);
    int rc = sdk_visit_open(&v, call, client, false, error);
    if (!rc) rc = folder_resolve(&v.folders, o->source, FOLDER_PREFIX, &v.place, error);
    if (!rc) rc = folder_receive(&v.folders, &v.place, o->destination, error);
    if (!rc) rc = sdk_visit_finish(&v, error);
    return sdk_visit_close(&v, rc ? rc : check_outdated(&v, error));
}

int sdk_remove(struct dsdn_sdk_call *call, struct dsdn *client, struct dsdn_error *error)
{
    const struct sdk_options *o = &call->options;
    struct visit v;
    if (!o->bucket) return sdk_remove_file(call, client, error);
    if (o->version_id) return sdk_remove_version(call, client, error);
    int rc = sdk_visit_open(&v, call, client, true, error);
    if (!rc) rc = sdk_visit_resolve(&v, o->key, 0, error);
    if (!rc && v.place.is_folder && v.place.exists && !o->recursive)
        rc = dsdn_fail(error, DSDN_E_USAGE, "\"%.200s\" is a folder; the option \"recursive\" deletes all its files", o->key);
    if (!rc) rc = folder_remove(&v.folders, &v.place, error);
    return sdk_visit_close(&v, rc ? rc : sdk_visit_finish(&v, error));
}

int sdk_flush(struct dsdn_sdk_call *call, struct dsdn *client, struct dsdn_error *error)
{
    struct visit v;
    sdk_stage(call, "uploading", 0, 0);
    int rc = sdk_visit_open(&v, call, client, true, error);
    if (!rc) rc = folder_finish(&v.folders, error);
    if (!rc) rc = client_space_renew(v.space, error);
    const struct writers_query query = {.flushes = true, .lenient = call->options.force, .variable = getenv};
    if (!rc) rc = client_space_ask_writers(v.space, &query, NULL, error);
    dsdn_text_member_u64(&call->json, "conflicts", v.folders.totals.conflicts);
    return sdk_visit_close(&v, rc);
}

/* ---- get and list ---- */

static int write_key(void *self, const struct folder_file *file, const struct bucket_entry *entry, struct dsdn_error *error)
{
    struct visit *v = self;
    client_describe_key(&v->call->json, &v->place, file, entry);
    return dsdn_text_status(&v->call->json, error);
}

int sdk_get(struct dsdn_sdk_call *call, struct dsdn *client, struct dsdn_error *error)
{
    const struct sdk_options *o = &call->options;
    struct visit v;
    uint8_t *bytes = NULL;
    size_t len = 0;
    sdk_stage(call, "downloading", 0, 99);
    int rc = sdk_visit_open(&v, call, client, false, error);
    if (!rc) rc = sdk_visit_resolve(&v, o->key, o->version_id ? FOLDER_PATH : 0, error);
    if (!rc && o->version_id) rc = folder_choose_version(&v.folders, &v.place, o->version_id, error);
    if (!rc && (!v.place.exists || v.place.is_folder)) rc = dsdn_fail(error, DSDN_E_NOT_FOUND, "bucket %s has no key \"%.200s\"", v.place.name, o->key);
    if (!rc) rc = folder_list(&v.folders, &v.place, false, write_key, &v, error);
    v.folders.options.path_is_typed = true;
    if (!rc && o->path) rc = folder_get(&v.folders, &v.place, o->offset, o->length, o->path, -1, error);
    if (!rc && !o->path) rc = folder_get_bytes(&v.folders, &v.place, o->offset, o->length, &bytes, &len, error);
    sdk_give(call, "data", bytes, len, bytes);
    return sdk_visit_close(&v, rc ? rc : check_outdated(&v, error));
}

static int add_key(void *self, const struct folder_file *file, const struct bucket_entry *entry, struct dsdn_error *error)
{
    struct dsdn_text *t = &((struct visit *)self)->call->json;
    if (!*file->name) return DSDN_OK; /* the entry of the folder itself */
    dsdn_text_open(t, '{');
    int rc = write_key(self, file, entry, error);
    dsdn_text_close(t, '}');
    return rc;
}

static void add_bucket(void *self, struct bucket *bucket)
{
    dsdn_text_open(self, '{');
    client_describe_bucket(self, bucket);
    dsdn_text_close(self, '}');
}

int sdk_list(struct dsdn_sdk_call *call, struct dsdn *client, struct dsdn_error *error)
{
    const struct sdk_options *o = &call->options;
    struct visit v;
    dsdn_text_key(&call->json, "entries");
    dsdn_text_open(&call->json, '[');
    int rc = o->bucket ? DSDN_OK : sdk_list_files(call, client, error);
    if (rc) return rc;
    rc = sdk_visit_open(&v, call, client, false, error);
    if (!rc && !o->bucket) CLIENT_SPACE_AWAIT(rc, v.space, error, space_list(v.space->space, add_bucket, &call->json, error));
    if (!rc && o->bucket) rc = sdk_visit_resolve(&v, o->prefix ? o->prefix : "", FOLDER_PREFIX, error);
    if (!rc && o->bucket) rc = folder_list(&v.folders, &v.place, o->recursive, add_key, &v, error);
    dsdn_text_close(&call->json, ']');
    return sdk_visit_close(&v, rc);
}
