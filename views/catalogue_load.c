#include "views/catalogue_load.h"

#include "log/hash.h"
#include "log/io.h"
#include "statemachine/catalogue_name.h"
#include "statemachine/ledger.h"
#include "statemachine/module.h"
#include "views/module_imports.h"

#include <dlfcn.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

enum { MODULES_MAX = 2, MODULE_BYTES_MAX = 256 << 20 };

#define REBUILD "build it again with the headers that came with this program"

static struct loaded {
    struct dsdn_catalogue catalogue;
    struct catalogue_module module;
} loaded[MODULES_MAX];
static uint32_t loaded_cnt;

const struct dsdn_catalogue *catalogue_loaded(uint32_t number)
{
    return number < loaded_cnt ? &loaded[number].catalogue : NULL;
}

/* A private copy has the bytes that were hashed, whatever is written over the file while the program runs.
 * Its descriptor stays open, for debuggers, and so that the next module gets another name. */
static void *open_copy(struct dsdn_view file)
{
    char name[64];
    int fd = memfd_create("catalogue", MFD_CLOEXEC);
    if (fd < 0) return NULL;
    char *process = realpath("/proc/self", NULL);
    (void)snprintf(name, sizeof name, "%s/fd/%d", process ? process : "/proc/self", fd);
    free(process);
    void *handle =
        write(fd, file.bytes, file.len) == (ssize_t)file.len ? dlopen(name, RTLD_NOW | RTLD_LOCAL) : NULL;
    if (!handle) close(fd);
    return handle;
}

static int open_module(const char *path, struct dsdn_view file, void **handle, struct dsdn_error *error)
{
    char absolute[PATH_MAX]; /* dlopen would search the system's folders for a plain name */
    if ((*handle = open_copy(file))) return DSDN_OK;
    if (!realpath(path, absolute)) return dsdn_fail_errno(error, errno, "cannot load the module");
    if ((*handle = dlopen(absolute, RTLD_NOW | RTLD_LOCAL))) return DSDN_OK;
    const char *why = dlerror();
    const char *symbol = strstr(why, "undefined symbol: ");
    return dsdn_fail(error, DSDN_E_CATALOGUE, "cannot load the module: %.200s%s", symbol ? symbol : why,
                     symbol && strstr(symbol, ": dsdn_") ? "; if it is for another release, " REBUILD : "");
}

static int check_build(const struct dsdn_module *m, struct dsdn_error *error)
{
    static const struct dsdn_module own = {DSDN_RELEASE, DSDN_RELEASE_HEADERS, DSDN_MODULE_LAYOUT, NULL};
    if (memcmp(m->release, own.release, sizeof own.release) != 0)
        return dsdn_fail(error, DSDN_E_CATALOGUE,
                         "the module is for release %.32s, and this is release %s; " REBUILD, m->release,
                         own.release);
    if (memcmp(m->headers, own.headers, sizeof own.headers) != 0)
        return dsdn_fail(error, DSDN_E_CATALOGUE,
                         "the module is for another build of release %s (headers %.8s, not %.8s); " REBUILD,
                         own.release, m->headers, own.headers);
    if (memcmp(m->layout, own.layout, sizeof own.layout) != 0)
        return dsdn_fail(error, DSDN_E_CATALOGUE,
                         "the module has other struct layouts; " REBUILD
                         ", and without options such as -fshort-enums or -fpack-struct");
    return DSDN_OK;
}

static int load(struct loaded *l, struct dsdn_view file, struct dsdn_error *error)
{
    static const struct dsdn_code_name no_codes[1];
    static const struct dsdn_deadline_kind no_deadlines[1];
    void *handle = NULL;
    int rc = module_imports_check(l->module.path, file, stderr, error);
    if (!rc) rc = open_module(l->module.path, file, &handle, error);
    if (rc) return rc;
    const struct dsdn_module *module = dlsym(handle, "dsdn_module");
    if (!module)
        return dsdn_fail(error, DSDN_E_CATALOGUE,
                         "the shared object exports no catalogue; use DSDN_DEFINE_CATALOGUE, or the argument "
                         "CATALOGUE of dsdn_add_catalogue");
    rc = check_build(module, error);
    if (rc) return rc;
    l->catalogue = *module->catalogue;
    l->catalogue.loaded = true;
    if (!l->catalogue.codes) l->catalogue.codes = no_codes;
    if (!l->catalogue.deadlines) l->catalogue.deadlines = no_deadlines;
    dsdn_sha256(file.bytes, file.len, l->module.hash);
    return catalogue_validate(&l->catalogue, error);
}

int catalogue_load(const char *path, struct dsdn_error *error)
{
    uint8_t *bytes;
    size_t len;
    if (loaded_cnt == MODULES_MAX) return dsdn_fail(error, DSDN_E_USAGE, "too many catalogues");
    struct loaded *l = &loaded[loaded_cnt];
    l->module.path = path;
    int rc = dsdn_io_read_file(&dsdn_io_system, path, MODULE_BYTES_MAX, &bytes, &len, error);
    if (rc) return rc;
    rc = load(l, (struct dsdn_view){bytes, len}, error);
    free(bytes);
    if (rc) return dsdn_error_at(error, path, DSDN_NO_OFFSET), rc;

    /* A ledger's genesis always names it.  A program that embeds the engine may have written one that names
     * nothing. */
    const char *profile = dsdn_is_ledger(&l->catalogue) ? DSDN_CATALOGUE_PREFIX : "";
    if (!catalogue_add(&(struct catalogue_entry){.catalogue = &l->catalogue,
                                                 .profile = profile,
                                                 .pages = CATALOGUE_EXPLORER,
                                                 .module = &l->module}))
        return dsdn_fail(error, DSDN_E_USAGE, "too many catalogues");
    loaded_cnt++;
    return DSDN_OK;
}
