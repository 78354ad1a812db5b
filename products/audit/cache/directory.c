#include "products/audit/cache/directory.h"

#include "products/audit/derive/session.h"
#include "log/hash.h"
#include "log/private_dir.h"
#include "log/store/system/remove_tree.h"
#include "statemachine/rules.h"

#include <dirent.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#define BYTES_MAX (UINT64_C(4) << 30)

/* Without --state.  A smaller log replays at once, and the index of a larger one could exceed BYTES_MAX. */
enum { EVENTS_MIN = 50000, EVENTS_MAX = 10000000, RECORDING_MIN = 4 << 20 /* bytes, mostly of proofs */ };
enum { NAME_BYTES = 16, NAME_LEN = 2 * NAME_BYTES };

static const char parent_name[] = "questions";

static bool descend_into(char dir[INPUT_DIR_MAX], const char *name)
{
    size_t len = strlen(dir);
    return (size_t)snprintf(dir + len, INPUT_DIR_MAX - len, "/%s", name) < INPUT_DIR_MAX - len &&
           !dsdn_private_dir_make(dir, NULL);
}

bool cache_home_make(char dir[INPUT_DIR_MAX], const char *name)
{
    const char *cache = getenv("XDG_CACHE_HOME"), *home = getenv("HOME");
    bool named = cache && *cache == '/';
    if (!named && (!home || *home != '/')) return false;
    if (snprintf(dir, INPUT_DIR_MAX, "%s%s", named ? cache : home, named ? "" : "/.cache") >=
        (int)INPUT_DIR_MAX)
        return false;
    return !dsdn_private_dir_make(dir, NULL) && descend_into(dir, "dsdn") && descend_into(dir, name);
}

static void add_file(struct cache_files *sum, int dir, const char *name)
{
    struct stat st;
    if (strcmp(name, "..") == 0 || fstatat(dir, name, &st, 0) != 0) return;
    sum->bytes += (uint64_t)st.st_size;
    sum->changes += st.st_ino + (uint64_t)st.st_ctim.tv_sec * 1000000000 + (uint64_t)st.st_ctim.tv_nsec;
}

static void add_folder(struct cache_files *sum, const char *parent, const char *name)
{
    char path[CACHE_PATH_MAX];
    (void)snprintf(path, sizeof path, "%s/%s", parent, name);
    DIR *dir = opendir(path);
    for (const struct dirent *entry; dir && (entry = readdir(dir));) add_file(sum, dirfd(dir), entry->d_name);
    if (dir) closedir(dir);
}

struct cache_files cache_files_of(const struct input *in)
{
    struct cache_files sum = {0};
    char proofs[INPUT_DIR_MAX];
    if (in->plan.source == SOURCE_ARCHIVE) add_file(&sum, AT_FDCWD, in->name);
    if (!input_proofs_dir(in, proofs)) return sum;
    add_folder(&sum, proofs, ".");
    add_folder(&sum, proofs, "../days");
    add_folder(&sum, in->dir, "segments");
    return sum;
}

/* ---- the name ---- */

/* Two builds of one version can have different rules, and hashing the program would take longer than an
 * answer. */
static bool add_program(struct dsdn_sha256 *name)
{
    struct stat st;
    if (stat("/proc/self/exe", &st) != 0) return false;
    const int64_t identity[] = {(int64_t)st.st_ino, st.st_size, st.st_mtim.tv_sec, st.st_mtim.tv_nsec};
    dsdn_sha256_update(name, DSDN_VERSION, sizeof DSDN_VERSION);
    dsdn_sha256_update(name, identity, sizeof identity);
    return true;
}

static void add_catalogue(struct dsdn_sha256 *name, const struct dsdn_catalogue *catalogue)
{
    const struct catalogue_module *module = catalogue_module(catalogue);
    dsdn_sha256_update(name, catalogue->name, strlen(catalogue->name) + 1);
    if (module) dsdn_sha256_update(name, module->hash, sizeof module->hash);
    if (catalogue->rules) dsdn_sha256_update(name, catalogue->rules->identity, sizeof catalogue->rules->identity);
}

static bool add_start(struct dsdn_sha256 *name, const struct input *in, uint64_t *begin)
{
    struct dsdn_checkpoint_info info;
    struct dsdn_checkpoint_row row;
    struct dsdn_index *index = in->store ? dsdn_store_index(in->store) : NULL;
    const char *checkpoint = plan_checkpoint(&in->plan);
    *begin = in->source->first;
    if (checkpoint) {
        if (!is_regular(checkpoint) || dsdn_checkpoint_info(&dsdn_io_system, checkpoint, &info, NULL) ||
            info.sequence < *begin)
            return false;
        dsdn_sha256_update(name, info.file_hash, 32);
        *begin = info.sequence;
    } else if (*begin && index && !dsdn_index_checkpoint_at_or_below(index, *begin - 1, &row, NULL)) {
        dsdn_sha256_update(name, row.root, 32);
    }
    dsdn_sha256_update(name, in->genesis.hash, 32);
    dsdn_sha256_update(name, begin, sizeof *begin);
    return true;
}

/* Two forks of one network would otherwise replace each other's index. */
static void add_location(struct dsdn_sha256 *name, const struct input *in)
{
    char *path = realpath(in->name, NULL);
    const char *location = path ? path : in->name;
    dsdn_sha256_update(name, location, strlen(location));
    free(path);
}

/* Exceeding `ulimit -f` would end the program. */
static bool has_room(const char *dir)
{
    struct statvfs disk;
    struct rlimit file;
    return statvfs(dir, &disk) == 0 && (uint64_t)disk.f_bavail * disk.f_frsize >= BYTES_MAX &&
           getrlimit(RLIMIT_FSIZE, &file) == 0 && file.rlim_cur >= BYTES_MAX;
}

static bool make_parent(char dir[INPUT_DIR_MAX], const struct input *in)
{
    const struct audit_options *o = in->options;
    if (o->state)
        return snprintf(dir, INPUT_DIR_MAX, "%s", o->state) < (int)INPUT_DIR_MAX &&
               !dsdn_private_dir_make(dir, NULL) && descend_into(dir, parent_name);
    const bool is_large = in->source->events >= EVENTS_MIN || cache_files_of(in).bytes >= RECORDING_MIN;
    return is_large && in->source->events <= EVENTS_MAX && cache_home_make(dir, parent_name) && has_room(dir);
}

bool cache_directory_make(struct cache_directory *d, const struct input *in)
{
    struct dsdn_sha256 name;
    uint8_t hash[32];
    char hex[NAME_LEN + 1];
    if (in->options->no_cache || in->kind == INPUT_STREAM || in->kind == INPUT_FIXTURE ||
        in->source->count == UINT64_MAX || !make_parent(d->path, in))
        return false;
    dsdn_sha256_init(&name);
    if (!add_program(&name) || !add_start(&name, in, &d->begin)) return false;
    add_catalogue(&name, in->catalogue);
    if (session_checked(in, 0).uncertified) dsdn_sha256_update(&name, "uncertified", strlen("uncertified"));
    if (!in->options->state) add_location(&name, in);
    dsdn_sha256_final(&name, hash);
    dsdn_hex_encode(hash, NAME_BYTES, hex);
    if (!descend_into(d->path, hex)) return false;
    (void)utimensat(AT_FDCWD, d->path, NULL, 0); /* the time of its last use */
    return true;
}

void cache_directory_suggest(const struct input *in)
{
    const struct audit_options *o = in->options;
    if (in->source->events > EVENTS_MAX && !o->state && !o->no_cache && !o->quiet)
        (void)fprintf(o->err, "dsdn-replay: replaying a large log; with --state DIR, later questions are "
                              "answered from an index\n");
}

void cache_directory_file(const struct cache_directory *d, uint64_t number, const char *kind,
                          char path[CACHE_PATH_MAX])
{
    (void)snprintf(path, CACHE_PATH_MAX, "%s/%llu.%.16s", d->path, (unsigned long long)number, kind);
}

/* ---- eviction ---- */

/* False: the directories fit, or there is no other one. */
static bool find_victim(const struct cache_directory *d, char victim[INPUT_DIR_MAX])
{
    char path[INPUT_DIR_MAX];
    struct cache_files total = {0};
    int64_t oldest = INT64_MAX;
    memcpy(path, d->path, sizeof path);
    char *name = strrchr(path, '/') + 1;
    *name = 0;
    DIR *parent = opendir(path);
    if (!parent) return false;
    for (const struct dirent *entry; (entry = readdir(parent));) {
        struct stat st;
        if (strspn(entry->d_name, "0123456789abcdef") != NAME_LEN || entry->d_name[NAME_LEN]) continue;
        memcpy(name, entry->d_name, NAME_LEN + 1);
        add_folder(&total, path, ".");
        if (strcmp(path, d->path) == 0 || stat(path, &st) != 0 || st.st_mtime >= oldest) continue;
        oldest = st.st_mtime;
        memcpy(victim, path, sizeof path);
    }
    closedir(parent);
    return total.bytes > BYTES_MAX && oldest != INT64_MAX;
}

void cache_directory_evict_others(const struct cache_directory *d)
{
    char victim[INPUT_DIR_MAX];
    for (bool removed = true; removed && find_victim(d, victim);) {
        int fd = open(victim, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        removed = fd >= 0 && flock(fd, LOCK_EX | LOCK_NB) == 0 && !dsdn_remove_tree(victim, NULL);
        if (fd >= 0) (void)close(fd);
    }
}
