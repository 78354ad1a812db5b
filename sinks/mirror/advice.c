#include "sinks/mirror/advice.h"

#include <string.h>

static const char unreachable[] = "check that the server is running and reachable, and that --to is correct";
static const char password[] = "check the user and the password, which can be in ~/.pgpass or PGPASSFILE";
static const char rights[] = "grant the privileges: GRANT CONNECT, CREATE, TEMP ON DATABASE, or make the user the schema's owner";
static const char standby[] = "this server is read-only: specify the primary server in --to, alone or in a list of hosts";
static const char disk[] = "free some disk space on the server, and restart it if it has stopped";
static const char slots[] = "raise the connection limit of the server or pooler, or close other connections";
static const char restarting[] = "the server is stopping or starting: wait";
static const char addition[] =
    "an index, constraint or trigger that was added to the mirror's tables rejects a row: drop or relax it";
static const char server_log[] = "the log of the server, or of a pooler in front of it, has the details";

struct cause {
    const char *sign, *advice;
};

/* By a part of the message: libpq gives no SQLSTATE for a failed connection, and poolers use one for everything.
 * The first match counts. */
static const struct cause by_message[] = {
    {"No space left on device", disk},
    {"pg_hba.conf", "allow this host, user and database in the server's pg_hba.conf"},
    {"password", password},
    {"authentication failed", password},
    {"too many", slots},
    {"connection slots", slots},
    {"no more connections", slots},
    {"query_wait_timeout", "the pooler has no free connection to the server: enlarge its pool"},
    {"statement pooling", "the mirror needs transactions: set the pooler's pool_mode to transaction or session"},
    {"unsupported startup parameter", "the pooler rejects this parameter: remove it from --to and PGOPTIONS"},
    {"no such database", "add the database to the pooler's configuration, or correct its name in --to"},
    {"permission denied for database", rights},
    {"role \"", "name a user that exists and may log in: user= in --to, or PGUSER"},
    {"not currently accepting connections", "allow connections: ALTER DATABASE ... ALLOW_CONNECTIONS true"},
    {"database \"", DSDN_ADVICE_CREATEDB},
    {"the database system is", restarting},
    {"certificate", "check sslmode and sslrootcert in --to against the server's certificate"},
    {"does not support SSL", "turn on TLS in the server, or change sslmode in --to"},
    {"FATAL:", server_log}, /* it answered, so it is not out of reach */
    {NULL, unreachable}};

/* By the first characters of the SQLSTATE (appendix A of the PostgreSQL manual). */
static const struct cause by_state[] = {
    {"22", addition},
    {"23", addition},
    {"25006", standby},
    {"28", password},
    {"3D", DSDN_ADVICE_CREATEDB},
    {"40", "another transaction conflicted with the mirror's; the mirror will retry"},
    {"42501", rights},
    {"42710", DSDN_ADVICE_SCHEMA}, /* a type has the name of a table */
    {"53100", disk},
    {"53300", slots},
    {"53", "the server has insufficient resources; see its log"},
    {"54", addition},
    {"55P03", "the mirror must alter this table and does not block readers while it waits: let long transactions "
              "(reports, pg_dump) finish; it will retry"},
    {"57014", "the statement was cancelled; the mirror will retry"},
    {"57P", restarting},
    {"P0", addition},
    {NULL, server_log}};

const char *dsdn_postgres_advice(const char *state, const char *message)
{
    const struct cause *c;
    if (!state || strncmp(state, "08", 2) == 0) {
        for (c = by_message; c->sign && !strstr(message, c->sign);) c++;
        return c->advice;
    }
    if (strcmp(state, "0A000") == 0 && strstr(message, "recovery")) return standby;
    for (c = by_state; c->sign && strncmp(state, c->sign, strlen(c->sign)) != 0;) c++;
    return c->advice;
}
