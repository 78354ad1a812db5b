#include "views/catalogues.h"

#include "roles/dsdn.h"
#include "roles/fixture/fixture.h"
#include "roles/neutral/bench_file.h"
#include "roles/neutral/neutral.h"
#include "statemachine/catalogue_name.h"
#include "views/ledger_rules.h"

enum { CATALOGUES_MAX = 8 };
enum { PROOF_TABLE_AT = 8 }; /* docs/formats/proof.md */

/* A new catalogue is chosen by `profile` alone.  The format of neutral logs specifies the network id instead. */
static struct catalogue_entry known[CATALOGUES_MAX + 1] = {
    {.catalogue = &dsdn_catalogue, .profile = "", .pages = CATALOGUE_STORAGE | CATALOGUE_MONEY | CATALOGUE_COMPUTING | CATALOGUE_EXPLORER},
    {.catalogue = &neutral_catalogue, .profile = "", .network_id = NEUTRAL_NETWORK},
    {.catalogue = NULL}};
const struct catalogue_entry *const catalogues = known;

const struct dsdn_catalogue *catalogue_default(void)
{
    return catalogues[0].catalogue;
}

static bool starts_with(struct dsdn_view text, const char *prefix)
{
    size_t len = strlen(prefix);
    return !len || (text.len >= len && memcmp(text.bytes, prefix, len) == 0);
}

/* False: the genesis names no catalogue.  The name is safe to print. */
static bool name_in(struct dsdn_view profile, char name[DSDN_CATALOGUE_NAME_MAX + 2])
{
    size_t len = 0;
    if (!starts_with(profile, DSDN_CATALOGUE_PREFIX)) return false;
    for (size_t at = strlen(DSDN_CATALOGUE_PREFIX); at < profile.len && len <= DSDN_CATALOGUE_NAME_MAX; at++) {
        uint8_t c = profile.bytes[at];
        if (c == '\n' || !c) break;
        name[len++] = (char)(c > ' ' && c <= '~' ? c : '?');
    }
    name[len] = 0;
    return true;
}

static bool matches(const struct catalogue_entry *entry, const struct dsdn_ev_genesis_declared *genesis)
{
    const char *id = entry->network_id;
    char name[DSDN_CATALOGUE_NAME_MAX + 2];
    if (name_in(genesis->profile, name)) return strcmp(name, entry->catalogue->name) == 0;
    return starts_with(genesis->profile, entry->profile) &&
           (!id || (genesis->network_id.len == strlen(id) && starts_with(genesis->network_id, id)));
}

const struct catalogue_entry *catalogue_choose(const struct catalogue_entry *list,
                                               const struct dsdn_genesis *genesis)
{
    for (const struct catalogue_entry *entry = list + 1; entry->catalogue; entry++)
        if (matches(entry, &genesis->event)) return entry;
    return list;
}

/* The catalogue of a ledger that began with WebAssembly rules; NULL for other logs. */
static int open_first_rules(const struct dsdn_rules_record *first, const char *name, const struct dsdn_catalogue **found, struct dsdn_error *error)
{
    *found = NULL;
    if (!first->identity || (first->number && !first->size)) return DSDN_OK;
    *found = &dsdn_ledger_catalogue;
    int rc = first->size ? dsdn_rules_open((struct dsdn_view){first->module, first->size}, found, error) : DSDN_OK;
    return rc ? rc : dsdn_rules_vary(found, name, NULL, false, error);
}

/* A newer module is compared when the log reaches its number. */
static int check_given(const struct dsdn_catalogue *given, const struct dsdn_rules_record *first, struct dsdn_error *error)
{
    if (!first->identity) return DSDN_OK;
    if (!given->rules && !dsdn_is_ledger(given))
        return dsdn_fail(error, DSDN_E_CATALOGUE, "this log is a ledger's, but this program's catalogue %s is not", given->name);
    bool wrong_kind = given->rules && !given->rules->module.len && (first->size || !first->number);
    return wrong_kind || given->version == DSDN_RULES(first->number) ? dsdn_rules_match(given, first, error) : DSDN_OK;
}

/* Returns the row that ends the list if there is none. */
static const struct catalogue_entry *first_loaded(void)
{
    const struct catalogue_entry *entry = catalogues;
    while (entry->catalogue && !entry->module) entry++;
    return entry;
}

const struct dsdn_catalogue *catalogue_given(void)
{
    return first_loaded()->catalogue;
}

/* Sets *catalogue also if it fails. */
static int find(const struct dsdn_genesis *genesis, const struct dsdn_catalogue **catalogue, struct dsdn_error *error)
{
    const struct catalogue_entry *chosen = catalogue_choose(catalogues, genesis), *loaded = first_loaded();
    const struct dsdn_catalogue *published;
    struct dsdn_rules_record first;
    char name[DSDN_CATALOGUE_NAME_MAX + 2];
    bool missing = name_in(genesis->event.profile, name) && strcmp(name, chosen->catalogue->name) != 0;
    *catalogue = chosen->catalogue;
    if (loaded->module && !chosen->module)
        return dsdn_fail(error, missing ? DSDN_E_CATALOGUE : DSDN_E_USAGE, "this log uses the catalogue %s, but --catalogue %s has %s",
                         missing ? name : chosen->catalogue->name, loaded->module->path, loaded->catalogue->name);
    int rc = dsdn_rules_of_genesis(&genesis->event, &first, error);
    if (rc) return rc;
    if (!missing) return check_given(chosen->catalogue, &first, error);
    rc = open_first_rules(&first, name, &published, error);
    if (rc) return rc;
    if (!published)
        return dsdn_fail(error, DSDN_E_CATALOGUE,
                         "this log uses the catalogue %s, which is not built in; pass its module with --catalogue FILE.so", name);
    *catalogue = published;
    return DSDN_OK;
}

const struct dsdn_catalogue *catalogue_of_genesis(const struct dsdn_genesis *genesis)
{
    const struct dsdn_catalogue *catalogue;
    (void)find(genesis, &catalogue, NULL);
    return catalogue;
}

int catalogue_check(const struct dsdn_genesis *genesis, struct dsdn_error *error)
{
    const struct dsdn_catalogue *catalogue;
    return find(genesis, &catalogue, error);
}

const struct dsdn_catalogue *catalogue_of_proof(const uint8_t *proof, size_t len)
{
    if (first_loaded()->module) return first_loaded()->catalogue;
    if (len < PROOF_TABLE_AT + sizeof(uint16_t)) return catalogue_default();
    uint16_t id = dsdn_load16(proof + PROOF_TABLE_AT);
    for (const struct catalogue_entry *entry = catalogues; entry->catalogue; entry++)
        for (uint32_t i = 0; i < entry->catalogue->table_cnt; i++)
            if (entry->catalogue->tables[i].id == id) return entry->catalogue;
    return catalogue_default();
}

const struct dsdn_catalogue *catalogue_of_story(const char *directory)
{
    char name[DSDN_FIXTURE_NAME_MAX];
    dsdn_fixture_catalogue(directory, name);
    const struct dsdn_catalogue *last_loaded = NULL;
    for (const struct catalogue_entry *entry = catalogues; entry->catalogue; entry++) {
        if (entry->module)
            last_loaded = entry->catalogue;
        else if (strcmp(entry->catalogue->name, name) == 0)
            return entry->catalogue;
    }
    if (last_loaded) return last_loaded->rules && last_loaded->rules->past ? last_loaded : first_loaded()->catalogue;
    const struct dsdn_catalogue *catalogue = catalogue_default();
    struct ledger_rules found = {0};
    ledger_rules_of_story(&found, directory);
    return found.newest && !ledger_rules_catalogue(&found, true, &catalogue, NULL) ? catalogue : catalogue_default();
}

/* See dsdn_rules_vary. */
static bool is_variant(const struct dsdn_catalogue *catalogue, const struct dsdn_catalogue *of)
{
    return catalogue && catalogue->rules && catalogue->rules->role == DSDN_RULES_GIVEN && catalogue->reducers == of->reducers;
}

/* Returns the row that ends the list if there is none. */
static const struct catalogue_entry *own_entry(const struct dsdn_catalogue *catalogue)
{
    const struct catalogue_entry *entry = catalogues;
    while (entry->catalogue && entry->catalogue != catalogue) entry++;
    return entry;
}

/* Equal modules share their reducers, but each has a row.  Only a catalogue without one is a variant. */
static const struct catalogue_entry *entry_of(const struct dsdn_catalogue *catalogue)
{
    const struct catalogue_entry *entry = own_entry(catalogue);
    if (entry->catalogue) return entry;
    for (entry = catalogues; entry->catalogue && !is_variant(catalogue, entry->catalogue);) entry++;
    return entry;
}

bool catalogue_add(const struct catalogue_entry *entry)
{
    ptrdiff_t at = own_entry(entry->catalogue) - known;
    if (at < CATALOGUES_MAX) known[at] = *entry;
    return at < CATALOGUES_MAX;
}

bool catalogue_has(const struct dsdn_catalogue *catalogue, enum catalogue_page page)
{
    return (catalogue && catalogue->rules ? CATALOGUE_EXPLORER : entry_of(catalogue)->pages) & page;
}

const char *catalogue_time_unit(const struct dsdn_catalogue *catalogue)
{
    return entry_of(catalogue)->time_unit;
}

const struct catalogue_view *catalogue_view(const struct dsdn_catalogue *catalogue)
{
    return entry_of(catalogue)->view;
}

const struct catalogue_module *catalogue_module(const struct dsdn_catalogue *catalogue)
{
    return entry_of(catalogue)->module;
}
