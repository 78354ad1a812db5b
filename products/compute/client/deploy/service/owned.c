#include "products/compute/client/deploy/service/owned.h"

#include "products/compute/client/deploy/service/keep.h"
#include "products/storage/client/buckets/bucket_history.h"
#include "products/compute/client/deploy/private.h"
#include "log/external_key.h"
#include "log/private_dir.h"

#include <errno.h>
#include <fcntl.h>
#include <sodium.h>
#include <stdlib.h>
#include <sys/file.h>
#include <unistd.h>

/* ---- names ---- */

int owned_init(struct owned *s, struct dsdn *client, const struct deploy_options *options,
               struct dsdn_error *error)
{
    *s = (struct owned){.client = client, .options = *options, .days = options->days, .lock = -1};
    if (s->days <= DSDN_BOOK_HOURS_MAX / 24) s->options.days = 0;
    s->options.name = s->name;
    (void)snprintf(s->name, sizeof s->name, "%s", options->name);
    int rc =
        bucket_name_check(options->name, NULL) ? folder_bucket_name(options->name, s->name, error) : DSDN_OK;
    if (rc || (rc = dsdn_key_require_seed(&client->key, "derive the keys of a service", error))) return rc;
    if (!options->space)
        memcpy(s->label, s->name, sizeof s->label);
    else if (snprintf(s->label, sizeof s->label, "%s@%u", s->name, options->space) > SERVICE_NAME_MAX)
        return dsdn_fail(error, DSDN_E_USAGE,
                         "%s is too long for a service in space %u; choose a shorter --name", s->name,
                         options->space);
    service_id(client->key.public_key, s->label, s->id);
    owned_use_key(s, 0);
    return DSDN_OK;
}

void owned_split_label(const char *label, char name[DEPLOY_NAME_CAP], uint32_t *space)
{
    size_t len = strcspn(label, "@");
    (void)snprintf(name, DEPLOY_NAME_CAP, "%.*s", (int)len, label);
    *space = label[len] ? (uint32_t)strtoul(label + len + 1, NULL, 10) : 0;
}

const char *owned_short_id(const uint8_t id[32], char out[OWNED_SHORT_CAP])
{
    dsdn_hex_encode(id, OWNED_SHORT_CAP / 2, out);
    return out;
}

/* ---- loading ---- */

int owned_read_version(struct store *store, struct bucket *bucket, struct service_version *version,
                       struct dsdn_error *error)
{
    uint8_t *file;
    size_t len;
    int rc = store_read(store, bucket, DEPLOY_VERSION, VERSION_FILE_MAX, &file, &len, error);
    if (!rc || rc == DSDN_E_NOT_FOUND)
        rc = service_version_open((struct dsdn_view){file, len}, &store->client->key, version, error);
    free(file);
    return rc;
}

/* The record of a bucket that was copied names another service. */
static int read_bucket(struct owned *s, struct store *store, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct remote_status status;
    remote_status(store->space->remote, &status);
    s->commit_fee = status.commit_fees;
    s->replaced = (struct bucket_version){0};
    s->has_new_choice = false;
    s->deployment = (struct deployment){.time_ms = 0};
    int rc = store_select(store, s->name, &why);
    if (!rc) rc = store_version(store, &s->replaced, &why);
    if (!rc) rc = store_record(store, store->bucket, &s->deployment, &why);
    if (rc == DSDN_E_NOT_FOUND && s->replaced.serial) /* a renewal would stop the service */
        return dsdn_fail(error, DSDN_E_IO, "the record of %s cannot be read now", s->name);
    s->deployed = !rc && dsdn_equal32(s->deployment.service.id, s->id);
    owned_find_key(s);
    s->recorded = s->deployed ? s->deployment.service : (struct service_listing){.place_cnt = 0};
    if (s->deployed) owned_follow_holders(s, &s->deployment.service);
    s->listed = s->deployed ? s->deployment.service : (struct service_listing){.place_cnt = 0};
    if (s->deployed && (rc = owned_read_version(store, store->bucket, &s->version, &why)) == DSDN_E_MALFORMED)
        return DSDN_OK;
    keep_hash_variables(&s->version, s->variables_hash);
    dsdn_sha256((const uint8_t *)s->version.outbound, strlen(s->version.outbound), s->outbound_hash);
    return rc && rc != DSDN_E_NOT_FOUND ? client_fail(error, &why) : DSDN_OK;
}

/* A writer first completes the commit of a command that was interrupted. */
int owned_load(struct owned *s, struct dsdn_error *error)
{
    struct store store;
    int rc = store_open(&store, s->client, &s->options, s->lock >= 0, error);
    if (!rc && s->lock >= 0 && (rc = store_flush(&store, error)) == DSDN_E_EXISTS) rc = DSDN_OK;
    rc = store_close(&store, rc ? rc : read_bucket(s, &store, error));
    if (!rc && (s->deployed || owned_read_note(s, &(struct owned_note){0})))
        owned_remember(s, s->listed.place_cnt > 0);
    return rc;
}

static const char *lock_name(const struct owned *s, char name[OWNED_FILE_CAP])
{
    (void)snprintf(name, OWNED_FILE_CAP, CLIENT_SERVICE_NOTES "/.%s.lock", s->label);
    return name;
}

static int take_lock(struct owned *s, struct dsdn_error *error)
{
    char folder[AGENT_PATH_LEN], name[OWNED_FILE_CAP];
    int rc = client_path(s->client->options.home, CLIENT_SERVICE_NOTES, folder, error);
    if (!rc) rc = dsdn_private_dir_make(folder, error);
    return rc ? rc : agent_lock_file(s->client, lock_name(s, name), false, &s->lock, error);
}

/* The lock is shared, so that two commands that ask do not see each other. */
bool owned_is_being_changed(const struct owned *s)
{
    char path[AGENT_PATH_LEN], name[OWNED_FILE_CAP];
    if (s->lock >= 0 || client_path(s->client->options.home, lock_name(s, name), path, NULL)) return false;
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) return false;
    const bool is_held = flock(fd, LOCK_SH | LOCK_NB) != 0 && errno == EWOULDBLOCK;
    close(fd);
    return is_held;
}

int owned_open(struct owned *s, struct dsdn *client, const struct deploy_options *options, bool writes,
               struct dsdn_error *error)
{
    int rc = owned_init(s, client, options, error);
    if (!rc && writes) rc = take_lock(s, error);
    return rc ? rc : owned_load(s, error);
}

int owned_close(struct owned *s, int rc)
{
    if (s->lock >= 0) close(s->lock);
    if (s->secrets.bytes) sodium_memzero(s->secrets.bytes, s->secrets.cap);
    free(s->secrets.bytes);
    service_description_free(s->running);
    sodium_memzero(s, sizeof *s);
    return rc;
}

int owned_check_deployed(const struct owned *s, struct dsdn_error *error)
{
    return s->deployed
               ? DSDN_OK
               : dsdn_fail(error, DSDN_E_NOT_FOUND,
                           "there is no service named \"%s\"; `dsdn service list` shows yours", s->name);
}

int owned_check_running(const struct owned *s, struct dsdn_error *error)
{
    if (!s->deployed || s->listed.place_cnt) return owned_check_deployed(s, error);
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "%s is stopped; `dsdn service start %s` starts it", s->name,
                     s->name);
}

/* ---- committing ---- */

static int collect_changes(struct store *store, const struct store_content *version, struct dsdn_error *error)
{
    struct bucket_cursor *cursor = bucket_cursor_new(store->bucket);
    struct bucket_entry *entry;
    bool same = false;
    int rc = DSDN_OK;
    while (!rc && !(rc = store_next(store, cursor, &entry, error)) && entry) {
        const char *key = (const char *)entry->key.bytes;
        if (strcmp(key, DEPLOY_VERSION) == 0)
            rc = store_is_same(store, version, entry, &same, error);
        else if (strcmp(key, DEPLOY_RECORD) != 0)
            rc = store_delete(store, entry->key, error);
        free(entry);
    }
    bucket_cursor_free(cursor);
    return rc || same ? rc : store_put(store, version, error);
}

static void warn_of_former_nodes(const struct owned *s)
{
    const struct dsdn *a = s->client;
    for (uint32_t i = 0; dsdn_zero32(s->deployment.service.order) && i < s->listed.place_cnt; i++)
        if (!owned_lists(&s->deployment.service, s->listed.places[i].node))
            agent_warn(
                a,
                TR(a,
                   "warning: node %s no longer runs %s, but its operator knows the secrets so far and can still read and erase /data; only a service with another name locks it out"),
                OWNED_NODE(s->listed.places[i].node), s->name);
}

int owned_commit(struct owned *s, struct dsdn_error *error)
{
    struct deployment *d = &s->deployment;
    struct dsdn_buffer file = {.bytes = NULL};
    struct store store;
    int rc = store_open(&store, s->client, &s->options, true, error);
    if (!rc && (rc = store_select(&store, s->name, error)) == DSDN_E_NOT_FOUND) rc = DSDN_OK;
    if (!rc) rc = service_version_seal(&s->version, &s->client->key, &file, error);
    d->files = d->sent_files = 1;
    d->bytes = d->sent_bytes = file.len;
    if (!rc) rc = publish_prepare_bucket(&store, d, error);
    if (!rc)
        rc =
            collect_changes(&store, &(struct store_content){DEPLOY_VERSION, file.len, file.bytes, -1}, error);
    if (!rc) rc = store_commit(&store, d, s->replaced, error);
    if (!rc) rc = store_flush(&store, error);
    if (!rc) rc = store_locate(&store, d, error);
    if (!rc) {
        warn_of_former_nodes(s);
        s->deployed = true;
        s->listed = s->recorded = d->service;
        s->has_new_choice = false;
        owned_remember(s, s->listed.place_cnt > 0);
        client_space_tidy(store.space);
    }
    free(file.bytes);
    return store_close(&store, rc);
}

int owned_shielded(struct owned *s, int (*step)(struct owned *s, void *argument, struct dsdn_error *error),
                   void *argument, struct dsdn_error *error)
{
    bool (*cancelled)(void *self) = s->client->options.cancelled;
    s->client->options.cancelled = NULL;
    s->client->stopped = 0;
    int rc = step(s, argument, error);
    s->client->options.cancelled = cancelled;
    return rc;
}

/* ---- nodes ---- */

bool owned_lists(const struct service_listing *listing, const uint8_t node[32])
{
    for (uint32_t i = 0; i < listing->place_cnt; i++)
        if (dsdn_equal32(listing->places[i].node, node)) return true;
    return false;
}

static uint32_t index_of(const struct owned *s, const uint8_t node[32])
{
    uint32_t i = 0;
    while (i < s->node_cnt && !dsdn_equal32(s->nodes[i].id, node)) i++;
    return i;
}

/* Once the list is full, no further node is tried. */
enum slot_health owned_health(const struct owned *s, const uint8_t node[32])
{
    uint32_t i = index_of(s, node);
    return i < s->node_cnt ? s->nodes[i].health : i == OWNED_NODES_MAX ? SLOT_SILENT : SLOT_UNASKED;
}

void owned_set_health(struct owned *s, const uint8_t node[32], enum slot_health health)
{
    uint32_t i = index_of(s, node);
    if (i == OWNED_NODES_MAX) return;
    memcpy(s->nodes[i].id, node, 32);
    if (i == s->node_cnt) s->nodes[i].calls = SLOT_CALLS_UNASKED;
    s->nodes[i].health = health;
    s->node_cnt += i == s->node_cnt;
}

enum slot_calls owned_calls(const struct owned *s, const uint8_t node[32])
{
    const uint32_t i = index_of(s, node);
    return i < s->node_cnt ? s->nodes[i].calls : SLOT_CALLS_UNASKED;
}

void owned_set_calls(struct owned *s, const uint8_t node[32], enum slot_calls calls)
{
    owned_set_health(s, node, owned_health(s, node)); /* it adds the node */
    if (index_of(s, node) < s->node_cnt) s->nodes[index_of(s, node)].calls = calls;
}
