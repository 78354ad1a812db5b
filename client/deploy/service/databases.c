/* databases.c: looks for a database that a running service has written outside /data.
 *
 * The search is a command for the image's shell, so it works with nodes and services of any release.  The
 * guest writes /etc/hostname when it starts, so every newer file is the program's.  Without an active node or
 * a shell there is nothing to be found, and the change goes ahead. */
#include "client/deploy/service/contact.h"

#include "log/typed.h"

enum { SEARCH_MS = 20000, FOUND_CAP = 120 };

/* A database in WAL mode may have all its changes in its log. */
static const char search[] =
    "find / -xdev \\( -path /data -o -path /tmp -o -path /var/tmp -o -path /var/cache -o -name .cache \\) -prune -o"
    " -type f -newer /etc/hostname -size +0"
    " \\( \\( -name '*-wal' -o -name '*.db' -o -name '*.duckdb' -o -name db.json -o -name '*.rdb' -o -name data.mdb"
    " -o -name PG_VERSION -o -name ibdata1 -o -name WiredTiger -o -name 'MANIFEST-[0-9]*' \\) -print"
    " -o -exec grep -l '^SQLite format 3' {} + \\) | sed 's/-wal$//; q'";

static int on_output(void *self, bool is_error, struct dsdn_view bytes, struct dsdn_error *error)
{
    char *found = self;
    const size_t len = strlen(found);
    (void)error;
    if (!is_error)
        (void)snprintf(found + len, FOUND_CAP - len, "%.*s", (int)bytes.len, (const char *)bytes.bytes);
    return DSDN_OK;
}

/* `found` gets the path of the first, or "".  It fails only if it is interrupted. */
static int find_database(struct owned *s, char found[FOUND_CAP], struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    const struct services_command command = {.arguments = (const char *[]){"/bin/sh", "-c", search},
                                             .argument_cnt = 3,
                                             .input = -1,
                                             .output = on_output,
                                             .self = found};
    *found = 0;
    const int rc = s->listed.place_cnt ? contact_run(s, &command, SEARCH_MS, &why) : DSDN_OK;
    found[*found == '/' ? strcspn(found, "\n") : 0] = 0;
    found[dsdn_shown(found, strlen(found))] = 0;
    return rc == DSDN_E_INTERRUPTED ? client_fail(error, &why) : DSDN_OK;
}

int owned_check_databases(struct owned *s, struct dsdn_error *error)
{
    char found[FOUND_CAP];
    const int rc = find_database(s, found, error);
    if (rc || !*found) return rc;
    if (!s->options.force)
        return dsdn_fail(
            error, DSDN_E_USAGE,
            "%s keeps running, because a restart would discard its database %s; copy that to /data with `dsdn exec`, "
            "make the program use the copy, and add --force",
            s->name, found);
    agent_warn(s->client, TR(s->client, "warning: the database %s is outside /data, and is discarded"),
               found);
    return DSDN_OK;
}

void owned_warn_of_databases(struct owned *s)
{
    char found[FOUND_CAP];
    if (!find_database(s, found, &(struct dsdn_error){0}) && *found)
        agent_warn(
            s->client,
            TR(s->client,
               "warning: the program writes the database %s, which is outside /data, so it is lost when a node restarts or the service moves"),
            found);
}
