#include "products/compute/client/work/work_records.h"

#include "client/agent.h"
#include "log/hash.h"
#include "log/io.h"
#include "net/clock.h"
#include "roles/chain/queries.h"
#include "roles/work/queries.h"

#include <dirent.h>
#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

static int path_of(struct work_record record, char path[AGENT_PATH_LEN], struct dsdn_error *error)
{
    char hex[65], name[AGENT_PATH_LEN];
    dsdn_hex_encode(record.workload, 32, hex);
    (void)snprintf(name, sizeof name, "%s/%s", record.folder, hex);
    return client_path(record.home, name, path, error);
}

bool client_work_record_exists(struct work_record record)
{
    char path[AGENT_PATH_LEN];
    return !path_of(record, path, NULL) && access(path, F_OK) == 0;
}

/* A workload that is not in the state may still be on its way, so its record stays for claim_ms too. */
static void remove_expired(const char *folder, const struct dsdn_state *s)
{
    const time_t before = (time_t)(clock_time() / 1000) - (time_t)(DSDN_SETTING(s, claim_ms) / 1000);
    DIR *dir = opendir(folder);
    if (!dir) return;
    for (const struct dirent *e; (e = readdir(dir));) {
        uint8_t workload[32];
        struct stat st;
        if (strlen(e->d_name) == 64 && dsdn_hex_decode(e->d_name, 32, workload) &&
            dsdn_workload_find(s, workload) == DSDN_NO_ROW && fstatat(dirfd(dir), e->d_name, &st, 0) == 0 &&
            st.st_mtime < before)
            (void)unlinkat(dirfd(dir), e->d_name, 0);
    }
    closedir(dir);
}

int client_work_record_write(struct work_record record, const struct dsdn_state *s, struct dsdn_view bytes,
                             struct dsdn_error *error)
{
    char folder[AGENT_PATH_LEN], path[AGENT_PATH_LEN];
    int rc = client_path(record.home, record.folder, folder, error);
    if (rc || (rc = path_of(record, path, error))) return rc;
    if (mkdir(folder, 0700) != 0 && errno != EEXIST)
        return dsdn_fail_errno(error, errno, "creating %.300s", folder);
    remove_expired(folder, s);
    rc = dsdn_io_sync_parent(&dsdn_io_system, folder, error);
    return rc ? rc : dsdn_io_write_file(&dsdn_io_system, path, bytes.bytes, bytes.len, error);
}

int client_work_record_read(struct work_record record, void *bytes, size_t cap, size_t *len,
                            struct dsdn_error *error)
{
    char path[AGENT_PATH_LEN];
    uint8_t *content;
    int rc = path_of(record, path, error);
    if (rc) return rc;
    if (access(path, F_OK) != 0 && errno == ENOENT)
        return dsdn_fail(error, DSDN_E_NOT_FOUND, "this home has no record of the workload in %s",
                         record.folder);
    if ((rc = dsdn_io_read_file(&dsdn_io_system, path, cap, &content, len, error))) return rc;
    if (*len) memcpy(bytes, content, *len);
    free(content);
    return DSDN_OK;
}

int client_work_home_mark(const char *home, uint8_t mark[32], struct dsdn_error *error)
{
    struct {
        uint8_t random[16];
        char host[HOST_NAME_MAX + 1]; /* tells the copies of a home apart */
    } parts = {.host = ""};
    char path[AGENT_PATH_LEN];
    uint8_t *bytes = NULL;
    size_t len = 0;
    int rc = client_path(home, "run-mark", path, error);
    if (rc) return rc;
    if (!dsdn_io_read_file(&dsdn_io_system, path, sizeof parts.random, &bytes, &len, NULL) &&
        len == sizeof parts.random)
        memcpy(parts.random, bytes, len);
    else if (getrandom(parts.random, sizeof parts.random, 0) != (ssize_t)sizeof parts.random)
        rc = dsdn_fail_errno(error, errno, "reading random bytes");
    else
        rc = dsdn_io_write_file(&dsdn_io_system, path, parts.random, sizeof parts.random, error);
    free(bytes);
    (void)gethostname(parts.host, HOST_NAME_MAX); /* without it, the random bytes still count */
    dsdn_sha256(&parts, sizeof parts, mark);
    return rc;
}
