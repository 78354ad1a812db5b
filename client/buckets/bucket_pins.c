#include "client/buckets/bucket_pins.h"

#include "client/light.h"
#include "log/private_dir.h"
#include "roles/work/queries.h"
#include "sinks/buckets/pins.h"
#include "statemachine/partial.h"

#include <dirent.h>
#include <stdlib.h>
#include <unistd.h>

#define FOLDER "pins"

enum { REUSE_MS = 6 * 3600000, HEAD_DIGITS = 64 };

/* The content of the file HOME/pins/HEAD, where HEAD is the name of the bucket's head in hex. */
struct record {
    uint8_t head[32]; /* the root of the commit that has only the pin; zeros: not known */
    uint8_t space[4];
    char bucket[BUCKET_NAME_MAX + 1];
};

static int record_path(const struct dsdn *a, const struct bucket_id *id, char path[AGENT_PATH_LEN],
                       struct dsdn_error *error)
{
    char name[sizeof FOLDER + HEAD_DIGITS + 1] = FOLDER "/";
    dsdn_hex_encode(id->head, 32, name + sizeof FOLDER);
    return client_path(a->options.home, name, path, error);
}

static bool read_record(const char *path, struct record *r)
{
    uint8_t *bytes;
    size_t len;
    if (dsdn_io_read_file(&dsdn_io_system, path, sizeof *r, &bytes, &len, NULL)) return false;
    if (len == sizeof *r) memcpy(r, bytes, len);
    free(bytes);
    return len == sizeof *r && !r->bucket[BUCKET_NAME_MAX];
}

static int write_record(const struct client_space *s, struct bucket *b, const uint8_t *head,
                        struct dsdn_error *error)
{
    char path[AGENT_PATH_LEN];
    struct record r = {.head = {0}};
    if (head) memcpy(r.head, head, 32);
    dsdn_store32(r.space, s->options.number);
    (void)snprintf(r.bucket, sizeof r.bucket, "%s", bucket_settings(b)->name);
    int rc = client_path(s->client->options.home, FOLDER, path, error);
    if (!rc) rc = dsdn_private_dir_make(path, error);
    if (!rc) rc = record_path(s->client, bucket_id(b), path, error);
    return rc ? rc : dsdn_io_write_file(&dsdn_io_system, path, &r, sizeof r, error);
}

/* ---- pinning ---- */

static bool is_unchanged(const struct client_space *s, struct bucket *b)
{
    char path[AGENT_PATH_LEN];
    struct space_status status;
    struct record r;
    space_status(s->space, b, &status);
    return !record_path(s->client, bucket_id(b), path, NULL) && read_record(path, &r) &&
           dsdn_equal32(r.head, status.root);
}

static int fund(struct client_space *s, struct bucket *b, struct dsdn_error *error)
{
    return client_space_fund(s, &(struct space_need){.copies = bucket_settings(b)->copies}, error);
}

static int take_pin(struct client_space *s, struct bucket *b, uint64_t until_ms, uint8_t root[32],
                    struct dsdn_error *error)
{
    char name[BUCKET_SNAPSHOT_NAME_MAX + 1];
    struct bucket_snapshot pin;
    struct space_status status;
    uint64_t serial = 0;
    int rc = write_record(s, b, NULL, error);
    if (!rc) rc = fund(s, b, error);
    if (!rc) CLIENT_SPACE_AWAIT(rc, s, error, bucket_pin(b, until_ms, name, &serial, error));
    if (!rc) rc = client_space_flush(s, error);
    if (!rc) rc = space_reached(s->space, b, serial, BUCKET_LOG, error);
    if (!rc) CLIENT_SPACE_AWAIT(rc, s, error, bucket_snapshot_find(b, name, &pin, error));
    if (rc) return rc;
    memcpy(root, pin.commit.root, 32);
    space_status(s->space, b, &status);
    return status.generation == pin.commit.generation + 1 ? write_record(s, b, status.root, error) : DSDN_OK;
}

int client_bucket_pin(struct client_space *s, const char *name, uint64_t stay_ms, uint8_t root[32],
                      struct dsdn_error *error)
{
    const uint64_t until_ms = agent_now(s->client) + stay_ms;
    struct bucket_pins pins;
    struct space_status status;
    struct bucket *b;
    int rc;
    CLIENT_SPACE_AWAIT(rc, s, error, space_find(s->space, name, &b, error));
    if (rc) return rc;
    CLIENT_SPACE_AWAIT(rc, s, error, bucket_pins_read(b, NULL, &pins, error));
    space_status(s->space, b, &status);
    if (!rc && pins.newest_until_ms + REUSE_MS >= until_ms &&
        pins.newest.commit.generation + 1 == status.generation && is_unchanged(s, b))
        memcpy(root, pins.newest.commit.root, 32);
    else if (!rc)
        rc = take_pin(s, b, until_ms, root, error);
    bucket_release(b);
    return rc;
}

/* ---- releasing ---- */

static bool has_open_run(const struct dsdn *a)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    const struct dsdn_table *workloads = dsdn_table_whole(s, dsdn_TABLE_workload);
    for (uint32_t row = 0; row < workloads->row_end; row++) {
        const struct dsdn_row_workload *w = dsdn_workload_at(s, row);
        if (dsdn_table_live(workloads, row) && w->kind == DSDN_WORK_IMAGE && w->state <= DSDN_WORK_ASSIGNED &&
            dsdn_equal32(w->submitter, a->key.public_key))
            return true;
    }
    return false;
}

static int unpin(struct client_space *s, const char *name, struct dsdn_error *error)
{
    struct bucket *b;
    uint32_t cnt = 0;
    int rc;
    CLIENT_SPACE_AWAIT(rc, s, error, space_find(s->space, name, &b, error));
    if (rc) return rc == DSDN_E_NOT_FOUND ? DSDN_OK : rc;
    rc = fund(s, b, error);
    if (!rc) CLIENT_SPACE_AWAIT(rc, s, error, bucket_unpin(b, UINT64_MAX, &cnt, error));
    if (!rc) rc = client_space_flush(s, error);
    if (!rc && cnt) agent_info(s->client, TR(s->client, "bucket %s no longer keeps the input of runs"), name);
    bucket_release(b);
    return rc;
}

static int release(struct dsdn *a, const char *path, struct dsdn_error *error)
{
    struct client_space *s;
    struct record r;
    if (!read_record(path, &r)) return DSDN_OK;
    const struct client_space_options options = {.number = dsdn_load32(r.space), .writes = true};
    int rc = client_space_open(a, &options, &s, error);
    if (!rc) rc = agent_need_log(a, error);
    if (!rc && !has_open_run(a) && !(rc = unpin(s, r.bucket, error))) (void)unlink(path);
    client_space_close(s);
    return rc;
}

void client_pins_release(struct dsdn *a)
{
    char folder[AGENT_PATH_LEN], path[AGENT_PATH_LEN];
    DIR *records = client_path(a->options.home, FOLDER, folder, NULL) ? NULL : opendir(folder);
    for (const struct dirent *item; records && (item = readdir(records));) {
        struct dsdn_error why = DSDN_ERROR_INIT;
        if (strlen(item->d_name) != HEAD_DIGITS || client_path(folder, item->d_name, path, NULL)) continue;
        if (release(a, path, &why))
            agent_warn(a, TR(a, "warning: a bucket still keeps the input of runs: %s"), why.message);
    }
    if (records) closedir(records);
}
