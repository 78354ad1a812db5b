#include "products/audit/derive/index_copy.h"

#include "products/audit/derive/celestia.h"
#include "views/output.h"

#include <errno.h>
#include <limits.h>
#include <sys/stat.h>

enum { ATTEMPTS = 10 };

static int copy_unchanged(const char *from, const char *to, struct dsdn_error *error)
{
    for (int attempt = 0; attempt < ATTEMPTS; attempt++) {
        struct stat before, after;
        if (stat(from, &before) != 0) return dsdn_fail_errno(error, errno, "cannot read the index %.200s", from);
        int rc = output_copy(from, NULL, to, error);
        if (rc) return rc;
        if (stat(from, &after) == 0 && before.st_mtim.tv_sec == after.st_mtim.tv_sec &&
            before.st_mtim.tv_nsec == after.st_mtim.tv_nsec)
            return DSDN_OK;
    }
    return dsdn_fail(error, DSDN_E_AGAIN, "the index kept changing while it was read; try again");
}

int index_copy_open(const char *dir, struct dsdn_store *store, struct dsdn_index **index,
                    struct dsdn_error *error)
{
    char temporary[PATH_MAX - 16];
    struct dsdn_view bytes = dsdn_store_genesis(store);
    struct dsdn_genesis genesis;
    int rc = dsdn_genesis_decode(&genesis, bytes.bytes, bytes.len, error);
    if (rc) return rc;
    rc = temporary_directory(temporary, sizeof temporary, error);
    if (!rc) rc = copy_unchanged(DSDN_FILE_IN(dir, "index/data.mdb"), DSDN_FILE_IN(temporary, "data.mdb"), error);
    if (!rc) rc = dsdn_index_open(temporary, genesis.hash, false, index, error);
    temporary_remove(temporary); /* the open index keeps its files */
    dsdn_genesis_free(&genesis);
    return rc;
}
