/* versions.c: the operations on the versions and earlier states of a bucket. */
#include "sdks/c/visit.h"

#include "products/storage/client/buckets/bucket_restore.h"
#include "products/storage/client/buckets/bucket_versions.h"

#include <stdlib.h>

/* ---- versioning ---- */

static int check_versioning(struct visit *v, struct bucket_settings *settings, struct dsdn_error *error)
{
    if (!v->place.bucket) return space_check_features(v->space->space, settings, error);
    if (bucket_writable(v->place.bucket, 0, error) == DSDN_E_LOCKED) return DSDN_E_LOCKED;
    return bucket_check_features(v->place.bucket, BUCKET_SET_VERSIONING, &settings->features, error);
}

static int set_versioning(struct visit *v, enum bucket_versioning state, struct dsdn_error *error)
{
    struct client_space *s = v->space;
    struct bucket *bucket = v->place.bucket;
    struct bucket_settings settings;
    if (*v->place.key) return dsdn_fail(error, DSDN_E_USAGE, "versioning is set for a whole bucket");
    int rc = client_bucket_settings(v->place.name, false, NULL, 0, &settings, error);
    if (bucket) settings = *bucket_settings(bucket);
    if (rc || settings.features.versioning == state) return rc;
    settings.features.versioning = (uint8_t)state;
    rc = check_versioning(v, &settings, error);
    if (!rc) rc = v->folders.host.fund(v, 0, 0, &settings, error);
    if (!rc && bucket)
        CLIENT_SPACE_AWAIT(rc, s, error,
                           bucket_configure(bucket, BUCKET_SET_VERSIONING, &settings, NULL, error));
    if (!rc && !bucket)
        CLIENT_SPACE_AWAIT(rc, s, error, space_create(s->space, &settings, &v->place.bucket, NULL, error));
    return rc;
}

int sdk_versioning(struct dsdn_sdk_call *call, struct dsdn *client, struct dsdn_error *error)
{
    bool on = strcmp(call->options.state, "on") == 0;
    struct visit v;
    if (!on && strcmp(call->options.state, "suspended") != 0)
        return dsdn_fail(error, DSDN_E_USAGE, "the option \"state\" must be \"on\" or \"suspended\"");
    int rc = sdk_visit_open(&v, call, client, true, error);
    if (!rc) rc = sdk_visit_resolve(&v, "", on ? FOLDER_NEW : 0, error);
    if (!rc) rc = set_versioning(&v, on ? BUCKET_VERSIONING_ON : BUCKET_VERSIONING_SUSPENDED, error);
    if (!rc) rc = client_space_flush(v.space, error);
    if (!rc) client_describe_bucket(&call->json, v.place.bucket);
    return sdk_visit_close(&v, rc);
}

/* ---- listing and removing ---- */

static int add_version(void *self, const struct bucket_entry *entry, uint64_t generation,
                       struct dsdn_error *error)
{
    dsdn_text_open(self, '{');
    client_describe_version(self, entry, generation);
    dsdn_text_close(self, '}');
    return dsdn_text_status(self, error);
}

int sdk_versions(struct dsdn_sdk_call *call, struct dsdn *client, struct dsdn_error *error)
{
    const struct sdk_options *o = &call->options;
    struct visit v;
    dsdn_text_key(&call->json, "entries");
    dsdn_text_open(&call->json, '[');
    int rc = sdk_visit_open(&v, call, client, false, error);
    if (!rc) rc = sdk_visit_resolve(&v, o->prefix ? o->prefix : "", FOLDER_PATH, error);
    if (!rc)
        rc = (o->deleted ? client_deleted_list : client_versions_list)(v.space, v.place.bucket, v.place.key,
                                                                       add_version, &call->json, error);
    dsdn_text_close(&call->json, ']');
    return sdk_visit_close(&v, rc);
}

int sdk_remove_version(struct dsdn_sdk_call *call, struct dsdn *client, struct dsdn_error *error)
{
    const struct sdk_options *o = &call->options;
    struct bucket_entry *entry = NULL;
    struct visit v;
    int rc = sdk_visit_open(&v, call, client, true, error);
    if (!rc) rc = sdk_visit_resolve(&v, o->key, FOLDER_PATH, error);
    if (!rc) rc = client_version_get(v.space, v.place.bucket, v.place.key, o->version_id, &entry, error);
    if (!rc) rc = client_version_remove(v.space, v.place.bucket, entry, o->bypass_governance, error);
    free(entry);
    v.folders.totals.deleted = !rc;
    return sdk_visit_close(&v, rc ? rc : sdk_visit_finish(&v, error));
}

/* ---- undelete and restore ---- */

static int begin_restoration(struct visit *v, struct dsdn_sdk_call *call, struct dsdn *client,
                             const char *path, struct restoration *r, struct dsdn_error *error)
{
    int rc = sdk_visit_open(v, call, client, true, error);
    if (!rc) rc = sdk_visit_resolve(v, path ? path : "", FOLDER_PATH, error);
    *r = (struct restoration){
        .space = v->space, .bucket = v->place.bucket, .path = v->place.key, .variable = getenv};
    return rc;
}

static int undelete(struct restoration *r, const char *version_id, struct dsdn_error *error)
{
    if (version_id) return client_bucket_revert(r, version_id, error);
    if (!*r->path && bucket_settings(r->bucket)->deleted)
        return client_bucket_restore(r, NULL, RESTORE_MISSING, error);
    return client_bucket_undelete(r, false, error);
}

int sdk_undelete(struct dsdn_sdk_call *call, struct dsdn *client, struct dsdn_error *error)
{
    struct restoration r;
    struct visit v;
    int rc = begin_restoration(&v, call, client, call->options.key, &r, error);
    if (!rc) rc = undelete(&r, call->options.version_id, error);
    if (!rc) client_describe_restoration(&call->json, &r);
    return sdk_visit_close(&v, rc);
}

int sdk_restore(struct dsdn_sdk_call *call, struct dsdn *client, struct dsdn_error *error)
{
    const struct sdk_options *o = &call->options;
    struct client_moment moment;
    struct restoration r;
    struct visit v;
    int rc = client_moment_at(client, o->at, &moment, error);
    if (rc) return rc;
    rc = begin_restoration(&v, call, client, o->prefix, &r, error);
    if (!rc) rc = client_bucket_restore(&r, &moment, o->deletes ? RESTORE_EXACT : RESTORE_FILES, error);
    if (!rc) rc = client_bucket_check_restored(&r, error);
    if (!rc) client_describe_restoration(&call->json, &r);
    return sdk_visit_close(&v, rc);
}
