#include "products/storage/client/folders/state.h"

#include "log/array.h"
#include "log/hash.h"
#include "log/io.h"
#include "log/private_dir.h"
#include "log/small_file.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/random.h>
#include <sys/time.h>
#include <unistd.h>

#define MAGIC        "DSDNSYN2"
#define STAGED       ".next"
#define MACHINE_FILE "machine"

enum { CREATED_AT = 8, ROOT_AT = 16, COMPLETE_AT = 24, HEADER_LEN = 25 };
enum { ID_LEN = 16, UNUSED_SECONDS = 400 * 24 * 3600 };

static uint64_t mix(uint64_t hash, uint64_t part)
{
    hash = (hash ^ part) * 0x9e3779b97f4a7c15u;
    return hash ^ hash >> 32;
}

uint64_t folder_stamp(const struct folder_file *file)
{
    if (S_ISDIR(file->mode)) return 1;
    uint64_t hash = mix(mix(0, file->mode & S_IFMT), file->size);
    return mix(mix(hash, (uint64_t)file->time.tv_sec), (uint64_t)file->time.tv_nsec) | 1;
}

static uint64_t difference_of(const struct folder_file *local, const struct folder_file *remote)
{
    return mix(mix(mix(folder_stamp(local), local->mode), folder_stamp(remote)), remote->mode);
}

bool folder_state_explains(const struct folder_item *local, const struct folder_item *remote)
{
    const struct folder_record *record = local->record;
    return record && record->flags & FOLDER_RECORD_ALTERED &&
           dsdn_load64(record->difference) == difference_of(&local->file, &remote->file);
}

/* Encrypted volumes and tag editors preserve a file's time, and reproducible builds give all files one in
 * 1970, 1980 or 1985. */
bool folder_state_doubts(const struct folder_item *local)
{
    enum { YEAR_1986 = 504921600 };
    const struct folder_record *record = local->record;
    uint32_t known = record ? dsdn_load32(record->ctime_hash) : 0;
    if (!known) return local->file.time.tv_sec < YEAR_1986;
    return known != local->file.ctime_hash && !(record->flags & FOLDER_RECORD_ALTERED);
}

/* ---- records ---- */

static size_t record_len(const char *name)
{
    return sizeof(struct folder_record) + strlen(name) + 1;
}

static bool append(struct folder_state *state, struct folder_record *record)
{
    return ARRAY_ADD(state->records, state->cnt, state->cap, record);
}

static int compare_records(const void *a, const void *b)
{
    return strcmp((*(struct folder_record *const *)a)->name, (*(struct folder_record *const *)b)->name);
}

static void sort(struct folder_state *state)
{
    if (state->unsorted)
        qsort((void *)state->records, state->cnt, sizeof(struct folder_record *), compare_records);
    state->unsorted = false;
}

void folder_state_attach(struct folder_state *state, struct folder_items *list)
{
    sort(state);
    for (size_t i = 0, at = 0; i < list->cnt && at < state->cnt;) {
        int order = strcmp(list->items[i].file.name, state->records[at]->name);
        if (!order) list->items[i].record = state->records[at];
        i += order <= 0;
        at += order >= 0;
    }
}

static struct folder_record *record_of(struct folder_state *state, struct folder_item *item)
{
    if (item->record) return item->record;
    struct folder_record *record = calloc(1, record_len(item->file.name));
    if (!record || !append(state, record)) return free(record), NULL;
    memcpy(record->name, item->file.name, strlen(item->file.name) + 1);
    state->unsorted |= state->cnt > 1 && strcmp(state->records[state->cnt - 2]->name, record->name) > 0;
    if (item->twin) item->twin->record = record;
    return item->record = record;
}

static void set_flags(struct folder_state *state, struct folder_record *record, unsigned flags)
{
    state->changed |= record->flags != flags;
    record->flags = (uint8_t)flags;
}

void folder_state_synced(struct folder_state *state, struct folder_item *item,
                         const struct folder_content *content, uint64_t stamp)
{
    struct folder_record *record = record_of(state, item);
    if (!record) return;
    state->changed |=
        dsdn_load64(record->stamp) != stamp || memcmp(record->md5, content->md5, FOLDER_MD5_LEN) != 0;
    memcpy(record->md5, content->md5, FOLDER_MD5_LEN);
    dsdn_store64(record->stamp, stamp);
    set_flags(state, record,
              (record->flags & FOLDER_RECORD_MOUNT) | FOLDER_RECORD_SYNCED |
                  (content->multipart ? FOLDER_RECORD_MULTIPART : 0u));
}

void folder_state_trust(struct folder_state *state, struct folder_record *record,
                        const struct folder_file *local)
{
    if (!record || S_ISDIR(local->mode)) return;
    state->changed |= dsdn_load32(record->ctime_hash) != local->ctime_hash;
    dsdn_store32(record->ctime_hash, local->ctime_hash);
}

void folder_state_downloaded(struct folder_state *state, struct folder_item *remote,
                             const struct folder_file *written)
{
    folder_state_synced(state, remote, &remote->content, folder_stamp(written));
    folder_state_trust(state, remote->record, written);
    if (!remote->record || (folder_stamp(written) == folder_stamp(&remote->file) &&
                            (!remote->file.has_mode || written->mode == remote->file.mode)))
        return;
    dsdn_store64(remote->record->difference, difference_of(written, &remote->file));
    set_flags(state, remote->record, remote->record->flags | FOLDER_RECORD_ALTERED);
}

void folder_state_accept(struct folder_state *state, struct folder_item *item)
{
    struct folder_record *record = record_of(state, item);
    if (!record) return;
    dsdn_store64(record->accepted, folder_stamp(&item->file));
    set_flags(state, record, (record->flags & ~(unsigned)FOLDER_RECORD_ALTERED) | FOLDER_RECORD_ACCEPTS);
    state->changed = true;
}

void folder_state_mounted(struct folder_state *state, struct folder_item *item)
{
    struct folder_record *record = record_of(state, item);
    if (record) set_flags(state, record, record->flags | FOLDER_RECORD_MOUNT);
}

void folder_state_clear(struct folder_state *state, struct folder_record *record, unsigned flags)
{
    if (record) set_flags(state, record, record->flags & ~flags);
}

void folder_state_forget(struct folder_state *state, struct folder_record *record)
{
    folder_state_clear(state, record, ~(unsigned)FOLDER_RECORD_MOUNT);
}

void folder_state_complete(struct folder_state *state)
{
    state->changed |= !state->complete;
    state->complete = true;
}

void folder_state_free(struct folder_state *state)
{
    for (size_t i = 0; i < state->cnt; i++)
        if ((uintptr_t)state->records[i] - (uintptr_t)state->file >= state->file_len) free(state->records[i]);
    free((void *)state->records);
    free(state->file);
}

/* ---- the directory ---- */

/* False, and "": there is no home. */
static bool path_of(const struct folders *f, const char *name, char path[PATH_MAX])
{
    if (!f->home || access(f->home, F_OK) != 0 ||
        snprintf(path, PATH_MAX, "%s/sync%s%s", f->home, *name ? "/" : "", name) >= PATH_MAX)
        *path = 0;
    return *path;
}

static int make_folder(const struct folders *f, struct dsdn_error *error)
{
    char dir[PATH_MAX];
    (void)path_of(f, "", dir);
    return dsdn_private_dir_make(dir, error);
}

/* Folders that are synced once, such as temporary ones, would otherwise fill the home. */
static void remove_unused(const struct folders *f)
{
    char path[PATH_MAX];
    struct stat st;
    DIR *dir = path_of(f, "", path) ? opendir(path) : NULL;
    if (!dir) return;
    for (const struct dirent *d; (d = readdir(dir));)
        if (strspn(d->d_name, "0123456789abcdef") == 2 * (size_t)ID_LEN &&
            fstatat(dirfd(dir), d->d_name, &st, AT_SYMLINK_NOFOLLOW) == 0 &&
            st.st_mtime < time(NULL) - UNUSED_SECONDS)
            (void)unlinkat(dirfd(dir), d->d_name, 0);
    closedir(dir);
}

/* The host name tells the copies of a home apart, and the key keeps spaces from being linked to each other.
 */
void folder_machine_load(struct folders *f)
{
    struct {
        uint8_t random[ID_LEN], owner[32];
        char host[HOST_NAME_MAX + 1];
    } seed = {.host = ""};
    char path[PATH_MAX];
    uint8_t *bytes = NULL, hash[32];
    size_t len = 0;
    if (!path_of(f, MACHINE_FILE, path)) return;
    bool found = !dsdn_io_read_file(&dsdn_io_system, path, ID_LEN, &bytes, &len, NULL) && len == ID_LEN;
    if (found) memcpy(seed.random, bytes, ID_LEN);
    free(bytes);
    if (!found && (f->options.dry_run || getrandom(seed.random, ID_LEN, 0) != ID_LEN ||
                   make_folder(f, NULL) || dsdn_io_write_file(&dsdn_io_system, path, seed.random, ID_LEN, NULL)))
        return;
    memcpy(seed.owner, f->key->public_key, 32);
    (void)gethostname(seed.host, HOST_NAME_MAX);
    dsdn_sha256(&seed, sizeof seed, hash);
    dsdn_hex_encode(hash, sizeof f->machine / 2, f->machine);
}

/* ---- loading ---- */

static bool choose_path(const struct folders *f, const struct folder_place *place,
                        const struct folder_source *sources, uint32_t cnt, char path[PATH_MAX])
{
    char whole[PATH_MAX], name[2 * ID_LEN + 1];
    struct dsdn_sha256 sha;
    uint8_t hash[32];
    dsdn_sha256_init(&sha);
    dsdn_sha256_update(&sha, &place->id, sizeof place->id);
    dsdn_sha256_update(&sha, place->key, strlen(place->key) + 1);
    for (uint32_t i = 0; i < cnt; i++) {
        if (!realpath(sources[i].path, whole)) return false;
        dsdn_sha256_update(&sha, whole, strlen(whole) + 1);
        dsdn_sha256_update(&sha, sources[i].name, strlen(sources[i].name) + 1);
    }
    dsdn_sha256_final(&sha, hash);
    dsdn_hex_encode(hash, ID_LEN, name);
    return path_of(f, name, path);
}

static const struct dsdn_small_file state_file = {
    .what = "the record of the last sync",
    .remedy = "this one counts as the first",
    .magic = MAGIC,
    .len = HEADER_LEN,
    .len_max = PTRDIFF_MAX};

static bool parse(struct folder_state *state)
{
    uint8_t *file = state->file;
    const size_t end = state->file_len;
    for (size_t at = HEADER_LEN; at < end;) {
        struct folder_record *record = (struct folder_record *)(file + at);
        if (end - at <= sizeof *record || file[end - 1] || !append(state, record)) return false;
        at += record_len(record->name);
    }
    return true;
}

void folder_state_load(struct folders *f, const struct folder_place *place,
                       const struct folder_source *sources, uint32_t cnt, struct folder_state *state)
{
    if (!choose_path(f, place, sources, cnt, state->path) || !place->bucket) return;
    struct dsdn_buffer content;
    const int rc = dsdn_small_file_read(&dsdn_io_system, &state_file, state->path, &content, NULL);
    state->file = content.bytes;
    state->file_len = content.len;
    if (rc == DSDN_E_NOT_FOUND) return;
    bool usable = !rc && parse(state);
    if (!usable)
        folder_report(f, FOLDER_WARNING, state->path,
                      "the record of the last sync cannot be read, so this counts as the first", 0);
    if (!usable || dsdn_load64(state->file + CREATED_AT) != bucket_settings(place->bucket)->created_ms) {
        state->cnt = 0;
        return;
    }
    state->root = dsdn_load64(state->file + ROOT_AT);
    state->complete = state->file[COMPLETE_AT];
    if (!f->options.dry_run) (void)utimes(state->path, NULL); /* for remove_unused */
}

/* ---- saving ---- */

/* For free(); NULL: no memory. */
static uint8_t *encode(const struct folder_state *state, uint64_t created_ms, size_t *len)
{
    *len = HEADER_LEN;
    for (size_t i = 0; i < state->cnt; i++)
        *len += state->records[i]->flags ? record_len(state->records[i]->name) : 0;
    uint8_t *file = malloc(*len);
    if (!file) return NULL;
    dsdn_store64(mempcpy(file, MAGIC, CREATED_AT), created_ms);
    dsdn_store64(file + ROOT_AT, state->root);
    file[COMPLETE_AT] = state->complete;
    uint8_t *p = file + HEADER_LEN;
    for (size_t i = 0; i < state->cnt; i++)
        if (state->records[i]->flags) p = mempcpy(p, state->records[i], record_len(state->records[i]->name));
    return file;
}

static void warn_unsaved(struct folders *f, const char *path, const char *why)
{
    folder_warn(f, path, "this sync was not recorded, so the next one may keep needless copies: %s", why);
}

static bool save_as(struct folders *f, const struct folder_place *place, struct folder_state *state,
                    const char *suffix)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    char path[PATH_MAX + sizeof STAGED];
    size_t len;
    if (!state->changed || !*state->path || f->options.dry_run) return false;
    if (!state->file) remove_unused(f);
    (void)snprintf(path, sizeof path, "%s%s", state->path, suffix);
    sort(state);
    uint8_t *file = encode(state, bucket_settings(place->bucket)->created_ms, &len);
    int rc = file ? make_folder(f, &why) : folder_no_memory(&why);
    if (!rc) rc = dsdn_small_file_write(&dsdn_io_system, &state_file, path, file, len, &why);
    free(file);
    state->changed = false;
    if (!rc) return true;
    warn_unsaved(f, state->path, why.message);
    *state->path = 0;
    return false;
}

void folder_state_save(struct folders *f, const struct folder_place *place, struct folder_state *state)
{
    (void)save_as(f, place, state, "");
}

void folder_state_stage(struct folders *f, const struct folder_place *place, struct folder_state *state)
{
    if (save_as(f, place, state, STAGED)) memcpy(f->staged_state, state->path, PATH_MAX);
}

void folder_state_confirm(struct folders *f)
{
    char staged[PATH_MAX + sizeof STAGED];
    if (!*f->staged_state) return;
    (void)snprintf(staged, sizeof staged, "%s" STAGED, f->staged_state);
    if (rename(staged, f->staged_state) != 0 || dsdn_io_sync_parent(&dsdn_io_system, staged, NULL))
        warn_unsaved(f, f->staged_state, strerror(errno));
    *f->staged_state = 0;
}
