#include "views/modules/catalogue_load.h"

#include "log/hash.h"
#include "log/io.h"
#include "log/typed.h"
#include "statemachine/catalogue_name.h"
#include "statemachine/ledger.h"
#include "statemachine/module.h"
#include "statemachine/rules.h"
#include "views/modules/catalogue_names.h"
#include "views/modules/module_imports.h"
#include "views/modules/native_identity.h"
#include "views/modules/saved_state.h"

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
    struct dsdn_rules rules;
    char file[PATH_MAX];
} loaded[MODULES_MAX];
static struct catalogue_names names_of[MODULES_MAX];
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

/* A hash of the sources outlasts compilers and releases, but only a build system can supply it. */
static void identify(struct loaded *l, struct dsdn_view file, void *handle, const struct dsdn_module *module)
{
    const struct dsdn_view stamp = {(const uint8_t *)module, offsetof(struct dsdn_module, layout)};
    const char *sources = dlsym(handle, "dsdn_module_sources");
    if (sources)
        dsdn_sha256(sources, strlen(sources), l->rules.identity);
    else
        native_identity(file, stamp, l->rules.identity);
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

static int load_native(struct loaded *l, struct dsdn_view file, struct dsdn_error *error)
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
    catalogue_prefer_own_names(&l->catalogue, &names_of[l - loaded]);
    identify(l, file, handle, module);
    return DSDN_OK;
}

static int load_webassembly(struct loaded *l, struct dsdn_view file, struct dsdn_error *error)
{
    const struct dsdn_catalogue *catalogue = NULL;
    int rc = dsdn_rules_open(file, &catalogue, error);
    if (rc) return rc;
    l->catalogue = *catalogue;
    l->rules.module = catalogue->rules->module;
    memcpy(l->rules.identity, catalogue->rules->identity, 32);
    return DSDN_OK;
}

static bool ends_in(const char *text, const char *end)
{
    return strlen(text) >= strlen(end) && strcmp(text + strlen(text) - strlen(end), end) == 0;
}

/* Whoever passes FILE.wasm expects that no native code is run, whatever the file contains. */
static int load(struct loaded *l, struct dsdn_view file, struct dsdn_error *error)
{
    bool sandboxed = ends_in(l->file, ".wasm") || (file.len >= 4 && memcmp(file.bytes, "\0asm", 4) == 0);
    int rc = sandboxed ? load_webassembly(l, file, error) : load_native(l, file, error);
    if (!rc) rc = catalogue_validate(&l->catalogue, error);
    if (rc) return rc;
    dsdn_sha256(file.bytes, file.len, l->module.hash);
    l->catalogue.rules = dsdn_is_ledger(&l->catalogue) ? &l->rules : NULL;
    return DSDN_OK;
}

/* FILE or FILE@IDENTITY */
static void read_argument(struct loaded *l, const char *argument)
{
    uint8_t identity[32];
    *l = (struct loaded){.module.path = l->file, .rules.role = DSDN_RULES_GIVEN};
    (void)snprintf(l->file, sizeof l->file, "%s", argument);
    char *at = strrchr(l->file, '@');
    if (!at || access(argument, F_OK) == 0 || dsdn_typed_hex("identity", at + 1, strlen(at + 1), identity, 32, NULL)) return;
    memcpy(l->rules.stands_for, identity, 32);
    *at = 0;
}

void catalogue_use_for_trials(void)
{
    for (uint32_t i = 0; i < loaded_cnt; i++) loaded[i].rules.role = DSDN_RULES_TRIAL;
}

int catalogue_pair_for_stories(struct dsdn_error *error)
{
    if (loaded_cnt < 2) return DSDN_OK;
    struct loaded *older = &loaded[0], *newer = &loaded[1];
    if (!older->rules.module.len || !newer->rules.module.len || older->catalogue.version >= newer->catalogue.version)
        return dsdn_fail(error, DSDN_E_USAGE, "give --catalogue once, or twice with WebAssembly modules: the older rules, then the newer");
    newer->rules.past = &older->catalogue;
    return dsdn_rules_extend(&older->catalogue, &newer->catalogue, error);
}

int catalogue_load(const char *path, struct dsdn_error *error)
{
    saved_state_warn_on(stderr);
    uint8_t *bytes;
    size_t len;
    if (loaded_cnt == MODULES_MAX) return dsdn_fail(error, DSDN_E_USAGE, "too many catalogues");
    struct loaded *l = &loaded[loaded_cnt];
    read_argument(l, path);
    path = l->file;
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
