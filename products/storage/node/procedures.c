#include "products/storage/node/procedures.h"

#include "log/json_value.h"
#include "log/key_file.h"
#include "log/remedy.h"
#include "products/network/node/private.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

enum { POLL_MS = 1000, ABSENT_POLLS = 120 /* for which the node may be starting */ };

static int read_id(const struct node_options *o, uint8_t id[32], struct dsdn_error *error)
{
    char path[4096];
    struct dsdn_sign_key key;
    int rc = node_path(o, "key", path, error);
    if (!rc) rc = dsdn_key_file_load(path, &key, error);
    if (rc == DSDN_E_NOT_FOUND)
        return dsdn_fail(error, rc, "%.120s is missing; check --data, or restore the node's key from its backup", path);
    if (!rc) memcpy(id, key.public_key, 32);
    dsdn_sign_wipe(&key);
    return rc;
}

/* The request names the node, because another one may have its port by now. */
static int ask(const struct node_options *o, const uint8_t id[32], const char *route, const char *query, struct dsdn_json_document *answer,
               struct dsdn_error *error)
{
    char target[160], hex[65], *response;
    dsdn_hex_encode(id, 32, hex);
    (void)snprintf(target, sizeof target, "%s?node=%s%s", route, hex, query);
    *answer = (struct dsdn_json_document){NULL, NULL};
    int rc = node_request(o, target, &response, error);
    if (!rc) rc = dsdn_json_load(answer, response, strlen(response), error);
    free(response);
    return rc;
}

/* ---- waiting ---- */

/* AGAIN: it is still running. */
static int take_progress(const json_t *answer, node_progress *progress, void *self, struct dsdn_error *error)
{
    const char *state = json_string_value(json_object_get(answer, "state")), *message = json_string_value(json_object_get(answer, "message"));
    const json_t *remaining = json_object_get(answer, "remaining");
    if (!state || !message) return dsdn_fail(error, DSDN_E_MALFORMED, "the node's response has no state");
    if (strcmp(state, "done") == 0) return DSDN_OK;
    if (strcmp(state, "running") != 0) return dsdn_fail(error, DSDN_E_INCOMPLETE, "%s", message);
    progress(self, remaining ? (uint64_t)json_integer_value(remaining) : UINT64_MAX, message);
    return DSDN_E_AGAIN;
}

/* `start` is the query of the first request that the node answers. */
static int follow(const struct node_options *o, const char *route, const char *start, node_progress *progress, void *self, struct dsdn_error *error)
{
    uint8_t id[32];
    int rc = read_id(o, id, error);
    if (rc) return rc;
    for (uint32_t absent = 0; absent < ABSENT_POLLS; clock_sleep(POLL_MS)) {
        struct dsdn_json_document answer;
        if ((rc = ask(o, id, route, start, &answer, error))) {
            absent++;
            progress(self, UINT64_MAX, "waiting for the node to respond");
            continue;
        }
        absent = 0;
        start = "";
        rc = take_progress(answer.root, progress, self, error);
        dsdn_json_unload(&answer);
        if (rc != DSDN_E_AGAIN) return rc;
    }
    error_add_remedy(error, "check that the node is running, and is of this release");
    return rc;
}

int node_await_restoration(const struct node_options *o, node_progress *progress, void *self, struct dsdn_error *error)
{
    return follow(o, "/restoration", "&check=1", progress, self, error);
}

int node_shed(const struct node_options *o, uint32_t percent, bool at_once, node_progress *progress, void *self, struct dsdn_error *error)
{
    char start[32];
    (void)snprintf(start, sizeof start, "&to=%u&now=%d", percent, at_once);
    return follow(o, "/shed", start, progress, self, error);
}

/* ---- a new store ---- */

static int read_network(const struct node_options *o, uint8_t hash[32], struct dsdn_error *error)
{
    char path[4096];
    struct dsdn_genesis genesis;
    int rc = node_path(o, "genesis.json", path, error);
    if (!rc) rc = dsdn_genesis_load(&genesis, &dsdn_io_system, o->host.genesis && access(path, F_OK) != 0 ? o->host.genesis : path, error);
    if (rc == DSDN_E_NOT_FOUND) error_add_remedy(error, "if only the key is left, start the node with --join TICKET instead; otherwise pass --genesis");
    if (rc) return rc;
    memcpy(hash, genesis.hash, 32);
    dsdn_genesis_free(&genesis);
    return DSDN_OK;
}

/* Root acts for the service's user.  That user may be unable to reach the directory by its path, and must not gain one by a link. */
static int create_as(const struct stat *owner, const char *path, const struct dsdn_chunks_options *store, struct dsdn_error *error)
{
    int here = open(".", O_PATH | O_CLOEXEC), rc;
    gid_t group = getegid();
    if (here < 0) return dsdn_fail_errno(error, errno, "opening the working directory");
    if ((mkdir(path, 0755) != 0 && errno != EEXIST) || lchown(path, owner->st_uid, owner->st_gid) != 0 || chdir(path) != 0 ||
        setegid(owner->st_gid) != 0 || seteuid(owner->st_uid) != 0)
        rc = dsdn_fail_errno(error, errno, "giving %.200s to the owner of the data directory", path);
    else
        rc = dsdn_chunks_create(".", store, error);
    if (seteuid(0) != 0 || setegid(group) != 0 || fchdir(here) != 0) rc = dsdn_fail_errno(error, errno, "becoming root again");
    close(here);
    return rc ? rc : dsdn_io_sync_parent(&dsdn_io_system, path, error);
}

static bool is_running(const struct node_options *o, const uint8_t id[32])
{
    struct dsdn_json_document answer;
    if (ask(o, id, "/restoration", "", &answer, NULL)) return false;
    dsdn_json_unload(&answer);
    return true;
}

int node_replace_disk(const struct node_options *o, struct new_store *out, struct dsdn_error *error)
{
    uint8_t id[32], genesis[32];
    const struct dsdn_chunks_options store = {.node = id, .genesis = genesis};
    struct stat owner;
    struct statvfs disk;
    int rc = read_id(o, id, error);
    if (!rc) rc = read_network(o, genesis, error);
    if (!rc) rc = node_path(o, "chunks", out->path, error);
    if (rc) return rc;
    if (is_running(o, id)) return dsdn_fail(error, DSDN_E_LOCKED, "the node is running; stop it first");
    bool for_another = geteuid() == 0 && stat(o->host.data, &owner) == 0 && owner.st_uid != 0;
    rc = for_another ? create_as(&owner, out->path, &store, error) : dsdn_chunks_create(out->path, &store, error);
    out->created = !rc;
    if (rc && rc != DSDN_E_EXISTS) return rc;
    if (statvfs(out->path, &disk) != 0) return dsdn_fail_errno(error, errno, "reading the free space of %.200s", out->path);
    out->free_bytes = (uint64_t)disk.f_bavail * disk.f_frsize;
    return DSDN_OK;
}
