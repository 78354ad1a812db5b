/* work_layers.c: when this home last used each layer of the workload account.
 *
 * The log links a workload only to its manifest.  So each layer has a file in the folder "used", which is
 * named after its row key and holds the time.  That of a listing also says how long it stays. */
#include "client/money/work_account.h"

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

/* stay_ms 0: as long as a layer. */
static int write_use(const struct dsdn *a, const uint8_t object[32], uint64_t time_ms, uint64_t stay_ms,
                     struct dsdn_error *error)
{
    char path[AGENT_PATH_LEN];
    uint8_t bytes[16];
    if (!a->as_work_account) return DSDN_OK;
    dsdn_store64(bytes, time_ms);
    dsdn_store64(bytes + 8, stay_ms);
    int rc = client_path(a->options.home, FOLDER, path, error);
    if (!rc) rc = dsdn_private_dir_make(path, error);
    if (!rc) rc = path_of(a, object, path, error);
    return rc ? rc : dsdn_io_write_file(&dsdn_io_system, path, bytes, stay_ms ? 16 : 8, error);
}

int client_work_note_use(const struct dsdn *a, const uint8_t object[32], uint64_t time_ms,
                         struct dsdn_error *error)
{
    return write_use(a, object, time_ms, 0, error);
}

int client_work_note_listing(const struct dsdn *a, const uint8_t object[32], uint64_t stay_ms,
                             struct dsdn_error *error)
{
    return write_use(a, object, agent_now(a), stay_ms, error);
}

uint64_t client_work_input_stay_ms(bool is_private, uint32_t days)
{
    return (days ? days : is_private ? 1 : WORK_ACCOUNT_DAYS) * (uint64_t)DSDN_DAY_MS;
}

/* 0 if the file lacks that number. */
static uint64_t read_number(const struct dsdn *a, const uint8_t object[32], size_t at)
{
    char path[AGENT_PATH_LEN];
    uint8_t *bytes;
    size_t len;
    if (path_of(a, object, path, NULL) || dsdn_io_read_file(&dsdn_io_system, path, 16, &bytes, &len, NULL))
        return 0;
    uint64_t number = len >= at + 8 ? dsdn_load64(bytes + at) : 0;
    free(bytes);
    return number;
}

uint64_t client_work_last_use(const struct dsdn *a, const uint8_t object[32])
{
    return read_number(a, object, 0);
}

uint64_t client_work_stay_ms(const struct dsdn *a, const uint8_t object[32])
{
    const uint64_t stay_ms = read_number(a, object, 8);
    return stay_ms ? stay_ms : WORK_LAYER_DAYS * (uint64_t)DSDN_DAY_MS;
}

void client_work_forget_use(const struct dsdn *a, const uint8_t object[32])
{
    char path[AGENT_PATH_LEN];
    if (!path_of(a, object, path, NULL)) (void)unlink(path);
}
