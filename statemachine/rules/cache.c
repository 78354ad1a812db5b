/* cache.c: the catalogues of the WebAssembly modules that this process has met.
 *
 * Engines, prepared batches and their readers all point at catalogues, on several threads and across
 * rollbacks, so none is ever freed.  Only a ledger's sequencer can add to them. */
#include "statemachine/rules.h"

#include "log/hash.h"
#include "statemachine/catalogue_name.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>

struct kept {
    struct kept *next;
    const struct dsdn_catalogue *original; /* of a variant; NULL for a module's own catalogue */
    struct dsdn_catalogue catalogue;
    struct dsdn_rules rules;
    char name[DSDN_CATALOGUE_NAME_MAX + 1];
    uint8_t module[];
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct kept *newest;
static dsdn_rules_loader *load;

void dsdn_rules_use(dsdn_rules_loader *loader)
{
    load = loader;
}

static const struct dsdn_catalogue *keep(struct kept *k, const struct dsdn_catalogue *model, const char *name)
{
    (void)snprintf(k->name, sizeof k->name, "%s", name);
    k->catalogue = *model;
    k->catalogue.name = k->name;
    k->catalogue.loaded = true;
    k->catalogue.rules = &k->rules;
    k->next = newest;
    newest = k;
    return &k->catalogue;
}

static int open_locked(struct dsdn_view module, const uint8_t hash[32],
                       const struct dsdn_catalogue **catalogue, struct dsdn_error *error)
{
    const struct dsdn_catalogue *loaded = NULL;
    for (const struct kept *k = newest; k; k = k->next) {
        if (k->original || !dsdn_equal32(k->rules.identity, hash)) continue;
        *catalogue = &k->catalogue;
        return DSDN_OK;
    }
    struct kept *k = calloc(1, sizeof *k + module.len);
    if (!k) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a module of %zu bytes", module.len);
    memcpy(k->rules.identity, hash, 32);
    k->rules.module = (struct dsdn_view){memcpy(k->module, module.bytes, module.len), module.len};
    int rc = load(k->module, module.len, &loaded, error);
    if (rc)
        free(k);
    else
        *catalogue = keep(k, loaded, loaded->name);
    return rc;
}

int dsdn_rules_open(struct dsdn_view module, const struct dsdn_catalogue **catalogue,
                    struct dsdn_error *error)
{
    uint8_t hash[32];
    if (!load)
        return dsdn_fail(error, DSDN_E_UPGRADE_REQUIRED,
                         "this program cannot run a ledger's WebAssembly rules");
    if (module.len > DSDN_RULES_MODULE_MAX)
        return dsdn_fail(
            error, DSDN_E_CATALOGUE,
            "the module has %zu bytes, and the limit is %u; optimise it for size, and strip its debugging information",
            module.len, DSDN_RULES_MODULE_MAX);
    dsdn_sha256(module.bytes, module.len, hash);
    pthread_mutex_lock(&lock);
    int rc = open_locked(module, hash, catalogue, error);
    pthread_mutex_unlock(&lock);
    return rc;
}

static const struct dsdn_catalogue *vary_locked(const struct dsdn_catalogue *original, const char *name,
                                                const struct dsdn_catalogue *past, bool fixed)
{
    for (const struct kept *k = newest; k; k = k->next)
        if (k->original == original && k->rules.past == past && k->rules.fixed == fixed &&
            strcmp(k->name, name) == 0)
            return &k->catalogue;
    struct kept *k = calloc(1, sizeof *k);
    if (!k) return NULL;
    if (original->rules) k->rules = *original->rules;
    k->original = original;
    k->rules.past = past;
    k->rules.fixed = fixed;
    return keep(k, original, name);
}

int dsdn_rules_vary(const struct dsdn_catalogue **catalogue, const char *name,
                    const struct dsdn_catalogue *past, bool fixed, struct dsdn_error *error)
{
    pthread_mutex_lock(&lock);
    const struct dsdn_catalogue *variant = vary_locked(*catalogue, name, past, fixed);
    pthread_mutex_unlock(&lock);
    if (!variant) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a catalogue");
    *catalogue = variant;
    return DSDN_OK;
}
