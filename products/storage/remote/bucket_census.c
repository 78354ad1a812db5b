#include "products/storage/remote/bucket_census.h"

#include <stdlib.h>

enum { PERIOD_IDS = 1024, PERIODS_MAX = 64, BYTES_MAX = 8 << 20 };

/* Declarations between which the nodes did not change. */
struct census_period {
    struct census_period *older;
    struct dsdn_census census;
    uint32_t id_cnt;
    uint64_t ids[PERIOD_IDS];
};

static size_t bytes_of(const struct dsdn_census *census)
{
    return census->cnt * sizeof *census->nodes;
}

static void free_from(struct census_period **link)
{
    for (struct census_period *p; (p = *link); free(p)) {
        *link = p->older;
        free(p->census.nodes);
    }
}

static void forget_oldest(struct censuses *all)
{
    struct census_period **link = &all->newest->older;
    for (size_t cnt = 1, bytes = 0; *link && cnt < PERIODS_MAX && bytes < BYTES_MAX;
         cnt++, link = &(*link)->older)
        bytes += bytes_of(&(*link)->census);
    free_from(link);
}

/* With room for one transaction.  NULL: out of memory. */
static struct census_period *current_period(struct censuses *all, const struct dsdn_state *s)
{
    struct census_period *p = all->newest;
    struct dsdn_census census;
    if (!dsdn_census_take(&census, s)) return NULL;
    bool continues = p && p->id_cnt + REMOTE_CHANGES_MAX <= PERIOD_IDS && p->census.cnt == census.cnt &&
                     !memcmp(p->census.nodes, census.nodes, bytes_of(&census));
    if (continues || !(p = malloc(sizeof *p))) {
        free(census.nodes);
        return p;
    }
    *p = (struct census_period){.older = all->newest, .census = census};
    all->newest = p;
    forget_oldest(all);
    return p;
}

bool censuses_note(struct censuses *all, const struct dsdn_state *s, const struct remote_change *changes,
                   uint32_t cnt)
{
    struct census_period *p = NULL;
    for (const struct remote_change *c = changes; c < changes + cnt; c++) {
        if (c->action != REMOTE_DECLARE && c->action != REMOTE_DECLARE_VOLUME) continue;
        if (!p && !(p = current_period(all, s))) return false;
        p->ids[p->id_cnt++] = c->action == REMOTE_DECLARE ? c->pack : c->volume;
    }
    return true;
}

const struct dsdn_census *censuses_find(const struct censuses *all, uint64_t id)
{
    const struct dsdn_census *found = NULL;
    for (const struct census_period *p = all->newest; p; p = p->older)
        for (uint32_t i = 0; i < p->id_cnt; i++)
            if (p->ids[i] == id) found = &p->census;
    return found;
}

void censuses_free(struct censuses *all)
{
    free_from(&all->newest);
}
