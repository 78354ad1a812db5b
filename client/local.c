#include "client/local.h"

#include "log/source.h"
#include "sinks/output/output.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

enum { PIECE = 1 << 16 };

static int check_cancelled(void *self, struct dsdn_error *error)
{
    const struct dsdn_options *client = self;
    return client->cancelled(client->self) ? dsdn_fail(error, DSDN_E_INTERRUPTED, "stopped") : DSDN_OK;
}

struct dsdn_waiter client_waiter(const struct dsdn_options *client)
{
    return (struct dsdn_waiter){client && client->cancelled ? check_cancelled : NULL, (void *)client};
}

void client_warn_of_output(const struct dsdn *client, const char *path, unsigned warnings)
{
    while (warnings) agent_warn(client, "warning: %s: %s", path, dsdn_output_next_warning(&warnings));
}

/* ---- streams ---- */

bool client_is_stream(const char *path)
{
    return dsdn_descriptor_named(path) >= 0 || dsdn_io_special(path) || dsdn_is_kernel_file(path);
}

const char *client_input_path(const char *path)
{
    return path && strcmp(path, "-") == 0 && access(path, F_OK) != 0 ? "/dev/stdin" : path;
}

static const char *shown(const char *path)
{
    return strcmp(path, "/dev/stdin") == 0 ? "standard input" : path;
}

/* A producer that fails usually writes nothing, and the shell does not tell us its status. */
static void warn_if_empty(const struct dsdn_options *client, const char *path, uint64_t size)
{
    if (client && !size && strcmp(path, "/dev/null") != 0)
        client_notice(client, DSDN_NOTICE_WARNING,
                      "warning: %s was empty; check the program that should have written to it", shown(path));
}

int client_read_input(const struct dsdn_options *client, const char *path, size_t max, uint8_t **bytes,
                      size_t *len, struct dsdn_error *error)
{
    if (!client_is_stream(path)) return dsdn_io_read_file(&dsdn_io_system, path, max, bytes, len, error);
    struct dsdn_buffer all = {.bytes = malloc(PIECE), .cap = PIECE};
    uint8_t piece[PIECE];
    int fd = -1, rc = all.bytes ? dsdn_descriptor_open(path, O_RDONLY, client_waiter(client), &fd, error)
                                : dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for %.200s", shown(path));
    for (size_t got = sizeof piece; !rc && got;) {
        got = sizeof piece;
        rc = dsdn_descriptor_read(fd, piece, &got, shown(path), client_waiter(client), error);
        if (!rc && got > max - all.len)
            rc = dsdn_fail_at(error, DSDN_E_TOO_LARGE, shown(path), DSDN_NO_OFFSET,
                              "the file exceeds the limit of %zu bytes", max);
        if (!rc) rc = dsdn_buffer_add(&all, piece, got, error);
    }
    if (fd >= 0) close(fd);
    if (rc) dsdn_buffer_free(&all);
    if (!rc) warn_if_empty(client, path, all.len);
    *bytes = all.bytes;
    *len = all.len;
    return rc;
}

/* ---- the source of an upload ---- */

static int read_source(void *self, uint64_t offset, void *bytes, size_t len)
{
    const struct client_source *source = self;
    return dsdn_io_read_at(&dsdn_io_system, source->fd, bytes, len, offset, source->path, NULL);
}

static int copy_to_home(struct client_source *source, const struct dsdn_options *client, uint64_t *size,
                        struct dsdn_error *error)
{
    uint8_t piece[PIECE];
    int stream = source->fd, rc = DSDN_OK;
    source->fd = dsdn_descriptor_scratch(client->home);
    if (source->fd < 0)
        rc = dsdn_fail_errno(error, errno, "creating a copy of %.100s in %.200s", shown(source->path),
                             client->home);
    for (size_t got = sizeof piece; !rc && got; *size += got) {
        got = sizeof piece;
        rc = dsdn_descriptor_read(stream, piece, &got, shown(source->path), client_waiter(client), error);
        if (!rc) rc = dsdn_io_write_at(&dsdn_io_system, source->fd, piece, got, *size, client->home, error);
    }
    close(stream);
    if (!rc) warn_if_empty(client, source->path, *size);
    return rc;
}

static int open_stream(struct client_source *source, const struct dsdn_options *client, uint64_t *size,
                       struct dsdn_error *error)
{
    struct stat st;
    int rc = dsdn_descriptor_open(source->path, O_RDONLY, client_waiter(client), &source->fd, error);
    if (rc) return rc;
    bool is_whole_disk =
        fstat(source->fd, &st) == 0 && S_ISBLK(st.st_mode) && lseek(source->fd, 0, SEEK_CUR) == 0;
    if (!is_whole_disk) return copy_to_home(source, client, size, error);
    off_t end = lseek(source->fd, 0, SEEK_END);
    *size = (uint64_t)end;
    return end >= 0 ? DSDN_OK : dsdn_fail_errno(error, errno, "reading the size of %.200s", source->path);
}

static int check_stream(const char *path, bool has_name, struct dsdn_error *error)
{
    struct stat st;
    bool is_inherited = dsdn_descriptor_named(path) >= 0;
    if (is_inherited && !has_name && dsdn_io_special(path))
        return dsdn_fail(error, DSDN_E_USAGE, "%s needs --name", shown(path));
    if (!is_inherited && stat(path, &st) == 0 && S_ISCHR(st.st_mode))
        return dsdn_fail(error, DSDN_E_USAGE,
                         "%.200s is not a regular file, and may never end; give its content through a pipe",
                         path);
    return DSDN_OK;
}

static const char *base_name(const char *path)
{
    return strrchr(path, '/') ? strrchr(path, '/') + 1 : path;
}

/* The encoding is not known, so each byte outside ASCII is written as in a URL. */
static void escape_name(struct client_source *source, const struct dsdn_options *client,
                        struct dsdn_put_options *put)
{
    const uint8_t *name = (const uint8_t *)base_name(put->path);
    size_t len = strlen((const char *)name);
    if (len > NAME_MAX || dsdn_utf8_valid(name, len)) return;
    for (size_t i = 0, at = 0; i < len; i++)
        at += (size_t)snprintf(source->name + at, sizeof source->name - at,
                               name[i] > SCHAR_MAX ? "%%%02X" : "%c", name[i]);
    put->name = source->name;
    client_notice(client, DSDN_NOTICE_WARNING, "warning: the name of %s is not UTF-8, so it is stored as %s",
                  put->path, put->name);
}

int client_source_open(struct client_source *source, const struct dsdn_options *client,
                       struct dsdn_put_options *put, bool dry_run, struct dsdn_error *error)
{
    const char *path = put->path;
    *source = (struct client_source){.fd = -1, .path = path};
    if (path && !put->name) escape_name(source, client, put);
    if (!path || put->read || !client_is_stream(path)) return DSDN_OK;
    int rc = check_stream(path, put->name != NULL, error);
    if (!put->name) put->name = base_name(path);
    put->path = NULL;
    put->read = read_source;
    put->self = source;
    put->size = 0;
    return rc || dry_run ? rc : open_stream(source, client, &put->size, error);
}

void client_source_close(struct client_source *source)
{
    if (source->fd >= 0) close(source->fd);
    source->fd = -1;
}
