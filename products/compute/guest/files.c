/* files.c: the files of a batch run, which come and go as the images of docs/formats/wasi.md. */
#include "products/compute/guest/private.h"

#include "products/compute/wasi/image.h"

#include <errno.h>
#include <fcntl.h>
#include <fts.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

static int create_file(void *self, const struct dsdn_wasi_file *file, struct dsdn_error *error)
{
    struct guest *g = self;
    const struct timespec start = {.tv_sec = (time_t)(g->job.start_ns / 1000000000)};
    int fd = file->is_directory
                 ? -1
                 : open(file->path, O_WRONLY | O_CREAT | O_TRUNC | O_NONBLOCK | O_CLOEXEC, 0644);
    bool done = file->is_directory ? mkdir(file->path, 0755) == 0 || errno == EEXIST
                                   : fd >= 0 && write_all(fd, file->content.bytes, file->content.len) &&
                                         futimens(fd, (struct timespec[]){start, start}) == 0;
    (void)error;
    close_fd(&fd);
    return done || guest_refuse_file(g, file->path) ? DSDN_OK : DSDN_E_IO;
}

/* The host has checked the image. */
static bool unpack(struct guest *g, const char *folder, struct dsdn_view image, uint32_t alignment)
{
    if (!image.len) return true;
    if (chdir(folder) != 0) return guest_refuse_file(g, folder);
    return dsdn_wasi_image_read_aligned(image, alignment, create_file, g, NULL) == DSDN_OK;
}

bool files_unpack(struct guest *g)
{
    struct stat in;
    if (!unpack(g, "/data", (struct dsdn_view){g->window->store, g->job.store_len}, DSDN_WASI_BLOCK) ||
        !unpack(g, "/", (struct dsdn_view){g->window->input, g->job.files_len}, 1))
        return false;
    bool has_in = g->job.files_len && lstat("/in", &in) == 0 && S_ISDIR(in.st_mode);
    return (chdir("/") == 0 && (!has_in || bind_mount("/in", "/in", true))) || guest_fail(g, "mounting /in");
}

static int add_entry(struct dsdn_wasi_files *files, const FTSENT *e, struct dsdn_error *error)
{
    struct dsdn_wasi_file file = {.path = e->fts_path + strlen("/data/"),
                                  .is_directory = e->fts_info == FTS_D};
    if (!file.is_directory && e->fts_info != FTS_F)
        return dsdn_fail(error, DSDN_E_USAGE, "%.250s is neither a regular file nor a directory", file.path);
    if (file.is_directory || !e->fts_statp->st_size) return dsdn_wasi_files_add(files, &file, error);
    size_t len = (size_t)e->fts_statp->st_size;
    if (len > files->bytes_max) return dsdn_fail(error, DSDN_E_TOO_LARGE, "%.250s exceeds 64 MiB", file.path);
    uint8_t *bytes = must(malloc(len));
    file.content = (struct dsdn_view){bytes, len};
    int fd = open(e->fts_path, O_RDONLY | O_CLOEXEC);
    int rc = fd >= 0 && read(fd, bytes, len) == (ssize_t)len
                 ? dsdn_wasi_files_add(files, &file, error)
                 : dsdn_fail_errno(error, errno, "reading %.250s", file.path);
    close_fd(&fd);
    free(bytes);
    return rc;
}

bool files_pack_store(struct guest *g)
{
    struct dsdn_wasi_files files = {.bytes_max = sizeof g->window->store};
    struct dsdn_error error = DSDN_ERROR_INIT;
    uint8_t *image = NULL;
    size_t len = 0;
    int rc = DSDN_OK;
    FTS *tree = must(fts_open((char *[]){"/data", NULL}, FTS_PHYSICAL | FTS_NOCHDIR, NULL));
    for (const FTSENT *e; !rc && (e = fts_read(tree));)
        if (e->fts_level && e->fts_info != FTS_DP) rc = add_entry(&files, e, &error);
    (void)fts_close(tree);
    if (!rc) rc = dsdn_wasi_image_pack(&files, DSDN_WASI_BLOCK, &image, &len, &error);
    dsdn_wasi_files_free(&files);
    if (len) memcpy(g->window->store, image, len);
    g->window->report.store_len = (uint32_t)len;
    free(image);
    return !rc || guest_refuse(g, DSDN_GUEST_BAD_DATA, "cannot save /data", error.message);
}
