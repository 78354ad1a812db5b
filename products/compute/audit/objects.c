#include "products/compute/audit/objects.h"

#include "log/array.h"
#include "log/io.h"
#include "products/compute/workload/workload.h"

#include <dirent.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

struct object {
    uint8_t hash[32];
    char *path;
};
struct objects {
    struct object *list; /* by hash */
    size_t cnt, cap;
};

static int add(struct objects *o, const uint8_t hash[32], const char *path, struct dsdn_error *error)
{
    if (!ARRAY_ROOM(o->list, o->cnt, o->cap))
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for %zu objects", o->cnt + 1);
    struct object *x = &o->list[o->cnt];
    memcpy(x->hash, hash, 32);
    x->path = strdup(path);
    if (!x->path) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the name of an object");
    o->cnt++;
    return DSDN_OK;
}

/* A file may be a module for one workload and the input of another. */
static int add_file(struct objects *o, const char *path, struct dsdn_error *error)
{
    struct dsdn_wasm_program *program;
    uint8_t *bytes, hash[32];
    size_t len;
    int rc = dsdn_io_read_file(&dsdn_io_system, path, DSDN_WASM_STORE_MAX, &bytes, &len, error);
    if (rc) return rc;
    dsdn_workload_hash((struct dsdn_view){bytes, len}, hash);
    rc = add(o, hash, path, error);
    if (!rc && len <= DSDN_WASM_MODULE_MAX && !dsdn_wasm_load(bytes, len, &program, NULL)) {
        rc = add(o, dsdn_wasm_program_id(program), path, error);
        dsdn_wasm_unload(program);
    }
    free(bytes);
    return rc;
}

static int by_hash(const void *a, const void *b)
{
    return memcmp(a, b, 32);
}

int objects_open(const struct audit_options *options, struct objects **out, struct dsdn_error *error)
{
    const char *folder = options->objects;
    struct objects *o = calloc(1, sizeof *o);
    DIR *dir = opendir(folder);
    int rc = DSDN_OK;
    if (!dir) {
        rc = dsdn_fail_errno(error, errno, "cannot read the --objects directory");
        dsdn_error_at(error, folder, DSDN_NO_OFFSET);
    } else if (!o) {
        rc = dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for objects");
    }
    for (struct dirent *d; !rc && (d = readdir(dir));) {
        char path[4096 + sizeof d->d_name];
        struct stat st;
        snprintf(path, sizeof path, "%s/%s", folder, d->d_name);
        if (stat(path, &st) != 0 || !S_ISREG(st.st_mode) || (uint64_t)st.st_size > DSDN_WASM_STORE_MAX)
            continue;
        rc = options_stopped(options) ? dsdn_fail(error, DSDN_E_INTERRUPTED, "interrupted before re-execution")
                         : add_file(o, path, error);
    }
    if (dir) closedir(dir);
    if (rc) {
        objects_free(o);
        return rc;
    }
    if (o->cnt) qsort(o->list, o->cnt, sizeof *o->list, by_hash);
    *out = o;
    return DSDN_OK;
}

void objects_free(struct objects *o)
{
    if (!o) return;
    for (size_t i = 0; i < o->cnt; i++) free(o->list[i].path);
    free(o->list);
    free(o);
}

const char *objects_find(const struct objects *o, const uint8_t hash[32])
{
    const struct object *x = o->cnt ? bsearch(hash, o->list, o->cnt, sizeof *o->list, by_hash) : NULL;
    return x ? x->path : NULL;
}
