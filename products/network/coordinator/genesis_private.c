#include "products/network/coordinator/genesis_private.h"

#include "log/reading_key.h"
#include "net/server/api_token.h"
#include "products/network/coordinator/entries.h"
#include "statemachine/catalogue.h"
#include "views/modules/catalogue_load.h"

#include <limits.h>
#include <stdio.h>
#include <unistd.h>

struct secret_paths {
    char master[PATH_MAX], host[PATH_MAX], token[PATH_MAX];
};

static bool beside(const char *file, const char *name, char path[PATH_MAX])
{
    const char *slash = strrchr(file, '/');
    return snprintf(path, PATH_MAX, "%.*s%s", slash ? (int)(slash + 1 - file) : 0, file, name) < PATH_MAX;
}

static int find_paths(const struct genesis_options *o, struct secret_paths *p, struct dsdn_error *error)
{
    const bool fit = beside(o->key, "reading.key", p->master) &&
                     beside(o->key, "host-reading.key", p->host) && beside(o->key, "api.token", p->token);
    return fit ? DSDN_OK : dsdn_fail(error, DSDN_E_USAGE, "the path of --key is too long");
}

int genesis_check_privacy(const struct genesis_options *o, struct dsdn_error *error)
{
    const struct dsdn_catalogue *catalogue = catalogue_loaded(0);
    struct secret_paths paths;
    if (!catalogue) return DSDN_OK;
    if (o->is_private == o->is_public)
        return dsdn_fail(
            error, DSDN_E_USAGE,
            "a ledger needs either `init --private`, which encrypts its log, or `init --public`, which "
            "publishes every event for ever; the choice is final");
    if (o->is_public) return DSDN_OK;
    if (!o->key || !catalogue->rules)
        return dsdn_fail(
            error, DSDN_E_USAGE,
            "--private needs --key, and a catalogue that is declared with statemachine/declare_catalogue.h");
    const int rc = find_paths(o, &paths, error);
    if (rc) return rc;
    const char *taken = access(paths.master, F_OK) == 0 ? paths.master
                        : access(paths.host, F_OK) == 0 ? paths.host
                                                        : nullptr;
    if (!taken) return DSDN_OK;
    return dsdn_fail_at(
        error, DSDN_E_EXISTS, taken, DSDN_NO_OFFSET,
        "this may be the reading key of another ledger; put this one's --key in a folder of its own");
}

static int seal(struct dsdn_genesis *genesis, const struct dsdn_reading_key **host, struct dsdn_error *error)
{
    const struct dsdn_reading_key *master = nullptr;
    struct dsdn_genesis sealed;
    int rc = dsdn_reading_key_draw(genesis->event.genesis_time, &master, error);
    if (!rc)
        rc = dsdn_reading_key_until(master, dsdn_reading_key_days(master).first + DSDN_HOST_KEY_DAYS, host,
                                    error);
    if (!rc) rc = dsdn_genesis_seal(&sealed, &genesis->event, master, error);
    if (rc) return rc;
    dsdn_genesis_free(genesis);
    *genesis = sealed;
    return DSDN_OK;
}

/* Like the sequencer's key, a file of tokens that is there already is used. */
static int save_rest(const struct genesis_options *o, const struct secret_paths *paths,
                     const struct dsdn_genesis *genesis, struct dsdn_error *error)
{
    const int rc = access(paths->token, F_OK) == 0 ? DSDN_OK : api_token_file_make(paths->token, error);
    return rc ? rc : genesis_save(o->output, genesis, nullptr, error);
}

static void tell(const struct genesis_options *o, const struct secret_paths *paths,
                 const struct dsdn_reading_key *host)
{
    char text[1024];
    char last[DSDN_READING_DATE];
    if (!o->notice) return;
    (void)snprintf(
        text, sizeof text,
        "warning: %.300s opens this ledger for ever, and the ledger ends if it is lost; back it up, and "
        "move it off this host",
        paths->master);
    o->notice(o->self, true, text);
    (void)snprintf(
        text, sizeof text,
        "run the hosts with --reading-key %.300s, which lasts until %s, and --api-token-file %.300s",
        paths->host, dsdn_reading_date(dsdn_reading_key_days(host).last, last), paths->token);
    o->notice(o->self, false, text);
}

int genesis_save_private(const struct genesis_options *o, struct dsdn_genesis *genesis,
                         struct dsdn_error *error)
{
    const struct dsdn_reading_key *host = nullptr;
    struct secret_paths paths;
    int rc = find_paths(o, &paths, error);
    if (!rc) rc = seal(genesis, &host, error);
    if (!rc) rc = dsdn_reading_key_write(paths.master, genesis->reading_key, error);
    if (rc) return rc;
    rc = dsdn_reading_key_write(paths.host, host, error);
    if (!rc && (rc = save_rest(o, &paths, genesis, error))) (void)unlink(paths.host);
    if (rc) (void)unlink(paths.master);
    if (!rc) tell(o, &paths, host);
    return rc;
}
