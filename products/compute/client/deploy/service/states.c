#include "products/compute/client/deploy/service/states.h"

#include "products/compute/service/snapshots.h"

#include <inttypes.h>
#include <stdlib.h>

static int compare_snapshots(const void *a, const void *b)
{
    const struct services_snapshot *first = a, *second = b;
    if (first->time_ms == second->time_ms) return strcmp(first->name, second->name);
    return first->time_ms > second->time_ms ? 1 : -1;
}

static const struct owned_seal *seal_named(const struct states *all, const char *name)
{
    const struct owned_seal *seals = (const struct owned_seal *)all->seals.bytes;
    for (size_t i = 0; i < all->seals.len / sizeof *seals; i++)
        if (strcmp(seals[i].snapshot.name, name) == 0) return &seals[i];
    return NULL;
}

static int join_snapshots(struct states *all, struct dsdn_error *error)
{
    const struct owned_seal *seals = (const struct owned_seal *)all->seals.bytes;
    struct services_snapshot item = {.locked_ms = 0};
    int rc = DSDN_OK;
    for (size_t i = 0; !rc && i < all->seals.len / sizeof *seals; i++)
        rc = dsdn_buffer_add(&all->snapshots, (const uint8_t *)&seals[i].snapshot, sizeof item, error);
    for (size_t i = 0; !rc && !all->lost.code && i < all->history.snapshot_cnt; i++) {
        memcpy(item.name, all->history.snapshots[i].name, sizeof item.name);
        item.time_ms = service_snapshot_time(&all->history.snapshots[i]);
        if (item.time_ms && !seal_named(all, item.name))
            rc = dsdn_buffer_add(&all->snapshots, (const uint8_t *)&item, sizeof item, error);
    }
    if (all->snapshots.len)
        qsort(all->snapshots.bytes, all->snapshots.len / sizeof item, sizeof item, compare_snapshots);
    return rc;
}

int states_open(struct states *all, struct owned *s, struct dsdn_error *error)
{
    *all = (struct states){.lost = DSDN_ERROR_INIT};
    int lost = owned_data_open_existing(&all->data, s, false, &all->lost);
    if (!lost) lost = client_bucket_history(all->data.space, all->data.bucket, &all->history, &all->lost);
    all->lost.code = lost;
    if (!all->data.space || lost == DSDN_E_INTERRUPTED) return client_fail(error, &all->lost);
    int rc = owned_list_seals(&all->data, &all->seals, error);
    return rc ? rc : join_snapshots(all, error);
}

int states_close(struct states *all, int rc)
{
    bucket_history_free(&all->history);
    free(all->seals.bytes);
    free(all->snapshots.bytes);
    return owned_data_close(&all->data, rc);
}

int services_snapshots(struct dsdn *client, const struct deploy_options *options,
                       struct services_snapshot **list, size_t *cnt, struct dsdn_error *error)
{
    struct states all;
    struct owned s;
    *list = NULL;
    *cnt = 0;
    int rc = owned_open(&s, client, options, false, error);
    if (rc) return owned_close(&s, rc);
    rc = states_open(&all, &s, error);
    if (!rc && all.lost.code && !all.snapshots.len) rc = client_fail(error, &all.lost);
    if (!rc && all.lost.code)
        agent_warn(client, TR(client, "warning: only the locked snapshots are left: %s"), all.lost.message);
    *list = (struct services_snapshot *)all.snapshots.bytes;
    *cnt = all.snapshots.len / sizeof **list;
    all.snapshots.bytes = NULL;
    return owned_close(&s, states_close(&all, rc));
}

/* The commits that a change of the key makes have no lease, and are only steps of its copy. */
static int find_save(struct owned_data *d, const struct bucket_history *history, uint64_t time_ms,
                     const struct bucket_past **commit, struct dsdn_error *error)
{
    struct service_lease_state lease = {.asked = false};
    struct bucket *past = NULL;
    if (bucket_history_at(history, &(struct bucket_moment){.time_ms = time_ms}, commit, NULL)) *commit = NULL;
    int rc = *commit ? owned_data_visit(d, bucket_id(d->bucket), (*commit)->root, &past, error) : DSDN_OK;
    if (!past) return rc;
    CLIENT_SPACE_AWAIT(rc, d->space, error, service_lease_read(past, &lease, error));
    bucket_release(past);
    if (!lease.published.term) *commit = NULL;
    return rc;
}

static int find_snapshot(const struct states *all, const struct client_moment *moment, const char *when,
                         struct moment *found, struct dsdn_error *error)
{
    const struct owned *s = all->data.service;
    const struct services_snapshot *list = (const struct services_snapshot *)all->snapshots.bytes;
    const struct bucket_past *commit = NULL;
    const char *name = moment->kind == MOMENT_SNAPSHOT ? moment->name : "";
    for (size_t i = 0; moment->kind == MOMENT_TIME && i < all->snapshots.len / sizeof *list; i++)
        if (list[i].time_ms <= moment->number) name = list[i].name;
    const struct owned_seal *seal = seal_named(all, name);
    if (seal) found->seal = *seal;
    if (!all->lost.code && !bucket_history_named(&all->history, name, &commit, NULL))
        memcpy(found->root, commit->root, 32);
    else if (!seal && all->lost.code && !all->snapshots.len)
        return client_fail(error, &all->lost);
    else if (!seal)
        return dsdn_fail(error, DSDN_E_NOT_FOUND,
                         "no snapshot of /data matches %.70s; `dsdn service snapshots %s` lists them", when,
                         s->name);
    (void)snprintf(found->name, sizeof found->name, "%s", name);
    agent_info(s->client, TR(s->client, "using the snapshot %s"), found->name);
    return DSDN_OK;
}

int states_find(struct states *all, const char *when, struct moment *found, struct dsdn_error *error)
{
    const struct owned *s = all->data.service;
    const struct bucket_past *commit = NULL;
    struct client_moment moment;
    int rc = client_moment_at(s->client, when, &moment, error);
    if (rc) return rc;
    if (moment.kind != MOMENT_TIME && moment.kind != MOMENT_SNAPSHOT)
        return dsdn_fail(error, DSDN_E_USAGE,
                         "--at takes the name of a snapshot, or a time such as 2027-01-31T12:00Z");
    if (moment.kind == MOMENT_TIME && moment.number > agent_now(s->client))
        return dsdn_fail(error, DSDN_E_USAGE, "%.40s is in the future; a time without a zone is local", when);
    if (moment.kind == MOMENT_TIME && !all->lost.code)
        rc = find_save(&all->data, &all->history, moment.number, &commit, error);
    if (rc || !commit) return rc ? rc : find_snapshot(all, &moment, when, found, error);
    (void)snprintf(found->name, sizeof found->name, "commit:%" PRIu64, commit->generation);
    agent_info(s->client, TR(s->client, "using /data as it was saved on %s"), OWNED_DATE(s, commit->time_ms));
    memcpy(found->root, commit->root, 32);
    return DSDN_OK;
}

int states_read_running(struct states *all, const struct moment *moment, struct service_description **running,
                        struct dsdn_error *error)
{
    struct owned_data *d = &all->data;
    struct bucket *past = NULL;
    if (dsdn_zero32(moment->root)) return owned_read_sealed_running(d, &moment->seal, running, error);
    int rc = owned_data_visit(d, bucket_id(d->bucket), moment->root, &past, error);
    if (rc) return rc;
    CLIENT_SPACE_AWAIT(rc, d->space, error,
                       owned_read_kept(d->service, past, SERVICE_KEPT_RUNNING, running, error));
    bucket_release(past);
    return rc;
}

int services_find_moment(struct dsdn *client, const struct deploy_options *options, const char *when,
                         char link[SERVICES_LINK_CAP], char moment[SERVICES_MOMENT_CAP],
                         struct dsdn_error *error)
{
    struct moment found = {.name = ""};
    struct states all;
    struct owned s;
    int rc = owned_open(&s, client, options, false, error);
    if (rc) return owned_close(&s, rc);
    rc = states_open(&all, &s, error);
    rc = states_close(&all, rc ? rc : states_find(&all, when, &found, error));
    if (!rc && dsdn_zero32(found.root))
        rc = dsdn_fail(error, DSDN_E_INCOMPLETE,
                       "the bucket of /data no longer has %s; `dsdn service restore` can still bring it back",
                       found.name);
    if (!rc) owned_write_link(&s, link);
    memcpy(moment, found.name, sizeof found.name);
    return owned_close(&s, rc);
}
