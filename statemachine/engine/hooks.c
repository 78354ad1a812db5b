#include "statemachine/engine/hooks.h"

#include "statemachine/system.h"

dsdn_outcome dsdn_catalogue_admits(const struct dsdn_catalogue *catalogue, const struct dsdn_state *s,
                                   const uint8_t author[32])
{
    uint64_t fuel = 0;
    return dsdn_hook_admits(catalogue, s, author, &fuel);
}

bool dsdn_invariant_holds(const struct dsdn_catalogue *catalogue, const struct dsdn_invariant *invariant,
                          const struct dsdn_state *s, const struct dsdn_ev_genesis_declared *genesis,
                          char *detail, size_t cap)
{
    if (catalogue->dynamic) return catalogue->dynamic->holds(catalogue, invariant, s, genesis, detail, cap);
    return invariant->holds(s, genesis, detail, cap);
}

void dsdn_hook_fire(const struct dsdn_catalogue *catalogue, const struct dsdn_deadline_kind *kind,
                    struct dsdn_context *c, const uint8_t subject[72])
{
    if (catalogue->dynamic)
        catalogue->dynamic->fire(kind, c, subject);
    else
        kind->fire(c, subject);
}

void dsdn_hook_migrate(const struct dsdn_catalogue *catalogue, const struct dsdn_migration *migration,
                       struct dsdn_context *c)
{
    if (catalogue->dynamic)
        catalogue->dynamic->migrate(migration, c);
    else
        migration->run(c);
}

void dsdn_hook_migration_rows(const struct dsdn_catalogue *catalogue, const struct dsdn_state *s,
                              uint64_t after, uint32_t *rows)
{
    for (const struct dsdn_migration *m = catalogue->migrations; m && m->to; m++) {
        if (!dsdn_migrates(m, dsdn_head(s)->version, after)) continue;
        if (catalogue->dynamic)
            catalogue->dynamic->migration_rows(catalogue, m, s, rows);
        else if (m->rows)
            m->rows(s, rows);
    }
}
