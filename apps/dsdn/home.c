/* home.c: where the program remembers its network. */
#include "apps/dsdn/options.h"

#include "log/genesis.h"
#include "log/key_file.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

enum { PATH_LEN = 4096 };

static bool plain(const char *text)
{
    return !text || (!strchr(text, '"') && !strchr(text, '\n'));
}

static int write_settings(const struct options *o, const char *path, struct dsdn_error *error)
{
    char text[16384];
    const struct {
        const char *name, *value;
    } lines[] = {
        {"DSDN_DA", o->da}, {"DSDN_COORDINATOR_URL", o->coordinator}, {"DSDN_TOKEN_FILE", o->token_file},
        {"DSDN_FALLBACK", o->fallback}, {"DSDN_CA_FILE", cli_ca_file()}};
    size_t len = 0;
    for (size_t i = 0; i < sizeof lines / sizeof *lines; i++) {
        if (!plain(lines[i].value))
            return dsdn_fail(error, DSDN_E_USAGE, "a quotation mark in a value for %s", lines[i].name);
        if (lines[i].value && len < sizeof text)
            len +=
                (size_t)snprintf(text + len, sizeof text - len, "%s=\"%s\"\n", lines[i].name, lines[i].value);
    }
    if (len >= sizeof text) return dsdn_fail(error, DSDN_E_TOO_LARGE, "the values are too long");
    return dsdn_io_write_file(&dsdn_io_system, path, text, len, error);
}

int options_make_home(const struct options *o, struct dsdn_error *error)
{
    char dir[PATH_LEN];
    if (!options_home(o, "", dir, sizeof dir))
        return dsdn_fail(error, DSDN_E_USAGE, "the path of --home is too long");
    if (mkdir(dir, 0700) != 0 && errno != EEXIST)
        return dsdn_fail_errno(error, errno, "making the directory %s", dir);
    return DSDN_OK;
}

int command_init(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    const struct options *o = options;
    char dir[PATH_LEN], settings[PATH_LEN], genesis_path[PATH_LEN], key_path[PATH_LEN], hex[65];
    struct dsdn_genesis genesis;
    struct dsdn_sign_key key;
    struct stat st;
    uint8_t *json;
    size_t len;
    (void)arguments;
    if (!o->genesis || !o->da || !o->coordinator)
        return dsdn_fail(error, DSDN_E_USAGE, "init needs --genesis, --da and --coordinator");
    if (!options_home(o, "", dir, sizeof dir) || !options_home(o, "network", settings, sizeof settings) ||
        !options_home(o, "genesis.json", genesis_path, sizeof genesis_path) ||
        !options_home(o, "key", key_path, sizeof key_path))
        return dsdn_fail(error, DSDN_E_USAGE, "the path of --home is too long");
    int rc = options_make_home(o, error);
    if (rc) return rc;
    if (!o->force && stat(settings, &st) == 0)
        return dsdn_fail(error, DSDN_E_EXISTS, "%s knows a network already; --force replaces it", dir);
    rc = dsdn_genesis_load(&genesis, &dsdn_io_system, o->genesis, error);
    if (rc) return rc;
    dsdn_genesis_free(&genesis);
    rc = dsdn_io_read_file(&dsdn_io_system, o->genesis, DSDN_GENESIS_MAX, &json, &len, error);
    if (rc) return rc;
    rc = dsdn_io_write_file(&dsdn_io_system, genesis_path, json, len, error);
    free(json);
    if (!rc) rc = dsdn_key_file_load(key_path, &key, error);
    if (rc == DSDN_E_NOT_FOUND) rc = dsdn_key_file_make(key_path, &key, error);
    if (!rc) rc = write_settings(o, settings, error);
    if (rc) return rc;
    dsdn_hex_encode(key.public_key, 32, hex);
    dsdn_sign_wipe(&key);
    printf("%s\n", hex);
    return DSDN_OK;
}
