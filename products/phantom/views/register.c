#include "products/phantom/views/register.h"

#include "products/phantom/rules/profile.h"
#include "views/catalogues.h"

extern const char phantom_page_js[]; /* the build embeds page.js */

/* The state keeps committees long after they have ended.  The page shows only the one that serves. */
static bool wants(const struct dsdn_table_desc *table, const void *row, uint32_t quorum_set)
{
    if (strcmp(table->name, "shard_committee") == 0)
        return dsdn_load64_be(((const struct phantom_row_shard_committee *)row)->epoch) == quorum_set;
    if (strcmp(table->name, "shard_member") == 0)
        return dsdn_load64_be(((const struct phantom_row_shard_member *)row)->epoch) == quorum_set;
    return true;
}

static const struct catalogue_view page = {
    .name = "phantom",
    .script = phantom_page_js,
    .tables = {"profile", "ledger", "mint", "seating", "seat", "shard_committee", "shard_member", "payout", "fault", "shard", "route"},
    .wants = wants,
};

void phantom_register(void)
{
    (void)catalogue_add(
        &(struct catalogue_entry){.catalogue = &phantom_catalogue, .profile = PHANTOM_PROFILE_MAGIC, .time_unit = "anchor", .view = &page});
}
