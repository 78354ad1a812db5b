/* seals.c: reads the locked snapshots of /data from their seals (products/storage/buckets/recover.h).
 *
 * That needs neither the head of their bucket nor its index, which any holder of the key can replace.  A seal
 * stays with its key, so the last few keys are searched.  A holder can also add seals, so of two with the
 * same name, the first counts. */
#include "products/compute/client/deploy/service/data.h"

#include "products/storage/client/buckets/bucket_lock.h"
#include "products/compute/service/snapshots.h"

#include <stdlib.h>

enum { SEARCHED_KEYS = 32 };

#define AWAIT(rc, r, error, call)                                                                            \
    do (rc) = (call);                                                                                        \
    while ((rc) == DSDN_E_AGAIN && !((rc) = client_rescue_wait((r), (error))))

/* client_rescue_close is due after a failure too. */
static int list_of_key(struct rescue *r, struct owned_data *d, uint32_t number, uint64_t before_ms,
                       struct dsdn_error *error)
{
    struct owned *s = d->service;
    struct dsdn_row_object *rows = NULL;
    const uint32_t present = s->key_number;
    size_t cnt = 0;
    owned_use_key(s, number);
    *r = (struct rescue){.space = d->space, .key = s->data_key, .recovery.before_ms = before_ms};
    owned_use_key(s, present);
    bucket_id_of(&r->key, SERVICE_BUCKET, &r->recovery.id);
    int rc = client_locks_in_log(s->client, r->key.public_key, &rows, &cnt, error);
    free(rows);
    if (rc || !cnt) return rc;
    const struct space_options options = {.io = &dsdn_io_system,
                                          .remote = remote_calls(d->space->remote),
                                          .genesis = s->client->follower.genesis.hash,
                                          .key = &r->key,
                                          .read_only = true};
    rc = space_open(&options, &r->recovery.space, error);
    if (!rc) rc = client_rescue_turn(r, error);
    if (!rc) AWAIT(rc, r, error, recover_list(&r->recovery, error));
    return rc;
}

static bool has_name(const struct dsdn_buffer *seals, const char *name)
{
    const struct owned_seal *list = (const struct owned_seal *)seals->bytes;
    for (size_t i = 0; i < seals->len / sizeof *list; i++)
        if (strcmp(list[i].snapshot.name, name) == 0) return true;
    return false;
}

static int add_seal(const struct found_seal *found, uint32_t number, struct dsdn_buffer *seals,
                    struct dsdn_error *error)
{
    struct bucket_snapshot named = {.locked_ms = 0};
    memcpy(named.name, found->snapshot, sizeof named.name);
    struct owned_seal seal = {
        .snapshot = {.time_ms = service_snapshot_time(&named), .locked_ms = found->row.locked_ms},
        .key_number = number,
        .declared_ms = found->row.declared_ms};
    memcpy(seal.snapshot.name, named.name, sizeof seal.snapshot.name);
    if (found->fault.code || !seal.snapshot.time_ms || has_name(seals, named.name)) return DSDN_OK;
    return dsdn_buffer_add(seals, (const uint8_t *)&seal, sizeof seal, error);
}

/* Those who have left can still add seals to an old key, so the newer keys come first. */
int owned_list_seals(struct owned_data *d, struct dsdn_buffer *seals, struct dsdn_error *error)
{
    const uint32_t present = d->service->key_number;
    int rc = DSDN_OK;
    for (uint32_t age = 0; !rc && age <= present && age < SEARCHED_KEYS; age++) {
        struct rescue r;
        rc = list_of_key(&r, d, present - age, UINT64_MAX, error);
        for (size_t i = 0; !rc && i < r.recovery.seal_cnt; i++)
            rc = add_seal(&r.recovery.seals[i], present - age, seals, error);
        client_rescue_close(&r);
    }
    return rc;
}

static int read_files(struct rescue *r, struct service_usage usage, owned_record_fn *each, void *self,
                      struct dsdn_error *error)
{
    struct service_restore *files = service_restore_new(r->recovery.state, usage);
    struct service_record record;
    int rc = files ? DSDN_OK : folder_no_memory(error);
    while (!rc) {
        AWAIT(rc, r, error, service_restore_next(files, &record, error));
        if (rc || record.type == DSDN_GUEST_RECORD_END) break;
        rc = each(self, record, error);
    }
    service_restore_free(files);
    return rc;
}

/* client_rescue_close is due after a failure too. */
static int open_seal(struct rescue *r, struct owned_data *d, const struct owned_seal *seal,
                     struct dsdn_error *error)
{
    int rc = list_of_key(r, d, seal->key_number, seal->declared_ms + 1, error);
    if (!rc && !r->recovery.space)
        rc = dsdn_fail(error, DSDN_E_NOT_FOUND, "the lock of the snapshot %s has ended", seal->snapshot.name);
    return rc ? rc : client_rescue_open(r, &(struct recover_options){.snapshot = seal->snapshot.name}, error);
}

int owned_read_sealed_running(struct owned_data *d, const struct owned_seal *seal,
                              struct service_description **running, struct dsdn_error *error)
{
    struct rescue r;
    int rc = open_seal(&r, d, seal, error);
    if (!rc)
        AWAIT(rc, &r, error,
              owned_read_kept(d->service, r.recovery.state, SERVICE_KEPT_RUNNING, running, error));
    client_rescue_close(&r);
    return rc;
}

int owned_read_seal(struct owned_data *d, const struct owned_seal *seal, owned_record_fn *each, void *self,
                    struct service_usage *usage, struct dsdn_error *error)
{
    struct service_lease_state lease = {.asked = false};
    struct rescue r;
    int rc = open_seal(&r, d, seal, error);
    if (!rc) AWAIT(rc, &r, error, service_lease_read(r.recovery.state, &lease, error));
    *usage = lease.published.usage;
    if (!rc && each) rc = read_files(&r, *usage, each, self, error);
    client_rescue_close(&r);
    return rc;
}
