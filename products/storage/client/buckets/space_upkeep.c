/* space_upkeep.c: compaction and purge for a command, by itself or through the gateway of its home. */
#include "products/storage/client/buckets/bucket_history.h"

#include "roles/amount.h"

#include <fcntl.h>
#include <inttypes.h>
#include <sys/stat.h>
#include <unistd.h>

enum { TIDY_EVERY_S = 86400, FUNDINGS_MAX = 4, USUAL_COPIES = 3 };

/* The packs that those writes need would look abandoned. */
static int check_gateway_backlog(struct client_space *s, struct dsdn_error *error)
{
    uint64_t changes;
    int rc = client_space_gateway_backlog(s, &changes, error);
    if (rc || !changes) return rc;
    return dsdn_fail(error, DSDN_E_LOCKED, "the S3 gateway is not running, and has %" PRIu64 " unpublished changes; start dsdn-s3 first", changes);
}

static int run_here(struct client_space *s, const char *name, enum upkeep_mode mode, struct upkeep_report *report, struct dsdn_error *error)
{
    int rc = check_gateway_backlog(s, error);
    if (!rc) CLIENT_SPACE_AWAIT(rc, s, error, space_upkeep(s->space, name, mode, report, error));
    space_upkeep_cancel(s->space);
    return rc;
}

/* The command and the gateway each know which packs they wrote, and each has a cache.  So they take turns until one deletes nothing. */
static int sweep(struct client_space *s, const char *name, bool here, struct upkeep_report *report, struct dsdn_error *error)
{
    for (;; here = !here) {
        struct upkeep_report swept = {0};
        bool ran;
        int rc = here ? client_space_flush_gateway(s, error) : client_space_await_gateway(s, error);
        if (!rc) rc = here ? run_here(s, name, UPKEEP_SWEEP, &swept, error) : client_space_gateway_upkeep(s, name, UPKEEP_SWEEP, &swept, &ran, error);
        if (rc || !(swept.deleted_packs + swept.deleted_volumes)) return rc;
        report->deleted_volumes += swept.deleted_volumes;
        report->deleted_packs += swept.deleted_packs;
        report->deleted_bytes += swept.deleted_bytes;
        report->spared_packs = dsdn_capped_sub(report->spared_packs, swept.deleted_packs);
        report->spared_bytes = dsdn_capped_sub(report->spared_bytes, swept.deleted_bytes);
        if (!report->spared_bytes) report->spared_packs = 0; /* a volume counts with all its packs */
    }
}

static int run(struct client_space *s, const char *name, enum upkeep_mode mode, struct upkeep_report *report, struct dsdn_error *error)
{
    static const struct bucket_writer nobody;
    struct bucket *b = NULL;
    bool ran = false;
    int rc;
    CLIENT_SPACE_AWAIT(rc, s, error, space_find(s->space, name, &b, error));
    if (rc && rc != DSDN_E_NOT_FOUND) return rc;
    bool has_writer = !rc && memcmp(bucket_settings(b)->writer.id, nobody.id, sizeof nobody.id) != 0;
    bucket_release(b);
    rc = has_writer ? client_space_gateway_upkeep(s, name, mode, report, &ran, error) : DSDN_OK;
    if (!rc && !ran) rc = run_here(s, name, mode, report, error);
    return rc || mode != UPKEEP_PURGE ? rc : sweep(s, name, ran, report, error);
}

/* A round tells what it was about to write.  False: tokens are not what is missing, or cannot be had. */
static bool fund_plan(struct client_space *s, const char *name, uint64_t bytes, struct dsdn_error *error)
{
    struct remote_status before, after;
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct bucket_settings settings = {.copies = USUAL_COPIES};
    struct bucket *b = NULL;
    if (name && !space_find(s->space, name, &b, NULL)) settings = *bucket_settings(b);
    bucket_release(b);
    remote_status(s->remote, &before);
    if (client_space_fund(s, &(struct space_need){.bytes = bytes, .copies = name ? bucket_copies(&settings) : 0, .settings = &settings}, &why)) {
        *error = why;
        return false;
    }
    remote_status(s->remote, &after);
    return after.balance > before.balance;
}

static int run_funded(struct client_space *s, const char *name, enum upkeep_mode mode, struct upkeep_report *report, struct dsdn_error *error)
{
    for (int fundings = 0;; fundings++) {
        *report = (struct upkeep_report){0};
        int rc = name ? run(s, name, mode, report, error) : run_here(s, NULL, mode, report, error);
        if (rc != DSDN_E_INCOMPLETE || !report->planned_bytes || fundings == FUNDINGS_MAX) return rc;
        if (!fund_plan(s, name, report->planned_bytes, error)) return error->code;
    }
}

int client_bucket_upkeep(struct client_space *s, const char *name, enum upkeep_mode mode, struct upkeep_report *report, struct dsdn_error *error)
{
    int rc = client_space_flush(s, error);
    return rc ? rc : run_funded(s, name, mode, report, error);
}

/* The time of DIR/upkeep is that of the last attempt. */
static bool is_due(const struct client_space *s)
{
    char path[AGENT_PATH_LEN];
    struct stat status;
    if (client_path(s->dir, "upkeep", path, NULL)) return false;
    bool exists = stat(path, &status) == 0;
    time_t age = exists ? (time_t)(clock_time() / 1000) - status.st_mtime : 0;
    if (exists && age < TIDY_EVERY_S && age > -TIDY_EVERY_S) return false;
    int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    bool noted = fd >= 0 && futimens(fd, NULL) == 0;
    if (fd >= 0) close(fd);
    return exists && noted;
}

void client_space_tidy(struct client_space *s)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct upkeep_report report;
    if (!s->options.writes) return;
    bool daily = is_due(s);
    if (!daily && !space_wants_merge(s->space)) return;
    if (daily) agent_info(s->client, "%s", TR(s->client, "compacting the buckets, as once a day; it is safe to interrupt this"));
    int rc = run_funded(s, NULL, daily ? UPKEEP_COMPACT : UPKEEP_MERGE, &report, &why);
    if (report.deferred_bytes)
        agent_info(s->client, TR(s->client, "%llu more bytes are worth rewriting; later runs continue, or `dsdn bucket compact` does it all"),
                   (unsigned long long)report.deferred_bytes);
    if (rc && rc != DSDN_E_INTERRUPTED) agent_warn(s->client, TR(s->client, "warning: the buckets were not compacted: %s"), why.message);
}
