/* shipped.c: the records of shipped files that the program has changed or deleted. */
#include "products/compute/guest/kept/private.h"

#include <fcntl.h>
#include <inttypes.h>
#include <sodium/crypto_shorthash_siphash24.h>
#include <stdio.h>
#include <sys/xattr.h>
#include <unistd.h>

#define FOLDER_DIGEST "folder"

/* The hash of each block is the key of the next.  Only the owner's own files are compared. */
static void add_block(uint8_t hash[TREE_HASH], const void *bytes, size_t len)
{
    uint8_t key[TREE_KEY];
    crypto_shorthash_siphashx24(hash, bytes, len, memcpy(key, hash, sizeof key));
}

bool digest_of(struct place place, const char *path, char digest[DIGEST_CAP])
{
    static char block[DSDN_GUEST_BLOCK];
    uint8_t hash[TREE_HASH] = {0};
    mode_t mode = place_mode(place, path);
    ssize_t len = -1;
    (void)snprintf(digest, DIGEST_CAP, "%s", S_ISDIR(mode) ? FOLDER_DIGEST : "");
    if (S_ISLNK(mode)) {
        if (!read_link_below(place.fd, path_join(place.prefix, path).text, block, sizeof block)) return false;
        add_block(hash, block, strlen(block));
    } else if (S_ISREG(mode)) {
        int fd = place_open(place, path);
        while (fd >= 0 && (len = read(fd, block, sizeof block)) > 0) add_block(hash, block, (size_t)len);
        close_fd(&fd);
        if (len) return false;
    } else {
        return true;
    }
    (void)snprintf(digest, DIGEST_CAP, "%c%016" PRIx64 "%016" PRIx64, S_ISLNK(mode) ? 'l' : 'f',
                   dsdn_load64(hash), dsdn_load64(hash + 8));
    return true;
}

void record_read(const struct kept *k, const char *path, char digest[DIGEST_CAP])
{
    if (!read_link_below(k->g->data, path_join(DSDN_KEPT_SHIPPED, path).text, digest, DIGEST_CAP))
        (void)snprintf(digest, DIGEST_CAP, "%s",
                       S_ISDIR(place_mode(record_place(k), path)) ? FOLDER_DIGEST : "");
}

bool record_write(const struct kept *k, const char *path)
{
    const struct path record = path_join(DSDN_KEPT_SHIPPED, path);
    char digest[DIGEST_CAP];
    const char *name;
    int parent =
        digest_of(image_place(k), path, digest) ? open_parent(k->g->mounted, record.text, true, &name) : -1;
    if (parent < 0) return false;
    bool done;
    if (strcmp(digest, FOLDER_DIGEST) == 0) {
        mode_t mode = S_ISDIR(place_mode(written_place(k), path)) ? FOLDER_PRESENT : FOLDER_DELETED;
        (void)unlinkat(parent, name, 0); /* the record of a file, if any */
        (void)mkdirat(parent, name, mode);
        int folder = open_below(parent, name, O_RDONLY | O_DIRECTORY);
        done = folder >= 0 && fchmod(folder, mode) == 0;
        close_fd(&folder);
    } else {
        remove_tree(parent, name);
        done = symlinkat(digest, parent, name) == 0;
    }
    close_fd(&parent);
    return done;
}

/* ---- finding what needs a record ---- */

/* Whether a written folder hides the shipped one, because the program has deleted that. */
static bool is_opaque(const struct kept *k, const char *path, const struct stat *st)
{
    if (k->g->keeps && k->g->store >= 0) return disk_is_opaque(st->st_ino);
    char value = 0;
    int fd = place_open(written_place(k), path);
    if (fd >= 0)
        (void)fgetxattr(fd, k->g->own_kernel ? "trusted.overlay.opaque" : "user.overlay.opaque", &value, 1);
    close_fd(&fd);
    return value == 'y';
}

static void need_record(struct kept *k, const char *path, bool is_folder)
{
    mode_t record = place_mode(record_place(k), path);
    bool is_deleted = is_folder && !S_ISDIR(place_mode(written_place(k), path));
    bool is_right = is_folder ? is_deleted == (record == (S_IFDIR | FOLDER_DELETED)) : record != 0;
    if (!is_right) words_add(&k->unrecorded, path, strlen(path));
}

static bool on_hidden(void *self, const char *path, const struct stat *shipped)
{
    const struct stat timeless = {.st_mode = shipped->st_mode, .st_size = shipped->st_size}; /* so not late */
    if (is_wanted(self, path, &timeless)) need_record(self, path, S_ISDIR(shipped->st_mode));
    return true;
}

void record_if_needed(struct kept *k, const char *path, const struct stat *st, bool kept)
{
    struct stat shipped;
    if (!stat_below(k->g->image, path, &shipped) || !is_savable(&shipped)) return;
    bool is_folder = S_ISDIR(shipped.st_mode), are_folders = is_folder && S_ISDIR(st->st_mode);
    if (kept || are_folders)
        need_record(k, path, is_folder);
    else if (!is_savable(st))
        on_hidden(k, path, &shipped);
    bool hides = are_folders ? is_opaque(k, path, st) : kept || !is_savable(st);
    if (is_folder && hides)
        (void)place_walk(image_place(k), path, on_hidden, k); /* no path that is too long can be kept */
}

bool kept_lacks_records(const struct kept *k)
{
    return k->unrecorded.cnt;
}

/* The next guest needs the other half of the reserve to start. */
static bool has_room(void)
{
    disk_lock();
    bool has = disk_reserve_used() < DISK_RESERVE / 2;
    disk_unlock();
    return has;
}

/* A full disk must neither fail the save, nor make the next guest see a conflict. */
bool kept_record(struct kept *k)
{
    bool any = k->unrecorded.cnt, all = true;
    for (size_t i = 0; i < k->unrecorded.cnt; i++)
        all &= has_room() && record_write(k, k->unrecorded.items[i]);
    words_free(&k->unrecorded);
    int mark = all ? -1 : open_below(k->g->mounted, DSDN_KEPT_ADOPT, O_WRONLY | O_CREAT | O_NONBLOCK);
    close_fd(&mark);
    return any;
}
