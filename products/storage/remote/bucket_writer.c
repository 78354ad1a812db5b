#include "products/storage/remote/bucket_writer.h"

#include "log/io.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/random.h>
#include <unistd.h>

enum { ID_DIGITS = 32, LINE_CAP = ID_DIGITS + BUCKET_WRITER_NAME_MAX + 3 };

static int path_of(const char *dir, const char *name, char path[PATH_MAX], struct dsdn_error *error)
{
    int len = snprintf(path, PATH_MAX, "%s/%s", dir, name);
    return len >= 0 && len < PATH_MAX ? DSDN_OK : dsdn_fail(error, DSDN_E_USAGE, "the path of %.200s is too long", dir);
}

static int write_line(const char *path, const struct bucket_writer *writer, struct dsdn_error *error)
{
    char line[LINE_CAP], id[ID_DIGITS + 1];
    dsdn_hex_encode(writer->id, sizeof writer->id, id);
    int len = snprintf(line, sizeof line, "%s %s\n", id, writer->name);
    return dsdn_io_write_file(&dsdn_io_system, path, line, (size_t)len, error);
}

static void set_name(struct bucket_writer *writer, const char *name, size_t len)
{
    for (size_t i = 0; i < len && i < BUCKET_WRITER_NAME_MAX && name[i] != '\n'; i++)
        writer->name[i] = (char)(name[i] >= ' ' && name[i] <= '~' ? name[i] : '?');
}

/* Of two processes that make the file at once, the first one's stays. */
static int make(const char *dir, const char *path, struct dsdn_error *error)
{
    struct bucket_writer writer = {.name = ""};
    char host[256] = "", name[48] = "writer.", fresh[PATH_MAX];
    if (getrandom(writer.id, sizeof writer.id, 0) != (ssize_t)sizeof writer.id) return dsdn_fail_errno(error, errno, "reading random bytes");
    if (gethostname(host, sizeof host - 1) != 0 || !*host) (void)snprintf(host, sizeof host, "unnamed");
    set_name(&writer, host, strlen(host));
    dsdn_hex_encode(writer.id, sizeof writer.id, name + strlen(name));
    int rc = path_of(dir, name, fresh, error);
    if (rc || (rc = write_line(fresh, &writer, error))) return rc;
    if (link(fresh, path) != 0 && errno != EEXIST && rename(fresh, path) != 0) rc = dsdn_fail_errno(error, errno, "creating %s", path);
    (void)unlink(fresh);
    return rc ? rc : dsdn_io_sync_dir(&dsdn_io_system, dir, error);
}

bool bucket_writer_parse(const char *line, size_t len, struct bucket_writer *writer)
{
    static const uint8_t nobody[sizeof writer->id];
    *writer = (struct bucket_writer){.name = ""};
    bool valid = len > ID_DIGITS && line[ID_DIGITS] == ' ' && dsdn_hex_decode(line, sizeof writer->id, writer->id) &&
                 memcmp(writer->id, nobody, sizeof nobody) != 0;
    if (valid) set_name(writer, line + ID_DIGITS + 1, len - ID_DIGITS - 1);
    return valid;
}

int bucket_writer_load(const char *dir, struct bucket_writer *writer, struct dsdn_error *error)
{
    char path[PATH_MAX];
    uint8_t *bytes;
    size_t len;
    int rc = path_of(dir, "writer", path, error);
    if (!rc && access(path, F_OK) != 0) rc = make(dir, path, error);
    if (rc || (rc = dsdn_io_read_file(&dsdn_io_system, path, LINE_CAP, &bytes, &len, error))) return rc;
    bool valid = bucket_writer_parse((const char *)bytes, len, writer);
    free(bytes);
    return valid ? DSDN_OK : dsdn_fail(error, DSDN_E_MALFORMED, "%s must hold 32 hex digits, a space and a name; if it is damaged, remove it and take the buckets over", path);
}

int bucket_writer_save(const char *dir, const struct bucket_writer *writer, struct dsdn_error *error)
{
    char path[PATH_MAX];
    int rc = path_of(dir, "writer", path, error);
    return rc ? rc : write_line(path, writer, error);
}
