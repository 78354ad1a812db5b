#include "products/storage/client/files/upload_checks.h"

#include "products/storage/client/files/names.h"
#include "client/outgoing/upload.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <unistd.h>

int client_upload_check_secrets(const struct dsdn_options *client, const struct dsdn_put_options *put,
                                struct dsdn_error *error)
{
    struct outgoing_upload file = {put->path, put->name, .content = {put->path ? put->path : put->name, .fd = -1}};
    struct stat st;
    if (!put->is_public || !file.content.name) return DSDN_OK;
    if (!put->path) {
        file.content = (struct file_content){put->name, .fd = -1, .size = put->size, .read = put->read, .self = put->self};
        return put->read ? outgoing_upload_one(client, put->allow_secrets, &file, error) : DSDN_OK;
    }
    if (stat(put->path, &st) != 0 || !S_ISREG(st.st_mode)) return DSDN_OK; /* the upload reports it */
    if ((file.content.fd = open(put->path, O_RDONLY | O_CLOEXEC)) < 0)
        return dsdn_fail_errno(error, errno, "opening %s", put->path);
    file.content.size = (uint64_t)st.st_size;
    const int rc = outgoing_upload_one(client, put->allow_secrets, &file, error);
    close(file.content.fd);
    return rc;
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

int client_upload_check_unchanged(const struct dsdn *client, const char *path, int fd,
                                  const struct stat *before, struct dsdn_error *error)
{
    struct stat now;
    if (fd < 0 || fstat(fd, &now) != 0) return DSDN_OK;
    if (now.st_size > before->st_size)
        agent_warn(client, "warning: %s grew during the upload; its first %" PRIu64 " bytes are stored", path,
                   (uint64_t)before->st_size);
    else if (now.st_mtim.tv_sec != before->st_mtim.tv_sec || now.st_mtim.tv_nsec != before->st_mtim.tv_nsec)
        return dsdn_fail(error, DSDN_E_INCOMPLETE,
                         "%.200s changed during the upload, so the stored version may be outdated or mixed; "
                         "upload it again",
                         path);
    return DSDN_OK;
}
