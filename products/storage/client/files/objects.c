/* objects.c: lists and deletes files. */
#include "products/storage/client/files/names.h"

#include "products/storage/client/files/files.h"
#include "products/storage/client/files/lock.h"
#include "client/light.h"
#include "client/money/work_account.h"
#include "roles/dsdn.h"
#include "roles/storage/queries.h"

#include <stdlib.h>

/* ---- listing ---- */

/* `certain`: the names of all newer versions are known. */
static enum dsdn_entry_state state_of(const struct dsdn_version *v, enum dsdn_version_rank rank, bool certain)
{
    if (v->state != DSDN_VERSION_COMPLETE) return v->state == DSDN_VERSION_EXPIRED ? DSDN_ENTRY_EXPIRED : DSDN_ENTRY_UNFINISHED;
    if (v->known && !v->name) return DSDN_ENTRY_OTHER;
    if (rank == DSDN_RANK_CURRENT) return DSDN_ENTRY_CURRENT;
    return rank == DSDN_RANK_SUPERSEDED && certain ? DSDN_ENTRY_OLD : DSDN_ENTRY_UNKNOWN;
}

/* name_key NULL: any name. */
static int report_versions(const struct dsdn_versions *versions, const uint8_t *name_key, dsdn_entry_fn *each, void *self,
                           struct dsdn_error *error)
{
    enum dsdn_version_rank *ranks = calloc(versions->cnt + 1, sizeof *ranks);
    size_t first_unknown = 0;
    if (!ranks) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the list of files");
    int rc = dsdn_versions_rank(versions, ranks, error);
    while (first_unknown < versions->cnt &&
           (versions->items[first_unknown].known || versions->items[first_unknown].state != DSDN_VERSION_COMPLETE))
        first_unknown++;
    for (size_t i = versions->cnt; i-- && !rc;) {
        const struct dsdn_version *v = &versions->items[i];
        if (name_key && !dsdn_version_has_name(v, name_key)) continue;
        struct dsdn_entry entry = {.name = v->name,
                                   .size = v->size,
                                   .declared_ms = v->declared_ms,
                                   .locked_ms = v->locked_ms,
                                   .state = state_of(v, ranks[i], i < first_unknown)};
        memcpy(entry.object, v->object, 32);
        each(self, &entry);
    }
    free(ranks);
    return rc;
}

int dsdn_list_files(struct dsdn *client, const uint8_t *owner, dsdn_entry_fn *each, void *self, struct dsdn_error *error)
{
    struct names n;
    int rc = agent_begin_light(client, AGENT_READS, error);
    if (rc) return rc;
    rc = client_names_open(&n, client, agent_owner(client, owner), error);
    if (!rc) rc = client_names_read_all(&n, error);
    int failed = !rc || rc == DSDN_E_INCOMPLETE ? report_versions(&n.versions, NULL, each, self, error) : DSDN_OK;
    client_names_close(&n);
    return agent_end_light(client, failed ? failed : rc, error);
}

/* ---- the files of workloads ---- */

static bool has_work_files(const struct dsdn *a, const uint8_t *owner, uint8_t account[32])
{
    return a->connected && !a->as_work_account && dsdn_equal32(agent_owner(a, owner), a->key.public_key) &&
           client_work_account(a, account) && agent_next(a, account) > 1;
}

int client_work_find_file(struct dsdn *a, const uint8_t *owner, const char *text, uint8_t object[32], struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct work_visit visit;
    uint8_t account[32];
    if (!has_work_files(a, owner, account)) return DSDN_E_NOT_FOUND;
    int rc = client_work_enter(a, 0, &visit, &why);
    if (!rc) rc = client_names_resolve(a, NULL, text, object, &why);
    if (!rc && client_quote_object(a, object) == DSDN_NO_ROW) rc = DSDN_E_NOT_FOUND;
    if (error && rc != DSDN_E_NOT_FOUND) *error = why;
    if (!rc && strlen(text) != 64) /* commands look up the ID that a name gave them */
        agent_info(a, "%s", TR(a, "this is a temporary file of a workload; `run --days N` keeps such files"));
    return client_work_leave(a, &visit, rc);
}

void client_work_owner_of(const struct dsdn *a, const uint8_t *owner, const uint8_t object[32], uint8_t out[32])
{
    uint8_t account[32];
    memcpy(out, agent_owner(a, owner), 32);
    if (!a->connected || dsdn_query_object(follower_state(&a->follower), out, object) != DSDN_NO_ROW) return;
    if (has_work_files(a, owner, account) && dsdn_query_object(follower_state(&a->follower), account, object) != DSDN_NO_ROW)
        memcpy(out, account, 32);
}

/* ---- deleting ---- */

static int delete_object(struct dsdn *a, const struct dsdn_delete_options *o, bool dry_run, const uint8_t object[32], struct dsdn_error *error)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    uint32_t row = dsdn_query_object(s, a->key.public_key, object);
    if (row != DSDN_NO_ROW && dsdn_object_at(s, row)->deleted) return dsdn_fail(error, DSDN_E_NOT_FOUND, "it is already deleted");
    if (client_lock_refuse(a, object, "nobody can delete it before then", error)) return DSDN_E_INCOMPLETE;
    int rc = row == DSDN_NO_ROW || dry_run ? DSDN_OK /* without a row, it is an upload that never reached the log */
                                           : agent_do(a, dsdn_EVENT_delete_requested, &(struct dsdn_ev_delete_requested){.target = object}, error);
    if (!rc && !dry_run) rc = client_files_put(a->options.home, object, NULL, error);
    if (!rc && o->deleted) o->deleted(o->self, object);
    return rc;
}

static int fail_one_object(struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_USAGE, "--all deletes every version of a name, and this is one object");
}

static int delete_by_prefix(struct names *n, const struct dsdn_delete_options *o, bool dry_run, struct dsdn_error *error)
{
    uint8_t object[32];
    int rc = client_names_by_prefix(n, o->file, object, error);
    return rc ? rc : o->all_versions ? fail_one_object(error) : delete_object(n->agent, o, dry_run, object, error);
}

static int delete_by_name(struct names *n, const struct dsdn_delete_options *o, bool dry_run, struct dsdn_error *error)
{
    const char *name = o->file;
    const struct dsdn_versions *all = &n->versions;
    uint8_t key[32];
    size_t cnt = 0, at_stake = 0; /* expired versions have nothing to lose */
    if (!dsdn_name_key(name, key)) return delete_by_prefix(n, o, dry_run, error);
    int rc = client_names_read_all(n, error);
    for (size_t i = 0; i < all->cnt; i++) {
        bool named = dsdn_version_has_name(&all->items[i], key);
        cnt += named;
        at_stake += named && all->items[i].state != DSDN_VERSION_EXPIRED;
    }
    if (rc || !cnt) return rc ? rc : delete_by_prefix(n, o, dry_run, error);
    if (at_stake > 1 && !o->all_versions) {
        if (o->ambiguous) rc = report_versions(all, key, o->ambiguous, o->self, error);
        return rc ? rc
                  : dsdn_fail(error, DSDN_E_USAGE,
                              "\"%.200s\" has the %zu versions above, and nothing was deleted; give one of these objects, or --all "
                              "to delete them all",
                              name, cnt);
    }
    for (size_t i = 0; i < all->cnt && cnt > 1 && !rc; i++)
        if (dsdn_version_has_name(&all->items[i], key))
            rc = client_lock_refuse(n->agent, all->items[i].object,
                                    "nothing was deleted; other versions can be deleted by their IDs", error);
    /* Oldest first: an interruption must not make an older version the current one. */
    for (size_t i = all->cnt; i-- && !rc;)
        if (dsdn_version_has_name(&all->items[i], key)) rc = delete_object(n->agent, o, dry_run, all->items[i].object, error);
    return rc;
}

static int delete_own(struct dsdn *a, const struct dsdn_delete_options *o, bool dry_run,
                      struct dsdn_error *error)
{
    struct names n;
    uint8_t object[32];
    int rc = client_names_open(&n, a, a->key.public_key, error);
    if (!rc && !client_names_is_object(&n, o->file, object))
        rc = delete_by_name(&n, o, dry_run, error);
    else if (!rc)
        rc = o->all_versions ? fail_one_object(error) : delete_object(a, o, dry_run, object, error);
    client_names_close(&n);
    return rc;
}

/* NOT_FOUND leaves *error as it is. */
static int delete_of_workload(struct dsdn *a, const struct dsdn_delete_options *o, bool dry_run,
                              struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct work_visit visit;
    uint8_t account[32];
    if (!has_work_files(a, NULL, account)) return DSDN_E_NOT_FOUND;
    int rc = client_work_enter(a, 0, &visit, &why);
    if (!rc) rc = delete_own(a, o, dry_run, &why);
    if (error && rc != DSDN_E_NOT_FOUND) *error = why;
    return client_work_leave(a, &visit, rc);
}

int client_delete_file(struct dsdn *client, const struct dsdn_delete_options *options, bool dry_run, struct dsdn_error *error)
{
    struct dsdn_delete_options o;
    int rc = client_copy_in(&o, sizeof o, options, error);
    if (rc) return rc;
    if (!o.file) return dsdn_fail(error, DSDN_E_USAGE, "no file name or object ID was given");
    if ((rc = agent_begin_light(client, dry_run ? AGENT_PLANS : AGENT_WRITES, error))) return rc;
    rc = delete_own(client, &o, dry_run, error);
    if (rc == DSDN_E_NOT_FOUND) rc = delete_of_workload(client, &o, dry_run, error);
    return agent_end_light(client, rc, error);
}

int dsdn_delete_file(struct dsdn *client, const struct dsdn_delete_options *options, struct dsdn_error *error)
{
    return client_delete_file(client, options, false, error);
}
