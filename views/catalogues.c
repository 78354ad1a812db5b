#include "views/catalogues.h"

#include "roles/dsdn.h"
#include "roles/fixture/fixture.h"
#include "roles/neutral/bench_file.h"
#include "roles/neutral/neutral.h"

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

static bool matches(const struct catalogue_entry *entry, const struct dsdn_ev_genesis_declared *genesis)
{
    const char *id = entry->network_id;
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

const struct dsdn_catalogue *catalogue_of_genesis(const struct dsdn_genesis *genesis)
{
    return catalogue_choose(catalogues, genesis)->catalogue;
}

const struct dsdn_catalogue *catalogue_of_proof(const uint8_t *proof, size_t len)
{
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
    for (const struct catalogue_entry *entry = catalogues; entry->catalogue; entry++)
        if (strcmp(entry->catalogue->name, name) == 0) return entry->catalogue;
    return catalogue_default();
}

/* Returns the row that ends the list if there is none. */
static const struct catalogue_entry *entry_of(const struct dsdn_catalogue *catalogue)
{
    const struct catalogue_entry *entry = catalogues;
    while (entry->catalogue && entry->catalogue != catalogue) entry++;
    return entry;
}

bool catalogue_add(const struct catalogue_entry *entry)
{
    ptrdiff_t at = entry_of(entry->catalogue) - known;
    if (at < CATALOGUES_MAX) known[at] = *entry;
    return at < CATALOGUES_MAX;
}

bool catalogue_has(const struct dsdn_catalogue *catalogue, enum catalogue_page page)
{
    return entry_of(catalogue)->pages & page;
}

const char *catalogue_time_unit(const struct dsdn_catalogue *catalogue)
{
    return entry_of(catalogue)->time_unit;
}

const struct catalogue_view *catalogue_view(const struct dsdn_catalogue *catalogue)
{
    return entry_of(catalogue)->view;
}
