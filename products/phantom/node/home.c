#include "products/phantom/node/home.h"

#include "log/external_key.h"
#include "log/key_file.h"
#include "log/lines.h"
#include "products/phantom/crypto/schnorr.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

const char *phantom_home_path(const char *dir, const char *name, char path[PATH_MAX])
{
    (void)snprintf(path, PATH_MAX, "%.3800s/%.200s", dir, name);
    return path;
}

const char *phantom_home_shard(const char *dir, uint32_t shard, char path[PATH_MAX])
{
    char name[32];
    (void)snprintf(name, sizeof name, "shards/%u", shard);
    return phantom_home_path(dir, name, path);
}

int phantom_home_mkdir(const char *dir, struct dsdn_error *error)
{
    if (mkdir(dir, 0777) == 0) return dsdn_io_sync_parent(&dsdn_io_system, dir, error);
    return errno == EEXIST ? DSDN_OK : dsdn_fail_errno(error, errno, "cannot create %.200s", dir);
}

bool phantom_home_has(const char *dir, const char *name)
{
    char path[PATH_MAX];
    return access(phantom_home_path(dir, name, path), F_OK) == 0;
}

static int key_file(const char *dir, const char *name, bool create, struct dsdn_sign_key *key, struct dsdn_error *error)
{
    char path[PATH_MAX];
    phantom_home_path(dir, name, path);
    return create && !phantom_home_has(dir, name) ? dsdn_key_file_make(path, key, error) : dsdn_key_file_load(path, key, error);
}

int phantom_home_key(const char *dir, const char *name, bool create, struct phantom_home_key *key, struct dsdn_error *error)
{
    struct dsdn_sign_key file;
    int rc = key_file(dir, name, create, &file, error);
    if (rc || (rc = dsdn_key_require_seed(&file, "serve as a secp256k1 key", error))) return rc;
    memcpy(key->secret, file.secret, 32);
    dsdn_sign_wipe(&file);
    if (phantom_schnorr_public(key->secret, key->public_key)) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_USAGE, "%.200s/%s is not a valid secp256k1 key", dir, name);
}

int phantom_home_keys(const char *dir, bool create, struct phantom_home_keys *keys, struct dsdn_error *error)
{
    int rc = create ? phantom_home_mkdir(dir, error) : DSDN_OK;
    if (!rc) rc = key_file(dir, "seat.key", create, &keys->seat, error);
    return rc ? rc : phantom_home_key(dir, "attest.key", create, &keys->attest, error);
}

/* The network's name, its profile and its seats determine all other fields. */
static int check_fixed_fields(const struct dsdn_genesis *genesis, const struct phantom_row_profile *profile,
                              struct dsdn_error *error)
{
    const struct dsdn_list *seats = &genesis->event.quorum_members;
    uint8_t hash[32];
    phantom_genesis_hash(profile, seats->items, seats->count, hash);
    if (dsdn_equal32(hash, genesis->hash)) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_MALFORMED,
                     "a fixed field of this Phantom genesis was changed; use the genesis.json that "
                     "`dsdn-dag-node init` wrote");
}

int phantom_home_load_genesis(const char *path, struct dsdn_genesis *genesis, struct phantom_row_profile *profile, struct dsdn_error *error)
{
    int rc = dsdn_genesis_load(genesis, &dsdn_io_system, path, error);
    if (rc) return rc;
    rc = phantom_profile_decode(&genesis->event, profile, error);
    if (!rc && profile->shard != PHANTOM_HUB) rc = dsdn_fail(error, DSDN_E_USAGE, "this is the genesis of a shard; a node needs that of the hub");
    if (!rc) rc = check_fixed_fields(genesis, profile, error);
    if (!rc) return DSDN_OK;
    dsdn_error_at(error, path, DSDN_NO_OFFSET);
    dsdn_genesis_free(genesis);
    return rc;
}

int phantom_home_save_genesis(const char *dir, const struct dsdn_genesis *genesis, struct dsdn_error *error)
{
    struct dsdn_text text;
    if (phantom_home_has(dir, "genesis.json")) return dsdn_fail(error, DSDN_E_EXISTS, "%.200s already belongs to a network", dir);
    dsdn_text_init(&text, DSDN_GENESIS_MAX, 2);
    int rc = dsdn_genesis_write(genesis, &text, error);
    if (!rc) rc = phantom_home_write_line(dir, "genesis.json", text.bytes, error);
    dsdn_text_free(&text);
    return rc;
}

int phantom_home_set_constants(struct phantom_row_profile *profile, const char *list, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    for (char item[80]; !rc && phantom_next_item(&list, item, sizeof item);) {
        char *equals = strchr(item, '=');
        if (!equals || !equals[1] || equals[1 + strspn(equals + 1, "0123456789")])
            return dsdn_fail(error, DSDN_E_USAGE, "--set takes a list of NAME=NUMBER, such as seats=4,maturity=100");
        *equals = 0;
        rc = phantom_profile_set(profile, item, strtoull(equals + 1, NULL, 10), error);
    }
    return rc;
}

int phantom_home_write_line(const char *dir, const char *name, const char *line, struct dsdn_error *error)
{
    char path[PATH_MAX], *text;
    int len = asprintf(&text, "%s\n", line);
    if (len < 0) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for the file %s", name);
    int rc = dsdn_io_write_file(&dsdn_io_system, phantom_home_path(dir, name, path), text, (size_t)len, error);
    free(text);
    return rc;
}

bool phantom_home_read_line(const char *dir, const char *name, char *line, size_t cap)
{
    enum { TEXT_MAX = 64 << 10 };
    char path[PATH_MAX], *text;
    if (dsdn_lines_read(phantom_home_path(dir, name, path), TEXT_MAX, &text, NULL)) return false;
    struct dsdn_line_reader lines = dsdn_lines_of(text, strlen(text));
    struct dsdn_line first = {text, 0};
    bool found = dsdn_lines_next_entry(&lines, &first) || lines.number;
    if (found) (void)snprintf(line, cap, "%.*s", (int)first.len, first.at);
    free(text);
    return found;
}

bool phantom_next_item(const char **list, char *item, size_t cap)
{
    if (!*list) return false;
    size_t len = strcspn(*list, ",");
    (void)snprintf(item, cap, "%.*s", (int)len, *list);
    *list = (*list)[len] ? *list + len + 1 : NULL;
    return true;
}
