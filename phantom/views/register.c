#include "phantom/views/register.h"

#include "phantom/rules/profile.h"
#include "views/catalogues.h"

extern const char phantom_page_js[]; /* the build embeds page.js */

static const struct catalogue_view page = {
    .name = "phantom",
    .script = phantom_page_js,
    .tables = {"profile", "ledger", "mint", "seating", "seat", "shard_committee", "shard_member", "payout", "fault", "shard", "route"},
};

void phantom_register(void)
{
    (void)catalogue_add(
        &(struct catalogue_entry){.catalogue = &phantom_catalogue, .profile = PHANTOM_PROFILE_MAGIC, .time_unit = "anchor", .view = &page});
}
