#include "client/files/upload_checks.h"

#include "client/files/names.h"
#include "sinks/files/secrets.h"

#include <inttypes.h>

/* If the callback fails, the upload reports that. */
static bool callback_gives_secret(const struct dsdn_put_options *put)
{
    uint8_t bytes[DSDN_SECRET_FILE_MAX];
    bool found = dsdn_secret_fits(put->size) &&
                 put->read(put->self, 0, bytes, (size_t)put->size) == DSDN_OK &&
                 dsdn_secret_in_text((struct dsdn_view){bytes, (size_t)put->size});
    explicit_bzero(bytes, sizeof bytes);
    return found;
}

int client_upload_check_secret(const struct dsdn_put_options *put, int fd, struct dsdn_error *error)
{
    if (!put->is_public || !(fd >= 0 ? dsdn_secret_in_file(fd, put->path) : callback_gives_secret(put)))
        return DSDN_OK;
    return dsdn_secret_refuse(put->path ? put->path : put->name, error);
}

void client_upload_warn_if_hiding(struct dsdn *client, const struct dsdn_put_options *put)
{
    struct dsdn_error ignored = DSDN_ERROR_INIT; /* the earlier version stays in any case */
    struct dsdn_version *current = NULL;
    struct names names;
    char hex[65];
    if (put->size) return;
    int rc = client_names_open(&names, client, client->key.public_key, &ignored);
    if (!rc) rc = client_names_current(&names, put->name, &current, &ignored);
    if (!rc && current && current->size) {
        dsdn_hex_encode(current->object, 32, hex);
        agent_warn(client,
                   "warning: the new version of %s is empty; `dsdn get %s` still gives the %" PRIu64
                   " bytes of the last one",
                   put->name, hex, current->size);
    }
    client_names_close(&names);
}

void client_upload_warn_if_changed(const struct dsdn *client, const char *path, int fd,
                                   const struct stat *before)
{
    struct stat now;
    if (fd < 0 || fstat(fd, &now) != 0) return;
    if (now.st_size > before->st_size)
        agent_warn(client, "warning: %s grew during the upload; its first %" PRIu64 " bytes are stored", path,
                   (uint64_t)before->st_size);
    else if (now.st_mtim.tv_sec != before->st_mtim.tv_sec || now.st_mtim.tv_nsec != before->st_mtim.tv_nsec)
        agent_warn(client,
                   "warning: %s changed during the upload, so the stored version may be outdated or mixed; "
                   "upload it again",
                   path);
}
