#include "products/storage/remote/s3_directory.h"

#include "log/external_key.h"
#include "log/genesis.h"
#include "log/key_file.h"
#include "log/private_dir.h"
#include "products/storage/remote/bucket_writer.h"
#include "services/host/p2p/config.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

enum { COPY_MAX = 64 << 20, SETTINGS_MAX = 16384 };

static bool has_file(const char *dir, const char *name)
{
    char path[CONFIG_PATH_CAP];
    return !config_path(dir, name, path, NULL) && (access(path, F_OK) == 0 || errno != ENOENT);
}

bool s3_directory_is_ready(const char *dir)
{
    return has_file(dir, S3_FILE_SPACE_KEY);
}

static int check_ready(const char *dir, struct dsdn_error *error)
{
    if (s3_directory_is_ready(dir)) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_NOT_FOUND, "%.200s is not the data directory of an S3 gateway; `dsdn s3 key add NAME` creates it", dir);
}

/* When root changes the directory of a service, the service's user must still be able to read it. */
static int give_to_owner(const char *dir, const char *path, struct dsdn_error *error)
{
    struct stat of_dir;
    if (geteuid() != 0 || (stat(dir, &of_dir) == 0 && lchown(path, of_dir.st_uid, of_dir.st_gid) == 0)) return DSDN_OK;
    return dsdn_fail_errno(error, errno, "giving %s to the owner of its directory", path);
}

/* ---- keys ---- */

int s3_directory_load_space_key(const char *dir, struct dsdn_sign_key *key, struct dsdn_error *error)
{
    char path[CONFIG_PATH_CAP];
    int rc = check_ready(dir, error);
    if (!rc) rc = config_path(dir, S3_FILE_SPACE_KEY, path, error);
    if (!rc) rc = dsdn_key_file_load(path, key, error);
    return rc ? rc : dsdn_key_require_seed(key, "decrypt buckets", error);
}

int s3_directory_load_keys(const char *dir, struct s3_keys *keys, struct dsdn_error *error)
{
    char path[CONFIG_PATH_CAP];
    int rc = check_ready(dir, error);
    if (!rc) rc = config_path(dir, S3_FILE_KEYS, path, error);
    return rc ? rc : s3_keys_load(path, keys, error);
}

static int change_locked(const char *dir, const struct s3_key *add, const char *remove, struct dsdn_error *error)
{
    char path[CONFIG_PATH_CAP];
    struct s3_keys keys = {.cnt = 0};
    int rc = config_path(dir, S3_FILE_KEYS, path, error);
    if (!rc) rc = s3_keys_load(path, &keys, error);
    if (!rc && remove) rc = s3_keys_remove(&keys, remove, error);
    if (!rc && add) rc = s3_keys_add(&keys, add, error);
    if (!rc) rc = s3_keys_save(path, &keys, error);
    s3_keys_free(&keys);
    return rc ? rc : give_to_owner(dir, path, error);
}

/* The lock is on the key of the space, which is never replaced.  The gateway holds the one on the directory. */
int s3_directory_change_keys(const char *dir, const struct s3_key *add, const char *remove, struct dsdn_error *error)
{
    char path[CONFIG_PATH_CAP];
    int fd = -1, rc = check_ready(dir, error);
    if (!rc) rc = config_path(dir, S3_FILE_SPACE_KEY, path, error);
    if (!rc) rc = dsdn_io_open(&dsdn_io_system, path, O_RDONLY, 0, &fd, error);
    if (rc) return rc;
    rc = flock(fd, LOCK_EX) == 0 ? change_locked(dir, add, remove, error) : dsdn_fail_errno(error, errno, "locking %s", path);
    close(fd);
    return rc;
}

/* ---- preparing ---- */

static int write_file(const char *dir, const char *name, const void *bytes, size_t len, struct dsdn_error *error)
{
    char path[CONFIG_PATH_CAP];
    int rc = config_path(dir, name, path, error);
    mode_t mask = umask(077);
    if (!rc) rc = dsdn_io_write_file(&dsdn_io_system, path, bytes, len, error);
    umask(mask);
    return rc ? rc : give_to_owner(dir, path, error);
}

/* With `from` NULL it removes the copy of an earlier run. */
static int copy_file(const char *from, const char *dir, const char *name, struct dsdn_error *error)
{
    char path[CONFIG_PATH_CAP];
    uint8_t *bytes = NULL;
    size_t len = 0;
    int rc = config_path(dir, name, path, error);
    if (rc) return rc;
    if (!from) return unlink(path) == 0 || errno == ENOENT ? DSDN_OK : dsdn_fail_errno(error, errno, "removing %s", path);
    rc = dsdn_io_read_file(&dsdn_io_system, from, COPY_MAX, &bytes, &len, error);
    if (!rc) rc = write_file(dir, name, bytes, len, error);
    free(bytes);
    return rc;
}

static int copy_from_home(const struct s3_setup *s, const char *name, struct dsdn_error *error)
{
    char path[CONFIG_PATH_CAP];
    int rc = config_path(s->home, name, path, error);
    return rc ? rc : copy_file(has_file(s->home, name) ? path : NULL, s->dir, name, error);
}

static int genesis_hash(const char *dir, uint8_t hash[32], struct dsdn_error *error)
{
    char path[CONFIG_PATH_CAP];
    struct dsdn_genesis genesis;
    int rc = config_path(dir, S3_FILE_GENESIS, path, error);
    if (rc || (rc = dsdn_genesis_load(&genesis, &dsdn_io_system, path, error))) return rc;
    memcpy(hash, genesis.hash, 32);
    dsdn_genesis_free(&genesis);
    return DSDN_OK;
}

static int check_unchanged(const struct s3_setup *s, struct dsdn_error *error)
{
    struct dsdn_sign_key key;
    uint8_t ours[32], theirs[32];
    int rc = s3_directory_load_space_key(s->dir, &key, error);
    if (!rc && !dsdn_equal32(key.public_key, s->space->public_key))
        rc = dsdn_fail(error, DSDN_E_EXISTS, "%.200s belongs to another key or --space; choose a new directory with --data", s->dir);
    dsdn_sign_wipe(&key);
    if (!rc) rc = genesis_hash(s->home, ours, error);
    if (!rc) rc = genesis_hash(s->dir, theirs, error);
    if (rc || dsdn_equal32(ours, theirs)) return rc;
    return dsdn_fail(error, DSDN_E_EXISTS, "%.200s belongs to another network; choose a new directory with --data", s->dir);
}

static int check_empty(const char *dir, struct dsdn_error *error)
{
    if (!has_file(dir, "key") && !has_file(dir, "log")) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_EXISTS, "%.200s is a home or the data directory of another program; choose a new one with --data", dir);
}

static int write_settings(const struct s3_setup *s, bool in_home, struct dsdn_error *error)
{
    char token[CONFIG_PATH_CAP];
    const char *token_file = !in_home || !s->token_file ? NULL : *s->token_file == '/' || !realpath(s->token_file, token) ? s->token_file : token;
    const struct dsdn_pair lines[] = {{"DSDN_DA", s->da},
                                      {"DSDN_PUBLIC_DA", s->public_da},
                                      {"DSDN_COORDINATOR_URL", s->coordinator},
                                      {"DSDN_FALLBACK", s->fallback},
                                      {"DSDN_TRUSTED_HEADER", s->trusted_header},
                                      {"DSDN_TOKEN_FILE", token_file},
                                      {"DSDN_CA_FILE", in_home ? s->ca_file : NULL}};
    struct dsdn_text t;
    int rc = DSDN_OK;
    dsdn_text_init(&t, SETTINGS_MAX, 0);
    dsdn_text_format(&t, "# Settings of dsdn-s3.  `dsdn s3 init` replaces this file.\n");
    for (size_t i = 0; i < sizeof lines / sizeof *lines; i++) {
        if (!lines[i].value) continue;
        if (strpbrk(lines[i].value, "\"\n"))
            rc = dsdn_fail(error, DSDN_E_USAGE, "the value for %s must not contain a quotation mark or a line break", lines[i].name);
        dsdn_text_format(&t, "%s=\"%s\"\n", lines[i].name, lines[i].value);
    }
    if (!rc) rc = dsdn_text_status(&t, error);
    if (!rc) rc = write_file(s->dir, S3_FILE_SETTINGS, t.bytes, t.len, error);
    dsdn_text_free(&t);
    return rc;
}

static bool is_in_home(const struct s3_setup *s)
{
    char path[CONFIG_PATH_CAP];
    struct stat usual, given;
    return !config_path(s->home, "s3", path, NULL) && stat(path, &usual) == 0 && stat(s->dir, &given) == 0 && usual.st_dev == given.st_dev &&
           usual.st_ino == given.st_ino;
}

static int share_writer(const struct s3_setup *s, struct dsdn_error *error)
{
    struct bucket_writer writer;
    int rc = bucket_writer_load(s->home, &writer, error);
    return rc ? rc : bucket_writer_save(s->dir, &writer, error);
}

static int write_space_key(const struct s3_setup *s, struct dsdn_error *error)
{
    char path[CONFIG_PATH_CAP];
    int rc = config_path(s->dir, S3_FILE_SPACE_KEY, path, error);
    if (!rc) rc = dsdn_key_file_write(path, s->space, error);
    return rc ? rc : give_to_owner(s->dir, path, error);
}

int s3_directory_prepare(const struct s3_setup *s, struct dsdn_error *error)
{
    bool is_ready = s3_directory_is_ready(s->dir);
    if (!has_file(s->home, S3_FILE_GENESIS)) return dsdn_fail(error, DSDN_E_USAGE, "%.200s has no network yet; run `dsdn init` first", s->home);
    int rc = is_ready ? check_unchanged(s, error) : check_empty(s->dir, error);
    if (!rc) rc = dsdn_private_dir_make(s->dir, error);
    if (rc) return rc;
    bool in_home = is_in_home(s);
    rc = copy_from_home(s, S3_FILE_GENESIS, error);
    if (!rc) rc = copy_from_home(s, "dsdn.toml", error);
    if (!rc) rc = copy_from_home(s, "peers.toml", error);
    if (!rc) rc = copy_file(in_home ? NULL : s->token_file, s->dir, S3_FILE_TOKEN, error);
    if (!rc) rc = copy_file(in_home ? NULL : s->ca_file, s->dir, S3_FILE_CA, error);
    if (!rc) rc = write_settings(s, in_home, error);
    if (!rc && in_home && !is_ready) rc = share_writer(s, error);
    if (!rc && !is_ready) rc = write_space_key(s, error); /* last: it marks the directory as ready */
    return rc ? rc : s3_directory_change_keys(s->dir, NULL, NULL, error); /* stores the key of session tokens */
}
