/* work_layers.c: when this home last used each layer of the workload account.
 *
 * The log links a workload only to its manifest.  So each layer has a file in the folder "used", which is
 * named after its row key and holds the time. */
#include "client/work/work_account.h"

#include "log/private_dir.h"

#include <stdlib.h>
#include <unistd.h>

#define FOLDER "used"

static int path_of(const struct dsdn *a, const uint8_t object[32], char path[AGENT_PATH_LEN],
                   struct dsdn_error *error)
{
    char name[sizeof FOLDER + 65] = FOLDER "/";
    dsdn_hex_encode(object, 32, name + sizeof FOLDER);
    return client_path(a->options.home, name, path, error);
}

int client_work_note_use(const struct dsdn *a, const uint8_t object[32], uint64_t time_ms,
                         struct dsdn_error *error)
{
    char path[AGENT_PATH_LEN];
    uint8_t bytes[8];
    if (!a->as_work_account) return DSDN_OK;
    dsdn_store64(bytes, time_ms);
    int rc = client_path(a->options.home, FOLDER, path, error);
    if (!rc) rc = dsdn_private_dir_make(path, error);
    if (!rc) rc = path_of(a, object, path, error);
    return rc ? rc : dsdn_io_write_file(&dsdn_io_system, path, bytes, sizeof bytes, error);
}

uint64_t client_work_last_use(const struct dsdn *a, const uint8_t object[32])
{
    char path[AGENT_PATH_LEN];
    uint8_t *bytes;
    size_t len;
    if (path_of(a, object, path, NULL) || dsdn_io_read_file(&dsdn_io_system, path, 8, &bytes, &len, NULL))
        return 0;
    uint64_t time_ms = len == 8 ? dsdn_load64(bytes) : 0;
    free(bytes);
    return time_ms;
}

void client_work_forget_use(const struct dsdn *a, const uint8_t object[32])
{
    char path[AGENT_PATH_LEN];
    if (!path_of(a, object, path, NULL)) (void)unlink(path);
}
