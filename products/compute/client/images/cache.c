#include "products/compute/client/images/cache.h"

#include "client/agent.h"
#include "products/compute/client/images/tree.h"
#include "log/array.h"
#include "log/hash.h"
#include "log/store/system/remove_tree.h"
#include "log/text/number.h"
#include "products/compute/runtimes/image/run.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <pwd.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

enum {
    DEFAULT_LIMIT_MIB = 10 << 10,
    HEX_LEN = 64,
    SUFFIX_ROOM = 512, /* for the names below the cache folder */
    UNCHANGED_MTIME = 1000000000,
    UNUSED_SECONDS_MAX = 90 * 24 * 3600,
    LOCK_POLL_US = 50000,
};

struct build_cache {
    char folder[PATH_MAX - SUFFIX_ROOM], work[PATH_MAX];
    uint64_t limit_bytes;
    int *held; /* locked descriptors */
    size_t held_cnt, held_cap;
};

/* ---- locks ---- */

/* Returns a descriptor, or -1 and errno.  ENOENT also if the lock's last holder has removed the file. */
static int open_locked(const char *path, int flags, int operation)
{
    struct stat opened, named;
    const int fd = open(path, flags | O_CLOEXEC, 0600);
    if (fd < 0) return -1;
    int cause = flock(fd, operation) || fstat(fd, &opened) || stat(path, &named) ? errno
                : opened.st_ino != named.st_ino                                  ? ENOENT
                                                                                 : 0;
    if (!cause) return fd;
    close(fd);
    errno = cause;
    return -1;
}

static int hold(struct build_cache *cache, int fd, struct dsdn_error *error)
{
    if (!ARRAY_ADD(cache->held, cache->held_cnt, cache->held_cap, fd))
        return close(fd), dsdn_fail_errno(error, ENOMEM, "opening the image cache");
    return DSDN_OK;
}

/* ---- eviction ---- */

/* Removes the entries of a subfolder that are not locked, and were last changed at least `seconds` ago. */
static void sweep(const struct build_cache *cache, const char *name, time_t seconds)
{
    char folder[PATH_MAX], path[PATH_MAX];
    DIR *list = client_path(cache->folder, name, folder, NULL) ? NULL : opendir(folder);
    if (!list) return;
    for (const struct dirent *entry; (entry = readdir(list));) {
        struct stat status;
        if (*entry->d_name == '.' || client_path(folder, entry->d_name, path, NULL) || stat(path, &status))
            continue;
        if (seconds && time(NULL) - status.st_mtime < seconds) continue;
        const int fd = open_locked(path, O_RDONLY, LOCK_EX | LOCK_NB);
        if (fd < 0) continue;
        (void)dsdn_remove_tree(path, NULL);
        close(fd);
    }
    closedir(list);
}

struct cached_file {
    uint8_t hash[32];
    uint64_t bytes;
    struct timespec used;
};

static void file_path(const struct build_cache *cache, const uint8_t hash[32], const char *suffix,
                      char path[PATH_MAX])
{
    char hex[HEX_LEN + 1];
    dsdn_hex_encode(hash, 32, hex);
    (void)snprintf(path, PATH_MAX, "%s/files/%s%s", cache->folder, hex, suffix);
}

static bool describe_file(const struct build_cache *cache, const char *name, struct cached_file *file)
{
    char path[PATH_MAX];
    struct stat status;
    if (strlen(name) != HEX_LEN || !dsdn_hex_decode(name, 32, file->hash)) return false;
    file_path(cache, file->hash, "", path);
    if (stat(path, &status)) return false;
    file_path(cache, file->hash, LOCAL_TREE_SUFFIX, path);
    file->bytes = (uint64_t)status.st_size * (access(path, F_OK) ? 1 : 2);
    file->used = status.st_atim;
    return true;
}

static int by_last_use(const void *left, const void *right)
{
    const struct timespec a = ((const struct cached_file *)left)->used,
                          b = ((const struct cached_file *)right)->used;
    if (a.tv_sec != b.tv_sec) return a.tv_sec < b.tv_sec ? -1 : 1;
    return (a.tv_nsec > b.tv_nsec) - (a.tv_nsec < b.tv_nsec);
}

static bool evict_file(const struct build_cache *cache, const uint8_t hash[32])
{
    char path[PATH_MAX], tree[PATH_MAX];
    file_path(cache, hash, "", path);
    file_path(cache, hash, LOCAL_TREE_SUFFIX, tree);
    const int fd = open_locked(path, O_RDONLY, LOCK_EX | LOCK_NB);
    if (fd < 0) return false;
    const bool evicted = !dsdn_run_evict(tree, NULL) && !unlink(path);
    close(fd);
    return evicted;
}

static void evict(const struct build_cache *cache)
{
    char folder[PATH_MAX];
    struct dirent **names = NULL;
    const int name_cnt =
        client_path(cache->folder, "files", folder, NULL) ? -1 : scandir(folder, &names, NULL, NULL);
    struct cached_file *files = name_cnt > 0 ? calloc((size_t)name_cnt, sizeof *files) : NULL;
    uint64_t total = 0;
    size_t cnt = 0;
    for (int i = 0; i < name_cnt; i++) {
        if (files && describe_file(cache, names[i]->d_name, &files[cnt])) total += files[cnt++].bytes;
        free(names[i]);
    }
    if (cnt) qsort(files, cnt, sizeof *files, by_last_use);
    for (size_t i = 0; i < cnt; i++) {
        if (total <= cache->limit_bytes && time(NULL) - files[i].used.tv_sec < UNUSED_SECONDS_MAX) break;
        if (evict_file(cache, files[i].hash)) total -= files[i].bytes;
    }
    free(files);
    free(names);
    sweep(cache, "recipes", UNUSED_SECONDS_MAX);
}

/* ---- opening ---- */

static int read_settings(struct build_cache *cache, struct dsdn_error *error)
{
    const char *parent = getenv("XDG_CACHE_HOME"), *below = "", *limit = getenv("DSDN_IMAGE_CACHE_MIB");
    uint64_t mib = DEFAULT_LIMIT_MIB;
    if (limit && *limit && (!text_number(limit, &mib) || mib > UINT32_MAX))
        return dsdn_fail(error, DSDN_E_USAGE, "DSDN_IMAGE_CACHE_MIB must be a number of MiB, such as 20480");
    cache->limit_bytes = mib << 20;
    if (!parent || *parent != '/') {
        parent = getenv("HOME");
        below = "/.cache";
    }
    if (!parent || *parent != '/') {
        const struct passwd *user = getpwuid(geteuid());
        parent = user ? user->pw_dir : NULL;
    }
    if (!parent || (size_t)snprintf(cache->folder, sizeof cache->folder, "%s%s/dsdn/images", parent, below) >=
                       sizeof cache->folder)
        return dsdn_fail(error, DSDN_E_USAGE, "there is no folder for the image cache; set XDG_CACHE_HOME");
    return DSDN_OK;
}

static int make_folders(struct build_cache *cache, struct dsdn_error *error)
{
    static const char *const names[] = {"files", "recipes", "work"};
    char path[PATH_MAX];
    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        if (tree_make_folder(cache->folder, names[i], path, NULL))
            return dsdn_fail_errno(error, errno,
                                   "cannot create the image cache %.200s (XDG_CACHE_HOME moves it)",
                                   cache->folder);
    sweep(cache, "work", 0);
    for (;;) {
        (void)snprintf(path, sizeof path, "%s/work/XXXXXX", cache->folder);
        if (!mkdtemp(path)) return dsdn_fail_errno(error, errno, "creating %.200s", path);
        const int fd = open_locked(path, O_RDONLY, LOCK_SH);
        if (fd < 0 && errno == ENOENT) continue; /* another command's sweep came first */
        if (fd < 0) return dsdn_fail_errno(error, errno, "locking %.200s", path);
        memcpy(cache->work, path, sizeof path);
        return hold(cache, fd, error);
    }
}

static int open_cache(struct image_builder *b, struct dsdn_error *error)
{
    if (b->cache) return DSDN_OK;
    b->cache = calloc(1, sizeof *b->cache);
    if (!b->cache) return dsdn_fail_errno(error, ENOMEM, "opening the image cache"), DSDN_E_NO_MEMORY;
    int rc = read_settings(b->cache, error);
    if (!rc) rc = make_folders(b->cache, error);
    if (rc) image_builder_close(b);
    return rc;
}

void image_builder_close(struct image_builder *b)
{
    if (!b->cache) return;
    (void)dsdn_remove_tree(b->cache->work, NULL);
    for (size_t i = 0; i < b->cache->held_cnt; i++) close(b->cache->held[i]);
    free(b->cache->held);
    free(b->cache);
    b->cache = NULL;
}

int build_cache_path(struct image_builder *b, const char *name, char path[PATH_MAX], struct dsdn_error *error)
{
    const int rc = open_cache(b, error);
    return rc ? rc : client_path(b->cache->folder, name, path, error);
}

int build_cache_scratch(struct image_builder *b, char path[PATH_MAX], struct dsdn_error *error)
{
    int rc = open_cache(b, error);
    if (!rc) rc = client_path(b->cache->work, "XXXXXX", path, error);
    if (!rc && !mkdtemp(path)) rc = dsdn_fail_errno(error, errno, "creating %.200s", path);
    if (rc) *path = 0;
    return rc;
}

/* ---- files ---- */

/* Finds a file by layer->hash, and keeps it from being evicted. */
static bool find_file(struct build_cache *cache, struct local_layer *layer)
{
    char path[PATH_MAX];
    struct stat status;
    file_path(cache, layer->hash, "", path);
    const int fd = open_locked(path, O_RDONLY, LOCK_SH);
    if (fd < 0) return false;
    if (fstat(fd, &status) || status.st_mtime != UNCHANGED_MTIME) {
        (void)unlink(path);
        close(fd);
        return false;
    }
    (void)futimens(fd, (struct timespec[]){{.tv_nsec = UTIME_NOW}, {.tv_nsec = UTIME_OMIT}});
    if (hold(cache, fd, NULL)) return false;
    layer->size = (uint64_t)status.st_size;
    memcpy(layer->path, path, sizeof path);
    return true;
}

static int insert_file(struct build_cache *cache, const char *path, struct local_layer *layer,
                       struct dsdn_error *error)
{
    const struct timespec times[] = {{.tv_nsec = UTIME_NOW}, {.tv_sec = UNCHANGED_MTIME}};
    char target[PATH_MAX];
    file_path(cache, layer->hash, "", target);
    const int fd = open_locked(path, O_RDONLY, LOCK_SH);
    int cause = fd < 0 || fchmod(fd, 0444) || futimens(fd, times) || fsync(fd) ? errno : 0;
    /* A rename could replace a file that another command has locked. */
    if (!cause && link(path, target) && errno != EEXIST) cause = errno;
    if (!cause && !find_file(cache, layer)) cause = EIO;
    if (fd >= 0) close(fd);
    if (cause) return dsdn_fail_errno(error, cause, "writing %.200s", target);
    evict(cache);
    return DSDN_OK;
}

int build_cache_add(struct image_builder *b, const char *path, struct local_layer *layer,
                    struct dsdn_error *error)
{
    int rc = open_cache(b, error);
    if (!rc) rc = tree_hash_file(path, layer->hash, error);
    if (!rc && !find_file(b->cache, layer)) rc = insert_file(b->cache, path, layer, error);
    (void)unlink(path);
    return rc;
}

int local_layer_fetch(struct image_builder *b, struct local_layer *layer, struct dsdn_error *error)
{
    char work[PATH_MAX], path[PATH_MAX];
    uint8_t hash[32];
    int rc = open_cache(b, error);
    if (rc || find_file(b->cache, layer)) return rc;
    if (!b->fetch_layer)
        return dsdn_fail(error, DSDN_E_NOT_FOUND, "a layer is not in the image cache %.200s",
                         b->cache->folder);
    rc = build_cache_scratch(b, work, error);
    if (!rc) rc = client_path(work, "fetched", path, error);
    if (!rc) rc = b->fetch_layer(b->self, layer, path, error);
    if (!rc) rc = tree_hash_file(path, hash, error);
    if (!rc && memcmp(hash, layer->hash, sizeof hash) != 0)
        rc = dsdn_fail(error, DSDN_E_CHECKSUM,
                       "a downloaded layer does not have the hash that its publisher lists");
    if (!rc) rc = insert_file(b->cache, path, layer, error);
    (void)dsdn_remove_tree(work, NULL);
    return rc;
}

/* ---- recipes ---- */

void recipe_depends_on(struct layer_recipe *recipe, const void *bytes, size_t len)
{
    struct dsdn_sha256 hash;
    dsdn_sha256_init(&hash);
    dsdn_sha256_update(&hash, recipe->key, sizeof recipe->key);
    dsdn_sha256_update(&hash, bytes, len);
    dsdn_sha256_final(&hash, recipe->key);
}

void recipe_depends_on_text(struct layer_recipe *recipe, const char *text)
{
    recipe_depends_on(recipe, text, strlen(text));
}

static int lock_recipe(struct image_builder *b, const struct layer_recipe *recipe, int *fd,
                       struct dsdn_error *error)
{
    enum { QUIET_POLLS = 10 };
    char hex[HEX_LEN + 1], path[PATH_MAX];
    dsdn_hex_encode(recipe->key, sizeof recipe->key, hex);
    (void)snprintf(path, sizeof path, "%s/recipes/%s", b->cache->folder, hex);
    for (unsigned polls = 0; (*fd = open_locked(path, O_RDWR | O_CREAT, LOCK_EX | LOCK_NB)) < 0; polls++) {
        if (errno != EWOULDBLOCK && (errno != ENOENT || polls > QUIET_POLLS))
            return dsdn_fail_errno(error, errno, "locking %.200s", path);
        if (polls == QUIET_POLLS)
            client_notice(b->options, DSDN_NOTICE_INFO, "waiting for another command that builds %s",
                          recipe->title);
        if (b->options->cancelled && b->options->cancelled(b->options->self))
            return dsdn_fail(error, DSDN_E_INTERRUPTED, "stopped");
        (void)usleep(LOCK_POLL_US);
    }
    return DSDN_OK;
}

/* A record that a crash has torn does not parse, and counts as missing. */
static bool recall(struct build_cache *cache, int fd, struct built *out)
{
    json_t *facts = json_loadfd(fd, 0, NULL);
    const char *hex = json_string_value(json_object_get(facts, "file"));
    if (!hex || strlen(hex) != HEX_LEN || !dsdn_hex_decode(hex, 32, out->layer.hash) ||
        !find_file(cache, &out->layer)) {
        json_decref(facts);
        return false;
    }
    (void)futimens(fd, NULL);
    out->facts = facts;
    return true;
}

static int make_and_record(struct image_builder *b, const struct layer_recipe *recipe, int fd, struct built *out,
                           struct dsdn_error *error)
{
    char work[PATH_MAX], hex[HEX_LEN + 1];
    client_notice(b->options, DSDN_NOTICE_INFO, "building %s", recipe->title);
    out->facts = json_object();
    int rc = build_cache_scratch(b, work, error);
    if (!rc) rc = recipe->make(b, recipe->input, work, out, error);
    (void)dsdn_remove_tree(work, NULL);
    if (rc) return rc;
    dsdn_hex_encode(out->layer.hash, 32, hex);
    if (json_object_set_new(out->facts, "file", json_string(hex)) || ftruncate(fd, 0) ||
        lseek(fd, 0, SEEK_SET) || json_dumpfd(out->facts, fd, 0))
        return dsdn_fail_errno(error, errno, "recording %s in %.200s", recipe->title, b->cache->folder);
    return DSDN_OK;
}

int build_cache_make(struct image_builder *b, const struct layer_recipe *recipe, struct built *out,
                     struct dsdn_error *error)
{
    int fd = -1;
    *out = (struct built){0};
    int rc = open_cache(b, error);
    if (!rc) rc = lock_recipe(b, recipe, &fd, error);
    if (rc) return rc;
    if (recipe->again || !recall(b->cache, fd, out)) rc = make_and_record(b, recipe, fd, out, error);
    close(fd);
    return rc;
}
