#include "products/storage/client/files/names.h"

#include "products/storage/client/files/files.h"
#include "products/storage/client/files/get.h"
#include "products/storage/client/files/probe.h"

#include "log/typed.h"
#include "roles/storage/queries.h"

#include <string.h>

/* ---- the cache ---- */

/* Another owner may choose the ids of our objects for different files, so only our own names are cached. */
static bool uses_cache(const struct names *n)
{
    return dsdn_equal32(n->owner, n->agent->key.public_key);
}

struct loading {
    struct names *names;
    struct dsdn_error *error;
    int rc;
};

static bool load_entry(void *self, const struct file_entry *e)
{
    struct loading *l = self;
    struct names *n = l->names;
    const struct dsdn_state *s = follower_state(&n->agent->follower);
    struct dsdn_version *v = dsdn_versions_find(&n->versions, s, n->owner, e->object);
    if (!e->stored && dsdn_query_object(s, n->owner, e->object) == DSDN_NO_ROW) {
        v = dsdn_versions_add_undeclared(&n->versions, e->object);
        if (!v) l->rc = dsdn_fail(l->error, DSDN_E_NO_MEMORY, "out of memory for the list of files");
    }
    if (v) l->rc = dsdn_version_set_name(v, e->name, e->size, l->error);
    return !l->rc;
}

int client_names_open(struct names *n, struct dsdn *a, const uint8_t owner[32], struct dsdn_error *error)
{
    struct loading loading = {.names = n, .error = error};
    *n = (struct names){.agent = a};
    memcpy(n->owner, owner, 32);
    int rc = dsdn_versions_load(follower_state(&a->follower), owner, &n->versions, error);
    if (!rc && uses_cache(n)) rc = client_files_each(a->options.home, load_entry, &loading, error);
    return rc ? rc : loading.rc;
}

void client_names_close(struct names *n)
{
    dsdn_versions_free(&n->versions);
}

/* ---- manifests ---- */

static int read_name(struct names *n, struct dsdn_version *v, struct dsdn_error *error)
{
    struct manifest m;
    int rc = client_get_manifest(n->agent, n->owner, v->object, &m, error);
    if (rc) return rc;
    struct file_entry e = {.size = m.file.size, .stored = true, .name = m.file.name[0] ? m.file.name : FILES_NOT_A_FILE};
    memcpy(e.object, v->object, 32);
    if (uses_cache(n)) (void)client_files_add(n->agent->options.home, &e, NULL); /* if this fails, the manifest is read again next time */
    return dsdn_version_set_name(v, e.name, e.size, error);
}

/* Reads the name of an object that may be a newer version of `name`. */
static int read_candidate(struct names *n, const char *name, struct dsdn_version *v, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    char hex[65];
    int rc = read_name(n, v, &why);
    if (!rc) return DSDN_OK;
    if (rc == DSDN_E_INTERRUPTED) return dsdn_fail(error, rc, "%s", why.message);
    dsdn_hex_encode(v->object, 32, hex);
    return dsdn_fail(error, DSDN_E_INCOMPLETE,
                     "cannot determine the newest version of \"%.60s\": it may be object %s, which cannot be read (%.90s).  Try "
                     "again later, give an object instead of the name, or delete that object",
                     name, hex, why.message);
}

int client_names_read_all(struct names *n, struct dsdn_error *error)
{
    uint32_t unread = 0;
    for (struct dsdn_version *v = n->versions.items; v && v < n->versions.items + n->versions.cnt; v++) {
        struct dsdn_error why = DSDN_ERROR_INIT;
        char hex[65];
        int rc = v->known || v->state != DSDN_VERSION_COMPLETE ? DSDN_OK : read_name(n, v, &why);
        if (!rc) continue;
        if (rc == DSDN_E_INTERRUPTED) return dsdn_fail(error, rc, "%s", why.message);
        dsdn_hex_encode(v->object, 32, hex);
        agent_warn(n->agent, "%s: %s", hex, why.message);
        unread++;
    }
    return unread ? dsdn_fail(error, DSDN_E_INCOMPLETE, "the names of the objects above (%u) cannot be read now", unread) : DSDN_OK;
}

/* ---- versions ---- */

bool client_names_is_object(const struct names *n, const char *text, uint8_t object[32])
{
    if (strlen(text) != 64 || !dsdn_hex_decode(text, 32, object)) return false;
    for (size_t i = 0; i < n->versions.cnt; i++)
        if (dsdn_equal32(n->versions.items[i].object, object)) return true;
    return dsdn_query_object(follower_state(&n->agent->follower), n->owner, object) != DSDN_NO_ROW;
}

int client_names_current(struct names *n, const char *name, struct dsdn_version **version, struct dsdn_error *error)
{
    enum dsdn_current found;
    uint8_t key[32];
    *version = NULL;
    if (!dsdn_name_key(name, key)) return DSDN_OK;
    while ((found = dsdn_versions_current(&n->versions, key, version)) == DSDN_CURRENT_NEEDS_NAME) {
        int rc = read_candidate(n, name, *version, error);
        if (rc) return rc;
    }
    if (found != DSDN_CURRENT_TIE) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_INCOMPLETE,
                     "cannot determine the newest version of \"%.100s\": two were declared at the same time.  Give one of the "
                     "objects that `dsdn ls --long` shows, or upload the right file again",
                     name);
}

int client_names_is_newest(struct names *n, const char *name, const uint8_t object[32], bool *newest, struct dsdn_error *error)
{
    const struct dsdn_version *own = dsdn_versions_find(&n->versions, follower_state(&n->agent->follower), n->owner, object);
    uint8_t key[32];
    *newest = own && dsdn_name_key(name, key);
    for (struct dsdn_version *v = n->versions.items; *newest && v && v < n->versions.items + n->versions.cnt; v++) {
        if (v == own || v->declared_ms < own->declared_ms) continue;
        int rc = v->known || v->state != DSDN_VERSION_COMPLETE ? DSDN_OK : read_candidate(n, name, v, error);
        if (rc) return rc;
        *newest = !dsdn_version_has_name(v, key);
    }
    return DSDN_OK;
}

static int not_found(const char *text, struct dsdn_error *error)
{
    char shown[201];
    if (strncmp(text, "dsdn://", 7) == 0)
        return dsdn_fail(error, DSDN_E_NOT_FOUND, "this command is for files outside buckets; for a bucket, use `dsdn bucket status` or `dsdn bucket verify`");
    snprintf(shown, sizeof shown, "%s", text);
    return dsdn_fail(error, DSDN_E_NOT_FOUND,
                     "\"%.*s\" is neither an object nor the name of a stored file; `dsdn ls` shows them.  A folder or a file in it is written dsdn://BUCKET/KEY",
                     (int)dsdn_shown(shown, strlen(shown)), shown);
}

int client_names_by_prefix(const struct names *n, const char *text, uint8_t object[32], struct dsdn_error *error)
{
    size_t len = strlen(text), found = 0;
    for (size_t i = 0; len >= NAMES_PREFIX_MIN && len < 64 && i < n->versions.cnt; i++) {
        char hex[65];
        dsdn_hex_encode(n->versions.items[i].object, 32, hex);
        if (strncasecmp(hex, text, len) != 0) continue;
        memcpy(object, n->versions.items[i].object, 32);
        found++;
    }
    if (found > 1) return dsdn_fail(error, DSDN_E_USAGE, "%zu objects begin with %s; give more digits", found, text);
    return found ? DSDN_OK : not_found(text, error);
}

/* The newest version of the name that is unfinished or expired, and later than `current` if there is one. */
static const struct dsdn_version *newer_incomplete(const struct names *n, const char *name, const struct dsdn_version *current)
{
    uint8_t key[32];
    if (!dsdn_name_key(name, key)) return NULL;
    for (const struct dsdn_version *v = n->versions.items; v && v < n->versions.items + n->versions.cnt && v != current; v++)
        if (dsdn_version_has_name(v, key)) return v;
    return NULL;
}

/* During an outage the local log may be old.  It still decides, unless a coordinator knows of later changes by this owner. */
static int check_log_is_current(const struct names *n, const char *name, struct dsdn_error *error)
{
    struct dsdn *a = n->agent;
    if (!a->outage.reported || fallback_current(&a->follower.fallback) || client_probe_nonce(a, n->owner) < agent_next(a, n->owner))
        return DSDN_OK;
    return dsdn_fail(error, DSDN_E_INCOMPLETE,
                     "cannot determine the newest version of \"%.100s\": the coordinator has later changes by its owner, which cannot be "
                     "read without the DA node.  Try again later, or give an object that `dsdn ls` shows",
                     name);
}

struct cache_search {
    const char *name;
    bool found;
};

static bool find_stored(void *self, const struct file_entry *e)
{
    struct cache_search *search = self;
    search->found = e->stored && strcmp(e->name, search->name) == 0;
    return !search->found;
}

/* The log erases the row of an expired file, so only the cache may still know its name. */
static int resolve_unlisted(const struct names *n, const char *text, uint8_t object[32],
                            struct dsdn_error *error)
{
    struct cache_search search = {.name = text};
    int rc = client_names_by_prefix(n, text, object, error);
    if (rc != DSDN_E_NOT_FOUND || !uses_cache(n)) return rc;
    uint64_t ended_ms = dsdn_rent_ended(follower_state(&n->agent->follower), n->owner);
    char date[REPORT_DATE_LEN];
    if (!ended_ms || client_files_each(n->agent->options.home, find_stored, &search, NULL) || !search.found)
        return rc;
    return dsdn_fail(error, rc, "it was deleted, from another machine or when the rent ran out on %s",
                     report_date(NULL, ended_ms, date));
}

/* Reads the names of some older files that are locked.  A new home must not download all manifests for one
 * file. */
static void read_locked_names(struct names *n, struct dsdn_version *current)
{
    enum { MANIFESTS_MAX = 16, BYTES_MAX = 2 << 20 };
    uint64_t manifests = 0, bytes = 0;
    for (struct dsdn_version *v = current + 1; v < n->versions.items + n->versions.cnt; v++) {
        if (!v->locked_ms || v->known) continue;
        bytes += v->size <= DSDN_FILE_MANIFEST_MAX ? v->size : 0;
        if (++manifests > MANIFESTS_MAX || bytes > BYTES_MAX || read_name(n, v, NULL)) return;
    }
}

/* Whoever has stolen the key can upload over a locked file's name. */
static void warn_of_locked(struct names *n, struct dsdn_version *current)
{
    const struct dsdn *a = n->agent;
    char id[17], date[REPORT_DATE_LEN];
    read_locked_names(n, current);
    for (const struct dsdn_version *v = current + 1; v < n->versions.items + n->versions.cnt; v++) {
        if (!v->locked_ms || !dsdn_version_has_name(v, current->name_key)) continue;
        dsdn_hex_encode(v->object, 8, id);
        agent_warn(a,
                   TR(a, "warning: using the newest version of this name; the earlier version %s is locked until %s, and `dsdn ls` shows all"),
                   id, report_date(a->words, v->locked_ms, date));
        return;
    }
}

static int resolve(struct names *n, const char *text, uint8_t object[32], struct dsdn_error *error)
{
    struct dsdn_version *current;
    if (client_names_is_object(n, text, object)) return DSDN_OK;
    bool is_hex = strlen(text) == 64 && dsdn_hex_decode(text, 32, object);
    if (is_hex && !uses_cache(n)) return DSDN_OK; /* another owner's manifests are not searched for a mistyped object */
    int rc = check_log_is_current(n, text, error);
    if (!rc) rc = client_names_current(n, text, &current, error);
    if (rc) return rc;
    const struct dsdn_version *incomplete = newer_incomplete(n, text, current);
    if (!current && !incomplete) return is_hex ? DSDN_OK : resolve_unlisted(n, text, object, error);
    if (current && uses_cache(n)) warn_of_locked(n, current);
    if (current && incomplete && incomplete->state == DSDN_VERSION_EXPIRED)
        agent_warn(n->agent, "%s",
                   TR(n->agent, "warning: a later version of this name was deleted when the rent ran out; using the one that was locked"));
    else if (current && incomplete)
        agent_warn(n->agent, "%s", TR(n->agent, "warning: a later upload of this name has not finished; using the last complete version"));
    memcpy(object, (current ? current : incomplete)->object, 32);
    return DSDN_OK;
}

int client_names_resolve(struct dsdn *a, const uint8_t *owner, const char *text, uint8_t object[32], struct dsdn_error *error)
{
    struct names n;
    if (!text) return dsdn_fail(error, DSDN_E_USAGE, "no file name or object ID was given");
    int rc = client_names_open(&n, a, agent_owner(a, owner), error);
    if (!rc) rc = resolve(&n, text, object, error);
    client_names_close(&n);
    return rc;
}

int client_names_find(struct dsdn *a, const uint8_t *owner, const char *text, uint8_t object[32], uint32_t *row, struct dsdn_error *error)
{
    int rc = client_names_resolve(a, owner, text, object, error);
    if (rc) return rc;
    *row = dsdn_query_object(follower_state(&a->follower), agent_owner(a, owner), object);
    if (*row != DSDN_NO_ROW) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_NOT_FOUND,
                     "the log has no such object of this owner; to resume an interrupted upload, run it again");
}

bool client_names_is_id(const char *text, const uint8_t object[32])
{
    char hex[65];
    dsdn_hex_encode(object, 32, hex);
    return strlen(text) >= NAMES_PREFIX_MIN && strncasecmp(text, hex, strlen(text)) == 0;
}
