/* open.c: creates a client from its options, and adapts the structs of callers that were built for another version. */
#include "client/agent.h"

#include "adapters/primary.h"
#include "log/key_file.h"
#include "log/system/env_file.h"
#include "log/text/node_url.h"
#include "services/host/keep_log.h"

#include <stdlib.h>
#include <unistd.h>

enum { TIMEOUT_S = 600, SETTINGS_MAX = 1 << 16, STRUCT_SIZE_MAX = 4096 };

/* ---- helpers ---- */

int client_path(const char *home, const char *name, char out[AGENT_PATH_LEN], struct dsdn_error *error)
{
    if (snprintf(out, AGENT_PATH_LEN, "%s/%s", home, name) < AGENT_PATH_LEN) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_USAGE, "the path of the home directory is too long");
}

static size_t size_of(const void *theirs)
{
    return *(const size_t *)theirs;
}

int client_check_out(const void *theirs, struct dsdn_error *error)
{
    if (!theirs || (size_of(theirs) > sizeof(size_t) && size_of(theirs) <= STRUCT_SIZE_MAX)) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_USAGE, "struct_size must be the size of the struct, not %zu", size_of(theirs));
}

int client_copy_in(void *ours, size_t size, const void *theirs, struct dsdn_error *error)
{
    memset(ours, 0, size);
    if (!theirs) return dsdn_fail(error, DSDN_E_USAGE, "the options are NULL");
    int rc = client_check_out(theirs, error);
    if (rc) return rc;
    for (size_t i = size; i < size_of(theirs); i++)
        if (((const uint8_t *)theirs)[i])
            return dsdn_fail(error, DSDN_E_USAGE, "an option is set that this version of the library (" DSDN_VERSION ") does not have");
    memcpy(ours, theirs, size_of(theirs) < size ? size_of(theirs) : size);
    memcpy(ours, &size, sizeof size);
    return DSDN_OK;
}

void client_copy_out(void *theirs, const void *ours, size_t size)
{
    if (!theirs) return;
    size_t their_size = size_of(theirs);
    memset(theirs, 0, their_size);
    memcpy(theirs, ours, their_size < size ? their_size : size);
    memcpy(theirs, &their_size, sizeof their_size);
}

int client_fail(struct dsdn_error *error, const struct dsdn_error *why)
{
    if (error) *error = *why;
    return why->code;
}

int client_follower_options(const struct dsdn_options *o, struct follower_options *follower, struct dsdn_error *error)
{
    follower->url = o->da ? o->da : o->public_da;
    follower->token_file = o->da ? o->token_file : NULL;
    follower->trusted = o->trusted_state;
    follower->short_lived = true;
    /* public_da comes from a coordinator, which must not be able to choose who gets the token. */
    follower->without_token = !o->da || (!o->token_file && !o->use_environment);
    follower->without_tuning = !o->use_environment;
    if (o->trusted_header && !dsdn_primary_read_pin(o->trusted_header, &follower->pin_height, follower->pin_hash))
        return dsdn_fail(error, DSDN_E_USAGE, "--trusted-header must be HEIGHT:HASH (64 hex digits), not \"%.100s\"", o->trusted_header);
    return keep_log_choose(o->home, KEEP_LOG_UNSET, &follower->retention.period_ms, error);
}

/* ---- options ---- */

/* *text is NULL if the home has no settings. */
static int read_settings(const char *home, char **text, struct dsdn_error *error)
{
    char path[AGENT_PATH_LEN];
    struct dsdn_error why = DSDN_ERROR_INIT;
    int rc = client_path(home, "network", path, &why);
    if (!rc) rc = dsdn_lines_read(path, SETTINGS_MAX, text, &why);
    return !rc || rc == DSDN_E_NOT_FOUND ? DSDN_OK : client_fail(error, &why);
}

int client_setting(const char *home, const char *name, char **value, struct dsdn_error *error)
{
    char *settings = NULL;
    struct dsdn_line setting;
    int rc = read_settings(home, &settings, error);
    bool found = settings && env_text_find(settings, name, &setting);
    *value = found ? strndup(setting.at, setting.len) : NULL;
    if (found && !*value) rc = dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the settings");
    free(settings);
    return rc;
}

/* The token in the settings is for the node that they name. */
static bool is_other_node(const char *settings, const char *url)
{
    char own[PATH_MAX];
    struct dsdn_line found;
    if (!url || !settings || !env_text_find(settings, "DSDN_DA", &found)) return false;
    (void)snprintf(own, sizeof own, "%.*s", (int)found.len, found.at);
    return !node_url_same(own, url);
}

static int copy_strings(struct dsdn *a, const char *settings, struct dsdn_error *error)
{
    struct dsdn_options *o = &a->options;
    const struct {
        const char **value, *setting;
    } members[AGENT_STRINGS] = {{&o->home, NULL},
                                {&o->key_file, NULL},
                                {&o->genesis_file, NULL},
                                {&o->trusted_state, NULL},
                                {&o->join, NULL},
                                {&o->coordinator, "DSDN_COORDINATOR_URL"},
                                {&o->da, "DSDN_DA"},
                                {&o->token_file, is_other_node(settings, o->da) ? NULL : "DSDN_TOKEN_FILE"},
                                {&o->public_da, "DSDN_PUBLIC_DA"},
                                {&o->fallback, "DSDN_FALLBACK"},
                                {&o->trusted_header, "DSDN_TRUSTED_HEADER"}};
    for (int i = 0; i < AGENT_STRINGS; i++) {
        const char *given = *members[i].value;
        struct dsdn_line value = {given, given ? strlen(given) : 0};
        if (!given &&
            !(settings && members[i].setting && env_text_find(settings, members[i].setting, &value)))
            continue;
        *members[i].value = a->strings[i] = strndup(value.at, value.len);
        if (!a->strings[i]) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the options");
    }
    return DSDN_OK;
}

static int take_options(struct dsdn *a, const struct dsdn_options *options, struct dsdn_error *error)
{
    struct dsdn_options *o = &a->options;
    char *settings = NULL;
    int rc = client_copy_in(o, sizeof *o, options, error);
    if (rc) return rc;
    if (!o->home) return dsdn_fail(error, DSDN_E_USAGE, "a client needs a home directory");
    if (!o->coordinator) rc = read_settings(o->home, &settings, error);
    if (!rc) rc = copy_strings(a, settings, error);
    free(settings);
    if (!rc) rc = client_peers_resolve(&a->peers, o, error);
    if (!rc && !a->peers.peering.joined && ((!o->da && !o->public_da) || !o->coordinator))
        rc = dsdn_fail(error, DSDN_E_USAGE, "no network is configured; run `dsdn init --join TICKET` or `dsdn init URL`, or `dsdn dev start` for one on this machine");
    return rc;
}

/* ---- the client ---- */

int client_make_key(const char *home, char hex[65], struct dsdn_error *error)
{
    char path[AGENT_PATH_LEN], mark[AGENT_PATH_LEN];
    struct dsdn_sign_key key;
    int rc = client_path(home, "key", path, error);
    if (rc || (rc = client_path(home, "key.new", mark, error))) return rc;
    rc = dsdn_key_file_load(path, &key, error);
    bool made = rc == DSDN_E_NOT_FOUND;
    if (made) rc = dsdn_key_file_make(path, &key, error);
    if (!rc) dsdn_hex_encode(key.public_key, 32, hex);
    dsdn_sign_wipe(&key);
    return !rc && made ? dsdn_io_write_file(&dsdn_io_system, mark, hex, strlen(hex), error) : rc;
}

/* "key.new" holds the public key that init made.  The first command that writes makes "lock". */
bool client_key_is_unused(const char *home, const char *path, char hex[65])
{
    char mark[AGENT_PATH_LEN], lock[AGENT_PATH_LEN], writer[AGENT_PATH_LEN];
    struct dsdn_sign_key key;
    uint8_t *marked = NULL;
    size_t len = 0;
    if (client_path(home, "key.new", mark, NULL) || client_path(home, "lock", lock, NULL) ||
        client_path(home, "writer", writer, NULL) || access(lock, F_OK) == 0 || access(writer, F_OK) == 0 ||
        dsdn_key_file_load(path, &key, NULL))
        return false;
    dsdn_hex_encode(key.public_key, 32, hex);
    dsdn_sign_wipe(&key);
    bool same = !dsdn_io_read_file(&dsdn_io_system, mark, AGENT_PATH_LEN, &marked, &len, NULL) && len == strlen(hex) &&
                memcmp(marked, hex, len) == 0;
    free(marked);
    return same;
}

static int load_key(struct dsdn *a, const char *in_home, struct dsdn_error *error)
{
    if (a->options.key_file) return dsdn_key_file_load(a->options.key_file, &a->key, error);
    int rc = dsdn_key_file_load(in_home, &a->key, error);
    return rc == DSDN_E_NOT_FOUND ? dsdn_fail(error, rc, "there is no key %.200s; run `dsdn init`, or `dsdn keys import FILE`", in_home) : rc;
}

int dsdn_open(const struct dsdn_options *options, struct dsdn **client, struct dsdn_error *error)
{
    char key[AGENT_PATH_LEN];
    struct dsdn *a = calloc(1, sizeof *a);
    *client = NULL;
    if (!a) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a client");
    a->lock = a->copy.locks = -1;
    int rc = take_options(a, options, error);
    if (!rc) rc = client_path(a->options.home, "key", key, error);
    if (!rc) rc = load_key(a, key, error);
    if (!rc) rc = coordinators_open(&a->coordinators, a->options.coordinator, error);
    if (rc) {
        dsdn_close(a);
        return rc;
    }
    a->words = a->options.translate;
    a->da.whom = a->options.da || a->options.public_da ? TR(a, "the DA node") : TR(a, "the peer network");
    a->coordinator.whom = TR(a, "the coordinator");
    dsdn_set_timeout(a, a->options.timeout_s);
    agent_open_tracker(a);
    *client = a;
    return DSDN_OK;
}

void dsdn_close(struct dsdn *client)
{
    if (!client) return;
    while (client->depth) (void)agent_end(client, DSDN_OK);
    agent_disconnect(client);
    coordinators_close(&client->coordinators);
    peering_free(&client->peers.peering);
    dsdn_sign_wipe(&client->key);
    for (int i = 0; i < AGENT_STRINGS; i++) free(client->strings[i]);
    free(client);
}

const uint8_t *dsdn_public_key(const struct dsdn *client)
{
    return client->key.public_key;
}

void dsdn_set_timeout(struct dsdn *client, uint32_t seconds)
{
    client->timeout_ms = (seconds ? seconds : TIMEOUT_S) * 1000ull;
}
